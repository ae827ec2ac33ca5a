/*
 * index.h - the published blocks.
 *
 * The index is made from the disk's listing at the start and follows what this process publishes and removes. It owns its blocks: a pointer to
 * one is good until the end of the step, unless the block is removed or the index forgotten in between. A part that waits keeps the id and looks again.
 *
 * The inventory and the scrub walk the index in the order in which blocks came, by marks that keep their places (order.h): first what was there at the
 * start, by name, then what was published, as it was published.
 */
#ifndef DFS_CORE_DATA_STORE_INDEX_H
#define DFS_CORE_DATA_STORE_INDEX_H

#include "core/base/map.h"
#include "core/base/order.h"
#include "core/data/store/changes.h"
#include "core/data/store/packs/table.h"

enum data_doubt_state {
    DATA_DOUBT_NONE,
    DATA_DOUBT_NEW, /* it could not be read just now */
    DATA_DOUBT_TOLD /* nor later: metadata has a replacement made */
};

struct data_block {
    struct dfs_list order; /* in index->blocks */
    struct dfs_block_id id;
    struct data_place place;
    uint64_t change;        /* the number under which this incarnation reported it; 0: in the inventory */
    uint32_t file_bytes;    /* data and footer, also if it is packed */
    uint32_t length_bytes;  /* 0: the file is invalid, no copy of the block */
    uint32_t crc;           /* if `published` */
    bool published : 1;     /* by this process */
    bool durable : 1;       /* false: its file has the flag `suspect` (blocks/unsynced.h) */
    bool rejected : 1;      /* a reader could not decrypt it (rejected.h) */
    bool bad : 1;           /* its bytes were read, and do not verify: never a source */
    bool removing : 1;      /* REMOVE is under way */
    bool proved : 1;        /* this process has written it, or read it whole: a receipt may be given */
    bool is_overridden : 1; /* a durable record deletes or replaces its own; set just before it is dropped */
    uint8_t audit;          /* `audits` of its pack when it was last audited there (packs/audit.h) */
    uint8_t doubt;          /* enum data_doubt_state: doubt.c reads it again */
};

struct data_index {
    struct data_server *server;
    struct data_changes *changes;
    struct data_room *room;
    struct data_packs *packs;
    struct dfs_order blocks; /* invalid ones, then blocks as they came */
    struct dfs_map by_id;
    uint64_t bytes;           /* file_bytes of all blocks */
    uint64_t packed_bytes;    /* the same of those in logs and packs */
    uint64_t data_bytes;      /* length_bytes of all blocks */
    uint64_t allocated_bytes; /* the whole pages of the block files */
    uint64_t good_count;      /* blocks that count in inventory and digest: all but the invalid ones */
    uint64_t digest;
    uint32_t invalid_count;
    bool has_unsynced; /* a block that is not durable has come since the last sync began */
    uint32_t listing;  /* grows when the index is forgotten: an answer about an older listing is about other blocks */
};

void data_index_init(struct data_index *index, struct data_server *server, struct data_changes *changes,
                     struct data_packs *packs);
void data_index_close(struct data_index *index);
void data_index_forget(struct data_index *index); /* the store has gone, or is listed anew: no blocks, without a word */

/* Forgets its blocks, and takes all of another index, which has no marks. */
void data_index_take(struct data_index *index, struct data_index *from);

struct data_block *data_block_find(const struct data_index *index, const struct dfs_block_id *id);

/* The next block in the order in which they came, the first one for NULL; NULL: no more. */
struct data_block *data_block_next(struct data_index *index, const struct data_block *block);
struct data_block *data_block_behind(const struct dfs_mark *mark); /* NULL: the mark stands at the end */
struct data_block *data_block_before(const struct dfs_mark *mark); /* NULL: the mark stands at the beginning */

/* A copy to be counted on. A write of the block replaces any other. */
static inline bool data_block_is_good(const struct data_block *block)
{
    return !block->bad && !block->rejected && block->doubt == DATA_DOUBT_NONE;
}

/* The disk has listed a file under the block's name, or has its record. It is invalid if no block can have its size. */
void data_block_listed(struct data_index *index, const struct dfs_block_id *id, uint64_t file_bytes, bool unsynced,
                       struct data_place place);
/* A later record overrides it. Frees the block without a report. */
void data_block_unlist(struct data_index *index, struct data_block *block);
/* Its record was copied to a pack that is durable. */
void data_block_move(struct data_index *index, struct data_block *block, struct data_place place);

/* Submits a READ of a file as data_io_submit does. If the name is that of a packed block, it reads the record. The disk
 * keeps the order of operations on a name, so a later rewrite cannot take the bytes away. */
void data_block_read(const struct data_index *index, struct dfs_list *owner_list, data_io_done *done, void *owner,
                     uint64_t tag, struct dfs_disk_op op);
/* The file that holds the block. */
void data_block_file_name(const struct data_block *block, char ret_name[DFS_FILE_NAME_BYTES_MAX]);

/* The disk has answered SPACE. */
void data_index_measured(const struct data_index *index, const struct dfs_disk_done *done);
/* An estimate of what the store takes on the disk beyond the data of its blocks. */
uint64_t data_index_overhead(const struct data_index *index);

/* A file under the block's name is no copy of it, and keeps its room until it has gone. The block is not in the index. */
void data_block_invalid(struct data_index *index, const struct dfs_block_id *id, uint64_t file_bytes);

/* This process has published the block, which is reported and traced. A good block that is in the index already stays as it is, and any other is
 * replaced. */
void data_block_added(struct data_index *index, const struct dfs_block_id *id, uint32_t length_bytes, uint32_t crc,
                      bool durable, struct data_place place);

/* Reports a `published` block as replaced, unless this incarnation has reported it already. An inventory does not tell
 * metadata that a corrupt replica was overwritten. */
void data_block_say_replaced(struct data_index *index, struct data_block *block);

/* Its file has gone. Frees the block and its room, and reports it, unless metadata never heard of it. */
void data_block_removed(struct data_index *index, struct data_block *block);

/* A reader could not decrypt the block. Stores that, and confirms it to metadata. Does nothing for an unknown block. */
void data_block_reject(struct data_index *index, const struct dfs_block_id *id);

/* Tells metadata that the block is rejected, if it is. */
void data_block_say_rejected(struct data_index *index, const struct data_block *block);

/* Counts and traces that this server has no good copy of a block that it was thought to have. */
void data_block_say_bad(struct data_server *server, const struct dfs_block_id *id, enum dfs_status status);

/* A new incarnation: all blocks are reported by its inventory, so none has a change number of its own. */
void data_index_renumber(struct data_index *index);

#endif
