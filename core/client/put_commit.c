/* The end of a PUT: metadata gets the receipts, page by page. */
#include "core/base/minmax.h"
#include "core/client/put.h"

#include "core/base/assert.h"
#include "core/base/crc32c.h"
#include "core/base/mem.h"
#include "core/env/trace.h"

/* How often blocks may be lost between their receipts and the commit, before the command fails. */
#define COMMIT_TRIES_MAX 8

/* The checksum of the whole file, combined from those of its blocks. */
static uint32_t digest_of(const struct client_put *put)
{
    uint32_t digest = 0;

    DFS_ASSERT(put->blocks <= put->stored_room || put->blocks == 0);
    for (uint32_t i = 0; i < put->blocks; i++)
        digest = dfs_crc32c_combine(digest, put->stored[i].crc,
                                    dfs_client_put_offset(put, i + 1) - dfs_client_put_offset(put, i));
    return digest;
}

/* Adds to the last page of which blocks the file consists. Returns the list of runs, which the caller frees. */
static struct dfs_w_run *add_parts(const struct client_put *put, struct dfs_m_put_commit *m)
{
    struct dfs_w_run *runs = dfs_alloc_zero_array(put->parts->count, sizeof *runs);
    uint32_t *crcs = dfs_alloc_zero_array(put->parts->blocks, sizeof *crcs);

    for (uint32_t i = 0; i < put->parts->blocks; i++)
        crcs[i] = put->stored[i].crc;
    dfs_client_parts_commit(put->parts, crcs, m, runs);
    dfs_free(crcs);
    return runs;
}

static size_t receipts_per_page(const struct client_put *put)
{
    return dfs_min(put->client->config.bounds.commit_page, DFS_RECEIPT_PAGE_MAX);
}

/* Sources take room in the page too. */
static size_t patches_per_page(const struct client_put *put)
{
    return dfs_min(put->client->config.bounds.commit_page,
                   put->sources != NULL ? DFS_SOURCES_PAGE_MAX : DFS_PATCHES_PAGE_MAX);
}

/* How many of the first `count` patches are clones. */
static uint32_t sources_of(const struct client_put *put, uint32_t count)
{
    uint32_t sources = 0;

    for (uint32_t i = 0; put->sources != NULL && i < count; i++)
        sources += put->patches[i].source == DFS_PATCH_CLONE;
    return sources;
}

static bool is_last_page(const struct client_put *put)
{
    return (put->committed + 1) * receipts_per_page(put) >= put->receipts_count &&
           (put->committed + 1) * patches_per_page(put) >= put->patches_count;
}

static void commit_send(struct client_request *request)
{
    struct client_put *put = dfs_container_of(request, struct client_put, commit);
    const size_t first = dfs_min(put->committed * receipts_per_page(put), put->receipts_count);
    const uint32_t count = (uint32_t)dfs_min(put->receipts_count - first, receipts_per_page(put));
    const uint32_t first_patch = (uint32_t)dfs_min(put->committed * patches_per_page(put), put->patches_count);
    const uint32_t patches = (uint32_t)dfs_min(put->patches_count - first_patch, patches_per_page(put));
    const uint32_t first_source = sources_of(put, first_patch);
    /* The server leaves any stream's missing replicas to repair, and must know that again when the commit is repeated. */
    const bool is_once = !put->rereadable || put->cut_by_size;
    struct dfs_m_put_commit m = {.is_extended = true,
                                 .file = put->file,
                                 .epoch = put->epoch,
                                 .last = is_last_page(put),
                                 .size_bytes = put->size_bytes,
                                 .blocks = put->blocks,
                                 .digest = put->digest,
                                 .receipts = count > 0 ? put->receipts + first : NULL, /* an empty file */
                                 .receipts_count = count,
                                 .sets = put->sets,
                                 .attributes = put->attributes,
                                 .once = is_once,
                                 .edit = put->edit,
                                 .is_unfinished = put->is_unfinished,
                                 .exact = put->extras.exact,
                                 .exact_count = put->extras.exact != NULL && is_last_page(put),
                                 .first_patch = first_patch,
                                 .patches = patches > 0 ? put->patches + first_patch : NULL,
                                 .patches_count = patches,
                                 .sources = put->sources != NULL ? put->sources + first_source : NULL,
                                 .sources_count = sources_of(put, first_patch + patches) - first_source};
    struct dfs_w_run *runs = put->parts != NULL && is_last_page(put) ? add_parts(put, &m) : NULL;

    if (m.last != 0 && put->extras.noted != NULL) {
        m.properties = put->extras.noted->properties;
        m.properties_count = put->extras.noted->properties_count;
    }
    put->commits_sent += m.last;
    dfs_client_request_send(request, DFS_MSG_PUT_COMMIT, &m);
    dfs_free(runs);
}

void dfs_client_put_commit_start(struct client_put *put)
{
    DFS_ASSERT(put->phase == CLIENT_PUT_COMMITTING && dfs_list_empty(&put->running));
    dfs_client_request_stop(&put->place); /* placements of blocks that the file does not have */
    dfs_client_request_stop(&put->keepalive);
    put->digest = digest_of(put);
    put->committed = 0;
    /* While `resume` runs, its answer starts the commit. It is not stopped, because the session aborts an upload whose plan comes unasked. */
    if (!dfs_client_request_is_running(&put->resume))
        dfs_client_request_start(&put->commit);
}

static void drop_receipts(struct client_put *put, uint32_t index)
{
    size_t kept = 0;

    for (size_t i = 0; i < put->receipts_count; i++)
        if (put->receipts[i].block.index != index)
            put->receipts[kept++] = put->receipts[i];
    put->receipts_count = kept;
}

static bool is_lost(const struct client_put *put, uint32_t index)
{
    for (uint32_t i = 0; i < put->lost_count; i++)
        if (put->lost[i] == index)
            return true;
    return false;
}

/* Copies were lost before the commit. Their blocks are uploaded again, the rest of the file is not. */
static void blocks_lost(struct client_put *put, const struct dfs_m_put_done *m)
{
    if (++put->commit_tries > COMMIT_TRIES_MAX) {
        dfs_client_put_fail(
            put, DFS_BLOCK_LOST,
            "the upload cannot complete, because data servers keep losing the uploaded blocks; check dfs node list");
        return;
    }
    if (!put->rereadable) {
        dfs_client_put_fail(
            put, DFS_BLOCK_LOST,
            "a data server failed during the upload, and the source cannot be reread; repeat the upload");
        return;
    }
    dfs_client_command_error(&put->base, DFS_BLOCK_LOST, dfs_status_words(DFS_BLOCK_LOST));
    put->lost = dfs_realloc_array(put->lost, m->lost_count, sizeof *put->lost);
    put->lost_count = 0;
    put->commits_sent = 0; /* metadata has answered them, and has not stored the file */
    for (uint32_t i = 0; i < m->lost_count; i++) {
        const uint32_t index = m->lost[i].value;

        if (index >= put->blocks) {
            dfs_client_put_fail(put, DFS_BAD_REQUEST,
                                "the metadata server asked to resend blocks that are not part of the file; "
                                "check that the dfs versions are compatible");
            return;
        }
        if (is_lost(put, index))
            continue;
        drop_receipts(put, index);
        put->base.done_bytes -= dfs_client_put_offset(put, index + 1) - dfs_client_put_offset(put, index);
        put->lost[put->lost_count++] = index;
    }
    dfs_client_put_enter(put, CLIENT_PUT_WRITING, "put_done");
    dfs_client_command_ready(&put->base);
}

static void commit_later(struct client_put *put, dfs_duration_ns retry_after_ns)
{
    const dfs_duration_ns back_off_ns = dfs_client_back_off(&put->client->env, put->commit_waits++);

    DFS_ASSERT(put->phase == CLIENT_PUT_COMMITTING);
    DFS_GATE_STAY(&put->client->env, &dfs_client_put_gate, put->phase, "put_done");
    put->committed = 0;
    dfs_client_request_start_after(&put->commit, retry_after_ns > back_off_ns ? retry_after_ns : back_off_ns);
}

static void commit_answered(struct client_request *request, const struct dfs_incoming *in)
{
    struct client_put *put = dfs_container_of(request, struct client_put, commit);
    const struct dfs_m_put_done *m = in->body;
    struct client_status answer;

    dfs_client_put_lease_renewed(put);
    if (dfs_client_is_status(in, &answer)) {
        if (answer.status == DFS_OK && !is_last_page(put)) {
            DFS_GATE_STAY(&put->client->env, &dfs_client_put_gate, put->phase, "status");
            dfs_client_command_progress(&put->base);
            put->committed++;
            dfs_client_request_start(request);
            return;
        }
        if (answer.status == DFS_OK)
            dfs_client_put_fail(put, DFS_BAD_REQUEST, answer.words);
        else
            dfs_client_put_refused(put, request, &answer);
        return;
    }
    if (in->number != DFS_MSG_PUT_DONE || !dfs_id_equal(&m->file, &put->file)) {
        dfs_client_put_fail(put, DFS_BAD_REQUEST,
                            "unexpected PUT_COMMIT response from the metadata server; check that the dfs versions "
                            "are compatible");
        return;
    }
    if (m->status == DFS_OK)
        dfs_client_put_end(put, m, m->item.kind != DFS_KIND_ANY ? &m->item : NULL);
    else if (m->status == DFS_BLOCK_LOST && m->lost_count > 0)
        blocks_lost(put, m);
    else if (m->status == DFS_UNAVAILABLE)
        commit_later(put, 0);
    else
        dfs_client_put_fail(put, (enum dfs_status)m->status, dfs_status_words((enum dfs_status)m->status));
}

void dfs_client_put_commit_init(struct client_put *put)
{
    dfs_client_request_init(&put->commit, &put->client->session, &put->base, commit_send, commit_answered);
}
