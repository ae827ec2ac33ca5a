#include "core/meta/sessions/writers.h"

#include "core/meta/sessions/session.h"

/* A recall is lost with its connection. */
#define RECALL_AGAIN_NS (250 * DFS_MILLISECONDS)

/* Bounds the work for each write lease. */
#define WRITERS_CHECKED_MAX 16384

/* When this operation first met a writer. */
static dfs_time_ns waiting_since(const struct dfs_meta *meta, const struct dfs_id *operation)
{
    struct meta_clients *clients = meta->clients;

    for (uint64_t age = 1; age <= META_WRITER_WAITS && age <= clients->writer_waits_count; age++) {
        const struct meta_writer_wait *wait =
            &clients->writer_waits[(clients->writer_waits_count - age) % META_WRITER_WAITS];

        if (dfs_id_equal(&wait->operation, operation))
            return wait->since;
    }
    clients->writer_waits[clients->writer_waits_count++ % META_WRITER_WAITS] =
        (struct meta_writer_wait){*operation, meta->now};
    return meta->now;
}

/* One recall runs at a time. A request that arrives during it needs the next one. */
static dfs_time_ns recall_writer(struct dfs_meta *meta, struct meta_writer *writer, dfs_time_ns since)
{
    const struct meta_session *session = meta_sessions_find(meta->sessions, writer->session);
    const bool is_running = writer->recalled_at > writer->committed_at;

    if (writer->committed_at >= since || meta->now - since >= META_WRITERS_PATIENCE_NS ||
        meta_session_silent_ns(meta, session) >= META_WRITERS_PATIENCE_NS)
        return 0;
    if (!is_running)
        writer->recalled_at = meta->now;
    if (!is_running || meta->now - writer->sent_at >= RECALL_AGAIN_NS) {
        writer->sent_at = meta->now;
        meta_session_recall_writes(meta, session, writer);
    }
    return writer->sent_at + RECALL_AGAIN_NS;
}

static dfs_time_ns recall_target(struct dfs_meta *meta, const struct meta_request *request,
                                 const struct meta_target *target)
{
    const struct dfs_text *path = target->path;
    const struct meta_version *file =
        path != NULL && path->count > 0 ? meta_namespace_current(meta->ns, path->at, path->count) : NULL;
    dfs_time_ns until = 0;

    if (!meta_version_is_public(file))
        return 0;
    for (struct meta_writer *writer = meta_writers_after(meta->sessions, file->entry, 0);
         writer != NULL && writer->entry == file->entry;
         writer = meta_writers_after(meta->sessions, file->entry, writer->session)) {
        if (request->session == NULL || writer->session != request->session->id)
            until = dfs_time_max(until, recall_writer(meta, writer, waiting_since(meta, request->intent.operation)));
    }
    return until;
}

dfs_time_ns meta_writers_recall(struct dfs_meta *meta, const struct meta_request *request)
{
    if (!request->intent.relinks || meta->sessions->writers.count == 0)
        return 0;
    const dfs_time_ns until = recall_target(meta, request, &request->intent.target);

    return dfs_time_max(until, recall_target(meta, request, &request->intent.to));
}

bool meta_writers_use_folder(const struct dfs_meta *meta, const struct meta_folder *folder, uint64_t session)
{
    uint32_t checked = 0;

    for (const struct meta_writer *writer = meta_writers_after(meta->sessions, 0, 0);
         writer != NULL && checked++ < WRITERS_CHECKED_MAX;
         writer = meta_writers_after(meta->sessions, writer->entry, writer->session)) {
        const struct meta_version *file =
            writer->session != session ? meta_namespace_entry(meta->ns, writer->entry) : NULL;

        if (file != NULL && file->path != 0 && file->trash == 0 &&
            meta_version_path(meta->ns, file)->folder == folder->no &&
            !meta_sessions_find(meta->sessions, writer->session)->has_lapsed)
            return true;
    }
    return false;
}
