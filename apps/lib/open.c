/* Open files: the machine of core/files does the work, and knows them by numbers. Programs get a struct dfs_file for each. */
#include "apps/lib/open.h"

#include "apps/common/os/file.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

/* Written data takes at most so much of the disk, and at most half of what is free there. */
#define STAGE_BYTES_MAX (UINT64_C(10) * 1000 * 1000 * 1000)

/* Others may replace a file again and again while it is being opened. */
#define OPEN_TRIES 16

#define DFS_OPEN_ALL 127u

struct dfs_file {
    struct dfs *dfs;
    uint64_t node;
    uint64_t handle;
    bool writes;
    bool appends;
    struct dfs_list link; /* dfs->files_open */
};

/* The folder for written data --------------------------------------------------------------------------------------------- */

char *lib_stage_make(const char *wanted, uint64_t *ret_bytes)
{
    const char *temporary = getenv("TMPDIR");
    const char *usual = temporary != NULL && temporary[0] == '/' ? temporary : "/var/tmp";
    char *place = dfs_path_absolute(wanted != NULL ? wanted : usual);
    char *folder = dfs_path_join(place, "dfs-XXXXXX");
    struct statvfs disk;

    dfs_free(place);
    *ret_bytes = STAGE_BYTES_MAX;
    if (mkdtemp(folder) == NULL) {
        dfs_free(folder);
        return NULL;
    }
    if (statvfs(folder, &disk) == 0 && disk.f_bavail * disk.f_frsize / 2 < STAGE_BYTES_MAX)
        *ret_bytes = disk.f_bavail * disk.f_frsize / 2;
    return folder;
}

/* While it does not exist, another user can put a link under its name. */
void lib_stage_clear(const char *path)
{
    const int fd = path != NULL ? open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC) : -1;
    DIR *folder = fd >= 0 ? fdopendir(fd) : NULL;

    if (folder == NULL) {
        if (fd >= 0)
            (void)close(fd);
        return;
    }
    for (const struct dirent *entry = readdir(folder); entry != NULL; entry = readdir(folder))
        if (entry->d_name[0] != '.')
            (void)unlinkat(fd, entry->d_name, 0);
    (void)closedir(folder);
    (void)rmdir(path);
}

void lib_stage_remove(char *take_folder)
{
    lib_stage_clear(take_folder);
    dfs_free(take_folder);
}

/* Opening ----------------------------------------------------------------------------------------------------------------- */

/* Ends a call with what the machine says. */
static bool end(struct lib_call *call, const struct dfs_files_result *from)
{
    (void)lib_fault(&call->result.fault, from->status, from->words);
    return false;
}

static bool refuse(struct lib_call *call, enum dfs_status status, const char *words)
{
    (void)lib_fault(&call->result.fault, status, words);
    return false;
}

/* Each answer with a node holds it once more. */
static void hold(struct lib_open *open, uint64_t node)
{
    open->held = dfs_realloc_array(open->held, open->held_count + 1, sizeof *open->held);
    open->held[open->held_count++] = node;
}

static bool look_up(struct lib_call *call)
{
    call->code = DFS_FILES_LOOKUP;
    call->argument.name = (struct dfs_files_name){.parent = call->open.parent, .name = call->open.name};
    return true;
}

static bool is_last(const struct lib_open *open)
{
    return open->name + strlen(open->name) == open->end;
}

static struct dfs_files_access access_of(const struct lib_open *open)
{
    return (struct dfs_files_access){.reads = true,
                                     .writes = (open->how & DFS_OPEN_WRITE) != 0,
                                     .appends = (open->how & DFS_OPEN_APPEND) != 0,
                                     .truncates = (open->how & DFS_OPEN_TRUNCATE) != 0,
                                     .merges = (open->how & DFS_OPEN_MERGE) != 0};
}

/* Asks what comes next for the name: a folder on the way, or the file. */
static bool go_on(struct lib_call *call)
{
    const struct lib_open *open = &call->open;

    if (!is_last(open) || (open->how & DFS_OPEN_CREATE) == 0)
        return look_up(call);
    call->code = DFS_FILES_CREATE;
    call->argument.files_make = (struct dfs_files_make){.parent = open->parent,
                                                        .name = open->name,
                                                        .mode = open->mode,
                                                        .uid = getuid(),
                                                        .gid = getgid(),
                                                        .exclusive = (open->how & DFS_OPEN_EXCLUSIVE) != 0,
                                                        .access = access_of(open)};
    return true;
}

static bool looked_up(struct lib_call *call, const struct dfs_files_result *from)
{
    struct lib_open *open = &call->open;

    if (from->status == DFS_NOT_FOUND && (open->how & DFS_OPEN_CREATE) != 0 && is_last(open) &&
        ++open->tries < OPEN_TRIES)
        return go_on(call); /* it was removed meanwhile */
    if (from->status != DFS_OK)
        return end(call, from);
    hold(open, from->attributes.node);
    if (is_last(open)) {
        open->node = from->attributes.node;
        call->code = DFS_FILES_OPEN;
        call->argument.files_open = (struct dfs_files_open){.node = open->node, .access = access_of(open)};
        return true;
    }
    if (from->attributes.kind != DFS_KIND_FOLDER)
        return refuse(call, DFS_NOT_A_FOLDER, NULL);
    open->parent = from->attributes.node;
    open->name += strlen(open->name) + 1;
    return go_on(call);
}

static bool opened(struct lib_call *call, const struct dfs_files_result *from)
{
    struct dfs_file *file;

    if (from->status != DFS_OK)
        return end(call, from);
    file = dfs_alloc_zero(sizeof *file);
    *file = (struct dfs_file){.dfs = call->dfs,
                              .node = from->attributes.node,
                              .handle = from->handle,
                              .writes = (call->open.how & DFS_OPEN_WRITE) != 0,
                              .appends = (call->open.how & DFS_OPEN_APPEND) != 0};
    dfs_list_push(&call->dfs->files_open, &file->link);
    call->result.file = file;
    return false;
}

static bool on_open(struct lib_call *call, const struct dfs_files_result *from)
{
    struct lib_open *open = &call->open;

    if (call->code == DFS_FILES_LOOKUP)
        return looked_up(call, from);
    if (call->code == DFS_FILES_CREATE && from->status == DFS_OK)
        hold(open, from->attributes.node);
    if (call->code == DFS_FILES_CREATE && from->status == DFS_EXISTS && (open->how & DFS_OPEN_EXCLUSIVE) == 0)
        return look_up(call);
    if (call->code == DFS_FILES_OPEN && from->status == DFS_PRECONDITION_FAILED && ++open->tries < OPEN_TRIES)
        return look_up(call); /* another version is there now */
    return opened(call, from);
}

uint64_t dfs_start_open(struct dfs *dfs, const char *path, unsigned how, uint32_t mode, dfs_done *done, void *done_ctx)
{
    struct lib_call *call = lib_call_new(dfs, DFS_CLIENT_LOOK, path, NULL, done, done_ctx);
    struct lib_open *open = &call->open;

    call->go = on_open;
    *open = (struct lib_open){.parent = DFS_NODE_ROOT, .name = call->texts[0], .how = how, .mode = mode};
    open->end = open->name + strlen(path);
    for (char *slash = strchr(call->texts[0], '/'); slash != NULL; slash = strchr(slash + 1, '/'))
        *slash = '\0'; /* a row of names */
    if ((how & ~DFS_OPEN_ALL) != 0 || (how & (DFS_OPEN_READ | DFS_OPEN_WRITE)) == 0 ||
        ((how & ~(DFS_OPEN_READ | DFS_OPEN_WRITE)) != 0 && (how & DFS_OPEN_WRITE) == 0))
        lib_call_refuse(call, DFS_BAD_USAGE,
                        "dfs_open: invalid flags: DFS_OPEN_READ or DFS_OPEN_WRITE is required, and all other flags "
                        "require DFS_OPEN_WRITE");
    else if (path[0] == '\0')
        lib_call_refuse(call, DFS_IS_A_FOLDER, NULL);
    else
        (void)go_on(call);
    return lib_call_start(call);
}

/* Reading and writing -------------------------------------------------------------------------------------------------------- */

static struct lib_call *file_call_new(struct dfs_file *file, enum dfs_files_command code, dfs_done *done,
                                      void *done_ctx)
{
    struct lib_call *call = lib_call_new(file->dfs, DFS_CLIENT_LOOK, "", NULL, done, done_ctx);

    call->code = code;
    call->file = file;
    call->argument.handle = (struct dfs_files_handle){.handle = file->handle};
    return call;
}

static void read_next(struct lib_call *call)
{
    const size_t left = call->bytes_count - (size_t)call->result.count;

    call->argument.files_read =
        (struct dfs_files_read){.handle = call->file->handle,
                                .offset = call->offset + call->result.count,
                                .bytes = left < DFS_FILES_READ_BYTES_MAX ? left : DFS_FILES_READ_BYTES_MAX};
}

/* One question brings a megabyte at the most. */
static bool on_read(struct lib_call *call, const struct dfs_files_result *from)
{
    const size_t asked = call->argument.files_read.bytes;
    size_t got = 0;

    for (size_t i = 0; i < from->pieces_count; i++) {
        const struct dfs_files_piece *piece = &from->pieces[i];

        memcpy(call->sink_bytes + call->result.count, piece->buf->bytes + piece->offset, piece->bytes);
        call->result.count += piece->bytes;
        got += piece->bytes;
    }
    if (from->status != DFS_OK || got < asked || call->result.count == call->bytes_count)
        return end(call, from);
    read_next(call);
    return true;
}

uint64_t dfs_start_read_at(struct dfs_file *file, void *bytes, size_t room, uint64_t offset, dfs_done *done,
                           void *done_ctx)
{
    struct lib_call *call = file_call_new(file, DFS_FILES_READ, done, done_ctx);

    call->go = on_read;
    call->sink_bytes = bytes;
    call->bytes_count = room;
    call->offset = offset;
    read_next(call);
    return lib_call_start(call);
}

/* On the loop: it gives the next bytes to the machine in a buffer of its own. */
static void write_next(struct lib_call *call)
{
    const size_t left = call->bytes_count - (size_t)call->result.count;
    const size_t bytes = left < DFS_FRAME_BULK_BYTES_MAX ? left : DFS_FRAME_BULK_BYTES_MAX;

    call->buf = bytes > 0 ? dfs_buf_new(&call->dfs->written, bytes) : NULL;
    if (bytes > 0)
        memcpy(call->buf->bytes, call->source_bytes + call->result.count, bytes);
    call->argument.files_write = (struct dfs_files_write){.handle = call->file->handle,
                                                          .offset = call->offset + call->result.count,
                                                          .buf = call->buf,
                                                          .bytes = bytes,
                                                          .appends = call->file->appends};
}

static bool on_written(struct lib_call *call, const struct dfs_files_result *from)
{
    if (from->status == DFS_OK)
        call->result.count += call->argument.files_write.bytes;
    return from->status == DFS_OK && call->result.count < call->bytes_count ? true : end(call, from);
}

uint64_t dfs_start_write_at(struct dfs_file *file, const void *bytes, size_t count, uint64_t offset, dfs_done *done,
                            void *done_ctx)
{
    struct lib_call *call = file_call_new(file, DFS_FILES_WRITE, done, done_ctx);

    call->go = on_written;
    call->prepare = write_next;
    call->source_bytes = bytes;
    call->bytes_count = count;
    call->offset = offset;
    return lib_call_start(call);
}

/* The rest ------------------------------------------------------------------------------------------------------------------- */

static bool on_attributes(struct lib_call *call, const struct dfs_files_result *from)
{
    const struct dfs_files_attributes *attributes = &from->attributes;

    if (from->status == DFS_OK)
        call->result.entry = (struct dfs_entry){.size_bytes = attributes->size_bytes,
                                                .modified_ms = attributes->changed_ns / DFS_MILLISECONDS,
                                                .kind = attributes->kind,
                                                .mode = attributes->mode,
                                                .uid = attributes->uid,
                                                .gid = attributes->gid,
                                                .modified_ns = attributes->modified_ns,
                                                .changed_ns = attributes->changed_ns,
                                                .entry = attributes->entry,
                                                .hole_bytes = attributes->size_bytes -
                                                              dfs_min(attributes->data_bytes, attributes->size_bytes),
                                                .links = attributes->links};
    return end(call, from);
}

uint64_t dfs_start_stat_file(struct dfs_file *file, dfs_done *done, void *done_ctx)
{
    struct lib_call *call = file_call_new(file, DFS_FILES_GET_ATTRIBUTES, done, done_ctx);

    call->go = on_attributes;
    call->argument.node = (struct dfs_files_node){.node = file->node};
    return lib_call_start(call);
}

uint64_t dfs_start_truncate(struct dfs_file *file, uint64_t size_bytes, dfs_done *done, void *done_ctx)
{
    struct lib_call *call = file_call_new(file, DFS_FILES_SET_ATTRIBUTES, done, done_ctx);

    call->go = on_attributes;
    call->argument.files_set = (struct dfs_files_set){
        .node = file->node, .handle = file->handle, .sets = DFS_FILES_SETS_SIZE, .size_bytes = size_bytes};
    if (!file->writes) /* the machine would cut the file all the same, as truncate(2) does by name */
        lib_call_refuse(call, DFS_BAD_USAGE, "the file is not open for writing");
    else if (size_bytes > INT64_MAX) /* the largest number means a size that is not known */
        lib_call_refuse(call, DFS_TOO_LARGE, NULL);
    return lib_call_start(call);
}

uint64_t dfs_start_punch_hole(struct dfs_file *file, uint64_t offset, uint64_t length, dfs_done *done, void *done_ctx)
{
    struct lib_call *call = file_call_new(file, DFS_FILES_SET_ATTRIBUTES, done, done_ctx);
    const uint64_t from = dfs_min(offset, INT64_MAX);

    call->go = on_attributes;
    call->argument.files_set = (struct dfs_files_set){.node = file->node,
                                                      .handle = file->handle,
                                                      .sets = DFS_FILES_SETS_SIZE,
                                                      .only_extends = true,
                                                      .zeros = {from, from + dfs_min(length, INT64_MAX - from)}};
    if (!file->writes)
        lib_call_refuse(call, DFS_BAD_USAGE, "the file is not open for writing");
    return lib_call_start(call);
}

static bool on_seek(struct lib_call *call, const struct dfs_files_result *from)
{
    if (from->status == DFS_OK && from->count == DFS_SIZE_UNKNOWN)
        return refuse(call, DFS_NOT_FOUND, "the file has no data at or after this offset");
    call->result.count = from->count;
    return end(call, from);
}

uint64_t dfs_start_seek(struct dfs_file *file, uint64_t offset, enum dfs_seek_to to, dfs_done *done, void *done_ctx)
{
    struct lib_call *call = file_call_new(file, DFS_FILES_SEEK, done, done_ctx);

    call->go = on_seek;
    call->argument.files_seek =
        (struct dfs_files_seek){.handle = file->handle, .offset = offset, .wants_hole = to == DFS_SEEK_HOLE};
    if (to != DFS_SEEK_DATA && to != DFS_SEEK_HOLE)
        lib_call_refuse(call, DFS_BAD_USAGE, "dfs_seek: `to` must be DFS_SEEK_DATA or DFS_SEEK_HOLE");
    return lib_call_start(call);
}

uint64_t dfs_start_sync(struct dfs_file *file, dfs_done *done, void *done_ctx)
{
    struct lib_call *call = file_call_new(file, DFS_FILES_SYNC, done, done_ctx);

    call->go = end;
    return lib_call_start(call);
}

uint64_t dfs_start_close(struct dfs_file *file, dfs_done *done, void *done_ctx)
{
    struct lib_call *call = file_call_new(file, DFS_FILES_FLUSH, done, done_ctx);

    call->go = end;
    call->closes = true;
    return lib_call_start(call);
}

void lib_open_ended(struct lib_call *call)
{
    struct dfs *dfs = call->dfs;

    for (size_t i = 0; i < call->open.held_count && !dfs->is_over; i++) {
        const struct dfs_files_forget forget = {.node = call->open.held[i], .times = 1};

        dfs_real_command(dfs->real, 0, DFS_FILES_FORGET, &forget);
    }
    dfs_free(call->open.held);
    if (!call->closes)
        return;
    if (!dfs->is_over) {
        const struct dfs_files_handle handle = {.handle = call->file->handle};

        dfs_real_command(dfs->real, 0, DFS_FILES_RELEASE, &handle);
    }
    dfs_list_remove(&call->file->link);
    dfs_free(call->file);
}

void lib_open_free(struct dfs *dfs)
{
    struct dfs_list *at;

    while ((at = dfs_list_pop(&dfs->files_open)) != NULL)
        dfs_free(dfs_container_of(at, struct dfs_file, link));
}

/* The same, waiting ---------------------------------------------------------------------------------------------------------- */

enum dfs_status dfs_open(struct dfs *dfs, const char *path, unsigned how, uint32_t mode, struct dfs_file **ret_file,
                         struct dfs_fault *ret_fault)
{
    struct lib_wait wait;
    enum dfs_status status;

    if (lib_wait_begin(&wait, dfs))
        (void)dfs_start_open(dfs, path, how, mode, lib_wake, &wait);
    status = lib_wait_end(&wait, NULL, NULL, NULL, ret_fault);
    *ret_file = status == DFS_OK ? wait.result.file : NULL;
    return status;
}

enum dfs_status dfs_read_at(struct dfs_file *file, void *bytes, size_t room, uint64_t offset, size_t *ret_count,
                            struct dfs_fault *ret_fault)
{
    struct lib_wait wait;

    if (lib_wait_begin(&wait, file->dfs))
        (void)dfs_start_read_at(file, bytes, room, offset, lib_wake, &wait);
    return lib_wait_end(&wait, NULL, NULL, ret_count, ret_fault);
}

enum dfs_status dfs_write_at(struct dfs_file *file, const void *bytes, size_t count, uint64_t offset,
                             struct dfs_fault *ret_fault)
{
    struct lib_wait wait;

    if (lib_wait_begin(&wait, file->dfs))
        (void)dfs_start_write_at(file, bytes, count, offset, lib_wake, &wait);
    return lib_wait_end(&wait, NULL, NULL, NULL, ret_fault);
}

enum dfs_status dfs_stat_file(struct dfs_file *file, struct dfs_entry *ret_entry, struct dfs_fault *ret_fault)
{
    struct lib_wait wait;

    if (lib_wait_begin(&wait, file->dfs))
        (void)dfs_start_stat_file(file, lib_wake, &wait);
    return lib_wait_end(&wait, ret_entry, NULL, NULL, ret_fault);
}

enum dfs_status dfs_truncate(struct dfs_file *file, uint64_t size_bytes, struct dfs_fault *ret_fault)
{
    struct lib_wait wait;

    if (lib_wait_begin(&wait, file->dfs))
        (void)dfs_start_truncate(file, size_bytes, lib_wake, &wait);
    return lib_wait_end(&wait, NULL, NULL, NULL, ret_fault);
}

enum dfs_status dfs_punch_hole(struct dfs_file *file, uint64_t offset, uint64_t length, struct dfs_fault *ret_fault)
{
    struct lib_wait wait;

    if (lib_wait_begin(&wait, file->dfs))
        (void)dfs_start_punch_hole(file, offset, length, lib_wake, &wait);
    return lib_wait_end(&wait, NULL, NULL, NULL, ret_fault);
}

enum dfs_status dfs_seek(struct dfs_file *file, uint64_t offset, enum dfs_seek_to to, uint64_t *ret_offset,
                         struct dfs_fault *ret_fault)
{
    struct lib_wait wait;

    if (lib_wait_begin(&wait, file->dfs))
        (void)dfs_start_seek(file, offset, to, lib_wake, &wait);
    if (lib_wait_end(&wait, NULL, NULL, NULL, ret_fault) == DFS_OK && ret_offset != NULL)
        *ret_offset = wait.result.count;
    return wait.result.fault.status;
}

enum dfs_status dfs_sync(struct dfs_file *file, struct dfs_fault *ret_fault)
{
    struct lib_wait wait;

    if (lib_wait_begin(&wait, file->dfs))
        (void)dfs_start_sync(file, lib_wake, &wait);
    return lib_wait_end(&wait, NULL, NULL, NULL, ret_fault);
}

enum dfs_status dfs_close(struct dfs_file *file, struct dfs_fault *ret_fault)
{
    struct lib_wait wait;

    if (lib_wait_begin(&wait, file->dfs))
        (void)dfs_start_close(file, lib_wake, &wait);
    return lib_wait_end(&wait, NULL, NULL, NULL, ret_fault);
}
