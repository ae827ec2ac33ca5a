#include "core/meta/persist/apply.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/meta/journal/epochs.h"
#include "core/meta/nodes/table.h"
#include "core/meta/persist/earlier.h"
#include "core/meta/persist/holds.h"
#include "core/meta/persist/hosts.h"
#include "core/meta/persist/numbers.h"
#include "core/meta/persist/replication.h"
#include "core/meta/persist/seal.h"
#include "core/meta/persist/settings.h"
#include "core/meta/persist/sharing.h"
#include "core/meta/persist/snapshots.h"
#include "core/meta/persist/trash.h"
#include "core/meta/state/arrival.h"
#include "core/meta/state/outcomes.h"
#include "core/meta/state/properties.h"
#include "core/meta/state/services.h"
#include "core/meta/state/trees.h"

#include <string.h>

#define STAGED_ROOM_FIRST 16

static_assert(DFS_ACK_LAST <= 3 && DFS_DURABILITY_LAST <= 3, "struct meta_file has two bits for each");

/* State -------------------------------------------------------------------------------------------------- */

/* This cluster's alone, and the same at every start. */
static uint64_t path_seed(const struct dfs_meta *meta)
{
    static const char info[] = "dfs index of paths";
    struct dfs_key key;
    uint64_t seed;

    dfs_key_derive(&meta->config.root, sizeof meta->config.root, info, sizeof info - 1, &key);
    memcpy(&seed, key.bytes, sizeof seed);
    dfs_wipe(&key, sizeof key);
    return seed;
}

static void state_begin(struct dfs_meta *meta)
{
    meta_namespace_init(meta->ns, path_seed(meta));
    meta->ns->replaying = true; /* until boot ends */
    meta_blockmap_init(meta->map);
    meta_layouts_init(meta->layouts);
    meta_trees_init(meta->trees, meta->ns, meta->map, meta->layouts);
    meta_properties_init(meta->properties);
    meta_incomplete_init(&meta->records->incomplete);
    meta_outcomes_init(meta->outcomes);
    meta_epochs_init(meta->epochs);
    meta_sessions_init(meta->sessions, meta->ns->paths.seed);
    meta->services = meta_services_new(meta->ns->paths.seed);
}

static void state_end(struct dfs_meta *meta)
{
    struct meta_version *version;
    meta_version_no number = 1;

    meta_trees_close(meta->trees);
    meta_layouts_close(meta->layouts);
    meta_properties_close(meta->properties);
    while ((version = meta_namespace_each(meta->ns, &number)) != NULL)
        meta_blockmap_drop(meta->map, &version->file);
    meta_namespace_close(meta->ns);
    meta_blockmap_close(meta->map);
    meta_outcomes_close(meta->outcomes);
    meta_epochs_close(meta->epochs);
    meta_sessions_close(meta->sessions);
    meta_services_free(meta->services);
    meta_incomplete_close(&meta->records->incomplete);
    meta_buckets_close(&meta->records->buckets);
    dfs_free(meta->records->staged.extents);
    dfs_free(meta->records->staged_runs.runs);
    *meta->records = (struct meta_records){.format = meta->records->format};
}

void meta_state_init(struct dfs_meta *meta)
{
    meta->ns = dfs_alloc_zero(sizeof *meta->ns);
    meta->map = dfs_alloc_zero(sizeof *meta->map);
    meta->layouts = dfs_alloc_zero(sizeof *meta->layouts);
    meta->trees = dfs_alloc_zero(sizeof *meta->trees);
    meta->properties = dfs_alloc_zero(sizeof *meta->properties);
    meta->outcomes = dfs_alloc_zero(sizeof *meta->outcomes);
    meta->epochs = dfs_alloc_zero(sizeof *meta->epochs);
    meta->sessions = dfs_alloc_zero(sizeof *meta->sessions);
    meta->hosts = dfs_alloc_zero(sizeof *meta->hosts);
    meta->replication = dfs_alloc_zero(sizeof *meta->replication);
    meta_settings_init(meta);
    meta->records = dfs_alloc_zero(sizeof *meta->records);
    state_begin(meta);
}

void meta_state_clear(struct dfs_meta *meta)
{
    DFS_ASSERT(meta->phase == META_BOOTING);
    meta_nodes_clear(meta);
    meta->keys->newest = 1;
    state_end(meta);
    state_begin(meta);
    meta->epoch = 0;
    meta->mark = 0;
    meta->served_ms = 0;
    meta->numbers.reserved = 0;
    meta_hosts_apply(meta->hosts, &(struct meta_r_hosts){0});
    const enum dfs_status status = meta_settings_apply(meta, &(struct meta_r_settings){0});

    DFS_ASSERT(status == DFS_OK);
}

void meta_state_close(struct dfs_meta *meta)
{
    state_end(meta);
    dfs_free(meta->ns);
    dfs_free(meta->map);
    dfs_free(meta->layouts);
    dfs_free(meta->trees);
    dfs_free(meta->properties);
    dfs_free(meta->outcomes);
    dfs_free(meta->epochs);
    dfs_free(meta->sessions);
    dfs_free(meta->hosts);
    dfs_free(meta->replication->notes);
    dfs_free(meta->replication);
    meta_settings_close(meta);
    dfs_free(meta->records);
    meta->ns = NULL;
    meta->map = NULL;
    meta->layouts = NULL;
    meta->trees = NULL;
    meta->properties = NULL;
    meta->outcomes = NULL;
    meta->epochs = NULL;
    meta->sessions = NULL;
    meta->records = NULL;
}

/* Files -------------------------------------------------------------------------------------------------- */

static enum dfs_status apply_blocks(struct meta_staged *staged, const struct meta_r_blocks *record)
{
    if (record->first == 0) {
        staged->file = record->file;
        staged->count = 0;
    }
    if (!dfs_id_equal(&staged->file, &record->file) || record->first != staged->count ||
        record->blocks_count > DFS_BLOCKS_PER_FILE_MAX - staged->count)
        return DFS_BAD_REQUEST;
    if (staged->room < staged->count + record->blocks_count) {
        if (staged->room == 0)
            staged->room = STAGED_ROOM_FIRST;
        while (staged->room < staged->count + record->blocks_count)
            staged->room *= 2;
        staged->extents = dfs_realloc_array(staged->extents, staged->room, sizeof *staged->extents);
    }
    DFS_ASSERT(staged->count + record->blocks_count <= staged->room);
    for (uint32_t i = 0; i < record->blocks_count; i++) {
        staged->extents[staged->count++] = (struct meta_extent){.generation = record->blocks[i].generation,
                                                                .length_bytes = record->blocks[i].length_bytes,
                                                                .crc32c = record->blocks[i].crc32c};
    }
    return DFS_OK;
}

static enum dfs_status apply_runs(struct meta_staged_runs *staged, const struct meta_r_runs *record)
{
    if (record->first == 0) {
        staged->file = record->file;
        staged->count = 0;
    }
    if (!dfs_id_equal(&staged->file, &record->file) || record->first != staged->count ||
        record->runs_count > DFS_BLOCKS_PER_FILE_MAX - staged->count)
        return DFS_BAD_REQUEST;
    if (staged->room < staged->count + record->runs_count) {
        staged->room = 2 * (staged->count + record->runs_count);
        staged->runs = dfs_realloc_array(staged->runs, staged->room, sizeof *staged->runs);
    }
    for (uint32_t i = 0; i < record->runs_count; i++)
        staged->runs[staged->count++] = (struct meta_run){
            .file = record->runs[i].file, .first = record->runs[i].first, .count = record->runs[i].count};
    return DFS_OK;
}

/* When something that goes to the trash now may expire. During a replay that is not known yet (meta_trash_replayed). */
static dfs_time_ns trash_due(const struct dfs_meta *meta)
{
    return meta->phase == META_BOOTING ? META_TRASH_BY_WALL : dfs_time_add(meta->now, meta->config.trash_keep_ns);
}

/* A name came or went in this folder. NULL: it is gone. */
static void folder_touch(struct meta_folder *folder, uint64_t now_ns)
{
    if (folder == NULL || now_ns == 0)
        return;
    if ((int64_t)folder->attributes.modified_ns < (int64_t)now_ns)
        folder->attributes.modified_ns = now_ns;
    if (folder->changed_ns < now_ns)
        folder->changed_ns = now_ns;
}

/* During a replay a record may name a folder that has gone since: the checkpoint does not have it. It goes again at the end. NULL: no folder has this number. */
static struct meta_folder *folder_named(struct dfs_meta *meta, uint64_t number)
{
    struct meta_folder *folder = meta_folders_find(&meta->ns->folders, number);

    if (folder == NULL && meta->ns->replaying && number >= META_FOLDERS_FIRST)
        folder = meta_folders_add(&meta->ns->folders, number);
    return folder;
}

static void version_assign(struct dfs_meta *meta, struct meta_version *version, struct meta_place place, bool current,
                           uint64_t number, uint64_t removed_ms)
{
    if (current)
        meta_namespace_place(meta->ns, version, place, number);
    else
        meta_namespace_trash(meta->ns, version, place, number, removed_ms, trash_due(meta));
}

/* The version with its blocks, nowhere yet; or the one that is there already. NULL: the blocks do not fit. */
static struct meta_version *version_make(struct dfs_meta *meta, const struct meta_r_file_2 *record)
{
    struct meta_version *version = meta_namespace_file(meta->ns, &record->file);
    const struct meta_staged *staged = &meta->records->staged;
    const struct dfs_text account = record->is_alias != 0 ? record->linker : record->account;

    if (version != NULL)
        return version;
    if (record->blocks > 0 && (staged->count != record->blocks || !dfs_id_equal(&staged->file, &record->file)))
        return NULL;
    version = meta_namespace_add(meta->ns, &record->file, record->serial);
    meta_version_account_set(meta->ns, version, account.at, account.count);
    version->size_bytes = record->size_bytes;
    version->created_ms = record->created_ms & META_CREATED_MASK;
    version->entry = record->entry;
    version->generation = record->generation & META_GENERATION_MASK;
    version->marks = (record->is_reserved != 0 ? META_VERSION_RESERVED : 0) |
                     (record->is_spilled != 0 ? META_VERSION_SPILLED : 0) |
                     (record->special == DFS_KIND_FIFO ? META_VERSION_FIFO : 0) |
                     (record->special == DFS_KIND_SOCKET ? META_VERSION_SOCKET : 0);
    version->digest = record->digest;
    version->block_size_bytes = record->block_size_bytes & 0xffffff; /* a block has at most 10 MB: this loses nothing */
    version->file.copies_wanted = record->copies_wanted;
    version->file.choice = record->choice;
    version->file.ack = record->ack & 3u;
    version->file.durability = record->durability & 3u;
    version->file.flags = (record->even != 0 ? META_FILE_EVEN : 0) | (record->is_alias != 0 ? META_FILE_ALIAS : 0);
    meta_seal_note(meta, version, record->secret);
    meta_blockmap_add(meta->map, &version->file, staged->extents, record->blocks);
    for (uint32_t i = 0; i < record->blocks; i++)
        meta_block_charge(meta, meta_file_at(&version->file, i), 1);
    return version;
}

/* The blocks that make up a composed version. false: they are not the ones that came before, or one does not exist. */
static bool layout_make(struct dfs_meta *meta, struct meta_version *version, const struct meta_r_file_2 *record)
{
    const struct meta_staged_runs *staged = &meta->records->staged_runs;

    if ((version->file.flags & META_FILE_COMPOSED) != 0)
        return true; /* assigned again */
    if (staged->count != record->runs || !dfs_id_equal(&staged->file, &record->file))
        return false;
    version->file.flags |= META_FILE_COMPOSED;
    meta_layouts_add_runs(meta->layouts, version->number, staged->runs, staged->count);
    return meta->ns->replaying || meta_layout_resolve(meta, version);
}

static bool tree_assign(struct dfs_meta *meta, struct meta_version *version, uint64_t root)
{
    struct meta_tree *tree = meta_trees_assign(meta->trees, version->number, root);

    version->file.flags |= META_FILE_SLICED;
    return meta->ns->replaying || meta_trees_resolve(meta->trees, tree);
}

static enum dfs_status apply_root(struct dfs_meta *meta, const struct meta_r_root *record)
{
    struct meta_version *version = meta_namespace_file(meta->ns, &record->file);

    if (version == NULL || !meta_version_is_sliced(version))
        return DFS_OK; /* it expired before the checkpoint reached it */
    if (!tree_assign(meta, version, record->root))
        return DFS_BAD_REQUEST;
    meta_replication_changed(meta, version);
    return DFS_OK;
}

/* Some blocks of a file that has expired. */
static enum dfs_status apply_nameless(struct dfs_meta *meta, const struct meta_r_nameless *record)
{
    struct meta_version *version = meta_namespace_file(meta->ns, &record->file);

    if (version == NULL) {
        version = meta_namespace_add(meta->ns, &record->file, 0);
        meta_version_account_set(meta->ns, version, record->account.at, record->account.count);
        version->file.copies_wanted = record->copies_wanted;
        version->file.ack = record->ack & 3u;
        version->file.durability = record->durability & 3u;
        meta_seal_note(meta, version, record->secret);
        meta_blockmap_add_none(meta->map, &version->file, record->blocks);
        meta_namespace_unname(meta->ns, version);
    }
    if (version->file.blocks_count != record->blocks)
        return DFS_BAD_REQUEST;
    for (uint32_t i = 0; i < record->left_count; i++) {
        const struct dfs_w_left *left = &record->left[i];
        const struct meta_extent extent = {.generation = left->extent.generation,
                                           .length_bytes = left->extent.length_bytes,
                                           .crc32c = left->extent.crc32c};

        if (left->index >= record->blocks || meta_file_at(&version->file, left->index) != 0)
            return DFS_BAD_REQUEST;
        meta_blockmap_add_one(meta->map, &version->file, left->index, &extent);
        meta_block_charge(meta, meta_file_at(&version->file, left->index), 1);
    }
    return DFS_OK;
}

static bool name_is_valid(struct dfs_text name)
{
    return meta_path_is_valid(name.at, name.count) && memchr(name.at, '/', name.count) == NULL;
}

/* A link has no blocks, and stays one. */
static bool link_is_possible(const struct meta_version *version, const struct meta_r_file_2 *record)
{
    return record->target.count > 0 ? version->file.blocks_count == 0 && record->runs == 0
                                    : (version->file.flags & META_FILE_LINK) == 0;
}

static enum dfs_status apply_file_2(struct dfs_meta *meta, const struct meta_r_file_2 *record)
{
    const struct meta_attributes attributes = {.modified_ns = record->modified_ns,
                                               .mode = record->mode,
                                               .uid = record->uid,
                                               .gid = record->gid,
                                               .xattrs = record->xattrs.at,
                                               .xattrs_bytes = record->xattrs.count};
    struct meta_folder *folder = folder_named(meta, record->folder);
    struct meta_version *version;

    if (folder == NULL || !name_is_valid(record->name) || !meta_choice_is_valid(record->choice))
        return DFS_BAD_REQUEST;
    version = version_make(meta, record);
    if (version == NULL || !link_is_possible(version, record))
        return DFS_BAD_REQUEST;
    if (record->runs > 0 && !layout_make(meta, version, record))
        return DFS_BAD_REQUEST;
    if (record->is_sliced != 0 && (record->runs > 0 || !tree_assign(meta, version, record->root)))
        return DFS_BAD_REQUEST;
    if (record->target.count > 0)
        meta_version_link_set(version, record->target.at, record->target.count);
    meta_version_attributes_set(meta->ns, version, &attributes);
    meta_version_ctime_set(version, (struct meta_ctime){record->changed_s, record->changed_ms});
    meta_version_arrival_set(version, record->stored_ms, record->named_ms);
    folder_touch(folder, record->touched_ns);
    version_assign(meta, version,
                   (struct meta_place){.folder = folder->no, .name = record->name.at, .name_bytes = record->name.count},
                   record->current != 0, record->version, record->removed_ms);
    meta_replication_changed(meta, version);
    return DFS_OK;
}

static enum dfs_status apply_place_2(struct dfs_meta *meta, const struct meta_r_place_2 *record)
{
    struct meta_version *version = meta_namespace_file(meta->ns, &record->file);
    struct meta_folder *folder = folder_named(meta, record->folder);

    if (folder == NULL || !name_is_valid(record->name))
        return DFS_BAD_REQUEST;
    folder_touch(folder, record->touched_ns);
    folder_touch(meta_folders_find(&meta->ns->folders, record->from), record->touched_ns);
    if (version == NULL)
        return DFS_OK; /* it has expired since, and the checkpoint knows */
    meta_version_ctime_set(version, (struct meta_ctime){record->changed_s, record->changed_ms});
    meta_version_arrival_set(version, record->stored_ms, record->named_ms);
    if (record->entry != 0)
        meta_version_entry_set(meta->ns, version, record->entry);
    if (record->generation != 0)
        version->generation = record->generation & META_GENERATION_MASK;
    version_assign(meta, version,
                   (struct meta_place){.folder = folder->no, .name = record->name.at, .name_bytes = record->name.count},
                   record->current != 0, record->version, record->removed_ms);
    return DFS_OK;
}

static enum dfs_status apply_file(struct dfs_meta *meta, const struct meta_r_file *record)
{
    if (!meta_path_is_valid(record->path.at, record->path.count))
        return DFS_BAD_REQUEST;
    const struct meta_r_file_2 converted = meta_earlier_file(meta->ns, record);

    return apply_file_2(meta, &converted);
}

static enum dfs_status apply_place(struct dfs_meta *meta, const struct meta_r_place *record)
{
    if (!meta_path_is_valid(record->path.at, record->path.count))
        return DFS_BAD_REQUEST;
    if (meta_namespace_file(meta->ns, &record->file) == NULL)
        return DFS_OK; /* it has expired since, and the checkpoint knows */
    const struct meta_r_place_2 converted = meta_earlier_move(meta->ns, record);

    return apply_place_2(meta, &converted);
}

static void apply_trashed(struct dfs_meta *meta, const struct meta_r_trashed *record)
{
    struct meta_version *version = meta_namespace_file(meta->ns, &record->file);

    if (record->served_ms > meta->records->trashed_ms)
        meta->records->trashed_ms = record->served_ms;
    if (meta->phase == META_BOOTING || meta->phase == META_FOLLOWING)
        meta_trash_replay(meta, version, record->served_ms);
    if (version == NULL || version->trash == 0)
        return;
    meta_trash_at(meta->ns, version->trash)->parent_modified_ns = record->parent_modified_ns;
    meta_trash_at(meta->ns, version->trash)->original = record->original;
    if (record->is_hidden == 0)
        return;
    meta_namespace_hide(meta->ns, version);
    if (meta->phase != META_BOOTING)
        meta_namespace_due_set(meta->ns, version, meta->now);
}

static void apply_backup(struct dfs_meta *meta, const struct meta_r_backup *record)
{
    struct meta_r_backup *kept = &meta->records->backup;

    if (record->service_count > 0 && record->forgets != 0)
        meta_services_remove(meta->services, record->service);
    else if (record->service_count > 0)
        meta_services_assign(meta->services, record->service, &record->reporter);
    *kept = *record;
    kept->service = NULL;
    kept->service_count = 0;
    kept->forgets = 0;
    kept->reporter = (struct dfs_id){{0}};
}

static struct meta_limits limits_of(const struct meta_r_folder *record)
{
    if (record->has_quota == 0)
        return META_NO_LIMITS;
    return (struct meta_limits){record->files_max, record->bytes_max,
                                record->trash_limit.is_limited != 0 ? record->trash_limit.bytes : META_UNLIMITED};
}

static enum dfs_status apply_attributes(struct dfs_meta *meta, const struct meta_r_attributes *record)
{
    const struct meta_attributes attributes = {.modified_ns = record->modified_ns,
                                               .mode = record->mode,
                                               .uid = record->uid,
                                               .gid = record->gid,
                                               .xattrs = record->xattrs.at,
                                               .xattrs_bytes = record->xattrs.count};
    struct meta_version *version = meta_namespace_file(meta->ns, &record->file);

    if (version != NULL) {
        meta_version_attributes_set(meta->ns, version, &attributes);
        meta_version_ctime_set(version, (struct meta_ctime){record->changed_s, record->changed_ms});
    }
    return DFS_OK;
}

uint32_t meta_version_properties(const struct dfs_meta *meta, const struct meta_version *version,
                                 struct dfs_w_property ret_all[DFS_PROPERTIES_MAX])
{
    struct meta_property all[DFS_PROPERTIES_MAX];
    const uint32_t count = meta_properties_get(meta->properties, version->number, all);

    for (uint32_t i = 0; i < count; i++)
        ret_all[i] = (struct dfs_w_property){.name = {.at = all[i].name, .count = all[i].name_bytes},
                                             .value = {.at = all[i].value, .count = all[i].value_bytes}};
    return count;
}

static enum dfs_status apply_properties(struct dfs_meta *meta, const struct meta_r_properties *record)
{
    const struct meta_version *version = meta_namespace_file(meta->ns, &record->file);
    struct meta_property all[DFS_PROPERTIES_MAX];

    for (uint32_t i = 0; i < record->properties_count; i++)
        all[i] = (struct meta_property){.name = record->properties[i].name.at,
                                        .value = record->properties[i].value.at,
                                        .name_bytes = (uint16_t)record->properties[i].name.count,
                                        .value_bytes = (uint16_t)record->properties[i].value.count};
    if (version != NULL)
        meta_properties_set(meta->properties, version->number, all, record->properties_count, &record->origin);
    return DFS_OK;
}

static enum dfs_status apply_folder(struct dfs_meta *meta, const struct meta_r_folder *record)
{
    struct meta_folders *folders = &meta->ns->folders;
    struct meta_folder *folder = meta_folders_find(folders, record->number);
    struct meta_folder *parent = NULL;
    const struct meta_folder_trash trash = {.removed_ms = record->removed_ms,
                                            .served_ms = record->served_ms,
                                            .parent_modified_ns = record->parent_modified_ns};

    if (record->number != META_ROOT) {
        if (record->number < META_FOLDERS_FIRST || record->number == record->parent || !name_is_valid(record->name))
            return DFS_BAD_REQUEST;
        parent = folder_named(meta, record->parent);
        if (parent == NULL)
            return DFS_BAD_REQUEST;
        if (folder == NULL)
            folder = meta_folders_add(folders, record->number);
        folder_touch(parent, record->touched_ns);
        folder_touch(meta_folders_find(folders, record->from), record->touched_ns);
        meta_folders_set_trash(folders, folder, record->made == 0 && record->removed_ms != 0 ? &trash : NULL);
    }
    meta_folders_set_attributes(folders, folder,
                                &(struct meta_attributes){.modified_ns = record->modified_ns,
                                                          .mode = record->mode,
                                                          .uid = record->uid,
                                                          .gid = record->gid,
                                                          .xattrs = record->xattrs.at,
                                                          .xattrs_bytes = record->xattrs.count});
    folder->changed_ns = record->changed_ns;
    folder->created_ns = record->created_ns != 0 ? record->created_ns : record->changed_ns;
    folder->moved_ns = record->moved_ns;
    folder->keyed_s = record->keyed_s != 0 ? record->keyed_s : (uint32_t)(record->changed_ns / DFS_SECONDS);
    folder->is_keyless = record->made != 0 && record->is_keyless != 0;
    folder->birth = record->birth;
    meta_folders_set_limits(folders, folder, limits_of(record));
    meta_folders_set_entry(folders, folder, record->entry != 0 ? record->entry : record->number);
    if (record->newest > folders->newest)
        folders->newest = record->newest;
    if (parent != NULL) /* last: a folder that is not needed any more goes */
        meta_namespace_folder_place(
            meta->ns, folder,
            (struct meta_place){.folder = parent->no, .name = record->name.at, .name_bytes = record->name.count},
            record->made != 0);
    return DFS_OK;
}

static enum dfs_status apply_quota(struct dfs_meta *meta, const struct meta_r_quota *record)
{
    if (record->account.count == 0)
        return DFS_BAD_REQUEST;
    struct meta_account *account = meta_accounts_take(&meta->ns->accounts, record->account.at, record->account.count);

    account->limits = (struct meta_limits){record->files_max, record->bytes_max, META_UNLIMITED};
    account->links_max = record->limits_links != 0 ? record->links_max : META_UNLIMITED;
    return DFS_OK;
}

/* Data servers ---------------------------------------------------------------------------------------------- */

/* Numbers are given in order and kept. */
static bool node_is_possible(const struct dfs_meta *meta, const struct meta_r_node *record)
{
    struct meta_r_node other;
    uint32_t at = record->number;
    uint32_t before = at == 0 ? 0 : at - 1;
    uint16_t known;

    if (meta_nodes_find(meta, &record->node, &known))
        return known == record->number;
    return !meta_nodes_record_at(meta, &at, &other) &&
           (record->number == 0 || meta_nodes_record_at(meta, &before, &other));
}

/* The journal itself ------------------------------------------------------------------------------------- */

struct meta_r_format meta_format_record(const struct dfs_meta *meta)
{
    return (struct meta_r_format){.format = META_FORMAT,
                                  .least_reader = (uint32_t)dfs_max(meta->records->least_reader, META_FORMAT_PREVIOUS)};
}

static enum dfs_status apply_format(struct dfs_meta *meta, const struct meta_r_format *record)
{
    if (record->format > meta->records->format)
        meta->records->format = record->format;
    if (record->least_reader > meta->records->least_reader)
        meta->records->least_reader = record->least_reader;
    return record->least_reader <= META_FORMAT ? DFS_OK : DFS_REFUSED;
}

static enum dfs_status apply_epoch(struct dfs_meta *meta, const struct meta_r_epoch *record)
{
    const struct meta_epoch entry = {.mark = record->mark,
                                     .number = record->epoch,
                                     .batch_end = record->batch_end,
                                     .ended_ms = record->ended_ms,
                                     .cut = record->cut != 0,
                                     .released = record->released != 0,
                                     .beyond = record->beyond != 0,
                                     .restoring = record->restoring != 0};

    if (!meta_epochs_assign(meta->epochs, &entry))
        return DFS_BAD_REQUEST;
    if (entry.batch_end == META_EPOCH_RUNS && meta->mark != entry.mark) {
        meta->mark = entry.mark;
        meta->served_since = meta->now; /* on a standby too: nobody served before, and the trash must not age for it */
    }
    return DFS_OK;
}

/* All ---------------------------------------------------------------------------------------------------- */

/* Notes whether blocks or runs were read whose file has still to come. It never comes when another server has started behind them. */
static void follow_halves(struct meta_records *records, enum meta_record_number number)
{
    if (number == META_RECORD_BLOCKS || number == META_RECORD_RUNS || number == META_RECORD_PAGE)
        records->halfway = true;
    else if (number == META_RECORD_FILE || number == META_RECORD_FILE_2 || number == META_RECORD_START ||
             number == META_RECORD_ROOT)
        records->halfway = false;
}

enum dfs_status meta_apply(struct dfs_meta *meta, enum meta_record_number number, const union meta_any_record *record)
{
    struct meta_version *version;

    follow_halves(meta->records, number);

    switch (number) {
    case META_RECORD_START:
        if (!dfs_id_equal(&record->start.cluster, &meta->config.cluster))
            return DFS_WRONG_CLUSTER;
        if (record->start.epoch > meta->epoch)
            meta->epoch = record->start.epoch;
        if (!meta->ns->replaying) /* the previous leader may have stopped within a commit */
            meta_trees_drop_pending(meta->trees);
        return DFS_OK;
    case META_RECORD_BLOCKS:
        return apply_blocks(&meta->records->staged, &record->blocks);
    case META_RECORD_FILE:
        return apply_file(meta, &record->file);
    case META_RECORD_PLACE:
        return apply_place(meta, &record->place);
    case META_RECORD_PROPERTIES:
        return apply_properties(meta, &record->properties);
    case META_RECORD_RUNS:
        return apply_runs(&meta->records->staged_runs, &record->runs);
    case META_RECORD_PAGE:
        return meta_trees_add_page(meta->trees, &record->page) ? DFS_OK : DFS_BAD_REQUEST;
    case META_RECORD_ROOT:
        return apply_root(meta, &record->root);
    case META_RECORD_REPLICATION:
        return meta_replication_apply(meta, &record->replication);
    case META_RECORD_SETTINGS:
        return meta_settings_apply(meta, &record->settings);
    case META_RECORD_HOSTS:
        meta_hosts_apply(meta->hosts, &record->hosts);
        return DFS_OK;
    case META_RECORD_QUOTA:
        return apply_quota(meta, &record->quota);
    case META_RECORD_SNAPSHOT:
        return meta_snapshot_apply(meta, &record->snapshot);
    case META_RECORD_SCHEDULE:
        return meta_schedule_apply(meta, &record->schedule);
    case META_RECORD_ROW:
        return meta_row_apply(meta, &record->row);
    case META_RECORD_FEATURES:
        meta->records->features = record->features.features;
        return DFS_OK;
    case META_RECORD_NAMELESS:
        return apply_nameless(meta, &record->nameless);
    case META_RECORD_FOLDER:
        return apply_folder(meta, &record->folder);
    case META_RECORD_FILE_2:
        return apply_file_2(meta, &record->file_2);
    case META_RECORD_PLACE_2:
        return apply_place_2(meta, &record->place_2);
    case META_RECORD_ATTRIBUTES:
        return apply_attributes(meta, &record->attributes);
    case META_RECORD_EXPIRE:
        version = meta_namespace_file(meta->ns, &record->expire.file);
        if (version != NULL)
            meta_version_expired(meta, version);
        return DFS_OK;
    case META_RECORD_OUTCOME:
        meta_outcomes_add(meta->outcomes, &(struct meta_outcome){.operation = record->outcome.operation,
                                                                 .version = record->outcome.version,
                                                                 .blocks = record->outcome.blocks,
                                                                 .status = record->outcome.status,
                                                                 .replicas_durable = record->outcome.replicas_durable});
        return DFS_OK;
    case META_RECORD_NODE:
        if (!node_is_possible(meta, &record->node))
            return DFS_BAD_REQUEST;
        meta_nodes_apply_node(meta, &record->node);
        return DFS_OK;
    case META_RECORD_SERVER:
        if (record->server.number >= meta->nodes->count)
            return DFS_BAD_REQUEST;
        meta_nodes_apply_server(meta, &record->server);
        return DFS_OK;
    case META_RECORD_KEY:
        meta_keys_apply(meta, &record->key);
        return DFS_OK;
    case META_RECORD_FORMAT:
        return apply_format(meta, &record->format);
    case META_RECORD_EPOCH:
        return apply_epoch(meta, &record->epoch);
    case META_RECORD_SERVED:
        if (record->served.served_ms > meta->served_ms)
            meta->served_ms = record->served.served_ms;
        meta->served_since = meta->now;
        meta_numbers_apply(meta, record->served.numbers_reserved);
        return DFS_OK;
    case META_RECORD_TRASHED:
        apply_trashed(meta, &record->trashed);
        return DFS_OK;
    case META_RECORD_SESSION:
        return meta_session_apply(meta->sessions, &record->session);
    case META_RECORD_HOLD:
        return meta_hold_apply(meta->sessions, &record->hold);
    case META_RECORD_REBALANCE:
        meta->records->rebalance = record->rebalance;
        return DFS_OK;
    case META_RECORD_DISPUTED:
        meta->records->disputed_count = record->disputed.blocks_count;
        for (uint32_t i = 0; i < record->disputed.blocks_count; i++)
            meta->records->disputed[i] = record->disputed.blocks[i];
        return DFS_OK;
    case META_RECORD_UNFINISHED:
        if (meta_namespace_file(meta->ns, &record->unfinished.file) != NULL)
            meta_incomplete_set(&meta->records->incomplete, &record->unfinished);
        return DFS_OK;
    case META_RECORD_BUCKET:
        meta_buckets_set(&meta->records->buckets, &record->bucket);
        return DFS_OK;
    case META_RECORD_LABELS:
        meta->records->labels_count = record->labels.labels_count;
        for (uint32_t i = 0; i < record->labels.labels_count; i++)
            meta->records->labels[i] = record->labels.labels[i];
        return DFS_OK;
    case META_RECORD_BACKUP:
        apply_backup(meta, &record->backup);
        return DFS_OK;
    case META_RECORD_CHECKPOINT:
    case META_RECORD_CHECKPOINT_END:
    case META_RECORD_TERM:
    case META_RECORD_BEAT:
    case META_RECORD_TOLD:
        return DFS_BAD_REQUEST; /* they are in checkpoints or beside the journal, and others read them */
    }
    dfs_unreachable("unknown journal record type");
}
