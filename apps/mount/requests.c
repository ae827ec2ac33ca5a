/* Each request of the kernel becomes a command of core/files, and each answer a reply. */
#include "apps/mount/mount.h"

#include "apps/common/log.h"
#include "core/base/mem.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

/* Failures of one kind are logged once in this time at the most, because each request may have one. */
#define COMPLAIN_NS (5 * DFS_SECONDS)

/* "." and ".." come before the entries that the machine lists, so their cookies are moved by two. */
#define OWN_ENTRIES 2

/* A reply with more pieces is put together first: the kernel takes 1,024. */
#define PIECES_MAX 256

/* Both f_frsize and f_bsize of statfs: many programs multiply the counts by the latter. */
#define SPACE_UNIT_BYTES 4096

/* Statuses and attributes -------------------------------------------------------------------------------------------- */

/* The program learns an errno only, so the log says why, unless the status is part of every day. */
static void complain(struct mount *mount, const struct dfs_files_result *result)
{
    const dfs_time_ns now = dfs_real_mono();

    if (mount->complained != 0 && result->status == mount->complaint &&
        now < dfs_time_add(mount->complained, COMPLAIN_NS)) {
        mount->complaints++;
        return;
    }
    if (mount->complaints > 0)
        dfs_log(DFS_LOG_WARNING, "failed", "%s (%llu earlier errors were not logged)", result->words,
                (unsigned long long)mount->complaints);
    else
        dfs_log(DFS_LOG_WARNING, "failed", "%s", result->words);
    mount->complained = now;
    mount->complaint = result->status;
    mount->complaints = 0;
}

int mount_errno(struct mount *mount, const struct dfs_files_result *result)
{
    const int error = dfs_errno(result->status);

    if (mount->is_ending && result->status == DFS_ABORTED)
        return ENOTCONN; /* nobody is to try again */
    if (error == EIO || error == ENOSPC || error == EDQUOT || error == EACCES)
        complain(mount, result);
    return error;
}

/* Of a request with a name in it, which is what is too long or no name then. */
static int errno_of_name(struct mount *mount, const struct dfs_files_result *result)
{
    if (result->status == DFS_TOO_LARGE)
        return ENAMETOOLONG;
    return result->status == DFS_BAD_REQUEST ? EILSEQ : mount_errno(mount, result);
}

static mode_t type_of(enum dfs_kind kind)
{
    return kind == DFS_KIND_FOLDER ? S_IFDIR : kind == DFS_KIND_LINK ? S_IFLNK : S_IFREG;
}

static struct timespec time_of(uint64_t ns)
{
    return (struct timespec){.tv_sec = (time_t)(ns / DFS_SECONDS), .tv_nsec = (long)(ns % DFS_SECONDS)};
}

static struct stat stat_of(const struct dfs_files_attributes *from)
{
    return (struct stat){.st_ino = from->entry,
                         .st_mode = type_of(from->kind) | (from->mode & 07777),
                         .st_nlink = !from->is_removed,
                         .st_uid = from->uid,
                         .st_gid = from->gid,
                         .st_size = (off_t)from->size_bytes,
                         .st_blksize = MOUNT_TRANSFER_BYTES,
                         .st_blocks = (blkcnt_t)((from->size_bytes + 511) / 512),
                         .st_atim = time_of(from->modified_ns),
                         .st_mtim = time_of(from->modified_ns),
                         .st_ctim = time_of(from->changed_ns)};
}

static double seconds(dfs_duration_ns ns)
{
    return (double)ns / (double)DFS_SECONDS;
}

static struct fuse_entry_param entry_of(const struct dfs_files_attributes *from)
{
    return (struct fuse_entry_param){.ino = from->node,
                                     .attr = stat_of(from),
                                     .attr_timeout = seconds(from->keep_ns),
                                     .entry_timeout = seconds(from->name_keep_ns)};
}

/* Calls -------------------------------------------------------------------------------------------------------------- */

struct mount_call *mount_call_new(struct mount *mount, fuse_req_t request,
                                  void (*reply)(struct mount_call *call, const struct dfs_files_result *result))
{
    struct mount_call *call = dfs_alloc_zero(sizeof *call);

    dfs_list_init(&call->link);
    dfs_list_init(&call->interrupted);
    call->id = atomic_fetch_add(&mount->numbers, 1) + 1;
    call->mount = mount;
    call->request = request;
    call->reply = reply;
    return call;
}

static struct mount_call *new_call(fuse_req_t request,
                                   void (*reply)(struct mount_call *call, const struct dfs_files_result *result))
{
    return mount_call_new(fuse_req_userdata(request), request, reply);
}

void mount_call_start(struct mount_call *call, enum dfs_files_command code, const void *argument)
{
    dfs_map_insert(&call->mount->calls, call);
    dfs_list_push(&call->mount->running, &call->link);
    if (call->request != NULL)
        fuse_req_interrupt_func(call->request, mount_on_interrupt, call);
    dfs_real_command(call->mount->real, call->id, (uint32_t)code, argument);
}

static bool follows_a_read(const struct mount_call *call)
{
    dfs_list_each(at, &call->mount->running)
    {
        const struct mount_call *other = dfs_container_of(at, struct mount_call, link);

        if (other->node == call->node && other->offset < call->offset)
            return true;
    }
    return false;
}

/* After another host has shrunk a file, the kernel takes the new size from the first short read, and fills the others
 * with zeros. So a read beyond the end must not overtake the one that contains it. */
static void answer_empty_reads(struct mount *mount)
{
    dfs_list_each(at, &mount->empty_reads)
    {
        struct mount_call *call = dfs_container_of(at, struct mount_call, link);

        if (!follows_a_read(call)) {
            dfs_list_remove(at);
            (void)fuse_reply_buf(call->request, NULL, 0);
            dfs_free(call);
        }
    }
}

void mount_on_answer(void *ctx, uint64_t id, const void *answer)
{
    const struct dfs_files_result *result = answer;
    struct mount *mount = ctx;
    struct mount_call *call;

    if (lib_keeper_on_answer(&mount->login.keeper, id, answer))
        return;
    if (id == DFS_FILES_INVALIDATE) {
        mount_invalidate(mount, result->attributes.node, result->attributes.size_bytes);
        return;
    }
    call = dfs_map_remove(&mount->calls, &id);
    if (call == NULL)
        return;
    dfs_list_remove(&call->link);
    dfs_list_remove(&call->interrupted);
    mount_login_judge(&mount->login, result->status);
    if (call->node != 0 && result->status == DFS_OK && result->pieces_count == 0) {
        fuse_req_interrupt_func(call->request, NULL, NULL);
        dfs_list_push(&mount->empty_reads, &call->link);
    } else {
        call->reply(call, result);
        dfs_free(call);
    }
    answer_empty_reads(mount);
}

void mount_calls_abort(struct mount *mount)
{
    struct dfs_list *link;

    while ((link = dfs_list_pop(&mount->running)) != NULL) {
        struct mount_call *call = dfs_container_of(link, struct mount_call, link);

        (void)dfs_map_remove(&mount->calls, &call->id);
        dfs_list_remove(&call->interrupted);
        if (call->request != NULL)
            (void)fuse_reply_err(call->request, EIO);
        dfs_free(call);
    }
    answer_empty_reads(mount);
}

void mount_send_later(struct mount *mount, enum dfs_files_command code, const void *argument, size_t bytes)
{
    dfs_real_post(mount->real, 0, (uint32_t)code, memcpy(dfs_alloc(bytes), argument, bytes), dfs_free);
}

static void forget(struct mount *mount, uint64_t node, uint64_t times)
{
    const struct dfs_files_forget argument = {.node = node, .times = times};

    mount_send_later(mount, DFS_FILES_FORGET, &argument, sizeof argument);
}

static void release(struct mount *mount, uint64_t handle)
{
    const struct dfs_files_handle argument = {.handle = handle};

    mount_send_later(mount, DFS_FILES_RELEASE, &argument, sizeof argument);
}

/* Replies ------------------------------------------------------------------------------------------------------------ */

static void reply_status(struct mount_call *call, const struct dfs_files_result *result)
{
    (void)fuse_reply_err(call->request, mount_errno(call->mount, result));
}

static void reply_name_status(struct mount_call *call, const struct dfs_files_result *result)
{
    (void)fuse_reply_err(call->request, errno_of_name(call->mount, result));
}

static void reply_entry(struct mount_call *call, const struct dfs_files_result *result)
{
    const struct fuse_entry_param entry = entry_of(&result->attributes);

    if (result->status != DFS_OK)
        reply_name_status(call, result);
    else if (fuse_reply_entry(call->request, &entry) ==
             -ENOENT) /* the program has gone, and the kernel has not taken the node */
        forget(call->mount, result->attributes.node, 1);
}

static void reply_attributes(struct mount_call *call, const struct dfs_files_result *result)
{
    const struct stat attributes = stat_of(&result->attributes);

    if (result->status != DFS_OK)
        reply_status(call, result);
    else
        (void)fuse_reply_attr(call->request, &attributes, seconds(result->attributes.keep_ns));
}

static void reply_text(struct mount_call *call, const struct dfs_files_result *result)
{
    if (result->status != DFS_OK)
        reply_status(call, result);
    else
        (void)fuse_reply_readlink(call->request, result->text);
}

static void reply_open(struct mount_call *call, const struct dfs_files_result *result)
{
    call->file.fh = result->handle;
    call->file.keep_cache = result->keeps_data;
    call->file.direct_io = result->is_direct;
    if (result->status != DFS_OK)
        reply_status(call, result);
    else if (fuse_reply_open(call->request, &call->file) == -ENOENT)
        release(call->mount, result->handle);
}

static void reply_create(struct mount_call *call, const struct dfs_files_result *result)
{
    const struct fuse_entry_param entry = entry_of(&result->attributes);

    call->file.fh = result->handle;
    call->file.direct_io = result->is_direct;
    if (result->status == DFS_EXISTS && (call->file.flags & O_EXCL) == 0) {
        (void)fuse_reply_err(call->request,
                             ESTALE); /* made elsewhere a moment ago: the kernel looks again, and opens it */
    } else if (result->status == DFS_QUOTA_EXCEEDED) { /* too many new files are open */
        (void)fuse_reply_err(call->request, ENFILE);
    } else if (result->status != DFS_OK) {
        reply_name_status(call, result);
    } else if (fuse_reply_create(call->request, &entry, &call->file) == -ENOENT) {
        release(call->mount, result->handle);
        forget(call->mount, result->attributes.node, 1);
    }
}

static void reply_count(struct mount_call *call, const struct dfs_files_result *result)
{
    if (result->status != DFS_OK)
        reply_status(call, result);
    else
        (void)fuse_reply_write(call->request, result->count);
}

/* Many small writes leave many pieces. */
static void reply_joined(struct mount_call *call, const struct dfs_files_result *result)
{
    char *bytes = dfs_alloc(call->room);
    size_t count = 0;

    for (size_t i = 0; i < result->pieces_count; i++) {
        const struct dfs_files_piece *piece = &result->pieces[i];

        DFS_ASSERT(piece->bytes <= call->room - count);
        memcpy(bytes + count, piece->buf->bytes + piece->offset, piece->bytes);
        count += piece->bytes;
    }
    (void)fuse_reply_buf(call->request, bytes, count);
    dfs_free(bytes);
}

static void reply_pieces(struct mount_call *call, const struct dfs_files_result *result)
{
    struct iovec pieces[PIECES_MAX];

    if (result->status != DFS_OK) {
        reply_status(call, result);
    } else if (result->pieces_count > PIECES_MAX) {
        reply_joined(call, result);
    } else {
        for (size_t i = 0; i < result->pieces_count; i++)
            pieces[i] = (struct iovec){.iov_base = result->pieces[i].buf->bytes + result->pieces[i].offset,
                                       .iov_len = result->pieces[i].bytes};
        (void)fuse_reply_iov(call->request, pieces, (int)result->pieces_count);
    }
}

static void reply_space(struct mount_call *call, const struct dfs_files_result *result)
{
    const fsblkcnt_t free = result->usable_bytes / SPACE_UNIT_BYTES;
    const struct statvfs space = {.f_bsize = SPACE_UNIT_BYTES,
                                  .f_frsize = SPACE_UNIT_BYTES,
                                  .f_blocks = result->capacity_bytes / SPACE_UNIT_BYTES,
                                  .f_bfree = free,
                                  .f_bavail = free,
                                  .f_files = result->files + free,
                                  .f_ffree = free,
                                  .f_favail = free,
                                  .f_namemax = NAME_MAX};

    if (result->status != DFS_OK)
        reply_status(call, result);
    else
        (void)fuse_reply_statfs(call->request, &space);
}

/* Folders ------------------------------------------------------------------------------------------------------------ */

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
    const struct fuse_entry_param entry = entry_of(attributes);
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
            forget(mount, result->entries[i].attributes.node, 1);
}

static void reply_folder(struct mount_call *call, const struct dfs_files_result *result)
{
    static const char *const own[OWN_ENTRIES] = {".", ".."};
    const struct dfs_files_attributes folder = {.entry = 1, .kind = DFS_KIND_FOLDER};
    struct listing listing = {.call = call, .bytes = dfs_alloc(call->room)};
    size_t taken = 0;
    bool fits = true;

    if (result->status != DFS_OK) {
        reply_status(call, result);
        dfs_free(listing.bytes);
        return;
    }
    for (uint64_t i = call->offset; i < OWN_ENTRIES && fits; i++)
        fits = add_entry(&listing, own[i], &folder, i + 1);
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
    struct mount_call *call = new_call(request, reply_folder);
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
    struct mount_call *call = new_call(request, reply_open);
    const struct dfs_files_node argument = {.node = node};

    call->file = *file;
    mount_call_start(call, DFS_FILES_OPEN_FOLDER, &argument);
}

/* Names -------------------------------------------------------------------------------------------------------------- */

static void on_lookup(fuse_req_t request, fuse_ino_t parent, const char *name)
{
    const struct dfs_files_name argument = {.parent = parent, .name = name};

    mount_call_start(new_call(request, reply_entry), DFS_FILES_LOOKUP, &argument);
}

static void on_forget(fuse_req_t request, fuse_ino_t node, uint64_t times)
{
    const struct mount *mount = fuse_req_userdata(request);
    const struct dfs_files_forget argument = {.node = node, .times = times};

    dfs_real_command(mount->real, 0, DFS_FILES_FORGET, &argument);
    fuse_reply_none(request);
}

static void on_forget_multi(fuse_req_t request, size_t count, struct fuse_forget_data *forgets)
{
    const struct mount *mount = fuse_req_userdata(request);

    for (size_t i = 0; i < count; i++) {
        const struct dfs_files_forget argument = {.node = forgets[i].ino, .times = forgets[i].nlookup};

        dfs_real_command(mount->real, 0, DFS_FILES_FORGET, &argument);
    }
    fuse_reply_none(request);
}

static struct dfs_files_make make(fuse_req_t request, fuse_ino_t parent, const char *name, mode_t mode)
{
    const struct fuse_ctx *who = fuse_req_ctx(request);

    return (struct dfs_files_make){
        .parent = parent, .name = name, .mode = mode & 07777, .uid = who->uid, .gid = who->gid};
}

static void on_mkdir(fuse_req_t request, fuse_ino_t parent, const char *name, mode_t mode)
{
    const struct dfs_files_make argument = make(request, parent, name, mode);

    mount_call_start(new_call(request, reply_entry), DFS_FILES_MAKE_FOLDER, &argument);
}

static void on_symlink(fuse_req_t request, const char *target, fuse_ino_t parent, const char *name)
{
    struct dfs_files_make argument = make(request, parent, name, 0777);

    argument.target = target;
    mount_call_start(new_call(request, reply_entry), DFS_FILES_MAKE_LINK, &argument);
}

static void on_readlink(fuse_req_t request, fuse_ino_t node)
{
    const struct dfs_files_node argument = {.node = node};

    mount_call_start(new_call(request, reply_text), DFS_FILES_READ_LINK, &argument);
}

static void on_unlink(fuse_req_t request, fuse_ino_t parent, const char *name)
{
    const struct dfs_files_name argument = {.parent = parent, .name = name};

    mount_call_start(new_call(request, reply_name_status), DFS_FILES_REMOVE, &argument);
}

static void on_rmdir(fuse_req_t request, fuse_ino_t parent, const char *name)
{
    const struct dfs_files_name argument = {.parent = parent, .name = name};

    mount_call_start(new_call(request, reply_name_status), DFS_FILES_REMOVE_FOLDER, &argument);
}

static void on_rename(fuse_req_t request, fuse_ino_t parent, const char *name, fuse_ino_t to_parent,
                      const char *to_name, unsigned flags)
{
    const struct dfs_files_rename argument = {.parent = parent,
                                              .name = name,
                                              .to_parent = to_parent,
                                              .to_name = to_name,
                                              .if_absent = (flags & RENAME_NOREPLACE) != 0};

    if ((flags & ~(unsigned)RENAME_NOREPLACE) != 0)
        (void)fuse_reply_err(request, EINVAL); /* two names are not exchanged */
    else
        mount_call_start(new_call(request, reply_name_status), DFS_FILES_RENAME, &argument);
}

static void on_link(fuse_req_t request, fuse_ino_t node, fuse_ino_t parent, const char *name)
{
    (void)node;
    (void)parent;
    (void)name;
    (void)fuse_reply_err(request, EPERM); /* a file has one name */
}

/* Attributes --------------------------------------------------------------------------------------------------------- */

static void on_getattr(fuse_req_t request, fuse_ino_t node, struct fuse_file_info *file)
{
    const struct dfs_files_node argument = {.node = node};

    (void)file;
    mount_call_start(new_call(request, reply_attributes), DFS_FILES_GET_ATTRIBUTES, &argument);
}

static void on_setattr(fuse_req_t request, fuse_ino_t node, struct stat *wanted, int sets, struct fuse_file_info *file)
{
    struct dfs_files_set argument = {.node = node,
                                     .handle = file != NULL ? file->fh : 0,
                                     .size_bytes = (uint64_t)wanted->st_size,
                                     .attributes = {.mode = wanted->st_mode & 07777,
                                                    .uid = wanted->st_uid,
                                                    .gid = wanted->st_gid,
                                                    .modified_ns = dfs_local_time_ns(&wanted->st_mtim)}};

    argument.sets |= (sets & FUSE_SET_ATTR_MODE) != 0 ? DFS_SETS_MODE : 0;
    argument.sets |= (sets & FUSE_SET_ATTR_UID) != 0 ? DFS_SETS_UID : 0;
    argument.sets |= (sets & FUSE_SET_ATTR_GID) != 0 ? DFS_SETS_GID : 0;
    argument.sets |= (sets & FUSE_SET_ATTR_SIZE) != 0 ? DFS_FILES_SETS_SIZE : 0;
    argument.sets |= (sets & (FUSE_SET_ATTR_MTIME | FUSE_SET_ATTR_MTIME_NOW)) != 0 ? DFS_SETS_MODIFIED : 0;
    if ((sets & FUSE_SET_ATTR_MTIME_NOW) != 0)
        argument.attributes.modified_ns = dfs_real_wall();
    if (argument.sets == 0) /* only the time of the last read, which nobody keeps */
        on_getattr(request, node, file);
    else
        mount_call_start(new_call(request, reply_attributes), DFS_FILES_SET_ATTRIBUTES, &argument);
}

static void on_statfs(fuse_req_t request, fuse_ino_t node)
{
    (void)node;
    mount_call_start(new_call(request, reply_space), DFS_FILES_SPACE, NULL);
}

/* Files -------------------------------------------------------------------------------------------------------------- */

/* The kernel clears set-ID bits on writes and on truncate(2), but leaves O_TRUNC to the file system. libfuse does not
 * pass CAP_FSETID on, so root stands for it. */
static struct dfs_files_access access_of(fuse_req_t request, const struct fuse_file_info *file)
{
    return (struct dfs_files_access){.reads = (file->flags & O_ACCMODE) != O_WRONLY,
                                     .writes = (file->flags & O_ACCMODE) != O_RDONLY,
                                     .appends = (file->flags & O_APPEND) != 0,
                                     .truncates = (file->flags & O_TRUNC) != 0,
                                     .is_unprivileged = fuse_req_ctx(request)->uid != 0};
}

/* Decided for each write: fcntl can change O_APPEND, and the kernel writes mapped pages back through any open handle.
 * With a writeback cache the kernel says where the end is. */
static bool appends(const struct mount_call *call, const struct fuse_file_info *file)
{
    return (file->flags & O_APPEND) != 0 && !file->writepage && !call->mount->options->writeback;
}

static void on_open(fuse_req_t request, fuse_ino_t node, struct fuse_file_info *file)
{
    struct mount_call *call = new_call(request, reply_open);
    const struct dfs_files_open argument = {.node = node, .access = access_of(request, file)};

    call->file = *file;
    mount_call_start(call, DFS_FILES_OPEN, &argument);
}

static void on_create(fuse_req_t request, fuse_ino_t parent, const char *name, mode_t mode, struct fuse_file_info *file)
{
    struct mount_call *call = new_call(request, reply_create);
    struct dfs_files_make argument = make(request, parent, name, mode);

    argument.access = access_of(request, file);
    argument.exclusive = (file->flags & O_EXCL) != 0;
    call->file = *file;
    mount_call_start(call, DFS_FILES_CREATE, &argument);
}

static void on_read(fuse_req_t request, fuse_ino_t node, size_t bytes, off_t offset, struct fuse_file_info *file)
{
    struct mount_call *call = new_call(request, reply_pieces);
    const struct dfs_files_read argument = {.handle = file->fh, .offset = (uint64_t)offset, .bytes = bytes};

    call->node = node;
    call->offset = (uint64_t)offset;
    call->room = bytes;
    mount_call_start(call, DFS_FILES_READ, &argument);
}

/* The machine keeps large writes in the buffer in which they came. Small ones would keep too much memory with them. */
static void on_write(fuse_req_t request, fuse_ino_t node, const char *bytes, size_t count, off_t offset,
                     struct fuse_file_info *file)
{
    struct mount_call *call = new_call(request, reply_count);
    struct dfs_buf *received = call->mount->received;
    struct dfs_buf *copy = count <= MOUNT_TRANSFER_BYTES / 2 ? mount_receiver_copy(call->mount, bytes, count) : NULL;
    const struct dfs_files_write argument = {.handle = file->fh,
                                             .offset = (uint64_t)offset,
                                             .buf = copy != NULL ? copy : received,
                                             .buf_offset =
                                                 copy != NULL ? 0 : (size_t)((const uint8_t *)bytes - received->bytes),
                                             .bytes = count,
                                             .appends = appends(call, file),
                                             .is_unprivileged = fuse_req_ctx(request)->uid != 0,
                                             .is_mapped = file->writepage && !call->mount->options->writeback};

    (void)node;
    mount_call_start(call, DFS_FILES_WRITE, &argument);
    dfs_buf_unref(copy);
}

/* Without this, posix_fallocate writes a zero into each block, over what other hosts may write there. */
static void on_fallocate(fuse_req_t request, fuse_ino_t node, int mode, off_t offset, off_t bytes,
                         struct fuse_file_info *file)
{
    const struct dfs_files_set argument = {.node = node,
                                           .handle = file->fh,
                                           .sets = DFS_FILES_SETS_SIZE,
                                           .size_bytes = (uint64_t)offset + (uint64_t)bytes,
                                           .only_extends = true};

    if (mode != 0)
        (void)fuse_reply_err(request, EOPNOTSUPP);
    else
        mount_call_start(new_call(request, reply_status), DFS_FILES_SET_ATTRIBUTES, &argument);
}

static void on_flush(fuse_req_t request, fuse_ino_t node, struct fuse_file_info *file)
{
    const struct dfs_files_handle argument = {.handle = file->fh, .owner = file->lock_owner};

    (void)node;
    mount_call_start(new_call(request, reply_status), DFS_FILES_FLUSH, &argument);
}

static void on_fsync(fuse_req_t request, fuse_ino_t node, int only_data, struct fuse_file_info *file)
{
    const struct dfs_files_handle argument = {.handle = file->fh};

    (void)node;
    (void)only_data;
    mount_call_start(new_call(request, reply_status), DFS_FILES_SYNC, &argument);
}

/* Names are on metadata's disk as soon as they are answered. */
static void on_fsyncdir(fuse_req_t request, fuse_ino_t node, int only_data, struct fuse_file_info *file)
{
    (void)node;
    (void)only_data;
    (void)file;
    (void)fuse_reply_err(request, 0);
}

static void on_release(fuse_req_t request, fuse_ino_t node, struct fuse_file_info *file)
{
    const struct mount *mount = fuse_req_userdata(request);
    const struct dfs_files_handle argument = {.handle = file->fh};

    (void)node;
    dfs_real_command(mount->real, 0, DFS_FILES_RELEASE, &argument);
    (void)fuse_reply_err(request, 0);
}

/* mknod(2) makes an empty file without opening it. */
struct making {
    struct dfs_files_attributes attributes;
    uint64_t handle;
};

static void reply_made(struct mount_call *call, const struct dfs_files_result *result)
{
    struct making *making = call->ctx;
    struct dfs_files_result whole = *result;

    whole.attributes = making->attributes;
    reply_entry(call, &whole);
    if (result->status != DFS_OK)
        forget(call->mount, making->attributes.node, 1);
    release(call->mount, making->handle);
    dfs_free(making);
}

static void store_made(void *ctx)
{
    struct mount_call *call = ctx;
    const struct making *making = call->ctx;
    const struct dfs_files_handle argument = {.handle = making->handle};

    mount_call_start(call, DFS_FILES_FLUSH, &argument);
}

static void on_made(struct mount_call *call, const struct dfs_files_result *result)
{
    struct mount_call *next;
    struct making *making;

    if (result->status != DFS_OK) {
        reply_name_status(call, result);
        return;
    }
    fuse_req_interrupt_func(call->request, NULL, NULL); /* this call ends here */
    making = dfs_alloc(sizeof *making);
    *making = (struct making){.attributes = result->attributes, .handle = result->handle};
    next = new_call(call->request, reply_made);
    next->ctx = making;
    dfs_real_call(call->mount->real, store_made, next);
}

static void on_mknod(fuse_req_t request, fuse_ino_t parent, const char *name, mode_t mode, dev_t device)
{
    struct dfs_files_make argument = make(request, parent, name, mode);

    (void)device;
    argument.access.writes = true;
    argument.exclusive = true;
    if (!S_ISREG(mode))
        (void)fuse_reply_err(request, EPERM); /* no devices, pipes and sockets */
    else
        mount_call_start(new_call(request, on_made), DFS_FILES_CREATE, &argument);
}

/* The beginning ------------------------------------------------------------------------------------------------------ */

static void on_init(void *ctx, struct fuse_conn_info *kernel)
{
    struct mount *mount = ctx;
    const unsigned wanted = FUSE_CAP_ASYNC_READ | FUSE_CAP_ASYNC_DIO | FUSE_CAP_ATOMIC_O_TRUNC | FUSE_CAP_READDIRPLUS |
                            FUSE_CAP_READDIRPLUS_AUTO | FUSE_CAP_PARALLEL_DIROPS | FUSE_CAP_CACHE_SYMLINKS |
                            FUSE_CAP_POSIX_LOCKS | FUSE_CAP_FLOCK_LOCKS |
                            (mount->options->writeback ? FUSE_CAP_WRITEBACK_CACHE : 0);

    /* Not AUTO_INVAL_DATA: it misses a change that keeps size and time, so the machine invalidates pages itself. */
    kernel->want = kernel->capable & wanted;
    kernel->max_write = MOUNT_TRANSFER_BYTES;
    kernel->max_readahead = MOUNT_TRANSFER_BYTES;
    kernel->max_background = 64;
    kernel->congestion_threshold = 48;
    mount->is_answering = true;
}

/* libfuse answers ENOSYS to the rest, and the kernel does not ask again, as it would for xattrs before each write. */
const struct fuse_lowlevel_ops mount_requests = {.init = on_init,
                                                 .lookup = on_lookup,
                                                 .forget = on_forget,
                                                 .forget_multi = on_forget_multi,
                                                 .getattr = on_getattr,
                                                 .setattr = on_setattr,
                                                 .readlink = on_readlink,
                                                 .mknod = on_mknod,
                                                 .mkdir = on_mkdir,
                                                 .unlink = on_unlink,
                                                 .rmdir = on_rmdir,
                                                 .symlink = on_symlink,
                                                 .rename = on_rename,
                                                 .link = on_link,
                                                 .open = on_open,
                                                 .read = on_read,
                                                 .write = on_write,
                                                 .fallocate = on_fallocate,
                                                 .flush = on_flush,
                                                 .release = on_release,
                                                 .fsync = on_fsync,
                                                 .opendir = on_opendir,
                                                 .readdir = on_readdir,
                                                 .readdirplus = on_readdirplus,
                                                 .releasedir = on_release,
                                                 .fsyncdir = on_fsyncdir,
                                                 .statfs = on_statfs,
                                                 .create = on_create,
                                                 .getlk = mount_on_getlk,
                                                 .setlk = mount_on_setlk,
                                                 .flock = mount_on_flock};
