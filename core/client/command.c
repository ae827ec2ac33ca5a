/* Commands: their lists, time-outs and answers. */
#include "core/client/command.h"

#include "core/base/assert.h"
#include "core/client/inner.h"
#include "core/env/trace.h"

void dfs_client_commands_init(struct client_commands *commands, const struct dfs_env *env,
                              const struct dfs_client_config *config, struct client_clock *clock)
{
    uint64_t seed = 0;

    commands->env = env;
    commands->config = config;
    commands->clock = clock;
    env->rng->random(env->ctx, DFS_RNG_KEY, &seed, sizeof seed);
    dfs_list_init(&commands->all);
    dfs_list_init(&commands->ready);
    dfs_list_init(&commands->urgent);
    dfs_map_init(&commands->by_id, offsetof(struct client_command, id), sizeof(uint64_t), seed);
}

void dfs_client_commands_close(struct client_commands *commands)
{
    struct dfs_list *at;

    while ((at = dfs_list_first(&commands->all)) != NULL) {
        struct client_command *command = dfs_container_of(at, struct client_command, link);

        command->kind->drop(command);
    }
    DFS_ASSERT(commands->count == 0 && dfs_list_empty(&commands->ready));
    dfs_map_close(&commands->by_id);
}

struct client_command *dfs_client_commands_find(const struct client_commands *commands, uint64_t id)
{
    return id == 0 ? NULL : dfs_map_find(&commands->by_id, &id);
}

void dfs_client_commands_fail(struct client_commands *commands, enum dfs_status status, const char *words)
{
    dfs_list_each(at, &commands->all)
    {
        struct client_command *command = dfs_container_of(at, struct client_command, link);

        command->kind->fail(command, status, words);
    }
}

const char *dfs_client_commands_trouble(const struct client_commands *commands)
{
    for (const struct dfs_list *at = commands->all.next; at != &commands->all; at = at->next) {
        const struct client_command *command = dfs_container_of_const(at, struct client_command, link);

        if (command->error != DFS_OK)
            return command->error_words;
    }
    return NULL;
}

bool dfs_client_commands_await_cluster(const struct client_commands *commands)
{
    for (struct dfs_list *at = commands->all.next; at != &commands->all; at = at->next) {
        struct client_command *command = dfs_container_of(at, struct client_command, link);

        if (command->kind->waits_for_host != NULL && command->kind->waits_for_host(command))
            return false;
    }
    return commands->count > 0;
}

/* Time ------------------------------------------------------------------------------------------------------------------------ */

dfs_duration_ns dfs_client_unreached_ns(const struct dfs_client_config *config)
{
    return dfs_time_min(config->give_up_after_ns,
                        config->unreached_after_ns != 0 ? config->unreached_after_ns : CLIENT_UNREACHED_NS);
}

static dfs_duration_ns timeout_ns(const struct client_command *command)
{
    const struct dfs_client_config *config = command->commands->config;
    const bool is_unreached =
        !command->has_progress && (command->error == DFS_UNREACHABLE || command->error == DFS_TIMEOUT);

    if (config->is_long_lived && command->commands->has_succeeded)
        return config->give_up_after_ns;
    return is_unreached ? dfs_client_unreached_ns(config) : config->give_up_after_ns;
}

/* No program gets an error, so only the log can say why they hang. One line per timeout covers all commands. */
static void keep_waiting(struct client_command *command)
{
    struct client_commands *commands = command->commands;
    const dfs_duration_ns interval_ns = commands->config->give_up_after_ns;
    char words[CLIENT_WORDS_BYTES];

    dfs_client_timer_set_after(&command->give_up, interval_ns);
    if (commands->noted_at != 0 && commands->clock->now - commands->noted_at < interval_ns)
        return;
    commands->noted_at = commands->clock->now;
    dfs_client_say(words, "still waiting: %s",
                   command->error != DFS_OK ? command->error_words : "check the metadata server and the network");
    dfs_trace_note(commands->env, command->error != DFS_OK ? command->error : DFS_TIMEOUT, words);
}

static void on_give_up(struct client_timer *timer)
{
    struct client_command *command = dfs_container_of(timer, struct client_command, give_up);
    const dfs_time_ns at = dfs_time_add(command->progress_at, timeout_ns(command));
    char words[CLIENT_WORDS_BYTES];

    if (command->kind->waits_for_host != NULL && command->kind->waits_for_host(command)) {
        dfs_client_timer_set_after(timer, command->commands->config->give_up_after_ns);
        return;
    }
    if (timer->clock->now < at) { /* there was progress meanwhile */
        dfs_client_timer_set(timer, at);
        return;
    }
    if (command->kind->note_wait != NULL)
        command->kind->note_wait(command);
    if (dfs_client_commands_are_hard(command->commands)) {
        keep_waiting(command);
        return;
    }
    if (command->error != DFS_OK)
        dfs_client_say(words, "%s (gave up after too long without progress)", command->error_words);
    else
        dfs_client_say(words, "%s: no progress for too long; check the metadata server and the network",
                       command->kind->name);
    command->kind->fail(command, command->error != DFS_OK ? command->error : DFS_TIMEOUT, words);
}

/* One command ------------------------------------------------------------------------------------------------------------------ */

void dfs_client_command_init(struct client_commands *commands, struct client_command *command,
                             const struct client_command_kind *kind, uint64_t id)
{
    command->commands = commands;
    command->kind = kind;
    command->id = id;
    command->progress_at = commands->clock->now;
    dfs_list_init(&command->ready);
    dfs_client_timer_init(&command->give_up, commands->clock, on_give_up);
    dfs_client_timer_set_after(&command->give_up, dfs_client_unreached_ns(commands->config));
    dfs_list_push(&commands->all, &command->link);
    commands->count++;
    commands->advances++;
    if (id != 0)
        dfs_map_insert(&commands->by_id, command);
}

void dfs_client_command_progress(struct client_command *command)
{
    command->progress_at = command->commands->clock->now;
    command->commands->advances++;
    command->has_progress = true;
    command->error = DFS_OK;
}

void dfs_client_command_error(struct client_command *command, enum dfs_status status, const char *words)
{
    DFS_ASSERT(status != DFS_OK);
    command->error = status;
    dfs_client_say(command->error_words, "%s", words);
}

void dfs_client_command_ready(struct client_command *command)
{
    DFS_ASSERT(command->kind->start_block != NULL);
    if (!dfs_list_linked(&command->ready))
        dfs_list_push(command->needs_no_slot ? &command->commands->urgent : &command->commands->ready, &command->ready);
}

void dfs_client_command_forget(struct client_command *command)
{
    struct client_commands *commands = command->commands;

    DFS_ASSERT(commands->count > 0 && dfs_list_linked(&command->link));
    dfs_client_timer_stop(&command->give_up);
    dfs_list_remove(&command->ready);
    dfs_list_remove(&command->link);
    commands->count--;
    commands->advances++;
    if (command->id != 0)
        dfs_map_remove(&commands->by_id, &command->id);
}

/* Answers ---------------------------------------------------------------------------------------------------------------------- */

static void answer(const struct client_commands *commands, uint64_t id, const struct dfs_client_result *result)
{
    const struct dfs_env *env = dfs_client_env_for(id, commands->env, commands->inner);
    struct dfs_client_result whole = *result;

    whole.protocol = *commands->protocol;
    if (id != 0)
        env->local->answer(env->ctx, id, &whole);
}

void dfs_client_command_end(struct client_command *command, const struct dfs_client_result *result)
{
    DFS_ASSERT(result->words != NULL);
    command->commands->has_succeeded = command->commands->has_succeeded || result->status == DFS_OK;
    dfs_client_command_forget(command);
    answer(command->commands, command->id, result);
}

void dfs_client_answer(const struct client_commands *commands, uint64_t id, enum dfs_status status, const char *words)
{
    const struct dfs_client_result result = {.status = status,
                                             .words = words != NULL ? words : dfs_status_words(status)};

    answer(commands, id, &result);
}

/* Blocks ------------------------------------------------------------------------------------------------------------------------ */

void dfs_client_commands_start_blocks(struct client_commands *commands, const struct client_budget *budget)
{
    struct dfs_list no_room;
    struct dfs_list *at;

    while ((at = dfs_list_first(&commands->urgent)) != NULL) {
        struct client_command *command = dfs_container_of(at, struct client_command, ready);

        if (command->kind->start_block(command) != CLIENT_STARTED)
            dfs_list_remove(&command->ready);
    }
    if (dfs_list_empty(&commands->ready))
        return;
    dfs_list_init(&no_room);
    while (dfs_client_slot_is_free(budget) && (at = dfs_list_pop(&commands->ready)) != NULL) {
        struct client_command *command = dfs_container_of(at, struct client_command, ready);
        enum client_start started;

        /* It stands in the list while it starts a block, because that may end and free it. */
        dfs_list_push(&commands->ready, &command->ready);
        started = command->kind->start_block(command);
        if (started == CLIENT_STARTED)
            continue;
        dfs_list_remove(&command->ready);
        if (started == CLIENT_NO_ROOM)
            dfs_list_push(&no_room, &command->ready);
    }
    while ((at = dfs_list_pop(&no_room)) != NULL)
        dfs_list_push(&commands->ready, at);
}
