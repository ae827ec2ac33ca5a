/* dfs-auth: the authorization server, and the commands that manage its accounts and keys. */
#include "apps/common/auth/auth_control.h"
#include "apps/common/auth/authority.h"
#include "apps/common/auth/roster.h"
#include "apps/common/control/local.h"
#include "apps/common/daemon/daemon.h"
#include "apps/common/os/file.h"
#include "apps/common/daemon/line_socket.h"
#include "apps/options/options.h"
#include "apps/common/os/output.h"
#include "apps/common/os/owner.h"
#include "apps/common/os/program.h"
#include "apps/common/os/password.h"
#include "apps/common/release.h"
#include "core/base/mem.h"
#include "core/conf/units.h"
#include "core/conf/words.h"
#include "core/setup/setup.h"
#include "net_real/real.h"

#include <commit.h>
#include <jansson.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PROGRAM "dfs-auth"

/* The configuration that `dfs-auth user ...` reads without --config. */
#define CONFIG_DEFAULT "/etc/dfs/auth.json"

/* With a password, the running server needs a scrypt (50 ms) and a few syncs. */
#define ANSWER_MS 30000

/* Pause between two checks of the clock. */
#define POLL_MS 100

/* The daemon ---------------------------------------------------------------------------------------------------------- */

static void machine_config(const struct dfs_daemon_config *from, struct dfs_auth_config *config)
{
    *config = (struct dfs_auth_config){.cluster = from->cluster};
    dfs_setup_auth(&from->settings, config);
    config->follows = from->follow[0] != '\0';
    (void)snprintf(config->follow_name, sizeof config->follow_name, "%.*s", (int)strcspn(from->follow, ", "),
                   from->follow);
    (void)snprintf(config->issuer, sizeof config->issuer, "%s", from->issuer);
}

static void *make(const struct dfs_daemon_start *start, const struct dfs_env *env)
{
    struct dfs_auth_config config;

    machine_config(start->config, &config);
    config.release = dfs_own_release();
    config.fresh_store = start->fresh_store;
    config.authority = dfs_authority_of(start->config);
    config.roster = dfs_roster_of(start->config_file);
    config.follow = start->auth.addr;
    config.follow_others = start->auth.others;
    return dfs_auth_new(&config, env);
}

static void auth_free(void *machine)
{
    dfs_auth_free(machine);
}

static dfs_time_ns step(void *machine, const struct dfs_event *event)
{
    return dfs_auth_step(machine, event);
}

static bool is_ready(const void *machine)
{
    return dfs_auth_serves(machine);
}

static bool has_read(const void *machine)
{
    return dfs_auth_has_directory(machine);
}

static enum dfs_status failure(const void *machine, const char **ret_words)
{
    return dfs_auth_failure(machine, ret_words);
}

static void metrics(const void *machine, dfs_daemon_emit emit, void *ctx)
{
    dfs_auth_metrics(machine, emit, ctx);
}

static enum dfs_status answered(const void *result, const char **ret_words)
{
    const struct dfs_auth_answer *answer = result;

    *ret_words = answer->words;
    return answer->status;
}

static struct dfs_control *control_new(struct dfs_real *real)
{
    return dfs_control_new(real, DFS_DAEMON_COMMANDS_MAX);
}

static void control_done(void *ctx, struct dfs_conf_text *reply)
{
    dfs_ask_done(ctx, reply);
}

static void control_line(void *control, struct dfs_ask *ask, const char *line)
{
    dfs_control_do(control, line, control_done, ask);
}

static void control_answer(struct dfs_control *control, uint64_t command, const void *result)
{
    dfs_control_answer(control, command, result);
}

/* Commands without a running server: a machine of our own over its directory, which is locked meanwhile ----------------- */

struct offline {
    struct dfs_real *real;
    struct dfs_control *control;
    bool done;
    struct dfs_conf_text reply;
};

static void offline_done(void *ctx, struct dfs_conf_text *reply)
{
    struct offline *offline = ctx;

    offline->reply = *reply;
    *reply = (struct dfs_conf_text){0};
    offline->done = true;
}

static void offline_answer(void *ctx, uint64_t command, const void *result)
{
    struct offline *offline = ctx;

    dfs_control_answer(offline->control, command, result);
}

/* `may_begin`: the first account of a new cluster may make the directory. */
static enum dfs_status run_offline(struct dfs_daemon_config *config, const char *line, bool may_begin,
                                   struct dfs_conf_text *ret_reply, struct dfs_why *ret_why)
{
    struct offline offline = {.done = false};
    dfs_time_ns until;
    struct dfs_auth *auth;
    struct dfs_auth_config machine;
    struct dfs_real_config host;
    char words[DFS_WORDS_BYTES_MAX] = "";
    struct dfs_env env;
    const char *refused;
    enum dfs_status status;

    if (dfs_become_owner(config->data_dir, config->key, ret_why) != DFS_OK ||
        dfs_config_identify(config, DFS_ROLE_AUTH, ret_why) != DFS_OK)
        return DFS_BAD_CONFIG;
    if (!may_begin && !dfs_file_exists(config->data_dir)) {
        dfs_why_set(ret_why, "%.300s does not exist; check that the disk is mounted", config->data_dir);
        return DFS_BAD_CONFIG;
    }
    if (dfs_directory_make(config->data_dir, 0700, ret_why) != DFS_OK)
        return DFS_IO;
    dfs_daemon_real_config(config, DFS_ROLE_AUTH, &host);
    host.ctx = &offline;
    host.answer = offline_answer;
    status = dfs_real_new(&host, words, &offline.real);
    if (status != DFS_OK) {
        dfs_why_set(ret_why, "%s", words);
        return status;
    }
    machine_config(config, &machine);
    machine.fresh_store = may_begin;
    machine.only_commands = true;
    env = dfs_real_env(offline.real);
    auth = dfs_auth_new(&machine, &env);
    offline.control = dfs_control_new(offline.real, 1);
    until = dfs_time_add(dfs_real_mono(), ANSWER_MS * DFS_MILLISECONDS);
    dfs_real_start(offline.real, step, auth);
    while (!dfs_auth_has_directory(auth) && dfs_auth_failure(auth, &refused) == DFS_OK && dfs_real_mono() < until &&
           dfs_real_poll(offline.real, POLL_MS)) {
        /* read accounts and keys, and make the first key */
    }
    status = dfs_auth_failure(auth, &refused);
    if (status != DFS_OK)
        dfs_why_set(ret_why, "%s", refused);
    else
        dfs_control_do(offline.control, line, offline_done, &offline);
    while (status == DFS_OK && !offline.done && dfs_real_mono() < until && dfs_real_poll(offline.real, POLL_MS)) {
        /* write the changes */
    }
    dfs_real_end(offline.real);
    dfs_control_free(offline.control); /* ends requests that are still open */
    dfs_auth_free(auth);
    dfs_real_free(offline.real);
    *ret_reply = offline.reply;
    return status;
}

/* The command line ---------------------------------------------------------------------------------------------------- */

enum option {
    OPTION_CONFIG,
    OPTION_SCOPE,
    OPTION_PASSWORD_FILE,
    OPTION_EXPIRES,
    OPTION_JSON,
    OPTION_NOW,
    OPTION_HELP,
    OPTION_COUNT
};

static const struct dfs_option option_list[] = {
    [OPTION_CONFIG] = {"config", 'c', "FILE", "the server's configuration file; default: " CONFIG_DEFAULT},
    [OPTION_SCOPE] = {"scope", 0, "SCOPE", "add: the user's permissions, such as \"rw:/home/ann r:/shared\""},
    [OPTION_PASSWORD_FILE] = {"password-file", 0, "FILE", "add, passwd: read the password from the first line of FILE"},
    [OPTION_EXPIRES] = {"expires", 0, "TIME", "add: the account expires after this time, such as 24h; default: never"},
    [OPTION_JSON] = {"json", 0, NULL, "list: print JSON"},
    [OPTION_NOW] = {"now", 0, NULL, "rotate: revoke the old keys immediately, so that all users must log in again"},
    [OPTION_HELP] = {"help", 'h', NULL, "show this help"},
};

#define PROMOTE "promote"

struct order {
    const char *noun; /* "user", "key"; "promote", which has no verb */
    const char *verb;
    const char *user;
    const char *config;
    const char *scope;
    const char *password_file;
    int64_t life_ns; /* --expires; 0: for ever */
    bool json;
    bool now;
};

static int bad_usage(const char *format, ...) __attribute__((format(printf, 1, 2)));

static int bad_usage(const char *format, ...)
{
    va_list arguments;

    (void)fprintf(stderr, PROGRAM ": ");
    va_start(arguments, format);
    (void)vfprintf(stderr, format, arguments);
    va_end(arguments);
    (void)fprintf(stderr, "\n");
    return dfs_status_exit_code(DFS_BAD_USAGE);
}

static void help(void)
{
    (void)printf("usage: dfs-auth user add NAME [--scope SCOPE] [--password-file FILE] [--expires TIME]\n"
                 "       dfs-auth user passwd NAME [--password-file FILE]\n"
                 "       dfs-auth user remove NAME\n"
                 "       dfs-auth user logout NAME      revoke all logins; tokens stay valid until they expire\n"
                 "       dfs-auth user list [--json]\n"
                 "       dfs-auth key rotate [--now]\n"
                 "       dfs-auth promote               make this secondary the primary, if the primary is "
                 "permanently lost\n"
                 "Manage the auth server's accounts and signing keys. With three control hosts, run this on the "
                 "primary\nwhile it is running; otherwise the server may also be stopped.\n\n");
    dfs_options_help(option_list, OPTION_COUNT);
    (void)printf("\n"
                 "A scope is a list of MODE:PREFIX, where MODE combines r (read), w (write) and a (administer); "
                 "default: \"rw:/\".\n");
}

static bool is_control_host(const char *config_file)
{
    char *directory = dfs_path_beside(config_file, ".");
    const bool has_peers = control_has_peers(directory);

    dfs_free(directory);
    return has_peers;
}

/* Returns -1 to go on, otherwise the exit code. */
static int check_order(struct order *order, const struct dfs_options *options)
{
    static const char *const user_verbs[] = {"add", "remove", "passwd", "logout", "list"};
    const bool is_user = strcmp(order->noun, "user") == 0;
    char **arguments = options->arguments;
    int wanted;

    if (strcmp(order->noun, PROMOTE) == 0) {
        order->verb = PROMOTE;
        if (options->arguments_count > 1 || order->scope != NULL || order->life_ns != 0 || order->now)
            return bad_usage(PROMOTE ": accepts only --config");
        if (is_control_host(order->config))
            return bad_usage(
                PROMOTE
                ": this is a control host; to replace the primary, remove its host with: dfs control remove NAME");
        return -1;
    }
    if (options->arguments_count < 2)
        return bad_usage("%s: missing subcommand (%s)", order->noun,
                         is_user ? "add, remove, passwd, logout or list" : "rotate");
    order->verb = arguments[1];
    if (!is_user && strcmp(order->verb, "rotate") != 0)
        return bad_usage("key: unknown command \"%s\"; expected rotate", dfs_quote_text(order->verb).text);
    if (is_user) {
        bool known = false;

        for (size_t i = 0; i < sizeof user_verbs / sizeof user_verbs[0]; i++)
            known = known || strcmp(order->verb, user_verbs[i]) == 0;
        if (!known)
            return bad_usage("user: unknown command \"%s\"%s", dfs_quote_text(order->verb).text,
                             dfs_words_suggest(order->verb, user_verbs, sizeof user_verbs / sizeof user_verbs[0]).text);
    }
    wanted = is_user && strcmp(order->verb, "list") != 0 ? 3 : 2;
    if (options->arguments_count < wanted)
        return bad_usage("user %s: missing argument NAME", order->verb);
    if (options->arguments_count > wanted)
        return bad_usage("%s %s: unexpected argument \"%s\"", order->noun, order->verb,
                         dfs_quote_text(arguments[wanted]).text);
    order->user = wanted == 3 ? arguments[2] : NULL;
    if (order->scope != NULL && strcmp(order->verb, "add") != 0)
        return bad_usage("%s %s: --scope applies only to user add", order->noun, order->verb);
    if (order->life_ns != 0 && strcmp(order->verb, "add") != 0)
        return bad_usage("%s %s: --expires applies only to user add", order->noun, order->verb);
    if (order->now && is_user)
        return bad_usage("user %s: --now applies only to key rotate", order->verb);
    return -1;
}

static int take_order(struct order *order, int argc, char **argv)
{
    struct dfs_options options = {.program = PROGRAM, .list = option_list, .count = OPTION_COUNT};
    struct dfs_why why;
    int at;

    while ((at = dfs_options_next(&options, argc, argv)) >= 0) {
        switch ((enum option)at) {
        case OPTION_CONFIG:
            order->config = options.value;
            break;
        case OPTION_SCOPE:
            order->scope = options.value;
            break;
        case OPTION_PASSWORD_FILE:
            order->password_file = options.value;
            break;
        case OPTION_EXPIRES:
            if (dfs_duration_parse(options.value, &order->life_ns, &why) != DFS_OK)
                return bad_usage("--expires: %s", why.text);
            break;
        case OPTION_JSON:
            order->json = true;
            break;
        case OPTION_NOW:
            order->now = true;
            break;
        case OPTION_HELP:
            help();
            return 0;
        case OPTION_COUNT:
            break;
        }
    }
    if (at == DFS_OPTIONS_BAD)
        return dfs_status_exit_code(DFS_BAD_USAGE);
    if (options.arguments_count > 0)
        order->noun = options.arguments[0];
    return check_order(order, &options);
}

static char *order_line(const struct order *order, const char *password)
{
    json_t *value = json_object();
    json_t *line = json_object();
    char *text;

    if (order->user != NULL)
        (void)json_object_set_new(value, "user", json_string(order->user));
    if (password != NULL)
        (void)json_object_set_new(value, "password", json_string(password));
    if (order->scope != NULL)
        (void)json_object_set_new(value, "scope", json_string(order->scope));
    if (order->life_ns > 0)
        (void)json_object_set_new(value, "expires_s",
                                  json_integer((json_int_t)(dfs_real_wall() / DFS_SECONDS) +
                                               (json_int_t)((uint64_t)order->life_ns / DFS_SECONDS)));
    (void)json_object_set_new(line, order->now ? "replace" : order->verb, value);
    text = json_dumps(line, JSON_COMPACT);
    json_decref(line);
    return text;
}

/* "user add ann", "promote". */
static const char *name_of(const struct order *order, char ret_text[DFS_USER_BYTES_MAX + 32])
{
    const bool has_verb = strcmp(order->verb, order->noun) != 0;

    (void)snprintf(ret_text, DFS_USER_BYTES_MAX + 32, "%s%s%s%s%s", order->noun, has_verb ? " " : "",
                   has_verb ? order->verb : "", order->user != NULL ? " " : "", order->user != NULL ? order->user : "");
    return ret_text;
}

static int print_reply(const struct order *order, const char *text)
{
    char what[DFS_USER_BYTES_MAX + 32];
    json_t *reply = json_loads(text, 0, NULL);
    json_t *users = json_object_get(reply, "users");
    const char *name = json_string_value(json_object_get(reply, "status"));
    enum dfs_status status = DFS_INTERNAL;
    size_t i;
    json_t *user;

    if (json_is_true(json_object_get(reply, "ok"))) {
        status = DFS_OK;
        if (strcmp(order->noun, PROMOTE) == 0)
            (void)printf("this auth server is now the primary; if the former primary returns, it will shut down as "
                         "soon as the two servers are in contact\n");
        if (order->json && users != NULL) {
            char *list = json_dumps(users, JSON_INDENT(1));

            (void)printf("%s\n", list != NULL ? list : "[]");
            free(list);
        } else {
            json_array_foreach(users, i, user)(void)
                printf("%-24s %s\n", json_string_value(json_object_get(user, "user")),
                       json_string_value(json_object_get(user, "scope")));
        }
    } else {
        const char *words = json_string_value(json_object_get(reply, "error"));

        if (name == NULL || !dfs_status_find(name, &status))
            status = DFS_IO;
        (void)fprintf(stderr, PROGRAM ": %s: %s: %s\n", name_of(order, what), dfs_status_name(status),
                      words != NULL ? words : dfs_status_words(status));
    }
    json_decref(reply);
    return dfs_status_exit_code(status);
}

/* A stopped server may not have learned that it was replaced. */
static enum dfs_status check_primary(const struct order *order, const char *directory, struct dfs_why *ret_why)
{
    struct control_hosts hosts;

    if (strcmp(order->verb, "list") == 0 || !control_has_peers(directory) ||
        control_has(directory, CONTROL_RESTORED_FILE))
        return DFS_OK;
    control_cached_hosts(directory, &hosts);
    return control_check_primary(directory, &hosts, ret_why) == DFS_OK ? DFS_OK : DFS_DENIED;
}

/* Sends the command to the running server. If none runs, changes its directory. */
static int carry_out(const struct order *order, struct dfs_daemon_config *config, const char *line)
{
    struct dfs_conf_text reply = {0};
    struct dfs_why why;
    char *directory = dfs_path_beside(order->config, ".");
    enum dfs_status status = control_check_member(directory, &why);
    int rc;

    if (status == DFS_OK)
        status = dfs_line_socket_ask(config->control, line, ANSWER_MS, &reply, &why);
    if (status == DFS_UNREACHABLE && strcmp(order->verb, PROMOTE) == 0)
        dfs_why_set(&why, "dfs-auth is not running on this host; start it and retry. A secondary must be running to be "
                          "promoted, because it first checks that the primary is down");
    else if (status == DFS_UNREACHABLE && (status = check_primary(order, directory, &why)) == DFS_OK)
        status = run_offline(config, line, strcmp(order->verb, "add") == 0, &reply, &why);
    dfs_free(directory);
    if (status != DFS_OK) {
        char what[DFS_USER_BYTES_MAX + 32];

        (void)fprintf(stderr, PROGRAM ": %s: %s: %s\n", name_of(order, what), dfs_status_name(status), why.text);
        return dfs_status_exit_code(status);
    }
    rc = print_reply(order, reply.bytes != NULL ? reply.bytes : "");
    dfs_conf_text_close(&reply);
    return rc;
}

static int accounts_main(int argc, char **argv)
{
    struct order order = {.noun = "user", .verb = "", .config = CONFIG_DEFAULT};
    char password[DFS_PASSWORD_BYTES_MAX + 1] = "";
    struct dfs_daemon_config *config;
    struct dfs_conf_error error;
    struct dfs_why why;
    bool wants_password;
    char *line;
    int rc = take_order(&order, argc, argv);

    if (rc >= 0)
        return rc;
    config = dfs_alloc_zero(sizeof *config);
    wants_password = strcmp(order.verb, "add") == 0 || strcmp(order.verb, "passwd") == 0;
    if (dfs_config_read(order.config, DFS_ROLE_AUTH, config, &error) != DFS_OK) {
        (void)fprintf(stderr, "%s\n", error.text);
        rc = dfs_status_exit_code(DFS_BAD_CONFIG);
    } else if (wants_password &&
               dfs_password_read(order.password_file, "new password: ", true, password, &why) != DFS_OK) {
        rc = bad_usage("%s", why.text);
    } else {
        line = order_line(&order, wants_password ? password : NULL);
        if (line == NULL) {
            rc = bad_usage("user names and passwords must be valid UTF-8");
        } else {
            rc = carry_out(&order, config, line);
            dfs_wipe(line, strlen(line));
            free(line);
        }
    }
    dfs_wipe(password, sizeof password);
    dfs_free(config);
    return rc;
}

int main(int argc, char **argv)
{
    static const struct dfs_daemon_role role = {
        .role = DFS_ROLE_AUTH,
        .program = PROGRAM,
        .version = DFS_VERSION DFS_COMMIT,
        .about = "The auth server checks passwords, and issues tokens and certificates.\n"
                 "To manage accounts and signing keys, or to promote a secondary, see dfs-auth user --help.\n",
        .metric_prefix = "dfs_auth_",
        .stop_command = DFS_AUTH_STOP,
        .reload_command = DFS_AUTH_RELOAD,
        .make = make,
        .free = auth_free,
        .step = step,
        .is_ready = is_ready,
        .has_read = has_read,
        .failure = failure,
        .metrics = metrics,
        .is_counter = dfs_auth_metric_is_counter,
        .answered = answered,
        .control_new = control_new,
        .control_free = dfs_control_free,
        .control_line = control_line,
        .control_answer = control_answer,
    };

    for (int i = 1; i < argc; i++)
        if (strcmp(argv[i], "user") == 0 || strcmp(argv[i], "key") == 0 || strcmp(argv[i], PROMOTE) == 0) {
            dfs_output_begin();
            dfs_program_hide_memory();
            return dfs_output_end(PROGRAM, accounts_main(argc, argv));
        }
    return dfs_daemon_main(&role, argc, argv);
}
