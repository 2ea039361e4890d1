/* scenario.c - scenarios as text, with what is expected to happen standing below each command.
 *
 * A file of test/data/scenarios is a transcript. Lines that begin with two blanks are what the program said;
 * all others are commands, comments (#) or empty. The program runs the commands and says again what they do;
 * the file is right when that is the same, byte for byte. UPDATE=1 in the environment rewrites it: read the
 * difference. Time stands still but in "run", "settle" and while a request waits for its answer.
 *
 *   nodes N | shards N | replicas N | seed N    before the first start; 3, 1, 3 and 1 without
 *   floor BYTES            likewise: that must be free on every disk; 0 without
 *   piece BYTES            likewise: of a snapshot that is fetched; 4096 without
 *   level NODE L           its program is of feature level L from its next start on; the first map is of the
 *                          lowest level of all nodes then
 *   drift-check DURATION   likewise: how often replicas are compared; never without
 *   start [NODE]           all nodes that are down, or that one
 *   kill NODE [power]      the process, or the machine
 *   stop NODE              as SIGTERM, until it is down
 *   pause NODE DURATION    it does nothing, and then goes on as if nothing had been
 *   sleep NODE DURATION    likewise its machine, whose monotonic clock stands still meanwhile
 *   lose-disk NODE         kill with power, and then its disk is empty
 *   unmount NODE           kill, and then it finds an empty directory; "mount": kill, and it finds its own
 *   fail-disk NODE         its next write fails
 *   fill-disk NODE [BYTES] there is no room left on it, or so much; "free-disk": as much as anybody wants
 *   slow-disk NODE [DURATION]  each of its writes takes that long; without: as usual again
 *   flip KEY at NODE       a bit of its value changes in that node's memory
 *   cut NODE NODE          nothing gets through from the first to the second; "both": nor back
 *   isolate NODE           cut from and to all others
 *   heal                   no cuts any more
 *   reset NODE NODE        the connections between them break
 *   narrow NODE BYTES      no more reach it in a second, over each connection
 *   clock NODE DURATION    before its start: its clock is ahead of the others by that
 *   put KEY VALUE at NODE [ttl DURATION] [as N] [within DURATION]
 *   incr KEY at NODE [as N] | delete KEY at NODE [as N]
 *                          as N: with an identity, as write number N; a second one is a copy of the first,
 *                          begun when the first was
 *   disown N               what is below N will never be asked again, say the writes from now on
 *   get KEY at NODE [stale] [max DURATION] [within DURATION]
 *                          max: stale, but no older than that
 *                          any of the four may end with "session NAME": what that one has seen goes with it
 *                          and comes back, and a get is a session read
 *   fill N at NODE [over K] puts on ten keys, or K, of 400 bytes each
 *   begin KEY at NODE      begin to get it; end: the answer to the oldest that was begun
 *   transfer SHARD [NODE]  | balance NODE | snapshot NODE | replace NODE at NODE
 *   run DURATION           let that much time pass
 *   settle                 run until all replicas of all shards are equal, members as the map says (20 s)
 *   until piece NODE       run until that node was sent a piece of a snapshot it did not have (20 s)
 *   until doubt SHARD      run until a replica of it is found in doubt (20 s)
 *   until repaired SHARD   and until none is (20 s)
 *   doubt SHARD            which of its replicas are in doubt, what its leader says, are all states equal?
 *   leader SHARD           its node
 *   leaders                how many shards have one
 *   term SHARD             is it the one it was at the last such command?
 *   commands               the highest version of a command in any log
 *   status                 every node: up, level of its program, level and epoch of its map
 *   installed NODE         has it taken a snapshot over from another node since its start?
 *   pieces NODE            how many of snapshots it was sent, ever
 *   log SHARD at NODE      does that replica's log still begin with its first entry?
 *   health NODE            is it healthy, or why not? disk NODE: what does that say of disks?
 *   journal NODE           does it let go of what snapshots stand for?
 *
 * A NODE is n1, n2, ..., or @S for the leader of shard S, or %S for the first of its followers, so that a
 * transcript does not depend on who wins an election. Durations are 500ms or 2s or 24h. */
#include "sim/scenario.h"

#include "base/mem.h"

#include <stdio.h>
#include <stdlib.h>

static bool scenario_read(const char *path, struct buf *out)
{
    FILE *f = fopen(path, "r");
    char piece[4096];
    size_t got = 0;
    if (f == NULL) {
        perror(path);
        return false;
    }
    while ((got = fread(piece, 1, sizeof piece, f)) > 0) {
        buf_put(out, slice_of(piece, got));
    }
    bool fine = ferror(f) == 0;
    return fclose(f) == 0 && fine && buf_ok(out);
}

static bool scenario_write(const char *path, struct slice text)
{
    FILE *f = fopen(path, "w");
    if (f == NULL) {
        perror(path);
        return false;
    }
    bool fine = fwrite(text.data, 1, text.len, f) == text.len;
    return fclose(f) == 0 && fine;
}

static size_t scenario_split(char *line, char **words)
{
    size_t n = 0;
    char *rest = NULL;
    for (char *w = strtok_r(line, " ", &rest); w != NULL && n < SCENARIO_WORDS_MAX;
         w = strtok_r(NULL, " ", &rest)) {
        words[n++] = w;
    }
    return n;
}

static void scenario_line(struct scenario *s, struct slice line)
{
    char *words[SCENARIO_WORDS_MAX];
    buf_put(&s->out, line);
    buf_put_u8(&s->out, '\n');
    char *copy = mem_text(line);
    ensure(copy != NULL);
    size_t n = line.len > 0 && line.data[0] != '#' ? scenario_split(copy, words) : 0;
    if (n > 0 && !scenario_act(s, words, n)) {
        buf_printf(&s->out, "  not understood\n");
    }
    mem_free(copy);
}

/* The transcript of a file's commands. */
static void scenario_play(struct scenario *s, struct slice text)
{
    while (text.len > 0) {
        const uint8_t *end = memchr(text.data, '\n', text.len);
        size_t len = end == NULL ? text.len : (size_t)(end - text.data);
        if (len < 2 || memcmp(text.data, "  ", 2) != 0) {
            scenario_line(s, slice_of(text.data, len));
        }
        len += end != NULL;
        text = slice_of(text.data + len, text.len - len);
    }
}

/* Show the first line that differs. */
static void scenario_blame(const char *path, struct slice want, struct slice got)
{
    size_t at = 0;
    size_t begin = 0;
    unsigned line = 1;
    while (at < want.len && at < got.len && want.data[at] == got.data[at]) {
        if (want.data[at++] == '\n') {
            begin = at;
            line++;
        }
    }
    const uint8_t *w = want.data + begin;
    const uint8_t *g = got.data + begin;
    size_t w_len = strcspn((const char *)w, "\n");
    size_t g_len = strcspn((const char *)g, "\n");
    printf("%s:%u: expected \"%.*s\", got \"%.*s\"\n", path, line, (int)w_len, (const char *)w, (int)g_len,
           (const char *)g);
}

bool scenario_run(const char *path, const struct sim_options *options)
{
    struct scenario s;
    struct buf text = {0};
    const char *update = getenv("UPDATE");
    if (!scenario_read(path, &text)) {
        return false;
    }
    scenario_init(&s, options);
    scenario_play(&s, buf_slice(&text));
    bool same = slice_eq(buf_slice(&text), buf_slice(&s.out));
    if (!same && update != NULL && strcmp(update, "1") == 0) {
        same = scenario_write(path, buf_slice(&s.out));
        printf("%s: rewritten\n", path);
    } else if (!same) {
        buf_put_u8(&text, 0);
        buf_put_u8(&s.out, 0);
        scenario_blame(path, buf_slice(&text), buf_slice(&s.out));
    }
    scenario_fini(&s);
    buf_fini(&text);
    return same;
}
