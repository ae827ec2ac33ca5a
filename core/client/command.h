/*
 * command.h - the commands under way: their answers, their progress, and which of them may start a block.
 *
 * A command is the first member (`base`) of the struct of its kind: a PUT, a GET, a clone, a login or a request of small.c. The kind owns that memory.
 * Each command is answered once; then, or when it is forgotten, it is off all lists here.
 */
#ifndef DFS_CORE_CLIENT_COMMAND_H
#define DFS_CORE_CLIENT_COMMAND_H

#include "core/base/map.h"
#include "core/client/budget.h"
#include "core/client/text.h"
#include "core/client/timer.h"

/* More commands at once are a mistake of the program that starts them. */
#define CLIENT_COMMANDS_MAX 16384

/* A command that never reached metadata ends after this time, if that is sooner than give_up_after: a person may be waiting, and no work is lost. A
 * login the same. */
#define CLIENT_UNREACHED_NS (30 * DFS_SECONDS)

struct client_commands {
    const struct dfs_env *env;
    const struct dfs_env *inner; /* inner.h */
    const struct dfs_client_config *config;
    struct client_clock *clock;
    const uint16_t *protocol; /* for results; the session owns it */
    struct dfs_list all;
    size_t count;
    uint64_t advances;      /* counts each start, progress and end of a command */
    bool has_succeeded;     /* some command has */
    bool is_hard;           /* see dfs_client_set_hard */
    dfs_time_ns noted_at;   /* when the log last said that a command keeps waiting */
    struct dfs_map by_id;   /* those whose id is not 0 */
    struct dfs_list ready;  /* those that may have a block to start, in turn */
    struct dfs_list urgent; /* the same for those that need no slot */
};

enum client_start { CLIENT_STARTED, CLIENT_NOTHING_TO_START, CLIENT_NO_ROOM };

struct client_command;

struct client_command_kind {
    const char *name;
    /* Starts one block if there is one to start; may end the command. NULL: the kind has no blocks. */
    enum client_start (*start_block)(struct client_command *command);
    /* Ends the command with this status: calls dfs_client_command_end now, or when the sink is closed. */
    void (*fail)(struct client_command *command, enum dfs_status status, const char *words);
    /* The command waits for the local file, so it must not time out. NULL: it never does. */
    bool (*waits_for_host)(struct client_command *command);
    /* The command is about to time out: notes what it waits for as its error. NULL: the last error says it. */
    void (*note_wait)(struct client_command *command);
    /* Frees the command without an answer and without a message: the client is being freed. */
    void (*drop)(struct client_command *command);
};

struct client_command {
    struct dfs_list link;  /* commands->all */
    struct dfs_list ready; /* commands->ready */
    struct client_commands *commands;
    const struct client_command_kind *kind;
    uint64_t id;       /* 0: nobody waits for an answer */
    uint64_t delegate; /* the inner PUT that does its work, or 0 */
    struct client_timer give_up;
    dfs_time_ns progress_at;
    bool needs_no_slot;
    bool has_progress; /* since it began */
    uint64_t done_bytes;
    uint64_t total_bytes;
    /* The last error, while the client tries again: the answer if the command is given up. OK: none since the last progress. */
    enum dfs_status error;
    char error_words[CLIENT_WORDS_BYTES];
};

void dfs_client_commands_init(struct client_commands *commands, const struct dfs_env *env,
                              const struct dfs_client_config *config, struct client_clock *clock);
void dfs_client_commands_close(struct client_commands *commands); /* drops all commands */
struct client_command *dfs_client_commands_find(const struct client_commands *commands, uint64_t id); /* or NULL */
void dfs_client_commands_fail(struct client_commands *commands, enum dfs_status status, const char *words); /* all */

/* The last error of the oldest command that has made no progress since an error. NULL: there is no such command. */
const char *dfs_client_commands_trouble(const struct client_commands *commands);

/* Whether a command runs, and none waits for its local file: that one may hold up all others. */
bool dfs_client_commands_await_cluster(const struct client_commands *commands);

/* Starts blocks of the ready commands in turn, while there are slots and memory. */
void dfs_client_commands_start_blocks(struct client_commands *commands, const struct client_budget *budget);

/* Answers a command that never ran. `words` NULL: those of the status. */
void dfs_client_answer(const struct client_commands *commands, uint64_t id, enum dfs_status status, const char *words);

void dfs_client_command_init(struct client_commands *commands, struct client_command *command,
                             const struct client_command_kind *kind, uint64_t id);
void dfs_client_command_progress(struct client_command *command); /* its time-out begins anew */
void dfs_client_command_error(struct client_command *command, enum dfs_status status, const char *words);
void dfs_client_command_ready(struct client_command *command); /* it may have a block to start */

/* Takes the command off the lists and answers it. The caller frees its memory afterwards. */
void dfs_client_command_end(struct client_command *command, const struct dfs_client_result *result);
void dfs_client_command_forget(struct client_command *command); /* the same without an answer */

/* Whether commands wait through outages of any length. */
static inline bool dfs_client_commands_are_hard(const struct client_commands *commands)
{
    return commands->is_hard && commands->has_succeeded;
}

/* How long a command may take to reach its server for the first time. */
dfs_duration_ns dfs_client_unreached_ns(const struct dfs_client_config *config);

#endif
