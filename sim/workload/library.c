#include "sim/workload/library.h"

#include "core/base/escape.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"

#include <stdio.h>
#include <string.h>

#define SEND(library, command, type, ...) \
    send(library, DFS_FILES_##command, &(struct dfs_files_##type){__VA_ARGS__}, sizeof(struct dfs_files_##type))

static void send(struct sim_library *library, uint32_t code, const void *argument, size_t bytes)
{
    library->code = code;
    library->command = sim_client_command(library->cluster, library->client, code, argument, bytes);
    DFS_ASSERT(library->command != 0);
}

static void tell(const struct sim_library *library, uint32_t code, const void *argument, size_t bytes)
{
    (void)sim_host_command(library->cluster->clients[library->client].host, 0, code, argument, bytes);
}

static void finish(struct sim_library *library, enum dfs_status status)
{
    struct sim_call *call = library->call;
    const struct dfs_files_handle handle = {.handle = call->file.handle};
    uint8_t *content = library->content;

    while (library->held_count > 0) {
        const struct dfs_files_forget forget = {library->held[--library->held_count], 1};

        tell(library, DFS_FILES_FORGET, &forget, sizeof forget);
    }
    if (call->kind == SIM_CALL_CLOSE)
        tell(library, DFS_FILES_RELEASE, &handle, sizeof handle);
    library->content = NULL;
    library->content_bytes = 0;
    sim_library_close(library);
    call->done(call, status);
    dfs_free(content);
}

static void look_up(struct sim_library *library, uint64_t parent)
{
    const size_t bytes = strcspn(library->rest, "/");

    (void)snprintf(library->name, sizeof library->name, "%.*s", (int)bytes, library->rest);
    library->rest += bytes + (library->rest[bytes] == '/');
    if (!dfs_path_escape(library->name, library->stored_name))
        library->stored_name[0] = '\0'; /* too long; the lookup fails either way */
    library->call->step_begins(library->call);
    SEND(library, LOOKUP, name, parent, library->stored_name);
}

static void looked_up(struct sim_library *library, const struct dfs_files_result *result)
{
    struct sim_call *call = library->call;
    const struct dfs_files_attributes *found = &result->attributes;

    call->step_ends(call, &(struct sim_name_step){.code = DFS_FILES_LOOKUP,
                                                  .parent = library->parent_entry,
                                                  .name = library->name,
                                                  .status = result->status,
                                                  .entry = found->entry,
                                                  .kind = found->kind});
    if (result->status != DFS_OK) {
        finish(library, result->status);
        return;
    }
    DFS_ASSERT(library->held_count < SIM_LIBRARY_DEPTH_MAX);
    library->held[library->held_count++] = found->node;
    library->parent_entry = found->entry;
    call->found = *found;
    if (library->rest[0] != '\0')
        look_up(library, found->node);
    else
        SEND(library, OPEN, open, found->node,
             {.reads = true,
              .writes = (call->how & SIM_OPEN_WRITES) != 0,
              .appends = (call->how & SIM_OPEN_APPENDS) != 0,
              .truncates = (call->how & SIM_OPEN_TRUNCATES) != 0});
}

static void read_next(struct sim_library *library)
{
    const struct sim_call *call = library->call;

    SEND(library, READ, read, call->file.handle, call->offset + library->content_bytes,
         dfs_min(call->count - library->content_bytes, DFS_FILES_READ_BYTES_MAX));
}

/* Returns whether the read is complete. */
static bool take_pieces(struct sim_library *library, const struct dfs_files_result *result)
{
    struct sim_call *call = library->call;
    const size_t before = library->content_bytes;

    for (size_t i = 0; i < result->pieces_count; i++) {
        const struct dfs_files_piece *at = &result->pieces[i];

        library->content = dfs_realloc_array(library->content, library->content_bytes + at->bytes + 1, 1);
        memcpy(library->content + library->content_bytes, at->buf->bytes + at->offset, at->bytes);
        library->content_bytes += at->bytes;
    }
    call->is_torn = before > 0; /* another thread may have committed between the parts */
    if (library->content_bytes - before == DFS_FILES_READ_BYTES_MAX && library->content_bytes < call->count)
        return false;
    call->bytes = library->content;
    call->count = library->content_bytes;
    return true;
}

static void write_all(struct sim_library *library)
{
    const struct sim_call *call = library->call;

    library->buf = dfs_buf_new(library->pool, call->count);
    DFS_ASSERT(library->buf != NULL);
    memcpy(library->buf->bytes, call->bytes, call->count);
    SEND(library, WRITE, write, .handle = call->file.handle, .offset = call->offset, .buf = library->buf,
         .bytes = call->count, .appends = call->file.appends);
}

void sim_library_call(struct sim_library *library, struct sim_call *call)
{
    const struct sim_open *file = &call->file;
    const uint64_t end = call->offset + call->count;

    library->call = call;
    switch ((int)call->kind) {
    case SIM_CALL_OPEN:
        library->rest = call->path;
        library->parent_entry = 0;
        look_up(library, DFS_NODE_ROOT);
        return;
    case SIM_CALL_READ:
        read_next(library);
        return;
    case SIM_CALL_WRITE:
        write_all(library);
        return;
    case SIM_CALL_TRUNCATE:
        SEND(library, SET_ATTRIBUTES, set, file->node, file->handle, DFS_FILES_SETS_SIZE, .size_bytes = call->offset);
        return;
    case SIM_CALL_PUNCH:
        SEND(library, SET_ATTRIBUTES, set, file->node, file->handle, DFS_FILES_SETS_SIZE, .only_extends = true,
             .zeros = {call->offset, end});
        return;
    case SIM_CALL_SEEK_DATA:
    case SIM_CALL_SEEK_HOLE:
        SEND(library, SEEK, seek, file->handle, call->offset, call->kind == SIM_CALL_SEEK_HOLE);
        return;
    case SIM_CALL_SYNC:
        SEND(library, SYNC, handle, .handle = file->handle);
        return;
    case SIM_CALL_CLOSE:
        SEND(library, FLUSH, handle, .handle = file->handle);
        return;
    default:
        dfs_unreachable("libdfs has no such call on open files");
    }
}

void sim_library_answered(struct sim_library *library, const struct dfs_files_result *result)
{
    struct sim_call *call = library->call;

    library->command = 0;
    if (library->code == DFS_FILES_LOOKUP) {
        looked_up(library, result);
        return;
    }
    if (result->status == DFS_OK && library->code == DFS_FILES_READ && !take_pieces(library, result)) {
        read_next(library);
        return;
    }
    if (library->code == DFS_FILES_OPEN)
        call->file = (struct sim_open){.handle = result->handle,
                                       .node = result->attributes.node,
                                       .entry = result->attributes.entry,
                                       .appends = (call->how & SIM_OPEN_APPENDS) != 0};
    if (library->code == DFS_FILES_SEEK)
        call->offset = result->count;
    finish(library, result->status);
}

void sim_library_close(struct sim_library *library)
{
    dfs_buf_unref(library->buf);
    library->buf = NULL;
    dfs_free(library->content);
    library->content = NULL;
}
