/*
 * mem.h - allocation that never returns NULL.
 *
 * If memory runs out, the process ends. Named limits bound the memory of each machine, so a failed allocation means
 * that the host is smaller than its configuration says. No caller checks for NULL.
 *
 * The compiler knows the size of each allocation, so _FORTIFY_SOURCE checks the copies into it.
 */
#ifndef DFS_CORE_BASE_MEM_H
#define DFS_CORE_BASE_MEM_H

#include <stddef.h>

/* dfs_alloc leaves the bytes undefined, dfs_alloc_zero zeroes them. Never NULL, not even for 0 bytes. */
[[gnu::malloc, gnu::returns_nonnull, gnu::alloc_size(1)]] void *dfs_alloc(size_t bytes);
[[gnu::malloc, gnu::returns_nonnull, gnu::alloc_size(1)]] void *dfs_alloc_zero(size_t bytes);

/* Zeroed room for `count` elements of `size` bytes. Ends the process if the product overflows. */
[[gnu::malloc, gnu::returns_nonnull, gnu::alloc_size(1, 2)]] void *dfs_alloc_zero_array(size_t count, size_t size);

/* `alignment` is a power of two, `bytes` a multiple of it. */
[[gnu::malloc, gnu::returns_nonnull, gnu::alloc_size(2)]] void *dfs_alloc_aligned(size_t alignment, size_t bytes);

/* Resizes `array` (or NULL) to `count` elements of `size` bytes; new ones are undefined. The old pointer is invalid
 * then. */
[[nodiscard, gnu::returns_nonnull, gnu::alloc_size(2, 3)]] void *dfs_realloc_array(void *array, size_t count,
                                                                                   size_t size);

/* Makes room for one more element in an array of `count` that only this function has allocated (NULL at first). The
 * capacity doubles, and follows from `count`. */
[[nodiscard]] void *dfs_grow_array(void *array, size_t count, size_t size);

/* Frees memory of any function above; NULL is fine. */
void dfs_free(void *memory);

#endif
