/* Control tokens, and the joins that redeem them. Only the issuing host knows a token, so it cannot be used twice. */
#include "apps/common/control/host_token.h"
#include "apps/common/setup/making.h"
#include "apps/common/os/file.h"
#include "apps/control/certificates.h"
#include "apps/control/etcd_admin.h"
#include "apps/control/request.h"

#include <stdio.h>
#include <string.h>

#define NEW_TOKEN "create a new one with: dfs control token "

static json_t *read_tokens(const struct request *request)
{
    json_t *tokens = control_read_json(request->local->directory, CONTROL_TOKENS_FILE);

    if (json_is_object(tokens))
        return tokens;
    json_decref(tokens);
    return json_object();
}

static enum dfs_status write_tokens(struct request *request, json_t *tokens)
{
    return control_write_json(request->local->directory, CONTROL_TOKENS_FILE, json_incref(tokens), &request->why);
}

/* A host that has never started may be joined again. */
static enum dfs_status check_name(struct request *request, const char *name)
{
    const struct control_hosts *hosts = &request->hosts;

    if (name == NULL || !control_name_is_valid(name))
        return REQUEST_REFUSE(request, DFS_BAD_REQUEST, "invalid host name");
    const int at = control_find_name(hosts, name);

    if (strcmp(name, request->local->name) == 0 ||
        (at >= 0 && (hosts->at[at].flags & ~DFS_HOST_WITNESS) != DFS_HOST_JOINING))
        return REQUEST_REFUSE(request, DFS_EXISTS,
                              "%s is already a control host; choose another name, or first run: dfs host remove %s",
                              name, name);
    if (at < 0 && hosts->count == DFS_METADATA_MAX)
        return REQUEST_REFUSE(request, DFS_REFUSED, "a cluster can have at most %d control hosts", DFS_METADATA_MAX);
    return DFS_OK;
}

static void add_token(struct request *request, json_t *tokens, const char *name, uint64_t life_s)
{
    const uint64_t expires_s = dfs_real_wall() / DFS_SECONDS + life_s;
    char secret[MAKING_PASSWORD_BYTES];
    char hash[CONTROL_HASH_TEXT_BYTES];
    char id[sizeof CONTROL_TOKEN_PREFIX + 8];

    making_password(secret);
    (void)snprintf(id, sizeof id, CONTROL_TOKEN_PREFIX "%.8s", secret);
    making_password(secret);
    (void)json_object_set_new(tokens, name,
                              json_pack("{s:s, s:s, s:I, s:b}", "id", id, "hash",
                                        control_hash(secret, strlen(secret), hash), "expires_s", (json_int_t)expires_s,
                                        "witness", json_is_true(json_object_get(request->body, "witness"))));
    (void)json_object_set_new(request->reply, name, json_sprintf("%s.%s", id, secret));
    dfs_log(DFS_LOG_INFO, "audit", "control token %s created for %s, valid for %llu s", id, name,
            (unsigned long long)life_s);
    dfs_wipe(secret, sizeof secret);
}

enum dfs_status request_token(struct request *request)
{
    json_t *names = json_object_get(request->body, "names");
    enum dfs_status status = request_refresh(request);

    for (size_t i = 0; i < json_array_size(names) && status == DFS_OK; i++)
        status = check_name(request, json_string_value(json_array_get(names, i)));
    if (status != DFS_OK)
        return status;
    json_t *tokens = read_tokens(request);

    for (size_t i = 0; i < json_array_size(names); i++)
        add_token(request, tokens, json_string_value(json_array_get(names, i)),
                  control_number(request->body, "life_s"));
    status = write_tokens(request, tokens);
    json_decref(tokens);
    return status;
}

enum dfs_status request_add_token(struct request *request, const char *name, uint64_t life_s)
{
    json_t *tokens = read_tokens(request);

    add_token(request, tokens, name, life_s);
    const enum dfs_status status = write_tokens(request, tokens);

    json_decref(tokens);
    return status;
}

enum dfs_status request_cancel_token(struct request *request, const char *name)
{
    json_t *tokens = read_tokens(request);
    const bool is_unused = json_object_get(json_object_get(tokens, name), "used_by") == NULL;
    const enum dfs_status status =
        is_unused && json_object_del(tokens, name) == 0
            ? write_tokens(request, tokens)
            : REQUEST_REFUSE(request, DFS_NOT_FOUND,
                             "%s is not a control host, or was already removed; see dfs control list", name);

    if (status == DFS_OK) {
        (void)json_object_set_new(request->reply, "cancelled", json_true());
        dfs_log(DFS_LOG_INFO, "audit", "control token for %s cancelled", name);
    }
    json_decref(tokens);
    return status;
}

/* Joining ---------------------------------------------------------------------------------------------------------- */

/* The name of the host that the presented token is for; NULL: there is no such token. */
static const char *find_token(const struct request *request, json_t *tokens)
{
    const char *name;
    json_t *token;

    json_object_foreach(tokens, name, token)
    {
        if (dfs_text_equal(request->message->user, dfs_text_of(control_text(token, "id"))) &&
            control_secret_matches(token, request->message->secret))
            return name;
    }
    return NULL;
}

/* Binds the token to the sender's certificate and role, in memory. Only that sender can repeat the join. */
static enum dfs_status claim_token(struct request *request, json_t *token, const char *name, bool is_witness)
{
    const char *used_by = control_text(token, "used_by");
    const bool is_for_witness = json_is_true(json_object_get(token, "witness"));
    char sender[CONTROL_HASH_TEXT_BYTES];

    (void)control_hash(request->peer->fingerprint, DFS_FINGERPRINT_BYTES, sender);
    if (used_by[0] != '\0' && (strcmp(used_by, sender) != 0 || is_witness != is_for_witness))
        return REQUEST_REFUSE(request, DFS_DENIED, "this token was already used; " NEW_TOKEN "NAME");
    if (dfs_real_wall() / DFS_SECONDS >= control_number(token, "expires_s"))
        return REQUEST_REFUSE(request, DFS_DENIED, "this token has expired; " NEW_TOKEN "%s", name);
    if (is_for_witness && !is_witness)
        return REQUEST_REFUSE(request, DFS_DENIED, "this token is only for a witness; add --witness");
    (void)json_object_update_new(token, json_pack("{s:s, s:b}", "used_by", sender, "witness", is_witness));
    return DFS_OK;
}

static enum dfs_status describe_host(struct request *request, const char *name, bool is_witness,
                                     struct control_host *host)
{
    const enum dfs_status status =
        dfs_address_resolve(control_text(request->body, "address"), &host->etcd, &request->why);

    (void)snprintf(host->name, sizeof host->name, "%s", name);
    host->flags = DFS_HOST_JOINING | (is_witness ? DFS_HOST_WITNESS : 0);
    host->auth_node = control_id_of(request->peer->fingerprint, DFS_ROLE_AUTH);
    if (!is_witness) {
        host->meta_node = control_id_of(request->peer->fingerprint, DFS_ROLE_META);
        host->meta = host->auth = host->etcd;
        host->meta.port++;
    }
    host->etcd.port = (uint16_t)(host->etcd.port - CONTROL_PORT_ETCD);
    return status;
}

static enum dfs_status check_release(struct request *request)
{
    const struct control_release joining = control_release_of(control_text(request->body, "etcd"));
    struct control_members members;
    struct control_etcd etcd;

    if (joining.series == 0) /* that host has no usable etcd, and has better advice of its own */
        return DFS_OK;
    if (control_find_etcd(&etcd, NULL) != DFS_OK)
        return REQUEST_REFUSE(request, DFS_REFUSED, "%s has no usable etcd; install it there", request->local->name);
    etcd_admin_observe(request->local, &request->hosts, &members, NULL);
    const struct control_release cluster = control_cluster_release(&members, etcd.release);

    if (control_release_can_join(joining, cluster))
        return DFS_OK;
    return REQUEST_REFUSE(request, DFS_REFUSED,
                          "this host has etcd %s, which cannot join the cluster's etcd %s; "
                          "install the same minor version here, and run this command again",
                          joining.text, cluster.text);
}

enum dfs_status request_check_newcomer(struct request *request, const char *name)
{
    const enum dfs_status status = check_name(request, name);

    return status == DFS_OK ? check_release(request) : status;
}

/* The first host enters the list with the address at which the second one has reached it. */
static enum dfs_status add_first_host(struct request *request)
{
    struct control_hosts *hosts = &request->hosts;
    struct dfs_addr addr;

    if (hosts->count > 1 || (hosts->flags & CONTROL_COMMITTED) != 0)
        return DFS_OK;
    const enum dfs_status status = dfs_address_resolve(control_text(request->body, "reached"), &addr, &request->why);

    if (status != DFS_OK)
        return status;
    hosts->count = 1;
    hosts->at[0] = control_local_entry(request->local, addr);
    return certificates_create(request->local, &hosts->at[0], &request->why);
}

static enum dfs_status add_host(struct request *request, const struct control_host *host)
{
    struct control_hosts *hosts = &request->hosts;
    const int at = control_find_name(hosts, host->name);

    if (control_is_revoked(hosts, &host->auth_node))
        return REQUEST_REFUSE(request, DFS_FENCED,
                              "this host was removed during its join; run the command again with a new token");
    for (int i = 0; i < hosts->count; i++) {
        const struct control_host *other = &hosts->at[i];

        if (i != at && (dfs_addr_equal(&other->etcd, &host->etcd) || dfs_id_equal(&other->auth_node, &host->auth_node)))
            return REQUEST_REFUSE(request, DFS_EXISTS,
                                  "the control host %s has this address or identity; first run: dfs control remove %s",
                                  other->name, other->name);
        if (dfs_address_is_loopback(&other->etcd) != dfs_address_is_loopback(&host->etcd))
            return REQUEST_REFUSE(request, DFS_REFUSED,
                                  "other hosts cannot reach a loopback address; use IP addresses "
                                  "(/etc/hosts may map a host's name to 127.0.1.1)");
    }
    hosts->at[at >= 0 ? at : hosts->count++] = *host;
    return DFS_OK;
}

static enum dfs_status add_files(struct request *request, bool is_witness)
{
    const struct control_local *local = request->local;
    const struct {
        const char *name;
        const char *path; /* NULL: the same name here */
        bool is_sent;
    } files[] = {
        {"ca.pem", local->auth.ca, true},
        {CONTROL_ETCD_CA, NULL, true},
        {CONTROL_ETCD_CA_KEY, NULL, !is_witness},
        {"ca.key", local->auth.ca_key, !is_witness},
        {"root.secret", local->meta.root_secret, !is_witness},
        {"data.secrets", local->meta.data_secrets, !is_witness && dfs_file_exists(local->meta.data_secrets)},
        {"auth.json", NULL, !is_witness},
        {"meta.json", NULL, !is_witness},
    };

    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++) {
        const struct control_path same = control_path(local->directory, files[i].name);
        const char *path = files[i].path != NULL ? files[i].path : same.text;

        if (files[i].is_sent && json_object_set_new(request->reply, files[i].name, control_read_text(path)) != 0)
            return REQUEST_REFUSE(request, DFS_REFUSED, "%s cannot read its %s", local->name, files[i].name);
    }
    return DFS_OK;
}

static enum dfs_status admit(struct request *request, json_t *tokens, const char *name)
{
    const bool is_witness = json_is_true(json_object_get(request->body, "witness"));
    struct control_host host = {0};
    enum dfs_status status = claim_token(request, json_object_get(tokens, name), name, is_witness);

    if (status == DFS_OK)
        status = describe_host(request, name, is_witness, &host);
    if (status == DFS_OK)
        status = request_refresh(request);
    if (status == DFS_OK)
        status = request_check_newcomer(request, name);
    if (status == DFS_OK)
        status = add_first_host(request);
    if (status == DFS_OK)
        status = add_host(request, &host);
    if (status == DFS_OK)
        status = add_files(request, is_witness);
    if (status == DFS_OK)
        status = certificates_sign(request->local, &host, control_text(request->body, "public_key"), request->reply,
                                   &request->why);
    /* The secrets leave only after the token is spent and the host is in the journal. */
    if (status == DFS_OK)
        status = write_tokens(request, tokens);
    if (status == DFS_OK)
        status = control_store_hosts(request->local, &request->hosts, &request->why);
    if (status != DFS_OK)
        return status;
    (void)json_object_update_new(request->reply, json_pack("{s:s, s:o, s:o}", "name", name, "cluster",
                                                           making_id_json(&request->local->meta.cluster), "list",
                                                           control_hosts_to_json(&request->hosts)));
    dfs_log(DFS_LOG_INFO, "audit", "control token %s used by %s from %s, %s",
            control_text(json_object_get(tokens, name), "id"), name, request->from,
            is_witness ? "a witness" : "which receives the cluster's secrets");
    return DFS_OK;
}

enum dfs_status request_join(struct request *request)
{
    json_t *tokens = read_tokens(request);
    const char *name = find_token(request, tokens);
    const enum dfs_status status =
        name != NULL
            ? admit(request, tokens, name)
            : REQUEST_REFUSE(request, DFS_DENIED,
                             "this token is unknown here; join through the host that created it, or " NEW_TOKEN "NAME");

    if (status == DFS_DENIED)
        dfs_log(DFS_LOG_WARNING, "audit", "join from %s refused: %s", request->from, request->why.text);
    json_decref(tokens);
    return status;
}
