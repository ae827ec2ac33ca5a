#include "core/meta/state/paths.h"

#include "core/base/assert.h"
#include "core/base/hash.h"

#include <string.h>

#define HEAD_BYTES offsetof(struct meta_path, text)
#define SMALL_BYTES 40 /* of the first class */
#define SMALL_STEP 8
#define LARGE_STEP 32
#define LAST_SMALL_BYTES (SMALL_BYTES + SMALL_STEP * (META_PATHS_SMALL - 1))

static_assert(offsetof(struct meta_path, text) == 35,
              "the size of struct meta_path has changed; update the documented memory use");
static_assert(LAST_SMALL_BYTES + LARGE_STEP * (META_PATHS_CLASSES - META_PATHS_SMALL) >=
                  offsetof(struct meta_path, text) + DFS_PATH_BYTES_MAX,
              "the largest allocation size class must be able to hold the longest file name");
static_assert(META_PATHS_CLASSES <= UINT32_MAX >> META_PATH_CLASS_SHIFT,
              "the index of every allocation size class must fit in the upper bits of a 32-bit path number");

#define PLACE_MASK ((UINT32_C(1) << META_PATH_CLASS_SHIFT) - 1)

/* Of each class, for uploads that are open and for folders around new files. */
#define RESERVE (UINT32_C(1) << 20)

static uint32_t class_of(size_t text_bytes)
{
    const size_t bytes = HEAD_BYTES + text_bytes;

    if (bytes <= SMALL_BYTES)
        return 0;
    if (bytes <= LAST_SMALL_BYTES)
        return (uint32_t)((bytes - SMALL_BYTES + SMALL_STEP - 1) / SMALL_STEP);
    return (uint32_t)(META_PATHS_SMALL - 1 + (bytes - LAST_SMALL_BYTES + LARGE_STEP - 1) / LARGE_STEP);
}

static size_t class_bytes(uint32_t class)
{
    if (class < META_PATHS_SMALL)
        return SMALL_BYTES + SMALL_STEP * (size_t)class;
    return LAST_SMALL_BYTES + LARGE_STEP * (size_t)(class - META_PATHS_SMALL + 1);
}

static uint64_t hash_of_name(const struct meta_paths *paths, meta_folder_no folder, bool is_folder, const char *text,
                             size_t bytes)
{
    const uint64_t place = ((uint64_t)folder << 1 | is_folder) * UINT64_C(0x9e3779b97f4a7c15);

    return dfs_hash64(paths->seed ^ place, text, bytes);
}

static uint64_t hash_of(const void *owner, uint32_t number)
{
    const struct meta_path *path = meta_path_at(owner, number);

    return hash_of_name(owner, path->folder, path->is_folder, path->text, path->text_bytes);
}

static uint32_t *chain_of(const void *owner, uint32_t number)
{
    return &meta_path_at(owner, number)->chain;
}

void meta_paths_init(struct meta_paths *paths, uint64_t seed)
{
    *paths = (struct meta_paths){.seed = seed};
    for (uint32_t i = 0; i < META_PATHS_CLASSES; i++)
        meta_pool_init(&paths->pools[i], class_bytes(i));
    meta_index_init(&paths->index, paths, hash_of, chain_of);
}

void meta_paths_close(struct meta_paths *paths)
{
    DFS_ASSERT(paths->index.count == 0);
    for (uint32_t i = 0; i < META_PATHS_CLASSES; i++)
        meta_pool_close(&paths->pools[i]);
    meta_index_close(&paths->index);
}

meta_path_no meta_paths_find(const struct meta_paths *paths, meta_folder_no folder, bool is_folder, const char *text,
                             size_t bytes)
{
    meta_path_no number = meta_index_first(&paths->index, hash_of_name(paths, folder, is_folder, text, bytes));

    while (number != 0) {
        const struct meta_path *path = meta_path_at(paths, number);

        if (path->folder == folder && path->is_folder == is_folder && path->text_bytes == bytes &&
            memcmp(path->text, text, bytes) == 0)
            break;
        number = path->chain;
    }
    return number;
}

meta_path_no meta_paths_add(struct meta_paths *paths, meta_folder_no folder, bool is_folder, const char *text,
                            size_t bytes)
{
    const uint32_t class = class_of(bytes);
    uint32_t place;
    meta_path_no number;
    struct meta_path *path;

    DFS_ASSERT(bytes > 0 && bytes <= DFS_PATH_BYTES_MAX);
    place = meta_pool_take(&paths->pools[class]);
    DFS_ASSERT(place <= PLACE_MASK); /* meta_paths_are_full refuses new names before */
    number = class << META_PATH_CLASS_SHIFT | place;
    path = meta_path_at(paths, number);
    path->folder = folder;
    path->is_folder = is_folder;
    path->text_bytes = (uint16_t)bytes;
    memcpy(path->text, text, bytes);
    meta_index_add(&paths->index, hash_of(paths, number), number);
    return number;
}

static bool has_less_room_than(const struct meta_paths *paths, uint32_t names)
{
    for (uint32_t class = 0; class < META_PATHS_CLASSES; class++) {
        if (paths->pools[class].count > PLACE_MASK - names)
            return true;
    }
    return false;
}

bool meta_paths_are_full(const struct meta_paths *paths)
{
    return has_less_room_than(paths, RESERVE);
}

bool meta_paths_are_exhausted(const struct meta_paths *paths)
{
    return has_less_room_than(paths, RESERVE / 2);
}

void meta_paths_remove(struct meta_paths *paths, meta_path_no number)
{
    DFS_ASSERT(meta_path_at(paths, number)->height == 0);
    meta_index_remove(&paths->index, hash_of(paths, number), number);
    meta_pool_give(&paths->pools[number >> META_PATH_CLASS_SHIFT], number & PLACE_MASK);
}

meta_path_no meta_paths_each(const struct meta_paths *paths, meta_path_no *number)
{
    uint32_t class = *number >> META_PATH_CLASS_SHIFT;
    uint32_t place = *number & PLACE_MASK;

    for (; class < META_PATHS_CLASSES; class++, place = 0) {
        while (place < paths->pools[class].used) {
            const meta_path_no at = class << META_PATH_CLASS_SHIFT | ++place;

            if (meta_path_at(paths, at)->text_bytes == 0)
                continue; /* free */
            *number = at;
            return at;
        }
    }
    *number = META_PATHS_CLASSES << META_PATH_CLASS_SHIFT;
    return 0;
}

uint64_t meta_paths_bytes(const struct meta_paths *paths)
{
    uint64_t bytes = (uint64_t)paths->index.room * sizeof paths->index.heads[0];

    for (uint32_t i = 0; i < META_PATHS_CLASSES; i++)
        bytes += meta_pool_bytes(&paths->pools[i]);
    return bytes;
}

bool meta_paths_is_sound(const struct meta_paths *paths)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < META_PATHS_CLASSES; i++)
        count += paths->pools[i].count;
    return count == paths->index.count && meta_index_is_sound(&paths->index);
}
