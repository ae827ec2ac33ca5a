/*
 * setting_copy.h - the copies of a bucket's settings, in the extended attributes user.dfs.s3.KIND of its directory.
 *
 * They go wherever the directory goes: into snapshots, the trash and mirrors. Anybody who can write to it can forge
 * them, so they have no effect until an account stores them again. An empty one stands for a document that did not fit.
 */
#ifndef DFS_CORE_S3_RULES_SETTING_COPY_H
#define DFS_CORE_S3_RULES_SETTING_COPY_H

#include "core/s3/rules/setting.h"
#include "core/wire/xattrs.h"

/* `all`: the directory's attributes. false: they have no copy of this kind. Otherwise it is added to `document`. */
bool s3_setting_copy_find(struct dfs_text all, enum s3_setting_kind kind, struct s3_text *document);

/* Encodes the attribute that is to join `all`. false: the document does not fit, so the attribute is empty. */
bool s3_setting_copy_encode(struct dfs_text all, enum s3_setting_kind kind, const struct s3_text *document,
                            struct dfs_xattrs_text *ret_xattr);

/* The same for user.dfs.s3.versioning. The first returns false if there is no valid copy. */
bool s3_versioning_copy_find(struct dfs_text all, struct dfs_w_versioning *ret_versioning);
void s3_versioning_copy_encode(const struct dfs_w_versioning *versioning, struct dfs_xattrs_text *ret_xattr);

#endif
