#include "core/setup/setup.h"

#include "core/conf/keytable.h"

#include <stdio.h>

/* The casts below are safe: settings are checked against their ranges when they are read, and none is negative. */

void dfs_setup_auth(const struct dfs_settings *settings, struct dfs_auth_config *config)
{
    config->token_lifetime_ns = (dfs_duration_ns)settings->token_lifetime_ns;
    config->token_leeway_ns = (dfs_duration_ns)settings->token_leeway_ns;
    config->request_timeout_ns = (dfs_duration_ns)settings->request_timeout_ns;
    config->login_lifetime_ns = (dfs_duration_ns)settings->login_lifetime_ns;
    config->follow_limit_ns = (dfs_duration_ns)settings->follow_limit_ns;
    config->scrypt_n = (uint64_t)settings->scrypt_n;
    config->login_rate = (uint32_t)settings->login_rate_per_minute;
    config->conns_max = (uint32_t)settings->conns_max;
    config->bounds = DFS_AUTH_BOUNDS;
}

enum dfs_setting dfs_setup_meta_position(enum dfs_meta_setting setting)
{
    static const enum dfs_setting positions[DFS_META_SETTING_COUNT] = {DFS_SETTING_AT_data_transport,
#define X(name, ...) DFS_SETTING_AT_##name,
                                                                       DFS_META_SETTINGS(X)
#undef X
    };

    return positions[setting];
}

static const struct dfs_conf_key *row_of(enum dfs_meta_setting setting)
{
    return &dfs_settings_table.rows[dfs_setup_meta_position(setting)];
}

static void print_setting(enum dfs_meta_setting setting, uint64_t value, char ret_text[DFS_META_VALUE_BYTES])
{
    (void)snprintf(ret_text, DFS_META_VALUE_BYTES, "%.*s", DFS_META_VALUE_BYTES - 1,
                   dfs_key_value_text(row_of(setting), (int64_t)value).text);
}

void dfs_setup_meta_ranges(struct dfs_meta_config *config, bool is_relaxed)
{
    for (uint32_t i = 0; i < DFS_META_SETTING_COUNT; i++) {
        int64_t min;
        int64_t max;

        dfs_key_range(row_of((enum dfs_meta_setting)i), is_relaxed, &min, &max);
        config->ranges[i] = (struct dfs_meta_range){(uint64_t)min, (uint64_t)max};
    }
    config->print_setting = print_setting;
}

void dfs_setup_meta(const struct dfs_settings *settings, struct dfs_meta_config *config)
{
    config->heartbeat_interval_ns = (dfs_duration_ns)settings->heartbeat_interval_ns;
    config->replication = (uint32_t)settings->replication;
    config->ack = (enum dfs_ack)(DFS_ACK_ALL + settings->ack);
    config->durability =
        settings->durability == DFS_SETTING_DURABILITY_ASYNC ? DFS_DURABILITY_ASYNC : DFS_DURABILITY_SYNC;
    config->block_min_bytes = (uint32_t)settings->block_min_bytes;
    config->block_max_bytes = (uint32_t)settings->block_max_bytes;
    config->blocks_spread = (uint32_t)settings->blocks_spread;
    config->upload_lease_ns = (dfs_duration_ns)settings->upload_lease_ns;
    config->trash_keep_ns = (dfs_duration_ns)settings->trash_keep_ns;
    /* Never below the lease of an upload, whose stored blocks belong to no file yet. */
    config->lost_keep_ns =
        (dfs_duration_ns)(settings->lost_keep_ns > settings->upload_lease_ns ? settings->lost_keep_ns
                                                                             : settings->upload_lease_ns);
    config->repair_grace_ns = (dfs_duration_ns)settings->repair_grace_ns;
    config->repair_per_source = (uint32_t)settings->repair_per_source;
    config->repair_per_target = (uint32_t)settings->repair_per_target;
    config->repair_total = (uint32_t)settings->repair_total;
    config->repair_bandwidth_bytes_per_s = (uint64_t)settings->repair_bandwidth_bytes_per_s;
    config->rebalance_bandwidth_bytes_per_s = (uint64_t)settings->rebalance_bandwidth_bytes_per_s;
    config->erasure_after_ns = (dfs_duration_ns)settings->erasure_after_ns;
    config->retention_max_ns = (dfs_duration_ns)settings->retention_max_ns;
    config->brake_share_ppb = (uint32_t)settings->brake_share_ppb;
    config->brake_nodes = (uint32_t)settings->brake_nodes;
    config->brake_release_intervals = (uint32_t)settings->brake_release_intervals;
    config->maintenance_ns = (dfs_duration_ns)settings->maintenance_ns;
    config->warmup_intervals = (uint32_t)settings->warmup_intervals;
    config->reserve_ppb = (uint32_t)settings->reserve_ppb;
    config->token_leeway_ns = (dfs_duration_ns)settings->token_leeway_ns;
    config->token_cache = (uint32_t)settings->token_cache;
    config->checkpoint_every_bytes = (uint64_t)settings->checkpoint_every_bytes;
    config->mount_mode = (enum dfs_mount_mode)settings->mount_mode;
    config->trash_yields = settings->trash_when_full != 0;
    config->refuses_risks = settings->risky_copies != 0;
    config->indexes_only_top = settings->snapshots_directory != 0;
    config->writes_behind = settings->write_behind != 0;
    config->acknowledged_checks = (uint32_t)settings->acknowledged_checks;
    config->shares_metrics = settings->metrics_access != 0;
    config->lead_timeout_ns = (dfs_duration_ns)settings->lead_timeout_ns;
    config->checkpoint_copies = (uint32_t)settings->checkpoint_copies;
    config->journal_room_bytes = (uint64_t)settings->journal_room_bytes;
    config->journal_batch = (uint32_t)settings->journal_batch;
    config->ring_weight_unit = (uint32_t)settings->ring_weight_unit;
    config->placement_page = (uint32_t)settings->placement_page;
    config->list_page = (uint32_t)settings->list_page;
    config->has_clear_bulk = settings->data_transport == DFS_SETTING_DATA_TRANSPORT_PLAIN;
    config->seals = settings->data_transport == DFS_SETTING_DATA_TRANSPORT_SEALED;
    config->remove_page = (uint32_t)settings->remove_page;
    config->conns_max = (uint32_t)settings->conns_max;
    config->request_timeout_ns = (dfs_duration_ns)settings->request_timeout_ns;
    config->connect_timeout_ns = (dfs_duration_ns)settings->connect_timeout_ns;
    config->pool_bytes = (uint64_t)settings->pool_bytes;
    config->key_lifetime_ns = (dfs_duration_ns)settings->key_lifetime_ns;
    config->packed_bytes_max = DFS_BLOCK_BYTES_MIN - 1;
    config->bounds = DFS_META_BOUNDS;
    dfs_setup_meta_ranges(config, false);
}

void dfs_setup_data(const struct dfs_settings *settings, struct dfs_data_config *config)
{
    config->reserve_ppb = (uint32_t)settings->reserve_ppb;
    config->frame_bytes = (uint32_t)settings->frame_bytes;
    config->scrub_interval_ns = (dfs_duration_ns)settings->scrub_interval_ns;
    config->token_leeway_ns = (dfs_duration_ns)settings->token_leeway_ns;
    config->token_cache = (uint32_t)settings->token_cache;
    config->conns_max = (uint32_t)settings->conns_max;
    config->pool_bytes = (uint64_t)settings->pool_bytes;
    config->hop_timeout_ns = (dfs_duration_ns)settings->hop_timeout_ns;
    config->request_timeout_ns = (dfs_duration_ns)settings->request_timeout_ns;
    config->connect_timeout_ns = (dfs_duration_ns)settings->connect_timeout_ns;
    config->inventory_page = (uint32_t)settings->inventory_page;
    config->events_page = (uint32_t)settings->events_page;
    config->packed_bytes_max = DFS_BLOCK_BYTES_MIN - 1;
    config->bounds = DFS_DATA_BOUNDS;
}

void dfs_setup_client(const struct dfs_settings *settings, struct dfs_client_config *config)
{
    config->parallel = (uint32_t)settings->parallel;
    config->frame_bytes = (uint32_t)settings->frame_bytes;
    config->pool_bytes = (uint64_t)settings->pool_bytes;
    config->request_timeout_ns = (dfs_duration_ns)settings->request_timeout_ns;
    config->connect_timeout_ns = (dfs_duration_ns)settings->connect_timeout_ns;
    config->hedge_after_ns = (dfs_duration_ns)settings->hedge_after_ns;
    /* Long enough for a few failed requests, an eviction and the new placement after it. */
    config->give_up_after_ns = 4 * (dfs_duration_ns)settings->request_timeout_ns;
    config->unsealed =
        settings->data_transport == DFS_SETTING_DATA_TRANSPORT_SEALED ? DFS_UNSEALED_WARN : DFS_UNSEALED_STORE;
    config->bounds = DFS_CLIENT_BOUNDS;
}
