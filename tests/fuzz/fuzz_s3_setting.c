/* Decodes the file of a bucket setting, applies it, and checks that it survives another encoding. */
#include "core/base/assert.h"
#include "core/s3/format/head.h"
#include "core/s3/rules/setting.h"

#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count);

/* Returns a digest of its decisions. */
static size_t apply(const struct s3_setting *setting)
{
    const struct s3_lifecycle *lifecycle = &setting->lifecycle;
    const struct s3_cors_rule *rule = s3_cors_find(&setting->cors, "https://a.example", "PUT", "x-amz-acl");
    size_t digest = s3_policy_allows(&setting->policy, S3_MAY_GET, "pub/a");

    DFS_ASSERT(!s3_policy_allows(&setting->policy, S3_NO_ACTION, NULL));
    DFS_ASSERT(rule == NULL || s3_field_value_is_valid(s3_text_string(&rule->exposed)));
    for (const char *prefix = NULL; (prefix = s3_lifecycle_next_prefix(lifecycle, prefix)) != NULL;) {
        const struct s3_candidate candidate = {.key = prefix, .tags = "k=v", .size_bytes = 5};

        DFS_ASSERT(!s3_lifecycle_is_due(lifecycle, &candidate, 1, 1));
        digest = digest * 31 + strlen(prefix) * 2 + s3_lifecycle_is_due(lifecycle, &candidate, 10, 1);
    }
    return digest;
}

static void encode_again(const struct s3_setting *setting)
{
    struct s3_text file = {0};

    s3_setting_encode(setting, &file);
    struct s3_setting *again = s3_setting_decode(&setting->name, &file, 1);

    DFS_ASSERT(again != NULL && strcmp(again->document.at, setting->document.at) == 0);
    DFS_ASSERT(again->inode == setting->inode && apply(again) == apply(setting));
    s3_setting_assign(&again, NULL);
    s3_text_close(&file);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    struct s3_text file = {0};

    s3_text_add_bytes(&file, bytes, count);
    for (struct s3_setting_name name = {.bucket = "box"}; name.kind < S3_SETTING_KINDS; name.kind++) {
        struct s3_setting *setting = s3_setting_decode(&name, &file, 1);

        if (setting != NULL)
            encode_again(setting);
        s3_setting_assign(&setting, NULL);
    }
    s3_text_close(&file);
    return 0;
}
