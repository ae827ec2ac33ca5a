/* operator.h - the key "operator". */
#ifndef DFS_SIM_SCENARIO_OPERATOR_H
#define DFS_SIM_SCENARIO_OPERATOR_H

#include <stdint.h>

/* What the simulated operator does (sim/operator). Zero turns an activity off. */
struct sim_operator_words {
    int64_t status_ns;
    int64_t accounts_ns;
    int64_t features_ns;
    int64_t snapshots_ns;
    int64_t backups_ns;
    int64_t commands;
    int64_t quotas;
    int64_t lifecycle;
    int64_t lifecycle_acls;
    int64_t reboots;
    int64_t outages;
    int64_t lost_replies_ppb;
    bool heal;
    bool resolve;
    bool shutdown;
};

#endif
