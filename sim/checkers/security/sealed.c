/*
 * sealed: once metadata has given a client the key of a file (core/base/seal.h), data servers get no byte of it that they could read. Each chunk that the
 * client sends opens with this key, and shows nothing of what is in it. No nonce covers two different chunks. On their way between clients and data servers
 * the bytes of sealed blocks are marked as sealed, and no other bytes ever are, because marked ones may leave TLS. A second try is not marked. Bytes
 * go to a data server as checked only with the writer's tags.
 */
#include "core/base/arena.h"
#include "core/base/hash.h"
#include "core/base/mem.h"
#include "core/base/seal.h"
#include "core/wire/grant.h"
#include "sim/checkers/checkers.h"
#include "sim/model/keys.h"
#include "core/wire/shard.h"

#include <string.h>

/* Fewer bytes may by chance be the same after they were encrypted. */
#define SHOWN_BYTES_MIN 8

struct sealed_file {
    struct dfs_id id; /* the key of its map */
    struct dfs_key key;
};

struct transfer_key {
    uint64_t conn;
    uint64_t request;
};

/* A sealed block on its way. */
struct transfer {
    struct transfer_key key;
    const struct sealed_file *file;
    uint32_t index;
    bool is_retry; /* so it must stay in TLS */
};

struct nonce {
    uint8_t bytes[DFS_SEAL_NONCE_BYTES]; /* the key of its map */
    uint64_t hash;                       /* of its chunk */
};

struct state {
    struct dfs_map files; /* empty: nothing is sealed in this run, and nothing is noted */
    struct dfs_map transfers;
    struct dfs_map nonces;
    struct dfs_arena arena; /* has what is in the maps */
    struct dfs_seal *seal;  /* of the last transfer, since most blocks have several frames */
    const struct transfer *seal_of;
    uint8_t opened[DFS_CHUNK_BYTES];
};

static void init(struct sim_run *run, void *arg)
{
    struct state *state = arg;

    (void)run;
    dfs_map_init(&state->files, offsetof(struct sealed_file, id), sizeof(struct dfs_id), 0);
    dfs_map_init(&state->transfers, offsetof(struct transfer, key), sizeof(struct transfer_key), 0);
    dfs_map_init(&state->nonces, offsetof(struct nonce, bytes), DFS_SEAL_NONCE_BYTES, 0);
    dfs_arena_init(&state->arena, SIZE_MAX);
}

static void close_state(struct sim_run *run, void *arg)
{
    struct state *state = arg;

    (void)run;
    dfs_map_close(&state->files);
    dfs_map_close(&state->transfers);
    dfs_map_close(&state->nonces);
    dfs_arena_close(&state->arena);
    dfs_seal_free(state->seal);
}

/* Which blocks are sealed ------------------------------------------------------------------------------------------------ */

static struct dfs_key key_of(const struct dfs_meta_config *config, const struct dfs_m_put_plan *plan)
{
    for (uint32_t i = 0; i < config->data_secrets_count; i++) {
        if (config->data_secrets[i].number == (plan->secret & DFS_DATA_SECRET_MAX))
            return sim_file_key(&config->data_secrets[i].key, &config->cluster, &plan->file);
    }
    return (struct dfs_key){{0}};
}

static void on_plan(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    struct state *state = arg;

    (void)when;
    if (sim_message_number(seen->message) != DFS_TYPE_PUT_PLAN_2)
        return;
    const struct dfs_m_put_plan *plan = sim_seen_body(run, seen);

    if (plan == NULL)
        return;
    struct sealed_file *file = dfs_map_find(&state->files, &plan->file);

    if (file == NULL) {
        file = dfs_arena_take(&state->arena, 1, sizeof *file);
        file->id = plan->file;
        file->key = key_of(dfs_meta_config_of(sim_host_machine(seen->message->from)), plan);
        dfs_map_insert(&state->files, file);
    }
    if (memcmp(file->key.bytes, plan->key, sizeof file->key.bytes) != 0)
        sim_run_violation(run, "sealed", seen->message->from, "issued the wrong encryption key for a file");
}

static const struct dfs_w_block *block_of(uint32_t number, const void *body)
{
    switch (number) {
    case DFS_MSG_BLOCK_WRITE:
        return &((const struct dfs_m_block_write *)body)->grant.block;
    case DFS_MSG_BLOCK_READ:
        return &((const struct dfs_m_block_read *)body)->grant.block;
    default:
        return &((const struct dfs_m_block_copy *)body)->order.block;
    }
}

static bool is_retry(struct sim_run *run, const struct sim_seen *seen)
{
    const uint32_t number = seen->number;
    const union dfs_any_message *sent = sim_seen_body(run, seen);

    return (number == DFS_MSG_BLOCK_WRITE && sent->block_write.attempt > 1) ||
           (number == DFS_MSG_BLOCK_READ && sent->block_read.in_tls != 0);
}

/* The bytes of a block will follow in this connection, or come back. */
static void on_request(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    struct state *state = arg;
    const void *body = state->files.count > 0 ? sim_seen_body(run, seen) : NULL;

    (void)when;
    if (body == NULL)
        return;
    const struct dfs_w_block *block = block_of(seen->number, body);
    const struct transfer made = {.key = {seen->message->conn, seen->request},
                                  .file = dfs_map_find(&state->files, &block->file),
                                  .index = block->index};

    /* The checker `shards` proves that a shard is derived from its sealed block. */
    if (made.file == NULL || dfs_generation_is_shard(block->generation) ||
        dfs_map_find(&state->transfers, &made.key) != NULL)
        return;
    struct transfer *transfer = dfs_arena_take(&state->arena, 1, sizeof *transfer);

    *transfer = made;
    transfer->is_retry = is_retry(run, seen);
    dfs_map_insert(&state->transfers, transfer);
}

/* Their bytes ------------------------------------------------------------------------------------------------------------ */

static struct dfs_seal *seal_of(struct state *state, const struct transfer *transfer)
{
    if (state->seal_of == transfer)
        return state->seal;
    const struct dfs_key key = sim_block_key(&transfer->file->key, transfer->index);

    dfs_seal_free(state->seal);
    state->seal = dfs_seal_new(&key);
    state->seal_of = transfer;
    return state->seal;
}

/* Does this chunk keep its secret? */
static bool is_closed(struct state *state, const struct transfer *transfer, uint32_t number, const uint8_t *chunk,
                      uint32_t count)
{
    const uint32_t plain = dfs_seal_plain_bytes(count);

    memcpy(state->opened, chunk, count);
    return dfs_seal_open(seal_of(state, transfer), number, state->opened, count) &&
           (plain < SHOWN_BYTES_MIN || memcmp(state->opened, chunk + DFS_SEAL_NONCE_BYTES, plain) != 0);
}

/* Was its nonce never seen before, or with the same bytes? */
static bool has_own_nonce(struct state *state, const uint8_t *chunk, uint32_t count)
{
    const uint64_t hash = dfs_hash64(0, chunk, count);
    struct nonce *nonce = dfs_map_find(&state->nonces, chunk);

    if (nonce != NULL)
        return nonce->hash == hash;
    nonce = dfs_arena_take(&state->arena, 1, sizeof *nonce);
    memcpy(nonce->bytes, chunk, sizeof nonce->bytes);
    nonce->hash = hash;
    dfs_map_insert(&state->nonces, nonce);
    return true;
}

/* A client sends these bytes to a data server. */
static void check_chunks(struct sim_run *run, struct state *state, const struct transfer *transfer,
                         const struct sim_message *message, const struct dfs_m_block_data *data)
{
    for (uint32_t i = 0, at = 0; i < data->crcs_count && at < message->bulk_bytes; i++) {
        const uint8_t *chunk = message->bulk + at;
        const size_t left = message->bulk_bytes - at;
        const uint32_t count = left < DFS_CHUNK_BYTES ? (uint32_t)left : DFS_CHUNK_BYTES;
        const uint32_t number = (data->offset + at) / DFS_CHUNK_BYTES;

        at += count;
        if (!is_closed(state, transfer, number, chunk, count))
            sim_run_violation(
                run, "sealed", message->from,
                "sent chunk %u of block %u of an encrypted file without encrypting it with the file's key", number,
                transfer->index);
        else if (!has_own_nonce(state, chunk, count))
            sim_run_violation(run, "sealed", message->from,
                              "encrypted chunk %u of block %u with a nonce that was already used for different data",
                              number, transfer->index);
        else
            continue;
        return;
    }
}

static void on_data(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    struct state *state = arg;
    const struct sim_message *message = seen->message;
    const struct transfer_key key = {message->conn, seen->request};
    const struct transfer *transfer = state->files.count > 0 ? dfs_map_find(&state->transfers, &key) : NULL;

    (void)when;
    if (transfer == NULL) {
        if (message->bulk_is_sealed)
            sim_run_violation(run, "sealed", message->from,
                              "marked an unencrypted block as encrypted, which allows it to be sent outside TLS");
        return;
    }
    const bool is_from_client = sim_host_peer(message->from)->kind == DFS_PEER_CLIENT;

    const bool is_for_client = message->to != NULL && sim_host_peer(message->to)->kind == DFS_PEER_CLIENT;

    if (message->bulk_is_sealed && transfer->is_retry)
        sim_run_violation(run, "sealed", message->from,
                          "allowed a retried write of block %u to bypass TLS; retries must always use TLS",
                          transfer->index);
    if (!message->bulk_is_sealed && !transfer->is_retry && (is_from_client || is_for_client))
        sim_run_violation(run, "sealed", message->from,
                          "sent block %u of an encrypted file without the flag that marks it as encrypted",
                          transfer->index);
    if (message->bulk_is_checked && !is_for_client && sim_message_number(message) != DFS_TYPE_BLOCK_DATA_2)
        sim_run_violation(run, "sealed", message->from,
                          "sent block %u without protection against tampering: it was sent with neither TLS nor "
                          "authentication tags",
                          transfer->index);
    const struct dfs_m_block_data *data = is_from_client && !seen->altered ? sim_seen_body(run, seen) : NULL;

    if (data != NULL)
        check_chunks(run, state, transfer, message, data);
}

static const struct sim_message_hook messages[] = {
    {.number = DFS_MSG_PUT_PLAN, .when = SIM_SENT | SIM_BLIND, .seen = on_plan},
    {.number = DFS_MSG_BLOCK_WRITE, .when = SIM_SENT | SIM_BLIND, .seen = on_request},
    {.number = DFS_MSG_BLOCK_READ, .when = SIM_SENT | SIM_BLIND, .seen = on_request},
    {.number = DFS_MSG_BLOCK_COPY, .when = SIM_SENT | SIM_BLIND, .seen = on_request},
    {.number = DFS_MSG_BLOCK_DATA, .when = SIM_SENT | SIM_BLIND, .seen = on_data},
};

const struct sim_checker sim_checker_sealed = {
    .name = "sealed",
    .state_bytes = sizeof(struct state),
    .hooks = {.init = init, .close = close_state, .messages = messages, .messages_count = 5}};
