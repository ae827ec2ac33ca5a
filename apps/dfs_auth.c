/* dfs-auth: the authorization server, and the commands that manage its accounts and keys. */
#include "apps/common/auth/auth_control.h"
#include "apps/common/auth/authority.h"
#include "apps/common/auth/roster.h"
#include "apps/common/control/primary.h"
#include "apps/common/daemon/daemon.h"
#include "apps/common/os/file.h"
#include "apps/common/daemon/line_socket.h"
#include "apps/options/options.h"
#include "apps/common/os/output.h"
#include "apps/common/os/owner.h"
#include "apps/common/os/program.h"
#include "apps/common/os/password.h"
#include "apps/common/os/waiting.h"
#include "apps/common/release.h"
#include "core/auth/access.h"
#include "core/base/mem.h"
#include "core/conf/units.h"
#include "core/conf/words.h"
#include "core/setup/setup.h"
#include "net_real/real.h"
#include "apps/common/setup/local_directory.h"

#include <commit.h>
#include <jansson.h>
#include <openssl/rand.h>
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
    *config = (struct dfs_auth_config){.cluster = from->cluster, .presence_ns = 7 * DFS_SECONDS};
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
    if (status == DFS_OK && !offline.done && dfs_real_mono() >= until) {
        dfs_why_set(ret_why, "the change was not written to %.300s within 30 s; check that disk, and retry",
                    config->data_dir);
        status = DFS_TIMEOUT;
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
    OPTION_ROOT,
    OPTION_GATEWAY,
    OPTION_ID,
    OPTION_SECRET_FILE,
    OPTION_HELP,
    OPTION_COUNT
};

static const struct dfs_option option_list[] = {
    [OPTION_CONFIG] = {"config", 'c', "FILE", "the server's configuration file; default: " CONFIG_DEFAULT},
    [OPTION_SCOPE] = {"scope", 0, "SCOPE", "add, set: the user's permissions, such as \"rw:/home/ann r:/shared\""},
    [OPTION_PASSWORD_FILE] = {"password-file", 0, "FILE", "add, passwd: read the password from the first line of FILE"},
    [OPTION_EXPIRES] = {"expires", 0, "TIME", "add: the account expires after this time, such as 24h; default: never"},
    [OPTION_JSON] = {"json", 0, NULL, "list, access add: print JSON"},
    [OPTION_NOW] = {"now", 0, NULL, "rotate: revoke the old keys immediately, so that all users must log in again"},
    [OPTION_ROOT] = {"root", 0, "PATH", "gateway add: the directory that contains the buckets, such as /s3"},
    [OPTION_GATEWAY] = {"gateway", 0, "NAME", "access add: the gateway that accepts the key; default: the only one"},
    [OPTION_ID] = {"id", 0, "ID", "access add: import the key with this ID instead of generating one"},
    [OPTION_SECRET_FILE] = {"secret-file", 0, "FILE", "access add --id: read the secret from the first line of FILE"},
    [OPTION_HELP] = {"help", 'h', NULL, "show this help"},
};

#define PROMOTE "promote"

struct order {
    const char *noun; /* "user", "key", "gateway", "access"; "promote", which has no verb */
    const char *verb;
    const char *user;
    const char *config;
    const char *scope;
    const char *password_file;
    int64_t life_ns; /* --expires; 0: for ever */
    bool json;
    bool now;
    const char *root;
    const char *gateway;
    const char *id; /* of an access key */
    const char *secret_file;
    const char *generated; /* the secret that access add has generated */
};

static bool is_order(const struct order *order, const char *noun, const char *verb)
{
    return strcmp(order->noun, noun) == 0 && strcmp(order->verb, verb) == 0;
}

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
                 "       dfs-auth user set NAME --scope SCOPE    keeps the password, logins and access keys\n"
                 "       dfs-auth user remove NAME\n"
                 "       dfs-auth user logout NAME      revoke all logins; tokens stay valid until they expire\n"
                 "       dfs-auth user list [--json]\n"
                 "       dfs-auth gateway add NAME --root PATH [--scope SCOPE] [--password-file FILE]\n"
                 "       dfs-auth gateway list [--json]\n"
                 "       dfs-auth access add USER [--gateway NAME] [--id ID [--secret-file FILE]] [--json]\n"
                 "       dfs-auth access remove ID\n"
                 "       dfs-auth access list [--json]\n"
                 "       dfs-auth key rotate [--now]\n"
                 "       dfs-auth promote               make this secondary the primary, if the primary is "
                 "permanently lost\n"
                 "Manage the auth server's accounts and signing keys. Run this as root on any control host. "
                 "With only\none, its auth server may be stopped.\n\n");
    dfs_options_help(option_list, OPTION_COUNT);
    (void)printf("\n"
                 "A scope is a list of MODE:PREFIX, where MODE combines r (read), w (write) and a (administer); "
                 "default: \"rw:/\".\n"
                 "An S3 gateway is an account with the scope rw:/.s3 plus --scope; the user commands apply "
                 "to it.\n");
}

static bool is_control_host(const char *config_file)
{
    char *directory = dfs_path_beside(config_file, ".");
    const bool has_peers = control_has_peers(directory);

    dfs_free(directory);
    return has_peers;
}

struct noun {
    const char *name;
    const char *verbs[6];
    size_t verbs_count;
    const char *expected;
};

static const struct noun *find_noun(const char *name)
{
    static const struct noun nouns[] = {
        {"user", {"add", "remove", "passwd", "set", "logout", "list"}, 6, "add, remove, passwd, set, logout or list"},
        {"key", {"rotate"}, 1, "rotate"},
        {"gateway", {"add", "list"}, 2, "add or list"},
        {"access", {"add", "remove", "list"}, 3, "add, remove or list"},
    };

    for (size_t i = 0; i < sizeof nouns / sizeof nouns[0]; i++)
        if (strcmp(nouns[i].name, name) == 0)
            return &nouns[i];
    return NULL;
}

/* These return -1 to continue, otherwise the exit code. */

static int check_verb(const struct order *order, const struct noun *noun)
{
    for (size_t i = 0; i < noun->verbs_count; i++)
        if (strcmp(order->verb, noun->verbs[i]) == 0)
            return -1;
    if (is_order(order, "gateway", "remove") || is_order(order, "gateway", "passwd") ||
        is_order(order, "gateway", "set"))
        return bad_usage("a gateway is an account; run: dfs-auth user %s NAME", order->verb);
    if (strcmp(noun->name, "user") == 0)
        return bad_usage("user: unknown command \"%s\"%s", dfs_quote_text(order->verb).text,
                         dfs_words_suggest(order->verb, noun->verbs, noun->verbs_count).text);
    return bad_usage("%s: unknown command \"%s\"; expected %s", noun->name, dfs_quote_text(order->verb).text,
                     noun->expected);
}

static int check_options(const struct order *order)
{
    const bool adds_user = is_order(order, "user", "add");
    const bool adds_gateway = is_order(order, "gateway", "add");
    const bool adds_key = is_order(order, "access", "add");
    const bool sets = is_order(order, "user", "set");
    const struct {
        bool is_broken;
        const char *text;
    } rules[] = {
        {order->scope != NULL && !adds_user && !sets && !adds_gateway,
         "--scope applies only to user add, user set and gateway add"},
        {order->scope == NULL && sets, "missing option --scope SCOPE, which replaces the whole scope"},
        {order->password_file != NULL && sets, "to change the password, run: dfs-auth user passwd NAME"},
        {order->life_ns != 0 && !adds_user, "--expires applies only to user add"},
        {order->now && strcmp(order->noun, "key") != 0, "--now applies only to key rotate"},
        {order->root != NULL && !adds_gateway, "--root applies only to gateway add"},
        {order->root == NULL && adds_gateway, "missing option --root PATH, such as --root /s3"},
        {order->gateway != NULL && !adds_key, "--gateway applies only to access add"},
        {order->id != NULL && !adds_key, "--id applies only to access add"},
        {order->secret_file != NULL && order->id == NULL, "--secret-file applies only to access add --id ID"},
        {order->password_file != NULL && adds_key, "to import a key, use --id ID and --secret-file FILE"},
    };

    for (size_t i = 0; i < sizeof rules / sizeof rules[0]; i++)
        if (rules[i].is_broken)
            return bad_usage("%s %s: %s", order->noun, order->verb, rules[i].text);
    return -1;
}

static int check_order(struct order *order, const struct dfs_options *options)
{
    const struct noun *noun = find_noun(order->noun);
    char **arguments = options->arguments;
    int rc;

    if (strcmp(order->noun, PROMOTE) == 0) {
        order->verb = PROMOTE;
        if (options->arguments_count > 1 || order->scope != NULL || order->life_ns != 0 || order->now ||
            order->root != NULL || order->gateway != NULL || order->id != NULL || order->secret_file != NULL)
            return bad_usage(PROMOTE ": accepts only --config");
        if (is_control_host(order->config))
            return bad_usage(
                PROMOTE
                ": this is a control host; to replace the primary, remove its host with: dfs control remove NAME");
        return -1;
    }
    if (noun == NULL)
        return bad_usage("unknown command \"%s\"; expected user, gateway, access, key or " PROMOTE,
                         dfs_quote_text(order->noun).text);
    if (options->arguments_count < 2)
        return bad_usage("%s: missing subcommand (%s)", order->noun, noun->expected);
    order->verb = arguments[1];
    if ((rc = check_verb(order, noun)) >= 0)
        return rc;
    const bool names_key = is_order(order, "access", "remove");
    const int wanted = strcmp(order->noun, "key") != 0 && strcmp(order->verb, "list") != 0 ? 3 : 2;

    if (options->arguments_count < wanted)
        return bad_usage("%s %s: missing argument %s", order->noun, order->verb, names_key ? "ID" : "NAME");
    if (options->arguments_count > wanted && is_order(order, "access", "add")) /* it may be a secret */
        return bad_usage("access add: too many arguments; to import a key, use --id ID and --secret-file FILE");
    if (options->arguments_count > wanted)
        return bad_usage("%s %s: unexpected argument \"%s\"", order->noun, order->verb,
                         dfs_quote_text(arguments[wanted]).text);
    rc = check_options(order);
    if (names_key)
        order->id = arguments[2];
    else if (wanted == 3)
        order->user = arguments[2];
    return rc;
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
        case OPTION_ROOT:
            order->root = options.value;
            break;
        case OPTION_GATEWAY:
            order->gateway = options.value;
            break;
        case OPTION_ID:
            order->id = options.value;
            break;
        case OPTION_SECRET_FILE:
            order->secret_file = options.value;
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

/* The command's name in auth_control.h. */
static const char *control_verb(const struct order *order, char ret_text[32])
{
    if (strcmp(order->noun, "access") != 0 && !is_order(order, "gateway", "add"))
        return order->now ? "replace" : order->verb;
    (void)snprintf(ret_text, 32, "%s_%s", order->noun, order->verb);
    return ret_text;
}

/* `secret`: a password, the secret of an access key, or NULL. Returns NULL if a text is not UTF-8. */
static char *order_line(const struct order *order, const char *secret)
{
    json_t *value = json_object();
    json_t *line = json_object();
    const char *const members[][2] = {
        {"user", order->user},       {order->id != NULL ? "secret" : "password", secret},
        {"scope", order->scope},     {"root", order->root},
        {"gateway", order->gateway}, {"key", order->id},
    };
    bool is_valid = true;
    char verb[32];
    char *text;

    for (size_t i = 0; i < sizeof members / sizeof members[0]; i++)
        if (members[i][1] != NULL && json_object_set_new(value, members[i][0], json_string(members[i][1])) != 0)
            is_valid = false;
    if (order->life_ns > 0)
        (void)json_object_set_new(value, "expires_s",
                                  json_integer((json_int_t)(dfs_real_wall() / DFS_SECONDS) +
                                               (json_int_t)((uint64_t)order->life_ns / DFS_SECONDS)));
    (void)json_object_set_new(line, control_verb(order, verb), value);
    text = is_valid ? json_dumps(line, JSON_COMPACT) : NULL;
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

static const char *member_text(const json_t *object, const char *name)
{
    const char *text = json_string_value(json_object_get(object, name));

    return text != NULL ? text : "";
}

static void print_list(const struct order *order, json_t *reply)
{
    const bool of_keys = strcmp(order->noun, "access") == 0;
    const bool of_gateways = strcmp(order->noun, "gateway") == 0;
    json_t *list = json_object_get(reply, of_keys ? "keys" : "users");

    for (size_t i = json_array_size(list); of_gateways && i > 0; i--)
        if (json_object_get(json_array_get(list, i - 1), "root") == NULL)
            (void)json_array_remove(list, i - 1);
    if (order->json) {
        char *text = json_dumps(list, JSON_INDENT(1));

        (void)printf("%s\n", text != NULL ? text : "[]");
        free(text);
        return;
    }
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *entry = json_array_get(list, i);
        const char *user = member_text(entry, "user");

        if (of_keys)
            (void)printf("%-24s %-24s %s\n", member_text(entry, "key"), user, member_text(entry, "gateway"));
        else
            (void)printf("%-24s %s\n", user, member_text(entry, of_gateways ? "root" : "scope"));
    }
}

/* A generated key has no characters that need quoting. */
static void print_generated(const struct order *order)
{
    if (order->json)
        (void)printf("{\n \"key\": \"%s\",\n \"secret\": \"%s\"\n}\n", order->id, order->generated);
    else
        (void)printf("AWS_ACCESS_KEY_ID=%s\nAWS_SECRET_ACCESS_KEY=%s\n", order->id, order->generated);
}

static int print_reply(const struct order *order, const char *text)
{
    char what[DFS_USER_BYTES_MAX + 32];
    json_t *reply = json_loads(text, 0, NULL);
    const char *name = json_string_value(json_object_get(reply, "status"));
    enum dfs_status status = DFS_INTERNAL;

    if (json_is_true(json_object_get(reply, "ok"))) {
        status = DFS_OK;
        if (strcmp(order->noun, PROMOTE) == 0)
            (void)printf("this auth server is now the primary; if the former primary returns, it will shut down as "
                         "soon as the two servers are in contact\n");
        if (is_order(order, "user", "set") && !order->json)
            (void)printf("the new scope applies to access keys within a minute, and to other clients when they renew "
                         "their token or log in\n");
        if (is_order(order, "user", "remove") && !order->json)
            (void)printf(
                "the account's tokens stay valid until they expire (token_lifetime); to revoke the tokens of "
                "all accounts, run dfs-auth key rotate --now\n"
                "S3 bucket settings that the account stored stop working; store them again with another one\n");
        if (order->generated != NULL)
            print_generated(order);
        else if (strcmp(order->verb, "list") == 0)
            print_list(order, reply);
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
    struct dfs_waiting *waiting = dfs_waiting_start(PROGRAM ": waiting for the auth server at %s", config->control);
    const bool forwards =
        status == DFS_OK && strcmp(order->verb, "list") != 0 && control_primary_is_elsewhere(directory);

    if (forwards)
        status = control_change_accounts(directory, line, &reply, &why);
    else if (status == DFS_OK)
        status = dfs_line_socket_ask(config->control, line, ANSWER_MS, &reply, &why);
    dfs_waiting_stop(waiting);
    if (status == DFS_UNREACHABLE && strcmp(order->verb, PROMOTE) == 0)
        dfs_why_set(&why, "dfs-auth is not running on this host; start it and retry. A secondary must be running to be "
                          "promoted, because it first checks that the primary is down");
    else if (status == DFS_UNREACHABLE && !forwards && (status = check_primary(order, directory, &why)) == DFS_OK)
        status = run_offline(config, line, is_order(order, "user", "add") || is_order(order, "gateway", "add"), &reply,
                             &why);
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

/* Reads the password or secret that the command needs, or generates an access key in *ret_key. */
static enum dfs_status get_secret(struct order *order, char ret_secret[DFS_PASSWORD_BYTES_MAX + 1],
                                  struct dfs_access_key *ret_key, struct dfs_why *ret_why)
{
    uint8_t random[DFS_ACCESS_RANDOM_BYTES];

    if (!is_order(order, "access", "add"))
        return dfs_password_read_new(order->password_file, "new password: ", true, ret_secret, ret_why);
    if (order->id != NULL)
        return dfs_password_read_new(order->secret_file, "secret access key: ", false, ret_secret, ret_why);
    if (RAND_priv_bytes(random, sizeof random) != 1) {
        dfs_why_set(ret_why, "cannot generate a key: no random numbers are available");
        return DFS_INTERNAL;
    }
    dfs_access_key_make(random, ret_key);
    dfs_wipe(random, sizeof random);
    memcpy(ret_secret, ret_key->secret, sizeof ret_key->secret);
    order->id = ret_key->id;
    order->generated = ret_key->secret;
    return DFS_OK;
}

static void advise_config(void)
{
    char *local = dfs_local_cluster_file(getenv("DFS_PROFILE"), "auth.json");

    if (local != NULL)
        (void)fprintf(stderr, PROGRAM ": for your local cluster, add: --config %s\n", local);
    else
        (void)fprintf(stderr,
                      PROGRAM ": run this as root on a control host, or name the server's file with --config\n");
    dfs_free(local);
}

static int accounts_main(int argc, char **argv)
{
    struct order order = {.noun = "user", .verb = "", .config = CONFIG_DEFAULT};
    char password[DFS_PASSWORD_BYTES_MAX + 1] = "";
    struct dfs_access_key key;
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
        if (strcmp(order.config, CONFIG_DEFAULT) == 0 && !dfs_file_exists(CONFIG_DEFAULT))
            advise_config();
        rc = dfs_status_exit_code(DFS_BAD_CONFIG);
    } else if (wants_password && get_secret(&order, password, &key, &why) != DFS_OK) {
        rc = bad_usage("%s", why.text);
    } else {
        line = order_line(&order, wants_password ? password : NULL);
        if (line == NULL) {
            rc = bad_usage("names, scopes, paths and passwords must be valid UTF-8");
        } else {
            rc = carry_out(&order, config, line);
            dfs_wipe(line, strlen(line));
            free(line);
        }
    }
    dfs_wipe(password, sizeof password);
    dfs_wipe(&key, sizeof key);
    dfs_free(config);
    return rc;
}

int main(int argc, char **argv)
{
    static const struct dfs_daemon_role role = {
        .role = DFS_ROLE_AUTH,
        .program = PROGRAM,
        .version = DFS_VERSION DFS_COMMIT,
        .about =
            "The auth server checks passwords, and issues tokens and certificates.\n"
            "To manage accounts, S3 access keys and signing keys, or to promote a secondary, see dfs-auth user --help.\n",
        .metric_prefix = "dfs_auth_",
        .stop_command = DFS_AUTH_STOP,
        .reload_command = DFS_AUTH_RELOAD,
        .obstacle_command = DFS_AUTH_SET_OBSTACLE,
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
        if (find_noun(argv[i]) != NULL || strcmp(argv[i], PROMOTE) == 0) {
            dfs_output_begin();
            dfs_program_hide_memory();
            return dfs_output_end(PROGRAM, accounts_main(argc, argv));
        }
    return dfs_daemon_main(&role, argc, argv);
}
