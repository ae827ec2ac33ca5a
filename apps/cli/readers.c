/* The readers of the common kinds of option (declare.h). */
#include "apps/cli/cli.h"
#include "core/base/minmax.h"
#include "core/conf/settings.h"
#include "core/conf/units.h"
#include "core/conf/words.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

#define ZONE_OFFSET_S_LIMIT (24L * 3600)

enum dfs_status cli_option_ignored(struct cli *, const struct cli_option *, const char *, void *)
{
    return DFS_OK;
}

enum dfs_status cli_option_flag(struct cli *, const struct cli_option *, const char *, void *field)
{
    *(bool *)field = true;
    return DFS_OK;
}

enum dfs_status cli_option_text(struct cli *, const struct cli_option *, const char *value, void *field)
{
    *(const char **)field = value;
    return DFS_OK;
}

enum dfs_status cli_option_word(struct cli *cli, const struct cli_option *option, const char *value, void *field)
{
    const int word = dfs_words_find(option->words, value);

    if (word < 0)
        return cli_bad_usage(cli, "--%s: invalid value \"%s\": expected %s", option->form.name,
                             dfs_quote_text(value).text, dfs_words_listed(option->words).text);
    *(int *)field = word + 1;
    return DFS_OK;
}

enum dfs_status cli_option_version(struct cli *cli, const struct cli_option *option, const char *value, void *field)
{
    int64_t version = 0;

    if (dfs_count_parse(value, &version, nullptr) != DFS_OK || version < 1)
        return cli_bad_usage(cli, "--%s: invalid version \"%s\"; see dfs versions PATH", option->form.name,
                             dfs_quote_text(value).text);
    if (strcmp(option->form.name, "version") == 0)
        cli_running()->absent = "no such file or version; see dfs versions";
    *(uint64_t *)field = (uint64_t)version;
    return DFS_OK;
}

enum dfs_status cli_option_parallel(struct cli *cli, const struct cli_option *, const char *value, void *)
{
    struct dfs_settings settings;
    struct dfs_why why;

    dfs_settings_init(&settings);
    if (dfs_settings_set(&settings, "parallel", value, false, &why) != DFS_OK)
        return cli_bad_usage(cli, "--parallel: %s", why.text);
    cli->parallel = settings.parallel;
    return DFS_OK;
}

/* Times ------------------------------------------------------------------------------------------------------------ */

/* Reads "Z", "+01", "+0100" or "+01:00", with or without a space before it. Returns false for any other text. */
static bool read_zone(const char *text, long *ret_offset_s)
{
    struct tm zone = {.tm_gmtoff = 0};
    const char *end = strptime(text, "%z", &zone);

    *ret_offset_s = zone.tm_gmtoff;
    return end != NULL && *end == '\0' && labs(zone.tm_gmtoff) < ZONE_OFFSET_S_LIMIT;
}

enum dfs_status cli_parse_time(const struct cli *cli, const char *option, const char *value, bool is_signed,
                               struct timespec *ret_time)
{
    static const char *const formats[] = {"%Y-%m-%d %H:%M:%S", "%Y-%m-%dT%H:%M:%S", "%Y-%m-%d %H:%M", "%Y-%m-%d"};
    const char *end = nullptr;
    size_t tried = 0;
    uint64_t ms = 0;
    struct tm tm;

    while (end == nullptr && tried < sizeof formats / sizeof formats[0]) {
        tm = (struct tm){.tm_isdst = -1};
        end = strptime(value, formats[tried++], &tm);
    }
    if (end != nullptr && tried <= 2 && *end == '.' && end[1] != '\0') {
        end++;
        for (uint64_t unit = 100; unit > 0 && *end >= '0' && *end <= '9'; unit /= 10)
            ms += unit * (uint64_t)(*end++ - '0');
    }
    const int day = tm.tm_mday; /* mktime would take February 31 for a day in March */
    const bool has_clock = tried < sizeof formats / sizeof formats[0];
    long offset_s = 0;
    const bool has_zone = end != nullptr && has_clock && read_zone(end, &offset_s);
    const time_t seconds = has_zone ? timegm(&tm) - offset_s : mktime(&tm);
    const bool is_parsed = end != nullptr && (*end == '\0' || has_zone);
    const bool is_in_range = (seconds >= 0 || is_signed) && tm.tm_mday == day;

    if (!is_parsed || !is_in_range)
        return cli_bad_usage(cli,
                             "--%s: invalid time \"%s\": expected \"2026-03-01\", \"2026-03-01 12:00:00\" or "
                             "\"2026-03-01 12:00:00.250+01:00\"",
                             option, dfs_quote_text(value).text);
    *ret_time = (struct timespec){.tv_sec = seconds, .tv_nsec = (long)(ms * DFS_MILLISECONDS)};
    return DFS_OK;
}

enum dfs_status cli_option_time(struct cli *cli, const struct cli_option *option, const char *value, void *field)
{
    struct timespec time = {};
    uint64_t *ms = field;
    int64_t ago_ns = 0;

    if (dfs_duration_parse(value, &ago_ns, nullptr) == DFS_OK && ago_ns > 0) {
        const dfs_wall_ns now = dfs_real_wall();

        *ms = (now - dfs_min(now, (uint64_t)ago_ns)) / DFS_MILLISECONDS;
        return DFS_OK;
    }
    const enum dfs_status status = cli_parse_time(cli, option->form.name, value, false, &time);

    *ms = (uint64_t)time.tv_sec * 1000 + (uint64_t)time.tv_nsec / DFS_MILLISECONDS;
    return status;
}
