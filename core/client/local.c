/* Transfers from sources and to sinks. Their tokens are slot and generation, so that a late answer matches no newer transfer. */
#include "core/client/local.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/client/inner.h"

#define NO_SLOT UINT32_MAX

void dfs_client_transfers_init(struct client_transfers *transfers, const struct dfs_env *env)
{
    transfers->env = env;
    transfers->free = NO_SLOT;
}

static void transfer_release(struct client_transfer *transfer)
{
    dfs_buf_unref(transfer->buf);
    transfer->buf = NULL;
    if (transfer->job != NULL)
        transfer->job->release(transfer->job);
    transfer->job = NULL;
}

void dfs_client_transfers_close(struct client_transfers *transfers)
{
    for (uint32_t i = 0; i < transfers->slots_count; i++) {
        DFS_ASSERT(transfers->slots[i]->owner == NULL);
        transfer_release(transfers->slots[i]);
        dfs_free(transfers->slots[i]);
    }
    dfs_free(transfers->slots);
}

void dfs_client_local_init(struct client_local *local, struct client_transfers *transfers, void *user,
                           void (*done)(void *, struct client_transfer *, const struct dfs_event *))
{
    local->transfers = transfers;
    dfs_list_init(&local->running);
    local->user = user;
    local->done = done;
}

void dfs_client_local_leave(struct client_local *local)
{
    struct dfs_list *at;

    while ((at = dfs_list_pop(&local->running)) != NULL)
        dfs_container_of(at, struct client_transfer, link)->owner = NULL;
}

static struct client_transfer *slot_take(struct client_transfers *transfers)
{
    struct client_transfer *transfer;

    if (transfers->free != NO_SLOT) {
        transfer = transfers->slots[transfers->free];
        transfers->free = transfer->next_free;
    } else {
        if (transfers->slots_count == transfers->slots_room) {
            transfers->slots_room = transfers->slots_room == 0 ? 16 : transfers->slots_room * 2;
            transfers->slots =
                dfs_realloc_array(transfers->slots, transfers->slots_room, sizeof(struct client_transfer *));
        }
        transfer = dfs_alloc_zero(sizeof *transfer);
        dfs_list_init(&transfer->link);
        transfer->slot = transfers->slots_count;
        transfers->slots[transfers->slots_count++] = transfer;
    }
    DFS_ASSERT(!transfer->busy);
    if (++transfer->generation == 0)
        transfer->generation = 1;
    transfer->busy = true;
    return transfer;
}

static void slot_give(struct client_transfers *transfers, struct client_transfer *transfer)
{
    transfer_release(transfer);
    transfer->owner = NULL;
    transfer->busy = false;
    transfer->next_free = transfers->free;
    transfers->free = transfer->slot;
}

/* Returns the token of the answer. */
static uint64_t transfer_start(struct client_local *local, struct dfs_buf *buf, uint32_t tag)
{
    struct client_transfer *transfer = slot_take(local->transfers);

    transfer->owner = local;
    transfer->tag = tag;
    transfer->buf = buf == NULL ? NULL : dfs_buf_ref(buf);
    dfs_list_push(&local->running, &transfer->link);
    return (uint64_t)transfer->generation << 32 | transfer->slot;
}

void dfs_client_pull(struct client_local *local, uint64_t source, uint64_t offset, struct dfs_buf *buf,
                     size_t buf_offset, size_t length, uint32_t tag)
{
    const struct dfs_env *env = dfs_client_env_for(source, local->transfers->env, local->transfers->inner);
    const uint64_t token = transfer_start(local, buf, tag);

    env->local->pull(env->ctx, source, offset, buf, buf_offset, length, token);
}

void dfs_client_push(struct client_local *local, uint64_t sink, uint64_t offset, struct dfs_buf *buf, size_t buf_offset,
                     size_t length)
{
    const struct dfs_env *env = dfs_client_env_for(sink, local->transfers->env, local->transfers->inner);
    const uint64_t token = transfer_start(local, buf, 0);

    env->local->push(env->ctx, sink, offset, buf, buf_offset, length, token);
}

void dfs_client_finish(struct client_local *local, uint64_t sink, bool commit)
{
    const struct dfs_env *env = dfs_client_env_for(sink, local->transfers->env, local->transfers->inner);
    const uint64_t token = transfer_start(local, NULL, 0);

    env->local->finish(env->ctx, sink, commit, token);
}

bool dfs_client_offload(struct client_local *local, struct client_job *job, void (*work)(void *job), size_t bytes)
{
    struct client_transfers *transfers = local->transfers;
    const struct dfs_env *env = transfers->env;

    if (env->local->offload == NULL)
        return false;
    const uint64_t token = transfer_start(local, NULL, 0);
    struct client_transfer *transfer = transfers->slots[(uint32_t)token];

    if (!env->local->offload(env->ctx, work, job, bytes, token)) {
        dfs_list_remove(&transfer->link);
        slot_give(transfers, transfer);
        return false;
    }
    transfer->job = job;
    job->is_running = true;
    return true;
}

void dfs_client_transfers_on_event(struct client_transfers *transfers, const struct dfs_event *event)
{
    const uint32_t slot = (uint32_t)event->local.token;
    const uint32_t generation = (uint32_t)(event->local.token >> 32);

    if (slot >= transfers->slots_count)
        return;
    struct client_transfer *transfer = transfers->slots[slot];

    if (!transfer->busy || transfer->generation != generation)
        return;
    dfs_list_remove(&transfer->link);
    if (transfer->job != NULL)
        transfer->job->is_running = false;
    if (transfer->owner != NULL)
        transfer->owner->done(transfer->owner->user, transfer, event);
    slot_give(transfers, transfer);
}
