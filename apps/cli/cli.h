/*
 * cli.h - what the commands of `dfs` share: options, a session with the cluster, and how things are printed.
 *
 * Exit codes are those of core/base/status.h: 0 success, 1 the answer is no (as of fsck), 2 wrong command line or
 * configuration, 3 a failure of the cluster, the network or a disk. A failure is one line on standard error:
 * `dfs: put a/b: NOT_FOUND: what, where, what to do`.
 */
#ifndef DFS_APPS_CLI_CLI_H
#define DFS_APPS_CLI_CLI_H

#include "apps/cli/commands.h"
#include "apps/cli/declare.h"
#include "apps/lib/profile.h"
#include "apps/options/options.h"
#include "core/client/client.h"

#include "apps/lib/dfs.h" /* after core, which has the list of statuses */

#include <jansson.h>
#include <signal.h>
#include <stdint.h>

/* The text of a failure; a longer one is cut. */
#define CLI_WORDS_BYTES 512

/* The status of a command that has worked, but whose answer is no. */
constexpr enum dfs_status CLI_ANSWER_NO = DFS_STATUS_COUNT;

static inline enum dfs_status cli_answer(bool is_yes)
{
    return is_yes ? DFS_OK : CLI_ANSWER_NO;
}

static inline int cli_exit_code(enum dfs_status status)
{
    return status == CLI_ANSWER_NO ? 1 : dfs_status_exit_code(status);
}

/* For a command that continues after a failure: the status with the higher exit code, or else the first. */
static inline enum dfs_status cli_worse(enum dfs_status first, enum dfs_status second)
{
    return cli_exit_code(second) > cli_exit_code(first) ? second : first;
}

/* Commands --------------------------------------------------------------------------------------------------------- */

/* What the process is doing, for messages. */
struct cli_running {
    const struct cli_command *command; /* NULL: none has started */
    const char *absent;                /* explains NOT_FOUND; may be NULL */
};
struct cli_running *cli_running(void);

struct cli_session {
    struct dfs_profile profile;
    struct dfs *dfs;
    unsigned interrupts;
    bool cancelled;
    sigset_t ignored;          /* signals that the process was started without, as by nohup */
    bool quiet;                /* cli_session_end prints no failures */
    dfs_time_ns trouble_since; /* auth or metadata cannot be reached; 0: not known */
    struct dfs_fault fault;    /* of the last call that cli_session_end has ended */
    uint64_t advances;         /* dfs_client_advances at the last poll */
    dfs_time_ns advanced_at;   /* when that changed */
    dfs_time_ns reported_at;   /* when waiting was last reported; 0: never */
};

/* What the driver gives to a command. */
struct cli {
    const struct cli_command *command;
    char **operands; /* without the name of a subcommand */
    int operands_count;
    struct cli_session session; /* see cli_connect */
    const char *profile;
    bool json;
    int64_t parallel;     /* overrides the profile's setting; 0: not given */
    dfs_time_ns deadline; /* mono: requests fail then, with the cause. 0: the usual timeouts */
};

/* Operands --------------------------------------------------------------------------------------------------------- */

/* Prints "dfs: COMMAND: ..." and returns BAD_USAGE. */
enum dfs_status cli_bad_usage(const struct cli *cli, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* For operands whose number depends on the options. `what`: "argument PATH". Both return BAD_USAGE. */
enum dfs_status cli_refuse_missing(const struct cli *cli, const char *what);
enum dfs_status cli_refuse_surplus(const struct cli *cli, const char *operand);

/* Reads the value of --`option` as a local time. With `is_signed`, it may be before 1970. */
enum dfs_status cli_parse_time(const struct cli *cli, const char *option, const char *value, bool is_signed,
                               struct timespec *ret_time);

/* A path in the cluster, or a prefix of one, without leading slashes. Points into `typed`. */
const char *cli_path(const char *typed);

/* The path without empty components and ".", and with ".." followed. */
void cli_nearest_path(const char *path, char ret_near[DFS_PATH_BYTES_MAX + 1]);

/* Like cli_path, but checks that it is a valid path. A refusal names the nearest valid path. */
enum dfs_status cli_take_path(const struct cli *cli, const char *typed, const char **ret_path);

/* Reads the path of a folder, "" for the whole cluster: "a", "/a/" and "a/" are the same. */
enum dfs_status cli_take_folder(const struct cli *cli, const char *typed, char ret_folder[DFS_PATH_BYTES_MAX + 1]);

/* The same for whatever may have attributes. A file and a folder may have the same path: a '/' at the end says that the folder is meant, and stays. */
enum dfs_status cli_take_entry(const struct cli *cli, const char *typed, char ret_path[DFS_PATH_BYTES_MAX + 2]);

/* Commands that cannot be undone, or change much, ask first. This refuses if there is no terminal to
 * ask on, unless `yes` is set. `what`: "this removes files". */
enum dfs_status cli_can_ask(const struct cli *cli, bool yes, const char *what);
/* Prints the question and reads the answer. No session may be open, so that Ctrl-C ends the program. */
bool cli_ask(const char *question);

/* Sessions --------------------------------------------------------------------------------------------------------- */

/* One call of the library. */
struct cli_job {
    uint64_t id;
    bool is_done;
    struct dfs_result result; /* free its page and properties */
};

/* The `done` of a call, with its job as the context:
 *
 *     struct cli_job job = {.is_done = false};
 *
 *     job.id = dfs_start_remove(session->dfs, path, 0, cli_job_done, &job);
 *     return cli_session_end(session, &job, "REMOVE a/b");
 */
void cli_job_done(void *ctx, struct dfs_result *result);

/* Opens cli->session with a login, unless it is open. The driver closes it. A failure is printed, and begins with `what`. */
enum dfs_status cli_connect(struct cli *cli, const char *what);

/* Reads the profile; connects to nothing yet. With `wants_token`, the session logs in as the profile says when that is needed.
 * A failure is printed, and begins with `what` ("PUT a/b"). */
enum dfs_status cli_session_open(struct cli_session *session, const struct cli *cli, bool wants_token,
                                 const char *what);
/* The same with an account that the caller has filled in, and closes. It prints nothing. */
struct lib_account;
enum dfs_status cli_session_connect(struct cli_session *session, struct lib_account *account,
                                    struct dfs_fault *ret_fault);
void cli_session_close(struct cli_session *session);

/* Handles events for at most `wait_ms`. Ctrl-C cancels all jobs, a second one ends the process. */
void cli_session_poll(struct cli_session *session, int wait_ms);
/* Stops waiting for a job that was cancelled but does not end, because its local file neither takes nor gives bytes. */
void cli_session_leave(struct cli_session *session, struct cli_job *job);

void cli_session_wait(struct cli_session *session, struct cli_job *job);

/* The same, and prints a failure as "dfs: WHAT: STATUS: text". */
enum dfs_status cli_session_end(struct cli_session *session, struct cli_job *job, const char *what);

/* Looks for a folder. OK: it is there. NOT_FOUND: it is not. */
struct dfs_fault cli_session_find_folder(struct cli_session *session, const char *path);

/* For a prefix that has matched nothing: warns or fails, unless it names an empty directory. */
enum dfs_status cli_session_unmatched(struct cli_session *session, const char *prefix, bool must_exist);

/* Begins a command for which the library has no function, or no result. `take`, which may be NULL, gets the answer; it must not use the session. */
void cli_session_start(struct cli_session *session, struct cli_job *job, enum dfs_client_command code,
                       const void *argument, void (*take)(void *ctx, const struct dfs_client_result *result),
                       void *ctx);

/* The same, with cli_session_end. */
enum dfs_status cli_session_do(struct cli_session *session, const char *what, enum dfs_client_command code,
                               const void *argument, void (*take)(void *ctx, const struct dfs_client_result *result),
                               void *ctx);

/* Like cli_session_do, for a login. Keeps the token in the profile's file. */
enum dfs_status cli_session_login(struct cli_session *session, const char *user, const char *password,
                                  const char *what);

/* After a login: gets a credential with which later commands log in by themselves, and keeps it in the profile's file. */
void cli_session_keep_login(struct cli_session *session);

/* Printing --------------------------------------------------------------------------------------------------------- */

/* Prints "dfs: WHAT: STATUS: text" and returns the status. A first word of WHAT in capitals, which names a request, is
 * replaced by the running command. */
enum dfs_status cli_fail(const char *what, enum dfs_status status, const char *words);
/* The same for the result of a function that explains itself, unless that is OK. */
static inline enum dfs_status cli_report(const char *what, enum dfs_status status, const struct dfs_why *why)
{
    if (status == DFS_OK)
        return DFS_OK;
    return cli_fail(what, status, why->text);
}
/* The text of the last such failure, or "". */
const char *cli_last_failure(void);

/* Print the value as JSON on standard output, the second with a line end. Both take the value. */
void cli_print_json(json_t *take_value);
void cli_print_json_line(json_t *take_value);

json_t *cli_json_id(const struct dfs_id *id);
json_t *cli_json_file(const struct dfs_result *result); /* the id of the file */
json_t *cli_json_text(const struct dfs_text *text);
json_t *cli_json_number(uint64_t value);
/* A local file name as JSON. One that is not UTF-8 is quoted as in messages. */
json_t *cli_json_name(const char *name);

/* A path or other text from the cluster, for standard output: what a terminal would obey is escaped as in JSON. --json has
 * the text itself. */
#define CLI_SHOWN_BYTES (6 * DFS_PATH_BYTES_MAX + 8)
const char *cli_shown(const char *text, char ret_text[CLI_SHOWN_BYTES]);

/* The same as a word that can be typed in a shell. */
const char *cli_shell_word(const char *text, char ret_text[CLI_SHOWN_BYTES]);
const char *cli_shell_path(const char *path, char ret_text[CLI_SHOWN_BYTES]); /* it cannot be taken for an option */

/* The ending of a regular noun after `count`: "" or "s". */
const char *cli_plural(uint64_t count);

/* "1.5 MB". */
#define CLI_SIZE_BYTES 48
const char *cli_size(uint64_t bytes, char ret_text[CLI_SIZE_BYTES]);
/* A few sparse files can add up to more than 64 bits, so the sum stops at INT64_MAX, as the server's totals do. */
uint64_t cli_size_add(uint64_t sum, uint64_t bytes);

/* "2026-03-01 12:00:00" in local time; "-" for 0. */
#define CLI_TIME_BYTES 32
const char *cli_time(uint64_t ms, char ret_text[CLI_TIME_BYTES]);
const char *cli_time_exact(uint64_t ms, char ret_text[CLI_TIME_BYTES]); /* with milliseconds */
const char *cli_time_zoned(uint64_t ms, char ret_text[CLI_TIME_BYTES]); /* and the zone, for an option's value */
const char *cli_mtime(uint64_t ns, char ret_text[CLI_TIME_BYTES]);      /* signed, and 0 is a time */

/* Shows progress on standard error if that is a terminal, otherwise nothing. */
struct cli_progress {
    bool is_on;
    bool drawn;
    dfs_time_ns began;
    dfs_time_ns drawn_at;
};
void cli_progress_begin(struct cli_progress *progress, bool is_wanted);
/* In bytes; DFS_SIZE_UNKNOWN: the total is not known. */
void cli_progress_show(struct cli_progress *progress, const char *what, uint64_t done, uint64_t total);
/* In things such as "files". */
void cli_progress_count(struct cli_progress *progress, const char *things, uint64_t done, uint64_t total);
void cli_progress_end(struct cli_progress *progress); /* removes the bar */

#endif
