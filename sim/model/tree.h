/*
 * tree.h - a plain tree of folders, files and links, and what each request makes of it.
 *
 * It says what metadata has to answer, and shares no code with metadata. What no answer has named yet, such as the
 * version of a new file, is 0. The first answer that names it sets it, and later ones must agree.
 *
 * A folder is *made* when somebody asked for it. Otherwise a file below it implies it, and it goes with the last one. A
 * file and a folder may have the same name. A reserved file takes its name, but only its holders see it.
 */
#ifndef DFS_SIM_MODEL_TREE_H
#define DFS_SIM_MODEL_TREE_H

#include "core/base/map.h"
#include "core/base/status.h"
#include "core/conf/text.h"
#include "core/wire/message.h"

/* What all trees of a run share: every name that was used, once, so that two equal names are the same pointer; and how
 * many nodes there were. */
struct sim_tree_names {
    uint64_t births;
    struct dfs_map by_key;
    struct sim_tree_name **all;
    size_t count;
    size_t room;
};
void sim_tree_names_init(struct sim_tree_names *names);
void sim_tree_names_close(struct sim_tree_names *names);
const char *sim_tree_names_keep(struct sim_tree_names *names, const char *text, size_t bytes);

#define SIM_TREE_ROOT 0
#define SIM_TREE_NONE UINT32_MAX

struct sim_tree_node {
    uint64_t birth;  /* tells it from all others for its whole life; 0: this place is free */
    uint32_t folder; /* the place of the folder in which it lies */
    const char *name;
    enum dfs_kind kind;
    bool made;               /* a folder */
    bool may_have_snapshots; /* or a schedule; the checker `snapshots` knows when they go */
    /* A folder that is not shown any more. If removed versions have kept it, it is the same folder when something lies in it
     * again. */
    bool is_gone;
    uint64_t entry;
    uint64_t entry_elsewhere; /* that it had on the metadata server's other directory; a hint while `entry` is 0 */
    uint64_t replaced_entry;  /* of the inode that an object has replaced; `entry` must differ from it */
    uint64_t version;
    struct dfs_id file;
    uint64_t holders; /* a bit for each session that holds its reservation; 0: it is not reserved */
    uint32_t sets;    /* attributes that are known */
    struct dfs_w_attributes attributes;
    const char *xattrs; /* as on the wire, in any order; NULL: not known */
    uint64_t inode;     /* the same for all names of a file; 0: it never had another */
    uint32_t alias;     /* 0: the file's main name. If that is removed, the highest alias takes over */
};

/* An operation whose answer was lost, and which was decided in this tree. */
struct sim_tree_done {
    struct dfs_id operation;
    uint64_t statuses; /* a bit for the status with which it was decided; several when trees were merged */
    bool maybe;        /* or it has not: the tree is the same in both cases */
};

struct sim_tree {
    struct sim_tree_node *nodes; /* by place */
    uint32_t count;
    uint32_t room;
    struct sim_tree_done *done;
    uint32_t done_count;
};

enum sim_tree_verb {
    /* changes */
    SIM_TREE_MAKE,
    SIM_TREE_SET,
    SIM_TREE_RENAME,
    SIM_TREE_UNLINK,
    SIM_TREE_LINK,
    SIM_TREE_EXCHANGE,
    SIM_TREE_SET_XATTR, /* `to_path` is the attribute */
    SIM_TREE_MOVE,      /* of older clients: a file only */
    SIM_TREE_REMOVE,    /* the same */
    SIM_TREE_RESTORE,   /* the same */
    SIM_TREE_COMMIT,    /* an upload becomes a file */
    SIM_TREE_CREATE,    /* a mount reserves a name, or opens what is there */
    SIM_TREE_EDIT,      /* an upload becomes the newest version of the entry `at` */
    SIM_TREE_LEAVE,     /* a holder leaves the reservation at `path`, or all of them if that is empty; never answered */
    SIM_TREE_SNAPSHOT,  /* a directory gets a snapshot or a schedule */
    /* questions */
    SIM_TREE_OPEN, /* an upload begins */
    SIM_TREE_LOOK,
    SIM_TREE_XATTRS,
    SIM_TREE_FIND, /* a file, to read it */
    SIM_TREE_READ_FOLDER,
    SIM_TREE_LIST,
    SIM_TREE_LIST_OBJECTS
};

static inline bool sim_tree_changes(enum sim_tree_verb verb)
{
    return verb < SIM_TREE_OPEN;
}

struct sim_tree_request {
    enum sim_tree_verb verb;
    struct dfs_id operation; /* of COMMIT: the file */
    struct dfs_text path;
    struct dfs_text to_path; /* RENAME, MOVE. Listings: begin behind this name */
    enum dfs_kind kind;
    enum dfs_xattr_action action;
    bool in_folder;
    bool publishes; /* CREATE */
    bool if_absent;
    bool separates_links;   /* OPEN, COMMIT: as in PUT_OPEN_2 */
    bool fills_reservation; /* the same */
    uint64_t if_number;     /* SET: only this entry; UNLINK, REMOVE, COMMIT: only this version; 0: any */
    uint64_t folder; /* COMMIT: the birth of the folder into which it goes, wherever that is now; 0: by its path */
    uint32_t sets;
    struct dfs_w_attributes attributes;
    uint64_t at;            /* the entry to which `path` is relative; 0: the root */
    uint64_t to_at;         /* the same for `to_path` of RENAME */
    uint64_t holder;        /* the bit of its session in `holders`; 0: it has none */
    struct dfs_id expected; /* EDIT: the version that it changes; zeros: it is unconditional */
    /* RESTORE, COMMIT: the name has got this inode, which has no other name; 0: the inode at the name gets the version.
     * The tree has no trash and knows no protocols, so it must be told. */
    uint64_t sole_entry;

    /* The fields of the S3 gateway, as in core/wire/schema.h. */
    bool is_object;
    bool recursive;
    bool skips_below;
    uint16_t bucket_bytes;
    struct dfs_text required;
    struct dfs_text consumed;
};

/* What an answer says. Texts are valid during the call only. */
struct sim_tree_answer {
    enum dfs_status status;
    uint64_t version; /* 0: it names none */
    struct dfs_id file;
    const struct dfs_w_item *item; /* NULL: none */
    const struct dfs_w_item *items;
    const struct dfs_w_entry *entries;
    const struct dfs_w_object *objects;
    uint32_t count; /* of items, entries or objects */
    bool more;
    struct dfs_text next; /* OBJECTS_PAGE */
    bool is_explicit;     /* LOOKED */
    bool is_removed;      /* the item has no name any more */
    bool is_reserved;
    const struct dfs_w_state *state; /* of the item; NULL: none */
    bool is_old;                     /* in a protocol without hard links and special files */
    struct dfs_text xattrs;
};

/* An empty tree: the root. */
void sim_tree_init(struct sim_tree *tree, struct sim_tree_names *names);
void sim_tree_close(struct sim_tree *tree);
void sim_tree_copy(const struct sim_tree *tree, struct sim_tree *ret_copy);

/* Can no answer tell them apart? */
bool sim_tree_is_like(const struct sim_tree *a, const struct sim_tree *b);

/* The place of what is there; ANY means a folder, or else a file or link; "" is the root. */
uint32_t sim_tree_find(const struct sim_tree *tree, struct sim_tree_names *names, struct dfs_text path,
                       enum dfs_kind kind);

/* The place of the folder around this path. */
uint32_t sim_tree_around(const struct sim_tree *tree, struct sim_tree_names *names, struct dfs_text path);

/* Writes the whole path; returns its length. */
size_t sim_tree_path(const struct sim_tree *tree, uint32_t place, char ret_text[DFS_PATH_BYTES_MAX + 1]);

/*
 * Makes a change, and returns the status with which it has to end. `told` decides where the tree does not know enough,
 * for example whether a version is the wanted one. *ret_place: what it was about, as it is now; SIM_TREE_NONE: nothing is
 * there.
 */
enum dfs_status sim_tree_change(struct sim_tree *tree, struct sim_tree_names *names,
                                const struct sim_tree_request *request, enum dfs_status told, uint32_t *ret_place);

/* Does the answer fit the tree? Of a change: after it was made, with its place. It may set what was not known. false:
 * ret_why says what does not fit. */
bool sim_tree_fits(struct sim_tree *tree, struct sim_tree_names *names, const struct sim_tree_request *request,
                   uint32_t place, const struct sim_tree_answer *answer, struct dfs_why *ret_why);

/* The answer to a repeated change may be the first that names an entry. */
void sim_tree_learn(struct sim_tree *tree, struct sim_tree_names *names, const struct sim_tree_request *request,
                    const struct sim_tree_answer *answer);

#endif
