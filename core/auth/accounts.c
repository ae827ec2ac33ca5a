/* Accounts in memory, and as lines of JSON. */
#include "core/auth/accounts.h"

#include "core/auth/token.h"
#include "core/base/assert.h"
#include "core/base/cursor.h"
#include "core/base/hex.h"
#include "core/base/mac.h"
#include "core/base/mem.h"

#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <string.h>

/* The hash ------------------------------------------------------------------------------------------------------------- */

static bool scrypt_n_is_valid(uint64_t n)
{
    return n >= 2 && n <= DFS_SCRYPT_N_MAX && (n & (n - 1)) == 0;
}

static void scrypt(const char *password, size_t password_bytes, const uint8_t salt[DFS_SALT_BYTES], uint64_t n,
                   uint8_t ret_hash[DFS_SCRYPT_BYTES])
{
    /* scrypt needs 128 r (N + p + 2) bytes. The default limit of OpenSSL, 32 MiB, is too small for a large N. */
    const uint64_t memory_max = 128 * DFS_SCRYPT_R * (n + DFS_SCRYPT_P + 2) + 65536;

    DFS_ASSERT(EVP_PBE_scrypt(password, password_bytes, salt, DFS_SALT_BYTES, n, DFS_SCRYPT_R, DFS_SCRYPT_P, memory_max,
                              ret_hash, DFS_SCRYPT_BYTES) == 1);
}

static bool is_password(const struct dfs_account *account, const char *password, size_t password_bytes,
                        uint64_t scrypt_n)
{
    static const uint8_t dummy_salt[DFS_SALT_BYTES];
    uint8_t hash[DFS_SCRYPT_BYTES];

    if (account == NULL) {
        scrypt(password, password_bytes, dummy_salt, scrypt_n, hash);
        dfs_wipe(hash, sizeof hash);
        return false;
    }
    scrypt(password, password_bytes, account->salt, account->scrypt_n, hash);
    const bool same = CRYPTO_memcmp(hash, account->hash, sizeof hash) == 0;

    dfs_wipe(hash, sizeof hash);
    return same && !account->disabled;
}

size_t dfs_password_mark_bytes(const char *password, size_t password_bytes)
{
    return password_bytes >= 3 && memcmp(password, "\xef\xbb\xbf", 3) == 0 ? 3 : 0;
}

bool dfs_account_check(const struct dfs_account *account, const char *password, size_t password_bytes,
                       uint64_t scrypt_n)
{
    const size_t mark = dfs_password_mark_bytes(password, password_bytes);

    return is_password(account, password + mark, password_bytes - mark, scrypt_n) ||
           (mark > 0 && is_password(account, password, password_bytes, scrypt_n));
}

#define ID_MAX (UINT64_C(1) << 52) /* JSON tools keep such numbers exact */

/* The set -------------------------------------------------------------------------------------------------------------- */

static char *copy_text(const char *text)
{
    const size_t bytes = strlen(text) + 1;

    return memcpy(dfs_alloc(bytes), text, bytes);
}

static void account_close(struct dfs_account *account)
{
    dfs_free(account->scope);
    dfs_free(account->root);
    if (account->access != NULL)
        dfs_wipe(account->access, DFS_ACCESS_KEYS_MAX * sizeof *account->access);
    dfs_free(account->access);
}

static void add_key(struct dfs_account *account, const char *id, const char *secret, const char *gateway)
{
    DFS_ASSERT(account->access_count < DFS_ACCESS_KEYS_MAX);
    if (account->access == NULL)
        account->access = dfs_alloc_zero_array(DFS_ACCESS_KEYS_MAX, sizeof *account->access);
    struct dfs_access_key *key = &account->access[account->access_count++];

    (void)snprintf(key->id, sizeof key->id, "%s", id);
    (void)snprintf(key->secret, sizeof key->secret, "%s", secret);
    (void)snprintf(key->gateway, sizeof key->gateway, "%s", gateway);
}

static void remove_key(struct dfs_account *account, size_t index)
{
    struct dfs_access_key *key = &account->access[index];

    account->access_count--;
    memmove(key, key + 1, (account->access_count - index) * sizeof *key);
    dfs_wipe(&account->access[account->access_count], sizeof *key);
}

void dfs_accounts_close(struct dfs_accounts *accounts)
{
    for (size_t i = 0; i < accounts->count; i++)
        account_close(&accounts->all[i]);
    dfs_free(accounts->all);
    *accounts = (struct dfs_accounts){0};
}

void dfs_accounts_copy(const struct dfs_accounts *from, struct dfs_accounts *ret_accounts)
{
    *ret_accounts = (struct dfs_accounts){.count = from->count, .room = from->count};
    ret_accounts->all = dfs_alloc_zero_array(from->count, sizeof *from->all);
    for (size_t i = 0; i < from->count; i++) {
        const struct dfs_account *old = &from->all[i];
        struct dfs_account *copy = &ret_accounts->all[i];

        *copy = *old;
        copy->scope = copy_text(old->scope);
        copy->root = old->root != NULL ? copy_text(old->root) : NULL;
        copy->access = NULL;
        copy->access_count = 0;
        for (size_t k = 0; k < old->access_count; k++)
            add_key(copy, old->access[k].id, old->access[k].secret, old->access[k].gateway);
    }
}

/* Index of `user`, or the index at which it would be inserted. */
static size_t place_of(const struct dfs_accounts *accounts, const char *user)
{
    size_t low = 0;
    size_t high = accounts->count;

    while (low < high) {
        const size_t middle = low + (high - low) / 2;

        if (strcmp(accounts->all[middle].user, user) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static struct dfs_account *find_mutable(const struct dfs_accounts *accounts, const char *user)
{
    const size_t place = place_of(accounts, user);

    return place < accounts->count && strcmp(accounts->all[place].user, user) == 0 ? &accounts->all[place] : NULL;
}

const struct dfs_account *dfs_accounts_find(const struct dfs_accounts *accounts, const char *user, size_t user_bytes)
{
    char terminated[DFS_USER_BYTES_MAX + 1];

    if (user_bytes > DFS_USER_BYTES_MAX)
        return NULL;
    if (user_bytes > 0)
        memcpy(terminated, user, user_bytes);
    terminated[user_bytes] = '\0';
    return find_mutable(accounts, terminated);
}

bool dfs_user_is_valid(const char *user, size_t user_bytes)
{
    if (user_bytes == 0 || user_bytes > DFS_USER_BYTES_MAX)
        return false;
    for (size_t i = 0; i < user_bytes; i++) {
        const char c = user[i];

        if (!((c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
              (c != '\0' && strchr("._@+-", c) != NULL)))
            return false;
    }
    return true;
}

/* The accounts own account->scope afterwards. */
static void insert_at(struct dfs_accounts *accounts, size_t place, const struct dfs_account *account)
{
    if (accounts->count == accounts->room) {
        accounts->room = accounts->room == 0 ? 8 : accounts->room * 2;
        accounts->all = dfs_realloc_array(accounts->all, accounts->room, sizeof *accounts->all);
    }
    DFS_ASSERT(place <= accounts->count);
    memmove(&accounts->all[place + 1], &accounts->all[place], (accounts->count - place) * sizeof *accounts->all);
    accounts->all[place] = *account;
    accounts->count++;
}

enum dfs_status dfs_accounts_set(struct dfs_accounts *accounts, const char *user, const char *password,
                                 const char *scope, uint64_t expires_s, uint64_t scrypt_n,
                                 const uint8_t salt[DFS_SALT_BYTES], uint64_t since_s, const char **ret_words)
{
    struct dfs_account *account;

    if (!dfs_user_is_valid(user, strlen(user))) {
        *ret_words = "a user name must be 1 to 64 characters: letters, digits and . _ @ + -";
        return DFS_BAD_REQUEST;
    }
    if (password != NULL && (password[0] == '\0' || strlen(password) > DFS_PASSWORD_BYTES_MAX)) {
        *ret_words = "a password must be 1 to 1024 bytes long";
        return DFS_BAD_REQUEST;
    }
    if (scope != NULL && !dfs_scope_is_valid(scope, ret_words))
        return DFS_BAD_REQUEST;
    account = find_mutable(accounts, user);
    const uint64_t id = account != NULL ? dfs_account_id(account) : 0;

    if (account == NULL) {
        struct dfs_account fresh = {.scrypt_n = scrypt_n};

        if (password == NULL || scope == NULL) {
            *ret_words = "no such user; to create one, specify a password and a scope";
            return DFS_BAD_REQUEST;
        }
        if (accounts->count >= DFS_ACCOUNTS_MAX) {
            *ret_words = "the limit of 10000 accounts is reached; remove unused accounts";
            return DFS_TOO_LARGE;
        }
        const size_t place = place_of(accounts, user);

        memcpy(fresh.user, user, strlen(user) + 1);
        fresh.scope = copy_text(scope);
        insert_at(accounts, place, &fresh);
        account = &accounts->all[place];
    } else if (scope != NULL) {
        dfs_free(account->scope);
        account->scope = copy_text(scope);
    }
    if (password != NULL) {
        account->former_id = id;
        account->scrypt_n = scrypt_n;
        account->since_s = since_s;
        account->expires_s = expires_s;
        memcpy(account->salt, salt, DFS_SALT_BYTES);
        scrypt(password, strlen(password), account->salt, scrypt_n, account->hash);
    }
    return DFS_OK;
}

uint64_t dfs_account_id(const struct dfs_account *account)
{
    const uint64_t folded = dfs_load_be64(account->salt) ^ dfs_load_be64(account->salt + sizeof folded);

    return account->former_id != 0 ? account->former_id : 1 + folded % ID_MAX;
}

bool dfs_account_has_expired(const struct dfs_account *account, uint64_t now_s)
{
    return account->expires_s != 0 && now_s >= account->expires_s;
}

bool dfs_account_is_live(const struct dfs_account *account, uint64_t now_s)
{
    return !account->disabled && !dfs_account_has_expired(account, now_s);
}

/* A later gateway of the same name must not receive the secrets of a removed one. */
static void remove_orphaned_keys(struct dfs_accounts *accounts)
{
    for (size_t i = 0; i < accounts->count; i++)
        for (size_t k = accounts->all[i].access_count; k > 0; k--)
            if (find_mutable(accounts, accounts->all[i].access[k - 1].gateway) == NULL)
                remove_key(&accounts->all[i], k - 1);
}

void dfs_accounts_expire(struct dfs_accounts *accounts, const char *user, uint64_t now_s)
{
    const bool is_full = accounts->count >= DFS_ACCOUNTS_MAX;
    size_t kept = 0;

    for (size_t i = 0; i < accounts->count; i++) {
        const struct dfs_account *account = &accounts->all[i];
        const bool may_go = is_full || strcmp(account->scope, DFS_SCOPE_JOIN) == 0 ||
                            (user != NULL && strcmp(account->user, user) == 0);

        if (may_go && dfs_account_has_expired(account, now_s))
            account_close(&accounts->all[i]);
        else
            accounts->all[kept++] = accounts->all[i];
    }
    accounts->count = kept;
    remove_orphaned_keys(accounts);
}

enum dfs_status dfs_accounts_logout(struct dfs_accounts *accounts, const char *user, uint64_t since_s)
{
    struct dfs_account *account = find_mutable(accounts, user);

    if (account == NULL)
        return DFS_NOT_FOUND;
    /* Refresh credentials are never dated before the previous revocation, however far ahead that is. */
    account->since_s = since_s > account->since_s ? since_s : account->since_s + 1;
    return DFS_OK;
}

enum dfs_status dfs_accounts_remove(struct dfs_accounts *accounts, const char *user)
{
    struct dfs_account *account = find_mutable(accounts, user);

    if (account == NULL)
        return DFS_NOT_FOUND;
    const size_t place = (size_t)(account - accounts->all);

    DFS_ASSERT(place < accounts->count);
    account_close(account);
    accounts->count--;
    memmove(account, account + 1, (accounts->count - place) * sizeof *account);
    remove_orphaned_keys(accounts);
    return DFS_OK;
}

/* Gateways and access keys ----------------------------------------------------------------------------------------- */

bool dfs_gateway_root_is_valid(const char *root)
{
    char scope[sizeof "r:" + DFS_GATEWAY_ROOT_BYTES_MAX];

    return (size_t)snprintf(scope, sizeof scope, "r:%s", root) < sizeof scope && strchr(root, ' ') == NULL &&
           dfs_scope_is_valid(scope, NULL);
}

static bool is_printable(const char *text, size_t bytes_min)
{
    size_t bytes = 0;

    while (text[bytes] >= ' ' && text[bytes] <= '~')
        bytes++;
    return text[bytes] == '\0' && bytes >= bytes_min && bytes <= DFS_ACCESS_KEY_BYTES_MAX;
}

bool dfs_access_id_is_valid(const char *id)
{
    return is_printable(id, 3) && strpbrk(id, "/,= ") == NULL; /* these separate the parts of a signature */
}

bool dfs_access_secret_is_valid(const char *secret)
{
    return is_printable(secret, 8);
}

void dfs_accounts_set_root(struct dfs_accounts *accounts, const char *user, const char *root)
{
    struct dfs_account *account = find_mutable(accounts, user);

    DFS_ASSERT(account != NULL && account->root == NULL);
    account->root = copy_text(root);
}

void dfs_accounts_add_key(struct dfs_accounts *accounts, const char *user, const char *id, const char *secret,
                          const char *gateway)
{
    struct dfs_account *account = find_mutable(accounts, user);

    DFS_ASSERT(account != NULL);
    add_key(account, id, secret, gateway);
}

enum dfs_status dfs_accounts_remove_key(struct dfs_accounts *accounts, const char *id)
{
    for (size_t i = 0; i < accounts->count; i++) {
        for (size_t k = 0; k < accounts->all[i].access_count; k++) {
            if (strcmp(accounts->all[i].access[k].id, id) == 0) {
                remove_key(&accounts->all[i], k);
                return DFS_OK;
            }
        }
    }
    return DFS_NOT_FOUND;
}

/* Text ------------------------------------------------------------------------------------------------------------------ */

enum { KEY_ID, KEY_SECRET, KEY_GATEWAY, KEY_PARTS };

static const char *const key_members[DFS_ACCESS_KEYS_MAX][KEY_PARTS] = {
    {"access_id_1", "access_secret_1", "access_gateway_1"},
    {"access_id_2", "access_secret_2", "access_gateway_2"},
    {"access_id_3", "access_secret_3", "access_gateway_3"},
    {"access_id_4", "access_secret_4", "access_gateway_4"},
};

static void set(json_t *line, const char *key, json_t *take_value)
{
    const int result = json_object_set_new(line, key, take_value);

    DFS_ASSERT(result == 0); /* all texts of an account are UTF-8 */
}

static json_t *line_of(const struct dfs_account *account)
{
    char salt[2 * DFS_SALT_BYTES + 1];
    char hash[2 * DFS_SCRYPT_BYTES + 1];

    dfs_hex_encode(account->salt, DFS_SALT_BYTES, salt);
    dfs_hex_encode(account->hash, DFS_SCRYPT_BYTES, hash);
    json_t *line = json_pack("{s:s, s:s, s:o, s:i, s:i, s:s, s:s, s:o}", "user", account->user, "scope", account->scope,
                             "n", dfs_line_number(account->scrypt_n), "r", DFS_SCRYPT_R, "p", DFS_SCRYPT_P, "salt",
                             salt, "hash", hash, "since", dfs_line_number(account->since_s));

    dfs_wipe(hash, sizeof hash);
    if (account->expires_s != 0)
        set(line, "expires", dfs_line_number(account->expires_s));
    if (account->former_id != 0)
        set(line, "id", dfs_line_number(account->former_id));
    set(line, "disabled", json_boolean(account->disabled));
    if (account->root != nullptr)
        set(line, "s3_root", json_string(account->root));
    for (size_t k = 0; k < account->access_count; k++) {
        set(line, key_members[k][KEY_ID], json_string(account->access[k].id));
        set(line, key_members[k][KEY_SECRET], json_string(account->access[k].secret));
        set(line, key_members[k][KEY_GATEWAY], json_string(account->access[k].gateway));
    }
    return line;
}

void dfs_accounts_write(const struct dfs_accounts *accounts, struct dfs_lines *lines)
{
    for (size_t i = 0; i < accounts->count; i++)
        dfs_lines_add_object(lines, line_of(&accounts->all[i]));
}

static bool is_user(const char *name)
{
    return name != nullptr && dfs_user_is_valid(name, strlen(name));
}

static bool read_bytes(const json_t *line, const char *key, size_t count, uint8_t *ret_bytes)
{
    const char *digits = dfs_line_get_text(line, key);

    return digits != nullptr && strlen(digits) == 2 * count && dfs_hex_decode(digits, count, ret_bytes);
}

static bool read_password(const json_t *line, struct dfs_account *account)
{
    const bool has_our_costs =
        dfs_line_get_number(line, "r") == DFS_SCRYPT_R && dfs_line_get_number(line, "p") == DFS_SCRYPT_P;

    account->scrypt_n = dfs_line_get_number(line, "n");
    return has_our_costs && scrypt_n_is_valid(account->scrypt_n) &&
           read_bytes(line, "salt", DFS_SALT_BYTES, account->salt) &&
           read_bytes(line, "hash", DFS_SCRYPT_BYTES, account->hash);
}

/* An invalid root or key is ignored, like any other member that this version does not understand. */
static void read_s3_members(const json_t *line, struct dfs_account *account)
{
    const char *root = dfs_line_get_text(line, "s3_root");

    if (root != nullptr && dfs_gateway_root_is_valid(root))
        account->root = copy_text(root);
    for (size_t k = 0; k < DFS_ACCESS_KEYS_MAX; k++) {
        const char *id = dfs_line_get_text(line, key_members[k][KEY_ID]);
        const char *secret = dfs_line_get_text(line, key_members[k][KEY_SECRET]);
        const char *gateway = dfs_line_get_text(line, key_members[k][KEY_GATEWAY]);

        if (id == nullptr || secret == nullptr)
            continue;
        if (dfs_access_id_is_valid(id) && dfs_access_secret_is_valid(secret) && is_user(gateway))
            add_key(account, id, secret, gateway);
    }
}

/* Appends the account of this line, which may be nullptr. The lines must be sorted by name. */
static bool read_account(const json_t *line, struct dfs_accounts *accounts)
{
    const char *user = dfs_line_get_text(line, "user");
    const char *scope = dfs_line_get_text(line, "scope");
    struct dfs_account account = {.since_s = dfs_line_get_number(line, "since"),
                                  .expires_s = dfs_line_get_number(line, "expires"),
                                  .former_id = dfs_line_get_number(line, "id"),
                                  .disabled = dfs_line_get_bool(line, "disabled")};

    if (!is_user(user) || scope == nullptr || !dfs_scope_is_valid(scope, nullptr) || !read_password(line, &account))
        return false;
    if (accounts->count > 0 && strcmp(accounts->all[accounts->count - 1].user, user) >= 0)
        return false;
    memcpy(account.user, user, strlen(user) + 1);
    account.scope = copy_text(scope);
    read_s3_members(line, &account);
    insert_at(accounts, accounts->count, &account);
    return true;
}

enum dfs_status dfs_accounts_read(const char *text, size_t count, struct dfs_accounts *ret_accounts)
{
    struct dfs_accounts accounts = {};

    for (const char *at = text; count > 0 && at < text + count;) {
        json_auto_t *line = dfs_lines_parse(&at, text + count);

        if (accounts.count == DFS_ACCOUNTS_MAX || !read_account(line, &accounts)) {
            dfs_accounts_close(&accounts);
            return DFS_BAD_CONFIG;
        }
    }
    *ret_accounts = accounts;
    return DFS_OK;
}
