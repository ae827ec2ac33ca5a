#include "core/files/calls/folder.h"

#include "core/base/assert.h"
#include "core/base/escape.h"
#include "core/base/mem.h"
#include "core/files/dirty/dirty.h"
#include "core/files/state/barrier.h"
#include "core/files/cache/dircache.h"
#include "core/files/calls/listing.h"
#include "core/files/calls/lookup.h"
#include "core/files/calls/modes.h"
#include "core/files/cache/prefetch.h"
#include "core/files/cache/refresh.h"
#include "core/files/cache/session.h"
#include "core/files/cache/listed.h"

#include <stdlib.h>
#include <string.h>

/* Each entry with attributes costs the kernel an inode, and find reads a huge directory before it uses any of them. */
#define LOOKED_UP_MAX 10000

/* A name in the page. Those of directories end in '/', as the metadata server orders them. */
struct files_listed {
    char *key;
    uint64_t entry;
    enum dfs_kind kind;
    /* Decided when the page is built. Later, a file that was committed and evicted would look abandoned too. */
    bool is_abandoned;
};

struct reading {
    struct files_request base;
    uint64_t cookie;
    uint32_t most;
    bool looks;
};

/* The page ------------------------------------------------------------------------------------------------------------------- */

static void entries_drop(struct files_listing *listing, uint32_t from)
{
    for (uint32_t i = from; i < listing->count; i++)
        dfs_free(listing->entries[i].key);
    listing->count = from;
}

static void page_drop(struct files_listing *listing)
{
    entries_drop(listing, 0);
    dfs_free(listing->entries);
    dfs_free(listing->after);
    listing->entries = NULL;
    listing->after = NULL;
}

struct files_listing *dfs_files_listing_new(void)
{
    struct files_listing *listing = dfs_alloc_zero(sizeof *listing);

    dfs_list_init(&listing->waiting);
    return listing;
}

void dfs_files_listing_free(struct files_listing *listing)
{
    if (listing == NULL)
        return;
    DFS_ASSERT(dfs_list_empty(&listing->waiting));
    page_drop(listing);
    while (listing->returned_count > 0)
        dfs_free(listing->returned[--listing->returned_count]);
    dfs_free(listing->returned);
    dfs_free(listing);
}

static char *text_copy(struct dfs_text text, const char *end)
{
    const size_t more = strlen(end);
    char *copy = dfs_alloc(text.count + more + 1);

    memcpy(copy, text.at, text.count);
    memcpy(copy + text.count, end, more + 1);
    return copy;
}

/* Whether the folder "a" lies beside the file "a". Both may be far from each other, with "a.c" and the like between them. 0: no; 1: yes; -1: the page ends
 * before that is certain. */
static int has_folder(const struct files_listing *listing, uint32_t index)
{
    const char *name = listing->entries[index].key;
    const size_t bytes = strlen(name);

    for (uint32_t i = index + 1; i < listing->count; i++) {
        const char *key = listing->entries[i].key;

        if (strncmp(key, name, bytes) != 0 || key[bytes] > '/')
            return 0;
        if (key[bytes] == '/')
            return 1;
    }
    return listing->more ? -1 : 0;
}

static bool is_folder(const char *key)
{
    return key[0] != '\0' && key[strlen(key) - 1] == '/';
}

/* A file beside a folder of the same name is shown with a newline behind it. If the page ends before that is certain, it is left to the next page. */
static void names_settle(struct files_listing *listing)
{
    for (uint32_t i = 0; i < listing->count; i++) {
        struct files_listed *entry = &listing->entries[i];
        const int beside = is_folder(entry->key) ? 0 : has_folder(listing, i);

        if (beside < 0 && i > 0) {
            entries_drop(listing, i);
            return;
        }
        if (beside > 0) {
            const struct dfs_text name = {.at = entry->key, .count = (uint32_t)strlen(entry->key)};
            char *shown = text_copy(name, "\n");

            dfs_free(entry->key);
            entry->key = shown;
        }
    }
}

static void page_take(struct reading *reading, const struct dfs_m_folder_page *page)
{
    struct files_listing *listing = reading->base.handle->listing;

    page_drop(listing);
    listing->after = reading->base.text;
    reading->base.text = NULL;
    listing->entries = dfs_alloc_zero_array((size_t)page->items_count + 1, sizeof *listing->entries);
    listing->more = page->more != 0;
    listing->is_cached = false;
    dfs_files_listing_cache(&reading->base, page, listing->after[0] == '\0', &listing->sweep);
    for (uint32_t i = 0; i < page->items_count; i++) {
        const struct dfs_w_item *item = &page->items[i];
        const bool is_reserved = i < page->states_count && page->states[i].is_reserved != 0;

        listing->entries[listing->count++] = (struct files_listed){
            text_copy(item->name, item->kind == DFS_KIND_FOLDER ? "/" : ""), item->entry, (enum dfs_kind)item->kind,
            dfs_files_is_abandoned(reading->base.files, item->entry, is_reserved)};
    }
    names_settle(listing);
}

static int by_key(const void *a, const void *b)
{
    return strcmp(((const struct files_listed *)a)->key, ((const struct files_listed *)b)->key);
}

/* Makes a page of the directory's first names, at most `most` of them. false: the cache does not have them. */
static bool page_from_cache(struct reading *reading, uint32_t most)
{
    const struct dfs_files *files = reading->base.files;
    const struct files_node *folder = reading->base.node;
    struct files_listing *listing = reading->base.handle->listing;
    const struct files_node *node = NULL;
    const struct files_node *next = NULL;
    size_t count = 0;
    const bool is_in_place =
        folder == files->nodes.root ? !dfs_files_node_is_past(folder) : dfs_files_dircache_left(files, folder) > 0;

    if (!dfs_files_dircache_is_complete(files, folder) || folder->lease.creating > 0 || !is_in_place)
        return false;
    for (; (next = dfs_files_node_child(&files->nodes, folder, next)) != NULL && count < most; count++)
        if (dfs_files_dircache_left(files, next) == 0)
            return false;
    page_drop(listing);
    listing->after = dfs_client_copy_text("");
    listing->entries = dfs_alloc_zero_array(count + 1, sizeof *listing->entries);
    listing->more = next != NULL;
    listing->is_cached = true;
    listing->sweep.tag = 0;
    while ((node = dfs_files_node_child(&files->nodes, folder, node)) != next)
        listing->entries[listing->count++] = (struct files_listed){
            text_copy(dfs_text_of(node->name), node->kind == DFS_KIND_FOLDER ? "/" : ""), node->entry, node->kind,
            dfs_files_is_abandoned(files, node->entry, node->state.is_reserved != 0)};
    qsort(listing->entries, count, sizeof *listing->entries, by_key);
    /* Nodes are in the order of their names, so the directory "a" may belong behind a later file "a.c". */
    while (next != NULL && listing->count > 0 && strcmp(listing->entries[listing->count - 1].key, next->name) >= 0)
        entries_drop(listing, listing->count - 1);
    return true;
}

/* The length of an entry's name for the server: a file that is shown with a newline has none there. */
static size_t key_bytes(const struct files_listed *entry)
{
    const size_t bytes = strlen(entry->key);

    return bytes - (entry->key[bytes - 1] == '\n');
}

/* The index of the first entry of the page that comes after this name. */
static uint32_t index_after(const struct files_listing *listing, const char *name)
{
    uint32_t low = 0;
    uint32_t high = listing->count;

    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;

        if (strncmp(listing->entries[middle].key, name, key_bytes(&listing->entries[middle])) <= 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* Answers ---------------------------------------------------------------------------------------------------------------------- */

static void begin(struct reading *reading);

/* The cookie of an entry that follows `previous`. A listing that is read again gets the same ones. */
static uint64_t cookie_of(struct files_listing *listing, uint64_t previous, const struct files_listed *entry)
{
    const size_t bytes = key_bytes(entry);

    if (previous < listing->returned_count && strncmp(listing->returned[previous], entry->key, bytes) == 0 &&
        listing->returned[previous][bytes] == '\0')
        return previous + 1;
    if (listing->returned_count == listing->returned_room) {
        listing->returned_room = listing->returned_room == 0 ? 64 : 2 * listing->returned_room;
        listing->returned = dfs_realloc_array(listing->returned, listing->returned_room, sizeof *listing->returned);
    }
    listing->returned[listing->returned_count++] =
        text_copy((struct dfs_text){.at = entry->key, .count = (uint32_t)bytes}, "");
    return listing->returned_count;
}

static void entry_fill(struct reading *reading, const struct files_listed *entry, struct dfs_files_entry *ret_entry)
{
    struct dfs_files *files = reading->base.files;
    struct files_node *folder = reading->base.node;
    struct files_node *node = NULL;
    struct files_name name;

    ret_entry->attributes = (struct dfs_files_attributes){.entry = entry->entry, .kind = entry->kind};
    /* Only what is cached gets its attributes. The program looks up the other names. */
    if (reading->looks && reading->base.id != 0 && dfs_files_name_set(&name, folder, ret_entry->name))
        node = dfs_files_node_at(&files->nodes, &name);
    /* A moved directory is left to a lookup too, because here the kernel would reject it silently. */
    if (node != NULL && node->entry == entry->entry && dfs_files_dircache_left(files, node) > 0 &&
        !dfs_files_node_has_moved(node, folder) && dfs_files_modes_are_known(files, node)) {
        dfs_files_node_show(node, folder);
        dfs_files_attributes(files, node, &ret_entry->attributes);
        dfs_files_modes_narrow(files, node, &ret_entry->attributes);
        if (node->kind != DFS_KIND_FOLDER)
            ret_entry->attributes.name_keep_ns =
                dfs_files_listed_grant(files, node, dfs_files_dircache_left(files, node));
        dfs_files_note_shown(node);
        node->looks++;
    }
}

/* The next READ_FOLDER of the same handle has its turn. */
static void end(struct reading *reading, struct dfs_files_result *result)
{
    struct files_listing *listing = reading->base.handle->listing;
    struct dfs_list *at = dfs_list_pop(&listing->waiting);
    const struct files_node *folder = reading->base.node;

    result->own_entries[0] = dfs_files_inode_number(folder);
    result->own_entries[1] = dfs_files_inode_number(folder->parent != NULL ? folder->parent : folder);
    listing->is_busy = false;
    dfs_files_end(&reading->base, result);
    if (at != NULL)
        begin(dfs_container_of(at, struct reading, base.waits));
}

/* The newline of a file beside a directory is no part of its name. */
static void unescape(char *name)
{
    char *newline = strchr(name, '\n');

    if (newline != NULL)
        *newline = '\0';
    const size_t bytes = strlen(dfs_path_unescape(name));

    if (newline != NULL)
        memcpy(name + bytes, "\n", sizeof "\n");
}

static void answer(struct reading *reading, uint32_t from)
{
    struct files_listing *listing = reading->base.handle->listing;
    const uint32_t left = listing->count - from;
    const uint32_t room = reading->most > 0 && reading->most < left ? reading->most : left;
    struct dfs_files_entry *entries = dfs_alloc_zero_array(room, sizeof *entries);
    char **names = dfs_alloc_zero_array(room, sizeof *names);
    uint64_t cookie = reading->cookie;
    uint32_t count = 0;

    for (const struct files_listed *entry = &listing->entries[from];
         count < room && entry < &listing->entries[listing->count]; entry++) {
        const struct dfs_text name = {.at = entry->key, .count = (uint32_t)strlen(entry->key) - is_folder(entry->key)};

        if (entry->is_abandoned)
            continue;
        entries[count].name = names[count] = text_copy(name, "");
        entries[count].cookie = cookie = cookie_of(listing, cookie, entry);
        entry_fill(reading, entry, &entries[count]);
        unescape(names[count++]);
    }
    end(reading, &(struct dfs_files_result){.status = DFS_OK, .entries = entries, .entries_count = count});
    for (uint32_t i = 0; i < count; i++)
        dfs_free(names[i]);
    dfs_free(names);
    dfs_free(entries);
}

/* Pages from the server ---------------------------------------------------------------------------------------------------------- */

static void resume(struct reading *reading, const char *after);

/* readdir(3) takes ENOENT for the end of the directory, so a backup would see a deleted snapshot as an empty one. */
static void fail(struct reading *reading, enum dfs_status status, const char *words)
{
    const bool is_deleted = status == DFS_NOT_FOUND && dfs_files_node_is_past(reading->base.node);

    end(reading, &(struct dfs_files_result){.status = is_deleted ? DFS_PRECONDITION_FAILED : status,
                                            .words = is_deleted ? "the snapshot of the directory was deleted" : words});
}

static void on_page(struct files_call *call, const struct dfs_client_result *result)
{
    struct reading *reading = dfs_container_of(call, struct reading, base.call);

    if (result->status != DFS_OK) {
        fail(reading, result->status, result->words);
        return;
    }
    page_take(reading, result->message);
    if (reading->cookie == 0)
        dfs_files_prefetch_on_listed(reading->base.files, reading->base.node);
    resume(reading, reading->base.handle->listing->after);
}

/* Asks for the page after this name, which is taken. */
static void ask(struct reading *reading, char *after)
{
    struct dfs_files *files = reading->base.files;
    struct files_address address;
    const enum dfs_status status = dfs_files_address(files, reading->base.node, "", &address);

    if (!dfs_files_barrier_for(&reading->base, reading->base.node)) {
        dfs_free(after);
        return;
    }
    reading->base.text = after;
    if (status != DFS_OK) {
        fail(reading, status, NULL);
        return;
    }
    dfs_files_prefetch_leases(files, reading->base.node);
    const struct dfs_m_read_folder wanted = {.path = dfs_text_of(address.path),
                                             .after = dfs_text_of(after),
                                             .limit = files->config.bounds.folder_page,
                                             .session = dfs_files_request_stamp(&reading->base),
                                             .at = address.at,
                                             .within = &address.within,
                                             .within_count = address.within_count};

    dfs_files_call_start(&files->adapter, &reading->base.call, DFS_CLIENT_READ_FOLDER, &wanted, on_page);
}

static uint32_t next_shown(const struct files_listing *listing, uint32_t from)
{
    while (from < listing->count && listing->entries[from].is_abandoned)
        from++;
    return from;
}

/* Answers from the page that is here, or asks for the right one. */
static void resume(struct reading *reading, const char *after)
{
    struct files_listing *listing = reading->base.handle->listing;

    if (listing->after == NULL || strcmp(after, listing->after) < 0) {
        listing->sweep.tag = 0;
        ask(reading, dfs_client_copy_text(after));
        return;
    }
    /* The program wants more than the first names. It gets all the others at once, before the lease can end. */
    if (listing->is_cached && listing->more && next_shown(listing, index_after(listing, after)) == listing->count &&
        !page_from_cache(reading, UINT32_MAX)) {
        ask(reading, dfs_client_copy_text(after));
        return;
    }
    const uint32_t first = index_after(listing, after);
    const uint32_t from = next_shown(listing, first);

    if (from < listing->count || !listing->more || listing->count == 0) {
        answer(reading, from);
        return;
    }
    const struct files_listed *last = &listing->entries[listing->count - 1];

    if (strcmp(after, last->key) > 0) /* it skips names */
        listing->sweep.tag = 0;

    ask(reading, from > first ? text_copy((struct dfs_text){.at = last->key, .count = (uint32_t)key_bytes(last)}, "")
                              : dfs_client_copy_text(after));
}

static void begin(struct reading *reading)
{
    struct files_listing *listing = reading->base.handle->listing;

    listing->is_busy = true;
    dfs_files_session_touch(reading->base.files);
    if (reading->cookie == 0) { /* a rewound listing shows the current entries */
        page_drop(listing);
        if (page_from_cache(reading, reading->base.files->config.bounds.folder_page)) {
            dfs_files_prefetch_on_listed(reading->base.files, reading->base.node);
        } else if (reading->base.node->lease.is_fetching) {
            dfs_list_push(&reading->base.files->prefetch.waiting, &reading->base.waits);
            return;
        }
    }
    if (reading->cookie > listing->returned_count)
        end(reading, &(struct dfs_files_result){.status = DFS_OK});
    else
        resume(reading, reading->cookie == 0 ? "" : listing->returned[reading->cookie - 1]);
}

static void begin_again(struct files_request *request, enum dfs_status status, const char *words)
{
    (void)status, (void)words;
    begin(dfs_container_of(request, struct reading, base));
}

static void take_turn(struct files_request *request, enum dfs_status status, const char *words)
{
    struct files_listing *listing = request->handle->listing;

    request->go = begin_again;
    if (status != DFS_OK)
        dfs_files_end_status(request, status, words);
    else if (listing->is_busy)
        dfs_list_push(&listing->waiting, &request->waits);
    else
        begin(dfs_container_of(request, struct reading, base));
}

/* Commands ------------------------------------------------------------------------------------------------------------------------ */

void dfs_files_on_open_folder(struct dfs_files *files, uint64_t id, const struct dfs_files_node *wanted)
{
    struct files_node *node = dfs_files_node_of(files, id, wanted->node);
    struct dfs_files_result result = {.status = DFS_OK};
    struct files_handle *handle;

    if (node == NULL)
        return;
    if (node->kind != DFS_KIND_FOLDER) {
        dfs_files_answer_status(files, id, DFS_NOT_A_FOLDER, NULL);
        return;
    }
    handle = dfs_files_handle_new(files, node);
    if (handle == NULL) {
        dfs_files_answer(files, id, FILES_NO_HANDLE);
        return;
    }
    handle->listing = dfs_files_listing_new();
    result.handle = handle->number;
    dfs_files_answer(files, id, &result);
}

void dfs_files_on_read_folder(struct dfs_files *files, uint64_t id, const struct dfs_files_read_folder *wanted)
{
    struct files_handle *handle = dfs_files_handle_find(files, wanted->handle);
    struct reading *reading;

    if (handle == NULL || handle->listing == NULL) {
        dfs_files_answer_status(files, id, DFS_BAD_USAGE, "invalid directory handle");
        return;
    }
    reading = dfs_files_request_new(files, id, DFS_FILES_READ_FOLDER, sizeof *reading);
    dfs_files_request_handle(&reading->base, handle);
    reading->base.go = take_turn;
    reading->cookie = wanted->cookie;
    reading->most = wanted->most;
    reading->looks = wanted->looks && wanted->cookie < LOOKED_UP_MAX;
    if (wanted->cookie == 0 && dfs_files_root_needs_check(&reading->base, 0))
        dfs_files_refresh(&reading->base, FILES_REFRESH_ATTRIBUTES);
    else
        take_turn(&reading->base, DFS_OK, NULL);
}
