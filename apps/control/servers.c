#include "apps/control/servers.h"

#include "apps/common/auth/stored_rank.h"
#include "apps/common/control/record.h"
#include "apps/common/daemon/line_socket.h"
#include "apps/common/daemon/orders.h"
#include "apps/common/own_address.h"

#define PROMOTE_MS 5000

static enum dfs_status refuse_unreadable(const struct control_local *local, const char *name, struct dfs_why *ret_why)
{
    dfs_why_set(ret_why, "%s/%s is unreadable or not valid JSON", local->directory, name);
    return DFS_BAD_CONFIG;
}

/* The server refuses while it still hears the old primary. A managed one waits for the metadata leader's order. */
static enum dfs_status promote(const struct control_local *local, struct dfs_why *ret_why)
{
    struct dfs_conf_text line = {0};
    const enum dfs_status status =
        dfs_line_socket_ask(local->auth.control, "{\"promote\":{}}", PROMOTE_MS, &line, ret_why);

    if (status != DFS_OK)
        return status;
    CONTROL_SCOPED(auth_answer) answer = control_read_auth_answer(json_loadb(line.bytes, line.count, 0, NULL));

    dfs_conf_text_close(&line);
    if (!answer.ok) {
        dfs_why_set(ret_why, "%s", answer.error);
        return DFS_REFUSED;
    }
    dfs_log(DFS_LOG_INFO, "auth", "this host's auth server is now the primary");
    return DFS_OK;
}

enum dfs_status servers_tend_auth(const struct control_local *local, const struct control_hosts *hosts, int own,
                                  struct dfs_why *ret_why)
{
    const int primary = control_find_flag(hosts, DFS_HOST_PRIMARY);
    const char *file = "auth.json";

    if (control_is(&hosts->at[own], CONTROL_HOST_LEAVING))
        return control_write_text(local->directory, "auth.json" DFS_ORDER_REMOVED, "", ret_why);
    CONTROL_SCOPED(config) config = control_load_config(local->directory, file);

    if (config.source == nullptr)
        return refuse_unreadable(local, file, ret_why);
    if (primary == own && json_object_del(config.source, "follow") == 0) {
        const enum dfs_status status = promote(local, ret_why);

        if (status != DFS_OK)
            return status;
    } else if (primary != own && primary >= 0 &&
               strcmp(config.follow, control_address_text(hosts->at[primary].auth).text) != 0) {
        (void)json_object_set_new(config.source, "follow", control_address_json("", hosts->at[primary].auth));
        /* A managed server learns the new primary without a restart. */
        if (!dfs_stored_rank(&local->auth).is_managed)
            file = "auth.json" DFS_ORDER_NEXT;
    } else {
        return DFS_OK;
    }
    return control_write_json(local->directory, file, json_incref(config.source), ret_why);
}

static bool advertises_former(const char *advertise, const struct control_host *own)
{
    bool is_former = false;

    for (int i = 0; i < own->former_count; i++)
        is_former |=
            strcmp(advertise, control_address_text(dfs_address_with_ip_of(own->meta, &own->former[i])).text) == 0;
    return is_former && strcmp(advertise, control_address_text(own->meta).text) != 0;
}

enum dfs_status servers_tend_meta(const struct control_local *local, const struct control_hosts *hosts, int own,
                                  struct dfs_why *ret_why)
{
    const char *file = "meta.json";

    /* The server is about to replace the file. */
    if (control_has(local->directory, "meta.json" DFS_ORDER_NEXT))
        return DFS_OK;
    CONTROL_SCOPED(config) config = control_load_config(local->directory, file);

    if (config.source == nullptr)
        return refuse_unreadable(local, file, ret_why);
    json_auto_t *wanted = json_copy(config.source);

    (void)json_object_set_new(wanted, "auth", control_auth_servers(hosts));
    if (config.journal_servers[0] != '\0')
        (void)json_object_set_new(wanted, "journal_servers", control_journal_servers(hosts, own));
    if (advertises_former(config.advertise, &hosts->at[own])) {
        (void)json_object_set_new(wanted, "advertise", control_address_json("", hosts->at[own].meta));
        file = "meta.json" DFS_ORDER_NEXT;
    }
    if (json_equal(wanted, config.source))
        return DFS_OK;
    return control_write_json(local->directory, file, json_incref(wanted), ret_why);
}

enum dfs_status servers_move_journal(const struct control_local *local, const struct control_hosts *hosts, int own,
                                     struct dfs_why *ret_why)
{
    if (control_has(local->directory, "meta.json" DFS_ORDER_NEXT))
        return DFS_EXISTS;
    CONTROL_SCOPED(config) config = control_load_config(local->directory, "meta.json");

    if (config.source == nullptr)
        return refuse_unreadable(local, "meta.json", ret_why);
    if (config.journal_servers[0] != '\0')
        return DFS_EXISTS;
    const enum dfs_status status = control_write_text(local->directory, "meta.json" DFS_ORDER_MOVE, "", ret_why);

    if (status != DFS_OK)
        return status;
    control_use_etcd(config.source, hosts, own);
    return control_write_json(local->directory, "meta.json" DFS_ORDER_NEXT, json_incref(config.source), ret_why);
}

enum dfs_status servers_retire(const struct control_local *local, struct dfs_why *ret_why)
{
    enum dfs_status status = DFS_OK;

    if (!local->is_witness)
        status = control_write_text(local->directory, "auth.json" DFS_ORDER_REMOVED, "", ret_why);
    if (status == DFS_OK && !local->is_witness)
        status = control_write_text(local->directory, "meta.json" DFS_ORDER_REMOVED, "", ret_why);
    if (status != DFS_OK)
        return status;
    return control_write_text(local->directory, CONTROL_REMOVED_FILE, "", ret_why);
}
