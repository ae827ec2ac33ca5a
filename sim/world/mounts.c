#include "sim/world/mounts.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/client/text.h"
#include "core/files/dirty/upload.h"
#include "core/files/handover.h"
#include "net_sim/replace.h"

#include <stdio.h>

/* How often the process looks at its machine. Further steps may come between the suspension and the save. */
#define POLL_NS (DFS_MILLISECONDS / 2)

#define CLONES_FIRST 0xC0000u

struct sim_replacement {
    struct sim_replacement_order order;
    uint32_t life;
    bool is_over; /* only the deferred commands are left */
    enum sim_replacement_end end;
    char words[DFS_WORDS_BYTES_MAX];
    dfs_time_ns served_at;
    dfs_duration_ns pause_ns;
    uint8_t *state; /* while the new machine is created */
    size_t state_bytes;
};

/* The machine ------------------------------------------------------------------------------------------------------ */

static void *create(void *arg, const struct dfs_env *env)
{
    struct sim_node *node = arg;
    struct sim_replacement *replacement = node->replacement;

    node->config.files.client.map = *sim_host_map(node->host);
    if (replacement == NULL || replacement->state == NULL)
        return dfs_files_new(&node->config.files, env);
    return dfs_files_restore(&node->config.files, env, replacement->state, replacement->state_bytes,
                             replacement->words);
}

static dfs_time_ns step(void *machine, const struct dfs_event *event)
{
    return dfs_files_step(machine, event);
}

/* A real mount has synced this record by the end of each step. */
static void destroy(void *machine)
{
    const struct dfs_files *files = machine;
    struct sim_node *node = sim_host_user(files->env.ctx);

    if (node->replacement == NULL || node->replacement->state == NULL)
        node->config.files.predecessor = files->config.is_mount ? dfs_files_session_to_record(files) : 0;
    dfs_files_free(machine);
}

const struct sim_machine_ops sim_mount_ops = {create, step, destroy};

/* Replacement ------------------------------------------------------------------------------------------------------ */

bool sim_mount_is_pausing(struct sim_host *host)
{
    return sim_host_is_up(host) && dfs_files_suspension(sim_host_machine(host)) != DFS_FILES_SERVING;
}

bool sim_mount_needs_spill(const struct sim_node *node)
{
    const struct dfs_files *files = sim_host_machine(node->host);

    if (!node->is_mount)
        return true;
    dfs_list_each(at, &files->dirty_files)
    {
        const struct files_upload *upload = dfs_container_of(at, struct files_dirty, link)->upload;

        if (upload != NULL && upload->kind == DFS_EDIT_SPILL && !upload->is_optional)
            return true;
    }
    return false;
}

/* These two do not come through the kernel's queue. */
static bool defers(struct sim_host *host, uint32_t code)
{
    return code != DFS_FILES_INVALIDATED && code != DFS_FILES_SUSPEND &&
           (sim_mount_is_pausing(host) || sim_host_has_deferred(host));
}

static void execute(struct sim_host *host)
{
    struct dfs_client_token login = dfs_client_credentials(dfs_files_client(sim_host_machine(host)));
    char *token = dfs_client_copy_text(login.token);
    char *user = login.user != NULL ? dfs_client_copy_text(login.user) : NULL;
    char *secret = dfs_client_copy_text(login.secret);

    login = (struct dfs_client_token){.token = token,
                                      .expires_s = login.expires_s,
                                      .user = user,
                                      .secret = secret,
                                      .is_credential = login.is_credential};
    sim_host_replace(host);
    sim_host_command_now(host, SIM_INHERIT_COMMAND, DFS_CLIENT_SET_TOKEN, &login);
    dfs_free(token);
    dfs_free(user);
    dfs_free(secret);
}

static void hand_over(struct sim_node *node)
{
    struct sim_replacement *replacement = node->replacement;
    uint8_t *state = dfs_files_save(sim_host_machine(node->host), &replacement->state_bytes);

    replacement->is_over = true;
    state[replacement->state_bytes / 2] ^= replacement->order.damages_state;
    if (dfs_files_check(&node->config.files, state, replacement->state_bytes, replacement->words) == DFS_OK) {
        replacement->end = SIM_REPLACED;
        replacement->words[0] = '\0';
        replacement->state = state;
        execute(node->host);
        replacement->state = NULL;
    } else {
        replacement->end = SIM_STATE_REJECTED;
        sim_host_command_now(node->host, 0, DFS_FILES_RESUME, NULL);
    }
    dfs_free(state);
}

static void finish(struct sim_node *node)
{
    struct sim_replacement *replacement = node->replacement;

    node->replacement = NULL;
    sim_host_defer_commands(node->host, NULL);
    replacement->order.done(replacement->order.arg, node->host, replacement->end, replacement->words,
                            replacement->pause_ns);
    dfs_free(replacement);
}

/* Returns whether the replacement is complete. */
static bool advance(struct sim_node *node, dfs_time_ns now)
{
    struct sim_replacement *replacement = node->replacement;

    replacement->pause_ns = dfs_time_max(replacement->pause_ns, now - replacement->served_at);
    if (dfs_files_suspension(sim_host_machine(node->host)) == DFS_FILES_SUSPENDED)
        hand_over(node);
    if (!sim_mount_is_pausing(node->host))
        replacement->served_at = now;
    while (!sim_mount_is_pausing(node->host) && sim_host_has_deferred(node->host))
        sim_host_deliver_deferred(node->host);
    return replacement->is_over;
}

static void poll(void *arg, struct sim_world *world)
{
    struct sim_node *node = arg;
    const bool has_died = !sim_host_is_up(node->host) || sim_host_lives(node->host) != node->replacement->life;

    if (has_died || (!sim_host_is_paused(node->host) && advance(node, sim_world_now(world))))
        finish(node);
    else
        sim_world_call(world, sim_world_now(world) + POLL_NS, poll, node);
}

static bool runs_mount(const struct sim_node *node)
{
    return node->is_mount && node->config.files.is_mount && sim_host_is_up(node->host);
}

bool sim_mount_replace(struct sim_node *node, struct sim_replacement_order order)
{
    struct sim_world *world = node->cluster->world;

    if (!runs_mount(node) || node->replacement != NULL)
        return false;
    node->replacement = dfs_alloc(sizeof *node->replacement);
    *node->replacement = (struct sim_replacement){.order = order,
                                                  .life = sim_host_lives(node->host),
                                                  .end = SIM_REPLACEMENT_REFUSED,
                                                  .words = "the host went down",
                                                  .served_at = sim_world_now(world)};
    sim_host_defer_commands(node->host, defers);
    (void)sim_host_command(node->host, SIM_SUSPEND_COMMAND, DFS_FILES_SUSPEND, NULL, 0);
    sim_world_call(world, sim_world_now(world) + POLL_NS, poll, node);
    return true;
}

bool sim_mount_answered(struct sim_node *node, uint64_t command, const void *result)
{
    struct sim_replacement *replacement = node->replacement;

    if (command == SIM_SUSPEND_COMMAND && !replacement->is_over) {
        replacement->is_over = true;
        (void)snprintf(replacement->words, sizeof replacement->words, "%s",
                       ((const struct dfs_files_result *)result)->words);
    }
    return command == SIM_SUSPEND_COMMAND || command == SIM_INHERIT_COMMAND;
}

void sim_mount_close(struct sim_node *node)
{
    dfs_free(node->replacement);
}

/* Clones ----------------------------------------------------------------------------------------------------------- */

static void ignore_answer(void *arg, uint64_t command, const void *result)
{
    (void)arg, (void)command, (void)result;
}

struct sim_node *sim_mount_clone(const struct sim_node *node, uint32_t number)
{
    static const struct sim_local_ops local = {.answer = ignore_answer};
    const struct dfs_files *original = sim_host_machine(node->host);
    const struct dfs_addr addr = sim_cluster_addr(CLONES_FIRST + number);
    struct sim_host_options options = sim_host_options_default();
    char name[32];

    if (!runs_mount(node) || dfs_files_session_to_record(original) == 0)
        return NULL;
    const struct dfs_client_token login = dfs_client_credentials(dfs_files_client(original));
    struct sim_node *clone = dfs_alloc(sizeof *clone);

    /* Without a role, it does not count as a client of the scenario. */
    *clone = (struct sim_node){.cluster = node->cluster, .role = DFS_ROLE_NONE, .config.files = node->config.files};
    clone->config.files.predecessor = dfs_files_session_to_record(original);
    options.peer = *sim_host_peer(node->host);
    options.local = &local;
    (void)snprintf(name, sizeof name, "%s-clone-%u", sim_host_name(node->host), number + 1);
    clone->host = sim_host_add(node->cluster->world, name, &addr, &options);
    *sim_host_map(clone->host) = *sim_host_map(node->host);
    sim_host_user_set(clone->host, clone);
    sim_host_start(clone->host, &sim_mount_ops, clone);
    sim_host_command_now(clone->host, 1, DFS_CLIENT_SET_TOKEN, &login);
    (void)sim_host_command(clone->host, 2, DFS_FILES_ADOPT_DEFAULTS, NULL, 0);
    return clone;
}
