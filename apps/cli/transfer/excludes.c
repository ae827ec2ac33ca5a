/* Reads the values of --exclude, --include and --exclude-from. */
#include "apps/cli/calls.h"
#include "apps/cli/transfer/tree_options.h"

#include <errno.h>
#include <iconv.h>
#include <stdio.h>
#include <string.h>

#define FILE_BYTES_MAX ((size_t)1 << 20)
#define BYTE_ORDER_MARK "\xef\xbb\xbf"

enum dfs_status tree_option_pattern(struct cli *cli, const struct cli_option *option, const char *value, void *field)
{
    struct tree_options *options = field;
    const bool includes = strcmp(option->form.name, "include") == 0;
    char rule[PATTERN_BYTES_MAX + sizeof "+ ."]; /* a pattern that is cut is still too long */

    options->has_include |= includes;
    options->has_exclude |= !includes;
    (void)snprintf(rule, sizeof rule, "%s%s", includes ? "+ " : "", value);
    const char *objection = patterns_add(&options->patterns, rule);

    if (objection == nullptr)
        return DFS_OK;
    return cli_bad_usage(cli, "--%s: invalid pattern \"%s\": %s", option->form.name, dfs_quote_text(value).text,
                         objection);
}

/* `ret_text` has room for twice the bytes. PowerShell and Notepad write UTF-16. */
static bool decode(char *raw, size_t bytes, char *ret_text)
{
    const bool is_utf16 = bytes >= 2 && (memcmp(raw, "\xff\xfe", 2) == 0 || memcmp(raw, "\xfe\xff", 2) == 0);
    size_t room = 2 * bytes;
    char *end = ret_text;

    if (!is_utf16)
        return strlen(memcpy(ret_text, raw, bytes)) == bytes;
    iconv_t converter = iconv_open("UTF-8", "UTF-16");

    if ((intptr_t)converter == -1)
        return false;
    const bool is_valid = iconv(converter, &raw, &bytes, &end, &room) != (size_t)-1;

    (void)iconv_close(converter);
    return is_valid && ret_text + strlen(ret_text) == end;
}

static enum dfs_status add_lines(const struct cli *cli, struct patterns *patterns, const char *path, char *at)
{
    if (strncmp(at, BYTE_ORDER_MARK, strlen(BYTE_ORDER_MARK)) == 0)
        at += strlen(BYTE_ORDER_MARK);
    for (size_t number = 1; *at != '\0'; number++) {
        char *line = at;
        const size_t bytes = strcspn(line, "\r\n");

        at += bytes + (strncmp(line + bytes, "\r\n", 2) == 0 ? 2 : line[bytes] != '\0');
        line[bytes] = '\0';
        const bool is_pattern = line[0] != '#' && line[0] != ';' && strspn(line, " \t") < bytes;
        const char *objection = is_pattern ? patterns_add(patterns, line) : nullptr;

        if (objection != nullptr)
            return cli_bad_usage(cli, "%s:%zu: invalid pattern \"%s\": %s", dfs_quote_text(path).text, number,
                                 dfs_quote_text(line).text, objection);
    }
    return DFS_OK;
}

static enum dfs_status refuse_file(const struct cli *cli, const char *path, const char *objection)
{
    return cli_bad_usage(cli, "--exclude-from: %s: %s", dfs_quote_text(path).text, objection);
}

/* The file has one pattern in each line, in UTF-8 or UTF-16. "-" is standard input. */
enum dfs_status tree_option_exclude_from(struct cli *cli, const struct cli_option *, const char *path, void *field)
{
    struct tree_options *options = field;
    FILE *file = strcmp(path, "-") == 0 ? stdin : fopen(path, "re");

    options->has_exclude_from = true;
    if (file == nullptr)
        return refuse_file(cli, path, strerror(errno));
    DFS_OWNED char *raw = dfs_alloc(FILE_BYTES_MAX + 1);
    const size_t bytes = fread(raw, 1, FILE_BYTES_MAX + 1, file);
    const int error = ferror(file) != 0 ? errno : 0;
    DFS_OWNED char *text = dfs_alloc_zero(2 * bytes + 1);

    if (file != stdin)
        (void)fclose(file);
    if (error != 0)
        return refuse_file(cli, path, strerror(error));
    if (bytes > FILE_BYTES_MAX)
        return refuse_file(cli, path, "the file is larger than 1 MiB");
    if (!decode(raw, bytes, text))
        return refuse_file(cli, path, "this is not a text file; save it as UTF-8");
    return add_lines(cli, &options->patterns, path, text);
}
