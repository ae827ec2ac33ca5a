/*
 * Learns the blocks of a version from the pages of its PUT_COMMIT. For edits by mounts, see copies_edits.c.
 */
#include "sim/replicas/copies_internal.h"

#include "core/meta/server/server.h"
#include "core/meta/state/namespace.h"
#include "core/base/mem.h"

static struct sim_block *receipt_block(struct sim_copies *copies, const struct dfs_w_receipt *receipt)
{
    const struct dfs_block_id id = {receipt->block.file, receipt->block.index, receipt->block.generation};
    struct sim_block *block = sim_block_of(copies, &id);

    block->length_bytes = receipt->length_bytes;
    block->crc32c = receipt->crc32c;
    block->is_async = block->is_async || receipt->durable == 0;
    return block;
}

/* A delayed commit may arrive after the client has written the block again; the metadata server ignores it then. */
static void take_receipt(struct sim_copies *copies, struct sim_block **slot, const struct dfs_w_receipt *receipt)
{
    if (*slot == NULL || (*slot)->id.generation <= receipt->block.generation)
        *slot = receipt_block(copies, receipt);
}

/* The version with this number. A path may have changed since anybody said so. NULL: it was not seen. */
static const struct sim_version *version_numbered(const struct sim_copies *copies, uint64_t number)
{
    for (const struct dfs_list *at = copies->versions.prev; at != &copies->versions; at = at->prev) {
        const struct sim_version *version = dfs_container_of_const(at, struct sim_version, of_all);

        if (version->committed && version->number == number)
            return version;
    }
    return sim_edits_numbered(copies, number);
}

/* The runs say of which blocks the file consists. */
static void composed(struct sim_copies *copies, struct sim_version *version, const struct dfs_m_put_commit *m)
{
    uint32_t at = 0;

    sim_version_resize(version, 0);
    sim_version_resize(version, m->blocks);
    for (uint32_t i = 0; i < m->runs_count; i++) {
        const struct dfs_w_run *run = &m->runs[i];
        const struct sim_version *from = run->version == 0 ? NULL : version_numbered(copies, run->version);

        for (uint32_t k = run->first; k - run->first < run->count && at < version->blocks_count; k++, at++) {
            if (run->version == 0)
                version->blocks[at] = k < version->own_count ? version->own[k] : NULL;
            else
                version->blocks[at] = from != NULL && k < from->blocks_count ? from->blocks[k] : NULL;
        }
    }
}

/* A patch by path that has no base and no sources consists of just its uploaded blocks, like any other file. */
static bool is_edit(const struct dfs_m_put_commit *m)
{
    return m->edit.kind != DFS_EDIT_NONE || m->edit.keep_bytes > 0 || m->sources_count > 0;
}

/* Blocks that were uploaded for a composed file. */
static void on_composed(struct sim_copies *copies, struct sim_version *version, const struct dfs_m_put_commit *m)
{
    for (uint32_t i = 0; i < m->receipts_count; i++) {
        const uint32_t index = m->receipts[i].block.index;

        if (!dfs_id_equal(&m->receipts[i].block.file, &m->file) || index >= DFS_BLOCKS_PER_FILE_MAX)
            continue;
        if (index >= version->own_count) {
            version->own = dfs_realloc_array(version->own, index + 1, sizeof(struct sim_block *));
            for (; version->own_count <= index; version->own_count++)
                version->own[version->own_count] = NULL;
        }
        take_receipt(copies, &version->own[index], &m->receipts[i]);
    }
    if (!m->last)
        return;
    version->compacts = m->edit.kind == DFS_EDIT_COMPACT;
    version->supersedes = m->edit.kind > DFS_EDIT_REPLACE && m->edit.keeps_previous == 0;
    if (!version->is_edit)
        composed(copies, version, m);
}

void sim_commits_on_commit(struct sim_run *run, void *state, const struct sim_seen *seen, unsigned when)
{
    struct sim_copies *copies = *(struct sim_copies **)state;
    const struct dfs_m_put_commit *m = seen->body;

    (void)run, (void)when;
    if (m == NULL || m->blocks > DFS_BLOCKS_PER_FILE_MAX)
        return;
    struct sim_version *version = sim_version_of(copies, &m->file);

    if (version->committed || version->is_stranded || (version->is_sliced && !version->is_edit))
        return;
    version->size_bytes = m->size_bytes > m->edit.least_bytes ? m->size_bytes : m->edit.least_bytes;
    version->is_edit |= is_edit(m);
    if ((m->runs_count > 0 || version->is_edit) &&
        version->own == NULL) { /* earlier pages looked like a plain file's */
        version->own_count = version->blocks_count;
        version->own = dfs_alloc_zero_array(version->own_count + 1, sizeof(struct sim_block *));
        for (uint32_t i = 0; i < version->own_count; i++)
            version->own[i] = version->blocks[i];
        sim_version_resize(version, 0);
    }
    if (version->own != NULL) {
        on_composed(copies, version, m);
        return;
    }
    sim_version_resize(version, m->blocks);
    for (uint32_t i = 0; i < m->receipts_count; i++) {
        const struct dfs_w_receipt *receipt = &m->receipts[i];

        if (dfs_id_equal(&receipt->block.file, &m->file) && receipt->block.index < version->blocks_count)
            take_receipt(copies, &version->blocks[receipt->block.index], receipt);
    }
}

void sim_commits_on_plan(struct sim_run *run, void *state, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_put_plan *plan = run->cluster->values_count > 0 ? sim_seen_body(run, seen) : NULL;

    (void)when;
    if (plan != NULL)
        sim_version_of(*(struct sim_copies **)state, &plan->file)->replication = plan->copies_wanted;
}

static uint32_t planned(const struct sim_run *run, const struct dfs_block_id *block)
{
    const bool may_differ = run->cluster->values_count > 0 || run->scenario->cluster.holds.groups_count > 0;
    const struct sim_version *version = may_differ ? sim_copies_version_of(run->copies, &block->file) : NULL;

    return version != NULL && version->replication != 0 ? version->replication
                                                        : (uint32_t)run->scenario->cluster.settings.replication;
}

uint32_t sim_copies_least(const struct sim_run *run, const struct dfs_block_id *block)
{
    const uint32_t least = run->cluster->replicated.least;

    return least != 0 && least < planned(run, block) ? least : planned(run, block);
}

uint32_t sim_copies_wanted(const struct sim_run *run, const struct dfs_block_id *block)
{
    /* A rewrite inherits a higher replication, even if too few servers are left for its plan to show that. */
    const bool may_be_higher = run->cluster->replicated.least != 0 || run->cluster->values_count > 0;
    const struct dfs_meta *meta = may_be_higher ? sim_cluster_meta(run->cluster) : NULL;
    const struct meta_version *origin = meta != NULL ? meta_namespace_file(meta->ns, &block->file) : NULL;
    const uint32_t least = sim_copies_least(run, block);

    return origin != NULL && origin->file.copies_wanted > least ? origin->file.copies_wanted : least;
}

void sim_commits_note_wanted(const struct sim_copies *copies, struct sim_block *block)
{
    const struct sim_run *run = copies->run;

    sim_risk_wanted(copies->risks, block, sim_copies_wanted(run, &block->id), sim_world_now(run->world));
}

void sim_commits_step(struct sim_copies *copies)
{
    const struct sim_run *run = copies->run;
    const uint32_t last = run->cluster->replicated.last;
    const dfs_time_ns now = sim_world_now(run->world);
    const bool is_current = copies->wanted_at >= run->zero + run->cluster->replicated.began_at;

    /* A command that is under way, or has failed, may have changed any file. That is checked once a second. */
    if (run->cluster->replicated.least == 0 ||
        (last == copies->wanted_last && is_current && (last != 0 || now < copies->wanted_at + DFS_SECONDS)))
        return;
    copies->wanted_at = now;
    copies->wanted_last = last;
    dfs_list_each(at, &copies->live)
    {
        const struct sim_version *version = dfs_container_of(at, struct sim_version, of_live);

        for (uint32_t i = 0; i < version->blocks_count; i++) {
            if (version->blocks[i] != NULL)
                sim_commits_note_wanted(copies, version->blocks[i]);
        }
    }
}
