/*
 * get_block.h - one block of a GET: from the server that seems best, verified as it arrives.
 *
 * As soon as all servers that were asked are late or have failed, the next one is asked; the late ones may still answer.
 * If none is left, those that have failed are asked again, with a new plan.
 *
 *     READING    frames arrive
 *     PLANNING   no server of the plan is left: metadata is asked for a new plan
 *     SHARING    an earlier block reads these bytes too, as its surplus (surplus.h)
 *     HELD       verified; the blocks before it have to be pushed first
 *     DONE, FAILED
 */
#ifndef DFS_CORE_CLIENT_GET_BLOCK_H
#define DFS_CORE_CLIENT_GET_BLOCK_H

#include "core/client/frame.h"
#include "core/client/get.h"

#define CLIENT_GET_BLOCK_PHASES(X) X(READING) X(PLANNING) X(SHARING) X(HELD) X(DONE) X(FAILED)

enum client_get_block_phase {
#define X(name) CLIENT_GET_BLOCK_##name,
    CLIENT_GET_BLOCK_PHASES(X)
#undef X
        CLIENT_GET_BLOCK_PHASE_COUNT
};

/* One server that sends the block. */
struct client_reader {
    struct client_get_block *block;
    struct client_stream *stream; /* NULL: none */
    struct dfs_w_replica server;  /* a new plan may list it elsewhere, or not at all */
    uint32_t at;                  /* of the next byte that it sends, as read_from */
    bool is_exposed;   /* an attacker on the path can change its bytes: they come outside TLS, without tags */
    bool stays_closed; /* it has failed because its copy does not open */

    /* The host may verify frames in any order. They are used in order, and so is a failure that came after them. */
    struct dfs_list frames;
    struct client_local works;
    enum dfs_status failure; /* OK: none */
    const char *failure_why;
    char failure_words[CLIENT_WORDS_BYTES];
};

struct client_get_block {
    struct dfs_list link; /* get->running */
    struct client_get *get;
    enum client_get_block_phase phase;
    uint32_t index;
    uint64_t offset; /* of want_from in the file */
    uint32_t length;
    bool is_sealed;
    struct dfs_key seal_key;
    uint32_t crc_wanted;
    size_t reserved;           /* of the client's memory */
    bool has_slot;             /* and its memory; not while it waits for a plan */
    bool is_extra;             /* its slot does not count against `parallel` */
    struct client_timer timer; /* READING: silence of the servers */

    /* Offsets in the block */
    uint32_t want_from; /* the sink gets want_from .. want_to */
    uint32_t want_to;
    /* Offsets in the block as data servers have it; a sealed one is longer there */
    uint32_t read_from; /* the same, and the surplus; in whole chunks if sealed, or in a download of whole blocks */
    uint32_t read_to;
    uint32_t next; /* read_from .. next is here, and verified chunk by chunk */
    uint32_t crc;  /* of read_from .. next */

    struct client_surplus *surplus; /* that it fills, or waits for while SHARING; or NULL */
    struct dfs_buf *share;          /* SHARING: room for its bytes */
    bool is_shared;                 /* it has begun as SHARING */

    /* Servers */
    struct client_grant granted;
    struct client_reader readers[DFS_CLIENT_MOST_streams];
    uint32_t replicas_tried;     /* bit set, since the last plan */
    struct dfs_w_replica source; /* the server that sent the first bytes */
    bool mixed;                  /* bytes of several servers: a wrong checksum does not say which one is wrong */
    bool is_pinned;              /* to the preferred server, which a plan has named */
    bool strict;                 /* so the block is read again, from one server at a time */
    bool wants_tls;              /* exposed bytes were wrong, so the client asks for no more of those */
    uint64_t serial;             /* of the token that the last connection showed */
    struct client_bad {
        struct dfs_id node;
        uint64_t incarnation;
    } bad[DFS_CLIENT_MOST_bad]; /* copies that are missing or damaged */
    uint32_t bad_count;

    /* Plans */
    struct client_request plan;
    uint32_t plans;        /* asked for */
    uint32_t hedge_plans;  /* asked for while READING, and not counted in `plans` */
    enum dfs_status worst; /* the last reason for leaving a server, and the answer if no other server is left */
    char worst_words[CLIENT_WORDS_BYTES];
    bool hopeful;      /* a server that was left may be able to send the block later */
    bool was_hopeless; /* at the end of the previous plan */
    bool stale;        /* a server was restarted since the plan: there is a newer one */
    bool lost;         /* metadata says that no copy is left, and that no server is away */

    /* The sink */
    uint32_t delivered_bytes; /* counted in base.done_bytes */
    struct dfs_list held;     /* ordered: frames that wait for their turn */
    bool through; /* ordered, and too large to be held: started when it is its turn, and pushed as it arrives */
};

/* What a GET wants of one block. */
struct client_want {
    const struct dfs_w_plan_block *planned;
    const struct dfs_w_seal *seal; /* NULL: it is not sealed */
    uint32_t index;
    struct dfs_w_slice slice;
    uint32_t reach; /* later slices want the block up to here; at least the end of this one */
};

/* Memory that a block reserves. */
size_t dfs_client_get_block_cost(const struct client_get *get, const struct client_want *want);

/* Starts a block for which the caller has reserved `reserved` bytes. */
void dfs_client_get_block_start(struct client_get *get, const struct client_want *want, size_t reserved, bool through);

/* The same for a slice that lies within the surplus. The block takes over `share`, which has room for it. */
void dfs_client_get_block_share(struct client_get *get, const struct client_want *want, size_t reserved,
                                struct client_surplus *surplus, struct dfs_buf *share);

/* Stops and frees the block, and gives back its memory. */
void dfs_client_get_block_drop(struct client_get_block *block);

extern const struct dfs_gate dfs_client_get_block_gate;

#endif
