/* Control tokens, and the joins that redeem them. Only the issuing host knows a token, so it cannot be used twice. */
#include "apps/common/control/host_token.h"
#include "apps/common/os/file.h"
#include "apps/control/certificates.h"
#include "apps/control/etcd_admin.h"
#include "apps/control/request.h"

#include <stdio.h>
#include <string.h>

#define NEW_TOKEN "create a new one with: dfs control token "

static enum dfs_status write_tokens(struct request *request, const struct control_tokens *tokens)
{
    return control_write_json(request->local->directory, CONTROL_TOKENS_FILE, control_write_tokens(tokens),
                              &request->why);
}

/* A host that has never started may be joined again. */
static enum dfs_status check_name(struct request *request, const char *name)
{
    const struct control_hosts *hosts = &request->hosts;

    if (!control_name_is_valid(name))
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

enum dfs_status request_add_tokens(struct request *request, const struct control_token_request *ask)
{
    CONTROL_SCOPED(tokens) tokens = control_load_tokens(request->local->directory, CONTROL_TOKENS_FILE);
    CONTROL_SCOPED(token_reply) reply = {};
    struct control_draft drafts[DFS_METADATA_MAX];

    if (ask->names.count > DFS_METADATA_MAX)
        return REQUEST_REFUSE(request, DFS_REFUSED, "a cluster can have at most %d control hosts", DFS_METADATA_MAX);
    for (size_t i = 0; i < ask->names.count; i++) {
        const char *name = ask->names.at[i];
        struct control_token token = {.witness = ask->witness};

        control_token_draw(CONTROL_TOKEN_PREFIX, ask->life_s, &drafts[i], &token);
        CONTROL_ADD(tokens.by_name, (struct control_token_entry){name, token}); /* it replaces an earlier one */
        CONTROL_ADD(reply.by_name, (struct control_text_entry){name, drafts[i].text});
        dfs_log(DFS_LOG_INFO, "audit", "control token %s created for %s, valid for %llu s", token.id, name,
                (unsigned long long)ask->life_s);
    }
    enum dfs_status status = write_tokens(request, &tokens);

    if (status == DFS_OK)
        status = REQUEST_REPLY(request, token, &reply);
    dfs_wipe(drafts, sizeof drafts);
    return status;
}

enum dfs_status request_on_token(struct request *request, const struct control_token_request *ask)
{
    enum dfs_status status = request_refresh(request);

    for (size_t i = 0; i < ask->names.count && status == DFS_OK; i++)
        status = check_name(request, ask->names.at[i]);
    if (status != DFS_OK)
        return status;
    return request_add_tokens(request, ask);
}

enum dfs_status request_cancel_token(struct request *request, const char *name)
{
    CONTROL_SCOPED(tokens) tokens = control_load_tokens(request->local->directory, CONTROL_TOKENS_FILE);

    for (size_t i = 0; i < tokens.by_name.count; i++) {
        struct control_token_entry *entry = &tokens.by_name.at[i];

        if (strcmp(entry->key, name) != 0 || entry->value.used_by[0] != '\0')
            continue;
        entry->key = nullptr;
        const enum dfs_status status = write_tokens(request, &tokens);

        if (status == DFS_OK)
            dfs_log(DFS_LOG_INFO, "audit", "control token for %s cancelled", name);
        return status;
    }
    return REQUEST_REFUSE(request, DFS_NOT_FOUND,
                          "%s is not a control host, or was already removed; see dfs control list", name);
}

/* Joining ---------------------------------------------------------------------------------------------------------- */

/* Binds the token to the sender's certificate and role, in memory. Only that sender can repeat the join. */
static enum dfs_status claim_token(struct request *request, struct control_token_entry *entry, const char *sender,
                                   bool is_witness)
{
    struct control_token *token = &entry->value;

    if (token->used_by[0] != '\0' && (strcmp(token->used_by, sender) != 0 || is_witness != token->witness))
        return REQUEST_REFUSE(request, DFS_DENIED, "this token was already used; " NEW_TOKEN "NAME");
    if (control_token_has_expired(token))
        return REQUEST_REFUSE(request, DFS_DENIED, "this token has expired; " NEW_TOKEN "%s", entry->key);
    if (token->witness && !is_witness)
        return REQUEST_REFUSE(request, DFS_DENIED, "this token is only for a witness; add --witness");
    token->used_by = sender;
    token->witness = is_witness;
    return DFS_OK;
}

static enum dfs_status describe_host(struct request *request, const char *name, const struct control_join_request *ask,
                                     struct control_host *host)
{
    const enum dfs_status status = dfs_address_resolve(ask->address, &host->etcd, &request->why);

    (void)snprintf(host->name, sizeof host->name, "%s", name);
    host->flags = DFS_HOST_JOINING;
    host->auth_node = control_id_of(request->peer->fingerprint, DFS_ROLE_AUTH);
    if (ask->witness) {
        host->flags |= DFS_HOST_WITNESS;
    } else {
        host->meta_node = control_id_of(request->peer->fingerprint, DFS_ROLE_META);
        host->meta = host->auth = host->etcd;
        host->meta.port++;
    }
    host->etcd.port = (uint16_t)(host->etcd.port - CONTROL_PORT_ETCD);
    return status;
}

static enum dfs_status check_release(struct request *request, const char *release)
{
    const struct control_release joining = control_release_of(release);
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

enum dfs_status request_check_newcomer(struct request *request, const char *name, const char *etcd)
{
    const enum dfs_status status = check_name(request, name);

    if (status != DFS_OK)
        return status;
    return check_release(request, etcd);
}

/* The first host enters the list with the address at which the second one has reached it. */
static enum dfs_status add_first_host(struct request *request, const char *reached)
{
    struct control_hosts *hosts = &request->hosts;
    struct dfs_addr addr;

    if (hosts->count > 1 || (hosts->flags & CONTROL_COMMITTED) != 0)
        return DFS_OK;
    const enum dfs_status status = dfs_address_resolve(reached, &addr, &request->why);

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

/* `texts` keeps what the reply points to. */
static enum dfs_status add_files(struct request *request, bool is_witness, struct control_join_reply *reply,
                                 json_t *texts)
{
    const struct control_local *local = request->local;
    const struct {
        const char **field;
        const char *name;
        const char *path; /* nullptr: the same name here */
        bool is_sent;
    } files[] = {
        {&reply->ca, "ca.pem", local->auth.ca, true},
        {&reply->etcd_ca, CONTROL_ETCD_CA, nullptr, true},
        {&reply->etcd_ca_key, CONTROL_ETCD_CA_KEY, nullptr, !is_witness},
        {&reply->ca_key, "ca.key", local->auth.ca_key, !is_witness},
        {&reply->root_secret, "root.secret", local->meta.root_secret, !is_witness},
        {&reply->data_secrets, "data.secrets", local->meta.data_secrets,
         !is_witness && dfs_file_exists(local->meta.data_secrets)},
        {&reply->auth_config, "auth.json", nullptr, !is_witness},
        {&reply->meta_config, "meta.json", nullptr, !is_witness},
    };

    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++) {
        if (!files[i].is_sent)
            continue;
        const struct control_path same = control_path(local->directory, files[i].name);
        json_t *text = control_read_text(files[i].path != nullptr ? files[i].path : same.text);

        if (json_array_append_new(texts, text) != 0)
            return REQUEST_REFUSE(request, DFS_REFUSED, "%s cannot read its %s", local->name, files[i].name);
        *files[i].field = json_string_value(text);
    }
    return DFS_OK;
}

static enum dfs_status admit(struct request *request, const struct control_join_request *ask,
                             const struct control_tokens *tokens, struct control_token_entry *entry)
{
    struct control_join_reply reply = {.name = entry->key, .cluster = request->local->meta.cluster};
    json_auto_t *texts = json_array();
    DFS_OWNED char *certificate = nullptr;
    char sender[CONTROL_HASH_TEXT_BYTES];
    struct control_host host = {};
    enum dfs_status status = claim_token(
        request, entry, control_hash(request->peer->fingerprint, DFS_FINGERPRINT_BYTES, sender), ask->witness);

    if (status == DFS_OK)
        status = describe_host(request, entry->key, ask, &host);
    if (status == DFS_OK)
        status = request_refresh(request);
    if (status == DFS_OK)
        status = request_check_newcomer(request, entry->key, ask->etcd);
    if (status == DFS_OK)
        status = add_first_host(request, ask->reached);
    if (status == DFS_OK)
        status = add_host(request, &host);
    if (status == DFS_OK)
        status = add_files(request, ask->witness, &reply, texts);
    if (status == DFS_OK)
        status = certificates_sign(request->local, &host, ask->public_key, &certificate, &request->why);
    /* The secrets leave only after the token is spent and the host is in the journal. */
    if (status == DFS_OK)
        status = write_tokens(request, tokens);
    if (status == DFS_OK)
        status = control_store_hosts(request->local, &request->hosts, &request->why);
    if (status != DFS_OK)
        return status;
    dfs_log(DFS_LOG_INFO, "audit", "control token %s used by %s from %s, %s", entry->value.id, entry->key,
            request->from, ask->witness ? "a witness" : "which receives the cluster's secrets");
    reply.list = request->hosts;
    reply.certificate = certificate;
    return REQUEST_REPLY(request, join, &reply);
}

enum dfs_status request_on_join(struct request *request, const struct control_join_request *ask)
{
    CONTROL_SCOPED(tokens) tokens = control_load_tokens(request->local->directory, CONTROL_TOKENS_FILE);
    enum dfs_status status = REQUEST_REFUSE(
        request, DFS_DENIED, "this token is unknown here; join through the host that created it, or " NEW_TOKEN "NAME");

    for (size_t i = 0; i < tokens.by_name.count; i++) {
        if (control_token_matches(&tokens.by_name.at[i].value, request->message->user, request->message->secret)) {
            status = admit(request, ask, &tokens, &tokens.by_name.at[i]);
            break;
        }
    }
    if (status == DFS_DENIED)
        dfs_log(DFS_LOG_WARNING, "audit", "join from %s refused: %s", request->from, request->why.text);
    return status;
}
