/* The requests of other control hosts, and the commands that they forward to the primary's host. */
#include "apps/common/auth/stored_rank.h"
#include "apps/common/control/moves.h"
#include "apps/common/control/primary.h"
#include "apps/common/daemon/line_socket.h"
#include "apps/common/own_address.h"
#include "apps/common/setup/making.h"
#include "apps/control/certificates.h"
#include "apps/control/data_secrets.h"
#include "apps/control/findings.h"
#include "apps/control/obstacles.h"
#include "apps/control/request.h"
#include "apps/control/search.h"

struct control_state_reply request_auth_state(const struct control_local *local)
{
    const struct dfs_auth_rank rank = dfs_stored_rank(&local->auth);
    struct control_state_reply state = {.primary = rank.place == DFS_AUTH_FIRST};

    if (rank.heard_s != 0)
        state.accounts = dfs_auth_edition(rank.turn, rank.changes);
    return state;
}

/* Nobody can call a witness to confirm its address, so its claim counts. */
static enum dfs_status note_address(struct request *request, const char *claim)
{
    const struct control_host *sender = request->sender;
    const bool is_numeric = claim[0] == '[' || claim[strspn(claim, "0123456789.:")] == '\0';
    struct dfs_addr addr;

    if (!dfs_address_has_ip_of(&request->addr, &sender->etcd))
        search_suggest(&sender->auth_node, &request->addr);
    if (!control_is(sender, DFS_HOST_WITNESS) || !is_numeric)
        return DFS_OK;
    if (dfs_address_resolve(claim, &addr, nullptr) != DFS_OK || addr.port != sender->etcd.port)
        return DFS_OK;
    return control_moves_record(request->local->directory, sender, &addr, &request->why);
}

enum dfs_status request_on_state(struct request *request, const struct control_state_request *ask)
{
    const struct control_local *local = request->local;
    json_auto_t *secrets = nullptr;
    enum dfs_status status = DFS_OK;

    if (request_is_from_metadata(request) && ask->highest_secret.is_set)
        secrets = data_secrets_above(local, ask->highest_secret.value);
    if (!request_find_sender(request) || secrets != nullptr)
        status = request_confirm_sender(request);
    if (status == DFS_OK)
        status = note_address(request, ask->address);
    if (status != DFS_OK)
        return status;
    const int own = control_find_node(&request->hosts, &local->node);
    const struct dfs_why finding = findings_of_etcd(local->directory);
    struct control_address_text address = {};
    struct control_state_reply reply = request_auth_state(local);

    if (own >= 0 && dfs_address_is_own(&request->hosts.at[own].etcd))
        address = control_address_text(request->hosts.at[own].etcd);
    reply.list = request->hosts;
    reply.address = address.text;
    reply.etcd_finding = finding.text;
    if (control_is(request->sender, DFS_HOST_WITNESS))
        obstacles_report_witness(local->directory, request->sender->name, ask->obstacle);
    if (secrets != nullptr && !control_is(request->sender, CONTROL_HOST_LEAVING)) {
        reply.secrets = json_string_value(secrets);
        dfs_log(DFS_LOG_INFO, "audit", "data secrets sent to %s at %s", request->sender->name, request->from);
    }
    return REQUEST_REPLY(request, state, &reply);
}

enum dfs_status request_on_member(struct request *, const struct control_member_request *)
{
    return DFS_OK;
}

enum dfs_status request_on_started(struct request *request, const struct control_started_request *)
{
    if (!control_is(request->sender, DFS_HOST_JOINING))
        return DFS_OK;
    request->sender->flags &= ~DFS_HOST_JOINING;
    return control_store_hosts(request->local, &request->hosts, &request->why);
}

enum dfs_status request_on_renew(struct request *request, const struct control_renew_request *ask)
{
    DFS_OWNED char *certificate = nullptr;
    const enum dfs_status status =
        certificates_sign(request->local, request->sender, ask->public_key, &certificate, &request->why);

    if (status != DFS_OK)
        return status;
    return REQUEST_REPLY(request, renew, &(struct control_renew_reply){.certificate = certificate});
}

enum dfs_status request_on_accounts(struct request *request, const struct control_accounts_request *ask)
{
    [[gnu::cleanup(dfs_conf_text_close)]] struct dfs_conf_text line = {};
    const enum dfs_status status =
        dfs_line_socket_ask(request->local->auth.control, ask->line, CONTROL_ACCOUNTS_MS, &line, &request->why);

    if (status != DFS_OK)
        return status;
    return REQUEST_REPLY(request, accounts, &(struct control_accounts_reply){.line = line.bytes});
}

enum dfs_status request_on_secret(struct request *request, const struct control_secret_request *)
{
    const char *const arguments[] = {"cluster", "secret", "--config-dir", request->local->directory, nullptr};
    uint32_t number = 0;

    if (making_run("dfs", arguments, nullptr) != DFS_OK)
        return REQUEST_REFUSE(request, DFS_REFUSED, "dfs cluster secret failed there; see the log of its dfs-control");
    const enum dfs_status status = data_secrets_highest(request->local, &number, &request->why);

    if (status != DFS_OK)
        return status;
    return REQUEST_REPLY(request, secret, &(struct control_secret_reply){.number = number});
}
