#include "core/files/calls/quota.h"

#include "core/base/minmax.h"
#include "core/files/commit/compact.h"
#include "core/files/dirty/room.h"

/* Other hosts use up room too. */
#define TRUST_NS DFS_SECONDS

bool dfs_files_quota_is_near(const struct files_dirty *dirty, uint64_t end)
{
    const struct dfs_files *files = dirty->files;
    const struct files_node *node = dirty->node;
    const bool grows = end > dirty->size_bytes && end > node->size_bytes;
    const bool is_full = files->grown_bytes >= node->quota.fits_until;
    const bool is_stale =
        node->quota.known_at <= files->quota_refused_at || files->clock.now - node->quota.known_at > TRUST_NS;

    /* Write-behind may have queued the removals that make room. */
    if (!files->has_quotas || !dfs_files_has_kernel(files) || files->queue.count > 0 || node->is_scratch)
        return false;
    return is_stale || is_full || (grows && files->grown_bytes + (end - dirty->size_bytes) > node->quota.fits_until);
}

static void on_checked(struct files_call *call, const struct dfs_client_result *result)
{
    struct files_request *request = dfs_container_of(call, struct files_request, call);
    struct dfs_files *files = request->files;
    struct files_node *node = request->handle->target != NULL ? request->handle->target : request->node;
    const struct dfs_m_quota_checked *checked = result->message;

    if (result->status != DFS_QUOTA_EXCEEDED) {
        dfs_files_room_note(files, node, result->status == DFS_OK ? checked->quota_size : 0);
        request->go(request, DFS_OK, NULL);
        return;
    }
    files->quota_refused_at = files->clock.now;
    if (node->state.is_sliced != 0) /* that may free some of an account's quota */
        dfs_files_compact(files, node);
    request->go(request, result->status, result->words);
}

void dfs_files_quota_check(struct files_request *request, const struct files_dirty *dirty, uint64_t end, size_t bytes)
{
    const struct files_node *node = dirty->node;
    struct dfs_w_growth others[DFS_GROWTHS_MAX];
    const struct dfs_m_quota_check check = {
        .own = {node->entry, end, end - dfs_min(end, node->size_bytes), dirty->edits.written.bytes + bytes},
        .others = others,
        .others_count = dfs_files_room_growths(dirty->files, node, others)};

    dfs_files_call_start(&request->files->adapter, &request->call, DFS_CLIENT_QUOTA_CHECK, &check, on_checked);
}
