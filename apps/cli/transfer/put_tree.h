/* put_tree.h - directories, links, special files and extended attributes of `dfs put -r`. */
#ifndef DFS_APPS_CLI_PUT_TREE_H
#define DFS_APPS_CLI_PUT_TREE_H

#include "apps/cli/transfer/transfer.h"

/* Each with its local name, and its path in the cluster. */
struct put_tree {
    struct transfer given;   /* folders that the user has named. One that the cluster has already stays as it is */
    struct transfer folders; /* all others, those around a folder before it */
    struct transfer links;   /* symbolic links, FIFOs and sockets */
    bool if_absent;          /* nothing that is there is changed */
    bool json;
    /* Outcomes. */
    size_t older; /* of `links`: not stored, because the metadata server is too old */
    bool is_new;  /* no target directory existed before */
    bool has_copied_link;
    bool has_warned_acls;
    bool are_made;
    int worst; /* exit code */
};

/* Makes the folders. This comes before their files, so that nobody else reads those of a private folder meanwhile. Returns -1, or the exit code after it has
 * printed that the cluster does not answer. */
int put_tree_begin(struct put_tree *tree, struct cli_session *session);

/* Returns false if the local file has no access ACL. Otherwise it must be stored with these attributes, which give
 * rights only to its owner, and its job must end with put_tree_store_acl. */
bool put_tree_private_attributes(const char *local, struct dfs_attributes *ret_attributes);
/* Ends a job that has created an entry: stores its access ACL, if any, and so gives it the source's permissions. The
 * job keeps this result. job->ctx is the tree. */
void put_tree_store_acl(void *ctx, struct dfs_result *result);

/* Starts a job for which transfer_can_link holds. `done` gets &job->job, and must call put_tree_must_copy. */
void put_tree_link(const struct put_tree *tree, struct transfer_job *job, dfs_done *done);
/* Whether the cluster cannot create that link, so that the file must be stored again. Prints a warning once. */
bool put_tree_must_copy(struct put_tree *tree, const struct dfs_fault *fault);

/* After the files: makes the links, and sets extended attributes and the directories' times. Returns the exit code. */
int put_tree_end(struct put_tree *tree, struct cli_session *session, const struct transfer *files);

void put_tree_close(struct put_tree *tree);

#endif
