/* s3_object: the headers and bytes of a response all belong to one version, which was current during the request. */
#include "sim/s3/internal.h"

#include "core/base/minmax.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

static uint64_t number_of(const char *text)
{
    return text == NULL ? 0 : strtoull(text, NULL, 10);
}

/* What does not fit the file; NULL: nothing. */
static const char *find_mismatch(const struct sim_s3_request *request, const struct sim_s3_name *name)
{
    const struct sim_exchange *response = &request->exchange;
    const struct sim_s3_file *file = name->file;
    const bool has_range =
        request->has_range && (request->if_range == NULL || strcmp(request->if_range, sim_s3_etag(request)) == 0);
    const uint64_t first = has_range ? request->first : 0;
    const uint64_t end = has_range ? dfs_min(request->last + 1, file->size) : file->size;

    if ((sim_s3_results_at(request->s3, &request->conditions, name) & SIM_S3_HOLD) == 0)
        return "the conditions";
    if (number_of(sim_s3_field(request, "x-amz-meta-write")) != file->header)
        return "the metadata";
    if (request->status != (has_range ? 206 : 200) || (has_range && first >= end))
        return "the status";
    if (response->length != end - first)
        return "the length";
    if (has_range) {
        const char *range = sim_s3_field(request, "content-range");

        if (range == NULL || strcmp(range, sim_s3_print(&request->s3->arena, "bytes %" PRIu64 "-%" PRIu64 "/%" PRIu64,
                                                        first, end - 1, file->size)) != 0)
            return "the range";
    }
    const uint64_t count = request->verb == SIM_S3_HEAD ? 0 : end - first;

    if (response->count > count || (response->is_complete && response->count < count))
        return "the number of bytes";
    if (file->bytes != NULL && response->count > 0 &&
        memcmp(response->bytes, file->bytes + first, response->count) != 0)
        return "the bytes";
    return NULL;
}

static void judge_object(const struct sim_s3_request *request)
{
    const char *etag = sim_s3_etag(request);
    const char *mismatch = "the ETag";

    for (size_t state = request->from; state <= request->to && mismatch != NULL; state++) {
        const struct sim_s3_name *name = sim_s3_at(&request->s3->history, state, request->path);

        if (name->file != NULL && sim_s3_etag_fits(request, request->path, name->file, etag))
            mismatch = find_mismatch(request, name);
        if (mismatch == NULL)
            sim_s3_judge_finished(request, name);
    }
    if (mismatch != NULL)
        sim_s3_violation(request, "s3_object",
                         "returned an object with the ETag %s, but no version during the request fits %s", etag,
                         mismatch);
}

static void judge_tags(const struct sim_s3_request *request)
{
    const uint64_t tag = number_of(sim_s3_element(request, "Value"));

    for (size_t state = request->from; state <= request->to; state++) {
        const struct sim_s3_name *name = sim_s3_at(&request->s3->history, state, request->path);

        if (name->file != NULL && name->tag == tag)
            return;
    }
    sim_s3_violation(request, "s3_object", "returned the tag %" PRIu64 ", which no version had during the request",
                     tag);
}

void sim_s3_judge_read(const struct sim_s3_request *request)
{
    if (request->verb == SIM_S3_GET_TAGS)
        judge_tags(request);
    else if (request->path[strlen(request->path) - 1] != '/')
        judge_object(request);
    else if (!sim_s3_was(request, request->path, SIM_S3_EXPLICIT))
        sim_s3_violation(request, "s3_object", "found a directory that was not explicit");
}
