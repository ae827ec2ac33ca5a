#include "apps/cli/admin/survey.h"

#include "apps/cli/admin/setting_value.h"
#include "apps/cli/admin/servers.h"
#include "apps/common/address.h"
#include "core/conf/keytable.h"
#include "core/conf/words.h"
#include "core/meta/failover/servers.h"

#include <stdio.h>
#include <string.h>

struct reading {
    struct cli_survey *survey;
    uint32_t next; /* of a paginated request */
};

static json_t *place_json(struct dfs_text name, const struct dfs_addr *addr)
{
    char address[DFS_ADDRESS_TEXT_BYTES];

    dfs_address_print(addr, address);
    return json_pack("{s:o, s:s}", "name", name.count > 0 ? cli_json_text(&name) : json_string(""), "address", address);
}

static bool is_silent(const struct dfs_w_metadata_server *server)
{
    return server->silent_ms >= META_SERVER_SILENCE_NS / DFS_MILLISECONDS;
}

static void take_metadata(struct cli_survey *survey, const struct dfs_m_health_done *done)
{
    survey->is_streamed = done->metadata_roles_count > 0 && done->metadata_roles[0].value != DFS_STANDBY_OF_ETCD;
    for (uint32_t i = 0; i < done->metadata_count; i++) {
        if (is_silent(&done->metadata[i])) {
            survey->metadata_down++;
            continue;
        }
        json_t *place = place_json(i < done->metadata_names_count ? done->metadata_names[i].words : dfs_text_of(""),
                                   &done->metadata[i].addr);

        (void)json_array_insert_new(survey->metadata, done->metadata[i].leads ? 0 : json_array_size(survey->metadata),
                                    place);
    }
    /* Until the journal is shared, only the first control host's metadata server has the metadata. */
    if (done->metadata_count == 0 && done->control_hosts_count > 0)
        (void)json_array_append_new(survey->metadata,
                                    place_json(done->control_hosts[0].name, &done->control_hosts[0].meta));
}

static bool is_same_name(struct dfs_text a, struct dfs_text b)
{
    return a.count > 0 && a.count == b.count && memcmp(a.at, b.at, a.count) == 0;
}

static bool is_silent_host(const struct dfs_m_health_done *done, struct dfs_text name)
{
    for (uint32_t i = 0; i < done->metadata_count && i < done->metadata_names_count; i++) {
        if (is_same_name(done->metadata_names[i].words, name))
            return is_silent(&done->metadata[i]);
    }
    return false;
}

static json_t *member_json(const struct dfs_m_health_done *done, struct dfs_text name)
{
    for (uint32_t i = 0; i < done->control_hosts_count; i++) {
        const struct dfs_w_host *host = &done->control_hosts[i];

        if (is_same_name(host->name, name))
            return place_json(host->name, &host->etcd);
    }
    return json_pack("{s:o}", "name", name.count > 0 ? cli_json_text(&name) : json_string("etcd"));
}

static void take_etcd(struct cli_survey *survey, const struct dfs_m_health_done *done)
{
    for (uint32_t i = 0; i < done->engine_count; i++) {
        if (done->engine[i].failure.count > 0)
            survey->etcd_down++;
        else
            (void)json_array_append_new(survey->etcd, member_json(done, done->engine[i].name));
    }
    if (done->engine_count > 0)
        return;
    /* The leader has not probed etcd, so a member is taken to be down with its host's metadata server. */
    for (uint32_t i = 0; i < done->control_hosts_count; i++) {
        const struct dfs_w_host *host = &done->control_hosts[i];

        if (host->etcd.port != 0 && is_silent_host(done, host->name))
            survey->etcd_down++;
        else if (host->etcd.port != 0)
            (void)json_array_append_new(survey->etcd, place_json(host->name, &host->etcd));
    }
}

static void take_health(void *ctx, const struct dfs_client_result *result)
{
    const struct dfs_m_health_done *done = result->message;
    struct cli_survey *survey = ((struct reading *)ctx)->survey;

    if (result->status != DFS_OK || result->number != DFS_MSG_HEALTH_DONE)
        return;
    for (uint32_t i = 0; i < done->auth_count; i++)
        survey->auth_down += done->auth[i].failure.count > 0;
    survey->auth_servers = done->auth_count - survey->auth_down;
    survey->has_control_hosts = done->control_hosts_count > 0;
    survey->unsafe_blocks = done->under + done->misplaced;
    take_metadata(survey, done);
    if (done->metadata_count > 0)
        take_etcd(survey, done);
}

/* Skips the settings and values of newer releases. */
static void add_settings(struct cli_survey *survey, const struct dfs_w_setting *settings, uint32_t count)
{
    struct dfs_settings values;

    dfs_settings_init(&values);
    for (uint32_t i = 0; i < count; i++) {
        const struct dfs_conf_key *row =
            dfs_keytable_find(&dfs_settings_table, dfs_quote(settings[i].name.at, settings[i].name.count).text);

        if (row == NULL || !dfs_key_is_number(row) || !cli_setting_is_known(row, settings[i].value))
            continue;
        dfs_key_put(row, &values, (int64_t)settings[i].value);
        (void)json_object_update_new(
            survey->settings,
            dfs_keytable_export(&(struct dfs_keytable){.name = "one", .rows = row, .count = 1}, &values));
    }
}

static void take_settings(void *ctx, const struct dfs_client_result *result)
{
    const struct dfs_m_settings_done *done = result->message;

    if (result->status == DFS_OK && result->number == DFS_MSG_SETTINGS_DONE)
        add_settings(((struct reading *)ctx)->survey, done->settings, done->settings_count);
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

static void take_census(void *ctx, const struct dfs_client_result *result)
{
    const struct dfs_m_census_page *page = result->message;
    struct reading *reading = ctx;

    if (result->status != DFS_OK || result->number != DFS_MSG_CENSUS_PAGE)
        return;
    add_classes(reading->survey->classes, page->classes, page->classes_count);
    add_classes(reading->survey->coded, page->coded, page->coded_count);
    add_settings(reading->survey, page->settings, page->settings_count);
    reading->next = page->next;
}

static void take_domains(void *ctx, const struct dfs_client_result *result)
{
    const struct dfs_m_domains_page *page = result->message;
    struct reading *reading = ctx;

    if (result->status != DFS_OK || result->number != DFS_MSG_DOMAINS_PAGE)
        return;
    for (uint32_t i = 0; i < page->servers_count; i++) {
        const struct dfs_w_domain *domain = &page->servers[i];
        char id[DFS_ID_TEXT_BYTES];

        dfs_id_print(&domain->node, id);
        for (size_t k = 0; k < json_array_size(reading->survey->servers); k++) {
            json_t *server = json_array_get(reading->survey->servers, k);

            if (strcmp(cli_text_of(server, "node"), id) != 0)
                continue;
            if (domain->host.count > 0)
                (void)json_object_set_new(server, "host", cli_json_text(&domain->host));
            (void)json_object_set_new(server, "filesystem", cli_json_number(domain->filesystem));
        }
    }
    reading->next = page->next;
}

static enum dfs_status ask_pages(struct cli_session *session, const char *what, struct reading *reading)
{
    enum dfs_status rc;

    do {
        const struct dfs_m_domains from = {.next = reading->next};

        rc = cli_session_do(session, what, DFS_CLIENT_DOMAINS, &from, take_domains, reading);
    } while (rc == DFS_OK && reading->next != 0);
    if (rc != DFS_OK)
        return rc;
    do {
        const struct dfs_m_census from = {.next = reading->next};

        rc = cli_session_do(session, what, DFS_CLIENT_CENSUS, &from, take_census, reading);
    } while (rc == DFS_OK && reading->next != 0 && session->interrupts == 0);
    return rc == DFS_OK && session->interrupts > 0 ? cli_fail(what, DFS_ABORTED, "interrupted; nothing was written")
                                                   : rc;
}

enum dfs_status cli_survey_take(struct cli_session *session, const char *what, struct cli_survey *survey)
{
    struct reading reading = {.survey = survey};

    survey->settings = json_object();
    survey->metadata = json_array();
    survey->etcd = json_array();
    enum dfs_status rc = cli_session_do(session, what, DFS_CLIENT_HEALTH, NULL, take_health, &reading);

    if (rc == DFS_OK)
        rc = cli_servers_read(session, what, &survey->servers);
    if (rc == DFS_OK)
        rc = cli_session_do(session, what, DFS_CLIENT_SETTINGS, NULL, take_settings, &reading);
    if (rc == DFS_OK)
        rc = ask_pages(session, what, &reading);
    if (rc == DFS_DENIED)
        (void)fputs("dfs: cluster: only an administrator can write a scenario; log in as admin (dfs login)\n", stderr);
    return rc;
}

void cli_survey_close(struct cli_survey *survey)
{
    json_decref(survey->servers);
    json_decref(survey->settings);
    json_decref(survey->metadata);
    json_decref(survey->etcd);
}
