#include "sim/job/heap.h"

#include "core/base/assert.h"
#include "core/base/list.h"
#include "core/base/mem.h"
#include "net_sim/pool.h"
#include "sim/job/symbols.h"

#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define GUARD_BYTES 32
/* Only the start of an allocation is filled. Larger ones mostly hold file data, which has checksums. */
#define FILL_BYTES 2048
/* Freed memory is not reused until this many further allocations were freed. Large buffers are reused at once, which
 * keeps them in the processor's cache. */
#define QUARANTINE_SLOTS 256
#define QUARANTINE_BYTES_MAX 8192
/* Limits the overhead in clusters with millions of blocks. Further allocations are not checked. */
#define ALLOCATIONS_MAX 50000

struct allocation {
    struct dfs_list link; /* unlinked: freed */
    size_t count;
    const void *caller;
    uint8_t pool_class;
    uintptr_t tag;                        /* the complement of the address of `bytes` */
    alignas(max_align_t) uint8_t bytes[]; /* followed by the guard */
};

static_assert(offsetof(struct allocation, bytes) == offsetof(struct allocation, tag) + sizeof(uintptr_t));

static struct {
    bool is_on;
    uint8_t pattern[FILL_BYTES];
    struct sim_pool pool; /* of small allocations, for which it is much faster than malloc */
    size_t count;
    struct dfs_list live;
    struct allocation *quarantine[QUARANTINE_SLOTS];
    size_t frees;
} heap;

typeof(dfs_alloc) __real_dfs_alloc, __wrap_dfs_alloc, __real_dfs_alloc_zero, __wrap_dfs_alloc_zero;
typeof(dfs_alloc_zero_array) __real_dfs_alloc_zero_array, __wrap_dfs_alloc_zero_array;
typeof(dfs_realloc_array) __real_dfs_realloc_array, __wrap_dfs_realloc_array;
typeof(dfs_free) __real_dfs_free, __wrap_dfs_free;

[[noreturn]] static void fail(const struct allocation *allocation, const char *error)
{
    char name[SIM_SYMBOL_BYTES];
    char text[SIM_SYMBOL_BYTES + 128];

    sim_symbol_name(allocation->caller, name);
    (void)snprintf(text, sizeof text, "%s: %zu bytes allocated by %s", error, allocation->count, name);
    dfs_panic(__FILE__, __LINE__, __func__, text);
}

static size_t filled_bytes(size_t count)
{
    return count < FILL_BYTES ? count : FILL_BYTES;
}

/* Absurd sizes are left to the real functions, which reject them. */
static bool is_checked(size_t count, size_t size)
{
    return heap.is_on && heap.count < ALLOCATIONS_MAX && count <= INT32_MAX && size <= INT32_MAX;
}

/* Unchecked memory comes from malloc, which keeps its size in the word before it. No size is as large as a tag. */
static struct allocation *find(void *memory)
{
    uintptr_t tag;

    if (!heap.is_on || memory == NULL)
        return NULL;
    memcpy(&tag, (uint8_t *)memory - sizeof tag, sizeof tag);
    return tag == ~(uintptr_t)memory ? dfs_container_of(memory, struct allocation, bytes) : NULL;
}

static void *allocate(size_t count, bool is_zeroed, const void *caller)
{
    const size_t total = sizeof(struct allocation) + count + GUARD_BYTES;
    uint8_t pool_class = SIM_POOL_BEYOND;
    struct allocation *allocation;

    if (sim_pool_class(total) >= SIM_POOL_SMALL) {
        allocation = is_zeroed ? __real_dfs_alloc_zero(total) : __real_dfs_alloc(total);
    } else {
        allocation = sim_pool_take(&heap.pool, total, &pool_class);
        if (is_zeroed)
            memset(allocation->bytes, 0, count);
    }
    *allocation = (struct allocation){
        .count = count, .caller = caller, .pool_class = pool_class, .tag = ~(uintptr_t)allocation->bytes};
    if (!is_zeroed)
        memcpy(allocation->bytes, heap.pattern, filled_bytes(count));
    memcpy(allocation->bytes + count, heap.pattern, GUARD_BYTES);
    dfs_list_push(&heap.live, &allocation->link);
    heap.count++;
    return allocation->bytes;
}

static void release(struct allocation *allocation)
{
    if (allocation == NULL)
        return;
    if (allocation->count <= QUARANTINE_BYTES_MAX &&
        memcmp(allocation->bytes, heap.pattern, filled_bytes(allocation->count)) != 0)
        fail(allocation, "write after free");
    allocation->tag = 0;
    heap.count--;
    if (allocation->pool_class == SIM_POOL_BEYOND)
        __real_dfs_free(allocation);
    else
        sim_pool_give(&heap.pool, allocation, allocation->pool_class);
}

void __wrap_dfs_free(void *memory)
{
    struct allocation *allocation = find(memory);

    if (allocation == NULL) {
        __real_dfs_free(memory);
        return;
    }
    if (!dfs_list_linked(&allocation->link))
        fail(allocation, "double free");
    if (memcmp(allocation->bytes + allocation->count, heap.pattern, GUARD_BYTES) != 0)
        fail(allocation, "buffer overflow");
    dfs_list_remove(&allocation->link);
    memcpy(allocation->bytes, heap.pattern, filled_bytes(allocation->count));
    if (allocation->count > QUARANTINE_BYTES_MAX) {
        release(allocation);
        return;
    }
    struct allocation **slot = &heap.quarantine[heap.frees++ % QUARANTINE_SLOTS];

    release(*slot);
    *slot = allocation;
}

void *__wrap_dfs_alloc(size_t bytes)
{
    return is_checked(bytes, 1) ? allocate(bytes, false, __builtin_return_address(0)) : __real_dfs_alloc(bytes);
}

void *__wrap_dfs_alloc_zero(size_t bytes)
{
    return is_checked(bytes, 1) ? allocate(bytes, true, __builtin_return_address(0)) : __real_dfs_alloc_zero(bytes);
}

void *__wrap_dfs_alloc_zero_array(size_t count, size_t size)
{
    return is_checked(count, size) ? allocate(count * size, true, __builtin_return_address(0))
                                   : __real_dfs_alloc_zero_array(count, size);
}

/* A small array always moves, which exposes stale pointers into it. A large one is no longer checked, because copying
 * it for each new element would take quadratic time. */
void *__wrap_dfs_realloc_array(void *array, size_t count, size_t size)
{
    const struct allocation *old = find(array);

    if (array != NULL && old == NULL)
        return __real_dfs_realloc_array(array, count, size);
    void *moved = is_checked(count, size) && (old == NULL || old->count <= QUARANTINE_BYTES_MAX)
                      ? allocate(count * size, false, __builtin_return_address(0))
                      : __real_dfs_realloc_array(NULL, count, size);

    if (old != NULL) {
        memcpy(moved, array, old->count < count * size ? old->count : count * size);
        __wrap_dfs_free(array);
    }
    return moved;
}

void sim_heap_begin(void)
{
    DFS_ASSERT(!heap.is_on);
    if (dlsym(RTLD_DEFAULT, "__asan_init") != NULL)
        return;
    /* Determinism tests set this variable to vary the content of new memory. Neither pattern is a valid pointer. */
    memset(heap.pattern, getenv("MALLOC_PERTURB_") == NULL ? 0xA5 : 0x5A, sizeof heap.pattern);
    if (heap.pool.slab_bytes == 0) /* it is never closed, because a failed run may still use what it has leaked */
        sim_pool_init(&heap.pool);
    heap.count = 0;
    dfs_list_init(&heap.live);
    heap.is_on = true;
}

void sim_heap_end(bool checks_leaks)
{
    if (!heap.is_on)
        return;
    for (size_t i = 0; i < QUARANTINE_SLOTS; i++) {
        release(heap.quarantine[i]);
        heap.quarantine[i] = NULL;
    }
    if (checks_leaks && !dfs_list_empty(&heap.live))
        fail(dfs_container_of(heap.live.next, struct allocation, link), "memory leak");
    heap.is_on = false;
}
