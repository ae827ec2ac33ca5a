#include "core/meta/copies/unfinished.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/meta/copies/copymap.h"
#include "core/meta/copies/deletion.h"
#include "core/meta/copies/removals.h"
#include "core/meta/journal/epochs.h"
#include "core/meta/server/task.h"
#include "core/meta/state/namespace.h"
#include "core/meta/state/outcomes.h"

/* A running client finds a new leader and resumes its uploads within this time. */
#define RESUMPTION_NS (15 * DFS_SECONDS)

struct noted_copy {
    uint64_t incarnation; /* of its data server, which said so */
    uint16_t node;
    bool counted;
    bool is_bad; /* no file may get it, but it is still on the disk */
};

struct noted {
    struct dfs_block_id id;
    uint32_t length_bytes;
    uint32_t count;
    struct dfs_list link;
    struct noted_copy copies[];
};

static void unfinished_init(struct dfs_meta *meta)
{
    meta->unfinished = dfs_alloc_zero(sizeof *meta->unfinished);
    dfs_map_init(&meta->unfinished->by_id, offsetof(struct noted, id), sizeof(struct dfs_block_id), 0);
    dfs_list_init(&meta->unfinished->all);
}

static void noted_free(struct dfs_meta *meta, struct noted *noted)
{
    (void)dfs_map_remove(&meta->unfinished->by_id, &noted->id);
    dfs_list_remove(&noted->link);
    dfs_free(noted);
}

static void forget_all(struct dfs_meta *meta)
{
    struct dfs_list *at;

    while ((at = dfs_list_first(&meta->unfinished->all)) != NULL)
        noted_free(meta, dfs_container_of(at, struct noted, link));
}

static void unfinished_close(struct dfs_meta *meta)
{
    forget_all(meta);
    dfs_map_close(&meta->unfinished->by_id);
    dfs_free(meta->unfinished);
    meta->unfinished = NULL;
}

static dfs_duration_ns epoch_age(const struct dfs_meta *meta)
{
    const uint64_t begun_ms = meta_epochs_find(meta->epochs, meta->mark)->ended_ms; /* while it runs: as it began */

    return (meta_served_ms(meta) - begun_ms) * DFS_MILLISECONDS;
}

/* A client that was cut off too has the time of a lease to come back, as while metadata runs. The second one is for data servers that join late. */
bool meta_unfinished_may_come_back(const struct dfs_meta *meta)
{
    return meta->uploads->resumed > 0 || epoch_age(meta) < 2 * meta->config.upload_lease_ns;
}

bool meta_unfinished_have_come_back(const struct dfs_meta *meta)
{
    return epoch_age(meta) >= dfs_min(RESUMPTION_NS, 2 * meta->config.upload_lease_ns);
}

/* An earlier epoch of this journal drew the file id, and its blocks are still kept. */
static bool is_earlier(const struct dfs_meta *meta, const struct dfs_id *file)
{
    uint64_t mark;

    return meta_deletion_unowned(meta, file, &mark, NULL) == META_UNOWNED_WAITS && mark != META_MARK_NONE;
}

static struct noted_copy *copy_of(struct noted *noted, uint16_t node)
{
    for (uint32_t i = 0; i < noted->count; i++) {
        if (noted->copies[i].node == node)
            return &noted->copies[i];
    }
    return NULL;
}

void meta_unfinished_note(struct dfs_meta *meta, const struct meta_node *node, const struct dfs_block_id *id,
                          uint32_t length_bytes, bool counted)
{
    struct meta_unfinished *unfinished = meta->unfinished;
    struct noted *noted = dfs_map_find(&unfinished->by_id, id);
    struct noted_copy *copy = noted == NULL ? NULL : copy_of(noted, node->index);
    const uint32_t count = noted == NULL ? 0 : noted->count;
    const struct meta_upload *upload = meta_uploads_find(meta->uploads, &id->file);

    if (dfs_generation_is_shard(id->generation))
        return;
    if (!meta_unfinished_may_come_back(meta) || !(is_earlier(meta, &id->file) || (upload != NULL && upload->resumed)) ||
        (noted == NULL && unfinished->by_id.count >= META_UNFINISHED_MAX))
        return;
    if (copy == NULL) {
        if (noted != NULL) {
            (void)dfs_map_remove(&unfinished->by_id, id);
            dfs_list_remove(&noted->link);
        }
        noted = dfs_realloc_array(noted, 1, sizeof *noted + (count + 1) * sizeof noted->copies[0]);
        noted->id = *id;
        noted->count = count + 1;
        dfs_list_init(&noted->link);
        dfs_map_insert(&unfinished->by_id, noted);
        dfs_list_push(&unfinished->all, &noted->link);
        copy = &noted->copies[count];
    }
    noted->length_bytes = length_bytes;
    *copy = (struct noted_copy){.incarnation = node->member.incarnation, .node = node->index, .counted = counted};
}

void meta_unfinished_gone(struct dfs_meta *meta, const struct meta_node *node, const struct dfs_block_id *id)
{
    struct noted *noted = dfs_map_find(&meta->unfinished->by_id, id);
    struct noted_copy *copy = noted == NULL ? NULL : copy_of(noted, node->index);

    if (copy == NULL)
        return;
    *copy = noted->copies[--noted->count];
    if (noted->count == 0)
        noted_free(meta, noted);
}

void meta_unfinished_bad(struct dfs_meta *meta, const struct meta_node *node, const struct dfs_block_id *id)
{
    struct noted *noted = dfs_map_find(&meta->unfinished->by_id, id);
    struct noted_copy *copy = noted == NULL ? NULL : copy_of(noted, node->index);

    if (copy != NULL)
        copy->is_bad = true;
}

bool meta_unfinished_may_go_on(const struct dfs_meta *meta, const struct dfs_id *file)
{
    return meta_unfinished_may_come_back(meta) && is_earlier(meta, file) &&
           meta_namespace_file(meta->ns, file) == NULL && meta_outcomes_find(meta->outcomes, file) == NULL &&
           meta_uploads_find(meta->uploads, file) == NULL;
}

void meta_unfinished_recall(struct dfs_meta *meta, struct meta_upload *upload, const struct dfs_w_block *block)
{
    const struct dfs_block_id id = meta_block_of_wire(block);
    const struct noted *noted = dfs_map_find(&meta->unfinished->by_id, &id);
    struct meta_placed_block *placed;
    struct meta_placed_copy *copies;

    if (id.index >= upload->placed_before)
        return;
    meta_upload_grow(meta->uploads, upload, id.index);
    placed = &upload->placed[id.index];
    copies = meta_upload_copies(upload, id.index);
    if (placed->generation == 0)
        *placed = (struct meta_placed_block){.generation = id.generation};
    if (placed->generation != id.generation)
        return;
    /* More servers may have joined since the last attempt to commit. */
    for (uint32_t i = 0; noted != NULL && i < noted->count && placed->copies_count < upload->copies_wanted; i++) {
        const struct noted_copy *copy = &noted->copies[i];

        if (copy->is_bad || !meta_nodes_is_present(meta, copy->node, copy->incarnation) ||
            meta_upload_copy(upload, id.index, id.generation, copy->node) != NULL)
            continue;
        copies[placed->copies_count] = (struct meta_placed_copy){.node = copy->node};
        meta_placed_stored(&copies[placed->copies_count++], copy->incarnation, 0, noted->length_bytes, NULL);
    }
}

/* The upload has room only for the replicas that it wants. Repairs of an earlier leader may have added more. */
static void enter_others(struct dfs_meta *meta, const struct noted *noted)
{
    const meta_block_no block = meta_block_find(meta, &noted->id);

    if (block == 0 || meta_blockmap_block(meta->map, block)->length_bytes != noted->length_bytes)
        return;
    for (const struct noted_copy *copy = noted->copies; copy < noted->copies + noted->count; copy++) {
        if (!copy->is_bad && meta_nodes_is_present(meta, copy->node, copy->incarnation) &&
            meta_blockmap_find(meta->map, block, copy->node) == 0)
            meta_copy_here(meta, meta_node_at(meta, copy->node), block, 0);
    }
}

/* No file will have this block, so its replicas are counted until they may be deleted. */
static void give_up(struct dfs_meta *meta, struct noted *noted)
{
    uint64_t mark;
    const bool is_due = meta_deletion_unowned(meta, &noted->id.file, &mark, NULL) == META_UNOWNED_GOES;

    for (const struct noted_copy *copy = noted->copies; copy < noted->copies + noted->count; copy++) {
        if (copy->counted || !meta_nodes_is_present(meta, copy->node, copy->incarnation))
            continue;
        if (is_due)
            meta_removal_add(meta, meta_node_at(meta, copy->node), &noted->id, DFS_REMOVE_ORPHAN);
        else
            meta_lost_add(meta_node_at(meta, copy->node), mark, noted->length_bytes);
    }
    noted_free(meta, noted);
}

static void give_up_earlier_attempts(struct dfs_meta *meta, const struct meta_upload *upload, uint32_t blocks)
{
    dfs_list_each(at, &meta->unfinished->all)
    {
        struct noted *noted = dfs_container_of(at, struct noted, link);

        if (dfs_id_equal(&noted->id.file, &upload->file) && noted->id.index < blocks &&
            noted->id.generation < upload->placed[noted->id.index].generation)
            give_up(meta, noted);
    }
}

void meta_unfinished_committed(struct dfs_meta *meta, const struct meta_upload *upload, uint32_t blocks)
{
    bool was_retried = false;

    DFS_ASSERT(blocks <= upload->placed_count);
    for (uint32_t i = 0; i < blocks; i++) {
        const struct dfs_block_id id = {.file = upload->file, .index = i, .generation = upload->placed[i].generation};
        struct noted *noted = dfs_map_find(&meta->unfinished->by_id, &id);
        uint64_t mark;

        was_retried |= id.generation > 1;
        if (noted == NULL)
            continue;
        (void)meta_deletion_unowned(meta, &id.file, &mark, NULL);
        for (uint32_t k = 0; k < noted->count; k++) {
            if (noted->copies[k].counted && !noted->copies[k].is_bad)
                meta_lost_take(meta_node_at(meta, noted->copies[k].node), mark, noted->length_bytes);
        }
        enter_others(meta, noted);
        noted_free(meta, noted);
    }
    if (was_retried)
        give_up_earlier_attempts(meta, upload, blocks);
}

void meta_unfinished_abandoned(struct dfs_meta *meta, const struct meta_upload *upload)
{
    uint64_t mark;
    const bool is_due = meta_deletion_unowned(meta, &upload->file, &mark, NULL) == META_UNOWNED_GOES;

    dfs_list_each(at, &meta->unfinished->all)
    {
        struct noted *noted = dfs_container_of(at, struct noted, link);
        const bool is_placed = noted->id.index < upload->placed_count &&
                               upload->placed[noted->id.index].generation == noted->id.generation;

        /* The caller has ordered the placed ones deleted, but that order is dropped until it is due. */
        if (dfs_id_equal(&noted->id.file, &upload->file) && !(is_placed && is_due))
            give_up(meta, noted);
    }
}

static dfs_time_ns unfinished_step(struct dfs_meta *meta)
{
    if (!meta_unfinished_may_come_back(meta))
        forget_all(meta);
    return DFS_NEVER;
}

const struct meta_task meta_unfinished_task = {
    .init = unfinished_init, .close = unfinished_close, .step = unfinished_step};
