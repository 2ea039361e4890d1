/* search.c - one depth-first walk, with its way back in a log.
 *
 * Known operations not taken yet form a list in the order of their calls, so that those which may come next
 * stand at its beginning: up to the first whose call is after a return of those before it. */
#include "check/search.h"

#include "base/mem.h"
#include "check/memo.h"
#include "check/subset.h"

#define SEARCH_SPARE          0x80000000u /* in the log: a class of spares and no known operation */
#define SEARCH_WORK_PER_STATE 256u        /* options tried that cost as much as a state */
#define SEARCH_OPS_PER_STATE  4u          /* likewise: operations that are sorted before the search begins */

/* A configuration with what is left to try from it. */
struct search_frame {
    struct model_value state;
    uint64_t first_ret; /* the first return of those not taken: what is called later cannot come next */
    uint32_t log;       /* its length here */
    uint32_t high;
    uint32_t set;
    uint32_t begin; /* its options: known operations, then classes of spares to use alone */
    uint32_t split; /* where these begin */
    uint32_t end;
    uint32_t at;     /* the next option ... */
    uint32_t before; /* ... with this class of spares before it, or ... */
    bool plain;      /* ... without any */
    bool linked;     /* the options behind split are there */
};

struct search {
    struct problem p;
    struct memo memo;
    struct subset subsets;
    struct buf words; /* a configuration as the memo takes it */

    /* where the walk is */
    struct model_value state;
    uint64_t first_ret;
    uint32_t high;  /* the largest place taken, + 1 */
    uint32_t set;   /* the spares used */
    uint32_t *next; /* list of the known not taken; place known_count is its head */
    uint32_t *prev;
    uint64_t *taken;   /* bits */
    uint32_t *used;    /* how many of each class */
    uint32_t *readers; /* of each value, not taken */
    uint32_t *writers; /* of each value, not taken or used */

    uint32_t *log; /* what was taken, in order */
    uint32_t log_len;
    struct search_frame *frames;
    uint32_t depth;
    struct buf options; /* uint32_t: of all frames */
    struct buf goals;   /* struct model_value: while looking for links */

    uint64_t work;
    bool no_memory;
    struct search_result result;
};

/* ---- taking and giving back --------------------------------------------------------------------------- */

static void search_count(struct search *s, const struct problem_op *op, uint32_t step)
{
    if (op->reads != PROBLEM_NONE) {
        s->readers[op->reads] += step;
    }
    if (op->writes != PROBLEM_NONE) {
        s->writers[op->writes] += step;
    }
}

static void search_take(struct search *s, uint32_t i)
{
    s->next[s->prev[i]] = s->next[i];
    s->prev[s->next[i]] = s->prev[i];
    s->taken[i / 64] |= 1ull << (i % 64);
    s->high = s->high > i ? s->high : i + 1;
    search_count(s, &s->p.known[i], (uint32_t)-1);
    s->log[s->log_len++] = i;
}

/* The spare of a class that may come next; PROBLEM_NONE: none. */
static uint32_t search_spare(const struct search *s, uint32_t class)
{
    uint32_t u = s->p.classes[class].begin + s->used[class];
    return u < s->p.classes[class].end && s->p.spare[u].call <= s->first_ret ? u : PROBLEM_NONE;
}

static void search_use(struct search *s, uint32_t class)
{
    uint32_t u = search_spare(s, class);
    s->used[class]++;
    s->no_memory = !subset_add(&s->subsets, s->set, u, &s->set) || s->no_memory;
    search_count(s, &s->p.spare[u], (uint32_t)-1);
    s->log[s->log_len++] = class | SEARCH_SPARE;
}

/* Back to where the frame is. What was taken last goes back first, so the list finds its links as they were.
 */
static void search_undo(struct search *s, const struct search_frame *f)
{
    while (s->log_len > f->log) {
        uint32_t i = s->log[--s->log_len];
        uint32_t class = i & ~SEARCH_SPARE;
        if ((i & SEARCH_SPARE) != 0) {
            s->used[class]--;
            search_count(s, &s->p.spare[s->p.classes[class].begin], 1);
        } else {
            s->next[s->prev[i]] = i;
            s->prev[s->next[i]] = i;
            s->taken[i / 64] &= ~(1ull << (i % 64));
            search_count(s, &s->p.known[i], 1);
        }
    }
    s->state = f->state;
    s->high = f->high;
    s->set = f->set;
}

/* ---- entering a configuration ------------------------------------------------------------------------- */

/* Take what only reads and fits, as long as there is such; notes the first return of the others. */
static void search_take_reads(struct search *s)
{
    const uint32_t end = s->p.known_count;
    bool again = true;
    while (again) {
        again = false;
        s->first_ret = HISTORY_NEVER;
        for (uint32_t i = s->next[end]; i != end; i = s->next[i]) {
            const struct problem_op *known = &s->p.known[i];
            if (known->call > s->first_ret) {
                break;
            }
            struct model_value state = s->state;
            if (model_is_read(&known->op) && model_step(&known->op, &state)) {
                search_take(s, i);
                again = true;
            } else if (known->ret < s->first_ret) {
                s->first_ret = known->ret;
            }
        }
    }
}

/* Behind the last taken none is. Of those before it most are: the others are noted, in blocks of 32, so that
 * an operation that lasts long costs one word, and not a bit for each that it spans. */
static enum memo_answer search_remember(struct search *s)
{
    buf_reset(&s->words);
    buf_put_u64(&s->words, s->high | (uint64_t)s->state.kind << 32);
    buf_put_u64(&s->words, (uint64_t)s->state.n);
    buf_put_u64(&s->words, s->set);
    uint32_t noted = UINT32_MAX;
    for (uint32_t i = s->next[s->p.known_count]; i < s->high; i = s->next[i]) {
        if (i / 32 != noted) {
            noted = i / 32;
            buf_put_u64(&s->words, (uint64_t)noted << 32 | (uint32_t)(s->taken[i / 64] >> (noted % 2 * 32)));
        }
    }
    if (!buf_ok(&s->words)) {
        return MEMO_NO_MEMORY;
    }
    return memo_add(&s->memo, (const uint64_t *)(const void *)s->words.data,
                    (uint32_t)(s->words.len / sizeof(uint64_t)));
}

static uint32_t *search_options(const struct search *s)
{
    return (uint32_t *)(void *)s->options.data;
}

static void search_add_option(struct search *s, struct search_frame *f, uint32_t option)
{
    buf_put(&s->options, slice_of(&option, sizeof option));
    s->no_memory = s->no_memory || !buf_ok(&s->options);
    f->end += buf_ok(&s->options);
}

static bool search_is_blur(const struct model_op *op)
{
    return op->verb == MODEL_PUT && op->a.kind == MODEL_OTHER;
}

/* Those which may come next. Puts that nobody reads come first, to be out of the way: 100,000 operations of
 * 20 clients at each of 100 keys took 212,501 states so, 361,916 in the order of calls, 808,463 with them
 * last. */
static void search_collect(struct search *s, struct search_frame *f)
{
    const uint32_t end = s->p.known_count;
    for (unsigned pass = 0; pass < 2; pass++) {
        for (uint32_t i = s->next[end]; i != end && s->p.known[i].call <= s->first_ret; i = s->next[i]) {
            if (search_is_blur(&s->p.known[i].op) == (pass == 0)) {
                search_add_option(s, f, i);
            }
        }
    }
    f->split = f->end;
}

/* A new configuration becomes the top frame; one seen before is given back by the caller's next step. */
static enum memo_answer search_enter(struct search *s)
{
    search_take_reads(s);
    enum memo_answer answer = search_remember(s);
    if (answer == MEMO_NEW) {
        struct search_frame *f = &s->frames[s->depth++];
        uint32_t len = (uint32_t)(s->options.len / sizeof(uint32_t));
        *f = (struct search_frame){.state = s->state,
                                   .first_ret = s->first_ret,
                                   .log = s->log_len,
                                   .high = s->high,
                                   .set = s->set,
                                   .begin = len,
                                   .end = len,
                                   .at = len,
                                   .plain = true};
        s->result.states++;
        search_collect(s, f);
    }
    return s->no_memory ? MEMO_NO_MEMORY : answer;
}

/* ---- options ------------------------------------------------------------------------------------------ */

/* Rule 3 of the header: was a value overwritten that somebody has yet to read and nobody can write? */
static bool search_is_lost(const struct search *s, struct model_value was)
{
    uint32_t place = model_same(was, s->state) ? PROBLEM_NONE : problem_find_value(&s->p, was);
    return place != PROBLEM_NONE && s->readers[place] > 0 && s->writers[place] == 0;
}

/* Rule 4 of the header: with a put go those before it that nobody sees. */
static void search_absorb(struct search *s, uint64_t first_ret)
{
    const uint32_t end = s->p.known_count;
    for (uint32_t i = s->next[end]; i != end && s->p.known[i].call <= first_ret; i = s->next[i]) {
        if (search_is_blur(&s->p.known[i].op)) {
            search_take(s, i);
        }
    }
}

/* Take known operation x in this state. False: it does not fit, or loses a value; nothing taken then but
 * what the caller undoes. */
static bool search_take_known(struct search *s, const struct search_frame *f, uint32_t x)
{
    const struct model_op *op = &s->p.known[x].op;
    struct model_value was = s->state;
    if (!model_step(op, &s->state)) {
        return false;
    }
    if (s->p.can_absorb && op->verb == MODEL_PUT) {
        search_absorb(s, f->first_ret);
    }
    if ((s->taken[x / 64] >> (x % 64) & 1) == 0) {
        search_take(s, x);
    }
    return !search_is_lost(s, was);
}

/* Use a spare of the class, if there is one and it has an effect that loses nothing. */
static bool search_try_class(struct search *s, uint32_t class)
{
    struct model_value was = s->state;
    uint32_t u = search_spare(s, class);
    s->work++;
    if (u == PROBLEM_NONE || !model_effect(&s->p.spare[u].op, &s->state)) {
        return false;
    }
    search_use(s, class);
    return !search_is_lost(s, was);
}

/* Which classes could make x fit: all, or those which leave what it answered; and those of incr. */
static void search_aim(const struct search *s, const struct model_op *x, uint32_t *begin, uint32_t *end)
{
    *begin = 0;
    *end = s->p.incr_class;
    if (x->outcome == MODEL_NOT_FOUND) {
        problem_find_classes(&s->p, model_missing(), model_missing(), begin, end);
    } else if (x->outcome == MODEL_OK && (x->verb == MODEL_GET || x->verb == MODEL_CAS)) {
        problem_find_classes(&s->p, x->a, x->a, begin, end);
    } else if (x->outcome == MODEL_OK && x->verb == MODEL_INCR) {
        int64_t from = 0;
        bool none = __builtin_sub_overflow(x->b.n, x->a.n, &from);
        struct model_value low = from == 0 ? model_missing() : model_number(from);
        problem_find_classes(&s->p, low, model_number(from), begin, end);
        *end = none ? *begin : *end;
    }
}

/* The next class of spares that makes the frame's known operation fit. False: none is left. */
static bool search_try_before(struct search *s, struct search_frame *f)
{
    uint32_t begin;
    uint32_t end;
    uint32_t x = search_options(s)[f->at];
    search_aim(s, &s->p.known[x].op, &begin, &end);
    f->before = f->before < begin ? begin : f->before;
    for (;;) {
        f->before = f->before >= end && f->before < s->p.incr_class ? s->p.incr_class : f->before;
        if (f->before >= s->p.class_count) {
            return false;
        }
        if (search_try_class(s, f->before++) && search_take_known(s, f, x)) {
            return true;
        }
        search_undo(s, f);
    }
}

/* The frame's known option, first as it is. False: all ways are tried. */
static bool search_try_known(struct search *s, struct search_frame *f)
{
    uint32_t x = search_options(s)[f->at];
    s->work++;
    if (f->plain) {
        struct model_value state = s->state;
        bool fits = model_step(&s->p.known[x].op, &state);
        f->plain = false;
        f->before = fits ? s->p.class_count : 0; /* rule 2: none before one that fits */
        if (fits && search_take_known(s, f, x)) {
            return true;
        }
        search_undo(s, f);
    }
    return search_try_before(s, f);
}

/* ---- links: spares that go before other spares, which go before a known operation ---------------------- */

struct search_goal {
    struct model_value v;
    bool between; /* another spare goes on from there, so that it is worth reaching for its own sake */
};

static struct search_goal *search_goal(const struct search *s, size_t i)
{
    return i < s->goals.len / sizeof(struct search_goal) ? (struct search_goal *)(void *)s->goals.data + i
                                                         : NULL;
}

static void search_add_goal(struct search *s, struct model_value v, bool between)
{
    size_t i = 0;
    struct search_goal *goal = search_goal(s, i);
    while (goal != NULL && !model_same(goal->v, v)) {
        goal = search_goal(s, ++i);
    }
    if (goal != NULL) {
        goal->between = goal->between || between;
        return;
    }
    const struct search_goal fresh = {.v = v, .between = between};
    buf_put(&s->goals, slice_of(&fresh, sizeof fresh));
    s->no_memory = s->no_memory || !buf_ok(&s->goals);
}

/* The states in which x fits, when they are few. Where it does not fit in one state alone (a delete, a cas
 * that was refused) every spare with an effect makes it fit, and none is worth using before that. */
static void search_add_goals_of(struct search *s, const struct model_op *x)
{
    int64_t from = 0;
    if (x->outcome == MODEL_NOT_FOUND) {
        search_add_goal(s, model_missing(), false);
    } else if (x->outcome == MODEL_OK && (x->verb == MODEL_GET || x->verb == MODEL_CAS)) {
        search_add_goal(s, x->a, false);
    } else if (x->outcome == MODEL_OK && x->verb == MODEL_INCR &&
               !__builtin_sub_overflow(x->b.n, x->a.n, &from)) {
        search_add_goal(s, model_number(from), false);
        if (from == 0) {
            search_add_goal(s, model_missing(), false);
        }
    }
}

/* What the cas among these classes expect has to be reached before them. */
static void search_add_expected(struct search *s, uint32_t begin, uint32_t end)
{
    for (uint32_t k = begin; k < end; k++) {
        const struct model_op *op = &s->p.spare[s->p.classes[k].begin].op;
        s->work++;
        if (op->verb == MODEL_CAS && search_spare(s, k) != PROBLEM_NONE) {
            search_add_goal(s, op->a, true);
        }
    }
}

static void search_link_range(struct search *s, struct search_frame *f, uint32_t begin, uint32_t end)
{
    for (uint32_t k = begin; k < end; k++) {
        s->work++;
        if (search_spare(s, k) != PROBLEM_NONE) {
            search_add_option(s, f, k);
        }
    }
}

static bool search_has_incr(const struct search *s)
{
    bool found = false;
    for (uint32_t k = s->p.incr_class; k < s->p.class_count; k++) {
        found = found || search_spare(s, k) != PROBLEM_NONE;
    }
    return found;
}

/* From what does not fit backwards: find all states that are worth reaching. Returns whether all numbers and
 * the missing key are, because a spare incr may go on from them. */
static bool search_find_goals(struct search *s, const struct search_frame *f)
{
    uint32_t begin;
    uint32_t end;
    bool wide = false;
    bool numbers = false;
    buf_reset(&s->goals);
    for (uint32_t i = f->begin; i < f->split; i++) {
        const struct model_op *x = &s->p.known[search_options(s)[i]].op;
        struct model_value state = s->state;
        if (!model_step(x, &state)) {
            search_add_goals_of(s, x);
            wide = wide || (x->verb == MODEL_INCR && x->outcome == MODEL_CONDITION);
        }
    }
    if (wide) { /* an incr that was refused fits in any state that is no number */
        search_add_expected(s, 0, s->p.incr_class);
        numbers = search_has_incr(s);
    }
    for (size_t i = 0; search_goal(s, i) != NULL; i++) {
        struct model_value v = search_goal(s, i)->v;
        problem_find_classes(&s->p, v, v, &begin, &end);
        search_add_expected(s, begin, end);
        if (!numbers && v.kind == MODEL_NUMBER && search_has_incr(s)) {
            numbers = true;
            problem_find_classes(&s->p, model_missing(), model_number(INT64_MAX), &begin, &end);
            search_add_expected(s, begin, end);
        }
    }
    return numbers;
}

/* Add the classes that reach a goal as options. */
static void search_link(struct search *s, struct search_frame *f)
{
    uint32_t begin;
    uint32_t end;
    bool numbers = search_find_goals(s, f);
    for (size_t i = 0; search_goal(s, i) != NULL; i++) {
        const struct search_goal *goal = search_goal(s, i);
        if (goal->between) {
            problem_find_classes(&s->p, goal->v, goal->v, &begin, &end);
            search_link_range(s, f, begin, end);
        }
    }
    if (numbers) {
        problem_find_classes(&s->p, model_missing(), model_number(INT64_MAX), &begin, &end);
        search_link_range(s, f, begin, end);
        search_link_range(s, f, s->p.incr_class, s->p.class_count);
    }
    f->linked = true;
}

/* Take the frame's next option. False: it has none left. */
static bool search_step(struct search *s, struct search_frame *f)
{
    search_undo(s, f);
    s->first_ret = f->first_ret;
    for (; f->at < f->split; f->at++, f->plain = true) {
        if (search_try_known(s, f)) {
            return true;
        }
    }
    if (!f->linked && s->p.class_count > 0) {
        search_link(s, f);
    }
    while (f->at < f->end) {
        if (search_try_class(s, search_options(s)[f->at++])) {
            return true;
        }
        search_undo(s, f);
    }
    return false;
}

/* ---- the walk ----------------------------------------------------------------------------------------- */

static uint64_t search_cost(const struct search *s)
{
    uint64_t work = s->work / SEARCH_WORK_PER_STATE;
    return work > s->result.states ? work : s->result.states;
}

static enum search_verdict search_walk(struct search *s, uint64_t states_max)
{
    enum memo_answer answer = search_enter(s);
    while (answer != MEMO_NO_MEMORY && s->next[s->p.known_count] != s->p.known_count) {
        if (s->depth == 0) {
            return SEARCH_VIOLATION;
        }
        if (search_cost(s) > states_max) {
            return SEARCH_UNDECIDED;
        }
        struct search_frame *f = &s->frames[s->depth - 1];
        if (search_step(s, f)) {
            answer = search_enter(s);
        } else {
            buf_truncate(&s->options, f->begin * sizeof(uint32_t));
            s->depth--;
        }
        if (s->no_memory) { /* what was not tried for lack of memory proves nothing */
            return SEARCH_NO_MEMORY;
        }
    }
    return answer == MEMO_NO_MEMORY ? SEARCH_NO_MEMORY : SEARCH_ORDERED;
}

static bool search_alloc(struct search *s)
{
    const size_t known = s->p.known_count;
    const size_t all = known + s->p.spare_count;
    s->next = mem_alloc((known + 1) * sizeof *s->next);
    s->prev = mem_alloc((known + 1) * sizeof *s->prev);
    s->taken = mem_zalloc(known / 64 + 1, sizeof *s->taken);
    s->used = mem_zalloc(s->p.class_count, sizeof *s->used);
    s->readers = mem_zalloc(s->p.value_count, sizeof *s->readers);
    s->writers = mem_zalloc(s->p.value_count, sizeof *s->writers);
    s->log = mem_alloc(all * sizeof *s->log);
    s->frames = mem_alloc((all + 1) * sizeof *s->frames);
    return s->next != NULL && s->prev != NULL && s->taken != NULL && s->used != NULL && s->readers != NULL &&
           s->writers != NULL && s->log != NULL && s->frames != NULL;
}

static void search_begin(struct search *s)
{
    subset_init(&s->subsets, s->p.spare_count);
    const uint32_t end = s->p.known_count;
    for (uint32_t i = 0; i <= end; i++) {
        s->next[i] = i == end ? 0 : i + 1;
        s->prev[i] = i == 0 ? end : i - 1;
    }
    for (uint32_t i = 0; i < end; i++) {
        search_count(s, &s->p.known[i], 1);
    }
    for (uint32_t i = 0; i < s->p.spare_count; i++) {
        search_count(s, &s->p.spare[i], 1);
    }
}

static void search_fini(struct search *s)
{
    problem_fini(&s->p);
    memo_fini(&s->memo);
    subset_fini(&s->subsets);
    buf_fini(&s->words);
    buf_fini(&s->options);
    buf_fini(&s->goals);
    mem_free(s->next);
    mem_free(s->prev);
    mem_free(s->taken);
    mem_free(s->used);
    mem_free(s->readers);
    mem_free(s->writers);
    mem_free(s->log);
    mem_free(s->frames);
}

struct search_result search_run(const struct problem_input *in, uint64_t states_max)
{
    struct search s = {.result = {.verdict = SEARCH_NO_MEMORY}};
    if (problem_init(&s.p, in) && search_alloc(&s)) {
        search_begin(&s);
        s.result.verdict = search_walk(&s, states_max);
        s.result.cost = search_cost(&s) + in->n / SEARCH_OPS_PER_STATE;
    }
    search_fini(&s);
    return s.result;
}
