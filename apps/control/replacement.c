#include "apps/control/replacement.h"

#include "apps/common/os/file.h"
#include "apps/control/etcd_admin.h"
#include "apps/control/request.h"

#include <errno.h>
#include <stdio.h>
#include <sys/statvfs.h>
#include <unistd.h>

/* Below etcd's directory. It has the data of the last member that was replaced. */
#define SET_ASIDE_NAME "replaced"

/* etcd reserves two log files of 64 MB when it starts. */
#define FREE_BYTES_MIN (UINT64_C(160) << 20)

enum dfs_status request_on_replace(struct request *request, const struct control_replace_request *ask)
{
    struct control_host *host = request->sender;
    const uint32_t flags = host->flags;

    if (ask->emptied && host->member == 0)
        host->flags &= ~CONTROL_HOST_REPLACING;
    if (ask->broken && control_member_is_replaceable(&request->hosts, host))
        host->flags |= CONTROL_HOST_REPLACING;
    if (host->flags != flags) {
        const enum dfs_status status = control_store_hosts(request->local, &request->hosts, &request->why);

        if (status != DFS_OK)
            return status;
    }
    const struct control_replace_reply reply = {.removed =
                                                    control_is(host, CONTROL_HOST_REPLACING) && host->member == 0};

    return REQUEST_REPLY(request, replace, &reply);
}

static enum dfs_status ask_any(const struct control_local *local, const struct control_hosts *hosts,
                               struct control_replace_request ask, bool *ret_is_removed, struct dfs_why *ret_why)
{
    CONTROL_SCOPED(replace_reply) reply = {};
    struct dfs_why why = {.text = "no control host serves"};
    enum dfs_status status = DFS_UNAVAILABLE;

    for (int i = 0; i < hosts->count && status != DFS_OK; i++) {
        const struct control_route route = control_route_to(local, &hosts->at[i]);

        if (control_serves(&hosts->at[i]))
            status = control_ask_replace(&route, &ask, &reply, &why);
    }
    if (status != DFS_OK)
        dfs_why_set(ret_why, "etcd's member on this host cannot be replaced yet: %s", why.text);
    *ret_is_removed = reply.removed;
    return status;
}

static bool has_space(const char *directory)
{
    struct statvfs facts;

    if (access(directory, W_OK) != 0 || statvfs(directory, &facts) != 0)
        return false;
    const bool has_inodes = facts.f_files == 0 || facts.f_favail > 0;

    return has_inodes && (uint64_t)facts.f_bavail * facts.f_frsize >= FREE_BYTES_MIN;
}

/* Why an empty member would fail too, or the others cannot spare this one; nullptr: the data is to blame. The members
 * respond only if this host's certificates are valid. */
static const char *obstacle_of(const struct etcd_process *process, const struct control_local *local,
                               const struct control_hosts *hosts, int own)
{
    struct control_members members;
    struct control_etcd etcd;
    struct dfs_why why;

    if (process->is_port_taken)
        return "another process uses its port; stop that process";
    if (!has_space(local->etcd_dir.text) || !has_space(etcd_process_data_dir(local, process->generation).text))
        return "its directory is missing, read-only or nearly full; check that disk";
    etcd_admin_observe(local, hosts, &members, nullptr);
    if (!control_has_majority_without(hosts, &members, own))
        return "too few other members respond to replace it; start them, or run dfs control recover if they are lost";
    members.at[own].release = (struct control_release){};
    if (control_find_etcd(&etcd, &why) != DFS_OK ||
        !control_release_can_join(etcd.release, control_cluster_release(&members, etcd.release)))
        return "this host needs the same minor version of etcd as the others";
    return nullptr;
}

static enum dfs_status set_aside(struct etcd_process *process, const struct control_local *local,
                                 struct dfs_why *ret_why)
{
    const struct control_path data_dir = etcd_process_data_dir(local, process->generation);
    const struct control_path kept = control_path(local->etcd_dir.text, SET_ASIDE_NAME);

    etcd_process_stop(process);
    *process = (struct etcd_process){.generation = process->generation};
    if (dfs_directory_exists(data_dir.text)) {
        etcd_process_remove_data(kept.text);
        if (rename(data_dir.text, kept.text) != 0)
            return dfs_file_failed(data_dir.text, errno, ret_why);
        dfs_log(DFS_LOG_WARNING, "etcd", "replacing this host's member; its data was moved to %s", kept.text);
    }
    return control_sync_directory(local->etcd_dir.text, ret_why);
}

enum dfs_status replacement_tend(struct etcd_process *process, const struct control_local *local,
                                 const struct control_hosts *hosts, int own, struct dfs_why *ret_why)
{
    const bool is_marked = control_is(&hosts->at[own], CONTROL_HOST_REPLACING);
    bool is_removed = false;

    if (!is_marked && (!process->is_broken || !control_member_is_replaceable(hosts, &hosts->at[own])))
        return DFS_OK;
    const char *obstacle = is_marked ? nullptr : obstacle_of(process, local, hosts, own);

    if (obstacle != nullptr) {
        dfs_why_set(ret_why, "etcd cannot start: %s", obstacle);
        return DFS_UNAVAILABLE;
    }
    enum dfs_status status =
        ask_any(local, hosts, (struct control_replace_request){.broken = !is_marked}, &is_removed, ret_why);

    if (status != DFS_OK)
        return status;
    if (!is_removed) {
        dfs_why_set(ret_why, "etcd's data is outdated or damaged, so its member is being replaced; wait a minute");
        return DFS_UNAVAILABLE;
    }
    status = set_aside(process, local, ret_why);
    if (status != DFS_OK)
        return status;
    return ask_any(local, hosts, (struct control_replace_request){.emptied = true}, &is_removed, ret_why);
}
