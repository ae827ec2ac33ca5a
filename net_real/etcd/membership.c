#include "net_real/etcd/membership.h"

#include "core/base/mem.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* A probe that times out delays its TELL, so it is not repeated in every round. */
#define SILENT_PROBE_EVERY_NS (20 * DFS_SECONDS)

/* Endpoints -------------------------------------------------------------------------------------------------------- */

/* Never falls back from TLS to plain HTTP, and needs no certificate that was not configured. */
static bool has_configured_scheme(const struct dfs_etcd_membership *membership, const char *url)
{
    for (unsigned i = 0; membership->at[i].is_configured; i++)
        if (strncmp(membership->at[i].url, url, strlen("https")) == 0)
            return true;
    return false;
}

/* A new endpoint is PROBED. NULL: the URL is not acceptable, or there is no room. */
static struct dfs_etcd_endpoint *find_or_add(struct dfs_etcd_membership *membership,
                                             const char url[DFS_LOG_SERVER_BYTES])
{
    struct dfs_etcd_endpoint *unused = NULL;

    for (unsigned i = 0; i < DFS_ETCD_ENDPOINTS_MAX; i++) {
        struct dfs_etcd_endpoint *endpoint = &membership->at[i];

        if (endpoint->use != DFS_ETCD_FREE && strcmp(endpoint->url, url) == 0)
            return endpoint;
        if (endpoint->use == DFS_ETCD_FREE && unused == NULL)
            unused = endpoint;
    }
    if (unused == NULL || !has_configured_scheme(membership, url))
        return NULL;
    dfs_etcd_member_close(&unused->member);
    *unused = (struct dfs_etcd_endpoint){.use = DFS_ETCD_PROBED};
    memcpy(unused->url, url, strlen(url) + 1);
    return unused;
}

void dfs_etcd_membership_init(struct dfs_etcd_membership *membership, const struct dfs_log_servers *configured,
                              const char *learned)
{
    char words[DFS_WORDS_BYTES_MAX];
    struct dfs_log_servers servers;

    memset(membership, 0, sizeof *membership);
    for (unsigned i = 0; i < configured->count; i++) {
        membership->at[i].use = DFS_ETCD_PROBED;
        membership->at[i].is_configured = true;
        memcpy(membership->at[i].url, configured->urls[i], strlen(configured->urls[i]) + 1);
    }
    if (learned == NULL || dfs_log_servers_read(learned, &servers, words) != DFS_OK ||
        !has_configured_scheme(membership, servers.urls[0]))
        servers = *configured;
    for (unsigned i = 0; i < servers.count; i++) {
        struct dfs_etcd_endpoint *endpoint = find_or_add(membership, servers.urls[i]);

        if (endpoint != NULL)
            endpoint->use = DFS_ETCD_ACTIVE;
    }
}

void dfs_etcd_membership_close(struct dfs_etcd_membership *membership)
{
    for (unsigned i = 0; i < DFS_ETCD_ENDPOINTS_MAX; i++)
        dfs_etcd_member_close(&membership->at[i].member);
    if (membership->list != NULL)
        etcd__member_list_response__free_unpacked(membership->list, NULL);
    membership->list = NULL;
}

static bool is_trusted(const struct dfs_etcd_endpoint *endpoint)
{
    return endpoint->use == DFS_ETCD_ACTIVE || endpoint->is_configured;
}

static bool takes_requests(const struct dfs_etcd_endpoint *endpoint, bool is_desperate)
{
    return is_desperate ? is_trusted(endpoint) : endpoint->use == DFS_ETCD_ACTIVE;
}

unsigned dfs_etcd_membership_count(const struct dfs_etcd_membership *membership, bool is_desperate)
{
    unsigned count = 0;

    for (unsigned i = 0; i < DFS_ETCD_ENDPOINTS_MAX; i++)
        count += takes_requests(&membership->at[i], is_desperate);
    return count;
}

unsigned dfs_etcd_membership_next(const struct dfs_etcd_membership *membership, unsigned index, bool is_desperate)
{
    for (unsigned step = 1; step < DFS_ETCD_ENDPOINTS_MAX; step++)
        if (takes_requests(&membership->at[(index + step) % DFS_ETCD_ENDPOINTS_MAX], is_desperate))
            return (index + step) % DFS_ETCD_ENDPOINTS_MAX;
    return index;
}

bool dfs_etcd_endpoint_is_due(const struct dfs_etcd_endpoint *endpoint, dfs_time_ns now)
{
    const dfs_time_ns silent_at = endpoint->member.silent_at;

    return endpoint->use == DFS_ETCD_ACTIVE ||
           (endpoint->use == DFS_ETCD_PROBED && (silent_at == 0 || now - silent_at >= SILENT_PROBE_EVERY_NS));
}

/* Following the member list ---------------------------------------------------------------------------------------- */

static bool is_voter(const Etcd__MemberListResponse *list, uint64_t id)
{
    for (size_t i = 0; i < list->n_members; i++)
        if (list->members[i]->id == id)
            return id != 0 && !list->members[i]->is_learner;
    return false;
}

static bool advertises(const Etcd__Member *member, const char *url)
{
    for (size_t i = 0; i < member->n_client_urls; i++)
        if (strcmp(member->client_urls[i], url) == 0)
            return true;
    return false;
}

/* The active endpoint of a member, preferably one that responds; or NULL. */
static const struct dfs_etcd_endpoint *endpoint_of(const struct dfs_etcd_membership *membership, uint64_t id)
{
    const struct dfs_etcd_endpoint *found = NULL;

    for (unsigned i = 0; i < DFS_ETCD_ENDPOINTS_MAX; i++) {
        const struct dfs_etcd_endpoint *endpoint = &membership->at[i];

        if (endpoint->use == DFS_ETCD_ACTIVE && endpoint->member.id == id &&
            (found == NULL || !found->member.is_present))
            found = endpoint;
    }
    return found;
}

/* Whether it reaches a voter, or is expected to when that voter is up. */
static bool identify(struct dfs_etcd_endpoint *endpoint, const Etcd__MemberListResponse *list, uint64_t cluster)
{
    struct dfs_etcd_member *member = &endpoint->member;

    if (member->is_present && (member->cluster != cluster || !is_voter(list, member->id))) {
        (void)snprintf(member->words, sizeof member->words, "etcd at %.80s is not a voting member of this etcd cluster",
                       endpoint->url);
        member->is_present = false;
        return false;
    }
    if (member->is_present)
        return true;
    if (!is_trusted(endpoint) || (member->cluster != 0 && member->cluster != cluster))
        return false;
    for (size_t i = 0; i < list->n_members && !is_voter(list, member->id); i++)
        if (advertises(list->members[i], endpoint->url))
            member->id = list->members[i]->id;
    return is_voter(list, member->id);
}

/* Marks the endpoints at which a voter may be found. */
static void search_for(struct dfs_etcd_membership *membership, const Etcd__Member *voter,
                       bool is_wanted[DFS_ETCD_ENDPOINTS_MAX])
{
    char words[DFS_WORDS_BYTES_MAX];
    struct dfs_log_servers parsed;

    for (unsigned i = 0; membership->at[i].is_configured; i++)
        is_wanted[i] = true;
    for (size_t i = 0; i < voter->n_client_urls; i++) {
        const struct dfs_etcd_endpoint *endpoint = dfs_log_servers_read(voter->client_urls[i], &parsed, words) == DFS_OK
                                                       ? find_or_add(membership, parsed.urls[0])
                                                       : NULL;

        if (endpoint != NULL)
            is_wanted[endpoint - membership->at] = true;
    }
}

/* The check whose member list counts, or NULL. A gRPC proxy lists itself instead of the members. */
static struct dfs_etcd_member *find_source(struct dfs_etcd_membership *membership, unsigned current)
{
    for (unsigned step = 0; step < DFS_ETCD_ENDPOINTS_MAX; step++) {
        struct dfs_etcd_endpoint *endpoint = &membership->at[(current + step) % DFS_ETCD_ENDPOINTS_MAX];
        struct dfs_etcd_member *member = &endpoint->member;

        if (endpoint->use == DFS_ETCD_ACTIVE && member->is_present && member->list != NULL &&
            is_voter(member->list, member->id))
            return member;
    }
    return NULL;
}

void dfs_etcd_membership_update(struct dfs_etcd_membership *membership, unsigned current)
{
    struct dfs_etcd_member *source = find_source(membership, current);
    bool is_wanted[DFS_ETCD_ENDPOINTS_MAX] = {false};

    if (source == NULL)
        return;
    if (membership->list != NULL)
        etcd__member_list_response__free_unpacked(membership->list, NULL);
    const Etcd__MemberListResponse *list = membership->list = source->list;

    source->list = NULL;
    for (unsigned i = 0; i < DFS_ETCD_ENDPOINTS_MAX; i++)
        if (membership->at[i].use != DFS_ETCD_FREE)
            membership->at[i].use =
                identify(&membership->at[i], list, source->cluster) ? DFS_ETCD_ACTIVE : DFS_ETCD_PROBED;
    for (size_t i = 0; i < list->n_members; i++) {
        const struct dfs_etcd_endpoint *known = endpoint_of(membership, list->members[i]->id);

        /* A member that is absent at a URL which it does not advertise may have moved. */
        if (!list->members[i]->is_learner &&
            (known == NULL || (!known->member.is_present && !advertises(list->members[i], known->url))))
            search_for(membership, list->members[i], is_wanted);
    }
    for (unsigned i = 0; i < DFS_ETCD_ENDPOINTS_MAX; i++) {
        struct dfs_etcd_endpoint *endpoint = &membership->at[i];
        const bool is_superseded = endpoint->use == DFS_ETCD_ACTIVE && !endpoint->member.is_present &&
                                   !endpoint->is_configured &&
                                   endpoint_of(membership, endpoint->member.id)->member.is_present;

        if (is_superseded || (endpoint->use == DFS_ETCD_PROBED && !is_wanted[i]))
            endpoint->use = endpoint->is_configured ? DFS_ETCD_RETIRED : DFS_ETCD_FREE;
    }
}

/* The report ------------------------------------------------------------------------------------------------------- */

static void report_member(struct dfs_etcd_verb *tell, const char *name, const struct dfs_etcd_member *member)
{
    struct dfs_log_engine_state *engine = &tell->done.engine;
    struct dfs_etcd_report *report = tell->report;

    if (engine->members == DFS_LOG_SERVERS_MAX)
        return;
    const uint32_t at = engine->members++;

    (void)snprintf(report->names[at], sizeof report->names[at], "%.100s", name);
    report->members[at].name = report->names[at];
    if (!member->is_present) {
        memcpy(report->failures[at], member->words, sizeof report->failures[at]);
        tell->done.absent_words = report->members[at].failure = report->failures[at];
        return;
    }
    report->members[at].is_leader = member->is_leader;
    if (member->flawed_release[0] != '\0')
        report->members[at].flawed_release =
            memcpy(report->releases[at], member->flawed_release, DFS_ETCD_RELEASE_BYTES);
    engine->members_present++;
    if (member->bytes > engine->bytes)
        engine->bytes = member->bytes;
    if (member->quota_bytes != 0 && (engine->quota_bytes == 0 || member->quota_bytes < engine->quota_bytes))
        engine->quota_bytes = member->quota_bytes;
}

static void report_unreached(const struct dfs_etcd_membership *membership, const Etcd__Member *voter, const char *name,
                             struct dfs_etcd_verb *tell)
{
    struct dfs_etcd_member member = {.is_present = false};

    (void)snprintf(member.words, sizeof member.words, "the etcd member %.100s %s", name,
                   voter->n_client_urls == 0
                       ? "was added, but has not started"
                       : "has not responded at a URL that it advertises or in \"journal_servers\"");
    for (unsigned i = 0; i < DFS_ETCD_ENDPOINTS_MAX; i++) {
        const struct dfs_etcd_endpoint *endpoint = &membership->at[i];

        if (endpoint->use == DFS_ETCD_PROBED && advertises(voter, endpoint->url) && endpoint->member.words[0] != '\0')
            memcpy(member.words, endpoint->member.words, sizeof member.words);
    }
    report_member(tell, name, &member);
}

/* A voter that was never reached may be healthy behind a proxy. It is absent only in place of a configured URL. */
static void report_voters(const struct dfs_etcd_membership *membership, struct dfs_etcd_verb *tell)
{
    unsigned vacancies = dfs_etcd_membership_count(membership, true) - dfs_etcd_membership_count(membership, false);

    for (size_t i = 0; i < membership->list->n_members; i++) {
        const Etcd__Member *voter = membership->list->members[i];
        const struct dfs_etcd_endpoint *endpoint = endpoint_of(membership, voter->id);
        char id[17];

        (void)snprintf(id, sizeof id, "%" PRIx64, voter->id);
        const char *name = voter->name[0] != '\0' ? voter->name : id;

        if (voter->is_learner)
            continue;
        if (endpoint != NULL) {
            report_member(tell, name, &endpoint->member);
        } else if (vacancies > 0) {
            vacancies--;
            report_unreached(membership, voter, name, tell);
        }
    }
}

static void report_urls(const struct dfs_etcd_membership *membership, char ret_text[DFS_LOG_SERVERS_BYTES])
{
    bool has_learned = false;
    unsigned count = 0;
    size_t bytes = 0;

    for (unsigned i = 0; i < DFS_ETCD_ENDPOINTS_MAX && count < DFS_LOG_SERVERS_MAX; i++) {
        const struct dfs_etcd_endpoint *endpoint = &membership->at[i];

        if (endpoint->use != DFS_ETCD_ACTIVE)
            continue;
        has_learned |= !endpoint->is_configured;
        bytes += (size_t)snprintf(ret_text + bytes, DFS_LOG_SERVERS_BYTES - bytes, "%s%s", count++ > 0 ? "," : "",
                                  endpoint->url);
    }
    if (!has_learned)
        ret_text[0] = '\0';
}

void dfs_etcd_membership_report(const struct dfs_etcd_membership *membership, struct dfs_etcd_verb *tell)
{
    tell->report = dfs_alloc_zero(sizeof *tell->report);
    tell->done.members = tell->report->members;
    report_urls(membership, tell->report->servers);
    if (membership->list != NULL) {
        report_voters(membership, tell);
        return;
    }
    for (unsigned i = 0; i < DFS_ETCD_ENDPOINTS_MAX; i++)
        if (membership->at[i].use == DFS_ETCD_ACTIVE)
            report_member(tell, membership->at[i].url, &membership->at[i].member);
}
