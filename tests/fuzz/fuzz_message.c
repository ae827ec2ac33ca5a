/*
 * Decodes any bytes as a frame header, as the body of every message, and as a datagram. Decoded messages must encode to
 * the same bytes. Messages that can grow may be shorter or longer, as from older or newer peers; then the encoded
 * message must mean the same.
 */
#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/wire/link.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count);

/* Decodes the bytes and encodes them again into *ret_again, which the caller frees. NULL: they cannot be decoded.
 * Returns the number of bytes. */
static size_t recode(const struct dfs_layout *layout, const uint8_t *bytes, size_t count, uint8_t **ret_again)
{
    const size_t room = count + layout->fixed + 1;
    union dfs_any_message value;
    struct dfs_arena arena;
    struct dfs_rd r = dfs_rd_make(bytes, count);

    size_t written = 0;

    *ret_again = NULL;
    dfs_arena_init(&arena, DFS_DECODE_BYTES_MAX);
    if (dfs_decode(layout, &r, &arena, &value) == DFS_OK) {
        *ret_again = dfs_alloc(room);
        struct dfs_wr w = dfs_wr_make(*ret_again, room);

        dfs_encode(layout, &value, &w);
        DFS_ASSERT(!w.bad);
        written = dfs_wr_count(&w);
    }
    dfs_arena_close(&arena);
    return written;
}

static void body(const struct dfs_layout *layout, const uint8_t *bytes, size_t count)
{
    uint8_t *first;
    uint8_t *second = NULL;
    const size_t first_count = recode(layout, bytes, count, &first);

    if (first == NULL)
        return;
    if (!layout->open) {
        DFS_ASSERT(first_count == count && memcmp(first, bytes, count) == 0);
    } else {
        const size_t second_count = recode(layout, first, first_count, &second);

        DFS_ASSERT(second != NULL && second_count == first_count && memcmp(second, first, first_count) == 0);
    }
    dfs_free(second);
    dfs_free(first);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    union dfs_any_message value;
    struct dfs_frame frame;
    uint32_t number = 0;

    if (count < DFS_FRAME_HEADER_BYTES)
        return 0;
    if (dfs_datagram_decode(bytes, count, &number, &value) == DFS_OK)
        DFS_ASSERT(number == DFS_MSG_HEARTBEAT || number == DFS_MSG_HEARTBEAT_ACK || number == DFS_MSG_STANDBY_PROBE);
    (void)dfs_frame_decode(bytes, &frame);
    /* The second byte selects the message, whatever the header says. */
    const struct dfs_layout *layout = dfs_message_layout(bytes[1] % (DFS_MSG_NUMBER_MAX + 1u));

    if (layout != NULL)
        body(layout, bytes + DFS_FRAME_HEADER_BYTES, count - DFS_FRAME_HEADER_BYTES);
    return 0;
}
