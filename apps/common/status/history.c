#include "apps/common/status/history.h"

enum metric {
    READY,
    EPOCH,
    WRITTEN,
    GRANTED,
    COPIED,
    UPLOADS,
    READS,
    CHANGES,
    PUT_MS,
    PUT_COUNT,
    CHANGE_MS,
    CHANGE_COUNT,
    READ_MS,
    READ_COUNT,
    METRICS,
    SECONDS = METRICS
};
static_assert(METRICS == DFS_HISTORY_METRICS, "a sample holds every metric");

static const char *const names[METRICS] = {
    [READY] = "dfs_meta_ready",
    [EPOCH] = "dfs_meta_epoch",
    [WRITTEN] = "dfs_meta_committed_bytes_total",
    [GRANTED] = "dfs_meta_granted_bytes_total",
    [COPIED] = "dfs_meta_copied_bytes_total",
    [UPLOADS] = "dfs_meta_commits_total",
    [READS] = "dfs_meta_reads_total",
    [CHANGES] = "dfs_meta_changes_total",
    [PUT_MS] = "dfs_meta_answer_ms_sum{operation=\"put\"}",
    [PUT_COUNT] = "dfs_meta_answer_ms_count{operation=\"put\"}",
    [CHANGE_MS] = "dfs_meta_answer_ms_sum{operation=\"change\"}",
    [CHANGE_COUNT] = "dfs_meta_answer_ms_count{operation=\"change\"}",
    [READ_MS] = "dfs_meta_answer_ms_sum{operation=\"read\"}",
    [READ_COUNT] = "dfs_meta_answer_ms_count{operation=\"read\"}",
};

/* Each series is the growth of one counter, divided by that of another or by the time. */
static const struct series {
    const char *key;
    enum metric of;
    enum metric per;
} all_series[] = {
    {"written_bytes_per_s", WRITTEN, SECONDS}, {"granted_bytes_per_s", GRANTED, SECONDS},
    {"copied_bytes_per_s", COPIED, SECONDS},   {"uploads_per_s", UPLOADS, SECONDS},
    {"reads_per_s", READS, SECONDS},           {"changes_per_s", CHANGES, SECONDS},
    {"upload_ms", PUT_MS, PUT_COUNT},          {"read_ms", READ_MS, READ_COUNT},
    {"change_ms", CHANGE_MS, CHANGE_COUNT},
};

void dfs_history_add(struct dfs_history *history, uint64_t now_ms, const json_t *metrics)
{
    struct dfs_sample *sample = &history->ring[history->total++ % DFS_HISTORY_SAMPLES];

    sample->at_ms = now_ms;
    for (size_t i = 0; i < METRICS; i++)
        sample->values[i] = (uint64_t)json_integer_value(json_object_get(metrics, names[i]));
}

static json_t *point(const struct series *series, const struct dfs_sample *from, const struct dfs_sample *to)
{
    /* The counters restart when the server loses the leadership. */
    const bool is_one_term =
        from->values[READY] != 0 && to->values[READY] != 0 && from->values[EPOCH] == to->values[EPOCH];
    const double per = series->per == SECONDS ? (double)(to->at_ms - from->at_ms) / 1000
                                              : (double)(to->values[series->per] - from->values[series->per]);

    return is_one_term && per > 0 ? json_real((double)(to->values[series->of] - from->values[series->of]) / per)
                                  : json_null();
}

json_t *dfs_history_json(const struct dfs_history *history, uint64_t now_ms)
{
    const uint64_t oldest = history->total > DFS_HISTORY_SAMPLES ? history->total - DFS_HISTORY_SAMPLES : 0;
    const struct dfs_sample *ring = history->ring;
    json_t *ages = json_array();
    json_t *json = json_pack("{s:o}", "age_s", ages);

    for (uint64_t i = oldest + 1; i < history->total; i++)
        (void)json_array_append_new(ages,
                                    json_integer((json_int_t)(now_ms - ring[i % DFS_HISTORY_SAMPLES].at_ms) / 1000));
    for (size_t k = 0; k < sizeof all_series / sizeof all_series[0]; k++) {
        json_t *points = json_array();

        for (uint64_t i = oldest + 1; i < history->total; i++)
            (void)json_array_append_new(
                points, point(&all_series[k], &ring[(i - 1) % DFS_HISTORY_SAMPLES], &ring[i % DFS_HISTORY_SAMPLES]));
        (void)json_object_set_new(json, all_series[k].key, points);
    }
    return json;
}
