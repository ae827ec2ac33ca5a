/* scrubbed.h - when the last complete scrub ended. The name of an empty file, `scrubbed-SECONDS`, records that. */
#ifndef DFS_CORE_DATA_STORE_SCRUBBED_H
#define DFS_CORE_DATA_STORE_SCRUBBED_H

#include "core/data/server/server.h"

/* In seconds since 1970; 0: never. */
struct data_scrubbed {
    uint64_t ended_s;
    uint64_t stored_s;
};

/* Is this the name of such a file? */
bool data_scrubbed_parse(const char *name, uint64_t *ret_s);

/* A scrub has just ended. The file is replaced at most once an hour, and is not synced: its loss only hides a scrub. */
void data_scrubbed_note(struct data_scrubbed *scrubbed, struct data_server *server);

#endif
