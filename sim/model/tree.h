/*
 * tree.h - a reference model of directories, files and links: what each request must do, and what its reply must say.
 *
 * It shares no code with the metadata server. Identifiers are the server's choice, so the model asks for each new one,
 * and checks that it is new. An attribute that no request determines is learned from the first reply that shows it.
 *
 * A directory is explicit (`made`), or implied by what it contains, and then goes with the last name in it. A file and
 * a directory may have the same name. A reserved file occupies its name, but only its holders see it.
 */
#ifndef DFS_SIM_MODEL_TREE_H
#define DFS_SIM_MODEL_TREE_H

#include "core/base/arena.h"
#include "core/base/avl.h"
#include "core/base/list.h"
#include "core/base/map.h"
#include "core/base/status.h"
#include "core/conf/text.h"
#include "core/wire/message.h"
#include "core/wire/object_version.h"

/* Keeps one terminated copy of each text until it is closed, so equal texts are the same pointer. */
struct sim_tree_names {
    struct dfs_map by_key;
    struct dfs_arena arena;
};
void sim_tree_names_init(struct sim_tree_names *names);
void sim_tree_names_close(struct sim_tree_names *names);
const char *sim_tree_names_keep(struct sim_tree_names *names, const char *text, size_t bytes);

/* What the server has chosen for a file or directory. Size and kind count only where no request determines them. */
struct sim_tree_choice {
    uint64_t entry;   /* 0: it has nothing at the path */
    uint64_t version; /* of a directory: the number that uploads into it are bound to */
    struct dfs_id file;
    uint64_t size_bytes;
    enum dfs_kind kind;
    bool is_anchored; /* a directory has a quota, snapshots or a schedule */
};

/* The bounds of a time. They differ only if a leader's clock has gone back, or is not known. */
struct sim_tree_date {
    uint64_t least_ns;
    uint64_t most_ns;
};

struct sim_tree_inode {
    struct sim_tree_choice is;
    struct dfs_list names;
    uint32_t names_count; /* 0: it was removed */
    uint32_t known;       /* the attributes that are known, as DFS_SETS_... */
    struct dfs_w_attributes attributes;
    uint64_t modified_least_ns; /* of a directory */
    uint64_t changed_least_ns;
    struct sim_tree_date stored; /* when it got its content */
    const char *xattrs;          /* as on the wire, in any order; NULL: not known */
    const char *target;          /* of a symbolic link; NULL: not known */
    const char *exact_xattrs;    /* its last change has set these and the mode, whatever ACLs there are; or NULL */
    struct dfs_w_origin origin;
    struct dfs_id origin_of; /* the version whose origin is known */
    struct sim_tree_holder *holders;
    struct dfs_w_versioning versioning; /* of a directory */
    bool is_reserved;
};

/* One name. */
struct sim_tree_node {
    struct dfs_avl_node sibling;
    struct sim_tree_node *parent; /* NULL: the root */
    struct dfs_text name;
    struct sim_tree_inode *inode;
    struct dfs_list of_inode;
    struct dfs_avl children;
    struct sim_tree_date named; /* when it got this name */
    bool is_folder;
    bool made;
    bool is_key;             /* it is made, and not only for a quota or snapshots */
    bool may_have_snapshots; /* or a schedule; the checker `snapshots` knows when they go */
};

struct sim_tree_owner {
    void *arg;
    /* `path` is valid after the present change. */
    struct sim_tree_choice (*choose)(void *arg, struct dfs_text path, bool is_folder);
    /* A version that is not a reservation has gained or lost a path. */
    void (*named)(void *arg, const struct sim_tree_choice *version, struct dfs_text path, bool has_name);
};

struct sim_tree {
    struct sim_tree_owner owner;
    struct sim_tree_names names;
    struct sim_tree_node *root;
    struct dfs_map by_entry;           /* inodes, including removed ones */
    struct dfs_map by_number;          /* the inodes of directories */
    struct dfs_map ended;              /* sessions */
    uint64_t newest;                   /* new version numbers must be higher */
    uint64_t latest_ns;                /* of all dates so far */
    struct sim_tree_version *versions; /* of all keys in versioned buckets, newest first */
    bool has_buckets;                  /* that are versioned */
    bool has_links;
    bool has_acls; /* or other attributes with side effects; the model of inodes.h then judges modes and xattrs */
};

enum sim_tree_verb {
    /* changes */
    SIM_TREE_MAKE, /* `to_path`: the target of a symbolic link */
    SIM_TREE_SET,
    SIM_TREE_RENAME,
    SIM_TREE_UNLINK,
    SIM_TREE_LINK,
    SIM_TREE_EXCHANGE,
    SIM_TREE_SET_XATTR, /* `to_path`: the attribute */
    SIM_TREE_MOVE,      /* of older clients: a file only */
    SIM_TREE_REMOVE,    /* the same */
    SIM_TREE_RESTORE,
    SIM_TREE_PURGE,
    SIM_TREE_COMMIT,   /* an upload becomes a file */
    SIM_TREE_CREATE,   /* a mount reserves a name, or opens what is there */
    SIM_TREE_EDIT,     /* an upload, or a truncation, becomes the newest version of `at` */
    SIM_TREE_SNAPSHOT, /* a directory gets a snapshot or a schedule with the name `to_path` */
    SIM_TREE_REVIVE,   /* a directory comes back from the trash */
    SIM_TREE_VERSIONING,
    SIM_TREE_LOCK,   /* a version gets a retention or a legal hold */
    SIM_TREE_OTHER,  /* it changes nothing that the model has */
    SIM_TREE_HOLD,   /* likewise: holder `expected` of account `to_path` keeps snapshot `number` for `keep_ms` */
    SIM_TREE_EXTEND, /* likewise: the snapshot in the reply stays for `keep_ms`; `discards`: its holds end */
    /* changes whose time the server chooses */
    SIM_TREE_LEAVE, /* `session` gives up its reservation of `at`, or ends if that is 0 */
    SIM_TREE_DROP,  /* the reservation `at` goes, unless it has holders */
    SIM_TREE_KEEP,  /* the directory `at` becomes explicit, and with `is_object` a key */
    SIM_TREE_IMPLY, /* the directory `at`, which is no key, becomes implied */
    SIM_TREE_TRASH, /* the version `operation` is created in the trash of `path` */
    SIM_TREE_TICK,  /* the snapshot `number` is taken or changed, or `discards` it; `to_path`: the requested name */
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

/* What a request says about the versions of S3 objects, with the codes of core/wire/object_version.h. */
struct sim_tree_versions {
    uint64_t named; /* of listings: after_version */
    uint64_t added; /* the server's choice for a new version or marker */
    struct dfs_w_versioning wanted;
    struct dfs_retention retention;
    bool sets_retention;
    bool sets_hold;
    bool has_hold;
    bool is_aware; /* knows_versions, or wants_versions */
    bool bypasses; /* and its account may do so */
    bool is_expiry;
};

/* Fields without a comment are those of the messages in core/wire/schema.h. */
struct sim_tree_request {
    enum sim_tree_verb verb;
    enum dfs_kind kind;
    struct dfs_id operation; /* COMMIT, EDIT: the file */
    uint64_t wall_ns;        /* the server's clock; 0: not known */
    uint64_t session;
    uint64_t at;
    uint64_t to_at;
    struct dfs_text path;
    struct dfs_text to_path; /* of listings: `after` */
    struct dfs_text required;
    struct dfs_text consumed;
    struct dfs_w_attributes attributes;
    uint32_t sets;
    enum dfs_xattr_action action;
    uint64_t number;     /* SET: only this entry; others: only this version; 0: any */
    uint64_t folder;     /* COMMIT: the number of its directory, wherever that is now; 0: it goes by its path */
    uint64_t size_bytes; /* COMMIT, EDIT, TRASH: of the content, unless `is_composed` */
    uint64_t keep_ms;
    struct dfs_id expected; /* EDIT: the version that it changes; zeros: it is unconditional */
    struct dfs_w_exact exact;
    struct sim_tree_versions versions;
    uint16_t bucket_bytes;
    uint8_t replaces;
    bool has_exact;
    bool revives;
    uint8_t separates_links;
    bool is_composed; /* it reuses older content */
    bool is_unnamed;  /* TRASH: the version is hidden; SNAPSHOT, TICK: it is temporary */
    bool is_object;
    bool in_folder;
    bool publishes;
    bool if_absent;
    bool if_property;
    bool fills_reservation;
    bool discards;
    bool recursive;
    bool skips_below;
    bool wants_created; /* directories show when they were created, and not when they changed */
};

/* What a reply says. Zero or NULL means that it has no such field. */
struct sim_tree_answer {
    enum dfs_status status;
    uint64_t version;
    struct dfs_id file;
    uint64_t date_ns; /* of an object, if the item has the ctime */
    const uint64_t *size_bytes;
    const struct dfs_w_item *item;
    const struct dfs_w_state *state;
    const struct dfs_w_item *items;
    const struct dfs_w_details *details; /* of the item, or of each of the items */
    const struct dfs_w_entry *entries;
    const struct dfs_w_object *objects;
    uint64_t object_version; /* of a page: next_version */
    const struct dfs_w_bytes_8 *versions;
    uint32_t count; /* of items, entries or objects */
    bool more;
    bool is_explicit;
    struct dfs_text next;
    struct dfs_text xattrs;
    /* Of the server when it replied. If the version is unfinished, it returns the object that this has replaced, or
     * zeros; otherwise NULL. The checker `s3_object` judges which versions must be unfinished. */
    const struct dfs_id *(*replaced)(const void *server, const struct dfs_id *file);
    const void *server;
};

/* Only the root. The tree must not be moved afterwards. */
void sim_tree_init(struct sim_tree *tree, const struct sim_tree_owner *owner);
void sim_tree_close(struct sim_tree *tree);

/* Judges a reply, and makes the change if both it and the model say OK. false: *ret_why says what is wrong. */
bool sim_tree_judge(struct sim_tree *tree, const struct sim_tree_request *request, const struct sim_tree_answer *answer,
                    struct dfs_why *ret_why);

/* Compares all that is known of a name with what a server has. false: *ret_why says what differs. */
bool sim_tree_node_fits(struct sim_tree *tree, const struct sim_tree_node *node, const struct sim_tree_answer *found,
                        struct dfs_why *ret_why);

/* These return NULL if there is none. ANY means a directory, or else anything else; "" is the root. */
struct sim_tree_node *sim_tree_find(const struct sim_tree *tree, struct dfs_text path, enum dfs_kind kind);
struct sim_tree_node *sim_tree_around(const struct sim_tree *tree, struct dfs_text path);
struct sim_tree_node *sim_tree_entry(const struct sim_tree *tree, uint64_t entry); /* any of its names */

/* Whether the file is a version of an object in a versioned bucket. */
bool sim_tree_is_version(const struct sim_tree *tree, const struct sim_tree_inode *inode);

/* What precedes the last slash. */
struct dfs_text sim_tree_above(struct dfs_text path);

/* Iterates over all that is below `top`, in the order of paths. Begin with `top` itself. NULL: past the end. */
struct sim_tree_node *sim_tree_next(const struct sim_tree_node *top, const struct sim_tree_node *node);

/* Writes the terminated path, which ends in '/' for a directory other than the root. */
#define SIM_TREE_PATH_BYTES (2 * DFS_PATH_BYTES_MAX + 4)
struct dfs_text sim_tree_path(const struct sim_tree_node *node, char ret_text[SIM_TREE_PATH_BYTES]);

static inline bool sim_tree_is_regular(const struct sim_tree_node *node)
{
    return node != NULL && node->inode->is.kind == DFS_KIND_FILE && !node->inode->is_reserved;
}

#endif
