/*
 * lost.c - LOST and LOST_REMOVE: the blocks on data servers that no file has, for an operator (deletion.h says why they stay).
 */
#include "core/base/mem.h"
#include "core/meta/access/audit.h"
#include "core/meta/admit/admit.h"
#include "core/meta/copies/deletion.h"
#include "core/meta/copies/orphans.h"
#include "core/meta/journal/epochs.h"
#include "core/meta/persist/append.h"

#define PAGE_GROUPS 256

/* The group with the smallest mark above `after`, over all data servers. false: there is none. */
static bool next_group(const struct dfs_meta *meta, uint64_t after, struct meta_lost *ret_group)
{
    *ret_group = (struct meta_lost){.mark = UINT64_MAX};
    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        const struct meta_node *node = meta_node_at(meta, (uint16_t)i);

        for (uint32_t k = 0; k < node->lost->count && node->member.present; k++) {
            const struct meta_lost *lost = &node->lost->groups[k];

            if (lost->mark <= after || lost->mark > ret_group->mark || lost->blocks == 0)
                continue;
            if (lost->mark < ret_group->mark)
                *ret_group = (struct meta_lost){.mark = lost->mark};
            ret_group->blocks += lost->blocks;
            ret_group->bytes += lost->bytes;
        }
    }
    return ret_group->blocks > 0;
}

static void say(const struct dfs_meta *meta, const struct meta_lost *group, struct dfs_w_lost_group *ret_said)
{
    const struct meta_epoch *epoch = meta_epochs_find(meta->epochs, group->mark);
    const uint64_t served_ms = meta_served_ms(meta);
    uint64_t due_ms = 0;
    const enum meta_unowned fate = meta_deletion_group(meta, group->mark, &due_ms);

    *ret_said = (struct dfs_w_lost_group){.mark = group->mark,
                                          .epoch = epoch == NULL ? 0 : epoch->number,
                                          .foreign = fate == META_UNOWNED_FOREIGN,
                                          .blocks = group->blocks,
                                          .bytes = group->bytes};
    if (fate != META_UNOWNED_FOREIGN)
        ret_said->due_ms = meta->wall / DFS_MILLISECONDS + (due_ms > served_ms ? due_ms - served_ms : 0);
}

struct meta_result meta_on_lost(struct dfs_meta *meta, struct meta_request *request, const struct dfs_m_lost *body)
{
    struct dfs_w_lost_group groups[PAGE_GROUPS];
    struct dfs_m_lost_page page = {.groups = groups};
    uint64_t after = body->after;
    struct meta_lost group;

    while (page.groups_count < PAGE_GROUPS && next_group(meta, after, &group)) {
        say(meta, &group, &groups[page.groups_count++]);
        after = group.mark;
    }
    page.more = page.groups_count == PAGE_GROUPS && next_group(meta, after, &group);
    return meta_answer(meta, request, &page);
}

struct meta_intent meta_intent_lost_remove(struct dfs_m_lost_remove *body)
{
    return (struct meta_intent){.operation = &body->operation, .appends = META_APPENDS_ALWAYS, .is_admin = true};
}

struct meta_result meta_on_lost_remove(struct dfs_meta *meta, struct meta_request *request,
                                       const struct dfs_m_lost_remove *body)
{
    struct meta_lost group;

    if (body->mark == 0 || !next_group(meta, body->mark - 1, &group) || group.mark != body->mark)
        return meta_status(DFS_NOT_FOUND, "no data server has these blocks; see dfs lost ls");
    meta_append_group(meta);
    meta_audit(meta, request->peer, "blocks without a file removed", "", 0);
    meta_orphans_release(meta, body->mark);
    meta_lost_recall(meta);
    return (struct meta_result){.is_applied = true};
}
