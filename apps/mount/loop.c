/* One mount from its begin to its end: the machine, the session with the kernel, and what signals do. */
#include "apps/mount/mount.h"

#include "apps/common/log.h"
#include "apps/common/daemon/config.h"
#include "apps/common/daemon/notify.h"
#include "apps/common/os/waiting.h"
#include "apps/lib/account.h"
#include "apps/mount/place.h"
#include "core/base/hash.h"
#include "core/base/mem.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* How long attributes are cached without a lease, here and in the kernel. */
#define KEEP_NS DFS_SECONDS

/* The loop looks at its login after this time, also when nothing happens. */
#define IDLE_MS 3600000

/* While it collects modified pages, it looks this often whether the kernel has more to write. */
#define DRAIN_MS 10

/* Words -------------------------------------------------------------------------------------------------------------- */

static int fail(enum dfs_status status, const char *words)
{
    (void)fprintf(stderr, "dfs: mount: %s: %s\n", dfs_status_name(status), words);
    return dfs_status_exit_code(status);
}

static void on_log(void *ctx, enum dfs_real_level level, const char *text)
{
    (void)ctx;
    dfs_log((enum dfs_log_level)level, "host", "%s", text);
}

static void poll_once(struct mount *mount)
{
    const int interrupts_ms = mount_interrupts_tend(mount);
    const int wait_ms = mount_invalidations_tend(mount) || mount->is_drained ? DRAIN_MS : interrupts_ms;

    if (mount->receiver.watch != NULL && mount_spin(&mount->spin, mount->real))
        (void)dfs_real_poll(mount->real, 0);
    else
        (void)dfs_real_poll(mount->real, wait_ms >= 0 ? wait_ms : IDLE_MS);
    mount_login_tend(&mount->login, mount->is_ending);
}

/* The end ------------------------------------------------------------------------------------------------------------ */

static void on_stored(struct mount_call *call, const struct dfs_files_result *result)
{
    if (result->status != DFS_OK) {
        dfs_log(DFS_LOG_ERROR, "lost", "some written data could not be stored: %s", result->words);
        call->mount->is_lost = true;
    }
    call->mount->is_over = true;
}

/* Up to Linux 6.12 at least, an invalidation does not wait for WRITEs that were queued earlier. The kernel releases
 * those as others are answered, so it has none left once all are answered and nothing more can be read. */
static void stop_when_drained(struct mount *mount)
{
    if (!mount->is_drained || mount->is_over || mount_calls_are_writing(mount) || !mount_receiver_is_idle(mount))
        return;
    const uint64_t unstored = dfs_files_unstored_bytes(mount->files);

    mount->is_drained = false;
    if (unstored > 0)
        dfs_log(DFS_LOG_INFO, "storing", "%llu bytes of written data remain to be uploaded",
                (unsigned long long)unstored);
    mount_call_start(mount_call_new(mount, NULL, on_stored), DFS_FILES_STOP, NULL);
}

static void on_drained(struct mount_call *call, const struct dfs_files_result *result)
{
    (void)result;
    call->mount->is_drained = true;
}

void mount_end(struct mount *mount)
{
    if (mount->is_ending)
        return;
    mount->is_ending = true;
    dfs_notify("STOPPING=1");
    mount_call_start(mount_call_new(mount, NULL, on_drained), DFS_FILES_DRAIN, NULL);
}

/* false: somebody else has unmounted it, and something else may be there. */
static bool is_there(const struct mount *mount)
{
    struct mount_entry entry;

    return mount_find(mount->place, &entry) && strcmp(entry.device, mount->device) == 0;
}

/* In a thread of its own, because the kernel may send requests meanwhile. */
static void *detach(void *ctx)
{
    const struct mount *mount = ctx;
    struct dfs_why why;

    if (is_there(mount) && mount_unmount(mount->place, true, &why) != DFS_OK)
        dfs_log(DFS_LOG_WARNING, "unmount", "%s", why.text);
    return NULL;
}

static bool may_have_unstored_changes(const struct mount *mount)
{
    return mount->options->writes_behind || dfs_files_unstored_bytes(mount->files) > 0 ||
           dfs_files_has_kernel_writes(mount->files);
}

/* The first signal ends in order, the second at once. */
static void on_signal(void *ctx, int number)
{
    struct mount *mount = ctx;

    if (mount->is_over || (number == SIGHUP && mount->ignores_hangup))
        return;
    if (mount->is_signalled && may_have_unstored_changes(mount)) {
        dfs_log(DFS_LOG_ERROR, "lost", "stopped by a second signal; any changes that were not stored yet are lost");
        mount->is_lost = true;
    }
    if (mount->is_signalled || !mount->is_answering) {
        mount->is_ending = true;
        mount->is_over = true;
    } else if (!mount->is_ending) {
        mount->has_detacher = pthread_create(&mount->detacher, NULL, detach, mount) == 0;
        mount_end(mount);
    }
    mount->is_signalled = true;
}

/* The first question ------------------------------------------------------------------------------------------------- */

struct first_answer {
    bool is_here;
    enum dfs_status status;
    char words[DFS_WORDS_BYTES_MAX];
    bool is_posix;
    bool has_acls;
};

static void take_first(struct mount_call *call, const struct dfs_files_result *result)
{
    struct first_answer *answer = call->ctx;

    answer->is_here = true;
    answer->status = result->status;
    (void)snprintf(answer->words, sizeof answer->words, "%s", result->words);
    answer->is_posix = result->is_posix;
    answer->has_acls = result->has_acls;
}

/* Waits for the answer to a command, or for a signal. */
static void ask(struct mount *mount, enum dfs_files_command code, const void *argument, struct first_answer *ret_answer)
{
    struct mount_call *call = mount_call_new(mount, NULL, take_first);
    struct dfs_waiting *waiting =
        dfs_waiting_start("dfs: mount: waiting for the auth or metadata server; see dfs status");

    *ret_answer =
        (struct first_answer){.status = DFS_ABORTED, .words = "interrupted by a signal before the cluster responded"};
    call->ctx = ret_answer;
    mount_call_start(call, code, argument);
    while (!ret_answer->is_here && !mount->is_over)
        poll_once(mount);
    dfs_waiting_stop(waiting);
}

/* Asks for the folder that is to be mounted. So people hear at once of a cluster that is away, a login that has ended, and a folder that is not there. */
static int ask_for_root(struct mount *mount)
{
    const struct dfs_quoted folder = dfs_quote_text(mount->options->folder);
    const struct dfs_files_node root = {.node = DFS_NODE_ROOT};
    struct first_answer answer;
    char words[DFS_WORDS_BYTES_MAX];

    ask(mount, DFS_FILES_GET_ATTRIBUTES, &root, &answer);
    if (answer.status == DFS_OK)
        return 0;
    if (answer.status == DFS_NOT_FOUND)
        (void)snprintf(words, sizeof words, "directory \"%s\" does not exist; create it with: dfs mkdir -p %s",
                       folder.text, folder.text);
    else if (answer.status == DFS_NOT_A_FOLDER)
        (void)snprintf(words, sizeof words, "\"%s\" is a file in the cluster, not a directory", folder.text);
    else
        (void)snprintf(words, sizeof words, "%s", answer.words);
    return fail(answer.status, words);
}

static int adopt_defaults(struct mount *mount)
{
    struct first_answer answer;

    ask(mount, DFS_FILES_ADOPT_DEFAULTS, NULL, &answer);
    if (answer.status != DFS_OK)
        return fail(answer.status, answer.words);
    mount->is_posix = answer.is_posix;
    mount->has_acls = answer.has_acls;
    return 0;
}

static void log_mode(const struct mount *mount)
{
    const char *option = mount->is_posix ? "--posix" : "--no-posix";

    dfs_log(DFS_LOG_INFO, "mode", "%s, from %s%s", mount->is_posix ? "posix" : "default",
            mount->options->has_mode ? option : "the cluster's setting mount_mode",
            mount->has_acls ? "; ACLs are enforced" : "");
}

static void take_space(struct mount_call *call, const struct dfs_files_result *result)
{
    (void)call;
    (void)result;
}

/* The machine remembers the answer, so that `df` has one also when metadata is away from now on. */
static void ask_for_space(struct mount *mount)
{
    mount_call_start(mount_call_new(mount, NULL, take_space), DFS_FILES_SPACE, NULL);
}

/* The kernel ----------------------------------------------------------------------------------------------------------- */

/* In /proc/mounts: "dfs:/albums /mnt/albums fuse.dfs ...". */
static char *session_options(const struct mount_options *options)
{
    const char *kernel = options->kernel.bytes != NULL ? options->kernel.bytes : "";
    struct dfs_conf_text text = {0};
    char *list = NULL;

    dfs_conf_text_add(&text, "fsname=%s", options->source);
    (void)fuse_opt_add_opt_escaped(&list, text.bytes);
    dfs_conf_text_close(&text);
    /* Whoever lets others in wants the modes of files to hold for them. */
    dfs_conf_text_add(&text, "subtype=dfs%s%s%s%s", options->read_only ? ",ro" : "",
                      geteuid() == 0 ? ",allow_other" : "",
                      geteuid() == 0 || strstr(kernel, "allow_") != NULL ? ",default_permissions" : "", kernel);
    if (options->writes_behind)
        dfs_conf_text_add(&text, MOUNT_WRITE_BEHIND_MARK "%u", (unsigned)MOUNT_TRANSFER_BYTES);
    (void)fuse_opt_add_opt(&list, text.bytes);
    dfs_conf_text_close(&text);
    return list;
}

static int open_session(struct mount *mount)
{
    char *list = session_options(mount->options);
    char *argv[] = {"mount.dfs", "-o", list, NULL};
    struct fuse_args arguments = FUSE_ARGS_INIT(3, argv);
    const struct fuse_lowlevel_ops requests = mount_requests(mount);

    mount->session = fuse_session_new(&arguments, &requests, sizeof requests, mount);
    fuse_opt_free_args(&arguments);
    free(list);
    return mount->session != NULL ? 0
                                  : fail(DFS_BAD_USAGE, "libfuse rejected the mount options; see the message above");
}

static int attach(struct mount *mount, const struct mount_caller *caller)
{
    struct mount_entry entry;
    int rc = open_session(mount);

    if (rc != 0)
        return rc;
    if (!caller->is_wanted())
        return fail(DFS_ABORTED, "mounting was cancelled, because the mount command exited before the mount was ready");
    if (fuse_session_mount(mount->session, mount->place) != 0)
        return fail(DFS_DENIED, "the FUSE mount failed; see the message above");
    if (mount_find(mount->place, &entry))
        memcpy(mount->device, entry.device, sizeof mount->device);
    int error = mount_invalidator_open(mount);
    char words[DFS_WHY_BYTES];

    if (error == 0)
        error = mount_receiver_start(mount);
    if (error == 0)
        return 0;
    (void)snprintf(words, sizeof words, "cannot create a thread for FUSE requests: %s", strerror(error));
    return fail(DFS_IO, words);
}

/* A mount that the kernel has cut off, as umount -f does, may still be there. Programs would only get errors from it. */
static void remove_rest(const struct mount *mount)
{
    struct dfs_why why;

    if (mount->device[0] != '\0' && is_there(mount) && mount_is_dead(mount->place))
        (void)!mount_unmount(mount->place, true, &why);
}

/* All ------------------------------------------------------------------------------------------------------------------ */

static int serve(struct mount *mount, const struct mount_caller *caller)
{
    const bool follows_loss = mount->stage.is_marked;
    bool is_told = false;
    int rc = ask_for_root(mount);

    if (rc == 0)
        rc = adopt_defaults(mount);
    if (rc == 0) {
        ask_for_space(mount);
        rc = attach(mount, caller);
    }
    while (rc == 0 && !mount->is_over) {
        if (mount->is_answering && !is_told) {
            is_told = true;
            caller->ready();
            dfs_notify("READY=1");
            log_mode(mount);
            dfs_log(DFS_LOG_INFO, "mounted", "%s at %s", mount->options->source, mount->place);
            if (follows_loss)
                dfs_log(DFS_LOG_ERROR, "lost",
                        "the previous mount here died while write-behind had unconfirmed changes; repeat the jobs that "
                        "were running. The next sync of a directory fails");
        }
        poll_once(mount);
        stop_when_drained(mount);
    }
    if (rc == 0)
        dfs_log(DFS_LOG_INFO, "unmounted", "%s", mount->place);
    return rc;
}

static void on_answer(void *ctx, uint64_t id, const void *answer)
{
    const struct dfs_files_result *result = answer;
    struct mount *mount = ctx;

    if (lib_keeper_on_answer(&mount->login.keeper, id, answer))
        return;
    if (id == DFS_FILES_INVALIDATE)
        mount_invalidate(mount, result);
    else if (id == DFS_FILES_EVICT)
        mount_evict(mount, result->attributes.node, result->text);
    else
        mount_on_answer(mount, id, result);
}

static int make_host(struct mount *mount, const struct lib_account *account)
{
    struct dfs_real_config host;
    char words[DFS_WORDS_BYTES_MAX] = "";
    enum dfs_status status;

    dfs_real_config_init(&host);
    lib_account_host(account, &host);
    host.disk_directory = mount->stage.folder;
    host.ctx = mount;
    host.answer = on_answer;
    host.log = on_log;
    host.signal = on_signal;
    status = dfs_real_new(&host, words, &mount->real);
    return status == DFS_OK ? 0 : fail(status, words);
}

static int make_machine(struct mount *mount, const struct lib_account *account)
{
    const struct mount_options *options = mount->options;
    struct dfs_files_config config = {.root = options->folder,
                                      .durability = (enum dfs_durability)options->durability,
                                      .outage = (enum dfs_files_outage)options->outage,
                                      .stage_bytes = mount->stage.bytes,
                                      .uid = (uint32_t)options->uid,
                                      .gid = (uint32_t)options->gid,
                                      .keep_ns = KEEP_NS,
                                      .is_mount = true,
                                      .is_posix = options->is_posix,
                                      .adopts_mode = !options->has_mode,
                                      .has_acls = options->has_acls,
                                      .has_writeback_cache = options->writeback,
                                      .commits_all_by_time = options->commits_all_by_time,
                                      .writes_behind = options->writes_behind,
                                      .follows_loss = mount->stage.is_marked,
                                      .cached_names = options->cached_names};
    struct dfs_fault fault;
    struct dfs_env env;

    if (lib_account_client(account, mount->real, &config.client, &fault) != DFS_OK)
        return fail(fault.status, fault.words);
    mount->cluster_hash = dfs_hash64(0, account->map_key.cluster, strlen(account->map_key.cluster));
    (void)gethostname(config.host, sizeof config.host - 1);
    config.memory_bytes = config.client.pool_bytes;
    mount_receiver_init(mount, 2 * config.memory_bytes);
    env = dfs_real_env(mount->real);
    mount->files = dfs_files_new(&config, &env);
    return 0;
}

static dfs_time_ns step(void *ctx, const struct dfs_event *event)
{
    struct mount *mount = ctx;
    const dfs_time_ns due = dfs_files_step(mount->files, event);

    mount_stage_mark(&mount->stage, dfs_files_has_unconfirmed(mount->files));
    return due;
}

/* Starts the machine, which knows all it needs of the account then. */
static int start(struct mount *mount)
{
    const struct dfs_connect_options from = {.size = sizeof from, .profile = mount->options->profile};
    struct lib_account *account = dfs_alloc(sizeof *account);
    struct dfs_fault fault;
    int rc = 0;

    if (lib_account_open(account, &from, &fault) != DFS_OK)
        rc = fail(fault.status, fault.words);
    if (rc == 0)
        rc = make_host(mount, account);
    if (rc == 0)
        rc = make_machine(mount, account);
    if (rc == 0) {
        dfs_real_start(mount->real, step, mount);
        mount_login_open(&mount->login, account, mount->options->profile, mount->real, &mount->numbers);
    }
    lib_account_close(account);
    dfs_free(account);
    return rc;
}

static void close_all(struct mount *mount)
{
    mount->is_ending = true;
    mount->is_over = true;
    mount_receiver_stop(mount);
    if (mount->files != NULL) {
        dfs_real_end(mount->real);
        mount_calls_abort(mount);
        mount_invalidator_close(mount);
        dfs_files_free(mount->files);
        mount_receiver_close(mount);
    }
    if (mount->session != NULL)
        fuse_session_destroy(mount->session); /* which wakes the thread that detaches */
    if (mount->has_detacher)
        (void)pthread_join(mount->detacher, NULL);
    remove_rest(mount);
    mount_login_close(&mount->login);
    dfs_real_free(mount->real);
    mount_stage_close(&mount->stage);
    dfs_map_close(&mount->calls);
}

int mount_run(const struct mount_options *options, const char *place, const struct mount_caller *caller)
{
    struct mount *mount = dfs_alloc_zero(sizeof *mount);
    struct sigaction hangup;
    struct dfs_why why;
    int rc;

    mount->options = options;
    mount->place = place;
    mount->ignores_hangup = sigaction(SIGHUP, NULL, &hangup) == 0 && hangup.sa_handler == SIG_IGN;
    mount_calls_init(mount);
    if (mount_stage_open(&mount->stage, options, place, &why) != DFS_OK) {
        (void)fprintf(stderr, "dfs: mount: cannot use the cache directory: %s; specify another one with --cache\n",
                      why.text);
        rc = dfs_status_exit_code(DFS_IO);
    } else {
        rc = start(mount);
    }
    if (rc == 0)
        rc = serve(mount, caller);
    if (rc == 0) /* the exit code reports the rest */
        mount_stage_mark(&mount->stage, false);
    if (rc == 0 && mount->is_lost)
        rc = dfs_status_exit_code(DFS_IO);
    close_all(mount);
    dfs_free(mount);
    return rc;
}
