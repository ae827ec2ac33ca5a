/* PostObject: an upload by an HTML form. Its fields become the head of a PUT, and its file the body. */
#include "core/base/minmax.h"
#include "core/s3/format/form_policy.h"
#include "core/s3/format/tagging.h"
#include "core/s3/format/xml.h"
#include "core/s3/operations/operations.h"
#include "core/s3/operations/put.h"

/* The policy does not cover the headers of the request, so only those that shape the response are kept. */
static const char *const kept[] = {"host", "origin", "x-forwarded-proto"};

#define KEPT (sizeof kept / sizeof kept[0])

/* NULL: the field stands for no header. */
static const char *header_of(const char *field)
{
    if (strcmp(field, "acl") == 0)
        return "x-amz-acl";
    return s3_header_is_stored(field) || s3_parameter_is_field(field) ? field : NULL;
}

static struct s3_error read_tags(struct s3_exchange *exchange, const char *document)
{
    struct s3_tagging tagging = {.tags = &exchange->target.object.values[S3_TAGS], .count_max = S3_TAGS_MAX};
    struct s3_xml *xml = s3_xml_new("Tagging", exchange->s3->seed, s3_tagging_visit, &tagging);
    const struct s3_error error = s3_xml_add(xml, document, strlen(document), true);

    s3_xml_free(xml);
    s3_tagging_close(&tagging);
    return error;
}

static struct s3_error replace_head(struct s3_exchange *exchange, const char *target)
{
    const struct s3_form *form = exchange->body.form;
    const char *tags = s3_object_get(&exchange->target.object, S3_TAGS);
    struct dfs_s3_field fields[KEPT + S3_FORM_FIELDS_MAX + 2] = {{"transfer-encoding", "chunked"}};
    size_t count = 1;
    struct s3_head head;

    for (size_t i = 0; i < KEPT; i++) {
        fields[count] = (struct dfs_s3_field){kept[i], s3_field(exchange, kept[i])};
        count += fields[count].value != NULL;
    }
    for (size_t i = 0; i < form->fields_count; i++) {
        fields[count] = (struct dfs_s3_field){header_of(form->fields[i].name.at), form->fields[i].value.at};
        count += fields[count].name != NULL;
    }
    if (tags[0] != '\0')
        fields[count++] = (struct dfs_s3_field){"x-amz-tagging", tags};
    const struct s3_error error =
        s3_head_parse(&(struct dfs_s3_head){"POST", target, fields, count}, exchange->s3->config.domains, &head);

    s3_head_close(error.code == S3_OK ? &exchange->head : &head);
    if (error.code == S3_OK)
        exchange->head = head;
    return error;
}

struct s3_error s3_post_adopt_fields(struct s3_exchange *exchange)
{
    const char *key = s3_form_value(exchange->body.form, "key");
    const char *tagging = s3_form_value(exchange->body.form, "tagging");
    struct s3_error error = tagging != NULL && tagging[0] != '\0' ? read_tags(exchange, tagging) : S3_FINE;
    struct s3_text target = {0};

    if (key == NULL || key[0] == '\0' || key[strlen(key) - 1] == '/')
        return s3_error(S3_INVALID_ARGUMENT, "The field \"key\" must precede the file, and end in a file name.");
    if (!exchange->head.has_bucket_in_host) {
        s3_text_add(&target, "/");
        s3_text_add_percent(&target, exchange->head.bucket, false);
    }
    s3_text_add(&target, "/");
    s3_text_add_percent(&target, s3_key_trim(key), true);
    exchange->body.form_bytes = exchange->head.length;
    if (error.code == S3_OK)
        error = replace_head(exchange, target.at);
    s3_text_close(&target);
    return error;
}

/* NULL: the form has none that is usable. */
static const char *redirect_of(const struct s3_form *form)
{
    const char *url = s3_form_value(form, "success_action_redirect");

    if (url == NULL)
        url = s3_form_value(form, "redirect");
    if (url == NULL || !s3_field_value_is_valid(url))
        return NULL;
    return s3_starts_ignoring_case(url, "http://") || s3_starts_ignoring_case(url, "https://") ? url : NULL;
}

static void add_redirect(const struct s3_exchange *exchange, const char *base, const char *etag, struct s3_text *url)
{
    const struct dfs_s3_field query[] = {
        {"bucket", exchange->head.bucket}, {"key", exchange->head.key}, {"etag", etag}};
    const size_t fragment = strcspn(base, "#");

    s3_text_add_bytes(url, base, fragment);
    for (size_t i = 0; i < sizeof query / sizeof query[0]; i++) {
        s3_text_format(url, "%c%s=", strchr(url->at, '?') != NULL ? '&' : '?', query[i].name);
        s3_text_add_percent(url, query[i].value, false);
    }
    s3_text_add(url, base + fragment);
}

static void respond(struct s3_exchange *exchange, const char *etag)
{
    const char *redirect = redirect_of(exchange->body.form);
    const char *wanted = s3_form_value(exchange->body.form, "success_action_status");
    struct s3_text *xml = &exchange->response.text;
    struct s3_text url = {0};
    uint64_t status;

    if (wanted == NULL || !s3_number_parse(wanted, &status) || (status != 200 && status != 201))
        status = 204;
    if (redirect != NULL) {
        status = 303;
        add_redirect(exchange, redirect, etag, &url);
    } else {
        s3_add_url(exchange, &url);
    }
    if (status == 201) { /* this document has no namespace */
        s3_text_add(xml, S3_XML_DECLARATION "<PostResponse>");
        s3_text_element(xml, "Location", url.at);
        s3_text_element(xml, "Bucket", exchange->head.bucket);
        s3_text_element(xml, "Key", exchange->head.key);
        s3_text_element(xml, "ETag", etag);
        s3_text_add(xml, "</PostResponse>");
    }
    s3_add_field(exchange, "Location", url.at);
    s3_text_close(&url);
    s3_respond(exchange, (uint16_t)status);
}

void s3_post_object(struct s3_exchange *exchange)
{
    const uint64_t now_s = exchange->s3->clock.wall / DFS_SECONDS;
    struct s3_form_verdict verdict = {.bytes_max = UINT64_MAX};

    if (exchange->signature.kind != S3_UNSIGNED &&
        s3_failed(exchange, s3_form_policy_check(exchange->body.form, exchange->head.bucket, now_s, &verdict)))
        return;
    const struct s3_write_rules rules = {verdict.bytes_min, dfs_min(verdict.bytes_max, exchange->body.form_bytes),
                                         respond};

    s3_write_object(exchange, &rules);
}
