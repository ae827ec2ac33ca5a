#include "apps/common/control/hosts.h"

#include "apps/common/setup/making.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct dfs_addr control_address(const struct control_host *host, enum control_port port)
{
    struct dfs_addr addr = host->etcd;

    addr.port = (uint16_t)(addr.port + CONTROL_PORT_ETCD - (int)port);
    return addr;
}

bool control_name_is_valid(const char *name)
{
    for (const char *at = name; *at != '\0'; at++)
        if (!isalnum((unsigned char)*at) && (at == name || strchr(".-_", *at) == NULL))
            return false;
    return name[0] != '\0' && strlen(name) <= DFS_SERVER_NAME_BYTES_MAX;
}

struct dfs_id control_id_of(const uint8_t fingerprint[DFS_FINGERPRINT_BYTES], enum dfs_role role)
{
    struct dfs_id id;

    memcpy(id.bytes, fingerprint + (role == DFS_ROLE_META ? sizeof id.bytes : 0), sizeof id.bytes);
    dfs_id_make_random(&id);
    return id;
}

int control_find_name(const struct control_hosts *hosts, const char *name)
{
    for (int i = 0; i < hosts->count; i++)
        if (strcmp(hosts->at[i].name, name) == 0)
            return i;
    return -1;
}

int control_find_node(const struct control_hosts *hosts, const struct dfs_id *node)
{
    for (int i = 0; i < hosts->count && !dfs_id_is_zero(node); i++)
        if (dfs_id_equal(&hosts->at[i].meta_node, node) || dfs_id_equal(&hosts->at[i].auth_node, node))
            return i;
    return -1;
}

int control_find_flag(const struct control_hosts *hosts, uint32_t flag)
{
    for (int i = 0; i < hosts->count; i++)
        if (control_is(&hosts->at[i], flag))
            return i;
    return -1;
}

bool control_is_revoked(const struct control_hosts *hosts, const struct dfs_id *node)
{
    for (uint32_t i = 0; i < hosts->revoked_count; i++)
        if (dfs_id_equal(&hosts->revoked[i], node))
            return true;
    return false;
}

/* Revisions from before and after a cluster's restore are not comparable. A restore starts a new generation, and gives
 * the leader a new identity. */
bool control_hosts_are_outdated(const struct control_hosts *fetched, const struct control_hosts *known)
{
    return fetched->revision < known->revision ||
           fetched->flags / CONTROL_GENERATION < known->flags / CONTROL_GENERATION ||
           (control_find_node(fetched, &fetched->leader) < 0 && control_find_node(known, &fetched->leader) >= 0);
}

void control_hosts_drop(struct control_hosts *hosts, int index)
{
    hosts->count--;
    memmove(&hosts->at[index], &hosts->at[index + 1], (size_t)(hosts->count - index) * sizeof hosts->at[0]);
    if ((hosts->flags & CONTROL_COMMITTED) != 0)
        return;
    hosts->flags += CONTROL_GENERATION;
    for (int i = 0; i < hosts->count; i++) {
        hosts->at[i].member = 0;
        hosts->at[i].flags &= ~CONTROL_HOST_VOTER;
    }
}

void control_hosts_from_wire(const struct dfs_m_hosts_done *message, struct control_hosts *ret_hosts)
{
    *ret_hosts = (struct control_hosts){.revision = message->revision,
                                        .flags = message->flags,
                                        .count = (int)message->hosts_count,
                                        .leader = message->leader,
                                        .is_shared = message->is_shared != 0,
                                        .auth_edition = message->auth_edition,
                                        .revoked_count = message->revoked_count};
    for (int i = 0; i < ret_hosts->count; i++) {
        const struct dfs_w_host *from = &message->hosts[i];
        struct control_host *host = &ret_hosts->at[i];

        *host = (struct control_host){.flags = from->flags,
                                      .meta_node = from->meta_node,
                                      .auth_node = from->auth_node,
                                      .meta = from->meta,
                                      .auth = from->auth,
                                      .etcd = from->etcd,
                                      .member = from->etcd_member,
                                      .has_metadata = (message->ready >> i & 1) != 0,
                                      .is_in_sync = (message->in_sync >> i & 1) != 0};
        (void)snprintf(host->name, sizeof host->name, "%.*s", (int)from->name.count, from->name.at);
    }
    for (uint32_t i = 0; i < message->revoked_count; i++)
        ret_hosts->revoked[i] = message->revoked[i].node;
}

/* JSON ------------------------------------------------------------------------------------------------------------- */

static const char *control_text(json_t *object, const char *key)
{
    const char *text = json_string_value(json_object_get(object, key));

    return text != NULL ? text : "";
}

static uint64_t control_number(json_t *object, const char *key)
{
    return (uint64_t)json_integer_value(json_object_get(object, key));
}

struct control_address_text control_address_text(struct dfs_addr addr)
{
    struct control_address_text printed;

    dfs_address_print(&addr, printed.text);
    return printed;
}

json_t *control_address_json(const char *prefix, struct dfs_addr addr)
{
    return json_sprintf("%s%s", prefix, control_address_text(addr).text);
}

json_t *control_hosts_to_json(const struct control_hosts *hosts)
{
    json_t *list = json_array();
    json_t *revoked = json_array();

    for (uint32_t i = 0; i < hosts->revoked_count; i++)
        (void)json_array_append_new(revoked, making_id_json(&hosts->revoked[i]));
    for (int i = 0; i < hosts->count; i++) {
        const struct control_host *host = &hosts->at[i];

        (void)json_array_append_new(
            list,
            json_pack("{s:s, s:I, s:o, s:o, s:i, s:i, s:o, s:o, s:b}", "name", host->name, "flags",
                      (json_int_t)host->flags, "meta_node", making_id_json(&host->meta_node), "auth_node",
                      making_id_json(&host->auth_node), "meta_port", host->meta.port, "auth_port", host->auth.port,
                      "etcd", control_address_json("", host->etcd), "member",
                      json_sprintf("%llx", (unsigned long long)host->member), "has_metadata", host->has_metadata));
    }
    return json_pack("{s:I, s:I, s:o, s:b, s:o, s:o}", "revision", (json_int_t)hosts->revision, "flags",
                     (json_int_t)hosts->flags, "leader", making_id_json(&hosts->leader), "shared", hosts->is_shared,
                     "hosts", list, "revoked", revoked);
}

static bool host_from_json(json_t *json, struct control_host *host)
{
    if (!control_name_is_valid(control_text(json, "name")) ||
        !dfs_id_parse(control_text(json, "meta_node"), &host->meta_node) ||
        !dfs_id_parse(control_text(json, "auth_node"), &host->auth_node) ||
        dfs_address_resolve(control_text(json, "etcd"), &host->etcd, NULL) != DFS_OK)
        return false;
    (void)snprintf(host->name, sizeof host->name, "%s", control_text(json, "name"));
    host->flags = (uint32_t)control_number(json, "flags");
    host->member = strtoull(control_text(json, "member"), NULL, 16);
    host->has_metadata = json_is_true(json_object_get(json, "has_metadata"));
    host->meta = host->auth = host->etcd;
    host->meta.port = (uint16_t)control_number(json, "meta_port");
    host->auth.port = (uint16_t)control_number(json, "auth_port");
    return true;
}

bool control_hosts_from_json(json_t *json, struct control_hosts *ret_hosts)
{
    json_t *list = json_object_get(json, "hosts");
    json_t *revoked = json_object_get(json, "revoked");
    struct control_hosts hosts = {.revision = control_number(json, "revision"),
                                  .flags = (uint32_t)control_number(json, "flags"),
                                  .is_shared = json_is_true(json_object_get(json, "shared"))};

    if (json_array_size(list) > DFS_METADATA_MAX || !dfs_id_parse(control_text(json, "leader"), &hosts.leader))
        return false;
    for (size_t i = 0; i < json_array_size(list); i++)
        if (!host_from_json(json_array_get(list, i), &hosts.at[hosts.count++]))
            return false;
    for (size_t i = 0; i < json_array_size(revoked); i++) {
        const char *text = json_string_value(json_array_get(revoked, i));

        if (i == DFS_REVOKED_MAX || text == NULL || !dfs_id_parse(text, &hosts.revoked[hosts.revoked_count++]))
            return false;
    }
    *ret_hosts = hosts;
    return true;
}

/* While hosts exchange their addresses, two may be listed at one. A configuration must not have it twice. */
static bool repeats_address(const struct control_hosts *hosts, int index)
{
    for (int i = 0; i < index; i++)
        if (dfs_addr_equal(&hosts->at[i].etcd, &hosts->at[index].etcd))
            return true;
    return false;
}

static json_t *servers_json(const struct control_hosts *hosts, bool of_etcd, int own)
{
    struct dfs_conf_text list = {0};

    for (int i = 0; i < hosts->count; i++) {
        const struct control_host *host = &hosts->at[i];
        char text[DFS_ADDRESS_TEXT_BYTES];

        if (of_etcd ? control_is(host, DFS_HOST_JOINING) && i != own : !control_serves(host))
            continue;
        if (list.count > 0 && repeats_address(hosts, i))
            continue;
        dfs_address_print(of_etcd ? &host->etcd : &host->auth, text);
        dfs_conf_text_add(&list, "%s%s%s", list.count > 0 ? "," : "", of_etcd ? "https://" : "", text);
    }
    json_t *json = json_string(list.bytes);

    dfs_conf_text_close(&list);
    return json;
}

json_t *control_auth_servers(const struct control_hosts *hosts)
{
    return servers_json(hosts, false, -1);
}

json_t *control_journal_servers(const struct control_hosts *hosts, int own)
{
    return servers_json(hosts, true, own);
}
