/* One copy of a mirror: how it is built, published and verified. */
#include "apps/cli/snapshot/mirror.h"
#include "apps/lib/lib.h"
#include "core/base/assert.h"
#include "core/base/utf8.h"
#include "core/wire/snapshot.h"

#include <unistd.h>

#define DONORS_MAX 48
#define RESETTING INT64_MAX /* in place of a snapshot's tick */

static bool is_local(const struct mirror *mirror)
{
    return mirror->store.ops == &store_local;
}

static enum dfs_status check(const struct mirror *mirror, enum dfs_status status)
{
    return status == DFS_OK ? DFS_OK : fault_report("MIRROR", mirror->store.path);
}

void mirror_print(const struct mirror *mirror, const char *event, const char *name)
{
    const bool is_planned = strchr(event, '_') != NULL;
    char shown[CLI_SHOWN_BYTES];

    if (mirror->how.json)
        cli_print_json_line(json_pack("{s:s}", event, name));
    else
        (void)printf("%s%s %s\n", is_planned ? "would " : "", is_planned ? strchr(event, '_') + 1 : event,
                     cli_shown(name, shown));
}

enum dfs_status mirror_save(struct mirror *mirror)
{
    if (mirror->is_dry)
        return DFS_OK;
    json_auto_t *state = copies_encode(&mirror->copies, mirror->directory);

    return check(mirror, mirror->store.ops->save(&mirror->store, state));
}

enum dfs_status mirror_drop(struct mirror *mirror, const struct copy *copy)
{
    const enum dfs_status status =
        mirror->is_dry ? DFS_OK : check(mirror, mirror->store.ops->remove(&mirror->store, copy->name));

    if (status != DFS_OK)
        return status;
    DFS_ASSERT(mirror->copies.at != NULL);
    copies_drop(&mirror->copies, (size_t)(copy - mirror->copies.at));
    return mirror_save(mirror);
}

static struct dfs_sync_tree tree_of(struct mirror *mirror, const struct copy *copy, char room[DFS_TREE_PATH_BYTES])
{
    struct dfs_sync_tree tree;

    if (copy == NULL || mirror->store.ops->find(&mirror->store, copy->name, &tree, room) != DFS_OK)
        return (struct dfs_sync_tree){.site = DFS_SITE_NONE};
    tree.created_ms = copy->created_ms;
    return tree;
}

/* The work area ---------------------------------------------------------------------------------------------------- */

/* The state first says what the run is about to do there, so that the next one can tell that from somebody's work. */
static enum dfs_status run_in_work_area(struct mirror *mirror, struct tree_run *run, uint64_t tick)
{
    struct copies *copies = &mirror->copies;
    const struct copies before = *copies;
    const bool has_lost_base = copies->tree[0] != '\0' && copies_named(copies, copies->tree) == NULL;

    copies->is_mixed |= has_lost_base || (before.working != 0 && (before.working != tick || tick == RESETTING));
    copies->working = tick;
    run->policy.trees[DFS_TARGET] =
        (struct dfs_sync_tree){is_local(mirror) ? DFS_SITE_LOCAL : DFS_SITE_SECOND, .path = mirror->store.work};
    run->policy.by_time = before.lacks_origins && !copies->is_mixed;
    if (!is_local(mirror) && !mirror->discards && !before.lacks_origins)
        run->policy.guard = copies->is_mixed ? DFS_GUARD_FILES : DFS_GUARD_ALL;
    if (mirror_save(mirror) != DFS_OK)
        return DFS_IO;
    (void)json_object_clear(mirror->store.lease.value); /* the state has all that it carried */
    (void)tree_run(run);
    if (run->view.counts[DFS_SYNC_REFUSED] > 0)
        (void)fprintf(stderr,
                      "dfs: mirror: to keep the work in \"%s\", snapshot it and move it back with --adopt; "
                      "to overwrite it, add --discard\n",
                      dfs_quote_text(mirror->store.work).text);
    if (run->view.status == DFS_REFUSED && !run->view.has_changed) {
        *copies = before;
        (void)mirror_save(mirror);
    }
    return run->view.status;
}

static enum dfs_status end_work(struct mirror *mirror, const char *name)
{
    struct copies *copies = &mirror->copies;

    *copies = (struct copies){.at = copies->at, .count = copies->count};
    (void)snprintf(copies->tree, sizeof copies->tree, "%s", name);
    return mirror_save(mirror);
}

enum dfs_status mirror_reset(struct mirror *mirror, const struct copy *copy)
{
    const struct copy *base = copies_named(&mirror->copies, mirror->copies.tree);
    struct tree_run run = mirror->how;
    char rooms[2][DFS_TREE_PATH_BYTES];

    if (is_local(mirror) || mirror->is_dry || copy == NULL || (copy == base && mirror->copies.working == 0))
        return DFS_OK;
    run.policy.trees[DFS_SOURCE] = tree_of(mirror, copy, rooms[0]);
    run.policy.trees[DFS_TARGET_BASE] = tree_of(mirror, base, rooms[1]);
    run.policy.revives = run.policy.shares_all = true;
    if (run.policy.trees[DFS_SOURCE].site == DFS_SITE_NONE)
        return check(mirror, DFS_NOT_FOUND);
    const enum dfs_status status = run_in_work_area(mirror, &run, RESETTING);

    return status != DFS_OK || run.view.counts[DFS_SYNC_OMITTED] > 0 ? DFS_IO : end_work(mirror, copy->name);
}

/* Publishing ------------------------------------------------------------------------------------------------------- */

/* The oldest gets the plain name, so that no account can take that of a protected snapshot. */
static enum dfs_status choose_name(struct mirror *mirror, const struct tree_snapshot *snapshot, struct copy *copy)
{
    const char *ending = copy->is_incomplete && !tree_is_incomplete(snapshot->name) ? TREE_INCOMPLETE : "";
    enum dfs_status status = DFS_OK;
    bool has_tick = false;
    struct dfs_sync_tree tree;
    char text[DFS_TREE_PATH_BYTES];

    for (const struct tree_snapshot *older = mirror->snapshots.at; older < snapshot; older++)
        has_tick |= strcmp(older->name, snapshot->name) == 0;
    for (int tries = has_tick; tries < 2 && status == DFS_OK; tries++) {
        const int bytes = tries == 0 ? snprintf(text, sizeof text, "%s", ending)
                                     : snprintf(text, sizeof text, "-%llu%s", (unsigned long long)copy->tick, ending);
        int kept = (int)strnlen(snapshot->name, (size_t)(DFS_SNAPSHOT_NAME_BYTES_MAX - bytes));

        while (kept > 0 && dfs_utf8_continues(snapshot->name[kept]))
            kept--;
        memcpy(mempcpy(copy->name, snapshot->name, (size_t)kept), text, (size_t)bytes + 1);
        status = mirror->store.ops->find(&mirror->store, copy->name, &tree, text);
    }
    if (status == DFS_OK)
        return fault_set(DFS_EXISTS, "the target already has \"%s\"; remove that copy", copy->name);
    return status == DFS_NOT_FOUND ? DFS_OK : status;
}

/* Somebody may have written to a part of the work area that the run had finished. */
static enum dfs_status confirm(struct mirror *mirror, struct tree_run run, struct copy *copy)
{
    const bool is_open = !is_local(mirror) && !copy->is_incomplete;
    char room[DFS_TREE_PATH_BYTES];

    run.policy.trees[DFS_TARGET] = tree_of(mirror, copy, room);
    run.policy.mode = DFS_SYNC_DRY_RUN;
    run.policy.guard = DFS_GUARD_NONE;
    run.is_quiet = true;
    copy->is_confirmed = !is_open || tree_run(&run) == DFS_OK;
    if (!is_open || tree_run_changes(&run) == 0)
        return DFS_OK;
    (void)mirror_drop(mirror, copy);
    return check(mirror,
                 fault_set(DFS_PRECONDITION_FAILED, "another program wrote to the tree during the run; run it again"));
}

/* The state lists the copy first. If it then does not appear, the next run drops it. */
static enum dfs_status publish(struct mirror *mirror, const struct tree_snapshot *snapshot, struct tree_run *run)
{
    struct copy copy = {.cluster = mirror->snapshots.cluster,
                        .tick = snapshot->tick,
                        .created_ms = snapshot->created_ms,
                        .folder = snapshot->folder,
                        .copied_ms = dfs_real_wall() / DFS_MILLISECONDS,
                        .is_incomplete = run->view.counts[DFS_SYNC_OMITTED] > 0 ||
                                         (mirror->is_of_copies && tree_is_incomplete(snapshot->name))};
    const struct copy *replaced = copies_of(&mirror->copies, &mirror->snapshots, snapshot);
    const char *event = copy.is_incomplete ? "incomplete" : "copied";

    if (replaced != NULL)
        run->policy.trees[DFS_TARGET_BASE] = (struct dfs_sync_tree){.site = DFS_SITE_NONE};
    if ((replaced != NULL && mirror_drop(mirror, replaced) != DFS_OK) ||
        check(mirror, choose_name(mirror, snapshot, &copy)) != DFS_OK)
        return DFS_IO;
    const size_t index = copies_add(&mirror->copies, &copy);

    if (mirror->is_dry) {
        mirror_print(mirror, "would_copy", copy.name);
        return DFS_OK;
    }
    if (mirror_save(mirror) != DFS_OK ||
        check(mirror, mirror->store.ops->publish(&mirror->store, copy.name, copy.created_ms)) != DFS_OK) {
        copies_drop(&mirror->copies, index);
        return DFS_IO;
    }
    if (confirm(mirror, *run, &mirror->copies.at[index]) != DFS_OK || end_work(mirror, copy.name) != DFS_OK)
        return DFS_IO;
    tree_run_print(run, event, copy.name,
                   json_pack("{s:s, s:o}", event, copy.name, "tick", cli_json_number(copy.tick)));
    return DFS_OK;
}

/* A cluster's work area continues from its last copy, unless only a shared snapshot can tell what that has. */
static const struct copy *choose_base(struct mirror *mirror, const struct tree_snapshot *snapshot,
                                      enum dfs_status *ret_status)
{
    const struct copies *copies = &mirror->copies;
    const struct copy *shared = copies_nearest(copies, &mirror->snapshots, snapshot->tick);
    const struct copy *last = copies_named(copies, copies->tree);

    if (last != NULL && copies->working == 0 && !last->is_confirmed)
        *ret_status = mirror_reset(mirror, shared);
    last = copies_named(copies, copies->tree);
    if (last != NULL && (!is_local(mirror) || last->is_incomplete))
        return last;
    return shared != NULL || copies->count == 0 ? shared : &copies->at[copies->count - 1];
}

/* What is printed of a copy is how it differs from its base, whatever the work area had. */
static void count_changes(struct tree_run *run)
{
    struct tree_run diff = *run;
    struct dfs_sync_tree *trees = diff.policy.trees;

    trees[DFS_TARGET] = trees[trees[DFS_SOURCE_BASE].site != DFS_SITE_NONE ? DFS_SOURCE_BASE : DFS_TARGET_BASE];
    diff.policy =
        (struct dfs_sync_policy){{trees[DFS_SOURCE], trees[DFS_TARGET]}, .mode = DFS_SYNC_DRY_RUN, .removes = true};
    diff.policy.staging = trees[DFS_TARGET].site == DFS_SITE_LOCAL ? run->policy.staging : NULL;
    diff.is_quiet = true;
    if (trees[DFS_TARGET].site != DFS_SITE_NONE && tree_run(&diff) == DFS_OK)
        memcpy(run->view.counts, diff.view.counts, DFS_SYNC_MOVED * sizeof *run->view.counts);
}

enum dfs_status mirror_copy(struct mirror *mirror, const struct tree_snapshot *snapshot)
{
    static char rooms[DONORS_MAX + 1][DFS_TREE_PATH_BYTES];
    struct dfs_sync_tree donors[DONORS_MAX];
    struct tree_run run = mirror->how;
    struct dfs_sync_policy *policy = &run.policy;
    enum dfs_status status = DFS_OK;
    const struct copy *base = choose_base(mirror, snapshot, &status);
    const struct tree_snapshot *shared =
        base != NULL && !base->is_incomplete ? copy_original(base, &mirror->snapshots) : NULL;

    if (base != NULL && shared == NULL && !base->is_confirmed)
        (void)fprintf(stderr, "dfs: mirror: warning: the source no longer has any snapshot that was copied, so "
                              "everything is transferred; keep snapshots for longer than the time between two runs\n");
    policy->trees[DFS_SOURCE] = tree_snapshot_tree(DFS_SITE_FIRST, mirror->directory, snapshot);
    policy->trees[DFS_SOURCE_BASE] =
        tree_snapshot_tree(shared != NULL ? DFS_SITE_FIRST : DFS_SITE_NONE, mirror->directory, shared);
    policy->trees[DFS_TARGET_BASE] = tree_of(mirror, base, rooms[DONORS_MAX]);
    policy->reads_all = base != NULL && (!base->is_confirmed || mirror->copies.is_mixed);
    policy->copies = donors;
    for (size_t i = mirror->copies.count; i-- > 0 && policy->copies_count < DONORS_MAX; policy->copies_count++)
        donors[policy->copies_count] = tree_of(mirror, &mirror->copies.at[i], rooms[policy->copies_count]);
    if (status == DFS_OK && (!mirror->is_dry || (!is_local(mirror) && snapshot == mirror_newest(mirror))))
        status = run_in_work_area(mirror, &run, snapshot->tick);
    mirror->may_skip = run.view.status == DFS_NO_SPACE || run.view.status == DFS_NOT_FOUND;
    if (status == DFS_OK && !mirror->is_dry)
        count_changes(&run);
    if (status == DFS_OK)
        status = publish(mirror, snapshot, &run);
    if ((status != DFS_OK && run.view.status != DFS_REFUSED) || run.view.counts[DFS_SYNC_OMITTED] > 0)
        (void)fprintf(stderr, "dfs: mirror: the copy of \"%s\" is incomplete; %s\n",
                      dfs_quote_text(snapshot->name).text,
                      status != DFS_OK ? "run the command again to continue"
                                       : "it lacks the entries above, or has older versions");
    return status;
}

/* Verifying -------------------------------------------------------------------------------------------------------- */

struct verdict {
    bool is_strict;
    uint64_t differences;
    uint64_t tolerated; /* entries that differ only in their attributes */
};

static void report_difference(struct tree_run *run, const struct dfs_sync_report *report)
{
    struct verdict *verdict = run->ctx;
    const char *how = report->news == DFS_SYNC_ADDED                 ? "the copy lacks it"
                      : report->news == DFS_SYNC_REMOVED             ? "only the copy has it"
                      : (report->differs & DFS_DIFFERS_CONTENT) != 0 ? "the copy differs"
                      : (report->differs & DFS_DIFFERS_SPLIT) != 0
                          ? "the original is a hard link, but the copy is a separate file"
                      : (report->differs & DFS_DIFFERS_JOINED) != 0 ? "the copy is a hard link to an unrelated file"
                                                                    : NULL;
    char shown[CLI_SHOWN_BYTES];

    if (report->news > DFS_SYNC_REMOVED)
        return;
    if (how == NULL && !verdict->is_strict) {
        verdict->tolerated++;
        return;
    }
    if (how == NULL)
        how = (report->differs & DFS_DIFFERS_ATTRIBUTES) != 0
                  ? "the copy differs in its owner, mode, time, ACL or extended attributes"
                  : "the copy differs in its properties or S3 metadata";
    verdict->differences++;
    (void)fprintf(stderr, "dfs: mirror: %s: %s\n", cli_shown(report->path[0] != '\0' ? report->path : "./", shown),
                  how);
}

enum dfs_status mirror_verify(struct mirror *mirror, const struct tree_snapshot *snapshot, struct dfs_sync_tree copy,
                              const char *name)
{
    struct tree_run run = mirror->how;
    struct verdict verdict = {.is_strict = mirror->is_strict};

    run.policy.trees[DFS_SOURCE] = tree_snapshot_tree(DFS_SITE_FIRST, mirror->directory, snapshot);
    run.policy.trees[DFS_TARGET] = copy;
    run.policy.mode = DFS_SYNC_VERIFY;
    run.report = report_difference;
    run.ctx = &verdict;
    const enum dfs_status status = tree_run(&run);
    const bool differs = verdict.differences > 0;

    if (verdict.tolerated > 0)
        (void)fprintf(stderr, "dfs: mirror: warning: the attributes of %llu entr%s differ; --strict lists them\n",
                      (unsigned long long)verdict.tolerated, verdict.tolerated == 1 ? "y" : "ies");
    if (status == DFS_OK && differs && mirror->is_strict && is_local(mirror) && geteuid() != 0)
        (void)fprintf(stderr, "dfs: mirror: the copy \"%s\" differs; note that only root can copy owners\n",
                      dfs_quote_text(name).text);
    else if (status == DFS_OK && differs)
        (void)fprintf(stderr, "dfs: mirror: the copy \"%s\" is damaged; docs/mirror.md explains how to replace it\n",
                      dfs_quote_text(name).text);
    else if (status == DFS_OK)
        mirror_print(mirror, "verified", name);
    return status != DFS_OK ? status : cli_answer(!differs);
}
