#include "sim/operator/console.h"

#include "core/base/crc32c.h"
#include "core/base/mem.h"
#include "core/wire/value.h"
#include "sim/model/content.h"

#include <stdarg.h>
#include <string.h>

#define ADDRESS_FIRST 0x30000u
#define SLICE_NS (2 * DFS_MILLISECONDS)

/* Longer than a client retries. */
#define PATIENCE_NS (300 * DFS_SECONDS)

static size_t on_fill(void *arg, uint64_t source, uint64_t offset, uint8_t *bytes, size_t count,
                      enum dfs_status *ret_status)
{
    struct sim_console_file *file = &((struct sim_console *)arg)->file;
    const uint64_t left = offset < file->size_bytes ? file->size_bytes - offset : 0;
    const size_t part = sim_content_source(file->key, file->size_bytes, offset, bytes, count);

    (void)source;
    file->was_read = true;
    *ret_status = file->is_broken && part == left ? DFS_IO : DFS_OK;
    return part;
}

static enum dfs_status on_accept(void *arg, uint64_t sink, uint64_t offset, const uint8_t *bytes, size_t count)
{
    struct sim_console *console = arg;
    struct sim_console_file *file = &console->file;

    if (sink != console->commands)
        return DFS_OK;
    if (file->expected != NULL) {
        file->is_wrong |= offset + count > file->size_bytes || memcmp(file->expected + offset, bytes, count) != 0;
        if (file->was_written != NULL && !file->is_wrong)
            memset(file->was_written + offset, true, count);
        return DFS_OK;
    }
    uint8_t *expected = dfs_alloc(count + 1);

    sim_content_fill(file->key, file->first + offset, expected, count);
    file->is_wrong |= memcmp(expected, bytes, count) != 0;

    dfs_free(expected);
    return file->is_broken ? DFS_IO : DFS_OK;
}

static enum dfs_status on_finish(void *arg, uint64_t sink, bool commit)
{
    struct sim_console *console = arg;

    if (sink == console->commands)
        console->file.is_committed = commit;
    return DFS_OK;
}

static void on_answer(void *arg, uint64_t command, const void *answer)
{
    const struct dfs_client_result *result = answer;
    struct sim_console *console = arg;

    if (command != console->commands)
        return;
    console->is_busy = false;
    console->status = result->status;
    dfs_free(console->reply);
    console->reply = result->message != NULL ? dfs_message_copy(result->number, result->message) : NULL;
}

/* The simulator completes writes in any order, so the client's order is visible only here. */
static void on_push(void *ctx, uint64_t sink, uint64_t offset, struct dfs_buf *buf, size_t buf_offset, size_t length,
                    uint64_t token)
{
    struct sim_node *node = sim_host_user(ctx);
    struct sim_console *console = dfs_container_of(node, struct sim_console, node);

    console->file.is_unordered |= offset != console->file.written_bytes;
    console->file.written_bytes += length;
    console->file.crc32c = dfs_crc32c(console->file.crc32c, buf->bytes + buf_offset, length);
    console->simulated->push(ctx, sink, offset, buf, buf_offset, length, token);
}

static void *client_create(void *arg, const struct dfs_env *env)
{
    struct sim_console *console = arg;
    struct dfs_env own = *env;

    console->simulated = env->local;
    console->local = *env->local;
    console->local.push = on_push;
    own.local = &console->local;
    return sim_cluster_machine_ops(DFS_ROLE_CLIENT)->create(&console->node, &own);
}

void sim_console_host_add(struct sim_run *run, struct sim_node *node, const char *name, uint32_t number,
                          struct sim_console *console)
{
    static const struct sim_local_ops local = {on_fill, on_accept, on_finish, on_answer};
    struct sim_host_options options = sim_host_options_default();
    const struct dfs_addr addr = sim_cluster_addr(ADDRESS_FIRST + number);

    options.peer.kind = DFS_PEER_CLIENT;
    sim_client_fingerprint(run->cluster, SIM_CLIENTS_MAX + number, options.peer.fingerprint);
    options.local = console != NULL ? &local : NULL;
    options.local_arg = console;
    *node = (struct sim_node){.cluster = run->cluster, .role = DFS_ROLE_NONE};
    node->host = sim_host_add(run->world, name, &addr, &options);
    sim_host_user_set(node->host, node);
}

void sim_console_open(struct sim_console *console, struct sim_run *run, const char *name, uint32_t number)
{
    console->run = run;
    sim_console_host_add(run, &console->node, name, number, console);
    console->node.config.client = sim_cluster_operator_config(run->cluster);
    console->ops = *sim_cluster_machine_ops(DFS_ROLE_CLIENT);
    console->ops.create = client_create;
    sim_host_start(console->node.host, &console->ops, console);
}

void sim_console_close(struct sim_console *console)
{
    dfs_free(console->reply);
}

void sim_console_send(struct sim_console *console, uint32_t code, const void *argument, size_t argument_bytes)
{
    console->status = DFS_TIMEOUT;
    console->is_busy = sim_host_command(console->node.host, ++console->commands, code, argument, argument_bytes);
}

void sim_console_sleep(struct sim_console *console, dfs_duration_ns time)
{
    (void)sim_world_run(console->run->world, sim_world_now(console->run->world) + time);
}

void sim_console_await(struct sim_console *console, const bool *is_busy)
{
    for (dfs_duration_ns waited = 0; *is_busy && waited < PATIENCE_NS; waited += SLICE_NS)
        sim_console_sleep(console, SLICE_NS);
}

enum dfs_status sim_console_call(struct sim_console *console, uint32_t code, const void *argument,
                                 size_t argument_bytes)
{
    sim_console_send(console, code, argument, argument_bytes);
    sim_console_await(console, &console->is_busy);
    return console->status;
}

enum dfs_status sim_console_login(struct sim_console *console, const char *user, const char *password)
{
    const struct dfs_client_token none = {.token = ""};
    const struct dfs_client_login login = {.user = user, .password = password};

    (void)sim_console_call(console, DFS_CLIENT_CLOSE, NULL, 0);
    (void)sim_console_call(console, DFS_CLIENT_SET_TOKEN, &none, sizeof none);
    return sim_console_call(console, DFS_CLIENT_LOGIN, &login, sizeof login);
}

const void *sim_console_expect(struct sim_console *console, enum dfs_status expected, const char *name, uint32_t code,
                               const void *argument, size_t argument_bytes)
{
    if (console->mismatch[0] != '\0')
        return NULL; /* the model may no longer describe the cluster */
    const enum dfs_status status = sim_console_call(console, code, argument, argument_bytes);

    return sim_console_status(console, name, status, expected) && status == DFS_OK ? console->reply : NULL;
}

void sim_console_subject(struct sim_console *console, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(console->subject, sizeof console->subject, format, arguments);
    va_end(arguments);
}

void sim_console_mismatch(struct sim_console *console, const char *format, ...)
{
    va_list arguments;

    if (console->mismatch[0] != '\0')
        return;
    const size_t used = (size_t)snprintf(console->mismatch, sizeof console->mismatch, "%s: ", console->subject);

    va_start(arguments, format);
    (void)vsnprintf(console->mismatch + used, sizeof console->mismatch - used, format, arguments);
    va_end(arguments);
}

bool sim_console_status(struct sim_console *console, const char *name, enum dfs_status status, enum dfs_status expected)
{
    if (status != expected)
        sim_console_mismatch(console, "%s returned %s; expected %s", name, dfs_status_name(status),
                             dfs_status_name(expected));
    return status == expected;
}

void sim_console_within(struct sim_console *console, const char *name, uint64_t value, uint64_t low, uint64_t high)
{
    if (value < low || value > high)
        sim_console_mismatch(console, "%s is %llu; expected %s%llu", name, (unsigned long long)value,
                             low == high   ? ""
                             : value < low ? "at least "
                                           : "at most ",
                             (unsigned long long)(value < low ? low : high));
}

void sim_console_equal(struct sim_console *console, const char *name, uint64_t value, uint64_t expected)
{
    sim_console_within(console, name, value, expected, expected);
}

void sim_console_report(struct sim_console *console, const char *checker)
{
    if (console->mismatch[0] != '\0')
        sim_run_violation(console->run, checker, console->node.host, "%s", console->mismatch);
    console->mismatch[0] = '\0';
}
