/* record.c - building records. */
#include "store/record.h"

#include "base/mem.h"

struct record *record_new(struct slice key, struct slice value)
{
    return record_new_with_room(key, value, 0);
}

struct record *record_new_with_room(struct slice key, struct slice value, size_t room)
{
    ensure(key.len <= RECORD_KEY_MAX);
    ensure(value.len + room <= RECORD_VALUE_MAX);
    size_t len = offsetof(struct record, bytes) + key.len + value.len + room;
    struct record *r =
        mem_alloc(len < sizeof *r ? sizeof *r : len); /* a whole struct, which compilers rely on */
    if (r == NULL) {
        return NULL;
    }
    r->item = (struct reclaim_item){0};
    r->id = 0;
    r->version = 0;
    r->expires = 0;
    r->value_len = (uint32_t)value.len;
    r->key_len = (uint16_t)key.len;
    if (key.len > 0) {
        memcpy(r->bytes, key.data, key.len);
    }
    if (value.len > 0) {
        memcpy(r->bytes + key.len, value.data, value.len);
    }
    return r;
}

struct record *record_copy(const struct record *r)
{
    struct record *copy = record_new(record_key(r), record_value(r));
    if (copy != NULL) {
        copy->id = r->id;
        copy->version = r->version;
        copy->expires = r->expires;
    }
    return copy;
}

void record_free(struct record *r)
{
    mem_free(r);
}

size_t record_size(const struct record *r)
{
    return offsetof(struct record, bytes) + r->key_len + r->value_len;
}
