#include "core/s3/format/form_policy.h"

#include "core/base/minmax.h"
#include "core/conf/json_doc.h"
#include "core/s3/format/date.h"

#include <stdio.h>
#include <string.h>

#define DIGITS_BYTES 24

struct check {
    const struct s3_form *form;
    const char *bucket;
    struct s3_form_verdict *verdict;
    bool is_covered[S3_FORM_FIELDS_MAX];
    bool covers_bucket;
};

static struct s3_error invalid(const char *message)
{
    return s3_error(S3_INVALID_FORM_POLICY, message);
}

static struct s3_error deny(const struct check *check, const char *name, const char *problem)
{
    (void)snprintf(check->verdict->message, sizeof check->verdict->message, "The field \"%.100s\" %s.", name, problem);
    return s3_error(S3_ACCESS_DENIED, check->verdict->message);
}

/* Applications write numbers with quotes and without. NULL: it is neither. */
static const char *text_of(const json_t *value, char digits[DIGITS_BYTES])
{
    const double real = json_real_value(value);

    if (json_is_integer(value))
        (void)snprintf(digits, DIGITS_BYTES, "%lld", (long long)json_integer_value(value));
    else if (json_is_real(value) && real >= 0 && real < 1e18)
        (void)snprintf(digits, DIGITS_BYTES, "%lld", (long long)real);
    else
        return json_string_value(value);
    return digits;
}

/* Browsers use the last of several types, so "image/png, text/html" must not pass for an image. */
static bool has_prefix(const char *name, const char *value, const char *prefix)
{
    if (!s3_starts_with(value, prefix))
        return false;
    for (const char *at = value + strlen(prefix);
         s3_equal_ignoring_case(name, "content-type") && (at = strchr(at, ',')) != NULL; at++) {
        const char *item = at + 1 + strspn(at + 1, " ");

        if (memchr(item, '/', strcspn(item, ",")) != NULL && !s3_starts_with(item, prefix))
            return false;
    }
    return true;
}

static struct s3_error check_field(struct check *check, const char *name, const json_t *operand, bool is_prefix)
{
    char digits[DIGITS_BYTES];
    const bool is_bucket = s3_equal_ignoring_case(name, "bucket");
    const char *wanted = text_of(operand, digits);
    const char *value = is_bucket ? check->bucket : s3_form_value(check->form, name);

    if (wanted == NULL)
        return invalid("The value in a condition must be a string.");
    check->covers_bucket |= is_bucket;
    for (size_t i = 0; i < check->form->fields_count; i++)
        check->is_covered[i] |= s3_equal_ignoring_case(check->form->fields[i].name.at, name);
    if (value == NULL)
        return wanted[0] == '\0' ? S3_FINE : deny(check, name, "is required by the policy, and must precede the file");
    if (is_prefix ? has_prefix(name, value, wanted) : strcmp(value, wanted) == 0)
        return S3_FINE;
    return deny(check, name, "does not match its condition in the policy");
}

static bool read_size(const json_t *value, uint64_t *ret_bytes)
{
    char digits[DIGITS_BYTES];
    const char *text = text_of(value, digits);

    return text != NULL && s3_number_parse(text, ret_bytes);
}

static struct s3_error check_list(struct check *check, const json_t *list)
{
    const char *kind = json_array_size(list) == 3 ? json_string_value(json_array_get(list, 0)) : NULL;
    const char *name = json_string_value(json_array_get(list, 1));
    uint64_t least;
    uint64_t most;

    if (kind == NULL)
        return invalid("A condition must be an object with a field, or a list of three items.");
    if (s3_equal_ignoring_case(kind, "content-length-range")) {
        if (!read_size(json_array_get(list, 1), &least) || !read_size(json_array_get(list, 2), &most))
            return invalid("content-length-range needs two sizes in bytes.");
        check->verdict->bytes_min = dfs_max(check->verdict->bytes_min, least);
        check->verdict->bytes_max = dfs_min(check->verdict->bytes_max, most);
        return S3_FINE;
    }
    const bool is_prefix = s3_equal_ignoring_case(kind, "starts-with");

    if ((!is_prefix && !s3_equal_ignoring_case(kind, "eq")) || name == NULL || name[0] != '$')
        return invalid("A condition must be content-length-range, or eq or starts-with and a $FIELD.");
    return check_field(check, name + 1, json_array_get(list, 2), is_prefix);
}

static struct s3_error check_condition(struct check *check, const struct dfs_json_doc *doc,
                                       const struct dfs_json_node *condition)
{
    struct s3_error error = S3_FINE;

    if (json_object_size(condition->value) == 0)
        return check_list(check, condition->value);
    for (const struct dfs_json_node *member = dfs_json_first(doc, condition); member != NULL && error.code == S3_OK;
         member = dfs_json_next(doc, member))
        error = check_field(check, member->key, member->value, false);
    return error;
}

static struct s3_error check_coverage(const struct check *check)
{
    static const char problem[] = "has no condition in the policy; add one, or remove the field";

    for (size_t i = 0; i < check->form->fields_count; i++) {
        const char *name = check->form->fields[i].name.at;

        if (!check->is_covered[i] && !s3_starts_with(name, "x-ignore-") && !s3_starts_with(name, "x-amz-checksum-") &&
            !s3_list_has("awsaccesskeyid policy signature x-amz-signature", ' ', name))
            return deny(check, name, problem);
    }
    return check->covers_bucket ? S3_FINE : s3_error(S3_ACCESS_DENIED, "The policy needs a condition on the bucket.");
}

static struct s3_error check_document(struct check *check, const struct dfs_json_doc *doc, uint64_t now_s)
{
    const char *expiration = json_string_value(json_object_get(dfs_json_root(doc)->value, "expiration"));
    const struct dfs_json_node *conditions = dfs_json_get(doc, dfs_json_root(doc), "conditions");
    uint64_t expires_s;

    if (expiration == NULL || !s3_date_parse_iso(expiration, &expires_s))
        return invalid("The policy needs an \"expiration\" in UTC, such as 2030-01-31T12:00:00Z.");
    if (conditions == NULL || json_array_size(conditions->value) == 0)
        return invalid("The policy needs a list of \"conditions\".");
    if (now_s > expires_s)
        return s3_error(S3_ACCESS_DENIED, "Invalid according to Policy: Policy expired."); /* clients look for this */
    for (const struct dfs_json_node *at = dfs_json_first(doc, conditions); at != NULL; at = dfs_json_next(doc, at)) {
        const struct s3_error error = check_condition(check, doc, at);

        if (error.code != S3_OK)
            return error;
    }
    return check_coverage(check);
}

struct s3_error s3_form_policy_check(const struct s3_form *form, const char *bucket, uint64_t now_s,
                                     struct s3_form_verdict *ret_verdict)
{
    struct check check = {.form = form, .bucket = bucket, .verdict = ret_verdict};
    struct s3_error error = invalid(ret_verdict->message);
    struct dfs_json_doc *doc = NULL;
    struct dfs_conf_error refusal;
    struct s3_text text = {0};

    *ret_verdict = (struct s3_form_verdict){.bytes_max = UINT64_MAX};
    if (!s3_text_add_from_base64(&text, s3_form_value(form, "policy")))
        error = invalid("The policy must be encoded in base64.");
    else if (dfs_json_doc_new("policy", text.at, text.count, &doc, &refusal) == DFS_OK)
        error = check_document(&check, doc, now_s);
    else
        (void)snprintf(ret_verdict->message, sizeof ret_verdict->message, "%.250s", refusal.text);
    dfs_json_doc_free(doc);
    s3_text_close(&text);
    return error;
}
