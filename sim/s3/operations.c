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
static enum dfs_status status_of_response(uint16_t status, const char *code, bool is_complete)
{
    if (status < 300)
        return is_complete ? DFS_OK : DFS_UNREACHABLE;
    if (strcmp(code, "QuotaExceeded") == 0)
        return DFS_QUOTA_EXCEEDED;
    if (strstr(code, "RequestTime") != NULL)
        return DFS_TIMEOUT;
    switch (status) {
    case 403:
        return DFS_DENIED;
    case 404:
        return DFS_NOT_FOUND;
    case 503:
        return DFS_UNAVAILABLE;
    case 507:
        return DFS_NO_SPACE;
    default:
        return status >= 500 ? DFS_INTERNAL : DFS_PRECONDITION_FAILED;
    }
}

static enum dfs_status status_of(const struct sim_s3_request *request)
{
    const enum dfs_status status = status_of_response(request->status, request->code, request->exchange.is_complete);

    if (status == DFS_TIMEOUT && request->flaw != SIM_S3_SOUND) /* its client has caused that */
        return DFS_PRECONDITION_FAILED;
    if (status != DFS_OK || request->verb != SIM_S3_DELETE_BATCH || sim_s3_element(request, "Error") == NULL)
        return status;
    if (request->is_forbidden)
        return DFS_DENIED;
    return has_only_failed_conditions(request) ? DFS_PRECONDITION_FAILED : DFS_UNAVAILABLE;
}

static void begin(struct sim_s3 *s3, struct sim_operation *operation, unsigned kind, const struct sim_node *gateway,
                  const char *name)
{
    const size_t bytes = strlen(name) + 1;
    struct sim_path *path = dfs_arena_take(&s3->arena, 1, sizeof *path + bytes);

    memcpy(path->name, name, bytes);
    operation->number = ++s3->begun;
    /* NOLINTNEXTLINE(clang-analyzer-optin.core.EnumCastOutOfRange): the kinds of S3 continue that enum. */
    operation->kind = (enum sim_operation_kind)kind;
    operation->client = (uint32_t)(gateway - s3->run->cluster->clients);
    operation->step = UINT32_MAX;
    operation->path = path;
    operation->asked_at = sim_world_now(s3->run->world);
    operation->answered_at = DFS_NEVER;
}

static void end(struct sim_s3 *s3, struct sim_operation *operation, enum dfs_status status)
{
    operation->status = status;
    operation->answered_at = sim_world_now(s3->run->world);
}

static void tell_end(struct sim_s3 *s3, const struct sim_operation *operation, const char *name, uint16_t status,
                     const char *code)
{
    struct sim_answers *answers = &s3->answers[(unsigned)operation->kind - SIM_OP_S3];
    char words[128] = "no complete response";

    sim_answers_add(answers, operation->status, operation->answered_at - operation->asked_at);
    answers->refused += sim_operation_outcome(operation) == SIM_OUTCOME_REFUSED;
    if (operation->status != DFS_UNREACHABLE)
        (void)snprintf(words, sizeof words, "%s returned %u %s", name, status, code);
    sim_tell_answered(s3->run, operation, &(struct dfs_client_result){.status = operation->status, .words = words});
}

void sim_s3_operation_begin(struct sim_s3_request *request)
{
    begin(request->s3, &request->operation, kind_of(request->verb), request->gateway, request->path);
    if (request->flaw == SIM_S3_SOUND)
        sim_tell_asked(request->s3->run, &request->operation);
}

void sim_s3_operation_end(struct sim_s3_request *request)
{
    end(request->s3, &request->operation, status_of(request));
    if (request->flaw == SIM_S3_SOUND)
        tell_end(request->s3, &request->operation, sim_s3_operation(request), request->status, request->code);
}

void sim_s3_visit_begin(struct sim_s3 *s3, struct sim_operation *operation, unsigned kind,
                        const struct sim_node *gateway, const char *target)
{
    begin(s3, operation, kind, gateway, sim_s3_print(&s3->arena, SIM_GATEWAY_ROOT "%s", target));
    if (!operation->audit)
        sim_tell_asked(s3->run, operation);
}

void sim_s3_count(struct sim_s3_counts *counts, enum sim_s3_outcome outcome, const struct sim_operation *operation)
{
    if (outcome == SIM_S3_ACCEPTED)
        counts->accepted++;
    else if (outcome == SIM_S3_REFUSED && sim_operation_outcome(operation) == SIM_OUTCOME_REFUSED)
        counts->refused++;
    else if (outcome == SIM_S3_REFUSED)
        counts->failed++;
}

void sim_s3_visit_end(struct sim_s3 *s3, struct sim_operation *operation, const struct sim_exchange *exchange)
{
    const unsigned kind = operation->kind;
    /* Copies and deletions of several objects may report an error after the status 200. */
    const char *found =
        kind != SIM_OP_S3_GET || exchange->status >= 300 ? sim_s3_body_element(s3, exchange, "Code") : NULL;
    const char *code = found != NULL ? found : "";
    const uint16_t status = exchange->status == 200 ? sim_s3_status_of_code(code, 200) : exchange->status;

    end(s3, operation, status_of_response(status, code, exchange->is_complete));
    if (operation->status == DFS_OK)
        sim_s3_count(&s3->visits, SIM_S3_ACCEPTED, operation);
    else if (status >= 300 && status != 500)
        sim_s3_count(&s3->visits, SIM_S3_REFUSED, operation);
    s3->visits.objects += operation->status == DFS_OK && kind == SIM_OP_S3_PUT && exchange->body_bytes > 0;
    if (!operation->audit)
        tell_end(s3, operation, exchange->head.method, status, code);
}

const struct sim_answers *sim_s3_answers(const struct sim_s3 *s3, unsigned kind)
{
    return &s3->answers[kind - SIM_OP_S3];
}
