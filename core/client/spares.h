/*
 * spares.h - uploads that the metadata server has placed before their files are known.
 *
 * A program that closes one small file after another would wait a round trip for each plan. So each such PUT requests a
 * spare plan for a later one, which sends its block at once and names its file meanwhile (DFS_SPARE_USE). An empty
 * upload sends its commit at once instead. Requests for spares are not retried, and an unused spare is aborted after a
 * second.
 */
#ifndef DFS_CORE_CLIENT_SPARES_H
#define DFS_CORE_CLIENT_SPARES_H

#include "core/client/session.h"

#define CLIENT_SPARES 8

/* The default of `block_min`. A longer upload may have several blocks. */
#define CLIENT_SPARE_BYTES 100000

struct client_spare {
    dfs_time_ns expires_at; /* 0: the slot is free */
    struct dfs_id operation;
    uint8_t durability; /* as requested */
    dfs_conn conn;
    uint32_t request;
    struct dfs_m_put_plan *plan; /* NULL until it has arrived */
};

struct client_spares {
    struct client_session *session;
    struct client_spare slots[CLIENT_SPARES];
    struct client_timer timer;
    dfs_time_ns busy_until; /* a single PUT requests no spare */
};

void dfs_client_spares_init(struct client_spares *spares, struct client_session *session);

/* Frees all spares. With `aborts`, the metadata server is told. */
void dfs_client_spares_clear(struct client_spares *spares, bool aborts);

/* Requests a spare with the session, permissions and settings of the upload `like`, if that is worthwhile. Call it
 * only when the connection is known to accept it: after sending `like`, or after taking a spare. */
void dfs_client_spares_request(struct client_spares *spares, const struct dfs_m_put_open *like);

/* Takes a PUT_PLAN that no request waits for. false: it is not that of a spare. */
bool dfs_client_spares_accept(struct client_spares *spares, const struct dfs_incoming *in);

/* Moves a spare that suits the upload to *ret_spare, which the caller closes. false: there is none. */
bool dfs_client_spares_take(struct client_spares *spares, const struct dfs_m_put_open *wanted,
                            struct client_spare *ret_spare);
void dfs_client_spare_close(struct client_spare *spare);

#endif
