#include "sim/sync/mirror.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "sim/history/history.h"
#include "sim/scenario/scale.h"
#include "sim/sync/host.h"

#define HOST_NUMBER 10
#define POLL_NS (10 * DFS_MILLISECONDS)
#define PREFIX "mirror-"
#define LINKS_MAX 65000 /* as on ext4 */

/* The engine's defaults, which `scale` reduces. */
#define PART_BYTES (6 * (int64_t)DFS_BLOCK_BYTES_MAX)
#define SHARED_BYTES 65536
#define HOLD_MS (UINT64_C(24) * 3600 * 1000)

struct completion {
    dfs_time_ns taken_at;
    dfs_time_ns copied_at;
};

struct sim_mirror {
    struct trees_host host;
    enum { WAITING, TAKING, COPYING, DONE } phase;
    dfs_time_ns due_at;
    uint32_t runs;
    const struct trees_snapshot *copy; /* the newest complete one; NULL: none */
    struct completion *completions;
    size_t count;
    uint64_t bytes;
};

static const char *snapshot_name(struct sim_mirror *self)
{
    return trees_text(&self->host.store, PREFIX "%u", self->runs);
}

/* An incomplete copy is continued. */
static void start(struct sim_mirror *self)
{
    struct trees_host *host = &self->host;
    const struct sim_scenario *scenario = host->store.run->scenario;
    const int64_t scale = scenario->cluster.scale;
    struct trees_attempt attempt = {
        "mirror",
        .snapshots = {[DFS_SOURCE] = trees_host_named(host, snapshot_name(self)), [DFS_TARGET_BASE] = self->copy},
        .policy = {.trees[DFS_TARGET] = {DFS_SITE_LOCAL, .path = trees_text(&host->store, "copy-%zu", self->count + 1)},
                   .staging = TREES_STAGING,
                   .bytes_per_s = (uint64_t)sim_scaled(scenario->mirror.bandwidth_bytes_per_s, scale),
                   .limits = {.part_bytes = (uint64_t)sim_scaled(PART_BYTES, scale),
                              .shared_bytes = (uint64_t)sim_scaled(SHARED_BYTES, scale),
                              .hold_ms = HOLD_MS},
                   .removes = true}};

    if (self->copy != NULL && trees_host_has(host, self->copy->original))
        attempt.snapshots[DFS_SOURCE_BASE] = self->copy->original;
    self->phase = attempt.snapshots[DFS_SOURCE] != NULL ? COPYING : WAITING;
    host->is_undone = false;
    if (self->phase == COPYING)
        trees_host_start(host, &attempt);
}

static void finish(struct sim_mirror *self)
{
    const struct trees_attempt *attempt = &self->host.attempt;
    const struct sim_run *run = self->host.store.run;

    self->phase = WAITING;
    if (!trees_is_complete(attempt))
        return;
    struct trees_snapshot *copy = trees_host_publish(&self->host, &attempt->policy.trees[DFS_TARGET]);

    copy->original = attempt->snapshots[DFS_SOURCE];
    self->copy = copy;
    self->bytes += attempt->sent_bytes;
    self->completions = dfs_grow_array(self->completions, self->count, sizeof *self->completions);
    self->completions[self->count++] =
        (struct completion){copy->original->taken_by->at - run->zero, self->host.ended_at - run->zero};
}

/* Keeps the newest copy and, while the workload runs, its snapshot. Returns false when nothing is left to delete. */
static bool prune(struct sim_mirror *self)
{
    const struct trees_snapshot *base = self->copy != NULL && !self->host.store.run->over ? self->copy->original : NULL;

    for (const struct trees_snapshot *at = self->host.snapshots; at != NULL; at = at->older) {
        if (at != self->copy && at != base && (at->taken_by == NULL || strstr(at->name, PREFIX) == at->name) &&
            trees_host_has(&self->host, at)) {
            trees_host_delete(&self->host, at);
            return true;
        }
    }
    return false;
}

static void advance(struct sim_mirror *self)
{
    const struct sim_run *run = self->host.store.run;

    if (self->phase == TAKING) {
        start(self);
    } else if (self->phase == COPYING) {
        finish(self);
    } else if (run->over) {
        self->phase = prune(self) ? WAITING : DONE;
    } else if (sim_run_time(run) >= self->due_at && !prune(self)) {
        const dfs_duration_ns interval = (dfs_duration_ns)run->scenario->mirror.interval_ns;

        self->phase = TAKING;
        self->runs++;
        self->due_at = (sim_run_time(run) / interval + 1) * interval;
        TREES_REQUEST(&self->host.client, SET_SNAPSHOT, set_snapshot,
                      .path = dfs_text_of(run->scenario->mirror.directory), .name = dfs_text_of(snapshot_name(self)));
    }
}

static void on_time(void *arg, struct sim_world *world)
{
    struct sim_mirror *self = arg;
    const bool is_overdue = trees_host_is_overdue(&self->host);

    if (is_overdue || (self->host.store.run->over && self->host.engine != NULL))
        trees_host_kill(&self->host);
    else if (trees_host_settle(&self->host))
        advance(self);
    if (is_overdue)
        self->phase = DONE;
    if (self->phase != DONE)
        sim_world_call(world, sim_world_now(world) + POLL_NS, on_time, self);
}

static void on_begun(struct sim_run *run, void *self)
{
    trees_client_open(&((struct sim_mirror *)self)->host.client, "mirror", HOST_NUMBER, 0);
    sim_world_call(run->world, sim_world_now(run->world) + POLL_NS, on_time, self);
}

static bool at_rest(struct sim_run *run, void *arg, char *why, size_t room)
{
    const struct sim_mirror *self = arg;

    if (self->phase == DONE && self->count == 0)
        SIM_UNCHECKED(run, "mirror", "the mirror completed no copy of \"%s\"%s", run->scenario->mirror.directory,
                      self->host.snapshots == NULL ? "; it took no snapshot, so check its \"directory\"" : "");
    (void)snprintf(why, room, "the mirror is still deleting its snapshots");
    return self->phase == DONE;
}

struct sim_mirror_lag sim_mirror_lag(const struct sim_mirror *self, dfs_time_ns from, dfs_time_ns to)
{
    const dfs_time_ns end = dfs_min(to, (dfs_time_ns)self->host.store.run->scenario->duration_ns);
    struct sim_mirror_lag worst = {.bytes = self->bytes};

    /* The lag peaks just before each completion, and at the end. */
    for (size_t i = 0; i <= self->count && (i == 0 || self->completions[i - 1].copied_at < end); i++) {
        const dfs_time_ns at = i < self->count ? dfs_min(self->completions[i].copied_at, end) : end;
        const dfs_duration_ns lag_ns = at - (i > 0 ? self->completions[i - 1].taken_at : 0);

        if (at >= from && lag_ns > worst.lag_ns)
            worst = (struct sim_mirror_lag){lag_ns, at, i > 0, self->bytes};
    }
    return worst;
}

struct sim_mirror *sim_mirror_new(struct sim_run *run)
{
    static const struct sim_hooks hooks = {.begun = on_begun, .at_rest = at_rest};

    if (run->scenario->mirror.interval_ns == 0)
        return NULL;
    struct sim_mirror *self = dfs_alloc_zero(sizeof *self);

    trees_host_init(&self->host, run, "mirror-host");
    self->host.watched[0] = (struct dfs_sync_tree){DFS_SITE_FIRST, .path = run->scenario->mirror.directory};
    self->host.disk.links_max = LINKS_MAX;
    sim_run_listen(run, "mirror-schedule", &hooks, self);
    return self;
}

void sim_mirror_free(struct sim_mirror *self)
{
    if (self == NULL)
        return;
    trees_host_close(&self->host);
    dfs_free(self->completions);
    dfs_free(self);
}
