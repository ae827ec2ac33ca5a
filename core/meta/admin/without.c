/*
 * without.c - WITHOUT: what would be missing if some data servers were switched off. An operator asks before a stop, and while a drain goes on.
 */
#include "core/base/assert.h"
#include "core/meta/admin/replicas.h"
#include "core/meta/admit/admit.h"
#include "core/meta/admin/outlook.h"
#include "core/meta/copies/deletion.h"
#include "core/meta/copies/ack.h"
#include "core/meta/copies/margin.h"
#include "core/meta/copies/transfers.h"
#include "core/meta/members/evidence.h"
#include "core/meta/members/fitness.h"
#include "core/meta/server/reply.h"
#include "core/meta/tree/read.h"
#include "core/base/minmax.h"

#include <stdio.h>
#include <string.h>

#define PATHS_MAX 16 /* the message's own limit */
#define TOO_MANY_HOSTS "these names match more than 64 hosts; ask about fewer"

struct question {
    bool named[DFS_NODES_MAX];   /* the data servers that are asked about, by index */
    struct meta_stop unreliable; /* these and the slow ones */
    struct meta_stop hosts;      /* their whole hosts */
};

static void add_path(struct dfs_meta *meta, const struct meta_block *block, struct dfs_m_without_page *page)
{
    const struct meta_path *at =
        meta_version_path(meta->ns, dfs_container_of_const(block->file, struct meta_version, file));

    if (page->paths_count == PATHS_MAX || at == NULL) /* NULL: only newer versions have it; it is counted */
        return;
    char buffer[DFS_PATH_BYTES_MAX];

    if (page->paths_count == 0 ||
        !dfs_text_equal(page->paths[page->paths_count - 1].path, meta_path_text_in(meta, at, buffer)))
        page->paths[page->paths_count++] =
            (struct dfs_w_fsck_path){.path = meta_path_text(meta, at), .status = DFS_DATA_LOST};
}

static void look_at(struct dfs_meta *meta, meta_block_no number, const struct question *question,
                    struct dfs_m_without_page *page)
{
    const struct meta_block *block = meta_blockmap_block(meta->map, number);
    const struct meta_margin margin = meta_margin_of(meta->repair, number, question->named);

    page->blocks++;
    page->nowhere_else += !margin.is_stored;
    meta_count_comparisons(meta, number, question->named, page);
    if (margin.is_affected &&
        meta_margin_of(meta->repair, number, question->unreliable.servers).access != META_ACCESS_GOOD) {
        page->unreadable++;
        add_path(meta, block, page);
    }
    if (margin.missing == 0)
        return;
    page->thin++;
    page->thin_bytes +=
        (uint64_t)margin.missing * (margin.shards > 0 ? dfs_shard_bytes(block->length_bytes) : block->length_bytes);
    page->wanted = (uint32_t)dfs_max(page->wanted, margin.shards > 0 ? DFS_SHARDS : block->file->copies_wanted);
}

static void look_at_shard(struct dfs_meta *meta, meta_block_no shard, const struct question *question,
                          struct dfs_m_without_page *page)
{
    const meta_copy_no first = meta_blockmap_first(meta->map, shard);

    meta_count_comparisons(meta, shard, question->named, page);
    page->crowded += first != 0 && question->named[meta_blockmap_copy(meta->map, first)->node] &&
                     meta_blockmap_block(meta->map, shard)->queue == META_QUEUE_UNPLACED;
}

/* What the other servers are able to do. */
static void look_at_servers(const struct dfs_meta *meta, const struct question *question,
                            struct dfs_m_without_page *page, char words[2][DFS_WORDS_BYTES_MAX])
{
    const struct meta_outlook outlook = meta_outlook(meta, &question->unreliable);
    const char *objection = meta_outlook_objection(meta, &question->hosts, words[1]);

    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        if (question->named[i])
            page->orphans += meta_lost_kept(meta, meta->nodes->by_index[i]);
        else
            page->keepers += (meta_room_rights(&meta->nodes->rooms, (uint16_t)i) & META_RIGHT_STAYS) != 0;
    }
    page->room_bytes = meta_rooms_for_repair(&meta->nodes->rooms, question->named);
    page->stops = meta_outlook(meta, &question->hosts).stops;
    page->objection = dfs_text_of(objection != NULL ? objection : "");
    (void)snprintf(words[0], DFS_WORDS_BYTES_MAX,
                   "new files could not be stored: they need %u usable servers, but only %u would be left%s",
                   outlook.needed, outlook.found,
                   meta->config.ack == DFS_ACK_ALL && 2 * outlook.found > outlook.needed
                       ? "; ack \"available\" needs only a majority, see dfs config recommend"
                       : "");
    if (outlook.shortage == META_SHORT_OF_HOSTS)
        page->refusal = dfs_text_of("new files could not be stored: the remaining data servers share one host");
    else if (outlook.shortage != META_SHORT_OF_NOTHING)
        page->refusal = dfs_text_of(words[0]);
}

/* Adds every host of that name, so that an ambiguous one errs on the safe side. NULL, or why it is refused. */
static const char *add_host(struct dfs_meta *meta, struct meta_stop *hosts, struct dfs_text name)
{
    char *words = dfs_arena_take(&meta->scratch, DFS_WORDS_BYTES_MAX, 1);
    bool is_known = false;

    for (uint32_t i = 0; i < hosts->machines->count; i++) {
        if (!meta_machine_is_called(meta, hosts->machines, (uint16_t)i, name))
            continue;
        if (!meta_stop_add(hosts, (uint16_t)i))
            return TOO_MANY_HOSTS;
        is_known = true;
    }
    (void)snprintf(words, DFS_WORDS_BYTES_MAX,
                   "no host is called \"%.*s\"; use a name or an IP address from dfs node list or dfs control list",
                   name.count <= DFS_SERVER_NAME_BYTES_MAX ? (int)name.count : 0, name.at);
    return is_known ? NULL : words;
}

/* NULL, or why it is refused. */
static const char *read_question(struct dfs_meta *meta, const struct dfs_m_without *body, struct question *question)
{
    for (uint32_t i = 0; i < body->hosts_count; i++) {
        const char *why = add_host(meta, &question->hosts, body->hosts[i].words);

        if (why != NULL)
            return why;
    }
    memcpy(question->named, question->hosts.servers, sizeof question->named);
    for (uint32_t i = 0; i < body->nodes_count; i++) {
        const struct meta_node *node = meta_node_by_id(meta, &body->nodes[i].node);

        if (node == NULL)
            return "no such data server";
        question->named[node->index] = true;
        if (!node->forgotten && !meta_stop_add(&question->hosts, question->hosts.machines->of_node[node->index]))
            return TOO_MANY_HOSTS;
    }
    for (uint32_t i = 0; i < meta->nodes->count; i++)
        question->unreliable.servers[i] = question->named[i] || !meta_node_is_healthy(meta, meta->nodes->by_index[i]);
    return NULL;
}

static struct meta_result answer(struct dfs_meta *meta, struct meta_request *request, const struct dfs_m_without *body,
                                 const struct meta_machines *machines)
{
    struct question question = {.unreliable.machines = machines, .hosts.machines = machines};
    struct dfs_w_fsck_path paths[PATHS_MAX];
    struct dfs_m_without_page page = {.paths = paths, .repair_bytes_per_s = meta->transfers->rate_per_s};
    const char *why = read_question(meta, body, &question);
    meta_block_no number = body->next == 0 ? 1 : body->next;
    char words[2][DFS_WORDS_BYTES_MAX];
    bool is_awaited = false;

    if (why != NULL)
        return meta_status(DFS_NOT_FOUND, why);
    for (uint32_t i = 0; i < meta->nodes->count; i++)
        is_awaited |= !question.named[i] && meta_evidence_is_awaited(meta, meta->nodes->by_index[i]);
    if (is_awaited) {
        meta_reply_retry(meta, request->peer, request->id, DFS_UNAVAILABLE,
                         "it is not known yet whether the other data servers can be reached",
                         meta->config.heartbeat_interval_ns);
        return META_ANSWERED;
    }
    look_at_servers(meta, &question, &page, words);
    for (; number <= meta->map->blocks.used && page.blocks < meta->config.bounds.fsck_blocks; number++) {
        if (meta_blockmap_block(meta->map, number)->file == NULL)
            continue;
        if (meta_block_is_shard(meta->map, number))
            look_at_shard(meta, number, &question, &page);
        else
            look_at(meta, number, &question, &page);
    }
    page.next = number <= meta->map->blocks.used ? number : 0;
    return meta_answer(meta, request, &page);
}

struct meta_result meta_on_without(struct dfs_meta *meta, struct meta_request *request,
                                   const struct dfs_m_without *body)
{
    struct meta_machines machines;

    if (!meta_nodes_have_reported(meta)) {
        meta_reply_retry(meta, request->peer, request->id, DFS_UNAVAILABLE,
                         "data servers are still joining, so their blocks are not known yet",
                         meta->config.heartbeat_interval_ns);
        return META_ANSWERED;
    }
    meta_machines_init(&machines, meta);
    const struct meta_result result = answer(meta, request, body, &machines);

    meta_machines_close(&machines);
    return result;
}
