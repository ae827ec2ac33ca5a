#include "sim/checkers/consistency/tree_watch.h"

#include "core/base/mem.h"
#include "core/meta/server/parked.h"
#include "core/meta/state/namespace.h"
#include "core/meta/state/outcomes.h"
#include "core/meta/state/sessions.h"
#include "core/meta/state/uploads.h"

void sim_watch_close(struct sim_watch *watch)
{
    dfs_free(watch->holds);
}

void sim_watch_restart(struct sim_watch *watch)
{
    watch->ended = 0;
    watch->holds_count = 0;
}

uint64_t sim_watch_holder(struct sim_watch *watch, uint64_t session, bool adds)
{
    for (uint32_t i = 0; i < watch->sessions_count; i++) {
        if (watch->sessions[i] == session)
            return UINT64_C(1) << i;
    }
    if (!adds || watch->sessions_count == SIM_WATCH_SESSIONS_MAX)
        return 0;
    watch->sessions[watch->sessions_count] = session;
    return UINT64_C(1) << watch->sessions_count++;
}

static void holds_note(struct sim_watch *watch, const struct dfs_meta *meta, uint64_t session)
{
    const struct meta_hold *hold;

    for (uint64_t entry = 0; (hold = meta_holds_of_session(meta->sessions, session, entry)) != NULL;) {
        entry = hold->entry;
        if (!hold->reserves)
            continue;
        if (watch->holds_count == watch->holds_room) {
            watch->holds_room = 2 * watch->holds_room + 8;
            watch->holds = dfs_realloc_array(watch->holds, watch->holds_room, sizeof *watch->holds);
        }
        watch->holds[watch->holds_count++] = (struct sim_watch_hold){session, entry};
    }
}

/* The file that the session has left; NULL: it has not, or the file was committed. */
static const struct meta_version *left_file(const struct dfs_meta *meta, const struct sim_watch_hold *held)
{
    const struct meta_hold *hold = meta_holds_find(meta->sessions, held->session, held->entry);
    const struct meta_version *version =
        hold != NULL && hold->reserves ? NULL : meta_namespace_entry(meta->ns, held->entry);

    return version != NULL && (version->marks & META_VERSION_RESERVED) != 0 ? version : NULL;
}

void sim_watch_step(struct sim_watch *watch, const struct dfs_meta *meta, bool may_leave,
                    void (*left)(void *arg, const struct sim_tree_request *leave), void *arg)
{
    char path[DFS_PATH_BYTES_MAX];

    for (size_t i = 0; may_leave && i < watch->holds_count; i++) {
        const struct meta_version *version = left_file(meta, &watch->holds[i]);

        if (version == NULL)
            continue;
        const size_t bytes = meta_path_write(meta->ns, meta_version_path(meta->ns, version), path);

        left(arg, &(struct sim_tree_request){.verb = SIM_TREE_LEAVE,
                                             .path = {.at = path, .count = (uint32_t)bytes},
                                             .holder = sim_watch_holder(watch, watch->holds[i].session, false)});
    }
    watch->holds_count = 0;
    for (uint32_t i = 0; i < watch->sessions_count; i++) {
        const uint64_t holder = UINT64_C(1) << i;

        if ((watch->ended & holder) != 0)
            continue;
        if (meta_sessions_find(meta->sessions, watch->sessions[i]) != NULL) {
            holds_note(watch, meta, watch->sessions[i]);
            continue;
        }
        watch->ended |= holder;
        left(arg, &(struct sim_tree_request){.verb = SIM_TREE_LEAVE, .holder = holder});
    }
}

static const struct dfs_id *operation_of(const struct meta_parked_request *parked)
{
    if (parked->number == DFS_MSG_PUT_COMMIT)
        return &((const struct dfs_m_put_commit *)parked->body)->file;
    return parked->body; /* the first field of each other change */
}

bool sim_watch_is_parked(const struct dfs_meta *meta, uint32_t request, const struct dfs_id *operation)
{
    dfs_list_each(at, &meta->parked->all)
    {
        const struct meta_parked_request *parked = dfs_container_of(at, struct meta_parked_request, link);

        if (parked->request == request && parked->number != DFS_MSG_LOCK &&
            dfs_id_equal(operation_of(parked), operation))
            return true;
    }
    return false;
}

bool sim_watch_is_decided(const struct dfs_meta *meta, const struct dfs_id *operation)
{
    return meta_outcomes_find(meta->outcomes, operation) != NULL;
}

bool sim_watch_has_upload(const struct dfs_meta *meta, const struct dfs_id *operation)
{
    return meta_uploads_find_operation(meta->uploads, operation) != NULL;
}

bool sim_watch_uploads(const struct dfs_meta *meta, const struct dfs_id *operation, const struct dfs_id *file)
{
    const struct meta_upload *upload = meta_uploads_find_operation(meta->uploads, operation);

    return upload != NULL && dfs_id_equal(&upload->file, file);
}

uint64_t sim_watch_sole_entry(const struct dfs_meta *meta, const struct sim_tree_request *request)
{
    const struct meta_version *version = request->verb == SIM_TREE_COMMIT
                                             ? meta_namespace_file(meta->ns, &request->operation)
                                             : meta_namespace_current(meta->ns, request->path.at, request->path.count);

    return version != NULL && meta_namespace_alias(meta->ns, version->entry, NULL) == NULL ? version->entry : 0;
}
