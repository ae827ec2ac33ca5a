/*
 * usage.c - USAGE, SET_QUOTA and QUOTAS.
 */
#include "core/meta/access/audit.h"
#include "core/meta/admit/admit.h"
#include "core/meta/persist/apply.h"
#include "core/meta/persist/folders.h"
#include "core/meta/tree/scope.h"
#include "core/meta/tree/usage.h"

#include "core/meta/persist/append.h"
#include "core/meta/tree/item.h"
#include "core/meta/state/tally.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define INVALID_ACCOUNT "invalid account name"

static bool is_account_name(struct dfs_text name)
{
    return name.count <= DFS_USER_BYTES_MAX && meta_path_is_valid(name.at, name.count);
}

static struct dfs_w_quota usage_of_account(const struct dfs_meta *meta, struct dfs_text name)
{
    const struct meta_account *account = meta_accounts_find(&meta->ns->accounts, name.at, name.count);
    struct dfs_w_quota quota = {.is_account = 1, .name = name, .files_max = DFS_UNLIMITED, .bytes_max = DFS_UNLIMITED};

    if (account != NULL) {
        quota = meta_quota_of_account(account);
        quota.pending_bytes = meta_account_pending(meta, account);
    }
    return quota;
}

static struct meta_result send_account(struct dfs_meta *meta, const struct meta_request *request,
                                       struct dfs_text wanted)
{
    const struct meta_peer *peer = request->peer;

    if (wanted.count > 0 && !is_account_name(wanted))
        return meta_status(DFS_BAD_REQUEST, INVALID_ACCOUNT);
    const struct dfs_w_quota usage =
        usage_of_account(meta, wanted.count > 0 ? wanted : dfs_text_of(peer->claims.subject));
    const struct dfs_m_usage_done done = {.usage = usage, .links = meta_quota_links(meta, &usage)};

    if (!meta_quota_is_visible(peer, &done.usage) && !meta_scope_allows(peer, "a", dfs_text_of("")))
        return meta_denied(meta);
    return meta_answer(meta, request, &done);
}

/* A directory that holds only trash is not listed, but has a usage. */
static struct meta_result send_path(struct dfs_meta *meta, const struct meta_request *request, struct dfs_text path)
{
    const struct meta_folder *folder = meta_namespace_folder(meta->ns, path.at, path.count);
    const struct meta_usage file = meta_usage_of_name(meta_find(meta, path, DFS_KIND_ANY).version);
    struct dfs_m_usage_done done = {.usage = {.name = path,
                                              .files = 1,
                                              .bytes = (uint64_t)file.bytes,
                                              .files_max = DFS_UNLIMITED,
                                              .bytes_max = DFS_UNLIMITED}};
    char text[DFS_PATH_BYTES_MAX];

    if (file.files == 0 && (folder == NULL || (!folder->made && folder->names == 0)))
        return meta_status(DFS_NOT_FOUND, NULL);
    if (file.files == 0) {
        done.usage = meta_quota_of_folder(meta, folder, text);
        done.trash_limit = meta_trash_limit(meta_folder_limits(folder));
    }
    return meta_answer(meta, request, &done);
}

struct meta_intent meta_intent_usage(struct dfs_m_usage *body)
{
    return (struct meta_intent){
        .target = {.path = body->is_account != 0 ? NULL : &body->path, .modes = "r", .reach = META_REACH_TREE}};
}

struct meta_result meta_on_usage(struct dfs_meta *meta, struct meta_request *request, const struct dfs_m_usage *body)
{
    return body->is_account != 0 ? send_account(meta, request, body->path) : send_path(meta, request, body->path);
}

static bool is_limit(uint8_t is_set, uint64_t limit)
{
    return is_set == 0 || limit <= INT64_MAX || limit == DFS_UNLIMITED;
}

static bool limits_trash(const struct dfs_m_set_quota *body)
{
    return body->sets_trash != 0 && body->trash_max != DFS_UNLIMITED;
}

static enum dfs_status refusal(const struct dfs_m_set_quota *body, const struct meta_found *found,
                               const char **ret_words)
{
    *ret_words = "a limit must be less than 2^63";
    if (!is_limit(body->sets_files, body->files_max) || !is_limit(body->sets_bytes, body->bytes_max) ||
        !is_limit(body->sets_links, body->links_max) || !is_limit(body->sets_trash, body->trash_max))
        return DFS_BAD_REQUEST;
    *ret_words = "only a directory can have a limit on its trash; an account's size includes its trash";
    if (body->is_account != 0 && limits_trash(body))
        return DFS_BAD_REQUEST;
    *ret_words = INVALID_ACCOUNT;
    if (body->is_account != 0)
        return is_account_name(body->path) ? DFS_OK : DFS_BAD_REQUEST;
    *ret_words = "only an account can have a limit on hard links; a directory's limit on files counts every name";
    if (body->sets_links != 0)
        return DFS_BAD_REQUEST;
    *ret_words = "only a directory can have a quota";
    if (found->version != NULL)
        return DFS_NOT_A_FOLDER;
    *ret_words = "no such directory; create it with dfs mkdir";
    return found->folder != NULL ? DFS_OK : DFS_NOT_FOUND;
}

static struct meta_limits limits_after(struct meta_limits limits, const struct dfs_m_set_quota *body)
{
    return (struct meta_limits){.files = body->sets_files != 0 ? body->files_max : limits.files,
                                .bytes = body->sets_bytes != 0 ? body->bytes_max : limits.bytes,
                                .trash_bytes = body->sets_trash != 0 ? body->trash_max : limits.trash_bytes};
}

static void audit(struct dfs_meta *meta, const struct meta_peer *peer, const struct dfs_m_set_quota *body,
                  struct meta_limits limits, uint64_t links_max)
{
    char text[DFS_PATH_BYTES_MAX + 176];
    char bytes[32] = "";
    char files[32] = "";
    char links[40] = "";
    char trash[40] = "";

    if (limits.bytes != META_UNLIMITED)
        (void)snprintf(bytes, sizeof bytes, ", %" PRIu64 " bytes", limits.bytes);
    if (limits.files != META_UNLIMITED)
        (void)snprintf(files, sizeof files, ", %" PRIu64 " files", limits.files);
    if (limits.trash_bytes != META_UNLIMITED)
        (void)snprintf(trash, sizeof trash, ", %" PRIu64 " bytes of trash", limits.trash_bytes);
    if (links_max != META_UNLIMITED)
        (void)snprintf(links, sizeof links, ", %" PRIu64 " hard links", links_max);
    (void)snprintf(text, sizeof text, "%s%.*s%s%s%s%s", body->is_account != 0 ? "account " : "/", (int)body->path.count,
                   body->path.at, bytes, files, links, trash);
    meta_audit(meta, peer, meta_is_limited(limits) || links_max != META_UNLIMITED ? "quota set" : "quota removed", text,
               strlen(text));
}

static void limit_account(struct dfs_meta *meta, const struct meta_peer *peer, const struct dfs_m_set_quota *body)
{
    const struct meta_account *account = meta_accounts_take(&meta->ns->accounts, body->path.at, body->path.count);
    const struct meta_limits limits = limits_after(account->limits, body);
    const uint64_t links_max = body->sets_links != 0 ? body->links_max : account->links_max;

    meta_append(meta, META_RECORD_QUOTA,
                &(struct meta_r_quota){body->path, limits.files, limits.bytes, links_max != META_UNLIMITED, links_max});
    audit(meta, peer, body, limits, links_max);
}

static void limit_directory(struct dfs_meta *meta, const struct meta_peer *peer, const struct dfs_m_set_quota *body,
                            const struct meta_folder *folder)
{
    const struct meta_limits limits = limits_after(meta_folder_limits(folder), body);
    struct meta_r_folder record;

    meta_folder_record(meta->ns, folder, &record);
    record.has_quota = meta_is_limited(limits);
    record.files_max = limits.files;
    record.bytes_max = limits.bytes;
    record.trash_limit = meta_trash_limit(limits);
    if (record.has_quota != 0 && !folder->made)
        record.made = record.is_keyless = 1;
    meta_append(meta, META_RECORD_FOLDER, &record);
    audit(meta, peer, body, limits, META_UNLIMITED);
}

struct meta_intent meta_intent_set_quota(struct dfs_m_set_quota *body)
{
    return (struct meta_intent){
        .operation = &body->operation,
        .appends = META_APPENDS_ALWAYS,
        .is_admin = body->is_account != 0,
        .limited = body->is_account != 0 ? body->path : (struct dfs_text){.count = 0},
        .target = {.path = body->is_account != 0 ? NULL : &body->path, .modes = "a", .reach = META_REACH_TREE}};
}

struct meta_result meta_on_set_quota(struct dfs_meta *meta, struct meta_request *request,
                                     const struct dfs_m_set_quota *body)
{
    const struct dfs_text path = body->is_account != 0 ? dfs_text_of("") : body->path;
    const struct meta_found found = meta_find(meta, path, DFS_KIND_ANY);
    const char *words;

    const enum dfs_status status = refusal(body, &found, &words);

    if (status != DFS_OK)
        return meta_status(status, words);
    meta_append_group(meta);
    if (body->is_account != 0)
        limit_account(meta, request->peer, body);
    else
        limit_directory(meta, request->peer, body, found.folder);
    return (struct meta_result){.is_applied = true};
}

struct meta_result meta_on_quotas(struct dfs_meta *meta, struct meta_request *request, const struct dfs_m_quotas *body)
{
    struct dfs_w_quota quotas[DFS_QUOTAS_PAGE_MAX];
    struct dfs_w_links links[DFS_QUOTAS_PAGE_MAX];
    struct dfs_w_trash_limit trash_limits[DFS_QUOTAS_PAGE_MAX];
    struct dfs_m_quotas_page page = {
        .next = body->after, .quotas = quotas, .links = links, .trash_limits = trash_limits};
    char *paths = dfs_arena_take(&meta->scratch, DFS_QUOTAS_PAGE_MAX, DFS_PATH_BYTES_MAX);

    DFS_ASSERT(paths != NULL);
    for (uint32_t looks = 0; looks < meta->config.bounds.list_looks && page.quotas_count < DFS_QUOTAS_PAGE_MAX;
         looks++) {
        struct dfs_w_quota *quota = &quotas[page.quotas_count];

        if (!meta_quota_next(meta, &page.next, paths + (size_t)page.quotas_count * DFS_PATH_BYTES_MAX, quota)) {
            page.next = 0;
            break;
        }
        if (!meta_quota_is_visible(request->peer, quota))
            continue;
        if (quota->is_account != 0)
            *quota = usage_of_account(meta, quota->name);
        links[page.links_count++] = meta_quota_links(meta, quota);
        trash_limits[page.trash_limits_count++] = meta_trash_limit(
            quota->is_account != 0 ? META_NO_LIMITS
                                   : meta_folder_limits(meta_folders_find(&meta->ns->folders, page.next)));
        page.quotas_count++;
    }
    return meta_answer(meta, request, &page);
}
