/* The cluster's side of dfs join. ../common/control/offer.h decides what a host token admits. */
#include "apps/common/auth/authority.h"
#include "apps/common/control/host_token.h"
#include "apps/common/control/offer.h"
#include "apps/control/etcd_admin.h"
#include "apps/control/request.h"

/* dfs join uses it at once. */
#define CONTROL_TOKEN_LIFE_S 600
#define DISKS_MAX 256

static void close_facts(struct offer_facts *facts)
{
    control_servers_close(&facts->listed);
    control_servers_close(&facts->revoked);
}

static enum dfs_status gather(struct request *request, struct offer_facts *facts)
{
    *facts = (struct offer_facts){
        .token = &request->token, .hosts = &request->hosts, .own_name = request->local->name, .from = request->addr};
    return control_fetch_servers(request->local, &request->hosts, &facts->listed, &facts->revoked, &request->why);
}

static enum dfs_status check_control(struct request *request, const char *name, const char *etcd)
{
    const struct control_hosts *hosts = &request->hosts;
    struct control_members members;
    const enum dfs_status status = request_check_newcomer(request, name, etcd);

    if (status != DFS_OK || (hosts->flags & CONTROL_COMMITTED) == 0)
        return status;
    etcd_admin_observe(request->local, hosts, &members, nullptr);
    for (int i = 0; i < hosts->count; i++)
        if (control_is(&hosts->at[i], CONTROL_HOST_VOTER) && !members.at[i].is_healthy)
            return REQUEST_REFUSE(request, DFS_REFUSED,
                                  "no control host can join while %s is down; start it, or on a control host, first "
                                  "run: dfs host remove %s",
                                  hosts->at[i].name, hosts->at[i].name);
    return DFS_OK;
}

enum dfs_status request_on_offer(struct request *request, const struct control_offer_request *ask)
{
    [[gnu::cleanup(close_facts)]] struct offer_facts facts = {};
    CONTROL_SCOPED(offer_reply) reply = {.cluster = request->local->meta.cluster};
    enum dfs_status status = DFS_OK;

    if (ask->control && offer_admits_control(&request->token, ask->name))
        status = check_control(request, ask->name, ask->etcd);
    if (status == DFS_OK)
        status = gather(request, &facts);
    /* The leader examines all blocks for each count. */
    for (size_t i = 0; i < ask->disks.count && request->token.disks && status == DFS_OK; i++) {
        struct control_server *namesake = offer_namesake(&facts, ask, &ask->disks.at[i]);

        if (namesake != nullptr && !namesake->is_dispensable)
            status = control_count_loss(request->local, &request->hosts, namesake, &request->why);
    }
    if (status == DFS_OK)
        status = plan_offer(&facts, ask, &reply, &request->why);
    if (status != DFS_OK)
        return status;
    return REQUEST_REPLY(request, offer, &reply);
}

enum dfs_status request_on_disk(struct request *request, const struct control_disk_request *ask)
{
    const struct dfs_auth_authority authority = dfs_authority_of(&request->local->auth);
    [[gnu::cleanup(close_facts)]] struct offer_facts facts = {};
    char certificate[DFS_CERTIFICATE_BYTES_MAX + 1] = "";
    struct dfs_tenure tenure = {};
    const char *kind = "a new";
    struct dfs_id node;
    uint64_t expires_s;
    enum dfs_status status = gather(request, &facts);

    if (status == DFS_OK)
        status = plan_certificate(&facts, ask, &node, &request->why);
    if (status != DFS_OK)
        return status;
    if (authority.issue == nullptr)
        return REQUEST_REFUSE(request, DFS_REFUSED, "%s has no CA key (\"ca_key\" in auth.json)", request->local->name);
    if (dfs_id_is_zero(&node)) {
        node = making_id();
    } else {
        tenure = (struct dfs_tenure){.since_s = dfs_real_wall() / DFS_SECONDS, .replaces = true};
        kind = "an existing";
    }
    status = authority.issue(authority.ctx, ask->public_key, DFS_ROLE_DATA, &node, tenure, certificate, &expires_s);
    if (status != DFS_OK)
        return REQUEST_REFUSE(request, status, "%s cannot issue a certificate; see the log of its dfs-control",
                              request->local->name);
    dfs_log(DFS_LOG_INFO, "audit", "host token %s used from %s for %s data server", request->token.id, request->from,
            kind);
    return REQUEST_REPLY(request, disk, &(struct control_disk_reply){.certificate = certificate});
}

enum dfs_status request_on_admit(struct request *request, const struct control_admit_request *ask)
{
    struct control_token *token = &request->token;
    const char *name = ask->name;

    if (!offer_admits_control(token, name))
        return REQUEST_REFUSE(request, DFS_DENIED,
                              "this token admits no further control host; repeat the command to join as a data host");
    enum dfs_status status = check_control(request, name, ask->etcd);

    if (status != DFS_OK)
        return status;
    if (!offer_has_admitted(token, name))
        CONTROL_ADD(token->admitted, name);
    status = host_token_store(request->local->directory, token, &request->why);
    if (status != DFS_OK)
        return status;
    dfs_log(DFS_LOG_INFO, "audit", "host token %s used from %s for the control host %s", token->id, request->from,
            name);
    return request_add_tokens(request,
                              &(struct control_token_request){.names = {&name, 1}, .life_s = CONTROL_TOKEN_LIFE_S});
}

enum dfs_status request_on_gateway(struct request *request, const struct control_gateway_request *)
{
    const char *account = request->token.gateway;
    char password[DFS_SECRET_TEXT_BYTES];

    if (account[0] == '\0')
        return REQUEST_REFUSE(request, DFS_DENIED, "this token admits no gateway; see dfs host token --gateway");
    enum dfs_status status = host_token_gateway_password(request->local, account, password, &request->why);

    if (status != DFS_OK)
        return status;
    dfs_log(DFS_LOG_INFO, "audit", "host token %s used from %s for a gateway with the account %s", request->token.id,
            request->from, account);
    status = REQUEST_REPLY(request, gateway, &(struct control_gateway_reply){.account = account, .password = password});
    dfs_wipe(password, sizeof password);
    return status;
}

enum dfs_status request_on_progress(struct request *request, const struct control_progress_request *ask)
{
    [[gnu::cleanup(close_facts)]] struct offer_facts facts = {};
    CONTROL_SCOPED(list_reply) survey = {};
    CONTROL_SCOPED(progress_reply) reply = {};
    struct control_address_text addresses[DISKS_MAX];
    enum dfs_status status = DFS_OK;
    bool is_blocked = false;

    if (request->peer->kind != DFS_PEER_NODE || (ask->control && request->peer->role != DFS_ROLE_META))
        return REQUEST_REFUSE(request, DFS_DENIED, "only servers of the cluster may send this request");
    if (ask->control)
        survey = request_survey(request);
    else
        status = request_refresh(request);
    if (status != DFS_OK || (status = gather(request, &facts)) != DFS_OK)
        return status;
    reply.list = survey.list;
    for (size_t i = 0; i < survey.troubles.count; i++)
        CONTROL_ADD(reply.troubles, survey.troubles.at[i]);
    for (size_t i = 0; i < ask->nodes.count && i < DISKS_MAX; i++) {
        const struct control_server *server = control_servers_find(&facts.listed, &ask->nodes.at[i]);
        const struct control_server *revoked = control_servers_find(&facts.revoked, &ask->nodes.at[i]);

        if (revoked != nullptr)
            CONTROL_ADD(reply.revoked, (struct control_flag_entry){revoked->id, true});
        /* Each port that does not respond costs a second, so the first one ends the test. */
        is_blocked |= server == nullptr;
        if (is_blocked)
            continue;
        is_blocked = server->is_stopped || !control_port_accepts(&server->addr);
        addresses[i] = control_address_text(server->addr);
        CONTROL_ADD(reply.servers, (struct control_server_state_entry){server->id,
                                                                       {.address = addresses[i].text,
                                                                        .state = dfs_node_state_name(server->state),
                                                                        .stopped = server->is_stopped,
                                                                        .reached = !is_blocked}});
    }
    return REQUEST_REPLY(request, progress, &reply);
}
