/*
 * cobertura.h - transition coverage as Cobertura XML (coverage-04.dtd), in the layout of gcovr.
 *
 * A state machine is a class whose file is its source, in a package for its role. A transition is a line, and a method
 * that names it. Transitions that no scenario can trigger are left out, as gcovr leaves out excluded lines.
 *
 * One source line declares many transitions, and readers merge lines that have the same number. A line's number is
 * therefore the position of the transition in its machine, as `dfs-sim paths` lists it.
 */
#ifndef DFS_SIM_REPORT_COBERTURA_H
#define DFS_SIM_REPORT_COBERTURA_H

#include "sim/report/coverage_page.h"

/* The caller checks `file` for errors. */
void sim_cobertura_write(const struct sim_coverage_page *page, FILE *file);

#endif
