/*
 * versions.h - the servers' versions as JSON. Every function returns a new reference.
 */
#ifndef DFS_APPS_COMMON_STATUS_VERSIONS_H
#define DFS_APPS_COMMON_STATUS_VERSIONS_H

#include "core/wire/message.h"

#include <jansson.h>

/* A string, or null if the release is unknown. */
json_t *dfs_version_json(uint32_t release);

/* An entry of a list of releases. */
uint32_t dfs_release_at(const struct dfs_w_number *releases, uint32_t count, uint32_t index);

/* The release of done->metadata[index]. */
uint32_t dfs_release_of_metadata(const struct dfs_m_health_done *done, uint32_t index);

/* From a leader's reply: {"mixed": true, "metadata": {"0.7.0": 1}, "auth": {...}, "data": {"0.6.0": 2, "unknown": 1}}.
 * "mixed" is null if the known versions are equal, but some are unknown. */
json_t *dfs_versions_json(const struct dfs_m_health_done *done);

#endif
