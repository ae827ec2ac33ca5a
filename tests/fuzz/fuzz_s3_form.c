/* Decodes a form whole and in pieces, as the file of a form, and as the policy of one. */
#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/s3/format/form_policy.h"
#include "core/s3/format/signature.h"

#include <string.h>

#define PART "\r\n--edge\r\nContent-Disposition: form-data; name="

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count);

static struct s3_error take(void *ctx, const uint8_t *bytes, size_t count)
{
    s3_text_add_bytes(ctx, bytes, count);
    return S3_FINE;
}

static bool decode(const struct s3_text *input, size_t piece_bytes, struct s3_text *ret_file)
{
    struct s3_form *form;
    struct s3_error error = s3_form_new("multipart/form-data; boundary=\"edge\"", &form);
    const uint8_t *end = (const uint8_t *)input->at + input->count;
    struct s3_signature signature;

    s3_text_set(ret_file, "");
    for (const uint8_t *at = (const uint8_t *)input->at; at < end && error.code == S3_OK;) {
        size_t count = dfs_min(piece_bytes, (size_t)(end - at));
        const size_t most = ret_file->count + s3_form_held_bytes(form) + count;

        error = s3_form_add(form, &at, &count, form->has_file ? take : NULL, ret_file);
        DFS_ASSERT(ret_file->count + s3_form_held_bytes(form) <= most);
    }
    const bool is_valid = error.code == S3_OK && s3_form_end(form).code == S3_OK;

    (void)s3_signature_parse_form(form, &signature);
    if (signature.policy != NULL)
        (void)s3_form_policy_check(form, "box", 1, &(struct s3_form_verdict){0});
    s3_form_free(form);
    return is_valid;
}

static void decode_as_file_and_policy(const struct s3_text *input)
{
    const size_t policy_bytes = dfs_min(input->count, S3_FORM_BYTES_MAX / 2);
    char *policy = dfs_alloc(S3_BASE64_BYTES(policy_bytes));
    struct s3_text body = {0};
    struct s3_text file = {0};

    s3_base64_print((const uint8_t *)input->at, policy_bytes, policy);
    s3_text_format(&body, PART "content-type\r\n\r\na/b, a/c" PART "policy\r\n\r\n%s" PART "file\r\n\r\n", policy);
    s3_text_add_bytes(&body, input->at, input->count);
    s3_text_add(&body, "\r\n--edge--");
    const bool is_valid = decode(&body, 1 + input->count % 23, &file);

    if (memmem(input->at, input->count, "\r\n--edge", strlen("\r\n--edge")) == NULL)
        DFS_ASSERT(is_valid && file.count == input->count && memcmp(file.at, input->at, file.count) == 0);
    s3_text_close(&body);
    s3_text_close(&file);
    dfs_free(policy);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    struct s3_text input = {0};
    struct s3_text whole = {0};
    struct s3_text split = {0};
    struct s3_form *form;

    s3_text_add_bytes(&input, bytes, count);
    const bool is_valid = decode(&input, SIZE_MAX, &whole);
    const bool is_valid_in_pieces = decode(&input, 1 + count % 7, &split);

    DFS_ASSERT(is_valid == is_valid_in_pieces);
    DFS_ASSERT(!is_valid || (whole.count == split.count && memcmp(whole.at, split.at, whole.count) == 0));
    decode_as_file_and_policy(&input);
    (void)s3_form_new(input.at, &form);
    s3_form_free(form);
    s3_text_close(&input);
    s3_text_close(&whole);
    s3_text_close(&split);
    return 0;
}
