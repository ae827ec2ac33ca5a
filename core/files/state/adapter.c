/* The env of the client inside, and what waits for it. */
#include "core/files/state/adapter.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/client/text.h"
#include "core/wire/value.h"

#include <string.h>

/* An event that the client gets when it does not run. */
struct post {
    struct dfs_list link; /* adapter->posts */
    struct dfs_event event;
    union {
        struct dfs_client_put put;
        struct dfs_client_get get;
        struct dfs_client_clone clone;
        struct dfs_client_cancel cancel;
        struct dfs_client_put_grew grew;
    } argument;
    struct dfs_client_part *parts;
    struct dfs_w_patch *patches;
    struct dfs_w_source source; /* a clone has only one */
    char *path;
    void *request; /* the argument of a request */
};

static struct post *post_new(struct files_adapter *adapter, enum dfs_event_kind kind)
{
    struct post *post = dfs_alloc_zero(sizeof *post);

    post->event.kind = kind;
    dfs_list_push(&adapter->posts, &post->link);
    return post;
}

static void post_free(struct post *post)
{
    dfs_free(post->path);
    dfs_free(post->request);
    dfs_free(post->parts);
    dfs_free(post->patches);
    dfs_free(post);
}

/* The client's world ------------------------------------------------------------------------------------------------------ */

static dfs_conn net_connect(void *ctx, const struct dfs_addr *to, enum dfs_role role, const struct dfs_id *node,
                            void *user)
{
    const struct dfs_env *env = &((struct files_adapter *)ctx)->env;

    return env->net->connect(env->ctx, to, role, node, user);
}

static void net_attach(void *ctx, dfs_conn conn, struct dfs_sink *sink, void *user)
{
    const struct dfs_env *env = &((struct files_adapter *)ctx)->env;

    env->net->attach(env->ctx, conn, sink, user);
}

static void net_resume(void *ctx, dfs_conn conn)
{
    const struct dfs_env *env = &((struct files_adapter *)ctx)->env;

    env->net->resume(env->ctx, conn);
}

static void net_send(void *ctx, dfs_conn conn, const void *head, size_t head_bytes, struct dfs_buf *bulk,
                     size_t bulk_offset, size_t bulk_bytes)
{
    const struct dfs_env *env = &((struct files_adapter *)ctx)->env;

    env->net->send(env->ctx, conn, head, head_bytes, bulk, bulk_offset, bulk_bytes);
}

static void net_close(void *ctx, dfs_conn conn)
{
    const struct dfs_env *env = &((struct files_adapter *)ctx)->env;

    env->net->close(env->ctx, conn);
}

static void net_datagram(void *ctx, const struct dfs_addr *to, const void *bytes, size_t count)
{
    const struct dfs_env *env = &((struct files_adapter *)ctx)->env;

    env->net->datagram(env->ctx, to, bytes, count);
}

static void net_learned(void *ctx, const struct dfs_cluster_map *map)
{
    const struct dfs_env *env = &((struct files_adapter *)ctx)->env;

    if (env->net->learned != NULL)
        env->net->learned(env->ctx, map);
}

static void rng_random(void *ctx, uint32_t purpose, void *bytes, size_t count)
{
    const struct dfs_env *env = &((struct files_adapter *)ctx)->env;

    env->rng->random(env->ctx, purpose, bytes, count);
}

static void trace_put(void *ctx, const struct dfs_trace *trace)
{
    const struct dfs_env *env = &((struct files_adapter *)ctx)->env;

    env->trace->trace(env->ctx, trace);
}

static bool is_own(uint64_t number)
{
    return (number & FILES_OWN_MASK) == FILES_OWN;
}

static void local_pull(void *ctx, uint64_t source, uint64_t offset, struct dfs_buf *buf, size_t buf_offset,
                       size_t length, uint64_t token)
{
    struct files_adapter *adapter = ctx;
    const struct files_pull pull = {
        .token = token, .offset = offset, .buf = buf, .buf_offset = buf_offset, .bytes = length};

    if (!is_own(source)) {
        adapter->env.local->pull(adapter->env.ctx, source, offset, buf, buf_offset, length, token);
        return;
    }
    struct files_pipe *pipe = dfs_map_find(&adapter->pipes, &source);

    if (pipe == NULL)
        dfs_files_pulled(adapter, token, 0, DFS_ABORTED);
    else
        pipe->ops->pull(pipe, &pull);
}

static void local_push(void *ctx, uint64_t sink, uint64_t offset, struct dfs_buf *buf, size_t buf_offset, size_t length,
                       uint64_t token)
{
    struct files_adapter *adapter = ctx;
    const struct files_push push = {
        .token = token, .offset = offset, .buf = buf, .buf_offset = buf_offset, .bytes = length};

    if (!is_own(sink)) {
        adapter->env.local->push(adapter->env.ctx, sink, offset, buf, buf_offset, length, token);
        return;
    }
    struct files_pipe *pipe = dfs_map_find(&adapter->pipes, &sink);

    if (pipe == NULL)
        dfs_files_pushed(adapter, token, DFS_ABORTED);
    else
        pipe->ops->push(pipe, &push);
}

/* Nothing is to be done at the end of a sink, because the answer of its GET says how it ended. */
static void local_finish(void *ctx, uint64_t sink, bool commit, uint64_t token)
{
    struct files_adapter *adapter = ctx;

    if (!is_own(sink)) {
        adapter->env.local->finish(adapter->env.ctx, sink, commit, token);
        return;
    }
    struct post *post = post_new(adapter, DFS_EV_SINK);

    post->event.local.token = token;
    post->event.local.finished = true;
}

static bool local_offload(void *ctx, void (*work)(void *job), void *job, size_t bytes, uint64_t token)
{
    const struct dfs_env *env = &((struct files_adapter *)ctx)->env;

    return env->local->offload != NULL && env->local->offload(env->ctx, work, job, bytes, token);
}

static void local_answer(void *ctx, uint64_t command, const void *result)
{
    struct files_adapter *adapter = ctx;

    if (!is_own(command)) {
        adapter->env.local->answer(adapter->env.ctx, command, result);
        return;
    }
    struct files_call *call = dfs_map_remove(&adapter->calls, &command);

    if (call == NULL)
        return; /* it was dropped */
    call->number = 0;
    call->done(call, result);
}

static void on_recall(void *ctx, const struct dfs_m_recall *recall)
{
    struct files_adapter *adapter = ctx;

    adapter->recall(adapter, recall);
}

static const struct dfs_net_ops net_ops = {.connect = net_connect,
                                           .attach = net_attach,
                                           .resume = net_resume,
                                           .send = net_send,
                                           .close = net_close,
                                           .datagram = net_datagram,
                                           .learned = net_learned};
static const struct dfs_rng_ops rng_ops = {.random = rng_random};
static const struct dfs_local_ops local_ops = {
    .pull = local_pull, .push = local_push, .finish = local_finish, .offload = local_offload, .answer = local_answer};

/* Life --------------------------------------------------------------------------------------------------------------------- */

void dfs_files_adapter_init(struct files_adapter *adapter, const struct dfs_client_config *config,
                            const struct dfs_env *env)
{
    const struct dfs_env inner = {
        .ctx = adapter, .net = &net_ops, .local = &local_ops, .rng = &rng_ops, .trace = &adapter->trace};
    struct dfs_client_config inner_config = *config;

    inner_config.recall = on_recall;
    adapter->env = *env;
    adapter->trace = (struct dfs_trace_ops){.trace = trace_put, .stays = env->trace->stays};
    adapter->deadline = DFS_NEVER;
    adapter->last = FILES_OWN;
    dfs_list_init(&adapter->posts);
    dfs_map_init(&adapter->calls, offsetof(struct files_call, number), sizeof(uint64_t), 0);
    dfs_map_init(&adapter->pipes, offsetof(struct files_pipe, number), sizeof(uint64_t), 0);
    adapter->client = dfs_client_new(&inner_config, &inner);
}

void dfs_files_adapter_close(struct files_adapter *adapter)
{
    struct dfs_list *at;

    dfs_client_free(adapter->client);
    while ((at = dfs_list_pop(&adapter->posts)) != NULL)
        post_free(dfs_container_of(at, struct post, link));
    dfs_map_close(&adapter->calls);
    dfs_map_close(&adapter->pipes);
}

void dfs_files_adapter_step(struct files_adapter *adapter, const struct dfs_event *event)
{
    adapter->deadline = dfs_client_step(adapter->client, event);
}

void dfs_files_adapter_run(struct files_adapter *adapter, dfs_time_ns mono, dfs_wall_ns wall)
{
    const struct dfs_event tick = {.kind = DFS_EV_TICK, .mono = mono, .wall = wall};
    struct dfs_list *at;

    if (adapter->deadline <= mono)
        dfs_files_adapter_step(adapter, &tick);
    while ((at = dfs_list_pop(&adapter->posts)) != NULL) {
        struct post *post = dfs_container_of(at, struct post, link);

        post->event.mono = mono;
        post->event.wall = wall;
        dfs_files_adapter_step(adapter, &post->event);
        post_free(post);
    }
}

/* Calls -------------------------------------------------------------------------------------------------------------------- */

static const char *keep(struct post *post, const char *text)
{
    post->path = text == NULL ? NULL : dfs_client_copy_text(text);
    return post->path;
}

static void keep_parts(struct post *post)
{
    struct dfs_client_put *put = &post->argument.put;
    const size_t bytes = put->parts_count * sizeof *put->parts;
    const size_t patches_bytes = put->patches_count * sizeof *put->patches;

    if (patches_bytes > 0)
        put->patches = post->patches = memcpy(dfs_alloc(patches_bytes), put->patches, patches_bytes);
    if (bytes == 0)
        return;
    post->parts = dfs_alloc(bytes);
    memcpy(post->parts, put->parts, bytes);
    put->parts = post->parts;
}

/* Copies the argument with its texts. */
static void argument_set(struct post *post, enum dfs_client_command code, const void *argument)
{
    post->event.command.argument = &post->argument;
    switch ((int)code) {
    case DFS_CLIENT_PUT:
        post->argument.put = *(const struct dfs_client_put *)argument;
        post->argument.put.path = keep(post, post->argument.put.path);
        keep_parts(post);
        return;
    case DFS_CLIENT_GET:
        post->argument.get = *(const struct dfs_client_get *)argument;
        post->argument.get.path = keep(post, post->argument.get.path);
        return;
    case DFS_CLIENT_CLONE:
        post->argument.clone = *(const struct dfs_client_clone *)argument;
        DFS_ASSERT(post->argument.clone.sources_count == 1);
        post->argument.clone.put.path = keep(post, post->argument.clone.put.path);
        post->source = post->argument.clone.sources[0];
        post->argument.clone.sources = &post->source;
        return;
    case DFS_CLIENT_PUT_GREW:
        post->argument.grew = *(const struct dfs_client_put_grew *)argument;
        return;
    case DFS_CLIENT_CLOSE:
        return;
    default:
        DFS_ASSERT(dfs_client_request_of(code) != 0);
        post->request = dfs_message_copy(dfs_client_request_of(code), argument);
        post->event.command.argument = post->request;
    }
}

void dfs_files_call_start(struct files_adapter *adapter, struct files_call *call, enum dfs_client_command code,
                          const void *argument,
                          void (*done)(struct files_call *call, const struct dfs_client_result *result))
{
    struct post *post = post_new(adapter, DFS_EV_COMMAND);

    DFS_ASSERT(call->number == 0);
    argument_set(post, code, argument);
    call->number = ++adapter->last;
    call->done = done;
    dfs_map_insert(&adapter->calls, call);
    post->event.command.id = call->number;
    post->event.command.code = code;
}

void dfs_files_tell(struct files_adapter *adapter, enum dfs_client_command code, const void *argument)
{
    struct post *post = post_new(adapter, DFS_EV_COMMAND);

    argument_set(post, code, argument);
    post->event.command.id = ++adapter->last;
    post->event.command.code = code;
}

void dfs_files_call_drop(struct files_adapter *adapter, struct files_call *call)
{
    if (call->number == 0)
        return;
    struct post *post = post_new(adapter, DFS_EV_COMMAND);

    post->argument.cancel.command = call->number;
    post->event.command.id = ++adapter->last;
    post->event.command.code = DFS_CLIENT_CANCEL;
    post->event.command.argument = &post->argument;
    (void)dfs_map_remove(&adapter->calls, &call->number);
    call->number = 0;
}

/* Pipes -------------------------------------------------------------------------------------------------------------------- */

void dfs_files_pipe_open(struct files_adapter *adapter, struct files_pipe *pipe, const struct files_pipe_ops *ops)
{
    DFS_ASSERT(pipe->number == 0);
    pipe->number = ++adapter->last;
    pipe->ops = ops;
    dfs_map_insert(&adapter->pipes, pipe);
}

void dfs_files_pipe_close(struct files_adapter *adapter, struct files_pipe *pipe)
{
    if (pipe->number == 0)
        return;
    (void)dfs_map_remove(&adapter->pipes, &pipe->number);
    pipe->number = 0;
}

void dfs_files_pulled(struct files_adapter *adapter, uint64_t token, uint64_t count, enum dfs_status status)
{
    struct post *post = post_new(adapter, DFS_EV_SOURCE);

    post->event.local.token = token;
    post->event.local.count = count;
    post->event.local.status = status;
}

void dfs_files_pushed(struct files_adapter *adapter, uint64_t token, enum dfs_status status)
{
    struct post *post = post_new(adapter, DFS_EV_SINK);

    post->event.local.token = token;
    post->event.local.status = status;
}
