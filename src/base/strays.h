/* strays.h - how many threads of this process were left to themselves and have not ended.
 *
 * A thread that hangs in a call of the C library can only be given up. It outlives whatever made it, so a
 * bound on such threads is one of the process. A child of fork() has none. Any thread may call. */
#ifndef DKV_BASE_STRAYS_H
#define DKV_BASE_STRAYS_H

void strays_add(void);    /* one was given up */
void strays_remove(void); /* one of those ends */
unsigned strays_count(void);

#endif
