/* ctl_lines.c - commands a line each: from a pipe. */
#include "dkvctl/ctl.h"

#include "base/mem.h"
#include "dkvctl/input.h"
#include "dkvctl/output.h"
#include "dkvctl/words.h"

#include <strings.h>
#include <unistd.h>

bool ctl_is_exit(const struct words *w)
{
    return w->argc == 2 && (strcasecmp(w->argv[1], "exit") == 0 || strcasecmp(w->argv[1], "quit") == 0);
}

static int ctl_run_line_words(struct ctl *ctl, const struct words *w)
{
    struct arg_input in = {.argc = w->argc, .argv = w->argv};
    int code = ctl_parse_more_globals(ctl, &in);
    code = code == CTL_GO ? ctl_run(ctl, &in) : code;
    if (code == CTL_GO) {
        out_error("a command is missing");
    }
    return code == CTL_GO ? CTL_EXIT_USAGE : code;
}

int ctl_run_line(struct ctl *ctl, struct slice line, bool *done)
{
    if (mem_has_failed()) {
        return out_no_memory(); /* it would be done, and its answer not printed: see output.h */
    }
    struct words words;
    struct buf why = {0};
    int code = 0;
    dkv_err err = line.len > WORDS_LINE_MAX ? DKV_TOO_LARGE : words_split(line, &words, &why);
    if (err != DKV_OK) {
        out_error("%s", out_reason(&why, err));
        code = err_exit_code(err);
    } else if (ctl_is_exit(&words)) {
        *done = true;
    } else if (words.argc > 1) {
        struct ctl own = *ctl;
        own.in_lines = true;
        own.command = NULL;
        code = ctl_run_line_words(&own, &words);
        ctl->session = own.session;
        ctl->command = own.command;
        if (own.request_id_text == ctl->request_id_text) { /* else the line's own, which is over with it */
            ctl->request_id = own.request_id;
            ctl->request_id_known = own.request_id_known;
        }
        ctl->seen = own.seen;
    }
    if (err != DKV_TOO_LARGE) {
        words_fini(&words);
    }
    buf_fini(&why);
    return code;
}

/* The next line, behind what is left of one that was too large. DKV_NOT_FOUND: there is none any more. */
static dkv_err ctl_next_line(struct input *in, bool skips, struct slice *line)
{
    dkv_err err;
    do {
        err = skips ? input_skip_line(in) : input_next_line(in, WORDS_LINE_MAX, line);
        if (err == DKV_MORE) {
            input_fill(in);
            err = in->failed ? DKV_IO : DKV_MORE; /* half a line is no command */
        } else if (err == DKV_OK && skips) {
            skips = false;
            err = DKV_MORE;
        }
    } while (err == DKV_MORE);
    return err;
}

static int ctl_refuse_line(void)
{
    out_error("a line of commands has at most %u bytes", WORDS_LINE_MAX);
    return err_exit_code(DKV_TOO_LARGE);
}

/* NOT_FOUND is one. The same code of a program that was run, or of a recovery with losses, is a failure. */
static bool ctl_is_answer(const struct ctl_command *c, int code)
{
    return code == CTL_EXIT_MISSING && c->run != cmd_lock && c->run != cmd_watch && c->run != cmd_recover;
}

int ctl_run_batch(struct ctl *ctl)
{
    struct input in = {.fd = STDIN_FILENO};
    struct slice line;
    bool done = false;
    int first = 0;
    struct ctl own = *ctl;
    own.batch = ctl;
    dkv_err err = DKV_OK;
    for (unsigned long number = 1; !done; number++) {
        err = ctl_next_line(&in, err == DKV_TOO_LARGE, &line);
        if (err == DKV_NOT_FOUND || err == DKV_IO) {
            break;
        }
        int code = err == DKV_OK ? ctl_run_line(&own, line, &done) : ctl_refuse_line();
        bool failed = code != 0 && !ctl_is_answer(own.command, code);
        if (failed) {
            out_error("line %lu failed%s", number, ctl->keep_going ? "" : ", stopped (--keep-going goes on)");
            first = first == 0 || code == err_exit_code(DKV_UNKNOWN) ? code : first;
        }
        done = done || (failed && !ctl->keep_going) || !out_flush();
    }
    if (err == DKV_IO) {
        out_error("standard input: %s", strerror(in.error));
        first = first != 0 ? first : err_exit_code(err);
    }
    input_fini(&in);
    ctl->session = own.session;
    ctl->seen = own.seen;
    return first;
}
