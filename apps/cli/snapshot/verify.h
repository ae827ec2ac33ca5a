/* verify.h - checks that a target's base has every name of a tree, with the same kind, links and bytes. */
#ifndef DFS_APPS_CLI_VERIFY_H
#define DFS_APPS_CLI_VERIFY_H

#include "apps/cli/snapshot/apply.h"

/* Prints each difference and failure. Returns the exit code, which is 1 for differences. */
int verify_run(const struct tree *tree, struct target *target, bool is_shown);

#endif
