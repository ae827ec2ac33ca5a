/* The key "operator". */
#include "sim/scenario/scenario_internal.h"

static const struct dfs_conf_key rows[] = {
    {.name = "status",
     .type = DFS_KEY_DURATION,
     .offset = offsetof(struct sim_operator_words, status_ns),
     .min = SIM_MS,
     SIM_DRAWN(50, 200 * SIM_MS, 1000 * SIM_MS),
     .help = "The simulated operator requests the cluster status at this interval. At the end of the run, the "
             "cluster's reports are compared with the actual disk contents."},
    {.name = "accounts",
     .type = DFS_KEY_DURATION,
     .offset = offsetof(struct sim_operator_words, accounts_ns),
     .min = SIM_MS,
     SIM_DRAWN(20, 150 * SIM_MS, 600 * SIM_MS),
     .help = "The simulated operator changes or uses a user account at this interval. At the end of the run, the "
             "operator also tests permissions, login rate limits and join tokens."},
    {.name = "features",
     .type = DFS_KEY_DURATION,
     .offset = offsetof(struct sim_operator_words, features_ns),
     .min = SIM_MS,
     .help = "The simulated operator runs `dfs features enable` at this time. With `stream_pair`, the journal leaves "
             "etcd only then."},
    {.name = "snapshots",
     .type = DFS_KEY_DURATION,
     .offset = offsetof(struct sim_operator_words, snapshots_ns),
     .min = SIM_MS,
     .max = 1000 * SIM_MS,
     .help =
         "The simulated operator creates, schedules, reads or deletes a snapshot at this average interval. After "
         "the workload, the operator deletes all snapshots, and takes others during \"commands\" and \"lifecycle\"."},
    {.name = "backups",
     .type = DFS_KEY_DURATION,
     .offset = offsetof(struct sim_operator_words, backups_ns),
     .min = SIM_MS,
     .help = "The simulated operator takes a metadata backup at this interval."},
    {.name = "commands",
     .type = DFS_KEY_COUNT,
     .offset = offsetof(struct sim_operator_words, commands),
     .max = 500,
     SIM_DRAWN(25, 20, 100),
     .help = "Number of random commands that the simulated operator issues at the end of the run to test file "
             "versions, the trash and file properties."},
    {.name = "quotas",
     .type = DFS_KEY_COUNT,
     .offset = offsetof(struct sim_operator_words, quotas),
     .max = 500,
     SIM_DRAWN(15, 20, 100),
     .help = "Number of random commands that the simulated operator issues under changing quotas at the end of the "
             "run. Three mounts then fill one quota concurrently."},
    {.name = "lifecycle",
     .type = DFS_KEY_COUNT,
     .offset = offsetof(struct sim_operator_words, lifecycle),
     .max = 300,
     SIM_DRAWN(25, 100, 250),
     .help = "Number of random steps in which two accounts link, rename, delete, restore, open and edit a few files at "
             "the end of the run, with commands, mounts and libdfs. Meanwhile quotas and settings change, and servers "
             "crash."},
    {.name = "lifecycle_acls",
     .type = DFS_KEY_COUNT,
     .offset = offsetof(struct sim_operator_words, lifecycle_acls),
     .max = 200,
     SIM_DRAWN(60, 50, 120),
     .help = "Number of further steps after those of \"lifecycle\". They also use ACLs, capabilities, trusted "
             "attributes, unnamed files and mounts with --posix."},
    {.name = "reboots",
     .type = DFS_KEY_COUNT,
     .offset = offsetof(struct sim_operator_words, reboots),
     .max = 100,
     .default_text = "0",
     .help =
         "At the end of the run, the simulated operator waits for a minute, and cuts the power if the status has no "
         "problem. It then stops up to this many hosts that are called safe to stop. No operation may fail."},
    {.name = "heal",
     .type = DFS_KEY_FLAG,
     .offset = offsetof(struct sim_operator_words, heal),
     .default_text = "false",
     SIM_NOT_DRAWN("it is always set"),
     .help =
         "Once the cluster is idle after the workload, the simulated operator ends all faults, gives each failed "
         "data server an empty disk, finishes an upgrade and removes orphans. The last checks then excuse nothing."},
    {.name = "outages",
     .type = DFS_KEY_COUNT,
     .offset = offsetof(struct sim_operator_words, outages),
     .max = 100,
     .default_text = "0",
     .help =
         "After `heal`, up to this many hosts that are called safe to stop crash, hang, are cut off or lose a disk. "
         "Meanwhile every operation must succeed within the time that the settings allow."},
    {.name = "lost_replies",
     .type = DFS_KEY_SHARE,
     .offset = offsetof(struct sim_operator_words, lost_replies_ppb),
     .max = DFS_SHARE_ONE / 4,
     .default_text = "0",
     .help = "During the operator's final steps, the connection breaks before this fraction of the metadata server's "
             "replies. The retried requests must have the same results."},
    {.name = "resolve",
     .type = DFS_KEY_FLAG,
     .offset = offsetof(struct sim_operator_words, resolve),
     .default_text = "false",
     SIM_NOT_DRAWN("swarm_durability.c sets it together with forged replicas"),
     .help = "Before the final audit, the simulated operator waits for drains, runs a deep check, and resolves the "
             "blocks whose replicas differ."},
    {.name = "shutdown",
     .type = DFS_KEY_FLAG,
     .offset = offsetof(struct sim_operator_words, shutdown),
     .default_text = "false",
     SIM_DRAWN(25, 1, 1),
     .help = "At the end of the run, the simulated operator backs up the metadata, removes one data server from the "
             "cluster, and shuts down the other data servers."},
};

static enum dfs_status check(struct dfs_key_reader *reader, const struct dfs_json_node *object, void *base)
{
    const struct sim_operator_words *words = base;

    if (words->outages > 0 && !words->heal)
        return dfs_json_refuse_key(reader->doc, dfs_json_get(reader->doc, object, "outages"), reader->error,
                                   "needs a cluster without other faults; add \"heal\": true");
    return DFS_OK;
}

const struct dfs_keytable sim_operator_table = {
    .name = "operator",
    .check = check,
    SIM_ROWS(rows),
    .help = "A simulated operator who runs administrative commands. The simulator checks the result of each command."};
