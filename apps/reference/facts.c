/* Prints, as JSON, the facts of docs/reference that no installed program prints. ci/reference runs it. */
#include "apps/lib/lib.h"
#include "apps/lib/profile.h"
#include "core/auth/accounts.h"
#include "core/base/limits.h"
#include "core/files/bounds.h"
#include "core/meta/admin/checks.h"
#include "core/meta/journal/record.h"
#include "core/meta/meta.h"
#include "core/meta/copies/repair.h"
#include "core/meta/nodes/table.h"
#include "core/meta/state/blockmap.h"
#include "core/meta/persist/following.h"
#include "core/meta/persist/hosts.h"
#include "core/meta/sessions/session.h"
#include "core/meta/state/folders.h"
#include "core/meta/state/paths.h"
#include "core/meta/state/snapshots.h"
#include "core/meta/tree/exposure.h"
#include "core/wire/snapshot.h"
#include "core/meta/copies/safety.h"
#include "core/meta/persist/settings.h"
#include "core/meta/state/services.h"

#include <jansson.h>
#include <stdio.h>

/* The number of names in one length class at which the metadata server refuses new ones. */
static uint32_t names_per_class_max(void)
{
    struct meta_paths paths = {0};
    uint32_t accepted = 0;

    for (uint32_t bit = UINT32_C(1) << META_PATH_CLASS_SHIFT; bit != 0; bit >>= 1) {
        paths.pools[0].count = accepted | bit;
        if (!meta_paths_are_full(&paths))
            accepted |= bit;
    }
    return accepted + 1;
}

static json_t *limits(void)
{
    const struct {
        const char *name;
        json_int_t value;
    } rows[] = {
        {"data_servers", DFS_NODES_MAX},
        {"metadata_servers", DFS_METADATA_MAX},
        {"zones", DFS_ZONES_MAX},
        {"replicas", DFS_REPLICAS_MAX},
        {"server_name", DFS_SERVER_NAME_BYTES_MAX},
        {"zone_name", DFS_ZONE_BYTES_MAX},
        {"file", (json_int_t)DFS_BLOCKS_PER_FILE_MAX * DFS_BLOCK_BYTES_MAX},
        {"blocks", DFS_BLOCKS_PER_FILE_MAX},
        {"commit_extents", DFS_COMMIT_EXTENTS_MAX},
        {"block_min", DFS_BLOCK_BYTES_MIN},
        {"block_max", DFS_BLOCK_BYTES_MAX},
        {"path", DFS_PATH_BYTES_MAX},
        {"link", DFS_TARGET_BYTES_MAX},
        {"properties", DFS_PROPERTIES_MAX},
        {"property_name", DFS_PROPERTY_NAME_BYTES_MAX},
        {"properties_bytes", DFS_PROPERTIES_BYTES_MAX},
        {"names_per_class", names_per_class_max()},
        {"moved_names", META_EXPOSURE_NAMES_MAX},
        {"accounts", DFS_ACCOUNTS_MAX},
        {"user", DFS_USER_BYTES_MAX},
        {"password", DFS_PASSWORD_BYTES_MAX},
        {"scope", DFS_SCOPE_BYTES_MAX},
        {"data_secrets", DFS_DATA_SECRETS_MAX},
        {"mount_names", DFS_FILES_BOUNDS.nodes},
        {"mount_handles", DFS_FILES_BOUNDS.handles},
        {"snapshot_name", DFS_SNAPSHOT_NAME_BYTES_MAX},
        {"schedule_name", DFS_SCHEDULE_NAME_BYTES_MAX},
        {"snapshots", META_SNAPSHOTS_MAX},
        {"directory_snapshots", META_PROTECTED_PER_FOLDER_MAX},
        {"account_snapshots", META_UNPROTECTED_PER_ACCOUNT_MAX},
        {"snapshot_copies", DFS_SNAPSHOT_COPIES_MAX},
        {"account_undos", META_UNDO_PER_ACCOUNT_MAX},
        {"account_temporaries", META_TEMPORARY_PER_ACCOUNT_MAX},
        {"snapshot_holds", META_HOLDS_PER_SNAPSHOT_MAX},
        {"account_holds", META_HOLDS_PER_ACCOUNT_MAX},
        {"trashed_directories", META_TRASHED_FOLDERS_MAX},
        {"schedules", META_SCHEDULES_MAX},
        {"rows", META_ROWS_MANY},
        {"sessions", META_SESSIONS_MAX},
        {"account_sessions", META_SESSIONS_ACCOUNT_MAX},
        {"mount_ranges", DFS_LOCK_RANGES_MAX},
        {"file_ranges", DFS_LOCK_RANGES_FILE_MAX},
    };
    json_t *object = json_object();

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
        (void)json_object_set_new(object, rows[i].name, json_integer(rows[i].value));
    return object;
}

static json_t *statuses(void)
{
    json_t *array = json_array();

    for (enum dfs_status status = DFS_OK; status < DFS_STATUS_COUNT; status++) {
        json_t *row =
            json_pack("{s:s, s:s, s:i, s:i}", "name", dfs_status_name(status), "meaning", dfs_status_words(status),
                      "exit", dfs_status_exit_code(status), "errno", dfs_errno(status));

        (void)json_array_append_new(array, row);
    }
    return array;
}

/* A remedy depends on the server's state. This is the one for a control host whose data servers have all joined. */
static const char *control_remedy(enum meta_check_name check)
{
    static struct meta_node node;
    static struct meta_nodes nodes = {.count = 1, .warm = true, .by_index = {&node}};
    static struct meta_servers servers = {.count = 1};
    static struct meta_following following;
    static struct meta_hosts hosts = {.record = {.hosts = hosts.at, .hosts_count = 1}};
    static struct meta_blockmap map;
    static struct meta_repair repair;
    static struct meta_safety safety;
    static struct meta_services services;
    static struct meta_settings settings;
    static struct dfs_meta meta = {.safety = &safety,
                                   .map = &map,
                                   .repair = &repair,
                                   .nodes = &nodes,
                                   .servers = &servers,
                                   .following = &following,
                                   .services = &services,
                                   .settings = &settings,
                                   .hosts = &hosts};

    dfs_list_init(&following.refusals);
    meta.config.node = (struct dfs_id){{1}};
    hosts.at[0].meta_node = meta.config.node;
    return meta_check_remedy(&meta, check);
}

static json_t *checks(void)
{
    static const struct {
        const char *meaning;
        const char *remedy;
    } texts[] = {
#define X(name, meaning, remedy) {(meaning), (remedy)},
        META_CHECK_MAP(X)
#undef X
    };
    json_t *array = json_array();

    for (enum meta_check_name check = 0; check < META_CHECK_COUNT; check++) {
        json_t *row = json_pack("{s:s, s:s, s:s, s:s}", "name", meta_check_name(check), "meaning", texts[check].meaning,
                                "remedy", texts[check].remedy, "control_remedy", control_remedy(check));

        (void)json_array_append_new(array, row);
    }
    return array;
}

int main(void)
{
    struct dfs_conf_text profile = {0};

    dfs_profile_help(&profile);
    json_t *facts = json_pack("{s:o, s:o, s:o, s:s}", "limits", limits(), "statuses", statuses(), "checks", checks(),
                              "profile", profile.bytes);
    const int rc = json_dumpf(facts, stdout, JSON_INDENT(1));

    json_decref(facts);
    dfs_conf_text_close(&profile);
    return rc == 0 ? 0 : 1;
}
