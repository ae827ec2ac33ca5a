#include "apps/cli/snapshot/mirror.h"

#include "apps/cli/snapshot/copies.h"
#include "apps/cli/snapshot/verify.h"
#include "core/base/mem.h"
#include "core/wire/snapshot.h"
#include "net_real/real.h"

#include <semaphore.h>
#include <stdio.h>
#include <time.h>

struct mirror {
    struct mirror_options is;
    const struct store_ops *ops;
    struct tree_snapshots *snapshots;
    struct copies copies;
    uint64_t failed_tick; /* of a snapshot that this run could not copy; 0: none */

    struct cursor cursor;
    json_t *found_cursor;   /* that of the previous run, which is saved again until this one begins a copy */
    pthread_mutex_t saving; /* also guards found_cursor */
    sem_t ended;
    bool has_lost_target;
};

static int fail(const struct mirror *mirror)
{
    return fault_report("MIRROR", mirror->is.target);
}

static uint64_t now_ms(void)
{
    return (uint64_t)(dfs_real_wall() / DFS_MILLISECONDS);
}

/* The cursor ------------------------------------------------------------------------------------------------------- */

static enum dfs_status save_cursor(struct mirror *mirror, bool unlocks)
{
    (void)pthread_mutex_lock(&mirror->saving);
    json_t *cursor = mirror->found_cursor != NULL ? json_incref(mirror->found_cursor) : cursor_json(&mirror->cursor);
    /* A sync that has failed once may succeed later, although the data is lost. */
    const enum dfs_status status = mirror->has_lost_target
                                       ? fault_set(DFS_ABORTED, "cancelled")
                                       : mirror->ops->save_cursor(mirror->is.store, cursor, unlocks);

    mirror->has_lost_target |= status != DFS_OK && status != DFS_ABORTED;
    json_decref(cursor);
    (void)pthread_mutex_unlock(&mirror->saving);
    return status;
}

static void *keep_saving(void *ctx)
{
    struct mirror *mirror = ctx;
    struct timespec until;

    for (;;) {
        (void)clock_gettime(CLOCK_MONOTONIC, &until);
        until.tv_sec++;
        if (sem_clockwait(&mirror->ended, CLOCK_MONOTONIC, &until) == 0)
            return NULL;
        if (save_cursor(mirror, false) != DFS_OK)
            break;
    }
    if (!remote_is_stopped())
        (void)fail(mirror);
    remote_stop();
    return NULL;
}

static void reset_cursor(struct mirror *mirror, const char *key, size_t count)
{
    (void)pthread_mutex_lock(&mirror->saving);
    cursor_reset(&mirror->cursor, key, count, mirror->found_cursor);
    json_decref(mirror->found_cursor);
    mirror->found_cursor = NULL;
    (void)pthread_mutex_unlock(&mirror->saving);
}

static enum dfs_status forget_cursor(struct mirror *mirror)
{
    reset_cursor(mirror, "", 0);
    return save_cursor(mirror, false);
}

/* A saved cursor names a copy only while the work area has the base, or work on that copy. */
static enum dfs_status begin(struct mirror *mirror, const char *key, size_t count)
{
    struct store *store = mirror->is.store;
    enum dfs_status status = mirror->ops->find(store, NULL);
    const bool resumes = status == DFS_OK && cursor_is_of(mirror->found_cursor, key);

    if (!resumes && (status == DFS_OK || status == DFS_NOT_FOUND))
        status = forget_cursor(mirror);
    if (status == DFS_OK)
        status = mirror->ops->begin(store, resumes);
    if (status == DFS_OK)
        reset_cursor(mirror, key, count);
    return status;
}

/* The state -------------------------------------------------------------------------------------------------------- */

static enum dfs_status load_copies(struct mirror *mirror)
{
    json_t *state;
    enum dfs_status status = mirror->ops->load(mirror->is.store, &state);

    dfs_free(mirror->copies.at);
    mirror->copies = (struct copies){.at = NULL};
    if (status == DFS_OK && state != NULL)
        status = copies_decode(state, mirror->is.directory, &mirror->copies);
    if (status == DFS_OK && state == NULL && mirror->is.must_exist)
        status =
            fault_set(DFS_NOT_FOUND, "the target is no mirror yet; mount its disk, or start one without --existing");
    json_decref(state);
    return status;
}

static enum dfs_status save_copies(const struct mirror *mirror)
{
    json_t *state = copies_encode(&mirror->copies, mirror->is.directory);
    const enum dfs_status status = mirror->ops->save_state(mirror->is.store, state);

    json_decref(state);
    return status;
}

static enum dfs_status drop_missing(struct mirror *mirror)
{
    const size_t count = mirror->copies.count;

    for (size_t i = count; i-- > 0;) {
        const enum dfs_status status = mirror->ops->find(mirror->is.store, mirror->copies.at[i].name);

        if (status == DFS_NOT_FOUND)
            copies_drop(&mirror->copies, i);
        else if (status != DFS_OK)
            return status;
    }
    return mirror->copies.count < count ? save_copies(mirror) : DFS_OK;
}

/* Choosing --------------------------------------------------------------------------------------------------------- */

/* An ancestor's snapshot of a work area is no copy, though it may have the name of one. */
enum dfs_status mirror_snapshots(const struct mirror_options *options, struct tree_snapshots *ret_snapshots)
{
    bool is_work_area = false;
    enum dfs_status status = tree_snapshots(options->source, options->directory, ret_snapshots);

    if (status == DFS_OK)
        status = store_is_work_area(options->source, options->directory, &is_work_area);
    if (is_work_area)
        tree_snapshots_keep_own(ret_snapshots, options->directory);
    return status;
}

static const struct copy *newest_shared(const struct mirror *mirror)
{
    return copies_nearest(&mirror->copies, mirror->snapshots, UINT64_MAX);
}

static bool is_chosen(const struct mirror *mirror, const char *name)
{
    return strncmp(name, mirror->is.only, strlen(mirror->is.only)) == 0;
}

/* A copy that --keep has removed must not come back. */
static bool is_missing(const struct mirror *mirror, const struct tree_snapshot *snapshot)
{
    const bool is_old = mirror->is.keep_ms > 0 && snapshot->created_ms + mirror->is.keep_ms < now_ms();

    for (size_t i = mirror->copies.count; i-- > 0;) {
        const struct copy *copy = &mirror->copies.at[i];

        if (!dfs_id_equal(&copy->cluster, &mirror->snapshots->cluster))
            continue;
        if ((copy->tick == snapshot->tick && copy->created_ms == snapshot->created_ms) ||
            (is_old && is_chosen(mirror, copy->name) && copy->tick > snapshot->tick &&
             copy->created_ms >= snapshot->created_ms))
            return false;
    }
    return is_chosen(mirror, snapshot->name);
}

/* The beginning of the cursor's key. Returns its length. */
static size_t key_of(const struct mirror *mirror, const struct tree_snapshot *snapshot, char ret_key[CURSOR_KEY_BYTES])
{
    char cluster[DFS_ID_TEXT_BYTES];

    dfs_id_print(&mirror->snapshots->cluster, cluster);
    return (size_t)snprintf(ret_key, CURSOR_KEY_BYTES, "%s %llu %llu %llu ", cluster,
                            (unsigned long long)snapshot->tick, (unsigned long long)snapshot->created_ms,
                            (unsigned long long)snapshot->folder);
}

/*
 * An interrupted copy comes first. Then come the snapshots after the newest shared one, and last those before it, going
 * backward. So a first copy begins with the newest, since the oldest is about to expire.
 */
static const struct tree_snapshot *next_missing(const struct mirror *mirror, uint64_t last_tick)
{
    const struct copy *base = newest_shared(mirror);
    const struct tree_snapshot *next = NULL;
    char key[CURSOR_KEY_BYTES];

    for (size_t i = 0; i < mirror->snapshots->count && mirror->snapshots->at[i].tick <= last_tick; i++) {
        const struct tree_snapshot *snapshot = &mirror->snapshots->at[i];

        if (snapshot->tick == mirror->failed_tick || !is_missing(mirror, snapshot))
            continue;
        (void)key_of(mirror, snapshot, key);
        if (cursor_begins_with(mirror->found_cursor, key))
            return snapshot;
        if (next == NULL || base == NULL || next->tick < base->tick || mirror->failed_tick != 0)
            next = snapshot;
    }
    return next;
}

/* Copying ---------------------------------------------------------------------------------------------------------- */

/* The oldest gets the plain name, so that no account can take that of a protected snapshot. */
static bool has_older_namesake(const struct mirror *mirror, const struct tree_snapshot *snapshot)
{
    for (const struct tree_snapshot *older = mirror->snapshots->at; older < snapshot; older++)
        if (strcmp(older->name, snapshot->name) == 0)
            return true;
    return false;
}

static enum dfs_status choose_name(const struct mirror *mirror, const struct tree_snapshot *snapshot, struct copy *copy)
{
    memcpy(copy->name, snapshot->name, sizeof copy->name);
    enum dfs_status status =
        has_older_namesake(mirror, snapshot) ? DFS_OK : mirror->ops->find(mirror->is.store, copy->name);

    if (status == DFS_OK) {
        (void)dfs_snapshot_name_with_tick(dfs_text_of(snapshot->name), snapshot->tick, copy->name);
        status = mirror->ops->find(mirror->is.store, copy->name);
    }
    if (status == DFS_OK)
        return fault_set(DFS_EXISTS, "the target already has \"%s\"; remove that copy", copy->name);
    return status == DFS_NOT_FOUND ? DFS_OK : status;
}

/* The state lists the copy first. If it then does not appear, the next run drops it. */
static enum dfs_status publish(struct mirror *mirror, struct copy *copy)
{
    enum dfs_status status = save_cursor(mirror, false);

    copy->copied_ms = now_ms();
    const size_t index = copies_add(&mirror->copies, copy);

    if (status == DFS_OK)
        status = save_copies(mirror);
    if (status == DFS_OK)
        status = mirror->ops->publish(mirror->is.store, copy->name);
    if (status != DFS_OK)
        copies_drop(&mirror->copies, index);
    return status == DFS_OK ? forget_cursor(mirror) : status;
}

static void print_copy(const struct mirror *mirror, const struct copy *copy, const struct diff *diff, uint64_t bytes)
{
    json_t *object =
        mirror->is.json ? json_pack("{s:s, s:o}", "copied", copy->name, "tick", cli_json_number(copy->tick)) : NULL;
    char shown[CLI_SHOWN_BYTES];

    if (object == NULL)
        (void)printf("copied %s: ", cli_shown(copy->name, shown));
    apply_print(diff, bytes, object);
    if (object != NULL)
        cli_print_json_line(object);
    (void)fflush(stdout);
}

static int say_incomplete(const struct tree_snapshot *snapshot)
{
    (void)fprintf(stderr, "dfs: mirror: the copy of \"%s\" is incomplete; run the command again to continue\n",
                  dfs_quote_text(snapshot->name).text);
    return dfs_status_exit_code(DFS_IO);
}

static int transfer(struct mirror *mirror, const struct tree_snapshot *snapshot, struct copy *copy, struct diff *diff)
{
    struct target *target = mirror->is.store->target;
    const uint64_t before = target->meter.bytes;
    char key[CURSOR_KEY_BYTES];
    const size_t bytes = key_of(mirror, snapshot, key);

    if (!diff_run(diff))
        return say_incomplete(snapshot);
    (void)snprintf(key + bytes, sizeof key - bytes, "%llu %zu", (unsigned long long)diff->old->root.past.tick,
                   diff->count);
    if (begin(mirror, key, diff->count) != DFS_OK)
        return fail(mirror);
    if (!apply_run(diff, target, &mirror->cursor, "MIRROR"))
        return say_incomplete(snapshot);
    if (publish(mirror, copy) != DFS_OK)
        return fail(mirror);
    print_copy(mirror, copy, diff, target->meter.bytes - before);
    return 0;
}

static int copy_snapshot(struct mirror *mirror, const struct tree_snapshot *snapshot)
{
    struct copy copy = {.cluster = mirror->snapshots->cluster,
                        .tick = snapshot->tick,
                        .created_ms = snapshot->created_ms,
                        .folder = snapshot->folder};
    const struct copy *base = copies_nearest(&mirror->copies, mirror->snapshots, snapshot->tick);
    const struct tree_snapshot *shared = base != NULL ? copy_original(base, mirror->snapshots) : NULL;
    struct tree old = {.remote = NULL};
    struct tree new;
    struct diff diff = {.old = &old,
                        .new = &new,
                        .lists_all = mirror->is.store->target->ops->remove == NULL,
                        .is_shown = !mirror->is.json};

    if (base == NULL && mirror->copies.count > 0)
        (void)fprintf(stderr, "dfs: mirror: warning: the source no longer has any snapshot that was copied, so "
                              "everything is transferred; keep snapshots for longer than the time between two runs\n");
    if (tree_open(mirror->is.source, mirror->is.directory, snapshot, &new) != DFS_OK ||
        (base != NULL && tree_open(mirror->is.source, mirror->is.directory, shared, &old) != DFS_OK))
        return fault_report("MIRROR", mirror->is.directory);
    if (choose_name(mirror, snapshot, &copy) != DFS_OK ||
        mirror->ops->use_base(mirror->is.store, base != NULL ? base->name : NULL) != DFS_OK)
        return fail(mirror);
    const int rc = transfer(mirror, snapshot, &copy, &diff);

    diff_close(&diff);
    return rc;
}

/* The run ---------------------------------------------------------------------------------------------------------- */

static void print_event(const struct mirror *mirror, const char *event, const char *name)
{
    char shown[CLI_SHOWN_BYTES];

    if (mirror->is.json)
        cli_print_json_line(json_pack("{s:s}", event, name));
    else
        (void)printf("%s %s\n", event, cli_shown(name, shown));
}

static int verify_copy(const struct mirror *mirror, const struct copy *copy, const struct tree_snapshot *snapshot)
{
    struct tree tree;

    if (tree_open(mirror->is.source, mirror->is.directory, snapshot, &tree) != DFS_OK ||
        mirror->ops->use_base(mirror->is.store, copy->name) != DFS_OK)
        return fail(mirror);
    const int rc = verify_run(&tree, mirror->is.store->target, !mirror->is.json);

    if (rc == 0)
        print_event(mirror, "verified", copy->name);
    else if (rc == 1)
        (void)fprintf(stderr, "dfs: mirror: the copy \"%s\" is damaged; docs/mirror.md explains how to replace it\n",
                      dfs_quote_text(copy->name).text);
    return rc;
}

/* The newest copy that --only chooses, and the one whose whole name it is. */
static int verify(const struct mirror *mirror)
{
    bool has_any = false;
    int rc = 0;

    for (size_t i = mirror->copies.count; rc == 0 && i-- > 0;) {
        const struct tree_snapshot *snapshot = copy_original(&mirror->copies.at[i], mirror->snapshots);

        if (snapshot != NULL &&
            (has_any ? strcmp(snapshot->name, mirror->is.only) == 0 : is_chosen(mirror, snapshot->name))) {
            rc = verify_copy(mirror, &mirror->copies.at[i], snapshot);
            has_any = true;
        }
    }
    return has_any
               ? rc
               : cli_fail("VERIFY", DFS_NOT_FOUND, "the source no longer has any snapshot that was copied; create one");
}

/* Both this host's clock and the source's must say so, because either may be wrong. */
static bool has_expired(const struct mirror *mirror, const struct copy *copy)
{
    bool has_successor = false;

    for (size_t i = 0; i < mirror->snapshots->count; i++)
        has_successor |= mirror->snapshots->at[i].created_ms > copy->created_ms + mirror->is.keep_ms;
    return has_successor && copy->copied_ms + mirror->is.keep_ms < now_ms();
}

/* Of the copies that --only chooses, it spares the newest, and the base of the next. */
static int expire(struct mirror *mirror)
{
    struct copies *copies = &mirror->copies;
    size_t end = copies->count;

    while (end > 0 && !is_chosen(mirror, copies->at[end - 1].name))
        end--;
    for (size_t i = 0; mirror->is.keep_ms > 0 && i + 1 < end;) {
        if (!is_chosen(mirror, copies->at[i].name) || !has_expired(mirror, &copies->at[i]) ||
            newest_shared(mirror) == &copies->at[i]) {
            i++;
            continue;
        }
        if (mirror->ops->remove(mirror->is.store, copies->at[i].name) != DFS_OK)
            return fail(mirror);
        print_event(mirror, "removed", copies->at[i].name);
        copies_drop(copies, i);
        end--;
        if (save_copies(mirror) != DFS_OK)
            return fail(mirror);
    }
    return 0;
}

/* Snapshots expire during a long run, so they are listed again after each copy. One bad snapshot must not block all
 * later ones, so the run continues until a second failure, unless that would transfer everything again. */
static int copy_missing(struct mirror *mirror)
{
    const uint64_t last_tick = mirror->snapshots->at[mirror->snapshots->count - 1].tick;
    const struct tree_snapshot *next = next_missing(mirror, last_tick);
    int worst = 0;

    if (next == NULL && !mirror->is.json)
        (void)printf("no new snapshots\n");
    for (; next != NULL; next = next_missing(mirror, last_tick)) {
        const struct copy tried = {
            .cluster = mirror->snapshots->cluster, .tick = next->tick, .created_ms = next->created_ms};
        const int rc = copy_snapshot(mirror, next);

        if (rc != 0 && remote_is_stopped())
            return rc;
        tree_snapshots_close(mirror->snapshots);
        if (mirror_snapshots(&mirror->is, mirror->snapshots) != DFS_OK)
            return fault_report("MIRROR", mirror->is.directory);
        if (rc == 0)
            continue;
        if (newest_shared(mirror) == NULL || mirror->failed_tick != 0)
            return rc;
        if (copy_original(&tried, mirror->snapshots) == NULL) {
            (void)fprintf(stderr, "dfs: mirror: warning: that snapshot was deleted or has expired, and is skipped\n");
        } else {
            mirror->failed_tick = tried.tick;
            worst = rc;
        }
    }
    return worst;
}

/* Copies also expire first, so that a shorter --keep helps a target that is full. */
static int run_locked(struct mirror *mirror)
{
    int rc = load_copies(mirror) == DFS_OK && drop_missing(mirror) == DFS_OK ? expire(mirror) : fail(mirror);

    if (rc == 0)
        rc = copy_missing(mirror);
    if (rc == 0 && mirror->is.verifies)
        rc = verify(mirror);
    return rc == 0 ? expire(mirror) : rc;
}

int mirror_run(const struct mirror_options *options, struct tree_snapshots *snapshots)
{
    struct mirror mirror = {.is = *options,
                            .ops = options->store->ops,
                            .snapshots = snapshots,
                            .cursor.mutex = PTHREAD_MUTEX_INITIALIZER,
                            .saving = PTHREAD_MUTEX_INITIALIZER};
    json_t *empty = copies_encode(&mirror.copies, options->directory);
    int rc = load_copies(&mirror) == DFS_OK && mirror.ops->lock(options->store, empty, &mirror.found_cursor) == DFS_OK
                 ? 0
                 : fail(&mirror);

    if (rc == 0) {
        (void)sem_init(&mirror.ended, 0, 0);
        const pthread_t saver = remote_spawn(keep_saving, &mirror);

        rc = run_locked(&mirror);
        (void)sem_post(&mirror.ended);
        (void)pthread_join(saver, NULL);
        (void)sem_destroy(&mirror.ended);
        if (save_cursor(&mirror, true) != DFS_OK && rc == 0)
            rc = fail(&mirror);
    }
    reset_cursor(&mirror, "", 0);
    dfs_free(mirror.copies.at);
    json_decref(empty);
    return rc;
}
