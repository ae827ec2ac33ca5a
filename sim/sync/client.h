/* client.h - an administrator's client on a host outside the scenario, whose transfers use memory or a local disk. */
#ifndef DFS_SIM_SYNC_CLIENT_H
#define DFS_SIM_SYNC_CLIENT_H

#include "sim/sync/disk.h"

/* A command that is running. */
struct trees_call {
    uint64_t number;
    uint64_t id; /* the caller's */
    enum dfs_client_command code;
    dfs_time_ns sent_at;
    struct dfs_sync_data data;
    uint64_t first;     /* GET: of its range */
    struct dfs_id file; /* that it reads, if it names one */
    uint8_t *packed;    /* PUT: a local file without its holes */
};

struct trees_client {
    struct sim_node node;
    struct trees_disk *disk;
    struct dfs_env env;
    struct sim_machine_ops ops;
    struct trees_call *calls;
    size_t count;
    uint64_t commands;
    uint64_t frames; /* on their way to a metadata server */
    void (*answered)(void *arg, const struct trees_call *call, const struct dfs_client_result *result);
    void *arg;
};

/* `disk`, `answered` and `arg` must be set. `number` distinguishes the address and certificate. */
void trees_client_open(struct trees_client *client, const char *name, uint32_t number, uint16_t protocol);
void trees_client_close(struct trees_client *client);

/* As `command` of struct dfs_sync_host. Like the next two, it must be called between steps. */
void trees_client_send(struct trees_client *client, uint64_t id, enum dfs_client_command code, const void *argument,
                       const struct dfs_sync_data *data);
#define TREES_REQUEST(client, NAME, name, ...) \
    trees_client_send(client, 0, DFS_CLIENT_##NAME, &(struct dfs_m_##name){__VA_ARGS__}, NULL)

void trees_client_cancel(struct trees_client *client);
/* Kills the process and starts another. The running commands get no answer. */
void trees_client_kill(struct trees_client *client);

/* Whether none of its requests can still arrive, including those of failed commands and killed processes. */
static inline bool trees_client_is_quiet(const struct trees_client *client)
{
    return client->count == 0 && client->frames == 0;
}

/* Adds a line to the trace. */
void trees_client_note(struct trees_client *client, enum dfs_status status, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

#endif
