#include "apps/csi/probe.h"

#include "apps/csi/call.h"
#include "core/base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/openat2.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define WAIT_S 10
#define ABANDONED_MAX 64 /* threads that still wait for a mount */

struct probe {
    char mount[PATH_MAX];
    char relative[PATH_MAX];
    struct csi_probed probed;
    bool syncs;
    int error;
    enum { RUNNING, DONE, ABANDONED } state; /* the thread frees an abandoned one */
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t finished = PTHREAD_COND_INITIALIZER;
static unsigned abandoned;

static int open_below(const char *mount, const char *relative, bool syncs, struct csi_probed *ret_probed)
{
    const int flags = (syncs ? O_RDONLY : O_PATH) | O_DIRECTORY | O_CLOEXEC;
    const struct open_how how = {.flags = (unsigned)flags,
                                 .resolve = RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS | RESOLVE_NO_XDEV};
    const int top = open(mount, O_PATH | O_DIRECTORY | O_CLOEXEC);

    if (top < 0)
        return errno;
    ret_probed->fd = (int)syscall(SYS_openat2, top, relative, &how, sizeof how);
    /* Unlike a lookup, these are never answered from the kernel's cache, so they find a dead mount. */
    const bool is_done =
        ret_probed->fd >= 0 && (syncs ? fsync(ret_probed->fd) : fstatvfs(ret_probed->fd, &ret_probed->space)) == 0;
    const int error = is_done ? 0 : errno;

    if (error != 0 && ret_probed->fd >= 0)
        (void)close(ret_probed->fd);
    (void)close(top);
    return error;
}

static void *run(void *arg)
{
    struct probe *probe = arg;

    probe->error = open_below(probe->mount, probe->relative, probe->syncs, &probe->probed);
    (void)pthread_mutex_lock(&lock);
    const bool is_abandoned = probe->state == ABANDONED;

    abandoned -= is_abandoned;
    probe->state = DONE;
    (void)pthread_cond_broadcast(&finished);
    (void)pthread_mutex_unlock(&lock);
    if (is_abandoned && probe->error == 0)
        (void)close(probe->probed.fd);
    if (is_abandoned)
        dfs_free(probe);
    return NULL;
}

static int open_in_time(const char *mount, const char *relative, bool syncs, struct csi_probed *ret_probed)
{
    struct probe *probe = dfs_alloc_zero(sizeof *probe);
    struct timespec until;
    int error = ETIMEDOUT;

    (void)snprintf(probe->mount, sizeof probe->mount, "%s", mount);
    (void)snprintf(probe->relative, sizeof probe->relative, "%s", relative);
    probe->syncs = syncs;
    (void)clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_sec += WAIT_S;
    (void)pthread_mutex_lock(&lock);
    const bool has_started = abandoned < ABANDONED_MAX && csi_detach(run, probe);

    while (has_started && probe->state == RUNNING &&
           pthread_cond_clockwait(&finished, &lock, CLOCK_MONOTONIC, &until) == 0)
        continue;
    if (probe->state == DONE) {
        *ret_probed = probe->probed;
        error = probe->error;
    }
    if (has_started && probe->state == RUNNING) {
        probe->state = ABANDONED;
        abandoned++;
    } else {
        dfs_free(probe);
    }
    (void)pthread_mutex_unlock(&lock);
    return error;
}

int csi_probe(const char *mount, const char *relative, struct csi_probed *ret_probed)
{
    return open_in_time(mount, relative, false, ret_probed);
}

int csi_probe_sync(const char *directory)
{
    struct csi_probed probed = {.fd = -1};
    const int error = open_in_time(directory, ".", true, &probed);

    if (error == 0)
        (void)close(probed.fd);
    return error;
}
