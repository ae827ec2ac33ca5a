#include "net_real/net_conn_inside.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/env/trouble.h"
#include "net_real/host.h"
#include "net_real/limits.h"
#include "net_real/net_clear.h"
#include "net_real/os.h"

#include <string.h>
#include <sys/socket.h>

/* The queue --------------------------------------------------------------------------------------------------------- */

static void free_item(struct dfs_net *net, struct dfs_net_item *item)
{
    if (item->bulk == NULL && net->spare_chunk == NULL)
        net->spare_chunk = item;
    else
        dfs_free(item);
}

void dfs_conn_purge(struct dfs_net_conn *conn)
{
    struct dfs_list *link;

    while ((link = dfs_list_pop(&conn->queue)) != NULL) {
        struct dfs_net_item *item = dfs_container_of(link, struct dfs_net_item, link);

        if (item->bulk != NULL) {
            dfs_buf_unref(item->bulk);
            conn->net->real->tick_due = true; /* an operation of the machine may wait for this buffer */
        }
        free_item(conn->net, item);
    }
    conn->control_bytes = 0;
}

static struct dfs_net_item *new_chunk(struct dfs_net *net, dfs_time_ns not_before)
{
    struct dfs_net_item *chunk = net->spare_chunk;

    net->spare_chunk = NULL;
    if (chunk == NULL)
        chunk = dfs_alloc(sizeof *chunk + DFS_REAL_CHUNK_BYTES + 1); /* and a mark */
    dfs_list_init(&chunk->link);
    chunk->not_before = not_before;
    chunk->at = 0;
    chunk->count = 0;
    chunk->bulk = NULL;
    return chunk;
}

/* Returns the chunk at the end of the queue if it has room, otherwise a new one. */
static struct dfs_net_item *open_chunk(struct dfs_net_conn *conn, dfs_time_ns not_before)
{
    struct dfs_net_item *chunk;

    if (!dfs_list_empty(&conn->queue) && not_before == 0) {
        chunk = dfs_container_of(conn->queue.prev, struct dfs_net_item, link);
        if (chunk->bulk == NULL && chunk->count < DFS_REAL_CHUNK_BYTES)
            return chunk;
    }
    chunk = new_chunk(conn->net, not_before);
    dfs_list_push(&conn->queue, &chunk->link);
    return chunk;
}

static void queue_control(struct dfs_net_conn *conn, const uint8_t *bytes, size_t count, dfs_time_ns not_before)
{
    conn->control_bytes += count;
    while (count > 0) {
        struct dfs_net_item *chunk = open_chunk(conn, not_before);
        const size_t room = DFS_REAL_CHUNK_BYTES - chunk->count;
        const size_t part = count < room ? count : room;

        memcpy(chunk->bytes + chunk->count, bytes, part);
        chunk->count += part;
        bytes += part;
        count -= part;
        not_before = 0;
    }
}

static void queue_bulk(struct dfs_net_conn *conn, struct dfs_buf *bulk, size_t offset, size_t count)
{
    struct dfs_net_item *item = dfs_alloc_zero(sizeof *item);

    item->bulk = dfs_buf_ref(bulk);
    item->bulk_offset = offset;
    item->count = count;
    item->is_sealed = bulk->is_sealed;
    item->is_checked = bulk->is_checked;
    dfs_list_push(&conn->queue, &item->link);
}

/* false: a fault drops the frame or cuts the connection. */
static bool judge_frame(struct dfs_net_conn *conn, const void *head, size_t head_bytes, dfs_time_ns *ret_not_before)
{
    const struct dfs_fault_subject subject = {
        .passing = DFS_FAULT_FRAME_OUT,
        .addr = &conn->addr,
        .peer = conn->announced ? &conn->peer : NULL,
        .bytes = head,
        .count = head_bytes,
    };
    dfs_duration_ns delay;

    switch (dfs_fault_judge(&conn->net->real->fault, &subject, &delay)) {
    case DFS_FAULT_PASS:
        return true;
    case DFS_FAULT_DELAY:
        *ret_not_before = dfs_time_add(dfs_os_mono(), delay);
        return true;
    case DFS_FAULT_CUT:
        conn->reset = true;
        dfs_conn_close_later(conn, DFS_UNREACHABLE);
        return false;
    case DFS_FAULT_DROP:
        return false;
    }
    dfs_unreachable("unknown fault injection action");
}

static void close_overflowing(struct dfs_net_conn *conn)
{
    char host[DFS_HOST_TEXT_BYTES];

    dfs_conn_blame(conn, "it has not read the last %zu bytes of messages", conn->control_bytes);
    dfs_real_log(conn->net->real, DFS_REAL_WARNING, "net: closed the connection with %s: %s",
                 dfs_addr_text(&conn->addr, host), conn->why);
    dfs_conn_close_later(conn, DFS_TOO_LARGE);
}

void dfs_net_send(void *ctx, dfs_conn id, const void *head, size_t head_bytes, struct dfs_buf *bulk, size_t bulk_offset,
                  size_t bulk_bytes)
{
    struct dfs_real *real = ctx;
    struct dfs_net_conn *conn = dfs_conn_find(&real->net, id);
    dfs_time_ns not_before = 0;

    if (conn == NULL || conn->close_pending)
        return;
    DFS_ASSERT(bulk == NULL || (bulk_bytes > 0 && bulk_offset + bulk_bytes <= bulk->capacity));
    if (real->fault.filter != NULL && !judge_frame(conn, head, head_bytes, &not_before)) {
        head_bytes = 0;
        bulk_bytes = 0; /* EV_SENT comes all the same, because a dropped frame must not be noticed by its sender */
    }
    if (conn->control_bytes + head_bytes > DFS_SEND_QUEUE_BYTES_MAX) {
        close_overflowing(conn);
        return;
    }
    queue_control(conn, head, head_bytes, not_before);
    if (bulk != NULL)
        queue_bulk(conn, bulk, bulk_offset, bulk_bytes);
    conn->write_due = true;
    dfs_conn_make_due(conn);
}

size_t dfs_net_backlog(void *ctx, dfs_conn id)
{
    const struct dfs_net_conn *conn = dfs_conn_find(&((struct dfs_real *)ctx)->net, id);

    return conn != NULL ? conn->control_bytes : 0;
}

/* Writing ----------------------------------------------------------------------------------------------------------- */

/* Returns the first item that may be sent now. Sets the timer for one that a fault holds back. */
static struct dfs_net_item *next_item(struct dfs_net_conn *conn)
{
    struct dfs_list *link = dfs_list_first(&conn->queue);
    struct dfs_net_item *item = link == NULL ? NULL : dfs_container_of(link, struct dfs_net_item, link);
    dfs_time_ns now;

    if (item == NULL || item->not_before == 0)
        return item;
    now = dfs_os_mono();
    if (item->not_before <= now) {
        item->not_before = 0;
        return item;
    }
    dfs_conn_start_timer(conn, (item->not_before - now + DFS_MILLISECONDS - 1) / DFS_MILLISECONDS);
    return NULL;
}

/* TLS has encrypted the frame's bytes, or the kernel has them, so the machine gets its buffer back. */
static void tell_sent(struct dfs_net_conn *conn, struct dfs_buf *bulk)
{
    struct dfs_event event = {.kind = DFS_EV_SENT, .net = {.conn = conn->id, .user = conn->user, .bulk = bulk}};

    dfs_buf_unref(bulk);
    if (conn->released)
        conn->net->real->tick_due = true;
    else
        dfs_real_deliver(conn->net->real, &event);
}

static void finish_item(struct dfs_net_conn *conn, struct dfs_net_item *item)
{
    struct dfs_buf *bulk = item->bulk;

    dfs_list_remove(&item->link);
    free_item(conn->net, item);
    if (bulk != NULL)
        tell_sent(conn, bulk);
}

static const uint8_t *item_bytes(const struct dfs_net_item *item)
{
    return item->bulk != NULL ? item->bulk->bytes + item->bulk_offset + item->at : item->bytes + item->at;
}

/* Puts the mark of the next bulk behind its head, which ends this chunk. */
static void add_mark(struct dfs_net_conn *conn, struct dfs_net_item *chunk)
{
    struct dfs_list *link = chunk->link.next;
    struct dfs_net_item *next = link == &conn->queue ? NULL : dfs_container_of(link, struct dfs_net_item, link);

    if (next == NULL || next->bulk == NULL || next->count == 0 || next->is_marked)
        return;
    next->is_marked = true;
    if (!dfs_clear_mark(&conn->tls, next->is_sealed, next->is_checked, &chunk->bytes[chunk->count]))
        return;
    chunk->count++;
    conn->control_bytes++;
}

/* Writes some of the bytes, by TLS or outside it. There must be room. false: the stream broke. */
static bool write_some(struct dfs_tls_stream *stream, bool is_clear, const uint8_t *bytes, size_t count,
                       size_t *ret_count)
{
    if (is_clear && count > 0)
        return dfs_clear_write(stream, bytes, count, ret_count) == DFS_TLS_DONE;
    *ret_count = dfs_min(count, dfs_tls_room(stream));
    return *ret_count == 0 || dfs_tls_write(stream, bytes, *ret_count) == DFS_TLS_DONE;
}

static void note_written(struct dfs_net_conn *conn, struct dfs_net_item *item, size_t count)
{
    const bool had_backlog = dfs_conn_has_backlog(conn);

    item->at += count;
    conn->turn_written += count;
    conn->sent += count;
    conn->net->real->stats.sent_bytes += count;
    if (item->bulk == NULL)
        conn->control_bytes -= count;
    if (had_backlog && !dfs_conn_has_backlog(conn))
        dfs_net_resume(conn->net->real, conn->id);
    if (item->at == item->count)
        finish_item(conn, item);
}

static void write_broke(struct dfs_net_conn *conn)
{
    dfs_conn_fail(conn, dfs_conn_status(conn->tls.error));
}

static void write_lent(struct dfs_tls_stream *stream, struct dfs_loan *loan)
{
    while (loan->result == DFS_TLS_DONE && loan->done < loan->count) {
        size_t count = 0;

        if (!write_some(stream, loan->is_clear, loan->bytes + loan->done, loan->count - loan->done, &count)) {
            loan->result = DFS_TLS_BROKEN;
            return;
        }
        loan->done += count;
        if (loan->done == loan->count || dfs_tls_room(stream) == 0)
            loan->result = dfs_tls_flush(stream);
    }
}

static void write_returned(struct dfs_net_conn *conn, const struct dfs_loan *loan)
{
    if (loan->result == DFS_TLS_BROKEN) {
        write_broke(conn);
        return;
    }
    conn->blocked = loan->result == DFS_TLS_AGAIN;
    conn->write_due = !conn->blocked;
    dfs_conn_refresh_turn(conn);
    note_written(conn, dfs_container_of(dfs_list_first(&conn->queue), struct dfs_net_item, link), loan->done);
    /* Input comes first, or a long queue would hold up the peer's replies. */
    if (conn->phase == DFS_CONN_OPEN && !conn->paused)
        dfs_conn_read(conn);
}

/* Encrypts until the output buffer is full, the queue is empty, the share of this turn is used or the connection is
 * lent. false: the stream broke. */
static bool fill_output(struct dfs_net_conn *conn)
{
    struct dfs_net_item *item;

    while ((conn->phase == DFS_CONN_OPEN || conn->phase == DFS_CONN_DRAINING) && !conn->close_pending &&
           conn->turn_written < DFS_REAL_TURN_BYTES && dfs_tls_room(&conn->tls) > 0 &&
           (item = next_item(conn)) != NULL) {
        const bool is_clear = item->bulk != NULL && dfs_clear_takes(&conn->tls, item->is_sealed);
        size_t count;

        if (item->bulk == NULL)
            add_mark(conn, item);
        if (item->bulk != NULL && dfs_conn_may_lend(conn, item->count - item->at)) {
            dfs_conn_lend(conn, &(struct dfs_loan){.work = write_lent,
                                                   .returned = write_returned,
                                                   .bytes = item_bytes(item),
                                                   .count = item->count - item->at,
                                                   .is_clear = is_clear});
            return true;
        }
        if (!write_some(&conn->tls, is_clear, item_bytes(item), item->count - item->at, &count))
            return false;
        note_written(conn, item, count);
    }
    return true;
}

/* All is sent: sends the end to the peer, then waits for the peer's end. */
static void end_output(struct dfs_net_conn *conn)
{
    dfs_tls_finish(&conn->tls);
    switch (dfs_tls_flush(&conn->tls)) {
    case DFS_TLS_DONE:
        break;
    case DFS_TLS_AGAIN:
        conn->blocked = true;
        break;
    case DFS_TLS_ENDED:
    case DFS_TLS_BROKEN:
        dfs_conn_destroy(conn);
        return;
    }
    conn->phase = DFS_CONN_LINGERING;
    if (!conn->blocked)
        (void)shutdown(conn->fd, SHUT_WR);
    dfs_conn_start_timer(conn, conn->blocked ? DFS_REAL_DRAIN_MS : DFS_REAL_LINGER_MS);
}

void dfs_conn_write(struct dfs_net_conn *conn)
{
    conn->write_due = conn->lending.is_open;
    dfs_conn_refresh_turn(conn);
    while (!conn->cut_out && !conn->lending.is_open) {
        enum dfs_tls_result flushed;

        if (!fill_output(conn)) {
            write_broke(conn);
            return;
        }
        if (conn->lending.is_open)
            return;
        flushed = dfs_tls_flush(&conn->tls);
        conn->blocked = flushed == DFS_TLS_AGAIN;
        if (flushed == DFS_TLS_BROKEN) {
            write_broke(conn);
            return;
        }
        if (conn->blocked || conn->close_pending)
            return;
        if (conn->turn_written >= DFS_REAL_TURN_BYTES && !dfs_list_empty(&conn->queue)) {
            conn->write_due = true;
            dfs_conn_wait_for_turn(conn);
            return;
        }
        if (dfs_list_empty(&conn->queue)) {
            if (conn->phase == DFS_CONN_DRAINING)
                end_output(conn);
            return;
        }
        if (next_item(conn) == NULL)
            return; /* a fault holds the next frame back */
    }
}
