/*
 * PUT_PLACE: the next blocks of an upload, or one block again because servers failed.
 */
#include "core/base/assert.h"
#include "core/meta/admit/admit.h"
#include "core/meta/content/put.h"
#include "core/meta/content/quota.h"
#include "core/meta/content/shortage.h"
#include "core/meta/members/evidence.h"
#include "core/meta/server/reply.h"

static void placed_send(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request,
                        const struct meta_upload *upload, uint32_t first, uint32_t count)
{
    const struct dfs_m_put_placed placed = meta_upload_grants(meta, upload, first, count);

    /* As the plan, it is not held for the journal. */
    meta_send(meta, peer, request, DFS_MSG_PUT_PLACED, &placed);
}

/* An earlier epoch may have placed this block of a resumed upload, and this one has not yet. */
static bool was_placed_before(const struct meta_upload *upload, uint32_t index)
{
    return index < upload->placed_before && (index >= upload->placed_count || upload->placed[index].generation == 0);
}

/* The next page: what is not placed yet is placed, the rest is granted again. *ret_count: how many of them
 * it became. */
static enum dfs_status place_page(struct dfs_meta *meta, struct meta_upload *upload, uint32_t first,
                                  uint32_t *ret_count)
{
    uint32_t done = 0;

    while (done < *ret_count) {
        const uint32_t index = first + done;

        if (index >= upload->placed_count || upload->placed[index].generation == 0) {
            const enum dfs_status status = meta_upload_place(meta, upload, index, 1, &meta_excluded_none);

            if (status != DFS_OK && done == 0)
                return status;
            if (status != DFS_OK)
                break; /* so far it went; the client asks for the rest */
        }
        done++;
    }
    *ret_count = done;
    return DFS_OK;
}

/* Quotas apply only to new blocks, not to a keepalive or a retry. */
static enum dfs_status place_next(struct dfs_meta *meta, const struct meta_peer *peer, struct meta_upload *upload,
                                  uint32_t first, uint32_t *count, const char **ret_words)
{
    const enum dfs_status status =
        first + *count > upload->placed_count ? meta_quota_place(meta, peer, upload, count, ret_words) : DFS_OK;

    return status != DFS_OK ? status : place_page(meta, upload, first, count);
}

/* NULL: the server is the first of the block's chain, or not in it. */
static struct meta_node *sender_to(const struct dfs_meta *meta, const struct meta_upload *upload, uint32_t index,
                                   uint16_t node)
{
    for (uint32_t i = 1; i < upload->placed[index].copies_count; i++) {
        const struct meta_placed_copy *copies = meta_upload_copies(upload, index);

        if (copies[i].node == node)
            return meta_node_at(meta, copies[i - 1].node);
    }
    return NULL;
}

static void exclude(const struct dfs_meta *meta, const struct meta_upload *upload, uint32_t index,
                    const struct dfs_w_failure *failure, struct meta_excluded *excluded)
{
    uint16_t node;

    if (excluded->count == META_EXCLUDED_MAX || !meta_nodes_find(meta, &failure->node, &node))
        return;
    if (failure->status == DFS_UNREACHABLE || failure->status == DFS_TIMEOUT)
        meta_evidence_on_complaint(meta, sender_to(meta, upload, index, node), meta_node_at(meta, node));
    /* A client that waits for the trash repeats its list, and a heartbeat has since brought newer figures. */
    if (failure->status == DFS_NO_SPACE && meta->config.trash_yields &&
        meta_node_at(meta, node)->heard_mono > upload->full_at)
        return;
    if (failure->status == DFS_NO_SPACE) {
        excluded->nodes[excluded->count++] = excluded->nodes[excluded->full];
        excluded->nodes[excluded->full++] = node;
    } else {
        excluded->nodes[excluded->count++] = node;
    }
}

static enum dfs_status place_again(struct dfs_meta *meta, struct meta_upload *upload,
                                   const struct dfs_m_put_place *body)
{
    struct meta_excluded excluded = {.count = 0};
    uint32_t generation;

    if (body->count == 1 && was_placed_before(upload, body->first)) {
        meta_upload_grow(meta->uploads, upload, body->first);
        upload->placed[body->first] = (struct meta_placed_block){.generation = body->generation - 1};
    }
    if (body->count != 1 || body->first >= upload->placed_count || upload->placed[body->first].generation == 0)
        return DFS_BAD_REQUEST;
    generation = upload->placed[body->first].generation;
    if (body->generation == generation)
        return DFS_OK; /* the answer was lost */
    if (body->generation != generation + 1)
        return DFS_BAD_REQUEST;
    if (upload->placed[body->first].copies_count > 0) /* not a retry */
        upload->full_at = meta->now;
    for (uint32_t i = 0; i < body->excluded_count; i++)
        exclude(meta, upload, body->first, &body->excluded[i], &excluded);
    if (!meta_upload_supersede(upload, body->first, meta->config.bounds.upload_vain))
        return DFS_IO; /* its writes keep failing, whatever its size */
    const enum dfs_status status = meta_upload_place(meta, upload, body->first, body->generation, &excluded);

    if (status != DFS_OK) /* asked again it is still this generation's turn */
        upload->placed[body->first] = (struct meta_placed_block){.generation = generation};
    return status;
}

struct meta_intent meta_intent_put_place(struct dfs_m_put_place *body)
{
    (void)body;
    return (struct meta_intent){0}; /* the upload has the target */
}

struct meta_result meta_on_put_place(struct dfs_meta *meta, struct meta_request *request,
                                     const struct dfs_m_put_place *body)
{
    struct meta_upload *upload = meta_upload_of(meta, request->peer, request->id, &body->file, body->epoch);
    uint32_t count = body->count < meta_page_of(meta) ? body->count : meta_page_of(meta);
    const char *words = NULL;
    uint32_t end;
    enum dfs_status status;

    if (upload == NULL)
        return META_ANSWERED;
    if (body->generation > DFS_GENERATION_MAX) /* higher ones name shards */
        return meta_status(DFS_BAD_REQUEST, "the client asked for a generation of a block that is too high");
    /* An unknown size grows block by block, so that no request claims memory for what is not there. */
    end = upload->size_bytes != DFS_SIZE_UNKNOWN ? upload->blocks : DFS_BLOCKS_PER_FILE_MAX;
    if (body->first >= end || (upload->size_bytes == DFS_SIZE_UNKNOWN && body->first > upload->placed_count &&
                               body->first > upload->placed_before))
        return meta_status(DFS_BAD_REQUEST, "the client asked for a block that is not part of this upload");
    if (count > end - body->first)
        count = end - body->first;
    if (meta->uploads->copies_count >= META_UPLOADS_COPIES_MAX && body->first + count > upload->placed_room)
        status = DFS_UNAVAILABLE;
    else if (body->generation == 1 && was_placed_before(upload, body->first))
        status = DFS_BAD_REQUEST; /* data servers may have it under this very name */
    else if (body->generation == 1)
        status = place_next(meta, request->peer, upload, body->first, &count, &words);
    else
        status = place_again(meta, upload, body);
    if (status != DFS_OK)
        return meta_status(status, words != NULL ? words : meta_shortage_words(meta, status));
    placed_send(meta, request->peer, request->id, upload, body->first, count);
    return META_ANSWERED;
}
