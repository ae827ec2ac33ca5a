/*
 * inside.h - the state of a run, and what its parts offer each other. Each part uses only those above it.
 *
 * A job handles one entry, with a stack of steps. A step pushes further steps and starts at most one call, after whose
 * answer the next step runs. Once a job has failed, only the steps that were pushed with sync_catch run.
 */
#ifndef DFS_CORE_SYNC_INSIDE_H
#define DFS_CORE_SYNC_INSIDE_H

#include "core/base/list.h"
#include "core/base/map.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/sync/sync.h"

#include <stdio.h>

#define SYNC_STEPS_MAX 32

/* Each is one walk. README.md says what they do; those from DIRECTORIES on change the target. */
enum sync_pass { SYNC_SURVEY, SYNC_CHECK, SYNC_SEARCH, SYNC_DIRECTORIES, SYNC_FREE, SYNC_COPY, SYNC_REMOVE };

/* What a run remembers beyond the entries in progress. */
enum sync_note_kind {
    SYNC_GROUP,    /* by a source inode with hard links: the `path` and inode `number` that are right in the target */
    SYNC_CLAIM,    /* by a target inode with hard links: the source inode `number` that it stands for */
    SYNC_TWIN,     /* by a key that several files to be sent have: the `path` of the first */
    SYNC_DONOR,    /* by a key or source inode: the `path`, on the side `number`, of a file to take content from */
    SYNC_MOVE,     /* by the inode of a directory that is not on both sides at one path; sync_move */
    SYNC_PIN,      /* by a path in the cluster: what belongs to that directory; sync_pin */
    SYNC_NAMESAKE, /* by a path: the source has both a file and a directory there */
};

struct sync_note {
    struct dfs_id key;
    enum sync_note_kind kind;
    struct sync_note *next;
    char *path;
    void *more; /* its own: a sync_move or a sync_pin */
    uint64_t number;
    struct sync_job *writer; /* GROUP, TWIN: the others wait for it */
    uint32_t names_seen;     /* GROUP, CLAIM */
    uint8_t replicas;        /* GROUP */
    bool is_settled;         /* GROUP, CLAIM: no name in a skipped directory can matter */
};

struct sync_move {
    const struct sync_move *above[2]; /* these three by side */
    const struct sync_pin *quota[2];
    bool is_seen[2];
    bool is_done;
    bool is_too_long;             /* the server has refused the rename, because some path would not fit */
    struct dfs_tree_entry *entry; /* in the target */
    struct sync_move *next;
};

/* In the units of a directory's quota. */
enum { SYNC_BYTES, SYNC_FILES, SYNC_UNITS };

struct sync_pin {
    const char *what;
    bool is_quota;
    uint64_t used[SYNC_UNITS], max[SYNC_UNITS];
};

struct sync_page {
    struct dfs_tree_entry **at;
    size_t count, next;
    char *after;
    bool more;
};

/* A file on its way to the target, or being verified. */
struct sync_content {
    const struct dfs_tree_entry *donor; /* has some or all of the bytes; NULL: none */
    const struct dfs_sync_tree *donor_tree;
    const char *donor_path;
    size_t tries;
    struct dfs_spans_list changed; /* where the donor may differ */
    struct dfs_spans_list wanted;  /* those bytes of them that are no holes */
    struct dfs_spans_list part;    /* the ones in progress, which lie in `range` */
    struct dfs_w_span range;
    size_t span;             /* of `part`; with `at`, what is read next */
    uint64_t at, filled;     /* in the file and in the buffer */
    enum dfs_sync_side side; /* that is being read */
    uint8_t *buffer;
    size_t buffer_bytes;
    struct dfs_w_source *sources;
    uint32_t sources_count;
    uint64_t stage;
};

enum sync_write { SYNC_WRITE_NEW, SYNC_WRITE_LINK, SYNC_WRITE_ATTRIBUTES };

struct sync_job;
typedef void sync_step(struct sync_job *job);
typedef void sync_take(struct sync_job *job, const struct dfs_client_result *result);

struct sync_job {
    uint64_t id;
    struct dfs_list all, link;
    struct dfs_sync *sync;
    const struct dfs_sync_policy *policy;
    sync_step *steps[SYNC_STEPS_MAX];
    uint32_t steps_count, catches; /* a bit for each step */
    bool is_waiting;
    enum dfs_status status;
    enum dfs_reason reason; /* of the latest answer */
    char *words;
    dfs_time_ns began, wakes_at; /* DFS_NEVER: it waits for its children, and is not busy */

    /* The call in progress, and where its answer goes. */
    enum dfs_site site;
    enum dfs_sync_side side;
    sync_take *take;
    struct dfs_tree_op op;
    struct dfs_sync_data data;
    struct dfs_tree_entry **into;
    struct dfs_spans_list *spans;
    struct dfs_m_compare query; /* without `other`, it asks for extents */

    struct sync_job *parent; /* the root's is the job of the run */
    uint32_t depth, children;
    char *path;
    char *place;                                  /* where the target had it when the run began; NULL: at `path` */
    struct dfs_tree_entry *at[DFS_SIDES], *found; /* each its own, or sync->nothing */
    unsigned differs;
    bool is_directory;
    bool is_proved; /* snapshots show that it is equal, with all that is below it */
    bool inherits;  /* any default ACL around it is the target's own */

    /* A directory. */
    struct sync_page pages[DFS_SIDES];
    char *previous;                               /* name in the source */
    uint8_t prefixes[DFS_PATH_BYTES_MAX / 8 + 1]; /* a bit for each length of it that was the name of a file */
    bool is_blind, is_spared, is_touched;
    bool keeps_entries;          /* the target has excluded entries below it, so it must not be removed */
    bool has_extras, has_common; /* the survey has met entries that only the target has, or both sides */
    bool seeks_extras;           /* the survey must know whether the target has entries that the source lacks */
    struct sync_note *move;
    const struct sync_pin *quota;
    uint64_t grown[SYNC_UNITS], shrunk[SYNC_UNITS];

    /* Writing. */
    struct sync_content content;
    struct sync_note *group, *twin;
    enum sync_write write;
    bool goes_beside;
    struct dfs_w_item stored;
    uint8_t replicas;
    bool is_counted; /* by the progress */
    uint64_t planned_bytes, counted_bytes;
};

struct dfs_sync {
    struct dfs_sync_policy policy;
    struct dfs_sync_host host;
    struct dfs_sync_view view;
    dfs_time_ns now, renews_at, reads_at;
    bool lacks_acls; /* the target has refused one, because its upgrade is not finished */
    struct dfs_tree_entry nothing;

    struct dfs_map jobs;
    uint64_t jobs_made;
    struct sync_job *run;
    /* Jobs that can continue, or wait for the window (deepest first), for their time, or for another job. */
    struct dfs_list all, ready, parked, sleeping, blocked;
    uint32_t busy, outages;
    uint64_t buffered_bytes;

    enum sync_pass pass;
    sync_step *visit;
    struct dfs_map notes;
    struct sync_note *last_note;
    struct sync_move *last_move;
    uint8_t *filter; /* a Bloom filter */
    uint64_t temporary_tick;
    unsigned passes, holds_due; /* the latter has a bit for each side */
    bool had_tree[DFS_SIDES];   /* when the trees were last opened */
    enum dfs_sync_side opened;
    size_t last_copy;
    struct dfs_m_snapshots listing;
    char listing_name[DFS_SNAPSHOT_NAME_BYTES_MAX + 2];

    /* What the survey has found. */
    uint64_t refusals, unsettled, candidates[2];
    int64_t directories;  /* of a live source, less those that the copy has met */
    uint64_t paths;       /* likewise for its other entries, as the XOR of the hashes of their paths */
    int64_t credit_bytes; /* for searching, which must cost less than sending */
    bool has_extras, has_moves, has_namesakes, has_skipped, is_tight;
    bool has_earlier_undo; /* another run of this command has changed the target since its base */
    bool has_failed_move;  /* the plan has counted on it, and must be made again */
    bool has_gaps;         /* the survey could not examine some entry that a later pass may copy */
    struct dfs_sync_risk risks[DFS_RISK_KINDS];
    uint64_t source_files, common_files, renamed_files, looks_beside;
    uint64_t reverted_files;     /* older ones that came into a local source after the target's were stored */
    struct dfs_sync_tree parent; /* of a target that the policy nests */
    char *parent_path;
};

static inline bool sync_exists(const struct dfs_tree_entry *entry)
{
    return entry->item.kind != DFS_KIND_ANY;
}

/* The size of a symbolic link is that of its target's path, which no quota counts. */
static inline uint64_t sync_quota_bytes(const struct dfs_tree_entry *entry)
{
    return entry->item.kind == DFS_KIND_FILE ? entry->item.size_bytes : 0;
}

static inline bool sync_is_local(const struct sync_job *job, enum dfs_sync_side side)
{
    return job->policy->trees[side].site == DFS_SITE_LOCAL;
}

static inline bool sync_is_one_site(const struct sync_job *job)
{
    return job->policy->trees[DFS_SOURCE].site == job->policy->trees[DFS_TARGET].site;
}

/* compare.c: pure functions of the entries of a job and its policy. */
bool sync_is_known(const struct dfs_tree_entry *a, const struct dfs_tree_entry *b); /* equal, with all below */
bool sync_is_proved(const struct sync_job *job);
bool sync_is_same_time(const struct dfs_tree_entry *a, const struct dfs_tree_entry *b); /* and kind and size */
bool sync_is_copy_of(const struct dfs_tree_entry *copy, const struct dfs_tree_entry *original);
bool sync_has_content(const struct sync_job *job, const struct dfs_tree_entry *entry); /* one at the target's site */
bool sync_has_xattrs(struct dfs_text all, struct dfs_text these, unsigned classes);
unsigned sync_classes(const struct sync_job *job); /* in which the target must have nothing but the source's */
unsigned sync_compare_attributes(const struct sync_job *job, const struct dfs_tree_entry *wanted,
                                 const struct dfs_tree_entry *entry);
bool sync_copies_properties(const struct sync_job *job); /* of local trees, only mirrors and exact copies have them */
bool sync_is_conflict(const struct sync_job *job);
struct dfs_w_origin sync_origin(const struct sync_job *job); /* that the target's file should record */

/* job.c: steps, calls and reports. */
struct sync_job *sync_job_new(struct dfs_sync *sync, struct sync_job *parent, const char *name);
void sync_job_run(struct sync_job *job); /* until it waits, or has ended and is freed */
void sync_job_free(struct sync_job *job);
void sync_push(struct sync_job *job, sync_step *const *steps);
#define SYNC_DO(job, ...) sync_push((job), (sync_step *const[]){__VA_ARGS__, NULL}) /* next, in this order */
void sync_catch(struct sync_job *job, sync_step *step);
bool sync_caught(struct sync_job *job, enum dfs_status status); /* and if so, clears it */
void sync_ignore(struct sync_job *job);                         /* for sync_catch, like the next */
void sync_ignore_missing(struct sync_job *job);
void sync_fail(struct sync_job *job, enum dfs_status status, const char *words);
void sync_stop(struct dfs_sync *sync, enum dfs_status status, const char *words);
void sync_wait(struct sync_job *job, struct dfs_list *before); /* NULL: in no list */
void sync_wake(struct sync_job *job);
void sync_unblock(struct dfs_sync *sync);
/* At the site of that side. `take`, which may be NULL, gets a successful result, and starts no call. */
void sync_call(struct sync_job *job, enum dfs_sync_side side, enum dfs_client_command code, const void *argument,
               sync_take *take);
void sync_call_local(struct sync_job *job, struct dfs_tree_op op); /* by default on the job's path in the target */
void sync_report(const struct sync_job *job, enum dfs_sync_news news, enum dfs_status status, const char *words);
void sync_mark(const struct sync_job *job, enum dfs_mark_name mark);
void sync_keep(struct sync_job *job, struct dfs_tree_entry **slot, const struct dfs_tree_entry *entry); /* or NULL */
void sync_page_add(struct sync_job *job, const struct dfs_tree_entry *entry);
void sync_content_close(struct sync_job *job);
void sync_set_text(char **text, const char *first, const char *second); /* replaces it by both together */

/* notes.c */
struct sync_note *sync_note(struct dfs_sync *sync, enum sync_note_kind kind, const void *key, size_t bytes, bool adds);
/* Whether the key may have been added to the filter before. */
bool sync_filter(struct dfs_sync *sync, const void *key, size_t bytes, bool adds);
bool sync_has_namesake(const struct sync_job *job);
void sync_note_name(struct sync_job *directory, struct dfs_text name);
void sync_compare_links(struct sync_job *job);
void sync_forget_links(struct dfs_sync *sync); /* between passes; the next one pairs the inodes again */

/* read.c: the same reads at every site. `side` selects the site of `tree`. */
void sync_look(struct sync_job *job, enum dfs_sync_side side, const struct dfs_sync_tree *tree, const char *path,
               struct dfs_tree_entry **into); /* what is missing is no failure */
void sync_list(struct sync_job *job, enum dfs_sync_side side);
void sync_refuse_sealed(struct sync_job *job); /* stops the run if the source's file has sealed blocks */
void sync_read_extents(struct sync_job *job, enum dfs_sync_side side, struct dfs_spans_list *into);
void sync_read_changes(struct sync_job *job, const struct dfs_id *other); /* into content.changed */

/* select.c: what the policy leaves alone. In the pass COPY, skipped mount points and newer files get a warning. */
bool sync_is_excluded(const struct sync_job *job);
bool sync_select(struct sync_job *job); /* false: skip the entry, and all below it */
bool sync_is_boundary(const struct sync_job *job, enum dfs_sync_side side); /* a mount point that is not entered */
bool sync_keeps_newer(const struct sync_job *job);

/* walk.c: gives each name in the job's directory a job that begins with sync->visit, and waits for them. */
void sync_walk(struct sync_job *job);

/* request.c: the one request that writes an entry in a cluster, as job->write says. */
const char *sync_target_path(const struct sync_job *job, char ret_path[DFS_TREE_PATH_BYTES]);
void sync_request(struct sync_job *job);
void sync_put_part(struct sync_job *job, struct dfs_client_put put);
void sync_set_attributes(struct sync_job *job, uint32_t sets);

/* write.c: changes of the target at any site. */
void sync_adapt(struct sync_job *job); /* reduces the source's entry to what the target is to have */
void sync_write(struct sync_job *job, enum sync_write write);
void sync_remove(struct sync_job *job);
void sync_finish_directory(struct sync_job *job);

/* transfer.c: the bytes of regular files between sites. */
void sync_transfer(struct sync_job *job); /* of content.changed, and then writes the entry */
void sync_verify(struct sync_job *job);
void sync_sweep_parts(struct sync_job *job);

/* donors.c: content that the target's site has already. */
void sync_note_wanted(struct sync_job *job);
void sync_note_donors(struct sync_job *job);
void sync_build(struct sync_job *job); /* writes anything but a directory, as a new inode or a link into a copy */

/* risks.c: signs of a mistake, which the survey collects if the policy weighs them. */
void sync_risk_add(struct dfs_sync *sync, enum dfs_sync_risk_kind kind, const char *example);
void sync_risks_note_extra(struct sync_job *job); /* an entry that only the target has, even if it stays */
void sync_risks_note(struct sync_job *job);       /* any entry that has been compared */
void sync_risks_note_end(struct sync_job *job);   /* the same, after all that is below it */
void sync_risks_ask(struct sync_job *job);        /* for the job of the run */
void sync_risks_close(struct dfs_sync *sync);

/* plan.c: what a run must know before its first change. */
bool sync_is_planned(const struct sync_job *job);
void sync_read_pins(struct sync_job *job);
void sync_refuse(struct sync_job *job, enum dfs_status status, const char *words);
bool sync_follow_move(struct sync_job *job); /* false: this is the old name of a moved directory */
void sync_plan_entry(struct sync_job *job);
void sync_plan_end(struct sync_job *job);

/* visit.c: what each pass does with an entry. */
void sync_visit(struct sync_job *job);

#endif
