#include "apps/cli/transfer/tree_options.h"

#include "apps/cli/mounts.h"
#include "apps/common/os/file.h"
#include "apps/lib/inside.h"
#include "core/base/escape.h"
#include "core/wire/snapshot.h"
#include "net_real/os.h"

#include <stdlib.h>
#include <unistd.h>

struct exclusion {
    const struct patterns *patterns;
    const char *top;
};

/* The name of the first given option that needs -r, or nullptr. */
static const char *find_recursive(const struct tree_options *options)
{
    const struct {
        bool is_given;
        const char *name;
    } all[] = {
        {options->updates, "update"},      {options->archives, "archive"},
        {options->deletes, "delete"},      {options->is_dry, "dry-run"},
        {options->verifies, "verify"},     {options->keeps_newer, "keep-newer"},
        {options->has_exclude, "exclude"}, {options->has_exclude_from, "exclude-from"},
        {options->has_include, "include"}, {options->one_file_system, "one-file-system"},
        {options->repairs, "repair"},
    };

    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++) {
        if (all[i].is_given)
            return all[i].name;
    }
    return nullptr;
}

bool tree_options_any(const struct tree_options *options)
{
    return options->is_forced || find_recursive(options) != nullptr;
}

/* Whether a copy is more than a plain one, so that its counts are of interest. */
static bool is_selective(struct tree_options options)
{
    options.archives = false;
    return find_recursive(&options) != nullptr;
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
    if (!is_recursive && find_recursive(options) != nullptr)
        return cli_bad_usage(cli, "--%s needs -r", find_recursive(options));
    if (options->repairs && (options->updates || options->deletes || options->verifies))
        return cli_bad_usage(cli, "--repair replaces only lost files; omit --update, --delete and --verify");
    if (options->repairs && (options->keeps_newer || options->one_file_system))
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
    return strstr(below, "/" DFS_SNAPSHOTS_NAME "/") == nullptr;
}

static const char *path_of(const struct tree_run *run, bool is_local)
{
    const struct dfs_sync_tree *trees = run->policy.trees;

    if ((trees[DFS_SOURCE].site == DFS_SITE_LOCAL) == is_local)
        return trees[DFS_SOURCE].path;
    return trees[DFS_TARGET].path;
}

/* How the two trees are related, if the local one is on a mount of the cluster. */
static enum overlap overlap_of(const struct tree_run *run)
{
    const char *remote = path_of(run, false);
    char local[PATH_MAX];

    if (!mounts_translate(path_of(run, true), run->remote.session->dfs->cluster, local))
        return APART;
    if (strcmp(local, remote) == 0)
        return SAME;
    return is_live_part(local, remote) || is_live_part(remote, local) ? NESTED : APART;
}

/* Users write the local path of what they want to protect, but a pattern begins at the top of the copy. */
static const char *find_absolute_pattern(const struct tree_run *run, const struct patterns *patterns, const char *top)
{
    char local[PATH_MAX];
    char doubled[2 * PATH_MAX];

    if (realpath(path_of(run, true), local) == nullptr || local[1] == '\0')
        return nullptr;
    const char *pattern = patterns_find_below(patterns, local + 1);

    (void)snprintf(doubled, sizeof doubled, "%s%s", local, local);
    if (top[0] == '\0' && dfs_directory_exists(doubled))
        return nullptr;
    if (top[0] != '\0' && pattern != nullptr && strncmp(pattern, top, strlen(top)) == 0)
        return nullptr;
    return pattern;
}

static bool is_incomplete(const struct dfs_sync_tree *source)
{
    char path[PATH_MAX];

    if (source->site == DFS_SITE_LOCAL && realpath(source->path, path) != nullptr)
        return tree_is_incomplete(path);
    return tree_is_incomplete(source->path);
}

static void complete_policy(struct dfs_sync_policy *policy, const struct tree_options *options)
{
    policy->mode = DFS_SYNC_COPY;
    if (options->verifies)
        policy->mode = DFS_SYNC_VERIFY;
    else if (options->is_dry)
        policy->mode = DFS_SYNC_DRY_RUN;
    policy->overwrites = !options->updates && !options->verifies && !options->repairs;
    policy->by_time = options->updates;
    policy->keeps_newer = options->keeps_newer;
    policy->one_file_system = options->one_file_system;
    if (options->patterns.count > 0)
        policy->excludes = is_excluded;
    policy->removes = options->deletes;
    policy->repairs = options->repairs;
    policy->is_exact = options->archives;
    policy->inherits = policy->tolerates = !options->archives && !options->repairs;
    if (policy->tolerates)
        policy->drops_xattrs = DFS_XATTRS_TRUSTED | DFS_XATTRS_CAPABILITY;
    policy->freezes = policy->trees[DFS_SOURCE].site != DFS_SITE_LOCAL;
    policy->drops_owners = policy->tolerates && policy->freezes;
    policy->spares = DFS_SPARES_TOP;
    if (policy->put.precondition == DFS_IF_ABSENT)
        policy->spares = DFS_SPARES_ALL;
    else if (options->archives)
        policy->spares = DFS_SPARES_NONE;
    policy->umask = dfs_os_umask();
    policy->uid = geteuid();
    policy->weighs_risks = !options->verifies && !options->repairs;
}

static enum dfs_status end_verification(const struct tree_run *run, enum dfs_status status)
{
    const unsigned long long changes = tree_run_changes(run);
    const unsigned long long omitted = run->view.counts[DFS_SYNC_OMITTED];
    char shown[CLI_SHOWN_BYTES];

    if (status == DFS_OK && changes == 0 && !run->json)
        (void)printf("verified %s: no differences in %llu entries\n", cli_shown(run->shown, shown),
                     (unsigned long long)run->view.seen);
    else if (run->view.status == DFS_OK && omitted > 0 && !run->json)
        (void)printf("partly verified %s: %llu could not be compared; the other entries have %llu difference%s\n",
                     cli_shown(run->shown, shown), omitted, changes, cli_plural(changes));
    return cli_worse(status, cli_answer(changes == 0));
}

enum dfs_status tree_options_run(struct tree_run *run, const struct tree_options *options, const char *top)
{
    const struct exclusion exclusion = {&options->patterns, top};
    struct dfs_sync_policy *policy = &run->policy;
    const enum overlap overlap = overlap_of(run);
    const char *absolute = find_absolute_pattern(run, &options->patterns, top);
    char words[PATH_MAX];

    if (absolute != nullptr) {
        (void)snprintf(words, sizeof words,
                       "the pattern \"/%s\" would match nothing; give its path from the top of the copy",
                       dfs_quote_text(absolute).text);
        return cli_fail(run->verb, DFS_BAD_USAGE, words);
    }
    if (options->deletes && is_incomplete(&policy->trees[DFS_SOURCE]))
        return cli_fail(run->verb, DFS_BAD_USAGE, "the source is an incomplete copy of a mirror; omit --delete");
    if (options->verifies && overlap == SAME && !options->is_forced)
        return cli_fail(run->verb, DFS_REFUSED,
                        "the local path is a mount of this very directory, so there is nothing to compare; unmount it");
    complete_policy(policy, options);
    policy->excludes_ctx = &exclusion;
    policy->may_be_itself = overlap != APART;
    run->is_forced = options->is_forced;
    run->lists = policy->mode != DFS_SYNC_COPY;
    if (run->lists)
        run->report = nullptr;
    const enum dfs_status status = tree_run(run);

    policy->excludes_ctx = nullptr;
    if (options->verifies)
        return end_verification(run, status);
    if (run->view.status == DFS_OK && !run->lists && is_selective(*options))
        tree_run_print(run, "updated", policy->trees[DFS_TARGET].path, json_pack("{s:s}", "updated", run->shown));
    return status;
}
