/*
 * Takes the status at its word. Violations belong to the checker `health`.
 *
 *   - After a quiet minute with a status that has no problem, any host, or all of them, can lose power and return.
 *   - No operation fails while hosts are down that the leader has called safe to stop.
 *
 * A host consists of the servers that share an IP address.
 */
#include "core/env/trouble.h"
#include "core/meta/server/server.h"
#include "net_sim/prf.h"
#include "sim/nemesis/lasting.h"
#include "sim/nemesis/loss.h"
#include "sim/nemesis/nemesis.h"
#include "sim/operator/activities.h"
#include "sim/world/exemptions.h"
#include "sim/world/figures.h"

#include <string.h>

#define QUIET_NS (60 * DFS_SECONDS)
#define NOTICE_NS (20 * DFS_SECONDS) /* for the leader to miss a host */
#define RETURN_NS (300 * DFS_SECONDS)
#define POLL_NS (500 * DFS_MILLISECONDS)
#define SAFE_POLLS 20
#define FILES_MAX 200
#define FILE_BYTES_MAX 6000
#define PATH "rebooted"

struct reboots {
    struct sim_console *console;
    struct sim_run *run;
    uint64_t draws;
    uint32_t hosts; /* of the scenario */
    struct sim_host_set stopped;
    struct dfs_id files[FILES_MAX]; /* that were within reach before the last stop */
    uint32_t files_count;
};

static uint32_t draw(struct reboots *self, uint64_t below)
{
    return (uint32_t)sim_below(sim_world_draw(self->run->world, "operator-reboots", self->draws++), below);
}

static bool has_failed(const struct reboots *self)
{
    return self->console->mismatch[0] != '\0';
}

/* NULL: it is a client, or is not running. */
static struct sim_node *server_at(const struct reboots *self, uint32_t number)
{
    struct sim_node *node = sim_host_user(sim_run_host(self->run, number));

    return node->role != DFS_ROLE_CLIENT && sim_host_is_up(node->host) && !sim_host_set_has(&self->stopped, number)
               ? node
               : NULL;
}

static bool share_host(const struct sim_node *a, const struct sim_node *b)
{
    return memcmp(sim_host_addr(a->host)->ip, sim_host_addr(b->host)->ip, sizeof sim_host_addr(a->host)->ip) == 0;
}

/* Valid until the next command. NULL: there is none. */
static const struct dfs_m_health_done *status(struct reboots *self)
{
    if (sim_console_call(self->console, DFS_CLIENT_HEALTH, NULL, 0) != DFS_OK)
        return NULL;
    return self->console->reply;
}

/* Operations ------------------------------------------------------------------------------------------------------- */

static void begin_put(struct reboots *self)
{
    struct dfs_client_put put = {.path = PATH, .durability = DFS_DURABILITY_SYNC, .rereadable = draw(self, 2) == 0};

    self->console->file = (struct sim_console_file){.key = draw(self, UINT32_MAX)};
    self->console->file.size_bytes = put.size_bytes = 1 + draw(self, FILE_BYTES_MAX);
    sim_console_send(self->console, DFS_CLIENT_PUT, &put, sizeof put);
}

static enum dfs_status get(struct reboots *self, struct dfs_id file)
{
    const struct dfs_client_get get = {
        .path = PATH, .file = file, .sink = self->console->commands + 1, .last = DFS_SIZE_UNKNOWN};

    return sim_console_call(self->console, DFS_CLIENT_GET, &get, sizeof get);
}

/* Also reads the file back. */
static void finish_put(struct reboots *self)
{
    struct sim_console *console = self->console;

    sim_console_await(console, &console->is_busy);
    if (!sim_console_status(console, "PUT", console->status, DFS_OK) ||
        !sim_console_status(console, "GET", get(self, (struct dfs_id){{0}}), DFS_OK))
        return;
    SIM_EQUAL(console, console->file.is_wrong, false);
    SIM_EQUAL(console, console->file.written_bytes, console->file.size_bytes);
}

static void note_files(struct reboots *self)
{
    const struct sim_version *version = NULL;

    self->files_count = 0;
    while (self->files_count < FILES_MAX && (version = sim_copies_version_next(self->run->copies, version)) != NULL) {
        if (sim_version_is_live(version) && sim_loss_of(self->run, version, 0) == SIM_LOSS_NONE)
            self->files[self->files_count++] = version->file;
    }
}

static bool has_damage(struct sim_run *run, const struct sim_version *version)
{
    for (uint32_t i = 0; i < version->blocks_count; i++) {
        if (version->blocks[i] != NULL && sim_copies_was_taken(run, version->blocks[i]))
            return true;
    }
    return false;
}

/* Reads those that the disks show to be at risk, and one other. */
static void check_files(struct reboots *self)
{
    const uint32_t sample = draw(self, self->files_count + 1);

    for (uint32_t i = 0; i < self->files_count && !has_failed(self); i++) {
        const struct sim_version *version = sim_copies_version_of(self->run->copies, &self->files[i]);

        if (version == NULL || !sim_version_is_live(version))
            continue;
        if (sim_loss_of(self->run, version, 0) == SIM_LOSS_NONE
                ? i == sample && version->blocks_count > 0 && !has_damage(self->run, version)
                : !SIM_EXEMPT(self->run, HEALTH_DAMAGE_UNREAD, has_damage(self->run, version)))
            (void)sim_console_status(self->console, "GET of an earlier file", get(self, self->files[i]), DFS_OK);
    }
}

static void check_operations(struct reboots *self)
{
    if (has_failed(self) || !sim_console_status(self->console, "LOGIN",
                                                sim_console_login(self->console, "admin", "password-admin"), DFS_OK))
        return;
    begin_put(self);
    finish_put(self);
    check_files(self);
}

/* Hosts ------------------------------------------------------------------------------------------------------------ */

/* Stops the host of this server; NULL: all hosts. */
static void stop(struct reboots *self, const struct sim_node *beside, bool is_clean)
{
    static const uint32_t codes[DFS_ROLE_COUNT] = {
        [DFS_ROLE_AUTH] = DFS_AUTH_STOP, [DFS_ROLE_META] = DFS_META_STOP, [DFS_ROLE_DATA] = DFS_DATA_LEAVE};
    const enum sim_streams streams = draw(self, 2) == 0 ? SIM_STREAMS_SILENT : SIM_STREAMS_RESET;

    for (uint32_t i = 0; i < self->hosts; i++) {
        struct sim_node *node = server_at(self, i);

        if (node == NULL || (beside != NULL && !share_host(node, beside)))
            continue;
        sim_host_set_add(&self->stopped, i);
        sim_nemesis_note_fault(self->run->nemesis, node->host, true);
        if (is_clean)
            (void)sim_cluster_stop(node->cluster, node->host, codes[node->role]);
        else
            sim_host_crash(node->host, SIM_UNSYNCED_SEEDED, streams);
    }
}

static void start_stopped(struct reboots *self)
{
    for (uint32_t i = 0; i < self->hosts; i++) {
        struct sim_host *host = sim_run_host(self->run, i);

        if (!sim_host_set_has(&self->stopped, i))
            continue;
        if (sim_host_is_up(host)) /* its clean stop has not finished */
            sim_host_crash(host, SIM_UNSYNCED_KEEP, SIM_STREAMS_RESET);
        sim_host_restart(host);
        sim_host_set_remove(&self->stopped, i);
        sim_nemesis_note_fault(self->run->nemesis, host, false);
    }
}

static bool has_inventory(const struct dfs_meta *leader, const struct sim_node *node)
{
    struct dfs_meta_node_view view;

    for (size_t i = 0; leader != NULL && dfs_meta_node_at(leader, i, &view); i++) {
        if (dfs_id_equal(&view.node, &node->id))
            return view.state != DFS_NODE_JOINING && view.state != DFS_NODE_EVICTED;
    }
    return false;
}

/* By the server's own state, because the leader may not have missed it yet. */
static bool works(const struct reboots *self, const struct sim_node *node)
{
    const void *machine = sim_host_machine(node->host);

    if (machine == NULL)
        return false;
    if (node->role == DFS_ROLE_META)
        return dfs_meta_is_ready(machine) || ((const struct dfs_meta *)machine)->phase == META_FOLLOWING;
    if (node->role == DFS_ROLE_AUTH)
        return dfs_auth_serves(machine);
    return dfs_data_is_joined(machine) && has_inventory(sim_cluster_meta(self->run->cluster), node);
}

static void note_working(const struct reboots *self, struct sim_host_set *ret_set)
{
    *ret_set = (struct sim_host_set){{0}};
    for (uint32_t i = 0; i < self->hosts; i++) {
        if (server_at(self, i) != NULL && works(self, server_at(self, i)))
            sim_host_set_add(ret_set, i);
    }
}

static void await_return(struct reboots *self, const struct sim_host_set *working)
{
    const dfs_time_ns end = sim_run_time(self->run) + RETURN_NS;

    for (uint32_t i = 0; i < self->hosts; i++) {
        const struct sim_node *node = sim_host_user(sim_run_host(self->run, i));

        while (sim_host_set_has(working, i) && !works(self, node) && !has_failed(self)) {
            if (sim_run_time(self->run) >= end)
                sim_console_mismatch(self->console, "%s has not returned", sim_host_name(node->host));
            sim_console_sleep(self->console, POLL_NS);
        }
    }
}

/* The rules -------------------------------------------------------------------------------------------------------- */

static void restart_while_well(struct reboots *self, const struct sim_host_set *working)
{
    const struct sim_node *node = draw(self, 2) == 0 ? NULL : server_at(self, draw(self, self->hosts));

    sim_console_subject(self->console, "the status was well, and then %s lost power",
                        node != NULL ? sim_host_name(node->host) : "all hosts");
    self->run->well_restarts++;
    note_files(self);
    stop(self, node, false);
    sim_console_sleep(self->console, draw(self, 5000) * DFS_MILLISECONDS);
    start_stopped(self);
    await_return(self, working);
    check_operations(self);
}

/* As dfs node safe-to-stop --host decides. */
static bool is_safe_by_request(struct reboots *self, struct dfs_text address)
{
    struct dfs_w_note name = {address};
    struct dfs_m_without ask = {.hosts = &name, .hosts_count = 1};

    do {
        if (sim_console_call(self->console, DFS_CLIENT_WITHOUT, &ask, sizeof ask) != DFS_OK)
            return false;
        const struct dfs_m_without_page *page = self->console->reply;

        if (page->stops != 0 || page->unreadable > 0 || page->objection.count > 0)
            return false;
        ask.next = page->next;
    } while (ask.next != 0);
    return true;
}

static bool is_safe(struct reboots *self, const struct sim_node *node, const struct dfs_m_health_done *health)
{
    char text[DFS_HOST_TEXT_BYTES];
    const char *ip = dfs_addr_text(sim_host_addr(node->host), text) + 1;
    const struct dfs_text address = {ip, (uint32_t)strcspn(ip, "]")};

    for (uint32_t i = 0; health != NULL && i < health->machines_count; i++) {
        if (dfs_text_equal(health->machines[i].name, address) ||
            sim_text_is(health->machines[i].name, sim_host_name(node->host)))
            return health->machines[i].is_stoppable != 0;
    }
    return health == NULL && is_safe_by_request(self, address);
}

/* Takes the first host that the status, or else safe-to-stop, offers. NULL: there is none. */
static const struct sim_node *find_safe(struct reboots *self, uint32_t polls)
{
    for (; polls > 0; polls--) {
        const struct dfs_m_health_done *health = status(self);
        const uint32_t first = draw(self, self->hosts);
        const bool asks = draw(self, 3) == 0;

        if (health == NULL)
            return NULL;
        for (uint32_t i = 0; i < self->hosts; i++) {
            const struct sim_node *node = server_at(self, (first + i) % self->hosts);

            if (node != NULL && is_safe(self, node, asks ? NULL : health))
                return node;
        }
        sim_console_sleep(self->console, POLL_NS);
    }
    return NULL;
}

static void stop_while_safe(struct reboots *self, const struct sim_node *node)
{
    const bool is_clean = draw(self, 2) == 0;

    sim_console_subject(self->console, "the host of %s was called safe to stop, and then %s", sim_host_name(node->host),
                        is_clean ? "was shut down" : "crashed");
    self->run->safe_stops++;
    note_files(self);
    begin_put(self);
    sim_console_sleep(self->console, draw(self, DFS_MILLISECONDS << draw(self, 6)));
    stop(self, node, is_clean);
    finish_put(self);
    check_operations(self);
}

/* A host often stays down while the next one is chosen, or has only just been started. */
static void reboot_in_turn(struct reboots *self, uint32_t count)
{
    for (uint32_t i = 0; i < count && !has_failed(self); i++) {
        const struct sim_node *node = NULL;

        if (i > 0 && draw(self, 2) == 0) {
            sim_console_sleep(self->console, NOTICE_NS);
            node = find_safe(self, 1);
        }
        if (node == NULL) {
            start_stopped(self);
            node = find_safe(self, SAFE_POLLS);
        }
        if (node == NULL)
            return;
        stop_while_safe(self, node);
    }
}

void sim_reboots_check(struct sim_console *console, uint32_t count)
{
    struct reboots self = {.console = console, .run = console->run};
    struct sim_host_set working;

    self.hosts = sim_hosts_count(sim_scenario_hosts(self.run->scenario));
    sim_console_sleep(console, QUIET_NS);
    const bool can_write =
        !sim_lasting_has_quota(self.run, "admin") && sim_console_login(console, "admin", "password-admin") == DFS_OK;
    const struct dfs_m_health_done *health = can_write ? status(&self) : NULL;

    if (health == NULL) {
        SIM_UNCHECKED(self.run, "operator", "no host was rebooted, because of a lasting fault");
        return;
    }
    note_working(&self, &working);
    if (health->checks_count == sim_findings(health, "NO_FAILOVER", NULL))
        restart_while_well(&self, &working);
    reboot_in_turn(&self, count);
    if (self.run->safe_stops == 0)
        SIM_UNCHECKED(self.run, "operator", "no host was called safe to stop");
    start_stopped(&self);
    await_return(&self, &working);
    sim_console_report(console, "health");
}
