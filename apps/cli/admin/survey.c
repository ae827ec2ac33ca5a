#include "apps/cli/admin/survey.h"

#include "apps/cli/admin/setting_value.h"
#include "core/conf/keytable.h"
#include "core/meta/failover/servers.h"

#include <stdio.h>

static void add_place(struct cli_places *places, struct cli_place place, bool is_first)
{
    places->at = dfs_grow_array(places->at, places->count, sizeof place);
    size_t at = places->count++;

    for (; is_first && at > 0; at--)
        places->at[at] = places->at[at - 1];
    places->at[at] = place;
}

static bool is_silent(const struct dfs_w_metadata_server *server)
{
    return server->silent_ms >= META_SERVER_SILENCE_NS / DFS_MILLISECONDS;
}

static void add_metadata(struct cli_survey *survey, const struct dfs_m_health_done *done)
{
    survey->is_streamed = done->metadata_roles_count > 0 && done->metadata_roles[0].value != DFS_STANDBY_OF_ETCD;
    for (uint32_t i = 0; i < done->metadata_count; i++) {
        struct cli_place place = {"", &done->metadata[i].addr};

        if (i < done->metadata_names_count)
            place.name = done->metadata_names[i].words.at;
        if (is_silent(&done->metadata[i]))
            survey->metadata_down++;
        else
            add_place(&survey->metadata, place, done->metadata[i].leads != 0);
    }
    /* Until the journal is shared, only the first control host's metadata server has the metadata. */
    if (done->metadata_count == 0 && done->control_hosts_count > 0)
        add_place(&survey->metadata, (struct cli_place){done->control_hosts[0].name.at, &done->control_hosts[0].meta},
                  false);
}

static bool is_same_name(struct dfs_text a, struct dfs_text b)
{
    return a.count > 0 && dfs_text_equal(a, b);
}

static bool is_silent_host(const struct dfs_m_health_done *done, struct dfs_text name)
{
    for (uint32_t i = 0; i < done->metadata_count && i < done->metadata_names_count; i++) {
        if (is_same_name(done->metadata_names[i].words, name))
            return is_silent(&done->metadata[i]);
    }
    return false;
}

static struct cli_place member_of(const struct dfs_m_health_done *done, struct dfs_text name)
{
    for (uint32_t i = 0; i < done->control_hosts_count; i++) {
        const struct dfs_w_host *host = &done->control_hosts[i];

        if (is_same_name(host->name, name))
            return (struct cli_place){host->name.at, &host->etcd};
    }
    return (struct cli_place){.name = name.count > 0 ? name.at : "etcd"};
}

static void add_etcd(struct cli_survey *survey, const struct dfs_m_health_done *done)
{
    for (uint32_t i = 0; i < done->engine_count; i++) {
        if (done->engine[i].failure.count > 0)
            survey->etcd_down++;
        else
            add_place(&survey->etcd, member_of(done, done->engine[i].name), false);
    }
    if (done->engine_count > 0)
        return;
    /* The leader has not probed etcd, so a member is taken to be down with its host's metadata server. */
    for (uint32_t i = 0; i < done->control_hosts_count; i++) {
        const struct dfs_w_host *host = &done->control_hosts[i];

        if (host->etcd.port != 0 && is_silent_host(done, host->name))
            survey->etcd_down++;
        else if (host->etcd.port != 0)
            add_place(&survey->etcd, (struct cli_place){host->name.at, &host->etcd}, false);
    }
}

static void add_health(struct cli_survey *survey, const struct dfs_m_health_done *done)
{
    for (uint32_t i = 0; i < done->auth_count; i++)
        survey->auth_down += done->auth[i].failure.count > 0;
    survey->auth_servers = done->auth_count - survey->auth_down;
    survey->has_control_hosts = done->control_hosts_count > 0;
    survey->unsafe_blocks = done->under + done->misplaced;
    add_metadata(survey, done);
    if (done->metadata_count > 0)
        add_etcd(survey, done);
}

/* Skips the settings and values of newer releases. */
static void add_settings(struct cli_survey *survey, const struct dfs_w_setting *settings, uint32_t count)
{
    struct dfs_settings values;

    dfs_settings_init(&values);
    for (uint32_t i = 0; i < count; i++) {
        const struct dfs_conf_key *row = dfs_keytable_find(&dfs_settings_table, settings[i].name.at);

        if (row == nullptr || !dfs_key_is_number(row) || !cli_setting_is_known(row, settings[i].value))
            continue;
        dfs_key_put(row, &values, (int64_t)settings[i].value);
        (void)json_object_update_new(
            survey->settings,
            dfs_keytable_export(&(struct dfs_keytable){.name = "one", .rows = row, .count = 1}, &values));
    }
}

static void add_classes(struct dfs_w_file_class *sums, const struct dfs_w_file_class *classes, uint32_t count)
{
    for (const struct dfs_w_file_class *more = classes; more < classes + count; more++) {
        struct dfs_w_file_class *sum = &sums[(more->replicas - 1) * DFS_CENSUS_SIZES + more->size];

        sum->replicas = more->replicas;
        sum->files += more->files;
        sum->blocks += more->blocks;
        sum->bytes += more->bytes;
    }
}

static enum dfs_status read_domains(struct cli_session *session, const char *what, struct cli_survey *survey)
{
    DFS_OWNED struct dfs_m_domains_page *page = nullptr;
    struct dfs_m_domains from = {};

    do {
        const enum dfs_status status = cli_call_domains(session, what, &from, &page);

        if (status != DFS_OK)
            return status;
        cli_domains_add(&survey->domains, page->servers, page->servers_count);
        from.next = page->next;
    } while (from.next != 0);
    return DFS_OK;
}

static enum dfs_status read_census(struct cli_session *session, const char *what, struct cli_survey *survey)
{
    DFS_OWNED struct dfs_m_census_page *page = nullptr;
    struct dfs_m_census from = {};

    do {
        const enum dfs_status status = cli_call_census(session, what, &from, &page);

        if (status != DFS_OK)
            return status;
        if (session->interrupts > 0)
            return cli_fail(what, DFS_ABORTED, "interrupted; nothing was written");
        add_classes(survey->classes, page->classes, page->classes_count);
        add_classes(survey->coded, page->coded, page->coded_count);
        add_settings(survey, page->settings, page->settings_count);
        from.next = page->next;
    } while (from.next != 0);
    return DFS_OK;
}

enum dfs_status cli_survey_take(struct cli_session *session, const char *what, struct cli_survey *survey)
{
    DFS_OWNED struct dfs_m_settings_done *done = nullptr;
    enum dfs_status status = cli_call_health(session, what, nullptr, &survey->health);

    survey->settings = json_object();
    if (status == DFS_OK)
        status = cli_servers_fetch(session, what, &survey->servers);
    if (status == DFS_OK)
        status = cli_call_settings(session, what, nullptr, &done);
    if (status == DFS_OK) {
        add_health(survey, survey->health);
        add_settings(survey, done->settings, done->settings_count);
        status = read_domains(session, what, survey);
    }
    if (status == DFS_OK)
        status = read_census(session, what, survey);
    if (status == DFS_DENIED)
        (void)fputs("dfs: cluster: only an administrator can write a scenario; log in as admin (dfs login)\n", stderr);
    return status;
}

void cli_survey_close(struct cli_survey *survey)
{
    dfs_free(survey->health);
    cli_servers_close(&survey->servers);
    cli_domains_close(&survey->domains);
    json_decref(survey->settings);
    dfs_free(survey->metadata.at);
    dfs_free(survey->etcd.at);
}
