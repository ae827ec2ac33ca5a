/* tree_options.h - the options that dfs put -r and dfs get -r have in common, and the policies that they select. */
#ifndef DFS_APPS_CLI_TREE_OPTIONS_H
#define DFS_APPS_CLI_TREE_OPTIONS_H

#include "apps/cli/sync/patterns.h"
#include "apps/cli/sync/run.h"

/* A command keeps them as bits, in this order. Only put has the last. */
enum {
    TREE_UPDATE,
    TREE_ARCHIVE,
    TREE_DELETE,
    TREE_DRY_RUN,
    TREE_VERIFY,
    TREE_KEEP_NEWER,
    TREE_EXCLUDE,
    TREE_EXCLUDE_FROM,
    TREE_INCLUDE,
    TREE_ONE_FILE_SYSTEM,
    TREE_FORCE,
    TREE_REPAIR
};
/* clang-format off */
#define TREE_OPTIONS \
    {"update", 0, NULL, "with -r: skip files that have the same size and modification time, and no lost blocks"}, \
    {"archive", 'a', NULL, "with -r: copy all attributes exactly, also those of the top directory"}, \
    {"delete", 0, NULL, "with -r: remove from the target what the source lacks"}, \
    {"dry-run", 'n', NULL, "with -r: list what would be added (+), modified (M) or removed (-), and change nothing"}, \
    {"verify", 0, NULL, \
     "with -r: only compare all bytes and attributes, list the differences, and exit with 1 if any"}, \
    {"keep-newer", 'u', NULL, "with -r: leave files alone that are newer in the target, as rsync -u does"}, \
    {"exclude", 0, "PATTERN", "with -r: neither copy nor delete what matches this rsync pattern; may be repeated"}, \
    {"exclude-from", 0, "FILE", "with -r: read such patterns from FILE, one in each line"}, \
    {"include", 0, "PATTERN", "with -r: make an exception to later patterns"}, \
    {"one-file-system", 'x', NULL, "with -r: do not enter other file systems that are mounted in the local tree"}, \
    {"force", 0, NULL, "continue although the copy looks like a mistake, as with --delete and an empty source"}
/* clang-format on */

/* Empty when zeroed. The command closes the patterns. */
struct tree_options {
    unsigned given;
    struct patterns patterns;
};

/* Both return -1, or the exit code. `option` is one of the above. */
enum dfs_status tree_options_take(const struct cli *cli, struct tree_options *options, int option);
enum dfs_status tree_options_check(const struct cli *cli, const struct tree_options *options, bool is_recursive);

/* Completes the policy, of which the caller has set the trees, and runs it. `report` is used only for a real copy.
 * Patterns see `top` before each path: it is "", or a name and a slash. */
enum dfs_status tree_options_run(struct tree_run *run, const struct tree_options *options, const char *top);

#endif
