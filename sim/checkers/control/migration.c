/*
 * migration: a cluster of an earlier release becomes one of this release by itself, and never returns.
 *
 *   1. A leader of this release serves only with all of DFS_FEATURES_ALWAYS. Once it has replied to anything, every
 *      later leader has them too, whatever its release.
 *   2. From then on, a leader of the previous release finds the new defaults stored, so they do not revert.
 *   3. A setting that every configuration file names is not stored. The checker cluster_settings judges the values.
 *   4. ACLs and the newest format never begin while a metadata server runs the previous release. They do begin once
 *      none does.
 *   5. With three servers, the journal then ends on the stream.
 */
#include "core/meta/journal/lead.h"
#include "core/meta/persist/apply.h"
#include "core/meta/persist/settings.h"
#include "core/setup/setup.h"
#include "sim/checkers/checkers.h"
#include "sim/nemesis/nemesis.h"
#include "sim/scenario/new_defaults.h"
#include "sim/world/settings.h"

#include <stdio.h>

#define CHECKER "migration"

/* For rules 4 and 5: the servers report to each other, and a standby catches up. */
#define COMPLETION_NS (60 * DFS_SECONDS)

#define STREAM_SERVERS_MIN 3

struct state {
    bool is_promised;             /* a leader of this release has replied */
    bool is_complete;             /* a server has applied the newest format */
    dfs_time_ns pending_since;    /* rule 4 or 5 is due; 0: neither is */
    struct sim_host_set reported; /* the metadata servers that etcd has listed */
};

static bool has_features(const struct dfs_meta *meta, uint32_t features)
{
    return (meta->records->features & features) == features;
}

/* NULL: there is none. One that is down stays listed. One that joins later may not have reported yet. */
static const struct sim_node *listed_previous(const struct sim_run *run)
{
    for (uint32_t i = 0; i < sim_cluster_metas(run->cluster); i++) {
        const struct sim_node *node = sim_cluster_meta_node(run->cluster, i);

        if (sim_node_is_previous(node) && !node->may_be_revoked && node->has.joins_ns == 0)
            return node;
    }
    return NULL;
}

static bool was_requested(const struct sim_cluster *cluster, enum dfs_meta_setting setting)
{
    for (size_t i = 0; i < cluster->values_count; i++) {
        if (cluster->values[i].setting == dfs_setup_meta_position(setting))
            return true;
    }
    return false;
}

static bool is_in_any_file(struct sim_cluster *cluster, uint64_t bit)
{
    for (uint32_t i = 0; i < sim_cluster_metas(cluster); i++) {
        if ((sim_cluster_meta_node(cluster, i)->config.meta.in_file & bit) != 0)
            return true;
    }
    return false;
}

static void check_settings(struct sim_run *run, const struct sim_node *leader, bool is_migrated)
{
    const struct dfs_meta *meta = sim_host_machine(leader->host);

    for (size_t i = 0; i < SIM_NEW_DEFAULTS_COUNT; i++) {
        const bool is_stored = meta->settings->at[sim_new_default(i)].is_set;
        const char *name = sim_new_default_row(i)->name;

        if (was_requested(run->cluster, sim_new_default(i)))
            continue;
        if (is_stored && (run->cluster->stored_defaults & sim_new_default_bit(i)) == 0)
            sim_run_violation(run, CHECKER, leader->host,
                              "%s is stored in the cluster, although nobody has set it there", name);
        if (!is_stored && is_migrated && sim_node_is_previous(leader) &&
            !is_in_any_file(run->cluster, sim_new_default_bit(i)))
            sim_run_violation(run, CHECKER, leader->host,
                              "%s has reverted to its previous default after a failover to the previous release", name);
    }
}

static void on_log(struct sim_run *run, void *arg, const struct sim_log_event *event)
{
    (void)run;
    if (event->op->verb == DFS_LOG_TELL && event->status == DFS_OK)
        sim_host_set_add(&((struct state *)arg)->reported, sim_host_index(event->host));
}

static void check_completion(struct sim_run *run, struct state *state, const struct sim_node *node)
{
    const struct dfs_meta *meta = sim_host_machine(node->host);
    const bool has_format = meta->records->least_reader == META_FORMAT;
    const bool has_new_acls =
        has_features(meta, DFS_FEATURE_ACLS) && (run->cluster->options.features & DFS_FEATURE_ACLS) == 0;
    const struct sim_node *previous = listed_previous(run);

    /* No leader can know a new server that is still fetching its first checkpoint. */
    if (previous != NULL && (has_format || has_new_acls) &&
        sim_host_set_has(&state->reported, sim_host_index(previous->host)))
        sim_run_violation(run, CHECKER, node->host, "%s, although %s runs the previous release",
                          has_format ? "the journal has the newest format" : "ACLs have begun",
                          sim_host_name(previous->host));
    state->is_complete = has_format;
}

static void after_step(struct sim_run *run, void *arg, struct sim_host *host, const struct dfs_event *event,
                       dfs_time_ns deadline)
{
    const struct dfs_meta *meta = sim_host_machine(host);
    const struct sim_node *node = sim_host_user(host);
    struct state *state = arg;

    (void)event, (void)deadline;
    if (!dfs_meta_is_ready(meta))
        return;
    if (!sim_node_is_previous(node) && !has_features(meta, DFS_FEATURES_ALWAYS))
        sim_run_violation(run, CHECKER, host, "the leader serves a journal that it has not migrated");
    if (!run->cluster->options.is_migrated || run->scenario->script[0] != '\0' ||
        host != sim_cluster_meta_host(run->cluster))
        return;
    /* An older journal is migrated again, by the next leader of this release. */
    const bool is_migrated = state->is_promised && !sim_nemesis_was_outdated(run->nemesis, 0);

    if (SIM_MARK(run, FAILOVER_TO_PREVIOUS, is_migrated && sim_node_is_previous(node)) &&
        !has_features(meta, DFS_FEATURES_ALWAYS))
        sim_run_violation(run, CHECKER, host, "the journal has lost the migration, on which a leader's replies relied");
    check_settings(run, node, is_migrated);
    if (!state->is_complete)
        check_completion(run, state, node);
}

static void on_reply(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    struct state *state = arg;

    (void)when;
    if (!state->is_promised && !seen->message->injected && sim_checker_role(run, seen->message->from) == DFS_ROLE_META)
        state->is_promised = !sim_node_is_previous(sim_host_user(seen->message->from));
}

/* What rules 4 and 5 still wait for. NULL: nothing, or a fault or an old server explains it. */
static const char *pending(const struct sim_run *run)
{
    const struct dfs_meta *leader = sim_cluster_meta(run->cluster);
    uint32_t servers = 0;

    if (leader == NULL || !dfs_meta_is_ready(leader) || run->scenario->script[0] != '\0' ||
        sim_nemesis_touches_metadata(run->nemesis, 0))
        return NULL;
    for (uint32_t i = 0; i < sim_cluster_metas(run->cluster); i++) {
        const struct sim_node *node = sim_cluster_meta_node(run->cluster, i);

        if (sim_node_is_previous(node) || sim_nemesis_touches(run->nemesis, sim_run_host_number(run, node->host), 0))
            return NULL;
        servers += !node->may_be_revoked;
    }
    if (leader->records->least_reader != META_FORMAT)
        return "the journal lacks the newest format";
    if (!has_features(leader, DFS_FEATURE_ACLS))
        return "ACLs have not begun";
    if (servers >= STREAM_SERVERS_MIN && !meta_lead_streams(leader->lead))
        return "the journal is still in etcd";
    return NULL;
}

static bool at_rest(struct sim_run *run, void *arg, char *why, size_t room)
{
    struct state *state = arg;
    const char *what = pending(run);

    if (what == NULL) {
        state->pending_since = 0;
        return true;
    }
    if (state->pending_since == 0)
        state->pending_since = sim_world_now(run->world);
    if (sim_world_now(run->world) - state->pending_since >= COMPLETION_NS)
        sim_run_violation(run, CHECKER, sim_cluster_meta_host(run->cluster),
                          "%s, although all metadata servers have run this release for a minute", what);
    (void)snprintf(why, room, "%s", what);
    return false;
}

static const struct sim_message_hook messages[] = {
    {DFS_MSG_JOINED, SIM_SENT | SIM_BLIND, on_reply},   {DFS_MSG_PUT_PLAN, SIM_SENT | SIM_BLIND, on_reply},
    {DFS_MSG_PUT_DONE, SIM_SENT | SIM_BLIND, on_reply}, {DFS_MSG_GET_PLAN, SIM_SENT | SIM_BLIND, on_reply},
    {DFS_MSG_LOOKED, SIM_SENT | SIM_BLIND, on_reply},   {DFS_MSG_MADE, SIM_SENT | SIM_BLIND, on_reply},
};

const struct sim_checker sim_checker_migration = {.name = CHECKER,
                                                  .state_bytes = sizeof(struct state),
                                                  .hooks = {.messages = messages,
                                                            .messages_count = sizeof messages / sizeof messages[0],
                                                            .steps = 1u << DFS_ROLE_META,
                                                            .after_step = after_step,
                                                            .log_happened = on_log,
                                                            .at_rest = at_rest}};
