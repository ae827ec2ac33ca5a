/* The handlers of LOGIN, REFRESH, ACCESS_KEY and KEYS_GET. */
#include "core/auth/login.h"

#include "core/auth/access.h"
#include "core/auth/kept.h"
#include "core/auth/token_jwt.h"
#include "core/base/assert.h"
#include "core/base/mac.h"
#include "core/base/minmax.h"
#include "core/env/trouble.h"
#include "core/env/trace.h"

#include <stdio.h>
#include <string.h>

/* login_rate is per minute. */
#define RATE_WINDOW_NS (60 * DFS_SECONDS)

/* Many users may share one address (a login host, NAT), so an address may try more often than a user. */
#define RATE_ADDRESS_FACTOR 8

/* Reading the accounts takes a few disk operations. */
#define NOT_READY_RETRY_NS DFS_SECONDS

/* A secondary polls once a second. After this long without a reply, it may lack a new access key. */
#define STALE_NS (3 * DFS_SECONDS)

void dfs_auth_logins_init(struct dfs_auth_logins *logins, struct dfs_auth_registry *registry, const char *audience)
{
    const uint32_t entries_max = registry->config->bounds.rate_entries;
    uint64_t seed = 0;

    logins->registry = registry;
    logins->audience = audience;
    logins->audit.env = registry->env;
    registry->env->rng->random(registry->env->ctx, DFS_RNG_KEY, &seed, sizeof seed);
    dfs_auth_rate_init(&logins->users, entries_max, RATE_WINDOW_NS, seed);
    dfs_auth_rate_init(&logins->addresses, entries_max, RATE_WINDOW_NS, ~seed);
}

void dfs_auth_logins_close(struct dfs_auth_logins *logins)
{
    dfs_auth_rate_close(&logins->users);
    dfs_auth_rate_close(&logins->addresses);
}

static void refuse(struct dfs_link *link, uint32_t request, enum dfs_status status, dfs_duration_ns retry_after_ns,
                   const char *words)
{
    const struct dfs_m_status answer = {
        .status = (uint8_t)status, .retry_after_ns = retry_after_ns, .words = dfs_text_of(words)};

    DFS_ASSERT(status != DFS_OK);
    dfs_link_send(link, request, DFS_MSG_STATUS, &answer);
}

/* false: the request was refused. */
static bool may_serve(const char *refusal, struct dfs_link *link, uint32_t request)
{
    if (refusal != NULL) {
        refuse(link, request, DFS_UNAVAILABLE, NOT_READY_RETRY_NS, refusal);
        return false;
    }
    if (link->peer.kind == DFS_PEER_NONE) {
        refuse(link, request, DFS_BAD_REQUEST, 0,
               "login requires a client certificate; a self-signed certificate is sufficient");
        return false;
    }
    return true;
}

/* Dates a token or credential. It must not look older than the account's last revocation, which can be up to `ahead_s`
 * in the future: this clock may have stepped back, or be behind that of the server which made the change. */
static uint64_t issue_time_s(struct dfs_auth_registry *registry, const struct dfs_account *account, uint64_t ahead_s)
{
    const uint64_t now_s = dfs_auth_registry_now_s(registry);

    registry->issued_s = dfs_auth_registry_not_before(registry, registry->issued_s);
    return account->since_s > now_s && account->since_s - now_s <= ahead_s ? account->since_s : now_s;
}

struct signed_token {
    char text[DFS_TOKEN_BYTES_MAX + 1];
    size_t count;
    uint64_t expires_s;
};

/* Makes a token for this account, bound to the certificate of the connection. `actor`: a gateway, or NULL.
 * false: the request was refused. */
static bool sign(const struct dfs_auth_logins *logins, struct dfs_link *link, uint32_t request,
                 const struct dfs_account *account, const char *scope, const char *actor,
                 struct signed_token *ret_token)
{
    struct dfs_auth_registry *registry = logins->registry;
    const uint64_t now_s = dfs_auth_registry_now_s(registry);
    const struct dfs_signing_key *key = dfs_signing_keys_signer(&registry->keys, now_s);
    const uint64_t lifetime_s = registry->config->token_lifetime_ns / DFS_SECONDS;
    struct dfs_claims claims = {0};
    struct dfs_id id = {{0}};

    registry->env->rng->random(registry->env->ctx, DFS_RNG_ID, id.bytes, sizeof id.bytes);
    dfs_id_make_random(&id);
    dfs_id_print(&id, claims.id);
    memcpy(claims.issuer, registry->config->issuer, sizeof claims.issuer);
    memcpy(claims.audience, logins->audience, strlen(logins->audience) + 1);
    memcpy(claims.subject, account->user, sizeof account->user);
    memcpy(claims.scope, scope, strlen(scope) + 1);
    claims.issued_s = issue_time_s(registry, account, registry->config->token_leeway_ns / DFS_SECONDS);
    claims.not_before_s = claims.issued_s;
    /* At least a second: with less, the token would have expired when it is made (HDFS-17947). */
    claims.expires_s = claims.issued_s + (lifetime_s > 0 ? lifetime_s : 1);
    memcpy(claims.bearer, link->peer.fingerprint, DFS_FINGERPRINT_BYTES);

    const enum dfs_status status =
        dfs_jwt_sign_for(&claims, actor, key->kid, key->private_pem, ret_token->text, &ret_token->count);

    if (status != DFS_OK) {
        dfs_trace_note(registry->env, status, "the auth server cannot sign a token");
        refuse(link, request, status, 0, "cannot create the token; the account's scope may be too long");
        return false;
    }
    ret_token->expires_s = claims.expires_s;
    return true;
}

/* Sends a token with the account's whole scope. */
static void issue(const struct dfs_auth_logins *logins, struct dfs_link *link, uint32_t request,
                  const struct dfs_account *account)
{
    struct signed_token token;

    if (!sign(logins, link, request, account, account->scope, NULL, &token))
        return;
    const struct dfs_m_token answer = {.expires_s = token.expires_s,
                                       .scope = dfs_text_of(account->scope),
                                       .token = {.at = token.text, .count = (uint32_t)token.count}};

    dfs_link_send(link, request, DFS_MSG_TOKEN, &answer);
    dfs_wipe(&token, sizeof token);
}

/* LOGIN ------------------------------------------------------------------------------------------------------------------------ */

/* A key of the rate tables: a hash, so that nobody can choose two names that share one. */
static void rate_key(const struct dfs_addr *from, const void *user, size_t count,
                     uint8_t ret_key[DFS_AUTH_RATE_KEY_BYTES])
{
    uint8_t text[sizeof from->ip + DFS_USER_BYTES_MAX];
    uint8_t digest[32];

    DFS_ASSERT(count <= DFS_USER_BYTES_MAX);
    memcpy(text, from->ip, sizeof from->ip);
    memcpy(text + sizeof from->ip, user, count);
    dfs_sha256(text, sizeof from->ip + count, digest);
    memcpy(ret_key, digest, DFS_AUTH_RATE_KEY_BYTES);
}

const struct dfs_account *dfs_auth_login_account(struct dfs_auth_logins *logins, struct dfs_link *link,
                                                 const struct dfs_addr *from, uint32_t request,
                                                 const struct dfs_m_login *m, enum dfs_auth_proof proof)
{
    const struct dfs_auth_registry *registry = logins->registry;
    const dfs_time_ns now = registry->clock->now;
    const dfs_duration_ns cost_ns = RATE_WINDOW_NS / registry->config->login_rate;
    const dfs_duration_ns address_cost_ns = cost_ns / RATE_ADDRESS_FACTOR;
    uint8_t user_key[DFS_AUTH_RATE_KEY_BYTES];
    uint8_t address_key[DFS_AUTH_RATE_KEY_BYTES];
    dfs_duration_ns wait_ns = 0;

    if (!may_serve(dfs_auth_registry_refusal(registry), link, request))
        return NULL;
    rate_key(from, m->user.at, m->user.count, user_key);
    rate_key(from, "", 0, address_key); /* in a table of its own */
    if (!dfs_auth_rate_take(&logins->addresses, address_key, address_cost_ns, now, &wait_ns)) {
        registry->counters->logins_limited++;
        dfs_auth_audit_failed(&logins->audit, now, DFS_RATE_LIMITED, m->user.at, m->user.count, from);
        refuse(link, request, DFS_RATE_LIMITED, wait_ns, "too many failed logins from this address; try again later");
        return NULL;
    }
    if (!dfs_auth_rate_take(&logins->users, user_key, cost_ns, now, &wait_ns)) {
        registry->counters->logins_limited++;
        dfs_auth_audit_failed(&logins->audit, now, DFS_RATE_LIMITED, m->user.at, m->user.count, from);
        refuse(link, request, DFS_RATE_LIMITED, wait_ns,
               "too many failed logins for this user from this address; try again later");
        return NULL;
    }
    const struct dfs_account *account = dfs_accounts_find(&registry->accounts, m->user.at, m->user.count);

    /* The password is checked first, so that the answer tells strangers nothing about an account. */
    if (!(proof == DFS_AUTH_KEPT
              ? dfs_kept_check(account, link->peer.fingerprint, m->password.at, m->password.count,
                               dfs_auth_registry_now_s(registry))
              : dfs_account_check(account, m->password.at, m->password.count, registry->config->scrypt_n)) ||
        !dfs_account_is_live(account, dfs_auth_registry_now_s(registry))) {
        registry->counters->logins_failed++;
        dfs_auth_audit_failed(&logins->audit, now, DFS_LOGIN_FAILED, m->user.at, m->user.count, from);
        refuse(link, request, DFS_LOGIN_FAILED, 0,
               proof == DFS_AUTH_JOIN
                   ? "the join token has expired or was removed; create a new one with: dfs cluster token"
               : proof == DFS_AUTH_KEPT
                   ? "the refresh credential has expired or was revoked; log in again with: dfs login USER"
                   : dfs_status_words(DFS_LOGIN_FAILED));
        return NULL;
    }
    if ((proof == DFS_AUTH_JOIN) != (strcmp(account->scope, DFS_SCOPE_JOIN) == 0)) {
        refuse(link, request, DFS_DENIED, 0,
               proof == DFS_AUTH_JOIN
                   ? "this account is not allowed to add data servers; create a join token with: dfs cluster token"
                   : "a join token cannot be used to log in; use it with: dfs node join");
        return NULL;
    }
    dfs_auth_audit_done(&logins->audit,
                        proof == DFS_AUTH_JOIN   ? "join token used"
                        : proof == DFS_AUTH_KEPT ? "login by a kept one"
                                                 : "login",
                        account->user, from);
    /* Only failed logins count against the rate. */
    dfs_auth_rate_give(&logins->users, user_key, cost_ns);
    dfs_auth_rate_give(&logins->addresses, address_key, address_cost_ns);
    return account;
}

void dfs_auth_on_login(struct dfs_auth_logins *logins, struct dfs_link *link, const struct dfs_addr *from,
                       uint32_t request, const struct dfs_m_login *m)
{
    const struct dfs_account *account = dfs_auth_login_account(logins, link, from, request, m, DFS_AUTH_PASSWORD);

    if (account == NULL)
        return;
    logins->registry->counters->logins++;
    issue(logins, link, request, account);
}

/* REFRESH ---------------------------------------------------------------------------------------------------------------------- */

static void refuse_refresh(const struct dfs_auth_registry *registry, struct dfs_link *link, const struct dfs_addr *from,
                           uint32_t request, enum dfs_status status, const char *words)
{
    char address[DFS_HOST_TEXT_BYTES];
    const struct dfs_trace trace = {
        .kind = DFS_TRACE_TOKEN_REFUSED, .status = status, .text3 = dfs_addr_text(from, address)};

    registry->counters->refreshes_refused++;
    dfs_trace_put(registry->env, &trace);
    refuse(link, request, status, 0, words);
}

/* The account of a good token that this client has, or of one that ended less than `late` ago. NULL: it was refused, and answered. */
static const struct dfs_account *token_account(struct dfs_auth_registry *registry, struct dfs_link *link,
                                               const struct dfs_addr *from, uint32_t request, struct dfs_text token,
                                               dfs_duration_ns late)
{
    struct dfs_claims claims;

    if (!may_serve(dfs_auth_registry_refusal(registry), link, request))
        return NULL;
    const enum dfs_status status =
        dfs_auth_registry_check_token(registry, token.at, token.count, late, link->peer.fingerprint, &claims);

    if (status != DFS_OK) {
        refuse_refresh(registry, link, from, request, status, dfs_status_words(status));
        return NULL;
    }
    if (dfs_jwt_has_actor(token.at, token.count)) { /* it must not lead to the account's whole scope */
        refuse_refresh(registry, link, from, request, DFS_DENIED,
                       "the token of an S3 access key cannot be renewed or exchanged; request the access key again");
        return NULL;
    }
    const struct dfs_account *account = dfs_accounts_find(&registry->accounts, claims.subject, strlen(claims.subject));
    /* A token renewed while a revocation is being written would be too new for it. */
    const struct dfs_account *next =
        dfs_accounts_find(&registry->accounts_next, claims.subject, strlen(claims.subject));

    if (account == NULL || !dfs_account_is_live(account, dfs_auth_registry_now_s(registry)) ||
        claims.issued_s < account->since_s || (next != NULL && claims.issued_s < next->since_s)) {
        refuse_refresh(registry, link, from, request, DFS_TOKEN_REVOKED,
                       "the account was removed or its password has changed; log in again");
        return NULL;
    }
    return account;
}

void dfs_auth_on_refresh(struct dfs_auth_logins *logins, struct dfs_link *link, const struct dfs_addr *from,
                         uint32_t request, const struct dfs_m_refresh *m)
{
    /* Auth may have been away when the token ended. */
    const struct dfs_account *account =
        token_account(logins->registry, link, from, request, m->token, DFS_TOKEN_LATE_S * DFS_SECONDS);

    if (account == NULL)
        return;
    logins->registry->counters->refreshes++;
    issue(logins, link, request, account);
}

/* KEEP and LOGIN_AGAIN -------------------------------------------------------------------------------------------------------------- */

void dfs_auth_on_keep(struct dfs_auth_logins *logins, struct dfs_link *link, const struct dfs_addr *from,
                      uint32_t request, const struct dfs_m_keep *m)
{
    struct dfs_auth_registry *registry = logins->registry;
    const uint64_t now_s = dfs_auth_registry_now_s(registry);
    const uint64_t life_s = registry->config->login_lifetime_ns / DFS_SECONDS;
    const struct dfs_account *account = token_account(registry, link, from, request, m->token, 0);
    char credential[DFS_CREDENTIAL_BYTES_MAX + 1];
    struct dfs_m_kept answer = {.expires_s = now_s + life_s};

    if (account == NULL)
        return;
    if (life_s == 0) {
        refuse(link, request, DFS_DENIED, 0,
               "logins cannot be renewed without the password, because login_lifetime is 0 on the auth server");
        return;
    }
    answer.credential.count = (uint32_t)dfs_kept_make(
        account, link->peer.fingerprint, issue_time_s(registry, account, UINT64_MAX), answer.expires_s, credential);
    answer.credential.at = credential;
    dfs_link_send(link, request, DFS_MSG_KEPT, &answer);
    dfs_wipe(credential, sizeof credential);
}

void dfs_auth_on_login_again(struct dfs_auth_logins *logins, struct dfs_link *link, const struct dfs_addr *from,
                             uint32_t request, const struct dfs_m_login_again *m)
{
    const struct dfs_m_login login = {.user = m->user, .password = m->credential};
    const struct dfs_account *account = dfs_auth_login_account(logins, link, from, request, &login, DFS_AUTH_KEPT);

    if (account == NULL)
        return;
    logins->registry->counters->logins++;
    issue(logins, link, request, account);
}

/* ACCESS_KEY ------------------------------------------------------------------------------------------------------- */

/* A gateway drops a key on NOT_FOUND. A managed server that serves has a lease, and so has all acknowledged changes. */
static void refuse_key(const struct dfs_auth_registry *registry, struct dfs_link *link, uint32_t request)
{
    if (!registry->rank.is_managed && dfs_auth_registry_alone_ns(registry) > STALE_NS)
        refuse(link, request, DFS_UNAVAILABLE, NOT_READY_RETRY_NS,
               "this secondary auth server does not know the access key, and has no contact with the primary");
    else
        refuse(link, request, DFS_NOT_FOUND, 0, "no such access key for this gateway");
}

struct grant {
    const struct dfs_account *gateway;
    const struct dfs_account *account;
    const char *scope;
    const char *secret;
};

static void send_grant(const struct dfs_auth_logins *logins, struct dfs_link *link, uint32_t request,
                       const struct grant *grant)
{
    struct signed_token token;

    if (!sign(logins, link, request, grant->account, grant->scope, grant->gateway->user, &token))
        return;
    const struct dfs_m_access_key_done answer = {.root = dfs_text_of(grant->gateway->root + 1),
                                                 .account = dfs_text_of(grant->account->user),
                                                 .secret = dfs_text_of(grant->secret),
                                                 .scope = dfs_text_of(grant->scope),
                                                 .expires_s = token.expires_s,
                                                 .token = {.at = token.text, .count = (uint32_t)token.count},
                                                 .account_id = dfs_account_id(grant->account)};

    logins->registry->counters->access_keys_served++;
    dfs_link_send(link, request, DFS_MSG_ACCESS_KEY_DONE, &answer);
    dfs_wipe(&token, sizeof token);
}

static void send_access_key(const struct dfs_auth_logins *logins, struct dfs_link *link, uint32_t request,
                            const struct dfs_account *gateway, struct dfs_text id)
{
    const struct dfs_auth_registry *registry = logins->registry;
    const struct dfs_account *account = NULL;
    const struct dfs_access_key *key = dfs_access_find(&registry->accounts, id.at, id.count, &account);
    char scope[DFS_SCOPE_BYTES_MAX + 1];

    if (key == NULL || strcmp(key->gateway, gateway->user) != 0) {
        refuse_key(registry, link, request);
    } else if (!dfs_account_is_live(account, dfs_auth_registry_now_s(registry)) ||
               strcmp(account->scope, DFS_SCOPE_JOIN) == 0) {
        refuse(link, request, DFS_NOT_FOUND, 0, "the account of this access key has expired or is disabled");
    } else if (!dfs_access_scope(account, gateway->root, scope)) {
        refuse(link, request, DFS_NOT_FOUND, 0, "the scope of this access key's account is too long; shorten it");
    } else {
        send_grant(logins, link, request, &(struct grant){gateway, account, scope, key->secret});
    }
}

static void send_author(const struct dfs_auth_logins *logins, struct dfs_link *link, uint32_t request,
                        const struct dfs_account *gateway, const struct dfs_m_access_key *m)
{
    const struct dfs_auth_registry *registry = logins->registry;
    const struct dfs_account *account = dfs_access_find_author(&registry->accounts, m->author, gateway->user);
    char scope[DFS_SCOPE_BYTES_MAX + 1];
    char bucket[DFS_BUCKET_BYTES_MAX + 1];
    char modes[sizeof "rw"];

    (void)snprintf(bucket, sizeof bucket, "%.*s", (int)m->bucket.count, m->bucket.count > 0 ? m->bucket.at : "");
    (void)snprintf(modes, sizeof modes, "%.*s", (int)m->modes.count, m->modes.count > 0 ? m->modes.at : "");
    if (account != NULL && dfs_account_is_live(account, dfs_auth_registry_now_s(registry)) &&
        dfs_access_author_scope(account, gateway->root, bucket, modes, scope))
        send_grant(logins, link, request, &(struct grant){gateway, account, scope, ""});
    else
        refuse_key(registry, link, request);
}

void dfs_auth_on_access_key(struct dfs_auth_logins *logins, struct dfs_link *link, const struct dfs_addr *from,
                            uint32_t request, const struct dfs_m_access_key *m)
{
    const struct dfs_account *gateway = token_account(logins->registry, link, from, request, m->token, 0);

    if (gateway == NULL)
        return;
    if (gateway->root == NULL) {
        refuse(link, request, DFS_DENIED, 0,
               "this account is not a gateway; create one with: dfs-auth gateway add NAME --root /s3");
    } else if (m->key.count > 0) {
        send_access_key(logins, link, request, gateway, m->key);
    } else if (m->author != 0) {
        send_author(logins, link, request, gateway, m);
    } else {
        const struct dfs_m_access_key_done answer = {.root = dfs_text_of(gateway->root + 1),
                                                     .account = dfs_text_of(gateway->user),
                                                     .expires_s = dfs_auth_registry_now_s(logins->registry)};

        dfs_link_send(link, request, DFS_MSG_ACCESS_KEY_DONE, &answer);
    }
}

/* KEYS_GET --------------------------------------------------------------------------------------------------------------------- */

void dfs_auth_on_keys_get(struct dfs_auth_logins *logins, struct dfs_link *link, uint32_t request,
                          const struct dfs_m_keys_get *m)
{
    const struct dfs_auth_registry *registry = logins->registry;
    struct dfs_w_token_key keys[DFS_TOKEN_KEYS_MAX];
    struct dfs_m_keys answer = {.is_extended = true, .keys = keys, .release = registry->config->release};
    const dfs_duration_ns alone_ns = dfs_auth_registry_alone_ns(registry);

    (void)m;
    if (!may_serve(dfs_auth_registry_keys_refusal(registry), link, request))
        return;
    if (link->peer.kind != DFS_PEER_NODE) {
        refuse(
            link, request, DFS_DENIED, 0,
            "only servers of the cluster can request the keys that verify tokens; connect with a server certificate");
        return;
    }
    for (size_t i = 0; i < registry->keys.count; i++) {
        const struct dfs_signing_key *key = &registry->keys.all[i];

        if (dfs_auth_registry_key_is_live(registry, key))
            keys[answer.keys_count++] =
                (struct dfs_w_token_key){.kid = dfs_text_of(key->kid), .pem = dfs_text_of(key->public_pem)};
    }
    if (registry->rank.place != DFS_AUTH_FIRST)
        answer.serves_s = dfs_max(1, (registry->config->follow_limit_ns - alone_ns) / DFS_SECONDS);
    registry->counters->keys_served++;
    dfs_link_send(link, request, DFS_MSG_KEYS, &answer);
}
