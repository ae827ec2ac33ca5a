/*
 * s3_uploads: an upload ends once, by Complete, Abort or expiry. It gets no part after that. Its object consists of the
 * listed parts, and no part remains.
 */
#include "sim/nemesis/heal.h"
#include "sim/s3/internal.h"

#include <string.h>

#define UPLOADS "/uploads/"
#define PARTS "/parts/"

/* Whether the path has these components: the directory, and the upload's ID. */
static bool names_id(const char *path, const char *directory, const char *id, size_t id_bytes)
{
    const char *at = path[0] == '.' ? strstr(path, directory) : NULL;

    return at != NULL && strncmp(at + strlen(directory), id, id_bytes) == 0;
}

static bool has_upload(const struct sim_s3 *s3, size_t state, const char *id, size_t id_bytes)
{
    const struct sim_s3_state *in = &s3->history.states[state];

    for (size_t i = 0; i < in->count; i++) {
        if (in->names[i].file != NULL && names_id(in->names[i].path, UPLOADS, id, id_bytes))
            return true;
    }
    return false;
}

static bool is_open(const struct sim_s3_upload *upload, size_t state)
{
    return upload->id != NULL && has_upload(upload->creation->s3, state, upload->id, strlen(upload->id));
}

static bool was_open(const struct sim_s3_request *request, bool wanted)
{
    for (size_t state = request->from; state <= request->to; state++) {
        if (is_open(request->upload, state) == wanted)
            return true;
    }
    return false;
}

/* Uploads belong to the inode of their bucket. */
static bool has_lost_bucket(const struct sim_s3_request *creation)
{
    const struct sim_s3_history *history = &creation->s3->history;

    for (size_t state = creation->from; state < history->count; state++) {
        if (sim_s3_at(history, state, creation->bucket_path)->kind == SIM_S3_ABSENT)
            return true;
    }
    return false;
}

/* Responses -------------------------------------------------------------------------------------------------------- */

/* The part with this ETag in a state; NULL: none. */
static const struct sim_s3_file *find_part(const struct sim_s3_upload *upload, size_t state, const char *etag)
{
    const struct sim_s3_state *in = &upload->creation->s3->history.states[state];

    for (size_t i = 0; i < in->count; i++) {
        const struct sim_s3_file *file = in->names[i].file;

        if (file != NULL && strcmp(file->etag, etag) == 0 &&
            names_id(in->names[i].path, PARTS, upload->id, strlen(upload->id)))
            return file;
    }
    return NULL;
}

static bool is_copied_part(const struct sim_s3_request *request, const struct sim_s3_file *part)
{
    const uint64_t first = request->has_range ? request->first : 0;

    for (size_t state = request->from; state <= request->to; state++) {
        const struct sim_s3_name *name = sim_s3_at(&request->s3->history, state, request->source);
        const bool is_meant = (sim_s3_results_at(request->s3, &request->source_conditions, name) & SIM_S3_HOLD) != 0;
        const struct sim_s3_file *source = is_meant ? name->file : NULL;
        const uint64_t end = request->has_range || source == NULL ? request->last + 1 : source->size;

        if (source != NULL && end <= source->size &&
            sim_s3_file_equals(part, source->bytes == NULL ? NULL : source->bytes + first, end - first))
            return true;
    }
    return false;
}

static void judge_part(struct sim_s3_request *request)
{
    const char *etag = sim_s3_etag(request);
    const struct sim_s3_file *part = NULL;

    for (size_t state = request->from; state <= request->to && part == NULL; state++)
        part = find_part(request->upload, state, etag);
    request->stored = part;
    if (part == NULL)
        sim_s3_violation(request, "s3_uploads", "was acknowledged, but no part had its ETag %s", etag);
    else if (request->verb == SIM_S3_COPY_PART ? !is_copied_part(request, part) : strcmp(etag, request->md5) != 0)
        sim_s3_violation(request, "s3_uploads", "has stored other bytes than it should");
}

/* A listed part was replaced or removed, or is too small. */
static bool has_bad_part(const struct sim_s3_request *request)
{
    const struct sim_s3_upload *upload = request->upload;
    bool follows_small = false;

    for (const struct sim_s3_part *part = upload->parts; part < upload->parts + upload->parts_count; part++) {
        if (part->file == NULL)
            continue;
        for (size_t state = request->from; state <= request->to; state++) {
            if (follows_small || find_part(upload, state, part->etag) == NULL)
                return true;
        }
        follows_small = part->file->size < (uint64_t)request->s3->words->part_min_bytes;
    }
    return false;
}

static void judge_accepted(struct sim_s3_request *request)
{
    struct sim_s3_upload *upload = request->upload;
    const struct sim_s3_file *object = upload->creation->stored;

    if (request->verb == SIM_S3_CREATE_UPLOAD) {
        upload->id = sim_s3_element(request, "UploadId");
        if (!was_open(request, true))
            sim_s3_violation(request, "s3_uploads", "was acknowledged, but the upload does not exist");
    } else if (request->verb == SIM_S3_ABORT) {
        upload->aborted_by = request;
        if (!was_open(request, false))
            sim_s3_violation(request, "s3_uploads", "was acknowledged, but the upload still exists");
    } else if (request->verb != SIM_S3_COMPLETE) {
        judge_part(request);
    } else if (object == NULL) {
        sim_s3_violation(request, "acked_data", "was acknowledged before its commit");
    } else if (strcmp(sim_s3_etag(request), object->etag) != 0) {
        sim_s3_violation(request, "s3_uploads", "returned the ETag %s, but its object has %s", sim_s3_etag(request),
                         object->etag);
    }
}

void sim_s3_judge_upload_response(struct sim_s3_request *request)
{
    if (request->outcome == SIM_S3_ACCEPTED)
        judge_accepted(request);
    if (strcmp(request->code, "NoSuchUpload") == 0 && !was_open(request, false) &&
        !has_lost_bucket(request->upload->creation))
        sim_s3_violation(request, "s3_uploads", "did not find an upload that exists");
    if (request->verb == SIM_S3_COMPLETE && request->status == 400 && request->flaw == SIM_S3_SOUND &&
        strcmp(request->code, "RequestTimeout") != 0 && !has_bad_part(request))
        sim_s3_violation(request, "s3_uploads", "returned %s, although all its parts are sound", request->code);
}

/* Changes ---------------------------------------------------------------------------------------------------------- */

static bool is_part_of_open_upload(const struct sim_s3 *s3, size_t state, const char *path)
{
    const char *id = strstr(path, PARTS) + strlen(PARTS);

    return has_upload(s3, state, id, strcspn(id, "/"));
}

void sim_s3_judge_new_part(struct sim_s3 *s3, const struct sim_s3_name *name)
{
    if (strstr(name->path, PARTS) == NULL)
        return;
    if (!is_part_of_open_upload(s3, sim_s3_now(&s3->history) - 1, name->path))
        sim_run_violation(s3->run, "s3_uploads", NULL, "the part %s was stored after its upload had ended", name->path);
    for (size_t i = 0; i < s3->requests_count; i++) {
        struct sim_s3_request *request = s3->requests[i];

        if (request->verb != SIM_S3_PUT_PART || strcmp(request->md5, name->file->etag) != 0)
            continue;
        sim_s3_add_effect(request, name->file);
        if (!sim_s3_file_equals(name->file, request->content, request->size))
            sim_s3_violation(request, "s3_uploads", "has stored other bytes than it sent");
    }
}

static bool consists_of_parts(const struct sim_s3_file *file, const struct sim_s3_upload *upload)
{
    uint64_t offset = 0;

    for (uint32_t i = 0; i < upload->parts_count; i++) {
        const struct sim_s3_file *part = upload->parts[i].file;

        if (part == NULL)
            continue;
        if (offset + part->size > file->size ||
            !sim_s3_file_equals(part, file->bytes == NULL ? NULL : file->bytes + offset, part->size))
            return false;
        offset += part->size;
    }
    return offset == file->size;
}

/* The MD5 of the parts' MD5s, and their number. A copied part has its file ID in place of an MD5. */
static const char *etag_of_parts(const struct sim_s3_upload *upload)
{
    uint8_t digests[SIM_S3_PARTS_MAX][SIM_MD5_BYTES];
    uint8_t md5[SIM_MD5_BYTES];
    char digits[SIM_ETAG_BYTES];
    uint32_t count = 0;

    for (uint32_t i = 0; i < upload->parts_count; i++) {
        if (upload->parts[i].etag != NULL)
            sim_s3_unhex(upload->parts[i].etag, SIM_MD5_BYTES, digests[count++]);
    }
    sim_s3_md5(digests, count * sizeof digests[0], md5);
    sim_s3_hex(md5, sizeof md5, digits);
    return sim_s3_print(&upload->creation->s3->arena, "%s-%u", digits, count);
}

void sim_s3_judge_completion(struct sim_s3_request *creation, const struct sim_s3_name *name)
{
    const struct sim_s3_upload *upload = creation->upload;
    const size_t now = sim_s3_now(&creation->s3->history);

    sim_s3_judge_commit(creation, name);
    if (!is_open(upload, now - 1))
        sim_s3_violation(creation, "s3_uploads", "was completed after the upload had ended");
    if (is_open(upload, now))
        sim_s3_violation(creation, "s3_uploads", "was completed, but the upload still exists");
    if (!consists_of_parts(name->file, upload))
        sim_s3_violation(creation, "s3_uploads", "has become an object with other bytes than the listed parts");
    if (name->file->header != creation->number || strcmp(name->file->etag, etag_of_parts(upload)) != 0)
        sim_s3_violation(creation, "s3_uploads", "has become an object with the wrong headers or ETag (%s)",
                         name->file->etag);
}

static bool may_have_ended(const struct sim_s3_request *creation)
{
    const struct sim_s3 *s3 = creation->s3;
    const dfs_duration_ns age = sim_world_now(s3->run->world) - creation->sent_at;

    for (size_t i = creation->number; i < s3->requests_count; i++) {
        if (s3->requests[i]->upload == creation->upload && s3->requests[i]->verb == SIM_S3_ABORT)
            return true;
    }
    /* An upload's time may be rounded down to a second. */
    return creation->stored != NULL || age + DFS_SECONDS >= (dfs_duration_ns)s3->words->upload_keep_ns ||
           sim_s3_has_fault(s3, SIM_FAULT_CLOCK) || has_lost_bucket(creation);
}

void sim_s3_judge_upload_end(struct sim_s3 *s3, const struct sim_s3_name *name)
{
    if (strstr(name->path, PARTS) != NULL && is_part_of_open_upload(s3, sim_s3_now(&s3->history), name->path))
        sim_run_violation(s3->run, "s3_uploads", NULL, "the part %s was removed from an open upload", name->path);
    for (size_t i = 0; i < s3->requests_count; i++) {
        const struct sim_s3_request *request = s3->requests[i];
        const char *id = request->verb == SIM_S3_CREATE_UPLOAD ? request->upload->id : NULL;

        if (id != NULL && names_id(name->path, UPLOADS, id, strlen(id)) && !may_have_ended(request))
            sim_s3_violation(request, "s3_uploads", "has lost its upload without a Complete or Abort");
    }
}

const char *sim_s3_leftover(const struct sim_s3 *s3)
{
    const size_t now = sim_s3_now(&s3->history);
    const struct sim_s3_state *in = &s3->history.states[now];

    for (size_t i = 0; i < in->count && in->names[i].path[0] == '.'; i++) {
        const char *path = in->names[i].path;

        if (in->names[i].file == NULL || strstr(path, SIM_GATEWAY_UPLOADS "buckets/") == path)
            continue;
        const bool is_in_use = strstr(path, PARTS) == NULL || is_part_of_open_upload(s3, now, path);

        if (!sim_unless_healed(s3->run, is_in_use && sim_s3_has_fault(s3, SIM_FAULT_CLOCK)))
            return path;
    }
    return NULL;
}
