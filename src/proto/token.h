/* token.h - session tokens and watch cursors: a place in the log of each of several shards.
 *
 * A session token says what its holder has seen: {shard: log index}. A read that brings it is answered by a
 * state at least as new; a write that brings it depends on it, and whoever reads what was written gets it
 * (causal memory, Ahamad et al. 1995, by vectors as in Bayou, Terry et al. 1994). A cursor says up to where
 * events were seen: {shard: log index, ordinal}. Both are the same vector, sparse, ascending by shard.
 *
 * A token that would pass TOKEN_BYTES_MAX collapses to "now": everything up to the moment it is used, so that
 * the next read with it is linearizable. Opaque text to people: base64url of the bytes (PROTOCOL.md). */
#ifndef DKV_PROTO_TOKEN_H
#define DKV_PROTO_TOKEN_H

#include "base/buf.h"
#include "base/err.h"
#include "base/limits.h"

#define TOKEN_BYTES_MAX 4096u

/* What a token says of the cluster that made it: it means nothing in any other one, and must not get into its
 * logs. One in 65,535 foreign ones is not noticed. */
#define TOKEN_CLUSTER(id) ((uint16_t)(1 + (id) % 65535u))

struct token_place {
    uint32_t shard;
    uint32_t ordinal; /* of a cursor: events of that entry that were seen; a token has 0 */
    uint64_t index;
};

/* All-zero is the empty token, which is older than everything. */
struct token {
    uint16_t cluster; /* TOKEN_CLUSTER() of where it was made; 0: not known */
    uint64_t epoch;   /* of the map it was made by; 0: not known */
    bool now;         /* collapsed; then there are no places */
    uint32_t n;
    uint32_t cap;              /* private */
    uint32_t place_bytes;      /* private: of the places, encoded */
    struct token_place *place; /* ascending by shard */
};

void token_fini(struct token *t); /* leaves the empty token */

/* t covers the place, too. No memory or too many: it collapses, which is safe for a session. A cursor that
 * collapsed has lost its place: whoever makes one looks at now before he hands it out. */
void token_add(struct token *t, struct token_place place);

/* t is "now". */
void token_collapse(struct token *t);

/* t covers what other does, too, unless that is of another cluster. */
void token_merge(struct token *t, const struct token *other);

/* The same with what an answer brought: if it is of another cluster t begins anew. */
void token_take(struct token *t, const struct token *answered);

/* Is it certainly of another cluster than that one? */
bool token_is_foreign(const struct token *t, uint16_t cluster);

/* The place of a shard; false: none. */
bool token_find(const struct token *t, uint32_t shard, struct token_place *out);

/* Nothing for the empty token. Check buf_ok(). */
void token_encode(const struct token *t, struct buf *out);

/* The same of a token with t's cluster and epoch, and that place alone, or none (NULL). */
void token_encode_place(const struct token *t, const struct token_place *place, struct buf *out);

/* What a place takes when encoded, and whether places of so many bytes together fit a token. */
size_t token_place_bytes(const struct token_place *p);
bool token_fits(size_t place_bytes);

/* An empty slice is the empty token. DKV_MALFORMED (also: over TOKEN_BYTES_MAX), DKV_NO_MEMORY; *out is empty
 * then. */
dkv_err token_decode(struct slice in, struct token *out) MUST_CHECK;

/* The text people see, and back. Check buf_ok() of both. */
void token_format(struct slice encoded, struct buf *out);
dkv_err token_parse(struct slice text, struct buf *encoded) MUST_CHECK; /* DKV_MALFORMED */

#endif
