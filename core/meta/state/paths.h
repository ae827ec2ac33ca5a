/*
 * paths.h - names in folders: found by folder and name in O(1), listed in the order of their bytes.
 *
 * A record is 35 bytes and the name, in pools by length; links are numbers. Every record is in the index. In the order of its folder (order.h) are only those
 * that a listing shows. A file and a folder may have the same name in one folder, as keys of an object store may.
 *
 * A client may choose many names that collide in the index, so the index is keyed with a secret seed.
 */
#ifndef DFS_CORE_META_STATE_PATHS_H
#define DFS_CORE_META_STATE_PATHS_H

#include "core/base/limits.h"
#include "core/meta/state/index.h"
#include "core/meta/state/pool.h"

#include <stddef.h>
#include <stdint.h>

typedef uint32_t meta_path_no;   /* 0: none */
typedef uint32_t meta_folder_no; /* 0: none */

struct meta_path {
    meta_path_no left; /* the order of its folder */
    meta_path_no right;
    meta_path_no parent;
    meta_path_no chain;    /* the index */
    meta_folder_no folder; /* in which it lies */
    uint32_t current;      /* the namespace's: the version of a file, or the folder itself; 0: only trash */
    uint32_t trash;        /* of a file: the removal that was last; 0: none */
    uint32_t versions;     /* or folders, whose path this is: it is kept while there are any */
    uint16_t text_bytes;
    uint8_t height : 7; /* 0: not in the order */
    uint8_t is_folder : 1;
    char text[]; /* the name; no 0 at the end */
};

/* Classes of records by length: in steps of 8 bytes up to META_PATHS_SMALL classes, of 32 above. */
#define META_PATHS_SMALL 16u
#define META_PATHS_CLASSES 45u

struct meta_paths {
    struct meta_pool pools[META_PATHS_CLASSES];
    struct meta_index index;
    uint64_t seed;
};

/* A number is the class in the upper bits and the pool's number below. */
#define META_PATH_CLASS_SHIFT 26

void meta_paths_init(struct meta_paths *paths, uint64_t seed);
void meta_paths_close(struct meta_paths *paths); /* all of them are gone */

static inline struct meta_path *meta_path_at(const struct meta_paths *paths, meta_path_no number)
{
    return meta_pool_at(&paths->pools[number >> META_PATH_CLASS_SHIFT],
                        number & ((UINT32_C(1) << META_PATH_CLASS_SHIFT) - 1));
}

/* 0: not there. */
meta_path_no meta_paths_find(const struct meta_paths *paths, meta_folder_no folder, bool is_folder, const char *text,
                             size_t bytes);
/* A name that is not there yet, of 1..DFS_PATH_BYTES_MAX bytes; not in the order. */
meta_path_no meta_paths_add(struct meta_paths *paths, meta_folder_no folder, bool is_folder, const char *text,
                            size_t bytes);
/* One class has nearly as many names as a number can tell apart: 66 million, which need 4 GB and more. New ones are refused. */
bool meta_paths_are_full(const struct meta_paths *paths);
/* Even uploads that are already open must add no more names. Each of them can add 512. */
bool meta_paths_are_exhausted(const struct meta_paths *paths);
#define META_PATHS_FULL \
    "cannot create files or directories: the metadata server is full (its limit is 66 million names of similar " \
    "length); delete files and empty the trash"

/* Removes a name that is not in the order. */
void meta_paths_remove(struct meta_paths *paths, meta_path_no number);

/* Every record once, in no order that means anything: the first at or behind *number (begin with 0), which is set behind it; 0 past the end. What is added or
 * removed meanwhile is met or not. */
meta_path_no meta_paths_each(const struct meta_paths *paths, meta_path_no *number);

uint64_t meta_paths_bytes(const struct meta_paths *paths); /* allocated */

/* For tests: the index holds all. O(n). */
bool meta_paths_is_sound(const struct meta_paths *paths);

#endif
