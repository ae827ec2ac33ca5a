/*
 * checks.h - what is wrong with the cluster, in words for an operator. HEALTH_2 and the metrics say the same.
 */
#ifndef DFS_CORE_META_ADMIN_CHECKS_H
#define DFS_CORE_META_ADMIN_CHECKS_H

#include "core/meta/admin/check_table.h"
#include "core/meta/failover/servers.h"
#include "core/meta/server/server.h"

enum meta_check_name {
#define X(name, meaning, remedy) META_CHECK_##name,
    META_CHECK_MAP(X)
#undef X
        META_CHECK_COUNT
};

/* "LOST_BLOCKS" */
const char *meta_check_name(enum meta_check_name check);
const char *meta_check_remedy(const struct dfs_meta *meta, enum meta_check_name check);
/* The check's text without paths and account names. A check that names either needs a case here. */
const char *meta_check_public_words(enum meta_check_name check, const char *words);

/* The limit of HEALTH_2_DONE. The words of later problems do not name their data server. */
#define META_CHECKS_SHOWN_MAX 48

/* Calls `say` for everything that is wrong. `node`: the data server that it is about, or NULL. `subject` names that or
 * another server, or is "". It stays the same while the problem lasts, and is public. The texts are valid during the
 * call only. */
typedef void (*meta_check_say)(void *ctx, enum meta_check_name check, const struct dfs_id *node, const char *subject,
                               const char *words);
void meta_checks(const struct dfs_meta *meta, meta_check_say say, void *ctx);

/* The same for the checks that would fail, but are left out above because the setting acknowledged_checks names them. */
void meta_checks_acknowledged(const struct dfs_meta *meta, meta_check_say say, void *ctx);

/* Whether the leader is too new to know which blocks lack replicas. */
bool meta_is_counting_replicas(const struct dfs_meta *meta);

/* Blocks of files that are not removed or are in a snapshot, without a copy on any data server that is here. */
uint64_t meta_lost_blocks(const struct dfs_meta *meta);

#endif
