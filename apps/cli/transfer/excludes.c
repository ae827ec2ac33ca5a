#include "apps/cli/transfer/excludes.h"

#include "core/base/mem.h"

#include <errno.h>
#include <iconv.h>
#include <stdio.h>
#include <string.h>

#define FILE_BYTES_MAX ((size_t)1 << 20)
#define BYTE_ORDER_MARK "\xef\xbb\xbf"

enum dfs_status excludes_add(const struct cli *cli, struct patterns *patterns, const char *text, bool includes)
{
    char rule[PATTERN_BYTES_MAX + sizeof "+ ."]; /* a pattern that is cut is still too long */

    (void)snprintf(rule, sizeof rule, "%s%s", includes ? "+ " : "", text);
    const char *objection = patterns_add(patterns, rule);

    if (objection == NULL)
        return DFS_OK;
    return cli_bad_usage(cli, "--%s: invalid pattern \"%s\": %s", includes ? "include" : "exclude",
                         dfs_quote_text(text).text, objection);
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
        const char *objection = is_pattern ? patterns_add(patterns, line) : NULL;

        if (objection != NULL)
            return cli_bad_usage(cli, "%s:%zu: invalid pattern \"%s\": %s", dfs_quote_text(path).text, number,
                                 dfs_quote_text(line).text, objection);
    }
    return DFS_OK;
}

enum dfs_status excludes_read(const struct cli *cli, struct patterns *patterns, const char *path)
{
    FILE *file = strcmp(path, "-") == 0 ? stdin : fopen(path, "re");

    if (file == NULL)
        return cli_bad_usage(cli, "--exclude-from: %s: %s", dfs_quote_text(path).text, strerror(errno));
    char *raw = dfs_alloc(FILE_BYTES_MAX + 1);
    const size_t bytes = fread(raw, 1, FILE_BYTES_MAX + 1, file);
    const int error = ferror(file) != 0 ? errno : 0;
    char *text = dfs_alloc_zero(2 * bytes + 1);
    const char *objection = error != 0                  ? strerror(error)
                            : bytes > FILE_BYTES_MAX    ? "the file is larger than 1 MiB"
                            : !decode(raw, bytes, text) ? "this is not a text file; save it as UTF-8"
                                                        : NULL;
    const enum dfs_status rc = objection != NULL
                                   ? cli_bad_usage(cli, "--exclude-from: %s: %s", dfs_quote_text(path).text, objection)
                                   : add_lines(cli, patterns, path, text);

    if (file != stdin)
        (void)fclose(file);
    dfs_free(text);
    dfs_free(raw);
    return rc;
}
