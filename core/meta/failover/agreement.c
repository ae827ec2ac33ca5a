#include "core/meta/failover/agreement.h"

#include "core/base/cursor.h"
#include "core/base/hash.h"
#include "core/meta/failover/allowance.h"

#include <stdio.h>
#include <string.h>

#define PRINT_BYTES 2

/* X(name, value). Servers of different releases compare by position: add new ones at the end. */
#define SHARED_SETTINGS(X) \
    X(data_transport, 2 * config->seals + config->has_clear_bulk) \
    X(data_secrets, secrets_sum(config)) \
    X(replication, config->replication) \
    X(ack, config->ack) \
    X(durability, config->durability) \
    X(trash_keep, config->trash_keep_ns) \
    X(lost_keep, config->lost_keep_ns) \
    X(upload_lease, config->upload_lease_ns) \
    X(block_min, config->block_min_bytes) \
    X(block_max, config->block_max_bytes) \
    X(blocks_spread, config->blocks_spread) \
    X(heartbeat_interval, config->heartbeat_interval_ns) \
    X(maintenance, config->maintenance_ns) \
    X(warmup, config->warmup_intervals) \
    X(ring_weight_unit, config->ring_weight_unit) \
    X(reserve, config->reserve_ppb) \
    X(repair_grace, config->repair_grace_ns) \
    X(repair_per_source, config->repair_per_source) \
    X(repair_per_target, config->repair_per_target) \
    X(repair_total, config->repair_total) \
    X(repair_bandwidth, config->repair_bandwidth_bytes_per_s) \
    X(rebalance_bandwidth, config->rebalance_bandwidth_bytes_per_s) \
    X(brake_share, config->brake_share_ppb) \
    X(brake_nodes, config->brake_nodes) \
    X(brake_release, config->brake_release_intervals) \
    X(token_leeway, config->token_leeway_ns) \
    X(key_lifetime, config->key_lifetime_ns) \
    X(lead_timeout, config->lead_timeout_ns) \
    X(checkpoint_copies, config->checkpoint_copies) \
    X(journal_room, meta_allowance_make(config->journal_room_bytes).least_bytes) /* 512MiB was the default */ \
    X(mount_mode, config->mount_mode) \
    X(metrics_access, config->shares_metrics) \
    X(trash_when_full, config->trash_yields) \
    X(risky_copies, config->refuses_risks) \
    X(snapshots_directory, config->indexes_only_top) \
    X(write_behind, config->writes_behind) \
    X(acknowledged_checks, config->acknowledged_checks) \
    X(erasure_after, config->erasure_after_ns) \
    X(retention_max, config->retention_max_ns)

static const char *const names[] = {
#define X(name, value) #name,
    SHARED_SETTINGS(X)
#undef X
};
#define SETTINGS (sizeof names / sizeof names[0])
static_assert(SETTINGS <= META_TOLD_SETTINGS_BYTES / PRINT_BYTES,
              "META_TOLD_SETTINGS_BYTES is too small for the number of settings");

/* In any order. The names are no secret: the journal has them too. */
static uint64_t secrets_sum(const struct dfs_meta_config *config)
{
    uint64_t sum = 0;

    for (uint32_t i = 0; i < config->data_secrets_count; i++)
        sum += config->data_secrets[i].name;
    return sum;
}

/* Never 0, which stands for "not known". */
static uint64_t print_of(uint64_t value)
{
    uint8_t bytes[8];
    struct dfs_wr w = dfs_wr_make(bytes, sizeof bytes);

    dfs_wr_be(&w, value, sizeof bytes);
    return 1 + dfs_hash64(0, bytes, sizeof bytes) % UINT16_MAX;
}

void meta_agreement_print(const struct dfs_meta_config *config, uint8_t ret_prints[META_TOLD_SETTINGS_BYTES])
{
    struct dfs_wr w = dfs_wr_make(ret_prints, META_TOLD_SETTINGS_BYTES);

    memset(ret_prints, 0, META_TOLD_SETTINGS_BYTES);
#define X(name, value) dfs_wr_be(&w, print_of((uint64_t)(value)), PRINT_BYTES);
    SHARED_SETTINGS(X)
#undef X
}

void meta_agreement_omit(uint8_t prints[META_TOLD_SETTINGS_BYTES], const char *name)
{
    for (size_t i = 0; i < SETTINGS; i++) {
        if (strcmp(names[i], name) == 0)
            memset(prints + i * PRINT_BYTES, 0, PRINT_BYTES);
    }
}

bool meta_agreement_differs(const struct dfs_meta_config *config, const uint8_t prints[META_TOLD_SETTINGS_BYTES],
                            char ret_names[META_AGREEMENT_NAMES_BYTES])
{
    uint8_t own[META_TOLD_SETTINGS_BYTES] = {0};
    struct dfs_rd ours = dfs_rd_make(own, sizeof own);
    struct dfs_rd theirs = dfs_rd_make(prints, META_TOLD_SETTINGS_BYTES);
    size_t count = 0;

    meta_agreement_print(config, own);
    for (size_t i = 0; i < SETTINGS; i++) {
        const uint64_t our = dfs_rd_be(&ours, PRINT_BYTES);
        const uint64_t their = dfs_rd_be(&theirs, PRINT_BYTES);

        if (their == 0 || their == our)
            continue;
        if (count + strlen(names[i]) + sizeof ", , ..." > META_AGREEMENT_NAMES_BYTES) {
            (void)snprintf(ret_names + count, META_AGREEMENT_NAMES_BYTES - count, ", ...");
            break;
        }
        count += (size_t)snprintf(ret_names + count, META_AGREEMENT_NAMES_BYTES - count, "%s%s", count > 0 ? ", " : "",
                                  names[i]);
    }
    return count > 0;
}
