/*
 * snapshots: what the leader reads for a snapshot equals the copy that was made when it was taken
 * (sim/replicas/snapshots.h). A snapshot goes only by deletion or expiry, and then stays away. What a diff would skip
 * has not changed. Once the sweep is idle, every row and every retained version belongs to a snapshot.
 *
 * A comparison reads all snapshots, so large ones are compared after fewer changes. A new leader is compared at once.
 */
#include "core/base/mem.h"
#include "core/meta/journal/journal.h"
#include "core/meta/snapshots/take.h"
#include "core/meta/state/past.h"
#include "sim/checkers/checkers.h"
#include "sim/nemesis/nemesis.h"
#include "sim/replicas/copies.h"
#include "sim/replicas/snapshots.h"
#include "sim/world/exemptions.h"

#include <stdlib.h>
#include <string.h>

/* Each step that changes the journal pays for the comparison of this many names. */
#define NAMES_PER_CHANGE 60

struct state {
    struct sim_snapshots snapshots;
    bool is_new_leader;
    bool may_be_older; /* a fault has replaced the journal */
    bool has_failed;
    uint64_t sequence; /* at the last look */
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
    struct meta_past past;

    if (live == NULL || !live->made)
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
        if (snapshots->all[i]->is_present)
            check_snapshot(&(struct look){run, state, meta, snapshots->all[i], next_of_folder(snapshots, i)});
    }
    if (!state->has_failed && meta->taking->passes == 0 && present == meta->ns->snapshots.by_tick.count)
        check_leftovers(run, state, meta->ns);
}

/* Which snapshots exist -------------------------------------------------------------------------------------------- */

static void set_present(struct sim_run *run, struct sim_snapshot *snapshot, const struct dfs_meta *meta,
                        bool is_present, bool pins)
{
    for (size_t i = 0; pins != snapshot->pins && i < snapshot->count; i++)
        sim_copies_pin(run, &snapshot->items[i].facts.file, pins);
    snapshot->pins = pins;
    snapshot->is_present = is_present;
    snapshot->changes++;
    snapshot->batch = meta_journal_newest(meta->journal);
    snapshot->is_durable = false;
}

static void follow(const struct look *look, struct sim_snapshot *snapshot, bool deletes)
{
    const struct dfs_meta *meta = look->meta;
    const struct state *state = look->state;
    const bool is_present = sim_snapshot_is(snapshot, meta_snapshots_find(&meta->ns->snapshots, snapshot->taken.tick));

    if (state->is_new_leader)
        snapshot->batch = meta_journal_newest(meta->journal);
    else
        snapshot->is_durable |= snapshot->batch <= meta->journal->synced;
    if (is_present == snapshot->is_present)
        return;
    const bool is_due = !is_present && (deletes || snapshot->taken.due_ms <= meta_served_ms(meta));
    const bool is_older = state->may_be_older || sim_nemesis_was_outdated(look->run->nemesis, 0);

    if (!is_due && !(state->is_new_leader && !snapshot->is_durable) &&
        !SIM_EXEMPT(look->run, SNAPSHOTS_OUTDATED, state->is_new_leader && is_older))
        fail(look, "", is_present ? "is back after its deletion" : "has vanished without a deletion or expiry", "");
    /* The blocks of one that a backup brings back may have been deleted since. */
    set_present(look->run, snapshot, meta, is_present, is_present && !is_older);
}

/* Returns the leader, or NULL. `deletes`: it has just deleted a snapshot on request. */
static const struct dfs_meta *observe(struct sim_run *run, struct state *state, struct sim_host *host, bool deletes)
{
    const struct dfs_meta *meta = host == sim_cluster_meta_host(run->cluster) ? sim_host_machine(host) : NULL;
    const struct meta_snapshot *taken;

    state->may_be_older |= meta != NULL && meta->restored;
    if (meta == NULL || !meta_is_serving(meta) || state->has_failed)
        return NULL;
    for (size_t i = 0; i < state->snapshots.count; i++)
        follow(&(struct look){run, state, meta, state->snapshots.all[i], NULL}, state->snapshots.all[i], deletes);
    for (uint64_t tick = state->sequence + 1;
         !state->is_new_leader && (taken = meta_snapshots_from(&meta->ns->snapshots, tick)) != NULL;
         tick = taken->tick + 1) {
        const struct sim_snapshots *known = &state->snapshots;

        if (known->count == 0 || !sim_snapshot_is(known->all[known->count - 1], taken))
            set_present(run, sim_snapshots_add(&state->snapshots, meta, taken), meta, true, true);
    }
    state->sequence = meta->ns->sequence;
    state->credit += state->is_new_leader ? state->cost : 0;
    state->is_new_leader = false;
    return meta;
}

/* Other requests may change the tree within the same step. Schedules run after all of them. */
static void on_audit(struct sim_run *run, void *arg, struct sim_host *host, const struct dfs_trace *trace)
{
    if (trace->status == DFS_OK && strstr(trace->text, "snapshot ") == trace->text)
        (void)observe(run, arg, host, strcmp(trace->text, "snapshot deleted") == 0);
}

static void after_step(struct sim_run *run, void *arg, struct sim_host *host, const struct dfs_event *event,
                       dfs_time_ns deadline)
{
    struct state *state = arg;
    const struct dfs_meta *meta = observe(run, state, host, false);

    (void)event, (void)deadline;
    if (meta == NULL || state->snapshots.count == 0)
        return;
    const uint64_t records = meta->journal->records + meta->journal->open_records;

    state->credit += records != state->records ? NAMES_PER_CHANGE : 0;
    state->records = records;
    if (state->credit > 0 && state->credit >= state->cost)
        compare(run, state, meta);
}

static void on_metadata(struct sim_run *run, void *arg, struct sim_host *host, enum sim_host_change change)
{
    (void)run, (void)host;
    ((struct state *)arg)->is_new_leader |= change == SIM_HOST_CRASHED || change == SIM_HOST_STOPPED;
}

static void on_fault(struct sim_run *run, void *arg, size_t index, const struct sim_fault *fault, struct sim_host *host,
                     bool begins)
{
    (void)index, (void)begins;
    ((struct state *)arg)->may_be_older |= sim_checker_replaces_journal(run, fault, host);
}

static void finish(struct sim_run *run, void *arg)
{
    struct state *state = arg;
    const struct dfs_meta *meta = observe(run, state, sim_cluster_meta_host(run->cluster), false);

    if (meta != NULL && state->snapshots.count > 0)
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
                                                            .traces = 1u << DFS_TRACE_AUDIT,
                                                            .traces_of = 1u << DFS_ROLE_META,
                                                            .trace = on_audit,
                                                            .steps = 1u << DFS_ROLE_META,
                                                            .after_step = after_step,
                                                            .metadata_changed = on_metadata,
                                                            .fault = on_fault,
                                                            .finish = finish}};
