#include "core/meta/journal/epochs.h"

#include "core/base/assert.h"
#include "core/base/mem.h"

#include <string.h>

/* The batch in a position. */
#define BATCH_MASK ((UINT64_C(1) << 40) - 1)

static uint32_t stem_of_mark(uint64_t mark)
{
    return (uint32_t)(mark >> 32);
}

static uint32_t stem_of_file(const struct dfs_id *file)
{
    return (uint32_t)file->bytes[0] << 24 | (uint32_t)file->bytes[1] << 16 | (uint32_t)file->bytes[2] << 8 |
           file->bytes[3];
}

static unsigned version_of(const struct dfs_id *id)
{
    return id->bytes[6] >> 4;
}

void meta_epochs_init(struct meta_epochs *epochs)
{
    *epochs = (struct meta_epochs){.count = 0};
    dfs_map_init(&epochs->by_stem, offsetof(struct meta_epoch, stem), sizeof(uint32_t), 0);
}

void meta_epochs_close(struct meta_epochs *epochs)
{
    for (size_t i = 0; i < epochs->count; i++) {
        dfs_map_remove(&epochs->by_stem, &epochs->at[i]->stem);
        dfs_free(epochs->at[i]);
    }
    dfs_map_close(&epochs->by_stem);
    dfs_free(epochs->at);
    *epochs = (struct meta_epochs){.count = 0};
}

static void forget_oldest(struct meta_epochs *epochs)
{
    dfs_map_remove(&epochs->by_stem, &epochs->at[0]->stem);
    dfs_free(epochs->at[0]);
    epochs->count--;
    memmove(epochs->at, epochs->at + 1, epochs->count * sizeof(struct meta_epoch *));
}

bool meta_epochs_assign(struct meta_epochs *epochs, const struct meta_epoch *entry)
{
    const uint32_t stem = stem_of_mark(entry->mark);
    struct meta_epoch *known = dfs_map_find(&epochs->by_stem, &stem);

    if (entry->mark == 0 || (known != NULL && known->mark != entry->mark && (uint32_t)known->mark != 0))
        return false;
    if (known == NULL) {
        if (epochs->count == META_EPOCHS_MAX)
            forget_oldest(epochs);
        if (epochs->count == epochs->room) {
            epochs->room = epochs->room == 0 ? 8 : epochs->room * 2;
            epochs->at = dfs_realloc_array(epochs->at, epochs->room, sizeof(struct meta_epoch *));
        }
        known = dfs_alloc_zero(sizeof *known);
        known->stem = stem;
        dfs_map_insert(&epochs->by_stem, known);
        epochs->at[epochs->count++] = known;
    }
    *known = *entry;
    known->stem = stem;
    if (entry->beyond && entry->number != 0 && entry->number >= epochs->left_number) {
        epochs->left_number = entry->number;
        epochs->left_ms = entry->ended_ms;
    }
    return true;
}

const struct meta_epoch *meta_epochs_find(const struct meta_epochs *epochs, uint64_t mark)
{
    const uint32_t stem = stem_of_mark(mark);
    const struct meta_epoch *known = dfs_map_find(&epochs->by_stem, &stem);

    return known != NULL && known->mark == mark ? known : NULL;
}

bool meta_epochs_has_stem(const struct meta_epochs *epochs, uint64_t mark)
{
    const uint32_t stem = stem_of_mark(mark);

    return dfs_map_find(&epochs->by_stem, &stem) != NULL;
}

uint64_t meta_epochs_stem(const struct dfs_id *file)
{
    return (uint64_t)stem_of_file(file) << 32;
}

bool meta_epochs_is_unmarked(const struct dfs_id *file)
{
    return version_of(file) == 4;
}

const struct meta_epoch *meta_epochs_of_file(const struct meta_epochs *epochs, const struct dfs_id *file)
{
    const uint32_t stem = stem_of_file(file);

    return version_of(file) == 8 ? dfs_map_find(&epochs->by_stem, &stem) : NULL;
}

void meta_epochs_sign_file(uint64_t mark, struct dfs_id *id)
{
    for (unsigned i = 0; i < 4; i++)
        id->bytes[i] = (uint8_t)(mark >> (56 - 8 * i));
    id->bytes[6] = (uint8_t)((id->bytes[6] & 0x0f) | 0x80); /* version 8: the layout is metadata's own */
    id->bytes[8] = (uint8_t)((id->bytes[8] & 0x3f) | 0x80);
}

enum meta_epochs_verdict meta_epochs_judge(const struct meta_epochs *epochs, uint64_t mark, uint64_t position,
                                           uint64_t synced)
{
    const struct meta_epoch *epoch = meta_epochs_find(epochs, mark);

    DFS_ASSERT(mark != 0);
    if (epoch == NULL)
        return META_EPOCHS_MISSES;
    if (epoch->number != 0 &&
        (position & BATCH_MASK) <= (epoch->batch_end == META_EPOCH_RUNS ? synced : epoch->batch_end))
        return META_EPOCHS_FOLLOWS;
    return epoch->cut ? META_EPOCHS_CUT_OFF : META_EPOCHS_MISSES;
}
