/*
 * acknowledged.h - the status checks that an operator can acknowledge, because they report a state that may be chosen.
 *
 * The setting acknowledged_checks has one bit for each, and is stored in the journal. So a new check goes at the end,
 * and needs a new journal format.
 */
#ifndef DFS_CORE_BASE_ACKNOWLEDGED_H
#define DFS_CORE_BASE_ACKNOWLEDGED_H

#define DFS_ACKNOWLEDGEABLE_CHECKS "NO_FAILOVER|DATA_UNREACHABLE|NO_BACKUP|OLD_BACKUP|TRASH_EXPIRED_EARLY"

#define DFS_ACKNOWLEDGED_NO_FAILOVER 1u
#define DFS_ACKNOWLEDGED_DATA_UNREACHABLE 2u
#define DFS_ACKNOWLEDGED_NO_BACKUP 4u
#define DFS_ACKNOWLEDGED_OLD_BACKUP 8u
#define DFS_ACKNOWLEDGED_TRASH_EXPIRED_EARLY 16u

#endif
