#include "core/auth/json_line.h"

#include "core/base/assert.h"
#include "core/base/mac.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"

#include <string.h>

void dfs_lines_close(struct dfs_lines *lines)
{
    if (lines->text != NULL)
        dfs_wipe(lines->text, lines->room);
    dfs_free(lines->text);
    *lines = (struct dfs_lines){0};
}

void dfs_lines_add(struct dfs_lines *lines, const void *bytes, size_t count)
{
    if (lines->room - lines->count < count) {
        const size_t room = (lines->count + count) * 2;
        char *text = dfs_alloc(room);

        /* no realloc, because that may leave a copy of a secret in freed memory */
        if (lines->text != NULL) {
            memcpy(text, lines->text, lines->count);
            dfs_wipe(lines->text, lines->room);
            dfs_free(lines->text);
        }
        lines->text = text;
        lines->room = room;
    }
    if (count > 0)
        memcpy(lines->text + lines->count, bytes, count);
    lines->count += count;
}

static int add_piece(const char *bytes, size_t count, void *lines)
{
    dfs_lines_add(lines, bytes, count);
    return 0;
}

void dfs_lines_add_object(struct dfs_lines *lines, json_t *take_object)
{
    DFS_ASSERT(json_is_object(take_object));
    const int result = json_dump_callback(take_object, add_piece, lines, JSON_COMPACT);

    DFS_ASSERT(result == 0);
    dfs_lines_add(lines, "\n", 1);
    json_decref(take_object);
}

json_t *dfs_lines_parse(const char **at, const char *end)
{
    const char *begin = *at;

    DFS_ASSERT(begin <= end);
    if (begin == end || *begin != '{')
        return nullptr;
    const char *stop = memchr(begin, '\n', (size_t)(end - begin));

    if (stop == nullptr || memchr(begin, '\0', (size_t)(stop - begin)) != nullptr)
        return nullptr;
    *at = stop + 1;
    /* As integers, the numbers above 2^63 that earlier releases could write would make the line unreadable. */
    return json_loadb(begin, (size_t)(stop - begin), JSON_DECODE_INT_AS_REAL, nullptr);
}

json_t *dfs_line_number(uint64_t value)
{
    return json_integer((json_int_t)dfs_min(value, INT64_MAX));
}

const char *dfs_line_get_text(const json_t *line, const char *key)
{
    return json_string_value(json_object_get(line, key));
}

uint64_t dfs_line_get_number(const json_t *line, const char *key)
{
    const double value = json_real_value(json_object_get(line, key));

    if (value < 0)
        return 0;
    if (value >= 0x1p63)
        return INT64_MAX;
    return (uint64_t)value;
}

bool dfs_line_get_bool(const json_t *line, const char *key)
{
    return json_is_true(json_object_get(line, key));
}
