/* keeper.h - a process between this one and a program, which sees to it that nothing of that program goes on
 * when it has to end. A shell that is told to end does so at once, and leaves what it was waiting for.
 *
 *   dkvctl -> keeper -> program -> what it has started; orphans become the keeper's (PR_SET_CHILD_SUBREAPER)
 *
 * The keeper passes SIGINT, SIGTERM and SIGHUP on to the program alone, which may want to end its own in good
 * order. If that ends after such a signal, or by any, all that is left gets SIGTERM, and 5 s later
 * SIGKILL. When nothing is left the keeper ends with the program's exit code (child.h). What a program leaves
 * that ends unasked, a daemon say, is left alone.
 *
 * Rejected: a process group, which would take the terminal from the program or from this process, and which
 * whatever does job control leaves.
 *
 * libuv lets nobody in between fork and exec: so dkvctl is run once more, and becomes the keeper. */
#ifndef DKV_DKVCTL_KEEPER_H
#define DKV_DKVCTL_KEEPER_H

#include <signal.h>

#define KEEPER_PROGRAM   "/proc/self/exe"
#define KEEPER_END       SIGRTMIN /* to the keeper: SIGTERM for the program, 5 s later SIGKILL for all */
#define KEEPER_PID_BYTES 16u

/* The arguments of KEEPER_PROGRAM for a keeper of that program; both lists are ended by NULL. To be freed,
 * but not what it points to: argv, and parent, which is filled here. NULL: no memory. */
char **keeper_words(char **argv, char parent[KEEPER_PID_BYTES]);

/* First of all in main(): be the keeper, if this process was started for that. Else it returns. */
void keeper_become(int argc, char **argv);

#endif
