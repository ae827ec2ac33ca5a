#include "sim/workload/bursts.h"

#include "core/base/mem.h"
#include "core/files/files_internal.h"
#include "sim/world/listen.h"

#include <stdio.h>

/* Few, so that names are used again while their removal is queued. */
#define NAMES 6
/* A step records at most three changes, and each item is removed at most once. */
#define STEPS_MAX (BURST_CHANGES / 4 - 1)
/* Until the other mount's leases have expired, and a recall is forgotten. */
#define UNSHARED_NS (3 * DFS_LEASE_NS)

static const struct dfs_files *machine_of(const struct burst *burst)
{
    return sim_host_machine(exercise_host(burst->mount));
}

static uint32_t draw(const struct burst *burst, uint32_t count)
{
    return exercise_draw(burst->mount, count);
}

/* The model -------------------------------------------------------------------------------------------------------- */

static void record(struct burst *burst, enum burst_verb verb, uint32_t item)
{
    burst->items[item].exists = verb != BURST_REMOVE;
    burst->changes[++burst->last] = (struct burst_change){verb, item, burst->items[item]};
    if (verb != BURST_SET)
        burst->items[burst->items[item].parent].modified_ns = 0;
    if (!machine_of(burst)->config.writes_behind)
        burst->stored = burst->last;
}

/* 0: the top directory, or there is none. */
static uint32_t draw_item(const struct burst *burst, enum dfs_kind kind)
{
    uint32_t item = draw(burst, 3) == 0 ? burst->last : draw(burst, burst->last + 1);

    while (item > 0 && !(burst->items[item].exists && (kind == DFS_KIND_ANY || burst->items[item].kind == kind)))
        item--;
    return item;
}

/* Draws a name in place->parent. Returns the item that has it, or 0. */
static uint32_t draw_name(const struct burst *burst, struct burst_item *place)
{
    place->name[0] = (char)('a' + draw(burst, NAMES));
    for (uint32_t item = 1; item <= burst->last; item++) {
        const struct burst_item *other = &burst->items[item];

        if (other->exists && other->parent == place->parent && other->name[0] == place->name[0])
            return item;
    }
    return 0;
}

/* Changes ---------------------------------------------------------------------------------------------------------- */

static uint64_t node_of(const struct burst *burst, uint32_t item)
{
    const struct burst_item *model = &burst->items[item];

    return item == 0 ? burst->mount->top : exercise_lookup(burst->mount, node_of(burst, model->parent), model->name);
}

static void remove_tree(struct burst *burst, uint32_t item)
{
    const struct burst_item *model = &burst->items[item];

    if (item == 0)
        return;
    for (uint32_t child = 1; child <= burst->last; child++) {
        if (burst->items[child].exists && burst->items[child].parent == item)
            remove_tree(burst, child);
    }
    const uint64_t parent = node_of(burst, model->parent);

    exercise_lookup(burst->mount, parent, model->name);
    if (model->kind == DFS_KIND_FOLDER)
        EXPECT(burst->mount, DFS_OK, REMOVE_FOLDER, name, parent, model->name);
    else
        EXPECT(burst->mount, DFS_OK, REMOVE, name, parent, model->name);
    record(burst, BURST_REMOVE, item);
}

/* The file has just been opened. */
static void write_and_close(struct burst *burst, uint32_t item)
{
    struct exercise_mount *mount = burst->mount;
    struct dfs_files_write write = {.handle = mount->last.result.handle};
    uint8_t bytes[BURST_FILE_BYTES];

    burst->items[item].content = draw(burst, UINT32_MAX);
    burst->items[item].modified_ns = 0;
    write.bytes = burst_content(burst->items[item].content, bytes);
    if (write.bytes > 0)
        exercise_status(mount, "WRITE", exercise_write(mount, write, bytes), DFS_OK);
    if (draw(burst, 20) == 0 && EXPECT(mount, DFS_OK, SYNC, handle, .handle = write.handle))
        burst->stored = burst->last;
    exercise_status(mount, "closing a file", exercise_close(mount, write.handle), DFS_OK);
}

static uint32_t create(struct burst *burst, enum dfs_kind kind)
{
    struct exercise_mount *mount = burst->mount;
    struct burst_item model = {.kind = kind, .parent = draw_item(burst, DFS_KIND_FOLDER), .mode = 0777};
    struct dfs_files_make make = {.name = model.name, .mode = model.mode, .target = "t", .access.writes = true};
    const uint32_t code = kind == DFS_KIND_FILE   ? DFS_FILES_CREATE
                          : kind == DFS_KIND_LINK ? DFS_FILES_MAKE_LINK
                                                  : DFS_FILES_MAKE_FOLDER;

    remove_tree(burst, draw_name(burst, &model));
    make.parent = node_of(burst, model.parent);
    make.exclusive = draw(burst, 2) == 0;
    EXPECT(mount, DFS_NOT_FOUND, LOOKUP, name, make.parent, make.name);
    exercise_status(mount, "creating a file", exercise_call(mount, code, &make, sizeof make), DFS_OK);
    model.entry = mount->last.result.attributes.entry;
    burst->items[burst->last + 1] = model;
    record(burst, BURST_CREATE, burst->last + 1);
    if (kind == DFS_KIND_FILE)
        write_and_close(burst, burst->last);
    return burst->last;
}

static void set_attributes(struct burst *burst, uint32_t item)
{
    struct burst_item *model = &burst->items[item];

    if (item == 0 || model->kind == DFS_KIND_LINK)
        return;
    model->mode = burst->last;
    model->modified_ns = burst->last * DFS_SECONDS;
    EXPECT(burst->mount, DFS_OK, SET_ATTRIBUTES, set, .node = node_of(burst, item),
           .sets = DFS_SETS_MODE | DFS_SETS_MODIFIED,
           .attributes = {.mode = model->mode, .modified_ns = model->modified_ns});
    record(burst, BURST_SET, item);
}

static void rename_item(struct burst *burst, uint32_t item)
{
    struct burst_item *model = &burst->items[item];
    struct burst_item moved = *model;
    const bool is_folder = model->kind == DFS_KIND_FOLDER;

    moved.parent = is_folder || draw(burst, 2) == 0 ? model->parent : draw_item(burst, DFS_KIND_FOLDER);
    const uint32_t target = draw_name(burst, &moved);

    if (item == 0 || target == item ||
        (target != 0 && (is_folder || burst->items[target].kind == DFS_KIND_FOLDER || draw(burst, 2) == 0)))
        return;
    const uint64_t from = node_of(burst, model->parent);
    const uint64_t to = node_of(burst, moved.parent);

    exercise_lookup(burst->mount, from, model->name);
    EXPECT(burst->mount, target != 0 ? DFS_OK : DFS_NOT_FOUND, LOOKUP, name, to, moved.name);
    EXPECT(burst->mount, DFS_OK, RENAME, rename, from, model->name, to, moved.name, false, false);
    if (target != 0)
        record(burst, BURST_REMOVE, target);
    burst->items[model->parent].modified_ns = 0;
    *model = moved;
    record(burst, BURST_RENAME, item);
    if (target != 0 || is_folder) /* these are synchronous */
        burst->stored = burst->last;
}

static void overwrite(struct burst *burst, uint32_t item)
{
    if (item == 0)
        return;
    EXPECT(burst->mount, DFS_OK, OPEN, open, node_of(burst, item), {.writes = true, .truncates = true});
    write_and_close(burst, item);
    burst->stored = burst->last;
}

static void forget_nodes(struct exercise_mount *mount)
{
    exercise_forget(mount);
    mount->top = exercise_lookup(mount, DFS_NODE_ROOT, mount->exercise->directory);
}

static size_t path_of(const struct burst *burst, uint32_t item, char path[DFS_PATH_BYTES_MAX])
{
    if (item == 0)
        return (size_t)snprintf(path, DFS_PATH_BYTES_MAX, "%s", burst->mount->exercise->directory);
    const size_t used = path_of(burst, burst->items[item].parent, path);

    return used + (size_t)snprintf(path + used, DFS_PATH_BYTES_MAX - used, "/%s", burst->items[item].name);
}

/* The very first request of a client without a session must see the latest change. */
static void probe(const struct burst *burst)
{
    struct exercise_mount *other = burst->mount->other;
    const uint32_t item = burst->changes[burst->last].item;
    const struct burst_item *model = &burst->items[item];
    const uint32_t way = draw(burst, 4);
    enum dfs_status expected = model->exists ? DFS_OK : DFS_NOT_FOUND;
    enum dfs_status found;
    char path[DFS_PATH_BYTES_MAX];

    if (item == 0 || way == 0)
        return;
    (void)path_of(burst, item, path);
    const struct dfs_m_look look = {.path = dfs_text_of(path)};
    const struct dfs_m_stat stat = {.path = look.path};
    const struct dfs_m_make make = {.path = look.path, .kind = DFS_KIND_FOLDER, .in_folder = true};

    if (way == 1 && model->exists) {
        expected = DFS_EXISTS;
        found = exercise_call(other, DFS_CLIENT_MAKE, &make, sizeof make);
    } else if (way == 2 && model->kind == DFS_KIND_FILE) {
        found = exercise_call(other, DFS_CLIENT_STAT, &stat, sizeof stat);
    } else {
        found = exercise_call(other, DFS_CLIENT_LOOK, &look, sizeof look);
    }
    exercise_status(other, "a request for the path of the latest change", found, expected);
}

static uint32_t check_elsewhere(const struct burst *burst)
{
    probe(burst);
    return burst_check(burst, burst->mount->other, burst->last);
}

static void interlude(struct burst *burst)
{
    switch (draw(burst, 8)) {
    case 0:
        exercise_status(burst->mount, "fsync of a directory", exercise_sync_directory(burst->mount), DFS_OK);
        burst->stored = burst->last;
        return;
    case 1:
        overwrite(burst, draw_item(burst, DFS_KIND_FILE));
        return;
    case 2:
        (void)check_elsewhere(burst);
        exercise_sleep(burst->mount, UNSHARED_NS);
        burst->stored = burst->last;
        return;
    case 3:
        (void)burst_check(burst, burst->mount, burst->last);
        return;
    case 4:
        forget_nodes(burst->mount);
        return;
    default:
        exercise_sleep(burst->mount, DFS_MILLISECONDS << draw(burst, 12));
        return;
    }
}

static void step(struct burst *burst)
{
    const uint32_t percent = draw(burst, 100);

    if (percent < 40) {
        (void)create(burst, percent < 22 ? DFS_KIND_FILE : percent < 36 ? DFS_KIND_FOLDER : DFS_KIND_LINK);
    } else if (percent < 55) { /* as rsync does */
        const uint32_t item = create(burst, DFS_KIND_FILE);

        set_attributes(burst, item);
        rename_item(burst, item);
    } else if (percent < 65) {
        set_attributes(burst, draw_item(burst, DFS_KIND_ANY));
    } else if (percent < 75) {
        rename_item(burst, draw_item(burst, DFS_KIND_ANY));
    } else if (percent < 85) {
        remove_tree(burst, draw_item(burst, DFS_KIND_ANY));
    } else {
        interlude(burst);
    }
}

/* The end ---------------------------------------------------------------------------------------------------------- */

/* Returns the number of lost changes. */
static uint32_t interrupt(struct burst *burst, bool crashes)
{
    struct exercise_mount *mount = burst->mount;
    const struct dfs_m_session_close end = {.session = machine_of(burst)->session.id};

    exercise_sleep(mount, draw(burst, 40000) * (DFS_MILLISECONDS / 1000));
    if (crashes) {
        exercise_forget(mount);
        sim_host_crash(exercise_host(mount), SIM_UNSYNCED_SEEDED, SIM_STREAMS_RESET);
        exercise_restart(mount);
    }
    if (crashes && draw(burst, 8) == 0)
        exercise_sleep(mount, DFS_SESSION_TIMEOUT_NS);
    else
        (void)exercise_call(mount, DFS_CLIENT_SESSION_CLOSE, &end, sizeof end);
    exercise_sleep(mount, 2 * DFS_LEASE_NS);
    forget_nodes(mount);
    const uint32_t lost = burst_check(burst, mount->other, burst->stored);
    const enum dfs_status reported = exercise_sync_directory(mount);

    exercise_equal(mount, "the number of lost changes that this mount sees", burst_check(burst, mount, burst->stored),
                   lost);
    if (lost > 0 && !crashes)
        exercise_status(mount, "fsync of a directory after a loss", reported, DFS_IO);
    if (reported != DFS_OK && !mount->exercise->is_over) { /* otherwise it would not queue anything for a minute */
        exercise_forget(mount);
        exercise_status(mount, "unmounting", exercise_call(mount, DFS_FILES_STOP, NULL, 0), DFS_OK);
        sim_host_stop(exercise_host(mount));
        exercise_restart(mount);
    }
    return lost;
}

void exercise_burst(struct exercise_mount *mount)
{
    struct burst *burst = dfs_alloc_zero(sizeof *burst);
    char text[128];

    burst->mount = mount;
    const uint64_t before = machine_of(burst)->queue.newest;

    exercise_sleep(mount, 2 * DFS_LEASE_NS);
    for (uint32_t left = 1 + draw(burst, STEPS_MAX); left > 0 && !mount->exercise->is_over; left--)
        step(burst);
    const uint64_t queued = machine_of(burst)->queue.newest - before;
    const uint32_t ending = mount->exercise->is_over ? 0 : draw(burst, 4);
    const uint32_t lost = ending == 0 ? check_elsewhere(burst) : interrupt(burst, ending > 1);

    mount->exercise->queued += queued;
    (void)snprintf(text, sizeof text, "burst: %u changes, %llu queued requests, %u lost changes", burst->last,
                   (unsigned long long)queued, lost);
    sim_tell_called(mount->exercise->run, exercise_host(mount), text);
    dfs_free(burst);
}
