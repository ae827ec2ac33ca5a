/*
 * state.h - the container in which a mount process passes its state to its successor.
 *
 * It is a sequence of fields: a name, a NUL, a 64-bit length, the value and another NUL. Numbers have 64 bits in the
 * host's byte order. Readers ignore unknown fields.
 */
#ifndef DFS_APPS_MOUNT_REPLACE_STATE_H
#define DFS_APPS_MOUNT_REPLACE_STATE_H

#include <stddef.h>
#include <stdint.h>

struct mount_state_writer {
    int fd;
    int error; /* of the first write that failed */
};

void mount_state_put(struct mount_state_writer *out, const char *name, const void *value, size_t bytes);
void mount_state_put_text(struct mount_state_writer *out, const char *name, const char *text); /* NULL counts as "" */
void mount_state_put_number(struct mount_state_writer *out, const char *name, uint64_t number);

struct mount_state {
    char *bytes;
    size_t count;
    const char *invalid; /* the first requested field that was missing or malformed */
};

/* Maps the file, whose content may be arbitrary. If that fails, the state has no fields. */
void mount_state_open(struct mount_state *state, int take_fd);
void mount_state_close(struct mount_state *state);

bool mount_state_has(const struct mount_state *state, const char *name);

/* After setting `invalid`, these yield an empty value or 0. Values are unaligned, and valid until the close. */
const char *mount_state_get(struct mount_state *state, const char *name, size_t *ret_bytes);
const char *mount_state_text(struct mount_state *state, const char *name);
void mount_state_copy(struct mount_state *state, const char *name, char *ret_text, size_t capacity);
uint64_t mount_state_number(struct mount_state *state, const char *name);

/* Sets `invalid` unless `is_valid`, which it returns. */
bool mount_state_require(struct mount_state *state, const char *name, bool is_valid);

#endif
