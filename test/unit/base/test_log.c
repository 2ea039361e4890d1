/* test_log.c - one event, one line. Each test runs in a process of its own, so stderr may be replaced. */
#include "suites.h"

#include "base/ensure.h"
#include "base/log.h"
#include "lib/caught.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

START_TEST(a_line_has_time_level_and_event)
{
    caught_begin();
    log_info("event=move_done shard=%d ms=%d", 7, 812);
    const char *caught = caught_text();
    int year, month, day, hour, minute, second, ms, at = 0;
    int fields = sscanf(caught, "%4d-%2d-%2dT%2d:%2d:%2d.%3dZ %n", &year, &month, &day, &hour, &minute,
                        &second, &ms, &at);
    ck_assert_int_eq(fields, 7);
    ck_assert_int_ge(year, 2024);
    ck_assert_str_eq(caught + at, "info event=move_done shard=7 ms=812\n");
}
END_TEST

START_TEST(what_is_above_the_level_is_silent)
{
    caught_begin();
    log_set_level(LOG_WARN);
    log_info("event=info");
    log_debug("event=debug");
    log_warn("event=warn");
    log_error("event=error");
    const char *caught = caught_text();
    ck_assert_ptr_null(strstr(caught, "event=info"));
    ck_assert_ptr_null(strstr(caught, "event=debug"));
    ck_assert_ptr_nonnull(strstr(caught, "warn event=warn\n"));
    ck_assert_ptr_nonnull(strstr(caught, "error event=error\n"));
    ck_assert(log_is_on(LOG_WARN));
    ck_assert(!log_is_on(LOG_INFO));
}
END_TEST

START_TEST(a_long_line_is_cut_and_still_a_line)
{
    char text[2000];
    memset(text, 'x', sizeof text);
    text[sizeof text - 1] = '\0';
    caught_begin();
    log_error("%s", text);
    const char *caught = caught_text();
    size_t n = strlen(caught);
    ck_assert_uint_gt(n, 0);
    ck_assert_int_eq(caught[n - 1], '\n');
    const char *message = strchr(caught, 'x');
    ck_assert_ptr_nonnull(message);
    ck_assert_uint_eq(strlen(message), 1024 + 1);
}
END_TEST

START_TEST(control_bytes_cannot_forge_a_second_line)
{
    caught_begin();
    log_error("event=x name=%s", "a\nb\x1b[31m\x7f");
    const char *caught = caught_text();
    size_t n = strlen(caught);
    ck_assert_uint_gt(n, 0);
    ck_assert_ptr_eq(strchr(caught, '\n'), caught + n - 1);
    ck_assert_ptr_nonnull(strstr(caught, "name=a?b?[31m?\n"));
}
END_TEST

START_TEST(bytes_that_are_no_character_or_a_terminal_obeys_are_not_shown)
{
    caught_begin();
    log_error("event=x name=%s", "\xff\xc2\x9b\xc3\xa4\xe2\x82");
    const char *caught = caught_text();
    ck_assert_ptr_nonnull(strstr(caught, "name=???\xc3\xa4??\n"));
}
END_TEST

START_TEST(as_json_a_line_is_an_object_with_time_level_and_fields)
{
    caught_begin();
    log_set_form(LOG_JSON);
    log_warn("event=move_done shard=%d reason=\"%s\"", 7, "a\nb");
    const char *caught = caught_text();
    ck_assert_int_eq(strncmp(caught, "{\"time\":\"20", 11), 0);
    ck_assert_str_eq(
        strchr(caught, 'Z'),
        "Z\",\"level\":\"warn\",\"event\":\"move_done\",\"shard\":7,\"reason\":\"a\\u000ab\"}\n");
}
END_TEST

START_TEST(the_longest_line_has_room_as_json)
{
    static const char fill[] = {'"', '\\', '\xff', '\n', 'a', ' '};
    for (size_t i = 0; i < sizeof fill; i++) {
        char text[2000];
        memset(text, fill[i], sizeof text);
        text[sizeof text - 1] = '\0';
        caught_begin();
        log_set_form(LOG_JSON);
        log_error("%s", text);
        const char *all = caught_text();
        size_t n = strlen(all);
        ck_assert_uint_gt(n, 1024);
        ck_assert_int_eq(memcmp(all + n - 3, "\"}\n", 3), 0);
        caught_end();
    }
}
END_TEST

START_TEST(forms_are_parsed_strictly)
{
    static const struct {
        const char *text;
        dkv_err err;
        enum log_form form;
    } cases[] = {{"text", DKV_OK, LOG_TEXT},
                 {"json", DKV_OK, LOG_JSON},
                 {"", DKV_CONFIG, LOG_TEXT},
                 {"JSON", DKV_CONFIG, LOG_TEXT},
                 {"jso", DKV_CONFIG, LOG_TEXT}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        enum log_form form = LOG_JSON;
        ck_assert_int_eq(log_parse_form(slice_str(cases[i].text), &form), cases[i].err);
        ck_assert_int_eq(form, cases[i].form);
    }
}
END_TEST

START_TEST(a_closed_stderr_is_ignored_and_errno_kept)
{
    close(STDERR_FILENO);
    errno = ENOENT;
    log_error("event=lost");
    ck_assert_int_eq(errno, ENOENT);
}
END_TEST

/* Standard error becomes a pipe with these flags. Returns its other end. */
static FILE *pipe_for_stderr(int flags)
{
    int ends[2];
    ck_assert_int_eq(pipe(ends), 0);
    ck_assert_int_eq(fcntl(ends[1], F_SETFL, flags), 0);
    ck_assert_int_eq(dup2(ends[1], STDERR_FILENO), STDERR_FILENO);
    close(ends[1]);
    FILE *in = fdopen(ends[0], "r");
    ck_assert_ptr_nonnull(in);
    return in;
}

START_TEST(lines_that_nobody_reads_are_counted_and_hold_nobody_up)
{
    enum { LINES = 100000 };
    FILE *in = pipe_for_stderr(_i == 0 ? 0 : O_NONBLOCK);
    log_start_writer();
    for (unsigned i = 0; i < LINES; i++) {
        log_info("event=one n=%u", i);
    }
    char line[128];
    unsigned gaps = 0;
    for (unsigned next = 0, n; next < LINES;) { /* each gap is told where it is */
        bool read = fgets(line, sizeof line, in) != NULL;
        if (read && sscanf(line, "%*s warn event=log_dropped lines=%u", &n) == 1) {
            next += n;
            gaps++;
        } else if (!read || sscanf(line, "%*s info event=one n=%u", &n) != 1 || n != next++) {
            ck_abort_msg("near line %u: %s", next, line);
        }
    }
    ck_assert_uint_gt(gaps, 0);
    log_info("event=again");
    ck_assert_ptr_nonnull(fgets(line, sizeof line, in));
    ck_assert_ptr_nonnull(strstr(line, "info event=again\n"));
    (void)fclose(in);
}
END_TEST

START_TEST(a_flush_waits_for_all_lines)
{
    caught_begin();
    log_start_writer();
    for (int i = 1; i <= 1000; i++) {
        log_info("event=one n=%d", i);
    }
    log_flush();
    ck_assert_ptr_nonnull(strstr(caught_text(), "info event=one n=1000\n"));
}
END_TEST

static void overfill_and_break(void)
{
    log_start_writer();
    for (int i = 0; i < 100000; i++) {
        log_info("event=one");
    }
    ensure_failed("last words", "here", 1);
}

START_TEST(a_process_ends_though_nobody_reads)
{
    FILE *in = pipe_for_stderr(0);
    overfill_and_break();
    (void)fclose(in);
}
END_TEST

START_TEST(last_words_are_written_before_the_exit_with_their_code)
{
    int status = 0;
    caught_begin();
    pid_t child = fork();
    if (child == 0) {
        log_start_writer();
        log_fatal(4, "event=fatal exit=%d", 4);
    }
    ck_assert_int_eq(waitpid(child, &status, 0), child);
    ck_assert(WIFEXITED(status) && WEXITSTATUS(status) == 4);
    ck_assert_ptr_nonnull(strstr(caught_text(), "error event=fatal exit=4\n"));
}
END_TEST

START_TEST(last_words_reach_a_reader_that_is_far_behind)
{
    FILE *in = pipe_for_stderr(0);
    pid_t child = fork();
    if (child == 0) {
        overfill_and_break();
    }
    close(STDERR_FILENO);
    char line[128];
    unsigned lines = 0;
    bool told = false;
    for (; fgets(line, sizeof line, in) != NULL; lines++) {
        told = told || strstr(line, "error event=bug file=here line=1 broken=\"last words\"\n") != NULL;
        if (lines % 100 == 0) {
            (void)poll(NULL, 0, 20); /* 5,000 lines a second: the queue would take five and more */
        }
    }
    ck_assert_int_eq(waitpid(child, NULL, 0), child);
    ck_assert(told);
    (void)fclose(in);
}
END_TEST

START_TEST(a_line_that_a_full_file_cut_is_counted_and_ended)
{
    struct rlimit limit;
    caught_begin();
    ck_assert_int_eq(getrlimit(RLIMIT_FSIZE, &limit), 0);
    signal(SIGXFSZ, SIG_IGN);
    int cut = setrlimit(RLIMIT_FSIZE, &(struct rlimit){4, limit.rlim_max});
    log_info("event=cut");
    log_info("event=lost");
    int lifted = setrlimit(RLIMIT_FSIZE, &limit); /* first: assertions write to a file, too */
    ck_assert(cut == 0 && lifted == 0);
    log_info("event=again");
    const char *caught = caught_text();
    ck_assert_int_eq(caught[4], '\n');
    ck_assert_ptr_nonnull(strstr(caught, "warn event=log_dropped lines=2\n"));
}
END_TEST

START_TEST(levels_are_parsed_strictly)
{
    static const struct {
        const char *text;
        bool good;
        enum log_level level;
    } cases[] = {
        {"error", true, LOG_ERROR}, {"warn", true, LOG_WARN}, {"info", true, LOG_INFO},
        {"debug", true, LOG_DEBUG}, {"", false, LOG_INFO},    {"INFO", false, LOG_INFO},
        {"infos", false, LOG_INFO}, {"1", false, LOG_INFO},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        enum log_level level = LOG_INFO;
        dkv_err err = log_parse_level(slice_str(cases[i].text), &level);
        ck_assert_int_eq(err, cases[i].good ? DKV_OK : DKV_CONFIG);
        ck_assert_int_eq(level, cases[i].level);
    }
}
END_TEST

Suite *log_suite(void)
{
    Suite *suite = suite_create("log");
    TCase *cases = tcase_create("log");
    tcase_set_timeout(cases, 60);
    tcase_add_test(cases, a_line_has_time_level_and_event);
    tcase_add_test(cases, what_is_above_the_level_is_silent);
    tcase_add_test(cases, a_long_line_is_cut_and_still_a_line);
    tcase_add_test(cases, control_bytes_cannot_forge_a_second_line);
    tcase_add_test(cases, bytes_that_are_no_character_or_a_terminal_obeys_are_not_shown);
    tcase_add_test(cases, as_json_a_line_is_an_object_with_time_level_and_fields);
    tcase_add_test(cases, the_longest_line_has_room_as_json);
    tcase_add_test(cases, forms_are_parsed_strictly);
    tcase_add_test(cases, a_closed_stderr_is_ignored_and_errno_kept);
    tcase_add_loop_test(cases, lines_that_nobody_reads_are_counted_and_hold_nobody_up, 0, 2);
    tcase_add_test(cases, a_flush_waits_for_all_lines);
    tcase_add_test_raise_signal(cases, a_process_ends_though_nobody_reads, SIGABRT);
    tcase_add_test(cases, last_words_are_written_before_the_exit_with_their_code);
    tcase_add_test(cases, last_words_reach_a_reader_that_is_far_behind);
    tcase_add_test(cases, a_line_that_a_full_file_cut_is_counted_and_ended);
    tcase_add_test(cases, levels_are_parsed_strictly);
    suite_add_tcase(suite, cases);
    return suite;
}
