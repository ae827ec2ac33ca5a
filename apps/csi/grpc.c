#include "apps/csi/grpc.h"

#include "core/base/assert.h"
#include "core/base/cursor.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"

#include <nghttp2/nghttp2.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define PREFIX_BYTES 5 /* of a message: whether it is compressed, and its length */
#define STREAMS_MAX 128

struct grpc_connection {
    nghttp2_session *session;
    grpc_start start;
    void *ctx;
    struct dfs_list streams;
    const uint8_t *output;
    size_t output_bytes;
    bool has_failed;
};

struct stream {
    struct grpc_call call;
    struct grpc_connection *connection; /* NULL: the peer has left */
    struct dfs_list link;
    int32_t id;
    enum { RECEIVING, RUNNING, RESPONDING } state;
    uint8_t prefix[PREFIX_BYTES];
    size_t offset; /* in the prefix and the message that is being received or sent */
};

bool grpc_fail(struct grpc_call *call, enum grpc_code code, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(call->error, sizeof call->error, format, arguments);
    va_end(arguments);
    call->code = code;
    return false;
}

static void stream_close(struct stream *stream)
{
    dfs_list_remove(&stream->link);
    stream->connection = NULL;
    if (stream->state == RUNNING)
        return;
    dfs_free(stream->call.request);
    dfs_free(stream->call.response);
    dfs_free(stream);
}

/* Responses -------------------------------------------------------------------------------------------------------- */

/* nghttp2 copies both texts. */
static nghttp2_nv field(const char *name, const char *value)
{
    const union {
        const char *text;
        uint8_t *bytes;
    } texts[] = {{name}, {value}};

    return (nghttp2_nv){texts[0].bytes, texts[1].bytes, strlen(name), strlen(value), NGHTTP2_NV_FLAG_NONE};
}

static ssize_t read_response(nghttp2_session *session, int32_t id, uint8_t *bytes, size_t room, uint32_t *flags,
                             nghttp2_data_source *source, void *connection)
{
    struct stream *stream = source->ptr;
    const size_t end = PREFIX_BYTES + stream->call.response_bytes;
    const size_t count = dfs_min(room, end - stream->offset);
    const nghttp2_nv trailer = field("grpc-status", "0");

    (void)connection;
    for (size_t i = 0, at = stream->offset; i < count; i++, at++)
        bytes[i] = at < PREFIX_BYTES ? stream->prefix[at] : stream->call.response[at - PREFIX_BYTES];
    stream->offset += count;
    if (stream->offset < end)
        return (ssize_t)count;
    *flags |= NGHTTP2_DATA_FLAG_EOF | NGHTTP2_DATA_FLAG_NO_END_STREAM;
    return nghttp2_submit_trailer(session, id, &trailer, 1) == 0 ? (ssize_t)count : NGHTTP2_ERR_CALLBACK_FAILURE;
}

static void percent_encode(const char *text, char ret_encoded[3 * GRPC_ERROR_BYTES])
{
    *ret_encoded = '\0';
    for (; *text != '\0'; text++) {
        if (*text > ' ' && *text <= '~' && *text != '%')
            ret_encoded += sprintf(ret_encoded, "%c", *text);
        else
            ret_encoded += sprintf(ret_encoded, "%%%02X", (unsigned)(uint8_t)*text);
    }
}

void grpc_finish(struct grpc_call *call)
{
    struct stream *stream = dfs_container_of(call, struct stream, call);
    const nghttp2_data_provider body = {.source.ptr = stream, .read_callback = read_response};
    const bool has_body = call->code == GRPC_OK;
    char error[3 * GRPC_ERROR_BYTES];
    char code[12];

    stream->state = RESPONDING;
    if (stream->connection == NULL) {
        stream_close(stream);
        return;
    }
    stream->offset = 0;
    dfs_store_be32(stream->prefix + 1, (uint32_t)call->response_bytes);
    percent_encode(call->error, error);
    (void)snprintf(code, sizeof code, "%d", (int)call->code);
    const nghttp2_nv fields[] = {field(":status", "200"), field("content-type", "application/grpc"),
                                 field("grpc-status", code), field("grpc-message", error)};

    if (nghttp2_submit_response(stream->connection->session, stream->id, fields, has_body ? 2 : 4,
                                has_body ? &body : NULL) != 0)
        stream->connection->has_failed = true;
}

/* Requests --------------------------------------------------------------------------------------------------------- */

/* NULL: there is no such stream, or its request has ended. */
static struct stream *receiving(nghttp2_session *session, int32_t id)
{
    struct stream *stream = nghttp2_session_get_stream_user_data(session, id);

    return stream != NULL && stream->state == RECEIVING ? stream : NULL;
}

static void refuse(struct stream *stream, enum grpc_code code, const char *error)
{
    (void)grpc_fail(&stream->call, code, "%s", error);
    grpc_finish(&stream->call);
}

static int on_begin(nghttp2_session *session, const nghttp2_frame *frame, void *connection)
{
    if (frame->hd.type != NGHTTP2_HEADERS || frame->headers.cat != NGHTTP2_HCAT_REQUEST)
        return 0;
    struct stream *stream = dfs_alloc_zero(sizeof *stream);

    stream->connection = connection;
    stream->id = frame->hd.stream_id;
    dfs_list_push(&stream->connection->streams, &stream->link);
    return nghttp2_session_set_stream_user_data(session, stream->id, stream);
}

static int on_field(nghttp2_session *session, const nghttp2_frame *frame, const uint8_t *name, size_t name_bytes,
                    const uint8_t *value, size_t value_bytes, uint8_t flags, void *connection)
{
    struct stream *stream = receiving(session, frame->hd.stream_id);

    (void)flags, (void)connection;
    if (stream != NULL && name_bytes == strlen(":path") && memcmp(name, ":path", name_bytes) == 0)
        (void)snprintf(stream->call.method, sizeof stream->call.method, "%.*s", (int)value_bytes, (const char *)value);
    return 0;
}

static int on_data(nghttp2_session *session, uint8_t flags, int32_t id, const uint8_t *bytes, size_t count,
                   void *connection)
{
    struct stream *stream = receiving(session, id);

    (void)flags, (void)connection;
    for (; stream != NULL && stream->offset < PREFIX_BYTES && count > 0; count--)
        stream->prefix[stream->offset++] = *bytes++;
    if (stream == NULL || stream->offset < PREFIX_BYTES)
        return 0;
    struct grpc_call *call = &stream->call;

    call->request_bytes = dfs_load_be32(stream->prefix + 1);
    if (stream->prefix[0] != 0) {
        refuse(stream, GRPC_UNIMPLEMENTED, "compression is not supported");
    } else if (call->request_bytes > GRPC_MESSAGE_BYTES_MAX) {
        refuse(stream, GRPC_RESOURCE_EXHAUSTED, "the request exceeds 1 MiB");
    } else if (stream->offset + count > PREFIX_BYTES + call->request_bytes) {
        refuse(stream, GRPC_UNIMPLEMENTED, "a call takes only one message");
    } else {
        call->request = call->request != NULL ? call->request : dfs_alloc(call->request_bytes + 1);
        memcpy(call->request + (stream->offset - PREFIX_BYTES), bytes, count);
        stream->offset += count;
    }
    return 0;
}

static int on_frame(nghttp2_session *session, const nghttp2_frame *frame, void *ctx)
{
    const struct grpc_connection *connection = ctx;
    struct stream *stream = receiving(session, frame->hd.stream_id);

    if (stream == NULL || (frame->hd.type != NGHTTP2_DATA && frame->hd.type != NGHTTP2_HEADERS) ||
        (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) == 0)
        return 0;
    if (stream->offset < PREFIX_BYTES + stream->call.request_bytes) {
        refuse(stream, GRPC_INTERNAL, "the request's message is incomplete");
    } else {
        stream->state = RUNNING;
        connection->start(connection->ctx, &stream->call);
    }
    return 0;
}

static int on_close(nghttp2_session *session, int32_t id, uint32_t error, void *connection)
{
    struct stream *stream = nghttp2_session_get_stream_user_data(session, id);

    (void)error, (void)connection;
    (void)nghttp2_session_set_stream_user_data(session, id, NULL);
    if (stream != NULL)
        stream_close(stream);
    return 0;
}

/* Connections ------------------------------------------------------------------------------------------------------ */

struct grpc_connection *grpc_connection_new(grpc_start start, void *ctx)
{
    const nghttp2_settings_entry limit = {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, STREAMS_MAX};
    struct grpc_connection *connection = dfs_alloc(sizeof *connection);
    nghttp2_session_callbacks *callbacks = NULL;
    nghttp2_option *option = NULL;
    bool has_memory = nghttp2_session_callbacks_new(&callbacks) == 0 && nghttp2_option_new(&option) == 0;

    DFS_ASSERT(has_memory);
    *connection = (struct grpc_connection){.start = start, .ctx = ctx};
    dfs_list_init(&connection->streams);
    nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, on_begin);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_field);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_close);
    nghttp2_option_set_no_http_messaging(option, 1); /* some clients send the socket's path as :authority */
    has_memory = nghttp2_session_server_new2(&connection->session, callbacks, connection, option) == 0 &&
                 nghttp2_submit_settings(connection->session, NGHTTP2_FLAG_NONE, &limit, 1) == 0;
    DFS_ASSERT(has_memory);
    nghttp2_session_callbacks_del(callbacks);
    nghttp2_option_del(option);
    return connection;
}

void grpc_connection_free(struct grpc_connection *connection)
{
    nghttp2_session_del(connection->session);
    dfs_list_each(at, &connection->streams)
    {
        stream_close(dfs_container_of(at, struct stream, link));
    }
    dfs_free(connection);
}

void grpc_receive(struct grpc_connection *connection, const uint8_t *bytes, size_t count)
{
    if (!connection->has_failed && nghttp2_session_mem_recv(connection->session, bytes, count) < 0)
        connection->has_failed = true;
}

size_t grpc_output(struct grpc_connection *connection, const uint8_t **ret_bytes)
{
    if (connection->output_bytes == 0 && !connection->has_failed) {
        const ssize_t count = nghttp2_session_mem_send(connection->session, &connection->output);

        connection->has_failed = count < 0;
        connection->output_bytes = count > 0 ? (size_t)count : 0;
    }
    *ret_bytes = connection->output;
    return connection->output_bytes;
}

void grpc_sent(struct grpc_connection *connection, size_t count)
{
    DFS_ASSERT(count <= connection->output_bytes);
    connection->output += count;
    connection->output_bytes -= count;
}

bool grpc_has_ended(const struct grpc_connection *connection)
{
    return connection->has_failed ||
           (connection->output_bytes == 0 && !nghttp2_session_want_read(connection->session) &&
            !nghttp2_session_want_write(connection->session));
}
