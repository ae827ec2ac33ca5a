#include "core/data/blocks/verify.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/data/blocks/digest.h"

/* What a deep check has read of a pack counts for this long. A second check of any block reads it again. */
#define AUDIT_AGE_MAX_NS (600 * DFS_SECONDS)

/* One order under way. */
struct verify {
    struct dfs_list at;
    struct data_verifies *verifies;
    struct data_check check;
    struct dfs_id operation;
    uint64_t connection; /* by which it came; the metadata server abandons it when that ends */
    uint32_t request;
    uint32_t crc;              /* that metadata knows */
    struct data_digest digest; /* closed if none was requested */
    uint64_t token;
    bool awaits_search; /* which tells a deleted file from an unmounted disk */
};

static void answer(struct data_verifies *verifies, uint32_t request, const struct dfs_m_verify_done *message)
{
    verifies->server->counters.verifies++;
    if (data_control_serves(verifies->control))
        dfs_link_send(&verifies->control->peer->link, request, DFS_MSG_VERIFY_DONE, message);
}

static void verify_free(struct verify *verify)
{
    DFS_ASSERT(verify->verifies->count > 0);
    data_check_close(&verify->check);
    data_digest_close(&verify->digest);
    dfs_list_remove(&verify->at);
    verify->verifies->count--;
    dfs_free(verify);
}

static void verify_end(struct verify *verify, enum dfs_status status)
{
    struct data_verifies *verifies = verify->verifies;
    struct dfs_m_verify_done done = {.operation = verify->operation, .block = data_w_block(&verify->check.block)};

    done.status = (uint8_t)status;
    done.is_extended = status == DFS_OK && verify->digest.context != NULL;
    if (done.is_extended)
        data_digest_finish(&verify->digest, done.digest);
    if (data_control_obeys(verifies->control, verify->connection))
        answer(verifies, verify->request, &done);
    verify_free(verify);
}

static void on_verified(struct data_check *check, enum dfs_status status)
{
    struct verify *verify = dfs_container_of(check, struct verify, check);
    struct data_verifies *verifies = verify->verifies;
    const bool is_missing = status == DFS_BLOCK_MISSING;
    struct data_block *block = data_block_find(&verifies->store->index, &check->block);

    if (block == NULL || block->removing)
        status = DFS_BLOCK_MISSING; /* went while we read it */
    else if (status != DFS_OK)
        status = data_block_failed(verifies->doubts, &check->block, status);
    else if (check->footer.crc !=
             verify->crc) /* whole, but not the bytes that metadata means: a repair may overwrite it */
        status = data_block_failed(verifies->doubts, &check->block, DFS_BLOCK_CORRUPT);
    else
        data_block_proved(verifies->doubts, block, verify->crc);
    if (status == DFS_IO)
        status = DFS_UNAVAILABLE; /* no verdict: it is read again, and metadata hears if that goes on */
    verify->awaits_search = is_missing && status == DFS_UNAVAILABLE && verifies->store->missing.is_searching;
    if (verify->awaits_search)
        data_check_close(check);
    else
        verify_end(verify, status);
}

void data_verifies_on_searched(struct data_verifies *verifies)
{
    dfs_list_each(at, &verifies->running)
    {
        struct verify *verify = dfs_container_of(at, struct verify, at);
        const bool is_gone = data_block_find(&verifies->store->index, &verify->check.block) == NULL;

        if (verify->awaits_search)
            verify_end(verify, is_gone ? DFS_BLOCK_MISSING : DFS_UNAVAILABLE);
    }
}

static bool on_piece(struct data_stream *stream, struct dfs_buf *buf, uint32_t offset, uint32_t count)
{
    struct verify *verify = dfs_container_of(stream, struct verify, check.stream);

    return data_digest_add(&verify->digest, &verify->verifies->server->env, buf, offset, count, verify->token);
}

void data_verifies_on_hashed(struct data_verifies *verifies, uint64_t token)
{
    dfs_list_each(at, &verifies->running)
    {
        struct verify *verify = dfs_container_of(at, struct verify, at);

        if (verify->token != token || verify->digest.buf == NULL)
            continue;
        data_digest_added(&verify->digest);
        if (data_check_runs(&verify->check))
            data_stream_release(&verify->check.stream);
        else
            verify_free(verify);
        return;
    }
}

static struct verify *verify_new(struct data_verifies *verifies, uint32_t request, const struct dfs_id *operation,
                                 uint32_t crc)
{
    struct verify *verify = dfs_alloc_zero(sizeof *verify);

    verify->verifies = verifies;
    verify->operation = *operation;
    verify->connection = verifies->control->connection;
    verify->request = request;
    verify->crc = crc;
    dfs_list_init(&verify->at);
    dfs_list_push(&verifies->running, &verify->at);
    verifies->count++;
    return verify;
}

static void digest_begin(struct verify *verify)
{
    data_digest_init(&verify->digest);
    verify->token = ++verify->verifies->tokens;
    verify->check.stream.verified = on_piece;
}

static void on_decoded(struct data_check *check, enum dfs_status status)
{
    struct verify *verify = dfs_container_of(check, struct verify, check);

    verify_end(verify, status == DFS_OK && check->footer.crc != verify->crc ? DFS_BLOCK_CORRUPT : status);
}

void data_on_verify_shards(struct data_verifies *verifies, struct data_peer *peer, const struct dfs_incoming *in)
{
    const struct dfs_m_verify_shards *message = in->body;
    const bool takes_any = message->numbers == DFS_SHARDS_ALL;
    const bool is_proof =
        message->grant.replicas_count == DFS_SHARDS && dfs_shards_count(message->numbers) == DFS_SHARDS_NEEDED;
    const bool is_valid = (takes_any || is_proof) && message->grant.length_max_bytes > 0;

    (void)peer;
    if (!is_valid || verifies->count >= verifies->server->config.bounds.verifies) {
        answer(verifies, in->request,
               &(struct dfs_m_verify_done){.operation = message->operation,
                                           .block = message->grant.block,
                                           .status = is_valid ? DFS_UNAVAILABLE : DFS_BAD_REQUEST});
        return;
    }
    struct verify *verify = verify_new(verifies, in->request, &message->operation, message->crc32c);

    data_check_decode(&verify->check, verifies->decoders, &message->grant, takes_any ? 0 : message->numbers,
                      on_decoded);
    digest_begin(verify);
}

void data_on_verify(struct data_verifies *verifies, struct data_peer *peer, const struct dfs_incoming *in)
{
    const struct dfs_m_verify *message = in->body;
    const struct dfs_block_id id = data_block_id(&message->block);
    const struct data_block *block = data_block_find(&verifies->store->index, &id);
    enum dfs_status status = DFS_OK;
    struct verify *verify;

    (void)peer;
    if (block == NULL || block->removing)
        status = DFS_BLOCK_MISSING;
    else if (block->length_bytes != message->length_bytes)
        status = DFS_BLOCK_CORRUPT;
    else if (verifies->count >= verifies->server->config.bounds.verifies)
        status = DFS_UNAVAILABLE;
    if (status != DFS_OK) {
        answer(verifies, in->request,
               &(struct dfs_m_verify_done){
                   .operation = message->operation, .block = message->block, .status = (uint8_t)status});
        return;
    }
    verify = verify_new(verifies, in->request, &message->operation, message->crc32c);
    verify->check.is_uncached = message->is_uncached != 0;
    verify->check.audits = verify->check.is_uncached ? &verifies->store->audits : NULL;
    verify->check.audit.age_max_ns = AUDIT_AGE_MAX_NS;
    data_check_begin(&verify->check, verifies->sending, block, on_verified);
    if (message->is_extended)
        digest_begin(verify);
}

void data_verifies_init(struct data_verifies *verifies, struct data_server *server, struct data_store *store,
                        struct data_sending *sending, struct data_control *control, struct data_doubts *doubts)
{
    *verifies = (struct data_verifies){
        .server = server, .store = store, .sending = sending, .control = control, .doubts = doubts};
    dfs_list_init(&verifies->running);
}

void data_verifies_stop(struct data_verifies *verifies)
{
    dfs_list_each(at, &verifies->running)
    {
        struct verify *verify = dfs_container_of(at, struct verify, at);

        if (verify->digest.buf == NULL || verifies->server->ending)
            verify_free(verify);
        else /* a thread still uses it */
            data_check_close(&verify->check);
    }
}
