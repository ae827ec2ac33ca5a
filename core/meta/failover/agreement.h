/*
 * agreement.h - the settings that all metadata servers of a cluster should share, because a failover would otherwise
 * change what happens to files. Those that only suit a host, such as memory and page sizes, may differ.
 *
 * Each server publishes a fingerprint of each (the record TOLD), and the leader compares them with its own.
 */
#ifndef DFS_CORE_META_FAILOVER_AGREEMENT_H
#define DFS_CORE_META_FAILOVER_AGREEMENT_H

#include "core/meta/journal/record.h"
#include "core/meta/server/server.h"

#define META_AGREEMENT_NAMES_BYTES 160

void meta_agreement_print(const struct dfs_meta_config *config, uint8_t ret_prints[META_TOLD_SETTINGS_BYTES]);
/* Replaces the fingerprint of this setting by "not known". */
void meta_agreement_omit(uint8_t prints[META_TOLD_SETTINGS_BYTES], const char *name);

/* Whether another server's fingerprints differ from this configuration. ret_names then lists the settings, as far as
 * they fit. A setting that either server does not know is not compared. */
bool meta_agreement_differs(const struct dfs_meta_config *config, const uint8_t prints[META_TOLD_SETTINGS_BYTES],
                            char ret_names[META_AGREEMENT_NAMES_BYTES]);

#endif
