/*
 * settings.h - the cache of bucket settings. Each is the file .s3/buckets/user-GATEWAY/BUCKET/KIND.
 *
 * The gateway's account cannot look at buckets, so it finds the file by name. It then checks with the author's token
 * that the bucket still has the recorded inode, and is no other directory of the same name.
 */
#ifndef DFS_CORE_S3_SERVER_SETTINGS_H
#define DFS_CORE_S3_SERVER_SETTINGS_H

#include "core/s3/format/names.h"
#include "core/s3/server/author.h"

enum s3_standing {
    S3_SETTING_UNAVAILABLE, /* it cannot be read at present */
    S3_SETTING_ABSENT,
    S3_SETTING_INVALID, /* the file is malformed, or another account wrote it */
    /* With the following, the setting is known. */
    S3_SETTING_DISABLED, /* its author has lost access, so its bucket is unchecked */
    S3_SETTING_ORPHANED, /* its bucket is gone */
    S3_SETTING_OUTDATED, /* its bucket was replaced by another state of it (rules/setting_anchor.h) */
    S3_SETTING_IN_FORCE,
};

struct s3_reading {
    enum s3_standing standing;
    struct s3_setting *setting; /* to keep it, use s3_setting_assign */
    uint64_t version;           /* of the file */
    dfs_time_ns valid_until;    /* on the monotonic clock */
};

#define S3_SETTING_FAILURE s3_error(S3_SLOW_DOWN, "The gateway cannot read the bucket's settings; try again.")

/* All zeros is not waiting. */
struct s3_reader {
    struct s3_cached *cached;
    struct dfs_list link;
    uint64_t load; /* the first that is recent enough */
    void (*notify)(struct s3_reader *reader, const struct s3_reading *reading);
};

struct s3_settings *s3_settings_new(struct dfs_s3 *s3);
void s3_settings_free(struct s3_settings *settings); /* when no reader waits */

/* Calls `notify` once, possibly at once, with a state that is at most setting_ns older than this call. */
void s3_settings_read(struct s3_settings *settings, const struct s3_setting_name *name, struct s3_reader *reader,
                      void (*notify)(struct s3_reader *reader, const struct s3_reading *reading));
void s3_reader_cancel(struct s3_reader *reader); /* harmless if it is not waiting */
/* Later reads get no state from before this call. */
void s3_settings_expire(struct s3_settings *settings, const struct s3_setting_name *name);

/* The directory of all settings, with a '/' at its end. false: the auth server has not named the gateway's account,
 * because it has not answered yet. */
bool s3_settings_directory(const struct dfs_s3 *s3, char ret_path[S3_PATH_BYTES]);
bool s3_settings_path(const struct dfs_s3 *s3, const struct s3_setting_name *name, char ret_path[S3_PATH_BYTES]);

#endif
