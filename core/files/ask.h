/*
 * ask.h - the names and nodes of commands: finds them, asks metadata about them, and tells programs their attributes.
 */
#ifndef DFS_CORE_FILES_ASK_H
#define DFS_CORE_FILES_ASK_H

#include "core/files/request.h"

/* Finds the folder and checks the name. false: the command was answered. */
bool dfs_files_name_of(struct dfs_files *files, uint64_t id, uint64_t parent, const char *text,
                       struct files_name *ret_name);
/* The same for a name that is to be created, and for one that is to be removed or renamed. A name with a newline at its
 * end (nodes.h) is never new, and is old only after a LOOKUP has found it. */
bool dfs_files_name_of_new(struct dfs_files *files, uint64_t id, uint64_t parent, const char *text,
                           struct files_name *ret_name);
bool dfs_files_name_of_old(struct dfs_files *files, uint64_t id, uint64_t parent, const char *text,
                           struct files_name *ret_name);
/* The attributes of something new in a folder. In a folder of a group, whose mode has the bit 02000, it belongs to that group, and a folder hands this on. */
struct dfs_w_attributes dfs_files_attributes_new(const struct files_node *folder, const struct dfs_files_make *wanted,
                                                 bool is_folder);
/* NULL: the command was answered. */
struct files_node *dfs_files_node_of(struct dfs_files *files, uint64_t id, uint64_t number);

/* What programs see of it now. */
void dfs_files_attributes(const struct dfs_files *files, const struct files_node *node,
                          struct dfs_files_attributes *ret_attributes);

/* Answers with these, and frees the request. `looks`: the answer holds the node once more. */
void dfs_files_end_node(struct files_request *request, struct files_node *node, bool looks);

/* Metadata knows less of it than this machine, or has answered a LOOKUP just now. That counts for one OPEN. */
bool dfs_files_is_fresh(const struct dfs_files *files, struct files_node *node);

/* Names that are not there: the answer to a LOOKUP counts for one CREATE. */
void dfs_files_absent_note(struct dfs_files *files, const struct files_name *name);
bool dfs_files_absent_is(struct dfs_files *files, const struct files_name *name);

/* For files_retry: an OPEN or CREATE of this name was told to look it up again, and a LOOKUP of it has found this node (NULL: none). */
void dfs_files_retry_note(struct dfs_files *files, const struct files_name *name);
void dfs_files_retry_looked(struct dfs_files *files, const struct files_name *name, const struct files_node *node);

/* Asks metadata what lies at `name`. If that has no path, the request is answered and freed at once. */
void dfs_files_ask(struct files_request *request, const struct files_name *name,
                   void (*done)(struct files_call *call, const struct dfs_client_result *result));
/* Takes the answer: the node there, or NULL and the status. */
struct files_node *dfs_files_asked(struct files_request *request, const struct files_name *name,
                                   const struct dfs_client_result *result, enum dfs_status *ret_status);

/* Calls request->go: OK when request->node is still what lies at its place, with what metadata knows of it. PRECONDITION_FAILED: another host has stored
 * something else there, or has removed it. Does not ask if that is known. */
void dfs_files_confirm(struct files_request *request);

#endif
