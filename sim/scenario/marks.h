/* marks.h - the marks of core (core/env/marks.h) and of the checkers, and how a scenario names them. */
#ifndef DFS_SIM_SCENARIO_MARKS_H
#define DFS_SIM_SCENARIO_MARKS_H

#include "core/conf/keytable.h"
#include "core/env/marks.h"

/* Continues enum dfs_mark_name. */
enum {
    SIM_MARK_LAST_OF_CORE = DFS_MARK_COUNT - 1,
#define X(NAME, name, words) SIM_MARK_##NAME,
#include "sim/scenario/checker_marks.def"
#undef X
    SIM_MARK_COUNT
};

#define SIM_MARK_NAME_BYTES 48

const char *sim_mark_name(unsigned mark); /* "area.name" */

/* Returns a new object with the sentence for each name. */
json_t *sim_marks_json(void);

/* SIM_MARK_COUNT: no mark has this name. */
unsigned sim_mark_find(const char *name);

/* Checks that the string `node` names one of the first `count` marks. BAD_CONFIG: the reader has the error. */
enum dfs_status sim_mark_check(struct dfs_key_reader *reader, const struct dfs_json_node *node, unsigned count);

#endif
