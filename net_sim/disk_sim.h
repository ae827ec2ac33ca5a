/*
 * disk_sim.h - simulated disks: their operations, their queue, their faults, and their state after a crash.
 *
 * A disk outlives the machines that use it. It is one flat directory of files. Of each file it keeps the present
 * content and the content on stable storage. Pages of 4 KiB never change and are shared, so that three copies of a
 * block need the memory of one. faults.h lists the faults.
 */
#ifndef DFS_NET_SIM_DISK_SIM_H
#define DFS_NET_SIM_DISK_SIM_H

#include "net_sim/rules.h"
#include "net_sim/prf.h"

#include "core/env/env.h"

#include <stddef.h>
#include <stdint.h>

#define SIM_PAGE_BYTES 4096
#define SIM_SECTOR_BYTES 512

/* The largest file; more is NO_SPACE. Each file has an array of all its pages, and this limits its memory. */
#define SIM_FILE_BYTES_MAX (UINT64_C(64) << 30)

/* Linux writes dirty pages back after 30 s, and looks for them every 5 s. */
#define SIM_WRITE_BACK_NS (35 * DFS_SECONDS)

struct sim_world;
struct sim_disk;

struct sim_disk_options {
    struct sim_range latency; /* of every operation, in addition to its wait in the queue */
    const int64_t *latencies; /* if given, one of these is drawn; all lie in the range; the caller keeps them */
    uint32_t latencies_count;
    struct sim_range sync_latency; /* of SYNC and SYNC_DIR instead; {0,0}: as latency */
    const int64_t *sync_latencies;
    uint32_t sync_latencies_count;
    uint64_t bytes_per_second; /* transfers go one after another at this rate; 0: without limit */
    uint64_t capacity_bytes;
    uint32_t scale; /* each byte stands for so many in transfers and figures, not in the capacity; 0 is 1 */
};

/* 0.1 ms, 200 MB/s, 1 TB. */
struct sim_disk_options sim_disk_options_default(void);

/* Makes a disk, to be given to a host or read by a checker; it is freed with the world. Its random draws depend on
 * `name`, which is copied. */
struct sim_disk *sim_disk_new(struct sim_world *world, const char *name, const struct sim_disk_options *options);

/* Fills the empty `disk` with what is on the stable storage of `source` now. A second host with the same identity can
 * then run on it. */
void sim_disk_clone_synced(struct sim_disk *disk, const struct sim_disk *source);

/* Puts an empty file with this name on the disk, as an operator would, while no machine uses the disk. It is on stable
 * storage at once, with all else. Does nothing if the file exists. */
void sim_disk_touch(struct sim_disk *disk, const char *name);

/* The same with a file that has bytes. Asserts that the name is free. */
void sim_disk_put(struct sim_disk *disk, const char *name, const void *bytes, size_t count);

/* Deletes an existing file, as an operator might. */
void sim_disk_delete(struct sim_disk *disk, const char *name);

/* A disk with this scale (at least 1) allocates space in multiples of this. */
uint32_t sim_disk_unit_bytes(uint32_t scale);

/* What a file of this size takes of the capacity. */
uint64_t sim_disk_charge(const struct sim_disk *disk, uint64_t bytes);

/* The file of this name that `source` has, on `disk` too: it costs no memory for its bytes. Asserts that the name is free. */
void sim_disk_put_copy(struct sim_disk *disk, const struct sim_disk *source, const char *name);

/* Faults ----------------------------------------------------------------------------------------------------------- */

/* What a crash does to names and bytes that no completed sync covers; faults.h has the details. */
enum sim_unsynced {
    SIM_UNSYNCED_LOSE,
    SIM_UNSYNCED_KEEP,
    SIM_UNSYNCED_TORN,
    SIM_UNSYNCED_SEEDED,
    SIM_UNSYNCED_CACHED, /* only the process ends: everything stays in memory, unsynced, until the host loses power */
    SIM_UNSYNCED_COUNT
};

void sim_disk_slow(struct sim_disk *disk, uint32_t factor);      /* multiplies latencies and transfers; 1 is normal */
void sim_disk_sync_slow(struct sim_disk *disk, uint32_t factor); /* multiplies SYNC and SYNC_DIR once more */
void sim_disk_full(struct sim_disk *disk, bool full); /* CREATE and each WRITE that needs room get NO_SPACE */
void sim_disk_leave_free(struct sim_disk *disk, uint64_t bytes); /* another program takes the rest; UINT64_MAX: none */
void sim_disk_lack_inodes(struct sim_disk *disk, bool lacks);    /* CREATE gets NO_SPACE, although bytes are free */
void sim_disk_vanish(struct sim_disk *disk,
                     bool gone); /* the directory is empty, CREATE fails, and open files fail for ever */
/* Cuts the power of the host while its process is down, so that what an earlier process left unsynced is lost. Returns
 * whether there was any. */
bool sim_disk_power_cut(struct sim_disk *disk, enum sim_unsynced mode);

/* How operations of one verb go wrong. */
enum sim_disk_fault {
    SIM_DISK_ERROR,     /* answers `status`; a SYNC also loses pages */
    SIM_DISK_STALE,     /* READ: returns an older version of a page */
    SIM_DISK_MISDIRECT, /* READ: returns a page of another file */
    SIM_DISK_FAULT_COUNT
};

struct sim_disk_rule {
    enum sim_disk_fault fault;
    enum dfs_disk_verb verb; /* STALE and MISDIRECT: READ */
    uint32_t ppb;            /* the share of operations that it hits; 0: all of them */
    uint64_t skip;           /* operations that it lets pass first */
    uint64_t count;          /* the rule ends after so many hits; 0: never */
    enum dfs_status status;  /* ERROR */
};

sim_rule_id sim_disk_rule_add(struct sim_disk *disk, const struct sim_disk_rule *rule);

/* Returns how often it hit. */
uint64_t sim_disk_rule_remove(struct sim_disk *disk, sim_rule_id id);
uint64_t sim_disk_rule_hits(const struct sim_disk *disk, sim_rule_id id);

/* Flips one bit in each of up to `count` files that are not open and for which `wanted` is true (NULL: all). The seed
 * and `salt` choose them. Both the present and the stored content change. Calls `hit` (may be NULL) with each name.
 * Returns how many files changed. */
uint64_t sim_disk_rot(struct sim_disk *disk, uint64_t count, uint64_t salt, bool (*wanted)(void *arg, const char *name),
                      void (*hit)(void *arg, const char *name, uint64_t offset), void *arg);

/* Flips one bit in a byte of a file. Returns false when there is no such byte. */
bool sim_disk_flip(struct sim_disk *disk, const char *name, uint64_t offset, unsigned bit);

/* For checkers: reading changes nothing, takes no time and is not part of the trace -------------------------------- */

enum sim_view { SIM_NOW, SIM_DURABLE };

struct sim_file;

/* Calls `each` in ascending order of names, until it returns false. */
void sim_disk_each(const struct sim_disk *disk, enum sim_view view,
                   bool (*each)(void *arg, const char *name, const struct sim_file *file), void *arg);
/* The same for names that begin with this character or a later one. */
void sim_disk_each_from(const struct sim_disk *disk, enum sim_view view, char initial,
                        bool (*each)(void *arg, const char *name, const struct sim_file *file), void *arg);
const struct sim_file *sim_disk_find(const struct sim_disk *disk, enum sim_view view, const char *name);
uint64_t sim_file_bytes(const struct sim_file *file, enum sim_view view);
size_t sim_file_read(const struct sim_file *file, enum sim_view view, uint64_t offset, void *bytes, size_t count);

/* The size without the pages of zeros at the end. */
uint64_t sim_file_written_bytes(const struct sim_file *file, enum sim_view view);

/* A hash of size and content. Equal copies have equal hashes, so a checker needs to verify only one of them. */
uint64_t sim_file_fingerprint(const struct sim_file *file, enum sim_view view);

/* A number that grows with every change of the file's content. No two versions of files on one disk share it. */
uint64_t sim_file_version(const struct sim_file *file);

/* A digest of the page that begins at `offset`, a multiple of SIM_PAGE_BYTES within the file. */
uint64_t sim_file_page_fingerprint(const struct sim_file *file, enum sim_view view, uint64_t offset);

/* That digest for a whole page of zeros. */
uint64_t sim_empty_page_fingerprint(void);

/* These change whenever the content of the file in this view does, or any name or content of the disk in either. */
uint64_t sim_file_stamp(const struct sim_file *file, enum sim_view view);
uint64_t sim_disk_stamp(const struct sim_disk *disk);

/* This changes whenever a name does in either view. Until then, each name leads to the same struct sim_file. */
uint64_t sim_disk_names_stamp(const struct sim_disk *disk);

/* A copy of a range of a file, which is on no disk but can be read like a file. Excerpts with equal content have the same
 * version, and share the time of sim_excerpt_note_rot. */
struct sim_file *sim_excerpt_new(const struct sim_disk *disk, const struct sim_file *file, enum sim_view view,
                                 uint64_t offset, size_t count);
void sim_excerpt_free(const struct sim_disk *disk, struct sim_file *excerpt);
void sim_excerpt_note_rot(struct sim_disk *disk, const struct sim_file *excerpt);

/* What a checker has derived from the disk's content; zeros at first. close() is called when the disk is freed. */
struct sim_disk_memo {
    void *value;
    void (*close)(void *value);
};
struct sim_disk_memo *sim_disk_memo(const struct sim_disk *disk);

/* When a fault last flipped a bit of this file; DFS_NEVER: never. */
dfs_time_ns sim_disk_rotted_at(const struct sim_disk *disk, const struct sim_file *file);

/* The number of files that were created and not yet published, removed, forgotten or reopened. */
size_t sim_disk_open_files(const struct sim_disk *disk);

/* Whether a SYNC has ever failed, which may have lost pages. */
bool sim_disk_has_failed_sync(const struct sim_disk *disk);

/* When the disk vanished; DFS_NEVER: it has not. */
dfs_time_ns sim_disk_vanished_at(const struct sim_disk *disk);

/* Whether it was ever listed while it had vanished. To its program, the files that returned are a rollback. */
bool sim_disk_seemed_empty(const struct sim_disk *disk);

/* Whether a fault has used up its bytes or its inodes. */
bool sim_disk_is_full(const struct sim_disk *disk);

/* Whether a rule fails every read until it is removed. */
bool sim_disk_is_unreadable(const struct sim_disk *disk);

/* The probability that a read returns the right bytes. It ignores rules that end within `transient_max` more hits. */
uint32_t sim_disk_read_ppb(const struct sim_disk *disk, uint64_t transient_max);

/* How long the idle disk typically takes to answer a read. */
dfs_duration_ns sim_disk_read_ns(const struct sim_disk *disk, uint64_t bytes);

/* The least and the most that the idle disk takes for a sync. */
struct sim_range sim_disk_sync_ns(const struct sim_disk *disk);

struct sim_disk_usage {
    uint64_t files;
    uint64_t capacity_bytes;
    uint64_t used_bytes;     /* with reserved room, and as if no pages were shared */
    uint64_t unsynced_pages; /* pages that a crash may take */
    uint64_t unsynced_names; /* creations, renames and removals that a crash may undo */
    uint64_t operations;     /* submitted so far */
    uint64_t pending;        /* submitted and not answered */
};
struct sim_disk_usage sim_disk_usage(const struct sim_disk *disk);

#endif
