#include "core/meta/server/conn.h"

#include "core/base/mem.h"
#include "core/meta/server/task.h"
#include "core/meta/state/blockmap.h"

/* Phases of a peer --------------------------------------------------------------------------------------- */

static const char *const phase_names[META_PEER_PHASE_COUNT] = {
#define X(name) #name,
    META_PEER_PHASE_MAP(X)
#undef X
};

#define TO(phase) (1u << META_PEER_##phase)
static const uint32_t phase_edges[META_PEER_PHASE_COUNT] = {
    [META_PEER_STRANGER] = TO(CHECKING) | TO(KNOWN) | TO(CLOSED),
    [META_PEER_CHECKING] = TO(STRANGER) | TO(KNOWN) | TO(CLOSED),
    [META_PEER_KNOWN] = TO(STRANGER) | TO(CHECKING) | TO(CLOSED),
};
#define X(number, NAME, name, ...) " " #name
#define CLIENT_MESSAGES "put_open put_place put_commit put_abort get_open block_bad" DFS_REQUEST_MAP(X)
static const struct dfs_path paths[] = {
    {META_PEER_STRANGER, "hello", TO(KNOWN) | TO(CHECKING) | TO(STRANGER)},
    {META_PEER_STRANGER, "closed stranger slow unexpected frame_bad standby", TO(CLOSED)},
    {META_PEER_STRANGER, CLIENT_MESSAGES, TO(STRANGER)},
    {META_PEER_CHECKING, "keys", TO(KNOWN) | TO(STRANGER)},
    {META_PEER_CHECKING, "closed idle", TO(CLOSED)},
    {META_PEER_KNOWN, "hello", TO(KNOWN) | TO(CHECKING) | TO(STRANGER)},
    {META_PEER_KNOWN, "token_expired key_ended", TO(STRANGER)},
    {META_PEER_KNOWN, "closed stranger slow idle timeout unexpected frame_bad replaced standby open", TO(CLOSED)},
    {META_PEER_KNOWN, "block_events", TO(CLOSED) | TO(KNOWN)},
    {META_PEER_KNOWN, "keys", TO(CLOSED)},
    {META_PEER_KNOWN, "auth_report fetch", TO(KNOWN)},
    {META_PEER_KNOWN, "status", TO(CLOSED) | TO(KNOWN)},
    {META_PEER_KNOWN, CLIENT_MESSAGES, TO(KNOWN)},
    {META_PEER_KNOWN, "probed condition rehearsed pack_damage", TO(KNOWN)},
    {META_PEER_KNOWN, "join resume inventory inventory_end located copy_done remove_done verify_done shard_bad leave",
     TO(KNOWN)},
};
#undef X
#undef TO
const struct dfs_gate meta_peer_gate = {
    "meta_peer",          phase_names, phase_edges, META_PEER_PHASE_COUNT, "a connection to the metadata server",
    DFS_GATE_PATHS(paths)};

void meta_peer_enter(struct dfs_meta *meta, struct meta_peer *peer, enum meta_peer_phase phase, const char *why)
{
    if (peer->phase == phase)
        return;
    DFS_GATE(&meta->env, &meta_peer_gate, peer->phase, phase, why);
    meta_peer_flow(meta, peer);
}

dfs_duration_ns meta_peer_paused_ns(const struct dfs_meta *meta, const struct meta_peer *peer)
{
    return peer->paused_ns + (peer->paused_since == DFS_NEVER ? 0 : meta->fair - peer->paused_since);
}

void meta_peer_flow(const struct dfs_meta *meta, struct meta_peer *peer)
{
    if (peer->phase == META_PEER_CLOSED)
        return;
    peer->paused_ns = meta_peer_paused_ns(meta, peer);
    if (peer->phase == META_PEER_CHECKING || peer->answers_waiting >= meta->config.bounds.answers_per_peer ||
        peer->answers_bytes >= DFS_REPLY_BACKLOG_BYTES) {
        peer->paused_since = meta->fair;
        dfs_link_pause(&peer->link);
    } else {
        peer->paused_since = DFS_NEVER;
        dfs_link_unpause(&peer->link);
    }
}

bool meta_peer_has_backlog(const struct dfs_meta *meta, const struct meta_peer *peer)
{
    const struct dfs_env *env = &meta->env;
    const size_t queued = env->net->backlog != NULL ? env->net->backlog(env->ctx, peer->link.conn) : 0;

    return peer->answers_bytes + queued >= DFS_REPLY_BACKLOG_BYTES;
}

void meta_peer_log_close(struct dfs_meta *meta, const struct meta_peer *peer, enum dfs_status status, const char *why)
{
    dfs_links_log_close(&meta->conns->links, &meta->env, meta->now, &peer->from, status, why);
}

/* Slots -------------------------------------------------------------------------------------------------- */

void meta_conns_init(struct dfs_meta *meta)
{
    meta->conns = dfs_alloc_zero(sizeof *meta->conns);
    dfs_list_init(&meta->conns->all);
    dfs_list_init(&meta->conns->closed);
    dfs_links_init(&meta->conns->links);
    dfs_buf_pool_init(&meta->conns->pool, (size_t)2 * DFS_METADATA_MAX * DFS_FRAME_BULK_BYTES_MAX);
    dfs_heap_init(&meta->conns->timers);
}

/* There are few more slots than connections, so each new connection searches for the first free one. */
static uint32_t slot_take(struct dfs_meta *meta, struct meta_peer *peer)
{
    uint32_t slot = 0;

    while (slot < meta->conns->slots_room && meta->conns->slots[slot] != NULL)
        slot++;
    if (slot == meta->conns->slots_room) {
        const uint32_t room = meta->conns->slots_room == 0 ? 16 : meta->conns->slots_room * 2;

        meta->conns->slots = dfs_realloc_array(meta->conns->slots, room, sizeof(struct meta_peer *));
        meta->conns->generations = dfs_realloc_array(meta->conns->generations, room, sizeof *meta->conns->generations);
        for (uint32_t i = meta->conns->slots_room; i < room; i++) {
            meta->conns->slots[i] = NULL;
            meta->conns->generations[i] = 0;
        }
        meta->conns->slots_room = room;
    }
    DFS_ASSERT(slot < meta->conns->slots_room && meta->conns->slots[slot] == NULL);
    meta->conns->slots[slot] = peer;
    peer->generation = ++meta->conns->generations[slot]; /* from 1: no name is 0 */
    return slot;
}

struct meta_peer *meta_peer_find(const struct dfs_meta *meta, meta_peer_name name)
{
    const uint32_t slot = (uint32_t)name;
    struct meta_peer *peer = slot < meta->conns->slots_room ? meta->conns->slots[slot] : NULL;

    return peer != NULL && peer->generation == (uint32_t)(name >> 32) ? peer : NULL;
}

static struct meta_peer *peer_new(struct dfs_meta *meta, enum meta_peer_kind kind)
{
    struct meta_peer *peer = dfs_alloc_zero(sizeof *peer);

    peer->kind = kind;
    peer->phase = kind == META_PEER_CLIENT ? META_PEER_STRANGER : META_PEER_KNOWN;
    peer->node = META_NODE_NONE;
    peer->heard_at = meta->fair;
    peer->paused_since = DFS_NEVER;
    dfs_heap_item_init(&peer->timer);
    peer->slot = slot_take(meta, peer);
    dfs_list_init(&peer->all);
    dfs_list_push(&meta->conns->all, &peer->all);
    meta->conns->clients_count += kind == META_PEER_CLIENT;
    meta->conns->datas_count += kind == META_PEER_DATA;
    return peer;
}

static void peer_free(struct meta_peer *peer)
{
    DFS_ASSERT(!dfs_heap_has(&peer->timer));
    dfs_wipe(&peer->claims, sizeof peer->claims);
    dfs_free(peer->hello_token);
    dfs_free(peer);
}

void meta_conns_free_closed(struct dfs_meta *meta)
{
    struct dfs_list *at;

    while ((at = dfs_list_pop(&meta->conns->closed)) != NULL) {
        struct meta_peer *peer = dfs_container_of(at, struct meta_peer, all);

        peer_free(peer);
    }
}

/* The connection is over; the transport may know already. */
static void peer_end(struct dfs_meta *meta, struct meta_peer *peer, bool gone, const char *why)
{
    if (peer->phase == META_PEER_CLOSED)
        return;
    meta_peer_enter(meta, peer, META_PEER_CLOSED, why);
    meta->nodes_stirred = true;
    if (gone)
        dfs_link_closed(&peer->link);
    else
        dfs_link_close(&peer->link);
    dfs_heap_remove(&meta->conns->timers, &peer->timer);
    dfs_list_remove(&peer->all);
    dfs_list_push(&meta->conns->closed, &peer->all);
    DFS_ASSERT(meta->conns->slots[peer->slot] == peer);
    meta->conns->slots[peer->slot] = NULL;
    switch (peer->kind) {
    case META_PEER_CLIENT:
        DFS_ASSERT(meta->conns->clients_count > 0);
        meta->conns->clients_count--;
        return;
    case META_PEER_DATA:
        DFS_ASSERT(meta->conns->datas_count > 0);
        meta->conns->datas_count--;
        meta->reports->data_closed(meta, peer);
        return;
    case META_PEER_AUTH:
        meta->reports->auth_closed(meta, peer);
        return;
    case META_PEER_INVITED:
    case META_PEER_WATCHED:
    case META_PEER_STANDBY:
    case META_PEER_FOLLOWER:
        return;
    case META_PEER_LEADER:
        meta->reports->leader_closed(meta);
        return;
    }
    dfs_unreachable("unknown peer type");
}

void meta_peer_close(struct dfs_meta *meta, struct meta_peer *peer, enum dfs_status status, const char *why)
{
    if (status == DFS_BAD_REQUEST)
        meta->counters.messages_bad++;
    if (status == DFS_TIMEOUT)
        meta->counters.conns_timed_out++;
    peer_end(meta, peer, false, why);
}

void meta_peers_close(struct dfs_meta *meta)
{
    struct dfs_list *at = meta->conns->all.next;

    while (at != &meta->conns->all) {
        struct meta_peer *peer = dfs_container_of(at, struct meta_peer, all);

        at = at->next; /* closing takes the peer out of the list */
        if (peer->kind != META_PEER_AUTH)
            meta_peer_close(meta, peer, DFS_OK, "closed");
    }
}

void meta_peer_gone(struct dfs_meta *meta, struct meta_peer *peer)
{
    peer_end(meta, peer, true, "closed");
}

void meta_conns_close(struct dfs_meta *meta)
{
    struct dfs_list *at;

    meta_conns_free_closed(meta);
    dfs_heap_close(&meta->conns->timers);
    while ((at = dfs_list_pop(&meta->conns->all)) != NULL) {
        struct meta_peer *peer = dfs_container_of(at, struct meta_peer, all);

        /* The machine goes, not the connection: no verb of the env any more. */
        dfs_link_closed(&peer->link);
        peer_free(peer);
    }
    dfs_links_close(&meta->conns->links);
    dfs_buf_pool_close(&meta->conns->pool);
    dfs_free(meta->conns->slots);
    dfs_free(meta->conns->generations);
    dfs_free(meta->conns);
    meta->conns = NULL;
}

/* Coming ------------------------------------------------------------------------------------------------- */

static bool kind_of(const struct dfs_peer *peer, enum meta_peer_kind *ret_kind)
{
    switch (peer->kind) {
    case DFS_PEER_NONE:
    case DFS_PEER_CLIENT:
        *ret_kind = META_PEER_CLIENT;
        return true;
    case DFS_PEER_NODE:
        *ret_kind = peer->role == DFS_ROLE_META ? META_PEER_STANDBY : META_PEER_DATA;
        return peer->role != DFS_ROLE_AUTH; /* which has nothing to ask */
    }
    return false;
}

static bool has_room(const struct dfs_meta *meta, enum meta_peer_kind kind)
{
    const uint32_t kept = meta->config.conns_max / META_CONNS_FOR_NODES_PART;

    if (meta->conns->clients_count + meta->conns->datas_count >= meta->config.conns_max)
        return false;
    return kind != META_PEER_CLIENT || meta->conns->clients_count < meta->config.conns_max - kept;
}

void meta_conns_accept(struct dfs_meta *meta, const struct dfs_event *event)
{
    enum meta_peer_kind kind;
    const bool is_expected = kind_of(event->net.peer, &kind);
    struct meta_peer *peer;

    if (!is_expected || !has_room(meta, kind)) {
        meta->counters.conns_refused++;
        dfs_links_log_close(&meta->conns->links, &meta->env, meta->now, event->net.addr, DFS_REFUSED,
                            is_expected ? DFS_WORDS_CONNS_MAX : "it has the certificate of an auth server");
        meta->env.net->close(meta->env.ctx, event->net.conn);
        return;
    }
    peer = peer_new(meta, kind);
    peer->order = event->net.order;
    peer->from = *event->net.addr;
    dfs_link_open(&peer->link, &meta->env, kind == META_PEER_STANDBY ? &meta->conns->pool : NULL, &meta->conns->links,
                  event->net.conn, event->net.peer, peer);
    dfs_heap_set(&meta->conns->timers, &peer->timer, dfs_time_add(meta->fair, meta->config.request_timeout_ns));
}

struct meta_peer *meta_peer_connect(struct dfs_meta *meta, const struct dfs_addr *to, enum dfs_role role,
                                    enum meta_peer_kind kind, dfs_duration_ns timeout_ns)
{
    struct meta_peer *peer = peer_new(meta, kind);

    DFS_ASSERT(kind != META_PEER_CLIENT && kind != META_PEER_DATA && kind != META_PEER_STANDBY);
    peer->from = *to;
    dfs_link_connect(&peer->link, &meta->env, NULL, &meta->conns->links, to, role, NULL, peer);
    dfs_heap_set(&meta->conns->timers, &peer->timer, dfs_time_add(meta->fair, timeout_ns));
    return peer;
}

/* Time --------------------------------------------------------------------------------------------------- */

/* Why this peer is closed, or NULL. The timer asks once every request timeout. */
static const char *peer_overdue(const struct dfs_meta *meta, const struct meta_peer *peer, bool halfway)
{
    const dfs_duration_ns silence = meta->fair - peer->heard_at;

    if (peer->halfway && halfway && silence >= meta->config.request_timeout_ns)
        return "slow"; /* half a message, twice, and none between */
    switch (peer->kind) {
    case META_PEER_CLIENT:
        if (peer->phase == META_PEER_STRANGER)
            return "stranger";
        return silence >= META_IDLE_TIMEOUTS * meta->config.request_timeout_ns ? "idle" : NULL;
    case META_PEER_DATA:
        return peer->node == META_NODE_NONE ? "stranger" : NULL; /* heartbeats judge a member */
    case META_PEER_WATCHED:
        return NULL; /* access/auth_primary.c has a shorter limit */
    case META_PEER_INVITED:
    case META_PEER_AUTH:
        return "timeout";
    case META_PEER_STANDBY:
    case META_PEER_FOLLOWER:
    case META_PEER_LEADER:
        return silence >= meta->config.request_timeout_ns ? "timeout" : NULL;
    }
    return NULL;
}

static dfs_time_ns conns_step(struct dfs_meta *meta)
{
    struct dfs_heap_item *item;

    while ((item = dfs_heap_pop(&meta->conns->timers, meta->fair)) != NULL) {
        struct meta_peer *peer = dfs_container_of(item, struct meta_peer, timer);
        const bool halfway = peer->link.header_count > 0 && !peer->link.complete;
        const char *why = peer_overdue(meta, peer, halfway);

        if (why != NULL) {
            if (halfway)
                meta_peer_log_close(meta, peer, DFS_TIMEOUT, DFS_WORDS_HALF_MESSAGE);
            meta_peer_close(meta, peer, DFS_TIMEOUT, why);
            continue;
        }
        peer->halfway = halfway;
        dfs_heap_set(&meta->conns->timers, &peer->timer, dfs_time_add(meta->fair, meta->config.request_timeout_ns));
    }
    return meta_mono(meta, dfs_heap_next(&meta->conns->timers));
}

const struct meta_task meta_conns_task = {.step = conns_step};
