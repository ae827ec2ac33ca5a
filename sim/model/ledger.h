/*
 * ledger.h - the history of all client operations. It checks each answer against what the cluster has acknowledged
 * before.
 *
 * The ledger notes every operation when it is requested and when it is answered. Each acknowledged change of the
 * namespace (PUT, MOVE, REMOVE) has a version. Versions grow in the order of commits. So for each path the ledger knows
 * the newest change that is certain, the floor. A read that was requested after that must show this change or a newer
 * one. Its bytes must be those of the change that it names.
 *
 * After a timeout or a lost connection, it is not known whether an operation has happened. It may take effect at any
 * time after its request. The ledger accepts its effects but does not demand them.
 *
 * This is the view of the clients, so it also serves runs against real daemons. In the simulator, sim/history tells the
 * ledger when a fault has taken acknowledged changes back.
 *
 * sim_ledger_forget reuses the memory of an answered operation. What each PUT has stored (struct sim_put) is kept,
 * since a GET may return its bytes at any time.
 *
 * The ledger knows nothing of the cluster. The workload fills it and the checkers read it. What checkers know of a file
 * is kept in files.h.
 */
#ifndef DFS_SIM_MODEL_LEDGER_H
#define DFS_SIM_MODEL_LEDGER_H

#include "core/base/id.h"
#include "core/base/limits.h"
#include "core/base/list.h"
#include "core/base/map.h"
#include "core/base/status.h"
#include "core/base/time.h"
#include "core/wire/message.h"
#include "sim/model/answers.h"
#include "sim/model/files.h"
#include "sim/scenario/operation.h"

#include <stddef.h>
#include <stdint.h>

struct sim_path;

/* What a PUT or APPEND has stored. */
struct sim_put {
    uint64_t key; /* of the content; of an APPEND, of what is behind the older version */
    uint64_t size_bytes;
    uint32_t path;   /* sim_path.number; 0: it has certainly failed */
    uint32_t number; /* of the operation */
};
static_assert(sizeof(struct sim_put) <= 24, "kept for each PUT");

/* An APPEND stores an older version with more behind it. */
struct sim_append {
    uint32_t put;          /* its place among the puts */
    struct dfs_id base;    /* the file of the older version; zeros: there was none */
    uint64_t base_version; /* 0: there was none */
    uint64_t base_bytes;
    bool is_stored;
    dfs_time_ns asked_at; /* a later rollback may undo it */
};

struct sim_operation {
    uint64_t number;            /* from 1, in the order of requests */
    uint64_t command;           /* the client's number for it */
    struct dfs_list of_running; /* while it runs */
    uint32_t put;               /* PUT: its place among the puts, from 1; 0: its content is not known yet */
    enum sim_operation_kind kind;
    uint32_t client; /* 0 is c1 */
    enum sim_token token;
    uint32_t step; /* the step of the scenario, for expectations; UINT32_MAX: it comes from a mix */
    uint32_t work; /* the entry of the scenario's workload, a step or a mix; 0 for the audit */
    enum dfs_status status;
    bool has_wrong_bytes; /* a GET has succeeded with data that was not written */
    bool aborting;
    bool if_absent;
    bool maybe;       /* a change that failed but may have happened nevertheless */
    bool got_all;     /* the sink was finished with commit */
    bool lost;        /* its client went down, so it will never be answered */
    bool audit;       /* requested by the simulator at the end, not by the scenario */
    bool is_expected; /* an S3 step has named the status that it got */
    bool floor_present;
    struct sim_appending *appending; /* APPEND: while it runs (run/append.h); owned */
    struct dfs_w_patch *patches;     /* of a sparse PUT, while it runs; owned */
    struct sim_path *path;
    struct sim_path *to_path;   /* MOVE, RENAME; of a LINK its target */
    uint64_t key;               /* its content and attributes follow from it */
    uint64_t size_bytes;        /* PUT */
    uint64_t first;             /* RANGE_GET, inclusive */
    uint64_t last;              /* of that */
    uint64_t abort_after_bytes; /* ABORT_PUT */
    uint32_t file_count;        /* UNTAR, RSYNC */

    dfs_time_ns asked_at;
    dfs_time_ns answered_at; /* DFS_NEVER until then */
    uint64_t version;        /* named by the answer; 0: none */
    struct dfs_id file;
    struct dfs_id listed; /* GET of the audit: the file that the leader had at the path; zeros: chosen by the ledger */
    struct dfs_w_source source; /* COPY: what it clones; zeros: not looked up yet */
    uint64_t shown;             /* GET: the number of the PUT whose bytes it returned; 0: not known */
    uint8_t *got;               /* GET: the bytes written to the sink so far; freed with the answer */
    uint64_t got_room;
    uint64_t got_bytes; /* the end of the last bytes written */

    /* Copies of the same members of struct sim_path at the time of the request, like floor_present. */
    uint64_t floor_version;
    uint64_t gone_version;
    uint64_t wanted_version; /* GET: the version that was requested; 0: the newest */
};

/* The key of a path in a map: a hash so long that no two paths of a run share one. */
struct sim_path_key {
    uint64_t words[2];
};
struct sim_path_key sim_path_key(const char *path);

/* What the audit has found of the current version at a path. */
enum sim_finding { SIM_FINDING_NONE, SIM_FINDING_READ, SIM_FINDING_LOST };

/* What is certain about the past of a path. */
struct sim_path {
    struct sim_path_key key;
    uint64_t floor_version; /* the newest certain change; 0: none */
    bool floor_present;     /* a file exists here after that change */
    uint64_t
        gone_version; /* this version and all older ones were certainly gone at some moment, so no later read may show them; 0: none */
    uint64_t movers;         /* the number of MOVEs and RESTOREs to this path, which bring files from elsewhere */
    uint32_t number;         /* from 1, in the order of first use */
    uint32_t removers_open;  /* REMOVEs and MOVEs from this path that run now */
    uint64_t remover_newest; /* the number of the last REMOVE or MOVE from this path */
    bool removers_maybe;     /* one failed and may have removed the file nevertheless; until the next certain change */
    bool removers_lost;      /* one ended without a clear answer, and may take effect at any time */
    bool is_changed;         /* an operation that is no program has asked for a change here */
    bool is_rolled_back;     /* a rollback has taken its acknowledged file (sim/run/audit_rollback.h) */
    bool is_misread;         /* the audit's read through a mount did not find what programs had closed */
    enum dfs_status mount_status; /* of that read, if it failed */
    enum sim_finding finding;
    uint32_t unread; /* its place among the lost files, from 1; 0: none of its versions is lost */
    char name[];     /* not a fixed size, so that paths lie close together in memory */
};

struct sim_ledger_violation {
    const char *checker; /* "acked_data", "reads_never_go_back", "authority" */
    char text[DFS_PATH_BYTES_MAX + 256];
};

struct sim_ledger {
    struct dfs_map operations; /* by number, without freed ones */
    uint64_t operations_count; /* the number of the newest one */
    struct dfs_list spare;     /* freed operations, for reuse */
    struct dfs_list running;   /* neither answered nor lost, in the order of requests */
    struct sim_put **puts;     /* pages of them, in the order of requests; owned */
    size_t puts_count;
    struct sim_append *appends; /* in the order of requests */
    size_t appends_count;
    size_t appends_room;
    /* Folders may be moved. So a path is no register: the checker `tree` judges names and versions, and the ledger only
     * bytes. */
    bool has_folders;
    /* With durability "async", a power cut of metadata may take back what programs have closed. */
    bool forgets;
    dfs_time_ns revoked_at; /* the newest sim_ledger_roll_back; 0: none */
    /* Programs store files, too. The ledger does not know their bytes; sim/model/closes.h does. */
    bool has_programs;
    /* So do gateways, at the ledger's own paths and at any time. sim/s3 judges their files. */
    bool has_gateways;
    /* With gateways: the content that a file in a bucket had at its commit, and its size. NULL: it is not known. */
    const uint8_t *(*object_bytes)(const void *arg, const struct dfs_id *file, uint64_t *ret_size);
    const void *object_arg;
    struct sim_files files; /* the records of all files, in which checkers have parts too */
    size_t
        part; /* the ledger's part, a uint32_t: the place of the PUT whose bytes the file has, from 1; 0: not known */
    uint32_t *open_puts; /* places of PUTs whose file id is not known, because they run or were never answered */
    size_t open_puts_count;
    size_t open_puts_room;
    struct sim_path **paths; /* in the order of first use; owned */
    size_t paths_count;
    size_t paths_room;
    struct dfs_map by_path;
    uint64_t asked[SIM_OP_COUNT];
    uint64_t ok[SIM_OP_COUNT];
    uint64_t failed[SIM_OP_COUNT];
    uint64_t put_acknowledged;
    struct sim_answers answers[SIM_OP_COUNT]; /* those of the scenario, as ok and failed */
};

void sim_ledger_init(struct sim_ledger *ledger); /* it stays where it is */
void sim_ledger_close(struct sim_ledger *ledger);

/* The path's entry, made on first use. */
struct sim_path *sim_ledger_path(struct sim_ledger *ledger, const char *name);

/* Adds an operation that is requested now. The caller fills in the rest of the struct before the world goes on. */
struct sim_operation *sim_ledger_ask(struct sim_ledger *ledger, enum sim_operation_kind kind, uint32_t client,
                                     const char *path, const char *to_path, dfs_time_ns now);

/* Notes the content of a PUT, also of an aborted one. */
void sim_ledger_put(struct sim_ledger *ledger, struct sim_operation *operation, uint64_t key, uint64_t size_bytes);

/* Notes to which older version the APPEND is about to add. An earlier try has failed for certain, so false
 * is a violation: that version contains what the earlier try has added. */
bool sim_ledger_append(struct sim_ledger *ledger, const struct sim_operation *operation, const struct dfs_id *base,
                       uint64_t base_version, uint64_t base_bytes);

/* Has a PUT or APPEND of the workload stored this file? Programs store files too. */
bool sim_ledger_has_stored(const struct sim_ledger *ledger, const struct dfs_id *file);

/* The key of that file's content. 0: it is not known, or the file consists of several contents. */
uint64_t sim_ledger_key_of(const struct sim_ledger *ledger, const struct dfs_id *file);

/* Has an operation that is no program asked for a change of this path, or of a folder around it? */
bool sim_ledger_has_changed(const struct sim_ledger *ledger, const char *name);

/* Notes bytes of a GET that were written to the sink. Bytes that come again replace the earlier ones. */
void sim_ledger_got(struct sim_operation *operation, uint64_t offset, const uint8_t *bytes, size_t count);

/* The operation with this number; NULL: it is forgotten. */
struct sim_operation *sim_ledger_operation(const struct sim_ledger *ledger, uint64_t number);

/* What the operation with this number has stored. NULL: it is no PUT. */
const struct sim_put *sim_ledger_put_of(const struct sim_ledger *ledger, uint64_t number);

/*
 * Frees an operation that was answered or lost, once all listeners know of it. Steps and operations of the audit are
 * kept, because expectations ask for them. A PUT is kept too if it was answered before its abort, because reading its
 * source may still abort it. Its later effects remain known by its paths and by struct sim_put.
 */
void sim_ledger_forget(struct sim_ledger *ledger, struct sim_operation *operation);

/* Whether the operation changes the namespace if it succeeds. */
bool sim_operation_changes(const struct sim_operation *operation);

/* Whether it stores a file. */
static inline bool sim_operation_puts(const struct sim_operation *operation)
{
    return operation->kind == SIM_OP_PUT || operation->kind == SIM_OP_ABORT_PUT || operation->kind == SIM_OP_APPEND;
}

/* Notes that the client of this operation went down. It will never be answered, and may have happened. */
void sim_ledger_lose(struct sim_ledger *ledger, struct sim_operation *operation);

/*
 * Notes the answer. `version` and `file` are those that it names (0, NULL: none). Returns false and *ret_violation if
 * the answer contradicts an earlier one.
 */
bool sim_ledger_answer(struct sim_ledger *ledger, struct sim_operation *operation, dfs_time_ns now,
                       enum dfs_status status, uint64_t version, const struct dfs_id *file,
                       struct sim_ledger_violation *ret_violation);

/* Acknowledged changes were taken back. The ledger forgets all floors, which the caller may then set, and the results of
 * running operations raise none. */
void sim_ledger_roll_back(struct sim_ledger *ledger, dfs_time_ns now);

/* Whether a change that failed with this status may have happened nevertheless. */
bool sim_status_leaves_open(enum dfs_status status);

/* Whether a GET of this path, requested now, must find a file: one is certainly there, and no operation may have
 * removed it. */
bool sim_path_must_exist(const struct sim_path *path);

#endif
