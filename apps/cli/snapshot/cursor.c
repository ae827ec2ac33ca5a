#include "apps/cli/snapshot/cursor.h"

#include "core/base/mem.h"

#include <stdio.h>
#include <string.h>

#define RANGES_MAX 1000

bool cursor_is_of(const json_t *saved, const char *key)
{
    const char *saved_key = json_string_value(json_object_get(saved, "copy"));

    return saved_key != NULL && strcmp(saved_key, key) == 0;
}

bool cursor_begins_with(const json_t *saved, const char *prefix)
{
    const char *saved_key = json_string_value(json_object_get(saved, "copy"));

    return saved_key != NULL && strncmp(saved_key, prefix, strlen(prefix)) == 0;
}

void cursor_reset(struct cursor *cursor, const char *key, size_t count, const json_t *saved)
{
    const json_t *ranges = cursor_is_of(saved, key) ? json_object_get(saved, "done") : NULL;

    (void)pthread_mutex_lock(&cursor->mutex);
    (void)snprintf(cursor->key, sizeof cursor->key, "%s", key);
    dfs_free(cursor->is_done);
    cursor->is_done = count > 0 ? dfs_alloc_zero_array(count, sizeof(bool)) : NULL;
    cursor->count = count;
    for (size_t i = 0; i < json_array_size(ranges); i++) {
        const json_t *range = json_array_get(ranges, i);
        const size_t end = (size_t)json_integer_value(json_array_get(range, 1));

        for (size_t at = (size_t)json_integer_value(json_array_get(range, 0)); at < end && at < count; at++)
            cursor->is_done[at] = true;
    }
    (void)pthread_mutex_unlock(&cursor->mutex);
}

void cursor_set(struct cursor *cursor, size_t number)
{
    (void)pthread_mutex_lock(&cursor->mutex);
    cursor->is_done[number] = true;
    (void)pthread_mutex_unlock(&cursor->mutex);
}

bool cursor_has(struct cursor *cursor, size_t number)
{
    (void)pthread_mutex_lock(&cursor->mutex);
    const bool is_done = cursor->is_done[number];

    (void)pthread_mutex_unlock(&cursor->mutex);
    return is_done;
}

json_t *cursor_json(struct cursor *cursor)
{
    json_t *ranges = json_array();

    (void)pthread_mutex_lock(&cursor->mutex);
    for (size_t at = 0; at < cursor->count && json_array_size(ranges) < RANGES_MAX; at++) {
        const size_t from = at;

        while (at < cursor->count && cursor->is_done[at])
            at++;
        if (at > from)
            (void)json_array_append_new(ranges, json_pack("[I, I]", (json_int_t)from, (json_int_t)at));
    }
    json_t *object = json_pack("{s:s, s:o}", "copy", cursor->key, "done", ranges);

    (void)pthread_mutex_unlock(&cursor->mutex);
    return object;
}
