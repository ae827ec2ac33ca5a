/*
 * reclaim.h - versions leave the trash before trash_keep has passed, because it exceeds a limit.
 *
 * A *round* finds the exceeded limits (limits.h), surveys the trash once for all of them, and expires the least
 * valuable versions under each (round.h). No index is kept between rounds, and the work of each step is bounded.
 */
#ifndef DFS_CORE_META_RECLAIM_RECLAIM_H
#define DFS_CORE_META_RECLAIM_RECLAIM_H

#include "core/meta/server/server.h"
#include "core/meta/state/namespace.h"

/* In the order in which a round serves them, so that a narrow limit spares others' versions. */
enum meta_limit_kind {
    META_LIMIT_DIRECTORY,   /* dfs quota set --trash */
    META_LIMIT_QUOTA_SOON,  /* an account's size is 80% used */
    META_LIMIT_QUOTA_BYTES, /* a write waits for it */
    META_LIMIT_QUOTA_FILES,
    META_LIMIT_DISKS_SOON, /* a disk is 80% full */
    META_LIMIT_HEADROOM,   /* it is about to be nearly full */
    META_LIMIT_REPAIR,     /* a second replica finds no space */
    META_LIMIT_DISKS,      /* a write finds none */
    META_LIMIT_OVERWRITES  /* thinning (thin.h), which needs no round */
};

/* For the observer. */
struct meta_early_expiry {
    const struct meta_version *version;
    enum meta_limit_kind kind;
    uint64_t folder; /* the number of the limited directory */
    bool is_fresh;   /* the round began in this step, so its survey has seen the present state */
};

#endif
