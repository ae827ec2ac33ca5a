/* grpc.h - the server's side of unary gRPC calls on one HTTP/2 connection. It does no I/O, and uses no threads. */
#ifndef DFS_APPS_CSI_GRPC_H
#define DFS_APPS_CSI_GRPC_H

#include "core/base/list.h"

#include <stdint.h>

#define GRPC_MESSAGE_BYTES_MAX (1u << 20)
#define GRPC_ERROR_BYTES 1024

enum grpc_code {
    GRPC_OK = 0,
    GRPC_INVALID_ARGUMENT = 3,
    GRPC_NOT_FOUND = 5,
    GRPC_ALREADY_EXISTS = 6,
    GRPC_PERMISSION_DENIED = 7,
    GRPC_RESOURCE_EXHAUSTED = 8,
    GRPC_FAILED_PRECONDITION = 9,
    GRPC_ABORTED = 10,
    GRPC_OUT_OF_RANGE = 11,
    GRPC_UNIMPLEMENTED = 12,
    GRPC_INTERNAL = 13,
    GRPC_UNAVAILABLE = 14,
    GRPC_DATA_LOSS = 15,
};

/* From grpc_start until grpc_finish, it belongs to the handler, which may pass it to another thread. */
struct grpc_call {
    char method[128]; /* such as /csi.v1.Node/NodeGetInfo */
    uint8_t *request;
    size_t request_bytes;
    /* The result, which starts as an empty message. */
    enum grpc_code code;
    char error[GRPC_ERROR_BYTES];
    uint8_t *response; /* from dfs_alloc */
    size_t response_bytes;
};

/* Sets the result, and returns false. */
bool grpc_fail(struct grpc_call *call, enum grpc_code code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

typedef void (*grpc_start)(void *ctx, struct grpc_call *call);
/* Call it once for each start, in the connection's thread, even if that connection was freed meanwhile. */
void grpc_finish(struct grpc_call *call);

struct grpc_connection *grpc_connection_new(grpc_start start, void *ctx);
void grpc_connection_free(struct grpc_connection *connection);

void grpc_receive(struct grpc_connection *connection, const uint8_t *bytes, size_t count);
/* Returns how many bytes are to be sent. They stay the same until grpc_sent takes some. */
size_t grpc_output(struct grpc_connection *connection, const uint8_t **ret_bytes);
void grpc_sent(struct grpc_connection *connection, size_t count);
bool grpc_has_ended(const struct grpc_connection *connection);

#endif
