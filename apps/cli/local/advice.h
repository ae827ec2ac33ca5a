/* advice.h - names the command that works when a user mixes up local clusters. Each prints nothing otherwise. */
#ifndef DFS_APPS_CLI_LOCAL_ADVICE_H
#define DFS_APPS_CLI_LOCAL_ADVICE_H

struct local_cluster;

/* `dfs local VERB` uses the default cluster, but DFS_PROFILE may name another local one. */
void local_advise_directory(const struct local_cluster *used, const char *verb);

/* The servers of this profile do not respond, and may be those of a stopped local cluster. */
void local_advise_start(const char *profile);

/* A cluster was stopped, and the user may have mounted it. */
void local_advise_unmount(void);

#endif
