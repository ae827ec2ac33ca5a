/* recipient.h - reads or creates the value of the setting backup_recipient: public keys to which age(1) can encrypt. */
#ifndef DFS_APPS_COMMON_BACKUP_RECIPIENT_H
#define DFS_APPS_COMMON_BACKUP_RECIPIENT_H

#include "core/base/limits.h"
#include "core/base/status.h"
#include "core/conf/text.h"

/*
 * `typed` is a key (age, SSH Ed25519 or SSH RSA), several on lines of their own, or the name of a file with such lines.
 * The result has one key on each line, without comments, and is itself valid input. The program age is not needed.
 *
 * BAD_CONFIG, or the status of a file that cannot be read: ret_why says what is wrong, and never quotes a private key.
 */
enum dfs_status dfs_recipient_parse(const char *typed, char ret_keys[DFS_RECIPIENT_BYTES_MAX + 1],
                                    struct dfs_why *ret_why);

/* An age key pair, as age-keygen writes it. The caller wipes it. */
struct dfs_backup_key {
    char identity[80];  /* AGE-SECRET-KEY-1... */
    char recipient[64]; /* age1... */
};

/* The program age is not needed. */
enum dfs_status dfs_backup_key_create(struct dfs_backup_key *ret_key, struct dfs_why *ret_why);

#endif
