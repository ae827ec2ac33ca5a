#include "apps/s3/exchange.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/s3/format/date.h"
#include "core/s3/format/text.h"
#include "net_real/real.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>

/* Of a body that nobody wants, this much is read to keep the connection usable. */
#define DISCARD_BYTES_MAX (UINT64_C(8) << 20)

/* The buffer between the machine and the socket, for a response that is not sent in one write. */
#define BLOCK_BYTES (UINT64_C(256) << 10)

#define LOGGED_PATH_BYTES 512

#define CONTINUE "HTTP/1.1 100 Continue\r\n\r\n"

static struct dfs_s3_view view_of(const struct connection *connection)
{
    struct dfs_s3_view view;

    dfs_s3_view(connection->server->s3, connection->request.exchange, &view);
    return view;
}

/* Invalidates the pointers of all views. */
static void command(const struct connection *connection, enum dfs_s3_command code, const void *argument)
{
    dfs_real_command(connection->server->real, connection->request.exchange, code, argument);
}

/* The response ----------------------------------------------------------------------------------------------------- */

static bool has_body(const struct connection *connection, const struct dfs_s3_view *view)
{
    return strcmp(connection->request.method, MHD_HTTP_METHOD_HEAD) != 0 && view->status != MHD_HTTP_NOT_MODIFIED &&
           view->status != MHD_HTTP_NO_CONTENT;
}

static void take(struct connection *connection, size_t count)
{
    connection->request.sent_bytes += count;
    if (count > 0)
        command(connection, DFS_S3_SENT, &(struct dfs_s3_bytes){.count = count});
}

static ssize_t read_body(void *ctx, uint64_t position, char *block, size_t room)
{
    struct connection *connection = ctx;
    struct dfs_s3_view view = view_of(connection);
    size_t filled = 0;

    (void)position;
    connection->request.sent_at = dfs_real_mono();
    connection->server->quiet_rounds = 0;
    if (connection->phase == PHASE_DROPPED)
        return MHD_CONTENT_READER_END_WITH_ERROR;
    for (; filled < room && view.count > 0 && !view.is_broken; view = view_of(connection)) {
        const size_t count = dfs_min(view.count, room - filled);

        memcpy(block + filled, view.bytes, count);
        filled += count;
        take(connection, count);
    }
    if (view.is_complete && view.count == 0)
        connection_limit_response(connection, false);
    if (filled > 0)
        return (ssize_t)filled;
    if (view.is_broken || (view.is_complete && view.length != DFS_SIZE_UNKNOWN))
        return MHD_CONTENT_READER_END_WITH_ERROR;
    if (view.is_complete)
        return MHD_CONTENT_READER_END_OF_STREAM;
    connection_suspend(connection);
    return 0;
}

/* Whether the view has all of the body. libmicrohttpd then sends it in one write with the header. */
static bool is_whole(const struct dfs_s3_view *view)
{
    return view->is_complete && view->count == view->length && view->count <= BLOCK_BYTES;
}

static struct MHD_Response *new_response(struct connection *connection, const struct dfs_s3_view *view)
{
    const bool has_length = view->length != DFS_SIZE_UNKNOWN;
    const union {
        const void *lent;
        void *any;
    } bytes = {.lent = view->bytes};

    /* The callback is not called. With an unknown length, libmicrohttpd 0.9.75 would send a last chunk. */
    if (!has_body(connection, view))
        return MHD_create_response_from_callback(has_length ? view->length : 0, 1, read_body, connection, NULL);
    if (is_whole(view))
        return MHD_create_response_from_buffer(view->count, bytes.any, MHD_RESPMEM_MUST_COPY);
    /* Chunks go through the connection's own memory. */
    return MHD_create_response_from_callback(has_length ? view->length : MHD_SIZE_UNKNOWN,
                                             has_length ? dfs_max(1, dfs_min(view->length, BLOCK_BYTES)) : BLOCK_BYTES,
                                             read_body, connection, NULL);
}

static bool add_fields(const struct connection *connection, const struct dfs_s3_view *view,
                       struct MHD_Response *response)
{
    const struct server *server = connection->server;

    for (size_t i = 0; i < view->fields_count; i++) {
        const struct dfs_s3_field *field = &view->fields[i];

        /* libmicrohttpd refuses an empty value. */
        if (MHD_add_response_header(response, field->name, field->value[0] != '\0' ? field->value : " ") == MHD_NO) {
            dfs_log(DFS_LOG_WARNING, "response", "request %s: cannot send the header %s", view->request_id,
                    dfs_quote_text(field->name).text);
            return false;
        }
    }
    /* At the limit, this gives waiting clients a turn. */
    if (connection->request.is_ambiguous || server->is_draining || server->count == SERVER_CONNECTIONS_MAX)
        return MHD_add_response_header(response, MHD_HTTP_HEADER_CONNECTION, "close") == MHD_YES;
    return true;
}

static enum MHD_Result respond(struct connection *connection, const struct dfs_s3_view *view)
{
    struct MHD_Response *response = new_response(connection, view);

    if (response == NULL)
        return MHD_NO;
    connection_enter(connection, PHASE_RESPONSE);
    connection->request.sent_at = dfs_real_mono();
    const enum MHD_Result result =
        add_fields(connection, view, response) ? MHD_queue_response(connection->http, view->status, response) : MHD_NO;

    MHD_destroy_response(response);
    if (!has_body(connection, view) || is_whole(view)) {
        connection_limit_response(connection, view->account[0] == '\0');
        take(connection, has_body(connection, view) ? view->count : 0);
    }
    return result;
}

void exchange_interrupt(struct connection *connection)
{
    const struct dfs_s3_view view = view_of(connection);
    const size_t count = has_body(connection, &view) ? view.count : 0;
    struct s3_text text = {0};
    char date[S3_DATE_BYTES];

    DFS_ASSERT(view.status != 0);
    if (has_body(connection, &view) && !is_whole(&view)) {
        connection_drop(connection);
        return;
    }
    s3_date_print_http(dfs_real_wall() / DFS_SECONDS, date);
    s3_text_format(&text, "HTTP/1.1 %u %s\r\nDate: %s\r\nConnection: close\r\nContent-Length: %zu\r\n", view.status,
                   MHD_get_reason_phrase_for(view.status), date, count);
    for (size_t i = 0; i < view.fields_count; i++)
        s3_text_format(&text, "%s: %s\r\n", view.fields[i].name, view.fields[i].value);
    s3_text_add(&text, "\r\n");
    if (count > 0)
        s3_text_add_bytes(&text, view.bytes, count);
    (void)connection_send(connection, text.at, text.count);
    (void)shutdown(connection->fd, SHUT_WR);
    s3_text_close(&text);
    take(connection, count);
    exchange_end(connection, true);
    connection_enter(connection, PHASE_LINGER);
}

/* The request ------------------------------------------------------------------------------------------------------ */

void exchange_begin(struct connection *connection, const char *target)
{
    const size_t bytes = strlen(target) + 1;

    DFS_ASSERT(connection->request.target == NULL);
    connection->request = (struct request){.target = memcpy(dfs_alloc(bytes), target, bytes), .began = dfs_real_mono()};
    connection_enter(connection, PHASE_HEAD);
}

struct header {
    struct request *request;
    struct dfs_s3_field fields[S3_FIELDS_MAX + 1]; /* one more than the machine accepts */
    size_t count;
    size_t lengths; /* fields that say where the body ends */
    bool has_body;
};

static enum MHD_Result add_field(void *ctx, enum MHD_ValueKind kind, const char *name, const char *value)
{
    struct header *header = ctx;
    struct request *request = header->request;
    const bool is_coding = strcasecmp(name, MHD_HTTP_HEADER_TRANSFER_ENCODING) == 0;
    const bool is_length = strcasecmp(name, MHD_HTTP_HEADER_CONTENT_LENGTH) == 0;

    (void)kind;
    if (value == NULL)
        value = "";
    if (header->count <= S3_FIELDS_MAX)
        header->fields[header->count++] = (struct dfs_s3_field){name, value};
    request->is_chunked = request->is_chunked || is_coding;
    header->lengths += is_coding || is_length;
    header->has_body = header->has_body || is_coding || (is_length && value[strspn(value, "0 \t")] != '\0');
    if (header->lengths > 1 || (is_coding && strcasecmp(value, "chunked") != 0) || !s3_field_name_is_valid(name))
        request->is_ambiguous = true;
    if (strcasecmp(name, MHD_HTTP_HEADER_EXPECT) == 0 && strcasecmp(value, "100-continue") == 0)
        request->expects_continue = true;
    if (strcasecmp(name, MHD_HTTP_HEADER_HOST) == 0)
        dfs_quote_into(request->host, sizeof request->host, value, strcspn(value, " "));
    return MHD_YES;
}

/* From version 1.0 on, libmicrohttpd sends no 100 Continue for an empty body. HTTP allows that, but older versions of
 * botocore then misread the next response on the connection. The library that is loaded counts, not the header. */
static bool library_omits_continue(void)
{
    return strtoul(MHD_get_version(), NULL, 10) >= 1;
}

static void pass_head(struct connection *connection, const char *method, const char *version)
{
    struct server *server = connection->server;
    struct request *request = &connection->request;
    struct header header = {.request = request};

    (void)MHD_get_connection_values(connection->http, MHD_HEADER_KIND, add_field, &header);
    request->lacks_continue = request->expects_continue && !header.has_body &&
                              strcmp(version, MHD_HTTP_VERSION_1_0) != 0 && library_omits_continue();
    dfs_quote_into(request->method, sizeof request->method, method, strlen(method));
    /* server_changed finds the connection by the remainder. */
    request->exchange = ++server->exchanges * SERVER_CONNECTIONS_MAX + (uint64_t)(connection - server->connections);
    connection_enter(connection, PHASE_ADMISSION);
    command(connection, DFS_S3_REQUEST, &(struct dfs_s3_head){method, request->target, header.fields, header.count});
}

/* libmicrohttpd sends 100 Continue when this returns without a response and without suspending. A response from here
 * closes the connection, so it is only for a client that has not sent its body.
 *
 * The chunks of a refused request are never read, because libmicrohttpd 0.9.75 cannot get past an endless header. */
static enum MHD_Result admit(struct connection *connection)
{
    const struct request *request = &connection->request;

    if (request->expects_continue || request->is_chunked) {
        const struct dfs_s3_view view = view_of(connection);

        if (view.status != 0 && request->expects_continue)
            return respond(connection, &view);
        if (view.status != 0 || view.room == 0) {
            connection_suspend(connection);
            if (view.status != 0)
                exchange_interrupt(connection);
            return MHD_YES;
        }
    }
    if (request->lacks_continue && !connection_send(connection, CONTINUE, strlen(CONTINUE)))
        return MHD_NO;
    connection_enter(connection, PHASE_BODY);
    return MHD_YES;
}

static void pass_body(struct connection *connection, const char *bytes, size_t *count)
{
    while (*count > 0) {
        const struct dfs_s3_view view = view_of(connection);
        const struct dfs_s3_bytes piece = {bytes, dfs_min(*count, view.room)};

        if (view.status != 0) {
            connection_enter(connection, PHASE_DISCARD);
            return;
        }
        if (piece.count == 0) {
            connection_suspend(connection);
            return;
        }
        command(connection, DFS_S3_BODY, &piece);
        connection->request.received_bytes += piece.count;
        bytes += piece.count;
        *count -= piece.count;
    }
}

static void receive(struct connection *connection, const char *bytes, size_t *count)
{
    if (connection->phase == PHASE_BODY)
        pass_body(connection, bytes, count);
    if (connection->phase == PHASE_BODY)
        return;
    connection->request.discarded_bytes += *count;
    *count = 0;
    if (connection->phase == PHASE_DISCARD && connection->request.discarded_bytes > DISCARD_BYTES_MAX)
        exchange_interrupt(connection);
}

static enum MHD_Result await_status(struct connection *connection)
{
    if (connection->phase != PHASE_STATUS) {
        connection_enter(connection, PHASE_STATUS);
        if (connection->request.discarded_bytes == 0)
            command(connection, DFS_S3_BODY_END, NULL);
    }
    const struct dfs_s3_view view = view_of(connection);

    if (view.is_broken)
        return MHD_NO;
    if (view.status != 0)
        return respond(connection, &view);
    connection_suspend(connection);
    return MHD_YES;
}

enum MHD_Result exchange_handle(struct connection *connection, const char *method, const char *version,
                                const char *bytes, size_t *count)
{
    if (connection->phase == PHASE_DROPPED || connection->phase == PHASE_RESPONSE)
        return MHD_NO;
    if (connection->phase == PHASE_HEAD)
        pass_head(connection, method, version);
    if (connection->phase == PHASE_ADMISSION)
        return admit(connection);
    if (*count > 0) {
        receive(connection, bytes, count);
        return MHD_YES;
    }
    return connection->phase == PHASE_LINGER ? MHD_NO : await_status(connection);
}

void exchange_review(struct connection *connection)
{
    const struct dfs_s3_view view = view_of(connection);
    const enum phase phase = connection->phase;

    if (view.is_broken) {
        connection_drop(connection);
        return;
    }
    if (phase == PHASE_BODY && view.status != 0)
        connection_enter(connection, PHASE_DISCARD);
    if (phase == PHASE_RESPONSE ? view.count > 0 || view.is_complete
                                : view.status != 0 || (phase != PHASE_STATUS && view.room > 0))
        connection_resume(connection);
}

dfs_time_ns exchange_stalled_at(const struct connection *connection)
{
    if (connection->is_suspended || connection->request.exchange == 0)
        return DFS_NEVER;
    if (connection->phase == PHASE_RESPONSE)
        return dfs_time_add(connection->request.sent_at, DFS_S3_LIMITS.silence_ns);
    /* Anybody can begin a form, whose signature is in its body. */
    return connection->phase == PHASE_BODY && view_of(connection).account[0] == '\0' ? connection->request.began
                                                                                     : DFS_NEVER;
}

/* The end ---------------------------------------------------------------------------------------------------------- */

static const char *or_dash(const char *text)
{
    return text[0] != '\0' ? text : "-";
}

/* Omits the query and the header, which hold signatures. */
static void log_request(const struct connection *connection, bool is_complete)
{
    const struct request *request = &connection->request;
    const struct dfs_s3_view view = view_of(connection);
    char peer[DFS_ADDRESS_TEXT_BYTES];
    char path[LOGGED_PATH_BYTES];

    connection_peer(connection, peer);
    dfs_quote_into(path, sizeof path, request->target, strcspn(request->target, "? "));
    dfs_log(connection->server->request_level, "request",
            "id=%s peer=%s account=%s operation=%s status=%u error=%s complete=%s received=%llu sent=%llu ms=%llu "
            "method=%s host=%s path=%s",
            or_dash(view.request_id), peer, or_dash(view.account), or_dash(view.operation), view.status,
            or_dash(view.error), is_complete ? "yes" : "no", (unsigned long long)request->received_bytes,
            (unsigned long long)request->sent_bytes,
            (unsigned long long)((dfs_real_mono() - request->began) / DFS_MILLISECONDS), request->method,
            or_dash(request->host), path);
}

void exchange_end(struct connection *connection, bool is_complete)
{
    struct request *request = &connection->request;

    if (request->exchange != 0) {
        if (dfs_log_is_on(connection->server->request_level))
            log_request(connection, is_complete);
        command(connection, DFS_S3_CLOSE, NULL);
    }
    dfs_list_remove(&connection->changed_link);
    dfs_free(request->target);
    request->target = NULL;
    request->exchange = 0;
}
