/*
 * snapshots: what the leader reads for a snapshot equals the copy that was made when it was taken
 * (sim/replicas/snapshots.h). A snapshot goes only by deletion or expiry, and then stays away. What a diff would skip
 * has not changed. Holds and extensions postpone the expiry, and a released hold is gone.
 * Once the sweep is idle, every row and every retained version belongs to a snapshot.
 *
 * A comparison reads all snapshots, so large ones are compared after fewer changes. A new leader is compared at once.
 */
#include "core/base/mem.h"
#include "core/meta/journal/journal.h"
#include "core/meta/snapshots/take.h"
#include "core/meta/state/past.h"
#include "sim/checkers/checkers.h"
#include "sim/replicas/copies.h"
#include "sim/replicas/snapshots.h"

#include <stdlib.h>
#include <string.h>

/* Each step that changes the journal pays for the comparison of this many names. */
#define NAMES_PER_CHANGE 60

struct state {
    struct sim_snapshots snapshots;
    bool has_failed;
    uint64_t records;
    uint64_t credit;
    uint64_t cost;   /* of the last comparison */
    uintptr_t *rows; /* that it has read */
    size_t rows_count;
};

/* One comparison. */
struct look {
    struct sim_run *run;
    struct state *state;
    const struct dfs_meta *meta;
    const struct sim_snapshot *snapshot;
    const struct sim_snapshot *newer; /* the next one of its directory; may be NULL */
};

static void fail(const struct look *look, const char *path, const char *what, const char *detail)
{
    const struct meta_snapshot *taken = &look->snapshot->taken;

    if (!look->state->has_failed)
        sim_run_violation(look->run, "snapshots", sim_cluster_meta_host(look->run->cluster),
                          "\"%.*s%s\" in the snapshot with tick %llu %s%s", (int)taken->key_bytes, taken->key, path,
                          (unsigned long long)taken->tick, what, detail);
    look->state->has_failed = true;
}

/* Contents --------------------------------------------------------------------------------------------------------- */

static struct sim_facts facts_of(const struct dfs_meta *meta, const struct meta_past *past)
{
    const struct meta_version *version = meta_past_version(meta->ns, past);
    struct dfs_w_property properties[DFS_PROPERTIES_MAX];
    struct sim_facts facts = {.file = past->is_folder ? (struct dfs_id){{0}} : past->meaning.subject.file,
                              .folder = past->is_folder ? past->meaning.subject.number : 0,
                              .entry = past->meaning.entry,
                              .version = past->meaning.version,
                              .size_bytes = past->meaning.size_bytes,
                              .names = meta_past_names(meta->ns, past),
                              .changed_ns = past->meaning.changed_ns,
                              .is_implied = meta_past_is_implied(meta->ns, past),
                              .kind = DFS_KIND_FOLDER};

    sim_facts_attributes(&facts, meta_past_attributes(meta->ns, past));
    sim_facts_properties(&facts, properties, meta_past_properties(meta, past, properties));
    if (version != NULL)
        sim_facts_content(&facts, meta, version);
    return facts;
}

/* A diff skips an item with the same entry if its older state lasted beyond the newer tick. */
static void check_diff(const struct look *look, const struct sim_copied *item, uint64_t until)
{
    const struct sim_copied *other =
        look->newer == NULL || until <= look->newer->taken.tick ? NULL : sim_snapshot_find(look->newer, item->path);

    if (other == NULL || other->facts.entry != item->facts.entry)
        return;
    const ptrdiff_t count = sim_snapshot_skip(look->snapshot, item) - item;
    bool is_same = sim_snapshot_skip(look->newer, other) - other == count;

    for (ptrdiff_t i = 0; is_same && i < count; i++)
        is_same = strcmp(item[i].path, other[i].path) == 0 && sim_facts_differ(&item[i].facts, &other[i].facts) == NULL;
    if (!is_same)
        fail(look, item->path, "differs from the next snapshot, but a diff would skip it", "");
}

static void check_item(const struct look *look, const struct sim_copied *item, const struct meta_past *past)
{
    const struct sim_facts facts = facts_of(look->meta, past);
    const char *member = sim_facts_differ(&facts, &item->facts);
    struct state *state = look->state;

    if (!past->is_folder && meta_past_version(look->meta->ns, past) == NULL)
        fail(look, item->path, "has lost its version", "");
    if (member != NULL)
        fail(look, item->path, "has changed: ", member);
    check_diff(look, item, past->meaning.until);
    if (past->row != NULL)
        state->rows[state->rows_count++] = (uintptr_t)past->row;
}

/* Both the listing and the lookup must find each name. */
static void check_folder(const struct look *look, const struct sim_copied *folder)
{
    const struct meta_namespace *ns = look->meta->ns;
    const struct sim_copied *end = sim_snapshot_skip(look->snapshot, folder);
    const uint64_t tick = look->snapshot->taken.tick;
    struct meta_slot after = {folder->facts.folder, "", 0};
    char key[SIM_SNAPSHOT_PATH_BYTES] = "";
    struct meta_past listed;
    struct meta_past found;

    for (const struct sim_copied *item = folder + 1;; item = sim_snapshot_skip(look->snapshot, item)) {
        const bool is_listed = meta_past_next(ns, tick, after, false, &listed);

        after = is_listed ? meta_past_slot(&listed, key) : after;
        key[after.key_bytes] = '\0';
        if (is_listed && (item == end || strcmp(key, item->path + strlen(folder->path)) < 0))
            fail(look, folder->path, "has gained the name ", key);
        if (item == end || look->state->has_failed)
            return;
        if (!is_listed || strcmp(key, item->path + strlen(folder->path)) != 0 ||
            !meta_past_find(ns, tick, after.parent, listed.is_folder, listed.name, listed.name_bytes, &found) ||
            found.row != listed.row) {
            fail(look, item->path, "is missing", "");
            return;
        }
        check_item(look, item, &found);
    }
}

static void check_snapshot(const struct look *look)
{
    const struct sim_snapshot *snapshot = look->snapshot;
    const struct meta_folder *live = meta_folders_find(&look->meta->ns->folders, snapshot->taken.folder);
    const struct meta_snapshot *found = meta_snapshots_find(&look->meta->ns->snapshots, snapshot->taken.tick);
    struct meta_past past;

    if (live == NULL || (!live->made && !found->is_undo && !found->is_temporary && !found->is_expired))
        fail(look, "", "belongs to a directory that is gone or only implied", "");
    for (const struct sim_copied *item = snapshot->items; item < snapshot->items + snapshot->count; item++) {
        if (item->facts.kind != DFS_KIND_FOLDER || look->state->has_failed)
            continue;
        if (!meta_past_folder(look->meta->ns, snapshot->taken.tick, item->facts.folder, &past))
            fail(look, item->path, "cannot be found by its number", "");
        else if (item == snapshot->items)
            check_item(look, item, &past);
        check_folder(look, item);
    }
}

/* Leftovers -------------------------------------------------------------------------------------------------------- */

static int by_address(const void *a, const void *b)
{
    return (*(const uintptr_t *)a > *(const uintptr_t *)b) - (*(const uintptr_t *)a < *(const uintptr_t *)b);
}

static void check_leftovers(struct sim_run *run, struct state *state, const struct meta_namespace *ns)
{
    const struct meta_version *version;
    uint64_t rows = ns->rows.by_slot.count;
    uint64_t versions = 0;

    qsort(state->rows, state->rows_count, sizeof *state->rows, by_address);
    for (size_t i = 0; i < state->rows_count; i++)
        rows -= i == 0 || state->rows[i] != state->rows[i - 1];
    for (meta_version_no number = 1; ns->retained > 0 && (version = meta_namespace_each(ns, &number)) != NULL;)
        versions += meta_version_is_retained(ns, version) && !meta_rows_pin(&ns->rows, &version->file.id);
    state->has_failed = rows + versions > 0;
    if (state->has_failed)
        sim_run_violation(run, "snapshots", sim_cluster_meta_host(run->cluster),
                          "the sweep is idle, but %llu rows and %llu hidden versions remain that no snapshot has",
                          (unsigned long long)rows, (unsigned long long)versions);
}

static const struct sim_snapshot *next_of_folder(const struct sim_snapshots *snapshots, size_t index)
{
    for (size_t i = index + 1; i < snapshots->count; i++) {
        if (snapshots->all[i]->is_present && snapshots->all[i]->taken.folder == snapshots->all[index]->taken.folder)
            return snapshots->all[i];
    }
    return NULL;
}

static void compare(struct sim_run *run, struct state *state, const struct dfs_meta *meta)
{
    const struct sim_snapshots *snapshots = &state->snapshots;
    uint64_t present = 0;

    state->credit = state->cost = state->rows_count = 0;
    for (size_t i = 0; i < snapshots->count; i++) {
        present += snapshots->all[i]->is_present;
        state->cost += snapshots->all[i]->is_present ? snapshots->all[i]->count : 0;
    }
    state->rows = dfs_realloc_array(state->rows, state->cost + 1, sizeof *state->rows);
    for (size_t i = 0; i < snapshots->count; i++) {
        const struct sim_snapshot *snapshot = snapshots->all[i];
        const struct look look = {run, state, meta, snapshot, next_of_folder(snapshots, i)};

        if (snapshot->is_present !=
            sim_snapshot_is(snapshot, meta_snapshots_find(&meta->ns->snapshots, snapshot->taken.tick)))
            fail(&look, "", snapshot->is_present ? "has vanished or changed" : "is back after its deletion", "");
        else if (snapshot->is_present)
            check_snapshot(&look);
    }
    if (!state->has_failed && meta->taking->passes == 0 && present == meta->ns->snapshots.by_tick.count)
        check_leftovers(run, state, meta->ns);
}

/* Which snapshots exist -------------------------------------------------------------------------------------------- */

static void set_present(struct sim_run *run, struct sim_snapshot *snapshot, bool is_present, bool pins)
{
    for (size_t i = 0; pins != snapshot->pins && i < snapshot->count; i++)
        sim_copies_pin(run, &snapshot->items[i].facts.file, pins);
    snapshot->pins = pins;
    snapshot->is_present = is_present;
    snapshot->changes++;
}

static bool has_prefix(const struct sim_snapshot *snapshot, struct dfs_text name)
{
    return name.count <= snapshot->taken.key_bytes && memcmp(snapshot->taken.key, name.at, name.count) == 0;
}

/* The name of a scheduled snapshot begins with that of its schedule. */
static bool has_requested_keep(const struct sim_snapshot *snapshot)
{
    if (snapshot->taken_by->request.to_path.count > 0 || snapshot->taken_by->request.keep_ms != 0)
        return snapshot->keep_ms == snapshot->taken_by->request.keep_ms;
    for (const struct sim_change *at = snapshot->taken_by; at != NULL; at = at->previous) {
        if (at->request.verb == SIM_TREE_SNAPSHOT && at->request.keep_ms == snapshot->keep_ms &&
            has_prefix(snapshot, at->request.to_path))
            return true;
    }
    return snapshot->keep_ms == 0;
}

/* The clock of the metadata server may be a little fast. */
static bool has_passed(uint64_t keep_ms, const struct sim_change *since, const struct sim_change *now)
{
    const uint64_t age_ms = (now->at - since->at) / DFS_MILLISECONDS;

    return age_ms + age_ms / 100 + 1 >= keep_ms;
}

static bool is_about(const struct sim_change *change, enum sim_tree_verb verb, uint64_t tick)
{
    return change->request.verb == verb && (verb == SIM_TREE_HOLD ? change->request.number : change->version) == tick;
}

/* Whether the hold was renewed, released or ended by `now`. */
static bool is_superseded(const struct sim_change *hold, const struct sim_change *now)
{
    const uint64_t tick = hold->request.number;

    for (const struct sim_change *at = now; at != hold; at = at->previous) {
        if ((is_about(at, SIM_TREE_HOLD, tick) && dfs_id_equal(&at->request.expected, &hold->request.expected) &&
             dfs_text_equal(at->request.to_path, hold->request.to_path)) ||
            (is_about(at, SIM_TREE_EXTEND, tick) && at->request.discards))
            return true;
    }
    return false;
}

/* Why the snapshot must not go, or NULL. */
static const char *reason_to_stay(const struct sim_snapshot *snapshot, const struct sim_change *removal)
{
    if (removal->request.to_path.count > 0)
        return has_prefix(snapshot, removal->request.to_path) ? NULL : "without a deletion or expiry";
    if (snapshot->keep_ms == 0 || !has_passed(snapshot->keep_ms, snapshot->taken_by, removal))
        return "without a deletion or expiry";
    for (const struct sim_change *at = removal; at != snapshot->taken_by; at = at->previous) {
        if (has_passed(at->request.keep_ms, at, removal))
            continue;
        if (is_about(at, SIM_TREE_EXTEND, snapshot->taken.tick))
            return "although its expiry was postponed";
        if (is_about(at, SIM_TREE_HOLD, snapshot->taken.tick) && !is_superseded(at, removal))
            return "although it was held";
    }
    return NULL;
}

/* The leader has no hold that nobody wants any more. */
static void check_holds(const struct look *look, const struct sim_change *now)
{
    const uint64_t tick = look->snapshot->taken.tick;
    const struct meta_snapshot *found = meta_snapshots_find(&look->meta->ns->snapshots, tick);
    uint32_t wanted = 0;

    for (const struct sim_change *at = now; at != look->snapshot->taken_by; at = at->previous)
        wanted += is_about(at, SIM_TREE_HOLD, tick) && at->request.keep_ms != 0 && !is_superseded(at, now);
    if (found != NULL && found->holds_count > wanted)
        fail(look, "", "has a hold that was released", "");
}

static bool removes(const struct sim_change *change, const struct sim_snapshot *snapshot)
{
    return change->request.verb == SIM_TREE_TICK && change->request.discards &&
           change->request.number == snapshot->taken.tick;
}

static void on_changed(struct sim_run *run, void *arg, const struct sim_change *change)
{
    const struct dfs_meta *meta = sim_host_machine(sim_cluster_meta_host(run->cluster));
    const enum sim_tree_verb verb = change->request.verb;
    const uint64_t tick = verb == SIM_TREE_EXTEND ? change->version : change->request.number;
    struct state *state = arg;

    if (verb != SIM_TREE_TICK && verb != SIM_TREE_HOLD && verb != SIM_TREE_EXTEND)
        return;
    for (size_t i = 0; i < state->snapshots.count; i++) {
        struct sim_snapshot *snapshot = state->snapshots.all[i];
        const struct look look = {run, state, meta, snapshot, NULL};

        if (!snapshot->is_present || snapshot->taken.tick != tick)
            continue;
        snapshot->was_extended |= verb == SIM_TREE_EXTEND;
        if (verb != SIM_TREE_TICK)
            check_holds(&look, change);
        if (!removes(change, snapshot))
            return;
        if (reason_to_stay(snapshot, change) != NULL)
            fail(&look, "", "has vanished ", reason_to_stay(snapshot, change));
        set_present(run, snapshot, false, false);
    }
    if (verb != SIM_TREE_TICK || change->request.discards)
        return;
    const struct meta_snapshot *taken = meta_snapshots_find(&meta->ns->snapshots, change->request.number);
    struct sim_snapshot *added = sim_snapshots_add(&state->snapshots, meta, taken);

    added->taken_by = change;
    added->keep_ms = taken->due_ms == META_FOREVER ? 0 : taken->due_ms - meta_served_ms(meta);
    set_present(run, added, true, true);
    if (!has_requested_keep(added) || taken->is_temporary != change->request.is_unnamed)
        fail(&(struct look){run, state, meta, added, NULL}, "", "is not kept for the requested time", "");
}

static void on_rolled_back(struct sim_run *run, void *arg, const struct sim_rollback *rollback)
{
    const struct sim_snapshots *snapshots = &((struct state *)arg)->snapshots;
    size_t count;
    struct sim_change *const *changes = sim_history_changes(run->history, &count);

    for (size_t i = 0; i < snapshots->count; i++) {
        struct sim_snapshot *snapshot = snapshots->all[i];
        bool is_present = sim_history_has(run->history, snapshot->taken_by);

        for (size_t k = snapshot->taken_by->index; is_present && k < count; k++)
            is_present = !removes(changes[k], snapshot);
        /* The blocks of one that a backup brings back may have been deleted since. */
        if (is_present != snapshot->is_present)
            set_present(run, snapshot, is_present, is_present && !rollback->is_journal_replaced);
    }
}

/* NULL: the host is not the leader, or there is nothing to compare. */
static const struct dfs_meta *leader_on(const struct sim_run *run, const struct state *state, struct sim_host *host)
{
    const struct dfs_meta *meta = host == sim_cluster_meta_host(run->cluster) ? sim_host_machine(host) : NULL;

    return meta != NULL && meta_is_serving(meta) && !state->has_failed && sim_history_is_valid(run->history) &&
                   state->snapshots.count > 0
               ? meta
               : NULL;
}

static void after_step(struct sim_run *run, void *arg, struct sim_host *host, const struct dfs_event *event,
                       dfs_time_ns deadline)
{
    struct state *state = arg;
    const struct dfs_meta *meta = leader_on(run, state, host);

    (void)event, (void)deadline;
    if (meta == NULL)
        return;
    const uint64_t records = meta->journal->records + meta->journal->open_records;

    state->credit += records != state->records ? NAMES_PER_CHANGE : 0;
    state->records = records;
    if (state->credit > 0 && state->credit >= state->cost)
        compare(run, state, meta);
}

static void on_metadata(struct sim_run *run, void *arg, struct sim_host *host, enum sim_host_change change)
{
    struct state *state = arg;

    (void)run, (void)host, (void)change;
    state->credit = state->cost + 1;
}

static void finish(struct sim_run *run, void *arg)
{
    struct state *state = arg;
    const struct dfs_meta *meta = leader_on(run, state, sim_cluster_meta_host(run->cluster));

    if (meta != NULL)
        compare(run, state, meta);
}

static void init(struct sim_run *run, void *arg)
{
    run->snapshots = &((struct state *)arg)->snapshots;
}

static void close_state(struct sim_run *run, void *arg)
{
    struct state *state = arg;

    run->snapshots = NULL;
    sim_snapshots_close(&state->snapshots);
    dfs_free(state->rows);
}

const struct sim_checker sim_checker_snapshots = {.name = "snapshots",
                                                  .state_bytes = sizeof(struct state),
                                                  .hooks = {.init = init,
                                                            .close = close_state,
                                                            .changed = on_changed,
                                                            .steps = 1u << DFS_ROLE_META,
                                                            .after_step = after_step,
                                                            .metadata_changed = on_metadata,
                                                            .rolled_back = on_rolled_back,
                                                            .finish = finish}};
