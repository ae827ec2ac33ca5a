/*
 * tree: folders, files and links are where the requests so far have put them. Each answer of metadata about names agrees
 * with a plain model of the tree (sim/model/tree.h): so a folder moves at once with all that is in it, nothing is lost or
 * there twice, also after a start of metadata and on a restored backup.
 *
 * Answers leave metadata in the order in which it has decided (core/meta/server/reply.h). So each is compared with the
 * tree after all earlier ones. A change without an answer has happened or not; the model follows both.
 * A parked request is decided after those that arrive meanwhile.
 *
 * Only runs that ask for folders have it. Elsewhere each path is a register, and `linearizable` judges it.
 */
#include "core/base/mem.h"
#include "core/meta/server/server.h"
#include "core/meta/state/namespace.h"
#include "core/meta/state/sessions.h"
#include "sim/checkers/checkers.h"
#include "sim/checkers/consistency/tree_watch.h"
#include "sim/model/trees.h"
#include "sim/nemesis/nemesis.h"
#include "sim/replicas/snapshots.h"
#include "sim/world/exemptions.h"

#include <string.h>

/* A request that metadata has got. */
struct asked {
    struct dfs_list link; /* in the order of arrival */
    uint64_t conn;
    uint32_t request;
    bool is_passed; /* a later one was answered: this answer is lost, or late */
    bool may_wait;  /* metadata reads no more from a client to which it owes many answers: it may have got this later */
    bool is_composed;
    bool has_happened;     /* no request has asked for it, so it gets no answer */
    uint64_t truncated;    /* of such a truncation: the number of its empty version */
    bool may_precede;      /* it was decided in the step of a truncation, perhaps before that */
    bool may_detach;       /* it may give its name another inode: a RESTORE, or the COMMIT of an old client */
    uint64_t arrival;      /* counts requests */
    bool is_parked;        /* after the previous step */
    bool is_undecided;     /* it has no outcome: it waits, or its client must retry */
    bool is_new;           /* it has arrived in this step */
    bool is_accepted;      /* OPEN: the leader had an upload for it after that step */
    struct dfs_id planned; /* OPEN: the file that was promised; zeros: none yet */
    dfs_time_ns at;
    struct sim_tree_request asks; /* its texts point behind the struct */
};

/* A change, or the beginning of an upload, by its id. */
struct operation {
    struct dfs_id id; /* the key */
    struct dfs_list link;
    bool is_answered;
    enum dfs_status status;
    dfs_time_ns answered_at;
    bool has_folder; /* `folder` was found when the upload was accepted */
    uint64_t folder;
};

struct upload {
    struct dfs_id file; /* the key */
    struct dfs_list link;
    uint64_t folder; /* the birth of the folder into which it goes; 0: by its path */
    uint64_t entry;  /* the file that it edits; 0: none */
    bool if_absent;
    bool separates_links;
    bool fills_reservation;
    uint64_t if_version;
    bool is_composed;
    bool is_object;
    struct dfs_text path; /* the texts point behind the struct */
    struct dfs_text required;
    struct dfs_text consumed;
};

/* The metadata server may commit it within another session's request, and no reply says so. */
struct truncation {
    uint64_t entry;
    uint32_t generation; /* that the file then has */
    bool has_name;       /* the file had one before this step */
};

struct state {
    const struct sim_run *run;
    bool is_on;
    struct sim_trees trees;
    struct dfs_list asked;
    struct dfs_list unanswered; /* requests to earlier leaders */
    struct dfs_list operations;
    struct dfs_map operations_by_id;
    struct dfs_list uploads;
    struct dfs_map uploads_by_file;
    uint64_t arrivals;
    struct sim_watch watch;
    struct truncation *truncations;
    size_t truncations_count;
    uint64_t leased;     /* an implied directory whose write lease was requested in this step; 0: none */
    bool may_leave;      /* an ABANDON or RENEW has arrived in this step */
    dfs_time_ns left_at; /* when metadata began to run on an older copy of its directory */
};

static void init(struct sim_run *run, void *arg)
{
    struct state *state = arg;

    dfs_list_init(&state->asked);
    dfs_list_init(&state->unanswered);
    dfs_list_init(&state->operations);
    dfs_list_init(&state->uploads);
    dfs_map_init(&state->operations_by_id, offsetof(struct operation, id), sizeof(struct dfs_id), 0);
    dfs_map_init(&state->uploads_by_file, offsetof(struct upload, file), sizeof(struct dfs_id), 0);
    sim_trees_init(&state->trees);
    state->run = run;
    state->is_on = run->ledger.has_folders;
    for (size_t i = 0; i < run->scenario->faults_count; i++)
        state->trees.keeps_past |= run->scenario->faults[i].kind == SIM_FAULT_START_ON;
}

static void asked_free_all(struct dfs_list *list)
{
    for (struct dfs_list *at; (at = dfs_list_pop(list)) != NULL;)
        dfs_free(dfs_container_of(at, struct asked, link));
}

static void close_state(struct sim_run *run, void *arg)
{
    struct state *state = arg;

    (void)run;
    asked_free_all(&state->asked);
    asked_free_all(&state->unanswered);
    for (struct dfs_list *at; (at = dfs_list_pop(&state->operations)) != NULL;)
        dfs_free(dfs_container_of(at, struct operation, link));
    for (struct dfs_list *at; (at = dfs_list_pop(&state->uploads)) != NULL;)
        dfs_free(dfs_container_of(at, struct upload, link));
    dfs_map_close(&state->operations_by_id);
    dfs_map_close(&state->uploads_by_file);
    dfs_free(state->truncations);
    sim_trees_close(&state->trees);
    sim_watch_close(&state->watch);
}

static void give_up(struct state *state, enum sim_exemption exemption)
{
    (void)sim_exempt(state->run, exemption, state->trees.count > 0);
    sim_trees_give_up(&state->trees);
}

/* Requests ----------------------------------------------------------------------------------------------------------- */

static struct operation *operation_of(struct state *state, const struct dfs_id *id)
{
    struct operation *operation = dfs_map_find(&state->operations_by_id, id);

    if (operation != NULL)
        return operation;
    operation = dfs_alloc_zero(sizeof *operation);
    operation->id = *id;
    dfs_map_insert(&state->operations_by_id, operation);
    dfs_list_push(&state->operations, &operation->link);
    return operation;
}

/* Not all requests are about names, so half as many as metadata allows are enough. */
static bool owes_much(const struct sim_run *run, const struct state *state, uint64_t conn)
{
    uint32_t open = 0;

    dfs_list_each(at, &state->asked) open += dfs_container_of(at, struct asked, link)->conn == conn;
    return open >= run->cluster->meta.config.meta.bounds.answers_per_peer / 2;
}

static size_t text_bytes(const struct sim_tree_request *asks)
{
    return (size_t)asks->path.count + asks->to_path.count + asks->required.count + asks->consumed.count + 4;
}

/* Copies the text to *room, which is zeroed, and advances past its terminator. */
static struct dfs_text text_keep(char **room, struct dfs_text text)
{
    const struct dfs_text kept = {*room, text.count};

    if (text.count > 0)
        memcpy(*room, text.at, text.count);
    *room += text.count + 1;
    return kept;
}

static struct asked *asked_new(const struct sim_run *run, const struct sim_tree_request *asks)
{
    struct asked *asked = dfs_alloc_zero(sizeof *asked + text_bytes(asks));
    char *texts = (char *)(asked + 1);

    asked->at = sim_world_now(run->world);
    asked->asks = *asks;
    asked->asks.path = text_keep(&texts, asks->path);
    asked->asks.to_path = text_keep(&texts, asks->to_path);
    asked->asks.required = text_keep(&texts, asks->required);
    asked->asks.consumed = text_keep(&texts, asks->consumed);
    return asked;
}

static bool is_old(const struct sim_host *host)
{
    const struct sim_node *node = host == NULL ? NULL : sim_host_user(host);

    return node != NULL && node->protocol != 0 && node->protocol < DFS_PROTOCOL_6;
}

static void asked_add(struct sim_run *run, struct state *state, const struct sim_seen *seen,
                      const struct sim_tree_request *asks, bool is_composed)
{
    struct asked *asked = asked_new(run, asks);

    asked->conn = seen->message->conn;
    asked->request = seen->request;
    asked->may_wait = owes_much(run, state, seen->message->conn);
    asked->is_composed = is_composed;
    asked->may_detach = asks->verb == SIM_TREE_RESTORE ||
                        (asks->verb == SIM_TREE_COMMIT && (asks->separates_links || is_old(seen->message->from)));
    asked->is_new = true;
    asked->arrival = ++state->arrivals;
    dfs_list_push(&state->asked, &asked->link);
}

static void upload_add(struct state *state, const struct asked *asked, const struct dfs_id *file)
{
    if (dfs_map_find(&state->uploads_by_file, file) != NULL)
        return;
    struct upload *upload = dfs_alloc_zero(sizeof *upload + text_bytes(&asked->asks));
    char *texts = (char *)(upload + 1);

    upload->file = *file;
    upload->entry = asked->asks.at;
    upload->if_absent = asked->asks.if_absent;
    upload->separates_links = asked->asks.separates_links;
    upload->fills_reservation = asked->asks.fills_reservation;
    upload->if_version = asked->asks.if_number;
    upload->is_composed = asked->is_composed;
    upload->is_object = asked->asks.is_object;
    upload->path = text_keep(&texts, asked->asks.path);
    upload->required = text_keep(&texts, asked->asks.required);
    upload->consumed = text_keep(&texts, asked->asks.consumed);
    dfs_map_insert(&state->uploads_by_file, upload);
    dfs_list_push(&state->uploads, &upload->link);
}

/* An empty upload on a spare plan sends its commit without waiting for the answer to its beginning. */
static void upload_foresee(struct sim_run *run, struct state *state, const struct dfs_id *file)
{
    const struct dfs_meta *meta = sim_cluster_meta(run->cluster);

    dfs_list_each(at, &state->asked)
    {
        struct asked *open = dfs_container_of(at, struct asked, link);

        if (open->asks.verb == SIM_TREE_OPEN && meta != NULL && sim_watch_uploads(meta, &open->asks.operation, file))
            upload_add(state, open, file);
    }
}

/* The last page of a commit. Where the file goes was said when the upload began. */
static void commit_asked(struct sim_run *run, struct state *state, const struct sim_seen *seen,
                         const struct dfs_m_put_commit *m)
{
    const struct upload *upload = dfs_map_find(&state->uploads_by_file, &m->file);
    struct sim_tree_request asks = {
        .verb = SIM_TREE_COMMIT, .operation = m->file, .sets = m->sets, .attributes = m->attributes};

    if (upload == NULL)
        return; /* metadata does not know this upload either */
    if (upload->entry != 0) {
        asks.verb = SIM_TREE_EDIT;
        asks.at = upload->entry;
        if (m->edit.kind == DFS_EDIT_CHANGE || m->edit.merges != 0)
            asks.expected = m->edit.expected;
        if (m->edit.kind != DFS_EDIT_SPILL && m->edit.kind != DFS_EDIT_REBASE &&
            m->edit.kind != DFS_EDIT_COMPACT) /* these change no name */
            asked_add(run, state, seen, &asks, m->edit.kind != DFS_EDIT_REPLACE || upload->is_composed);
        return;
    }
    asks.path = upload->path;
    asks.is_object = upload->is_object;
    asks.required = upload->required;
    asks.consumed = upload->consumed;
    asks.if_absent = upload->if_absent;
    asks.separates_links = upload->separates_links;
    asks.fills_reservation = upload->fills_reservation;
    asks.if_number = upload->if_version;
    asked_add(run, state, seen, &asks, upload->is_composed);
}

/* The request, with the folder of an upload as far as it is known now. */
static const struct sim_tree_request *request_now(struct state *state, struct asked *asked)
{
    if (asked->asks.verb == SIM_TREE_COMMIT) {
        const struct upload *upload = dfs_map_find(&state->uploads_by_file, &asked->asks.operation);

        asked->asks.folder = upload->folder;
    }
    return &asked->asks;
}

/* Hard links, special files, extended attributes and listings of objects. */
static bool posix_request_of(struct sim_watch *watch, uint32_t number, const void *body, struct sim_tree_request *ret)
{
    switch (number) {
    case DFS_MSG_LINK: {
        const struct dfs_m_link *m = body;

        *ret = (struct sim_tree_request){.verb = SIM_TREE_LINK,
                                         .holder = sim_watch_holder(watch, m->session, false),
                                         .at = m->at,
                                         .path = m->path,
                                         .operation = m->operation,
                                         .to_at = m->to_at,
                                         .to_path = m->to_path,
                                         .in_folder = m->in_folder != 0};
        return true;
    }
    case DFS_MSG_EXCHANGE: {
        const struct dfs_m_exchange *m = body;

        *ret = (struct sim_tree_request){.verb = SIM_TREE_EXCHANGE,
                                         .holder = sim_watch_holder(watch, m->session, false),
                                         .at = m->at,
                                         .path = m->path,
                                         .operation = m->operation,
                                         .to_at = m->to_at,
                                         .to_path = m->to_path};
        return true;
    }
    case DFS_MSG_MAKE_SPECIAL: {
        const struct dfs_m_make_special *m = body;

        *ret = (struct sim_tree_request){.verb = SIM_TREE_MAKE,
                                         .holder = sim_watch_holder(watch, m->session, false),
                                         .at = m->at,
                                         .path = m->path,
                                         .operation = m->operation,
                                         .kind = (enum dfs_kind)m->kind,
                                         .in_folder = m->in_folder != 0,
                                         .attributes = m->attributes};
        return true;
    }
    case DFS_MSG_SET_XATTR: {
        const struct dfs_m_set_xattr *m = body;

        *ret = (struct sim_tree_request){.verb = SIM_TREE_SET_XATTR,
                                         .holder = sim_watch_holder(watch, m->session, false),
                                         .at = m->at,
                                         .path = m->path,
                                         .operation = m->operation,
                                         .kind = (enum dfs_kind)m->kind,
                                         .action = (enum dfs_xattr_action)m->action,
                                         .to_path = m->xattr};
        return true;
    }
    case DFS_MSG_LIST_OBJECTS: {
        const struct dfs_m_list_objects *m = body;

        *ret = (struct sim_tree_request){.verb = SIM_TREE_LIST_OBJECTS,
                                         .path = m->prefix,
                                         .to_path = m->after,
                                         .recursive = m->recursive != 0,
                                         .skips_below = m->skips_below != 0};
        return true;
    }
    case DFS_MSG_XATTRS: {
        const struct dfs_m_xattrs *m = body;

        *ret = (struct sim_tree_request){.verb = SIM_TREE_XATTRS,
                                         .holder = sim_watch_holder(watch, m->session, false),
                                         .at = m->at,
                                         .path = m->path,
                                         .kind = (enum dfs_kind)m->kind};
        return true;
    }
    default:
        return false;
    }
}

/* What a message asks. false: nothing that is judged here. */
static bool request_of(struct sim_watch *watch, uint32_t number, const void *body, struct sim_tree_request *ret,
                       bool *ret_composed)
{
    *ret_composed = false;
    switch (number) {
    case DFS_MSG_PUT_OPEN: {
        const struct dfs_m_put_open *m = body;

        *ret = (struct sim_tree_request){.verb = SIM_TREE_OPEN,
                                         .operation = m->operation,
                                         .path = m->path,
                                         .in_folder = m->in_folder != 0,
                                         .if_absent = m->precondition == DFS_IF_ABSENT,
                                         .separates_links = m->separates_links != 0,
                                         .fills_reservation = m->fills_reservation != 0,
                                         .is_object = m->is_object != 0,
                                         .required = m->required,
                                         .consumed = m->consumed,
                                         .if_number = m->precondition == DFS_IF_VERSION ? m->if_version : 0};
        if (m->at != 0)
            *ret = (struct sim_tree_request){.verb = SIM_TREE_OPEN, .operation = m->operation, .at = m->at};
        *ret_composed = m->composed != 0 || m->is_patch != 0;
        return m->spare != DFS_SPARE_ASK; /* that one names no file yet */
    }
    case DFS_MSG_CREATE: {
        const struct dfs_m_create *m = body;

        *ret = (struct sim_tree_request){.verb = SIM_TREE_CREATE,
                                         .operation = m->operation,
                                         .at = m->at,
                                         .path = m->path,
                                         .holder = sim_watch_holder(watch, m->session, true),
                                         .if_absent = m->exclusive != 0,
                                         .publishes = m->publishes != 0,
                                         .attributes = m->attributes};
        return true;
    }
    case DFS_MSG_MAKE: {
        const struct dfs_m_make *m = body;

        *ret = (struct sim_tree_request){.verb = SIM_TREE_MAKE,
                                         .at = m->at,
                                         .operation = m->operation,
                                         .path = m->path,
                                         .kind = (enum dfs_kind)m->kind,
                                         .in_folder = m->in_folder != 0,
                                         .is_object = m->is_object != 0,
                                         .required = m->required,
                                         .attributes = m->attributes};
        return true;
    }
    case DFS_MSG_SET_ATTRIBUTES: {
        const struct dfs_m_set_attributes *m = body;

        *ret = (struct sim_tree_request){.verb = SIM_TREE_SET,
                                         .holder = sim_watch_holder(watch, m->session, false),
                                         .at = m->at,
                                         .operation = m->operation,
                                         .path = m->path,
                                         .kind = (enum dfs_kind)m->kind,
                                         .if_number = m->entry,
                                         .sets = m->sets,
                                         .attributes = m->attributes};
        return true;
    }
    case DFS_MSG_RENAME: {
        const struct dfs_m_rename *m = body;

        *ret = (struct sim_tree_request){.verb = SIM_TREE_RENAME,
                                         .holder = sim_watch_holder(watch, m->session, false),
                                         .at = m->at,
                                         .to_at = m->to_at,
                                         .operation = m->operation,
                                         .path = m->path,
                                         .to_path = m->to_path,
                                         .kind = (enum dfs_kind)m->kind,
                                         .in_folder = m->in_folder != 0,
                                         .if_absent = m->if_absent != 0};
        return true;
    }
    case DFS_MSG_UNLINK: {
        const struct dfs_m_unlink *m = body;

        *ret = (struct sim_tree_request){.verb = SIM_TREE_UNLINK,
                                         .holder = sim_watch_holder(watch, m->session, false),
                                         .at = m->at,
                                         .operation = m->operation,
                                         .path = m->path,
                                         .kind = (enum dfs_kind)m->kind,
                                         .in_folder = m->in_folder != 0,
                                         .is_object = m->is_object != 0,
                                         .bucket_bytes = m->bucket_bytes,
                                         .if_number = m->if_version};
        return true;
    }
    case DFS_MSG_MOVE: {
        const struct dfs_m_move *m = body;

        *ret = (struct sim_tree_request){.verb = SIM_TREE_MOVE,
                                         .operation = m->operation,
                                         .path = m->path,
                                         .to_path = m->to_path,
                                         .if_absent = m->precondition == DFS_IF_ABSENT};
        return true;
    }
    case DFS_MSG_REMOVE: {
        const struct dfs_m_remove *m = body;

        *ret = (struct sim_tree_request){.verb = SIM_TREE_REMOVE,
                                         .operation = m->operation,
                                         .path = m->path,
                                         .kind = DFS_KIND_FILE,
                                         .if_number = m->if_version};
        return true;
    }
    case DFS_MSG_RESTORE: {
        const struct dfs_m_restore *m = body;

        *ret = (struct sim_tree_request){.verb = SIM_TREE_RESTORE, .operation = m->operation, .path = m->path};
        return true;
    }
    case DFS_MSG_LOOK: {
        const struct dfs_m_look *m = body;

        *ret = (struct sim_tree_request){.verb = SIM_TREE_LOOK,
                                         .holder = sim_watch_holder(watch, m->session, false),
                                         .at = m->at,
                                         .path = m->path,
                                         .is_object = m->is_object != 0,
                                         .kind = (enum dfs_kind)m->kind};
        return true;
    }
    case DFS_MSG_READ_FOLDER: {
        const struct dfs_m_read_folder *m = body;

        *ret = (struct sim_tree_request){.verb = SIM_TREE_READ_FOLDER,
                                         .holder = sim_watch_holder(watch, m->session, false),
                                         .at = m->at,
                                         .path = m->path,
                                         .to_path = m->after};
        return true;
    }
    case DFS_MSG_LIST: {
        const struct dfs_m_list *m = body;

        *ret = (struct sim_tree_request){.verb = SIM_TREE_LIST, .path = m->prefix, .to_path = m->after};
        return m->recursive != 0;
    }
    case DFS_MSG_GET_OPEN: {
        const struct dfs_m_get_open *m = body;

        *ret = (struct sim_tree_request){.verb = SIM_TREE_FIND, .path = m->path};
        return m->version == 0 && dfs_id_is_zero(&m->file) && m->first_block == 0 && m->offset == 0;
    }
    case DFS_MSG_STAT: {
        const struct dfs_m_stat *m = body;

        *ret = (struct sim_tree_request){.verb = SIM_TREE_FIND, .path = m->path};
        return m->version == 0 && m->first_block == 0;
    }
    default:
        return posix_request_of(watch, number, body, ret);
    }
}

/* A snapshot or a schedule makes its directory explicit. */
static void on_snapshot(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    struct state *state = arg;
    const bool is_judged = state->is_on && seen->message->to == sim_cluster_meta_host(run->cluster);
    const void *body = is_judged ? sim_seen_body(run, seen) : NULL;
    const struct dfs_m_set_snapshot *snapshot = seen->number == DFS_MSG_SET_SNAPSHOT ? body : NULL;
    const struct dfs_m_set_schedule *schedule = seen->number == DFS_MSG_SET_SCHEDULE ? body : NULL;
    struct sim_tree_request asks = {.verb = SIM_TREE_SNAPSHOT};

    (void)when;
    if (snapshot != NULL ? snapshot->deletes != 0 : schedule == NULL || schedule->every_ms == 0)
        return;
    asks.operation = snapshot != NULL ? snapshot->operation : schedule->operation;
    asks.path = snapshot != NULL ? snapshot->path : schedule->path;
    asked_add(run, state, seen, &asks, false);
}

static void on_request(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const uint32_t number = seen->number;
    struct state *state = arg;
    struct sim_tree_request asks;
    bool is_composed;

    (void)when;
    state->is_on &= !run->ledger.has_scopes; /* the checker `lifecycle` takes over */
    if (!state->is_on || seen->message->to != sim_cluster_meta_host(run->cluster) ||
        strcmp(sim_host_name(seen->message->from), SIM_SNAPSHOTTER_HOST) == 0)
        return;
    const void *body = sim_seen_body(run, seen);

    if (body == NULL)
        return;
    if (number == DFS_MSG_PUT_COMMIT) {
        const struct dfs_m_put_commit *m = body;

        if (m->last) {
            upload_foresee(run, state, &m->file);
            commit_asked(run, state, seen, m);
        }
    } else if (request_of(&state->watch, number, body, &asks, &is_composed)) {
        if (run->snapshots != NULL && run->snapshots->count + run->ledger.asked[SIM_OP_SNAPSHOT] > 0 &&
            asks.path.count > 0 && memmem(asks.path.at, asks.path.count, ".snapshots", strlen(".snapshots")) != NULL)
            return; /* sim/workload/past.c judges it */
        if (asks.verb == SIM_TREE_CREATE && asks.holder == 0)
            give_up(state, SIM_EXEMPT_TREE_MANY_SESSIONS);
        asked_add(run, state, seen, &asks, is_composed);
    }
}

static void on_leaving(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    (void)when;
    ((struct state *)arg)->may_leave |= seen->message->to == sim_cluster_meta_host(run->cluster);
}

struct leaving {
    struct sim_run *run;
    struct state *state;
};

/* It comes before the requests of this step, which may have ended a lapsed session to take its name. */
static struct asked *add_happened(const struct leaving *leaving, const struct sim_tree_request *leave)
{
    struct dfs_list *all = &leaving->state->asked;
    struct dfs_list *before = all;

    while (before->prev != all && dfs_container_of(before->prev, struct asked, link)->is_new)
        before = before->prev;
    struct asked *asked = asked_new(leaving->run, leave);

    asked->has_happened = true;
    dfs_list_insert(before, &asked->link);
    return asked;
}

static void on_left(void *arg, const struct sim_tree_request *leave)
{
    (void)add_happened(arg, leave);
}

static void on_write_lease(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_write_lease *m = sim_seen_body(run, seen);
    const struct dfs_meta *meta = sim_host_machine(seen->message->to);
    const struct meta_folder *folder = m != NULL && meta != NULL && dfs_meta_is_ready(meta)
                                           ? meta_folders_find_entry(&meta->ns->folders, m->entry)
                                           : NULL;

    (void)when;
    if (folder != NULL && !folder->made && seen->message->to == sim_cluster_meta_host(run->cluster))
        ((struct state *)arg)->leased = m->entry;
}

/* A write lease makes its directory explicit, as setting no attributes would. */
static void find_write_lease(struct sim_run *run, struct state *state, const struct dfs_meta *meta)
{
    if (state->leased != 0 && meta_holds_of_entry(meta->sessions, state->leased, 0) != NULL)
        on_left(&(struct leaving){run, state},
                &(struct sim_tree_request){.verb = SIM_TREE_SET, .at = state->leased, .kind = DFS_KIND_FOLDER});
    state->leased = 0;
}

static void on_truncating(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_truncating *m = sim_seen_body(run, seen);
    const struct dfs_meta *meta = sim_host_machine(seen->message->to);
    struct state *state = arg;

    (void)when;
    if (m == NULL || m->withdraws != 0)
        return;
    const struct meta_version *newest =
        meta != NULL && dfs_meta_is_ready(meta) ? meta_namespace_entry(meta->ns, m->entry) : NULL;

    if (newest != NULL && newest->generation == dfs_generation_truncated(m->generation))
        return; /* it repeats one that has been committed */
    state->truncations = dfs_grow_array(state->truncations, state->truncations_count, sizeof *state->truncations);
    state->truncations[state->truncations_count++] =
        (struct truncation){m->entry, dfs_generation_truncated(m->generation), newest != NULL && newest->trash == 0};
}

/* The empty version that a truncation has made. A parked commit may have replaced it in the same step. */
static const struct meta_version *truncated_version(const struct dfs_meta *meta, const struct meta_version *newest)
{
    const struct meta_version *version;

    if (newest->size_bytes == 0)
        return newest;
    for (meta_version_no number = 1; (version = meta_namespace_each(meta->ns, &number)) != NULL;) {
        if (version->entry == newest->entry && version->generation == newest->generation && version->size_bytes == 0 &&
            version->path != 0 && (version->file.flags & META_FILE_ALIAS) == 0)
            return version;
    }
    return NULL;
}

static void add_truncation(struct sim_run *run, struct state *state, const struct meta_version *empty)
{
    struct asked *edit = add_happened(
        &(struct leaving){run, state},
        &(struct sim_tree_request){.verb = SIM_TREE_EDIT, .at = empty->entry, .operation = empty->file.id});

    edit->truncated = empty->version;
    for (struct dfs_list *at = edit->link.next; at != &state->asked; at = at->next)
        dfs_container_of(at, struct asked, link)->may_precede = true;
}

/* Among the requests of one step, the version in an answer shows whether a truncation of its file came later. */
static void postpone_truncations(struct state *state, struct asked *answered, const struct dfs_w_item *item)
{
    if (!answered->may_precede || item == NULL)
        return;
    for (struct dfs_list *at = state->asked.next; at != &answered->link;) {
        struct asked *asked = dfs_container_of(at, struct asked, link);

        at = at->next;
        if (asked->asks.at == item->entry && asked->truncated > item->version) {
            dfs_list_remove(&asked->link);
            dfs_list_insert(answered->link.next, &asked->link);
        }
    }
}

/* The checkers of programs judge whether it was right to commit one. */
static void find_truncations(struct sim_run *run, struct state *state, const struct dfs_meta *meta)
{
    for (size_t i = state->truncations_count; i-- > 0;) {
        const struct truncation truncation = state->truncations[i];
        const struct meta_version *newest = meta_namespace_entry(meta->ns, truncation.entry);
        const struct meta_version *empty =
            newest != NULL && newest->generation == truncation.generation && (newest->trash == 0 || truncation.has_name)
                ? truncated_version(meta, newest)
                : NULL;

        state->truncations[i].has_name = newest != NULL && newest->trash == 0;
        if (empty != NULL)
            add_truncation(run, state, empty);
        if (newest == NULL || newest->generation == truncation.generation)
            state->truncations[i] = state->truncations[--state->truncations_count];
    }
}

/* Parked requests are dispatched after the one that has just arrived, in the order of their own arrival. */
static void parked_move_last(struct state *state)
{
    struct dfs_list parked;

    dfs_list_init(&parked);
    dfs_list_each(at, &state->asked)
    {
        struct asked *asked = dfs_container_of(at, struct asked, link);
        struct dfs_list *before = &parked;

        if (!asked->is_parked)
            continue;
        while (before->prev != &parked && dfs_container_of(before->prev, struct asked, link)->arrival > asked->arrival)
            before = before->prev;
        asked->is_new = true;
        dfs_list_remove(at);
        dfs_list_insert(before, at);
    }
    for (struct dfs_list *at; (at = dfs_list_pop(&parked)) != NULL;)
        dfs_list_push(&state->asked, at);
}

static void after_step(struct sim_run *run, void *arg, struct sim_host *host, const struct dfs_event *event,
                       dfs_time_ns deadline)
{
    const struct dfs_meta *meta = sim_host_machine(host);
    struct state *state = arg;

    (void)event, (void)deadline;
    if (!state->is_on || host != sim_cluster_meta_host(run->cluster) || !dfs_meta_is_ready(meta))
        return;
    parked_move_last(state);
    sim_watch_step(&state->watch, meta, state->may_leave, on_left, &(struct leaving){run, state});
    state->may_leave = false;
    find_write_lease(run, state, meta);
    find_truncations(run, state, meta);
    dfs_list_each(at, &state->asked)
    {
        struct asked *asked = dfs_container_of(at, struct asked, link);

        asked->is_parked = asked->is_new && sim_watch_is_parked(meta, asked->request, &asked->asks.operation);
        asked->is_undecided = (asked->is_new || asked->is_undecided) && !asked->has_happened &&
                              !sim_watch_is_decided(meta, &asked->asks.operation);
        asked->is_accepted |=
            asked->is_new && asked->asks.verb == SIM_TREE_OPEN && sim_watch_has_upload(meta, &asked->asks.operation);
        if (asked->is_new && asked->may_detach)
            asked->asks.sole_entry = sim_watch_sole_entry(meta, &asked->asks);
        asked->is_new = false;
    }
}

/* Answers ------------------------------------------------------------------------------------------------------------ */

static void state_take(const struct dfs_w_state *state, struct sim_tree_answer *answer)
{
    answer->state = state;
    answer->is_removed = state->is_removed != 0;
    answer->is_reserved = state->is_reserved != 0;
}

/* What an answer says of names. false: nothing. */
static bool answer_of(const struct sim_seen *seen, const void *body, struct sim_tree_answer *ret)
{
    *ret =
        (struct sim_tree_answer){.status = DFS_OK, .is_old = is_old(seen->message->from) || is_old(seen->message->to)};
    switch (seen->number) {
    case DFS_MSG_XATTRS_DONE:
        ret->xattrs = ((const struct dfs_m_xattrs_done *)body)->xattrs;
        return true;
    case DFS_MSG_STATUS:
        ret->status = (enum dfs_status)((const struct dfs_m_status *)body)->status;
        return ret->status != DFS_OK;
    case DFS_MSG_PUT_PLAN:
        ret->file = ((const struct dfs_m_put_plan *)body)->file;
        return true;
    case DFS_MSG_PUT_DONE:
        ret->status = (enum dfs_status)((const struct dfs_m_put_done *)body)->status;
        ret->version = ((const struct dfs_m_put_done *)body)->version;
        ret->file = ((const struct dfs_m_put_done *)body)->file;
        if (((const struct dfs_m_put_done *)body)->is_extended)
            ret->item = &((const struct dfs_m_put_done *)body)->item;
        state_take(&((const struct dfs_m_put_done *)body)->state, ret);
        return true;
    case DFS_MSG_CHANGED:
        ret->status = (enum dfs_status)((const struct dfs_m_changed *)body)->status;
        ret->version = ((const struct dfs_m_changed *)body)->version;
        return true;
    case DFS_MSG_MADE:
        ret->status = (enum dfs_status)((const struct dfs_m_made *)body)->status;
        ret->item = &((const struct dfs_m_made *)body)->item;
        state_take(&((const struct dfs_m_made *)body)->state, ret);
        return true;
    case DFS_MSG_LOOKED:
        ret->item = &((const struct dfs_m_looked *)body)->item;
        ret->is_explicit = ((const struct dfs_m_looked *)body)->is_explicit != 0;
        state_take(&((const struct dfs_m_looked *)body)->state, ret);
        return true;
    case DFS_MSG_OBJECTS_PAGE:
        ret->objects = ((const struct dfs_m_objects_page *)body)->objects;
        ret->count = ((const struct dfs_m_objects_page *)body)->objects_count;
        ret->more = ((const struct dfs_m_objects_page *)body)->more != 0;
        ret->next = ((const struct dfs_m_objects_page *)body)->next;
        return true;
    case DFS_MSG_FOLDER_PAGE:
        ret->items = ((const struct dfs_m_folder_page *)body)->items;
        ret->count = ((const struct dfs_m_folder_page *)body)->items_count;
        ret->more = ((const struct dfs_m_folder_page *)body)->more != 0;
        return true;
    case DFS_MSG_LIST_PAGE:
        ret->entries = ((const struct dfs_m_list_page *)body)->entries;
        ret->count = ((const struct dfs_m_list_page *)body)->entries_count;
        ret->more = ((const struct dfs_m_list_page *)body)->more != 0;
        return true;
    case DFS_MSG_GET_PLAN:
        ret->version = ((const struct dfs_m_get_plan *)body)->version;
        ret->file = ((const struct dfs_m_get_plan *)body)->file;
        if (((const struct dfs_m_get_plan *)body)->is_extended)
            ret->item = &((const struct dfs_m_get_plan *)body)->item;
        return true;
    case DFS_MSG_STAT_DONE:
        ret->version = ((const struct dfs_m_stat_done *)body)->version;
        ret->file = ((const struct dfs_m_stat_done *)body)->file;
        return true;
    default:
        return false;
    }
}

/* Does the status follow from the tree? Others, such as UNAVAILABLE, say nothing about names, and nothing has changed. */
static bool is_about_names(const struct asked *asked, enum dfs_status status)
{
    switch ((int)status) {
    case DFS_OK:
    case DFS_EXISTS:
    case DFS_PRECONDITION_FAILED:
    case DFS_NOT_A_FOLDER:
    case DFS_IS_A_FOLDER:
    case DFS_NOT_EMPTY:
    case DFS_NO_XATTR:
        return true;
    case DFS_NOT_FOUND: /* of a composed file, also that a version is gone whose blocks it was to have */
        return !asked->is_composed;
    case DFS_BAD_REQUEST:
        return asked->asks.verb == SIM_TREE_RENAME || asked->asks.verb == SIM_TREE_EXCHANGE;
    default:
        return false;
    }
}

static uint64_t folder_in(struct sim_trees *trees, uint32_t tree, const struct sim_tree_request *asks)
{
    const uint32_t place = sim_tree_around(&trees->all[tree], &trees->names, asks->path);

    return place == SIM_TREE_NONE ? 0 : trees->all[tree].nodes[place].birth;
}

/* The folder of a file that is to be stored. After lost answers it may be another one in another possible tree. Then nobody can say where the file goes. */
static uint64_t folder_around(struct state *state, const struct sim_tree_request *asks)
{
    struct sim_trees *trees = &state->trees;
    const uint64_t folder = trees->count == 0 ? 0 : folder_in(trees, 0, asks);

    for (uint32_t i = 1; i < trees->count; i++) {
        if (folder_in(trees, i, asks) != folder) {
            give_up(state, SIM_EXEMPT_TREE_DIRECTORY_UNKNOWN);
            return 0;
        }
    }
    return folder;
}

/* The answer to the beginning of an upload does not wait for the journal, so it overtakes others. The folder into which the file
 * goes is known when a later answer shows how far metadata was. */
static void folder_find(struct state *state, const struct asked *open)
{
    struct operation *operation = operation_of(state, &open->asks.operation);
    struct upload *upload = dfs_map_find(&state->uploads_by_file, &open->planned);

    if (!open->asks.in_folder)
        return; /* the file goes to its path, whatever folder that is in then */
    if (!open->is_accepted && upload == NULL)
        return; /* a refused attempt binds no directory: its retry is decided anew */
    operation->folder = operation->has_folder ? operation->folder : folder_around(state, &open->asks);
    operation->has_folder = operation->folder != 0;
    if (upload != NULL)
        upload->folder = operation->folder;
}

/* Metadata has decided everything that it was asked before this, and nothing more will be heard of it. */
static void pass_earlier(struct sim_run *run, struct state *state, struct asked *answered)
{
    if (answered->is_parked) {
        dfs_list_remove(&answered->link);
        dfs_list_push(&state->asked, &answered->link);
    }
    for (struct dfs_list *at = state->asked.next; at != &answered->link;) {
        struct asked *asked = dfs_container_of(at, struct asked, link);
        const bool is_new = !asked->is_passed;

        at = at->next;
        if (asked->is_parked)
            continue;
        if (asked->has_happened) {
            sim_trees_happened(&state->trees, &asked->asks);
            sim_trees_note(&state->trees, asked->at, sim_world_now(run->world));
            dfs_list_remove(&asked->link);
            dfs_free(asked);
            continue;
        }
        asked->is_passed = true;
        if (is_new && sim_tree_changes(asked->asks.verb) && !operation_of(state, &asked->asks.operation)->is_answered) {
            if (asked->may_wait)
                give_up(state, SIM_EXEMPT_TREE_ORDER_UNKNOWN);
            else
                sim_trees_unanswered(&state->trees, request_now(state, asked));
        }
        if (!is_new || asked->asks.verb != SIM_TREE_OPEN)
            continue;
        folder_find(state, asked);
        if (!dfs_id_is_zero(&asked->planned)) {
            dfs_list_remove(&asked->link);
            dfs_free(asked);
        }
    }
}

static const char *const verbs[] = {
    [SIM_TREE_MAKE] = "create",
    [SIM_TREE_SET] = "set attributes of",
    [SIM_TREE_RENAME] = "rename",
    [SIM_TREE_UNLINK] = "unlink",
    [SIM_TREE_MOVE] = "move",
    [SIM_TREE_REMOVE] = "remove",
    [SIM_TREE_RESTORE] = "restore",
    [SIM_TREE_COMMIT] = "store",
    [SIM_TREE_OPEN] = "begin storing",
    [SIM_TREE_LOOK] = "look up",
    [SIM_TREE_FIND] = "find",
    [SIM_TREE_READ_FOLDER] = "read directory",
    [SIM_TREE_LIST] = "list",
    [SIM_TREE_LIST_OBJECTS] = "list objects",
    [SIM_TREE_CREATE] = "reserve",
    [SIM_TREE_EDIT] = "edit",
    [SIM_TREE_LINK] = "link",
    [SIM_TREE_EXCHANGE] = "exchange",
    [SIM_TREE_SET_XATTR] = "set xattr of",
    [SIM_TREE_XATTRS] = "get xattrs of",
    [SIM_TREE_SNAPSHOT] = "take a snapshot of",
};

static void judge(struct sim_run *run, struct state *state, struct asked *asked, const struct sim_tree_answer *answer)
{
    const struct sim_tree_request *asks = request_now(state, asked);
    struct operation *operation = sim_tree_changes(asks->verb) ? operation_of(state, &asks->operation) : NULL;
    const bool is_repeated = operation != NULL && operation->is_answered && operation->status == answer->status;
    struct dfs_why why;

    if (!sim_trees_answered(&state->trees, asks, answer, is_repeated, &why))
        sim_run_violation(
            run, "tree", sim_cluster_meta_host(run->cluster),
            "the response %s to \"%s %.*s%s%.*s\" (inode %llu) is inconsistent with every possible order of the "
            "earlier operations: %s",
            dfs_status_name(answer->status), verbs[asks->verb], (int)asks->path.count, asks->path.at,
            asks->to_path.count > 0 ? " > " : "", (int)asks->to_path.count, asks->to_path.at,
            (unsigned long long)asks->at, why.text);
    if (operation == NULL)
        return;
    operation->is_answered = true;
    operation->status = answer->status;
    operation->answered_at = sim_world_now(run->world);
    if (answer->status == DFS_OK)
        sim_trees_note(&state->trees, asked->at, sim_world_now(run->world));
}

static struct asked *asked_find(struct dfs_list *list, const struct sim_seen *reply)
{
    dfs_list_each(at, list)
    {
        struct asked *asked = dfs_container_of(at, struct asked, link);

        if (asked->conn == reply->message->conn && asked->request == reply->request)
            return asked;
    }
    return NULL;
}

/* A deposed leader's reply changes nothing now. But a change that it acknowledges is in the journal, so the new leader
 * must have it. Like the reply to a retry, it may be the first to name an entry. */
static void on_late_answer(struct sim_run *run, struct state *state, const struct sim_seen *seen)
{
    const struct asked *asked = asked_find(&state->unanswered, seen);
    const void *body = asked == NULL ? NULL : sim_seen_body(run, seen);
    struct sim_tree_answer answer;

    if (body == NULL || !answer_of(seen, body, &answer) || !is_about_names(asked, answer.status) ||
        SIM_EXEMPT(run, TREE_LATE_REPLY, !sim_tree_changes(asked->asks.verb) || answer.status != DFS_OK))
        return;
    const struct operation *operation = operation_of(state, &asked->asks.operation);
    struct dfs_why why;

    if (operation->is_answered ? operation->status != DFS_OK : !sim_trees_confirm(&state->trees, &asked->asks))
        sim_run_violation(run, "tree", seen->message->from,
                          "a deposed leader acknowledged \"%s %.*s\", but the new leader lacks that change",
                          verbs[asked->asks.verb], (int)asked->asks.path.count, asked->asks.path.at);
    if (seen->number == DFS_MSG_MADE)
        (void)sim_trees_answered(&state->trees, &asked->asks, &answer, true, &why);
}

static void on_answer(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    struct state *state = arg;
    struct sim_tree_answer answer;

    (void)when;
    if (!state->is_on)
        return;
    if (seen->message->from != sim_cluster_meta_host(run->cluster)) {
        on_late_answer(run, state, seen);
        return;
    }
    struct asked *asked = asked_find(&state->asked, seen);
    const void *body = asked == NULL ? NULL : sim_seen_body(run, seen);

    if (body == NULL || !answer_of(seen, body, &answer))
        return;
    if (asked->asks.verb == SIM_TREE_OPEN && answer.status == DFS_OK) {
        asked->planned = answer.file;
        upload_add(state, asked, &answer.file);
        if (!asked->is_passed)
            return; /* it stays until its folder is known */
        folder_find(state, asked);
    } else if (is_about_names(asked, answer.status)) {
        postpone_truncations(state, asked, answer.item);
        pass_earlier(run, state, asked);
        judge(run, state, asked, &answer);
    }
    dfs_list_remove(&asked->link);
    dfs_free(asked);
}

/* Starts of metadata ---------------------------------------------------------------------------------------------------- */

/* Metadata has ended. Of what it has not answered, it has done a first part. */
static void ended(const struct sim_run *run, struct state *state)
{
    const struct sim_tree_request **open;
    size_t count = 0;

    dfs_list_each(at, &state->asked) count++;
    open = dfs_alloc_zero_array(count + 1, sizeof(struct sim_tree_request *));
    count = 0;
    dfs_list_each(at, &state->asked)
    {
        struct asked *asked = dfs_container_of(at, struct asked, link);

        if (!asked->is_passed && !asked->is_parked && !asked->is_undecided && sim_tree_changes(asked->asks.verb) &&
            !operation_of(state, &asked->asks.operation)->is_answered)
            open[count++] = request_now(state, asked);
    }
    sim_trees_ended(&state->trees, open, count);
    sim_trees_note(&state->trees, sim_world_now(run->world), sim_world_now(run->world));
    dfs_free(open);
    sim_watch_restart(&state->watch);
    /* The next leader looks up the directory of a resumed upload again. */
    dfs_list_each(at, &state->operations) dfs_container_of(at, struct operation, link)->has_folder = false;
    for (struct dfs_list *at; (at = dfs_list_pop(&state->asked)) != NULL;)
        dfs_list_push(&state->unanswered, at);
}

static void on_metadata(struct sim_run *run, void *arg, struct sim_host *host, enum sim_host_change change)
{
    struct state *state = arg;

    (void)host;
    if (state->is_on && (change == SIM_HOST_CRASHED || change == SIM_HOST_STOPPED))
        ended(run, state);
}

/* Metadata starts on an older copy of its directory, or on its own again. */
static void on_fault(struct sim_run *run, void *arg, size_t index, const struct sim_fault *fault, struct sim_host *host,
                     bool begins)
{
    struct state *state = arg;

    if (!state->is_on || fault->kind != SIM_FAULT_START_ON || fault->disk != SIM_START_OLDER ||
        run->cluster->log != NULL || (host != NULL && host != run->cluster->meta.host))
        return;
    const dfs_time_ns back_to = begins ? sim_nemesis_taken_at(run->nemesis, index) : state->left_at;

    if (begins) {
        state->left_at = sim_world_now(run->world);
        ended(run, state);
    }
    sim_watch_restart(&state->watch);
    sim_trees_go_back(&state->trees, back_to, !begins);
    dfs_list_each(at, &state->operations)
    {
        struct operation *operation = dfs_container_of(at, struct operation, link);

        /* On its own directory again, metadata remembers what the older copy did not know. */
        operation->is_answered = operation->answered_at != 0 && operation->answered_at <= back_to;
    }
}

/* A file that the cluster had at time 0 (run/holds.h): nobody has asked for it. */
static void on_held(struct sim_run *run, void *arg, const struct sim_operation *operation,
                    const struct dfs_client_result *result)
{
    const struct sim_tree_answer answer = {.status = DFS_OK, .version = operation->version, .file = operation->file};
    struct state *state = arg;
    struct dfs_why why;

    (void)run, (void)result;
    if (!state->is_on || !operation->audit || operation->kind != SIM_OP_PUT)
        return;
    const struct sim_tree_request asks = {
        .verb = SIM_TREE_COMMIT, .operation = operation->file, .path = dfs_text_of(operation->path->name)};

    (void)sim_trees_answered(&state->trees, &asks, &answer, false, &why);
}

/* The run ends. Metadata may have made these changes, and no client will hear of it. */
static void unheard(struct state *state)
{
    dfs_list_each(at, &state->asked)
    {
        struct asked *asked = dfs_container_of(at, struct asked, link);

        if (asked->is_passed || !sim_tree_changes(asked->asks.verb) ||
            operation_of(state, &asked->asks.operation)->is_answered)
            continue;
        asked->is_passed = true;
        sim_trees_unanswered(&state->trees, request_now(state, asked));
    }
}

/* Before all files are read: the ledger learns which there are. */
static void end(struct sim_run *run, void *arg, bool settled)
{
    struct state *state = arg;
    struct sim_trees *trees = &state->trees;
    char path[DFS_PATH_BYTES_MAX + 1];

    (void)settled;
    if (state->is_on)
        unheard(state);
    (void)SIM_EXEMPT(run, TREE_MANY_OUTCOMES, trees->has_overflowed);
    for (uint32_t i = 1; state->is_on && trees->count > 0 && i < trees->all[0].count; i++) {
        const struct sim_tree_node *node = &trees->all[0].nodes[i];
        bool is_certain =
            node->birth != 0 && node->kind == DFS_KIND_FILE && sim_ledger_has_stored(&run->ledger, &node->file);

        if (!is_certain)
            continue;
        const struct dfs_text text = {.at = path, .count = (uint32_t)sim_tree_path(&trees->all[0], i, path)};

        for (uint32_t k = 1; k < trees->count && is_certain; k++) {
            const uint32_t place = sim_tree_find(&trees->all[k], &trees->names, text, DFS_KIND_FILE);

            is_certain = place != SIM_TREE_NONE && dfs_id_equal(&trees->all[k].nodes[place].file, &node->file);
        }
        if (is_certain)
            sim_ledger_stands(&run->ledger, path, node->version);
    }
}

static const struct sim_message_hook messages[] = {
    {.number = DFS_MSG_PUT_OPEN, .when = SIM_DELIVERED | SIM_BLIND, .seen = on_request},
    {.number = DFS_MSG_PUT_COMMIT, .when = SIM_DELIVERED | SIM_BLIND, .seen = on_request},
    {.number = DFS_MSG_CREATE, .when = SIM_DELIVERED | SIM_BLIND, .seen = on_request},
    {.number = DFS_MSG_TRUNCATING, .when = SIM_DELIVERED | SIM_BLIND, .seen = on_truncating},
    {.number = DFS_MSG_ABANDON, .when = SIM_DELIVERED | SIM_BLIND, .seen = on_leaving},
    {.number = DFS_MSG_RENEW, .when = SIM_DELIVERED | SIM_BLIND, .seen = on_leaving},
    {.number = DFS_MSG_MAKE, .when = SIM_DELIVERED | SIM_BLIND, .seen = on_request},
    {.number = DFS_MSG_SET_ATTRIBUTES, .when = SIM_DELIVERED | SIM_BLIND, .seen = on_request},
    {.number = DFS_MSG_RENAME, .when = SIM_DELIVERED | SIM_BLIND, .seen = on_request},
    {.number = DFS_MSG_UNLINK, .when = SIM_DELIVERED | SIM_BLIND, .seen = on_request},
    {.number = DFS_MSG_MOVE, .when = SIM_DELIVERED | SIM_BLIND, .seen = on_request},
    {.number = DFS_MSG_REMOVE, .when = SIM_DELIVERED | SIM_BLIND, .seen = on_request},
    {.number = DFS_MSG_RESTORE, .when = SIM_DELIVERED | SIM_BLIND, .seen = on_request},
    {.number = DFS_MSG_LOOK, .when = SIM_DELIVERED | SIM_BLIND, .seen = on_request},
    {.number = DFS_MSG_READ_FOLDER, .when = SIM_DELIVERED | SIM_BLIND, .seen = on_request},
    {.number = DFS_MSG_LIST, .when = SIM_DELIVERED | SIM_BLIND, .seen = on_request},
    {.number = DFS_MSG_LIST_OBJECTS, .when = SIM_DELIVERED | SIM_BLIND, .seen = on_request},
    {.number = DFS_MSG_WRITE_LEASE, .when = SIM_DELIVERED | SIM_BLIND, .seen = on_write_lease},
    {.number = DFS_MSG_GET_OPEN, .when = SIM_DELIVERED | SIM_BLIND, .seen = on_request},
    {.number = DFS_MSG_STAT, .when = SIM_DELIVERED | SIM_BLIND, .seen = on_request},
    {.number = DFS_MSG_LINK, .when = SIM_DELIVERED | SIM_BLIND, .seen = on_request},
    {.number = DFS_MSG_EXCHANGE, .when = SIM_DELIVERED | SIM_BLIND, .seen = on_request},
    {.number = DFS_MSG_MAKE_SPECIAL, .when = SIM_DELIVERED | SIM_BLIND, .seen = on_request},
    {.number = DFS_MSG_SET_XATTR, .when = SIM_DELIVERED | SIM_BLIND, .seen = on_request},
    {.number = DFS_MSG_SET_SNAPSHOT, .when = SIM_DELIVERED | SIM_BLIND, .seen = on_snapshot},
    {.number = DFS_MSG_SET_SCHEDULE, .when = SIM_DELIVERED | SIM_BLIND, .seen = on_snapshot},
    {.number = DFS_MSG_XATTRS, .when = SIM_DELIVERED | SIM_BLIND, .seen = on_request},
    {.number = DFS_MSG_XATTRS_DONE, .when = SIM_SENT | SIM_BLIND, .seen = on_answer},
    {.number = DFS_MSG_STATUS, .when = SIM_SENT | SIM_BLIND, .seen = on_answer},
    {.number = DFS_MSG_PUT_PLAN, .when = SIM_SENT | SIM_BLIND, .seen = on_answer},
    {.number = DFS_MSG_PUT_DONE, .when = SIM_SENT | SIM_BLIND, .seen = on_answer},
    {.number = DFS_MSG_CHANGED, .when = SIM_SENT | SIM_BLIND, .seen = on_answer},
    {.number = DFS_MSG_MADE, .when = SIM_SENT | SIM_BLIND, .seen = on_answer},
    {.number = DFS_MSG_LOOKED, .when = SIM_SENT | SIM_BLIND, .seen = on_answer},
    {.number = DFS_MSG_FOLDER_PAGE, .when = SIM_SENT | SIM_BLIND, .seen = on_answer},
    {.number = DFS_MSG_LIST_PAGE, .when = SIM_SENT | SIM_BLIND, .seen = on_answer},
    {.number = DFS_MSG_OBJECTS_PAGE, .when = SIM_SENT | SIM_BLIND, .seen = on_answer},
    {.number = DFS_MSG_GET_PLAN, .when = SIM_SENT | SIM_BLIND, .seen = on_answer},
    {.number = DFS_MSG_STAT_DONE, .when = SIM_SENT | SIM_BLIND, .seen = on_answer},
};

const struct sim_checker sim_checker_tree = {.name = "tree",
                                             .state_bytes = sizeof(struct state),
                                             .hooks = {.init = init,
                                                       .close = close_state,
                                                       .messages = messages,
                                                       .messages_count = sizeof messages / sizeof messages[0],
                                                       .steps = 1u << DFS_ROLE_META,
                                                       .after_step = after_step,
                                                       .metadata_changed = on_metadata,
                                                       .answered = on_held,
                                                       .fault = on_fault,
                                                       .end = end}};
