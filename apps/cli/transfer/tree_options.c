#include "apps/cli/transfer/tree_options.h"

#include "apps/cli/transfer/excludes.h"
#include "core/base/escape.h"
#include "net_real/os.h"

#include <stdlib.h>

#define HAS(option) ((options->given & 1u << TREE_##option) != 0)

struct exclusion {
    const struct patterns *patterns;
    const char *top;
};

int tree_options_take(const struct cli_options *cli, struct tree_options *options, int option)
{
    options->given |= 1u << option;
    if (option == TREE_EXCLUDE)
        return excludes_add(cli, &options->patterns, cli->options.value);
    return option == TREE_EXCLUDE_FROM ? excludes_read(cli, &options->patterns, cli->options.value) : -1;
}

static bool is_excluded(const void *ctx, const char *path)
{
    const struct exclusion *exclusion = ctx;
    const size_t top_bytes = strlen(exclusion->top);
    char whole[DFS_TREE_PATH_BYTES + PATH_MAX];

    (void)snprintf(whole, sizeof whole, "%s%s", exclusion->top, path);
    (void)dfs_path_unescape(whole + top_bytes);
    return patterns_exclude(exclusion->patterns, whole);
}

int tree_options_check(const struct cli_options *cli, const struct tree_options *options, bool is_recursive)
{
    static const struct dfs_option list[] = {TREE_OPTIONS, {.name = "repair"}};

    if (options->given != 0 && !is_recursive)
        return cli_bad_usage(cli, "--%s needs -r", list[__builtin_ctz(options->given)].name);
    if (HAS(REPAIR) && (HAS(UPDATE) || HAS(DELETE) || HAS(VERIFY)))
        return cli_bad_usage(cli, "--repair replaces only lost files; omit --update, --delete and --verify");
    if (HAS(REPAIR) && (HAS(KEEP_NEWER) || HAS(ONE_FILE_SYSTEM)))
        return cli_bad_usage(cli, "--repair replaces all lost files; omit --keep-newer and --one-file-system");
    return -1;
}

int tree_options_run(struct tree_run *run, const struct tree_options *options, const char *top)
{
    const struct exclusion exclusion = {&options->patterns, top};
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
    policy->keeps_newer = HAS(KEEP_NEWER);
    policy->one_file_system = HAS(ONE_FILE_SYSTEM);
    policy->excludes = options->patterns.count > 0 ? is_excluded : NULL;
    policy->excludes_ctx = &exclusion;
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

    policy->excludes_ctx = NULL;
    if (run->view.status == DFS_OK && !run->lists && (options->given & ~(1u << TREE_ARCHIVE)) != 0)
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
