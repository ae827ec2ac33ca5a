#include "core/files/cache/session.h"

#include "core/base/hash.h"
#include "core/base/mem.h"
#include "core/env/derived.h"
#include "core/files/cache/predecessor.h"
#include "core/files/cache/refresh.h"
#include "core/files/dirty/upload.h"
#include "core/files/cache/listed.h"
#include "core/files/state/mode.h"
#include "core/wire/previous.h"

#include <string.h>

/* The replies tell which open files have changed, and programs must see that within a second. */
#define RENEW_OPEN_NS (700 * DFS_MILLISECONDS)

/* Without open files, only the freeing of space waits for it. */
#define RENEW_IDLE_NS (2 * DFS_SECONDS)

/* A program that uses libdfs may exit at any moment, and its session would then linger until it times out. */
#define IDLE_MOUNT_NS (20 * DFS_SECONDS)
#define IDLE_LIBRARY_NS DFS_SECONDS

#define RETRY_NS DFS_SECONDS

const char dfs_files_fenced_words[] =
    "this mount has lost its file locks; it rejects all changes that they may have guarded until "
    "programs close the files that they had locked";

const char dfs_files_upgrade_words[] =
    "the cluster's leader runs release 0.6 without the feature extents, which this mount needs to store files; "
    "upgrade the metadata servers first";

enum { SESSION_NONE, SESSION_OPENING, SESSION_OPEN, SESSION_RENEWING, SESSION_LOST, SESSION_STATE_COUNT };

static const char *const state_names[SESSION_STATE_COUNT] = {"NONE", "OPENING", "OPEN", "RENEWING", "LOST"};

#define TO(state) (1u << SESSION_##state)
static const uint32_t state_edges[SESSION_STATE_COUNT] = {
    [SESSION_NONE] = TO(OPENING),
    [SESSION_OPENING] = TO(NONE) | TO(OPEN),
    [SESSION_OPEN] = TO(NONE) | TO(RENEWING) | TO(LOST),
    [SESSION_RENEWING] = TO(NONE) | TO(OPEN) | TO(LOST),
    [SESSION_LOST] = TO(NONE) | TO(OPEN),
};
static const struct dfs_path paths[] = {
    {SESSION_NONE, "request timeout", TO(OPENING)},
    {SESSION_OPENING, "session_opened", TO(OPEN)},
    {SESSION_OPENING, "REFUSED error stop", TO(NONE)},
    {SESSION_OPEN, "request timeout", TO(RENEWING)},
    {SESSION_OPEN, "SESSION_ENDED uncertain", TO(LOST)},
    {SESSION_OPEN, "idle stop", TO(NONE)},
    {SESSION_RENEWING, "renewed", TO(RENEWING) | TO(OPEN)},
    {SESSION_RENEWING, "failover error", TO(OPEN)},
    {SESSION_RENEWING, "SESSION_ENDED DENIED uncertain", TO(LOST)},
    {SESSION_RENEWING, "stop", TO(NONE)},
    {SESSION_LOST, "discarded stop", TO(NONE)},
    {SESSION_LOST, "session_opened", TO(OPEN)},
};
#undef TO
const struct dfs_gate dfs_files_session_gate = {
    "mount_session",      state_names, state_edges, SESSION_STATE_COUNT, "the session of a mount or libdfs",
    DFS_GATE_PATHS(paths)};

static void trace_state(struct dfs_files *files, const char *event)
{
    struct files_session *session = &files->session;
    const bool asks = dfs_files_call_runs(&session->call);
    const unsigned state = session->is_lost   ? SESSION_LOST
                           : session->id == 0 ? (asks ? SESSION_OPENING : SESSION_NONE)
                                              : (asks ? SESSION_RENEWING : SESSION_OPEN);

    if (!files->is_over)
        dfs_derived_follow(&files->env, &dfs_files_session_gate, &session->traced, state, event);
}

static struct dfs_files *files_of(struct files_session *session)
{
    return dfs_container_of(session, struct dfs_files, session);
}

static bool has_open_files(const struct dfs_files *files)
{
    return files->handles.count > 0 || !dfs_list_empty(&files->write_leases.all) ||
           !dfs_list_empty(&files->dirty_files) || files->compaction.rewrite != NULL;
}

static void schedule(struct dfs_files *files)
{
    struct files_session *session = &files->session;
    const dfs_duration_ns interval =
        has_open_files(files) || !dfs_files_holds_leases(files) ? RENEW_OPEN_NS : RENEW_IDLE_NS;

    if (session->id != 0 && !dfs_files_call_runs(&session->call))
        dfs_client_timer_set(&session->timer, dfs_time_max(session->newest.at + interval, session->retry_at));
}

/* The call has ended. A request that joined it late has not had its own time yet, so it tries again after a failure. */
static void wake_waiting(struct files_session *session, const struct dfs_client_result *result)
{
    struct dfs_list late;

    dfs_list_init(&late);
    dfs_list_each(at, &session->waiting)
    {
        if (dfs_container_of(at, struct files_request, waits)->asked_at > session->sent_at) {
            dfs_list_remove(at);
            dfs_list_push(&late, at);
        }
    }
    dfs_files_wake(&session->waiting, result->status, result->words);
    dfs_files_wake(&late, DFS_OK, NULL);
}

/* Pins ------------------------------------------------------------------------------------------------------------- */

static size_t pages_room(const struct files_session *session)
{
    return (session->pins_room + DFS_PINS_PAGE_MAX - 1) / DFS_PINS_PAGE_MAX;
}

static void pins_grow(struct files_session *session)
{
    session->pins_room = session->pins_room == 0 ? 16 : 2 * session->pins_room;
    session->pins = dfs_realloc_array(session->pins, session->pins_room, sizeof *session->pins);
    session->entries = dfs_realloc_array(session->entries, session->pins_room, sizeof *session->entries);
    session->watchers = dfs_realloc_array(session->watchers, session->pins_room, sizeof *session->watchers);
    dfs_free(session->repeatable);
    session->repeatable = dfs_alloc_zero_array(pages_room(session), sizeof *session->repeatable);
}

static void pin(struct files_session *session, const struct dfs_id *file, uint64_t entry, uint64_t watcher)
{
    if (dfs_id_is_zero(file))
        return;
    if (session->pins_count == session->pins_room)
        pins_grow(session);
    session->pins[session->pins_count].file = *file;
    session->entries[session->pins_count].entry = entry;
    session->watchers[session->pins_count++] = watcher;
}

static void pin_node(struct dfs_files *files, struct files_node *node)
{
    struct files_session *session = &files->session;
    const struct files_dirty *dirty = node->dirty;
    struct dfs_id file;

    if (node->pin_round == session->round || dfs_files_node_is_past(node))
        return;
    node->pin_round = session->round;
    pin(session, &node->file, node->entry, dfs_files_merges_edits(files) && !node->is_frozen ? node->number : 0);
    if (dirty != NULL && dfs_files_dirty_is_spilled(dirty))
        pin(session, &dirty->base, 0, 0);
    if (dirty != NULL)
        pin(session, &dirty->rebased, 0, 0);
    /* If the reply to a commit is lost, its version proves to a late retry that it was applied. */
    if (dirty != NULL && dirty->upload != NULL &&
        dfs_client_put_file(files->adapter.client, dirty->upload->call.number, &file))
        pin(session, &file, 0, 0);
}

static void pins_collect(struct dfs_files *files)
{
    files->session.pins_count = 0;
    files->session.round++;
    pin(&files->session, &files->compaction.file, 0, 0);
    dfs_list_each(at, &files->handles_all) pin_node(files, dfs_container_of(at, struct files_handle, link)->node);
    dfs_list_each(at, &files->dirty_files) pin_node(files, dfs_container_of(at, struct files_dirty, link)->node);
    dfs_list_each(at, &files->compaction.queue) pin_node(files, dfs_container_of(at, struct files_node, compacts));
}

/* RENEW ------------------------------------------------------------------------------------------------------------ */

static void on_renewed(struct files_call *call, const struct dfs_client_result *result);

static uint64_t digest_of(const struct files_session *session, uint32_t first, uint32_t count)
{
    const uint64_t of_files = dfs_hash64(0, session->pins + first, count * sizeof *session->pins);

    return dfs_hash64(of_files, session->entries + first, count * sizeof *session->entries);
}

static void send_page(struct dfs_files *files)
{
    struct files_session *session = &files->session;
    const uint32_t first = session->page * DFS_PINS_PAGE_MAX;
    const uint32_t left = session->pins_count - first;
    const uint32_t count = left < DFS_PINS_PAGE_MAX ? left : DFS_PINS_PAGE_MAX;

    session->digest = count > 0 && count >= files->config.bounds.repeat_pins ? digest_of(session, first, count) : 0;
    session->is_repeat = session->digest != 0 && session->digest == session->repeatable[session->page];
    const uint32_t listed = session->is_repeat ? 0 : count;
    const struct dfs_m_renew renew = {.session = session->id,
                                      .epoch = session->echoed.epoch,
                                      .stamp = session->echoed.stamp,
                                      .page = session->page,
                                      .has_acls = files->config.has_acls,
                                      .last = left <= DFS_PINS_PAGE_MAX,
                                      .pins = listed > 0 ? session->pins + first : NULL,
                                      .pins_count = listed,
                                      .entries = listed > 0 ? session->entries + first : NULL,
                                      .entries_count = listed,
                                      .digest = session->digest,
                                      .is_repeat = session->is_repeat};

    dfs_files_call_start(&files->adapter, &session->call, DFS_CLIENT_RENEW, &renew, on_renewed);
}

static void renew(struct dfs_files *files, const char *event)
{
    struct files_session *session = &files->session;

    dfs_client_timer_stop(&session->timer);
    /* By now, what a lookup had returned before that reply is open, or needs another lookup. */
    if (files->clock.now - session->newest.at > FILES_UNPINNED_NS)
        session->echoed = session->newest;
    pins_collect(files);
    session->page = 0;
    session->sent_at = files->clock.now;
    send_page(files);
    trace_state(files, event);
}

static void note_changed(struct dfs_files *files, const struct dfs_m_renewed *renewed)
{
    const struct files_session *session = &files->session;

    for (uint32_t i = 0; i < renewed->changed_count; i++) {
        const uint64_t index = (uint64_t)session->page * DFS_PINS_PAGE_MAX + renewed->changed[i].value;
        struct files_node *node =
            index < session->pins_count ? dfs_files_node_find(&files->nodes, session->watchers[index]) : NULL;

        if (node != NULL)
            dfs_files_refresh_later(files, node);
    }
}

/* A new leader knows no digest, so it gets all pages in full as soon as it has replied. */
static void note_repeatable(struct files_session *session, const struct dfs_m_renewed *renewed)
{
    if (session->repeatable == NULL)
        return;
    if (session->repeatable_epoch != renewed->epoch)
        memset(session->repeatable, 0, pages_room(session) * sizeof *session->repeatable);
    session->repeatable_epoch = renewed->epoch;
    session->repeatable[session->page] = renewed->may_repeat != 0 ? session->digest : 0;
}

static void on_renewed(struct files_call *call, const struct dfs_client_result *result)
{
    struct files_session *session = dfs_container_of(call, struct files_session, call);
    struct dfs_files *files = files_of(session);
    const struct dfs_m_renewed *renewed = result->message;

    if (result->status == DFS_SESSION_ENDED || result->status == DFS_DENIED) {
        session->is_lost = true;
        trace_state(files, dfs_status_name(result->status));
        return;
    }
    if (result->status != DFS_OK) {
        trace_state(files, "error");
        session->retry_at = files->clock.now + RETRY_NS;
        schedule(files);
        wake_waiting(session, result);
        return;
    }
    files->stores_acls = (renewed->features & DFS_FEATURE_ACLS) != 0;
    files->has_quotas = renewed->has_quotas != 0;
    files->cluster_writes_behind = renewed->writes_behind != 0;
    note_changed(files, renewed);
    note_repeatable(session, renewed);
    if ((session->is_repeat && renewed->was_repeated == 0) ||
        ++session->page * DFS_PINS_PAGE_MAX < session->pins_count) {
        send_page(files);
        DFS_GATE_STAY(&files->env, &dfs_files_session_gate, session->traced, "renewed");
        return;
    }
    trace_state(files, session->newest.epoch != 0 && session->newest.epoch != renewed->epoch ? "failover" : "renewed");
    if (session->newest.epoch != renewed->epoch) /* it has to learn of their truncations */
        dfs_list_each(at, &files->dirty_files) dfs_files_dirty_due(dfs_container_of(at, struct files_dirty, link));
    session->newest = (struct files_stamp){.epoch = renewed->epoch, .stamp = renewed->stamp, .at = files->clock.now};
    session->alive_at = session->sent_at;
    if (session->unlocked_at < session->sent_at)
        session->unlocked_at = 0;
    schedule(files);
    dfs_files_wake(&session->waiting, DFS_OK, NULL);
}

/* Opening and closing ---------------------------------------------------------------------------------------------- */

static void begin(struct dfs_files *files, const struct dfs_m_session_opened *opened)
{
    struct files_session *session = &files->session;

    session->id = opened->session;
    session->unlocked_at = 0;
    session->block_bytes = opened->block_bytes;
    files->stores_acls = (opened->features & DFS_FEATURE_ACLS) != 0;
    files->has_quotas = opened->has_quotas != 0;
    files->cluster_writes_behind = opened->writes_behind != 0;
    session->alive_at = session->sent_at;
    session->newest = session->echoed = (struct files_stamp){.at = files->clock.now};
    session->retry_at = 0;
    schedule(files);
}

static void on_opened(struct files_call *call, const struct dfs_client_result *result)
{
    struct files_session *session = dfs_container_of(call, struct files_session, call);
    struct dfs_files *files = files_of(session);
    const struct dfs_m_session_opened *opened = result->message;
    const struct dfs_client_result refusal = {.status = DFS_REFUSED, .words = dfs_files_upgrade_words};
    const bool is_open = result->status == DFS_OK && opened->block_bytes > 0;

    session->is_refused = is_open && dfs_files_has_kernel(files) && dfs_previous_lacks_extents(opened->features);
    if (is_open && !session->is_refused) {
        begin(files, opened);
        trace_state(files, "session_opened");
        wake_waiting(session, result);
        return;
    }
    if (session->is_refused)
        dfs_files_tell(&files->adapter, DFS_CLIENT_SESSION_CLOSE,
                       &(struct dfs_m_session_close){.session = opened->session});
    session->retry_at = files->clock.now + RETRY_NS;
    dfs_client_timer_set(&session->timer, session->retry_at);
    trace_state(files, session->is_refused ? "REFUSED" : "error");
    wake_waiting(session, session->is_refused ? &refusal : result);
}

void dfs_files_session_ask(struct dfs_files *files,
                           void (*done)(struct files_call *call, const struct dfs_client_result *result))
{
    const struct dfs_m_session_open wanted = {.host = dfs_text_of(files->config.host),
                                              .is_mount = dfs_files_holds_leases(files),
                                              .wants_heir = dfs_files_mode_publishes(files),
                                              .succeeds = files->session.id};

    dfs_files_call_drop(&files->adapter, &files->session.call);
    dfs_client_timer_stop(&files->session.timer);
    files->session.sent_at = files->clock.now;
    dfs_files_call_start(&files->adapter, &files->session.call, DFS_CLIENT_SESSION_OPEN, &wanted, done);
}

static void open_session(struct dfs_files *files, const char *event)
{
    DFS_ASSERT(files->session.id == 0);
    dfs_files_session_ask(files, on_opened);
    trace_state(files, event);
}

void dfs_files_session_succeed(struct dfs_files *files)
{
    struct files_session *session = &files->session;

    DFS_ASSERT(session->is_lost && session->next.session != 0);
    dfs_client_timer_stop(&session->timer);
    session->is_lost = false;
    session->heir = FILES_HEIR_UNSOUGHT;
    begin(files, &session->next);
    session->next.session = 0;
    trace_state(files, "session_opened");
}

uint64_t dfs_files_session_leave(struct dfs_files *files, const char *event)
{
    struct files_session *session = &files->session;
    const uint64_t id = session->id;

    dfs_files_call_drop(&files->adapter, &session->call);
    dfs_client_timer_stop(&session->timer);
    session->id = 0;
    session->is_lost = false;
    session->heir = FILES_HEIR_UNSOUGHT;
    session->retry_at = 0;
    trace_state(files, event);
    return id;
}

static void on_left(struct files_call *call, const struct dfs_client_result *result)
{
    dfs_files_end_status(dfs_container_of(call, struct files_request, call), result->status, result->words);
}

static void leave_go(struct files_request *request, enum dfs_status status, const char *words)
{
    struct dfs_files *files = request->files;
    const struct dfs_m_session_close wanted = {.session = dfs_files_session_leave(files, "stop")};

    if (wanted.session == 0)
        dfs_files_end_status(request, status, words);
    else
        dfs_files_call_start(&files->adapter, &request->call, DFS_CLIENT_SESSION_CLOSE, &wanted, on_left);
}

void dfs_files_on_leave(struct dfs_files *files, uint64_t id)
{
    struct files_request *request = dfs_files_request_new(files, id, DFS_FILES_LEAVE, sizeof *request);

    files->is_stopping = true;
    request->go = leave_go;
    if (files->session.id == 0 && dfs_files_call_runs(&files->session.call))
        dfs_list_push(&files->session.waiting, &request->waits); /* the server may have opened it already */
    else
        leave_go(request, DFS_OK, NULL);
}

static bool is_idle(const struct dfs_files *files)
{
    return !has_open_files(files) && dfs_list_empty(&files->requests) && dfs_list_empty(&files->locks_all) &&
           files->clock.now - files->session.used_at >=
               (dfs_files_holds_leases(files) ? IDLE_MOUNT_NS : IDLE_LIBRARY_NS);
}

static void on_timer(struct client_timer *timer)
{
    struct dfs_files *files = files_of(dfs_container_of(timer, struct files_session, timer));

    if (files->session.id == 0) {
        if (has_open_files(files))
            open_session(files, "timeout");
    } else if (is_idle(files)) {
        dfs_files_tell(&files->adapter, DFS_CLIENT_SESSION_CLOSE,
                       &(struct dfs_m_session_close){.session = dfs_files_session_leave(files, "idle")});
    } else {
        renew(files, "timeout");
    }
}

void dfs_files_session_init(struct dfs_files *files)
{
    dfs_list_init(&files->session.waiting);
    dfs_client_timer_init(&files->session.timer, &files->clock, on_timer);
}

void dfs_files_session_free(struct dfs_files *files)
{
    (void)dfs_files_session_leave(files, "stop");
    dfs_files_fences_clear(&files->session.unlocked);
    dfs_free(files->session.pins);
    dfs_free(files->session.entries);
    dfs_free(files->session.watchers);
    dfs_free(files->session.repeatable);
}

/* Users ------------------------------------------------------------------------------------------------------------ */

void dfs_files_session_touch(struct dfs_files *files)
{
    struct files_session *session = &files->session;

    session->used_at = files->clock.now;
    if (session->id != 0)
        schedule(files);
    else if (!dfs_files_call_runs(&session->call) && files->clock.now >= session->retry_at && !files->is_stopping)
        open_session(files, "request");
}

void dfs_files_session_renew_now(struct dfs_files *files)
{
    if (files->session.id != 0 && !files->session.is_lost && !dfs_files_call_runs(&files->session.call))
        renew(files, "request");
}

void dfs_files_session_inherit(struct dfs_files *files)
{
    files->session.traced = files->session.id != 0 ? SESSION_OPEN : SESSION_NONE;
}

bool dfs_files_session_is_fresh(const struct dfs_files *files, dfs_duration_ns age_ns)
{
    const struct files_session *session = &files->session;

    return session->id != 0 && !session->is_lost && session->alive_at != 0 &&
           files->clock.now - session->alive_at < age_ns;
}

bool dfs_files_session_is_usable(const struct dfs_files *files)
{
    /* After a long silence, such as a suspend, it may have ended. The change would then fail needlessly. */
    return !dfs_files_fences_are_total(&files->fences) && dfs_files_session_is_fresh(files, DFS_SESSION_TIMEOUT_NS / 2);
}

void dfs_files_session_await(struct files_request *request)
{
    struct dfs_files *files = request->files;
    struct files_session *session = &files->session;

    DFS_ASSERT(!dfs_files_session_is_usable(files));
    session->used_at = files->clock.now;
    if (dfs_files_fences_are_total(&files->fences)) {
        request->go(request, DFS_SESSION_ENDED, dfs_files_fenced_words);
        return;
    }
    if (files->is_stopping && dfs_list_empty(&files->dirty_files)) {
        request->go(request, DFS_ABORTED, NULL);
        return;
    }
    dfs_list_push(&session->waiting, &request->waits);
    if (dfs_files_call_runs(&session->call) || session->is_lost)
        return;
    if (session->id == 0)
        open_session(files, "request");
    else
        renew(files, "request");
}

bool dfs_files_session_admits(struct files_request *request)
{
    struct dfs_files *files = request->files;

    files->session.used_at = files->clock.now;
    if (dfs_files_request_is_abandoned(request)) { /* its program may have lost its locks by exiting */
        request->go(request, DFS_ABORTED, NULL);
        return false;
    }
    if (dfs_files_request_is_fenced(request)) {
        request->go(request, DFS_SESSION_ENDED, dfs_files_fenced_words);
        return false;
    }
    if (!dfs_files_predecessor_admits(request) || !dfs_files_listed_have_expired(request))
        return false;
    if (!dfs_files_holds_leases(files) || dfs_files_session_is_usable(files))
        return true;
    dfs_files_session_await(request);
    return false;
}

static void lose(struct dfs_files *files, uint64_t session, const char *event)
{
    if (session == 0 || session != files->session.id)
        return;
    files->session.is_lost = true;
    trace_state(files, event);
}

void dfs_files_session_check(struct dfs_files *files, uint64_t session, enum dfs_status status)
{
    if (status == DFS_SESSION_ENDED)
        lose(files, session, "SESSION_ENDED");
}

void dfs_files_session_abandon(struct dfs_files *files, uint64_t session)
{
    if (session != 0 && session == files->session.id) /* the commit may have succeeded, so keep no locks */
        files->session.heir = FILES_HEIR_NONE;
    lose(files, session, "uncertain");
}

bool dfs_files_session_repeats(const struct files_request *request, enum dfs_status status)
{
    return status == DFS_SESSION_ENDED && dfs_files_is_hard(request->files);
}

void dfs_files_session_doubt(struct dfs_files *files)
{
    files->session.alive_at = 0;
    files->session.retry_at = 0;
}
