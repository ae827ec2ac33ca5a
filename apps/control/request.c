#include "apps/control/request.h"

#include "apps/common/auth/stored_rank.h"
#include "apps/common/control/moves.h"
#include "apps/common/control/primary.h"
#include "apps/common/daemon/line_socket.h"
#include "apps/common/own_address.h"
#include "apps/common/setup/making.h"
#include "apps/control/certificates.h"
#include "apps/control/data_secrets.h"
#include "apps/control/etcd_admin.h"
#include "apps/control/findings.h"
#include "apps/control/obstacles.h"
#include "apps/control/search.h"

#include <string.h>

/* Agents change the list too, so a compare-and-swap may fail. */
#define ATTEMPTS 5

enum dfs_status request_refresh(struct request *request)
{
    const struct control_hosts known = request->hosts;
    const enum dfs_status status = control_fetch_hosts(request->local, &request->hosts, &request->why);

    if (status == DFS_OK && control_hosts_are_outdated(&request->hosts, &known))
        return REQUEST_REFUSE(request, DFS_UNAVAILABLE, "the list of control hosts is being restored; try again");
    return status;
}

/* Other control hosts ---------------------------------------------------------------------------------------------- */

static bool is_from_metadata(const struct request *request)
{
    return request->peer->kind == DFS_PEER_NODE && request->peer->role == DFS_ROLE_META;
}

static struct dfs_id sender_id(const struct request *request)
{
    return is_from_metadata(request) ? request->peer->node : control_id_of(request->peer->fingerprint, DFS_ROLE_AUTH);
}

/* NULL: it is not in the list. Only a witness may use its self-signed certificate. */
static struct control_host *sender_of(struct request *request)
{
    const struct dfs_id id = sender_id(request);
    const int at = control_find_node(&request->hosts, &id);

    return at >= 0 && control_is(&request->hosts.at[at], DFS_HOST_WITNESS) != is_from_metadata(request)
               ? &request->hosts.at[at]
               : NULL;
}

/* Checks the sender against the current list, because it may just have joined or been removed. */
static enum dfs_status confirm_sender(struct request *request, struct control_host **ret_sender)
{
    const struct dfs_id id = sender_id(request);
    const enum dfs_status status = request_refresh(request);

    if (status != DFS_OK)
        return status;
    if (control_is_revoked(&request->hosts, &id))
        return REQUEST_REFUSE(request, DFS_FENCED, "this control host was removed from the cluster");
    *ret_sender = sender_of(request);
    return *ret_sender != NULL ? DFS_OK
                               : REQUEST_REFUSE(request, DFS_DENIED, "only control hosts may send this request");
}

/* "accounts" is the edition of this host's copy; 0: it has no complete one. */
static json_t *auth_state(const struct control_local *local)
{
    const struct dfs_auth_rank rank = dfs_stored_rank(&local->auth);

    return json_pack("{s:b, s:I}", "primary", rank.place == DFS_AUTH_FIRST, "accounts",
                     (json_int_t)(rank.heard_s != 0 ? dfs_auth_edition(rank.turn, rank.changes) : 0));
}

/* Nobody can call a witness to confirm its address, so its word counts. */
static enum dfs_status exchange_addresses(struct request *request, const struct control_host *sender)
{
    const int own = control_find_node(&request->hosts, &request->local->node);
    struct dfs_addr addr;

    if (own >= 0 && dfs_address_is_own(&request->hosts.at[own].etcd))
        (void)json_object_set_new(request->reply, "address", control_address_json("", request->hosts.at[own].etcd));
    if (dfs_address_resolve(request->from, &addr, NULL) == DFS_OK && !dfs_address_has_ip_of(&addr, &sender->etcd))
        search_suggest(&sender->auth_node, &addr);
    const char *claim = control_text(request->body, "address");
    const bool is_numeric = claim[0] == '[' || claim[strspn(claim, "0123456789.:")] == '\0';

    if (!control_is(sender, DFS_HOST_WITNESS) || !is_numeric || dfs_address_resolve(claim, &addr, NULL) != DFS_OK ||
        addr.port != sender->etcd.port)
        return DFS_OK;
    return control_moves_record(request->local->directory, sender, &addr, &request->why);
}

static enum dfs_status on_state(struct request *request)
{
    struct control_host *sender = sender_of(request);
    const bool wants_secrets = is_from_metadata(request) && json_object_get(request->body, "highest_secret") != NULL;
    json_t *secrets =
        wants_secrets ? data_secrets_above(request->local, control_number(request->body, "highest_secret")) : NULL;
    enum dfs_status status = sender == NULL || secrets != NULL ? confirm_sender(request, &sender) : DFS_OK;

    if (status == DFS_OK)
        status = exchange_addresses(request, sender);
    if (status == DFS_OK) {
        (void)json_object_update_new(request->reply, auth_state(request->local));
        (void)json_object_set_new(request->reply, "etcd_finding",
                                  json_string(findings_of_etcd(request->local->directory).text));
        (void)json_object_set_new(request->reply, "list", control_hosts_to_json(&request->hosts));
        if (control_is(sender, DFS_HOST_WITNESS))
            obstacles_report_witness(request->local->directory, sender->name, control_text(request->body, "obstacle"));
        if (secrets != NULL && !control_is(sender, CONTROL_HOST_LEAVING)) {
            (void)json_object_set(request->reply, "secrets", secrets);
            dfs_log(DFS_LOG_INFO, "audit", "data secrets sent to %s at %s", sender->name, request->from);
        }
    }
    json_decref(secrets);
    return status;
}

static enum dfs_status on_member(struct request *request)
{
    struct control_host *sender = NULL;

    return confirm_sender(request, &sender);
}

static enum dfs_status on_started(struct request *request)
{
    struct control_host *sender = NULL;
    const enum dfs_status status = confirm_sender(request, &sender);

    if (status != DFS_OK || !control_is(sender, DFS_HOST_JOINING))
        return status;
    sender->flags &= ~DFS_HOST_JOINING;
    return control_store_hosts(request->local, &request->hosts, &request->why);
}

static enum dfs_status on_renew(struct request *request)
{
    struct control_host *sender = NULL;
    const enum dfs_status status = confirm_sender(request, &sender);

    if (status != DFS_OK)
        return status;
    return certificates_sign(request->local, sender, control_text(request->body, "public_key"), request->reply,
                             &request->why);
}

/* Commands that another control host forwards to the primary ------------------------------------------------------- */

static enum dfs_status confirm_forwarder(struct request *request)
{
    struct control_host *sender = NULL;
    const enum dfs_status status = confirm_sender(request, &sender);

    if (status != DFS_OK)
        return status;
    if (control_is(sender, DFS_HOST_WITNESS | CONTROL_HOST_LEAVING))
        return REQUEST_REFUSE(request, DFS_DENIED, "run this command on a control host that stays, and is no witness");
    if (control_find_flag(&request->hosts, DFS_HOST_PRIMARY) !=
        control_find_node(&request->hosts, &request->local->node))
        return REQUEST_REFUSE(request, DFS_UNAVAILABLE, "another host has just become the primary; retry");
    dfs_log(DFS_LOG_INFO, "audit", "command \"%s\" forwarded by %s", control_text(request->body, "verb"), sender->name);
    return DFS_OK;
}

static enum dfs_status on_accounts(struct request *request)
{
    struct dfs_conf_text reply = {0};
    enum dfs_status status = confirm_forwarder(request);

    if (status == DFS_OK)
        status = dfs_line_socket_ask(request->local->auth.control, control_text(request->body, "line"),
                                     CONTROL_ACCOUNTS_MS, &reply, &request->why);
    if (status == DFS_OK)
        (void)json_object_set_new(request->reply, "line", json_string(reply.bytes));
    dfs_conf_text_close(&reply);
    return status;
}

static enum dfs_status on_secret(struct request *request)
{
    const char *const arguments[] = {"cluster", "secret", "--config-dir", request->local->directory, NULL};
    uint32_t number = 0;
    enum dfs_status status = confirm_forwarder(request);

    if (status == DFS_OK && making_run("dfs", arguments, NULL) != 0)
        return REQUEST_REFUSE(request, DFS_REFUSED, "dfs cluster secret failed there; see the log of its dfs-control");
    if (status == DFS_OK)
        status = data_secrets_highest(request->local, &number, &request->why);
    (void)json_object_set_new(request->reply, "number", json_integer(number));
    return status;
}

/* Commands on this host -------------------------------------------------------------------------------------------- */

/* NULL: its agent does not respond. */
static json_t *auth_state_of(const struct request *request, const struct control_host *host)
{
    const struct control_route route = control_route_to(request->local, host);
    json_t *state = NULL;

    if (dfs_id_equal(&host->meta_node, &request->local->node))
        return auth_state(request->local);
    return control_ask(&route, json_pack("{s:s}", "verb", "state"), &state, NULL) == DFS_OK ? state : NULL;
}

/* What the list does not tell about a host; NULL: nothing is wrong. */
static const char *trouble_of(const struct request *request, const struct control_members *members, int index)
{
    const struct control_host *host = &request->hosts.at[index];
    const struct control_member *member = &members->at[index];

    /* A member that has started without a majority answers no request. */
    if (control_is(host, CONTROL_HOST_VOTER) && !member->is_healthy) {
        json_t *state = member->size_bytes == 0 && control_serves(host) ? auth_state_of(request, host) : NULL;
        const bool runs = state != NULL;

        json_decref(state);
        if (member->size_bytes > 0 || (runs && !members->is_known))
            return "no majority";
        return runs ? "not ready" : "down";
    }
    if (host->member != 0 && (!member->is_healthy || !etcd_admin_keeps_up(request->local, host, members)))
        return "not ready";
    if (!control_serves(host))
        return NULL;
    json_t *state = auth_state_of(request, host);
    const bool is_promoting = control_is(host, DFS_HOST_PRIMARY) && !json_is_true(json_object_get(state, "primary"));
    const char *trouble = state == NULL ? "down" : is_promoting ? "promoting" : NULL;

    json_decref(state);
    return trouble;
}

enum dfs_status request_list(struct request *request)
{
    struct control_hosts *hosts = &request->hosts;
    struct control_members members;
    json_t *troubles = json_object();

    if (request_refresh(request) != DFS_OK) {
        hosts->leader = (struct dfs_id){{0}};
        (void)json_object_set_new(request->reply, "stale", json_string(request->why.text));
    }
    etcd_admin_observe(request->local, hosts, &members, NULL);
    for (int i = 0; i < hosts->count; i++)
        (void)json_object_set_new(troubles, hosts->at[i].name, json_string(trouble_of(request, &members, i)));
    (void)json_object_set_new(request->reply, "list", control_hosts_to_json(hosts));
    (void)json_object_set_new(request->reply, "troubles", troubles);
    return DFS_OK;
}

/* The responding secondary with the newest accounts, preferably this host; -1: none. */
static int next_primary(const struct request *request, uint64_t *ret_edition)
{
    const struct control_hosts *hosts = &request->hosts;
    const int own = control_find_node(hosts, &request->local->node);
    uint64_t newest = 0;
    int best = -1;

    for (int i = 0; i < hosts->count; i++) {
        json_t *state = control_serves(&hosts->at[i]) ? auth_state_of(request, &hosts->at[i]) : NULL;
        const uint64_t edition = control_number(state, "accounts");

        if (edition > newest || (edition == newest && edition > 0 && i == own)) {
            newest = edition;
            best = i;
        }
        json_decref(state);
    }
    *ret_edition = newest;
    return best;
}

static enum dfs_status check_removal(struct request *request, int at)
{
    const struct control_hosts *hosts = &request->hosts;
    struct control_members members;

    etcd_admin_observe(request->local, hosts, &members, NULL);
    const char *obstacle = control_removal_obstacle(hosts, &members, at);

    if (obstacle == NULL && dfs_id_equal(&hosts->at[at].meta_node, &request->local->node))
        obstacle = "it is this host; run the command on a control host that stays";
    if (obstacle != NULL)
        return REQUEST_REFUSE(request, DFS_REFUSED, "cannot remove %s: %s", hosts->at[at].name, obstacle);
    return DFS_OK;
}

static enum dfs_status on_removable(struct request *request)
{
    const enum dfs_status status = request_refresh(request);
    const int at = control_find_name(&request->hosts, control_text(request->body, "name"));

    if (status != DFS_OK || at < 0 || control_is(&request->hosts.at[at], CONTROL_HOST_LEAVING))
        return status;
    return check_removal(request, at);
}

static enum dfs_status begin_removal(struct request *request, int at)
{
    struct control_hosts *hosts = &request->hosts;
    struct control_host *host = &hosts->at[at];

    if (check_removal(request, at) != DFS_OK)
        return DFS_REFUSED;
    host->flags |= CONTROL_HOST_LEAVING;
    if (control_is(host, DFS_HOST_PRIMARY)) {
        uint64_t edition;
        const int next = next_primary(request, &edition);

        if (next < 0)
            return REQUEST_REFUSE(
                request, DFS_REFUSED,
                "cannot remove %s: no other running host has a copy of the accounts; start dfs-auth here", host->name);
        (void)json_object_set_new(request->reply, "loses_accounts", json_boolean(edition < hosts->auth_edition));
        host->flags &= ~DFS_HOST_PRIMARY;
        hosts->at[next].flags |= DFS_HOST_PRIMARY;
    }
    const enum dfs_status status = control_store_hosts(request->local, hosts, &request->why);

    if (status == DFS_OK)
        dfs_log(DFS_LOG_INFO, "audit", "removal of the control host %s requested", host->name);
    return status;
}

static enum dfs_status on_remove(struct request *request)
{
    const char *name = control_text(request->body, "name");
    const enum dfs_status status = request_refresh(request);
    const int at = control_find_name(&request->hosts, name);

    if (status != DFS_OK)
        return status;
    if (at < 0)
        return request_cancel_token(request, name);
    (void)json_object_set_new(request->reply, "witness",
                              json_boolean(control_is(&request->hosts.at[at], DFS_HOST_WITNESS)));
    return control_is(&request->hosts.at[at], CONTROL_HOST_LEAVING) ? DFS_OK : begin_removal(request, at);
}

enum dfs_status request_handle(struct request *request)
{
    static const struct {
        const char *verb;
        enum dfs_status (*handle)(struct request *request);
        bool is_command; /* it requires this host's metadata key; other handlers check the sender themselves */
    } handlers[] = {
        {"token", request_token, true},        {"list", request_list, true},   {"removable", on_removable, true},
        {"remove", on_remove, true},           {"join", request_join, false},  {"state", on_state, false},
        {"member", on_member, false},          {"started", on_started, false}, {"renew", on_renew, false},
        {"accounts", on_accounts, false},      {"secret", on_secret, false},   {"offer", request_offer, false},
        {"admit", request_admit, false},       {"disk", request_disk, false},  {"gateway", request_gateway, false},
        {"progress", request_progress, false},
    };
    const bool is_own = is_from_metadata(request) && dfs_id_equal(&request->peer->node, &request->local->node);

    for (size_t i = 0; i < sizeof handlers / sizeof handlers[0]; i++) {
        enum dfs_status status = DFS_PRECONDITION_FAILED;

        if (strcmp(handlers[i].verb, control_text(request->body, "verb")) != 0)
            continue;
        if (request->peer->kind == DFS_PEER_NONE || (handlers[i].is_command && !is_own))
            return REQUEST_REFUSE(request, DFS_DENIED, "the certificate does not authorize this request");
        for (int attempt = 0; attempt < ATTEMPTS && status == DFS_PRECONDITION_FAILED; attempt++) {
            control_cached_hosts(request->local->directory, &request->hosts);
            status = handlers[i].handle(request);
        }
        return status;
    }
    return REQUEST_REFUSE(request, DFS_BAD_REQUEST, "unknown request; upgrade dfs on this control host");
}
