/*
 * reads_never_go_back: a read shows nothing older than the version that was certain when it was asked. The ledger
 * checks this; here is only the name for the table.
 *
 * linearizable: each path, as clients saw it, behaves like a register whose writes happen in the order of their
 * versions. Every answer names a version, and so its position in that order. It is therefore enough to check these
 * rules for operations A and B if A was answered before B was asked:
 *
 *   - B shows no older version than A, and a change gets a newer one (floor). A version that was certainly gone is not
 *     shown again (the ledger).
 *   - A version belongs to one change: no two changes get it, no two paths or files show it, no two REMOVEs take it
 *     away.
 *   - No operation shows a version before the change that made it was asked, or one whose change had failed (the
 *     ledger).
 *   - The sizes in a STAT or LIST are those of the version that it names. A LIST leaves out no path that certainly
 *     existed.
 *
 * A change without a certain outcome may happen at any time after it was asked, or never.
 *
 * Where folders may be moved, a path is no register, and `tree` judges instead.
 */
#include "core/base/assert.h"
#include "core/base/mem.h"
#include "sim/checkers/checkers.h"
#include "sim/nemesis/nemesis.h"
#include "sim/world/exemptions.h"

#include <string.h>

/* In a run with more paths, the checker does not compare LISTs with the paths that existed: each comparison visits
 * every path. */
#define LIST_PATHS_MAX 1000

/* The known facts about a version. They are kept for the whole run, because any version may be shown again. When it was
 * first shown matters only until the change that made it is known. */
struct facts {
    struct dfs_id file;  /* zero: not known */
    uint64_t size_bytes; /* SIZE_UNKNOWN: not known */
    /* when an answer first showed it; DFS_NEVER: not yet; MADE: the change that made it is known */
    dfs_time_ns shown_at;
    uint32_t path; /* sim_path.number; 0: not known */
    /* number of the operation that made it, or that first showed it; the bit REMOVED is added when it is removed */
    uint32_t by;
};
_Static_assert(sizeof(struct facts) <= 40, "as many as changes");

#define SIZE_UNKNOWN UINT64_MAX
#define MADE (DFS_NEVER - 1)
#define REMOVED (UINT32_C(1) << 31)

/* Versions with successive numbers share a page. Metadata numbers them one by one, and most answers name one of the
 * newest, so their page is often in the processor's cache. */
#define PAGE_VERSIONS 32

struct page {
    uint64_t number; /* must be first: the key; the page has the versions from number * PAGE_VERSIONS on */
    struct facts versions[PAGE_VERSIONS];
};

/* The state of a path when a LIST was asked. The answer must agree with it. */
struct expected {
    struct sim_path *path;
    uint64_t floor_version;
    uint64_t gone_version;
    bool present;
    bool is_async; /* a power failure may take back `floor_version` */
};

struct open_list {
    uint64_t operation;
    struct expected *at;
    size_t count;
};

struct state {
    struct dfs_map pages;
    struct page **all;
    size_t count;
    size_t room;
    struct open_list *lists;
    size_t lists_count;
    size_t lists_room;
};

static void init(struct sim_run *run, void *arg)
{
    struct state *state = arg;

    (void)run;
    dfs_map_init(&state->pages, offsetof(struct page, number), sizeof(uint64_t), 0);
}

static void close_state(struct sim_run *run, void *arg)
{
    struct state *state = arg;

    (void)run;
    for (size_t i = 0; i < state->count; i++)
        dfs_free(state->all[i]);
    for (size_t i = 0; i < state->lists_count; i++)
        dfs_free(state->lists[i].at);
    dfs_free(state->lists);
    dfs_free(state->all);
    dfs_map_close(&state->pages);
}

static struct page *page_new(struct state *state, uint64_t number)
{
    struct page *page = dfs_alloc_zero(sizeof *page);

    page->number = number;
    for (uint32_t i = 0; i < PAGE_VERSIONS; i++) {
        page->versions[i].size_bytes = SIZE_UNKNOWN;
        page->versions[i].shown_at = DFS_NEVER;
    }
    dfs_map_insert(&state->pages, page);
    if (state->count == state->room) {
        state->room = state->room == 0 ? 64 : 2 * state->room;
        state->all = dfs_realloc_array(state->all, state->room, sizeof(struct page *));
    }
    state->all[state->count++] = page;
    return page;
}

static struct facts *facts_of(struct state *state, uint64_t version)
{
    const uint64_t number = version / PAGE_VERSIONS;
    struct page *page = dfs_map_find(&state->pages, &number);

    if (page == NULL)
        page = page_new(state, number);
    return &page->versions[version % PAGE_VERSIONS];
}

static uint32_t number_of(const struct sim_operation *operation)
{
    DFS_ASSERT(operation->number < REMOVED);
    return (uint32_t)operation->number;
}

static void broken(struct sim_run *run, const struct sim_operation *operation, const struct sim_path *path,
                   uint64_t version, const struct facts *facts, const char *what)
{
    sim_run_violation(run, "linearizable", NULL, "operation %llu (%s of \"%s\"): version %llu %s (operation %llu)",
                      (unsigned long long)operation->number, sim_operation_name(operation->kind),
                      path != NULL ? path->name : "-", (unsigned long long)version, what,
                      (unsigned long long)(facts->by & ~REMOVED));
}

/* Checks that the version belongs to this path and this file, and to no other. */
static bool agrees(struct sim_run *run, const struct sim_operation *operation, const struct sim_path *path,
                   const struct dfs_id *file, uint64_t version, struct facts *facts)
{
    const bool names_file = file != NULL && !dfs_id_is_zero(file);

    if (facts->path == 0)
        facts->path = path->number;
    if (facts->path != path->number) {
        broken(run, operation, path, version, facts,
               "also appears at another path, although version numbers must be unique");
        return false;
    }
    if (names_file && dfs_id_is_zero(&facts->file))
        facts->file = *file;
    if (names_file && !dfs_id_equal(&facts->file, file)) {
        broken(run, operation, path, version, facts, "was also used for another file");
        return false;
    }
    return true;
}

/* Changes -------------------------------------------------------------------------------------------------------------- */

static void change_answered(struct sim_run *run, struct state *state, const struct sim_operation *operation)
{
    const struct sim_path *path = operation->kind == SIM_OP_MOVE ? operation->to_path : operation->path;
    const uint64_t version = operation->version;
    struct facts *facts = facts_of(state, version);
    const bool puts = sim_operation_puts(operation);
    const uint64_t size_bytes = puts ? sim_ledger_put_of(&run->ledger, operation->number)->size_bytes : 0;

    if (operation->kind == SIM_OP_MOVE && operation->to_path == operation->path)
        return; /* moving a path to itself changes nothing, and is answered with the present version */
    if (operation->version <= operation->floor_version)
        sim_run_violation(run, "linearizable", NULL,
                          "operation %llu (%s of \"%s\") was assigned version %llu, but version "
                          "%llu was committed before the operation began",
                          (unsigned long long)operation->number, sim_operation_name(operation->kind),
                          operation->path->name, (unsigned long long)operation->version,
                          (unsigned long long)operation->floor_version);
    if (facts->shown_at == MADE) {
        broken(run, operation, path, version, facts, "was also assigned to another operation");
        return;
    }
    if (!agrees(run, operation, path, puts ? &operation->file : NULL, version, facts))
        return;
    if (facts->shown_at != DFS_NEVER && facts->shown_at < operation->asked_at)
        broken(run, operation, path, version, facts, "was seen before the operation that created it had started");
    if (puts && facts->size_bytes != SIZE_UNKNOWN && facts->size_bytes != size_bytes)
        broken(run, operation, path, version, facts, "was seen with two different sizes");
    facts->shown_at = MADE;
    facts->by = (facts->by & REMOVED) | number_of(operation);
    if (puts)
        facts->size_bytes = size_bytes;
}

/* The answer to a REMOVE names the version that it took away. */
static void remove_answered(struct sim_run *run, struct state *state, const struct sim_operation *operation)
{
    const uint64_t version = operation->version;
    struct facts *facts = facts_of(state, version);

    if (version < operation->floor_version)
        broken(run, operation, operation->path, version, facts,
               "was removed, but a newer version had already been committed");
    if (!agrees(run, operation, operation->path, NULL, version, facts))
        return;
    if ((facts->by & REMOVED) != 0)
        broken(run, operation, operation->path, version, facts, "was removed twice");
    facts->by |= REMOVED;
}

/* Reads ---------------------------------------------------------------------------------------------------------------- */

static void shown(struct sim_run *run, struct state *state, const struct sim_operation *operation,
                  const struct sim_path *path, uint64_t version, const struct dfs_id *file, const uint64_t *size_bytes)
{
    struct facts *facts = facts_of(state, version);

    if (!agrees(run, operation, path, file, version, facts))
        return;
    if (facts->shown_at == DFS_NEVER) {
        facts->shown_at = operation->answered_at;
        facts->by = (facts->by & REMOVED) | number_of(operation);
    }
    if (size_bytes == NULL)
        return;
    if (facts->size_bytes != SIZE_UNKNOWN && facts->size_bytes != *size_bytes)
        broken(run, operation, path, version, facts, "was reported with the wrong size");
    facts->size_bytes = *size_bytes;
}

static struct open_list *list_of(struct state *state, const struct sim_operation *operation)
{
    for (size_t i = 0; i < state->lists_count; i++) {
        if (state->lists[i].operation == operation->number)
            return &state->lists[i];
    }
    return NULL;
}

static void list_forget(struct state *state, struct open_list *list)
{
    dfs_free(list->at);
    *list = state->lists[--state->lists_count];
}

static struct expected *expected_of(struct open_list *list, const struct sim_path *path)
{
    for (size_t i = 0; i < list->count; i++) {
        if (list->at[i].path == path)
            return &list->at[i];
    }
    return NULL;
}

static bool lies_below(const struct sim_path *path, const struct sim_path *prefix)
{
    return strncmp(path->name, prefix->name, strlen(prefix->name)) == 0;
}

static void entry_answered(struct sim_run *run, struct state *state, const struct sim_operation *operation,
                           struct open_list *list, const struct dfs_w_entry *entry)
{
    char name[DFS_PATH_BYTES_MAX + 1];

    memcpy(name, entry->path.at, entry->path.count);
    name[entry->path.count] = '\0';
    const struct sim_path_key key = sim_path_key(name);
    struct sim_path *path = dfs_map_find(&run->ledger.by_path, &key);

    if (path == NULL) {
        sim_run_violation(run, "linearizable", NULL,
                          "operation %llu: a listing includes \"%s\", which was never written",
                          (unsigned long long)operation->number, name);
        return;
    }
    if (path->listed_by == operation->number)
        sim_run_violation(run, "linearizable", NULL, "operation %llu: a listing includes \"%s\" twice",
                          (unsigned long long)operation->number, name);
    path->listed_by = operation->number;
    shown(run, state, operation, path, entry->version, NULL, &entry->size_bytes);
    const struct expected *expected = expected_of(list, path);

    if (expected != NULL && (entry->version < expected->floor_version || entry->version <= expected->gone_version))
        sim_run_violation(
            run, "linearizable", NULL,
            "operation %llu: a listing shows stale version %llu of \"%s\"; version %llu was already committed",
            (unsigned long long)operation->number, (unsigned long long)entry->version, name,
            (unsigned long long)(expected->floor_version > expected->gone_version ? expected->floor_version
                                                                                  : expected->gone_version));
}

/* Tells whether a name comes after `last` in the order of a list, and so on a later page. The files of a folder come
 * with the folder. */
static bool comes_after(const char *name, const struct dfs_text *last)
{
    const int order = strncmp(name, last->at, last->count);

    return order > 0 || (order == 0 && name[last->count] != '\0' && last->at[last->count - 1] != '/');
}

static void list_answered(struct sim_run *run, struct state *state, const struct sim_operation *operation,
                          struct open_list *list, const struct dfs_m_list_page *page)
{
    const struct dfs_w_entry *last = page->entries_count > 0 ? &page->entries[page->entries_count - 1] : NULL;

    for (uint32_t i = 0; i < page->entries_count; i++)
        entry_answered(run, state, operation, list, &page->entries[i]);
    for (size_t i = 0; i < list->count; i++) {
        const struct expected *expected = &list->at[i];

        if (!expected->present || expected->path->listed_by == operation->number ||
            expected->path->remover_newest > operation->number || !lies_below(expected->path, operation->path))
            continue;
        if (page->more && (last == NULL || comes_after(expected->path->name, &last->path)))
            continue; /* it may come on a later page */
        sim_run_violation(run, "linearizable", NULL, "operation %llu: a listing omits \"%s\", which is known to exist",
                          (unsigned long long)operation->number, expected->path->name);
    }
}

/* Hooks ---------------------------------------------------------------------------------------------------------------- */

static void asked(struct sim_run *run, void *arg, const struct sim_operation *operation)
{
    const struct sim_ledger *ledger = &run->ledger;
    struct state *state = arg;

    if (operation->kind != SIM_OP_LIST || ledger->has_folders ||
        SIM_EXEMPT(run, LINEAR_MANY_PATHS, ledger->paths_count > LIST_PATHS_MAX))
        return;
    if (state->lists_count == state->lists_room) {
        state->lists_room = state->lists_room == 0 ? 8 : 2 * state->lists_room;
        state->lists = dfs_realloc_array(state->lists, state->lists_room, sizeof *state->lists);
    }
    struct open_list *list = &state->lists[state->lists_count++];

    *list = (struct open_list){.operation = operation->number,
                               .at = dfs_alloc_zero_array(ledger->paths_count + 1, sizeof *list->at)};
    for (size_t i = 0; i < ledger->paths_count; i++) {
        struct sim_path *path = ledger->paths[i];

        if (path->floor_version != 0 || path->gone_version != 0)
            list->at[list->count++] =
                (struct expected){path, path->floor_version, path->gone_version, sim_path_must_exist(path),
                                  path->floor_version > path->durable_version};
    }
}

static void answered(struct sim_run *run, void *arg, const struct sim_operation *operation,
                     const struct dfs_client_result *result)
{
    struct state *state = arg;
    const bool done = operation->answered_at != DFS_NEVER && operation->status == DFS_OK && !run->ledger.has_folders &&
                      !SIM_EXEMPT(run, LINEAR_OUTDATED, sim_nemesis_was_outdated(run->nemesis, operation->asked_at));
    struct open_list *list = operation->kind == SIM_OP_LIST ? list_of(state, operation) : NULL;

    if (list != NULL) {
        for (size_t i = 0; i < list->count; i++) {
            if (SIM_EXEMPT(run, LINEAR_ASYNC, list->at[i].is_async && operation->asked_at <= run->ledger.revoked_at))
                list->at[i] = (struct expected){.path = list->at[i].path};
        }
        if (done && result != NULL && result->number == DFS_MSG_LIST_PAGE)
            list_answered(run, state, operation, list, result->message);
        list_forget(state, list);
    }
    if (!done)
        return;
    switch (operation->kind) {
    case SIM_OP_PUT:
    case SIM_OP_ABORT_PUT:
    case SIM_OP_APPEND:
    case SIM_OP_MOVE:
    case SIM_OP_RESTORE:
        change_answered(run, state, operation);
        return;
    case SIM_OP_REMOVE:
        remove_answered(run, state, operation);
        return;
    case SIM_OP_GET:
    case SIM_OP_RANGE_GET:
        shown(run, state, operation, operation->path, operation->version, &operation->file, NULL);
        return;
    case SIM_OP_STAT: {
        const struct dfs_m_stat_done *m =
            result != NULL && result->number == DFS_MSG_STAT_DONE ? result->message : NULL;

        shown(run, state, operation, operation->path, operation->version, &operation->file,
              m != NULL ? &m->size_bytes : NULL);
        return;
    }
    case SIM_OP_LIST:
    case SIM_OP_LOGIN:
    case SIM_OP_PURGE:
    case SIM_OP_MKDIR: /* of folders, `tree` is the judge */
    case SIM_OP_RMDIR:
    case SIM_OP_RENAME:
    case SIM_OP_LINK:
    case SIM_OP_ATTRIBUTES:
    case SIM_OP_READ_FOLDER:
    case SIM_OP_HARD_LINK:
    case SIM_OP_EXCHANGE:
    case SIM_OP_XATTR:
    case SIM_OP_COPY:
    case SIM_OP_SNAPSHOT:
    case SIM_OP_DELETE_SNAPSHOT:
    case SIM_OP_READ:
    case SIM_OP_EDIT:
    case SIM_OP_LOG:
    case SIM_OP_UNTAR:
    case SIM_OP_RSYNC:
    case SIM_OP_DATABASE:
    case SIM_OP_CALLS:
    case SIM_OP_COUNT:
        return;
    }
}

const struct sim_checker sim_checker_reads_never_go_back = {.name = "reads_never_go_back", .state_bytes = 1};

const struct sim_checker sim_checker_linearizable = {
    .name = "linearizable",
    .state_bytes = sizeof(struct state),
    .hooks = {.init = init, .close = close_state, .asked = asked, .answered = answered}};
