#include "core/meta/tree/clone.h"

#include "core/base/hash.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/apply.h"
#include "core/meta/persist/folders.h"
#include "core/meta/persist/sharing.h"
#include "core/meta/persist/versions.h"
#include "core/meta/state/properties.h"
#include "core/meta/state/uploads.h"
#include "core/meta/tree/file_id.h"

/* Only its stem counts. Stored clones depend on this function, so it must never change. */
static struct dfs_id derived_id(const struct meta_version *version, uint32_t slot)
{
    struct dfs_id id;

    for (size_t half = 0; half < 2; half++) {
        const uint64_t hash = dfs_hash64(2 * (uint64_t)slot + half, version->file.id.bytes, sizeof id.bytes);

        for (size_t i = 0; i < sizeof hash; i++)
            id.bytes[half * sizeof hash + i] = (uint8_t)(hash >> (8 * i));
    }
    dfs_id_make_random(&id);
    return id;
}

const struct meta_version *meta_clone_next(const struct meta_namespace *ns, const struct meta_version *version,
                                           uint32_t *cursor)
{
    while (*cursor < META_CLONES_FOUND_MAX) {
        const struct dfs_id id = derived_id(version, (*cursor)++);
        const struct meta_version *clone = meta_namespace_file_by_stem(ns, &id);

        /* A client can propose the ID of an upload, but what it stores has an account. */
        if (clone != NULL && clone->path != 0 && meta_version_account(ns, clone) == NULL)
            return clone;
    }
    return NULL;
}

/* A slot is used again after its clone has expired, but an ID is not, or a replay would take the two for one. */
static bool id_choose(struct dfs_meta *meta, const struct meta_version *version, struct dfs_id *ret_id)
{
    for (uint32_t slot = 0; slot < META_CLONES_FOUND_MAX; slot++) {
        *ret_id = derived_id(version, slot);
        for (size_t i = META_FILE_STEM_BYTES; i < sizeof ret_id->bytes; i++)
            ret_id->bytes[i] = (uint8_t)(meta->ns->sequence >> (8 * (i - META_FILE_STEM_BYTES)));
        if (meta_namespace_file_by_stem(meta->ns, ret_id) == NULL && meta_uploads_find(meta->uploads, ret_id) == NULL)
            return true;
    }
    return meta_file_id_draw(meta, ret_id);
}

/* Appends the runs of a clone, and returns their number. */
static uint32_t clone_runs(struct dfs_meta *meta, const struct meta_version *version, const struct dfs_id *clone)
{
    const struct meta_layout *layout = meta_layouts_find(meta->layouts, version->number);
    const struct meta_run whole = {.file = version->file.id, .count = version->file.blocks_count};
    const uint32_t count = layout != NULL ? layout->runs_count : whole.count > 0 && !meta_version_is_sliced(version);
    struct dfs_w_stretch runs[DFS_META_MOST_extents];
    struct meta_r_runs record = {.file = *clone, .runs = runs};

    for (uint32_t i = 0; i < count; i++) {
        const struct meta_run run = layout != NULL ? meta_layout_run(layout, i) : whole;

        runs[record.runs_count++] = (struct dfs_w_stretch){run.file, run.first, run.count};
        if (record.runs_count == meta->config.bounds.extents || i + 1 == count) {
            meta_append(meta, META_RECORD_RUNS, &record);
            record.first = i + 1;
            record.runs_count = 0;
        }
    }
    return count;
}

void meta_clone_record(struct dfs_meta *meta, const struct meta_version *version, const struct dfs_id *id,
                       struct meta_r_file_2 *ret_record)
{
    meta_version_record(meta, version, ret_record);
    ret_record->file = *id;
    ret_record->serial = meta->ns->sequence + 1;
    ret_record->blocks = 0;
    ret_record->runs = clone_runs(meta, version, id);
}

/* `alias` NULL: the clone is listed, at the version's own path. Otherwise it is hidden, at the path of the alias. */
static bool clone_append(struct dfs_meta *meta, const struct meta_version *version, const struct meta_version *alias,
                         struct dfs_id *ret_clone)
{
    struct dfs_w_property properties[DFS_PROPERTIES_MAX];
    struct meta_r_properties noted = {.properties = properties};
    struct meta_r_file_2 record;

    if (!id_choose(meta, version, ret_clone))
        return false;
    meta_clone_record(meta, version, ret_clone, &record);
    if (alias != NULL) {
        const struct meta_spot spot = meta_spot_of(meta->ns, meta_version_path(meta->ns, alias));

        record.folder = spot.folder;
        record.name = spot.name;
    }
    record.current = 0;
    record.entry = meta_entry_of(record.serial);
    record.removed_ms = meta->wall / DFS_MILLISECONDS;
    record.touched_ns = alias == NULL ? meta->wall : 0;
    record.account = dfs_text_of(""); /* removing a name must not raise any usage */
    const struct meta_r_trashed trashed = {
        .file = *ret_clone,
        .served_ms = meta_served_ms(meta),
        .is_hidden = alias != NULL,
        .parent_modified_ns = meta_folders_find(&meta->ns->folders, record.folder)->attributes.modified_ns,
        .original = version->file.id};

    meta_append_group(meta);
    meta_append(meta, META_RECORD_FILE_2, &record);
    meta_append(meta, META_RECORD_TRASHED, &trashed);
    noted.file = *ret_clone;
    noted.properties_count = meta_version_properties(meta, version, properties);
    noted.origin = meta_version_origin(meta, version);
    if (noted.properties_count > 0 || meta_origin_is_set(&noted.origin))
        meta_append(meta, META_RECORD_PROPERTIES, &noted);
    return true;
}

bool meta_clone_to_trash(struct dfs_meta *meta, const struct meta_version *version, struct dfs_id *ret_clone)
{
    return clone_append(meta, version, NULL, ret_clone);
}

void meta_clone_hide_at(struct dfs_meta *meta, const struct meta_version *version, const struct meta_version *alias)
{
    struct dfs_id clone;

    (void)clone_append(meta, version, alias, &clone);
}
