/* events.h - reads the event logs of the daemons of a real cluster. */
#ifndef DFS_SIM_REAL_EVENTS_H
#define DFS_SIM_REAL_EVENTS_H

#include "sim/real/daemons.h"

struct sim_real_event {
    enum sim_event kind;
    uint32_t data; /* data server that the event is about, 0 is d1; UINT32_MAX: none */
    dfs_time_ns at;
};

struct sim_real_events {
    const struct sim_real_daemons *daemons;
    long *read_bytes; /* how much of each daemon's log was read; owned, as are all lists below */
    struct sim_real_event *list;
    size_t count;
    json_t *evictions;       /* as `run --json` shows them */
    json_t *leaders;         /* the same */
    uint32_t leader;         /* the host number of the metadata server that began to serve most recently */
    int64_t leader_since_ns; /* by the system's monotonic clock, which all daemons share */
    uint64_t copies;         /* copies that repair has made */
    uint64_t copies_bytes;
    dfs_time_ns copies_first;
    dfs_time_ns copies_last;
    dfs_time_ns repairs_last; /* without moves for balance or spread; 0: none */
};

/* Skips the events that the logs have already. The daemons must live longer. */
void sim_real_events_init(struct sim_real_events *events, const struct sim_real_daemons *daemons);
void sim_real_events_close(struct sim_real_events *events);

/* Reads the events that are new since the last call. */
void sim_real_events_read(struct sim_real_events *events);

uint64_t sim_real_events_count(const struct sim_real_events *events, enum sim_event kind, dfs_time_ns from,
                               dfs_time_ns to);

/* Tells whether the logs have such an event of the data server between these times. */
bool sim_real_events_within(const struct sim_real_events *events, enum sim_event kind, uint32_t data, dfs_time_ns from,
                            dfs_time_ns to);

#endif
