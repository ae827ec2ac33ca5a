/*
 * dfs node: what an operator does with data servers.
 */
#include "apps/cli/admin/servers.h"
#include "apps/cli/admin/services.h"
#include "apps/cli/admin/drain.h"
#include "apps/common/status/json.h"
#include "core/base/mem.h"
#include "core/conf/words.h"
#include "core/wire/service.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const struct dfs_option plain_list[] = {CLI_OPTIONS};

/* Reads options and arguments of a command that has only the common options. -1: go on. */
static enum dfs_status take_plain(struct cli *cli, const char *name, int argc, char **argv, int min, int max,
                                  const char *what)
{
    cli_options_init(cli, name, plain_list, sizeof plain_list / sizeof plain_list[0]);
    if (cli_options_next(cli, argc, argv) == DFS_OPTIONS_BAD)
        return DFS_BAD_USAGE;
    return cli_check_arguments(cli, min, max, what);
}

/* dfs node list ---------------------------------------------------------------------------------------------------- */

/* The remarks follow the address, and the version follows them, because scripts count fields from the left. */
static void print_address_and_version(json_t *server)
{
    const char *gone = cli_text_of(server, "gone");
    const char *version = cli_text_of(server, "version");
    char why[DFS_WORDS_BYTES_MAX];
    char address[2 * DFS_WORDS_BYTES_MAX];

    dfs_quote_into(why, sizeof why, gone, strlen(gone));
    (void)snprintf(address, sizeof address, "%s%s%s%s%s%s", cli_text_of(server, "address"),
                   json_is_true(json_object_get(server, "fast")) ? " fast-disk" : "",
                   json_is_true(json_object_get(server, "fenced")) ? " fenced" : "",
                   json_is_true(json_object_get(server, "slow")) ? " slow" : "", gone[0] != '\0' ? "  " : "", why);
    (void)printf("%-21s  %s\n", address, version[0] != '\0' ? version : "unknown");
}

static void print_server(json_t *labels, json_t *server)
{
    const uint64_t capacity = cli_number_of(server, "capacity_bytes");
    const uint64_t own = cli_number_of(server, "own_bytes") + cli_number_of(server, "overhead_bytes");
    const uint64_t left = cli_number_of(server, "free_bytes");
    char sizes[4][CLI_SIZE_BYTES];
    char heartbeat[CLI_SIZE_BYTES];
    /* A server that accepts no writes does not report its free space. Two words, like a size, for scripts. */
    const char *others =
        left == DFS_ROOM_NONE ? "not known" : cli_size(capacity > own + left ? capacity - own - left : 0, sizes[1]);

    (void)snprintf(heartbeat, sizeof heartbeat, "%llu ms",
                   (unsigned long long)cli_number_of(server, "last_heartbeat_ms"));
    (void)printf("%-22s  %-11s  %-10s  %10s  %10s  %10s  %10s  %8llu  %10s  ",
                 cli_server_label(labels, cli_text_of(server, "node")), cli_text_of(server, "state"),
                 dfs_quote_text(cli_text_of(server, "zone")).text, cli_size(own, sizes[0]), others,
                 cli_size(left, sizes[2]), cli_size(capacity, sizes[3]),
                 (unsigned long long)cli_number_of(server, "blocks"), heartbeat);
    print_address_and_version(server);
}

static int by_name(const void *a, const void *b)
{
    json_t *left = *(json_t *const *)a;
    json_t *right = *(json_t *const *)b;
    const int order = strverscmp(cli_text_of(left, "name"), cli_text_of(right, "name"));

    return order != 0 ? order : strcmp(cli_text_of(left, "node"), cli_text_of(right, "node"));
}

static void print_servers(json_t *servers)
{
    const size_t count = json_array_size(servers);
    json_t **sorted = dfs_alloc_zero_array(count + 1, sizeof(json_t *));
    json_t *labels = cli_server_labels(servers);

    for (size_t i = 0; i < count; i++)
        sorted[i] = json_array_get(servers, i);
    qsort(sorted, count, sizeof(json_t *), by_name);
    (void)printf("%-22s  %-11s  %-10s  %10s  %10s  %10s  %10s  %8s  %10s  %-21s  %s\n", "NAME", "STATE", "ZONE",
                 "DFS USES", "OTHERS USE", "FREE", "CAPACITY", "BLOCKS", "HEARTBEAT", "ADDRESS", "VERSION");
    for (size_t i = 0; i < count; i++)
        print_server(labels, sorted[i]);
    dfs_free(sorted);
    json_decref(labels);
}

enum dfs_status cli_node_list(int argc, char **argv)
{
    struct cli_session session;
    struct cli cli;
    json_t *servers = NULL;
    enum dfs_status rc = take_plain(&cli, "node list", argc, argv, 0, 0, "nothing");

    if (rc != DFS_OK)
        return rc;
    rc = cli_session_open(&session, &cli, true, "NODES");
    if (rc != DFS_OK)
        return rc;
    rc = cli_servers_read(&session, "NODES", &servers);
    if (rc == DFS_OK && cli.json)
        cli_print_json(json_incref(servers));
    else if (rc == DFS_OK)
        print_servers(servers);
    json_decref(servers);
    cli_session_close(&session);
    return rc;
}

/* dfs node drain, undrain ------------------------------------------------------------------------------------------ */

enum { DRAIN_WAIT };
static const struct dfs_option drain_list[] = {
    [DRAIN_WAIT] = {"wait", 'w', NULL, "wait until all blocks are copied and compared; exit with 1 if impossible"},
    CLI_OPTIONS,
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

static enum dfs_status drain(const char *name, bool on, int argc, char **argv)
{
    struct dfs_m_drain order = {.on = on};
    struct cli_without left = {.paths = NULL};
    struct cli_stopping typed = {.count = 0};
    struct cli_session session;
    struct cli cli;
    json_t *servers = NULL;
    bool waits = false;
    char what[96];
    int at;
    enum dfs_status rc;

    cli_options_init(&cli, name, on ? drain_list : plain_list,
                     on ? sizeof drain_list / sizeof drain_list[0] : sizeof plain_list / sizeof plain_list[0]);
    while ((at = cli_options_next(&cli, argc, argv)) >= 0)
        waits = true;
    if (at == DFS_OPTIONS_BAD)
        return DFS_BAD_USAGE;
    rc = cli_check_arguments(&cli, 1, 1, "argument NAME");
    if (rc != DFS_OK)
        return rc;
    (void)snprintf(what, sizeof what, "DRAIN %.80s", cli.operands[0]);
    rc = cli_session_open(&session, &cli, true, what);
    if (rc != DFS_OK)
        return rc;
    rc = cli_stopping_read(&session, &cli, what, &typed, &servers);
    order.node = typed.nodes[0].node;
    if (rc == DFS_OK)
        rc = cli_session_do(&session, what, DFS_CLIENT_DRAIN, &order, NULL, NULL);
    if (rc == DFS_OK && on) {
        json_t *labels = cli_server_labels(servers);
        char id[DFS_ID_TEXT_BYTES];

        session.quiet = !waits; /* the drain has begun, even if its progress cannot be read */
        rc = cli_without_ask(&session, what, &typed, &left);
        if (rc == DFS_OK && waits)
            rc = cli_drain_wait(&session, what, &typed, &left);
        dfs_id_print(&order.node, id);
        if (rc == DFS_OK || rc == CLI_ANSWER_NO)
            print_drain(&order.node, &left, cli_server_label(labels, id), cli.json);
        else if (!waits)
            rc = DFS_OK;
        json_decref(labels);
    } else if (rc == DFS_OK && cli.json) {
        cli_print_json(json_pack("{s:o, s:b}", "node", cli_json_id(&order.node), "draining", 0));
    }
    json_decref(servers);
    cli_session_close(&session);
    return rc;
}

/* dfs node forget -------------------------------------------------------------------------------------------------- */

static void take_control(void *ctx, const struct dfs_client_result *result)
{
    json_t **control = ctx;

    if (result->status == DFS_OK && result->number == DFS_MSG_HEALTH_DONE)
        *control = dfs_control_json(result->message);
}

static bool has_name(json_t *list, const char *name)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (strcmp(cli_text_of(json_array_get(list, i), "name"), name) == 0)
            return true;
    return false;
}

enum { FORGET_YES, FORGET_REVOKE };
static const struct dfs_option forget_list[] = {
    [FORGET_YES] = {"yes", 'y', NULL, "proceed even if the server may hold the last replica of a block"},
    [FORGET_REVOKE] = {"revoke", 0, NULL,
                       "also revoke its certificate, immediately and permanently (for a compromised server)"},
    CLI_OPTIONS,
};

/* Both kinds of server are named after their host by default. The data server then has precedence. */
static enum dfs_status find_to_forget(struct cli_session *session, const char *what, const char *typed,
                                      struct dfs_id *ret_node)
{
    json_t *servers = NULL;
    json_t *control = NULL;
    json_t *server = NULL;

    if (dfs_id_parse(typed, ret_node))
        return DFS_OK;
    enum dfs_status rc = cli_servers_read(session, what, &servers);

    if (rc == DFS_OK && typed[0] != '\0' && !has_name(servers, typed))
        rc = cli_session_do(session, what, DFS_CLIENT_HEALTH, NULL, take_control, &control);
    if (has_name(json_object_get(control, "control_hosts"), typed))
        rc = cli_fail(what, DFS_REFUSED, "this is a control host; remove it with dfs control remove");
    (void)json_array_extend(servers, json_object_get(control, "metadata"));
    if (rc == DFS_OK)
        rc = cli_server_find(session, servers, what, typed, &server);
    if (rc == DFS_OK && !dfs_id_parse(cli_text_of(server, "node"), ret_node))
        rc =
            cli_fail(what, DFS_BAD_REQUEST,
                     "the metadata server did not report this server's ID; check that the dfs versions are compatible");
    json_decref(control);
    json_decref(servers);
    return rc;
}

enum dfs_status cli_node_forget(int argc, char **argv)
{
    struct dfs_m_forget order = {.force = false};
    struct cli_session session;
    struct cli cli;
    char what[96];
    int at;
    enum dfs_status rc;

    cli_options_init(&cli, "node forget", forget_list, sizeof forget_list / sizeof forget_list[0]);
    while ((at = cli_options_next(&cli, argc, argv)) >= 0)
        *(at == FORGET_YES ? &order.force : &order.revoke) = true;
    if (at == DFS_OPTIONS_BAD)
        return DFS_BAD_USAGE;
    rc = cli_check_arguments(&cli, 1, 1, "argument NAME");
    if (rc != DFS_OK)
        return rc;
    if (dfs_service_kind_of(dfs_text_of(cli.operands[0])) != DFS_SERVICE_KINDS)
        return cli_service_forget(&cli, cli.operands[0], order.revoke != 0);
    (void)snprintf(what, sizeof what, "FORGET %.80s", cli.operands[0]);
    rc = cli_session_open(&session, &cli, true, what);
    if (rc != DFS_OK)
        return rc;
    rc = find_to_forget(&session, what, cli.operands[0], &order.node);
    if (rc == DFS_OK)
        rc = cli_session_do(&session, what, DFS_CLIENT_FORGET, &order, NULL, NULL);
    if (rc == DFS_OK && cli.json)
        cli_print_json(json_pack("{s:o}", "node", cli_json_id(&order.node)));
    else if (rc == DFS_OK)
        (void)printf("%s was removed from the cluster%s\n", dfs_quote_text(cli.operands[0]).text,
                     order.revoke ? " and cannot rejoin" : "");
    cli_session_close(&session);
    return rc;
}

/* The subcommands -------------------------------------------------------------------------------------------------- */

enum dfs_status cli_node_drain(int argc, char **argv)
{
    return drain("node drain", true, argc, argv);
}

enum dfs_status cli_node_undrain(int argc, char **argv)
{
    return drain("node undrain", false, argc, argv);
}
