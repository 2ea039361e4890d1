/* output.h - data on stdout, words on stderr, in every format of --output.
 *
 * Text from the store is printed exactly as it is with simple and raw, and escaped in tables and messages, so
 * that a key cannot write to somebody's terminal. (Nor with simple: dkvctl/data.h.) */
#ifndef DKV_DKVCTL_OUTPUT_H
#define DKV_DKVCTL_OUTPUT_H

#include "base/buf.h"
#include "base/err.h"
#include "proto/json.h"

#define TABLE_COLUMNS_MAX 12

struct ctl;
struct reply;

/* Data, to stdout. When it cannot be written, or any allocation has failed before, that is said once, and
 * nothing more is; see out_flush(). So what only builds a text to print need not check it. */
void out_bytes(struct slice s);
void out_printf(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* One document and a newline; takes root. */
void out_json(struct json *root);

/* The same without the newline, for the parts of a document that is streamed. */
void out_json_part(struct json *root);

/* Whether --output asks for JSON. */
bool out_is_json(const struct ctl *ctl);

/* A document that has a list of that name: as jsonl a line for each item and nothing else. Takes root. */
void out_json_list(const struct ctl *ctl, struct json *root, const char *name);

/* Hand over to the kernel what was printed. False: not all of it was. */
bool out_flush(void);

/* At the end: code; but 1 for success or "not found" when not all could be printed (a reader that went away
 * is no news). */
int out_finish(int code);

/* Whether stdout is one. */
bool out_is_terminal(void);

/* Neither --no-color nor NO_COLOR is set. */
bool out_has_color(const struct ctl *ctl);

/* "dkvctl: ..." on stderr. */
void out_error(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* The same, unless --quiet. */
void out_note(const struct ctl *ctl, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* A reply's detail is a sentence, in which names are quoted and escaped already. Append it so that nothing in
 * it can steer a terminal. */
void out_put_detail(struct slice s, struct buf *out);

/* Say that what failed, with the reply's detail. Returns the exit code. */
int out_failed(const char *what, const struct reply *rep);

/* The sentence in why, which it lives in; if there was no memory for one, the phrase for err. */
const char *out_reason(struct buf *why, dkv_err err);

/* That memory ran out. Returns the exit code. */
int out_no_memory(void);

/* That a program cannot be run, for that errno. Returns the exit code, which is that of env(1). */
int out_cannot_run(const char *program, int error);

/* Rows of text under headings. Raw prints tabs and no headings. All zero is an empty table. */
struct table {
    struct buf cells; /* private: blobs, row by row, the headings first */
    size_t columns;
    size_t in_row;
};

/* Fill it cell by cell, row after row; then print it, with columns as wide as their widest cell. */
void table_init(struct table *t, const char *const *headings, size_t columns);
void table_put(struct table *t, struct slice cell);
void table_put_list(struct table *t, const struct slice *names, size_t n); /* with commas between */
void table_put_figure(struct table *t, uint64_t figure, bool known);       /* else a dash */
void table_printf(struct table *t, const char *format, ...) __attribute__((format(printf, 2, 3)));
void table_print(const struct ctl *ctl, struct table *t);
void table_fini(struct table *t);

#endif
