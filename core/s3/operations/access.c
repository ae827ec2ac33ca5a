#include "core/s3/operations/access.h"

#include "core/auth/token.h"
#include "core/s3/operations/sweeper.h"
#include "core/s3/operations/walk.h"
#include "core/s3/operations/rights.h"
#include "core/s3/rules/setting_anchor.h"

#include <stdio.h>

bool s3_is_listed_as_public(const struct s3_exchange *exchange)
{
    const char *list = exchange->s3->config.public;
    char prefix[3 * S3_PATH_BYTES];
    const char *item;
    size_t count;

    while (list != NULL && exchange->action == S3_MAY_GET && s3_list_next(&list, ' ', &item, &count)) {
        (void)snprintf(prefix, sizeof prefix, "%.*s", (int)count, item);
        if (count >= sizeof prefix || !s3_percent_decode(prefix, false))
            continue;
        char *key = prefix + strcspn(prefix, "/");

        if (*key == '/')
            *key++ = '\0';
        if (strcmp(prefix, exchange->head.bucket) == 0 && s3_starts_with(exchange->head.key, key))
            return true;
    }
    return false;
}

/* NULL: the keys are in the body. */
static const char *key_of(const struct s3_exchange *exchange)
{
    if (exchange->action < S3_MAY_GET)
        return s3_listing_prefix(exchange);
    return exchange->head.key[0] != '\0' ? exchange->head.key : NULL;
}

/* An account with access to a part of the bucket keeps its own uploads and batch deletions. */
static bool is_in_scope(const struct s3_exchange *exchange)
{
    const char *scope = exchange->key.key->grant.scope;
    const char mode = exchange->action >= S3_MAY_LIST_PARTS ? 'w' : 'r';
    const bool spans_bucket = key_of(exchange) == NULL || exchange->action == S3_MAY_LIST_UPLOADS;
    struct s3_place place;

    if (s3_place_of(s3_root(exchange), exchange->head.bucket, exchange->head.key, &place).code != S3_OK)
        return true; /* it fails anyway */
    const size_t bytes = strlen(place.path);

    return dfs_scope_allows(scope, mode, place.path, bytes) ||
           (spans_bucket &&
            (dfs_scope_allows(scope, 'w', place.path, bytes) || dfs_scope_leads_through(scope, place.path, bytes)));
}

static void use_key(struct s3_exchange *exchange)
{
    if (!s3_failed(exchange, s3_key_use_account(exchange->key.key, &exchange->account)))
        exchange->then(exchange);
}

/* The metadata server has the last word on a signed request. */
static void do_without_policy(struct s3_exchange *exchange, struct s3_error error)
{
    if (exchange->signature.kind != S3_UNSIGNED)
        use_key(exchange);
    else
        s3_fail(exchange, error);
}

static struct s3_error denial(const struct s3_exchange *exchange)
{
    return s3_error(S3_ACCESS_DENIED, exchange->body.form != NULL
                                          ? "The form has no policy and signature before its file."
                                          : "The request is not signed, and no bucket policy allows it.");
}

/* The objects that a tree command brings must not be public until the cache expires. */
static bool checks_anchor(const struct s3_exchange *exchange)
{
    return exchange->policy->anchor[0] != '\0' && s3_account_may(exchange->account, 'r', exchange->place.path);
}

/* The cached policy is outdated, or another gateway has replaced it. */
static void authorize_again(struct s3_exchange *exchange)
{
    s3_settings_expire(exchange->s3->settings, &exchange->policy->name);
    s3_setting_assign(&exchange->policy, NULL);
    s3_author_leave(&exchange->author);
    s3_account_leave(exchange->account);
    exchange->account = NULL;
    s3_authorize(exchange, exchange->then);
}

/* Since the policy was cached, a private directory may have taken the bucket's name. */
static void on_bucket(struct s3_exchange *exchange, const struct dfs_client_result *result)
{
    const struct dfs_m_looked *looked = result->message;

    if (result->status != DFS_OK && !s3_is_absent(result->status))
        s3_fail(exchange, s3_error_of(exchange, result));
    else if (result->status != DFS_OK || looked->item.entry != exchange->policy->inode)
        s3_fail(exchange, s3_error(S3_ACCESS_DENIED, "No bucket policy allows this request."));
    else if (checks_anchor(exchange) && s3_anchor_is_lost(exchange->policy, looked))
        authorize_again(exchange);
    else
        exchange->then(exchange);
}

static void on_author(struct s3_author *author, struct s3_error error)
{
    struct s3_exchange *exchange = dfs_container_of(author, struct s3_exchange, author);

    if (error.code != S3_OK) {
        s3_interrupt(exchange, error);
        return;
    }
    exchange->account = author->account; /* the exchange leaves it when it is freed */
    author->account = NULL;
    if (s3_failed(exchange, s3_place_of(s3_root(exchange), exchange->head.bucket, "", &exchange->place)))
        return;
    struct dfs_m_look look = s3_look_request(exchange->place.path, true);

    look.wants_details = checks_anchor(exchange);
    s3_ask(exchange, DFS_CLIENT_LOOK, &look, on_bucket);
}

static void on_block_of_policy(struct s3_reader *reader, const struct s3_reading *reading)
{
    struct s3_exchange *exchange = dfs_container_of(reader, struct s3_exchange, reader);
    const struct s3_error error = s3_check_block(reading, S3_RESTRICTS);

    if (error.code == S3_OK) {
        s3_author_use(exchange->s3, exchange->policy, &exchange->author, on_author);
    } else {
        s3_setting_assign(&exchange->policy, NULL);
        do_without_policy(exchange, error);
    }
}

static void on_block_of_listed(struct s3_reader *reader, const struct s3_reading *reading)
{
    struct s3_exchange *exchange = dfs_container_of(reader, struct s3_exchange, reader);

    if (!s3_failed(exchange, s3_check_block(reading, S3_RESTRICTS)))
        use_key(exchange);
}

/* Tags choose the rules by which an object expires, and a condition tests a guess about the present object. */
static bool is_permitted(const struct s3_exchange *exchange, const struct s3_setting *policy)
{
    const struct s3_conditions conditions = s3_conditions_of(&exchange->head);
    const char *tags = s3_field(exchange, "x-amz-tagging");
    const char *key = key_of(exchange);
    const bool sets_tags = exchange->action == S3_MAY_PUT && tags != NULL && tags[0] != '\0';
    const bool compares =
        exchange->action >= S3_MAY_PUT && (conditions.match != NULL || conditions.unmodified_since != NULL ||
                                           (conditions.none_match != NULL && strcmp(conditions.none_match, "*") != 0));

    return s3_policy_permits(exchange, policy, exchange->action, key) &&
           (!sets_tags || s3_policy_permits(exchange, policy, S3_MAY_PUT_TAGS, key)) &&
           (!compares || s3_policy_permits(exchange, policy, S3_MAY_GET, key));
}

static void on_policy(struct s3_reader *reader, const struct s3_reading *reading)
{
    struct s3_exchange *exchange = dfs_container_of(reader, struct s3_exchange, reader);

    if (reading->standing == S3_SETTING_UNAVAILABLE) {
        do_without_policy(exchange, S3_SETTING_FAILURE);
    } else if (reading->standing == S3_SETTING_DISABLED) {
        s3_sweeper_note(exchange->s3->sweeper, true);
        do_without_policy(exchange, s3_error(S3_ACCESS_DENIED, S3_AUTHOR_IS_GONE));
    } else if (reading->standing == S3_SETTING_OUTDATED) {
        s3_sweeper_note(exchange->s3->sweeper, true);
        do_without_policy(exchange, denial(exchange));
    } else if (reading->standing != S3_SETTING_IN_FORCE || !is_permitted(exchange, reading->setting)) {
        do_without_policy(exchange, denial(exchange));
    } else {
        s3_setting_assign(&exchange->policy, reading->setting);
        s3_read_block(exchange, on_block_of_policy);
    }
}

void s3_authorize(struct s3_exchange *exchange, s3_then then)
{
    const bool is_signed = exchange->signature.kind != S3_UNSIGNED;
    struct s3_setting_name name;

    exchange->then = then;
    if (!is_signed && s3_is_listed_as_public(exchange))
        s3_read_block(exchange, on_block_of_listed);
    else if ((s3_public_actions(&exchange->s3->config) >> exchange->action & 1) == 0 ||
             !s3_setting_name_init(&name, exchange->head.bucket, S3_POLICY) || (is_signed && is_in_scope(exchange)))
        do_without_policy(exchange, denial(exchange));
    else
        s3_settings_read(exchange->s3->settings, &name, &exchange->reader, on_policy);
}
