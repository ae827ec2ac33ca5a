#include "core/meta/failover/fetch.h"

#include "core/base/mem.h"
#include "core/env/marks.h"
#include "core/meta/journal/journal.h"
#include "core/meta/failover/recovery.h"
#include "core/wire/bytes_8.h"
#include "core/meta/persist/checkpoint.h"
#include "core/meta/journal/tail.h"
#include "core/base/minmax.h"

#include <stdio.h>
#include <string.h>

/* Between two tries. */
#define AGAIN_NS (2 * DFS_SECONDS)

struct meta_fetch {
    bool wanted;
    bool is_streamed; /* this try uses FETCH */
    dfs_time_ns due;
    struct meta_peer *peer; /* NULL: no connection */
    struct dfs_id operation;
    char name[DFS_FILE_NAME_BYTES_MAX]; /* of the checkpoint; "": not known yet */
    uint64_t bytes;
    uint64_t offset;
    size_t count; /* bytes that are being written */
    struct dfs_buf *buf;
    uint64_t tokens;  /* names the disk operations of this try */
    uint32_t removes; /* own checkpoints that are being removed */
};

void meta_fetch_init(struct dfs_meta *meta)
{
    meta->fetch = dfs_alloc_zero(sizeof *meta->fetch);
}

void meta_fetch_close(struct dfs_meta *meta)
{
    dfs_buf_unref(meta->fetch->buf);
    dfs_free(meta->fetch);
    meta->fetch = NULL;
}

void meta_fetch_want(struct dfs_meta *meta)
{
    struct meta_fetch *fetch = meta->fetch;

    if (fetch->wanted)
        return;
    fetch->wanted = true;
    /* One operation for all tries: the leading server may need longer for its checkpoint than a connection waits, and keeps it for the next try. */
    meta->env.rng->random(meta->env.ctx, DFS_RNG_ID, fetch->operation.bytes, sizeof fetch->operation.bytes);
}

bool meta_fetch_is_running(const struct dfs_meta *meta)
{
    return meta->fetch->wanted;
}

/* This try has ended: another one follows. */
static void again(struct dfs_meta *meta)
{
    struct meta_fetch *fetch = meta->fetch;

    if (fetch->name[0] != '\0')
        DFS_MARK(&meta->env, JOURNAL_FETCH_INTERRUPTED);
    fetch->due = dfs_time_add(meta->now, AGAIN_NS);
    fetch->tokens++;
    fetch->name[0] = '\0';
    if (fetch->peer != NULL)
        meta_peer_close(meta, fetch->peer, DFS_OK, "replaced");
}

void meta_fetch_closed(struct dfs_meta *meta)
{
    meta->fetch->peer = NULL;
    if (meta->fetch->offset < meta->fetch->bytes || meta->fetch->bytes == 0)
        again(meta);
}

static void ask(struct dfs_meta *meta, uint32_t number, const void *message)
{
    struct dfs_link *link = &meta->fetch->peer->link;
    const uint32_t request = dfs_link_request(link);

    dfs_link_send(link, request, number, message);
}

/* The newest batch that this server must not lose unasked. A start cannot tell whether its last batches were committed,
 * and a forced recovery may have left them out. */
static uint64_t newest_to_keep(const struct dfs_meta *meta)
{
    const bool is_of_own_epoch = meta_tail_position(meta->journal) >> 40 == meta->epoch;

    return dfs_max(meta->journal->synced, is_of_own_epoch ? meta_tail_last(meta->journal) : 0);
}

bool meta_fetch_is_transferring(const struct dfs_meta *meta)
{
    return meta->fetch->peer != NULL || meta->fetch->name[0] != '\0';
}

dfs_time_ns meta_fetch_step(struct dfs_meta *meta)
{
    struct meta_fetch *fetch = meta->fetch;
    const struct meta_r_term *term = &meta->lead->term;

    if (!fetch->wanted || meta_fetch_is_transferring(meta) || meta_checkpoint_is_publishing(meta))
        return DFS_NEVER;
    if (meta->now < fetch->due)
        return fetch->due;
    fetch->due = dfs_time_add(meta->now, AGAIN_NS);
    if (term->epoch == 0 || dfs_id_equal(&term->node, &meta->config.node))
        return fetch->due; /* nobody leads */
    fetch->bytes = 0;
    fetch->offset = 0;
    fetch->peer =
        meta_peer_connect(meta, &term->addr, DFS_ROLE_META, META_PEER_LEADER, meta->config.request_timeout_ns);
    fetch->is_streamed = meta_lead_streams(meta->lead);
    if (fetch->is_streamed)
        ask(meta, DFS_MSG_FETCH, &(struct dfs_m_fetch){.mark = meta->mark, .batch = meta->journal->synced});
    else
        ask(meta, DFS_MSG_BACKUP,
            &(struct dfs_m_backup){.operation = fetch->operation, .mark = meta->mark, .batch = newest_to_keep(meta)});
    return DFS_NEVER;
}

/* The disk ----------------------------------------------------------------------------------------------- */

static void submit(struct dfs_meta *meta, struct dfs_disk_op op)
{
    op.token = META_DISK_TOKEN(META_DISK_FETCH, meta->fetch->tokens);
    if (op.name == NULL)
        op.name = META_FETCHED_NAME;
    meta->env.disk->submit(meta->env.ctx, &op);
}

static void page_ask(struct dfs_meta *meta)
{
    const struct meta_fetch *fetch = meta->fetch;
    uint64_t number;

    if (fetch->is_streamed && meta_checkpoint_name_parse(fetch->name, &number))
        ask(meta, DFS_MSG_FETCH, &(struct dfs_m_fetch){.checkpoint = number, .offset = fetch->offset});
    else
        ask(meta, DFS_MSG_BACKUP_READ,
            &(struct dfs_m_backup_read){
                .operation = fetch->operation, .name = dfs_text_of(fetch->name), .offset = fetch->offset});
}

static void publish(struct dfs_meta *meta)
{
    submit(meta, (struct dfs_disk_op){.verb = DFS_DISK_PUBLISH, .name2 = meta->fetch->name});
}

/* All of the new checkpoint is on the disk. A start takes the one with the highest number, and an own one may have that, though it is too old for the log.
 * After the stream, the mirror may end with batches that were never committed, and that a start could take for the next. */
static void remove_own(struct dfs_meta *meta, const struct dfs_disk_done *done)
{
    struct meta_fetch *fetch = meta->fetch;
    uint64_t number;

    for (uint64_t i = 0; i < done->count; i++) {
        if (!meta_checkpoint_name_parse(done->entries[i].name, &number) &&
            !(fetch->is_streamed && meta_mirror_name_parse(done->entries[i].name, &number)))
            continue;
        fetch->removes++;
        submit(meta, (struct dfs_disk_op){.verb = DFS_DISK_REMOVE, .name = done->entries[i].name});
    }
    if (fetch->removes == 0)
        publish(meta);
}

static void on_removed(struct dfs_meta *meta)
{
    struct meta_fetch *fetch = meta->fetch;

    if (fetch->offset < fetch->bytes) /* the file of an earlier try */
        submit(meta, (struct dfs_disk_op){.verb = DFS_DISK_CREATE, .length = fetch->bytes});
    else if (--fetch->removes == 0)
        publish(meta);
}

void meta_fetch_on_disk(struct dfs_meta *meta, const struct dfs_disk_done *done)
{
    struct meta_fetch *fetch = meta->fetch;

    if (done->token != META_DISK_TOKEN(META_DISK_FETCH, fetch->tokens))
        return;
    if (done->status != DFS_OK && done->verb != DFS_DISK_REMOVE) {
        again(meta);
        return;
    }
    switch (done->verb) {
    case DFS_DISK_LIST:
        remove_own(meta, done);
        return;
    case DFS_DISK_REMOVE:
        on_removed(meta);
        return;
    case DFS_DISK_CREATE:
        page_ask(meta);
        return;
    case DFS_DISK_WRITE:
        fetch->offset += fetch->count;
        if (fetch->offset < fetch->bytes) {
            page_ask(meta);
            return;
        }
        DFS_MARK(&meta->env, JOURNAL_CHECKPOINT_RECEIVED);
        submit(meta, (struct dfs_disk_op){.verb = DFS_DISK_SYNC});
        return;
    case DFS_DISK_SYNC:
        fetch->removes = 0;
        submit(meta, (struct dfs_disk_op){.verb = DFS_DISK_LIST});
        return;
    case DFS_DISK_PUBLISH:
        submit(meta, (struct dfs_disk_op){.verb = DFS_DISK_SYNC_DIR});
        return;
    case DFS_DISK_SYNC_DIR:
        if (fetch->peer != NULL && !fetch->is_streamed) /* it may have gone since the last page */
            ask(meta, DFS_MSG_BACKUP_END, &(struct dfs_m_backup_end){.operation = fetch->operation});
        meta_fail(meta, DFS_SUPERSEDED, "fetched a metadata checkpoint from the leader; resuming from it");
        return;
    case DFS_DISK_FORGET:
    case DFS_DISK_READ:
    case DFS_DISK_SPACE:
    case DFS_DISK_VERB_COUNT:
        break;
    }
    dfs_unreachable("unexpected disk operation");
}

/* Answers ------------------------------------------------------------------------------------------------ */

static void on_files(struct dfs_meta *meta, const struct dfs_m_backup_files *files)
{
    struct meta_fetch *fetch = meta->fetch;
    uint64_t number;

    for (uint32_t i = 0; i < files->files_count; i++) {
        (void)snprintf(fetch->name, sizeof fetch->name, "%.*s", (int)files->files[i].name.count,
                       files->files[i].name.at);
        fetch->bytes = files->files[i].size_bytes;
        if (meta_checkpoint_name_parse(fetch->name, &number) && fetch->bytes > 0) {
            submit(meta, (struct dfs_disk_op){.verb = DFS_DISK_REMOVE});
            return;
        }
    }
    again(meta);
}

static void on_data(struct dfs_meta *meta, const struct dfs_m_backup_data *data)
{
    struct meta_fetch *fetch = meta->fetch;

    if (fetch->buf == NULL)
        fetch->buf = dfs_buf_new(&meta->journal->pool, DFS_BACKUP_PAGE_BYTES);
    if (fetch->buf == NULL || data->offset != fetch->offset || data->count == 0 ||
        data->count > fetch->bytes - fetch->offset || data->bytes_count != dfs_bytes_8_parts(data->count)) {
        again(meta);
        return;
    }
    dfs_bytes_8_read(data->bytes, data->count, fetch->buf->bytes);
    fetch->count = data->count;
    submit(meta, (struct dfs_disk_op){
                     .verb = DFS_DISK_WRITE, .buf = fetch->buf, .offset = fetch->offset, .length = fetch->count});
}

void meta_fetch_on_message(struct dfs_meta *meta, const struct dfs_incoming *in)
{
    const enum dfs_status status =
        in->number == DFS_MSG_STATUS ? ((const struct dfs_m_status *)in->body)->status : DFS_OK;

    if (status == DFS_NOT_FOUND && meta->fetch->is_streamed) /* a new leader may still have the batches */
        meta->fetch->wanted = false;
    if (in->number == DFS_MSG_BACKUP_FILES && meta->fetch->name[0] == '\0')
        on_files(meta, in->body);
    else if (in->number == DFS_MSG_BACKUP_DATA)
        on_data(meta, in->body);
    else if (status == DFS_OLDER_JOURNAL)
        meta_fail(meta, DFS_OLDER_JOURNAL, "cannot use the leader's metadata checkpoint: " META_REMEDY_OTHER_HISTORY);
    else
        again(meta); /* it does not lead, or another backup is being taken */
}
