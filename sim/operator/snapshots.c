/*
 * Creates, deletes and schedules snapshots while the workload runs, and reads them as a client. Replies must match the
 * copies of sim/replicas/snapshots.h. Afterward it deletes all snapshots, so that the cluster must free their blocks.
 */
#include "sim/replicas/snapshots.h"

#include "core/base/mem.h"
#include "core/meta/snapshots/take.h"
#include "core/wire/snapshot.h"
#include "net_sim/prf.h"
#include "sim/history/history.h"
#include "sim/nemesis/heal.h"
#include "sim/nemesis/nemesis.h"
#include "sim/operator/activities.h"

#include <string.h>

#define CONSOLE_NUMBER 4
#define SNAPSHOTS_MAX 6
#define ROTATED 3
#define PAGE_MAX 6
#define READ_BYTES_MAX 300000
#define MOVABLE "mix/"
/* A lasting fault may prevent the deletions. */
#define CLEANUP_NS (60 * DFS_SECONDS)
#define CLEANUP_INTERVAL_NS (10 * DFS_MILLISECONDS)

enum read { READ_LOOK, READ_FOLDER, READ_LIST, READ_GET, READ_CHANGE, READ_COUNT };

/* The bytes of a file version, as they were first read. */
struct known {
    struct dfs_id file;
    uint32_t crc32c;
};

struct sim_snapshotter {
    struct sim_console console;
    uint64_t draws;
    uint64_t retention_draws;
    uint32_t names;
    bool has_seen_any;
    dfs_time_ns cleans_since; /* 0: not yet */
    struct known *known;
    size_t known_count;
    /* The read that runs. */
    const struct sim_snapshot *snapshot; /* NULL: none */
    const struct sim_copied *item;
    const struct sim_copied *after; /* of a listing; NULL: it begins at the first name */
    enum read read;
    uint64_t changes;
    uint64_t place;
    bool is_by_path;
    size_t prefix_bytes; /* of `path`, up to the top of the snapshot */
    struct dfs_w_past within;
    char path[3 * DFS_PATH_BYTES_MAX];
    char name[3 * DFS_PATH_BYTES_MAX];
};

static uint32_t draw(struct sim_snapshotter *self, uint64_t count)
{
    return (uint32_t)sim_below(sim_world_draw(self->console.run->world, "operator-snapshots", self->draws++), count);
}

static uint32_t draw_retention(struct sim_snapshotter *self, uint64_t count)
{
    return (uint32_t)sim_below(sim_world_draw(self->console.run->world, "operator-holds", self->retention_draws++),
                               count);
}

#define SEND(self, NAME, name, ...) \
    sim_console_send(&(self)->console, DFS_CLIENT_##NAME, &(struct dfs_m_##name){__VA_ARGS__}, \
                     sizeof(struct dfs_m_##name))

static const struct meta_namespace *served(const struct sim_run *run)
{
    const struct dfs_meta *meta = sim_cluster_meta(run->cluster);

    return meta != NULL && meta_is_serving(meta) ? meta->ns : NULL;
}

static struct dfs_text path_of(struct sim_snapshotter *self, const struct meta_namespace *ns, uint64_t number)
{
    const struct meta_folder *folder = meta_folders_find(&ns->folders, number);
    const size_t bytes = folder == NULL || folder->path == 0
                             ? 0
                             : meta_path_write(ns, meta_path_at(&ns->paths, folder->path), self->path);

    self->path[bytes] = '\0';
    return dfs_text_of(self->path);
}

/* Changes whenever the directory or one above it is moved or removed. */
static uint64_t place_of(const struct meta_namespace *ns, uint64_t number)
{
    uint64_t place = 0;

    for (const struct meta_folder *at = meta_folders_find(&ns->folders, number); at != NULL;
         at = meta_folder_parent(ns, at))
        place = sim_mix(sim_mix(place + meta_folder_is_shown(at), at->birth), at->path);
    return place;
}

/* Changes ---------------------------------------------------------------------------------------------------------- */

/* Programs expect to remove the directories inside their own, so only a temporary snapshot may be of those. */
static struct dfs_text any_folder(struct sim_snapshotter *self, const struct meta_namespace *ns, bool is_temporary)
{
    const struct meta_folder *folder;
    uint64_t chosen = META_ROOT;
    uint32_t count = 0;

    if (draw(self, 5) == 0)
        return path_of(self, ns, META_ROOT);
    for (meta_folder_no no = 0; (folder = meta_folders_each(&ns->folders, &no)) != NULL;) {
        if (!meta_folder_is_shown(folder))
            continue;
        const struct dfs_text path = path_of(self, ns, folder->number);

        if ((is_temporary || strchr(path.at, '/') == NULL || strstr(path.at, MOVABLE) == path.at) &&
            draw(self, ++count) == 0)
            chosen = folder->number;
    }
    return path_of(self, ns, chosen);
}

static void create(struct sim_snapshotter *self, const struct meta_namespace *ns)
{
    const uint8_t use = draw_retention(self, 2) == 0 ? (uint8_t)draw_retention(self, 3) : 0;
    const struct dfs_text path = any_folder(self, ns, use == DFS_SNAPSHOT_TEMPORARY);
    const uint64_t keep_ms = draw(self, 3) == 0 || use != 0 ? 1000 + draw(self, 4000) : 0;
    const bool is_protected = draw(self, 3) == 0;

    (void)snprintf(self->name, sizeof self->name, "s%u", ++self->names);
    if (use == 0 && keep_ms != 0 && ns->snapshots.schedules.count == 0 && draw(self, 4) == 0)
        SEND(self, SET_SCHEDULE, set_schedule, .path = path, .name = dfs_text_of(self->name),
             .every_ms = 1000 + keep_ms % 1000, .keep_ms = keep_ms);
    else
        SEND(self, SET_SNAPSHOT, set_snapshot, .path = path, .name = dfs_text_of(self->name), .keep_ms = keep_ms,
             .is_protected = is_protected, .use = use, .created_ms = draw_retention(self, 2));
}

static void delete_one(struct sim_snapshotter *self, const struct meta_namespace *ns)
{
    const struct meta_schedule *schedule = meta_schedules_after(&ns->snapshots, 0, "");
    const struct meta_snapshot *snapshot = meta_snapshots_from(&ns->snapshots, 0);

    if (schedule != NULL && (snapshot == NULL || draw(self, 4) == 0)) {
        (void)snprintf(self->name, sizeof self->name, "%s", schedule->name);
        SEND(self, SET_SCHEDULE, set_schedule, .path = path_of(self, ns, schedule->folder),
             .name = dfs_text_of(self->name));
    } else if (snapshot != NULL) {
        for (uint32_t i = draw(self, ns->snapshots.by_tick.count); i > 0; i--)
            snapshot = meta_snapshots_from(&ns->snapshots, snapshot->tick + 1);
        (void)snprintf(self->name, sizeof self->name, "%.*s", snapshot->key_bytes - 1, snapshot->key);
        SEND(self, SET_SNAPSHOT, set_snapshot, .path = path_of(self, ns, snapshot->folder),
             .name = dfs_text_of(self->name), .deletes = 1);
    }
}

/* Holds, releases or extends the snapshot that is due next. */
static void retain(struct sim_snapshotter *self, const struct meta_namespace *ns)
{
    const struct meta_snapshot *snapshot = ns->snapshots.due;
    const uint64_t keep_ms = draw_retention(self, 3) == 0 ? 0 : 1 + draw_retention(self, 6000);
    const uint8_t way = (uint8_t)draw_retention(self, 4);

    (void)snprintf(self->name, sizeof self->name, "%.*s", snapshot->key_bytes - 1, snapshot->key);
    if (way == 0)
        SEND(self, KEEP_SNAPSHOT, keep_snapshot, .path = path_of(self, ns, snapshot->folder),
             .name = dfs_text_of(self->name), .keep_ms = keep_ms, .ends_holds = keep_ms == 0);
    else
        SEND(self, HOLD_SNAPSHOT, hold_snapshot, .within = {.tick = snapshot->tick, .folder = snapshot->folder},
             .holder = {{way}}, .keep_ms = keep_ms);
}

/* Reads ------------------------------------------------------------------------------------------------------------ */

static const struct sim_copied *parent_of(const struct sim_snapshot *snapshot, const struct sim_copied *item)
{
    const struct sim_copied *parent = item;

    while (parent > snapshot->items && (parent == item || sim_snapshot_skip(snapshot, parent) <= item))
        parent--;
    return parent;
}

/* The next item of the listing that runs, or NULL. LIST is recursive, and shows only files. */
static const struct sim_copied *next_listed(const struct sim_snapshotter *self, const struct sim_copied *after)
{
    const struct sim_copied *end = sim_snapshot_skip(self->snapshot, self->item);
    const struct sim_copied *next = after == NULL ? self->item + 1 : sim_snapshot_skip(self->snapshot, after);

    while (self->read == READ_LIST && next < end && next->facts.kind == DFS_KIND_FOLDER)
        next++;
    return next < end ? next : NULL;
}

/* Returns the item's path for a request, and sets `within`. */
static struct dfs_text address(struct sim_snapshotter *self, const struct meta_namespace *ns)
{
    const struct meta_snapshot *taken = &self->snapshot->taken;
    const struct sim_copied *from =
        self->is_by_path || draw(self, 2) == 0 ? self->snapshot->items : parent_of(self->snapshot, self->item);
    size_t bytes = self->is_by_path ? path_of(self, ns, taken->folder).count : 0;

    if (self->is_by_path)
        bytes += (size_t)snprintf(self->path + bytes, sizeof self->path - bytes, "%s" DFS_SNAPSHOTS_NAME "/%.*s",
                                  bytes > 0 ? "/" : "", (int)taken->key_bytes, taken->key);
    self->prefix_bytes = bytes;
    self->within = (struct dfs_w_past){.tick = taken->tick, .folder = from->facts.folder};
    bytes +=
        (size_t)snprintf(self->path + bytes, sizeof self->path - bytes, "%s", self->item->path + strlen(from->path));
    if (self->read != READ_LIST && bytes > 0 && self->path[bytes - 1] == '/')
        self->path[bytes - 1] = '\0';
    return dfs_text_of(self->path);
}

static void send_listing(struct sim_snapshotter *self, struct dfs_text path)
{
    const uint32_t limit = 1 + draw(self, PAGE_MAX);

    for (uint32_t i = draw(self, PAGE_MAX); i > 0 && next_listed(self, self->after) != NULL; i--)
        self->after = next_listed(self, self->after);
    (void)snprintf(self->name, sizeof self->name, "%s%s",
                   self->read == READ_LIST && self->after != NULL ? self->path : "",
                   self->after != NULL ? self->after->path + strlen(self->item->path) : "");
    if (self->read == READ_LIST)
        SEND(self, LIST, list, .prefix = path, .after = dfs_text_of(self->name), .recursive = 1, .limit = limit);
    else
        SEND(self, READ_FOLDER, read_folder, .path = path, .after = dfs_text_of(self->name), .limit = limit,
             .within = &self->within, .within_count = !self->is_by_path);
}

static void send_get(struct sim_snapshotter *self)
{
    struct sim_console *console = &self->console;
    const struct sim_facts *facts = &self->item->facts;
    const struct dfs_client_get get = {.path = self->path,
                                       .sink = console->commands + 1,
                                       .last = DFS_SIZE_UNKNOWN,
                                       .ordered = true,
                                       .file = self->is_by_path ? (struct dfs_id){{0}} : facts->file};

    console->file = (struct sim_console_file){.key = sim_ledger_key_of(&console->run->ledger, &facts->file),
                                              .size_bytes = facts->size_bytes};
    sim_console_send(console, DFS_CLIENT_GET, &get, sizeof get);
}

/* None of these creates a name if the snapshot is gone meanwhile. */
static void send_change(struct sim_snapshotter *self, struct dfs_text path)
{
    const uint32_t way = draw(self, 3);

    if (way == 0)
        SEND(self, UNLINK, unlink, .path = path,
             .kind = self->item->facts.kind == DFS_KIND_FOLDER ? DFS_KIND_FOLDER : DFS_KIND_FILE);
    else if (way == 1)
        SEND(self, SET_ATTRIBUTES, set_attributes, .path = path, .sets = DFS_SETS_MODE);
    else
        SEND(self, RENAME, rename, .path = path, .to_path = dfs_text_of("taken-from-a-snapshot"));
}

static const struct sim_snapshot *any_snapshot(struct sim_snapshotter *self)
{
    const struct sim_snapshots *snapshots = self->console.run->snapshots;
    const struct sim_snapshot *chosen = NULL;
    uint32_t count = 0;

    for (size_t i = 0; snapshots != NULL && i < snapshots->count; i++) {
        if (snapshots->all[i]->is_present && draw(self, ++count) == 0)
            chosen = snapshots->all[i];
    }
    return chosen;
}

/* Whether a path through the index might exceed the limit. Such a snapshot is read by numbers. */
static bool has_long_path(const struct sim_snapshot *snapshot)
{
    for (size_t i = 0; i < snapshot->count; i++) {
        if (strlen(snapshot->items[i].path) > DFS_PATH_BYTES_MAX / 2)
            return true;
    }
    return false;
}

static void read_one(struct sim_snapshotter *self, const struct meta_namespace *ns)
{
    const struct sim_snapshot *snapshot = self->snapshot = any_snapshot(self);

    if (snapshot == NULL)
        return;
    self->item = &snapshot->items[draw(self, snapshot->count)];
    self->after = NULL;
    self->read = draw(self, has_long_path(snapshot) ? READ_LIST : READ_COUNT);
    if (self->read == READ_GET &&
        (self->item->facts.kind != DFS_KIND_FILE || self->item->facts.size_bytes > READ_BYTES_MAX))
        self->read = READ_LOOK;
    const struct meta_folder *top = meta_folders_find(&ns->folders, snapshot->taken.folder);
    const bool has_path = !snapshot->taken.is_temporary && top != NULL && meta_folder_is_shown(top);

    if (!has_path && (self->read == READ_LIST || self->read == READ_CHANGE))
        self->read = READ_FOLDER;
    const bool lists = self->read == READ_FOLDER || self->read == READ_LIST;

    if (lists && self->item->facts.kind != DFS_KIND_FOLDER)
        self->item = parent_of(snapshot, self->item);
    self->is_by_path = self->read == READ_LIST || self->read == READ_CHANGE || (has_path && draw(self, 2) == 0);
    self->is_by_path &= !has_long_path(snapshot);
    self->changes = snapshot->changes;
    self->place = place_of(ns, snapshot->taken.folder);
    const struct dfs_text path = address(self, ns);

    if (lists)
        send_listing(self, path);
    else if (self->read == READ_GET)
        send_get(self);
    else if (self->read == READ_CHANGE)
        send_change(self, path);
    else
        SEND(self, LOOK, look, .path = path, .within = &self->within, .within_count = !self->is_by_path,
             .at = self->is_by_path ? 0 : DFS_PAST_ENTRIES,
             .kind = self->item->facts.kind == DFS_KIND_FOLDER ? DFS_KIND_FOLDER : DFS_KIND_FILE);
}

/* Replies ---------------------------------------------------------------------------------------------------------- */

static void check_item(struct sim_snapshotter *self, const struct sim_facts *facts, const struct dfs_w_item *item,
                       const struct dfs_w_state *state, const struct dfs_w_past *past)
{
    struct sim_console *console = &self->console;

    SIM_EQUAL(console, item->kind, facts->kind);
    SIM_TRUE(console, dfs_id_equal(&item->file, &facts->file) && dfs_entry_is_past(item->entry));
    SIM_EQUAL(console, item->version, facts->version);
    SIM_EQUAL(console, item->size_bytes, facts->size_bytes);
    SIM_EQUAL(console, item->changed_ns, facts->changed_ns);
    SIM_EQUAL(console, item->attributes.mode, facts->mode);
    SIM_EQUAL(console, item->attributes.uid, facts->uid);
    SIM_EQUAL(console, item->attributes.gid, facts->gid);
    SIM_EQUAL(console, item->attributes.modified_ns, facts->modified_ns);
    SIM_EQUAL(console, state->other_names + 1u, facts->names);
    SIM_TRUE(console, state->is_read_only != 0);
    SIM_EQUAL(console, past->tick, self->snapshot->taken.tick);
    SIM_EQUAL(console, past->entry, facts->entry);
}

static void check_page(struct sim_snapshotter *self, const struct dfs_m_folder_page *page)
{
    const struct sim_copied *next = next_listed(self, self->after);
    uint32_t implied = 0;
    uint32_t i = 0;

    SIM_TRUE(&self->console, page->pasts_count == page->items_count && page->states_count == page->items_count);
    for (; i < page->pasts_count && next != NULL; i++, next = next_listed(self, next)) {
        const char *name = next->path + strlen(self->item->path);

        SIM_TRUE(&self->console,
                 dfs_text_equal(page->items[i].name, (struct dfs_text){name, (uint32_t)strcspn(name, "/")}));
        check_item(self, &next->facts, &page->items[i], &page->states[i], &page->pasts[i]);
        if (next->facts.is_implied != 0)
            SIM_TRUE(&self->console, implied < page->implied_count && page->implied[implied++].value == i);
    }
    SIM_EQUAL(&self->console, page->implied_count, implied);
    SIM_EQUAL(&self->console, page->items_count, i);
    SIM_TRUE(&self->console, page->more != 0 || next == NULL);
}

static void check_list(struct sim_snapshotter *self, const struct dfs_m_list_page *page)
{
    const struct sim_copied *next = next_listed(self, self->after);
    uint32_t i = 0;

    for (; i < page->entries_count && next != NULL; i++, next = next_listed(self, next)) {
        (void)snprintf(self->name, sizeof self->name, "%.*s%s", (int)self->prefix_bytes, self->path, next->path);
        SIM_TRUE(&self->console, sim_text_is(page->entries[i].path, self->name));
        SIM_EQUAL(&self->console, page->entries[i].version, next->facts.version);
        SIM_EQUAL(&self->console, page->entries[i].size_bytes, next->facts.size_bytes);
    }
    SIM_EQUAL(&self->console, page->entries_count, i);
    SIM_TRUE(&self->console, page->more != 0 || next == NULL);
}

/* The ledger does not know what programs wrote, but those bytes too must be the same in every read. */
static void check_bytes(struct sim_snapshotter *self)
{
    const struct sim_console_file *file = &self->console.file;
    size_t i = 0;

    SIM_EQUAL(&self->console, file->written_bytes, self->item->facts.size_bytes);
    SIM_TRUE(&self->console, file->key == 0 || !file->is_wrong);
    while (i < self->known_count && !dfs_id_equal(&self->known[i].file, &self->item->facts.file))
        i++;
    if (i == self->known_count) {
        self->known = dfs_realloc_array(self->known, ++self->known_count, sizeof *self->known);
        self->known[i] = (struct known){self->item->facts.file, file->crc32c};
    }
    SIM_EQUAL(&self->console, file->crc32c, self->known[i].crc32c);
}

/* Faults can cause any other status. */
static bool is_definite(enum dfs_status status)
{
    return status == DFS_OK || status == DFS_NOT_FOUND || status == DFS_READ_ONLY || status == DFS_BAD_REQUEST ||
           status == DFS_NOT_A_FOLDER || status == DFS_IS_A_FOLDER || status == DFS_NOT_EMPTY;
}

static void judge(struct sim_snapshotter *self, const struct meta_namespace *ns)
{
    static const char *const names[READ_COUNT] = {"LOOK", "READ_FOLDER", "LIST", "GET", "a change"};
    struct sim_console *console = &self->console;
    const struct dfs_m_looked *looked = console->reply;

    if (console->status == DFS_DATA_LOST) /* the snapshot may be deleted before the audit can count the loss */
        SIM_UNCHECKED(console->run, "operator", "a read of \"%.100s\" in a snapshot found no replica", self->path);
    if (!is_definite(console->status) || self->changes != self->snapshot->changes ||
        (self->is_by_path && self->place != place_of(ns, self->snapshot->taken.folder)))
        return;
    sim_console_subject(console, "%s of \"%.60s\" at tick %llu", names[self->read], self->path,
                        (unsigned long long)self->snapshot->taken.tick);
    if (!sim_console_status(console, "it", console->status, self->read == READ_CHANGE ? DFS_READ_ONLY : DFS_OK))
        return;
    if (self->read == READ_LOOK)
        SIM_EQUAL(console, looked->pasts_count, 1);
    if (self->read == READ_LOOK && looked->pasts_count == 1)
        check_item(self, &self->item->facts, &looked->item, &looked->state, looked->pasts);
    if (self->read == READ_FOLDER)
        check_page(self, console->reply);
    if (self->read == READ_LIST)
        check_list(self, console->reply);
    if (self->read == READ_GET)
        check_bytes(self);
}

/* The run ---------------------------------------------------------------------------------------------------------- */

static void act(struct sim_snapshotter *self, const struct meta_namespace *ns)
{
    const uint32_t choice = draw(self, 10);

    if (self->snapshot != NULL && sim_history_is_valid(self->console.run->history))
        judge(self, ns);
    sim_console_report(&self->console, "snapshots");
    self->snapshot = NULL;
    self->has_seen_any |= ns->snapshots.by_tick.count > 0;
    if (self->console.run->over || (choice < 3 && draw(self, SNAPSHOTS_MAX) < ns->snapshots.by_tick.count))
        delete_one(self, ns);
    else if (choice < 3)
        create(self, ns);
    else if (choice < 5 && ns->snapshots.due != NULL)
        retain(self, ns);
    else
        read_one(self, ns);
}

static bool is_prevented(const struct sim_snapshotter *self)
{
    const struct sim_run *run = self->console.run;

    return self->cleans_since != 0 && sim_world_now(run->world) - self->cleans_since > CLEANUP_NS &&
           (sim_nemesis_touches_metadata(run->nemesis, 0) || sim_nemesis_touches(run->nemesis, 0, 0) ||
            sim_nemesis_was_outdated(run->nemesis, 0));
}

static void on_time(void *arg, struct sim_world *world)
{
    struct sim_snapshotter *self = arg;
    const struct sim_run *run = self->console.run;
    const struct meta_namespace *ns = served(run);

    if (run->settled || (!run->scenario->admin.heal && is_prevented(self)))
        return;
    if (!self->console.is_busy && ns != NULL)
        act(self, ns);
    const dfs_duration_ns pause_ns = 1 + draw(self, 2 * (uint64_t)run->scenario->admin.snapshots_ns);

    sim_world_call(world, sim_world_now(world) + (run->over ? CLEANUP_INTERVAL_NS : pause_ns), on_time, arg);
}

static bool at_rest(struct sim_run *run, void *arg, char *why, size_t room)
{
    struct sim_snapshotter *self = arg;
    const struct meta_namespace *ns = served(run);

    if (!self->has_seen_any)
        SIM_UNCHECKED(run, "operator", "the operator took no snapshot");
    self->cleans_since = self->cleans_since == 0 ? sim_world_now(run->world) : self->cleans_since;
    (void)snprintf(why, room, "the operator is still deleting snapshots");
    return ns == NULL ||
           (!self->console.is_busy &&
            ns->snapshots.by_tick.count + ns->snapshots.schedules.count + ns->rows.by_slot.count + ns->retained == 0) ||
           sim_unless_healed(run, is_prevented(self));
}

static void on_begun(struct sim_run *run, void *arg)
{
    static const struct dfs_client_token credentials = {.token = "", .user = "admin", .secret = "password-admin"};
    struct sim_snapshotter *self = arg;

    sim_console_open(&self->console, run, SIM_SNAPSHOTTER_HOST, CONSOLE_NUMBER);
    sim_console_send(&self->console, DFS_CLIENT_SET_TOKEN, &credentials, sizeof credentials);
    on_time(self, run->world);
}

struct sim_snapshotter *sim_snapshotter_new(struct sim_run *run)
{
    static const struct sim_hooks hooks = {.begun = on_begun, .at_rest = at_rest};
    struct sim_snapshotter *self = dfs_alloc_zero(sizeof *self);

    sim_run_listen(run, "snapshotter", &hooks, self);
    return self;
}

void sim_snapshotter_free(struct sim_snapshotter *self)
{
    if (self == NULL)
        return;
    sim_console_close(&self->console);
    dfs_free(self->known);
    dfs_free(self);
}

/* The final steps -------------------------------------------------------------------------------------------------- */

static void set_rotated(struct sim_console *console, const char *path, uint64_t number, bool deletes)
{
    const char name[] = {'r', (char)('0' + number), '\0'};
    const struct dfs_m_set_snapshot set = {.path = dfs_text_of(path), .name = dfs_text_of(name), .deletes = deletes};
    const enum dfs_status status = sim_console_call(console, DFS_CLIENT_SET_SNAPSHOT, &set, sizeof set);

    if (!deletes || status != DFS_NOT_FOUND)
        (void)sim_console_status(console, "SET_SNAPSHOT", status, DFS_OK);
}

void sim_snapshots_rotate(struct sim_console *console, const char *path, uint32_t step)
{
    if (console->run->scenario->admin.snapshots_ns == 0)
        return;
    const uint64_t number = sim_below(sim_world_draw(console->run->world, "operator-rotation", step), 4 * ROTATED);

    if (number >= ROTATED)
        return;
    set_rotated(console, path, number, true);
    set_rotated(console, path, number, false);
}

void sim_snapshots_clear(struct sim_console *console, const char *path)
{
    for (uint64_t i = 0; i < ROTATED && console->run->scenario->admin.snapshots_ns > 0; i++)
        set_rotated(console, path, i, true);
}
