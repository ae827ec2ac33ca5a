#include "apps/common/control/host_token.h"

#include "core/base/hex.h"
#include "core/base/mac.h"
#include "net_real/real.h"

#include <dirent.h>
#include <fnmatch.h>
#include <openssl/crypto.h>
#include <stdio.h>
#include <string.h>

#define ID_LETTERS 8
#define ID_BYTES (sizeof HOST_TOKEN_PREFIX + ID_LETTERS)

struct file_name {
    char text[sizeof CONTROL_DIRECTORY "/.json" + ID_BYTES];
};

const char *control_hash(const void *bytes, size_t count, char ret_text[CONTROL_HASH_TEXT_BYTES])
{
    uint8_t digest[CONTROL_HASH_TEXT_BYTES / 2];

    dfs_sha256(bytes, count, digest);
    dfs_hex_encode(digest, sizeof digest, ret_text);
    return ret_text;
}

void control_token_draw(const char *prefix, uint64_t life_s, struct control_draft *ret_draft,
                        struct control_token *record)
{
    char secret[MAKING_PASSWORD_BYTES];

    making_password(secret);
    (void)snprintf(ret_draft->id, sizeof ret_draft->id, "%s%.*s", prefix, ID_LETTERS, secret);
    making_password(secret);
    (void)snprintf(ret_draft->text, sizeof ret_draft->text, "%s.%s", ret_draft->id, secret);
    record->id = ret_draft->id;
    record->hash = control_hash(secret, strlen(secret), ret_draft->hash);
    record->expires_s = dfs_real_wall() / DFS_SECONDS + life_s;
    dfs_wipe(secret, sizeof secret);
}

bool control_token_matches(const struct control_token *record, struct dfs_text id, struct dfs_text secret)
{
    char hash[CONTROL_HASH_TEXT_BYTES];

    (void)control_hash(secret.at, secret.count, hash);
    return dfs_text_equal(id, dfs_text_of(record->id)) && strlen(record->hash) == strlen(hash) &&
           CRYPTO_memcmp(record->hash, hash, strlen(hash)) == 0;
}

bool control_token_has_expired(const struct control_token *record)
{
    return dfs_real_wall() / DFS_SECONDS >= record->expires_s;
}

static struct file_name file_of(const char *id)
{
    struct file_name name;

    (void)snprintf(name.text, sizeof name.text, CONTROL_DIRECTORY "/%.*s.json", (int)ID_BYTES - 1, id);
    return name;
}

enum deleted : uint8_t { DELETE_NONE, DELETE_EXPIRED, DELETE_ALL };

/* Returns how many were valid. */
static unsigned visit_tokens(const char *directory, enum deleted deleted)
{
    const struct control_path path = control_path(directory, CONTROL_DIRECTORY);
    DIR *open = opendir(path.text);
    unsigned valid = 0;

    for (const struct dirent *entry; open != NULL && (entry = readdir(open)) != NULL;) {
        if (fnmatch(HOST_TOKEN_PREFIX "*.json", entry->d_name, 0) != 0)
            continue;
        CONTROL_SCOPED(token) record = control_load_token(path.text, entry->d_name);
        const bool has_expired = control_token_has_expired(&record);

        valid += !has_expired;
        if (deleted == DELETE_ALL || (deleted == DELETE_EXPIRED && has_expired))
            control_remove(path.text, entry->d_name);
    }
    if (open != NULL)
        (void)closedir(open);
    return valid;
}

unsigned host_token_count(const char *directory)
{
    return visit_tokens(directory, DELETE_NONE);
}

unsigned host_token_revoke_all(const char *directory)
{
    return visit_tokens(directory, DELETE_ALL);
}

enum dfs_status host_token_store(const char *directory, const struct control_token *record, struct dfs_why *ret_why)
{
    (void)visit_tokens(directory, DELETE_EXPIRED);
    return control_write_json(directory, file_of(record->id).text, control_write_token(record), ret_why);
}

bool host_token_find(const char *directory, struct dfs_text id, struct dfs_text secret,
                     struct control_token *ret_record)
{
    char text[ID_BYTES] = "";

    control_close_token(ret_record);
    if (id.count != ID_BYTES - 1)
        return false;
    memcpy(text, id.at, id.count);
    /* A stranger chooses this name, so it must not lead to any other file. */
    if (strncmp(text, HOST_TOKEN_PREFIX, strlen(HOST_TOKEN_PREFIX)) != 0 || !control_name_is_valid(text))
        return false;
    *ret_record = control_load_token(directory, file_of(text).text);
    return control_token_matches(ret_record, id, secret) && !control_token_has_expired(ret_record);
}

enum dfs_status host_token_gateway_password(const struct control_local *local, const char *account,
                                            char ret_password[DFS_SECRET_TEXT_BYTES], struct dfs_why *ret_why)
{
    char label[DFS_USER_BYTES_MAX + 32];
    struct dfs_key key;
    struct dfs_mac mac;
    const enum dfs_status status = dfs_root_secret_read(local->meta.root_secret, &key, ret_why);

    if (status != DFS_OK)
        return status;
    (void)snprintf(label, sizeof label, "dfs gateway password %s", account);
    dfs_mac_init(&mac, &key);
    dfs_mac_make_key(&mac, label, strlen(label), &key);
    dfs_mac_close(&mac);
    dfs_hex_encode(key.bytes, sizeof key.bytes, ret_password);
    dfs_wipe(&key, sizeof key);
    return DFS_OK;
}
