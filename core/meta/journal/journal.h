/*
 * journal.h - every change is a record: appended, synced by groups, then answered.
 *
 * On the disk: segments `journal-N` (ten digits), each begun by one start of the server and never opened again, of batches. A batch is the atomic unit: a
 * header with its number and the newest batch known synced when it was sealed, records, a checksum; padded to a sector so that a torn write never touches an
 * older batch. Batches are numbered without gaps for ever. One group of batches is in flight (written, then synced) while the next is filled.
 *
 * A start reads batches in the order of their numbers (meta_scan). A bad or missing one is a torn tail and ends the journal, unless a later valid batch says
 * that it had been synced: then the start must stop. Batches that no later one says were synced may be in the page cache only, so the next epoch first writes
 * them again in its own segment (meta_journal_carry). From its first own batch on, an epoch overrules the segments of older ones: their rest is a tail that it
 * has cut.
 *
 * Position: epoch << 40 | batch. It only grows, also when a tail was cut, so a data server notices a journal that has less than it has seen.
 */
#ifndef DFS_CORE_META_JOURNAL_JOURNAL_H
#define DFS_CORE_META_JOURNAL_JOURNAL_H

#include "core/base/buf.h"
#include "core/base/list.h"
#include "core/base/mac.h"
#include "core/env/env.h"
#include "core/meta/journal/backlog.h"
#include "core/meta/journal/batch.h"
#include "core/meta/journal/lead.h"
#include "core/meta/journal/mirror.h"
#include "core/meta/journal/names.h"
#include "core/meta/journal/record.h"
#include "core/wire/backup.h"

/* Records that must be in one batch together: three with paths or one page of blocks, and the folders of the deepest
 * path, each of which takes less than 128 bytes. */
#define META_GROUP_BYTES_MAX (META_RECORD_BYTES_MAX + 4096 + DFS_PATH_BYTES_MAX / 2 * 128)

/* Records that wait in memory for the disk. The largest commit has 13 MB; when half of this limit is used, new
 * changes are refused (UNAVAILABLE) until the disk has caught up. Records that cannot be refused may exceed it. */
#define META_JOURNAL_BYTES_MAX (48u * 1024 * 1024)

/* Scan --------------------------------------------------------------------------------------------------- */

struct meta_scan {
    uint64_t expected;   /* the next batch to apply */
    uint64_t attested;   /* the newest that some valid batch says was synced */
    uint64_t epoch;      /* of the newest applied */
    uint64_t epoch_seen; /* the newest in any valid batch */
};

enum meta_scan_verdict { META_SCAN_APPLY, META_SCAN_SKIP, META_SCAN_DAMAGED };

/* What to do with a valid batch of a segment. `limit`: the least first own batch of all later starts that have a segment, UINT64_MAX when there is none. */
enum meta_scan_verdict meta_scan_batch(struct meta_scan *scan, const struct meta_batch *batch, uint64_t limit);

/* The journal of this start ------------------------------------------------------------------------------ */

enum meta_segment_phase {
    META_SEGMENT_NONE,
    META_SEGMENT_CREATING,
    META_SEGMENT_NAMING,
    META_SEGMENT_READY,
    META_SEGMENT_PHASE_COUNT
};

struct meta_segment {
    enum meta_segment_phase phase;
    uint64_t number;
    uint64_t offset;    /* where the next batch goes */
    uint64_t zeroed_to; /* zeros were written from `offset` up to here */
    char name[DFS_FILE_NAME_BYTES_MAX];
};

/* The flight to a journal that several servers share (shared.h). */
struct meta_shared_flight {
    struct dfs_mac mac;
    uint64_t mark_before;  /* of the epoch before this one */
    uint64_t mark;         /* of this epoch */
    uint64_t number;       /* of the batch on its way */
    size_t bytes;          /* its length, with its tag */
    dfs_time_ns again_at;  /* when it is sent again; DFS_NEVER: the log will answer */
    struct dfs_buf *there; /* what lies under its number; NULL: nobody had to look */
    bool is_full;          /* the engine takes no more */
    uint64_t total;        /* bytes of journal that this process has read or written */
};

struct meta_journal {
    struct meta_lead *lead; /* NULL or ALONE: the journal is local */
    struct meta_shared_flight shared;
    struct meta_mirror mirror;
    struct meta_backlog backlog;
    size_t backlog_bytes; /* what it keeps of committed batches */
    /* Of a shared journal: no batch up to here is ever replaced. It is `synced`, except that a new leader of the stream
     * has applied its tail, which is committed only with its first own batch. */
    uint64_t committed;
    bool is_paused;           /* no flight begins, because the journal is about to leave etcd */
    const char *failed_words; /* static; NULL: the disk failed */
    bool is_ahead;            /* the shared journal lacks batches that this server has */
    bool failed;
    uint64_t epoch;
    uint64_t own;         /* first own batch of this start */
    uint64_t number_next; /* of the open batch */
    uint64_t synced;      /* all batches up to here are on stable storage */
    uint64_t written; /* of a local journal: those up to here stay when the process ends, but may go with the power */
    uint8_t *open;    /* records of the open batch; grows to META_BATCH_BYTES_MAX */
    size_t open_room;
    size_t open_count; /* bytes, header room included */
    uint32_t open_records;
    uint32_t records_max; /* of a batch: journal_batch */
    bool joins_groups;

    struct dfs_list sealed; /* dfs_buf.link: waits for the flight to land */
    struct dfs_list flight;
    uint64_t flight_number; /* names the flight in disk tokens */
    uint64_t flight_last;   /* its newest batch */
    uint64_t flight_offset; /* where it begins in the segment */
    uint32_t flight_writes; /* not answered */
    bool flight_syncing;
    bool may_rest;          /* nobody waits for the sync of the flight, so it takes more batches first */
    dfs_time_ns rest_until; /* at the latest */
    bool displaced;         /* the segment is synced, and its name no longer leads to it */
    bool blocked; /* the disk was full: the flight, or the making of the first segment, waits for meta_journal_retry */

    uint64_t bytes_written; /* in all, since this start */
    /* since the last checkpoint began, before this start too: what the next start would have to read */
    uint64_t bytes_since;
    uint64_t batches;
    uint64_t records;
    struct meta_segment segment;
    struct meta_segment coming; /* being made by meta_journal_rotate */
    struct dfs_buf *zeros;      /* written ahead of the batches; NULL: not needed yet */
    const struct dfs_env *env;
    struct dfs_buf_pool pool;
};

/* Tokens of EV_DISK: the upper byte says whose. */
enum meta_disk_owner {
    META_DISK_BOOT = 1,
    META_DISK_JOURNAL,
    META_DISK_CHECKPOINT,
    META_DISK_SPACE,
    META_DISK_BACKUP,
    META_DISK_PRESENCE,
    META_DISK_EXPORT,
    META_DISK_FETCH,
    META_DISK_MIRROR,
    META_DISK_RECOVERY,
    META_DISK_STREAM,
    META_DISK_DONOR
};
#define META_DISK_OWNER(token) ((unsigned)((token) >> 56))
#define META_DISK_TOKEN(owner, rest) ((uint64_t)(owner) << 56 | (rest))

void meta_journal_init(struct meta_journal *journal, const struct dfs_env *env, uint32_t records_max);
void meta_journal_close(struct meta_journal *journal);

/* Begins this start's journal: creates segment `segment`; the next `own - first` batches are carried ones, then come its own. Records may be appended at once. */
void meta_journal_open(struct meta_journal *journal, uint64_t epoch, uint64_t first, uint64_t own, uint64_t segment,
                       uint64_t reserve_bytes);

/* The records of an older batch again, as the next batch. */
void meta_journal_carry(struct meta_journal *journal, const uint8_t *records, size_t bytes, uint32_t count);

/* Until this is called with false, in the same step, the groups that follow are atomic together. */
#define META_JOINED_GROUPS 3
void meta_journal_join_groups(struct meta_journal *journal, bool joins);
/* The records that follow are one atomic group (META_GROUP_BYTES_MAX). */
void meta_journal_group(struct meta_journal *journal);
void meta_journal_append(struct meta_journal *journal, enum meta_record_number number, const void *record);

/* The batch whose sync makes all appended records durable. */
static inline uint64_t meta_journal_newest(const struct meta_journal *journal)
{
    return journal->open_records > 0 ? journal->number_next : journal->number_next - 1;
}

static inline bool meta_journal_is_synced(const struct meta_journal *journal)
{
    return journal->synced >= meta_journal_newest(journal);
}

static inline bool meta_journal_is_shared(const struct meta_journal *journal)
{
    return journal->lead != NULL && !meta_lead_is_alone(journal->lead);
}

/* The leader has committed so many more bytes of a shared journal. */
static inline void meta_journal_count_shared(struct meta_journal *journal, size_t bytes)
{
    journal->segment.offset += bytes;
    journal->bytes_written += bytes;
    journal->bytes_since += bytes;
    journal->shared.total += bytes;
}

/* Too much waits for the disk: refuse new changes. */
static inline bool meta_journal_is_full(const struct meta_journal *journal)
{
    return journal->pool.bytes_out > META_JOURNAL_BYTES_MAX / 2;
}

/* Bulk work that can wait must pause, so that the journal does not become full for clients. */
static inline bool meta_journal_is_busy(const struct meta_journal *journal)
{
    return journal->pool.bytes_out > META_JOURNAL_BYTES_MAX / 6;
}

/* The batch in a position; its epoch stands above. */
#define META_BATCH_MASK ((UINT64_C(1) << 40) - 1)

/* The synced position, as data servers remember it. */
static inline uint64_t meta_journal_position(const struct meta_journal *journal)
{
    return journal->epoch << 40 | journal->synced;
}

/* The length of the present segment up to that position. What lies behind may be written again. */
static inline uint64_t meta_journal_synced_bytes(const struct meta_journal *journal)
{
    return dfs_list_empty(&journal->flight) || meta_journal_is_shared(journal) ? journal->segment.offset
                                                                               : journal->flight_offset;
}

/* At the end of a step: sends what was appended to the disk, if it is idle. `may_rest`: nobody waits for a sync, so a local journal puts that off for a
 * moment. Returns when it must be called again. */
dfs_time_ns meta_journal_flush(struct meta_journal *journal, dfs_time_ns now, bool may_rest);

/* EV_DISK with a token of the journal. true: `synced` has grown, or the journal has failed. A write for which there is no room does not fail it. */
bool meta_journal_on_disk(struct meta_journal *journal, const struct dfs_disk_done *done);

/* Repeats what found no room on the disk, if anything did. Nothing of it was synced, so the same bytes may be written once more. */
void meta_journal_retry(struct meta_journal *journal);

/* Makes the next segment (no effect while one is being made). When it is ready and nothing is in flight
 * (meta_journal_can_switch), meta_journal_switch begins it with what waits: the first batch's number is
 * returned; all before it is synced. */
void meta_journal_rotate(struct meta_journal *journal, uint64_t reserve_bytes);
bool meta_journal_can_switch(const struct meta_journal *journal);
uint64_t meta_journal_switch(struct meta_journal *journal);

/* `dfs meta restore` leaves a file with this name in the directory. It is removed by the first start. */
#define META_RESTORED_NAME DFS_BACKUP_LAST_NAME

/* The same file while the restore is not finished: metadata does not start then. */
#define META_RESTORING_NAME "restoring"

/* `dfs control recover` adds this file if no loss is acceptable. It stays until data servers confirm the journal. */
#define META_UNCONFIRMED_NAME "unconfirmed"

/* The header of a batch that waits, as it is written now. For the files of this folder. */
static inline struct meta_batch meta_journal_header(const struct meta_journal *journal, const struct dfs_buf *buf)
{
    struct meta_batch batch;

    meta_batch_noted(buf->bytes, &batch);
    batch.epoch = journal->epoch;
    batch.synced = journal->synced;
    batch.own = journal->own;
    batch.segment = journal->segment.number;
    return batch;
}

#endif
