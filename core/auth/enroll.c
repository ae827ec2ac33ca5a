/* ENROLL: the certificate of a data server that joins, or a node's next one. */
#include "core/auth/enroll.h"

#include "core/base/mem.h"
#include "core/env/trace.h"

#include <string.h>

#define ROSTER_RETRY_NS (250 * DFS_MILLISECONDS)

static void refuse(struct dfs_link *link, uint32_t request, enum dfs_status status, const char *words)
{
    dfs_link_send_status(link, request, status, words);
}

/* Has a certificate made and sends it. */
static void issue(const struct dfs_auth_registry *registry, struct dfs_link *link, uint32_t request,
                  struct dfs_text public_key, enum dfs_role role, const struct dfs_id *node, struct dfs_tenure tenure)
{
    const struct dfs_auth_authority *authority = &registry->config->authority;
    struct dfs_m_enrolled answer = {.cluster = registry->config->cluster, .node = *node};
    char *certificate = dfs_alloc_zero(DFS_CERTIFICATE_BYTES_MAX + 1);
    char terminated[DFS_PEM_BYTES_MAX + 1];
    enum dfs_status status;

    memcpy(terminated, public_key.at, public_key.count);
    terminated[public_key.count] = '\0';
    status = authority->issue(authority->ctx, terminated, role, node, tenure, certificate, &answer.expires_s);
    if (status == DFS_OK) {
        answer.certificate = dfs_text_of(certificate);
        registry->counters->certificates++;
        dfs_link_send(link, request, DFS_MSG_ENROLLED, &answer);
    } else {
        dfs_trace_note(registry->env, status, "the auth server cannot issue a certificate");
        refuse(link, request, status,
               status == DFS_BAD_REQUEST ? "the public key must be a P-256 key in PEM format"
                                         : "the auth server cannot use the CA key; check its log");
    }
    dfs_free(certificate);
}

/* The next certificate keeps the tenure, so that a replaced host gains nothing by renewing. */
static void renew(const struct dfs_auth_registry *registry, struct dfs_link *link, uint32_t request,
                  struct dfs_text public_key)
{
    const struct dfs_peer *peer = &link->peer;

    issue(registry, link, request, public_key, peer->role, &peer->node,
          peer->role == DFS_ROLE_DATA ? peer->tenure : (struct dfs_tenure){0});
}

bool dfs_auth_token_replaces(struct dfs_text user, struct dfs_id *ret_node)
{
    const size_t prefix = strlen(DFS_REPLACE_PREFIX);
    char id[DFS_ID_TEXT_BYTES] = "";

    if (user.count < prefix + sizeof id - 1 || memcmp(user.at, DFS_REPLACE_PREFIX, prefix) != 0)
        return false;
    memcpy(id, user.at + prefix, sizeof id - 1);
    return dfs_id_parse(id, ret_node);
}

/* Whether the cluster lists this data server. false: the request was answered. */
static bool find_listed(const struct dfs_auth_registry *registry, struct dfs_link *link, uint32_t request,
                        const struct dfs_id *node, struct dfs_auth_standing *ret_standing)
{
    const struct dfs_auth_roster *roster = &registry->config->roster;
    struct dfs_m_status wait = {.status = DFS_UNAVAILABLE, .retry_after_ns = ROSTER_RETRY_NS};

    if (roster->find == NULL || roster->find(roster->ctx, node, ret_standing) != DFS_OK) {
        wait.words = dfs_text_of(
            roster->find == NULL
                ? "this auth server cannot check for revocation, because its host has no metadata server"
                : "the auth server is waiting for the metadata leader to confirm that this server is not revoked");
        dfs_link_send(link, request, DFS_MSG_STATUS, &wait);
        return false;
    }
    if (!ret_standing->is_listed)
        refuse(link, request, DFS_DENIED,
               "this data server was revoked or forgotten, or has never joined the cluster; see dfs node list");
    return ret_standing->is_listed;
}

/* The peer has the key of a certificate that has expired, or is not yet valid. */
static void renew_lapsed(const struct dfs_auth_registry *registry, struct dfs_link *link, uint32_t request,
                         struct dfs_text public_key)
{
    const struct dfs_peer *peer = &link->peer;
    struct dfs_auth_standing standing;

    if (dfs_id_is_zero(&peer->node) || peer->role != DFS_ROLE_DATA) {
        refuse(link, request, DFS_DENIED,
               "the auth server does not accept this certificate; check the clocks, or issue a new one with: "
               "dfs ca issue ROLE --node ID");
        return;
    }
    if (!find_listed(registry, link, request, &peer->node, &standing))
        return;
    if (standing.is_running && standing.expires_s > peer->expires_s)
        refuse(link, request, DFS_DENIED, "this data server is already running with a newer certificate");
    else
        renew(registry, link, request, public_key);
}

static void replace(const struct dfs_auth_registry *registry, struct dfs_link *link, uint32_t request,
                    struct dfs_text public_key, const struct dfs_id *node)
{
    struct dfs_auth_standing standing;

    if (!find_listed(registry, link, request, node, &standing))
        return;
    if (standing.is_running)
        refuse(link, request, DFS_REFUSED, "the data server that this token replaces is running; stop it, and retry");
    else
        issue(registry, link, request, public_key, DFS_ROLE_DATA, node,
              (struct dfs_tenure){.since_s = dfs_auth_registry_now_s(registry), .replaces = true});
}

void dfs_auth_on_enroll(struct dfs_auth_logins *logins, struct dfs_link *link, const struct dfs_addr *from,
                        uint32_t request, const struct dfs_m_enroll *m)
{
    const struct dfs_auth_registry *registry = logins->registry;
    const struct dfs_m_login login = {.user = m->user, .password = m->secret};
    struct dfs_id node = {{0}};

    if (registry->config->authority.issue == NULL) {
        refuse(link, request, DFS_UNAVAILABLE,
               "the auth server has no CA key (\"ca_key\" in its configuration); issue the certificate with: "
               "dfs ca issue");
        return;
    }
    if (m->user.count == 0 && link->peer.kind == DFS_PEER_NODE) { /* its present certificate is its proof */
        renew(registry, link, request, m->public_key);
        return;
    }
    if (m->user.count == 0 && link->peer.doubt != NULL) {
        renew_lapsed(registry, link, request, m->public_key);
        return;
    }
    if (dfs_auth_login_account(logins, link, from, request, &login, DFS_AUTH_JOIN) == NULL)
        return;
    if (dfs_auth_token_replaces(m->user, &node)) {
        replace(registry, link, request, m->public_key, &node);
        return;
    }
    registry->env->rng->random(registry->env->ctx, DFS_RNG_ID, node.bytes, sizeof node.bytes);
    dfs_id_make_random(&node);
    issue(registry, link, request, m->public_key, DFS_ROLE_DATA, &node, (struct dfs_tenure){0});
}
