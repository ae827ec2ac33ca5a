/* Parses the XML of S3 requests, whole and in two pieces, and checks that any text is escaped to well-formed XML. */
#include "core/base/assert.h"
#include "core/s3/format/xml.h"

#include <string.h>

#define ESCAPED_BYTES_MAX 2000 /* a byte may become three, and the parser limits the text of an element */

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count);

static struct s3_error record(void *ctx, const char *path, const char *text)
{
    s3_text_format(ctx, "%s=%s;", path, text);
    return strcmp(path, "Bad") == 0 ? s3_error(S3_INVALID_ARGUMENT, NULL) : S3_FINE;
}

static bool parse(const char *bytes, size_t count, size_t first, struct s3_text *visits)
{
    struct s3_xml *xml = s3_xml_new("Delete", 1, record, visits);
    const bool is_accepted = s3_xml_add(xml, bytes, first, false).code == S3_OK &&
                             s3_xml_add(xml, bytes + first, count - first, true).code == S3_OK;

    s3_xml_free(xml);
    return is_accepted;
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    struct s3_text input = {0};
    struct s3_text whole = {0};
    struct s3_text split = {0};

    s3_text_add_bytes(&input, bytes, count < S3_XML_BYTES_MAX ? count : S3_XML_BYTES_MAX);
    const bool is_accepted = parse(input.at, input.count, 0, &whole);

    if (parse(input.at, input.count, input.count / 2, &split) && is_accepted)
        DFS_ASSERT(strcmp(s3_text_string(&whole), s3_text_string(&split)) == 0);
    s3_text_cut(&input, count < ESCAPED_BYTES_MAX ? count : ESCAPED_BYTES_MAX);
    s3_text_cut(&whole, 0);
    s3_text_element(&whole, "Delete", input.at);
    DFS_ASSERT(parse(whole.at, whole.count, 0, &split));
    s3_text_close(&input);
    s3_text_close(&whole);
    s3_text_close(&split);
    return 0;
}
