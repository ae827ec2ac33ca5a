/* The operator who changes settings, replication, quotas, control hosts and the leader, one command at a time. */
#include "sim/nemesis/nemesis_internal.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "sim/scenario/scale.h"
#include "sim/world/settings.h"

#include <stdio.h>

#define ADDRESS 0x20003u
#define RETRY_NS (500 * DFS_MILLISECONDS)
/* Some refusals pass when the leader reads the next reports of the standbys. */
#define REFUSALS_MAX 10

enum quota_step { QUOTA_MAKE, QUOTA_SET, QUOTA_UNSET };

struct order {
    struct sim_injection *injection;
    uint32_t item; /* SET: the index of the setting. HAND_OVER: the number of the host. QUOTA: its step */
    bool may_move; /* HAND_OVER: another server led when the command was sent */
    uint32_t refusals;
};

struct sim_control {
    struct sim_run *run;
    struct sim_node node;
    struct order *orders;
    size_t count;
    size_t done;
    char after[DFS_PATH_BYTES_MAX + 1]; /* REPLICATION: the end of the last page */
    /* The reply to HOSTS. */
    bool has_hosts;
    uint64_t revision;
    struct dfs_id leader;
    struct dfs_addr primary;    /* port 0: there is no list yet */
    struct sim_host_set listed; /* at any time */
    struct dfs_w_host hosts[SIM_METADATA_MAX];
};

/* A command's number is its code. */
static void send_command(struct sim_control *control, uint32_t code, const void *argument, size_t bytes)
{
    (void)sim_host_command(control->node.host, code, code, argument, bytes);
}

static void send_setting(struct sim_control *control, const struct sim_changes *stored, uint32_t index)
{
    const enum dfs_setting setting = (enum dfs_setting)stored->at[index].setting;
    const struct dfs_conf_key *row = &dfs_settings_table.rows[setting];
    struct dfs_settings scaled = control->run->scenario->cluster.settings;
    int64_t min;
    int64_t max;

    dfs_key_put(row, &scaled, stored->at[index].value);
    sim_settings_scale(&scaled, control->run->scenario->cluster.scale);
    dfs_key_range(row, true, &min, &max);
    if (dfs_key_get(row, &scaled) < min)
        dfs_key_put(row, &scaled, min);
    const struct dfs_m_set_setting set = {.name = dfs_text_of(row->name),
                                          .is_set = !stored->at[index].is_unset,
                                          .value = (uint64_t)dfs_key_get(row, &scaled)};

    control->run->ledger.forgets |= scaled.durability == DFS_SETTING_DURABILITY_ASYNC;
    sim_setting_requested(control->run->cluster, setting, set.is_set, (int64_t)set.value);
    send_command(control, DFS_CLIENT_SET_SETTING, &set, sizeof set);
}

static void send_label(struct sim_control *control, enum dfs_label label)
{
    const struct dfs_m_storage set = {
        .action = DFS_STORAGE_SET, .path = dfs_text_of(""), .label = (uint8_t)label, .is_confirmed = 1};

    send_command(control, DFS_CLIENT_STORAGE, &set, sizeof set);
}

static void send_replication(struct sim_control *control, uint32_t replicas)
{
    struct sim_cluster *cluster = control->run->cluster;
    const struct dfs_m_replication set = {.path = dfs_text_of(""),
                                          .after = dfs_text_of(control->after),
                                          .is_recursive = 1,
                                          .action = DFS_REPLICATION_SET,
                                          .replicas = (uint8_t)replicas};

    if (control->after[0] == '\0')
        cluster->replicated.began_at = sim_run_time(control->run);
    if (cluster->replicated.least == 0 || replicas < cluster->replicated.least)
        cluster->replicated.least = replicas;
    if (replicas > cluster->replicated.most)
        cluster->replicated.most = replicas;
    cluster->replicated.last = 0;
    send_command(control, DFS_CLIENT_REPLICATION, &set, sizeof set);
}

/* true: another page follows. */
static bool take_replication(struct sim_control *control, const struct dfs_m_replication_page *page)
{
    (void)snprintf(control->after, sizeof control->after, "%.*s", (int)page->last.count,
                   page->last.count > 0 ? page->last.at : "");
    if (page->last.count == 0)
        control->run->cluster->replicated.last = (uint32_t)control->orders[control->done].injection->fault->replicas;
    return page->last.count > 0;
}

static void send_quota(struct sim_control *control, const struct sim_quota *quota, enum quota_step step)
{
    const bool is_account = quota->account[0] != '\0';
    const struct dfs_text name = dfs_text_of(is_account ? quota->account : quota->directory);
    const struct dfs_m_make make = {.path = name, .kind = DFS_KIND_FOLDER};
    const struct dfs_m_set_quota set = {
        .path = name,
        .is_account = is_account,
        .sets_files = 1,
        .files_max = step == QUOTA_SET && quota->files_seen ? (uint64_t)quota->files : DFS_UNLIMITED,
        .sets_trash = quota->trash_seen,
        .trash_max = step == QUOTA_SET && quota->trash_seen ? (uint64_t)quota->trash_bytes : DFS_UNLIMITED,
        .sets_bytes = 1,
        .bytes_max = step == QUOTA_SET && quota->bytes_seen ? (uint64_t)quota->bytes : DFS_UNLIMITED};

    if (step == QUOTA_MAKE)
        send_command(control, DFS_CLIENT_MAKE, &make, sizeof make);
    else
        send_command(control, DFS_CLIENT_SET_QUOTA, &set, sizeof set);
}

static bool is_quota_step(const struct order *order, enum quota_step step)
{
    return order->injection->fault->kind == SIM_FAULT_QUOTA && order->item == step;
}

static void send_hand_over(struct sim_control *control, struct dfs_id node)
{
    send_command(control, DFS_CLIENT_HAND_OVER, &(struct dfs_m_hand_over){node}, sizeof(struct dfs_m_hand_over));
}

static struct sim_host_set hosts_of(const struct sim_control *control, const struct order *order)
{
    struct sim_host_set hosts = {{0}};

    sim_host_refs_expand(&order->injection->fault->hosts, sim_scenario_hosts(control->run->scenario), &hosts);
    return hosts;
}

static void note_revoked(struct sim_control *control, const struct order *order, bool is_acknowledged)
{
    const struct sim_host_set wanted = hosts_of(control, order);

    for (uint32_t i = 0; i < sim_cluster_metas(control->run->cluster); i++) {
        struct sim_node *node = sim_cluster_meta_node(control->run->cluster, i);
        const uint32_t number = sim_host_index(node->host);

        if (sim_host_set_has(&control->listed, number) && !sim_host_set_has(&wanted, number)) {
            node->may_be_revoked = true;
            node->is_revoked |= is_acknowledged;
            sim_injection_touch(order->injection, number);
        }
    }
}

/* There are at most two simulated auth servers, so control hosts share them, and they are never revoked. */
static void send_hosts(struct sim_control *control, const struct order *order)
{
    struct sim_cluster *cluster = control->run->cluster;
    const struct sim_host_set wanted = hosts_of(control, order);
    const bool hands_over = sim_scenario_hands_auth_over(control->run->scenario);
    const struct sim_node *first = hands_over ? &cluster->auth : cluster->auth_primary;
    const struct sim_node *secondary = cluster->options.has_auth2 ? &cluster->auth2 : &cluster->auth;
    const uint32_t primary = hands_over && dfs_addr_equal(&control->primary, sim_host_addr(secondary->host));
    struct dfs_m_set_hosts set = {
        .revision = control->revision, .flags = hands_over ? DFS_HOSTS_MOVED : 0, .hosts = control->hosts};
    bool has_leader = false;

    for (uint32_t i = 0; i < sim_cluster_metas(cluster); i++) {
        const struct sim_node *node = sim_cluster_meta_node(cluster, i);
        const bool is_first = set.hosts_count == 0;

        if (!sim_host_set_has(&wanted, sim_host_index(node->host)))
            continue;
        has_leader |= dfs_id_equal(&node->id, &control->leader);
        control->hosts[set.hosts_count++] =
            (struct dfs_w_host){.name = dfs_text_of(sim_host_name(node->host)),
                                .meta_node = node->id,
                                .meta = *sim_host_addr(node->host),
                                .auth = *sim_host_addr((is_first ? first : secondary)->host)};
    }
    DFS_ASSERT(set.hosts_count > 0);
    control->hosts[primary < set.hosts_count ? primary : 0].flags = DFS_HOST_PRIMARY;
    if (!has_leader) {
        send_hand_over(control, control->hosts[order->refusals % set.hosts_count].meta_node);
        return;
    }
    cluster->has_control_hosts = true;
    note_revoked(control, order, false);
    send_command(control, DFS_CLIENT_SET_HOSTS, &set, sizeof set);
}

static void send_next(void *arg, struct sim_world *world)
{
    struct sim_control *control = arg;

    (void)world;
    /* After the workload, the operator only removes the quotas that have ended. */
    while (control->run->over && control->done < control->count &&
           !is_quota_step(&control->orders[control->done], QUOTA_UNSET))
        control->done++;
    if (control->done == control->count)
        return;
    struct order *order = &control->orders[control->done];
    const struct sim_fault *fault = order->injection->fault;

    if (fault->kind == SIM_FAULT_HAND_OVER &&
        sim_run_host(control->run, order->item) != sim_cluster_meta_host(control->run->cluster))
        order->may_move = true;
    if (fault->kind == SIM_FAULT_QUOTA)
        send_quota(control, &fault->quota, (enum quota_step)order->item);
    else if (fault->kind == SIM_FAULT_SET)
        send_setting(control, &fault->stored, order->item);
    else if (fault->kind == SIM_FAULT_REPLICATION)
        send_replication(control, (uint32_t)fault->replicas);
    else if (fault->kind == SIM_FAULT_STORAGE)
        send_label(control, (enum dfs_label)fault->label);
    else if (fault->kind == SIM_FAULT_HAND_OVER)
        send_hand_over(control, sim_host_peer(sim_run_host(control->run, order->item))->node);
    else if (control->has_hosts)
        send_hosts(control, order);
    else
        send_command(control, DFS_CLIENT_HOSTS, &(struct dfs_m_hosts){0}, sizeof(struct dfs_m_hosts));
}

static void take_hosts(struct sim_control *control, const struct dfs_m_hosts_done *done)
{
    control->revision = done->revision;
    control->leader = done->leader;
    for (uint32_t i = 0; i < done->hosts_count; i++) {
        sim_host_set_add(&control->listed,
                         sim_host_index(sim_world_host_at(control->run->world, &done->hosts[i].meta)));
        if ((done->hosts[i].flags & DFS_HOST_PRIMARY) != 0)
            control->primary = done->hosts[i].auth;
    }
}

static bool is_refusal(enum dfs_status status)
{
    return status == DFS_REFUSED || status == DFS_NOT_FOUND || status == DFS_BAD_REQUEST ||
           status == DFS_NOT_A_FOLDER || status == DFS_NOT_ENOUGH_NODES;
}

static void on_answer(void *arg, uint64_t code, const void *answer)
{
    const struct dfs_client_result *result = answer;
    struct sim_control *control = arg;
    struct sim_run *run = control->run;
    const bool is_ok = result->status == DFS_OK;

    if (code == DFS_CLIENT_SET_TOKEN)
        return;
    struct order *order = &control->orders[control->done];

    if (!is_ok)
        dfs_why_set(&order->injection->plan->error, "%s: %s", dfs_status_name(result->status), result->words);
    control->has_hosts = code == DFS_CLIENT_HOSTS && is_ok;
    if (control->has_hosts)
        take_hosts(control, result->message);
    else if (code == DFS_CLIENT_SET_SETTING)
        sim_setting_answered(run->cluster, result->status);
    else if (code == DFS_CLIENT_SET_HOSTS)
        note_revoked(control, order, is_ok);
    const bool has_more = code == DFS_CLIENT_REPLICATION && is_ok && take_replication(control, result->message);

    if (!is_ok)
        control->after[0] = '\0';
    if (is_quota_step(order, QUOTA_MAKE) && (is_ok || result->status == DFS_EXISTS)) {
        order->item = QUOTA_SET;
        sim_world_call(run->world, sim_world_now(run->world), send_next, control);
        return;
    }
    if (is_ok && !has_more &&
        (order->injection->fault->kind != SIM_FAULT_CONTROL_HOSTS || code == DFS_CLIENT_SET_HOSTS)) {
        const bool is_idle = order->injection->fault->kind == SIM_FAULT_HAND_OVER && !order->may_move;

        if (is_idle)
            dfs_why_set(&order->injection->plan->error, "that server was already the leader");
        else if (!is_quota_step(order, QUOTA_UNSET))
            sim_injection_effect(order->injection, sim_cluster_meta_host(run->cluster));
        control->done++;
    } else if (is_refusal(result->status)) {
        control->done += ++order->refusals == REFUSALS_MAX;
    }
    if (control->done < control->count)
        sim_world_call(run->world, sim_world_now(run->world) + (is_ok ? 0 : RETRY_NS), send_next, control);
}

static struct sim_control *control_new(struct sim_run *run)
{
    static const struct dfs_client_token credentials = {.token = "", .user = "admin", .secret = "password-admin"};
    static const struct sim_local_ops local = {.answer = on_answer};
    struct sim_control *control = dfs_alloc_zero(sizeof *control);
    struct sim_host_options options = sim_host_options_default();
    const struct dfs_addr addr = sim_cluster_addr(ADDRESS);

    options.peer.kind = DFS_PEER_CLIENT;
    sim_client_fingerprint(run->cluster, ADDRESS, options.peer.fingerprint);
    options.local = &local;
    options.local_arg = control;
    control->run = run;
    control->node = (struct sim_node){.cluster = run->cluster,
                                      .role = DFS_ROLE_NONE,
                                      .host = sim_host_add(run->world, "control", &addr, &options),
                                      .config.client = sim_cluster_operator_config(run->cluster)};
    sim_host_user_set(control->node.host, &control->node);
    sim_host_start(control->node.host, sim_cluster_machine_ops(DFS_ROLE_CLIENT), &control->node);
    send_command(control, DFS_CLIENT_SET_TOKEN, &credentials, sizeof credentials);
    return control;
}

static void enqueue(struct sim_injection *injection, uint32_t item)
{
    struct sim_nemesis *nemesis = injection->plan->nemesis;

    if (nemesis->control == NULL)
        nemesis->control = control_new(nemesis->run);
    struct sim_control *control = nemesis->control;

    if (control->done == control->count)
        sim_world_call(nemesis->run->world, sim_world_now(nemesis->run->world), send_next, control);
    control->orders = dfs_realloc_array(control->orders, control->count + 1, sizeof *control->orders);
    control->orders[control->count++] = (struct order){.injection = injection, .item = item};
}

void sim_injection_set(struct sim_injection *injection)
{
    for (uint32_t i = 0; i < injection->fault->stored.count; i++)
        enqueue(injection, i);
}

void sim_injection_command(struct sim_injection *injection)
{
    enqueue(injection, 0);
}

void sim_injection_quota(struct sim_injection *injection)
{
    enqueue(injection, injection->fault->quota.account[0] != '\0' ? QUOTA_SET : QUOTA_MAKE);
}

void sim_injection_quota_end(struct sim_injection *injection)
{
    enqueue(injection, QUOTA_UNSET);
}

void sim_injection_control_hosts(struct sim_injection *injection)
{
    enqueue(injection, 0);
}

void sim_injection_hand_over(struct sim_injection *injection, uint32_t number, struct sim_host *host)
{
    (void)host;
    enqueue(injection, number);
}

void sim_injection_add_secret(struct sim_injection *injection, uint32_t number, struct sim_host *host)
{
    (void)number;
    if (sim_cluster_add_secret(sim_host_user(host)))
        sim_injection_effect(injection, host);
}

bool sim_nemesis_is_commanding(const struct sim_nemesis *nemesis)
{
    return nemesis->control != NULL && nemesis->control->done < nemesis->control->count;
}

void sim_nemesis_control_free(struct sim_nemesis *nemesis)
{
    if (nemesis->control != NULL)
        dfs_free(nemesis->control->orders);
    dfs_free(nemesis->control);
}
