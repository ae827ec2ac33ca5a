#include "core/meta/tasks.h"

#include "core/base/mem.h"
#include "core/meta/copies/transfers.h"
#include "core/meta/failover/fetch.h"
#include "core/meta/nodes/table.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/space.h"
#include "core/meta/server/task.h"

enum when : uint8_t { WHEN_ALWAYS, WHEN_LEADING_OR_FOLLOWING, WHEN_LEADING, WHEN_MINUTE_ENDS, WHEN_REPLICAS_CHANGE };

#define TASK(name, when, description) extern const struct meta_task meta_##name##_task;
#include "core/meta/tasks.def"
#undef TASK

static const struct {
    const struct meta_task *task;
    enum when when;
} rows[] = {
#define TASK(name, when, description) {&meta_##name##_task, when},
#include "core/meta/tasks.def"
#undef TASK
};

static constexpr size_t ROWS_COUNT = sizeof rows / sizeof rows[0];

void meta_tasks_init(struct dfs_meta *meta)
{
    for (size_t i = 0; i < ROWS_COUNT; i++) {
        if (rows[i].task->init != nullptr)
            rows[i].task->init(meta);
    }
}

void meta_tasks_close(struct dfs_meta *meta)
{
    for (size_t i = 0; i < ROWS_COUNT; i++) {
        if (rows[i].task->close != nullptr)
            rows[i].task->close(meta);
    }
}

void meta_tasks_start(struct dfs_meta *meta)
{
    for (size_t i = 0; i < ROWS_COUNT; i++) {
        if (rows[i].task->start != nullptr)
            rows[i].task->start(meta);
    }
}

/* Returns the earliest deadline (mono). */
static dfs_time_ns run(struct dfs_meta *meta, enum when when)
{
    dfs_time_ns next = DFS_NEVER;

    for (size_t i = 0; i < ROWS_COUNT; i++) {
        if (rows[i].when == when)
            next = dfs_time_min(next, rows[i].task->step(meta));
    }
    return next;
}

dfs_time_ns meta_tasks_step(struct dfs_meta *meta)
{
    dfs_time_ns next = run(meta, WHEN_ALWAYS);

    if (meta_is_serving(meta) || (meta->phase == META_FOLLOWING && !meta_fetch_is_running(meta)))
        next = dfs_time_min(next, run(meta, WHEN_LEADING_OR_FOLLOWING));
    if (meta_is_serving(meta))
        next = dfs_time_min(next, run(meta, WHEN_LEADING));
    return next;
}

/* Each minute ------------------------------------------------------------------------------------------------------ */

static dfs_time_ns served_step(struct dfs_meta *meta)
{
    if (meta->space->is_short)
        return DFS_NEVER; /* a full disk may stay full for days, which one record then covers */
    if (meta->now - meta->served_since >= META_SERVED_EVERY_NS) {
        meta_append(meta, META_RECORD_SERVED, &(struct meta_r_served){.served_ms = meta_served_ms(meta)});
        const dfs_time_ns next = run(meta, WHEN_MINUTE_ENDS);

        DFS_ASSERT(next == DFS_NEVER); /* a task with a timer of its own belongs to WHEN_LEADING */
    }
    return dfs_time_add(meta->served_since, META_SERVED_EVERY_NS);
}

const struct meta_task meta_served_task = {.step = served_step};

/* When replicas change --------------------------------------------------------------------------------------------- */

/* Both are in fair time. */
struct meta_wake {
    dfs_time_ns next; /* the server asks for a step then */
    dfs_time_ns due;  /* the first step from then on runs the tasks, even if nothing has happened */
};

static void replicas_init(struct dfs_meta *meta)
{
    meta->wake = dfs_alloc_zero(sizeof *meta->wake);
}

static void replicas_close(struct dfs_meta *meta)
{
    dfs_free(meta->wake);
}

static void replicas_start(struct dfs_meta *meta)
{
    DFS_ASSERT(meta_is_serving(meta) && !meta->nodes->warm);
    meta->nodes_stirred = true;
}

/* In fair time. `asked` is what the steps have returned. */
static dfs_time_ns next_deadline(const struct dfs_meta *meta, dfs_time_ns asked)
{
    dfs_time_ns fair = asked == DFS_NEVER ? DFS_NEVER : asked - meta->stall.total_ns;

    for (size_t i = 0; i < ROWS_COUNT; i++) {
        if (rows[i].task->deadline == nullptr)
            continue;
        DFS_ASSERT(rows[i].when == WHEN_REPLICAS_CHANGE);
        fair = dfs_time_min(fair, rows[i].task->deadline(meta));
    }
    return fair;
}

static dfs_time_ns wake_at(const struct dfs_meta *meta)
{
    const struct meta_nodes *nodes = meta->nodes;
    dfs_time_ns mono = meta_mono(meta, meta->wake->next);

    /* The server notices a stall of its own only in a step that it asked for and that came late. So it asks for one
     * often while it judges the silence of others. */
    if (nodes->count > nodes->states[DFS_NODE_EVICTED])
        mono = dfs_time_min(mono, meta->now + meta->config.heartbeat_interval_ns / 4);
    /* An overdue deadline is unfinished work, not a stall. */
    return dfs_time_max(mono, meta->now);
}

static dfs_time_ns replicas_step(struct dfs_meta *meta)
{
    struct meta_wake *wake = meta->wake;

    /* Nearly all steps of a busy server are about files and change nothing for data servers. */
    if (!meta->nodes_stirred && !meta->repair->stirred && meta->fair < wake->due)
        return wake_at(meta);
    meta->nodes_stirred = false;
    meta->repair->stirred = false;
    const dfs_time_ns asked = run(meta, WHEN_REPLICAS_CHANGE);

    if (asked <= meta->now) {
        meta->nodes_stirred = true;
        return meta->now;
    }
    wake->next = next_deadline(meta, asked);
    wake->due = dfs_time_min(wake->next, meta_transfers_measure_at(meta));
    return wake_at(meta);
}

const struct meta_task meta_replicas_task = {
    .init = replicas_init, .close = replicas_close, .start = replicas_start, .step = replicas_step};
