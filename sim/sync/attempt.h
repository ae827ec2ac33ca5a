/* attempt.h - one run of the engine as its judges see it: what it was asked, what it met, and what it reported. */
#ifndef DFS_SIM_SYNC_ATTEMPT_H
#define DFS_SIM_SYNC_ATTEMPT_H

#include "sim/sync/client.h"

#define TREES_COPIES_MAX 3
#define TREES_STAGING ".staging" /* in a mirror's tree; images of targets and snapshots lack it */

/* A snapshot, or a finished copy of a local mirror. */
struct trees_snapshot {
    struct dfs_sync_tree tree;
    const char *name;
    struct trees_image image;
    const struct sim_change *taken_by;     /* NULL: it is local */
    const struct trees_snapshot *original; /* of which it is a complete copy; NULL: none */
    struct trees_snapshot *older;
};

struct trees_report {
    enum dfs_sync_news news;
    enum dfs_status status;
    const char *path;
    const char *words;
};

struct trees_attempt {
    const char *name; /* of the command */
    struct dfs_sync_policy policy;
    const struct trees_snapshot *snapshots[DFS_SIDES]; /* NULL: that side is live, or has no tree */
    const struct trees_snapshot *copies[TREES_COPIES_MAX];

    /* The circumstances. */
    bool is_second;        /* the same command has just succeeded */
    bool resumes;          /* the same command has just been interrupted */
    bool has_foreign_work; /* others have written to the target since its base */
    bool has_earlier_undo; /* an earlier run of the command has left its undo snapshot since the target's base */
    bool has_lost_base;    /* the target's base was deleted before the plan was complete */
    bool is_cramped;       /* by a quota or a full disk */
    bool is_over_quota;    /* the result may not fit */
    bool shows_losses;     /* listings report lost files */
    bool is_source_changing;
    bool is_interrupted;
    bool has_trouble; /* a fault has made a request fail, or has taken a snapshot or a block */

    struct trees_store *store;
    struct trees_client *client;
    struct trees_image source;
    struct trees_image later; /* the source after a change during the run; otherwise the same */
    struct trees_image before;
    struct trees_image now;
    struct trees_report *reports;
    size_t reports_count;
    struct dfs_sync_view view;
    uint64_t sent_bytes;
    uint64_t needed_bytes;
    const char *removed; /* the first entry that it has removed; NULL: none */
    unsigned risks;      /* a bit for each kind that it has asked about */
    bool has_failed;     /* a check */
};

static inline bool trees_is_complete(const struct trees_attempt *attempt)
{
    return attempt->view.is_over && attempt->view.status == DFS_OK && attempt->view.counts[DFS_SYNC_OMITTED] == 0;
}

static inline bool trees_is_local(const struct trees_attempt *attempt, enum dfs_sync_side side)
{
    return attempt->policy.trees[side].site == DFS_SITE_LOCAL;
}

static inline bool trees_is_one_site(const struct trees_attempt *attempt)
{
    return attempt->policy.trees[DFS_SOURCE].site == attempt->policy.trees[DFS_TARGET].site;
}

/* Reports only the first violation of an attempt, and lists the trees in the trace. */
void trees_violation(struct trees_attempt *attempt, const char *checker, const char *path, const char *format, ...)
    __attribute__((format(printf, 4, 5)));

/* For `excludes` of a policy: whether the entry, or a directory above it, has this name. */
bool trees_has_name(const void *name, const char *path);
/* Whether the policy tells the run to bring this path up to date. */
bool trees_is_wanted(const struct trees_attempt *attempt, const char *path);
/* Whether the source has changed there, or under another name of that inode, during the run. */
bool trees_is_unsteady(const struct trees_attempt *attempt, const char *path);
/* Whether the run has reported the path, or a directory above it, as omitted. */
bool trees_is_omitted(const struct trees_attempt *attempt, const char *path);

/* What distinguishes two entries, apart from the time of a directory, or NULL. Either may be NULL. */
const char *trees_difference(const struct trees_inode *a, const struct trees_inode *b);
/* The same between `found` and what the policy makes of the source's entry at this path. */
const char *trees_deviation(const struct trees_attempt *attempt, const char *path, const struct trees_inode *found);
/* Whether the run can know, without reading them, that a file of the target's site has the source's bytes. */
bool trees_is_known_copy(const struct trees_attempt *attempt, const struct trees_inode *source,
                         const struct trees_inode *copy);

/* judge_steps.c: judges the next state of the target, and makes it `now`. It takes the image. */
void trees_judge_step(struct trees_attempt *attempt, struct trees_image next);
/* judge_steps.c: the run asks for consent. */
void trees_judge_risks(struct trees_attempt *attempt, const struct dfs_sync_risk risks[DFS_RISK_KINDS]);
/* judge_result.c: when the run has ended or was killed, and none of its requests can still arrive. */
void trees_judge_result(struct trees_attempt *attempt);
/* judge_reports.c: of a complete run. */
void trees_judge_reports(struct trees_attempt *attempt);
/* judge_bytes.c: how much the run may send; call it before the first step. */
uint64_t trees_needed_bytes(const struct trees_attempt *attempt);

#endif
