#include "core/meta/content/backup.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/env/marks.h"
#include "core/meta/admit/admit.h"
#include "core/meta/failover/discovery.h"
#include "core/meta/journal/epochs.h"
#include "core/meta/journal/journal.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/apply.h"
#include "core/meta/persist/checkpoint.h"
#include "core/meta/persist/settings.h"
#include "core/meta/failover/export.h"
#include "core/meta/server/reply.h"
#include "core/meta/server/task.h"
#include "core/meta/sessions/session.h"
#include "core/meta/state/namespace.h"
#include "core/meta/state/services.h"
#include "core/wire/bytes_8.h"

#include <stdio.h>
#include <string.h>

/* A client hears at most this often that its checkpoint advances. */
#define PROGRESS_EVERY_NS DFS_SECONDS

/* A question whose answer needs the disk. */
struct question {
    meta_peer_name peer;
    uint32_t request; /* 0: none */
};

/* Why a backup's files could not be made. */
struct failure {
    struct dfs_id operation; /* zero: its client knows */
    enum dfs_status status;
    const char *words;
};

struct meta_backup {
    struct dfs_id operation;    /* zero: no client takes a backup */
    dfs_time_ns heard_at;       /* fair */
    bool pinned;                /* the checkpoint stands, and is kept */
    bool whole;                 /* and so does the journal after it */
    bool is_kept;               /* an operator takes it, not a standby */
    uint64_t serial_last;       /* versions up to this one may be in such a backup */
    struct meta_r_backup begun; /* the last such backup, until its client ends it; wall_ms 0: none */
    uint64_t holding_ms[2];     /* the times of the backups for which versions were deferred; 0: none */
    struct meta_checkpoint_pin files;
    uint64_t first;     /* with a shared journal: the batch that follows the checkpoint */
    uint64_t exporting; /* the first batch of the export that runs, perhaps for a backup before this one */
    uint64_t position;
    uint64_t taken_ms;
    struct question begin; /* BACKUP: waits for its checkpoint */
    bool wants_progress;   /* of that question */
    bool has_advanced;     /* since the last BACKUP_PENDING */
    struct failure failure;

    struct question read; /* BACKUP_READ: waits for its page */
    struct dfs_buf *page; /* of the read under way; NULL: none */
    uint64_t reads;       /* names it */
    uint64_t offset;
    size_t wanted;
};

/* Init and close ----------------------------------------------------------------------------------------- */

static void backup_init(struct dfs_meta *meta)
{
    meta->backup = dfs_alloc_zero(sizeof *meta->backup);
}

static void backup_close(struct dfs_meta *meta)
{
    if (meta->backup->page != NULL)
        dfs_buf_unref(meta->backup->page);
    dfs_free(meta->backup);
    meta->backup = NULL;
}

/* The files may go. A page that is being read is let come, for the buffer is the disk's until then. */
static void backup_end(struct dfs_meta *meta)
{
    struct meta_backup *backup = meta->backup;

    DFS_ASSERT(!backup->pinned || !dfs_id_is_zero(&backup->operation));
    if (backup->pinned)
        meta_checkpoint_unpin(meta);
    backup->pinned = false;
    backup->whole = false;
    backup->is_kept = false;
    backup->operation = (struct dfs_id){{0}};
    backup->begin.request = 0;
    backup->read.request = 0;
}

static bool is_old(const struct dfs_meta *meta, const struct meta_r_backup *backup, uint64_t taken_ms)
{
    const uint64_t old_ms = dfs_id_is_zero(&backup->host) ? META_OLD_BACKUP_MS : META_OLD_CLUSTER_BACKUP_MS;

    return taken_ms != 0 && meta->wall / DFS_MILLISECONDS > taken_ms + old_ms;
}

uint64_t meta_backup_safe_ms(const struct dfs_meta *meta)
{
    const struct meta_r_backup *newest = &meta->records->backup;

    if (newest->place == DFS_BACKUP_ON_SYSTEM_DISK)
        return newest->safe_ms;
    return newest->wall_ms;
}

bool meta_backup_is_old(const struct dfs_meta *meta)
{
    return is_old(meta, &meta->records->backup, meta_backup_safe_ms(meta));
}

static bool is_holding(const struct dfs_meta *meta, const struct meta_r_backup *backup)
{
    return meta->settings->backup_recipient[0] != '\0' ||
           (meta->config.trash_keep_ns > 0 && !is_old(meta, backup, backup->wall_ms));
}

/* Returns whether versions were deferred for a backup that no longer holds them. */
static bool update_holding(struct dfs_meta *meta)
{
    const struct meta_r_backup *const backups[] = {&meta->records->backup, &meta->backup->begun};
    bool has_ended = false;

    for (size_t i = 0; i < sizeof backups / sizeof backups[0]; i++) {
        const uint64_t before_ms = meta->backup->holding_ms[i];

        meta->backup->holding_ms[i] = is_holding(meta, backups[i]) ? backups[i]->wall_ms : 0;
        has_ended |= before_ms != 0 && before_ms != meta->backup->holding_ms[i];
    }
    return has_ended && meta->ns->deferred > 0;
}

void meta_backup_note_progress(struct dfs_meta *meta, enum dfs_status status)
{
    meta->backup->has_advanced |= status == DFS_OK;
}

/* Returns when to call it again. */
static dfs_time_ns report_progress(struct dfs_meta *meta)
{
    struct meta_backup *backup = meta->backup;
    const dfs_time_ns due = dfs_time_add(backup->heard_at, PROGRESS_EVERY_NS);

    if (backup->begin.request == 0 || !backup->wants_progress || !backup->has_advanced)
        return DFS_NEVER;
    if (meta->fair < due)
        return meta_mono(meta, due);
    struct meta_peer *peer = meta_peer_find(meta, backup->begin.peer);

    if (peer != NULL) {
        DFS_MARK(&meta->env, JOURNAL_BACKUP_PENDING);
        meta_send(meta, peer, backup->begin.request, DFS_MSG_BACKUP_PENDING, &(struct dfs_m_backup_pending){});
        backup->has_advanced = false;
    }
    backup->begin.request = 0;
    return DFS_NEVER;
}

static dfs_time_ns backup_step(struct dfs_meta *meta)
{
    const dfs_time_ns until =
        dfs_time_add(meta->backup->heard_at, META_BACKUP_TIMEOUTS * meta->config.request_timeout_ns);

    if (update_holding(meta)) { /* a backup grows old without a timer, because heartbeats wake the leader */
        meta_namespace_resume(meta->ns);
        return meta->now;
    }
    if (dfs_id_is_zero(&meta->backup->operation))
        return DFS_NEVER;
    if (meta->fair < until)
        return dfs_time_min(meta_mono(meta, until), report_progress(meta));
    backup_end(meta);
    return DFS_NEVER;
}

/* BACKUP ------------------------------------------------------------------------------------------------- */

/* Answers what waits. The peer may have gone. */
static void answer_status(struct dfs_meta *meta, struct question *question, enum dfs_status status, const char *words)
{
    struct meta_peer *peer = question->request == 0 ? NULL : meta_peer_find(meta, question->peer);

    if (peer != NULL)
        meta_reply_status(meta, peer, question->request, status, words);
    question->request = 0;
}

/* A client that is between two questions gets the failure with its next one, which must not begin another attempt. */
static void fail(struct dfs_meta *meta, enum dfs_status status, const char *words)
{
    struct meta_backup *backup = meta->backup;

    if (backup->begin.request == 0)
        backup->failure = (struct failure){.operation = backup->operation, .status = status, .words = words};
    answer_status(meta, &backup->begin, status, words);
    backup_end(meta);
}

static void answer_files(struct dfs_meta *meta)
{
    struct meta_backup *backup = meta->backup;
    struct meta_peer *peer = backup->begin.request == 0 ? NULL : meta_peer_find(meta, backup->begin.peer);
    char names[2][DFS_FILE_NAME_BYTES_MAX];
    struct dfs_w_backup_file files[2];
    const struct dfs_m_backup_files answer = {.operation = backup->operation,
                                              .position = backup->position,
                                              .taken_ms = backup->taken_ms,
                                              .files = files,
                                              .files_count = 2};

    meta_checkpoint_name(backup->files.checkpoint, names[0]);
    meta_segment_name(backup->files.segment, names[1]);
    files[0] = (struct dfs_w_backup_file){.name = dfs_text_of(names[0]), .size_bytes = backup->files.checkpoint_bytes};
    files[1] = (struct dfs_w_backup_file){.name = dfs_text_of(names[1]), .size_bytes = backup->files.segment_bytes};
    if (peer != NULL)
        meta_reply(meta, peer, backup->begin.request, DFS_MSG_BACKUP_FILES, &answer);
    backup->begin.request = 0;
}

static void complete(struct dfs_meta *meta)
{
    meta->backup->whole = true;
    if (meta->backup->is_kept)
        meta->backup->serial_last = meta->backup->begun.sequence = meta->ns->sequence;
    answer_files(meta);
}

bool meta_backup_may_have(const struct dfs_meta *meta, uint64_t serial)
{
    const struct meta_backup *backup = meta->backup;

    return (backup->is_kept && !backup->whole) || serial <= backup->serial_last ||
           serial <= meta->clients->serial_before;
}

static bool lists(const struct dfs_meta *meta, const struct meta_r_backup *backup, const struct meta_version *version)
{
    const bool existed =
        backup->sequence != 0 ? version->serial <= backup->sequence : version->created_ms <= backup->wall_ms;

    return backup->wall_ms != 0 && existed && meta_version_removed_ms(meta->ns, version) >= backup->wall_ms;
}

bool meta_backup_needs(const struct dfs_meta *meta, const struct meta_version *version)
{
    return lists(meta, &meta->records->backup, version) || lists(meta, &meta->backup->begun, version);
}

static bool has_content(const struct meta_version *version)
{
    return meta_version_is_public(version) && meta_version_is_regular(version) && version->size_bytes > 0;
}

bool meta_backup_holds(const struct dfs_meta *meta, const struct meta_version *version)
{
    const struct meta_r_backup *last = &meta->records->backup;
    const struct meta_r_backup *begun = &meta->backup->begun;

    return has_content(version) && ((lists(meta, last, version) && is_holding(meta, last)) ||
                                    (lists(meta, begun, version) && is_holding(meta, begun)));
}

void meta_backup_note_loss(struct dfs_meta *meta, const struct meta_version *version)
{
    struct meta_r_backup record = meta->records->backup;

    if (!has_content(version))
        return;
    meta->backup->begun.is_incomplete |= lists(meta, &meta->backup->begun, version);
    if (record.is_incomplete != 0 || !lists(meta, &record, version))
        return;
    record.is_incomplete = true;
    meta_append_group(meta);
    meta_append(meta, META_RECORD_BACKUP, &record);
}

void meta_backup_note_expiry(struct dfs_meta *meta, const struct meta_version *version)
{
    struct meta_r_backup record = meta->records->backup;

    record.reach_ms = dfs_time_max(record.reach_ms, meta_version_removed_ms(meta->ns, version));
    record.yielded_ms = meta_served_ms(meta);
    meta_append_group(meta);
    meta_append(meta, META_RECORD_BACKUP, &record);
}

/* When an export still runs for an earlier backup, this one begins at its end. */
static void export_begin(struct dfs_meta *meta)
{
    if (meta_export_is_running(meta))
        return;
    meta->backup->exporting = meta->backup->first;
    meta_export_begin(meta, meta->backup->first, false);
}

void meta_backup_on_checkpoint(struct dfs_meta *meta, enum dfs_status status)
{
    struct meta_backup *backup = meta->backup;

    if (dfs_id_is_zero(&backup->operation) || backup->pinned)
        return;
    if (status != DFS_OK) {
        fail(meta, DFS_IO, "backup failed: the metadata server cannot write a metadata checkpoint; check its log");
        return;
    }
    meta_checkpoint_pin(meta, &backup->files);
    backup->pinned = true;
    backup->position = meta_journal_position(meta->journal);
    backup->taken_ms = meta->wall / DFS_MILLISECONDS;
    if (backup->is_kept)
        backup->begun = (struct meta_r_backup){.wall_ms = backup->taken_ms, .sequence = UINT64_MAX};
    backup->heard_at = meta->fair;
    if (!meta_journal_is_shared(meta->journal)) {
        complete(meta);
        return;
    }
    backup->first = meta_checkpoint_batch(meta);
    export_begin(meta);
}

void meta_backup_on_export(struct dfs_meta *meta, enum dfs_status status, uint64_t bytes)
{
    struct meta_backup *backup = meta->backup;

    if (!backup->pinned || backup->whole)
        return;
    if (backup->exporting != backup->first) {
        export_begin(meta);
        return;
    }
    if (status != DFS_OK) {
        fail(meta, status, "the metadata server cannot copy the shared journal for the backup");
        return;
    }
    backup->files.segment_bytes = bytes;
    complete(meta);
}

/* Is another client taking one? One that has gone is noticed by its silence. */
static bool is_taken(const struct dfs_meta *meta, const struct dfs_id *operation)
{
    const struct meta_backup *backup = meta->backup;

    return !dfs_id_is_zero(&backup->operation) && !dfs_id_equal(&backup->operation, operation) &&
           (!backup->pinned || meta->fair < dfs_time_add(backup->heard_at, meta->config.request_timeout_ns));
}

struct meta_result meta_on_backup(struct dfs_meta *meta, struct meta_request *request, const struct dfs_m_backup *ask)
{
    struct meta_backup *backup = meta->backup;
    const bool is_kept = request->peer->kind == META_PEER_CLIENT || ask->batch == DFS_BACKUP_OF_OPERATOR;

    if (dfs_id_is_zero(&ask->operation))
        return meta_status(DFS_BAD_REQUEST, "invalid backup request: it has no operation ID");
    if (ask->mark != 0 &&
        meta_epochs_judge(meta->epochs, ask->mark, ask->batch, meta->journal->synced) != META_EPOCHS_FOLLOWS)
        return meta_status(
            DFS_OLDER_JOURNAL,
            "cannot send a metadata checkpoint to this standby: the standby has changes that the leader's journal "
            "lacks");
    if (is_kept && meta_discovery_is_deserted(meta)) /* it would pass for the newest backup */
        return meta_status(DFS_UNAVAILABLE, META_WORDS_DESERTED);
    if (dfs_id_equal(&backup->failure.operation, &ask->operation)) {
        backup->failure.operation = (struct dfs_id){};
        return meta_status(backup->failure.status, backup->failure.words);
    }
    if (is_taken(meta, &ask->operation))
        return meta_status(DFS_UNAVAILABLE, "another backup is in progress; wait for it to finish");
    if (!dfs_id_equal(&backup->operation, &ask->operation))
        backup_end(meta);
    backup->operation = ask->operation;
    backup->is_kept = is_kept;
    backup->wants_progress = ask->wants_progress != 0;
    backup->heard_at = meta->fair;
    backup->begin = (struct question){.peer = meta_peer_name_of(request->peer), .request = request->id};
    if (backup->whole)
        answer_files(meta);
    else if (!backup->pinned && !meta_checkpoint_is_running(meta))
        meta_checkpoint_ask(meta);
    return META_ANSWERED;
}

/* BACKUP_READ -------------------------------------------------------------------------------------------- */

/* How much of the file with this name belongs to the backup; 0: nothing. *ret_name is the file on the disk, which may have another name. */
static uint64_t file_of(const struct dfs_meta *meta, struct dfs_text name, char ret_name[DFS_FILE_NAME_BYTES_MAX])
{
    const struct meta_backup *backup = meta->backup;
    bool is_segment;

    meta_checkpoint_name(backup->files.checkpoint, ret_name);
    if (dfs_text_equal(name, dfs_text_of(ret_name)))
        return backup->files.checkpoint_bytes;
    meta_segment_name(backup->files.segment, ret_name);
    is_segment = dfs_text_equal(name, dfs_text_of(ret_name));
    if (meta_journal_is_shared(meta->journal))
        (void)snprintf(ret_name, DFS_FILE_NAME_BYTES_MAX, "%s", META_EXPORT_NAME);
    return is_segment ? backup->files.segment_bytes : 0;
}

static void page_read(struct dfs_meta *meta, const char *name, uint64_t offset, uint64_t left)
{
    struct meta_backup *backup = meta->backup;

    backup->offset = offset;
    backup->wanted = left < DFS_BACKUP_PAGE_BYTES ? (size_t)left : DFS_BACKUP_PAGE_BYTES;
    const struct dfs_disk_op op = {.verb = DFS_DISK_READ,
                                   .token = META_DISK_TOKEN(META_DISK_BACKUP, ++backup->reads),
                                   .name = name,
                                   .buf = backup->page,
                                   .offset = offset,
                                   .length = backup->wanted};

    meta->env.disk->submit(meta->env.ctx, &op);
}

struct meta_result meta_on_backup_read(struct dfs_meta *meta, struct meta_request *request,
                                       const struct dfs_m_backup_read *ask)
{
    struct meta_backup *backup = meta->backup;
    char name[DFS_FILE_NAME_BYTES_MAX];
    uint64_t bytes;

    if (!backup->whole || !dfs_id_equal(&backup->operation, &ask->operation))
        return meta_status(
            DFS_NOT_FOUND,
            "the backup is no longer available: the metadata server restarted, or the client was idle for "
            "too long; start the backup again");
    backup->heard_at = meta->fair;
    bytes = file_of(meta, ask->name, name);
    if (ask->offset >= bytes)
        return meta_status(DFS_BAD_REQUEST, "the client requested a file or offset that is not in the backup");
    /* One page at a time: a client asks for the next one when it has this one, or again over a new connection. */
    if (backup->page != NULL || (backup->page = dfs_buf_new(&meta->journal->pool, DFS_BACKUP_PAGE_BYTES)) == NULL)
        return meta_status(DFS_UNAVAILABLE,
                           "the metadata server is busy sending another part of the backup; try again");
    backup->read = (struct question){.peer = meta_peer_name_of(request->peer), .request = request->id};
    page_read(meta, name, ask->offset, bytes - ask->offset);
    return META_ANSWERED;
}

static void answer_page(struct dfs_meta *meta, struct meta_peer *peer)
{
    const struct meta_backup *backup = meta->backup;
    const size_t items = dfs_bytes_8_parts(backup->wanted);
    struct dfs_m_backup_data answer = {
        .offset = backup->offset, .count = (uint32_t)backup->wanted, .bytes_count = (uint32_t)items};

    dfs_arena_reset(&meta->scratch);
    answer.bytes = dfs_arena_take_raw(&meta->scratch, items, sizeof *answer.bytes);
    dfs_bytes_8_write(backup->page->bytes, backup->wanted, answer.bytes);
    /* All of it was synced when the backup began: it need not wait for the journal. */
    meta_send(meta, peer, backup->read.request, DFS_MSG_BACKUP_DATA, &answer);
}

void meta_backup_on_disk(struct dfs_meta *meta, const struct dfs_disk_done *done)
{
    struct meta_backup *backup = meta->backup;
    struct meta_peer *peer = backup->read.request == 0 ? NULL : meta_peer_find(meta, backup->read.peer);

    if (backup->page == NULL || done->token != META_DISK_TOKEN(META_DISK_BACKUP, backup->reads))
        return;
    if (peer != NULL && done->status == DFS_OK && done->count == backup->wanted)
        answer_page(meta, peer);
    else
        answer_status(meta, &backup->read, done->status == DFS_UNAVAILABLE ? DFS_UNAVAILABLE : DFS_IO,
                      "the metadata server cannot read a backup file; check its log");
    backup->read.request = 0;
    dfs_buf_unref(backup->page);
    backup->page = NULL;
}

/* BACKUP_END --------------------------------------------------------------------------------------------- */

bool meta_backup_is_scheduled(const struct dfs_meta *meta)
{
    const struct meta_service *at;

    for (uint64_t key = 0; (at = meta_services_after(meta->services, key)) != NULL; key = at->key) {
        const struct dfs_w_service_report *report = &at->entry.report;

        if (report->kind == DFS_SERVICE_BACKUP && report->period_ms != 0 && !dfs_id_is_zero(&at->reporter))
            return true;
    }
    return meta->settings->backup_recipient[0] != '\0';
}

/* A cluster with scheduled archives is restored from those, so a backup of only the metadata does not replace one. */
static bool replaces_newest(const struct dfs_meta *meta, const struct meta_r_backup *record)
{
    const struct meta_r_backup *newest = &meta->records->backup;

    return record->wall_ms > newest->wall_ms &&
           (!dfs_id_is_zero(&record->host) || dfs_id_is_zero(&newest->host) || !meta_backup_is_scheduled(meta));
}

struct meta_intent meta_intent_backup_end(struct dfs_m_backup_end *body)
{
    (void)body;
    return (struct meta_intent){.is_admin = true, .appends = META_APPENDS_IF_ABLE};
}

struct meta_result meta_on_backup_end(struct dfs_meta *meta, struct meta_request *request,
                                      const struct dfs_m_backup_end *end)
{
    struct meta_r_backup *begun = &meta->backup->begun;
    const struct meta_r_backup *last = &meta->records->backup;
    const bool is_known = begun->wall_ms == end->taken_ms; /* otherwise it may come from an earlier leader */
    struct meta_r_backup record = {.wall_ms = end->taken_ms,
                                   .position = end->position,
                                   .sequence = dfs_max(1, is_known ? begun->sequence : meta->ns->sequence),
                                   .is_incomplete = is_known ? begun->is_incomplete : last->reach_ms >= end->taken_ms,
                                   .reach_ms = last->reach_ms,
                                   .yielded_ms = last->yielded_ms,
                                   .place = end->place};

    if (end->place == DFS_BACKUP_ON_SYSTEM_DISK)
        record.safe_ms = meta_backup_safe_ms(meta);
    if (is_known)
        begun->wall_ms = 0;
    if (request->peer->kind == META_PEER_STANDBY)
        record.host = request->peer->link.peer.node;
    if (dfs_id_equal(&meta->backup->operation, &end->operation))
        backup_end(meta);
    /* Its files may have gone while the client synced a large one: the backup is whole all the same. */
    if (end->done && replaces_newest(meta, &record)) {
        meta_append_group(meta);
        meta_append(meta, META_RECORD_BACKUP, &record);
    }
    return meta_status(DFS_OK, NULL);
}

const struct meta_task meta_backup_task = {.init = backup_init, .close = backup_close, .step = backup_step};
