/* control_recover.h - dfs control recover: this host continues alone, from its own copy of the journal. */
#ifndef DFS_APPS_CLI_SETUP_CONTROL_RECOVER_H
#define DFS_APPS_CLI_SETUP_CONTROL_RECOVER_H

#include "apps/cli/cli.h"
#include "apps/common/control/local.h"

struct control_recover_options {
    bool is_confirmed;
    bool accepts_loss;
    json_t *lost; /* an array: the names of data servers that need not confirm the metadata */
};

/* The agent does the rest when it starts (apps/control/restored.h). */
enum dfs_status control_recover(const struct cli *cli, const struct control_local *local,
                                const struct control_recover_options *options);

#endif
