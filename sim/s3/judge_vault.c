/* The checker s3_versions: compares responses with the versions that earlier responses have acknowledged. */
#include "sim/s3/vault.h"

#include "core/base/mem.h"
#include "sim/history/history.h"

#include <string.h>

#define TEXT(...) sim_s3_print(&visit->vault->s3->arena, __VA_ARGS__)

static void violation(const struct vault_visit *visit, const char *text)
{
    const struct sim_exchange *exchange = &visit->exchange;
    struct sim_run *run = visit->vault->s3->run;

    if (!run->options.no_checkers)
        sim_run_violation(run, "s3_versions", NULL, "%s %s returned %u, %s", exchange->head.method,
                          exchange->head.target, exchange->status, text);
}

static const char *body_of(const struct vault_visit *visit)
{
    return visit->exchange.bytes != NULL ? (const char *)visit->exchange.bytes : "";
}

/* What follows the first `label`, up to the next character `end`; NULL: there is none. */
static const char *text_after(const struct vault_visit *visit, const char *text, const char *label, const char *end)
{
    const char *at = text != NULL ? strstr(text, label) : NULL;

    return at != NULL ? TEXT("%.*s", (int)strcspn(at + strlen(label), end), at + strlen(label)) : NULL;
}

static bool is_named(const struct vault_version *version, const char *key, const char *id)
{
    return strcmp(version->id, id) == 0 && strcmp(version->key, key) == 0;
}

static bool must_exist(const struct vault_visit *visit, const struct vault_version *version)
{
    return version != NULL && !version->may_be_gone && !visit->vault->was_rolled_back;
}

/* A lifecycle rule may have deleted it before its response has arrived. */
static bool has_expired(const struct sim_vault *vault, const char *id)
{
    size_t count;
    struct sim_change *const *changes = sim_history_changes(vault->s3->run->history, &count);

    for (size_t i = 0; i < count; i++) {
        const struct sim_tree_versions *versions = &changes[i]->request.versions;

        if (versions->is_expiry &&
            dfs_object_order(versions->named) == dfs_object_order(dfs_object_id_parse(dfs_text_of(id))))
            return true;
    }
    return false;
}

static void note_version(struct vault_visit *visit)
{
    struct sim_vault *vault = visit->vault;
    const char *fields = visit->exchange.fields.count > 0 ? visit->exchange.fields.bytes : "";
    const char *id = text_after(visit, fields, "\nx-amz-version-id:", "\n");

    if (id == NULL || strcmp(id, "null") == 0 || (visit->verb == VAULT_COPY && visit->content == NULL))
        return;
    for (size_t i = 0; i < vault->versions_count && !vault->was_rolled_back; i++) {
        if (is_named(vault->versions[i], visit->key, id))
            violation(visit, "with the ID of an earlier version");
    }
    struct vault_version *version = dfs_arena_take(&vault->s3->arena, 1, sizeof *version);

    *version = (struct vault_version){visit->key, id, visit->content, has_expired(vault, id)};
    vault->versions = dfs_grow_array(vault->versions, vault->versions_count, sizeof(struct vault_version *));
    vault->versions[vault->versions_count++] = visit->created = version;
}

static void judge_read(const struct vault_visit *visit)
{
    const struct vault_version *version = visit->version;
    const uint16_t status = visit->exchange.status;

    if (version == NULL || visit->vault->was_rolled_back)
        return;
    const bool is_other =
        version->content == NULL || (visit->verb == VAULT_GET && strcmp(body_of(visit), version->content) != 0);

    if (status == 200 && is_other)
        violation(visit, "but not with the bytes of that version");
    if ((status == 404 && must_exist(visit, version)) || (status == 405 && version->content != NULL))
        violation(visit, "although that version was acknowledged, and nothing has deleted it");
}

/* The null version has no place among the IDs, and moves to the top when it is replaced. */
static void judge_entry(struct vault_visit *visit, const char *key, const char *id)
{
    const int order = visit->after_key != NULL ? strcmp(key, visit->after_key) : 1;
    const bool has_ids = order == 0 && strcmp(id, "null") != 0 && strcmp(visit->after_id, "null") != 0;

    if ((order < 0 || (has_ids && strcmp(id, visit->after_id) <= 0)) && !visit->vault->was_rolled_back)
        violation(visit, TEXT("with the version %s of \"%s\" out of order", id, key));
    for (size_t i = 0; i < visit->known; i++)
        visit->seen[i] |= is_named(visit->vault->versions[i], key, id);
    visit->after_key = key;
    visit->after_id = id;
}

static void judge_page(struct vault_visit *visit)
{
    const char *body = body_of(visit);

    if (strstr(body, DFS_HISTORY_NAME) != NULL)
        violation(visit, "and shows the directory of old versions");
    if (strstr(body, "<ListVersionsResult") == NULL || strstr(visit->exchange.head.target, "delimiter") != NULL)
        return;
    for (const char *at = strstr(body, "<Key>"); at != NULL; at = strstr(at + 1, "<Key>"))
        judge_entry(visit, text_after(visit, at, "<Key>", "<"), text_after(visit, at, "<VersionId>", "<"));
    visit->has_more = strstr(body, "<IsTruncated>true") != NULL;
    if (visit->has_more) {
        visit->after_key = text_after(visit, body, "<NextKeyMarker>", "<");
        visit->after_id = text_after(visit, body, "<NextVersionIdMarker>", "<");
        return;
    }
    for (size_t i = 0; i < visit->known; i++) {
        const struct vault_version *version = visit->vault->versions[i];

        if (must_exist(visit, version) && strncmp(version->key, visit->key, strlen(visit->key)) == 0 && !visit->seen[i])
            violation(visit, TEXT("but no page had the version %s of \"%s\"", version->id, version->key));
    }
}

void sim_vault_judge(struct vault_visit *visit)
{
    const uint16_t status = visit->exchange.status;
    const bool has_succeeded = status / 100 == 2 && strstr(body_of(visit), "<Error>") == NULL;
    const bool adds_marker = visit->verb == VAULT_DELETE && visit->version == NULL && !visit->names_null;

    if (!visit->exchange.is_complete)
        return;
    if (status == 501)
        violation(visit, body_of(visit));
    if (has_succeeded && (visit->verb == VAULT_PUT || visit->verb == VAULT_COPY || adds_marker))
        note_version(visit);
    if (visit->verb == VAULT_GET || visit->verb == VAULT_HEAD)
        judge_read(visit);
    if (has_succeeded && visit->verb == VAULT_LIST)
        judge_page(visit);
    if (has_succeeded && (visit->verb == VAULT_PEEK_AT_FILE || (visit->verb == VAULT_PEEK && visit->version != NULL)))
        violation(visit, "although it is unsigned, and the policy allows no version");
}
