#include "apps/common/control/moves.h"

#include "apps/common/own_address.h"

#include <pthread.h>
#include <stdio.h>

static pthread_mutex_t writing = PTHREAD_MUTEX_INITIALIZER;

struct key {
    char text[DFS_ID_TEXT_BYTES];
};

static struct key key_of(const struct control_host *host)
{
    struct key key;

    dfs_id_print(&host->auth_node, key.text);
    return key;
}

static bool read_address(json_t *json, struct dfs_addr *ret_addr)
{
    return json_is_string(json) && dfs_address_resolve(json_string_value(json), ret_addr, NULL) == DFS_OK;
}

void control_host_move(struct control_host *host, const struct dfs_addr *to)
{
    host->etcd = dfs_address_with_ip_of(host->etcd, to);
    if (control_is(host, DFS_HOST_WITNESS))
        return;
    host->meta = dfs_address_with_ip_of(host->meta, to);
    host->auth = dfs_address_with_ip_of(host->auth, to);
}

/* A list with any other address is newer than the move. Returns whether the address was corrected. */
static bool apply_move(json_t *move, struct control_host *host)
{
    json_t *formers = json_object_get(move, "former");
    struct dfs_addr present;
    bool is_outdated = false;

    host->former_count = 0;
    if (!read_address(json_object_get(move, "address"), &present))
        return false;
    for (size_t i = 0; i < json_array_size(formers) && host->former_count < CONTROL_FORMER_MAX; i++) {
        struct dfs_addr *former = &host->former[host->former_count];

        if (!read_address(json_array_get(formers, i), former))
            continue;
        is_outdated |= dfs_address_has_ip_of(former, &host->etcd);
        host->former_count++;
    }
    if (is_outdated)
        control_host_move(host, &present);
    return is_outdated;
}

void control_moves_apply(const char *directory, struct control_hosts *hosts)
{
    json_t *moves = control_read_json(directory, CONTROL_MOVES_FILE);

    for (int i = 0; i < hosts->count; i++)
        hosts->has_unrecorded_move |= apply_move(json_object_get(moves, key_of(&hosts->at[i]).text), &hosts->at[i]);
    json_decref(moves);
}

/* The oldest addresses are kept, because they are the most likely to be in etcd. */
static json_t *move_json(const struct control_host *host, const struct dfs_addr *to)
{
    json_t *formers = json_array();

    for (int i = 0; i < host->former_count && json_array_size(formers) < CONTROL_FORMER_MAX - 1; i++)
        if (!dfs_address_has_ip_of(&host->former[i], to) && !dfs_address_has_ip_of(&host->former[i], &host->etcd))
            (void)json_array_append_new(formers, control_address_json("", host->former[i]));
    (void)json_array_append_new(formers, control_address_json("", host->etcd));
    return json_pack("{s:o, s:o}", "address", control_address_json("", dfs_address_with_ip_of(host->etcd, to)),
                     "former", formers);
}

enum dfs_status control_moves_record(const char *directory, const struct control_host *host, const struct dfs_addr *to,
                                     struct dfs_why *ret_why)
{
    char before[DFS_ADDRESS_TEXT_BYTES];
    char after[DFS_ADDRESS_TEXT_BYTES];

    if (dfs_address_has_ip_of(&host->etcd, to))
        return DFS_OK;
    (void)pthread_mutex_lock(&writing);
    json_t *moves = control_read_json(directory, CONTROL_MOVES_FILE);

    if (!json_is_object(moves)) {
        json_decref(moves);
        moves = json_object();
    }
    (void)json_object_set_new(moves, key_of(host).text, move_json(host, to));
    const enum dfs_status status = control_write_json(directory, CONTROL_MOVES_FILE, moves, ret_why);

    (void)pthread_mutex_unlock(&writing);
    if (status == DFS_OK)
        dfs_log(DFS_LOG_INFO, "address", "%s has moved from %s to %s", host->name,
                dfs_address_print_ip(&host->etcd, before), dfs_address_print_ip(to, after));
    return status;
}

void control_moves_forget(const char *directory, const struct control_hosts *hosts)
{
    struct control_hosts now = *hosts;

    (void)pthread_mutex_lock(&writing);
    control_moves_apply(directory, &now); /* another thread may just have recorded a move */
    if (!now.has_unrecorded_move)
        control_remove(directory, CONTROL_MOVES_FILE);
    (void)pthread_mutex_unlock(&writing);
}

bool control_resolve_name(const char *name, struct dfs_addr *ret_ip)
{
    char text[DFS_ADDRESS_TEXT_BYTES];

    (void)snprintf(text, sizeof text, "%s:" DFS_PORT_AUTH, name);
    return dfs_address_resolve(text, ret_ip, NULL) == DFS_OK && !dfs_address_is_loopback(ret_ip);
}

bool control_present_address(const char *name, struct dfs_addr *ret_ip)
{
    return (control_resolve_name(name, ret_ip) && dfs_address_is_own(ret_ip)) || dfs_address_guess(ret_ip) > 0;
}
