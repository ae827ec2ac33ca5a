#include "core/data/store/scrubbed.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PREFIX "scrubbed-"
#define STORE_EVERY_S 3600

static void name_of(uint64_t time_s, char ret_name[DFS_FILE_NAME_BYTES_MAX])
{
    (void)snprintf(ret_name, DFS_FILE_NAME_BYTES_MAX, PREFIX "%llu", (unsigned long long)time_s);
}

bool data_scrubbed_parse(const char *name, uint64_t *ret_s)
{
    char exact[DFS_FILE_NAME_BYTES_MAX];

    if (strncmp(name, PREFIX, strlen(PREFIX)) != 0)
        return false;
    *ret_s = strtoull(name + strlen(PREFIX), NULL, 10);
    name_of(*ret_s, exact);
    return strcmp(name, exact) == 0;
}

static void submit(struct data_server *server, enum dfs_disk_verb verb, uint64_t time_s)
{
    char name[DFS_FILE_NAME_BYTES_MAX];

    name_of(time_s, name);
    data_io_submit(server, NULL, NULL, NULL, 0, (struct dfs_disk_op){.verb = verb, .name = name});
}

void data_scrubbed_note(struct data_scrubbed *scrubbed, struct data_server *server)
{
    scrubbed->ended_s = server->wall / DFS_SECONDS;
    if (scrubbed->ended_s >= scrubbed->stored_s && scrubbed->ended_s - scrubbed->stored_s < STORE_EVERY_S)
        return;
    submit(server, DFS_DISK_CREATE, scrubbed->ended_s);
    submit(server, DFS_DISK_FORGET, scrubbed->ended_s);
    if (scrubbed->stored_s != 0)
        submit(server, DFS_DISK_REMOVE, scrubbed->stored_s);
    scrubbed->stored_s = scrubbed->ended_s;
}
