/*
 * Checks automatic handover between the auth servers. Each of them is asked, again and again, to raise a counter in the
 * scope of an account of its own. A server that acknowledges this must have all counters that were acknowledged before.
 * That fails if a handover undoes a change, or if two primaries both acknowledge changes. A managed server that serves
 * logins must have them too.
 *
 * With three control hosts, either auth server is a minority, as in a cluster with a witness. Both disks must then have
 * each acknowledged change, and logins must resume after the loss of either.
 */
#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/meta/persist/hosts.h"
#include "sim/nemesis/nemesis.h"
#include "sim/operator/activities.h"
#include "sim/world/exemptions.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SERVERS 2
#define EVERY_NS (350 * DFS_MILLISECONDS)
#define STALL_NS (30 * DFS_SECONDS)
/* If the only fault is one server's full disk: the leader waits 10 s, the successor learns of its turn at its next
 * report, and its first change waits for the lease of the server that cannot copy it. */
#define FULL_STALL_NS (12 * DFS_SECONDS + DFS_AUTH_REPORT_EVERY_NS + DFS_AUTH_LEASE_NS)
#define SCOPE "r:/"

static const char *const users[SERVERS] = {"counter1", "counter2"};

struct server {
    struct sim_host *host;
    bool is_busy;
    bool must_list;         /* it has replied to a change */
    bool has_agreed;        /* it acknowledged that change */
    bool is_managed;        /* as it last reported */
    int faults, full_disks; /* in progress */
    uint64_t counter;
    uint64_t acknowledged;
    uint64_t enforced;       /* acknowledged while both servers were managed */
    uint64_t needs[SERVERS]; /* acknowledged when its change began; after a refusal: enforced */
    uint64_t edition;        /* as it last reported */
    char scope[32];
};

struct sim_succession {
    struct sim_run *run;
    struct server servers[SERVERS];
    uint64_t recorded;      /* the last edition that the metadata leader announced */
    dfs_time_ns excused_at; /* the last acknowledgement, or the last time when none could be expected */
    bool is_finished;       /* that was after the workload */
    bool is_rolled_back;
    uint32_t hosts;        /* control hosts, by the leader that last sent an order */
    bool was_ever_fewer;   /* than three, while editions were recorded */
    dfs_time_ns served_at; /* when logins were last served, or could not be expected */
};

static struct server *server_of(struct sim_succession *succession, const struct sim_host *host)
{
    for (size_t i = 0; i < SERVERS; i++)
        if (succession->servers[i].host == host)
            return &succession->servers[i];
    return NULL;
}

static void check_list(struct sim_succession *succession, const struct server *server,
                       const struct dfs_auth_answer *answer)
{
    for (size_t user = 0; user < SERVERS; user++) {
        uint64_t counter = 0;

        for (size_t i = 0; i < answer->users_count; i++)
            if (strcmp(answer->users[i].user, users[user]) == 0)
                counter = strtoull(answer->users[i].scope + strlen(SCOPE), NULL, 10);
        if (counter < server->needs[user] &&
            !SIM_EXEMPT(succession->run, ACCOUNTS_ROLLED_BACK, succession->is_rolled_back))
            sim_run_violation(succession->run, "accounts", server->host,
                              "this server %s, but lacks change %llu of the account %s, which %s had acknowledged",
                              server->has_agreed ? "acknowledges changes" : "serves logins",
                              (unsigned long long)server->needs[user], users[user],
                              sim_host_name(succession->servers[user].host));
    }
}

static void excuse(struct sim_succession *succession)
{
    succession->excused_at = sim_world_now(succession->run->world);
    succession->is_finished = succession->run->over;
}

bool sim_succession_is_enforced(const struct sim_succession *succession)
{
    return succession != NULL && succession->recorded != 0 && succession->servers[0].is_managed &&
           succession->servers[1].is_managed;
}

struct stored {
    const char *user;
    uint64_t counter;
};

static bool read_counter(void *arg, const char *name, const struct sim_file *file)
{
    struct stored *stored = arg;
    const size_t bytes = (size_t)sim_file_bytes(file, SIM_DURABLE);

    if (strncmp(name, "accounts-", strlen("accounts-")) != 0 || strchr(name, '.') != NULL)
        return true;
    char *text = dfs_alloc_zero(bytes + 1);

    (void)sim_file_read(file, SIM_DURABLE, 0, (uint8_t *)text, bytes);
    const char *line = strstr(text, stored->user);
    const char *scope = line != NULL ? strstr(line, SCOPE) : NULL;

    if (scope != NULL)
        stored->counter = dfs_max(stored->counter, strtoull(scope + strlen(SCOPE), NULL, 10));
    dfs_free(text);
    return true;
}

static bool survives_a_host(const struct sim_succession *succession)
{
    return succession->recorded != 0 && !succession->was_ever_fewer;
}

static void check_stored(struct sim_succession *succession, const struct server *server)
{
    const size_t index = (size_t)(server - succession->servers);
    struct sim_host *other = succession->servers[1 - index].host;
    struct stored stored = {.user = users[index]};

    sim_disk_each(sim_host_disk(other), SIM_DURABLE, read_counter, &stored);
    if (stored.counter < server->counter &&
        !SIM_EXEMPT(succession->run, ACCOUNTS_ROLLED_BACK, succession->is_rolled_back))
        sim_run_violation(
            succession->run, "accounts", server->host,
            "acknowledged change %llu of the account %s, which would be lost with this one of %u control hosts",
            (unsigned long long)server->counter, stored.user, succession->hosts);
}

static void on_answer(void *arg, const struct sim_host *host, const struct dfs_auth_answer *answer)
{
    struct sim_succession *succession = arg;
    struct server *server = server_of(succession, host);

    server->is_busy = false;
    if (!server->must_list) {
        server->has_agreed = answer->status == DFS_OK;
        if (server->has_agreed)
            server->acknowledged = server->counter;
        if (server->has_agreed && sim_succession_is_enforced(succession))
            server->enforced = server->counter;
        if (server->has_agreed && server->is_managed && survives_a_host(succession))
            check_stored(succession, server);
    } else if (answer->status != DFS_OK) {
        return;
    } else if (server->has_agreed) {
        check_list(succession, server, answer);
        excuse(succession);
    } else if (server->is_managed && dfs_auth_serves(sim_host_machine(server->host))) {
        check_list(succession, server, answer);
    }
    server->must_list = !server->must_list;
}

static void ask(struct sim_succession *succession, size_t index)
{
    struct server *server = &succession->servers[index];
    const struct dfs_auth_user user = {.user = users[index], .password = "secret", .scope = server->scope};

    if (!server->must_list) {
        (void)snprintf(server->scope, sizeof server->scope, SCOPE "%llu", (unsigned long long)++server->counter);
        for (size_t i = 0; i < SERVERS; i++)
            server->needs[i] = succession->servers[i].acknowledged;
    }
    for (size_t i = 0; i < SERVERS && server->must_list && !server->has_agreed; i++)
        server->needs[i] = succession->servers[i].enforced;
    server->is_busy = sim_host_command(server->host, SIM_AUTH_COUNTER_COMMAND,
                                       server->must_list ? DFS_AUTH_USER_LIST : DFS_AUTH_USER_SET, &user, sizeof user);
}

static bool is_only_full(const struct server *server)
{
    return server->full_disks > 0 && server->faults == server->full_disks;
}

/* The leader manages the auth servers, and each of them is sound, down or full. */
static bool is_calm(const struct sim_succession *succession)
{
    const struct sim_nemesis *nemesis = succession->run->nemesis;

    if (succession->recorded == 0 || succession->is_rolled_back || sim_nemesis_touches_metadata(nemesis, 0))
        return false;
    for (size_t i = 0; i < SERVERS; i++) {
        const struct server *server = &succession->servers[i];

        /* A primary that works now and then stays in office. */
        if (sim_host_is_up(server->host) && sim_nemesis_touches(nemesis, sim_host_index(server->host), 0) &&
            !is_only_full(server))
            return false;
    }
    return true;
}

static bool can_store(const struct server *server)
{
    return sim_host_is_up(server->host) && server->full_disks == 0;
}

static bool has_candidate(const struct sim_succession *succession)
{
    const struct server *servers = succession->servers;

    if (!is_calm(succession) || (succession->hosts >= 3 && !(can_store(&servers[0]) && can_store(&servers[1]))))
        return false;
    for (size_t i = 0; i < SERVERS; i++)
        if (can_store(&servers[i]) && servers[i].edition >= succession->recorded)
            return true;
    return false;
}

/* Returns whether logins are served, or cannot be expected. */
static bool check_logins(struct sim_succession *succession)
{
    const dfs_time_ns now = sim_world_now(succession->run->world);
    bool has_survivor = false;
    bool serves = false;

    for (const struct server *server = succession->servers; server < succession->servers + SERVERS; server++) {
        const struct dfs_auth *machine = sim_host_is_up(server->host) ? sim_host_machine(server->host) : NULL;

        has_survivor |= can_store(server);
        serves |= machine != NULL && dfs_auth_serves(machine);
    }
    if (!serves && has_survivor && is_calm(succession) && survives_a_host(succession)) {
        if (now - succession->served_at <= STALL_NS)
            return false;
        sim_run_violation(succession->run, "accounts", NULL,
                          "no login was possible for %llu s after the loss of one host",
                          (unsigned long long)(STALL_NS / DFS_SECONDS));
    }
    succession->served_at = now;
    return true;
}

static void act(void *arg, struct sim_world *world)
{
    struct sim_succession *succession = arg;

    if (!has_candidate(succession))
        excuse(succession);
    const dfs_duration_ns limit_ns =
        is_only_full(&succession->servers[0]) || is_only_full(&succession->servers[1]) ? FULL_STALL_NS : STALL_NS;

    if (sim_world_now(world) - succession->excused_at > limit_ns) {
        sim_run_violation(succession->run, "accounts", NULL,
                          "no account could be changed for %llu s, although a running auth server has all changes",
                          (unsigned long long)(limit_ns / DFS_SECONDS));
        excuse(succession);
    }
    succession->is_finished &= check_logins(succession);
    if (succession->is_finished)
        return;
    for (size_t i = 0; i < SERVERS; i++)
        if (!succession->servers[i].is_busy)
            ask(succession, i);
    sim_world_call(world, sim_world_now(world) + EVERY_NS, act, arg);
}

static void on_message(struct sim_run *run, void *state, const struct sim_seen *seen, unsigned when)
{
    struct sim_succession *succession = state;
    struct server *server = server_of(succession, seen->message->from);
    const union dfs_any_message *body = seen->body;

    (void)run, (void)when;
    if (body != NULL && seen->number == DFS_MSG_AUTH_ORDER) {
        const struct dfs_meta *leader = sim_host_machine(seen->message->from);

        succession->recorded = body->auth_order.recorded;
        succession->hosts = leader->hosts->record.hosts_count;
        succession->was_ever_fewer |= succession->recorded != 0 && succession->hosts < 3;
    }
    if (body == NULL || server == NULL)
        return;
    server->edition = body->auth_report.edition;
    server->is_managed = body->auth_report.is_managed;
}

static void on_begun(struct sim_run *run, void *state)
{
    struct sim_succession *succession = state;

    succession->servers[0].host = run->cluster->auth.host;
    succession->servers[1].host = run->cluster->auth2.host;
    run->cluster->counter_answered = on_answer;
    run->cluster->counter_answered_arg = succession;
    act(succession, run->world);
}

static void on_host(struct sim_run *run, void *state, struct sim_host *host, enum sim_host_change change)
{
    struct server *server = server_of(state, host);

    (void)run;
    if (server != NULL && (change == SIM_HOST_CRASHED || change == SIM_HOST_STOPPED))
        server->is_busy = false;
}

/* A new metadata leader waits for the auth servers' reports from the beginning. */
static void on_leader(struct sim_run *run, void *state, struct sim_host *host, enum sim_host_change change)
{
    struct sim_succession *succession = state;

    (void)host;
    if (change == SIM_HOST_STARTED)
        succession->excused_at = succession->served_at = sim_world_now(run->world);
}

static void on_fault(struct sim_run *run, void *state, size_t index, const struct sim_fault *fault,
                     struct sim_host *host, bool begins)
{
    struct sim_succession *succession = state;
    struct server *server = host != NULL ? server_of(succession, host) : NULL;

    (void)run, (void)index;
    if (server == NULL)
        return;
    succession->is_rolled_back |= sim_accounts_may_lose(fault);
    server->faults += begins ? 1 : -(server->faults > 0);
    if (fault->kind == SIM_FAULT_DISK_FULL)
        server->full_disks += begins ? 1 : -(server->full_disks > 0);
}

static bool at_rest(struct sim_run *run, void *state, char *why, size_t room)
{
    const struct sim_succession *succession = state;

    (void)run;
    if (!succession->is_finished)
        (void)snprintf(why, room, "no auth server accepts changes");
    return succession->is_finished;
}

struct sim_succession *sim_succession_new(struct sim_run *run)
{
    static const struct sim_message_hook messages[] = {{DFS_MSG_AUTH_REPORT, SIM_SENT, on_message},
                                                       {DFS_MSG_AUTH_ORDER, SIM_SENT, on_message}};
    static const struct sim_hooks hooks = {.begun = on_begun,
                                           .messages = messages,
                                           .messages_count = sizeof messages / sizeof messages[0],
                                           .host_changed = on_host,
                                           .metadata_changed = on_leader,
                                           .fault = on_fault,
                                           .at_rest = at_rest};
    struct sim_succession *succession = dfs_alloc_zero(sizeof *succession);

    succession->run = run;
    sim_run_listen(run, "succession", &hooks, succession);
    return succession;
}
