/* The script's own clients, and commands to any machine. */
#include "sim/script/script_internal.h"
#include "sim/world/mounts.h"

#define ADDRESS_FIRST 0x40000u
#define PATIENCE_NS (300 * DFS_SECONDS) /* longer than a client retries */

struct client {
    struct sim_node node;
    struct sim_script *script;
};

struct invalidation {
    struct sim_host *host;
    struct dfs_files_node node;
};

static struct script_call *call_of(const struct sim_script *script, uint64_t id)
{
    struct script_call *call = script->calls;

    while (call != NULL && call->id != id)
        call = call->next;
    DFS_ASSERT(call != NULL);
    return call;
}

static enum dfs_status local_status(const struct client *client, uint64_t id, const char *operation)
{
    return strcmp(call_of(client->script, id)->fails, operation) == 0 ? DFS_IO : DFS_OK;
}

static size_t on_fill(void *arg, uint64_t source, uint64_t offset, uint8_t *bytes, size_t count,
                      enum dfs_status *ret_status)
{
    const struct script_bytes *data = &call_of(((struct client *)arg)->script, source)->data;

    *ret_status = local_status(arg, source, "read");
    if (offset >= data->count)
        return 0;
    count = count < data->count - offset ? count : data->count - offset;
    memcpy(bytes, data->at + offset, count);
    return count;
}

static enum dfs_status on_accept(void *arg, uint64_t sink, uint64_t offset, const uint8_t *bytes, size_t count)
{
    if (offset > SCRIPT_DATA_BYTES_MAX)
        return DFS_NO_SPACE;
    script_bytes_write(&call_of(((struct client *)arg)->script, sink)->data, offset, bytes, count);
    return local_status(arg, sink, "write");
}

static enum dfs_status on_finish(void *arg, uint64_t sink, bool commit)
{
    if (!commit)
        call_of(((struct client *)arg)->script, sink)->data.count = 0;
    return local_status(arg, sink, "finish");
}

static void put_status(json_t *result, enum dfs_status status, const char *words)
{
    script_put(result, "status", dfs_status_name(status));
    script_put(result, "words", words);
}

static void take_files(struct sim_script *script, struct script_call *call, const struct dfs_files_result *result)
{
    script_fields_get(script, &script_files_result, result, "", call->result);
    for (size_t i = 0; i < result->pieces_count; i++)
        script_bytes_write(&call->data, call->data.count, result->pieces[i].buf->bytes + result->pieces[i].offset,
                           result->pieces[i].bytes);
}

static void take_client(struct sim_script *script, struct script_call *call, const struct dfs_client_result *result)
{
    if (result->message != NULL)
        script_fields_get(script, dfs_message_layout(dfs_message_type(result->number, result->message)),
                          result->message, "", call->result);
    if (result->item != NULL)
        script_fields_get(script, &dfs_layout_item, result->item, "item.", call->result);
    put_status(call->result, result->status, result->words);
    script_put_number(call->result, "bytes", result->bytes);
    script_put_number(call->result, "protocol", result->protocol);
    script_put_number(call->result, "retry_after_ns", result->retry_after_ns);
    script_put_number(call->result, "may_be_committed", result->may_be_committed);
}

static void on_answer(void *arg, uint64_t id, const void *answer)
{
    struct script_call *call = call_of(arg, id);
    const struct dfs_meta_answer *meta = answer;
    const struct dfs_data_answer *data = answer;

    DFS_ASSERT(call->result == NULL); /* a command is answered once */
    call->result = json_object();
    if (call->node->role == DFS_ROLE_AUTH)
        script_fields_get(arg, &script_auth_result, answer, "", call->result);
    else if (call->node->role == DFS_ROLE_META)
        put_status(call->result, meta->status, meta->words);
    else if (call->node->role == DFS_ROLE_DATA)
        put_status(call->result, data->status, data->words);
    else if (call->code >= DFS_FILES_LOOKUP)
        take_files(arg, call, answer);
    else
        take_client(arg, call, answer);
    if (call->code == DFS_CLIENT_GET || call->code == DFS_FILES_READ)
        script_put_data(call->result, call->data);
    if (call->code == DFS_CLIENT_XATTRS || call->code == DFS_FILES_GET_XATTRS)
        script_put_acls(call->result);
}

static void invalidate(void *arg, struct sim_world *world)
{
    const struct invalidation *asked = arg;

    (void)world;
    (void)sim_host_command(asked->host, 0, DFS_FILES_INVALIDATED, &asked->node, sizeof asked->node);
}

static void on_client_answer(void *arg, uint64_t id, const void *answer)
{
    struct client *client = arg;
    struct sim_world *world = client->script->run->world;

    if (id == DFS_FILES_EVICT || sim_mount_answered(&client->node, id, answer)) /* an eviction is only a hint */
        return;
    if (id != DFS_FILES_INVALIDATE) {
        on_answer(client->script, id, answer);
        return;
    }
    struct invalidation *asked = script_alloc(client->script, sizeof *asked);

    *asked = (struct invalidation){client->node.host, {((const struct dfs_files_result *)answer)->attributes.node}};
    script_traffic_count(client->script, asked->host, "INVALIDATE");
    sim_world_call(world, sim_world_now(world), invalidate, asked);
}

void script_calls_begin(struct sim_script *script)
{
    script->run->cluster->script_answered = on_answer;
    script->run->cluster->script = script;
}

void script_client_add(struct sim_script *script, const struct script_words *words)
{
    static const struct sim_local_ops local = {on_fill, on_accept, on_finish, on_client_answer};
    struct sim_cluster *cluster = script->run->cluster;
    const uint32_t number = ADDRESS_FIRST + (uint32_t)sim_world_host_count(cluster->world);
    const struct dfs_addr addr = sim_cluster_addr(number);
    const struct sim_disk_options disk = sim_disk_options_default();
    const struct sim_node *first = &cluster->clients[0];
    const struct dfs_client_config *config = first->is_mount ? &first->config.files.client : &first->config.client;
    struct sim_host_options options = sim_host_options_default();
    struct script_words fields = script_slice(words, 2, words->count);
    struct client *client = script_alloc(script, sizeof *client);
    struct sim_node *node = &client->node;

    if (sim_world_host(cluster->world, words->at[1]) != NULL || strlen(words->at[1]) >= SIM_HOST_NAME_BYTES) {
        script_fail(script, "the host name is taken or too long");
        return;
    }
    *client = (struct client){{.cluster = cluster, .role = SCRIPT_CLIENT, .config.client = *config}, script};
    node->is_scripted = true;
    node->is_mount = strcmp(words->at[0], "client") != 0;
    if (node->is_mount) {
        node->config.files = sim_cluster_mount_config(cluster, config);
        node->config.files.is_mount = strcmp(words->at[0], "mount") == 0;
        node->config.files.is_posix &= node->config.files.is_mount;
        node->config.files.has_acls &= node->config.files.is_mount;
        (void)snprintf(node->config.files.host, sizeof node->config.files.host, "%s", words->at[1]);
        options.disk = node->disk = sim_disk_new(cluster->world, words->at[1], &disk);
    }
    script_fields_set(script, script_config_of(node), &node->config, &fields);
    node->has.protocol = node->config.client.protocol_cap;
    options.peer.kind = DFS_PEER_CLIENT;
    options.local = &local;
    options.local_arg = client;
    options.has_threads = cluster->options.settings.io_threads > 1;
    sim_client_fingerprint(cluster, number, options.peer.fingerprint);
    node->host = sim_host_add(cluster->world, words->at[1], &addr, &options);
    sim_host_user_set(node->host, node);
    sim_host_start(node->host, sim_cluster_client_ops(node), node);
    (void)script_split(script, "user=admin secret=password-admin", &fields);
    script_await(script, script_call(script, node, "SET_TOKEN", &fields));
}

static void attach_data(struct sim_script *script, struct script_call *call, void *argument)
{
    if (call->code == DFS_CLIENT_PUT) {
        *(struct dfs_client_put *)argument =
            (struct dfs_client_put){.source = call->id, .size_bytes = call->data.count};
    } else if (call->code == DFS_CLIENT_GET) {
        *(struct dfs_client_get *)argument = (struct dfs_client_get){.sink = call->id};
    } else if (call->code == DFS_CLIENT_TAKE_BACKUP) {
        *(struct dfs_client_backup *)argument = (struct dfs_client_backup){.sink = call->id};
    } else if (call->code == DFS_FILES_SET_XATTR) {
        *(struct dfs_files_xattr *)argument =
            (struct dfs_files_xattr){.value = call->data.at, .value_bytes = call->data.count};
    } else if (call->code == DFS_FILES_WRITE && call->data.count > DFS_FRAME_BULK_BYTES_MAX) {
        script_fail(script, "too much data for one write");
    } else if (call->code == DFS_FILES_WRITE) {
        call->buf = dfs_buf_new(&script->pool, call->data.count + 1);
        DFS_ASSERT(call->buf != NULL);
        memcpy(call->buf->bytes, call->data.at, call->data.count);
        call->buf->count = call->data.count;
        *(struct dfs_files_write *)argument = (struct dfs_files_write){.buf = call->buf, .bytes = call->data.count};
    }
}

struct script_call *script_call(struct sim_script *script, struct sim_node *node, const char *name,
                                const struct script_words *words)
{
    struct script_call *call = script_alloc(script, sizeof *call);
    struct script_command command;
    struct script_words defaults;

    if (node == NULL || !script_command_find(node, name, &command)) {
        script_fail(script, "this host has no action \"%s\"", name);
        return call;
    }
    void *argument = script_alloc(script, command.argument->bytes);
    const char *acl = script_option(words, "acl", NULL);

    *call = (struct script_call){.next = script->calls,
                                 .node = node,
                                 .code = command.code,
                                 .id = script->calls != NULL ? script->calls->id + 1 : SIM_SCRIPT_COMMANDS,
                                 .fails = script_option(words, "fails", ""),
                                 .data = acl != NULL ? script_acl_parse(script, acl)
                                                     : script_data_parse(script, script_option(words, "data", ""))};
    script->calls = call;
    if (node->role == SCRIPT_CLIENT)
        attach_data(script, call, argument);
    (void)script_split(script, command.defaults, &defaults);
    script_fields_set(script, command.argument, argument, &defaults);
    script_fields_set(script, command.argument, argument, words);
    if (call->code == DFS_FILES_FORGET || call->code == DFS_FILES_RELEASE || call->code == DFS_FILES_INTERRUPT ||
        call->code == DFS_FILES_SET_CALLER)
        call->result = json_object(); /* they have no answer */
    if (script->error[0] == '\0' &&
        !sim_host_command(node->host, call->result != NULL ? 0 : call->id, call->code,
                          command.argument->bytes > 0 ? argument : NULL, command.argument->bytes))
        script_fail(script, "the host is down");
    return call;
}

void script_sleep(struct sim_script *script, dfs_duration_ns time)
{
    if (sim_world_run(script->run->world, dfs_time_add(sim_world_now(script->run->world), time)) == SIM_END_BUDGET)
        script_fail(script, "the run has used up its events");
}

void script_await(struct sim_script *script, const struct script_call *call)
{
    const dfs_time_ns begin = sim_world_now(script->run->world);

    script_sleep(script, 0);
    while (call->result == NULL && script->error[0] == '\0') {
        const dfs_duration_ns waited = sim_world_now(script->run->world) - begin;

        if (waited > PATIENCE_NS)
            script_fail(script, "the command was never answered");
        script_sleep(script, DFS_MILLISECONDS + waited / 128);
    }
    (void)json_object_update(script->result, call->result);
}
