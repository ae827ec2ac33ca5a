/* Changes and lists accounts, access keys and signing keys, and verifies tokens with the signing keys. */
#include "core/auth/registry_internal.h"

#include "core/auth/access.h"
#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/env/trace.h"

#include <stdio.h>
#include <string.h>

/* A larger file could not be read again. The store adds a final line. */
#define ACCOUNTS_BYTES_MAX (DFS_AUTH_STORE_BYTES_MAX - 1024)

uint64_t dfs_auth_revocation_time_s(const struct dfs_auth_registry *registry, const char *user)
{
    const struct dfs_account *account = dfs_accounts_find(&registry->accounts, user, strlen(user));
    const uint64_t issued_s = dfs_auth_registry_not_before(registry, registry->issued_s);

    /* A new account may reuse the name of one that was just removed, and must not inherit its tokens. */
    if (account == NULL)
        return dfs_time_max(issued_s, dfs_auth_registry_not_before(registry, registry->removed_s));
    const uint64_t since_s = dfs_auth_registry_not_before(registry, account->since_s);

    return 1 + (issued_s > since_s ? issued_s : since_s);
}

/* Writes accounts_next, unless changing it has failed. */
static bool save_accounts(struct dfs_auth_registry *registry, const struct auth_job *job, enum dfs_status status,
                          const char *words)
{
    struct dfs_lines lines = {0};

    if (status == DFS_OK)
        dfs_accounts_write(&registry->accounts_next, &lines);
    if (lines.count > ACCOUNTS_BYTES_MAX) {
        status = DFS_TOO_LARGE;
        words = "the accounts file would exceed 32 MiB; remove unused accounts or access keys";
    }
    if (status != DFS_OK) {
        dfs_lines_close(&lines);
        dfs_accounts_close(&registry->accounts_next);
        dfs_auth_registry_answer(registry, job->id, status, words);
        return false;
    }
    dfs_auth_store_save(&registry->accounts_store, &lines);
    return true;
}

bool dfs_auth_start_user_set(struct dfs_auth_registry *registry, const struct auth_job *job)
{
    const bool is_gateway = job->code == DFS_AUTH_GATEWAY_ADD;
    struct dfs_accounts *next = &registry->accounts_next;
    char scope[DFS_SCOPE_BYTES_MAX + 1];
    uint8_t salt[DFS_SALT_BYTES] = {0};
    enum dfs_status status = DFS_OK;
    const char *words = NULL;

    registry->env->rng->random(registry->env->ctx, DFS_RNG_KEY, salt, sizeof salt);
    dfs_accounts_copy(&registry->accounts, next);
    dfs_accounts_expire(next, job->user, dfs_auth_registry_now_s(registry));
    const struct dfs_account *account = dfs_accounts_find(next, job->user, strlen(job->user));
    const bool is_rescoped = account != NULL && job->scope != NULL;

    if (is_gateway)
        status = dfs_gateway_scope(next, job->user, job->root, job->scope, scope, &words);
    else if (is_rescoped)
        status = dfs_access_rescope(next, account, job->scope, scope, &words);
    if (status == DFS_OK)
        status = dfs_accounts_set(next, job->user, job->password, is_gateway || is_rescoped ? scope : job->scope,
                                  job->expires_s, registry->config->scrypt_n, salt,
                                  dfs_auth_revocation_time_s(registry, job->user), &words);
    if (status == DFS_OK && is_gateway)
        dfs_accounts_set_root(next, job->user, job->root);
    return save_accounts(registry, job, status, words);
}

bool dfs_auth_start_user_end(struct dfs_auth_registry *registry, const struct auth_job *job)
{
    dfs_accounts_copy(&registry->accounts, &registry->accounts_next);
    const enum dfs_status status =
        job->code == DFS_AUTH_USER_LOGOUT
            ? dfs_accounts_logout(&registry->accounts_next, job->user, dfs_auth_revocation_time_s(registry, job->user))
            : dfs_accounts_remove(&registry->accounts_next, job->user);

    return save_accounts(registry, job, status, "no such user");
}

bool dfs_auth_start_access(struct dfs_auth_registry *registry, const struct auth_job *job)
{
    const char *words = "no such access key; see dfs-auth access list";
    struct dfs_accounts *next = &registry->accounts_next;
    enum dfs_status status = DFS_NOT_FOUND;

    dfs_accounts_copy(&registry->accounts, next);
    if (job->code == DFS_AUTH_ACCESS_ADD) {
        dfs_accounts_expire(next, job->user, dfs_auth_registry_now_s(registry));
        status = dfs_access_add(next, job->user, job->gateway, job->key, job->secret, &words);
    } else if (job->key != NULL) {
        status = dfs_accounts_remove_key(next, job->key);
    }
    return save_accounts(registry, job, status, words);
}

bool dfs_auth_start_rotate(struct dfs_auth_registry *registry, uint64_t id, enum dfs_auth_command code)
{
    uint8_t random[DFS_KEY_KID_RANDOM_BYTES] = {0};
    enum dfs_status status = DFS_OK;
    struct dfs_lines lines = {0};

    registry->env->rng->random(registry->env->ctx, DFS_RNG_KEY, random, sizeof random);
    dfs_signing_keys_copy(&registry->keys, &registry->keys_next);
    if (code == DFS_AUTH_KEY_REPLACE)
        dfs_signing_keys_replace(&registry->keys_next, random, dfs_auth_registry_now_s(registry));
    else
        status = dfs_signing_keys_rotate(&registry->keys_next, random, dfs_auth_registry_now_s(registry),
                                         registry->config->token_lifetime_ns / DFS_SECONDS);
    if (status != DFS_OK) {
        dfs_signing_keys_close(&registry->keys_next);
        dfs_auth_registry_answer(
            registry, id, status,
            "cannot rotate: the limit of eight signing keys is reached; wait until the tokens signed with the "
            "oldest key have expired");
        return false;
    }
    dfs_signing_keys_write(&registry->keys_next, &lines);
    dfs_auth_store_save(&registry->keys_store, &lines);
    return true;
}

void dfs_auth_audit_job(const struct dfs_auth_registry *registry, const struct auth_job *job)
{
    char key[DFS_ACCESS_KEY_BYTES_MAX + sizeof " of " + DFS_USER_BYTES_MAX];
    const char *object = job->user;
    const char *what = NULL;

    switch (job->code) {
    case DFS_AUTH_GATEWAY_ADD:
        what = "gateway added";
        break;
    case DFS_AUTH_ACCESS_ADD:
        what = "access key added";
        (void)snprintf(key, sizeof key, "%s of %s", job->key, job->user);
        object = key;
        break;
    case DFS_AUTH_ACCESS_REMOVE:
        what = "access key removed";
        object = job->key;
        break;
    case DFS_AUTH_USER_SET:
        what = job->password != NULL ? "account set" : "scope changed";
        break;
    case DFS_AUTH_USER_REMOVE:
        what = "account removed";
        break;
    case DFS_AUTH_USER_LOGOUT:
        what = "logins ended";
        break;
    case DFS_AUTH_KEY_ROTATE:
        what = "signing key rotated";
        break;
    case DFS_AUTH_KEY_REPLACE:
        what = "signing keys replaced";
        break;
    case DFS_AUTH_PROMOTE:
        if (registry->rank_next.turn == registry->rank.turn)
            return;
        what = "made the first auth server";
        break;
    case DFS_AUTH_RELOAD:
    case DFS_AUTH_USER_LIST:
    case DFS_AUTH_ACCESS_LIST:
    case DFS_AUTH_STOP:
        return;
    }
    dfs_trace_audit(registry->env, DFS_OK, what, NULL, job->is_order ? DFS_AUTH_BY_LEADER : "the control socket",
                    object);
}

void dfs_auth_list_users(struct dfs_auth_registry *registry, uint64_t id, bool lists_keys)
{
    struct dfs_auth_user *users =
        dfs_alloc_zero_array(registry->accounts.count * (lists_keys ? DFS_ACCESS_KEYS_MAX : 1), sizeof *users);
    struct dfs_auth_answer result = {.status = DFS_OK, .words = dfs_status_words(DFS_OK), .users = users};

    for (size_t i = 0; i < registry->accounts.count; i++) {
        const struct dfs_account *account = &registry->accounts.all[i];
        struct dfs_auth_user user = {
            .user = account->user, .scope = account->scope, .expires_s = account->expires_s, .root = account->root};

        if (dfs_account_has_expired(account, dfs_auth_registry_now_s(registry)))
            continue;
        if (!lists_keys)
            users[result.users_count++] = user;
        for (size_t k = 0; lists_keys && k < account->access_count; k++) {
            user.key = account->access[k].id;
            user.gateway = account->access[k].gateway;
            users[result.users_count++] = user;
        }
    }
    if (id != 0 && registry->env->local != NULL)
        registry->env->local->answer(registry->env->ctx, id, &result);
    dfs_free(users);
}

/* The verifier ----------------------------------------------------------------------------------------------------- */

bool dfs_auth_registry_key_is_live(const struct dfs_auth_registry *registry, const struct dfs_signing_key *key)
{
    return dfs_signing_key_is_live(key, dfs_auth_registry_now_s(registry),
                                   registry->config->token_lifetime_ns / DFS_SECONDS);
}

void dfs_auth_registry_set_verifier_keys(struct dfs_auth_registry *registry)
{
    struct dfs_token_public_key keys[DFS_TOKEN_KEYS_MAX];
    size_t count = 0;

    for (size_t i = 0; i < registry->keys.count; i++) {
        const struct dfs_signing_key *key = &registry->keys.all[i];

        if (!dfs_auth_registry_key_is_live(registry, key))
            continue;
        keys[count++] = (struct dfs_token_public_key){.kid = key->kid,
                                                      .kid_bytes = strlen(key->kid),
                                                      .pem = key->public_pem,
                                                      .pem_bytes = strlen(key->public_pem)};
    }
    /* They were derived from private keys on P-256, which the verifier takes. */
    DFS_ASSERT(dfs_verifier_set_keys(registry->verifier, keys, count) == DFS_OK);
}

enum dfs_status dfs_auth_registry_check_token(struct dfs_auth_registry *registry, const char *token, size_t count,
                                              dfs_duration_ns late, const uint8_t bearer[DFS_FINGERPRINT_BYTES],
                                              struct dfs_claims *ret_claims)
{
    DFS_ASSERT(dfs_auth_registry_is_ready(registry));
    dfs_auth_registry_set_verifier_keys(registry); /* a key may have expired since the last token */
    return dfs_verifier_check(registry->verifier, token, count, registry->clock->wall, late, bearer, ret_claims, NULL);
}
