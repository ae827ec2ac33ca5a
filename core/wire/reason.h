/*
 * reason.h - what a program must know about a reply beyond its status. The reply's words are only for people.
 *
 * STATUS_2, CHANGED_2 and MADE carry it. Add one only if a program acts on it.
 */
#ifndef DFS_CORE_WIRE_REASON_H
#define DFS_CORE_WIRE_REASON_H

#include <stdint.h>

/* These numbers never change. A program ignores one that it does not know. */
enum dfs_reason : uint8_t {
    DFS_REASON_NONE = 0,

    /* With UNAVAILABLE. Clients choose their advice by them. */
    DFS_REASON_NOT_SERVING = 1, /* it is starting or stopping, or there is no leader yet */
    DFS_REASON_OTHER_LEADER = 2,
    DFS_REASON_NO_JOURNAL = 3,  /* etcd does not respond */
    DFS_REASON_NO_KEYS = 4,     /* it has not reached an auth server yet */
    DFS_REASON_WITH_REMEDY = 5, /* the words have the form "CAUSE; REMEDY" */

    DFS_REASON_PLAIN = 6,   /* a refusal that its status explains fully, so a program may use its own words */
    DFS_REASON_WARNING = 7, /* a success whose words the user should see */
    DFS_REASON_REMOVED = 8, /* with DENIED: this data server was removed from the cluster, and must exit */

    DFS_REASON_SOURCE_CHANGED = 9 /* never sent: a local file changed while it was being uploaded */
};

#endif
