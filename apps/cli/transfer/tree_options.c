#include "apps/cli/transfer/tree_options.h"

#include "net_real/os.h"

#include <stdlib.h>

#define HAS(option) ((options & 1u << TREE_##option) != 0)

int tree_options_check(const struct cli_options *cli, unsigned options, bool is_recursive)
{
    static const struct dfs_option list[] = {TREE_OPTIONS, {.name = "repair"}};

    if (options != 0 && !is_recursive)
        return cli_bad_usage(cli, "--%s needs -r", list[__builtin_ctz(options)].name);
    if (HAS(REPAIR) && (HAS(UPDATE) || HAS(DELETE) || HAS(VERIFY)))
        return cli_bad_usage(cli, "--repair replaces only lost files; omit --update, --delete and --verify");
    return -1;
}

int tree_options_run(struct tree_run *run, unsigned options)
{
    struct dfs_sync_policy *policy = &run->policy;
    const struct dfs_sync_tree *source = &policy->trees[DFS_SOURCE];
    char text[PATH_MAX > CLI_SHOWN_BYTES ? PATH_MAX : CLI_SHOWN_BYTES];

    if (HAS(DELETE) &&
        tree_is_incomplete(source->site == DFS_SITE_LOCAL && realpath(source->path, text) != NULL ? text
                                                                                                  : source->path))
        return cli_fail(run->verb, DFS_BAD_USAGE, "the source is an incomplete copy of a mirror; omit --delete");
    policy->mode = HAS(VERIFY) ? DFS_SYNC_VERIFY : HAS(DRY_RUN) ? DFS_SYNC_DRY_RUN : DFS_SYNC_COPY;
    policy->overwrites = !HAS(UPDATE) && !HAS(VERIFY) && !HAS(REPAIR);
    policy->by_time = HAS(UPDATE);
    policy->removes = HAS(DELETE);
    policy->repairs = HAS(REPAIR);
    policy->inherits = policy->tolerates = !HAS(ARCHIVE) && !HAS(REPAIR);
    policy->drops_xattrs = policy->tolerates ? DFS_XATTRS_TRUSTED | DFS_XATTRS_CAPABILITY : 0;
    policy->freezes = source->site != DFS_SITE_LOCAL;
    policy->drops_owners = policy->tolerates && policy->freezes;
    policy->spares = policy->put.precondition == DFS_IF_ABSENT ? DFS_SPARES_ALL
                     : HAS(ARCHIVE)                            ? DFS_SPARES_NONE
                                                               : DFS_SPARES_TOP;
    policy->umask = dfs_os_umask();
    run->lists = policy->mode != DFS_SYNC_COPY;
    run->report = run->lists ? NULL : run->report;
    const int rc = tree_run(run);

    if (run->view.status == DFS_OK && !run->lists && (options & ~(1u << TREE_ARCHIVE)) != 0)
        tree_run_print(run, "updated", policy->trees[DFS_TARGET].path, json_pack("{s:s}", "updated", run->shown));
    if (rc == 0 && HAS(VERIFY) && tree_run_changes(run) == 0 && !run->json)
        (void)printf("verified %s: no differences in %llu entries\n", cli_shown(run->shown, text),
                     (unsigned long long)run->view.seen);
    else if (HAS(VERIFY) && run->view.status == DFS_OK && run->view.counts[DFS_SYNC_OMITTED] > 0 && !run->json)
        (void)printf("partly verified %s: %llu could not be compared; the other entries have %llu difference%s\n",
                     cli_shown(run->shown, text), (unsigned long long)run->view.counts[DFS_SYNC_OMITTED],
                     (unsigned long long)tree_run_changes(run), cli_plural(tree_run_changes(run)));
    return rc == 0 && HAS(VERIFY) ? tree_run_changes(run) > 0 : rc;
}
