/* open.h - inside the library: what a connection does for its open files. */
#ifndef DFS_APPS_LIB_OPEN_H
#define DFS_APPS_LIB_OPEN_H

#include "apps/lib/lib.h"

/* Makes a folder for data that programs have written and the cluster has not stored yet: in `wanted`, or if that is NULL, in the usual place. *ret_bytes is how much
 * may wait there. Returns NULL if the folder cannot be made: then such data has to fit into memory. */
char *lib_stage_make(const char *wanted, uint64_t *ret_bytes);

/* Removes such a folder with what is left in it; the mount uses it too. NULL is fine. */
void lib_stage_remove(char *take_folder);
void lib_stage_clear(const char *path); /* the same, but the caller keeps the text */

/* Call this when a call has ended, outside any step. The machine then forgets the nodes that it held for the call, and the file that the call has closed. */
void lib_open_ended(struct lib_call *call);

/* Frees the files that the program has not closed. */
void lib_open_free(struct dfs *dfs);

#endif
