#include "core/s3/format/xml.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/s3/format/controls.h"

#include <expat.h>
#include <string.h>

#define DEPTH_MAX 8
#define PATH_BYTES_MAX 256
#define TEXT_BYTES_MAX 8192

struct s3_xml {
    XML_Parser parser;
    const char *root;
    s3_xml_visit visit;
    void *ctx;
    struct s3_error error;
    unsigned depth;
    size_t path_before[DEPTH_MAX];
    struct s3_text path;
    struct s3_text text;
};

static void stop(struct s3_xml *xml, struct s3_error error)
{
    xml->error = error;
    (void)XML_StopParser(xml->parser, XML_FALSE);
}

/* expat may still call handlers after it was stopped. */
static void on_start(void *ctx, const XML_Char *qualified, const XML_Char **attributes)
{
    struct s3_xml *xml = ctx;
    const char *colon = strrchr(qualified, ':');
    const char *name = colon != NULL ? colon + 1 : qualified;

    (void)attributes;
    if (xml->error.code != S3_OK)
        return;
    if (xml->depth == DEPTH_MAX || xml->path.count + strlen(name) > PATH_BYTES_MAX ||
        (xml->depth == 0 && strcmp(name, xml->root) != 0)) {
        stop(xml, s3_error(S3_MALFORMED_XML, NULL));
        return;
    }
    xml->path_before[xml->depth] = xml->path.count;
    s3_text_add(&xml->path, xml->depth > 1 ? "/" : "");
    s3_text_add(&xml->path, xml->depth > 0 ? name : "");
    s3_text_cut(&xml->text, 0);
    xml->depth++;
}

static void on_end(void *ctx, const XML_Char *name)
{
    struct s3_xml *xml = ctx;

    (void)name;
    if (xml->error.code != S3_OK || --xml->depth == 0)
        return;
    const struct s3_error error = xml->visit(xml->ctx, xml->path.at, s3_text_string(&xml->text));

    if (error.code != S3_OK)
        stop(xml, error);
    s3_text_cut(&xml->path, xml->path_before[xml->depth]);
    s3_text_cut(&xml->text, 0);
}

static void on_text(void *ctx, const XML_Char *bytes, int count)
{
    struct s3_xml *xml = ctx;

    if (xml->error.code != S3_OK)
        return;
    if (xml->text.count + (size_t)count > TEXT_BYTES_MAX)
        stop(xml, s3_error(S3_MALFORMED_XML, "The text of an element is too long."));
    else
        s3_text_add_bytes(&xml->text, bytes, (size_t)count);
}

static void on_doctype(void *ctx, const XML_Char *name, const XML_Char *system, const XML_Char *public, int has_subset)
{
    (void)name, (void)system, (void)public, (void)has_subset;
    stop(ctx, s3_error(S3_MALFORMED_XML, "The XML must not have a DOCTYPE."));
}

struct s3_xml *s3_xml_new(const char *root, uint64_t salt, s3_xml_visit visit, void *ctx)
{
    struct s3_xml *xml = dfs_alloc(sizeof *xml);

    *xml = (struct s3_xml){.parser = XML_ParserCreate("UTF-8"), .root = root, .visit = visit, .ctx = ctx};
    DFS_ASSERT(xml->parser != NULL);
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"       /* Debian 12 and 13 lack its successor */
    (void)XML_SetHashSalt(xml->parser, (unsigned long)salt | 1); /* with 0, expat would ask the system for one */
#pragma GCC diagnostic pop
    XML_SetUserData(xml->parser, xml);
    XML_SetElementHandler(xml->parser, on_start, on_end);
    XML_SetCharacterDataHandler(xml->parser, on_text);
    XML_SetStartDoctypeDeclHandler(xml->parser, on_doctype);
    return xml;
}

void s3_xml_free(struct s3_xml *xml)
{
    XML_ParserFree(xml->parser);
    s3_text_close(&xml->path);
    s3_text_close(&xml->text);
    dfs_free(xml);
}

/* SDKs put the keys of a listing into a batch deletion as they are, even if XML cannot contain them. */
static void escape_controls(struct s3_text *text, const char *bytes, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if ((uint8_t)bytes[i] < ' ' && strchr(S3_XML_CONTROLS, bytes[i]) == NULL)
            s3_text_add_escape(text, bytes[i]);
        else
            s3_text_add_bytes(text, &bytes[i], 1);
    }
}

struct s3_error s3_xml_add(struct s3_xml *xml, const void *bytes, size_t count, bool is_last)
{
    struct s3_text escaped = {0};

    DFS_ASSERT(count <= S3_XML_BYTES_MAX);
    if (strcmp(xml->root, "Delete") == 0) {
        escape_controls(&escaped, bytes, count);
        bytes = s3_text_string(&escaped);
        count = escaped.count;
    }
    if (XML_Parse(xml->parser, bytes, (int)count, is_last) != XML_STATUS_OK && xml->error.code == S3_OK)
        xml->error = s3_error(S3_MALFORMED_XML, NULL);
    s3_text_close(&escaped);
    return xml->error;
}

struct s3_error s3_xml_parse(const struct s3_text *document, const char *root, uint64_t salt, s3_xml_visit visit,
                             void *ctx)
{
    struct s3_xml *xml = s3_xml_new(root, salt, visit, ctx);
    const struct s3_error error = s3_xml_add(xml, s3_text_string(document), document->count, true);

    s3_xml_free(xml);
    return error;
}

void s3_xml_copy_add(struct s3_xml_copy *copy, const char *path, const char *text)
{
    const char *slash = strrchr(path, '/');
    const char *name = slash != NULL ? slash + 1 : path;

    if (copy->open_bytes > (size_t)(name - path)) {
        s3_text_format(&copy->text, "</%s>", name);
    } else {
        for (const char *at = path + copy->open_bytes; at < name; at += strcspn(at, "/") + 1)
            s3_text_format(&copy->text, "<%.*s>", (int)strcspn(at, "/"), at);
        s3_text_element(&copy->text, name, text);
    }
    copy->open_bytes = (size_t)(name - path);
}
