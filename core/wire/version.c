#include "core/wire/version.h"

uint32_t dfs_message_old(uint32_t number)
{
    switch (number) {
    case DFS_MSG_HELLO_2:
        return DFS_MSG_HELLO;
    case DFS_MSG_JOIN_2:
        return DFS_MSG_JOIN;
    case DFS_MSG_JOINED_2:
        return DFS_MSG_JOINED;
    case DFS_MSG_REMOVE_BLOCK_2:
        return DFS_MSG_REMOVE_BLOCK;
    case DFS_MSG_HEALTH_2:
        return DFS_MSG_HEALTH;
    case DFS_MSG_HEALTH_2_DONE:
        return DFS_MSG_HEALTH_DONE;
    case DFS_MSG_PUT_OPEN_2:
        return DFS_MSG_PUT_OPEN;
    case DFS_MSG_PUT_COMMIT_2:
        return DFS_MSG_PUT_COMMIT;
    case DFS_MSG_PUT_DONE_2:
        return DFS_MSG_PUT_DONE;
    case DFS_MSG_PUT_PLAN_2:
        return DFS_MSG_PUT_PLAN;
    case DFS_MSG_GET_OPEN_2:
        return DFS_MSG_GET_OPEN;
    case DFS_MSG_GET_PLAN_2:
        return DFS_MSG_GET_PLAN;
    case DFS_MSG_PUT_PLACED_2:
        return DFS_MSG_PUT_PLACED;
    case DFS_MSG_BLOCK_BAD_2:
        return DFS_MSG_BLOCK_BAD;
    case DFS_MSG_BLOCK_DATA_2:
        return DFS_MSG_BLOCK_DATA;
    case DFS_MSG_BLOCK_READ_2:
        return DFS_MSG_BLOCK_READ;
    default:
        return number;
    }
}

static struct dfs_m_join old_join(const struct dfs_m_join_2 *join)
{
    return (struct dfs_m_join){.version = 1,
                               .cluster = join->cluster,
                               .node = join->node,
                               .boot = join->boot,
                               .addr = join->addr,
                               .zone = join->zone,
                               .capacity_bytes = join->capacity_bytes,
                               .free_bytes = join->free_bytes,
                               .journal_seen = join->journal_seen,
                               .store_lost = join->store_lost};
}

static struct dfs_m_joined old_joined(const struct dfs_m_joined_2 *joined)
{
    struct dfs_m_joined old = {.incarnation = joined->incarnation,
                               .epoch = joined->epoch,
                               .interval_ns = joined->interval_ns,
                               .journal = joined->journal,
                               .grant_keys = joined->grant_keys,
                               .grant_keys_count = joined->grant_keys_count,
                               .token_keys = joined->token_keys,
                               .token_keys_count = joined->token_keys_count};

    memcpy(old.heartbeat_key, joined->heartbeat_key, sizeof old.heartbeat_key);
    return old;
}

static struct dfs_m_health_done old_health(const struct dfs_m_health_2_done *health)
{
    return (struct dfs_m_health_done){.health = health->health,
                                      .nodes = health->nodes,
                                      .nodes_count = health->nodes_count,
                                      .under = health->under,
                                      .one_copy = health->one_copy,
                                      .losses_survivable = health->losses_survivable,
                                      .repair_queued = health->repair_queued,
                                      .repair_running = health->repair_running,
                                      .repair_bytes_per_s = health->repair_bytes_per_s,
                                      .scrub_oldest_ms = health->scrub_oldest_ms,
                                      .epoch = health->epoch};
}

static struct dfs_m_put_open old_put_open(const struct dfs_m_put_open_2 *m)
{
    return (struct dfs_m_put_open){.operation = m->operation,
                                   .path = m->path,
                                   .size_bytes = m->size_bytes,
                                   .ack = m->ack,
                                   .durability = m->durability,
                                   .precondition = m->precondition,
                                   .if_version = m->if_version,
                                   .block_size_bytes = m->block_size_bytes};
}

static struct dfs_m_put_plan old_put_plan(const struct dfs_m_put_plan_2 *m)
{
    return (struct dfs_m_put_plan){.file = m->file,
                                   .epoch = m->epoch,
                                   .lease_ns = m->lease_ns,
                                   .block_size_bytes = m->block_size_bytes,
                                   .blocks = m->blocks,
                                   .ack = m->ack,
                                   .durability = m->durability,
                                   .copies_wanted = m->copies_wanted,
                                   .grants = m->grants,
                                   .grants_count = m->grants_count};
}

static struct dfs_m_put_commit old_put_commit(const struct dfs_m_put_commit_2 *m)
{
    return (struct dfs_m_put_commit){.file = m->file,
                                     .epoch = m->epoch,
                                     .last = m->last,
                                     .size_bytes = m->size_bytes,
                                     .blocks = m->blocks,
                                     .digest = m->digest,
                                     .receipts = m->receipts,
                                     .receipts_count = m->receipts_count};
}

static struct dfs_m_put_done old_put_done(const struct dfs_m_put_done_2 *m)
{
    return (struct dfs_m_put_done){.status = m->status,
                                   .file = m->file,
                                   .version = m->version,
                                   .blocks = m->blocks,
                                   .replicas_durable = m->replicas_durable,
                                   .lost = m->lost,
                                   .lost_count = m->lost_count};
}

static struct dfs_m_get_plan old_get_plan(const struct dfs_m_get_plan_2 *m)
{
    return (struct dfs_m_get_plan){.file = m->file,
                                   .version = m->version,
                                   .size_bytes = m->size_bytes,
                                   .blocks = m->blocks,
                                   .digest = m->digest,
                                   .first_block = m->first_block,
                                   .first_offset = m->first_offset,
                                   .plan = m->plan,
                                   .plan_count = m->plan_count};
}

static struct dfs_m_put_placed old_put_placed(const struct dfs_m_put_placed_2 *m)
{
    return (struct dfs_m_put_placed){.first = m->first, .grants = m->grants, .grants_count = m->grants_count};
}

static struct dfs_m_block_bad old_block_bad(const struct dfs_m_block_bad_2 *m)
{
    return (struct dfs_m_block_bad){.block = m->block, .node = m->node, .status = m->status};
}

static struct dfs_m_block_data old_block_data(const struct dfs_m_block_data_2 *m)
{
    return (struct dfs_m_block_data){.offset = m->offset, .crcs = m->crcs, .crcs_count = m->crcs_count};
}

static struct dfs_m_block_read old_block_read(const struct dfs_m_block_read_2 *m)
{
    return (struct dfs_m_block_read){
        .grant = m->grant, .hop = m->hop, .offset = m->offset, .length_bytes = m->length_bytes};
}

const void *dfs_message_old_body(uint32_t number, const void *body, union dfs_any_message *ret_old)
{
    switch (number) {
    case DFS_MSG_HELLO_2:
        ret_old->hello = (struct dfs_m_hello){.version = 1, .token = ((const struct dfs_m_hello_2 *)body)->token};
        return ret_old;
    case DFS_MSG_JOIN_2:
        ret_old->join = old_join(body);
        return ret_old;
    case DFS_MSG_JOINED_2:
        ret_old->joined = old_joined(body);
        return ret_old;
    case DFS_MSG_REMOVE_BLOCK_2:
        ret_old->remove_block =
            (struct dfs_m_remove_block){.blocks = ((const struct dfs_m_remove_block_2 *)body)->blocks,
                                        .blocks_count = ((const struct dfs_m_remove_block_2 *)body)->blocks_count};
        return ret_old;
    case DFS_MSG_HEALTH_2:
        ret_old->health = (struct dfs_m_health){.reserved = 0};
        return ret_old;
    case DFS_MSG_HEALTH_2_DONE:
        ret_old->health_done = old_health(body);
        return ret_old;
    case DFS_MSG_PUT_OPEN_2:
        ret_old->put_open = old_put_open(body);
        return ret_old;
    case DFS_MSG_PUT_PLAN_2:
        ret_old->put_plan = old_put_plan(body);
        return ret_old;
    case DFS_MSG_PUT_COMMIT_2:
        ret_old->put_commit = old_put_commit(body);
        return ret_old;
    case DFS_MSG_PUT_DONE_2:
        ret_old->put_done = old_put_done(body);
        return ret_old;
    case DFS_MSG_GET_OPEN_2: {
        const struct dfs_m_get_open_2 *m = body;

        ret_old->get_open =
            (struct dfs_m_get_open){.path = m->path, .version = m->version, .first_block = m->first_block};
        return ret_old;
    }
    case DFS_MSG_GET_PLAN_2:
        ret_old->get_plan = old_get_plan(body);
        return ret_old;
    case DFS_MSG_PUT_PLACED_2:
        ret_old->put_placed = old_put_placed(body);
        return ret_old;
    case DFS_MSG_BLOCK_BAD_2:
        ret_old->block_bad = old_block_bad(body);
        return ret_old;
    case DFS_MSG_BLOCK_DATA_2:
        ret_old->block_data = old_block_data(body);
        return ret_old;
    case DFS_MSG_BLOCK_READ_2:
        ret_old->block_read = old_block_read(body);
        return ret_old;
    default:
        return body;
    }
}
