/* datadir.c - see datadir.h. */
#include "dkvctl/datadir.h"

#include "dkvctl/ctl.h"
#include "dkvctl/output.h"
#include "net/lockfile.h"
#include "net/net.h"

#include <errno.h>
#include <ftw.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

/* 0 or the errno. */
static int datadir_look(const char *path)
{
    struct stat st;
    if (stat(path, &st) < 0) {
        return errno;
    }
    return S_ISDIR(st.st_mode) ? 0 : ENOTDIR;
}

int datadir_open(const char *what, struct net *net, const char *dir, const char *name, struct disk **out)
{
    struct buf path = {0};
    struct buf why = {0};
    int code = 0;
    buf_printf(&path, "%s/%s", dir, name);
    int number = buf_ok(&path) ? datadir_look(buf_text(&path)) : ENOMEM;
    if (number == ENOMEM) {
        code = out_no_memory();
    } else if (number == ENOENT || number == ENOTDIR) {
        out_error("%s: %s is no data directory of a node: it has no folder %s", what, dir, name);
        code = CTL_EXIT_MISSING;
    } else if (number != 0) {
        out_error("%s: %s: %s", what, dir, strerror(number));
        code = 1;
    } else {
        dkv_err err = net_disk_open_to_read(net, buf_text(&path), out, &why);
        if (err != DKV_OK) {
            out_error("%s: %s", what, out_reason(&why, err));
        }
        code = err_exit_code(err);
    }
    buf_fini(&path);
    buf_fini(&why);
    return code;
}

int datadir_lock(const char *what, const char *dir, struct lockfile *lock)
{
    struct buf path = {0};
    buf_printf(&path, "%s/LOCK", dir);
    dkv_err err = buf_ok(&path) ? lockfile_share(lock, buf_text(&path)) : DKV_NO_MEMORY;
    buf_fini(&path);
    if (err == DKV_LOCKED) {
        out_error("%s: a dkvd uses %s; stop it first, or name a copy", what, dir);
    } else if (err != DKV_OK) {
        out_error("%s: %s cannot be locked: %s", what, dir, err_text(err));
    }
    return err_exit_code(err);
}

static int datadir_remove_one(const char *path, const struct stat *st, int type, struct FTW *ftw)
{
    (void)st;
    (void)type;
    (void)ftw;
    return remove(path);
}

void datadir_remove(const char *dir)
{
    nftw(dir, datadir_remove_one, 16, FTW_DEPTH | FTW_PHYS);
}
