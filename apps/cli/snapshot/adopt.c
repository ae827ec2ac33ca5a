/* dfs mirror --adopt and --repair: the target is an ordinary directory in another cluster. */
#include "apps/cli/snapshot/mirror.h"
#include "core/base/mem.h"
#include "core/wire/snapshot.h"

#define COMMON_KEEP_MS (UINT64_C(30) * 24 * 3600 * 1000)

/* The newest snapshot that both sites have had. Either may be NULL, because it has expired. */
struct common {
    struct tree_snapshots all;    /* of the source's cluster */
    struct tree_snapshots theirs; /* of the target */
    const struct tree_snapshot *source, *target;
    uint64_t created_ms, newest_ms;
};

static void consider(struct common *common, const struct tree_snapshot *source, const struct tree_snapshot *target,
                     uint64_t created_ms)
{
    if (created_ms > common->newest_ms || (target == NULL && common->target != NULL) ||
        (created_ms < common->created_ms && (target == NULL) == (common->target == NULL)))
        return;
    common->source = source;
    common->target = target;
    common->created_ms = created_ms;
}

static bool is_mark(const struct tree_snapshot *snapshot, const struct mirror *mirror)
{
    return mirror_is_numbered(snapshot->name, ADOPT_COMMON_NAME) && strcmp(snapshot->path, mirror->store.path) == 0;
}

/* A mirror in the source's cluster has copies of the target's snapshots, and an earlier --adopt has left one there. */
static enum dfs_status find_common(const struct mirror *mirror, struct common *common)
{
    enum dfs_status status = tree_snapshots(&mirror->store.remote, mirror->store.path, &common->theirs);
    struct copies copies = {.at = NULL};
    json_auto_t *state = NULL;

    if (status == DFS_OK)
        status = tree_snapshots(&mirror->how.remote, NULL, &common->all);
    for (size_t i = 0; status == DFS_OK && i < common->all.count; i++) {
        const struct tree_snapshot *at = &common->all.at[i];

        if (i == 0 || strcmp(at->path, at[-1].path) != 0) {
            json_decref(state);
            status = store_state_of(&mirror->how.remote, at->path, &state);
            (void)copies_decode(state, &copies);
        }
        const struct copy *copy = copies_named(&copies, at->name);

        if (copy != NULL && !copy->is_incomplete && dfs_id_equal(&copy->cluster, &common->theirs.cluster) &&
            (copy_original(copy, &common->theirs) != NULL ||
             strcmp(json_string_value(json_object_get(state, "directory")), mirror->store.path) == 0))
            consider(common, at, copy_original(copy, &common->theirs), copy->created_ms);
    }
    for (const struct tree_snapshot *at = mirror->snapshots.at; at < mirror->snapshots.at + mirror->snapshots.count;
         at++)
        for (size_t i = 0; i < common->theirs.count; i++)
            if (common->theirs.at[i].created_ms == at->created_ms && is_mark(&common->theirs.at[i], mirror))
                consider(common, at, &common->theirs.at[i], at->created_ms);
    dfs_free(copies.at);
    return status == DFS_NOT_FOUND ? DFS_OK : status;
}

static void print_result(const struct mirror *mirror, const struct tree_run *run, const struct tree_snapshot *snapshot)
{
    const char *event = run->policy.repairs ? "repaired" : "adopted";
    char undo[DFS_SNAPSHOT_NAME_BYTES_MAX + 1];

    (void)dfs_snapshot_name_with_tick(dfs_text_of(ADOPT_UNDO_NAME), run->view.undo_tick, undo);
    if (run->view.status == DFS_OK && !mirror->is_dry)
        tree_run_print(run, run->policy.repairs ? "repaired from" : event, snapshot->name,
                       json_pack("{s:s, s:s?}", event, snapshot->name, "undo", run->view.undo_tick != 0 ? undo : NULL));
    if (run->view.undo_tick != 0 && !run->json)
        (void)printf("the target's snapshot %s keeps its state before this run, until you delete it\n", undo);
    if (run->view.counts[DFS_SYNC_REFUSED] > 0 && !mirror->discards)
        (void)fprintf(stderr, "dfs: mirror: %s; save what you need of the target's changes, and add --discard\n",
                      run->policy.trees[DFS_TARGET_BASE].site != DFS_SITE_NONE
                          ? "both sites have changed since their last common snapshot"
                          : "the sites have no snapshot in common, so every difference counts as a change");
}

/* Compares, because a mirror may have changed its work area and then changed it back. */
static bool has_later_work(struct tree_run run)
{
    const struct dfs_sync_tree snapshot = run.policy.trees[DFS_SOURCE];

    run.policy = (struct dfs_sync_policy){
        {{DFS_SITE_FIRST, .path = snapshot.path}, snapshot}, .mode = DFS_SYNC_DRY_RUN, .removes = true};
    run.lists = false;
    run.is_quiet = true;
    return tree_run(&run) == DFS_OK && tree_run_changes(&run) > 0;
}

/* The next run trusts the mark, so what has changed since the undo snapshot is compared once more. */
static enum dfs_status mark_common(const struct mirror *mirror, struct tree_run run, uint64_t created_ms)
{
    const struct remote *remote = &mirror->store.remote;
    struct dfs_m_set_snapshot mark = {.path = dfs_text_of(mirror->store.path),
                                      .name = dfs_text_of(ADOPT_COMMON_NAME),
                                      .keep_ms = COMMON_KEEP_MS,
                                      .adds_tick = 1,
                                      .created_ms = created_ms};
    struct dfs_sync_tree *trees = run.policy.trees;
    struct tree_snapshots list;

    if (remote_call(remote, DFS_CLIENT_SET_SNAPSHOT, &mark, NULL, NULL) != DFS_OK)
        return DFS_OK;
    enum dfs_status status = tree_snapshots(remote, mirror->store.path, &list) == DFS_OK
                                 ? DFS_OK
                                 : fault_report("MIRROR", mirror->store.path);

    for (size_t i = 0; i < list.count; i++) {
        const struct dfs_sync_tree tree = tree_snapshot_tree(DFS_SITE_SECOND, mirror->store.path, &list.at[i]);

        if (list.at[i].tick == run.view.undo_tick) {
            trees[DFS_SOURCE_BASE] = trees[DFS_SOURCE];
            trees[DFS_TARGET_BASE] = tree;
        } else if (is_mark(&list.at[i], mirror)) {
            trees[DFS_TARGET] = tree;
            mark = (struct dfs_m_set_snapshot){.path = mark.path, .name = dfs_text_of(list.at[i].name), .deletes = 1};
        }
    }
    run.policy.mode = DFS_SYNC_DRY_RUN;
    run.policy.guard = DFS_GUARD_NONE;
    run.policy.reads_all = false;
    run.policy.undo = NULL;
    if (status == DFS_OK && (status = tree_run(&run)) == DFS_OK && tree_run_changes(&run) > 0)
        status = cli_fail("MIRROR", DFS_PRECONDITION_FAILED, "another program wrote to the target during the run");
    if (status != DFS_OK && mark.deletes != 0)
        (void)remote_call(remote, DFS_CLIENT_SET_SNAPSHOT, &mark, NULL, NULL);
    tree_snapshots_close(&list);
    return status;
}

enum dfs_status mirror_adopt(struct mirror *mirror)
{
    const struct tree_snapshot *snapshot = mirror_to_adopt(mirror);

    if (snapshot == NULL) {
        (void)fault_set(DFS_NOT_FOUND, "there are only undo snapshots of restores; create a snapshot, or name one "
                                       "with --only");
        return fault_report("MIRROR", mirror->directory);
    }
    struct common common = {.newest_ms = snapshot->created_ms};
    struct tree_run run = mirror->how;
    struct dfs_sync_policy *policy = &run.policy;
    enum dfs_status status =
        policy->repairs || find_common(mirror, &common) == DFS_OK ? DFS_OK : fault_report("MIRROR", mirror->store.path);

    (void)dfs_tree_path(mirror->store.path, ".dfs-staging", mirror->store.staging);
    policy->trees[DFS_SOURCE] = tree_snapshot_tree(DFS_SITE_FIRST, mirror->directory, snapshot);
    policy->trees[DFS_TARGET] = tree_snapshot_tree(DFS_SITE_SECOND, mirror->store.path, NULL);
    if (common.source != NULL)
        policy->trees[DFS_SOURCE_BASE] = tree_snapshot_tree(DFS_SITE_FIRST, common.source->path, common.source);
    if (common.target != NULL)
        policy->trees[DFS_TARGET_BASE] = tree_snapshot_tree(DFS_SITE_SECOND, mirror->store.path, common.target);
    /* The first run also looks for what the target has lost in its outage. */
    policy->reads_all = common.source == NULL || common.target == NULL || !is_mark(common.target, mirror);
    policy->removes = !policy->repairs && !tree_is_incomplete(snapshot->name);
    policy->undo = policy->repairs ? NULL : ADOPT_UNDO_NAME;
    policy->guard = policy->repairs || mirror->discards ? DFS_GUARD_NONE : DFS_GUARD_ALL;
    run.lists |= policy->repairs;
    if (!policy->repairs && has_later_work(run))
        (void)fprintf(stderr,
                      "dfs: mirror: warning: the source has changed since the snapshot \"%s\"; for the rest, take "
                      "another and repeat the command\n",
                      dfs_quote_text(snapshot->name).text);
    if (status == DFS_OK) {
        status = tree_run(&run);
        print_result(mirror, &run, snapshot);
    }
    if (status == DFS_OK && policy->removes && !mirror->is_dry && (run.view.has_changed || common.source != snapshot))
        status = mark_common(mirror, run, snapshot->created_ms);
    if (status == DFS_OK && mirror->verifies)
        status = mirror_verify(mirror, snapshot, policy->trees[DFS_TARGET], snapshot->name);
    tree_snapshots_close(&common.all);
    tree_snapshots_close(&common.theirs);
    return status;
}
