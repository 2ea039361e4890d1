/* rules_ttl.c - keys with a time to live: they do not go early, and do not come back. */
#include "check/rules_internal.h"

#include <inttypes.h>

/* A watcher hears at once that a key went; readers come by only now and then. */
static void ttl_check_event(struct rules *r, const struct fact *event)
{
    const struct fact *put = rules_last_write(r, event->key, event->id);
    uint64_t end = put == NULL ? HISTORY_NEVER : r->ends[rules_place(r, put)];
    bool is_timed =
        put != NULL && put->value.kind != MODEL_MISSING && (put->lease != 0 || end != HISTORY_NEVER);
    bool early = is_timed && !rules_may_be_gone(r, put, event->ret);
    struct buf *out = early ? rules_break(r, "ttl", put->line, event->line) : NULL;
    if (out != NULL) {
        rules_put_key(r, put->key, out);
        if (end == HISTORY_NEVER) {
            buf_put_text(out, " went, though it was to stay");
        } else {
            buf_printf(out, " went %" PRIu64 " before its time", end - event->ret);
        }
    }
}

static void ttl_check_read(struct rules *r, const struct fact *read)
{
    const struct fact *put = rules_last_write(r, read->key, read->id);
    const struct fact_page *missed =
        put != NULL && put->id == read->id ? r->missed[rules_place(r, put)] : NULL;
    struct buf *out =
        missed != NULL && missed->ret < read->call ? rules_break(r, "ttl", missed->line, read->line) : NULL;
    if (out != NULL) {
        buf_printf(out, "id %" PRIu64 " of ", read->id);
        rules_put_key(r, read->key, out);
        buf_put_text(out, " is back after it had gone");
    }
}

dkv_err rules_check_expiries(struct rules *r)
{
    for (uint32_t i = 0; i < facts_count(r->facts); i++) {
        const struct fact *f = facts_get(r->facts, i);
        bool is_read = f->kind == FACT_READ || f->kind == FACT_ITEM;
        if (f->kind == FACT_EVENT && f->value.kind == MODEL_MISSING) {
            ttl_check_event(r, f);
        } else if (is_read && f->consistency == READ_LINEARIZABLE && f->value.kind != MODEL_MISSING) {
            ttl_check_read(r, f);
        }
    }
    return DKV_OK;
}
