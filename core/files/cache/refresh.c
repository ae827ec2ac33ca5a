#include "core/files/cache/refresh.h"

#include "core/base/minmax.h"
#include "core/env/marks.h"
#include "core/env/trace.h"
#include "core/files/cache/dircache.h"
#include "core/files/dirty/by_path.h"
#include "core/files/dirty/fill.h"
#include "core/files/dirty/origin.h"
#include "core/files/dirty/pages.h"
#include "core/files/state/barrier.h"
#include "core/files/state/mode.h"

#include <stdio.h>
#include <string.h>

#define OTHER_FILE_WORDS \
    "cannot save the changes: another file has taken the place of the open one; open it again, or truncate it to " \
    "replace that file"

/* The first commit replaces such a ctime with its own, even an earlier one (core/meta/content/dates.c). */
static bool is_provisional(const struct files_sighting *seen)
{
    return seen->state->is_reserved != 0 && seen->item->changed_ns <= seen->item->attributes.modified_ns;
}

/* Takes the item, but keeps the attributes that have yet to be committed. */
static void take(struct files_node *node, const struct files_sighting *seen)
{
    const struct dfs_w_attributes own = node->attributes;
    const uint64_t changed_ns = node->changed_ns;

    dfs_files_node_take(node, seen->item, seen->state);
    node->turn = seen->turn > node->turn ? seen->turn : node->turn;
    node->seen_at = seen->asked_at;
    node->overridden = 0;
    node->must_follow = false;
    if (node->unready > 0) /* the server does not have them yet */
        node->attributes = own;
    if (node->queued > 0)
        node->changed_ns = dfs_max(node->changed_ns, changed_ns);
    if (!dfs_files_has_changes(node))
        return;
    /* A commit in flight has taken its attributes along. */
    dfs_files_attributes_take(&node->attributes, node->dirty->upload != NULL ? DFS_SETS_ALL : node->dirty->edits.sets,
                              &own);
    node->changed_ns = is_provisional(seen) ? changed_ns : dfs_max(changed_ns, node->changed_ns);
}

/* The content is the same. The reply to a lock has no attributes, so the kernel must drop those that have changed. */
static void take_attributes(struct dfs_files *files, struct files_node *node, const struct files_sighting *seen)
{
    const struct dfs_w_attributes before = node->attributes;
    const struct dfs_w_attributes *after = &node->attributes;
    const bool was_removed = node->state.is_removed != 0;
    const uint16_t other_names = node->state.other_names;

    take(node, seen);
    if (node->handles > 0 && (was_removed != (node->state.is_removed != 0) || other_names != node->state.other_names ||
                              before.mode != after->mode || before.uid != after->uid || before.gid != after->gid ||
                              before.modified_ns != after->modified_ns))
        dfs_files_pages_stale_attributes(files, node);
}

/* Applies the uncommitted edits to the node's new version. */
static void rebase(struct files_dirty *dirty)
{
    const struct files_node *node = dirty->node;

    dfs_files_fills_drop(dirty);
    dfs_files_dirty_rebase(dirty, &node->file, node->size_bytes, true);
    /* It was only created, and another host has committed it first. */
    if (!dfs_files_edits_have_offsets(&dirty->edits) && dirty->edits.append_from == dirty->size_bytes &&
        (dirty->edits.sets & ~DFS_SETS_MODIFIED) == 0) {
        dirty->committed = dirty->change;
        dirty->edits.sets = 0;
    }
}

static bool may_change_base(const struct files_dirty *dirty)
{
    return dirty->upload == NULL && !dfs_files_dirty_is_parked(dirty);
}

static void follow(struct dfs_files *files, struct files_node *node, const struct files_sighting *seen)
{
    const uint64_t size_before = dfs_files_visible_size(node);
    const struct dfs_id before = node->file;
    const bool is_plain_edit = !dfs_files_has_changes(node) && size_before == node->size_bytes &&
                               dfs_id_equal(dfs_files_base_of(node), &before) &&
                               seen->state->generation == node->state.generation;

    take(node, seen);
    node->newest_seen = 0;
    if (node->dirty != NULL)
        rebase(node->dirty);
    node->has_grown |= dfs_files_visible_size(node) > size_before;
    if (is_plain_edit)
        dfs_files_pages_stale_since(files, node, &before, size_before);
    else
        dfs_files_pages_stale(files, node);
    if (node->dirty != NULL)
        dfs_files_wake(&node->dirty->waiting, DFS_OK, NULL);
}

/* Whether the node must keep its content although the file has this other version. */
static bool must_freeze(const struct dfs_files *files, const struct files_node *node, const struct files_sighting *seen)
{
    const bool is_restored = seen->item->version < node->version; /* from an older backup */
    const bool has_old_bytes = (node->dirty != NULL ? node->dirty->base_bytes : node->size_bytes) > 0;

    if (!dfs_files_merges_edits(files) || is_restored)
        return true;
    if (node->is_unnamed) /* the version that LINK has published has the same content */
        return false;
    if (files->config.has_writeback_cache)
        return node->size_bytes > 0 || seen->item->size_bytes > 0;
    if (!dfs_files_mode_freezes(files, node->state.generation, seen->state->generation) || !has_old_bytes ||
        node->lockers > 0 || node->followers > 0 || node->must_follow)
        return false;
    if (node->dirty == NULL || !dfs_files_edits_have_offsets(&node->dirty->edits))
        return node->readers > 0;
    /* A writer should see its changes, so only viewers count. The changes then need a node without any. */
    const struct files_node *primary = dfs_files_node_primary(&files->nodes, node->entry);

    return node->viewers > 0 && (primary == node || (primary != NULL && primary->dirty == NULL));
}

/* Uncommitted changes belong to the file, not to its old content. */
static void move_changes(struct dfs_files *files, struct files_node *from, struct files_node *to)
{
    struct files_dirty *dirty = from->dirty;

    dfs_list_each(at, &files->handles_all)
    {
        struct files_handle *handle = dfs_container_of(at, struct files_handle, link);

        if (handle->target == from && (handle->access.appends || handle->change > dirty->committed))
            dfs_files_handle_target(files, handle, to);
    }
    dfs_files_attributes_take(&to->attributes, dirty->edits.sets | DFS_SETS_MODIFIED, &from->attributes);
    to->dirty = dirty;
    from->dirty = NULL;
    dirty->node = dfs_files_node_use(to);
    rebase(dirty);
    dfs_files_wake(&dirty->waiting, DFS_OK, NULL);
    dfs_files_pages_stale(files, from);
    dfs_files_node_leave(&files->nodes, from);
}

/* Returns the node that takes its place, with a use; NULL: there are too many. The caller has a use of `node`. */
static struct files_node *freeze(struct dfs_files *files, struct files_node *node, const struct files_sighting *seen)
{
    struct files_node *next = node->is_primary ? dfs_files_node_new(&files->nodes, node->kind)
                                               : dfs_files_node_primary(&files->nodes, node->entry);

    if (next == NULL)
        return NULL;
    (void)dfs_files_node_use(next);
    if (node->is_primary) {
        take(next, seen);
        dfs_files_node_promote(&files->nodes, next, node->entry);
    }
    dfs_files_node_unname(&files->nodes, node);
    node->newest_seen = 0;
    node->is_frozen = dfs_files_has_kernel(files);
    if (!node->is_frozen || !dfs_files_has_changes(node))
        return next;
    /* These changes cannot be applied to the other version: it is older, or the kernel has merged them into pages. */
    if (dfs_files_edits_have_offsets(&node->dirty->edits) &&
        (files->config.has_writeback_cache || seen->item->version < node->version))
        dfs_files_origin_replace(node->dirty);
    else if (next->dirty == NULL)
        move_changes(files, node, next);
    return next;
}

/* What does not depend on the version. */
static void take_entry_state(struct files_node *node, const struct dfs_w_state *state)
{
    node->state.other_names = state->other_names;
    dfs_files_node_take_xattrs(node, state);
}

static bool may_forget_truncation(const struct files_dirty *dirty)
{
    return dirty != NULL && dfs_files_dirty_is_announced(dirty) && dirty->upload == NULL &&
           !dfs_files_dirty_is_spilled(dirty);
}

/* Returns the node that shows the file from now on, with a use; NULL: there are too many. */
static struct files_node *update(struct dfs_files *files, struct files_node *node, const struct files_sighting *seen)
{
    const struct dfs_w_item *item = seen->item;
    struct files_dirty *dirty = node->dirty;

    (void)dfs_files_node_use(node);
    if (seen->turn < node->turn && item->version <= node->version)
        return node; /* the reply was overtaken */
    if (node->queued > 0 && files->queue.answering != node && (node->is_unborn || node->kind == DFS_KIND_FOLDER))
        return node; /* the server is behind */
    if (may_forget_truncation(dirty) &&
        seen->state->generation == dfs_generation_truncated(dirty->truncation.generation))
        dfs_files_origin_forget_truncation(dirty);
    if (node->kind == DFS_KIND_FOLDER) {
        take(node, seen);
    } else if (dfs_id_equal(&item->file, &node->file)) {
        take_attributes(files, node, seen);
    } else if (dirty != NULL && dirty->phase == FILES_DIRTY_UPLOADING) {
        node->newest_seen = item->version; /* it may be this very commit */
        take_entry_state(node, seen->state);
    } else if (dirty != NULL && dirty->upload == NULL && dfs_files_dirty_is_parked(dirty)) {
        node->newest_seen = item->version;
        take_entry_state(node, seen->state);
        dirty->spill.state = FILES_SPILL_RETURNING;
        dfs_files_dirty_due(dirty);
    } else if (dirty != NULL &&
               (dfs_files_origin_stays_whole(dirty, seen->state->generation) || dfs_files_dirty_overrides(dirty))) {
        node->overridden = item->version;
        node->state.is_removed = seen->state->is_removed;
        take_entry_state(node, seen->state);
    } else if (must_freeze(files, node, seen)) {
        struct files_node *next = freeze(files, node, seen);

        dfs_files_node_leave(&files->nodes, node);
        return next;
    } else {
        follow(files, node, seen);
    }
    return node;
}

static struct files_node *observe_new(struct dfs_files *files, const struct files_sighting *seen)
{
    struct files_node *node = dfs_files_node_new(&files->nodes, (enum dfs_kind)seen->item->kind);

    if (node == NULL)
        return NULL;
    take(node, seen);
    dfs_files_node_promote(&files->nodes, node, seen->item->entry);
    return dfs_files_node_use(node);
}

struct files_node *dfs_files_observe(struct dfs_files *files, const struct files_sighting *seen)
{
    struct files_node *node = dfs_files_node_primary(&files->nodes, seen->item->entry);

    return node != NULL ? update(files, node, seen) : observe_new(files, seen);
}

/* libdfs may have to commit by path, so each hard link has a node of its own. */
static struct files_node *observe_link(struct dfs_files *files, const struct files_name *name,
                                       const struct files_sighting *seen)
{
    struct files_node *node = dfs_files_node_at(&files->nodes, name);

    if (node == NULL || node->entry != seen->item->entry)
        return observe_new(files, seen);
    dfs_files_node_promote(&files->nodes, node, node->entry);
    return update(files, node, seen);
}

static void tag_if_current(struct dfs_files *files, struct files_node *node, const struct files_sighting *seen,
                           uint64_t tag)
{
    if (node->turn <= seen->turn)
        dfs_files_dircache_tag(files, node, dfs_id_equal(&node->file, &seen->item->file) ? tag : 0, seen->asked_at);
}

struct files_node *dfs_files_observe_at(struct dfs_files *files, const struct files_name *name,
                                        const struct files_sighting *seen, uint64_t tag)
{
    struct files_node *node = !dfs_files_names_entries(files) && seen->state->other_names > 0
                                  ? observe_link(files, name, seen)
                                  : dfs_files_observe(files, seen);

    if (node == NULL)
        return NULL;
    node->looked_at = files->clock.now;
    const struct files_node *there = dfs_files_node_at(&files->nodes, name);

    /* A name that this machine has changed since, or has seen change, must not go back. */
    if (there != node && (name->parent->lease.turn > seen->turn || (node->is_named && node->turn > seen->turn) ||
                          (there != NULL && there->turn > seen->turn)))
        return node;
    dfs_files_node_place(&files->nodes, node, name);
    tag_if_current(files, node, seen, tag);
    return node;
}

bool dfs_files_is_abandoned(const struct dfs_files *files, uint64_t entry, bool is_reserved)
{
    const struct files_node *node = is_reserved ? dfs_files_node_primary(&files->nodes, entry) : NULL;

    return is_reserved && (node == NULL || (node->state.is_reserved != 0 && !dfs_files_has_changes(node)));
}

void dfs_files_observe_folder(struct dfs_files *files, struct files_node *folder, const struct files_sighting *seen)
{
    if (seen->item->entry != folder->entry || folder->turn > seen->turn || folder->lease.creating > 0)
        return;
    dfs_files_node_leave(&files->nodes, update(files, folder, seen));
    folder->lease.has_times = dfs_files_dircache_covers_all(files, folder, seen->asked_at);
}

/* This host must see its own commit at once, through every node that is not frozen. */
static void siblings_follow(struct dfs_files *files, const struct files_node *node, const struct files_sighting *seen,
                            bool has_foreign_part)
{
    for (struct files_node *other = dfs_files_node_sibling(node); other != node;
         other = dfs_files_node_sibling(other)) {
        other->newest_seen = other->is_frozen ? 0 : seen->item->version;
        if (!dfs_files_has_kernel(files) || files->config.has_writeback_cache || !dfs_files_node_is_behind(other) ||
            (other->dirty != NULL && (!may_change_base(other->dirty) || dfs_files_dirty_overrides(other->dirty))))
            continue;
        /* A replacement freezes a node only if another host has made it. */
        if (!must_freeze(files, other, seen) ||
            (!has_foreign_part && !node->is_frozen && other->state.generation == node->state.generation))
            follow(files, other, seen);
    }
}

/* A commit of this host alone changes nothing that its programs have seen. */
static void take_own(struct files_node *node, const struct files_sighting *seen)
{
    const struct files_times before = dfs_files_node_times(node);

    take(node, seen);
    if (node->dirty->shown_change == node->dirty->change && dfs_files_has_kernel(node->dirty->files))
        dfs_files_node_show_times(node, &before);
}

void dfs_files_observe_commit(struct dfs_files *files, struct files_node *node, const struct files_sighting *seen,
                              bool has_foreign_part)
{
    struct files_dirty *dirty = node->dirty;

    if (!dfs_files_names_entries(files))
        dfs_files_node_promote(&files->nodes, node, seen->item->entry);
    siblings_follow(files, node, seen, has_foreign_part);
    if (has_foreign_part && !dfs_files_merges_edits(files)) { /* a writer must see what it has appended to */
        follow(files, node, seen);
        return;
    }
    if (has_foreign_part) {
        node->cache = 0;
        dfs_files_node_leave(&files->nodes, update(files, node, seen));
        /* The stage still has the committed appends, which are no part of the content that the node keeps. */
        if (node->dirty == dirty && !dfs_id_equal(&node->file, &seen->item->file)) {
            dfs_files_fills_drop(dirty);
            dfs_files_dirty_rebase(dirty, &node->file, node->size_bytes, true);
            dfs_files_pages_stale(files, node);
            dfs_files_wake(&dirty->waiting, DFS_OK, NULL);
        }
        return;
    }
    /* The reply may be the first news of another host's unlink or chmod, which the next lock must reveal. */
    if (node->handles > 0 &&
        ((node->state.is_removed != 0) != (seen->state->is_removed != 0) ||
         node->state.other_names != seen->state->other_names || node->attributes.mode != seen->item->attributes.mode))
        dfs_files_pages_stale_attributes(files, node);
    node->is_frozen = false;
    take_own(node, seen);
    dfs_files_dirty_rebase(dirty, &node->file, node->size_bytes, false);
}

void dfs_files_observe_rebase(struct files_dirty *dirty, const struct files_sighting *seen, const struct dfs_id *spill,
                              uint64_t size_bytes)
{
    struct files_node *node = dirty->node;
    const uint64_t size_before = dirty->size_bytes;

    take(node, seen);
    node->newest_seen = 0;
    dfs_files_fills_drop(dirty);
    dfs_files_dirty_rebase(dirty, spill, size_bytes, true);
    node->has_grown |= dirty->size_bytes > size_before;
    dfs_files_pages_stale(dirty->files, node);
    dfs_files_wake(&dirty->waiting, DFS_OK, NULL);
}

void dfs_files_observe_discard(struct dfs_files *files, struct files_node *node)
{
    node->cache = 0;
    node->seen_at = 0;
    if (!dfs_files_merges_edits(files) || node->overridden <= node->version || node->is_frozen)
        return;
    node->newest_seen = node->overridden;
    node->must_follow = true;
    dfs_files_refresh_later(files, node);
}

/* Asking ----------------------------------------------------------------------------------------------------------- */

/* A commit of libdfs has looked at its file, or at its path. Appends and merged edits go to what it has found.
 * false: the commit must fail. */
static bool catch_up(struct files_request *request, const struct files_sighting *seen)
{
    struct dfs_files *files = request->files;
    struct files_node *node = request->node;
    struct files_dirty *dirty = node->dirty;
    const bool is_by_path = request->session == 0;
    /* A version that was moved or restored has the same file ID, but another number and perhaps another entry. */
    const bool has_same_content = dfs_id_equal(&seen->item->file, &node->file);
    const bool differs = !has_same_content || seen->item->version != node->version;

    DFS_ASSERT(dirty != NULL);
    /* Otherwise the result would depend on whether somebody still keeps the deleted file open. */
    if (seen->state->is_removed != 0 && dfs_files_edits_have_offsets(&dirty->edits))
        (void)dfs_files_by_path_takes_over(dirty, DFS_NOT_FOUND);
    const bool is_same_file = is_by_path && (seen->item->entry == node->entry || has_same_content);
    const bool applies =
        !dfs_files_commits_whole(dirty, &dirty->edits) || (is_same_file && dfs_files_by_path_edits_ranges(dirty));

    if (applies && differs && !dfs_files_dirty_is_spilled(dirty)) {
        if (node->entry == 0) /* another program has created the file first, and has chosen who may read it */
            dirty->edits.sets &= ~(uint32_t)(DFS_SETS_MODE | DFS_SETS_UID | DFS_SETS_GID);
        dfs_files_node_promote(&files->nodes, node, seen->item->entry);
        follow(files, node, seen);
    }
    return !is_by_path || dfs_files_by_path_found(dirty, seen->item->entry);
}

static void root_seen(struct dfs_files *files, const struct files_sighting *seen)
{
    struct files_node *root = files->nodes.root;
    char words[DFS_PATH_BYTES_MAX + 128];

    if (root->entry != seen->item->entry && root->entry != 0) {
        (void)snprintf(words, sizeof words, "another directory is now at the mounted path %s; the mount shows that one",
                       files->root);
        dfs_trace_note(&files->env, DFS_PRECONDITION_FAILED, words);
    }
    if (root->entry != seen->item->entry) {
        dfs_files_dircache_drop(root);
        root->lease.session = 0; /* the numbers of leases belong to the old directory */
    }
    files->nodes.root_checked_at = seen->asked_at;
    dfs_files_node_promote(&files->nodes, root, seen->item->entry);
    take(root, seen);
}

void dfs_files_reunite(struct dfs_files *files, struct files_node *node)
{
    struct files_node *primary = dfs_files_node_primary(&files->nodes, node->entry);

    if (primary == node || (primary != NULL && (primary->handles > 0 || primary->dirty != NULL)))
        return;
    DFS_MARK(&files->adapter.env, MOUNT_OLD_INODE_CURRENT);
    if (primary != NULL)
        dfs_files_node_unname(&files->nodes, primary);
    dfs_files_node_promote(&files->nodes, node, node->entry);
}

/* A frozen node is about to be changed or opened. `primary` shows what the reply says, or something newer. */
static void leave_old_content(struct files_request *request, struct files_node *primary,
                              const struct files_sighting *seen)
{
    struct dfs_files *files = request->files;
    struct files_node *node = request->node;

    if (request->refresh == FILES_REFRESH_PRIMARY) {
        dfs_files_node_leave(&files->nodes, request->other);
        request->other = dfs_files_node_use(primary);
    } else if (request->refresh == FILES_REFRESH_THAW && (node->dirty == NULL || may_change_base(node->dirty))) {
        node->is_frozen = false;
        follow(files, node, seen);
        node->newest_seen = dfs_max(primary->version, primary->newest_seen);
        dfs_files_reunite(files, node);
    }
}

/* The kernel checks a frozen node's permissions before it opens or changes the current content through that node. */
static void take_permissions(struct files_node *frozen, const struct files_node *primary,
                             const struct files_sighting *seen)
{
    if (seen->turn < frozen->turn)
        return;
    if (!dfs_files_has_changes(frozen))
        dfs_files_attributes_take(&frozen->attributes, DFS_SETS_MODE | DFS_SETS_UID | DFS_SETS_GID,
                                  &primary->attributes);
    dfs_files_node_take_xattrs(frozen, seen->state);
    frozen->seen_at = seen->asked_at;
}

/* The reply is about the entry, so it also tells whether the node still has its name. */
static void entry_seen(struct files_request *request, const struct dfs_m_looked *looked,
                       const struct files_sighting *seen)
{
    struct dfs_files *files = request->files;
    struct files_node *node = request->node;
    const struct dfs_text name = looked->item.name;
    const bool is_secondary = !node->is_primary && !node->is_frozen;

    /* After further changes, the generation no longer shows it. */
    if (looked->was_truncated != 0 && may_forget_truncation(node->dirty) && seen->turn > node->dirty->truncation.turn)
        dfs_files_origin_forget_truncation(node->dirty);
    struct files_node *primary = dfs_files_observe(files, seen);

    if (node->is_frozen && primary != NULL)
        leave_old_content(request, primary, seen);
    if (node->is_frozen && primary != NULL)
        take_permissions(node, primary, seen);
    dfs_files_node_leave(&files->nodes, primary);
    if (is_secondary)
        dfs_files_node_leave(&files->nodes, update(files, node, seen));
    node->looked_at = files->clock.now;
    if (!node->is_named || node->turn > seen->turn)
        return;
    if (dfs_files_node_is_past(node) && looked->item.entry == node->entry)
        tag_if_current(files, node, seen, 0);
    else if (looked->lease.entry == node->parent->entry && strlen(node->name) == name.count &&
             memcmp(node->name, name.at, name.count) == 0 && !node->is_beside)
        tag_if_current(files, node, seen, dfs_files_dircache_accept(request, node->parent, &looked->lease));
    else if (node->parent->lease.changing == 0)
        dfs_files_node_unname(&files->nodes, node);
}

static void on_idle(struct files_request *request, enum dfs_status status, const char *words);

/* A stream is not, because it lasts until its writer closes. */
static bool is_idle_soon(const struct files_dirty *dirty)
{
    return dirty->phase == FILES_DIRTY_UPLOADING || dirty->spill.state == FILES_SPILL_RETURNING;
}

static void on_looked(struct files_call *call, const struct dfs_client_result *result)
{
    struct files_request *request = dfs_container_of(call, struct files_request, call);
    struct dfs_files *files = request->files;
    struct files_node *node = request->node;
    const struct dfs_m_looked *looked = result->message;

    if (node->dirty != NULL && node->state.is_reserved != 0 && node->state.is_removed == 0 &&
        (result->status == DFS_OK ? looked->state.is_removed != 0 : result->status == DFS_NOT_FOUND))
        node->dirty->unreserved_at = request->asked_at;
    if (result->status == DFS_NOT_FOUND && request->refresh == FILES_REFRESH_CONFLICT && request->session == 0 &&
        !dfs_files_names_entries(files)) {
        (void)dfs_files_by_path_found(node->dirty, 0);
        request->go(request, DFS_OK, NULL);
        return;
    }
    if (result->status != DFS_OK) {
        node->state.is_removed =
            node->state.is_removed || (result->status == DFS_NOT_FOUND && dfs_files_names_entries(files));
        request->go(request, result->status, result->words);
        return;
    }
    const struct files_sighting seen = {&looked->item, &looked->state, request->turn, request->asked_at};

    if (node == files->nodes.root && looked->item.kind != DFS_KIND_FOLDER) {
        request->go(request, DFS_NOT_A_FOLDER, NULL);
        return;
    }
    if (node == files->nodes.root) {
        root_seen(files, &seen);
    } else if (dfs_files_names_entries(files)) {
        entry_seen(request, looked, &seen);
    } else if (request->refresh == FILES_REFRESH_CONFLICT) {
        if (!catch_up(request, &seen)) {
            request->go(request, DFS_PRECONDITION_FAILED, OTHER_FILE_WORDS);
            return;
        }
    } else if (looked->item.entry == node->entry && dfs_id_equal(&looked->item.file, &node->file)) {
        take(node, &seen);
    }
    if (request->refresh == FILES_REFRESH_CONTENT && dfs_files_node_is_behind(node) && node->dirty != NULL &&
        is_idle_soon(node->dirty)) {
        DFS_MARK(&files->adapter.env, MOUNT_REFRESH_AWAITS_COMMIT);
        request->then = request->go;
        request->go = on_idle;
        dfs_list_push(&node->dirty->idle, &request->waits);
        return;
    }
    request->go(request, DFS_OK, NULL);
}

/* A file is at the mounted path. */
static void on_root_beside_file(struct files_call *call, const struct dfs_client_result *result)
{
    on_looked(call, result->status == DFS_NOT_FOUND ? &(struct dfs_client_result){.status = DFS_NOT_A_FOLDER} : result);
}

/* While no directory is at the mounted path, the root stays the one that was there last. */
static void on_root_path(struct files_call *call, const struct dfs_client_result *result)
{
    struct files_request *request = dfs_container_of(call, struct files_request, call);
    const struct dfs_m_look look = {.path = dfs_text_of(""), .session = request->session, .at = request->node->entry};
    const bool is_vacant =
        result->status == DFS_NOT_FOUND || result->status == DFS_NOT_A_FOLDER || result->status == DFS_DENIED;

    if (result->status == DFS_OK ? result->item->kind != DFS_KIND_FOLDER : is_vacant)
        dfs_files_call_start(&request->files->adapter, call, DFS_CLIENT_LOOK, &look,
                             is_vacant ? on_looked : on_root_beside_file);
    else
        on_looked(call, result);
}

/* The commit has ended. Its version may be the one that was awaited. */
static void on_idle(struct files_request *request, enum dfs_status status, const char *words)
{
    request->go = request->then;
    if (status == DFS_OK && dfs_files_node_is_behind(request->node))
        dfs_files_refresh(request, FILES_REFRESH_CONTENT);
    else
        request->go(request, status, words);
}

static void on_drained(struct files_request *request, enum dfs_status status, const char *words)
{
    (void)status, (void)words;
    request->go = request->then;
    dfs_files_refresh(request, (enum files_refresh)request->refresh);
}

void dfs_files_refresh(struct files_request *request, enum files_refresh how)
{
    struct dfs_files *files = request->files;
    const struct files_node *node = request->node;
    struct files_address address = {.at = node->entry};

    if (how == FILES_REFRESH_CONTENT && dfs_files_dircache_left(files, node) > 0) {
        request->go(request, DFS_OK, NULL);
        return;
    }
    if (how != FILES_REFRESH_CONFLICT &&
        !dfs_files_barrier_for(request, node)) { /* the queue may wait for that commit */
        request->refresh = how;
        request->then = request->go;
        request->go = on_drained;
        return;
    }
    /* libdfs names a file by its entry only for a commit. */
    const bool is_commit = how == FILES_REFRESH_CONFLICT && dfs_files_by_entry(node->dirty);
    const enum dfs_status status = is_commit ? DFS_OK : dfs_files_address(files, node, "", &address);

    if (status != DFS_OK) {
        request->go(request, status, NULL);
        return;
    }
    (void)dfs_files_request_stamp(request);
    if (is_commit)
        request->session = files->session.id;
    const bool checks_path = node == files->nodes.root && address.at != 0;
    const struct dfs_m_look look = {.path = dfs_text_of(checks_path ? files->root : address.path),
                                    .kind = node->kind == DFS_KIND_FOLDER ? DFS_KIND_ANY : DFS_KIND_FILE,
                                    .session = request->session,
                                    .at = checks_path ? 0 : address.at,
                                    .within = &address.within,
                                    .within_count = address.within_count};

    request->refresh = how;
    dfs_files_call_start(&files->adapter, &request->call, DFS_CLIENT_LOOK, &look,
                         checks_path ? on_root_path : on_looked);
}

bool dfs_files_root_needs_check(const struct files_request *request, dfs_duration_ns age_ns)
{
    const struct dfs_files *files = request->files;

    return request->node == files->nodes.root && dfs_files_root_may_move(files) &&
           files->clock.now - files->nodes.root_checked_at >= age_ns;
}

static void refreshed(struct files_request *request, enum dfs_status status, const char *words)
{
    request->node->is_refreshing = false;
    dfs_files_end_status(request, status, words);
}

void dfs_files_refresh_later(struct dfs_files *files, struct files_node *node)
{
    if (!dfs_list_linked(&node->due))
        dfs_list_push(&files->due_nodes, &dfs_files_node_use(node)->due);
}

void dfs_files_refresh_due(struct dfs_files *files)
{
    struct dfs_list *at;

    while ((at = dfs_list_pop(&files->due_nodes)) != NULL) {
        struct files_node *node = dfs_container_of(at, struct files_node, due);
        const bool is_busy = node->dirty != NULL && dfs_files_dirty_overrides(node->dirty);

        if (node->is_refreshing || is_busy || files->is_over || files->is_stopping) {
            dfs_files_node_leave(&files->nodes, node);
            continue;
        }
        struct files_request *request = dfs_files_request_new(files, 0, DFS_FILES_GET_ATTRIBUTES, sizeof *request);

        request->node = node;
        request->go = refreshed;
        node->is_refreshing = true;
        dfs_files_refresh(request, FILES_REFRESH_CONTENT);
    }
}
