#include "sim/operator/operator.h"

#include "core/base/mem.h"
#include "core/meta/journal/journal.h"
#include "net_sim/prf.h"
#include "sim/nemesis/heal.h"
#include "sim/nemesis/lasting.h"
#include "sim/nemesis/nemesis.h"
#include "sim/operator/activities.h"
#include "sim/operator/lifecycle.h"
#include "sim/operator/quotas.h"
#include "sim/replicas/copies.h"
#include "sim/world/settings.h"

struct sim_operator {
    struct sim_console console;
    struct sim_accounts *accounts;
    struct sim_succession *succession;
    struct sim_quota_race *race;
    struct sim_lifecycle *lifecycle;
    struct sim_snapshotter *snapshotter;
    struct sim_healer *healer;
    struct sim_service *service;
    struct sim_node joiner;
    bool loses_replies; /* now */
    uint64_t replies;
    bool has_finished;
};

static const struct dfs_client_token credentials = {.token = "", .user = "admin", .secret = "password-admin"};

/* The checker `status` judges the replies. */
static void poll_status(void *arg, struct sim_world *world)
{
    struct sim_console *console = arg;

    if (console->run->over)
        return;
    if (!console->is_busy)
        sim_console_send(console, DFS_CLIENT_HEALTH, NULL, 0);
    sim_world_call(world, sim_world_now(world) + (dfs_duration_ns)console->run->scenario->admin.status_ns, poll_status,
                   arg);
}

static void enable_features(void *arg, struct sim_world *world)
{
    struct sim_console *console = arg;
    struct dfs_m_features all = {.enable = DFS_FEATURES_ALWAYS};

    if (console->run->scenario->cluster.stream_pair)
        all.enable |= DFS_FEATURE_STREAM_PAIR;
    if (console->run->over)
        return;
    if (console->is_busy)
        sim_world_call(world, sim_world_now(world) + 10 * DFS_MILLISECONDS, enable_features, arg);
    else
        sim_console_send(console, DFS_CLIENT_FEATURES, &all, sizeof all);
}

static void on_begun(struct sim_run *run, void *state)
{
    const struct sim_operator_words *words = &run->scenario->admin;
    struct sim_console *console = state;

    sim_console_open(console, run, "console", 0);
    if (words->status_ns == 0 && words->features_ns == 0)
        return;
    sim_console_send(console, DFS_CLIENT_SET_TOKEN, &credentials, sizeof credentials);
    if (words->status_ns > 0)
        poll_status(console, run->world);
    if (words->features_ns > 0)
        sim_world_call(run->world, sim_run_world_time(run, (dfs_time_ns)words->features_ns), enable_features, console);
}

static void lose_reply(void *arg, const struct sim_message *message, struct sim_verdict *verdict)
{
    struct sim_operator *admin = arg;
    const struct sim_run *run = admin->console.run;

    if (admin->loses_replies && message->to != NULL && sim_cluster_is_meta(run->cluster, message->from) &&
        ((const struct sim_node *)sim_host_user(message->to))->role == DFS_ROLE_NONE)
        verdict->drop |= sim_below(sim_world_draw(run->world, "lost-replies", admin->replies++), DFS_SHARE_ONE) <
                         (uint64_t)run->scenario->admin.lost_replies_ppb;
}

struct sim_operator *sim_operator_new(struct sim_run *run)
{
    static const struct sim_hooks hooks = {.begun = on_begun};
    const struct sim_operator_words *words = &run->scenario->admin;
    struct sim_operator *admin = dfs_alloc_zero(sizeof *admin);

    if (words->status_ns > 0 || words->accounts_ns > 0 || words->features_ns > 0 || words->commands > 0 ||
        words->quotas > 0 || words->lifecycle + words->lifecycle_acls > 0 || words->reboots + words->outages > 0 ||
        words->resolve || words->shutdown)
        sim_run_listen(run, "operator", &hooks, &admin->console);
    if (words->lost_replies_ppb > 0)
        sim_world_observe(run->world, &(struct sim_observer){.arg = admin, .frame_sent = lose_reply});
    if (sim_scenario_hands_auth_over(run->scenario))
        admin->succession = sim_succession_new(run);
    if (words->accounts_ns > 0)
        admin->accounts = sim_accounts_new(run, admin->succession);
    if (words->lifecycle + words->lifecycle_acls > 0)
        admin->lifecycle = sim_lifecycle_new(run);
    if (words->snapshots_ns > 0)
        admin->snapshotter = sim_snapshotter_new(run);
    if (words->heal)
        admin->healer = sim_healer_new(run);
    return admin;
}

void sim_operator_free(struct sim_operator *admin)
{
    if (admin->accounts != NULL)
        sim_accounts_free(admin->accounts);
    dfs_free(admin->succession);
    sim_quota_race_free(admin->race);
    sim_lifecycle_free(admin->lifecycle);
    sim_snapshotter_free(admin->snapshotter);
    sim_healer_free(admin->healer);
    sim_service_free(admin->service);
    sim_console_close(&admin->console);
    dfs_free(admin);
}

/* Exact replies need upgraded metadata servers, and servers that are fault-free, or data servers that are down. */
static bool is_predictable(const struct sim_run *run)
{
    const struct sim_cluster *cluster = run->cluster;

    for (uint32_t i = 0; i < sim_hosts_count(sim_scenario_hosts(run->scenario)); i++) {
        const struct sim_node *node = sim_host_user(sim_run_host(run, i));
        const bool is_needed = node->role == DFS_ROLE_META || node == cluster->auth_primary;

        if (node->may_be_revoked)
            continue;
        if (node->role == DFS_ROLE_DATA && sim_copies_host(run, i - 2) != node->host)
            return false;
        /* A restored standby would end all sessions when it takes over. */
        if (node->role == DFS_ROLE_META &&
            sim_disk_find(sim_host_disk(node->host), SIM_NOW, META_RESTORED_NAME) != NULL)
            return false;
        if (node->role == DFS_ROLE_META && sim_node_is_previous(node))
            return false;
        if (node->role != DFS_ROLE_CLIENT && (is_needed || sim_host_is_up(node->host)) &&
            sim_nemesis_touches(run->nemesis, i, 0))
            return false;
    }
    for (size_t i = 0; i < cluster->values_count; i++) {
        const struct sim_range possible = sim_setting_range(cluster, cluster->values[i].setting, DFS_NEVER);

        if (possible.min != possible.max)
            return false;
    }
    /* After a failed load, the auth server waits for a reload. */
    return dfs_auth_serves(sim_host_machine(cluster->auth_primary->host)) &&
           !sim_nemesis_touches_metadata(run->nemesis, 0) && !sim_nemesis_was_outdated(run->nemesis, 0) &&
           !sim_lasting_has_quota(run, "admin");
}

static bool has_enough_servers(struct sim_run *run)
{
    struct sim_host_set active;

    if (!sim_unless_healed(run, sim_copies_active(run, &active) < run->cluster->options.settings.replication))
        return true;
    SIM_UNCHECKED(run, "operator", "the operator's final writes were skipped, because too few servers were active");
    return false;
}

void sim_operator_resolve(struct sim_operator *admin)
{
    struct sim_console *console = &admin->console;

    if (console->run == NULL || !console->run->scenario->admin.resolve)
        return;
    (void)sim_console_call(console, DFS_CLIENT_CLOSE, NULL, 0);
    (void)sim_console_call(console, DFS_CLIENT_SET_TOKEN, &credentials, sizeof credentials);
    sim_resolve_check(console);
}

bool sim_operator_finish(struct sim_operator *admin)
{
    struct sim_console *console = &admin->console;

    if (console->run == NULL)
        return false;
    struct sim_run *run = console->run;
    const struct sim_operator_words *words = &run->scenario->admin;
    const bool writes = words->quotas + words->commands + words->lifecycle + words->lifecycle_acls > 0;

    if (sim_unless_healed(run, !is_predictable(run))) {
        if (writes || words->status_ns > 0 || words->accounts_ns > 0 || words->shutdown)
            SIM_UNCHECKED(
                run, "operator",
                "the operator's final steps were skipped, because of a lasting fault or an unfinished upgrade");
        return false;
    }
    (void)sim_console_call(console, DFS_CLIENT_CLOSE, NULL, 0);
    (void)sim_console_call(console, DFS_CLIENT_SET_TOKEN, &credentials, sizeof credentials);
    admin->loses_replies = true;
    if (words->status_ns > 0)
        sim_reports_check(console);
    if (words->quotas > 0 && sim_unless_healed(run, sim_lasting_has_quota(run, NULL))) {
        SIM_UNCHECKED(run, "operator", "the operator's \"quotas\" were skipped, because of a lasting quota");
    } else if (words->quotas > 0 && has_enough_servers(run)) {
        sim_quotas_check(console, (uint32_t)words->quotas);
        admin->race = sim_quota_race_run(console);
    }
    if (words->commands > 0 && has_enough_servers(run))
        sim_commands_check(console, (uint32_t)words->commands);
    if (admin->accounts != NULL)
        sim_accounts_finish(admin->accounts);
    if (words->lifecycle + words->lifecycle_acls > 0 && has_enough_servers(run))
        sim_lifecycle_run(admin->lifecycle, console, (uint32_t)words->lifecycle, (uint32_t)words->lifecycle_acls);
    if (words->commands > 0 && words->snapshots_ns > 0)
        sim_catalog_check(console, (uint32_t)words->commands / 2);
    if (words->commands > 0)
        sim_trash_check(console, (uint32_t)words->commands);
    if (admin->accounts != NULL) {
        sim_access_check(console, &admin->joiner);
        (void)sim_console_call(console, DFS_CLIENT_SET_TOKEN, &credentials, sizeof credentials);
    }
    admin->loses_replies = false;
    admin->has_finished = true;
    return writes;
}

void sim_operator_heal(struct sim_operator *admin, struct sim_run *run)
{
    sim_healer_heal(admin->healer, run);
}

void sim_operator_fail_hosts(struct sim_operator *admin)
{
    const struct sim_run *run = admin->console.run;

    if (run != NULL && run->scenario->admin.reboots + run->scenario->admin.outages > 0)
        admin->service = sim_service_check(&admin->console);
}

void sim_operator_shut_down(struct sim_operator *admin)
{
    if (admin->has_finished && admin->console.run->scenario->admin.shutdown)
        sim_shutdown_check(&admin->console);
}

bool sim_operator_has_finished(const struct sim_operator *admin)
{
    return admin->has_finished;
}
