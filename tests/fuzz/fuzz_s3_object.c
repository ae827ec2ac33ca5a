/* Reads each line of the input as every stored property of an object, and as a range, a condition, a date and a key. */
#include "core/base/assert.h"
#include "core/s3/format/names.h"
#include "core/s3/format/object.h"
#include "tests/support/s3_request.h"

#define SIZE 1000

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count);

static void check_range(const struct s3_range *range)
{
    DFS_ASSERT(range->first <= SIZE && range->count <= SIZE - range->first && (range->count > 0 || !range->is_partial));
}

static void check_tags(const char *text)
{
    struct s3_object object = {0};
    struct s3_pairs pairs;
    struct s3_pairs stored;

    for (s3_pairs_init(&pairs, text); s3_pairs_next(&pairs);) {
        if (s3_object_add_tag(&object, pairs.name, pairs.value).code != S3_OK)
            continue;
        s3_pairs_init(&stored, s3_object_get(&object, S3_TAGS));
        do
            DFS_ASSERT(s3_pairs_next(&stored));
        while (strcmp(stored.name, pairs.name) != 0);
        DFS_ASSERT(strcmp(stored.value, pairs.value) == 0 && !s3_pairs_next(&stored));
    }
    s3_object_close(&object);
}

static void check_properties(const char *text)
{
    struct s3_object object = {0};
    struct s3_range range;
    char etag[S3_ETAG_BYTES];
    uint32_t parts;

    for (enum s3_property i = 0; i < S3_PROPERTY_COUNT; i++)
        s3_object_set(&object, i, text);
    s3_object_etag(&object, &(struct dfs_w_item){.kind = DFS_KIND_FILE}, etag);
    DFS_ASSERT(s3_field_value_is_valid(etag) && etag[strlen(etag) - 1] == '"' && s3_etag_matches(etag, etag));
    const struct s3_checksum checksum = s3_object_checksum(&object);

    s3_object_set_checksum(&object, &checksum);
    const struct s3_checksum again = s3_object_checksum(&object);

    DFS_ASSERT(s3_checksum_has_same_digest(&checksum, &again) && checksum.parts == again.parts);
    for (uint64_t number = 0; number < 4; number++) {
        if (s3_object_find_part(&object, SIZE, number, &range, &parts).code == S3_OK)
            check_range(&range);
    }
    s3_object_close(&object);
}

static void check_request(const char *text)
{
    struct s3_place place;
    struct s3_range range;

    if (s3_range_parse(text, SIZE, &range))
        check_range(&range);
    if (s3_range_parse_exact(text, SIZE, &range).code == S3_OK)
        check_range(&range);
    (void)s3_conditions_check(&(struct s3_conditions){.match = text, .modified_since = text}, "\"e\"", SIZE);
    (void)s3_conditions_check(&(struct s3_conditions){.none_match = text, .unmodified_since = text}, "\"e\"", SIZE);
    DFS_ASSERT(!s3_bucket_name_is_valid(text) || s3_bucket_name_is_usable(text));
    if (s3_place_of("r", "b", text, &place).code != S3_OK)
        return;
    DFS_ASSERT(s3_starts_with(place.path, "r/b") && strlen(place.path) <= DFS_PATH_BYTES_MAX);
    DFS_ASSERT(strstr(place.path, "//") == NULL && strstr(place.path, "/../") == NULL);
    DFS_ASSERT(strcmp(strrchr(place.path, '/'), "/..") != 0 && strcmp(strrchr(place.path, '/'), "/") != 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    struct s3_text text = {0};

    s3_text_add_bytes(&text, bytes, count < DFS_PROPERTIES_BYTES_MAX ? count : DFS_PROPERTIES_BYTES_MAX);
    for (char *line = text.at, *next; *line != '\0'; line = next) {
        next = cut_at(line, '\n');
        check_tags(line);
        check_properties(line);
        check_request(line);
    }
    s3_text_close(&text);
    return 0;
}
