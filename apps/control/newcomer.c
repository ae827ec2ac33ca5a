/* The cluster's side of dfs join: what a host token admits, and how far the new host has come. */
#include "apps/common/auth/authority.h"
#include "apps/common/control/call.h"
#include "apps/common/control/host_token.h"
#include "apps/common/own_address.h"
#include "apps/control/etcd_admin.h"
#include "apps/control/request.h"
#include "core/base/mem.h"

#include <string.h>

/* dfs join uses it at once. */
#define CONTROL_TOKEN_LIFE_S 600
#define DISKS_MAX 256

/* Runs `handle` with the record of the presented token, and the leader's list of hosts. */
static enum dfs_status with_token(struct request *request, enum dfs_status (*handle)(struct request *, json_t *))
{
    json_t *token = host_token_find(request->local->directory, request->message->user, request->message->secret);

    if (token == NULL) {
        dfs_log(DFS_LOG_WARNING, "audit", "join from %s refused: unknown or expired host token", request->from);
        return REQUEST_REFUSE(request, DFS_DENIED,
                              "the token has expired, or %s did not create it; get a new line with: dfs host token",
                              request->local->name);
    }
    enum dfs_status status = request_refresh(request);

    if (status == DFS_OK)
        status = handle(request, token);
    json_decref(token);
    return status;
}

static bool has_text(json_t *array, const char *text)
{
    for (size_t i = 0; i < json_array_size(array); i++) {
        const char *entry = json_string_value(json_array_get(array, i));

        if (entry != NULL && strcmp(entry, text) == 0)
            return true;
    }
    return false;
}

/* Data servers ----------------------------------------------------------------------------------------------------- */

/* Two objects by ID. */
struct servers {
    json_t *listed;
    json_t *revoked;
};

static void take_server(void *ctx, const struct dfs_w_server *server, uint32_t flags)
{
    const struct servers *servers = ctx;
    char id[DFS_ID_TEXT_BYTES];

    dfs_id_print(&server->node, id);
    (void)json_object_set_new(
        (flags & DFS_SERVER_REVOKED) != 0 ? servers->revoked : servers->listed, id,
        json_pack("{s:o?, s:o, s:s, s:b}", "name", json_stringn(server->name.at, server->name.count), "address",
                  control_address_json("", server->addr), "state", dfs_node_state_name(server->state), "stopped",
                  server->state == DFS_NODE_EVICTED || server->state == DFS_NODE_MAINTENANCE));
}

/* The caller closes *ret_servers in any case. */
static enum dfs_status read_servers(struct request *request, struct servers *ret_servers)
{
    *ret_servers = (struct servers){.listed = json_object(), .revoked = json_object()};
    return control_each_data_server(request->local, &request->hosts, take_server, ret_servers, &request->why);
}

static void close_servers(struct servers *servers)
{
    json_decref(servers->listed);
    json_decref(servers->revoked);
}

static enum dfs_status check_revoked(struct request *request, const struct servers *servers, json_t *disk)
{
    if (json_is_true(json_object_get(disk, "empty")) ||
        json_object_get(servers->revoked, control_text(disk, "node")) == NULL)
        return DFS_OK;
    return REQUEST_REFUSE(request, DFS_REFUSED, HOST_WORDS_REVOKED_DISK, control_text(disk, "path"));
}

/* The client stops the server of an empty disk itself if it says so, and then asks until the leader has noticed. */
static enum dfs_status check_stopped(struct request *request, json_t *server, json_t *disk)
{
    const bool is_stopping = json_is_true(json_object_get(disk, "stops"));
    const char *advice = control_text(disk, "advice");

    if (json_is_true(json_object_get(server, "stopped")) || (is_stopping && disk != request->body))
        return DFS_OK;
    return REQUEST_REFUSE(request, is_stopping ? DFS_UNAVAILABLE : DFS_REFUSED,
                          "%.100s belongs to the data server %s, which is running at %s; %.150s, and retry",
                          control_text(disk, "path"), control_text(server, "name"), control_text(server, "address"),
                          advice[0] != '\0' ? advice : "stop it there");
}

/* `disk` has the ID of the server whose identity it wants as "node", or none for a new server. */
static enum dfs_status check_disk(struct request *request, json_t *token, const struct servers *servers, json_t *disk)
{
    const char *id = control_text(disk, "node");
    const char *path = control_text(disk, "path");
    json_t *server = json_object_get(servers->listed, id);
    const char *name = control_text(server, "name");
    const bool is_named = has_text(json_object_get(token, "replaces"), id);
    struct dfs_id node = {{0}};

    if (!json_is_true(json_object_get(token, "disks")))
        return REQUEST_REFUSE(request, DFS_DENIED, "this token is only for a gateway; omit --disk");
    if (id[0] != '\0' && (!dfs_id_parse(id, &node) || control_find_node(&request->hosts, &node) >= 0))
        return REQUEST_REFUSE(request, DFS_BAD_REQUEST, "invalid data server ID");
    if (server == NULL) /* a new one, or one that was removed */
        return check_revoked(request, servers, disk);
    if (json_is_true(json_object_get(disk, "empty")) && !is_named)
        return REQUEST_REFUSE(request, DFS_DENIED,
                              "%.100s is empty; mount the disk of %s there, or for a new disk, "
                              "use the line from: dfs host token --replace %s",
                              path, name, name);
    if (!is_named && control_number(token, "control") == 0)
        return REQUEST_REFUSE(request, DFS_DENIED,
                              "%.100s belongs to the data server %s; to adopt it, use the line "
                              "from: dfs host token --replace %s",
                              path, name, name);
    return check_stopped(request, server, disk);
}

static bool is_at(json_t *server, const char *address)
{
    struct dfs_addr own;
    struct dfs_addr other;

    return dfs_address_resolve(control_text(server, "address"), &own, NULL) == DFS_OK &&
           dfs_address_resolve(address, &other, NULL) == DFS_OK && dfs_address_has_ip_of(&own, &other);
}

/* Marks the listed servers whose disks the joining host has. */
static void mark_brought(json_t *servers, json_t *disks)
{
    for (size_t i = 0; i < json_array_size(disks); i++) {
        json_t *server = json_object_get(servers, control_text(json_array_get(disks, i), "node"));

        if (server != NULL)
            (void)json_object_set_new(server, "brought", json_true());
    }
}

/* A host that has a new address is recognized by the disks that it brings. */
static bool was_on_joining_host(const struct request *request, json_t *servers, json_t *former)
{
    bool was = is_at(former, request->from);
    const char *id;
    json_t *server;

    json_object_foreach(servers, id, server)
    {
        was |= json_is_true(json_object_get(server, "brought")) && is_at(former, control_text(server, "address"));
    }
    return was;
}

/* The ID of the stopped server whose name a new disk would get, as on a reinstalled host; NULL: there is none. */
static const char *find_namesake(json_t *servers, json_t *disk)
{
    const char *name = control_text(disk, "server");
    const char *id;
    json_t *server;

    json_object_foreach(servers, id, server)
    {
        const bool is_vacant =
            json_is_true(json_object_get(server, "stopped")) && !json_is_true(json_object_get(server, "brought"));

        if (is_vacant && name[0] != '\0' && strcmp(control_text(server, "name"), name) == 0)
            return id;
    }
    return NULL;
}

/* These are the tokens that could also adopt the server's disk. */
static bool may_replace(const struct request *request, json_t *token, json_t *servers, const char *id)
{
    return has_text(json_object_get(token, "replaces"), id) ||
           (control_number(token, "control") > 0 &&
            was_on_joining_host(request, servers, json_object_get(servers, id)));
}

/* Adds the disk to "replaces" in the reply if it is to take the identity of its namesake. */
static enum dfs_status offer_replacement(struct request *request, json_t *token, json_t *servers, json_t *disk)
{
    const char *id = find_namesake(servers, disk);
    const char *name = control_text(disk, "server");
    const char *path = control_text(disk, "path");
    struct dfs_id node;
    uint64_t blocks;

    if (id == NULL || !dfs_id_parse(id, &node))
        return DFS_OK;
    if (!may_replace(request, token, servers, id))
        return REQUEST_REFUSE(request, DFS_EXISTS,
                              "%.100s would get the name of the stopped data server %.64s; to replace that server, use "
                              "the line from: dfs host token --replace %.64s",
                              path, name, name);
    const enum dfs_status status = control_count_loss(request->local, &request->hosts, &node, &blocks, &request->why);

    if (status != DFS_OK)
        return status;
    if (blocks > 0)
        return REQUEST_REFUSE(request, DFS_REFUSED,
                              "%.80s is empty, and the disk of %.64s may have the last replicas of some blocks. Mount "
                              "it there, or first start the other missing servers. If it is lost, run on a control "
                              "host: dfs node forget %.36s --yes",
                              path, name, id);
    (void)json_object_set_new(json_object_get(request->reply, "replaces"), name, json_string(id));
    return DFS_OK;
}

/* A reinstalled host would otherwise be listed beside its former self. */
static enum dfs_status check_address(struct request *request, json_t *servers)
{
    struct dfs_addr from;
    const char *id;
    json_t *server;

    if (dfs_address_resolve(request->from, &from, NULL) != DFS_OK || dfs_address_is_loopback(&from))
        return DFS_OK;
    json_object_foreach(servers, id, server)
    {
        char ip[DFS_ADDRESS_TEXT_BYTES];

        if (json_is_true(json_object_get(server, "stopped")) && is_at(server, request->from))
            return REQUEST_REFUSE(request, DFS_EXISTS,
                                  "the cluster still lists the data server %s at this address; on a control host, "
                                  "first run: dfs host remove %s",
                                  control_text(server, "name"), dfs_address_print_ip(&from, ip));
    }
    return DFS_OK;
}

/* A host that adopts disks may have the name of their former host, unless that still runs. */
static enum dfs_status check_name(struct request *request, json_t *servers, bool adopts)
{
    const char *name = control_text(request->body, "name");
    const int at = control_find_name(&request->hosts, name);
    bool is_taken = strcmp(name, request->local->name) == 0 ||
                    (at >= 0 && !adopts && !control_is(&request->hosts.at[at], DFS_HOST_JOINING));
    const char *id;
    json_t *server;

    json_object_foreach(servers, id, server)
    {
        is_taken |= strcmp(control_text(server, "name"), name) == 0 &&
                    (!adopts || !json_is_true(json_object_get(server, "stopped")));
    }
    if (!is_taken)
        return DFS_OK;
    return REQUEST_REFUSE(request, DFS_EXISTS,
                          "the cluster already has a host named %.64s; choose another name with --name, or first run: "
                          "dfs host remove %.64s",
                          name, name);
}

/* "disks" need a certificate, and "kept" have one. A "fresh" host has no data server, and a "member" is a control
 * host already. A new disk has the name that its server would get as "server". */
static enum dfs_status check_disks(struct request *request, json_t *token, bool is_control)
{
    json_t *disks = json_object_get(request->body, "disks");
    json_t *kept = json_object_get(request->body, "kept");
    const bool has_disks = json_array_size(disks) > 0;
    const bool is_fresh = json_is_true(json_object_get(request->body, "fresh")) && (has_disks || is_control);
    struct servers servers = {0};
    enum dfs_status status =
        has_disks || is_fresh || json_array_size(kept) > 0 ? read_servers(request, &servers) : DFS_OK;
    bool adopts = false;

    mark_brought(servers.listed, disks);
    mark_brought(servers.listed, kept);
    for (size_t i = 0; i < json_array_size(kept) && status == DFS_OK; i++)
        status = check_revoked(request, &servers, json_array_get(kept, i));
    for (size_t i = 0; i < json_array_size(disks) && status == DFS_OK; i++) {
        json_t *disk = json_array_get(disks, i);
        const char *namesake = find_namesake(servers.listed, disk);

        status = check_disk(request, token, &servers, disk);
        adopts |= json_object_get(servers.listed, control_text(disk, "node")) != NULL ||
                  (namesake != NULL && may_replace(request, token, servers.listed, namesake));
    }
    if (status == DFS_OK && is_fresh && has_disks && !adopts)
        status = check_address(request, servers.listed);
    if (status == DFS_OK && is_fresh && !json_is_true(json_object_get(request->body, "member")))
        status = check_name(request, servers.listed, adopts);
    (void)json_object_set_new(request->reply, "replaces", json_object());
    for (size_t i = 0; i < json_array_size(disks) && status == DFS_OK; i++)
        status = offer_replacement(request, token, servers.listed, json_array_get(disks, i));
    close_servers(&servers);
    return status;
}

static enum dfs_status certify_disk(struct request *request, json_t *token)
{
    const struct dfs_auth_authority authority = dfs_authority_of(&request->local->auth);
    struct dfs_tenure tenure = {0};
    struct servers servers = {0};
    struct dfs_id node;
    uint64_t expires_s;
    enum dfs_status status = read_servers(request, &servers);

    if (status == DFS_OK)
        status = check_disk(request, token, &servers, request->body);
    /* The identity of a removed server may be revoked, and an empty disk has no use for it. */
    const bool starts_afresh = json_is_true(json_object_get(request->body, "empty")) &&
                               json_object_get(servers.listed, control_text(request->body, "node")) == NULL;

    close_servers(&servers);
    if (status != DFS_OK)
        return status;
    if (authority.issue == NULL)
        return REQUEST_REFUSE(request, DFS_REFUSED, "%s has no CA key (\"ca_key\" in auth.json)", request->local->name);
    if (!starts_afresh && dfs_id_parse(control_text(request->body, "node"), &node))
        tenure = (struct dfs_tenure){.since_s = dfs_real_wall() / DFS_SECONDS, .replaces = true};
    else
        node = making_id();
    char *certificate = dfs_alloc_zero(DFS_CERTIFICATE_BYTES_MAX + 1);

    status = authority.issue(authority.ctx, control_text(request->body, "public_key"), DFS_ROLE_DATA, &node, tenure,
                             certificate, &expires_s);
    if (status == DFS_OK) {
        (void)json_object_set_new(request->reply, "certificate", json_string(certificate));
        dfs_log(DFS_LOG_INFO, "audit", "host token %s used from %s for %s data server", control_text(token, "id"),
                request->from, tenure.replaces ? "an existing" : "a new");
    } else {
        dfs_why_set(&request->why, "%s cannot issue a certificate; see the log of its dfs-control",
                    request->local->name);
    }
    dfs_free(certificate);
    return status;
}

enum dfs_status request_disk(struct request *request)
{
    return with_token(request, certify_disk);
}

/* Control hosts ---------------------------------------------------------------------------------------------------- */

static bool admits_control(json_t *token, const char *name)
{
    json_t *admitted = json_object_get(token, "admitted");

    return has_text(admitted, name) || json_array_size(admitted) < control_number(token, "control");
}

static enum dfs_status check_control(struct request *request, const char *name)
{
    const struct control_hosts *hosts = &request->hosts;
    struct control_members members;
    const enum dfs_status status = request_check_newcomer(request, name);

    if (status != DFS_OK || (hosts->flags & CONTROL_COMMITTED) == 0)
        return status;
    etcd_admin_observe(request->local, hosts, &members, NULL);
    for (int i = 0; i < hosts->count; i++)
        if (control_is(&hosts->at[i], CONTROL_HOST_VOTER) && !members.at[i].is_healthy)
            return REQUEST_REFUSE(request, DFS_REFUSED,
                                  "no control host can join while %s is down; start it, or on a control host, first "
                                  "run: dfs host remove %s",
                                  hosts->at[i].name, hosts->at[i].name);
    return DFS_OK;
}

static enum dfs_status admit_control(struct request *request, json_t *token)
{
    const char *name = control_text(request->body, "name");
    enum dfs_status status = admits_control(token, name)
                                 ? check_control(request, name)
                                 : REQUEST_REFUSE(request, DFS_DENIED,
                                                  "this token admits no further control host; repeat the command to "
                                                  "join as a data host");

    if (status != DFS_OK)
        return status;
    if (!has_text(json_object_get(token, "admitted"), name))
        (void)json_array_append_new(json_object_get(token, "admitted"), json_string(name));
    status = host_token_update(request->local->directory, token, &request->why);
    if (status != DFS_OK)
        return status;
    dfs_log(DFS_LOG_INFO, "audit", "host token %s used from %s for the control host %s", control_text(token, "id"),
            request->from, name);
    return request_add_token(request, name, CONTROL_TOKEN_LIFE_S);
}

enum dfs_status request_admit(struct request *request)
{
    return with_token(request, admit_control);
}

/* Gateways --------------------------------------------------------------------------------------------------------- */

static enum dfs_status admit_gateway(struct request *request, json_t *token)
{
    const char *account = control_text(token, "gateway");
    char password[DFS_SECRET_TEXT_BYTES];

    if (account[0] == '\0')
        return REQUEST_REFUSE(request, DFS_DENIED, "this token admits no gateway; see dfs host token --gateway");
    const enum dfs_status status = host_token_gateway_password(request->local, account, password, &request->why);

    if (status != DFS_OK)
        return status;
    (void)json_object_update_new(request->reply, json_pack("{s:s, s:s}", "account", account, "password", password));
    dfs_wipe(password, sizeof password);
    dfs_log(DFS_LOG_INFO, "audit", "host token %s used from %s for a gateway with the account %s",
            control_text(token, "id"), request->from, account);
    return DFS_OK;
}

enum dfs_status request_gateway(struct request *request)
{
    return with_token(request, admit_gateway);
}

/* The whole host --------------------------------------------------------------------------------------------------- */

/* Changes nothing, so that a host is refused before it has begun. */
static enum dfs_status make_offer(struct request *request, json_t *token)
{
    const char *name = control_text(request->body, "name");
    const bool is_control = json_is_true(json_object_get(request->body, "control")) && admits_control(token, name);
    enum dfs_status status = is_control ? check_control(request, name) : DFS_OK;

    if (status == DFS_OK)
        status = check_disks(request, token, is_control);
    (void)json_object_update_new(request->reply, json_pack("{s:b, s:b, s:o}", "control", is_control, "gateway",
                                                           control_text(token, "gateway")[0] != '\0', "cluster",
                                                           making_id_json(&request->local->meta.cluster)));
    return status;
}

enum dfs_status request_offer(struct request *request)
{
    return with_token(request, make_offer);
}

static void add_server_state(struct request *request, json_t *servers, const char *id, json_t *states)
{
    json_t *server = json_object_get(servers, id);
    struct dfs_addr addr;

    if (server == NULL || dfs_address_resolve(control_text(server, "address"), &addr, &request->why) != DFS_OK)
        return;
    const bool is_stopped = json_is_true(json_object_get(server, "stopped"));

    (void)json_object_set_new(server, "reached", json_boolean(!is_stopped && control_port_accepts(&addr)));
    (void)json_object_set(states, id, server);
}

static json_t *revoked_among(json_t *ids, const struct servers *servers)
{
    json_t *revoked = json_object();

    for (size_t i = 0; i < json_array_size(ids) && i < DISKS_MAX; i++) {
        const char *id = json_string_value(json_array_get(ids, i));

        if (id != NULL && json_object_get(servers->revoked, id) != NULL)
            (void)json_object_set_new(revoked, id, json_true());
    }
    return revoked;
}

/* Any server of the cluster may ask, so that a finished join can be repeated after its token has expired. */
enum dfs_status request_progress(struct request *request)
{
    json_t *ids = json_object_get(request->body, "nodes");
    const bool asks_for_hosts = json_is_true(json_object_get(request->body, "control"));
    struct servers servers = {0};

    if (request->peer->kind != DFS_PEER_NODE || (asks_for_hosts && request->peer->role != DFS_ROLE_META))
        return REQUEST_REFUSE(request, DFS_DENIED, "only servers of the cluster may send this request");
    enum dfs_status status = asks_for_hosts ? request_list(request) : request_refresh(request);

    if (status == DFS_OK)
        status = read_servers(request, &servers);
    json_t *states = json_object();
    bool is_blocked = false;

    /* Each port that does not respond costs a second, so the first one ends the test. */
    for (size_t i = 0; i < json_array_size(ids) && i < DISKS_MAX && !is_blocked; i++) {
        const char *id = json_string_value(json_array_get(ids, i));

        add_server_state(request, servers.listed, id != NULL ? id : "", states);
        is_blocked = id == NULL || !json_is_true(json_object_get(json_object_get(states, id), "reached"));
    }
    (void)json_object_set_new(request->reply, "servers", states);
    (void)json_object_set_new(request->reply, "revoked", revoked_among(ids, &servers));
    close_servers(&servers);
    return status;
}
