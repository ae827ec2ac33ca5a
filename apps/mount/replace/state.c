#include "apps/mount/replace/state.h"

#include "apps/common/os/file.h"

#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

static void append(struct mount_state_writer *out, const void *bytes, size_t count)
{
    if (out->error == 0 && count > 0)
        out->error = dfs_file_write_all(out->fd, bytes, count);
}

void mount_state_put(struct mount_state_writer *out, const char *name, const void *value, size_t bytes)
{
    const uint64_t length = bytes;

    append(out, name, strlen(name) + 1);
    append(out, &length, sizeof length);
    append(out, value, bytes);
    append(out, "", 1);
}

void mount_state_put_text(struct mount_state_writer *out, const char *name, const char *text)
{
    mount_state_put(out, name, text, text != NULL ? strlen(text) : 0);
}

void mount_state_put_number(struct mount_state_writer *out, const char *name, uint64_t number)
{
    mount_state_put(out, name, &number, sizeof number);
}

void mount_state_open(struct mount_state *state, int fd)
{
    struct stat facts = {0};
    void *bytes =
        fstat(fd, &facts) == 0 ? mmap(NULL, (size_t)facts.st_size, PROT_READ, MAP_PRIVATE, fd, 0) : MAP_FAILED;

    *state = (struct mount_state){0};
    if (bytes != MAP_FAILED)
        *state = (struct mount_state){.bytes = bytes, .count = (size_t)facts.st_size};
    (void)close(fd);
}

void mount_state_close(struct mount_state *state)
{
    if (state->bytes != NULL)
        (void)munmap(state->bytes, state->count);
    *state = (struct mount_state){0};
}

bool mount_state_require(struct mount_state *state, const char *name, bool is_valid)
{
    if (!is_valid && state->invalid == NULL)
        state->invalid = name;
    return is_valid;
}

const char *mount_state_get(struct mount_state *state, const char *name, size_t *ret_bytes)
{
    for (size_t at = 0; at < state->count;) {
        const char *field = state->bytes + at;
        uint64_t length;

        at += strnlen(field, state->count - at) + 1 + sizeof length;
        if (at >= state->count)
            break;
        memcpy(&length, state->bytes + at - sizeof length, sizeof length);
        if (length >= state->count - at || state->bytes[at + length] != '\0')
            break;
        if (strcmp(field, name) == 0) {
            *ret_bytes = (size_t)length;
            return state->bytes + at;
        }
        at += (size_t)length + 1;
    }
    (void)mount_state_require(state, name, false);
    *ret_bytes = 0;
    return "";
}

bool mount_state_has(const struct mount_state *state, const char *name)
{
    struct mount_state probe = {.bytes = state->bytes, .count = state->count};
    size_t bytes;

    (void)mount_state_get(&probe, name, &bytes);
    return probe.invalid == NULL;
}

const char *mount_state_text(struct mount_state *state, const char *name)
{
    size_t bytes;

    return mount_state_get(state, name, &bytes);
}

void mount_state_copy(struct mount_state *state, const char *name, char *ret_text, size_t capacity)
{
    size_t bytes;
    const char *text = mount_state_get(state, name, &bytes);

    ret_text[0] = '\0';
    if (mount_state_require(state, name, bytes < capacity))
        memcpy(ret_text, text, bytes + 1);
}

uint64_t mount_state_number(struct mount_state *state, const char *name)
{
    uint64_t number = 0;
    size_t bytes;
    const char *value = mount_state_get(state, name, &bytes);

    if (mount_state_require(state, name, bytes == sizeof number))
        memcpy(&number, value, sizeof number);
    return number;
}
