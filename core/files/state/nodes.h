/*
 * nodes.h - the table of nodes: by number, by entry, and by name.
 *
 * An entry usually has one node. After another host has replaced an open file it has several siblings, of which the
 * primary one is what lookups return. In a mount, the names are only a cache (dircache.h); requests use entries.
 *
 * A file may have the same name as a directory. It is then shown with a newline after its name. That spelling
 * finds the file only while the directory exists; otherwise a mount takes it for an ordinary name.
 *
 * A node with hard links is cached under the name that was used last.
 *
 * What is in a snapshot, and the index `.snapshots`, have entries of their own that the server cannot look up. Requests
 * name such a directory by its tick and number, and a file by its directory and name.
 */
#ifndef DFS_CORE_FILES_STATE_NODES_H
#define DFS_CORE_FILES_STATE_NODES_H

#include "core/base/avl.h"
#include "core/base/list.h"
#include "core/base/map.h"
#include "core/files/files.h"
#include "core/files/state/fences.h"
#include "core/wire/snapshot.h"

struct files_comparison;
struct files_dirty;

/* The lease on a directory. */
struct files_lease {
    uint64_t session;
    uint64_t id;
    uint64_t recalled; /* the highest ID that was */
    dfs_time_ns until;
    uint64_t cache;      /* the names that were learned under this lease carry this tag; 0: none are valid */
    uint64_t turn;       /* of this machine's last change of a name in the directory */
    uint32_t changing;   /* such changes that are in flight */
    bool is_complete;    /* every name in the directory has a node */
    bool has_times;      /* the directory's own attributes were learned under this lease */
    bool is_exclusive;   /* this mount has the write lease (write_leases.h) */
    bool is_fetching;    /* a listing is being fetched in the background (prefetch.h) */
    uint8_t aged_misses; /* lookups of listed names that were cached too long ago; wraps around */
    uint32_t creating;   /* CREATEs in flight */
    uint32_t gaps;       /* counts the events that have made it incomplete */
    dfs_time_ns complete_at;
    dfs_time_ns excluded_until; /* the end of its newest exclusion (exclusions.h) */
    dfs_time_ns missed_at;      /* a lookup went to the server */
    dfs_time_ns fetch_after;
    dfs_time_ns write_after; /* the write lease was refused or recalled */
    dfs_time_ns listed_at;   /* by a program */
    struct dfs_list link;    /* nodes->leased */
};

/* The extended attributes of a node, as they were last fetched (cache/xattr_cache.h). */
struct files_xattrs {
    dfs_time_ns at;
    uint64_t tag;    /* the node's `cache` at that time, if it was valid; or 0 */
    bool is_current; /* no reply since then may have shown another host's change */
    bool has_capability;
    uint32_t count;
    char text[];
};

struct files_times {
    uint64_t modified_ns;
    uint64_t changed_ns;
};

/* The server has given a commit later times, for the sake of other hosts' backups. Programs here had already seen the
 * earlier ones, and git or tar would take a difference for a change. So this host keeps showing those. */
struct files_own_times {
    struct files_times stored;
    struct files_times shown;
};

struct files_node {
    uint64_t number;
    struct dfs_list link;     /* nodes->all, least recently used first */
    struct dfs_list due;      /* files->due_nodes */
    struct dfs_list compacts; /* files->compaction.queue */
    uint64_t looks;           /* that FORGET will take back */
    uint32_t uses;            /* by handles, requests, and the nodes in it */

    /* Handles. */
    uint32_t handles;
    uint32_t readers;
    uint32_t writers;           /* whose writes go to this node, and requests that truncate it */
    uint32_t viewers;           /* that only read: nothing but a lock or a new open takes their content away */
    uint32_t followers;         /* that read and append */
    uint32_t lockers;           /* lock owners, not handles */
    bool may_be_mapped;         /* for writing: it has had a handle that reads and writes */
    struct files_users openers; /* of the handles that write; the kernel's writeback is theirs */

    /* The last known name. */
    struct files_node *parent;
    char *name;
    bool is_beside;
    bool is_named;  /* the name leads here */
    bool is_listed; /* it stays while it has its name, even if the kernel does not know it */
    struct dfs_avl_node at;
    uint64_t cache; /* the parent's tag when the name and the attributes were learned */
    dfs_time_ns cached_at;

    uint64_t entry; /* 0: the file has not been committed, and this is no mount */
    bool is_primary;
    bool is_frozen; /* another host has replaced the file; this is the old content */
    struct dfs_list siblings;

    /* What the metadata server has said. */
    enum dfs_kind kind;
    struct dfs_id file;
    uint64_t version;
    uint64_t size_bytes;
    uint32_t blocks;
    struct dfs_w_state state;
    struct dfs_w_attributes attributes;
    uint64_t changed_ns;
    struct files_own_times *own_times; /* or NULL */
    char *target;
    uint64_t turn;          /* all of this is at least as new as that turn */
    dfs_time_ns seen_at;    /* and as that time; 0: the attributes are stale */
    dfs_time_ns looked_at;  /* when a lookup last returned it */
    dfs_time_ns offered_at; /* when the kernel last got it by name; an open through a bind mount has no lookup */
    dfs_time_ns refused_at; /* when an open was told to look the name up again */
    uint64_t newest_seen;   /* a version that is known to exist; higher than `version`: the node is behind */
    uint64_t overridden;    /* a version that was seen while uncommitted changes overrode it; 0: none */
    bool must_follow;       /* those changes were discarded, and programs may have opened it since that version */

    struct {
        uint64_t fits_until;  /* writes fit while the machine's grown_bytes do not exceed this */
        dfs_time_ns known_at; /* 0: never */
    } quota;

    struct files_xattrs *xattrs; /* NULL: not cached */
    bool has_stale_acl;          /* the kernel may have cached an older one, which it drops at a GETATTR */

    bool was_behind;    /* when a lookup last returned it */
    bool is_refreshing; /* in the background */
    bool is_exclusive;  /* its reservation is */
    bool is_scratch;    /* it was removed here before its first commit, so closing it commits nothing */
    bool is_unnamed;    /* it was created without a name, and is a scratch file until it gets one */
    bool is_synced;     /* this version is on stable storage for certain */
    bool is_unsynced;   /* this host has committed it without a sync */
    bool is_transient;  /* this host has committed to it after its removal, so only sessions keep that content */
    bool merges;        /* as in the access of the first of its writers */
    uint64_t pin_round;
    struct files_dirty *dirty; /* NULL: nothing is being written */

    /* Write-behind (queue.h). */
    uint32_t queued;  /* changes of it, or of names in it, that the server does not have yet */
    uint32_t unready; /* those that an upload must wait for */
    bool is_unborn;   /* they include its creation, so `file` is not known */
    bool is_closing;  /* its close was answered, and its commit is queued */
    bool is_lost;     /* a change of it has failed, which fsync must report */

    /* The kernel's pages (pages.h). */
    uint64_t content;                    /* grows whenever the bytes change behind the kernel's back */
    uint64_t pages;                      /* its pages are valid for this value of `content` */
    uint64_t touched;                    /* the value at which it last read or wrote any; 0: it has none */
    uint64_t invalidating;               /* the value for which an invalidation is in progress; 0: none is */
    struct files_comparison *comparison; /* finds the ranges that another host has changed; or NULL */
    /* The values of `content` after `since` and up to `until` have changed no byte below `from`. */
    struct {
        uint64_t since, until, from;
    } tail;
    /* A write that waits for room is in the kernel's pages already. If they are dropped, reading them again waits. */
    struct {
        uint64_t from, to; /* equal: no write waits */
        struct dfs_list reads;
    } held;
    bool has_grown;    /* without the kernel's knowledge, so the next invalidation carries the size */
    bool wants_writes; /* the next invalidation collects the pages that programs have modified */
    uint32_t discards; /* in progress; the kernel's writeback is refused meanwhile */
    struct dfs_list awaiting_pages;

    /* Of a directory. */
    struct files_lease lease;
    struct {
        uint64_t tick, folder;
    } past;            /* as in the part PAST; zeros: it is live */
    uint64_t shown_in; /* the parent in which the kernel last got it, by the kernel's number */
    uint16_t alias;    /* the upper bits of the number that the kernel gets */
    bool is_moving;    /* a lookup has returned it in another parent, and no request has used it since */
};

/* The nodes of a handover that are not in the table yet (handover/leaves.h). */
struct files_undecoded {
    /* Adds the one with this number or entry, if there is one. */
    void (*decode)(struct files_undecoded *undecoded, uint64_t key, bool is_entry);
};

struct files_nodes {
    struct files_undecoded *undecoded; /* NULL: none */
    struct dfs_map by_number;
    struct dfs_map by_entry; /* the primary ones */
    struct dfs_avl by_name;
    struct dfs_list all;
    struct dfs_list leased; /* directories, in the order in which they were first leased */
    struct files_node *root;
    const char *root_path;
    dfs_time_ns root_checked_at; /* when the server was last asked what is at that path (cache/refresh.h) */
    uint64_t number_last;
    uint64_t turn;       /* orders the questions to the metadata server, and this machine's changes */
    size_t xattrs_bytes; /* cached in all nodes */
    uint32_t most;
    bool has_listed; /* some may be `is_listed` */
    uint32_t wanted; /* evictions begin beyond this */
    uint32_t excess; /* nodes that were made beyond it since the last evictions */
};

void dfs_files_nodes_init(struct files_nodes *nodes, const char *root_path, uint32_t most, uint64_t seed);
void dfs_files_nodes_close(struct files_nodes *nodes);

/* These return NULL if there is none. */
struct files_node *dfs_files_node_find(const struct files_nodes *nodes, uint64_t number);
struct files_node *dfs_files_node_primary(const struct files_nodes *nodes, uint64_t entry);

/* The number for answers. dfs_files_node_find also accepts the node's earlier ones. */
uint64_t dfs_files_node_alias(const struct files_node *node);

/* It is a directory that the kernel may still have in another parent. */
bool dfs_files_node_has_moved(const struct files_node *node, const struct files_node *parent);

/* The kernel has the node in this directory from now on. */
void dfs_files_node_show(struct files_node *node, const struct files_node *parent);

/* The same for the answer to a lookup, which the kernel may reject. Linux cannot move a directory's dentry to another
 * parent while any rename holds its locks. It fails with ESTALE then, and repeats the lookup once. So if a moved directory
 * is looked up twice without being used, it gets a new alias, which is a new inode to the kernel. mkdir does not
 * repeat it, so the alias is given at once if a rename is known to be in progress. */
void dfs_files_node_offer(struct files_node *node, const struct files_node *parent, bool is_renaming);

/* NULL: there are too many. It is freed when its last use or look ends, so the caller must begin one. */
struct files_node *dfs_files_node_new(struct files_nodes *nodes, enum dfs_kind kind);
struct files_node *dfs_files_node_use(struct files_node *node);
void dfs_files_node_leave(struct files_nodes *nodes, struct files_node *node); /* NULL is fine */
void dfs_files_node_forget(struct files_nodes *nodes, struct files_node *node, uint64_t times);

/* Makes it the primary node of this entry, and the previous one its sibling, if that is in use. Entry 0: of none. */
void dfs_files_node_promote(struct files_nodes *nodes, struct files_node *node, uint64_t entry);

/* Begin with the node itself; the walk is over when it returns there. */
static inline struct files_node *dfs_files_node_sibling(const struct files_node *node)
{
    return dfs_container_of(node->siblings.next, struct files_node, siblings);
}

/* Whether programs also use the current content through a sibling, which has pages and a dirty file of its own. */
bool dfs_files_node_has_twin(const struct files_node *node);

static inline bool dfs_files_node_is_past(const struct files_node *node)
{
    return dfs_entry_is_past(node->entry);
}

static inline void dfs_files_node_take_past(struct files_node *node, const struct dfs_w_past *past)
{
    node->past.tick = past->tick;
    node->past.folder = past->folder;
}

static inline bool dfs_files_node_is_behind(const struct files_node *node)
{
    return node->newest_seen > node->version;
}

/* The times that programs on this host see. */
struct files_times dfs_files_node_times(const struct files_node *node);
/* They see these in place of the node's present ones, for as long as each of those lasts; NULL: the real ones. */
void dfs_files_node_show_times(struct files_node *node, const struct files_times *shown);

/* Takes over all that the metadata server says, except the entry and the name. */
void dfs_files_node_take(struct files_node *node, const struct dfs_w_item *item, const struct dfs_w_state *state);

/* The part of that which concerns extended attributes. Replies only tell whether there are any. */
void dfs_files_node_take_xattrs(struct files_node *node, const struct dfs_w_state *state);
void dfs_files_node_drop_xattrs(struct files_nodes *nodes, struct files_node *node);

/* A name as it is stored. false: no file can have it. */
struct files_name {
    struct files_node *parent;
    char text[DFS_PATH_BYTES_MAX + 1];
    bool is_beside;
    bool is_long; /* as the program has given it, it exceeds NAME_MAX */
};
bool dfs_files_name_set(struct files_name *name, struct files_node *parent, const char *text);

/* The node that was last seen there, or NULL. */
struct files_node *dfs_files_node_at(const struct files_nodes *nodes, const struct files_name *name);

/* The known names of a directory, in byte order, without its index. `after` NULL: the first. Returns NULL at the end. */
struct files_node *dfs_files_node_child(const struct files_nodes *nodes, const struct files_node *folder,
                                        const struct files_node *after);
/* The directory may have a name without a node. */
void dfs_files_folder_gap(struct files_node *folder);
/* A name has come or gone at this time. */
void dfs_files_folder_touch(struct files_node *folder, uint64_t at_ns);
/* Makes it the last to be evicted. */
void dfs_files_node_touch(struct files_nodes *nodes, struct files_node *node);
/* The name leads to the node from now on. The name is not cached until the caller tags it. */
void dfs_files_node_place(struct files_nodes *nodes, struct files_node *node, const struct files_name *name);
/* Its name no longer leads here, and it is not known what is there instead. */
void dfs_files_node_unname(struct files_nodes *nodes, struct files_node *node);
/* The same, but nothing is there for certain. */
void dfs_files_node_vacate(struct files_nodes *nodes, struct files_node *node);

/* The path of a name in a directory, or of the directory with "". TOO_LARGE; NOT_FOUND: it is not known. */
enum dfs_status dfs_files_path_of(const struct files_nodes *nodes, const struct files_node *node, const char *name,
                                  char ret_path[DFS_PATH_BYTES_MAX + 1]);

/* Writes the last known path for messages, or only the name, and returns it. */
const char *dfs_files_path_said(const struct files_nodes *nodes, const struct files_node *node,
                                char path[DFS_PATH_BYTES_MAX + 1]);

#endif
