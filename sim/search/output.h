/*
 * output.h - files that a command writes.
 *
 * A user may name a device, a pipe or the scenario itself as output. Commands delete only regular files.
 */
#ifndef DFS_SIM_SEARCH_OUTPUT_H
#define DFS_SIM_SEARCH_OUTPUT_H

/* Whether the name is a regular file or does not exist yet. */
bool sim_output_is_plain(const char *name);

/* Deletes a regular file, so that an old result is not mistaken for a new one. Leaves everything else. */
void sim_output_clear(const char *name);

#endif
