/*
 * alarms.h - decides which new and ended problems the webhook is told. It does no I/O, and reads no clock.
 *
 * 1. A problem of dfs status is news once it has been shown for DFS_ALARM_BEGIN_NS. Short pauses count as part of that.
 * 2. Its end is news once its check has passed for DFS_ALARM_END_NS. Each relapse multiplies that time by four, up to
 *    an hour, so a flapping problem becomes one long one.
 * 3. Nothing ends while the status is incomplete. A new leader gets longer to find an old problem again.
 * 4. News stays news until it is noted as sent.
 */
#ifndef DFS_APPS_COMMON_STATUS_ALARMS_H
#define DFS_APPS_COMMON_STATUS_ALARMS_H

#include "core/base/time.h"

#include <jansson.h>

#define DFS_ALARM_BEGIN_NS (15 * DFS_SECONDS)
#define DFS_ALARM_END_NS (20 * DFS_SECONDS)
#define DFS_ALARM_NEW_LEADER_NS (120 * DFS_SECONDS)

struct dfs_alarms;

struct dfs_alarms *dfs_alarms_new(void);
void dfs_alarms_free(struct dfs_alarms *alarms);

/* `health`: as from dfs_health_json. `now` is never 0. */
void dfs_alarms_observe(struct dfs_alarms *alarms, json_t *health, dfs_time_ns now);

/*
 * Returns a new object. "began" lists problems as dfs status does, the causes first, and "ended" their earlier "name"
 * and "text". Both have a "key", which is the same for the beginning and the end of a problem.
 */
json_t *dfs_alarms_news(const struct dfs_alarms *alarms, dfs_time_ns now);
/* `news` may have been shortened. */
void dfs_alarms_note_sent(struct dfs_alarms *alarms, json_t *news);

/* The problems that were sent and have not ended, by key: what must outlive a restart, or pass to another sender. */
json_t *dfs_alarms_told(const struct dfs_alarms *alarms);
/* Replaces them. nullptr: there are none. */
void dfs_alarms_adopt(struct dfs_alarms *alarms, json_t *told);

#endif
