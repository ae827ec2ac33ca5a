/* GetObjectAttributes, from the stored properties. Those have the sizes of parts, but not their checksums. */
#include "core/base/minmax.h"
#include "core/s3/operations/lookup.h"
#include "core/s3/operations/operations.h"
#include "core/s3/operations/walk.h"

#define ROOT "GetObjectAttributesResponse"

struct attributes {
    struct s3_work work;
    const char *wanted;
    uint64_t marker;
    uint64_t parts_max;
};

static void add_parts(const struct attributes *request, const struct s3_found *found, struct s3_text *xml)
{
    struct s3_range range;
    uint32_t parts;

    if (s3_object_find_part(&found->object, found->item.size_bytes, 1, &range, &parts).code != S3_OK || parts == 0)
        return;
    const uint64_t last = dfs_min(request->marker + dfs_min(request->parts_max, S3_PAGE_MAX), parts);

    s3_text_add(xml, "<ObjectParts>");
    s3_text_number_element(xml, "PartsCount", parts);
    s3_text_number_element(xml, "PartNumberMarker", request->marker);
    s3_text_number_element(xml, "NextPartNumberMarker", last);
    s3_text_number_element(xml, "MaxParts", request->parts_max);
    s3_text_element(xml, "IsTruncated", last < parts ? "true" : "false");
    for (uint64_t number = request->marker + 1; number <= last; number++) {
        (void)s3_object_find_part(&found->object, found->item.size_bytes, number, &range, &parts);
        s3_text_add(xml, "<Part>");
        s3_text_number_element(xml, "PartNumber", number);
        s3_text_number_element(xml, "Size", range.count);
        s3_text_add(xml, "</Part>");
    }
    s3_text_add(xml, "</ObjectParts>");
}

static void add_checksum(struct s3_checksum checksum, struct s3_text *xml)
{
    if (checksum.algorithm == S3_NO_ALGORITHM)
        return;
    s3_text_add(xml, "<Checksum>");
    s3_text_element(xml, "ChecksumType", checksum.parts > 0 ? "COMPOSITE" : "FULL_OBJECT");
    checksum.parts = 0; /* it has no suffix here */
    s3_checksum_element(xml, &checksum);
    s3_text_add(xml, "</Checksum>");
}

static void respond(struct s3_exchange *exchange)
{
    const struct attributes *request = (const struct attributes *)exchange->work;
    const struct s3_found *found = &exchange->found;
    char date[S3_DATE_BYTES];

    if (!found->exists) {
        s3_fail_absent(exchange, &exchange->place);
        return;
    }
    struct s3_text *xml = s3_begin_xml(exchange, ROOT);

    s3_date_print_http(found->item.changed_ns / DFS_SECONDS, date);
    s3_add_field(exchange, "Last-Modified", date);
    s3_add_version_fields(exchange, "x-amz-version-id", exchange->found.version);
    if (s3_list_has(request->wanted, ',', "ETag"))
        s3_text_format(xml, "<ETag>%.*s</ETag>", (int)strlen(found->etag) - 2, found->etag + 1);
    if (s3_list_has(request->wanted, ',', "Checksum"))
        add_checksum(s3_object_checksum(&found->object), xml);
    if (s3_list_has(request->wanted, ',', "ObjectParts"))
        add_parts(request, found, xml);
    if (s3_list_has(request->wanted, ',', "StorageClass"))
        s3_text_element(xml, "StorageClass", "STANDARD");
    if (s3_list_has(request->wanted, ',', "ObjectSize"))
        s3_text_number_element(xml, "ObjectSize", found->item.size_bytes);
    s3_respond_xml(exchange, ROOT);
}

void s3_get_object_attributes(struct s3_exchange *exchange)
{
    struct attributes *request = s3_work_new(exchange, sizeof *request, (struct s3_work){0});
    const char *marker = s3_field(exchange, "x-amz-part-number-marker");
    const char *most = s3_field(exchange, "x-amz-max-parts");

    request->wanted = s3_field(exchange, "x-amz-object-attributes");
    request->parts_max = S3_PAGE_MAX;
    if (request->wanted == NULL)
        s3_fail(exchange, s3_error(S3_INVALID_REQUEST, "List the attributes in the header x-amz-object-attributes."));
    else if ((marker != NULL && !s3_number_parse(marker, &request->marker)) ||
             (most != NULL && !s3_number_parse(most, &request->parts_max)))
        s3_fail(exchange,
                s3_error(S3_INVALID_ARGUMENT, "x-amz-max-parts and x-amz-part-number-marker must be numbers."));
    else
        s3_look_object(exchange, respond);
}
