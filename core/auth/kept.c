#include "core/auth/kept.h"

#include "core/base/assert.h"
#include "core/base/hex.h"
#include "core/base/mac.h"

#include <openssl/crypto.h>
#include <stdio.h>
#include <string.h>

/* "ISSUED.EXPIRES." with numbers of up to 20 digits. */
#define TIMES_BYTES 43

size_t dfs_kept_make(const struct dfs_account *account, const uint8_t bearer[DFS_FINGERPRINT_BYTES], uint64_t issued_s,
                     uint64_t expires_s, char ret_credential[DFS_CREDENTIAL_BYTES_MAX + 1])
{
    static const char purpose[] = "dfs kept login";
    uint8_t text[TIMES_BYTES + DFS_FINGERPRINT_BYTES + DFS_USER_BYTES_MAX];
    uint8_t tag[DFS_MAC_BYTES];
    struct dfs_mac mac = {.context = NULL};
    struct dfs_key key;
    const size_t user_bytes = strlen(account->user);
    const int times = snprintf(ret_credential, DFS_CREDENTIAL_BYTES_MAX + 1, "%llu.%llu.", (unsigned long long)issued_s,
                               (unsigned long long)expires_s);
    size_t count = (size_t)times;

    DFS_ASSERT(times > 0 && times < TIMES_BYTES);
    memcpy(text, ret_credential, count);
    memcpy(text + count, bearer, DFS_FINGERPRINT_BYTES);
    memcpy(text + count + DFS_FINGERPRINT_BYTES, account->user, user_bytes);
    dfs_key_derive(account->hash, sizeof account->hash, purpose, sizeof purpose, &key);
    dfs_mac_init(&mac, &key);
    dfs_mac_make(&mac, text, count + DFS_FINGERPRINT_BYTES + user_bytes, tag);
    dfs_mac_close(&mac);
    dfs_wipe(&key, sizeof key);
    dfs_hex_encode(tag, sizeof tag, ret_credential + count);
    return count + 2 * sizeof tag;
}

/* Reads a number that ends with '.', and moves behind that. */
static bool read_time(const char **at, const char *end, uint64_t *ret_s)
{
    const char *begin = *at;

    for (*ret_s = 0; *at < end && **at >= '0' && **at <= '9' && *at - begin < 18; (*at)++)
        *ret_s = *ret_s * 10 + (uint64_t)(**at - '0');
    if (*at == begin || *at == end || **at != '.')
        return false;
    (*at)++;
    return true;
}

bool dfs_kept_check(const struct dfs_account *account, const uint8_t bearer[DFS_FINGERPRINT_BYTES],
                    const char *credential, size_t count, uint64_t now_s)
{
    const char *at = credential;
    char right[DFS_CREDENTIAL_BYTES_MAX + 1];
    uint64_t issued_s;
    uint64_t expires_s;

    if (account == NULL || !read_time(&at, credential + count, &issued_s) ||
        !read_time(&at, credential + count, &expires_s) || now_s >= expires_s || issued_s < account->since_s)
        return false;
    return dfs_kept_make(account, bearer, issued_s, expires_s, right) == count &&
           CRYPTO_memcmp(right, credential, count) == 0;
}
