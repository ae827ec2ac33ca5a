#include "net_real/etcd/log_etcd.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "net_real/etcd/membership.h"
#include "net_real/etcd/verbs.h"
#include "net_real/limits.h"
#include "net_real/log_servers.h"
#include "net_real/os.h"

#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

/* After so many times lead_timeout without a response, etcd may have been rebuilt at the configured URLs. */
#define DESPERATE_TIMEOUTS 3

/* A server's first READ counts all batches, and millions take seconds. So after this many timeouts in a row a READ gets
 * twice the time, at most so often. */
#define READ_TIMEOUTS_PER_DOUBLING 6
#define READ_DOUBLINGS_MAX 3

enum kind { KIND_APPENDS, KIND_BEATS, KIND_READS, KIND_REST, KIND_COUNT };

static const enum kind kind_of[DFS_LOG_VERB_COUNT] = {
    [DFS_LOG_READ] = KIND_READS,     [DFS_LOG_CLAIM] = KIND_BEATS, [DFS_LOG_BEAT] = KIND_BEATS,
    [DFS_LOG_APPEND] = KIND_APPENDS, [DFS_LOG_TRIM] = KIND_REST,   [DFS_LOG_TELL] = KIND_REST,
    [DFS_LOG_COMPACT] = KIND_REST,
};

struct lane {
    struct dfs_etcd_call call;
    struct dfs_list queue;
    struct dfs_etcd_verb *verb; /* under way; NULL: none */
    struct dfs_etcd_message request;
    unsigned server;
    unsigned tries; /* servers that this request did not reach */
};

/* Asks one member how it is, for a TELL. */
struct check {
    struct dfs_etcd_call call;
    struct dfs_etcd_message request;
};

struct log {
    struct dfs_log_start start;
    bool uses_tls;
    uv_async_t wake; /* wakes the loop for answers */
    pthread_t thread;

    /* These belong to the thread. */
    CURLM *multi;
    struct dfs_etcd_identity *identity; /* NULL: no server is asked over TLS */
    struct dfs_etcd_journal journal;
    struct lane lanes[KIND_COUNT];
    struct check checks[DFS_ETCD_ENDPOINTS_MAX];
    struct dfs_etcd_membership membership;
    dfs_time_ns answered_at; /* of the last request; 0: never */
    unsigned read_timeouts;  /* in a row, of requests that were sent */
    unsigned checks_running;
    unsigned server; /* that is asked at present */
    bool noticed;    /* the program's log says why another one is asked, and none has answered since */

    /* These are shared under the mutex. */
    pthread_mutex_t mutex;
    pthread_cond_t dropped;
    struct dfs_list submitted;
    struct dfs_list finished;
    struct dfs_etcd_identity *identity_next; /* NULL: the one in use stays */
    bool dropping;
    bool ending;
};

/* The thread ------------------------------------------------------------------------------------------------------------ */

static void finish(struct log *log, struct dfs_etcd_verb *verb)
{
    verb->done.certificate_s = log->identity != NULL ? log->identity->end_s : 0;
    pthread_mutex_lock(&log->mutex);
    dfs_list_push(&log->finished, &verb->link);
    pthread_mutex_unlock(&log->mutex);
    (void)uv_async_send(&log->wake);
}

static const struct dfs_etcd_identity *identity_for(const struct log *log, const char *server)
{
    return strncmp(server, "http://", 7) == 0 ? NULL : log->identity;
}

static void begin_call(struct log *log, struct lane *lane)
{
    const char *server = log->membership.at[log->server].url;

    lane->server = log->server;
    dfs_etcd_call_begin(&lane->call, log->multi, server, identity_for(log, server), &lane->request);
}

static void begin_step(struct log *log, struct lane *lane)
{
    dfs_free(lane->request.bytes);
    lane->request = dfs_etcd_verb_ask(lane->verb, &log->journal);
    lane->tries = 0;
    begin_call(log, lane);
}

static void begin_check(struct log *log, size_t index)
{
    struct check *check = &log->checks[index];
    const char *server = log->membership.at[index].url;

    dfs_free(check->request.bytes);
    check->request = dfs_etcd_member_ask(&log->membership.at[index].member, &log->journal);
    dfs_etcd_call_begin(&check->call, log->multi, server, identity_for(log, server), &check->request);
}

static void begin_checks(struct log *log)
{
    const dfs_time_ns now = dfs_os_mono();

    for (unsigned i = 0; i < DFS_ETCD_ENDPOINTS_MAX; i++) {
        struct dfs_etcd_endpoint *endpoint = &log->membership.at[i];

        if (!dfs_etcd_endpoint_is_due(endpoint, now))
            continue;
        if (log->checks[i].call.easy == NULL)
            dfs_etcd_call_init(&log->checks[i].call);
        dfs_etcd_member_begin(&endpoint->member, endpoint->url, now);
        begin_check(log, i);
        log->checks_running++;
    }
}

static void begin_next(struct log *log, struct lane *lane)
{
    struct dfs_list *link = lane->verb == NULL ? dfs_list_pop(&lane->queue) : NULL;

    if (link == NULL)
        return;
    lane->verb = dfs_container_of(link, struct dfs_etcd_verb, link);
    begin_step(log, lane);
    if (lane->verb->op.verb == DFS_LOG_TELL)
        begin_checks(log);
}

static void end_checks(struct log *log, struct dfs_etcd_verb *tell)
{
    const bool was_active = log->membership.at[log->server].use == DFS_ETCD_ACTIVE;

    dfs_etcd_membership_update(&log->membership, log->server);
    dfs_etcd_membership_report(&log->membership, tell);
    if (was_active && log->membership.at[log->server].use != DFS_ETCD_ACTIVE)
        log->server = dfs_etcd_membership_next(&log->membership, log->server, false);
    for (unsigned i = 0; i < DFS_ETCD_ENDPOINTS_MAX; i++) {
        const struct dfs_etcd_endpoint *endpoint = &log->membership.at[i];

        if (endpoint->use == DFS_ETCD_ACTIVE && endpoint->member.is_present && endpoint->member.is_leader &&
            endpoint->member.cluster == log->membership.at[log->server].member.cluster)
            log->server = i; /* a follower would forward each request to it */
    }
}

static void end_verb(struct log *log, struct lane *lane)
{
    if (lane->verb == NULL || lane->call.running || (lane->verb->op.verb == DFS_LOG_TELL && log->checks_running > 0))
        return;
    if (lane->verb->op.verb == DFS_LOG_TELL)
        end_checks(log, lane->verb);
    finish(log, lane->verb);
    lane->verb = NULL;
    begin_next(log, lane);
}

static void end_check(struct log *log, struct check *check, CURLcode code)
{
    const size_t index = (size_t)(check - log->checks);
    struct dfs_etcd_outcome outcome;

    dfs_etcd_call_end(&check->call, log->multi, code, identity_for(log, check->call.server), &outcome);
    if (!dfs_etcd_member_take(&log->membership.at[index].member, &outcome, dfs_os_mono())) {
        begin_check(log, index);
        return;
    }
    log->checks_running--;
    end_verb(log, &log->lanes[KIND_REST]);
}

static bool is_desperate(const struct log *log)
{
    return log->answered_at == 0 || dfs_os_mono() - log->answered_at > DESPERATE_TIMEOUTS * log->start.lead_timeout_ns;
}

/* The next server is asked from now on, unless another lane has changed that already. */
static void turn_from(struct log *log, struct lane *lane, const char *words)
{
    const unsigned next = dfs_etcd_membership_next(&log->membership, log->server, is_desperate(log));

    if (lane->server != log->server || next == log->server)
        return;
    log->server = next;
    if (log->noticed)
        return;
    log->noticed = true;
    (void)snprintf(lane->verb->notice, sizeof lane->verb->notice, "%.160s; trying %.80s", words,
                   log->membership.at[log->server].url);
}

static void end_call(struct log *log, struct lane *lane, CURLcode code)
{
    struct dfs_etcd_outcome outcome;

    dfs_etcd_call_end(&lane->call, log->multi, code, identity_for(log, lane->call.server), &outcome);
    if (lane == &log->lanes[KIND_READS] && outcome.status == DFS_OK)
        log->read_timeouts = 0;
    else if (lane == &log->lanes[KIND_READS] && code == CURLE_OPERATION_TIMEDOUT && !outcome.not_sent)
        log->read_timeouts++;
    if (outcome.status == DFS_UNAVAILABLE) {
        turn_from(log, lane, outcome.words);
        if (outcome.not_sent && ++lane->tries < dfs_etcd_membership_count(&log->membership, is_desperate(log))) {
            begin_call(log, lane);
            return;
        }
    } else {
        log->noticed = false;
        log->answered_at = dfs_os_mono();
        if (lane->server == log->server) /* it may have been a last resort */
            log->membership.at[log->server].use = DFS_ETCD_ACTIVE;
    }
    if (dfs_etcd_verb_take(lane->verb, &log->journal, &outcome))
        end_verb(log, lane);
    else
        begin_step(log, lane);
}

static void end_any(struct log *log, struct dfs_etcd_call *call, CURLcode code)
{
    for (int kind = 0; kind < KIND_COUNT; kind++)
        if (call == &log->lanes[kind].call) {
            end_call(log, &log->lanes[kind], code);
            return;
        }
    end_check(log, dfs_container_of(call, struct check, call), code);
}

static dfs_time_ns silent_until(const struct log *log, const struct dfs_etcd_call *call)
{
    const dfs_duration_ns silence_ns = log->start.lead_timeout_ns / 5 * DFS_ETCD_SILENCE_FIFTHS;

    if (call == &log->lanes[KIND_APPENDS].call || call == &log->lanes[KIND_REST].call)
        return call->heard + log->start.lead_timeout_ns / 5 * DFS_ETCD_APPEND_FIFTHS;
    if (call == &log->lanes[KIND_BEATS].call)
        return call->heard + silence_ns;
    if (call == &log->lanes[KIND_READS].call)
        return call->heard +
               (silence_ns << dfs_min(log->read_timeouts / READ_TIMEOUTS_PER_DOUBLING, READ_DOUBLINGS_MAX));
    return call->heard + DFS_ETCD_MEMBER_SILENCE_NS;
}

/* Ends a call that has been silent for too long. Returns when the others will have been, at the earliest. */
static dfs_time_ns end_silent(struct log *log, dfs_time_ns now)
{
    dfs_time_ns next = DFS_NEVER;

    for (int i = 0; i < KIND_COUNT + DFS_ETCD_ENDPOINTS_MAX; i++) {
        struct dfs_etcd_call *call = i < KIND_COUNT ? &log->lanes[i].call : &log->checks[i - KIND_COUNT].call;

        if (call->running && silent_until(log, call) <= now)
            end_any(log, call, CURLE_OPERATION_TIMEDOUT);
        if (call->running && silent_until(log, call) < next)
            next = silent_until(log, call);
    }
    return next;
}

static void free_verbs(struct dfs_list *list)
{
    struct dfs_list *link;

    while ((link = dfs_list_pop(list)) != NULL)
        dfs_etcd_verb_free(dfs_container_of(link, struct dfs_etcd_verb, link));
}

/* For the end of the machine. */
static void drop_all(struct log *log)
{
    struct dfs_etcd_outcome ignored;

    for (int i = 0; i < KIND_COUNT + DFS_ETCD_ENDPOINTS_MAX; i++) {
        struct dfs_etcd_call *call = i < KIND_COUNT ? &log->lanes[i].call : &log->checks[i - KIND_COUNT].call;

        if (call->running)
            dfs_etcd_call_end(call, log->multi, CURLE_OPERATION_TIMEDOUT, log->identity, &ignored);
    }
    log->checks_running = 0;
    for (int kind = 0; kind < KIND_COUNT; kind++) {
        struct lane *lane = &log->lanes[kind];

        if (lane->verb != NULL)
            dfs_list_push(&lane->queue, &lane->verb->link);
        lane->verb = NULL;
        free_verbs(&lane->queue);
    }
}

static void free_identity(struct dfs_etcd_identity *identity)
{
    if (identity != NULL)
        dfs_etcd_identity_close(identity);
    dfs_free(identity);
}

/* Takes over what the loop's thread wants. false: the end. */
static bool take_orders(struct log *log)
{
    struct dfs_etcd_identity *old = NULL;
    struct dfs_list *link;
    bool goes_on;

    pthread_mutex_lock(&log->mutex);
    while ((link = dfs_list_pop(&log->submitted)) != NULL) {
        const struct dfs_etcd_verb *verb = dfs_container_of(link, struct dfs_etcd_verb, link);

        dfs_list_push(&log->lanes[kind_of[verb->op.verb]].queue, link);
    }
    if (log->identity_next != NULL) {
        old = log->identity;
        log->identity = log->identity_next;
        log->identity_next = NULL;
    }
    if (log->dropping) {
        drop_all(log);
        log->dropping = false;
        pthread_cond_signal(&log->dropped);
    }
    goes_on = !log->ending;
    pthread_mutex_unlock(&log->mutex);
    free_identity(old);
    return goes_on;
}

static void *thread_main(void *argument)
{
    struct log *log = argument;

    (void)pthread_setname_np(pthread_self(), "dfs-log");
    while (take_orders(log)) {
        CURLMsg *message;
        dfs_time_ns now;
        dfs_time_ns next;
        int count;

        for (int kind = 0; kind < KIND_COUNT; kind++)
            begin_next(log, &log->lanes[kind]);
        (void)curl_multi_perform(log->multi, &count);
        while ((message = curl_multi_info_read(log->multi, &count)) != NULL) {
            struct dfs_etcd_call *call;
            const CURLcode code = message->data.result;

            (void)curl_easy_getinfo(message->easy_handle, CURLINFO_PRIVATE, &call);
            end_any(log, call, code);
        }
        now = dfs_os_mono();
        next = end_silent(log, now);
        (void)curl_multi_poll(log->multi, NULL, 0,
                              next == DFS_NEVER ? 60000 : (int)((next - now) / DFS_MILLISECONDS) + 1, NULL);
    }
    return NULL;
}

/* The loop's thread ----------------------------------------------------------------------------------------------------- */

static void on_wake(uv_async_t *handle)
{
    struct log *log = handle->data;
    struct dfs_list batch;
    struct dfs_list *link;

    dfs_list_init(&batch);
    pthread_mutex_lock(&log->mutex);
    dfs_list_move_all(&batch, &log->finished);
    pthread_mutex_unlock(&log->mutex);
    if (dfs_list_empty(&batch))
        return;
    while ((link = dfs_list_pop(&batch)) != NULL) {
        struct dfs_etcd_verb *verb = dfs_container_of(link, struct dfs_etcd_verb, link);

        if (verb->notice[0] != '\0')
            log->start.complain(log->start.ctx, verb->notice);
        if (verb->report != NULL)
            log->start.learned(log->start.ctx, verb->report->servers);
        log->start.answer(log->start.ctx, &verb->done);
        dfs_etcd_verb_free(verb);
    }
    log->start.after(log->start.ctx);
}

static void submit(void *ctx, const struct dfs_log_op *op)
{
    struct log *log = ctx;
    struct dfs_etcd_verb *verb = dfs_etcd_verb_new(op);

    pthread_mutex_lock(&log->mutex);
    dfs_list_push(&log->submitted, &verb->link);
    pthread_mutex_unlock(&log->mutex);
    (void)curl_multi_wakeup(log->multi);
}

static void drop(void *ctx)
{
    struct log *log = ctx;

    pthread_mutex_lock(&log->mutex);
    log->dropping = true;
    (void)curl_multi_wakeup(log->multi);
    while (log->dropping)
        pthread_cond_wait(&log->dropped, &log->mutex);
    free_verbs(&log->finished);
    pthread_mutex_unlock(&log->mutex);
}

/* Certificates ---------------------------------------------------------------------------------------------------------- */

/* NULL: ret_words says what is wrong. */
static struct dfs_etcd_identity *new_identity(const struct dfs_log_start *start, char ret_words[DFS_WORDS_BYTES_MAX])
{
    struct dfs_etcd_identity *identity = dfs_alloc_zero(sizeof *identity);

    if (dfs_etcd_identity_read(&start->ca, &start->certificate, &start->key, identity, ret_words) == DFS_OK)
        return identity;
    free_identity(identity);
    return NULL;
}

static enum dfs_status reload(void *ctx, char ret_words[DFS_WORDS_BYTES_MAX])
{
    struct log *log = ctx;
    struct dfs_etcd_identity *next = log->uses_tls ? new_identity(&log->start, ret_words) : NULL;
    struct dfs_etcd_identity *unused;

    if (next == NULL)
        return log->uses_tls ? DFS_BAD_CONFIG : DFS_OK;
    pthread_mutex_lock(&log->mutex);
    unused = log->identity_next; /* the thread has not taken the last one yet */
    log->identity_next = next;
    pthread_mutex_unlock(&log->mutex);
    free_identity(unused);
    (void)curl_multi_wakeup(log->multi);
    return DFS_OK;
}

/* Start and end --------------------------------------------------------------------------------------------------------- */

static void on_closed(uv_handle_t *handle)
{
    dfs_free(handle->data);
}

/* What the thread had, once it has ended or was never begun. */
static void close_all(struct log *log)
{
    for (int kind = 0; kind < KIND_COUNT; kind++) {
        dfs_free(log->lanes[kind].request.bytes);
        dfs_etcd_call_close(&log->lanes[kind].call);
    }
    for (unsigned i = 0; i < DFS_ETCD_ENDPOINTS_MAX; i++) {
        dfs_free(log->checks[i].request.bytes);
        dfs_etcd_call_close(&log->checks[i].call);
    }
    dfs_etcd_membership_close(&log->membership);
    (void)curl_multi_cleanup(log->multi);
    free_identity(log->identity);
    free_identity(log->identity_next);
    pthread_cond_destroy(&log->dropped);
    pthread_mutex_destroy(&log->mutex);
    uv_close((uv_handle_t *)&log->wake, on_closed);
}

static void close_log(void *ctx)
{
    struct log *log = ctx;

    drop(log);
    pthread_mutex_lock(&log->mutex);
    log->ending = true;
    pthread_mutex_unlock(&log->mutex);
    (void)curl_multi_wakeup(log->multi);
    pthread_join(log->thread, NULL);
    close_all(log);
}

/* The texts of `start` need not outlive the call of open(), except the paths, which the host keeps. */
static enum dfs_status open_log(const struct dfs_log_start *start, char ret_words[DFS_WORDS_BYTES_MAX], void **ret_log)
{
    struct log *log = dfs_alloc_zero(sizeof *log);
    struct dfs_log_servers servers;
    enum dfs_status status = dfs_log_servers_read(start->servers, &servers, ret_words);
    sigset_t all;
    sigset_t before;
    int rc;

    log->start = *start;
    for (unsigned i = 0; i < servers.count; i++)
        log->uses_tls |= strncmp(servers.urls[i], "https://", 8) == 0;
    if (status == DFS_OK && log->uses_tls) {
        log->identity = new_identity(start, ret_words);
        status = log->identity != NULL ? DFS_OK : DFS_BAD_CONFIG;
    }
    if (status != DFS_OK) {
        dfs_free(log);
        return status;
    }
    dfs_etcd_membership_init(&log->membership, &servers, start->learned_servers);
    log->server = dfs_etcd_membership_next(&log->membership, DFS_ETCD_ENDPOINTS_MAX - 1, false);
    dfs_etcd_journal_init(&log->journal, &start->cluster);
    dfs_list_init(&log->submitted);
    dfs_list_init(&log->finished);
    pthread_mutex_init(&log->mutex, NULL);
    pthread_cond_init(&log->dropped, NULL);
    dfs_etcd_calls_prepare();
    log->multi = curl_multi_init();
    DFS_ASSERT(log->multi != NULL);
    /* One request at a time on each connection: those on a shared one would wait for each other. */
    (void)curl_multi_setopt(log->multi, CURLMOPT_PIPELINING, (long)CURLPIPE_NOTHING);
    for (int kind = 0; kind < KIND_COUNT; kind++) {
        dfs_list_init(&log->lanes[kind].queue);
        dfs_etcd_call_init(&log->lanes[kind].call);
    }
    rc = uv_async_init(start->loop, &log->wake, on_wake);
    DFS_ASSERT(rc == 0);
    log->wake.data = log;
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    rc = pthread_create(&log->thread, NULL, thread_main, log);
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (rc != 0) {
        (void)snprintf(ret_words, DFS_WORDS_BYTES_MAX, "cannot create the journal thread: %s", strerror(rc));
        close_all(log);
        return DFS_IO;
    }
    *ret_log = log;
    return DFS_OK;
}

const struct dfs_log_engine dfs_log_etcd = {
    .open = open_log, .submit = submit, .reload = reload, .drop = drop, .close = close_log};
