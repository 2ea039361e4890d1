/* record_fact.h - the members of a line, and the lines, that speak of places in logs (dkvctl(1)).
 *
 *   put get delete cas incr   may have:  "shard" "id" "version" "index" "consistency" "bound" "seen" "token"
 *                             "ttl" "fence":[lock,token]
 *   {"op":"scan","key":PREFIX,"from":KEY,"next":KEY,"value":[[key,value,id,shard]...],...}
 *   {"op":"mget","value":[[key,value,id,shard]...],...}          value null, id 0: missing
 *   {"op":"refused","value":[[key,value,id,shard]...],"compared":[id...],...}    also an mget
 *   {"op":"touch","key":k,"value":v,"id":9,"ttl":n,...}          the value that it found; no ttl: for ever
 *   {"op":"event","client":W,"key":k,"value":v,"shard":1,"id":9,"version":2,"return":20}   value null: gone
 *   {"op":"watch","client":W,"key":k,"prefix":true,"seen":{"1":5},"token":{"1":9}}     what W was to hear
 *   {"op":"lock","key":NAME,"id":TOKEN,"ttl":n,...}   {"op":"unlock","key":NAME,"id":TOKEN,...}
 *   {"rule":"sum","key":PREFIX,"total":n}
 *
 * "seen" and "token" are objects {shard: index}. */
#ifndef DKV_CHECK_RECORD_FACT_H
#define DKV_CHECK_RECORD_FACT_H

#include "check/facts.h"
#include "check/record.h"

struct json;

/* A fact of that line that says nothing yet. */
struct fact record_fact_base(uint32_t line);

/* Whether a line is one of these, and no operation on a register. */
bool record_fact_is(const struct json *root);

/* Whether a member belongs to facts. */
bool record_fact_has_member(const char *name);

/* Add what such a line says. DKV_MALFORMED: why. */
dkv_err record_fact_read(struct record_reader *r, const struct json *root, uint32_t number,
                         struct buf *why) MUST_CHECK;

/* Read a register operation's further members into f, which has all else. DKV_MALFORMED: why. */
dkv_err record_fact_read_members(struct record_reader *r, const struct json *root, struct fact *f,
                                 struct buf *why) MUST_CHECK;

/* Does it say more than the operation itself? */
bool record_fact_tells(const struct fact *f);

#endif
