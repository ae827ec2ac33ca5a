/* cursor.h - which files of a copy are finished, by their numbers, so that the next run can skip them. Thread-safe. */
#ifndef DFS_APPS_CLI_CURSOR_H
#define DFS_APPS_CLI_CURSOR_H

#include "apps/cli/cli.h"

#include <pthread.h>

#define CURSOR_KEY_BYTES 160

struct cursor {
    pthread_mutex_t mutex;
    char key[CURSOR_KEY_BYTES]; /* names the copy; "": none is in progress */
    bool *is_done;
    size_t count;
};

/* `saved` is a result of cursor_json, or NULL. */
bool cursor_is_of(const json_t *saved, const char *key);
bool cursor_begins_with(const json_t *saved, const char *prefix);
/* Forgets everything, and then takes what `saved` says if it has this key. */
void cursor_reset(struct cursor *cursor, const char *key, size_t count, const json_t *saved);

void cursor_set(struct cursor *cursor, size_t number);
bool cursor_has(struct cursor *cursor, size_t number);

/* A small object. It may omit finished files, which are then copied again. */
json_t *cursor_json(struct cursor *cursor);

#endif
