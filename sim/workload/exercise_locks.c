/* Byte-range locks of several owners on two hosts, and the loss of a session that has locks. */
#include "sim/workload/exercise_internal.h"

#include "core/files/state/mode.h"

#include <string.h>

#define NAME "locked"
#define OWNERS 4
#define BYTES 8
#define STEPS 30

static const struct dfs_files_access read_write = {.reads = true, .writes = true};

struct owner {
    struct exercise_mount *mount;
    uint64_t handle;
    uint8_t held[BYTES]; /* enum dfs_lock_type */
};

static struct dfs_files_lock lock_of(uint64_t handle, struct dfs_w_range range)
{
    range.lock_class = DFS_LOCK_POSIX;
    return (struct dfs_files_lock){.handle = handle, .owner = handle, .pid = (uint32_t)handle, .range = range};
}

static struct owner *blocker_of(struct owner *owners, const struct owner *owner, struct dfs_w_range range)
{
    for (struct owner *other = owners; other < owners + OWNERS && range.type != DFS_LOCK_NONE; other++) {
        for (uint64_t at = range.first; at <= range.last && other != owner; at++) {
            if (other->held[at] == DFS_LOCK_EXCLUSIVE ||
                (other->held[at] == DFS_LOCK_SHARED && range.type == DFS_LOCK_EXCLUSIVE))
                return other;
        }
    }
    return NULL;
}

static void hold(struct owner *owner, struct dfs_w_range range)
{
    memset(owner->held + range.first, range.type, (size_t)(range.last - range.first + 1));
}

static void try_lock(struct owner *owner, struct dfs_w_range range, bool is_blocked)
{
    const struct dfs_files_lock lock = lock_of(owner->handle, range);

    exercise_status(owner->mount, "F_SETLK", exercise_call(owner->mount, DFS_FILES_LOCK, &lock, sizeof lock),
                    is_blocked ? DFS_LOCKED : DFS_OK);
    if (!is_blocked)
        hold(owner, range);
}

static void test_lock(struct owner *owner, struct dfs_w_range range, bool is_blocked)
{
    struct exercise_mount *mount = owner->mount;
    const struct dfs_files_lock lock = lock_of(owner->handle, range);
    const struct dfs_w_range *found = &mount->last.result.lock;

    exercise_status(mount, "F_GETLK", exercise_call(mount, DFS_FILES_TEST_LOCK, &lock, sizeof lock), DFS_OK);
    exercise_equal(mount, "the number of conflicts that F_GETLK reports",
                   found->type != DFS_LOCK_NONE && found->first <= range.last && found->last >= range.first,
                   is_blocked);
}

/* The wait ends with a signal, or when the last conflicting lock is released. */
static void wait_for_lock(struct owner *owners, struct owner *owner, struct dfs_w_range range)
{
    struct exercise_mount *mount = owner->mount;
    struct dfs_files_lock lock = lock_of(owner->handle, range);

    lock.waits = true;
    exercise_start(mount, &mount->background, DFS_FILES_LOCK, &lock, sizeof lock);
    for (struct owner *blocker; (blocker = blocker_of(owners, owner, range)) != NULL;) {
        exercise_sleep(mount, DFS_MILLISECONDS << exercise_draw(mount, 8));
        exercise_equal(mount, "the number of processes waiting for a lock", mount->background.command != 0, 1);
        if (exercise_draw(mount, 3) == 0) {
            exercise_notify(mount, DFS_FILES_INTERRUPT, ARGUMENT(interrupt, .command = mount->background.command));
            exercise_status(mount, "an interrupted F_SETLKW", exercise_wait(mount, &mount->background), DFS_ABORTED);
            exercise_sleep(mount, DFS_LEASE_NS); /* the request can still be granted until its withdrawal arrives */
            return;
        }
        try_lock(blocker, (struct dfs_w_range){.type = DFS_LOCK_NONE, .first = range.first, .last = range.last}, false);
    }
    exercise_status(mount, "F_SETLKW", exercise_wait(mount, &mount->background), DFS_OK);
    hold(owner, range);
}

void exercise_locks(struct exercise_mount *mount)
{
    struct owner owners[OWNERS];

    exercise_status(mount, "closing a new file", exercise_close(mount, exercise_create(mount, NAME, false)), DFS_OK);
    for (size_t i = 0; i < OWNERS; i++, mount = mount->other)
        owners[i] = (struct owner){.mount = mount, .handle = exercise_open(mount, NAME, read_write)};
    for (unsigned step = 0; step < STEPS; step++) {
        struct owner *owner = &owners[exercise_draw(mount, OWNERS)];
        const uint32_t way = exercise_draw(mount, 3);
        struct dfs_w_range range = {.first = exercise_draw(mount, BYTES)};

        range.last = range.first + exercise_draw(mount, BYTES - (uint32_t)range.first);
        range.type = (uint8_t)exercise_draw(mount, DFS_LOCK_EXCLUSIVE + 1);
        if (way == 0 || range.type == DFS_LOCK_NONE)
            try_lock(owner, range, blocker_of(owners, owner, range) != NULL);
        else if (way == 1)
            test_lock(owner, range, blocker_of(owners, owner, range) != NULL);
        else
            wait_for_lock(owners, owner, range);
    }
    for (size_t i = 0; i < OWNERS; i++)
        exercise_status(owners[i].mount, "closing a locked file", exercise_close(owners[i].mount, owners[i].handle),
                        DFS_OK);
}

/* Fencing ---------------------------------------------------------------------------------------------------------- */

static void write_text(struct exercise_mount *mount, uint64_t handle, const char *text, enum dfs_status expected)
{
    const struct dfs_files_write write = {.handle = handle, .bytes = strlen(text)};

    exercise_status(mount, "WRITE", exercise_write(mount, write, text), expected);
}

/* As `dfs sessions end` does. */
static void end_session(struct exercise_mount *mount)
{
    const struct dfs_files *files = sim_host_machine(exercise_host(mount));
    const struct dfs_m_session_close wanted = {.session = files->session.id};

    if (files->queue.count > 0) /* bursts test the loss of queued changes */
        exercise_sleep(mount, DFS_SECONDS);
    exercise_status(mount, "ending the session", exercise_call(mount, DFS_CLIENT_SESSION_CLOSE, &wanted, sizeof wanted),
                    DFS_OK);
    exercise_sleep(mount, 2 * DFS_LEASE_NS);
}

static void check_fenced(struct exercise_mount *mount, uint64_t guard, uint64_t data)
{
    const uint64_t node = exercise_lookup(mount, mount->top, "data");

    write_text(mount, data, "bad", DFS_SESSION_ENDED);
    EXPECT(mount, DFS_SESSION_ENDED, READ, read, .handle = guard, .bytes = 1);
    EXPECT(mount, DFS_SESSION_ENDED, LOCK, lock, .handle = guard, .range = {.type = DFS_LOCK_SHARED});
    EXPECT(mount, DFS_SESSION_ENDED, OPEN, open, node, {.writes = true, .truncates = true});
    EXPECT(mount, DFS_SESSION_ENDED, SET_ATTRIBUTES, set, .node = node, .sets = DFS_FILES_SETS_SIZE);
    EXPECT(mount, DFS_SESSION_ENDED, SET_ATTRIBUTES, set, .node = node, .sets = DFS_SETS_MODE);
    EXPECT(mount, DFS_SESSION_ENDED, CREATE, make, .parent = mount->top, .name = "new");
    EXPECT(mount, DFS_SESSION_ENDED, MAKE_FOLDER, make, .parent = mount->top, .name = "new");
    EXPECT(mount, DFS_SESSION_ENDED, RENAME, rename, mount->top, "data", mount->top, "new", false, false);
    EXPECT(mount, DFS_SESSION_ENDED, REMOVE, name, mount->top, "data");
}

/* The lost lock was root's, so another user is fenced only if it was exclusive. */
static void check_other_user(struct exercise_mount *mount, enum dfs_status expected)
{
    exercise_notify(mount, DFS_FILES_SET_CALLER, ARGUMENT(caller, .uid = 1000));
    EXPECT(mount, expected, MAKE_FOLDER, make, .parent = mount->top, .name = "other");
    if (expected == DFS_OK)
        EXPECT(mount, DFS_OK, REMOVE_FOLDER, name, mount->top, "other");
    exercise_notify(mount, DFS_FILES_SET_CALLER, ARGUMENT(caller, .uid = 0));
}

/* The lock file now belongs to the other host. */
static void check_lost_name(struct exercise_mount *mount)
{
    exercise_lookup(mount, mount->top, NAME);
    EXPECT(mount, DFS_SESSION_ENDED, REMOVE, name, mount->top, NAME);
    EXPECT(mount, DFS_SESSION_ENDED, RENAME, rename, mount->top, NAME, mount->top, "new", false, false);
    EXPECT(mount, DFS_SESSION_ENDED, RENAME, rename, mount->top, "data", mount->top, NAME, false, false);
    if (exercise_draw(mount, 3) == 0) {
        exercise_sleep(mount, 10 * DFS_SECONDS);
        return;
    }
    EXPECT(mount->other, DFS_OK, REMOVE, name, mount->other->top, NAME);
    exercise_status(mount, "closing a lock file", exercise_close(mount, exercise_create(mount, NAME, true)), DFS_OK);
}

void exercise_fencing(struct exercise_mount *mount)
{
    enum { NEW_FILE, LOCK_FILE, RANGE_LOCK, SHARED_LOCK, WAYS };
    /* A file that is published at its creation has no reservation to lose. */
    const uint32_t first = dfs_files_mode_publishes(sim_host_machine(exercise_host(mount))) ? RANGE_LOCK : NEW_FILE;
    const uint32_t way = first + exercise_draw(mount, WAYS - first);
    const struct dfs_w_range range = {.type = DFS_LOCK_EXCLUSIVE};
    const uint64_t data = exercise_create(mount, "data", false);
    struct owner guard = {.mount = mount};
    struct owner heir = {.mount = mount->other};

    write_text(mount, data, "old", DFS_OK);
    EXPECT(mount, DFS_OK, SYNC, handle, .handle = data);
    exercise_sleep(mount, 2 * DFS_LEASE_NS); /* a recent unlock would count as a lock */
    guard.handle = exercise_create(mount, NAME, way == LOCK_FILE);
    if (way >= RANGE_LOCK) {
        EXPECT(mount, DFS_OK, SYNC, handle, .handle = guard.handle);
        try_lock(&guard, (struct dfs_w_range){.type = way == SHARED_LOCK ? DFS_LOCK_SHARED : DFS_LOCK_EXCLUSIVE},
                 false);
    }
    write_text(mount, data, "new", DFS_OK);
    end_session(mount);
    heir.handle = exercise_create(heir.mount, NAME, way < RANGE_LOCK);
    try_lock(&heir, range, false);
    exercise_status(heir.mount, "closing a locked file", exercise_close(heir.mount, heir.handle), DFS_OK);
    if (way != NEW_FILE)
        check_fenced(mount, guard.handle, data);
    check_other_user(mount, way == NEW_FILE || way == SHARED_LOCK ? DFS_OK : DFS_SESSION_ENDED);
    exercise_status(mount, "closing a file whose lock or reserved name was lost", exercise_close(mount, guard.handle),
                    DFS_SESSION_ENDED);
    exercise_status(mount, "closing a file after the session ended", exercise_close(mount, data),
                    way == NEW_FILE ? DFS_OK : DFS_SESSION_ENDED);
    if (way == LOCK_FILE)
        check_lost_name(mount);
    EXPECT(mount, DFS_OK, REMOVE, name, mount->top, NAME);
    exercise_check_file(exercise_either(mount), "data", way == NEW_FILE ? "new" : "old", 3);
}
