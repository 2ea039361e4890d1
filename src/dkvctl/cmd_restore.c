/* cmd_restore.c - restore: the keys of a backup go into a cluster, of any number of shards and nodes.
 *
 * Happy path:
 *   1. the whole file is checked, which also tells the parts that count;
 *   2. the cluster has no key, or it was said what becomes of those it has;
 *   3. the file is read again, and each key is put, many at a time; an answer makes room for the next.
 *
 * What can go wrong: the file is damaged: then nothing was written. A put fails: no further one is sent but
 * with --keep-going, what is in flight is waited for, and the last words tell how far it came. Doing it again
 * does no harm: the same keys get the same values, and with --if-absent none that was stored is touched. */
#include "base/mem.h"
#include "dkvctl/backup_file.h"
#include "dkvctl/ctl.h"
#include "dkvctl/data.h"
#include "dkvctl/output.h"
#include "dkvctl/progress.h"
#include "dkvctl/seen.h"
#include "dkvctl/session.h"
#include "dkvctl/window.h"
#include "proto/pack.h"

#include <inttypes.h>
#include <string.h>
#include <unistd.h>
#include <uv.h>

#define RESTORE_SLOTS 512u

struct restore;

struct restore_slot {
    struct client_call call;
    struct restore *restore;
    struct window_place place;
    struct buf text;  /* key, then value */
    struct buf token; /* the session that its request carries */
};

struct restore {
    struct ctl *ctl;
    bool if_absent;
    bool overwrite;
    struct backup_file file;
    struct progress progress;
    uint64_t keys; /* in the backup */
    uint64_t sent;
    uint64_t stored;
    uint64_t kept; /* were there already, and stayed */
    uint64_t failed;
    uint64_t unknown;
    uint64_t begun_us;
    struct window window;
    int code; /* of the failure that counts; 0: none */
    struct restore_slot slots[RESTORE_SLOTS];
};

/* ---- puts --------------------------------------------------------------------------------------------- */

static void restore_fail(struct restore *r, const struct client_call *call)
{
    struct buf what = {0};
    buf_put_text(&what, "restore: \"");
    text_escape(call->request.key, 100, &what);
    buf_put_text(&what, "\"");
    progress_wipe(&r->progress);
    int code = out_failed(buf_text(&what), &call->reply);
    r->unknown += call->reply.err == DKV_UNKNOWN;
    r->failed += call->reply.err != DKV_UNKNOWN;
    r->code = r->code == 0 || call->reply.err == DKV_UNKNOWN ? code : r->code;
    buf_fini(&what);
}

static void restore_on_answer(struct client_call *call)
{
    struct restore_slot *slot = CONTAINER(call, struct restore_slot, call);
    struct restore *r = slot->restore;
    seen_take(r->ctl, &call->request, &call->reply);
    session_trace(r->ctl, call, slot->place.begun_us);
    uv_stop(session_loop(r->ctl)); /* this may be a deadline, before the loop waits */
    window_leave(&r->window, &slot->place, call->reply.err, session_now_us());
    if (call->reply.err == DKV_OK) {
        r->stored++;
    } else if (call->reply.err == DKV_CONDITION) {
        r->kept++;
    } else {
        restore_fail(r, call);
    }
}

/* NULL: all are in flight, or as many bytes as may be. */
static struct restore_slot *restore_find_slot(struct restore *r, size_t bytes)
{
    if (!window_has_room(&r->window, bytes, session_now_us())) {
        return NULL;
    }
    for (unsigned i = 0; i < RESTORE_SLOTS; i++) {
        if (!window_is_taken(&r->slots[i].place)) {
            return &r->slots[i];
        }
    }
    return NULL;
}

static bool restore_send(struct restore *r, struct restore_slot *slot, const struct archive_key *key)
{
    buf_reset(&slot->text);
    buf_put(&slot->text, key->key);
    buf_put(&slot->text, key->value);
    if (!buf_ok(&slot->text)) {
        return false;
    }
    slot->restore = r;
    slot->call = (struct client_call){
        .request = {.op = OP_PUT,
                    .key = slice_of(slot->text.data, key->key.len),
                    .value = slice_of(slot->text.data + key->key.len, key->value.len),
                    .ttl_ms = key->ttl_ms,
                    .condition = r->if_absent ? CONDITION_ABSENT : CONDITION_NONE},
        .cb = restore_on_answer,
    };
    if (!seen_give(r->ctl, &slot->call.request, &slot->token)) {
        return false;
    }
    r->sent++;
    window_enter(&r->window, &slot->place, slot->text.len, session_now_us());
    client_call(session_client(r->ctl), &slot->call);
    return true;
}

static bool restore_goes_on(const struct restore *r)
{
    return r->code == 0 || r->ctl->keep_going;
}

/* A key of the backup. DKV_CANCELED: none is wanted any more. */
static dkv_err restore_on_key(void *ctx, const struct archive_key *key)
{
    struct restore *r = ctx;
    struct restore_slot *slot = restore_find_slot(r, key->key.len + key->value.len);
    while (restore_goes_on(r) && slot == NULL) {
        uv_run(session_loop(r->ctl), UV_RUN_ONCE);
        slot = restore_find_slot(r, key->key.len + key->value.len);
    }
    progress_show(&r->progress, r->stored + r->kept, r->stored + r->kept, session_now_us());
    if (!restore_goes_on(r) || slot == NULL) {
        return DKV_CANCELED;
    }
    return restore_send(r, slot, key) ? DKV_OK : DKV_NO_MEMORY;
}

static void restore_tell_stop(const struct restore *r)
{
    out_error("restore: stopped: of %" PRIu64 " keys %" PRIu64 " are there, %" PRIu64 " not applied, %" PRIu64
              " of unknown outcome%s; the same %s%s",
              r->keys, r->stored + r->kept, r->failed, r->unknown,
              r->sent < r->keys ? ", the others were not sent" : "",
              r->overwrite ? "again replaces all" : "with --if-absent goes on",
              restore_goes_on(r) ? "" : ", and --keep-going gets past keys that fail");
}

/* Called at Ctrl-C: tell how far it came. What is in flight may be stored yet. */
static bool restore_on_interrupt(void *ctx)
{
    struct restore *r = ctx;
    for (unsigned i = 0; i < RESTORE_SLOTS; i++) {
        r->unknown += window_is_taken(&r->slots[i].place) && r->slots[i].call.sent;
    }
    progress_wipe(&r->progress);
    restore_tell_stop(r);
    return r->unknown > 0;
}

/* ---- before ------------------------------------------------------------------------------------------- */

/* Is there any key? Returns CTL_GO when all is well. */
static int restore_look(struct restore *r)
{
    struct reply rep;
    struct slice key = {0};
    const struct pack_value *page = NULL;
    struct pack_doc *doc = pack_doc_new();
    const struct request first = {.op = OP_SCAN, .limit = 1, .keys_only = true};
    rep.err = doc == NULL ? DKV_NO_MEMORY : session_call(r->ctl, &first, &rep);
    if (rep.err == DKV_OK) {
        rep.err = pack_parse(doc, rep.value, &page);
    }
    int code = rep.err == DKV_OK ? CTL_GO : out_failed("restore", &rep);
    if (rep.err == DKV_OK && pack_get_bytes(pack_at(pack_at(pack_find(page, "items"), 0), 0), &key)) {
        struct buf shown = {0};
        text_escape(key, 100, &shown);
        out_error(
            "restore: the cluster has keys, \"%s\" for one: --if-absent leaves those as they are that it "
            "has, --overwrite replaces them",
            buf_text(&shown));
        buf_fini(&shown);
        code = err_exit_code(DKV_CONDITION);
    }
    pack_doc_free(doc);
    return code;
}

/* ---- the whole ---------------------------------------------------------------------------------------- */

static int restore_put_all(struct restore *r, const struct archive_info *info)
{
    struct archive_reader *again = archive_reader_new(info, restore_on_key, r);
    if (again == NULL || session_loop(r->ctl) == NULL) {
        archive_reader_free(again);
        return out_no_memory();
    }
    window_init(&r->window, r->ctl->timeout_ms);
    r->begun_us = session_now_us();
    progress_begin(&r->progress, r->ctl, "keys", r->keys, r->begun_us);
    session_guard(r->ctl, restore_on_interrupt, r);
    int code = backup_file_read(&r->file, again, false);
    while (!window_is_empty(&r->window)) {
        uv_run(session_loop(r->ctl), UV_RUN_ONCE);
    }
    session_unguard(r->ctl);
    progress_wipe(&r->progress);
    archive_reader_free(again);
    return r->code != 0 ? r->code : code;
}

static void restore_tell(const struct restore *r, int code)
{
    uint64_t us = session_now_us() - r->begun_us;
    if (out_is_json(r->ctl)) {
        struct json *root = json_new_object();
        json_set(root, "keys", json_new_number(r->keys));
        json_set(root, "stored", json_new_number(r->stored));
        json_set(root, "kept", json_new_number(r->kept));
        json_set(root, "not_applied", json_new_number(r->failed));
        json_set(root, "unknown", json_new_number(r->unknown));
        json_set(root, "milliseconds", json_new_number(us / 1000));
        out_json(root);
    } else {
        out_printf("%" PRIu64 " keys stored in %" PRIu64 ".%02" PRIu64 " s, %" PRIu64 "/s", r->stored,
                   us / 1000000, us % 1000000 / 10000, us == 0 ? 0 : r->stored * 1000000u / us);
        if (r->if_absent) {
            out_printf("; %" PRIu64 " were there", r->kept);
        }
        out_printf("\n");
    }
    if (code != 0) {
        restore_tell_stop(r);
    }
}

static int restore_run(struct restore *r)
{
    struct archive_reader *first = archive_reader_new(NULL, NULL, NULL);
    int code = first == NULL ? out_no_memory() : backup_file_open(&r->file);
    if (code == 0 && lseek(r->file.fd, 0, SEEK_SET) != 0) {
        code = ctl_usage_error(r->ctl, "the backup is read twice: it has to be a file");
    }
    if (code == 0) {
        code = backup_file_read(&r->file, first, true);
    }
    if (code == 0 && !r->if_absent && !r->overwrite) {
        session_renew(r->ctl);
        code = restore_look(r);
        code = code == CTL_GO ? 0 : code;
    }
    if (code == 0) {
        r->keys = backup_keys(archive_found(first));
        code = restore_put_all(r, archive_found(first));
        restore_tell(r, code);
    }
    archive_reader_free(first);
    return code;
}

int cmd_restore(struct ctl *ctl, int argc, char **argv)
{
    struct restore *r = mem_zalloc(1, sizeof *r);
    if (r == NULL) {
        return out_no_memory();
    }
    r->ctl = ctl;
    r->file = (struct backup_file){.ctl = ctl, .what = "restore", .fd = -1};
    const struct arg rows[] = {
        {.name = "if-absent",
         .kind = ARG_SWITCH,
         .help = "keys that the cluster has stay as they are; also to go on after a failure",
         .on = &r->if_absent,
         .no_env = true},
        {.name = "overwrite",
         .kind = ARG_SWITCH,
         .help = "keys that the cluster has get the values of the backup",
         .on = &r->overwrite,
         .no_env = true},
    };
    struct arg_input in = {.argc = argc, .argv = argv};
    int code = ctl_parse(ctl, rows, 2, &in);
    code = code == CTL_GO ? ctl_count_operands(ctl, &in, 1, 1) : code;
    code = code == CTL_GO ? data_fence_refuse(ctl) : code;
    if (code == CTL_GO && r->if_absent && r->overwrite) {
        code = ctl_usage_error(ctl, "--if-absent or --overwrite, not both");
    }
    if (code == CTL_GO) {
        r->file.path = argv[1];
        code = restore_run(r);
    }
    backup_file_close(&r->file);
    for (unsigned i = 0; i < RESTORE_SLOTS; i++) {
        buf_fini(&r->slots[i].text);
        buf_fini(&r->slots[i].token);
    }
    mem_free(r);
    return code;
}
