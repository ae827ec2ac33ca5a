#include "core/s3/format/names.h"

#include "core/base/escape.h"
#include "core/s3/format/controls.h"
#include "core/wire/object_version.h"

#include <stdio.h>
#include <string.h>

#define BUCKET_BYTES_MIN 3
#define BUCKET_BYTES_MAX 63
#define DOTS_OF_AN_ADDRESS 3

bool s3_bucket_name_is_valid(const char *name)
{
    const size_t count = strlen(name);
    size_t dots = 0;

    if (count < BUCKET_BYTES_MIN || count > BUCKET_BYTES_MAX ||
        strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789.-") != count || strchr(".-", name[0]) != NULL ||
        strchr(".-", name[count - 1]) != NULL || strstr(name, "..") != NULL || strstr(name, ".-") != NULL ||
        strstr(name, "-.") != NULL)
        return false;
    for (size_t i = 0; i < count; i++)
        dots += name[i] == '.';
    return dots != DOTS_OF_AN_ADDRESS || strspn(name, "0123456789.") != count;
}

static bool has_valid_characters(const char *text)
{
    for (size_t left = strlen(text), length; left > 0; left -= length, text += length) {
        if ((length = dfs_path_character((const uint8_t *)text, left)) == 0)
            return false;
    }
    return true;
}

/* A leading dot is excluded because the root may be the top of the cluster, which has /.s3. */
bool s3_bucket_name_is_usable(const char *name)
{
    return name[0] != '\0' && name[0] != '.' && strchr(name, '/') == NULL && has_valid_characters(name);
}

static bool is_component(const char *at, size_t count)
{
    const bool is_dots = count <= 2 && strspn(at, ".") >= count;

    return !is_dots && (count != strlen(".snapshots") || !s3_starts_with(at, ".snapshots")) &&
           (count != strlen(DFS_HISTORY_NAME) || !s3_starts_with(at, DFS_HISTORY_NAME));
}

bool s3_prefix_is_possible(const char *prefix)
{
    for (const char *at = prefix, *slash; (slash = strchr(at, '/')) != NULL; at = slash + 1) {
        if (!is_component(at, (size_t)(slash - at)))
            return false;
    }
    return has_valid_characters(prefix);
}

const char *s3_key_trim(const char *key)
{
    const char *rest = key + strspn(key, "/");

    return rest[0] != '\0' ? rest : key;
}

struct s3_error s3_key_check(const char *key)
{
    const char *slash = strrchr(key, '/');
    const char *last = slash != NULL ? slash + 1 : key;

    if (!has_valid_characters(key))
        return s3_error(S3_INVALID_ARGUMENT, "A key must be UTF-8.");
    if (!s3_prefix_is_possible(key) || ((slash == NULL || *last != '\0') && !is_component(last, strlen(last))))
        return s3_error(S3_INVALID_ARGUMENT,
                        "A key is a path, so none of its components may be empty, '.', '..', '.snapshots' "
                        "or '" DFS_HISTORY_NAME "'.");
    return S3_FINE;
}

static struct s3_error place_of_stored(const char *root, const char *bucket, const char *key,
                                       struct s3_place *ret_place)
{
    const size_t key_bytes = strlen(key);
    const struct s3_error error = key_bytes > 0 ? s3_key_check(key) : S3_FINE;

    if (!s3_bucket_name_is_usable(bucket))
        return s3_error(S3_INVALID_BUCKET_NAME, NULL);
    if (error.code != S3_OK)
        return error;
    ret_place->is_directory = key_bytes > 0 && key[key_bytes - 1] == '/';
    ret_place->bucket_bytes = strlen(root) + (root[0] != '\0') + strlen(bucket);
    const size_t count = ret_place->bucket_bytes + (key_bytes > 0) + key_bytes;

    if (count > DFS_PATH_BYTES_MAX)
        return s3_error(S3_KEY_TOO_LONG, NULL);
    (void)snprintf(ret_place->path, sizeof ret_place->path, "%s%s%s/%s", root, root[0] != '\0' ? "/" : "", bucket, key);
    ret_place->path[count - ret_place->is_directory] = '\0';
    return S3_FINE;
}

struct s3_error s3_place_of(const char *root, const char *bucket, const char *key, struct s3_place *ret_place)
{
    struct s3_text stored = {0};
    const struct s3_error error = place_of_stored(root, bucket, s3_key_escape(&stored, key), ret_place);

    s3_text_close(&stored);
    return error;
}

const char *s3_place_key(const struct s3_place *place)
{
    return place->path + place->bucket_bytes + 1;
}

void s3_place_bucket(const struct s3_place *place, bool has_slash, char ret_path[S3_PATH_BYTES])
{
    memcpy(ret_path, place->path, place->bucket_bytes);
    strcpy(ret_path + place->bucket_bytes, has_slash ? "/" : "");
}
