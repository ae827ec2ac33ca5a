#include "core/meta/tree/change.h"

#include "core/base/assert.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/holds.h"
#include "core/meta/persist/space.h"
#include "core/meta/tree/read.h"
#include "core/meta/server/reply.h"
#include "core/meta/state/outcomes.h"

void meta_changed_send(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, enum dfs_status status,
                       uint64_t version, const char *words)
{
    const struct dfs_m_changed changed = {.status = (uint8_t)status,
                                          .version = version,
                                          .words = dfs_text_of(words != NULL ? words : dfs_status_words(status))};

    meta_reply(meta, peer, request, DFS_MSG_CHANGED, &changed);
}

bool meta_change_answered(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request,
                          const struct dfs_id *operation)
{
    const struct meta_outcome *outcome = meta_outcomes_find(meta->outcomes, operation);

    if (outcome != NULL) {
        meta_changed_send(meta, peer, request, outcome->status, outcome->version, NULL);
        return true;
    }
    return meta_change_must_wait(meta, peer, request);
}

void meta_outcome_refused(struct dfs_meta *meta, const struct dfs_id *operation, enum dfs_status status,
                          uint64_t version)
{
    meta_outcomes_add(meta->outcomes,
                      &(struct meta_outcome){.operation = *operation, .status = (uint8_t)status, .version = version});
}

void meta_change_refused(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request,
                         const struct dfs_id *operation, enum dfs_status status, uint64_t version, const char *words)
{
    meta_outcome_refused(meta, operation, status, version);
    meta_changed_send(meta, peer, request, status, version, words);
}

static void change_synced(struct dfs_meta *meta, const struct meta_after *after)
{
    const struct dfs_trace trace = {.kind = (enum dfs_trace_kind)after->words[2],
                                    .block = {.file = after->id},
                                    .text = after->text.at,
                                    .text2 = after->text2.count == 0 ? NULL : after->text2.at,
                                    .a = after->words[0],
                                    .b = after->words[1]};

    dfs_trace_put(&meta->env, &trace);
}

void meta_trace_change(struct dfs_meta *meta, enum dfs_trace_kind kind, const struct dfs_id *file, struct dfs_text path,
                       struct dfs_text to_path, uint64_t size_bytes, uint64_t number)
{
    const struct meta_after after = {.id = *file, .words = {size_bytes, number, kind}, .text = path, .text2 = to_path};

    meta_after_sync(meta, change_synced, &after);
}

void meta_trace_committed(struct dfs_meta *meta, const struct dfs_id *file, struct dfs_text path, uint64_t size_bytes,
                          uint64_t number)
{
    meta_trace_change(meta, DFS_TRACE_COMMITTED, file, path, (struct dfs_text){.count = 0}, size_bytes, number);
}

void meta_trace_moved(struct dfs_meta *meta, const struct dfs_id *file, struct dfs_text path, struct dfs_text to_path,
                      uint64_t size_bytes, uint64_t number)
{
    meta_trace_change(meta, DFS_TRACE_MOVED, file, path, to_path, size_bytes, number);
}

struct meta_version *meta_version_removed(const struct dfs_meta *meta, struct dfs_text path_text, uint64_t number)
{
    const struct meta_path *path = meta_namespace_path(meta->ns, path_text.at, path_text.count);
    struct meta_version *version =
        number == 0 ? NULL : meta_namespace_version(meta->ns, path_text.at, path_text.count, number);

    for (meta_trash_no no = path == NULL || number != 0 ? 0 : path->trash; no != 0 && !meta_version_is_public(version);
         no = meta_trash_at(meta->ns, no)->older)
        version = meta_version_at(meta->ns, meta_trash_at(meta->ns, no)->version);
    return meta_version_is_public(version) ? version : NULL;
}

void meta_version_hide(struct dfs_meta *meta, const struct meta_version *version)
{
    meta_append(meta, META_RECORD_TRASHED,
                &(struct meta_r_trashed){.file = version->file.id, .served_ms = meta_served_ms(meta), .is_hidden = 1});
}

uint32_t meta_generation_after(const struct meta_version *version)
{
    return version->size_bytes == 0 ? version->generation : version->generation % META_GENERATION_MASK + 1;
}

static void reservation_end(struct dfs_meta *meta, uint64_t entry)
{
    const struct meta_hold *hold;

    for (uint64_t session = 0; (hold = meta_holds_of_entry(meta->sessions, entry, session)) != NULL;) {
        struct meta_r_hold record = meta_hold_record(hold);

        session = hold->session;
        record.reserves = 0;
        if (hold->reserves)
            meta_append(meta, META_RECORD_HOLD, &record);
    }
}

void meta_version_discard(struct dfs_meta *meta, struct meta_version *version, enum meta_ends ends)
{
    const struct meta_path *path = meta_version_path(meta->ns, version);
    char buffer[DFS_PATH_BYTES_MAX];
    const struct dfs_text text = meta_path_text_in(meta, path, buffer);
    const struct meta_spot spot = meta_spot_of(meta->ns, path);
    const struct meta_r_place_2 record = {.file = version->file.id,
                                          .folder = spot.folder,
                                          .name = spot.name,
                                          .version = version->version,
                                          .removed_ms = meta->wall / DFS_MILLISECONDS,
                                          .changed_s = version->changed_s,
                                          .touched_ns = ends == META_ENDS_REMOVED ? meta->wall : 0,
                                          .entry = version->entry};
    const bool is_reserved = meta_version_is_reserved(version);
    const struct meta_r_trashed trashed = {.file = version->file.id,
                                           .served_ms = meta_served_ms(meta),
                                           .is_hidden = is_reserved || ends == META_ENDS_EDITED};

    DFS_ASSERT(version->trash == 0);
    meta_append(meta, META_RECORD_PLACE_2, &record);
    meta_append(meta, META_RECORD_TRASHED, &trashed);
    if (is_reserved) {
        reservation_end(meta, version->entry);
        return;
    }
    meta_trace_change(meta, DFS_TRACE_REMOVED, &version->file.id, text, (struct dfs_text){.count = 0},
                      version->size_bytes, version->version);
}

uint64_t meta_version_show(struct dfs_meta *meta, const struct meta_version *version, const struct meta_spot *spot,
                           uint64_t entry, uint32_t generation)
{
    const uint64_t from = meta_spot_of(meta->ns, meta_version_path(meta->ns, version)).folder;
    const struct meta_r_place_2 record = {.file = version->file.id,
                                          .folder = spot->folder,
                                          .name = spot->name,
                                          .current = 1,
                                          .version = meta->ns->sequence + 1,
                                          .changed_s = (uint32_t)(meta->wall / DFS_SECONDS),
                                          .touched_ns = meta->wall,
                                          .entry = entry,
                                          .from = from,
                                          .generation = generation};

    meta_append(meta, META_RECORD_PLACE_2, &record);
    return record.version;
}

void meta_change_outcome(struct dfs_meta *meta, const struct dfs_id *operation, uint64_t version)
{
    const struct meta_r_outcome outcome = {.operation = *operation, .status = DFS_OK, .version = version};

    meta_append(meta, META_RECORD_OUTCOME, &outcome);
    meta->counters.changes++;
}
