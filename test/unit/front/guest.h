/* guest.h - a Redis client at the door of a node of a simulated cluster.
 *
 * What it hears is shown with a blank for each end of a line, without the last one: "+OK", "*2 $1 a $-1". */
#ifndef DKV_TEST_UNIT_FRONT_GUEST_H
#define DKV_TEST_UNIT_FRONT_GUEST_H

#include "front/door.h"
#include "sim/world.h"

/* The door of a node that is up, and stays so. */
struct hall {
    struct world *world;
    uint32_t node;
    struct door *door;
    bool is_gone;
};

struct guest {
    struct hall *hall;
    struct stream *stream;  /* its end; NULL: closed */
    struct stream *at_door; /* the other one */
    struct buf heard;
    char text[4096]; /* what guest_ask() heard */
};

void hall_open(struct hall *h, struct world *w, uint32_t node);
void hall_close(struct hall *h);
void hall_pass(struct hall *h, uint64_t ms); /* let time pass */
void hall_settle(struct hall *h);            /* until all that was asked is answered */

/* Let time pass until the door has been idle for so long on end: it may be idle between two reads, too. */
void hall_await_idle(struct hall *h, uint64_t ms);

void guest_call(struct guest *g, struct hall *h);
void guest_fini(struct guest *g); /* hangs up */

/* Send bytes; or a command, whose words stand between blanks ("-": an empty one), as an array. */
void guest_send(struct guest *g, struct slice bytes);
void guest_send_text(struct guest *g, const char *text);
void guest_command(struct guest *g, const char *command);
void guest_command_words(struct guest *g, uint32_t n, const struct slice *words);

/* Let time pass until everything that was sent is answered, for at most 20 s, and show what was heard since
 * the last time. */
const char *guest_hear(struct guest *g);

/* guest_command(), then guest_hear(). */
const char *guest_ask(struct guest *g, const char *command);

#endif
