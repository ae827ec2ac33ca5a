/* A setting is in force while its file is by the gateways' account, and names the bucket's present inode. */
#include "sim/s3/site.h"

#include "sim/history/history.h"

#include <stdio.h>
#include <string.h>

#define DRIFT_DIVISOR 10 /* a gateway's clock may be slow */

static const struct site_document none = {.text = ""};
/* No replica of the file was found, so it may be any document. */
static const struct site_document unknown = {
    .text = "", .allows = {"", "", "", "", [SITE_PREFLIGHT] = ""}, .expires = ""};

static bool begins(const char *text, const char *prefix)
{
    return prefix != NULL && strncmp(text, prefix, strlen(prefix)) == 0;
}

static size_t now_of(const struct sim_site *site)
{
    return sim_s3_now(&site->s3->history);
}

static bool is_genuine(const struct sim_s3_file *file)
{
    return file != NULL && strcmp(file->account, SIM_GATEWAY_USER) == 0;
}

static const struct site_document *in_force(const struct sim_site *site, size_t state, const char *kind)
{
    const struct sim_s3_history *history = &site->s3->history;
    char text[DFS_PATH_BYTES_MAX];

    (void)snprintf(text, sizeof text, SITE_SETTINGS "%s", kind);
    const struct sim_s3_file *file = sim_s3_at(history, state, text)->file;

    if (!is_genuine(file) || file->bytes == NULL)
        return is_genuine(file) ? &unknown : &none;
    (void)snprintf(text, sizeof text, "%s site %llu ", kind,
                   (unsigned long long)sim_s3_at(history, state, SITE_PATH)->entry);
    for (const struct site_document *at = site->documents; at->kind != NULL; at++) {
        if (begins((const char *)file->bytes, text) && strstr((const char *)file->bytes, at->text) != NULL)
            return at;
    }
    return &none;
}

static void violation(const struct sim_site *site, const char *checker, const char *subject, const char *text)
{
    if (!site->s3->run->options.no_checkers)
        sim_run_violation(site->s3->run, checker, NULL, "%s %s", subject, text);
}

/* Access ----------------------------------------------------------------------------------------------------------- */

static const char *kind_for(const struct site_visit *visit)
{
    return visit->verb == SITE_PREFLIGHT ? "cors" : "policy";
}

static bool has_succeeded(const struct site_visit *visit)
{
    return visit->exchange.status / 100 == 2;
}

static size_t oldest_state(const struct site_visit *visit, const char *kind)
{
    const struct sim_site *site = visit->site;
    const dfs_duration_ns cache_ns = (dfs_duration_ns)site->s3->words->setting_ns;
    size_t oldest = now_of(site);

    while (oldest > 0 && site->s3->history.states[oldest].at + cache_ns + cache_ns / DRIFT_DIVISOR >
                             sim_world_now(site->s3->run->world))
        oldest--;
    /* A change applies at once on its own gateway. */
    for (size_t i = 0; i < site->visits_count; i++) {
        const struct site_visit *change = site->visits[i];

        if (change->gateway == visit->gateway && change->applied > oldest && strcmp(change->document->kind, kind) == 0)
            oldest = change->applied;
    }
    return oldest;
}

void sim_site_note_sent(struct site_visit *visit)
{
    visit->from = now_of(visit->site);
    visit->oldest = oldest_state(visit, kind_for(visit));
    visit->oldest_block = oldest_state(visit, SITE_BLOCK);
}

static bool allows(const struct site_document *document, const struct site_visit *visit, const char *key)
{
    if (visit->has_tags && document->refuses_tags)
        return false;
    if (visit->verb == SITE_COPY)
        return begins(key, document->allows[SITE_PUT]) && begins(visit->source, document->allows[SITE_GET]);
    return begins(key, document->allows[visit->verb == SITE_DELETE_BATCH ? SITE_DELETE : visit->verb]);
}

/* A cached policy must not apply to the successor of its bucket. */
static bool is_for_predecessor(const struct site_visit *visit, size_t state)
{
    const struct sim_s3_history *history = &visit->site->s3->history;

    for (size_t during = visit->from; during < history->count; during++) {
        if (sim_s3_at(history, state, SITE_PATH)->entry == sim_s3_at(history, during, SITE_PATH)->entry)
            return false;
    }
    return visit->verb != SITE_PREFLIGHT;
}

/* A restored backup replaces the bucket without a state in which it is absent. */
static bool has_lost_its_bucket(const struct site_visit *visit)
{
    const struct sim_s3_history *history = &visit->site->s3->history;

    for (size_t state = visit->from + 1; state < history->count; state++) {
        if (sim_s3_at(history, state, SITE_PATH)->entry != sim_s3_at(history, visit->from, SITE_PATH)->entry)
            return true;
    }
    return false;
}

/* The block is cached apart from the policy, so the two may be of different states. */
static bool may_find_block(const struct site_visit *visit, bool restricts)
{
    if (visit->verb == SITE_PREFLIGHT)
        return !restricts;
    for (size_t state = visit->oldest_block; state <= now_of(visit->site); state++) {
        const struct site_document *document = in_force(visit->site, state, SITE_BLOCK);

        if (document == &unknown || document->restricts == restricts)
            return true;
    }
    return false;
}

static bool may_get(const struct site_visit *visit, const char *key, bool is_allowed)
{
    if (is_allowed ? !may_find_block(visit, false) : may_find_block(visit, true))
        return !is_allowed;
    for (size_t state = visit->oldest; state <= now_of(visit->site); state++) {
        const struct site_document *document =
            is_for_predecessor(visit, state) ? &none : in_force(visit->site, state, kind_for(visit));

        if (document == &unknown || allows(document, visit, key) == is_allowed)
            return true;
    }
    return false;
}

/* Responses -------------------------------------------------------------------------------------------------------- */

static const char *body_of(const struct site_visit *visit)
{
    return visit->exchange.bytes != NULL ? (const char *)visit->exchange.bytes : "";
}

/* The first state during a request for a setting that explains its response; SIZE_MAX: none does. */
static size_t explaining_state(const struct site_visit *visit)
{
    const struct sim_s3_history *history = &visit->site->s3->history;

    for (size_t state = visit->from; state <= now_of(visit->site); state++) {
        const struct site_document *document = in_force(visit->site, state, visit->document->kind);
        const bool is_expected = visit->verb == SITE_DELETE_SETTING || !has_succeeded(visit) ? document == &none
                                 : visit->verb == SITE_PUT_SETTING
                                     ? document == visit->document
                                     : document != &none && strstr(body_of(visit), document->text) != NULL;
        /* A setting ends with its bucket. A restored backup replaces that without a state in which it is absent. */
        const uint64_t bucket = sim_s3_at(history, state, SITE_PATH)->entry;

        if (is_expected || document == &unknown || bucket == 0 ||
            bucket != sim_s3_at(history, visit->from, SITE_PATH)->entry)
            return state;
    }
    return SIZE_MAX;
}

void sim_site_judge_response(struct site_visit *visit)
{
    const struct sim_exchange *exchange = &visit->exchange;
    const struct sim_site *site = visit->site;
    const char *subject = sim_s3_print(&site->s3->arena, "%s %s returned %u,", exchange->head.method,
                                       exchange->head.target, exchange->status);
    const bool is_served = has_succeeded(visit) || exchange->status == 404;

    if (!exchange->is_complete)
        return;
    visit->is_decided = strstr(body_of(visit), "InternalError") == NULL;
    if (exchange->status == 501 || (exchange->status >= 500 && !visit->is_signed && sim_s3_is_quiet(site->s3)) ||
        (exchange->status == 400 && strstr(body_of(visit), "RequestTimeout") == NULL))
        violation(site, "s3_object", subject, body_of(visit));
    if (visit->verb >= SITE_GET_SETTING && visit->verb <= SITE_DELETE_SETTING && is_served) {
        const size_t state = explaining_state(visit);

        if (state == SIZE_MAX)
            violation(site, "s3_object", subject, "which fits no state of the setting during the request");
        else if (has_succeeded(visit))
            visit->applied = state;
    }
    if (visit->is_signed || visit->verb == SITE_DELETE_BATCH)
        return;
    if (is_served && !may_get(visit, visit->key, true))
        violation(site, "authority", subject, "although it is unsigned and no recent setting allows it");
    if (strstr(body_of(visit), "AccessDenied") != NULL && !may_get(visit, visit->key, false) &&
        !has_lost_its_bucket(visit))
        violation(site, "authority", subject, "although the bucket's settings allow it");
}

/* Changes ---------------------------------------------------------------------------------------------------------- */

/* `other` is the second verb with this effect. */
static bool is_requested(const struct sim_site *site, const char *path, enum site_verb verb, enum site_verb other)
{
    const char *key = path + strlen(SITE_PATH);

    for (size_t i = 0; i < site->visits_count; i++) {
        const struct site_visit *visit = site->visits[i];

        if ((visit->verb == verb || visit->verb == other) && !visit->is_decided &&
            (visit->verb == SITE_DELETE_BATCH || strcmp(visit->key, key) == 0) &&
            (visit->is_signed || may_get(visit, key, true)))
            return true;
    }
    return false;
}

bool sim_site_judge_creation(const struct sim_site *site, const struct sim_s3_name *name)
{
    if (site == NULL || !begins(name->path, SITE_PATH))
        return false;
    if (begins(name->path, SITE_PATH SITE_IMPORTED))
        return true;
    if (!is_requested(site, name->path, SITE_PUT, SITE_COPY) ||
        strcmp(name->file->account, sim_access_keys[SIM_KEY_OWNER].user) != 0)
        violation(site, "authority", name->path, "was written without permission, or not with the author's account");
    return true;
}

static bool selects(const struct site_document *rule, const struct sim_s3_name *name)
{
    return begins(name->path + strlen(SITE_PATH), rule->expires) && (!rule->needs_tag || name->tag == 1) &&
           (!rule->needs_size || name->file->size > 1);
}

static bool is_due(const struct sim_site *site, const struct site_document *rule, const struct sim_s3_name *name)
{
    const struct sim_s3_history *history = &site->s3->history;
    const dfs_duration_ns day_ns = (dfs_duration_ns)site->s3->words->day_ns;
    size_t arrival = 0;

    while (sim_s3_at(history, arrival, name->path)->file != name->file)
        arrival++;
    /* An object has the date of its last commit, although it appears only when its writer has finished. */
    while (arrival > 0 && sim_s3_at(history, arrival - 1, name->path)->is_unfinished)
        arrival--;
    const uint64_t day = (history->states[arrival].wall - DFS_MILLISECONDS) / day_ns; /* dates are rounded down */

    return selects(rule, name) && (rule->days == 0 || site->latest_wall / day_ns > day + rule->days);
}

static bool has_expired(const struct sim_site *site, const struct sim_s3_name *name)
{
    for (size_t i = 0; i < site->unlinks_count; i++) {
        const struct site_unlink *unlink = &site->unlinks[i];

        if (strcmp(unlink->path, name->path) != 0 || (unlink->version != 0 && unlink->version != name->version))
            continue;
        for (size_t state = unlink->from; state <= unlink->to; state++) {
            if (is_due(site, in_force(site, state, "lifecycle"), name))
                return true;
        }
    }
    return false;
}

static void judge_removed_setting(const struct sim_site *site, const struct sim_s3_name *name)
{
    const char *kind = name->path + strlen(SITE_SETTINGS);

    for (size_t i = 0; i < site->visits_count; i++) {
        const struct site_visit *visit = site->visits[i];

        if (visit->verb == SITE_DELETE_SETTING && !visit->is_decided && strcmp(visit->document->kind, kind) == 0)
            return;
    }
    /* Any state counts, because a restored backup can bring back the bucket while the removal is being retried. */
    for (size_t state = 0; state < now_of(site); state++) {
        if (sim_s3_at(&site->s3->history, state, name->path)->file == name->file &&
            in_force(site, state, kind)->kind == NULL)
            return;
    }
    violation(site, "s3_expiry", name->path, "was removed while it was in force");
}

bool sim_site_judge_removal(const struct sim_site *site, const struct sim_s3_name *name)
{
    if (site != NULL && begins(name->path, SITE_SETTINGS))
        judge_removed_setting(site, name);
    if (site == NULL || !begins(name->path, SITE_PATH))
        return false;
    size_t count;
    struct sim_change *const *changes = sim_history_changes(site->s3->run->history, &count);

    /* A mount may still work in a directory that another has moved there, or be rewriting its own file. */
    const bool is_by_mount = !changes[count - 1]->request.is_object ||
                             sim_s3_at(&site->s3->history, now_of(site), name->path)->is_unfinished;

    if (is_by_mount && begins(name->path, SITE_PATH SITE_IMPORTED))
        return true;
    if (!is_requested(site, name->path, SITE_DELETE, SITE_DELETE_BATCH) && !has_expired(site, name))
        violation(site, "s3_expiry", name->path, "has vanished, although it was not due and no deletion was allowed");
    return true;
}

const char *sim_site_leftover(const struct sim_site *site)
{
    if (site == NULL)
        return NULL;
    const struct sim_s3_state *state = &site->s3->history.states[now_of(site)];
    const struct site_document *rule = in_force(site, now_of(site), "lifecycle");

    for (size_t i = 0; i < state->count; i++) {
        const struct sim_s3_name *name = &state->names[i];

        if (begins(name->path, SITE_PATH) && name->file != NULL && rule != &unknown && selects(rule, name))
            return name->path;
        if (begins(name->path, SITE_SETTINGS) && is_genuine(name->file) &&
            in_force(site, now_of(site), name->path + strlen(SITE_SETTINGS)) == &none)
            return name->path;
    }
    return NULL;
}
