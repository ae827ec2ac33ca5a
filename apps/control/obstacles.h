/* obstacles.h - passes the results of the agents' rehearsals to this host's metadata server, which reports them. */
#ifndef DFS_APPS_CONTROL_OBSTACLES_H
#define DFS_APPS_CONTROL_OBSTACLES_H

#include "apps/common/control/local.h"

/* Call these regularly, because a report lapses. `words` is "" if there is no obstacle. */
void obstacles_report_own(const char *directory, const char *words);
void obstacles_report_witness(const char *directory, const char *name, const char *words);

#endif
