#include "core/base/mem.h"

#include "core/base/assert.h"

#include <stdckdint.h>
#include <stdlib.h>

static size_t at_least_one(size_t bytes)
{
    return bytes > 0 ? bytes : 1;
}

static size_t product(size_t count, size_t size)
{
    size_t bytes;
    const bool overflows = ckd_mul(&bytes, count, size);

    DFS_ASSERT(!overflows);
    return bytes;
}

void *dfs_alloc(size_t bytes)
{
    void *memory = malloc(at_least_one(bytes));

    DFS_ASSERT(memory != NULL);
    return memory;
}

void *dfs_alloc_zero(size_t bytes)
{
    void *memory = calloc(1, at_least_one(bytes));

    DFS_ASSERT(memory != NULL);
    return memory;
}

void *dfs_alloc_zero_array(size_t count, size_t size)
{
    return dfs_alloc_zero(product(count, size));
}

void *dfs_alloc_aligned(size_t alignment, size_t bytes)
{
    void *memory;

    DFS_ASSERT(alignment > 0 && (alignment & (alignment - 1)) == 0 && bytes % alignment == 0);
    memory = aligned_alloc(alignment, bytes > 0 ? bytes : alignment);
    DFS_ASSERT(memory != NULL);
    return memory;
}

void *dfs_realloc_array(void *array, size_t count, size_t size)
{
    void *memory = realloc(array, at_least_one(product(count, size)));

    DFS_ASSERT(memory != NULL);
    return memory;
}

void dfs_free(void *memory)
{
    free(memory);
}

void *dfs_grow_array(void *array, size_t count, size_t size)
{
    return (count & (count - 1)) != 0 ? array : dfs_realloc_array(array, count == 0 ? 1 : 2 * count, size);
}
