/*
 * settings.h - the settings that are stored in the cluster. They override the configuration file, in meta->config.
 *
 * Values are the numbers of core/conf/settings.h.
 */
#ifndef DFS_CORE_META_PERSIST_SETTINGS_H
#define DFS_CORE_META_PERSIST_SETTINGS_H

#include "core/env/cluster_map.h"
#include "core/meta/journal/record.h"
#include "core/meta/server/server.h"

/* See core/meta/admin/webhook.h. Only the first two fields are journaled. Times are fair time. */
struct meta_webhook {
    char url[DFS_WEBHOOK_BYTES_MAX + 1]; /* "": it is not set */
    uint64_t edition;
    dfs_time_ns heard_at; /* from any agent */
    struct dfs_id sender;
    dfs_time_ns lease_until;
    char failure[DFS_WORDS_BYTES_MAX + 1]; /* of the last attempt; "": none */
    uint64_t serial;
    char *ledger; /* NULL while `serial` is 0 */
};

struct meta_settings {
    struct meta_setting {
        bool is_set;
        uint64_t value; /* in effect */
        uint64_t file_value;
    } at[DFS_META_SETTING_COUNT];
    char backup_recipient[DFS_RECIPIENT_BYTES_MAX + 1]; /* "": it is not set */
    struct meta_webhook webhook;
    dfs_time_ns changed_at; /* while this server was running; 0: never */
};

void meta_settings_init(struct dfs_meta *meta);
void meta_settings_close(struct dfs_meta *meta);

const char *meta_setting_name(enum dfs_meta_setting setting);
/* DFS_META_SETTING_COUNT: there is none. */
enum dfs_meta_setting meta_setting_find(struct dfs_text name);

/* REFUSED: it has a setting of a newer build. BAD_REQUEST: a value is out of range. */
enum dfs_status meta_settings_apply(struct dfs_meta *meta, const struct meta_r_settings *record);
/* The record refers to `settings` and `room`. */
struct meta_r_settings meta_settings_record(const struct meta_settings *settings,
                                            struct dfs_w_value room[DFS_META_SETTING_COUNT]);

enum dfs_transport meta_settings_transport(const struct meta_settings *settings);

#endif
