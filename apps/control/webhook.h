/*
 * webhook.h - a thread that sends the cluster's new and ended problems to the setting webhook.
 *
 * The leader chooses the agent that sends, and passes its ledger to the others (core/meta/admin/webhook.h). Each agent
 * stores the URL, so that it can also report that there is no leader. Those reports are staggered by the order of the
 * hosts, and an agent stays silent if another has sent one. A message is sent at least once: an agent that dies just
 * after a delivery causes a repetition.
 */
#ifndef DFS_APPS_CONTROL_WEBHOOK_H
#define DFS_APPS_CONTROL_WEBHOOK_H

struct webhook;

/* The caller keeps `directory`. */
struct webhook *webhook_start(const char *directory);
void webhook_stop(struct webhook *webhook);

#endif
