/* web.c - see web.h. */
#include "unit/front/web.h"

#include "front/http_internal.h"
#include "lib/asserts.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

size_t web_room_bytes = SIZE_MAX;

static size_t web_room(const struct web_request *r)
{
    (void)r;
    return web_room_bytes;
}

uint64_t web_age = 0;

static uint64_t web_age_ms(const struct web_request *r)
{
    (void)r;
    return web_age;
}

static void web_answer(struct web_request *r, const struct web_answer *answer)
{
    struct web_asked *a = CONTAINER(r, struct web_asked, request);
    ck_assert_uint_eq(a->status, 0);
    a->status = answer->status;
    a->last = answer->last;
    a->more = answer->more;
    buf_put(&a->told, buf_slice(answer->fields));
    if (answer->body != NULL) {
        buf_put(&a->body, buf_slice(answer->body));
        buf_fini(answer->body);
    }
}

static void web_put(struct web_request *r, struct buf *data)
{
    struct web_asked *a = CONTAINER(r, struct web_asked, request);
    ck_assert(a->more);
    buf_put(&a->body, buf_slice(data));
    buf_fini(data);
}

static void web_end(struct web_request *r)
{
    struct web_asked *a = CONTAINER(r, struct web_asked, request);
    ck_assert(a->more);
    a->more = false;
}

static const struct web_ops web_ops = {
    .room = web_room, .age_ms = web_age_ms, .answer = web_answer, .put = web_put, .end = web_end};

struct http *web_open(struct world *w, uint32_t node)
{
    struct http_config config = {
        .router = w->hosts[node].router,
        .at = {"127.0.0.1", 8000},
        .advertised = {"dkv.example", 80},
    };
    struct http *h = http_new(&config);
    ck_assert_ptr_nonnull(h);
    return h;
}

/* What stands before c, which it passes over. */
static struct slice web_cut(const char **at, char c)
{
    const char *end = strchr(*at, c);
    ck_assert_ptr_nonnull(end);
    struct slice s = slice_of(*at, (size_t)(end - *at));
    *at = end + 1;
    return s;
}

static uint64_t web_length(const struct web_request *r)
{
    struct slice value;
    if (http_head_get(&r->head, "Content-Length", &value)) {
        return strtoull((const char *)value.data, NULL, 10);
    }
    return http_head_get(&r->head, "Transfer-Encoding", &value) ? WEB_LENGTH_UNKNOWN : r->body.len;
}

void web_begin_head(struct http *h, const char *text, struct web_asked *a)
{
    struct web_head *head = &a->request.head;
    const char *at = text;
    *a = (struct web_asked){.request = {.ops = &web_ops, .peer = "test"}};
    head->method = web_cut(&at, ' ');
    head->target = web_cut(&at, '\n');
    while (*at != '\n' && *at != '\0') {
        ck_assert_uint_lt(head->field_count, WEB_TEST_FIELDS);
        a->fields[head->field_count].name = web_cut(&at, ':');
        a->fields[head->field_count++].value = web_cut(&at, '\n');
    }
    head->fields = a->fields;
    head->bytes = (size_t)(at - text);
    head->sound = true;
    a->request.body = slice_str(*at == '\0' ? at : at + 1);
    head->body_length = web_length(&a->request);
    http_events.on_head(h, &a->request);
}

void web_begin(struct http *h, const char *text, struct web_asked *a)
{
    web_begin_head(h, text, a);
    if (a->status == 0) {
        http_events.on_request(h, &a->request);
    }
}

const char *web_wait(struct world *w, struct web_asked *a)
{
    for (uint64_t end = w->now_ms + 20000; a->status == 0 && w->now_ms < end;) {
        world_step(w, w->now_ms + 1);
    }
    ck_assert_uint_ne(a->status, 0);
    snprintf(a->text, sizeof a->text, "%u %s", a->status, buf_text(&a->body));
    return a->text;
}

const char *web_ask(struct world *w, struct http *h, const char *text, struct web_asked *a)
{
    web_begin(h, text, a);
    return web_wait(w, a);
}

const char *web_field(const struct web_asked *a, const char *name)
{
    const char *at = (const char *)a->told.data;
    const char *end = at + a->told.len;
    while (at < end) {
        const char *value = at + strlen(at) + 1;
        if (strcasecmp(at, name) == 0) {
            return value;
        }
        at = value + strlen(value) + 1;
    }
    return "";
}

void web_drain(struct http *h, struct web_asked *a)
{
    if (a->more) {
        http_events.on_drain(h, &a->request);
    }
}

void web_fini(struct web_asked *a)
{
    buf_fini(&a->told);
    buf_fini(&a->body);
}

bool web_is_like(const char *text, const char *pattern)
{
    size_t len = strcspn(pattern, "*");
    if (strncmp(text, pattern, len) != 0) {
        return false;
    }
    text += len;
    pattern += len;
    while (*pattern == '*') { /* each part as early as it comes, the last one at the end */
        char part[256];
        len = strcspn(++pattern, "*");
        ck_assert_uint_lt(len, sizeof part);
        snprintf(part, sizeof part, "%.*s", (int)len, pattern);
        pattern += len;
        if (*pattern == '\0') {
            return strlen(text) >= len && strcmp(text + strlen(text) - len, part) == 0;
        }
        text = strstr(text, part);
        if (text == NULL) {
            return false;
        }
        text += len;
    }
    return *text == '\0';
}
