#include "core/files/calls/xattrs.h"

#include "core/files/cache/dircache.h"
#include "core/files/cache/session.h"
#include "core/files/cache/xattr_cache.h"
#include "core/files/calls/lookup.h"
#include "core/files/calls/modes.h"
#include "core/files/calls/setattr.h"
#include "core/files/calls/write.h"
#include "core/files/commit/writeback.h"
#include "core/files/dirty/pages.h"
#include "core/files/state/barrier.h"
#include "core/wire/acl.h"

#include <string.h>

/* A node that is gone is stale, so the kernel looks its name up again. */
static void end(struct files_request *request, enum dfs_status status, const char *words, struct dfs_text xattrs)
{
    dfs_files_end(request,
                  &(struct dfs_files_result){.status = status == DFS_NOT_FOUND ? DFS_PRECONDITION_FAILED : status,
                                             .words = words,
                                             .xattrs = xattrs});
}

/* GET_XATTRS ------------------------------------------------------------------------------------------------------- */

struct getting {
    struct files_request base;
    unsigned class;
};

/* The node's mode may have changed since they were fetched, or may not be committed yet. */
static void end_get(struct files_request *request, enum dfs_status status, const char *words, struct dfs_text xattrs)
{
    /* A capability belongs to the current content. */
    const unsigned hidden = request->node->is_frozen ? DFS_XATTRS_CAPABILITY : 0;
    struct dfs_xattrs_text shown;

    dfs_xattrs_select(xattrs, DFS_XATTRS_ALL & ~hidden, request->node->attributes.mode, &shown);
    end(request, status, words, dfs_xattrs_view(&shown));
}

static void on_got(struct files_call *call, const struct dfs_client_result *result)
{
    struct files_request *request = dfs_container_of(call, struct files_request, call);

    end_get(request, result->status, result->words, dfs_files_xattrs_take(request, result));
}

static bool is_cached(const struct getting *getting, struct dfs_text *ret_xattrs)
{
    const struct dfs_files *files = getting->base.files;
    const struct files_node *node = getting->base.node;
    const bool is_checked = getting->class == DFS_XATTRS_ACL || getting->class == DFS_XATTRS_CAPABILITY;

    if (getting->class != DFS_XATTRS_CAPABILITY || node->writers == 0)
        return dfs_files_xattrs_cached(files, node, is_checked ? FILES_RECENT : FILES_CURRENT, ret_xattrs);
    /* The kernel asks before each write, only to remove it. That must not depend on the server, and a stale answer is
     * safe because the commit removes it too. A file gets none before its first commit. */
    return dfs_files_xattrs_cached(files, node, FILES_ANY, ret_xattrs) || node->state.is_reserved != 0;
}

static void get_go(struct files_request *request, enum dfs_status status, const char *words)
{
    struct files_address address;
    struct dfs_text xattrs;

    if (status == DFS_OK)
        status = dfs_files_address(request->files, request->node, "", &address);
    if (status != DFS_OK)
        dfs_files_end_status(request, status, words);
    else if (is_cached(dfs_container_of(request, struct getting, base), &xattrs))
        end_get(request, DFS_OK, NULL, xattrs);
    else if (dfs_files_barrier_for(request, request->node))
        dfs_files_xattrs_ask(request, &address, on_got);
}

void dfs_files_on_get_xattrs(struct dfs_files *files, uint64_t id, const struct dfs_files_get_xattrs *wanted)
{
    struct files_node *node = dfs_files_node_of(files, id, wanted->node);

    if (node == NULL)
        return;
    struct getting *getting = dfs_files_request_new(files, id, DFS_FILES_GET_XATTRS, sizeof *getting);

    getting->base.node = dfs_files_node_use(node);
    getting->base.go = get_go;
    getting->class = wanted->class;
    get_go(&getting->base, DFS_OK, NULL);
}

/* SET_XATTR -------------------------------------------------------------------------------------------------------- */

struct setting {
    struct files_request base;
    enum dfs_xattr_action action;
    struct dfs_xattrs_text text;
    struct dfs_xattr xattr; /* the same, decoded */
    bool sets_mode;         /* it is an access ACL */
    bool clears_set_group;
    bool has_collected_pages;
    bool has_committed;
};

static void on_set(struct files_call *call, const struct dfs_client_result *result)
{
    struct setting *setting = dfs_container_of(call, struct setting, base.call);
    struct files_request *request = &setting->base;
    struct dfs_files *files = request->files;
    struct files_node *node = request->node;
    /* A write would fail if a commit has removed the capability that the kernel has just seen. */
    const bool is_done = result->status == DFS_NO_XATTR && setting->action == DFS_XATTR_REMOVE && node->writers > 0 &&
                         dfs_xattr_class(setting->xattr.name) == DFS_XATTRS_CAPABILITY;

    dfs_files_session_check(files, request->session, result->status);
    dfs_files_dircache_end_change(files, request->other, result->number == DFS_MSG_MADE);
    if (dfs_files_session_repeats(request, result->status)) {
        dfs_files_node_leave(&files->nodes, request->other);
        request->other = NULL;
        request->go(request, DFS_OK, NULL);
        return;
    }
    do { /* the attributes and the ctime are stale */
        node->turn = ++files->nodes.turn;
        node->cache = 0;
        node->seen_at = 0;
        node->state.has_xattrs = 1;
        dfs_files_node_drop_xattrs(&files->nodes, node);
        if (result->status == DFS_OK && setting->sets_mode)
            node->attributes.mode = dfs_acl_mode(&setting->xattr, node->attributes.mode, setting->clears_set_group);
        if (dfs_files_narrows_modes(files) && dfs_xattr_class(setting->xattr.name) == DFS_XATTRS_ACL)
            dfs_files_pages_stale_attributes(files, node); /* this kernel does not expect a new mode */
        node = dfs_files_node_sibling(node);
    } while (node != request->node);
    end(request, is_done ? DFS_OK : result->status, result->words, dfs_text_of(""));
}

/* true: the request waits for the kernel's modified pages. Written back later, they would remove the capability. */
static bool collects_pages(struct setting *setting)
{
    if (setting->has_collected_pages || setting->action == DFS_XATTR_REMOVE ||
        dfs_xattr_class(setting->xattr.name) != DFS_XATTRS_CAPABILITY ||
        !dfs_files_pages_may_be_modified(setting->base.files, setting->base.node))
        return false;
    setting->has_collected_pages = true;
    return !dfs_files_pages_are_written(&setting->base);
}

/* Whether a later commit of what is pending would undo the change. */
static bool must_commit_first(const struct setting *setting)
{
    const struct files_node *node = setting->base.node;

    if (setting->has_committed || !dfs_files_has_changes(node))
        return false;
    if (dfs_xattr_class(setting->xattr.name) == DFS_XATTRS_CAPABILITY)
        return setting->action != DFS_XATTR_REMOVE;
    /* With the group's execute permission, which an ACL may add, the commit of a write clears set-group-ID. */
    const bool may_lose_set_group =
        dfs_files_will_clear_set_id(node) && (node->attributes.mode & DFS_MODE_SET_GROUP) != 0;

    return setting->sets_mode && ((node->dirty->edits.sets & DFS_SETS_MODE) != 0 || may_lose_set_group ||
                                  node->dirty->phase == FILES_DIRTY_UPLOADING);
}

/* An ACL may remove the group's execute permission, and the commit of the write would then keep the bit. */
static bool has_cleared_set_group(const struct files_node *node)
{
    return dfs_files_will_clear_set_id(node) && (node->attributes.mode & DFS_MODE_SET_GROUP) == 0;
}

static void set_go(struct files_request *request, enum dfs_status status, const char *words)
{
    struct setting *setting = dfs_container_of(request, struct setting, base);
    const struct files_node *node = request->node;
    struct files_address address;

    if (status == DFS_OK)
        status = dfs_files_address(request->files, node, "", &address);
    if (status != DFS_OK) {
        dfs_files_end_status(request, status, words);
        return;
    }
    if (collects_pages(setting) || !dfs_files_session_admits(request) || !dfs_files_barrier(request))
        return;
    if (must_commit_first(setting)) {
        setting->has_committed = true;
        dfs_files_commit(node->dirty, request, node->dirty->change,
                         !setting->sets_mode); /* or a later fsync would commit again */
        return;
    }
    const struct dfs_m_set_xattr set = {.path = dfs_text_of(address.path),
                                        .kind = node->kind == DFS_KIND_FOLDER ? DFS_KIND_FOLDER : DFS_KIND_FILE,
                                        .action = (uint8_t)setting->action,
                                        .xattr = dfs_xattrs_view(&setting->text),
                                        .session = dfs_files_request_stamp(request),
                                        .at = address.at,
                                        .clears_set_group = setting->clears_set_group || has_cleared_set_group(node)};

    request->other = node->is_named ? dfs_files_node_use(node->parent) : NULL;
    dfs_files_dircache_begin_change(request->other);
    dfs_files_call_start(&request->files->adapter, &request->call, DFS_CLIENT_SET_XATTR, &set, on_set);
}

/* cp -a and tar set a minimal ACL, and remove the default one, for files that have neither. That is a chmod or nothing,
 * which write-behind need not wait for. Returns whether the request has ended. */
static bool takes_shortcut(struct setting *setting)
{
    struct files_request *request = &setting->base;
    const struct files_node *node = request->node;
    struct dfs_text xattrs;
    struct dfs_xattr present;

    if (dfs_xattr_class(setting->xattr.name) != DFS_XATTRS_ACL || node->kind == DFS_KIND_LINK ||
        !dfs_files_xattrs_cached(request->files, node, FILES_CURRENT, &xattrs) ||
        dfs_xattrs_find(xattrs, setting->xattr.name, &present))
        return false;
    if (setting->sets_mode && dfs_acl_is_minimal(&setting->xattr)) {
        const uint64_t id = request->id;
        const uint32_t mode = dfs_acl_mode(&setting->xattr, node->attributes.mode, setting->clears_set_group);

        request->id = 0; /* the other command answers */
        dfs_files_on_set_attributes(
            request->files, id,
            &(struct dfs_files_set){.node = node->number, .sets = DFS_SETS_MODE, .attributes.mode = mode});
    } else if (setting->action != DFS_XATTR_REMOVE) {
        return false;
    }
    dfs_files_end_status(request, DFS_OK, NULL);
    return true;
}

/* A kernel that does not enforce ACLs may let any user change them. */
static bool may_set(const struct dfs_files *files, const struct files_node *node, const char *name)
{
    struct dfs_files_attributes has;

    if (!dfs_files_narrows_modes(files) || dfs_xattr_class(name) != DFS_XATTRS_ACL)
        return true;
    dfs_files_attributes(files, node, &has);
    return files->caller == 0 || files->caller == has.uid;
}

void dfs_files_on_set_xattr(struct dfs_files *files, uint64_t id, const struct dfs_files_xattr *wanted)
{
    struct files_node *node = dfs_files_node_of(files, id, wanted->node);

    if (node == NULL)
        return;
    if (!may_set(files, node, wanted->name)) {
        dfs_files_answer(files, id,
                         &(struct dfs_files_result){.status = DFS_DENIED, .denial = DFS_FILES_DENIED_NOT_OWNER});
        return;
    }
    struct setting *setting = dfs_files_request_new(files, id, DFS_FILES_SET_XATTR, sizeof *setting);
    const enum dfs_status status = dfs_xattr_encode(wanted->name, wanted->value, wanted->value_bytes, &setting->text);

    setting->base.node = dfs_files_node_use(node);
    setting->base.go = set_go;
    setting->action = wanted->action;
    if (status == DFS_OK && dfs_xattrs_find(dfs_xattrs_view(&setting->text), wanted->name, &setting->xattr)) {
        setting->sets_mode = wanted->action != DFS_XATTR_REMOVE && strcmp(wanted->name, DFS_XATTR_ACCESS_ACL) == 0 &&
                             dfs_acl_is_valid(&setting->xattr);
        setting->clears_set_group =
            wanted->is_unprivileged && dfs_files_is_outside_group(files, node, wanted->groups, wanted->groups_count);
    }
    if (status != DFS_OK || !takes_shortcut(setting))
        set_go(&setting->base, status, NULL);
}
