/* http_head.c - which heads are refused.
 *
 * Where two readers could read a head in two ways, a proxy in front and this node may do so, and one client's
 * bytes become another's request: such heads are refused whole, and the connection ends. The other half is
 * about browsers: a page from anywhere may send requests to whatever its user can reach. */
#include "front/http_internal.h"

#include "base/limits.h"

#include <strings.h>

/* What more than one of would leave open which counts. */
static const char *const http_head_single[] = {
    "Host",          "Content-Length", "Transfer-Encoding", "Content-Encoding", "Content-Type",  "Origin",
    "Authorization", "If-Match",       "If-None-Match",     "Idempotency-Key",  "X-DKV-Session",
};
#define HTTP_HEAD_SINGLES (sizeof http_head_single / sizeof http_head_single[0])

bool http_head_get(const struct web_head *head, const char *name, struct slice *value)
{
    for (uint32_t i = 0; i < head->field_count; i++) {
        if (text_is(head->fields[i].name, name)) {
            *value = text_trim(head->fields[i].value);
            return true;
        }
    }
    return false;
}

bool http_head_is_json(const struct web_head *head)
{
    struct slice value;
    struct slice type;
    if (!http_head_get(head, "Content-Type", &value)) {
        return false;
    }
    slice_cut(&value, ';', &type);
    return text_is(text_trim(type), "application/json");
}

/* ---- the same for every reader ------------------------------------------------------------------------ */

/* What a name or a method may have (RFC 9110, "token"). */
static bool http_head_is_token(struct slice s)
{
    for (size_t i = 0; i < s.len; i++) {
        uint8_t c = s.data[i];
        bool plain = (c >= '0' && c <= '9') || ((c | 0x20) >= 'a' && (c | 0x20) <= 'z');
        if (!plain && (c == '\0' || strchr("!#$%&'*+-.^_`|~", c) == NULL)) {
            return false;
        }
    }
    return s.len > 0;
}

static bool http_head_has_control(struct slice s)
{
    for (size_t i = 0; i < s.len; i++) {
        if ((s.data[i] < ' ' && s.data[i] != '\t') || s.data[i] == 0x7f) {
            return true;
        }
    }
    return false;
}

static bool http_head_target_is_sound(struct slice target)
{
    return target.len > 0 && target.data[0] == '/' && !http_head_has_control(target) &&
           memchr(target.data, ' ', target.len) == NULL && memchr(target.data, '\t', target.len) == NULL;
}

/* The bit of a field that may come once; 0: any number of them may. */
static unsigned http_head_single_bit(const struct web_field *f)
{
    unsigned k = 0;
    while (k < HTTP_HEAD_SINGLES && !text_is(f->name, http_head_single[k])) {
        k++;
    }
    return k < HTTP_HEAD_SINGLES ? 1u << k : 0;
}

static const char *http_head_judge_fields(const struct web_head *head)
{
    unsigned seen = 0;
    for (uint32_t i = 0; i < head->field_count; i++) {
        const struct web_field *f = &head->fields[i];
        if (!http_head_is_token(f->name) || http_head_has_control(f->value)) {
            return "a field of the head is malformed";
        }
        unsigned bit = http_head_single_bit(f);
        if ((seen & bit) != 0) {
            return "a field of the head that may come once comes twice";
        }
        seen |= bit;
    }
    return (seen & 1u) != 0 || head->is_1_0 ? NULL : "there is no Host in the head";
}

static const char *http_head_judge_length(const struct web_head *head, unsigned *status)
{
    struct slice value;
    if (!http_head_get(head, "Transfer-Encoding", &value)) {
        return NULL;
    }
    if (http_head_get(head, "Content-Length", &value)) {
        return "a body cannot have both Content-Length and Transfer-Encoding";
    }
    if (!text_is(value, "chunked")) {
        *status = 501;
        return "the only Transfer-Encoding is chunked";
    }
    return NULL;
}

/* ---- browsers ----------------------------------------------------------------------------------------- */

/* An authority without its port. */
static struct slice http_head_host(struct slice authority)
{
    struct slice host;
    if (authority.len > 0 && authority.data[0] == '[') {
        struct slice inside = slice_of(authority.data + 1, authority.len - 1);
        return slice_cut(&inside, ']', &host) ? host : authority;
    }
    slice_cut(&authority, ':', &host);
    return host;
}

/* No stranger's DNS answers for it: numbers, or a name without a dot, as containers have for each other. */
static bool http_head_host_is_near(const char *host)
{
    return strchr(host, '.') == NULL || host[strspn(host, "0123456789.")] == '\0';
}

/* A port on loopback is reached by whatever name a stranger's DNS gives to 127.0.0.1. The browser then takes
 * the stranger's page and this node for one site; only the name in Host tells. So it is with the port of a
 * container that is published on loopback, and advertises that. */
static bool http_head_host_is_ours(const struct http_config *config, struct slice authority)
{
    struct slice host = http_head_host(authority);
    struct address named = {.port = 1};
    bool is_published = !text_is_loopback(&config->at);
    if (is_published && !text_is_loopback(&config->advertised)) {
        return true;
    }
    if (host.len == 0 || host.len > ADDRESS_MAX) {
        return false;
    }
    memcpy(named.host, host.data, host.len);
    return text_is_loopback(&named) || strcasecmp(named.host, config->advertised.host) == 0 ||
           (is_published && http_head_host_is_near(named.host));
}

/* "scheme://authority" of the page that sends the request, against whom it is sent to. */
static bool http_head_is_same_origin(struct slice origin, struct slice host)
{
    for (size_t i = 0; i + 3 <= origin.len; i++) {
        if (memcmp(origin.data + i, "://", 3) == 0) {
            struct slice authority = slice_of(origin.data + i + 3, origin.len - i - 3);
            return host.len > 0 && authority.len == host.len &&
                   strncasecmp((const char *)authority.data, (const char *)host.data, host.len) == 0;
        }
    }
    return false; /* "null": a page that does not say where it is from */
}

bool http_head_is_foreign(const struct web_head *head)
{
    struct slice site;
    return http_head_get(head, "Sec-Fetch-Site", &site) && !text_is(site, "same-origin") &&
           !text_is(site, "none");
}

/* What a page embeds is asked for without Origin. A link may be followed, but not to data (http_terms.c). */
static bool http_head_is_embedded(const struct web_head *head)
{
    struct slice dest;
    return http_head_is_foreign(head) && http_head_get(head, "Sec-Fetch-Dest", &dest) &&
           !text_is(dest, "document");
}

static const char *http_head_judge_origin(const struct http_config *config, const struct web_head *head,
                                          unsigned *status)
{
    struct slice host = {0};
    struct slice origin;
    bool named = http_head_get(head, "Host", &host); /* by every browser; a probe in HTTP/1.0 need not */
    if (named && !http_head_host_is_ours(config, host)) {
        *status = 421;
        return "this port is for loopback, and Host names neither that nor what --advertise-http says";
    }
    if (http_head_is_embedded(head) ||
        (http_head_get(head, "Origin", &origin) && !http_head_is_same_origin(origin, host))) {
        *status = 403;
        return "pages of other origins may not ask here";
    }
    return NULL;
}

/* ---- all of it ---------------------------------------------------------------------------------------- */

const char *http_head_judge(const struct http_config *config, const struct web_head *head, unsigned *status)
{
    *status = 414;
    if (head->target.len > WEB_TARGET_BYTES_MAX) {
        return "path and query are too long";
    }
    *status = 431;
    if (head->bytes > WEB_HEAD_BYTES_MAX || head->field_count > WEB_FIELDS_MAX) {
        return "the head is too long";
    }
    *status = 400;
    if (!head->sound) {
        return "a line of the head does not end in CR LF, goes on in the next one or has a NUL in it";
    }
    if (!http_head_is_token(head->method) || !http_head_target_is_sound(head->target)) {
        return "the first line is malformed";
    }
    const char *why = http_head_judge_fields(head);
    if (why == NULL) {
        why = http_head_judge_length(head, status);
    }
    return why != NULL ? why : http_head_judge_origin(config, head, status);
}
