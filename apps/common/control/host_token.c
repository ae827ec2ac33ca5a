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

bool control_secret_matches(json_t *record, struct dfs_text secret)
{
    const char *known = control_text(record, "hash");
    char hash[CONTROL_HASH_TEXT_BYTES];

    (void)control_hash(secret.at, secret.count, hash);
    return strlen(known) == strlen(hash) && CRYPTO_memcmp(known, hash, strlen(hash)) == 0;
}

static struct file_name file_of(const char *id)
{
    struct file_name name;

    (void)snprintf(name.text, sizeof name.text, CONTROL_DIRECTORY "/%.*s.json", (int)ID_BYTES - 1, id);
    return name;
}

static bool is_valid(json_t *record)
{
    return dfs_real_wall() / DFS_SECONDS < control_number(record, "expires_s");
}

/* Returns how many were valid. */
static unsigned delete_tokens(const char *directory, bool keeps_valid)
{
    const struct control_path path = control_path(directory, CONTROL_DIRECTORY);
    DIR *open = opendir(path.text);
    unsigned valid = 0;

    for (const struct dirent *entry; open != NULL && (entry = readdir(open)) != NULL;) {
        if (fnmatch(HOST_TOKEN_PREFIX "*.json", entry->d_name, 0) != 0)
            continue;
        json_t *record = control_read_json(path.text, entry->d_name);

        valid += is_valid(record);
        if (!keeps_valid || !is_valid(record))
            control_remove(path.text, entry->d_name);
        json_decref(record);
    }
    if (open != NULL)
        (void)closedir(open);
    return valid;
}

unsigned host_token_count(const char *directory)
{
    return delete_tokens(directory, true);
}

unsigned host_token_revoke_all(const char *directory)
{
    return delete_tokens(directory, false);
}

enum dfs_status host_token_update(const char *directory, json_t *record, struct dfs_why *ret_why)
{
    return control_write_json(directory, file_of(control_text(record, "id")).text, json_incref(record), ret_why);
}

enum dfs_status host_token_create(const char *directory, json_t *take_record, uint64_t life_s, json_t **ret_token,
                                  struct dfs_why *ret_why)
{
    const uint64_t expires_s = dfs_real_wall() / DFS_SECONDS + life_s;
    char secret[MAKING_PASSWORD_BYTES];
    char hash[CONTROL_HASH_TEXT_BYTES];
    char id[ID_BYTES];

    (void)delete_tokens(directory, true);
    making_password(secret);
    (void)snprintf(id, sizeof id, HOST_TOKEN_PREFIX "%.*s", ID_LETTERS, secret);
    making_password(secret);
    (void)json_object_update_new(take_record, json_pack("{s:s, s:s, s:I, s:[]}", "id", id, "hash",
                                                        control_hash(secret, strlen(secret), hash), "expires_s",
                                                        (json_int_t)expires_s, "admitted"));
    const enum dfs_status status = host_token_update(directory, take_record, ret_why);

    if (status == DFS_OK)
        *ret_token = json_sprintf("%s.%s", id, secret);
    dfs_wipe(secret, sizeof secret);
    json_decref(take_record);
    return status;
}

json_t *host_token_find(const char *directory, struct dfs_text id, struct dfs_text secret)
{
    char text[ID_BYTES] = "";

    if (id.count != ID_BYTES - 1)
        return NULL;
    memcpy(text, id.at, id.count);
    /* A stranger chooses this name, so it must not lead to any other file. */
    if (strncmp(text, HOST_TOKEN_PREFIX, strlen(HOST_TOKEN_PREFIX)) != 0 || !control_name_is_valid(text))
        return NULL;
    json_t *record = control_read_json(directory, file_of(text).text);

    if (control_secret_matches(record, secret) && is_valid(record))
        return record;
    json_decref(record);
    return NULL;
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
