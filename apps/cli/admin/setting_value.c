#include "apps/cli/admin/setting_value.h"

#include "core/conf/settings.h"
#include "core/conf/words.h"

#include <ctype.h>
#include <stdckdint.h>
#include <stdio.h>
#include <string.h>

#define BLANKS " \t\r\n\""
#define NUMBER "0123456789.,-"
#define TEXT_BYTES 64

static const struct spelling {
    enum dfs_key_type type;
    const char *words; /* in lower case */
    const char *unit;
    int64_t millionths; /* of `unit`, if it is not the same unit */
} spellings[] = {
    {DFS_KEY_DURATION, "s|sec|secs|second|seconds", "s", 0},
    {DFS_KEY_DURATION, "min|mins|minute|minutes", "m", 0},
    {DFS_KEY_DURATION, "h|hr|hrs|hour|hours", "h", 0},
    {DFS_KEY_DURATION, "d|day|days", "d", 0},
    {DFS_KEY_DURATION, "w|week|weeks", "d", 7 * DFS_DECIMAL_ONE},
    {DFS_KEY_SIZE, "k|kb", "KB", 0},
    {DFS_KEY_SIZE, "m|mb", "MB", 0},
    {DFS_KEY_SIZE, "g|gb", "GB", 0},
    {DFS_KEY_SIZE, "ki|kib", "KiB", 0},
    {DFS_KEY_SIZE, "mi|mib", "MiB", 0},
    {DFS_KEY_SIZE, "gi|gib", "GiB", 0},
    {DFS_KEY_RATE, "mbit|mbit/s", "Mbps", 0},
    {DFS_KEY_RATE, "gbit|gbit/s", "Gbps", 0},
    {DFS_KEY_SHARE, "%|percent", "", DFS_DECIMAL_ONE / 100},
};

static void add_part(enum dfs_key_type type, const char *number, const char *unit, struct dfs_conf_text *text)
{
    char lower[TEXT_BYTES] = "";
    int64_t value;

    for (size_t i = 0; unit[i] != '\0'; i++)
        lower[i] = (char)tolower((unsigned char)unit[i]);
    for (size_t i = 0; i < sizeof spellings / sizeof spellings[0]; i++) {
        const struct spelling *spelling = &spellings[i];

        if (spelling->type != type || number[0] == '\0' || dfs_words_find(spelling->words, lower) < 0)
            continue;
        if (spelling->millionths == 0) {
            unit = spelling->unit;
        } else if (dfs_decimal_parse(number, &value, NULL) == DFS_OK && !ckd_mul(&value, value, spelling->millionths) &&
                   value % DFS_DECIMAL_ONE == 0) {
            dfs_conf_text_add(text, "%s%s", dfs_decimal_text(value / DFS_DECIMAL_ONE).text, spelling->unit);
            return;
        }
    }
    dfs_conf_text_add(text, "%s%s", number, type == DFS_KEY_CHOICE ? lower : unit);
}

static const char *take(const char *at, size_t count, char ret_word[TEXT_BYTES])
{
    (void)snprintf(ret_word, TEXT_BYTES, "%.*s", (int)count, at);
    return at + count + strspn(at + count, BLANKS);
}

/* Rewrites it in the syntax of configuration files. */
static void normalize(enum dfs_key_type type, const char *typed, struct dfs_conf_text *text)
{
    char number[TEXT_BYTES];
    char unit[TEXT_BYTES];

    for (const char *at = typed + strspn(typed, BLANKS); *at != '\0';) {
        at = take(at, strspn(at, NUMBER), number);
        at = take(at, strcspn(at, NUMBER BLANKS), unit);
        add_part(type, number, unit, text);
        if (*at != '\0' && (unit[0] == '\0' || !isdigit((unsigned char)*at)))
            dfs_conf_text_add(text, " "); /* "1 2" is not 12 */
    }
}

enum dfs_status cli_setting_parse(const struct dfs_conf_key *row, const char *typed, int64_t *ret_value,
                                  struct dfs_why *ret_why)
{
    const struct dfs_quoted zero = dfs_key_value_text(row, 0);
    struct dfs_conf_text text = {0};
    struct dfs_settings settings;

    if (strlen(typed) < TEXT_BYTES && !row->takes_several)
        normalize(row->type, typed, &text);
    const char *value = text.bytes != NULL ? text.bytes : typed;

    if ((row->type != DFS_KEY_CHOICE && strcmp(value, "0") == 0) ||
        (row->type == DFS_KEY_RATE && row->min == 0 && strcmp(value, "unlimited") == 0))
        value = zero.text;
    const enum dfs_status status = dfs_key_set_text(row, &settings, value, false, ret_why);

    if (status == DFS_OK)
        *ret_value = dfs_key_get(row, &settings);
    dfs_conf_text_close(&text);
    return status;
}

bool cli_setting_is_known(const struct dfs_conf_key *row, uint64_t value)
{
    int64_t min;
    int64_t max;

    dfs_key_range(row, true, &min, &max);
    return row->type != DFS_KEY_CHOICE || value <= (uint64_t)max;
}

struct dfs_quoted cli_setting_text(const struct dfs_conf_key *row, uint64_t value)
{
    if (!cli_setting_is_known(row, value))
        return dfs_quote_text("unknown to this version");
    return dfs_key_value_text(row, (int64_t)value);
}

bool cli_setting_is_in_file(const struct dfs_m_settings_done *done, uint32_t index)
{
    return index < 64 && (done->in_file >> index & 1) != 0;
}

const char *cli_setting_source(const struct dfs_m_settings_done *done, uint32_t index)
{
    if (done->settings[index].is_set != 0)
        return "cluster";
    return cli_setting_is_in_file(done, index) ? "file" : "default";
}
