#include "core/files/state/exclusions.h"

#include "core/base/hash.h"
#include "core/base/limits.h"

#include <string.h>

/* A tenth more than the server counts, for clocks that run at different rates. */
#define EXCLUDED_NS (DFS_EXCLUDED_NS + DFS_EXCLUDED_NS / 10)

static uint64_t hash_of(const char *name)
{
    return dfs_hash64(0, name, strlen(name));
}

dfs_time_ns dfs_files_exclusions_add(struct files_exclusions *exclusions, uint64_t folder, const char *name,
                                     dfs_time_ns now)
{
    struct files_exclusion *slot = &exclusions->ring[exclusions->added % FILES_EXCLUSIONS_MAX];

    if (slot->until > now)
        return 0;
    exclusions->forgotten_until = dfs_time_max(exclusions->forgotten_until, slot->until);
    exclusions->added++;
    *slot = (struct files_exclusion){folder, hash_of(name), now + EXCLUDED_NS};
    return slot->until;
}

bool dfs_files_exclusions_cover(const struct files_exclusions *exclusions, uint64_t folder, const char *name,
                                dfs_time_ns asked_at)
{
    const uint64_t hash = name != NULL ? hash_of(name) : 0;

    for (uint64_t age = 1; age <= FILES_EXCLUSIONS_MAX && age <= exclusions->added; age++) {
        const struct files_exclusion *at = &exclusions->ring[(exclusions->added - age) % FILES_EXCLUSIONS_MAX];

        if (at->until <= asked_at)
            return false;
        if (at->folder == folder && (name == NULL || at->hash == hash))
            return true;
    }
    return asked_at < exclusions->forgotten_until;
}
