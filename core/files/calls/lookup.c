#include "core/files/calls/lookup.h"

#include "core/base/minmax.h"
#include "core/files/dirty/by_path.h"
#include "core/files/dirty/pages.h"
#include "core/files/state/barrier.h"
#include "core/files/cache/dircache.h"
#include "core/files/dirty/dirty.h"
#include "core/files/cache/prefetch.h"
#include "core/files/cache/refresh.h"
#include "core/files/cache/session.h"
#include "core/files/calls/modes.h"
#include "core/files/calls/read_only.h"
#include "core/wire/acl.h"

#include <string.h>

/* Shown, counting down, for files of libdfs that have no entry yet. Those of directories begin here. */
#define NO_ENTRY (UINT64_C(1) << 52)

#define OWNER_WRITES 0200u

/* Attributes ------------------------------------------------------------------------------------------------------- */

/* The parent's lease covers all that is known of a file. A directory also needs its own, because its times change with
 * the names in it. */
static bool is_leased(const struct dfs_files *files, const struct files_node *node)
{
    if (node->kind != DFS_KIND_FOLDER)
        return dfs_files_dircache_left(files, node) > 0;
    return node->lease.has_times && node->seen_at != 0 && dfs_files_lease_left(files, node) > 0 &&
           (node->lease.is_exclusive || dfs_files_dircache_left(files, node) > 0);
}

static dfs_duration_ns attributes_left(const struct dfs_files *files, const struct files_node *node)
{
    const dfs_duration_ns age_ns = files->clock.now - node->seen_at;
    const dfs_duration_ns keep_ns = files->config.keep_ns;

    if ((node->dirty != NULL && dfs_files_dirty_overrides(node->dirty)) || is_leased(files, node))
        return keep_ns;
    if (dfs_files_merges_edits(files) && !node->is_primary && !node->is_frozen && node->kind == DFS_KIND_FILE)
        return 0; /* changes by name reach only the primary node */
    return node->seen_at != 0 && age_ns < keep_ns && !dfs_files_node_is_behind(node) ? keep_ns - age_ns : 0;
}

/* Never too low: tar stores a file without any as one hole. */
static uint64_t data_bytes(const struct files_node *node)
{
    const struct files_dirty *dirty = node->dirty;
    const uint64_t stored = node->size_bytes - node->state.hole_bytes;

    if (dirty == NULL)
        return stored;
    if (dirty->upload != NULL || dfs_files_dirty_is_spilled(dirty))
        return dirty->size_bytes;
    return dfs_min(dfs_min(stored, dirty->base_bytes) + dirty->edits.written.bytes, dirty->size_bytes);
}

/* The kernel must let the directory's owner get as far as dfs_files_hides_index. The index has the same owner. */
static uint32_t mode_of(const struct dfs_files *files, const struct files_node *node)
{
    if (dfs_files_has_kernel(files) && dfs_files_is_live_index(node))
        return node->attributes.mode | (node->parent->attributes.mode & OWNER_WRITES);
    return node->attributes.mode;
}

uint64_t dfs_files_inode_number(const struct files_node *node)
{
    return node->entry != 0 ? node->entry : NO_ENTRY - node->number;
}

void dfs_files_attributes(const struct dfs_files *files, const struct files_node *node,
                          struct dfs_files_attributes *ret_attributes)
{
    const struct files_times times = dfs_files_node_times(node);
    const dfs_duration_ns leased_ns = node->kind == DFS_KIND_FOLDER ? dfs_files_dircache_left(files, node) : 0;
    /* The kernel does not know that a write to one sibling changes the others. A GETATTR confirms a move. */
    const bool may_keep = dfs_list_empty(&node->siblings) && !node->is_moving && node->seen_at != 0 &&
                          !(files->config.has_acls && node->has_stale_acl);

    *ret_attributes = (struct dfs_files_attributes){
        .node = dfs_files_node_alias(node),
        .entry = dfs_files_inode_number(node),
        .kind = node->kind,
        .mode = mode_of(files, node),
        .uid = node->attributes.uid == DFS_NOBODY ? files->config.uid : node->attributes.uid,
        .gid = node->attributes.gid == DFS_NOBODY ? files->config.gid : node->attributes.gid,
        .size_bytes = dfs_files_visible_size(node),
        .data_bytes = data_bytes(node),
        .links = node->state.is_removed != 0 ? 0 : node->state.other_names + 1u,
        .modified_ns = times.modified_ns,
        .changed_ns = times.changed_ns,
        .keep_ns = may_keep ? attributes_left(files, node) : 0,
        .name_keep_ns = leased_ns < DFS_DENTRY_NS ? leased_ns : DFS_DENTRY_NS,
        .is_removed = node->state.is_removed != 0,
    };
}

/* Between two directories, for which the kernel holds a lock on the whole mount. */
static bool is_renaming(struct dfs_files *files)
{
    dfs_list_each(at, &files->requests)
    {
        const struct files_request *request = dfs_container_of(at, struct files_request, link);

        if (request->code == DFS_FILES_RENAME && request->node != request->other)
            return true;
    }
    return false;
}

static void end_with(struct files_request *request, struct files_node *node, bool looks, bool is_presumed)
{
    struct dfs_files *files = request->files;
    struct dfs_files_result result = {.status = DFS_OK, .is_presumed = is_presumed};

    if (looks && request->id != 0 && dfs_files_has_kernel(files))
        dfs_files_node_offer(node, request->node, dfs_files_node_has_moved(node, request->node) && is_renaming(files));
    dfs_files_attributes(files, node, &result.attributes);
    dfs_files_note_shown(node);
    if (is_presumed)
        result.attributes.keep_ns = result.attributes.name_keep_ns = 0;
    (void)dfs_files_node_use(node);
    node->looks += looks && request->id != 0;
    dfs_files_node_touch(&files->nodes, node);
    node->offered_at = looks ? files->clock.now : node->offered_at;
    node->was_behind = looks ? dfs_files_node_is_behind(node) : node->was_behind;
    dfs_files_modes_end(request, node, &result, looks);
    dfs_files_node_leave(&files->nodes, node);
}

void dfs_files_end_node(struct files_request *request, struct files_node *node, bool looks)
{
    end_with(request, node, looks, false);
}

struct dfs_w_attributes dfs_files_attributes_new(const struct files_node *folder, const struct dfs_files_make *wanted,
                                                 bool is_folder)
{
    const uint32_t set_group = folder->attributes.mode & DFS_MODE_SET_GROUP;

    return (struct dfs_w_attributes){.mode =
                                         (wanted->mode & 07777 & ~(wanted->umask & 0777)) | (is_folder ? set_group : 0),
                                     .uid = wanted->uid,
                                     .gid = set_group != 0 ? folder->attributes.gid : wanted->gid};
}

static void attributes_known(struct files_request *request, enum dfs_status status, const char *words)
{
    struct files_node *node = request->node;
    const bool is_gone = status == DFS_NOT_FOUND && node != request->files->nodes.root;

    if (status == DFS_OK && !dfs_files_pages_admit_size(request, node))
        return;
    node->has_stale_acl = false;
    /* An open file may have lost its last name, or the last one within the scope. */
    if (status == DFS_OK || ((is_gone || status == DFS_DENIED) && node->handles > 0))
        dfs_files_end_node(request, node, false);
    else if (is_gone)
        dfs_files_end_status(request, DFS_PRECONDITION_FAILED, "the file was deleted after its name was looked up");
    else
        dfs_files_end_status(request, status, words);
}

void dfs_files_on_get_attributes(struct dfs_files *files, uint64_t id, const struct dfs_files_node *wanted)
{
    struct files_node *node = dfs_files_node_of(files, id, wanted->node);

    if (node == NULL)
        return;
    struct files_request *request = dfs_files_request_new(files, id, DFS_FILES_GET_ATTRIBUTES, sizeof *request);

    request->node = dfs_files_node_use(node);
    request->go = attributes_known;
    /* A program that is writing a new file does not depend on the metadata server until it closes it. */
    if (attributes_left(files, node) > 0 ||
        (dfs_files_has_changes(node) && (!dfs_files_merges_edits(files) || node->state.is_reserved != 0)))
        attributes_known(request, DFS_OK, NULL);
    else
        dfs_files_refresh(request, FILES_REFRESH_ATTRIBUTES);
}

void dfs_files_on_read_link(struct dfs_files *files, uint64_t id, const struct dfs_files_node *wanted)
{
    const struct files_node *node = dfs_files_node_of(files, id, wanted->node);
    struct dfs_files_result result = {.status = DFS_OK};

    if (node == NULL)
        return;
    result.text = node->target;
    if (node->kind != DFS_KIND_LINK || node->target == NULL) {
        result.status = DFS_BAD_REQUEST;
        result.words = "not a symbolic link";
    }
    dfs_files_answer(files, id, &result);
}

/* LOOKUP ----------------------------------------------------------------------------------------------------------- */

struct lookup {
    struct files_request base; /* node: the directory */
    struct files_name name;
    uint64_t root_entry;     /* before this lookup checked the mounted path; 0: it has not */
    enum dfs_status refusal; /* that made it check; OK: it has yet to ask for the name */
};

static void end_absent(struct lookup *lookup)
{
    dfs_files_end_status(&lookup->base, lookup->name.is_long ? DFS_TOO_LARGE : DFS_NOT_FOUND, NULL);
}

/* If it has to wait, it begins again afterwards. */
static void end_found(struct lookup *lookup, struct files_node *node)
{
    if (dfs_files_pages_admit_size(&lookup->base, node))
        dfs_files_end_node(&lookup->base, node, true);
    else
        lookup->base.other = dfs_files_node_use(node);
}

static void ask(struct lookup *lookup, enum dfs_kind kind,
                void (*done)(struct files_call *call, const struct dfs_client_result *result))
{
    struct dfs_files *files = lookup->base.files;
    struct files_address address;
    const enum dfs_status status = dfs_files_address(files, lookup->name.parent, lookup->name.text, &address);

    if (status != DFS_OK) {
        dfs_files_end_status(&lookup->base, status, NULL);
        return;
    }
    const struct dfs_m_look look = {.path = dfs_text_of(address.path),
                                    .kind = (uint8_t)kind,
                                    .session = dfs_files_request_stamp(&lookup->base),
                                    .at = address.at,
                                    .within = &address.within,
                                    .within_count = address.within_count};

    dfs_files_call_start(&files->adapter, &lookup->base.call, DFS_CLIENT_LOOK, &look, done);
}

/* Whether the name leads to a file that libdfs is writing. `entry`: what the server has there; 0: nothing is known. */
static bool is_written_here(const struct dfs_files *files, const struct files_node *known, uint64_t entry)
{
    if (dfs_files_names_entries(files) || known == NULL)
        return false;
    return dfs_files_by_path_claims_name(known) || (dfs_files_has_changes(known) && known->entry == entry);
}

static void found(struct lookup *lookup, const struct dfs_m_looked *looked)
{
    struct dfs_files *files = lookup->base.files;
    const struct files_sighting seen = {&looked->item, &looked->state, lookup->base.turn, lookup->base.asked_at};
    const uint64_t tag = dfs_files_dircache_accept(&lookup->base, lookup->name.parent, &looked->lease);
    struct files_node *node = dfs_files_observe_at(files, &lookup->name, &seen, lookup->name.is_beside ? 0 : tag);

    if (node != NULL && looked->pasts_count > 0)
        dfs_files_node_take_past(node, looked->pasts);
    if (node == NULL)
        dfs_files_end_status(&lookup->base, DFS_UNAVAILABLE, FILES_TOO_MANY_NODES);
    else
        end_found(lookup, node);
    dfs_files_node_leave(&files->nodes, node);
}

/* Up to Linux 6.12 at least, an error makes the kernel drop the name, and detach all that is mounted below it. The
 * call fails all the same, at its next step that needs the server. */
static bool is_presumed(const struct dfs_files *files, const struct files_node *known, enum dfs_status status)
{
    return dfs_files_has_kernel(files) && known != NULL && known->kind == DFS_KIND_FOLDER && known->looks > 0 &&
           dfs_client_is_outage(status) && !files->is_stopping;
}

static void lookup_go(struct files_request *request, enum dfs_status status, const char *words);
static void looked_up(struct files_call *call, const struct dfs_client_result *result);

static void root_checked(struct files_request *request, enum dfs_status status, const char *words)
{
    struct lookup *lookup = dfs_container_of(request, struct lookup, base);

    request->go = lookup_go;
    if (status == DFS_OK && (lookup->refusal != DFS_NOT_FOUND || lookup->root_entry != request->node->entry))
        lookup_go(request, DFS_OK, NULL);
    else if (status == DFS_OK)
        end_absent(lookup);
    else
        looked_up(&request->call, &(struct dfs_client_result){.status = status, .words = words});
}

/* Returns whether the lookup waits to learn which directory is the root. Without a lease, a refusal may mean that
 * the old one is gone. */
static bool checks_root(struct lookup *lookup, enum dfs_status refusal)
{
    struct files_request *request = &lookup->base;
    const bool may_be_gone = refusal != DFS_OK && dfs_files_lease_left(request->files, request->node) == 0;

    if (lookup->root_entry != 0 || !dfs_files_root_needs_check(request, may_be_gone ? 0 : FILES_ROOT_CHECK_NS))
        return false;
    lookup->root_entry = request->node->entry;
    lookup->refusal = refusal;
    request->go = root_checked;
    dfs_files_refresh(request, FILES_REFRESH_ATTRIBUTES);
    return true;
}

static void looked_up(struct files_call *call, const struct dfs_client_result *result)
{
    struct lookup *lookup = dfs_container_of(call, struct lookup, base.call);
    struct dfs_files *files = lookup->base.files;
    const struct dfs_m_looked *looked = result->message;
    struct files_node *known = dfs_files_node_at(&files->nodes, &lookup->name);

    if (is_written_here(files, known, result->status == DFS_OK ? looked->item.entry : 0)) {
        dfs_files_end_node(&lookup->base, known, true);
    } else if (result->status == DFS_OK &&
               !dfs_files_is_abandoned(files, looked->item.entry, looked->state.is_reserved != 0)) {
        found(lookup, looked);
    } else if (result->status == DFS_OK || result->status == DFS_NOT_FOUND) {
        if (known != NULL && known->turn <= lookup->base.turn)
            dfs_files_node_unname(&files->nodes, known);
        if (lookup->name.is_beside && dfs_files_name_literal(files, &lookup->name))
            ask(lookup, DFS_KIND_ANY, looked_up);
        else if (!checks_root(lookup, DFS_NOT_FOUND))
            end_absent(lookup);
    } else if (is_presumed(files, known, result->status)) {
        end_with(&lookup->base, known, true, true);
    } else if (result->status != DFS_DENIED || !checks_root(lookup, DFS_DENIED)) {
        dfs_files_end_status(&lookup->base, result->status, result->words);
    }
}

/* A name with a newline at its end leads to a file only if the name without it is a directory. */
static void folder_looked_up(struct files_call *call, const struct dfs_client_result *result)
{
    struct lookup *lookup = dfs_container_of(call, struct lookup, base.call);
    const struct dfs_client_result absent = {.status = DFS_NOT_FOUND};

    if (result->status == DFS_OK && result->item->kind == DFS_KIND_FOLDER)
        ask(lookup, DFS_KIND_FILE, looked_up);
    else
        looked_up(call, result->status == DFS_OK ? &absent : result);
}

/* The server refuses such a path, and the answer must not depend on what is cached. */
static bool is_too_long(const struct dfs_files *files, const struct files_name *name)
{
    char path[DFS_PATH_BYTES_MAX + 1];

    return dfs_files_path_of(&files->nodes, name->parent, name->text, path) == DFS_TOO_LARGE;
}

static void lookup_go(struct files_request *request, enum dfs_status status, const char *words)
{
    struct lookup *lookup = dfs_container_of(request, struct lookup, base);
    struct dfs_files *files = request->files;
    const struct files_name *name = &lookup->name;
    struct files_node *node = dfs_files_node_at(&files->nodes, name);

    (void)status, (void)words;
    if (node != NULL && (dfs_files_dircache_left(files, node) > 0 || is_written_here(files, node, 0))) {
        node->looked_at = files->clock.now;
        end_found(lookup, node);
    } else if (!name->is_beside && dfs_files_dircache_lacks(files, name) && !is_too_long(files, name)) {
        end_absent(lookup);
    } else if (dfs_files_barrier_for(request, name->parent) && !checks_root(lookup, DFS_OK)) {
        dfs_files_prefetch_on_miss(files, name);
        ask(lookup, DFS_KIND_ANY, name->is_beside ? folder_looked_up : looked_up);
    }
}

void dfs_files_on_lookup(struct dfs_files *files, uint64_t id, const struct dfs_files_name *wanted)
{
    struct files_name name;

    if (!dfs_files_name_of(files, id, wanted->parent, wanted->name, &name))
        return;
    struct lookup *lookup = dfs_files_request_new(files, id, DFS_FILES_LOOKUP, sizeof *lookup);

    lookup->base.node = dfs_files_node_use(name.parent);
    lookup->base.go = lookup_go;
    lookup->name = name;
    /* Cached names are answered without waiting for the check. */
    if (dfs_files_root_needs_check(&lookup->base, FILES_ROOT_CHECK_NS) && dfs_files_lease_left(files, name.parent) > 0)
        dfs_files_refresh_later(files, name.parent);
    dfs_files_session_touch(files);
    lookup_go(&lookup->base, DFS_OK, NULL);
}
