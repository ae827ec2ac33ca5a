/* disk.h - a local file system in memory, with the operations of core/sync/tree.h. A root is a name at its top. */
#ifndef DFS_SIM_SYNC_DISK_H
#define DFS_SIM_SYNC_DISK_H

#include "sim/sync/image.h"

#define TREES_LINKS_MAX 8

struct trees_file {
    struct trees_inode is;
    uint32_t links;
    struct dfs_w_origin origin;
    struct dfs_w_property *properties; /* in a mirror or an exact copy */
    uint32_t properties_count;
    bool is_unsynced; /* its content and origin */
};

struct trees_disk {
    struct trees_store *store;
    struct trees_name *names; /* ordered by path */
    size_t count;
    struct trees_stage *stages;
    size_t stages_count;
    uint64_t free_bytes; /* UINT64_MAX: no limit */
    uint32_t links_max;
    bool is_mirror; /* keeps origins and stages, and syncs late */
};

void trees_disk_init(struct trees_disk *disk, struct trees_store *store);
void trees_disk_close(struct trees_disk *disk);

/* The answer's entries are valid until the store is closed. The caller frees its spans. */
struct dfs_tree_done trees_disk_run(struct trees_disk *disk, const struct dfs_tree_op *op);
enum dfs_status trees_disk_write(struct trees_disk *disk, uint64_t number, uint64_t offset, const uint8_t *bytes,
                                 size_t count);
void trees_disk_sync(struct trees_disk *disk);
/* Unsynced files keep their sizes and times, but lose their origins and perhaps their content. */
void trees_disk_crash(struct trees_disk *disk);
/* The number of stages that have not been ended since the last call. */
size_t trees_disk_abandon_stages(struct trees_disk *disk);

/* For other programs than the engine. */
struct trees_file *trees_disk_find(struct trees_disk *disk, const char *root, const char *path); /* or NULL */
struct trees_file *trees_disk_inode(struct trees_disk *disk, const struct trees_inode *is);
enum dfs_status trees_disk_link(struct trees_disk *disk, const char *root, const char *path, struct trees_file *file);
/* Moves a file or a directory to a free name, or removes it with its contents if that is NULL. */
void trees_disk_move(struct trees_disk *disk, const char *root, const char *path, const char *to);

/* Replaces the image. */
void trees_disk_read(struct trees_disk *disk, const char *root, struct trees_image *image);

#endif
