#include "core/meta/failover/donor.h"

#include "core/base/mem.h"
#include "core/env/marks.h"
#include "core/meta/journal/epochs.h"
#include "core/meta/journal/tail.h"
#include "core/meta/persist/checkpoint_inside.h"
#include "core/meta/server/handlers.h"
#include "core/wire/bytes_8.h"

void meta_donor_close(struct meta_donor *donor)
{
    for (uint32_t i = 0; i < DFS_METADATA_MAX; i++)
        dfs_buf_unref(donor->reads[i].page);
}

static void offer(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, const struct dfs_m_fetch *ask)
{
    char name[DFS_FILE_NAME_BYTES_MAX];

    meta_checkpoint_name(meta->checkpoint->newest, name);
    struct dfs_w_backup_file file = {.name = dfs_text_of(name), .size_bytes = meta_checkpoint_bytes(meta)};

    if (ask->mark != 0 &&
        meta_epochs_judge(meta->epochs, ask->mark, ask->batch, meta_tail_last(meta->journal)) != META_EPOCHS_FOLLOWS) {
        dfs_link_send_status(&peer->link, request, DFS_OLDER_JOURNAL, NULL);
    } else if (meta_checkpoint_batch(meta) <= ask->batch + 1) {
        dfs_link_send_status(&peer->link, request, DFS_NOT_FOUND, NULL);
    } else {
        DFS_MARK(&meta->env, STREAM_CHECKPOINT_SENT);
        dfs_link_send(&peer->link, request, DFS_MSG_BACKUP_FILES,
                      &(struct dfs_m_backup_files){.files = &file, .files_count = 1});
    }
}

static void read_page(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, const struct dfs_m_fetch *ask)
{
    char name[DFS_FILE_NAME_BYTES_MAX];
    uint32_t slot = 0;

    while (slot < DFS_METADATA_MAX && meta->donor->reads[slot].page != NULL)
        slot++;
    if (slot == DFS_METADATA_MAX || ask->offset > INT64_MAX / 2) {
        dfs_link_send_status(&peer->link, request, DFS_UNAVAILABLE, NULL);
        return;
    }
    const struct dfs_disk_op op = {.verb = DFS_DISK_READ,
                                   .token = META_DISK_TOKEN(META_DISK_DONOR, slot),
                                   .name = name,
                                   .buf = dfs_buf_new_forced(&meta->journal->pool, DFS_BACKUP_PAGE_BYTES),
                                   .offset = ask->offset,
                                   .length = DFS_BACKUP_PAGE_BYTES};

    meta->donor->reads[slot] = (struct meta_donor_read){meta_peer_name_of(peer), request, ask->offset, op.buf};
    meta_checkpoint_name(ask->checkpoint, name);
    meta->env.disk->submit(meta->env.ctx, &op);
}

void meta_on_fetch(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, const struct dfs_m_fetch *body)
{
    if (body->checkpoint == 0)
        offer(meta, peer, request, body);
    else
        read_page(meta, peer, request, body);
}

void meta_donor_on_disk(struct dfs_meta *meta, const struct dfs_disk_done *done)
{
    struct meta_donor_read *read = &meta->donor->reads[done->token - META_DISK_TOKEN(META_DISK_DONOR, 0)];
    struct meta_peer *peer = meta_peer_find(meta, read->peer);
    /* The standby begins again after an empty page, perhaps with a newer checkpoint. */
    const size_t count = done->status == DFS_OK ? (size_t)done->count : 0;
    struct dfs_m_backup_data answer = {
        .offset = read->offset, .count = (uint32_t)count, .bytes_count = (uint32_t)dfs_bytes_8_parts(count)};

    answer.bytes = dfs_alloc_zero_array(answer.bytes_count + 1, sizeof *answer.bytes);
    dfs_bytes_8_write(read->page->bytes, count, answer.bytes);
    if (peer != NULL)
        dfs_link_send(&peer->link, read->request, DFS_MSG_BACKUP_DATA, &answer);
    dfs_free(answer.bytes);
    dfs_buf_unref(read->page);
    read->page = NULL;
}
