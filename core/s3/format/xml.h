/* xml.h - reads the XML of a request body, with expat. */
#ifndef DFS_CORE_S3_FORMAT_XML_H
#define DFS_CORE_S3_FORMAT_XML_H

#include "core/s3/format/error.h"
#include "core/s3/format/text.h"

#define S3_XML_BYTES_MAX (4u << 20)
#define S3_XML_DECLARATION "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n"
#define S3_XML_NAMESPACE "xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\""

/* Called at the end of each element but the root. `path` has its name and those around it, without the root and
 * without namespaces, as in "Part/ETag". `text` is what follows its last child. An error ends the parsing. */
typedef struct s3_error (*s3_xml_visit)(void *ctx, const char *path, const char *text);

struct s3_xml;

/* `root` is the name that the outermost element must have. `salt`, for expat's hash tables, should be random. */
struct s3_xml *s3_xml_new(const char *root, uint64_t salt, s3_xml_visit visit, void *ctx);
void s3_xml_free(struct s3_xml *xml);

/* A DOCTYPE is an error, so no entity is ever expanded. Do not call it again after an error. */
struct s3_error s3_xml_add(struct s3_xml *xml, const void *bytes, size_t count, bool is_last);

/* All of the above for a whole document. */
struct s3_error s3_xml_parse(const struct s3_text *document, const char *root, uint64_t salt, s3_xml_visit visit,
                             void *ctx);

/* Rebuilds the content of the root from what a visitor gets. It starts as zeros; close its text. */
struct s3_xml_copy {
    struct s3_text text;
    size_t open_bytes; /* of the path of the elements that have not ended, with a '/' after each */
};

void s3_xml_copy_add(struct s3_xml_copy *copy, const char *path, const char *text);

#endif
