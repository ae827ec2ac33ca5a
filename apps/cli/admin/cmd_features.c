/* dfs features: file formats that old clients cannot read, and the old clients that the leader has seen. */
#include "apps/cli/admin/servers.h"
#include "core/conf/words.h"
#include "core/env/trouble.h"

#include <stdio.h>
#include <string.h>

static json_t *client_json(const struct dfs_w_old_client *client)
{
    char address[DFS_HOST_TEXT_BYTES];
    const char *port = strrchr(dfs_addr_text(&client->addr, address), ':');

    return json_pack("{s:o, s:s#, s:o, s:o}", "account", cli_json_text(&client->user), "host", address,
                     (int)(port - address), "protocol", cli_json_number(client->version), "seen_ms",
                     cli_json_number(client->seen_ms));
}

static void take_report(void *ctx, const struct dfs_client_result *result)
{
    const struct dfs_m_features_done *done = result->message;

    if (result->status != DFS_OK || result->number != DFS_MSG_FEATURES_DONE)
        return;
    json_t *clients = json_array();

    for (uint32_t i = 0; i < done->clients_count; i++)
        (void)json_array_append_new(clients, client_json(&done->clients[i]));
    (void)json_object_update_new(ctx, json_pack("{s:{s:b}, s:o, s:o, s:b}", "features", "extents",
                                                (done->features & DFS_FEATURE_EXTENTS) != 0, "since_ms",
                                                cli_json_number(done->since_ms), "old_clients", clients,
                                                "more_old_clients", done->more != 0));
}

/* Enables these features, if any, and updates the report. Returns the exit code. */
static int request(const struct cli_options *cli, uint32_t features, json_t *report)
{
    struct cli_session session;
    int rc = cli_session_open(&session, cli, true, "FEATURES");

    if (rc != 0)
        return rc;
    rc = cli_session_do(&session, "FEATURES", DFS_CLIENT_FEATURES, &(struct dfs_m_features){.enable = features},
                        take_report, report);
    cli_session_close(&session);
    return rc;
}

static bool is_enabled(json_t *report)
{
    return json_is_true(json_object_get(json_object_get(report, "features"), "extents"));
}

static void print_clients(FILE *out, json_t *report)
{
    json_t *clients = json_object_get(report, "old_clients");
    char account[CLI_SHOWN_BYTES];
    char when[CLI_TIME_BYTES];

    (void)fprintf(out, "Old clients seen since %s, when the current leader took over:%s\n",
                  cli_time(cli_number_of(report, "since_ms"), when), json_array_size(clients) == 0 ? " none" : "");
    if (json_array_size(clients) > 0)
        (void)fprintf(out, "%-16s  %-20s  %-8s  %s\n", "ACCOUNT", "HOST", "PROTOCOL", "LAST SEEN");
    for (size_t i = 0; i < json_array_size(clients); i++) {
        json_t *client = json_array_get(clients, i);

        (void)fprintf(out, "%-16s  %-20s  %-8llu  %s\n", cli_shown(cli_text_of(client, "account"), account),
                      cli_text_of(client, "host"), (unsigned long long)cli_number_of(client, "protocol"),
                      cli_time(cli_number_of(client, "seen_ms"), when));
    }
    if (json_is_true(json_object_get(report, "more_old_clients")))
        (void)fprintf(out, "Only the most recent clients are listed.\n");
}

static void print_report(json_t *report)
{
    (void)printf("extents: %s (sparse files, and small writes without rewriting blocks)\n\n",
                 is_enabled(report) ? "enabled" : "disabled");
    print_clients(stdout, report);
    if (!is_enabled(report))
        (void)printf("\nOld clients cannot read files that use extents. Upgrade them, then run: dfs features enable\n");
}

static int enable(const struct cli_options *cli, bool yes, json_t *report)
{
    if (yes || json_array_size(json_object_get(report, "old_clients")) == 0)
        return request(cli, DFS_FEATURES_ALL, report);
    print_clients(stderr, report);
    return cli_bad_usage(cli,
                         "nothing was enabled, because these clients could no longer read files that are sparse or "
                         "modified in place; upgrade them, then use --yes. This cannot be undone");
}

static const struct dfs_option features_list[] = {
    {"yes", 0, NULL, "with enable: proceed even if old clients were seen; a feature cannot be disabled again"},
    CLI_OPTIONS,
};

int cli_features(int argc, char **argv)
{
    static const char *const verbs[] = {"ls", "enable"};
    struct cli_options cli;
    bool yes = false;
    int at;

    cli_options_init(&cli, "features", features_list, sizeof features_list / sizeof features_list[0]);
    while ((at = cli_options_next(&cli, argc, argv)) >= 0)
        yes = true;
    if (at == DFS_OPTIONS_BAD)
        return dfs_status_exit_code(DFS_BAD_USAGE);
    const char *verb = cli.options.arguments_count > 0 ? cli.options.arguments[0] : "ls";
    const bool enables = strcmp(verb, "enable") == 0;
    int rc = cli_check_arguments(&cli, 0, 1, "enable");

    if (rc >= 0)
        return rc;
    if (!enables && strcmp(verb, "ls") != 0)
        return cli_bad_usage(&cli, "unknown command \"%s\"%s", dfs_quote_text(verb).text,
                             dfs_words_suggest(verb, verbs, sizeof verbs / sizeof verbs[0]).text);
    json_t *report = json_object();

    rc = request(&cli, 0, report);
    if (rc == 0 && enables && !is_enabled(report))
        rc = enable(&cli, yes, report);
    if (rc == 0 && cli.json)
        cli_print_json(json_incref(report));
    else if (rc == 0)
        print_report(report);
    json_decref(report);
    return rc;
}
