/*
 * backups.h - this host's nightly archive, if the cluster has the setting backup_recipient.
 *
 * A child process runs dfs cluster backup, so a long backup delays no round. That command stores the archive on the
 * data disks, and reports to the status. This works on a cluster's only control host too, where the rest of the agent
 * is idle.
 */
#ifndef DFS_APPS_CONTROL_BACKUPS_H
#define DFS_APPS_CONTROL_BACKUPS_H

struct backups;

/* The caller keeps `directory`. */
struct backups *backups_new(const char *directory);
void backups_free(struct backups *backups); /* stops a running backup */

/* Call it every few seconds. It waits for at most one metadata server that does not respond. */
void backups_tend(struct backups *backups);

#endif
