/* test_reconcile.c - members as they are, the map as it is: what is the next step? */
#include "shard/reconcile.h"

#include "unit/shard/suites.h"

/* Members are written as text: "1v 2v 3v" are voters 1 to 3, "s" a standby, "p" a spare; behind it "-" for a
 * node that is down, "<" for one that is far behind. The map as "1 2 7". */
static void parse_members(const char *text, struct members *out, struct reconcile_member *at)
{
    *out = (struct members){.n = 0};
    for (const char *c = text; *c != '\0'; c++) {
        if (*c >= '0' && *c <= '9') {
            out->at[out->n] = (struct member){.id = (uint64_t)(*c - '0')};
            at[out->n++] = (struct reconcile_member){.match = 1000, .up = true};
        } else if (*c == '-') {
            at[out->n - 1].up = false;
        } else if (*c == '<') {
            at[out->n - 1].match = 1000 - RECONCILE_CLOSE - 1;
        } else if (*c != ' ') {
            out->at[out->n - 1].role = *c == 'v' ? MEMBER_VOTER : *c == 's' ? MEMBER_STANDBY : MEMBER_SPARE;
        }
    }
}

static void parse_shard(const char *text, struct map_shard *out)
{
    *out = (struct map_shard){.id = 1};
    for (const char *c = text; *c != '\0'; c++) {
        if (*c != ' ') {
            uint32_t k = out->replica_count++;
            out->replicas[k] = (struct map_replica){.id = (uint64_t)(*c - '0'), .node = k + 1};
        }
    }
}

static void format_step(const struct reconcile_step *step, struct buf *out)
{
    buf_put_text(out, step->kind == RECONCILE_TRANSFER ? "transfer" : "");
    for (size_t i = 0; step->kind == RECONCILE_CHANGE && i < step->members.n; i++) {
        const struct member *m = &step->members.at[i];
        char role = m->role == MEMBER_VOTER ? 'v' : m->role == MEMBER_STANDBY ? 's' : 'p';
        buf_printf(out, "%s%llu%c", i == 0 ? "" : " ", (unsigned long long)m->id, role);
    }
    if (step->close != 0) {
        buf_printf(out, " close %llu", (unsigned long long)step->close);
    }
    buf_put_u8(out, 0);
}

/* The leader is replica 1, commit is 1000. */
static const struct {
    const char *what;
    const char *members;
    const char *map;
    uint64_t close;
    uint64_t members_epoch; /* of the map, 5 is known */
    const char *step;
} cases[] = {
    {"all is as it should be", "1v 2v 3v", "1 2 3", 0, 5, ""},
    {"the order does not matter", "1v 2v 3v", "3 1 2", 0, 5, ""},
    {"a lost voter goes first", "1v 2v 3v-", "1 2 7", 0, 1, "1v 2v"},
    {"then the new one is added", "1v 2v", "1 2 7", 0, 5, "1v 2v 7s"},
    {"it catches up", "1v 2v 7s<", "1 2 7", 0, 5, ""},
    {"it is close for the first time", "1v 2v 7s", "1 2 7", 0, 5, " close 7"},
    {"it was close, and fell behind", "1v 2v 7s<", "1 2 7", 7, 5, ""},
    {"it was close, and is down", "1v 2v 7s-", "1 2 7", 7, 5, ""},
    {"twice close: promoted", "1v 2v 7s", "1 2 7", 7, 5, "1v 2v 7v"},
    {"done", "1v 2v 7v", "1 2 7", 7, 5, ""},

    {"who would stay is no majority", "1v 2v- 3v-", "1 2 7", 0, 1, "1v 2v 3v 7s"},
    {"nor would four voters have one", "1v 2v- 3v- 7s", "1 2 7", 7, 5, ""},
    {"when it is back, the lost one goes", "1v 2v 3v- 7s", "1 2 7", 7, 5, "1v 2v 7s"},
    {"three have one with the new voter", "1v 2v- 7s", "1 2 7", 7, 5, "1v 2v 7v"},
    {"who would stay is behind", "1v 2v< 3v", "1 2 7", 0, 1, "1v 2v 3v 7s"},
    {"of five two may be missing", "1v 2v 3v 4v- 5v-", "1 2 3 4 7", 0, 1, "1v 2v 3v 4v"},
    {"of five three may not", "1v 2v 3v- 4v- 5v-", "1 2 3 4 7", 0, 1, "1v 2v 3v 4v 5v 7s"},
    {"the second lost one of five stays", "1v 2v 3v 5v-", "1 2 3 7 8", 0, 5, "1v 2v 3v 5v 7s"},
    {"until a new one votes", "1v 2v 3v 5v- 7s 8s<", "1 2 3 7 8", 7, 5, "1v 2v 3v 5v 7v 8s"},
    {"then it goes", "1v 2v 3v 5v- 7v 8s<", "1 2 3 7 8", 0, 5, "1v 2v 3v 7v 8s"},
    {"of seven, six vote", "1v 2v 3v 4v 5v- 6v-", "1 2 3 4 7 8 9", 0, 5, "1v 2v 3v 4v 5v 6v 7s"},
    {"two voters stay in any case: the new one comes first", "1v 3v", "1 7", 0, 1, "1v 3v 7s"},
    {"it is promoted", "1v 3v 7s", "1 7", 7, 5, "1v 3v 7v"},
    {"and now the old one goes", "1v 3v 7v", "1 7", 0, 5, "1v 7v"},
    {"a standby that nobody wants goes", "1v 2v 3v 8s", "1 2 3", 0, 5, "1v 2v 3v"},
    {"also while the voters are not all there", "1v 2v- 8s", "1 2", 0, 5, "1v 2v"},
    {"of a node given up twice", "1v 2v 7s-", "1 2 8", 7, 5, "1v 2v"},
    {"a standby that does not belong is not promoted", "1v- 2v 7s", "2 1 7", 0, 5, " close 7"},
    {"a spare that belongs becomes a standby", "1v 2v 3v 7p", "1 2 3 7", 0, 5, "1v 2v 3v 7s"},
    {"seven members: room first", "1v 2v 3v 4v 5v 6v 7v-", "1 2 3 4 5 6 8", 0, 1, "1v 2v 3v 4v 5v 6v"},
    {"seven members, none may go: no room", "1v 2v- 3v- 4v- 5v- 6v 7v-", "1 2 3 4 5 6 8", 0, 1, ""},
    {"two that are close: one after the other", "1v 2v 7s 8s", "1 2 7 8", 7, 5, "1v 2v 7v 8s"},
    {"and neither is forgotten", "1v 2v 7s 8s", "1 2 7 8", 8, 5, "1v 2v 7s 8v close 7"},

    {"the leader does not belong: the others first", "1v 2v 3v-", "2 7 8", 0, 1, "1v 2v"},
    {"the leader does not belong: it hands over", "1v 2v 3v", "2 3", 0, 1, "transfer"},
    {"it adds before it hands over", "1v 2v", "2 7", 0, 1, "1v 2v 7s"},
    {"and promotes", "1v 2v 7s", "2 7", 7, 5, "1v 2v 7v"},
    {"a standby cannot take over", "1v 2v- 7s", "2 7", 0, 5, " close 7"},
    {"nobody can take over yet", "1v 2v< 3v-", "2 3", 0, 1, ""},

    {"a newer map was at work already", "1v 2v 8v", "1 2 3", 0, 6, ""},
    {"one as new may go on", "1v 2v 8v", "1 2 3", 0, 5, "1v 2v"},
};

START_TEST(the_next_step_is_one_change_towards_the_map)
{
    struct members members;
    struct map_shard shard;
    struct reconcile_step step;
    struct reconcile_view v = {.members = &members,
                               .self = 1,
                               .commit = 1000,
                               .shard = &shard,
                               .epoch = 5,
                               .close = cases[_i].close};
    parse_members(cases[_i].members, &members, v.at);
    parse_shard(cases[_i].map, &shard);
    members.epoch = cases[_i].members_epoch;
    reconcile_step(&v, &step);
    struct buf got = {0};
    format_step(&step, &got);
    ck_assert_msg(strcmp((const char *)got.data, cases[_i].step) == 0, "%s: %s", cases[_i].what,
                  (const char *)got.data);
    if (step.kind == RECONCILE_CHANGE) {
        ck_assert(members_are_valid(&step.members));
        ck_assert_uint_eq(members_difference(&members, &step.members), 1);
        ck_assert_uint_ge(members_voters(&step.members), 2);
        ck_assert_uint_eq(step.members.epoch, 5);
    }
    buf_fini(&got);
}
END_TEST

/* Under load the commit index runs ahead of everybody by more than RECONCILE_CLOSE. */
START_TEST(who_has_what_was_committed_a_heartbeat_ago_is_close)
{
    struct members members;
    struct map_shard shard;
    struct reconcile_step step;
    struct reconcile_view v = {.members = &members, .self = 1, .commit = 1000, .shard = &shard, .epoch = 5};
    parse_members("1v 2v 7s<", &members, v.at);
    parse_shard("1 2 7", &shard);
    v.close = 7;
    v.before = v.at[2].match + 1;
    reconcile_step(&v, &step);
    ck_assert_int_eq(step.kind, RECONCILE_NOTHING);
    v.before = v.at[2].match;
    reconcile_step(&v, &step);
    ck_assert_int_eq(step.kind, RECONCILE_CHANGE);
    ck_assert_int_eq(members_find(&step.members, 7)->role, MEMBER_VOTER);
}
END_TEST

START_TEST(who_has_nothing_is_not_close_to_a_short_log)
{
    struct members members;
    struct map_shard shard;
    struct reconcile_step step;
    struct reconcile_view v = {.members = &members, .self = 1, .commit = 9, .shard = &shard, .close = 7};
    parse_members("1v 2v 7s", &members, v.at);
    parse_shard("1 2 7", &shard);
    v.at[2].match = (uint64_t)_i;
    reconcile_step(&v, &step);
    ck_assert_int_eq(step.kind, _i == 0 ? RECONCILE_NOTHING : RECONCILE_CHANGE);
}
END_TEST

/* The steps as a cluster would take them: whoever is in the map is up and close. */
static unsigned steps_to(const char *from, const char *map)
{
    struct members members;
    struct map_shard shard;
    struct reconcile_view v = {.members = &members, .self = 1, .commit = 1000, .shard = &shard, .epoch = 5};
    parse_shard(map, &shard);
    parse_members(from, &members, v.at);
    for (unsigned steps = 0;; steps++) {
        struct reconcile_step step;
        ck_assert_uint_lt(steps, 50);
        for (size_t i = 0; i < members.n; i++) {
            bool in_map = map_replica(&shard, members.at[i].id) != NULL;
            v.at[i] = (struct reconcile_member){.match = 1000, .up = in_map};
        }
        reconcile_step(&v, &step);
        v.close = step.close;
        if (step.kind != RECONCILE_CHANGE && step.close == 0) {
            return members.n == shard.replica_count && members_voters(&members) == members.n ? steps : 0;
        }
        if (step.kind == RECONCILE_CHANGE) {
            ck_assert_uint_eq(members_difference(&members, &step.members), 1);
            members = step.members;
        }
    }
}

START_TEST(whatever_the_members_were_the_steps_end_at_the_map)
{
    static const char *const from[] = {"1v 2v 3v", "1v 2v",    "1v 2v 7s",      "1v 2v 3v 7s",
                                       "1v 2v 8s", "1v 2v 7p", "1v 2v 3s 8v 9v"};
    for (size_t i = 0; i < sizeof from / sizeof from[0]; i++) {
        ck_assert_msg(steps_to(from[i], "1 2 7") > 0, "%s", from[i]);
        ck_assert_msg(steps_to(from[i], "1 2 3 7 9") > 0, "%s", from[i]);
    }
    ck_assert_uint_gt(steps_to("1v 2v 3v 4v 5v", "1 2 3 7 9"), 0);
    ck_assert_uint_gt(steps_to("1v 2v 3v 4v 5v 6v 7v", "1 2 3 4 5 8 9"), 0);
    /* Who is not in the map is not heard: with three of five gone no change could be committed. */
    ck_assert_uint_eq(steps_to("1v 2v 3v 4v 5v", "1 2 7"), 0);
}
END_TEST

Suite *reconcile_suite(void)
{
    Suite *s = suite_create("reconcile");
    TCase *t = tcase_create("reconcile");
    tcase_add_loop_test(t, the_next_step_is_one_change_towards_the_map, 0,
                        (int)(sizeof cases / sizeof cases[0]));
    tcase_add_test(t, who_has_what_was_committed_a_heartbeat_ago_is_close);
    tcase_add_loop_test(t, who_has_nothing_is_not_close_to_a_short_log, 0, 2);
    tcase_add_test(t, whatever_the_members_were_the_steps_end_at_the_map);
    suite_add_tcase(s, t);
    return s;
}
