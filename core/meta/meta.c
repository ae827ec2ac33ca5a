/*
 * meta.c - the entry points of the metadata server: each event goes to the module that it is for, and then the
 * tasks of tasks.def run.
 */
#include "core/meta/meta.h"

#include "core/base/mem.h"
#include "core/meta/access/hello.h"
#include "core/meta/admin/handover.h"
#include "core/meta/content/backup.h"
#include "core/meta/copies/conversions.h"
#include "core/meta/copies/copymap.h"
#include "core/meta/copies/disputes.h"
#include "core/meta/copies/safety.h"
#include "core/meta/copies/transfers.h"
#include "core/meta/dispatch.h"
#include "core/meta/failover/candidacy.h"
#include "core/meta/failover/donor.h"
#include "core/meta/failover/in_sync.h"
#include "core/meta/failover/receiver.h"
#include "core/meta/failover/rehearsal.h"
#include "core/meta/journal/journal.h"
#include "core/meta/journal/shared.h"
#include "core/meta/journal/tail.h"
#include "core/meta/members/heartbeat.h"
#include "core/meta/members/members.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/apply.h"
#include "core/meta/persist/boot.h"
#include "core/meta/persist/checkpoint.h"
#include "core/meta/failover/export.h"
#include "core/meta/failover/fetch.h"
#include "core/meta/failover/own_disk.h"
#include "core/meta/persist/following.h"
#include "core/meta/persist/position.h"
#include "core/meta/persist/presence.h"
#include "core/meta/failover/recovery.h"
#include "core/meta/persist/restored.h"
#include "core/meta/persist/seal.h"
#include "core/meta/failover/servers.h"
#include "core/meta/persist/space.h"
#include "core/meta/failover/standby.h"
#include "core/meta/persist/earlier.h"
#include "core/meta/server/parked.h"
#include "core/meta/server/reply.h"
#include "core/meta/sessions/lock_states.h"
#include "core/meta/sessions/session.h"
#include "core/meta/sessions/session_states.h"
#include "core/meta/snapshots/take.h"
#include "core/meta/state/uploads.h"
#include "core/meta/tasks.h"

#include <string.h>

/* Ids of commands of the host that are to be answered; 0: none. */
struct meta_commands {
    uint64_t stop;
    uint64_t checkpoint;
    bool is_stop_asked;
    bool stops; /* the last checkpoint has ended, so metadata stops as soon as it does not lead any more */
    enum dfs_status stops_status; /* how that checkpoint ended: the answer to the stop */
    bool is_moving;               /* DFS_META_MOVE_TO_LOCAL: the export is for the move, not for a backup */
    bool moved;                   /* the journal is in the directory */
};

const struct dfs_gate *const dfs_meta_gates[] = {&meta_phase_gate,      &meta_peer_gate,       &meta_member_gate,
                                                 &meta_checkpoint_gate, &meta_lead_gate,       &meta_session_gate,
                                                 &meta_lock_grant_gate, &meta_recovery_gate,   &meta_snapshot_gate,
                                                 &meta_follower_gate,   &meta_conversion_gate, NULL};

static const struct meta_reports reports = {
    .data_closed = meta_member_unlinked,
    .auth_closed = meta_hello_auth_closed,
    .leader_closed = meta_fetch_closed,
    .node_added = meta_member_added,
    .node_removed = meta_member_removed,
    .settings_changed = meta_transfers_configure,
    .mirror_read = meta_standby_begin,
    .shared_secret = meta_servers_secret,
};

/* Init and close ----------------------------------------------------------------------------------------- */

static void derive(const struct dfs_meta *meta, const char *info, struct dfs_key *ret_key)
{
    dfs_key_derive(&meta->config.root, sizeof meta->config.root, info, strlen(info), ret_key);
}

/* The journal, and whether this server may write it. */
static void journal_init(struct dfs_meta *meta)
{
    struct meta_lead_who who = {
        .node = meta->config.node, .addr = meta->config.addr, .timeout_ns = meta->config.lead_timeout_ns};
    struct dfs_key key;

    derive(meta, "dfs check of the root secret", &key);
    memcpy(&who.root, key.bytes, sizeof who.root);
    meta->lead = dfs_alloc_zero(sizeof *meta->lead);
    meta_lead_init(meta->lead, &meta->env, &who);
    meta->journal = dfs_alloc_zero(sizeof *meta->journal);
    meta_journal_init(meta->journal, &meta->env, meta->config.journal_batch);
    meta->journal->backlog_bytes = meta->config.bounds.backlog_bytes;
    meta_shared_key(&meta->config.root, &key);
    meta_shared_init(meta->journal, meta->lead, &key);
    dfs_wipe(&key, sizeof key);
}

struct dfs_meta *dfs_meta_new(const struct dfs_meta_config *config, const struct dfs_env *env)
{
    struct dfs_meta *meta = dfs_alloc_zero(sizeof *meta);

    meta->env = *env;
    meta->config = *config;
    meta->reports = &reports;
    meta->commands = dfs_alloc_zero(sizeof *meta->commands);
    dfs_stall_init(&meta->stall, config->heartbeat_interval_ns);
    dfs_arena_init(&meta->scratch, SIZE_MAX);
    meta_seal_init(meta);
    journal_init(meta);
    meta_standby_init(meta);
    meta_stream_init(meta);
    meta->receiver = dfs_alloc_zero(sizeof *meta->receiver);
    meta->candidacy = dfs_alloc_zero(sizeof *meta->candidacy);
    meta->donor = dfs_alloc_zero(sizeof *meta->donor);
    meta_recovery_init(meta);
    meta_servers_init(meta);
    meta->own_disk = dfs_alloc_zero(sizeof *meta->own_disk);
    meta->handover = dfs_alloc_zero(sizeof *meta->handover);
    meta_export_init(meta);
    meta_fetch_init(meta);
    meta->uploads = dfs_alloc_zero(sizeof *meta->uploads);
    meta_uploads_init(meta->uploads);
    meta_state_init(meta);
    meta_conns_init(meta);
    meta_rehearsal_init(meta);
    meta_answers_init(meta);
    meta_parked_init(meta);
    meta_clients_init(meta);
    meta_nodes_init(meta);
    meta_keys_init(meta);
    meta_position_init(meta);
    meta_checkpoint_init(meta);
    meta_copymap_init(meta);
    meta_disputes_init(meta);
    meta_tasks_init(meta);
    return meta;
}

void dfs_meta_free(struct dfs_meta *meta)
{
    if (meta == NULL)
        return;
    meta_answers_close(meta);
    meta_rehearsal_close(meta);
    meta_conns_close(meta);
    meta_clients_close(meta);
    meta_parked_close(meta);
    meta_boot_close(meta);
    meta_nodes_close(meta); /* before the modules that have parts of its records */
    meta_tasks_close(meta);
    meta_disputes_close(meta);
    meta_copymap_close(meta);
    meta_checkpoint_close(meta);
    meta_position_close(meta);
    meta_keys_close(meta);
    meta_state_close(meta);
    meta_uploads_close(meta->uploads);
    dfs_free(meta->uploads);
    meta_fetch_close(meta);
    meta_export_close(meta);
    dfs_free(meta->own_disk);
    dfs_free(meta->handover);
    meta_servers_close(meta);
    meta_recovery_close(meta);
    meta_donor_close(meta->donor);
    dfs_free(meta->donor);
    dfs_free(meta->candidacy);
    dfs_free(meta->receiver);
    meta_stream_close(meta);
    meta_standby_close(meta);
    meta_journal_close(meta->journal);
    dfs_free(meta->journal);
    dfs_free(meta->lead);
    dfs_arena_close(&meta->scratch);
    dfs_wipe(&meta->config.root, sizeof meta->config.root);
    dfs_wipe(meta->config.data_secrets, sizeof meta->config.data_secrets);
    dfs_free(meta->commands);
    dfs_free(meta);
}

/* Commands ----------------------------------------------------------------------------------------------- */

/* Answers a command of the host, if *id is not 0, and forgets it. */
static void command_answer(struct dfs_meta *meta, uint64_t *id, enum dfs_status status)
{
    const struct dfs_meta_answer answer = {
        .status = status,
        .words = status == meta->failure && status != DFS_OK ? meta->failure_words : dfs_status_words(status)};
    const uint64_t command = *id;

    *id = 0;
    if (command != 0 && meta->env.local != NULL)
        meta->env.local->answer(meta->env.ctx, command, &answer);
}

/* Without its standbys, a leader of the stream can finish no checkpoint. It has acknowledged nothing that they lack. */
static bool stops_abruptly(const struct dfs_meta *meta)
{
    const struct meta_lead *lead = meta->lead;

    return meta->commands->is_stop_asked && meta->config.journal_move == DFS_META_MOVE_NONE &&
           ((meta_lead_streams(lead) && meta_lead_is_stuck(lead)) || (lead->is_changing && lead->beat_lost));
}

/* Ends the stop when the last checkpoint and the mirror are written, and the log knows that another server may lead. */
static void stop_when_done(struct dfs_meta *meta)
{
    const struct meta_lead *lead = meta->lead;
    const bool is_abrupt = stops_abruptly(meta);

    if ((!meta->commands->stops && !is_abrupt) || meta->phase == META_FAILED ||
        !meta_mirror_is_flushed(&meta->journal->mirror))
        return;
    if (meta->phase == META_STOPPING && (lead->claiming || lead->phase == META_LEAD_LEADING) && !is_abrupt)
        return;
    if (meta->phase == META_STOPPING && meta_lead_is_alone(lead))
        meta_position_tell_all(meta);
    meta_enter(meta, META_STOPPED, "command");
    command_answer(meta, &meta->commands->stop, meta->commands->stops_status);
}

static void on_stop(struct dfs_meta *meta, uint64_t id)
{
    meta->commands->stop = id;
    meta->commands->is_stop_asked = true;
    switch (meta->phase) {
    case META_BOOTING:
    case META_FOLLOWING:
    case META_OPENING:
        meta->commands->stops = true; /* nothing was promised yet, so no checkpoint is needed */
        meta->commands->stops_status = meta->config.journal_move != DFS_META_MOVE_NONE ? DFS_ABORTED : DFS_OK;
        stop_when_done(meta);
        return;
    case META_SERVING:
        /* Later may be too late: the daemon ends after a time limit, and another server may lead by then. */
        meta_position_tell_all(meta);
        meta_enter(meta, META_STOPPING, "command");
        meta_checkpoint_ask(meta);
        return;
    case META_STOPPING:
        if (!dfs_id_is_zero(&meta->lead->successor)) /* a handover has not asked for the last checkpoint */
            meta_checkpoint_ask(meta);
        return;
    case META_IDLE:
    case META_STOPPED:
        command_answer(meta, &meta->commands->stop, DFS_OK);
        return;
    case META_FAILED:
        return; /* failed_step answers */
    case META_PHASE_COUNT:
        break;
    }
    dfs_unreachable("unexpected metadata server state");
}

static void on_checkpoint_command(struct dfs_meta *meta, uint64_t id)
{
    if (!meta_is_serving(meta) || meta->commands->checkpoint != 0) {
        command_answer(meta, &id, meta->phase == META_FAILED ? meta->failure : DFS_UNAVAILABLE);
        return;
    }
    meta->commands->checkpoint = id;
    meta_checkpoint_ask(meta);
}

static void on_command(struct dfs_meta *meta, const struct dfs_event *event)
{
    uint64_t id = event->command.id;

    switch (event->command.code) {
    case DFS_META_STOP:
        on_stop(meta, id);
        return;
    case DFS_META_CHECKPOINT:
        on_checkpoint_command(meta, id);
        return;
    case DFS_META_ADD_SECRET:
        command_answer(meta, &id, meta_seal_add(meta, event->command.argument));
        return;
    case DFS_META_SET_AUTH_HTTP:
        meta->config.auth_http = *(const struct dfs_addr *)event->command.argument;
        command_answer(meta, &id, DFS_OK);
        return;
    case DFS_META_SET_HOST:
        meta->config.host = *(const struct dfs_meta_host *)event->command.argument;
        command_answer(meta, &id, DFS_OK);
        return;
    case DFS_META_BRAKE_RELEASE:
        if (meta_is_serving(meta))
            meta_safety_release(meta);
        command_answer(meta, &id, meta_is_serving(meta) ? DFS_OK : DFS_UNAVAILABLE);
        return;
    default:
        command_answer(meta, &id, DFS_BAD_REQUEST);
        return;
    }
}

static void end_restore(struct dfs_meta *meta, const struct meta_after *after)
{
    (void)after;
    /* A move to the shared journal and a recovery serve nobody: the next start is the first after the restore. */
    if (meta->config.journal_move != DFS_META_MOVE_TO_SHARED && !meta_recovery_is_wanted(meta))
        meta_boot_served(meta);
}

/* Requests are decided from now on. */
static void on_serving(struct dfs_meta *meta)
{
    meta_tasks_start(meta);
    if (meta->restored && meta_restored_orphan_hidden(meta))
        meta_after_sync(meta, end_restore, &(struct meta_after){.id = {{0}}}); /* a crash until then repeats it */
    else
        end_restore(meta, NULL);
}

/*
 * The service has ended for good. The journal may have what clients wait for, or may still get it. So they are told nothing, and lose their connections: they ask
 * again under the same ids, perhaps another server. (UNAVAILABLE would be harmless as well, since to a client it never means that nothing was done.)
 */
static void on_failed(struct dfs_meta *meta)
{
    meta_answers_drop(meta);
    meta_peers_close(meta);
    command_answer(meta, &meta->commands->checkpoint, meta->failure);
}

/* Returns the next deadline. */
static dfs_time_ns failed_step(struct dfs_meta *meta)
{
    meta_failure_step(meta);
    if (meta->failure_due == DFS_NEVER)
        command_answer(meta, &meta->commands->stop, meta->failure);
    else
        (void)meta_mirror_step(&meta->journal->mirror, meta->now, true);
    return meta->failure_due;
}

/* The disk ----------------------------------------------------------------------------------------------- */

/* Answers the commands and requests that wait for a checkpoint, when one has ended. */
static void checkpoint_ended(struct dfs_meta *meta)
{
    enum dfs_status status;

    if (!meta_checkpoint_take_end(meta, &status))
        return;
    command_answer(meta, &meta->commands->checkpoint, status);
    meta_backup_on_checkpoint(meta, status);
    meta_presence_on_checkpoint(meta, status);
    meta_own_disk_on_checkpoint(meta, status);
    if (meta->phase == META_STOPPING && meta->commands->is_stop_asked && !meta_checkpoint_is_running(meta)) {
        meta->commands->stops = true;
        meta->commands->stops_status = status;
    }
}

/* A part of the shared journal has become a file, or could not. */
static void export_ended(struct dfs_meta *meta)
{
    enum dfs_status status;
    uint64_t bytes;

    if (!meta_export_take_end(meta, &status, &bytes))
        return;
    if (!meta->commands->is_moving) {
        meta_backup_on_export(meta, status, bytes);
    } else if (status == DFS_OK) {
        meta->commands->moved = true;
    } else {
        meta_fail(meta, status, "cannot copy the journal from etcd to this data directory; nothing was changed");
    }
}

/* DFS_META_MOVE_TO_LOCAL: all that follows the last checkpoint is still to be copied. */
static bool must_move(struct dfs_meta *meta)
{
    if (meta->config.journal_move != DFS_META_MOVE_TO_LOCAL || meta->commands->moved)
        return false;
    if (meta->commands->stops && !meta_export_is_running(meta)) {
        meta->commands->is_moving = true;
        meta_export_begin(meta, meta_checkpoint_batch(meta), true);
    }
    return true;
}

static void on_journal(struct dfs_meta *meta)
{
    if (meta->journal->failed) {
        meta_fail(meta, meta->journal->is_ahead ? DFS_SUPERSEDED : DFS_IO,
                  meta->journal->failed_words != NULL
                      ? meta->journal->failed_words
                      : "cannot write the metadata journal, so no further changes are accepted; check the disk");
        return;
    }
    if (meta->journal->displaced)
        meta_presence_lost(meta);
    meta_boot_on_synced(meta);
    if (!meta->presence->lost)
        meta_answers_release(meta);
}

static void on_disk(struct dfs_meta *meta, const struct dfs_disk_done *done)
{
    if (done->status == DFS_NO_SPACE)
        meta_space_ran_out(meta);
    switch (META_DISK_OWNER(done->token)) {
    case META_DISK_BOOT:
        meta_boot_on_disk(meta, done);
        return;
    case META_DISK_JOURNAL:
        if (meta_journal_on_disk(meta->journal, done))
            on_journal(meta);
        else if (!meta->presence->lost)
            meta_answers_release_written(meta);
        return;
    case META_DISK_CHECKPOINT:
        meta_checkpoint_on_disk(meta, done);
        meta_backup_note_progress(meta, done->status);
        checkpoint_ended(meta);
        return;
    case META_DISK_SPACE:
        meta_space_on_disk(meta, done);
        return;
    case META_DISK_PRESENCE:
        meta_presence_on_disk(meta, done);
        return;
    case META_DISK_BACKUP:
        meta_backup_on_disk(meta, done);
        return;
    case META_DISK_EXPORT:
        meta_export_on_disk(meta, done);
        meta_backup_note_progress(meta, done->status);
        export_ended(meta);
        return;
    case META_DISK_FETCH:
        meta_fetch_on_disk(meta, done);
        return;
    case META_DISK_RECOVERY:
        meta_recovery_on_disk(meta, done);
        return;
    case META_DISK_STREAM:
        meta_stream_on_disk(meta, done);
        return;
    case META_DISK_DONOR:
        meta_donor_on_disk(meta, done);
        return;
    case META_DISK_MIRROR:
        meta_mirror_on_disk(&meta->journal->mirror, done, meta->now);
        return;
    default:
        return; /* no module's */
    }
}

/* The shared journal ------------------------------------------------------------------------------------- */

static void on_log(struct dfs_meta *meta, const struct dfs_log_done *done)
{
    switch (META_LOG_OWNER(done->token)) {
    case META_LOG_LEAD:
        meta_lead_on_log(meta->lead, done);
        break;
    case META_LOG_JOURNAL:
        if (meta_shared_on_log(meta->journal, done) && meta->lead->phase == META_LEAD_LEADING)
            on_journal(meta);
        break;
    case META_LOG_STANDBY:
        meta_servers_see(meta, done);
        if (!meta->commands->stops) /* then it reads no more, and never takes over */
            meta_standby_on_log(meta, done);
        return;
    case META_LOG_EXPORT:
        meta_export_on_log(meta, done);
        export_ended(meta);
        return;
    case META_LOG_PEERS:
        meta_servers_on_log(meta, done);
        break;
    default:
        return; /* no module's */
    }
    if (meta->lead->phase == META_LEAD_DEPOSED)
        meta_fail(meta, DFS_SUPERSEDED, "another metadata server has become the leader; this server is now a standby");
    else if (!meta->presence->lost)
        meta_answers_release(meta); /* the log has shown that this server still leads */
}

/* At the end of a step: what was decided in it goes to the log. Returns when metadata wants to be woken for that. */
static dfs_time_ns log_step(struct dfs_meta *meta)
{
    struct meta_lead *lead = meta->lead;
    uint64_t asked = 0;

    if (meta_lead_is_alone(lead))
        return DFS_NEVER;
    const bool is_awaited = meta_receiver_step(meta) || meta_lead_streams(lead) || meta->journal->is_paused;
    const bool waits = meta_answers_wait(meta, &asked);
    dfs_time_ns next = dfs_time_min(meta_stream_step(meta, waits, asked), meta_standby_step(meta));

    meta->journal->mirror.is_vital = !meta_earlier_precedes_stream(meta);
    next = dfs_time_min(next, meta_servers_step(meta));
    next = dfs_time_min(next, meta_fetch_step(meta));
    next = dfs_time_min(next,
                        meta_tail_step(meta->journal, meta->now,
                                       is_awaited || meta->commands->stops || meta_checkpoint_waits_for_mirror(meta)));
    next = dfs_time_min(next, meta_shared_step(meta->journal));
    if (meta->phase == META_STOPPING && !waits && meta_journal_is_synced(meta->journal) &&
        meta_lead_can_release(lead) && meta_in_sync_allows_release(meta) && !must_move(meta))
        meta_lead_release(lead, meta->commands->moved); /* a standby takes over at once */
    /* The standbys of the set confirm the term sooner than etcd does. */
    return dfs_time_min(next, meta_lead_step(lead, waits && meta_term_standbys(&lead->term).count == 0, asked));
}

/* Step --------------------------------------------------------------------------------------------------- */

static void on_event(struct dfs_meta *meta, const struct dfs_event *event)
{
    switch (event->kind) {
    case DFS_EV_START:
        meta_hello_start(meta);
        meta_boot_start(meta);
        return;
    case DFS_EV_ACCEPT:
        meta_conns_accept(meta, event);
        return;
    case DFS_EV_OPEN:
    case DFS_EV_RECV:
    case DFS_EV_CLOSED:
        if (!meta_rehearsal_on_event(meta, event))
            meta_dispatch(meta, event);
        return;
    case DFS_EV_DATAGRAM:
        if (!meta_standby_probes_on_datagram(meta, &meta->servers->probes, event) && meta_is_serving(meta))
            meta_members_on_datagram(meta, event->datagram.from, event->datagram.bytes, event->datagram.count);
        return;
    case DFS_EV_DISK:
        on_disk(meta, &event->disk);
        meta_own_disk_on_disk(meta, &event->disk);
        return;
    case DFS_EV_COMMAND:
        on_command(meta, event);
        return;
    case DFS_EV_LOG:
        on_log(meta, &event->log);
        return;
    case DFS_EV_TICK:
    case DFS_EV_SENT:
    case DFS_EV_SOURCE:
    case DFS_EV_SINK:
        return; /* the tasks handle time; the others are not for metadata */
    case DFS_EV_COUNT:
        break;
    }
    dfs_unreachable("unexpected event type");
}

dfs_time_ns dfs_meta_step(struct dfs_meta *meta, const struct dfs_event *event)
{
    dfs_time_ns next = DFS_NEVER;
    enum meta_phase phase;

    DFS_ASSERT(event->mono >= meta->now);
    if (event->kind != DFS_EV_RECV && event->kind != DFS_EV_DISK && event->kind != DFS_EV_TICK)
        meta->nodes_stirred = true;
    meta->now = event->mono;
    meta->lead->now = event->mono;
    meta->ns->clock_s = (uint16_t)(event->mono / DFS_SECONDS);
    meta->wall = event->wall;
    (void)dfs_stall_step(&meta->stall, meta->now);
    meta->fair = meta->now - meta->stall.total_ns;
    if (meta->phase == META_STOPPED)
        return meta->stall.deadline = DFS_NEVER;
    phase = meta->phase;
    on_event(meta, event);
    if (meta->phase == META_SERVING && phase != META_SERVING)
        on_serving(meta);
    if (meta_stream_settle(meta))
        on_journal(meta);
    if (meta_lead_makes_way(meta->lead))
        meta_fail(meta, DFS_SUPERSEDED, "the shared journal is unavailable; stepping down as leader");
    if (!meta->commands->is_stop_asked)
        meta_handover_step(meta);
    if (meta->phase != META_FAILED && meta->phase != META_STOPPED) {
        next = meta_tasks_step(meta);
        if (!meta_lead_is_alone(meta->lead))
            next = dfs_time_min(next, meta_in_sync_step(meta));
        if (meta->phase == META_SERVING || meta->phase == META_STOPPING || meta->phase == META_FOLLOWING) {
            if (!meta_fetch_is_transferring(meta))
                meta_checkpoint_step(meta);
            checkpoint_ended(meta);
        }
        next = dfs_time_min(next, meta_journal_flush(meta->journal, meta->now,
                                                     meta->phase == META_SERVING && !meta_answers_need_sync(meta)));
        next = dfs_time_min(next, log_step(meta));
        meta_own_disk_step(meta);
        stop_when_done(meta);
    }
    if (meta->phase == META_FAILED && phase != META_FAILED)
        on_failed(meta);
    if (meta->phase == META_FAILED)
        next = failed_step(meta);
    meta_conns_free_closed(meta);
    dfs_links_resume_due(&meta->conns->links);
    meta->stall.deadline = next;
    return next;
}

/* What others may know ----------------------------------------------------------------------------------- */

bool dfs_meta_is_ready(const struct dfs_meta *meta)
{
    return meta_is_serving(meta);
}

enum dfs_status dfs_meta_failure(const struct dfs_meta *meta, const char **ret_words)
{
    const enum dfs_status failure = meta->failure_due == DFS_NEVER ? meta->failure : DFS_OK;

    if (ret_words != NULL)
        *ret_words = failure == DFS_OK ? dfs_status_words(DFS_OK) : meta->failure_words;
    return failure;
}

const struct dfs_meta_config *dfs_meta_config_of(const struct dfs_meta *meta)
{
    return &meta->config;
}

const struct dfs_keyring *dfs_meta_keyring(const struct dfs_meta *meta)
{
    return &meta->nodes->ring;
}

bool dfs_meta_node_at(const struct dfs_meta *meta, size_t index, struct dfs_meta_node_view *ret_view)
{
    const struct meta_node *node;

    if (index >= meta->nodes->count)
        return false;
    node = meta->nodes->by_index[meta->nodes->by_id[index]];
    *ret_view =
        (struct dfs_meta_node_view){.node = node->id,
                                    .incarnation = node->member.incarnation,
                                    .state = node->state,
                                    .is_unfit = meta_room_fitness(&meta->nodes->rooms, node->index) == META_UNFIT};
    return true;
}
