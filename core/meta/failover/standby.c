#include "core/meta/failover/standby.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/env/marks.h"
#include "core/env/trouble.h"
#include "core/meta/failover/candidacy.h"
#include "core/meta/journal/journal.h"
#include "core/meta/journal/shared.h"
#include "core/meta/journal/tail.h"
#include "core/meta/persist/apply.h"
#include "core/meta/persist/boot.h"
#include "core/meta/persist/checkpoint.h"
#include "core/meta/failover/fetch.h"
#include "core/meta/persist/earlier.h"
#include "core/meta/persist/hosts.h"
#include "core/meta/failover/recovery.h"
#include "core/meta/persist/replay.h"
#include "core/meta/persist/seal.h"
#include "core/meta/failover/servers.h"
#include "core/meta/failover/upgrade.h"

#include <stdio.h>

/* A standby reads so often in the time after which it takes over. */
#define READS 25

/* While the stream shows that the leader is alive, it reads once in that time. It stops relying on that after so many of
 * the leader's intervals. */
#define SILENT_BEATS 2

struct meta_standby {
    uint64_t next;    /* batch to apply; 0: the checkpoint is not loaded yet */
    uint64_t needed;  /* the checkpoint is consistent only when this batch is applied */
    uint64_t skipped; /* numbers before `next` that a recovery has left out */
    struct dfs_buf *buf;
    struct dfs_arena arena;
    bool reading;
    uint64_t read_next;    /* `next` when that read was submitted */
    bool is_hurried;       /* the stream has shown that the log has news */
    dfs_time_ns asked_at;  /* of the last read */
    dfs_time_ns lost_at;   /* a leader's connection ended */
    bool has_yielded;      /* it has logged why it does not take over */
    bool was_closed;       /* it has logged that the journal was moved out of the log */
    bool is_verified;      /* the log was seen to have the same newest batch as this server, or to be past it */
    bool may_follow;       /* the last answer has shown a term that fits this server's journal */
    bool diverges;         /* it has another one with that number */
    uint64_t hearings_due; /* the others' reports must have been read this often before a claim */
    bool cut_off;          /* the last read had no answer */
    dfs_time_ns read_at;
    struct dfs_trouble trouble;              /* why it cannot read, or may not lead */
    char trouble_words[DFS_WORDS_BYTES_MAX]; /* the newest reason; "": none */
};

void meta_standby_init(struct dfs_meta *meta)
{
    meta->standby = dfs_alloc_zero(sizeof *meta->standby);
    dfs_arena_init(&meta->standby->arena, DFS_DECODE_BYTES_MAX);
    dfs_trouble_init(&meta->standby->trouble, "this standby cannot read", "the shared journal", &meta->config.addr);
}

void meta_standby_close(struct dfs_meta *meta)
{
    dfs_buf_unref(meta->standby->buf);
    dfs_arena_close(&meta->standby->arena);
    dfs_free(meta->standby);
    meta->standby = NULL;
}

void meta_standby_begin(struct dfs_meta *meta, uint64_t next, uint64_t needed, uint64_t bytes)
{
    struct meta_standby *standby = meta->standby;

    DFS_ASSERT(standby->next == 0 && next >= META_SHARED_FIRST);
    standby->next = next;
    standby->needed = needed;
    standby->is_verified = meta->epoch == 0;
    standby->buf = dfs_buf_new(&meta->journal->pool, DFS_FRAME_BULK_BYTES_MAX);
    DFS_ASSERT(standby->buf != NULL);
    standby->read_at = meta->now;
    meta_shared_applied(meta->journal, meta->epoch, next, (size_t)bytes);
    meta->journal->committed = next - 1;
}

/* Continues with a later batch, for which a checkpoint is to be written. */
static void skip_to(struct dfs_meta *meta, uint64_t next)
{
    meta->standby->next = next;
    meta_shared_applied(meta->journal, meta->journal->epoch, next, 0);
    meta->journal->committed = next - 1;
}

static void later(struct dfs_meta *meta)
{
    meta->standby->read_at = dfs_time_add(meta->now, meta->config.lead_timeout_ns / READS);
}

static void say(struct dfs_meta *meta, enum dfs_status status, const char *words)
{
    dfs_trouble_note(&meta->standby->trouble, &meta->env, meta->now, status, words);
    (void)snprintf(meta->standby->trouble_words, sizeof meta->standby->trouble_words, "%s",
                   words != NULL ? words : dfs_status_words(status));
    later(meta);
}

const char *meta_standby_trouble(const struct dfs_meta *meta)
{
    return meta->standby->trouble_words;
}

/* Batches ------------------------------------------------------------------------------------------------ */

/* Whether these bytes begin with the batch that continues this server's state. */
static bool continues(struct dfs_meta *meta, const uint8_t *bytes, size_t count, struct meta_batch *ret_batch,
                      size_t *ret_count)
{
    return meta_shared_parse(bytes, count, ret_batch, ret_count) && ret_batch->number == meta->standby->next &&
           ret_batch->epoch >= meta->journal->epoch && meta_shared_check(meta->journal, bytes, *ret_count, meta->mark);
}

static void fail_other_history(struct dfs_meta *meta, uint64_t number)
{
    char words[DFS_WORDS_BYTES_MAX];

    (void)snprintf(words, sizeof words, "journal batch %llu in etcd differs from the local copy: %s",
                   (unsigned long long)number, META_REMEDY_OTHER_HISTORY);
    meta_fail(meta, DFS_IO, words);
}

/* Of a read from this server's newest batch on: whether the log has another batch with that number. Without this, two
 * histories of equal length would pass for one. */
static bool has_other_newest(struct dfs_meta *meta, const struct dfs_log_done *done)
{
    const uint8_t *bytes = meta->standby->buf->bytes;
    struct meta_batch batch;
    size_t count;

    if (!meta_shared_parse(bytes, done->count, &batch, &count) || batch.number != meta->standby->next - 1)
        return false;              /* it is empty, or trimmed */
    if (batch.number == batch.own) /* its tag has the mark of the epoch before */
        return batch.epoch > meta->epoch;
    return !meta_shared_check(meta->journal, bytes, count, meta->mark);
}

/* Applies this server's own batches up to `last`. false: the service has failed. */
static bool apply_tail(struct dfs_meta *meta, uint64_t last)
{
    struct meta_standby *standby = meta->standby;

    while (standby->next <= last) {
        struct meta_batch batch;

        if (!meta_replay_backlog(meta, &standby->arena, standby->next, &batch))
            return false;
        meta_shared_applied(meta->journal, batch.epoch, ++standby->next, meta_batch_room(batch.bytes));
    }
    return true;
}

static bool commit(struct dfs_meta *meta, uint64_t last)
{
    if (!apply_tail(meta, last))
        return false;
    meta->journal->committed = meta->standby->next - 1;
    return true;
}

/* Applies the batches that were read. false: the service has failed. */
static bool apply(struct dfs_meta *meta, const struct dfs_log_done *done)
{
    struct meta_standby *standby = meta->standby;
    const uint8_t *bytes = standby->buf->bytes;
    size_t at = 0;

    if (standby->read_next != standby->next) /* the stream has brought some of them meanwhile */
        return true;
    while (at < done->count) {
        struct meta_batch batch;
        size_t count;

        if (!continues(meta, bytes + at, done->count - at, &batch, &count) ||
            meta_tail_differs(meta->journal, &batch, bytes + at)) {
            fail_other_history(meta, standby->next);
            return false;
        }
        meta_tail_put(meta->journal, &batch, bytes + at);
        if (!commit(meta, batch.number))
            return false;
        at += count;
    }
    return true;
}

/* false: the state is not consistent, and the service has failed. */
static bool end_boot(struct dfs_meta *meta)
{
    if (meta->phase != META_BOOTING)
        return true;
    if (!meta_replay_end(meta))
        return false;
    meta_enter(meta, META_FOLLOWING, "log");
    return true;
}

/* Whether the state is one that a leader has had. */
static bool is_consistent(const struct dfs_meta *meta)
{
    return meta->standby->next > meta->standby->needed && meta->epoch != 0;
}

bool meta_standby_apply(struct dfs_meta *meta, uint64_t last)
{
    return commit(meta, last) && (!is_consistent(meta) || end_boot(meta));
}

/* Who leads ---------------------------------------------------------------------------------------------- */

/* false: the host was removed, and the service has failed. */
static bool check_membership(struct dfs_meta *meta)
{
    if (!meta_hosts_revokes(meta->hosts, &meta->config.node))
        return true;
    meta_fail(meta, DFS_BAD_CONFIG,
              "this control host was removed from the cluster; to add it again, run dfs control join");
    return false;
}

static void take_over(struct dfs_meta *meta)
{
    struct meta_standby *standby = meta->standby;
    struct meta_lead *lead = meta->lead;

    if (standby->next <= meta_tail_last(meta->journal))
        DFS_MARK(&meta->env, STREAM_TAIL_INHERITED);
    /* The tail may remove this very host. Its predecessor is still in the set then, and claims the term again. */
    if (!apply_tail(meta, meta_tail_last(meta->journal)) || !check_membership(meta) || !end_boot(meta))
        return;
    meta->recovered = meta->journal->epoch << 40 | (standby->next - 1 - standby->skipped);
    DFS_ASSERT(lead->term.epoch > meta->epoch);
    meta->epoch = lead->term.epoch;
    meta->journal->is_ahead = false;
    meta_lead_begin(lead);
    meta_shared_open(meta->journal, meta->epoch, standby->next, meta->mark);
    dfs_buf_unref(standby->buf);
    standby->buf = NULL;
    meta_recovery_on_claim(meta, DFS_OK);
    meta_enter(meta, META_SERVING, "log");
    meta_epoch_begin(meta); /* before all else that this server appends, so each answer waits for it (server/reply.h) */
    meta_shared_mark(meta->journal, meta->mark);
    if (meta->config.journal_move == DFS_META_MOVE_TO_SHARED)
        meta_checkpoint_ask(meta); /* the other servers begin with it */
}

/* Whether the whole state is in a checkpoint. If not, one is written. */
static bool has_checkpoint(struct dfs_meta *meta)
{
    if (meta_checkpoint_batch(meta) == meta->standby->next)
        return true;
    meta->records->halfway = false; /* the rest of that commit will never come */
    if (!meta_checkpoint_is_running(meta))
        meta_checkpoint_ask(meta);
    return false;
}

/*
 * A log that begins with what this directory has, and not with nothing: a moved journal. Other servers need a checkpoint then, so one is written before the log
 * has a term. false: it is not there yet.
 */
static bool can_begin(struct dfs_meta *meta)
{
    struct meta_standby *standby = meta->standby;

    if (meta->lead->term_seen.count > 0 || meta->epoch == 0)
        return true;
    if (standby->next < META_SHARED_FIRST_MOVED)
        skip_to(meta, META_SHARED_FIRST_MOVED);
    return has_checkpoint(meta);
}

static void claim(struct dfs_meta *meta)
{
    const uint64_t known = meta->lead->term.epoch;

    meta_lead_claim(meta->lead, (known > meta->epoch ? known : meta->epoch) + 1, meta->standby->next - 1);
    meta->standby->read_at = meta->now; /* as soon as the log has answered */
    meta->standby->may_follow = false;  /* the old leader must not get a confirmation once the term has changed */
}

/* An empty log is most often the wrong one, or an engine that has lost its disks. A server that has followed a
 * shared journal begins no new cluster, whatever its options say: another one may have more. */
static bool may_begin_new(const struct dfs_meta *meta)
{
    return (meta->config.fresh_store && meta->journal->mirror.files_count == 0) ||
           meta->config.journal_move == DFS_META_MOVE_TO_SHARED;
}

/* Whether another server has reported batches that the log has lost. A takeover would start another history. */
static bool is_other_ahead(struct dfs_meta *meta)
{
    char words[DFS_WORDS_BYTES_MAX];
    char host[DFS_HOST_TEXT_BYTES];

    for (uint32_t i = 0; i < meta->servers->count; i++) {
        const struct meta_server *server = &meta->servers->at[i];
        /* If etcd went back to before the stream, an acknowledged batch may be only in that server's tail. */
        const uint64_t newest = dfs_max(server->told.applied, server->told.position & META_BATCH_MASK);
        const bool has_more = meta_lead_streams(meta->lead) ? server->told.position >> 40 > meta->lead->term.epoch
                                                            : newest >= meta->standby->next;

        if (server->told.ahead == 0 || !has_more || dfs_id_equal(&server->id, &meta->config.node))
            continue;
        (void)snprintf(words, sizeof words,
                       "not becoming leader: etcd has lost changes that the server at %.64s has; run dfs-meta "
                       "--recover-journal there. If that server is lost, run the command here with --force",
                       dfs_addr_text(&server->told.addr, host));
        if (!meta->standby->has_yielded)
            dfs_trace_note(&meta->env, DFS_OLDER_JOURNAL, words);
        meta->standby->has_yielded = true;
        return true;
    }
    return false;
}

/* Whether the migration, with which this server would begin, would stop another one. */
static bool is_other_too_old(struct dfs_meta *meta)
{
    const struct meta_server *server = meta_upgrade_too_old(meta);
    char words[DFS_WORDS_BYTES_MAX];
    char label[META_SERVER_LABEL_BYTES];

    if (server == NULL || !meta_earlier_is_pending(meta))
        return false;
    (void)snprintf(words, sizeof words,
                   "not becoming leader: the metadata server %.100s is older than release 0.6; upgrade or stop it",
                   meta_server_label(server, label));
    if (!meta->standby->has_yielded)
        dfs_trace_note(&meta->env, DFS_REFUSED, words);
    meta->standby->has_yielded = true;
    return true;
}

/* Another server has led since this one recovered the journal, so a later failover to this one is an ordinary one. */
static void forget_restore(struct dfs_meta *meta)
{
    if (meta->lead->term.epoch != meta->epoch || dfs_id_equal(&meta->lead->term.node, &meta->config.node))
        return;
    if (meta->restored)
        DFS_MARK(&meta->env, JOURNAL_RECOVERY_SUPERSEDED);
    meta_boot_served(meta);
    meta->restored = false;
}

/* All batches that the log has are applied. */
static void on_end(struct dfs_meta *meta)
{
    struct meta_lead *lead = meta->lead;

    if ((!meta_lead_streams(lead) || is_consistent(meta)) && !end_boot(meta))
        return;
    if (!meta_seal_check(meta) || !check_membership(meta))
        return;
    if (meta_lead_has_term(lead)) {
        take_over(meta);
        return;
    }
    forget_restore(meta);
    const bool is_closed = meta_standby_is_log_closed(meta);

    if (is_closed && !meta->standby->was_closed)
        dfs_trace_note(&meta->env, DFS_BAD_CONFIG, META_WORDS_JOURNAL_MOVED);
    meta->standby->was_closed = is_closed;

    const dfs_time_ns claim_at = meta_lead_claim_at(lead);
    const bool is_due = claim_at <= meta->now;
    const bool is_allowed =
        meta_lead_streams(lead) && !is_closed ? meta_candidacy_holds(meta, is_due, meta->standby->needed) : is_due;
    /* While this server was cut off, etcd may have lost changes that only the others' reports reveal. They also show
     * whether a migration would stop one of them. */
    const bool has_old_reports = meta->servers->hearings < meta->standby->hearings_due ||
                                 (meta->servers->hearings == 0 && meta->epoch != 0 && meta_earlier_is_pending(meta));

    later(meta);
    if (has_old_reports)
        meta_servers_hurry(meta);
    if (is_allowed && !has_old_reports && !is_other_ahead(meta) && !is_other_too_old(meta) && can_begin(meta)) {
        /* Rule 2 of stream.h. */
        DFS_ASSERT(!meta_lead_streams(lead) || is_closed || meta_term_includes(&lead->term, &meta->config.node));
        claim(meta);
    } else if (claim_at > meta->now)
        meta->standby->read_at = dfs_time_min(meta->standby->read_at, claim_at);
}

static bool may_recover(struct dfs_meta *meta, const struct dfs_log_done *done)
{
    const struct meta_standby *standby = meta->standby;
    const bool has_stream = !meta_earlier_precedes_stream(meta);
    struct meta_batch batch;
    size_t count;
    const struct meta_recovery_facts facts = {
        .applied = meta_tail_last(meta->journal),
        .needed = standby->needed,
        .last = done->last,
        .position = meta_lead_streams(meta->lead) ? meta_tail_position(meta->journal) : 0,
        .reach = meta_lead_streams(meta->lead) || has_stream ? meta_tail_position(meta->journal) : 0,
        .diverges = standby->diverges || done->first > standby->next ||
                    (done->count > 0 && !continues(meta, standby->buf->bytes, done->count, &batch, &count))};

    meta->journal->is_ahead = facts.last < facts.applied && meta->epoch != 0 && facts.position == 0;
    return meta_recovery_may_begin(meta, &facts);
}

/* A journal that was moved out of the log has closed it for ever. Any other one may have newer changes. */
static bool may_move_over(struct dfs_meta *meta)
{
    if (meta_standby_is_log_closed(meta) || meta->config.force)
        return true;
    meta_fail(meta, DFS_EXISTS,
              "etcd already has a journal for this cluster; to discard it, for example after restoring a "
              "backup, stop the other metadata servers and add --force");
    return false;
}

/* Whether this start is to put its own state in the place of the log. */
static bool replaces_log(const struct dfs_meta *meta, const struct dfs_log_done *done)
{
    if (meta_lead_has_term(meta->lead))
        return false;
    return meta_recovery_is_wanted(meta) || meta->lead->replaces ||
           (meta->phase == META_BOOTING && meta->moves_local_journal && done->term.count > 0);
}

static void replace_log(struct dfs_meta *meta, const struct dfs_log_done *done)
{
    struct meta_standby *standby = meta->standby;

    later(meta);
    if (meta->phase == META_BOOTING) {
        if (meta_recovery_is_wanted(meta) ? !may_recover(meta, done) : !may_move_over(meta))
            return;
        if (!commit(meta, meta_tail_last(meta->journal)) || !end_boot(meta))
            return;
        standby->needed = 0;
        standby->is_verified = true;
        standby->diverges = false;
        const uint64_t known = dfs_max(done->last, meta->lead->committed);

        standby->skipped = META_RECOVERY_GAP + (known >= standby->next ? known + 1 - standby->next : 0);
        skip_to(meta, standby->next + standby->skipped);
        meta->lead->replaces = true;
    }
    if (done->last >= standby->next - 1) {
        meta_recovery_on_claim(meta, DFS_EXISTS);
        meta_fail(meta, DFS_EXISTS, "another server has already rebuilt the journal; start this server normally");
    } else if (meta_seal_check(meta) && has_checkpoint(meta)) {
        claim(meta);
    }
}

/* Notes term and beat. false: the log is not one that this server can use, and the service has failed. */
static bool is_ours(struct dfs_meta *meta, const struct dfs_log_done *done)
{
    const struct meta_r_term before = meta->lead->term;

    if (!meta_lead_see(meta->lead, done)) {
        meta_replay_newer(meta);
        return false;
    }
    if (meta->lead->term.revision < before.revision)
        meta_candidacy_distrust(meta);
    if (done->term.count > 0 && meta->lead->term.root != meta->lead->who.root) {
        meta_fail(meta, DFS_BAD_CONFIG,
                  "the root secret differs from that of the other metadata servers; copy their \"root_secret\" file");
        return false;
    }
    return true;
}

/* The leader decides whether a standby needs a checkpoint, so only the term has to fit. */
static bool can_follow_stream(struct dfs_meta *meta)
{
    meta->journal->is_ahead = meta->lead->term.epoch < meta_tail_position(meta->journal) >> 40;
    if (meta->journal->is_ahead)
        say(meta, DFS_OLDER_JOURNAL, "etcd names an older leader than this server has followed; " META_REMEDY_RECOVER);
    return !meta->journal->is_ahead;
}

/* Whether the log continues where this server is. If not, the server waits, and keeps what it has. */
static bool can_follow(struct dfs_meta *meta, const struct dfs_log_done *done)
{
    const struct meta_standby *standby = meta->standby;
    const uint64_t needed = dfs_max(standby->needed, meta_tail_last(meta->journal));
    char words[DFS_WORDS_BYTES_MAX];

    if (meta_lead_streams(meta->lead))
        return can_follow_stream(meta);
    meta->journal->is_ahead = done->term.count == 0 ? meta->epoch != 0 && !may_begin_new(meta) : done->last < needed;
    if (done->term.count == 0 && meta->journal->is_ahead) {
        say(meta, DFS_BAD_CONFIG,
            "the journal is empty; check \"journal_servers\". If etcd has lost its data, " META_REMEDY_RECOVER);
        return false;
    }
    if (meta->journal->is_ahead) {
        (void)snprintf(words, sizeof words,
                       "the journal in etcd ends with batch %llu, but this server already has batch %llu; %s",
                       (unsigned long long)done->last, (unsigned long long)needed, META_REMEDY_RECOVER);
        say(meta, DFS_OLDER_JOURNAL, words);
        return false;
    }
    if (done->term.count == 0 && !may_begin_new(meta)) {
        say(meta, DFS_BAD_CONFIG,
            meta->config.has_agent
                ? "waiting for the first control host to move the journal to etcd; see dfs control list"
                : "the journal is empty; check that \"journal_servers\" is the same on all metadata servers. For a new "
                  "cluster only: start one of them once with --fresh-store");
        return false;
    }
    if (done->first > standby->next) {
        say(meta, DFS_NOT_FOUND,
            "the journal entries that this server needs were already deleted; fetching a metadata checkpoint from the "
            "leader");
        meta_fetch_want(meta);
        return false;
    }
    return true;
}

static void on_read(struct dfs_meta *meta, const struct dfs_log_done *done)
{
    struct meta_standby *standby = meta->standby;

    standby->cut_off = done->status != DFS_OK;
    if (standby->cut_off) {
        standby->hearings_due = meta->servers->hearings + 1;
        say(meta, done->status, done->words);
        return;
    }
    if (!is_ours(meta, done))
        return;
    standby->may_follow = false;
    if (!standby->is_verified && (done->last + 1 >= standby->next || meta_lead_streams(meta->lead))) {
        standby->is_verified = true;
        standby->diverges = has_other_newest(meta, done);
        standby->read_at = meta->now;
        return;
    }
    if (replaces_log(meta, done)) {
        replace_log(meta, done);
        return;
    }
    if (standby->diverges) {
        fail_other_history(meta, standby->next - 1);
        return;
    }
    if (!can_follow(meta, done)) {
        standby->is_verified = standby->is_verified && (!meta->journal->is_ahead || meta_lead_streams(meta->lead));
        return;
    }
    standby->may_follow = true;
    dfs_trouble_over(&standby->trouble, &meta->env);
    standby->trouble_words[0] = '\0';
    meta_servers_trimmed(meta->servers, done->first);
    if (!apply(meta, done))
        return;
    if (standby->next <= done->last && standby->next >= done->first)
        standby->read_at = meta->now;
    else
        on_end(meta);
}

bool meta_standby_is_log_closed(const struct dfs_meta *meta)
{
    return meta->lead->term.timeout_ns == DFS_NEVER;
}

bool meta_standby_can_follow(const struct dfs_meta *meta)
{
    return meta->standby->may_follow && !meta->lead->has_open_claim && !meta_fetch_is_running(meta);
}

void meta_standby_read_now(struct dfs_meta *meta)
{
    meta->standby->is_hurried = true;
}

void meta_standby_on_leader_lost(struct dfs_meta *meta)
{
    meta->standby->lost_at = meta->now;
}

bool meta_standby_is_cut_off(const struct dfs_meta *meta)
{
    return meta->standby->cut_off;
}

void meta_standby_on_log(struct dfs_meta *meta, const struct dfs_log_done *done)
{
    DFS_ASSERT(meta->standby->reading && done->verb == DFS_LOG_READ);
    meta->standby->reading = false;
    if (meta->phase == META_BOOTING || meta->phase == META_FOLLOWING)
        on_read(meta, done);
}

static dfs_time_ns read_due(const struct dfs_meta *meta)
{
    const struct meta_standby *standby = meta->standby;
    const dfs_duration_ns timeout_ns = meta->config.lead_timeout_ns;
    const dfs_time_ns streamed_at = meta->lead->streamed_at;

    if (standby->is_hurried && !standby->cut_off)
        return meta->now;
    if (streamed_at <= standby->lost_at || standby->is_hurried)
        return standby->read_at;
    return dfs_max(standby->read_at,
                   dfs_min(standby->asked_at + timeout_ns, streamed_at + timeout_ns / META_LEAD_BEATS * SILENT_BEATS));
}

dfs_time_ns meta_standby_step(struct dfs_meta *meta)
{
    struct meta_standby *standby = meta->standby;

    if (standby->next == 0 || standby->reading || meta->lead->claiming)
        return DFS_NEVER; /* an answer wakes metadata */
    if (meta->phase != META_BOOTING && meta->phase != META_FOLLOWING)
        return DFS_NEVER;
    if (meta->now < read_due(meta))
        return read_due(meta);
    const struct dfs_log_op op = {.verb = DFS_LOG_READ,
                                  .token = META_LOG_TOKEN(META_LOG_STANDBY, 0),
                                  .number = standby->is_verified ? standby->next : standby->next - 1,
                                  .buf = standby->buf,
                                  .length = DFS_FRAME_BULK_BYTES_MAX};

    standby->reading = true;
    standby->is_hurried = false;
    standby->asked_at = meta->now;
    standby->read_next = standby->next;
    meta->env.log->submit(meta->env.ctx, &op);
    return DFS_NEVER;
}
