/*
 * setting.h - a setting of a bucket, and the content of its file: a line, and then the document.
 *
 *     KIND BUCKET INODE AUTHOR_ID AUTHOR
 *
 * The line is not in properties, which other accounts could change without becoming the file's writer.
 */
#ifndef DFS_CORE_S3_RULES_SETTING_H
#define DFS_CORE_S3_RULES_SETTING_H

#include "core/s3/rules/access_block.h"
#include "core/s3/rules/cors.h"
#include "core/s3/rules/lifecycle.h"
#include "core/s3/rules/policy.h"
#include "core/wire/message.h"

enum s3_setting_kind { S3_CORS, S3_LIFECYCLE, S3_POLICY, S3_BUCKET_TAGS, S3_ACCESS_BLOCK, S3_SETTING_KINDS };

#define S3_SETTING_FILE_BYTES_MAX ((1u << 20) + 256)
#define S3_ANCHOR_BYTES 80

/* It has no padding, and `bucket` is filled with zeros, so it can be the key of a map. */
struct s3_setting_name {
    char bucket[DFS_BUCKET_BYTES_MAX + 1];
    enum s3_setting_kind kind;
};

/* false: a bucket of this name cannot have settings. */
[[nodiscard]] bool s3_setting_name_init(struct s3_setting_name *name, const char *bucket, enum s3_setting_kind kind);
/* The name of its file, and the parameter that selects it. */
const char *s3_setting_word(enum s3_setting_kind kind);

/* Once it is parsed, only its anchor changes. */
struct s3_setting {
    uint32_t holders;
    struct s3_setting_name name;
    uint64_t inode; /* of the bucket */
    uint64_t author_id;
    char author[DFS_USER_BYTES_MAX + 1];
    char anchor[S3_ANCHOR_BYTES]; /* see setting_anchor.h; "": none */
    struct s3_text document;
    struct s3_text message; /* of a parse error */
    /* Those of other kinds are empty. */
    struct s3_cors cors;
    struct s3_lifecycle lifecycle;
    struct s3_policy policy;
    unsigned block; /* enum s3_block_flag */
};

struct s3_setting *s3_setting_new(const struct s3_setting_name *name); /* with one holder */
/* Releases *holder, and makes it hold `setting`. Either may be NULL. */
void s3_setting_assign(struct s3_setting **holder, struct s3_setting *setting);

/* Call it once, after filling in the document. `salt`: as for s3_xml_new. */
struct s3_error s3_setting_parse(struct s3_setting *setting, uint64_t salt);

void s3_setting_encode(const struct s3_setting *setting, struct s3_text *file);
/* NULL: the file is invalid, or was written for another name. */
struct s3_setting *s3_setting_decode(const struct s3_setting_name *name, const struct s3_text *file, uint64_t salt);

#endif
