/*
 * successors: a mount ends the session of its dead predecessor before it asks for a lock, but never a live session.
 */
#include "core/files/files_internal.h"
#include "core/meta/sessions/session.h"
#include "sim/checkers/checkers.h"
#include "sim/nemesis/nemesis.h"
#include "sim/replicas/copies.h"

#include <stdio.h>
#include <string.h>

/* What the manual promises, less a margin for clocks that drift. */
#define SILENCE_NS (4 * DFS_SECONDS)
#define FAILOVER_SILENCE_NS (12 * DFS_SECONDS)

#define PROMPT_NS (100 * DFS_MILLISECONDS)

struct state {
    uint64_t wanted;                       /* the session that the last SESSION_RECLAIM has named; 0: none */
    dfs_time_ns heard_at[SIM_CLIENTS_MAX]; /* when a RENEW or SESSION_OPEN of each mount last arrived */
};

static const struct meta_session *find(const struct sim_run *run, uint64_t id)
{
    const struct dfs_meta *meta = sim_cluster_meta(run->cluster);

    return meta != NULL && dfs_meta_is_ready(meta) ? meta_sessions_find(meta->sessions, id) : NULL;
}

static void on_heard(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    (void)when;
    for (uint32_t i = 0; i < run->cluster->options.mounts; i++) {
        if (run->cluster->clients[i].host == seen->message->from)
            ((struct state *)arg)->heard_at[i] = sim_world_now(run->world);
    }
}

static void on_reclaim(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_session_reclaim *body = seen->body;

    (void)run, (void)when;
    if (body != NULL)
        ((struct state *)arg)->wanted = body->session;
}

static void on_trace(struct sim_run *run, void *arg, struct sim_host *host, const struct dfs_trace *trace)
{
    const struct state *state = arg;

    if (state->wanted == 0 || strcmp(trace->text, "meta_session") != 0 || strcmp(trace->text4, "session_reclaim") != 0)
        return;
    const dfs_time_ns leads_since = sim_copies_metadata_since(run);

    for (uint32_t i = 0; i < run->cluster->options.mounts; i++) {
        struct sim_host *mount = run->cluster->clients[i].host;
        const struct dfs_files *files = sim_host_machine(mount);

        if (files == NULL || files->session.id != state->wanted)
            continue;
        if (sim_host_mono(mount) - files->session.alive_at < SILENCE_NS ||
            (state->heard_at[i] < leads_since && sim_world_now(run->world) - leads_since < FAILOVER_SILENCE_NS))
            sim_run_violation(run, "successors", host, "a clone has ended the session of %s, which is alive",
                              sim_host_name(mount));
    }
}

static void note_other_fault(void *arg, const struct sim_begun_fault *begun)
{
    const struct sim_fault *fault = begun->fault;

    *(bool *)arg |= fault->kind != SIM_FAULT_CRASH;
    for (uint32_t i = 0; i < fault->hosts.count; i++)
        *(bool *)arg |= !sim_host_ref_is_client(fault->hosts.refs[i]);
}

/* A RENEW that arrives late makes a dead mount look alive. */
static bool must_reclaim(const struct sim_run *run)
{
    const struct sim_network *network = &run->scenario->network;
    bool has_other_fault = false;

    sim_nemesis_each(run->nemesis, note_other_fault, &has_other_fault);
    return !has_other_fault && network->latency.high <= (int64_t)PROMPT_NS && network->loss_ppb == 0 &&
           network->bandwidth_bytes_per_s == 0;
}

static void on_lock(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct sim_node *node = sim_host_user(seen->message->from);
    const struct dfs_m_lock *body = seen->body;

    (void)arg, (void)when;
    if (body == NULL || node->role != DFS_ROLE_CLIENT || !node->is_mount)
        return;
    const struct meta_session *dead = find(run, node->config.files.predecessor);

    if (dead != NULL && dead->id != body->session && dead->locked_files > 0 && must_reclaim(run))
        sim_run_violation(run, "successors", node->host,
                          "the mount asks for a lock while its dead predecessor still holds locks");
}

static bool at_rest(struct sim_run *run, void *arg, char *why, size_t room)
{
    (void)arg;
    for (uint32_t i = 0; i < run->cluster->options.mounts; i++) {
        const struct sim_node *node = &run->cluster->clients[i];
        const struct dfs_files *files = sim_host_machine(node->host);

        if (files != NULL && (node->replacement != NULL || files->nodes.undecoded != NULL) &&
            !sim_host_is_paused(node->host)) {
            (void)snprintf(why, room, "the mount of %s is being replaced", sim_host_name(node->host));
            return false;
        }
    }
    return true;
}

static const struct sim_message_hook messages[] = {
    {.number = DFS_MSG_RENEW, .when = SIM_DELIVERED | SIM_BLIND, .seen = on_heard},
    {.number = DFS_MSG_SESSION_OPEN, .when = SIM_DELIVERED | SIM_BLIND, .seen = on_heard},
    {.number = DFS_MSG_SESSION_RECLAIM, .when = SIM_DELIVERED, .seen = on_reclaim},
    {.number = DFS_MSG_LOCK, .when = SIM_SENT, .seen = on_lock},
};

const struct sim_checker sim_checker_successors = {.name = "successors",
                                                   .state_bytes = sizeof(struct state),
                                                   .hooks = {.messages = messages,
                                                             .messages_count = sizeof messages / sizeof messages[0],
                                                             .traces = 1u << DFS_TRACE_STATE,
                                                             .traces_of = 1u << DFS_ROLE_META,
                                                             .trace = on_trace,
                                                             .at_rest = at_rest}};
