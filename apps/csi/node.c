/* The node service, and the kubelet's registration on the same socket. */
#include "apps/common/log.h"
#include "apps/csi/binds.h"
#include "apps/csi/fields.h"
#include "apps/csi/probe.h"
#include "apps/mount/system/place.h"
#include "core/base/minmax.h"
#include "core/base/limits.h"

#include <errno.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

enum { GET_VOLUME_STATS = 2, VOLUME_CONDITION = 4, VOLUME_MOUNT_GROUP = 6 };
enum { UNIT_BYTES = 1, UNIT_INODES = 2 };

static bool read_target(struct csi_call *call, ProtobufCBinaryData path, char ret_target[PATH_MAX])
{
    if (!csi_path_resolve(path.data, path.len, ret_target))
        return csi_fail(call, GRPC_INVALID_ARGUMENT, "target_path must be an absolute path without . or ..");
    return csi_claim(call, "target", ret_target, CSI_CHANGES);
}

/* The ID of a static volume is its path in the cluster. */
static bool read_directory(struct csi_call *call, ProtobufCBinaryData value, char ret_directory[PATH_MAX])
{
    const size_t count = value.len - (value.len > 1 && value.data[value.len - 1] == '/');
    struct csi_id id;

    if (csi_id_parse(value.data, value.len, &id))
        (void)snprintf(ret_directory, PATH_MAX, "%s/volumes/%s/data", call->config->root, id.text);
    else if (value.data[0] != '/')
        return csi_fail(call, GRPC_NOT_FOUND,
                        "unknown volume_id; that of a static volume is a path that begins with /");
    else if (count == 1 || (count <= DFS_PATH_BYTES_MAX && csi_path_is_plain(value.data, count)))
        (void)snprintf(ret_directory, PATH_MAX, "%.*s", (int)count - 1, (const char *)value.data + 1);
    else
        return csi_fail(call, GRPC_INVALID_ARGUMENT, "the path in volume_id is too long, or contains . or .. or //");
    return true;
}

static bool publish(struct csi_call *call, const void *message)
{
    const Csi__Publish *request = message;
    char directory[PATH_MAX];
    char target[PATH_MAX];
    uint64_t attributes;
    gid_t group;

    return csi_require(call, request->volume_id.len > 0, "volume_id") &&
           read_target(call, request->target_path, target) &&
           csi_read_capability(call, request->volume_capability, &attributes) &&
           csi_read_group(call, request->volume_capability->mount->volume_mount_group, &group) &&
           read_directory(call, request->volume_id, directory) &&
           csi_bind(call, directory, target, attributes | (request->readonly ? MOUNT_ATTR_RDONLY : 0), group);
}

static bool unpublish(struct csi_call *call, const void *message)
{
    const Csi__Published *request = message;
    char target[PATH_MAX];

    return csi_require(call, request->volume_id.len > 0, "volume_id") && read_target(call, request->path, target) &&
           csi_unbind(call, target);
}

static Csi__Usage usage_of(int32_t unit, uint64_t total, uint64_t unused, uint64_t available)
{
    Csi__Usage usage = CSI__USAGE__INIT;

    usage.unit = unit;
    usage.total = (int64_t)dfs_min(total, INT64_MAX);
    usage.used = (int64_t)dfs_min(total - unused, INT64_MAX);
    usage.available = (int64_t)dfs_min(available, INT64_MAX);
    return usage;
}

static bool get_stats(struct csi_call *call, const void *message)
{
    const Csi__Published *request = message;
    Csi__Condition condition = CSI__CONDITION__INIT;
    Csi__Stats response = CSI__STATS__INIT;
    struct csi_probed probed = {.fd = -1};
    const struct statvfs *space = &probed.space;
    struct mount_entry entry;
    char path[PATH_MAX];

    if (!csi_require(call, request->volume_id.len > 0, "volume_id") ||
        !csi_require(call, request->path.len > 0, "volume_path"))
        return false;
    if (!csi_path_resolve(request->path.data, request->path.len, path) || !mount_find(path, &entry) || !entry.is_dfs)
        return csi_fail(call, GRPC_NOT_FOUND, "no volume is mounted at volume_path");
    const int error = csi_probe(path, ".", &probed);
    Csi__Usage bytes = usage_of(UNIT_BYTES, space->f_blocks * space->f_frsize, space->f_bfree * space->f_frsize,
                                space->f_bavail * space->f_frsize);
    Csi__Usage inodes = usage_of(UNIT_INODES, space->f_files, space->f_ffree, space->f_favail);

    if (error == 0)
        (void)close(probed.fd);
    condition.abnormal = error != 0;
    condition.message =
        error == ENOTCONN ? (char[]){"the node's dfs mount has ended; restart the container"} : strerror(error);
    response.volume_condition = &condition;
    response.usage = (Csi__Usage *[]){&bytes, &inodes};
    response.n_usage = error == 0 ? 2 : 0;
    return csi_reply(call, &response.base);
}

static bool get_capabilities(struct csi_call *call, const void *request)
{
    /* Without SINGLE_NODE_MULTI_WRITER, Kubernetes alone enforces ReadWriteOncePod. */
    static const int32_t kinds[] = {GET_VOLUME_STATS, VOLUME_CONDITION, VOLUME_MOUNT_GROUP};

    (void)request;
    return csi_reply_features(call, kinds, sizeof kinds / sizeof kinds[0]);
}

static bool get_info(struct csi_call *call, const void *request)
{
    Csi__NodeInfo info = CSI__NODE_INFO__INIT;
    char name[256];

    (void)request;
    (void)snprintf(name, sizeof name, "%s", call->config->node);
    info.node_id = name;
    return csi_reply(call, &info.base);
}

/* Without an endpoint in the response, the kubelet keeps using this socket. */
static bool describe_plugin(struct csi_call *call, const void *request)
{
    Csi__Registration response = CSI__REGISTRATION__INIT;

    (void)request;
    response.type = (char[]){"CSIPlugin"};
    response.name = (char[]){CSI_DRIVER};
    response.supported_versions = (char *[]){(char[]){"1.0.0"}};
    response.n_supported_versions = 1;
    return csi_reply(call, &response.base);
}

static bool note_registration(struct csi_call *call, const void *message)
{
    const Csi__Registered *request = message;

    if (request->plugin_registered)
        dfs_log(DFS_LOG_INFO, "registered", "with the kubelet of %s", call->config->node);
    else
        dfs_log(DFS_LOG_ERROR, "registration", "%s", request->error);
    return true;
}

const struct csi_method csi_node_methods[] = {
    {"/csi.v1.Node/NodePublishVolume", &csi__publish__descriptor, publish},
    {"/csi.v1.Node/NodeUnpublishVolume", &csi__published__descriptor, unpublish},
    {"/csi.v1.Node/NodeGetVolumeStats", &csi__published__descriptor, get_stats},
    {"/csi.v1.Node/NodeGetCapabilities", &csi__empty__descriptor, get_capabilities},
    {"/csi.v1.Node/NodeGetInfo", &csi__empty__descriptor, get_info},
    {"/pluginregistration.Registration/GetInfo", &csi__empty__descriptor, describe_plugin},
    {"/pluginregistration.Registration/NotifyRegistrationStatus", &csi__registered__descriptor, note_registration},
    {NULL, NULL, NULL},
};
