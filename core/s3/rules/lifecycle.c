/* A mistake must never widen a rule, so every element has to be known, and may appear only once. */
#include "core/s3/rules/lifecycle.h"

#include "core/base/assert.h"
#include "core/base/hash.h"
#include "core/base/mem.h"
#include "core/s3/format/controls.h"
#include "core/s3/format/date.h"
#include "core/s3/format/names.h"
#include "core/s3/format/object.h"

#include <string.h>

#define RULES_MAX 1000
#define ID_BYTES_MAX 255
#define DAY_S 86400
#define ROOT "LifecycleConfiguration"

enum element {
    /* These hold other elements. */
    RULE,
    FILTER,
    AND,
    TAG,
    EXPIRATION,
    ABORT,
    OLD_VERSIONS,
    TRANSITION,
    /* These hold text. */
    ID,
    STATUS,
    PREFIX,
    TAG_KEY,
    TAG_VALUE,
    LARGER,
    SMALLER,
    DAYS,
    DATE,
    MARKERS,
    ALL_VERSIONS,
    UPLOAD_DAYS,
    OLD_DAYS,
    OLD_COUNT,
    UNKNOWN
};

static const char *const paths[UNKNOWN] = {
    [RULE] = "Rule",
    [FILTER] = "Rule/Filter",
    [AND] = "Rule/Filter/And",
    [TAG] = "Rule/Filter/Tag Rule/Filter/And/Tag",
    [EXPIRATION] = "Rule/Expiration",
    [ABORT] = "Rule/AbortIncompleteMultipartUpload",
    [OLD_VERSIONS] = "Rule/NoncurrentVersionExpiration",
    [TRANSITION] = "Rule/Transition Rule/NoncurrentVersionTransition",
    [ID] = "Rule/ID",
    [STATUS] = "Rule/Status",
    [PREFIX] = "Rule/Prefix Rule/Filter/Prefix Rule/Filter/And/Prefix",
    [TAG_KEY] = "Rule/Filter/Tag/Key Rule/Filter/And/Tag/Key",
    [TAG_VALUE] = "Rule/Filter/Tag/Value Rule/Filter/And/Tag/Value",
    [LARGER] = "Rule/Filter/ObjectSizeGreaterThan Rule/Filter/And/ObjectSizeGreaterThan",
    [SMALLER] = "Rule/Filter/ObjectSizeLessThan Rule/Filter/And/ObjectSizeLessThan",
    [DAYS] = "Rule/Expiration/Days",
    [DATE] = "Rule/Expiration/Date",
    [MARKERS] = "Rule/Expiration/ExpiredObjectDeleteMarker",
    [ALL_VERSIONS] = "Rule/Expiration/ExpiredObjectAllVersions",
    [UPLOAD_DAYS] = "Rule/AbortIncompleteMultipartUpload/DaysAfterInitiation",
    [OLD_DAYS] = "Rule/NoncurrentVersionExpiration/NoncurrentDays",
    [OLD_COUNT] = "Rule/NoncurrentVersionExpiration/NewerNoncurrentVersions",
};

#define BIT(element) (1u << (element))

struct s3_lifecycle_rule {
    uint32_t elements;         /* that it has */
    uint64_t numbers[UNKNOWN]; /* their values; DATE in seconds, and 1 for Enabled or true */
    struct s3_text prefix;
    struct s3_text tags;
};

struct parser {
    struct s3_lifecycle *lifecycle;
    struct s3_lifecycle_rule rule;
    struct s3_text ids[RULES_MAX];
    size_t count; /* of the rules that have ended */
    struct s3_text key;
    struct s3_text value;
    struct s3_xml_copy copy;
    size_t start; /* of this rule in the copy */
    struct s3_text *message;
};

static bool has(const struct s3_lifecycle_rule *rule, uint32_t elements)
{
    return (rule->elements & elements) != 0;
}

static void rule_close(struct s3_lifecycle_rule *rule)
{
    s3_text_close(&rule->prefix);
    s3_text_close(&rule->tags);
}

/* Parsing ---------------------------------------------------------------------------------------------------------- */

static struct s3_error require(bool holds, enum s3_code code, const char *message)
{
    return holds ? S3_FINE : s3_error(code, message);
}

static struct s3_error check_rule(const struct s3_lifecycle_rule *rule)
{
    if (!has(rule, BIT(STATUS)))
        return s3_error(S3_MALFORMED_XML, "needs a Status");
    if (has(rule, BIT(DAYS)) && has(rule, BIT(DATE)))
        return s3_error(S3_MALFORMED_XML, "may have Days or a Date, but not both");
    if (has(rule, BIT(UPLOAD_DAYS)) && has(rule, BIT(TAG) | BIT(LARGER) | BIT(SMALLER)))
        return s3_error(S3_INVALID_REQUEST, "can select multipart uploads only by prefix");
    if (has(rule, BIT(SMALLER)) && rule->numbers[SMALLER] <= rule->numbers[LARGER])
        return s3_error(S3_INVALID_ARGUMENT, "has size limits that no object can meet");
    return require(has(rule, BIT(UNKNOWN) - BIT(DAYS)), S3_INVALID_REQUEST, "needs an action, such as Expiration/Days");
}

static struct s3_error identify_rule(struct parser *parser)
{
    struct s3_text *id = &parser->ids[parser->count];

    if (id->count == 0) /* a hash, because a client may send the rule back at another position */
        s3_text_format(id, "%016llx",
                       (unsigned long long)dfs_hash64(parser->count, parser->copy.text.at + parser->start,
                                                      parser->copy.text.count - parser->start));
    for (size_t i = 0; i < parser->count; i++) {
        if (strcmp(parser->ids[i].at, id->at) == 0)
            return s3_error(S3_INVALID_ARGUMENT, "repeats the ID of an earlier rule");
    }
    s3_xml_copy_add(&parser->copy, paths[ID], id->at);
    return S3_FINE;
}

static struct s3_error end_rule(struct parser *parser)
{
    struct s3_lifecycle *lifecycle = parser->lifecycle;
    const uint64_t upload_days = parser->rule.numbers[UPLOAD_DAYS];
    struct s3_error error = check_rule(&parser->rule);

    if (error.code != S3_OK || (error = identify_rule(parser)).code != S3_OK)
        return error;
    if (parser->rule.numbers[STATUS] == 0) {
        rule_close(&parser->rule);
    } else {
        lifecycle->rules = dfs_grow_array(lifecycle->rules, lifecycle->count, sizeof *lifecycle->rules);
        lifecycle->rules[lifecycle->count++] = parser->rule;
        if (upload_days != 0 && (lifecycle->upload_days == 0 || upload_days < lifecycle->upload_days))
            lifecycle->upload_days = upload_days;
    }
    parser->rule = (struct s3_lifecycle_rule){0};
    parser->start = parser->copy.text.count;
    parser->count++;
    return S3_FINE;
}

static struct s3_error end_tag(struct parser *parser)
{
    const struct s3_error error =
        s3_tags_add(&parser->rule.tags, S3_TAGS_MAX, s3_text_string(&parser->key), s3_text_string(&parser->value));

    parser->rule.elements &= ~(BIT(TAG_KEY) | BIT(TAG_VALUE));
    s3_text_cut(&parser->key, 0);
    s3_text_cut(&parser->value, 0);
    return require(error.code == S3_OK, error.code, "needs a valid key of its own, and may appear 10 times");
}

static struct s3_error read_date(const char *text, uint64_t *ret_time_s)
{
    /* Zero is what a date that was never set turns into. */
    return require(s3_date_parse_iso(text, ret_time_s) && *ret_time_s % DAY_S == 0 && *ret_time_s > 0,
                   S3_INVALID_ARGUMENT, "must be a midnight in UTC after 1970, such as 2030-01-31T00:00:00Z");
}

static struct s3_error read_element(struct parser *parser, enum element element, const char *text)
{
    uint64_t *number = &parser->rule.numbers[element];

    switch ((int)element) {
    case RULE:
        return end_rule(parser);
    case TAG:
        return end_tag(parser);
    case TRANSITION:
        return s3_error(S3_NOT_IMPLEMENTED, "is not supported, because there is only one storage class");
    case ID:
        s3_text_set(&parser->ids[parser->count], text);
        return require(strlen(text) <= ID_BYTES_MAX, S3_INVALID_ARGUMENT, "is longer than 255 bytes");
    case STATUS:
        *number = strcmp(text, "Enabled") == 0;
        return require(*number != 0 || strcmp(text, "Disabled") == 0, S3_MALFORMED_XML, "must be Enabled or Disabled");
    case PREFIX:
        (void)s3_key_escape(&parser->rule.prefix, s3_key_trim(text)); /* as in keys and listings */
        return require(strlen(text) <= DFS_PATH_BYTES_MAX, S3_INVALID_ARGUMENT, "is longer than any key");
    case TAG_KEY:
    case TAG_VALUE:
        s3_text_set(element == TAG_KEY ? &parser->key : &parser->value, text);
        return S3_FINE;
    case LARGER:
    case SMALLER:
    case OLD_COUNT:
        return require(s3_number_parse(text, number), S3_INVALID_ARGUMENT, "must be a number");
    case DAYS:
    case UPLOAD_DAYS:
    case OLD_DAYS:
        return require(s3_number_parse(text, number) && *number > 0, S3_INVALID_ARGUMENT, "must be a number above 0");
    case DATE:
        return read_date(text, number);
    case MARKERS:
    case ALL_VERSIONS:
        *number = strcmp(text, "true") == 0;
        return require(s3_list_has("true false", ' ', text), S3_MALFORMED_XML, "must be true or false");
    default:
        return S3_FINE;
    }
}

/* A transition is refused at its end, unless it is malformed. */
static struct s3_error read_unknown(const char *path, const char *text)
{
    uint64_t time_s;

    if (strcmp(path, "Rule/Transition/Date") == 0)
        return read_date(text, &time_s);
    return require(s3_starts_with(path, "Rule/Transition/") ||
                       s3_starts_with(path, "Rule/NoncurrentVersionTransition/"),
                   s3_starts_with(path, "Rule/") ? S3_NOT_IMPLEMENTED : S3_MALFORMED_XML, "is not supported");
}

static struct s3_error read_any(struct parser *parser, const char *path, const char *text)
{
    enum element element = RULE;

    while (element < UNKNOWN && !s3_list_has(paths[element], ' ', path))
        element++;
    if (parser->count == RULES_MAX)
        return s3_error(S3_INVALID_REQUEST, "is beyond the limit of 1000 rules");
    if (element == UNKNOWN)
        return read_unknown(path, text);
    if (element < ID && text[strspn(text, " \t\r\n")] != '\0')
        return s3_error(S3_MALFORMED_XML, "must contain elements, not text");
    if (element == PREFIX && text[0] == '\0') /* MinIO's libraries add an empty filter to a rule's prefix */
        return S3_FINE;
    if (has(&parser->rule, BIT(element) & ~BIT(TAG)))
        return s3_error(S3_MALFORMED_XML, "may appear only once");
    parser->rule.elements |= BIT(element);
    return read_element(parser, element, text);
}

static struct s3_error visit(void *ctx, const char *path, const char *text)
{
    struct parser *parser = ctx;
    const struct s3_error error = read_any(parser, path, text);

    if (error.code != S3_OK) {
        s3_text_format(parser->message, "In rule %zu, %s %s.", parser->count + 1, path, error.message);
        return s3_error(error.code, parser->message->at);
    }
    if (strcmp(path, paths[ID]) != 0)
        s3_xml_copy_add(&parser->copy, path, text);
    return S3_FINE;
}

struct s3_error s3_lifecycle_parse(struct s3_text *document, uint64_t salt, struct s3_lifecycle *ret_lifecycle,
                                   struct s3_text *message)
{
    struct parser parser = {.lifecycle = ret_lifecycle, .message = message};

    *ret_lifecycle = (struct s3_lifecycle){0};
    struct s3_error error = s3_xml_parse(document, ROOT, salt, visit, &parser);

    if (error.code == S3_OK && parser.count == 0)
        error = s3_error(S3_MALFORMED_XML, "There is no Rule; to remove all rules, use DeleteBucketLifecycle.");
    if (error.code == S3_OK) {
        s3_text_set(document, S3_XML_DECLARATION "<" ROOT " " S3_XML_NAMESPACE ">");
        s3_text_add(document, parser.copy.text.at);
        s3_text_add(document, "</" ROOT ">");
    }
    for (size_t i = 0; i < RULES_MAX; i++)
        s3_text_close(&parser.ids[i]);
    rule_close(&parser.rule);
    s3_text_close(&parser.key);
    s3_text_close(&parser.value);
    s3_text_close(&parser.copy.text);
    return error;
}

void s3_lifecycle_close(struct s3_lifecycle *lifecycle)
{
    for (size_t i = 0; i < lifecycle->count; i++)
        rule_close(&lifecycle->rules[i]);
    dfs_free(lifecycle->rules);
}

/* Evaluation ------------------------------------------------------------------------------------------------------- */

const char *s3_lifecycle_next_prefix(const struct s3_lifecycle *lifecycle, const char *previous)
{
    const char *next = NULL;

    for (size_t i = 0; i < lifecycle->count; i++) {
        const char *prefix = s3_text_string(&lifecycle->rules[i].prefix);

        if ((has(&lifecycle->rules[i], BIT(DAYS) | BIT(DATE) | BIT(OLD_DAYS)) ||
             lifecycle->rules[i].numbers[MARKERS] != 0) &&
            (previous == NULL || strncmp(prefix, previous, strlen(previous)) > 0) &&
            (next == NULL || strcmp(prefix, next) < 0))
            next = prefix;
    }
    return next;
}

static bool has_tag(const char *tags, const struct s3_pairs *wanted)
{
    struct s3_pairs pairs;

    for (s3_pairs_init(&pairs, tags); s3_pairs_next(&pairs);) {
        if (strcmp(pairs.name, wanted->name) == 0)
            return strcmp(pairs.value, wanted->value) == 0;
    }
    return false;
}

static bool selects(const struct s3_lifecycle_rule *rule, const struct s3_candidate *candidate)
{
    struct s3_pairs wanted;

    if (!s3_starts_with(candidate->key, s3_text_string(&rule->prefix)) ||
        (has(rule, BIT(LARGER)) && candidate->size_bytes <= rule->numbers[LARGER]) ||
        (has(rule, BIT(SMALLER)) && candidate->size_bytes >= rule->numbers[SMALLER]))
        return false;
    for (s3_pairs_init(&wanted, s3_text_string(&rule->tags)); s3_pairs_next(&wanted);) {
        if (!has_tag(candidate->tags, &wanted))
            return false;
    }
    return true;
}

static bool has_passed(const struct s3_lifecycle_rule *rule, enum element days, const struct s3_candidate *candidate,
                       dfs_wall_ns now, dfs_duration_ns day_ns)
{
    return has(rule, BIT(days)) && now / day_ns > candidate->arrived_at / day_ns + rule->numbers[days];
}

static bool is_due(const struct s3_lifecycle_rule *rule, const struct s3_candidate *candidate, dfs_wall_ns now,
                   dfs_duration_ns day_ns)
{
    const bool has_expired = has_passed(rule, DAYS, candidate, now, day_ns) ||
                             (has(rule, BIT(DATE)) && now / DFS_SECONDS >= rule->numbers[DATE]);

    switch (candidate->kind) {
    case S3_CURRENT_VERSION:
        return has_expired;
    case S3_OLD_VERSION:
        return has_passed(rule, OLD_DAYS, candidate, now, day_ns) && candidate->newer >= rule->numbers[OLD_COUNT];
    case S3_LONE_MARKER:
        return has_expired || rule->numbers[MARKERS] != 0;
    case S3_UPLOAD:
        return has_passed(rule, UPLOAD_DAYS, candidate, now, day_ns);
    }
    dfs_unreachable("unknown kind of candidate");
}

bool s3_lifecycle_is_due(const struct s3_lifecycle *lifecycle, const struct s3_candidate *candidate, dfs_wall_ns now,
                         dfs_duration_ns day_ns)
{
    for (size_t i = 0; i < lifecycle->count; i++) {
        if (is_due(&lifecycle->rules[i], candidate, now, day_ns) && selects(&lifecycle->rules[i], candidate))
            return true;
    }
    return false;
}
