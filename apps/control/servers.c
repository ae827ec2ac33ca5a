#include "apps/control/servers.h"

#include "apps/common/auth/stored_rank.h"
#include "apps/common/daemon/line_socket.h"
#include "apps/common/daemon/orders.h"
#include "apps/common/own_address.h"

#define PROMOTE_MS 5000

static json_t *read_config(const struct control_local *local, const char *name, struct dfs_why *ret_why)
{
    json_t *config = control_read_json(local->directory, name);

    if (config == NULL)
        dfs_why_set(ret_why, "%s/%s is unreadable or not valid JSON", local->directory, name);
    return config;
}

/* Returns whether that changes the configuration. */
static bool set_key(json_t *config, const char *key, json_t *take_value)
{
    const bool differs = !json_equal(json_object_get(config, key), take_value);

    return json_object_set_new(config, key, take_value) == 0 && differs;
}

/* The server refuses while it still hears the old primary. A managed one waits for the metadata leader's order. */
static enum dfs_status promote(const struct control_local *local, struct dfs_why *ret_why)
{
    struct dfs_conf_text line = {0};
    enum dfs_status status = dfs_line_socket_ask(local->auth.control, "{\"promote\":{}}", PROMOTE_MS, &line, ret_why);

    if (status != DFS_OK)
        return status;
    json_t *reply = json_loadb(line.bytes, line.count, 0, NULL);

    if (json_is_true(json_object_get(reply, "ok"))) {
        dfs_log(DFS_LOG_INFO, "auth", "this host's auth server is now the primary");
    } else {
        dfs_why_set(ret_why, "%s", control_text(reply, "error"));
        status = DFS_REFUSED;
    }
    json_decref(reply);
    dfs_conf_text_close(&line);
    return status;
}

enum dfs_status servers_tend_auth(const struct control_local *local, const struct control_hosts *hosts, int own,
                                  struct dfs_why *ret_why)
{
    const int primary = control_find_flag(hosts, DFS_HOST_PRIMARY);

    if (control_is(&hosts->at[own], CONTROL_HOST_LEAVING))
        return control_write_text(local->directory, "auth.json" DFS_ORDER_REMOVED, "", ret_why);
    json_t *config = read_config(local, "auth.json", ret_why);
    enum dfs_status status = DFS_OK;

    if (config == NULL)
        return DFS_BAD_CONFIG;
    if (primary == own && json_object_del(config, "follow") == 0) {
        status = promote(local, ret_why);
        if (status == DFS_OK)
            status = control_write_json(local->directory, "auth.json", json_incref(config), ret_why);
    } else if (primary != own && primary >= 0 &&
               set_key(config, "follow", control_address_json("", hosts->at[primary].auth))) {
        /* A managed server learns the new primary without a restart. */
        const char *name = dfs_stored_rank(&local->auth).is_managed ? "auth.json" : "auth.json" DFS_ORDER_NEXT;

        status = control_write_json(local->directory, name, json_incref(config), ret_why);
    }
    json_decref(config);
    return status;
}

static bool advertises_former(json_t *config, const struct control_host *own)
{
    bool is_former = false;

    for (int i = 0; i < own->former_count; i++) {
        json_t *former = control_address_json("", dfs_address_with_ip_of(own->meta, &own->former[i]));

        is_former |= json_equal(json_object_get(config, "advertise"), former);
        json_decref(former);
    }
    return is_former;
}

enum dfs_status servers_tend_meta(const struct control_local *local, const struct control_hosts *hosts, int own,
                                  struct dfs_why *ret_why)
{
    /* The server is about to replace the file. */
    if (control_has(local->directory, "meta.json" DFS_ORDER_NEXT))
        return DFS_OK;
    json_t *config = read_config(local, "meta.json", ret_why);

    if (config == NULL)
        return DFS_BAD_CONFIG;
    bool has_changed = set_key(config, "auth", control_auth_servers(hosts));

    if (json_object_get(config, "journal_servers") != NULL)
        has_changed |= set_key(config, "journal_servers", control_journal_servers(hosts, own));
    if (advertises_former(config, &hosts->at[own]) &&
        set_key(config, "advertise", control_address_json("", hosts->at[own].meta)))
        return control_write_json(local->directory, "meta.json" DFS_ORDER_NEXT, config, ret_why);
    if (has_changed)
        return control_write_json(local->directory, "meta.json", config, ret_why);
    json_decref(config);
    return DFS_OK;
}

enum dfs_status servers_move_journal(const struct control_local *local, const struct control_hosts *hosts, int own,
                                     struct dfs_why *ret_why)
{
    if (control_has(local->directory, "meta.json" DFS_ORDER_NEXT))
        return DFS_EXISTS;
    json_t *config = read_config(local, "meta.json", ret_why);

    if (config == NULL)
        return DFS_BAD_CONFIG;
    enum dfs_status status = json_object_get(config, "journal_servers") != NULL
                                 ? DFS_EXISTS
                                 : control_write_text(local->directory, "meta.json" DFS_ORDER_MOVE, "", ret_why);

    control_use_etcd(config, hosts, own);
    if (status == DFS_OK)
        status = control_write_json(local->directory, "meta.json" DFS_ORDER_NEXT, json_incref(config), ret_why);
    json_decref(config);
    return status;
}

enum dfs_status servers_retire(const struct control_local *local, struct dfs_why *ret_why)
{
    enum dfs_status status = DFS_OK;

    if (!local->is_witness)
        status = control_write_text(local->directory, "auth.json" DFS_ORDER_REMOVED, "", ret_why);
    if (status == DFS_OK && !local->is_witness)
        status = control_write_text(local->directory, "meta.json" DFS_ORDER_REMOVED, "", ret_why);
    return status == DFS_OK ? control_write_text(local->directory, CONTROL_REMOVED_FILE, "", ret_why) : status;
}
