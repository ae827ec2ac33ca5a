/* owned.h - pointers that are freed when they leave their scope. */
#ifndef DFS_APPS_COMMON_OWNED_H
#define DFS_APPS_COMMON_OWNED_H

#include "core/base/mem.h"

#include <string.h>

/* Declares a pointer that is given to dfs_free. It must be initialized. */
#define DFS_OWNED [[gnu::cleanup(dfs_free_owned)]]

static inline void dfs_free_owned(void *address_of_pointer)
{
    void *pointer;

    memcpy(&pointer, address_of_pointer, sizeof pointer);
    dfs_free(pointer);
}

#endif
