/* dfs config: the settings that are stored in the cluster. */
#include "apps/cli/admin/setting_value.h"
#include "apps/cli/calls.h"
#include "apps/common/backup/recipient.h"
#include "apps/common/status/chat.h"
#include "core/conf/words.h"
#include "core/meta/meta.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

static const char *const names[] = {"data_transport",
#define X(name, ...) #name,
                                    DFS_META_SETTINGS(X)
#undef X
                                        DFS_BACKUP_RECIPIENT,
                                    DFS_WEBHOOK};

/* These texts are only stored in the cluster, so the table of the configuration files' settings lacks them. */
static const struct dfs_conf_key recipient_row = {
    .name = DFS_BACKUP_RECIPIENT, .help = "Public keys to which every control host encrypts a nightly backup."};
static const struct dfs_conf_key webhook_row = {.name = DFS_WEBHOOK,
                                                .help = "The URL to which each new or ended problem is sent."};

#define NO_TEXT "none"
#define VALUE_COLUMNS 10

struct change {
    const struct dfs_conf_key *row;
    bool is_set;
    int64_t value;
    char text[DFS_RECIPIENT_BYTES_MAX + 1]; /* the value of those two */
};

/* A setting as the leader reports it. */
struct setting {
    const struct dfs_conf_key *row;
    char value[DFS_RECIPIENT_BYTES_MAX + 1];
    const char *source;
    struct dfs_quoted usual;
    struct dfs_quoted file;
    bool is_in_file;
    bool overrides_file;
};
static_assert(DFS_RECIPIENT_BYTES_MAX >= DFS_QUOTED_BYTES && DFS_RECIPIENT_BYTES_MAX >= DFS_WEBHOOK_BYTES_MAX);

static bool is_text(const struct dfs_conf_key *row)
{
    return row == &recipient_row || row == &webhook_row;
}

/* Operands --------------------------------------------------------------------------------------------------------- */

static enum dfs_status refuse_name(const struct cli *cli, const char *name)
{
    static const char *const files[] = {"auth.json", "meta.json", "the data servers' files", "client profiles"};
    const unsigned roles = strcmp(name, "require_sealed") == 0 ? DFS_FOR_CLIENT : dfs_config_key_roles(name);
    struct dfs_conf_text where = {0};

    if (roles == 0)
        return cli_bad_usage(
            cli, "unknown setting \"%s\"%s", dfs_quote_text(name).text,
            dfs_words_suggest_see(name, names, sizeof names / sizeof names[0], "dfs config list").text);
    for (unsigned bit = 0; bit < sizeof files / sizeof files[0]; bit++) {
        if ((roles >> bit & 1) == 0)
            continue;
        if (where.count > 0)
            dfs_conf_text_add(&where, "%s", roles >> bit == 1 ? " and " : ", ");
        dfs_conf_text_add(&where, "%s", files[bit]);
    }
    const enum dfs_status status =
        cli_bad_usage(cli, "%s is not stored in the cluster; it is set only in %s", name, where.bytes);

    dfs_conf_text_close(&where);
    return status;
}

/* Returns nullptr after it has refused the name as bad usage. */
static const struct dfs_conf_key *find_row(const struct cli *cli, const char *typed, size_t count)
{
    char name[DFS_QUOTED_BYTES] = "";

    for (size_t i = 0; i < count && i < sizeof name - 1; i++)
        name[i] = (char)(typed[i] == '-' ? '_' : tolower((unsigned char)typed[i]));
    if (strcmp(name, recipient_row.name) == 0)
        return &recipient_row;
    if (strcmp(name, webhook_row.name) == 0)
        return &webhook_row;
    for (size_t i = 0; i < DFS_META_SETTING_COUNT; i++)
        if (strcmp(name, names[i]) == 0)
            return dfs_keytable_find(&dfs_settings_table, name);
    (void)refuse_name(cli, name);
    return nullptr;
}

/* The URL is a secret, so "-" reads it from standard input. */
static enum dfs_status parse_webhook(struct change *change, const char *typed, struct dfs_why *ret_why)
{
    if (strcmp(typed, "-") != 0)
        (void)snprintf(change->text, sizeof change->text, "%s", typed);
    else if (fgets(change->text, sizeof change->text, stdin) != nullptr)
        change->text[strcspn(change->text, "\r\n")] = '\0';
    return dfs_chat_check_url(change->text, ret_why);
}

static enum dfs_status parse_value(struct change *change, const char *typed, struct dfs_why *ret_why)
{
    if (!is_text(change->row))
        return cli_setting_parse(change->row, typed, &change->value, ret_why);
    if (strcmp(typed, NO_TEXT) == 0) { /* so that every value of dfs config list can be set again */
        change->is_set = false;
        return DFS_OK;
    }
    if (change->row == &webhook_row)
        return parse_webhook(change, typed, ret_why);
    return dfs_recipient_parse(typed, change->text, ret_why);
}

/* Reading ---------------------------------------------------------------------------------------------------------- */

static struct setting setting_of(const struct dfs_conf_key *row, const struct dfs_m_settings_done *done, uint32_t index)
{
    const struct dfs_w_setting *reported = &done->settings[index];
    struct setting setting = {.row = row,
                              .is_in_file = cli_setting_is_in_file(done, index),
                              .source = cli_setting_source(done, index),
                              .usual = cli_setting_text(row, reported->file_value)};
    struct dfs_settings defaults;

    (void)snprintf(setting.value, sizeof setting.value, "%s", cli_setting_text(row, reported->value).text);
    if (setting.is_in_file) {
        dfs_settings_init(&defaults);
        setting.usual = cli_setting_text(row, (uint64_t)dfs_key_get(row, &defaults));
        setting.file = cli_setting_text(row, reported->file_value);
        setting.overrides_file = reported->file_value != reported->value;
    }
    return setting;
}

static struct setting text_setting_of(const struct dfs_conf_key *row, struct dfs_text text)
{
    struct setting setting = {.row = row, .value = NO_TEXT, .source = "default", .usual = {NO_TEXT}};

    if (text.count > 0) {
        (void)snprintf(setting.value, sizeof setting.value, "%s", text.at);
        setting.source = "cluster";
    }
    return setting;
}

/* Selects the setting of the row `wanted`, or all if that is nullptr. Returns their number. */
static size_t select_settings(const struct dfs_m_settings_done *done, const struct dfs_conf_key *wanted,
                              struct setting *settings)
{
    size_t count = 0;

    for (uint32_t i = 0; i < done->settings_count; i++) {
        const struct dfs_conf_key *row = dfs_keytable_find(&dfs_settings_table, done->settings[i].name.at);

        if (row != nullptr && dfs_key_is_number(row) && (wanted == nullptr || wanted == row))
            settings[count++] = setting_of(row, done, i);
    }
    if (wanted == nullptr || wanted == &recipient_row)
        settings[count++] = text_setting_of(&recipient_row, done->backup_recipient);
    if (wanted == nullptr || wanted == &webhook_row)
        settings[count++] = text_setting_of(&webhook_row, done->webhook);
    return count;
}

/* Output ----------------------------------------------------------------------------------------------------------- */

static json_t *setting_json(const struct setting *setting)
{
    json_t *file = json_null();

    if (setting->is_in_file)
        file = json_string(setting->file.text);
    return json_pack("{s:s, s:o?, s:s, s:s, s:o, s:b, s:s}", "name", setting->row->name, "value",
                     json_string(setting->value), "source", setting->source, "default", setting->usual.text, "file",
                     file, "conflict", setting->overrides_file, "description", setting->row->help);
}

static void print_source(const struct setting *setting)
{
    (void)printf("%s", setting->source);
    if (setting->overrides_file)
        (void)printf(", overriding %s in the leader's file", setting->file.text);
}

static void print_list(const struct setting *settings, size_t count, bool as_json)
{
    if (as_json) {
        json_t *array = json_array();

        for (size_t i = 0; i < count; i++)
            (void)json_array_append_new(array, setting_json(&settings[i]));
        cli_print_json(array);
        return;
    }
    (void)printf("%-20s  %-10s  %s\n", "NAME", "VALUE", "SOURCE");
    for (const struct setting *setting = settings; setting < settings + count; setting++) {
        if (is_text(setting->row) && strlen(setting->value) > VALUE_COLUMNS)
            (void)printf("%-20s  %.*s...  ", setting->row->name, VALUE_COLUMNS - 3, setting->value);
        else
            (void)printf("%-20s  %-*s  ", setting->row->name, VALUE_COLUMNS, dfs_quote_text(setting->value).text);
        print_source(setting);
        (void)printf("\n");
    }
}

static void print_change(const struct setting *setting)
{
    const char *name = setting->row->name;
    const char *value = setting->value;

    if (setting->row == &webhook_row && strcmp(value, NO_TEXT) != 0) {
        (void)printf("webhook is now set. A control host sends a first message within a few seconds.\n"
                     "If that does not arrive, dfs status shows the reason.\n");
        return;
    }
    (void)printf("%s is now %s (source: ", name, value);
    print_source(setting);
    (void)printf(")\n");
    if (strcmp(name, "replication") == 0)
        (void)printf("Existing files keep their replicas. Change those with dfs replication raise, or dfs replication "
                     "set N PATH.\n");
    if (setting->row == &recipient_row && strcmp(value, NO_TEXT) == 0)
        (void)printf("The control hosts take no more nightly backups. Their archives remain.\n");
    else if (setting->row == &recipient_row)
        (void)printf(
            "On each control host, dfs-control writes an archive now and every night; see dfs status.\n"
            "Keep the private key on another machine. A backup holds no file contents; dfs mirror copies those.\n");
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
static void warn(const struct change *change)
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
        if (strcmp(change->row->name, risks[i].name) == 0 && change->value == risks[i].value)
            (void)fprintf(stderr, "dfs: config: warning: %s\n", risks[i].words);
}

/* The commands ----------------------------------------------------------------------------------------------------- */

/* Shows the setting of this row, or all if it is nullptr. */
static enum dfs_status show(struct cli *cli, const struct dfs_conf_key *row, bool has_changed)
{
    DFS_OWNED struct dfs_m_settings_done *done = nullptr;
    enum dfs_status status = cli_connect(cli, "CONFIG");

    if (status == DFS_OK)
        status = cli_call_settings(&cli->session, "CONFIG", nullptr, &done);
    if (status != DFS_OK)
        return status;
    DFS_OWNED struct setting *settings = dfs_alloc_zero_array(done->settings_count + 2, sizeof *settings);
    const size_t count = select_settings(done, row, settings);

    if (count == 0)
        return cli_fail("CONFIG", DFS_NOT_FOUND, "the metadata server does not have this setting; upgrade it");
    if (row == nullptr)
        print_list(settings, count, cli->json);
    else if (cli->json)
        cli_print_json(setting_json(&settings[0]));
    else if (has_changed)
        print_change(&settings[0]);
    else
        (void)printf("%s\n", settings[0].value);
    return DFS_OK;
}

static enum dfs_status list(struct cli *cli)
{
    return show(cli, nullptr, false);
}

static enum dfs_status apply(struct cli *cli, const struct change *change)
{
    const struct dfs_m_set_setting request = {.name = dfs_text_of(change->row->name),
                                              .is_set = change->is_set,
                                              .value = (uint64_t)change->value,
                                              .text = dfs_text_of(change->text)};
    enum dfs_status status = cli_connect(cli, "CONFIG");

    if (status == DFS_OK)
        status = cli_call_set_setting(&cli->session, "CONFIG", &request, nullptr);
    if (status == DFS_OK)
        status = show(cli, change->row, true);
    if (status == DFS_OK && change->is_set)
        warn(change);
    return status;
}

static enum dfs_status get(struct cli *cli)
{
    const struct dfs_conf_key *row = find_row(cli, cli->operands[0], strlen(cli->operands[0]));

    if (row == nullptr)
        return DFS_BAD_USAGE;
    return show(cli, row, false);
}

/* NAME VALUE or NAME=VALUE. The value may be several words. */
static enum dfs_status set(struct cli *cli)
{
    struct dfs_conf_text words = {};
    struct dfs_why why;

    if (cli->operands_count == 0)
        return cli_bad_usage(cli, "missing arguments NAME and VALUE");
    for (int i = 0; i < cli->operands_count; i++)
        dfs_conf_text_add(&words, "%s ", cli->operands[i]);
    DFS_OWNED char *text = dfs_conf_text_take(&words);
    const size_t count = strcspn(text, " =");
    const char *value = text + count + strspn(text + count, " =");

    text[strlen(text) - 1] = '\0'; /* the last blank */
    struct change change = {.row = find_row(cli, text, count), .is_set = true};

    if (change.row == nullptr)
        return DFS_BAD_USAGE;
    if (value[0] == '\0')
        return cli_bad_usage(cli, "missing argument VALUE; to remove the setting, run: dfs config unset %s",
                             change.row->name);
    if (parse_value(&change, value, &why) != DFS_OK)
        return cli_bad_usage(cli, "%s: %s", change.row->name, why.text);
    return apply(cli, &change);
}

static enum dfs_status unset(struct cli *cli)
{
    const struct change change = {.row = find_row(cli, cli->operands[0], strlen(cli->operands[0]))};

    if (change.row == nullptr)
        return DFS_BAD_USAGE;
    return apply(cli, &change);
}

CLI_COMMAND(config_list, list);
CLI_COMMAND(config_get, get, .required = {"argument NAME"});
CLI_COMMAND(config_set, set, .optional = CLI_ANY);
CLI_COMMAND(config_unset, unset, .required = {"argument NAME"});
