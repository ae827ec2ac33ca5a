#include "core/files/state/fences.h"

#include "core/base/mem.h"

/* Deeper ancestry is taken as unknown. A reused process ID can even make a circle. */
#define ANCESTORS_MAX 256

static void add_user(struct files_users *users, uint32_t uid, uint32_t pid)
{
    for (uint32_t i = 0; i < users->count; i++) {
        if (users->uids[i] == uid) {
            users->pids[i] = users->pids[i] == pid ? pid : 0;
            return;
        }
    }
    if (users->count < FILES_USERS_MAX) {
        users->uids[users->count] = uid;
        users->pids[users->count] = pid;
    }
    users->count++;
}

void dfs_files_users_add(struct files_users *users, struct files_users more)
{
    if (users->count == 0 || more.count > FILES_USERS_MAX) {
        *users = more;
        return;
    }
    users->may_map |= more.may_map;
    for (uint32_t i = 0; i < more.count && users->count <= FILES_USERS_MAX; i++)
        add_user(users, more.uids[i], more.pids[i]);
}

void dfs_files_fences_add(struct files_fences *fences, struct files_fence fence)
{
    for (uint32_t i = 0; i < fences->count; i++) {
        if (fences->at[i].entry == fence.entry && fences->at[i].uid == fence.uid && fences->at[i].pid == fence.pid) {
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

bool dfs_files_fences_have(const struct files_fences *fences, uint64_t entry)
{
    for (uint32_t i = 0; i < fences->count; i++) {
        if (fences->at[i].entry == entry)
            return true;
    }
    return false;
}

bool dfs_files_fences_are_total(const struct files_fences *fences)
{
    for (uint32_t i = 0; i < fences->count; i++) {
        if (fences->at[i].is_total)
            return true;
    }
    return false;
}

enum relation { UNRELATED, RELATED, UNKNOWN };

/* Whether a process or one of its ancestors is `wanted`, or has the file `entry` open. Entry 0 is no file. */
static enum relation find_ancestor(const struct dfs_files_processes *processes, uint32_t pid, uint32_t wanted,
                                   uint64_t entry)
{
    struct dfs_files_process process;

    for (unsigned depth = 0; pid != 0; pid = process.parent, depth++) {
        if (pid == wanted)
            return RELATED;
        if (depth == ANCESTORS_MAX || !processes->examine(processes->ctx, pid, entry, &process))
            return UNKNOWN;
        if (process.id == wanted || process.has_open)
            return RELATED;
    }
    return UNRELATED;
}

/* Whether the process descends from an orphan in the locker's process group, such as a worker that the command of
 * flock FILE COMMAND has left in the background. */
static bool has_orphan_of(const struct dfs_files_processes *processes, struct dfs_files_process process,
                          uint32_t locker)
{
    struct dfs_files_process holder;
    struct dfs_files_process parent;

    if (!processes->examine(processes->ctx, locker, 0, &holder) || holder.group == 0)
        return false;
    for (unsigned depth = 0; depth < ANCESTORS_MAX && process.parent != 0; process = parent, depth++) {
        if (!processes->examine(processes->ctx, process.parent, 0, &parent))
            return false;
        if (process.group == holder.group && parent.group != holder.group)
            return process.id != holder.group && find_ancestor(processes, locker, process.id, 0) == UNRELATED;
    }
    return false;
}

/* A lock outlives the process that took it if others have its descriptor, as a shell does after `flock 9`. */
static enum relation relation_of(const struct files_fence *fence, const struct dfs_files_processes *processes,
                                 const struct files_users *users, uint32_t index)
{
    const uint32_t pid = users->pids[index];
    const bool is_same_user = users->uids[index] == fence->uid;
    struct dfs_files_process process;

    if (fence->pid == 0 || pid == 0 || processes->examine == NULL ||
        !processes->examine(processes->ctx, pid, 0, &process))
        return UNKNOWN;
    if (process.id == fence->pid && !is_same_user) /* a server that acts for several users */
        return UNRELATED;
    const enum relation relation = find_ancestor(processes, pid, fence->pid, is_same_user ? fence->entry : 0);

    if (relation != UNRELATED)
        return relation;
    const bool may_share_mapping = users->may_map && find_ancestor(processes, fence->pid, process.id, 0) == RELATED;

    return may_share_mapping || has_orphan_of(processes, process, fence->pid) ? RELATED : UNRELATED;
}

static bool stops(const struct files_fence *fence, const struct dfs_files_processes *processes,
                  const struct files_users *users)
{
    if (fence->is_total || users->count > FILES_USERS_MAX)
        return true;
    for (uint32_t i = 0; i < users->count; i++) {
        const enum relation relation = relation_of(fence, processes, users, i);

        if (relation == RELATED || (relation == UNKNOWN && users->uids[i] == fence->uid))
            return true;
    }
    return false;
}

bool dfs_files_fences_stop(const struct files_fences *fences, const struct dfs_files_processes *processes,
                           struct files_users users, uint64_t entry)
{
    for (uint32_t i = 0; i < fences->count; i++) {
        if (fences->at[i].entry == entry || stops(&fences->at[i], processes, &users))
            return true;
    }
    return false;
}

bool dfs_files_fences_bind(const struct files_fences *fences, const struct dfs_files_processes *processes,
                           struct files_users users)
{
    for (uint32_t i = 0; i < fences->count; i++) {
        for (uint32_t k = 0; k < users.count && users.count <= FILES_USERS_MAX; k++) {
            if (relation_of(&fences->at[i], processes, &users, k) == RELATED)
                return true;
        }
    }
    return false;
}
