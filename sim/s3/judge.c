/* Judges the status of each response: an error must have a reason, and an accepted change must have happened. */
#include "sim/s3/internal.h"

#include "sim/nemesis/nemesis.h"
#include "sim/s3/site.h"
#include "sim/s3/steps.h"
#include "sim/s3/vault.h"

#include <inttypes.h>
#include <stdarg.h>
#include <string.h>

/* Beyond key_check_ns and the request timeout: for the lookup's retries, and for a secondary auth server. */
#define REVOCATION_SLACK_NS (2 * DFS_SECONDS)

/* With these limits, the workload never has to wait for a gateway. */
#define ROOMY_EXCHANGES 64
#define ROOMY_ACCOUNTS 4
#define SITE_ACCOUNTS 3 /* the modes of its author */
#define ROOMY_BUFFER_BYTES 100000000

void sim_s3_violation(const struct sim_s3_request *request, const char *checker, const char *format, ...)
{
    char text[384];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    if (!request->s3->run->options.no_checkers)
        sim_run_violation(request->s3->run, checker, request->gateway->host, "S3 request %" PRIu64 " (%s of %s) %s",
                          request->number, sim_s3_operation(request), request->path, text);
}

static bool was(const struct sim_s3_request *request, const char *path, enum sim_s3_kind kind, bool is_equal)
{
    for (size_t state = request->from; state <= request->to; state++) {
        const struct sim_s3_name *name = sim_s3_at(&request->s3->history, state, path);

        if ((name->kind == kind) == is_equal)
            return true;
        if (name->is_unfinished && kind == (is_equal ? SIM_S3_RESERVED : SIM_S3_OBJECT))
            return true;
    }
    return false;
}

bool sim_s3_was(const struct sim_s3_request *request, const char *path, enum sim_s3_kind kind)
{
    return was(request, path, kind, true);
}

bool sim_s3_was_not(const struct sim_s3_request *request, const char *path, enum sim_s3_kind kind)
{
    return was(request, path, kind, false);
}

static void note_kind(void *kinds, const struct sim_begun_fault *begun)
{
    ((bool *)kinds)[begun->fault->kind] = ((bool *)kinds)[SIM_FAULT_COUNT] = true;
}

bool sim_s3_has_fault(const struct sim_s3 *s3, enum sim_fault_kind kind)
{
    bool kinds[SIM_FAULT_COUNT + 1] = {false};

    sim_nemesis_each(s3->run->nemesis, note_kind, kinds);
    return kinds[kind];
}

/* What a key must be to exist. */
static enum sim_s3_kind kind_of(const char *path)
{
    return path[strlen(path) - 1] == '/' ? SIM_S3_EXPLICIT : SIM_S3_OBJECT;
}

static bool was_missing(const struct sim_s3_request *request, const char *path)
{
    return path != NULL && sim_s3_was_not(request, path, kind_of(path));
}

/* Access ----------------------------------------------------------------------------------------------------------- */

/* During an outage of the auth servers, a gateway keeps the keys that it knows. */
static bool has_revoked_key(const struct sim_s3_request *request)
{
    const struct sim_run *run = request->s3->run;
    const struct sim_host_counts counts = sim_scenario_hosts(run->scenario);
    const dfs_time_ns removed_at = run->cluster->key_removed_at;
    const dfs_duration_ns delay =
        (dfs_duration_ns)(request->s3->words->key_check_ns + run->cluster->options.settings.request_timeout_ns);
    const dfs_duration_ns since = sim_world_now(run->world) - removed_at + delay;

    return request->access == SIM_KEY_SPARE && removed_at != 0 &&
           request->sent_at > removed_at + delay + REVOCATION_SLACK_NS &&
           !sim_nemesis_touches(run->nemesis, sim_host_index(request->gateway->host), since) &&
           !sim_nemesis_touches(run->nemesis, 0, since) &&
           !(counts.has_auth2 && sim_nemesis_touches(run->nemesis, sim_host_auth2(counts), since));
}

static bool may_have_lost_key(const struct sim_s3_request *request)
{
    const dfs_time_ns removed_at = (dfs_time_ns)request->s3->words->remove_key_ns;

    return request->access == SIM_KEY_SPARE && removed_at > 0 && sim_run_time(request->s3->run) >= removed_at;
}

static void judge_access(const struct sim_s3_request *request)
{
    const bool has_deleted = request->verb != SIM_S3_DELETE_BATCH || sim_s3_element(request, "Deleted") != NULL;

    if (request->is_forbidden && has_deleted)
        sim_s3_violation(request, "authority", "succeeded outside the scope of %s",
                         sim_access_keys[request->access].user);
    if (request->flaw == SIM_S3_WRONG_SECRET)
        sim_s3_violation(request, "authority", "succeeded with a wrong secret");
    else if (request->flaw >= SIM_S3_STOPS_SENDING)
        sim_s3_violation(request, "s3_object", "succeeded with an incomplete body or a wrong digest");
    if (has_revoked_key(request))
        sim_s3_violation(request, "authority", "succeeded with an access key that was removed %.1f s before",
                         (double)(request->sent_at - request->s3->run->cluster->key_removed_at) / 1e9);
}

/* Errors ----------------------------------------------------------------------------------------------------------- */

/* A version that is renamed or linked gets a new number, so that counts as a change too. */
static size_t count_changes(const struct sim_s3_request *request, const char *path)
{
    size_t changes = 0;

    for (size_t state = request->from + 1; path != NULL && state <= request->to; state++) {
        const struct sim_s3_name *before = sim_s3_at(&request->s3->history, state - 1, path);
        const struct sim_s3_name *name = sim_s3_at(&request->s3->history, state, path);

        changes += name->file != before->file || name->version != before->version || name->kind != before->kind ||
                   name->is_unfinished != before->is_unfinished;
    }
    return changes;
}

bool sim_s3_etag_fits(const struct sim_s3_request *request, const char *path, const struct sim_s3_file *file,
                      const char *etag)
{
    if (strcmp(etag, file->etag) == 0)
        return true;
    if (!file->has_etag && file->bytes == NULL && strchr(etag, '-') == NULL) /* its MD5 is not known */
        return true;
    const bool may_be_gone = request->verb == SIM_S3_LIST &&
                             (count_changes(request, path) > 0 || sim_s3_was(request, path, SIM_S3_RESERVED));

    return !file->has_etag && strcmp(etag, file->plain_etag) == 0 &&
           (may_be_gone || sim_s3_has_fault(request->s3, SIM_FAULT_COUNT));
}

/* A name that is no object is invisible to conditions, but a write cannot create an object in its place. */
static bool was_taken(const struct sim_s3_request *request)
{
    return sim_s3_was(request, request->path, SIM_S3_RESERVED) || sim_s3_was(request, request->path, SIM_S3_SPECIAL);
}

static bool may_conflict(const struct sim_s3_request *request)
{
    return sim_s3_has_conditions(&request->conditions) &&
           (count_changes(request, request->path) > 0 || was_taken(request));
}

static bool may_fail_condition(const struct sim_s3_request *request)
{
    const bool is_read = request->verb == SIM_S3_GET || request->verb == SIM_S3_HEAD;
    const unsigned failures = SIM_S3_FAIL | (is_read ? 0 : SIM_S3_NOT_MODIFIED);

    if (request->source != NULL &&
        (sim_s3_results(request, &request->source_conditions, request->source) & failures) != 0)
        return true;
    return (sim_s3_results(request, &request->conditions, request->path) & failures) != 0 ||
           (!is_read && request->conditions.none_match != NULL && was_taken(request));
}

static bool was_at_most(const struct sim_s3_request *request, const char *path, uint64_t size)
{
    for (size_t state = request->from; request->has_range && state <= request->to; state++) {
        const struct sim_s3_file *file = sim_s3_at(&request->s3->history, state, path)->file;

        if (file != NULL && file->size <= size)
            return true;
    }
    return false;
}

static bool was_occupied(const struct sim_s3_request *request)
{
    for (size_t state = request->from; state <= request->to; state++) {
        const struct sim_s3_state *in = &request->s3->history.states[state];
        const struct sim_s3_name *bucket = sim_s3_at(&request->s3->history, state, request->path);

        if (bucket->kind != SIM_S3_ABSENT && bucket + 1 < in->names + in->count &&
            strncmp(bucket[1].path, bucket->path, strlen(bucket->path)) == 0)
            return true;
    }
    return request->s3->run->scenario->admin.snapshots_ns > 0;
}

static bool is_not_found(const struct sim_s3_request *request)
{
    const bool has_no_code = request->code[0] == '\0';

    if (request->verb > SIM_S3_CREATE_UPLOAD && (has_no_code || strcmp(request->code, "NoSuchUpload") == 0))
        return true; /* judge_uploads.c */
    if (sim_s3_was(request, request->bucket_path, SIM_S3_ABSENT))
        return true;
    if (was_missing(request, request->source))
        return true;
    const bool needs_key = request->verb <= SIM_S3_GET_TAGS || request->verb == SIM_S3_SET_TAGS ||
                           (request->conditions.match != NULL && request->verb != SIM_S3_DELETE);

    return needs_key && (has_no_code || strcmp(request->code, "NoSuchKey") == 0) && was_missing(request, request->path);
}

/* Whether the status may be a refusal of this client, whatever the namespace is. */
static bool may_be_denied(const struct sim_s3_request *request)
{
    const struct sim_s3 *s3 = request->s3;
    const bool has_no_code = request->code[0] == '\0';

    if (has_no_code || strcmp(request->code, "QuotaExceeded") == 0 ||
        strcmp(request->code, "RequestTimeTooSkewed") == 0)
        if (sim_s3_has_fault(s3, SIM_FAULT_QUOTA) || sim_s3_has_fault(s3, SIM_FAULT_CLOCK))
            return true;
    return request->is_forbidden || may_have_lost_key(request) || request->flaw >= SIM_S3_WRONG_DIGEST ||
           (request->exchange.head.target != NULL && strstr(request->exchange.head.target, "X-Amz-Expires") != NULL &&
            sim_s3_has_fault(s3, SIM_FAULT_CLOCK));
}

static bool is_bad_request(const struct sim_s3_request *request)
{
    if (request->verb == SIM_S3_COMPLETE || request->flaw == SIM_S3_WRONG_DIGEST || request->flaw == SIM_S3_LACKS_END)
        return true; /* judge_uploads.c checks the first */
    if (request->verb == SIM_S3_COPY_PART && was_at_most(request, request->source, request->last))
        return true;
    /* A gateway that was paused or slow may blame its client. */
    return (request->code[0] == '\0' || strcmp(request->code, "RequestTimeout") == 0) &&
           (request->flaw == SIM_S3_STALLS || sim_s3_has_fault(request->s3, SIM_FAULT_COUNT));
}

/* A copy onto itself must not replace what a mount is still writing, so its client has to retry. */
static bool meets_writer(const struct sim_s3_request *request)
{
    if (request->verb != SIM_S3_COPY || request->status != 503 || strcmp(request->source, request->path) != 0)
        return false;
    const char *message = sim_s3_element(request, "Message");

    if (message == NULL || strstr(message, "still being written") == NULL)
        return false;
    for (size_t state = request->from; state <= request->to; state++) {
        if (sim_s3_at(&request->s3->history, state, request->path)->is_unfinished)
            return true;
    }
    return false;
}

/* A gateway gives up only after several attempts, each of which a change has overtaken. At most one part of an upload
 * is sent beside its Complete, so only changes of the key can use up its attempts. */
static bool blames_changes_wrongly(const struct sim_s3_request *request)
{
    const char *message = sim_s3_element(request, "Message");

    if (message == NULL || strstr(message, " changing") == NULL || meets_writer(request))
        return false;
    return count_changes(request, request->path) + count_changes(request, request->source) < 2;
}

static bool has_reason(const struct sim_s3_request *request)
{
    switch (request->status) {
    case 304:
        return request->verb <= SIM_S3_HEAD &&
               (sim_s3_results(request, &request->conditions, request->path) & SIM_S3_NOT_MODIFIED) != 0;
    case 400:
        return is_bad_request(request);
    case 403:
        return may_be_denied(request);
    case 404:
        return is_not_found(request);
    case 409:
        return request->verb == SIM_S3_DELETE_BUCKET ? was_occupied(request) : may_conflict(request);
    case 412:
        return may_fail_condition(request);
    case 416:
        return request->source != NULL ? was_at_most(request, request->source, request->last)
                                       : was_at_most(request, request->path, request->first);
    case 503:
        return !blames_changes_wrongly(request);
    default:
        return request->status == 507;
    }
}

/* The site and the vault send without waiting for earlier responses, so they can exceed any limit. */
static bool has_crowded_gateway(const struct sim_s3 *s3)
{
    const struct sim_cluster *cluster = s3->run->cluster;

    for (uint32_t i = 0; i < cluster->options.gateways; i++) {
        if (sim_gateway_most_open(&cluster->gateways[i]) > (uint64_t)s3->words->exchanges)
            return true;
    }
    return false;
}

bool sim_s3_is_quiet(const struct sim_s3 *s3)
{
    const struct sim_s3_words *words = s3->words;

    return !s3->is_overloaded && !sim_s3_has_fault(s3, SIM_FAULT_COUNT) && s3->run->scenario->network.loss_ppb == 0 &&
           s3->run->scenario->between_sites.loss_ppb == 0 && words->exchanges >= ROOMY_EXCHANGES &&
           words->accounts >= ROOMY_ACCOUNTS + (s3->site != NULL ? SITE_ACCOUNTS : 0) &&
           words->spare_buffer_bytes >= ROOMY_BUFFER_BYTES && !has_crowded_gateway(s3);
}

/* Memory that is reserved for bytes which a slow sender has yet to send is missing for other uploads. */
static void judge_memory(const struct sim_s3_request *request)
{
    const struct sim_s3 *s3 = request->s3;
    const uint64_t piece_bytes = (uint64_t)s3->words->piece_bytes;
    uint64_t allowed_bytes = 0;
    struct dfs_s3_usage usage;

    if (s3->is_finished || !request->exchange.is_complete || sim_s3_has_fault(s3, SIM_FAULT_COUNT) ||
        (s3->site != NULL && s3->site->pending > 0) || (s3->vault != NULL && s3->vault->pending > 0) ||
        sim_s3_steps_are_pending(s3->steps))
        return;
    for (size_t i = 0; i < s3->requests_count; i++) {
        const struct sim_s3_request *other = s3->requests[i];
        const uint64_t bytes =
            other->verb == SIM_S3_GET ? (uint64_t)s3->words->download_bytes : other->exchange.own.sent;

        if (other->gateway != request->gateway || (other->outcome != SIM_S3_PENDING && other != request))
            continue;
        if (other->verb == SIM_S3_LIST) /* it reserves room for its response */
            return;
        allowed_bytes += bytes / piece_bytes * (piece_bytes + DFS_BULK_SLACK_BYTES);
    }
    dfs_s3_usage(sim_gateway_machine(request->gateway), &usage);
    if (usage.reserved_bytes > allowed_bytes)
        sim_s3_violation(request, "resources", "ended while its gateway had reserved %llu bytes, but needed only %llu",
                         (unsigned long long)usage.reserved_bytes, (unsigned long long)allowed_bytes);
}

static void judge_service(const struct sim_s3_request *request)
{
    struct sim_s3 *s3 = request->s3;
    const dfs_duration_ns took = sim_world_now(s3->run->world) - request->sent_at;

    if (request->flaw != SIM_S3_SOUND || s3->is_finished || may_have_lost_key(request) || !sim_s3_is_quiet(s3))
        return;
    /* Without a trash, the version that is being sent may be gone. */
    if (request->verb == SIM_S3_GET && s3->run->scenario->cluster.settings.trash_keep_ns == 0 &&
        count_changes(request, request->path) > 0)
        return;
    s3->has_timed = true;
    if ((request->status >= 500 && !meets_writer(request)) || !request->exchange.is_complete)
        sim_s3_violation(request, "resources", "failed with %u %s before any fault or overload: %s", request->status,
                         request->code, request->code[0] != '\0' ? sim_s3_element(request, "Message") : "-");
    else if (s3->words->within_ns > 0 && took > (dfs_duration_ns)s3->words->within_ns)
        sim_s3_violation(request, "resources", "took %.3f s before any fault or overload", (double)took / 1e9);
}

/* A silent client must not keep an exchange and its buffers. Only a fault can stop or slow a gateway's timers. */
static void judge_patience(const struct sim_s3_request *request)
{
    const struct sim_s3 *s3 = request->s3;
    const dfs_duration_ns silence_ns = (dfs_duration_ns)s3->words->silence_ns;

    if (request->exchange.waited_ns > silence_ns + silence_ns / 10 && !sim_s3_has_fault(s3, SIM_FAULT_PAUSE) &&
        !sim_s3_has_fault(s3, SIM_FAULT_CLOCK) && !sim_s3_has_fault(s3, SIM_FAULT_SLOW))
        sim_s3_violation(request, "resources", "was not timed out, although its client was silent for %.3f s",
                         (double)request->exchange.waited_ns / 1e9);
}

/* Changes ---------------------------------------------------------------------------------------------------------- */

static void judge_deletion(const struct sim_s3_request *request, const char *path)
{
    if (!was_missing(request, path))
        sim_s3_violation(request, "s3_object", "was acknowledged, but %s existed all the time", path);
}

static void judge_batch(const struct sim_s3_request *request)
{
    const char *at = (const char *)request->exchange.bytes;

    for (const char *deleted; (deleted = sim_s3_element_next(request, &at, "Deleted")) != NULL;)
        judge_deletion(request,
                       sim_s3_path(request->s3, request->bucket, sim_s3_element_next(request, &deleted, "Key")));
}

static void judge_write(const struct sim_s3_request *request)
{
    if (kind_of(request->path) == SIM_S3_EXPLICIT) {
        if (!sim_s3_was(request, request->path, SIM_S3_EXPLICIT))
            sim_s3_violation(request, "s3_object", "was acknowledged, but the directory was never explicit");
    } else if (request->stored == NULL) {
        sim_s3_violation(request, "acked_data", "was acknowledged before its commit");
    } else if (request->verb != SIM_S3_SET_TAGS &&
               !sim_s3_etag_fits(request, request->path, request->stored, sim_s3_etag(request))) {
        sim_s3_violation(request, "s3_object", "returned the ETag %s, but its object has %s", sim_s3_etag(request),
                         request->stored->etag);
    }
}

static void judge_accepted(struct sim_s3_request *request)
{
    judge_access(request);
    switch ((int)request->verb) {
    case SIM_S3_GET:
    case SIM_S3_HEAD:
    case SIM_S3_GET_TAGS:
        sim_s3_judge_read(request);
        break;
    case SIM_S3_LIST:
        sim_s3_judge_page(request);
        break;
    case SIM_S3_PUT:
    case SIM_S3_COPY:
    case SIM_S3_SET_TAGS:
        judge_write(request);
        break;
    case SIM_S3_DELETE:
        judge_deletion(request, request->path);
        break;
    case SIM_S3_DELETE_BATCH:
        judge_batch(request);
        break;
    case SIM_S3_CREATE_BUCKET:
    case SIM_S3_DELETE_BUCKET:
        if (!was(request, request->path, SIM_S3_ABSENT, request->verb == SIM_S3_DELETE_BUCKET))
            sim_s3_violation(request, "s3_object", "was acknowledged, but had no effect");
        break;
    default:
        break;
    }
}

void sim_s3_judge(struct sim_s3_request *request)
{
    if (request->outcome == SIM_S3_ACCEPTED)
        judge_accepted(request);
    if (request->outcome == SIM_S3_REFUSED && !has_reason(request))
        sim_s3_violation(request, request->status == 403 ? "authority" : "s3_object",
                         "returned %u %s without a reason: %s", request->status, request->code,
                         request->code[0] != '\0' ? sim_s3_element(request, "Message") : "-");
    if (request->upload != NULL)
        sim_s3_judge_upload_response(request);
    judge_service(request);
    judge_patience(request);
    judge_memory(request);
}
