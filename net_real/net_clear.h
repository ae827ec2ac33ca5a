/*
 * net_clear.h - bulk bytes outside TLS, on the connection that TLS protects.
 *
 * The bulk of a frame can leave out TLS. It then follows the TLS record of its head on the same socket, in parts of up to DFS_CLEAR_PART_BYTES. All else stays in
 * TLS, so both sides know what comes next, and how long it is. Whoever is on the path can read a part, but not change it: each part ends with a tag (Poly1305)
 * under a key of its own. The keys come from the TLS session, one series for each direction, and no key is used twice. Sealed bulk has no tags if its receiver
 * notices changes itself (is_checked of the buffer).
 *
 * Both sides agree in the handshake (ALPN) on what leaves. The client offers what it allows, and the server takes the most of it that it allows too:
 *
 *     dfs-plain     all bulk
 *     dfs-sealed    bulk that is sealed. Only the sender knows which is. So the head of each bulk is followed by one more byte in TLS, the mark
 *
 * A peer that is older, or that allows nothing, gets everything by TLS.
 */
#ifndef DFS_NET_REAL_NET_CLEAR_H
#define DFS_NET_REAL_NET_CLEAR_H

#include "net_real/net_tls.h"

/* Each stream agrees on at most its clear_bulk. The first is for a server's context, the second for a client's stream. */
void dfs_clear_serve(SSL_CTX *ctx);
void dfs_clear_offer(struct dfs_tls_stream *stream);

/* After the handshake: stream->clear is set if both sides let some bulk leave. */
void dfs_clear_begin(struct dfs_tls_stream *stream);
void dfs_clear_end(struct dfs_tls_stream *stream); /* harmless when it was not begun */

/* Whether bulk of this kind is sent by dfs_clear_write, and not by TLS. */
bool dfs_clear_takes(const struct dfs_tls_stream *stream, bool is_sealed);

/* Bulk of this kind is sent next. true: its head ends with a mark, *ret_mark. */
bool dfs_clear_mark(const struct dfs_tls_stream *stream, bool is_sealed, bool is_checked, uint8_t *ret_mark);

/* Whether a part is under way, so that nothing else may be sent. */
bool dfs_clear_is_sending(const struct dfs_tls_stream *stream);

/*
 * Gives the kernel bulk bytes, straight from the caller's memory. A short part is copied instead, and leaves with the next one or with dfs_tls_flush.
 * DONE: *ret_count of them were taken; the caller goes on with the rest, from the same place. Fewer than all: wait until the socket is writable, as dfs_tls_flush
 * then says.
 */
enum dfs_tls_result dfs_clear_write(struct dfs_tls_stream *stream, const uint8_t *bytes, size_t count,
                                    size_t *ret_count);

/*
 * Reads bulk, outside TLS or in it, as the peer sends it. The caller's memory has room for all of the bulk that is still to come: `room` bytes.
 * DONE: *ret_count bytes are there, as the peer has sent them. AGAIN: call it with the same memory when the socket is readable; *ret_count bytes of `room` are
 * there, and may not be used yet. BROKEN: also a part that somebody has changed on the way.
 */
enum dfs_tls_result dfs_clear_read(struct dfs_tls_stream *stream, uint8_t *bytes, size_t room, size_t *ret_count);

#endif
