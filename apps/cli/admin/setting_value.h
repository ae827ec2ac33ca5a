/*
 * setting_value.h - reads the value of a setting as people type it: "7 days", "50 MB/s", "40%", "Sealed".
 *
 * What is ambiguous, such as "1M" for a duration or "50mb/s", is refused.
 */
#ifndef DFS_APPS_CLI_SETTING_VALUE_H
#define DFS_APPS_CLI_SETTING_VALUE_H

#include "core/conf/keytable.h"
#include "core/wire/message.h"

/* `row` is a number or choice of dfs_settings_table. BAD_CONFIG: the value is invalid or out of range. */
enum dfs_status cli_setting_parse(const struct dfs_conf_key *row, const char *typed, int64_t *ret_value,
                                  struct dfs_why *ret_why);

/* A value that the leader has reported. */
struct dfs_quoted cli_setting_text(const struct dfs_conf_key *row, uint64_t value);

/* Whether the leader's file names the setting at `index`, and where its value comes from: "cluster", "file" or
 * "default". Comparing values cannot tell, because the leader may be of a release with other defaults. */
bool cli_setting_is_in_file(const struct dfs_m_settings_done *done, uint32_t index);
const char *cli_setting_source(const struct dfs_m_settings_done *done, uint32_t index);

/* false: it is a choice of a newer release. */
bool cli_setting_is_known(const struct dfs_conf_key *row, uint64_t value);

#endif
