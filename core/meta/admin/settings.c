/*
 * settings.c - SETTINGS, SET_SETTING and MOUNT_DEFAULTS.
 */
#include "core/meta/access/audit.h"
#include "core/meta/admin/services.h"
#include "core/meta/admin/webhook.h"
#include "core/meta/admit/admit.h"
#include "core/meta/nodes/table.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/apply.h"
#include "core/meta/failover/discovery.h"
#include "core/meta/persist/seal.h"
#include "core/meta/failover/servers.h"
#include "core/meta/persist/settings.h"

#include <stdio.h>
#include <string.h>

struct meta_result meta_on_settings(struct dfs_meta *meta, struct meta_request *request,
                                    const struct dfs_m_settings *body)
{
    struct dfs_w_setting listed[DFS_META_SETTING_COUNT];

    (void)body;
    for (uint32_t i = 0; i < DFS_META_SETTING_COUNT; i++) {
        const struct meta_setting *setting = &meta->settings->at[i];

        listed[i] = (struct dfs_w_setting){dfs_text_of(meta_setting_name((enum dfs_meta_setting)i)), setting->value,
                                           setting->is_set, setting->file_value};
    }
    return meta_answer(meta, request,
                       &(struct dfs_m_settings_done){.settings = listed,
                                                     .settings_count = DFS_META_SETTING_COUNT,
                                                     .in_file = meta->config.in_file,
                                                     .backup_recipient = dfs_text_of(meta->settings->backup_recipient),
                                                     .webhook = dfs_text_of(meta->settings->webhook.url)});
}

struct meta_result meta_on_mount_defaults(struct dfs_meta *meta, struct meta_request *request,
                                          const struct dfs_m_mount_defaults *body)
{
    (void)body;
    return meta_answer(meta, request,
                       &(struct dfs_m_mount_defaults_done){.mode = (uint8_t)meta->config.mount_mode,
                                                           .features = meta->records->features,
                                                           .refuses_risks = meta->config.refuses_risks,
                                                           .writes_behind = meta->config.writes_behind});
}

/* NULL: all metadata servers could read sealed files. */
static const char *objection_to_sealing(const struct dfs_meta *meta)
{
    static const char none[] = "a metadata server has no data secret; add one with dfs cluster secret";

    if (meta->config.data_secrets_count == 0)
        return none;
    for (uint32_t i = 0; i < meta->servers->count; i++) {
        const struct meta_server *server = &meta->servers->at[i];

        if (dfs_id_equal(&server->id, &meta->config.node))
            continue;
        if (server->told.secret == 0)
            return none;
        if (!meta_seal_has(meta, server->told.secret))
            return "a standby has a data secret that the leader lacks; use the same secrets on all metadata servers";
    }
    return NULL;
}

static uint32_t count_data_servers(const struct dfs_meta *meta)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < meta->nodes->count; i++)
        count += !meta_node_at(meta, (uint16_t)i)->forgotten;
    return count;
}

/* NULL: the value is acceptable. */
static const char *objection(const struct dfs_meta *meta, enum dfs_meta_setting setting,
                             const struct dfs_m_set_setting *body)
{
    if (setting == DFS_META_SETTING_COUNT)
        return "this setting cannot be stored in the cluster; see dfs config list";
    if (body->is_set == 0)
        return NULL;
    if (body->value < meta->config.ranges[setting].min || body->value > meta->config.ranges[setting].max)
        return "the value is out of range; see dfs-meta --help-config";
    if (setting == DFS_META_SETTING_data_transport && DFS_TRANSPORT_TLS + body->value == DFS_TRANSPORT_SEALED)
        return objection_to_sealing(meta);
    if (setting == DFS_META_SETTING_replication && body->value > meta->config.replication &&
        body->value > count_data_servers(meta))
        return "the cluster has fewer data servers than that, so writes would fail; add data servers first";
    return NULL;
}

static void audit(struct dfs_meta *meta, const struct meta_peer *peer, enum dfs_meta_setting setting, uint64_t before)
{
    const struct meta_setting *now = &meta->settings->at[setting];
    char text[DFS_WORDS_BYTES_MAX];
    char values[2][DFS_META_VALUE_BYTES];

    meta->config.print_setting(setting, before, values[0]);
    meta->config.print_setting(setting, now->value, values[1]);
    (void)snprintf(text, sizeof text, "%s from %s to %s", meta_setting_name(setting), values[0], values[1]);
    meta_audit(meta, peer, now->is_set ? "setting changed" : "setting unset", text, strlen(text));
}

static bool names_recipient(const struct dfs_m_set_setting *body)
{
    return dfs_text_equal(body->name, dfs_text_of(DFS_BACKUP_RECIPIENT));
}

/* The client has checked the keys. Here they only have to be safe to print. */
static bool is_printable_lines(struct dfs_text text)
{
    for (uint32_t i = 0; i < text.count; i++)
        if (text.at[i] != '\n' && (text.at[i] < ' ' || text.at[i] > '~'))
            return false;
    return text.count > 0;
}

static struct meta_result set_recipient(struct dfs_meta *meta, const struct meta_request *request,
                                        const struct dfs_m_set_setting *body)
{
    struct dfs_w_value values[DFS_META_SETTING_COUNT];
    struct meta_r_settings record = meta_settings_record(meta->settings, values);
    const bool is_set = body->is_set != 0;
    char text[DFS_WORDS_BYTES_MAX];

    if (is_set && !is_printable_lines(body->text))
        return meta_status(DFS_REFUSED, "invalid " DFS_BACKUP_RECIPIENT ": expected public keys, one on each line");
    if (!is_set && record.backup_recipient.count > 0)
        meta_services_forget_nightly(meta);
    record.backup_recipient = is_set ? body->text : dfs_text_of("");
    meta_append_group(meta);
    meta_append(meta, META_RECORD_SETTINGS, &record);
    (void)snprintf(text, sizeof text, DFS_BACKUP_RECIPIENT "%s%.*s", is_set ? " to " : "",
                   (int)record.backup_recipient.count, record.backup_recipient.at);
    for (char *at = text; (at = strchr(at, '\n')) != NULL;)
        *at = ',';
    meta_audit(meta, request->peer, is_set ? "setting changed" : "setting unset", text, strlen(text));
    return (struct meta_result){.is_applied = true};
}

struct meta_intent meta_intent_set_setting(struct dfs_m_set_setting *body)
{
    return (struct meta_intent){.operation = &body->operation, .appends = META_APPENDS_ALWAYS, .is_admin = true};
}

struct meta_result meta_on_set_setting(struct dfs_meta *meta, struct meta_request *request,
                                       const struct dfs_m_set_setting *body)
{
    if (names_recipient(body))
        return set_recipient(meta, request, body);
    if (dfs_text_equal(body->name, dfs_text_of(DFS_WEBHOOK)))
        return meta_webhook_set(meta, request, body);
    const enum dfs_meta_setting setting = meta_setting_find(body->name);
    const char *why = objection(meta, setting, body);
    struct meta_settings next = *meta->settings;
    struct dfs_w_value values[DFS_META_SETTING_COUNT];

    if (why != NULL)
        return meta_status(DFS_REFUSED, why);
    const uint64_t before = next.at[setting].value;

    next.at[setting].is_set = body->is_set;
    next.at[setting].value = body->value;
    const struct meta_r_settings record = meta_settings_record(&next, values);

    meta_append_group(meta);
    meta_append(meta, META_RECORD_SETTINGS, &record);
    meta_discovery_on_append(meta);
    audit(meta, request->peer, setting, before);
    return (struct meta_result){.is_applied = true};
}
