#include "apps/cli/transfer/tree_options.h"

#include "apps/cli/mounts.h"
#include "apps/cli/transfer/excludes.h"
#include "apps/common/os/file.h"
#include "apps/lib/inside.h"
#include "core/base/escape.h"
#include "core/wire/snapshot.h"
#include "net_real/os.h"

#include <stdlib.h>
#include <unistd.h>

#define HAS(option) ((options->given & 1u << TREE_##option) != 0)

struct exclusion {
    const struct patterns *patterns;
    const char *top;
};

enum dfs_status tree_options_take(const struct cli *cli, struct tree_options *options, int option)
{
    options->given |= 1u << option;
    if (option == TREE_EXCLUDE || option == TREE_INCLUDE)
        return excludes_add(cli, &options->patterns, cli->options.value, option == TREE_INCLUDE);
    return option == TREE_EXCLUDE_FROM ? excludes_read(cli, &options->patterns, cli->options.value) : DFS_OK;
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

enum dfs_status tree_options_check(const struct cli *cli, const struct tree_options *options, bool is_recursive)
{
    static const struct dfs_option list[] = {TREE_OPTIONS, {.name = "repair"}};
    const unsigned of_trees = options->given & ~(1u << TREE_FORCE);

    if (of_trees != 0 && !is_recursive)
        return cli_bad_usage(cli, "--%s needs -r", list[__builtin_ctz(of_trees)].name);
    if (HAS(REPAIR) && (HAS(UPDATE) || HAS(DELETE) || HAS(VERIFY)))
        return cli_bad_usage(cli, "--repair replaces only lost files; omit --update, --delete and --verify");
    if (HAS(REPAIR) && (HAS(KEEP_NEWER) || HAS(ONE_FILE_SYSTEM)))
        return cli_bad_usage(cli, "--repair replaces all lost files; omit --keep-newer and --one-file-system");
    return DFS_OK;
}

enum overlap { APART, NESTED, SAME };

/* A snapshot is no part of the live directory that shows it. */
static bool is_live_part(const char *directory, const char *path)
{
    char below[DFS_TREE_PATH_BYTES];

    if (!dfs_tree_contains(directory, path))
        return false;
    (void)snprintf(below, sizeof below, "/%s/", path + strlen(directory));
    return strstr(below, "/" DFS_SNAPSHOTS_NAME "/") == NULL;
}

/* How the two trees are related, if the local one is on a mount of the cluster. */
static enum overlap overlap_of(const struct tree_run *run)
{
    const bool imports = run->policy.trees[DFS_SOURCE].site == DFS_SITE_LOCAL;
    const char *remote = run->policy.trees[imports ? DFS_TARGET : DFS_SOURCE].path;
    char local[PATH_MAX];

    if (!mounts_translate(run->policy.trees[imports ? DFS_SOURCE : DFS_TARGET].path, run->remote.session->dfs->cluster,
                          local))
        return APART;
    if (strcmp(local, remote) == 0)
        return SAME;
    return is_live_part(local, remote) || is_live_part(remote, local) ? NESTED : APART;
}

/* Users write the local path of what they want to protect, but a pattern begins at the top of the copy. */
static const char *find_absolute_pattern(const struct tree_run *run, const struct patterns *patterns, const char *top)
{
    const bool imports = run->policy.trees[DFS_SOURCE].site == DFS_SITE_LOCAL;
    char local[PATH_MAX];
    char doubled[2 * PATH_MAX];

    if (realpath(run->policy.trees[imports ? DFS_SOURCE : DFS_TARGET].path, local) == NULL || local[1] == '\0')
        return NULL;
    const char *pattern = patterns_find_below(patterns, local + 1);

    (void)snprintf(doubled, sizeof doubled, "%s%s", local, local);
    const bool may_match =
        top[0] != '\0' ? pattern != NULL && strncmp(pattern, top, strlen(top)) == 0 : dfs_directory_exists(doubled);

    return may_match ? NULL : pattern;
}

enum dfs_status tree_options_run(struct tree_run *run, const struct tree_options *options, const char *top)
{
    const struct exclusion exclusion = {&options->patterns, top};
    struct dfs_sync_policy *policy = &run->policy;
    const struct dfs_sync_tree *source = &policy->trees[DFS_SOURCE];
    const enum overlap overlap = overlap_of(run);
    const char *absolute = find_absolute_pattern(run, &options->patterns, top);
    char text[PATH_MAX > CLI_SHOWN_BYTES ? PATH_MAX : CLI_SHOWN_BYTES];

    if (absolute != NULL) {
        (void)snprintf(text, sizeof text,
                       "the pattern \"/%s\" would match nothing; give its path from the top of the copy",
                       dfs_quote_text(absolute).text);
        return cli_fail(run->verb, DFS_BAD_USAGE, text);
    }
    if (HAS(DELETE) &&
        tree_is_incomplete(source->site == DFS_SITE_LOCAL && realpath(source->path, text) != NULL ? text
                                                                                                  : source->path))
        return cli_fail(run->verb, DFS_BAD_USAGE, "the source is an incomplete copy of a mirror; omit --delete");
    if (HAS(VERIFY) && overlap == SAME && !HAS(FORCE))
        return cli_fail(run->verb, DFS_REFUSED,
                        "the local path is a mount of this very directory, so there is nothing to compare; unmount it");
    policy->mode = HAS(VERIFY) ? DFS_SYNC_VERIFY : HAS(DRY_RUN) ? DFS_SYNC_DRY_RUN : DFS_SYNC_COPY;
    policy->overwrites = !HAS(UPDATE) && !HAS(VERIFY) && !HAS(REPAIR);
    policy->by_time = HAS(UPDATE);
    policy->keeps_newer = HAS(KEEP_NEWER);
    policy->one_file_system = HAS(ONE_FILE_SYSTEM);
    policy->excludes = options->patterns.count > 0 ? is_excluded : NULL;
    policy->excludes_ctx = &exclusion;
    policy->removes = HAS(DELETE);
    policy->repairs = HAS(REPAIR);
    policy->is_exact = HAS(ARCHIVE);
    policy->inherits = policy->tolerates = !HAS(ARCHIVE) && !HAS(REPAIR);
    policy->drops_xattrs = policy->tolerates ? DFS_XATTRS_TRUSTED | DFS_XATTRS_CAPABILITY : 0;
    policy->freezes = source->site != DFS_SITE_LOCAL;
    policy->drops_owners = policy->tolerates && policy->freezes;
    policy->spares = policy->put.precondition == DFS_IF_ABSENT ? DFS_SPARES_ALL
                     : HAS(ARCHIVE)                            ? DFS_SPARES_NONE
                                                               : DFS_SPARES_TOP;
    policy->umask = dfs_os_umask();
    policy->uid = geteuid();
    policy->weighs_risks = !HAS(VERIFY) && !HAS(REPAIR);
    policy->may_be_itself = overlap != APART;
    run->is_forced = HAS(FORCE);
    run->lists = policy->mode != DFS_SYNC_COPY;
    run->report = run->lists ? NULL : run->report;
    const enum dfs_status rc = tree_run(run);

    policy->excludes_ctx = NULL;
    if (run->view.status == DFS_OK && !run->lists && (options->given & ~(1u << TREE_ARCHIVE | 1u << TREE_FORCE)) != 0)
        tree_run_print(run, "updated", policy->trees[DFS_TARGET].path, json_pack("{s:s}", "updated", run->shown));
    if (rc == DFS_OK && HAS(VERIFY) && tree_run_changes(run) == 0 && !run->json)
        (void)printf("verified %s: no differences in %llu entries\n", cli_shown(run->shown, text),
                     (unsigned long long)run->view.seen);
    else if (HAS(VERIFY) && run->view.status == DFS_OK && run->view.counts[DFS_SYNC_OMITTED] > 0 && !run->json)
        (void)printf("partly verified %s: %llu could not be compared; the other entries have %llu difference%s\n",
                     cli_shown(run->shown, text), (unsigned long long)run->view.counts[DFS_SYNC_OMITTED],
                     (unsigned long long)tree_run_changes(run), cli_plural(tree_run_changes(run)));
    return rc == DFS_OK && HAS(VERIFY) ? cli_answer(tree_run_changes(run) == 0) : rc;
}
