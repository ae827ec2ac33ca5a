#include "apps/common/os/password.h"

#include "apps/common/os/file.h"
#include "core/auth/accounts.h"
#include "core/base/mac.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <termios.h>
#include <unistd.h>

/* Reads one byte at a time, because the input after the line belongs to another reader. */
static enum dfs_status read_line(int fd, char *line, struct dfs_why *ret_why)
{
    size_t count = 0;

    for (;;) {
        char c;
        const ssize_t got = read(fd, &c, 1);

        if (got < 0 && errno == EINTR)
            continue;
        if (got <= 0 || c == '\n')
            break;
        if (count == DFS_PASSWORD_BYTES_MAX) {
            dfs_why_set(ret_why, "the password is longer than %d bytes", DFS_PASSWORD_BYTES_MAX);
            return DFS_BAD_USAGE;
        }
        line[count++] = c;
    }
    if (count > 0 && line[count - 1] == '\r')
        count--;
    line[count] = '\0';
    if (count == 0) {
        dfs_why_set(ret_why, "the password is empty");
        return DFS_BAD_USAGE;
    }
    return DFS_OK;
}

static enum dfs_status ask(const char *prompt, char *line, struct dfs_why *ret_why)
{
    struct termios old;
    struct termios quiet;
    enum dfs_status status;

    (void)fprintf(stderr, "%s", prompt);
    (void)fflush(stderr);
    (void)tcgetattr(STDIN_FILENO, &old);
    quiet = old;
    quiet.c_lflag &= ~(tcflag_t)ECHO;
    (void)tcsetattr(STDIN_FILENO, TCSAFLUSH, &quiet);
    status = read_line(STDIN_FILENO, line, ret_why);
    (void)tcsetattr(STDIN_FILENO, TCSAFLUSH, &old);
    (void)fprintf(stderr, "\n");
    return status;
}

enum dfs_status dfs_password_read(const char *file, const char *prompt, bool twice,
                                  char password[DFS_PASSWORD_BYTES_MAX + 1], struct dfs_why *ret_why)
{
    char again[DFS_PASSWORD_BYTES_MAX + 1];
    enum dfs_status status;

    if (file != NULL) {
        int fd = -1;

        if (dfs_file_open(file, &fd, ret_why) != DFS_OK)
            return DFS_BAD_USAGE;
        status = read_line(fd, password, ret_why);
        (void)close(fd);
        return status;
    }
    if (!isatty(STDIN_FILENO))
        return read_line(STDIN_FILENO, password, ret_why);
    status = ask(prompt, password, ret_why);
    if (status != DFS_OK || !twice)
        return status;
    status = ask("repeat the password: ", again, ret_why);
    if (status == DFS_OK && strcmp(password, again) != 0) {
        dfs_why_set(ret_why, "the passwords do not match");
        status = DFS_BAD_USAGE;
    }
    dfs_wipe(again, sizeof again);
    return status;
}

enum dfs_status dfs_password_read_new(const char *file, const char *prompt, bool twice,
                                      char password[DFS_PASSWORD_BYTES_MAX + 1], struct dfs_why *ret_why)
{
    const enum dfs_status status = dfs_password_read(file, prompt, twice, password, ret_why);

    if (status != DFS_OK)
        return status;
    const size_t mark = dfs_password_mark_bytes(password, strlen(password));
    const size_t count = strlen(password) - mark;

    memmove(password, password + mark, count + 1);
    if (count == 0 || strncmp(password, "\xff\xfe", 2) == 0 || strncmp(password, "\xfe\xff", 2) == 0) {
        dfs_why_set(ret_why, "the password is %s", count == 0 ? "empty" : "in UTF-16; save the file as UTF-8");
        return DFS_BAD_USAGE;
    }
    if (password[count - 1] == ' ' || password[count - 1] == '\t')
        (void)fprintf(stderr, "warning: the password ends with white space, which counts as part of it\n");
    return DFS_OK;
}
