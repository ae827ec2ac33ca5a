/*
 * setting_anchor.h - ties a policy or lifecycle setting to the state of the bucket for which it was stored.
 *
 * An anchor is an extended attribute of the bucket's directory, with a unique name that the setting's file has in a
 * property. An anchor that ends leaves a mark. The setting is suspended if the directory has only other anchors or the
 * mark of its kind. A tree command that brings another state of the bucket replaces the attributes before any object,
 * so the setting neither publishes nor expires what comes in. A source that never was a bucket, such as a website that
 * is deployed with rsync -aX, only removes the attributes, and suspends nothing.
 *
 * Comparing the setting with its copy would not do: a large one has no copy, and of two concurrent changes, one may
 * write the file last and the other the copy. A file without the property, such as one of release 0.5, always applies.
 */
#ifndef DFS_CORE_S3_RULES_SETTING_ANCHOR_H
#define DFS_CORE_S3_RULES_SETTING_ANCHOR_H

#include "core/s3/rules/setting.h"
#include "core/wire/xattrs.h"

#define S3_ANCHOR_PROPERTY_BYTES 32

/* Other kinds do no harm to foreign objects, and nothing but a request may lift a public access block. */
bool s3_anchor_is_needed(enum s3_setting_kind kind);

/* Names the anchor of a setting that was stored as `file`, and encodes it. Its value is the bucket's inode. */
void s3_anchor_make(struct s3_setting *setting, const struct dfs_id *file, struct dfs_xattrs_text *ret_xattr);
/* The name of the property has the file's version, so it means nothing if it lands on a successor. */
const char *s3_anchor_property(uint64_t version, char ret_name[S3_ANCHOR_PROPERTY_BYTES]);
/* Sets `ret_anchor` from the answer to a LOOK at the setting's file; "": it has none. */
void s3_anchor_read(const struct dfs_m_looked *file, char ret_anchor[S3_ANCHOR_BYTES]);

/* Whether the bucket has something else in place of the anchor. It was asked for with details, and the right `r`. */
bool s3_anchor_is_lost(const struct s3_setting *setting, const struct dfs_m_looked *bucket);

struct s3_outdated_anchor {
    struct dfs_xattrs_text anchor; /* to remove */
    struct dfs_xattrs_text mark;   /* to set before that */
};

/* Advances *rest past the next anchor that a change of this kind ends, and encodes that. Those are the anchors of the
 * kind, and all that were copied from another directory. false: there is none. */
[[nodiscard]] bool s3_anchor_next_outdated(struct dfs_text *rest, enum s3_setting_kind kind, uint64_t inode,
                                           struct s3_outdated_anchor *ret_outdated);

#endif
