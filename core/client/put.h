/*
 * put.h - the PUT command: one upload from its plan to its commit.
 *
 *     OPENING     metadata makes a plan
 *     WRITING     blocks are placed, read from the source and sent; a block that fails is placed again elsewhere
 *     COMMITTING  metadata gets the receipts, page by page; blocks that were lost meanwhile lead back to WRITING
 *     DONE, FAILED
 *
 * When metadata has lost the upload, it begins again at OPENING, if its source can be read again. Otherwise it goes on with the blocks that data servers
 * have.
 *
 * put.c is the machine, put_block.c sends one block, put_commit.c hands over the receipts.
 */
#ifndef DFS_CORE_CLIENT_PUT_H
#define DFS_CORE_CLIENT_PUT_H

#include "core/client/client_internal.h"
#include "core/client/extras.h"
#include "core/client/page.h"
#include "core/client/parts.h"

#define CLIENT_PUT_PHASES(X) X(OPENING) X(WRITING) X(COMMITTING) X(DONE) X(FAILED)

enum client_put_phase {
#define X(name) CLIENT_PUT_##name,
    CLIENT_PUT_PHASES(X)
#undef X
        CLIENT_PUT_PHASE_COUNT
};

struct client_put_block;

struct client_put {
    struct client_command base;
    struct dfs_client *client;
    enum client_put_phase phase;

    /* The command */
    char *path;
    uint64_t source;
    uint64_t size_wanted;
    enum dfs_ack ack;
    enum dfs_durability durability;
    enum dfs_precondition precondition;
    uint64_t if_version;
    struct dfs_id rewrites;
    uint8_t separates_links;
    bool fills_reservation;
    bool is_object;
    bool discards;
    bool knows_versions;
    bool is_exact;
    uint8_t replaces;
    struct dfs_w_past revives;
    struct client_extras extras;
    uint32_t block_size_wanted;
    bool rereadable;      /* block by block: a failed block is read again */
    bool fills_first;     /* a block is read completely before it is sent, and then stays in memory */
    bool can_begin_again; /* the source can be read again from its beginning */
    bool grows;           /* until the source is whole, a block is started when all of it is there */
    uint64_t there_bytes; /* of a source that grows */
    bool is_whole;
    bool in_folder;
    uint32_t sets;
    struct dfs_w_attributes attributes;
    uint64_t entry;
    uint64_t session;
    struct dfs_w_edit edit;
    bool is_unfinished;
    struct client_parts *parts; /* of a composed file; NULL: the blocks are the file */
    bool is_patch;
    struct dfs_w_patch *patches;
    uint32_t patches_count;
    struct dfs_w_source *sources; /* of the CLONE patches; NULL: there are none */
    bool cut_by_size;             /* the size is unknown: blocks of block_size, the last one may be shorter */

    /* What time may mend */
    dfs_time_ns begun_at;
    dfs_time_ns
        losses_since; /* metadata lost the upload then, the first time of several in a row; DFS_NEVER: it has not */
    uint32_t losses;  /* in this row */
    dfs_time_ns lacks_since; /* since then there is no room, or there are too few servers; DFS_NEVER: neither */
    uint32_t lack_tries;

    /* The plan */
    struct dfs_id operation;
    struct client_request open;   /* while WRITING, it names the file of a spare plan */
    bool wants_spare;             /* for a later PUT; it has not been requested yet */
    struct client_request resume; /* asks metadata to go on with an upload that it has forgotten */
    bool resumed;
    struct dfs_id file;
    uint64_t epoch;
    dfs_duration_ns lease_ns;
    uint32_t block_size;
    uint8_t copies_wanted;
    uint32_t receipts_needed;    /* of each block */
    uint32_t secret;             /* the data secret from which `seal_key` comes; 0: blocks are not sealed */
    struct dfs_key seal_key;     /* of the file */
    uint64_t size_bytes;         /* DFS_SIZE_UNKNOWN until the source has ended */
    uint32_t blocks;             /* of the file; UINT32_MAX while that is not known */
    struct client_request place; /* the next page of placements */
    uint32_t place_count;
    uint32_t placed; /* blocks below this have, or had, a first placement */
    struct dfs_list pages;

    /* Blocks */
    struct dfs_list running;          /* client_put_block */
    uint32_t started;                 /* blocks below this were started */
    uint32_t waiting;                 /* blocks that gave their slot back, because there are too few servers */
    struct client_put_block *filling; /* the one that reads a source which can be read only once */
    uint32_t *lost;                   /* blocks that the commit found lost, to be uploaded again */
    uint32_t lost_count;
    struct client_put_stored {
        uint32_t crc;
        uint32_t generation;
    } *stored; /* by block; generation 0: not stored yet */
    size_t stored_room;
    uint32_t all_stored; /* each block below this is; dfs_client_put_stored moves it on */
    struct dfs_w_receipt *receipts;
    size_t receipts_count;
    size_t receipts_room;

    /* The commit */
    struct client_request commit;
    size_t committed;         /* pages that metadata has taken */
    uint32_t commits_sent;    /* last pages, for the present receipts */
    uint32_t resumes_refused; /* in a row */
    bool was_unanswered;      /* a commit of an earlier try; only a live session keeps the proof that it was applied */
    bool is_refused;          /* metadata has answered that it has not committed the file, and will not */
    uint32_t commit_tries;    /* that found blocks lost */
    uint32_t commit_waits;    /* that metadata could not take just now */
    uint32_t digest;

    /* The lease: metadata drops an upload that it has not heard of for this time. */
    struct client_timer keepalive_timer;
    struct client_request keepalive; /* repeats a PUT_PLACE, which changes nothing */
};

/* put.c, for client.c. The command is answered once. */
void dfs_client_put_start(struct dfs_client *client, uint64_t id, const struct dfs_client_put *wanted);
/* false: no such PUT runs. */
bool dfs_client_put_grew(struct dfs_client *client, const struct dfs_client_put_grew *wanted);

/* The source of a PUT that has just started is too slow to keep a data server waiting for it. */
void dfs_client_put_fill_first(struct dfs_client *client, uint64_t id);

/* put.c, for the other two. "Ends" means that the command is answered, and put and its blocks are freed: the caller returns at once. */
void dfs_client_put_enter(struct client_put *put, enum client_put_phase next, const char *why);
void dfs_client_put_fail(struct client_put *put, enum dfs_status status, const char *words); /* ends */
void dfs_client_put_end(struct client_put *put, const struct dfs_m_put_done *m,
                        const struct dfs_w_item *item); /* ends, stored; `item` may be NULL */
/* Whether an empty upload has sent its commit ahead of this plan. */
bool dfs_client_put_has_plan(const struct dfs_client *client, const struct dfs_m_put_plan *plan);
void dfs_client_put_lease_renewed(struct client_put *put);
/* A block has ended, or the source has: starts the commit if nothing else is left to do. */
void dfs_client_put_moved_on(struct client_put *put, const char *why);
/* Where a block begins in the file. With index `blocks`: the size. */
uint64_t dfs_client_put_offset(const struct client_put *put, uint32_t index);
/* Gives a block its first placement, once. false: metadata has not sent it yet. */
bool dfs_client_put_take_grant(struct client_put *put, struct client_put_block *block);
bool dfs_client_put_grant_is_good(const struct client_put *put, const struct dfs_w_grant *grant, uint32_t index);
/* Metadata places no blocks for want of room or of servers. true: both may come soon, so the client asks again after *ret_wait_ns. */
bool dfs_client_put_may_wait(struct client_put *put, const struct client_status *answer, dfs_duration_ns *ret_wait_ns);
/* Metadata refused `request`. Sends it again later where that may help; begins the PUT again if metadata has lost the upload; otherwise ends. */
void dfs_client_put_refused(struct client_put *put, struct client_request *request, const struct client_status *answer);
/* The same if the reply says that the upload is lost. false: it does not, and nothing was done. */
bool dfs_client_put_if_lost(struct client_put *put, struct client_request *request, const struct dfs_incoming *in);

/* put_commit.c */
void dfs_client_put_commit_init(struct client_put *put);
void dfs_client_put_commit_start(struct client_put *put);

extern const struct dfs_gate dfs_client_put_gate;

#endif
