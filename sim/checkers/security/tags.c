/*
 * tags: a one-time key of Poly1305 covers one message (core/wire/grant.h). Metadata gives out no tag key for two data servers or two blocks. A client uses no
 * tag key with the same attempt and chunk for different bytes.
 */
#include "core/base/arena.h"
#include "core/base/hash.h"
#include "core/wire/grant.h"
#include "sim/checkers/checkers.h"

#include <string.h>

struct tag_key {
    uint8_t key[DFS_KEY_BYTES]; /* the key of `keys` */
    uint8_t mac[DFS_MAC_BYTES]; /* the key of `by_mac`: of the replica in its grant */
};

struct write_key {
    uint64_t conn;
    uint64_t request;
};

/* A client's BLOCK_WRITE. */
struct write {
    struct write_key key;
    const struct tag_key *keys[DFS_REPLICAS_MAX];
    uint32_t keys_count;
    uint32_t attempt;
};

struct once_key {
    uint8_t key[DFS_KEY_BYTES];
    uint64_t number;
};

struct once {
    struct once_key key;
    uint64_t hash; /* of the bytes that it covers */
};

struct state {
    struct dfs_map keys;
    struct dfs_map by_mac; /* empty: no block of this run has tags */
    struct dfs_map writes;
    struct dfs_map used;
    struct dfs_arena arena; /* has what is in the maps */
};

static void init(struct sim_run *run, void *arg)
{
    struct state *state = arg;

    (void)run;
    dfs_map_init(&state->keys, offsetof(struct tag_key, key), DFS_KEY_BYTES, 0);
    dfs_map_init(&state->by_mac, offsetof(struct tag_key, mac), DFS_MAC_BYTES, 0);
    dfs_map_init(&state->writes, offsetof(struct write, key), sizeof(struct write_key), 0);
    dfs_map_init(&state->used, offsetof(struct once, key), sizeof(struct once_key), 0);
    dfs_arena_init(&state->arena, SIZE_MAX);
}

static void close_state(struct sim_run *run, void *arg)
{
    struct state *state = arg;

    (void)run;
    dfs_map_close(&state->keys);
    dfs_map_close(&state->by_mac);
    dfs_map_close(&state->writes);
    dfs_map_close(&state->used);
    dfs_arena_close(&state->arena);
}

/* Keys that metadata gives out --------------------------------------------------------------------------------------------- */

/* false: the key was given out for another grant or replica before. A primary that was evicted has zeros. */
static bool key_note(struct state *state, const struct dfs_w_replica *replica, const struct dfs_w_tag_key *given)
{
    static const uint8_t zeros[DFS_KEY_BYTES];
    struct tag_key *key = dfs_map_find(&state->keys, given->key);

    if (key != NULL)
        return memcmp(key->mac, replica->mac, sizeof key->mac) == 0;
    if (memcmp(given->key, zeros, sizeof zeros) == 0)
        return true;
    key = dfs_arena_take(&state->arena, 1, sizeof *key);
    memcpy(key->key, given->key, sizeof key->key);
    memcpy(key->mac, replica->mac, sizeof key->mac);
    dfs_map_insert(&state->keys, key);
    if (dfs_map_find(&state->by_mac, key->mac) == NULL)
        dfs_map_insert(&state->by_mac, key);
    return true;
}

static void on_placed(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const union dfs_any_message *sent =
        sim_message_number(seen->message) != seen->number ? sim_seen_body(run, seen) : NULL;

    (void)when;
    if (sent == NULL)
        return;
    const bool is_plan = seen->number == DFS_MSG_PUT_PLAN;
    const struct dfs_w_grant *grants = is_plan ? sent->put_plan.grants : sent->put_placed.grants;
    const uint32_t count = is_plan ? sent->put_plan.grants_count : sent->put_placed.grants_count;
    const struct dfs_w_tag_key *next = is_plan ? sent->put_plan.tag_keys : sent->put_placed.tag_keys;

    for (uint32_t i = 0; i < count; i++) {
        for (uint32_t k = 0; k < grants[i].replicas_count && dfs_grant_is_checked(&grants[i]); k++) {
            if (!key_note(arg, &grants[i].replicas[k], next++))
                sim_run_violation(
                    run, "tags", seen->message->from,
                    "reused the authentication key of replica %u of block %u for another replica or block", k,
                    grants[i].block.index);
        }
    }
}

/* What clients use them for ------------------------------------------------------------------------------------------------ */

static void on_write(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    struct state *state = arg;
    const struct write_key key = {seen->message->conn, seen->request};

    (void)when;
    if (state->by_mac.count == 0 || sim_checker_role(run, seen->message->from) != DFS_ROLE_CLIENT)
        return;
    const struct dfs_m_block_write *request = sim_seen_body(run, seen);

    if (request == NULL || dfs_map_find(&state->writes, &key) != NULL)
        return;
    struct write *write = dfs_arena_take(&state->arena, 1, sizeof *write);

    *write = (struct write){.key = key, .attempt = request->attempt};
    for (uint32_t i = 0; i < request->grant.replicas_count; i++) {
        write->keys[write->keys_count] = dfs_map_find(&state->by_mac, request->grant.replicas[i].mac);
        write->keys_count += write->keys[write->keys_count] != NULL;
    }
    dfs_map_insert(&state->writes, write);
}

/* false: this key and number have covered other bytes before. */
static bool once_note(struct state *state, const struct tag_key *tag_key, uint64_t number, uint64_t hash)
{
    struct once made = {.key.number = number, .hash = hash};

    memcpy(made.key.key, tag_key->key, sizeof made.key.key);
    struct once *once = dfs_map_find(&state->used, &made.key);

    if (once != NULL)
        return once->hash == hash;
    once = dfs_arena_take(&state->arena, 1, sizeof *once);
    *once = made;
    dfs_map_insert(&state->used, once);
    return true;
}

static void on_data(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    struct state *state = arg;
    const struct sim_message *message = seen->message;
    const struct write_key key = {message->conn, seen->request};
    const struct write *write = state->writes.count > 0 ? dfs_map_find(&state->writes, &key) : NULL;
    const struct dfs_m_block_data *data = write != NULL && !seen->altered ? sim_seen_body(run, seen) : NULL;

    (void)when;
    for (size_t at = 0; data != NULL && at < message->bulk_bytes; at += DFS_CHUNK_BYTES) {
        const size_t left = message->bulk_bytes - at;
        const uint64_t hash = dfs_hash64(0, message->bulk + at, left < DFS_CHUNK_BYTES ? left : DFS_CHUNK_BYTES);
        const uint32_t chunk = (uint32_t)((data->offset + at) / DFS_CHUNK_BYTES);

        for (uint32_t i = 0; i < write->keys_count; i++) {
            if (once_note(state, write->keys[i], dfs_chunk_tag_number(write->attempt, chunk), hash))
                continue;
            sim_run_violation(run, "tags", message->from,
                              "authenticated chunk %u of a block (write attempt %u) with a one-time key that was "
                              "already used for different data",
                              chunk, write->attempt);
            return;
        }
    }
}

static const struct sim_message_hook messages[] = {
    {.number = DFS_MSG_PUT_PLAN, .when = SIM_SENT | SIM_BLIND, .seen = on_placed},
    {.number = DFS_MSG_PUT_PLACED, .when = SIM_SENT | SIM_BLIND, .seen = on_placed},
    {.number = DFS_MSG_BLOCK_WRITE, .when = SIM_SENT | SIM_BLIND, .seen = on_write},
    {.number = DFS_MSG_BLOCK_DATA, .when = SIM_SENT | SIM_BLIND, .seen = on_data},
};

const struct sim_checker sim_checker_tags = {
    .name = "tags",
    .state_bytes = sizeof(struct state),
    .hooks = {.init = init, .close = close_state, .messages = messages, .messages_count = 4}};
