/* data.h - what the commands about keys and values share: values as given, conditions, how answers look. */
#ifndef DKV_DKVCTL_DATA_H
#define DKV_DKVCTL_DATA_H

#include "base/args.h"
#include "base/buf.h"
#include "proto/request.h"

struct ctl;
struct json;

/* CTL_GO: there are keys, and none is empty. Else it was said, and this is the exit code. */
int data_check_keys(struct ctl *ctl, int n, char **keys);

/* Where a command that takes [-|@FILE] reads: *path is "-" for stdin. Returns CTL_GO, or says what is wrong,
 * beginning with what ("the lines come"), and returns the exit code. */
int data_take_source(struct ctl *ctl, const struct arg_input *in, const char *what, const char **path);

/* Without the blanks and newlines at its end, which are no part of hex, base64 or a token. */
struct slice data_trimmed(struct slice s);

/* A value as a command line gives it; all zero is none. */
struct data_value {
    bool hex; /* --hex, --base64: how it is written */
    bool base64;
    struct buf text;  /* private: as given */
    struct buf bytes; /* out */
};

#define DATA_VALUE_ROWS 2

/* The rows of --hex and --base64. */
void data_value_rows(struct data_value *v, struct arg *rows);

/* Read the value: from is the word, "-" for stdin, "@FILE", or NULL for a pipe; then decode it. Returns
 * CTL_GO, or says what is wrong and returns the exit code. Finish it in any case. */
int data_value_read(struct ctl *ctl, struct data_value *v, const char *from);
void data_value_fini(struct data_value *v);

/* What has to hold, as flags; UINT64_MAX: not given. */
struct data_terms {
    bool if_absent;
    uint64_t if_id;
    uint64_t if_version;
};
#define DATA_TERMS_NONE ((struct data_terms){.if_id = UINT64_MAX, .if_version = UINT64_MAX})

#define DATA_TERMS_ROWS 2

/* The rows of --if-id and --if-version, the latter with its warning. */
void data_terms_rows(struct data_terms *t, struct arg *rows);

/* Put them into req. Returns CTL_GO, or says that they exclude each other and returns the exit code. */
int data_terms_take(struct ctl *ctl, const struct data_terms *t, struct request *req);

/* The row of --fence, for writes of one key; and its text, if it is not NULL, into req, which borrows it.
 * Returns CTL_GO, or says what is wrong and returns the exit code. */
struct arg data_fence_row(const char **text);
int data_fence_take(struct ctl *ctl, const char *text, struct request *req);

/* For all other writes: CTL_GO unless the environment asks for a fence, which they would pass over. */
int data_fence_refuse(struct ctl *ctl);

/* A flag's time to live, as ARG_DURATION left it. Returns CTL_GO, or says what is allowed and returns the
 * exit code. */
int data_ttl_take(struct ctl *ctl, uint64_t given_ms, struct request *req);

/* True, and said: the value is no text and would go to a terminal that was not to get it (--output raw). */
bool data_refuse_binary(const struct ctl *ctl, struct slice value);

/* Print a key or value; escaped where that would refuse it: for what cannot simply be asked for again. */
void data_print_text(const struct ctl *ctl, struct slice s);

/* "OK", or the JSON of a change. */
void data_print_ok(const struct ctl *ctl, const struct reply *rep);

/* The JSON of a change, for a caller that adds to it. */
struct json *data_ok_json(const struct reply *rep);

/* Say that a key is not there: among commands from stdin that is the answer, else it is words. Returns
 * CTL_EXIT_MISSING. */
int data_print_missing(const struct ctl *ctl, struct slice key, bool several);

/* As out_failed(); with DKV_CONDITION it tells of the key as it is. */
int data_failed(const char *what, const struct reply *rep);

/* Say what became of one key of many. Returns the exit code. */
int data_key_failed(const char *what, struct slice key, dkv_err err);

/* Of two exit codes the one that counts: an unknown outcome outweighs what was surely not applied, and that a
 * missing key. */
int data_worse(int code, int other);

#endif
