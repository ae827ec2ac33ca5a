/* Directory listings. */
#include "apps/mount/handlers/requests.h"

#include "core/base/mem.h"

#include <errno.h>

/* "." and ".." come before the entries that the machine lists, so their cookies are moved by two. */
#define OWN_ENTRIES 2

/* An answer to READDIR that fills up. */
struct listing {
    const struct mount_call *call;
    char *bytes;
    size_t count;
};

/* false: there is no room for it. */
static bool add_entry(struct listing *listing, const char *name, const struct dfs_files_attributes *attributes,
                      uint64_t cookie)
{
    const struct mount_call *call = listing->call;
    const size_t room = call->room - listing->count;
    const struct fuse_entry_param entry = mount_entry_of(call->mount, attributes);
    char *to = listing->bytes + listing->count;
    const size_t bytes = call->has_attributes
                             ? fuse_add_direntry_plus(call->request, to, room, name, &entry, (off_t)cookie)
                             : fuse_add_direntry(call->request, to, room, name, &entry.attr, (off_t)cookie);

    if (bytes > room)
        return false;
    listing->count += bytes;
    return true;
}

/* The kernel has not taken these. */
static void forget_entries(struct mount *mount, const struct dfs_files_result *result, size_t from, size_t to)
{
    for (size_t i = from; i < to; i++)
        if (result->entries[i].attributes.node != 0)
            mount_forget(mount, result->entries[i].attributes.node, 1);
}

static void reply_folder(struct mount_call *call, const struct dfs_files_result *result)
{
    static const char *const own[OWN_ENTRIES] = {".", ".."};
    struct listing listing = {.call = call, .bytes = dfs_alloc(call->room)};
    size_t taken = 0;
    bool fits = true;

    if (result->status != DFS_OK) {
        mount_reply_status(call, result);
        dfs_free(listing.bytes);
        return;
    }
    for (uint64_t i = call->offset; i < OWN_ENTRIES && fits; i++)
        fits =
            add_entry(&listing, own[i],
                      &(struct dfs_files_attributes){.entry = result->own_entries[i], .kind = DFS_KIND_FOLDER}, i + 1);
    for (; fits && taken < result->entries_count; taken += fits) {
        const struct dfs_files_entry *entry = &result->entries[taken];

        fits = add_entry(&listing, entry->name, &entry->attributes, entry->cookie + OWN_ENTRIES);
    }
    forget_entries(call->mount, result, taken, result->entries_count);
    if (fuse_reply_buf(call->request, listing.bytes, listing.count) == -ENOENT)
        forget_entries(call->mount, result, 0, taken);
    dfs_free(listing.bytes);
}

static void read_folder(fuse_req_t request, size_t room, off_t offset, const struct fuse_file_info *file,
                        bool has_attributes)
{
    struct mount_call *call = mount_call_of(request, reply_folder);
    const size_t least = has_attributes ? fuse_add_direntry_plus(request, NULL, 0, "n", NULL, 0)
                                        : fuse_add_direntry(request, NULL, 0, "n", NULL, 0);
    const uint64_t from = (uint64_t)offset;
    const struct dfs_files_read_folder argument = {.handle = file->fh,
                                                   .cookie = from > OWN_ENTRIES ? from - OWN_ENTRIES : 0,
                                                   .most = (uint32_t)(room / least),
                                                   .looks = has_attributes};

    call->room = room;
    call->offset = from;
    call->has_attributes = has_attributes;
    mount_call_start(call, DFS_FILES_READ_FOLDER, &argument);
}

static void on_readdir(fuse_req_t request, fuse_ino_t node, size_t room, off_t offset, struct fuse_file_info *file)
{
    (void)node;
    read_folder(request, room, offset, file, false);
}

static void on_readdirplus(fuse_req_t request, fuse_ino_t node, size_t room, off_t offset, struct fuse_file_info *file)
{
    (void)node;
    read_folder(request, room, offset, file, true);
}

static void on_opendir(fuse_req_t request, fuse_ino_t node, struct fuse_file_info *file)
{
    struct mount_call *call = mount_call_of(request, mount_reply_open);
    const struct dfs_files_node argument = {.node = node};

    call->file = *file;
    mount_call_start(call, DFS_FILES_OPEN_FOLDER, &argument);
}

static void on_fsyncdir(fuse_req_t request, fuse_ino_t node, int only_data, struct fuse_file_info *file)
{
    const struct dfs_files_handle argument = {.handle = file->fh};

    (void)node;
    (void)only_data;
    mount_call_start(mount_call_of(request, mount_reply_status), DFS_FILES_SYNC, &argument);
}

void mount_directories_register(struct fuse_lowlevel_ops *ops)
{
    ops->readdir = on_readdir;
    ops->readdirplus = on_readdirplus;
    ops->opendir = on_opendir;
    ops->fsyncdir = on_fsyncdir;
}
