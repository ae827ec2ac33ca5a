/* Judges each change of the namespace when the leader makes it, and at the end whether its request was refused. */
#include "sim/s3/internal.h"

#include "core/base/mem.h"
#include "core/meta/server/server.h"
#include "core/meta/state/namespace.h"
#include "sim/replicas/copies.h"
#include "sim/s3/site.h"
#include "sim/s3/steps.h"
#include "sim/s3/vault.h"

#include <inttypes.h>
#include <string.h>

static bool is_below(const char *path, const char *directory)
{
    return strncmp(path, directory, strlen(directory)) == 0;
}

static bool is_shared(const char *path)
{
    return is_below(path, SIM_GATEWAY_ROOT "/" SIM_S3_SHARED "/");
}

/* judge_vault.c and the model of the tree judge these. */
static bool is_versioned(const char *path)
{
    return is_below(path, VAULT_PATH) || is_below(path, SIM_GATEWAY_ROOT "/" STEPS_BUCKET "/");
}

static struct sim_s3_request *request_of(const struct sim_s3 *s3, uint64_t number)
{
    return number >= 1 && number <= s3->requests_count ? s3->requests[number - 1] : NULL;
}

void sim_s3_add_effect(struct sim_s3_request *request, const struct sim_s3_file *file)
{
    struct sim_s3 *s3 = request->s3;

    request->stored = file;
    s3->effects = dfs_grow_array(s3->effects, s3->effects_count, sizeof *s3->effects);
    s3->effects[s3->effects_count++] = (struct sim_s3_effect){.request = request, .file = file};
    if (request->is_forbidden || request->flaw == SIM_S3_WRONG_SECRET)
        sim_s3_violation(request, "authority", "changed a file without the right to do so");
    else if (request->flaw >= SIM_S3_STOPS_SENDING)
        sim_s3_violation(request, "s3_object", "was committed with an incomplete body or a wrong digest");
}

/* New files -------------------------------------------------------------------------------------------------------- */

/* It keeps the inode, so all hard links get the new file. */
static bool is_self_copy(const struct sim_s3_request *request)
{
    return request->verb == SIM_S3_COPY && strcmp(request->source, request->path) == 0;
}

void sim_s3_judge_commit(struct sim_s3_request *request, const struct sim_s3_name *name)
{
    const struct sim_s3_history *history = &request->s3->history;
    const struct sim_s3_name *before = sim_s3_at(history, sim_s3_now(history) - 1, name->path);
    const char *user = sim_access_keys[request->access].user;
    const struct sim_s3_conditions *conditions =
        request->verb == SIM_S3_CREATE_UPLOAD ? &request->upload->conditions : &request->conditions;

    sim_s3_add_effect(request, name->file);
    if (strcmp(name->path, request->path) != 0)
        sim_s3_violation(request, "s3_object", "has its properties on a new file at %s", name->path);
    if (before->file != NULL && before->entry == name->entry && !is_self_copy(request))
        sim_s3_violation(request, "s3_object", "has its properties on a new version of an existing inode");
    if (sim_s3_at(history, sim_s3_now(history) - 1, request->bucket_path)->kind == SIM_S3_ABSENT)
        sim_s3_violation(request, "s3_object", "revived a deleted bucket");
    if ((sim_s3_results_at(request->s3, conditions, before) & SIM_S3_HOLD) == 0 ||
        (conditions->none_match != NULL && before->kind == SIM_S3_RESERVED))
        sim_s3_violation(request, "linearizable", "was committed although its conditions did not hold");
    if (name->file->account[0] != '\0' && strcmp(name->file->account, user) != 0)
        sim_s3_violation(request, "authority", "was committed by the account %s instead of %s", name->file->account,
                         user);
}

static bool is_copy_of(const struct sim_s3_request *request, const struct sim_s3_file *file,
                       const struct sim_s3_file *source)
{
    return source != NULL && sim_s3_file_equals(file, source->bytes, source->size) &&
           file->header == (request->copies_headers ? source->header : request->number) &&
           (strcmp(file->etag, source->etag) == 0 || (!source->has_etag && !file->has_etag));
}

static bool has_its_content(const struct sim_s3_request *request, const struct sim_s3_file *file)
{
    const struct sim_s3_history *history = &request->s3->history;

    if (request->verb == SIM_S3_PUT)
        return request->content != NULL && sim_s3_file_equals(file, request->content, request->size) &&
               strcmp(file->etag, request->md5) == 0 && file->header == request->number;
    for (size_t state = request->from; request->verb == SIM_S3_COPY && state < history->count; state++) {
        const struct sim_s3_name *source = sim_s3_at(history, state, request->source);

        if (is_copy_of(request, file, source->file) &&
            (sim_s3_results_at(request->s3, &request->source_conditions, source) & SIM_S3_HOLD) != 0) {
            sim_s3_judge_finished(request, source);
            return true;
        }
    }
    return false;
}

static void on_created(void *arg, const struct sim_s3_name *name)
{
    struct sim_s3 *s3 = arg;
    struct sim_s3_request *request = request_of(s3, name->tag);

    if (is_versioned(name->path) || sim_site_judge_creation(s3->site, name))
        return;
    if (is_below(name->path, SIM_GATEWAY_UPLOADS)) {
        sim_s3_judge_new_part(s3, name);
    } else if (request == NULL) {
        if (name->file->has_etag || name->file->header != 0 || !is_shared(name->path))
            sim_run_violation(s3->run, "s3_object", NULL, "no S3 request explains the new file %s with the ETag %s",
                              name->path, name->file->etag);
    } else if (request->verb == SIM_S3_CREATE_UPLOAD) {
        sim_s3_judge_completion(request, name);
    } else {
        const struct sim_s3_name *own = sim_s3_at(&s3->history, sim_s3_now(&s3->history), request->path);

        sim_s3_judge_commit(request, is_self_copy(request) && own->file == name->file ? own : name);
        if (!has_its_content(request, name->file))
            sim_s3_violation(request, "s3_object",
                             "has its tag on a file with other bytes, ETag or headers (%" PRIu64 " bytes, ETag %s)",
                             name->file->size, name->file->etag);
    }
}

static void on_tagged(void *arg, const struct sim_s3_name *name)
{
    struct sim_s3 *s3 = arg;
    struct sim_s3_request *request = request_of(s3, name->tag);

    if (is_below(name->path, SITE_PATH)) /* its tags are for lifecycle rules */
        return;
    if (request == NULL || request->verb != SIM_S3_SET_TAGS ||
        sim_s3_at(&s3->history, sim_s3_now(&s3->history), request->path)->file != name->file)
        sim_run_violation(s3->run, "s3_object", NULL, "no S3 request explains the new tags of %s", name->path);
    else
        sim_s3_add_effect(request, name->file);
}

static void on_removed(void *arg, const struct sim_s3_name *name)
{
    struct sim_s3 *s3 = arg;

    if (is_versioned(name->path) || sim_site_judge_removal(s3->site, name))
        return;
    if (is_below(name->path, SIM_GATEWAY_UPLOADS)) {
        sim_s3_judge_upload_end(s3, name);
    } else if (!is_shared(name->path)) {
        s3->removals = dfs_grow_array(s3->removals, s3->removals_count, sizeof *s3->removals);
        s3->removals[s3->removals_count++] =
            (struct sim_s3_removal){name->path, name->file->etag, sim_s3_now(&s3->history)};
    }
}

/* A request may be refused if a crash has taken its first attempt back. */
static void on_rolled_back(void *arg)
{
    struct sim_s3 *s3 = arg;
    const size_t now = sim_s3_now(&s3->history);

    for (size_t i = 0; i < s3->effects_count; i++) {
        struct sim_s3_effect *effect = &s3->effects[i];
        const struct sim_s3_request *request = effect->request;

        effect->is_undone |=
            !sim_copies_version_of(s3->run->copies, &effect->file->id)->committed ||
            (request->verb == SIM_S3_SET_TAGS && sim_s3_at(&s3->history, now, request->path)->tag != request->number);
    }
    for (size_t i = s3->removals_count; i-- > 0;) {
        if (sim_s3_at(&s3->history, now, s3->removals[i].path)->file != NULL)
            s3->removals[i] = s3->removals[--s3->removals_count];
    }
}

struct sim_s3_watcher sim_s3_change_judges(struct sim_s3 *s3)
{
    return (struct sim_s3_watcher){s3, on_created, on_tagged, on_removed, on_rolled_back};
}

/* At the end ------------------------------------------------------------------------------------------------------- */

static bool is_meant(const char *etag, const struct sim_s3_removal *removal)
{
    return etag == NULL || strcmp(etag, removal->etag) == 0;
}

static bool may_delete(const struct sim_s3_request *request, const struct sim_s3_removal *removal)
{
    const bool is_batch = request->verb == SIM_S3_DELETE_BATCH;

    if (request->outcome == SIM_S3_REFUSED || request->is_forbidden || request->flaw >= SIM_S3_STOPS_SENDING ||
        request->from >= removal->state ||
        (request->outcome == SIM_S3_ACCEPTED && !is_batch && request->to < removal->state))
        return false;
    for (size_t i = 0; is_batch && i < SIM_S3_BATCH_MAX; i++) {
        if (strcmp(sim_s3_path(request->s3, request->bucket, request->batch[i]), removal->path) == 0 &&
            is_meant(request->batch_etags[i], removal))
            return true;
    }
    return request->verb == SIM_S3_DELETE && strcmp(request->path, removal->path) == 0 &&
           is_meant(request->conditions.match, removal);
}

static void judge_removal(struct sim_s3 *s3, const struct sim_s3_removal *removal)
{
    for (size_t i = 0; i < s3->requests_count; i++) {
        if (may_delete(s3->requests[i], removal))
            return;
    }
    sim_run_violation(s3->run, "s3_object", NULL, "the object %s has vanished, although no deletion of it was accepted",
                      removal->path);
}

/* For a completed upload: any Complete that was not refused. */
static bool was_refused(const struct sim_s3_request *request)
{
    const struct sim_s3 *s3 = request->s3;

    if (request->verb != SIM_S3_CREATE_UPLOAD)
        return request->outcome == SIM_S3_REFUSED;
    for (size_t i = request->number; i < s3->requests_count; i++) {
        const struct sim_s3_request *other = s3->requests[i];

        if (other->upload == request->upload && other->verb == SIM_S3_COMPLETE && other->outcome != SIM_S3_REFUSED &&
            other->flaw < SIM_S3_STOPS_SENDING)
            return false;
    }
    return true;
}

void sim_s3_judge_all_changes(struct sim_s3 *s3)
{
    for (size_t i = 0; i < s3->effects_count; i++) {
        const struct sim_s3_request *request = s3->effects[i].request;
        const bool is_upload = request->verb == SIM_S3_CREATE_UPLOAD;

        if (s3->effects[i].is_undone)
            continue;
        if (was_refused(request) && is_upload)
            sim_s3_violation(request, "s3_uploads", "has become an object, although each Complete was refused");
        else if (was_refused(request))
            sim_s3_violation(request, "s3_object", "was committed, although it was refused with %u %s", request->status,
                             request->code);
        if (is_upload && request->upload->aborted_by != NULL)
            sim_s3_violation(request->upload->aborted_by, "s3_uploads", "succeeded, but the upload was also completed");
    }
    for (size_t i = 0; i < s3->removals_count; i++)
        judge_removal(s3, &s3->removals[i]);
}
