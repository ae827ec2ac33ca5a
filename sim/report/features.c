#include "sim/report/features.h"

#include "core/wire/message.h"

static bool has_sparse_files(const struct sim_scenario *scenario)
{
    for (size_t i = 0; i < scenario->works_count; i++) {
        if (scenario->works[i].sparse)
            return true;
    }
    return false;
}

static bool sets_acls(const struct sim_scenario *scenario)
{
    return scenario->admin.lifecycle > 0 && scenario->admin.lifecycle_acls > 0;
}

/* The operator also holds some of them. */
static bool takes_snapshots(const struct sim_scenario *scenario)
{
    return scenario->admin.snapshots_ns > 0;
}

static bool fills_packs(const struct sim_scenario *scenario)
{
    return sim_scenario_has_packs(scenario) && scenario->works_count > 0;
}

static bool has_stream_pair(const struct sim_scenario *scenario)
{
    return scenario->cluster.metadata == 2 && scenario->cluster.stream_pair;
}

static bool has_stream(const struct sim_scenario *scenario)
{
    return scenario->cluster.metadata >= 3 || has_stream_pair(scenario);
}

static bool codes_blocks(const struct sim_scenario *scenario)
{
    for (size_t i = 0; i < scenario->faults_count; i++) {
        if (scenario->faults[i].kind == SIM_FAULT_STORAGE && scenario->faults[i].label == DFS_LABEL_CODED)
            return true;
    }
    return false;
}

static bool has_versions(const struct sim_scenario *scenario)
{
    return scenario->s3.gateways > 0 && (scenario->s3.vault_requests > 0 || scenario->s3.steps_count > 0);
}

/* Format 8 has the records of storage labels and of versioned buckets. */
static bool needs_format_8(const struct sim_scenario *scenario)
{
    return codes_blocks(scenario) || has_versions(scenario);
}

/* X(its bit or 0, the members of struct sim_feature) */
#define FEATURE_MAP(X) \
    X(DFS_FEATURE_EXTENTS, "extents", has_sparse_files, {"file.extents_committed"}, {"compaction"}) \
    X(DFS_FEATURE_ACLS, "acls", sets_acls, {"file.acl_set"}, {}) \
    X(DFS_FEATURE_SNAPSHOTS, "snapshots", takes_snapshots, {"snapshot.taken"}, {"snapshot"}) \
    X(DFS_FEATURE_FORMAT_7, "format7", takes_snapshots, {"snapshot.held"}, {}) \
    X(DFS_FEATURE_PACKS, "packs", fills_packs, {"pack.log_synced"}, {}) \
    X(DFS_FEATURE_FORMAT_8, "format8", needs_format_8, {"storage.label_changed", "version.bucket_configured"}, {}) \
    X(DFS_FEATURE_STREAM, "stream", has_stream, {"stream.committed"}, {"follower"}) \
    X(DFS_FEATURE_STREAM_PAIR, "stream_pair", has_stream_pair, {"stream.committed_by_pair"}, {}) \
    X(DFS_FEATURE_ERASURE, "erasure", codes_blocks, {"erasure.converted", "erasure.read", "erasure.shard_rebuilt"}, \
      {"conversion", "decoder"}) \
    X(0, "versioning", has_versions, {"version.added"}, {})

#define BIT(bit, ...) | (bit)
static_assert((0 FEATURE_MAP(BIT)) == DFS_FEATURES_ALL, "each feature of the product needs a row in FEATURE_MAP");

#define ROW(bit, ...) {__VA_ARGS__},
const struct sim_feature sim_features[] = {FEATURE_MAP(ROW){}};

static bool was_in_effect(const struct sim_feature *feature, const json_t *result)
{
    for (const char *const *mark = feature->marks; *mark != NULL; mark++) {
        if (json_object_get(json_object_get(result, "marks"), *mark) != NULL)
            return true;
    }
    return false;
}

void sim_features_print(FILE *out, const json_t *result)
{
    size_t count = 0;

    for (const struct sim_feature *feature = sim_features; feature->name != NULL; feature++) {
        if (was_in_effect(feature, result))
            (void)fprintf(out, "%s%s", count++ == 0 ? "  features     " : ", ", feature->name);
    }
    if (count > 0)
        (void)fputc('\n', out);
}
