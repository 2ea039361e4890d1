/* seen.c - see seen.h. */
#include "dkvctl/seen.h"

#include "base/mem.h"
#include "dkvctl/ctl.h"
#include "dkvctl/data.h"
#include "dkvctl/input.h"
#include "dkvctl/outfile.h"
#include "dkvctl/output.h"

#include <errno.h>
#include <libgen.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define SEEN_TEXT_BYTES_MAX ((size_t)2 * TOKEN_BYTES_MAX)
#define SEEN_MODE           0644u

/* ---- the file ----------------------------------------------------------------------------------------- */

static int seen_fail(const struct ctl *ctl, const char *what, int code)
{
    struct buf shown = {0};
    text_escape(slice_str(ctl->session_text), 200, &shown);
    out_error("--session: %s: %s", buf_text(&shown), what);
    buf_fini(&shown);
    return code;
}

static dkv_err seen_parse(struct slice text, struct token *out)
{
    struct buf encoded = {0};
    dkv_err err = token_parse(data_trimmed(text), &encoded);
    if (err == DKV_OK) {
        err = buf_ok(&encoded) ? token_decode(buf_slice(&encoded), out) : DKV_NO_MEMORY;
    }
    buf_fini(&encoded);
    return err;
}

/* A file that is not there is an empty session. */
static int seen_read(const struct ctl *ctl, struct token *out)
{
    struct buf text = {0};
    *out = (struct token){0};
    if (access(ctl->session_text, F_OK) != 0 && errno == ENOENT) {
        return CTL_GO;
    }
    dkv_err err = input_read_file(ctl->session_text, SEEN_TEXT_BYTES_MAX, &text);
    int code = err == DKV_OK ? CTL_GO : err_exit_code(err);
    if (err == DKV_OK) {
        err = seen_parse(buf_slice(&text), out);
        if (err == DKV_NO_MEMORY) {
            code = out_no_memory();
        } else if (err != DKV_OK) {
            code = seen_fail(ctl, "holds no session token", CTL_EXIT_USAGE);
        }
    }
    buf_fini(&text);
    return code;
}

static int seen_replace_file(const struct ctl *ctl, struct slice text)
{
    struct outfile file = {.what = "--session", .path = ctl->session_text, .mode = SEEN_MODE};
    int code = outfile_open(&file);
    if (code == 0) {
        code = outfile_write(&file, text);
    }
    if (code == 0) {
        code = outfile_finish(&file);
    }
    outfile_close(&file);
    return code;
}

/* Whether the file can be replaced: else that is said now, and not after a write was done. In place of a link
 * or a device there would be a file. */
static int seen_check_file(const struct ctl *ctl)
{
    struct stat st;
    if (strcmp(ctl->session_text, "-") == 0 || (lstat(ctl->session_text, &st) == 0 && !S_ISREG(st.st_mode))) {
        return seen_fail(ctl, "is not a regular file", CTL_EXIT_USAGE);
    }
    char *path = mem_text(slice_str(ctl->session_text));
    if (path == NULL) {
        return out_no_memory();
    }
    bool ok = access(dirname(path), W_OK | X_OK) == 0;
    int why = errno;
    mem_free(path);
    return ok ? CTL_GO : seen_fail(ctl, strerror(why), err_exit_code(DKV_IO));
}

/* The token's text and a newline. */
static dkv_err seen_format(const struct seen *s, struct buf *text)
{
    struct buf bytes = {0};
    token_encode(&s->token, &bytes);
    token_format(buf_slice(&bytes), text);
    buf_put_u8(text, '\n');
    dkv_err err = buf_ok(text) && buf_ok(&bytes) ? DKV_OK : DKV_NO_MEMORY;
    buf_fini(&bytes);
    return err;
}

static int seen_save_file(struct ctl *ctl, struct seen *s)
{
    struct token there;
    struct buf text = {0};
    if (seen_read(ctl, &there) != CTL_GO) {
        return 1;
    }
    token_merge(&s->token, &there);
    token_fini(&there);
    int code = seen_format(s, &text) == DKV_OK ? seen_replace_file(ctl, buf_slice(&text)) : out_no_memory();
    buf_fini(&text);
    return code == 0 ? 0 : 1;
}

/* It fits a pipe, so nobody has to read yet. */
static int seen_tell(const struct ctl *ctl, const struct seen *s)
{
    struct buf text = {0};
    bool told =
        seen_format(s, &text) == DKV_OK && write(ctl->seen_fd, text.data, text.len) == (ssize_t)text.len;
    buf_fini(&text);
    return told ? 0 : 1;
}

int seen_save(struct ctl *ctl)
{
    struct seen *s = ctl->seen;
    if (s == NULL || !s->fresh) {
        return 0;
    }
    s->fresh = false;
    if (ctl->session_text != NULL) {
        return seen_save_file(ctl, s);
    }
    return ctl->seen_fd > 0 ? seen_tell(ctl, s) : 0;
}

int seen_share(struct ctl *ctl)
{
    return ctl->seen != NULL && ctl->session_text != NULL ? seen_save_file(ctl, ctl->seen) : 0;
}

void seen_hear(struct ctl *ctl, int fd)
{
    struct buf text = {0};
    struct token token;
    if (input_read_all(fd, 2 * SEEN_TEXT_BYTES_MAX, &text) != DKV_OK || text.len == 0 ||
        seen_parse(buf_slice(&text), &token) != DKV_OK) {
        buf_fini(&text);
        return;
    }
    ctl->seen = ctl->seen != NULL ? ctl->seen : mem_zalloc(1, sizeof *ctl->seen);
    if (ctl->seen != NULL) {
        token_merge(&ctl->seen->token, &token);
    }
    token_fini(&token);
    buf_fini(&text);
}

/* ---- requests and answers ----------------------------------------------------------------------------- */

int seen_open(struct ctl *ctl)
{
    if (ctl->seen != NULL || (ctl->session_text == NULL && ctl->consistency != READ_SESSION)) {
        return CTL_GO;
    }
    struct seen *s = mem_zalloc(1, sizeof *s);
    if (s == NULL) {
        return out_no_memory();
    }
    int code = CTL_GO;
    if (ctl->session_text != NULL) {
        code = seen_check_file(ctl);
        code = code == CTL_GO ? seen_read(ctl, &s->token) : code;
    }
    if (code != CTL_GO) {
        mem_free(s);
        return code;
    }
    ctl->seen = s;
    return CTL_GO;
}

static bool seen_is_data(enum op op)
{
    return op == OP_GET || op == OP_SCAN || op == OP_MGET || op_is_write(op);
}

bool seen_give(const struct ctl *ctl, struct request *req, struct buf *bytes)
{
    const struct seen *s = ctl->seen;
    if (s == NULL || !seen_is_data(req->op)) {
        return true;
    }
    buf_reset(bytes);
    token_encode(&s->token, bytes);
    req->token = buf_slice(bytes);
    req->want_token = true;
    return buf_ok(bytes);
}

void seen_take(struct ctl *ctl, const struct request *req, const struct reply *rep)
{
    struct seen *s = ctl->seen;
    struct token token;
    if (s == NULL || !req->want_token) {
        return;
    }
    if (rep->token.len == 0) {
        if (rep->err == DKV_OK && !s->warned) {
            out_error(
                "the cluster gives no session tokens yet: what was just done is not part of the session");
            s->warned = true;
        }
        return;
    }
    if (token_decode(rep->token, &token) != DKV_OK) {
        token = (struct token){.now = true}; /* what it says may be anything */
    }
    if (token_is_foreign(&s->token, token.cluster)) {
        out_error("the session was of another cluster: it begins anew, and forgets what it has seen there");
    }
    token_take(&s->token, &token);
    s->fresh = true;
    token_fini(&token);
}

void seen_close(struct ctl *ctl)
{
    if (ctl->seen != NULL) {
        token_fini(&ctl->seen->token);
        mem_free(ctl->seen);
        ctl->seen = NULL;
    }
}
