#include "sim/model/trees.h"

#include "core/base/assert.h"
#include "core/base/mem.h"

#include <string.h>

_Static_assert(DFS_STATUS_COUNT <= 64, "every status code needs one bit in the 64-bit mask sim_tree_done.statuses");
#define BIT(status) (UINT64_C(1) << (status))

void sim_trees_init(struct sim_trees *trees)
{
    *trees = (struct sim_trees){.count = 1};
    sim_tree_names_init(&trees->names);
    sim_tree_init(&trees->all[0], &trees->names);
}

void sim_trees_give_up(struct sim_trees *trees)
{
    while (trees->count > 0)
        sim_tree_close(&trees->all[--trees->count]);
}

void sim_trees_close(struct sim_trees *trees)
{
    sim_trees_give_up(trees);
    for (size_t i = 0; i < trees->past_count; i++)
        sim_tree_close(&trees->past[i].tree);
    dfs_free(trees->past);
    sim_tree_names_close(&trees->names);
}

/* What has happened in this tree already though its answer was lost; NULL: it has not. */
static struct sim_tree_done *done_find(const struct sim_tree *tree, const struct dfs_id *operation)
{
    for (uint32_t i = tree->done_count; i-- > 0;) {
        if (dfs_id_equal(&tree->done[i].operation, operation))
            return &tree->done[i];
    }
    return NULL;
}

static void done_add(struct sim_tree *tree, const struct sim_tree_done *done)
{
    tree->done = dfs_realloc_array(tree->done, tree->done_count + 1, sizeof *tree->done);
    tree->done[tree->done_count++] = *done;
}

/* The two trees are one from now on. What has happened in only one of them may have happened, with the outcome of either. */
static void done_merge(struct sim_tree *tree, const struct sim_tree *other)
{
    for (uint32_t i = 0; i < tree->done_count; i++) {
        const struct sim_tree_done *its = done_find(other, &tree->done[i].operation);

        tree->done[i].maybe |= its == NULL || its->maybe;
        tree->done[i].statuses |= its == NULL ? 0 : its->statuses;
    }
    for (uint32_t i = 0; i < other->done_count; i++) {
        struct sim_tree_done done = other->done[i];

        done.maybe = true;
        if (done_find(tree, &done.operation) == NULL)
            done_add(tree, &done);
    }
}

/* Takes the tree, unless one like it is there. */
static void add(struct sim_trees *trees, struct sim_tree *take_tree)
{
    for (uint32_t i = 0; i < trees->count; i++) {
        if (!sim_tree_is_like(&trees->all[i], take_tree))
            continue;
        done_merge(&trees->all[i], take_tree);
        sim_tree_close(take_tree);
        return;
    }
    if (trees->count == 0 || trees->count == SIM_TREES_MAX) {
        sim_tree_close(take_tree);
        trees->has_overflowed |= trees->count > 0;
        sim_trees_give_up(trees);
        return;
    }
    trees->all[trees->count++] = *take_tree;
}

/* Trees that were different may be alike after an answer. */
static void merge(struct sim_trees *trees)
{
    const uint32_t count = trees->count;

    for (uint32_t i = trees->count = 1; i < count; i++)
        add(trees, &trees->all[i]);
}

/* Where the operation may have happened or not, makes two trees of one: in the first it has not. */
static void decide(struct sim_trees *trees, const struct dfs_id *operation)
{
    const uint32_t count = trees->count;

    for (uint32_t i = 0; i < count && trees->count > 0; i++) {
        struct sim_tree *tree = &trees->all[i];
        struct sim_tree_done *done = done_find(tree, operation);

        if (done == NULL || !done->maybe)
            continue;
        done->maybe = false;
        if (trees->count == SIM_TREES_MAX) {
            trees->has_overflowed = true;
            sim_trees_give_up(trees);
            return;
        }
        sim_tree_copy(tree, &trees->all[trees->count++]);
        *done = tree->done[--tree->done_count];
    }
}

/* Makes the change, and returns whether the answer fits. */
static bool answered(struct sim_trees *trees, struct sim_tree *tree, const struct sim_tree_request *request,
                     const struct sim_tree_answer *answer, struct dfs_why *ret_why)
{
    const struct sim_tree_done *done = done_find(tree, &request->operation);
    uint32_t place = SIM_TREE_NONE;
    enum dfs_status status;

    if (!sim_tree_changes(request->verb))
        return sim_tree_fits(tree, &trees->names, request, place, answer, ret_why);
    if (done != NULL && (done->statuses & BIT(answer->status)) != 0) {
        sim_tree_learn(tree, &trees->names, request, answer);
        return true;
    }
    if (done != NULL && done->statuses == BIT(DFS_OK)) {
        dfs_why_set(ret_why, "an earlier attempt of this operation had already succeeded");
        return false;
    }
    status = sim_tree_change(tree, &trees->names, request, answer->status, &place);
    if (status != answer->status) {
        dfs_why_set(ret_why, "the correct response is %s", dfs_status_name(status));
        return false;
    }
    return sim_tree_fits(tree, &trees->names, request, place, answer, ret_why);
}

bool sim_trees_answered(struct sim_trees *trees, const struct sim_tree_request *request,
                        const struct sim_tree_answer *answer, bool is_repeated, struct dfs_why *ret_why)
{
    for (uint32_t i = 0; i < trees->count && is_repeated; i++)
        sim_tree_learn(&trees->all[i], &trees->names, request, answer);
    if (trees->count == 0 || is_repeated)
        return true;
    if (sim_tree_changes(request->verb))
        decide(trees, &request->operation);
    const uint32_t count = trees->count;

    if (count == 0)
        return true;
    trees->count = 0;
    for (uint32_t i = 0; i < count; i++) {
        if (answered(trees, &trees->all[i], request, answer, ret_why))
            trees->all[trees->count++] = trees->all[i];
        else
            sim_tree_close(&trees->all[i]);
    }
    if (trees->count > 1)
        merge(trees);
    return trees->count > 0;
}

/* It changes nothing and is not journaled, so the metadata server may decide its retry anew. */
static bool is_rename_to_itself(const struct sim_tree_request *request, const struct sim_tree *before,
                                const struct sim_tree *after)
{
    return (request->verb == SIM_TREE_RENAME || request->verb == SIM_TREE_EXCHANGE || request->verb == SIM_TREE_MOVE) &&
           sim_tree_is_like(before, after);
}

/* Makes the change in a copy, as metadata would; a refusal is remembered too. false: it has surely happened before. */
static bool happened(struct sim_trees *trees, const struct sim_tree *tree, const struct sim_tree_request *request,
                     struct sim_tree *ret_tree)
{
    const struct sim_tree_done *before = done_find(tree, &request->operation);
    enum dfs_status status;
    uint32_t place;

    if (before != NULL && !before->maybe)
        return false;
    sim_tree_copy(tree, ret_tree);
    if (before != NULL) /* in the copy it happens only now */
        ret_tree->done[before - tree->done] = ret_tree->done[--ret_tree->done_count];
    status = sim_tree_change(ret_tree, &trees->names, request, DFS_OK, &place);
    if (request->verb != SIM_TREE_LEAVE)
        done_add(ret_tree,
                 &(struct sim_tree_done){.operation = request->operation,
                                         .statuses = BIT(status),
                                         .maybe = status == DFS_OK && is_rename_to_itself(request, tree, ret_tree)});
    return true;
}

void sim_trees_happened(struct sim_trees *trees, const struct sim_tree_request *request)
{
    uint32_t place;

    for (uint32_t i = 0; i < trees->count; i++)
        (void)sim_tree_change(&trees->all[i], &trees->names, request, DFS_OK, &place);
    if (trees->count > 1)
        merge(trees);
}

bool sim_trees_confirm(struct sim_trees *trees, const struct sim_tree_request *request)
{
    const uint32_t count = trees->count;

    trees->count = 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct sim_tree_done *done = done_find(&trees->all[i], &request->operation);

        if (done != NULL && (done->statuses & BIT(DFS_OK)) != 0)
            trees->all[trees->count++] = trees->all[i];
        else
            sim_tree_close(&trees->all[i]);
    }
    return trees->count > 0 || count == 0;
}

void sim_trees_unanswered(struct sim_trees *trees, const struct sim_tree_request *request)
{
    const uint32_t count = trees->count;
    struct sim_tree next;

    for (uint32_t i = 0; i < count && trees->count > 0; i++) {
        if (happened(trees, &trees->all[i], request, &next))
            add(trees, &next);
    }
}

void sim_trees_ended(struct sim_trees *trees, const struct sim_tree_request *const *requests, size_t count)
{
    const uint32_t trees_count = trees->count;

    for (uint32_t i = 0; i < trees_count && trees->count > 0; i++) {
        struct sim_tree last;

        sim_tree_copy(&trees->all[i], &last);
        for (size_t k = 0; k < count && trees->count > 0; k++) {
            struct sim_tree next;
            struct sim_tree kept;

            if (!happened(trees, &last, requests[k], &next))
                continue;
            sim_tree_close(&last);
            last = next;
            sim_tree_copy(&last, &kept);
            add(trees, &kept);
        }
        sim_tree_close(&last);
    }
}

/* The past ----------------------------------------------------------------------------------------------------------- */

void sim_trees_note(struct sim_trees *trees, dfs_time_ns asked_at, dfs_time_ns now)
{
    for (uint32_t i = 0; trees->keeps_past && i < trees->count; i++) {
        if (trees->past_count == trees->past_room) {
            trees->past_room = trees->past_room == 0 ? 64 : 2 * trees->past_room;
            trees->past = dfs_realloc_array(trees->past, trees->past_room, sizeof *trees->past);
        }
        struct sim_trees_past *past = &trees->past[trees->past_count++];

        past->asked_at = asked_at;
        past->answered_at = now;
        sim_tree_copy(&trees->all[i], &past->tree);
    }
}

/* A past tree lacks the inode numbers that only later answers have shown. */
static void hint_entries(struct sim_tree *past, const struct sim_tree *present)
{
    for (uint32_t i = 1; i < past->count; i++) {
        struct sim_tree_node *node = &past->nodes[i];

        for (uint32_t k = 1; node->birth != 0 && node->entry == 0 && k < present->count; k++) {
            if (present->nodes[k].birth == node->birth && present->nodes[k].entry != 0)
                node->entry_elsewhere = present->nodes[k].entry;
        }
    }
}

void sim_trees_go_back(struct sim_trees *trees, dfs_time_ns to, bool or_now)
{
    size_t from = trees->past_count;
    struct sim_tree tree;

    while (from > 0 && trees->past[from - 1].answered_at > to)
        from--;
    /* All trees after the last change that was answered by then. */
    for (const dfs_time_ns at = from > 0 ? trees->past[from - 1].answered_at : 0;
         from > 0 && trees->past[from - 1].answered_at == at;)
        from--;
    if (trees->count == 0)
        return;
    for (size_t i = from; i < trees->past_count; i++)
        hint_entries(&trees->past[i].tree, &trees->all[0]);
    if (!or_now) {
        const uint32_t count = trees->count;

        for (uint32_t i = 1; i < count; i++)
            sim_tree_close(&trees->all[i]);
        trees->count = 1;
        sim_tree_close(&trees->all[0]);
        if (from < trees->past_count && trees->past[from].answered_at <= to)
            sim_tree_copy(&trees->past[from].tree, &trees->all[0]);
        else
            sim_tree_init(&trees->all[0], &trees->names);
    }
    for (size_t i = from; i < trees->past_count && trees->count > 0; i++) {
        if (trees->past[i].asked_at > to)
            continue;
        sim_tree_copy(&trees->past[i].tree, &tree);
        add(trees, &tree);
    }
}
