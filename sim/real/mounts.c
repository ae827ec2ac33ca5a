#include "sim/real/mounts.h"

#include "core/base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

/* After the verdict, a mount has nothing left that is worth a longer wait. */
#define STOP_LIMIT_NS (10 * DFS_SECONDS)

uint32_t sim_real_mounts_used(const struct sim_scenario *scenario)
{
    for (size_t i = 0; i < scenario->works_count; i++) {
        const struct sim_work *work = &scenario->works[i];

        for (unsigned kind = SIM_OP_PROGRAMS; kind < SIM_OP_COUNT; kind++) {
            if (work->is_mix ? work->weights[kind] > 0 : work->kind == kind)
                return sim_scenario_mounts(scenario);
        }
    }
    return 0;
}

void sim_real_mount_path(const struct sim_real_site *site, uint32_t number, char path[SIM_REAL_PATH_BYTES])
{
    sim_real_path(site, path, "mount-%u", number + 1);
}

static void log_path(const struct sim_real_site *site, uint32_t number, char path[SIM_REAL_PATH_BYTES])
{
    sim_real_path(site, path, "mount-%u.log", number + 1);
}

/* AT_STATX_DONT_SYNC sends no request to the mount process, which may be dead or hanging. */
static bool is_mounted(const struct sim_real_site *site, uint32_t number)
{
    char path[SIM_REAL_PATH_BYTES];
    struct statx inner;
    struct statx outer;

    sim_real_mount_path(site, number, path);
    return statx(AT_FDCWD, path, AT_STATX_DONT_SYNC, 0, &inner) == 0 && statx(AT_FDCWD, site->top, 0, 0, &outer) == 0 &&
           (inner.stx_dev_major != outer.stx_dev_major || inner.stx_dev_minor != outer.stx_dev_minor);
}

enum dfs_status sim_real_mounts_init(struct sim_real_mounts *mounts, const struct sim_real_site *site,
                                     const struct sim_scenario *scenario, struct dfs_why *ret_why)
{
    const uint32_t used = sim_real_mounts_used(scenario);

    *mounts = (struct sim_real_mounts){.site = site,
                                       .has_timed_commits = scenario->cluster.mount.timed_commit,
                                       .posix = (uint32_t)scenario->cluster.mount.posix,
                                       .is_hard = scenario->cluster.mount.hard,
                                       .count = used == 0 ? 0 : used + 1};
    if (used == 0 || access("/dev/fuse", R_OK | W_OK) == 0)
        return DFS_OK;
    dfs_why_set(ret_why, "--real needs FUSE for the mounts of this scenario: /dev/fuse: %s", strerror(errno));
    return DFS_IO;
}

static const char *last_line(char *text, size_t count)
{
    if (count == 0)
        return "no output";
    if (text[count - 1] == '\n')
        text[count - 1] = '\0';
    const char *newline = strrchr(text, '\n');

    return newline == NULL ? text : newline + 1;
}

bool sim_real_mounts_reap(struct sim_real_mounts *mounts, struct dfs_why *ret_why)
{
    for (uint32_t i = 0; i < mounts->count; i++) {
        char path[SIM_REAL_PATH_BYTES];
        size_t count;
        int status;

        if (mounts->pids[i] == 0 || waitpid(mounts->pids[i], &status, WNOHANG) <= 0)
            continue;
        mounts->pids[i] = 0;
        log_path(mounts->site, i, path);
        char *log = sim_real_slurp(path, &count);

        dfs_why_set(ret_why, "mount %u exited with %s %d: %s", i + 1, WIFEXITED(status) ? "code" : "signal",
                    WIFEXITED(status) ? WEXITSTATUS(status) : WTERMSIG(status), last_line(log, count));
        dfs_free(log);
        return true;
    }
    return false;
}

static bool start(struct sim_real_mounts *mounts, uint32_t number, struct dfs_why *ret_why)
{
    const struct sim_real_site *site = mounts->site;
    const dfs_time_ns end = sim_real_now(site) + SIM_REAL_COMMAND_LIMIT_NS;
    const char *timed = mounts->has_timed_commits ? "all" : "appends";
    const char *outage = mounts->is_hard ? "--hard" : "--soft";
    char path[SIM_REAL_PATH_BYTES];
    char cache[SIM_REAL_PATH_BYTES];
    char log[SIM_REAL_PATH_BYTES];
    const char *words[] = {
        "dfs", "mount",          path,  "--foreground", "--cache",
        cache, "--timed-commit", timed, outage,         number < mounts->posix ? "--posix" : "--no-posix",
        NULL};

    sim_real_mount_path(site, number, path);
    sim_real_path(site, cache, "cache-%u", number + 1);
    log_path(site, number, log);
    const pid_t pid = mkdir(path, 0700) == 0 ? sim_real_start(site, words, (struct sim_real_output){.err = log}) : -1;

    if (pid < 0) {
        dfs_why_set(ret_why, "cannot start mount %u: %s", number + 1, strerror(errno));
        return false;
    }
    mounts->pids[number] = pid;
    while (!is_mounted(site, number)) {
        if (sim_real_mounts_reap(mounts, ret_why))
            return false;
        if (sim_real_now(site) > end) {
            dfs_why_set(ret_why, "cannot start mount %u: timed out", number + 1);
            return false;
        }
        sim_real_wait_tick();
    }
    return true;
}

enum dfs_status sim_real_mounts_up(struct sim_real_mounts *mounts, struct dfs_why *ret_why)
{
    for (uint32_t i = 0; i < mounts->count; i++) {
        if (!start(mounts, i, ret_why)) {
            sim_real_mounts_down(mounts);
            return DFS_IO;
        }
    }
    return DFS_OK;
}

/* MNT_FORCE also aborts the calls in progress. Users other than root need fusermount3. */
static void detach(const struct sim_real_site *site, uint32_t number)
{
    char program[] = "fusermount3";
    char options[] = "-uqz";
    char path[SIM_REAL_PATH_BYTES];
    char *const argv[] = {program, options, path, NULL};
    pid_t pid;

    sim_real_mount_path(site, number, path);
    if (umount2(path, MNT_FORCE | MNT_DETACH | UMOUNT_NOFOLLOW) != 0 && errno == EPERM &&
        posix_spawnp(&pid, program, NULL, NULL, argv, environ) == 0)
        (void)sim_real_finish(pid, SIM_REAL_COMMAND_LIMIT_NS);
}

void sim_real_mounts_down(struct sim_real_mounts *mounts)
{
    for (uint32_t i = 0; i < mounts->count; i++) {
        detach(mounts->site, i);
        if (mounts->pids[i] == 0)
            continue;
        (void)kill(mounts->pids[i], SIGTERM);
        (void)sim_real_finish(mounts->pids[i], STOP_LIMIT_NS);
        mounts->pids[i] = 0;
    }
}
