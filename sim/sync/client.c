#include "sim/sync/client.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/env/trace.h"

#include <stdarg.h>

#define ADDRESS_FIRST 0x30000u /* as for the operator's consoles */

static struct trees_call *call_of(struct trees_client *client, uint64_t number)
{
    for (size_t i = 0; i < client->count; i++) {
        if (client->calls[i].number == number)
            return &client->calls[i];
    }
    return NULL;
}

static size_t on_fill(void *client, uint64_t source, uint64_t offset, uint8_t *bytes, size_t count,
                      enum dfs_status *ret_status)
{
    const struct trees_call *call = call_of(client, source);

    *ret_status = call != NULL ? DFS_OK : DFS_IO;
    if (call == NULL || offset >= call->data.count)
        return 0;
    count = dfs_min(count, call->data.count - offset);
    memcpy(bytes, call->data.bytes + offset, count);
    return count;
}

static enum dfs_status on_accept(void *arg, uint64_t sink, uint64_t offset, const uint8_t *bytes, size_t count)
{
    struct trees_client *client = arg;
    struct trees_call *call = call_of(client, sink);

    if (call == NULL)
        return DFS_IO;
    if (call->data.bytes == NULL)
        return trees_disk_write(client->disk, call->data.stage, call->first + offset, bytes, count);
    DFS_ASSERT(offset + count <= call->data.count);
    memcpy(call->data.bytes + offset, bytes, count);
    return DFS_OK;
}

static enum dfs_status on_finish(void *client, uint64_t sink, bool commit)
{
    (void)client, (void)sink, (void)commit;
    return DFS_OK;
}

static void on_answer(void *arg, uint64_t command, const void *result)
{
    struct trees_client *client = arg;
    struct trees_call *found = call_of(client, command);

    if (found == NULL)
        return;
    const struct trees_call call = *found;

    *found = client->calls[--client->count];
    client->answered(client->arg, &call, result);
    dfs_free(call.packed);
}

/* Commands --------------------------------------------------------------------------------------------------------- */

/* Returns the patches, which the caller frees. */
static struct dfs_w_patch *pack(struct trees_call *call, const struct trees_content *content,
                                struct dfs_client_put *put)
{
    const struct dfs_spans_list spans = trees_content_spans(content);
    struct dfs_w_patch *patches = dfs_alloc_zero_array(spans.count + 1, sizeof *patches);

    call->file = content->file;
    call->data.bytes = call->packed = dfs_alloc(content->size + 1);
    put->size_bytes = 0;
    for (size_t i = 0; i < spans.count; i++) {
        patches[i] = (struct dfs_w_patch){spans.at[i].from, spans.at[i].to, DFS_PATCH_UPLOAD};
        memcpy(call->packed + put->size_bytes, content->bytes + patches[i].from, patches[i].to - patches[i].from);
        put->size_bytes += patches[i].to - patches[i].from;
    }
    call->data.count = put->size_bytes;
    if (put->size_bytes < content->size) {
        put->is_patch = true;
        put->patches = patches;
        put->patches_count = (uint32_t)spans.count;
        put->edit.least_bytes = content->size;
    }
    dfs_free(spans.at);
    return patches;
}

static void send_put(struct trees_client *client, struct trees_call *call, struct dfs_client_put put)
{
    struct dfs_w_patch *patches = NULL;

    if (call->data.root != NULL) {
        const struct trees_file *file = trees_disk_find(client->disk, call->data.root, call->data.path);

        if (file == NULL || file->is.content == NULL) {
            on_answer(client, call->number, &(struct dfs_client_result){.status = DFS_NOT_FOUND, .words = "no file"});
            return;
        }
        patches = pack(call, file->is.content, &put);
        put.attributes.modified_ns = file->is.attributes.modified_ns;
    }
    put.source = call->number;
    put.rereadable = true;
    sim_host_command_now(client->node.host, call->number, DFS_CLIENT_PUT, &put);
    dfs_free(patches);
}

static void send_get(struct trees_client *client, struct trees_call *call, struct dfs_client_get get)
{
    call->first = get.first;
    call->file = get.file;
    get.sink = call->number;
    sim_host_command_now(client->node.host, call->number, DFS_CLIENT_GET, &get);
}

void trees_client_send(struct trees_client *client, uint64_t id, enum dfs_client_command code, const void *argument,
                       const struct dfs_sync_data *data)
{
    client->calls = dfs_realloc_array(client->calls, client->count + 1, sizeof *client->calls);
    struct trees_call *call = &client->calls[client->count++];

    *call = (struct trees_call){
        .number = ++client->commands, .id = id, .code = code, .sent_at = sim_world_now(client->node.cluster->world)};
    if (data != NULL)
        call->data = *data;
    if (code == DFS_CLIENT_PUT)
        send_put(client, call, *(const struct dfs_client_put *)argument);
    else if (code == DFS_CLIENT_GET)
        send_get(client, call, *(const struct dfs_client_get *)argument);
    else
        sim_host_command_now(client->node.host, call->number, code, argument);
}

void trees_client_cancel(struct trees_client *client)
{
    for (size_t i = 0; i < client->count; i++) {
        const struct dfs_client_cancel cancel = {client->calls[i].number};

        (void)sim_host_command(client->node.host, ++client->commands, DFS_CLIENT_CANCEL, &cancel, sizeof cancel);
    }
}

void trees_client_note(struct trees_client *client, enum dfs_status status, const char *format, ...)
{
    char text[256];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    dfs_trace_note(&client->env, status, text);
}

/* The process ------------------------------------------------------------------------------------------------------ */

static bool is_request(const struct trees_client *client, const struct sim_message *message)
{
    return message->from == client->node.host && message->to != NULL &&
           sim_cluster_is_meta(client->node.cluster, message->to);
}

static void on_sent(void *client, const struct sim_message *message, struct sim_verdict *verdict)
{
    (void)verdict;
    ((struct trees_client *)client)->frames += is_request(client, message);
}

static void on_arrived(void *client, const struct sim_message *message)
{
    ((struct trees_client *)client)->frames -= is_request(client, message);
}

static void *create(void *arg, const struct dfs_env *env)
{
    struct trees_client *client = arg;

    client->env = *env;
    return sim_cluster_machine_ops(DFS_ROLE_CLIENT)->create(&client->node, env);
}

static void start(struct trees_client *client, const char *token, uint64_t expires_s)
{
    const struct dfs_client_token profile = {
        .token = token, .expires_s = expires_s, .user = "admin", .secret = "password-admin"};

    sim_host_start(client->node.host, &client->ops, client);
    (void)sim_host_command(client->node.host, ++client->commands, DFS_CLIENT_SET_TOKEN, &profile, sizeof profile);
}

void trees_client_open(struct trees_client *client, const char *name, uint32_t number, uint16_t protocol)
{
    static const struct sim_local_ops local = {on_fill, on_accept, on_finish, on_answer};
    const struct sim_observer observer = {
        .arg = client, .frame_sent = on_sent, .frame_delivered = on_arrived, .frame_lost = on_arrived};
    const struct dfs_addr addr = sim_cluster_addr(ADDRESS_FIRST + number);
    struct sim_cluster *cluster = client->disk->store->run->cluster;
    struct sim_host_options options = sim_host_options_default();

    options.peer.kind = DFS_PEER_CLIENT;
    sim_client_fingerprint(cluster, SIM_CLIENTS_MAX + number, options.peer.fingerprint);
    options.local = &local;
    options.local_arg = client;
    client->node = (struct sim_node){.host = sim_host_add(cluster->world, name, &addr, &options),
                                     .cluster = cluster,
                                     .role = DFS_ROLE_NONE,
                                     .has.protocol = protocol,
                                     .config.client = sim_cluster_operator_config(cluster)};
    sim_host_user_set(client->node.host, &client->node);
    client->ops = *sim_cluster_machine_ops(DFS_ROLE_CLIENT);
    client->ops.create = create;
    sim_world_observe(cluster->world, &observer);
    start(client, "", 0);
}

void trees_client_close(struct trees_client *client)
{
    while (client->count > 0)
        dfs_free(client->calls[--client->count].packed);
    dfs_free(client->calls);
    client->calls = NULL;
}

void trees_client_kill(struct trees_client *client)
{
    uint64_t expires_s;
    const char *token =
        trees_text(client->disk->store, "%s", dfs_client_token(sim_host_machine(client->node.host), &expires_s));

    trees_client_close(client);
    sim_host_crash(client->node.host, SIM_UNSYNCED_LOSE, SIM_STREAMS_RESET);
    start(client, token, expires_s);
}
