/*
 * room.h - what each data server may be used for, and whether it has room for another block.
 *
 * Pure. The table of data servers owns it. Repair writes what it reserves for copies under way; placement and repair read it. Bytes are free ones beyond the
 * reserve that stays empty.
 */
#ifndef DFS_CORE_META_NODES_ROOM_H
#define DFS_CORE_META_NODES_ROOM_H

#include <stdint.h>

struct dfs_keyring;

/* What a data server may be used for. */
#define META_RIGHT_COUNTS 1u /* its copies are not lost */
#define META_RIGHT_STAYS 2u  /* and they count towards the wanted number (not: DRAINING, or written off) */
#define META_RIGHT_SOURCE 4u /* takes orders: may send copies, verify, remove */
#define META_RIGHT_TARGET 8u /* may receive copies */

/* The verdict of members/fitness.h. An unfit server is unreachable, or fails many reads. */
enum meta_verdict { META_FIT, META_SLOW, META_UNFIT };

/* UNCERTAIN: the server can be read, but it is drained, or its inventory is not complete. */
enum meta_reads { META_READS_NONE, META_READS_UNCERTAIN, META_READS_FULL };

/* Why a piece is stored (copies/risk.h), which decides how full it may make a disk. The figures are for the default
 * reserve. */
enum meta_use : uint8_t {
    META_USE_NONE,          /* it would not help */
    META_USE_SPARE,         /* 70% */
    META_USE_OPTIONAL,      /* 82.5%, which is below SERVER_NEARLY_FULL: another storage class or form */
    META_USE_NEEDED,        /* 90%, so that writes continue after a repair */
    META_USE_VITAL,         /* 95%, like a write: a second replica, or one that takes the space of another */
    META_USE_CODING,        /* half of the reserve too, or full clusters could convert nothing */
    META_USE_CODING_BESIDE, /* all of it, beside a replica of the block */
    META_USES
};

/* As a data server reports it. */
struct meta_room_report {
    uint64_t capacity_bytes;
    uint64_t reserve_bytes;
    uint64_t free_bytes; /* including the reserve */
    bool rejects_writes;
};

struct meta_room {
    struct meta_room_report reported;
    uint64_t free_bytes;
    uint64_t reserved_bytes;           /* of these, for copies under way to it */
    uint64_t coming_bytes;             /* what rewrites of its packs will add to free_bytes */
    uint64_t copied_bytes;             /* by repair, since the report */
    uint32_t awaited_bytes[META_USES]; /* the shortest block that repair has no other place for; 0: none */
    uint64_t freeing_until;            /* fair time: until then, trims are about to free space */
    uint64_t filesystem;               /* equal for servers that report the same free space; 0: its space is its own */
    uint16_t first;                    /* the lowest index of the servers on that file system */
    uint16_t next;                     /* the next higher one; 0: none */
    bool is_fast;                      /* its storage class */
    bool is_member;                    /* it is meant to stay, whether it is present or not */
    bool is_filling;                   /* over 75% full, so that spare pieces yield */
    uint8_t rights;
    uint8_t fitness; /* enum meta_verdict */
    uint8_t reads;   /* enum meta_reads */
};

struct meta_rooms {
    struct meta_room *at; /* by index of the data server */
    uint32_t count;
    uint32_t targets;  /* data servers with META_RIGHT_TARGET */
    uint32_t fast;     /* those of the class fast, present or not */
    uint32_t impaired; /* those that are not META_FIT */
};

void meta_rooms_close(struct meta_rooms *rooms);

/* The room of a data server, made if need be. Valid until the next call. */
struct meta_room *meta_room_need(struct meta_rooms *rooms, uint16_t index);

void meta_room_rights_set(struct meta_rooms *rooms, uint16_t index, uint8_t rights);

void meta_room_fitness_set(struct meta_rooms *rooms, uint16_t index, enum meta_verdict fitness);

static inline enum meta_verdict meta_room_fitness(const struct meta_rooms *rooms, uint16_t index)
{
    return index < rooms->count ? (enum meta_verdict)rooms->at[index].fitness : META_FIT;
}

void meta_room_class_set(struct meta_rooms *rooms, uint16_t index, bool is_fast);

static inline bool meta_room_is_fast(const struct meta_rooms *rooms, uint16_t index)
{
    return index < rooms->count && rooms->at[index].is_fast;
}

static inline enum meta_reads meta_room_reads(const struct meta_rooms *rooms, uint16_t index)
{
    return index < rooms->count ? (enum meta_reads)rooms->at[index].reads : META_READS_NONE;
}

/* O(data servers). */
void meta_room_filesystem_set(struct meta_rooms *rooms, uint16_t index, uint64_t filesystem);

/* One that nothing was said about has no rights. */
static inline uint8_t meta_room_rights(const struct meta_rooms *rooms, uint16_t index)
{
    return index < rooms->count ? rooms->at[index].rights : 0;
}

/* Is there room for a new block of this length? */
static inline bool meta_room_fits(const struct meta_rooms *rooms, uint16_t index, uint32_t length_bytes)
{
    return index < rooms->count && rooms->at[index].free_bytes >= rooms->at[index].reserved_bytes + length_bytes;
}

/* More than a new block takes on a disk, with the header, checksums and rounding of its file. */
uint64_t meta_block_file_bytes(uint32_t length_bytes);

/* The bytes that are left for this use. */
uint64_t meta_room_for(const struct meta_rooms *rooms, uint16_t index, enum meta_use use);

void meta_room_report(struct meta_rooms *rooms, uint16_t index, struct meta_room_report space);

/* The server accepts no blocks, for a reason other than a full disk. */
static inline bool meta_room_is_absent(const struct meta_rooms *rooms, uint16_t index)
{
    return (meta_room_rights(rooms, index) & META_RIGHT_TARGET) == 0 || rooms->at[index].fitness == META_UNFIT ||
           rooms->at[index].reported.rejects_writes;
}

/* Whether its last report left no room for needed copies. false if there was none. */
bool meta_room_was_full(const struct meta_rooms *rooms, uint16_t index);

/* Reserves bytes for a copy that begins, and gives them back when it ends. */
void meta_room_reserve(struct meta_rooms *rooms, uint16_t index, uint32_t bytes);
void meta_room_release(struct meta_rooms *rooms, uint16_t index, uint32_t bytes);

/* The free and coming bytes of the servers that take blocks, without those that are `absent` (by index). A file system
 * counts once. */
uint64_t meta_rooms_free(const struct meta_rooms *rooms, const bool *absent);

/* What needed copies could still take of that. */
uint64_t meta_rooms_for_repair(const struct meta_rooms *rooms, const bool *absent);

/* How many bytes could still be stored on the servers that take blocks, with `copies` of each on different ones. The
 * replicas are spread over the failure domains of `ring` as placement.h spreads them. */
uint64_t meta_rooms_usable(const struct meta_rooms *rooms, const struct dfs_keyring *ring, uint32_t copies);

/* What is reserved on all of them together. */
uint64_t meta_rooms_reserved(const struct meta_rooms *rooms);

#endif
