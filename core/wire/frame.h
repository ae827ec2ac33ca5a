/*
 * frame.h - the sixteen bytes in front of every message:
 *
 *     u32 body_bytes | u32 bulk_bytes | u16 type | u16 zero | u32 request
 *
 * The sender of a request chooses `request`, and every frame of the answer repeats it. The body is the encoded message.
 * Bulk (block bytes, or journal batches) follows it. A datagram has the same header, with bulk_bytes 0.
 */
#ifndef DFS_CORE_WIRE_FRAME_H
#define DFS_CORE_WIRE_FRAME_H

#include "core/base/limits.h"
#include "core/base/status.h"

#include <stddef.h>
#include <stdint.h>

struct dfs_frame {
    uint32_t body_bytes;
    uint32_t bulk_bytes;
    uint16_t type;
    uint32_t request;
};

void dfs_frame_encode(const struct dfs_frame *frame, uint8_t ret_bytes[DFS_FRAME_HEADER_BYTES]);

/* OK; or BAD_REQUEST: there is no such message, bytes that must be zero are not, or the message may not have bulk; or
 * TOO_LARGE: more than DFS_FRAME_BODY_BYTES_MAX or DFS_FRAME_BULK_BYTES_MAX. On an error the caller closes the
 * connection. */
enum dfs_status dfs_frame_decode(const uint8_t bytes[DFS_FRAME_HEADER_BYTES], struct dfs_frame *ret_frame);

#endif
