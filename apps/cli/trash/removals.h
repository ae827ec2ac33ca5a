/*
 * removals.h - groups removed files by the time of their removal.
 *
 * The trash does not record which files one `rm -r` removed. They follow each other closely, so a pause suggests that
 * the files before it were removed on purpose, such as the journal of a database.
 */
#ifndef DFS_APPS_CLI_REMOVALS_H
#define DFS_APPS_CLI_REMOVALS_H

#include "apps/cli/trash/trash.h"

#include <stdio.h>

#define REMOVALS_GROUPS_MAX 10

struct removals {
    const struct trash *trash;
    const struct removed **files;     /* the last removal first */
    size_t ends[REMOVALS_GROUPS_MAX]; /* of each group, the index behind its last file */
    size_t groups;
};

/* `trash` is not empty, and must outlive the result. If there are too many pauses, the longest ones count. */
void removals_init(struct removals *removals, const struct trash *trash);
void removals_close(struct removals *removals);

/* How many of the newest groups may stem from one rm -r that has stalled; at least 1. */
size_t removals_of_last_command(const struct removals *removals);

/* The --since that selects this group and the later removals. */
uint64_t removals_since_ms(const struct removals *removals, size_t group);

/* A line with that option for each group, except for the `skipped` newest ones. */
void removals_print(const struct removals *removals, size_t skipped, FILE *to);

#endif
