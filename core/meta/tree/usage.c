#include "core/meta/tree/usage.h"

#include "core/base/minmax.h"
#include "core/base/utf8.h"
#include "core/meta/state/uploads.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define NAME_SHOWN_BYTES 72

static struct dfs_w_quota quota_of(struct dfs_text name, const struct meta_usage *usage, struct meta_limits limits)
{
    return (struct dfs_w_quota){.name = name,
                                .files = (uint64_t)usage->files,
                                .bytes = meta_total_saturated(usage->bytes),
                                .trash_bytes = meta_total_saturated(usage->trash_bytes),
                                .files_max = limits.files,
                                .bytes_max = limits.bytes};
}

struct dfs_w_quota meta_quota_of_folder(const struct dfs_meta *meta, const struct meta_folder *folder,
                                        char path[DFS_PATH_BYTES_MAX])
{
    const size_t bytes =
        folder->path == 0 ? 0 : meta_path_write(meta->ns, meta_path_at(&meta->ns->paths, folder->path), path);

    return quota_of((struct dfs_text){path, (uint32_t)bytes}, &folder->usage, meta_folder_limits(folder));
}

struct dfs_w_quota meta_quota_of_account(const struct meta_account *account)
{
    struct dfs_w_quota quota = quota_of(dfs_text_of(account->name), &account->usage, account->limits);

    quota.is_account = 1;
    if (quota.trash_bytes > quota.bytes) /* its versions share blocks, or have holes */
        quota.trash_bytes = quota.bytes;
    return quota;
}

struct dfs_w_links meta_quota_links(const struct dfs_meta *meta, const struct dfs_w_quota *quota)
{
    const struct meta_account *account =
        quota->is_account != 0 ? meta_accounts_find(&meta->ns->accounts, quota->name.at, quota->name.count) : NULL;

    if (account == NULL)
        return (struct dfs_w_links){.count = 0};
    const bool is_limited = account->links_max != META_UNLIMITED;

    return (struct dfs_w_links){account->links, is_limited, is_limited ? account->links_max : 0};
}

uint64_t meta_account_pending(const struct dfs_meta *meta, const struct meta_account *account)
{
    uint64_t bytes = 0;

    dfs_list_each(at, &meta->uploads->all)
    {
        const struct meta_upload *upload = dfs_container_of(at, struct meta_upload, all);

        bytes += upload->account == account ? upload->pending_bytes : 0;
    }
    return bytes;
}

bool meta_quota_next(const struct dfs_meta *meta, uint64_t *after, char path[DFS_PATH_BYTES_MAX],
                     struct dfs_w_quota *ret_quota)
{
    if (meta->ns->replaying || *after == UINT64_MAX)
        return false;
    const struct meta_folder *folder = meta_folders_limited_from(&meta->ns->folders, *after + 1);
    const struct meta_account *account = meta_accounts_from(&meta->ns->accounts, *after + 1);

    while (account != NULL && !meta_account_is_limited(account))
        account = meta_account_next(account);
    if (account != NULL && (folder == NULL || account->key < folder->number)) {
        *after = account->key;
        *ret_quota = meta_quota_of_account(account);
    } else if (folder != NULL) {
        *after = folder->number;
        *ret_quota = meta_quota_of_folder(meta, folder, path);
    }
    return account != NULL || folder != NULL;
}

static uint64_t percent(uint64_t used, uint64_t limit)
{
    if (limit == DFS_UNLIMITED)
        return 0;
    return used >= limit ? 100 : (uint64_t)((meta_total)used * 100 / limit);
}

uint32_t meta_quota_percent(const struct dfs_w_quota *quota)
{
    return (uint32_t)dfs_max(percent(quota->files, quota->files_max), percent(quota->bytes, quota->bytes_max));
}

bool meta_quota_is_visible(const struct meta_peer *peer, const struct dfs_w_quota *quota)
{
    const char *scope = peer->claims.scope;
    const struct dfs_text name = quota->name;

    if (quota->is_account != 0)
        return dfs_scope_allows(scope, 'a', "", 0) ||
               (name.count == strlen(peer->claims.subject) && memcmp(name.at, peer->claims.subject, name.count) == 0);
    return dfs_scope_allows(scope, 'r', name.at, name.count) || dfs_scope_allows(scope, 'w', name.at, name.count) ||
           dfs_scope_leads_through(scope, name.at, name.count);
}

const char *meta_size_words(uint64_t bytes, char ret_words[META_SIZE_WORDS_BYTES])
{
    const char *prefix = "KMGTPE";
    uint64_t tenths = bytes / 100;

    for (; tenths >= 10000; tenths /= 1000)
        prefix++;
    if (bytes < 1000)
        (void)snprintf(ret_words, META_SIZE_WORDS_BYTES, "%u B", (unsigned)bytes);
    else
        (void)snprintf(ret_words, META_SIZE_WORDS_BYTES, "%u.%u %cB", (unsigned)tenths / 10, (unsigned)tenths % 10,
                       *prefix);
    return ret_words;
}

const char *meta_quota_words(const struct dfs_w_quota *quota, bool of_files, char ret_words[META_QUOTA_WORDS_BYTES])
{
    const struct dfs_text name = quota->name;
    const char *kind = name.count > NAME_SHOWN_BYTES ? "directory ..." : "directory /";
    uint32_t skip = name.count > NAME_SHOWN_BYTES ? name.count - NAME_SHOWN_BYTES : 0;
    char sizes[2][META_SIZE_WORDS_BYTES];
    char amounts[64];

    while (skip < name.count && dfs_utf8_continues(name.at[skip]))
        skip++; /* not within a character */
    if (of_files)
        (void)snprintf(amounts, sizeof amounts, "%" PRIu64 " of %" PRIu64 " files", quota->files, quota->files_max);
    else
        (void)snprintf(amounts, sizeof amounts, "%s of %s", meta_size_words(quota->bytes, sizes[0]),
                       meta_size_words(quota->bytes_max, sizes[1]));
    (void)snprintf(ret_words, META_QUOTA_WORDS_BYTES, "%s%.*s uses %s", quota->is_account != 0 ? "account " : kind,
                   (int)(name.count - skip), name.at + skip, amounts);
    return ret_words;
}

const char *meta_links_words(struct dfs_text account, struct dfs_w_links links, char ret_words[META_QUOTA_WORDS_BYTES])
{
    (void)snprintf(ret_words, META_QUOTA_WORDS_BYTES, "account %.*s uses %" PRIu64 " of %" PRIu64 " hard links",
                   (int)account.count, account.at, links.count, links.max);
    return ret_words;
}

struct meta_quota_census meta_quota_census(const struct dfs_meta *meta)
{
    struct meta_quota_census census = {.nearly_full = 0};
    struct dfs_w_quota quota;
    char path[DFS_PATH_BYTES_MAX];

    for (uint64_t after = 0; meta_quota_next(meta, &after, path, &quota);) {
        const struct dfs_w_links links = meta_quota_links(meta, &quota);
        /* A limit of 0 forbids links, which is no reason for a warning. */
        const uint64_t links_used = links.max > 0 ? percent(links.count, links.max) : 0;
        const uint32_t used = (uint32_t)dfs_max(meta_quota_percent(&quota), links_used);

        census.nearly_full += used >= META_QUOTA_NEARLY_FULL_PERCENT;
        if (used <= census.percent)
            continue;
        census.percent = used;
        if (used > meta_quota_percent(&quota))
            (void)meta_links_words(quota.name, links, census.fullest);
        else
            (void)meta_quota_words(&quota, percent(quota.bytes, quota.bytes_max) < used, census.fullest);
    }
    return census;
}

/* The directory itself, or the closest one above. A removed entry is not an error for df. */
static const struct meta_folder *folder_for_space(const struct meta_namespace *ns, const struct dfs_m_space *body)
{
    const struct meta_folder *folder = body->at != 0 ? meta_folders_find_entry(&ns->folders, body->at)
                                                     : meta_namespace_folder(ns, body->path.at, body->path.count);
    const struct meta_version *version = meta_namespace_entry(ns, body->at);
    struct meta_place place;

    if (folder != NULL)
        return folder;
    meta_namespace_follow(ns, body->path.at, body->path.count, &place);
    return meta_folder_at(&ns->folders,
                          version != NULL ? meta_path_at(&ns->paths, version->path)->folder : place.folder);
}

static meta_total left_in(const struct meta_folder *folder, bool of_files)
{
    const struct meta_limits limits = meta_folder_limits(folder);

    if ((of_files ? limits.files : limits.bytes) == META_UNLIMITED)
        return META_UNLIMITED;
    return of_files ? (meta_total)limits.files - folder->usage.files : limits.bytes - folder->usage.bytes;
}

void meta_quotas_for_space(struct dfs_meta *meta, const struct meta_peer *peer, const struct dfs_m_space *body,
                           struct dfs_m_space_done *done)
{
    const struct meta_namespace *ns = meta->ns;
    const struct meta_account *account =
        meta_accounts_find(&ns->accounts, peer->claims.subject, strlen(peer->claims.subject));
    const struct meta_folder *tightest[2] = {NULL, NULL}; /* by bytes, and by files */
    char *paths = dfs_arena_take(&meta->scratch, 2, DFS_PATH_BYTES_MAX);

    done->quotas = dfs_arena_take(&meta->scratch, 3, sizeof *done->quotas);
    DFS_ASSERT(paths != NULL && done->quotas != NULL);
    for (const struct meta_folder *at = folder_for_space(ns, body); at != NULL; at = meta_folder_parent(ns, at)) {
        if (at->quota == NULL)
            continue;
        const struct dfs_w_quota quota = meta_quota_of_folder(meta, at, paths);

        for (size_t i = 0; i < 2 && meta_quota_is_visible(peer, &quota); i++) {
            if (tightest[i] == NULL || left_in(at, i == 1) < left_in(tightest[i], i == 1))
                tightest[i] = at;
        }
    }
    if (tightest[0] != NULL)
        done->quotas[done->quotas_count++] = meta_quota_of_folder(meta, tightest[0], paths);
    if (tightest[1] != NULL && tightest[1] != tightest[0])
        done->quotas[done->quotas_count++] = meta_quota_of_folder(meta, tightest[1], paths + DFS_PATH_BYTES_MAX);
    if (account != NULL && meta_is_limited(account->limits))
        done->quotas[done->quotas_count++] = meta_quota_of_account(account);
}
