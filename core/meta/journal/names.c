#include "core/meta/journal/names.h"

#include <stdio.h>
#include <string.h>

static void name_make(const char *what, uint64_t number, char ret_name[DFS_FILE_NAME_BYTES_MAX])
{
    (void)snprintf(ret_name, DFS_FILE_NAME_BYTES_MAX, "%s-%010llu", what, (unsigned long long)number);
}

static bool name_parse(const char *name, const char *what, uint64_t *ret_number)
{
    const size_t length = strlen(what);
    uint64_t number = 0;

    if (strncmp(name, what, length) != 0 || name[length] != '-')
        return false;
    name += length + 1;
    if (strlen(name) < 10 || strlen(name) > 19)
        return false;
    for (; *name != '\0'; name++) {
        if (*name < '0' || *name > '9')
            return false;
        number = number * 10 + (uint64_t)(*name - '0');
    }
    *ret_number = number;
    return true;
}

void meta_segment_name(uint64_t number, char ret_name[DFS_FILE_NAME_BYTES_MAX])
{
    name_make("journal", number, ret_name);
}

void meta_checkpoint_name(uint64_t number, char ret_name[DFS_FILE_NAME_BYTES_MAX])
{
    name_make("checkpoint", number, ret_name);
}

bool meta_segment_name_parse(const char *name, uint64_t *ret_number)
{
    return name_parse(name, "journal", ret_number);
}

bool meta_checkpoint_name_parse(const char *name, uint64_t *ret_number)
{
    return name_parse(name, "checkpoint", ret_number);
}

void meta_mirror_name(uint64_t number, char ret_name[DFS_FILE_NAME_BYTES_MAX])
{
    name_make("batches", number, ret_name);
}

bool meta_mirror_name_parse(const char *name, uint64_t *ret_number)
{
    return name_parse(name, "batches", ret_number);
}
