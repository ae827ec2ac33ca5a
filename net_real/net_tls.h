/*
 * net_tls.h - TLS 1.3 over a non-blocking socket, and the identity of the peer.
 *
 * A peer is a NODE if its certificate is signed by the cluster's CA and has exactly one name of the form
 *
 *     URI:urn:dfs:CLUSTER-UUID:ROLE:NODE-UUID           ROLE is auth, meta or data
 *
 * in its subjectAltName. With any other certificate, self-signed ones included, it is a CLIENT, known by its fingerprint.
 * Servers ask for a certificate and accept every one, because tokens are bound to it.
 *
 * Sessions are resumed by tickets. A ticket contains the peer's certificate and the result of its check, so a resumed
 * stream has the same identity; only the dates are checked again. Reloading certificates makes a new ticket key, which
 * ends all old tickets.
 *
 * dfs copies no bulk bytes: the kernel gets full records from where TLS made them. The socket is corked meanwhile, so that
 * segments are full although each record is a send() of its own. Small records are collected, and leave with the next
 * full one or with dfs_tls_flush. The rest of a full record that the kernel took in part is kept with them.
 */
#ifndef DFS_NET_REAL_NET_TLS_H
#define DFS_NET_REAL_NET_TLS_H

#include "core/base/list.h"
#include "core/base/map.h"
#include "core/env/env.h"
#include "net_real/clear_bulk.h"

#include <openssl/ssl.h>

struct dfs_tls_pem {
    const char *text;
    const char *path;
};

struct dfs_tls_config {
    enum dfs_role role;
    struct dfs_id cluster; /* zero: not checked */
    struct dfs_id node;
    bool serves; /* accepts streams: needs a certificate of the CA with its role and node */
    enum dfs_clear_bulk clear_bulk;
    struct dfs_tls_pem certificate;
    struct dfs_tls_pem key;
    struct dfs_tls_pem ca;
};

/* OpenSSL makes new streams from these. They have the certificates and the key. */
struct dfs_tls_contexts {
    SSL_CTX *client;
    SSL_CTX *server; /* NULL: the host does not serve */
};

/* TLS of one host. */
struct dfs_tls {
    enum dfs_role role;
    struct dfs_id cluster;
    struct dfs_id node;
    bool serves;
    enum dfs_clear_bulk clear_bulk; /* for new streams */
    BIO_METHOD *wire;
    struct dfs_tls_contexts contexts;
    struct dfs_map sessions;
    struct dfs_list sessions_by_age;
    uint8_t *spare; /* a free output buffer for the next stream that needs one */
};

/* The key of a remembered session. It consists of bytes only, because a map key must have no padding. */
struct dfs_tls_key {
    uint8_t ip[16];
    uint8_t port[2];
    uint8_t role;
    uint8_t node[DFS_ID_BYTES];
};

struct dfs_tls_stream {
    struct dfs_tls *tls;
    SSL *ssl;
    int fd;
    bool server;
    enum dfs_clear_bulk clear_bulk; /* what this side offered */
    bool resumed;
    bool is_lent;          /* another thread uses the stream (net_loan.h), so nothing in `tls` may be touched */
    bool drained;          /* the last recv() took all there was, so the next read waits for a poll */
    bool full;             /* the kernel took less than it was given, so nothing more is sent before a flush */
    bool corked;           /* the kernel may hold back the last part of its bytes */
    bool ended;            /* the end of the TCP stream was seen */
    int error;             /* errno of the socket, 0: none */
    bool stalled;          /* the kernel took a part of what still lies in the caller's memory */
    int awaited;           /* the socket becomes readable when this many bytes have arrived */
    uint64_t records_left; /* until the next key */
    uint8_t *out;          /* encrypted bytes [out_at, out_count) that the kernel gets next; NULL: none */
    size_t out_at;
    size_t out_count;
    struct dfs_clear *clear; /* net_clear.h; NULL: bulk bytes go through TLS like all others */
    uint8_t *in; /* received bytes [in_at, in_count) behind those that were wanted; NULL: TLS reads ahead itself */
    size_t in_at;
    size_t in_count;
    size_t in_ahead;        /* up to so many are read, at most DFS_CLEAR_SMALL_BYTES */
    struct dfs_tls_key key; /* key of a client's session */
    char refused_date[24];  /* of a certificate of the server that the check refused */
};

enum dfs_tls_result {
    DFS_TLS_DONE,
    DFS_TLS_AGAIN, /* wait for the socket: until it is readable for handshake and read, writable for flush */
    DFS_TLS_ENDED, /* the peer ended the stream in order */
    DFS_TLS_BROKEN
};

/* Returns OK, or BAD_CONFIG with the reason in ret_words. */
enum dfs_status dfs_tls_init(struct dfs_tls *tls, const struct dfs_tls_config *config,
                             char ret_words[DFS_WORDS_BYTES_MAX]);

/* Reads certificates and key again, and changes nothing yet. BAD_CONFIG: they are no good, and there is nothing to free. */
enum dfs_status dfs_tls_contexts_read(const struct dfs_tls *tls, const struct dfs_tls_config *config,
                                      struct dfs_tls_contexts *ret_contexts, char ret_words[DFS_WORDS_BYTES_MAX]);
/* From now on new streams use them; the former ones are freed. */
void dfs_tls_use(struct dfs_tls *tls, const struct dfs_tls_contexts *contexts);
void dfs_tls_contexts_free(const struct dfs_tls_contexts *contexts);

/* Call it after the last stream. Does nothing with a zeroed struct. */
void dfs_tls_close(struct dfs_tls *tls);

/* Begins the server's side of a stream. */
void dfs_tls_accept(struct dfs_tls_stream *stream, struct dfs_tls *tls, int fd);

/* Begins the client's side, and resumes an earlier session with the same peer if there was one. */
void dfs_tls_connect(struct dfs_tls_stream *stream, struct dfs_tls *tls, int fd, const struct dfs_addr *to,
                     enum dfs_role role, const struct dfs_id *node);

/* Frees the stream but leaves the descriptor open. Does nothing with a zeroed struct. */
void dfs_tls_stream_close(struct dfs_tls_stream *stream);

enum dfs_tls_result dfs_tls_handshake(struct dfs_tls_stream *stream);

/*
 * After the handshake. On a server: any peer is fine. On a client the server must have proved to be `role` (and `node` unless NULL):
 *
 * DFS_OK             *ret_peer is set
 * DFS_WRONG_CLUSTER  a certificate of another CA or with another cluster's id
 * DFS_UNREACHABLE    another role or node of this cluster, or a certificate out of its dates
 */
enum dfs_status dfs_tls_identify(struct dfs_tls_stream *stream, enum dfs_role role, const struct dfs_id *node,
                                 struct dfs_peer *ret_peer);

/* Says why the handshake failed, or why dfs_tls_identify refused the server that should be `role`: a clause. true: the
 * reason is the server's certificate. */
bool dfs_tls_explain(const struct dfs_tls_stream *stream, enum dfs_role role, char *ret_why, size_t count);

/* Returns why a client's handshake failed: WRONG_CLUSTER, or UNREACHABLE for all other reasons. */
enum dfs_status dfs_tls_failure(const struct dfs_tls_stream *stream);

enum dfs_tls_result dfs_tls_read(struct dfs_tls_stream *stream, uint8_t *bytes, size_t count, size_t *ret_count);

/* Call it after a read that returned AGAIN, when the peer has announced `rest` more bytes. The socket then becomes
 * readable when a good part of them has arrived, not at each segment. */
void dfs_tls_await(struct dfs_tls_stream *stream, size_t rest);

/* Returns how many bytes of plain text can be written before a flush, up to one record. */
size_t dfs_tls_room(const struct dfs_tls_stream *stream);

/* Writes all `count` bytes, from 1 to dfs_tls_room. Returns DONE or BROKEN. */
enum dfs_tls_result dfs_tls_write(struct dfs_tls_stream *stream, const uint8_t *bytes, size_t count);

/* Adds the close-notify to the output. */
void dfs_tls_finish(struct dfs_tls_stream *stream);

/* Gives encrypted bytes to the kernel. DONE: it has taken all. AGAIN: also when it took only a part of what dfs_clear_write gave it. */
enum dfs_tls_result dfs_tls_flush(struct dfs_tls_stream *stream);

static inline bool dfs_tls_has_output(const struct dfs_tls_stream *stream)
{
    return stream->out_at < stream->out_count;
}

#endif
