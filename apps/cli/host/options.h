/* options.h - the options that several commands for hosts have. */
#ifndef DFS_APPS_CLI_HOST_OPTIONS_H
#define DFS_APPS_CLI_HOST_OPTIONS_H

#include "apps/cli/cli.h"
#include "apps/common/setup/service.h"

#define HOST_CONFIG_DIR(owner, field) \
    CLI_TEXT(owner, field, "config-dir", 0, "DIR", "this host's configuration directory; default: " SERVICE_CONFIG_DIR)

#endif
