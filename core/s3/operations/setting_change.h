/*
 * setting_change.h - stores or deletes a setting of the request's bucket. The gateway's own account changes its file,
 * and the request's account then changes its copy and its anchor (rules/setting_copy.h, setting_anchor.h).
 */
#ifndef DFS_CORE_S3_OPERATIONS_SETTING_CHANGE_H
#define DFS_CORE_S3_OPERATIONS_SETTING_CHANGE_H

#include "core/s3/server/exchange.h"
#include "core/wire/xattrs.h"
#include "core/s3/rules/setting_anchor.h"

/* After any error but S3_INTERNAL, nothing has changed. Its message lasts for the call. */
typedef void (*s3_changed)(struct s3_exchange *exchange, struct s3_error error);

/* It is the exchange's work, or the first member of that. */
struct s3_change {
    struct s3_work work;
    struct s3_setting_name name;
    bool has_name;              /* the bucket can have settings */
    struct s3_setting *setting; /* NULL: it is deleted */
    bool has_changed;           /* the last one has stored a file, or found one to delete */

    /* Private */
    struct s3_exchange *exchange;
    struct s3_text file;
    struct dfs_id file_id;
    uint64_t file_version;
    uint64_t inode;                /* of the bucket */
    struct dfs_xattrs_text before; /* its attributes before the file was changed */
    struct dfs_text unchecked;     /* the rest of them, which may have outdated anchors */
    struct s3_outdated_anchor outdated;
    struct s3_call call;
    s3_changed done;
};

/* As s3_work_new. */
void *s3_change_new(struct s3_exchange *exchange, size_t bytes, enum s3_setting_kind kind);

/* Gives the change a new setting of this kind, and returns its empty document. */
struct s3_text *s3_change_begin(struct s3_change *change, enum s3_setting_kind kind);
void s3_change_begin_deletion(struct s3_change *change, enum s3_setting_kind kind);
/* Parses that document, and checks that the account and the gateway's configuration allow it. */
struct s3_error s3_change_check(struct s3_change *change);

/* Applies the exchange's change, and calls `done`, which may begin another. */
void s3_change_apply(struct s3_exchange *exchange, s3_changed done);

#endif
