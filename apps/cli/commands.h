/* commands.h - the table of all commands and subcommands of `dfs`, and the help that it generates. */
#ifndef DFS_APPS_CLI_COMMANDS_H
#define DFS_APPS_CLI_COMMANDS_H

#include "apps/options/options.h"
#include "core/base/status.h"
#include "core/conf/words.h"

/* A row of commands.def. A subcommand follows its group, and its name has two words. */
struct cli_command {
    const struct cli_handler *handler; /* nullptr: a group */
    const char *name;                  /* "put", "node drain" */
    const char *usage;                 /* what follows "dfs NAME " */
    const char *help;
    const char *absent; /* explains NOT_FOUND; NULL: the status's own text */
    bool refuses_empty; /* an empty argument, as from an unset variable, would mean the whole cluster */
    bool needs_login;   /* it talks to data or auth servers, so root on a control host needs one too */
    const char *note;   /* ends its help; may be NULL */

    /* Of a group. */
    const char *fallback; /* the subcommand if none is given; NULL: one is required */
};

/* These return NULL if there is none. */
const struct cli_command *cli_find(const char *name);
/* The first subcommand of a group, or the one after a subcommand. */
const struct cli_command *cli_next_subcommand(const struct cli_command *row);
/* `word` may also be a synonym: ls for list, or rm and delete for remove. */
const struct cli_command *cli_find_subcommand(const struct cli_command *group, const char *word);

/* A command that is no subcommand is its own group. */
const struct cli_command *cli_group_of(const struct cli_command *command);
bool cli_is_group(const struct cli_command *command);
const char *cli_last_word(const struct cli_command *command);

/* What follows "unknown command" in a message. `group` NULL: among the commands. */
struct dfs_why cli_suggest_command(const struct cli_command *group, const char *word);

/* These print to standard output. */
void cli_print_overview(void);
void cli_print_help(const struct cli_command *command, const struct dfs_option *list, size_t count);

#endif
