#include "core/files/cache/listed.h"

#define KEEP_NS (20 * DFS_MILLISECONDS)
/* The kernel rounds up to its tick, and counts from when it reads the answer. */
#define EXPIRED_NS (KEEP_NS + 20 * DFS_MILLISECONDS)
#define PAUSE_NS (10 * DFS_SECONDS)

static void on_expired(struct client_timer *timer)
{
    dfs_files_wake(&dfs_container_of(timer, struct files_listed_names, timer)->waiting, DFS_OK, NULL);
}

void dfs_files_listed_init(struct dfs_files *files)
{
    dfs_list_init(&files->listed.waiting);
    dfs_client_timer_init(&files->listed.timer, &files->clock, on_expired);
}

void dfs_files_listed_inherit(struct dfs_files *files)
{
    files->listed.until = files->clock.now + EXPIRED_NS;
}

/* Whether only another host, or a call on this inode, can change what a lookup would return. */
static bool is_at_rest(const struct files_node *node)
{
    return node->readers == 0 && node->writers == 0 && node->dirty == NULL && dfs_list_empty(&node->siblings) &&
           node->state.is_reserved == 0 && node->state.other_names == 0 && !node->is_beside && !node->has_stale_acl &&
           !node->parent->lease.is_exclusive;
}

dfs_duration_ns dfs_files_listed_grant(struct dfs_files *files, struct files_node *node, dfs_duration_ns leased_ns)
{
    const dfs_time_ns now = files->clock.now;

    if (files->config.keep_ns == 0 || now < files->listed.paused_until || leased_ns <= EXPIRED_NS || !is_at_rest(node))
        return 0;
    files->listed.until = now + EXPIRED_NS;
    node->offered_at = now;
    node->was_behind = false;
    return KEEP_NS;
}

void dfs_files_listed_pause(struct dfs_files *files, dfs_duration_ns pause_ns)
{
    files->listed.paused_until = dfs_time_max(files->listed.paused_until, files->clock.now + pause_ns);
}

bool dfs_files_listed_have_expired(struct files_request *request)
{
    struct files_listed_names *listed = &request->files->listed;
    const dfs_time_ns now = request->files->clock.now;

    if (now >= listed->until)
        return true;
    if (dfs_list_empty(&listed->waiting))
        dfs_client_timer_set_after(&listed->timer, listed->until - now);
    dfs_files_listed_pause(request->files, PAUSE_NS);
    dfs_list_push(&listed->waiting, &request->waits);
    return false;
}
