/* The key "s3": gateways, their limits and their workload. */
#include "sim/scenario/scenario_s3.h"

#include <string.h>

#define GATEWAYS_DEFAULT 2

#define ROW(key, key_type, member, low, high, usual, ...) \
    {.name = (key), \
     .type = (key_type), \
     .offset = offsetof(struct sim_s3_words, member), \
     .min = (low), \
     .max = (high), \
     .default_text = (usual), \
     __VA_ARGS__}
#define SEEN(member) .seen = DFS_KEY_SEEN_AT(struct sim_s3_words, member)

static const struct dfs_conf_key rows[] = {
    ROW("gateways", DFS_KEY_COUNT, gateways, 1, SIM_GATEWAYS_MAX, NULL,
        .help = "Number of gateways, named g1, g2 and so on (default: 2)."),
    {.name = "steps",
     .type = DFS_KEY_LIST,
     .flags = DFS_KEY_FIXED,
     .offset = offsetof(struct sim_s3_words, steps),
     .min = 1,
     .max = SIM_S3_STEPS_MAX,
     .items = &sim_s3_step_item,
     .grow = sim_s3_steps_grow,
     SIM_NOT_DRAWN("`vault_requests` draws the same requests"),
     .help = "Single requests for the bucket `steps`, which has versioning and object lock. With steps, `requests` and "
             "`programs` default to 0."},
    ROW("requests", DFS_KEY_COUNT, requests, 0, 10000, "100", SEEN(requests_seen), SIM_DRAWN(100, 20, 60),
        .help = "Number of random S3 operations during the scenario. Some, such as a multipart upload, consist of "
                "several requests."),
    ROW("site_requests", DFS_KEY_COUNT, site_requests, 0, 10000, "0", SIM_DRAWN(60, 60, 160),
        .help = "Number of requests for the bucket `site`, whose policy, lifecycle and CORS rules keep changing."),
    ROW("programs", DFS_KEY_COUNT, programs, 0, 10000, "30", SEEN(programs_seen), SIM_DRAWN(100, 10, 40),
        .help = "Number of programs that use the files of the bucket `shared`, if there are mounts."),
    ROW("size", DFS_KEY_SIZE, size, 0, SIM_S3_SIZE_MAX, "30KB", .flags = DFS_KEY_SPREAD, SIM_DRAWN(100, 0, 70000),
        .help = "Size of an object or part. If this is a range, each request picks a random size from the range."),
    ROW("flaws", DFS_KEY_SHARE, flaws_ppb, 0, 0, "0.2", SIM_DRAWN(50, 0, 400000000),
        .help = "Fraction of requests whose client stalls, disconnects, or sends a wrong digest or signature."),
    ROW("remove_key", DFS_KEY_DURATION, remove_key_ns, 1, 0, NULL, SIM_DRAWN(50, 1000 * SIM_MS, 8000 * SIM_MS),
        .help = "The time at which an operator removes one of the access keys (default: never)."),
    ROW("within", DFS_KEY_DURATION, within_ns, 1, 0, NULL, SIM_NOT_DRAWN("random clusters may be slow"),
        .help = "Before the first fault, a request without a flaw must end within this time (default: no limit)."),
    ROW("exchanges", DFS_KEY_COUNT, exchanges, 1, 1024, "64", SIM_DRAWN(15, 2, 8),
        .help = "Maximum number of concurrent requests in a gateway."),
    ROW("accounts", DFS_KEY_COUNT, accounts, 1, 64, "8", SIM_DRAWN(30, 1, 3),
        .help = "Maximum number of accounts with concurrent requests in a gateway."),
    ROW("piece", DFS_KEY_SIZE, piece_bytes, 1000, SIM_MB, "4KB", SIM_DRAWN(60, 1000, 16000),
        .help = "The buffer that each request gets without waiting."),
    ROW("small", DFS_KEY_SIZE, small_bytes, 1000, 8 * SIM_MB, "16KB", SIM_DRAWN(70, 1000, 40000),
        .help = "An upload up to this size is verified before any of it is stored."),
    ROW("download", DFS_KEY_SIZE, download_bytes, 1000, 8 * SIM_MB, "12KB", SIM_DRAWN(60, 1000, 40000),
        .help = "Read-ahead of a download."),
    ROW("spare_upload", DFS_KEY_SIZE, spare_upload_bytes, 0, 32 * SIM_MB, "0B", SIM_DRAWN(40, 0, 40000),
        .help = "What the buffer of a large upload has beyond the smallest possible size."),
    ROW("spare_buffer", DFS_KEY_SIZE, spare_buffer_bytes, 0, 0, "1GB", SIM_DRAWN(40, 0, 200000),
        .help = "What a gateway's buffers have in total beyond the smallest possible size."),
    ROW("part_min", DFS_KEY_SIZE, part_min_bytes, 16, 5 * SIM_MB, "2KB", SIM_DRAWN(50, 16, 8000),
        .help = "Minimum size of each part but the last."),
    ROW("silence", DFS_KEY_DURATION, silence_ns, 100 * SIM_MS, 60000 * SIM_MS, "4s",
        SIM_DRAWN(50, 1000 * SIM_MS, 8000 * SIM_MS), .help = "How long a gateway waits for a client or for a buffer."),
    ROW("key_check", DFS_KEY_DURATION, key_check_ns, 100 * SIM_MS, 60000 * SIM_MS, "8s",
        SIM_DRAWN(30, 1000 * SIM_MS, 5000 * SIM_MS),
        .help = "Interval at which a gateway looks up an access key again."),
    ROW("sweep", DFS_KEY_DURATION, sweep_ns, 100 * SIM_MS, 3600000 * SIM_MS, "5s",
        SIM_DRAWN(50, 1000 * SIM_MS, 8000 * SIM_MS), .help = "Interval at which a gateway looks for leftover parts."),
    ROW("upload_keep", DFS_KEY_DURATION, upload_keep_ns, 1000 * SIM_MS, 3600000 * SIM_MS, "6s",
        SIM_DRAWN(50, 2000 * SIM_MS, 10000 * SIM_MS),
        .help = "An unfinished multipart upload expires after this time."),
    ROW("setting_cache", DFS_KEY_DURATION, setting_ns, 100 * SIM_MS, 60000 * SIM_MS, "500ms",
        SIM_DRAWN(50, 100 * SIM_MS, 2000 * SIM_MS), .help = "How long a gateway caches a setting of a bucket."),
    ROW("day", DFS_KEY_DURATION, day_ns, 100 * SIM_MS, 86400000 * SIM_MS, "1s",
        SIM_DRAWN(50, 300 * SIM_MS, 2000 * SIM_MS), .help = "The length of a day in lifecycle rules."),
    ROW("vault_requests", DFS_KEY_COUNT, vault_requests, 0, 10000, "0", SIM_DRAWN(70, 60, 160),
        .help = "Number of operations on the bucket `vault`, which has versioning and object lock."),
};

static enum dfs_status check(struct dfs_key_reader *reader, const struct dfs_json_node *object, void *base)
{
    struct sim_s3_words *words = base;

    (void)reader;
    words->line = object->line;
    if (words->steps_count > 0 && !words->requests_seen)
        words->requests = 0;
    if (words->steps_count > 0 && !words->programs_seen)
        words->programs = 0;
    if (words->gateways == 0)
        words->gateways = GATEWAYS_DEFAULT;
    return DFS_OK;
}

const struct dfs_keytable sim_s3_table = {
    .name = "s3", SIM_ROWS(rows), .check = check, .help = "S3 gateways for the directory s3, and requests to them."};

int64_t sim_s3_last_time(const struct sim_s3_words *words)
{
    int64_t last_ns = words->remove_key_ns;

    for (const struct sim_s3_step *step = words->steps; step < words->steps + words->steps_count; step++) {
        const int64_t end_ns = step->repeat.until_seen ? step->repeat.until_ns : step->at_ns;

        if (end_ns > last_ns)
            last_ns = end_ns;
    }
    return last_ns;
}

/* Why this key would have no effect in the scenario, with the remedy. NULL: it has one. */
static const char *why_idle(const struct sim_scenario *scenario, const char *key)
{
    const struct sim_s3_words *words = &scenario->s3;

    if (strcmp(key, "programs") == 0 && words->programs > 0 && sim_scenario_mounts(scenario) == 0)
        return "programs need a mount; set \"mounts\" in \"cluster\"";
    if (strcmp(key, "flaws") == 0 && words->flaws_ppb > 0 && words->requests == 0)
        return "applies only to random requests; set \"requests\"";
    if (strcmp(key, "remove_key") != 0)
        return NULL;
    if (words->requests + words->site_requests == 0)
        return "only random requests use that access key; set \"requests\"";
    return words->remove_key_ns >= scenario->duration_ns ? SIM_S3_TOO_LATE : NULL;
}

enum dfs_status sim_s3_check(struct dfs_key_reader *reader, const struct dfs_json_node *object,
                             const struct sim_scenario *scenario)
{
    const struct dfs_json_node *node = dfs_json_get(reader->doc, object, "s3");
    const struct sim_s3_words *words = &scenario->s3;

    /* After a mistake in "s3", its own check has not run, and the steps may be incomplete. */
    if (node == NULL || words->line == 0)
        return DFS_OK;
    if (scenario->cluster.clients + words->gateways > SIM_CLIENTS_MAX)
        return dfs_key_refuse(reader, node, "a cluster has at most %d clients and gateways together", SIM_CLIENTS_MAX);
    if (words->steps_count == 0 && words->requests + words->site_requests + words->vault_requests == 0)
        return dfs_key_refuse(reader, node, "the gateways would get no request; set \"requests\" or \"steps\"");
    for (const struct dfs_json_node *at = dfs_json_first(reader->doc, node); at != NULL;
         at = dfs_json_next(reader->doc, at)) {
        if (why_idle(scenario, at->key) != NULL)
            return dfs_key_refuse(reader, at, "%s", why_idle(scenario, at->key));
    }
    if (words->steps_count == 0)
        return DFS_OK;
    return sim_s3_steps_check(reader, dfs_json_get(reader->doc, node, "steps"), scenario);
}

json_t *sim_s3_json(const struct sim_scenario *scenario, json_t *object)
{
    const struct sim_s3_words *words = &scenario->s3;

    for (size_t i = 0; i < sim_s3_table.count; i++) {
        if (why_idle(scenario, rows[i].name) != NULL)
            (void)json_object_del(object, rows[i].name);
    }
    if (words->steps_count > 0)
        (void)json_object_set_new(object, "steps", json_array());
    for (size_t i = 0; i < words->steps_count; i++)
        (void)json_array_append_new(json_object_get(object, "steps"), sim_s3_step_json(&words->steps[i]));
    return object;
}
