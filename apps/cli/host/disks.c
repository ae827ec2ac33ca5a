#include "apps/cli/host/disks.h"

#include "apps/cli/fstab.h"
#include "apps/cli/host/step.h"
#include "apps/cli/setup/neighbors.h"
#include "apps/common/daemon/data_dir.h"
#include "apps/common/daemon/orders.h"
#include "apps/common/os/file.h"

#include <ctype.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#define NUMBER_BYTES 5 /* "-128" and its end */

static enum dfs_status add_disk(struct host_disks *disks, const struct cli *cli, const char *typed, bool is_fast)
{
    json_t *text = json_string(typed);
    const bool is_text = text != NULL && typed[0] != '\0';

    json_decref(text);
    if (!is_text)
        return cli_bad_usage(cli, "--disk: the path is empty, or not valid UTF-8");
    if (disks->count == HOST_DISKS_MAX)
        return cli_bad_usage(cli, "--disk can be given at most %d times; add the others with dfs join", HOST_DISKS_MAX);
    disks->at[disks->count++] =
        (struct host_disk){.typed = typed, .is_fast = is_fast, .path = dfs_path_absolute(typed)};
    return DFS_OK;
}

enum dfs_status host_option_disk(struct cli *cli, const struct cli_option *, const char *value, void *field)
{
    return add_disk(field, cli, value, false);
}

enum dfs_status host_option_fast_disk(struct cli *cli, const struct cli_option *, const char *value, void *field)
{
    return add_disk(field, cli, value, true);
}

void host_disks_close(struct host_disks *disks)
{
    while (disks->count > 0)
        dfs_free(disks->at[--disks->count].path);
}

/* Examining -------------------------------------------------------------------------------------------------------- */

/* Whether `inner` is `outer` or below it, after links are resolved. */
static bool is_within(const char *inner, const char *outer)
{
    char *below = realpath(inner, NULL);
    char *above = realpath(outer, NULL);
    const size_t bytes = above != NULL ? strlen(above) : 0;
    const bool is = below != NULL && above != NULL && strncmp(below, above, bytes) == 0 &&
                    (below[bytes] == '\0' || below[bytes] == '/');

    free(below);
    free(above);
    return is;
}

static bool is_same(const char *one, const char *other)
{
    return is_within(one, other) && is_within(other, one);
}

static bool configures(const char *config_dir, const char *name, const char *suffix, const char *path)
{
    char file[HOST_DISK_NAME_BYTES + sizeof NODE_JOIN_UNFINISHED];

    (void)snprintf(file, sizeof file, "%s%s", name, suffix);
    CONTROL_SCOPED(config) config = control_load_config(config_dir, file);

    return is_same(config.data_dir, path);
}

static bool is_name_taken(const struct host_disks *disks, const char *config_dir, const struct host_disk *disk)
{
    char file[HOST_DISK_NAME_BYTES + sizeof ".json"];

    for (const struct host_disk *other = disks->at; other < disk; other++)
        if (strcmp(other->name, disk->name) == 0)
            return true;
    (void)snprintf(file, sizeof file, "%s.json", disk->name);
    return !node_join_name_is_free(disk->name) || strcmp(disk->name, "s3") == 0 || strcmp(disk->name, "profile") == 0 ||
           control_has(config_dir, file);
}

/* The name is part of a systemd unit's, so it has only characters that need no escaping. */
static void choose_name(const struct host_disks *disks, const char *config_dir, struct host_disk *disk)
{
    char *base = dfs_path_base(disk->path);
    char plain[HOST_DISK_NAME_BYTES - NUMBER_BYTES];

    (void)snprintf(plain, sizeof plain, "%s", isalnum((unsigned char)base[0]) ? base : "disk");
    dfs_free(base);
    for (char *at = plain; *at != '\0'; at++)
        if (!isalnum((unsigned char)*at) && *at != '-')
            *at = '_';
    (void)snprintf(disk->name, sizeof disk->name, "%s", plain);
    for (unsigned char number = 2; is_name_taken(disks, config_dir, disk); number++)
        (void)snprintf(disk->name, sizeof disk->name, "%s-%u", plain, number);
}

static enum dfs_status check_directory(const struct host_disks *disks, const struct host_disk *disk,
                                       struct dfs_why *ret_why)
{
    struct statvfs space;

    if (!dfs_directory_exists(disk->path)) {
        dfs_why_set(ret_why, "--disk %.200s is not a directory; mount the disk there, or create it", disk->typed);
        return DFS_BAD_USAGE;
    }
    for (const struct host_disk *other = disks->at; other < disk; other++) {
        if (is_within(disk->path, other->path) || is_within(other->path, disk->path)) {
            dfs_why_set(ret_why, "--disk %.150s and --disk %.150s overlap; give each disk its own directory",
                        other->typed, disk->typed);
            return DFS_BAD_USAGE;
        }
    }
    if (statvfs(disk->path, &space) == 0 && (space.f_flag & ST_RDONLY) != 0) {
        dfs_why_set(ret_why, "%.200s is read-only; mount it for writing, and retry", disk->path);
        return DFS_IO;
    }
    const enum dfs_status status = fstab_check_mounted(disk->path, ret_why);

    return status == DFS_OK ? dfs_data_dir_begin(disk->path, true, true, ret_why) : status;
}

/* The key that the command asks for, but would not change; NULL: none. */
static const char *differing_key(const struct host_disks *disks, const struct host_disk *disk,
                                 const struct dfs_daemon_config *config)
{
    if (disks->zone != NULL && strcmp(disks->zone, config->zone) != 0)
        return "zone";
    if (disks->machine != NULL && strcmp(disks->machine, config->host) != 0)
        return "host";
    return disk->is_fast && !config->fast ? "fast" : NULL;
}

/* `disk` has the name of the configuration that uses its directory. */
static enum dfs_status examine_configured(const struct host_disks *disks, const char *config_dir,
                                          struct host_disk *disk, bool has_store, struct dfs_why *ret_why)
{
    struct dfs_daemon_config *config = dfs_alloc_zero(sizeof *config);
    struct dfs_conf_error error;
    char file[HOST_DISK_NAME_BYTES + sizeof ".json"];

    (void)snprintf(file, sizeof file, "%s.json", disk->name);
    const struct control_path path = control_path(config_dir, file);
    enum dfs_status status = dfs_config_read(path.text, DFS_ROLE_DATA, config, &error);

    if (status == DFS_OK)
        status = dfs_config_identify(config, DFS_ROLE_DATA, ret_why);
    else
        dfs_why_set(ret_why, "%s", error.text);
    if (status == DFS_OK && has_store && !dfs_id_equal(&config->node, &disk->node)) {
        dfs_why_set(ret_why,
                    "%.150s holds another disk than the one that %.150s is for; mount each disk where it was, "
                    "or delete that file to adopt this one",
                    disk->path, path.text);
        status = DFS_REFUSED;
    }
    const char *key = differing_key(disks, disk, config);

    if (!has_store)
        disk->kind = HOST_DISK_EMPTY;
    else if (dfs_order_exists(path.text, DFS_ORDER_REJOIN)) /* its server was removed */
        disk->kind = HOST_DISK_ADOPTED;
    else
        disk->kind = HOST_DISK_CONFIGURED;
    if (status == DFS_OK && disk->kind == HOST_DISK_CONFIGURED && key != NULL) {
        dfs_why_set(ret_why,
                    "%.150s is already set up with other options; to change it, set \"%s\" in %.150s, and restart its "
                    "data server",
                    disk->path, key, path.text);
        status = DFS_REFUSED;
    }
    disk->node = config->node;
    dfs_free(config);
    return status;
}

static enum dfs_status examine(const struct host_disks *disks, const char *config_dir,
                               const struct control_config_map *configs, struct host_disk *disk,
                               struct dfs_why *ret_why)
{
    const enum dfs_status status = check_directory(disks, disk, ret_why);
    const bool has_store = dfs_data_dir_marker(disk->path, &disk->cluster, &disk->node);

    if (status != DFS_OK)
        return status;
    for (size_t i = 0; i < configs->count; i++) {
        const char *name = configs->at[i].key;
        const char *directory = configs->at[i].value.data_dir;

        if (is_same(directory, disk->path) && strlen(name) < sizeof disk->name) {
            (void)snprintf(disk->name, sizeof disk->name, "%s", name);
            return examine_configured(disks, config_dir, disk, has_store, ret_why);
        }
        if (is_within(disk->path, directory) || is_within(directory, disk->path)) {
            dfs_why_set(ret_why, "%.150s overlaps %.150s, which the data server %.60s uses", disk->path, directory,
                        name);
            return DFS_BAD_USAGE;
        }
    }
    choose_name(disks, config_dir, disk);
    if (has_store)
        disk->kind = configures(config_dir, disk->name, NODE_JOIN_UNFINISHED, disk->path) ? HOST_DISK_UNFINISHED
                                                                                          : HOST_DISK_ADOPTED;
    if (!dfs_directory_is_locked(disk->path))
        return DFS_OK;
    dfs_why_set(ret_why, "%.200s is in use by a running server; stop it, and retry", disk->path);
    return DFS_REFUSED;
}

enum dfs_status host_disks_examine(struct host_disks *disks, const char *config_dir, struct dfs_why *ret_why)
{
    CONTROL_SCOPED(configs) configs = neighbors_data_servers(config_dir);
    enum dfs_status status = DFS_OK;

    disks->is_fresh = configs.by_name.count == 0;
    for (int i = 0; i < disks->count && status == DFS_OK; i++)
        status = examine(disks, config_dir, &configs.by_name, &disks->at[i], ret_why);
    return status;
}

/* Configuring ------------------------------------------------------------------------------------------------------ */

struct configuring {
    const struct cli *cli;
    struct node_join_options options;
};

static enum dfs_status configure(void *ctx)
{
    const struct configuring *configuring = ctx;

    return node_join(configuring->cli, &configuring->options);
}

struct host_server_name host_disk_server_name(const struct host_disk *disk, const char *host_name, bool is_first)
{
    struct host_server_name name;

    if (is_first)
        (void)snprintf(name.text, sizeof name.text, "%s", host_name);
    else
        (void)snprintf(name.text, sizeof name.text, "%.*s-%s", DFS_SERVER_NAME_BYTES_MAX - (int)strlen(disk->name) - 1,
                       host_name, disk->name);
    return name;
}

enum dfs_status host_disk_configure(const struct cli *cli, const struct host_disks *disks, int index,
                                    const char *host_name, struct node_join_options options)
{
    const struct host_disk *disk = &disks->at[index];
    CONTROL_SCOPED(configs) configs = neighbors_data_servers(options.config_dir);
    const struct control_config *own = control_config_at(&configs.by_name, disk->name);
    const struct host_server_name name = host_disk_server_name(disk, host_name, configs.by_name.count == 0);

    DFS_ASSERT(disk->kind != HOST_DISK_CONFIGURED);
    options.disk = disk->path;
    options.is_fast = disk->is_fast;
    options.zone = disks->zone;
    options.host = disks->machine;
    options.file_name = disk->name;
    if (own == nullptr)
        options.server_name = name.text;
    else if (own->name[0] != '\0')
        options.server_name = own->name;
    options.replaces = disk->kind == HOST_DISK_ADOPTED || disk->kind == HOST_DISK_EMPTY;
    options.replaced = disk->node;
    return host_step(configure, &(struct configuring){cli, options});
}

/* The result ------------------------------------------------------------------------------------------------------- */

static const struct {
    const char *key;
    const char *text;
} outcomes[] = {
    [HOST_DISK_NEW] = {"added", "added"},
    [HOST_DISK_UNFINISHED] = {"added", "added"},
    [HOST_DISK_CONFIGURED] = {"unchanged", "already set up"},
    [HOST_DISK_ADOPTED] = {"adopted", "adopted with its blocks"},
    [HOST_DISK_EMPTY] = {"replaced", "new and empty; keep the old disk until dfs status says well"},
};

json_t *host_disks_json(const struct host_disks *disks)
{
    json_t *list = json_array();

    for (const struct host_disk *disk = disks->at; disk < disks->at + disks->count; disk++)
        (void)json_array_append_new(list, json_pack("{s:s, s:o, s:s}", "name", disk->name, "disk",
                                                    cli_json_name(disk->path), "outcome", outcomes[disk->kind].key));
    return list;
}

void host_disks_print(const struct host_disks *disks)
{
    char shown[CLI_SHOWN_BYTES];
    struct stat root;
    struct stat own;

    for (const struct host_disk *disk = disks->at; disk < disks->at + disks->count; disk++) {
        const bool is_on_root = stat("/", &root) == 0 && stat(disk->path, &own) == 0 && own.st_dev == root.st_dev;

        (void)printf("%s: %s%s\n", cli_shown(disk->path, shown), outcomes[disk->kind].text,
                     is_on_root ? " (on the root file system)" : "");
    }
}
