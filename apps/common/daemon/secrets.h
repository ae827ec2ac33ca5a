/*
 * secrets.h - the secrets of metadata, which stand in two files beside its configuration.
 *
 *     root.secret    64 hex digits. The keys of nodes are derived from it.
 *     data.secrets   a line for each data secret: its number, a space, 64 hex digits. The keys of sealed files are derived from these (core/base/seal.h).
 *                    A number followed by the word "lost" declares that secret lost, and keeps its number in use.
 *                    Empty lines, and those that begin with '#', are skipped.
 */
#ifndef DFS_APPS_COMMON_SECRETS_H
#define DFS_APPS_COMMON_SECRETS_H

#include "core/conf/text.h"
#include "core/meta/meta.h"

/* 64 hex digits and a NUL. */
#define DFS_SECRET_TEXT_BYTES (2 * DFS_KEY_BYTES + 1)

/* In place of the digits of a data secret. */
#define DFS_SECRET_LOST "lost"

/* For a file that is read, and one more line. */
#define DFS_SECRETS_FILE_BYTES_MAX (64 * 1024)

struct dfs_data_secrets {
    struct dfs_data_secret list[DFS_DATA_SECRETS_MAX];
    uint32_t count;
    uint32_t lost[DFS_DATA_SECRETS_MAX]; /* numbers; none of them is in `list` */
    uint32_t lost_count;
};

/* Messages name the file and the line, and never what stands in it. */

/* BAD_CONFIG: the file cannot be read, or is not 64 hex digits. */
enum dfs_status dfs_root_secret_read(const char *file, struct dfs_key *ret_key, struct dfs_why *ret_why);

/* OK without any secret if there is no file. BAD_CONFIG: the file cannot be read, or a line is wrong. */
enum dfs_status dfs_data_secrets_read(const char *file, struct dfs_data_secrets *ret_secrets, struct dfs_why *ret_why);

/* Appends the secrets that are new in the file. BAD_CONFIG: the file is invalid or contradicts `secrets`, which then stay
 * unchanged. */
enum dfs_status dfs_data_secrets_extend(const char *file, struct dfs_data_secrets *secrets, struct dfs_why *ret_why);

/* Reads the number of a data secret. false: the text is not a number from 1 to DFS_DATA_SECRET_MAX. */
bool dfs_data_secret_number_read(const char *text, size_t count, uint32_t *ret_number);

/* The number for one more secret: higher than all others, so that new files use it. 0: there is none left. The first one of a cluster, 1, is made with it, so a file
 * that is missing later goes on with 2: if it was lost, metadata then misses secret 1, and does not take another one for it. */
uint32_t dfs_data_secrets_next(const struct dfs_data_secrets *secrets);

#endif
