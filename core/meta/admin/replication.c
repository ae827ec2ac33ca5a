/*
 * replication.c - REPLICATION: inspects or changes the replication of a file or a tree, one page at a time.
 *
 * The client drives the walk, and a page may be repeated, so a failover needs no state. Only administrators change it:
 * fewer replicas endanger data, and more use space that no quota counts.
 *
 * A request for the whole cluster also covers all old versions, because snapshots keep some that have no current file.
 */
#include "core/meta/copies/margin.h"
#include "core/meta/copies/replication.h"

#include "core/base/minmax.h"
#include "core/meta/access/audit.h"
#include "core/meta/admit/admit.h"
#include "core/meta/nodes/table.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/sharing.h"
#include "core/meta/persist/slices.h"
#include "core/meta/state/walk.h"
#include "core/meta/tree/read.h"
#include "core/meta/tree/scope.h"

#include <stdio.h>
#include <string.h>

/* What an entry of `low` adds to its path. */
#define PATH_BYTES 3

/* "/EPOCH/N", which is no path: the last trash entry that was examined. Only that epoch's leader has it there. */
#define OLD_CURSOR_BYTES 40

struct pass {
    const struct dfs_m_replication *body;
    uint8_t choice;
    uint64_t work; /* versions and their blocks */
    struct dfs_m_replication_page page;
};

static bool change_version(struct dfs_meta *meta, struct pass *pass, struct meta_version *version)
{
    pass->work += 1 + meta_version_blocks(meta, version);
    if (pass->body->action == DFS_REPLICATION_RAISE && !meta_version_is_low(meta, version))
        return false;
    if (version->trash != 0 && meta_rows_pin(&meta->ns->rows, &version->file.id) &&
        meta_choice_replicas(pass->choice) < meta_version_traits(meta, version).copies_wanted)
        return false; /* a snapshot keeps its protection */
    meta_append_group(meta);
    return meta_replication_choose(meta, version, pass->choice);
}

/* Its older versions follow, or they would keep shared blocks from being lowered, and a restore would undo a raise. */
static void change_file(struct dfs_meta *meta, struct pass *pass, struct meta_version *current)
{
    for (meta_trash_no no = meta_version_path(meta->ns, current)->trash; no != 0;
         no = meta_trash_at(meta->ns, no)->older) {
        struct meta_version *older = meta_version_at(meta->ns, meta_trash_at(meta->ns, no)->version);

        if (older->entry == current->entry && meta_version_is_regular(older))
            (void)change_version(meta, pass, older);
    }
    pass->page.changed += change_version(meta, pass, current);
}

static void count_file(const struct dfs_meta *meta, struct pass *pass, const struct meta_version *version)
{
    struct dfs_m_replication_page *page = &pass->page;
    const uint32_t blocks = meta_version_blocks(meta, version);
    const uint8_t wanted = meta_choice_wanted(version->file.choice, meta->config.replication);
    uint8_t least = blocks == 0 ? wanted : DFS_REPLICAS_MAX;

    for (uint32_t i = 0; i < blocks; i++) {
        const meta_block_no number = meta_version_block(meta, version, i);
        const uint8_t copies = meta_blockmap_block(meta->map, number)->file->copies_wanted;
        const struct meta_margin margin = meta_margin_of(meta->repair, number, NULL);
        const bool is_higher = version->file.choice != 0 && copies > wanted;

        least = (uint8_t)dfs_min(least, copies);
        if (margin.unavailable > 0)
            page->short_blocks++;
        else if (margin.surplus > 0 || (is_higher && meta_replication_is_pending(meta)))
            page->surplus_blocks++;
        else
            page->shared_blocks += is_higher;
    }
    pass->work += 1 + blocks;
    page->blocks += blocks;
    page->files++;
    page->files_with[least - 1].value++;
}

static struct meta_result objection(const struct dfs_meta *meta, const struct dfs_m_replication *body,
                                    struct dfs_text path, uint32_t replicas)
{
    const bool is_file = meta_namespace_current(meta->ns, path.at, path.count) != NULL;
    uint32_t servers = 0;

    for (uint32_t i = 0; i < meta->nodes->count; i++)
        servers += !meta_node_at(meta, (uint16_t)i)->forgotten;
    if ((body->action == DFS_REPLICATION_SET) != (body->replicas != 0))
        return meta_status(DFS_BAD_REQUEST, "the number of replicas must be from 1 to 9");
    if (body->action != DFS_REPLICATION_ASK && replicas > servers)
        return meta_status(DFS_REFUSED, "the cluster has fewer data servers than that; add data servers first");
    if (body->after.count > 0 || is_file)
        return meta_status(DFS_OK, NULL);
    if (meta_namespace_folder(meta->ns, path.at, path.count) == NULL)
        return meta_status(DFS_NOT_FOUND, NULL);
    if (body->is_recursive == 0)
        return meta_status(DFS_REFUSED, "this is a directory; to change the files below it, use --recursive");
    return meta_status(DFS_OK, NULL);
}

static const char *modes_for(const struct dfs_m_replication *body)
{
    return body->action == DFS_REPLICATION_ASK ? "r" : "w";
}

struct meta_intent meta_intent_replication(struct dfs_m_replication *body)
{
    const bool changes = body->action != DFS_REPLICATION_ASK;

    return (struct meta_intent){
        .is_admin = changes,
        .appends = changes ? META_APPENDS_ALWAYS : META_APPENDS_NOTHING,
        .target = {.path = &body->path, .modes = modes_for(body), .is_prefix = true, .reach = META_REACH_TREE}};
}

static void walk_page(struct dfs_meta *meta, const struct meta_peer *peer, struct pass *pass, struct dfs_text path)
{
    const struct dfs_m_replication *body = pass->body;
    const struct dfs_text *from = body->after.count > 0 ? &body->after : &path;
    struct dfs_m_replication_page *page = &pass->page;
    const struct meta_path *examined = NULL;
    struct meta_walk walk;
    size_t bytes = 0;

    for (meta_walk_seek(&walk, meta->ns, from->at, from->count, body->after.count > 0);
         meta_walk_is_inside(&walk, path.at, path.count) && (body->is_recursive != 0 || walk.text_bytes == path.count);
         meta_walk_next(&walk)) {
        struct meta_version *version = meta_path_current(meta->ns, walk.path);

        if (!dfs_scope_allows(peer->claims.scope, modes_for(body)[0], walk.text, walk.text_bytes))
            continue;
        if (examined != NULL && (page->files == DFS_LIST_PAGE_MAX || pass->work >= meta->config.bounds.fsck_blocks ||
                                 bytes > META_PAGE_BYTES_MAX - 3 * DFS_PATH_BYTES_MAX)) {
            page->last = meta_path_text(meta, examined);
            return;
        }
        examined = walk.path;
        pass->work++;
        if (!meta_version_is_regular(version))
            continue;
        if (body->action != DFS_REPLICATION_ASK)
            change_file(meta, pass, version);
        count_file(meta, pass, version);
        if (!meta_version_is_low(meta, version))
            continue;
        page->low[page->low_count++] = (struct dfs_w_fsck_path){.path = meta_path_text(meta, walk.path)};
        bytes += PATH_BYTES + walk.text_bytes;
    }
}

static void examine_old(struct dfs_meta *meta, struct pass *pass, struct meta_version *version)
{
    struct dfs_m_replication_page *page = &pass->page;
    const uint32_t blocks = meta_version_blocks(meta, version);

    if (pass->body->action != DFS_REPLICATION_ASK)
        page->old_changed += change_version(meta, pass, version);
    page->old_low += meta_version_is_low(meta, version);
    pass->work += blocks;
    for (uint32_t i = 0; i < blocks; i++) {
        const meta_block_no number = meta_version_block(meta, version, i);
        const struct meta_margin margin = meta_margin_of(meta->repair, number, NULL);
        const bool is_short = margin.access == META_ACCESS_GOOD && margin.unavailable > 0;

        page->blocks += is_short;
        page->short_blocks += is_short;
    }
}

static void walk_old_page(struct dfs_meta *meta, struct pass *pass)
{
    const struct dfs_text after = pass->body->after;
    char *cursor = dfs_arena_take(&meta->scratch, OLD_CURSOR_BYTES, 1);
    char given[OLD_CURSOR_BYTES] = "";

    DFS_ASSERT(cursor != NULL);
    const size_t stem = (size_t)snprintf(cursor, OLD_CURSOR_BYTES, "/%llu/", (unsigned long long)meta->epoch);

    if (after.count > 0 && after.count < sizeof given)
        memcpy(given, after.at, after.count);
    uint64_t no = 0;

    for (size_t i = stem; strncmp(given, cursor, stem) == 0 && given[i] >= '0' && given[i] <= '9'; i++)
        no = no * 10 + (uint64_t)(given[i] - '0');
    for (; no < meta->ns->trash.used; no++, pass->work++) {
        const meta_version_no number = meta_trash_at(meta->ns, (meta_trash_no)no + 1)->version;

        if (pass->work >= meta->config.bounds.fsck_blocks) {
            (void)snprintf(cursor + stem, OLD_CURSOR_BYTES - stem, "%llu", (unsigned long long)no);
            pass->page.last = dfs_text_of(cursor);
            return;
        }
        struct meta_version *version = number != 0 ? meta_version_at(meta->ns, number) : NULL;

        if (version != NULL && version->path != 0 && meta_version_is_regular(version) &&
            meta_version_blocks(meta, version) > 0)
            examine_old(meta, pass, version);
    }
}

struct meta_result meta_on_replication(struct dfs_meta *meta, struct meta_request *request,
                                       const struct dfs_m_replication *body)
{
    const struct dfs_text path = meta_folder_of(body->path);
    const uint32_t setting = meta->config.replication;
    const uint32_t replicas = body->replicas != 0 ? body->replicas : setting;
    const struct meta_result refusal = objection(meta, body, path, replicas);
    struct dfs_w_number files_with[DFS_REPLICAS_MAX] = {{0}};
    struct pass pass = {
        .body = body,
        .choice = meta_choice_of(replicas, setting),
        .page = {.files_with = files_with, .files_with_count = DFS_REPLICAS_MAX, .setting = (uint8_t)setting}};
    char what[48];

    if (refusal.status != DFS_OK)
        return refusal;
    pass.page.low = dfs_arena_take(&meta->scratch, DFS_LIST_PAGE_MAX, sizeof *pass.page.low);
    DFS_ASSERT(pass.page.low != NULL);
    if (body->after.count == 0 || body->after.at[0] != '/')
        walk_page(meta, request->peer, &pass, path);
    if (path.count == 0 && pass.page.last.count == 0 && meta_scope_allows(request->peer, modes_for(body), path))
        walk_old_page(meta, &pass);
    if (meta_scope_allows(request->peer, "r", dfs_text_of("")))
        pass.page.cluster_low = meta_low_files(meta).files;
    (void)snprintf(what, sizeof what, "replication %s to %u", body->replicas != 0 ? "set" : "raised", replicas);
    if (body->action != DFS_REPLICATION_ASK && body->after.count == 0)
        meta_audit(meta, request->peer, what, path.count > 0 ? path.at : "/", dfs_max(path.count, 1));
    return meta_answer(meta, request, &pass.page);
}
