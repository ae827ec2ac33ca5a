/* Turns what the observer reports into changes, and checks what the replies promise. */
#include "core/base/minmax.h"
#include "core/meta/journal/journal.h"
#include "core/meta/persist/apply.h"
#include "core/meta/server/conn.h"
#include "core/wire/snapshot.h"
#include "sim/history/internal.h"

#include <string.h>

struct sim_reply {
    uint64_t key[2];            /* the connection and the request */
    struct sim_change *reports; /* NULL: none */
    struct sim_change *shows;   /* the last change that must survive once it is sent; NULL: none */
    bool is_of_leader;
    struct sim_reply *next_spare;
};

/* Requests --------------------------------------------------------------------------------------------------------- */

/* The target of a commit was given when its upload began. false: this leader does not know the upload. */
static bool add_target(struct sim_history *history, struct sim_tree_request *commit)
{
    const struct sim_decided *upload = sim_history_decided(history, &commit->operation);

    if (upload->opened_in != history->epoch)
        return false;
    struct sim_tree_request whole = *upload->opened;

    whole.verb = whole.at != 0 ? SIM_TREE_EDIT : SIM_TREE_COMMIT;
    whole.operation = commit->operation;
    whole.sets = commit->sets;
    whole.attributes = commit->attributes;
    whole.exact = commit->exact;
    whole.has_exact = commit->has_exact;
    whole.expected = commit->expected;
    whole.size_bytes = commit->size_bytes;
    whole.versions = commit->versions;
    whole.versions.is_aware = upload->opened->versions.is_aware;
    whole.is_composed |= commit->is_composed;
    *commit = whole;
    return true;
}

static void open_upload(struct sim_history *history, const struct sim_tree_request *request, const struct dfs_id *file)
{
    struct sim_decided *upload = sim_history_decided(history, file);

    if (upload->opened_in == history->epoch)
        return; /* the plan is repeated */
    const struct sim_tree_node *directory = request->in_folder ? sim_tree_around(&history->tree, request->path) : NULL;
    struct sim_tree_request *opened = sim_history_alloc(history, sizeof *opened);

    *opened = sim_history_keep(history, request);
    opened->folder = directory != NULL ? directory->inode->is.version : 0;
    upload->opened = opened;
    upload->opened_in = history->epoch;
}

static uint64_t wall_of(const struct sim_history *history)
{
    return sim_host_wall(sim_cluster_meta_host(history->run->cluster));
}

void sim_history_on_deciding(void *arg, const struct dfs_meta *meta, const struct meta_observed *message)
{
    struct sim_history *history = arg;
    struct sim_deciding *now = &history->deciding;

    (void)meta;
    *now = (struct sim_deciding){.message = message};
    if (message == NULL)
        return;
    now->is_modeled = sim_history_request_of(message, &now->request);
    if (!now->is_modeled || (now->request.verb == SIM_TREE_COMMIT && !add_target(history, &now->request)))
        now->request.verb = SIM_TREE_OTHER;
    now->request.wall_ns = wall_of(history);
}

/* Records ---------------------------------------------------------------------------------------------------------- */

/* The server decides when sessions and reservations end, and when it commits a truncation. Such a change has its own
 * position, because it may survive without the request that caused it. false: the record is not one of these. */
static bool change_of(const struct sim_history *history, uint32_t type, const void *any, struct sim_tree_request *ret)
{
    const struct sim_tree_request *cause = &history->deciding.request;
    const enum sim_tree_verb verb = history->deciding.message != NULL ? cause->verb : SIM_TREE_OTHER;
    const struct sim_tree_node *node;

    if (type == META_RECORD_SESSION) {
        const struct meta_r_session *record = any;

        *ret = (struct sim_tree_request){.verb = SIM_TREE_LEAVE, .session = record->id};
        return record->ended != 0;
    }
    if (type == META_RECORD_HOLD && verb == SIM_TREE_OTHER) {
        const struct meta_r_hold *record = any;

        *ret = (struct sim_tree_request){.verb = SIM_TREE_LEAVE, .session = record->session, .at = record->entry};
        node = record->reserves == 0 ? sim_tree_entry(&history->tree, ret->at) : NULL;
        return node != NULL && node->inode->is_reserved;
    }
    if (type == META_RECORD_PLACE_2) {
        const struct meta_r_place_2 *record = any;

        *ret = (struct sim_tree_request){.verb = SIM_TREE_DROP, .at = record->entry};
        node = record->current == 0 && record->touched_ns != 0 ? sim_tree_entry(&history->tree, ret->at) : NULL;
        return node != NULL && node->inode->is_reserved;
    }
    if (type == META_RECORD_FOLDER) {
        const struct meta_r_folder *record = any;
        /* Leases and quotas keep their directory, and so does a change that takes several steps. */
        const bool may_keep = verb == SIM_TREE_OTHER || verb == SIM_TREE_RENAME || verb == SIM_TREE_EXCHANGE ||
                              (verb == SIM_TREE_SNAPSHOT && !cause->is_unnamed) ||
                              (history->tree.has_links && (verb != SIM_TREE_MAKE || cause->kind != DFS_KIND_FOLDER));

        *ret =
            (struct sim_tree_request){.verb = SIM_TREE_KEEP, .at = record->entry != 0 ? record->entry : record->number};
        ret->is_object = record->is_keyless == 0 && verb != SIM_TREE_SNAPSHOT;
        node = sim_tree_entry(&history->tree, ret->at);
        if (node == NULL || node->is_key)
            return false;
        if (record->made != 0)
            return may_keep && (!node->made || ret->is_object);
        ret->verb = SIM_TREE_IMPLY; /* the checkers `quotas` and `snapshots` know whether it had to stay */
        return verb == SIM_TREE_UNLINK && cause->is_object && node->made && node->children.count > 0;
    }
    if (type == META_RECORD_SNAPSHOT) {
        const struct meta_r_snapshot *record = any;

        *ret = (struct sim_tree_request){.verb = SIM_TREE_TICK,
                                         .number = record->tick,
                                         .discards = record->is_gone,
                                         .to_path = cause->to_path,
                                         .is_unnamed = cause->is_unnamed,
                                         .keep_ms = cause->keep_ms};
        return true;
    }
    if (type == META_RECORD_UNFINISHED) { /* listeners must learn when a file becomes an object */
        *ret = (struct sim_tree_request){.verb = SIM_TREE_OTHER};
        return ((const struct meta_r_unfinished *)any)->session == 0;
    }
    if (type != META_RECORD_FILE_2)
        return false;
    const struct meta_r_file_2 *record = any;

    if (record->current != 0) {
        *ret = (struct sim_tree_request){.verb = SIM_TREE_EDIT, .operation = record->file, .at = record->entry};
        return verb == SIM_TREE_OTHER || (verb == SIM_TREE_EDIT && !dfs_id_equal(&record->file, &cause->operation));
    }
    /* Only the removal of a hard link leaves a version that can be restored, and only that touches the directory. */
    *ret = (struct sim_tree_request){.verb = SIM_TREE_TRASH,
                                     .operation = record->file,
                                     .number = record->version,
                                     .size_bytes = record->size_bytes,
                                     .discards = cause->discards,
                                     .is_unnamed = record->touched_ns == 0};
    return true;
}

/* The server may discard the parts of a multipart upload that it has completed. */
static bool discards_part(const struct sim_history *history, const struct dfs_meta *meta,
                          const struct meta_r_place_2 *record, char buffer[DFS_PATH_BYTES_MAX],
                          struct sim_tree_request *ret)
{
    const struct sim_deciding *now = &history->deciding;
    const struct dfs_text upload = now->request.consumed;
    const char *middle =
        now->message != NULL && now->has_outcome && upload.count > 0 ? strstr(upload.at, "/uploads/") : NULL;
    char prefix[2 * DFS_PATH_BYTES_MAX];

    if (record->current != 0 || record->touched_ns == 0 || middle == NULL)
        return false;
    (void)snprintf(prefix, sizeof prefix, "%.*s/parts%s/", (int)(middle - upload.at), upload.at, strrchr(middle, '/'));
    *ret = (struct sim_tree_request){.verb = SIM_TREE_UNLINK,
                                     .path = sim_leader_path(meta, &record->file, buffer),
                                     .kind = DFS_KIND_FILE,
                                     .is_object = true,
                                     .discards = true};
    return ret->path.count > strlen(prefix) && memcmp(ret->path.at, prefix, strlen(prefix)) == 0;
}

/* The model follows the newest leader. If that one dies before it commits, its successor can inherit this batch. */
static void note_unseen(const struct sim_history *history, const struct dfs_meta *meta, uint64_t batch)
{
    for (struct sim_epoch *epoch = history->epoch->older; epoch != NULL; epoch = epoch->older) {
        if (meta->lead->has_led && epoch->mark == meta->mark && epoch->unseen_batch == 0)
            epoch->unseen_batch = batch;
    }
}

void sim_history_on_appended(void *arg, const struct dfs_meta *meta, uint32_t type, const void *record)
{
    struct sim_history *history = arg;
    struct sim_change change = {.batch = meta_journal_newest(meta->journal)};
    char path[DFS_PATH_BYTES_MAX];

    if (type == META_RECORD_PLACE_2 && !history->deciding.has_outcome)
        history->deciding.moved_in = change.batch;
    if (type == META_RECORD_OUTCOME) {
        history->deciding.has_outcome = true;
        history->deciding.batch = change.batch;
        if (!history->deciding.is_modeled)
            history->deciding.request.operation = ((const struct meta_r_outcome *)record)->operation;
    }
    if (!sim_history_is_leader(history, meta)) {
        note_unseen(history, meta, change.batch);
        return;
    }
    if (!change_of(history, type, record, &change.request) &&
        !(type == META_RECORD_PLACE_2 && discards_part(history, meta, record, path, &change.request)))
        return;
    if (change.request.verb == SIM_TREE_TRASH)
        change.request.path = sim_leader_path(meta, &change.request.operation, path);
    change.request.wall_ns = wall_of(history);
    (void)sim_history_add(history, meta, &change, &(struct sim_tree_answer){.status = DFS_OK});
}

/* Replies ---------------------------------------------------------------------------------------------------------- */

/* Whether the status follows from the tree. Others, such as UNAVAILABLE, mean that nothing was decided. */
static bool is_about_names(const struct sim_tree_request *request, enum dfs_status status)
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
    case DFS_NOT_FOUND: /* or the content that was to be reused is gone */
        return !request->is_composed;
    default:
        return false;
    }
}

/* The checker `snapshots` judges the past, and the operator's models judge what a scope hides. */
static bool is_in_view(const struct sim_deciding *now)
{
    const struct sim_tree_request *request = &now->request;
    struct dfs_text path = request->path;

    if (dfs_entry_is_past(request->at) ||
        (path.count > 0 && memmem(path.at, path.count, DFS_SNAPSHOTS_NAME, strlen(DFS_SNAPSHOTS_NAME)) != NULL))
        return false;
    if (request->verb >= SIM_TREE_LIST) /* it has a prefix */
        path = sim_tree_above(path);
    return dfs_scope_allows(now->message->peer->claims.scope, 'r', path.at, request->at != 0 ? 0 : path.count);
}

/* Returns the change that the reply reports, or NULL. */
static struct sim_change *decide_change(struct sim_history *history, const struct dfs_meta *meta,
                                        const struct sim_tree_answer *answer)
{
    const struct sim_deciding *now = &history->deciding;
    struct sim_decided *decided = sim_history_decided(history, &now->request.operation);
    const uint64_t bit = UINT64_C(1) << answer->status;

    if (sim_history_has(history, decided->change)) {
        if (now->has_outcome)
            sim_history_violation(history, &now->request, "was applied twice");
        else if (answer->status != DFS_OK)
            sim_history_violation(history, &now->request, "was refused, although an earlier attempt had succeeded");
        else if ((answer->version != 0 && answer->version != decided->change->version) ||
                 (dfs_object_has_id(answer->object_version) &&
                  answer->object_version != decided->change->request.versions.added))
            sim_history_violation(history, &now->request, "got another version than its earlier attempt");
        if (!now->has_outcome)
            return decided->change;
    }
    if (!now->has_outcome && (decided->statuses & bit) != 0)
        return NULL;
    decided->statuses |= now->has_outcome ? 0 : bit;
    if (answer->status != DFS_OK) {
        if (is_in_view(now))
            sim_history_judge(history, &now->request, answer);
        return NULL;
    }
    struct sim_change change = {.request = now->request,
                                .batch = now->has_outcome ? now->batch : meta_journal_newest(meta->journal),
                                .has_outcome = now->has_outcome};

    change.request.versions.added = answer->object_version;
    if (answer->object_version != 0 && now->moved_in != 0 && now->moved_in != change.batch)
        sim_history_violation(history, &now->request,
                              "has moved a version in an earlier batch, so a crash could split it");
    return sim_history_add(history, meta, &change, answer);
}

/* The checker acked_data judges whether a commit may say that it is not durable. */
static bool is_async(const struct sim_history *history, const struct meta_observed *reply)
{
    const struct meta_observed *request = history->deciding.message;

    if (history->run->cluster->log != NULL)
        return false;
    if (reply->number == DFS_MSG_PUT_DONE)
        return ((const struct dfs_m_put_done *)reply->body)->replicas_durable == 0;
    if (request->number != DFS_MSG_CREATE)
        return false;
    const uint8_t durability = ((const struct dfs_m_create *)request->body)->durability;

    return durability == DFS_DURABILITY_DEFAULT ? history->run->ledger.forgets : durability == DFS_DURABILITY_ASYNC;
}

static struct sim_reply *await_reply(struct sim_history *history, const struct dfs_meta *meta,
                                     const struct meta_observed *reply)
{
    const uint64_t key[] = {sim_env_connection(&meta->env, reply->peer->link.conn), reply->request};
    struct sim_reply *awaited = dfs_map_remove(&history->replies, key);

    if (awaited == NULL && history->spare_replies != NULL) {
        awaited = history->spare_replies;
        history->spare_replies = awaited->next_spare;
    }
    awaited = awaited != NULL ? awaited : sim_history_alloc(history, sizeof *awaited);
    *awaited = (struct sim_reply){.key = {key[0], key[1]}, .is_of_leader = sim_history_is_leader(history, meta)};
    dfs_map_insert(&history->replies, awaited);
    return awaited;
}

static const struct dfs_id *replaced_by(const void *server, const struct dfs_id *file)
{
    const struct dfs_meta *meta = server;
    const struct meta_r_unfinished *mark = meta_incomplete_find(&meta->records->incomplete, file);

    return mark != NULL ? &mark->shown : NULL;
}

void sim_history_on_replied(void *arg, const struct dfs_meta *meta, const struct meta_observed *reply)
{
    struct sim_history *history = arg;
    const struct sim_deciding *now = &history->deciding;
    const struct sim_tree_request *request = &now->request;
    struct sim_tree_answer answer;

    if (now->message == NULL || reply->peer != now->message->peer || reply->request != now->message->request ||
        !(now->is_modeled || now->has_outcome) || !sim_history_answer_of(reply, &answer) ||
        !is_about_names(request, answer.status))
        return;
    if (reply->number == DFS_MSG_PUT_PLAN) { /* it promises nothing */
        if (sim_history_is_leader(history, meta))
            open_upload(history, request, &answer.file);
        return;
    }
    struct sim_reply *awaited = await_reply(history, meta, reply);

    if (!awaited->is_of_leader)
        return;
    answer.replaced = replaced_by;
    answer.server = meta;
    if (sim_tree_changes(request->verb))
        awaited->reports = decide_change(history, meta, &answer);
    else if (is_in_view(now))
        sim_history_judge(history, request, &answer);
    if (!is_async(history, reply))
        awaited->shows = answer.status == DFS_NOT_FOUND ? history->removal : sim_history_last(history);
}

void sim_history_on_sent(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    struct sim_history *history = arg;
    const uint64_t key[] = {seen->message->conn, seen->request};
    struct sim_reply *reply = seen->message->injected ? NULL : dfs_map_remove(&history->replies, key);

    (void)run, (void)when;
    if (reply == NULL)
        return;
    if (!reply->is_of_leader)
        sim_history_violation(history, NULL,
                              "a metadata server replied to a request that it had decided after another "
                              "server had become the leader");
    else if (sim_history_has(history, reply->shows))
        history->promised = dfs_max(history->promised, reply->shows->index + 1);
    else if (reply->shows != NULL && !history->is_journal_replaced)
        sim_history_violation(history, &reply->shows->request,
                              "was reported by a deposed leader, but the new leader lacks it");
    if (reply->reports != NULL) {
        reply->reports->is_acknowledged = true;
        if (seen->number == DFS_MSG_PUT_DONE)
            history->told_version = dfs_max(history->told_version, reply->reports->version);
    }
    reply->next_spare = history->spare_replies;
    history->spare_replies = reply;
}
