/* tree.h - lists what is below a folder, makes folders and links below one, and finds names that exclude each other. */
#ifndef DFS_APPS_COMMON_TREE_H
#define DFS_APPS_COMMON_TREE_H

#include "core/base/status.h"
#include "core/conf/text.h"

#include <stddef.h>
#include <stdint.h>

struct dfs_tree_visitor {
    /* Called for a regular file: its path, the part of it below the folder, and its size. */
    void (*file)(void *ctx, const char *path, const char *below, uint64_t bytes);
    /* Called for each folder before what is in it, and for a symbolic link. `below` is "" for the first folder. NULL: links are left out. */
    void (*folder)(void *ctx, const char *path, const char *below);
    void (*link)(void *ctx, const char *path, const char *below);
    void (*special)(void *ctx, const char *path, const char *below); /* a FIFO or socket. NULL: they are left out */
    /* Called for anything else, with the reason: "a link", "a pipe", or the system's error text. */
    void (*left_out)(void *ctx, const char *path, const char *why);
    void *ctx;
};

struct dfs_tree_count {
    size_t files;
    size_t passed_over; /* links, pipes, sockets, devices */
    size_t unreadable;  /* folders, and files that the system does not show */
};

/* Visits everything below `folder` in the order of names and adds to the counts. Follows `folder` itself if it is a
 * link, but no links below it. */
void dfs_tree_walk(const char *folder, const struct dfs_tree_visitor *visitor, struct dfs_tree_count *count);

/* Returns a name that occurs more than once; NULL: there is none. */
const char *dfs_tree_twice(const char *const *names, size_t count);

/* Returns a name that begins with "PATH/", for which PATH would have to be a folder; NULL: there is none. `names` are
 * in the order of their bytes. */
const char *dfs_tree_inside(const char *const *names, size_t count, const char *path);

/* Makes the folders that a file "FOLDER/BELOW" needs, FOLDER included. Returns OK if that file can be written then: it
 * is a regular file, or does not exist. Otherwise ret_why has "PATH: reason". Nothing outside FOLDER is touched: names
 * such as ".." are refused, and so are paths through links below FOLDER. A symbolic link, FIFO or socket of that name
 * is removed. */
enum dfs_status dfs_tree_make_place(const char *folder, const char *below, struct dfs_why *ret_why) DFS_MUST_CHECK;

/* Makes the symbolic link "FOLDER/BELOW", in place of anything but a directory or device. The target may lead
 * anywhere: no function here follows such a link. Otherwise as above. */
enum dfs_status dfs_tree_make_link(const char *folder, const char *below, const char *target, uint64_t modified_ns,
                                   struct dfs_why *ret_why) DFS_MUST_CHECK;

/* The same for a FIFO or socket, whose `mode` includes the file type, and for another name of the file `existing`. */
enum dfs_status dfs_tree_make_special(const char *folder, const char *below, uint32_t mode, uint64_t modified_ns,
                                      struct dfs_why *ret_why) DFS_MUST_CHECK;
enum dfs_status dfs_tree_make_hard_link(const char *folder, const char *below, const char *existing,
                                        struct dfs_why *ret_why) DFS_MUST_CHECK;

/* Gives the folder "FOLDER/BELOW" this mode and time, and makes it, and those above it, where they are missing. `below` "": FOLDER itself. Give a folder its time
 * when all in it is made, because each new name changes it. Otherwise as above. */
#define DFS_TREE_MODE_STAYS UINT32_MAX
enum dfs_status dfs_tree_set_folder(const char *folder, const char *below, uint32_t mode, uint64_t modified_ns,
                                    struct dfs_why *ret_why) DFS_MUST_CHECK;

#endif
