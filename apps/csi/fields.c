#include "apps/csi/fields.h"

#include "core/base/hex.h"
#include "core/base/mac.h"
#include "core/conf/text.h"
#include "core/conf/words.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>

#define HASH_MARK "h_" /* no plain name has an underscore */
#define HASH_BYTES 20

enum { SINGLE_NODE_READER = 2, MULTI_NODE_READER = 3, LAST_ACCESS_MODE = 7 };

bool csi_require(struct csi_call *call, bool is_present, const char *field)
{
    return is_present || csi_fail(call, GRPC_INVALID_ARGUMENT, "%s is missing", field);
}

bool csi_id_parse(const void *bytes, size_t count, struct csi_id *ret_id)
{
    *ret_id = (struct csi_id){""};
    if (count == 0 || count >= sizeof ret_id->text)
        return false;
    memcpy(ret_id->text, bytes, count);
    return strspn(ret_id->text, "abcdefghijklmnopqrstuvwxyz0123456789-_") == count;
}

struct csi_id csi_id_of_name(ProtobufCBinaryData name)
{
    struct csi_id id;
    uint8_t digest[32];

    if (csi_id_parse(name.data, name.len, &id) && strchr(id.text, '_') == NULL)
        return id;
    id = (struct csi_id){HASH_MARK};
    dfs_sha256(name.data, name.len, digest);
    dfs_hex_encode(digest, HASH_BYTES, id.text + strlen(HASH_MARK));
    return id;
}

bool csi_read_id(struct csi_call *call, ProtobufCBinaryData value, const char *field, struct csi_id *ret_id)
{
    if (!csi_require(call, value.len > 0, field))
        return false;
    if (value.data[0] == '/')
        return csi_fail(call, GRPC_NOT_FOUND,
                        "%s: \"%s\" is a static volume, which this driver only mounts; use dfs snapshot create, "
                        "dfs cp -r or dfs quota set on that directory",
                        field, dfs_quote((const char *)value.data, value.len).text);
    return csi_id_parse(value.data, value.len, ret_id) ||
           csi_fail(call, GRPC_NOT_FOUND, "%s: this driver has not created \"%s\"", field,
                    dfs_quote((const char *)value.data, value.len).text);
}

bool csi_path_is_plain(const void *bytes, size_t count)
{
    const char *path = bytes;

    if (count == 0 || path[0] != '/' || memchr(path, '\0', count) != NULL)
        return false;
    for (size_t start = 1, end = 1; end <= count; end++) {
        if (end < count && path[end] != '/')
            continue;
        if (end - start <= 2 && memcmp(path + start, "..", end - start) == 0)
            return false;
        start = end + 1;
    }
    return true;
}

bool csi_path_resolve(const void *bytes, size_t count, char ret_path[PATH_MAX])
{
    char typed[PATH_MAX] = "";
    char parent[PATH_MAX];

    if (count >= PATH_MAX || !csi_path_is_plain(bytes, count))
        return false;
    char *name = strrchr(memcpy(typed, bytes, count), '/');

    *name++ = '\0';
    return snprintf(ret_path, PATH_MAX, "%s/%s", realpath(typed, parent) != NULL ? parent : typed, name) < PATH_MAX;
}

bool csi_read_capability(struct csi_call *call, const Csi__Capability *capability, uint64_t *ret_attributes)
{
    /* The others always hold, since dfs keeps no access times. */
    static const char flags[] = "ro|noexec|rw|nosuid|nodev|noatime|nodiratime|relatime";

    if (capability == NULL)
        return csi_require(call, false, "volume_capability");
    const Csi__Mount *mount = capability->mount;
    const int32_t mode = capability->access_mode != NULL ? capability->access_mode->value : 0;

    if (capability->block != NULL || mount == NULL)
        return csi_fail(call, GRPC_INVALID_ARGUMENT, "block volumes are not supported; use volumeMode: Filesystem");
    if (mode < 1 || mode > LAST_ACCESS_MODE)
        return csi_fail(call, GRPC_INVALID_ARGUMENT, "access_mode is missing or unknown");
    if (mount->fs_type[0] != '\0' && strcmp(mount->fs_type, "dfs") != 0)
        return csi_fail(call, GRPC_INVALID_ARGUMENT, "fsType \"%s\" is not supported; leave it out",
                        dfs_quote_text(mount->fs_type).text);
    *ret_attributes = MOUNT_ATTR_NOSUID | MOUNT_ATTR_NODEV;
    if (mode == SINGLE_NODE_READER || mode == MULTI_NODE_READER)
        *ret_attributes |= MOUNT_ATTR_RDONLY;
    for (size_t i = 0; i < mount->n_mount_flags; i++) {
        const int flag = dfs_words_find(flags, mount->mount_flags[i]);

        if (flag < 0)
            return csi_fail(call, GRPC_INVALID_ARGUMENT,
                            "unknown mount option \"%s\"; use %s, and give others to the node's mount",
                            dfs_quote_text(mount->mount_flags[i]).text, dfs_words_listed(flags).text);
        *ret_attributes |= flag == 0 ? MOUNT_ATTR_RDONLY : flag == 1 ? MOUNT_ATTR_NOEXEC : 0;
    }
    return true;
}
