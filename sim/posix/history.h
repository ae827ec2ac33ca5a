/*
 * history.h - what the processes in one directory have done, and the checks of it against docs/sharing.md.
 *
 * Nothing here knows how dfs works, so a history can also come from a local file system. Times are nanoseconds, and no
 * two are equal. Each cell that a call writes holds the number of that call and its own position in it, so a read can
 * be traced to its sources.
 */
#ifndef DFS_SIM_POSIX_HISTORY_H
#define DFS_SIM_POSIX_HISTORY_H

#include "sim/posix/request.h"

#define SIM_POSIX_NEVER UINT64_MAX
#define SIM_POSIX_MS UINT64_C(1000000)

/* The last close of a file releases it asynchronously, within this time. */
#define SIM_POSIX_RELEASE_NS (20 * SIM_POSIX_MS)

#define SIM_POSIX_HOSTS_MAX 64

/* The result of a SEEK that fails with ENXIO. */
#define SIM_POSIX_NO_OFFSET UINT32_MAX

enum sim_posix_type { SIM_POSIX_ORDINARY, SIM_POSIX_FIFO, SIM_POSIX_SOCKET };

/* Consecutive cells that a read got from one call. */
struct sim_posix_run {
    uint32_t offset;
    uint32_t bytes;
    uint32_t source;        /* the index of that call plus 1; 0: zeros */
    uint32_t source_offset; /* within its bytes */
};

struct sim_posix_call {
    struct sim_posix_request request;
    uint32_t host;    /* a restarted host is another one */
    uint32_t process; /* 0: it cannot be told from the other processes of its host */
    uint32_t parent;  /* 0: none. It held a lock when it started this process, as flock(1) does */
    uint32_t open;    /* on a descriptor: the index of its OPEN */
    uint64_t began;
    uint64_t ended;
    enum sim_posix_result result;
    uint64_t entry;          /* st_ino, for LINK that of the source; 0: not known */
    uint64_t node;           /* the kernel inode; with `host`, it identifies a cache */
    uint32_t size;           /* READ, GETXATTR: the bytes that it got. STAT: the size. SEEK: the offset */
    uint32_t links;          /* STAT */
    int64_t modified_ns;     /* STAT, OPEN */
    bool is_torn;            /* READ: the file changed meanwhile */
    bool has_uploaded_early; /* its host has uploaded large changes before their commit */
    bool uses_library;       /* libdfs: `node` is one version, and all changes but appends are replacements */
    bool is_fenced;          /* a change that its mount refused at once, because of some lost lock */
    bool is_posix;           /* its mount has --posix */
    struct {
        uint64_t changed_ns; /* 0: not known */
        uint64_t size_bytes;
    } looked; /* STAT, OPEN: by the lookup of the file */
    struct sim_posix_run *runs;
    size_t runs_count;
};

/* One lookup or change of a name. A call has one for each component of its paths, and one for its change. */
struct sim_posix_step {
    enum sim_posix_kind kind; /* STAT: a lookup. OPEN: a create. Or any other kind that changes names */
    uint32_t call;
    uint64_t parent; /* an entry; 0: the top directory */
    uint64_t to_parent;
    uint8_t name;
    uint8_t to_name;
    uint64_t began;
    uint64_t ended;
    enum sim_posix_result result;
    uint64_t entry;           /* found or made; 0: not known */
    uint64_t source;          /* LINK: the entry that gets `to_name` */
    enum sim_posix_type type; /* that a lookup found */
    bool is_cached;           /* a lookup that the kernel answered from its name cache */
};

struct sim_posix_history {
    struct sim_posix_call *calls; /* in the order in which they began */
    size_t calls_count;
    struct sim_posix_step *steps;
    size_t steps_count;
    uint64_t faults_from;   /* before this, no host can lose its locks or reservations */
    uint64_t delays_from;   /* before this, the time limits of the contract hold */
    uint64_t losses_from;   /* write-behind has lost changes since then, so later names and data are not judged */
    uint64_t skews_from;    /* before this, all clocks agree */
    uint64_t wall_ns;       /* what they showed at time 0 */
    bool has_timed_commits; /* of all writes, not only of appends */
    uint64_t clock;
};

void sim_posix_history_init(struct sim_posix_history *history);
void sim_posix_history_close(struct sim_posix_history *history);

/* Returns `now`, or a little more so that it is later than all earlier results. */
uint64_t sim_posix_stamp(struct sim_posix_history *history, uint64_t now);

/* Both return a zeroed entry, which is valid until the next one is added. */
struct sim_posix_call *sim_posix_call_add(struct sim_posix_history *history);
struct sim_posix_step *sim_posix_step_add(struct sim_posix_history *history);

/* Makes the bytes that call number `index` writes, from `offset` within them. */
void sim_posix_fill(uint32_t index, uint64_t offset, uint8_t *bytes, size_t count);

/* Records what a READ or GETXATTR has returned. The value of an xattr is one cell. */
void sim_posix_call_got(struct sim_posix_call *call, const uint8_t *bytes, size_t count);

/* Records the result of a SEEK, and as a run the cells that it claims to be zeros or beyond the end. */
void sim_posix_call_sought(struct sim_posix_call *call, uint32_t offset);

/* Checks ----------------------------------------------------------------------------------------------------------- */

struct sim_posix_violation {
    uint32_t call; /* whose result is wrong */
    char text[400];
};

enum sim_posix_verdict { SIM_POSIX_HOLDS, SIM_POSIX_VIOLATED, SIM_POSIX_UNDECIDED };

/* Each needs a history in which all calls have ended, and reports only the first violation. */
enum sim_posix_verdict sim_posix_check_names(const struct sim_posix_history *history, struct sim_posix_violation *ret);
enum sim_posix_verdict sim_posix_check_data(const struct sim_posix_history *history, struct sim_posix_violation *ret);
enum sim_posix_verdict sim_posix_check_attributes(const struct sim_posix_history *history,
                                                  struct sim_posix_violation *ret);
enum sim_posix_verdict sim_posix_check_times(const struct sim_posix_history *history, struct sim_posix_violation *ret);
enum sim_posix_verdict sim_posix_check_locks(const struct sim_posix_history *history, struct sim_posix_violation *ret);

/* For the checks. */
struct sim_posix_text {
    char text[SIM_POSIX_TEXT_BYTES + 48];
};
struct sim_posix_text sim_posix_describe(const struct sim_posix_history *history, const struct sim_posix_call *call);
enum sim_posix_verdict sim_posix_violated(const struct sim_posix_history *history, const struct sim_posix_call *call,
                                          struct sim_posix_violation *ret, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
void *sim_posix_alloc(size_t count, size_t size); /* zeroed; for free() */

static inline unsigned sim_posix_open_flags(const struct sim_posix_history *history, const struct sim_posix_call *call)
{
    return history->calls[call->open].request.flags;
}

/* Whether other hosts see this creation or truncation when its call returns. */
static inline bool sim_posix_shows_at_once(const struct sim_posix_call *call)
{
    return call->is_posix && call->result == SIM_POSIX_OK;
}

static inline bool sim_posix_is_file_stat(const struct sim_posix_call *call)
{
    return call->request.kind == SIM_POSIX_STAT && call->result == SIM_POSIX_OK &&
           call->request.path.name < SIM_POSIX_FILES;
}

/* The earliest time from `since` on at which this host may have committed the entry, other than by the timer of
 * appends, or because another host has needed a truncation. */
uint64_t sim_posix_may_commit_at(const struct sim_posix_history *history, uint32_t host, uint64_t entry,
                                 uint64_t since);

/* The next call on the same descriptor that reports the fate of what `call` has changed. NULL: its host crashed
 * first. */
const struct sim_posix_call *sim_posix_next_commit(const struct sim_posix_history *history,
                                                   const struct sim_posix_call *call);

static inline bool sim_posix_changes_content(const struct sim_posix_request *request)
{
    return sim_posix_edits(request->kind) || (request->flags & (SIM_POSIX_CREATES | SIM_POSIX_TRUNCATES)) != 0;
}

/* When such a change was certainly committed, or SIM_POSIX_NEVER. */
uint64_t sim_posix_committed_by(const struct sim_posix_history *history, const struct sim_posix_call *call);

/* Whether `change` was made under a lock that has since passed to the descriptor of `read`. */
bool sim_posix_is_handed_over(const struct sim_posix_history *history, const struct sim_posix_call *change,
                              const struct sim_posix_call *read);

#endif
