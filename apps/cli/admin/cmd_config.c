/* dfs config: the settings that are stored in the cluster. */
#include "apps/cli/admin/recommend.h"
#include "apps/cli/admin/servers.h"
#include "apps/cli/admin/setting_value.h"
#include "apps/common/backup/recipient.h"
#include "core/conf/words.h"
#include "core/meta/meta.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#define VERBS "list|get|set|unset"
enum verb { VERB_LIST, VERB_GET, VERB_SET, VERB_UNSET };

static const char *const names[] = {"data_transport",
#define X(name, ...) #name,
                                    DFS_META_SETTINGS(X)
#undef X
                                        DFS_BACKUP_RECIPIENT};

/* It is only stored in the cluster, so the table of the configuration files' settings lacks it. */
static const struct dfs_conf_key recipient_row = {
    .name = DFS_BACKUP_RECIPIENT, .help = "Public keys to which every control host encrypts a nightly backup."};

#define NO_RECIPIENT "none"
#define VALUE_COLUMNS 10

struct command {
    enum verb verb;
    const struct dfs_conf_key *row; /* NULL: all */
    int64_t value;
    char keys[DFS_RECIPIENT_BYTES_MAX + 1]; /* the value of recipient_row */
    json_t *settings;
};

/* Arguments. These return -1, or the exit code. -------------------------------------------------------------------- */

static enum dfs_status refuse_name(const struct cli *cli, const char *name)
{
    static const char *const files[] = {"auth.json", "meta.json", "the data servers' files", "client profiles"};
    const unsigned roles = strcmp(name, "require_sealed") == 0 ? DFS_FOR_CLIENT : dfs_config_key_roles(name);
    struct dfs_conf_text where = {0};

    if (roles == 0)
        return cli_bad_usage(
            cli, "unknown setting \"%s\"%s", dfs_quote_text(name).text,
            dfs_words_suggest_see(name, names, sizeof names / sizeof names[0], "dfs config list").text);
    for (unsigned bit = 0; bit < sizeof files / sizeof files[0]; bit++)
        if ((roles >> bit & 1) != 0)
            dfs_conf_text_add(&where, "%s%s", where.count == 0 ? "" : roles >> bit == 1 ? " and " : ", ", files[bit]);
    const enum dfs_status rc =
        cli_bad_usage(cli, "%s is not stored in the cluster; it is set only in %s", name, where.bytes);

    dfs_conf_text_close(&where);
    return rc;
}

static enum dfs_status take_name(const struct cli *cli, const char *typed, size_t count, struct command *command)
{
    char name[DFS_QUOTED_BYTES] = "";

    for (size_t i = 0; i < count && i < sizeof name - 1; i++)
        name[i] = (char)(typed[i] == '-' ? '_' : tolower((unsigned char)typed[i]));
    for (size_t i = 0; i < DFS_META_SETTING_COUNT; i++)
        if (strcmp(name, names[i]) == 0)
            command->row = dfs_keytable_find(&dfs_settings_table, name);
    if (strcmp(name, recipient_row.name) == 0)
        command->row = &recipient_row;
    return command->row != NULL ? DFS_OK : refuse_name(cli, name);
}

static enum dfs_status parse_value(struct command *command, const char *typed, struct dfs_why *ret_why)
{
    if (command->row != &recipient_row)
        return cli_setting_parse(command->row, typed, &command->value, ret_why);
    if (strcmp(typed, NO_RECIPIENT) != 0)
        return dfs_recipient_parse(typed, command->keys, ret_why);
    command->verb = VERB_UNSET; /* so that every value of dfs config list can be set again */
    return DFS_OK;
}

/* NAME VALUE or NAME=VALUE. The value may be several words. */
static enum dfs_status take_assignment(const struct cli *cli, struct command *command)
{
    struct dfs_conf_text text = {0};
    struct dfs_why why;

    if (cli->operands_count < 2)
        return cli_bad_usage(cli, "missing arguments NAME and VALUE");
    dfs_conf_text_add(&text, "%s ", cli->operands[1]);
    for (int i = 2; i < cli->operands_count; i++)
        dfs_conf_text_add(&text, "%s ", cli->operands[i]);
    const size_t count = strcspn(text.bytes, " =");
    const char *value = text.bytes + count + strspn(text.bytes + count, " =");
    text.bytes[text.count - 1] = '\0'; /* the last blank */
    enum dfs_status rc = take_name(cli, text.bytes, count, command);

    if (command->row != NULL && value[0] == '\0')
        rc = cli_bad_usage(cli, "missing argument VALUE; to remove the setting, run: dfs config unset %s",
                           command->row->name);
    else if (command->row != NULL && parse_value(command, value, &why) != DFS_OK)
        rc = cli_bad_usage(cli, "%s: %s", command->row->name, why.text);
    dfs_conf_text_close(&text);
    return rc;
}

static enum dfs_status take_arguments(const struct cli *cli, struct command *command)
{
    const int verb = dfs_words_find(VERBS, cli->subcommand);

    command->verb = (enum verb)verb;
    if (verb == VERB_LIST)
        return cli_check_arguments(cli, 0, 1, "list");
    if (verb == VERB_SET)
        return take_assignment(cli, command);
    const enum dfs_status rc = cli_check_arguments(cli, 2, 2, "argument NAME");

    return rc != DFS_OK ? rc : take_name(cli, cli->operands[1], strlen(cli->operands[1]), command);
}

/* Requests --------------------------------------------------------------------------------------------------------- */

static json_t *setting_json(const struct dfs_conf_key *row, const struct dfs_m_settings_done *done, uint32_t index)
{
    const struct dfs_w_setting *setting = &done->settings[index];
    const bool is_in_file = cli_setting_is_in_file(done, index);
    struct dfs_settings defaults;

    dfs_settings_init(&defaults);
    const uint64_t usual = is_in_file ? (uint64_t)dfs_key_get(row, &defaults) : setting->file_value;

    return json_pack("{s:s, s:o, s:s, s:o, s:o, s:b, s:s}", "name", row->name, "value",
                     cli_setting_json(row, setting->value), "source", cli_setting_source(done, index), "default",
                     cli_setting_json(row, usual), "file",
                     is_in_file ? cli_setting_json(row, setting->file_value) : json_null(), "conflict",
                     is_in_file && setting->file_value != setting->value, "description", row->help);
}

static json_t *recipient_json(struct dfs_text keys)
{
    json_t *value = keys.count > 0 ? json_stringn(keys.at, keys.count) : json_string(NO_RECIPIENT);

    return json_pack("{s:s, s:o?, s:s, s:s, s:n, s:b, s:s}", "name", recipient_row.name, "value", value, "source",
                     keys.count > 0 ? "cluster" : "default", "default", NO_RECIPIENT, "file", "conflict", false,
                     "description", recipient_row.help);
}

static void take_settings(void *ctx, const struct dfs_client_result *result)
{
    const struct dfs_m_settings_done *done = result->message;
    const struct command *command = ctx;

    if (result->status != DFS_OK || result->number != DFS_MSG_SETTINGS_DONE)
        return;
    for (uint32_t i = 0; i < done->settings_count; i++) {
        const struct dfs_w_setting *setting = &done->settings[i];
        const struct dfs_conf_key *row =
            dfs_keytable_find(&dfs_settings_table, dfs_quote(setting->name.at, setting->name.count).text);

        if (row != NULL && dfs_key_is_number(row) && (command->row == NULL || command->row == row))
            (void)json_array_append_new(command->settings, setting_json(row, done, i));
    }
    if (command->row == NULL || command->row == &recipient_row)
        (void)json_array_append_new(command->settings, recipient_json(done->backup_recipient));
}

static enum dfs_status request(const struct cli *cli, struct command *command)
{
    struct cli_session session;
    enum dfs_status rc = cli_session_open(&session, cli, true, "CONFIG");

    if (rc != DFS_OK)
        return rc;
    if (command->row != NULL && command->verb != VERB_GET) {
        const struct dfs_m_set_setting change = {.name = dfs_text_of(command->row->name),
                                                 .is_set = command->verb == VERB_SET,
                                                 .value = (uint64_t)command->value,
                                                 .text = dfs_text_of(command->keys)};

        rc = cli_session_do(&session, "CONFIG", DFS_CLIENT_SET_SETTING, &change, NULL, NULL);
    }
    if (rc == DFS_OK)
        rc = cli_session_do(&session, "CONFIG", DFS_CLIENT_SETTINGS, NULL, take_settings, command);
    if (rc == DFS_OK && json_array_size(command->settings) == 0)
        rc = cli_fail("CONFIG", DFS_NOT_FOUND, "the metadata server does not have this setting; upgrade it");
    cli_session_close(&session);
    return rc;
}

/* Output ----------------------------------------------------------------------------------------------------------- */

static void print_source(json_t *setting)
{
    (void)printf("%s", cli_text_of(setting, "source"));
    if (json_is_true(json_object_get(setting, "conflict")))
        (void)printf(", overriding %s in the leader's file", cli_text_of(setting, "file"));
}

static void print_list(json_t *settings)
{
    (void)printf("%-20s  %-10s  %s\n", "NAME", "VALUE", "SOURCE");
    for (size_t i = 0; i < json_array_size(settings); i++) {
        json_t *setting = json_array_get(settings, i);
        const char *name = cli_text_of(setting, "name");
        const char *value = cli_text_of(setting, "value");

        if (strcmp(name, recipient_row.name) == 0 && strlen(value) > VALUE_COLUMNS)
            (void)printf("%-20s  %.*s...  ", name, VALUE_COLUMNS - 3, value);
        else
            (void)printf("%-20s  %-*s  ", name, VALUE_COLUMNS, dfs_quote_text(value).text);
        print_source(setting);
        (void)printf("\n");
    }
}

static void print_change(json_t *setting)
{
    const char *name = cli_text_of(setting, "name");
    const char *value = cli_text_of(setting, "value");

    (void)printf("%s is now %s (source: ", name, value);
    print_source(setting);
    (void)printf(")\n");
    if (strcmp(name, "replication") == 0)
        (void)printf("Existing files keep their replicas. Change those with dfs replication raise, or dfs replication "
                     "set N PATH.\n");
    if (strcmp(name, recipient_row.name) == 0)
        (void)printf(
            "%s\n",
            strcmp(value, NO_RECIPIENT) == 0
                ? "The control hosts take no more nightly backups. Their archives remain."
                : "On each control host, dfs-control writes an archive now and every night; see dfs status.\n"
                  "Keep the private key on another machine. A backup holds no file contents; dfs mirror copies those.");
    if (strcmp(name, "mount_mode") == 0)
        (void)printf("Running mounts keep their mode until they are remounted.\n");
    if (strcmp(name, "metrics_access") == 0 && strcmp(value, "network") == 0)
        (void)printf("Anyone who reaches the servers' HTTP ports can now read their metrics, names and addresses.\n"
                     "Prometheus finds them at /targets on a metadata server's HTTP port, by default 7411.\n");
    if (strcmp(name, "data_transport") != 0)
        return;
    if (strcmp(value, "sealed") == 0)
        (void)printf(
            "New files are encrypted, and cannot be read without data.secrets. Make sure that it is backed up.\n");
    else
        (void)printf("New files are stored%s unencrypted. Clients with \"require_sealed\": true cannot write.\n",
                     strcmp(value, "plain") == 0 ? " and sent" : "");
}

/* Says what a value gives up. */
static void warn(const struct command *command)
{
    static const struct {
        const char *name;
        int64_t value;
        const char *words;
    } risks[] = {
        {"replication", 1,
         "new files have no redundancy: the failure of one disk loses them, and they cannot be read while their data "
         "server is down"},
        {"trash_keep", 0,
         "deleted and replaced files can no longer be restored, and those in the trash now are being deleted "
         "permanently; unless backup_recipient is set, a backup loses every file that is deleted or replaced after it"},
        {"durability", DFS_SETTING_DURABILITY_ASYNC,
         "writes are acknowledged before they reach the disks, so a power failure can lose recently stored files"},
    };

    for (size_t i = 0; i < sizeof risks / sizeof risks[0]; i++)
        if (strcmp(command->row->name, risks[i].name) == 0 && command->value == risks[i].value)
            (void)fprintf(stderr, "dfs: config: warning: %s\n", risks[i].words);
}

static void print(const struct command *command, bool is_json)
{
    json_t *shown = command->verb == VERB_LIST ? command->settings : json_array_get(command->settings, 0);

    if (is_json)
        cli_print_json(json_incref(shown));
    else if (command->verb == VERB_LIST)
        print_list(shown);
    else if (command->verb == VERB_GET)
        (void)printf("%s\n", cli_text_of(shown, "value"));
    else
        print_change(shown);
}

enum dfs_status cli_config(int argc, char **argv)
{
    enum { APPLY, YES };
    static const struct dfs_option list[] = {
        [APPLY] = {"apply", 0, NULL,
                   "store the safe defaults in the cluster, except where an operator has chosen a value"},
        [YES] = {"yes", 0, NULL, "no effect: --apply needs no confirmation"},
        CLI_OPTIONS,
    };
    bool given[] = {[APPLY] = false, [YES] = false};
    struct command command = {.row = NULL};
    struct cli cli;
    int at;

    cli_options_init(&cli, "config", list, sizeof list / sizeof list[0]);
    while ((at = cli_options_next(&cli, argc, argv)) >= 0)
        given[at] = true;
    if (at == DFS_OPTIONS_BAD)
        return DFS_BAD_USAGE;
    if (cli_is(&cli, "recommend"))
        return cli_config_recommend(&cli, given[APPLY], given[YES]);
    enum dfs_status rc = take_arguments(&cli, &command);

    if (rc != DFS_OK)
        return rc;
    command.settings = json_array();
    rc = request(&cli, &command);
    if (rc == DFS_OK)
        print(&command, cli.json);
    if (rc == DFS_OK && command.verb == VERB_SET && command.row != NULL)
        warn(&command);
    json_decref(command.settings);
    return rc;
}
