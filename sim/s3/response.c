/* Reads responses. The gateway's XML has no attributes, comments or CDATA where this looks. */
#include "sim/s3/internal.h"

#include "core/s3/format/error.h"
#include "sim/world/listen.h"

#include <inttypes.h>
#include <string.h>

static const char *unescape(struct dfs_arena *arena, const char *from, const char *to)
{
    char *text = dfs_arena_take(arena, (size_t)(to - from) + 1, 1);

    for (char *at = text; from < to; from++) {
        if (strncmp(from, "&quot;", strlen("&quot;")) == 0 || strncmp(from, "&#34;", strlen("&#34;")) == 0) {
            from = strchr(from, ';');
        } else if (*from != '"') {
            *at++ = *from;
            from += strncmp(from, "&amp;", strlen("&amp;")) == 0 ? strlen("amp;") : 0;
        }
    }
    return text;
}

const char *sim_s3_response_field(struct sim_s3 *s3, const struct sim_exchange *exchange, const char *name)
{
    const char *fields = exchange->fields.count > 0 ? exchange->fields.bytes : "";
    char label[64];
    const int bytes = snprintf(label, sizeof label, "\n%s:", name);
    const char *at = strstr(fields, label);

    return at == NULL ? NULL : unescape(&s3->arena, at + bytes, strchrnul(at + bytes, '\n'));
}

const char *sim_s3_field(const struct sim_s3_request *request, const char *name)
{
    return sim_s3_response_field(request->s3, &request->exchange, name);
}

static const char *element_next(struct sim_s3 *s3, const char **at, const char *name)
{
    char tag[64];
    const int bytes = snprintf(tag, sizeof tag, "<%s>", name);
    const char *from = *at == NULL ? NULL : strstr(*at, tag);

    (void)snprintf(tag, sizeof tag, "</%s>", name);
    const char *to = from == NULL ? NULL : strstr(from, tag);

    if (to == NULL)
        return NULL;
    *at = to;
    return unescape(&s3->arena, from + bytes, to);
}

const char *sim_s3_element_next(const struct sim_s3_request *request, const char **at, const char *name)
{
    return element_next(request->s3, at, name);
}

const char *sim_s3_body_element(struct sim_s3 *s3, const struct sim_exchange *exchange, const char *name)
{
    const char *at = (const char *)exchange->bytes;

    return element_next(s3, &at, name);
}

const char *sim_s3_element(const struct sim_s3_request *request, const char *name)
{
    return sim_s3_body_element(request->s3, &request->exchange, name);
}

const char *sim_s3_error_part(struct sim_s3 *s3, const struct sim_exchange *exchange, const char *name)
{
    const char *text = exchange->status >= 300 ? sim_s3_body_element(s3, exchange, name) : NULL;

    return text != NULL ? text : "";
}

uint16_t sim_s3_status_of_code(const char *code, uint16_t otherwise)
{
    for (unsigned i = 0; i < S3_CODE_COUNT; i++) {
        if (strcmp(s3_code_name((enum s3_code)i), code) == 0)
            return s3_code_status((enum s3_code)i);
    }
    return otherwise;
}

/* These may report an error after the status 200. */
static bool has_late_result(const struct sim_s3_request *request)
{
    return request->source != NULL || request->verb == SIM_S3_COMPLETE;
}

const char *sim_s3_etag(const struct sim_s3_request *request)
{
    const char *etag = has_late_result(request) ? sim_s3_element(request, "ETag") : sim_s3_field(request, "etag");

    return etag != NULL ? etag : "";
}

static void read_error(struct sim_s3_request *request)
{
    const bool may_have_error = request->status >= 300 || has_late_result(request);
    const char *code = may_have_error ? sim_s3_element(request, "Code") : NULL;

    if (code == NULL)
        return;
    request->code = code;
    if (request->status == 200)
        request->status = sim_s3_status_of_code(code, 200);
}

static enum sim_s3_outcome outcome_of(const struct sim_s3_request *request)
{
    const bool needs_body = request->verb != SIM_S3_GET && request->verb != SIM_S3_HEAD;

    if (request->status >= 300)
        return request->status == 500 ? SIM_S3_UNCERTAIN : SIM_S3_REFUSED;
    return request->status == 0 || (needs_body && !request->exchange.is_complete) ? SIM_S3_UNCERTAIN : SIM_S3_ACCEPTED;
}

/* For trace files. */
static void describe(const struct sim_s3_request *request)
{
    struct sim_run *run = request->s3->run;
    char text[DFS_PATH_BYTES_MAX];

    (void)snprintf(text, sizeof text, "S3 request %" PRIu64 " (%s of %s) from %.6f s: %u %s%s", request->number,
                   sim_s3_operation(request), request->path, (double)(request->sent_at - run->zero) / 1e9,
                   request->status, request->code, request->exchange.is_complete ? "" : "(disconnected)");
    sim_tell_called(run, request->gateway->host, text);
}

void sim_s3_on_response(struct sim_exchange *exchange)
{
    struct sim_s3_request *request = dfs_container_of(exchange, struct sim_s3_request, exchange);
    struct sim_s3 *s3 = request->s3;

    request->to = sim_s3_now(&s3->history);
    request->status = exchange->status;
    read_error(request);
    request->outcome = outcome_of(request);
    const uint64_t words[] = {request->number, request->status, exchange->count};

    sim_world_hash_add(s3->run->world, words, sizeof words);
    describe(request);
    sim_s3_operation_end(request);
    sim_s3_judge(request);
    if (request->next != NULL && !s3->run->over)
        request->next(request);
}
