#include "net_real/learned.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "net_real/host.h"
#include "net_real/net_clear.h"
#include "net_real/net_conn_inside.h"

#include <stdio.h>
#include <string.h>

struct dfs_learned_saver {
    struct dfs_pool_job job;
    struct dfs_real *real;
    struct dfs_learned_store *store;
    struct dfs_learned snapshot; /* belongs to the job while it runs, as does `error` */
    int error;
    int logged_error;
    bool is_running;
    bool is_outdated;
};

static void save(struct dfs_real *real)
{
    struct dfs_learned_saver *saver = real->saver;

    if (saver == NULL || real->config.only_looks)
        return;
    saver->is_outdated = saver->is_running;
    if (saver->is_running)
        return;
    saver->is_running = true;
    saver->snapshot = real->learned;
    dfs_pool_submit(&real->pool, &saver->job, NULL, NULL);
}

static void run_save(struct dfs_pool_job *job)
{
    struct dfs_learned_saver *saver = dfs_container_of(job, struct dfs_learned_saver, job);

    saver->error = saver->store->save(saver->store, &saver->snapshot);
}

static void on_saved(struct dfs_pool_job *job)
{
    struct dfs_learned_saver *saver = dfs_container_of(job, struct dfs_learned_saver, job);

    if (saver->error != 0 && saver->error != saver->logged_error)
        dfs_real_log(saver->real, DFS_REAL_WARNING,
                     "cannot save the cluster's addresses in %.120s: %s; keep the configured addresses up to date",
                     saver->store->name, strerror(saver->error));
    saver->logged_error = saver->error;
    saver->is_running = false;
    if (saver->is_outdated)
        save(saver->real);
}

bool dfs_learned_revokes(const struct dfs_real *real, const struct dfs_peer *peer)
{
    return peer->kind == DFS_PEER_NODE && dfs_cluster_map_revokes(&real->learned.map, &peer->node);
}

static enum dfs_clear_bulk clear_bulk_of(const struct dfs_real *real)
{
    const enum dfs_transport transport = real->learned.map.transport;

    if (!real->config.follows_transport || transport == DFS_TRANSPORT_UNSET)
        return real->config.clear_bulk;
    if (transport == DFS_TRANSPORT_PLAIN)
        return DFS_CLEAR_ALL;
    return transport == DFS_TRANSPORT_SEALED ? DFS_CLEAR_SEALED : DFS_CLEAR_NONE;
}

static bool may_carry_plaintext(const struct dfs_net_conn *conn)
{
    return conn->phase == DFS_CONN_HANDSHAKING ? conn->tls.clear_bulk == DFS_CLEAR_ALL
                                               : dfs_clear_takes(&conn->tls, false);
}

/* Connections can last for months, so those that are no longer allowed cannot be left to end by themselves. */
static void enforce(struct dfs_real *real)
{
    real->net.tls.clear_bulk = clear_bulk_of(real);
    dfs_list_each(link, &real->net.conns)
    {
        struct dfs_net_conn *conn = dfs_container_of(link, struct dfs_net_conn, link);

        if (dfs_learned_revokes(real, &conn->peer) ||
            (real->net.tls.clear_bulk != DFS_CLEAR_ALL && may_carry_plaintext(conn)))
            dfs_conn_close_later(conn, DFS_UNREACHABLE);
    }
}

void dfs_learned_set_map(void *ctx, const struct dfs_cluster_map *map)
{
    struct dfs_real *real = ctx;

    if (dfs_cluster_map_equal(&real->learned.map, map))
        return;
    real->learned.map = *map;
    enforce(real);
    save(real);
}

void dfs_learned_set_journal_servers(void *ctx, const char *servers)
{
    struct dfs_real *real = ctx;

    if (strcmp(real->learned.journal_servers, servers) == 0)
        return;
    (void)snprintf(real->learned.journal_servers, sizeof real->learned.journal_servers, "%s", servers);
    dfs_real_log(real, DFS_REAL_INFO, "journal: now using %s",
                 servers[0] != '\0' ? servers : real->config.journal.servers);
    save(real);
}

const struct dfs_cluster_map *dfs_real_map(const struct dfs_real *real)
{
    return &real->learned.map;
}

void dfs_real_adopt(struct dfs_real *real, const struct dfs_cluster_map *other)
{
    struct dfs_cluster_map map = real->learned.map;

    map.shares_metrics = other->shares_metrics;
    map.revoked_count = other->revoked_count;
    memcpy(map.revoked, other->revoked, sizeof map.revoked);
    dfs_learned_set_map(real, &map);
    (void)uv_async_send(&real->wake); /* the loop closes the connections */
}

void dfs_real_remember(struct dfs_real *real, const struct dfs_learned *stored, struct dfs_learned_store *take_store)
{
    DFS_ASSERT(!real->started && real->saver == NULL);
    real->learned = *stored;
    enforce(real);
    if (take_store == NULL)
        return;
    real->saver = dfs_alloc_zero(sizeof *real->saver);
    real->saver->job = (struct dfs_pool_job){.slow = true, .run = run_save, .done = on_saved};
    real->saver->real = real;
    real->saver->store = take_store;
}

void dfs_learned_close(struct dfs_real *real)
{
    if (real->saver != NULL)
        real->saver->store->free(real->saver->store);
    dfs_free(real->saver);
    real->saver = NULL;
}
