/*
 * disk_internal.h - structs that disk_sim.c, disk_file.c and disk_crash.c share. No other file includes it.
 */
#ifndef DFS_NET_SIM_DISK_INTERNAL_H
#define DFS_NET_SIM_DISK_INTERNAL_H

#include "net_sim/disk_name.h"
#include "net_sim/host_internal.h"

struct sim_dirty {
    struct sim_page *stored; /* the content of the page on stable storage */
    uint32_t place;          /* of the page */
    uint32_t since_s : 31;   /* the world's second in which it became dirty */
    bool lost : 1;           /* a failed sync marked it clean, so no later sync writes it */
};

/* A file has room for this many pages in its own struct. A block of 4 KB with its header and checksums needs two. */
#define SIM_PAGES_OWN 2

/*
 * Members stand in the order of use. Most files are blocks: written once, read rarely, and removed long after their
 * last use. Reading and removing such a file needs only the first cache line.
 */
struct sim_file {
    struct sim_name *name;         /* the present name; NULL: removed */
    struct sim_name *durable_name; /* the name on stable storage; NULL: none */
    union {
        struct sim_page *own[SIM_PAGES_OWN];
        struct sim_page **outside; /* if it has more: an array of the pages, then the marks */
    } pages;
    uint64_t bytes;
    uint32_t page_count;
    uint32_t charged_units; /* counted against the disk's capacity */
    uint32_t dirty_count;
    uint32_t changes;    /* changes of its name that are not durable */
    uint32_t references; /* pending syncs */
    bool open;
    bool suspect : 1;  /* the flag of core/env/env.h */
    bool broken : 1;   /* was open when the disk vanished */
    bool reopened : 1; /* so it is read through another descriptor, which does not break */
    bool settled;      /* closed and wholly on stable storage */
    bool is_outside;   /* pages.outside, marks.capacity */

    uint64_t durable_bytes;
    union {
        uint32_t own[SIM_PAGES_OWN];
        uint32_t capacity; /* room for pages in pages.outside */
    } marks;               /* of each page, 1 + its place in `dirty`; 0: it is on stable storage */
    struct sim_dirty *dirty;
    struct dfs_list of_disk; /* in disk->active, while it is not settled */
    uint32_t dirty_capacity;
    uint32_t reserved_units;
    uint64_t number; /* unique on the disk; the draws of a crash depend on it */
    uint64_t version;
};

#define SIM_CACHE_LINE 64
static_assert(offsetof(struct sim_file, durable_bytes) == SIM_CACHE_LINE, "what rests needs one line");
static_assert(sizeof(struct sim_file) == 2 * SIM_CACHE_LINE, "and a file two");

/* A creation, rename or removal that no SYNC_DIR has made durable. */
struct sim_change {
    struct sim_change *next;
    struct sim_file *file;
    struct sim_name *name; /* NULL: removed */
    uint64_t number;
    dfs_time_ns at;
    bool kept; /* used while a crash is decided */
    uint8_t pool_class;
};

struct sim_capture {
    struct sim_page *page;
    uint32_t place;
};

struct sim_disk_pending {
    struct sim_item item; /* must be first, because the world casts it */
    struct dfs_list of_disk;
    struct sim_disk *disk;
    struct sim_host *host;
    enum dfs_disk_verb verb;
    enum dfs_status status;
    uint64_t token;
    uint64_t number;
    struct sim_name *name;
    struct sim_name *name2;
    struct dfs_buf *buf;
    size_t buf_offset;
    uint64_t offset;
    uint64_t length;
    uint64_t count;        /* of the answer */
    struct sim_file *file; /* SYNC: the file that had the name at submission */
    struct sim_capture *captured;
    uint32_t captured_count;
    uint64_t captured_bytes;    /* its size then */
    uint64_t changes_until;     /* SYNC_DIR: makes changes up to this number durable */
    uint64_t versions_until;    /* SYNC_DIR with contents: and closed files up to this version; 0: none */
    enum dfs_disk_flag suspect; /* CREATE, FORGET */
    bool reopens;               /* CREATE */
    bool carried_out;
    bool cancelled; /* the host went down */
    bool stale;
    bool misdirected;
    uint8_t pool_class;
    uint8_t captured_class;
};

struct sim_disk_active {
    struct sim_rule base;
    struct sim_disk_rule rule;
};

/* Set in the number of an excerpt, which is otherwise its fingerprint. */
#define SIM_EXCERPT_BIT (UINT64_C(1) << 63)

/* A file in which a fault has flipped a bit. */
struct sim_rotted {
    uint64_t file; /* its number */
    dfs_time_ns at;
};

struct sim_disk {
    struct sim_disk *next; /* of the world */
    struct sim_world *world;
    char *label;
    uint64_t key;
    struct sim_disk_options options;
    uint32_t
        unit_bytes; /* a file takes whole ones: a page, or as much less as the disk is smaller than what it stands for */
    uint32_t slow_factor;
    uint32_t sync_factor;
    bool full;
    uint64_t foreign_bytes; /* that another program has taken */
    bool lacks_inodes;
    bool gone;
    bool was_listed_gone;
    bool has_failed_sync;
    dfs_time_ns gone_at;
    struct sim_rotted *rotted;
    size_t rotted_count;
    dfs_time_ns busy_until;
    dfs_time_ns idle_since; /* busy_until before the operation that is given its time */
    struct sim_table names; /* struct sim_name, by their texts */
    size_t file_count;      /* with a name now */
    struct dfs_list active; /* files that are not settled; all others are found by their names and changes */
    struct sim_change *changes;
    struct sim_change *changes_last;
    uint64_t change_count;
    uint64_t change_number;
    uint64_t namings; /* counts the changes of names in both views */
    struct dfs_list pending;
    uint64_t pending_count;
    struct sim_rules rules; /* of struct sim_disk_active */
    uint64_t used_bytes;
    uint64_t unsynced_pages;
    uint64_t operations;
    uint64_t file_number;
    uint64_t version_last;
    uint64_t crashes;
    struct dfs_disk_entry *entries; /* of the LIST being answered */
    size_t entry_capacity;
    struct sim_disk_memo *memo;
};

/* disk_file.c ------------------------------------------------------------------------------------------------------ */

static inline struct sim_page **sim_file_pages(struct sim_file *file)
{
    return file->is_outside ? file->pages.outside : file->pages.own;
}

static inline uint32_t *sim_file_marks(struct sim_file *file)
{
    return file->is_outside ? (uint32_t *)(void *)(file->pages.outside + file->marks.capacity) : file->marks.own;
}

/* The mark of a page, which must exist. */
static inline uint32_t sim_file_mark(const struct sim_file *file, uint64_t place)
{
    return file->is_outside ? ((const uint32_t *)(const void *)(file->pages.outside + file->marks.capacity))[place]
                            : file->marks.own[place];
}

static inline bool sim_file_is_dirty(const struct sim_file *file, uint64_t place)
{
    return file->dirty_count > 0 && place < file->page_count && sim_file_mark(file, place) != 0;
}

/* `reserved_bytes` is at most SIM_FILE_BYTES_MAX. */
struct sim_file *sim_file_new(struct sim_disk *disk, struct sim_name *name, uint64_t reserved_bytes);

/* Gives the file another name and records the change. `name` NULL removes it. */
void sim_file_rename(struct sim_disk *disk, struct sim_file *file, struct sim_name *name);

/* Gives the file another name without a record of the change. */
void sim_file_name_set(struct sim_disk *disk, struct sim_file *file, struct sim_name *name);

void sim_file_write(struct sim_disk *disk, struct sim_file *file, uint64_t offset, const uint8_t *bytes, size_t count);
void sim_file_page_set(struct sim_disk *disk, struct sim_file *file, uint32_t place, struct sim_page *page);

/* Changes bytes on stable storage: the page stays clean but has other bytes. */
void sim_file_page_rot(struct sim_disk *disk, struct sim_file *file, uint32_t place, struct sim_page *page);
struct sim_page *sim_file_page(const struct sim_file *file, enum sim_view view, uint64_t place);
void sim_file_intern(struct sim_disk *disk, struct sim_file *file); /* shares what can be shared */
void sim_file_charge(struct sim_disk *disk, struct sim_file *file); /* brings used_bytes up to date */
uint64_t sim_file_charge_for(const struct sim_disk *disk, uint64_t bytes);

/* Notes that stable storage has `stored` for this page. The page is clean if it has the same bytes now. */
void sim_file_page_stored(struct sim_disk *disk, struct sim_file *file, uint32_t place, struct sim_page *stored);
void sim_file_dirty_remove(struct sim_disk *disk, struct sim_file *file, uint32_t dirty);

/* Takes the file from the list of active ones when it is closed and wholly durable. Frees it when nothing refers to
 * it. */
void sim_file_settle(struct sim_disk *disk, struct sim_file *file);
void sim_file_close(struct sim_disk *disk, struct sim_file *file); /* frees in any state */

/* Opens the file, stores its dirty pages, and reverts those that a failed sync has lost. */
void sim_file_reopen(struct sim_disk *disk, struct sim_file *file);

void sim_change_free(struct sim_disk *disk, struct sim_change *change); /* and drops its name */

/* Stores the dirty pages of all closed files up to that version. */
void sim_files_sync(struct sim_disk *disk, uint64_t versions_until);

/* Stores the names and pages that the host has written back by itself by now. Only a crash can tell, so it calls this. */
void sim_disk_write_back(struct sim_disk *disk);

/* Makes all changes up to that number durable. */
void sim_changes_apply(struct sim_disk *disk, uint64_t until);

/* disk_sim.c ------------------------------------------------------------------------------------------------------- */

void sim_disk_carry_out(struct sim_disk_pending *pending);
void sim_disk_capture_drop(struct sim_disk_pending *pending);

static inline bool sim_disk_verb_changes(enum dfs_disk_verb verb)
{
    return verb != DFS_DISK_READ && verb != DFS_DISK_LIST && verb != DFS_DISK_SPACE;
}

#endif
