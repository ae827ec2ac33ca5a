/*
 * story.h - a story applies one procedure of the manual to two new trees, for a few rounds.
 *
 * It is a stack of steps. Each runs when the previous one's changes, requests and attempt have ended. Any of those may
 * have failed, so a step reads the present state instead of assuming it.
 */
#ifndef DFS_SIM_SYNC_STORY_H
#define DFS_SIM_SYNC_STORY_H

#include "sim/sync/change.h"
#include "sim/sync/host.h"

#define TREES_STEPS_MAX 32

typedef void trees_step(struct sim_trees *self);

struct trees_story {
    trees_step *steps[TREES_STEPS_MAX];
    size_t steps_count;
    struct dfs_sync_tree first, second;
    const char *taken; /* the name of the snapshot that it requested last */

    /* Random changes to make before the next step. */
    struct dfs_sync_tree edited;
    uint64_t edits;
    bool grows;

    /* The command that is being repeated, and the next attempt of it. */
    struct trees_attempt command, next;
    uint32_t attempts;
    bool has_succeeded; /* perhaps with omissions */
    bool is_complete;
    bool has_changed;

    /* A mirror's state. */
    const struct trees_snapshot *copies[TREES_COPIES_MAX + 1]; /* newest first */
    bool is_unfinished;                                        /* the tree has parts of an unpublished copy */
    bool has_foreign_work;
};

struct sim_trees {
    const struct sim_trees_words *words;
    struct trees_host host;
    struct trees_editor editor;
    struct trees_story story;
    struct trees_image image; /* of trees_look */
    struct trees_content *lost[2];
    const char *limited; /* the directory that may have a quota; NULL: none */
    uint32_t names;
    uint64_t runs;
    bool has_completed;
    bool is_ending;
    bool is_done;
};

static inline bool trees_chance(struct sim_trees *self, int64_t ppb)
{
    return trees_draw(&self->host.store, DFS_SHARE_ONE) < (uint64_t)ppb;
}

/* command.c */
void trees_push(struct sim_trees *self, trees_step *const *steps, size_t count);
#define TREES_THEN(self, ...) \
    trees_push(self, (trees_step *const[]){__VA_ARGS__}, sizeof((trees_step *[]){__VA_ARGS__}) / sizeof(trees_step *))
/* Valid until the next call. */
const struct trees_image *trees_look(struct sim_trees *self, const struct dfs_sync_tree *tree);
/* Runs a command with interruptions and obstacles, and usually repeats it until it is complete. */
void trees_command(struct sim_trees *self, const struct trees_attempt *command);
void trees_clear_obstacles(struct sim_trees *self);

/* story.c */
void trees_story_begin(struct sim_trees *self);

#endif
