/* test_direct.c - writes past the page cache, on a real file. Time is what the tests say. */
#include "fixture.h"

#include "base/mem.h"
#include "base/rng.h"
#include "lib/asserts.h"
#include "net/direct.h"
#include "net/net_internal.h"

#include <errno.h>
#include <fcntl.h>
#include <liburing.h>
#include <linux/magic.h>
#include <signal.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/resource.h>
#include <sys/vfs.h>
#include <unistd.h>

Suite *direct_suite(void);

#define PAGE       ((size_t)DIRECT_PAGE_BYTES)
#define FILE_BYTES (8u << 20)
#define NOT_TAKEN  (-1)

static char dir[256];
static int dir_fd;
static int fd;
static int ring_fd;
static uv_loop_t loop;
static struct direct *direct;
static uint8_t *twin; /* what the file is to have */
static struct rng rng;
static uint64_t now_ms;
static uint64_t end; /* of what was appended, without the zeroes */

static void on_written(void *ctx, int number)
{
    int *out = ctx;
    ck_assert_int_eq(*out, NOT_TAKEN);
    *out = number;
}

static int open_file(const char *name)
{
    int opened = openat(dir_fd, name, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    ck_assert_int_ge(opened, 0);
    return opened;
}

static void setup(void)
{
    fixture_mkdir(dir, sizeof dir);
    dir_fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    fd = open_file("log");
    ck_assert_int_eq(ftruncate(fd, FILE_BYTES), 0);
    ck_assert_int_eq(uv_loop_init(&loop), 0);
    ring_fd = open_file("log"); /* the lowest that is free, so the ring gets it */
    close(ring_fd);
    const char *why = NULL;
    direct = direct_new(&loop, dir_fd, on_written, &why);
    ck_assert_msg(direct != NULL, "%s", why);
    twin = mem_zalloc(1, FILE_BYTES);
    rng = (struct rng){0};
    now_ms = 0;
    end = 0;
}

static void teardown(void)
{
    direct_close(direct);
    uv_run(&loop, UV_RUN_DEFAULT);
    ck_assert_int_eq(uv_loop_close(&loop), 0);
    mem_free(twin);
    close(fd);
    close(dir_fd);
    fixture_rmdir(dir);
}

/* Of the twin's bytes. How it has ended, or NOT_TAKEN: then it was written as a caller would. */
static int write_at(uint64_t offset, size_t len)
{
    struct disk_write req = {.offset = offset, .data = slice_of(twin + offset, len)};
    int number = NOT_TAKEN;
    bool is_taken = direct_write(direct, fd, &req, now_ms, &number);
    ck_assert_int_eq(number, NOT_TAKEN); /* never from inside the call */
    uv_run(&loop, UV_RUN_DEFAULT);
    ck_assert_int_eq(number != NOT_TAKEN, is_taken);
    if (!is_taken) {
        ck_assert_int_eq(pwrite(fd, req.data.data, len, (off_t)offset), len);
    }
    return number;
}

/* As the journal does: with zeroes up to the end of the page, over which the next one goes. */
static int append(size_t len)
{
    uint64_t offset = end;
    while (end < offset + len) {
        twin[end++] = (uint8_t)rng_next(&rng);
    }
    return write_at(offset, (end + PAGE - 1) / PAGE * PAGE - offset);
}

static void expect_new_run(void)
{
    for (unsigned i = 0; i < DIRECT_RUN_WRITES; i++) {
        ck_assert_int_eq(append(1000), NOT_TAKEN);
    }
}

static void begin_run(void)
{
    expect_new_run();
    ck_assert_int_eq(append(1000), 0);
}

static void expect_twin(void)
{
    uint8_t *back = mem_alloc(FILE_BYTES);
    ck_assert_int_eq(pread(fd, back, FILE_BYTES, 0), FILE_BYTES);
    ck_assert(memcmp(back, twin, FILE_BYTES) == 0);
    mem_free(back);
}

static bool is_locked(void)
{
    int other = open_file("log");
    bool locked = flock(other, LOCK_SH | LOCK_NB) < 0;
    close(other);
    return locked;
}

/* It may take a moment: a thread of the kernel tells of a write before it lets go of the file. */
static void await_unlocked(void)
{
    direct_await(dir_fd, "log");
    ck_assert(!is_locked());
}

START_TEST(the_file_has_what_was_written_whoever_wrote_it)
{
    static const size_t lengths[] = {100, 100, 100, PAGE, PAGE, PAGE, 8 * PAGE, 8 * PAGE};
    unsigned taken = 0;
    unsigned left = 0;
    rng = (struct rng){(uint64_t)_i};
    while (end < FILE_BYTES - 4 * DIRECT_BYTES_MAX) {
        size_t len = 1 + rng_below(&rng, lengths[rng_below(&rng, sizeof lengths / sizeof lengths[0])]);
        uint64_t chance = rng_below(&rng, 100);
        len = chance < 10   ? PAGE - end % PAGE
              : chance < 12 ? DIRECT_BYTES_MAX - PAGE + len % (2 * PAGE)
                            : len;
        now_ms += chance == 12 ? DIRECT_RUN_GAP_MS + 1 : 1;
        end += chance == 13 ? 2 * PAGE + 1 : 0;
        int number = append(len);
        ck_assert(number == 0 || number == NOT_TAKEN);
        taken += number == 0;
        left += number == NOT_TAKEN;
    }
    expect_twin();
    ck_assert_uint_gt(taken, 100);
    ck_assert_uint_gt(left, 100);
}
END_TEST

START_TEST(a_slow_write_or_a_rest_ends_the_run)
{
    begin_run();
    now_ms += DIRECT_RUN_GAP_MS;
    ck_assert_int_eq(append(1000), 0);
    now_ms += DIRECT_RUN_GAP_MS + 1;
    begin_run();
    expect_twin();
}
END_TEST

START_TEST(a_write_too_long_to_copy_ends_the_run)
{
    begin_run();
    ck_assert_int_eq(append(DIRECT_BYTES_MAX - end % PAGE), 0);
    ck_assert_int_eq(append(DIRECT_BYTES_MAX), 0);
    ck_assert_int_eq(append(DIRECT_BYTES_MAX + 1), NOT_TAKEN);
    begin_run();
    expect_twin();
}
END_TEST

START_TEST(no_page_is_written_of_which_a_part_is_not_known)
{
    ck_assert_int_eq(append(100), NOT_TAKEN);
    direct_forget(direct, fd);
    for (unsigned i = 0; i < 2 * DIRECT_RUN_WRITES; i++) {
        ck_assert_int_eq(append(10), NOT_TAKEN); /* its beginning is older than the run */
    }
    ck_assert_int_eq(append(PAGE), NOT_TAKEN);
    ck_assert_int_eq(append(10), 0);
    ck_assert_int_eq(write_at(end, 10), NOT_TAKEN); /* nor is its end known */
    expect_twin();
}
END_TEST

START_TEST(another_file_has_a_run_of_its_own)
{
    begin_run();
    int first = fd;
    fd = open_file("next");
    begin_run();
    await_unlocked();
    close(first);
}
END_TEST

START_TEST(one_write_is_under_way_at_a_time)
{
    begin_run();
    int other = open_file("next");
    int number = NOT_TAKEN;
    struct disk_write req = {.offset = end, .data = slice_of(twin + end, PAGE - end % PAGE)};
    ck_assert(direct_write(direct, fd, &req, now_ms, &number));
    ck_assert(!direct_write(direct, other, &req, now_ms, NULL));
    direct_forget(direct, other);
    close(other);
    uv_run(&loop, UV_RUN_DEFAULT);
    ck_assert_int_eq(number, 0);
    ck_assert_int_eq(append(1000), 0);
    expect_twin();
}
END_TEST

START_TEST(a_file_that_is_written_this_way_is_locked)
{
    expect_new_run();
    ck_assert(!is_locked());
    ck_assert_int_eq(append(1000), 0);
    ck_assert(is_locked());
    direct_forget(direct, fd);
    await_unlocked();
}
END_TEST

START_TEST(a_file_that_cannot_be_locked_is_left_to_the_caller)
{
    int other = open_file("log");
    ck_assert_int_eq(flock(other, LOCK_SH), 0);
    expect_new_run();
    expect_new_run();
    close(other);
    ck_assert_int_eq(append(1000), 0);
    expect_twin();
}
END_TEST

START_TEST(a_lack_of_descriptors_is_not_for_good)
{
    struct rlimit files;
    ck_assert_int_eq(getrlimit(RLIMIT_NOFILE, &files), 0);
    ck_assert_int_eq(setrlimit(RLIMIT_NOFILE, &(struct rlimit){0, files.rlim_max}), 0);
    expect_new_run();
    expect_new_run();
    ck_assert_int_eq(setrlimit(RLIMIT_NOFILE, &files), 0);
    ck_assert_int_eq(append(1000), 0);
}
END_TEST

START_TEST(a_file_that_has_taken_the_name_is_not_written)
{
    expect_new_run();
    ck_assert_int_eq(renameat(dir_fd, "log", dir_fd, "moved"), 0);
    close(open_file("log"));
    ck_assert_int_eq(append(1000), 0);
    expect_twin();
}
END_TEST

static void limit_file_size(rlim_t bytes)
{
    signal(SIGXFSZ, SIG_IGN);
    ck_assert_int_eq(setrlimit(RLIMIT_FSIZE, &(struct rlimit){bytes, RLIM_INFINITY}), 0);
}

START_TEST(a_failure_is_told)
{
    begin_run();
    limit_file_size(end - end % PAGE);
    ck_assert_int_eq(append(1000), EFBIG);
}
END_TEST

/* Of the second the kernel refuses the rest, which is no whole sector. */
static const size_t cuts[] = {2 * PAGE, PAGE + 1};

START_TEST(what_the_kernel_takes_in_part_or_refuses_is_given_back)
{
    begin_run();
    limit_file_size(end - end % PAGE + cuts[_i]);
    ck_assert_int_eq(append(4 * PAGE), EAGAIN);
    limit_file_size(RLIM_INFINITY);
    expect_new_run();
    expect_new_run();
}
END_TEST

START_TEST(a_write_that_the_ring_has_not_taken_never_lands)
{
    begin_run();
    int ring = fcntl(ring_fd, F_DUPFD_CLOEXEC, 0);
    ck_assert_int_eq(dup2(dir_fd, ring_fd), ring_fd);
    ck_assert_int_eq(append(10), NOT_TAKEN);
    ck_assert_int_eq(dup2(ring, ring_fd), ring_fd);
    close(ring);
    expect_new_run();
    expect_new_run();
    expect_twin();
}
END_TEST

START_TEST(other_file_systems_are_left_alone)
{
    int other = open("/proc", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const char *why = NULL;
    ck_assert_ptr_null(direct_new(&loop, other, on_written, &why));
    ck_assert_str_eq(why, "the file system is neither ext4 nor XFS");
    close(other);
}
END_TEST

/* ---- behind the file seam ----------------------------------------------------------------------------- */

/* A page after the other, until the last one went this way; then a mishap, and one more. */
static struct {
    struct net *net;
    struct disk_file *file;
    struct disk_write req;
    void (*mishap)(void);
    dkv_err err;
} seam;

static void remove_the_file(void)
{
    ck_assert_int_eq(unlinkat(dir_fd, "log", 0), 0);
}

static void fail_the_write(void)
{
    limit_file_size(seam.req.offset);
}

static void cut_the_write(void)
{
    limit_file_size(seam.req.offset + PAGE / 2);
}

static void (*const mishaps[])(void) = {remove_the_file, fail_the_write, cut_the_write};

/* The loop's clock says the same for each, so that the disk is quick enough on any machine. */
static void seam_write(void)
{
    uint64_t time = seam.net->loop.time;
    seam.net->loop.time = 0;
    seam.file->ops->write(seam.file, &seam.req);
    seam.net->loop.time = time;
}

static void seam_on_written(struct disk_write *req, dkv_err err)
{
    seam.err = err;
    if (seam.mishap == NULL) {
        net_stop(seam.net);
        return;
    }
    ck_assert_int_eq(err, DKV_OK);
    req->offset += PAGE;
    if (is_locked()) {
        seam.mishap();
        seam.mishap = NULL;
    }
    seam_write();
}

START_TEST(a_busy_journal_hears_of_what_goes_wrong)
{
    struct disk *disk = NULL;
    struct buf why = {0};
    seam.net = fixture_loop();
    seam.mishap = mishaps[_i];
    seam.req = (struct disk_write){.data = slice_of(twin, PAGE), .cb = seam_on_written};
    ck_assert_int_eq(net_disk_open_journal(seam.net, dir, true, &disk, &why), DKV_OK);
    ck_assert_int_eq(disk->ops->open(disk, "log", &seam.file), DKV_OK);
    seam_write();
    net_run(seam.net);
    ck_assert_int_ne(seam.err, DKV_OK);
    seam.file->ops->close(seam.file);
    ck_assert_int_eq(flock(fd, LOCK_SH), 0); /* it does not stay locked */
    net_disk_close(disk);
    fixture_free(seam.net);
}
END_TEST

static bool machine_suits(void)
{
    struct statfs st;
    struct io_uring ring;
    if (statfs(fixture_tmpdir(), &st) < 0 ||
        (st.f_type != EXT4_SUPER_MAGIC && st.f_type != XFS_SUPER_MAGIC) ||
        io_uring_queue_init(1, &ring, 0) < 0) {
        return false;
    }
    io_uring_queue_exit(&ring);
    return true;
}

Suite *direct_suite(void)
{
    Suite *s = suite_create("direct");
    if (!machine_suits()) {
        fputs("NOT SHOWN: the suite direct needs io_uring, and TMPDIR on ext4 or XFS\n", stderr);
        return s;
    }
    TCase *t = tcase_create("direct");
    tcase_add_checked_fixture(t, setup, teardown);
    tcase_set_timeout(t, 60);
    tcase_add_test(t, other_file_systems_are_left_alone);
    tcase_add_loop_test(t, the_file_has_what_was_written_whoever_wrote_it, 0, 2);
    tcase_add_test(t, a_slow_write_or_a_rest_ends_the_run);
    tcase_add_test(t, a_write_too_long_to_copy_ends_the_run);
    tcase_add_test(t, no_page_is_written_of_which_a_part_is_not_known);
    tcase_add_test(t, another_file_has_a_run_of_its_own);
    tcase_add_test(t, one_write_is_under_way_at_a_time);
    tcase_add_test(t, a_file_that_is_written_this_way_is_locked);
    tcase_add_test(t, a_file_that_cannot_be_locked_is_left_to_the_caller);
    tcase_add_test(t, a_lack_of_descriptors_is_not_for_good);
    tcase_add_test(t, a_file_that_has_taken_the_name_is_not_written);
    tcase_add_test(t, a_failure_is_told);
    tcase_add_loop_test(t, what_the_kernel_takes_in_part_or_refuses_is_given_back, 0, 2);
    tcase_add_test(t, a_write_that_the_ring_has_not_taken_never_lands);
    tcase_add_loop_test(t, a_busy_journal_hears_of_what_goes_wrong, 0, 3);
    suite_add_tcase(s, t);
    return s;
}
