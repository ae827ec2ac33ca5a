#include "core/meta/persist/trash.h"

#include "core/meta/journal/epochs.h"

/* After a start at least one part of so many is left of trash_keep: time to see that a setting, or the clock of an old journal, is wrong. */
#define TRASH_LEFT_PART 10

void meta_trash_replay(struct dfs_meta *meta, const struct meta_version *version, uint64_t served_ms)
{
    if (meta->phase == META_BOOTING && version != NULL && version->trash != 0)
        meta_namespace_due_set(meta->ns, version, dfs_time_min(served_ms * DFS_MILLISECONDS, META_TRASH_BY_WALL - 1));
    if (served_ms <= meta->served_ms)
        return;
    meta->served_ms = served_ms; /* newer than the last SERVED */
    meta->served_since = meta->now;
}

/* How much of trash_keep a version has behind it. A backup that is put back begins anew: nothing expires because it is old. */
static dfs_duration_ns trash_passed(const struct dfs_meta *meta, const struct meta_trash *trash)
{
    const dfs_time_ns served = meta_served_ms(meta) * DFS_MILLISECONDS;
    const dfs_wall_ns removed = trash->removed_ms * DFS_MILLISECONDS;

    if (meta->restored)
        return 0;
    if (trash->due == META_TRASH_BY_WALL)
        return meta->wall > removed ? meta->wall - removed : 0;
    return served > trash->due ? served - trash->due : 0;
}

static void set_due(struct dfs_meta *meta, const struct meta_version *version, dfs_duration_ns passed)
{
    const dfs_duration_ns keep = meta->config.trash_keep_ns;
    const dfs_duration_ns left =
        meta_version_is_hidden(version) ? 0 : keep - dfs_time_min(passed, keep - keep / TRASH_LEFT_PART);

    meta_namespace_due_set(meta->ns, version, dfs_time_add(meta->now, left));
}

void meta_trash_replayed(struct dfs_meta *meta)
{
    const struct meta_version *version;
    meta_version_no number = 1;

    meta->ns->folders.kept_until =
        dfs_time_add(meta->now, meta->config.trash_keep_ns / (meta->restored ? 1 : TRASH_LEFT_PART));
    while ((version = meta_namespace_each(meta->ns, &number)) != NULL)
        if (version->trash != 0)
            set_due(meta, version, trash_passed(meta, meta_trash_at(meta->ns, version->trash)));
}

void meta_trash_keep_changed(struct dfs_meta *meta, dfs_duration_ns before_ns)
{
    const struct meta_version *version;
    meta_version_no number = 1;

    meta->ns->folders.kept_until = dfs_time_add(meta->now, meta->config.trash_keep_ns / TRASH_LEFT_PART);
    while ((version = meta_namespace_each(meta->ns, &number)) != NULL) {
        const dfs_time_ns due = version->trash != 0 ? meta_trash_at(meta->ns, version->trash)->due : 0;

        if (due > meta->now && due != DFS_NEVER && (version->file.flags & META_FILE_EXPIRING) == 0)
            set_due(meta, version, before_ns - dfs_time_min(before_ns, due - meta->now));
    }
}

dfs_duration_ns meta_trash_hold_ns(const struct dfs_meta *meta, const struct meta_version *version)
{
    const struct meta_epochs *epochs = meta->epochs;
    const uint64_t until_ms = epochs->left_ms + meta->config.trash_keep_ns / DFS_MILLISECONDS;
    const uint64_t served_ms = meta_served_ms(meta);

    if (epochs->left_number == 0 || served_ms >= until_ms ||
        meta_trash_at(meta->ns, version->trash)->purge != META_PURGE_NONE)
        return 0;
    const struct meta_epoch *epoch = meta_epochs_of_file(epochs, &version->file.id);

    return epoch != NULL && epoch->number > epochs->left_number ? 0 : (until_ms - served_ms) * DFS_MILLISECONDS;
}

uint64_t meta_trash_since_ms(const struct dfs_meta *meta, const struct meta_version *version)
{
    const dfs_time_ns due = meta_trash_at(meta->ns, version->trash)->due;
    const dfs_duration_ns left = due > meta->now ? due - meta->now : 0;
    const dfs_duration_ns keep = meta->config.trash_keep_ns;
    const uint64_t passed_ms = (keep > left ? keep - left : 0) / DFS_MILLISECONDS;
    const uint64_t served_ms = meta_served_ms(meta);

    return served_ms > passed_ms ? served_ms - passed_ms : 0;
}

dfs_time_ns meta_trash_folder_due(const struct dfs_meta *meta, const struct meta_folder *folder)
{
    const uint64_t served_ms = meta_served_ms(meta);
    const dfs_duration_ns passed = (served_ms - dfs_time_min(folder->trash->served_ms, served_ms)) * DFS_MILLISECONDS;
    const dfs_duration_ns keep = meta->config.trash_keep_ns;

    return dfs_time_max(dfs_time_add(meta->now, keep - dfs_time_min(passed, keep)), meta->ns->folders.kept_until);
}
