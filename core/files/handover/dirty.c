/* Carries the files that are being written. Their bytes are on the servers, either committed or in a spill. */
#include "core/files/dirty/dirty.h"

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

/* Omitted from files_dirty:
 *   rebuilt: files link due stage commit_timer
 *   idle: phase rebase rebased pins must_yield fills waiting idle flushes preparing fill_status
 *     fill_words upload
 *   no append is pending: split_handle split_timer may_be_gathered gather_timer has_gathered appends
 *   no handover takes place with these: lost lost_from lost_to by_path
 *   the next commit finds them out again: layout tail_merge conflicts reuse unsynced unsynced_to unsynced_call */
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
}

static bool is_consistent(const struct files_dirty *dirty)
{
    const struct files_edits *edits = &dirty->edits;
    const bool is_refused = dirty->refusal == DFS_NO_SPACE || dirty->refusal == DFS_QUOTA_EXCEEDED;

    if (edits->least_bytes > (dfs_files_edits_have_offsets(edits) ? edits->append_from : 0) ||
        (dirty->spill.state == FILES_SPILL_FIXED && dirty->spill.edits.written.all.count > 0))
        return false;
    return edits->written.bytes == 0 && edits->append_from == dirty->size_bytes &&
           dirty->base_bytes <= dirty->size_bytes &&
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
    if (dfs_files_codec_expect(codec, is_consistent(dirty), "written file")) /* only holes are left */
        dfs_files_extents_copy(&dirty->extents, &dirty->edits.written, 0, UINT64_MAX, 0);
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
