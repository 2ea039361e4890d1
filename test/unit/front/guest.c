/* guest.c - see guest.h. */
#include "unit/front/guest.h"

#include "lib/asserts.h"
#include "proto/resp.h"

#include <stdio.h>

#define PLACE         7u  /* in the simulated network, where no node is */
#define ON_ITS_WAY_MS 70u /* so long at most */

static void guest_on_data(struct stream *s, struct slice bytes)
{
    buf_put(&((struct guest *)s->owner)->heard, bytes);
}

static void guest_on_close(struct stream *s, dkv_err err)
{
    (void)err;
    ((struct guest *)s->owner)->stream = NULL;
}

static const struct stream_events guest_events = {.on_data = guest_on_data, .on_close = guest_on_close};

static void hall_on_gone(void *ctx)
{
    ((struct hall *)ctx)->is_gone = true;
}

static uint64_t hall_time(void)
{
    return 1700000000000u;
}

void hall_open(struct hall *h, struct world *w, uint32_t node)
{
    *h = (struct hall){.world = w, .node = node, .door = door_new(w->hosts[node].router)};
    door_set_clock(h->door, hall_time);
}

void hall_pass(struct hall *h, uint64_t ms)
{
    uint64_t end = h->world->now_ms + ms;
    while (h->world->now_ms < end) {
        while (net_sim_deliver(h->world->net, PLACE)) {
        }
        door_turn(h->door);
        world_step(h->world, h->world->now_ms + 1);
        door_turn(h->door);
    }
}

void hall_await_idle(struct hall *h, uint64_t ms)
{
    const uint64_t end = h->world->now_ms + 20000 - ON_ITS_WAY_MS; /* with the way there, 20 s */
    for (uint64_t idle_ms = 0; idle_ms < ms; idle_ms = door_is_idle(h->door) ? idle_ms + 1 : 0) {
        ck_assert_uint_lt(h->world->now_ms, end);
        hall_pass(h, 1);
    }
}

void hall_settle(struct hall *h)
{
    hall_pass(h, 100);
    while (!door_is_idle(h->door)) {
        hall_pass(h, 10);
    }
    hall_pass(h, 100);
}

void hall_close(struct hall *h)
{
    door_close(h->door, hall_on_gone, h);
    for (uint64_t end = h->world->now_ms + 20000; !h->is_gone && h->world->now_ms < end;) {
        world_step(h->world, h->world->now_ms + 1);
        while (net_sim_deliver(h->world->net, PLACE)) {
        }
    }
    ck_assert(h->is_gone);
    h->world->now_ms += ON_ITS_WAY_MS; /* the clients' ends hear of it */
    while (net_sim_deliver(h->world->net, PLACE)) {
    }
}

void guest_call(struct guest *g, struct hall *h)
{
    *g = (struct guest){.hall = h};
    net_sim_pair(h->world->net, PLACE, h->node, &g->stream, &g->at_door);
    g->stream->owner = g;
    g->stream->events = &guest_events;
    door_accept(h->door, g->at_door);
}

void guest_fini(struct guest *g)
{
    if (g->stream != NULL) {
        g->stream->ops->close(g->stream, false);
        hall_pass(g->hall, ON_ITS_WAY_MS);
    }
    buf_fini(&g->heard);
}

void guest_send(struct guest *g, struct slice bytes)
{
    struct buf copy = {0};
    buf_put(&copy, bytes);
    ck_assert_ptr_nonnull(g->stream);
    g->stream->ops->write(g->stream, &copy);
}

void guest_send_text(struct guest *g, const char *text)
{
    guest_send(g, slice_str(text));
}

void guest_command_words(struct guest *g, uint32_t n, const struct slice *words)
{
    struct buf bytes = {0};
    const struct resp_out out = {.to = &bytes, .version = RESP_2};
    resp_put_array(&out, n);
    for (uint32_t i = 0; i < n; i++) {
        resp_put_bytes(&out, words[i]);
    }
    guest_send(g, buf_slice(&bytes));
    buf_fini(&bytes);
}

void guest_command(struct guest *g, const char *command)
{
    struct slice words[64];
    uint32_t n = 0;
    for (const char *at = command; *at != '\0'; n++) {
        size_t len = strcspn(at, " ");
        ck_assert_uint_lt(n, 64);
        words[n] = len == 1 && *at == '-' ? slice_of(NULL, 0) : slice_of(at, len);
        at += len + (at[len] == ' ');
    }
    guest_command_words(g, n, words);
}

/* Each end of a line becomes a blank. */
static void guest_show(struct guest *g)
{
    size_t len = 0;
    for (size_t i = 0; i < g->heard.len && len + 1 < sizeof g->text; i++) {
        if (g->heard.data[i] != '\r') {
            g->text[len++] = g->heard.data[i] == '\n' ? ' ' : (char)g->heard.data[i];
        }
    }
    g->text[len > 0 && g->text[len - 1] == ' ' ? len - 1 : len] = '\0';
    buf_reset(&g->heard);
}

const char *guest_hear(struct guest *g)
{
    hall_pass(g->hall, ON_ITS_WAY_MS);
    hall_await_idle(g->hall, ON_ITS_WAY_MS);
    guest_show(g);
    return g->text;
}

const char *guest_ask(struct guest *g, const char *command)
{
    guest_command(g, command);
    return guest_hear(g);
}
