#include "sim/operator/program.h"

#include "core/base/assert.h"

#include <string.h>

#define ADDRESS_FIRST 0x39000u
#define POOL_BYTES ((size_t)16 << 20)

static bool gives_node(uint32_t code)
{
    return code == DFS_FILES_LOOKUP || code == DFS_FILES_CREATE || code == DFS_FILES_MAKE_FOLDER ||
           code == DFS_FILES_LINK;
}

static void take_result(struct sim_program *program, const struct dfs_files_result *result)
{
    program->result = (struct dfs_files_result){
        .status = result->status, .attributes = result->attributes, .handle = result->handle, .count = result->count};
    (void)snprintf(program->words, sizeof program->words, "%s", result->words);
    program->xattrs.count = result->xattrs.count;
    if (result->xattrs.count > 0)
        memcpy(program->xattrs.at, result->xattrs.at, result->xattrs.count);
    program->bytes_count = 0;
    for (size_t i = 0; i < result->pieces_count; i++) {
        const struct dfs_files_piece *piece = &result->pieces[i];

        DFS_ASSERT(piece->bytes <= sizeof program->bytes - program->bytes_count);
        memcpy(program->bytes + program->bytes_count, piece->buf->bytes + piece->offset, piece->bytes);
        program->bytes_count += (uint32_t)piece->bytes;
    }
    if (result->status == DFS_OK && gives_node(program->code)) {
        DFS_ASSERT(program->held_count < SIM_PROGRAM_HELD_MAX);
        program->held[program->held_count++] = result->attributes.node;
    }
}

static void notify(struct sim_program *program, uint32_t code, const void *argument, size_t bytes)
{
    (void)sim_host_command(program->node.host, 0, code, argument, bytes);
}

static void on_answer(void *arg, uint64_t command, const void *answer)
{
    const struct dfs_files_result *result = answer;
    struct sim_program *program = arg;

    if (command == DFS_FILES_INVALIDATE) /* there is no page cache */
        notify(program, DFS_FILES_INVALIDATED, &(struct dfs_files_node){result->attributes.node},
               sizeof(struct dfs_files_node));
    if (command != program->commands)
        return;
    program->is_busy = false;
    if (program->code >= DFS_FILES_LOOKUP)
        take_result(program, result);
}

void sim_program_start(struct sim_program *program, struct sim_console *console, uint32_t number,
                       const struct dfs_files_config *config, const struct dfs_client_token *token)
{
    static const struct sim_local_ops local = {.answer = on_answer};
    struct sim_cluster *cluster = console->run->cluster;
    struct sim_node *node = &program->node;
    struct sim_host_options options = sim_host_options_default();
    const struct sim_disk_options disk = sim_disk_options_default();
    const struct dfs_addr addr = sim_cluster_addr(ADDRESS_FIRST + number);

    *program = (struct sim_program){.console = console};
    dfs_buf_pool_init(&program->pool, POOL_BYTES);
    *node = (struct sim_node){.cluster = cluster, .role = DFS_ROLE_NONE, .is_mount = true, .config.files = *config};
    options.disk = node->disk = sim_disk_new(cluster->world, config->host, &disk);
    options.peer.kind = DFS_PEER_CLIENT;
    options.local = &local;
    options.local_arg = program;
    options.has_threads = cluster->options.settings.io_threads > 1;
    sim_client_fingerprint(cluster, ADDRESS_FIRST + number, options.peer.fingerprint);
    node->host = sim_host_add(cluster->world, config->host, &addr, &options);
    sim_host_user_set(node->host, node);
    sim_host_start(node->host, sim_cluster_client_ops(node), node);
    (void)sim_program_call(program, DFS_CLIENT_SET_TOKEN, token, sizeof *token);
}

void sim_program_close(struct sim_program *program)
{
    if (program->node.host != NULL)
        dfs_buf_pool_close(&program->pool);
}

enum dfs_status sim_program_call(struct sim_program *program, uint32_t code, const void *argument, size_t bytes)
{
    if (program->console->mismatch[0] != '\0')
        return DFS_ABORTED;
    program->code = code;
    program->result = (struct dfs_files_result){.status = DFS_TIMEOUT};
    (void)snprintf(program->words, sizeof program->words, "the call hangs");
    program->is_busy = sim_host_command(program->node.host, ++program->commands, code, argument, bytes);
    sim_console_await(program->console, &program->is_busy);
    return program->result.status;
}

enum dfs_status sim_program_write(struct sim_program *program, struct dfs_files_write write, const uint8_t *bytes)
{
    DFS_ASSERT(write.bytes > 0 && write.bytes <= SIM_PROGRAM_BYTES_MAX);
    write.buf = dfs_buf_new(&program->pool, write.bytes);
    DFS_ASSERT(write.buf != NULL);
    memcpy(write.buf->bytes, bytes, write.bytes);
    write.buf->count = write.bytes;
    const enum dfs_status status = sim_program_call(program, DFS_FILES_WRITE, &write, sizeof write);

    dfs_buf_unref(write.buf);
    return status;
}

enum dfs_status sim_program_close_file(struct sim_program *program, uint64_t handle)
{
    const struct dfs_files_handle file = {.handle = handle};
    const enum dfs_status status = sim_program_call(program, DFS_FILES_FLUSH, &file, sizeof file);

    if (status != DFS_ABORTED)
        notify(program, DFS_FILES_RELEASE, &file, sizeof file);
    return status;
}

bool sim_program_expect(struct sim_program *program, const char *call, enum dfs_status status)
{
    if (status != DFS_OK)
        sim_console_mismatch(program->console, "%s on %s returned %s (%s)", call, program->node.config.files.host,
                             dfs_status_name(status), program->words);
    return status == DFS_OK;
}

struct dfs_files_name sim_program_walk(struct sim_program *program, const char *path)
{
    struct dfs_files_name last = {.parent = DFS_NODE_ROOT, .name = path};
    char name[DFS_PATH_BYTES_MAX + 1];

    for (const char *slash; (slash = strchr(last.name, '/')) != NULL; last.name = slash + 1) {
        (void)snprintf(name, sizeof name, "%.*s", (int)(slash - last.name), last.name);
        (void)sim_program_expect(program, "the lookup of a directory",
                                 SIM_CALL(program, LOOKUP, name, last.parent, name));
        last.parent = program->result.attributes.node;
    }
    return last;
}

void sim_program_forget(struct sim_program *program)
{
    while (program->held_count > 0 && !program->keeps_nodes)
        notify(program, DFS_FILES_FORGET, &(struct dfs_files_forget){program->held[--program->held_count], 1},
               sizeof(struct dfs_files_forget));
}
