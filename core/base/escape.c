#include "core/base/escape.h"

#include "core/base/utf8.h"

#include <string.h>

/* U+10FF00 + byte is F4 8F BC+(byte >> 6) 80+(byte & 3F). */
#define ESCAPE_BYTES 4

struct name {
    uint8_t at[DFS_PATH_BYTES_MAX];
    size_t count;
};

size_t dfs_path_character(const uint8_t *at, size_t left)
{
    const bool is_control = at[0] < 0x20 || at[0] == 0x7f;

    return is_control ? 0 : dfs_utf8_length(at, left);
}

/* The byte that is escaped at this place; 0: none. */
static uint8_t escaped_byte(const struct name *name, size_t index)
{
    const uint8_t *at = name->at + index;

    if (dfs_path_character(at, name->count - index) != ESCAPE_BYTES || at[0] != 0xf4 || at[1] != 0x8f || at[2] < 0xbc)
        return 0;
    return (uint8_t)((at[2] & 3u) << 6 | (at[3] & 0x3fu));
}

static bool append(struct name *name, const void *bytes, size_t count)
{
    if (count > sizeof name->at - name->count)
        return false;
    memcpy(name->at + name->count, bytes, count);
    name->count += count;
    return true;
}

/* Also escapes the bytes of escape characters. */
static bool encode(const struct name *local, struct name *ret_stored)
{
    bool fits = true;

    ret_stored->count = 0;
    for (size_t i = 0; i < local->count && fits;) {
        const uint8_t byte = local->at[i];
        const uint8_t escape[ESCAPE_BYTES] = {0xf4, 0x8f, (uint8_t)(0xbc | byte >> 6), (uint8_t)(0x80 | (byte & 0x3f))};
        const size_t length = escaped_byte(local, i) != 0 ? 0 : dfs_path_character(local->at + i, local->count - i);

        fits = length == 0 ? append(ret_stored, escape, sizeof escape) : append(ret_stored, local->at + i, length);
        i += length == 0 ? 1 : length;
    }
    return fits;
}

/* false: encode() does not produce `stored`. */
static bool decode(const struct name *stored, struct name *ret_local)
{
    struct name again;

    ret_local->count = 0;
    for (size_t i = 0; i < stored->count;) {
        const uint8_t byte = escaped_byte(stored, i);

        ret_local->at[ret_local->count++] = byte != 0 ? byte : stored->at[i];
        i += byte != 0 ? ESCAPE_BYTES : 1;
    }
    return encode(ret_local, &again) && again.count == stored->count && memcmp(again.at, stored->at, again.count) == 0;
}

static bool can_be_stored(const struct name *name)
{
    for (size_t i = 0, length; i < name->count; i += length) {
        length = dfs_path_character(name->at + i, name->count - i);
        if (length == 0)
            return false;
    }
    return true;
}

/* So does the encoding of such a name, or both would be shown alike. */
static bool stands_for_itself(struct name name)
{
    for (struct name local = {.count = 0}; can_be_stored(&name); name = local) {
        if (!decode(&name, &local) || local.count == name.count)
            return true;
    }
    return false;
}

bool dfs_path_escape(const char *local, char ret_stored[DFS_PATH_BYTES_MAX + 1])
{
    struct name path = {.count = 0};

    while (*local != '\0') {
        struct name name = {.count = 0};
        struct name encoded;

        if (!append(&name, local, *local == '/' ? 1 : strcspn(local, "/")))
            return false;
        local += name.count;
        if (stands_for_itself(name) ? !append(&path, name.at, name.count)
                                    : !encode(&name, &encoded) || !append(&path, encoded.at, encoded.count))
            return false;
    }
    memcpy(ret_stored, path.at, path.count);
    ret_stored[path.count] = '\0';
    return true;
}

char *dfs_path_unescape(char *path)
{
    for (char *at = path; strchr(at, 0xf4) != NULL;) {
        const size_t count = *at == '/' ? 1 : strcspn(at, "/");
        struct name name = {.count = 0};
        struct name local = {.count = 0};

        if (!append(&name, at, count) || stands_for_itself(name) || !decode(&name, &local)) {
            at += count;
            continue;
        }
        memcpy(at, local.at, local.count);
        memmove(at + local.count, at + count, strlen(at + count) + 1);
        at += local.count;
    }
    return path;
}
