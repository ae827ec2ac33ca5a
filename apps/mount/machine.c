#include "apps/mount/machine.h"

#include "apps/mount/system/processes.h"
#include "apps/common/log.h"
#include "apps/mount/early.h"
#include "apps/mount/system/kernel.h"
#include "apps/mount/shutdown.h"
#include "core/base/hash.h"
#include "core/base/mem.h"
#include "apps/mount/system/behind_flag.h"

#include <string.h>
#include <unistd.h>

/* How long attributes are cached without a lease, here and in the kernel. */
#define KEEP_NS DFS_SECONDS

struct mount *mount_new(const struct mount_options *options, const char *place)
{
    struct mount *mount = dfs_alloc_zero(sizeof *mount);

    mount->options = options;
    mount->place = place;
    mount->has_acls = true;
    dfs_list_init(&mount->connect.early);
    mount_calls_init(mount);
    return mount;
}

static void on_log(void *ctx, enum dfs_real_level level, const char *text)
{
    (void)ctx;
    dfs_log((enum dfs_log_level)level, "host", "%s", text);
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

static enum dfs_status make_host(struct mount *mount, const struct lib_account *account, const char *directory,
                                 char *const pems[MOUNT_PEMS], struct dfs_why *ret_why)
{
    struct dfs_real_config host;
    char words[DFS_WORDS_BYTES_MAX] = "";

    dfs_real_config_init(&host);
    lib_account_host(account, &host);
    if (pems != NULL) {
        host.ca = (struct dfs_real_pem){.text = pems[MOUNT_PEM_CA]};
        host.certificate = (struct dfs_real_pem){.text = pems[MOUNT_PEM_CERTIFICATE]};
        host.key = (struct dfs_real_pem){.text = pems[MOUNT_PEM_KEY]};
    }
    host.disk_directory = directory;
    host.ctx = mount;
    host.answer = on_answer;
    host.log = on_log;
    host.signal = mount_on_signal;
    const enum dfs_status status = dfs_real_new(&host, words, &mount->real);

    if (status != DFS_OK)
        dfs_why_set(ret_why, "%s", words);
    return status;
}

static struct dfs_files_config config_of(struct mount *mount)
{
    const struct mount_options *options = mount->options;

    return (struct dfs_files_config){.root = options->folder,
                                     .durability = (enum dfs_durability)options->durability,
                                     .outage = (enum dfs_files_outage)options->outage,
                                     .stage_bytes = mount->stage.bytes,
                                     .cache_name = mount->stage.folder,
                                     .uid = (uint32_t)options->uid,
                                     .gid = (uint32_t)options->gid,
                                     .keep_ns = KEEP_NS,
                                     .is_mount = true,
                                     .is_posix = options->is_posix,
                                     .adopts_mode = !options->has_mode,
                                     .has_acls = mount->has_acls,
                                     .squashes_root = options->squashes_root,
                                     .has_writeback_cache = options->writeback,
                                     .commits_all_by_time = options->commits_all_by_time,
                                     .writes_behind = options->writes_behind,
                                     .adopts_write_behind = !options->declines_write_behind,
                                     .follows_loss = mount->stage.is_marked,
                                     .cached_names = options->cached_names,
                                     .processes = {mount, mount_process_examine, mount_process_has_open}};
}

enum dfs_status mount_machine_prepare(struct mount *mount, const struct lib_account *account, const char *directory,
                                      char *const pems[MOUNT_PEMS], struct dfs_files_config *config,
                                      struct dfs_why *ret_why)
{
    const enum dfs_status status = make_host(mount, account, directory, pems, ret_why);
    struct dfs_fault fault;

    if (status != DFS_OK)
        return status;
    *config = config_of(mount);
    if (lib_account_client(account, mount->real, &config->client, &fault) != DFS_OK) {
        dfs_why_set(ret_why, "%s", fault.words);
        return fault.status;
    }
    (void)gethostname(config->host, sizeof config->host - 1);
    config->memory_bytes = config->client.pool_bytes;
    /* The loop would wait for itself if it wrote the record through its own mount. */
    if (directory != NULL && !mount->stage.is_hidden)
        config->predecessor = mount_predecessor_open(&mount->predecessor, mount->stage.folder);
    mount->cluster_hash = lib_account_cluster(account);
    mount->connect.soft_timeout_ns = config->client.give_up_after_ns;
    mount_receiver_init(mount, 2 * config->memory_bytes);
    return DFS_OK;
}

static dfs_time_ns step(void *ctx, const struct dfs_event *event)
{
    struct mount *mount = ctx;
    const dfs_time_ns due = dfs_files_step(mount->files, event);

    if (!mount->is_flagged && !mount->options->writes_behind && dfs_files_has_unconfirmed(mount->files) &&
        mount->device[0] != '\0') {
        mount_behind_flag_set(geteuid(), mount->device);
        mount->is_flagged = true;
    }
    if (mount->phase == MOUNT_SERVING && !mount->is_posix && dfs_files_is_posix(mount->files)) {
        mount->is_posix = true;
        dfs_log(DFS_LOG_INFO, "mode", "posix, from the cluster's setting mount_mode; the private mode has ended");
    }
    mount_stage_mark(&mount->stage, dfs_files_has_unconfirmed(mount->files));
    mount_predecessor_record(&mount->predecessor, dfs_files_session_to_record(mount->files), event->mono);
    return due;
}

void mount_machine_start(struct mount *mount, const struct lib_account *account)
{
    dfs_real_start(mount->real, step, mount);
    mount_login_start(&mount->login, account, mount->real, &mount->numbers);
}

enum dfs_status mount_threads_start(struct mount *mount, struct dfs_why *ret_why)
{
    int error = mount_invalidator_open(mount);

    if (error == 0)
        error = mount_receiver_start(mount);
    if (error != 0)
        dfs_why_set(ret_why, "cannot create a thread for FUSE requests: %s", strerror(error));
    return error == 0 ? DFS_OK : DFS_IO;
}

void mount_free(struct mount *mount)
{
    mount->phase = MOUNT_OVER;
    mount_replace_close(mount);
    mount_early_tend(mount);
    mount_receiver_stop(mount);
    if (mount->files != NULL) {
        dfs_real_end(mount->real);
        mount_calls_abort(mount);
        mount_invalidator_close(mount);
        dfs_files_free(mount->files);
        dfs_free(mount->processes);
        mount_receiver_close(mount);
    }
    if (mount->session != NULL)
        fuse_session_destroy(mount->session); /* which wakes the thread that detaches */
    if (mount->has_detacher)
        (void)pthread_join(mount->detacher, NULL);
    if (!mount->keeps_place)
        mount_kernel_clear(mount);
    mount_login_close(&mount->login);
    dfs_real_free(mount->real);
    mount_predecessor_close(&mount->predecessor);
    mount_stage_close(&mount->stage);
    dfs_map_close(&mount->calls);
    dfs_free(mount);
}
