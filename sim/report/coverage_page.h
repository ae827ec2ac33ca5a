/* coverage_page.h - a page of the paths that scenarios took, and of those that none of them took (`dfs-sim coverage`). */
#ifndef DFS_SIM_REPORT_COVERAGE_PAGE_H
#define DFS_SIM_REPORT_COVERAGE_PAGE_H

#include "core/conf/text.h"

#include <jansson.h>
#include <stdint.h>
#include <stdio.h>

/* The page (coverage.html), and the script that replaces its @DIAGRAM@. Its data replaces @DATA@. */
extern const char sim_coverage_html[];
extern const char sim_state_diagram_js[];

struct sim_coverage_page {
    json_t *files; /* their names */
    json_t
        *by_path; /* "machine from why to": [machine, from, why, to, count, [index of a file, ...], command or null] */
    json_t *machines; /* sim_paths_json */
};

void sim_coverage_page_init(struct sim_coverage_page *page);
void sim_coverage_page_close(struct sim_coverage_page *page);

/* Adds a file of `sweep --coverage`. false: *ret_why. */
bool sim_coverage_page_add(struct sim_coverage_page *page, const char *file, struct dfs_why *ret_why);

/* Paths that were taken, and all of them, of machines that this group of people notices; NULL: of all machines. */
void sim_coverage_page_count(const struct sim_coverage_page *page, const char *noticed_by, size_t *ret_taken,
                             size_t *ret_all);

/* A declared transition. The page owns the strings. */
struct sim_transition {
    const char *from;
    const char *event;
    const char *to;
    int64_t hits;
    const char *repeat; /* the command of a run that takes it; NULL: the files name none */
    bool is_reachable;  /* a scenario can trigger it, or it was taken */
};

/* `machine` is an element of page->machines, and `index` a position in its "paths". */
struct sim_transition sim_coverage_page_transition(const struct sim_coverage_page *page, const json_t *machine,
                                                   size_t index);

/* `event` is the name of the mark, and there are no states. */
struct sim_transition sim_coverage_page_mark(const struct sim_coverage_page *page, unsigned mark);

struct sim_coverage_figure {
    size_t taken;
    size_t reachable;
    size_t unreachable;
};

/* Counts the transitions of one machine; NULL: of all machines. */
struct sim_coverage_figure sim_coverage_page_figure(const struct sim_coverage_page *page, const json_t *machine);

/* Writes HTML that needs no other file. */
void sim_coverage_page_write(const struct sim_coverage_page *page, FILE *file);

#endif
