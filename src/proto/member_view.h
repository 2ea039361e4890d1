/* member_view.h - the nodes as a MEMBERS answer tells them. */
#ifndef DKV_PROTO_MEMBER_VIEW_H
#define DKV_PROTO_MEMBER_VIEW_H

#include "base/err.h"
#include "proto/pack.h"

struct json;
struct reply;

/* Slices point into the answer. */
struct member_view {
    uint64_t id;
    struct slice name;
    struct slice peer;
    struct slice client; /* empty: not known */
    struct slice http;   /* the same */
    bool up;
    bool silent;   /* not up, though there is a link to it */
    uint64_t life; /* 0: not said */
};

struct member_list {
    const struct pack_value *members;
    uint32_t count;
    uint64_t epoch;         /* of the cluster map */
    uint64_t feature_level; /* what the cluster makes use of */
};

/* Read an answer; the list lives as long as that and doc. DKV_MALFORMED, DKV_NO_MEMORY (doc may be NULL). */
dkv_err member_list_read(struct member_list *list, struct pack_doc *doc, const struct reply *rep) MUST_CHECK;

/* The i-th member; false: there is none. */
bool member_view_at(const struct member_list *list, uint32_t i, struct member_view *out);

/* The whole answer, its list being "members". */
struct json *member_list_json(const struct member_list *list);

#endif
