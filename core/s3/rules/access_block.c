#include "core/s3/rules/access_block.h"

#include "core/s3/format/xml.h"

#include <string.h>

static const struct {
    const char *name;
    enum s3_block_flag flag;
} elements[] = {{"BlockPublicAcls", S3_BLOCKS_ACLS},
                {"IgnorePublicAcls", S3_IGNORES_ACLS},
                {"BlockPublicPolicy", S3_BLOCKS_POLICIES},
                {"RestrictPublicBuckets", S3_RESTRICTS}};

struct parser {
    unsigned seen;
    unsigned flags;
};

static struct s3_error visit(void *ctx, const char *path, const char *text)
{
    struct parser *parser = ctx;
    const bool is_true = s3_equal_ignoring_case(text, "true");
    unsigned flag = 0;

    for (size_t i = 0; i < sizeof elements / sizeof elements[0]; i++)
        flag |= strcmp(path, elements[i].name) == 0 ? elements[i].flag : 0;
    if ((flag & ~parser->seen) == 0 || (!is_true && !s3_equal_ignoring_case(text, "false")))
        return s3_error(S3_MALFORMED_XML, "BlockPublicAcls, IgnorePublicAcls, BlockPublicPolicy and "
                                          "RestrictPublicBuckets may each appear once, as true or false.");
    parser->seen |= flag;
    parser->flags |= is_true ? flag : 0;
    return S3_FINE;
}

struct s3_error s3_access_block_parse(const struct s3_text *document, uint64_t salt, unsigned *ret_flags)
{
    struct parser parser = {0};
    const struct s3_error error = s3_xml_parse(document, "PublicAccessBlockConfiguration", salt, visit, &parser);

    *ret_flags = parser.flags;
    return error;
}
