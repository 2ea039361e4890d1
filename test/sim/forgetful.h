/* forgetful.h - negative controls: a store that forgets whom it answered, what it promised to holders of
 * locks, to transactions and to watchers, and reads that promise too much.
 *
 * The calls that matter are wrapped by the linker (-Wl,--wrap, local.mk), so that nothing of this is in the
 * server. */
#ifndef DKV_TEST_SIM_FORGETFUL_H
#define DKV_TEST_SIM_FORGETFUL_H

#include <stdbool.h>

/* Take every copy of a write for a new one. */
void forgetful_set_lookup(bool off);

/* Leave what is remembered of writes out of every snapshot that is read. */
void forgetful_set_snapshot(bool off);

/* Reads take no notice of what their token says of the shard. */
void forgetful_set_session(bool off);

/* Shards do not remember what their content depends on. */
void forgetful_set_cause(bool off);

/* Every replica claims that its state is 1 ms old. */
void forgetful_set_age(bool off);

/* Watchers are told nothing of one change in eight. */
void forgetful_set_event(bool off);

/* The ids that a transaction compares are always the right ones. */
void forgetful_set_compare(bool off);

/* Every token holds every lock, for a write under its fence. */
void forgetful_set_fence(bool off);

/* A lease is over after a quarter of its time. */
void forgetful_set_lease(bool off);

/* A key expires after three quarters of its time. */
void forgetful_set_ttl(bool off);

/* A page of a scan that goes on from a key leaves that one out. */
void forgetful_set_cursor(bool off);

/* A watch finds no way round a replica that is cut off from its leader. */
void forgetful_set_detour(bool off);

/* No command of a Redis client waits for a former one about its key. */
void forgetful_set_order(bool off);

/* A Redis client is told that nothing was done, when nobody knows. */
void forgetful_set_doubt(bool off);

/* The answer of one shard to a copy of an mput speaks for all copies, also at the shards that refused it. */
void forgetful_set_parts(bool off);

#endif
