/*
 * disk_name.h - names of files on a disk. Each text is one object, which files, pending changes and operations share.
 */
#ifndef DFS_NET_SIM_DISK_NAME_H
#define DFS_NET_SIM_DISK_NAME_H

#include "net_sim/table.h"

#include "core/base/time.h"

struct sim_disk;
struct sim_file;

/* Two names on a disk are equal if and only if they are the same object. */
struct sim_name {
    uint64_t hash; /* of the text, for the trace */
    struct sim_disk *disk;
    struct sim_file *file;  /* the file that has the name now */
    dfs_time_ns any_done;   /* the next operation that changes something starts after this time */
    dfs_time_ns write_done; /* the next read starts after this time */
    uint32_t crashes;       /* of the disk when these times were set; a crash ends all operations */
    uint32_t references;
    uint16_t bytes;
    uint8_t pool_class;
    char text[];
};

void sim_names_init(struct sim_table *names);
void sim_names_close(struct sim_table *names); /* every name must have been dropped */

/* A reference to the name with the first `bytes` characters of `text`. Asserts that it is valid: not empty, not too
 * long, no dot at its beginning and no slash. */
struct sim_name *sim_name_ref_text(struct sim_disk *disk, const char *text, size_t bytes);

/* Finds a name without taking a reference. NULL when nothing uses such a name. */
struct sim_name *sim_name_find(const struct sim_disk *disk, const char *text);

void sim_name_free(struct sim_name *name);

/* NULL is fine for both. */
static inline struct sim_name *sim_name_ref(struct sim_name *name)
{
    if (name != NULL)
        name->references++;
    return name;
}

static inline void sim_name_unref(struct sim_name *name)
{
    if (name != NULL && --name->references == 0)
        sim_name_free(name);
}

#endif
