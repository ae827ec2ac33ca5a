#include "core/meta/access/hello.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/meta/access/releases.h"
#include "core/meta/nodes/node_keys.h"
#include "core/meta/nodes/table.h"
#include "core/meta/failover/discovery.h"
#include "core/meta/persist/hosts.h"
#include "core/meta/persist/position.h"
#include "core/meta/server/handlers.h"
#include "core/meta/server/reply.h"
#include "core/meta/server/task.h"
#include "core/wire/host_login.h"
#include "core/wire/release.h"
#include "core/wire/previous.h"

#include <stdio.h>
#include <string.h>

/* Public keys are fetched anew so often. A new key is published for longer before it signs (DFS_KEY_SETTLE_S of auth), and an
 * operator learns within ten seconds that auth is away. */
#define KEYS_EVERY_NS (7 * DFS_SECONDS)

/* A question without an answer for so long is a sign that auth is away. */
#define KEYS_SLOW_NS (2 * DFS_SECONDS)

/* An unknown kid asks sooner, and so does a failure, but never more often than this: strangers name kids
 * as they like. */
#define KEYS_PAUSE_NS DFS_SECONDS

/* A user with too many connections tries again after this. */
#define CROWDED_RETRY_NS (5 * DFS_SECONDS)

/* Init and close ----------------------------------------------------------------------------------------- */

/* Asks the first auth server next. Another one may be cut off from it, and not know that keys have ended. */
static void begin_anew(struct dfs_meta *meta)
{
    dfs_finder_init(&meta->hello->finder, &meta->config.auth, meta->config.auth_name, &meta->config.auth_others);
}

static void name_servers(struct dfs_meta *meta)
{
    static const char trouble[] = "cannot get the public keys that verify tokens from the auth server at";
    const struct dfs_others *others = &meta->config.auth_others;

    begin_anew(meta);
    dfs_trouble_init(&meta->hello->trouble, trouble, meta->config.auth_name, &meta->config.auth);
    for (uint32_t i = 0; i < others->count; i++)
        dfs_trouble_init(&meta->hello->others_trouble[i], trouble, others->at[i].name, &others->at[i].addr);
}

/* The control hosts replace the configured auth servers. */
static void follow_hosts(struct dfs_meta *meta)
{
    struct meta_hello *hello = meta->hello;
    struct dfs_meta_config *config = &meta->config;
    const struct dfs_w_host *hosts[DFS_METADATA_MAX];

    if (hello->hosts_revision == meta->hosts->record.revision || meta->phase == META_BOOTING || hello->auth != NULL ||
        hello->probe.peer != NULL)
        return;
    const uint32_t count = meta_hosts_serving(meta, hosts);

    hello->hosts_revision = meta->hosts->record.revision;
    if (count == 0)
        return;
    config->auth_others.count = count - 1;
    for (uint32_t i = 0; i < count; i++) {
        *(i == 0 ? &config->auth : &config->auth_others.at[i - 1].addr) = hosts[i]->auth;
        (void)snprintf(i == 0 ? config->auth_name : config->auth_others.at[i - 1].name, DFS_HOST_TEXT_BYTES, "%s",
                       hosts[i]->name.at);
    }
    name_servers(meta);
    hello->probe = (struct meta_auth_probe){0};
    hello->release = DFS_RELEASE_UNKNOWN;
    hello->failed[0] = '\0';
    hello->keys_due = meta->now;
}

static void hello_init(struct dfs_meta *meta)
{
    struct dfs_verifier_config config = {.leeway_s = meta->config.token_leeway_ns / DFS_SECONDS,
                                         .cache_max = meta->config.token_cache};

    (void)snprintf(config.issuer, sizeof config.issuer, "%s", meta->config.issuer);
    dfs_id_print(&meta->config.cluster, config.audience);
    meta->hello = dfs_alloc_zero(sizeof *meta->hello);
    meta->hello->verifier = dfs_verifier_new(&config);
    meta->hello->keys_due = DFS_NEVER;
    name_servers(meta);
}

static void hello_close(struct dfs_meta *meta)
{
    dfs_verifier_free(meta->hello->verifier);
    dfs_free(meta->hello);
    meta->hello = NULL;
}

/* Keys --------------------------------------------------------------------------------------------------- */

/* Of the auth server that is asked now, or was asked last. */
static struct dfs_trouble *trouble_of(struct meta_hello *hello)
{
    return hello->finder.at == 0 ? &hello->trouble : &hello->others_trouble[hello->finder.at - 1];
}

static void keys_ask(struct dfs_meta *meta)
{
    if (meta->hello->auth != NULL)
        return;
    meta->hello->keys_asked_at = meta->now;
    meta->hello->keys_due = DFS_NEVER; /* set when this ends */
    meta->hello->keys_came = false;
    meta->hello->auth = meta_peer_connect(
        meta, dfs_finder_addr(&meta->hello->finder), DFS_ROLE_AUTH, META_PEER_AUTH,
        dfs_finder_patience(&meta->hello->finder, DFS_FINDER_SILENCE_NS, 0, meta->config.connect_timeout_ns));
    meta_releases_ask_auth(meta->hello->auth);
}

void meta_hello_start(struct dfs_meta *meta)
{
    keys_ask(meta);
}

/* Tells all data servers by what clock to judge tokens. */
static void tell_clock(struct dfs_meta *meta)
{
    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        const struct meta_node *node = meta_node_at(meta, (uint16_t)i);

        if (node->control.peer != NULL && node->member.present && !node->member.join_pending)
            meta_position_tell_clock(meta, node->control.peer);
    }
}

static dfs_time_ns hello_step(struct dfs_meta *meta)
{
    if (meta_token_clock_moved(meta))
        tell_clock(meta);
    follow_hosts(meta);
    if (meta->hello->keys_due <= meta->now)
        keys_ask(meta);
    meta_auth_probe_step(meta, &meta->hello->probe);
    /* The next one waits for the time limit of the one that is asked. */
    if (meta->hello->probe.peer != NULL || (meta->hello->auth != NULL && meta->config.auth_others.count > 0))
        return dfs_time_min(meta->hello->keys_due, meta_mono(meta, dfs_heap_next(&meta->conns->timers)));
    return meta->hello->keys_due;
}

/* Copies the texts of the keys: they outlive the message. */
static void keys_keep(struct dfs_meta *meta, const struct dfs_m_keys *keys)
{
    size_t bytes = 0;
    char *at;

    for (uint32_t i = 0; i < keys->keys_count; i++)
        bytes += keys->keys[i].kid.count + keys->keys[i].pem.count;
    dfs_free(meta->keys->token_keys_text);
    meta->keys->token_keys_text = at = dfs_alloc(bytes);
    meta->keys->token_keys_count = keys->keys_count;
    for (uint32_t i = 0; i < keys->keys_count; i++) {
        struct dfs_w_token_key *kept = &meta->keys->token_keys[i];

        *kept = keys->keys[i];
        memcpy(at, keys->keys[i].kid.at, kept->kid.count);
        kept->kid.at = at;
        at += kept->kid.count;
        memcpy(at, keys->keys[i].pem.at, kept->pem.count);
        kept->pem.at = at;
        at += kept->pem.count;
    }
}

static bool keys_differ(const struct dfs_meta *meta, const struct dfs_m_keys *keys)
{
    if (keys->keys_count != meta->keys->token_keys_count)
        return true;
    for (uint32_t i = 0; i < keys->keys_count; i++) {
        if (!dfs_text_equal(keys->keys[i].kid, meta->keys->token_keys[i].kid) ||
            !dfs_text_equal(keys->keys[i].pem, meta->keys->token_keys[i].pem))
            return true;
    }
    return false;
}

void meta_on_keys(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, const struct dfs_m_keys *body)
{
    struct dfs_token_public_key keys[DFS_TOKEN_KEYS_MAX];

    (void)request;
    if (peer == meta->hello->probe.peer) {
        meta_auth_probe_answered(meta, &meta->hello->probe, body);
        return;
    }
    for (uint32_t i = 0; i < body->keys_count; i++) {
        keys[i] = (struct dfs_token_public_key){.kid = body->keys[i].kid.at,
                                                .kid_bytes = body->keys[i].kid.count,
                                                .pem = body->keys[i].pem.at,
                                                .pem_bytes = body->keys[i].pem.count};
    }
    if (dfs_verifier_set_keys(meta->hello->verifier, keys, body->keys_count) != DFS_OK) {
        dfs_trace_note(&meta->env, DFS_BAD_REQUEST,
                       "received an invalid public key from the auth server; keeping the current keys");
        meta_peer_close(meta, peer, DFS_BAD_REQUEST, "keys");
        return;
    }
    meta->hello->keys_due = dfs_time_add(meta->now, KEYS_EVERY_NS);
    meta->hello->keys_came = true;
    meta->discovery->auth[meta->hello->finder.at] = peer->from;
    meta->hello->away[0] = '\0';
    meta->hello->logins_until =
        body->serves_s == 0 ? 0 : dfs_time_add(meta->now, dfs_min(body->serves_s, UINT32_MAX) * DFS_SECONDS);
    if (meta->hello->finder.at == 0) {
        meta->hello->failed[0] = '\0';
        meta->hello->certificate_s = peer->link.peer.expires_s;
        meta->hello->release = body->release;
        meta_auth_probe_begin(meta, &meta->hello->probe);
    } else {
        meta->hello->probe.others[meta->hello->finder.at - 1] =
            (struct meta_auth_other){.certificate_s = peer->link.peer.expires_s, .release = body->release};
    }
    dfs_trouble_over(trouble_of(meta->hello), &meta->env);
    if (meta_token_clock_auth(meta, true))
        tell_clock(meta);
    if (keys_differ(meta, body)) {
        keys_keep(meta, body);
        if (meta_is_serving(meta))
            meta_nodes_send_keys(meta);
    }
    meta_peer_close(meta, peer, DFS_OK, "keys"); /* and clients that wait for keys are checked again */
}

/* Tokens ------------------------------------------------------------------------------------------------- */

static void refuse(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, enum dfs_status status,
                   const char *why)
{
    char from[DFS_HOST_TEXT_BYTES];
    const struct dfs_trace trace = {
        .kind = DFS_TRACE_TOKEN_REFUSED, .status = status, .text3 = dfs_addr_text(&peer->from, from)};

    meta->counters.tokens_refused++;
    dfs_trace_put(&meta->env, &trace);
    meta_peer_enter(meta, peer, META_PEER_STRANGER, why);
    dfs_heap_set(&meta->conns->timers, &peer->timer, dfs_time_add(meta->fair, meta->config.request_timeout_ns));
    meta_reply_status(meta, peer, request, status, NULL);
}

/* Says nothing about journaled state, so it need not wait. */
static void welcome(struct meta_peer *peer, uint32_t request)
{
    dfs_link_send(&peer->link, request, DFS_MSG_WELCOME, &(struct dfs_m_welcome){.version = peer->version});
}

/* Once a minute. */
static void say_crowded(struct dfs_meta *meta, const struct meta_peer *peer, const char *user)
{
    char from[DFS_HOST_TEXT_BYTES];

    if (meta->hello->crowded_said_at != 0 && meta->now < dfs_time_add(meta->hello->crowded_said_at, 60 * DFS_SECONDS))
        return;
    meta->hello->crowded_said_at = meta->now;
    dfs_trace_audit(&meta->env, DFS_UNAVAILABLE, "connection refused: this user already holds half of all connections",
                    user, dfs_addr_text(&peer->from, from), NULL);
}

/* Nobody may have more than half of the connections, from however many hosts. */
static bool has_too_many(const struct dfs_meta *meta, const struct meta_peer *peer, const char *user)
{
    uint32_t count = 0;

    if (meta->conns->clients_count <= meta->config.conns_max / 2)
        return false;
    dfs_list_each(at, &meta->conns->all)
    {
        const struct meta_peer *other = dfs_container_of(at, struct meta_peer, all);

        count += other != peer && other->kind == META_PEER_CLIENT && other->phase == META_PEER_KNOWN &&
                 strcmp(other->claims.subject, user) == 0;
    }
    return count >= meta->config.conns_max / 2;
}

static void admit(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, const struct dfs_claims *claims,
                  const char *why)
{
    DFS_ASSERT(peer->kind == META_PEER_CLIENT);
    if (has_too_many(meta, peer, claims->subject)) {
        meta->counters.conns_refused++;
        say_crowded(meta, peer, claims->subject);
        meta_peer_enter(meta, peer, META_PEER_STRANGER, why);
        meta_reply_retry(meta, peer, request, DFS_UNAVAILABLE,
                         "this user already holds half of the metadata server's connections; close some",
                         CROWDED_RETRY_NS);
        return;
    }
    peer->claims = *claims;
    meta_peer_enter(meta, peer, META_PEER_KNOWN, why);
    welcome(peer, request);
}

/* The token outlives its message. */
static void wait_for_keys(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, struct dfs_text token,
                          const char *why)
{
    DFS_ASSERT(peer->hello_token == NULL);
    peer->hello_request = request;
    peer->hello_token = dfs_alloc(token.count);
    memcpy(peer->hello_token, token.at, token.count);
    peer->hello_token_count = token.count;
    meta_peer_enter(meta, peer, META_PEER_CHECKING, why);
    keys_ask(meta);
}

static void check(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, struct dfs_text token, bool may_wait,
                  const char *why)
{
    struct dfs_claims claims;
    bool unknown_kid = false;
    const enum dfs_status status =
        dfs_verifier_check(meta->hello->verifier, token.at, token.count, meta->wall, meta_tokens_late(meta),
                           peer->link.peer.fingerprint, &claims, &unknown_kid);

    if (status == DFS_OK) {
        admit(meta, peer, request, &claims, why);
        return;
    }
    if (!unknown_kid) {
        refuse(meta, peer, request, status, why);
        return;
    }
    /* Perhaps auth has a newer key. Once a second at most. */
    if (may_wait &&
        (meta->hello->auth != NULL || meta->now >= dfs_time_add(meta->hello->keys_asked_at, KEYS_PAUSE_NS))) {
        wait_for_keys(meta, peer, request, token, why);
        return;
    }
    if (dfs_verifier_has_keys(meta->hello->verifier)) {
        refuse(meta, peer, request, status, why);
        return;
    }
    meta_peer_enter(meta, peer, META_PEER_STRANGER, why);
    struct dfs_m_status answer =
        meta_outage_status(DFS_REASON_NO_KEYS, "still waiting for the auth server's public keys");

    answer.retry_after_ns = KEYS_PAUSE_NS;
    meta_reply(meta, peer, request, DFS_MSG_STATUS, &answer);
}

void meta_hello_auth_lost(struct dfs_meta *meta, enum dfs_status status, const char *words)
{
    const bool silent = status == DFS_OK; /* an orderly end, but not the answer */

    meta->hello->lost = silent ? DFS_UNREACHABLE : status;
    meta->hello->lost_words = silent ? "connection closed without a response" : words;
}

/* Why the connection that has just ended brought no keys. */
static enum dfs_status lost_status(const struct meta_hello *hello)
{
    return hello->lost != DFS_OK ? hello->lost : DFS_TIMEOUT;
}

static const char *lost_reason(const struct meta_hello *hello)
{
    return hello->lost_words != NULL ? hello->lost_words : dfs_status_words(lost_status(hello));
}

/* The auth server that was asked gave no keys. true: no other one is left to ask. */
static bool note_failed(struct dfs_meta *meta)
{
    struct meta_hello *hello = meta->hello;
    const char *reason = lost_reason(hello);

    dfs_trouble_note(trouble_of(hello), &meta->env, meta->now, lost_status(hello), hello->lost_words);
    if (hello->finder.at == 0)
        (void)snprintf(hello->failed, sizeof hello->failed, "%s", reason);
    if (!dfs_finder_failed(&hello->finder, reason))
        return false;
    memcpy(hello->away, hello->failed, sizeof hello->away);
    return true;
}

const char *meta_hello_auth_away(const struct dfs_meta *meta)
{
    const struct meta_hello *hello = meta->hello;

    if (hello->away[0] != '\0')
        return hello->away;
    return hello->auth != NULL && meta->now - hello->keys_asked_at >= KEYS_SLOW_NS ? dfs_status_words(DFS_TIMEOUT)
                                                                                   : NULL;
}

const char *meta_hello_first_auth_away(const struct dfs_meta *meta)
{
    const struct meta_hello *hello = meta->hello;

    return hello->away[0] == '\0' && hello->failed[0] != '\0' ? hello->failed : NULL;
}

static void keys_closed(struct dfs_meta *meta)
{
    meta->hello->auth = NULL;
    if (!meta->hello->keys_came && meta->phase != META_FAILED && !note_failed(meta)) {
        meta->hello->keys_due = meta->now; /* the next one is asked in this very step */
        return;
    }
    begin_anew(meta);
    if (meta->hello->keys_due == DFS_NEVER) { /* it ended without keys */
        meta->hello->keys_due = dfs_time_add(meta->hello->keys_asked_at, KEYS_PAUSE_NS);
        if (meta_token_clock_auth(meta, false))
            tell_clock(meta);
    }
    dfs_list_each(at, &meta->conns->all)
    {
        struct meta_peer *peer = dfs_container_of(at, struct meta_peer, all);

        if (peer->phase != META_PEER_CHECKING)
            continue;
        char *token = peer->hello_token;

        peer->hello_token = NULL;
        check(meta, peer, peer->hello_request, (struct dfs_text){.at = token, .count = peer->hello_token_count}, false,
              "keys");
        dfs_free(token);
    }
}

void meta_hello_auth_closed(struct dfs_meta *meta, const struct meta_peer *closed)
{
    struct meta_hello *hello = meta->hello;

    if (closed == hello->probe.peer)
        meta_auth_probe_closed(meta, &hello->probe, lost_reason(hello));
    else
        keys_closed(meta);
    hello->lost = DFS_OK;
    hello->lost_words = NULL;
}

/* Only a control host's administrator is a client with a server's certificate. */
static bool is_host_login(const struct meta_peer *peer)
{
    return peer->kind == META_PEER_CLIENT && peer->link.peer.kind == DFS_PEER_NODE;
}

static void admit_host_login(struct dfs_meta *meta, struct meta_peer *peer)
{
    peer->kind = META_PEER_CLIENT;
    peer->claims = (struct dfs_claims){.subject = DFS_HOST_LOGIN_USER, .scope = "rwa:/"};
    meta->conns->clients_count++;
}

bool meta_hello_agrees(const struct dfs_meta *meta, struct meta_peer *peer, const struct dfs_incoming *in)
{
    const struct dfs_m_hello *hello = in->body;
    const struct dfs_m_join *join = in->body;
    const uint16_t cap = meta->config.protocol_cap;

    if (in->number == DFS_MSG_JOIN) {
        peer->version = dfs_version_choose(join->least, join->most, cap);
        peer->remedy = peer->version == 0 ? dfs_version_remedy(join->most) : NULL;
    } else if (in->number == DFS_MSG_HELLO) {
        peer->version = dfs_previous_version_at_meta(&peer->link, hello, cap);
        peer->remedy = peer->version == 0 ? dfs_version_remedy(hello->most) : NULL;
        if (dfs_previous_redirect_at_meta(&peer->link, in->request, hello))
            return false;
    }
    if (peer->remedy != NULL)
        dfs_link_send_status(&peer->link, in->request, DFS_BAD_REQUEST, peer->remedy);
    return peer->remedy == NULL;
}

void meta_on_hello(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, const struct dfs_m_hello *body)
{
    meta_discovery_send(meta, peer);
    if (peer->kind == META_PEER_STANDBY && dfs_text_equal(body->token, dfs_text_of(DFS_HOST_LOGIN_TOKEN)))
        admit_host_login(meta, peer);
    if (peer->kind != META_PEER_CLIENT || is_host_login(peer))
        welcome(peer, request); /* its certificate says it all */
    else
        check(meta, peer, request, body->token, true, "hello");
}

bool meta_claims_hold(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request)
{
    const uint64_t wall_s = meta->wall / DFS_SECONDS;
    const uint64_t late_s = (meta->config.token_leeway_ns + meta_tokens_late(meta)) / DFS_SECONDS;

    if (is_host_login(peer))
        return true;
    if (wall_s >= late_s && wall_s - late_s >= peer->claims.expires_s) {
        refuse(meta, peer, request, DFS_TOKEN_EXPIRED, "token_expired");
        return false;
    }
    if (!dfs_verifier_has_key(meta->hello->verifier, peer->claims.key)) {
        refuse(meta, peer, request, DFS_TOKEN_REVOKED, "key_ended");
        return false;
    }
    return true;
}

const struct meta_task meta_hello_task = {.init = hello_init, .close = hello_close, .step = hello_step};

static dfs_time_ns auth_primary_step(struct dfs_meta *meta)
{
    return meta_auth_primary_step(meta, &meta->hello->primary, dfs_verifier_has_keys(meta->hello->verifier));
}

const struct meta_task meta_auth_primary_task = {.step = auth_primary_step};
