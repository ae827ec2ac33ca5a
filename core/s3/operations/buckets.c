/* Buckets, which are the directories below the gateway's root. */
#include "core/s3/operations/janitor.h"
#include "core/s3/operations/lookup.h"
#include "core/s3/operations/operations.h"
#include "core/s3/operations/rights.h"
#include "core/s3/operations/setting_change.h"
#include "core/s3/operations/sweeper.h"
#include "core/s3/operations/walk.h"
#include "core/s3/server/body.h"
#include "core/wire/object_version.h"

#include <stdio.h>

#define BUCKETS_PAGE_MAX 10000
#define REMAINS_PAGE 16 /* the first object ends that walk */

struct creation {
    struct s3_change tags; /* without a setting if there are none */
    bool is_new;
    bool has_locked;
    enum s3_code code; /* with which it fails once the new bucket is removed again */
    char message[DFS_WORDS_BYTES_MAX + 1];
};

static void respond_created(struct s3_exchange *exchange)
{
    char location[S3_PATH_BYTES];

    (void)snprintf(location, sizeof location, "/%s", exchange->head.bucket);
    s3_add_field(exchange, "Location", location);
    s3_respond(exchange, 200);
}

static void on_undone(struct s3_exchange *exchange, const struct dfs_client_result *result)
{
    const struct creation *creation = (const struct creation *)exchange->work;

    s3_fail(exchange, s3_error(result->status == DFS_OK || s3_is_absent(result->status) ? creation->code : S3_INTERNAL,
                               creation->message));
}

/* A refusal must change nothing. */
static void fail_creation(struct s3_exchange *exchange, struct s3_error error)
{
    struct creation *creation = (struct creation *)exchange->work;
    const struct dfs_m_unlink unlink = {
        .path = dfs_text_of(exchange->place.path), .kind = DFS_KIND_FOLDER, .discards = 1};

    if (!creation->is_new) {
        s3_fail(exchange, creation->has_locked ? s3_error(S3_INTERNAL, s3_error_message(error)) : error);
        return;
    }
    creation->code = error.code;
    (void)snprintf(creation->message, sizeof creation->message, "%s", s3_error_message(error));
    s3_ask(exchange, DFS_CLIENT_UNLINK, &unlink, on_undone);
}

static void on_tagged(struct s3_exchange *exchange, struct s3_error error)
{
    if (error.code == S3_OK)
        respond_created(exchange);
    else
        fail_creation(exchange, error);
}

/* An existing bucket gets the tags too, because the request may be the repetition of one that has failed. */
static void tag_bucket(struct s3_exchange *exchange)
{
    if (((const struct creation *)exchange->work)->tags.setting != NULL)
        s3_change_apply(exchange, on_tagged);
    else
        respond_created(exchange);
}

static void on_locked(struct s3_exchange *exchange, struct s3_error error)
{
    ((struct creation *)exchange->work)->has_locked = error.code == S3_OK;
    if (error.code == S3_OK)
        tag_bucket(exchange);
    else
        fail_creation(exchange, error);
}

/* A repeated request must not remove the default retention. */
static void lock_bucket(struct s3_exchange *exchange)
{
    if (exchange->versioning.has_lock != 0)
        tag_bucket(exchange);
    else
        s3_set_versioning(exchange, (struct dfs_w_versioning){.state = DFS_VERSIONING_ENABLED, .has_lock = 1},
                          on_locked);
}

static void on_created(struct s3_exchange *exchange, const struct dfs_client_result *result)
{
    const char *lock = s3_field(exchange, "x-amz-bucket-object-lock-enabled");

    ((struct creation *)exchange->work)->is_new = result->status == DFS_OK;
    if (result->status != DFS_OK && result->status != DFS_EXISTS)
        s3_fail(exchange, s3_error_of_change(exchange, result));
    else if (lock == NULL || !s3_equal_ignoring_case(lock, "true"))
        tag_bucket(exchange);
    else if (result->status == DFS_OK)
        lock_bucket(exchange);
    else
        s3_look_bucket(exchange, &exchange->place, lock_bucket);
}

static struct s3_error visit_configuration(void *ctx, const char *path, const char *text)
{
    if (s3_starts_with(path, "Tags/"))
        s3_xml_copy_add(ctx, path + strlen("Tags/"), text);
    else if (strcmp(path, "LocationConstraint") != 0 && strcmp(path, "Tags") != 0) /* any region */
        return s3_error(S3_NOT_IMPLEMENTED, "CreateBucket accepts only a LocationConstraint and Tags.");
    return S3_FINE;
}

/* false: the exchange has failed. */
static bool read_configuration(struct s3_exchange *exchange, struct s3_change *change)
{
    struct s3_xml_copy tags = {0};
    bool is_valid = s3_body_parse(exchange, "CreateBucketConfiguration", visit_configuration, &tags);

    if (is_valid && tags.text.count > 0) {
        s3_text_format(s3_change_begin(change, S3_BUCKET_TAGS),
                       "<Tagging " S3_XML_NAMESPACE "><TagSet>%s</TagSet></Tagging>", tags.text.at);
        is_valid = !s3_failed(exchange, s3_change_check(change));
    }
    s3_text_close(&tags.text);
    return is_valid;
}

void s3_create_bucket(struct s3_exchange *exchange)
{
    const struct dfs_m_make make = {.path = dfs_text_of(exchange->place.path), .kind = DFS_KIND_FOLDER, .is_object = 1};
    struct creation *creation = s3_change_new(exchange, sizeof *creation, S3_BUCKET_TAGS);

    if (!s3_bucket_name_is_valid(exchange->head.bucket))
        s3_fail_code(exchange, S3_INVALID_BUCKET_NAME);
    else if (exchange->body.payload.length == 0 || read_configuration(exchange, &creation->tags))
        s3_ask(exchange, DFS_CLIENT_MAKE, &make, on_created);
}

/* Why a bucket is not empty, which the user cannot tell if listings show nothing. */
struct remains {
    struct s3_walk walk;
    bool has_objects;
    bool has_history;
    char directory[S3_PATH_BYTES]; /* in the history */
};

static void unlink_bucket(struct s3_exchange *exchange);

static bool visit_remains(struct s3_exchange *exchange, const char *path)
{
    struct remains *remains = (struct remains *)exchange->work;
    const size_t bucket_bytes = strlen(remains->walk.prefix);
    const char *key = path + bucket_bytes;

    if (s3_starts_with(key, DFS_HISTORY_NAME "/")) {
        remains->has_history = true;
        remains->walk.skipped_bytes = bucket_bytes + strlen(DFS_HISTORY_NAME "/");
    }
    remains->has_objects = key[0] != '\0' && s3_key_check(key).code == S3_OK;
    return !remains->has_objects;
}

static void fail_with_remains(struct s3_exchange *exchange)
{
    const struct remains *remains = (const struct remains *)exchange->work;
    struct s3_text message = {0};

    s3_text_format(&message,
                   "The bucket has no objects, but still has %s. List what remains with dfs ls -lR /%s, and remove it "
                   "with dfs rm -r.",
                   remains->has_history ? "the hidden directory " DFS_HISTORY_NAME ", with a copied bucket's versions"
                                        : "symbolic links, directories with a quota, snapshot or storage label, "
                                          "or other entries that S3 does not show",
                   exchange->place.path);
    s3_fail(exchange, s3_error(S3_BUCKET_NOT_EMPTY, remains->has_objects ? NULL : message.at));
    s3_text_close(&message);
}

/* Empty directories of the history, which no S3 request can name, are removed one by one. */
static void prune_history(struct s3_exchange *exchange);

static void on_pruned(struct s3_exchange *exchange, const struct dfs_client_result *result)
{
    const struct remains *remains = (const struct remains *)exchange->work;

    if (result->status != DFS_OK)
        fail_with_remains(exchange);
    else if (strchr(remains->directory + strlen(remains->walk.prefix), '/') != NULL)
        prune_history(exchange);
    else
        unlink_bucket(exchange);
}

static void read_directory(struct s3_exchange *exchange);

static void on_directory(struct s3_exchange *exchange, const struct dfs_client_result *result)
{
    struct remains *remains = (struct remains *)exchange->work;
    const struct dfs_m_folder_page *page = result->status == DFS_OK ? result->message : NULL;
    const size_t bytes = strlen(remains->directory);

    if (page == NULL || (page->items_count > 0 && page->items[0].kind != DFS_KIND_FOLDER)) {
        fail_with_remains(exchange);
    } else if (page->items_count == 0) {
        s3_ask(exchange, DFS_CLIENT_UNLINK,
               &(struct dfs_m_unlink){.path = dfs_text_of(remains->directory), .kind = DFS_KIND_FOLDER, .discards = 1},
               on_pruned);
    } else {
        (void)snprintf(remains->directory + bytes, sizeof remains->directory - bytes, "/%.*s",
                       (int)page->items[0].name.count, page->items[0].name.at);
        read_directory(exchange);
    }
}

static void read_directory(struct s3_exchange *exchange)
{
    const struct remains *remains = (const struct remains *)exchange->work;

    s3_ask(exchange, DFS_CLIENT_READ_FOLDER,
           &(struct dfs_m_read_folder){.path = dfs_text_of(remains->directory), .after = {"", 0}, .limit = 1},
           on_directory);
}

static void prune_history(struct s3_exchange *exchange)
{
    struct remains *remains = (struct remains *)exchange->work;
    const bool fits = strlen(remains->walk.prefix) + strlen(DFS_HISTORY_NAME) <= DFS_PATH_BYTES_MAX;

    if (remains->has_objects || remains->has_history || !fits) {
        fail_with_remains(exchange);
        return;
    }
    strcpy(remains->directory, remains->walk.prefix);
    strcat(remains->directory, DFS_HISTORY_NAME);
    read_directory(exchange);
}

static void find_remains(struct s3_exchange *exchange)
{
    struct remains *remains = s3_work_new(exchange, sizeof *remains, (struct s3_work){0});
    struct s3_walk *walk = &remains->walk;

    s3_place_bucket(&exchange->place, true, walk->prefix);
    walk->is_recursive = true;
    walk->wants_versions = true;
    walk->limit = REMAINS_PAGE;
    walk->visit = visit_remains;
    walk->end = prune_history;
    s3_walk_start(exchange);
}

static void on_deleted(struct s3_exchange *exchange, const struct dfs_client_result *result)
{
    /* An empty directory that has snapshots is NOT_EMPTY too, but not PLAIN. */
    const bool has_entries = result->status == DFS_NOT_EMPTY && result->reason == DFS_REASON_PLAIN;

    if (has_entries && !result->may_be_committed) {
        (exchange->work == NULL ? find_remains : fail_with_remains)(exchange);
        return;
    }
    if (result->status != DFS_OK) {
        s3_fail(exchange,
                s3_is_absent(result->status) ? s3_error(S3_NO_BUCKET, NULL) : s3_error_of_change(exchange, result));
        return;
    }
    s3_janitor_purge_bucket(exchange->s3->janitor, exchange->bucket_entry);
    s3_sweeper_visit(exchange->s3->sweeper, exchange->head.bucket, exchange->bucket_entry);
    s3_respond(exchange, 204);
}

static void unlink_bucket(struct s3_exchange *exchange)
{
    s3_ask(exchange, DFS_CLIENT_UNLINK,
           &(struct dfs_m_unlink){.path = dfs_text_of(exchange->place.path), .kind = DFS_KIND_FOLDER}, on_deleted);
}

void s3_delete_bucket(struct s3_exchange *exchange)
{
    if (!s3_failed(exchange, s3_check_whole_bucket(exchange)))
        s3_look_bucket(exchange, &exchange->place, unlink_bucket);
}

static void respond_head(struct s3_exchange *exchange)
{
    s3_add_field(exchange, "x-amz-bucket-region", "us-east-1");
    s3_respond(exchange, 200);
}

void s3_head_bucket(struct s3_exchange *exchange)
{
    s3_look_bucket(exchange, &exchange->place, respond_head);
}

/* ListBuckets ------------------------------------------------------------------------------------------------------ */

struct listing {
    struct s3_walk walk;
    size_t root_bytes; /* with its '/' */
    uint32_t left;
    bool is_truncated;
    char last[S3_PATH_BYTES];
};

static bool visit_bucket(struct s3_exchange *exchange, const char *path)
{
    struct listing *listing = (struct listing *)exchange->work;
    struct s3_text *xml = &exchange->response.text;
    char name[S3_PATH_BYTES];

    strcpy(name, path + listing->root_bytes);
    name[strcspn(name, "/")] = '\0';
    if (exchange->found.item.kind != DFS_KIND_FOLDER || !s3_bucket_name_is_usable(name))
        return true;
    listing->is_truncated = listing->left-- == 0;
    if (listing->is_truncated)
        return false;
    strcpy(listing->last, path + listing->root_bytes);
    s3_text_add(xml, "<Bucket>");
    s3_text_element(xml, "Name", name);
    s3_time_element(xml, "CreationDate", exchange->found.item.changed_ns);
    s3_text_add(xml, "</Bucket>");
    return true;
}

static void respond_buckets(struct s3_exchange *exchange)
{
    const struct listing *listing = (const struct listing *)exchange->work;
    struct s3_text *xml = &exchange->response.text;

    s3_text_add(xml, "</Buckets>");
    if (listing->is_truncated)
        s3_token_element(xml, "ContinuationToken", listing->last);
    if (s3_parameter(exchange, "prefix") != NULL)
        s3_text_element(xml, "Prefix", s3_parameter(exchange, "prefix"));
    s3_respond_xml(exchange, "ListAllMyBucketsResult");
}

void s3_list_buckets(struct s3_exchange *exchange)
{
    struct listing *listing = s3_work_new(exchange, sizeof *listing, (struct s3_work){0});
    const char *prefix = s3_parameter_or_empty(exchange, "prefix");
    struct s3_walk *walk = &listing->walk;

    if (!s3_check_listing(exchange) || !s3_read_limit(exchange, "max-buckets", BUCKETS_PAGE_MAX, &listing->left) ||
        !s3_read_token(exchange, s3_parameter_or_empty(exchange, "continuation-token"), listing->last))
        return;
    struct s3_text *xml = s3_begin_xml(exchange, "ListAllMyBucketsResult");

    s3_owner_element(exchange, xml, "Owner");
    s3_text_add(xml, "<Buckets>");
    strcpy(walk->prefix, s3_root(exchange));
    strcat(walk->prefix, walk->prefix[0] != '\0' ? "/" : "");
    listing->root_bytes = strlen(walk->prefix);
    if (listing->root_bytes + strlen(prefix) > DFS_PATH_BYTES_MAX ||
        (prefix[0] != '\0' && !s3_bucket_name_is_usable(prefix))) {
        respond_buckets(exchange);
        return;
    }
    s3_walk_after(walk, walk->prefix, listing->last);
    strcat(walk->prefix, prefix);
    walk->limit = DFS_LIST_PAGE_MAX;
    walk->wants_created = true;
    walk->visit = visit_bucket;
    walk->end = respond_buckets;
    s3_walk_start(exchange);
}
