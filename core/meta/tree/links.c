#include "core/meta/tree/links.h"

#include "core/meta/persist/append.h"
#include "core/meta/persist/holds.h"
#include "core/meta/persist/sharing.h"
#include "core/meta/persist/versions.h"
#include "core/meta/tree/file_id.h"
#include "core/meta/tree/read.h"
#include "core/meta/tree/trace.h"

#include <string.h>

static const struct meta_folder *folder_of(const struct meta_namespace *ns, const struct meta_version *named)
{
    return meta_folder_at(&ns->folders, meta_version_path(ns, named)->folder);
}

/* The name is copied to `buffer`, because it is freed when the version leaves. */
static struct meta_spot spot_of(const struct dfs_meta *meta, const struct meta_version *named,
                                char buffer[DFS_PATH_BYTES_MAX])
{
    const struct meta_path *path = meta_version_path(meta->ns, named);

    memcpy(buffer, path->text, path->text_bytes);
    return (struct meta_spot){.folder = folder_of(meta->ns, named)->number, .name = {buffer, path->text_bytes}};
}

static struct meta_r_place_2 place_at(const struct meta_version *version, struct meta_spot spot)
{
    return (struct meta_r_place_2){.file = version->file.id,
                                   .folder = spot.folder,
                                   .name = spot.name,
                                   .current = 1,
                                   .version = version->version,
                                   .changed_s = version->changed_s};
}

static void reservation_end(struct dfs_meta *meta, uint64_t entry)
{
    const struct meta_hold *hold;

    for (uint64_t session = 0; (hold = meta_holds_of_entry(meta->sessions, entry, session)) != NULL;) {
        struct meta_r_hold record = meta_hold_record(hold);

        session = hold->session;
        record.reserves = 0;
        if (hold->reserves)
            meta_append(meta, META_RECORD_HOLD, &record);
    }
}

void meta_version_discard(struct dfs_meta *meta, struct meta_version *version, enum meta_ends ends)
{
    const struct meta_path *path = meta_version_path(meta->ns, version);
    char buffer[DFS_PATH_BYTES_MAX];
    const struct dfs_text text = meta_path_text_in(meta, path, buffer);
    const struct meta_spot spot = meta_spot_of(meta->ns, path);
    const struct meta_r_place_2 record = {.file = version->file.id,
                                          .folder = spot.folder,
                                          .name = spot.name,
                                          .version = version->version,
                                          .removed_ms = meta->wall / DFS_MILLISECONDS,
                                          .changed_s = version->changed_s,
                                          .touched_ns = ends == META_ENDS_REMOVED ? meta->wall : 0,
                                          .entry = version->entry};
    const bool is_reserved = meta_version_is_reserved(version);
    const struct meta_r_trashed trashed = {.file = version->file.id,
                                           .served_ms = meta_served_ms(meta),
                                           .is_hidden = is_reserved || ends == META_ENDS_EDITED};

    DFS_ASSERT(version->trash == 0);
    meta_append(meta, META_RECORD_PLACE_2, &record);
    meta_append(meta, META_RECORD_TRASHED, &trashed);
    if (is_reserved) {
        reservation_end(meta, version->entry);
        return;
    }
    meta_trace_change(meta, DFS_TRACE_REMOVED, &version->file.id, text, (struct dfs_text){.count = 0},
                      version->size_bytes, version->version);
}

uint64_t meta_version_show(struct dfs_meta *meta, const struct meta_version *version, const struct meta_spot *spot,
                           uint64_t entry, uint32_t generation)
{
    const uint64_t from = meta_spot_of(meta->ns, meta_version_path(meta->ns, version)).folder;
    const struct meta_r_place_2 record = {.file = version->file.id,
                                          .folder = spot->folder,
                                          .name = spot->name,
                                          .current = 1,
                                          .version = meta->ns->sequence + 1,
                                          .changed_s = (uint32_t)(meta->wall / DFS_SECONDS),
                                          .touched_ns = meta->wall,
                                          .entry = entry,
                                          .from = from,
                                          .generation = generation};

    meta_append(meta, META_RECORD_PLACE_2, &record);
    return record.version;
}

void meta_name_take(struct dfs_meta *meta, const struct meta_version *version, const struct meta_version *other,
                    uint64_t number)
{
    char name[DFS_PATH_BYTES_MAX];
    struct meta_r_place_2 record = place_at(version, spot_of(meta, other, name));

    record.version = number;
    record.changed_s = (uint32_t)(meta->wall / DFS_SECONDS);
    meta_append(meta, META_RECORD_PLACE_2, &record);
}

void meta_name_prefer(struct dfs_meta *meta, const struct meta_version *version, struct dfs_text path)
{
    const struct meta_namespace *ns = meta->ns;

    if (meta_version_aliases(ns, version) == 0)
        return;
    const struct meta_version *alias = meta_version_at(ns, meta_namespace_path(ns, path.at, path.count)->current);

    if (alias == version)
        return;
    char names[2][DFS_PATH_BYTES_MAX];
    const struct meta_r_place_2 there = place_at(version, spot_of(meta, alias, names[0]));
    const struct meta_r_place_2 back = place_at(alias, spot_of(meta, version, names[1]));

    meta_append_group(meta);
    meta_folder_keep(meta, folder_of(ns, version)); /* it may be empty between the two records */
    meta_append(meta, META_RECORD_PLACE_2, &there);
    meta_append(meta, META_RECORD_PLACE_2, &back);
}

/* Appends the runs of a clone, and returns their number. */
static uint32_t clone_runs(struct dfs_meta *meta, const struct meta_version *version, const struct dfs_id *clone)
{
    const struct meta_layout *layout = meta_layouts_find(meta->layouts, version->number);
    const struct meta_run whole = {.file = version->file.id, .count = version->file.blocks_count};
    const uint32_t count = layout != NULL ? layout->runs_count : whole.count > 0 && !meta_version_is_sliced(version);
    struct dfs_w_origin runs[DFS_META_MOST_extents];
    struct meta_r_runs record = {.file = *clone, .runs = runs};

    for (uint32_t i = 0; i < count; i++) {
        const struct meta_run run = layout != NULL ? meta_layout_run(layout, i) : whole;

        runs[record.runs_count++] = (struct dfs_w_origin){run.file, run.first, run.count};
        if (record.runs_count == meta->config.bounds.extents || i + 1 == count) {
            meta_append(meta, META_RECORD_RUNS, &record);
            record.first = i + 1;
            record.runs_count = 0;
        }
    }
    return count;
}

/* The clone keeps the number that the version had at this path, so that the reply to REMOVE names it. */
static void clone_to_trash(struct dfs_meta *meta, const struct meta_version *version, const struct dfs_id *clone)
{
    struct meta_r_file_2 record;

    meta_version_record(meta, version, &record);
    record.file = *clone;
    record.current = 0;
    record.serial = meta->ns->sequence + 1;
    record.entry = meta_entry_of(record.serial);
    record.removed_ms = meta->wall / DFS_MILLISECONDS;
    record.touched_ns = meta->wall;
    record.blocks = 0;
    record.account = dfs_text_of(""); /* removing a name must not raise any usage */
    record.runs = clone_runs(meta, version, clone);
    meta_append_group(meta);
    meta_append(meta, META_RECORD_FILE_2, &record);
    meta_append(meta, META_RECORD_TRASHED, &(struct meta_r_trashed){.file = *clone, .served_ms = meta_served_ms(meta)});
}

static const struct meta_version *newest_alias(const struct meta_namespace *ns, uint64_t entry)
{
    const struct meta_version *newest = meta_namespace_alias(ns, entry, NULL);

    for (const struct meta_version *alias = newest; alias != NULL; alias = meta_namespace_alias(ns, entry, alias))
        newest = alias->serial > newest->serial ? alias : newest;
    return newest;
}

void meta_name_remove(struct dfs_meta *meta, struct meta_version *version, struct dfs_text path, enum meta_ends ends)
{
    const struct meta_version *alias = newest_alias(meta->ns, version->entry);
    char buffer[DFS_PATH_BYTES_MAX];
    struct dfs_id clone;

    if (alias == NULL) {
        meta_version_discard(meta, version, ends);
        return;
    }
    meta_name_prefer(meta, version, path);
    const struct dfs_text kept = meta_path_text_in(meta, meta_version_path(meta->ns, alias), buffer);
    const uint64_t number = version->version;

    if (meta_file_id_draw(meta, &clone))
        clone_to_trash(meta, version, &clone);
    else /* the content is still under the other names, and the caller may need the directory */
        meta_folder_keep(meta, folder_of(meta->ns, version));
    meta_name_take(meta, version, alias, meta->ns->sequence + 1);
    meta_append(meta, META_RECORD_EXPIRE, &(struct meta_r_expire){alias->file.id});
    meta_trace_change(meta, DFS_TRACE_UNLINKED, &clone, path, kept, version->size_bytes, number);
}
