/* run.h - runs the tree engine (core/sync/sync.h) for a command, and prints what all commands print alike. */
#ifndef DFS_APPS_CLI_SYNC_RUN_H
#define DFS_APPS_CLI_SYNC_RUN_H

#include "apps/cli/sync/remote.h"

/* Ends the name of a mirror's copy that has omissions. */
#define TREE_INCOMPLETE ".incomplete"

struct tree_run {
    struct dfs_sync_policy policy;
    struct remote remote; /* the sessions of the first and the second site */
    const char *verb;     /* begins error messages, followed by an entry's path below `shown` */
    const char *shown;
    const int *mirror; /* the descriptor of a local mirror's directory; NULL: it is none */
    bool json;
    bool lists;     /* prints the changes, sorted, as dfs snapshot diff does */
    bool is_quiet;  /* leaves omissions and warnings to `report` */
    bool grows;     /* local files may, while they are uploaded */
    bool is_forced; /* consents to all risks */
    bool syncs;     /* downloads */
    /* Each may be NULL. `tend` runs before each step, and may make blocking calls; its failure stops the run. */
    void (*report)(struct tree_run *run, const struct dfs_sync_report *report);
    enum dfs_status (*tend)(void *tend_ctx);
    void *ctx, *tend_ctx;

    /* The result. */
    struct dfs_sync_view view;
    uint64_t versioned; /* failures that versioned S3 buckets explain */
};

/* Prints the progress, warnings and failures. It succeeds only if nothing was omitted. */
enum dfs_status tree_run(struct tree_run *run);

struct dfs_result tree_result(const struct dfs_w_item *item, uint8_t replicas); /* as that of a single transfer */
/* Whether versioned buckets are the only reason why the run is incomplete, so that repeating it cannot help. */
bool tree_run_lacks_only_buckets(const struct tree_run *run);
uint64_t tree_run_changes(const struct tree_run *run);
/* Prints the counts of the result: as JSON with the object's keys, or as a line that begins "HEAD NAME: ". */
void tree_run_print(const struct tree_run *run, const char *head, const char *name, json_t *take_object);

/* Whether a name or path is, or leads into, an incomplete copy. Its omissions must not be taken for deletions. */
bool tree_is_incomplete(const char *path);

#endif
