#include "core/files/calls/names.h"

#include "core/base/escape.h"
#include "core/base/mem.h"
#include "core/files/behind/behind.h"
#include "core/files/cache/dircache.h"
#include "core/files/calls/lookup.h"
#include "core/files/calls/read_only.h"
#include "core/files/cache/refresh.h"
#include "core/files/cache/session.h"
#include "core/files/commit/writeback.h"
#include "core/files/dirty/pages.h"
#include "core/files/dirty/upload.h"
#include "core/files/state/mode.h"

/* S_ISVTX. */
#define STICKY 01000u

#define LOST_NAME_WORDS \
    "cannot remove or rename this lock file yet: the mount's session ended, so another host may now own the file; " \
    "retry in 10 s"

/* A file that gets a new name, and whose changes must be committed first. */
struct renamed {
    uint64_t entry; /* that the server has at its old name; 0: none, or it was not asked */
    bool was_asked;
    bool has_committed;
};

struct change {
    struct files_request base; /* node: the directory of `name`; other: that of `to`, or NULL */
    struct files_name name;
    struct files_name to;
    struct dfs_w_attributes attributes;
    uint16_t umasked;
    bool if_absent;
    bool hides_index;   /* no program has asked for this change (dfs_files_hides_index) */
    uint32_t hider;     /* the process whose command has caused it */
    enum dfs_kind kind; /* of what is made */
    uint64_t linked;    /* LINK: the node, which the kernel keeps meanwhile */
    bool is_unchecked;  /* in a sticky directory, the kernel saw no target whose owner it could check */
    bool must_commit;   /* the server has refused to replace a file with a reserved one */
    struct renamed source;
    struct renamed target; /* of an exchange */
    struct renamed *asked; /* the one whose LOOK is in flight */
    uint64_t tag;          /* of the directory that gets the name, when the change was sent */
    void (*done)(struct files_call *call, const struct dfs_client_result *result); /* of the message in flight */
    struct files_node *bystander; /* see bystander_of; with a use, while the server is asked */
};

static struct change *change_new(struct dfs_files *files, uint64_t id, uint32_t code, const struct files_name *name,
                                 void (*go)(struct files_request *request, enum dfs_status status, const char *words))
{
    struct change *change = dfs_files_request_new(files, id, code, sizeof *change);

    change->base.node = dfs_files_node_use(name->parent);
    change->base.go = go;
    change->name = *name;
    return change;
}

static bool removes_lost_name(const struct change *change)
{
    const struct dfs_files *files = change->base.files;
    const uint32_t code = change->base.code;

    if (code != DFS_FILES_REMOVE && code != DFS_FILES_REMOVE_FOLDER && code != DFS_FILES_RENAME)
        return false;
    return dfs_files_lost_names_have(&files->lost_names, &change->name, files->clock.now) ||
           (code == DFS_FILES_RENAME && dfs_files_lost_names_have(&files->lost_names, &change->to, files->clock.now));
}

/* Whether the change can be sent now. Otherwise it was ended, or waits for the session. */
static bool may_send(struct change *change, enum dfs_status status, const char *words,
                     struct files_address *ret_address)
{
    if (status == DFS_OK && removes_lost_name(change)) {
        status = DFS_SESSION_ENDED;
        words = LOST_NAME_WORDS;
    }
    if (status == DFS_OK)
        status = dfs_files_address(change->base.files, change->name.parent, change->name.text, ret_address);
    if (status != DFS_OK)
        dfs_files_end_status(&change->base, status, words);
    return status == DFS_OK && dfs_files_session_admits(&change->base);
}

/* A further directory in which nothing may be queued meanwhile: one that the change removes, or that has the file that
 * it links. NULL: there is none. */
static struct files_node *bystander_of(const struct change *change)
{
    const struct files_nodes *nodes = &change->base.files->nodes;
    const struct files_node *linked = dfs_files_node_find(nodes, change->linked);
    struct files_node *victim = dfs_files_node_at(nodes, change->base.other != NULL ? &change->to : &change->name);

    if (linked != NULL)
        return linked->parent;
    return victim != NULL && victim->kind == DFS_KIND_FOLDER ? victim : NULL;
}

/* Takes note of the reply. Returns it if the change was made, and otherwise NULL. */
static const struct dfs_m_made *replied(struct change *change, const struct dfs_client_result *result)
{
    struct files_request *request = &change->base;
    struct files_node *const folders[] = {request->node, request->other};
    const struct dfs_m_made *made = result->status == DFS_OK ? result->message : NULL;

    dfs_files_session_check(request->files, request->session, result->status);
    dfs_files_dircache_end_change(request->files, change->bystander, result->number == DFS_MSG_MADE);
    dfs_files_node_leave(&request->files->nodes, change->bystander);
    for (size_t i = 0; i < 2 && folders[i] != NULL; i++) {
        dfs_files_dircache_end_change(request->files, folders[i], result->number == DFS_MSG_MADE);
        if (made == NULL)
            continue;
        dfs_files_folder_touch(folders[i], made->touched_ns);
        if (made->touched_ns == 0)
            folders[i]->seen_at = 0; /* it has other times now */
    }
    return made;
}

static void on_reply(struct files_call *call, const struct dfs_client_result *result)
{
    struct change *change = dfs_container_of(call, struct change, base.call);

    if (!dfs_files_session_repeats(&change->base, result->status)) {
        change->done(call, result);
        return;
    }
    (void)replied(change, result);
    change->base.go(&change->base, DFS_OK, NULL);
}

static void send(struct change *change, enum dfs_client_command code, const void *message,
                 void (*done)(struct files_call *call, const struct dfs_client_result *result))
{
    struct files_request *request = &change->base;

    struct files_change routed = {.code = code,
                                  .message = message,
                                  .name = &change->name,
                                  .to = request->other != NULL ? &change->to : NULL,
                                  .node = dfs_files_node_at(&request->files->nodes, &change->name)};

    if (!dfs_files_change_route(request, &routed))
        return;
    change->tag = (request->other != NULL ? request->other : request->node)->lease.cache;
    dfs_files_dircache_begin_change(request->node);
    dfs_files_dircache_begin_change(request->other);
    change->bystander = bystander_of(change);
    if (change->bystander != NULL)
        dfs_files_dircache_begin_change(dfs_files_node_use(change->bystander));
    change->done = done;
    dfs_files_change_start(request, &routed, on_reply);
}

/* The node that has the name now, with a use; NULL: the reply to a retry does not say, or there are too many. */
static struct files_node *named(struct change *change, const struct files_name *name, const struct dfs_m_made *made)
{
    struct dfs_files *files = change->base.files;
    const struct files_sighting seen = {&made->item, &made->state, ++files->nodes.turn, change->base.asked_at};
    struct files_node *node =
        made->item.kind == DFS_KIND_ANY ? NULL : dfs_files_observe_at(files, name, &seen, change->tag);

    dfs_files_lost_names_remove(&files->lost_names, name);
    if (node == NULL)
        dfs_files_dircache_drop(name->parent);
    return node;
}

/* A file with hard links has lost a name, which need not be the one that its node has here. */
static void unlinked(struct dfs_files *files, struct files_node *node, uint16_t names_left)
{
    node->turn = ++files->nodes.turn;
    node->cache = 0;
    node->seen_at = 0;
    node->state.is_removed = names_left == 0;
    node->state.other_names = names_left == 0 ? 0 : names_left - 1;
}

/* The name is gone for certain. If it was cached, so is the node that had it, unless that has other names. */
static void removed_at(struct dfs_files *files, const struct files_name *name, const struct dfs_m_made *made)
{
    struct files_node *node = dfs_files_node_at(&files->nodes, name);
    struct files_node *file = made->unlinked != 0 ? dfs_files_node_primary(&files->nodes, made->unlinked) : node;

    if (file != NULL && (file != node || file->state.other_names > 0 || made->names_left > 0)) {
        unlinked(files, file, made->unlinked != 0 ? made->names_left : file->state.other_names);
        if (file == node) {
            dfs_files_node_vacate(&files->nodes, node);
            return;
        }
    }
    if (node == NULL)
        return;
    const bool is_certain = (made->unlinked != 0 && file == node) || dfs_files_dircache_left(files, node) > 0 ||
                            node->state.is_reserved != 0;

    dfs_files_node_vacate(&files->nodes, node);
    node->turn = ++files->nodes.turn;
    node->seen_at = is_certain ? files->clock.now : 0;
    node->state.is_removed = is_certain;
    node->is_scratch = node->state.is_reserved != 0 && node->is_exclusive; /* no other host expects its data */
    if (node->dirty != NULL)
        dfs_files_dirty_due(node->dirty);
    if (node->kind == DFS_KIND_FOLDER)
        dfs_files_dircache_drop(node);
}

/* MAKE --------------------------------------------------------------------------------------------------------------------- */

static void on_made(struct files_call *call, const struct dfs_client_result *result)
{
    struct change *change = dfs_container_of(call, struct change, base.call);
    struct dfs_files *files = change->base.files;
    const struct dfs_m_made *made = replied(change, result);
    struct files_node *node = made == NULL ? NULL : named(change, &change->name, made);

    if (made == NULL) {
        dfs_files_end_status(&change->base, result->status, result->words);
    } else if (node == NULL && made->item.kind == DFS_KIND_ANY) {
        dfs_files_end_status(&change->base, DFS_IO,
                             "the file or directory was created, but another host has already moved or removed it");
    } else if (node == NULL) {
        dfs_files_end_status(&change->base, DFS_UNAVAILABLE, FILES_TOO_MANY_NODES);
    } else {
        if (node->uses == 1 && dfs_files_dircache_accept(&change->base, node, &made->lease) != 0 &&
            dfs_files_dircache_covers_all(files, node, change->base.asked_at)) {
            dfs_files_dircache_set_complete(files, node);
            node->lease.has_times = true;
        }
        dfs_files_burst_keep(files, node);
        dfs_files_end_node(&change->base, node, true);
        dfs_files_node_leave(&files->nodes, node);
    }
}

static void on_index_hidden(struct files_call *call, const struct dfs_client_result *result)
{
    struct change *change = dfs_container_of(call, struct change, base.call);
    struct dfs_files *files = change->base.files;
    struct files_node *index = dfs_files_node_at(&files->nodes, &change->name);

    if (replied(change, result) == NULL && result->status != DFS_EXISTS) {
        dfs_files_end_status(&change->base, result->status, result->words);
        return;
    }
    dfs_files_folder_gap(change->name.parent);
    if (index != NULL && dfs_files_node_is_past(index)) {
        dfs_files_node_unname(&files->nodes, index);
        if (result->status == DFS_OK)
            files->hidden_index = (struct files_hidden_index){
                .node = index->number, .parent = change->name.parent->number, .pid = change->hider};
    }
    dfs_files_end_status(&change->base, DFS_PRECONDITION_FAILED,
                         "a real directory has taken the name " DFS_SNAPSHOTS_NAME "; resolve the path again");
}

static void make_go(struct files_request *request, enum dfs_status status, const char *words)
{
    struct change *change = dfs_container_of(request, struct change, base);
    struct files_address address;

    if (!may_send(change, status, words, &address))
        return;
    const struct dfs_m_make make = {.path = dfs_text_of(address.path),
                                    .kind = (uint8_t)change->kind,
                                    .attributes = change->attributes,
                                    .umasked = change->umasked,
                                    .target = dfs_text_of(request->text),
                                    .in_folder = true,
                                    .session = dfs_files_request_stamp(request),
                                    .at = address.at};

    if (request->code != DFS_FILES_MAKE_SPECIAL)
        send(change, DFS_CLIENT_MAKE, &make, change->hides_index ? on_index_hidden : on_made);
    else
        send(change, DFS_CLIENT_MAKE_SPECIAL,
             &(struct dfs_m_make_special){.path = make.path,
                                          .kind = make.kind,
                                          .attributes = make.attributes,
                                          .umasked = make.umasked,
                                          .in_folder = true,
                                          .session = make.session,
                                          .at = make.at},
             on_made);
}

void dfs_files_on_make(struct dfs_files *files, uint64_t id, uint32_t code, const struct dfs_files_make *wanted)
{
    struct files_name name;

    if (!dfs_files_name_of_new(files, id, wanted->parent, wanted->name, &name))
        return;
    struct change *change = change_new(files, id, code, &name, make_go);

    change->attributes = dfs_files_attributes_new(name.parent, wanted, code == DFS_FILES_MAKE_FOLDER);
    change->umasked = dfs_files_umasked(wanted);
    change->kind = code == DFS_FILES_MAKE_FOLDER ? DFS_KIND_FOLDER
                   : code == DFS_FILES_MAKE_LINK ? DFS_KIND_LINK
                                                 : wanted->kind;
    change->base.text = dfs_alloc_zero(DFS_PATH_BYTES_MAX + 1);
    if (code != DFS_FILES_MAKE_LINK || dfs_path_escape(wanted->target, change->base.text))
        make_go(&change->base, DFS_OK, NULL);
    else
        dfs_files_end_status(&change->base, DFS_TOO_LARGE, "the target of a link must not exceed 1024 bytes");
}

static void remove_go(struct files_request *request, enum dfs_status status, const char *words);

/* The command's path begins inside the index, so resolving it again has not led to the real directory. */
static bool shows_index_again(struct dfs_files *files, uint64_t id, uint64_t node)
{
    const struct files_hidden_index hidden = files->hidden_index;
    struct files_node *parent = dfs_files_node_find(&files->nodes, hidden.parent);
    struct files_name name;

    if (hidden.pid != files->caller_pid)
        return false;
    files->hidden_index = (struct files_hidden_index){.node = 0};
    if (node != hidden.node || parent == NULL || !dfs_files_name_set(&name, parent, DFS_SNAPSHOTS_NAME))
        return false;
    struct change *change = change_new(files, id, DFS_FILES_REMOVE_FOLDER, &name, remove_go);

    change->hides_index = true;
    remove_go(&change->base, DFS_OK, NULL);
    return true;
}

bool dfs_files_hides_index(struct dfs_files *files, uint64_t id, uint32_t code, const void *argument)
{
    const bool adds_name = code == DFS_FILES_CREATE || code == DFS_FILES_MAKE_FOLDER || code == DFS_FILES_MAKE_LINK ||
                           code == DFS_FILES_MAKE_SPECIAL;
    const bool is_squashed = files->config.squashes_root && files->caller == 0;
    struct files_name name;

    if (!adds_name || !dfs_files_has_kernel(files) || is_squashed)
        return false;
    const struct dfs_files_make *wanted = argument;
    const struct files_node *index = dfs_files_node_find(&files->nodes, wanted->parent);

    if (shows_index_again(files, id, wanted->parent))
        return true;
    if (index == NULL || !dfs_files_is_live_index(index) ||
        !dfs_files_name_set(&name, index->parent, DFS_SNAPSHOTS_NAME))
        return false;
    const struct dfs_files_make folder = {.mode = 0777, .umask = wanted->umask, .uid = wanted->uid, .gid = wanted->gid};
    struct change *change = change_new(files, id, DFS_FILES_MAKE_FOLDER, &name, make_go);

    change->attributes = dfs_files_attributes_new(name.parent, &folder, true);
    change->umasked = dfs_files_umasked(&folder);
    change->kind = DFS_KIND_FOLDER;
    change->hides_index = true;
    change->hider = files->caller_pid;
    change->base.text = dfs_client_copy_text("");
    make_go(&change->base, DFS_OK, NULL);
    return true;
}

/* REMOVE ------------------------------------------------------------------------------------------------------------------- */

/* As dfs_files_name_of. A name with a newline at its end (nodes.h) exists only after a LOOKUP has found it. */
static bool name_of_old(struct dfs_files *files, uint64_t id, uint64_t parent, const char *text,
                        struct files_name *ret_name)
{
    if (!dfs_files_name_of(files, id, parent, text, ret_name))
        return false;
    if (!ret_name->is_beside || dfs_files_node_at(&files->nodes, ret_name) != NULL ||
        dfs_files_name_literal(files, ret_name))
        return true;
    dfs_files_answer_status(files, id, DFS_PRECONDITION_FAILED,
                            "stale file name: the file is no longer known to this client; open it again by its path");
    return false;
}

static void on_removed(struct files_call *call, const struct dfs_client_result *result)
{
    struct change *change = dfs_container_of(call, struct change, base.call);

    if (replied(change, result) != NULL)
        removed_at(change->base.files, &change->name, result->message);
    if (change->hides_index)
        dfs_files_end_status(&change->base, DFS_READ_ONLY, DFS_READ_ONLY_WORDS);
    else
        dfs_files_end_status(&change->base, result->status, result->words);
}

static void remove_go(struct files_request *request, enum dfs_status status, const char *words)
{
    struct change *change = dfs_container_of(request, struct change, base);
    struct files_address address;

    if (!may_send(change, status, words, &address))
        return;
    const struct dfs_m_unlink unlink = {.path = dfs_text_of(address.path),
                                        .kind =
                                            request->code == DFS_FILES_REMOVE_FOLDER ? DFS_KIND_FOLDER : DFS_KIND_FILE,
                                        .in_folder = true,
                                        .session = dfs_files_request_stamp(request),
                                        .at = address.at};

    send(change, DFS_CLIENT_UNLINK, &unlink, on_removed);
}

void dfs_files_on_remove(struct dfs_files *files, uint64_t id, uint32_t code, const struct dfs_files_name *wanted)
{
    struct files_name name;

    if (name_of_old(files, id, wanted->parent, wanted->name, &name))
        remove_go(&change_new(files, id, code, &name, remove_go)->base, DFS_OK, NULL);
}

/* RENAME ------------------------------------------------------------------------------------------------------------------- */

static void rename_go(struct files_request *request, enum dfs_status status, const char *words);

static void on_renamed(struct files_call *call, const struct dfs_client_result *result)
{
    struct change *change = dfs_container_of(call, struct change, base.call);
    struct dfs_files *files = change->base.files;
    const struct dfs_m_made *made = replied(change, result);
    struct files_node *source = dfs_files_node_at(&files->nodes, &change->name);
    const struct files_node *target = dfs_files_node_at(&files->nodes, &change->to);

    if (result->status == DFS_PRECONDITION_FAILED && !change->must_commit) {
        change->must_commit = true;
        rename_go(&change->base, DFS_OK, NULL);
        return;
    }
    if (result->status == DFS_EXISTS && change->is_unchecked && !change->if_absent) {
        dfs_files_end_status(&change->base, DFS_PRECONDITION_FAILED,
                             "another host has just created a file or directory with the target name");
        return;
    }
    if (made != NULL && (target == NULL || target->entry != made->item.entry)) {
        if (source != NULL) {
            dfs_files_node_show(source, change->to.parent);
            dfs_files_node_vacate(&files->nodes, source);
        }
        removed_at(files, &change->to, made);
        dfs_files_node_leave(&files->nodes, named(change, &change->to, made));
    } else if (made != NULL && source != NULL && source != target) {
        dfs_files_node_vacate(&files->nodes, source);
    }
    dfs_files_end_status(&change->base, result->status, result->words);
}

/* The commit is in progress on a request of its own, because request->node is the directory here. */
struct commit {
    struct files_request base;
    struct change *change;
};

static void on_committed(struct files_request *request, enum dfs_status status, const char *words)
{
    struct change *change = dfs_container_of(request, struct commit, base)->change;

    change->base.go(&change->base, status, words);
    dfs_files_end_status(request, status, NULL);
}

static void on_pages_written(struct files_request *request, enum dfs_status status, const char *words)
{
    struct files_node *node = request->node;

    request->go = on_committed;
    if (status == DFS_OK && dfs_files_has_changes(node))
        dfs_files_commit(node->dirty, request, node->dirty->change, false);
    else
        on_committed(request, status, words);
}

/* true: the node has uncommitted changes, and the request resumes after their commit. That happens only once. With the
 * writeback cache, they may still be in the kernel. */
static bool commits_first(struct change *change, struct files_node *node, bool *has_committed)
{
    const bool is_cached = node != NULL && change->base.files->config.has_writeback_cache &&
                           dfs_files_pages_may_be_modified(change->base.files, node);

    if (node == NULL || (!is_cached && !dfs_files_has_changes(node)) || *has_committed)
        return false;
    struct commit *commit = dfs_files_request_new(change->base.files, 0, DFS_FILES_FLUSH, sizeof *commit);

    commit->change = change;
    commit->base.node = dfs_files_node_use(node);
    commit->base.go = on_pages_written;
    *has_committed = true;
    if (!is_cached || dfs_files_pages_are_written(&commit->base))
        on_pages_written(&commit->base, DFS_OK, NULL);
    return true;
}

static void on_identified(struct files_call *call, const struct dfs_client_result *result)
{
    struct change *change = dfs_container_of(call, struct change, base.call);
    const bool is_absent = result->status == DFS_NOT_FOUND;

    change->asked->entry = result->status == DFS_OK ? result->item->entry : 0;
    change->base.go(&change->base, is_absent ? DFS_OK : result->status, result->words);
}

/* A node is cached under one name only, so a lookup of another hard link may have moved it since the kernel's lookup of
 * this name. true: the request resumes when the server has said which file is at `address`. */
static bool identifies_first(struct change *change, const struct files_name *name, const struct files_address *address,
                             struct renamed *file)
{
    struct dfs_files *files = change->base.files;
    const bool may_hide_changes = dfs_files_names_entries(files) && !dfs_list_empty(&files->dirty_files) &&
                                  dfs_files_node_at(&files->nodes, name) == NULL;
    const struct dfs_m_look look = {.path = dfs_text_of(address->path), .kind = DFS_KIND_FILE, .at = address->at};

    if (!may_hide_changes || file->was_asked || file->has_committed)
        return false;
    file->was_asked = true;
    change->asked = file;
    dfs_files_call_start(&files->adapter, &change->base.call, DFS_CLIENT_LOOK, &look, on_identified);
    return true;
}

/* NULL: this host has no node for it. */
static struct files_node *node_of(const struct change *change, const struct files_name *name,
                                  const struct renamed *file)
{
    const struct files_nodes *nodes = &change->base.files->nodes;

    return file->entry != 0 ? dfs_files_node_primary(nodes, file->entry) : dfs_files_node_at(nodes, name);
}

/* Whether other hosts cannot see the file before they also see all its changes so far. */
static bool is_unpublished(const struct files_node *node)
{
    const struct files_upload *upload = node->dirty != NULL ? node->dirty->upload : NULL;

    return node->state.is_reserved != 0 && (upload == NULL || node->dirty->phase != FILES_DIRTY_UPLOADING ||
                                            upload->kind == DFS_EDIT_SPILL || upload->change == node->dirty->change);
}

/* Programs publish a file by renaming it, often before they close it. The new name must not show less than they have
 * written. An unpublished file can wait for its close, unless it replaces another. */
static bool must_commit_first(struct change *change, struct files_node *source)
{
    const bool replaces = change->must_commit || dfs_files_node_at(&change->base.files->nodes, &change->to) != NULL;

    /* In the posix mode, only a write lease may hide it. */
    const bool must_show = dfs_files_mode_publishes(change->base.files) && !change->to.parent->lease.is_exclusive;

    return source != NULL && (replaces || must_show || !is_unpublished(source)) &&
           commits_first(change, source, &change->source.has_committed);
}

static void rename_go(struct files_request *request, enum dfs_status status, const char *words)
{
    struct change *change = dfs_container_of(request, struct change, base);
    struct dfs_files *files = request->files;
    struct files_address from;
    struct files_address to;

    if (status == DFS_OK)
        status = dfs_files_address(files, change->to.parent, change->to.text, &to);
    if (!may_send(change, status, words, &from) || identifies_first(change, &change->name, &from, &change->source) ||
        must_commit_first(change, node_of(change, &change->name, &change->source)))
        return;
    const struct dfs_m_rename rename = {.path = dfs_text_of(from.path),
                                        .kind = change->name.is_beside ? DFS_KIND_FILE : DFS_KIND_ANY,
                                        .to_path = dfs_text_of(to.path),
                                        .if_absent = change->if_absent || change->is_unchecked,
                                        .in_folder = true,
                                        .session = dfs_files_request_stamp(request),
                                        .at = from.at,
                                        .to_at = to.at};

    send(change, DFS_CLIENT_RENAME, &rename, on_renamed);
}

static void on_exchanged(struct files_call *call, const struct dfs_client_result *result)
{
    struct change *change = dfs_container_of(call, struct change, base.call);
    struct files_nodes *nodes = &change->base.files->nodes;
    const struct files_name *const names[] = {&change->name, &change->to};
    const bool is_done = replied(change, result) != NULL;

    for (size_t i = 0; i < 2 && is_done; i++) {
        struct files_node *node = dfs_files_node_at(nodes, names[i]);

        if (node == NULL)
            continue;
        dfs_files_node_show(node, names[1 - i]->parent);
        dfs_files_node_unname(nodes, node);
        node->seen_at = 0;
    }
    dfs_files_end_status(&change->base, result->status, result->words);
}

static void exchange_go(struct files_request *request, enum dfs_status status, const char *words)
{
    struct change *change = dfs_container_of(request, struct change, base);
    struct files_address from;
    struct files_address to;

    if (status == DFS_OK)
        status = change->name.is_beside ? DFS_BAD_REQUEST
                                        : dfs_files_address(request->files, change->to.parent, change->to.text, &to);
    if (!may_send(change, status, words, &from) || identifies_first(change, &change->name, &from, &change->source) ||
        commits_first(change, node_of(change, &change->name, &change->source), &change->source.has_committed) ||
        identifies_first(change, &change->to, &to, &change->target) ||
        commits_first(change, node_of(change, &change->to, &change->target), &change->target.has_committed))
        return;
    const struct dfs_m_exchange exchange = {.path = dfs_text_of(from.path),
                                            .to_path = dfs_text_of(to.path),
                                            .session = dfs_files_request_stamp(request),
                                            .at = from.at,
                                            .to_at = to.at};

    send(change, DFS_CLIENT_EXCHANGE, &exchange, on_exchanged);
}

void dfs_files_on_rename(struct dfs_files *files, uint64_t id, const struct dfs_files_rename *wanted)
{
    struct files_name name;
    struct files_name to;

    if (!name_of_old(files, id, wanted->parent, wanted->name, &name) ||
        !dfs_files_name_of_new(files, id, wanted->to_parent, wanted->to_name, &to))
        return;
    struct change *change = change_new(files, id, DFS_FILES_RENAME, &name, wanted->exchanges ? exchange_go : rename_go);

    change->base.other = dfs_files_node_use(to.parent);
    change->to = to;
    change->if_absent = wanted->if_absent;
    change->is_unchecked = (to.parent->attributes.mode & STICKY) != 0 && dfs_files_node_at(&files->nodes, &to) == NULL;
    change->base.go(&change->base, DFS_OK, NULL);
}

/* LINK ------------------------------------------------------------------------------------------------------------- */

static void on_linked(struct files_call *call, const struct dfs_client_result *result)
{
    const struct change *change = dfs_container_of(call, struct change, base.call);
    struct files_nodes *nodes = &change->base.files->nodes;
    struct files_node *node = dfs_files_node_find(nodes, change->linked);

    if (node == NULL) {
        on_made(call, result);
        return;
    }
    /* Its link count may have changed, whatever the reply says. */
    node->cache = 0;
    node->seen_at = 0;
    /* Without a reply it may have the name too, so later writes must be stored. */
    if (node->is_unnamed && (result->status == DFS_OK || result->number != DFS_MSG_MADE)) {
        node->is_scratch = false;
        if (node->dirty != NULL)
            dfs_files_dirty_due(node->dirty);
    }
    (void)dfs_files_node_use(node);
    on_made(call, result);
    node->is_unnamed = node->is_unnamed && result->status != DFS_OK;
    dfs_files_node_leave(nodes, node);
}

/* Programs publish a complete file by linking it, as they do by renaming it. */
static void link_go(struct files_request *request, enum dfs_status status, const char *words)
{
    struct change *change = dfs_container_of(request, struct change, base);
    struct files_node *node = dfs_files_node_find(&request->files->nodes, change->linked);
    struct files_address to;

    if (node == NULL) {
        dfs_files_end_status(request, DFS_NOT_FOUND, NULL);
        return;
    }
    if (!may_send(change, status, words, &to) || commits_first(change, node, &change->source.has_committed))
        return;
    const struct dfs_m_link link = {.to_path = dfs_text_of(to.path),
                                    .in_folder = true,
                                    .session = dfs_files_request_stamp(request),
                                    .at = node->entry,
                                    .is_unnamed = node->is_unnamed,
                                    .to_at = to.at};

    send(change, DFS_CLIENT_LINK, &link, on_linked);
}

void dfs_files_on_link(struct dfs_files *files, uint64_t id, const struct dfs_files_link *wanted)
{
    struct files_name name;

    if (dfs_files_node_of(files, id, wanted->node) == NULL ||
        !dfs_files_name_of_new(files, id, wanted->to_parent, wanted->to_name, &name))
        return;
    struct change *change = change_new(files, id, DFS_FILES_LINK, &name, link_go);

    change->linked = wanted->node;
    link_go(&change->base, DFS_OK, NULL);
}
