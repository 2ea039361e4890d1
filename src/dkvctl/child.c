/* child.c - see child.h.
 *
 * It is gone when its process has ended and both handles are closed; input that it did not read is no error.
 */
#include "dkvctl/child.h"

#include "base/mem.h"
#include "dkvctl/keeper.h"
#include "dkvctl/output.h"

#include <unistd.h>

char **child_command(int *argc, char **argv)
{
    for (int i = 1; i < *argc; i++) {
        if (strcmp(argv[i], "--") == 0) {
            *argc = i;
            argv[i] = NULL;
            return argv + i + 1;
        }
    }
    return NULL;
}

void child_set(struct child *c, const char *name, struct slice value)
{
    ensure(c->variables < CHILD_VARIABLES_MAX);
    if (value.len > 0 && memchr(value.data, 0, value.len) != NULL) {
        value.len = 0;
    }
    c->at[c->variables++] = c->text.len;
    buf_put_text(&c->text, name);
    buf_put_u8(&c->text, '=');
    buf_put(&c->text, value);
    buf_put_u8(&c->text, 0);
}

static void child_on_closed(uv_handle_t *handle)
{
    struct child *c = handle->data;
    c->handles--;
    if (c->handles == 0) {
        c->gone = true;
        if (c->cb != NULL) {
            c->cb(c);
        }
    }
}

static void child_close(uv_handle_t *handle)
{
    if (!uv_is_closing(handle)) {
        uv_close(handle, child_on_closed);
    }
}

static void child_on_exit(uv_process_t *process, int64_t status, int signal_number)
{
    struct child *c = process->data;
    c->code = signal_number != 0 ? 128 + signal_number : (int)status;
    child_close((uv_handle_t *)&c->process);
    if (c->has_input) {
        child_close((uv_handle_t *)&c->pipe);
    }
}

static void child_on_written(uv_write_t *write, int status)
{
    (void)status; /* it may end without reading */
    struct child *c = write->data;
    child_close((uv_handle_t *)&c->pipe);
}

static void child_feed(struct child *c)
{
    /* NOLINTNEXTLINE(*-cast-qual): libuv only reads it */
    uv_buf_t piece = uv_buf_init((char *)(uintptr_t)c->input.data, (unsigned)c->input.len);
    c->write.data = c;
    if (c->input.len == 0 || uv_write(&c->write, (uv_stream_t *)&c->pipe, &piece, 1, child_on_written) != 0) {
        child_close((uv_handle_t *)&c->pipe);
    }
}

/* Is that NAME=VALUE of one of the variables? Of two alike a shell takes the last, getenv() the first. */
static bool child_sets(const struct child *c, const char *variable)
{
    size_t len = strcspn(variable, "=") + 1;
    for (size_t i = 0; i < c->variables; i++) {
        if (strncmp((const char *)c->text.data + c->at[i], variable, len) == 0) {
            return true;
        }
    }
    return false;
}

/* This environment and the variables; NULL: no memory. To be freed, but not what it points to. */
static char **child_environment(const struct child *c)
{
    size_t n = 0;
    while (environ[n] != NULL) {
        n++;
    }
    char **list = mem_zalloc(n + c->variables + 1, sizeof *list);
    if (list == NULL || !buf_ok(&c->text)) {
        mem_free(list);
        return NULL;
    }
    for (size_t i = 0; i < c->variables; i++) {
        list[i] = (char *)c->text.data + c->at[i];
    }
    for (size_t i = 0, at = c->variables; i < n; i++) {
        if (!child_sets(c, environ[i])) {
            list[at++] = environ[i];
        }
    }
    return list;
}

int child_start(struct child *c, uv_loop_t *loop)
{
    char parent[KEEPER_PID_BYTES];
    char **bound = c->is_bound ? keeper_words(c->argv, parent) : NULL;
    char **env = child_environment(c);
    if (env == NULL || (c->is_bound && bound == NULL)) {
        mem_free(env);
        mem_free(bound);
        c->gone = true;
        return out_no_memory();
    }
    uv_stdio_container_t stdio[3] = {
        {.flags = c->has_input ? UV_CREATE_PIPE | UV_READABLE_PIPE
                  : c->deaf    ? UV_IGNORE
                               : UV_INHERIT_FD},
        {.flags = UV_INHERIT_FD, .data.fd = 1},
        {.flags = UV_INHERIT_FD, .data.fd = 2},
    };
    if (c->has_input) {
        uv_pipe_init(loop, &c->pipe, 0);
        stdio[0].data.stream = (uv_stream_t *)&c->pipe;
        c->pipe.data = c;
        c->handles++;
    }
    uv_process_options_t options = {.file = c->is_bound ? KEEPER_PROGRAM : c->argv[0],
                                    .args = c->is_bound ? bound : c->argv,
                                    .env = env,
                                    .stdio = stdio,
                                    .stdio_count = 3,
                                    .exit_cb = child_on_exit};
    int err = uv_spawn(loop, &c->process, &options);
    mem_free(env);
    mem_free(bound);
    c->process.data = c;
    c->handles++;
    if (err != 0) {
        child_close((uv_handle_t *)&c->process);
        if (c->has_input) {
            child_close((uv_handle_t *)&c->pipe);
        }
        c->code = out_cannot_run(options.file, -err);
        return c->code;
    }
    if (c->has_input) {
        child_feed(c);
    }
    return 0;
}

bool child_runs(const struct child *c)
{
    return !c->gone && uv_is_active((const uv_handle_t *)&c->process);
}

void child_signal(struct child *c, int number)
{
    if (child_runs(c)) {
        uv_process_kill(&c->process, number);
    }
}

void child_fini(struct child *c)
{
    buf_fini(&c->text);
}
