/* datadir.h - the data directory of a node that does not run.
 *
 * Those that take the words what say after them what is wrong, and return the exit code. */
#ifndef DKV_DKVCTL_DATADIR_H
#define DKV_DKVCTL_DATADIR_H

struct disk;
struct lockfile;
struct net;

/* Open its folder of that name, which has to be there, to read it. */
int datadir_open(const char *what, struct net *net, const char *dir, const char *name, struct disk **out);

/* Keep every dkvd away from it until the lock is dropped. */
int datadir_lock(const char *what, const char *dir, struct lockfile *lock);

/* Remove one that this process has made, as far as that goes. Links are not followed. */
void datadir_remove(const char *dir);

#endif
