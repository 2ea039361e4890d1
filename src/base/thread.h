/* thread.h - threads of our own, beside those of libuv's pool. */
#ifndef DKV_BASE_THREAD_H
#define DKV_BASE_THREAD_H

#include "base/err.h"

#include <pthread.h>
#include <stdbool.h>

/* Begin run(arg) in a thread that takes no signal: those are for the loop, or for the program that uses
 * libdkv. It is the caller's to join or detach. False: none could be made. */
bool thread_start(pthread_t *out, void *(*run)(void *), void *arg) MUST_CHECK;

#endif
