/*
 * recovery.h - decides whether this server may replace a lost or outdated shared journal with its own state
 * (dfs-meta --recover-journal).
 *
 * Servers that are ahead of the journal keep reporting their newest batch in it (servers.h). The recovering server
 * listens to them, and continues only if none has more. standby.c then writes a checkpoint and claims the journal; the
 * other servers fetch that checkpoint.
 */
#ifndef DFS_CORE_META_FAILOVER_RECOVERY_H
#define DFS_CORE_META_FAILOVER_RECOVERY_H

#include "core/base/gate.h"
#include "core/meta/server/server.h"

#define META_REMEDY_RECOVER "stop dfs-meta on one metadata host, and run dfs-meta --recover-journal there"
#define META_REMEDY_OTHER_HISTORY \
    "this server has changes that the cluster lacks. To keep them, run dfs-meta --recover-journal --force here; " \
    "to rejoin without them, move this server's data_dir aside"

/* What this server has, and what the shared journal has. */
struct meta_recovery_facts {
    uint64_t applied;  /* this server's newest batch */
    uint64_t needed;   /* the batch up to which its checkpoint must be replayed */
    uint64_t last;     /* the journal's newest batch; 0: it is empty */
    uint64_t position; /* of this server's newest batch, if the term has an in-sync set; otherwise 0 */
    uint64_t reach;    /* the same, but also if the term with the set may have been lost together with etcd */
    bool diverges;     /* the journal has later batches, and they may be of another history */
};

void meta_recovery_init(struct dfs_meta *meta);
void meta_recovery_close(struct dfs_meta *meta);

static inline bool meta_recovery_is_wanted(const struct dfs_meta *meta)
{
    return meta->config.journal_move == DFS_META_RECOVER;
}

/*
 * Called after each read of the journal. true: the recovery may begin, and the directory is marked as restored.
 * false: not yet, or never; in that case the service has failed with the reason.
 */
bool meta_recovery_may_begin(struct dfs_meta *meta, const struct meta_recovery_facts *facts);

void meta_recovery_on_disk(struct dfs_meta *meta, const struct dfs_disk_done *done);

/* This server has become the leader (OK), or another one has rebuilt the journal (EXISTS). Ends a recovery, if any. */
void meta_recovery_on_claim(struct dfs_meta *meta, enum dfs_status status);

extern const struct dfs_gate meta_recovery_gate;

#endif
