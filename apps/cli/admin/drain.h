/* drain.h - how far the drain of some data servers is, from the leader's answer to cli_without_ask. */
#ifndef DFS_APPS_CLI_ADMIN_DRAIN_H
#define DFS_APPS_CLI_ADMIN_DRAIN_H

#include "apps/cli/admin/without.h"

uint64_t cli_drain_blocks_left(const struct cli_without *left);

/* Why the drain can never end; "": it can. Returns `words`. */
const char *cli_drain_obstacle(const struct cli_without *left, char words[CLI_WORDS_BYTES]);

/* "1204 blocks (3.4 GB) left to copy, about 5 min". Returns `words`. */
const char *cli_drain_left(const struct cli_without *left, char words[CLI_WORDS_BYTES]);

/* Shows the progress on a terminal. Returns OK when the drain has ended, and CLI_ANSWER_NO if it never can. */
enum dfs_status cli_drain_wait(struct cli_session *session, const char *what, struct cli_stopping *typed,
                               struct cli_without *left);

#endif
