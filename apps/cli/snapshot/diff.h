/* diff.h - the differences between two trees of one cluster. It does not read what a snapshot knows to be unchanged. */
#ifndef DFS_APPS_CLI_DIFF_H
#define DFS_APPS_CLI_DIFF_H

#include "apps/cli/snapshot/tree.h"

struct change {
    char *path;
    struct tree_item old;
    struct tree_item new;
    struct change *parent; /* NULL: it is the root */
    uint32_t depth;
    size_t children; /* that are in the diff */
    bool differs;    /* a directory's time alone does not count */
    bool is_touched; /* a directory whose time or `is_implied` differs, or will once its entries are changed */
    bool was_there;  /* set by a target: the directory existed, although the old side lacks it */
    bool is_known;   /* it is unchanged, with everything below it */
};

struct diff {
    const struct tree *old;
    const struct tree *new;
    const char *only; /* a file or directory, without a slash at the end; NULL: everything */
    bool lists_all;   /* also what is unchanged */
    bool by_content;  /* another inode is no difference in itself, unless it has hard links */
    bool is_shown;    /* with a progress bar */

    /* The result, sorted by path. It also has unchanged items that had to be examined. */
    struct change **at;
    size_t count;
};

/* Prints failures. The caller closes the diff in any case. */
bool diff_run(struct diff *diff) DFS_MUST_CHECK;
void diff_close(struct diff *diff);

const struct change *diff_find(const struct diff *diff, const char *path);

/* The changes that have a file on one side, by its inode number and then by path. The caller frees `at`. */
struct inodes {
    const struct change **at;
    size_t count;
    bool is_old;
};
struct inodes diff_inodes(const struct diff *diff, bool is_old);
/* Returns the position of the inode's first name, and how many it has. */
size_t inodes_find(const struct inodes *inodes, uint64_t entry, size_t *ret_count);

#endif
