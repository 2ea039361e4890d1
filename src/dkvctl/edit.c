/* edit.c - libedit.
 *
 * A hint is libedit's prompt for the right margin, filled up with blanks until it begins behind the cursor;
 * libedit asks for it anew at every key. Enter takes it away first: it has libedit draw the line once more
 * without, and pushes a key that nobody types and that ends the line. */
#include "dkvctl/edit.h"

#include "base/mem.h"

#include <fcntl.h>
#include <histedit.h>
#include <locale.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
#include <wchar.h>

#define EDIT_ENTER_KEY "\\200"    /* as libedit's bind writes it, */
#define EDIT_ENTER     "\xc2\x80" /* and as text */
#define EDIT_LITERAL   '\1'       /* around what takes no columns */

struct edit {
    const struct edit_config *config;
    EditLine *line;
    History *history;
    FILE *screen;
    bool entered; /* the line is done: no hint */
    bool canceled;
    struct buf hint;
    struct buf shown; /* the hint as libedit gets it */
};

static struct edit *edit_of(EditLine *line)
{
    void *e = NULL;
    el_get(line, EL_CLIENTDATA, &e);
    return e;
}

static struct slice edit_text(EditLine *line)
{
    const LineInfo *li = el_line(line);
    return slice_of(li->buffer, (size_t)(li->cursor - li->buffer));
}

/* ---- prompt and hint ---------------------------------------------------------------------------------- */

static char *edit_prompt(EditLine *line)
{
    /* NOLINTNEXTLINE(*-cast-qual): libedit only reads it */
    return (char *)(uintptr_t)edit_of(line)->config->prompt;
}

/* Columns left behind the line; 0: none, or the cursor is not at its end. */
static int edit_room(const struct edit *e)
{
    int columns = 0;
    const LineInfoW *li = el_wline(e->line);
    int used = wcswidth(li->buffer, (size_t)(li->lastchar - li->buffer));
    el_get(e->line, EL_GETTC, "co", &columns, NULL);
    int room = columns - (int)strlen(e->config->prompt) - used;
    return used < 0 || room < 0 || li->cursor != li->lastchar ? 0 : room;
}

/* Without a hint it is blanks all the same: else libedit would not ask again at the next key. */
static char *edit_hint(EditLine *line)
{
    static char none[] = "";
    struct edit *e = edit_of(line);
    int room = edit_room(e) - 2; /* a blank in front, and one that libedit wants to have left */
    buf_reset(&e->hint);
    buf_reset(&e->shown);
    if (e->entered || room < 1) {
        return none;
    }
    e->config->on_hint(e->config->ctx, edit_text(line), &e->hint);
    if (e->hint.len > 0 && (int)e->hint.len < room) { /* a literal at the very end would be lost */
        buf_printf(&e->shown, "%c\033[2m%c%s%c\033[0m%c", EDIT_LITERAL, EDIT_LITERAL, buf_text(&e->hint),
                   EDIT_LITERAL, EDIT_LITERAL);
        room -= (int)e->hint.len;
    }
    buf_printf(&e->shown, "%*s", room, "");
    buf_put_u8(&e->shown, 0);
    return buf_ok(&e->shown) ? (char *)e->shown.data : none;
}

/* ---- keys --------------------------------------------------------------------------------------------- */

static unsigned char edit_on_enter(EditLine *line, int key)
{
    (void)key;
    edit_of(line)->entered = true;
    el_push(line, EDIT_ENTER);
    return CC_REFRESH;
}

/* Ctrl-C and Ctrl-Z are keys here: a signal that comes between two keys would go unnoticed. */
static unsigned char edit_on_cancel(EditLine *line, int key)
{
    (void)key;
    edit_of(line)->canceled = true;
    return CC_EOF;
}

static unsigned char edit_on_stop(EditLine *line, int key)
{
    struct sigaction before;
    const struct sigaction usual = {.sa_handler = SIG_DFL};
    (void)key;
    el_set(line, EL_PREP_TERM, 0);
    sigaction(SIGTSTP, &usual, &before);
    kill(0, SIGTSTP); /* and here it goes on */
    sigaction(SIGTSTP, &before, NULL);
    el_set(line, EL_PREP_TERM, 1);
    return CC_REDISPLAY;
}

static unsigned char edit_on_tab(EditLine *line, int key)
{
    struct edit *e = edit_of(line);
    struct edit_tab tab = {0};
    unsigned char result = CC_ERROR;
    e->config->on_tab(e->config->ctx, edit_text(line), &tab);
    if (tab.files) {
        result = _el_fn_complete(line, key);
    } else if (buf_ok(&tab.insert) && tab.insert.len > 0) {
        result = el_insertstr(line, buf_text(&tab.insert)) == 0 ? CC_REFRESH : CC_ERROR;
    } else if (tab.list.len > 0) {
        fprintf(e->screen, "\n%s", buf_text(&tab.list));
        result = CC_REDISPLAY;
    }
    buf_fini(&tab.insert);
    buf_fini(&tab.list);
    return result;
}

/* ---- the whole ---------------------------------------------------------------------------------------- */

/* Functions are added as wide text: through its other face libedit would copy their names and never free
 * them. */
static void edit_bind(const struct edit *e)
{
    el_set(e->line, EL_EDITOR, "emacs");
    el_source(e->line, NULL);
    el_wset(e->line, EL_ADDFN, L"dkvctl-tab", L"complete the word", edit_on_tab);
    el_wset(e->line, EL_ADDFN, L"dkvctl-enter", L"end the line", edit_on_enter);
    el_wset(e->line, EL_ADDFN, L"dkvctl-cancel", L"forget the line", edit_on_cancel);
    el_wset(e->line, EL_ADDFN, L"dkvctl-stop", L"leave it to the shell for a while", edit_on_stop);
    el_set(e->line, EL_SETTY, "-d", "-isig", NULL);
    el_set(e->line, EL_BIND, "^C", "dkvctl-cancel", NULL);
    el_set(e->line, EL_BIND, "^@", "ed-ignore", NULL); /* a Ctrl-D that came while a command ran */
    el_set(e->line, EL_BIND, "^Z", "dkvctl-stop", NULL);
    el_set(e->line, EL_BIND, "^I", "dkvctl-tab", NULL);
    el_set(e->line, EL_BIND, "^R", "em-inc-search-prev", NULL);
    if (e->config->hints) {
        el_set(e->line, EL_RPROMPT_ESC, edit_hint, EDIT_LITERAL);
        el_set(e->line, EL_BIND, EDIT_ENTER_KEY, "ed-newline", NULL);
        el_set(e->line, EL_BIND, "^J", "dkvctl-enter", NULL);
        el_set(e->line, EL_BIND, "^M", "dkvctl-enter", NULL);
    }
}

/* The terminal once more, as stderr itself is written byte by byte. NULL: no descriptor or no memory. */
static FILE *edit_open_screen(void)
{
    int fd = fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, 0);
    FILE *screen = fd < 0 ? NULL : fdopen(fd, "w");
    if (screen == NULL && fd >= 0) {
        close(fd);
    }
    return screen;
}

struct edit *edit_new(const struct edit_config *config)
{
    struct edit *e = mem_zalloc(1, sizeof *e);
    FILE *screen = e == NULL ? NULL : edit_open_screen();
    HistEvent event;
    if (screen == NULL) {
        mem_free(e);
        return NULL;
    }
    e->screen = screen;
    setlocale(LC_CTYPE, "C.UTF-8"); /* not the user's: in some an "i" is no small "I" */
    e->config = config;
    e->history = history_init();
    e->line = el_init("dkvctl", stdin, e->screen, e->screen);
    if (e->history == NULL || e->line == NULL) {
        edit_free(e);
        return NULL;
    }
    history(e->history, &event, H_SETSIZE, EDIT_HISTORY_MAX);
    history(e->history, &event, H_SETUNIQUE, 1);
    el_set(e->line, EL_CLIENTDATA, e);
    el_set(e->line, EL_HIST, history, e->history);
    el_set(e->line, EL_SIGNAL, 1);
    el_set(e->line, EL_PROMPT, edit_prompt);
    edit_bind(e);
    return e;
}

void edit_free(struct edit *e)
{
    if (e == NULL) {
        return;
    }
    if (e->line != NULL) {
        el_end(e->line);
    }
    if (e->history != NULL) {
        history_end(e->history);
    }
    (void)fclose(e->screen);
    buf_fini(&e->hint);
    buf_fini(&e->shown);
    mem_free(e);
}

void edit_remember(struct edit *e, struct slice line)
{
    HistEvent event;
    char *text = mem_text(line);
    if (text != NULL) {
        history(e->history, &event, H_ENTER, text);
    }
    mem_free(text);
}

enum edit_end edit_read(struct edit *e, struct slice *line)
{
    int len = 0;
    e->entered = false;
    e->canceled = false;
    const char *text = el_gets(e->line, &len);
    if (text == NULL) {
        fprintf(e->screen, "%s%s\n", e->canceled ? "^C" : "", e->config->hints ? "\033[K" : "");
        (void)fflush(e->screen);
        return e->canceled ? EDIT_CANCELED : EDIT_CLOSED;
    }
    while (len > 0 && (text[len - 1] == '\n' || text[len - 1] == '\r')) {
        len--;
    }
    *line = slice_of(text, (size_t)len);
    return EDIT_LINE;
}
