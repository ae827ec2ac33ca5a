#include "core/s3/server/cross_origin.h"

/* The texts are values of headers; NULL: none. */
struct verdict {
    enum s3_origin_match match;
    const char *methods;
    const char *exposed;
    const char *max_age_s;
};

static bool is_preflight(const struct s3_exchange *exchange)
{
    return strcmp(exchange->head.method, "OPTIONS") == 0;
}

static const char *announced(const struct s3_exchange *exchange, const char *name, const char *otherwise)
{
    return is_preflight(exchange) && s3_field(exchange, name) != NULL ? s3_field(exchange, name) : otherwise;
}

static struct verdict judge(const struct s3_exchange *exchange)
{
    const char *origin = s3_field(exchange, "origin");

    if (exchange->cors == NULL)
        return (struct verdict){s3_origin_match(exchange->s3->config.cors_origins, origin),
                                "GET, HEAD, PUT, POST, DELETE", "*", "3600"};
    const struct s3_cors_rule *rule = s3_cors_find(
        &exchange->cors->cors, origin, announced(exchange, "access-control-request-method", exchange->head.method),
        announced(exchange, "access-control-request-headers", ""));

    if (rule == NULL)
        return (struct verdict){.match = S3_ORIGIN_REFUSED};
    const bool is_named = strchr(origin, '*') == NULL && s3_list_has(rule->origins.at, ',', origin);

    return (struct verdict){is_named ? S3_ORIGIN_NAMED : S3_ORIGIN_WILDCARD, rule->methods.at, rule->exposed.at,
                            rule->max_age_s.at};
}

bool s3_origin_is_allowed(const struct s3_exchange *exchange)
{
    return judge(exchange).match != S3_ORIGIN_REFUSED;
}

/* With credentials, browsers do not take * for all names. */
static void expose_by_name(struct s3_exchange *exchange)
{
    const char *at = exchange->response.header.at;
    struct s3_text names = {0};

    s3_text_add(&names, "*, Date");
    for (size_t i = 0; i < 2 * exchange->response.fields_count; i++, at += strlen(at) + 1) {
        if (i % 2 == 0)
            s3_text_format(&names, ", %s", at);
    }
    s3_add_field(exchange, "Access-Control-Expose-Headers", names.at);
    s3_text_close(&names);
}

static void add_optional(struct s3_exchange *exchange, const char *name, const char *value)
{
    if (value != NULL)
        s3_add_field(exchange, name, value);
}

static void add_permission(struct s3_exchange *exchange, struct verdict verdict)
{
    if (verdict.match == S3_ORIGIN_NAMED && s3_list_has(verdict.exposed, ',', "*"))
        expose_by_name(exchange);
    else
        add_optional(exchange, "Access-Control-Expose-Headers", verdict.exposed);
    add_optional(exchange, "Access-Control-Allow-Credentials", verdict.match == S3_ORIGIN_NAMED ? "true" : NULL);
    s3_add_field(exchange, "Access-Control-Allow-Origin", s3_field(exchange, "origin"));
    if (!is_preflight(exchange))
        return;
    s3_add_field(exchange, "Access-Control-Allow-Methods", verdict.methods);
    add_optional(exchange, "Access-Control-Allow-Headers", s3_field(exchange, "access-control-request-headers"));
    add_optional(exchange, "Access-Control-Max-Age", verdict.max_age_s);
}

void s3_add_cors_fields(struct s3_exchange *exchange)
{
    const struct verdict verdict = judge(exchange);

    if (verdict.match != S3_ORIGIN_REFUSED)
        add_permission(exchange, verdict);
    /* A request without an Origin does not read the rules, and a cache must not reuse its response for a script. */
    s3_add_field(exchange, "Vary", "Origin");
}
