/*
 * labels.h - the form in which each block is to be stored, by the labels of the directories above its files.
 *
 * Nothing records which versions share a block. So a *survey* visits all versions, and notes their nearest labels at
 * the origins of their blocks. It then adds up the bytes of each label. Surveys are repeated while the cluster has
 * labels, shards or fast disks. Their results are not journaled and may be out of date, which costs only time: a
 * conversion never makes a block less safe.
 */
#ifndef DFS_CORE_META_COPIES_LABELS_H
#define DFS_CORE_META_COPIES_LABELS_H

#include "core/meta/server/server.h"
#include "core/meta/state/blockmap.h"

/* What becomes of a block, or why it keeps its replicas although it is below the label `coded`. */
enum meta_fate {
    META_FATE_UNLABELLED, /* it has only replicas, and no label asks for anything else */
    META_FATE_DONE,
    META_FATE_TO_SHARDS,
    META_FATE_TO_REPLICAS,
    META_FATE_TO_CLASS, /* its replicas are to be moved to the fast disks, or off them (rebalance.h) */
    META_FATE_YOUNG,
    META_FATE_SMALL,
    META_FATE_SHARED,
    META_FATE_CHOSEN,
    META_FATE_DAMAGED,
    META_FATES
};

/* The bytes of one label's blocks. */
struct meta_label_sums {
    uint64_t bytes[META_FATES];
};

/* The place of a directory's label in the record's list, counted from 1; 0: it has none. */
uint32_t meta_label_of(const struct dfs_meta *meta, uint64_t folder);
/* Whether the nearest label above a path is `fast`. */
bool meta_path_is_fast(const struct dfs_meta *meta, struct dfs_text path);
/* Journals a label, or with DFS_LABEL_NONE its removal. false: there are too many. */
bool meta_label_set(struct dfs_meta *meta, uint64_t folder, enum dfs_label label);

/* Whether a survey of the present labels has ended. The functions below it need that. */
bool meta_labels_are_surveyed(const struct dfs_meta *meta);
uint32_t meta_labels_surveys(const struct dfs_meta *meta); /* counts those that have ended */
enum meta_fate meta_block_fate(const struct dfs_meta *meta, meta_block_no block);
/* By the label's place; 0: blocks with shards that are below no label. */
const struct meta_label_sums *meta_label_sums(const struct dfs_meta *meta, uint32_t place);
uint64_t meta_labels_waiting(const struct dfs_meta *meta); /* the bytes that are to be converted; 0 without a survey */
/* A block that had this fate has been converted. */
void meta_labels_converted(struct dfs_meta *meta, meta_block_no block, enum meta_fate fate);

/* Somebody wants current figures. Returns whether they have them; otherwise a survey runs. */
bool meta_labels_refresh(struct dfs_meta *meta);

#endif
