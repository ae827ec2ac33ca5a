/*
 * password.h - reads a password from a file, a terminal or standard input. Never from the command line, which all users
 * of the machine can see.
 */
#ifndef DFS_APPS_COMMON_PASSWORD_H
#define DFS_APPS_COMMON_PASSWORD_H

#include "core/base/limits.h"
#include "core/base/status.h"
#include "core/conf/text.h"

/*
 * Reads the first line of `file`. Without a file it asks on the terminal without echo; `twice`: for a new password,
 * which is typed again. If standard input is no terminal, it reads the first line from there. The caller wipes the
 * password.
 *
 * BAD_USAGE: it is empty or too long, the two differ, or the file cannot be read. ret_why says which.
 */
enum dfs_status dfs_password_read(const char *file, const char *prompt, bool twice,
                                  char ret_password[DFS_PASSWORD_BYTES_MAX + 1], struct dfs_why *ret_why);

/* The same for a password that is being set. It drops a byte order mark, and warns of white space at the end. Logins
 * send the mark, because earlier releases made it part of the password; the auth server also tries without it. */
enum dfs_status dfs_password_read_new(const char *file, const char *prompt, bool twice,
                                      char ret_password[DFS_PASSWORD_BYTES_MAX + 1], struct dfs_why *ret_why);

#endif
