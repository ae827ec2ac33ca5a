/* beside.h - a file and a directory can have the same path, which people who type `mv a dir` rarely intend. */
#ifndef DFS_APPS_CLI_BESIDE_H
#define DFS_APPS_CLI_BESIDE_H

#include "apps/cli/transfer/transfer.h"

/* Warns of each transferred file that has a directory's path. */
void beside_check(struct cli_session *session, const struct transfer *transfer);

/* Warns if a file or link has the path of the directory `path`. */
void beside_check_directory(struct cli_session *session, const char *path);

/* Does so for the directory of the first file, which the transfer may have implied. */
void beside_check_parent(struct cli_session *session, const struct transfer *transfer);

#endif
