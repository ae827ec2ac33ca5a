/* digests.h - hashes of what a metadata server's journal records, to compare two servers, or a server and its disk. */
#ifndef DFS_SIM_CHECKERS_CONTROL_DIGESTS_H
#define DFS_SIM_CHECKERS_CONTROL_DIGESTS_H

#include <stdint.h>

#define SIM_DIGEST_PARTS 6

struct dfs_meta;

struct sim_digests {
    uint64_t parts[SIM_DIGEST_PARTS];
};

/* Reads the whole state, which must be at a batch boundary. */
struct sim_digests sim_digests_of(const struct dfs_meta *meta);

/* The first part that differs, as a plural noun such as "files"; NULL: none does. */
const char *sim_digests_difference(const struct sim_digests *a, const struct sim_digests *b);

#endif
