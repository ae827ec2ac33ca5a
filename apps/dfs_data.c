/* dfs-data: a data server. */
#include "apps/common/daemon/daemon.h"
#include "apps/common/os/device.h"
#include "apps/common/os/file.h"
#include "apps/common/owned.h"
#include "apps/common/release.h"
#include "core/base/hash.h"
#include "core/data/store/marker.h"
#include "core/setup/setup.h"

#include <commit.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

/* Equal for all directories on one mounted file system, also from different containers; 0: not known. A device number
 * is unique only within one running kernel, which its boot id names. */
static uint64_t filesystem_of(const char *directory)
{
    FILE *file = fopen("/proc/sys/kernel/random/boot_id", "re");
    char boot[64];
    struct stat about;

    if (file == NULL)
        return 0;
    const size_t count = fread(boot, 1, sizeof boot, file);

    (void)fclose(file);
    return count > 0 && stat(directory, &about) == 0 ? dfs_hash64(about.st_dev, boot, count) : 0;
}

/* The system disk is the one with the server's identity. A file on an overlay may report another device, so this
 * compares directories. */
static bool is_on_system_disk(const struct dfs_daemon_config *config)
{
    DFS_OWNED char *directory = dfs_path_beside(config->certificate, ".");
    struct stat identity;
    struct stat store;

    return stat(directory, &identity) == 0 && stat(config->data_dir, &store) == 0 && identity.st_dev == store.st_dev;
}

/* Without a store, the directory may be an empty mount point, whose device is that of the system. */
static void describe_disk(const struct dfs_daemon_start *start, struct dfs_data_config *config)
{
    const char *directory = start->config->data_dir;
    DFS_OWNED char *marker = dfs_path_join(directory, DATA_MARKER_NAME);

    dfs_quote_into(config->path, sizeof config->path, directory, strlen(directory));
    if (start->fresh_store || dfs_file_exists(marker))
        dfs_device_of(directory, config->device, sizeof config->device);
}

static void *make(const struct dfs_daemon_start *start, const struct dfs_env *env)
{
    struct dfs_data_config config = {.cluster = start->config->cluster,
                                     .node = start->config->node,
                                     .addr = start->addr,
                                     .http = start->http,
                                     .meta = start->metadata.addr,
                                     .others = start->metadata.others,
                                     .map = start->map,
                                     .filesystem = filesystem_of(start->config->data_dir),
                                     .capacity_bytes = (uint64_t)start->config->capacity_bytes,
                                     .release = dfs_own_release(),
                                     .fresh_store = start->fresh_store,
                                     .accept_older_journal = start->accept_older_journal};

    dfs_setup_data(&start->config->settings, &config);
    dfs_config_name(start->config, config.name);
    (void)snprintf(config.meta_name, sizeof config.meta_name, "%s", start->metadata.name);
    (void)snprintf(config.zone, sizeof config.zone, "%s", start->config->zone);
    config.is_fast = start->config->fast;
    config.is_on_system_disk = is_on_system_disk(start->config);
    describe_disk(start, &config);
    (void)snprintf(config.host, sizeof config.host, "%s", start->config->host);
    (void)snprintf(config.issuer, sizeof config.issuer, "%s", start->config->issuer);
    return dfs_data_new(&config, env);
}

static void data_free(void *machine)
{
    dfs_data_free(machine);
}

static dfs_time_ns step(void *machine, const struct dfs_event *event)
{
    return dfs_data_step(machine, event);
}

static bool is_ready(const void *machine)
{
    return dfs_data_is_joined(machine);
}

static bool has_store(const void *machine)
{
    return dfs_data_has_store(machine);
}

static enum dfs_status failure(const void *machine, const char **ret_words)
{
    return dfs_data_failure(machine, ret_words);
}

static bool is_removed(const void *machine)
{
    return dfs_data_is_removed(machine);
}

static void metrics(const void *machine, dfs_daemon_emit emit, void *ctx)
{
    dfs_data_metrics(machine, emit, ctx);
}

static enum dfs_status answered(const void *result, const char **ret_words)
{
    const struct dfs_data_answer *answer = result;

    *ret_words = answer->words;
    return answer->status;
}

int main(int argc, char **argv)
{
    static const struct dfs_daemon_role role = {
        .role = DFS_ROLE_DATA,
        .program = "dfs-data",
        .version = DFS_VERSION DFS_COMMIT,
        .about = "A data server stores and replicates blocks.\n",
        .metric_prefix = "dfs_data_",
        .stop_command = DFS_DATA_LEAVE,
        .reload_command = DFS_DATA_RECONNECT,
        .obstacle_command = DFS_DATA_SET_OBSTACLE,
        .make = make,
        .free = data_free,
        .step = step,
        .is_ready = is_ready,
        .has_store = has_store,
        .failure = failure,
        .is_removed = is_removed,
        .metrics = metrics,
        .is_counter = dfs_data_metric_is_counter,
        .answered = answered,
    };

    return dfs_daemon_main(&role, argc, argv);
}
