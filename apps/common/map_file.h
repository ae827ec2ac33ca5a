/*
 * map_file.h - keeps what a program has learned about its cluster in FILE.map, beside its configuration or profile.
 *
 * It is a cache in JSON. One that is missing, damaged, of another cluster or writable by another user counts as empty.
 * Once the configured addresses are edited, the saved ones no longer count, so that an edit always takes effect.
 */
#ifndef DFS_APPS_COMMON_MAP_FILE_H
#define DFS_APPS_COMMON_MAP_FILE_H

#include "apps/common/daemon/config.h"
#include "net_real/learned.h"

struct dfs_map_key {
    char cluster[DFS_ID_TEXT_BYTES]; /* its ID; clients know only a hash of its CA */
    char configured[17];             /* a hash of the configured addresses */
};

/* After dfs_config_identify. */
struct dfs_map_key dfs_map_key_of_daemon(const struct dfs_daemon_config *config);
struct dfs_map_key dfs_map_key_of_client(const char *ca_text, const char *auth, const char *metadata);

/* `file` is the configuration or profile. false: there is no usable map, and *ret_learned is empty. */
bool dfs_map_file_read(const char *file, const struct dfs_map_key *key, struct dfs_learned *ret_learned);

/* Convert to and from the text of such a file. Free it with free(3). If parsing fails, *ret_learned is undefined. */
char *dfs_map_file_print(const struct dfs_map_key *key, const struct dfs_learned *learned);
bool dfs_map_file_parse(const char *text, const struct dfs_map_key *key, struct dfs_learned *ret_learned);

/* For dfs_real_remember. NULL: `file` is not a regular file. */
struct dfs_learned_store *dfs_map_file_store(const char *file, const struct dfs_map_key *key);

/* Puts the auth servers that this daemon has learned in front of config->auth. */
void dfs_map_file_extend_auth(const char *file, struct dfs_daemon_config *config);

#endif
