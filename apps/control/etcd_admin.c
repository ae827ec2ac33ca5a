#include "apps/control/etcd_admin.h"

#include "core/base/assert.h"
#include "core/base/cursor.h"
#include "core/base/mem.h"
#include "net_real/etcd/verbs.h"
#include "net_real/real.h"
#include "apps/common/control/moves.h"

#include <admin.pb-c.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define OBSERVE_NS (2 * DFS_SECONDS)
/* A longer defragmentation continues. Its member does not respond meanwhile, which delays the next one. */
#define CHANGE_NS (10 * DFS_SECONDS)
#define POLL_MS 100

#define CATCH_UP_TRIES 10
#define CATCH_UP_PAUSE_US 200000

struct url {
    char text[DFS_ADDRESS_TEXT_BYTES + 8];
};

struct rpc {
    const char *method;
    const ProtobufCMessage *request;
    const ProtobufCMessageDescriptor *reply_type; /* NULL: a change, whose reply is ignored */
    void *reply;
};

static struct url url_of(const struct control_host *host, enum control_port port)
{
    const struct dfs_addr addr = control_address(host, port);
    char text[DFS_ADDRESS_TEXT_BYTES];
    struct url url;

    dfs_address_print(&addr, text);
    (void)snprintf(url.text, sizeof url.text, "https://%s", text);
    return url;
}

static CURLcode await(CURLM *multi, dfs_duration_ns timeout_ns)
{
    const dfs_time_ns until = dfs_time_add(dfs_real_mono(), timeout_ns);
    int count;

    while (curl_multi_perform(multi, &count) == CURLM_OK && dfs_real_mono() < until) {
        const CURLMsg *message = curl_multi_info_read(multi, &count);

        if (message != NULL)
            return message->data.result;
        (void)curl_multi_poll(multi, NULL, 0, POLL_MS, NULL);
    }
    return CURLE_OPERATION_TIMEDOUT;
}

static enum dfs_status exchange(const struct dfs_etcd_identity *identity, const char *url, struct rpc *rpc,
                                struct dfs_why *ret_why)
{
    const size_t bytes = protobuf_c_message_get_packed_size(rpc->request);
    const struct dfs_etcd_message message = {.method = rpc->method,
                                             .bytes = dfs_alloc_zero(DFS_ETCD_HEAD_BYTES + bytes),
                                             .count = DFS_ETCD_HEAD_BYTES + bytes};
    CURLM *multi = curl_multi_init();
    struct dfs_etcd_outcome outcome;
    struct dfs_etcd_call call;

    dfs_store_be32(message.bytes + 1, (uint32_t)bytes);
    (void)protobuf_c_message_pack(rpc->request, message.bytes + DFS_ETCD_HEAD_BYTES);
    dfs_etcd_call_init(&call);
    dfs_etcd_call_begin(&call, multi, url, identity, &message);
    dfs_etcd_call_end(&call, multi, await(multi, rpc->reply_type != NULL ? OBSERVE_NS : CHANGE_NS), identity, &outcome);
    if (outcome.status != DFS_OK)
        dfs_why_set(ret_why, "%s", outcome.words);
    else if (rpc->reply_type != NULL)
        rpc->reply = protobuf_c_message_unpack(rpc->reply_type, NULL, outcome.count, outcome.bytes);
    dfs_etcd_call_close(&call);
    (void)curl_multi_cleanup(multi);
    dfs_free(message.bytes);
    return outcome.status;
}

static enum dfs_status call_member(const struct control_local *local, const struct control_host *host, struct rpc *rpc,
                                   struct dfs_why *ret_why)
{
    const struct control_path ca = control_path(local->directory, CONTROL_ETCD_CA);
    const struct control_path certificate = control_path(local->directory, CONTROL_ETCD_CERTIFICATE);
    const struct control_path key = control_path(local->directory, CONTROL_ETCD_KEY);
    char words[DFS_WORDS_BYTES_MAX];
    struct dfs_etcd_identity identity;
    enum dfs_status status =
        dfs_etcd_identity_read(&(struct dfs_tls_pem){.path = ca.text}, &(struct dfs_tls_pem){.path = certificate.text},
                               &(struct dfs_tls_pem){.path = key.text}, &identity, words);

    if (status != DFS_OK) {
        dfs_why_set(ret_why, "%s", words);
        return status;
    }
    status = exchange(&identity, url_of(host, CONTROL_PORT_ETCD).text, rpc, ret_why);
    dfs_etcd_identity_close(&identity);
    return status;
}

/* NULL: no valid reply. */
static void *query(const struct control_local *local, const struct control_host *host, const char *method,
                   const ProtobufCMessageDescriptor *reply_type, struct dfs_why *ret_why)
{
    const Admin__Target empty = ADMIN__TARGET__INIT;
    struct rpc rpc = {.method = method, .request = &empty.base, .reply_type = reply_type};

    return call_member(local, host, &rpc, ret_why) == DFS_OK ? rpc.reply : NULL;
}

static bool has_space_alarm(const Admin__Status *status)
{
    for (size_t i = 0; i < status->n_errors; i++)
        if (strstr(status->errors[i], "NOSPACE") != NULL)
            return true;
    return false;
}

static void observe_status(const struct control_local *local, const struct control_host *host,
                           struct control_member *member, struct dfs_why *ret_why)
{
    Admin__Status *status = query(local, host, "etcdserverpb.Maintenance/Status", &admin__status__descriptor, ret_why);

    if (status == NULL)
        return;
    if (status->header != NULL && (host->member == 0 || host->member == status->header->member_id))
        *member = (struct control_member){.is_healthy = status->leader != 0,
                                          .is_leader = status->leader == status->header->member_id,
                                          .is_full = has_space_alarm(status),
                                          .applied = status->raft_applied_index,
                                          .release = control_release_of(status->version),
                                          .size_bytes = status->db_size,
                                          .used_bytes = status->db_size_in_use};
    admin__status__free_unpacked(status, NULL);
}

static int host_at_url(const struct control_hosts *hosts, const char *url)
{
    for (int i = 0; i < hosts->count; i++)
        if (strcmp(url, url_of(&hosts->at[i], CONTROL_PORT_PEER).text) == 0)
            return i;
    return -1;
}

static bool had_url(const struct control_host *host, const char *url)
{
    struct control_host before = *host;

    for (int i = 0; i < host->former_count; i++) {
        control_host_move(&before, &host->former[i]);
        if (strcmp(url, url_of(&before, CONTROL_PORT_PEER).text) == 0)
            return true;
    }
    return false;
}

/* Only a member that is not recorded yet is recognized by its URL. */
static int host_of(const struct control_hosts *hosts, const Admin__Member *member, const char *url)
{
    for (int i = 0; i < hosts->count; i++)
        if (hosts->at[i].member == member->id)
            return i;
    for (int i = 0; i < hosts->count; i++)
        if (hosts->at[i].member == 0 && had_url(&hosts->at[i], url))
            return i;
    return host_at_url(hosts, url);
}

static void note_member(const struct control_hosts *hosts, const Admin__Member *member, struct control_members *members)
{
    const char *url = member->n_peer_urls > 0 ? member->peer_urls[0] : "";
    const int at = host_of(hosts, member, url);
    const int addressed = host_at_url(hosts, url);

    if (at < 0) {
        if (member->is_learner)
            members->stray_learner = member->id;
        return;
    }
    members->at[at].id = member->id;
    members->at[at].is_learner = member->is_learner != 0;
    members->at[at].has_old_url = addressed != at;
    members->at[at].blocks_other = addressed != at && addressed >= 0;
}

static int leader_of(const struct control_members *members)
{
    for (int i = 0; i < DFS_METADATA_MAX; i++)
        if (members->at[i].is_leader)
            return i;
    return -1;
}

void etcd_admin_observe(const struct control_local *local, const struct control_hosts *hosts,
                        struct control_members *ret_members, struct dfs_why *ret_why)
{
    *ret_members = (struct control_members){0};
    /* A host that should run no member may still run one of a discarded generation. */
    for (int i = 0; i < hosts->count; i++)
        if (control_etcd_mode(hosts, i, false) != CONTROL_ETCD_OFF)
            observe_status(local, &hosts->at[i], &ret_members->at[i], ret_why);
    const int leader = leader_of(ret_members);

    if (leader < 0)
        return;
    Admin__MemberList *list =
        query(local, &hosts->at[leader], "etcdserverpb.Cluster/MemberList", &admin__member_list__descriptor, ret_why);

    if (list == NULL)
        return;
    for (size_t i = 0; i < list->n_members; i++)
        note_member(hosts, list->members[i], ret_members);
    ret_members->is_known = true;
    admin__member_list__free_unpacked(list, NULL);
}

bool etcd_admin_keeps_up(const struct control_local *local, const struct control_host *host,
                         const struct control_members *members)
{
    const int leader = leader_of(members);

    for (int tries = 0; leader >= 0 && tries < CATCH_UP_TRIES; tries++) {
        struct control_member member = {0};

        observe_status(local, host, &member, NULL);
        if (!member.is_healthy || member.applied >= members->at[leader].applied)
            return member.is_healthy;
        (void)usleep(CATCH_UP_PAUSE_US);
    }
    return leader < 0;
}

bool etcd_admin_is_full(const struct control_local *local, const struct control_host *host)
{
    struct control_member member = {0};

    observe_status(local, host, &member, NULL);
    return member.is_full;
}

/* Each member that ran out of space has its own alarm, which remains even if the member is removed. */
static enum dfs_status clear_alarms(const struct control_local *local, const struct control_host *host,
                                    struct dfs_why *ret_why)
{
    Admin__AlarmRequest request = ADMIN__ALARM_REQUEST__INIT;
    struct rpc rpc = {.method = "etcdserverpb.Maintenance/Alarm",
                      .request = &request.base,
                      .reply_type = &admin__alarm_list__descriptor};

    request.alarm = ADMIN__ALARM_REQUEST__TYPE__NOSPACE;
    enum dfs_status status = call_member(local, host, &rpc, ret_why);
    Admin__AlarmList *list = rpc.reply;

    if (list == NULL)
        return status != DFS_OK ? status : DFS_UNAVAILABLE;
    rpc.reply_type = NULL;
    request.action = ADMIN__ALARM_REQUEST__ACTION__DEACTIVATE;
    for (size_t i = 0; i < list->n_alarms && status == DFS_OK; i++) {
        request.member_id = list->alarms[i]->member_id;
        status = call_member(local, host, &rpc, ret_why);
    }
    admin__alarm_list__free_unpacked(list, NULL);
    return status;
}

enum dfs_status etcd_admin_change(const struct control_local *local, const struct control_hosts *hosts,
                                  const struct control_members *members, struct control_step step,
                                  struct dfs_why *ret_why)
{
    static const char *const methods[] = {
        [CONTROL_PARK_MEMBER] = "etcdserverpb.Cluster/MemberUpdate",
        [CONTROL_UPDATE_MEMBER] = "etcdserverpb.Cluster/MemberUpdate",
        [CONTROL_LEAD_ETCD] = "etcdserverpb.Maintenance/MoveLeader",
        [CONTROL_REMOVE_MEMBER] = "etcdserverpb.Cluster/MemberRemove",
        [CONTROL_REMOVE_STRAY] = "etcdserverpb.Cluster/MemberRemove",
        [CONTROL_ADD_LEARNER] = "etcdserverpb.Cluster/MemberAdd",
        [CONTROL_PROMOTE_LEARNER] = "etcdserverpb.Cluster/MemberPromote",
        [CONTROL_DEFRAGMENT] = "etcdserverpb.Maintenance/Defragment",
    };

    if (step.action == CONTROL_CLEAR_ALARM)
        return clear_alarms(local, &hosts->at[step.host], ret_why);
    const int callee = step.action == CONTROL_DEFRAGMENT ? step.host : leader_of(members);
    struct url peer = url_of(&hosts->at[step.host], CONTROL_PORT_PEER);
    char *urls[] = {peer.text};
    Admin__MemberAdd add = ADMIN__MEMBER_ADD__INIT;
    Admin__MemberUpdate update = ADMIN__MEMBER_UPDATE__INIT;
    Admin__Target target = ADMIN__TARGET__INIT;
    struct rpc rpc = {.method = methods[step.action], .request = &target.base};

    DFS_ASSERT(rpc.method != NULL && callee >= 0);
    /* Two members work together as long as either can connect to the other. */
    if (step.action == CONTROL_PARK_MEMBER)
        (void)snprintf(peer.text, sizeof peer.text, "https://member-%d.invalid:1", step.host);
    if (step.action == CONTROL_PARK_MEMBER || step.action == CONTROL_UPDATE_MEMBER) {
        update.id = members->at[step.host].id;
        update.n_peer_urls = 1;
        update.peer_urls = urls;
        rpc.request = &update.base;
    } else if (step.action == CONTROL_ADD_LEARNER) {
        add.n_peer_urls = 1;
        add.peer_urls = urls;
        add.is_learner = true;
        rpc.request = &add.base;
    } else if (step.action != CONTROL_DEFRAGMENT) {
        target.id = step.action == CONTROL_REMOVE_STRAY ? members->stray_learner : members->at[step.host].id;
    }
    return call_member(local, &hosts->at[callee], &rpc, ret_why);
}

void etcd_admin_run_verb(const char *socket, struct dfs_etcd_journal *journal, struct dfs_etcd_verb *verb)
{
    CURLM *multi = curl_multi_init();
    struct dfs_etcd_outcome outcome;
    struct dfs_etcd_call call;

    dfs_etcd_call_init(&call);
    (void)curl_easy_setopt(call.easy, CURLOPT_UNIX_SOCKET_PATH, socket);
    do {
        const struct dfs_etcd_message message = dfs_etcd_verb_ask(verb, journal);

        dfs_etcd_call_begin(&call, multi, "http://localhost", NULL, &message);
        dfs_etcd_call_end(&call, multi, await(multi, CHANGE_NS), NULL, &outcome);
        dfs_free(message.bytes);
    } while (!dfs_etcd_verb_take(verb, journal, &outcome));
    dfs_etcd_call_close(&call);
    (void)curl_multi_cleanup(multi);
}
