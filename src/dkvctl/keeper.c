/* keeper.c - see keeper.h. All its signals are blocked, and taken one by one. */
#include "dkvctl/keeper.h"

#include "base/mem.h"
#include "dkvctl/output.h"
#include "net/process.h"

#include <errno.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#define KEEPER_NAME  "dkv-keeper" /* its argv[0]; `pkill -9 dkvctl` does not take it along */
#define KEEPER_NOHUP "dkv-keeper-nohup"

#define KEEPER_KILL       SIGALRM /* patience is over, or the parent has died: SIGKILL for all */
#define KEEPER_PATIENCE_S 5u

struct keeper {
    pid_t program; /* 0: it has ended, */
    int code;      /* and with this */
    bool ends_all; /* it does not end unasked */
    bool is_timed; /* an alarm is set */
};

char **keeper_words(char **argv, char parent[KEEPER_PID_BYTES])
{
    static char name[] = KEEPER_NAME;
    static char nohup[] = KEEPER_NOHUP;
    size_t n = 0;
    while (argv[n] != NULL) {
        n++;
    }
    snprintf(parent, KEEPER_PID_BYTES, "%d", (int)getpid());
    char **list = mem_zalloc(n + 3, sizeof *list);
    if (list != NULL) {
        list[0] = process_is_nohup() ? nohup : name;
        list[1] = parent;
        memcpy(list + 2, argv, n * sizeof *list);
    }
    return list;
}

/* This process gets that signal when its parent dies; it ends here if that has happened. */
static void keeper_bind(const char *parent, int number)
{
    char now[KEEPER_PID_BYTES];
    prctl(PR_SET_PDEATHSIG, number);
    snprintf(now, sizeof now, "%d", (int)getppid());
    if (strcmp(now, parent) != 0) {
        _exit(128 + SIGKILL);
    }
}

static pid_t keeper_start(char **argv, const sigset_t *blocked)
{
    char self[KEEPER_PID_BYTES];
    snprintf(self, sizeof self, "%d", (int)getpid());
    pid_t pid = fork();
    if (pid == 0) {
        keeper_bind(self, SIGKILL);
        sigprocmask(SIG_SETMASK, blocked, NULL);
        execvp(argv[0], argv);
    }
    if (pid <= 0) {
        _exit(out_cannot_run(argv[0], errno));
    }
    return pid;
}

static void keeper_lose_patience(struct keeper *k)
{
    if (!k->is_timed) {
        k->is_timed = true;
        alarm(KEEPER_PATIENCE_S);
    }
}

static void keeper_on_program_ended(struct keeper *k, int status)
{
    k->program = 0;
    k->code = WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
    if (!k->ends_all && !WIFSIGNALED(status)) {
        _exit(k->code);
    }
    process_signal_descendants(SIGTERM);
    keeper_lose_patience(k);
}

static void keeper_reap(struct keeper *k)
{
    int status = 0;
    for (pid_t pid = waitpid(-1, &status, WNOHANG); pid != 0; pid = waitpid(-1, &status, WNOHANG)) {
        if (pid < 0) {
            _exit(k->code); /* nothing is left */
        }
        if (pid == k->program) {
            keeper_on_program_ended(k, status);
        }
    }
}

static void keeper_signal_program(const struct keeper *k, int number)
{
    if (k->program != 0) {
        (void)kill(k->program, number);
    }
}

/* A terminal signals a whole process group. */
static bool keeper_has_shared(const struct keeper *k, const siginfo_t *info)
{
    return info->si_code == SI_KERNEL && getpgid(k->program) == getpgrp();
}

static void keeper_on_signal(struct keeper *k, int number, const siginfo_t *info)
{
    bool is_passed = process_is_told_to_end_by(number);
    k->ends_all = k->ends_all || is_passed || number == KEEPER_END || number == KEEPER_KILL;
    if (number == SIGCHLD) {
        keeper_reap(k);
    } else if (number == KEEPER_END) {
        keeper_signal_program(k, SIGTERM);
        keeper_lose_patience(k);
    } else if (number == KEEPER_KILL) {
        k->is_timed = true;
        keeper_signal_program(k, SIGKILL); /* also where /proc does not show it */
        process_signal_descendants(SIGKILL);
        alarm(1); /* for those that began meanwhile */
    } else if (is_passed && !keeper_has_shared(k, info)) {
        keeper_signal_program(k, number);
    }
}

void keeper_become(int argc, char **argv)
{
    sigset_t all;
    sigset_t before;
    if (argc < 3 || (strcmp(argv[0], KEEPER_NAME) != 0 && strcmp(argv[0], KEEPER_NOHUP) != 0)) {
        return;
    }
    if (strcmp(argv[0], KEEPER_NOHUP) == 0) {
        (void)signal(SIGHUP, SIG_IGN); /* libuv has set every signal back */
    }
    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, &before);
    prctl(PR_SET_NAME, KEEPER_NAME);
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    keeper_bind(argv[1], KEEPER_KILL);
    struct keeper k = {.program = keeper_start(argv + 2, &before)};
    for (;;) {
        siginfo_t info = {0};
        int number = sigwaitinfo(&all, &info);
        keeper_on_signal(&k, number, &info);
    }
}
