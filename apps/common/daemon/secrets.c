#include "apps/common/daemon/secrets.h"

#include "apps/common/os/file.h"
#include "core/base/hex.h"
#include "core/base/mem.h"

#include <string.h>

#define ROOT_FILE_BYTES_MAX 256

/* Reading ----------------------------------------------------------------------------------------------------------- */

static bool key_read(const char *text, size_t count, struct dfs_key *ret_key)
{
    return count == 2 * sizeof ret_key->bytes && dfs_hex_decode(text, sizeof ret_key->bytes, ret_key->bytes);
}

bool dfs_data_secret_number_read(const char *text, size_t count, uint32_t *ret_number)
{
    uint32_t number = 0;

    for (size_t i = 0; i < count; i++) {
        if (text[i] < '0' || text[i] > '9')
            return false;
        number = 10 * number + (uint32_t)(text[i] - '0');
        if (number > DFS_DATA_SECRET_MAX)
            return false;
    }
    *ret_number = number;
    return number > 0;
}

static bool is_blank(char c)
{
    return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

static size_t trimmed(const char *text, size_t count)
{
    while (count > 0 && is_blank(text[count - 1]))
        count--;
    return count;
}

/* The root secret --------------------------------------------------------------------------------------------------- */

enum dfs_status dfs_root_secret_read(const char *file, struct dfs_key *ret_key, struct dfs_why *ret_why)
{
    struct dfs_key key = {{0}};
    char *bytes = NULL;
    size_t count = 0;
    bool good;

    if (dfs_file_read(file, ROOT_FILE_BYTES_MAX, &bytes, &count, ret_why) != DFS_OK)
        return DFS_BAD_CONFIG;
    good = key_read(bytes, trimmed(bytes, count), &key);
    dfs_wipe(bytes, count);
    dfs_free(bytes);
    if (good)
        *ret_key = key;
    else
        dfs_why_set(ret_why, "%s: expected 64 hexadecimal digits; generate them with: openssl rand -hex 32", file);
    dfs_wipe(&key, sizeof key);
    return good ? DFS_OK : DFS_BAD_CONFIG;
}

/* Data secrets ------------------------------------------------------------------------------------------------------ */

struct reader {
    struct dfs_data_secrets *secrets;
    uint32_t lines[DFS_DATA_SECRET_MAX + 1]; /* by number; 0: not read yet */
    uint32_t line;
    struct dfs_why why; /* what is wrong with this line */
};

static bool refuse_twice(struct reader *reader, const struct dfs_data_secret *secret, bool is_lost)
{
    if (reader->lines[secret->number] != 0) {
        dfs_why_set(&reader->why,
                    "secret number %u is already used on line %u; give a new secret a higher number than all others. "
                    "If you have recovered a lost secret, remove the line that marks it \"" DFS_SECRET_LOST "\"",
                    secret->number, reader->lines[secret->number]);
        return true;
    }
    for (uint32_t i = 0; i < reader->secrets->count && !is_lost; i++) {
        const struct dfs_data_secret *other = &reader->secrets->list[i];

        if (memcmp(&other->key, &secret->key, sizeof secret->key) == 0) {
            dfs_why_set(&reader->why,
                        "duplicates the secret on line %u; remove this line, and generate a new secret with: "
                        "dfs cluster secret",
                        reader->lines[other->number]);
            return true;
        }
    }
    return false;
}

/* false: reader->why says what is wrong. */
static bool line_read(struct reader *reader, const char *line, size_t count)
{
    struct dfs_data_secrets *secrets = reader->secrets;
    struct dfs_data_secret secret = {.number = 0};
    size_t number_bytes = 0;
    size_t at;
    bool good = false;

    while (number_bytes < count && !is_blank(line[number_bytes]))
        number_bytes++;
    for (at = number_bytes; at < count && is_blank(line[at]); at++) {
        /* skip blanks */
    }
    const bool is_lost = count - at == strlen(DFS_SECRET_LOST) && memcmp(line + at, DFS_SECRET_LOST, count - at) == 0;

    if (!is_lost && !key_read(line + at, count - at, &secret.key))
        dfs_why_set(
            &reader->why,
            "expected a number, a space and 64 hexadecimal digits; generate such a line with: dfs cluster secret");
    else if (!dfs_data_secret_number_read(line, number_bytes, &secret.number))
        dfs_why_set(&reader->why, "the number of a secret must be an integer from 1 to %d", DFS_DATA_SECRET_MAX);
    else if (secrets->count + secrets->lost_count == DFS_DATA_SECRETS_MAX)
        dfs_why_set(&reader->why,
                    "too many secrets: the limit is %d; remove one that no file uses (dfs-meta refuses to start if a "
                    "file still needs it)",
                    DFS_DATA_SECRETS_MAX);
    else
        good = !refuse_twice(reader, &secret, is_lost);
    if (good) {
        reader->lines[secret.number] = reader->line;
        if (is_lost)
            secrets->lost[secrets->lost_count++] = secret.number;
        else
            secrets->list[secrets->count++] = secret;
    }
    dfs_wipe(&secret, sizeof secret);
    return good;
}

enum dfs_status dfs_data_secrets_read(const char *file, struct dfs_data_secrets *ret_secrets, struct dfs_why *ret_why)
{
    struct reader reader = {.secrets = ret_secrets};
    char *bytes = NULL;
    size_t count = 0;
    bool good;
    enum dfs_status status = dfs_file_read(file, DFS_SECRETS_FILE_BYTES_MAX, &bytes, &count, ret_why);

    memset(ret_secrets, 0, sizeof *ret_secrets);
    if (status != DFS_OK)
        return status == DFS_NOT_FOUND ? DFS_OK : DFS_BAD_CONFIG;
    good = strlen(bytes) == count;
    if (!good)
        dfs_why_set(&reader.why, "the file is corrupt (it contains a NUL byte); restore it from a backup");
    for (size_t at = 0, next; good && at < count; at = next) {
        const char *end = memchr(bytes + at, '\n', count - at);

        next = end != NULL ? (size_t)(end - bytes) + 1 : count;
        reader.line++;
        while (at < next && is_blank(bytes[at]))
            at++;
        if (at < next && bytes[at] != '#')
            good = line_read(&reader, bytes + at, trimmed(bytes + at, next - at));
    }
    dfs_wipe(bytes, count);
    dfs_free(bytes);
    if (good)
        return DFS_OK;
    dfs_why_set(ret_why, "%.200s:%u: %s", file, reader.line > 0 ? reader.line : 1, reader.why.text);
    dfs_wipe(ret_secrets, sizeof *ret_secrets);
    return DFS_BAD_CONFIG;
}

uint32_t dfs_data_secrets_next(const struct dfs_data_secrets *secrets)
{
    uint32_t highest = 1;

    for (uint32_t i = 0; i < secrets->count; i++)
        highest = secrets->list[i].number > highest ? secrets->list[i].number : highest;
    for (uint32_t i = 0; i < secrets->lost_count; i++)
        highest = secrets->lost[i] > highest ? secrets->lost[i] : highest;
    return highest < DFS_DATA_SECRET_MAX && secrets->count + secrets->lost_count < DFS_DATA_SECRETS_MAX ? highest + 1
                                                                                                        : 0;
}

/* Returns NULL, or why it cannot be added. */
static const char *add_if_new(struct dfs_data_secrets *secrets, const struct dfs_data_secret *secret)
{
    for (uint32_t i = 0; i < secrets->count; i++)
        if (secrets->list[i].number == secret->number)
            return memcmp(&secrets->list[i].key, &secret->key, sizeof secret->key) == 0
                       ? NULL
                       : "differs from the one in use; restore that line";
    for (uint32_t i = 0; i < secrets->lost_count; i++)
        if (secrets->lost[i] == secret->number)
            return "was declared lost; restart the server to use it again";
    if (secrets->count + secrets->lost_count >= DFS_DATA_SECRETS_MAX)
        return "exceeds the limit, because removed secrets stay loaded; restart the server";
    secrets->list[secrets->count++] = *secret;
    return NULL;
}

enum dfs_status dfs_data_secrets_extend(const char *file, struct dfs_data_secrets *secrets, struct dfs_why *ret_why)
{
    struct dfs_data_secrets merged = *secrets;
    struct dfs_data_secrets found;
    enum dfs_status status = dfs_data_secrets_read(file, &found, ret_why);

    for (uint32_t i = 0; status == DFS_OK && i < found.count; i++) {
        const char *objection = add_if_new(&merged, &found.list[i]);

        if (objection != NULL) {
            dfs_why_set(ret_why, "%.300s: data secret %u %s", file, (unsigned)found.list[i].number, objection);
            status = DFS_BAD_CONFIG;
        }
    }
    if (status == DFS_OK)
        *secrets = merged;
    dfs_wipe(&merged, sizeof merged);
    dfs_wipe(&found, sizeof found);
    return status;
}
