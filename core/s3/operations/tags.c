/* The tags of an object, which are a property of its version. */
#include "core/s3/operations/lookup.h"
#include "core/s3/operations/operations.h"
#include "core/s3/server/body.h"
#include "core/s3/format/tagging.h"

/* Writes the tag with the smallest key after *last, and sets *last to that. false: there is none. */
static bool add_next_tag(const struct s3_object *object, struct s3_text *last, struct s3_text *xml)
{
    struct s3_text key = {0};
    struct s3_text value = {0};
    struct s3_pairs pairs;

    for (s3_pairs_init(&pairs, s3_object_get(object, S3_TAGS)); s3_pairs_next(&pairs);) {
        if (strcmp(pairs.name, s3_text_string(last)) <= 0 || (key.count > 0 && strcmp(pairs.name, key.at) >= 0))
            continue;
        s3_text_set(&key, pairs.name);
        s3_text_set(&value, pairs.value);
    }
    if (key.count > 0) {
        s3_text_add(xml, "<Tag>");
        s3_text_element(xml, "Key", key.at);
        s3_text_element(xml, "Value", value.at);
        s3_text_add(xml, "</Tag>");
    }
    s3_text_close(&value);
    s3_text_close(last);
    *last = key;
    return key.count > 0;
}

static void respond_tags(struct s3_exchange *exchange)
{
    struct s3_text last = {0};

    if (!exchange->found.exists) {
        s3_fail_absent(exchange, &exchange->place);
        return;
    }
    s3_add_version_fields(exchange, "x-amz-version-id", exchange->found.version);
    struct s3_text *xml = s3_begin_xml(exchange, "Tagging");

    s3_text_add(xml, "<TagSet>");
    for (size_t i = 0; i < S3_TAGS_MAX && add_next_tag(&exchange->found.object, &last, xml);)
        i++;
    s3_text_close(&last);
    s3_text_add(xml, "</TagSet>");
    s3_respond_xml(exchange, "Tagging");
}

void s3_get_object_tagging(struct s3_exchange *exchange)
{
    s3_look_object(exchange, respond_tags);
}

static void on_found(struct s3_exchange *exchange)
{
    if (!exchange->found.exists)
        s3_fail_absent(exchange, &exchange->place);
    else if (exchange->place.is_directory)
        s3_fail(exchange,
                s3_error(S3_NOT_IMPLEMENTED, "To change the tags of a key that ends in '/', store it again."));
    else if (!s3_object_fits(&exchange->target.object, 0))
        s3_fail_code(exchange, S3_METADATA_TOO_LARGE);
    else
        s3_set_property(exchange, S3_TAGS);
}

void s3_put_object_tagging(struct s3_exchange *exchange)
{
    struct s3_tagging tagging = {.tags = &exchange->target.object.values[S3_TAGS], .count_max = S3_TAGS_MAX};

    if (s3_body_parse(exchange, "Tagging", s3_tagging_visit, &tagging))
        s3_look_object(exchange, on_found);
    s3_tagging_close(&tagging);
}

void s3_delete_object_tagging(struct s3_exchange *exchange)
{
    s3_look_object(exchange, on_found);
}
