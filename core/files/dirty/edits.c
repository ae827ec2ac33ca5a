#include "core/files/dirty/edits.h"

#include "core/base/minmax.h"

void dfs_files_edits_init(struct files_edits *edits, uint64_t size_bytes)
{
    *edits = (struct files_edits){.cut_to = UINT64_MAX, .append_from = size_bytes};
    dfs_files_extents_init(&edits->written);
}

void dfs_files_edits_close(struct files_edits *edits)
{
    dfs_files_extents_close(&edits->written);
}

void dfs_files_edits_move(struct files_edits *to, struct files_edits *from)
{
    dfs_files_edits_close(to);
    *to = *from;
    dfs_files_extents_init(&to->written);
    dfs_files_extents_move(&to->written, &from->written);
}

static void include_kind(struct files_edits *edits, enum files_edits_kind kind)
{
    if (kind > edits->kind)
        edits->kind = kind;
}

void dfs_files_edits_fix(struct files_edits *edits, uint64_t end, uint64_t size_bytes)
{
    if (end > edits->append_from)
        edits->append_from = end = size_bytes;
    edits->least_bytes = dfs_max(edits->least_bytes, end);
    include_kind(edits, FILES_EDITS_AT_OFFSETS);
}

void dfs_files_edits_truncate(struct files_edits *edits, uint64_t size_bytes)
{
    dfs_files_extents_cut(&edits->written, size_bytes, UINT64_MAX);
    edits->cut_to = dfs_min(edits->cut_to, size_bytes);
    edits->least_bytes = edits->append_from = size_bytes;
    include_kind(edits, FILES_EDITS_AT_OFFSETS);
}

void dfs_files_edits_add(struct files_edits *edits, const struct files_edits *later)
{
    dfs_files_extents_cut(&edits->written, later->cut_to, UINT64_MAX);
    dfs_files_extents_copy(&edits->written, &later->written, 0, UINT64_MAX, 0);
    edits->least_bytes = dfs_max(dfs_min(edits->least_bytes, later->cut_to), later->least_bytes);
    if (later->cut_to != UINT64_MAX)
        edits->append_from = later->append_from;
    else if (later->least_bytes > edits->append_from) /* a later write has reached the earlier appends */
        edits->append_from = edits->least_bytes = later->append_from;
    else
        edits->append_from = dfs_min(edits->append_from, later->append_from);
    edits->cut_to = dfs_min(edits->cut_to, later->cut_to);
    include_kind(edits, later->kind);
    edits->sets |= later->sets;
    edits->keeps_previous |= later->keeps_previous;
}

void dfs_files_edits_drop_appends(struct files_edits *edits)
{
    dfs_files_extents_cut(&edits->written, edits->append_from, UINT64_MAX);
    edits->append_from = UINT64_MAX;
}

void dfs_files_edits_drop_content(struct files_edits *edits)
{
    dfs_files_extents_close(&edits->written);
    edits->cut_to = edits->append_from = UINT64_MAX;
    edits->least_bytes = 0;
    include_kind(edits, FILES_EDITS_AT_OFFSETS);
}
