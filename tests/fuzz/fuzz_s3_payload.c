/* Decodes S3 request bodies: a head, an empty line and the body. The result does not depend on how that is split. */
#include "core/base/assert.h"
#include "core/base/minmax.h"
#include "core/s3/format/payload.h"
#include "tests/support/s3_request.h"

#define BYTES_MAX 1000

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count);

static enum s3_code decode(const struct s3_head *head, const uint8_t *body, size_t count, size_t piece,
                           struct s3_text *decoded)
{
    static const struct s3_chain chain = {.key.scope = EXAMPLE_SCOPE, .date = "20130524T000000Z", .previous = "0"};
    static const struct s3_payload_rules rules = {.bytes_max = BYTES_MAX};
    static struct s3_hashes *hashes;
    struct s3_payload payload;

    if (hashes == NULL)
        hashes = s3_hashes_new();
    enum s3_code code = s3_payload_init(&payload, head, hashes, &chain, &rules).code;

    for (size_t done = 0; done < count && code == S3_OK; done += piece)
        code = s3_payload_add(&payload, body + done, dfs_min(piece, count - done), append_to_text, decoded).code;
    DFS_ASSERT(decoded->count == payload.count && payload.count <= dfs_min(payload.length, BYTES_MAX));
    if (code == S3_OK)
        code = s3_payload_end(&payload).code;
    s3_payload_close(&payload);
    return code;
}

static void compare_splits(const struct s3_head *head, const uint8_t *body, size_t count)
{
    struct s3_text whole = {0};
    struct s3_text split = {0};
    const bool is_accepted = decode(head, body, count, count, &whole) == S3_OK;

    DFS_ASSERT(is_accepted == (decode(head, body, count, 1 + count % 7, &split) == S3_OK));
    DFS_ASSERT(!is_accepted || (whole.count == split.count &&
                                memcmp(s3_text_string(&whole), s3_text_string(&split), whole.count) == 0));
    s3_text_close(&whole);
    s3_text_close(&split);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    struct s3_text text = {0};
    struct s3_head head;

    s3_text_add_bytes(&text, bytes, count);
    const char *gap = strstr(text.at, "\n\n");
    const size_t head_bytes = gap != NULL ? (size_t)(gap - text.at) + 2 : count;

    s3_text_cut(&text, gap != NULL ? head_bytes - 2 : count);
    if (head_from_text(text.at, &head).code == S3_OK)
        compare_splits(&head, bytes + head_bytes, count - head_bytes);
    s3_head_close(&head);
    s3_text_close(&text);
    return 0;
}
