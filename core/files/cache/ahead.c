#include "core/files/cache/ahead.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/files/cache/order.h"
#include "core/files/cache/prefetch.h"

#define SCANS 8
#define WINDOW_FIRST 8
/* Names that are examined to recognize a scan, and to fill its window. */
#define MATCH_LOOKS 256
#define WINDOW_LOOKS 1024
/* Unused files are dropped after this time, or after the shorter one if others need their memory. */
#define KEEP_NS (10 * DFS_SECONDS)
#define KEEP_CROWDED_NS DFS_SECONDS

#define SHUFFLES 16
/* Files of a directory that are read in no order, at most a second apart, before plans are fetched. */
#define SHUFFLE_READS 3
#define PLAN_CALLS 32
/* For a file of more blocks, the plan is a small part of the wait. */
#define PLAN_BLOCKS 4

struct scan {
    uint64_t node; /* that was read last; 0: the slot is free */
    dfs_time_ns read_at;
    uint32_t window; /* files; 0: only one was read so far */
    uint32_t pause;  /* files until it is filled again, so that requests share packets and wakeups */
    enum files_order order;
    bool is_recursive;
};

struct shuffle {
    uint64_t folder;
    dfs_time_ns read_at;
    uint32_t reads;
    uint32_t looks;
    uint64_t planned; /* the last node that was examined; 0: none */
};

struct fetched {
    struct dfs_id file;
    struct dfs_list link;
    dfs_time_ns at;
    struct files_reader *reader;
};

struct files_ahead {
    struct dfs_files *files;
    const struct files_ahead_ops *ops;
    struct dfs_map by_file;
    struct dfs_list fetched; /* oldest first */
    struct client_timer timer;
    dfs_time_ns read_at;
    struct scan scans[SCANS];
    struct shuffle shuffles[SHUFFLES];
    struct files_call plans[PLAN_CALLS];
    struct files_sorted sorted;
};

/* Fetched files ---------------------------------------------------------------------------------------------------- */

struct files_reader *dfs_files_ahead_take(struct dfs_files *files, const struct dfs_id *file)
{
    struct fetched *fetched = files->scans == NULL ? NULL : dfs_map_remove(&files->scans->by_file, file);

    if (fetched == NULL)
        return NULL;
    struct files_reader *reader = fetched->reader;

    dfs_list_remove(&fetched->link);
    dfs_free(fetched);
    return reader;
}

/* Drops the oldest file if it has this age. */
static bool drop_oldest(struct files_ahead *ahead, dfs_duration_ns age_ns)
{
    if (dfs_list_empty(&ahead->fetched))
        return false;
    const struct fetched *oldest = dfs_container_of(ahead->fetched.next, struct fetched, link);

    if (ahead->files->clock.now - oldest->at < age_ns)
        return false;
    ahead->ops->free(dfs_files_ahead_take(ahead->files, &oldest->file));
    return true;
}

static bool fetch(struct files_ahead *ahead, const struct files_node *node)
{
    struct dfs_files *files = ahead->files;
    struct files_reader *reader;

    /* This leaves room for the reads of programs within a data server's `reads_per_peer`. */
    if (files->guesses >= files->config.bounds.ahead_files - files->config.bounds.ahead_files / 4)
        return false;
    if (ahead->by_file.count >= (size_t)SCANS * files->config.bounds.ahead_files)
        (void)drop_oldest(ahead, 0);
    while ((reader = ahead->ops->fetch(files, node)) == NULL) {
        if (!drop_oldest(ahead, KEEP_CROWDED_NS))
            return false;
    }
    struct fetched *fetched = dfs_alloc(sizeof *fetched);

    *fetched = (struct fetched){.file = node->file, .at = files->clock.now, .reader = reader};
    dfs_map_insert(&ahead->by_file, fetched);
    dfs_list_push(&ahead->fetched, &fetched->link);
    return true;
}

/* Whether reading the file would need the servers. Its lease may have expired, but was not recalled. */
static bool is_cold(const struct files_node *node)
{
    return node->kind == DFS_KIND_FILE && node->size_bytes > 0 && node->touched != node->content &&
           node->dirty == NULL && !node->is_unborn && node->cache != 0 && node->cache == node->parent->lease.cache &&
           !dfs_files_node_is_behind(node);
}

/* Scans ------------------------------------------------------------------------------------------------------------ */

/* Whether `node` comes soon after `last`. Programs skip files, and their threads overtake each other. */
static bool follows(struct files_ahead *ahead, const struct scan *scan, enum files_order order, struct files_node *last,
                    const struct files_node *node)
{
    struct files_cursor cursor = {&ahead->files->nodes,         &ahead->sorted, order,
                                  last->parent != node->parent, MATCH_LOOKS,    last};
    const struct files_node *next;
    uint32_t skipped = 0;

    /* Sorting is too costly for a mere guess. */
    if (order == FILES_BY_INODE && (cursor.is_recursive ? scan->window == 0 : node->entry < last->entry))
        return false;
    cursor.is_recursive |= scan->is_recursive;
    while (skipped <= scan->window / 4 && (next = dfs_files_cursor_next(&cursor)) != NULL) {
        if (next == node)
            return true;
        skipped += is_cold(next) && next->handles == 0;
    }
    return false;
}

static bool scan_advance(struct files_ahead *ahead, struct scan *scan, const struct files_node *node)
{
    const struct dfs_files *files = ahead->files;
    struct files_node *last = dfs_files_node_find(&files->nodes, scan->node);
    /* A slow program gets only what it will read before that is dropped. */
    const uint64_t most =
        dfs_min(files->config.bounds.ahead_files, KEEP_NS / 2 / (files->clock.now - scan->read_at + 1));

    for (unsigned i = 0; last != NULL && most > 0 && i < FILES_ORDER_COUNT; i++) {
        const enum files_order order = (enum files_order)((scan->order + i) % FILES_ORDER_COUNT);

        if (!follows(ahead, scan, order, last, node))
            continue;
        *scan = (struct scan){.node = node->number,
                              .read_at = files->clock.now,
                              .window = (uint32_t)dfs_min(scan->window == 0 ? WINDOW_FIRST : 2 * scan->window, most),
                              .pause = order == scan->order && scan->pause > 0 ? scan->pause - 1 : 0,
                              .order = order,
                              .is_recursive = scan->is_recursive || last->parent != node->parent};
        return true;
    }
    return false;
}

/* The scan that this file continues, or a new one. The scans are kept with the most recent first. */
static struct scan *scan_of(struct files_ahead *ahead, const struct files_node *node)
{
    size_t found = SCANS;

    for (size_t i = 0; i < SCANS && found == SCANS; i++)
        found = ahead->scans[i].window > 0 && scan_advance(ahead, &ahead->scans[i], node) ? i : SCANS;
    for (size_t i = 0; i < SCANS && found == SCANS; i++)
        found = ahead->scans[i].window == 0 && scan_advance(ahead, &ahead->scans[i], node) ? i : SCANS;
    const struct scan scan =
        found == SCANS ? (struct scan){.node = node->number, .read_at = ahead->files->clock.now} : ahead->scans[found];

    for (size_t i = dfs_min(found, SCANS - 1); i > 0; i--)
        ahead->scans[i] = ahead->scans[i - 1];
    ahead->scans[0] = scan;
    return &ahead->scans[0];
}

/* Returns whether the window is full, and as large as it gets. */
static bool window_fill(struct files_ahead *ahead, const struct scan *scan, struct files_node *node)
{
    struct files_cursor cursor = {&ahead->files->nodes, &ahead->sorted, scan->order,
                                  scan->is_recursive,   WINDOW_LOOKS,   node};
    bool is_listed = true;
    uint32_t count = 0;

    while (count < scan->window && (node = dfs_files_cursor_next(&cursor)) != NULL) {
        if (node->kind == DFS_KIND_FOLDER && scan->is_recursive && !node->lease.is_complete) {
            dfs_files_prefetch_listing(ahead->files, node);
            is_listed = is_listed && !node->lease.is_fetching;
            count++;
        } else if (is_cold(node)) {
            if (dfs_map_find(&ahead->by_file, &node->file) == NULL && !fetch(ahead, node))
                return false;
            count++;
        }
    }
    return is_listed && count == ahead->files->config.bounds.ahead_files;
}

/* Shuffled reads --------------------------------------------------------------------------------------------------- */

static struct shuffle *shuffle_of(struct files_ahead *ahead, const struct files_node *folder)
{
    const dfs_time_ns now = ahead->files->clock.now;
    struct shuffle *shuffle = &ahead->shuffles[0];

    for (size_t i = 1; i < SHUFFLES && shuffle->folder != folder->number; i++) {
        if (ahead->shuffles[i].folder == folder->number || ahead->shuffles[i].read_at < shuffle->read_at)
            shuffle = &ahead->shuffles[i];
    }
    if (shuffle->folder != folder->number || now - shuffle->read_at > DFS_SECONDS)
        *shuffle = (struct shuffle){.folder = folder->number};
    shuffle->read_at = now;
    return shuffle;
}

static void on_planned(struct files_call *call, const struct dfs_client_result *result)
{
    (void)call, (void)result;
}

/* Each name is examined once, and no more of them than a part of the client's cache can hold. */
static const struct files_node *next_unplanned(const struct files_ahead *ahead, struct shuffle *shuffle,
                                               const struct files_node *folder)
{
    const struct dfs_files *files = ahead->files;
    const struct files_node *node = dfs_files_node_find(&files->nodes, shuffle->planned);

    if (node != NULL && (!node->is_named || node->parent != folder))
        node = NULL;
    while (shuffle->looks < files->config.bounds.plans / 4 &&
           (node = dfs_files_node_child(&files->nodes, folder, node)) != NULL) {
        shuffle->looks++;
        shuffle->planned = node->number;
        if (is_cold(node) && node->blocks <= PLAN_BLOCKS && dfs_map_find(&ahead->by_file, &node->file) == NULL)
            return node;
    }
    return NULL;
}

static void plans_fetch(struct files_ahead *ahead, const struct files_node *folder)
{
    struct shuffle *shuffle = shuffle_of(ahead, folder);

    if (++shuffle->reads < SHUFFLE_READS || !folder->lease.is_complete)
        return;
    for (size_t i = 0; i < PLAN_CALLS; i++) {
        if (dfs_files_call_runs(&ahead->plans[i]))
            continue;
        const struct files_node *node = next_unplanned(ahead, shuffle, folder);

        if (node == NULL)
            return;
        const struct dfs_client_get get = {
            .path = node->name, .file = node->file, .sink = FILES_OWN, .last = DFS_SIZE_UNKNOWN, .use = DFS_GET_PLAN};

        dfs_files_call_start(&ahead->files->adapter, &ahead->plans[i], DFS_CLIENT_GET, &get, on_planned);
    }
}

/* Begin and end ---------------------------------------------------------------------------------------------------- */

void dfs_files_ahead_drop(struct dfs_files *files)
{
    struct files_ahead *ahead = files->scans;

    if (ahead == NULL)
        return;
    while (drop_oldest(ahead, 0))
        continue;
    for (size_t i = 0; i < PLAN_CALLS; i++)
        dfs_files_call_drop(&files->adapter, &ahead->plans[i]);
    dfs_client_timer_stop(&ahead->timer);
    dfs_files_sorted_clear(&ahead->sorted);
    dfs_map_close(&ahead->by_file);
    dfs_free(ahead);
    files->scans = NULL;
}

static dfs_time_ns next_expiry(const struct files_ahead *ahead)
{
    if (dfs_list_empty(&ahead->fetched))
        return ahead->read_at + KEEP_NS;
    return dfs_container_of(ahead->fetched.next, struct fetched, link)->at + KEEP_NS;
}

static void on_timer(struct client_timer *timer)
{
    struct files_ahead *ahead = dfs_container_of(timer, struct files_ahead, timer);

    while (drop_oldest(ahead, KEEP_NS))
        continue;
    if (next_expiry(ahead) <= timer->clock->now)
        dfs_files_ahead_drop(ahead->files);
    else
        dfs_client_timer_set(timer, next_expiry(ahead));
}

static struct files_ahead *ahead_new(struct dfs_files *files, const struct files_ahead_ops *ops)
{
    struct files_ahead *ahead = dfs_alloc_zero(sizeof *ahead);

    ahead->files = files;
    ahead->ops = ops;
    dfs_map_init(&ahead->by_file, offsetof(struct fetched, file), sizeof(struct dfs_id), files->seed);
    dfs_list_init(&ahead->fetched);
    dfs_client_timer_init(&ahead->timer, &files->clock, on_timer);
    dfs_client_timer_set_after(&ahead->timer, KEEP_NS);
    return ahead;
}

void dfs_files_ahead_on_read(struct dfs_files *files, struct files_node *node, bool was_fetched,
                             const struct files_ahead_ops *ops)
{
    if (!dfs_files_runs_always(files) || files->config.bounds.ahead_files == 0 || files->is_stopping || !node->is_named)
        return;
    if (files->scans == NULL)
        files->scans = ahead_new(files, ops);
    files->scans->read_at = files->scans->sorted.now = files->clock.now;
    struct scan *scan = scan_of(files->scans, node);

    if (scan->window > 0 && (scan->pause == 0 || !was_fetched))
        scan->pause = window_fill(files->scans, scan, node) ? scan->window / 4 : 0;
    else if (!was_fetched)
        plans_fetch(files->scans, node->parent);
}
