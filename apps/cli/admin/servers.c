#include "apps/cli/admin/servers.h"

#include "apps/common/status/versions.h"
#include "core/base/minmax.h"

#include <stdio.h>
#include <string.h>

/* Digits of an id that are enough to name a server, and that stand for a missing name. */
#define ID_DIGITS 8

const char *cli_text_of(json_t *object, const char *key)
{
    const char *text = json_string_value(json_object_get(object, key));

    return text != nullptr ? text : "";
}

uint64_t cli_number_of(json_t *object, const char *key)
{
    return (uint64_t)json_integer_value(json_object_get(object, key));
}

/* The list --------------------------------------------------------------------------------------------------------- */

struct cli_server *cli_servers_add(struct cli_servers *servers, const struct dfs_w_server *record)
{
    servers->at = dfs_grow_array(servers->at, servers->count, sizeof *servers->at);
    struct cli_server *server = &servers->at[servers->count++];

    *server = (struct cli_server){.record = cli_copy(&dfs_layout_server, record)};
    dfs_id_print(&record->node, server->id);
    dfs_address_print(&record->addr, server->address);
    return server;
}

void cli_servers_close(struct cli_servers *servers)
{
    for (size_t i = 0; i < servers->count; i++)
        dfs_free(servers->at[i].record);
    dfs_free(servers->at);
    *servers = (struct cli_servers){};
}

static void keep_note(char *room, size_t bytes, const struct dfs_w_note *notes, uint32_t count, uint32_t i)
{
    if (i < count && notes[i].words.count > 0)
        dfs_quote_into(room, bytes, notes[i].words.at, notes[i].words.count);
}

static void add_from_page(struct cli_servers *servers, const struct dfs_profile *profile,
                          const struct dfs_m_nodes_2_page *page, uint32_t i)
{
    struct dfs_w_server record = page->servers[i];
    const char *alias = dfs_profile_name(profile, &record.node);
    char id[DFS_ID_TEXT_BYTES];

    dfs_id_print(&record.node, id);
    id[ID_DIGITS] = '\0';
    if (record.name.count == 0)
        record.name = dfs_text_of(alias != nullptr ? alias : id);
    struct cli_server *server = cli_servers_add(servers, &record);

    server->release = dfs_release_at(page->releases, page->releases_count, i);
    keep_note(server->host, sizeof server->host, page->hosts, page->hosts_count, i);
    keep_note(server->path, sizeof server->path, page->paths, page->paths_count, i);
    keep_note(server->device, sizeof server->device, page->devices, page->devices_count, i);
    server->has_overhead = i < page->overheads_count;
    server->has_flags = i < page->flags_count;
    if (server->has_overhead)
        server->overhead_bytes = page->overheads[i].value * DFS_OVERHEAD_UNIT_BYTES;
    if (server->has_flags)
        server->flags = page->flags[i].value;
}

enum dfs_status cli_servers_fetch(struct cli_session *session, const char *what, struct cli_servers *servers)
{
    DFS_OWNED struct dfs_m_nodes_2_page *page = nullptr;
    struct dfs_m_nodes_2 from = {};

    DFS_ASSERT(servers->count == 0);
    do {
        const enum dfs_status status = cli_call_nodes_2(session, what, &from, &page);

        if (status != DFS_OK) {
            cli_servers_close(servers);
            return status;
        }
        for (uint32_t i = 0; i < page->servers_count; i++) {
            add_from_page(servers, &session->profile, page, i);
            from.after = page->servers[i].node;
        }
    } while (page->more != 0 && page->servers_count > 0 && session->interrupts == 0);
    return DFS_OK;
}

struct cli_servers cli_servers_fetch_quietly(struct cli_session *session)
{
    const bool quiet = session->quiet;
    struct cli_servers servers = {};

    session->quiet = true;
    (void)cli_servers_fetch(session, "NODES", &servers);
    session->quiet = quiet;
    return servers;
}

static json_t *server_json(const struct cli_server *server)
{
    const struct dfs_w_server *record = server->record;
    const uint64_t used = record->capacity_bytes - dfs_min(record->capacity_bytes, record->free_bytes);
    json_t *json = json_pack(
        "{s:s, s:o, s:s, s:o, s:o, s:s, s:o, s:o, s:o, s:o, s:o, s:o, s:b, s:b, s:o, s:b, s:o, s:o, s:o, s:o}", "node",
        server->id, "name", cli_json_text(&record->name), "state",
        dfs_node_state_name((enum dfs_node_state)record->state), "incarnation", cli_json_number(record->incarnation),
        "zone", cli_json_text(&record->zone), "address", server->address, "capacity_bytes",
        cli_json_number(record->capacity_bytes), "used_bytes", cli_json_number(used), "own_bytes",
        cli_json_number(record->own_bytes), "free_bytes", cli_json_number(record->free_bytes), "blocks",
        cli_json_number(record->blocks), "last_heartbeat_ms", cli_json_number(record->last_heartbeat_ms), "fenced",
        record->fenced, "draining", record->draining, "answer_us", cli_json_number(record->answer_us), "slow",
        record->slow, "certificate_ends_ms", cli_json_number(record->certificate_ends_ms), "gone",
        cli_json_text(&record->gone), "gone_ms", cli_json_number(record->gone_ms), "version",
        dfs_version_json(server->release));

    (void)json_object_update_new(
        json, json_pack("{s:s, s:s, s:s}", "host", server->host, "path", server->path, "device", server->device));
    if (server->has_overhead)
        (void)json_object_set_new(json, "overhead_bytes", cli_json_number(server->overhead_bytes));
    if (server->has_flags) {
        (void)json_object_set_new(json, "disk_failed", json_boolean((server->flags & DFS_SERVER_DISK_FAILED) != 0));
        (void)json_object_set_new(json, "fast", json_boolean((server->flags & DFS_SERVER_FAST) != 0));
    }
    return json;
}

json_t *cli_servers_json(const struct cli_servers *servers)
{
    json_t *array = json_array();

    for (size_t i = 0; i < servers->count; i++)
        (void)json_array_append_new(array, server_json(&servers->at[i]));
    return array;
}

/* Names ------------------------------------------------------------------------------------------------------------ */

struct cli_label cli_label_of(const struct cli_servers *servers, const struct dfs_id *node)
{
    struct dfs_text name = dfs_text_of("");
    struct cli_label label;
    char id[DFS_ID_TEXT_BYTES];
    size_t bearers = 0;

    dfs_id_print(node, id);
    for (size_t i = 0; i < servers->count; i++)
        if (dfs_id_equal(&servers->at[i].record->node, node))
            name = servers->at[i].record->name;
    for (size_t i = 0; i < servers->count; i++)
        bearers += dfs_text_equal(servers->at[i].record->name, name);
    if (name.count == 0)
        (void)snprintf(label.text, sizeof label.text, "%s", id);
    else if (bearers > 1)
        (void)snprintf(label.text, sizeof label.text, "%s (%.*s)", dfs_quote_text(name.at).text, ID_DIGITS, id);
    else
        (void)snprintf(label.text, sizeof label.text, "%s", dfs_quote_text(name.at).text);
    return label;
}

static bool is_meant(const struct cli_session *session, const struct cli_server *server, const char *typed)
{
    const char *alias = dfs_profile_name(&session->profile, &server->record->node);
    const bool is_id = strlen(typed) >= ID_DIGITS && strncasecmp(server->id, typed, strlen(typed)) == 0;

    return is_id || strcmp(server->record->name.at, typed) == 0 || (alias != nullptr && strcmp(alias, typed) == 0);
}

enum dfs_status cli_servers_pick(const struct cli_session *session, const struct cli_servers *servers, const char *what,
                                 const char *typed, const struct cli_server **ret_server)
{
    struct dfs_conf_text found = {};
    char words[CLI_WORDS_BYTES];
    unsigned count = 0;

    for (size_t i = 0; i < servers->count; i++) {
        if (!is_meant(session, &servers->at[i], typed))
            continue;
        if (count++ > 0)
            dfs_conf_text_add(&found, " and ");
        dfs_conf_text_add(&found, "%s", servers->at[i].id);
        *ret_server = &servers->at[i];
    }
    if (count == 0)
        return cli_fail(what, DFS_NOT_FOUND, "no data server has this name or ID; see dfs node list");
    (void)snprintf(words, sizeof words, "%u data servers have this name: %.400s; use the ID", count, found.bytes);
    dfs_conf_text_close(&found);
    if (count > 1)
        return cli_fail(what, DFS_BAD_USAGE, words);
    return DFS_OK;
}

enum dfs_status cli_server_find_running(struct cli_session *session, const char *what, const char *typed,
                                        struct dfs_id *ret_node)
{
    CLI_SCOPED(cli_servers) servers = {};
    const struct cli_server *server = nullptr;
    struct dfs_why why;
    enum dfs_status status = cli_servers_fetch(session, what, &servers);

    if (status == DFS_OK)
        status = cli_servers_pick(session, &servers, what, typed, &server);
    if (status != DFS_OK)
        return status;
    const enum dfs_node_state state = (enum dfs_node_state)server->record->state;

    if (state == DFS_NODE_ACTIVE || state == DFS_NODE_DRAINING || state == DFS_NODE_SUSPECT) {
        *ret_node = server->record->node;
        return DFS_OK;
    }
    dfs_why_set(&why, "the data server %s is %s, so its replicas cannot be read; start it, and retry",
                dfs_quote_text(typed).text, dfs_node_state_name(state));
    return cli_fail(what, DFS_UNAVAILABLE, why.text);
}
