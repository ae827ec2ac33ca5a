#include "core/files/dirty/by_path.h"

#include "core/base/assert.h"
#include "core/base/seal.h"
#include "core/files/dirty/fill.h"

/* When an account has too many sessions, its libdfs programs end each other's. They must still be able to commit. */
#define SESSIONS_LOST_MAX 2
/* A metadata server of 0.3 refuses a reserved name for as long as the mount keeps its file open. */
#define HIDDEN_CONFLICTS_MAX 16

bool dfs_files_by_entry(const struct files_dirty *dirty)
{
    const struct dfs_files *files = dirty->files;

    return files->config.runs_always || (dirty->node->entry != 0 && !dirty->falls_back && !files->session.is_refused);
}

bool dfs_files_by_path_claims_name(const struct files_node *node)
{
    return node != NULL && dfs_files_has_changes(node) && !dfs_files_by_entry(node->dirty);
}

bool dfs_files_by_path_takes_over(struct files_dirty *dirty, enum dfs_status status)
{
    if (dirty->files->config.runs_always || !dfs_files_by_entry(dirty))
        return false;
    dirty->sessions_lost += status == DFS_SESSION_ENDED;
    dirty->falls_back = status == DFS_NOT_FOUND || status == DFS_DENIED || dirty->sessions_lost >= SESSIONS_LOST_MAX;
    return dirty->falls_back;
}

/* An append needs no lookup in advance: it fails its precondition unless the path still has its version. */
bool dfs_files_by_path_must_look(const struct files_dirty *dirty)
{
    return dfs_files_by_path_claims_name(dirty->node) && dirty->node->entry != 0 && !dirty->has_seen_path &&
           (dirty->falls_back || dirty->edits.has_offsets);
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

void dfs_files_by_path_found(struct files_dirty *dirty, uint64_t entry)
{
    DFS_ASSERT(!dirty->files->config.runs_always && dirty->upload == NULL);
    dirty->has_seen_path = true;
    dirty->has_seen_other = entry != dirty->node->entry;
    if (entry == dirty->node->entry || !dfs_files_has_changes(dirty->node))
        return;
    dirty->sets |= DFS_SETS_MODE | DFS_SETS_UID | DFS_SETS_GID;
    /* The group bits may be the mask of an ACL, which the other file does not get. */
    if (dirty->files->stores_acls && dirty->node->state.has_xattrs != 0)
        dirty->node->attributes.mode &= ~070u | dirty->node->attributes.mode << 3;
    if (entry == 0 && !dirty->edits.has_offsets)
        start_over(dirty);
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
    dirty->hidden_conflicts = status == DFS_EXISTS ? dirty->hidden_conflicts + 1 : 0;
    return dirty->hidden_conflicts < HIDDEN_CONFLICTS_MAX;
}

void dfs_files_by_path_address(const struct files_node *node, const struct files_edits *edits,
                               struct dfs_client_put *put)
{
    put->in_folder = true;
    if ((node->dirty->is_spilled && node->dirty->has_spilled_appends) ||
        (node->entry == 0 && (node->is_exclusive || !edits->has_offsets))) {
        put->precondition = DFS_IF_ABSENT;
        put->fills_reservation = !node->is_exclusive;
    } else if (!edits->has_offsets) {
        put->precondition = DFS_IF_VERSION;
        put->if_version = node->version;
    } else {
        put->separates_links = node->dirty->has_seen_other;
    }
}
