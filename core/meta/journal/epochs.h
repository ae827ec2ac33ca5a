/*
 * epochs.h - which journal this is: the epochs that it consists of, each known by a random mark.
 *
 * An epoch is one start of metadata. Numbers cannot tell two journals apart: a copy of the directory has the same numbers as its original, and reaches higher
 * ones when it is started more often. Marks can. Data servers remember the newest position that metadata has told them, with the mark of its epoch, and follow
 * only a journal that has this mark and reaches this position in that epoch.
 *
 * Marks that a data server named and this journal does not have are remembered too, once an operator has decided that this journal goes on without them: they
 * are cut off. The same is noted for an epoch of this journal of which a data server has seen more than this journal has.
 *
 * Pure: facts in, answers out. Every change comes from an EPOCH record (core/meta/journal/record.h), which assigns the whole state of one entry.
 */
#ifndef DFS_CORE_META_JOURNAL_EPOCHS_H
#define DFS_CORE_META_JOURNAL_EPOCHS_H

#include "core/base/id.h"
#include "core/base/map.h"

#include <stddef.h>
#include <stdint.h>

/* A restart every night for forty years. Beyond it the oldest is forgotten: a data server that saw nothing newer then needs an operator's permission to
 * follow. */
#define META_EPOCHS_MAX 16384

/* batch_end of the epoch that is running. */
#define META_EPOCH_RUNS UINT64_MAX

struct meta_epoch {
    uint32_t stem;      /* the upper half of the mark: the first four bytes of the file ids that this epoch drew */
    uint64_t mark;      /* never 0 */
    uint64_t number;    /* 0: not an epoch of this journal */
    uint64_t batch_end; /* the newest batch of the epoch that this journal has */
    uint64_t ended_ms;  /* what metadata had served in all when the epoch ended, or when the mark was cut off */
    bool beyond;        /* a data server has seen more of it than this journal has */
    bool cut;           /* it was decided to go on without that */
    bool released;      /* an operator gave up the blocks of this epoch that no file has */
    bool restoring;     /* no data server has joined since a restore; the next epoch inherits this */
};

struct meta_epochs {
    struct meta_epoch **at; /* in the order in which they came; each is a piece of memory of its own */
    size_t count;
    size_t room;
    struct dfs_map by_stem;
    /* The newest epoch that went on beyond this journal, as after a restore, and its ended_ms. 0: none. */
    uint64_t left_number;
    uint64_t left_ms;
};

void meta_epochs_init(struct meta_epochs *epochs);
void meta_epochs_close(struct meta_epochs *epochs);

/* Adds the entry, or replaces the one with the same mark, or with its stem alone. false: the mark is 0, or its stem belongs to another mark. */
bool meta_epochs_assign(struct meta_epochs *epochs, const struct meta_epoch *entry);

/* NULL: this journal does not know the mark. */
const struct meta_epoch *meta_epochs_find(const struct meta_epochs *epochs, uint64_t mark);

/* Is the stem of this mark taken, by it or by another one? */
bool meta_epochs_has_stem(const struct meta_epochs *epochs, uint64_t mark);

/* The epoch that drew this file id. NULL: it was drawn before epochs had marks (see meta_epochs_is_unmarked), or by an unknown one. */
const struct meta_epoch *meta_epochs_of_file(const struct meta_epochs *epochs, const struct dfs_id *file);

/* Version 4 of RFC 4122: ids of journals without marks. */
bool meta_epochs_is_unmarked(const struct dfs_id *file);

/* The stem of a file id of version 8, as the upper half of a mark whose lower half is not known. */
uint64_t meta_epochs_stem(const struct dfs_id *file);

/* Makes 16 random bytes the id of a file that the epoch with this mark has drawn (version 8 of RFC 9562). */
void meta_epochs_sign_file(uint64_t mark, struct dfs_id *id);

enum meta_epochs_verdict {
    META_EPOCHS_FOLLOWS, /* this journal has all that the data server has seen */
    META_EPOCHS_CUT_OFF, /* it has not, and was decided to go on without it */
    META_EPOCHS_MISSES   /* it has not: the data server belongs to a newer journal, or to another one */
};

/* May a data server follow this journal whose newest known position is `position` (epoch << 40 | batch), of the epoch with this mark? `synced`: the newest
 * synced batch of this journal. */
enum meta_epochs_verdict meta_epochs_judge(const struct meta_epochs *epochs, uint64_t mark, uint64_t position,
                                           uint64_t synced);

#endif
