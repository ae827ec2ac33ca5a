#include "core/meta/admin/replicas.h"

#include "core/base/minmax.h"
#include "core/base/utf8.h"
#include "core/meta/copies/disputes.h"
#include "core/meta/copies/drains.h"
#include "core/meta/members/duplicate.h"
#include "core/meta/tree/read.h"

#include <stdio.h>
#include <string.h>

#define GROUPS_BYTES 112
#define PATH_SHOWN_BYTES 80

/* "d1, d3 vs. d2". Names that do not fit are left out. */
static const char *describe_groups(const struct dfs_meta *meta, const struct meta_dispute *dispute,
                                   char ret_text[GROUPS_BYTES])
{
    char label[META_LABEL_BYTES];
    size_t used = 0;

    ret_text[0] = '\0';
    for (uint32_t group = 1; group <= dispute->count; group++) {
        const char *separator = group > 1 ? " vs. " : "";

        for (uint32_t i = 0; i < dispute->count; i++) {
            const uint16_t node = dispute->claims[i].node;

            if (meta_dispute_group(dispute, node) != group)
                continue;
            const char *name = meta_node_label(meta, meta_node_at(meta, node), label);

            if (used + strlen(separator) + strlen(name) >= GROUPS_BYTES)
                return ret_text;
            used += (size_t)snprintf(ret_text + used, GROUPS_BYTES - used, "%s%s", separator, name);
            separator = ", ";
        }
    }
    return ret_text;
}

static void check_disputes(const struct meta_saying *saying)
{
    const struct dfs_meta *meta = saying->meta;
    const size_t count = meta->disputes->by_block.count;
    char buffer[DFS_PATH_BYTES_MAX];
    char groups[GROUPS_BYTES];

    if (count == 0)
        return;
    const struct meta_dispute *dispute = dfs_container_of(meta->disputes->all.next, struct meta_dispute, link);
    const struct meta_file *file = meta_blockmap_block(meta->map, dispute->block)->file;
    const struct meta_version *first = dfs_container_of_const(file, struct meta_version, file);
    const struct meta_version *named = first->path != 0 ? first : meta_namespace_entry(meta->ns, first->entry);
    const struct meta_path *at = named != NULL ? meta_version_path(meta->ns, named) : NULL;
    struct dfs_text path = at != NULL ? meta_path_text_in(meta, at, buffer) : dfs_text_of("a cloned file");
    const bool is_cut = path.count > PATH_SHOWN_BYTES;

    while (path.count > PATH_SHOWN_BYTES || dfs_utf8_continues(path.at[0]))
        path = (struct dfs_text){path.at + 1, path.count - 1};
    meta_say(saying, META_CHECK_REPLICAS_DIFFER, NULL, "the replicas of %zu block%s differ, %sin %s%.*s: %s", count,
             count == 1 ? "" : "s", count == 1 ? "" : "for example ", is_cut ? "..." : "", (int)path.count, path.at,
             describe_groups(meta, dispute, groups));
}

void meta_check_replicas(const struct meta_saying *saying)
{
    const struct dfs_meta *meta = saying->meta;
    char host[DFS_HOST_TEXT_BYTES];

    check_disputes(saying);
    if (meta->map->disputed_stripes > 0)
        meta_say(saying, META_CHECK_REPLICAS_DIFFER, NULL,
                 "the shards of %llu coded blocks disagree with each other or with their replicas",
                 (unsigned long long)meta->map->disputed_stripes);
    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        const struct dfs_addr *duplicate = meta_duplicate_recent(meta, meta->nodes->by_index[i]);

        if (duplicate != NULL)
            meta_say(saying, META_CHECK_DUPLICATE_SERVER, meta->nodes->by_index[i],
                     "a second data server with this identity, at %s, was refused; its host may be a clone",
                     dfs_addr_text(duplicate, host));
    }
}

void meta_report_scrubs(const struct dfs_meta *meta, struct dfs_m_health_done *done)
{
    const uint64_t now_s = meta->wall / DFS_SECONDS;

    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        const struct meta_node *node = meta->nodes->by_index[i];
        const uint64_t ended_s = node->evidence.disk.scrubbed_s;

        if (!node->member.present)
            continue;
        done->scrubbed += ended_s != 0;
        done->unscrubbed += ended_s == 0;
        if (ended_s != 0 && ended_s < now_s)
            done->scrub_oldest_ms = dfs_max(done->scrub_oldest_ms, (now_s - ended_s) * 1000);
    }
}

void meta_count_comparisons(const struct dfs_meta *meta, meta_block_no block, const bool *is_asked,
                            struct dfs_m_without_page *page)
{
    const struct meta_dispute *dispute = meta_dispute_of(meta, block);
    bool is_party = false;

    for (uint32_t i = 0; dispute != NULL && i < dispute->count; i++)
        is_party |= is_asked[dispute->claims[i].node];
    page->disputed += is_party;
    for (meta_copy_no no = meta_blockmap_first(meta->map, block); no != 0; no = meta_blockmap_next(meta->map, no)) {
        const struct meta_copy *copy = meta_blockmap_copy(meta->map, no);

        if (!is_asked[copy->node])
            continue;
        page->uncompared += meta_drained_state(meta, copy) == META_DRAINED_UNCOMPARED;
        page->incomparable += meta_drained_state(meta, copy) == META_DRAINED_INCOMPARABLE;
    }
}
