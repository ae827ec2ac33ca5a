/*
 * RESTORE: a version comes back out of the trash of its path, under a new number; what was current goes there
 * instead.
 */
#include "core/meta/tree/links.h"
#include "core/meta/content/quota.h"
#include "core/meta/tree/read.h"
#include "core/meta/nodes/table.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/sharing.h"
#include "core/meta/tree/change.h"
#include "core/meta/access/hello.h"
#include "core/meta/sessions/recall.h"
#include "core/meta/server/handlers.h"

static bool is_readable(const struct dfs_meta *meta, const struct meta_version *version)
{
    const uint32_t blocks = meta_version_blocks(meta, version);
    uint16_t nodes[DFS_REPLICAS_MAX];

    for (uint32_t i = 0; i < blocks; i++)
        if (meta_block_readable(meta, meta_version_block(meta, version, i), nodes) == 0)
            return false;
    return true;
}

void meta_on_restore(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, const struct dfs_m_restore *body)
{
    struct meta_version *version;
    struct meta_version *current;
    const char *words;
    uint64_t number;

    if (meta_change_answered(meta, peer, request, &body->operation) ||
        meta_touch_must_wait(meta, peer, request, (struct meta_touch){.path = body->path}))
        return;
    version = meta_version_removed(meta, body->path, body->version);
    if (version == NULL) {
        meta_change_refused(
            meta, peer, request, &body->operation, DFS_NOT_FOUND, 0,
            "the trash has no such version of this file; if the path is a directory, use dfs restore -r");
        return;
    }
    if (version->trash == 0) {
        meta_change_refused(meta, peer, request, &body->operation, DFS_OK, version->version,
                            "this version is already current");
        return;
    }
    const bool is_whole = is_readable(meta, version);

    if (!is_whole && !meta_nodes_have_reported(meta)) {
        meta_changed_send(meta, peer, request, DFS_UNAVAILABLE, 0,
                          "cannot restore the file until all data servers have reported their blocks; try again");
        return;
    }
    /* While a data server is down its replicas may return, and a version that stayed in the trash would expire. */
    if (!is_whole && meta_nodes_are_all_here(meta)) {
        meta_change_refused(meta, peer, request, &body->operation, DFS_DATA_LOST, 0,
                            "not restored: a block of this version has no replica left; see dfs versions for others");
        return;
    }
    if (meta_quota_new_name(meta, peer, body->path, version, &words) != DFS_OK) {
        meta_change_refused(meta, peer, request, &body->operation, DFS_QUOTA_EXCEEDED, 0, words);
        return;
    }
    current = meta_namespace_current(meta->ns, body->path.at, body->path.count);
    /* The file that had this version first may be elsewhere now, with its number. No inode changes its kind. */
    const bool is_same = current != NULL && meta_version_is_regular(current) && meta_version_is_regular(version);

    /* Never 0, which would mean the one that it had. */
    const uint32_t generation = (current != NULL ? current->generation : 0) % META_GENERATION_MASK + 1;

    if (is_same)
        meta_name_prefer(meta, current, body->path);
    const struct meta_spot spot = meta_spot_make(meta, body->path);

    meta_audit(meta, peer, "file restored", body->path.at, body->path.count);
    if (is_same)
        meta_version_discard(meta, current, META_ENDS_REPLACED);
    else if (current != NULL)
        meta_name_remove(meta, current, body->path, META_ENDS_REPLACED);
    number = meta_version_show(meta, version, &spot, is_same ? current->entry : meta_entry_of(meta->ns->sequence + 1),
                               generation);
    meta_change_outcome(meta, &body->operation, number);
    meta_trace_committed(meta, &version->file.id, body->path, version->size_bytes, number);
    meta_changed_send(
        meta, peer, request, DFS_OK, number,
        is_whole ? NULL
                 : "restored, but not readable: a block has no replica on a running data server; see dfs status");
}
