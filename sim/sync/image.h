/*
 * image.h - the complete state of a tree at one moment, read from the leader and the disks without a client.
 *
 * Paths are those of core/sync/tree.h. Texts are interned, so equal texts are the same pointer.
 */
#ifndef DFS_SIM_SYNC_IMAGE_H
#define DFS_SIM_SYNC_IMAGE_H

#include "core/sync/sync.h"
#include "sim/model/tree.h"
#include "sim/world/state.h"

/* Generated edits and holes are aligned to this. In a local file, a page of zeros is a hole. */
#define TREES_PAGE_BYTES UINT64_C(100)

/* One version of a regular file. */
struct trees_content {
    struct dfs_id file;
    uint64_t size;
    uint8_t *bytes;                       /* NULL: faults have left no intact replica */
    uint64_t *places;                     /* for each page, a hash of where it is stored; 0: it is a hole */
    uint64_t key;                         /* a hash of the size and the places */
    uint64_t read_bytes;                  /* by the last run that had it as its source */
    bool is_lost;                         /* the host presents it as unreadable */
    bool is_listed_lost;                  /* the server has told the last run that faults have made it unreadable */
    const struct trees_content *original; /* of which a mirror has made this copy; NULL: none */
};

struct trees_inode {
    enum dfs_kind kind;
    uint64_t number;
    struct dfs_w_attributes attributes;
    const char *xattrs;            /* sorted, and with the mode in the access ACL */
    const char *target;            /* of a symbolic link; otherwise NULL */
    struct trees_content *content; /* of a regular file; otherwise NULL */
    uint64_t properties;           /* a hash */
    bool is_implied;
};

struct trees_entry {
    const char *path;
    struct trees_inode is;
};

/* Ordered by path. It is empty if the directory does not exist. */
struct trees_image {
    struct trees_entry *entries;
    size_t count;
};
#define TREES_EACH(entry, image) \
    for (const struct trees_entry *entry = (image)->entries; \
         (entry) != NULL && (entry) < (image)->entries + (image)->count; (entry)++)

/* Owns the texts and contents, and draws the random numbers. */
struct trees_store {
    struct sim_run *run;
    struct dfs_arena arena;
    struct sim_tree_names texts;
    struct dfs_map contents;
    uint64_t stream;
    uint64_t draws;
    uint64_t serial;
};
void trees_store_init(struct trees_store *store, struct sim_run *run, const char *stream);
void trees_store_close(struct trees_store *store);

uint64_t trees_draw(struct trees_store *store, uint64_t count);
static inline bool trees_one_in(struct trees_store *store, uint64_t count)
{
    return trees_draw(store, count) == 0;
}

const char *trees_text(struct trees_store *store, const char *format, ...) __attribute__((format(printf, 2, 3)));
const char *trees_xattrs(struct trees_store *store, struct dfs_text xattrs, unsigned classes, uint32_t mode);
const char *trees_parent(struct trees_store *store, const char *path);
/* The path of a directory for a file of the same name, and the reverse. */
const char *trees_twin(struct trees_store *store, const char *path);

/* Whether the path is `top`, or is below that directory. */
static inline bool trees_is_within(const char *path, const char *top)
{
    return dfs_tree_is_directory(top) ? strncmp(path, top, strlen(top)) == 0 : strcmp(path, top) == 0;
}

/* Content that is in no cluster. It copies the bytes; NULL: zeros. */
struct trees_content *trees_content_new(struct trees_store *store, const uint8_t *bytes, uint64_t size);
/* The ranges that are not holes. The caller frees `at`. */
struct dfs_spans_list trees_content_spans(const struct trees_content *content);
/* The bytes that are neither holes nor shared with `base`, which may be NULL. */
uint64_t trees_content_beyond(const struct trees_content *content, const struct trees_content *base);
bool trees_content_equal(const struct trees_content *a, const struct trees_content *b);

/* NULL: no metadata server is serving. */
const struct dfs_meta *trees_leader(const struct sim_run *run);

/* Replaces the image with the live tree of this directory. */
void trees_image_read(struct trees_store *store, const struct dfs_meta *meta, const char *root,
                      struct trees_image *image);
void trees_image_add(struct trees_image *image, const char *path, const struct trees_inode *is);
void trees_image_assign(struct trees_image *image, const struct trees_image *from);
void trees_image_clear(struct trees_image *image);
const struct trees_inode *trees_image_find(const struct trees_image *image, const char *path); /* or NULL */

/* Whether it is the same inode in the same state. Both may be NULL. */
bool trees_inode_same(const struct trees_inode *a, const struct trees_inode *b);
/* A path whose inodes are not the same, or NULL. */
const char *trees_image_change(const struct trees_image *a, const struct trees_image *b);

#endif
