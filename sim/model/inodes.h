/*
 * inodes.h - a model of a few names, their inodes, their trash and the open descriptors, as two accounts use them.
 *
 * The owner may do everything. The guest has a scope, which differs from name to name. Changes come one at a time. The
 * model follows the manual, shares no code with the cluster, and holds it to these rules:
 *
 * - An operation on a name changes no inode's content. Restoring another inode's version changes only that name.
 * - An open inode keeps its entry, also when it is removed and restored. It stays readable when it loses names.
 * - A version keeps its attributes and properties on its way through the trash.
 * - A new inode gets the default ACL of its directory, which limits its mode. Extended attributes then stay with it,
 *   except that a change of content or owner removes its capability.
 * - No sequence of the guest's requests makes content readable to it that was not.
 * - Each byte keeps at least the replication and encryption with which it was written.
 *
 * What only the cluster can choose, such as an entry, is 0 until a reply shows it. Later replies must agree.
 */
#ifndef DFS_SIM_MODEL_INODES_H
#define DFS_SIM_MODEL_INODES_H

#include "core/base/status.h"
#include "core/conf/text.h"
#include "core/wire/message.h"

#define SIM_INODES_NAMES 6
#define SIM_INODES_DESCRIPTORS 4
#define SIM_INODES_TRASH 16
#define SIM_INODES_MAX 1024 /* inodes, and also contents, in the life of a model */

/* What the guest may do with a name. The quota covers the names that it may read and write. */
enum sim_access { SIM_ACCESS_NONE, SIM_ACCESS_READ, SIM_ACCESS_WRITE, SIM_ACCESS_BOTH };

struct sim_protection {
    uint8_t replicas;
    bool is_sealed;
};

/* The bytes of a version. They do not change once a model has them. */
struct sim_bytes {
    uint32_t number; /* unique, and below SIM_INODES_MAX */
    uint32_t size;
    uint8_t *at;
    struct sim_protection *protections; /* one for each byte */
};

struct sim_bytes_set {
    uint64_t words[SIM_INODES_MAX / 64];
};

enum sim_xattr { SIM_XATTR_ACL, SIM_XATTR_CAPABILITY, SIM_XATTR_TRUSTED, SIM_XATTRS };

/* The value of an extended attribute is a number. That of an ACL also gives its permissions. */
static inline uint32_t sim_inodes_acl_mode(uint32_t number)
{
    return 0700 | (number & 077);
}

struct sim_inode_version {
    uint32_t inode; /* from 1; 0: there is no version */
    const struct sim_bytes *content;
    struct dfs_w_attributes attributes; /* mode 0: mode and owner are not known; modified_ns 0: the time is not */
    uint32_t property;                  /* the value of its only property; 0: it has none */
    uint32_t xattrs[SIM_XATTRS];        /* the same */
    struct dfs_id file;
};

static inline bool sim_inodes_has_xattrs(const struct sim_inode_version *version)
{
    return (version->xattrs[SIM_XATTR_ACL] | version->xattrs[SIM_XATTR_CAPABILITY] |
            version->xattrs[SIM_XATTR_TRUSTED]) != 0;
}

struct sim_trashed {
    struct sim_inode_version version;
    uint32_t name;
    uint64_t number;
};

struct sim_descriptor {
    uint32_t inode; /* 0: it is closed */
    bool is_guest;
    bool is_fixed;                   /* of libdfs: it does not follow the edits of others */
    bool is_posix;                   /* it follows replacements too */
    bool is_frozen;                  /* other descriptors follow no edits after a replacement */
    bool was_replaced;               /* by somebody else, since it was opened */
    bool has_other_permissions;      /* the inode has had another mode or owner since then */
    bool had_xattrs;                 /* or those; libdfs does not pass on the group bits of such a file */
    bool may_be_denied;              /* the guest's: somebody has moved the file to where the guest may not read */
    uint32_t names;                  /* a bit for each name that the file has had since it was opened */
    struct sim_inode_version newest; /* of the inode, even if that has no name */
    struct sim_bytes_set visible;    /* what a read may return */
};

/* Plain data, so it can be copied. */
struct sim_inodes {
    enum sim_access access[SIM_INODES_NAMES];
    struct sim_inode_version names[SIM_INODES_NAMES];
    uint32_t default_acls[SIM_INODES_NAMES];    /* of the directory of each name; 0: none */
    struct sim_trashed trash[SIM_INODES_TRASH]; /* the oldest first */
    uint32_t trash_count;
    struct sim_descriptor descriptors[SIM_INODES_DESCRIPTORS];
    uint64_t files_max; /* the quota */
    uint64_t bytes_max;

    /* The version that the last change has pushed out, until a listing shows it in the trash. */
    struct sim_inode_version displaced;
    uint32_t displaced_names; /* a bit for each name that may list it */
    bool must_be_kept;

    struct sim_bytes_set disclosed; /* the guest wrote these, or the owner has put them where the guest may read */
    struct sim_bytes_set held[SIM_INODES_NAMES]; /* what each name has had in its present directory */
    uint32_t inodes;
    uint64_t entries[SIM_INODES_MAX];
    const struct sim_bytes *newest[SIM_INODES_MAX]; /* each inode's last content, whether or not it has a name */
    bool may_have_newer[SIM_INODES_MAX];            /* libdfs may have committed to it before it noticed the removal */
};

enum sim_inodes_verb {
    SIM_INODES_PUT,     /* by path; `attributes` apply unless their mode is 0 */
    SIM_INODES_EDIT,    /* through `descriptor` */
    SIM_INODES_REPLACE, /* the same */
    SIM_INODES_LINK,
    SIM_INODES_RENAME,
    SIM_INODES_EXCHANGE,
    SIM_INODES_MOVE_DIRECTORY, /* the name and its trash get `access` */
    SIM_INODES_REMOVE,
    SIM_INODES_RESTORE, /* `trashed`, at its own name */
    SIM_INODES_PURGE,   /* the same */
    SIM_INODES_SET_ATTRIBUTES,
    SIM_INODES_SET_PROPERTY,
    SIM_INODES_SET_XATTR /* `xattr` gets `value`; 0 removes it */
};

struct sim_inodes_change {
    enum sim_inodes_verb verb;
    bool is_guest;
    uint32_t name;
    uint32_t to_name;
    uint32_t trashed;
    uint32_t descriptor;
    enum sim_access access;
    const struct sim_bytes *content;
    struct dfs_w_attributes attributes;
    uint32_t property;
    enum sim_xattr xattr;
    uint32_t value;
    bool was_unnamed;      /* PUT: the file was created in the directory of `to_name`, and is linked now */
    bool appends;          /* PUT: it is an edit, not a replacement */
    bool may_overdraw;     /* a mount has accepted its writes, so a full quota need not refuse it */
    bool clones_itself;    /* PUT: the source is the whole file, so descriptors keep following it */
    bool separates;        /* PUT: other names of the file keep their content */
    bool can_read;         /* RESTORE: the guest has just read this version */
    uint64_t entry;        /* RESTORE: the one that the name has afterward, for the cases that leave a choice */
    bool leaves_mode_open; /* PUT: the manual does not say which mode and owner the file gets */
};

/* The statuses with which a change may end: a bit for each. */
typedef uint64_t sim_statuses;
#define SIM_STATUS_BIT(status) (UINT64_C(1) << (status))

void sim_inodes_init(struct sim_inodes *model, const enum sim_access access[SIM_INODES_NAMES]);

/* Returns the permitted statuses. If OK is one of them, `ret_after` is the state after a success. The trash must have
 * room for one more version, and every name must have been listed since the last change that displaced one. */
sim_statuses sim_inodes_change(const struct sim_inodes *model, const struct sim_inodes_change *change,
                               struct sim_inodes *ret_after);

/* `how` gives is_guest, is_fixed and is_posix. The name must exist. */
void sim_inodes_open(struct sim_inodes *model, uint32_t descriptor, uint32_t name, struct sim_descriptor how);

/* libdfs is about to commit this descriptor by path. Its first attempt may still reach an inode without names. */
void sim_inodes_fall_back(struct sim_inodes *model, uint32_t descriptor);

/* A bit for each name of the inode. With `access`, only for those that allow the guest at least that. */
uint32_t sim_inodes_names(const struct sim_inodes *model, uint32_t inode, enum sim_access access);

/* The files and bytes that count for the quota. */
struct dfs_w_quota sim_inodes_usage(const struct sim_inodes *model);

static inline bool sim_bytes_set_has(const struct sim_bytes_set *set, const struct sim_bytes *content)
{
    return (set->words[content->number / 64] >> content->number % 64 & 1) != 0;
}

/* The judges return false if the cluster's reply contradicts the model, and then set `ret_why`. */

/* The reply to VERSIONS for a name. The model learns where the displaced version went. */
bool sim_inodes_judge_versions(struct sim_inodes *model, uint32_t name, const struct dfs_w_version *versions,
                               uint32_t count, struct dfs_why *ret_why);

/* All names have been listed since the last change. */
bool sim_inodes_judge_trash(struct sim_inodes *model, struct dfs_why *ret_why);

/* The entry, size and attributes of a current or trashed version of the model. */
bool sim_inodes_judge_item(struct sim_inodes *model, struct sim_inode_version *version, const struct dfs_w_item *item,
                           struct dfs_why *ret_why);

bool sim_inodes_judge_entry(struct sim_inodes *model, uint32_t inode, uint64_t entry, struct dfs_why *ret_why);

/* A whole file that was read. `content`: the one with these bytes; NULL: nobody has written them. */
bool sim_inodes_judge_read(const struct sim_inodes *model, uint32_t descriptor, const struct sim_bytes *content,
                           struct dfs_why *ret_why);

/* How the block is stored that holds this range. */
bool sim_inodes_judge_block(const struct sim_bytes *content, struct dfs_w_span span, struct sim_protection found,
                            struct dfs_why *ret_why);

#endif
