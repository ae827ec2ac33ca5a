/* control_recover.h - dfs control recover: this host continues alone, from its own copy of the journal. */
#ifndef DFS_APPS_CLI_SETUP_CONTROL_RECOVER_H
#define DFS_APPS_CLI_SETUP_CONTROL_RECOVER_H

#include "apps/cli/cli.h"
#include "apps/common/control/local.h"

/* Returns the exit code. The agent does the rest when it starts (apps/control/restored.h). */
int control_recover(const struct cli_options *cli, const struct control_local *local, bool is_confirmed,
                    bool accepts_loss);

#endif
