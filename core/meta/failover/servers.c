#include "core/meta/failover/servers.h"

#include "core/base/cursor.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/base/utf8.h"
#include "core/env/marks.h"
#include "core/meta/failover/rehearsal.h"
#include "core/meta/journal/journal.h"
#include "core/meta/journal/tail.h"
#include "core/meta/nodes/table.h"
#include "core/meta/failover/agreement.h"
#include "core/meta/persist/checkpoint.h"
#include "core/meta/failover/own_disk.h"
#include "core/meta/persist/earlier.h"
#include "core/meta/persist/hosts.h"
#include "core/meta/persist/seal.h"
#include "core/meta/persist/settings.h"

#include <stdio.h>
#include <stdlib.h>

#define TELL_EVERY_NS (2 * DFS_SECONDS)
#define TELL_SOON_NS (500 * DFS_MILLISECONDS)
/* After a member has returned, the control agents notice that within this time. */
#define MEMBERS_SETTLE_NS (15 * DFS_SECONDS)
/* Fewer reports of another process may be this server's previous one: its last, and a delayed write. */
#define TWIN_REPORTS 3
/* In the token of a TELL that deletes another server's report. */
#define FORGETS 1
/* And of one that deletes its own. */
#define WITHDRAWS 2

void meta_servers_init(struct dfs_meta *meta)
{
    meta->servers = dfs_alloc_zero(sizeof *meta->servers);
    meta->servers->allowance = meta_allowance_make(meta->config.journal_room_bytes);
    dfs_trouble_init(&meta->servers->trouble, "cannot write to", "the shared journal", &meta->config.addr);
}

void meta_servers_close(struct dfs_meta *meta)
{
    dfs_free(meta->servers);
    meta->servers = NULL;
}

bool meta_server_is_heard(const struct dfs_meta *meta, const struct meta_server *server)
{
    return meta->now - server->heard_at < META_SERVER_SILENCE_NS;
}

const char *meta_server_label(const struct meta_server *server, char ret_label[META_SERVER_LABEL_BYTES])
{
    char addr[DFS_HOST_TEXT_BYTES];

    (void)dfs_addr_text(&server->told.addr, addr);
    if (server->name[0] != '\0')
        (void)snprintf(ret_label, META_SERVER_LABEL_BYTES, "%s (%.50s)", server->name, addr);
    else
        (void)snprintf(ret_label, META_SERVER_LABEL_BYTES, "at %.50s", addr);
    return ret_label;
}

/* Telling ------------------------------------------------------------------------------------------------ */

static void drop_character(struct dfs_text *text)
{
    do
        text->count--;
    while (dfs_utf8_continues(text->at[text->count]));
}

static void tell(struct dfs_meta *meta)
{
    struct meta_servers *servers = meta->servers;
    const struct dfs_obstacle obstacle = meta->rehearsal->result;
    struct meta_r_told told = {.addr = meta->config.addr,
                               .applied = meta->journal->committed,
                               .checkpoint = meta_checkpoint_batch(meta),
                               .count = ++servers->tells,
                               .nodes = meta->nodes->states[DFS_NODE_ACTIVE],
                               .leads = meta->lead->phase == META_LEAD_LEADING,
                               .certificate_s = servers->certificate_s,
                               .ahead = meta->journal->is_ahead,
                               .format = meta_earlier_own_format(meta),
                               .boot = servers->boot,
                               .secret = meta_seal_highest(meta),
                               .is_called = servers->is_called && meta->phase == META_FOLLOWING,
                               .name = dfs_text_of(meta->config.name),
                               .release = meta->config.release,
                               .disk = meta->own_disk->report,
                               .http = meta->config.http,
                               .auth_http = meta->config.auth_http,
                               .wall_s = meta->wall / DFS_SECONDS,
                               .missing_key = meta->config.host.missing_key,
                               .unreached_member = meta->config.host.unreached_member,
                               .echoes = true,
                               .obstacle = obstacle.kind,
                               .obstacle_words = dfs_text_of(obstacle.words),
                               .position = meta_tail_position(meta->journal),
                               .sync_ms = meta->own_disk->speed.figure.ms,
                               .is_slow = meta->own_disk->speed.figure.is_slow};
    uint8_t bytes[DFS_LOG_RECORD_BYTES_MAX];
    struct dfs_wr w = dfs_wr_make(bytes, sizeof bytes);

    servers->is_called = false;
    servers->told_at = meta->now;
    if (servers->foreign_count >= TWIN_REPORTS)
        told.twin = servers->foreign;
    meta_agreement_print(&meta->config, told.settings);
    for (enum dfs_meta_setting setting = 0; setting < DFS_META_SETTING_COUNT; setting++) {
        if (meta_earlier_default_differs(meta, setting)) /* the status of a leader of 0.6 would fail */
            meta_agreement_omit(told.settings, meta_setting_name(setting));
    }
    while (meta_record_bytes(META_RECORD_TOLD, &told) > sizeof bytes) /* the longest name with the longest text */
        drop_character(&told.obstacle_words);
    meta_record_encode(META_RECORD_TOLD, &told, &w);
    DFS_ASSERT(!w.bad);
    const struct dfs_log_op op = {.verb = DFS_LOG_TELL,
                                  .token = META_LOG_TOKEN(META_LOG_PEERS, 0),
                                  .server = meta->config.node,
                                  .news = {.at = bytes, .count = dfs_wr_count(&w)}};

    servers->telling = true;
    servers->tell_at = dfs_time_add(meta->now, TELL_EVERY_NS);
    meta->env.log->submit(meta->env.ctx, &op);
}

const struct meta_server *meta_servers_find(const struct meta_servers *servers, const struct dfs_id *id)
{
    for (uint32_t i = 0; i < servers->count; i++) {
        if (dfs_id_equal(&servers->at[i].id, id))
            return &servers->at[i];
    }
    return NULL;
}

void meta_servers_hurry(struct dfs_meta *meta)
{
    meta->servers->tell_at = dfs_time_min(meta->servers->tell_at, meta->servers->told_at + TELL_SOON_NS);
}

void meta_servers_forget(struct dfs_meta *meta, const struct dfs_id *id)
{
    const struct dfs_log_op op = {
        .verb = DFS_LOG_TELL, .token = META_LOG_TOKEN(META_LOG_PEERS, FORGETS), .server = *id};

    meta->env.log->submit(meta->env.ctx, &op); /* the answer shows the servers that are left */
}

static bool decode(struct dfs_log_record bytes, struct meta_r_told *ret_told)
{
    struct dfs_rd r = dfs_rd_make(bytes.at, bytes.count);
    enum meta_record_number number;
    union meta_any_record record;

    if (bytes.count == 0 || meta_record_decode(&r, NULL, &number, &record) != DFS_OK || number != META_RECORD_TOLD)
        return false;
    *ret_told = record.told;
    return true;
}

/* Two processes with one identity keep replacing each other's reports. */
static void look_for_twin(struct dfs_meta *meta, const struct dfs_log_done *done)
{
    struct meta_servers *servers = meta->servers;
    struct meta_r_told replaced;

    if (meta->now - servers->foreign_at >= META_SERVER_SILENCE_NS)
        servers->foreign_count = 0;
    if (META_LOG_REST(done->token) == FORGETS || !decode(done->replaced, &replaced) || replaced.boot == servers->boot)
        return;
    servers->foreign = replaced.addr;
    servers->foreign_at = meta->now;
    if (++servers->foreign_count == TWIN_REPORTS)
        dfs_trace_note(&meta->env, DFS_EXISTS,
                       "another process is using this metadata server's certificate; see dfs status");
}

/* Of a server that is seen for the first time, the worst is assumed. */
static uint64_t checkpoint_before(const struct meta_server *known, uint64_t checkpoint)
{
    if (known == NULL)
        return checkpoint;
    return known->told.checkpoint == checkpoint ? known->checkpoint_before : known->told.checkpoint;
}

static void note_clock(const struct dfs_meta *meta, struct meta_server *server, const struct meta_server *known)
{
    const int64_t skew_s = (int64_t)dfs_min(server->told.wall_s, INT64_MAX / 4) - (int64_t)(meta->wall / DFS_SECONDS);
    const uint64_t limit_s = dfs_max(meta->config.token_leeway_ns, META_SERVER_SILENCE_NS) / DFS_SECONDS;

    server->skews_s[0] = known != NULL ? known->skews_s[0] : 0;
    server->skews_s[1] = known != NULL ? known->skews_s[1] : 0;
    if (known == NULL || known->told.count == server->told.count)
        return; /* the report may be of any age */
    server->skews_s[1] = server->skews_s[0];
    server->skews_s[0] = server->told.wall_s != 0 && (uint64_t)llabs(skew_s) > limit_s ? skew_s : 0;
}

/* One report may only have been delayed. */
int64_t meta_server_skew_s(const struct meta_server *server)
{
    return server->skews_s[1] != 0 ? server->skews_s[0] : 0;
}

static void hear(struct dfs_meta *meta, const struct dfs_log_done *done)
{
    const struct meta_servers before = *meta->servers;
    struct meta_servers *servers = meta->servers;

    servers->hearings++;
    servers->count = 0;
    for (size_t i = 0; i < done->told_count && servers->count < DFS_METADATA_MAX; i++) {
        const struct dfs_log_told *told = &done->told[i];
        const struct meta_server *known = meta_servers_find(&before, &told->server);
        struct meta_server *server = &servers->at[servers->count];

        if (meta_hosts_revokes(meta->hosts, &told->server) && meta_is_serving(meta) &&
            META_LOG_REST(done->token) != FORGETS)
            meta_servers_forget(meta, &told->server);
        if (meta_hosts_revokes(meta->hosts, &told->server) || !decode(told->record, &server->told))
            continue;
        const struct dfs_w_host *host = meta_hosts_find(&meta->hosts->record, &told->server);
        const struct dfs_text name = host != NULL ? host->name : server->told.name;

        server->id = told->server;
        server->heard_at = known == NULL || known->told.count != server->told.count ? meta->now : known->heard_at;
        server->restarted_at = known == NULL                           ? 0
                               : known->told.boot != server->told.boot ? meta->fair
                                                                       : known->restarted_at;
        server->checkpoint_before = checkpoint_before(known, server->told.checkpoint);
        note_clock(meta, server, known);
        (void)snprintf(server->name, sizeof server->name, "%.*s", (int)name.count, name.count > 0 ? name.at : "");
        server->obstacle = dfs_obstacle_received(server->told.obstacle, server->told.obstacle_words);
        server->told.name = server->told.obstacle_words = dfs_text_of("");
        servers->count++;
    }
}

/* One server too many -------------------------------------------------------------------------------------- */

static uint32_t count_others(const struct dfs_meta *meta, const struct dfs_log_done *done)
{
    uint32_t count = 0;

    for (size_t i = 0; i < done->told_count; i++)
        count += !dfs_id_equal(&done->told[i].server, &meta->config.node) &&
                 !meta_hosts_revokes(meta->hosts, &done->told[i].server);
    return count;
}

static bool has_new_report(const struct dfs_meta *meta, const struct dfs_log_told *told)
{
    const struct meta_server *known = meta_servers_find(meta->servers, &told->server);
    struct meta_r_told report;

    return known != NULL && !dfs_id_equal(&told->server, &meta->config.node) && decode(told->record, &report) &&
           report.count != known->told.count;
}

/* A new server that the others could not list must leave. It stays if none of them runs, because only a leader can
 * forget them. */
static bool must_withdraw(struct dfs_meta *meta, const struct dfs_log_done *done)
{
    struct meta_servers *servers = meta->servers;

    servers->is_surplus = (servers->is_surplus || done->replaced.count == 0) && !meta_is_serving(meta) &&
                          count_others(meta, done) >= DFS_METADATA_MAX;
    for (size_t i = 0; servers->is_surplus && i < done->told_count; i++) {
        if (has_new_report(meta, &done->told[i]))
            return true;
    }
    return false;
}

static void withdraw(struct dfs_meta *meta)
{
    const struct dfs_log_op op = {
        .verb = DFS_LOG_TELL, .token = META_LOG_TOKEN(META_LOG_PEERS, WITHDRAWS), .server = meta->config.node};

    meta->servers->telling = true;
    meta->env.log->submit(meta->env.ctx, &op);
}

/* The engine --------------------------------------------------------------------------------------------- */

void meta_servers_see(struct dfs_meta *meta, const struct dfs_log_done *done)
{
    struct meta_servers *servers = meta->servers;

    servers->certificate_s = done->certificate_s;
    servers->is_denied = done->status == DFS_DENIED;
    if (done->status == DFS_NO_SPACE)
        servers->is_engine_full = true;
    else if (done->status == DFS_OK && done->verb == DFS_LOG_TELL) /* a full engine may still be read */
        servers->is_engine_full = false;
}

const char *meta_servers_obstacle(const struct dfs_meta *meta)
{
    const struct meta_servers *servers = meta->servers;

    if (servers->is_engine_full)
        return meta->config.has_agent ? META_WORDS_ETCD_FULL "; " META_REMEDY_MANAGED_ETCD_FULL
                                      : META_WORDS_ETCD_FULL "; " META_REMEDY_ETCD_FULL;
    if (servers->is_denied)
        return "etcd denies access to this metadata server's user; grant it readwrite on the prefix dfs/";
    if (servers->certificate_s != 0 && servers->certificate_s <= meta->wall / DFS_SECONDS)
        return "the etcd client certificate has expired; " META_REMEDY_ETCD_CERTIFICATE;
    return NULL;
}

bool meta_servers_block_changes(const struct dfs_meta *meta)
{
    return !meta_lead_streams(meta->lead) && (meta->servers->is_engine_full || meta->journal->shared.is_full);
}

static void see_engine(struct dfs_meta *meta, const struct dfs_log_done *done)
{
    struct meta_servers *servers = meta->servers;

    if (done->engine.members == 0)
        return;
    servers->members = done->engine.members;
    servers->members_present = done->engine.members_present;
    if (servers->members_present < servers->members)
        servers->members_settle_at = dfs_time_add(meta->now, MEMBERS_SETTLE_NS);
    servers->engine_bytes = done->engine.bytes;
    servers->quota_bytes = done->engine.quota_bytes;
    (void)snprintf(servers->absent_words, sizeof servers->absent_words, "%s",
                   done->absent_words != NULL ? done->absent_words : "");
    servers->engine_count = 0;
    for (uint32_t i = 0; done->members != NULL && i < servers->members && i < DFS_METADATA_MAX; i++) {
        const struct dfs_log_member *member = &done->members[i];
        struct meta_engine_member *kept = &servers->engine[servers->engine_count++];

        (void)snprintf(kept->name, sizeof kept->name, "%s", member->name);
        (void)snprintf(kept->failure, sizeof kept->failure, "%s", member->failure != NULL ? member->failure : "");
        (void)snprintf(kept->flawed_release, sizeof kept->flawed_release, "%s",
                       member->flawed_release != NULL ? member->flawed_release : "");
        kept->is_leader = member->is_leader;
    }
}

/* Room --------------------------------------------------------------------------------------------------- */

static uint64_t journal_bytes(const struct dfs_meta *meta)
{
    return meta->journal->shared.total;
}

uint64_t meta_servers_room(const struct dfs_meta *meta)
{
    return meta_allowance_limit(&meta->servers->allowance);
}

/* Whether the leader has written two checkpoints since this server's newest. */
static bool is_overtaken(const struct dfs_meta *meta)
{
    for (uint32_t i = 0; i < meta->servers->count; i++) {
        const struct meta_server *server = &meta->servers->at[i];

        if (server->told.leads && server->checkpoint_before > meta_checkpoint_batch(meta))
            return true;
    }
    return false;
}

static void checkpoint_for_space(struct dfs_meta *meta)
{
    if (!meta_lead_streams(meta->lead) &&
        meta_allowance_wants_checkpoint(&meta->servers->allowance, meta->journal->bytes_since, is_overtaken(meta)) &&
        !meta_checkpoint_is_running(meta)) {
        DFS_MARK(&meta->env, JOURNAL_CHECKPOINT_FOR_ROOM);
        meta_checkpoint_ask(meta);
    }
}

static void mark_set(struct dfs_meta *meta)
{
    struct meta_servers *servers = meta->servers;
    const uint64_t bytes = journal_bytes(meta);
    const uint64_t last = servers->marks_count == 0 ? 0 : servers->marks[servers->marks_count - 1].bytes;

    if (bytes - last < meta_servers_room(meta) / META_SERVER_MARKS)
        return;
    if (servers->marks_count == META_SERVER_MARKS) /* without a recent mark, no trim would seem to free any room */
        servers->marks_count--;
    servers->marks[servers->marks_count++] = (struct meta_server_mark){.batch = meta->journal->synced, .bytes = bytes};
}

/* The marks before the first batch that is kept are of no use, but for the newest of them. */
void meta_servers_trimmed(struct meta_servers *servers, uint64_t first)
{
    uint32_t gone = 0;

    servers->first = first;
    while (gone + 1 < servers->marks_count && servers->marks[gone + 1].batch < servers->first)
        gone++;
    for (uint32_t i = gone; gone > 0 && i < servers->marks_count; i++)
        servers->marks[i - gone] = servers->marks[i];
    servers->marks_count -= gone;
}

uint64_t meta_servers_room_used(const struct dfs_meta *meta)
{
    const struct meta_servers *servers = meta->servers;
    const bool has_mark = servers->marks_count > 0 && servers->marks[0].batch < servers->first;

    if (meta_lead_streams(meta->lead))
        return 0;
    return journal_bytes(meta) - (has_mark ? servers->marks[0].bytes : 0);
}

/* Trimming ----------------------------------------------------------------------------------------------- */

/* The first batch that is still needed; 0: all are. */
static uint64_t first_needed(const struct dfs_meta *meta)
{
    const struct meta_servers *servers = meta->servers;
    const uint32_t wanted =
        meta->config.checkpoint_copies < servers->count ? meta->config.checkpoint_copies : servers->count;
    uint64_t first = UINT64_MAX;

    if (meta->now - servers->begun_at < META_SERVER_SILENCE_NS)
        return 0; /* others may not have said anything yet */
    /* The newest checkpoint, the next one, and so on, until there are enough. */
    for (uint32_t copies = 0; copies < wanted;) {
        uint64_t next = 0;
        uint32_t equal = 0;

        for (uint32_t i = 0; i < servers->count; i++) {
            const uint64_t checkpoint = servers->at[i].told.checkpoint;

            if (!meta_server_is_heard(meta, &servers->at[i]) || checkpoint >= first || checkpoint < next)
                continue;
            equal = checkpoint == next ? equal + 1 : 1;
            next = checkpoint;
        }
        if (next == 0)
            return 0;
        first = next;
        copies += equal;
    }
    return first == UINT64_MAX ? 0 : first;
}

/* Keeps the batches that no standby has read yet. With checkpoint_copies 1, none could otherwise become the leader. */
static uint64_t first_unread(const struct dfs_meta *meta)
{
    uint64_t next = 0;

    for (const struct meta_server *at = meta->servers->at; at < meta->servers->at + meta->servers->count; at++) {
        if (meta_server_is_heard(meta, at) && !dfs_id_equal(&at->id, &meta->config.node))
            next = dfs_max(next, at->told.applied + 1);
    }
    return next > 0 && next >= meta->servers->first ? next : UINT64_MAX;
}

static void trim(struct dfs_meta *meta)
{
    struct meta_servers *servers = meta->servers;
    const uint64_t first = dfs_min(first_needed(meta), first_unread(meta));

    if (servers->trimming || meta->lead->is_changing || !meta_is_serving(meta) || first <= servers->first)
        return;
    const uint64_t number = meta_lead_ask(meta->lead);
    const struct dfs_log_op op = {.verb = DFS_LOG_TRIM,
                                  .token = META_LOG_TOKEN(META_LOG_PEERS, number),
                                  .term = {.at = meta->lead->claim.at, .count = meta->lead->claim.count},
                                  .number = first};

    servers->trimming = true;
    servers->first_next = first;
    meta->env.log->submit(meta->env.ctx, &op);
}

void meta_servers_on_log(struct dfs_meta *meta, const struct dfs_log_done *done)
{
    struct meta_servers *servers = meta->servers;

    if (done->verb == DFS_LOG_COMPACT) {
        meta_history_on_log(&servers->history, &meta->env, meta->now, done);
        return;
    }
    meta_servers_see(meta, done);
    if (done->verb == DFS_LOG_TRIM) {
        servers->trimming = false;
        meta_lead_answer(meta->lead, META_LOG_REST(done->token), done->status);
        if (done->status == DFS_OK) {
            DFS_MARK(&meta->env, JOURNAL_TRIMMED);
            meta_servers_trimmed(servers, servers->first_next);
            meta_history_trimmed(&servers->history);
        }
        return;
    }
    servers->telling = false;
    see_engine(meta, done);
    meta_allowance_see(&servers->allowance, servers->quota_bytes, meta_checkpoint_bytes(meta));
    if (done->status == DFS_NO_SPACE || (done->status != DFS_OK && meta_is_serving(meta)))
        dfs_trouble_note(&servers->trouble, &meta->env, meta->now, done->status,
                         done->words); /* standby.c logs the rest */
    if (done->status != DFS_OK)
        return;
    dfs_trouble_over(&servers->trouble, &meta->env);
    if (META_LOG_REST(done->token) == WITHDRAWS) {
        meta_fail(meta, DFS_BAD_CONFIG,
                  "the cluster already has the maximum number of metadata servers (9); remove those that no longer "
                  "run with dfs node forget");
        return;
    }
    if (must_withdraw(meta, done))
        withdraw(meta);
    hear(meta, done);
    look_for_twin(meta, done);
    checkpoint_for_space(meta);
    meta_history_step(&servers->history, &meta->env, meta->now, servers->tells + meta->lead->beats, done->revision);
    trim(meta);
}

dfs_time_ns meta_servers_step(struct dfs_meta *meta)
{
    struct meta_servers *servers = meta->servers;

    const bool is_silent = meta->phase == META_BOOTING && !meta->journal->is_ahead && !servers->is_comparing &&
                           !meta_lead_streams(meta->lead);

    mark_set(meta);
    if (meta_lead_is_alone(meta->lead) || is_silent || servers->telling)
        return DFS_NEVER;
    if (servers->tells == 0) {
        servers->begun_at = meta->now;
        servers->boot = meta->wall;
    }
    if (servers->is_called)
        meta_servers_hurry(meta);
    if (meta->now >= servers->tell_at) {
        tell(meta);
        return DFS_NEVER;
    }
    return servers->tell_at;
}

uint32_t meta_servers_secret(const struct dfs_meta *meta)
{
    uint32_t name = 0;
    uint32_t own = DFS_DATA_SECRET_MAX;

    if (meta->env.log != NULL && meta->servers->count == 0)
        return 0;
    for (uint32_t i = 0; i < meta->servers->count; i++) {
        const struct meta_server *server = &meta->servers->at[i];
        const bool is_own = dfs_id_equal(&server->id, &meta->config.node);

        own = is_own ? server->told.secret : own;
        if (server->told.format == 0 || is_own)
            continue;
        if (!meta_seal_has(meta, server->told.secret) || (name != 0 && name != server->told.secret))
            return 0;
        name = server->told.secret;
    }
    /* If it seems to be alone, the list must be newer than its secret: an older one may lack a running server. */
    return (name != 0 ? name : own) & DFS_DATA_SECRET_MAX;
}
