#include "apps/common/log_limit.h"

static struct dfs_log_limit_slot *slot_for(struct dfs_log_limit *limit, uint64_t key, dfs_time_ns now)
{
    struct dfs_log_limit_slot *oldest = limit->slots;

    for (struct dfs_log_limit_slot *slot = limit->slots; slot < limit->slots + DFS_LOG_LIMIT_KEYS; slot++) {
        if (slot->key == key)
            return slot;
        if (slot->quiet_until < oldest->quiet_until)
            oldest = slot;
    }
    if (oldest->quiet_until > now)
        return &limit->slots[DFS_LOG_LIMIT_KEYS];
    *oldest = (struct dfs_log_limit_slot){.key = key};
    return oldest;
}

bool dfs_log_limit_admits(struct dfs_log_limit *limit, uint64_t key, dfs_time_ns now, uint64_t *ret_omitted)
{
    struct dfs_log_limit_slot *slot = slot_for(limit, key, now);

    if (now < slot->quiet_until) {
        slot->omitted++;
        return false;
    }
    *ret_omitted = slot->omitted;
    slot->omitted = 0;
    slot->quiet_until = dfs_time_add(now, DFS_LOG_LIMIT_NS);
    return true;
}
