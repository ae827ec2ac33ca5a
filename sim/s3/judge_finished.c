/*
 * s3_object: S3 shows no file that its creating or truncating writer has neither closed nor synced.
 *
 * The rule follows the calls of the programs, and does not use the marks of the server.
 */
#include "sim/s3/internal.h"

#include <string.h>

/* Fewer bytes could be another program's by chance. */
#define TELLING_BYTES 16

/* Whether another program may have written the file meanwhile. `only_creators`: or truncated it. */
static bool has_rival(const struct sim_s3 *s3, const struct sim_s3_writer *writer, bool only_creators)
{
    for (const struct sim_s3_writer *other = s3->writers; other != NULL; other = other->older) {
        if (other != writer && other->ended_at >= writer->began_at && (other->may_create || !only_creators) &&
            (other->entry == writer->entry || other->entry == 0))
            return true;
    }
    return false;
}

static bool is_work_of(const struct sim_s3 *s3, const struct sim_s3_writer *writer, const struct sim_s3_file *file)
{
    const bool has_fault = sim_s3_has_fault(s3, SIM_FAULT_COUNT);

    /* The last host that truncates a file finishes it. So does any editor once the writer's session has lapsed. */
    if (has_rival(s3, writer, !has_fault))
        return false;
    if (file->size == 0)
        return !has_fault && !file->has_etag && file->tag == 0 && file->seen_at > writer->began_at;
    return writer->count >= TELLING_BYTES && file->size >= TELLING_BYTES && file->bytes != NULL &&
           memcmp(file->bytes, writer->bytes, TELLING_BYTES) == 0;
}

void sim_s3_judge_finished(const struct sim_s3_request *request, const struct sim_s3_name *name)
{
    const struct sim_s3 *s3 = request->s3;

    for (const struct sim_s3_writer *writer = s3->writers; writer != NULL; writer = writer->older) {
        if (writer->is_unfinished && writer->entry == name->entry && is_work_of(s3, writer, name->file))
            sim_s3_violation(request, "s3_object",
                             "showed %llu bytes of %s, which its writer had neither closed nor synced",
                             (unsigned long long)name->file->size, name->path);
    }
}
