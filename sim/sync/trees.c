/* Runs stories until the workload ends, and deletes the snapshots and quotas of each. */
#include "sim/sync/trees.h"

#include "core/base/mem.h"
#include "sim/sync/story.h"

#define COPIER_NUMBER 8
#define EDITOR_NUMBER 9
#define POLL_NS (3 * DFS_MILLISECONDS)

/* Returns false when nothing is left to delete. */
static bool clean_up(struct sim_trees *self)
{
    trees_clear_obstacles(self);
    for (const struct trees_snapshot *at = self->host.snapshots; at != NULL; at = at->older) {
        if (trees_host_has(&self->host, at)) {
            trees_host_delete(&self->host, at);
            return true;
        }
    }
    return self->limited != NULL;
}

static void advance(struct sim_trees *self)
{
    const struct sim_run *run = self->host.store.run;
    const bool is_over = run->over || self->runs >= (uint64_t)self->words->runs || self->host.attempt.has_failed;
    struct trees_story *story = &self->story;

    self->has_completed |= trees_is_complete(&self->host.attempt);
    if (self->host.is_undone || (is_over && !self->is_ending)) {
        story->steps_count = story->edits = 0;
        self->host.incident.strike = NULL;
        self->host.is_undone = false;
        self->is_ending = is_over;
    }
    if (story->edits > 0) {
        story->edits--;
        trees_change(&self->editor, &story->edited, trees_look(self, &story->edited),
                     story->grows ? TREES_GROWING : TREES_AGING);
    } else if (story->steps_count > 0) {
        story->steps[--story->steps_count](self);
    } else if (!clean_up(self)) {
        self->is_done = is_over;
        trees_story_begin(self);
    }
}

/* Commands are spread over the duration, so that they meet its faults. */
static bool is_early(const struct sim_trees *self)
{
    const struct sim_run *run = self->host.store.run;

    return !run->over && sim_world_now(run->world) >= self->host.dawdles_until &&
           sim_run_time(run) < self->runs * (uint64_t)(run->scenario->duration_ns / (self->words->runs + 1));
}

static void on_time(void *arg, struct sim_world *world)
{
    struct sim_trees *self = arg;
    const bool is_idle = trees_client_is_quiet(&self->editor.client) && trees_host_settle(&self->host);

    if (is_idle && !is_early(self))
        advance(self);
    if (trees_host_is_overdue(&self->host)) {
        trees_host_kill(&self->host);
        trees_client_kill(&self->editor.client);
        self->is_done = true;
        SIM_UNCHECKED(self->host.store.run, "trees", "the last tree command was abandoned, long after the workload");
    }
    if (!self->is_done)
        sim_world_call(world, sim_world_now(world) + POLL_NS, on_time, self);
}

static void on_edited(void *editor, const struct trees_call *call, const struct dfs_client_result *result)
{
    (void)call;
    ((struct trees_editor *)editor)->status = result->status;
}

static void on_begun(struct sim_run *run, void *arg)
{
    struct sim_trees *self = arg;

    trees_client_open(&self->host.client, "copier", COPIER_NUMBER, (uint16_t)self->words->protocol);
    trees_client_open(&self->editor.client, "editor", EDITOR_NUMBER, 0);
    sim_world_call(run->world, sim_world_now(run->world) + POLL_NS, on_time, self);
}

static bool at_rest(struct sim_run *run, void *arg, char *why, size_t room)
{
    const struct sim_trees *self = arg;

    if (self->is_done && !self->has_completed)
        SIM_UNCHECKED(run, "trees", "no tree command was completed");
    (void)snprintf(why, room, "a tree command is still running, or its snapshots are being deleted");
    return self->is_done;
}

struct sim_trees *sim_trees_new(struct sim_run *run)
{
    static const struct sim_hooks hooks = {.begun = on_begun, .at_rest = at_rest};

    if (run->scenario->trees.runs == 0)
        return NULL;
    struct sim_trees *self = dfs_alloc_zero(sizeof *self);

    self->words = &run->scenario->trees;
    trees_host_init(&self->host, run, "copier");
    self->editor.client = (struct trees_client){.disk = &self->host.disk, .answered = on_edited, .arg = &self->editor};
    self->editor.size_bytes = (uint64_t)self->words->size_bytes;
    sim_run_listen(run, "trees", &hooks, self);
    return self;
}

void sim_trees_free(struct sim_trees *self)
{
    if (self == NULL)
        return;
    trees_image_clear(&self->image);
    trees_client_close(&self->editor.client);
    trees_host_close(&self->host);
    dfs_free(self);
}
