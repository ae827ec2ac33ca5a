#include "sim/workload/past.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/meta/tree/item.h"
#include "sim/model/content.h"
#include "sim/replicas/copies.h"
#include "sim/replicas/snapshots.h"
#include "sim/replicas/stored.h"
#include "sim/world/listen.h"

#include <string.h>

#define ITEM_PATH_BYTES (2 * (size_t)SIM_SNAPSHOT_PATH_BYTES)

/* What the path of a running operation has meant. */
struct view {
    const struct sim_operation *operation;
    const struct sim_snapshot *snapshot; /* NULL: none has that name */
    const char *top;                     /* the path in the snapshot of the directory before ".snapshots" */
    bool is_live;                        /* a real entry named ".snapshots" hides the snapshots */
};

struct sim_past {
    struct sim_run *run;
    struct view *views;
    size_t count;
};

static const struct dfs_meta *leader_of(const struct sim_run *run)
{
    const struct dfs_meta *meta = sim_cluster_meta(run->cluster);

    return meta != NULL && meta_is_serving(meta) ? meta : NULL;
}

static void violation(struct sim_run *run, const char *checker, const struct sim_operation *operation, const char *what)
{
    sim_run_violation(run, checker, run->cluster->clients[operation->client].host, "operation %llu: %s of %s %s",
                      (unsigned long long)operation->number, sim_operation_name(operation->kind), operation->path->name,
                      what);
}

/* Bytes ------------------------------------------------------------------------------------------------------------ */

static const struct meta_version *version_of(const struct sim_run *run, const struct dfs_id *file)
{
    const struct dfs_meta *meta = leader_of(run);
    const struct meta_version *version = meta != NULL ? meta_namespace_file(meta->ns, file) : NULL;

    return version != NULL && version->path != 0 ? version : NULL;
}

/* The caller frees the result. NULL: the file is gone, has another size, or has no intact replica. */
static uint8_t *bytes_of(struct sim_run *run, const struct dfs_id *file, uint64_t size)
{
    const struct meta_version *version = version_of(run, file);
    const uint64_t key = sim_ledger_key_of(&run->ledger, file);
    uint8_t *bytes = dfs_alloc_zero(size + 1);

    if (key != 0) {
        sim_content_fill(key, 0, bytes, size);
    } else if (version == NULL || version->size_bytes != size ||
               !sim_read_from_disks(run, leader_of(run), version, bytes)) {
        dfs_free(bytes);
        return NULL;
    }
    return bytes;
}

/* The ledger judges later reads of the copy, if it knows the source. */
static void judge_copy(struct sim_run *run, const struct sim_operation *operation, const struct dfs_id *file)
{
    const struct dfs_w_source *source = &operation->source;
    const struct meta_version *version = version_of(run, file);
    uint8_t *expected = bytes_of(run, &source->file, source->length);
    uint8_t *stored = bytes_of(run, file, source->length);

    if ((version != NULL && version->size_bytes != source->length) ||
        (expected != NULL && stored != NULL && memcmp(expected, stored, source->length) != 0))
        violation(run, "acked_data", operation, "stored different data than its source has");
    if ((expected == NULL || stored == NULL) && !sim_ledger_has_stored(&run->ledger, &source->file))
        SIM_UNCHECKED(run, "copies", "the copy of %.100s could not be compared with its source", operation->path->name);
    dfs_free(expected);
    dfs_free(stored);
}

static bool has_read(struct sim_run *run, const struct sim_operation *read, const struct sim_facts *facts)
{
    const bool is_range = read->kind == SIM_OP_RANGE_GET;
    const uint64_t end = is_range ? dfs_min(read->last + 1, facts->size_bytes) : facts->size_bytes;
    const uint64_t first = is_range ? dfs_min(read->first, end) : 0;
    uint8_t *bytes = bytes_of(run, &facts->file, facts->size_bytes);
    const bool is_same = read->got_bytes == end - first &&
                         (bytes == NULL || first == end || memcmp(read->got, bytes + first, end - first) == 0);

    if (bytes == NULL)
        SIM_UNCHECKED(run, "snapshots", "%.100s was gone before its data could be compared", read->path->name);
    dfs_free(bytes);
    return is_same;
}

/* Views ------------------------------------------------------------------------------------------------------------ */

static bool changes_snapshot(const struct sim_operation *operation)
{
    return operation->kind == SIM_OP_SNAPSHOT || operation->kind == SIM_OP_DELETE_SNAPSHOT;
}

static const struct sim_snapshot *snapshot_of(const struct sim_run *run, const struct meta_folder *folder,
                                              const char *name)
{
    const size_t bytes = strcspn(name, "/");

    for (size_t i = 0; i < run->snapshots->count; i++) {
        const struct sim_snapshot *snapshot = run->snapshots->all[i];

        if (snapshot->is_present && snapshot->taken.folder == folder->number &&
            snapshot->taken.key_bytes == bytes + 1 && memcmp(snapshot->taken.key, name, bytes) == 0)
            return snapshot;
    }
    return NULL;
}

/* Readers also see the snapshots of ancestors, the nearest first. */
static struct view view_now(const struct sim_run *run, const struct dfs_meta *meta,
                            const struct sim_operation *operation)
{
    const char *path = operation->path->name;
    unsigned end = 0;
    const char *name = sim_snapshot_in(path, &end);
    const struct meta_found real = meta_find(meta, (struct dfs_text){path, (uint32_t)(name - path) - 1}, DFS_KIND_ANY);
    struct view view = {.operation = operation, .is_live = real.folder != NULL || real.version != NULL};
    char below[SIM_SNAPSHOT_PATH_BYTES];

    for (unsigned at = end + 1; at-- > 0;) {
        if (at > 0 && path[at] != '/')
            continue;
        const struct meta_folder *folder = meta_find(meta, (struct dfs_text){path, at}, DFS_KIND_FOLDER).folder;
        const struct sim_snapshot *snapshot = folder != NULL ? snapshot_of(run, folder, name) : NULL;

        (void)snprintf(below, sizeof below, "%.*s", (int)(end - at + (at == 0 && end > 0)), path + at + (at > 0));
        const struct sim_copied *top = snapshot != NULL ? sim_snapshot_find(snapshot, below) : NULL;

        if (top != NULL) {
            view.snapshot = snapshot;
            view.top = top->path;
        }
        if (top != NULL || folder == NULL || changes_snapshot(operation))
            break;
    }
    return view;
}

static const char *name_of(const struct sim_operation *operation)
{
    const char *name = operation->path != NULL ? sim_snapshot_in(operation->path->name, &(unsigned){0}) : NULL;

    return name != NULL ? name : "";
}

static bool is_watched(const struct sim_operation *operation)
{
    return name_of(operation)[0] != '\0' && operation->wanted_version == 0;
}

static void look(struct sim_past *past, const struct sim_operation *operation)
{
    const struct dfs_meta *meta = leader_of(past->run);

    if (meta == NULL || past->run->snapshots == NULL || !is_watched(operation))
        return;
    const struct view view = view_now(past->run, meta, operation);

    for (size_t i = 0; i < past->count; i++) {
        if (past->views[i].operation == operation && past->views[i].top == view.top &&
            past->views[i].is_live == view.is_live)
            return;
    }
    past->views = dfs_realloc_array(past->views, past->count + 1, sizeof view);
    past->views[past->count++] = view;
}

/* Results ---------------------------------------------------------------------------------------------------------- */

static bool fits_list(const struct view *view, const char *prefix, const struct dfs_m_list_page *page)
{
    DFS_ASSERT(view->operation->path != NULL);
    const size_t skipped = strlen(view->operation->path->name);
    uint32_t count = 0;

    for (size_t i = 0; view->snapshot != NULL && i < view->snapshot->count; i++) {
        const struct sim_copied *item = &view->snapshot->items[i];

        if (item->facts.kind == DFS_KIND_FOLDER || strncmp(item->path, prefix, strlen(prefix)) != 0)
            continue;
        if (count == page->entries_count)
            return page->more != 0;
        const struct dfs_text path = page->entries[count].path;

        if (page->entries[count++].version != item->facts.version || path.count < skipped ||
            !dfs_text_equal((struct dfs_text){path.at + skipped, path.count - (uint32_t)skipped},
                            dfs_text_of(item->path + strlen(prefix))))
            return false;
    }
    return count == page->entries_count;
}

static bool fits_folder(const struct sim_snapshot *snapshot, const struct sim_copied *folder,
                        const struct dfs_m_folder_page *page)
{
    const struct sim_copied *end = sim_snapshot_skip(snapshot, folder);
    const struct sim_copied *item = folder + 1;
    uint32_t count = 0;

    for (; item < end && count < page->items_count; item = sim_snapshot_skip(snapshot, item), count++) {
        const char *name = item->path + strlen(folder->path);

        if (!dfs_text_equal(page->items[count].name, (struct dfs_text){name, (uint32_t)strcspn(name, "/")}) ||
            !dfs_id_equal(&page->items[count].file, &item->facts.file))
            return false;
    }
    return count == page->items_count && (item == end || page->more != 0);
}

/* What the operation's path names, or NULL, and its path in the snapshot. */
static const struct sim_copied *item_of(const struct view *view, char ret_path[ITEM_PATH_BYTES])
{
    const char *slash = strchr(name_of(view->operation), '/');
    const char *rest = slash != NULL ? slash + 1 : "";

    (void)snprintf(ret_path, ITEM_PATH_BYTES, "%s%s%s", view->snapshot != NULL ? view->top : "", rest,
                   view->operation->kind == SIM_OP_READ_FOLDER && rest[0] != '\0' ? "/" : "");
    return view->snapshot != NULL ? sim_snapshot_find(view->snapshot, ret_path) : NULL;
}

enum sim_loss sim_past_loss(const struct sim_past *past, const struct sim_operation *read, dfs_duration_ns lately)
{
    enum sim_loss loss = SIM_LOSS_NONE;
    char path[ITEM_PATH_BYTES];

    for (size_t i = 0; i < past->count && loss == SIM_LOSS_NONE; i++) {
        const struct sim_copied *item = past->views[i].operation == read ? item_of(&past->views[i], path) : NULL;
        const struct sim_version *version =
            item != NULL ? sim_copies_version_of(past->run->copies, &item->facts.file) : NULL;

        if (version != NULL)
            loss = sim_loss_of(past->run, version, lately);
    }
    return loss;
}

/* The status is OK or NOT_FOUND. */
static bool fits(struct sim_run *run, const struct view *view, const struct dfs_client_result *result,
                 const struct dfs_id *file)
{
    const struct sim_operation *operation = view->operation;
    const bool is_top = strchr(name_of(operation), '/') == NULL;
    char path[ITEM_PATH_BYTES];
    const struct sim_copied *item = item_of(view, path);

    if (operation->kind == SIM_OP_COPY && !dfs_id_is_zero(&operation->source.file))
        return item != NULL && dfs_id_equal(&item->facts.file, &operation->source.file);
    if (result->status == DFS_NOT_FOUND)
        return item == NULL || (is_top && (operation->kind < SIM_OP_FOLDERS || operation->kind == SIM_OP_COPY));
    switch ((int)operation->kind) {
    case SIM_OP_SNAPSHOT:
        return item != NULL;
    case SIM_OP_DELETE_SNAPSHOT:
        return item == NULL;
    case SIM_OP_LIST:
        return is_top || fits_list(view, path, result->message);
    case SIM_OP_READ_FOLDER:
        return item != NULL && fits_folder(view->snapshot, item, result->message);
    case SIM_OP_STAT:
    case SIM_OP_GET:
    case SIM_OP_RANGE_GET:
    case SIM_OP_READ:
        return item != NULL && (file == NULL || dfs_id_equal(file, &item->facts.file)) &&
               (operation->kind == SIM_OP_STAT || item->facts.kind != DFS_KIND_FILE ||
                has_read(run, operation, &item->facts));
    default: /* snapshots are read-only, but attributes can be listed */
        return view->snapshot == NULL || operation->kind == SIM_OP_XATTR;
    }
}

void sim_past_judge(struct sim_past *past, const struct sim_operation *operation,
                    const struct dfs_client_result *result, const struct dfs_id *file)
{
    struct sim_run *run = past->run;

    if (operation->kind == SIM_OP_COPY && result->status == DFS_OK && !run->options.no_checkers)
        judge_copy(run, operation, file);
    if (run->snapshots == NULL || !is_watched(operation) ||
        (result->status != DFS_OK && result->status != DFS_NOT_FOUND))
        return;
    look(past, operation);
    for (size_t i = 0; i < past->count; i++) {
        if (past->views[i].operation == operation &&
            (past->views[i].is_live || fits(run, &past->views[i], result, file)))
            return;
    }
    violation(run, "snapshots", operation,
              result->status == DFS_OK ? "succeeded, but its result does not match the snapshot"
                                       : "returned NOT_FOUND, but that path existed all the time");
}

/* Hooks ------------------------------------------------------------------------------------------------------------ */

static void on_asked(struct sim_run *run, void *past, const struct sim_operation *operation)
{
    (void)run;
    look(past, operation);
}

static void before_step(struct sim_run *run, void *past, struct sim_host *host, const struct dfs_event *event)
{
    (void)host, (void)event;
    dfs_list_each(at, &run->ledger.running) look(past, dfs_container_of(at, struct sim_operation, of_running));
}

static void on_answered(struct sim_run *run, void *arg, const struct sim_operation *operation,
                        const struct dfs_client_result *result)
{
    struct sim_past *past = arg;

    (void)run, (void)result;
    for (size_t i = past->count; i-- > 0;) {
        if (past->views[i].operation == operation)
            past->views[i] = past->views[--past->count];
    }
}

static void on_close(struct sim_run *run, void *past)
{
    (void)run;
    dfs_free(((struct sim_past *)past)->views);
}

static bool names_snapshots(const struct sim_scenario *scenario)
{
    for (size_t i = 0; i < scenario->works_count; i++) {
        const struct sim_work *work = &scenario->works[i];

        if (work->weights[SIM_OP_SNAPSHOT] + work->weights[SIM_OP_DELETE_SNAPSHOT] > 0 ||
            strstr(work->is_mix ? work->directory : work->path, ".snapshots") != NULL)
            return true;
    }
    return false;
}

struct sim_past *sim_past_new(struct sim_run *run)
{
    static const struct sim_hooks idle = {.answered = on_answered, .close = on_close};
    static const struct sim_hooks hooks = {.asked = on_asked,
                                           .steps = 1u << DFS_ROLE_META,
                                           .before_step = before_step,
                                           .answered = on_answered,
                                           .close = on_close};
    struct sim_past *past =
        sim_listeners_add_owned(run, "past", names_snapshots(run->scenario) ? &hooks : &idle, sizeof *past);

    past->run = run;
    return past;
}
