/* get_tree.h - directories, links, special files and extended attributes of `dfs get -r`. */
#ifndef DFS_APPS_CLI_GET_TREE_H
#define DFS_APPS_CLI_GET_TREE_H

#include "apps/cli/files/below.h"
#include "apps/cli/transfer/transfer.h"

struct get_tree {
    const char *local; /* folder */
    struct below below;
    size_t above; /* bytes of the folder's path with the '/' behind it */
    bool json;
    bool has_copied_link;
    struct transfer xattrs; /* see copy_xattrs.h */
    bool is_new;            /* `local` was not there. Otherwise it keeps its mode and time: it may be a home, or /tmp */
};

/* Adds the files with their local names. A path that is a file and a folder at once, as "a" beside "a/b", can only be a folder here: prints that the file is left
 * out. Returns how many these are. */
size_t get_tree_files(struct transfer *transfer, const struct get_tree *tree);

/* Makes the folders, with their modes and access ACLs. This comes before their files, so that nobody else reads those of
 * a private folder meanwhile. Returns the exit code. */
int get_tree_begin(struct get_tree *tree, struct cli_session *session);

/* Creates the file as a hard link to its first name. false: it must be created in the usual way. */
bool get_tree_link(struct get_tree *tree, const struct transfer_file *file);

/* After the files: makes links and special files, gives the directories their times, and fills in `xattrs`. Returns how
 * many links and directories failed, and has said why. */
size_t get_tree_end(struct get_tree *tree, const struct transfer *files);

#endif
