/* Carries what exists once in a mount. */
#include "core/base/mem.h"
#include "core/client/experience.h"
#include "core/files/cache/session.h"
#include "core/files/handover/sections.h"
#include "core/files/cache/listed.h"

#include <stdio.h>

/* Returns a flag that only earlier versions have at this place. */
static bool carry_earlier_flag(struct files_codec *codec)
{
    return codec->version < FILES_STATE_WITHOUT_FEATURES && dfs_files_carry(codec, 0, 1, "flag") != 0;
}

/* Omitted from dfs_files_config:
 *   options, which the caller passes again: client root ack durability outage stage_bytes memory_bytes uid gid keep_ns
 *     is_mount adopts_mode commits_all_by_time writes_behind cached_names host bounds cache_name squashes_root
 *     processes adopts_write_behind has_acls
 *   only read at the start: follows_loss predecessor */
static void carry_config(struct files_codec *codec, struct dfs_files_config *config)
{
    CARRY(codec, config->is_posix);
    (void)carry_earlier_flag(codec); /* has_acls */
    CARRY(codec, config->has_writeback_cache);
}

static void carry_stamp(struct files_codec *codec, struct files_stamp *stamp)
{
    CARRY(codec, stamp->epoch);
    CARRY(codec, stamp->stamp);
    CARRY(codec, stamp->at);
}

static void carry_fence(struct files_codec *codec, struct files_fence *fence)
{
    CARRY(codec, fence->entry);
    CARRY(codec, fence->uid);
    CARRY(codec, fence->is_total);
    if (codec->version >= FILES_STATE_WITH_FAULTS)
        CARRY(codec, fence->pid);
}

/* Omitted from files_fences:
 *   rebuilt: room */
static void carry_fences(struct files_codec *codec, struct files_fences *fences)
{
    const size_t count = dfs_files_carry_count(codec, fences->count, UINT32_MAX, "number of lost locks");

    for (size_t i = 0; i < count; i++) {
        struct files_fence fence = codec->loads ? (struct files_fence){.entry = 0} : fences->at[i];

        carry_fence(codec, &fence);
        if (codec->loads)
            dfs_files_fences_add(fences, fence);
    }
}

/* Omitted from files_session:
 *   idle: waiting is_lost heir next
 *   the successor sends a RENEW of its own: call timer sent_at retry_at is_refused traced pins entries watchers
 *     pins_count pins_room page digest is_repeat round repeatable repeatable_epoch */
static void carry_session(struct files_codec *codec, struct files_session *session)
{
    CARRY(codec, session->id);
    CARRY(codec, session->alive_at);
    CARRY(codec, session->used_at);
    carry_stamp(codec, &session->newest);
    carry_stamp(codec, &session->echoed);
    CARRY(codec, session->sequence);
    CARRY(codec, session->block_bytes);
    (void)dfs_files_codec_expect(codec, session->id == 0 || session->block_bytes > 0, "block size");
    CARRY(codec, session->unlocked_at);
    carry_fences(codec, &session->unlocked);
}

/* Omitted from files_predecessor:
 *   the successor asks again: call timer waiting */
static void carry_predecessor(struct files_codec *codec, struct files_predecessor *predecessor)
{
    CARRY(codec, predecessor->session);
    CARRY(codec, predecessor->asked_since);
    CARRY(codec, predecessor->is_harmless);
}

static void carry_losses(struct files_codec *codec, struct files_losses *losses)
{
    CARRY_UP_TO(codec, losses->count, FILES_LOSSES_MAX);
    for (uint32_t i = 0; i < losses->count; i++) {
        losses->paths[i] = dfs_files_carry_text(codec, losses->paths[i], DFS_PATH_BYTES_MAX, "path of a loss");
        if (!dfs_files_codec_expect(codec, losses->paths[i] != NULL, "path of a loss"))
            losses->count = i;
    }
    losses->overflow = dfs_files_carry_text(codec, losses->overflow, DFS_PATH_BYTES_MAX, "path of a loss");
}

/* Omitted from files_queue:
 *   it is empty: changes ready count bytes newest released settled timer is_due is_urgent answering draining blocked
 *   the burst ends: burst active_at */
static void carry_queue(struct files_codec *codec, struct files_queue *queue)
{
    CARRY(codec, queue->paused_until);
    CARRY(codec, queue->errors);
    CARRY(codec, queue->reported);
    CARRY_STATUS(codec, queue->error);
    carry_losses(codec, &queue->losses);
}

/* Omitted from files_write_leases:
 *   all were released: by_entry all timer has_recalled */
static void carry_write_leases(struct files_codec *codec, struct files_write_leases *leases)
{
    CARRY(codec, leases->first_entry);
    CARRY_UP_TO(codec, leases->entries_used, DFS_ENTRY_RANGE);
}

/* The server continues a lease without recalling its excluded names again, so the successor caches no name until the
 * last exclusion has ended. */
static void carry_exclusions(struct files_codec *codec, struct files_exclusions *exclusions)
{
    const struct files_exclusion *newest = &exclusions->ring[(exclusions->added - 1) % FILES_EXCLUSIONS_MAX];
    dfs_time_ns until = dfs_time_max(exclusions->forgotten_until, newest->until);

    CARRY(codec, until);
    if (codec->loads)
        exclusions->forgotten_until = until;
}

/* `df` shows these figures during an outage.
 * Omitted from files_space:
 *   the successor asks again: call asked_at asked_entry waiting
 *   its first answer sets them: futile_at futile_bytes */
static void carry_space(struct files_codec *codec, struct files_space *space)
{
    CARRY(codec, space->known_at);
    CARRY(codec, space->cluster_bytes);
    CARRY(codec, space->entry);
    CARRY(codec, space->capacity_bytes);
    CARRY(codec, space->usable_bytes);
    CARRY(codec, space->files);
    CARRY(codec, space->usable_files);
}

static void carry_experience(struct files_codec *codec, struct dfs_client_experience *experience)
{
    CARRY(codec, experience->has_succeeded);
    CARRY(codec, experience->full_at);
}

/* Omitted from dfs_files:
 *   other sections: nodes handles handles_all dirty_files locks locks_all lock_waits requests writers cargoes
 *   rebuilt from the handles: unfinished finishing
 *   of one process: env clock stages seed suspension is_dormant invalidations caller_pid
 *   idle: lost_names discards awaiting_discards blocked blocked_bytes due due_locks due_nodes released is_over
 *     drain is_stopping closing closing_timer stop
 *   assumed, or learned again: listed mode_change has_quotas cluster_writes_behind grown_bytes quota_refused_at
 *   abandoned: compaction prefetch lock_parked ahead_bytes ahead readers guesses scans hidden_index */
static void carry_files(struct files_codec *codec, struct dfs_files *files)
{
    struct dfs_client_experience experience = dfs_client_experience(files->adapter.client);
    char *root = dfs_files_carry_text(codec, files->root, DFS_PATH_BYTES_MAX, "mounted directory");
    char *stop_words = dfs_files_carry_text(codec, files->stop_words, sizeof files->stop_words - 1, "message");

    (void)dfs_files_codec_expect(codec, root != NULL && strcmp(root, files->root) == 0, "mounted directory");
    CARRY_STATUS(codec, files->stop_status);
    CARRY(codec, files->handle_last);
    CARRY(codec, files->change_last);
    CARRY(codec, files->caller);
    const bool lacked_extents = carry_earlier_flag(codec);

    CARRY(codec, files->stores_acls);
    (void)carry_earlier_flag(codec); /* the server was too old for unnamed files */
    CARRY(codec, files->has_short_blocks);
    CARRY(codec, files->stores_async);
    carry_config(codec, &files->config);
    carry_session(codec, &files->session);
    /* The suspension has renewed the session, so the flag is current. Without a session, the next one tells. */
    (void)dfs_files_codec_expect(codec, !lacked_extents || files->session.id == 0, dfs_files_upgrade_words);
    carry_predecessor(codec, &files->predecessor);
    carry_queue(codec, &files->queue);
    carry_write_leases(codec, &files->write_leases);
    carry_exclusions(codec, &files->exclusions);
    carry_space(codec, &files->space);
    carry_experience(codec, &experience);
    if (codec->version >= FILES_STATE_WITH_FAULTS)
        carry_fences(codec, &files->fences);
    if (!codec->loads)
        return;
    (void)snprintf(files->stop_words, sizeof files->stop_words, "%s", stop_words != NULL ? stop_words : "");
    dfs_client_inherit(files->adapter.client, &experience);
    dfs_files_session_inherit(files);
    dfs_files_listed_inherit(files);
    dfs_free(stop_words);
    dfs_free(root);
}

void dfs_files_carry_mount(struct files_codec *codec)
{
    carry_files(codec, codec->files);
}
