#include "core/meta/tree/exposure.h"

#include "core/base/map.h"
#include "core/meta/state/walk.h"
#include "core/meta/tree/inode.h"
#include "core/meta/tree/scope.h"

#include <string.h>

#define SPLIT_WORDS \
    "denied: you may not read the destination, but could read it through another hard link to the file; copy the " \
    "file instead"

/* One direction of a renaming. */
struct motion {
    struct dfs_text from;
    struct dfs_text to;
    const struct meta_found *found;
};

struct check {
    const struct meta_namespace *ns;
    const struct meta_peer *peer;
    struct motion motions[2];
    size_t count;
    uint32_t names;            /* that were examined */
    struct dfs_map unreadable; /* the linked inodes that will have no readable name, by entry */
};

static bool moves(const struct motion *motion, struct dfs_text path)
{
    if (motion->found->folder == NULL)
        return dfs_text_equal(path, motion->from);
    return path.count > motion->from.count && path.at[motion->from.count] == '/' &&
           memcmp(path.at, motion->from.at, motion->from.count) == 0;
}

/* Whether the peer may read the file at `path` under the name that this one becomes. */
static bool is_readable_after(struct check *check, struct dfs_text path)
{
    char after[2 * DFS_PATH_BYTES_MAX];

    check->names++;
    for (const struct motion *motion = check->motions; motion < check->motions + check->count; motion++) {
        if (!moves(motion, path))
            continue;
        const uint32_t rest = path.count - motion->from.count;

        memcpy(after, motion->to.at, motion->to.count);
        memcpy(after + motion->to.count, path.at + motion->from.count, rest);
        return meta_scope_allows(check->peer, "r", (struct dfs_text){after, motion->to.count + rest});
    }
    return meta_scope_allows(check->peer, "r", path);
}

/* Whether the name `path` becomes unreadable while another name of its inode is readable. */
static bool splits(struct check *check, struct dfs_text path, struct meta_version *inode)
{
    const struct meta_version *cursor = NULL;
    const struct meta_path *name;
    char text[DFS_PATH_BYTES_MAX];

    if (dfs_map_find(&check->unreadable, &inode->entry) != NULL)
        return false;
    if (is_readable_after(check, path) || meta_inode_names(check->ns, inode) == 1)
        return false;
    while ((name = meta_inode_next_name(check->ns, inode, &cursor)) != NULL) {
        if (is_readable_after(check, (struct dfs_text){text, (uint32_t)meta_path_write(check->ns, name, text)}))
            return true;
    }
    dfs_map_insert(&check->unreadable, inode);
    return false;
}

static const char *exposure_of(struct check *check, const struct motion *motion)
{
    const struct dfs_text from = motion->from;
    char key[DFS_PATH_BYTES_MAX + 1];
    struct meta_walk walk;

    if (dfs_scope_gains_by_move(check->peer->claims.scope, from.at, from.count, motion->to.at, motion->to.count,
                                motion->found->folder != NULL))
        return "denied: you may not read the source path, and the move would make its contents readable to you; ask "
               "for read access to the source path";
    if (check->ns->aliases.count == 0 || meta_scope_allows(check->peer, "r", motion->to))
        return NULL;
    if (motion->found->folder == NULL)
        return splits(check, from, motion->found->version) ? SPLIT_WORDS : NULL;
    memcpy(key, from.at, from.count);
    key[from.count] = '/';
    for (meta_walk_seek(&walk, check->ns, key, from.count + 1, false); walk.path != NULL; meta_walk_next(&walk)) {
        const struct dfs_text path = {walk.text, (uint32_t)walk.text_bytes};

        if (!moves(motion, path))
            break;
        if (splits(check, path, meta_path_current(check->ns, walk.path)))
            return SPLIT_WORDS;
        if (check->names > META_EXPOSURE_NAMES_MAX)
            return "denied: a directory with more than 65,536 names cannot be moved to where you may not read; move "
                   "it in parts";
    }
    return NULL;
}

const char *meta_exposure_of_move(struct dfs_meta *meta, const struct meta_peer *peer, const struct meta_renaming *move)
{
    struct check check = {
        .ns = meta->ns,
        .peer = peer,
        .motions = {{move->path, move->to_path, &move->source}, {move->to_path, move->path, &move->target}},
        .count = move->is_exchange ? 2 : 1};
    const char *words = NULL;

    if (move->source.folder == move->target.folder && move->source.version == move->target.version)
        return NULL; /* nothing moves */
    dfs_map_init(&check.unreadable, offsetof(struct meta_version, entry), sizeof(uint64_t), 0);
    for (size_t i = 0; i < check.count && words == NULL; i++)
        words = exposure_of(&check, &check.motions[i]);
    dfs_map_close(&check.unreadable);
    meta->counters.denied += words != NULL;
    return words;
}

/* Making a link needs the right to read its source. */
const char *meta_exposure_of_link(struct dfs_meta *meta, const struct meta_peer *peer, struct dfs_text to_path)
{
    if (meta_scope_allows(peer, "r", to_path))
        return NULL;
    meta->counters.denied++;
    return SPLIT_WORDS;
}
