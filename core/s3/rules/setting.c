#include "core/s3/rules/setting.h"

#include "core/auth/accounts.h"
#include "core/base/mem.h"
#include "core/s3/format/tagging.h"

#include <string.h>

#define BUCKET_TAGS_MAX 50

static const struct {
    const char *word;
    unsigned kib_max;
} kinds[S3_SETTING_KINDS] = {
    {"cors", 64}, {"lifecycle", 1024}, {"policy", 20}, {"tagging", 128}, {"publicAccessBlock", 4}};

bool s3_setting_name_init(struct s3_setting_name *name, const char *bucket, enum s3_setting_kind kind)
{
    const size_t count = strlen(bucket);

    *name = (struct s3_setting_name){.kind = kind};
    /* The name becomes part of a scope. */
    if (count > DFS_BUCKET_BYTES_MAX || !dfs_user_is_valid(bucket, count) || bucket[0] == '.')
        return false;
    memcpy(name->bucket, bucket, count);
    return true;
}

const char *s3_setting_word(enum s3_setting_kind kind)
{
    return kinds[kind].word;
}

struct s3_setting *s3_setting_new(const struct s3_setting_name *name)
{
    struct s3_setting *setting = dfs_alloc(sizeof *setting);

    *setting = (struct s3_setting){.holders = 1, .name = *name};
    return setting;
}

void s3_setting_assign(struct s3_setting **holder, struct s3_setting *setting)
{
    struct s3_setting *old = *holder;

    *holder = setting;
    if (setting != NULL)
        setting->holders++;
    if (old == NULL || --old->holders > 0)
        return;
    s3_cors_close(&old->cors);
    s3_lifecycle_close(&old->lifecycle);
    s3_policy_close(&old->policy);
    s3_text_close(&old->document);
    s3_text_close(&old->message);
    dfs_free(old);
}

static struct s3_error check_tags(const struct s3_text *document, uint64_t salt)
{
    struct s3_text tags = {0};
    struct s3_tagging tagging = {.tags = &tags, .count_max = BUCKET_TAGS_MAX};
    const struct s3_error error = s3_xml_parse(document, "Tagging", salt, s3_tagging_visit, &tagging);

    s3_tagging_close(&tagging);
    s3_text_close(&tags);
    return error;
}

static struct s3_error check_size(struct s3_setting *setting)
{
    const enum s3_setting_kind kind = setting->name.kind;

    if (setting->document.count <= (size_t)kinds[kind].kib_max << 10)
        return S3_FINE;
    s3_text_format(&setting->message, "The %s document exceeds %u KiB.", kinds[kind].word, kinds[kind].kib_max);
    return s3_error(kind == S3_POLICY ? S3_MALFORMED_POLICY : S3_TOO_LARGE, setting->message.at);
}

struct s3_error s3_setting_parse(struct s3_setting *setting, uint64_t salt)
{
    struct s3_text *document = &setting->document;
    struct s3_error error = check_size(setting);

    if (error.code != S3_OK)
        return error;
    if (setting->name.kind == S3_POLICY)
        return s3_policy_parse(document, setting->name.bucket, &setting->policy, &setting->message);
    if (setting->name.kind == S3_CORS)
        return s3_cors_parse(document, salt, &setting->cors);
    if (setting->name.kind == S3_BUCKET_TAGS)
        return check_tags(document, salt);
    if (setting->name.kind == S3_ACCESS_BLOCK)
        return s3_access_block_parse(document, salt, &setting->block);
    error = s3_lifecycle_parse(document, salt, &setting->lifecycle, &setting->message);
    return error.code != S3_OK ? error : check_size(setting); /* it may have grown */
}

void s3_setting_encode(const struct s3_setting *setting, struct s3_text *file)
{
    s3_text_format(file, "%s %s %llu %llu %s\n", kinds[setting->name.kind].word, setting->name.bucket,
                   (unsigned long long)setting->inode, (unsigned long long)setting->author_id, setting->author);
    s3_text_add_bytes(file, setting->document.at, setting->document.count);
}

/* These two return what follows the word and its space. NULL, also as `at`: something else is there. */
static const char *skip_word(const char *at, const char *word)
{
    return at != NULL && s3_starts_with(at, word) && at[strlen(word)] == ' ' ? at + strlen(word) + 1 : NULL;
}

static const char *read_number(const char *at, uint64_t *ret_number)
{
    return at != NULL ? skip_word(s3_digits_parse(at, ret_number), "") : NULL;
}

struct s3_setting *s3_setting_decode(const struct s3_setting_name *name, const struct s3_text *file, uint64_t salt)
{
    struct s3_setting *setting = s3_setting_new(name);
    const char *numbers = skip_word(skip_word(file->at, kinds[name->kind].word), name->bucket);
    const char *author = read_number(read_number(numbers, &setting->inode), &setting->author_id);
    const char *end = author != NULL ? strchr(author, '\n') : NULL;

    if (end != NULL && setting->author_id != 0 && dfs_user_is_valid(author, (size_t)(end - author))) {
        memcpy(setting->author, author, (size_t)(end - author));
        s3_text_add_bytes(&setting->document, end + 1, file->count - (size_t)(end + 1 - file->at));
        if (s3_setting_parse(setting, salt).code == S3_OK)
            return setting;
    }
    s3_setting_assign(&setting, NULL);
    return NULL;
}
