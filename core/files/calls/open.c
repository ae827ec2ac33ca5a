#include "core/files/calls/open.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/env/marks.h"
#include "core/files/commit/finish.h"
#include "core/files/dirty/room.h"
#include "core/files/behind/behind.h"
#include "core/files/cache/dircache.h"
#include "core/files/cache/refresh.h"
#include "core/files/cache/session.h"
#include "core/files/cache/xattr_cache.h"
#include "core/files/calls/current.h"
#include "core/files/calls/folder.h"
#include "core/files/calls/lookup.h"
#include "core/files/calls/modes.h"
#include "core/files/calls/read.h"
#include "core/files/calls/write.h"
#include "core/files/commit/compact.h"
#include "core/files/commit/failure.h"
#include "core/files/commit/private/stream.h"
#include "core/files/commit/writeback.h"
#include "core/files/commit/writers.h"
#include "core/files/dirty/by_path.h"
#include "core/files/dirty/origin.h"
#include "core/files/dirty/pages.h"
#include "core/files/locks/locks.h"
#include "core/files/state/barrier.h"
#include "core/files/state/mode.h"
#include "core/files/state/unfinished.h"
#include "core/wire/acl.h"

/* The scope of an unnamed file is checked against this name in its directory. */
#define UNNAMED "#unnamed"

struct open {
    struct files_request base; /* node: the file; for CREATE the directory */
    struct dfs_files_access access;
    bool was_behind;           /* the node, when OPEN arrived; a concurrent OPEN may reset its flag */
    bool has_lookup;           /* the kernel had just looked it up */
    bool is_retry;             /* an open of the node had just been refused */
    bool has_committed_others; /* it has tried to commit the changes before its truncation */
    struct files_name name;    /* CREATE only, as are the rest */
    struct dfs_files_make make;
    bool has_created;
    bool is_marked; /* the server has published the new file as unfinished */
};

/* Handles -------------------------------------------------------------------------------------------------------------------- */

/* Whether the request may still open a file. Otherwise it is answered, and has changed nothing. */
static bool may_open(struct open *open)
{
    struct files_request *request = &open->base;
    const struct dfs_files *files = request->files;

    if (request->id == 0 || files->is_stopping) /* nobody would close it */
        dfs_files_end_status(request, DFS_ABORTED, FILES_STOPPING_WORDS);
    else if (files->handles.count >= files->config.bounds.handles)
        dfs_files_end(request, FILES_NO_HANDLE);
    else if (open->access.truncates && dfs_files_request_is_fenced(request))
        dfs_files_end_status(request, DFS_SESSION_ENDED, dfs_files_fenced_words);
    else
        return true;
    return false;
}

void dfs_files_handle_count(const struct files_handle *handle, bool opens)
{
    const struct dfs_files_access *access = &handle->access;
    struct files_node *node = handle->node;
    const uint32_t by = opens ? 1 : UINT32_MAX; /* which wraps around to one less */

    node->readers += access->reads ? by : 0;
    node->viewers += !access->writes ? by : 0;
    node->followers += access->reads && access->writes && access->appends ? by : 0;
}

/* The new mode is committed together with the new content. */
static void truncate_at_open(struct files_dirty *dirty, const struct dfs_files_access *access)
{
    dfs_files_stream_before_change(dirty, 0, UINT64_MAX);
    if (access->is_unprivileged)
        dfs_files_clear_set_id(dirty);
    dfs_files_dirty_truncate(dirty, 0);
}

/* Frees the request. */
static void answer_handle(struct open *open, struct files_handle *handle)
{
    struct dfs_files *files = open->base.files;
    struct files_node *node = handle->node;
    struct dfs_files_result result = {.status = DFS_OK, .handle = handle->number};

    if (handle->access.writes)
        node->touched = node->content;
    result.is_direct = dfs_files_is_direct(files, handle);
    result.keeps_data = node->pages == node->content || result.is_direct; /* it uses no pages */
    handle->content = result.keeps_data ? 0 : node->content;
    if (open->base.code == DFS_FILES_CREATE) {
        node->looks++;
        node->offered_at = files->clock.now;
    }
    dfs_files_attributes(files, node, &result.attributes);
    dfs_files_modes_narrow(files, node, &result.attributes);
    dfs_files_note_shown(node);
    dfs_files_end(&open->base, &result);
}

/* The creation or truncation has been committed. If not, or if nobody waits any more, the handle is closed again. */
static void shown(struct files_request *request, enum dfs_status status, const char *words)
{
    struct files_handle *handle = request->handle;

    if (status == DFS_OK && request->id != 0 && !handle->is_released) {
        answer_handle(dfs_container_of(request, struct open, base), handle);
        return;
    }
    if (status != DFS_OK && handle->target != NULL && handle->target->dirty != NULL)
        dfs_files_discard(handle->target->dirty, status, words);
    dfs_files_on_release(request->files, &(struct dfs_files_handle){.handle = handle->number});
    dfs_files_end_status(request, status == DFS_OK ? DFS_ABORTED : status, words);
}

/* Answers with a new handle, and frees the request. `is_new`: closing the handle commits the file, even unchanged. */
static void opened(struct open *open, struct files_node *node, bool is_new)
{
    struct dfs_files *files = open->base.files;
    const struct dfs_files_access access = open->access;
    struct files_handle *handle = dfs_files_handle_new(files, node);

    handle->access = access;
    handle->uid = open->base.uid;
    handle->pid = open->base.pid;
    if (access.writes)
        dfs_files_users_add(&node->openers, dfs_files_handle_opener(handle));
    if (is_new || access.truncates)
        dfs_files_dirty_note_authors(dfs_files_dirty_of(files, node), dfs_files_request_user(&open->base));
    handle->has_overwritten = is_new || open->has_created; /* all earlier versions are its own */
    dfs_files_handle_count(handle, true);
    dfs_files_writers_open(files, handle);
    if (is_new || access.truncates || open->is_marked)
        dfs_files_unfinished_begin(files, handle, open->is_marked);
    node->may_be_mapped = node->may_be_mapped || (access.reads && access.writes);
    if (access.writes || access.truncates || is_new)
        dfs_files_handle_target(files, handle, node);
    if (is_new && !dfs_files_has_changes(node)) {
        dfs_files_dirty_set(dfs_files_dirty_of(files, node), 0, &node->attributes);
        node->dirty->dated_change = node->dirty->change;
        dfs_files_origin_on_create(node->dirty, access.truncates);
    } else if (access.truncates) {
        truncate_at_open(dfs_files_dirty_of(files, node), &access);
    }
    if (is_new || access.truncates)
        handle->change = node->dirty->change;
    if (is_new && dfs_files_mode_times_all(files))
        dfs_files_dirty_schedule_commit(node->dirty);
    dfs_files_session_touch(files);
    if (handle->change == 0 || !dfs_files_commits_at_once(files, node)) {
        answer_handle(open, handle);
        return;
    }
    open->base.handle = handle;
    handle->uses++;
    open->base.go = shown;
    dfs_files_commit(node->dirty, &open->base, handle->change, false);
}

/* Returns whether the file can be truncated now. Otherwise request->go is called, and must ignore a failure. Other
 * writers' changes are committed first, because they would have to be discarded with a truncation that fails. */
static bool may_truncate(struct open *open)
{
    struct files_request *request = &open->base;
    const struct files_node *node = request->node;

    /* The queue may hold the only copy of what is truncated. */
    if (open->access.truncates && node->state.is_reserved == 0 ? !dfs_files_barrier(request)
                                                               : !dfs_files_barrier_for_content(request, node))
        return false;
    if (!open->access.truncates || open->has_committed_others || !dfs_files_has_changes(node) ||
        !dfs_files_commits_at_once(request->files, node))
        return true;
    open->has_committed_others = true;
    dfs_files_commit(node->dirty, request, node->dirty->change, false);
    return false;
}

/* OPEN ----------------------------------------------------------------------------------------------------------------------- */

static void open_now(struct files_request *request, enum dfs_status status, const char *words)
{
    struct open *open = dfs_container_of(request, struct open, base);

    (void)status, (void)words;
    if ((!open->access.truncates || may_truncate(open)) && may_open(open))
        opened(open, request->node, false);
}

/* The kernel discards the size in a lookup's answer if another answer has arrived meanwhile. Only an invalidation makes
 * it ask again. */
static void open_when_valid(struct open *open)
{
    struct files_request *request = &open->base;

    request->go = open_now;
    if (!open->access.reads || open->access.truncates || request->files->config.has_writeback_cache ||
        dfs_files_pages_are_valid(request))
        open_now(request, DFS_OK, NULL);
}

/* An open of a frozen node fails once, so that the kernel looks up the current one. If it comes back, its path is a bind
 * mount or a link in /proc, and the viewers of the old content have to give way. */
static bool must_look_again(const struct open *open)
{
    const struct files_node *node = open->base.node;

    if (open->has_lookup || open->base.files->config.has_writeback_cache)
        return open->was_behind || node->was_behind; /* the replacement was committed before that lookup */
    return node->viewers > 0 && !open->is_retry;
}

static void open_go(struct files_request *request, enum dfs_status status, const char *words)
{
    struct open *open = dfs_container_of(request, struct open, base);
    const bool changes = dfs_files_holds_leases(request->files) && (open->access.writes || open->access.truncates);

    if (status == DFS_NOT_FOUND) {
        dfs_files_end_status(request, DFS_PRECONDITION_FAILED, "the file was deleted after its name was looked up");
    } else if (status != DFS_OK) {
        dfs_files_end_status(request, status, words);
    } else if (request->node->is_frozen && must_look_again(open)) {
        DFS_MARK(&request->files->adapter.env, MOUNT_OPEN_OF_REPLACED_FILE);
        request->node->was_behind = false;
        request->node->refused_at = request->files->clock.now;
        dfs_files_end_status(request, DFS_PRECONDITION_FAILED,
                             "another host replaced the file while it was being opened; try again");
    } else if (changes && request->node->state.is_read_only != 0) { /* shells ignore an error at close */
        request->node->cache = 0;                                   /* the scope may change */
        dfs_files_end_status(request, DFS_DENIED,
                             "cannot open the file for writing: the account has no write permission for this path, "
                             "or it is in a versioned S3 bucket");
    } else if (changes && request->files->session.is_refused && !dfs_files_session_is_usable(request->files)) {
        dfs_files_session_await(request); /* it fails now, and not at the close, unless the leader was upgraded */
    } else if (open->has_lookup || dfs_files_current_for_open(request)) {
        open_when_valid(open);
    }
}

void dfs_files_on_open(struct dfs_files *files, uint64_t id, const struct dfs_files_open *wanted)
{
    struct files_node *node = dfs_files_node_of(files, id, wanted->node);

    if (node == NULL)
        return;
    if (node->kind != DFS_KIND_FILE) {
        dfs_files_answer_status(files, id, node->kind == DFS_KIND_FOLDER ? DFS_IS_A_FOLDER : DFS_BAD_REQUEST,
                                node->kind == DFS_KIND_FOLDER ? NULL
                                                              : "a symbolic link, FIFO or socket cannot be opened");
        return;
    }
    struct open *open = dfs_files_request_new(files, id, DFS_FILES_OPEN, sizeof *open);
    const dfs_time_ns now = files->clock.now;

    open->has_lookup = node->offered_at != 0 && now - node->offered_at < FILES_UNPINNED_NS;
    open->is_retry = node->refused_at != 0 && now - node->refused_at < FILES_UNPINNED_NS;
    const bool is_current =
        now - node->looked_at < FILES_UNPINNED_NS && open->has_lookup && !dfs_files_node_is_behind(node);

    open->base.node = dfs_files_node_use(node);
    open->base.go = open_go;
    open->was_behind = node->was_behind;
    open->access = wanted->access;
    if ((node->state.is_reserved != 0 || node->entry == 0) && node->dirty == NULL)
        open_go(&open->base, DFS_NOT_FOUND, NULL); /* it was abandoned since the lookup */
    else if (is_current || !dfs_files_merges_edits(files))
        open_go(&open->base, DFS_OK, NULL);
    else
        dfs_files_refresh(&open->base, FILES_REFRESH_CONTENT);
}

/* CREATE --------------------------------------------------------------------------------------------------------------------- */

static bool needs_acl(const struct open *open, const struct files_node *node)
{
    return node->state.has_xattrs != 0 && open->make.uid != 0 && open->make.uid != node->attributes.uid;
}

/* The kernel checks no permissions after CREATE. If these do not obviously suffice, it must open the file itself. */
static bool is_permitted(const struct open *open, const struct files_node *node)
{
    const uint32_t wanted = (open->access.reads ? 4u : 0) | (open->access.writes || open->access.truncates ? 2u : 0);
    struct dfs_files_attributes has;
    struct dfs_xattrs_text acls = {.count = 0};
    struct dfs_text xattrs;
    struct dfs_xattr acl;

    dfs_files_attributes(open->base.files, node, &has);
    if (open->make.uid == 0)
        return true;
    if (open->make.uid == has.uid)
        return (has.mode >> 6 & wanted) == wanted;
    if (needs_acl(open, node)) {
        if (!dfs_files_xattrs_cached(open->base.files, node, FILES_RECENT, &xattrs))
            return false;
        dfs_xattrs_select(xattrs, DFS_XATTRS_ACL, has.mode, &acls);
    }
    if (dfs_xattrs_find(dfs_xattrs_view(&acls), DFS_XATTR_ACCESS_ACL, &acl))
        return dfs_acl_is_valid(&acl) && dfs_acl_surely_grants(&acl, has.gid, open->make.uid, open->make.gid, wanted);
    return (has.mode >> 3 & (open->make.gid == has.gid ? 7u : has.mode) & wanted) == wanted;
}

static void refuse_existing(struct files_request *request, enum dfs_status status, const char *words)
{
    dfs_files_end_status(request, status == DFS_OK ? DFS_EXISTS : status, words);
}

/* The kernel can check a file only after a lookup has found it, so one that is still reserved is committed. */
static void leave_to_kernel(struct files_request *request)
{
    struct files_node *node = request->node;

    request->go = refuse_existing;
    if (node->state.is_reserved == 0 || dfs_files_has_changes(node)) {
        refuse_existing(request, DFS_OK, NULL);
        return;
    }
    dfs_files_dirty_set(dfs_files_dirty_of(request->files, node), 0, &node->attributes);
    node->dirty->dated_change = node->dirty->change;
    dfs_files_commit(node->dirty, request, node->dirty->change, false);
}

static void created_now(struct files_request *request, enum dfs_status status, const char *words)
{
    struct open *open = dfs_container_of(request, struct open, base);

    (void)status, (void)words;
    if (may_truncate(open) && may_open(open))
        opened(open, request->node, request->node->state.is_reserved != 0);
}

static void created_current(struct files_request *request, enum dfs_status status, const char *words)
{
    struct open *open = dfs_container_of(request, struct open, base);

    if (status == DFS_OK && needs_acl(open, request->node) && !request->has_asked_acl) {
        request->has_asked_acl = true;
        dfs_files_xattrs_fetch(request);
        return;
    }
    request->go = created_now;
    if (status != DFS_OK)
        dfs_files_end_status(request, status == DFS_NOT_FOUND ? DFS_EXISTS : status, words);
    else if (is_permitted(open, request->node))
        created_now(request, DFS_OK, NULL);
    else
        leave_to_kernel(request);
}

static void on_reserved(struct files_call *call, const struct dfs_client_result *result)
{
    struct open *open = dfs_container_of(call, struct open, base.call);
    struct dfs_files *files = open->base.files;
    const struct dfs_m_made *made = result->message;
    struct files_node *folder = open->name.parent;

    folder->lease.creating--;
    dfs_files_session_check(files, open->base.session, result->status);
    if (result->status != DFS_OK || made->item.kind != DFS_KIND_FILE || open->base.session != files->session.id) {
        if (result->status != DFS_BAD_REQUEST) /* the name may have a file that the cache does not know of */
            dfs_files_folder_gap(folder);
        if (dfs_files_session_repeats(&open->base, result->status))
            open->base.go(&open->base, DFS_OK, NULL);
        else
            dfs_files_end_status(&open->base, result->status != DFS_OK ? result->status : DFS_SESSION_ENDED,
                                 result->words);
        return;
    }
    if (made->lease.entry != folder->entry) /* the reply to a retry does not say where the file is now */
        dfs_files_folder_gap(folder);
    const uint64_t tag = dfs_files_dircache_accept(&open->base, folder, &made->lease);
    const struct files_sighting seen = {&made->item, &made->state, ++files->nodes.turn, open->base.asked_at};
    struct files_node *node = made->lease.entry == folder->entry ? dfs_files_observe_at(files, &open->name, &seen, tag)
                                                                 : dfs_files_observe(files, &seen);

    if (node == NULL) {
        dfs_files_folder_gap(folder);
        dfs_files_end_status(&open->base, DFS_UNAVAILABLE, FILES_TOO_MANY_NODES);
        return;
    }
    dfs_files_burst_keep(files, node);
    dfs_files_room_note(files, node, made->quota_size);
    open->base.other = folder;
    open->base.node = node;
    open->base.has_asked_acl = false;
    open->base.go = created_current;
    open->is_marked = made->is_new != 0 && made->state.is_reserved == 0 && open->access.writes;
    if (made->is_new != 0)
        dfs_files_lost_names_remove(&files->lost_names, &open->name);
    if (made->is_new != 0 && node->size_bytes == 0)
        dfs_files_folder_touch(folder, made->item.changed_ns);
    if (made->is_new != 0 && node->state.is_reserved != 0)
        node->is_exclusive = open->make.exclusive;
    if (made->is_new != 0 && !dfs_files_node_is_behind(node)) {
        open->has_created = node->size_bytes == 0;
        open->access.truncates = open->access.truncates && node->state.is_reserved != 0;
        if (may_open(open))
            opened(open, node, node->state.is_reserved != 0);
    } else if (dfs_files_node_is_behind(node)) {
        dfs_files_refresh(&open->base, FILES_REFRESH_CONTENT);
    } else {
        created_current(&open->base, DFS_OK, NULL);
    }
}

static void on_unnamed(struct files_call *call, const struct dfs_client_result *result)
{
    struct open *open = dfs_container_of(call, struct open, base.call);
    struct dfs_files *files = open->base.files;
    const struct dfs_m_made *made = result->message;

    dfs_files_session_check(files, open->base.session, result->status);
    if (dfs_files_session_repeats(&open->base, result->status)) {
        open->base.go(&open->base, DFS_OK, NULL);
        return;
    }
    if (result->status != DFS_OK || made->item.kind != DFS_KIND_FILE || open->base.session != files->session.id) {
        dfs_files_end_status(&open->base, result->status != DFS_OK ? result->status : DFS_SESSION_ENDED, result->words);
        return;
    }
    const struct files_sighting seen = {&made->item, &made->state, ++files->nodes.turn, open->base.asked_at};
    struct files_node *node = dfs_files_observe(files, &seen);

    if (node == NULL) {
        dfs_files_end_status(&open->base, DFS_UNAVAILABLE, FILES_TOO_MANY_NODES);
        return;
    }
    node->is_unnamed = node->is_scratch = true;
    open->base.other = node;
    open->access.truncates = false;
    if (may_open(open))
        opened(open, node, false);
}

static void reserve(struct files_request *request, enum dfs_status status, const char *words)
{
    struct open *open = dfs_container_of(request, struct open, base);
    struct dfs_files *files = request->files;
    struct files_address address;

    if (status == DFS_OK)
        status = dfs_files_address(files, open->name.parent, open->name.text, &address);
    if (status != DFS_OK) {
        dfs_files_end_status(request, status, words);
        return;
    }
    if (!may_open(open) || !dfs_files_session_admits(request))
        return;
    const struct dfs_m_create create = {.path = dfs_text_of(address.path),
                                        .session = dfs_files_request_stamp(request),
                                        .at = address.at,
                                        .sequence = ++files->session.sequence,
                                        .exclusive = open->make.exclusive,
                                        .umasked = dfs_files_umasked(&open->make),
                                        .is_unnamed = open->make.is_unnamed,
                                        .publishes = dfs_files_mode_publishes(files) && !open->make.is_unnamed,
                                        .is_unfinished = open->access.writes,
                                        .durability = (uint8_t)files->config.durability,
                                        .attributes = dfs_files_attributes_new(open->name.parent, &open->make, false)};

    struct files_change change = {.code = DFS_CLIENT_CREATE, .message = &create, .name = &open->name};

    if (create.is_unnamed != 0) {
        if (dfs_files_barrier_for(request, open->name.parent))
            dfs_files_call_start(&files->adapter, &request->call, DFS_CLIENT_CREATE, &create, on_unnamed);
        return;
    }
    if (!dfs_files_change_route(request, &change))
        return;
    open->name.parent->lease.creating++;
    dfs_files_change_start(request, &change, on_reserved);
}

/* Without reservations, the file exists only here until its first commit. */
static void create_here(struct open *open)
{
    struct dfs_files *files = open->base.files;
    const struct dfs_w_attributes attributes = dfs_files_attributes_new(open->name.parent, &open->make, false);
    struct files_node *node = dfs_files_node_new(&files->nodes, DFS_KIND_FILE);

    if (node == NULL) {
        dfs_files_end_status(&open->base, DFS_UNAVAILABLE, FILES_TOO_MANY_NODES);
        return;
    }
    open->base.other = dfs_files_node_use(node);
    node->is_exclusive = open->make.exclusive;
    node->attributes.modified_ns = files->clock.wall;
    dfs_files_node_place(&files->nodes, node, &open->name);
    dfs_files_dirty_set(dfs_files_dirty_of(files, node), DFS_SETS_MODE | DFS_SETS_UID | DFS_SETS_GID, &attributes);
    node->dirty->dated_change = node->dirty->change;
    if (open->access.truncates) /* it is not mixed with a file that another program creates meanwhile */
        dfs_files_origin_on_create(node->dirty, true);
    open->access.truncates = false;
    opened(open, node, true);
}

static void on_looked_for(struct files_call *call, const struct dfs_client_result *result)
{
    struct open *open = dfs_container_of(call, struct open, base.call);
    const struct files_node *known = dfs_files_node_at(&open->base.files->nodes, &open->name);

    if (result->status == DFS_OK || dfs_files_by_path_claims_name(known))
        dfs_files_end_status(&open->base, DFS_EXISTS, NULL);
    else if (result->status != DFS_NOT_FOUND)
        dfs_files_end_status(&open->base, result->status, result->words);
    else if (may_open(open))
        create_here(open);
}

static void look_for(struct open *open)
{
    struct files_address address;
    const enum dfs_status status = dfs_files_address(open->base.files, open->name.parent, open->name.text, &address);

    if (status == DFS_OK)
        dfs_files_call_start(&open->base.files->adapter, &open->base.call, DFS_CLIENT_LOOK,
                             &(struct dfs_m_look){.path = dfs_text_of(address.path)}, on_looked_for);
    else
        dfs_files_end_status(&open->base, status, NULL);
}

void dfs_files_on_create(struct dfs_files *files, uint64_t id, const struct dfs_files_make *wanted)
{
    struct files_name name;

    if (wanted->is_unnamed && !dfs_files_holds_leases(files)) {
        dfs_files_answer_status(files, id, DFS_REFUSED, "only a mount can create a file without a name");
        return;
    }
    if (!dfs_files_name_of_new(files, id, wanted->parent, wanted->is_unnamed ? UNNAMED : wanted->name, &name))
        return;
    struct open *open = dfs_files_request_new(files, id, DFS_FILES_CREATE, sizeof *open);

    open->base.node = dfs_files_node_use(name.parent);
    open->base.go = reserve;
    open->access = wanted->access;
    open->name = name;
    open->make = *wanted;
    open->make.name = open->make.target = NULL; /* they belong to the caller */
    if (dfs_files_holds_leases(files))
        reserve(&open->base, DFS_OK, NULL);
    else
        look_for(open);
}

/* FLUSH, SYNC, RELEASE --------------------------------------------------------------------------------------------------------- */

/* A file reports its own loss, and a directory any failure that is new to this handle or lies within it. */
static bool reports_queue(struct files_request *request)
{
    struct files_queue *queue = &request->files->queue;
    struct files_handle *handle = request->handle;

    if (handle->node->kind != DFS_KIND_FOLDER) {
        const bool is_lost = handle->node->is_lost;

        handle->node->is_lost &= handle->node->state.is_reserved != 0;
        return is_lost;
    }
    const struct files_nodes *nodes = &request->files->nodes;
    const bool is_new = handle->errors_seen != queue->errors;
    char path[DFS_PATH_BYTES_MAX + 1] = "";
    const bool is_within =
        dfs_files_losses_exist(&queue->losses) &&
        (handle->node == nodes->root || dfs_files_path_of(nodes, handle->node, "", path) == DFS_OK) &&
        dfs_files_losses_settle(&queue->losses, path);

    handle->errors_seen = queue->reported = queue->errors;
    return is_new || is_within;
}

static void flushed(struct files_request *request, enum dfs_status status, const char *words)
{
    if (status == DFS_OK && !dfs_files_sibling_pages_are_valid(request))
        return;
    if (status == DFS_OK && request->code == DFS_FILES_FLUSH && request->handle->access.writes &&
        !dfs_files_compaction_admits_close(request, request->handle->node))
        return;
    if (status == DFS_OK && request->handle->access.writes && !dfs_files_finish_admits(request))
        return;
    const enum dfs_status error = dfs_files_handle_take_error(request->handle);

    request->handle->has_committed |= status == DFS_OK && request->handle->change != 0;
    if (status == DFS_OK || request->code == DFS_FILES_FLUSH)
        request->handle->has_failed_close = status != DFS_OK;

    if (status == DFS_OK && error != DFS_OK)
        dfs_files_end_status(request, error, "earlier writes to this file were lost; see the mount's log");
    else if (status == DFS_OK && request->code == DFS_FILES_SYNC && request->id != 0 && reports_queue(request))
        dfs_files_end_status(request, request->files->queue.error, FILES_BEHIND_FAILED);
    else
        dfs_files_end_status(request, status, words);
}

static void streamed(struct files_request *request, enum dfs_status status, const char *words)
{
    if (status != DFS_OK || dfs_files_barrier(request))
        flushed(request, status, words);
}

static void flush_go(struct files_request *request, enum dfs_status status, const char *words);

static void close_later(struct files_request *request, struct files_node *node)
{
    request->go = flush_go;
    if (!dfs_files_queue_admits(request))
        return;
    dfs_files_close_later(request->files, node, request->handle);
    request->go = flushed;
    flushed(request, DFS_OK, NULL);
}

static void flush_go(struct files_request *request, enum dfs_status status, const char *words)
{
    struct dfs_files *files = request->files;
    const struct files_handle *handle = request->handle;
    struct files_node *node = handle->target != NULL ? handle->target : handle->node;
    const bool is_sync = request->code == DFS_FILES_SYNC;
    /* The new content of an existing file may refer to queued files, or replace their originals. */
    const bool edits = node->state.is_reserved == 0 && node->dirty != NULL && handle->change > node->dirty->committed;
    const bool drains = status == DFS_OK && (is_sync || edits);
    /* A stream ends first, because the queue may be waiting for its upload slot. */
    const bool streams = node->dirty != NULL && node->dirty->phase == FILES_DIRTY_STREAMING;

    if (drains && !streams && !dfs_files_barrier(request))
        return;
    request->go = drains && streams ? streamed : flushed;
    if (status == DFS_OK && is_sync && node->kind == DFS_KIND_FILE && !dfs_files_is_durable(files, node))
        (void)dfs_files_dirty_of(files, node); /* data servers may have it in memory only, so it is stored again */
    struct files_dirty *dirty = node->dirty;

    /* A handle that has changed nothing does not commit what another one is writing. */
    if (status != DFS_OK || dirty == NULL || handle->is_broken ||
        (!is_sync && (handle->change <= dirty->committed || node->is_scratch || node->is_closing)))
        flushed(request, status, words);
    else if (!is_sync && dfs_files_close_can_wait(files, node))
        close_later(request, node);
    else
        dfs_files_commit(dirty, request, is_sync ? dirty->change : handle->change, is_sync);
}

static bool is_same_process(const struct dfs_files_processes *processes, uint32_t pid, uint32_t other)
{
    struct dfs_files_process one;
    struct dfs_files_process two;

    return pid == other || (processes->examine(processes->ctx, pid, 0, &one) &&
                            processes->examine(processes->ctx, other, 0, &two) && one.id == two.id);
}

/* The kernel reports the close of every copy of a descriptor. A shell closes one before its command writes, and a child
 * closes those that it has inherited. Looking at the opener is too slow for each ordinary close. */
static bool closes_only_a_copy(const struct files_request *request)
{
    const struct dfs_files_processes *processes = &request->files->config.processes;
    const struct files_handle *handle = request->handle;

    if (!handle->is_unfinished || processes->has_open == NULL)
        return false;
    if (handle->pid == 0 && request->pid != 0) /* a handover has lost the opener, so only the release can tell */
        return true;
    if (dfs_files_visible_size(handle->node) > 0 && is_same_process(processes, handle->pid, request->pid))
        return false;
    return processes->has_open(processes->ctx, handle->pid, handle->node->entry);
}

void dfs_files_on_flush(struct dfs_files *files, uint64_t id, uint32_t code, const struct dfs_files_handle *wanted)
{
    struct files_handle *handle = dfs_files_handle_of(files, id, wanted->handle);

    if (handle == NULL)
        return;
    struct files_request *request = dfs_files_request_new(files, id, code, sizeof *request);

    dfs_files_request_handle(request, handle);
    dfs_files_write_is_complete(handle);
    if (code == DFS_FILES_SYNC || !closes_only_a_copy(request))
        dfs_files_unfinished_end(files, handle);
    request->go = flush_go;
    if (code == DFS_FILES_FLUSH) {
        dfs_files_unlock_owner(request, wanted->owner);
        return;
    }
    dfs_files_burst_end(files);
    flush_go(request, DFS_OK, NULL);
}

/* Any descriptor of the file may be the one through which its program relies on the lock. */
static void lift_fences(struct dfs_files *files, uint64_t entry)
{
    dfs_list_each(at, &files->handles_all)
    {
        const struct files_handle *other = dfs_container_of(at, struct files_handle, link);

        if (other->is_fenced && other->node->entry == entry)
            return;
    }
    dfs_files_pages_discard_all(files, &files->fences); /* nothing has stopped stores into mapped pages */
    dfs_files_fences_lift(&files->fences, entry);
    files->lost_names.until = files->clock.now + FILES_LOST_NAMES_KEEP_NS;
}

/* A fenced user's bytes stay in the kernel's pages, where another user's next store would write them back. */
static void drop_refused_pages(struct dfs_files *files, const struct files_handle *handle)
{
    struct files_node *node = handle->node;

    if (!handle->access.writes || !dfs_files_pages_may_be_modified(files, node) ||
        !dfs_files_fences_stop(&files->fences, &files->config.processes, dfs_files_handle_opener(handle), node->entry))
        return;
    if (node->handles - node->viewers > 1)
        dfs_files_pages_discard(files, node, &files->fences);
    else
        dfs_files_pages_stale(files, node);
}

/* The kernel writes a handle's pages back before it releases the handle. */
static void recount_openers(struct dfs_files *files, struct files_node *node)
{
    if (node->handles == node->viewers)
        node->openers.count = 0;
    if (node->openers.count <= 1)
        return;
    node->openers.count = 0;
    dfs_list_each(at, &files->handles_all)
    {
        const struct files_handle *other = dfs_container_of(at, struct files_handle, link);

        if (other->node == node && other->access.writes)
            dfs_files_users_add(&node->openers, dfs_files_handle_opener(other));
    }
}

void dfs_files_on_release(struct dfs_files *files, const struct dfs_files_handle *wanted)
{
    struct files_handle *handle = dfs_map_remove(&files->handles, &wanted->handle);

    if (handle == NULL)
        return;
    struct files_node *const nodes[] = {handle->node, handle->target};

    dfs_list_remove(&handle->link);
    dfs_list_push(&files->released, &handle->link);
    dfs_files_write_is_complete(handle);
    if (handle->has_failed_close && dfs_files_has_kernel(files))
        dfs_files_retract(handle);
    dfs_files_unlock_handle(files, handle);
    for (size_t i = 0; i < 2; i++) {
        if (nodes[i] != NULL && nodes[i]->dirty != NULL)
            dfs_files_dirty_due(nodes[i]->dirty);
    }
    drop_refused_pages(files, handle);
    dfs_files_writers_close(files, handle);
    dfs_files_unfinished_end(files, handle);
    handle->node->handles--;
    if (handle->node->kind == DFS_KIND_FILE)
        dfs_files_handle_count(handle, false);
    if (handle->access.writes)
        recount_openers(files, handle->node);
    if (handle->node->handles == 0)
        dfs_files_current_for_nobody(files, handle->node);
    if (handle->is_fenced)
        lift_fences(files, handle->node->entry);
    handle->is_released = true;
    dfs_files_handle_target(files, handle, NULL);
}

void dfs_files_released_free(struct dfs_files *files)
{
    dfs_list_each(at, &files->released)
    {
        struct files_handle *handle = dfs_container_of(at, struct files_handle, link);

        if (handle->uses > 0)
            continue;
        dfs_list_remove(&handle->link);
        dfs_files_reader_free(handle->reader);
        dfs_free(handle->spans);
        dfs_files_listing_free(handle->listing);
        dfs_files_node_leave(&files->nodes, handle->node);
        dfs_free(handle);
    }
}

void dfs_files_handles_release(struct dfs_files *files)
{
    struct dfs_list *at;

    while ((at = dfs_list_first(&files->handles_all)) != NULL) {
        const struct dfs_files_handle each = {.handle = dfs_container_of(at, struct files_handle, link)->number};

        dfs_files_on_release(files, &each);
    }
}
