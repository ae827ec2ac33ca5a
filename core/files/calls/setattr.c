#include "core/files/calls/setattr.h"

#include "core/base/minmax.h"
#include "core/env/marks.h"
#include "core/files/behind/behind.h"
#include "core/files/cache/dircache.h"
#include "core/files/cache/refresh.h"
#include "core/files/cache/session.h"
#include "core/files/calls/current.h"
#include "core/files/calls/lookup.h"
#include "core/files/calls/write.h"
#include "core/files/commit/failure.h"
#include "core/files/commit/private/stream.h"
#include "core/files/commit/writeback.h"
#include "core/files/dirty/pages.h"
#include "core/files/state/barrier.h"
#include "core/files/state/mode.h"
#include "core/files/state/unfinished.h"
#include "core/wire/acl.h"

struct set {
    struct files_request base; /* other: the directory while the server is asked, or as in current.h */
    struct dfs_files_set wanted;
    struct files_node *edited; /* while its truncation is committed, the request counts as a writer of it; or NULL */
    uint64_t last_change;      /* the truncation, if it may be discarded with all changes before it; or 0 */
    bool has_committed_others; /* it has tried to commit the file's earlier changes */
    uint32_t mode_before;      /* of a chmod that is committed with them */
};

static void set_end(struct files_request *request, enum dfs_status status, const char *words)
{
    struct set *set = dfs_container_of(request, struct set, base);
    struct files_node *edited = set->edited;

    if (edited != NULL && status == DFS_OK && !dfs_files_sibling_pages_are_valid(request))
        return;
    if (edited != NULL) {
        /* Otherwise another writer's close would commit a truncation that has failed. */
        if (status != DFS_OK && edited->dirty != NULL && edited->dirty->change == set->last_change)
            dfs_files_discard(edited->dirty, status, words);
        edited->writers--;
        if (edited->dirty != NULL)
            dfs_files_dirty_due(edited->dirty);
    }
    if (status == DFS_OK)
        dfs_files_end_node(request, request->node, false);
    else
        dfs_files_end_status(request, status == DFS_NOT_FOUND ? DFS_PRECONDITION_FAILED : status, words);
}

/* Such a change cuts nothing off, not even what another host writes before the commit. */
static bool extends(const struct set *set, const struct files_node *node)
{
    const uint64_t size_bytes = dfs_files_visible_size(node);

    return set->wanted.size_bytes > size_bytes ||
           (set->wanted.size_bytes == size_bytes && size_bytes > 0 && !set->wanted.only_extends);
}

/* Returns whether bytes of the base version are dropped. */
static bool change_content(const struct set *set, struct files_dirty *dirty)
{
    const struct dfs_files_set *wanted = &set->wanted;
    const uint64_t base_bytes = dirty->base_bytes;

    if (extends(set, dirty->node)) {
        dfs_files_stream_before_hole(dirty, wanted->size_bytes);
        dfs_files_dirty_extend(dirty, wanted->size_bytes);
    } else if (!wanted->only_extends) {
        dfs_files_stream_before_change(dirty, wanted->size_bytes, UINT64_MAX);
        dfs_files_dirty_truncate(dirty, wanted->size_bytes);
        return wanted->size_bytes < base_bytes;
    }
    const uint64_t to = dfs_min(wanted->zeros.to, dirty->size_bytes);

    if (wanted->zeros.from >= to)
        return false;
    dfs_files_stream_before_change(dirty, wanted->zeros.from, wanted->zeros.to);
    dfs_files_stream_before_hole(dirty, UINT64_MAX);
    dfs_files_dirty_zero(dirty, wanted->zeros.from, to);
    return wanted->zeros.from < base_bytes;
}

static void truncate_node(struct set *set);

/* A failed truncation can only be discarded with all other changes. One that shortens the file may make them fit. */
static void others_committed(struct files_request *request, enum dfs_status status, const char *words)
{
    struct set *set = dfs_container_of(request, struct set, base);
    const bool may_help = (status == DFS_QUOTA_EXCEEDED || status == DFS_NO_SPACE) && !set->wanted.only_extends &&
                          !extends(set, request->other != NULL ? request->other : request->node);

    if (status == DFS_OK || may_help)
        truncate_node(set);
    else
        set_end(request, status, words);
}

/* Returns whether the truncation can be applied now. `commits`: at once, and not with the handle's writes. */
static bool is_ready(struct set *set, struct files_dirty *dirty, bool commits)
{
    if ((extends(set, dirty->node) || set->wanted.zeros.to > 0) &&
        !dfs_files_dirty_fits(dirty, set->wanted.size_bytes)) {
        set_end(&set->base, DFS_TOO_LARGE, "the file would be too large, or have too many extents");
        return false;
    }
    if (commits && dfs_files_runs_always(dirty->files) && dfs_files_has_changes(dirty->node) &&
        !set->has_committed_others) {
        set->has_committed_others = true;
        set->base.go = others_committed;
        dfs_files_commit(dirty, &set->base, dirty->change, false);
        return false;
    }
    return set->wanted.zeros.to == 0 || dfs_files_writeback_admits(dirty, &set->base, FILES_EDITS_AT_OFFSETS);
}

static void truncate_go(struct files_request *request, enum dfs_status status, const char *words)
{
    if (status == DFS_OK)
        truncate_node(dfs_container_of(request, struct set, base));
    else
        set_end(request, status, words);
}

/* The request's handle if it writes the request's node, or NULL. */
static struct files_handle *writer_of(const struct set *set)
{
    struct files_handle *handle = dfs_files_handle_find(set->base.files, set->wanted.handle);

    return handle != NULL && handle->access.writes && handle->node == set->base.node ? handle : NULL;
}

/* Whether a truncation of `node` is committed before the call returns. Otherwise the handle's close commits it. */
static bool commits_at_once(const struct set *set, const struct files_handle *handle, const struct files_node *node)
{
    const struct dfs_files *files = set->base.files;

    return handle == NULL || handle->target != node || node != set->base.node || dfs_files_commits_at_once(files, node);
}

/* Returns the node that has the file's current content. NULL: the request waits, or has ended. */
static struct files_node *node_to_truncate(struct set *set, const struct files_handle *handle)
{
    if ((set->base.node->is_closing || set->base.node->state.is_reserved == 0) && !dfs_files_barrier(&set->base))
        return NULL;
    const bool is_fenced = dfs_files_request_is_fenced(&set->base);

    if (is_fenced || (handle != NULL && handle->is_broken)) {
        set_end(&set->base, DFS_SESSION_ENDED, is_fenced ? dfs_files_fenced_words : NULL);
        return NULL;
    }
    if (dfs_files_request_is_abandoned(&set->base)) {
        set_end(&set->base, DFS_ABORTED, NULL);
        return NULL;
    }
    struct files_node *node = dfs_files_current_for_change(&set->base);

    if (node == NULL || node == set->base.node || node == set->base.other)
        return node;
    dfs_files_refresh(&set->base, FILES_REFRESH_PRIMARY); /* the primary node's size may be stale */
    return NULL;
}

static void apply_truncation(const struct set *set, struct files_handle *handle, struct files_dirty *dirty)
{
    dfs_files_dirty_note_authors(dirty, dfs_files_request_user(&set->base));
    if (handle != NULL && set->wanted.size_bytes == 0 && !set->wanted.only_extends)
        dfs_files_unfinished_begin(dirty->files, handle, false);
    if (change_content(set, dirty) && (handle == NULL || !handle->has_overwritten))
        dirty->edits.keeps_previous = true;
    if (set->base.uid != 0)
        dfs_files_clear_set_id(dirty);
    if ((set->wanted.sets & DFS_SETS_ALL) != 0)
        dfs_files_dirty_set(dirty, set->wanted.sets, &set->wanted.attributes);
    if (handle != NULL)
        handle->has_overwritten = handle->has_overwritten || dirty->edits.keeps_previous;
}

static void apply_and_commit(struct set *set, struct files_handle *handle, struct files_dirty *dirty)
{
    struct dfs_files *files = set->base.files;
    struct files_node *node = dirty->node;
    const bool is_alone = dfs_files_runs_always(files) || !dfs_files_has_changes(node);

    apply_truncation(set, handle, dirty);
    if (node != set->base.node) {
        DFS_ASSERT(node == set->base.other);
        dfs_files_pages_stale(files, node);
    }
    set->edited = node;
    set->last_change = is_alone ? dirty->change : 0;
    node->writers++;
    set->base.go = set_end;
    dfs_files_commit(dirty, &set->base, dirty->change, false);
}

static void truncate_node(struct set *set)
{
    struct files_handle *handle = writer_of(set);

    set->base.go = truncate_go;
    struct files_node *node = node_to_truncate(set, handle);

    if (node == NULL)
        return;
    struct files_dirty *dirty = dfs_files_dirty_of(set->base.files, node);
    const bool commits = commits_at_once(set, handle, node);

    if (!is_ready(set, dirty, commits))
        return;
    if (commits) {
        apply_and_commit(set, handle, dirty);
        return;
    }
    apply_truncation(set, handle, dirty);
    handle->change = dirty->change;
    set_end(&set->base, DFS_OK, NULL);
}

/* The appends of a frozen handle wait in another node, and would otherwise land after its truncation. Commits them;
 * false: there are none. */
static bool waits_for_appends(struct set *set)
{
    const struct files_handle *handle = dfs_files_handle_find(set->base.files, set->wanted.handle);
    const struct files_node *target = handle != NULL ? handle->target : NULL;
    struct files_dirty *dirty = target != NULL && target != set->base.node ? target->dirty : NULL;

    if (dirty == NULL || handle->change <= dirty->committed)
        return false;
    DFS_MARK(&set->base.files->adapter.env, MOUNT_TRUNCATION_AWAITS_APPENDS);
    dfs_files_commit(dirty, &set->base, handle->change, false);
    return true;
}

static void refreshed(struct files_request *request, enum dfs_status status, const char *words)
{
    struct set *set = dfs_container_of(request, struct set, base);

    if (status != DFS_OK)
        set_end(request, status, words);
    else if (!waits_for_appends(set)) /* the refresh may have frozen the handle */
        truncate_node(set);
}

/* The known size may be stale: ftruncate may have to cut the file after all, and fallocate to extend it. */
static void appends_committed(struct files_request *request, enum dfs_status status, const char *words)
{
    const struct set *set = dfs_container_of(request, struct set, base);
    const struct files_node *node = request->node;
    const bool is_private = node->is_frozen || (node->dirty != NULL && dfs_files_dirty_overrides(node->dirty));
    const bool needs_size = set->wanted.only_extends ? !extends(set, node) : extends(set, node);

    request->go = refreshed;
    if (status == DFS_OK && dfs_files_merges_edits(request->files) && !is_private && needs_size)
        dfs_files_refresh(request, FILES_REFRESH_CONTENT);
    else
        refreshed(request, status, words);
}

static void truncate_after_appends(struct set *set)
{
    set->base.go = appends_committed;
    if (!waits_for_appends(set))
        appends_committed(&set->base, DFS_OK, NULL);
}

static void set_there(struct files_call *call, const struct dfs_client_result *result)
{
    struct set *set = dfs_container_of(call, struct set, base.call);
    struct dfs_files *files = set->base.files;
    struct files_node *node = set->base.node;

    dfs_files_session_check(files, set->base.session, result->status);
    dfs_files_dircache_end_change(files, set->base.other, result->number == DFS_MSG_MADE);
    if (dfs_files_session_repeats(&set->base, result->status)) {
        dfs_files_node_leave(&files->nodes, set->base.other);
        set->base.other = NULL;
        set->base.go(&set->base, DFS_OK, NULL);
        return;
    }
    if (result->status == DFS_OK) {
        const struct dfs_m_made *made = result->message;
        const struct files_sighting seen = {&made->item, &made->state, ++files->nodes.turn, files->clock.now};

        /* A write since then has a newer time. */
        if (!dfs_files_has_changes(node) || set->base.change == node->dirty->change)
            dfs_files_attributes_take(&node->attributes, set->wanted.sets, &set->wanted.attributes);
        node->turn = seen.turn;
        if (made->item.entry == node->entry)
            dfs_files_node_leave(&files->nodes, dfs_files_observe(files, &seen));
        else
            node->cache = 0;
    }
    set_end(&set->base, result->status, result->words);
}

/* Set-ID bits are meant for the content that has been written so far, so that content is committed first. Repeating the
 * chmod in its commit would undo another host's chmod or chown. */
static bool commit_would_undo_chmod(const struct set *set)
{
    const struct files_node *node = set->base.node;
    const uint32_t mode = set->wanted.attributes.mode;

    return (set->wanted.sets & DFS_SETS_MODE) != 0 && dfs_mode_without_set_id(mode) != mode &&
           dfs_files_will_clear_set_id(node) && node->state.is_reserved == 0;
}

/* Whether the server would only store the new values: no set-ID bit, capability or ACL depends on them. */
static bool is_plain(const struct dfs_files *files, const struct files_node *node, uint32_t new_mode)
{
    return dfs_files_dircache_left(files, node) > 0 && (node->dirty->edits.sets & ~DFS_SETS_MODIFIED) == 0 &&
           dfs_mode_without_set_id(new_mode) == new_mode && node->state.has_xattrs == 0;
}

/* tar and cp -p set the owner that a new file has already. Its commit will set the ctime. */
static bool changes_nothing(const struct dfs_files *files, const struct files_node *node,
                            const struct dfs_m_set_attributes *there)
{
    struct dfs_w_attributes after = node->attributes;

    dfs_files_attributes_take(&after, there->sets, &there->attributes);
    return is_plain(files, node, after.mode) && after.mode == node->attributes.mode &&
           after.uid == node->attributes.uid && after.gid == node->attributes.gid;
}

/* tar writes a new file, sets its time and mode, and closes it. One commit can serve both of the last two calls. */
static bool finishes_new_file(const struct set *set)
{
    const struct files_node *node = set->base.node;

    return dfs_files_mode_publishes(set->base.files) && dfs_files_has_changes(node) && node->size_bytes == 0 &&
           node->dirty->dated_change == 0 && !set->has_committed_others &&
           is_plain(set->base.files, node, set->wanted.attributes.mode);
}

static void set_go(struct files_request *request, enum dfs_status status, const char *words);

/* A chmod does not fail because the content was refused. It is then sent alone, and no retry may repeat it. */
static void mode_committed(struct files_request *request, enum dfs_status status, const char *words)
{
    struct files_node *node = request->node;

    if (status == DFS_OK) {
        set_end(request, status, words);
        return;
    }
    if (node->dirty != NULL)
        node->dirty->edits.sets &= ~DFS_SETS_MODE;
    node->attributes.mode = dfs_container_of(request, struct set, base)->mode_before;
    node->cache = 0;
    request->go = set_go;
    set_go(request, status == DFS_ABORTED ? status : DFS_OK, words);
}

static void commit_with_mode(struct set *set)
{
    struct files_dirty *dirty = set->base.node->dirty;

    set->has_committed_others = true;
    set->mode_before = dirty->node->attributes.mode;
    set->base.go = mode_committed;
    dfs_files_dirty_set(dirty, DFS_SETS_MODE, &set->wanted.attributes);
    dfs_files_commit(dirty, &set->base, dirty->change, false);
}

static void set_go(struct files_request *request, enum dfs_status status, const char *words)
{
    struct set *set = dfs_container_of(request, struct set, base);
    struct dfs_files *files = request->files;
    struct files_node *node = request->node;
    struct dfs_m_set_attributes there = {.kind = node->kind == DFS_KIND_FOLDER ? DFS_KIND_FOLDER : DFS_KIND_FILE,
                                         .sets = set->wanted.sets & DFS_SETS_ALL,
                                         .attributes = set->wanted.attributes};
    struct files_address address;

    if (status == DFS_OK)
        status = dfs_files_address(files, node, "", &address);
    if (status != DFS_OK) {
        set_end(request, status, words);
        return;
    }
    if (!dfs_files_session_admits(request))
        return;
    if (node->dirty != NULL && node->dirty->phase == FILES_DIRTY_UPLOADING) { /* its commit would undo them */
        dfs_list_push(&node->dirty->idle, &request->waits);
        return;
    }
    if (node->dirty != NULL && commit_would_undo_chmod(set) && !set->has_committed_others) {
        set->has_committed_others = true;
        dfs_files_commit(node->dirty, request, node->dirty->change, false);
        return;
    }
    if (dfs_files_has_changes(node)) {
        /* The time belongs to the content that is being written, and so does all else until the first commit. */
        const uint32_t later =
            node->state.is_reserved != 0 ? DFS_SETS_ALL : node->dirty->edits.sets | DFS_SETS_MODIFIED;

        dfs_files_dirty_note_authors(node->dirty, dfs_files_request_user(request));
        dfs_files_dirty_set(node->dirty, there.sets & later, &there.attributes);
        request->change = node->dirty->change;
        there.sets &= node->state.is_reserved != 0 || changes_nothing(files, node, &there) ? 0 : ~DFS_SETS_MODIFIED;
    }
    if (there.sets == 0 && (dfs_files_has_changes(node) || !dfs_files_has_kernel(files))) { /* or it sets the ctime */
        set_end(request, DFS_OK, NULL);
        return;
    }
    if (there.sets == DFS_SETS_MODE && finishes_new_file(set)) {
        commit_with_mode(set);
        return;
    }
    there.path = dfs_text_of(address.path);
    there.at = address.at;
    there.session = dfs_files_request_stamp(request);
    struct files_change change = {.code = DFS_CLIENT_SET_ATTRIBUTES, .message = &there, .node = node};

    if (!dfs_files_change_route(request, &change))
        return;
    request->other = node->is_named ? dfs_files_node_use(node->parent) : NULL;
    dfs_files_dircache_begin_change(request->other);
    dfs_files_change_start(request, &change, set_there);
}

bool dfs_files_is_outside_group(const struct dfs_files *files, const struct files_node *node, const uint32_t *groups,
                                size_t groups_count)
{
    struct dfs_files_attributes attributes;

    dfs_files_attributes(files, node, &attributes);
    for (size_t i = 0; i < groups_count; i++) {
        if (groups[i] == attributes.gid)
            return false;
    }
    return true;
}

/* FUSE clears set-group-ID only if the group may execute the file. */
static void clear_set_group(const struct dfs_files *files, const struct files_node *node, struct dfs_files_set *wanted)
{
    const uint32_t mode = (wanted->sets & DFS_SETS_MODE) != 0 ? wanted->attributes.mode : node->attributes.mode;

    if (wanted->groups != NULL && node->kind == DFS_KIND_FILE && (mode & DFS_MODE_SET_GROUP) != 0 &&
        dfs_files_is_outside_group(files, node, wanted->groups, wanted->groups_count)) {
        wanted->sets |= DFS_SETS_MODE;
        wanted->attributes.mode = mode & ~DFS_MODE_SET_GROUP;
    }
    wanted->groups = NULL; /* the caller frees them */
}

void dfs_files_on_set_attributes(struct dfs_files *files, uint64_t id, const struct dfs_files_set *wanted)
{
    struct files_node *node = dfs_files_node_of(files, id, wanted->node);
    const bool truncates = (wanted->sets & DFS_FILES_SETS_SIZE) != 0;

    if (node == NULL)
        return;
    if (truncates && node->kind != DFS_KIND_FILE) {
        dfs_files_answer_status(files, id, node->kind == DFS_KIND_FOLDER ? DFS_IS_A_FOLDER : DFS_BAD_REQUEST, NULL);
        return;
    }
    struct set *set = dfs_files_request_new(files, id, DFS_FILES_SET_ATTRIBUTES, sizeof *set);

    set->base.node = dfs_files_node_use(node);
    set->base.go = set_go;
    set->wanted = *wanted;
    clear_set_group(files, node, &set->wanted);
    if (truncates)
        truncate_after_appends(set);
    else
        set_go(&set->base, DFS_OK, NULL);
}
