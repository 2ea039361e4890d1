/* backup_file.c - see backup_file.h. */
#include "dkvctl/backup_file.h"

#include "dkvctl/ctl.h"
#include "dkvctl/output.h"
#include "dkvctl/progress.h"
#include "dkvctl/session.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define BACKUP_READ_BYTES (1u << 20)

/* ---- reading ------------------------------------------------------------------------------------------ */

static int backup_file_refuse(const struct backup_file *f, int code, const char *why)
{
    struct buf shown = {0};
    text_escape(slice_str(strcmp(f->path, "-") == 0 ? "standard input" : f->path), 200, &shown);
    out_error("%s: %s %s", f->what, buf_text(&shown), why);
    buf_fini(&shown);
    return code;
}

static int backup_file_fail(const struct backup_file *f)
{
    char why[128];
    snprintf(why, sizeof why, "cannot be read: %s", strerror(errno));
    return backup_file_refuse(f, 1, why);
}

int backup_file_open(struct backup_file *f)
{
    f->fd = strcmp(f->path, "-") == 0 ? STDIN_FILENO : open(f->path, O_RDONLY | O_CLOEXEC);
    return f->fd < 0 ? backup_file_fail(f) : 0;
}

void backup_file_close(struct backup_file *f)
{
    if (f->fd > STDIN_FILENO) {
        close(f->fd);
    }
    f->fd = -1;
}

static int backup_file_judge(const struct backup_file *f, const struct archive_reader *r, dkv_err err)
{
    char why[160];
    if (err == DKV_OK && archive_is_whole(r)) {
        return 0;
    }
    if (err == DKV_NO_MEMORY) {
        return out_no_memory();
    }
    if (err == DKV_UNSUPPORTED) {
        return backup_file_refuse(f, err_exit_code(err), "was made by a newer version of dkvctl");
    }
    if (archive_found(r)->shards == NULL) {
        return backup_file_refuse(f, CTL_EXIT_CHECK, "is no backup");
    }
    snprintf(why, sizeof why, "%s at byte %" PRIu64,
             err == DKV_OK ? "is no whole backup: something is missing"
                           : "is a damaged backup: what is wrong is",
             archive_position(r));
    return backup_file_refuse(f, CTL_EXIT_CHECK, why);
}

int backup_file_read(struct backup_file *f, struct archive_reader *r, bool first)
{
    if (!first && lseek(f->fd, 0, SEEK_SET) != 0) {
        return backup_file_fail(f);
    }
    struct progress progress = {0};
    struct stat st;
    struct buf bytes = {0};
    uint8_t *into = buf_extend(&bytes, BACKUP_READ_BYTES);
    uint64_t done = 0;
    ssize_t got = into == NULL ? 0 : 1;
    dkv_err err = into == NULL ? DKV_NO_MEMORY : DKV_OK;
    if (first) {
        bool known = fstat(f->fd, &st) == 0 && S_ISREG(st.st_mode);
        progress_begin(&progress, f->ctl, "bytes", known ? (uint64_t)st.st_size : 0, session_now_us());
    }
    while (err == DKV_OK && got > 0) {
        got = read(f->fd, into, BACKUP_READ_BYTES);
        if (got > 0) {
            done += (uint64_t)got;
            err = archive_read(r, slice_of(into, (size_t)got));
            progress_show(&progress, done, done, session_now_us());
        }
    }
    progress_wipe(&progress);
    buf_fini(&bytes);
    if (got < 0) {
        return backup_file_fail(f);
    }
    return err == DKV_CANCELED ? 0 : backup_file_judge(f, r, err); /* who took the keys knows why */
}

/* ---- the manifest ------------------------------------------------------------------------------------- */

uint64_t backup_keys(const struct archive_info *info)
{
    uint64_t sum = 0;
    for (uint32_t i = 0; i < info->shard_count; i++) {
        sum += info->shards[i].keys;
    }
    return sum;
}

uint64_t backup_bytes(const struct archive_info *info)
{
    uint64_t sum = 0;
    for (uint32_t i = 0; i < info->shard_count; i++) {
        sum += info->shards[i].bytes;
    }
    return sum;
}

/* 2025-01-31T23:59:59Z */
static void backup_format_time(uint64_t time_ms, char out[32])
{
    struct tm tm = {0};
    time_t seconds = (time_t)(time_ms / 1000);
    if (gmtime_r(&seconds, &tm) == NULL || strftime(out, 32, "%Y-%m-%dT%H:%M:%SZ", &tm) == 0) {
        snprintf(out, 32, "unknown");
    }
}

static void backup_print_json(const struct archive_info *info, const char *cluster, const char *time)
{
    struct json *root = json_new_object();
    struct json *shards = json_new_array();
    for (uint32_t i = 0; i < info->shard_count; i++) {
        struct json *one = json_new_object();
        json_set(one, "id", json_new_number(i + 1));
        json_set(one, "index", json_new_number(info->shards[i].index));
        json_set(one, "keys", json_new_number(info->shards[i].keys));
        json_set(one, "bytes", json_new_number(info->shards[i].bytes));
        json_add(shards, one);
    }
    json_set(root, "cluster", json_new_text(cluster));
    json_set(root, "time", json_new_text(time));
    json_set(root, "keys", json_new_number(backup_keys(info)));
    json_set(root, "bytes", json_new_number(backup_bytes(info)));
    json_set(root, "shards", shards);
    out_json(root);
}

void backup_print(const struct ctl *ctl, const struct archive_info *info)
{
    static const char *const headings[] = {"SHARD", "INDEX", "KEYS", "BYTES"};
    struct table t;
    char cluster[17];
    char time[32];
    snprintf(cluster, sizeof cluster, "%016" PRIx64, info->cluster);
    backup_format_time(info->time_ms, time);
    if (out_is_json(ctl)) {
        backup_print_json(info, cluster, time);
        return;
    }
    if (ctl->output != OUTPUT_RAW) {
        out_printf("cluster %s, %s: %" PRIu64 " keys, %" PRIu64 " bytes\n\n", cluster, time,
                   backup_keys(info), backup_bytes(info));
    }
    table_init(&t, headings, 4);
    for (uint32_t i = 0; i < info->shard_count; i++) {
        table_printf(&t, "%" PRIu32, i + 1);
        table_printf(&t, "%" PRIu64, info->shards[i].index);
        table_printf(&t, "%" PRIu64, info->shards[i].keys);
        table_printf(&t, "%" PRIu64, info->shards[i].bytes);
    }
    table_print(ctl, &t);
    table_fini(&t);
}
