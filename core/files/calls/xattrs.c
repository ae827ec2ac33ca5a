#include "core/files/calls/xattrs.h"

#include "core/files/state/barrier.h"
#include "core/files/cache/dircache.h"
#include "core/files/cache/session.h"
#include "core/wire/xattrs.h"

struct setting {
    struct files_request base;
    enum dfs_xattr_action action;
    struct dfs_xattrs_text text;
};

static uint8_t kind_of(const struct files_node *node)
{
    return node->kind == DFS_KIND_FOLDER ? DFS_KIND_FOLDER : DFS_KIND_FILE;
}

/* A node that is gone is stale, so the kernel looks its name up again. */
static void end(struct files_request *request, const struct dfs_client_result *result, struct dfs_text xattrs)
{
    dfs_files_end(request, &(struct dfs_files_result){
                               .status = result->status == DFS_NOT_FOUND ? DFS_PRECONDITION_FAILED : result->status,
                               .words = result->words,
                               .xattrs = xattrs});
}

static void on_got(struct files_call *call, const struct dfs_client_result *result)
{
    const struct dfs_m_xattrs_done *done = result->message;

    end(dfs_container_of(call, struct files_request, call), result,
        result->status == DFS_OK ? done->xattrs : dfs_text_of(""));
}

static void get_go(struct files_request *request, enum dfs_status status, const char *words)
{
    struct dfs_files *files = request->files;
    const struct files_node *node = request->node;
    struct files_address address;

    if (status == DFS_OK)
        status = dfs_files_address(files, node, "", &address);
    if (status != DFS_OK || (node->state.has_xattrs == 0 && dfs_files_dircache_left(files, node) > 0)) {
        dfs_files_end_status(request, status, words);
    } else if (dfs_files_barrier_for(request, node)) {
        const struct dfs_m_xattrs ask = {dfs_text_of(address.path), kind_of(node), dfs_files_request_stamp(request),
                                         address.at};

        dfs_files_call_start(&files->adapter, &request->call, DFS_CLIENT_XATTRS, &ask, on_got);
    }
}

void dfs_files_on_get_xattrs(struct dfs_files *files, uint64_t id, const struct dfs_files_node *wanted)
{
    struct files_node *node = dfs_files_node_of(files, id, wanted->node);

    if (node == NULL)
        return;
    struct files_request *request = dfs_files_request_new(files, id, DFS_FILES_GET_XATTRS, sizeof *request);

    request->node = dfs_files_node_use(node);
    request->go = get_go;
    get_go(request, DFS_OK, NULL);
}

static void on_set(struct files_call *call, const struct dfs_client_result *result)
{
    struct files_request *request = dfs_container_of(call, struct files_request, call);
    struct dfs_files *files = request->files;
    struct files_node *node = request->node;

    dfs_files_session_check(files, request->session, result->status);
    dfs_files_dircache_end_change(files, request->other, result->number == DFS_MSG_MADE);
    do { /* has_xattrs and the ctime are stale */
        node->turn = ++files->nodes.turn;
        node->cache = 0;
        node->seen_at = 0;
        node = dfs_files_node_sibling(node);
    } while (node != request->node);
    end(request, result, dfs_text_of(""));
}

static void set_go(struct files_request *request, enum dfs_status status, const char *words)
{
    const struct setting *setting = dfs_container_of(request, struct setting, base);
    const struct files_node *node = request->node;
    struct files_address address;

    if (status == DFS_OK)
        status = dfs_files_address(request->files, node, "", &address);
    if (status != DFS_OK) {
        dfs_files_end_status(request, status, words);
        return;
    }
    if (!dfs_files_session_admits(request) || !dfs_files_barrier(request))
        return;
    const struct dfs_m_set_xattr set = {.path = dfs_text_of(address.path),
                                        .kind = kind_of(node),
                                        .action = (uint8_t)setting->action,
                                        .xattr = {setting->text.at, setting->text.count},
                                        .session = dfs_files_request_stamp(request),
                                        .at = address.at};

    request->other = node->is_named ? dfs_files_node_use(node->parent) : NULL;
    dfs_files_dircache_begin_change(request->other);
    dfs_files_call_start(&request->files->adapter, &request->call, DFS_CLIENT_SET_XATTR, &set, on_set);
}

void dfs_files_on_set_xattr(struct dfs_files *files, uint64_t id, const struct dfs_files_xattr *wanted)
{
    struct files_node *node = dfs_files_node_of(files, id, wanted->node);

    if (node == NULL)
        return;
    struct setting *setting = dfs_files_request_new(files, id, DFS_FILES_SET_XATTR, sizeof *setting);

    setting->base.node = dfs_files_node_use(node);
    setting->base.go = set_go;
    setting->action = wanted->action;
    set_go(&setting->base, dfs_xattr_encode(wanted->name, wanted->value, wanted->value_bytes, &setting->text), NULL);
}
