/*
 * FSCK: counts the replicas of a file, of all files below a directory, or else of all files with that prefix. Each
 * reply covers one page, and the client adds them up.
 */
#include "core/meta/admin/fsck.h"

#include "core/base/assert.h"
#include "core/meta/admit/admit.h"
#include "core/meta/copies/margin.h"
#include "core/meta/copies/repair.h"
#include "core/meta/nodes/table.h"
#include "core/meta/persist/seal.h"
#include "core/meta/persist/sharing.h"
#include "core/meta/state/walk.h"
#include "core/meta/tree/read.h"
#include "core/meta/tree/view.h"

/* A path on the wire. */
#define PATH_BYTES 3

struct verdict {
    bool lost;
    bool is_offline; /* a block is only on servers that are expected back */
    bool under;
    bool corrupt;
    bool differs;
    bool misplaced;
    bool closed; /* no copy of one of its blocks opens */
};

static struct verdict file_check(const struct dfs_meta *meta, const struct meta_version *version,
                                 struct dfs_m_fsck_page *page)
{
    const bool reported = meta_nodes_have_reported(meta);
    struct verdict verdict = {.lost = false};
    const uint32_t blocks = meta_version_blocks(meta, version);

    for (uint32_t i = 0; i < blocks; i++) {
        const meta_block_no number = meta_version_block(meta, version, i);
        const struct meta_margin margin = meta_margin_of(meta->repair, number, NULL);
        const bool gone = margin.access == META_ACCESS_NONE;
        const bool differs = meta_block_is_disputed(meta, number);

        page->blocks++;
        if (meta_seal_is_lost(meta, meta_seal_number(meta_blockmap_block(meta->map, number)))) {
            page->missing++; /* no replica is of any use */
            verdict.lost = true;
            continue;
        }
        page->corrupt += margin.is_damaged || differs;
        page->whole += margin.unavailable == 0;
        page->under += margin.unavailable > 0 && !gone;
        page->missing += gone;
        verdict.lost = verdict.lost || (gone && reported && margin.is_lost);
        verdict.is_offline = verdict.is_offline || (gone && !margin.is_lost);
        verdict.under = verdict.under || margin.unavailable > 0;
        verdict.corrupt = verdict.corrupt || margin.is_damaged || differs;
        verdict.differs = verdict.differs || differs;
        verdict.closed = verdict.closed || margin.is_rejected;
        verdict.misplaced = verdict.misplaced || meta_repair_is_misplaced(meta->repair, number);
    }
    return verdict;
}

/* Whole files are counted, the others are named: DATA_LOST, BLOCK_LOST (the writer sent a block that does not open),
 * UNAVAILABLE (its servers are stopped), BLOCK_CORRUPT, BLOCK_MISSING (copies are missing), OK (whole, but replicas are
 * misplaced). */
static void path_check(struct dfs_meta *meta, const struct meta_version *version, struct dfs_text path,
                       struct dfs_m_fsck_page *page)
{
    const struct verdict verdict = version != NULL ? file_check(meta, version, page) : (struct verdict){.lost = true};
    struct dfs_w_fsck_path *named;

    page->files += version == NULL || !meta_version_is_reserved(version);
    if (!verdict.lost && !verdict.under && !verdict.corrupt && !verdict.misplaced)
        return;
    named = &page->paths[page->paths_count++];
    named->path = path;
    named->status = verdict.lost         ? DFS_DATA_LOST
                    : verdict.closed     ? DFS_BLOCK_LOST
                    : verdict.is_offline ? DFS_UNAVAILABLE
                    : verdict.differs    ? DFS_EXISTS
                    : verdict.corrupt    ? DFS_BLOCK_CORRUPT
                    : verdict.under      ? DFS_BLOCK_MISSING
                                         : DFS_OK;
}

struct checking {
    struct dfs_meta *meta;
    struct meta_deep_check *deep;
    struct dfs_m_fsck_page page;
    size_t bytes;
    struct dfs_text examined; /* the last path */
};

/* The path is `above`, then a slash if neither is empty, and `below`. false: the page is full. */
static bool examine(struct checking *checking, const struct meta_version *version, struct dfs_text above,
                    struct dfs_text below)
{
    struct dfs_m_fsck_page *page = &checking->page;
    const uint32_t bytes = above.count + (above.count > 0 && below.count > 0) + below.count;

    checking->bytes += PATH_BYTES + bytes;
    page->more = page->files == DFS_LIST_PAGE_MAX - 1 || page->blocks >= checking->meta->config.bounds.fsck_blocks ||
                 checking->bytes > META_PAGE_BYTES_MAX - DFS_PATH_BYTES_MAX;
    if (page->more != 0)
        return false;
    char *text = dfs_arena_take(&checking->meta->scratch, bytes + 1u, 1);

    DFS_ASSERT(text != NULL);
    memcpy(text, above.at, above.count);
    text[above.count] = '/';
    memcpy(text + bytes - below.count, below.at, below.count);
    checking->examined = (struct dfs_text){text, bytes};
    path_check(checking->meta, version, checking->examined, page);
    if (checking->deep != NULL && version != NULL)
        meta_deep_select(checking->meta, checking->deep, version);
    return true;
}

bool meta_fsck_is_stem(const struct dfs_meta *meta, struct dfs_text prefix)
{
    return meta_folder_of(prefix).count == prefix.count &&
           meta_namespace_folder(meta->ns, prefix.at, prefix.count) == NULL &&
           meta_namespace_current(meta->ns, prefix.at, prefix.count) == NULL;
}

static void check_live(struct checking *checking, const struct meta_peer *peer, const struct dfs_m_fsck *body)
{
    const struct meta_namespace *ns = checking->meta->ns;
    const struct dfs_text folder = meta_folder_of(body->prefix);
    const struct dfs_text *from = body->after.count > 0 ? &body->after : &folder;
    const bool is_stem = meta_fsck_is_stem(checking->meta, body->prefix);
    struct meta_walk walk;

    for (meta_walk_seek(&walk, ns, from->at, from->count, body->after.count > 0);
         is_stem
             ? walk.path != NULL && walk.text_bytes >= folder.count && memcmp(walk.text, folder.at, folder.count) == 0
             : meta_walk_is_inside(&walk, folder.at, folder.count);
         meta_walk_next(&walk)) {
        if (dfs_scope_allows(peer->claims.scope, 'r', walk.text, walk.text_bytes) &&
            !examine(checking, meta_path_current(ns, walk.path), dfs_text_of(""),
                     (struct dfs_text){walk.text, (uint32_t)walk.text_bytes}))
            return;
    }
}

/* false: a path is too long for the reply. */
static bool check_past(struct checking *checking, const struct meta_request *request, struct dfs_text after)
{
    const struct dfs_meta *meta = checking->meta;
    const struct dfs_text folder = meta_folder_of(request->typed);
    struct meta_view_walk walk;
    struct meta_seen seen;

    if (after.count == 0 && meta_view_find(meta, request->view, request->in_view, DFS_KIND_FILE, &seen))
        (void)examine(checking, meta_past_version(meta->ns, &seen.past), folder, dfs_text_of(""));
    if (!meta_view_find(meta, request->view, request->in_view, DFS_KIND_FOLDER, &seen))
        return true;
    after = after.count > folder.count ? (struct dfs_text){after.at + folder.count + 1, after.count - folder.count - 1}
                                       : dfs_text_of("");
    for (bool more = meta_view_walk_seek(&walk, meta, seen.view, after, false); more;) {
        if (folder.count + 1 + walk.text_bytes > DFS_PATH_BYTES_MAX)
            return false;
        more = examine(checking, meta_past_version(meta->ns, &walk.seen.past), folder,
                       (struct dfs_text){walk.text, (uint32_t)walk.text_bytes}) &&
               meta_view_walk_next(&walk);
    }
    return true;
}

bool meta_fsck_page(struct dfs_meta *meta, const struct meta_request *request, const struct dfs_m_fsck *body,
                    struct meta_deep_check *deep, struct dfs_m_fsck_page *ret_page)
{
    struct checking checking = {.meta = meta, .deep = deep};
    struct dfs_m_fsck_page *page = &checking.page;

    page->paths = dfs_arena_take(&meta->scratch, DFS_LIST_PAGE_MAX, sizeof *page->paths);
    DFS_ASSERT(page->paths != NULL);
    if (request->view.tick == 0)
        check_live(&checking, request->peer, body);
    else if (!check_past(&checking, request, body->after))
        return false;
    /* The next page begins after the last path examined, so that one has to be named, whole or not. A misplaced one is
     * named again, because a last entry with OK is only this mark. */
    if (page->more != 0 && checking.examined.count > 0 &&
        (page->paths_count == 0 || page->paths[page->paths_count - 1].status == DFS_OK ||
         !dfs_text_equal(page->paths[page->paths_count - 1].path, checking.examined)))
        page->paths[page->paths_count++] = (struct dfs_w_fsck_path){.path = checking.examined, .status = DFS_OK};
    *ret_page = *page;
    return true;
}

struct meta_intent meta_intent_fsck(struct dfs_m_fsck *body)
{
    return (struct meta_intent){
        .target = {
            .path = &body->prefix, .modes = "r", .is_prefix = true, .reach = META_REACH_TREE, .past = META_ALSO_PAST}};
}

struct meta_result meta_on_fsck(struct dfs_meta *meta, struct meta_request *request, const struct dfs_m_fsck *body)
{
    struct dfs_m_fsck_page page;

    if (!meta_fsck_page(meta, request, body, NULL, &page))
        return meta_status(DFS_TOO_LARGE, META_VIEW_PATH_TOO_LONG);
    return meta_answer(meta, request, &page);
}
