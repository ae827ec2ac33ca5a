/* The keys "trees" and "mirror", which run the tree engine. */
#include "core/wire/previous.h"
#include "sim/scenario/scenario_internal.h"

#include "core/meta/state/namespace.h"

#include <string.h>

#define ROW(key, key_type, member, low, high, usual, ...) \
    {.name = (key), \
     .type = (key_type), \
     .offset = offsetof(struct sim_trees_words, member), \
     .min = (low), \
     .max = (high), \
     .default_text = (usual), \
     __VA_ARGS__}

static const struct dfs_conf_key trees_rows[] = {
    ROW("runs", DFS_KEY_COUNT, runs, 1, 1000, NULL, .flags = DFS_KEY_REQUIRED,
        .help = "Maximum number of commands, which are spread over the scenario's duration."),
    ROW("commands", DFS_KEY_CHOICE, commands, 0, 0, "all", .words = "all|restore|copy|import|mirror|local_mirror",
        SIM_DRAWN(20, SIM_TREES_RESTORE, SIM_TREES_LOCAL_MIRROR),
        .help = "The procedure to repeat. Each includes its dry runs, comparisons and the way back."),
    ROW("changes", DFS_KEY_COUNT, changes, 1, 100, "6", SIM_DRAWN(70, 2, 10),
        .help = "Maximum number of changes between two commands. A new tree begins with three times as many."),
    ROW("size", DFS_KEY_SIZE, size_bytes, 1, SIM_MB, "4KB", SIM_DRAWN(60, 500, 8000),
        .help = "Size of the largest files. `scale` does not reduce it."),
    ROW("interruptions", DFS_KEY_SHARE, interruptions_ppb, 0, 0, "0.3", SIM_DRAWN(50, 0, 600000000),
        .help = "Fraction of the commands that are killed or canceled at a random step."),
    ROW("obstacles", DFS_KEY_SHARE, obstacles_ppb, 0, 0, "0.4", SIM_DRAWN(50, 0, 800000000),
        .help = "Fraction of the commands that meet a tight quota, a full disk, an unreadable file, foreign work in "
                "the target, or a source that changes or expires."),
    ROW("protocol", DFS_KEY_COUNT, protocol, 1, DFS_PROTOCOL_MOST, NULL,
        SIM_DRAWN(12, DFS_PROTOCOL_PREVIOUS, DFS_PROTOCOL_PREVIOUS),
        .help = "The newest protocol version that the commands offer: 9, or 10 (the default)."),
    ROW("window", DFS_KEY_COUNT, window, 1, 64, "4", SIM_DRAWN(70, 1, 8),
        .help = "Number of entries that a command works on at a time."),
    ROW("page", DFS_KEY_COUNT, page, 1, 1000, "4", SIM_DRAWN(70, 1, 8), .help = "Number of entries in a listing."),
    ROW("part", DFS_KEY_SIZE, part_bytes, 500, SIM_MB, "1KB", SIM_DRAWN(60, 500, 4000),
        .help = "A mirror transfers larger files in parts of this size."),
    ROW("shared", DFS_KEY_SIZE, shared_bytes, 1, SIM_MB, "1B", SIM_DRAWN(40, 1, 1000),
        .help = "A mirror transfers fewer bytes again, instead of taking them from another file."),
    ROW("hold", DFS_KEY_DURATION, hold_ns, 1000 * SIM_MS, 86400000 * SIM_MS, "1s",
        SIM_DRAWN(50, 1000 * SIM_MS, 5000 * SIM_MS), .help = "How long each renewal holds a snapshot."),
};

const struct dfs_keytable sim_trees_table = {
    .name = "trees",
    SIM_ROWS(trees_rows),
    .help = "Random restores, copies, imports and mirrors below the directory trees."};

static const struct dfs_conf_key mirror_rows[] = {
    {.name = "interval",
     .type = DFS_KEY_DURATION,
     .flags = DFS_KEY_REQUIRED,
     .offset = offsetof(struct sim_mirror_words, interval_ns),
     .min = 100 * SIM_MS,
     SIM_NOT_DRAWN("neither is the mirror"),
     .help = "A run is due at each multiple of this time. A run that takes longer delays the next."},
    {.name = "bandwidth",
     .type = DFS_KEY_RATE,
     .offset = offsetof(struct sim_mirror_words, bandwidth_bytes_per_s),
     .min = 1,
     SIM_NOT_DRAWN("neither is the mirror"),
     .help = "The rate at which the mirror reads (default: no limit)."},
    {.name = "directory",
     .type = DFS_KEY_TEXT,
     .offset = offsetof(struct sim_mirror_words, directory),
     .size = SIM_NAME_BYTES,
     .min = 1,
     .default_text = "mix",
     SIM_NOT_DRAWN("neither is the mirror"),
     .help = "The directory to mirror."},
};

static enum dfs_status check_mirror(struct dfs_key_reader *reader, const struct dfs_json_node *object, void *base)
{
    const char *directory = ((const struct sim_mirror_words *)base)->directory;

    if (meta_path_is_valid(directory, strlen(directory)))
        return DFS_OK;
    return dfs_key_refuse(reader, dfs_json_get(reader->doc, object, "directory"),
                          "expected a path such as \"mix\" or \"projects/one\", without a slash at either end");
}

const struct dfs_keytable sim_mirror_table = {
    .name = "mirror",
    SIM_ROWS(mirror_rows),
    .check = check_mirror,
    .help = "A host that periodically takes a snapshot of a directory, and copies it to its own disk, as `dfs mirror` "
            "does."};

enum dfs_status sim_sync_check(struct dfs_key_reader *reader, const struct dfs_json_node *object,
                               const struct sim_scenario *scenario)
{
    const struct dfs_json_node *mirror = dfs_json_get(reader->doc, object, "mirror");
    const struct dfs_json_node *trees = dfs_json_get(reader->doc, object, "trees");

    if (trees != NULL && sim_protocol_check(reader, trees, scenario->trees.protocol) != DFS_OK)
        return DFS_BAD_CONFIG;
    for (size_t i = 0; i < scenario->expects_count && mirror == NULL; i++) {
        if (scenario->expects[i].kind == SIM_EXPECT_MIRROR_LAG)
            return dfs_key_refuse(
                reader, dfs_json_get(reader->doc, object, "expect"),
                "\"mirror_lag\" on line %u requires a mirror; add \"mirror\": {\"interval\": \"10s\"}",
                scenario->expects[i].line);
    }
    return DFS_OK;
}
