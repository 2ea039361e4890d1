/* resolver.h - the getaddrinfo() of a program that has resolver.c among its sources, also for libuv. It knows
 * four names more than the machine's, to which it leaves all others. */
#ifndef DKV_TEST_LIB_RESOLVER_H
#define DKV_TEST_LIB_RESOLVER_H

#define SLOW_NAME "slow.test" /* 127.0.0.1, but it says so only when told to */
#define TWO_NAME  "two.test"  /* 127.0.0.1 and 127.0.0.2 */
#define NO_NAME   "no.test"   /* EAI_NONAME, whatever name servers the machine has */
#define DOWN_NAME "down.test" /* EAI_SYSTEM: the name server refuses the connection */

/* The first n lookups of SLOW_NAME in this process may end, be they under way or yet to come. */
void resolver_answer(unsigned n);

/* Wait until n lookups of SLOW_NAME have begun. */
void resolver_await(unsigned n);

#endif
