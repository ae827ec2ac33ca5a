#include "net_real/net_conn_inside.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "net_real/host.h"
#include "net_real/limits.h"
#include "net_real/net_clear.h"

#include <errno.h>
#include <sys/socket.h>

/* Reading ----------------------------------------------------------------------------------------------------------- */

static void tell_received(struct dfs_net_conn *conn)
{
    struct dfs_event event = {.kind = DFS_EV_RECV, .net = {.conn = conn->id, .user = conn->user}};

    dfs_real_deliver(conn->net->real, &event);
}

static void read_ended(struct dfs_net_conn *conn, enum dfs_tls_result result)
{
    if (result == DFS_TLS_ENDED)
        dfs_conn_fail(conn, DFS_OK);
    else
        dfs_conn_fail(conn, dfs_conn_status(conn->tls.error));
}

static bool may_read(const struct dfs_net_conn *conn)
{
    return conn->phase == DFS_CONN_OPEN && !conn->close_pending && conn->sink != NULL && !conn->cut_in;
}

static bool wants_bulk(const struct dfs_net_conn *conn)
{
    return conn->sink->is_bulk != NULL && conn->sink->is_bulk(conn->sink);
}

/* As dfs_tls_read, or as dfs_clear_read for bytes that the peer may send outside TLS. */
static enum dfs_tls_result read_some(struct dfs_tls_stream *stream, bool is_clear, uint8_t *at, size_t room,
                                     size_t *ret_count)
{
    return is_clear ? dfs_clear_read(stream, at, room, ret_count) : dfs_tls_read(stream, at, room, ret_count);
}

static void note_read(struct dfs_net_conn *conn, size_t count)
{
    conn->turn_read += count;
    conn->net->real->stats.received_bytes += count;
    if (conn->sink->got(conn->sink, count))
        tell_received(conn);
}

/* The socket has no more for now. `rest`: what the peer has announced. */
static void await_input(struct dfs_net_conn *conn, size_t rest)
{
    dfs_tls_await(&conn->tls, rest);
    /* TLS may have output of its own, such as a new key that the peer asked for. */
    conn->write_due |= dfs_tls_has_output(&conn->tls);
    if (conn->write_due)
        dfs_conn_make_due(conn);
}

static void read_lent(struct dfs_tls_stream *stream, struct dfs_loan *loan)
{
    while (loan->result == DFS_TLS_DONE && loan->done < loan->count) {
        loan->result =
            read_some(stream, loan->is_clear, loan->room + loan->done, loan->count - loan->done, &loan->partial);
        if (loan->result == DFS_TLS_DONE)
            loan->done += loan->partial;
    }
}

static void read_returned(struct dfs_net_conn *conn, const struct dfs_loan *loan)
{
    if (conn->phase != DFS_CONN_OPEN) /* the machine has closed it */
        return;
    dfs_conn_refresh_turn(conn);
    if (loan->done > 0)
        note_read(conn, loan->done);
    if (loan->result == DFS_TLS_DONE)
        conn->read_due = true; /* TLS may hold the next frame, which no poll would report */
    else if (loan->result == DFS_TLS_AGAIN)
        await_input(conn, loan->count - loan->done - loan->partial);
    else
        read_ended(conn, loan->result);
}

/* Reads from the stream straight into the sink's memory until no bytes or no room are left, or the share of this turn
 * is used. */
void dfs_conn_read(struct dfs_net_conn *conn)
{
    conn->read_due = conn->lending.is_open;
    conn->paused = false;
    if (conn->lending.is_open)
        return;
    conn->peer_ended = false;
    conn->tls.drained = false;
    dfs_conn_refresh_turn(conn);
    while (may_read(conn)) {
        enum dfs_tls_result result;
        uint8_t *at = NULL;
        size_t room;
        size_t count;

        if (conn->turn_read >= DFS_REAL_TURN_BYTES) {
            conn->read_due = true;
            dfs_conn_wait_for_turn(conn);
            return;
        }
        room = dfs_conn_has_backlog(conn) ? 0 : conn->sink->want(conn->sink, &at);
        if (room == 0) {
            conn->paused = true;
            return;
        }
        const bool is_clear = conn->tls.clear != NULL && wants_bulk(conn);

        if (!conn->tls.drained && wants_bulk(conn) && dfs_conn_may_lend(conn, room)) {
            dfs_conn_lend(
                conn,
                &(struct dfs_loan){
                    .work = read_lent, .returned = read_returned, .room = at, .count = room, .is_clear = is_clear});
            return;
        }
        result = read_some(&conn->tls, is_clear, at, room, &count);
        if (result == DFS_TLS_AGAIN) {
            await_input(conn, room - count);
            return;
        }
        if (result != DFS_TLS_DONE) {
            read_ended(conn, result);
            return;
        }
        DFS_ASSERT(count > 0 && count <= room);
        note_read(conn, count);
    }
}

/* Reads and drops input after close(), so that the kernel does not answer with RST. */
void dfs_conn_discard(struct dfs_net_conn *conn)
{
    uint8_t bytes[16384];

    for (;;) {
        const ssize_t got = recv(conn->fd, bytes, sizeof bytes, 0);

        if (got < 0 && errno == EINTR)
            continue;
        if (got < 0 && (errno == EAGAIN || errno == EWOULDBLOCK))
            return;
        conn->discarded += got > 0 ? (size_t)got : 0;
        if (got <= 0 || conn->discarded > DFS_REAL_LINGER_BYTES) {
            dfs_conn_destroy(conn);
            return;
        }
    }
}
