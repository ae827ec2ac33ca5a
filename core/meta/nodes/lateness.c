#include "core/meta/nodes/lateness.h"

/* Of the typical lateness, one part in so many is that of the newest copy. */
#define NEWEST_PART 4

/* So a single block, which may have been stuck in the network, makes no server slow. */
#define SAMPLE_MAX_NS (3 * META_LATE_NS)

static void add_sample(struct meta_lag *lag, dfs_duration_ns gap_ns, dfs_time_ns now)
{
    lag->measured_at = now;
    lag->typical_ns += dfs_time_min(gap_ns, SAMPLE_MAX_NS) / NEWEST_PART - lag->typical_ns / NEWEST_PART;
    if (gap_ns < META_LATE_NO_MORE_NS)
        lag->trial_at = lag->pause_ns = 0;
    else if (lag->late_from == 0)
        lag->late_from = now;
    else
        lag->lasts = lag->lasts || now - lag->late_from >= META_LATE_LASTING_NS;
    if (lag->typical_ns >= META_LATE_NS)
        lag->is_late = true;
    else if (lag->typical_ns < META_LATE_NO_MORE_NS && gap_ns < META_LATE_NO_MORE_NS)
        *lag = (struct meta_lag){.typical_ns = lag->typical_ns, .measured_at = now};
}

/* A gap counts against both servers until one of them is suspected more than the other. A tie is the receiver's. */
static void add_gap(struct meta_lag *sender, struct meta_lag *receiver, bool is_strained, dfs_duration_ns gap_ns,
                    dfs_time_ns now)
{
    const bool is_open = dfs_time_max(sender->typical_ns, receiver->typical_ns) < META_LATE_NO_MORE_NS;
    const bool is_senders = !is_strained && !receiver->is_late && sender->typical_ns > receiver->typical_ns;
    const bool is_shared = gap_ns < META_LATE_NO_MORE_NS || (is_open && !is_strained);

    if (is_shared || is_senders)
        add_sample(sender, gap_ns, now);
    if (is_shared || !is_senders)
        add_sample(receiver, gap_ns, now);
}

void meta_lateness_stored(struct meta_late_block blocks[META_LATE_BLOCKS], struct meta_lateness *lateness, uint64_t key,
                          bool is_strained, dfs_time_ns now)
{
    struct meta_late_block *block = &blocks[key % META_LATE_BLOCKS];

    if (block->last == NULL || block->key != key || block->first == lateness) { /* the last: it was sent again */
        *block = (struct meta_late_block){.key = key, .first = lateness};
        lateness->stores.measured_at = now;
        lateness->stores.trial_at = 0;
    } else {
        add_gap(&block->last->sends, &lateness->stores, is_strained, now - block->last_at, now);
        block->second_at = block->second_at == 0 ? now : block->second_at;
    }
    block->last = lateness;
    block->last_at = now;
}

void meta_lateness_forget(struct meta_late_block blocks[META_LATE_BLOCKS], uint64_t key)
{
    if (blocks[key % META_LATE_BLOCKS].key == key)
        blocks[key % META_LATE_BLOCKS] = (struct meta_late_block){0};
}

bool meta_lateness_judge(const struct meta_late_block blocks[META_LATE_BLOCKS], uint64_t key, dfs_time_ns now,
                         bool *ret_late)
{
    const struct meta_late_block *block = &blocks[key % META_LATE_BLOCKS];

    *ret_late = block->second_at != 0 && now - block->second_at >= META_LATE_NS;
    return block->key == key;
}

void meta_lateness_answered(struct meta_lateness *lateness, bool late)
{
    if (!late)
        lateness->late_answers = 0;
    else if (lateness->late_answers < META_LATE_ANSWERS)
        lateness->late_answers++;
}

void meta_lag_begin_trial(struct meta_lag *lag, dfs_time_ns now)
{
    lag->pause_ns = dfs_time_min(dfs_time_max(2 * lag->pause_ns, META_TRIAL_FIRST_NS), META_TRIAL_MAX_NS);
    lag->trial_at = now + lag->pause_ns;
}

static bool has_expired(const struct meta_lag *lag, dfs_time_ns now)
{
    return now >= dfs_time_max(lag->measured_at + META_TRIAL_FIRST_NS, lag->trial_at) + META_LATE_KEEP_NS;
}

void meta_lateness_expire(struct meta_lateness *lateness, dfs_time_ns now)
{
    if (has_expired(&lateness->sends, now))
        lateness->sends = (struct meta_lag){0};
    if (has_expired(&lateness->stores, now)) {
        lateness->stores = (struct meta_lag){0};
        lateness->late_answers = 0;
    }
}
