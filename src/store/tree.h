/* tree.h - all keys of a shard in order, in memory, copy-on-write.
 *
 * Taking a view is O(1): a view is the root of the moment and its generation (store/reclaim.h). From then on
 * a node or record that the view sees is never changed, only replaced, and what was replaced is freed after
 * the last view that sees it. One thread, the loop's, calls everything here, save that a view may be read by
 * one other thread between opening and closing it (tree_view_seek() and tree_next() on it).
 *
 * Every allocation a change needs is made before the first thing that cannot be undone, so on DKV_NO_MEMORY
 * the content is what it was.
 *
 * Invariants (tree_check):
 *   1. each node is sound (store/node.h), and keys ascend over the whole tree;
 *   2. all leaves have the same depth;
 *   3. a node has at least NODE_RECORDS_MIN records; the root, and the nodes on the edges, at least one: a
 *      table that is added to behind the last and taken from before the first moves no records for balance;
 *   4. keys and bytes are what counting would give. */
#ifndef DKV_STORE_TREE_H
#define DKV_STORE_TREE_H

#include "base/err.h"
#include "store/record.h"

struct sweep;
struct tree;
struct tree_view;
struct node;

/* An inner node below the root and off the edges has at least 16 children: 12 levels hold 2^44 keys. */
#define TREE_DEPTH_MAX 12u

/* A place in a tree or view; the caller's memory, of no use after the next change of the tree. */
struct tree_cursor {
    unsigned depth; /* private: levels in use; 0: behind the last key */
    bool found;     /* private: it stands at a record, which tree_look() or tree_peek() told of */
    struct node *node[TREE_DEPTH_MAX]; /* private: from the root down */
    unsigned at[TREE_DEPTH_MAX];       /* private: record that comes next, or child that was taken */
};

struct tree *tree_new(void);    /* NULL: no memory */
void tree_free(struct tree *t); /* no view may be out; NULL is fine */
uint64_t tree_keys(const struct tree *t);
uint64_t tree_bytes(const struct tree *t);  /* of keys and values */
uint64_t tree_held(const struct tree *t);   /* nodes and records kept for views alone */
uint64_t tree_memory(const struct tree *t); /* bytes that it takes, about, without those */

/* NULL: no such key. Valid until that key changes. */
const struct record *tree_find(const struct tree *t, struct slice key);

/* The same, and c stands where the key is or belongs, for tree_put_at() and tree_del_at(). Quicker than
 * finding and then putting, and slower than finding alone. */
const struct record *tree_look(const struct tree *t, struct slice key, struct tree_cursor *c);

/* As tree_put() and tree_del() of the key that c was placed for by tree_look(), with no change since; to
 * delete it, it must be there, and tree_peek() may have told of it as well. c is used up. */
dkv_err tree_put_at(struct tree *t, struct tree_cursor *c, struct record *r) MUST_CHECK;
dkv_err tree_del_at(struct tree *t, struct tree_cursor *c) MUST_CHECK;

/* Insert r or replace the record of that key. Takes r in any case. DKV_NO_MEMORY. */
dkv_err tree_put(struct tree *t, struct record *r) MUST_CHECK;

/* Insert r behind all others: quicker than tree_put(), for a tree that is filled in order. Takes r in
 * any case. DKV_MALFORMED: its key is not above the last one; DKV_NO_MEMORY. */
dkv_err tree_append(struct tree *t, struct record *r) MUST_CHECK;

/* The bytes of the value of r, a record of the tree, to be overwritten where they are. NULL: a view sees r,
 * and another record has to take its place. */
uint8_t *tree_edit(const struct tree *t, const struct record *r);

/* Another time to live for r, a record of the tree. False: a view sees r, and nothing was done. */
bool tree_set_expires(const struct tree *t, const struct record *r, uint64_t expires) MUST_CHECK;

/* Make the value of r longer, for which it has to have room (record_new_with_room()). Returns where the new
 * bytes are to be written; NULL as above. */
uint8_t *tree_extend(struct tree *t, const struct record *r, size_t bytes);

/* DKV_NOT_FOUND, DKV_NO_MEMORY. */
dkv_err tree_del(struct tree *t, struct slice key) MUST_CHECK;

/* Place c before the first key not below from. */
void tree_seek(const struct tree *t, struct slice from, struct tree_cursor *c);

/* Place c before the first key. */
void tree_seek_begin(const struct tree *t, struct tree_cursor *c);

/* The next record in order; NULL: there is no more. */
const struct record *tree_next(struct tree_cursor *c);

/* The same without going on; it may be deleted by tree_del_at(). */
const struct record *tree_peek(struct tree_cursor *c);

/* Place c behind the last key. */
void tree_seek_end(const struct tree *t, struct tree_cursor *c);

/* The record before c, which then stands before it; NULL: there is none. Not after tree_next() said NULL. */
const struct record *tree_prev(struct tree_cursor *c);

/* The next step of a sweep: of one leaf and the way to it, move what lies in the stripe; where an allocation
 * fails, it stays. To cursors and to pointers at records that is a change of every key, and a record that
 * moves loses its room. False: it was the last leaf, and the sweep stands at the first again. If the tree
 * changes between steps, or another takes its place, some leaves may be passed over or come twice. */
bool tree_sweep(struct tree *t, struct sweep *sweep);

/* Freeze the content of this moment. NULL: no memory. */
struct tree_view *tree_view_open(struct tree *t);
uint64_t tree_view_keys(const struct tree_view *v);
void tree_view_seek(const struct tree_view *v, struct slice from, struct tree_cursor *c);

/* Free what only v still holds, RECLAIM_SLICE at a time: false until it is done and v is gone. Nobody may
 * read v any more from the first call on. */
bool tree_view_close(struct tree *t, struct tree_view *v);

/* Ensure all invariants. O(n). */
void tree_check(const struct tree *t);

#endif
