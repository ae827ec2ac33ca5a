#include "core/s3/rules/cross_origin.h"

/* The texts are values of headers; NULL: none. */
struct verdict {
    enum s3_origin_match match;
    const char *methods;
    const char *exposed;
    const char *max_age_s;
};

static bool is_preflight(const struct s3_cors_request *request)
{
    return strcmp(request->head->method, "OPTIONS") == 0;
}

static const char *announced(const struct s3_cors_request *request, const char *name, const char *otherwise)
{
    return is_preflight(request) && s3_head_field(request->head, name) != NULL ? s3_head_field(request->head, name)
                                                                               : otherwise;
}

static struct verdict judge(const struct s3_cors_request *request)
{
    const char *origin = s3_head_field(request->head, "origin");

    if (request->rules == NULL)
        return (struct verdict){s3_origin_match(request->origins, origin), "GET, HEAD, PUT, POST, DELETE", "*", "3600"};
    const struct s3_cors_rule *rule = s3_cors_find(
        &request->rules->cors, origin, announced(request, "access-control-request-method", request->head->method),
        announced(request, "access-control-request-headers", ""));

    if (rule == NULL)
        return (struct verdict){.match = S3_ORIGIN_REFUSED};
    const bool is_named = strchr(origin, '*') == NULL && s3_list_has(rule->origins.at, ',', origin);

    return (struct verdict){is_named ? S3_ORIGIN_NAMED : S3_ORIGIN_WILDCARD, rule->methods.at, rule->exposed.at,
                            rule->max_age_s.at};
}

bool s3_origin_is_allowed(const struct s3_cors_request *request)
{
    return judge(request).match != S3_ORIGIN_REFUSED;
}

/* With credentials, browsers do not take * for all names. */
static const char *list_names(const struct s3_text *header, struct s3_text *names)
{
    s3_text_add(names, "*, Date");
    for (size_t i = 0, at = 0; at < header->count; i++, at += strlen(header->at + at) + 1) {
        if (i % 2 == 0)
            s3_text_format(names, ", %s", header->at + at);
    }
    return names->at;
}

static size_t add_optional(struct s3_text *header, const char *name, const char *value)
{
    if (value == NULL)
        return 0;
    DFS_ASSERT(s3_field_value_is_valid(value));
    s3_text_add_bytes(header, name, strlen(name) + 1);
    s3_text_add_bytes(header, value, strlen(value) + 1);
    return 1;
}

size_t s3_add_cors_fields(const struct s3_cors_request *request, struct s3_text *header)
{
    struct verdict verdict = judge(request);
    struct s3_text names = {0};
    /* A request without an Origin does not read the rules, and a cache must not reuse its response for a script. */
    size_t count = add_optional(header, "Vary", "Origin");

    if (verdict.match == S3_ORIGIN_REFUSED)
        return count;
    if (verdict.match == S3_ORIGIN_NAMED && s3_list_has(verdict.exposed, ',', "*"))
        verdict.exposed = list_names(header, &names);
    count += add_optional(header, "Access-Control-Expose-Headers", verdict.exposed);
    count += add_optional(header, "Access-Control-Allow-Credentials", verdict.match == S3_ORIGIN_NAMED ? "true" : NULL);
    count += add_optional(header, "Access-Control-Allow-Origin", s3_head_field(request->head, "origin"));
    if (is_preflight(request)) {
        count += add_optional(header, "Access-Control-Allow-Methods", verdict.methods);
        count += add_optional(header, "Access-Control-Allow-Headers",
                              announced(request, "access-control-request-headers", NULL));
        count += add_optional(header, "Access-Control-Max-Age", verdict.max_age_s);
    }
    s3_text_close(&names);
    return count;
}
