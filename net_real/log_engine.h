/*
 * log_engine.h - what a host asks of an engine behind core/env/log.h.
 *
 * The host knows engines by this table only. So a program links an engine and its libraries only when it names one.
 */
#ifndef DFS_NET_REAL_LOG_ENGINE_H
#define DFS_NET_REAL_LOG_ENGINE_H

#include "core/env/env.h"
#include "net_real/net_tls.h"

#include <uv.h>

struct dfs_log_start {
    uv_loop_t *loop;
    struct dfs_id cluster;
    const char *servers;         /* "https://h1:2379,https://h2:2379"; http only on loopback */
    const char *learned_servers; /* from `learned` of an earlier process, or NULL */
    struct dfs_tls_pem ca;
    struct dfs_tls_pem certificate;
    struct dfs_tls_pem key;
    dfs_duration_ns lead_timeout_ns; /* how long the engine may be silent follows from it */

    /* All are called on the loop's thread, `after` behind each batch of answers. */
    void (*answer)(void *ctx, const struct dfs_log_done *done);
    void (*complain)(void *ctx, const char *text);
    void (*learned)(void *ctx, const char *servers); /* those in use; "": only configured ones */
    void (*after)(void *ctx);
    void *ctx;
};

struct dfs_log_engine {
    /* Starts the engine's thread, and asks nobody yet. BAD_CONFIG: ret_words says what is wrong. IO: the system refuses
     * a thread. */
    enum dfs_status (*open)(const struct dfs_log_start *start, char ret_words[DFS_WORDS_BYTES_MAX], void **ret_log);

    void (*submit)(void *log, const struct dfs_log_op *op);

    /* Reads certificates and key again. BAD_CONFIG: those in use stay in use. */
    enum dfs_status (*reload)(void *log, char ret_words[DFS_WORDS_BYTES_MAX]);

    /* Drops all operations without an answer. Afterwards the engine touches no buffer of the machine. */
    void (*drop)(void *log);

    /* Ends the thread. The loop has to run once more. */
    void (*close)(void *log);
};

#endif
