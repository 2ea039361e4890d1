/* token.c - a vector of places, ascending by shard, as bytes and as text.
 *
 * Numbers are written seven bits a byte, the lowest first, in as few bytes as they take: a place is seven
 * bytes or so, and equal tokens are equal bytes. */
#include "proto/token.h"

#include "base/mem.h"
#include "base/reader.h"

#define TOKEN_VERSION  1u
#define TOKEN_NOW      1u /* flags */
#define TOKEN_TAGGED   2u
#define TOKEN_HEAD_MAX 14u /* version, flags, epoch, cluster */
#define TOKEN_CAP_MIN  8u

void token_fini(struct token *t)
{
    mem_free(t->place);
    *t = (struct token){0};
}

static size_t token_number_bytes(uint64_t v)
{
    size_t n = 1;
    for (; v > 127; v >>= 7) {
        n++;
    }
    return n;
}

size_t token_place_bytes(const struct token_place *p)
{
    return token_number_bytes(p->shard) + token_number_bytes(p->index) + token_number_bytes(p->ordinal);
}

bool token_fits(size_t place_bytes)
{
    return place_bytes + TOKEN_HEAD_MAX <= TOKEN_BYTES_MAX;
}

void token_collapse(struct token *t)
{
    mem_free(t->place);
    *t = (struct token){.cluster = t->cluster, .epoch = t->epoch, .now = true};
}

/* The first place not below that shard, or n. */
static uint32_t token_seek(const struct token *t, uint32_t shard)
{
    uint32_t low = 0;
    uint32_t high = t->n;
    while (low < high) {
        uint32_t mid = low + (high - low) / 2;
        if (t->place[mid].shard < shard) {
            low = mid + 1;
        } else {
            high = mid;
        }
    }
    return low;
}

static bool token_is_before(const struct token_place *a, const struct token_place *b)
{
    return a->index < b->index || (a->index == b->index && a->ordinal < b->ordinal);
}

static dkv_err token_grow(struct token *t)
{
    if (t->n < t->cap) {
        return DKV_OK;
    }
    uint32_t cap = t->cap == 0 ? TOKEN_CAP_MIN : 2 * t->cap;
    struct token_place *place = mem_realloc(t->place, cap * sizeof *place);
    if (place == NULL) {
        return DKV_NO_MEMORY;
    }
    t->place = place;
    t->cap = cap;
    return DKV_OK;
}

static dkv_err token_insert(struct token *t, uint32_t at, const struct token_place *place)
{
    dkv_err err = token_grow(t);
    if (err == DKV_OK) {
        memmove(t->place + at + 1, t->place + at, (t->n - at) * sizeof t->place[0]);
        t->place[at] = *place;
        t->n++;
        t->place_bytes += (uint32_t)token_place_bytes(place);
    }
    return err;
}

static void token_raise(struct token *t, struct token_place *old, const struct token_place *place)
{
    if (token_is_before(old, place)) {
        t->place_bytes -= (uint32_t)token_place_bytes(old);
        *old = *place;
        t->place_bytes += (uint32_t)token_place_bytes(place);
    }
}

void token_add(struct token *t, struct token_place place)
{
    if (t->now) {
        return;
    }
    uint32_t at = token_seek(t, place.shard);
    dkv_err err = DKV_OK;
    if (at < t->n && t->place[at].shard == place.shard) {
        token_raise(t, &t->place[at], &place);
    } else {
        err = token_insert(t, at, &place);
    }
    if (err != DKV_OK || !token_fits(t->place_bytes)) {
        token_collapse(t);
    }
}

bool token_is_foreign(const struct token *t, uint16_t cluster)
{
    return t->cluster != 0 && cluster != 0 && t->cluster != cluster;
}

void token_take(struct token *t, const struct token *answered)
{
    if (token_is_foreign(t, answered->cluster)) {
        token_fini(t);
    }
    token_merge(t, answered);
}

void token_merge(struct token *t, const struct token *other)
{
    if (token_is_foreign(t, other->cluster)) {
        return;
    }
    t->cluster = t->cluster == 0 ? other->cluster : t->cluster;
    if (other->epoch > t->epoch) {
        t->epoch = other->epoch;
    }
    if (other->now) {
        token_collapse(t);
    }
    for (uint32_t i = 0; i < other->n; i++) {
        token_add(t, other->place[i]);
    }
}

bool token_find(const struct token *t, uint32_t shard, struct token_place *out)
{
    uint32_t at = token_seek(t, shard);
    if (at == t->n || t->place[at].shard != shard) {
        return false;
    }
    *out = t->place[at];
    return true;
}

static void token_put_number(struct buf *out, uint64_t v)
{
    for (; v > 127; v >>= 7) {
        buf_put_u8(out, (uint8_t)(v | 128));
    }
    buf_put_u8(out, (uint8_t)v);
}

void token_encode(const struct token *t, struct buf *out)
{
    if (t->epoch == 0 && !t->now && t->n == 0) {
        return;
    }
    buf_put_u8(out, TOKEN_VERSION);
    buf_put_u8(out, (uint8_t)((t->now ? TOKEN_NOW : 0) | (t->cluster != 0 ? TOKEN_TAGGED : 0)));
    token_put_number(out, t->epoch);
    if (t->cluster != 0) {
        buf_put_u16(out, t->cluster);
    }
    for (uint32_t i = 0; i < t->n; i++) {
        token_put_number(out, t->place[i].shard);
        token_put_number(out, t->place[i].index);
        token_put_number(out, t->place[i].ordinal);
    }
}

void token_encode_place(const struct token *t, const struct token_place *place, struct buf *out)
{
    struct token_place copy = {0};
    struct token one = {.cluster = t->cluster, .epoch = t->epoch, .place = &copy};
    if (place != NULL) {
        one.place[one.n++] = *place;
    }
    token_encode(&one, out);
}

/* Fails over max, and when it could have been written shorter. */
static uint64_t token_read_number(struct reader *r, uint64_t max)
{
    uint64_t v = 0;
    for (unsigned shift = 0; shift < 64; shift += 7) {
        uint8_t byte = reader_u8(r);
        uint64_t bits = byte & 127u;
        if ((byte == 0 && shift > 0) || bits > UINT64_MAX >> shift) {
            break;
        }
        v |= bits << shift;
        if (byte < 128 && v <= max) {
            return v;
        }
    }
    reader_fail(r);
    return 0;
}

static dkv_err token_read_places(struct reader *r, struct token *t)
{
    while (reader_ok(r) && r->in.len > 0) {
        struct token_place p = {0};
        p.shard = (uint32_t)token_read_number(r, SHARDS_MAX);
        p.index = token_read_number(r, UINT64_MAX);
        p.ordinal = (uint32_t)token_read_number(r, UINT32_MAX);
        bool ascends = p.shard > (t->n == 0 ? META_GROUP : t->place[t->n - 1].shard);
        if (!reader_ok(r) || !ascends) {
            return DKV_MALFORMED;
        }
        if (token_insert(t, t->n, &p) != DKV_OK) {
            return DKV_NO_MEMORY;
        }
    }
    return reader_ok(r) && token_fits(t->place_bytes) ? DKV_OK : DKV_MALFORMED;
}

static dkv_err token_read(struct slice in, struct token *t)
{
    struct reader r = reader_of(in);
    bool known = reader_u8(&r) == TOKEN_VERSION;
    uint8_t flags = reader_u8(&r);
    t->epoch = token_read_number(&r, UINT64_MAX);
    t->now = (flags & TOKEN_NOW) != 0;
    bool tagged = (flags & TOKEN_TAGGED) != 0;
    t->cluster = tagged ? reader_u16(&r) : 0;
    known = known && tagged == (t->cluster != 0);
    dkv_err err = token_read_places(&r, t);
    bool empty = t->epoch == 0 && !t->now && t->n == 0; /* has no bytes */
    if (err == DKV_OK && (!known || flags > (TOKEN_NOW | TOKEN_TAGGED) || (t->now && t->n > 0) || empty)) {
        err = DKV_MALFORMED;
    }
    return err;
}

dkv_err token_decode(struct slice in, struct token *out)
{
    *out = (struct token){0};
    if (in.len == 0) {
        return DKV_OK;
    }
    dkv_err err = in.len > TOKEN_BYTES_MAX ? DKV_MALFORMED : token_read(in, out);
    if (err != DKV_OK) {
        token_fini(out);
    }
    return err;
}

void token_format(struct slice encoded, struct buf *out)
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
    uint32_t bits = 0;
    unsigned n = 0; /* bits not written yet */
    for (size_t i = 0; i < encoded.len; i++) {
        bits = bits << 8 | encoded.data[i];
        for (n += 8; n >= 6; n -= 6) {
            buf_put_u8(out, (uint8_t)digits[bits >> (n - 6) & 63]);
        }
    }
    if (n > 0) {
        buf_put_u8(out, (uint8_t)digits[bits << (6 - n) & 63]);
    }
}

/* 64: none. */
static uint32_t token_digit(uint8_t c)
{
    if (c >= 'A' && c <= 'Z') {
        return c - 'A';
    }
    if (c >= 'a' && c <= 'z') {
        return c - 'a' + 26u;
    }
    if (c >= '0' && c <= '9') {
        return c - '0' + 52u;
    }
    return c == '-' ? 62 : c == '_' ? 63 : 64;
}

dkv_err token_parse(struct slice text, struct buf *encoded)
{
    if (text.len % 4 == 1 || text.len > (TOKEN_BYTES_MAX * 4 + 2) / 3) {
        return DKV_MALFORMED;
    }
    uint32_t bits = 0;
    unsigned n = 0; /* bits that make no whole byte yet */
    for (size_t i = 0; i < text.len; i++) {
        uint32_t digit = token_digit(text.data[i]);
        if (digit > 63) {
            return DKV_MALFORMED;
        }
        bits = bits << 6 | digit;
        n += 6;
        if (n >= 8) {
            n -= 8;
            buf_put_u8(encoded, (uint8_t)(bits >> n));
        }
    }
    return (bits & ((1u << n) - 1)) == 0 ? DKV_OK : DKV_MALFORMED; /* one text for each token */
}
