/* held_store.h - reads the description of a real cluster on whose disks a scenario begins ("holds": {"store": ...}). */
#ifndef DFS_SIM_SCENARIO_HELD_STORE_H
#define DFS_SIM_SCENARIO_HELD_STORE_H

#include "core/meta/meta.h"
#include "sim/scenario/scenario.h"

struct sim_held_server {
    enum dfs_role role;
    struct dfs_id id;
    char directory[2 * SIM_HOLDS_PATH_BYTES];
};

/* What one version must contain. */
struct sim_held_version {
    char path[DFS_PATH_BYTES_MAX + 1];
    uint64_t version; /* 0: the current one */
    uint8_t sha256[32];
};

struct sim_held_store {
    struct dfs_id cluster;
    struct dfs_key root;
    struct dfs_data_secret secrets[DFS_DATA_SECRETS_MAX];
    uint32_t secrets_count;
    struct sim_held_server *servers;
    size_t servers_count;
    struct sim_held_version *versions;
    size_t versions_count;
};

/* Close *ret_store in any case. false: ret_why says what is wrong with the files. */
bool sim_held_store_read(const struct sim_holds_words *holds, struct sim_held_store *ret_store,
                         struct dfs_why *ret_why);
void sim_held_store_close(struct sim_held_store *store);

uint32_t sim_held_store_count(const struct sim_held_store *store, enum dfs_role role);

#endif
