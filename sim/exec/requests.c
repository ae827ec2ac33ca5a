#include "sim/exec/exec.h"

#include "core/base/mem.h"
#include "sim/world/listen.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#define PATH_BYTES 512

struct opcode {
    const char *call;
    bool has_name; /* at `name_at` after the header */
    uint8_t name_at;
    bool uses_handle; /* otherwise the kernel hides ESTALE by looking the path up again */
};

static const struct opcode opcodes[] = {
    [FUSE_LOOKUP] = {"lookup", .has_name = true},
    [FUSE_SYMLINK] = {"symlink", .has_name = true},
    [FUSE_UNLINK] = {"unlink", .has_name = true},
    [FUSE_RMDIR] = {"rmdir", .has_name = true},
    [FUSE_MKNOD] = {"mknod", true, .name_at = sizeof(struct fuse_mknod_in)},
    [FUSE_MKDIR] = {"mkdir", true, .name_at = sizeof(struct fuse_mkdir_in)},
    [FUSE_RENAME] = {"rename", true, .name_at = sizeof(struct fuse_rename_in)},
    [FUSE_RENAME2] = {"rename", true, .name_at = sizeof(struct fuse_rename2_in)},
    [FUSE_LINK] = {"link", true, .name_at = sizeof(struct fuse_link_in)},
    [FUSE_CREATE] = {"create", true, .name_at = sizeof(struct fuse_create_in)},
    [FUSE_READ] = {"read", .uses_handle = true},
    [FUSE_WRITE] = {"write", .uses_handle = true},
    [FUSE_FSYNC] = {"fsync", .uses_handle = true},
    [FUSE_FSYNCDIR] = {"fsync", .uses_handle = true},
    [FUSE_FLUSH] = {"close", .uses_handle = true},
    [FUSE_READDIR] = {"readdir", .uses_handle = true},
    [FUSE_READDIRPLUS] = {"readdir", .uses_handle = true},
    [FUSE_GETLK] = {"lock", .uses_handle = true},
    [FUSE_SETLK] = {"lock", .uses_handle = true},
    [FUSE_SETLKW] = {"lock", .uses_handle = true},
    [FUSE_FALLOCATE] = {"fallocate", .uses_handle = true},
    [FUSE_LSEEK] = {"lseek", .uses_handle = true},
    [FUSE_COPY_FILE_RANGE] = {"copy_file_range", .uses_handle = true},
    [FUSE_SETATTR] = {"setattr", .uses_handle = true},
    [FUSE_GETATTR] = {.call = "stat"},
    [FUSE_ACCESS] = {.call = "access"},
    [FUSE_READLINK] = {.call = "readlink"},
    [FUSE_OPEN] = {.call = "open"},
    [FUSE_OPENDIR] = {.call = "open"},
    [FUSE_RELEASE] = {.call = "release"},
    [FUSE_RELEASEDIR] = {.call = "release"},
    [FUSE_STATFS] = {.call = "statfs"},
    [FUSE_GETXATTR] = {.call = "getxattr"},
    [FUSE_SETXATTR] = {.call = "setxattr"},
    [FUSE_LISTXATTR] = {.call = "listxattr"},
    [FUSE_REMOVEXATTR] = {.call = "removexattr"},
};

struct request {
    struct dfs_list link;
    struct fuse_in_header header;
    char path[2 * PATH_BYTES]; /* escaped; empty for the root */
};

struct key {
    char text[24];
};

static struct key key_of(uint64_t node)
{
    struct key key;

    (void)snprintf(key.text, sizeof key.text, "%" PRIu64, node);
    return key;
}

static struct opcode opcode_of(const struct request *request)
{
    const uint32_t number = request->header.opcode;
    const bool is_known = number < sizeof opcodes / sizeof opcodes[0] && opcodes[number].call != NULL;

    return is_known ? opcodes[number] : (struct opcode){.call = "request"};
}

bool exec_request_is_call(const void *request)
{
    struct fuse_in_header header;

    memcpy(&header, request, sizeof header);
    return header.opcode != FUSE_INIT && header.opcode != FUSE_INTERRUPT && header.opcode != FUSE_FORGET &&
           header.opcode != FUSE_BATCH_FORGET;
}

bool exec_request_is_release(const void *request)
{
    struct fuse_in_header header;

    memcpy(&header, request, sizeof header);
    return header.opcode == FUSE_RELEASE || header.opcode == FUSE_RELEASEDIR;
}

void exec_request_begin(struct exec_mount *mount, const void *bytes, size_t count)
{
    struct request *request = dfs_alloc_zero(sizeof *request);
    char name[PATH_BYTES] = "";

    memcpy(&request->header, bytes, sizeof request->header);
    const size_t at = sizeof request->header + opcode_of(request).name_at;
    const char *path = json_string_value(json_object_get(mount->paths, key_of(request->header.nodeid).text));

    if (opcode_of(request).has_name && at < count) {
        name[0] = '/';
        dfs_quote_into(name + 1, sizeof name - 1, (const char *)bytes + at,
                       strnlen((const char *)bytes + at, count - at));
    }
    if (path == NULL || strlen(path) >= PATH_BYTES)
        path = request->header.nodeid == FUSE_ROOT_ID ? "" : "...";
    (void)snprintf(request->path, sizeof request->path, "%s%s", path, name);
    dfs_list_push(&mount->requests, &request->link);
}

void exec_io_error(struct exec_mount *mount, const char *call, const char *path, int error)
{
    const dfs_time_ns at = sim_run_time(mount->exec->run);
    const char *host = sim_host_name(mount->host);

    (void)fprintf(stderr, "dfs-sim: seed %" PRIu64 ", %.3f s, %s: %s %s: %s (%s)\n", mount->exec->run->options.seed,
                  (double)at / 1e9, host, call, path, strerror(error),
                  mount->cause != NULL && mount->cause[0] != '\0' ? mount->cause : strerrorname_np(error));
    (void)json_array_append_new(mount->exec->io_errors,
                                json_pack("{s:I, s:s, s:s, s:s, s:s}", "at_ms", (json_int_t)(at / DFS_MILLISECONDS),
                                          "host", host, "call", call, "path", path, "error", strerrorname_np(error)));
}

/* Unlike ENOENT, for example, these would not have happened on a healthy local disk. */
static bool is_io_error(const struct request *request, int error)
{
    return error == EIO || error == ENOSPC || error == EDQUOT || error == ENOLCK || error == ENFILE ||
           (error == EACCES && request->header.opcode != FUSE_ACCESS) ||
           (error == ESTALE && opcode_of(request).uses_handle);
}

static void report_call(struct exec_mount *mount, const struct request *request, int error)
{
    const char *path = request->path[0] != '\0' ? request->path : "/";
    char text[sizeof request->path + 64];

    (void)snprintf(text, sizeof text, "%s %s: %s", opcode_of(request).call, path,
                   error != 0 ? strerrorname_np(error) : "OK");
    sim_tell_called(mount->exec->run, mount->host, text);
    if (is_io_error(request, error))
        exec_io_error(mount, opcode_of(request).call, path, error);
}

void exec_request_end(struct exec_mount *mount, const struct iovec *reply, int parts)
{
    const struct fuse_out_header *header = reply[0].iov_base;

    dfs_list_each(at, &mount->requests)
    {
        struct request *request = dfs_container_of(at, struct request, link);

        if (request->header.unique != header->unique)
            continue;
        if (opcode_of(request).has_name && parts > 1) {
            const struct fuse_entry_out *entry = reply[1].iov_base;

            (void)json_object_set_new(mount->paths, key_of(entry->nodeid).text, json_string(request->path));
        }
        report_call(mount, request, -header->error);
        dfs_list_remove(at);
        dfs_free(request);
        return;
    }
}

bool exec_requests_only_wait_for_locks(struct exec_mount *mount)
{
    dfs_list_each(at, &mount->requests)
    {
        if (dfs_container_of(at, struct request, link)->header.opcode != FUSE_SETLKW)
            return false;
    }
    return true;
}
