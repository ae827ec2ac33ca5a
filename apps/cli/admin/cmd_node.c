/*
 * dfs node: what an operator does with data servers.
 */
#include "apps/cli/admin/servers.h"
#include "apps/cli/admin/services.h"
#include "apps/cli/admin/drain.h"
#include "core/base/minmax.h"
#include "core/wire/release.h"
#include "core/wire/service.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define WHAT_BYTES 96

/* dfs node list ---------------------------------------------------------------------------------------------------- */

/* "host2:/srv/disk2 (/dev/sdc)". The caller frees it. */
static char *disk_of(const struct cli_server *server)
{
    struct dfs_conf_text disk = {};

    dfs_conf_text_add(&disk, "%s", server->host[0] != '\0' ? server->host : "-");
    if (server->path[0] != '\0')
        dfs_conf_text_add(&disk, ":%s", server->path);
    if (server->device[0] != '\0')
        dfs_conf_text_add(&disk, " (%s)", server->device);
    return dfs_conf_text_take(&disk);
}

/* The remarks follow the address, and the version comes last, because scripts count fields from either end. */
static void print_place_and_version(const struct cli_server *server)
{
    const struct dfs_w_server *record = server->record;
    struct dfs_conf_text address = {};
    DFS_OWNED char *disk = disk_of(server);
    char version[DFS_RELEASE_TEXT_BYTES];
    char why[DFS_WORDS_BYTES_MAX];

    dfs_quote_into(why, sizeof why, record->gone.at, record->gone.count);
    dfs_conf_text_add(&address, "%s", server->address);
    if ((server->flags & DFS_SERVER_DISK_FAILED) != 0)
        dfs_conf_text_add(&address, " disk-failed");
    if ((server->flags & DFS_SERVER_FAST) != 0)
        dfs_conf_text_add(&address, " fast-disk");
    if (record->fenced != 0)
        dfs_conf_text_add(&address, " fenced");
    if (record->slow != 0)
        dfs_conf_text_add(&address, " slow");
    if (why[0] != '\0')
        dfs_conf_text_add(&address, "  %s", why);
    (void)printf("%-21s  %-32s  %s\n", address.bytes, disk, dfs_release_text(server->release, version));
    dfs_conf_text_close(&address);
}

static void print_server(const struct cli_servers *servers, const struct cli_server *server)
{
    const struct dfs_w_server *record = server->record;
    const uint64_t capacity = record->capacity_bytes;
    const uint64_t own = record->own_bytes + server->overhead_bytes;
    char sizes[3][CLI_SIZE_BYTES];
    char heartbeat[CLI_SIZE_BYTES];
    char others[CLI_SIZE_BYTES] = "not known"; /* two words, like a size, for scripts */

    /* A server that accepts no writes does not report its free space. */
    if (record->free_bytes != DFS_ROOM_NONE)
        (void)cli_size(capacity - dfs_min(capacity, own + record->free_bytes), others);
    (void)snprintf(heartbeat, sizeof heartbeat, "%llu ms", (unsigned long long)record->last_heartbeat_ms);
    (void)printf("%-22s  %-11s  %-10s  %10s  %10s  %10s  %10s  %8llu  %10s  ",
                 cli_label_of(servers, &record->node).text, dfs_node_state_name((enum dfs_node_state)record->state),
                 dfs_quote_text(record->zone.at).text, cli_size(own, sizes[0]), others,
                 cli_size(record->free_bytes, sizes[1]), cli_size(capacity, sizes[2]),
                 (unsigned long long)record->blocks, heartbeat);
    print_place_and_version(server);
}

static int by_name(const void *a, const void *b)
{
    const struct cli_server *left = a;
    const struct cli_server *right = b;
    const int order = strverscmp(left->record->name.at, right->record->name.at);

    return order != 0 ? order : strcmp(left->id, right->id);
}

static enum dfs_status list(struct cli *cli)
{
    CLI_SCOPED(cli_servers) servers = {};
    enum dfs_status status = cli_connect(cli, "NODES");

    if (status == DFS_OK)
        status = cli_servers_fetch(&cli->session, "NODES", &servers);
    if (status != DFS_OK)
        return status;
    if (cli->json) {
        cli_print_json(cli_servers_json(&servers));
        return DFS_OK;
    }
    if (servers.count > 0)
        qsort(servers.at, servers.count, sizeof *servers.at, by_name);
    (void)printf("%-22s  %-11s  %-10s  %10s  %10s  %10s  %10s  %8s  %10s  %-21s  %-32s  %s\n", "NAME", "STATE", "ZONE",
                 "DFS USES", "OTHERS USE", "FREE", "CAPACITY", "BLOCKS", "HEARTBEAT", "ADDRESS", "DISK", "VERSION");
    for (size_t i = 0; i < servers.count; i++)
        print_server(&servers, &servers.at[i]);
    return DFS_OK;
}

CLI_COMMAND(node_list, list);

/* dfs node drain, undrain ------------------------------------------------------------------------------------------ */

struct drain {
    bool waits;
};

static const struct cli_option drain_options[] = {
    CLI_FLAG(drain, waits, "wait", 'w', "wait until all blocks are copied and compared; exit with 1 if impossible"),
};

static void print_drain(const struct dfs_id *node, const struct cli_without *left, const char *label, bool as_json)
{
    char words[CLI_WORDS_BYTES];
    const char *obstacle = cli_drain_obstacle(left, words);

    if (left->refusal[0] != '\0')
        (void)fprintf(stderr, "warning: without %s, %s\n", label, dfs_quote_text(left->refusal).text);
    if (left->incomparable > 0)
        (void)fprintf(stderr,
                      "warning: %llu replica%s on %s cannot be compared with those that stay, because of read "
                      "errors or a stopped server\n",
                      (unsigned long long)left->incomparable, cli_plural(left->incomparable), label);
    if (left->orphans > 0)
        (void)fprintf(stderr,
                      "warning: %s also holds %llu orphaned block%s, which a drain does not copy; keep its disk "
                      "if you might restore a newer backup of the metadata (see dfs lost ls)\n",
                      label, (unsigned long long)left->orphans, cli_plural(left->orphans));
    if (as_json) {
        cli_print_json(json_pack("{s:o, s:b, s:o, s:o, s:s}", "node", cli_json_id(node), "draining", 1, "blocks_left",
                                 cli_json_number(cli_drain_blocks_left(left)), "bytes_left",
                                 cli_json_number(left->thin_bytes), "obstacle", obstacle));
        return;
    }
    if (cli_drain_blocks_left(left) == 0)
        (void)printf("%s: all its blocks have enough replicas on other data servers; it can be switched off\n", label);
    else if (obstacle[0] != '\0')
        (void)printf("%s: %s\n", label, obstacle);
    else
        (void)printf("%s: %s\n", label, cli_drain_left(left, words));
}

/* The data server that a drain begins or ends on. */
struct target {
    char what[WHAT_BYTES];
    struct cli_stopping stopping;
};

static enum dfs_status set_draining(struct cli *cli, bool on, struct cli_servers *servers, struct target *ret_target)
{
    *ret_target = (struct target){};
    (void)snprintf(ret_target->what, WHAT_BYTES, "DRAIN %.80s", cli->operands[0]);
    enum dfs_status status = cli_connect(cli, ret_target->what);

    if (status == DFS_OK)
        status = cli_stopping_read(cli, ret_target->what, &ret_target->stopping, servers);
    if (status != DFS_OK)
        return status;
    const struct dfs_m_drain order = {.node = ret_target->stopping.nodes[0].node, .on = on};

    return cli_call_drain(&cli->session, ret_target->what, &order, nullptr);
}

static enum dfs_status drain(struct cli *cli, const struct drain *given)
{
    CLI_SCOPED(cli_servers) servers = {};
    struct cli_without left = {};
    struct target target;
    const struct dfs_id *node = &target.stopping.nodes[0].node;
    enum dfs_status status = set_draining(cli, true, &servers, &target);

    if (status != DFS_OK)
        return status;
    cli->session.quiet = !given->waits; /* the drain has begun, even if its progress cannot be read */
    status = cli_without_ask(&cli->session, target.what, &target.stopping, &left);
    if (status == DFS_OK && given->waits)
        status = cli_drain_wait(&cli->session, target.what, &target.stopping, &left);
    if (status == DFS_OK || status == CLI_ANSWER_NO)
        print_drain(node, &left, cli_label_of(&servers, node).text, cli->json);
    return given->waits ? status : DFS_OK;
}

static enum dfs_status undrain(struct cli *cli)
{
    CLI_SCOPED(cli_servers) servers = {};
    struct target target;
    const enum dfs_status status = set_draining(cli, false, &servers, &target);

    if (status == DFS_OK && cli->json)
        cli_print_json(json_pack("{s:o, s:b}", "node", cli_json_id(&target.stopping.nodes[0].node), "draining", 0));
    return status;
}

CLI_COMMAND_WITH(node_drain, drain, drain, drain_options, .required = {"argument NAME"});
CLI_COMMAND(node_undrain, undrain, .required = {"argument NAME"});

/* dfs node forget -------------------------------------------------------------------------------------------------- */

struct forget {
    bool yes;
    bool revokes;
};

static const struct cli_option forget_options[] = {
    CLI_FLAG(forget, yes, "yes", 'y', "proceed even if the server may hold the last replica of a block"),
    CLI_FLAG(forget, revokes, "revoke", 0,
             "also revoke its certificate, immediately and permanently (for a compromised server)"),
};

/* Refuses if `typed` is a control host. */
static enum dfs_status add_metadata_servers(struct cli_session *session, const char *what, const char *typed,
                                            struct cli_servers *servers)
{
    DFS_OWNED struct dfs_m_health_done *health = nullptr;
    const enum dfs_status status = cli_call_health(session, what, nullptr, &health);

    if (status != DFS_OK)
        return status;
    for (uint32_t i = 0; i < health->control_hosts_count; i++)
        if (strcmp(health->control_hosts[i].name.at, typed) == 0)
            return cli_fail(what, DFS_REFUSED, "this is a control host; remove it with dfs control remove");
    for (uint32_t i = 0; i < health->metadata_count; i++) {
        struct dfs_w_server record = {.node = health->metadata[i].node};

        if (i < health->metadata_names_count)
            record.name = health->metadata_names[i].words;
        (void)cli_servers_add(servers, &record);
    }
    return DFS_OK;
}

/* Both kinds of server are named after their host by default. The data server then has precedence. */
static enum dfs_status find_to_forget(struct cli_session *session, const char *what, const char *typed,
                                      struct dfs_id *ret_node)
{
    CLI_SCOPED(cli_servers) servers = {};
    const struct cli_server *server = nullptr;
    bool is_data_server = false;

    if (dfs_id_parse(typed, ret_node))
        return DFS_OK;
    enum dfs_status status = cli_servers_fetch(session, what, &servers);

    for (size_t i = 0; i < servers.count; i++)
        is_data_server |= strcmp(servers.at[i].record->name.at, typed) == 0;
    if (status == DFS_OK && typed[0] != '\0' && !is_data_server)
        status = add_metadata_servers(session, what, typed, &servers);
    if (status == DFS_OK)
        status = cli_servers_pick(session, &servers, what, typed, &server);
    if (status == DFS_OK)
        *ret_node = server->record->node;
    return status;
}

static enum dfs_status forget(struct cli *cli, const struct forget *given)
{
    const char *name = cli->operands[0];
    struct dfs_m_forget order = {.force = given->yes, .revoke = given->revokes};
    char what[WHAT_BYTES];

    if (dfs_service_kind_of(dfs_text_of(name)) != DFS_SERVICE_KINDS)
        return cli_service_forget(cli, name, given->revokes);
    (void)snprintf(what, sizeof what, "FORGET %.80s", name);
    enum dfs_status status = cli_connect(cli, what);

    if (status == DFS_OK)
        status = find_to_forget(&cli->session, what, name, &order.node);
    if (status == DFS_OK)
        status = cli_call_forget(&cli->session, what, &order, nullptr);
    if (status != DFS_OK)
        return status;
    if (cli->json)
        cli_print_json(json_pack("{s:o}", "node", cli_json_id(&order.node)));
    else if (given->revokes)
        (void)printf("%s was removed from the cluster and cannot rejoin\n", dfs_quote_text(name).text);
    else
        (void)printf("%s was removed from the cluster\n", dfs_quote_text(name).text);
    return DFS_OK;
}

CLI_COMMAND_WITH(node_forget, forget, forget, forget_options, .required = {"argument NAME"});
