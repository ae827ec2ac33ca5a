/*
 * trees.h - all trees that are possible after the answers so far.
 *
 * A change whose answer was lost may have happened or not. So each such change makes two trees of one, and later answers
 * rule trees out. Mostly there is one. When none is left, metadata has contradicted itself.
 *
 * Requests are to come in the order in which metadata has decided them.
 */
#ifndef DFS_SIM_MODEL_TREES_H
#define DFS_SIM_MODEL_TREES_H

#include "core/base/time.h"
#include "sim/model/tree.h"

/* With more, nothing is judged any more: so many lost answers that nobody asked about say little. */
#define SIM_TREES_MAX 64

/* The trees after a change. */
struct sim_trees_past {
    dfs_time_ns asked_at;
    dfs_time_ns answered_at;
    struct sim_tree tree;
};

struct sim_trees {
    struct sim_tree_names names;
    struct sim_tree all[SIM_TREES_MAX];
    uint32_t count;      /* 0: nothing is judged any more */
    bool has_overflowed; /* that is because there were more than SIM_TREES_MAX */
    bool keeps_past;
    struct sim_trees_past *past;
    size_t past_count;
    size_t past_room;
};

void sim_trees_init(struct sim_trees *trees);
void sim_trees_close(struct sim_trees *trees);

/* Nothing is judged any more: what follows depends on something that the answers do not show. */
void sim_trees_give_up(struct sim_trees *trees);

/*
 * An answer has left metadata. `is_repeated`: the same operation was answered before, and with this status, so it changes
 * nothing now. false: no possible tree fits, and ret_why says what one would have answered.
 */
bool sim_trees_answered(struct sim_trees *trees, const struct sim_tree_request *request,
                        const struct sim_tree_answer *answer, bool is_repeated, struct dfs_why *ret_why);

/* This change has certainly happened, although it has no answer. */
void sim_trees_happened(struct sim_trees *trees, const struct sim_tree_request *request);

/* A change that had no answer has turned out to have succeeded. false: in no possible tree has it. */
bool sim_trees_confirm(struct sim_trees *trees, const struct sim_tree_request *request);

/* This change has no answer. It has happened, or not. */
void sim_trees_unanswered(struct sim_trees *trees, const struct sim_tree_request *request);

/* Metadata has ended before it answered these changes, which it was asked in this order. A first part of them has
 * happened. */
void sim_trees_ended(struct sim_trees *trees, const struct sim_tree_request *const *requests, size_t count);

/* With `keeps_past`: notes the trees after a change, and goes back to a time. Whatever was asked until then may have
 * happened, and whatever was answered has. The trees of now stay possible too if `or_now`. */
void sim_trees_note(struct sim_trees *trees, dfs_time_ns asked_at, dfs_time_ns now);
void sim_trees_go_back(struct sim_trees *trees, dfs_time_ns to, bool or_now);

#endif
