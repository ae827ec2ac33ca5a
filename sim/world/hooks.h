/*
 * hooks.h - how checkers and reports watch a run.
 *
 * A listener is a table of functions and a state. Checkers are listeners with a name that every run has (the table
 * sim_checkers). Reports and recorders are listeners that are added for one run. A listener changes nothing: it calls
 * sim_run_violation, and may ask for a sim_world_call. The run decodes a message only if a listener wants its kind.
 */
#ifndef DFS_SIM_WORLD_HOOKS_H
#define DFS_SIM_WORLD_HOOKS_H

#include "core/client/client.h"
#include "core/env/env.h"
#include "net_sim/world.h"
#include "sim/model/ledger.h"
#include "sim/scenario/fault.h"

struct sim_run;
struct meta_early_expiry;
struct sim_change;
struct sim_rollback;

/* A message that a host sent, which a filter may still drop, or that was delivered: a frame when the sink has all of
 * it, a datagram before the host's step. */
struct sim_seen {
    const struct sim_message *message; /* from, to, conn, raw bytes, bulk; injected: a forgery of the nemesis */
    uint32_t number;                   /* DFS_MSG_... */
    uint32_t request;
    const void *body; /* struct dfs_m_NAME; NULL when the bytes do not decode; valid during the call */
    bool altered;     /* when it is sent: a fault has changed the bulk */
};

/* When a hook is called. With SIM_BLIND the run does not decode the message for this hook, so the body may be NULL;
 * sim_seen_body decodes it. */
enum { SIM_SENT = 1, SIM_DELIVERED = 2, SIM_BLIND = 4 };

/* A kind of message that a listener wants. */
struct sim_message_hook {
    uint32_t number;
    unsigned when; /* SIM_SENT, SIM_DELIVERED or both; SIM_BLIND */
    void (*seen)(struct sim_run *run, void *state, const struct sim_seen *seen, unsigned when);
};

/* All may be NULL. `state` is the listener's. */
struct sim_hooks {
    /* The hosts exist, and nothing has run yet. The listener may set up its state. */
    void (*init)(struct sim_run *run, void *state);
    void (*close)(struct sim_run *run, void *state);

    /* Time 0 has come. */
    void (*begun)(struct sim_run *run, void *state);

    uint32_t traces;    /* bits (1 << enum dfs_trace_kind): `trace` is called for these, inside a step of `host` */
    uint32_t traces_of; /* bits (1 << enum dfs_role) of the machines whose traces these are; 0: of all */
    void (*trace)(struct sim_run *run, void *state, struct sim_host *host, const struct dfs_trace *trace);

    const struct sim_message_hook *messages;
    size_t messages_count;

    uint32_t steps; /* bits (1 << enum dfs_role) of the machines for whose steps the two functions are called */
    bool
        asks_for_steps; /* after_step is needed only where `trace` asked for it (sim_host_hear_step); it may be called for other steps too */
    void (*before_step)(struct sim_run *run, void *state, struct sim_host *host, const struct dfs_event *event);
    void (*after_step)(struct sim_run *run, void *state, struct sim_host *host, const struct dfs_event *event,
                       dfs_time_ns deadline);

    void (*disk_submitted)(struct sim_run *run, void *state, const struct sim_disk_event *event);
    uint32_t
        disk_done_verbs; /* bits (1 << enum dfs_disk_verb) of the operations for which `disk_done` is called; 0: all */
    uint32_t disk_done_of; /* bits (1 << enum dfs_role) of the machines whose operations these are; 0: of all */
    void (*disk_done)(struct sim_run *run, void *state, const struct sim_disk_event *event);
    void (*datagram_lost)(struct sim_run *run, void *state, const struct sim_message *message);
    void (*connection_opened)(struct sim_run *run, void *state, const struct sim_connection *connection);
    void (*connection_closed)(struct sim_run *run, void *state, const struct sim_connection *connection,
                              struct sim_host *told, enum dfs_status status);
    void (*host_changed)(struct sim_run *run, void *state, struct sim_host *host, enum sim_host_change change);
    /* The same for metadata, whoever serves. With several servers, the one that leads is metadata. When another one has
     * claimed the log, the former one counts as crashed, if it has not ended before, and the new one as started. Traces of
     * those that do not lead are not told, except STATE, NOTE, CHECKPOINT and MARK. */
    void (*metadata_changed)(struct sim_run *run, void *state, struct sim_host *host, enum sim_host_change change);
    /* This data server counts as evicted, because it did not rejoin after a metadata restart or failover. */
    void (*not_rejoined)(struct sim_run *run, void *state, struct sim_host *host);
    /* The log of several metadata servers has carried out an operation. */
    void (*log_happened)(struct sim_run *run, void *state, const struct sim_log_event *event);

    /* The history has a new change, or has been rolled back (sim/history/history.h). Both come inside the leader's step. */
    void (*changed)(struct sim_run *run, void *state, const struct sim_change *change);
    void (*rolled_back)(struct sim_run *run, void *state, const struct sim_rollback *rollback);
    /* The leader is about to expire a version before trash_keep has passed. */
    void (*expiring)(struct sim_run *run, void *state, const struct meta_early_expiry *expiry);

    /* The workload asked an operation; it was answered. Then its status, version, bytes and times are filled. If its
     * client went down, answered_at stays DFS_NEVER and `result`, the client's answer, is NULL. */
    void (*asked)(struct sim_run *run, void *state, const struct sim_operation *operation);
    void (*answered)(struct sim_run *run, void *state, const struct sim_operation *operation,
                     const struct dfs_client_result *result);

    bool hears_s3; /* these two are also called for S3 requests, with a gateway as `client` */

    /* A process of the operation `calls` has ended a system call, which `text` describes. */
    void (*called)(struct sim_run *run, void *state, struct sim_host *host, const char *text);

    /* Fault `index` of the scenario began to affect `host` (NULL: no single host), or ended. */
    void (*fault)(struct sim_run *run, void *state, size_t index, const struct sim_fault *fault, struct sim_host *host,
                  bool begins);

    /* Called again and again after `duration`: is there nothing left to wait for? Otherwise `why` names it. */
    bool (*at_rest)(struct sim_run *run, void *state, char *why, size_t room);

    /* Before the audit: the run is quiescent (settled), or its time is over. Disks and machines can be read. */
    void (*end)(struct sim_run *run, void *state, bool settled);

    /* After the audit: nothing will happen any more. */
    void (*finish)(struct sim_run *run, void *state);
};

#endif
