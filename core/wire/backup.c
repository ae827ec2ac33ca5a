#include "core/wire/backup.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PREFIX "backup-"

void dfs_archive_name(uint64_t taken_ms, char ret_name[DFS_FILE_NAME_BYTES_MAX])
{
    (void)snprintf(ret_name, DFS_FILE_NAME_BYTES_MAX, PREFIX "%llu.tar.age", (unsigned long long)taken_ms);
}

bool dfs_archive_name_parse(const char *name, uint64_t *ret_taken_ms)
{
    char canonical[DFS_FILE_NAME_BYTES_MAX];

    if (strncmp(name, PREFIX, strlen(PREFIX)) != 0)
        return false;
    *ret_taken_ms = strtoull(name + strlen(PREFIX), nullptr, 10);
    dfs_archive_name(*ret_taken_ms, canonical);
    return *ret_taken_ms <= INT64_MAX && strcmp(name, canonical) == 0;
}
