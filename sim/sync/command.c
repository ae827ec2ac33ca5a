/* The attempts of one command, and what gets in their way. */
#include "sim/sync/story.h"

#include "core/base/assert.h"

#define ATTEMPTS_MAX 4

static uint64_t draw(struct sim_trees *self, uint64_t count)
{
    return trees_draw(&self->host.store, count);
}

void trees_push(struct sim_trees *self, trees_step *const *steps, size_t count)
{
    DFS_ASSERT(self->story.steps_count + count <= TREES_STEPS_MAX);
    while (count > 0)
        self->story.steps[self->story.steps_count++] = steps[--count];
}

const struct trees_image *trees_look(struct sim_trees *self, const struct dfs_sync_tree *tree)
{
    trees_host_read(&self->host, tree, &self->image);
    return &self->image;
}

static const struct trees_image *image_of(struct sim_trees *self, enum dfs_sync_side side)
{
    const struct trees_attempt *next = &self->story.next;

    return next->snapshots[side] != NULL ? &next->snapshots[side]->image : trees_look(self, &next->policy.trees[side]);
}

/* Obstacles -------------------------------------------------------------------------------------------------------- */

static void lose_files(struct sim_trees *self, enum dfs_sync_side side)
{
    const struct trees_image *image = image_of(self, side);

    for (size_t i = 0; i < sizeof self->lost / sizeof(struct trees_content *); i++) {
        uint64_t count = 0;

        TREES_EACH (entry, image) {
            if (entry->is.content != NULL && trees_content_beyond(entry->is.content, NULL) > 0 &&
                draw(self, ++count) == 0)
                self->lost[i] = entry->is.content;
        }
        if (self->lost[i] != NULL)
            self->lost[i]->is_lost = true;
    }
    self->story.next.shows_losses = side == DFS_TARGET || draw(self, 2) == 0;
}

static uint64_t usage_of(const struct trees_image *image, bool counts_files)
{
    uint64_t usage = 0;

    TREES_EACH (entry, image) {
        if (counts_files)
            usage += entry->is.kind != DFS_KIND_FOLDER;
        else
            usage += entry->is.content != NULL  ? entry->is.content->size
                     : entry->is.target != NULL ? strlen(entry->is.target)
                                                : 0;
    }
    return usage;
}

static void set_quota(struct sim_trees *self, uint64_t files, uint64_t bytes)
{
    TREES_REQUEST(&self->editor.client, SET_QUOTA, set_quota, .path = dfs_text_of(self->limited), .sets_files = 1,
                  .files_max = files, .sets_bytes = 1, .bytes_max = bytes);
}

/* Often the result fits exactly. */
static void limit_space(struct sim_trees *self)
{
    struct trees_attempt *next = &self->story.next;
    const bool may_have_parts = self->story.second.site == DFS_SITE_SECOND;
    const bool counts_files = draw(self, 3) == 0;
    const uint64_t needed = usage_of(image_of(self, DFS_SOURCE), counts_files);
    const uint64_t limit = needed - (draw(self, 2) == 0 ? 0 : draw(self, needed / 2 + 1));

    next->is_cramped = true;
    next->is_over_quota = limit < needed || next->policy.only != NULL || may_have_parts;
    if (trees_is_local(next, DFS_TARGET)) {
        self->host.disk.free_bytes = draw(self, limit + 1);
    } else if (image_of(self, DFS_TARGET)->count > 0) {
        self->limited = next->policy.trees[DFS_TARGET].path;
        set_quota(self, counts_files ? limit : DFS_UNLIMITED, counts_files ? DFS_UNLIMITED : limit);
    }
}

static void await_no_quota(struct sim_trees *self)
{
    if (self->editor.status == DFS_OK || self->editor.status == DFS_NOT_FOUND)
        self->limited = NULL;
    else
        trees_clear_obstacles(self);
}

void trees_clear_obstacles(struct sim_trees *self)
{
    for (size_t i = 0; i < sizeof self->lost / sizeof(struct trees_content *); i++) {
        if (self->lost[i] != NULL)
            self->lost[i]->is_lost = false;
        self->lost[i] = NULL;
    }
    self->host.disk.free_bytes = UINT64_MAX;
    if (self->limited == NULL)
        return;
    set_quota(self, DFS_UNLIMITED, DFS_UNLIMITED);
    TREES_THEN(self, await_no_quota);
}

static void change_source(void *arg)
{
    struct sim_trees *self = arg;
    const struct trees_attempt *attempt = &self->host.attempt;

    self->host.attempt.is_source_changing = true;
    trees_change(&self->editor, &attempt->policy.trees[DFS_SOURCE], &attempt->source, TREES_MOVING);
}

static void plan_incident(struct sim_trees *self, void (*strike)(void *arg), void *arg)
{
    const uint64_t calls = draw(self, UINT64_C(4) << draw(self, 5));

    self->host.incident =
        (struct trees_incident){strike, arg, calls, draw(self, 5) == 0 ? TREES_ALL_CALLS : TREES_CALLS_AFTER_PLAN};
    if (self->story.next.policy.staging != NULL && draw(self, 3) == 0)
        self->host.incident = (struct trees_incident){strike, arg, draw(self, 2), TREES_LATER_PARTS};
}

static void add_obstacle(struct sim_trees *self)
{
    const struct trees_attempt *next = &self->story.next;
    const uint64_t choice = draw(self, 4);

    if (choice < 2 && next->snapshots[DFS_SOURCE] == NULL)
        plan_incident(self, change_source, self);
    else if (choice == 2 || (choice == 1 && !next->policy.revives))
        lose_files(self, DFS_SOURCE);
    else
        limit_space(self);
}

/* Attempts --------------------------------------------------------------------------------------------------------- */

static void start(struct sim_trees *self)
{
    const struct sim_trees_words *words = self->words;

    self->story.next.policy.limits = (struct dfs_sync_limits){.window = (uint32_t)words->window,
                                                              .page_entries = (uint32_t)words->page,
                                                              .part_bytes = (uint64_t)words->part_bytes,
                                                              .shared_bytes = (uint64_t)words->shared_bytes,
                                                              .hold_ms = (uint64_t)words->hold_ns / DFS_MILLISECONDS};
    self->runs++;
    trees_host_start(&self->host, &self->story.next);
}

static void dry_run(struct sim_trees *self)
{
    self->story.next = self->story.command;
    self->story.next.policy.mode = DFS_SYNC_DRY_RUN;
    start(self);
}

static void conclude(struct sim_trees *self);

static void attempt(struct sim_trees *self)
{
    struct trees_story *story = &self->story;

    story->next = story->command;
    TREES_THEN(self, start, trees_clear_obstacles, conclude);
    if (story->next.policy.repairs)
        lose_files(self, DFS_TARGET);
    if (++story->attempts >= ATTEMPTS_MAX || story->next.is_second || story->next.policy.mode != DFS_SYNC_COPY)
        return;
    if (trees_chance(self, self->words->interruptions_ppb))
        plan_incident(self, draw(self, 4) == 0 ? trees_host_cancel : trees_host_kill, &self->host);
    if (!story->next.policy.repairs && trees_chance(self, self->words->obstacles_ppb))
        add_obstacle(self);
}

static void conclude(struct sim_trees *self)
{
    const struct trees_attempt *last = &self->host.attempt;
    struct trees_story *story = &self->story;
    struct trees_attempt *command = &story->command;
    const bool is_guarded = last->view.counts[DFS_SYNC_REFUSED] > 0 && !last->is_cramped;

    story->has_succeeded = last->view.is_over && last->view.status == DFS_OK;
    story->is_complete = trees_is_complete(last);
    story->has_changed |= last->view.has_changed;
    if (story->attempts >= ATTEMPTS_MAX || last->is_second || command->policy.mode != DFS_SYNC_COPY)
        return;
    command->resumes = last->is_interrupted && !last->has_trouble && !last->is_cramped;
    command->is_second = story->is_complete;
    if (is_guarded)
        command->policy.guard = DFS_GUARD_NONE; /* --discard */
    if (story->is_complete && (command->policy.overwrites || command->policy.repairs || last->is_source_changing))
        return;
    if (draw(self, 10) < (story->is_complete ? 3 : story->has_succeeded ? 5 : 8))
        TREES_THEN(self, attempt);
}

void trees_command(struct sim_trees *self, const struct trees_attempt *command)
{
    self->story.command = *command;
    self->story.attempts = 0;
    self->story.has_changed = false;
    TREES_THEN(self, attempt);
    if (command->policy.mode == DFS_SYNC_COPY && command->policy.removes && draw(self, 6) == 0)
        TREES_THEN(self, dry_run);
}
