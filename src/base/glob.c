/* glob.c - see glob.h. Only the last star that was met is ever tried again: whatever one before it took more
 * of, the last one can take, too. */
#include "base/glob.h"

/* A class from behind its '[': does it have that byte? *at is behind its end then. */
static bool glob_class(struct slice p, size_t *at, uint8_t byte)
{
    size_t i = *at;
    bool is_negated = i < p.len && p.data[i] == '^';
    bool found = false;
    for (i += is_negated; i < p.len && p.data[i] != ']'; i++) {
        uint8_t low = p.data[i];
        uint8_t high = low;
        if (low == '\\' && i + 1 < p.len) {
            low = high = p.data[++i];
        } else if (i + 2 < p.len && p.data[i + 1] == '-') {
            i += 2;
            high = p.data[i];
        }
        found = found || (low <= high ? low <= byte && byte <= high : high <= byte && byte <= low);
    }
    *at = i < p.len ? i + 1 : i;
    return found != is_negated;
}

/* The sign at *at, which is no star: is it that byte? */
static bool glob_one(struct slice p, size_t *at, uint8_t byte)
{
    uint8_t sign = p.data[(*at)++];
    if (sign == '?') {
        return true;
    }
    if (sign == '[') {
        return glob_class(p, at, byte);
    }
    if (sign == '\\' && *at < p.len) {
        sign = p.data[(*at)++];
    }
    return sign == byte;
}

static bool glob_is_star(struct slice p, size_t at)
{
    return at < p.len && p.data[at] == '*';
}

bool glob_match(struct slice pattern, struct slice text, uint64_t *steps)
{
    size_t at = 0;
    size_t i = 0;
    size_t star = SIZE_MAX; /* behind the last one */
    size_t taken = 0;       /* up to where it took the text */
    while (*steps > 0 && i < text.len) {
        size_t from = at;
        bool is_star = glob_is_star(pattern, at);
        bool fits = !is_star && at < pattern.len && glob_one(pattern, &at, text.data[i]);
        uint64_t cost = 1 + at - from;
        *steps = *steps > cost ? *steps - cost : 0;
        if (fits) {
            i++;
        } else if (is_star) {
            star = ++at;
            taken = i;
        } else if (star != SIZE_MAX) {
            at = star;
            i = ++taken;
        } else {
            return false;
        }
    }
    for (; *steps > 0 && glob_is_star(pattern, at); --*steps) {
        at++;
    }
    return at == pattern.len && *steps > 0;
}

static bool glob_is_sign(uint8_t byte)
{
    return byte == '*' || byte == '?' || byte == '[' || byte == '\\';
}

struct slice glob_prefix(struct slice pattern)
{
    size_t len = 0;
    while (len < pattern.len && !glob_is_sign(pattern.data[len])) {
        len++;
    }
    return slice_of(pattern.data, len);
}
