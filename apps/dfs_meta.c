/* dfs-meta: the metadata server. */
#include "apps/common/control/local.h"
#include "apps/common/daemon/daemon.h"
#include "apps/common/release.h"
#include "core/setup/recommended.h"
#include "apps/common/status/page.h"
#include "core/setup/setup.h"
#include "net_real/etcd/log_etcd.h"

#include <commit.h>
#include <stdio.h>
#include <string.h>

static enum dfs_meta_move move_of(const char *word)
{
    if (word == NULL)
        return DFS_META_MOVE_NONE;
    if (strcmp(word, DFS_JOURNAL_RECOVER) == 0)
        return DFS_META_RECOVER;
    return strcmp(word, "etcd") == 0 ? DFS_META_MOVE_TO_SHARED : DFS_META_MOVE_TO_LOCAL;
}

/* The configuration file overrides a recommendation. */
static void recommend(const struct dfs_daemon_start *start, const struct dfs_recommendation *recommendation,
                      struct dfs_meta_config *config)
{
    int64_t value;

    const struct dfs_conf_key *row = dfs_recommended_setting(recommendation, &value);

    for (uint32_t i = 0; i < DFS_META_SETTING_COUNT; i++) {
        const enum dfs_setting position = dfs_setup_meta_position((enum dfs_meta_setting)i);

        if (row == &dfs_settings_table.rows[position] && !start->config->in_file[position])
            config->initial_settings[i] = (struct dfs_meta_initial){.is_set = true, .value = (uint64_t)value};
    }
}

static void *make(const struct dfs_daemon_start *start, const struct dfs_env *env)
{
    struct dfs_meta_config config = {.cluster = start->config->cluster,
                                     .node = start->config->node,
                                     .addr = start->addr,
                                     .http = start->http,
                                     .auth_http = start->auth_http,
                                     .shared_metrics = start->map.shares_metrics,
                                     .root = start->root,
                                     .auth = start->auth.addr,
                                     .auth_others = start->auth.others,
                                     .data_secrets_count = start->data_secrets.count,
                                     .lost_secrets_count = start->data_secrets.lost_count,
                                     .release = dfs_own_release(),
                                     .fresh_store = start->fresh_store};
    void *machine;

    dfs_status_site_configure(start->config_file);
    config.journal_move = move_of(start->move_journal);
    config.force = start->force;
    config.has_agent = strstr(start->config->journal_ca, CONTROL_ETCD_CA) != NULL;
    if (config.has_agent && config.journal_move == DFS_META_RECOVER)
        dfs_log(DFS_LOG_WARNING, "recovery",
                "this waits for etcd; if etcd cannot start, use dfs control recover instead");
    dfs_setup_meta(&start->config->settings, &config);
    dfs_config_name(start->config, config.name);
    config.initial_backup_recipient = start->backup_recipient;
    for (size_t i = 0; i < dfs_recommendations_count && start->recommended; i++)
        recommend(start, &dfs_recommendations[i], &config);
    for (uint32_t i = 0; i < DFS_META_SETTING_COUNT; i++)
        config.in_file |= (uint64_t)start->config->in_file[dfs_setup_meta_position((enum dfs_meta_setting)i)] << i;
    (void)snprintf(config.auth_name, sizeof config.auth_name, "%s", start->auth.name);
    (void)snprintf(config.issuer, sizeof config.issuer, "%s", start->config->issuer);
    memcpy(config.data_secrets, start->data_secrets.list, sizeof config.data_secrets);
    for (uint32_t i = 0; i < config.lost_secrets_count; i++)
        config.lost_secrets[i].number = start->data_secrets.lost[i];
    machine = dfs_meta_new(&config, env);
    dfs_wipe(&config, sizeof config);
    return machine;
}

static void meta_free(void *machine)
{
    dfs_meta_free(machine);
}

static dfs_time_ns step(void *machine, const struct dfs_event *event)
{
    return dfs_meta_step(machine, event);
}

static bool is_ready(const void *machine)
{
    return dfs_meta_is_ready(machine);
}

static enum dfs_status failure(const void *machine, const char **ret_words)
{
    return dfs_meta_failure(machine, ret_words);
}

static void metrics(const void *machine, dfs_daemon_emit emit, void *ctx)
{
    dfs_meta_metrics(machine, emit, ctx);
}

static enum dfs_status answered(const void *result, const char **ret_words)
{
    const struct dfs_meta_answer *answer = result;

    *ret_words = answer->words;
    return answer->status;
}

int main(int argc, char **argv)
{
    static const struct dfs_daemon_role role = {
        .role = DFS_ROLE_META,
        .program = "dfs-meta",
        .version = DFS_VERSION DFS_COMMIT,
        .about = "The metadata server stores the directory tree, places blocks and directs repairs.\n",
        .metric_prefix = "dfs_meta_",
        .journal = &dfs_log_etcd,
        .site = &dfs_status_site,
        .stop_command = DFS_META_STOP,
        .make = make,
        .free = meta_free,
        .step = step,
        .is_ready = is_ready,
        .has_store = is_ready,
        .failure = failure,
        .metrics = metrics,
        .answered = answered,
    };

    return dfs_daemon_main(&role, argc, argv);
}
