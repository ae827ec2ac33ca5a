#include "core/s3/rules/policy.h"

#include "core/base/mem.h"
#include "core/conf/json_doc.h"
#include "core/s3/rules/wildcard.h"

#include <string.h>

#define ARN "arn:aws:s3:::"
#define BUCKET_ACTIONS S3_ACTIONS(S3_MAY_LOCATE, S3_MAY_GET)

struct s3_permission {
    uint32_t actions;
    struct s3_text key;
    bool is_exact; /* otherwise `key` is a pattern */
};

struct parser {
    const struct dfs_json_doc *doc;
    const char *bucket;
    struct s3_policy *policy;
    struct dfs_conf_error error;
    /* Of the statement. */
    uint32_t actions;
    bool names_bucket;
    bool has_condition;
    bool is_exact; /* the operator of the condition */
};

/* Each reader returns false after it has set the parser's error. */
typedef bool (*reader)(struct parser *parser, const struct dfs_json_node *node);

static bool refuse(struct parser *parser, const struct dfs_json_node *node, const char *reason)
{
    (void)dfs_json_refuse(parser->doc, node, &parser->error, "%s", reason);
    return false;
}

static const char *text_of(const struct dfs_json_node *node)
{
    return json_is_string(node->value) ? json_string_value(node->value) : "";
}

/* A single value stands for a list of one. */
static bool read_each(struct parser *parser, const struct dfs_json_node *node, reader read_one)
{
    if (!json_is_array(node->value))
        return read_one(parser, node);
    if (json_array_size(node->value) == 0)
        return refuse(parser, node, "must not be empty");
    for (node = dfs_json_first(parser->doc, node); node != NULL; node = dfs_json_next(parser->doc, node)) {
        if (!read_one(parser, node))
            return false;
    }
    return true;
}

static bool read_member(struct parser *parser, const struct dfs_json_node *object, const char *name, reader read_one)
{
    const struct dfs_json_node *member = dfs_json_get(parser->doc, object, name);

    if (member == NULL)
        (void)dfs_json_refuse(parser->doc, object, &parser->error, "\"%s\" is missing", name);
    return member != NULL && read_each(parser, member, read_one);
}

static bool has_only(struct parser *parser, const struct dfs_json_node *node, const char *names)
{
    if (!json_is_object(node->value))
        return refuse(parser, node, "must be an object");
    for (node = dfs_json_first(parser->doc, node); node != NULL; node = dfs_json_next(parser->doc, node)) {
        if (!s3_list_has(names, ',', node->key)) {
            (void)dfs_json_refuse_key(parser->doc, node, &parser->error, "is not supported; use %s", names);
            return false;
        }
    }
    return true;
}

/* Patterns --------------------------------------------------------------------------------------------------------- */

static bool matches(const char *pattern, size_t count, const char *text)
{
    struct s3_matcher *matcher = s3_matcher_new(text);
    const bool is_match = s3_matcher_accepts(matcher, pattern, count);

    s3_matcher_free(matcher);
    return is_match;
}

static void permit(struct s3_policy *policy, uint32_t actions, const char *key, bool is_exact)
{
    struct s3_permission permission = {.actions = actions, .is_exact = is_exact};

    if (actions == 0)
        return;
    s3_text_add(&permission.key, key);
    policy->permissions = dfs_grow_array(policy->permissions, policy->count, sizeof permission);
    policy->permissions[policy->count++] = permission;
    policy->actions |= actions;
}

static bool permit_like(struct parser *parser, const struct dfs_json_node *node, uint32_t actions, const char *text)
{
    if (strstr(text, "${") != NULL)
        return refuse(parser, node, "variables are not supported");
    permit(parser->policy, actions, text, false);
    return true;
}

/* Elements --------------------------------------------------------------------------------------------------------- */

static bool read_effect(struct parser *parser, const struct dfs_json_node *node)
{
    return strcmp(text_of(node), "Allow") == 0 || refuse(parser, node, "only \"Allow\" is supported");
}

static bool read_principal(struct parser *parser, const struct dfs_json_node *node)
{
    if (json_is_object(node->value))
        return has_only(parser, node, "AWS") && read_member(parser, node, "AWS", read_principal);
    return strcmp(text_of(node), "*") == 0 ||
           refuse(parser, node, "only \"*\" is supported; give an account access with dfs-auth user set --scope");
}

static bool read_action(struct parser *parser, const struct dfs_json_node *node)
{
    static const char *const names[] = {"",
#define X(name, text) "s3:" text,
                                        S3_ACTION_MAP(X)
#undef X
    };
    struct s3_text pattern = {0};
    struct s3_text name = {0};
    uint32_t actions = 0;

    s3_text_add(&pattern, text_of(node));
    s3_lowercase(pattern.at);
    for (unsigned i = S3_MAY_LOCATE; i < S3_ACTION_COUNT; i++) {
        s3_text_set(&name, names[i]);
        s3_lowercase(name.at);
        if (matches(pattern.at, pattern.count, name.at))
            actions |= 1u << i;
    }
    s3_text_close(&name);
    s3_text_close(&pattern);
    parser->actions |= actions;
    return actions != 0 ||
           refuse(parser, node, "a policy grants only listings and actions on objects, such as s3:GetObject");
}

static bool read_resource(struct parser *parser, const struct dfs_json_node *node)
{
    const char *text = strcmp(text_of(node), "*") == 0 ? ARN "*" : text_of(node);
    const char *name = strncmp(text, ARN, strlen(ARN)) == 0 ? text + strlen(ARN) : "";
    const char *slash = strchr(name, '/');
    const size_t bucket_bytes = strcspn(name, "/");
    /* Requests for objects have no prefix, so they meet no condition. */
    const uint32_t actions = parser->has_condition ? 0 : parser->actions & ~BUCKET_ACTIONS;

    if (!matches(name, bucket_bytes, parser->bucket))
        return refuse(parser, node, "must name this bucket, as " ARN "BUCKET or " ARN "BUCKET/PREFIX*");
    parser->names_bucket |= slash == NULL;
    if (slash != NULL)
        return permit_like(parser, node, actions, slash + 1);
    return name[bucket_bytes - 1] != '*' || permit_like(parser, node, actions, "*");
}

static bool read_prefix(struct parser *parser, const struct dfs_json_node *node)
{
    const uint32_t actions = parser->names_bucket ? parser->actions & BUCKET_ACTIONS : 0;

    if (!json_is_string(node->value))
        return refuse(parser, node, "must be a string");
    if (parser->is_exact)
        permit(parser->policy, actions, text_of(node), true);
    return parser->is_exact || permit_like(parser, node, actions, text_of(node));
}

static bool read_condition(struct parser *parser, const struct dfs_json_node *node)
{
    const struct dfs_json_node *comparison = dfs_json_first(parser->doc, node);

    if (json_object_size(node->value) > 1)
        return refuse(parser, node, "only one operator is supported");
    parser->is_exact = strcmp(comparison->key, "StringEquals") == 0;
    return has_only(parser, comparison, "s3:prefix") && read_member(parser, comparison, "s3:prefix", read_prefix);
}

static bool read_statement(struct parser *parser, const struct dfs_json_node *node)
{
    const struct dfs_json_node *condition = dfs_json_get(parser->doc, node, "Condition");
    const size_t before = parser->policy->count;

    if (!has_only(parser, node, "Sid, Effect, Principal, Action, Resource, Condition") ||
        (condition != NULL && !has_only(parser, condition, "StringEquals, StringLike")))
        return false;
    parser->actions = 0;
    parser->names_bucket = false;
    parser->has_condition = condition != NULL && json_object_size(condition->value) > 0;
    if (!read_member(parser, node, "Effect", read_effect) || !read_member(parser, node, "Principal", read_principal) ||
        !read_member(parser, node, "Action", read_action) || !read_member(parser, node, "Resource", read_resource) ||
        (parser->has_condition && !read_condition(parser, condition)))
        return false;
    if (parser->names_bucket && !parser->has_condition)
        permit(parser->policy, parser->actions & BUCKET_ACTIONS, "*", false);
    return parser->policy->count > before ||
           refuse(parser, node,
                  "grants nothing; listings need the resource BUCKET, and objects BUCKET/* and no condition");
}

static bool read_policy(struct parser *parser, const struct dfs_json_node *root)
{
    const struct dfs_json_node *version = dfs_json_get(parser->doc, root, "Version");
    const json_t *statements = json_object_get(root->value, "Statement");

    if (!has_only(parser, root, "Version, Id, ID, Statement"))
        return false;
    if (version != NULL && !s3_list_has("2012-10-17 2008-10-17", ' ', text_of(version)))
        return refuse(parser, version, "must be \"2012-10-17\"");
    /* MinIO's console makes a bucket private with an empty list. */
    return (json_is_array(statements) && json_array_size(statements) == 0) ||
           read_member(parser, root, "Statement", read_statement);
}

struct s3_error s3_policy_parse(const struct s3_text *document, const char *bucket, struct s3_policy *ret_policy,
                                struct s3_text *message)
{
    struct parser parser = {.bucket = bucket, .policy = ret_policy};
    struct dfs_json_doc *doc = NULL;
    bool is_valid =
        dfs_json_doc_new("policy", s3_text_string(document), document->count, &doc, &parser.error) == DFS_OK;

    *ret_policy = (struct s3_policy){0};
    parser.doc = doc;
    is_valid = is_valid && read_policy(&parser, dfs_json_root(doc));
    dfs_json_doc_free(doc);
    if (is_valid)
        return S3_FINE;
    s3_text_set(message, parser.error.text);
    return s3_error(S3_MALFORMED_POLICY, message->at);
}

void s3_policy_close(struct s3_policy *policy)
{
    for (size_t i = 0; i < policy->count; i++)
        s3_text_close(&policy->permissions[i].key);
    dfs_free(policy->permissions);
}

bool s3_policy_allows(const struct s3_policy *policy, enum s3_action action, const char *key)
{
    if (key == NULL)
        return (policy->actions >> action & 1) != 0;
    struct s3_matcher *matcher = s3_matcher_new(key);
    bool allows = false;

    for (size_t i = 0; i < policy->count && !allows; i++) {
        const struct s3_permission *at = &policy->permissions[i];
        const char *wanted = s3_text_string(&at->key);

        if ((at->actions >> action & 1) != 0)
            allows = at->is_exact ? strcmp(wanted, key) == 0 : s3_matcher_accepts(matcher, wanted, at->key.count);
    }
    s3_matcher_free(matcher);
    return allows;
}
