/*
 * table.h - the data servers that metadata has ever known: one record each, found by index or by id, and what others ask about them.
 *
 * An index is given once and kept, as the block map names data servers by it. Facts are in `member`; members/members.c lets `state` follow them. All times are
 * fair time (server.h) unless said otherwise.
 */
#ifndef DFS_CORE_META_NODES_TABLE_H
#define DFS_CORE_META_NODES_TABLE_H

#include "core/base/heap.h"
#include "core/meta/nodes/control.h"
#include "core/meta/nodes/inventory.h"
#include "core/meta/nodes/keyring.h"
#include "core/meta/nodes/lateness.h"
#include "core/meta/nodes/links.h"
#include "core/meta/nodes/membership.h"
#include "core/meta/nodes/node_keys.h"
#include "core/meta/nodes/room.h"

/* Boot ids of a data server that were superseded: a process with one of them is told to exit. Two processes with the same identity need one entry; a machine
 * that is cloned again and again needs a few more. */
#define META_BOOTS_GONE_MAX 8

/* How reliable a server is. */
struct meta_absence {
    dfs_time_ns gone_at;     /* when it was evicted last; 0: not since this start */
    dfs_time_ns returned_at; /* when it last joined after a clean shutdown; 0: not since this start */
    uint32_t flaps;          /* evictions, halved now and then */
    dfs_time_ns flaps_at;    /* when they were counted */
};

/* What members/fitness.h judges it by. */
struct meta_evidence {
    struct dfs_m_condition disk;    /* as last reported */
    struct dfs_m_pack_damage packs; /* as last reported */
    uint32_t load;                  /* block operations in progress, by its last heartbeat */
    dfs_time_ns excused_until;      /* it fell behind in a busy cluster, and is not called slow before; 0: it did not */
    struct meta_links links;        /* from this server */
    dfs_time_ns probe_due;          /* of the next routine probe */
    dfs_time_ns survey_due;         /* its links are not all tested again before */
    uint16_t partner;               /* of the last routine probe */
    bool was_reached;               /* by a probe of this incarnation */
    bool is_blamed;                 /* for broken links */
};

struct meta_node {
    uint16_t index;
    struct dfs_id id;
    char name[DFS_SERVER_NAME_BYTES_MAX + 1]; /* what people call it, by its own account; "": it has none */
    struct dfs_id boot;
    struct dfs_id boots_gone[META_BOOTS_GONE_MAX];
    uint32_t boots_gone_next;

    struct meta_member member;
    enum dfs_node_state state;
    bool revoked;                       /* an operator revoked its certificate: it may not join */
    uint64_t replaced_s;                /* certificates with an earlier tenure may not join */
    bool forgotten;                     /* an operator removed it from the list: EVICTED */
    char gone[META_GONE_BYTES_MAX + 1]; /* why it was evicted, for people */
    uint64_t gone_ms;                   /* when, by the wall clock; 0: it was not */
    struct dfs_heap_item timer;         /* in nodes->timers: when the state may change by time alone */
    bool counts;                        /* its copies are not lost */
    dfs_time_ns counts_until;           /* JOINING: its old copies count until then */
    dfs_time_ns heard_mono;             /* of the last accepted heartbeat or JOINED, for traces and people; 0: never */
    struct meta_absence absence;
    struct meta_lateness lateness;
    struct meta_evidence evidence;
    dfs_time_ns unusable_since; /* it has been unreachable or hung since; 0: it is not */
    bool is_written_off;        /* for so long that repair replaces its replicas */
    uint16_t version;           /* of the protocol, as agreed at its last JOIN since this start; 0: none */
    uint32_t release;           /* as of that JOIN (core/wire/release.h) */

    bool expected;          /* known from the journal, not met since this start */
    dfs_time_ns away_until; /* fair: the end of a maintenance that began before this epoch; 0: none */
    uint64_t away_wall_ms;  /* the same by the wall clock, until this server leads */
    bool is_early;          /* of this incarnation; see meta_nodes_is_early */
    bool has_past;          /* it had followed a journal before it joined: an empty store has not */
    bool is_replacement;    /* it has joined with an empty store, after a disk was lost */
    bool udp_blocked;       /* evicted while its connection worked, and no heartbeat came since */
    bool store_away;        /* it joined without its store, which may come back with all copies */

    struct dfs_addr addr;
    char zone[DFS_ZONE_BYTES_MAX + 1];
    struct dfs_addr http;                       /* core/meta/targets.h */
    char host[DFS_HOST_NAME_BYTES_MAX + 1];     /* "": the IP address of `addr` names the host */
    char path[DFS_DISK_PATH_BYTES_MAX + 1];     /* of its directory; "": not known */
    char device[DFS_DISK_DEVICE_BYTES_MAX + 1]; /* on which that was last seen; likewise */
    /* From its last JOIN since this start. */
    uint64_t filesystem; /* room.h */
    uint64_t disk;       /* equal for servers that fail together, even if each has its own capacity; 0: not known */
    bool is_located;     /* the ring and the rooms know its domains and its file system */
    uint64_t capacity_bytes;
    uint64_t free_bytes;

    struct meta_control control;
    struct meta_report report;
    struct meta_inventory *inventory; /* while it is JOINING */
    struct meta_node_keys keys;

    /* Parts of higher modules, which make them when the server is new. */
    struct meta_node_scan *scan;
    struct meta_node_removals *removals;
    struct meta_node_verifies *verifies;
    struct meta_node_lost *lost;
    struct meta_node_duplicate *duplicate; /* NULL until a second process claims its identity */
};

struct meta_nodes {
    uint32_t count;
    uint32_t states[DFS_NODE_STATE_COUNT];
    uint32_t forgotten;      /* of EVICTED, in no list */
    dfs_time_ns erase_until; /* copies/packing.h; mono */
    uint64_t incarnation;    /* the newest given */
    struct dfs_keyring ring;
    struct meta_rooms rooms;
    struct dfs_heap timers; /* meta_node.timer */

    bool warm;         /* start-up safe mode is over: missing copies are missing (copies/safety.h) */
    uint32_t expected; /* servers not met since this start */
    struct meta_sought sought;

    bool links_changed;    /* since the blame for broken links was assigned */
    dfs_time_ns blame_due; /* fair: it is not assigned again before */
    struct meta_late_block late_blocks[META_LATE_BLOCKS];
    struct meta_node *by_index[DFS_NODES_MAX];
    uint16_t by_id[DFS_NODES_MAX]; /* indices in ascending order of id: what is listed, and searched */
};

void meta_nodes_init(struct dfs_meta *meta);
/* Forgets all data servers; the table is as after meta_nodes_init. */
void meta_nodes_clear(struct dfs_meta *meta);
void meta_nodes_close(struct dfs_meta *meta);

/* Records ------------------------------------------------------------------------------------------------ */

/* Assigns a whole record, live (inside meta_append) and at replay. The number may be new. */
void meta_nodes_apply_node(struct dfs_meta *meta, const struct meta_r_node *record);
/* The state for reports. A server that stopped under an earlier leader is no member, but is still in maintenance. */
enum dfs_node_state meta_node_reported_state(const struct meta_node *node);
/* Fair time. The reported state must be MAINTENANCE. */
dfs_time_ns meta_node_maintenance_end(const struct meta_node *node);
/* Counts the servers with this reported state, except forgotten ones. */
uint32_t meta_nodes_reported(const struct dfs_meta *meta, enum dfs_node_state state);
/* The record of a server as it is now. */
void meta_node_record(const struct dfs_meta *meta, const struct meta_node *node, struct meta_r_node *ret_record);
/* The same for what NODE has no room for. */
void meta_nodes_apply_server(struct dfs_meta *meta, const struct meta_r_server *record);
void meta_server_record(const struct meta_node *node, struct meta_r_server *ret_record);
/* Notes why the server is evicted. The caller journals its record. */
void meta_node_gone(const struct dfs_meta *meta, struct meta_node *node, const char *words);
/* For checkpoints: the records in order of number, from *cursor (starts at 0) on; false past the end. */
bool meta_nodes_record_at(const struct dfs_meta *meta, uint32_t *cursor, struct meta_r_node *ret_record);

/* Look-up ------------------------------------------------------------------------------------------------ */

/* For any index that stands in the block map. */
static inline struct meta_node *meta_node_at(const struct dfs_meta *meta, uint16_t index)
{
    DFS_ASSERT(index < meta->nodes->count);
    return meta->nodes->by_index[index];
}

/* NULL: it was never a member. */
struct meta_node *meta_node_by_id(const struct dfs_meta *meta, const struct dfs_id *id);
bool meta_nodes_find(const struct dfs_meta *meta, const struct dfs_id *id, uint16_t *ret_node);

/* The server's name for people, or the first eight digits of its id. With the digits behind it when another server has the same name. */
#define META_LABEL_BYTES (DFS_SERVER_NAME_BYTES_MAX + 16)
const char *meta_node_label(const struct dfs_meta *meta, const struct meta_node *node, char ret_text[META_LABEL_BYTES]);

/* Whether `node` (NULL: a new server) can join this zone without exceeding DFS_ZONES_MAX. */
bool meta_zone_is_allowed(const struct meta_nodes *nodes, const struct meta_node *node, struct dfs_text zone);

/* Tells the ring and the rooms where a server is that joins. O(data servers). */
void meta_node_locate(struct meta_nodes *nodes, struct meta_node *node);
bool meta_nodes_share_host(const struct meta_node *a, const struct meta_node *b);
/* Are the servers that belong to the cluster, running or not, on more than one host? Drained ones do not count. */
bool meta_nodes_span_hosts(const struct meta_nodes *nodes);

/* State -------------------------------------------------------------------------------------------------- */

/* May a copy there be read now (member, connected lately, not evicted)? */
bool meta_nodes_serves(const struct dfs_meta *meta, uint16_t index);
/* Id, incarnation and address of the server's present or (false: it was evicted) last incarnation; mac zeroed. */
bool meta_nodes_replica(const struct dfs_meta *meta, uint16_t index, struct dfs_w_replica *ret_replica);
/* Is this the server's present incarnation, is it a member (not evicted), and is it early or its inventory complete? */
bool meta_nodes_is_present(const struct dfs_meta *meta, uint16_t index, uint64_t incarnation);
/* It joined during start-up, and clients use it although it is still JOINING. The map had none of its replicas, so the
 * end of the inventory takes nothing back. Until then its replicas do not count for repair, trimming or deletion. */
bool meta_nodes_is_early(const struct dfs_meta *meta, uint16_t index);
/* It has reported changes that wait for the end of its inventory, and these may contradict its receipts. */
bool meta_nodes_has_backlog(const struct dfs_meta *meta, uint16_t index);
/* It has joined during start-up or so soon that its old copies count, and has not reported all of them yet. */
bool meta_nodes_is_listing(const struct dfs_meta *meta, uint16_t index);
/* An operator empties the server: its copies are read, but count nowhere, whatever state it is in. */
bool meta_nodes_is_drained(const struct dfs_meta *meta, uint16_t index);

/* Start-up safe mode is over and no server is JOINING, except with blocked heartbeats: a block without copies has lost
 * them (DATA_LOST). Otherwise it may only be unreported yet (UNAVAILABLE). */
bool meta_nodes_have_reported(const struct dfs_meta *meta);
/* Beside that no data server that was ever known is away: none can come back with a copy. */
bool meta_nodes_are_all_here(const struct dfs_meta *meta);

/* Room for new uploads ----------------------------------------------------------------------------------- */

/* Placement: up to `count` servers for a new block of at most length_bytes, the primary first and slow ones last, none of the
 * excluded; returns how many were found. Only servers that may take writes (ACTIVE or early, lease good, room over
 * the reserve). Slow and unfit ones are avoided (placement.h). */
uint32_t meta_nodes_place(struct dfs_meta *meta, const struct dfs_block_id *block, uint32_t length_bytes,
                          bool wants_fast, uint32_t count, const uint16_t *excluded, uint32_t excluded_count,
                          uint16_t *ret_nodes);
/* How many members have room for it, or may have it again (suspected or fenced just now, or without a store that takes writes), none of the excluded. */
uint32_t meta_nodes_with_room(const struct dfs_meta *meta, uint32_t length_bytes, const uint16_t *excluded,
                              uint32_t excluded_count);
/* How many members are unfit (members/fitness.h), except drained ones, whose replicas do not count anyway. */
uint32_t meta_nodes_unfit(const struct dfs_meta *meta);
/* It may take writes now, and has room for a block. */
bool meta_node_takes_blocks(const struct dfs_meta *meta, uint16_t index);
/* How many of those are not unfit. O(data servers). */
uint32_t meta_nodes_usable(const struct dfs_meta *meta);
/* How many servers may take writes now. */
uint32_t meta_nodes_placeable(const struct dfs_meta *meta);

static inline uint32_t meta_nodes_present(const struct meta_nodes *nodes)
{
    return nodes->count - nodes->states[DFS_NODE_EVICTED] - nodes->states[DFS_NODE_MAINTENANCE];
}

/* Whether it has joined this leader at least once. */
static inline bool meta_node_has_joined(const struct meta_node *node)
{
    return node->version != 0;
}

#endif
