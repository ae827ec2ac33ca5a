#include "core/s3/server/author.h"

#include "core/s3/server/gateway.h"

uint32_t s3_public_actions(const struct dfs_s3_config *config)
{
    if (config->anonymous == DFS_S3_ANONYMOUS_NONE)
        return 0;
    return config->anonymous == DFS_S3_ANONYMOUS_WRITE ? S3_ALL_ACTIONS : S3_ALL_ACTIONS & ~S3_WRITING_ACTIONS;
}

static void on_key(struct s3_key_user *user, struct s3_error error)
{
    struct s3_author *author = dfs_container_of(user, struct s3_author, user);

    if (error.code == S3_OK)
        error = s3_key_use_account(user->key, &author->account);
    author->notify(author, error.code == S3_UNKNOWN_KEY ? s3_error(S3_ACCESS_DENIED, S3_AUTHOR_IS_GONE) : error);
}

static void use(struct dfs_s3 *s3, const struct s3_setting *setting, bool must_read, struct s3_author *author,
                void (*notify)(struct s3_author *author, struct s3_error error))
{
    const uint32_t actions =
        setting->name.kind == S3_LIFECYCLE ? S3_ALL_ACTIONS : setting->policy.actions & s3_public_actions(&s3->config);
    struct s3_key_name name = s3_key_name_of(setting->name.bucket);

    DFS_ASSERT(author->user.key == NULL && author->account == NULL && setting->author_id != 0);
    dfs_store_be64(name.author, setting->author_id);
    name.writes = (actions & S3_WRITING_ACTIONS) != 0;
    name.reads = (actions & S3_READING_ACTIONS) != 0 || !name.writes || must_read;
    author->notify = notify;
    s3_key_use(&s3->keys, name, &author->user, on_key);
}

void s3_author_use(struct dfs_s3 *s3, const struct s3_setting *setting, struct s3_author *author,
                   void (*notify)(struct s3_author *author, struct s3_error error))
{
    use(s3, setting, false, author, notify);
}

void s3_author_use_for_check(struct dfs_s3 *s3, const struct s3_setting *setting, struct s3_author *author,
                             void (*notify)(struct s3_author *author, struct s3_error error))
{
    use(s3, setting, setting->anchor[0] != '\0', author, notify);
}

void s3_author_leave(struct s3_author *author)
{
    s3_key_leave(&author->user);
    if (author->account != NULL)
        s3_account_leave(author->account);
    author->account = NULL;
}
