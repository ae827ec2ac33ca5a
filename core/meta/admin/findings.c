/*
 * FINDINGS: names the files that have disputed blocks, or blocks in which a deep check has found damage. Nothing leads
 * from a block to the versions that share it, so all versions are scanned, but only while there are such blocks.
 */
#include "core/base/minmax.h"
#include "core/meta/access/audit.h"
#include "core/meta/admin/fsck.h"
#include "core/meta/admit/admit.h"
#include "core/meta/copies/copymap.h"
#include "core/meta/copies/rejected.h"
#include "core/meta/persist/sharing.h"
#include "core/meta/tree/read.h"
#include "core/meta/tree/scope.h"
#include "core/meta/tree/view.h"

#include <stdio.h>

struct search {
    struct dfs_meta *meta;
    const struct meta_peer *peer;
    struct dfs_text prefix;
    bool is_stem;
    const struct meta_deep_check *deep; /* may be NULL */
    const struct meta_node *keep;       /* may be NULL */
    uint32_t work;
    struct dfs_m_findings_page page;
};

static bool is_wanted(const struct search *search, const struct meta_version *name)
{
    const struct dfs_text prefix = search->prefix;
    char buffer[DFS_PATH_BYTES_MAX];
    const struct dfs_text path = meta_path_text_in(search->meta, meta_version_path(search->meta->ns, name), buffer);

    if (!meta_scope_allows(search->peer, "r", path))
        return false;
    return prefix.count == 0 || (path.count >= prefix.count && memcmp(path.at, prefix.at, prefix.count) == 0 &&
                                 (search->is_stem || path.count == prefix.count || path.at[prefix.count] == '/'));
}

/* The version itself, or one of its hard links; NULL: none is at the prefix. */
static const struct meta_version *wanted_name(const struct search *search, const struct meta_version *version)
{
    const struct meta_version *alias = NULL;

    if (is_wanted(search, version))
        return version;
    while (version->trash == 0 && (alias = meta_namespace_alias(search->meta->ns, version->entry, alias)) != NULL) {
        if (alias->path != 0 && is_wanted(search, alias))
            return alias;
    }
    return NULL;
}

static void list_holders(struct dfs_meta *meta, const struct meta_dispute *dispute, const struct meta_damage *damage,
                         struct dfs_w_finding *finding)
{
    finding->holders = dfs_arena_take(&meta->scratch, DFS_HOLDERS_MAX, sizeof *finding->holders);
    DFS_ASSERT(finding->holders != NULL);
    for (uint32_t i = 0; dispute != NULL && i < dispute->count; i++) {
        const uint16_t node = dispute->claims[i].node;

        finding->holders[finding->holders_count++] =
            (struct dfs_w_holder){.node = meta_node_at(meta, node)->id,
                                  .status = meta_nodes_serves(meta, node) ? DFS_OK : DFS_UNREACHABLE,
                                  .group = meta_dispute_group(dispute, node)};
    }
    for (uint32_t i = 0; damage != NULL && i < damage->count && finding->holders_count < DFS_HOLDERS_MAX; i++)
        finding->holders[finding->holders_count++] = damage->holders[i];
}

static enum dfs_status keep(const struct search *search, meta_block_no block, struct dfs_text path)
{
    const enum dfs_status status = meta_rejected_keep(search->meta, block, search->keep->index);
    char label[META_LABEL_BYTES];
    char what[META_LABEL_BYTES + 64];

    if (status != DFS_OK)
        return status;
    meta_block_changed(search->meta, block);
    (void)snprintf(what, sizeof what, "replicas rejected that differ from the one on %s",
                   meta_node_label(search->meta, search->keep, label));
    meta_audit(search->meta, search->peer, what, path.at, path.count);
    return DFS_OK;
}

/* Indexes beyond the slices stand for blocks that were uploaded for the version, but that no slice uses. 0: none. */
static meta_block_no block_at(const struct dfs_meta *meta, const struct meta_version *version, uint32_t index)
{
    const uint32_t used = meta_version_blocks(meta, version);

    if (index < used)
        return meta_version_block(meta, version, index);
    const meta_block_no block = meta_file_at(&version->file, index - used);

    return block != 0 && meta_layouts_holders(meta->layouts, block) == 0 ? block : 0;
}

static void examine(struct search *search, const struct meta_version *version, uint32_t index)
{
    struct dfs_meta *meta = search->meta;
    const meta_block_no number = block_at(meta, version, index);

    if (number == 0 || (search->deep != NULL && !meta_deep_is_selected(search->deep, number)))
        return;
    const struct meta_dispute *dispute = meta_dispute_of(meta, number);
    const struct meta_damage *damage = search->deep != NULL ? meta_deep_damage(meta, search->deep, number) : NULL;
    const struct meta_version *name = dispute != NULL || damage != NULL ? wanted_name(search, version) : NULL;

    if (name == NULL)
        return;
    const struct meta_block *block = meta_blockmap_block(meta->map, number);
    struct dfs_w_finding *finding = &search->page.findings[search->page.findings_count++];

    *finding = (struct dfs_w_finding){.path = meta_path_text(meta, meta_version_path(meta->ns, name)),
                                      .file = version->file.id,
                                      .version = version->version,
                                      .is_old = version->trash != 0,
                                      .is_sealed = (block->file->flags & META_FILE_SEALED) != 0,
                                      .is_disputed = dispute != NULL};
    if (index < meta_version_blocks(meta, version)) {
        finding->offset = meta_version_offset(meta, version, index);
        finding->length_bytes =
            (uint32_t)dfs_min(meta_version_offset(meta, version, index + 1) - finding->offset, meta_block_bytes(block));
    }
    list_holders(meta, dispute, damage, finding);
    if (dispute != NULL && search->keep != NULL)
        finding->kept = (uint8_t)keep(search, number, finding->path);
}

static uint32_t indexes_of(const struct dfs_meta *meta, const struct meta_version *version)
{
    if (version->number == 0 || version->path == 0 || !meta_version_is_regular(version))
        return 0;
    return meta_version_blocks(meta, version) + (meta_version_is_sliced(version) ? version->file.blocks_count : 0);
}

/* The cursor has the number of a version in its upper half, and an index in the lower. */
static void scan(struct search *search, uint64_t cursor)
{
    const struct dfs_meta *meta = search->meta;
    uint32_t index = (uint32_t)cursor;

    for (uint64_t number = dfs_max(cursor >> 32, 1); number <= meta->ns->versions.used; number++, index = 0) {
        const struct meta_version *version = meta_version_at(meta->ns, (meta_version_no)number);
        const uint32_t count = indexes_of(meta, version);

        do {
            if (search->work++ == meta->config.bounds.fsck_blocks ||
                search->page.findings_count == DFS_FINDINGS_PAGE_MAX) {
                search->page.next = number << 32 | index;
                return;
            }
            if (index < count)
                examine(search, version, index);
        } while (++index < count);
    }
}

struct meta_intent meta_intent_findings(struct dfs_m_findings *body)
{
    return (struct meta_intent){
        .is_admin = !dfs_id_is_zero(&body->check) || !dfs_id_is_zero(&body->keep),
        .target = {.path = &body->prefix, .modes = "r", .is_prefix = true, .past = META_ALSO_PAST}};
}

struct meta_result meta_on_findings(struct dfs_meta *meta, struct meta_request *request,
                                    const struct dfs_m_findings *body)
{
    struct dfs_w_finding findings[DFS_FINDINGS_PAGE_MAX];
    struct search search = {.meta = meta, .peer = request->peer, .page = {.epoch = meta->epoch, .findings = findings}};

    if (!dfs_id_is_zero(&body->check) && (search.deep = meta_deep_check_use(meta, &body->check)) == NULL)
        return meta_status(DFS_UPLOAD_LOST, META_WORDS_CHECK_LOST);
    if (!dfs_id_is_zero(&body->keep) && (search.keep = meta_node_by_id(meta, &body->keep)) == NULL)
        return meta_status(DFS_NOT_FOUND, "no such data server; see dfs node list");
    if (search.deep == NULL)
        search.prefix = meta_folder_of(body->prefix);
    search.is_stem = search.keep == NULL && meta_fsck_is_stem(meta, body->prefix);
    if (!dfs_list_empty(&meta->disputes->all) || (search.deep != NULL && !dfs_list_empty(&search.deep->damage)))
        scan(&search, body->epoch == meta->epoch ? body->next : 0);
    return meta_answer(meta, request, &search.page);
}
