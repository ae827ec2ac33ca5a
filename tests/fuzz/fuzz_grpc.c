/* Takes HTTP/2 frames whole and in pieces. Calls end at once, after further input, or after their connection. */
#include "apps/csi/grpc.h"
#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"

#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count);

static void start(void *ctx, struct grpc_call *call)
{
    struct grpc_call **running = ctx;

    DFS_ASSERT(call->request != NULL && call->request_bytes <= GRPC_MESSAGE_BYTES_MAX && call->code == GRPC_OK);
    call->response = memcpy(dfs_alloc(call->request_bytes + 1), call->request, call->request_bytes);
    call->response_bytes = call->request_bytes;
    if (call->request_bytes % 2 != 0)
        (void)grpc_fail(call, GRPC_NOT_FOUND, "%s %.*s", call->method, (int)call->request_bytes, (char *)call->request);
    if (*running != NULL)
        grpc_finish(*running);
    *running = call->request_bytes % 3 != 0 ? call : NULL;
    if (*running == NULL)
        grpc_finish(call);
}

static void serve(const uint8_t *bytes, size_t count, size_t piece_bytes)
{
    static const uint8_t preface[] = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0";
    struct grpc_call *running = NULL;
    struct grpc_connection *connection = grpc_connection_new(start, &running);
    const uint8_t *output;

    grpc_receive(connection, preface, sizeof preface - 1);
    for (size_t at = 0; at < count && !grpc_has_ended(connection); at += piece_bytes) {
        grpc_receive(connection, bytes + at, dfs_min(piece_bytes, count - at));
        for (size_t ready; (ready = grpc_output(connection, &output)) > 0;)
            grpc_sent(connection, dfs_min(ready, piece_bytes));
    }
    grpc_connection_free(connection);
    if (running != NULL)
        grpc_finish(running);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    serve(bytes, count, count);
    serve(bytes, count, 1 + count % 7);
    return 0;
}
