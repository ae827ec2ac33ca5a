/* The rules for gateways and access keys. */
#include "core/auth/access.h"

#include "core/auth/token.h"
#include "core/wire/object_version.h"

#include <stdio.h>
#include <string.h>

static enum dfs_status fail(enum dfs_status status, const char *words, const char **ret_words)
{
    *ret_words = words;
    return status;
}

void dfs_access_key_make(const uint8_t random[DFS_ACCESS_RANDOM_BYTES], struct dfs_access_key *ret_key)
{
    /* 32 and 64 characters, so each is equally likely. None needs quoting in a shell or a URL. */
    static const char id_chars[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";
    static const char secret_chars[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_.";

    memset(ret_key, 0, sizeof *ret_key);
    for (size_t i = 0; i < DFS_ACCESS_ID_CHARS; i++)
        ret_key->id[i] = id_chars[random[i] % (sizeof id_chars - 1)];
    for (size_t i = 0; i < DFS_ACCESS_SECRET_CHARS; i++)
        ret_key->secret[i] = secret_chars[random[DFS_ACCESS_ID_CHARS + i] % (sizeof secret_chars - 1)];
}

/* Scopes ----------------------------------------------------------------------------------------------------------- */

/* Whether `path` is `directory` or lies below it. Both begin with '/'. */
static bool is_within(const char *path, size_t path_bytes, const char *directory)
{
    const size_t bytes = strlen(directory);

    return bytes == 1 ||
           (path_bytes >= bytes && memcmp(path, directory, bytes) == 0 && (path_bytes == bytes || path[bytes] == '/'));
}

/* false: it does not fit. */
static bool append(char scope[DFS_SCOPE_BYTES_MAX + 1], const char *head, const char *tail, size_t tail_bytes)
{
    const size_t used = strlen(scope);
    const size_t room = DFS_SCOPE_BYTES_MAX + 1 - used;

    return (size_t)snprintf(scope + used, room, "%s%s%.*s", used > 0 ? " " : "", head, (int)tail_bytes, tail) < room;
}

/* What a valid scope allows under the root; "" if nothing. false: it does not fit. */
static bool cut_scope(const char *scope, const char *root, char ret_scope[DFS_SCOPE_BYTES_MAX + 1])
{
    const size_t root_bytes = strlen(root);
    const bool reads = dfs_scope_allows(scope, 'r', root + 1, root_bytes - 1);
    const bool writes = dfs_scope_allows(scope, 'w', root + 1, root_bytes - 1);
    bool fits = true;

    ret_scope[0] = '\0';
    if (reads || writes)
        fits = append(ret_scope, !writes ? "r:" : !reads ? "w:" : "rw:", root, root_bytes);
    if (reads && writes)
        return fits;
    /* Only "/" can have the modes a and j, so the entries below the root are copied unchanged. */
    for (const char *at = scope + strspn(scope, " "); *at != '\0' && fits; at += strspn(at, " ")) {
        const size_t bytes = strcspn(at, " ");
        const size_t head = strcspn(at, "/");

        if (bytes - head > root_bytes && is_within(at + head, bytes - head, root))
            fits = append(ret_scope, "", at, bytes);
        at += bytes;
    }
    return fits;
}

/* A key that worked without the mark must not fail because it is too long. */
static bool mark_as_administrator(char scope[DFS_SCOPE_BYTES_MAX + 1])
{
    return strlen(scope) + sizeof DFS_SCOPE_GOVERNANCE > DFS_SCOPE_BYTES_MAX ||
           append(scope, DFS_SCOPE_GOVERNANCE, "", 0);
}

bool dfs_access_scope(const struct dfs_account *account, const char *root, char ret_scope[DFS_SCOPE_BYTES_MAX + 1])
{
    /* With "user-" in front, every account name is a valid path component, including "." and "..". */
    return cut_scope(account->scope, root, ret_scope) &&
           append(ret_scope, "rw:" DFS_GATEWAY_DIRECTORY "/user-", account->user, strlen(account->user)) &&
           (!dfs_scope_allows(account->scope, 'a', "", 0) || mark_as_administrator(ret_scope));
}

bool dfs_access_author_scope(const struct dfs_account *account, const char *root, const char *bucket, const char *modes,
                             char ret_scope[DFS_SCOPE_BYTES_MAX + 1])
{
    const bool writes = strcmp(modes, "w") == 0 || strcmp(modes, "rw") == 0;
    char path[DFS_GATEWAY_ROOT_BYTES_MAX + 1 + DFS_USER_BYTES_MAX + 1];

    if (!(writes || strcmp(modes, "r") == 0) || !dfs_user_is_valid(bucket, strlen(bucket)) || bucket[0] == '.')
        return false;
    (void)snprintf(path, sizeof path, "%s/%s", root[1] != '\0' ? root : "", bucket);
    (void)snprintf(ret_scope, DFS_SCOPE_BYTES_MAX + 1,
                   "%s:%s %s:" DFS_GATEWAY_DIRECTORY "/user-" DFS_ACCESS_PUBLIC "%s", modes, path, writes ? "rw" : "r",
                   bucket);
    return dfs_scope_allows(account->scope, 'r', path + 1, strlen(path + 1)) &&
           dfs_scope_allows(account->scope, 'w', path + 1, strlen(path + 1));
}

/* Gateways --------------------------------------------------------------------------------------------------------- */

static enum dfs_status with_uploads(const char *extra, char ret_scope[DFS_SCOPE_BYTES_MAX + 1], const char **ret_words)
{
    if (extra != NULL && !dfs_scope_is_valid(extra, ret_words))
        return DFS_BAD_REQUEST;
    (void)snprintf(ret_scope, DFS_SCOPE_BYTES_MAX + 1, "rw:" DFS_GATEWAY_DIRECTORY);
    if (extra != NULL && !append(ret_scope, "", extra, strlen(extra)))
        return fail(DFS_BAD_REQUEST, "together with rw:" DFS_GATEWAY_DIRECTORY ", the scope is longer than 1024 bytes",
                    ret_words);
    return DFS_OK;
}

enum dfs_status dfs_gateway_scope(const struct dfs_accounts *accounts, const char *name, const char *root,
                                  const char *extra, char ret_scope[DFS_SCOPE_BYTES_MAX + 1], const char **ret_words)
{
    if (root == NULL || !dfs_gateway_root_is_valid(root))
        return fail(DFS_BAD_REQUEST,
                    "the root must be an absolute path of at most 512 bytes, such as /s3, without spaces, control "
                    "characters, a trailing '/', or components that are empty, '.' or '..'",
                    ret_words);
    if (is_within(root, strlen(root), DFS_GATEWAY_DIRECTORY))
        return fail(DFS_BAD_REQUEST,
                    "the root cannot be in " DFS_GATEWAY_DIRECTORY
                    ", where gateways keep multipart uploads; use another directory, such as /s3",
                    ret_words);
    if (dfs_accounts_find(accounts, name, strlen(name)) != NULL)
        return fail(DFS_EXISTS,
                    "an account with this name already exists; choose another name, or remove it with: dfs-auth user "
                    "remove NAME",
                    ret_words);
    return with_uploads(extra, ret_scope, ret_words);
}

enum dfs_status dfs_access_rescope(const struct dfs_accounts *accounts, const struct dfs_account *account,
                                   const char *scope, char ret_scope[DFS_SCOPE_BYTES_MAX + 1], const char **ret_words)
{
    struct dfs_account changed = *account;
    char cut[DFS_SCOPE_BYTES_MAX + 1];

    if (!dfs_scope_is_valid(scope, ret_words))
        return DFS_BAD_REQUEST;
    if (account->root == NULL || dfs_scope_covers(scope, "rw:" DFS_GATEWAY_DIRECTORY))
        (void)snprintf(ret_scope, DFS_SCOPE_BYTES_MAX + 1, "%s", scope);
    else if (with_uploads(scope, ret_scope, ret_words) != DFS_OK)
        return DFS_BAD_REQUEST;
    changed.scope = ret_scope;
    for (size_t i = 0; i < account->access_count; i++) {
        const char *name = account->access[i].gateway;
        const struct dfs_account *gateway = dfs_accounts_find(accounts, name, strlen(name));

        if (gateway != NULL && gateway->root != NULL && !dfs_access_scope(&changed, gateway->root, cut))
            return fail(DFS_TOO_LARGE,
                        "together with its upload directory, the scope is longer than 1024 bytes, so the account's "
                        "access keys would stop working; use a shorter scope",
                        ret_words);
    }
    return DFS_OK;
}

static enum dfs_status choose_gateway(const struct dfs_accounts *accounts, const char *name,
                                      const struct dfs_account **ret_gateway, const char **ret_words)
{
    *ret_gateway = NULL;
    for (size_t i = 0; i < accounts->count; i++) {
        const struct dfs_account *account = &accounts->all[i];

        if (account->root == NULL || (name != NULL && strcmp(account->user, name) != 0))
            continue;
        if (*ret_gateway != NULL)
            return fail(DFS_BAD_REQUEST,
                        "there are several gateways; choose one with --gateway NAME (see dfs-auth gateway list)",
                        ret_words);
        *ret_gateway = account;
    }
    if (*ret_gateway == NULL)
        return fail(DFS_NOT_FOUND, "no such gateway; create one with: dfs-auth gateway add NAME --root /s3", ret_words);
    return DFS_OK;
}

/* Keys ------------------------------------------------------------------------------------------------------------- */

const struct dfs_access_key *dfs_access_find(const struct dfs_accounts *accounts, const char *id, size_t id_bytes,
                                             const struct dfs_account **ret_account)
{
    for (size_t i = 0; i < accounts->count; i++) {
        for (size_t k = 0; k < accounts->all[i].access_count; k++) {
            const struct dfs_access_key *key = &accounts->all[i].access[k];

            if (strlen(key->id) == id_bytes && memcmp(key->id, id, id_bytes) == 0) {
                *ret_account = &accounts->all[i];
                return key;
            }
        }
    }
    return NULL;
}

const struct dfs_account *dfs_access_find_author(const struct dfs_accounts *accounts, uint64_t id, const char *gateway)
{
    for (size_t i = 0; i < accounts->count; i++) {
        const struct dfs_account *account = &accounts->all[i];

        for (size_t k = 0; k < account->access_count; k++) {
            if (dfs_account_id(account) == id && strcmp(account->access[k].gateway, gateway) == 0)
                return account;
        }
    }
    return NULL;
}

static enum dfs_status check_scope(const struct dfs_account *account, const char *root, const char **ret_words)
{
    char scope[DFS_SCOPE_BYTES_MAX + 1];

    if (strcmp(account->scope, DFS_SCOPE_JOIN) == 0 || account->disabled)
        return fail(DFS_BAD_REQUEST, "a join token or a disabled account cannot have access keys", ret_words);
    if (!dfs_access_scope(account, root, scope))
        return fail(DFS_TOO_LARGE,
                    "together with its upload directory, the account's scope is longer than 1024 bytes; use an "
                    "account with a shorter scope",
                    ret_words);
    if (cut_scope(account->scope, root, scope) && scope[0] == '\0')
        return fail(DFS_BAD_REQUEST,
                    "the account's scope allows nothing under the gateway's root (see dfs-auth gateway list); use an "
                    "account with a scope such as rw:ROOT/BUCKET",
                    ret_words);
    return DFS_OK;
}

enum dfs_status dfs_access_add(struct dfs_accounts *accounts, const char *user, const char *gateway, const char *id,
                               const char *secret, const char **ret_words)
{
    const struct dfs_account *account = dfs_accounts_find(accounts, user, strlen(user));
    const struct dfs_account *issuer = NULL;
    const struct dfs_account *owner = NULL;

    if (id == NULL || !dfs_access_id_is_valid(id))
        return fail(DFS_BAD_REQUEST,
                    "an access key ID must be 3 to 128 printable ASCII characters, without '/', ',', '=' or spaces",
                    ret_words);
    if (secret == NULL || !dfs_access_secret_is_valid(secret))
        return fail(DFS_BAD_REQUEST, "a secret must be 8 to 128 printable ASCII characters", ret_words);
    if (account == NULL)
        return fail(DFS_NOT_FOUND, "no such user; create one with: dfs-auth user add NAME", ret_words);
    enum dfs_status status = choose_gateway(accounts, gateway, &issuer, ret_words);

    if (status != DFS_OK || (status = check_scope(account, issuer->root, ret_words)) != DFS_OK)
        return status;
    const struct dfs_access_key *known = dfs_access_find(accounts, id, strlen(id), &owner);

    if (known != NULL && owner == account && strcmp(known->gateway, issuer->user) == 0 &&
        strcmp(known->secret, secret) == 0)
        return DFS_OK;
    if (known != NULL)
        return fail(DFS_EXISTS,
                    "another access key has this ID; choose another ID, or remove the key with: dfs-auth access "
                    "remove ID",
                    ret_words);
    if (account->access_count == DFS_ACCESS_KEYS_MAX)
        return fail(DFS_TOO_LARGE,
                    "the account already has four access keys; remove one with: dfs-auth access remove ID", ret_words);
    dfs_accounts_add_key(accounts, user, id, secret, issuer->user);
    return DFS_OK;
}
