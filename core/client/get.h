/*
 * get.h - the GET command: one download, whole or not at all.
 *
 *     OPENING     metadata sends the plan; with a range, the client looks for the page in which it begins
 *     READING     blocks come from data servers, are verified and pushed to the sink
 *     FINISHING   the sink has taken every byte: it is told to keep the file
 *     CLOSING     the command has failed: the sink is told to leave nothing
 *     DONE, FAILED
 *
 * When the version was replaced and is gone, READING leads back to OPENING. get.c is the machine, get_block.c reads one block.
 */
#ifndef DFS_CORE_CLIENT_GET_H
#define DFS_CORE_CLIENT_GET_H

#include "core/client/client_internal.h"
#include "core/client/page.h"
#include "core/client/surplus.h"

#define CLIENT_GET_PHASES(X) X(OPENING) X(READING) X(FINISHING) X(CLOSING) X(DONE) X(FAILED)

enum client_get_phase {
#define X(name) CLIENT_GET_##name,
    CLIENT_GET_PHASES(X)
#undef X
        CLIENT_GET_PHASE_COUNT
};

struct client_get {
    struct client_command base;
    struct dfs_client *client;
    enum client_get_phase phase;

    /* The command */
    char *path;
    uint64_t sink;
    bool ordered;
    bool skips_holes;
    enum dfs_get_use use;
    struct dfs_id prefer;
    uint64_t version_wanted;   /* 0: the newest */
    struct dfs_id file_wanted; /* zeros: what is at the path */
    uint64_t first;            /* byte of the range */
    uint64_t range_last;       /* the last byte as the caller said it; the file may be shorter */
    uint64_t end;              /* behind the last byte that there is, after the plan */

    /* The plan */
    struct client_request open;
    bool planned;
    bool is_cached; /* the first page came from the cache */
    bool is_sliced; /* pages are requested by offset, and the client numbers the slices itself */
    struct dfs_id file;
    uint64_t version; /* 0 until the first plan says which is the newest */
    uint64_t size_bytes;
    uint32_t blocks;
    uint32_t digest;
    struct dfs_list pages;
    uint32_t page_first;     /* first block of the next page */
    uint64_t planned_offset; /* where that block begins in the file */
    uint32_t digest_so_far;  /* of the checksums in the plan, when the whole file is read */
    struct dfs_w_item item;  /* what metadata says of the file; its texts are empty */
    bool has_item;
    uint32_t looked;   /* pages in which the beginning of the range was looked for */
    uint32_t restarts; /* because the file was replaced */

    /* Blocks */
    struct dfs_list running; /* client_get_block, by index */
    uint32_t next;           /* block to start */
    uint64_t next_offset;    /* where it begins in the file, or the hole before it */
    uint32_t waiting;        /* blocks that gave back slot and memory, because they wait for a plan */
    uint32_t sharing;        /* blocks whose bytes come from a surplus */
    bool is_cramped;         /* its first block has lacked memory, so no later one may take any before it reads */
    struct client_surpluses surpluses;

    /* The sink */
    struct client_local pushes;
    struct client_local finish;
    uint64_t pushed_end;     /* the sink holds nothing from here on */
    uint64_t stale_end;      /* below this, it may hold bytes of a version that was replaced */
    enum dfs_status failure; /* CLOSING: the answer */
    char failure_words[CLIENT_WORDS_BYTES];
};

struct client_get_block;

/* For client.c. The command is answered once. */
void dfs_client_get_start(struct dfs_client *client, uint64_t id, const struct dfs_client_get *wanted);

/* For get_block.c. After a failure the blocks are freed: the caller returns at once. The command is answered when the sink is closed. */
void dfs_client_get_fail(struct client_get *get, enum dfs_status status, const char *words);
/* Metadata refused a GET_OPEN: fails, or begins again with the version that replaced this one. */
void dfs_client_get_refused(struct client_get *get, const struct client_status *answer);
/* The slices have changed: drops all blocks, and continues with a new plan. */
void dfs_client_get_replan(struct client_get *get);
/* A block ended or a push was answered: finishes the sink when everything is there. */
void dfs_client_get_moved_on(struct client_get *get, const char *why);
void dfs_client_get_push(struct client_get *get, uint64_t file_offset, struct dfs_buf *buf, size_t buf_offset,
                         size_t bytes);
/* Asks for the page of the plan that begins with this block. With `offset`, for the first page of a range: for the
 * page that has this byte. */
void dfs_client_get_ask(const struct client_get *get, struct client_request *request, uint32_t first_block,
                        uint64_t offset);
/* The page of the plan in an answer; NULL: it is something else, or does not fit the pages before. */
const struct dfs_m_get_plan *dfs_client_get_page(const struct client_get *get, const struct dfs_incoming *in);

extern const struct dfs_gate dfs_client_get_gate;

#endif
