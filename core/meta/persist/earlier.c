#include "core/meta/persist/earlier.h"

#include "core/env/marks.h"
#include "core/meta/journal/lead.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/apply.h"
#include "core/meta/persist/settings.h"
#include "core/wire/previous.h"

uint32_t meta_earlier_own_format(const struct dfs_meta *meta)
{
    return dfs_peer_is_previous(meta->config.protocol_cap) ? META_FORMAT_PREVIOUS : META_FORMAT;
}

bool meta_earlier_is_pending(const struct dfs_meta *meta)
{
    return meta->records->least_reader < meta_earlier_own_format(meta);
}

static bool has_new_default(enum dfs_meta_setting setting)
{
    return setting == DFS_META_SETTING_mount_mode || setting == DFS_META_SETTING_ack ||
           setting == DFS_META_SETTING_risky_copies || setting == DFS_META_SETTING_trash_when_full;
}

bool meta_earlier_default_differs(const struct dfs_meta *meta, enum dfs_meta_setting setting)
{
    const bool is_chosen = meta->settings->at[setting].is_set || (meta->config.in_file >> setting & 1) != 0;

    return meta_earlier_is_pending(meta) && has_new_default(setting) && !is_chosen;
}

static void add_features(struct dfs_meta *meta, uint32_t features)
{
    if ((features & ~meta->records->features) != 0)
        meta_append(meta, META_RECORD_FEATURES, &(struct meta_r_features){meta->records->features | features});
}

static void store_new_defaults(struct dfs_meta *meta)
{
    struct meta_settings next = *meta->settings;
    struct dfs_w_value values[DFS_META_SETTING_COUNT];
    bool has_changed = false;

    for (uint32_t i = 0; i < DFS_META_SETTING_COUNT; i++) {
        if (meta_earlier_default_differs(meta, (enum dfs_meta_setting)i))
            has_changed = next.at[i].is_set = true;
    }
    const struct meta_r_settings record = meta_settings_record(&next, values);

    if (has_changed)
        meta_append(meta, META_RECORD_SETTINGS, &record);
}

void meta_earlier_migrate(struct dfs_meta *meta, bool is_new_cluster)
{
    const uint32_t initial = is_new_cluster ? meta->config.initial_features : 0;

    if (dfs_peer_is_previous(meta->config.protocol_cap)) {
        add_features(meta, initial);
        return;
    }
    add_features(meta, DFS_FEATURES_ALWAYS | (initial & DFS_FEATURE_STREAM_PAIR));
    if (!meta_earlier_is_pending(meta))
        return;
    if (!is_new_cluster)
        DFS_MARK(&meta->env, UPGRADE_MIGRATED);
    if (is_new_cluster || meta_lead_is_alone(meta->lead))
        meta_earlier_finish(meta);
    else
        store_new_defaults(meta);
}

void meta_earlier_finish(struct dfs_meta *meta)
{
    meta_append(meta, META_RECORD_FORMAT, &(struct meta_r_format){.format = META_FORMAT, .least_reader = META_FORMAT});
    add_features(meta, DFS_FEATURE_ACLS);
}

bool meta_earlier_precedes_stream(const struct dfs_meta *meta)
{
    return (meta->records->features & DFS_FEATURE_STREAM) == 0;
}
