/* age.h - encrypts and decrypts a stream with age(1), which releases only plaintext that it has authenticated. */
#ifndef DFS_APPS_CLI_BACKUP_AGE_H
#define DFS_APPS_CLI_BACKUP_AGE_H

#include "apps/common/os/password.h"

#include <sys/types.h>

struct age_key {
    const char *option; /* of age, with `value`; NULL: the passphrase */
    const char *value;
    char passphrase[DFS_PASSWORD_BYTES_MAX + 1];
};

struct age {
    pid_t pid;
    int plaintext; /* a pipe */
    int errors;
    int terminal;
    bool encrypts;
};

enum age_kind { AGE_NONE, AGE_PASSPHRASE, AGE_PUBLIC_KEY };
enum age_kind age_kind_of(int file);

/* As dfs_password_read. */
enum dfs_status age_read_passphrase(const char *file, bool is_new, struct age_key *key, struct dfs_why *ret_why);

/* `file` has or gets the ciphertext. Always call age_finish afterwards. */
enum dfs_status age_start(struct age *age, const struct age_key *key, bool encrypts, int file, struct dfs_why *ret_why);
/* Returns age's failure, which explains a broken stream, or else `status`. */
enum dfs_status age_finish(struct age *age, enum dfs_status status, struct dfs_why *ret_why);

#endif
