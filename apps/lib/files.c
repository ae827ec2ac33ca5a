/* Storing and reading whole files: from and to local files, buffers, and functions of the program. */
#include "apps/lib/inside.h"

#include "core/base/mem.h"
#include "net_real/sparse.h"
#include "core/wire/acl.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <sys/xattr.h>

/* The program's own sources and sinks ---------------------------------------------------------------------------------- */

static void come_back(void *ctx)
{
    lib_call_returned(ctx);
}

static enum dfs_status read_buffer(void *ctx, uint64_t offset, uint8_t *bytes, size_t length, size_t *ret_count)
{
    const struct lib_call *call = ctx;
    const size_t rest = offset < call->bytes_count ? call->bytes_count - (size_t)offset : 0;

    *ret_count = length < rest ? length : rest;
    if (*ret_count > 0)
        memcpy(bytes, call->source_bytes + offset, *ret_count);
    return DFS_OK;
}

static enum dfs_status write_buffer(void *ctx, uint64_t offset, const uint8_t *bytes, size_t length)
{
    const struct lib_call *call = ctx;
    const size_t room = offset < call->bytes_count ? call->bytes_count - (size_t)offset : 0;

    if (room > 0)
        memcpy(call->sink_bytes + offset, bytes, length < room ? length : room);
    return DFS_OK;
}

/* The program's function has no errno that we know, so none is left behind. */
static enum dfs_status gave_up(struct lib_call *call)
{
    call->gave_up = true;
    errno = 0;
    return DFS_ABORTED;
}

static enum dfs_status read_stream(void *ctx, uint64_t offset, uint8_t *bytes, size_t length, size_t *ret_count)
{
    struct lib_call *call = ctx;
    int64_t got = 1;

    (void)offset;
    lib_inside = call->dfs;
    while (*ret_count < length && got > 0 && !atomic_load(&call->is_answered)) {
        const size_t room = length - *ret_count;

        got = call->read(call->stream_ctx, bytes + *ret_count, room);
        if (got > 0 && (uint64_t)got <= room)
            *ret_count += (size_t)got;
        else if (got > 0)
            got = -1; /* more than there was room for: the program is wrong, and memory with it */
    }
    lib_inside = NULL;
    return got < 0 ? gave_up(call) : DFS_OK;
}

static enum dfs_status write_stream(void *ctx, uint64_t offset, const uint8_t *bytes, size_t length)
{
    struct lib_call *call = ctx;
    int refused;

    (void)offset;
    lib_inside = call->dfs;
    refused = call->write(call->stream_ctx, bytes, length);
    lib_inside = NULL;
    return refused != 0 ? gave_up(call) : DFS_OK;
}

static const struct dfs_local_source_ops buffer_source = {.read = read_buffer, .close = come_back};
static const struct dfs_local_source_ops stream_source = {.read = read_stream, .close = come_back};
static const struct dfs_local_sink_ops buffer_sink = {.write = write_buffer, .close = come_back};
static const struct dfs_local_sink_ops stream_sink = {.write = write_stream, .close = come_back};

/* What became of registering the source or sink. */
static void note_local(struct lib_call *call, enum dfs_status status, const char *words)
{
    if (status == DFS_TOO_LARGE)
        lib_call_refuse(call, status, "too many concurrent calls; wait for some to complete");
    else if (status != DFS_OK)
        lib_call_refuse(call, status, words != NULL && words[0] != '\0' ? words : NULL);
}

/* A refused registration has called `close`. */
static void lend_source(struct lib_call *call, const struct dfs_local_source_ops *ops, bool seekable)
{
    call->is_lent = true;
    note_local(call, dfs_local_source_custom(dfs_real_local(call->dfs->real), ops, call, seekable, &call->local), NULL);
}

static void lend_sink(struct lib_call *call, const struct dfs_local_sink_ops *ops, bool seekable)
{
    call->is_lent = true;
    note_local(call, dfs_local_sink_custom(dfs_real_local(call->dfs->real), ops, call, seekable, &call->local), NULL);
}

/* Storing ------------------------------------------------------------------------------------------------------------ */

struct lib_call *lib_put_new(struct dfs *dfs, const char *path, const struct dfs_put_options *how, dfs_done *done,
                             void *done_ctx)
{
    struct lib_call *call = lib_call_new(dfs, DFS_CLIENT_PUT, path, NULL, done, done_ctx);
    struct dfs_put_options options = {.size = 0};

    if (!lib_take_options(&options, sizeof options, how))
        lib_call_refuse(call, DFS_BAD_USAGE, "dfs_put_options: `size` must be the size of the struct");
    call->is_growing = options.growing;
    call->progress = options.progress;
    call->progress_ctx = options.progress_ctx;
    call->argument.put = (struct dfs_client_put){
        .path = call->texts[0],
        .size_bytes = DFS_SIZE_UNKNOWN,
        .ack = options.ack,
        .durability = options.durability,
        .precondition = options.if_absent         ? DFS_IF_ABSENT
                        : options.if_version != 0 ? DFS_IF_VERSION
                                                  : DFS_IF_ANY,
        .if_version = options.if_version,
        .block_size_bytes = options.block_bytes,
    };
    call->keeps_attributes = options.attributes == NULL;
    if (!lib_take_attributes(options.attributes, LIB_MODE_FILE, &call->argument.put.sets,
                             &call->argument.put.attributes))
        lib_call_refuse(call, DFS_BAD_USAGE, "dfs_put_options: invalid `attributes`; check their `size` and `mode`");
    if (options.block_bytes != 0 &&
        (options.block_bytes < DFS_BLOCK_BYTES_MIN || options.block_bytes > DFS_BLOCK_BYTES_MAX))
        lib_call_refuse(call, DFS_BAD_USAGE, "dfs_put_options: `block_bytes` must be from 100 KB to 10 MB");
    if ((unsigned)options.ack > DFS_ACK_LAST || (unsigned)options.durability > DFS_DURABILITY_LAST)
        lib_call_refuse(call, DFS_BAD_USAGE, "dfs_put_options: invalid `ack` or `durability`");
    else if (options.if_absent && options.if_version != 0)
        lib_call_refuse(call, DFS_BAD_USAGE, "dfs_put_options: `if_absent` and `if_version` are mutually exclusive");
    return call;
}

static bool is_refused(const struct lib_call *call)
{
    return call->result.fault.status != DFS_OK;
}

/* The source is call->local. `bytes` DFS_SIZE_UNKNOWN: it can be read once only. */
static uint64_t put_start(struct lib_call *call, uint64_t bytes)
{
    call->argument.put.size_bytes = bytes;
    call->argument.put.rereadable = bytes != DFS_SIZE_UNKNOWN;
    call->argument.put.source = call->local;
    return lib_call_start(call);
}

/* Returns how many bytes of the file must be sent. */
static uint64_t put_skip_holes(struct lib_call *call, uint64_t size_bytes)
{
    const struct dfs_sparse *sparse =
        dfs_local_source_skip_holes(dfs_real_local(call->dfs->real), call->local, DFS_PATCHES_MAX);
    struct dfs_client_put *put = &call->argument.put;

    if (sparse == NULL)
        return size_bytes;
    struct dfs_w_patch *patches = dfs_alloc_zero_array(sparse->count + 1, sizeof *patches);

    for (size_t i = 0; i < sparse->count; i++)
        patches[i] = (struct dfs_w_patch){sparse->ranges[i].from, sparse->ranges[i].to, DFS_PATCH_UPLOAD};
    put->is_patch = true;
    put->patches = call->request = patches;
    put->patches_count = (uint32_t)sparse->count;
    put->edit.least_bytes = size_bytes;
    return sparse->data_bytes;
}

static uint64_t put_local_start(struct lib_call *call, const char *name, const struct dfs_local_info *info)
{
    call->local_name = lib_copy_text(name);
    if (!is_refused(call) && call->is_growing)
        dfs_local_source_grows(dfs_real_local(call->dfs->real), call->local);
    return put_start(call, info->seekable ? put_skip_holes(call, info->bytes) : DFS_SIZE_UNKNOWN);
}

/* With an ACL, the group bits are its mask, which may grant more than the group has. */
static uint32_t mode_without_acl(const char *local, uint32_t mode)
{
    struct dfs_xattr acl = {.name = DFS_XATTR_ACCESS_ACL};
    const ssize_t bytes = getxattr(local, acl.name, acl.value, sizeof acl.value);

    if (bytes < 0)
        return errno == ERANGE ? mode & 07700 : mode;
    acl.value_bytes = (size_t)bytes;
    return dfs_acl_is_valid(&acl) ? dfs_acl_mode_without(&acl, mode) : mode;
}

uint64_t dfs_start_put_file(struct dfs *dfs, const char *local, const char *path, const struct dfs_put_options *how,
                            dfs_done *done, void *done_ctx)
{
    struct lib_call *call = lib_put_new(dfs, path, how, done, done_ctx);
    struct dfs_client_put *put = &call->argument.put;
    struct dfs_local_info info = {.seekable = false};
    char words[DFS_WORDS_BYTES_MAX] = "";

    if (!is_refused(call))
        note_local(call, dfs_local_source_file(dfs_real_local(dfs->real), local, words, &call->local, &info), words);
    if (info.is_file && call->keeps_attributes) {
        put->sets = DFS_SETS_ALL;
        put->attributes = (struct dfs_w_attributes){.mode = mode_without_acl(local, info.mode),
                                                    .uid = info.uid,
                                                    .gid = info.gid,
                                                    .modified_ns = info.modified_ns};
    }
    return put_local_start(call, local, &info);
}

uint64_t lib_start_put_descriptor(struct dfs *dfs, int descriptor, const char *name, const char *path,
                                  const struct dfs_put_options *how, dfs_done *done, void *done_ctx)
{
    struct lib_call *call = lib_put_new(dfs, path, how, done, done_ctx);
    struct dfs_local_info info = {.seekable = false};

    if (!is_refused(call))
        note_local(call, dfs_local_source_descriptor(dfs_real_local(dfs->real), descriptor, &call->local, &info), NULL);
    return put_local_start(call, name, &info);
}

uint64_t lib_start_put_source(struct dfs *dfs, const struct dfs_local_source_ops *ops, void *ctx, uint64_t bytes,
                              const char *path, const struct dfs_put_options *how, dfs_done *done, void *done_ctx)
{
    struct lib_call *call = lib_put_new(dfs, path, how, done, done_ctx);

    if (!is_refused(call))
        note_local(call, dfs_local_source_custom(dfs_real_local(dfs->real), ops, ctx, true, &call->local), NULL);
    return put_start(call, bytes);
}

uint64_t dfs_start_put_buffer(struct dfs *dfs, const void *bytes, size_t count, const char *path,
                              const struct dfs_put_options *how, dfs_done *done, void *done_ctx)
{
    struct lib_call *call = lib_put_new(dfs, path, how, done, done_ctx);

    call->source_bytes = bytes;
    call->bytes_count = count;
    if (!is_refused(call))
        lend_source(call, &buffer_source, true);
    return put_start(call, count);
}

uint64_t dfs_start_put_stream(struct dfs *dfs, dfs_reader *read, void *ctx, const char *path,
                              const struct dfs_put_options *how, dfs_done *done, void *done_ctx)
{
    struct lib_call *call = lib_put_new(dfs, path, how, done, done_ctx);

    call->read = read;
    call->stream_ctx = ctx;
    if (!is_refused(call))
        lend_source(call, &stream_source, false);
    return put_start(call, DFS_SIZE_UNKNOWN);
}

enum dfs_status dfs_put_file(struct dfs *dfs, const char *local, const char *path, const struct dfs_put_options *how,
                             struct dfs_entry *ret_entry, struct dfs_fault *ret_fault)
{
    struct lib_wait wait;

    if (lib_wait_begin(&wait, dfs))
        (void)dfs_start_put_file(dfs, local, path, how, lib_wake, &wait);
    return lib_wait_end(&wait, ret_entry, NULL, NULL, ret_fault);
}

enum dfs_status dfs_put_buffer(struct dfs *dfs, const void *bytes, size_t count, const char *path,
                               const struct dfs_put_options *how, struct dfs_entry *ret_entry,
                               struct dfs_fault *ret_fault)
{
    struct lib_wait wait;

    if (lib_wait_begin(&wait, dfs))
        (void)dfs_start_put_buffer(dfs, bytes, count, path, how, lib_wake, &wait);
    return lib_wait_end(&wait, ret_entry, NULL, NULL, ret_fault);
}

enum dfs_status dfs_put_stream(struct dfs *dfs, dfs_reader *read, void *ctx, const char *path,
                               const struct dfs_put_options *how, struct dfs_entry *ret_entry,
                               struct dfs_fault *ret_fault)
{
    struct lib_wait wait;

    if (lib_wait_begin(&wait, dfs))
        (void)dfs_start_put_stream(dfs, read, ctx, path, how, lib_wake, &wait);
    return lib_wait_end(&wait, ret_entry, NULL, NULL, ret_fault);
}

/* Reading ------------------------------------------------------------------------------------------------------------ */

static struct lib_call *get_new(struct dfs *dfs, const char *path, const struct dfs_get_options *how, dfs_done *done,
                                void *done_ctx)
{
    struct lib_call *call = lib_call_new(dfs, DFS_CLIENT_GET, path, NULL, done, done_ctx);
    struct dfs_get_options options = {.size = 0};

    if (!lib_take_options(&options, sizeof options, how))
        lib_call_refuse(call, DFS_BAD_USAGE, "dfs_get_options: `size` must be the size of the struct");
    call->is_synced = options.sync;
    call->keeps_attributes = !options.no_attributes;
    call->progress = options.progress;
    call->progress_ctx = options.progress_ctx;
    call->argument.get = (struct dfs_client_get){
        .path = call->texts[0],
        .version = options.version,
        .first = options.offset,
        .prefer = dfs->prefer,
        .last = options.length == 0 || options.length > DFS_SIZE_UNKNOWN - options.offset
                    ? DFS_SIZE_UNKNOWN
                    : options.offset + options.length - 1,
    };
    return call;
}

/* The sink is call->local. */
static uint64_t get_start(struct lib_call *call, bool ordered)
{
    call->argument.get.sink = call->local;
    call->argument.get.ordered = ordered;
    return lib_call_start(call);
}

/* A pipe or a device takes the bytes in their order. */
static bool is_special(const char *local)
{
    struct stat status;

    return stat(local, &status) == 0 && !S_ISREG(status.st_mode);
}

uint64_t dfs_start_get_file(struct dfs *dfs, const char *path, const char *local, const struct dfs_get_options *how,
                            dfs_done *done, void *done_ctx)
{
    struct lib_call *call = get_new(dfs, path, how, done, done_ctx);
    char words[DFS_WORDS_BYTES_MAX] = "";

    note_local(call, dfs_local_sink_file(dfs_real_local(dfs->real), local, call->is_synced, words, &call->local),
               words);
    call->local_name = lib_copy_text(local);
    call->argument.get.skips_holes = !is_special(local);
    return get_start(call, !call->argument.get.skips_holes);
}

uint64_t lib_start_get_descriptor(struct dfs *dfs, const char *path, int descriptor, const char *name,
                                  const struct dfs_get_options *how, dfs_done *done, void *done_ctx)
{
    struct lib_call *call = get_new(dfs, path, how, done, done_ctx);

    note_local(call, dfs_local_sink_descriptor(dfs_real_local(dfs->real), descriptor, &call->local), NULL);
    call->local_name = lib_copy_text(name);
    return get_start(call, true);
}

uint64_t lib_start_get_sink(struct dfs *dfs, const char *path, const struct dfs_local_sink_ops *ops, void *ctx,
                            const struct dfs_get_options *how, dfs_done *done, void *done_ctx)
{
    struct lib_call *call = get_new(dfs, path, how, done, done_ctx);

    note_local(call, dfs_local_sink_custom(dfs_real_local(dfs->real), ops, ctx, true, &call->local), NULL);
    return get_start(call, false);
}

uint64_t dfs_start_get_buffer(struct dfs *dfs, const char *path, void *bytes, size_t room,
                              const struct dfs_get_options *how, dfs_done *done, void *done_ctx)
{
    struct lib_call *call = get_new(dfs, path, how, done, done_ctx);
    struct dfs_client_get *get = &call->argument.get;
    const uint64_t most = room > 0 ? room : 1; /* a range has at least one byte */

    call->sink_bytes = bytes;
    call->bytes_count = room;
    if (get->last - get->first >= most)
        get->last = get->first + most - 1;
    lend_sink(call, &buffer_sink, true);
    return get_start(call, false);
}

uint64_t dfs_start_get_stream(struct dfs *dfs, const char *path, dfs_writer *write, void *ctx,
                              const struct dfs_get_options *how, dfs_done *done, void *done_ctx)
{
    struct lib_call *call = get_new(dfs, path, how, done, done_ctx);

    call->write = write;
    call->stream_ctx = ctx;
    lend_sink(call, &stream_sink, false);
    return get_start(call, true);
}

enum dfs_status dfs_get_file(struct dfs *dfs, const char *path, const char *local, const struct dfs_get_options *how,
                             struct dfs_entry *ret_entry, struct dfs_fault *ret_fault)
{
    struct lib_wait wait;

    if (lib_wait_begin(&wait, dfs))
        (void)dfs_start_get_file(dfs, path, local, how, lib_wake, &wait);
    return lib_wait_end(&wait, ret_entry, NULL, NULL, ret_fault);
}

enum dfs_status dfs_get_buffer(struct dfs *dfs, const char *path, void *bytes, size_t room, size_t *ret_count,
                               const struct dfs_get_options *how, struct dfs_entry *ret_entry,
                               struct dfs_fault *ret_fault)
{
    struct lib_wait wait;

    if (lib_wait_begin(&wait, dfs))
        (void)dfs_start_get_buffer(dfs, path, bytes, room, how, lib_wake, &wait);
    return lib_wait_end(&wait, ret_entry, NULL, ret_count, ret_fault);
}

enum dfs_status dfs_get_stream(struct dfs *dfs, const char *path, dfs_writer *write, void *ctx,
                               const struct dfs_get_options *how, struct dfs_entry *ret_entry,
                               struct dfs_fault *ret_fault)
{
    struct lib_wait wait;

    if (lib_wait_begin(&wait, dfs))
        (void)dfs_start_get_stream(dfs, path, write, ctx, how, lib_wake, &wait);
    return lib_wait_end(&wait, ret_entry, NULL, NULL, ret_fault);
}

/* For the tree engine ---------------------------------------------------------------------------------------------- */

static enum dfs_status write_range(void *ctx, uint64_t offset, const uint8_t *bytes, size_t length)
{
    const struct lib_call *call = ctx;
    ssize_t count = 0;

    for (size_t done = 0; count >= 0 && done < length; done += (size_t)count)
        count = pwrite(call->sink_descriptor, bytes + done, length - done,
                       (off_t)(call->argument.get.first + offset + done));
    return count >= 0 ? DFS_OK : errno == ENOSPC || errno == EDQUOT ? DFS_NO_SPACE : DFS_IO;
}

static enum dfs_status sync_range(void *ctx, bool commit)
{
    return !commit || fsync(((const struct lib_call *)ctx)->sink_descriptor) == 0 ? DFS_OK : DFS_IO;
}

uint64_t lib_start_with_data(struct dfs *dfs, enum dfs_client_command code, const void *argument,
                             const struct lib_data *data,
                             void (*take)(void *ctx, const struct dfs_client_result *result), void *take_ctx,
                             dfs_done *done, void *done_ctx)
{
    static const struct dfs_local_sink_ops file_sinks[] = {{write_range, NULL, come_back},
                                                           {write_range, sync_range, come_back}};
    const struct dfs_client_put *put = code == DFS_CLIENT_PUT ? argument : NULL;
    struct lib_call *call = lib_call_new(dfs, code, put != NULL ? put->path : "", NULL, done, done_ctx);
    struct dfs_local_info info = {.seekable = false};

    call->take = take;
    call->take_ctx = take_ctx;
    call->takes_success = true;
    call->source_bytes = call->sink_bytes = data->bytes;
    call->bytes_count = data->count;
    if (put != NULL && data->is_upload) {
        note_local(call, dfs_local_source_descriptor(dfs_real_local(dfs->real), data->descriptor, &call->local, &info),
                   NULL);
        call->is_growing = data->grows;
        call->argument.put = *put;
        call->argument.put.path = call->texts[0];
        call->argument.put.attributes.modified_ns = info.modified_ns;
        return put_local_start(call, "the local file", &info);
    }
    if (put != NULL) {
        lend_source(call, &buffer_source, true);
        argument = memcpy(&call->argument.put, put, sizeof *put);
        call->argument.put.source = call->local;
    } else if (code == DFS_CLIENT_GET) {
        lend_sink(call, data->bytes != NULL ? &buffer_sink : &file_sinks[data->syncs], true);
        argument = memcpy(&call->argument.get, argument, sizeof call->argument.get);
        call->argument.get.sink = call->local;
        call->sink_descriptor = data->descriptor;
        call->local_name = lib_copy_text("the local file");
    }
    dfs_list_push(is_refused(call) ? &dfs->answered : &dfs->running, &call->link);
    if (!is_refused(call))
        dfs_real_command(dfs->real, call->id, (uint32_t)code, argument);
    return call->id;
}
