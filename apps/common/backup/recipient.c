#include "apps/common/backup/recipient.h"

#include "apps/common/os/file.h"
#include "core/base/mem.h"

#include <openssl/evp.h>
#include <stdio.h>
#include <string.h>

#define FILE_BYTES_MAX (64 * 1024)
#define BLANKS " \t\r"

#define AGE_PREFIX "age1"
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

static bool is_age_key(const char *key)
{
    static const char alphabet[] = "qpzry9x8gf2tvdw0s3jn54khce6mua7l";
    static const uint8_t label[] = {'a' >> 5, 'g' >> 5, 'e' >> 5, 0, 'a' & 31, 'g' & 31, 'e' & 31};
    const char *data = key + strlen(AGE_PREFIX);
    uint32_t checksum = 1;

    if (strlen(data) != AGE_KEY_CHARACTERS + AGE_CHECKSUM_CHARACTERS || strspn(data, alphabet) != strlen(data))
        return false;
    for (size_t i = 0; i < sizeof label; i++)
        checksum = checksum_add(checksum, label[i]);
    for (; *data != '\0'; data++)
        checksum = checksum_add(checksum, (uint32_t)(strchr(alphabet, *data) - alphabet));
    return checksum == 1;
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
