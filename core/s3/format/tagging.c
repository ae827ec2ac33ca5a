#include "core/s3/format/tagging.h"

struct s3_error s3_tagging_visit(void *ctx, const char *path, const char *text)
{
    struct s3_tagging *tagging = ctx;
    const bool is_key = strcmp(path, "TagSet/Tag/Key") == 0;

    if (is_key || strcmp(path, "TagSet/Tag/Value") == 0) {
        s3_text_set(is_key ? &tagging->key : &tagging->value, text);
        return S3_FINE;
    }
    if (strcmp(path, "TagSet/Tag") != 0)
        return strcmp(path, "TagSet") == 0 ? S3_FINE : s3_error(S3_MALFORMED_XML, NULL);
    const struct s3_error error =
        s3_tags_add(tagging->tags, tagging->count_max, s3_text_string(&tagging->key), s3_text_string(&tagging->value));

    s3_text_cut(&tagging->key, 0);
    s3_text_cut(&tagging->value, 0);
    return error;
}

void s3_tagging_close(struct s3_tagging *tagging)
{
    s3_text_close(&tagging->key);
    s3_text_close(&tagging->value);
}
