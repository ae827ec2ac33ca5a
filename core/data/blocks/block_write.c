/*
 * block_write.c - BLOCK_WRITE: may this peer write this block here?
 *
 * The grant speaks for metadata: its tag is under this node's key of this incarnation. The first replica checks that the bearer is the client of this
 * connection. Later ones check that the connection comes from a node before them in the grant.
 */
#include "core/data/blocks/write.h"

/* Checks the sender: the client that the grant names (place 0), or the server at an earlier place. */
static enum dfs_status find_sender(const struct data_peer *peer, const struct dfs_w_grant *grant, uint32_t place,
                                   int *ret_sender)
{
    const struct dfs_peer *who = &peer->link.peer;

    if (place == 0) {
        *ret_sender = -1;
        return data_grant_is_borne(grant, who) ? DFS_OK : DFS_GRANT_INVALID;
    }
    if (who->kind != DFS_PEER_NODE || who->role != DFS_ROLE_DATA)
        return DFS_GRANT_INVALID;
    for (uint32_t i = 0; i < place; i++) {
        if (dfs_id_equal(&grant->replicas[i].node, &who->node)) {
            *ret_sender = (int)i;
            return DFS_OK;
        }
    }
    return DFS_GRANT_INVALID;
}

/* In this order: right, state, room, rivals. */
static enum dfs_status admit(struct data_writes *writes, const struct data_peer *peer,
                             const struct dfs_m_block_write *message, int *ret_sender)
{
    enum dfs_status status = data_hello_status(&writes->control->keys, peer);

    if (status == DFS_OK)
        status = data_grant_admit(&writes->control->keys, &message->grant, message->hop,
                                  dfs_grant_is_for_write(&message->grant) ? dfs_grant_operation(&message->grant)
                                                                          : DFS_GRANT_WRITE);
    if (status == DFS_OK)
        status = find_sender(peer, &message->grant, message->hop, ret_sender);
    if (status == DFS_OK && message->length_bytes > message->grant.length_max_bytes)
        status = DFS_GRANT_INVALID;
    if (status != DFS_OK) {
        writes->server->counters.grants_refused++;
        return status;
    }
    if (writes->server->leaving || writes->store->work.writes.count >= writes->server->config.bounds.writes ||
        (peer->link.peer.kind != DFS_PEER_NODE &&
         peer->requests_count[DATA_REQUEST_WRITE] >= writes->server->config.bounds.writes_per_peer))
        return DFS_UNAVAILABLE;
    if (message->hop == 0 && writes->control->lease.state != DATA_LEASE_HELD)
        return DFS_FENCED;
    return writes->store->marker.found ? DFS_OK : DFS_NO_SPACE;
}

static void write_accept(struct data_writes *writes, struct data_peer *peer, uint32_t request,
                         const struct dfs_m_block_write *message, bool matching, int sender)
{
    const struct dfs_block_id id = data_block_id(&message->grant.block);
    struct data_write *write = data_write_new(writes, peer, request, &id, message->length_bytes, matching);
    struct dfs_m_block_write forwarded = *message;

    write->sender = sender;
    write->sync = message->durability != DFS_DURABILITY_ASYNC;
    forwarded.durability = write->sync ? DFS_DURABILITY_SYNC : DFS_DURABILITY_ASYNC; /* replicas have no default */
    data_chain_set(&write->chain, &forwarded);
    data_tags_init(&write->tags, &writes->control->keys, message);
    write->chain.forward.stream.guard.tags = write->tags.all;
    write->chain.forward.stream.guard.tags_each = write->tags.each;
    data_write_begin(write);
}

void data_on_block_write(struct data_writes *writes, struct data_peer *peer, const struct dfs_incoming *in)
{
    const struct dfs_m_block_write *message = in->body;
    const struct dfs_block_id id = data_block_id(&message->grant.block);
    enum dfs_status status;
    bool matching = false;
    int sender = -1;

    status = admit(writes, peer, message, &sender);
    if (data_request_find(peer, DATA_REQUEST_WRITE, in->request) != NULL) {
        writes->server->counters.peers_bad++;
        data_peer_close(peer, DFS_BAD_REQUEST);
        return;
    }
    if (status == DFS_OK)
        status = data_write_contest(writes, &id, message->attempt, sender);
    if (status == DFS_OK)
        status = data_write_prepare(writes, &id, message->length_bytes, &matching);
    if (status != DFS_OK) {
        data_write_refuse(writes, peer, in->request, &message->grant.block, message->attempt, status);
        return;
    }
    write_accept(writes, peer, in->request, message, matching, sender);
}
