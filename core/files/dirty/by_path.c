#include "core/files/dirty/by_path.h"

#include "core/base/assert.h"
#include "core/base/seal.h"
#include "core/files/dirty/fill.h"

/* When an account has too many sessions, its libdfs programs end each other's. They must still be able to commit. */
#define SESSIONS_LOST_MAX 2
/* Whatever keeps taking the name without showing up in a lookup must not hold the program forever. */
#define HIDDEN_CONFLICTS_MAX 16

bool dfs_files_by_entry(const struct files_dirty *dirty)
{
    const struct dfs_files *files = dirty->files;

    return dfs_files_names_entries(files) || (dirty->node->entry != 0 && !dirty->by_path.falls_back);
}

/* The ranges of a deleted file mean nothing in another file that has its path. */
bool dfs_files_commits_whole(const struct files_dirty *dirty, const struct files_edits *edits)
{
    if (dfs_files_merges_edits(dirty->files) || !dfs_files_edits_have_offsets(edits))
        return false;
    return dfs_files_edits_replace(edits) || (dirty->by_path.falls_back && dirty->by_path.seen != FILES_PATH_SAME_FILE);
}

bool dfs_files_by_path_claims_name(const struct files_node *node)
{
    return node != NULL && dfs_files_has_changes(node) && !dfs_files_by_entry(node->dirty);
}

bool dfs_files_by_path_takes_over(struct files_dirty *dirty, enum dfs_status status)
{
    if (dfs_files_names_entries(dirty->files) || !dfs_files_by_entry(dirty))
        return false;
    dirty->by_path.sessions_lost += status == DFS_SESSION_ENDED;
    dirty->by_path.falls_back =
        status == DFS_NOT_FOUND || status == DFS_DENIED || dirty->by_path.sessions_lost >= SESSIONS_LOST_MAX;
    return dirty->by_path.falls_back;
}

void dfs_files_by_path_fall_back(struct files_dirty *dirty, enum dfs_edit kind)
{
    dirty->by_path.falls_back = true;
    if (dirty->stream.sent_to > 0)
        dirty->by_path.has_spilled_appends = kind == DFS_EDIT_APPEND;
}

void dfs_files_by_path_forget_lookup(struct files_dirty *dirty)
{
    dirty->by_path.seen = FILES_PATH_UNSEEN;
}

void dfs_files_by_path_end(struct files_dirty *dirty)
{
    dirty->by_path.falls_back = false;
    dirty->by_path.sessions_lost = dirty->by_path.hidden_conflicts = 0;
}

/* An append needs no lookup in advance: it fails its precondition unless the path still has its version. */
bool dfs_files_by_path_must_look(const struct files_dirty *dirty)
{
    return dfs_files_by_path_claims_name(dirty->node) && dirty->node->entry != 0 &&
           dirty->by_path.seen == FILES_PATH_UNSEEN &&
           (dirty->by_path.falls_back || dfs_files_edits_have_offsets(&dirty->edits));
}

/* The node becomes a new file that has only the appended bytes. */
static void start_over(struct files_dirty *dirty)
{
    struct files_node *node = dirty->node;
    const struct dfs_w_item empty = {.attributes = node->attributes, .changed_ns = node->changed_ns};

    dfs_files_node_promote(&dirty->files->nodes, node, 0);
    dfs_files_node_take(node, &empty, &(struct dfs_w_state){.generation = 0});
    dfs_files_fills_drop(dirty);
    dfs_files_dirty_rebase(dirty, &node->file, 0, true);
    dfs_files_wake(&dirty->waiting, DFS_OK, NULL);
}

static bool has_spilled_appends(const struct files_dirty *dirty)
{
    return dfs_files_dirty_is_spilled(dirty) && dirty->by_path.has_spilled_appends;
}

bool dfs_files_by_path_edits_ranges(const struct files_dirty *dirty)
{
    return !dfs_files_names_entries(dirty->files) && dfs_files_edits_have_offsets(&dirty->edits) &&
           !dfs_files_edits_replace(&dirty->edits) && !has_spilled_appends(dirty);
}

bool dfs_files_by_path_found(struct files_dirty *dirty, uint64_t entry)
{
    DFS_ASSERT(!dfs_files_names_entries(dirty->files) && dirty->upload == NULL);
    dirty->by_path.seen = entry == dirty->node->entry ? FILES_PATH_SAME_FILE : FILES_PATH_OTHER;
    if (entry == dirty->node->entry || !dfs_files_has_changes(dirty->node))
        return true;
    if (entry != 0 && dfs_files_by_path_edits_ranges(dirty))
        return false;
    dirty->edits.sets |= DFS_SETS_MODE | DFS_SETS_UID | DFS_SETS_GID;
    /* The group bits may be the mask of an ACL, which the other file does not get. */
    if (dirty->files->stores_acls && dirty->node->state.has_xattrs != 0)
        dirty->node->attributes.mode &= ~070u | dirty->node->attributes.mode << 3;
    if (entry == 0 && !dfs_files_edits_have_offsets(&dirty->edits))
        start_over(dirty);
    return true;
}

void dfs_files_by_path_plan(const struct files_dirty *dirty, struct files_plan_input *input)
{
    input->append_from = dirty->size_bytes;
    input->most_bytes = dirty->files->has_short_blocks ? 0 : dfs_seal_plain_bytes(DFS_BLOCK_BYTES_MAX);
}

bool dfs_files_by_path_may_retry(struct dfs_files *files, enum dfs_status status)
{
    if (status != DFS_TOO_LARGE || files->has_short_blocks)
        return false;
    files->has_short_blocks = true;
    return true;
}

bool dfs_files_by_path_may_race(struct files_dirty *dirty, enum dfs_status status)
{
    dirty->by_path.hidden_conflicts = status == DFS_EXISTS ? dirty->by_path.hidden_conflicts + 1 : 0;
    return dirty->by_path.hidden_conflicts < HIDDEN_CONFLICTS_MAX;
}

void dfs_files_by_path_address(const struct files_node *node, const struct files_edits *edits,
                               struct dfs_client_put *put)
{
    const struct files_dirty *dirty = node->dirty;
    const bool replaces = dfs_files_edits_replace(edits);
    const bool is_new = node->entry == 0 && (node->is_exclusive || !replaces);
    const bool is_recreated = !replaces && dfs_files_commits_whole(dirty, edits);

    put->in_folder = true;
    if (is_new || is_recreated || has_spilled_appends(dirty)) {
        put->precondition = DFS_IF_ABSENT;
        put->fills_reservation = !node->is_exclusive;
    } else if (replaces) {
        put->separates_links = dirty->by_path.seen == FILES_PATH_OTHER;
    } else {
        put->precondition = DFS_IF_VERSION;
        put->if_version = node->version;
    }
}
