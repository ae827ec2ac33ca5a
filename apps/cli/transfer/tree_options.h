/* tree_options.h - the options that dfs put -r and dfs get -r have in common, and the policies that they select. */
#ifndef DFS_APPS_CLI_TREE_OPTIONS_H
#define DFS_APPS_CLI_TREE_OPTIONS_H

#include "apps/cli/sync/patterns.h"
#include "apps/cli/sync/run.h"

/* Empty when zeroed. The command closes the patterns. */
struct tree_options {
    bool updates, archives, deletes, is_dry, verifies, keeps_newer, one_file_system, is_forced;
    bool repairs; /* only put has this option */
    bool has_exclude, has_exclude_from, has_include;
    struct patterns patterns;
};

cli_reader tree_option_pattern, tree_option_exclude_from; /* excludes.c */

/* The command's own groups of options must have other numbers. */
#define TREE_GROUP_MODE 1

/* The rows for a struct `owner` that has these options in its field `tree`. */
/* clang-format off */
#define TREE_OPTIONS(owner) \
    CLI_FLAG(owner, tree.updates, "update", 0, \
             "with -r: skip files that have the same size and modification time, and no lost blocks"), \
    CLI_FLAG(owner, tree.archives, "archive", 'a', \
             "with -r: copy all attributes exactly, also those of the top directory"), \
    CLI_FLAG(owner, tree.deletes, "delete", 0, "with -r: remove from the target what the source lacks"), \
    CLI_FLAG(owner, tree.is_dry, "dry-run", 'n', \
             "with -r: list what would be added (+), modified (M) or removed (-), and change nothing", \
             .group = TREE_GROUP_MODE), \
    CLI_FLAG(owner, tree.verifies, "verify", 0, \
             "with -r: only compare all bytes and attributes, list the differences, and exit with 1 if any", \
             .group = TREE_GROUP_MODE), \
    CLI_FLAG(owner, tree.keeps_newer, "keep-newer", 'u', \
             "with -r: leave files alone that are newer in the target, as rsync -u does"), \
    CLI_READ(owner, tree, struct tree_options, tree_option_pattern, "exclude", 0, "PATTERN", \
             "with -r: neither copy nor delete what matches this rsync pattern; may be repeated"), \
    CLI_READ(owner, tree, struct tree_options, tree_option_exclude_from, "exclude-from", 0, "FILE", \
             "with -r: read such patterns from FILE, one in each line"), \
    CLI_READ(owner, tree, struct tree_options, tree_option_pattern, "include", 0, "PATTERN", \
             "with -r: make an exception to later patterns"), \
    CLI_FLAG(owner, tree.one_file_system, "one-file-system", 'x', \
             "with -r: do not enter other file systems that are mounted in the local tree"), \
    CLI_FLAG(owner, tree.is_forced, "force", 0, \
             "continue although the copy looks like a mistake, as with --delete and an empty source")
/* clang-format on */

bool tree_options_any(const struct tree_options *options);
enum dfs_status tree_options_check(const struct cli *cli, const struct tree_options *options, bool is_recursive);

/* Completes the policy, of which the caller has set the trees, and runs it. `report` is used only for a real copy.
 * Patterns see `top` before each path: it is "", or a name and a slash. Differences under --verify are
 * CLI_ANSWER_NO. */
enum dfs_status tree_options_run(struct tree_run *run, const struct tree_options *options, const char *top);

#endif
