/*
 * files_internal.h - struct dfs_files, which all modules share. README.md says what each of them does.
 *
 * A module uses only those on the lines below its own:
 *
 *     files
 *     names open
 *     store
 *     append folder read room
 *     ask fill later upload
 *     draft places plan space
 *     layout request
 *     extents host nodes stage
 *
 * So a module cannot call the one that waits for it. It puts the draft or handle that may have something to do into `due` or `released`, and files.c goes through
 * these lists at the end of the step.
 */
#ifndef DFS_CORE_FILES_FILES_INTERNAL_H
#define DFS_CORE_FILES_FILES_INTERNAL_H

#include "core/client/timer.h"
#include "core/files/host.h"
#include "core/files/nodes.h"
#include "core/files/stage.h"

/* A name that was not there a moment ago, so that a CREATE need not ask again. */
struct files_absent {
    uint64_t parent;
    uint64_t hash;
    dfs_time_ns at;
};
#define FILES_ABSENT_COUNT 16

/* OPENs of a name that were told to look it up again. A kernel does so once, and the program gets an error when the node that it finds is old already, because another
 * host has replaced the file once more. So the OPEN after that LOOKUP believes it: the program's call began before. Each is counted off at its LOOKUP and
 * at its OPEN: one that is left over would let a later program open an old version. */
struct files_retry {
    uint64_t parent;
    uint64_t hash;
    uint32_t count; /* calls that will come; 0: not used */
    uint64_t node;  /* what the last LOOKUP has found; 0: their first is still to come */
    dfs_time_ns at;
};
#define FILES_RETRY_COUNT 16
#define FILES_RETRY_NS (500 * DFS_MILLISECONDS)

/* One call of a program often becomes a LOOKUP and then an OPEN or CREATE. The second need not ask metadata again if it follows so soon. It is less than any
 * message takes by which a program could have learnt that another host has changed the name since. */
#define FILES_MOMENT_NS (100 * DFS_MICROSECONDS)

/* An interrupted program waits for so long: a signal that a runtime sends to itself must not make an operation fail that is nearly done. */
#define FILES_PATIENCE_NS (2 * DFS_SECONDS)

struct files_space {
    struct files_call call;
    dfs_time_ns asked_at; /* 0: never */
    bool is_known;
    uint64_t capacity_bytes;
    uint64_t usable_bytes;
    uint64_t files;
    struct dfs_list waiting; /* requests, for the answer to `call` */
};

struct dfs_files {
    struct dfs_env env;
    struct dfs_files_config config;
    char *root;
    struct client_clock clock;
    struct files_host host;
    struct files_stages stages;
    struct files_nodes nodes;
    struct dfs_list requests;
    struct dfs_map handles;
    struct dfs_list handles_all;
    struct dfs_list released; /* handles that nobody has open any more */
    uint64_t handle_last;
    dfs_time_ns came_at;   /* when the command came that is being done */
    uint32_t moves;        /* folders that are being renamed */
    struct dfs_list later; /* commands that wait for that */
    struct dfs_list room;  /* writes that wait until something is stored, because the stage is full */
    uint64_t room_bytes;   /* were given in the stage when one of them was tried last */
    struct dfs_list drafts;
    struct dfs_list due;   /* drafts that may have something to do */
    uint64_t change_last;  /* of all drafts: each change has a number of its own */
    uint64_t ahead_bytes;  /* read ahead, and not given to a program yet */
    struct dfs_list ahead; /* files_segment: those that nobody has used for longest in front */
    bool has_short_blocks; /* the cluster has refused a long one */
    bool stores_async;     /* some PUT was not on stable storage when it ended */
    uint32_t readers;      /* handles that read ahead */
    struct files_absent absent[FILES_ABSENT_COUNT];
    uint32_t absent_next;
    struct files_retry retries[FILES_RETRY_COUNT];
    uint32_t retry_next;
    uint64_t seed;
    struct files_space space;
    bool is_over; /* it is being freed: nobody gets an answer */
    bool is_stopping;
    struct files_call closing;
    uint64_t stop; /* the command; 0: none waits */
    enum dfs_status stop_status;
    char stop_words[DFS_WORDS_BYTES_MAX];
};

#endif
