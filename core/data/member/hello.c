#include "core/data/member/hello.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/env/trouble.h"
#include "core/wire/previous.h"

/* Metadata hears of new keys at about the same time as the client. */
#define KEYS_WAIT_NS (2 * DFS_SECONDS)

static void answer(struct data_peer *peer, uint32_t request, enum dfs_status status)
{
    struct data_server *server = peer->peers->server;

    DFS_ASSERT(peer->kind == DATA_PEER_IN);
    peer->hello = status;
    if (status != DFS_OK) {
        char from[DFS_HOST_TEXT_BYTES];
        const struct dfs_trace trace = {.kind = DFS_TRACE_TOKEN_REFUSED,
                                        .status = status,
                                        .node = peer->link.peer.node,
                                        .text3 = dfs_addr_text(&peer->to.addr, from)};

        server->counters.tokens_refused++;
        dfs_trace_put(&server->env, &trace);
    } else {
        data_timeout_set(server, &peer->timer, server->config.request_timeout_ns);
    }
    if (status == DFS_OK)
        dfs_previous_welcome_at_data(&peer->link, request, peer->version);
    else
        dfs_link_send_status(&peer->link, request, status, NULL);
}

static bool is_cluster_node(const struct dfs_peer *who)
{
    return who->kind == DFS_PEER_NODE && (who->role == DFS_ROLE_DATA || who->role == DFS_ROLE_META);
}

enum dfs_status data_hello_status(const struct data_keys *keys, const struct data_peer *peer)
{
    if (peer->hello == DFS_OK && peer->key[0] != '\0' && !dfs_verifier_has_key(keys->verifier, peer->key))
        return DFS_TOKEN_REVOKED;
    return peer->hello;
}

static enum dfs_status check(struct data_hello *hello, struct data_peer *peer, const char *token, uint32_t count,
                             bool *ret_unknown_key)
{
    struct dfs_claims claims;

    *ret_unknown_key = false;
    if (count == 0)
        return DFS_TOKEN_MISSING;
    if (peer->link.peer.kind == DFS_PEER_NONE)
        return DFS_TOKEN_NOT_YOURS; /* without a certificate no token can be bound to it */
    if (!dfs_verifier_has_keys(hello->keys->verifier)) {
        *ret_unknown_key = true;
        return DFS_UNAVAILABLE; /* not joined yet, so there are no keys */
    }
    const enum dfs_status status =
        data_token_check(hello->keys, token, count, peer->link.peer.fingerprint, &claims, ret_unknown_key);

    if (status == DFS_OK)
        memcpy(peer->key, claims.key, sizeof peer->key);
    if (status == DFS_OK)
        data_user_join(&hello->peers->sending, &peer->share, claims.subject);
    return status;
}

/* `last`: the wait is over, and the token is judged by the keys that are here. */
static void retry(struct data_hello *hello, struct data_peer *peer, bool last)
{
    struct data_server *server = hello->peers->server;
    bool unknown_key;
    const enum dfs_status status = check(hello, peer, peer->token, peer->token_count, &unknown_key);

    DFS_ASSERT(peer->hello_late != NULL && peer->token != NULL);
    if (unknown_key && !last)
        return;
    peer->hello_late = NULL;
    dfs_free(peer->token);
    peer->token = NULL;
    data_timeout_set(server, &peer->timer, server->config.connect_timeout_ns);
    answer(peer, peer->hello_request, status);
    dfs_link_unpause(&peer->link);
}

static void on_late(struct data_peer *peer)
{
    retry(peer->owner, peer, true);
}

void data_hello_keys_came(struct data_hello *hello)
{
    dfs_list_each(at, &hello->peers->all[DATA_PEER_IN])
    {
        struct data_peer *peer = dfs_container_of(at, struct data_peer, at);

        if (peer->hello_late != NULL)
            retry(hello, peer, false);
    }
}

/* The key may be so new that metadata's KEYS_UPDATE is still on its way: wait a little, and read nothing meanwhile. */
static void wait_for_keys(struct data_hello *hello, struct data_peer *peer, uint32_t request,
                          const struct dfs_text *token)
{
    DFS_ASSERT(peer->kind == DATA_PEER_IN);
    peer->hello_late = on_late;
    peer->owner = hello;
    peer->hello_request = request;
    dfs_free(peer->token);
    peer->token = dfs_alloc(token->count);
    memcpy(peer->token, token->at, token->count);
    peer->token_count = token->count;
    dfs_link_pause(&peer->link);
    data_timeout_set(hello->peers->server, &peer->timer, KEYS_WAIT_NS);
}

static void on_hello(struct data_hello *hello, struct data_peer *peer, uint32_t request, const struct dfs_text *token)
{
    enum dfs_status status;
    bool unknown_key;

    if (is_cluster_node(&peer->link.peer)) {
        answer(peer, request, DFS_OK);
        return;
    }
    status = check(hello, peer, token->at, token->count, &unknown_key);
    if (unknown_key)
        wait_for_keys(hello, peer, request, token);
    else
        answer(peer, request, status);
}

void data_on_hello(struct data_hello *hello, struct data_peer *peer, const struct dfs_incoming *in)
{
    const struct dfs_m_hello *message = in->body;
    const uint16_t version = dfs_previous_version_at_data(message, hello->peers->server->config.protocol_cap);

    if (version == 0) {
        dfs_link_send_status(&peer->link, in->request, DFS_BAD_REQUEST, dfs_version_remedy(message->most));
        data_peer_close(peer, DFS_BAD_REQUEST);
        return;
    }
    peer->version = version;
    on_hello(hello, peer, in->request, &message->token);
}
