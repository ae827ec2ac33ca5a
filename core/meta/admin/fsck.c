/*
 * FSCK: a file, or every file below a folder, a page at a time: copies wanted, whole, missing, bad. Figures are of the
 * page; the asker adds them up.
 */
#include "core/base/assert.h"
#include "core/meta/admit/admit.h"
#include "core/meta/copies/repair.h"
#include "core/meta/nodes/table.h"
#include "core/meta/persist/seal.h"
#include "core/meta/persist/sharing.h"
#include "core/meta/state/walk.h"
#include "core/meta/tree/read.h"

/* A path on the wire. */
#define PATH_BYTES 3

struct verdict {
    bool lost;
    bool under;
    bool corrupt;
    bool misplaced;
    bool closed; /* no copy of one of its blocks opens */
};

/* Counts the copies of a block that a reader could not open. true: there is no other. */
static bool count_closed(const struct dfs_meta *meta, meta_block_no number, uint32_t *ret_closed)
{
    uint32_t copies = 0;

    *ret_closed = 0;
    for (meta_copy_no no = meta_blockmap_first(meta->map, number); no != 0; no = meta_blockmap_next(meta->map, no)) {
        *ret_closed += meta_blockmap_copy(meta->map, no)->stays_closed;
        copies++;
    }
    return copies > 0 && *ret_closed == copies;
}

static struct verdict file_check(const struct dfs_meta *meta, const struct meta_version *version,
                                 struct dfs_m_fsck_page *page)
{
    const bool reported = meta_nodes_have_reported(meta);
    struct verdict verdict = {.lost = false};
    const uint32_t blocks = meta_version_blocks(meta, version);
    uint16_t nodes[DFS_REPLICAS_MAX];

    for (uint32_t i = 0; i < blocks; i++) {
        const meta_block_no number = meta_version_block(meta, version, i);
        const uint8_t wanted = meta_blockmap_block(meta->map, number)->file->copies_wanted;
        const uint32_t live = meta_block_live(meta, number);
        const bool gone = live == 0 && meta_block_readable(meta, number, nodes) == 0;
        uint32_t closed = 0;
        const bool none_opens = count_closed(meta, number, &closed);
        const bool bad = meta_blockmap_block(meta->map, number)->copies_bad > 0 || closed > 0;

        page->blocks++;
        if (meta_seal_is_lost(meta, meta_seal_number(meta_blockmap_block(meta->map, number)))) {
            page->missing++; /* no replica is of any use */
            verdict.lost = true;
            continue;
        }
        page->corrupt += bad;
        page->whole += live >= wanted;
        page->under += live < wanted && !gone;
        page->missing += gone;
        verdict.lost = verdict.lost || (gone && reported);
        verdict.under = verdict.under || live < wanted;
        verdict.corrupt = verdict.corrupt || bad;
        verdict.closed = verdict.closed || none_opens;
        verdict.misplaced = verdict.misplaced || meta_repair_is_misplaced(meta->repair, number);
    }
    return verdict;
}

/* Whole files are counted, the others are named: DATA_LOST, BLOCK_LOST (the writer sent a block that does not open), BLOCK_CORRUPT, BLOCK_MISSING
 * (copies are missing), OK (whole, but replicas are misplaced). */
static void path_check(struct dfs_meta *meta, const struct meta_path *path, struct dfs_m_fsck_page *page)
{
    const struct verdict verdict = file_check(meta, meta_path_current(meta->ns, path), page);
    struct dfs_w_fsck_path *named;

    page->files += !meta_version_is_reserved(meta_path_current(meta->ns, path));
    if (!verdict.lost && !verdict.under && !verdict.corrupt && !verdict.misplaced)
        return;
    named = &page->paths[page->paths_count++];
    named->path = meta_path_text(meta, path);
    named->status = verdict.lost      ? DFS_DATA_LOST
                    : verdict.closed  ? DFS_BLOCK_LOST
                    : verdict.corrupt ? DFS_BLOCK_CORRUPT
                    : verdict.under   ? DFS_BLOCK_MISSING
                                      : DFS_OK;
}

struct meta_intent meta_intent_fsck(struct dfs_m_fsck *body)
{
    return (struct meta_intent){
        .target = {.path = &body->prefix, .modes = "r", .is_prefix = true, .reach = META_REACH_TREE}};
}

struct meta_result meta_on_fsck(struct dfs_meta *meta, struct meta_request *request, const struct dfs_m_fsck *body)
{
    const struct dfs_text folder = meta_folder_of(body->prefix);
    const struct dfs_text *from = body->after.count > 0 ? &body->after : &folder;
    struct dfs_m_fsck_page page = {.more = 0};
    const struct meta_path *examined = NULL;
    struct meta_walk walk;
    size_t bytes = 0;

    page.paths = dfs_arena_take(&meta->scratch, DFS_LIST_PAGE_MAX, sizeof *page.paths);
    DFS_ASSERT(page.paths != NULL);
    for (meta_walk_seek(&walk, meta->ns, from->at, from->count, body->after.count > 0);
         meta_walk_is_inside(&walk, folder.at, folder.count); meta_walk_next(&walk)) {
        if (!dfs_scope_allows(request->peer->claims.scope, 'r', walk.text, walk.text_bytes))
            continue;
        bytes += PATH_BYTES + walk.text_bytes;
        if (page.files == DFS_LIST_PAGE_MAX - 1 || page.blocks >= meta->config.bounds.fsck_blocks ||
            bytes > META_PAGE_BYTES_MAX - DFS_PATH_BYTES_MAX) {
            page.more = 1;
            break;
        }
        path_check(meta, walk.path, &page);
        examined = walk.path;
    }
    /* The next page begins after the last path examined, so that one has to be named, whole or not. A misplaced one is
     * named again, because a last entry with OK is only this mark. */
    if (page.more != 0 && examined != NULL) {
        const struct dfs_text last = meta_path_text(meta, examined);

        if (page.paths_count == 0 || page.paths[page.paths_count - 1].status == DFS_OK ||
            !dfs_text_equal(page.paths[page.paths_count - 1].path, last))
            page.paths[page.paths_count++] = (struct dfs_w_fsck_path){.path = last, .status = DFS_OK};
    }
    return meta_answer(meta, request, &page);
}
