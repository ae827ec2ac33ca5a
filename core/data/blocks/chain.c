#include "core/data/blocks/chain.h"

#include "core/base/assert.h"
#include "core/wire/grant.h"

static void try_next(struct data_chain *chain);

static struct dfs_block_id block_of(const struct data_chain *chain)
{
    return data_block_id(&chain->request.grant.block);
}

static bool is_settled(const struct data_chain *chain, const struct dfs_id *node)
{
    for (uint32_t i = 0; i < chain->receipts_count; i++) {
        if (dfs_id_equal(&chain->receipts[i].node, node))
            return true;
    }
    for (uint32_t i = 0; i < chain->failures_count; i++) {
        if (dfs_id_equal(&chain->failures[i].node, node))
            return true;
    }
    return false;
}

static bool is_behind_us(const struct data_chain *chain, const struct dfs_id *node)
{
    for (uint32_t i = chain->request.hop + 1u; i < chain->request.grant.replicas_count; i++) {
        if (dfs_id_equal(&chain->replicas[i].node, node))
            return true;
    }
    return false;
}

static void add_failure(struct data_chain *chain, const struct dfs_id *node, enum dfs_status status)
{
    if (is_settled(chain, node) || chain->failures_count == DFS_REPLICAS_MAX)
        return;
    chain->failures[chain->failures_count++] = (struct dfs_w_failure){.node = *node, .status = (uint8_t)status};
}

/* Whether it is true is metadata's to judge; that it is about this block is ours. */
static void add_receipt(struct data_chain *chain, const struct dfs_w_receipt *receipt)
{
    const struct dfs_block_id said = data_block_id(&receipt->block);
    const struct dfs_block_id block = block_of(chain);

    if (is_settled(chain, &receipt->node) || !is_behind_us(chain, &receipt->node) ||
        data_block_compare(&said, &block) != 0 || chain->receipts_count == DFS_REPLICAS_MAX)
        return;
    chain->receipts[chain->receipts_count++] = *receipt;
}

static void send_header(struct data_forward *forward)
{
    const struct data_chain *chain = dfs_container_of(forward, struct data_chain, forward);
    struct dfs_m_block_write message = chain->request;

    message.hop = (uint8_t)(chain->next - 1);
    dfs_link_send(&forward->request.peer->link, forward->request.number, DFS_MSG_BLOCK_WRITE, &message);
}

static void on_early(struct data_forward *forward, const struct dfs_m_block_written *message)
{
    struct data_chain *chain = dfs_container_of(forward, struct data_chain, forward);

    for (uint32_t i = 0; i < message->receipts_count; i++)
        add_receipt(chain, &message->receipts[i]);
    chain->stored(chain);
}

static void on_answered(struct data_forward *forward, const struct dfs_m_block_written *message)
{
    struct data_chain *chain = dfs_container_of(forward, struct data_chain, forward);
    const struct dfs_block_id said = data_block_id(&message->block);
    const struct dfs_block_id block = block_of(chain);
    enum dfs_status status = (enum dfs_status)message->status;

    if (data_block_compare(&said, &block) != 0)
        status = DFS_BAD_REQUEST;
    if (status != DFS_BAD_REQUEST) {
        for (uint32_t i = 0; i < message->receipts_count; i++)
            add_receipt(chain, &message->receipts[i]);
        for (uint32_t i = 0; i < message->failures_count; i++) {
            if (is_behind_us(chain, &message->failures[i].node))
                add_failure(chain, &message->failures[i].node, (enum dfs_status)message->failures[i].status);
        }
    }
    add_failure(chain, &forward->node, status == DFS_OK ? DFS_RECEIPT_INVALID : status); /* unless it is settled */
    try_next(chain);
}

static void on_failed(struct data_forward *forward, enum dfs_status status, bool source_bad)
{
    struct data_chain *chain = dfs_container_of(forward, struct data_chain, forward);

    if (source_bad) {
        chain->source_failed(chain, status);
        return;
    }
    forward->peers->server->counters.hops_skipped++;
    add_failure(chain, &forward->node, status);
    try_next(chain);
}

/* Less for each replica further in, so that an inner one gives up before the outer one does. */
static dfs_duration_ns timeout_of(const struct data_chain *chain)
{
    const uint32_t all = chain->request.grant.replicas_count - 1;
    const uint32_t behind = all - chain->request.hop;

    DFS_ASSERT(all > 0 && behind <= all);
    return chain->forward.peers->server->config.hop_timeout_ns / all * behind;
}

static void try_next(struct data_chain *chain)
{
    const struct dfs_id *self = &chain->forward.peers->server->config.node;

    while (chain->next < chain->request.grant.replicas_count) {
        const struct dfs_w_replica *replica = &chain->replicas[chain->next++];

        if (is_settled(chain, &replica->node) || dfs_id_equal(&replica->node, self))
            continue;
        data_forward_begin(&chain->forward, &replica->node, &replica->addr, timeout_of(chain));
        return; /* or it failed at once, and has called us again */
    }
    chain->ended(chain);
}

void data_chain_init(struct data_chain *chain, struct data_peers *peers, void (*ended)(struct data_chain *chain),
                     void (*stored)(struct data_chain *chain),
                     void (*source_failed)(struct data_chain *chain, enum dfs_status status))
{
    data_forward_init(&chain->forward, peers);
    chain->forward.header = send_header;
    chain->forward.early = on_early;
    chain->forward.answered = on_answered;
    chain->forward.failed = on_failed;
    chain->ended = ended;
    chain->stored = stored;
    chain->source_failed = source_failed;
}

void data_chain_set(struct data_chain *chain, const struct dfs_m_block_write *request)
{
    const uint32_t count = request->grant.replicas_count;

    DFS_ASSERT(count <= DFS_REPLICAS_MAX && request->hop < count);
    chain->request = *request;
    for (uint32_t i = 0; i < count; i++)
        chain->replicas[i] = request->grant.replicas[i];
    chain->request.grant.replicas = chain->replicas;
    chain->forward.stream.guard.is_sealed =
        dfs_grant_is_sealed(&request->grant) && dfs_attempt_may_leave_tls(request->attempt);
    chain->forward.stream.guard.is_checked = dfs_grant_is_checked(&request->grant);
}

void data_chain_begin(struct data_chain *chain)
{
    DFS_ASSERT(chain->next == 0);
    chain->next = chain->request.hop + 1u;
    try_next(chain);
}

bool data_chain_has_ended(const struct data_chain *chain)
{
    return !data_forward_runs(&chain->forward) && chain->next >= chain->request.grant.replicas_count;
}
