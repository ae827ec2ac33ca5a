#include "core/meta/persist/settings.h"

#include "core/base/mem.h"
#include "core/meta/persist/trash.h"

#include <string.h>

#define PLAIN (DFS_TRANSPORT_PLAIN - DFS_TRANSPORT_TLS)
#define SEALED (DFS_TRANSPORT_SEALED - DFS_TRANSPORT_TLS)

static_assert(DFS_META_SETTING_COUNT <= 64, "in_file has one bit for each setting");

static const char *const names[DFS_META_SETTING_COUNT] = {"data_transport",
#define X(name, ...) #name,
                                                          DFS_META_SETTINGS(X)
#undef X
};

void meta_settings_init(struct dfs_meta *meta)
{
    const struct dfs_meta_config *config = &meta->config;

    meta->settings = dfs_alloc_zero(sizeof *meta->settings);
    struct meta_setting *at = meta->settings->at;

    at[DFS_META_SETTING_data_transport].value = config->seals ? SEALED : config->has_clear_bulk ? PLAIN : 0;
#define X(name, member, offset) at[DFS_META_SETTING_##name].value = (uint64_t)config->member - (offset);
    DFS_META_SETTINGS(X)
#undef X
    for (uint32_t i = 0; i < DFS_META_SETTING_COUNT; i++)
        at[i].file_value = at[i].value;
}

void meta_settings_close(struct dfs_meta *meta)
{
    if (meta->settings != NULL)
        dfs_free(meta->settings->webhook.ledger);
    dfs_free(meta->settings);
    meta->settings = NULL;
}

const char *meta_setting_name(enum dfs_meta_setting setting)
{
    return names[setting];
}

enum dfs_meta_setting meta_setting_find(struct dfs_text name)
{
    uint32_t i = 0;

    while (i < DFS_META_SETTING_COUNT && !dfs_text_equal(name, dfs_text_of(names[i])))
        i++;
    return (enum dfs_meta_setting)i;
}

static void configure(struct dfs_meta *meta)
{
    struct dfs_meta_config *config = &meta->config;
    const struct meta_setting *at = meta->settings->at;
    const dfs_duration_ns trash_keep_ns = config->trash_keep_ns;

    config->seals = at[DFS_META_SETTING_data_transport].value == SEALED;
    config->has_clear_bulk = at[DFS_META_SETTING_data_transport].value == PLAIN;
#define X(name, member, offset) config->member = (typeof(config->member))(at[DFS_META_SETTING_##name].value + (offset));
    DFS_META_SETTINGS(X)
#undef X
    /* The blocks of an open upload belong to no file yet. */
    config->lost_keep_ns = dfs_time_max(config->lost_keep_ns, config->upload_lease_ns);
    meta->reports->settings_changed(meta);
    if (meta->phase == META_BOOTING)
        return;
    meta->settings->changed_at = meta->now;
    if (config->trash_keep_ns != trash_keep_ns)
        meta_trash_keep_changed(meta, trash_keep_ns);
}

/* `text` may be the present one. */
static void keep_text(char *room, struct dfs_text text)
{
    if (text.count > 0)
        memmove(room, text.at, text.count);
    room[text.count] = '\0';
}

enum dfs_status meta_settings_apply(struct dfs_meta *meta, const struct meta_r_settings *record)
{
    struct meta_setting *at = meta->settings->at;

    for (uint32_t i = 0; i < DFS_META_SETTING_COUNT; i++) {
        at[i].is_set = false;
        at[i].value = at[i].file_value;
    }
    for (uint32_t i = 0; i < record->values_count; i++) {
        const enum dfs_meta_setting setting = meta_setting_find(record->values[i].name);
        const uint64_t value = record->values[i].value;

        if (setting == DFS_META_SETTING_COUNT)
            return DFS_REFUSED;
        if (value < meta->config.ranges[setting].min || value > meta->config.ranges[setting].max)
            return DFS_BAD_REQUEST;
        at[setting].is_set = true;
        at[setting].value = value;
    }
    keep_text(meta->settings->backup_recipient, record->backup_recipient);
    keep_text(meta->settings->webhook.url, record->webhook);
    meta->settings->webhook.edition = record->webhook_edition;
    configure(meta);
    return DFS_OK;
}

struct meta_r_settings meta_settings_record(const struct meta_settings *settings,
                                            struct dfs_w_value room[DFS_META_SETTING_COUNT])
{
    struct meta_r_settings record = {.values = room,
                                     .backup_recipient = dfs_text_of(settings->backup_recipient),
                                     .webhook = dfs_text_of(settings->webhook.url),
                                     .webhook_edition = settings->webhook.edition};

    for (uint32_t i = 0; i < DFS_META_SETTING_COUNT; i++)
        if (settings->at[i].is_set)
            room[record.values_count++] = (struct dfs_w_value){dfs_text_of(names[i]), settings->at[i].value};
    return record;
}

enum dfs_transport meta_settings_transport(const struct meta_settings *settings)
{
    const struct meta_setting *setting = &settings->at[DFS_META_SETTING_data_transport];

    return setting->is_set ? (enum dfs_transport)(DFS_TRANSPORT_TLS + setting->value) : DFS_TRANSPORT_UNSET;
}
