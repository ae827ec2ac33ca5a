/* The procedures, with the policies that the commands of dfs give the engine. */
#include "sim/sync/story.h"

#define BRIEF_MS 1000 /* the life of a snapshot that is about to expire */
#define UNDO_MS (UINT64_C(24) * 3600 * 1000)
#define ROUNDS_MAX 5
#define SELECTIONS 12 /* of so many imports, two exclude a name, and one keeps newer files */

static bool one_in(struct sim_trees *self, uint64_t count)
{
    return trees_one_in(&self->host.store, count);
}

static bool is_obstructed(struct sim_trees *self, int64_t one_in)
{
    return trees_chance(self, self->words->obstacles_ppb / one_in);
}

static struct dfs_sync_tree new_tree(struct sim_trees *self, enum dfs_site site)
{
    const char *prefix = site == DFS_SITE_LOCAL ? "local-" : site == DFS_SITE_SECOND ? "trees/second-" : "trees/";

    return (struct dfs_sync_tree){site, .path = trees_text(&self->host.store, "%s%u", prefix, ++self->names)};
}

/* Changes and snapshots -------------------------------------------------------------------------------------------- */

static void edit(struct sim_trees *self, const struct dfs_sync_tree *tree, int64_t most)
{
    self->story.edited = *tree;
    self->story.grows = trees_look(self, tree)->count <= 1 && tree == &self->story.first;
    self->story.edits = self->story.grows ? 3 * (uint64_t)most : 1 + trees_draw(&self->host.store, (uint64_t)most);
}

static void edit_first(struct sim_trees *self)
{
    edit(self, &self->story.first, self->words->changes);
}

static void edit_second(struct sim_trees *self)
{
    edit(self, &self->story.second, self->words->changes);
}

static void take(struct sim_trees *self, const struct dfs_sync_tree *tree, uint64_t keep_ms)
{
    self->story.taken = trees_text(&self->host.store, "t%u", ++self->names);
    TREES_REQUEST(&self->editor.client, SET_SNAPSHOT, set_snapshot, .path = dfs_text_of(tree->path),
                  .name = dfs_text_of(self->story.taken), .keep_ms = keep_ms);
}

static void take_first(struct sim_trees *self)
{
    const bool is_brief = is_obstructed(self, 4);

    take(self, &self->story.first, is_brief ? BRIEF_MS : 0);
    if (is_brief)
        self->host.dawdles_until = sim_world_now(self->host.store.run->world) + 2 * BRIEF_MS * DFS_MILLISECONDS;
}

static void take_second(struct sim_trees *self)
{
    take(self, &self->story.second, 0);
}

static const struct trees_snapshot *if_present(struct sim_trees *self, const struct trees_snapshot *snapshot)
{
    return trees_host_has(&self->host, snapshot) ? snapshot : NULL;
}

/* Of the first tree, mostly a recent one. NULL: it has none. */
static const struct trees_snapshot *any_snapshot(struct sim_trees *self)
{
    const struct trees_snapshot *chosen = NULL;

    for (const struct trees_snapshot *at = self->host.snapshots; at != NULL; at = at->older) {
        if (at->tree.path != self->story.first.path || !trees_host_has(&self->host, at))
            continue;
        chosen = at;
        if (!one_in(self, 3))
            break;
    }
    return chosen;
}

/* Within a cluster ------------------------------------------------------------------------------------------------- */

static void diff(struct sim_trees *self)
{
    struct trees_attempt command = {
        "diff", .policy = {.trees[DFS_SOURCE] = self->story.first, .mode = DFS_SYNC_DRY_RUN, .removes = true}};

    command.snapshots[DFS_SOURCE] = one_in(self, 3) ? any_snapshot(self) : NULL;
    command.snapshots[DFS_TARGET] = any_snapshot(self);
    if (command.snapshots[DFS_TARGET] != NULL && one_in(self, 3))
        trees_command(self, &command);
}

static void restore(struct sim_trees *self)
{
    const struct trees_snapshot *source = any_snapshot(self);
    struct trees_attempt command = {"restore", .snapshots[DFS_SOURCE] = source,
                                    .policy = {.trees[DFS_TARGET] = self->story.first,
                                               .undo = "undo",
                                               .undo_keep_ms = UNDO_MS,
                                               .removes = true,
                                               .revives = true,
                                               .shares_all = true}};

    if (source == NULL)
        return;
    const char *path = source->image.entries[trees_draw(&self->host.store, source->image.count)].path;

    if (path[0] != '\0' && one_in(self, 4))
        command.policy.only = dfs_tree_is_directory(path) ? trees_twin(&self->host.store, path) : path;
    trees_command(self, &command);
}

static void restore_round(struct sim_trees *self)
{
    TREES_THEN(self, edit_first, take_first, edit_first, diff, restore, diff);
}

static void copy(struct sim_trees *self)
{
    const bool is_exact = one_in(self, 3);
    const struct dfs_sync_policy policy = {.trees = {self->story.first, self->story.second},
                                           .spares = is_exact ? DFS_SPARES_NONE : DFS_SPARES_ALL,
                                           .removes = is_exact,
                                           .overwrites = true,
                                           .weighs_risks = true,
                                           .freezes = true};

    trees_command(self, &(struct trees_attempt){"cp -r", policy,
                                                .snapshots[DFS_SOURCE] = one_in(self, 2) ? any_snapshot(self) : NULL});
}

static void copy_round(struct sim_trees *self)
{
    TREES_THEN(self, edit_first, one_in(self, 2) ? take_first : edit_second, copy);
}

/* Imports and exports ---------------------------------------------------------------------------------------------- */

/* Compares the trees of the last command. */
static void verify(struct sim_trees *self)
{
    const struct trees_attempt *last = &self->story.command;
    struct trees_attempt command = {"verify", last->policy, .snapshots[DFS_SOURCE] = last->snapshots[DFS_SOURCE]};

    command.policy.mode = DFS_SYNC_VERIFY;
    command.policy.guard = DFS_GUARD_NONE;
    command.policy.undo = NULL;
    command.policy.removes = true;
    command.policy.overwrites = command.policy.by_time = command.policy.repairs = command.policy.weighs_risks = false;
    if (last->name != NULL && one_in(self, 4))
        trees_command(self, &command);
}

static void transfer(struct sim_trees *self)
{
    const bool downloads = self->story.second.site == DFS_SITE_LOCAL;
    const bool archives = one_in(self, 2);
    const bool updates = !one_in(self, 3);
    const bool deletes = one_in(self, 2);
    /* It depends on the number of runs, so it changes none of the other draws. */
    const uint64_t selection = sim_mix(self->host.store.stream, self->runs) % SELECTIONS;
    const char *excluded = selection == 0 ? "a" : selection == 1 ? "b" : NULL;
    const struct dfs_sync_policy policy = {.trees = {self->story.first, self->story.second},
                                           .excludes = excluded != NULL ? trees_has_name : NULL,
                                           .excludes_ctx = excluded,
                                           .keeps_newer = selection == 2,
                                           .spares = archives ? DFS_SPARES_NONE : DFS_SPARES_TOP,
                                           .drops_xattrs = archives ? 0 : DFS_XATTRS_TRUSTED | DFS_XATTRS_CAPABILITY,
                                           .drops_owners = downloads && !archives,
                                           .umask = 022,
                                           .inherits = !archives,
                                           .tolerates = !archives,
                                           .is_exact = archives,
                                           .removes = deletes,
                                           .overwrites = !updates,
                                           .by_time = updates,
                                           .weighs_risks = true,
                                           .freezes = downloads};
    const char *name =
        trees_text(&self->host.store, "%s -r%s%s%s%s%s%s", downloads ? "get" : "put", archives ? " --archive" : "",
                   updates ? " --update" : "", deletes ? " --delete" : "", policy.keeps_newer ? " --keep-newer" : "",
                   excluded != NULL ? " --exclude " : "", excluded != NULL ? excluded : "");

    trees_command(self, &(struct trees_attempt){name, .policy = policy});
}

static void repair(struct sim_trees *self, const struct dfs_sync_tree *copy, const struct dfs_sync_tree *damaged)
{
    struct trees_attempt command = {"repair", .policy = {.trees = {*copy, *damaged}, .repairs = true}};

    if (copy->site != DFS_SITE_LOCAL)
        command.policy.staging = trees_text(&self->host.store, "%s/" TREES_STAGING, damaged->path);
    if (trees_look(self, damaged)->count > 0 && one_in(self, 5))
        trees_command(self, &command);
}

static void repair_from_local(struct sim_trees *self)
{
    const struct trees_story *story = &self->story;

    if (story->first.site == DFS_SITE_LOCAL)
        repair(self, &story->first, &story->second);
    else
        repair(self, &story->second, &story->first);
}

static void import_round(struct sim_trees *self)
{
    TREES_THEN(self, edit_first, verify, transfer, verify, repair_from_local);
    if (is_obstructed(self, 1))
        TREES_THEN(self, edit_second);
}

/* Mirrors ---------------------------------------------------------------------------------------------------------- */

static void add_copy(struct sim_trees *self, struct trees_snapshot *copy)
{
    struct trees_story *story = &self->story;

    if (copy == NULL)
        return;
    copy->original = story->is_complete ? story->command.snapshots[DFS_SOURCE] : NULL;
    for (size_t i = TREES_COPIES_MAX; i > 0; i--)
        story->copies[i] = story->copies[i - 1];
    story->copies[0] = copy;
    story->is_unfinished = false;
    story->has_foreign_work &= copy->taken_by == NULL || !story->is_complete;
}

static void add_taken_copy(struct sim_trees *self)
{
    add_copy(self, trees_host_named(&self->host, self->story.taken));
}

static void publish(struct sim_trees *self)
{
    struct trees_story *story = &self->story;

    story->is_unfinished |= story->has_changed;
    if (story->has_succeeded && story->second.site == DFS_SITE_LOCAL) {
        add_copy(self, trees_host_publish(&self->host, &story->second));
        story->second = new_tree(self, DFS_SITE_LOCAL);
    } else if (story->has_succeeded) {
        TREES_THEN(self, take_second, add_taken_copy);
    }
}

static struct trees_attempt mirror_to(struct sim_trees *self, const char *name, const struct dfs_sync_tree *target)
{
    const char *staging = trees_text(&self->host.store, "%s/" TREES_STAGING, target->path);

    return (struct trees_attempt){name, .snapshots[DFS_SOURCE] = trees_host_named(&self->host, self->story.taken),
                                  .policy = {.trees[DFS_TARGET] = *target,
                                             .staging = staging,
                                             .removes = true,
                                             .bytes_per_s = one_in(self, 8) ? 100000 : 0}};
}

static void mirror(struct sim_trees *self)
{
    const struct trees_story *story = &self->story;
    const struct trees_snapshot *base = if_present(self, story->copies[0]);
    const bool is_mixed = story->is_unfinished || base != story->copies[0];
    const bool is_local = story->second.site == DFS_SITE_LOCAL;
    struct trees_attempt command = mirror_to(self, is_local ? "local mirror" : "mirror", &story->second);

    if (command.snapshots[DFS_SOURCE] == NULL)
        return;
    command.snapshots[DFS_TARGET_BASE] = base;
    command.snapshots[DFS_SOURCE_BASE] = base != NULL ? if_present(self, base->original) : NULL;
    for (size_t i = 0; i < TREES_COPIES_MAX; i++)
        command.copies[i] = if_present(self, story->copies[i + 1]);
    if (!is_local)
        command.policy.guard = is_mixed ? DFS_GUARD_FILES : DFS_GUARD_ALL;
    command.has_foreign_work = story->has_foreign_work;
    TREES_THEN(self, publish, verify);
    trees_command(self, &command);
}

static void create_target(struct sim_trees *self)
{
    if (trees_look(self, &self->story.second)->count == 0)
        edit(self, &self->story.second, 1);
}

/* Local copies share inodes, so a change of one may show in all. */
static void accept_damage(struct sim_trees *self)
{
    for (struct trees_snapshot *copy = self->host.snapshots; copy != NULL; copy = copy->older) {
        if (copy->taken_by == NULL)
            trees_host_read(&self->host, &copy->tree, &copy->image);
    }
}

static void disturb_target(struct sim_trees *self)
{
    struct trees_story *story = &self->story;

    if (!is_obstructed(self, 2) || story->copies[0] == NULL)
        return;
    story->has_foreign_work = true;
    edit(self, story->second.site == DFS_SITE_LOCAL ? &story->copies[0]->tree : &story->second, 2);
    TREES_THEN(self, accept_damage);
}

/* The mirror was paused for longer than the source keeps its snapshots. */
static void expire_base(struct sim_trees *self)
{
    const struct trees_snapshot *base = self->story.copies[0];

    if (base != NULL && if_present(self, base->original) != NULL && is_obstructed(self, 2))
        trees_host_delete(&self->host, base->original);
}

static void adopt(struct sim_trees *self)
{
    const struct trees_snapshot *common = if_present(self, self->story.copies[0]);
    const struct trees_snapshot *original = common != NULL ? if_present(self, common->original) : NULL;
    struct trees_attempt command = mirror_to(self, "mirror --adopt", &self->story.first);

    command.policy.undo = "adopt";
    command.policy.reads_all = original == NULL || original->tree.past.tick % 2 == 0;
    if (original != NULL) {
        command.snapshots[DFS_SOURCE_BASE] = common;
        command.snapshots[DFS_TARGET_BASE] = original;
        command.policy.guard = DFS_GUARD_ALL;
        command.has_foreign_work = trees_image_change(&original->image, trees_look(self, &self->story.first)) != NULL;
    }
    if (command.snapshots[DFS_SOURCE] != NULL)
        trees_command(self, &command);
}

static void repair_from_mirror(struct sim_trees *self)
{
    const struct trees_story *story = &self->story;

    if (story->copies[0] != NULL)
        repair(self, story->second.site == DFS_SITE_LOCAL ? &story->copies[0]->tree : &story->second, &story->first);
}

static void mirror_round(struct sim_trees *self)
{
    struct trees_story *story = &self->story;

    if (story->second.site != DFS_SITE_LOCAL && story->copies[0] != NULL && one_in(self, 4)) {
        story->has_foreign_work = true;
        TREES_THEN(self, edit_second, take_second, one_in(self, 3) ? edit_first : expire_base, adopt);
        return;
    }
    TREES_THEN(self, story->copies[1] != NULL && one_in(self, 3) ? restore : edit_first, create_target, disturb_target,
               expire_base, take_first, mirror, repair_from_mirror);
}

/* Stories ---------------------------------------------------------------------------------------------------------- */

static bool may_make_acls(const struct sim_scenario *scenario)
{
    const struct sim_operator_words *admin = &scenario->admin;
    const bool begins_without = (sim_scenario_features(scenario) & DFS_FEATURE_ACLS) == 0;

    if (begins_without && sim_scenario_has_previous_metadata(scenario))
        return false;
    /* The models of the operator's final steps begin without ACLs. */
    return admin->commands + admin->lifecycle + admin->lifecycle_acls == 0;
}

void trees_story_begin(struct sim_trees *self)
{
    static const struct {
        enum sim_trees_commands commands;
        uint32_t weight;
        enum dfs_site first, second;
        trees_step *round;
    } kinds[] = {{SIM_TREES_RESTORE, 4, DFS_SITE_FIRST, DFS_SITE_NONE, restore_round},
                 {SIM_TREES_COPY, 1, DFS_SITE_FIRST, DFS_SITE_FIRST, copy_round},
                 {SIM_TREES_IMPORT, 3, DFS_SITE_LOCAL, DFS_SITE_FIRST, import_round},
                 {SIM_TREES_IMPORT, 2, DFS_SITE_FIRST, DFS_SITE_LOCAL, import_round},
                 {SIM_TREES_MIRROR, 5, DFS_SITE_FIRST, DFS_SITE_SECOND, mirror_round},
                 {SIM_TREES_LOCAL_MIRROR, 3, DFS_SITE_FIRST, DFS_SITE_LOCAL, mirror_round}};
    struct trees_store *store = &self->host.store;
    uint64_t total = 0;
    size_t chosen = 0;

    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
        if (self->words->commands != SIM_TREES_ALL && self->words->commands != (int)kinds[i].commands)
            continue;
        total += kinds[i].weight;
        chosen = trees_draw(store, total) < kinds[i].weight ? i : chosen;
    }
    self->story = (struct trees_story){.steps_count = 0};
    self->host.watched[0] = self->story.first = new_tree(self, kinds[chosen].first);
    self->host.watched[1] = self->story.second = new_tree(self, kinds[chosen].second);
    self->editor.shunned = one_in(self, 2) ? (uint32_t)trees_draw(store, UINT32_MAX) : 0;
    self->editor.makes_long_paths = kinds[chosen].first != DFS_SITE_LOCAL && one_in(self, 8);
    self->editor.makes_twins = one_in(self, 5);
    for (uint64_t rounds = 2 + trees_draw(store, ROUNDS_MAX - 1); rounds > 0; rounds--)
        TREES_THEN(self, kinds[chosen].round);
    self->editor.makes_acls = may_make_acls(self->host.store.run->scenario);
}
