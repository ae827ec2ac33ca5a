/*
 * words.h - the wording that the text, the JSON and the page share. It includes names, so the page must escape it.
 */
#ifndef DFS_SIM_DRILL_WORDS_H
#define DFS_SIM_DRILL_WORDS_H

#include "sim/drill/report.h"

struct sim_words {
    char text[512];
};

enum sim_drill_column {
    SIM_COLUMN_READS,
    SIM_COLUMN_WRITES,
    SIM_COLUMN_REPAIR,
    SIM_COLUMN_FULLEST,
    SIM_COLUMN_LOST,
    SIM_COLUMNS
};

/* A heading ends with an asterisk if the column depends on assumed figures. */
const char *sim_words_heading(enum sim_drill_column column);
struct sim_words sim_words_cell(const struct sim_drill_result *result, enum sim_drill_column column);

const char *sim_words_verdict(enum sim_drill_verdict verdict);
struct sim_words sim_words_summary(const struct sim_drill_report *report);
struct sim_words sim_words_cluster(const struct sim_drill_plan *plan);
struct sim_words sim_words_method(const struct sim_drill_plan *plan);

/* One problem, with the first drill that has it, or the one that lacks the most space. */
struct sim_finding_words {
    const char *id;
    struct sim_words problem;
    struct sim_words advice;
};

/* false: no drill has this problem. */
bool sim_words_finding(const struct sim_drill_report *report, enum sim_drill_problem problem,
                       struct sim_finding_words *ret_words);

#endif
