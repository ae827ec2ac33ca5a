#include "apps/common/backup/recipient.h"

#include "apps/common/os/file.h"
#include "core/base/mac.h"
#include "core/base/mem.h"

#include <ctype.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <string.h>

#define FILE_BYTES_MAX (64 * 1024)
#define BLANKS " \t\r"

#define AGE_PREFIX "age1"
#define AGE_SECRET_PREFIX "age-secret-key-1"
#define X25519_BYTES 32
#define AGE_KEY_CHARACTERS 52 /* of five bits each */
#define AGE_CHECKSUM_CHARACTERS 6
#define ED25519_BYTES 32
#define RSA_BYTES_MIN 256

static bool begins_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* age keys are written in Bech32 (BIP 173). */
static uint32_t checksum_add(uint32_t checksum, uint32_t value)
{
    static const uint32_t generators[] = {0x3b6a57b2, 0x26508e6d, 0x1ea119fa, 0x3d4233dd, 0x2a1462b3};
    uint32_t next = (checksum & 0x1ffffff) << 5 ^ value;

    for (uint32_t i = 0; i < sizeof generators / sizeof generators[0]; i++)
        next ^= (checksum >> (25 + i) & 1) != 0 ? generators[i] : 0;
    return next;
}

static const char alphabet[] = "qpzry9x8gf2tvdw0s3jn54khce6mua7l";

/* Of a text in lower case, whose first `label` characters precede the separator. A valid key has the checksum 1. */
static uint32_t checksum_of(const char *text, size_t label)
{
    uint32_t checksum = 1;

    for (size_t i = 0; i < label; i++)
        checksum = checksum_add(checksum, (uint32_t)text[i] >> 5);
    checksum = checksum_add(checksum, 0);
    for (size_t i = 0; i < label; i++)
        checksum = checksum_add(checksum, (uint32_t)text[i] & 31);
    for (const char *data = text + label + 1; *data != '\0'; data++)
        checksum = checksum_add(checksum, (uint32_t)(strchr(alphabet, *data) - alphabet));
    return checksum;
}

static bool is_age_key(const char *key)
{
    const char *data = key + strlen(AGE_PREFIX);

    if (strlen(data) != AGE_KEY_CHARACTERS + AGE_CHECKSUM_CHARACTERS || strspn(data, alphabet) != strlen(data))
        return false;
    return checksum_of(key, strlen(AGE_PREFIX) - 1) == 1;
}

/* `prefix` ends with the separator. */
static void write_age_key(const char *prefix, const uint8_t key[X25519_BYTES], char *ret_text)
{
    char *data = stpcpy(ret_text, prefix);
    char *end = data + AGE_KEY_CHARACTERS;

    for (unsigned i = 0; i < AGE_KEY_CHARACTERS; i++) {
        unsigned value = 0;

        for (unsigned bit = 5 * i; bit < 5 * i + 5; bit++)
            value = value << 1 | (bit < 8 * X25519_BYTES && (key[bit / 8] >> (7 - bit % 8) & 1) != 0);
        data[i] = alphabet[value];
    }
    memset(end, alphabet[0], AGE_CHECKSUM_CHARACTERS);
    end[AGE_CHECKSUM_CHARACTERS] = '\0';
    const uint32_t checksum = checksum_of(ret_text, strlen(prefix) - 1) ^ 1;

    for (unsigned i = 0; i < AGE_CHECKSUM_CHARACTERS; i++)
        end[i] = alphabet[checksum >> 5 * (AGE_CHECKSUM_CHARACTERS - 1 - i) & 31];
}

enum dfs_status dfs_backup_key_create(struct dfs_backup_key *ret_key, struct dfs_why *ret_why)
{
    static_assert(sizeof ret_key->identity >= sizeof AGE_SECRET_PREFIX + AGE_KEY_CHARACTERS + AGE_CHECKSUM_CHARACTERS);
    static_assert(sizeof ret_key->recipient >= sizeof AGE_PREFIX + AGE_KEY_CHARACTERS + AGE_CHECKSUM_CHARACTERS);
    EVP_PKEY *pair = EVP_PKEY_Q_keygen(nullptr, nullptr, "X25519");
    uint8_t secret[X25519_BYTES];
    uint8_t point[X25519_BYTES];
    const bool is_made = pair != nullptr && EVP_PKEY_get_raw_private_key(pair, secret, &(size_t){sizeof secret}) == 1 &&
                         EVP_PKEY_get_raw_public_key(pair, point, &(size_t){sizeof point}) == 1;

    EVP_PKEY_free(pair);
    if (!is_made) {
        dfs_why_set(ret_why, "OpenSSL cannot generate an X25519 key; use an SSH RSA key as the backup recipient");
        return DFS_BAD_CONFIG;
    }
    write_age_key(AGE_PREFIX, point, ret_key->recipient);
    write_age_key(AGE_SECRET_PREFIX, secret, ret_key->identity);
    dfs_wipe(secret, sizeof secret);
    for (char *at = ret_key->identity; *at != '\0'; at++)
        *at = (char)toupper((unsigned char)*at);
    return DFS_OK;
}

/* An SSH key is a sequence of fields, each after its length (RFC 4253). */
struct fields {
    const uint8_t *at;
    size_t left;
};

/* Skips a field, and returns its length. 0: there is no complete one. */
static size_t skip_field(struct fields *fields)
{
    const uint8_t *at = fields->at;

    if (fields->left < 4)
        return 0;
    const size_t bytes = (size_t)at[0] << 24 | (size_t)at[1] << 16 | (size_t)at[2] << 8 | at[3];

    if (bytes > fields->left - 4)
        return 0;
    fields->at += 4 + bytes;
    fields->left -= 4 + bytes;
    return bytes;
}

static bool is_ssh_key(const char *type, const char *base64)
{
    uint8_t blob[DFS_RECIPIENT_BYTES_MAX];
    const size_t count = strlen(base64);
    const size_t padding = count - strcspn(base64, "=");
    const int bytes = count <= sizeof blob ? EVP_DecodeBlock(blob, (const uint8_t *)base64, (int)count) : -1;

    if (bytes < 3 || padding > 2)
        return false;
    struct fields fields = {blob, (size_t)bytes - padding};

    if (skip_field(&fields) != strlen(type) || memcmp(blob + 4, type, strlen(type)) != 0)
        return false;
    if (strcmp(type, "ssh-ed25519") == 0)
        return skip_field(&fields) == ED25519_BYTES && fields.left == 0;
    const size_t exponent_bytes = skip_field(&fields);

    return exponent_bytes > 0 && skip_field(&fields) > RSA_BYTES_MIN && fields.left == 0; /* with a sign byte */
}

/* Adds the key of a line, if it has one. Returns what is wrong, or NULL. */
static const char *take_line(char *line, struct dfs_conf_text *keys)
{
    char *rest;
    const char *first = strtok_r(line, BLANKS, &rest);

    if (first == NULL || first[0] == '#')
        return NULL;
    const char *second = strtok_r(NULL, BLANKS, &rest);
    const char *separator = keys->count > 0 ? "\n" : "";

    if (begins_with(first, AGE_PREFIX)) {
        if (!is_age_key(first))
            return "invalid age key: it is mistyped or incomplete, or needs a plugin";
        dfs_conf_text_add(keys, "%s%s", separator, first);
    } else if (strcmp(first, "ssh-ed25519") == 0 || strcmp(first, "ssh-rsa") == 0) {
        if (second == NULL || !is_ssh_key(first, second))
            return "invalid SSH key: it is mistyped or incomplete, or is an RSA key of fewer than 2048 bits";
        dfs_conf_text_add(keys, "%s%s %s", separator, first, second);
    } else {
        return "expected an age, SSH Ed25519 or SSH RSA public key, or a file with such keys; age-keygen creates one";
    }
    /* A second key would silently pass for a comment. */
    for (const char *word = second; word != NULL; word = strtok_r(NULL, BLANKS, &rest))
        if (begins_with(word, AGE_PREFIX) || strcmp(word, "ssh-ed25519") == 0 || strcmp(word, "ssh-rsa") == 0)
            return "several keys must be on separate lines; put them into a file";
    return NULL;
}

/* Returns what is wrong, or NULL. *ret_line is the line at fault, or 0. */
static const char *take_lines(char *text, struct dfs_conf_text *keys, unsigned *ret_line)
{
    *ret_line = 0;
    if (strstr(text, "AGE-SECRET-KEY-") != NULL || strstr(text, "PRIVATE KEY") != NULL)
        return "this is a private key; keep it on another machine, "
               "and give the public one (age-keygen -y, or FILE.pub)";
    for (unsigned number = 1; text != NULL; number++) {
        const char *mistake = take_line(strsep(&text, "\n"), keys);

        if (mistake != NULL) {
            *ret_line = number;
            return mistake;
        }
    }
    if (keys->count > DFS_RECIPIENT_BYTES_MAX)
        return "too many keys: together they may have 4096 characters";
    return keys->count == 0 ? "there is no public key" : NULL;
}

/* `file` is where the text comes from, or NULL. */
static enum dfs_status take_text(char *text, const char *file, char ret_keys[DFS_RECIPIENT_BYTES_MAX + 1],
                                 struct dfs_why *ret_why)
{
    struct dfs_conf_text keys = {0};
    unsigned line;
    const char *mistake = take_lines(text, &keys, &line);

    if (mistake == NULL)
        (void)snprintf(ret_keys, DFS_RECIPIENT_BYTES_MAX + 1, "%s", keys.bytes);
    else if (file == NULL)
        dfs_why_set(ret_why, "%s", mistake);
    else if (line == 0)
        dfs_why_set(ret_why, "%s: %s", file, mistake);
    else
        dfs_why_set(ret_why, "%s: line %u: %s", file, line, mistake);
    dfs_conf_text_close(&keys);
    return mistake == NULL ? DFS_OK : DFS_BAD_CONFIG;
}

enum dfs_status dfs_recipient_parse(const char *typed, char ret_keys[DFS_RECIPIENT_BYTES_MAX + 1],
                                    struct dfs_why *ret_why)
{
    size_t count = strlen(typed);
    char *content = NULL;

    while (count > 0 && typed[count - 1] == ' ')
        count--;
    char *given = memcpy(dfs_alloc_zero(count + 1), typed, count);
    const bool is_file = dfs_file_exists(given) || (strchr(given, '/') != NULL && strpbrk(given, " \n") == NULL);
    enum dfs_status status = is_file ? dfs_file_read(given, FILE_BYTES_MAX, &content, NULL, ret_why) : DFS_OK;

    if (status == DFS_OK)
        status = is_file ? take_text(content, given, ret_keys, ret_why) : take_text(given, NULL, ret_keys, ret_why);
    dfs_free(content);
    dfs_free(given);
    return status;
}
