/* Runs calls, their inode locks and timers, and passes the machine's answers to them. */
#include "sim/workload/kernel_internal.h"

#include "core/base/assert.h"
#include "core/base/mem.h"

#include <string.h>

/* Written bytes on their way to the machine. */
#define POOL_BYTES ((size_t)64 << 20)

/* The mount invalidates in another thread, so answers that it sends later can overtake. */
#define INVALIDATE_NS (DFS_MILLISECONDS / 5)

/* Memory pressure evicts the inode after one in so many releases. */
#define EVICT_ONE_IN 4

struct timer {
    struct dfs_list link;
    struct sim_kernel *kernel;
    void (*fire)(struct timer *timer); /* NULL: the host went down meanwhile */
    struct sim_call *call;
    struct sim_open file;
    struct sim_invalidation invalidation;
};

static bool has_path(const struct sim_call *call)
{
    return call->kind == SIM_CALL_OPEN || call->kind >= SIM_CALL_STAT;
}

static struct sim_call *call_of(struct dfs_list *link)
{
    return dfs_container_of(link, struct sim_call, state.link);
}

void sim_kernel_resume(struct sim_kernel *kernel, struct sim_call *call)
{
    dfs_heap_set(&kernel->runnable, &call->state.of_runnable, call->state.serial);
}

static void remove_call(struct sim_kernel *kernel, struct sim_call_state *state)
{
    dfs_list_remove(&state->link);
    dfs_list_remove(&state->of_blocked);
    dfs_list_remove(&state->of_lockers);
    dfs_heap_remove(&kernel->runnable, &state->of_runnable);
    (void)dfs_map_remove(&kernel->by_command, &state->command);
}

static void run_calls(struct sim_kernel *kernel)
{
    if (kernel->is_running)
        return;
    kernel->is_running = true;
    for (struct dfs_heap_item *oldest; (oldest = dfs_heap_take(&kernel->runnable)) != NULL;) {
        struct sim_call *call = dfs_container_of(oldest, struct sim_call, state.of_runnable);

        if (has_path(call))
            sim_names_advance(kernel, call);
        else
            sim_data_advance(kernel, call);
    }
    kernel->is_running = false;
    sim_inodes_collect(kernel);
}

/* Requests ----------------------------------------------------------------------------------------------------------- */

void sim_kernel_send(struct sim_kernel *kernel, struct sim_call *call, uint32_t code, const void *argument,
                     size_t bytes)
{
    const bool only_looks = code == DFS_FILES_LOOKUP || code == DFS_FILES_GET_ATTRIBUTES || code == DFS_FILES_READ;
    const bool names_caller = call->caller.pid != 0 && !only_looks;

    DFS_ASSERT(call->state.command == 0);
    kernel->has_hidden_lockers |= code == DFS_FILES_LOCK && !names_caller;
    if (names_caller)
        sim_kernel_notify(kernel, DFS_FILES_SET_CALLER, &call->caller, sizeof call->caller);
    call->state.code = code;
    call->state.clock = ++kernel->clock;
    call->state.command = sim_client_command(kernel->run->cluster, kernel->client, code, argument, bytes);
    if (names_caller) /* other workloads send their commands directly */
        sim_kernel_notify(kernel, DFS_FILES_SET_CALLER, &(struct dfs_files_caller){0}, sizeof call->caller);
    if (call->state.command == 0)
        sim_kernel_finish(kernel, call, DFS_ABORTED);
    else
        dfs_map_insert(&kernel->by_command, call);
}

bool sim_kernel_has_hidden_lockers(const struct sim_kernel *kernel)
{
    return kernel->has_hidden_lockers;
}

void sim_kernel_notify(struct sim_kernel *kernel, uint32_t code, const void *argument, size_t bytes)
{
    (void)sim_host_command(kernel->run->cluster->clients[kernel->client].host, 0, code, argument, bytes);
}

void sim_kernel_finish(struct sim_kernel *kernel, struct sim_call *call, enum dfs_status status)
{
    uint8_t *content = call->state.content; /* `done` may free or reuse the call */

    remove_call(kernel, &call->state);
    sim_kernel_unlock(kernel, call);
    if (call->state.buf != NULL)
        dfs_buf_unref(call->state.buf);
    call->done(call, status);
    dfs_free(content);
}

/* Inode locks -------------------------------------------------------------------------------------------------------- */

static bool is_locked_by_other(struct sim_kernel *kernel, const struct sim_call *call, uint64_t node)
{
    dfs_list_each(at, &kernel->lockers)
    {
        const struct sim_call *other = dfs_container_of(at, struct sim_call, state.of_lockers);

        if (node != 0 && other != call && (other->state.locked[0] == node || other->state.locked[1] == node))
            return true;
    }
    return false;
}

bool sim_kernel_lock(struct sim_kernel *kernel, struct sim_call *call, uint64_t node, uint64_t other)
{
    if (is_locked_by_other(kernel, call, node) || is_locked_by_other(kernel, call, other)) {
        sim_kernel_block(kernel, call);
        return false;
    }
    if (!dfs_list_linked(&call->state.of_lockers))
        dfs_list_push(&kernel->lockers, &call->state.of_lockers);
    call->state.locked[0] = node;
    call->state.locked[1] = other;
    return true;
}

void sim_kernel_unlock(struct sim_kernel *kernel, struct sim_call *call)
{
    if (call->state.locked[0] != 0)
        sim_kernel_wake(kernel);
    call->state.locked[0] = call->state.locked[1] = 0;
    dfs_list_remove(&call->state.of_lockers);
}

void sim_kernel_block(struct sim_kernel *kernel, struct sim_call *call)
{
    DFS_ASSERT(!dfs_list_linked(&call->state.of_blocked));
    dfs_list_push(&kernel->blocked, &call->state.of_blocked);
}

void sim_kernel_wake(struct sim_kernel *kernel)
{
    for (struct dfs_list *at; (at = dfs_list_pop(&kernel->blocked)) != NULL;)
        sim_kernel_resume(kernel, dfs_container_of(at, struct sim_call, state.of_blocked));
}

/* Timers ------------------------------------------------------------------------------------------------------------- */

static void timer_free(struct timer *timer)
{
    dfs_free(timer->invalidation.stale);
    dfs_free(timer);
}

static void timer_due(void *arg, struct sim_world *world)
{
    struct timer *timer = arg;

    (void)world;
    dfs_list_remove(&timer->link);
    if (timer->fire != NULL) {
        timer->fire(timer);
        run_calls(timer->kernel);
    }
    timer_free(timer);
}

static struct timer *timer_add(struct sim_kernel *kernel, dfs_duration_ns duration, void (*fire)(struct timer *timer))
{
    struct timer *timer = dfs_alloc_zero(sizeof *timer);

    timer->kernel = kernel;
    timer->fire = fire;
    dfs_list_push(&kernel->timers, &timer->link);
    sim_world_call(kernel->run->world, now_of(kernel) + duration, timer_due, timer);
    return timer;
}

static void resume(struct timer *timer)
{
    sim_kernel_resume(timer->kernel, timer->call);
}

void sim_kernel_sleep(struct sim_kernel *kernel, struct sim_call *call, dfs_duration_ns duration)
{
    timer_add(kernel, duration, resume)->call = call;
}

static void release(struct timer *timer)
{
    struct sim_kernel *kernel = timer->kernel;
    const struct dfs_files_handle handle = {.handle = timer->file.handle};
    struct inode *inode = sim_inode_get(kernel, timer->file.node);

    sim_kernel_notify(kernel, DFS_FILES_RELEASE, &handle, sizeof handle);
    kernel->has_garbage = true;
    if (--inode->opens == 0 && sim_below(sim_mix(now_of(kernel), handle.handle), EVICT_ONE_IN) == 0)
        sim_dentries_evict(kernel, inode->node);
}

void sim_kernel_release_later(struct sim_kernel *kernel, const struct sim_open *file)
{
    timer_add(kernel, SIM_RELEASE_NS, release)->file = *file;
}

static void invalidate(struct timer *timer)
{
    sim_inode_invalidate(timer->kernel, timer->file.node, &timer->invalidation);
}

static void invalidate_later(struct sim_kernel *kernel, const struct dfs_files_result *notice)
{
    const uint64_t node = notice->attributes.node;
    struct timer *timer = timer_add(kernel, INVALIDATE_NS, invalidate);
    struct inode *inode = sim_inode_find(kernel, node);

    if (inode != NULL)
        inode->invalidations_due++;
    timer->file.node = node;
    timer->invalidation =
        (struct sim_invalidation){.grown_to = notice->attributes.size_bytes,
                                  .stale = dfs_alloc_zero_array(notice->stale_count + 1, sizeof *notice->stale),
                                  .stale_count = notice->stale_count + 1};
    for (size_t i = 0; i < notice->stale_count; i++)
        timer->invalidation.stale[i] = notice->stale[i];
    timer->invalidation.stale[notice->stale_count] = (struct dfs_w_span){notice->stale_from, UINT64_MAX};
}

static void evict(struct timer *timer)
{
    sim_dentries_evict(timer->kernel, timer->file.node);
}

/* The mount drops such hints when it has too many. */
static void evict_later(struct sim_kernel *kernel, const struct dentry *dentry)
{
    if (dentry != NULL && sim_below(sim_mix(now_of(kernel), dentry->node), EVICT_ONE_IN) != 0)
        timer_add(kernel, INVALIDATE_NS, evict)->file.node = dentry->node;
}

/* Interface ---------------------------------------------------------------------------------------------------------- */

void sim_kernel_call(struct sim_kernel *kernel, struct sim_call *call)
{
    memset(&call->state, 0, sizeof call->state);
    dfs_list_init(&call->state.of_blocked);
    dfs_list_init(&call->state.of_lockers);
    dfs_heap_item_init(&call->state.of_runnable);
    call->state.serial = kernel->calls_added++;
    if (call->pause_ns > 0)
        sim_kernel_sleep(kernel, call, call->pause_ns);
    else
        sim_kernel_resume(kernel, call);
    call->pause_ns = 0;
    dfs_list_push(&kernel->calls, &call->state.link);
    if (has_path(call))
        sim_names_begin(call);
    run_calls(kernel);
}

void sim_kernel_intercept(struct sim_kernel *kernel,
                          bool (*take)(void *arg, uint64_t command, const struct dfs_files_result *result), void *arg)
{
    sim_kernel_replace(kernel, take, arg);
    kernel->is_exercised = take != NULL;
}

void sim_kernel_replace(struct sim_kernel *kernel,
                        bool (*take)(void *arg, uint64_t command, const struct dfs_files_result *result), void *arg)
{
    kernel->take = take;
    kernel->take_arg = arg;
}

bool sim_kernel_answered(struct sim_kernel *kernel, uint64_t command, const struct dfs_files_result *result)
{
    if (kernel->take != NULL && kernel->take(kernel->take_arg, command, result))
        return true;
    if (command == DFS_FILES_EVICT) {
        evict_later(kernel, sim_dentry_find(kernel, result->attributes.node, result->text));
        return true;
    }
    if (command == DFS_FILES_INVALIDATE) {
        invalidate_later(kernel, result);
        return true;
    }
    struct sim_call *call = dfs_map_remove(&kernel->by_command, &command);

    if (call == NULL)
        return false;
    call->state.command = 0;
    if (has_path(call))
        sim_names_answered(kernel, call, result);
    else
        sim_data_answered(kernel, call, result);
    run_calls(kernel);
    return true;
}

struct sim_kernel *sim_kernel_new(struct sim_run *run, uint32_t client)
{
    struct sim_kernel *kernel = dfs_alloc_zero(sizeof *kernel);

    kernel->run = run;
    kernel->client = client;
    kernel->queued_since = kernel->lost_since = DFS_NEVER;
    dfs_list_init(&kernel->dentries);
    dfs_list_init(&kernel->unnamed);
    dfs_map_init(&kernel->dentries_by_key, offsetof(struct dentry, key), sizeof(struct dentry_key), 0);
    dfs_map_init(&kernel->inodes, offsetof(struct inode, node), sizeof(uint64_t), 0);
    dfs_list_init(&kernel->calls);
    dfs_list_init(&kernel->blocked);
    dfs_list_init(&kernel->lockers);
    dfs_heap_init(&kernel->runnable);
    dfs_map_init(&kernel->by_command, offsetof(struct sim_call, state.command), sizeof(uint64_t), 0);
    dfs_list_init(&kernel->timers);
    dfs_buf_pool_init(&kernel->pool, POOL_BYTES);
    sim_caches_clear(kernel);
    return kernel;
}

static void drop_calls(struct sim_kernel *kernel)
{
    for (struct dfs_list *at; (at = dfs_list_first(&kernel->calls)) != NULL;) {
        struct sim_call_state *state = &call_of(at)->state;

        remove_call(kernel, state);
        if (state->buf != NULL)
            dfs_buf_unref(state->buf);
        dfs_free(state->content);
    }
}

void sim_kernel_down(struct sim_kernel *kernel)
{
    kernel->lost_since = dfs_time_min(kernel->lost_since, kernel->queued_since);
    kernel->dropped += kernel->queued;
    kernel->queued = 0;
    dfs_list_each(at, &kernel->timers) dfs_container_of(at, struct timer, link)->fire = NULL;
    dfs_list_each(at, &kernel->calls)
    {
        if (has_path(call_of(at)) && call_of(at)->state.command != 0)
            sim_names_report(kernel, call_of(at), DFS_ABORTED, NULL);
    }
    drop_calls(kernel);
    sim_caches_clear(kernel);
}

void sim_kernel_free(struct sim_kernel *kernel)
{
    if (kernel == NULL)
        return;
    drop_calls(kernel);
    sim_caches_clear(kernel);
    dfs_free(sim_inode_get(kernel, DFS_NODE_ROOT));
    dfs_heap_close(&kernel->runnable);
    dfs_map_close(&kernel->by_command);
    dfs_map_close(&kernel->inodes);
    dfs_map_close(&kernel->dentries_by_key);
    for (struct dfs_list *at; (at = dfs_list_pop(&kernel->timers)) != NULL;)
        timer_free(dfs_container_of(at, struct timer, link));
    dfs_buf_pool_close(&kernel->pool);
    dfs_free(kernel);
}
