/* Sends the exerciser's requests, runs the world until they are answered, and compares results. */
#include "sim/workload/exercise_internal.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "sim/workload/kernel_internal.h"
#include "sim/workload/workload.h"

#include <stdio.h>
#include <string.h>

#define ANSWER_NS (300 * DFS_SECONDS)

uint32_t exercise_draw(struct exercise_mount *mount, uint32_t count)
{
    struct exercise *exercise = mount->exercise;

    return (uint32_t)sim_below(sim_world_draw(exercise->run->world, "exercise", exercise->draws++), count);
}

void exercise_sleep(struct exercise_mount *mount, dfs_duration_ns duration)
{
    struct exercise *exercise = mount->exercise;
    struct sim_world *world = exercise->run->world;

    if (!exercise->is_over && sim_world_run(world, sim_world_now(world) + duration) == SIM_END_BUDGET)
        exercise->is_over = true;
    exercise->is_over |= exercise->run->verdict > SIM_VACUOUS;
}

bool exercise_equal(struct exercise_mount *mount, const char *what, uint64_t found, uint64_t expected)
{
    struct exercise *exercise = mount->exercise;

    if (!exercise->is_over && found != expected)
        sim_run_violation(exercise->run, "posix_data", exercise_host(mount), "in \"/%s\", %s is %llu instead of %llu",
                          exercise->directory, what, (unsigned long long)found, (unsigned long long)expected);
    exercise->is_over |= found != expected;
    return !exercise->is_over;
}

bool exercise_status(struct exercise_mount *mount, const char *what, enum dfs_status found, enum dfs_status expected)
{
    struct exercise *exercise = mount->exercise;

    if (!exercise->is_over && found != expected)
        sim_run_violation(exercise->run, "posix_data", exercise_host(mount),
                          "in \"/%s\", %s returned %s instead of %s (%s)", exercise->directory, what,
                          dfs_status_name(found), dfs_status_name(expected), mount->words);
    exercise->is_over |= found != expected;
    return !exercise->is_over;
}

/* Requests --------------------------------------------------------------------------------------------------------- */

static void count_lookup(struct exercise_mount *mount, uint64_t node)
{
    mount->lookups = dfs_realloc_array(mount->lookups, mount->lookups_count + 1, sizeof *mount->lookups);
    mount->lookups[mount->lookups_count++] = node;
}

static void copy_answer(struct exercise_mount *mount, const struct dfs_files_result *result)
{
    (void)snprintf(mount->words, sizeof mount->words, "%s", result->words);
    (void)snprintf(mount->text, sizeof mount->text, "%s", result->text != NULL ? result->text : "");
    if (result->xattrs.count > 0)
        (void)snprintf(mount->text, sizeof mount->text, "%.*s", (int)result->xattrs.count, result->xattrs.at);
    mount->bytes_count = 0;
    for (size_t i = 0; i < result->pieces_count; i++) {
        const struct dfs_files_piece *piece = &result->pieces[i];

        DFS_ASSERT(piece->bytes <= sizeof mount->bytes - mount->bytes_count);
        memcpy(mount->bytes + mount->bytes_count, piece->buf->bytes + piece->offset, piece->bytes);
        mount->bytes_count += piece->bytes;
    }
    DFS_ASSERT(result->entries_count <= EXERCISE_ENTRIES);
    for (size_t i = 0; i < result->entries_count; i++) {
        (void)snprintf(mount->names[i], sizeof mount->names[i], "%s", result->entries[i].name);
        mount->entries[i] = result->entries[i];
        mount->entries[i].name = mount->names[i];
        if (result->entries[i].attributes.node != 0)
            count_lookup(mount, result->entries[i].attributes.node);
    }
}

bool exercise_take(void *arg, uint64_t command, const struct dfs_files_result *result)
{
    struct exercise_mount *mount = arg;
    struct exercise_request *request = command == mount->last.command ? &mount->last : &mount->background;
    const uint32_t code = request->code;

    if (command == 0 || command != request->command)
        return false;
    request->command = 0;
    if (code < DFS_FILES_LOOKUP) {
        request->result.status = ((const struct dfs_client_result *)(const void *)result)->status;
        return true;
    }
    request->result = *result;
    copy_answer(mount, result);
    if (result->status == DFS_OK &&
        (code == DFS_FILES_LOOKUP || code == DFS_FILES_CREATE || code == DFS_FILES_MAKE_FOLDER ||
         code == DFS_FILES_MAKE_LINK || code == DFS_FILES_MAKE_SPECIAL || code == DFS_FILES_LINK))
        count_lookup(mount, result->attributes.node);
    return true;
}

void exercise_start(struct exercise_mount *mount, struct exercise_request *request, uint32_t code, const void *argument,
                    size_t bytes)
{
    *request = (struct exercise_request){.code = code, .result = {.status = DFS_ABORTED}};
    if (!mount->exercise->is_over)
        request->command = sim_client_command(mount->exercise->run->cluster, mount->client, code, argument, bytes);
}

enum dfs_status exercise_wait(struct exercise_mount *mount, struct exercise_request *request)
{
    for (dfs_duration_ns waited = DFS_MILLISECONDS / 10; request->command != 0 && waited < ANSWER_NS;
         waited += waited / 2)
        exercise_sleep(mount, waited / 2);
    exercise_equal(mount, "the number of requests that hang", request->command != 0, 0);
    return request->result.status;
}

enum dfs_status exercise_call(struct exercise_mount *mount, uint32_t code, const void *argument, size_t bytes)
{
    exercise_start(mount, &mount->last, code, argument, bytes);
    return exercise_wait(mount, &mount->last);
}

void exercise_notify(struct exercise_mount *mount, uint32_t code, const void *argument, size_t bytes)
{
    if (!mount->exercise->is_over)
        sim_kernel_notify(mount->exercise->kernels[mount->client], code, argument, bytes);
}

void exercise_forget(struct exercise_mount *mount)
{
    for (size_t i = 0; i < mount->lookups_count; i++)
        exercise_notify(mount, DFS_FILES_FORGET, ARGUMENT(forget, mount->lookups[i], 1));
    dfs_free(mount->lookups);
    mount->lookups = NULL;
    mount->lookups_count = 0;
}

void exercise_restart(struct exercise_mount *mount)
{
    struct sim_run *run = mount->exercise->run;

    sim_host_restart(exercise_host(mount));
    for (dfs_duration_ns wait = SIM_RELEASE_NS; wait < ANSWER_NS && sim_workload_login(run->workload, mount->client);
         wait *= 2)
        exercise_sleep(mount, wait);
}

/* Files ------------------------------------------------------------------------------------------------------------ */

uint64_t exercise_lookup(struct exercise_mount *mount, uint64_t parent, const char *name)
{
    EXPECT(mount, DFS_OK, LOOKUP, name, parent, name);
    return mount->last.result.attributes.node;
}

uint64_t exercise_create(struct exercise_mount *mount, const char *name, bool exclusive)
{
    EXPECT(mount, DFS_OK, CREATE, make, .parent = mount->top, .name = name, .mode = 0644, .exclusive = exclusive,
           .access = {.reads = true, .writes = true});
    return mount->last.result.handle;
}

uint64_t exercise_open(struct exercise_mount *mount, const char *name, struct dfs_files_access access)
{
    EXPECT(mount, DFS_OK, OPEN, open, exercise_lookup(mount, mount->top, name), access);
    return mount->last.result.handle;
}

enum dfs_status exercise_write(struct exercise_mount *mount, struct dfs_files_write write, const void *bytes)
{
    write.buf = dfs_buf_new(&mount->exercise->kernels[mount->client]->pool, write.bytes);
    DFS_ASSERT(write.buf != NULL);
    memcpy(write.buf->bytes, bytes, write.bytes);
    write.buf->count = write.bytes;
    if (exercise_call(mount, DFS_FILES_WRITE, &write, sizeof write) == DFS_OK)
        exercise_equal(mount, "the number of bytes written", mount->last.result.count, write.bytes);
    dfs_buf_unref(write.buf);
    return mount->last.result.status;
}

enum dfs_status exercise_close(struct exercise_mount *mount, uint64_t handle)
{
    const enum dfs_status status = CALL(mount, FLUSH, handle, handle, handle);

    exercise_notify(mount, DFS_FILES_RELEASE, ARGUMENT(handle, .handle = handle));
    return status;
}

enum dfs_status exercise_sync_directory(struct exercise_mount *mount)
{
    EXPECT(mount, DFS_OK, OPEN_FOLDER, node, DFS_NODE_ROOT);
    const uint64_t handle = mount->last.result.handle;
    const enum dfs_status status = CALL(mount, SYNC, handle, .handle = handle);

    exercise_notify(mount, DFS_FILES_RELEASE, ARGUMENT(handle, .handle = handle));
    return status;
}

void exercise_check_read(struct exercise_mount *mount, struct dfs_files_read read, const void *content, size_t size)
{
    const size_t left = read.offset < size ? size - (size_t)read.offset : 0;
    const size_t count = read.bytes < left ? read.bytes : left;

    (void)exercise_call(mount, DFS_FILES_READ, &read, sizeof read);
    /* The cache of a real mount is larger than any read. */
    if (mount->last.result.status == DFS_NO_SPACE && count > mount->exercise->run->cluster->options.mount.stage_bytes)
        return;
    exercise_status(mount, "READ", mount->last.result.status, DFS_OK);
    if (exercise_equal(mount, "the number of bytes read", mount->bytes_count, count) && count > 0)
        exercise_equal(mount, "the number of reads with wrong data",
                       memcmp(mount->bytes, (const uint8_t *)content + read.offset, count) != 0, 0);
}

void exercise_check_file(struct exercise_mount *mount, const char *name, const void *content, size_t size)
{
    struct dfs_files_read read = {.handle = exercise_open(mount, name, (struct dfs_files_access){.reads = true})};

    read.bytes = PAGE_BYTES << exercise_draw(mount, 5);
    for (; read.offset <= size; read.offset += read.bytes)
        exercise_check_read(mount, read, content, size);
    exercise_status(mount, "closing a reader", exercise_close(mount, read.handle), DFS_OK);
}

/* Attributes ------------------------------------------------------------------------------------------------------- */

struct dfs_files_set exercise_draw_attributes(struct exercise_mount *mount, struct dfs_w_attributes *model)
{
    const uint32_t sets = 1 + exercise_draw(mount, DFS_SETS_ALL);
    const uint32_t number = exercise_draw(mount, 010000);
    const struct dfs_w_attributes drawn = {.mode = number,
                                           .uid = number + 1,
                                           .gid = number + 2,
                                           .modified_ns =
                                               (number % 4 == 0 ? -(number + UINT64_C(1)) : number + 1) * DFS_SECONDS};

    model->mode = (sets & DFS_SETS_MODE) != 0 ? drawn.mode : model->mode;
    model->uid = (sets & DFS_SETS_UID) != 0 ? drawn.uid : model->uid;
    model->gid = (sets & DFS_SETS_GID) != 0 ? drawn.gid : model->gid;
    model->modified_ns = (sets & DFS_SETS_MODIFIED) != 0 ? drawn.modified_ns : model->modified_ns;
    return (struct dfs_files_set){.sets = sets, .attributes = drawn};
}

void exercise_check_attributes(struct exercise_mount *mount, const struct dfs_files_attributes *found,
                               const struct dfs_w_attributes *model)
{
    exercise_equal(mount, "st_mode", found->mode, model->mode);
    exercise_equal(mount, "st_uid", found->uid, model->uid);
    exercise_equal(mount, "st_gid", found->gid, model->gid);
    if (model->modified_ns != 0)
        exercise_equal(mount, "st_mtime", found->modified_ns, model->modified_ns);
}
