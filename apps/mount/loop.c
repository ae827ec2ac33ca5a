#include "apps/mount/loop.h"

#include "apps/common/daemon/notify.h"
#include "apps/common/log.h"
#include "apps/common/os/waiting.h"
#include "apps/mount/early.h"
#include "apps/mount/system/kernel.h"
#include "apps/mount/machine.h"
#include "apps/mount/shutdown.h"
#include "core/base/mem.h"
#include "apps/mount/system/behind_flag.h"

#include <signal.h>
#include <stdio.h>

/* The loop looks at its login after this time, also when nothing happens. */
#define IDLE_MS 3600000

/* While it collects modified pages, it looks this often whether the kernel has more to write. */
#define DRAIN_MS 10

/* How often it looks at early requests, and at the progress of a replacement. */
#define CONNECT_MS 200
#define REPLACE_MS 1

/* With --bg, the start waits this long for the cluster, so that it can report a refusal. */
#define GRACE_NS (5 * DFS_SECONDS)

#define INTERRUPTED "interrupted by a signal before the cluster responded"

static int fail(enum dfs_status status, const char *words)
{
    (void)fprintf(stderr, "dfs: mount: %s: %s\n", dfs_status_name(status), words);
    return dfs_status_exit_code(status);
}

/* Returns how long the next poll may wait. */
static int prepare_poll(struct mount *mount)
{
    const int interrupts_ms = mount_interrupts_tend(mount);
    const bool awaits_writes = mount_invalidations_tend(mount) || mount->phase == MOUNT_DRAINED;

    if (mount->receiver.watch != NULL && mount_spin(&mount->spin, mount->real))
        return 0;
    if (mount->replace.attempt != NULL)
        return REPLACE_MS;
    if (mount->phase == MOUNT_CONNECTING)
        return CONNECT_MS;
    return awaits_writes ? DRAIN_MS : interrupts_ms >= 0 ? interrupts_ms : IDLE_MS;
}

static void poll_once(struct mount *mount)
{
    (void)dfs_real_poll(mount->real, prepare_poll(mount));
    mount_login_tend(&mount->login, mount->phase > MOUNT_SERVING);
    if (mount->phase == MOUNT_CONNECTING) {
        mount_connect_tend(mount);
        mount_early_tend(mount);
    }
    mount_replace_tend(mount);
    mount_shutdown_tend(mount);
}

static int start_machine(struct mount *mount, struct lib_account *account)
{
    struct dfs_files_config config;
    struct dfs_why why;
    const enum dfs_status status = mount_machine_prepare(mount, account, mount->stage.folder, NULL, &config, &why);

    if (status != DFS_OK)
        return fail(status, why.text);
    const struct dfs_env env = dfs_real_env(mount->real);

    mount->files = dfs_files_new(&config, &env);
    mount_login_open(&mount->login, account, mount->options->profile, mount->place);
    mount_machine_start(mount, account);
    mount_connect_tend(mount);
    return 0;
}

static int start(struct mount *mount)
{
    const struct dfs_connect_options from = {.size = sizeof from, .profile = mount->options->profile};
    struct dfs_fault fault;
    struct dfs_why why;

    if (mount_stage_open(&mount->stage, mount->options, mount->place, &why) != DFS_OK) {
        (void)fprintf(stderr, "dfs: mount: cannot use the cache directory: %s; specify another one with --cache\n",
                      why.text);
        return dfs_status_exit_code(DFS_IO);
    }
    struct lib_account *account = dfs_alloc(sizeof *account);
    const int rc = lib_account_open(account, &from, &fault) == DFS_OK ? start_machine(mount, account)
                                                                      : fail(fault.status, fault.words);

    lib_account_close(account);
    dfs_free(account);
    return rc;
}

/* FUSE does not negotiate extended attributes, but a kernel that offers ACLs passes them on. */
static int check_kernel(const struct mount *mount)
{
    if (mount->has_acls)
        return 0;
    if (mount->options->needs_acls)
        return fail(DFS_REFUSED, "--acl: this kernel's FUSE does not enforce ACLs; use Linux 4.9 or later");
    if (mount->options->needs_xattrs)
        return fail(DFS_REFUSED, "--xattrs: this kernel's FUSE may lack extended attributes; use Linux 4.9 or later");
    return 0;
}

/* Mounts, and waits for the kernel's first request. */
static int attach(struct mount *mount, const struct mount_caller *caller)
{
    struct dfs_why why;

    if (!caller->is_wanted())
        return fail(DFS_ABORTED, "mounting was cancelled, because the mount command exited before the mount was ready");
    enum dfs_status status = mount_kernel_attach(mount, &why);

    if (status == DFS_OK)
        status = mount_threads_start(mount, &why);
    if (status != DFS_OK)
        return fail(status, why.text);
    mount_behind_flag_remove(geteuid(), mount->device); /* of an earlier mount with this device number */
    mount_replace_listen(mount);
    while (mount->init.bytes == 0 && mount->phase != MOUNT_OVER)
        poll_once(mount);
    return check_kernel(mount);
}

static void report_ready(const struct mount_caller *caller, int code)
{
    caller->ready(code);
    dfs_notify("READY=1");
}

static void await_first_attempt(struct mount *mount, dfs_time_ns deadline)
{
    while (mount->phase == MOUNT_CONNECTING && mount->connect.status == DFS_OK && dfs_real_mono() < deadline)
        poll_once(mount);
}

/* Without --bg, the first failure is final. */
static int connect_then_mount(struct mount *mount, struct mount_options *options, const struct mount_caller *caller)
{
    struct dfs_waiting *waiting =
        dfs_waiting_start("dfs: mount: waiting for the auth or metadata server; see dfs status");

    await_first_attempt(mount, DFS_NEVER);
    dfs_waiting_stop(waiting);
    if (mount->phase == MOUNT_OVER)
        return fail(DFS_ABORTED, INTERRUPTED);
    if (mount->is_posix)
        mount_options_drop_writeback(options, "in the cluster's posix mode; to use it, add --no-posix");
    const int rc =
        mount->phase == MOUNT_SERVING ? attach(mount, caller) : fail(mount->connect.status, mount->connect.words);

    if (rc == 0 && mount->phase != MOUNT_OVER)
        report_ready(caller, 0);
    return rc;
}

static int mount_then_connect(struct mount *mount, const struct mount_caller *caller)
{
    const dfs_time_ns deadline = dfs_real_mono() + GRACE_NS;

    /* Until mount(8) returns and records _netdev, systemd takes the mount for a local one. If local-fs.target starts to
     * wait for it meanwhile, systemd 252 never finishes the boot. So the command must return right after mounting. */
    if (!mount->options->foreground)
        await_first_attempt(mount, deadline);
    int rc = mount->phase != MOUNT_OVER ? attach(mount, caller) : fail(DFS_ABORTED, INTERRUPTED);

    if (rc == 0)
        await_first_attempt(mount, deadline);
    if (rc != 0 || mount->phase == MOUNT_OVER)
        return rc;
    if (mount_connect_is_refused(mount)) {
        rc = fail(mount->connect.status, mount->connect.words);
        if (mount->options->foreground) /* only an exit can report it; the service manager retries */
            return rc;
    }
    if (mount->phase == MOUNT_CONNECTING) {
        (void)fprintf(stderr, "dfs: mount: %s is mounted but not connected; programs %s\n", mount->place,
                      rc != 0 ? "get errors until that is fixed" : "wait for the cluster");
        dfs_notify("STATUS=waiting for the cluster");
    }
    report_ready(caller, rc);
    while (mount->phase == MOUNT_CONNECTING)
        poll_once(mount);
    dfs_notify("STATUS=");
    return 0;
}

static void log_mode(const struct mount *mount)
{
    const char *option = mount->is_posix ? "--posix" : "--no-posix";

    dfs_log(DFS_LOG_INFO, "mode", "%s, from %s%s%s", mount->is_posix ? "posix" : "private",
            mount->options->has_mode ? option : "the cluster's setting mount_mode",
            mount->has_acls ? "; ACLs are enforced" : "; the kernel lacks ACLs, so modes omit what an ACL denies",
            dfs_files_writes_behind(mount->files) ? "; write-behind is on" : "");
}

static void log_start(const struct mount *mount, bool follows_loss)
{
    log_mode(mount);
    dfs_log(DFS_LOG_INFO, "mounted", "%s at %s", mount->options->source, mount->place);
    if (follows_loss)
        dfs_log(DFS_LOG_ERROR, "lost",
                "the previous mount here died while write-behind had unconfirmed changes; repeat the jobs that "
                "were running. A sync of any directory fails until the mount's top directory has been synced");
}

int mount_serve(struct mount *mount)
{
    const bool has_served = mount->phase != MOUNT_OVER;

    while (mount->phase != MOUNT_OVER)
        poll_once(mount);
    const int rc = mount->is_lost ? dfs_status_exit_code(DFS_IO) : 0;

    if (mount->keeps_place)
        dfs_log(DFS_LOG_INFO, "stopped", "programs get errors at %s until it is mounted again", mount->place);
    else
        dfs_log(DFS_LOG_INFO, "unmounted", "%s", mount->place);
    if (has_served) /* the exit code reports the rest */
        mount_stage_mark(&mount->stage, false);
    if (mount->is_flagged && !mount->is_lost)
        mount_behind_flag_remove(geteuid(), mount->device);
    mount_free(mount);
    return rc;
}

int mount_run(struct mount_options *options, const char *place, const struct mount_caller *caller)
{
    struct mount *mount = mount_new(options, place);
    struct sigaction hangup;

    mount->ignores_hangup = sigaction(SIGHUP, NULL, &hangup) == 0 && hangup.sa_handler == SIG_IGN;
    mount_replace_find_program(mount);
    int rc = start(mount);
    const bool follows_loss = mount->stage.is_marked;

    if (rc == 0)
        rc = options->mounts_first ? mount_then_connect(mount, caller) : connect_then_mount(mount, options, caller);
    if (rc == 0 && mount->phase != MOUNT_OVER)
        log_start(mount, follows_loss);
    if (rc == 0)
        return mount_serve(mount);
    const bool blocks = options->mounts_first && !mount->is_signalled && caller->is_wanted();

    mount->keeps_place = blocks || mount->covered[0] != '\0';
    mount_free(mount);
    if (blocks)
        mount_kernel_block(place);
    return rc;
}
