/*
 * join.c - JOIN: a data server asks to be a member, and is given a new incarnation.
 *
 * Answered when the incarnation is journaled and synced: from then on every message of an older one is refused. The server is JOINING until its inventory is
 * complete and a heartbeat of the new incarnation has come.
 *
 * A server has one connection to metadata at a time, and JOINs mostly come in the order of connections. But over a slow link the JOIN of a connection that was
 * given up, or of a process that has died since, can arrive behind the next one's. The order in which the connections were begun shows that: a server begins
 * one after it has given up the last.
 */
#include "core/base/mem.h"
#include "core/meta/copies/scan.h"
#include "core/meta/journal/journal.h"
#include "core/meta/members/duplicate.h"
#include "core/meta/members/inventory.h"
#include "core/meta/members/members.h"
#include "core/meta/persist/append.h"
#include "core/meta/failover/discovery.h"
#include "core/meta/persist/following.h"
#include "core/meta/persist/position.h"
#include "core/meta/persist/space.h"
#include "core/meta/server/handlers.h"
#include "core/meta/server/reply.h"
#include "core/meta/copies/packing.h"
#include "core/meta/persist/apply.h"

#include <stdio.h>
#include <string.h>

static void refuse_for(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, enum dfs_status status,
                       enum dfs_reason reason, const char *words)
{
    const struct dfs_m_status answer = meta_status_for(peer, status, reason, words);
    const struct meta_node *node = meta_node_by_id(meta, &peer->link.peer.node);
    const struct dfs_trace trace = {.kind = DFS_TRACE_NOTE,
                                    .status = status,
                                    .node = peer->link.peer.node,
                                    .name = node != NULL ? node->name : NULL,
                                    .text = answer.words.at};

    meta->counters.joins_refused++;
    dfs_trace_put(&meta->env, &trace);
    meta_send(meta, peer, request, DFS_MSG_STATUS, &answer);
}

static void refuse(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, enum dfs_status status,
                   const char *words)
{
    refuse_for(meta, peer, request, status, meta_reason_of(status, words), words);
}

static bool boot_is_gone(const struct meta_node *node, const struct dfs_id *boot)
{
    for (uint32_t i = 0; i < META_BOOTS_GONE_MAX; i++) {
        if (dfs_id_equal(&node->boots_gone[i], boot))
            return true;
    }
    return false;
}

/* When the server was last replaced; 0: never. A time in the future came from a wrong clock, and must lock nobody out. */
static uint64_t replaced_at(const struct dfs_meta *meta, const struct meta_node *node)
{
    return node != NULL && node->replaced_s <= (meta->wall + meta->config.token_leeway_ns) / DFS_SECONDS
               ? node->replaced_s
               : 0;
}

/* Checks the identity in the peer's certificate, the cluster and the journal. */
static bool is_welcome(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, const struct dfs_m_join *join)
{
    const struct dfs_peer *proved = &peer->link.peer;

    if (proved->kind != DFS_PEER_NODE || proved->role != DFS_ROLE_DATA || !dfs_id_equal(&proved->node, &join->node) ||
        dfs_id_is_zero(&join->node)) {
        refuse(meta, peer, request, DFS_DENIED, "the node ID in the join request does not match the certificate");
        return false;
    }
    if (!dfs_id_equal(&join->cluster, &meta->config.cluster)) {
        refuse(meta, peer, request, DFS_WRONG_CLUSTER, NULL);
        return false;
    }
    if (dfs_id_is_zero(&join->boot)) {
        refuse(meta, peer, request, DFS_BAD_REQUEST, "the join request does not identify the process");
        return false;
    }
    if (!meta_following_admit(meta, join)) {
        /* Metadata's own disk may be an old copy, which lacks files that clients were told are stored. */
        meta->counters.older_journal++;
        refuse(meta, peer, request, DFS_OLDER_JOURNAL,
               "the cluster's metadata was rolled back or replaced since this data server last connected; put the "
               "newest metadata directory back, or restore a backup with dfs meta restore");
        return false;
    }
    return true;
}

/* false: the request was refused or parked. */
static bool may_have_identity(struct dfs_meta *meta, struct meta_node *node, struct meta_peer *peer, uint32_t request,
                              const struct dfs_m_join *join)
{
    const enum meta_duplicate_verdict verdict =
        boot_is_gone(node, &join->boot) ? META_DUPLICATE_YES : meta_duplicate_test(meta, node, peer, request, join);

    if (verdict == META_DUPLICATE_YES) {
        meta->counters.superseded++;
        refuse(meta, peer, request, DFS_SUPERSEDED, NULL);
    }
    return verdict == META_DUPLICATE_NO;
}

/* Tells the process that had this identity before to stop for good, unless it is this one on a new connection. */
static void supersede(struct dfs_meta *meta, struct meta_node *node, struct meta_peer *peer, const struct dfs_id *boot)
{
    struct meta_peer *old = node->control.peer;

    if (dfs_id_is_zero(&node->boot) || dfs_id_equal(&node->boot, boot))
        return;
    node->boots_gone[node->boots_gone_next++ % META_BOOTS_GONE_MAX] = node->boot;
    if (old == NULL || old == peer)
        return;
    meta->counters.superseded++;
    meta_send_status(meta, old, 0, DFS_SUPERSEDED, NULL);
}

static void send_joined(struct dfs_meta *meta, const struct meta_after *after)
{
    struct meta_peer *peer = meta_peer_find(meta, after->words[0]);
    struct meta_node *node = meta_node_at(meta, (uint16_t)after->words[1]);
    struct dfs_w_grant_key keys[DFS_GRANT_KEYS_MAX];
    struct dfs_key key;
    struct dfs_m_joined joined = {.incarnation = after->words[2],
                                  .epoch = meta->epoch,
                                  .mark = meta->mark,
                                  .interval_ns = meta->config.heartbeat_interval_ns,
                                  .journal = meta_position_of_journal(meta),
                                  .grant_keys = keys,
                                  .token_keys = meta->keys->token_keys,
                                  .token_keys_count = meta->keys->token_keys_count,
                                  .wall_ms = meta_token_wall_ms(meta),
                                  .auth_away_ms = meta_token_away_ms(meta)};

    if (node->member.incarnation != after->words[2] || !node->member.present)
        return; /* it has joined once more since */
    node->member.join_pending = false;
    node->member.heard_at = meta->fair;
    node->heard_mono = meta->now;
    meta_member_refresh(meta, node, "join");
    if (peer == NULL || node->control.peer != peer)
        return;
    dfs_heartbeat_key_derive(&meta->config.root, &node->id, node->member.incarnation, &key);
    memcpy(joined.heartbeat_key, key.bytes, sizeof joined.heartbeat_key);
    joined.grant_keys_count = meta_node_grant_keys(meta, node, keys);
    peer->heard_at = meta->fair; /* its silence counts from here on: until now it waited for metadata */
    joined.version = peer->version;
    joined.is_early = node->is_early;
    joined.is_extended = true;
    meta_discovery_send(meta, peer);
    meta_send(meta, peer, (uint32_t)after->words[3], DFS_MSG_JOINED, &joined);
    meta_packing_tell(meta, node);
    dfs_wipe(&key, sizeof key);
    dfs_wipe(keys, sizeof keys);
    dfs_wipe(&joined.heartbeat_key, sizeof joined.heartbeat_key);
}

static void record_server(struct dfs_meta *meta, const struct meta_node *node, const struct dfs_m_join *join,
                          uint64_t replaced_s)
{
    const struct meta_r_server record = {
        .number = node->index,
        .replaced_s = replaced_s,
        .name = join->name.count > 0 ? join->name : dfs_text_of(node->name),
        .http = join->http,
        .host = join->host,
        .path = join->path,
        .device = join->device.count > 0 ? join->device : dfs_text_of(node->device), /* a missing disk has none */
    };
    const bool has_moved = !dfs_text_equal(record.host, dfs_text_of(node->host)) ||
                           !dfs_text_equal(record.path, dfs_text_of(node->path)) ||
                           !dfs_text_equal(record.device, dfs_text_of(node->device));

    if (node->forgotten || node->gone_ms != 0 || node->replaced_s != record.replaced_s ||
        !dfs_text_equal(record.name, dfs_text_of(node->name)) || !dfs_addr_equal(&record.http, &node->http) ||
        has_moved)
        meta_append(meta, META_RECORD_SERVER, &record);
}

static void admit(struct dfs_meta *meta, struct meta_node *node, struct meta_peer *peer, uint32_t request,
                  const struct dfs_m_join *join)
{
    const struct dfs_tenure *tenure = &peer->link.peer.tenure;
    const uint64_t replaced_s = tenure->replaces ? tenure->since_s : replaced_at(meta, node);
    /* A drain was meant for the disk that failed. */
    const bool has_new_disk = node != NULL && replaced_s > node->replaced_s && join->journal_seen == 0;
    const bool follows_loss =
        node != NULL ? (node->state == DFS_NODE_EVICTED && !node->expected) || has_new_disk || node->store_away
                     : meta->nodes->states[DFS_NODE_EVICTED] > meta->nodes->expected;
    const struct meta_r_node record = {
        .number = node == NULL ? (uint16_t)meta->nodes->count : node->index,
        .node = join->node,
        .boot = join->boot,
        .incarnation = meta->nodes->incarnation + 1,
        .state = DFS_NODE_JOINING,
        .addr = join->addr,
        .zone = join->zone,
        .capacity_bytes = join->capacity_bytes,
        .draining = node != NULL && node->member.draining && !has_new_disk,
    };
    const struct meta_after after = {.words = {meta_peer_name_of(peer), record.number, record.incarnation, request}};

    meta_append_group(meta);
    meta_append(meta, META_RECORD_NODE, &record);
    node = meta_node_at(meta, record.number);
    DFS_ASSERT(dfs_id_equal(&node->id, &join->node));
    record_server(meta, node, join, replaced_s);
    node->filesystem = join->filesystem;
    node->disk = join->disk != 0 ? join->disk : join->filesystem;
    meta_room_class_set(&meta->nodes->rooms, node->index, join->is_fast != 0);
    meta_member_begin(meta, node, peer, record.incarnation);
    node->version = peer->version;
    meta_scan_members(meta);
    node->release = join->release;
    node->has_past = join->journal_seen > 0;
    node->store_away = join->store_lost != 0;
    meta_member_space(meta, node, join->capacity_bytes, join->free_bytes);
    node->is_replacement = follows_loss && !node->has_past && !node->store_away;
    meta->counters.joins++;
    meta_after_sync(meta, send_joined, &after);
}

void meta_on_join(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, const struct dfs_m_join *join)
{
    struct meta_node *node;

    if (!is_welcome(meta, peer, request, join))
        return;
    if (meta->journal->blocked) { /* JOINED could not leave, and each attempt would add to what waits for the disk */
        refuse(meta, peer, request, DFS_UNAVAILABLE, META_WORDS_DISK_FULL);
        return;
    }
    node = meta_node_by_id(meta, &join->node);
    if (node != NULL && node->revoked) {
        refuse_for(meta, peer, request, DFS_DENIED, DFS_REASON_REMOVED, META_WORDS_REVOKED);
        return;
    }
    if (peer->link.peer.tenure.since_s < replaced_at(meta, node)) {
        if (node->forgotten)
            refuse_for(meta, peer, request, DFS_DENIED, DFS_REASON_REMOVED, META_WORDS_REMOVED);
        else
            refuse(meta, peer, request, DFS_DENIED,
                   "this data server was replaced with dfs node join --replace; disable its service on this host, or "
                   "repeat that command here to go back to this disk");
        return;
    }
    if (node == NULL && meta->nodes->count == DFS_NODES_MAX) {
        refuse(meta, peer, request, DFS_TOO_LARGE,
               "the cluster already has the maximum number of data servers: 4,096, including removed ones");
        return;
    }
    if (!meta_zone_is_allowed(meta->nodes, node, join->zone)) {
        refuse(meta, peer, request, DFS_TOO_LARGE,
               "the cluster already has the maximum number of zones (256); use an existing zone");
        return;
    }
    if (node != NULL && meta_control_is_outdated(node, peer)) {
        refuse(meta, peer, request, DFS_STALE_INCARNATION,
               "outdated connection rejected: this data server has already opened a newer one");
        return;
    }
    if (node != NULL && !may_have_identity(meta, node, peer, request, join))
        return;
    /* A store that was emptied has nothing left to come back for: its copies are lost now. */
    if (node != NULL && join->store_lost != 0 && node->member.present) {
        node->member.present = false;
        meta_member_refresh(meta, node, "store_lost");
    }
    /* The copies of its last incarnation leave the map first. Many scans are short, so this takes a step or two. */
    if (node != NULL && node->scan->kind == META_SCAN_DROP && !meta_member_scan(meta, node)) {
        meta_send_status(
            meta, peer, request, DFS_UNAVAILABLE,
            "this data server will rejoin shortly: the metadata server must first discard the old list of this "
            "server's blocks");
        return;
    }
    if (node != NULL)
        supersede(meta, node, peer, &join->boot);
    admit(meta, node, peer, request, join);
}
