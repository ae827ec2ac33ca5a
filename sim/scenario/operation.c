#include "sim/scenario/operation.h"

#include "core/base/assert.h"
#include "core/wire/snapshot.h"

#include <string.h>

static const char *const operation_names[SIM_OP_ALL + 1] = {
#define X(name, text) text,
    SIM_OPERATION_MAP(X) "s3", SIM_S3_OPERATION_MAP(X) "all"
#undef X
};

const char *sim_operation_name(unsigned kind)
{
    DFS_ASSERT(kind <= SIM_OP_ALL);
    return operation_names[kind];
}

const char *sim_operation_noun(unsigned kind)
{
    return kind == SIM_OP_ALL ? "operation" : sim_operation_name(kind);
}

const char *sim_snapshot_in(const char *path, unsigned *ret_directory_bytes)
{
    for (const char *at = path; (at = strstr(at, DFS_SNAPSHOTS_NAME "/")) != NULL; at++) {
        if (at > path && at[-1] != '/')
            continue;
        *ret_directory_bytes = at > path ? (unsigned)(at - path) - 1 : 0;
        return at + sizeof DFS_SNAPSHOTS_NAME;
    }
    return NULL;
}
