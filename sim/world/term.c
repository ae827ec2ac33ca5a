#include "sim/world/term.h"

struct meta_r_term sim_term_of(struct dfs_log_record record)
{
    struct dfs_rd r = dfs_rd_make(record.at, record.count);
    enum meta_record_number number;
    union meta_any_record any;

    if (record.count == 0)
        return (struct meta_r_term){.epoch = 0};
    const enum dfs_status status = meta_record_decode(&r, NULL, &number, &any);

    DFS_ASSERT(status == DFS_OK && number == META_RECORD_TERM);
    return any.term;
}

bool sim_term_changes_hands(const struct sim_log_event *event)
{
    if (event->op->verb != DFS_LOG_CLAIM || event->status != DFS_OK)
        return false;
    const struct meta_r_term before = sim_term_of(event->op->term);
    const struct meta_r_term after = sim_term_of(event->op->claim);

    return after.draw != before.draw || after.revision == before.revision;
}
