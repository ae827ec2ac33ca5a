/* RestoreBucketSettings, an extension: makes a mirrored, restored or renamed bucket's settings equal to its copies. */
#include "core/s3/operations/operations.h"
#include "core/s3/operations/rights.h"
#include "core/s3/operations/setting_change.h"
#include "core/s3/rules/setting_copy.h"

#include <string.h>

#define ROOT "RestoreBucketSettingsResult"

/* A policy must not apply before its block, and expiry begins at once. */
static const enum s3_setting_kind order[] = {S3_ACCESS_BLOCK, S3_CORS, S3_BUCKET_TAGS, S3_POLICY, S3_LIFECYCLE};
static_assert(sizeof order / sizeof order[0] == S3_SETTING_KINDS, "each kind is restored");

enum copy { COPY_ABSENT, COPY_INCOMPLETE, COPY_VALID };

struct restore {
    struct s3_change change;
    struct dfs_xattrs_text xattrs;
    enum copy copies[S3_SETTING_KINDS];
    struct dfs_w_versioning versioning;
    bool is_versioned;
    bool was_removed[S3_SETTING_KINDS];
    enum s3_setting_kind next_removal;
    size_t next; /* in `order` */
    bool has_changed;
};

/* Makes the copy the setting of the change. */
static struct s3_error take_copy(struct restore *restore, enum s3_setting_kind kind)
{
    struct s3_text *document = s3_change_begin(&restore->change, kind);

    if (!s3_setting_copy_find(dfs_xattrs_view(&restore->xattrs), kind, document))
        restore->copies[kind] = COPY_ABSENT;
    else if (document->count == 0 || (kind == S3_POLICY && restore->copies[S3_ACCESS_BLOCK] == COPY_INCOMPLETE))
        restore->copies[kind] = COPY_INCOMPLETE;
    else
        restore->copies[kind] = COPY_VALID;
    return restore->copies[kind] == COPY_VALID ? s3_change_check(&restore->change) : S3_FINE;
}

static void respond(struct s3_exchange *exchange, const struct restore *restore)
{
    struct s3_text *xml = s3_begin_xml(exchange, ROOT);

    if (restore->is_versioned)
        s3_text_element(xml, "Restored", restore->versioning.has_lock != 0 ? "object-lock" : "versioning");
    for (enum s3_setting_kind kind = 0; kind < S3_SETTING_KINDS; kind++) {
        if (restore->copies[kind] != COPY_ABSENT)
            s3_text_element(xml, restore->copies[kind] == COPY_VALID ? "Restored" : "Missing", s3_setting_word(kind));
        else if (restore->was_removed[kind])
            s3_text_element(xml, "Removed", s3_setting_word(kind));
    }
    s3_respond_xml(exchange, ROOT);
}

static void on_stored(struct s3_exchange *exchange, struct s3_error error);

/* Returns false if nothing is left to remove. A public access block stays, since it keeps objects private. */
static bool remove_next(struct s3_exchange *exchange)
{
    struct restore *restore = (struct restore *)exchange->work;

    while (restore->next_removal < S3_SETTING_KINDS) {
        const enum s3_setting_kind kind = restore->next_removal++;

        if (restore->copies[kind] == COPY_ABSENT && kind != S3_ACCESS_BLOCK) {
            s3_change_begin_deletion(&restore->change, kind);
            s3_change_apply(exchange, on_stored);
            return true;
        }
    }
    return false;
}

/* Removals come first, so that an old policy does not meet a weaker block. */
static void store_next(struct s3_exchange *exchange)
{
    struct restore *restore = (struct restore *)exchange->work;

    if (remove_next(exchange))
        return;
    while (restore->next < S3_SETTING_KINDS && restore->copies[order[restore->next]] != COPY_VALID)
        restore->next++;
    if (restore->next == S3_SETTING_KINDS)
        respond(exchange, restore);
    else if (!s3_failed(exchange, take_copy(restore, order[restore->next++])))
        s3_change_apply(exchange, on_stored);
}

static void on_stored(struct s3_exchange *exchange, struct s3_error error)
{
    struct restore *restore = (struct restore *)exchange->work;

    if (error.code != S3_OK) {
        s3_fail(exchange, restore->has_changed ? s3_error(S3_INTERNAL, s3_error_message(error)) : error);
        return;
    }
    if (restore->change.setting == NULL)
        restore->was_removed[restore->change.name.kind] = restore->change.has_changed;
    restore->has_changed |= restore->is_versioned || restore->change.has_changed;
    store_next(exchange);
}

/* Without their versioning, lifecycle rules would delete objects instead of hiding them. */
static void store_all(struct s3_exchange *exchange)
{
    struct restore *restore = (struct restore *)exchange->work;

    restore->is_versioned = s3_versioning_copy_find(dfs_xattrs_view(&restore->xattrs), &restore->versioning);
    if (restore->is_versioned)
        s3_set_versioning(exchange, restore->versioning, on_stored);
    else
        store_next(exchange);
}

static void on_block(struct s3_reader *reader, const struct s3_reading *reading)
{
    struct s3_exchange *exchange = dfs_container_of(reader, struct s3_exchange, reader);

    if (!s3_failed(exchange, s3_check_block(reading, S3_BLOCKS_POLICIES)))
        store_all(exchange);
}

/* All copies are checked before the first is stored. */
static void on_xattrs(struct s3_exchange *exchange, const struct dfs_client_result *result)
{
    struct restore *restore = (struct restore *)exchange->work;
    bool is_public = false;

    if (result->status != DFS_OK) {
        s3_fail(exchange, s3_is_absent(result->status) ? s3_error(S3_NO_BUCKET, NULL) : s3_error_of(exchange, result));
        return;
    }
    const struct dfs_text all = ((const struct dfs_m_xattrs_done *)result->message)->xattrs;

    DFS_ASSERT(all.count <= sizeof restore->xattrs.at);
    memcpy(restore->xattrs.at, all.at, all.count);
    restore->xattrs.count = all.count;
    for (size_t i = 0; i < S3_SETTING_KINDS; i++) {
        if (s3_failed(exchange, take_copy(restore, order[i])))
            return;
        is_public |= restore->change.setting->policy.actions != 0;
    }
    if (is_public && restore->copies[S3_ACCESS_BLOCK] != COPY_VALID)
        s3_read_block(exchange, on_block);
    else
        store_all(exchange);
}

void s3_restore_bucket_settings(struct s3_exchange *exchange)
{
    (void)s3_change_new(exchange, sizeof(struct restore), order[0]);
    if (!s3_failed(exchange, s3_check_whole_bucket(exchange)))
        s3_ask(exchange, DFS_CLIENT_XATTRS,
               &(struct dfs_m_xattrs){.path = dfs_text_of(exchange->place.path), .kind = DFS_KIND_FOLDER}, on_xattrs);
}
