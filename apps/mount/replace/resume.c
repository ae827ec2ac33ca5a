#include "apps/mount/replace/resume.h"

#include "apps/common/log.h"
#include "apps/common/os/file.h"
#include "apps/mount/replace/control.h"
#include "apps/mount/system/kernel.h"
#include "apps/mount/loop.h"
#include "apps/mount/machine.h"
#include "apps/mount/replace/save.h"
#include "apps/mount/replace/signals.h"
#include "apps/mount/replace/successor.h"
#include "core/base/mem.h"
#include "core/files/handover.h"

#include <commit.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#define VERSION DFS_VERSION DFS_COMMIT

static_assert(MOUNT_LOCK_REQUEST_BYTES == sizeof(struct fuse_in_header) + sizeof(struct fuse_lk_in), "FUSE_SETLKW");

struct handover {
    struct mount_state state;
    bool only_checks;
    struct dfs_why why;
    char *words; /* `options` points into them */
    struct mount_options options;
    struct lib_account account;
    struct mount *mount;
    int kernel;
    struct mount_attempt attempt;
    const char *old_version;
};

static bool is_intact(struct handover *handover)
{
    if (handover->state.invalid != NULL)
        dfs_why_set(&handover->why, "its field %s is missing or invalid", handover->state.invalid);
    return handover->state.invalid == NULL;
}

static bool check_format(struct handover *handover)
{
    const uint64_t format = mount_state_number(&handover->state, "format");

    if (format != MOUNT_STATE_FORMAT)
        dfs_why_set(&handover->why, "it has format %llu, but version " VERSION " reads format %d; remount instead",
                    (unsigned long long)format, MOUNT_STATE_FORMAT);
    return is_intact(handover) && format == MOUNT_STATE_FORMAT;
}

static bool load_options(struct handover *handover)
{
    size_t bytes;
    const char *words = mount_state_get(&handover->state, "options", &bytes);
    int count;

    handover->words = memcpy(dfs_alloc(bytes + 1), words, bytes + 1);
    char **argv = mount_split_words(handover->words, bytes, &count);

    /* A mount of 0.6 passes this option on under its former name. */
    for (int i = 0; i < count && strcmp(argv[i], "--") != 0; i++) {
        if (strcmp(argv[i], "--writeback") == 0)
            argv[i] = "--kernel-batching";
    }
    const bool is_valid = count > 0 && mount_options_read(&handover->options, count, argv) < 0;

    dfs_free(argv);
    (void)mount_state_require(&handover->state, "options", is_valid);
    return is_intact(handover);
}

static void load_process(struct handover *handover)
{
    struct mount_state *state = &handover->state;
    struct mount *mount = handover->mount;

    mount_state_copy(state, "program", mount->replace.program, sizeof mount->replace.program);
    if (mount_state_number(state, "trusts_root_only") != 0)
        dfs_file_trust_root_only();
    mount->ignores_hangup = mount_state_number(state, "ignores_hangup") != 0;
    mount->stage.folder = lib_copy_text(mount_state_text(state, "cache"));
    mount->stage.claim = (int)mount_state_number(state, "cache_lock");
    mount->stage.bytes = mount_state_number(state, "cache_bytes");
    mount->stage.mark = lib_copy_text(mount_state_text(state, "mark"));
    mount->stage.is_marked = mount_state_number(state, "is_marked") != 0;
    handover->old_version = mount_state_text(state, "version");
    handover->attempt.connection = (int)mount_state_number(state, "requester");
    handover->attempt.paused_at = mount_state_number(state, "paused_at");
    handover->attempt.longest_pause_ns = mount_state_number(state, "longest_pause_ns");
}

static void load_handlers(struct mount *mount, struct mount_state *state)
{
    mount_state_copy(state, "device", mount->device, sizeof mount->device);
    mount_state_copy(state, "covered", mount->covered, sizeof mount->covered);
    mount->numbers = mount_state_number(state, "commands");
    mount->caller = (uint32_t)mount_state_number(state, "caller");
    mount->is_posix = mount_state_number(state, "is_posix") != 0;
    mount->has_acls = (mount_state_number(state, "capabilities") & FUSE_CAP_POSIX_ACL) != 0;
    /* Programs that are walking a tree would take new numbers for other directories. */
    mount->shows_entries = !mount_state_has(state, "shows_entries") || mount_state_number(state, "shows_entries") != 0;
    mount->has_seen_direct = mount_state_number(state, "has_seen_direct") != 0;
    mount->root = (struct dfs_files_attributes){.node = DFS_NODE_ROOT, .kind = DFS_KIND_FOLDER, .links = 1};
    mount->root.entry = mount_state_number(state, "root_entry");
    mount->root.mode = (uint32_t)mount_state_number(state, "root_mode");
    mount->root.uid = (uint32_t)mount_state_number(state, "root_uid");
    mount->root.gid = (uint32_t)mount_state_number(state, "root_gid");
}

static bool load_machine(struct handover *handover)
{
    struct mount *mount = handover->mount;
    struct dfs_files_config config;
    char words[DFS_WORDS_BYTES_MAX] = "";
    size_t bytes;
    const uint8_t *machine = (const uint8_t *)mount_state_get(&handover->state, "machine", &bytes);
    /* The check also resolves the path, which might block, but the running mount still has the directory locked. */
    char *cache = mount_stage_path(&mount->stage);
    const enum dfs_status status = mount_machine_prepare(
        mount, &handover->account, handover->only_checks ? NULL : cache, mount->login.pems, &config, &handover->why);

    dfs_free(cache);
    if (status != DFS_OK || !is_intact(handover))
        return false;
    const struct dfs_env env = dfs_real_env(mount->real);

    if (!handover->only_checks)
        mount->files = dfs_files_restore(&config, &env, machine, bytes, words);
    if (handover->only_checks ? dfs_files_check(&config, machine, bytes, words) == DFS_OK : mount->files != NULL)
        return true;
    dfs_why_set(&handover->why, "%s", words);
    return false;
}

static bool is_request(const void *request, size_t bytes, uint32_t opcode)
{
    struct fuse_in_header header;

    if (bytes <= sizeof header || bytes > MOUNT_INIT_REQUEST_BYTES)
        return false;
    memcpy(&header, request, sizeof header);
    return header.opcode == opcode;
}

static bool load_kernel(struct handover *handover)
{
    struct mount_state *state = &handover->state;
    size_t bytes;
    const char *init = mount_state_get(state, "init", &bytes);

    handover->kernel = (int)mount_state_number(state, "kernel");
    (void)mount_state_require(state, "init", is_request(init, bytes, FUSE_INIT));
    if (!is_intact(handover) || mount_kernel_replay(handover->mount, init, bytes, &handover->why) != DFS_OK)
        return false;
    if (mount_state_number(state, "capabilities") == handover->mount->init.capabilities &&
        mount_state_number(state, "max_write") == MOUNT_TRANSFER_BYTES &&
        mount_state_number(state, "max_background") == MOUNT_BACKGROUND)
        return true;
    dfs_why_set(&handover->why, "version " VERSION " needs other FUSE options than the kernel has; remount instead");
    return false;
}

static bool load_lock_waits(struct handover *handover)
{
    struct mount_lock_wait wait;
    size_t bytes;
    const char *waits = mount_state_get(&handover->state, "lock_waits", &bytes);

    for (; bytes >= sizeof wait; bytes -= sizeof wait, waits += sizeof wait) {
        memcpy(&wait, waits, sizeof wait);
        if (!is_request(wait.request, sizeof wait.request, FUSE_SETLKW))
            break;
        mount_lock_resume(handover->mount, &wait);
    }
    (void)mount_state_require(&handover->state, "lock_waits", bytes == 0);
    return is_intact(handover);
}

/* Builds the whole mount, but neither steps its machine nor talks to the kernel. */
static bool load(struct handover *handover, int take_fd)
{
    mount_state_open(&handover->state, take_fd);
    if (!check_format(handover) || !load_options(handover))
        return false;
    handover->mount = mount_new(&handover->options, handover->options.mountpoint);
    handover->mount->phase = MOUNT_SERVING;
    load_process(handover);
    load_handlers(handover->mount, &handover->state);
    const bool has_login =
        mount_login_restore(&handover->mount->login, &handover->state, &handover->account, &handover->why);

    return is_intact(handover) && has_login && load_machine(handover) && load_kernel(handover) &&
           load_lock_waits(handover);
}

/* Without any cleanup, which would remove the cache directory and the mount. */
[[noreturn]] static void quit(int code)
{
    (void)fflush(stdout);
    dfs_log_flush();
    _exit(code);
}

[[noreturn]] void mount_handover_check(int fd)
{
    struct handover *handover = dfs_alloc_zero(sizeof *handover);

    handover->only_checks = true;
    /* A copy, so that no descriptor of the mount gets the number of a standard stream. */
    if (!load(handover, dup(fd)) || mount_threads_start(handover->mount, &handover->why) != DFS_OK) {
        (void)printf("%s\n", handover->why.text);
        quit(dfs_status_exit_code(DFS_REFUSED));
    }
    (void)printf(MOUNT_STATE_ACCEPTED);
    quit(0);
}

static bool take_descriptors(struct handover *handover)
{
    const struct mount *mount = handover->mount;

    if (dup3(handover->kernel, fuse_session_fd(mount->session), O_CLOEXEC) < 0) {
        dfs_why_set(&handover->why, "the connection to the kernel was not inherited");
        return false;
    }
    (void)close(handover->kernel);
    (void)fcntl(mount->stage.claim, F_SETFD, FD_CLOEXEC);
    (void)fcntl(mount->login.folder, F_SETFD, FD_CLOEXEC);
    return true;
}

#define REMOUNT_WORDS "remount to get ACLs and extended attributes, which the kernel cannot add to a running mount"

static void report(const struct handover *handover)
{
    const struct mount_attempt *attempt = &handover->attempt;
    const dfs_duration_ns pause_ns = dfs_time_max(attempt->longest_pause_ns, dfs_real_mono() - attempt->paused_at);
    const bool has_acls = handover->mount->has_acls;
    struct dfs_why message;

    dfs_why_set(&message, "replaced version %s with " VERSION "; calls paused for %llu ms%s", handover->old_version,
                (unsigned long long)(pause_ns / DFS_MILLISECONDS), has_acls ? "" : "; " REMOUNT_WORDS);
    dfs_log(has_acls ? DFS_LOG_INFO : DFS_LOG_WARNING, "replace", "%s", message.text);
    if (handover->options.writeback && !handover->options.has_mode)
        dfs_log(DFS_LOG_WARNING, "replace",
                "--kernel-batching keeps the private mode, whatever the cluster's mount_mode is; remount to follow it");
    mount_control_reply(attempt->connection, true, message.text);
}

int mount_handover_resume(int fd)
{
    struct handover *handover = dfs_alloc_zero(sizeof *handover);

    (void)prctl(PR_SET_NAME, "mount.dfs"); /* older kernels name it after the descriptor */
    if (!load(handover, fd) || !take_descriptors(handover) ||
        mount_threads_start(handover->mount, &handover->why) != DFS_OK) {
        dfs_log(DFS_LOG_ERROR, "replace", "cannot continue from the saved state: %s", handover->why.text);
        quit(dfs_status_exit_code(DFS_IO));
    }
    mount_machine_start(handover->mount, &handover->account);
    mount_signals_resume();
    mount_connect_fetch_space(handover->mount);
    mount_replace_listen(handover->mount);
    report(handover);
    lib_account_close(&handover->account);
    mount_state_close(&handover->state);
    const int rc = mount_serve(handover->mount);

    mount_options_close(&handover->options);
    dfs_free(handover->words);
    dfs_free(handover);
    return rc;
}
