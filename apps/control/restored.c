#include "apps/control/restored.h"

#include "apps/common/control/call.h"
#include "apps/common/control/moves.h"
#include "apps/common/own_address.h"

#include <stdio.h>
#include <string.h>

/* Debian maps a host's own name to 127.0.1.1, which data servers cannot reach. A recovered host may have moved. */
static void prefer_present(const char *name, bool was_listed, struct dfs_addr *addr)
{
    static const uint8_t own_name[16] = {[10] = 0xff, 0xff, 127, 0, 1, 1};
    const bool is_useless =
        memcmp(addr->ip, own_name, sizeof own_name) == 0 || (was_listed && !dfs_address_is_own(addr));
    struct dfs_addr present;

    if (is_useless && control_present_address(name, &present))
        *addr = dfs_address_with_ip_of(*addr, &present);
}

static enum dfs_status replace_hosts(struct control_local *local, const struct control_restored *note,
                                     struct dfs_why *ret_why)
{
    struct control_hosts hosts = {0};
    struct dfs_addr addr;
    enum dfs_status status = dfs_address_resolve(note->address, &addr, ret_why);

    if (status == DFS_OK)
        status = control_fetch_hosts(local, &hosts, ret_why);
    if (status != DFS_OK)
        return status;
    if (hosts.is_shared) {
        dfs_why_set(ret_why,
                    "%s/" CONTROL_RESTORED_FILE " is outdated, because the journal is in etcd; delete the file",
                    local->directory);
        return DFS_REFUSED;
    }
    if (control_name_is_valid(note->name))
        (void)snprintf(local->name, sizeof local->name, "%s", note->name);
    hosts.flags = (hosts.flags / CONTROL_GENERATION + 1) * CONTROL_GENERATION;
    prefer_present(local->name, control_find_node(&hosts, &local->node) >= 0, &addr);
    hosts.count = 1;
    hosts.at[0] = control_local_entry(local, addr);
    return control_store_hosts(local, &hosts, ret_why);
}

enum dfs_status restored_complete(const char *directory, struct dfs_why *ret_why)
{
    CONTROL_SCOPED(restored) note = control_load_restored(directory, CONTROL_RESTORED_FILE);
    struct control_local local;
    enum dfs_status status = control_local_read(directory, &local, ret_why);

    if (status == DFS_OK)
        status = replace_hosts(&local, &note, ret_why);
    /* The host may have been a control host before. */
    if (status == DFS_OK)
        status = control_set_aside(local.etcd_dir.text, ret_why);
    if (status != DFS_OK)
        return status;
    control_remove(directory, CONTROL_HOSTS_FILE);
    control_remove(directory, CONTROL_MOVES_FILE);
    control_remove(directory, CONTROL_TOKENS_FILE);
    control_remove(directory, CONTROL_REMOVED_FILE);
    control_remove(directory, CONTROL_ETCD_CA);
    status = control_local_write(&local, ret_why);
    if (status == DFS_OK) {
        control_remove(directory, CONTROL_RESTORED_FILE);
        dfs_log(DFS_LOG_INFO, "restored", "%s is now the only control host", local.name);
    }
    return status;
}
