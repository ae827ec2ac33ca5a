#include "core/wire/snapshot.h"

#include "core/base/escape.h"
#include "core/base/minmax.h"
#include "core/base/utf8.h"

#include <inttypes.h>
#include <stdio.h>

const char *dfs_snapshot_name_fault(struct dfs_text name)
{
    if (name.count == 0 || name.count > DFS_SNAPSHOT_NAME_BYTES_MAX)
        return "the name of a snapshot must have 1 to 64 bytes";
    if (name.at[0] == '.')
        return "the name of a snapshot must not begin with a dot";
    for (size_t i = 0, length = 0; i < name.count; i += length) {
        length = dfs_path_character((const uint8_t *)name.at + i, name.count - i);
        if (length == 0 || name.at[i] == '/')
            return "the name of a snapshot must be UTF-8 without slashes or control characters";
    }
    return NULL;
}

struct dfs_text dfs_snapshot_name_with_tick(struct dfs_text name, uint64_t tick,
                                            char ret_name[DFS_SNAPSHOT_NAME_BYTES_MAX + 1])
{
    const int suffix = snprintf(NULL, 0, "-%" PRIu64, tick);
    size_t kept = dfs_min(name.count, DFS_SNAPSHOT_NAME_BYTES_MAX - (size_t)suffix);

    while (kept < name.count && dfs_utf8_continues(name.at[kept]))
        kept--; /* not within a character */
    (void)snprintf(ret_name, DFS_SNAPSHOT_NAME_BYTES_MAX + 1, "%.*s-%" PRIu64, (int)kept, name.at, tick);
    return dfs_text_of(ret_name);
}
