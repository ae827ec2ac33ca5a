#include "apps/cli/cli.h"

#include "apps/common/os/shell.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/conf/settings.h"
#include "core/conf/units.h"
#include "core/conf/words.h"
#include "core/meta/state/namespace.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>
#include <unistd.h>

/* Options ---------------------------------------------------------------------------------------------------------- */

enum dfs_status cli_bad_usage(const struct cli *cli, const char *format, ...)
{
    va_list arguments;

    (void)fprintf(stderr, "dfs: %s: ", cli->command->name);
    va_start(arguments, format);
    (void)vfprintf(stderr, format, arguments);
    va_end(arguments);
    (void)fprintf(stderr, "\n");
    return DFS_BAD_USAGE;
}

enum dfs_status cli_can_ask(const struct cli *cli, bool yes, const char *what)
{
    if (yes || isatty(STDIN_FILENO) == 1)
        return DFS_OK;
    return cli_bad_usage(cli, "%s, and there is no terminal to ask for confirmation; use --yes", what);
}

bool cli_ask(const char *question)
{
    char answer[16] = "";

    (void)fprintf(stderr, "%s [y/N] ", question);
    return fgets(answer, sizeof answer, stdin) != NULL && (answer[0] == 'y' || answer[0] == 'Y');
}

void cli_nearest_path(const char *path, char ret_near[DFS_PATH_BYTES_MAX + 1])
{
    size_t length = 0;

    if (strncmp(path, "s3://", strlen("s3://")) == 0) { /* the usual root of a gateway */
        length = (size_t)(stpcpy(ret_near, "s3") - ret_near);
        path += strlen("s3://");
    }
    while (*path != '\0') {
        const size_t bytes = strcspn(path, "/");

        if (bytes == 2 && memcmp(path, "..", 2) == 0) {
            while (length > 0 && ret_near[--length] != '/') {
                /* drop the last component */
            }
        } else if (bytes > 0 && !(bytes == 1 && path[0] == '.')) {
            if (length > 0)
                ret_near[length++] = '/';
            memcpy(ret_near + length, path, bytes);
            length += bytes;
        }
        path += bytes + (path[bytes] == '/');
    }
    ret_near[length] = '\0';
}

enum dfs_status cli_take_path(const struct cli *cli, const char *typed, const char **ret_path)
{
    const char *path = cli_path(typed);
    const size_t bytes = strlen(path);
    char near[DFS_PATH_BYTES_MAX + 1];
    char words[CLI_WORDS_BYTES];

    *ret_path = path;
    if (meta_path_is_valid(path, bytes))
        return DFS_OK;
    if (bytes > DFS_PATH_BYTES_MAX) {
        (void)snprintf(words, sizeof words, "\"%s\": path too long: the limit is %d bytes, and it has %zu",
                       dfs_quote_text(path).text, DFS_PATH_BYTES_MAX, bytes);
        return cli_fail(cli->command->name, DFS_TOO_LARGE, words);
    }
    cli_nearest_path(path, near);
    if (strcmp(near, path) != 0 && meta_path_is_valid(near, strlen(near)))
        return cli_bad_usage(cli, "invalid path \"%s\"; did you mean \"%s\"?", dfs_quote_text(path).text,
                             dfs_quote_text(near).text);
    return cli_bad_usage(cli,
                         "invalid path \"%s\": expected UTF-8 names separated by single slashes, such as "
                         "\"albums/photo.jpg\", without control characters, \".\" or \"..\"",
                         dfs_quote_text(path).text);
}

enum dfs_status cli_take_folder(const struct cli *cli, const char *typed, char ret_folder[DFS_PATH_BYTES_MAX + 1])
{
    const char *path = cli_path(typed);
    size_t bytes = strlen(path);
    char *folder;
    enum dfs_status rc = DFS_OK;

    while (bytes > 0 && path[bytes - 1] == '/')
        bytes--;
    folder = dfs_alloc(bytes + 1);
    memcpy(folder, path, bytes);
    folder[bytes] = '\0';
    if (bytes > 0)
        rc = cli_take_path(cli, folder, &path);
    if (rc == DFS_OK)
        memcpy(ret_folder, folder, bytes + 1);
    dfs_free(folder);
    return rc;
}

enum dfs_status cli_take_entry(const struct cli *cli, const char *typed, char ret_path[DFS_PATH_BYTES_MAX + 2])
{
    const size_t bytes = strlen(typed);
    const enum dfs_status rc = cli_take_folder(cli, typed, ret_path);

    if (rc == DFS_OK && ret_path[0] != '\0' && typed[bytes - 1] == '/')
        strcat(ret_path, "/");
    return rc;
}

/* Printing --------------------------------------------------------------------------------------------------------- */

const char *cli_plural(uint64_t count)
{
    return count == 1 ? "" : "s";
}

/* Advice for failures whose text says no more than the status itself. */
static const struct {
    enum dfs_status status;
    const char *words;
} advices[] = {
    {DFS_NOT_FOUND, "; see dfs ls, dfs versions and dfs node list"},
    {DFS_PRECONDITION_FAILED, "; see dfs versions"},
    {DFS_DENIED, "; see dfs whoami"},
    {DFS_TOKEN_MISSING, "; log in with: dfs login USER"},
    {DFS_TOKEN_INVALID, "; log in with: dfs login USER"},
    {DFS_TOKEN_NOT_YOURS, "; log in with: dfs login USER"},
    {DFS_TOKEN_REVOKED, "; log in with: dfs login USER"},
    {DFS_NO_SPACE, "; check the free space with dfs node list. Deleted files occupy space for the time set by "
                   "trash_keep, and a read-only disk counts as full"},
    {DFS_NOT_ENOUGH_NODES, "; each replica needs its own data server, so start or add one; see dfs node list"},
    {DFS_DATA_LOST, "; see dfs explain"},
    {DFS_BLOCK_CORRUPT, "; see dfs explain"},
};

/* Where the status's own text begins, if the words end with it; otherwise NULL. For DFS_REASON_PLAIN, the client has
 * put in that text itself. */
static const char *find_own(enum dfs_status status, const char *words)
{
    const char *own = dfs_status_words(status);
    const size_t bytes = strlen(words);

    return bytes >= strlen(own) && strcmp(words + bytes - strlen(own), own) == 0 ? words + bytes - strlen(own) : NULL;
}

static const char *advice(enum dfs_status status)
{
    for (size_t i = 0; i < sizeof advices / sizeof advices[0]; i++)
        if (advices[i].status == status)
            return advices[i].words;
    return "";
}

static char last_failure[CLI_WORDS_BYTES];

const char *cli_last_failure(void)
{
    return last_failure;
}

enum dfs_status cli_fail(const char *what, enum dfs_status status, const char *words)
{
    const struct cli_running *running = cli_running();
    const size_t capitals = strspn(what, "ABCDEFGHIJKLMNOPQRSTUVWXYZ");
    const bool is_request = running->command != NULL && capitals > 1 && capitals == strcspn(what, " ");
    char line[CLI_WORDS_BYTES];
    char head[DFS_PATH_BYTES_MAX + 64];

    if (words == NULL || words[0] == '\0')
        words = dfs_status_words(status);
    (void)snprintf(last_failure, sizeof last_failure, "%s", words);
    const char *own = find_own(status, words);
    const char *plainer = status == DFS_NOT_FOUND ? running->absent : status == DFS_EXISTS ? "it already exists" : NULL;
    const bool is_replaced = own != NULL && plainer != NULL;
    const char *ending = is_replaced ? plainer : advice(status);

    dfs_quote_into(line, sizeof line, words, is_replaced ? (size_t)(own - words) : strlen(words));
    what += is_request ? capitals : 0;
    size_t head_bytes = strlen(what);

    while (head_bytes > 0 && what[head_bytes - 1] == ' ') /* "LIST " of everything */
        head_bytes--;
    dfs_quote_into(head, sizeof head, what, head_bytes);
    (void)fprintf(stderr, "dfs: %s%s: %s: %s%s\n", is_request ? running->command->name : "", head,
                  dfs_status_name(status), line, own != NULL ? ending : "");
    return status;
}

/* Escapes in texts what a terminal would obey; jansson does so only below 0x20. An escape means the same in JSON. */
static void print_json(json_t *take_value, size_t flags)
{
    char *text = json_dumps(take_value, flags | JSON_REAL_PRECISION(15));

    for (const char *line = text; line != NULL;) {
        const size_t bytes = strcspn(line, "\n");
        char *shown = dfs_alloc(6 * bytes + 8);

        dfs_quote_into(shown, 6 * bytes + 8, line, bytes);
        (void)printf("%s\n", shown);
        dfs_free(shown);
        line = line[bytes] == '\0' ? NULL : line + bytes + 1;
    }
    free(text);
    json_decref(take_value);
}

void cli_print_json(json_t *take_value)
{
    print_json(take_value, JSON_INDENT(1));
}

void cli_print_json_line(json_t *take_value)
{
    print_json(take_value, JSON_COMPACT);
}

json_t *cli_json_id(const struct dfs_id *id)
{
    char text[DFS_ID_TEXT_BYTES];

    dfs_id_print(id, text);
    return json_string(text);
}

json_t *cli_json_file(const struct dfs_result *result)
{
    struct dfs_id id;

    memcpy(id.bytes, result->file_id, sizeof id.bytes);
    return cli_json_id(&id);
}

json_t *cli_json_text(const struct dfs_text *text)
{
    return json_stringn(text->at, text->count);
}

json_t *cli_json_number(uint64_t value)
{
    return json_integer((json_int_t)value);
}

json_t *cli_json_name(const char *name)
{
    json_t *value = json_string(name);

    return value != NULL ? value : json_string(dfs_quote_text(name).text);
}

const char *cli_shown(const char *text, char ret_text[CLI_SHOWN_BYTES])
{
    dfs_quote_into(ret_text, CLI_SHOWN_BYTES, text, strlen(text));
    return ret_text;
}

const char *cli_shell_word(const char *text, char ret_text[CLI_SHOWN_BYTES])
{
    char shown[CLI_SHOWN_BYTES];

    return dfs_shell_word(cli_shown(text, shown), ret_text, CLI_SHOWN_BYTES);
}

const char *cli_shell_path(const char *path, char ret_text[CLI_SHOWN_BYTES])
{
    char shown[CLI_SHOWN_BYTES];

    return dfs_shell_path(cli_shown(path, shown), ret_text, CLI_SHOWN_BYTES);
}

uint64_t cli_size_add(uint64_t sum, uint64_t bytes)
{
    return bytes > INT64_MAX - sum ? INT64_MAX : sum + bytes;
}

const char *cli_size(uint64_t bytes, char ret_text[CLI_SIZE_BYTES])
{
    static const char *const units[] = {"B", "KB", "MB", "GB", "TB", "PB", "EB"};
    uint64_t unit = 1;
    size_t at = 0;

    while (bytes / unit >= 1000 && at + 1 < sizeof units / sizeof units[0]) {
        unit *= 1000;
        at++;
    }
    if (at == 0)
        (void)snprintf(ret_text, CLI_SIZE_BYTES, "%llu B", (unsigned long long)bytes);
    else
        (void)snprintf(ret_text, CLI_SIZE_BYTES, "%llu.%llu %s", (unsigned long long)(bytes / unit),
                       (unsigned long long)(bytes % unit / (unit / 10)), units[at]);
    return ret_text;
}

static const char *time_text(time_t seconds, char ret_text[CLI_TIME_BYTES])
{
    struct tm tm = {0};

    if (localtime_r(&seconds, &tm) == NULL || strftime(ret_text, CLI_TIME_BYTES, "%Y-%m-%d %H:%M:%S", &tm) == 0)
        (void)snprintf(ret_text, CLI_TIME_BYTES, "-");
    return ret_text;
}

const char *cli_time(uint64_t ms, char ret_text[CLI_TIME_BYTES])
{
    return ms == 0 ? strcpy(ret_text, "-") : time_text((time_t)(ms / 1000), ret_text);
}

const char *cli_mtime(uint64_t ns, char ret_text[CLI_TIME_BYTES])
{
    return time_text(dfs_local_timespec(ns).tv_sec, ret_text);
}

const char *cli_time_exact(uint64_t ms, char ret_text[CLI_TIME_BYTES])
{
    const size_t bytes = strlen(cli_time(ms, ret_text));

    if (ret_text[0] != '-')
        (void)snprintf(ret_text + bytes, CLI_TIME_BYTES - bytes, ".%03u", (unsigned)(ms % 1000));
    return ret_text;
}

const char *cli_time_zoned(uint64_t ms, char ret_text[CLI_TIME_BYTES])
{
    const size_t bytes = strlen(cli_time_exact(ms, ret_text));
    const time_t seconds = (time_t)(ms / 1000);
    struct tm tm;

    if (ret_text[0] != '-' && localtime_r(&seconds, &tm) != NULL)
        (void)strftime(ret_text + bytes, CLI_TIME_BYTES - bytes, "%z", &tm);
    return ret_text;
}

/* The progress bar ------------------------------------------------------------------------------------------------- */

#define BAR_CELLS 30
#define REDRAW_NS (100 * DFS_MILLISECONDS)

/* The bar appears only for commands that take longer than this. */
#define PROGRESS_DELAY_NS (500 * DFS_MILLISECONDS)

void cli_progress_begin(struct cli_progress *progress, bool is_wanted)
{
    *progress = (struct cli_progress){.is_on = is_wanted && isatty(STDERR_FILENO) == 1, .began = dfs_real_mono()};
}

/* Tells whether it is time to draw. */
static bool is_due(struct cli_progress *progress, dfs_duration_ns *ret_took)
{
    const dfs_time_ns now = progress->is_on ? dfs_real_mono() : 0;

    *ret_took = now - progress->began;
    if (!progress->is_on || *ret_took < PROGRESS_DELAY_NS || now - progress->drawn_at < REDRAW_NS)
        return false;
    progress->drawn_at = now;
    progress->drawn = true;
    return true;
}

static void draw_bar(uint64_t done, uint64_t total)
{
    const size_t cells = (size_t)(done >= total ? BAR_CELLS : done / (total / BAR_CELLS + 1));
    char bar[BAR_CELLS + 1];

    memset(bar, '.', BAR_CELLS);
    memset(bar, '#', cells);
    bar[BAR_CELLS] = '\0';
    (void)fprintf(stderr, " [%s]", bar);
}

static void draw_left(uint64_t done, uint64_t total, dfs_duration_ns took)
{
    if (done == 0 || total <= done)
        return;
    const uint64_t left_s = (uint64_t)((double)took / (double)DFS_SECONDS * (double)(total - done) / (double)done);

    if (left_s >= 3600)
        (void)fprintf(stderr, "  %llu:%02llu:%02llu left", (unsigned long long)(left_s / 3600),
                      (unsigned long long)(left_s / 60 % 60), (unsigned long long)(left_s % 60));
    else
        (void)fprintf(stderr, "  %llu:%02llu left", (unsigned long long)(left_s / 60),
                      (unsigned long long)(left_s % 60));
}

void cli_progress_show(struct cli_progress *progress, const char *what, uint64_t done, uint64_t total)
{
    const bool is_known = total != DFS_SIZE_UNKNOWN && total > 0;
    dfs_duration_ns took;
    char size[CLI_SIZE_BYTES];

    if (!is_due(progress, &took))
        return;
    (void)fprintf(stderr, "\r\033[K%s  %s", dfs_quote_text(what).text, cli_size(done, size));
    if (is_known) {
        (void)fprintf(stderr, " of %s", cli_size(total, size));
        draw_bar(done, total);
    }
    (void)fprintf(stderr, "  %s/s", cli_size((uint64_t)((double)done / (double)took * (double)DFS_SECONDS), size));
    if (is_known)
        draw_left(done, total, took);
    (void)fflush(stderr);
}

void cli_progress_count(struct cli_progress *progress, const char *things, uint64_t done, uint64_t total)
{
    dfs_duration_ns took;

    if (!is_due(progress, &took))
        return;
    (void)fprintf(stderr, "\r\033[K%llu", (unsigned long long)done);
    if (total != DFS_SIZE_UNKNOWN)
        (void)fprintf(stderr, " of %llu", (unsigned long long)total);
    (void)fprintf(stderr, " %s", things);
    if (total != DFS_SIZE_UNKNOWN && total > 0) {
        draw_bar(done, total);
        draw_left(done, total, took);
    }
    (void)fflush(stderr);
}

void cli_progress_end(struct cli_progress *progress)
{
    if (progress->drawn)
        (void)fprintf(stderr, "\r\033[K");
    progress->drawn = false;
}
