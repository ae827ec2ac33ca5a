#include "apps/cli/snapshot/lease.h"

#include "apps/cli/snapshot/store.h"
#include "apps/common/os/file.h"
#include "core/base/mem.h"
#include "net_real/real.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define TAKE_OVER_NS (15 * DFS_SECONDS) /* the rest is for the holder's requests in flight */
#define WATCH_NS (250 * DFS_MILLISECONDS)
#define FILE_BYTES_MAX (64u << 20)
#define HOST_BYTES 80

enum dfs_status json_file_read(const struct remote *remote, struct json_file *file, json_t **ret_value)
{
    struct dfs_tree_entry entry;
    enum dfs_status status = remote_look(remote, (struct dfs_w_past){.tick = 0}, file->path, DFS_KIND_FILE, &entry);
    const struct dfs_w_item item = entry.item;
    const struct dfs_client_get get = {file->path, .last = DFS_SIZE_UNKNOWN, .file = item.file};

    *ret_value = NULL;
    file->version = item.version;
    if (status != DFS_OK || item.kind != DFS_KIND_FILE || item.size_bytes > FILE_BYTES_MAX)
        return status == DFS_NOT_FOUND ? DFS_OK : status;
    char *text = dfs_alloc(item.size_bytes);

    status = remote_transfer(remote, DFS_CLIENT_GET, &get,
                             &(struct dfs_sync_data){(uint8_t *)text, .count = item.size_bytes}, NULL, NULL);
    if (status == DFS_OK)
        *ret_value = json_loadb(text, item.size_bytes, 0, NULL);
    dfs_free(text);
    return status;
}

static void take_version(void *ctx, const struct dfs_client_result *result)
{
    ((struct json_file *)ctx)->version = ((const struct dfs_m_put_done *)result->message)->version;
}

enum dfs_status json_file_write(const struct remote *remote, struct json_file *file, const json_t *value)
{
    char *text = json_dumps(value, JSON_COMPACT);

    if (text == NULL)
        return fault_set(DFS_INTERNAL, "cannot encode the state");
    const struct dfs_client_put put = {.path = file->path,
                                       .size_bytes = strlen(text),
                                       .durability = DFS_DURABILITY_SYNC,
                                       .precondition = file->version != 0 ? DFS_IF_VERSION : DFS_IF_ABSENT,
                                       .if_version = file->version,
                                       .rereadable = true};
    const enum dfs_status status =
        remote_transfer(remote, DFS_CLIENT_PUT, &put, &(struct dfs_sync_data){(uint8_t *)text, .count = put.size_bytes},
                        take_version, file);

    free(text);
    return status == DFS_PRECONDITION_FAILED || status == DFS_EXISTS ? fault_set(DFS_LOCKED, STORE_LOCKED_WORDS)
                                                                     : status;
}

/* Names the space in which process IDs mean the same. "": it is not known. */
static const char *this_host(char ret_host[HOST_BYTES])
{
    struct stat space;
    char *boot = NULL;

    ret_host[0] = '\0';
    if (stat("/proc/self/ns/pid", &space) == 0 &&
        dfs_file_read("/proc/sys/kernel/random/boot_id", HOST_BYTES, &boot, NULL, NULL) == DFS_OK)
        (void)snprintf(ret_host, HOST_BYTES, "%.36s/%llu", boot, (unsigned long long)space.st_ino);
    dfs_free(boot);
    return ret_host;
}

static bool may_be_held(const json_t *lock)
{
    const char *host = json_string_value(json_object_get(lock, "host"));
    const pid_t pid = (pid_t)json_integer_value(json_object_get(lock, "pid"));
    char own[HOST_BYTES];

    if (host == NULL || pid <= 0)
        return false;
    return host[0] == '\0' || strcmp(host, this_host(own)) != 0 || kill(pid, 0) == 0 || errno != ESRCH;
}

static enum dfs_status renew(struct lease *lease, bool releases)
{
    const dfs_time_ns began = dfs_real_mono();
    char host[HOST_BYTES];
    json_auto_t *lock =
        json_pack("{s:s, s:i, s:O?}", "host", this_host(host), "pid", releases ? 0 : getpid(), "value", lease->value);
    const enum dfs_status status = json_file_write(&lease->remote, &lease->file, lock);

    lease->renewed_at = status == DFS_OK ? began : lease->renewed_at;
    return status;
}

enum dfs_status lease_tend(void *lease)
{
    const dfs_time_ns renewed_at = ((const struct lease *)lease)->renewed_at;

    return renewed_at != 0 && dfs_real_mono() > renewed_at + DFS_SECONDS ? renew(lease, false) : DFS_OK;
}

enum dfs_status lease_release(struct lease *lease)
{
    const enum dfs_status status = lease->renewed_at != 0 ? renew(lease, true) : DFS_OK;

    json_decref(lease->value);
    return status;
}

/* Returns the content of the file once nobody holds it. */
static enum dfs_status wait_until_free(struct lease *lease, json_t **ret_lock)
{
    enum dfs_status status = json_file_read(&lease->remote, &lease->file, ret_lock);
    const dfs_time_ns until = dfs_real_mono() + TAKE_OVER_NS;
    const uint64_t version = lease->file.version;

    while (status == DFS_OK && may_be_held(*ret_lock)) {
        if (lease->file.version != version)
            return fault_set(DFS_LOCKED, STORE_LOCKED_WORDS);
        if (remote_is_stopped(&lease->remote))
            return fault_set(DFS_ABORTED, "cancelled");
        if (dfs_real_mono() > until)
            break;
        (void)usleep(WATCH_NS / 1000);
        json_decref(*ret_lock);
        status = json_file_read(&lease->remote, &lease->file, ret_lock);
    }
    return status;
}

enum dfs_status lease_take(struct lease *lease)
{
    enum dfs_status status = DFS_LOCKED;
    bool is_free = true;

    /* A killed holder's last renewal may still arrive. */
    for (int tries = 0; tries < 2 && is_free && status == DFS_LOCKED; tries++) {
        json_auto_t *lock = NULL;

        status = wait_until_free(lease, &lock);
        is_free = status == DFS_OK;
        json_decref(lease->value);
        lease->value = json_incref(json_object_get(lock, "value"));
        status = is_free ? renew(lease, false) : status;
    }
    return status;
}
