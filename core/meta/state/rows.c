#include "core/meta/state/rows.h"

#include "core/base/assert.h"
#include "core/base/list.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"

#include <string.h>

static int compare_numbers(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

int meta_slot_compare(struct meta_slot a, struct meta_slot b)
{
    if (a.parent != b.parent)
        return compare_numbers(a.parent, b.parent);
    const size_t common = dfs_min(a.key_bytes, b.key_bytes);
    const int order = common == 0 ? 0 : memcmp(a.key, b.key, common);

    return order != 0 ? order : compare_numbers(a.key_bytes, b.key_bytes);
}

static struct meta_row *row_by_slot(struct dfs_avl_node *node)
{
    return node == NULL ? NULL : dfs_container_of(node, struct meta_row, by_slot);
}

static const struct meta_row *row_by_subject(const struct dfs_avl_node *node)
{
    return node == NULL ? NULL : dfs_container_of_const(node, struct meta_row, by_subject);
}

static int compare_to_slot(const struct meta_row *row, struct meta_slot slot, uint64_t until)
{
    const int order = meta_slot_compare(meta_row_slot(row), slot);

    return order != 0 ? order : compare_numbers(row->meaning.until, until);
}

static int compare_slots(const struct dfs_avl_node *a, const struct dfs_avl_node *b)
{
    const struct meta_row *other = dfs_container_of_const(b, struct meta_row, by_slot);

    return compare_to_slot(dfs_container_of_const(a, struct meta_row, by_slot), meta_row_slot(other),
                           other->meaning.until);
}

/* Directories come after files. */
static int compare_to_subject(const struct meta_row *row, bool is_folder, const union meta_subject *subject)
{
    if (meta_slot_is_folder(meta_row_slot(row)) != is_folder)
        return is_folder ? -1 : 1;
    return is_folder ? compare_numbers(row->meaning.subject.number, subject->number)
                     : memcmp(row->meaning.subject.file.bytes, subject->file.bytes, sizeof subject->file.bytes);
}

static int compare_subjects(const struct dfs_avl_node *a, const struct dfs_avl_node *b)
{
    const struct meta_row *row = dfs_container_of_const(a, struct meta_row, by_subject);
    const struct meta_row *other = dfs_container_of_const(b, struct meta_row, by_subject);
    int order = compare_to_subject(row, meta_slot_is_folder(meta_row_slot(other)), &other->meaning.subject);

    order = order != 0 ? order : compare_numbers(row->meaning.until, other->meaning.until);
    return order != 0 ? order : meta_slot_compare(meta_row_slot(row), meta_row_slot(other));
}

void meta_rows_init(struct meta_rows *rows)
{
    *rows = (struct meta_rows){.bytes = 0};
    dfs_avl_init(&rows->by_slot, compare_slots);
    dfs_avl_init(&rows->by_subject, compare_subjects);
}

void meta_rows_close(struct meta_rows *rows, struct meta_owners *owners)
{
    while (rows->by_slot.root != NULL)
        meta_rows_remove(rows, owners, row_by_slot(rows->by_slot.root));
}

/* With the allocator's header and rounding. */
static uint64_t allocated_bytes(const struct meta_row *row)
{
    return (sizeof *row + row->key_bytes + row->properties_bytes + 8 + 15) / 16 * 16;
}

void meta_rows_add(struct meta_rows *rows, struct meta_owners *owners, struct meta_slot slot,
                   const struct meta_meaning *meaning, const struct meta_attributes *attributes, uint16_t names,
                   bool is_implied, const uint8_t *properties, size_t properties_bytes)
{
    DFS_ASSERT(slot.key_bytes > 0 && slot.key_bytes <= UINT16_MAX && properties_bytes <= UINT16_MAX);
    struct meta_row *row = dfs_alloc(sizeof *row + slot.key_bytes + properties_bytes);

    *row = (struct meta_row){.parent = slot.parent,
                             .meaning = *meaning,
                             .modified_ns = attributes->modified_ns,
                             .names = names,
                             .is_implied = is_implied,
                             .key_bytes = (uint16_t)slot.key_bytes,
                             .properties_bytes = (uint16_t)properties_bytes};
    memcpy(row->text, slot.key, slot.key_bytes);
    if (properties_bytes > 0)
        memcpy(row->text + slot.key_bytes, properties, properties_bytes);
    if (dfs_avl_insert(&rows->by_slot, &row->by_slot) != NULL) {
        dfs_free(row);
        return;
    }
    (void)dfs_avl_insert(&rows->by_subject, &row->by_subject);
    row->owner = meta_owners_take(owners, attributes, NULL);
    rows->bytes += allocated_bytes(row);
}

void meta_rows_remove(struct meta_rows *rows, struct meta_owners *owners, struct meta_row *row)
{
    dfs_avl_remove(&rows->by_slot, &row->by_slot);
    dfs_avl_remove(&rows->by_subject, &row->by_subject);
    meta_owners_give(owners, row->owner);
    rows->bytes -= allocated_bytes(row);
    dfs_free(row);
}

struct meta_row *meta_rows_after(const struct meta_rows *rows, struct meta_slot slot, uint64_t tick)
{
    struct meta_row *found = NULL;

    for (struct dfs_avl_node *at = rows->by_slot.root; at != NULL;) {
        const bool is_after = compare_to_slot(row_by_slot(at), slot, tick) > 0;

        found = is_after ? row_by_slot(at) : found;
        at = is_after ? at->left : at->right;
    }
    return found;
}

struct meta_row *meta_rows_of_slot(const struct meta_rows *rows, struct meta_slot slot, uint64_t tick)
{
    struct meta_row *row = meta_rows_after(rows, slot, tick);

    return row != NULL && meta_slot_compare(meta_row_slot(row), slot) == 0 ? row : NULL;
}

uint64_t meta_rows_end(const struct meta_rows *rows, struct meta_slot slot)
{
    uint64_t end = 0;

    for (struct dfs_avl_node *at = rows->by_slot.root; at != NULL;) {
        const int order = meta_slot_compare(meta_row_slot(row_by_slot(at)), slot);

        end = order == 0 ? row_by_slot(at)->meaning.until : end;
        at = order > 0 ? at->left : at->right;
    }
    return end;
}

static const struct meta_row *first_of_subject(const struct meta_rows *rows, bool is_folder, union meta_subject subject,
                                               uint64_t tick)
{
    const struct meta_row *found = NULL;

    for (const struct dfs_avl_node *at = rows->by_subject.root; at != NULL;) {
        const struct meta_row *row = row_by_subject(at);
        const int order = compare_to_subject(row, is_folder, &subject);
        const bool matches = order == 0 && row->meaning.until > tick;

        found = matches ? row : found;
        at = matches || order > 0 ? at->left : at->right;
    }
    return found;
}

const struct meta_row *meta_rows_of_folder(const struct meta_rows *rows, uint64_t number, uint64_t tick)
{
    return first_of_subject(rows, true, (union meta_subject){.number = number}, tick);
}

const struct meta_row *meta_rows_of_file(const struct meta_rows *rows, const struct dfs_id *file,
                                         const struct meta_row *after)
{
    const union meta_subject subject = {.file = *file};

    if (after == NULL)
        return first_of_subject(rows, false, subject, 0);
    const struct meta_row *next = row_by_subject(dfs_avl_next(&after->by_subject));

    return next != NULL && compare_to_subject(next, false, &subject) == 0 ? next : NULL;
}
