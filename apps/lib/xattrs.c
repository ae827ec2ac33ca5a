/* Extended attributes. */
#include "apps/lib/lib.h"

#include "core/base/mem.h"
#include "core/wire/xattrs.h"

#include <string.h>

#define CLASSES (DFS_XATTRS_USER | DFS_XATTRS_ACL)

/* A file takes precedence over a directory with the same path. */
static bool try_directory(struct lib_call *call, const struct dfs_client_result **result)
{
    uint8_t *kind = call->code == DFS_CLIENT_XATTRS ? &call->argument.xattrs.kind : &call->argument.set_xattr.kind;

    if (*kind == DFS_KIND_FOLDER || (*result)->status != DFS_NOT_FOUND)
        return false;
    *kind = DFS_KIND_FOLDER;
    return true;
}

static void append(struct lib_call *call, const void *bytes, size_t count)
{
    if (call->bytes_count > 0 && call->result.count + count > call->bytes_count)
        lib_call_refuse(call, DFS_TOO_LARGE, "the buffer is too small; pass `room` 0 to get the required size");
    else if (call->bytes_count > 0)
        memcpy(call->sink_bytes + call->result.count, bytes, count);
    call->result.count += count;
}

void lib_take_xattrs(struct lib_call *call, const struct dfs_m_xattrs_done *done)
{
    struct dfs_xattr xattr;

    if (call->lists_xattrs) {
        for (struct dfs_text rest = done->xattrs; dfs_xattrs_next(&rest, &xattr);) {
            if ((dfs_xattr_class(xattr.name) & CLASSES) != 0)
                append(call, xattr.name, strlen(xattr.name) + 1);
        }
    } else if ((dfs_xattr_class(call->texts[1]) & CLASSES) != 0 &&
               dfs_xattrs_find(done->xattrs, call->texts[1], &xattr)) {
        append(call, xattr.value, xattr.value_bytes);
    } else {
        lib_call_refuse(call, DFS_NO_XATTR, NULL);
    }
}

static uint64_t read_start(struct lib_call *call, void *bytes, size_t room)
{
    const uint8_t kind = lib_call_means_folder(call) ? DFS_KIND_FOLDER : DFS_KIND_FILE;

    call->argument.xattrs = (struct dfs_m_xattrs){.path = dfs_text_of(call->texts[0]), .kind = kind};
    call->next = try_directory;
    call->sink_bytes = bytes;
    call->bytes_count = room;
    return lib_call_start(call);
}

uint64_t dfs_start_get_xattr(struct dfs *dfs, const char *path, const char *name, void *value, size_t room,
                             dfs_done *done, void *done_ctx)
{
    return read_start(lib_call_new(dfs, DFS_CLIENT_XATTRS, path, name, done, done_ctx), value, room);
}

uint64_t dfs_start_list_xattrs(struct dfs *dfs, const char *path, char *names, size_t room, dfs_done *done,
                               void *done_ctx)
{
    struct lib_call *call = lib_call_new(dfs, DFS_CLIENT_XATTRS, path, NULL, done, done_ctx);

    call->lists_xattrs = true;
    return read_start(call, names, room);
}

uint64_t dfs_start_set_xattr(struct dfs *dfs, const char *path, const char *name, const void *value, size_t count,
                             enum dfs_xattr_action action, dfs_done *done, void *done_ctx)
{
    struct lib_call *call = lib_call_new(dfs, DFS_CLIENT_SET_XATTR, path, NULL, done, done_ctx);
    struct dfs_xattrs_text *text = dfs_alloc_zero(sizeof *text);
    const enum dfs_status status = (dfs_xattr_class(name) & CLASSES) == 0
                                       ? DFS_BAD_REQUEST
                                       : dfs_xattr_encode(name, value, action == DFS_XATTR_REMOVE ? 0 : count, text);
    const uint8_t kind = lib_call_means_folder(call) ? DFS_KIND_FOLDER : DFS_KIND_FILE;

    if ((unsigned)action > DFS_XATTR_LAST)
        lib_call_refuse(call, DFS_BAD_USAGE, "dfs_set_xattr: invalid `action`");
    else if (status == DFS_NO_SPACE)
        lib_call_refuse(call, status, "the extended attributes of a file must not exceed 4096 bytes");
    else if (status != DFS_OK)
        lib_call_refuse(call, status, "invalid extended attribute name: expected \"user.NAME\", up to 255 bytes");
    call->request = text;
    call->argument.set_xattr = (struct dfs_m_set_xattr){
        .path = dfs_text_of(call->texts[0]), .kind = kind, .action = (uint8_t)action, .xattr = {text->at, text->count}};
    call->next = try_directory;
    return lib_call_start(call);
}

enum dfs_status dfs_get_xattr(struct dfs *dfs, const char *path, const char *name, void *value, size_t room,
                              size_t *ret_count, struct dfs_fault *ret_fault)
{
    struct lib_wait wait;

    if (lib_wait_begin(&wait, dfs))
        (void)dfs_start_get_xattr(dfs, path, name, value, room, lib_wake, &wait);
    return lib_wait_end(&wait, NULL, NULL, ret_count, ret_fault);
}

enum dfs_status dfs_list_xattrs(struct dfs *dfs, const char *path, char *names, size_t room, size_t *ret_count,
                                struct dfs_fault *ret_fault)
{
    struct lib_wait wait;

    if (lib_wait_begin(&wait, dfs))
        (void)dfs_start_list_xattrs(dfs, path, names, room, lib_wake, &wait);
    return lib_wait_end(&wait, NULL, NULL, ret_count, ret_fault);
}

enum dfs_status dfs_set_xattr(struct dfs *dfs, const char *path, const char *name, const void *value, size_t count,
                              enum dfs_xattr_action action, struct dfs_fault *ret_fault)
{
    struct lib_wait wait;

    if (lib_wait_begin(&wait, dfs))
        (void)dfs_start_set_xattr(dfs, path, name, value, count, action, lib_wake, &wait);
    return lib_wait_end(&wait, NULL, NULL, NULL, ret_fault);
}
