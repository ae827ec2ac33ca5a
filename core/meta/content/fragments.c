#include "core/meta/content/fragments.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/meta/copies/ack.h"
#include "core/meta/nodes/table.h"
#include "core/meta/state/sessions.h"
#include "core/meta/state/uploads.h"
#include "core/meta/tree/inode.h"

#include <stdlib.h>

/* In units of meta_fragment_bytes(). Runs end at multiples of a window, so that each rewrite frees the blocks of the
 * one before it. They also end at a large slice. Among whole blocks, a window only limits their length. */
#define WINDOW 64
#define LARGE 16
#define RUN_SLICES_MIN 8
/* Holes in a run are filled, but the run may grow only by this factor. */
#define GROWTH_MAX 4
/* Without dead bytes, as after interleaved writers, a rewrite only saves slices. So they may be this much smaller. */
#define TIDY_FACTOR 4
/* Rewriting what a snapshot keeps frees nothing, and the next mirror sends it again. */
#define KEPT_FACTOR 16

/* A client that has committed no batch for this long has given up the compaction. */
#define AWAIT_NS (30 * DFS_SECONDS)

struct use {
    meta_block_no block;
    uint32_t bytes;
};

struct search {
    const struct dfs_meta *meta;
    const struct meta_version *version;
    struct dfs_m_extents_page *page;
    bool is_whole;
    bool is_busy;     /* further writes would soon split what is rewritten now */
    bool is_tidy;     /* it is not whole, but uses all bytes of its blocks */
    struct use *dead; /* blocks of which the version uses less than half, in ascending order */
    uint32_t dead_count;
    uint64_t kept_before; /* snapshots keep the blocks of versions with a lower serial; 0: disregard them */
};

/* Neighbouring slices. */
struct run {
    uint64_t from;
    uint64_t to;
    uint64_t slices;
    uint64_t data_bytes;
    uint64_t kept_bytes; /* those of them that a snapshot has too */
};

uint64_t meta_fragment_bytes(const struct dfs_meta *meta)
{
    return dfs_min(DFS_CHUNK_BYTES, meta->config.block_max_bytes / 4 + 1);
}

/* Whether so much has changed that another search pays off. */
static bool has_grown(const struct dfs_meta *meta, const struct meta_tree *tree)
{
    const struct meta_sums *sums = &tree->root->sums;
    const uint32_t few = meta->config.bounds.fragments;

    return (sums->slices > few && tree->debt.slices >= dfs_max((few + 3) / 4, sums->slices / 128)) ||
           tree->debt.dead_bytes >= dfs_max(WINDOW * meta_fragment_bytes(meta), sums->data_bytes / 8);
}

/* A program that uses libdfs may have exited without closing its session, so nobody else waits for it. */
static bool is_being_done(const struct dfs_meta *meta, const struct meta_debt *debt, uint64_t session)
{
    const struct meta_session *asked = meta_sessions_find(meta->sessions, debt->session);

    return asked != NULL && meta->now < debt->awaited_ns && (asked->is_mount || debt->session == session);
}

bool meta_fragments_are_due(const struct dfs_meta *meta, const struct meta_version *version,
                            const struct meta_upload *upload, bool is_compaction)
{
    struct meta_tree *tree = meta_trees_find(meta->trees, version->number);

    if (tree == NULL || tree->root == NULL)
        return false;
    struct meta_debt *debt = &tree->debt;

    if (is_compaction) {
        debt->awaited_ns = meta->now + AWAIT_NS;
        if (debt->end != 0 && upload->patches_count > 0 && upload->patches[upload->patches_count - 1].to >= debt->end)
            debt->is_due = false;
    }
    if (meta_nodes_usable(meta) <
        meta_ack_needed(meta, meta_ack_full(meta), meta_version_traits(meta, version).copies_wanted, NULL))
        return false; /* it would wait for a server to return */
    if (debt->is_due && debt->session != upload->session && is_being_done(meta, debt, upload->session))
        return false; /* that host is told about the new debt when it commits a batch */
    if (has_grown(meta, tree))
        *debt = (struct meta_debt){.is_due = true};
    else if (is_compaction || !debt->is_due || is_being_done(meta, debt, upload->session))
        return false;
    debt->session = upload->session;
    debt->awaited_ns = meta->now + AWAIT_NS;
    return true;
}

bool meta_spans_add(struct dfs_m_extents_page *page, uint64_t from, uint64_t to, uint64_t gap_bytes)
{
    if (page->spans_count > 0 && from - page->spans[page->spans_count - 1].to <= gap_bytes)
        page->spans[page->spans_count - 1].to = to;
    else if (page->spans_count < DFS_SPANS_PAGE_MAX)
        page->spans[page->spans_count++] = (struct dfs_w_span){from, to};
    else
        page->next = from;
    return page->next == UINT64_MAX;
}

static int compare_uses(const void *a, const void *b)
{
    const struct use *left = a;
    const struct use *right = b;

    return (left->block > right->block) - (left->block < right->block);
}

static void find_dead_blocks(struct search *search, struct meta_sums sums)
{
    struct meta_slices slices = meta_slices_of(search->meta, search->version, 0, UINT64_MAX);
    struct use *uses = dfs_alloc_zero_array(sums.slices + 1, sizeof *uses);
    struct meta_slice slice;
    uint64_t wasted = 0;

    for (size_t i = 0; meta_slices_next(&slices, &slice); i++)
        uses[i] = (struct use){slice.block, slice.length};
    qsort(uses, sums.slices, sizeof *uses, compare_uses);
    for (uint64_t i = 0, used = 0; i < sums.slices; i++) {
        used += uses[i].bytes;
        if (uses[i + 1].block == uses[i].block)
            continue;
        const uint32_t bytes = meta_block_bytes(meta_blockmap_block(search->meta->map, uses[i].block));

        wasted += bytes - dfs_min(used, bytes);
        if (2 * used < bytes)
            uses[search->dead_count++] = uses[i];
        used = 0;
    }
    search->dead = uses;
    search->is_tidy = wasted == 0;
    if (wasted <= dfs_max(WINDOW * meta_fragment_bytes(search->meta), sums.data_bytes / 4 * 3))
        search->dead_count = 0;
}

/* The tick of the newest snapshot of any directory above the file; 0: there is none. */
static uint64_t newest_snapshot(const struct meta_namespace *ns, const struct meta_version *version)
{
    const struct meta_version *cursor = NULL;
    const struct meta_snapshot *snapshot;
    const struct meta_path *name;
    uint64_t tick = 0;

    while ((name = meta_inode_next_name(ns, version, &cursor)) != NULL) {
        for (const struct meta_folder *at = meta_folder_at(&ns->folders, name->folder); at != NULL;
             at = meta_folder_parent(ns, at)) {
            while ((snapshot = meta_snapshots_of_folder(&ns->snapshots, at->number, tick + 1)) != NULL)
                tick = snapshot->tick;
        }
    }
    return tick;
}

static bool is_kept(const struct search *search, const struct meta_slice *slice)
{
    const struct meta_file *origin = meta_blockmap_block(search->meta->map, slice->block)->file;

    return dfs_container_of_const(origin, struct meta_version, file)->serial < search->kept_before;
}

/* A run is fragmented if the mean length of its slices is less than this. */
static uint64_t mean_min_of(const struct search *search, const struct run *run)
{
    const bool is_mostly_kept = 2 * run->kept_bytes > run->data_bytes;

    return meta_fragment_bytes(search->meta) / (is_mostly_kept                       ? KEPT_FACTOR
                                                : search->is_tidy || search->is_busy ? TIDY_FACTOR
                                                                                     : 1);
}

static bool add_run(const struct search *search, const struct run *run)
{
    if (!search->is_whole || search->page->spans_count == 0)
        return meta_spans_add(search->page, run->from, run->to, 0);
    search->page->next = run->from;
    return false;
}

/* Adds the whole run if it is fragmented, otherwise its slices of dead blocks. false: the page is full. */
static bool judge(const struct search *search, const struct run *run)
{
    const struct dfs_meta *meta = search->meta;
    const uint64_t bytes = run->to - run->from;
    const uint32_t few = meta->config.bounds.fragments;
    struct meta_slices slices = meta_slices_of(meta, search->version, run->from, run->to);
    struct meta_slice slice;

    if (meta_version_blocks(meta, search->version) > few && run->slices >= dfs_min(RUN_SLICES_MIN, few) &&
        bytes < run->slices * mean_min_of(search, run) && bytes <= GROWTH_MAX * run->data_bytes)
        return add_run(search, run);
    while (search->dead_count > 0 && meta_slices_next(&slices, &slice)) {
        if (bsearch(&(struct use){.block = slice.block}, search->dead, search->dead_count, sizeof *search->dead,
                    compare_uses) != NULL &&
            !meta_spans_add(search->page, slice.offset, meta_slice_end(&slice),
                            dfs_min(slice.length / 4, meta_fragment_bytes(meta))))
            return false;
    }
    return true;
}

/* The first run at or after `from`; it has no slices if only a hole is left. */
static struct run run_from(const struct search *search, uint64_t from)
{
    const uint64_t unit = meta_fragment_bytes(search->meta);
    struct meta_slices slices = meta_slices_of(search->meta, search->version, from, UINT64_MAX);
    struct run run = {.slices = 0};
    struct meta_slice slice;

    while (meta_slices_next(&slices, &slice)) {
        if (run.slices == 0 && search->is_whole) {
            run.from = slice.offset;
        } else if (run.slices == 0) {
            run.from = slice.offset;
            slices.to = (slice.offset / (WINDOW * unit) + 1) * WINDOW * unit;
            slice = meta_slice_clip(slice, 0, slices.to);
        } else if (slice.offset - run.to > unit || slice.length >= LARGE * unit ||
                   meta_slice_end(&slice) - run.from > WINDOW * unit) {
            break;
        }
        run.to = meta_slice_end(&slice);
        run.slices++;
        run.data_bytes += slice.length;
        run.kept_bytes += is_kept(search, &slice) ? slice.length : 0;
        if (slice.length >= LARGE * unit)
            break;
    }
    return run;
}

/* The last page of a search tells which batch will complete the compaction. The file may have newer versions by now. */
static void note_last_page(const struct dfs_meta *meta, uint64_t entry, const struct dfs_m_extents_page *page)
{
    const struct meta_version *newest = meta_namespace_entry(meta->ns, entry);
    struct meta_tree *tree = newest == NULL ? NULL : meta_trees_find(meta->trees, newest->number);

    if (tree != NULL && page->spans_count == 0)
        tree->debt.is_due = false;
    else if (tree != NULL)
        tree->debt.end = page->spans[page->spans_count - 1].to;
}

void meta_fragments_find(const struct dfs_meta *meta, const struct meta_version *version,
                         const struct dfs_m_extents *wanted, struct dfs_m_extents_page *page)
{
    struct search search = {.meta = meta, .version = version, .page = page};

    if (!meta_version_is_sliced(version))
        return;
    search.is_whole = meta_version_is_whole(meta, version);
    const struct meta_sums sums = meta_version_sums(meta, version);
    const struct meta_version *newest = meta_namespace_entry(meta->ns, version->entry);

    search.is_busy = wanted->which == DFS_SPANS_BUSY && sums.slices < meta->config.bounds.kept_fragments;
    if (!search.is_whole)
        find_dead_blocks(&search, sums);
    if (newest != NULL && sums.slices < meta->config.bounds.kept_fragments)
        search.kept_before = newest_snapshot(meta->ns, newest);
    for (struct run run = run_from(&search, wanted->offset); run.slices > 0 && judge(&search, &run);)
        run = run_from(&search, run.to);
    dfs_free(search.dead);
    if (page->next == UINT64_MAX)
        note_last_page(meta, version->entry, page);
}
