#include "core/meta/admin/machines.h"

#include "core/base/mem.h"
#include "core/meta/access/hello.h"
#include "core/meta/admin/handover.h"
#include "core/meta/admin/redundancy.h"
#include "core/meta/copies/ack.h"
#include "core/meta/failover/servers.h"
#include "core/meta/journal/lead.h"
#include "core/meta/persist/hosts.h"
#include "core/meta/state/blockmap.h"

#include <stdio.h>
#include <string.h>

/* The host of "HOST:PORT", "[HOST]:PORT" or a URL. */
static struct dfs_text host_part(const char *endpoint)
{
    const char *scheme = strstr(endpoint, "://");
    const char *host = scheme != NULL ? scheme + strlen("://") : endpoint;
    const bool has_brackets = host[0] == '[';

    return (struct dfs_text){host + has_brackets, (uint32_t)strcspn(host + has_brackets, has_brackets ? "]" : ":")};
}

/* The address has a meaning only on the host that uses it. */
static bool is_local(const struct dfs_addr *addr)
{
    static const uint8_t zeros[15];
    const uint8_t *ip = addr->ip;

    if (memcmp(ip, zeros, 10) == 0 && ip[10] == 0xff && ip[11] == 0xff)
        return ip[12] == 127 || ip[12] == 0;
    return memcmp(ip, zeros, sizeof zeros) == 0 && ip[15] <= 1;
}

static uint16_t add(struct meta_machines *machines, struct dfs_text name, const struct dfs_addr *addr)
{
    struct meta_machine *machine = &machines->at[machines->count];
    char text[DFS_HOST_TEXT_BYTES];

    if (name.count == 0)
        name = host_part(dfs_addr_text(addr, text));
    *machine = (struct meta_machine){.addr = *addr, .first = META_NODE_NONE};
    (void)snprintf(machine->name, sizeof machine->name, "%.*s", (int)name.count, name.at);
    return (uint16_t)machines->count++;
}

static bool has_name(const struct dfs_meta *meta, const struct meta_machines *machines, uint16_t number,
                     struct dfs_text name)
{
    const struct meta_machine *machine = &machines->at[number];
    bool has = dfs_text_equal(name, dfs_text_of(machine->name));

    for (uint32_t i = 0; i < machines->controls_count && !has; i++)
        has = machines->controls[i].machine == number && dfs_text_equal(name, dfs_text_of(machines->controls[i].name));
    for (uint16_t at = machine->first; at != META_NODE_NONE && !has; at = machines->next[at])
        has = dfs_text_equal(name, dfs_text_of(meta_node_at(meta, at)->name));
    return has && name.count > 0;
}

static bool has_same_ip(const struct dfs_addr *a, const void *b)
{
    return memcmp(a->ip, ((const struct dfs_addr *)b)->ip, sizeof a->ip) == 0;
}

static bool is_written_as(const struct dfs_addr *addr, const void *name)
{
    char text[DFS_HOST_TEXT_BYTES];

    return dfs_text_equal(*(const struct dfs_text *)name, host_part(dfs_addr_text(addr, text)));
}

/* Whether the address of any server on the host passes the test. */
static bool has_address(const struct dfs_meta *meta, const struct meta_machines *machines, uint16_t number,
                        bool (*test)(const struct dfs_addr *addr, const void *wanted), const void *wanted)
{
    bool has = test(&machines->at[number].addr, wanted);

    for (uint16_t at = machines->at[number].first; at != META_NODE_NONE && !has; at = machines->next[at])
        has = test(&meta_node_at(meta, at)->addr, wanted);
    return has;
}

bool meta_machine_is_called(const struct dfs_meta *meta, const struct meta_machines *machines, uint16_t machine,
                            struct dfs_text name)
{
    return has_name(meta, machines, machine, name) || has_address(meta, machines, machine, is_written_as, &name);
}

/* Data servers ----------------------------------------------------------------------------------------------------- */

const char *meta_machine_name_of(const struct meta_machines *machines, const struct meta_node *node)
{
    const uint16_t number = machines->of_node[node->index];

    return number == META_MACHINE_NONE ? "" : machines->at[number].name;
}

/* By default, the data server of a host's first disk is called HOST, and the others HOST-DISK. */
static bool is_stem_of(const char *name, const char *other)
{
    return name[0] != '\0' && strncmp(name, other, strlen(name)) == 0 && other[strlen(name)] == '-';
}

static uint16_t add_node(struct meta_machines *machines, const struct meta_node *node, uint16_t number)
{
    if (number == META_MACHINE_NONE)
        number = add(machines, dfs_text_of(node->host[0] != '\0' ? node->host : node->name), &node->addr);
    struct meta_machine *machine = &machines->at[number];

    if (node->host[0] == '\0' && is_stem_of(node->name, machine->name)) /* they may have joined in any order */
        memcpy(machine->name, node->name, sizeof machine->name);
    machines->of_node[node->index] = number;
    machines->next[node->index] = machine->first;
    machine->first = node->index;
    machine->is_running |= node->state != DFS_NODE_EVICTED && node->state != DFS_NODE_MAINTENANCE;
    machine->is_running |= node->udp_blocked && node->control.peer != NULL;
    return number;
}

static uint16_t find_neighbor(const struct dfs_meta *meta, const struct meta_machines *machines,
                              const struct meta_node *node)
{
    for (uint32_t i = 0; i < machines->count; i++) {
        if (meta_nodes_share_host(node, meta_node_at(meta, machines->at[i].first)))
            return (uint16_t)i;
    }
    return META_MACHINE_NONE;
}

/* The ring knows the hosts of the servers that have joined this leader, which saves a search for each. */
static void add_nodes(struct meta_machines *machines, const struct dfs_meta *meta)
{
    const struct meta_nodes *nodes = meta->nodes;
    uint16_t by_domain[DFS_NODES_MAX];

    memset(by_domain, 0xff, sizeof by_domain);
    for (uint32_t i = 0; i < nodes->count; i++) {
        machines->of_node[i] = META_MACHINE_NONE;
        if (nodes->by_index[i]->forgotten || !nodes->by_index[i]->is_located)
            continue;
        uint16_t *known = &by_domain[dfs_keyring_domain(&nodes->ring, (uint16_t)i).host];

        *known = add_node(machines, nodes->by_index[i], *known);
    }
    for (uint32_t i = 0; i < nodes->count; i++) {
        if (!nodes->by_index[i]->forgotten && !nodes->by_index[i]->is_located)
            (void)add_node(machines, nodes->by_index[i], find_neighbor(meta, machines, nodes->by_index[i]));
    }
}

/* The control plane ------------------------------------------------------------------------------------------------ */

/* The only host with this name or, if `addr` is given, with that IP address. */
static uint16_t find(const struct dfs_meta *meta, const struct meta_machines *machines, struct dfs_text name,
                     const struct dfs_addr *addr)
{
    uint16_t found = META_MACHINE_NONE;
    uint32_t count = 0;

    for (uint32_t i = 0; i < machines->count; i++) {
        if (addr != NULL ? has_address(meta, machines, (uint16_t)i, has_same_ip, addr)
                         : has_name(meta, machines, (uint16_t)i, name)) {
            found = (uint16_t)i;
            count++;
        }
    }
    return count == 1 ? found : META_MACHINE_NONE;
}

/* The first named control host on the machine; if `addr` is given, the first with that IP address. NULL: none. */
static const struct meta_control_host *find_control(const struct meta_machines *machines, uint16_t number,
                                                    const struct dfs_addr *addr)
{
    for (const struct meta_control_host *at = machines->controls; at < machines->controls + machines->controls_count;
         at++) {
        if (at->machine == number && at->name[0] != '\0' && (addr == NULL || has_same_ip(&at->addr, addr)))
            return at;
    }
    return NULL;
}

/* On one loopback address, as in a trial, control hosts with different names stand for separate hosts. */
static uint16_t locate_named(struct meta_machines *machines, const struct dfs_meta *meta, struct dfs_text name,
                             const struct dfs_addr *addr)
{
    uint16_t number = find(meta, machines, name, NULL);

    if (number == META_MACHINE_NONE) {
        number = find(meta, machines, name, addr);
        if (number == META_MACHINE_NONE || (is_local(addr) && find_control(machines, number, addr) != NULL))
            number = add(machines, name, addr);
    }
    struct meta_machine *machine = &machines->at[number];
    const bool is_unnamed = machine->first != META_NODE_NONE && meta_node_at(meta, machine->first)->host[0] == '\0' &&
                            find_control(machines, number, NULL) == NULL;

    DFS_ASSERT(machines->controls_count < META_CONTROLS_MAX);
    struct meta_control_host *control = &machines->controls[machines->controls_count++];

    *control = (struct meta_control_host){.addr = *addr, .machine = number};
    (void)snprintf(control->name, sizeof control->name, "%.*s", (int)name.count, name.count > 0 ? name.at : "");
    if (is_unnamed && name.count > 0)
        memcpy(machine->name, control->name, sizeof machine->name);
    return number;
}

static void add_duty(struct meta_machines *machines, struct meta_duty duty)
{
    DFS_ASSERT(machines->duties_count < META_DUTIES_MAX);
    machines->duties[machines->duties_count++] = duty;
    if (duty.machine != META_MACHINE_NONE)
        machines->at[duty.machine].is_running |= duty.is_running;
}

/* Returns the leader's host. A single server that listens on all addresses is taken to be beside its auth server,
 * where dfs cluster init puts it. */
static uint16_t add_metadata(struct meta_machines *machines, const struct dfs_meta *meta, const uint16_t *of_host)
{
    const struct dfs_meta_config *config = &meta->config;
    const struct dfs_w_host *host = meta_hosts_find(&meta->hosts->record, &config->node);
    const uint16_t own = host != NULL ? of_host[host - meta->hosts->at]
                                      : locate_named(machines, meta, dfs_text_of(config->name),
                                                     is_local(&config->addr) ? &config->auth : &config->addr);

    add_duty(machines, (struct meta_duty){META_DUTY_METADATA, config->node, own, true, true});
    for (uint32_t i = 0; i < meta->servers->count; i++) {
        const struct meta_server *server = &meta->servers->at[i];

        if (dfs_id_equal(&server->id, &config->node))
            continue;
        host = meta_has_control_hosts(meta) ? meta_hosts_find(&meta->hosts->record, &server->id) : NULL;
        add_duty(machines,
                 (struct meta_duty){META_DUTY_METADATA, server->id,
                                    host != NULL
                                        ? of_host[host - meta->hosts->at]
                                        : locate_named(machines, meta, dfs_text_of(server->name), &server->told.addr),
                                    meta_server_is_heard(meta, server),
                                    meta_standby_is_fit(meta, server) && !meta_server_is_fetching(meta, server)});
    }
    return own;
}

/* If `endpoint` has a host name, `addr` only stands for that name. */
static uint16_t locate_auth(struct meta_machines *machines, const struct dfs_meta *meta, const uint16_t *of_host,
                            uint16_t own, const char *endpoint, const struct dfs_addr *addr)
{
    const struct dfs_text name = host_part(endpoint);
    const struct dfs_text label = {name.at, (uint32_t)strcspn(name.at, ".:")};

    for (uint32_t i = 0; meta_has_control_hosts(meta) && i < meta->hosts->record.hosts_count; i++) {
        if (dfs_addr_equal(&meta->hosts->at[i].auth, addr))
            return of_host[i];
    }
    if (is_local(addr) || dfs_text_equal(name, dfs_text_of("localhost")))
        return own;
    uint16_t number = find(meta, machines, name, addr);

    if (number == META_MACHINE_NONE)
        number = find(meta, machines, name, NULL);
    if (number == META_MACHINE_NONE)
        number = find(meta, machines, label, NULL);
    return number != META_MACHINE_NONE ? number : add(machines, name, addr);
}

static void add_auth(struct meta_machines *machines, const struct dfs_meta *meta, const uint16_t *of_host, uint16_t own)
{
    for (uint32_t i = 0; i <= meta->config.auth_others.count; i++) {
        const struct dfs_addr *addr = i == 0 ? &meta->config.auth : &meta->config.auth_others.at[i - 1].addr;
        const char *endpoint = i == 0 ? meta->config.auth_name : meta->config.auth_others.at[i - 1].name;
        const char *failure = i == 0 ? meta->hello->failed : meta->hello->probe.others[i - 1].failure;
        const bool is_running = failure[0] == '\0' && meta_hello_auth_away(meta) == NULL;

        add_duty(machines, (struct meta_duty){.kind = META_DUTY_AUTH,
                                              .machine = locate_auth(machines, meta, of_host, own, endpoint, addr),
                                              .is_running = is_running,
                                              .is_able = is_running && meta_auth_primary_defect(
                                                                           meta, &meta->hello->primary, addr) == NULL});
    }
}

static void add_etcd(struct meta_machines *machines, const struct dfs_meta *meta)
{
    for (uint32_t i = 0; i < meta->servers->engine_count; i++) {
        const struct meta_engine_member *member = &meta->servers->engine[i];
        const bool is_running = member->failure[0] == '\0';
        uint16_t number = find(meta, machines, dfs_text_of(member->name), NULL);

        for (uint32_t k = 0; k < machines->count && number == META_MACHINE_NONE; k++) {
            if (meta_machine_is_called(meta, machines, (uint16_t)k, host_part(member->name)))
                number = (uint16_t)k;
        }
        add_duty(machines, (struct meta_duty){META_DUTY_ETCD, {{0}}, number, is_running, is_running});
    }
}

void meta_machines_init(struct meta_machines *machines, const struct dfs_meta *meta)
{
    const size_t room = meta->nodes->count + (size_t)(META_MACHINES_MAX - DFS_NODES_MAX);
    uint16_t of_host[DFS_METADATA_MAX] = {0};

    *machines = (struct meta_machines){.at = dfs_alloc_zero_array(room, sizeof *machines->at),
                                       .of_node = dfs_alloc_zero_array(room, sizeof *machines->of_node),
                                       .next = dfs_alloc_zero_array(room, sizeof *machines->next)};
    machines->thin_uploads = meta_ack_thin_uploads(meta);
    add_nodes(machines, meta);
    for (uint32_t i = 0; meta_has_control_hosts(meta) && i < meta->hosts->record.hosts_count; i++) {
        const struct dfs_w_host *host = &meta->hosts->at[i];

        of_host[i] = locate_named(machines, meta, host->name, host->meta.port != 0 ? &host->meta : &host->etcd);
    }
    add_auth(machines, meta, of_host, add_metadata(machines, meta, of_host));
    if (!meta_lead_is_alone(meta->lead))
        add_etcd(machines, meta);
}

void meta_machines_close(struct meta_machines *machines)
{
    dfs_free(machines->at);
    dfs_free(machines->of_node);
    dfs_free(machines->next);
}
