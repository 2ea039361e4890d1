/* prompt.c - see prompt.h. */
#include "dkvctl/prompt.h"

#include "base/mem.h"
#include "dkvctl/complete.h"
#include "dkvctl/ctl.h"
#include "dkvctl/edit.h"
#include "dkvctl/output.h"
#include "dkvctl/past.h"
#include "dkvctl/seen.h"
#include "dkvctl/session.h"
#include "dkvctl/words.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

struct prompt {
    struct ctl *ctl;
    struct edit *edit;
    struct buf past; /* path of the file; empty: none */
};

/* ---- words typed so far ------------------------------------------------------------------------------- */

static bool prompt_is_blank(uint8_t c)
{
    return c == ' ' || c == '\t';
}

/* The words of a line, the one being typed last, be it empty. False: it is within quotes, say. */
static bool prompt_split(struct slice text, struct words *w)
{
    static char nothing[] = "";
    struct buf why = {0};
    bool ok = words_split(text, w, &why) == DKV_OK;
    buf_fini(&why);
    if (ok && (w->argc == 1 || prompt_is_blank(text.data[text.len - 1]))) {
        w->argv[w->argc++] = nothing; /* in place of the NULL */
    }
    return ok;
}

struct choices {
    const char *part; /* typed already */
    size_t count;
    struct buf common; /* what all begin with */
    struct edit_tab *tab;
};

static void choices_add(void *ctx, const char *word, const char *help)
{
    struct choices *c = ctx;
    size_t same = 0;
    if (strcmp(word, "FILE") == 0 || strcmp(word, "DIR") == 0) {
        c->tab->files = true;
        return;
    }
    if (c->count++ == 0) {
        buf_put_text(&c->common, word);
    }
    while (same < c->common.len && word[same] == (char)c->common.data[same]) {
        same++;
    }
    buf_truncate(&c->common, same);
    buf_printf(&c->tab->list, "  %-16s  %s\n", word, help);
}

/* Insert what is certain; in capitals, if the word was begun so. */
static void prompt_on_tab(void *ctx, struct slice text, struct edit_tab *tab)
{
    const struct prompt *p = ctx;
    struct words w;
    struct choices c = {.tab = tab};
    if (prompt_split(text, &w)) {
        c.part = w.argv[w.argc - 1];
        complete_each(p->ctl, w.argc - 1, w.argv + 1, choices_add, &c);
        size_t typed = strlen(c.part);
        bool capitals = typed > 0 && c.part[0] != '-' && c.part[typed - 1] >= 'A' && c.part[typed - 1] <= 'Z';
        for (size_t i = typed; i < c.common.len; i++) {
            uint8_t letter = c.common.data[i];
            buf_put_u8(&tab->insert, capitals && letter >= 'a' && letter <= 'z' ? letter - 32 : letter);
        }
        buf_put_text(&tab->insert, c.count == 1 ? " " : "");
    }
    words_fini(&w);
    buf_fini(&c.common);
}

static void prompt_on_hint(void *ctx, struct slice text, struct buf *hint)
{
    const struct prompt *p = ctx;
    struct words w;
    struct buf why = {0};
    if (words_split(text, &w, &why) == DKV_OK && w.argc > 1) {
        complete_hint(p->ctl, w.argc - 1, w.argv + 1, hint);
    }
    words_fini(&w);
    buf_fini(&why);
}

/* ---- lines of before ---------------------------------------------------------------------------------- */

static void prompt_on_past(void *ctx, struct slice line)
{
    const struct prompt *p = ctx;
    if (line.len > 0 && memchr(line.data, 0, line.len) == NULL) {
        edit_remember(p->edit, line);
    }
}

/* The file cannot be had: do without. */
static void prompt_forget(struct prompt *p)
{
    out_note(p->ctl, "%s: %s; lines are not kept", (const char *)p->past.data, strerror(errno));
    buf_fini(&p->past);
}

static void prompt_recall(struct prompt *p)
{
    past_path(&p->past);
    if (p->past.len > 0 && past_each((const char *)p->past.data, prompt_on_past, p) != DKV_OK) {
        prompt_forget(p);
    }
}

/* Whether a line may get to the disk. */
static bool prompt_is_public(const struct words *w)
{
    const struct ctl_command *c = ctl_find(w->argv[1], NULL);
    if (c == NULL && w->argc > 2) {
        c = ctl_find(w->argv[1], w->argv[2]);
    }
    return c != NULL && strstr(c->operands, "VALUE") == NULL;
}

static void prompt_remember(struct prompt *p, struct slice line, const struct words *w)
{
    if (prompt_is_blank(line.data[0])) {
        return;
    }
    edit_remember(p->edit, line);
    if (p->past.len > 0 && prompt_is_public(w) && past_add((const char *)p->past.data, line) != DKV_OK) {
        prompt_forget(p);
    }
}

/* ---- running a line ----------------------------------------------------------------------------------- */

/* In the copy of this process. */
_Noreturn static void prompt_run_here(struct ctl *ctl, struct slice line, int seen)
{
    bool done = false;
    ctl->seen_fd = seen;
    int code = ctl_run_line(ctl, line, &done);
    session_close(ctl);
    seen_close(ctl);
    exit(out_finish(code));
}

/* The terminal sends Ctrl-C to both processes; this one takes no notice while the other one runs. */
static pid_t prompt_fork(struct sigaction *before)
{
    const struct sigaction ignored = {.sa_handler = SIG_IGN};
    sigset_t interrupt;
    sigset_t mask;
    sigemptyset(&interrupt);
    sigaddset(&interrupt, SIGINT);
    sigprocmask(SIG_BLOCK, &interrupt, &mask);
    pid_t pid = fork();
    if (pid != 0) {
        sigaction(SIGINT, &ignored, before);
    }
    sigprocmask(SIG_SETMASK, &mask, NULL);
    return pid;
}

static void prompt_wait(pid_t pid)
{
    int status = 0;
    while (waitpid(pid, &status, 0) < 0 && errno == EINTR) {
    }
    bool interrupted = (WIFEXITED(status) && WEXITSTATUS(status) == CTL_EXIT_INTERRUPT) ||
                       (WIFSIGNALED(status) && WTERMSIG(status) == SIGINT);
    if (interrupted) {
        fputc('\n', stderr); /* behind the ^C */
    } else if (WIFSIGNALED(status)) {
        out_error("the command was ended by signal %d", WTERMSIG(status));
    }
}

static void prompt_run_line(struct prompt *p, struct slice line)
{
    int seen[2];
    struct sigaction before;
    if (!out_flush() || pipe2(seen, O_CLOEXEC) != 0) {
        out_error("%s", strerror(errno));
        return;
    }
    pid_t pid = prompt_fork(&before);
    if (pid == 0) {
        close(seen[0]);
        prompt_run_here(p->ctl, line, seen[1]);
    }
    close(seen[1]);
    if (pid < 0) {
        out_error("%s", strerror(errno));
    } else {
        prompt_wait(pid);
        seen_hear(p->ctl, seen[0]);
    }
    sigaction(SIGINT, &before, NULL);
    close(seen[0]);
}

/* False: it was the last one. */
static bool prompt_take(struct prompt *p, struct slice line)
{
    struct words w;
    struct buf why = {0};
    bool more = true;
    dkv_err err = words_split(line, &w, &why);
    if (err != DKV_OK) {
        out_error("%s", out_reason(&why, err));
    } else if (w.argc > 1) {
        more = !ctl_is_exit(&w);
        prompt_remember(p, line, &w);
    }
    if (more && w.argc > 1 && why.len == 0) {
        prompt_run_line(p, line);
    }
    words_fini(&w);
    buf_fini(&why);
    return more;
}

int prompt_run(struct ctl *ctl)
{
    struct prompt p = {.ctl = ctl};
    const char *terminal = getenv("TERM");
    const struct edit_config config = {
        .prompt = "dkv> ",
        .hints = out_has_color(ctl) && terminal != NULL && strcmp(terminal, "dumb") != 0,
        .ctx = &p,
        .on_tab = prompt_on_tab,
        .on_hint = prompt_on_hint,
    };
    if (ctl->request_id_text != NULL) { /* each line would have the same */
        out_error("--request-id goes with a command");
        return CTL_EXIT_USAGE;
    }
    p.edit = edit_new(&config);
    if (p.edit == NULL) {
        return out_no_memory();
    }
    out_note(ctl, "HELP lists the commands, Tab completes them, Ctrl-D leaves");
    prompt_recall(&p);
    struct slice line;
    enum edit_end end = EDIT_CANCELED;
    bool more = true;
    while (more && !mem_has_failed() && (end = edit_read(p.edit, &line)) != EDIT_CLOSED) {
        more = end == EDIT_CANCELED || prompt_take(&p, line);
    }
    edit_free(p.edit);
    buf_fini(&p.past);
    return mem_has_failed() ? out_no_memory() : 0; /* no command would print any more: see output.h */
}
