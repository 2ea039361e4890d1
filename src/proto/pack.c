/* pack.c - walking, reading and writing msgpack; the only file that includes msgpack.h. */
#include "proto/pack.h"

#include "base/mem.h"

#include <msgpack.h>
#include <msgpack/unpack_define.h>

/* What the first bytes of an object say about it; few enough bytes to be returned in registers. */
struct pack_head {
    uint64_t number; /* behind the type, or the type's own; undefined when the head is cut */
    uint8_t kind;    /* 0: 0xc1 and the extension types, which are refused */
    uint8_t bytes;   /* of the head itself: the type, and the number, length or count behind it */
};

/* The types 0xc0 to 0xdf: what they are, and how many bytes their number has. */
static const struct {
    uint8_t kind;
    uint8_t size;
} pack_types[32] = {
    [0x00] = {PACK_NIL, 0},    [0x02] = {PACK_BOOL, 0},   [0x03] = {PACK_BOOL, 0},
    [0x04] = {PACK_BIN, 1},    [0x05] = {PACK_BIN, 2},    [0x06] = {PACK_BIN, 4},
    [0x0a] = {PACK_FLOAT, 4},  [0x0b] = {PACK_FLOAT, 8},  [0x0c] = {PACK_NUMBER, 1},
    [0x0d] = {PACK_NUMBER, 2}, [0x0e] = {PACK_NUMBER, 4}, [0x0f] = {PACK_NUMBER, 8},
    [0x10] = {PACK_SIGNED, 1}, [0x11] = {PACK_SIGNED, 2}, [0x12] = {PACK_SIGNED, 4},
    [0x13] = {PACK_SIGNED, 8}, [0x19] = {PACK_STR, 1},    [0x1a] = {PACK_STR, 2},
    [0x1b] = {PACK_STR, 4},    [0x1c] = {PACK_ARRAY, 2},  [0x1d] = {PACK_ARRAY, 4},
    [0x1e] = {PACK_MAP, 2},    [0x1f] = {PACK_MAP, 4},
};

/* The head of a type 0xc0 to 0xdf. */
static inline struct pack_head pack_long_head(struct slice in)
{
    uint8_t type = in.data[0] & 31;
    size_t size = pack_types[type].size;
    struct pack_head head = {.kind = pack_types[type].kind, .bytes = (uint8_t)(1 + size)};
    if (in.len < head.bytes) {
        return head;
    }
    for (size_t i = 1; i <= size; i++) {
        head.number = head.number << 8 | in.data[i];
    }
    if (head.kind == PACK_BOOL) {
        head.number = type & 1;
    } else if (head.kind == PACK_SIGNED) {
        /* NOLINTNEXTLINE(*.UndefinedBinaryOperatorResult): in the table each of them has a size */
        uint64_t sign = UINT64_C(1) << (8 * size - 1);
        head.kind = (head.number & sign) == 0 ? PACK_NUMBER : PACK_SIGNED;
        head.number = (head.number ^ sign) - sign;
    }
    return head;
}

/* The head at the beginning of in, which is not empty. */
static inline struct pack_head pack_head_of(struct slice in)
{
    uint8_t type = in.data[0];
    if (type < 0x80) {
        return (struct pack_head){type, PACK_NUMBER, 1};
    }
    if (type < 0xa0) {
        return (struct pack_head){type & 15, type < 0x90 ? PACK_MAP : PACK_ARRAY, 1};
    }
    if (type < 0xc0) {
        return (struct pack_head){type & 31, PACK_STR, 1};
    }
    return type < 0xe0 ? pack_long_head(in) : (struct pack_head){type - UINT64_C(0x100), PACK_SIGNED, 1};
}

/* Bytes of the head and what it is the head of, and objects that follow; they belong to it. */
static inline uint64_t pack_bytes(struct pack_head head)
{
    return head.bytes + (head.kind == PACK_BIN || head.kind == PACK_STR ? head.number : 0);
}

static inline uint64_t pack_children(enum pack_kind kind, uint64_t number)
{
    return kind == PACK_MAP ? 2 * number : kind == PACK_ARRAY ? number : 0;
}

/* Go over one object: into its children, or past it and all that it completes. DKV_OK: past the root. */
static dkv_err pack_step(struct pack_scan *scan, uint64_t children)
{
    if (children > 0) {
        if (scan->depth == PACK_DEPTH_MAX) {
            return DKV_MALFORMED;
        }
        scan->left[scan->depth++] = (uint32_t)children;
        return DKV_MORE;
    }
    while (scan->depth > 0 && --scan->left[scan->depth - 1] == 0) {
        scan->depth--;
    }
    return scan->depth == 0 ? DKV_OK : DKV_MORE;
}

struct pack_limits {
    size_t bytes;
    size_t items;
};

static dkv_err pack_walk(struct pack_scan *scan, struct slice in, struct pack_limits limits, size_t *len)
{
    ensure(scan->at <= in.len);
    dkv_err err = DKV_MORE;
    while (err == DKV_MORE) {
        size_t there = in.len - scan->at;
        if (there == 0) {
            return DKV_MORE;
        }
        struct pack_head head = pack_head_of(slice_of(in.data + scan->at, there));
        if (there < head.bytes) {
            return DKV_MORE;
        }
        uint64_t bytes = pack_bytes(head);
        uint64_t children = pack_children(head.kind, head.number);
        /* Nothing overflows: a head claims below 2^33, and at is below limits.bytes. */
        if (head.kind == 0 || scan->items + children > limits.items) {
            return DKV_MALFORMED;
        }
        if (scan->at + bytes + children > limits.bytes) {
            return DKV_TOO_LARGE;
        }
        if (there < bytes) {
            return DKV_MORE;
        }
        err = pack_step(scan, children);
        if (err == DKV_MALFORMED) {
            return err;
        }
        scan->items += (uint32_t)children;
        scan->at += (size_t)bytes;
    }
    *len = scan->at;
    *scan = (struct pack_scan){0};
    return DKV_OK;
}

dkv_err pack_scan(struct pack_scan *scan, struct slice in, size_t max, size_t *len)
{
    const struct pack_limits limits = {.bytes = max, .items = PACK_ITEMS_MAX};
    return pack_walk(scan, in, limits, len);
}

bool pack_next(struct slice *in, struct pack_item *item)
{
    if (in->len == 0) {
        return false;
    }
    struct pack_head head = pack_head_of(*in);
    uint64_t bytes = pack_bytes(head);
    if (head.kind == 0 || in->len < head.bytes || in->len < bytes) {
        return false;
    }
    *item = (struct pack_item){head.kind, head.number,
                               slice_of(in->data + head.bytes, (size_t)bytes - head.bytes)};
    *in = slice_of(in->data + bytes, in->len - (size_t)bytes);
    return true;
}

bool pack_pass(struct slice *in)
{
    struct pack_item item;
    uint64_t left = 1;
    while (left > 0) {
        if (left > in->len || !pack_next(in, &item)) {
            return false;
        }
        left += pack_children(item.kind, item.number) - 1;
    }
    return true;
}

/* What is nested deeper than its stack msgpack-c calls a lack of memory, and that ends a server. */
_Static_assert(PACK_DEPTH_MAX < MSGPACK_EMBED_STACK_SIZE, "no input may look like a lack of memory");

struct pack_doc {
    msgpack_zone zone;
    msgpack_object root;
};

struct pack_doc *pack_doc_new(void)
{
    struct pack_doc *doc = mem_zalloc(1, sizeof *doc);
    if (doc != NULL && !msgpack_zone_init(&doc->zone, MSGPACK_ZONE_CHUNK_SIZE)) {
        mem_note_failure();
        mem_free(doc);
        doc = NULL;
    }
    return doc;
}

void pack_doc_free(struct pack_doc *doc)
{
    if (doc != NULL) {
        msgpack_zone_destroy(&doc->zone);
        mem_free(doc);
    }
}

/* A pack_value is a msgpack_object under another name, so that no other file needs to know msgpack-c. */
static const struct pack_value *pack_value_of(const msgpack_object *object)
{
    return (const struct pack_value *)(const void *)object;
}

/* NULL when v is of another type. */
static const msgpack_object *pack_object(const struct pack_value *v, msgpack_object_type type)
{
    const msgpack_object *object = (const void *)v;
    return object != NULL && object->type == type ? object : NULL;
}

dkv_err pack_parse(struct pack_doc *doc, struct slice in, const struct pack_value **out)
{
    /* The bytes are all here, so a count is bounded by them and the memory by 24 times their number. */
    const struct pack_limits limits = {.bytes = in.len, .items = in.len};
    struct pack_scan scan = {0};
    size_t len = 0;
    if (pack_walk(&scan, in, limits, &len) != DKV_OK || len != in.len) {
        return DKV_MALFORMED;
    }
    /* msgpack_unpack() is called obsolete, but msgpack_unpack_next() would allocate a zone per message. */
    size_t at = 0;
    msgpack_zone_clear(&doc->zone);
    switch (msgpack_unpack((const char *)in.data, in.len, &at, &doc->zone, &doc->root)) {
    case MSGPACK_UNPACK_SUCCESS:
        *out = pack_value_of(&doc->root);
        return DKV_OK;
    case MSGPACK_UNPACK_NOMEM_ERROR:
        mem_note_failure();
        return DKV_NO_MEMORY;
    case MSGPACK_UNPACK_EXTRA_BYTES:
    case MSGPACK_UNPACK_CONTINUE:
    case MSGPACK_UNPACK_PARSE_ERROR:
        break;
    }
    return DKV_MALFORMED;
}

bool pack_is_nil(const struct pack_value *v)
{
    return pack_object(v, MSGPACK_OBJECT_NIL) != NULL;
}

bool pack_get_u64(const struct pack_value *v, uint64_t *out)
{
    const msgpack_object *object = pack_object(v, MSGPACK_OBJECT_POSITIVE_INTEGER);
    if (object == NULL) {
        return false;
    }
    *out = object->via.u64;
    return true;
}

uint64_t pack_find_u64(const struct pack_value *map, const char *name)
{
    uint64_t number = 0;
    (void)pack_get_u64(pack_find(map, name), &number);
    return number;
}

bool pack_get_i64(const struct pack_value *v, int64_t *out)
{
    const msgpack_object *negative = pack_object(v, MSGPACK_OBJECT_NEGATIVE_INTEGER);
    uint64_t n = 0;
    if (negative != NULL) {
        *out = negative->via.i64;
        return true;
    }
    if (!pack_get_u64(v, &n) || n > INT64_MAX) {
        return false;
    }
    *out = (int64_t)n;
    return true;
}

bool pack_get_bool(const struct pack_value *v, bool *out)
{
    const msgpack_object *object = pack_object(v, MSGPACK_OBJECT_BOOLEAN);
    if (object == NULL) {
        return false;
    }
    *out = object->via.boolean;
    return true;
}

/* A str, which clients must use for names. */
static bool pack_get_str(const struct pack_value *v, struct slice *out)
{
    const msgpack_object *object = pack_object(v, MSGPACK_OBJECT_STR);
    if (object == NULL) {
        return false;
    }
    *out = slice_of(object->via.str.ptr, object->via.str.size);
    return true;
}

bool pack_get_bytes(const struct pack_value *v, struct slice *out)
{
    const msgpack_object *object = pack_object(v, MSGPACK_OBJECT_BIN);
    if (object == NULL) {
        return pack_get_str(v, out);
    }
    *out = slice_of(object->via.bin.ptr, object->via.bin.size);
    return true;
}

bool pack_get_array(const struct pack_value *v, uint32_t *n)
{
    const msgpack_object *object = pack_object(v, MSGPACK_OBJECT_ARRAY);
    if (object == NULL) {
        return false;
    }
    *n = object->via.array.size;
    return true;
}

const struct pack_value *pack_at(const struct pack_value *array, uint32_t i)
{
    const msgpack_object *object = pack_object(array, MSGPACK_OBJECT_ARRAY);
    return object != NULL && i < object->via.array.size ? pack_value_of(&object->via.array.ptr[i]) : NULL;
}

const struct pack_value *pack_find(const struct pack_value *map, const char *key)
{
    const msgpack_object *object = pack_object(map, MSGPACK_OBJECT_MAP);
    struct slice wanted = slice_str(key);
    for (uint32_t i = 0; object != NULL && i < object->via.map.size; i++) {
        struct slice name;
        const msgpack_object_kv *pair = &object->via.map.ptr[i];
        if (pack_get_str(pack_value_of(&pair->key), &name) && slice_eq(name, wanted)) {
            return pack_value_of(&pair->val);
        }
    }
    return NULL;
}

static inline int pack_write(void *data, const char *bytes, size_t len)
{
    struct buf *out = data;
    buf_put(out, slice_of(bytes, len));
    return buf_ok(out) ? 0 : -1;
}

static msgpack_packer pack_packer(struct buf *out)
{
    return (msgpack_packer){.data = out, .callback = pack_write};
}

void pack_put_nil(struct buf *out)
{
    msgpack_packer packer = pack_packer(out);
    msgpack_pack_nil(&packer);
}

void pack_put_u64(struct buf *out, uint64_t v)
{
    msgpack_packer packer = pack_packer(out);
    msgpack_pack_uint64(&packer, v);
}

void pack_put_i64(struct buf *out, int64_t v)
{
    msgpack_packer packer = pack_packer(out);
    msgpack_pack_int64(&packer, v);
}

void pack_put_bool(struct buf *out, bool v)
{
    msgpack_packer packer = pack_packer(out);
    if (v) {
        msgpack_pack_true(&packer);
    } else {
        msgpack_pack_false(&packer);
    }
}

void pack_put_str(struct buf *out, const char *text)
{
    pack_put_text(out, slice_str(text));
}

void pack_put_text(struct buf *out, struct slice text)
{
    ensure(text.len <= UINT32_MAX);
    msgpack_packer packer = pack_packer(out);
    msgpack_pack_str(&packer, text.len);
    msgpack_pack_str_body(&packer, text.data, text.len);
}

void pack_put_bin(struct buf *out, struct slice bytes)
{
    ensure(bytes.len <= UINT32_MAX);
    msgpack_packer packer = pack_packer(out);
    msgpack_pack_bin(&packer, bytes.len);
    msgpack_pack_bin_body(&packer, bytes.data, bytes.len);
}

void pack_put_array(struct buf *out, uint32_t n)
{
    msgpack_packer packer = pack_packer(out);
    msgpack_pack_array(&packer, n);
}

void pack_put_map(struct buf *out, uint32_t n)
{
    msgpack_packer packer = pack_packer(out);
    msgpack_pack_map(&packer, n);
}

size_t pack_begin_map(struct buf *out)
{
    buf_put_u8(out, 0);
    return out->len;
}

void pack_end_map(struct buf *out, size_t begun, uint32_t n)
{
    ensure(n <= UINT16_MAX);
    bool is_long = n > 15; /* then the head has two bytes more */
    if (is_long) {
        (void)buf_extend(out, 2);
    }
    if (!buf_ok(out)) {
        return;
    }
    uint8_t *pairs = out->data + begun;
    pairs[-1] = is_long ? 0xde : (uint8_t)(0x80 | n);
    if (is_long) {
        memmove(pairs + 2, pairs, out->len - begun - 2);
        pairs[0] = (uint8_t)(n >> 8);
        pairs[1] = (uint8_t)n;
    }
}
