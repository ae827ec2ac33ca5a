#include "core/files/cache/prefetch.h"

#include "core/base/minmax.h"
#include "core/files/cache/dircache.h"
#include "core/files/dirty/dirty.h"
#include "core/files/cache/refresh.h"

#include <stdio.h>
#include <string.h>

#define FETCHES_MAX 32
/* Subdirectories that are fetched ahead of a walk, and names that are examined to find them. */
#define AHEAD_FOLDERS 8
#define AHEAD_LOOKS 1024
/* Events within this time belong to one walk. */
#define WALK_NS DFS_SECONDS
#define WALK_FOLDERS 5
/* Between two fetches of a directory; and after one that was too large or too busy to cache. */
#define AGAIN_NS DFS_SECONDS
#define AGAIN_USELESS_NS (10 * DFS_SECONDS)
/* A page costs the server about as much as this many lookups, so they earn one. */
#define LOOKUPS_PER_PAGE 16

/* Listings --------------------------------------------------------------------------------------------------------- */

/* A directory of the same name would hide this file (nodes.h). It sorts as "NAME/", so other names may lie between. */
static bool may_be_hidden(const struct dfs_m_folder_page *page, uint32_t index)
{
    const struct dfs_text name = page->items[index].name;

    for (uint32_t i = index + 1; i < page->items_count; i++) {
        const struct dfs_text other = page->items[i].name;

        if (other.count < name.count || memcmp(other.at, name.at, name.count) != 0)
            return false;
        if (other.count == name.count || (uint8_t)other.at[name.count] > '/')
            return other.count == name.count;
    }
    return page->more != 0;
}

/* false: the name has no node. */
static bool cache_item(const struct files_request *request, const struct dfs_m_folder_page *page, uint32_t index,
                       uint64_t tag)
{
    struct dfs_files *files = request->files;
    const struct dfs_w_item *item = &page->items[index];
    const struct files_sighting seen = {item, &page->states[index], request->turn, request->asked_at};
    const bool is_hidden = item->kind != DFS_KIND_FOLDER && may_be_hidden(page, index);
    struct files_name name;

    if ((is_hidden && dfs_entry_is_past(item->entry)) ||
        files->nodes.by_number.count >= files->nodes.most - files->nodes.most / 4 ||
        dfs_files_is_abandoned(files, item->entry, seen.state->is_reserved != 0))
        return false;
    name.parent = request->node;
    name.is_beside = name.is_long = false;
    (void)snprintf(name.text, sizeof name.text, "%.*s", (int)item->name.count, item->name.at);
    /* Without a tag, the node only keeps the name from counting as absent. */
    struct files_node *node = dfs_files_observe_at(files, &name, &seen, is_hidden ? 0 : tag);
    const bool is_placed =
        node != NULL && node->is_named && node->parent == name.parent && strcmp(node->name, name.text) == 0;

    if (node != NULL && index < page->pasts_count)
        dfs_files_node_take_past(node, &page->pasts[index]);
    if (is_placed) {
        node->is_listed = files->nodes.has_listed = true;
        dfs_files_node_touch(&files->nodes, node);
    }
    dfs_files_node_leave(&files->nodes, node);
    return is_placed;
}

/* Whether this directory has taken its name from a file, which the cache then does not list. */
static bool hides_file(const struct files_request *request, const struct dfs_w_item *item)
{
    struct files_name name;

    if (item->kind != DFS_KIND_FOLDER)
        return false;
    name.parent = request->node;
    name.is_beside = false;
    (void)snprintf(name.text, sizeof name.text, "%.*s", (int)item->name.count, item->name.at);
    const struct files_node *there = dfs_files_node_at(&request->files->nodes, &name);

    return there != NULL && there->kind != DFS_KIND_FOLDER;
}

void dfs_files_listing_cache(const struct files_request *request, const struct dfs_m_folder_page *page, bool is_first,
                             struct files_sweep *sweep)
{
    struct dfs_files *files = request->files;
    struct files_node *folder = request->node;
    const uint64_t tag = dfs_files_dircache_accept(request, folder, &page->lease);

    if (is_first)
        *sweep = (struct files_sweep){tag, folder->lease.gaps};
    if (tag != sweep->tag || page->is_filtered != 0 || !dfs_files_dircache_covers_all(files, folder, request->asked_at))
        sweep->tag = 0;
    if ((tag == 0 && page->pasts_count == 0) || page->states_count != page->items_count)
        return;
    dfs_files_observe_folder(
        files, folder, &(struct files_sighting){&page->folder, &page->folder_state, request->turn, request->asked_at});
    for (uint32_t i = 0; i < page->items_count; i++) {
        const bool hides = hides_file(request, &page->items[i]);

        if (!cache_item(request, page, i, tag) || hides)
            dfs_files_folder_gap(folder);
    }
    folder->lease.missed_at = 0;
    if (page->more == 0 && sweep->tag != 0 && sweep->gaps == folder->lease.gaps)
        dfs_files_dircache_set_complete(files, folder);
}

static void fetched(struct files_call *call, const struct dfs_client_result *result, bool is_first)
{
    struct files_request *request = dfs_container_of(call, struct files_request, call);
    struct dfs_files *files = request->files;
    struct files_lease *lease = &request->node->lease;

    if (result->status == DFS_OK)
        dfs_files_listing_cache(request, result->message, is_first, &(struct files_sweep){0});
    lease->is_fetching = false;
    lease->fetch_after = files->clock.now + (lease->is_complete ? AGAIN_NS : AGAIN_USELESS_NS);
    files->prefetch.running--;
    dfs_files_end_status(request, result->status, NULL);
    dfs_files_wake(&files->prefetch.waiting, DFS_OK, NULL);
}

static void on_first_page(struct files_call *call, const struct dfs_client_result *result)
{
    fetched(call, result, true);
}

static void on_later_page(struct files_call *call, const struct dfs_client_result *result)
{
    fetched(call, result, false);
}

static void fetch_page(struct dfs_files *files, struct files_node *folder, const char *after)
{
    struct files_lease *lease = &folder->lease;
    struct files_address address;

    if (!dfs_files_holds_leases(files) || files->session.id == 0 || files->prefetch.running == FETCHES_MAX ||
        lease->is_fetching || lease->changing > 0 || folder->queued > 0 ||
        dfs_files_dircache_is_complete(files, folder) || dfs_files_address(files, folder, "", &address) != DFS_OK)
        return;
    struct files_request *request = dfs_files_request_new(files, 0, DFS_FILES_READ_FOLDER, sizeof *request);
    const struct dfs_m_read_folder wanted = {
        .path = dfs_text_of(address.path),
        .after = dfs_text_of(after),
        .limit = (uint32_t)dfs_min(files->config.bounds.folder_page, files->nodes.wanted / AHEAD_FOLDERS + 1),
        .session = dfs_files_request_stamp(request),
        .at = address.at,
        .within = &address.within,
        .within_count = address.within_count};

    request->node = dfs_files_node_use(folder);
    lease->is_fetching = true;
    files->prefetch.running++;
    dfs_files_call_start(&files->adapter, &request->call, DFS_CLIENT_READ_FOLDER, &wanted,
                         after[0] == '\0' ? on_first_page : on_later_page);
}

void dfs_files_prefetch_listing(struct dfs_files *files, struct files_node *folder)
{
    if (files->clock.now >= folder->lease.fetch_after)
        fetch_page(files, folder, "");
}

static void fetch_folders(struct dfs_files *files, const struct files_node *parent, const struct files_node *after)
{
    struct files_node *node = dfs_files_node_child(&files->nodes, parent, after);
    uint32_t found = 0;

    for (uint32_t looks = 0; node != NULL && found < AHEAD_FOLDERS && looks < AHEAD_LOOKS; looks++) {
        if (node->kind == DFS_KIND_FOLDER && node->cache == parent->lease.cache && !dfs_files_node_is_past(node)) {
            found++;
            if (!node->lease.is_complete) /* otherwise it only needs its lease renewed */
                dfs_files_prefetch_listing(files, node);
        }
        node = dfs_files_node_child(&files->nodes, parent, node);
    }
}

void dfs_files_prefetch_on_listed(struct dfs_files *files, struct files_node *folder)
{
    struct files_node *parent = folder->is_named ? folder->parent : NULL;

    folder->lease.listed_at = files->clock.now;
    if (parent == NULL || parent->lease.listed_at == 0 ||
        (parent->handles == 0 && files->clock.now - parent->lease.listed_at >= WALK_NS))
        return;
    parent->lease.listed_at = files->clock.now;
    fetch_folders(files, folder, NULL);
    fetch_folders(files, parent, folder);
}

/* Leases ----------------------------------------------------------------------------------------------------------- */

static bool has_expired(const struct dfs_files *files, const struct files_lease *lease)
{
    return lease->cache != 0 && lease->id != 0 && lease->session == files->session.id &&
           lease->until <= files->clock.now && !lease->is_exclusive;
}

static void on_renewed(struct files_call *call, const struct dfs_client_result *result)
{
    struct files_request *request = dfs_container_of(call, struct files_request, call);
    const struct dfs_m_leases_done *done = result->message;

    for (uint32_t i = 0; result->status == DFS_OK && i < done->leases_count; i++) {
        struct files_node *folder = dfs_files_node_primary(&request->files->nodes, done->leases[i].entry);

        if (folder != NULL && folder->lease.id == done->leases[i].id)
            (void)dfs_files_dircache_accept(request, folder, &done->leases[i]);
    }
    request->files->prefetch.is_renewing = false;
    dfs_files_end_status(request, result->status, NULL);
}

/* A walk that is repeated needs the directories in about the order of the first time. */
static void renew_from(struct dfs_files *files, const struct files_node *folder)
{
    struct dfs_w_lease leases[DFS_LEASES_PAGE_MAX];
    struct dfs_m_leases wanted = {.leases = leases};
    const struct dfs_list *at = &folder->lease.link;

    for (uint32_t looks = 0; at != &files->nodes.leased && looks < DFS_LEASES_PAGE_MAX; looks++, at = at->next) {
        const struct files_node *node = dfs_container_of_const(at, struct files_node, lease.link);

        if (has_expired(files, &node->lease))
            leases[wanted.leases_count++] = (struct dfs_w_lease){node->entry, node->lease.id};
    }
    if (wanted.leases_count < 2)
        return;
    struct files_request *request = dfs_files_request_new(files, 0, DFS_FILES_LOOKUP, sizeof *request);

    wanted.session = dfs_files_request_stamp(request);
    files->prefetch.is_renewing = true;
    dfs_files_call_start(&files->adapter, &request->call, DFS_CLIENT_LEASES, &wanted, on_renewed);
}

void dfs_files_prefetch_leases(struct dfs_files *files, struct files_node *folder)
{
    struct files_prefetch *prefetch = &files->prefetch;

    if (!has_expired(files, &folder->lease) || !dfs_list_linked(&folder->lease.link) || prefetch->is_renewing)
        return;
    /* A single path must not renew leases that other hosts would then have to recall. */
    prefetch->expired = files->clock.now - prefetch->expired_at < WALK_NS ? prefetch->expired + 1 : 1;
    prefetch->expired_at = files->clock.now;
    if (prefetch->expired >= WALK_FOLDERS)
        renew_from(files, folder);
}

void dfs_files_prefetch_on_miss(struct dfs_files *files, const struct files_name *name)
{
    struct files_node *folder = name->parent;
    const struct files_node *node = dfs_files_node_at(&files->nodes, name);

    dfs_files_prefetch_leases(files, folder);
    if (folder->lease.missed_at != 0 && files->clock.now - folder->lease.missed_at < WALK_NS)
        dfs_files_prefetch_listing(files, folder);
    folder->lease.missed_at = files->clock.now;
    /* A slow program has outlived its listing, and may be anywhere in the directory. */
    if (node != NULL && node->is_listed && files->clock.now - node->cached_at >= FILES_CACHED_MAX_NS &&
        ++folder->lease.aged_misses % LOOKUPS_PER_PAGE == 0)
        fetch_page(files, folder, name->text);
}
