#include "core/meta/content/dates.h"

#include "core/base/minmax.h"

/* A writer's ctime is used if its clock is no further off than this. */
#define CLOCK_SLACK_NS (60 * DFS_SECONDS)

static uint64_t modified_ns(const struct meta_dating *dating)
{
    const struct meta_version *previous = dating->previous;
    const uint64_t said_ns = dating->body->attributes.modified_ns;

    if ((dating->body->sets & DFS_SETS_MODIFIED) == 0)
        return dating->now;
    if ((dating->body->sets & DFS_SETS_WRITE_TIME) == 0)
        return said_ns;
    const uint64_t dated_ns = said_ns < dating->seen_until ? dating->now : said_ns;

    /* The mtime does not step back, unless a program has put it into the future. Nor does an empty file count: the
     * server has dated its creation, and a host with a slower clock would see the times of all new files move. */
    if (previous == NULL || previous->size_bytes == 0 ||
        previous->modified_ns > meta_version_changed_ns(previous) + DFS_MILLISECONDS)
        return dated_ns;
    return dated_ns < previous->modified_ns ? previous->modified_ns + 1 : dated_ns;
}

/* A reservation's ctime counts only once it has advanced, as by a rename that has overtaken the commit. */
static uint64_t last_changed_ns(const struct meta_dating *dating)
{
    const struct meta_version *reserved = dating->reserved;

    if (reserved != NULL && meta_version_changed_ns(reserved) > reserved->modified_ns)
        return meta_version_changed_ns(reserved);
    return dating->previous != NULL ? meta_version_changed_ns(dating->previous) : 0;
}

static uint64_t changed_ms(const struct meta_dating *dating, bool is_redated)
{
    const struct dfs_w_edit *edit = &dating->body->edit;
    const uint64_t said_ms = edit->changed_ns / DFS_MILLISECONDS;
    const uint64_t now_ms = dating->now / DFS_MILLISECONDS;
    const uint64_t last_ms = last_changed_ns(dating) / DFS_MILLISECONDS;
    const bool is_near =
        edit->changed_ns < dating->now + CLOCK_SLACK_NS && edit->changed_ns + CLOCK_SLACK_NS > dating->now;
    const bool was_seen = said_ms < dating->seen_until / DFS_MILLISECONDS;

    if (edit->kind == DFS_EDIT_NONE)
        return now_ms;
    if (is_near && !is_redated && !was_seen)
        return dfs_max(said_ms, last_ms);
    return dfs_max(is_near ? said_ms : 0, last_ms > now_ms ? last_ms + 1 : now_ms);
}

struct meta_dates meta_dates_of(const struct meta_dating *dating)
{
    const uint64_t modified = modified_ns(dating);

    return (struct meta_dates){.changed_ms = changed_ms(dating, modified != dating->body->attributes.modified_ns),
                               .modified_ns = modified};
}
