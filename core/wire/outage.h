/* outage.h - why a metadata server is unavailable (STATUS_2). Clients choose their advice by it. */
#ifndef DFS_CORE_WIRE_OUTAGE_H
#define DFS_CORE_WIRE_OUTAGE_H

/* These numbers never change. A client treats one that it does not know as NOT_SERVING. */
enum dfs_outage {
    DFS_OUTAGE_UNTOLD = 0,      /* a plain STATUS */
    DFS_OUTAGE_NOT_SERVING = 1, /* it is starting or stopping, or there is no leader yet */
    DFS_OUTAGE_OTHER_LEADER = 2,
    DFS_OUTAGE_NO_JOURNAL = 3, /* etcd does not respond */
    DFS_OUTAGE_NO_KEYS = 4,    /* it has not reached an auth server yet */
    DFS_OUTAGE_WITH_REMEDY = 5 /* the words have the form "REASON; REMEDY" */
};

#endif
