/* Turns a visit to a versioned bucket into HTTP, and sends it. */
#include "sim/s3/vault.h"

#include "core/base/mem.h"
#include "sim/world/listen.h"

#include <string.h>
#include <time.h>

#define TEXT(...) sim_s3_print(&visit->vault->s3->arena, __VA_ARGS__)

static const struct {
    const char *method;
    unsigned kind;
} verbs[] = {
    [VAULT_PUT] = {"PUT", SIM_OP_S3_PUT},          [VAULT_COPY] = {"PUT", SIM_OP_S3_COPY},
    [VAULT_GET] = {"GET", SIM_OP_S3_GET},          [VAULT_HEAD] = {"HEAD", SIM_OP_S3_OTHER},
    [VAULT_DELETE] = {"DELETE", SIM_OP_S3_DELETE}, [VAULT_RETAIN] = {"PUT", SIM_OP_S3_OTHER},
    [VAULT_HOLD] = {"PUT", SIM_OP_S3_OTHER},       [VAULT_LIST] = {"GET", SIM_OP_S3_LIST},
    [VAULT_PEEK] = {"GET", SIM_OP_S3_GET},         [VAULT_PEEK_AT_FILE] = {"GET", SIM_OP_S3_GET},
    [VAULT_CREATE] = {"PUT", SIM_OP_S3_OTHER},     [VAULT_VERSIONING] = {"PUT", SIM_OP_S3_OTHER},
    [VAULT_LOCK] = {"PUT", SIM_OP_S3_OTHER},       [VAULT_POLICY] = {"PUT", SIM_OP_S3_OTHER},
    [VAULT_LIFECYCLE] = {"PUT", SIM_OP_S3_OTHER},
};

struct sim_s3_draft sim_vault_draft(const struct vault_visit *visit)
{
    return (struct sim_s3_draft){.arena = &visit->vault->s3->arena,
                                 .method = verbs[visit->verb].method,
                                 .path = TEXT("/%s", visit->vault->bucket),
                                 .body = (const uint8_t *)"",
                                 .is_anonymous = visit->verb == VAULT_PEEK || visit->verb == VAULT_PEEK_AT_FILE,
                                 .key = sim_access_keys[SIM_KEY_OWNER].key,
                                 .secret = sim_access_keys[SIM_KEY_OWNER].secret,
                                 .now = sim_host_wall(visit->gateway->host)};
}

static const char *date_of(const struct vault_visit *visit)
{
    const time_t until = (time_t)visit->locks.until_s;
    char text[sizeof "2000-01-01T00:00:00Z"];
    struct tm parts;

    (void)strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%SZ", gmtime_r(&until, &parts));
    return TEXT("%s", text);
}

static void add_lock_fields(const struct vault_visit *visit, struct sim_s3_draft *draft)
{
    if (visit->locks.mode != NULL) {
        sim_s3_pair(&draft->fields, "x-amz-object-lock-mode", visit->locks.mode);
        sim_s3_pair(&draft->fields, "x-amz-object-lock-retain-until-date", date_of(visit));
    }
    if (visit->locks.has_hold)
        sim_s3_pair(&draft->fields, "x-amz-object-lock-legal-hold", "ON");
}

static const char *body_of(const struct vault_visit *visit)
{
    const struct vault_locks *locks = &visit->locks;

    if (visit->verb == VAULT_PUT)
        return visit->content;
    if (visit->verb == VAULT_HOLD)
        return TEXT("<LegalHold><Status>%s</Status></LegalHold>", locks->has_hold ? "ON" : "OFF");
    if (visit->verb != VAULT_RETAIN)
        return "";
    if (locks->mode == NULL)
        return "<Retention></Retention>";
    return TEXT("<Retention><Mode>%s</Mode><RetainUntilDate>%s</RetainUntilDate></Retention>", locks->mode,
                date_of(visit));
}

void sim_vault_describe_object(struct vault_visit *visit, struct sim_s3_draft *draft)
{
    const enum vault_verb verb = visit->verb;

    if (verb == VAULT_PUT || verb == VAULT_COPY)
        add_lock_fields(visit, draft);
    else if (verb != VAULT_PEEK_AT_FILE && (visit->version != NULL || visit->names_null))
        sim_s3_pair(&draft->query, "versionId", visit->version != NULL ? visit->version->id : "null");
    if (verb == VAULT_RETAIN || verb == VAULT_HOLD)
        sim_s3_pair(&draft->query, verb == VAULT_RETAIN ? "retention" : "legal-hold", "");
    if (visit->locks.bypasses)
        sim_s3_pair(&draft->fields, "x-amz-bypass-governance-retention", "true");
    draft->path = TEXT("/%s/%s", visit->vault->bucket, visit->key);
    draft->body = (const uint8_t *)body_of(visit);
}

static void on_response(struct sim_exchange *exchange)
{
    struct vault_visit *visit = dfs_container_of(exchange, struct vault_visit, exchange);
    struct sim_s3 *s3 = visit->vault->s3;
    const uint64_t words[] = {visit->verb, exchange->status, exchange->count};

    visit->vault->pending--;
    sim_world_hash_add(s3->run->world, words, sizeof words);
    sim_tell_called(s3->run, visit->gateway->host,
                    TEXT("%s %s: %u", exchange->head.method, exchange->head.target, exchange->status));
    sim_vault_judge(visit);
    visit->ended(visit);
    sim_s3_visit_end(s3, &visit->operation, exchange);
}

void sim_vault_send(struct vault_visit *visit, struct sim_s3_draft *draft)
{
    struct sim_vault *vault = visit->vault;

    draft->body_bytes = strlen((const char *)draft->body);
    sim_s3_sign(draft, &visit->exchange);
    visit->exchange.ended = on_response;
    vault->visits = dfs_grow_array(vault->visits, vault->visits_count, sizeof(struct vault_visit *));
    vault->visits[vault->visits_count++] = visit;
    vault->pending++;
    sim_s3_visit_begin(vault->s3, &visit->operation, verbs[visit->verb].kind, visit->gateway, draft->path);
    if (!sim_host_is_up(visit->gateway->host)) {
        on_response(&visit->exchange);
        return;
    }
    if (visit->verb == VAULT_DELETE && visit->version != NULL)
        visit->version->may_be_gone = true;
    sim_gateway_send(visit->gateway, &visit->exchange);
}
