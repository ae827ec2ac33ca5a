/* Parses S3 request heads and their signatures. Nothing is accepted, and no kept field is unsafe to repeat. */
#include "core/base/assert.h"
#include "tests/support/s3_request.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    struct s3_text text = {0};
    struct s3_chain chain;
    struct s3_head head;

    s3_text_add_bytes(&text, bytes, count);
    if (head_from_text(text.at, &head).code == S3_OK) {
        DFS_ASSERT(authenticate(&head, EXAMPLE_TIME_S, "no input was signed with this", &chain) != S3_OK);
        (void)s3_head_adopt_parameters(&head);
    }
    for (size_t i = 0; i < head.fields_count; i++) {
        DFS_ASSERT(s3_field_name_is_valid(head.fields[i].name) && s3_field_value_is_valid(head.fields[i].value));
        DFS_ASSERT(s3_head_field(&head, head.fields[i].name) == head.fields[i].value);
    }
    s3_head_close(&head);
    s3_text_close(&text);
    return 0;
}
