/* Reports S3 requests as operations. Those with a flaw are left out, because their clients cause their failures. */
#include "sim/s3/internal.h"

#include "sim/model/service.h"
#include "sim/world/listen.h"

#include <string.h>

static unsigned kind_of(enum sim_s3_verb verb)
{
    static const unsigned kinds[SIM_S3_CREATE_UPLOAD] = {
        [SIM_S3_GET] = SIM_OP_S3_GET,   [SIM_S3_PUT] = SIM_OP_S3_PUT,       [SIM_S3_LIST] = SIM_OP_S3_LIST,
        [SIM_S3_COPY] = SIM_OP_S3_COPY, [SIM_S3_DELETE] = SIM_OP_S3_DELETE, [SIM_S3_DELETE_BATCH] = SIM_OP_S3_DELETE};

    return verb >= SIM_S3_CREATE_UPLOAD ? SIM_OP_S3_MULTIPART : kinds[verb] != 0 ? kinds[verb] : SIM_OP_S3_OTHER;
}

static bool has_only_failed_conditions(const struct sim_s3_request *batch)
{
    const char *at = (const char *)batch->exchange.bytes;

    for (const char *code; (code = sim_s3_element_next(batch, &at, "Code")) != NULL;) {
        if (strcmp(code, "PreconditionFailed") != 0)
            return false;
    }
    return true;
}

/* Only NOT_FOUND, DENIED and PRECONDITION_FAILED count as correct errors. The judges check their reasons. */
static enum dfs_status status_of(const struct sim_s3_request *request)
{
    if (request->status < 300 && !request->exchange.is_complete)
        return DFS_UNREACHABLE;
    if (request->verb == SIM_S3_DELETE_BATCH && request->status < 300 && sim_s3_element(request, "Error") != NULL)
        return request->is_forbidden                 ? DFS_DENIED
               : has_only_failed_conditions(request) ? DFS_PRECONDITION_FAILED
                                                     : DFS_UNAVAILABLE;
    if (request->status < 300)
        return DFS_OK;
    if (request->status >= 500)
        return request->status == 503 ? DFS_UNAVAILABLE : request->status == 507 ? DFS_NO_SPACE : DFS_INTERNAL;
    if (strcmp(request->code, "QuotaExceeded") == 0)
        return DFS_QUOTA_EXCEEDED;
    if (request->flaw == SIM_S3_SOUND && strstr(request->code, "RequestTime") != NULL)
        return DFS_TIMEOUT;
    return request->status == 404 ? DFS_NOT_FOUND : request->status == 403 ? DFS_DENIED : DFS_PRECONDITION_FAILED;
}

void sim_s3_operation_begin(struct sim_s3_request *request)
{
    struct sim_run *run = request->s3->run;
    const size_t bytes = strlen(request->path) + 1;
    struct sim_path *path = dfs_arena_take(&request->s3->arena, 1, sizeof *path + bytes);
    /* NOLINTNEXTLINE(clang-analyzer-optin.core.EnumCastOutOfRange): the kinds of S3 continue that enum. */
    const enum sim_operation_kind kind = (enum sim_operation_kind)kind_of(request->verb);

    memcpy(path->name, request->path, bytes);
    request->operation = (struct sim_operation){.number = request->number,
                                                .kind = kind,
                                                .client = (uint32_t)(request->gateway - run->cluster->clients),
                                                .step = UINT32_MAX,
                                                .path = path,
                                                .asked_at = request->sent_at,
                                                .answered_at = DFS_NEVER};
    if (request->flaw == SIM_S3_SOUND)
        sim_tell_asked(run, &request->operation);
}

void sim_s3_operation_end(struct sim_s3_request *request)
{
    struct sim_operation *operation = &request->operation;
    struct sim_answers *answers = &request->s3->answers[(unsigned)operation->kind - SIM_OP_S3];
    char words[128];

    operation->status = status_of(request);
    operation->answered_at = sim_world_now(request->s3->run->world);
    if (request->flaw != SIM_S3_SOUND)
        return;
    sim_answers_add(answers, operation->status, operation->answered_at - operation->asked_at);
    answers->refused += sim_operation_outcome(operation) == SIM_OUTCOME_REFUSED;
    (void)snprintf(words, sizeof words, "%s returned %u %s", sim_s3_operation(request), request->status, request->code);
    sim_tell_answered(
        request->s3->run, operation,
        &(struct dfs_client_result){.status = operation->status,
                                    .words = operation->status == DFS_UNREACHABLE ? "no complete response" : words});
}

const struct sim_answers *sim_s3_answers(const struct sim_s3 *s3, unsigned kind)
{
    return &s3->answers[kind - SIM_OP_S3];
}
