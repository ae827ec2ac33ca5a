/* ListObjects, ListObjectsV2 and ListObjectVersions. */
#include "core/base/mem.h"
#include "core/s3/operations/lookup.h"
#include "core/s3/operations/operations.h"
#include "core/s3/operations/selection.h"
#include "core/s3/operations/walk.h"

/* Of a request that only makes sure that no key with a control character belongs on a full page. */
#define PROBE_ENTRIES 16

enum dialect { LIST_V1, LIST_V2, LIST_VERSIONS };

/* A key or a common prefix. */
struct entry {
    bool is_prefix;
    uint64_t version; /* its code */
    const char *xml;  /* follows the name */
    size_t bytes;     /* of the XML */
    char name[];
};

/* Keys with control characters arrive out of order, so the page keeps the first entries of those seen so far. */
struct listing {
    struct s3_walk walk;
    struct s3_selection selection;
    enum dialect dialect;
    bool shows_owner;
    const char *marker;      /* only what comes after it is listed */
    uint64_t marker_version; /* and the versions of that key that are older than this; 0: none */
    bool is_at_marker;       /* the metadata server was asked for those */
    uint32_t max_keys;
    size_t room;
    size_t bytes;
    uint32_t count;
    bool is_truncated;
    char token_key[S3_PATH_BYTES];
    struct entry **entries;
};

static void release(struct s3_exchange *exchange)
{
    struct listing *listing = (struct listing *)exchange->work;

    while (listing->count > 0)
        dfs_free(listing->entries[--listing->count]);
    dfs_free(listing->entries);
    listing->entries = NULL;
    s3_selection_close(&listing->selection);
}

static const char *last_name(const struct listing *listing)
{
    return listing->entries[listing->count - 1]->name;
}

static void add_object(const struct s3_exchange *exchange, struct s3_text *xml, const char *key)
{
    const struct listing *listing = (const struct listing *)exchange->work;
    const uint64_t version = exchange->found.version;
    const bool is_marker = (version & DFS_OBJECT_MARKER) != 0;
    const char *element = listing->dialect != LIST_VERSIONS ? "Contents" : is_marker ? "DeleteMarker" : "Version";
    char id[DFS_OBJECT_ID_BYTES];

    s3_text_format(xml, "<%s>", element);
    s3_key_element(exchange, xml, "Key", key);
    if (listing->dialect == LIST_VERSIONS) {
        s3_text_element(xml, "VersionId", dfs_object_id_print(version, id));
        s3_text_element(xml, "IsLatest", version == 0 || (version & DFS_OBJECT_LATEST) != 0 ? "true" : "false");
    }
    s3_time_element(xml, "LastModified", exchange->found.item.changed_ns);
    if (!is_marker) {
        s3_text_element(xml, "ETag", exchange->found.etag);
        s3_text_number_element(xml, "Size", exchange->found.item.size_bytes);
        s3_text_add(xml, "<StorageClass>STANDARD</StorageClass>");
    }
    if (listing->shows_owner)
        s3_owner_element(exchange, xml, "Owner");
    if (exchange->found.object.values[S3_TAGS].count > 0)
        s3_text_element(xml, "UserTags", s3_object_get(&exchange->found.object, S3_TAGS));
    s3_text_format(xml, "</%s>", element);
}

static struct entry *entry_new(const struct s3_exchange *exchange, const char *name, bool is_prefix)
{
    struct s3_text text = {0};

    s3_text_add_bytes(&text, name, strlen(name) + 1);
    if (is_prefix) {
        s3_text_add(&text, "<CommonPrefixes>");
        s3_key_element(exchange, &text, "Prefix", name);
        s3_text_add(&text, "</CommonPrefixes>");
    } else {
        add_object(exchange, &text, name);
    }
    struct entry *entry = dfs_alloc(sizeof *entry + text.count + 1);

    *entry = (struct entry){is_prefix, is_prefix ? 0 : exchange->found.version, entry->name + strlen(name) + 1,
                            text.count - strlen(name) - 1};
    memcpy(entry->name, text.at, text.count + 1);
    s3_text_close(&text);
    return entry;
}

static void insert(const struct s3_exchange *exchange, const char *name, bool is_prefix)
{
    struct listing *listing = (struct listing *)exchange->work;
    struct entry **entries = listing->entries;
    uint32_t index = listing->count;

    while (index > 0 && strcmp(entries[index - 1]->name, name) > 0)
        index--;
    /* The versions of a key arrive newest first. */
    const bool is_older = !is_prefix && index > 0 && exchange->found.version != 0 &&
                          dfs_object_order(exchange->found.version) < dfs_object_order(entries[index - 1]->version);

    if ((index > 0 && strcmp(entries[index - 1]->name, name) == 0 && !is_older) ||
        (index == listing->count && listing->is_truncated))
        return;
    for (uint32_t i = listing->count++; i > index; i--)
        entries[i] = entries[i - 1];
    entries[index] = entry_new(exchange, name, is_prefix);
    listing->bytes += entries[index]->bytes;
    while (listing->count > listing->max_keys || listing->bytes - entries[listing->count - 1]->bytes >= listing->room) {
        listing->bytes -= entries[--listing->count]->bytes;
        dfs_free(entries[listing->count]);
        listing->is_truncated = true;
    }
}

static bool follows_marker(const struct listing *listing, uint64_t version)
{
    return version != 0 && listing->marker_version != 0 &&
           (listing->is_at_marker || dfs_object_order(version) < dfs_object_order(listing->marker_version));
}

static bool visit(struct s3_exchange *exchange, const char *path)
{
    struct listing *listing = (struct listing *)exchange->work;
    const size_t bucket_bytes = exchange->place.bucket_bytes + 1;
    const char *key = path + bucket_bytes;
    const size_t common_bytes = s3_common_prefix_bytes(&listing->selection, key);
    char name[S3_PATH_BYTES];

    /* The bucket itself, or a name such as .snapshots that no request could address. */
    if (key[0] == '\0' || strlen(path) > DFS_PATH_BYTES_MAX || s3_key_check(key).code != S3_OK)
        return true;
    strcpy(name, key);
    if (common_bytes > 0) {
        name[common_bytes] = '\0';
        listing->walk.skipped_bytes = bucket_bytes + common_bytes;
    }
    const int place = strcmp(s3_key_unescape(name, listing->selection.controls), listing->selection.marker.at);

    if (place > 0 || (place == 0 && common_bytes == 0 && follows_marker(listing, exchange->found.version)))
        insert(exchange, name, common_bytes > 0);
    return true;
}

static bool seek(struct s3_exchange *exchange, bool *skips_below)
{
    struct listing *listing = (struct listing *)exchange->work;
    const size_t bucket_bytes = exchange->place.bucket_bytes + 1;
    const struct s3_key_range range = {listing->selection.controls, listing->selection.marker.at,
                                       listing->is_truncated ? last_name(listing) : NULL};
    struct s3_key_cursor cursor = {listing->walk.after + bucket_bytes, S3_PATH_BYTES - 1 - bucket_bytes, *skips_below};
    char before[S3_PATH_BYTES];

    strcpy(before, cursor.after);
    const enum s3_key_outlook outlook = s3_key_seek(&range, &cursor);

    if (strcmp(before, cursor.after) != 0) {
        const bool is_marker = strcmp(s3_key_unescape(strcpy(before, cursor.after), range.controls), range.after) == 0;

        listing->walk.after_version = is_marker ? listing->marker_version : 0;
        listing->is_at_marker |= is_marker;
    } else if (outlook != S3_KEYS_LIKELY) { /* the rest of this key's versions cannot be on the page */
        listing->walk.after_version = 0;
    }
    *skips_below = cursor.skips_below;
    /* One more shows whether the listing is truncated, and another may be the marker's common prefix. */
    listing->walk.limit = outlook == S3_KEYS_LIKELY ? listing->max_keys + 2 : PROBE_ENTRIES;
    return outlook != S3_KEYS_NONE;
}

static void add_entries(const struct listing *listing, bool are_prefixes, struct s3_text *xml)
{
    for (uint32_t i = 0; i < listing->count; i++) {
        if (listing->entries[i]->is_prefix == are_prefixes)
            s3_text_add(xml, listing->entries[i]->xml);
    }
}

static void add_position(const struct s3_exchange *exchange, const struct listing *listing, struct s3_text *xml)
{
    const char *token = s3_parameter(exchange, "continuation-token");
    const char *start = s3_parameter(exchange, "start-after");
    char id[DFS_OBJECT_ID_BYTES];

    switch (listing->dialect) {
    case LIST_V1:
        s3_key_element(exchange, xml, "Marker", listing->marker);
        if (listing->is_truncated)
            s3_key_element(exchange, xml, "NextMarker", last_name(listing));
        return;
    case LIST_V2:
        s3_text_number_element(xml, "KeyCount", listing->count);
        if (token != NULL)
            s3_text_element(xml, "ContinuationToken", token);
        if (start != NULL)
            s3_key_element(exchange, xml, "StartAfter", start);
        if (listing->is_truncated)
            s3_token_element(xml, "NextContinuationToken", last_name(listing));
        return;
    case LIST_VERSIONS:
        s3_key_element(exchange, xml, "KeyMarker", listing->marker);
        s3_text_element(xml, "VersionIdMarker", s3_parameter_or_empty(exchange, "version-id-marker"));
        if (listing->is_truncated) {
            s3_key_element(exchange, xml, "NextKeyMarker", last_name(listing));
            /* The place of a null version stays valid if that version is deleted. */
            s3_text_element(xml, "NextVersionIdMarker",
                            dfs_object_id_print(listing->entries[listing->count - 1]->version & ~DFS_OBJECT_NULL, id));
        }
        return;
    }
}

static void respond(struct s3_exchange *exchange)
{
    const struct listing *listing = (const struct listing *)exchange->work;
    const char *root = listing->dialect == LIST_VERSIONS ? "ListVersionsResult" : "ListBucketResult";
    const char *prefix = s3_listing_prefix(exchange);
    const char *delimiter = s3_parameter_or_empty(exchange, "delimiter");
    struct s3_text *xml = s3_begin_xml(exchange, root);

    s3_text_element(xml, "Name", exchange->head.bucket);
    if (listing->dialect == LIST_V1) /* boto3 does not decode this one */
        s3_text_element(xml, "Prefix", prefix);
    else
        s3_key_element(exchange, xml, "Prefix", prefix);
    add_position(exchange, listing, xml);
    s3_text_number_element(xml, "MaxKeys", listing->max_keys);
    if (delimiter[0] != '\0')
        s3_key_element(exchange, xml, "Delimiter", delimiter);
    if (s3_parameter(exchange, "encoding-type") != NULL)
        s3_text_element(xml, "EncodingType", "url");
    s3_text_element(xml, "IsTruncated", listing->is_truncated ? "true" : "false");
    add_entries(listing, false, xml);
    add_entries(listing, true, xml);
    release(exchange);
    s3_respond_xml(exchange, root);
}

static void on_end(struct s3_exchange *exchange)
{
    if (((const struct listing *)exchange->work)->count > 0)
        respond(exchange);
    else
        s3_look_bucket(exchange, &exchange->place, respond);
}

/* false: the exchange has failed. */
static bool read_version_marker(struct s3_exchange *exchange, struct listing *listing)
{
    const char *id = s3_parameter_or_empty(exchange, "version-id-marker");
    const bool is_misplaced = s3_parameter_or_empty(exchange, "key-marker")[0] == '\0' && strcmp(id, "null") != 0;

    listing->marker_version = dfs_object_id_parse(dfs_text_of(id));
    /* The setting `public` must not show what was deleted. */
    listing->walk.wants_versions = exchange->signature.kind != S3_UNSIGNED || exchange->policy != NULL;
    return id[0] == '\0' || (listing->marker_version != 0 && !is_misplaced) ||
           !s3_failed(exchange,
                      s3_error(S3_INVALID_ARGUMENT, "version-id-marker must be a version ID, and needs a key-marker."));
}

static void start(struct s3_exchange *exchange, enum dialect dialect, const char *marker)
{
    struct listing *listing =
        s3_work_new(exchange, sizeof *listing, (struct s3_work){.stop = s3_walk_stop, .release = release});
    const char *token = dialect == LIST_V2 ? s3_parameter_or_empty(exchange, "continuation-token") : "";
    const char *delimiter = s3_parameter_or_empty(exchange, "delimiter");
    struct s3_walk *walk = &listing->walk;

    if (!s3_check_listing(exchange) || !s3_read_limit(exchange, "max-keys", S3_PAGE_MAX, &listing->max_keys) ||
        !s3_read_token(exchange, token, listing->token_key))
        return;
    if (dialect == LIST_VERSIONS && !read_version_marker(exchange, listing))
        return;
    listing->dialect = dialect;
    listing->shows_owner =
        dialect != LIST_V2 || s3_equal_ignoring_case(s3_parameter_or_empty(exchange, "fetch-owner"), "true");
    listing->marker = token[0] != '\0' ? listing->token_key : s3_parameter_or_empty(exchange, marker);
    if (s3_parameter_or_empty(exchange, "prefix")[0] == '/') /* otherwise a slash may be meant as a position */
        listing->marker = s3_key_trim(listing->marker);
    s3_selection_init(&listing->selection, exchange, listing->marker);
    const char *prefix = listing->selection.prefix.at;

    if (listing->max_keys == 0 || !s3_prefix_is_possible(prefix) ||
        exchange->place.bucket_bytes + 1 + strlen(prefix) > DFS_PATH_BYTES_MAX) {
        on_end(exchange);
        return;
    }
    listing->entries = dfs_alloc_zero_array(listing->max_keys + 1, sizeof(struct entry *));
    listing->room = s3_listing_room(exchange);
    s3_place_bucket(&exchange->place, true, walk->prefix);
    strcpy(walk->after, walk->prefix);
    strcat(walk->prefix, prefix);
    walk->is_recursive = strcmp(delimiter, "/") != 0;
    walk->properties = 1u << S3_ETAG;
    if (exchange->policy == NULL && strcmp(s3_parameter_or_empty(exchange, "metadata"), "true") == 0)
        walk->properties |= 1u << S3_TAGS; /* for mc find */
    walk->wants_md5 = true;
    walk->visit = visit;
    walk->seek = seek;
    walk->end = on_end;
    s3_walk_start(exchange);
}

void s3_list_objects(struct s3_exchange *exchange)
{
    start(exchange, LIST_V1, "marker");
}

void s3_list_objects_v2(struct s3_exchange *exchange)
{
    if (strcmp(s3_parameter_or_empty(exchange, "list-type"), "2") == 0)
        start(exchange, LIST_V2, "start-after");
    else
        s3_fail(exchange, s3_error(S3_INVALID_ARGUMENT, "list-type must be 2."));
}

void s3_list_object_versions(struct s3_exchange *exchange)
{
    start(exchange, LIST_VERSIONS, "key-marker");
}
