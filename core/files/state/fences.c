#include "core/files/state/fences.h"

#include "core/base/mem.h"

static bool users_have(const struct files_users *users, uint32_t uid)
{
    if (users->count > FILES_USERS_MAX)
        return true;
    for (uint32_t i = 0; i < users->count; i++) {
        if (users->uids[i] == uid)
            return true;
    }
    return false;
}

void dfs_files_users_add(struct files_users *users, uint32_t uid)
{
    if (users_have(users, uid))
        return;
    if (users->count < FILES_USERS_MAX)
        users->uids[users->count] = uid;
    users->count++;
}

void dfs_files_users_add_all(struct files_users *users, const struct files_users *more)
{
    if (more->count > FILES_USERS_MAX) {
        *users = *more;
        return;
    }
    for (uint32_t i = 0; i < more->count; i++)
        dfs_files_users_add(users, more->uids[i]);
}

void dfs_files_fences_add(struct files_fences *fences, struct files_fence fence)
{
    for (uint32_t i = 0; i < fences->count; i++) {
        if (fences->at[i].entry == fence.entry && fences->at[i].uid == fence.uid) {
            fences->at[i].is_total |= fence.is_total;
            return;
        }
    }
    if (fences->count == fences->room) {
        fences->room = fences->room == 0 ? 8 : 2 * fences->room;
        fences->at = dfs_realloc_array(fences->at, fences->room, sizeof *fences->at);
    }
    fences->at[fences->count++] = fence;
}

void dfs_files_fences_lift(struct files_fences *fences, uint64_t entry)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < fences->count; i++) {
        if (fences->at[i].entry != entry)
            fences->at[kept++] = fences->at[i];
    }
    fences->count = kept;
}

void dfs_files_fences_clear(struct files_fences *fences)
{
    dfs_free(fences->at);
    *fences = (struct files_fences){.count = 0};
}

bool dfs_files_fences_are_total(const struct files_fences *fences)
{
    for (uint32_t i = 0; i < fences->count; i++) {
        if (fences->at[i].is_total)
            return true;
    }
    return false;
}

bool dfs_files_fences_stop(const struct files_fences *fences, const struct files_users *users, uint64_t entry)
{
    for (uint32_t i = 0; i < fences->count; i++) {
        const struct files_fence *fence = &fences->at[i];

        if (fence->is_total || fence->entry == entry || users_have(users, fence->uid))
            return true;
    }
    return false;
}
