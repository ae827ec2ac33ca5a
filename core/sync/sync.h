/*
 * sync.h - the tree engine. One machine makes one target equal to one source, or reports how they differ.
 *
 * The two may be in different clusters, so the host owns the clients and passes commands and answers along.
 * README.md has the rules, and the policy of each command.
 */
#ifndef DFS_CORE_SYNC_SYNC_H
#define DFS_CORE_SYNC_SYNC_H

#include "core/client/client.h"
#include "core/env/marks.h"
#include "core/sync/tree.h"

/* Files are cloned within a cluster, and transferred between sites. A tree at no site is empty. */
enum dfs_site { DFS_SITE_NONE, DFS_SITE_LOCAL, DFS_SITE_FIRST, DFS_SITE_SECOND, DFS_SITE_COUNT };

struct dfs_sync_tree {
    enum dfs_site site;
    const char *path;       /* of the directory; in a cluster, it may lead into a snapshot */
    struct dfs_w_past past; /* the `tick` and `folder` of a snapshot of that directory; tick 0: none */
    uint64_t created_ms;    /* of an earlier copy */
};

/* The bases are optional, and at the sites of the source and the target. The target's base is its last copy. The
 * source's base is the snapshot of which that is a complete copy. */
enum dfs_sync_side { DFS_SOURCE, DFS_TARGET, DFS_SOURCE_BASE, DFS_TARGET_BASE, DFS_SIDES };

enum dfs_sync_mode {
    DFS_SYNC_COPY,
    DFS_SYNC_DRY_RUN, /* reports what COPY would do */
    DFS_SYNC_VERIFY,  /* the same, but compares every byte */
    DFS_SYNC_LIST,    /* reports each entry of the source as added, in one pass; `only` is a plain prefix */
};

/* A conflict is an entry of the target that equals neither the source nor the target's base. It refuses the run. FILES:
 * only regular files without an origin count, because an interrupted copy of another source may have made the rest. */
enum dfs_sync_guard { DFS_GUARD_NONE, DFS_GUARD_FILES, DFS_GUARD_ALL };

/* Which existing directories keep their attributes. With ALL, one that differs in nothing else gets its time. */
enum dfs_sync_spares { DFS_SPARES_NONE, DFS_SPARES_TOP, DFS_SPARES_ALL };

/* Zeros select the defaults. Scenarios scale them down. */
struct dfs_sync_limits {
    uint32_t window;       /* entries in progress */
    uint32_t page_entries; /* of a listing */
    uint64_t part_bytes;   /* of a large file; an interruption costs at most one part of each file in progress */
    uint64_t shared_bytes; /* fewer are transferred again, instead of being taken from another file */
    uint64_t hold_ms;      /* renewed 24 times as often */
};

/* All that it points to must outlive the machine. */
struct dfs_sync_policy {
    struct dfs_sync_tree trees[DFS_SIDES];
    const struct dfs_sync_tree *copies; /* earlier ones at the target's site, newest first, to take content from */
    size_t copies_count;
    const char *only; /* a file or directory in the trees, without a slash at the end; NULL: everything */
    /* Returns true to exclude a path: that entry, and all below it, is neither copied, compared nor removed. It is
     * never called for the top. NULL: nothing is excluded. */
    bool (*excludes)(const void *ctx, const char *path);
    const void *excludes_ctx;
    /* Makes it a mirror, which records origins, reuses content and continues large files. In a cluster, their parts are
     * in this directory, which no walk enters. Locally, any text will do. */
    const char *staging;
    const char *undo;          /* first takes the snapshot UNDO-TICK of the target, and deletes it if nothing changes */
    uint64_t undo_keep_ms;     /* 0: it is an ordinary snapshot that stays */
    struct dfs_id holder;      /* of its holds. A run that removes leaves them if it stops early, for its repetition */
    uint64_t bytes_per_s;      /* of reads from a cluster; 0: no limit */
    struct dfs_client_put put; /* ack, durability, precondition, if_version and block_size_bytes of new files */
    struct dfs_sync_limits limits;
    enum dfs_sync_mode mode;
    enum dfs_sync_guard guard;
    enum dfs_sync_spares spares;
    unsigned drops_xattrs; /* classes that are neither copied nor compared */
    uint32_t umask;        /* for a plain download of an entry whose mode nobody chose */
    uint32_t uid;          /* who owns the files of such a download */
    bool is_file;          /* the source and the target are no directories, but one file each */
    bool drops_owners;     /* neither are owners, nor the set-ID bits of files */
    bool inherits;         /* an entry without an ACL may inherit or keep one of the target's own */
    bool tolerates;        /* what the target cannot store, or the account cannot see, is only a warning */
    bool is_exact;         /* a local tree has properties, as that of a mirror does, and their absence counts */
    bool removes;          /* what the source lacks */
    bool overwrites;       /* writes every file, and needs no right to read the target */
    bool by_time;          /* files with equal sizes and times are equal, except those that the target's base has */
    bool keeps_newer;      /* leaves files of the target alone that have a later time than the source's */
    bool one_file_system;  /* a mount point is not entered in the source, and is skipped in the target */
    bool reads_all;        /* does not skip what the bases prove to be unchanged */
    bool repairs;          /* only replaces files with lost blocks */
    bool revives;          /* the source is a snapshot of the target; with `undo`, moved directories are renamed back */
    bool shares_all;       /* as in dfs_client_clone */
    bool weighs_risks;     /* asks the host for consent if the survey finds any; not with `undo` or `guard` */
    bool nests;            /* the target, in a cluster, is a directory that the user named plus the source's name */
    bool may_be_itself;    /* the local tree is on a mount of the cluster, and overlaps the other tree */
    bool keeps_sealed;     /* the target does not encrypt, so the run is refused if it would get a sealed file */
    bool freezes;          /* reads a live source from a temporary snapshot, if it may take one */
};

#define DFS_SEALED_REFUSED_WORDS \
    "the target's cluster would store client-side encrypted files unencrypted; run there: " \
    "dfs config set data_transport sealed, or add --allow-unencrypted"

/* How two entries differ. */
#define DFS_DIFFERS_CONTENT 1u /* or the kind */
#define DFS_DIFFERS_ATTRIBUTES 2u
#define DFS_DIFFERS_PROPERTIES 4u
#define DFS_DIFFERS_SPLIT 8u   /* hard links of the source are separate files in the target */
#define DFS_DIFFERS_JOINED 16u /* the reverse */

enum dfs_sync_news {
    DFS_SYNC_ADDED,
    DFS_SYNC_MODIFIED, /* a directory's time alone does not count */
    DFS_SYNC_REMOVED,
    DFS_SYNC_MOVED,   /* `words` has the directory's previous path */
    DFS_SYNC_OMITTED, /* the entry, and what is below it, may be missing or outdated */
    DFS_SYNC_REFUSED, /* the entry is a reason to refuse the run; PRECONDITION_FAILED: a conflict */
    DFS_SYNC_WARNING, /* the same `words`, which are static, may come for many entries */
    DFS_SYNC_NEWS_COUNT
};

/* Valid during the call only. Reports come in no particular order. */
struct dfs_sync_report {
    enum dfs_sync_news news;
    const char *path;
    const struct dfs_tree_entry *source; /* never NULL, like the next */
    const struct dfs_tree_entry *target; /* as it was */
    unsigned differs;
    enum dfs_status status;
    enum dfs_reason reason;
    const char *words;
    struct dfs_w_item stored; /* in a cluster; without texts */
    uint8_t replicas;         /* durable ones of `stored` */
    dfs_duration_ns took_ns;
};

/* Signs that a run is a mistake. The comments say what is counted. */
enum dfs_sync_risk_kind {
    DFS_RISK_ITSELF,         /* 1, for policy.may_be_itself */
    DFS_RISK_FILLS_PARENT,   /* 1, if the target has a directory with the source's own name */
    DFS_RISK_EMPTIES,        /* removed files, if they are all or most of the target, and were not just renamed */
    DFS_RISK_REPLACES_NEWER, /* files that are replaced by older ones */
    DFS_RISK_REMOVES_NEWER,  /* removed files that no copy has put there */
    DFS_RISK_TAKES_OVER,     /* directories in use that get another owner or other permissions */
    DFS_RISK_DISOWNS,        /* replaced files of other users, with policy.drops_owners */
    DFS_RISK_REOPENS,        /* entries that get wider permissions from a source that has changed less recently */
    DFS_RISK_NESTS,          /* entries of the source that exist beside the new target already */
    DFS_RISK_ENTERS_MOUNT,   /* mount points below which everything is removed */
    DFS_RISK_QUOTA,          /* quotas that the result exceeds; the examples are whole sentences */
    DFS_RISK_KINDS
};

#define DFS_RISK_EXAMPLES 5
#define DFS_RISK_REFUSED_WORDS "nothing was changed; if this is what you want, repeat it with --force"

struct dfs_sync_risk {
    uint64_t count;
    char *examples[DFS_RISK_EXAMPLES]; /* the first paths in byte order, and then NULL */
};

/* The source of a PUT or the sink of a GET, whose number the host fills in. Valid until the answer, which comes when
 * the host no longer uses it. */
struct dfs_sync_data {
    uint8_t *bytes; /* memory, or NULL */
    size_t count;
    const char *root; /* PUT: a local file, whose size, holes and time the host also fills in */
    const char *path;
    const struct dfs_tree_entry *entry; /* PUT: that file, as it was listed */
    uint64_t stage;                     /* GET: gets the bytes at their offsets in the file */
};

/* The host answers each call once, possibly before it returns. `argument` is valid only during the call. */
struct dfs_sync_host {
    void *ctx;
    void (*command)(void *ctx, uint64_t id, enum dfs_site site, enum dfs_client_command code, const void *argument,
                    const struct dfs_sync_data *data);
    void (*local)(void *ctx, uint64_t id, const struct dfs_tree_op *op);
    void (*report)(void *ctx, const struct dfs_sync_report *report);
    /* At most once, before the first change, and also in a dry run. The risks stay valid until dfs_sync_consent. */
    void (*ask)(void *ctx, const struct dfs_sync_risk risks[DFS_RISK_KINDS]);
    void (*mark)(void *ctx, enum dfs_mark_name mark); /* may be NULL */
};

struct dfs_sync_view {
    bool is_closing; /* it only releases its holds and snapshots */
    bool is_over;
    /* Not OK: the run was refused, or has stopped early. Otherwise the target is complete, but for the omissions. */
    enum dfs_status status;
    char words[DFS_WORDS_BYTES_MAX + 1];
    bool has_changed;     /* a change of the target was attempted */
    bool has_kept_extras; /* nothing was removed, because an entry that may be copied later was omitted */
    uint64_t source_tick; /* of the snapshot that is read; 0: none */
    uint64_t undo_tick;   /* 0: there is no such snapshot */
    uint64_t counts[DFS_SYNC_NEWS_COUNT];
    uint64_t transferred_bytes;
    /* Until the plan is complete, only `seen` is meaningful. */
    bool is_planned;
    uint64_t seen;
    uint64_t entries_planned, entries_done;
    uint64_t bytes_planned, bytes_done;
};

struct dfs_sync;

struct dfs_sync *dfs_sync_new(const struct dfs_sync_policy *policy, const struct dfs_sync_host *host);
void dfs_sync_free(struct dfs_sync *sync); /* at any time at which the host no longer uses what it was given */

/* These only take note, so they may be called from within a client's step or the machine's own. A step must follow. */
void dfs_sync_answer(struct dfs_sync *sync, uint64_t id, const struct dfs_client_result *result);
void dfs_sync_answer_local(struct dfs_sync *sync, uint64_t id, const struct dfs_tree_done *done);
void dfs_sync_consent(struct dfs_sync *sync, bool consents); /* answers `ask`; without it, the run is REFUSED */
void dfs_sync_cancel(struct dfs_sync *sync);                 /* the host cancels the commands that are running */

/* Returns the time of the next step if no answer comes before. Not to be called from within a client's step. */
dfs_time_ns dfs_sync_step(struct dfs_sync *sync, dfs_time_ns now);

const struct dfs_sync_view *dfs_sync_view(const struct dfs_sync *sync);

#endif
