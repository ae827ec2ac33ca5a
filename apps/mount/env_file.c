#include "apps/mount/env_file.h"

#include "apps/common/os/file.h"
#include "core/base/mem.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Far more than the longest list of options. */
#define FILE_BYTES_MAX 65536

#define BYTE_ORDER_MARK "\xef\xbb\xbf"
#define EXPORT "export"
#define BLANKS " \t\r"
#define NAME_CHARS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_"

/*
 * Cuts off the text before the first unquoted character of `ends`, removes quotes and backslashes from it in place, and
 * moves *at behind that character. Quotes are ordinary characters unless `quotes`. NULL: a quote is not closed.
 */
static char *cut(char **at, const char *ends, bool quotes)
{
    char *const start = *at;
    char *from = start;
    char *to = start;
    char *kept = start; /* unquoted blanks at the end are dropped */
    char quote = '\0';

    for (; *from != '\0' && (quote != '\0' || strchr(ends, *from) == NULL); from++) {
        if (*from == '\\' && quote != '\'' && from[1] != '\0') {
            if (*++from != '\n')
                *to++ = *from;
        } else if (quotes && (quote == '\0' ? *from == '"' || *from == '\'' : *from == quote)) {
            quote = (char)(quote == '\0' ? *from : '\0');
        } else {
            *to++ = *from;
            if (quote == '\0' && strchr(BLANKS, *from) != NULL)
                continue;
        }
        kept = to;
    }
    *at = *from != '\0' ? from + 1 : from;
    *kept = '\0';
    return quote == '\0' ? start : NULL;
}

/* Whether a word of the text begins with a dash, also after a quote or an equals sign. */
static bool has_option(const char *text, size_t bytes)
{
    for (size_t i = 0; i + 1 < bytes; i++) {
        const bool begins_word = i == 0 || strchr(BLANKS "\n=\"'", text[i - 1]) != NULL;

        if (begins_word && text[i] == '-' && strchr(BLANKS, text[i + 1]) == NULL)
            return true;
    }
    return false;
}

/* Without those options, the mount might show the whole cluster, or allow writes. */
static enum dfs_status refuse_options(const char *path, const char *text, size_t bytes, struct dfs_why *ret_why)
{
    dfs_why_set(ret_why, "%.200s: the options in \"%s\" would be ignored; write all options in one line OPTIONS=...",
                path, dfs_quote(text, bytes).text);
    return DFS_BAD_CONFIG;
}

/* Sets the variable of the assignment at *at, and moves *at to the next line. */
static enum dfs_status set_variable(const char *path, char **at, struct dfs_why *ret_why)
{
    const char *name = cut(at, "=", false);

    *at += strspn(*at, BLANKS);
    const char *value = cut(at, "\n", **at == '"' || **at == '\'');

    if (value == NULL || setenv(name, value, 1) != 0) {
        dfs_why_set(ret_why, "%.200s: invalid line for \"%s\"; write NAME=VALUE, and close all quotes", path,
                    dfs_quote_text(name).text);
        return DFS_BAD_CONFIG;
    }
    if (strcmp(name, "OPTIONS") == 0)
        return DFS_OK;
    if (value[0] == '-')
        return refuse_options(path, name, strlen(name), ret_why);
    if (strcasestr(name, "OPT") != NULL)
        (void)fprintf(stderr, "dfs: mount: %s: the variable %s has no effect; did you mean OPTIONS?\n", path, name);
    return DFS_OK;
}

static char *skip_export(char *at)
{
    const size_t blanks = strncmp(at, EXPORT, strlen(EXPORT)) == 0 ? strspn(at + strlen(EXPORT), BLANKS) : 0;

    return blanks > 0 ? at + strlen(EXPORT) + blanks : at;
}

static enum dfs_status set_variables(const char *path, char *at, size_t bytes, struct dfs_why *ret_why)
{
    enum dfs_status status = DFS_OK;
    size_t option_lines = 0;

    if (strlen(at) != bytes) {
        dfs_why_set(ret_why, "%.200s: the file contains zero bytes; save it as UTF-8, not UTF-16", path);
        return DFS_BAD_CONFIG;
    }
    if (strncmp(at, BYTE_ORDER_MARK, strlen(BYTE_ORDER_MARK)) == 0)
        at += strlen(BYTE_ORDER_MARK);
    while (status == DFS_OK && *(at += strspn(at, BLANKS "\n")) != '\0') {
        at = skip_export(at);
        const size_t line_bytes = strcspn(at, "\n");
        const size_t name_bytes = strspn(at, NAME_CHARS);
        const bool is_comment = *at == '#' || *at == ';';

        if (!is_comment && at[name_bytes + strspn(at + name_bytes, BLANKS)] == '=') {
            option_lines += name_bytes == strlen("OPTIONS") && strncmp(at, "OPTIONS", name_bytes) == 0;
            status = set_variable(path, &at, ret_why);
            continue;
        }
        if (!is_comment && has_option(at, line_bytes))
            return refuse_options(path, at, line_bytes, ret_why);
        if (!is_comment) /* systemd ignored such a line too, so it must not stop a mount that worked */
            (void)fprintf(stderr, "dfs: mount: %s: ignoring \"%s\": expected NAME=VALUE\n", path,
                          dfs_quote(at, line_bytes).text);
        at += line_bytes;
    }
    if (status == DFS_OK && option_lines > 1)
        (void)fprintf(stderr, "dfs: mount: %s: OPTIONS is set several times, and only the last line counts\n", path);
    return status;
}

static enum dfs_status insert_options(const char *path, int argc, char **argv, struct mount_command_line *line,
                                      struct dfs_why *ret_why)
{
    const char *options = getenv("OPTIONS");
    struct dfs_conf_text copy = {0};

    dfs_conf_text_add(&copy, "%s", options != NULL ? options : "");
    line->text = dfs_conf_text_take(&copy);
    line->argv = dfs_alloc_zero_array(strlen(line->text) + (size_t)argc + 1, sizeof *line->argv);
    line->argv[0] = argv[0];
    line->argc = 1;
    for (char *at = line->text; *(at += strspn(at, BLANKS "\n")) != '\0'; line->argc++) {
        line->argv[line->argc] = cut(&at, BLANKS "\n", true);
        if (line->argv[line->argc] == NULL) {
            dfs_why_set(ret_why, "%.200s: OPTIONS has an unterminated quote", path);
            mount_command_line_close(line);
            return DFS_BAD_CONFIG;
        }
    }
    for (int i = 1; i < argc; i++)
        line->argv[line->argc++] = argv[i];
    return DFS_OK;
}

enum dfs_status mount_env_file_read(const char *path, int argc, char **argv, struct mount_command_line *ret_line,
                                    struct dfs_why *ret_why)
{
    char *text = NULL;
    size_t bytes = 0;
    enum dfs_status status = dfs_file_read(path, FILE_BYTES_MAX, &text, &bytes, ret_why);

    if (status == DFS_OK)
        status = set_variables(path, text, bytes, ret_why);
    dfs_free(text);
    if (status != DFS_OK && status != DFS_NOT_FOUND)
        return DFS_BAD_CONFIG;
    return insert_options(path, argc, argv, ret_line, ret_why);
}

void mount_command_line_close(struct mount_command_line *line)
{
    dfs_free(line->argv);
    dfs_free(line->text);
    *line = (struct mount_command_line){0};
}
