/* Carries the table of nodes. The successor trusts no cached name, but keeps the kernel's pages. */
#include "core/base/mem.h"
#include "core/files/handover/sections.h"

/* The bits above are the alias. */
#define NUMBER_MAX ((UINT64_C(1) << 48) - 1)

static void carry_state(struct files_codec *codec, struct dfs_w_state *state)
{
    CARRY(codec, state->generation);
    CARRY(codec, state->is_reserved);
    CARRY(codec, state->is_removed);
    CARRY(codec, state->is_async);
    CARRY(codec, state->is_read_only);
    CARRY(codec, state->is_sliced);
    CARRY(codec, state->hole_bytes);
    CARRY(codec, state->other_names);
    CARRY(codec, state->has_xattrs);
}

static void carry_attributes(struct files_codec *codec, struct dfs_w_attributes *attributes)
{
    CARRY(codec, attributes->mode);
    CARRY(codec, attributes->uid);
    CARRY(codec, attributes->gid);
    CARRY(codec, attributes->modified_ns);
}

/* A returned lease must not be accepted again.
 * Omitted from files_lease:
 *   the cache starts empty: until cache turn is_complete has_times aged_misses gaps complete_at missed_at fetch_after
 *     write_after listed_at link
 *   idle: changing is_exclusive is_fetching creating */
static void carry_lease(struct files_codec *codec, struct files_lease *lease)
{
    CARRY(codec, lease->session);
    CARRY(codec, lease->id);
    CARRY(codec, lease->recalled);
    CARRY(codec, lease->excluded_until);
}

static void carry_folder(struct files_codec *codec, struct files_node *node)
{
    carry_lease(codec, &node->lease);
    CARRY(codec, node->shown_in);
    CARRY(codec, node->alias);
    CARRY(codec, node->is_moving);
}

static void carry_times(struct files_codec *codec, struct files_times *times)
{
    CARRY(codec, times->modified_ns);
    CARRY(codec, times->changed_ns);
}

static void carry_own_times(struct files_codec *codec, struct files_node *node)
{
    if (dfs_files_carry(codec, node->own_times != NULL, 1, "times") == 0)
        return;
    if (node->own_times == NULL)
        node->own_times = dfs_alloc_zero(sizeof *node->own_times);
    carry_times(codec, &node->own_times->stored);
    carry_times(codec, &node->own_times->shown);
}

static void carry_version(struct files_codec *codec, struct files_node *node)
{
    dfs_files_carry_id(codec, &node->file);
    CARRY(codec, node->version);
    CARRY(codec, node->size_bytes);
    CARRY(codec, node->blocks);
    carry_state(codec, &node->state);
    carry_attributes(codec, &node->attributes);
    CARRY(codec, node->changed_ns);
    carry_own_times(codec, node);
    node->target = dfs_files_carry_text(codec, node->target, UINT16_MAX, "target of a link");
    CARRY(codec, node->past.tick);
    CARRY(codec, node->past.folder);
    CARRY(codec, node->newest_seen);
    CARRY(codec, node->overridden);
    CARRY(codec, node->must_follow);
    CARRY(codec, node->is_frozen);
    CARRY(codec, node->is_exclusive);
    CARRY(codec, node->is_scratch);
    CARRY(codec, node->is_unnamed);
    CARRY(codec, node->is_synced);
    CARRY(codec, node->is_unsynced);
    CARRY(codec, node->is_transient);
    CARRY(codec, node->is_unborn);
    CARRY(codec, node->is_lost);
}

static void carry_kernel_view(struct files_codec *codec, struct files_node *node)
{
    CARRY(codec, node->looks);
    CARRY(codec, node->was_behind);
    CARRY(codec, node->has_stale_acl);
    CARRY(codec, node->may_be_mapped);
    dfs_files_carry_users(codec, &node->openers);
    CARRY(codec, node->content);
    CARRY(codec, node->pages);
    CARRY(codec, node->touched);
    CARRY(codec, node->has_grown);
    CARRY(codec, node->wants_writes);
}

/* Omitted from files_node:
 *   rebuilt: link uses handles readers writers viewers followers lockers dirty
 *   the cache starts empty: is_listed cache cached_at turn xattrs pin_round quota
 *   only libdfs: merges
 *   the next invalidation covers the whole file: tail
 *   idle: due compacts is_refreshing queued unready is_closing invalidating comparison held discards awaiting_pages */
static void carry_fields(struct files_codec *codec, struct files_node *node)
{
    CARRY_UP_TO(codec, node->kind, DFS_KIND_LAST);
    CARRY(codec, node->entry);
    CARRY(codec, node->is_primary);
    carry_version(codec, node);
    carry_kernel_view(codec, node);
    if (node->kind == DFS_KIND_FOLDER)
        carry_folder(codec, node);
}

static bool is_within(const struct files_node *inner, const struct files_node *outer)
{
    while (inner != NULL && inner != outer)
        inner = inner->parent;
    return inner != NULL;
}

static void carry_name(struct files_codec *codec, struct files_node *node)
{
    struct files_node *parent = dfs_files_carry_node(codec, node->parent);

    node->name = dfs_files_carry_text(codec, node->name, DFS_PATH_BYTES_MAX, "name");
    CARRY(codec, node->is_beside);
    CARRY(codec, node->is_named);
    if (!codec->loads)
        return;
    const bool is_valid = parent == NULL ? !node->is_named
                                         : node->name != NULL && parent->kind == DFS_KIND_FOLDER &&
                                               node != codec->files->nodes.root && !is_within(parent, node);

    if (dfs_files_codec_expect(codec, is_valid, "parent directory"))
        node->parent = parent;
    else
        node->is_named = false;
}

/* Indexes ---------------------------------------------------------------------------------------------------------- */

static void index_entry(struct files_codec *codec, struct files_node *node)
{
    struct files_nodes *nodes = &codec->files->nodes;

    if (node->is_primary && dfs_files_codec_expect(codec, dfs_files_node_primary(nodes, node->entry) == NULL, "entry"))
        dfs_map_insert(&nodes->by_entry, node);
    else
        node->is_primary = false;
}

static void index_name(struct files_codec *codec, struct files_node *node)
{
    struct files_nodes *nodes = &codec->files->nodes;

    if (node->parent != NULL)
        (void)dfs_files_node_use(node->parent);
    if (node->is_named && dfs_avl_insert(&nodes->by_name, &node->at) != NULL)
        node->is_named = dfs_files_codec_expect(codec, false, "name");
}

/* NULL: the number is invalid or taken. The kernel has the node already, so no limit applies. */
static struct files_node *node_with_number(struct files_nodes *nodes, uint64_t number)
{
    const uint64_t last = nodes->number_last;
    const uint32_t most = nodes->most;

    if (number == 0 || number > last || dfs_files_node_find(nodes, number) != NULL)
        return NULL;
    nodes->number_last = number - 1;
    nodes->most = UINT32_MAX;
    struct files_node *node = dfs_files_node_new(nodes, DFS_KIND_FILE);

    nodes->number_last = last;
    nodes->most = most;
    return node;
}

/* Linked nodes ----------------------------------------------------------------------------------------------------- */

/* These matter for at most a second, so leaves do without them. */
static void carry_recent_use(struct files_codec *codec, struct files_node *node)
{
    CARRY(codec, node->seen_at);
    CARRY(codec, node->looked_at);
    CARRY(codec, node->offered_at);
    CARRY(codec, node->refused_at);
}

/* The list ends with the number 0. */
static uint64_t carry_number(struct files_codec *codec, uint64_t number)
{
    return dfs_files_carry(codec, number, codec->files->nodes.number_last, "inode number");
}

static void save_linked(struct files_codec *codec)
{
    for (size_t i = 0; i < codec->linked_count; i++) {
        struct files_node *node = codec->linked[i];

        (void)carry_number(codec, node->number);
        carry_fields(codec, node);
    }
    (void)carry_number(codec, 0);
}

static void load_linked(struct files_codec *codec, struct files_nodes *nodes)
{
    index_entry(codec, nodes->root);
    for (uint64_t number; (number = carry_number(codec, 0)) != 0;) {
        struct files_node *node = node_with_number(nodes, number);

        if (!dfs_files_codec_expect(codec, node != NULL, "inode number") || node == NULL)
            return;
        carry_fields(codec, node);
        index_entry(codec, node);
        dfs_files_codec_link(codec, node);
    }
}

static bool is_oldest_sibling(const struct files_node *node)
{
    const struct files_node *other = dfs_files_node_sibling(node);

    while (other->number > node->number)
        other = dfs_files_node_sibling(other);
    return other == node;
}

/* The oldest node of an entry lists the others. */
static void carry_siblings(struct files_codec *codec, struct files_node *node)
{
    struct files_node *other = node;

    if (!codec->loads) {
        while (is_oldest_sibling(node) && (other = dfs_files_node_sibling(other)) != node)
            (void)dfs_files_carry_node(codec, other);
        (void)dfs_files_carry_node(codec, NULL);
        return;
    }
    while ((other = dfs_files_carry_node(codec, NULL)) != NULL) {
        const bool is_valid = other != node && other->entry == node->entry && other->kind == node->kind &&
                              dfs_list_empty(&other->siblings);

        if (dfs_files_codec_expect(codec, is_valid, "list of a file's inodes"))
            dfs_list_push(&node->siblings, &other->siblings);
    }
}

/* Omitted from files_nodes:
 *   rebuilt: undecoded by_number all root_path wanted excess
 *   the cache starts empty: leased turn xattrs_bytes has_listed root_checked_at */
void dfs_files_carry_linked_nodes(struct files_codec *codec)
{
    struct files_nodes *nodes = &codec->files->nodes;

    CARRY_UP_TO(codec, nodes->number_last, NUMBER_MAX);
    carry_fields(codec, nodes->root);
    (void)dfs_files_codec_expect(
        codec, nodes->root->kind == DFS_KIND_FOLDER && nodes->root->looks > 0 && nodes->number_last > 0, "root");
    if (codec->loads)
        load_linked(codec, nodes);
    else
        save_linked(codec);
    dfs_files_codec_link(codec, nodes->root);
    for (size_t i = 0; i < codec->linked_count; i++) {
        carry_recent_use(codec, codec->linked[i]);
        carry_name(codec, codec->linked[i]);
        if (codec->loads)
            index_name(codec, codec->linked[i]);
        carry_siblings(codec, codec->linked[i]);
    }
}

/* Leaves ----------------------------------------------------------------------------------------------------------- */

void dfs_files_carry_leaf(struct files_codec *codec, struct files_node *node)
{
    carry_fields(codec, node);
    carry_name(codec, node);
}

bool dfs_files_load_leaf(struct files_codec *codec, uint64_t number)
{
    struct files_nodes *nodes = &codec->files->nodes;
    struct files_node *node = node_with_number(nodes, number);

    if (node == NULL)
        return false;
    dfs_files_carry_leaf(codec, node);
    node->is_named = false; /* the name may have changed since the handover */
    index_entry(codec, node);
    index_name(codec, node);
    if (!dfs_files_codec_expect(codec, dfs_rd_done(&codec->in) && node->looks > 0, "inode"))
        dfs_files_node_forget(nodes, node, node->looks);
    return codec->error == NULL;
}
