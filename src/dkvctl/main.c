/* main.c - dkvctl, the command line of dkv. */
#include "base/buf.h"
#include "dkvctl/ctl.h"
#include "dkvctl/keeper.h"
#include "dkvctl/output.h"
#include "dkvctl/prompt.h"
#include "dkvctl/seen.h"
#include "dkvctl/session.h"
#include "net/net.h"

#include <signal.h>
#include <unistd.h>

static int main_run(struct ctl *ctl, int argc, char **argv)
{
    struct arg_input in = {.argc = argc, .argv = argv};
    int code = ctl_parse_globals(ctl, &in);
    if (code != CTL_GO) {
        return code;
    }
    ctl_tell_strangers(ctl);
    code = ctl_run(ctl, &in);
    if (code != CTL_GO) {
        return code;
    }
    if (isatty(STDIN_FILENO) != 1) {
        return ctl_run_batch(ctl);
    }
    if (isatty(STDERR_FILENO) == 1) {
        return prompt_run(ctl);
    }
    ctl_print_help(ctl, NULL);
    return 0;
}

/* What a parent blocks or ignores lasts through exec. With SIGCHLD blocked no child would be heard to end,
 * and with it ignored none could be waited for. */
static void main_reset_signals(void)
{
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    signal(SIGCHLD, SIG_DFL);
}

int main(int argc, char **argv)
{
    keeper_become(argc, argv);
    struct ctl ctl = {.timeout_given_ms = UINT64_MAX, .max_stale_given_ms = UINT64_MAX};
    net_fill_descriptors();
    net_prepare_process();
    main_reset_signals();
    int code = main_run(&ctl, argc, argv);
    session_close(&ctl);
    seen_close(&ctl);
    return out_finish(code);
}
