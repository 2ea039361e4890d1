/* everycall.c - libdkv against a real cluster, whatever state that is in. Only dkv.h is used: it is compiled
 * against the installed library by test/integration/libdkv.sh.
 *
 *     everycall ENDPOINTS story           what the operations do to each other; says what is wrong
 *     everycall ENDPOINTS each TIMEOUT    every operation once, a line each: its name and what it came to
 *     everycall ENDPOINTS count N         8 threads with one client add N to "count"
 *     everycall ENDPOINTS leave           a client is closed with calls on their way
 *     everycall ENDPOINTS steady N        N puts and gets of 10 KiB: by how many KiB the process grew
 *
 * Exit 0, or 1 when something was not as it has to be. */
#include <dkv.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

static int bad;

static void check(bool holds, const char *what, const struct dkv_reply *r)
{
    if (!holds) {
        fprintf(stderr, "%s: %s (%d)\n", what, r->message, (int)r->error);
        bad = 1;
    }
}

static bool is(struct dkv_bytes bytes, const char *text)
{
    return bytes.len == strlen(text) && memcmp(bytes.data, text, bytes.len) == 0;
}

static struct dkv *open_at(const char *endpoints, uint32_t timeout_ms)
{
    struct dkv *db;
    const struct dkv_options options = {.timeout_ms = timeout_ms, .session = true};
    dkv_err err = dkv_open(&db, endpoints, &options);
    if (err != DKV_OK) {
        fprintf(stderr, "cannot open %s: %s\n", endpoints, dkv_error_text(err));
        exit(1);
    }
    return db;
}

/* ---- a story ------------------------------------------------------------------------------------------ */

static void tell_of_one_key(struct dkv *db)
{
    const struct dkv_bytes key = dkv_str("{s}key");
    const struct dkv_reply *r =
        dkv_wait(dkv_put(db, key, dkv_str("one"), &(struct dkv_write){.if_absent = true}));
    uint64_t id = r->id;
    check(r->error == DKV_OK && r->version == 1, "put", r);
    dkv_free(r);
    r = dkv_wait(dkv_put(db, key, dkv_str("two"), &(struct dkv_write){.if_absent = true}));
    check(r->error == DKV_CONDITION && r->id == id, "put what is there", r);
    dkv_free(r);
    r = dkv_wait(dkv_cas(db, key, id, dkv_str("two"), &(struct dkv_write){.want_previous = true}));
    check(r->error == DKV_OK && r->id > id && is(r->value, "one"), "cas", r);
    dkv_free(r);
    r = dkv_wait(dkv_cas(db, key, id, dkv_str("three"), NULL));
    check(r->error == DKV_CONDITION, "cas with an old id", r);
    dkv_free(r);
    r = dkv_wait(dkv_touch(db, key, 60000, NULL));
    check(r->error == DKV_OK, "touch", r);
    dkv_free(r);
    r = dkv_wait(dkv_get(db, key, &(struct dkv_read){.consistency = DKV_SESSION}));
    check(r->error == DKV_OK && is(r->value, "two") && r->ttl_ms > 0, "get", r);
    dkv_free(r);
    r = dkv_wait(dkv_incr(db, key, 1, NULL));
    check(r->error == DKV_NOT_A_NUMBER, "incr of a word", r);
    dkv_free(r);
    r = dkv_wait(dkv_delete(db, key, NULL));
    check(r->error == DKV_OK, "delete", r);
    dkv_free(r);
    r = dkv_wait(dkv_exists(db, key, NULL));
    check(r->error == DKV_NOT_FOUND, "exists", r);
    dkv_free(r);
}

static void tell_of_several_keys(struct dkv *db)
{
    const struct dkv_op puts[] = {{.verb = DKV_PUT, .key = dkv_str("{s}a"), .value = dkv_str("1")},
                                  {.verb = DKV_PUT, .key = dkv_str("{s}b"), .value = dkv_str("2")},
                                  {.verb = DKV_PUT, .key = dkv_str("elsewhere"), .value = dkv_str("3")}};
    const struct dkv_bytes keys[] = {dkv_str("elsewhere"), dkv_str("missing"), dkv_str("{s}a")};
    const struct dkv_compare compare = {.what = DKV_IF_VALUE, .key = dkv_str("{s}a"), .value = dkv_str("1")};
    const struct dkv_op then[] = {{.verb = DKV_INCR, .key = dkv_str("{s}a"), .delta = 41},
                                  {.verb = DKV_TOUCH, .key = dkv_str("{s}a"), .ttl_ms = 60000},
                                  {.verb = DKV_DELETE, .key = dkv_str("{s}b")}};
    const struct dkv_op other = {.verb = DKV_GET, .key = dkv_str("{s}b")};
    const struct dkv_transaction txn = {.compares = &compare,
                                        .compare_count = 1,
                                        .then_ops = then,
                                        .then_count = 3,
                                        .else_ops = &other,
                                        .else_count = 1};
    const struct dkv_reply *r = dkv_wait(dkv_mput(db, puts, 3, NULL));
    check(r->error == DKV_OK && r->item_count == 3 && r->items[2].error == DKV_OK, "mput", r);
    dkv_free(r);
    r = dkv_wait(dkv_mget(db, keys, 3, NULL));
    check(r->error == DKV_OK && is(r->items[0].value, "3") && r->items[1].error == DKV_NOT_FOUND &&
              is(r->items[2].value, "1"),
          "mget", r);
    dkv_free(r);
    r = dkv_wait(dkv_txn(db, &txn, NULL));
    check(r->error == DKV_OK && r->then_taken && r->items[0].number == 42 && r->items[1].version == 2, "txn",
          r);
    dkv_free(r);
    r = dkv_wait(dkv_txn(db, &txn, NULL));
    check(r->error == DKV_OK && !r->then_taken && r->items[0].error == DKV_NOT_FOUND, "txn: else", r);
    dkv_free(r);
}

/* Both directions, page by page. */
static void tell_of_ranges(struct dkv *db)
{
    char key[16];
    char seen[2][16] = {"", ""};
    for (int c = 'a'; c <= 'g'; c++) {
        snprintf(key, sizeof key, "scan/%c", c);
        dkv_free(dkv_wait(dkv_put(db, dkv_str(key), dkv_str(""), NULL)));
    }
    for (int reverse = 0; reverse < 2; reverse++) {
        const struct dkv_range range = {.prefix = dkv_str("scan/"),
                                        .from = dkv_str("scan/b"),
                                        .to = dkv_str("scan/g"),
                                        .limit = 2,
                                        .reverse = reverse,
                                        .keys_only = true};
        const struct dkv_reply *r = dkv_wait(dkv_scan(db, &range, NULL));
        for (; r->error == DKV_OK; r = dkv_wait(dkv_next(r))) {
            for (size_t i = 0; i < r->item_count; i++) {
                strncat(seen[reverse], (const char *)r->items[i].key.data + 5, 1);
            }
        }
        check(r->error == DKV_NOT_FOUND, "scan", r);
        check(strcmp(seen[reverse], reverse ? "fedcb" : "bcdef") == 0, seen[reverse], r);
        dkv_free(r);
    }
}

static void tell_of_events(struct dkv *db)
{
    const struct dkv_reply *r =
        dkv_wait(dkv_watch(db, dkv_str("w"), &(struct dkv_events){.by_prefix = true}));
    check(r->error == DKV_OK && r->item_count == 0, "watch", r);
    dkv_free(dkv_wait(dkv_put(db, dkv_str("wa"), dkv_str("1"), NULL)));
    dkv_free(dkv_wait(dkv_delete(db, dkv_str("wa"), NULL)));
    enum dkv_event events[2] = {0};
    for (size_t n = 0; n < 2 && r->error == DKV_OK;) {
        r = dkv_wait(dkv_next(r));
        for (size_t i = 0; i < r->item_count && n < 2; i++) {
            events[n++] = r->items[i].event;
        }
    }
    check(events[0] == DKV_EVENT_PUT && events[1] == DKV_EVENT_DELETE, "events", r);
    dkv_free(r);
}

static void tell_of_locks(struct dkv *db)
{
    const struct dkv_bytes name = dkv_str("{s}lock");
    const struct dkv_reply *r = dkv_wait(dkv_lock(db, name, 60000, 0, NULL));
    uint64_t token = r->id;
    check(r->error == DKV_OK && token > 0, "lock", r);
    dkv_free(r);
    r = dkv_wait(dkv_lock(db, name, 60000, 0, NULL));
    check(r->error == DKV_CONDITION && r->waits_with == 0, "lock what is held", r);
    dkv_free(r);
    r = dkv_wait(dkv_lock(db, name, 60000, token, NULL));
    check(r->error == DKV_OK && r->id == token, "keep a lock", r);
    dkv_free(r);
    const struct dkv_write fenced = {.fence = name, .fence_token = token};
    r = dkv_wait(dkv_put(db, dkv_str("{s}fenced"), dkv_str("v"), &fenced));
    check(r->error == DKV_OK, "a fenced put", r);
    dkv_free(r);
    r = dkv_wait(dkv_unlock(db, name, token, NULL));
    check(r->error == DKV_OK, "unlock", r);
    dkv_free(r);
    r = dkv_wait(dkv_put(db, dkv_str("{s}fenced"), dkv_str("v"), &fenced));
    check(r->error == DKV_CONDITION, "a fenced put without the lock", r);
    dkv_free(r);
}

static void tell_of_a_queue(struct dkv *db)
{
    const struct dkv_bytes name = dkv_str("queue");
    const struct dkv_write in_turn = {.queue = true};
    const struct dkv_reply *first = dkv_wait(dkv_lock(db, name, 60000, 0, &in_turn));
    check(first->error == DKV_OK && first->waits_with == 0, "a free lock", first);
    const struct dkv_reply *second = dkv_wait(dkv_lock(db, name, 60000, 0, &in_turn));
    check(second->error == DKV_CONDITION && second->waits_with > first->id && second->ahead == 1, "wait",
          second);
    dkv_free(dkv_wait(dkv_unlock(db, name, first->id, NULL)));
    const struct dkv_reply *r = dkv_wait(dkv_lock(db, name, 60000, second->waits_with, &in_turn));
    check(r->error == DKV_OK && r->id == second->waits_with, "its turn", r);
    dkv_free(dkv_wait(dkv_unlock(db, name, r->id, NULL)));
    dkv_free(r);
    dkv_free(second);
    dkv_free(first);
}

/* ---- every call --------------------------------------------------------------------------------------- */

static uint64_t now_ms(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec * 1000 + (uint64_t)t.tv_nsec / 1000000;
}

static void tell_of_each(struct dkv *db, uint32_t timeout_ms)
{
    char lock[32]; /* that no earlier run has left */
    snprintf(lock, sizeof lock, "{e}lock-%ld", (long)getpid());
    const struct dkv_bytes k = dkv_str("{e}k");
    const struct dkv_op put = {.verb = DKV_PUT, .key = k, .value = k};
    const struct dkv_transaction txn = {.then_ops = &put, .then_count = 1};
    static const char *const names[] = {"put",  "get", "exists", "cas",   "touch", "incr",   "mput",
                                        "mget", "txn", "scan",   "watch", "lock",  "unlock", "delete"};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        uint64_t begun = now_ms();
        struct dkv_call *call = i == 0    ? dkv_put(db, k, k, NULL)
                                : i == 1  ? dkv_get(db, k, NULL)
                                : i == 2  ? dkv_exists(db, k, NULL)
                                : i == 3  ? dkv_cas(db, dkv_str("{e}new"), 0, k, NULL)
                                : i == 4  ? dkv_touch(db, k, 0, NULL)
                                : i == 5  ? dkv_incr(db, dkv_str("{e}n"), 1, NULL)
                                : i == 6  ? dkv_mput(db, &put, 1, NULL)
                                : i == 7  ? dkv_mget(db, &k, 1, NULL)
                                : i == 8  ? dkv_txn(db, &txn, NULL)
                                : i == 9  ? dkv_scan(db, NULL, NULL)
                                : i == 10 ? dkv_watch(db, k, NULL)
                                : i == 11 ? dkv_lock(db, dkv_str(lock), 1000, 0, NULL)
                                : i == 12 ? dkv_unlock(db, dkv_str(lock), 1, NULL)
                                          : dkv_delete(db, dkv_str("{e}new"), NULL);
        const struct dkv_reply *r = dkv_wait(call);
        printf("%s %s\n", names[i], dkv_error_text(r->error));
        check(now_ms() < begun + timeout_ms + 3000, "too late", r); /* the machine may be busy */
        dkv_free(r);
    }
}

/* ---- many --------------------------------------------------------------------------------------------- */

struct counter {
    struct dkv *db;
    pthread_t thread;
    uint64_t n;
};

static void *counter_run(void *arg)
{
    struct counter *c = arg;
    for (uint64_t i = 0; i < c->n; i++) {
        const struct dkv_reply *r = dkv_wait(dkv_incr(c->db, dkv_str("count"), 1, NULL));
        check(r->error == DKV_OK, "count", r);
        dkv_free(r);
    }
    return NULL;
}

static void count(struct dkv *db, uint64_t n)
{
    struct counter all[8];
    for (size_t i = 0; i < 8; i++) {
        all[i] = (struct counter){.db = db, .n = n / 8};
        pthread_create(&all[i].thread, NULL, counter_run, &all[i]);
    }
    for (size_t i = 0; i < 8; i++) {
        pthread_join(all[i].thread, NULL);
    }
}

static void leave(struct dkv *db)
{
    struct dkv_call *calls[100];
    dkv_free(dkv_wait(dkv_get(db, dkv_str("k"), NULL)));
    for (size_t i = 0; i < 100; i++) {
        calls[i] = dkv_put(db, dkv_str("k"), dkv_str("v"), NULL);
    }
    const struct dkv_reply *r = dkv_wait(calls[0]);
    check(r->error == DKV_OK, "the first", r);
    dkv_free(r);
    dkv_close(db);
    for (size_t i = 1; i < 100; i++) {
        r = dkv_wait(calls[i]);
        check(r->error == DKV_OK || r->error == DKV_CANCELED || r->error == DKV_UNKNOWN, "another", r);
        dkv_free(r);
    }
}

static long resident_kib(void)
{
    long pages = 0;
    FILE *f = fopen("/proc/self/statm", "r");
    if (f == NULL || fscanf(f, "%*d %ld", &pages) != 1) {
        exit(1);
    }
    (void)fclose(f);
    return pages * 4;
}

static void stay(struct dkv *db, uint64_t n)
{
    static char value[10240];
    long before = 0;
    for (uint64_t i = 0; i < n; i++) {
        const struct dkv_reply *r =
            dkv_wait(dkv_put(db, dkv_str("big"), (struct dkv_bytes){value, sizeof value}, NULL));
        check(r->error == DKV_OK, "put", r);
        dkv_free(r);
        r = dkv_wait(dkv_get(db, dkv_str("big"), NULL));
        check(r->value.len == sizeof value, "get", r);
        dkv_free(r);
        before = i == n / 2 ? resident_kib() : before;
    }
    printf("%ld\n", resident_kib() - before);
}

int main(int argc, char **argv)
{
    const char *what = argc > 2 ? argv[2] : "";
    uint32_t number = argc > 3 ? (uint32_t)strtoul(argv[3], NULL, 10) : 0;
    struct dkv *db = open_at(argc > 1 ? argv[1] : "", strcmp(what, "each") == 0 ? number : 20000);
    if (strcmp(what, "story") == 0) {
        tell_of_one_key(db);
        tell_of_several_keys(db);
        tell_of_ranges(db);
        tell_of_events(db);
        tell_of_locks(db);
        tell_of_a_queue(db);
    } else if (strcmp(what, "each") == 0) {
        tell_of_each(db, number);
    } else if (strcmp(what, "count") == 0) {
        count(db, number);
    } else if (strcmp(what, "steady") == 0) {
        stay(db, number);
    } else if (strcmp(what, "leave") == 0) {
        leave(db);
        return bad;
    } else {
        fprintf(stderr, "usage: everycall ENDPOINTS story|each MS|count N|leave|steady N\n");
        bad = 1;
    }
    dkv_close(db);
    return bad;
}
