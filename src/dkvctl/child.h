/* child.h - a program that a command runs: its environment, its input, how it ended.
 *
 * It shares stdout and stderr; its exit code is passed on as timeout(1) and env(1) do: 127 not found, 126
 * cannot be run, 128 + the signal that ended it. */
#ifndef DKV_DKVCTL_CHILD_H
#define DKV_DKVCTL_CHILD_H

#include "base/buf.h"

#include <uv.h>

#define CHILD_VARIABLES_MAX 8

/* Take what stands behind the first "--" off the words of a command: a program with its arguments, ended by
 * NULL and perhaps empty. NULL: there is no "--". */
char **child_command(int *argc, char **argv);

struct child;
typedef void (*child_cb)(struct child *c);

struct child {
    char **argv;                    /* in: ended by NULL */
    bool has_input;                 /* in: else it shares stdin, */
    bool deaf;                      /* in: or has none, as what is there is not for it */
    bool is_bound;                  /* in: it does not outlive this process, and ends whole (keeper.h) */
    struct slice input;             /* in: kept alive until it is gone */
    child_cb cb;                    /* in: it ended and its memory may go; may be NULL */
    bool gone;                      /* out */
    int code;                       /* out: its exit code, as above */
    uv_process_t process;           /* private */
    uv_pipe_t pipe;                 /* private */
    uv_write_t write;               /* private */
    unsigned handles;               /* private: not closed yet */
    struct buf text;                /* private: variables, a NUL behind each */
    size_t at[CHILD_VARIABLES_MAX]; /* private: where each begins */
    size_t variables;               /* private */
};

/* NAME=value beside the environment of this process, before child_start(). One with a NUL byte is empty:
 * no environment holds it. */
void child_set(struct child *c, const char *name, struct slice value);

/* Run it. Returns 0; else it is gone: what was wrong was said, and the exit code is returned. */
int child_start(struct child *c, uv_loop_t *loop);

/* It was started, and its end is not heard of yet. */
bool child_runs(const struct child *c);

/* While it runs. One that is bound also takes KEEPER_END. */
void child_signal(struct child *c, int number);

/* Once it is gone, or never was. */
void child_fini(struct child *c);

#endif
