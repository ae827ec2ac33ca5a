#include "sim/workload/outages.h"

#include "core/base/minmax.h"
#include "core/files/files_internal.h"
#include "sim/nemesis/nemesis.h"
#include "sim/world/listen.h"

#include <string.h>

/* The metadata server learns the free space from heartbeats. */
#define REPORT_INTERVALS 2

/* The last one in this life of a mount. */
struct refusal {
    dfs_time_ns at;             /* 0: none */
    uint64_t least_trash_bytes; /* that the mount has been told of since */
    bool has_new_trash;         /* it has also been told of more, which may yield to a write */
};

struct sim_outages {
    struct refusal refusals[SIM_CLIENTS_MAX];
    uint32_t sessions_wanted; /* lapsed ones that were ended because somebody needed what they held */
};

/* Pauses ----------------------------------------------------------------------------------------------------------- */

static bool are_clients(const struct sim_host_refs *hosts)
{
    for (uint32_t i = 0; i < hosts->count; i++) {
        if (hosts->refs[i].kind != SIM_HOST_CLIENT && hosts->refs[i].kind != SIM_HOST_ALL_CLIENTS)
            return false;
    }
    return hosts->count > 0;
}

static void note_other_fault(void *arg, const struct sim_begun_fault *begun)
{
    const struct sim_fault *fault = begun->fault;
    const bool isolates = fault->kind == SIM_FAULT_PARTITION && fault->groups_count == 2 && !fault->one_way &&
                          are_clients(&fault->groups[0]);

    *(bool *)arg |= !isolates && !(fault->kind == SIM_FAULT_PAUSE && are_clients(&fault->hosts));
}

static bool has_only_calls(const struct sim_work *work)
{
    for (unsigned kind = 0; kind < SIM_OP_COUNT && work->is_mix; kind++) {
        if (kind != SIM_OP_CALLS && work->weights[kind] > 0)
            return false;
    }
    return work->is_mix || work->kind == SIM_OP_CALLS;
}

bool sim_outages_only_paused(const struct sim_run *run, const struct sim_outages *outages, uint32_t client)
{
    const struct dfs_files *files =
        client < run->cluster->options.mounts ? sim_host_machine(run->cluster->clients[client].host) : NULL;
    bool has_other_cause = client < run->cluster->options.mounts && outages->sessions_wanted > 0;

    sim_nemesis_each(run->nemesis, note_other_fault, &has_other_cause);
    for (size_t i = 0; i < run->scenario->works_count; i++)
        has_other_cause |= !has_only_calls(&run->scenario->works[i]);
    return files != NULL && dfs_files_is_hard(files) && !has_other_cause;
}

/* A full cluster --------------------------------------------------------------------------------------------------- */

struct fullness {
    dfs_time_ns now;
    dfs_time_ns since; /* DFS_NEVER: some data server has free space */
};

static void note_full(void *arg, const struct sim_begun_fault *begun)
{
    const struct sim_fault *fault = begun->fault;
    struct fullness *full = arg;

    if (fault->kind == SIM_FAULT_DISK_FULL && !fault->inodes && fault->free_bytes == 0 && !fault->in_turn_seen &&
        fault->hosts.count > 0 && fault->hosts.refs[0].kind == SIM_HOST_ALL_DATA &&
        full->now < begun->at + (dfs_time_ns)fault->for_ns)
        full->since = dfs_time_min(full->since, begun->at);
}

bool sim_outages_must_refuse(const struct sim_run *run, const struct sim_outages *outages, uint32_t client,
                             dfs_time_ns began)
{
    const dfs_duration_ns report_ns =
        REPORT_INTERVALS * (dfs_duration_ns)run->cluster->options.settings.heartbeat_interval_ns;
    struct fullness full = {.now = sim_run_time(run), .since = DFS_NEVER};
    const bool may_lack_room = client < run->cluster->options.mounts && !outages->refusals[client].has_new_trash;
    const dfs_time_ns refused_at = may_lack_room ? outages->refusals[client].at : 0;

    if (refused_at == 0 || refused_at >= began || full.now - refused_at >= DFS_CLIENT_FULL_NS / 2 ||
        full.now >= (dfs_time_ns)run->scenario->duration_ns)
        return false;
    sim_nemesis_each(run->nemesis, note_full, &full);
    return dfs_time_add(full.since, report_ns) < refused_at;
}

/* NULL: the host is no mount of the scenario. */
static struct refusal *refusal_of(const struct sim_run *run, struct sim_outages *outages, const struct sim_host *host)
{
    for (uint32_t i = 0; i < run->cluster->options.mounts; i++) {
        if (run->cluster->clients[i].host == host)
            return &outages->refusals[i];
    }
    return NULL;
}

static void on_trace(struct sim_run *run, void *state, struct sim_host *host, const struct dfs_trace *trace)
{
    struct sim_outages *outages = state;

    outages->sessions_wanted += strcmp(trace->text, "meta_session") == 0 && strcmp(trace->text4, "wanted") == 0;
    if (strcmp(trace->text, "put") != 0 || strcmp(trace->text3, "FAILED") != 0 || strcmp(trace->text4, "NO_SPACE") != 0)
        return;
    struct refusal *refusal = refusal_of(run, outages, host);

    if (refusal != NULL)
        *refusal = (struct refusal){.at = sim_run_time(run), .least_trash_bytes = UINT64_MAX};
}

static void on_space(struct sim_run *run, void *state, const struct sim_seen *seen, unsigned when)
{
    struct refusal *refusal = refusal_of(run, state, seen->message->to);
    const struct dfs_m_space_done *done = seen->body;

    (void)when;
    if (refusal == NULL || done == NULL)
        return;
    refusal->least_trash_bytes = dfs_min(refusal->least_trash_bytes, done->trash.bytes);
    refusal->has_new_trash |= done->trash.yields != 0 && done->trash.bytes > refusal->least_trash_bytes;
}

static void on_host_changed(struct sim_run *run, void *state, struct sim_host *host, enum sim_host_change change)
{
    struct refusal *refusal = refusal_of(run, state, host);

    (void)change;
    if (refusal != NULL)
        refusal->at = 0;
}

struct sim_outages *sim_outages_watch(struct sim_run *run)
{
    static const struct sim_message_hook messages[] = {{DFS_MSG_SPACE_DONE, SIM_DELIVERED, on_space}};
    static const struct sim_hooks hooks = {.messages = messages,
                                           .messages_count = 1,
                                           .traces = 1u << DFS_TRACE_STATE,
                                           .traces_of = 1u << DFS_ROLE_CLIENT | 1u << DFS_ROLE_META,
                                           .trace = on_trace,
                                           .host_changed = on_host_changed};

    return sim_listeners_add_owned(run, "outages", &hooks, sizeof(struct sim_outages));
}
