/* data.c - values, conditions and answers of the commands about keys. */
#include "dkvctl/data.h"

#include "dkvctl/ctl.h"
#include "dkvctl/input.h"
#include "dkvctl/output.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define DATA_TEXT_BYTES_MAX (2 * VALUE_BYTES_MAX + 4096u) /* a value as hex, with blanks around */

int data_check_keys(struct ctl *ctl, int n, char **keys)
{
    bool fine = n > 0;
    for (int i = 0; i < n; i++) {
        fine = fine && keys[i][0] != '\0';
    }
    return fine ? CTL_GO : ctl_usage_error(ctl, "KEY is missing");
}

/* Stdin is a pipe or a file, as opposed to a terminal or /dev/null: what is read from those was not meant. */
static bool data_stdin_is_data(void)
{
    struct stat st;
    return fstat(STDIN_FILENO, &st) == 0 &&
           (S_ISFIFO(st.st_mode) || S_ISREG(st.st_mode) || S_ISSOCK(st.st_mode));
}

static bool data_names_stdin(const char *word)
{
    return strcmp(word, "-") == 0 || strcmp(word, "@-") == 0;
}

int data_take_source(struct ctl *ctl, const struct arg_input *in, const char *what, const char **path)
{
    const char *word = in->operands > 0 ? in->argv[1] : NULL;
    *path = "-";
    if (word != NULL && !data_names_stdin(word)) {
        *path = word + 1;
        return word[0] == '@' ? CTL_GO : ctl_usage_error(ctl, "%s from standard input (-) or @FILE", what);
    }
    if (ctl->batch != NULL) {
        return ctl_usage_error(ctl, "standard input is taken by the commands");
    }
    return word != NULL || data_stdin_is_data() ? CTL_GO : ctl_usage_error(ctl, "FILE is missing");
}

/* ---- values ------------------------------------------------------------------------------------------- */

void data_value_rows(struct data_value *v, struct arg *rows)
{
    rows[0] = (struct arg){.name = "hex",
                           .kind = ARG_SWITCH,
                           .help = "the value is given as hex",
                           .on = &v->hex,
                           .no_env = true};
    rows[1] = (struct arg){.name = "base64",
                           .kind = ARG_SWITCH,
                           .help = "the value is given as base64",
                           .on = &v->base64,
                           .no_env = true};
}

struct slice data_trimmed(struct slice s)
{
    while (s.len > 0 &&
           (s.data[s.len - 1] == '\n' || s.data[s.len - 1] == '\r' || s.data[s.len - 1] == ' ')) {
        s.len--;
    }
    return s;
}

static int data_value_fetch(struct ctl *ctl, struct data_value *v, const char *from)
{
    size_t max = v->hex || v->base64 ? DATA_TEXT_BYTES_MAX : VALUE_BYTES_MAX;
    if (from == NULL && (ctl->batch != NULL || !data_stdin_is_data())) {
        return ctl_usage_error(ctl, "VALUE is missing");
    }
    if (from != NULL && data_names_stdin(from) && ctl->batch != NULL) {
        return ctl_usage_error(ctl, "standard input is taken by the commands");
    }
    dkv_err err = DKV_OK;
    if (from == NULL || data_names_stdin(from)) {
        err = input_read_file("-", max, &v->text);
    } else if (from[0] == '@') {
        err = input_read_file(from + 1, max, &v->text);
    } else {
        buf_put_text(&v->text, from);
        return buf_ok(&v->text) ? CTL_GO : out_no_memory();
    }
    return err == DKV_OK ? CTL_GO : err_exit_code(err);
}

static int data_value_decode(struct ctl *ctl, struct data_value *v)
{
    struct slice text = data_trimmed(buf_slice(&v->text));
    dkv_err err = DKV_OK;
    if (v->hex && text.len > 0) {
        err = text_parse_hex(text, &v->bytes);
    } else if (v->base64 && text.len > 0) {
        err = text_parse_base64(text, &v->bytes);
    } else if (!v->hex && !v->base64) {
        buf_put(&v->bytes, buf_slice(&v->text));
        err = buf_ok(&v->bytes) ? DKV_OK : DKV_NO_MEMORY;
    }
    if (err == DKV_NO_MEMORY) {
        return out_no_memory();
    }
    if (err != DKV_OK) {
        out_error("%s: the value is not %s", ctl->command->name, v->hex ? "hex" : "base64");
    }
    return err == DKV_OK ? CTL_GO : err_exit_code(err);
}

int data_value_read(struct ctl *ctl, struct data_value *v, const char *from)
{
    if (v->hex && v->base64) {
        return ctl_usage_error(ctl, "--hex and --base64 exclude each other");
    }
    int code = data_value_fetch(ctl, v, from);
    return code == CTL_GO ? data_value_decode(ctl, v) : code;
}

void data_value_fini(struct data_value *v)
{
    buf_fini(&v->text);
    buf_fini(&v->bytes);
}

/* ---- conditions and times to live --------------------------------------------------------------------- */

void data_terms_rows(struct data_terms *t, struct arg *rows)
{
    rows[0] = (struct arg){.name = "if-id",
                           .kind = ARG_U64,
                           .value = "ID",
                           .help = "only if the key's last change has this id",
                           .number = &t->if_id,
                           .no_max = true,
                           .once = true};
    rows[1] = (struct arg){.name = "if-version",
                           .kind = ARG_U64,
                           .value = "N",
                           .help = "only at this version; a key deleted and made again may have it, too: "
                                   "--if-id is safe",
                           .number = &t->if_version,
                           .no_max = true,
                           .once = true};
}

int data_terms_take(struct ctl *ctl, const struct data_terms *t, struct request *req)
{
    bool by_id = t->if_id != UINT64_MAX;
    bool by_version = t->if_version != UINT64_MAX;
    if ((t->if_absent ? 1 : 0) + (by_id ? 1 : 0) + (by_version ? 1 : 0) > 1) {
        return ctl_usage_error(ctl, "there can be one condition");
    }
    if (t->if_absent) {
        req->condition = CONDITION_ABSENT;
    } else if (by_id) {
        req->condition = CONDITION_ID;
        req->condition_number = t->if_id;
    } else if (by_version) {
        req->condition = CONDITION_VERSION;
        req->condition_number = t->if_version;
    }
    return CTL_GO;
}

struct arg data_fence_row(const char **text)
{
    return (struct arg){.name = "fence",
                        .kind = ARG_TEXT,
                        .value = "NAME:TOKEN",
                        .help = "only while that lock is held with that token",
                        .text = text,
                        .once = true};
}

/* The name may have colons of its own. */
int data_fence_take(struct ctl *ctl, const char *text, struct request *req)
{
    if (text == NULL) {
        return CTL_GO;
    }
    const char *colon = strrchr(text, ':');
    if (colon == NULL || colon == text || text_parse_u64(slice_str(colon + 1), &req->number) != DKV_OK ||
        req->number == 0) {
        return ctl_usage_error(ctl, "--fence is NAME:TOKEN, as a lock's holder has them");
    }
    req->fence = slice_of(text, (size_t)(colon - text));
    return CTL_GO;
}

int data_fence_refuse(struct ctl *ctl)
{
    return getenv(CTL_ENV "FENCE") == NULL
               ? CTL_GO
               : ctl_usage_error(ctl, "it takes no fence, and DKVCTL_FENCE is set");
}

int data_ttl_take(struct ctl *ctl, uint64_t given_ms, struct request *req)
{
    if (given_ms < 1 || given_ms > TTL_MS_MAX) {
        return ctl_usage_error(ctl, "--ttl has to be from 1ms to a hundred years");
    }
    req->ttl_ms = given_ms;
    return CTL_GO;
}

/* ---- answers ------------------------------------------------------------------------------------------ */

/* It would go to a terminal, which would not take it as text, and was not asked to (--output raw). */
static bool data_is_unfit(const struct ctl *ctl, struct slice s)
{
    if (ctl->output == OUTPUT_RAW || !out_is_terminal()) {
        return false;
    }
    for (size_t i = 0; i < s.len; i++) {
        uint8_t c = s.data[i];
        uint8_t next = i + 1 < s.len ? s.data[i + 1] : 0;
        bool lays_out = c == '\n' || c == '\t' || (c == '\r' && next == '\n'); /* alone it hides a line */
        bool is_c1 = c == 0xc2 && next < 0xa0;                                 /* U+009B is as ESC [ */
        if ((c < ' ' && !lays_out) || c == 0x7f || is_c1) {
            return true;
        }
    }
    return !text_is_utf8(s);
}

bool data_refuse_binary(const struct ctl *ctl, struct slice value)
{
    if (!data_is_unfit(ctl, value)) {
        return false;
    }
    out_error("%s: the value is binary and would go to a terminal; use --output raw or json",
              ctl->command->name);
    return true;
}

void data_print_text(const struct ctl *ctl, struct slice s)
{
    struct buf shown = {0};
    if (data_is_unfit(ctl, s)) {
        text_escape(s, SIZE_MAX, &shown);
        s = buf_slice(&shown);
    }
    out_bytes(s);
    buf_fini(&shown);
}

struct json *data_ok_json(const struct reply *rep)
{
    struct json *root = json_new_object();
    json_set(root, "status", json_new_text("ok"));
    json_set(root, "id", json_new_number(rep->id));
    json_set(root, "version", json_new_number(rep->version));
    json_set(root, "shard", json_new_number(rep->shard));
    return root;
}

void data_print_ok(const struct ctl *ctl, const struct reply *rep)
{
    if (out_is_json(ctl)) {
        out_json(data_ok_json(rep));
    } else {
        out_printf("OK\n");
    }
}

int data_print_missing(const struct ctl *ctl, struct slice key, bool several)
{
    struct buf shown = {0};
    if (several) {
        buf_put_text(&shown, " ");
        text_escape(key, KEY_BYTES_MAX, &shown);
    }
    if (ctl->in_lines && !out_is_json(ctl)) {
        out_printf("NOT_FOUND%s\n", buf_text(&shown));
    } else {
        fprintf(stderr, "NOT_FOUND%s\n", buf_text(&shown));
    }
    buf_fini(&shown);
    return CTL_EXIT_MISSING;
}

int data_failed(const char *what, const struct reply *rep)
{
    if (rep->err != DKV_CONDITION || rep->detail.len > 0) {
        return out_failed(what, rep);
    }
    if (rep->version == 0) {
        out_error("%s: %s: there is no such key", what, err_text(rep->err));
    } else {
        out_error("%s: %s: the key has id %" PRIu64 " and version %" PRIu64, what, err_text(rep->err),
                  rep->id, rep->version);
    }
    return err_exit_code(rep->err);
}

int data_key_failed(const char *what, struct slice key, dkv_err err)
{
    struct buf shown = {0};
    text_escape(key, KEY_BYTES_MAX, &shown);
    out_error("%s: \"%s\": %s", what, buf_text(&shown), err_text(err));
    buf_fini(&shown);
    return err_exit_code(err);
}

int data_worse(int code, int other)
{
    if (code == 0 || code == CTL_EXIT_MISSING) {
        return other == 0 ? code : other;
    }
    return other == err_exit_code(DKV_UNKNOWN) ? other : code;
}
