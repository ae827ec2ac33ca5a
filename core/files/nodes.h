/*
 * nodes.h - files and folders as programs know them by number, and where they are.
 *
 * A node is a folder, a link, or one version of a file. It lies in its parent under a name, so that a folder that moves takes along all that is in it. What this
 * machine writes stays in the same node; a version that another host has stored is another node, which takes the name and the `entry` from the one before.
 *
 * A file may lie beside a folder of the same name. Then it is shown with a newline behind its name, which no name has. That spelling finds
 * the file only while the folder exists, and nothing can be created under it.
 */
#ifndef DFS_CORE_FILES_NODES_H
#define DFS_CORE_FILES_NODES_H

#include "core/base/avl.h"
#include "core/base/list.h"
#include "core/base/map.h"
#include "core/files/files.h"

struct files_draft;

struct files_node {
    uint64_t number;
    struct dfs_list link; /* nodes->all */
    uint64_t looks;       /* that FORGET will take back */
    uint32_t uses;        /* by handles, requests, and nodes that lie in it */
    uint32_t handles;
    uint32_t writers; /* handles and requests that may write */

    /* The place. Without a parent it is the root, or was removed. */
    struct files_node *parent;
    char *name;
    bool is_beside;
    bool is_named; /* this place leads here; otherwise another node has taken it */
    struct dfs_avl_node at;

    /* What metadata has said. entry 0: it does not know the file yet. */
    enum dfs_kind kind;
    uint64_t entry;
    bool has_entry; /* the entry leads here */
    struct dfs_id file;
    uint64_t version;
    uint64_t size_bytes;
    uint32_t blocks;
    struct dfs_w_attributes attributes;
    uint64_t changed_ns;
    /* The same as metadata says it. While that stays, programs see the time that they saw before the file was stored. */
    uint64_t changed_there_ns;
    uint64_t entry_shown; /* st_ino: it stays too, when metadata gives the file an entry */
    char *target;
    dfs_time_ns seen_at;  /* when metadata has said it; 0: it has to be asked */
    dfs_time_ns told_at;  /* when an answer for it came that no OPEN has used yet; 0: none */
    uint64_t turn;        /* nodes->turn at the last change of our own */
    dfs_time_ns there_at; /* of a folder: when metadata last said that it lies there */
    uint64_t left;        /* nodes->turn when this machine last took a name out of the folder */

    bool is_spoilt;            /* what programs have read of it is not right any more, so no name leads here */
    bool is_synced;            /* this version is on stable storage for certain */
    bool is_async;             /* metadata says that it was stored with durability "async" */
    struct files_draft *draft; /* what is being written; NULL: nothing */
    bool is_ahead;             /* metadata does not have all that was written */
    uint32_t moving;           /* its name is being changed at metadata, so nothing is stored there now */
};

struct files_nodes {
    struct dfs_map by_number;
    struct dfs_map by_entry;
    struct dfs_avl by_name;
    struct dfs_list all;
    struct files_node *root;
    const char *root_path;
    uint64_t number_last;
    uint64_t entry_last; /* of those that are shown until metadata has given one */
    uint64_t turn;       /* grows with each change of our own */
    uint32_t most;
};

void dfs_files_nodes_init(struct files_nodes *nodes, const char *root_path, uint32_t most, uint64_t seed);
void dfs_files_nodes_close(struct files_nodes *nodes);

struct files_node *dfs_files_node_find(const struct files_nodes *nodes, uint64_t number); /* or NULL */
/* NULL: there are too many. It is freed when nobody uses it and nobody looks at it. */
struct files_node *dfs_files_node_new(struct files_nodes *nodes, enum dfs_kind kind);
struct files_node *dfs_files_node_use(struct files_node *node);
void dfs_files_node_leave(struct files_nodes *nodes, struct files_node *node); /* NULL is fine */
void dfs_files_node_forget(struct files_nodes *nodes, struct files_node *node, uint64_t times);

/* A name as programs say it. false: no file can have it. */
struct files_name {
    struct files_node *parent;
    char text[DFS_PATH_BYTES_MAX + 1];
    bool is_beside;
};
bool dfs_files_name_set(struct files_name *name, struct files_node *parent, const char *text);

void dfs_files_name_of_place(struct files_name *name, const struct files_node *node); /* that has one */

/* What lies there, as far as this machine knows; NULL. */
struct files_node *dfs_files_node_at(const struct files_nodes *nodes, const struct files_name *name);
/* The first that lies in `parent` under this name or behind it, in the order of bytes; NULL. */
struct files_node *dfs_files_node_behind(const struct files_nodes *nodes, struct files_node *parent, const char *name);
struct files_node *dfs_files_node_next(const struct files_node *node); /* in the same folder; NULL */

void dfs_files_node_place(struct files_nodes *nodes, struct files_node *node, const struct files_name *name);
void dfs_files_node_unplace(struct files_nodes *nodes, struct files_node *node); /* it was removed */
/* The next LOOKUP gives another node, because what was read from this one is not right any more. */
void dfs_files_node_retire(struct files_nodes *nodes, struct files_node *node);

/* Metadata has given it another time, because of something that was made, moved or removed in it. */
static inline void dfs_files_folder_changed(struct files_node *folder)
{
    if (folder != NULL)
        folder->seen_at = 0;
}

/* Metadata has given it this time, because a file was made in it: so nobody need ask for it. */
static inline void dfs_files_folder_touched(struct files_node *folder, uint64_t at_ns)
{
    if (folder == NULL)
        return;
    if (folder->attributes.modified_ns < at_ns)
        folder->attributes.modified_ns = at_ns;
    if (folder->changed_ns < at_ns)
        folder->changed_ns = at_ns;
    folder->changed_there_ns = folder->changed_ns;
}

/* The path of a node or name. TOO_LARGE; NOT_FOUND: it was removed. */
enum dfs_status dfs_files_path_of_node(const struct files_nodes *nodes, const struct files_node *node,
                                       char ret_path[DFS_PATH_BYTES_MAX + 1]) DFS_MUST_CHECK;
enum dfs_status dfs_files_path_of_name(const struct files_nodes *nodes, const struct files_name *name,
                                       char ret_path[DFS_PATH_BYTES_MAX + 1]) DFS_MUST_CHECK;

/* Writes the path for messages about the node, or only its name when it has no path any more, and returns it. */
const char *dfs_files_path_said(const struct files_nodes *nodes, const struct files_node *node,
                                char path[DFS_PATH_BYTES_MAX + 1]);

/* Metadata says that this lies there; it was asked at `turn`. Returns the node, or NULL when there are too many. */
struct files_node *dfs_files_node_seen(struct files_nodes *nodes, const struct files_name *name,
                                       const struct dfs_w_item *item, uint64_t turn, dfs_time_ns now);
/* Takes over what metadata says of this very version. */
void dfs_files_node_take(struct files_nodes *nodes, struct files_node *node, const struct dfs_w_item *item,
                         dfs_time_ns now);
/* This machine has changed a name or attributes, and metadata says what lies there. If another host has stored a newer version, the next LOOKUP gives that. */
void dfs_files_node_changed(struct files_nodes *nodes, struct files_node *node, const struct dfs_w_item *item,
                            dfs_time_ns now);
/* It is a newer version now, that this machine has stored. */
void dfs_files_node_stored(struct files_nodes *nodes, struct files_node *node, const struct dfs_w_item *item,
                           dfs_time_ns now);

#endif
