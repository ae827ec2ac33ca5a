/*
 * The state of release 0.4 has only the list of complete copies. None of them is confirmed, because their files have no
 * origins. A run kept its progress elsewhere: in the lock of a cluster's mirror, and in a file of a local one.
 */
#include "apps/cli/snapshot/earlier.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* The work area equals the copy that was made last, which need not be that of the newest snapshot. */
void earlier_complete_copies(struct copies *copies, const json_t *state)
{
    if (json_is_string(json_object_get(state, "tree")) || copies->count == 0)
        return;
    const struct copy *last = &copies->at[0];

    for (size_t i = 1; i < copies->count; i++) {
        if (copies->at[i].copied_ms >= last->copied_ms)
            last = &copies->at[i];
    }
    (void)snprintf(copies->tree, sizeof copies->tree, "%s", last->name);
}

/* "CLUSTER TICK ..." names the snapshot that was being copied. */
void earlier_take_over_work(struct copies *copies, const json_t *lease_value)
{
    const char *key = json_string_value(json_object_get(lease_value, "copy"));

    if (key == NULL || strlen(key) < DFS_ID_TEXT_BYTES || copies->lacks_origins)
        return;
    copies->working = strtoull(key + DFS_ID_TEXT_BYTES, NULL, 10);
    copies->lacks_origins = true;
}

/* Nobody else writes to a local work area, so it is simply compared. */
void earlier_remove_progress(int directory)
{
    (void)unlinkat(directory, ".cursor", 0);
}
