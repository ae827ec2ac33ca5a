#include "apps/cli/admin/servers.h"

#include "apps/common/address.h"
#include "apps/common/status/versions.h"

#include <stdio.h>
#include <string.h>

/* Digits of an id that are enough to name a server, and that stand for a missing name. */
#define ID_DIGITS 8

struct page {
    const struct cli_session *session;
    json_t *servers;
    bool more;
    struct dfs_id after;
};

const char *cli_text_of(json_t *object, const char *key)
{
    const char *text = json_string_value(json_object_get(object, key));

    return text != NULL ? text : "";
}

uint64_t cli_number_of(json_t *object, const char *key)
{
    return (uint64_t)json_integer_value(json_object_get(object, key));
}

/* Reading ---------------------------------------------------------------------------------------------------------- */

/* Its own name, or that of the profile, or the first digits of its id. */
static json_t *name_json(const struct cli_session *session, const struct dfs_id *node, const struct dfs_text *own)
{
    const char *name = dfs_profile_name(&session->profile, node);
    char id[DFS_ID_TEXT_BYTES];

    if (own->count > 0)
        return cli_json_text(own);
    dfs_id_print(node, id);
    id[ID_DIGITS] = '\0';
    return json_string(name != NULL ? name : id);
}

static json_t *server_json(const struct cli_session *session, const struct dfs_w_server *server, uint32_t release)
{
    const uint64_t used = server->capacity_bytes > server->free_bytes ? server->capacity_bytes - server->free_bytes : 0;
    char address[DFS_ADDRESS_TEXT_BYTES];
    json_t *json;

    dfs_address_print(&server->addr, address);
    json = json_pack("{s:o, s:o, s:s, s:o, s:o, s:s, s:o, s:o, s:o, s:o, s:o, s:o, s:b, s:b}", "node",
                     cli_json_id(&server->node), "name", name_json(session, &server->node, &server->name), "state",
                     dfs_node_state_name(server->state), "incarnation", cli_json_number(server->incarnation), "zone",
                     cli_json_text(&server->zone), "address", address, "capacity_bytes",
                     cli_json_number(server->capacity_bytes), "used_bytes", cli_json_number(used), "own_bytes",
                     cli_json_number(server->own_bytes), "free_bytes", cli_json_number(server->free_bytes), "blocks",
                     cli_json_number(server->blocks), "last_heartbeat_ms", cli_json_number(server->last_heartbeat_ms),
                     "fenced", (int)server->fenced, "draining", (int)server->draining);
    (void)json_object_set_new(json, "answer_us", cli_json_number(server->answer_us));
    (void)json_object_set_new(json, "slow", json_boolean(server->slow != 0));
    (void)json_object_set_new(json, "certificate_ends_ms", cli_json_number(server->certificate_ends_ms));
    (void)json_object_set_new(json, "gone", cli_json_text(&server->gone));
    (void)json_object_set_new(json, "gone_ms", cli_json_number(server->gone_ms));
    (void)json_object_set_new(json, "version", dfs_version_json(release));
    return json;
}

static void add_flags(json_t *server, uint32_t flags)
{
    (void)json_object_set_new(server, "disk_failed", json_boolean((flags & DFS_SERVER_DISK_FAILED) != 0));
    (void)json_object_set_new(server, "fast", json_boolean((flags & DFS_SERVER_FAST) != 0));
}

static void take_page(void *ctx, const struct dfs_client_result *result)
{
    const struct dfs_m_nodes_2_page *message = result->message;
    struct page *page = ctx;

    if (result->status != DFS_OK || result->number != DFS_MSG_NODES_2_PAGE)
        return;
    for (uint32_t i = 0; i < message->servers_count; i++) {
        const uint32_t release = dfs_release_at(message->releases, message->releases_count, i);
        json_t *server = server_json(page->session, &message->servers[i], release);

        if (i < message->overheads_count)
            (void)json_object_set_new(server, "overhead_bytes",
                                      cli_json_number(message->overheads[i].value * DFS_OVERHEAD_UNIT_BYTES));
        if (i < message->flags_count)
            add_flags(server, message->flags[i].value);
        (void)json_array_append_new(page->servers, server);
        page->after = message->servers[i].node;
    }
    page->more = message->more != 0 && message->servers_count > 0;
}

enum dfs_status cli_servers_read(struct cli_session *session, const char *what, json_t **ret_servers)
{
    struct page page = {.session = session, .servers = json_array()};
    enum dfs_status rc;

    do {
        const struct dfs_m_nodes_2 from = {.after = page.after};

        page.more = false;
        rc = cli_session_do(session, what, DFS_CLIENT_NODES_2, &from, take_page, &page);
    } while (page.more && session->interrupts == 0);
    if (rc != DFS_OK)
        json_decref(page.servers);
    else
        *ret_servers = page.servers;
    return rc;
}

json_t *cli_servers_names(struct cli_session *session)
{
    const bool quiet = session->quiet;
    json_t *servers = NULL;

    session->quiet = true;
    if (cli_servers_read(session, "NODES", &servers) != DFS_OK)
        servers = json_array();
    session->quiet = quiet;
    return servers;
}

/* Names ------------------------------------------------------------------------------------------------------------ */

json_t *cli_server_labels(json_t *servers)
{
    json_t *labels = json_object();
    json_t *is_shared = json_object(); /* by name */
    json_t *server;
    size_t i;

    json_array_foreach(servers, i, server)
    {
        const char *name = cli_text_of(server, "name");

        (void)json_object_set_new(is_shared, name, json_boolean(json_object_get(is_shared, name) != NULL));
    }
    json_array_foreach(servers, i, server)
    {
        const char *id = cli_text_of(server, "node");
        const char *name = cli_text_of(server, "name");
        char label[CLI_LABEL_BYTES];

        if (json_is_true(json_object_get(is_shared, name)))
            (void)snprintf(label, sizeof label, "%s (%.*s)", dfs_quote_text(name).text, ID_DIGITS, id);
        else
            (void)snprintf(label, sizeof label, "%s", dfs_quote_text(name).text);
        if (name[0] != '\0')
            (void)json_object_set_new(labels, id, json_string_nocheck(label));
    }
    json_decref(is_shared);
    return labels;
}

const char *cli_server_label(json_t *labels, const char *id)
{
    const char *label = json_string_value(json_object_get(labels, id));

    return label != NULL ? label : id;
}

static bool is_meant(const struct cli_session *session, json_t *server, const char *typed)
{
    const char *id = cli_text_of(server, "node");
    const char *alias = json_string_value(json_object_get(session->profile.names, id));

    return strcmp(cli_text_of(server, "name"), typed) == 0 || (alias != NULL && strcmp(alias, typed) == 0) ||
           (strlen(typed) >= ID_DIGITS && strncasecmp(id, typed, strlen(typed)) == 0);
}

enum dfs_status cli_server_find(const struct cli_session *session, json_t *servers, const char *what, const char *typed,
                                json_t **ret_server)
{
    struct dfs_conf_text found = {0};
    unsigned count = 0;
    json_t *server;
    size_t i;
    enum dfs_status rc = DFS_OK;

    json_array_foreach(servers, i, server)
    {
        if (!is_meant(session, server, typed))
            continue;
        dfs_conf_text_add(&found, "%s%s", count == 0 ? "" : " and ", cli_text_of(server, "node"));
        *ret_server = server;
        count++;
    }
    if (count == 0) {
        rc = cli_fail(what, DFS_NOT_FOUND, "no data server has this name or ID; see dfs node list");
    } else if (count > 1) {
        char words[CLI_WORDS_BYTES];

        (void)snprintf(words, sizeof words, "%u data servers have this name: %.400s; use the ID", count, found.bytes);
        rc = cli_fail(what, DFS_BAD_USAGE, words);
    }
    dfs_conf_text_close(&found);
    return rc;
}

enum dfs_status cli_server_find_running(struct cli_session *session, const char *what, const char *typed,
                                        struct dfs_id *ret_node)
{
    json_t *servers = NULL;
    json_t *server = NULL;
    char words[CLI_WORDS_BYTES];
    enum dfs_status rc = cli_servers_read(session, what, &servers);

    if (rc == DFS_OK)
        rc = cli_server_find(session, servers, what, typed, &server);
    const char *state = cli_text_of(server, "state");
    const bool runs = strcmp(state, "ACTIVE") == 0 || strcmp(state, "DRAINING") == 0 || strcmp(state, "SUSPECT") == 0;

    if (rc == DFS_OK && (!runs || !dfs_id_parse(cli_text_of(server, "node"), ret_node))) {
        (void)snprintf(words, sizeof words,
                       "the data server %s is %s, so its replicas cannot be read; start it, and retry",
                       dfs_quote_text(typed).text, state);
        rc = cli_fail(what, DFS_UNAVAILABLE, words);
    }
    json_decref(servers);
    return rc;
}
