#include "core/files/cache/xattr_cache.h"

#include "core/base/mem.h"
#include "core/files/cache/dircache.h"
#include "core/wire/xattrs.h"

#include <string.h>

/* For all nodes together. A typical ACL takes 200 bytes. */
#define CACHE_BYTES_MAX ((size_t)64 << 20)

static bool is_cached(const struct dfs_files *files, const struct files_node *node, enum files_freshness freshness)
{
    const struct files_xattrs *cached = node->xattrs;
    const bool is_exclusive = node->lease.is_exclusive && dfs_files_lease_left(files, node) > 0;
    const bool is_leased = dfs_files_dircache_left(files, node) > 0;
    const dfs_duration_ns keep_ns = freshness == FILES_RECENT ? files->config.keep_ns : 0;

    if (freshness == FILES_ANY)
        return node->state.has_xattrs == 0 || cached != NULL;
    if (node->state.has_xattrs == 0)
        return is_exclusive || is_leased || (node->seen_at != 0 && files->clock.now - node->seen_at < keep_ns);
    if (cached == NULL)
        return false;
    if (is_leased && cached->tag == node->cache && files->clock.now - cached->at < FILES_CACHED_MAX_NS)
        return true;
    return cached->is_current && (is_exclusive || files->clock.now - cached->at < keep_ns);
}

bool dfs_files_xattrs_cached(const struct dfs_files *files, const struct files_node *node,
                             enum files_freshness freshness, struct dfs_text *ret_xattrs)
{
    const bool has_any = node->state.has_xattrs != 0 && node->xattrs != NULL;

    *ret_xattrs = has_any ? (struct dfs_text){node->xattrs->text, node->xattrs->count} : dfs_text_of("");
    return is_cached(files, node, freshness);
}

void dfs_files_xattrs_keep(struct dfs_files *files, struct files_node *node, struct dfs_text xattrs, uint64_t tag)
{
    const size_t bytes = sizeof *node->xattrs + xattrs.count;
    struct dfs_xattr capability;

    dfs_files_node_drop_xattrs(&files->nodes, node);
    if (xattrs.count > 0)
        node->state.has_xattrs = 1;
    if (node->state.has_xattrs == 0 || files->nodes.xattrs_bytes + bytes > CACHE_BYTES_MAX)
        return;
    files->nodes.xattrs_bytes += bytes;
    node->xattrs = dfs_alloc(bytes);
    *node->xattrs =
        (struct files_xattrs){.at = files->clock.now, .tag = tag, .is_current = true, .count = xattrs.count};
    node->xattrs->has_capability = dfs_xattrs_find(xattrs, DFS_XATTR_CAPABILITY, &capability);
    if (xattrs.count > 0)
        memcpy(node->xattrs->text, xattrs.at, xattrs.count);
}

void dfs_files_xattrs_ask(struct files_request *request, const struct files_address *address,
                          void (*done)(struct files_call *call, const struct dfs_client_result *result))
{
    struct dfs_w_past within = address->within;
    const struct dfs_m_xattrs ask = {.path = dfs_text_of(address->path),
                                     .kind = request->node->kind == DFS_KIND_FOLDER ? DFS_KIND_FOLDER : DFS_KIND_FILE,
                                     .session = dfs_files_request_stamp(request),
                                     .at = address->at,
                                     .within = &within,
                                     .within_count = address->within_count,
                                     .may_pass = dfs_files_has_kernel(request->files)};

    dfs_files_call_start(&request->files->adapter, &request->call, DFS_CLIENT_XATTRS, &ask, done);
}

struct dfs_text dfs_files_xattrs_take(const struct files_request *request, const struct dfs_client_result *result)
{
    const struct dfs_m_xattrs_done *done = result->message;
    struct files_node *node = request->node;

    if (result->status != DFS_OK)
        return dfs_text_of("");
    /* A change that write-behind has queued meanwhile is not in the reply. */
    if (node->turn <= request->turn)
        dfs_files_xattrs_keep(request->files, node, done->xattrs,
                              dfs_files_dircache_left(request->files, node) > 0 ? node->cache : 0);
    return done->xattrs;
}

static void on_fetched(struct files_call *call, const struct dfs_client_result *result)
{
    struct files_request *request = dfs_container_of(call, struct files_request, call);

    (void)dfs_files_xattrs_take(request, result);
    request->go(request, result->status == DFS_DENIED ? DFS_OK : result->status, result->words);
}

void dfs_files_xattrs_fetch(struct files_request *request)
{
    struct files_address address;
    const enum dfs_status status = dfs_files_address(request->files, request->node, "", &address);

    if (status == DFS_OK)
        dfs_files_xattrs_ask(request, &address, on_fetched);
    else
        request->go(request, status, NULL);
}
