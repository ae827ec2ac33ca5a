/* Carries the files that are being written. Their bytes are committed, in a spill, or in a cargo. */
#include "core/files/dirty/dirty.h"

#include "core/base/mem.h"
#include "core/files/handover/cargo.h"
#include "core/files/handover/sections.h"

/* A range is saved as its distance from the previous one, its length, and whether it is a hole. */
static void carry_ranges(struct files_codec *codec, struct files_extents *ranges)
{
    const struct files_extent *saved = dfs_files_extents_find(ranges, 0);
    uint64_t to = 0;

    for (size_t count = dfs_files_carry_count(codec, ranges->all.count, SIZE_MAX, "ranges"); count > 0; count--) {
        const struct files_extent range = saved != NULL ? *saved : (struct files_extent){.from = to, .to = to};
        const uint64_t from = to + dfs_files_carry(codec, range.from - to, INT64_MAX - to, "written range");
        bool is_zeros = dfs_files_extent_is_zeros(&range);

        to = from + dfs_files_carry(codec, range.to - range.from, INT64_MAX - from, "written range");
        CARRY(codec, is_zeros);
        if (saved != NULL)
            saved = dfs_files_extents_next(saved);
        else if (dfs_files_codec_expect(codec, from < to, "written range"))
            dfs_files_extents_put(ranges, from, to, is_zeros ? FILES_ZEROS + from : from);
    }
}

static void carry_edits(struct files_codec *codec, struct files_edits *edits)
{
    CARRY_UP_TO(codec, edits->kind, FILES_EDITS_REPLACEMENT);
    carry_ranges(codec, &edits->written);
    CARRY(codec, edits->cut_to);
    CARRY(codec, edits->least_bytes);
    CARRY(codec, edits->append_from);
    CARRY(codec, edits->sets);
    CARRY(codec, edits->keeps_previous);
}

static void carry_spill(struct files_codec *codec, struct files_spill *spill)
{
    CARRY_UP_TO(codec, spill->state, FILES_SPILL_RETURNING);
    carry_edits(codec, &spill->edits);
    CARRY(codec, spill->blocks);
    CARRY(codec, spill->change);
}

/* Omitted from files_truncation:
 *   idle, or scheduled again: call timer send_at
 *   every reply to the successor is newer: turn */
static void carry_truncation(struct files_codec *codec, struct files_truncation *truncation)
{
    CARRY_UP_TO(codec, truncation->announcement, FILES_ANNOUNCEMENT_ACCEPTED);
    CARRY(codec, truncation->session);
    CARRY(codec, truncation->epoch);
    CARRY(codec, truncation->generation);
    CARRY(codec, truncation->was_empty);
    CARRY(codec, truncation->recut_bytes);
}

static void carry_appends(struct files_codec *codec, struct files_appends *appends)
{
    appends->count = dfs_files_carry_count(codec, appends->count, SIZE_MAX, "number of appends");
    for (size_t i = 0; i < appends->count; i++) {
        if (codec->loads)
            appends->at = dfs_grow_array(appends->at, i, sizeof *appends->at);
        appends->at[i].handle = dfs_files_carry(codec, codec->loads ? 0 : appends->at[i].handle, UINT64_MAX, "append");
        appends->at[i].bytes = dfs_files_carry(codec, codec->loads ? 0 : appends->at[i].bytes, UINT32_MAX, "append");
    }
}

/* Omitted from files_dirty:
 *   rebuilt: files link due stage commit_timer
 *   idle: phase rebase rebased pins must_yield fills waiting idle flushes preparing fill_status
 *     fill_words upload pace_timer tail_timer has_stored_much
 *   no append is pending: split_handle split_timer may_be_gathered gather_timer has_gathered
 *   no handover takes place with these: lost lost_from lost_to by_path
 *   the next commit finds them out again: layout tail_merge conflicts reuse unsynced unsynced_to unsynced_call
 *     refused_change */
static void carry_dirty(struct files_codec *codec, struct files_dirty *dirty)
{
    carry_edits(codec, &dirty->edits);
    dfs_files_carry_id(codec, &dirty->base);
    CARRY(codec, dirty->base_size_bytes);
    CARRY_UP_TO(codec, dirty->base_bytes, dirty->base_size_bytes);
    CARRY_UP_TO(codec, dirty->size_bytes, INT64_MAX);
    carry_spill(codec, &dirty->spill);
    carry_truncation(codec, &dirty->truncation);
    CARRY_UP_TO(codec, dirty->origin, FILES_ORIGIN_EXCLUSIVE);
    CARRY_UP_TO(codec, dirty->change, codec->files->change_last);
    CARRY_UP_TO(codec, dirty->committed, dirty->change);
    CARRY(codec, dirty->mapped_change);
    CARRY(codec, dirty->timed_change);
    CARRY(codec, dirty->dated_change);
    CARRY(codec, dirty->shown_change);
    CARRY(codec, dirty->failed);
    dfs_files_carry_users(codec, &dirty->authors);
    CARRY(codec, dirty->unreserved_at);
    CARRY(codec, dirty->has_refused_write);
    CARRY_STATUS(codec, dirty->refusal);
    CARRY(codec, dirty->refuses_until);
    CARRY(codec, dirty->is_commit_due);
    CARRY(codec, dirty->is_behind);
    CARRY(codec, dirty->stream.is_long);
    CARRY(codec, dirty->stream.least_bytes);
    if (codec->version >= FILES_STATE_WITH_FAULTS && dirty->edits.written.bytes > 0) {
        carry_appends(codec, &dirty->appends);
        dfs_files_cargo_carry(codec, dirty);
    }
}

/* Appended bytes must be in the cargo, and have a handle. */
static bool has_its_bytes(const struct files_codec *codec, const struct files_dirty *dirty)
{
    const struct files_edits *edits = &dirty->edits;
    uint64_t appended_bytes = 0;
    uint64_t gap[2];

    if (edits->written.bytes == 0)
        return edits->append_from == dirty->size_bytes;
    for (size_t i = 0; i < dirty->appends.count; i++)
        appended_bytes += dirty->appends.at[i].bytes;
    return codec->version >= FILES_STATE_WITH_FAULTS && edits->append_from <= dirty->size_bytes &&
           dirty->size_bytes - edits->append_from <= appended_bytes &&
           !dfs_files_extents_gap(&edits->written, edits->append_from, dirty->size_bytes, &gap[0], &gap[1]);
}

static bool is_consistent(const struct files_dirty *dirty)
{
    const struct files_edits *edits = &dirty->edits;
    const bool is_refused = dirty->refusal == DFS_NO_SPACE || dirty->refusal == DFS_QUOTA_EXCEEDED;

    if (edits->least_bytes > (dfs_files_edits_have_offsets(edits) ? edits->append_from : 0) ||
        (dirty->spill.state == FILES_SPILL_FIXED && dirty->spill.edits.written.all.count > 0))
        return false;
    return dirty->base_bytes <= dirty->size_bytes &&
           dfs_files_extents_find(&edits->written, dirty->size_bytes) == NULL &&
           (dfs_files_edits_have_offsets(edits) || !dfs_files_dirty_is_spilled(dirty)) &&
           (is_refused || (dirty->refusal == DFS_OK && dirty->refuses_until == 0)) &&
           (dirty->truncation.announcement == FILES_ANNOUNCEMENT_NONE || dirty->truncation.session != 0);
}

static void load_dirty(struct files_codec *codec)
{
    struct files_node *node = dfs_files_carry_node(codec, NULL);

    if (node == NULL || node->kind != DFS_KIND_FILE || node->dirty != NULL) {
        (void)dfs_files_codec_expect(codec, false, "written file");
        return;
    }
    struct files_dirty *dirty = dfs_files_dirty_of(codec->files, node);

    dfs_list_remove(&dirty->due); /* until the machine takes over */
    carry_dirty(codec, dirty);
    if (!dfs_files_codec_expect(codec, is_consistent(dirty) && has_its_bytes(codec, dirty), "written file"))
        return;
    for (const struct files_extent *range = dfs_files_extents_find(&dirty->edits.written, 0); range != NULL;
         range = dfs_files_extents_next(range)) {
        if (dfs_files_extent_is_zeros(range))
            dfs_files_extents_put(&dirty->extents, range->from, range->to, range->position);
    }
}

void dfs_files_carry_dirty_files(struct files_codec *codec)
{
    size_t count = dfs_files_carry_length(codec, &codec->files->dirty_files, SIZE_MAX, "number of written files");

    dfs_list_each(at, &codec->files->dirty_files)
    {
        struct files_dirty *dirty = dfs_container_of(at, struct files_dirty, link);

        (void)dfs_files_carry_node(codec, dirty->node);
        carry_dirty(codec, dirty);
    }
    for (; codec->loads && count > 0; count--)
        load_dirty(codec);
}
