/* neighbors.h - the servers that are configured on this host, and the ports that they leave for another one. */
#ifndef DFS_APPS_CLI_SETUP_NEIGHBORS_H
#define DFS_APPS_CLI_SETUP_NEIGHBORS_H

#include "apps/common/control/record.h"

#define NEIGHBORS_HTTP_STEP 10 /* from a daemon's port to that of its /metrics */

/* The configurations of this host's data servers, by their file names without ".json". It is CONTROL_SCOPED. */
struct control_configs neighbors_data_servers(const char *config_dir);

/* The port of HOST:PORT; 0: it has none, or is nullptr. */
unsigned neighbors_port_of(const char *address);

/* The lowest port for a data server. It and its HTTP port are free, and no other role would use them by default. */
unsigned neighbors_data_port(const char *config_dir);

/* `wanted`, unless another server has it; then a free port. */
unsigned neighbors_http_port(const char *config_dir, unsigned wanted);

#endif
