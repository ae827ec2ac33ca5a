/* ListParts and ListMultipartUploads. */
#include "core/base/mem.h"
#include "core/s3/operations/lookup.h"
#include "core/s3/operations/operations.h"
#include "core/s3/operations/selection.h"
#include "core/s3/operations/upload.h"
#include "core/s3/operations/walk.h"

static void add_owners(const struct s3_exchange *exchange, struct s3_text *xml)
{
    s3_owner_element(exchange, xml, "Initiator");
    s3_owner_element(exchange, xml, "Owner");
    s3_text_element(xml, "StorageClass", "STANDARD");
}

/* Parts ------------------------------------------------------------------------------------------------------------ */

struct parts {
    struct s3_walk walk;
    struct s3_upload upload;
    size_t room;
    uint32_t left;
    uint32_t last;
    bool is_truncated;
};

static bool visit_part(struct s3_exchange *exchange, const char *path)
{
    struct parts *parts = (struct parts *)exchange->work;
    const uint32_t number = s3_upload_part_number(&parts->upload, path);
    const struct s3_checksum checksum = s3_object_checksum(&exchange->found.object);
    struct s3_text *xml = &exchange->response.text;

    if (number == 0)
        return true;
    parts->is_truncated = parts->left-- == 0 || xml->count >= parts->room;
    if (parts->is_truncated)
        return false;
    parts->last = number;
    s3_text_add(xml, "<Part>");
    s3_text_number_element(xml, "PartNumber", number);
    s3_time_element(xml, "LastModified", exchange->found.item.changed_ns);
    s3_text_element(xml, "ETag", exchange->found.etag);
    s3_text_number_element(xml, "Size", exchange->found.item.size_bytes);
    s3_checksum_element(xml, &checksum);
    s3_text_add(xml, "</Part>");
    return true;
}

static void respond_parts(struct s3_exchange *exchange)
{
    const struct parts *parts = (const struct parts *)exchange->work;

    s3_text_number_element(&exchange->response.text, "NextPartNumberMarker", parts->last);
    s3_text_element(&exchange->response.text, "IsTruncated", parts->is_truncated ? "true" : "false");
    s3_respond_xml(exchange, "ListPartsResult");
}

static void list_parts(struct s3_exchange *exchange)
{
    struct parts *parts = (struct parts *)exchange->work;
    const struct s3_upload *upload = &parts->upload;
    char name[12];

    if (!exchange->found.exists) {
        s3_fail_code(exchange, S3_NO_UPLOAD);
        return;
    }
    struct s3_text *xml = s3_begin_xml(exchange, "ListPartsResult");

    s3_text_element(xml, "Bucket", exchange->head.bucket);
    s3_text_element(xml, "Key", exchange->head.key);
    s3_text_element(xml, "UploadId", upload->id);
    add_owners(exchange, xml);
    if (upload->algorithm != S3_NO_ALGORITHM) {
        s3_text_element(xml, "ChecksumAlgorithm", s3_algorithm_name(upload->algorithm));
        s3_text_element(xml, "ChecksumType", upload->is_composite ? "COMPOSITE" : "FULL_OBJECT");
    }
    s3_text_number_element(xml, "PartNumberMarker", parts->last);
    s3_text_number_element(xml, "MaxParts", parts->left);
    parts->room = xml->count + s3_listing_room(exchange);
    s3_part_name(parts->last, name);
    strcpy(parts->walk.prefix, upload->parts);
    s3_walk_after(&parts->walk, upload->parts, name);
    parts->walk.limit = parts->left + 1;
    parts->walk.properties = 1u << S3_ETAG | 1u << S3_CHECKSUM;
    parts->walk.visit = visit_part;
    parts->walk.end = respond_parts;
    s3_walk_start(exchange);
}

void s3_list_parts(struct s3_exchange *exchange)
{
    struct parts *parts = s3_work_new(exchange, sizeof *parts, (struct s3_work){0});

    if (s3_read_limit(exchange, "max-parts", S3_PAGE_MAX, &parts->left) &&
        (s3_parameter_or_empty(exchange, "part-number-marker")[0] == '\0' ||
         s3_read_limit(exchange, "part-number-marker", S3_PARTS_MAX, &parts->last)))
        s3_upload_find(exchange, &parts->upload, list_parts);
}

/* Uploads ---------------------------------------------------------------------------------------------------------- */

/* An upload, or with an empty ID a common prefix. */
struct entry {
    dfs_wall_ns created_ns;
    char id[S3_UPLOAD_ID_DIGITS + 1];
    char key[];
};

/* The directory is ordered by ID and the response by key, so each page reads all of it and keeps the first entries. */
struct uploads {
    struct s3_walk walk;
    struct s3_selection selection;
    uint32_t max_uploads;
    uint32_t count;
    struct entry *entries[S3_PAGE_MAX + 2];
};

static void release_uploads(struct s3_exchange *exchange)
{
    struct uploads *uploads = (struct uploads *)exchange->work;

    s3_selection_close(&uploads->selection);
    while (uploads->count > 0)
        dfs_free(uploads->entries[--uploads->count]);
}

static int compare(const struct entry *entry, const char *key, const char *id)
{
    const int order = strcmp(entry->key, key);

    return order != 0 ? order : strcmp(entry->id, id);
}

static void insert(struct uploads *uploads, struct entry *take_entry)
{
    uint32_t low = 0;

    for (uint32_t high = uploads->count; low < high;) {
        const uint32_t middle = (low + high) / 2;
        const int order = compare(uploads->entries[middle], take_entry->key, take_entry->id);

        if (order == 0) {
            dfs_free(take_entry);
            return;
        }
        low = order < 0 ? middle + 1 : low;
        high = order < 0 ? high : middle;
    }
    for (uint32_t i = uploads->count++; i > low; i--)
        uploads->entries[i] = uploads->entries[i - 1];
    uploads->entries[low] = take_entry;
    if (uploads->count > uploads->max_uploads + 1)
        dfs_free(uploads->entries[--uploads->count]);
}

static bool visit_upload(struct s3_exchange *exchange, const char *path)
{
    struct uploads *uploads = (struct uploads *)exchange->work;
    const char *id = path + strlen(uploads->walk.prefix);
    const char *key = s3_object_get(&exchange->found.object, S3_KEY);
    const char *key_marker = uploads->selection.marker.at;
    const char *id_marker = s3_parameter_or_empty(exchange, "upload-id-marker");

    if (!s3_upload_id_is_valid(id, strlen(id)) || s3_key_check(key).code != S3_OK ||
        !s3_starts_with(key, uploads->selection.prefix.at))
        return true;
    const size_t common_bytes = s3_common_prefix_bytes(&uploads->selection, key);
    const size_t key_bytes = common_bytes > 0 ? common_bytes : strlen(key);
    struct entry *entry = dfs_alloc_zero(sizeof *entry + key_bytes + 1);

    entry->created_ns = exchange->found.item.changed_ns;
    strcpy(entry->id, common_bytes > 0 ? "" : id);
    memcpy(entry->key, key, key_bytes);
    (void)s3_key_unescape(entry->key, uploads->selection.controls);
    if (id_marker[0] != '\0' ? compare(entry, key_marker, id_marker) > 0 : strcmp(entry->key, key_marker) > 0)
        insert(uploads, entry);
    else
        dfs_free(entry);
    return true;
}

static void add_entry(const struct s3_exchange *exchange, struct s3_text *xml, const struct entry *entry)
{
    if (entry->id[0] == '\0') {
        s3_text_add(xml, "<CommonPrefixes>");
        s3_key_element(exchange, xml, "Prefix", entry->key);
        s3_text_add(xml, "</CommonPrefixes>");
        return;
    }
    s3_text_add(xml, "<Upload>");
    s3_key_element(exchange, xml, "Key", entry->key);
    s3_text_element(xml, "UploadId", entry->id);
    add_owners(exchange, xml);
    s3_time_element(xml, "Initiated", entry->created_ns);
    s3_text_add(xml, "</Upload>");
}

static void respond_uploads(struct s3_exchange *exchange)
{
    const struct uploads *uploads = (const struct uploads *)exchange->work;
    const char *delimiter = s3_parameter_or_empty(exchange, "delimiter");
    struct s3_text *xml = s3_begin_xml(exchange, "ListMultipartUploadsResult");
    uint32_t shown = 0;

    s3_text_element(xml, "Bucket", exchange->head.bucket);
    s3_key_element(exchange, xml, "KeyMarker", s3_parameter_or_empty(exchange, "key-marker"));
    s3_text_element(xml, "UploadIdMarker", s3_parameter_or_empty(exchange, "upload-id-marker"));
    s3_key_element(exchange, xml, "Prefix", s3_listing_prefix(exchange));
    if (delimiter[0] != '\0')
        s3_key_element(exchange, xml, "Delimiter", delimiter);
    if (s3_parameter(exchange, "encoding-type") != NULL)
        s3_text_element(xml, "EncodingType", "url");
    s3_text_number_element(xml, "MaxUploads", uploads->max_uploads);
    const size_t room = xml->count + s3_listing_room(exchange);

    for (; shown < uploads->count && shown < uploads->max_uploads && xml->count < room; shown++)
        add_entry(exchange, xml, uploads->entries[shown]);
    if (shown > 0) {
        s3_key_element(exchange, xml, "NextKeyMarker", uploads->entries[shown - 1]->key);
        s3_text_element(xml, "NextUploadIdMarker", uploads->entries[shown - 1]->id);
    }
    s3_text_element(xml, "IsTruncated", shown > 0 && shown < uploads->count ? "true" : "false");
    release_uploads(exchange);
    s3_respond_xml(exchange, "ListMultipartUploadsResult");
}

static void list_uploads(struct s3_exchange *exchange)
{
    struct s3_walk *walk = (struct s3_walk *)exchange->work;
    struct s3_upload directory;

    s3_upload_init(&directory, exchange, "");
    strcpy(walk->prefix, directory.file);
    walk->limit = DFS_LIST_PAGE_MAX;
    walk->properties = 1u << S3_KEY;
    walk->visit = visit_upload;
    walk->end = respond_uploads;
    s3_walk_start(exchange);
}

void s3_list_multipart_uploads(struct s3_exchange *exchange)
{
    struct uploads *uploads = s3_work_new(exchange, sizeof *uploads, (struct s3_work){.release = release_uploads});

    s3_selection_init(&uploads->selection, exchange, s3_parameter_or_empty(exchange, "key-marker"));
    if (s3_check_listing(exchange) && s3_read_limit(exchange, "max-uploads", S3_PAGE_MAX, &uploads->max_uploads))
        s3_look_bucket(exchange, &exchange->place, list_uploads);
}
