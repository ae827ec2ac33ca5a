/* author.h - the use of a client with the token of a setting's author, which is limited to the bucket. */
#ifndef DFS_CORE_S3_SERVER_AUTHOR_H
#define DFS_CORE_S3_SERVER_AUTHOR_H

#include "core/s3/rules/setting.h"
#include "core/s3/server/keys.h"

/* All zeros is not in use. */
struct s3_author {
    struct s3_key_user user;
    struct s3_account *account; /* after S3_OK */
    /* May be called at once, and with an error also after S3_OK. S3_ACCESS_DENIED: the author is gone, or has lost its
     * keys or its access to the bucket. */
    void (*notify)(struct s3_author *author, struct s3_error error);
};

#define S3_AUTHOR_IS_GONE "The account that stored the bucket's setting has lost its access; store the setting again."

/* The actions that policies may grant at this gateway. */
uint32_t s3_public_actions(const struct dfs_s3_config *config);

/* The token has only the modes that the setting needs. */
void s3_author_use(struct dfs_s3 *s3, const struct s3_setting *setting, struct s3_author *author,
                   void (*notify)(struct s3_author *author, struct s3_error error));
/* The same, but the token can also read the bucket's extended attributes if the setting has an anchor. */
void s3_author_use_for_check(struct dfs_s3 *s3, const struct s3_setting *setting, struct s3_author *author,
                             void (*notify)(struct s3_author *author, struct s3_error error));
void s3_author_leave(struct s3_author *author); /* after its calls have ended; harmless if it is not in use */

#endif
