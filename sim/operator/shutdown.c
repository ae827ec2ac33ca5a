/* The end of a cluster: a backup, an expiring certificate, the retirement of a data server, and clean stops. */
#include "core/base/mem.h"
#include "sim/operator/activities.h"
#include "sim/replicas/copies.h"
#include "sim/world/figures.h"

#define DAY_S UINT64_C(86400)
#define POLLS 600
#define POLL_NS (100 * DFS_MILLISECONDS)

/* What the administrator has changed must survive this. */
static void restart(struct sim_console *console, uint64_t number)
{
    sim_commands_restart(console, (uint32_t)(sim_world_draw(console->run->world, "operator-shutdown", number) % 3));
}

static void check_unknown(struct sim_console *console)
{
    struct dfs_w_member unknown = {.node = {{1}}};

    sim_console_subject(console, "an unknown ID");
    (void)SIM_REQUEST(console, DFS_NOT_FOUND, FORGET, forget, .node = unknown.node);
    (void)SIM_REQUEST(console, DFS_NOT_FOUND, DRAIN, drain, .node = unknown.node, .on = true);
    (void)SIM_REQUEST(console, DFS_NOT_FOUND, WITHOUT, without, .nodes = &unknown, .nodes_count = 1);
    (void)SIM_REQUEST(console, DFS_NOT_FOUND, LOST_REMOVE, lost_remove, .mark = 1);
    (void)SIM_REQUEST(console, DFS_NOT_FOUND, SESSION_CLOSE, session_close, .session = UINT64_MAX);
}

static void check_session(struct sim_console *console)
{
    sim_console_subject(console, "the list of sessions");
    const struct dfs_m_session_opened *opened =
        SIM_REQUEST(console, DFS_OK, SESSION_OPEN, session_open, .host = dfs_text_of("console"));

    if (opened == NULL)
        return;
    const uint64_t id = opened->session;
    const struct dfs_m_sessions_page *page = SIM_REQUEST(console, DFS_OK, SESSIONS, sessions, .after = id - 1);
    const struct dfs_w_session *session = page != NULL && page->sessions_count > 0 ? page->sessions : NULL;

    SIM_TRUE(console, session != NULL && session->id == id && !session->is_mount);
    SIM_TRUE(console, session != NULL && sim_text_is(session->user, "admin") && sim_text_is(session->host, "console"));
    SIM_TRUE(console, session != NULL && session->pins + session->locks + session->reservations == 0);
    page = SIM_REQUEST(console, DFS_OK, SESSIONS, sessions, .session = id);
    SIM_TRUE(console, page != NULL && page->holds_count + page->sessions_count == 0 && !page->more);
    (void)SIM_REQUEST(console, DFS_OK, SESSION_CLOSE, session_close, .session = id);
    page = SIM_REQUEST(console, DFS_OK, SESSIONS, sessions, .after = id - 1);
    SIM_TRUE(console, page != NULL && (page->sessions_count == 0 || page->sessions[0].id > id));
}

/* A single server sends the files of its disk. Several servers make theirs from the shared journal. */
static void check_backup_file(struct sim_console *console, struct dfs_id operation,
                              const struct dfs_w_backup_file *file)
{
    const struct sim_cluster *cluster = console->run->cluster;

    for (uint64_t offset = 0; offset < file->size_bytes; offset += DFS_BACKUP_PAGE_BYTES) {
        const struct dfs_m_backup_data *data = SIM_REQUEST(
            console, DFS_OK, BACKUP_READ, backup_read, .operation = operation, .name = file->name, .offset = offset);
        const struct sim_file *stored = sim_disk_find(cluster->meta.disk, SIM_NOW, file->name.at);
        const uint64_t left = file->size_bytes - offset;
        uint8_t bytes[DFS_BACKUP_PAGE_BYTES] = {0};
        uint32_t wrong_bytes = 0;

        if (data == NULL)
            return;
        SIM_EQUAL(console, data->offset, offset);
        SIM_EQUAL(console, data->count, left < sizeof bytes ? left : sizeof bytes);
        if (cluster->log != NULL)
            continue;
        SIM_TRUE(console, stored != NULL && sim_file_read(stored, SIM_NOW, offset, bytes, data->count) == data->count);
        for (uint32_t i = 0; i < data->count; i++)
            wrong_bytes +=
                i / 8 >= data->bytes_count || bytes[i] != (uint8_t)(data->bytes[i / 8].value >> (56 - i % 8 * 8));
        SIM_EQUAL(console, wrong_bytes, 0);
    }
}

static void check_backup(struct sim_console *console)
{
    sim_console_subject(console, "a backup");
    if (SIM_REQUEST(console, DFS_OK, BACKUP, backup, .mark = 0) == NULL)
        return;
    struct dfs_m_backup_files *backup = console->reply;

    console->reply = NULL;
    SIM_TRUE(console, backup->files_count > 0 && backup->taken_ms > 0);
    for (uint32_t i = 0; i < backup->files_count; i++)
        check_backup_file(console, backup->operation, &backup->files[i]);
    (void)SIM_REQUEST(console, DFS_OK, BACKUP_END, backup_end, .operation = backup->operation, .done = true,
                      .position = backup->position, .taken_ms = backup->taken_ms);
    restart(console, 1);
    const struct dfs_m_health_done *health = SIM_REQUEST(console, DFS_OK, HEALTH, health, 0);

    if (health != NULL)
        SIM_EQUAL(console, health->backup_ms, backup->taken_ms);
    dfs_free(backup);
}

/* The server's entry in the list; NULL: it has none. Valid until the next command. */
static const struct dfs_w_server *listed(struct sim_console *console, const struct sim_node *node)
{
    const struct dfs_m_nodes_2_page *page;
    struct dfs_id after = {{0}};

    do {
        page = SIM_REQUEST(console, DFS_OK, NODES_2, nodes_2, .after = after);
        for (uint32_t i = 0; page != NULL && i < page->servers_count; i++) {
            after = page->servers[i].node;
            if (dfs_id_equal(&after, &node->id))
                return &page->servers[i];
        }
    } while (page != NULL && page->more);
    return NULL;
}

static void check_drain(struct sim_console *console, const struct sim_node *node, bool drains)
{
    sim_console_subject(console, "the start or the end of a drain");
    (void)SIM_REQUEST(console, DFS_OK, DRAIN, drain, .node = node->id, .on = drains);
    restart(console, 2u + drains);
    const struct dfs_w_server *server = listed(console, node);

    SIM_TRUE(console, server != NULL && server->draining == drains);
}

/* The status warns 30 days before a certificate expires. */
static void check_certificate(struct sim_console *console, const struct sim_node *node, uint64_t days)
{
    struct dfs_peer peer = *sim_host_peer(node->host);
    bool is_known = false;

    sim_console_subject(console, "a certificate that expires in %u days", (unsigned)days);
    peer.expires_s = sim_host_wall(sim_cluster_meta_host(node->cluster)) / DFS_SECONDS + days * DAY_S;
    sim_host_peer_set(node->host, &peer);
    (void)sim_host_command(node->host, 1, DFS_DATA_RECONNECT, NULL, 0);
    for (unsigned i = 0; i < POLLS && !is_known; i++) {
        sim_console_sleep(console, POLL_NS);
        const struct dfs_w_server *server = listed(console, node);

        is_known =
            server != NULL && server->state == DFS_NODE_ACTIVE && server->certificate_ends_ms == peer.expires_s * 1000;
    }
    SIM_TRUE(console, is_known);
    const struct dfs_m_health_done *health = SIM_REQUEST(console, DFS_OK, HEALTH, health, 0);

    if (health != NULL)
        SIM_EQUAL(console, sim_findings(health, "CERTIFICATE_ENDS", &node->id), days <= 30);
}

static void stop(struct sim_console *console, struct sim_node *node, uint32_t code)
{
    if (node->host == NULL || !sim_cluster_stop(node->cluster, node->host, code))
        return;
    sim_console_subject(console, "stopping %s", sim_host_name(node->host));
    sim_console_await(console, &node->stopping);
    SIM_EQUAL(console, sim_host_is_up(node->host), false);
}

/* If its LEAVE was lost, a stopped server is a member until it is evicted. */
static enum dfs_node_state await_gone(struct sim_console *console, const struct sim_node *node)
{
    const struct dfs_w_server *server;

    for (unsigned i = 0; i < POLLS && (server = listed(console, node)) != NULL; i++) {
        if (server->state == DFS_NODE_MAINTENANCE || server->state == DFS_NODE_EVICTED)
            return (enum dfs_node_state)server->state;
        sim_console_sleep(console, POLL_NS);
    }
    return DFS_NODE_ACTIVE;
}

static void retire(struct sim_console *console, struct sim_node *node, bool revoke)
{
    const dfs_time_ns begin = sim_run_time(console->run);

    sim_console_subject(console, "forgetting a member");
    (void)SIM_REQUEST(console, DFS_REFUSED, FORGET, forget, .node = node->id, .force = true);
    stop(console, node, DFS_DATA_LEAVE);
    sim_console_subject(console, "forgetting a stopped server");
    (void)SIM_REQUEST(console, DFS_OK, HEALTH, health, 0); /* for the checker `status` */
    if (await_gone(console, node) == DFS_NODE_MAINTENANCE &&
        node->cluster->options.settings.maintenance_ns >=
            (int64_t)(sim_run_time(console->run) - begin + 8 * DFS_SECONDS))
        (void)SIM_REQUEST(console, DFS_REFUSED, FORGET, forget, .node = node->id);
    (void)SIM_REQUEST(console, DFS_OK, FORGET, forget, .node = node->id, .force = !revoke, .revoke = revoke);
    restart(console, 4);
    (void)SIM_REQUEST(console, DFS_NOT_FOUND, FORGET, forget, .node = node->id);
    SIM_TRUE(console, listed(console, node) == NULL);
    const struct dfs_m_health_done *health = SIM_REQUEST(console, DFS_OK, HEALTH, health, 0);

    if (health != NULL)
        SIM_EQUAL(console, sim_findings(health, "SERVER_GONE", &node->id), 0);
}

void sim_shutdown_check(struct sim_console *console)
{
    static const uint64_t days[] = {0, 30, 31};
    struct sim_cluster *cluster = console->run->cluster;
    const uint64_t drawn = sim_world_draw(cluster->world, "operator-shutdown", 0);
    const uint32_t data = (uint32_t)(drawn >> 32) % cluster->options.data;

    check_unknown(console);
    check_session(console);
    check_backup(console);
    if (sim_copies_active_since(console->run, data) != DFS_NEVER) {
        check_drain(console, &cluster->data[data], true);
        check_drain(console, &cluster->data[data], false);
        check_certificate(console, &cluster->data[data], days[drawn % 3]);
        retire(console, &cluster->data[data], drawn % 2 == 0);
    }
    for (uint32_t i = 0; i < sim_cluster_metas(cluster); i++)
        stop(console, sim_cluster_meta_node(cluster, i), DFS_META_STOP);
    for (uint32_t i = 0; i < cluster->options.data; i++)
        stop(console, &cluster->data[i], DFS_DATA_LEAVE);
    stop(console, &cluster->auth, DFS_AUTH_STOP);
    stop(console, &cluster->auth2, DFS_AUTH_STOP);
    sim_console_report(console, "commands");
}
