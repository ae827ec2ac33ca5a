/*
 * cluster_settings: every leader runs with the last acknowledged value of each setting, or with one that was requested
 * since. Without one, its own configuration file applies, or a default that the cluster has stored.
 * Uploads get a replication that was configured, and no data secret that a metadata server lacks.
 */
#include "sim/checkers/checkers.h"
#include "sim/nemesis/nemesis.h"
#include "sim/scenario/new_defaults.h"
#include "sim/world/settings.h"
#include "sim/world/exemptions.h"

#include <stdio.h>

struct state {
    struct dfs_meta_config files[SIM_METADATA_MAX]; /* with which each process has started */
    bool is_checked;                                /* the present leader */
    bool has_new_secret;
    bool is_off; /* a violation was reported */
};

static struct dfs_meta_config *file_of(const struct sim_run *run, struct state *state, const struct sim_host *host)
{
    uint32_t index = 0;

    while (sim_cluster_meta_node(run->cluster, index)->host != host)
        index++;
    return &state->files[index];
}

static void on_host(struct sim_run *run, void *arg, struct sim_host *host, enum sim_host_change change)
{
    if (change != SIM_HOST_STARTED || !sim_cluster_is_meta(run->cluster, host))
        return;
    const struct sim_node *node = sim_cluster_node(run->cluster, host);
    struct dfs_meta_config *file = file_of(run, arg, host);

    *file = node->config.meta;
    if (node->has.protocol == DFS_PROTOCOL_PREVIOUS)
        sim_previous_defaults(file);
}

static void on_metadata(struct sim_run *run, void *arg, struct sim_host *host, enum sim_host_change change)
{
    (void)run, (void)host, (void)change;
    ((struct state *)arg)->is_checked = false;
}

static void on_fault(struct sim_run *run, void *arg, size_t index, const struct sim_fault *fault, struct sim_host *host,
                     bool begins)
{
    struct state *state = arg;

    (void)run, (void)index, (void)host, (void)begins;
    state->is_checked = false;
    state->has_new_secret |= fault->kind == SIM_FAULT_ADD_SECRET;
}

static uint64_t member_of(const struct dfs_meta_config *config, enum dfs_setting setting)
{
#define X(name, member, offset) [DFS_SETTING_AT_##name] = (uint64_t)config->member,
    const uint64_t members[DFS_SETTING_COUNT] = {
        [DFS_SETTING_AT_data_transport] = 2u * config->seals + config->has_clear_bulk, DFS_META_SETTINGS(X)};
#undef X

    return members[setting];
}

/* A stored value must have the effect that it would have in a configuration file. */
static uint64_t effect_of(const struct sim_cluster *cluster, const struct sim_setting_value *value)
{
    struct dfs_settings settings = cluster->options.settings;
    struct dfs_meta_config config = {0};

    dfs_key_put(&dfs_settings_table.rows[value->setting], &settings, value->value);
    dfs_setup_meta(&settings, &config);
    return member_of(&config, value->setting);
}

static bool is_possible(const struct sim_cluster *cluster, enum dfs_setting setting, uint64_t found, uint64_t of_file,
                        dfs_time_ns since)
{
    bool was_requested = false;

    for (size_t i = 0; i < cluster->values_count; i++) {
        const struct sim_setting_value *value = &cluster->values[i];

        if (value->setting != setting || value->until < since)
            continue;
        if (found == (value->is_set ? effect_of(cluster, value) : of_file))
            return true;
        was_requested = true;
    }
    return !was_requested && found == of_file;
}

/* The checker `migration` judges when a default has to be stored. */
static bool may_have_value(const struct sim_cluster *cluster, enum dfs_setting setting, uint64_t found,
                           uint64_t of_file, dfs_time_ns since)
{
    const struct dfs_conf_key *row = &dfs_settings_table.rows[setting];

    if (is_possible(cluster, setting, found, of_file, since))
        return true;
    for (size_t i = 0; i < SIM_NEW_DEFAULTS_COUNT; i++) {
        if (row != sim_new_default_row(i) || (cluster->stored_defaults & sim_new_default_bit(i)) == 0)
            continue;
        struct dfs_settings defaults;

        dfs_settings_init(&defaults);
        const struct sim_setting_value stored = {.setting = setting, .value = dfs_key_get(row, &defaults)};

        return is_possible(cluster, setting, found, effect_of(cluster, &stored), since);
    }
    return false;
}

static void after_step(struct sim_run *run, void *arg, struct sim_host *host, const struct dfs_event *event,
                       dfs_time_ns deadline)
{
    struct state *state = arg;

    (void)event, (void)deadline;
    if (state->is_checked || host != sim_cluster_meta_host(run->cluster) || !dfs_meta_is_ready(sim_host_machine(host)))
        return;
    state->is_checked = true;
    for (enum dfs_setting setting = 0; setting < DFS_SETTING_COUNT && !state->is_off; setting++) {
        const uint64_t found = member_of(dfs_meta_config_of(sim_host_machine(host)), setting);
        const uint64_t of_file = member_of(file_of(run, state, host), setting);

        if (may_have_value(run->cluster, setting, found, of_file, DFS_NEVER) ||
            SIM_EXEMPT(run, SETTINGS_JOURNAL_REPLACED,
                       sim_nemesis_was_outdated(run->nemesis, 0) &&
                           may_have_value(run->cluster, setting, found, of_file, 0)))
            continue;
        sim_run_violation(run, "cluster_settings", host, "the leader does not use the configured value of %s",
                          dfs_settings_table.rows[setting].name);
        state->is_off = true;
    }
}

static void on_plan(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct state *state = arg;
    const bool may_differ = !state->is_off && (state->has_new_secret || run->cluster->values_count > 0);
    const struct dfs_m_put_plan *plan = may_differ ? sim_seen_body(run, seen) : NULL;

    (void)when;
    if (plan == NULL)
        return;
    /* A repeated PUT_OPEN gets the plan of the first one. */
    const struct sim_range replication = sim_setting_range(run->cluster, DFS_SETTING_AT_replication, 0);
    const uint32_t secret = plan->secret & DFS_DATA_SECRET_MAX;

    /* A rewrite keeps what an operator has given the file. */
    if (plan->copies_wanted < replication.min ||
        (plan->copies_wanted > replication.max && plan->copies_wanted > run->cluster->replicated.most))
        sim_run_violation(run, "cluster_settings", seen->message->from,
                          "planned an upload with %u replicas, which was never configured", plan->copies_wanted);
    for (uint32_t i = 0; i < sim_cluster_metas(run->cluster); i++) {
        const struct sim_node *node = sim_cluster_meta_node(run->cluster, i);

        if (sim_host_lives(node->host) > 0 && !node->may_be_revoked && node->config.meta.data_secrets_count < secret)
            sim_run_violation(run, "cluster_settings", seen->message->from,
                              "sealed a file with data secret %u, which %s lacks", secret, sim_host_name(node->host));
    }
}

static bool at_rest(struct sim_run *run, void *arg, char *why, size_t room)
{
    (void)arg;
    if (!sim_nemesis_is_commanding(run->nemesis) || sim_nemesis_touches_metadata(run->nemesis, 0) ||
        sim_nemesis_touches(run->nemesis, 0, 0))
        return true;
    (void)snprintf(why, room, "an operator's command has no reply");
    return false;
}

static const struct sim_message_hook messages[] = {{DFS_MSG_PUT_PLAN, SIM_SENT | SIM_BLIND, on_plan}};

const struct sim_checker sim_checker_cluster_settings = {.name = "cluster_settings",
                                                         .state_bytes = sizeof(struct state),
                                                         .hooks = {.messages = messages,
                                                                   .messages_count = 1,
                                                                   .steps = 1u << DFS_ROLE_META,
                                                                   .after_step = after_step,
                                                                   .host_changed = on_host,
                                                                   .metadata_changed = on_metadata,
                                                                   .fault = on_fault,
                                                                   .at_rest = at_rest}};
