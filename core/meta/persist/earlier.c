#include "core/meta/persist/earlier.h"

#include "core/base/hash.h"
#include "core/meta/journal/lead.h"
#include "core/meta/persist/apply.h"
#include "core/meta/persist/settings.h"
#include "core/wire/previous.h"

#include <string.h>

/* The migration ---------------------------------------------------------------------------------------------------- */

uint32_t meta_earlier_own_format(const struct dfs_meta *meta)
{
    return dfs_peer_is_previous(meta->config.protocol_cap) ? META_FORMAT_PREVIOUS : META_FORMAT;
}

bool meta_earlier_is_pending(const struct dfs_meta *meta)
{
    return meta->records->least_reader < meta_earlier_own_format(meta);
}

static bool has_new_default(enum dfs_meta_setting setting)
{
    return setting == DFS_META_SETTING_mount_mode || setting == DFS_META_SETTING_ack ||
           setting == DFS_META_SETTING_risky_copies || setting == DFS_META_SETTING_trash_when_full;
}

bool meta_earlier_default_differs(const struct dfs_meta *meta, enum dfs_meta_setting setting)
{
    const bool is_chosen = meta->settings->at[setting].is_set || (meta->config.in_file >> setting & 1) != 0;

    return meta_earlier_is_pending(meta) && has_new_default(setting) && !is_chosen;
}

struct meta_migration meta_earlier_last_step(void)
{
    return (struct meta_migration){.least_reader = META_FORMAT, .features = DFS_FEATURES_ALWAYS | DFS_FEATURE_ACLS};
}

struct meta_migration meta_earlier_first_step(const struct dfs_meta *meta, bool is_new_cluster)
{
    const uint32_t initial = is_new_cluster ? meta->config.initial_features : 0;
    struct meta_migration step = {.features = DFS_FEATURES_ALWAYS};

    if (dfs_peer_is_previous(meta->config.protocol_cap))
        return (struct meta_migration){.features = initial};
    if (is_new_cluster || meta_lead_is_alone(meta->lead)) {
        step = meta_earlier_last_step();
        step.features |= initial & DFS_FEATURE_STREAM_PAIR;
        return step;
    }
    for (enum dfs_meta_setting setting = 0; setting < DFS_META_SETTING_COUNT; setting++)
        step.stored |= (uint64_t)meta_earlier_default_differs(meta, setting) << setting;
    return step;
}

bool meta_earlier_precedes_stream(const struct dfs_meta *meta)
{
    return (meta->records->features & DFS_FEATURE_STREAM) == 0;
}

/* Formats 1 and 2 -------------------------------------------------------------------------------------------------- */

/* The same at each replay, because newer records name the folder by this number. */
static uint64_t number_implied(const struct meta_namespace *ns, const char *path, size_t path_bytes)
{
    uint64_t number = dfs_hash64(0, path, path_bytes) | META_FOLDERS_IMPLIED;

    while (meta_folders_find(&ns->folders, number) != NULL)
        number = (number + 1) | META_FOLDERS_IMPLIED;
    return number;
}

struct meta_place meta_earlier_place(struct meta_namespace *ns, const char *path, size_t path_bytes)
{
    struct meta_place place;
    const char *slash;

    meta_namespace_follow(ns, path, path_bytes, &place);
    while ((slash = memchr(place.name, '/', place.name_bytes)) != NULL) {
        struct meta_folder *folder = meta_folders_add(&ns->folders, number_implied(ns, path, (size_t)(slash - path)));
        const struct meta_place at = {
            .folder = place.folder, .name = place.name, .name_bytes = (size_t)(slash - place.name)};

        folder->attributes = (struct meta_attributes){.mode = META_MODE_FOLDER, .uid = META_NOBODY, .gid = META_NOBODY};
        meta_namespace_folder_place(ns, folder, at, false);
        place = (struct meta_place){
            .folder = folder->no, .name = slash + 1, .name_bytes = place.name_bytes - at.name_bytes - 1};
    }
    return place;
}

struct meta_r_file_2 meta_earlier_file(struct meta_namespace *ns, const struct meta_r_file *record)
{
    const struct meta_place place = meta_earlier_place(ns, record->path.at, record->path.count);

    return (struct meta_r_file_2){.file = record->file,
                                  .folder = meta_folder_at(&ns->folders, place.folder)->number,
                                  .name = {place.name, (uint32_t)place.name_bytes},
                                  .current = record->current,
                                  .version = record->version,
                                  .serial = record->serial,
                                  .entry = meta_entry_of(record->serial),
                                  .created_ms = record->created_ms,
                                  .removed_ms = record->removed_ms,
                                  .size_bytes = record->size_bytes,
                                  .digest = record->digest,
                                  .block_size_bytes = record->block_size_bytes,
                                  .even = record->even,
                                  .blocks = record->blocks,
                                  .copies_wanted = record->copies_wanted,
                                  .ack = record->ack,
                                  .durability = record->durability,
                                  .mode = META_MODE_FILE,
                                  .uid = META_NOBODY,
                                  .gid = META_NOBODY,
                                  .modified_ns = record->created_ms * DFS_MILLISECONDS};
}

struct meta_r_place_2 meta_earlier_move(struct meta_namespace *ns, const struct meta_r_place *record)
{
    const struct meta_place place = meta_earlier_place(ns, record->path.at, record->path.count);

    return (struct meta_r_place_2){.file = record->file,
                                   .folder = meta_folder_at(&ns->folders, place.folder)->number,
                                   .name = {place.name, (uint32_t)place.name_bytes},
                                   .current = record->current,
                                   .version = record->version,
                                   .removed_ms = record->removed_ms};
}
