#include "core/files/calls/space.h"

#include "core/base/minmax.h"

/* df must not hang on a cluster that is down: after this time it gets the last known figures. */
#define WAIT_NS (2 * DFS_SECONDS)

/* Older figures are fetched again. */
#define KEEP_NS DFS_SECONDS

struct space_request {
    struct files_request base;
    uint64_t entry; /* 0: the mounted directory */
};

void dfs_files_space_init(struct files_space *space)
{
    *space = (struct files_space){.asked_at = 0};
    dfs_list_init(&space->waiting);
}

static void known(struct files_request *request, enum dfs_status status, const char *words)
{
    const struct files_space *space = &request->files->space;
    struct dfs_files_result result = {.status = space->known_at != 0 ? DFS_OK : status,
                                      .words = space->known_at != 0 ? NULL : words,
                                      .capacity_bytes = space->capacity_bytes,
                                      .usable_bytes = space->usable_bytes,
                                      .files = space->files,
                                      .count = space->usable_files};

    dfs_files_end(request, &result);
}

/* When the cluster last refused an upload of this mount for lack of space; 0: not recently. */
static dfs_time_ns full_at(const struct dfs_files *files)
{
    return dfs_files_runs_always(files) ? dfs_client_full_at(files->adapter.client) : 0;
}

/* Returns what may yield to a write. The trash that did not prevent the last refusal will not prevent the next one. */
static uint64_t take_trash(struct files_space *space, const struct dfs_w_trash_state *trash)
{
    const dfs_time_ns refused_at = full_at(dfs_container_of(space, struct dfs_files, space));

    if (refused_at == 0 || space->asked_at < refused_at)
        return 0;
    space->futile_bytes = space->futile_at < refused_at ? trash->bytes : dfs_min(space->futile_bytes, trash->bytes);
    space->futile_at = refused_at;
    return trash->yields != 0 ? trash->bytes - space->futile_bytes : 0;
}

/* Bytes and files each come from the quota that has the fewest left. The cluster may have even less. */
static void take(struct files_space *space, const struct dfs_m_space_done *done)
{
    const uint64_t yielded_bytes = take_trash(space, &done->trash);
    uint64_t least_bytes = DFS_UNLIMITED;

    space->known_at = dfs_container_of(space, struct dfs_files, space)->clock.now;
    space->cluster_bytes = done->usable_bytes + dfs_min(yielded_bytes, UINT64_MAX - done->usable_bytes);
    space->capacity_bytes = done->capacity_bytes;
    space->usable_bytes = done->usable_bytes;
    space->files = done->files;
    space->usable_files = DFS_UNLIMITED;
    for (uint32_t i = 0; i < done->quotas_count; i++) {
        const struct dfs_w_quota *quota = &done->quotas[i];
        const uint64_t bytes = quota->bytes_max - dfs_min(quota->bytes, quota->bytes_max);
        const uint64_t files = quota->files_max - dfs_min(quota->files, quota->files_max);

        if (quota->bytes_max != DFS_UNLIMITED && bytes < least_bytes) {
            least_bytes = bytes;
            space->usable_bytes = dfs_min(bytes, done->usable_bytes);
            space->capacity_bytes = quota->bytes + space->usable_bytes;
        }
        if (quota->files_max != DFS_UNLIMITED && files < space->usable_files) {
            space->usable_files = files;
            space->files = quota->files;
        }
    }
}

static void on_answer(struct files_call *call, const struct dfs_client_result *result)
{
    struct files_space *space = dfs_container_of(call, struct files_space, call);

    if (result->status == DFS_OK) {
        take(space, result->message);
        space->entry = space->asked_entry;
    }
    dfs_files_wake(&space->waiting, result->status, result->words);
}

static void ask(struct dfs_files *files, uint64_t entry)
{
    struct files_space *space = &files->space;

    if (dfs_files_call_runs(&space->call))
        return;
    space->asked_at = files->clock.now;
    space->asked_entry = entry;
    if (entry == 0 && dfs_files_root_may_move(files))
        entry = files->nodes.root->entry;
    dfs_files_call_start(&files->adapter, &space->call, DFS_CLIENT_SPACE,
                         &(struct dfs_m_space){.path = dfs_text_of(files->root), .at = entry}, on_answer);
}

/* The answer may have been for another directory, with other quotas. */
static void answered(struct files_request *request, enum dfs_status status, const char *words)
{
    const uint64_t entry = dfs_container_of(request, struct space_request, base)->entry;

    if (status != DFS_OK || request->files->space.entry == entry) {
        known(request, status, words);
        return;
    }
    ask(request->files, entry);
    dfs_list_push(&request->files->space.waiting, &request->waits);
}

static void on_late(struct client_timer *timer)
{
    struct files_request *request = dfs_container_of(timer, struct files_request, patience);

    known(request, DFS_TIMEOUT, "the metadata server has not reported the free space yet; try again later");
}

void dfs_files_on_space(struct dfs_files *files, uint64_t id, const struct dfs_files_node *wanted)
{
    struct files_space *space = &files->space;
    const struct files_node *node = dfs_files_node_of(files, id, wanted != NULL ? wanted->node : DFS_NODE_ROOT);

    if (node == NULL)
        return;
    struct space_request *request = dfs_files_request_new(files, id, DFS_FILES_SPACE, sizeof *request);

    request->base.go = answered;
    request->entry = node != files->nodes.root ? node->entry : 0;
    if (space->known_at == 0 || space->entry != request->entry || files->clock.now - space->asked_at > KEEP_NS)
        ask(files, request->entry);
    const dfs_duration_ns waited_ns = space->known_at != 0 ? files->clock.now - space->asked_at : 0;

    if (!dfs_files_call_runs(&space->call) || waited_ns >= WAIT_NS) {
        known(&request->base, DFS_OK, NULL);
        return;
    }
    dfs_list_push(&space->waiting, &request->base.waits);
    dfs_client_timer_init(&request->base.patience, &files->clock, on_late);
    dfs_client_timer_set_after(&request->base.patience, WAIT_NS - waited_ns);
}

void dfs_files_space_advance(struct dfs_files *files)
{
    if (files->space.asked_at < full_at(files) && files->suspension == NULL && !files->is_stopping)
        ask(files, files->space.entry);
}

bool dfs_files_space_admits(struct files_request *request, uint64_t bytes, bool *has_asked)
{
    struct dfs_files *files = request->files;
    struct files_space *space = &files->space;
    const bool is_recent = space->known_at >= full_at(files) && files->clock.now - space->known_at <= KEEP_NS;

    /* The program may have deleted files a moment ago, so only new figures can refuse it. */
    if (full_at(files) == 0 || (is_recent && (*has_asked || !dfs_files_space_lacks(files, bytes))))
        return true;
    *has_asked = true;
    ask(files, space->entry);
    dfs_list_push(&space->waiting, &request->waits);
    return false;
}

bool dfs_files_space_lacks(const struct dfs_files *files, uint64_t bytes)
{
    return full_at(files) != 0 && bytes > files->space.cluster_bytes;
}
