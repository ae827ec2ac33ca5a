#include "core/files/state/losses.h"

#include "core/base/assert.h"
#include "core/base/mem.h"

#include <string.h>

static bool contains(const char *directory, const char *path)
{
    const size_t bytes = strlen(directory);

    return bytes == 0 || (strncmp(path, directory, bytes) == 0 && (path[bytes] == '\0' || path[bytes] == '/'));
}

static void widen(char *directory, const char *path)
{
    while (!contains(directory, path)) {
        char *slash = strrchr(directory, '/');

        *(slash != NULL ? slash : directory) = '\0';
    }
}

void dfs_files_losses_add(struct files_losses *losses, const char *directory)
{
    const size_t bytes = strlen(directory) + 1;

    for (uint32_t i = 0; i < losses->count; i++) {
        if (strcmp(losses->paths[i], directory) == 0)
            return;
    }
    if (losses->count < FILES_LOSSES_MAX)
        losses->paths[losses->count++] = memcpy(dfs_alloc(bytes), directory, bytes);
    else if (losses->overflow == NULL)
        losses->overflow = memcpy(dfs_alloc(bytes), directory, bytes);
    else
        widen(losses->overflow, directory);
}

void dfs_files_losses_assume(struct files_losses *losses, const char *directory)
{
    const size_t bytes = strlen(directory) + 1;

    DFS_ASSERT(!dfs_files_losses_exist(losses));
    losses->overflow = memcpy(dfs_alloc(bytes), directory, bytes);
}

bool dfs_files_losses_settle(struct files_losses *losses, const char *directory)
{
    const uint32_t before = losses->count;

    losses->count = 0;
    for (uint32_t i = 0; i < before; i++) {
        if (contains(directory, losses->paths[i]))
            dfs_free(losses->paths[i]);
        else
            losses->paths[losses->count++] = losses->paths[i];
    }
    if (losses->overflow != NULL && contains(directory, losses->overflow)) {
        dfs_free(losses->overflow);
        losses->overflow = NULL;
        return true;
    }
    return losses->count < before || (losses->overflow != NULL && contains(losses->overflow, directory));
}
