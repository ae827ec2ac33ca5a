#include "core/s3/rules/cors.h"

#include "core/base/mem.h"
#include "core/s3/format/head.h"

#include <string.h>
#include <strings.h>

#define RULES_MAX 100
#define ECHOED_BYTES_MAX 4096 /* of a list that goes into responses */
#define HEADERS_MAX 100       /* of a preflight, since each is compared with every pattern */

struct parser {
    struct s3_cors *cors;
    struct s3_cors_rule rule;
};

static void rule_close(struct s3_cors_rule *rule)
{
    s3_text_close(&rule->origins);
    s3_text_close(&rule->methods);
    s3_text_close(&rule->headers);
    s3_text_close(&rule->exposed);
    s3_text_close(&rule->max_age_s);
}

static struct s3_error add(struct s3_text *list, const char *item, bool is_valid, const char *message)
{
    s3_text_format(list, "%s%s", list->count > 0 ? ", " : "", item);
    return is_valid ? S3_FINE : s3_error(S3_INVALID_REQUEST, message);
}

static bool is_pattern(const char *text)
{
    return text[0] != '\0' && s3_field_value_is_valid(text) && strpbrk(text, ", \t") == NULL &&
           strchr(text, '*') == strrchr(text, '*');
}

static struct s3_error end_rule(struct parser *parser)
{
    struct s3_cors *cors = parser->cors;

    if (parser->rule.origins.count == 0 || parser->rule.methods.count == 0)
        return s3_error(S3_MALFORMED_XML, "Each CORSRule needs an AllowedOrigin and an AllowedMethod.");
    if (cors->count == RULES_MAX || parser->rule.methods.count + parser->rule.exposed.count > ECHOED_BYTES_MAX)
        return s3_error(S3_INVALID_REQUEST, "A bucket has at most 100 CORS rules, each with 4 KiB of ExposeHeader.");
    cors->rules = dfs_grow_array(cors->rules, cors->count, sizeof *cors->rules);
    cors->rules[cors->count++] = parser->rule;
    parser->rule = (struct s3_cors_rule){0};
    return S3_FINE;
}

static struct s3_error visit(void *ctx, const char *path, const char *text)
{
    struct s3_cors_rule *rule = &((struct parser *)ctx)->rule;
    uint64_t seconds;

    if (strcmp(path, "CORSRule") == 0)
        return end_rule(ctx);
    if (strcmp(path, "CORSRule/AllowedOrigin") == 0)
        return add(&rule->origins, text, is_pattern(text), "AllowedOrigin must be one origin, with at most one *.");
    if (strcmp(path, "CORSRule/AllowedHeader") == 0)
        return add(&rule->headers, text, is_pattern(text), "AllowedHeader must be one name, with at most one *.");
    if (strcmp(path, "CORSRule/ExposeHeader") == 0)
        return add(&rule->exposed, text, s3_field_name_is_valid(text), "ExposeHeader must be the name of one header.");
    if (strcmp(path, "CORSRule/AllowedMethod") == 0)
        return add(&rule->methods, text, s3_list_has("GET HEAD PUT POST DELETE", ' ', text),
                   "AllowedMethod must be GET, HEAD, PUT, POST or DELETE.");
    if (strcmp(path, "CORSRule/MaxAgeSeconds") == 0)
        return add(&rule->max_age_s, text,
                   rule->max_age_s.count == 0 && strlen(text) <= 10 && s3_number_parse(text, &seconds),
                   "MaxAgeSeconds must be one number of at most 10 digits.");
    if (strcmp(path, "CORSRule/ID") == 0)
        return S3_FINE;
    return s3_error(S3_MALFORMED_XML, "The elements of a CORSRule are ID, AllowedOrigin, AllowedMethod, AllowedHeader, "
                                      "ExposeHeader and MaxAgeSeconds.");
}

struct s3_error s3_cors_parse(const struct s3_text *document, uint64_t salt, struct s3_cors *ret_cors)
{
    struct parser parser = {.cors = ret_cors};

    *ret_cors = (struct s3_cors){0};
    const struct s3_error error = s3_xml_parse(document, "CORSConfiguration", salt, visit, &parser);

    rule_close(&parser.rule);
    if (error.code == S3_OK && ret_cors->count == 0)
        return s3_error(S3_MALFORMED_XML, "There is no CORSRule; to remove all rules, use DeleteBucketCors.");
    return error;
}

void s3_cors_close(struct s3_cors *cors)
{
    for (size_t i = 0; i < cors->count; i++)
        rule_close(&cors->rules[i]);
    dfs_free(cors->rules);
}

static bool matches_any(const struct s3_text *patterns, const char *text, size_t length)
{
    const char *list = s3_text_string(patterns);
    const char *item;
    size_t count;

    while (s3_list_next(&list, ',', &item, &count)) {
        const char *star = memchr(item, '*', count);
        const size_t head = star != NULL ? (size_t)(star - item) : count;
        const size_t tail = star != NULL ? count - head - 1 : 0;

        if ((star != NULL ? length >= head + tail : length == count) && strncasecmp(text, item, head) == 0 &&
            strncasecmp(text + length - tail, item + count - tail, tail) == 0)
            return true;
    }
    return false;
}

static bool allows_headers(const struct s3_cors_rule *rule, const char *headers)
{
    const char *name;
    size_t count;

    for (size_t i = 0; s3_list_next(&headers, ',', &name, &count); i++) {
        if (i == HEADERS_MAX || !matches_any(&rule->headers, name, count))
            return false;
    }
    return true;
}

const struct s3_cors_rule *s3_cors_find(const struct s3_cors *cors, const char *origin, const char *method,
                                        const char *headers)
{
    for (size_t i = 0; i < cors->count; i++) {
        const struct s3_cors_rule *rule = &cors->rules[i];

        if (matches_any(&rule->origins, origin, strlen(origin)) && s3_list_has(rule->methods.at, ',', method) &&
            allows_headers(rule, headers))
            return rule;
    }
    return NULL;
}
