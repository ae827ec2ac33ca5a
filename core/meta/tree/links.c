#include "core/meta/tree/links.h"

#include "core/meta/persist/append.h"
#include "core/meta/persist/holds.h"
#include "core/meta/state/arrival.h"
#include "core/meta/tree/clone.h"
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

/* The version or alias takes the place of `other`, which belongs to the same file. */
static struct meta_r_place_2 place_at(const struct dfs_meta *meta, const struct meta_version *version,
                                      const struct meta_version *other, char buffer[DFS_PATH_BYTES_MAX])
{
    const struct meta_spot spot = spot_of(meta, other, buffer);

    return (struct meta_r_place_2){.file = version->file.id,
                                   .folder = spot.folder,
                                   .name = spot.name,
                                   .current = 1,
                                   .version = version->version,
                                   .changed_s = version->changed_s,
                                   .changed_ms = version->changed_ms,
                                   .stored_ms = meta_version_stored_ms(version),
                                   .named_ms = meta_version_named_ms(other)};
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
                                          .changed_ms = version->changed_ms,
                                          .stored_ms = meta_version_stored_ms(version),
                                          .named_ms = meta_version_named_ms(version),
                                          .touched_ns = ends == META_ENDS_REMOVED ? meta->wall : 0,
                                          .entry = version->entry};
    const bool is_reserved = meta_version_is_reserved(version);
    const struct meta_r_trashed trashed = {.file = version->file.id,
                                           .served_ms = meta_served_ms(meta),
                                           .is_hidden = is_reserved || ends == META_ENDS_EDITED,
                                           .parent_modified_ns = folder_of(meta->ns, version)->attributes.modified_ns};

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
    const struct meta_ctime ctime = meta_version_next_ctime(version, meta->wall);
    const uint64_t now_ms = meta->wall / DFS_MILLISECONDS;
    const struct meta_r_place_2 record = {.file = version->file.id,
                                          .folder = spot->folder,
                                          .name = spot->name,
                                          .current = 1,
                                          .version = meta->ns->sequence + 1,
                                          .changed_s = ctime.s,
                                          .changed_ms = ctime.ms,
                                          .stored_ms = version->trash != 0 ? now_ms : meta_version_stored_ms(version),
                                          .named_ms = now_ms,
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
    struct meta_r_place_2 record = place_at(meta, version, other, name);
    const struct meta_ctime ctime = meta_version_next_ctime(version, meta->wall);

    record.version = number;
    record.changed_s = ctime.s;
    record.changed_ms = ctime.ms;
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
    const struct meta_r_place_2 there = place_at(meta, version, alias, names[0]);
    const struct meta_r_place_2 back = place_at(meta, alias, version, names[1]);

    meta_append_group(meta);
    meta_folder_keep(meta, folder_of(ns, version)); /* it may be empty between the two records */
    meta_append(meta, META_RECORD_PLACE_2, &there);
    meta_append(meta, META_RECORD_PLACE_2, &back);
}

void meta_aliases_renumber(struct dfs_meta *meta, const struct meta_version *inode, uint64_t number)
{
    const struct meta_version *alias = meta_namespace_alias(meta->ns, inode->entry, NULL);

    if (alias != NULL && alias->version < number)
        meta_name_take(meta, alias, alias, number);
}

static const struct meta_version *newest_alias(const struct meta_namespace *ns, uint64_t entry)
{
    const struct meta_version *newest = meta_namespace_alias(ns, entry, NULL);

    for (const struct meta_version *alias = newest; alias != NULL; alias = meta_namespace_alias(ns, entry, alias))
        newest = alias->serial > newest->serial ? alias : newest;
    return newest;
}

struct dfs_id meta_name_prepare_removal(struct dfs_meta *meta, const struct meta_version *version, struct dfs_text path)
{
    struct dfs_id clone = {{0}};

    if (meta_version_aliases(meta->ns, version) == 0)
        return clone;
    meta_name_prefer(meta, version, path);
    /* Without a clone the content is still under the other names, but the caller may need the directory. */
    if (!meta_clone_to_trash(meta, version, &clone))
        meta_folder_keep(meta, folder_of(meta->ns, version));
    return clone;
}

void meta_name_finish_removal(struct dfs_meta *meta, struct meta_version *version, struct dfs_text path,
                              enum meta_ends ends, const struct dfs_id *clone)
{
    const struct meta_version *alias = newest_alias(meta->ns, version->entry);
    char buffer[DFS_PATH_BYTES_MAX];

    if (alias == NULL) {
        meta_version_discard(meta, version, ends);
        return;
    }
    const struct dfs_text kept = meta_path_text_in(meta, meta_version_path(meta->ns, alias), buffer);
    const uint64_t number = version->version;
    const uint64_t alias_number = alias->version;

    meta_name_take(meta, version, alias, meta->ns->sequence + 1);
    meta_append(meta, META_RECORD_EXPIRE, &(struct meta_r_expire){alias->file.id});
    meta_aliases_renumber(meta, version, alias_number);
    meta_trace_change(meta, DFS_TRACE_UNLINKED, clone, path, kept, version->size_bytes, number);
}

void meta_name_remove(struct dfs_meta *meta, struct meta_version *version, struct dfs_text path, enum meta_ends ends)
{
    const struct dfs_id clone = meta_name_prepare_removal(meta, version, path);

    meta_name_finish_removal(meta, version, path, ends, &clone);
}
