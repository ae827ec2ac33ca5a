#include "sim/replicas/snapshots.h"

#include "core/base/hash.h"
#include "core/base/mem.h"
#include "core/meta/copies/copymap.h"
#include "core/meta/persist/apply.h"
#include "core/meta/persist/sharing.h"
#include "core/meta/persist/versions.h"
#include "core/meta/state/order.h"
#include "core/meta/state/trees.h"

#include <stdlib.h>
#include <string.h>

void sim_facts_attributes(struct sim_facts *facts, struct meta_attributes attributes)
{
    facts->mode = attributes.mode;
    facts->uid = attributes.uid;
    facts->gid = attributes.gid;
    facts->modified_ns = attributes.modified_ns;
    facts->xattrs = dfs_hash64(0, attributes.xattrs, attributes.xattrs_bytes);
}

void sim_facts_properties(struct sim_facts *facts, const struct dfs_w_property *all, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        facts->properties +=
            dfs_hash64(dfs_hash64(0, all[i].name.at, all[i].name.count), all[i].value.at, all[i].value.count);
}

void sim_facts_content(struct sim_facts *facts, const struct dfs_meta *meta, const struct meta_version *version)
{
    facts->kind = meta_version_kind(version);
    if (facts->kind == DFS_KIND_LINK)
        facts->content = dfs_hash64(0, version->file.blocks.target, version->size_bytes);
    for (uint32_t i = 0; i < meta_version_blocks(meta, version); i++) {
        struct dfs_w_piece piece = {.slice.offset = meta_version_offset(meta, version, i)};
        struct dfs_block_id id;

        if (meta_version_is_sliced(version))
            piece = meta_slice_piece(meta->map, meta_page_slice(meta_version_root(meta, version), i));
        meta_block_id(meta, meta_version_block(meta, version, i), &id);
        const uint64_t fields[] = {id.index, piece.slice.offset, piece.slice.skip, piece.slice.length};

        facts->content = dfs_hash64(dfs_hash64(facts->content, &id.file, sizeof id.file), fields, sizeof fields);
    }
}

const char *sim_facts_differ(const struct sim_facts *a, const struct sim_facts *b)
{
#define MEMBER(name) \
    { \
        #name, offsetof(struct sim_facts, name), sizeof a->name \
    }
    static const struct {
        const char *name;
        size_t offset;
        size_t bytes;
    } members[] = {MEMBER(file),       MEMBER(folder),      MEMBER(entry),      MEMBER(version),
                   MEMBER(size_bytes), MEMBER(names),       MEMBER(mode),       MEMBER(uid),
                   MEMBER(gid),        MEMBER(modified_ns), MEMBER(changed_ns), MEMBER(kind),
                   MEMBER(xattrs),     MEMBER(properties),  MEMBER(content),    MEMBER(is_implied)};
#undef MEMBER

    for (size_t i = 0; i < sizeof members / sizeof members[0]; i++) {
        if (memcmp((const char *)a + members[i].offset, (const char *)b + members[i].offset, members[i].bytes) != 0)
            return members[i].name;
    }
    return NULL;
}

static struct sim_facts folder_facts(const struct meta_folder *folder)
{
    struct sim_facts facts = {.folder = folder->number,
                              .entry = folder->entry,
                              .names = 1,
                              .changed_ns = folder->changed_ns,
                              .is_implied = meta_folder_is_implied(folder),
                              .kind = DFS_KIND_FOLDER};

    sim_facts_attributes(&facts, folder->attributes);
    return facts;
}

static struct sim_facts file_facts(const struct dfs_meta *meta, const struct meta_version *version)
{
    struct dfs_w_property properties[DFS_PROPERTIES_MAX];
    struct sim_facts facts = {.file = version->file.id,
                              .entry = version->entry,
                              .version = version->version,
                              .size_bytes = version->size_bytes,
                              .names = meta_version_aliases(meta->ns, version) + 1,
                              .changed_ns = meta_version_changed_ns(version)};

    sim_facts_attributes(&facts, meta_version_attributes(meta->ns, version));
    sim_facts_properties(&facts, properties, meta_version_properties(meta, version, properties));
    sim_facts_content(&facts, meta, version);
    return facts;
}

static void add_item(struct sim_snapshot *snapshot, const char *above, struct dfs_text name, struct sim_facts facts)
{
    const size_t room = strlen(above) + name.count + 2;
    char *path = dfs_alloc(room);

    (void)snprintf(path, room, "%s%.*s%s", above, (int)name.count, name.at,
                   facts.kind == DFS_KIND_FOLDER && name.count > 0 ? "/" : "");
    if ((snapshot->count & (snapshot->count - 1)) == 0)
        snapshot->items = dfs_realloc_array(snapshot->items, 2 * snapshot->count + 1, sizeof *snapshot->items);
    snapshot->items[snapshot->count++] = (struct sim_copied){path, facts};
}

static void add_children(struct sim_snapshot *snapshot, const struct dfs_meta *meta, struct sim_copied above)
{
    const struct meta_namespace *ns = meta->ns;
    const struct meta_folder *folder = meta_folders_find(&ns->folders, above.facts.folder);

    for (const struct meta_path *at = meta_order_at_least(&ns->paths, folder->first, "", 0); at != NULL;
         at = meta_order_next(&ns->paths, at)) {
        const struct dfs_text name = {at->text, at->text_bytes};

        if (at->is_folder)
            add_item(snapshot, above.path, name, folder_facts(meta_folder_at(&ns->folders, at->current)));
        else if (!meta_version_is_reserved(meta_path_current(ns, at)))
            add_item(snapshot, above.path, name, file_facts(meta, meta_path_current(ns, at)));
    }
}

static int by_path(const void *a, const void *b)
{
    return strcmp(((const struct sim_copied *)a)->path, ((const struct sim_copied *)b)->path);
}

struct sim_snapshot *sim_snapshots_add(struct sim_snapshots *snapshots, const struct dfs_meta *meta,
                                       const struct meta_snapshot *taken)
{
    struct sim_snapshot *snapshot = dfs_alloc_zero(sizeof *snapshot);

    snapshot->taken = *taken;
    add_item(snapshot, "", dfs_text_of(""), folder_facts(meta_folders_find(&meta->ns->folders, taken->folder)));
    for (size_t i = 0; i < snapshot->count; i++) {
        if (snapshot->items[i].facts.kind == DFS_KIND_FOLDER)
            add_children(snapshot, meta, snapshot->items[i]);
    }
    qsort(snapshot->items, snapshot->count, sizeof *snapshot->items, by_path);
    snapshots->all = dfs_realloc_array(snapshots->all, snapshots->count + 1, sizeof(struct sim_snapshot *));
    snapshots->all[snapshots->count++] = snapshot;
    return snapshot;
}

void sim_snapshots_close(struct sim_snapshots *snapshots)
{
    for (size_t i = 0; i < snapshots->count; i++) {
        for (size_t k = 0; k < snapshots->all[i]->count; k++)
            dfs_free(snapshots->all[i]->items[k].path);
        dfs_free(snapshots->all[i]->items);
        dfs_free(snapshots->all[i]);
    }
    dfs_free(snapshots->all);
}

bool sim_snapshot_is(const struct sim_snapshot *snapshot, const struct meta_snapshot *found)
{
    const struct meta_snapshot *taken = &snapshot->taken;

    return found != NULL && found->tick == taken->tick && found->folder == taken->folder &&
           found->created_ms == taken->created_ms && found->shown_ms == taken->shown_ms &&
           (snapshot->was_extended ? found->due_ms >= taken->due_ms : found->due_ms == taken->due_ms) &&
           found->is_undo == taken->is_undo && found->is_temporary == taken->is_temporary &&
           found->is_protected == taken->is_protected && found->key_bytes == taken->key_bytes &&
           memcmp(found->key, taken->key, taken->key_bytes) == 0;
}

static int path_to_item(const void *path, const void *item)
{
    return strcmp(path, ((const struct sim_copied *)item)->path);
}

const struct sim_copied *sim_snapshot_find(const struct sim_snapshot *snapshot, const char *path)
{
    return bsearch(path, snapshot->items, snapshot->count, sizeof *snapshot->items, path_to_item);
}

const struct sim_copied *sim_snapshot_skip(const struct sim_snapshot *snapshot, const struct sim_copied *item)
{
    const struct sim_copied *next = item + 1;

    while (item->facts.kind == DFS_KIND_FOLDER && next < snapshot->items + snapshot->count &&
           strncmp(next->path, item->path, strlen(item->path)) == 0)
        next++;
    return next;
}
