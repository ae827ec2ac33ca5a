/*
 * rows.h - what names meant earlier, as far as snapshots need to know.
 *
 * A row is an immutable copy of one name's state at the ticks since <= T < until. It refers to directories by number
 * and to its version by file ID, so it keeps no directory alive, and a replay may meet rows in any order. A version
 * must not expire while a row names it.
 */
#ifndef DFS_CORE_META_STATE_ROWS_H
#define DFS_CORE_META_STATE_ROWS_H

#include "core/base/avl.h"
#include "core/base/id.h"
#include "core/meta/state/owners.h"

/* The `until` of a live state. */
#define META_FOREVER UINT64_MAX

/* A name in a directory. The key of a subdirectory ends in '/', as in order.h. The root is "/" in the directory 0. */
struct meta_slot {
    uint64_t parent;
    const char *key;
    size_t key_bytes;
};

union meta_subject {
    uint64_t number; /* of a directory */
    struct dfs_id file;
};

/* What a name stands for, apart from its attributes. */
struct meta_meaning {
    uint64_t since;
    uint64_t until;
    union meta_subject subject;
    uint64_t entry;
    uint64_t version;
    uint64_t size_bytes;
    uint64_t changed_ns;
};

struct meta_row {
    struct dfs_avl_node by_slot;
    struct dfs_avl_node by_subject;
    uint64_t parent;
    struct meta_meaning meaning;
    uint64_t modified_ns;
    uint32_t owner; /* in owners.h */
    uint16_t names; /* of the file, also outside the snapshot */
    uint16_t key_bytes;
    uint16_t properties_bytes;
    bool is_implied; /* of a directory: it existed only because it was not empty */
    char text[];     /* the key, and the packed properties (properties.h) */
};

struct meta_rows {
    struct dfs_avl by_slot;    /* and by `until` */
    struct dfs_avl by_subject; /* the same */
    uint64_t bytes;            /* allocated */
};

void meta_rows_init(struct meta_rows *rows);
void meta_rows_close(struct meta_rows *rows, struct meta_owners *owners);

/* Adds a row, unless the slot has one with the same `until`. `properties` are packed; everything is copied. */
void meta_rows_add(struct meta_rows *rows, struct meta_owners *owners, struct meta_slot slot,
                   const struct meta_meaning *meaning, const struct meta_attributes *attributes, uint16_t names,
                   bool is_implied, const uint8_t *properties, size_t properties_bytes);
void meta_rows_remove(struct meta_rows *rows, struct meta_owners *owners, struct meta_row *row);

static inline struct meta_slot meta_row_slot(const struct meta_row *row)
{
    return (struct meta_slot){row->parent, row->text, row->key_bytes};
}

static inline bool meta_slot_is_folder(struct meta_slot slot)
{
    return slot.key_bytes > 0 && slot.key[slot.key_bytes - 1] == '/';
}

/* By parent, and then as memcmp; a beginning comes first. */
int meta_slot_compare(struct meta_slot a, struct meta_slot b);

/* These return NULL if there is no such row. */

/* The first row that is in this slot and ends after `tick`, or is in a later slot. */
struct meta_row *meta_rows_after(const struct meta_rows *rows, struct meta_slot slot, uint64_t tick);
/* The same within the slot. */
struct meta_row *meta_rows_of_slot(const struct meta_rows *rows, struct meta_slot slot, uint64_t tick);
/* The first row of a directory, under whatever name, that ends after `tick`. */
const struct meta_row *meta_rows_of_folder(const struct meta_rows *rows, uint64_t number, uint64_t tick);
/* Iterates over the rows that name a version; begin with NULL. */
const struct meta_row *meta_rows_of_file(const struct meta_rows *rows, const struct dfs_id *file,
                                         const struct meta_row *after);

/* Where the slot's last row ends; 0: it has none. */
uint64_t meta_rows_end(const struct meta_rows *rows, struct meta_slot slot);

static inline bool meta_rows_pin(const struct meta_rows *rows, const struct dfs_id *file)
{
    return meta_rows_of_file(rows, file, NULL) != NULL;
}

#endif
