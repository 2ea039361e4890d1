/* process.h - what the kernel tells of a process (proc(5), /proc/PID/stat), the signals that end one,
 * and its limit of open files. Blocks, though never for long. */
#ifndef DKV_NET_PROCESS_H
#define DKV_NET_PROCESS_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#define PROCESS_END_SIGNALS 3u

/* By which a person or a supervisor tells a command to end: SIGINT, SIGTERM, SIGHUP. */
extern const int process_end_signals[PROCESS_END_SIGNALS];

struct process {
    char state; /* 'R', 'S', 'T', 'Z', ... */
    pid_t parent;
    uint64_t start_ticks; /* since boot */
    bool is_ending;       /* the kernel is taking it apart, and it may still have descriptors */
};

/* All zeroes: there is none, or none that this user may see. */
struct process process_look(pid_t pid);

/* Bytes of memory that this process has resident; 0: /proc does not tell. */
uint64_t process_resident(void);

/* Raise the process's own limit of open files, as far as the hard limit lets it, so that wanted may be open.
 * Returns how many may be open: possibly fewer, possibly more. */
uint64_t process_allow_files(uint64_t wanted);

/* /proc is there, and not that of another pid namespace, whose numbers are those of other processes. */
bool process_sees_itself(void);

/* This process ignores SIGHUP, as nohup(1) has it. */
bool process_is_nohup(void);

/* That signal tells this process to end: it is one of process_end_signals, but not SIGHUP under nohup. */
bool process_is_told_to_end_by(int number);

/* Send that signal to the children of this process, to theirs, and so on; and SIGCONT, or one that is stopped
 * would not act on it. One that begins meanwhile, belongs to another user or is not in /proc may go without.
 * If there are any, it looks at every process of the machine. */
void process_signal_descendants(int number);

#endif
