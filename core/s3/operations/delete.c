/* DeleteObject and DeleteObjects. A key that does not exist counts as deleted. */
#include "core/base/mem.h"
#include "core/env/marks.h"
#include "core/s3/operations/lock_fields.h"
#include "core/s3/operations/lookup.h"
#include "core/s3/operations/operations.h"
#include "core/s3/server/body.h"
#include "core/s3/operations/rights.h"

#define KEYS_MAX 1000
#define AT_A_TIME 32 /* they share the syncs of the journal */

struct entry {
    struct s3_call call;
    struct s3_digest digest;
    struct s3_exchange *exchange;
    char *key;
    char *etag;       /* the condition; NULL: none */
    uint64_t version; /* that the request names; 0: none */
    uint64_t deleted; /* the version that was deleted, or the new marker */
    bool is_absent;   /* no object can have this key */
    uint32_t tries;
    enum s3_code code;
    char *message; /* NULL: that of the code */
};

struct deletion {
    struct s3_work work;
    struct entry *entries;
    uint32_t count;
    struct entry parsed; /* the one that the XML is describing */
    uint32_t started;
    uint32_t ended;
    bool has_deleted;
    bool is_quiet;
    s3_then respond;
};

static void stop(struct s3_exchange *exchange)
{
    struct deletion *deletion = (struct deletion *)exchange->work;

    for (uint32_t i = 0; i < deletion->started; i++) {
        s3_call_cancel(&deletion->entries[i].call);
        s3_digest_cancel(&deletion->entries[i].digest);
    }
}

static void entry_close(struct entry *entry)
{
    dfs_free(entry->key);
    dfs_free(entry->etag);
    dfs_free(entry->message);
}

static void release(struct s3_exchange *exchange)
{
    struct deletion *deletion = (struct deletion *)exchange->work;

    for (uint32_t i = 0; i < deletion->count; i++)
        entry_close(&deletion->entries[i]);
    entry_close(&deletion->parsed);
    dfs_free(deletion->entries);
}

static void replace_text(char **text, const char *value)
{
    dfs_free(*text);
    *text = value != NULL ? dfs_client_copy_text(value) : NULL;
}

static void set_error(struct entry *entry, struct s3_error error)
{
    entry->code = error.code;
    replace_text(&entry->message, error.message);
}

/* One key ---------------------------------------------------------------------------------------------------------- */

static void proceed(struct s3_exchange *exchange);
static void on_looked(struct s3_call *call, const struct dfs_client_result *result);
static void on_unlinked(struct s3_call *call, const struct dfs_client_result *result);

static void end(struct entry *entry, struct s3_error error)
{
    set_error(entry, error);
    ((struct deletion *)entry->exchange->work)->ended++;
    proceed(entry->exchange);
}

static struct s3_error send(struct entry *entry, bool looks, uint64_t if_version)
{
    const struct s3_exchange *exchange = entry->exchange;
    struct s3_client *client = exchange->account->client;
    struct s3_place place;
    struct s3_error error = s3_place_of(s3_root(exchange), exchange->head.bucket, s3_key_trim(entry->key), &place);

    const bool is_impossible = error.code == S3_INVALID_ARGUMENT;

    if (is_impossible)
        error = s3_place_of(s3_root(exchange), exchange->head.bucket, "", &place);
    if (error.code == S3_OK)
        error = s3_check_policy(exchange, S3_MAY_DELETE, exchange->head.bucket, s3_key_trim(entry->key));
    if (error.code == S3_OK && entry->etag != NULL)
        error = s3_check_policy(exchange, S3_MAY_GET, exchange->head.bucket, s3_key_trim(entry->key));
    if (error.code != S3_OK)
        return error;
    if (!s3_account_may(exchange->account, 'w', place.path) ||
        (dfs_object_has_id(entry->version) && !s3_is_owner(exchange)))
        return s3_error(S3_ACCESS_DENIED, NULL);
    entry->is_absent = is_impossible;
    if (is_impossible)
        return S3_FINE;
    struct dfs_m_look look = s3_look_request(place.path, place.is_directory);
    const struct dfs_m_unlink unlink = {.path = look.path,
                                        .kind = look.kind,
                                        .if_version = if_version,
                                        .is_object = 1,
                                        .bucket_bytes = (uint16_t)place.bucket_bytes,
                                        .knows_versions = entry->version == 0 || s3_is_owner(exchange),
                                        .object_version = entry->version,
                                        .bypasses = s3_bypasses_governance(exchange),
                                        .now_s = exchange->s3->clock.wall / DFS_SECONDS};

    look.object_version = entry->version;
    if (looks)
        s3_call_start(client, &entry->call, DFS_CLIENT_LOOK, &look, on_looked);
    else
        s3_call_start(client, &entry->call, DFS_CLIENT_UNLINK, &unlink, on_unlinked);
    return S3_FINE;
}

static void send_or_end(struct entry *entry, bool looks, uint64_t if_version)
{
    const struct s3_error error = send(entry, looks, if_version);

    if (error.code != S3_OK)
        end(entry, error);
}

/* The next lookup finds the MD5 in the cache, unless the file has changed. */
static void on_digest(struct s3_digest *digest, const struct dfs_client_result *result)
{
    struct entry *entry = dfs_container_of(digest, struct entry, digest);

    if (result->status != DFS_OK && !s3_digest_was_overtaken(result))
        end(entry, s3_error_of(entry->exchange, result));
    else if (++entry->tries <= S3_TRIES_MAX)
        send_or_end(entry, true, 0);
    else
        end(entry, s3_error(S3_SLOW_DOWN, "The object keeps changing; try again."));
}

static void on_looked(struct s3_call *call, const struct dfs_client_result *result)
{
    struct entry *entry = dfs_container_of(call, struct entry, call);
    struct s3_found *found = &entry->exchange->found;

    if (!s3_found_read(found, result))
        end(entry, s3_error_of(entry->exchange, result));
    else if (!found->exists)
        end(entry, S3_FINE);
    else if (s3_found_lacks_etag(entry->exchange))
        s3_digest_start(&entry->digest, entry->exchange->s3, call->client, entry->key, &found->item, on_digest);
    else if (!s3_etag_matches(entry->etag, found->etag))
        end(entry, s3_error(S3_PRECONDITION_FAILED, NULL));
    else
        send_or_end(entry, false, found->item.version);
}

static void on_unlinked(struct s3_call *call, const struct dfs_client_result *result)
{
    struct entry *entry = dfs_container_of(call, struct entry, call);

    ((struct deletion *)entry->exchange->work)->has_deleted |= result->status == DFS_OK;
    if (result->status == DFS_OK)
        entry->deleted = ((const struct dfs_m_made *)result->message)->object_version;
    if (result->status == DFS_PRECONDITION_FAILED)
        DFS_MARK(&entry->exchange->s3->env, S3_DELETION_OVERTAKEN);
    if (result->status == DFS_OK || s3_is_absent(result->status))
        end(entry, S3_FINE);
    else if (result->status != DFS_PRECONDITION_FAILED || entry->etag == NULL)
        end(entry, s3_error_of_change(entry->exchange, result));
    else if (++entry->tries < S3_TRIES_MAX)
        send_or_end(entry, true, 0);
    else
        end(entry, s3_error(S3_CONFLICT, NULL));
}

static void proceed(struct s3_exchange *exchange)
{
    struct deletion *deletion = (struct deletion *)exchange->work;

    while (deletion->started < deletion->count && deletion->started - deletion->ended < AT_A_TIME) {
        struct entry *entry = &deletion->entries[deletion->started++];

        entry->exchange = exchange;
        if (entry->code == S3_OK)
            set_error(entry, send(entry, entry->etag != NULL, 0));
        deletion->ended += entry->code != S3_OK || entry->is_absent;
    }
    if (deletion->ended < deletion->count)
        return;
    bool may_lack_bucket = !deletion->has_deleted;

    for (uint32_t i = 0; i < deletion->count; i++)
        may_lack_bucket &= deletion->entries[i].code == S3_OK;
    if (may_lack_bucket)
        s3_look_bucket(exchange, &exchange->place, deletion->respond);
    else
        deletion->respond(exchange);
}

/* DeleteObject ----------------------------------------------------------------------------------------------------- */

static struct deletion *deletion_new(struct s3_exchange *exchange, s3_then respond)
{
    struct deletion *deletion =
        s3_work_new(exchange, sizeof *deletion, (struct s3_work){.stop = stop, .release = release});

    deletion->respond = respond;
    return deletion;
}

static void add_parsed(struct deletion *deletion)
{
    deletion->entries = dfs_grow_array(deletion->entries, deletion->count, sizeof *deletion->entries);
    deletion->entries[deletion->count++] = deletion->parsed;
    deletion->parsed = (struct entry){0};
}

/* With this header, MinIO deletes everything below a key that is no file. */
static struct s3_error check_force(const struct s3_exchange *exchange, bool is_file)
{
    if (is_file || !s3_list_has(s3_field(exchange, "x-minio-force-delete"), ',', "true"))
        return S3_FINE;
    return s3_error(S3_NOT_IMPLEMENTED, "A prefix cannot be deleted by force; list its keys, and delete them.");
}

static void respond_one(struct s3_exchange *exchange)
{
    const struct deletion *deletion = (const struct deletion *)exchange->work;
    const struct entry *entry = deletion->entries;

    if (s3_failed(exchange, s3_error(entry->code, entry->message)) ||
        s3_failed(exchange, check_force(exchange, deletion->has_deleted)))
        return;
    s3_add_version_fields(exchange, "x-amz-version-id",
                          entry->deleted != 0 || !dfs_object_has_id(entry->version) ? entry->deleted : entry->version);
    s3_respond(exchange, 204);
}

void s3_delete_object(struct s3_exchange *exchange)
{
    struct deletion *deletion = deletion_new(exchange, respond_one);

    if (s3_field(exchange, "if-none-match") != NULL || s3_field(exchange, "if-unmodified-since") != NULL) {
        s3_fail(exchange, s3_error(S3_NOT_IMPLEMENTED, "The only condition of a DELETE is If-Match."));
        return;
    }
    if (s3_failed(exchange, check_force(exchange, !exchange->place.is_directory)))
        return;
    deletion->parsed.version = exchange->version;
    replace_text(&deletion->parsed.key, exchange->head.key);
    replace_text(&deletion->parsed.etag, s3_conditions_of(&exchange->head).match);
    add_parsed(deletion);
    proceed(exchange);
}

/* DeleteObjects ---------------------------------------------------------------------------------------------------- */

static void respond_all(struct s3_exchange *exchange)
{
    const struct deletion *deletion = (const struct deletion *)exchange->work;
    struct s3_text *xml = s3_begin_xml(exchange, "DeleteResult");
    char id[DFS_OBJECT_ID_BYTES];

    for (const struct entry *entry = deletion->entries; entry < deletion->entries + deletion->count; entry++) {
        if (entry->code == S3_OK && deletion->is_quiet)
            continue;
        s3_text_add(xml, entry->code == S3_OK ? "<Deleted>" : "<Error>");
        s3_text_element(xml, "Key", entry->key);
        if (entry->version != 0)
            s3_text_element(xml, "VersionId", dfs_object_id_print(entry->version, id));
        if ((entry->deleted & DFS_OBJECT_MARKER) != 0) {
            s3_text_element(xml, "DeleteMarker", "true");
            s3_text_element(xml, "DeleteMarkerVersionId", dfs_object_id_print(entry->deleted, id));
        }
        if (entry->code != S3_OK) {
            s3_text_element(xml, "Code", s3_code_name(entry->code));
            s3_text_element(xml, "Message", s3_error_message(s3_error(entry->code, entry->message)));
        }
        s3_text_add(xml, entry->code == S3_OK ? "</Deleted>" : "</Error>");
    }
    s3_respond_xml(exchange, "DeleteResult");
}

static struct s3_error visit(void *ctx, const char *path, const char *text)
{
    struct deletion *deletion = ctx;
    struct entry *entry = &deletion->parsed;

    if (strcmp(path, "Quiet") == 0) {
        deletion->is_quiet = s3_equal_ignoring_case(text, "true");
    } else if (strlen(text) > DFS_PATH_BYTES_MAX) { /* the response would repeat it */
        return s3_error(S3_KEY_TOO_LONG, NULL);
    } else if (strcmp(path, "Object/Key") == 0) {
        replace_text(&entry->key, text);
    } else if (strcmp(path, "Object/ETag") == 0) {
        replace_text(&entry->etag, text);
    } else if (strcmp(path, "Object/VersionId") == 0) {
        entry->version = dfs_object_id_parse(dfs_text_of(text));
        if (entry->version == 0 && text[0] != '\0')
            set_error(entry, s3_error(S3_NO_VERSION, "The version ID is invalid."));
    } else if (s3_starts_with(path, "Object/")) {
        set_error(entry, s3_error(S3_NOT_IMPLEMENTED, "Conditions other than ETag are not supported."));
    } else if (strcmp(path, "Object") != 0 || entry->key == NULL || entry->key[0] == '\0') {
        return s3_error(S3_MALFORMED_XML, NULL);
    } else if (deletion->count == KEYS_MAX) {
        return s3_error(S3_MALFORMED_XML, "A request can delete at most 1000 keys.");
    } else {
        add_parsed(deletion);
    }
    return S3_FINE;
}

void s3_delete_objects(struct s3_exchange *exchange)
{
    struct deletion *deletion = deletion_new(exchange, respond_all);

    if (!s3_body_parse(exchange, "Delete", visit, deletion))
        return;
    if (deletion->count == 0)
        s3_fail(exchange, s3_error(S3_MALFORMED_XML, "The request names no key."));
    else
        proceed(exchange);
}
