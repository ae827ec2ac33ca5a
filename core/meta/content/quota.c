#include "core/meta/content/quota.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/meta/content/multipart.h"
#include "core/meta/content/put.h"
#include "core/meta/content/shortage.h"
#include "core/meta/persist/slices.h"
#include "core/meta/sessions/queue_room.h"
#include "core/meta/state/tally.h"
#include "core/meta/tree/history.h"
#include "core/meta/tree/inode.h"
#include "core/meta/tree/usage.h"

#include <stdio.h>
#include <string.h>

/* How many blocks a stream may have placed beyond its quota while no data server has reported them. */
#define UNREPORTED_MAX 64

/* Two kinds of commit may exceed a limit on bytes by this share, or a small one by more. A compaction stores blocks
 * before it frees others. A mount has told its programs that their writes succeeded, and another host may have taken
 * the room since. Both need a bound, because the server cannot verify these reasons. */
#define HEADROOM_SHARE 4
#define HEADROOM_BYTES UINT64_C(16000000)

struct effect {
    const struct meta_folder *folder;
    struct meta_usage more;
};

/* The net effect of a request on each quota that it touches. */
struct change {
    struct dfs_meta *meta;
    const struct meta_peer *peer;
    struct effect *effects;
    uint32_t count;
    struct meta_usage charged;        /* to the peer's account */
    uint64_t pending_bytes;           /* of its other uploads */
    const struct meta_folder *new_in; /* the directory of a new file that is small enough to be queued; or NULL */
    bool is_compaction;
    bool is_accepted;      /* it has only writes that a mount has reported as done */
    bool has_headroom;     /* `decide` is trying that */
    bool is_optional;      /* any compaction; the trash does not yield to it */
    meta_total left_bytes; /* set by `decide`: what the tightest quota has left after the change */
};

/* Effects ------------------------------------------------------------------------------------------------ */

static void add(struct change *change, meta_folder_no no, struct meta_usage usage, int sign)
{
    const struct meta_namespace *ns = change->meta->ns;

    for (const struct meta_folder *at = meta_folder_at(&ns->folders, no); at != NULL; at = meta_folder_parent(ns, at)) {
        uint32_t i = 0;

        if (at->quota == NULL)
            continue;
        while (i < change->count && change->effects[i].folder != at)
            i++;
        if (i == change->count) {
            change->effects = dfs_grow_array(change->effects, change->count, sizeof *change->effects);
            change->effects[change->count++] = (struct effect){.folder = at};
        }
        meta_usage_add(&change->effects[i].more, usage, sign);
    }
}

/* Directories that do not exist yet have no quota. */
static meta_folder_no folder_above(const struct meta_namespace *ns, struct dfs_text path)
{
    struct meta_place place;

    meta_namespace_follow(ns, path.at, path.count, &place);
    return place.folder;
}

/* A regular file gets new content under all its names. An orphan has none. */
static void add_content(struct change *change, const struct meta_version *previous, struct meta_usage usage)
{
    const struct meta_version *cursor = NULL;
    const struct meta_path *name;

    meta_usage_add(&usage, meta_usage_of_name(previous), -1);
    while ((name = meta_inode_next_name(change->meta->ns, previous, &cursor)) != NULL)
        add(change, name->folder, usage, 1);
}

/* A version replaces whatever file is at `path`. */
static void add_at_path(struct change *change, struct dfs_text path, struct meta_usage usage, bool keeps_inode)
{
    const struct meta_namespace *ns = change->meta->ns;

    if (ns->folders.quotas.count == 0)
        return;
    const struct meta_version *previous = meta_namespace_current(ns, path.at, path.count);

    if (previous != NULL && keeps_inode && meta_version_is_regular(previous)) {
        add_content(change, previous, usage);
    } else {
        meta_usage_add(&usage, meta_usage_of_name(previous), -1);
        add(change, folder_above(ns, path), usage, 1);
    }
}

/* NULL: there is none. */
static const struct meta_version *consumed_by(const struct meta_namespace *ns, const struct meta_upload *upload)
{
    return upload->consumed.count > 0 ? meta_namespace_current(ns, upload->consumed.at, upload->consumed.count) : NULL;
}

/* A part may enlarge its multipart upload only if the object would still fit. */
static void add_object_of_part(struct change *change, const struct meta_upload *part, uint64_t size_bytes)
{
    const struct meta_namespace *ns = change->meta->ns;
    char buffer[DFS_PATH_BYTES_MAX];
    const struct dfs_text target = meta_multipart_target(change->meta, change->peer, part, buffer);

    if (target.count == 0)
        return;
    const meta_total growth =
        size_bytes - meta_usage_of_name(meta_namespace_current(ns, part->path, part->path_bytes)).bytes;
    struct meta_usage object = {.files = 1, .bytes = meta_multipart_bytes(change->meta, part) + growth};

    if (growth <= 0)
        return;
    meta_usage_add(&object, meta_usage_of_name(meta_namespace_current(ns, target.at, target.count)), -1);
    add(change, folder_above(ns, target), object, 1);
    add(change, META_ROOT, object, -1); /* it counts the parts themselves */
}

/* The file that an object replaces stays in a versioned bucket, unless it is a null version that is replaced too. */
static void add_kept_version(struct change *change, struct dfs_text path)
{
    const struct meta_key key = meta_key_of(change->meta, path);
    const struct meta_version *previous =
        key.top != NULL ? meta_namespace_current(change->meta->ns, path.at, path.count) : NULL;

    if (previous != NULL && (key.bucket.versioning.state == DFS_VERSIONING_ENABLED ||
                             dfs_object_has_id(meta_history_find(change->meta, &key, 0).code)))
        add(change, key.top->no, meta_usage_of_name(previous), 1);
}

static void add_upload(struct change *change, const struct meta_upload *upload, uint64_t size_bytes)
{
    const struct meta_version *edited = meta_namespace_entry(change->meta->ns, upload->entry);
    const struct meta_version *consumed = consumed_by(change->meta->ns, upload);
    const struct meta_usage usage = {.files = 1, .bytes = size_bytes};

    if (edited != NULL && meta_version_is_reserved(edited) && size_bytes <= DFS_QUEUED_FILE_BYTES_MAX)
        change->new_in =
            meta_folder_at(&change->meta->ns->folders, meta_version_path(change->meta->ns, edited)->folder);
    add_object_of_part(change, upload, size_bytes);
    add(change, META_ROOT, meta_multipart_credit(change->meta, upload), -1);
    if (consumed != NULL)
        add(change, folder_above(change->meta->ns, upload->consumed), meta_usage_of_name(consumed), -1);
    if (upload->knows_versions)
        add_kept_version(change, (struct dfs_text){upload->path, upload->path_bytes});
    if (upload->entry == 0)
        add_at_path(change, (struct dfs_text){upload->path, upload->path_bytes}, usage, !upload->separates_links);
    else if (edited != NULL)
        add_content(change, edited, usage);
}

/* The decision ------------------------------------------------------------------------------------------- */

static const char *explain(const struct change *change, const struct dfs_w_quota *quota, bool of_files)
{
    char *words = dfs_arena_take(&change->meta->scratch, DFS_WORDS_BYTES_MAX, 1);
    char state[META_QUOTA_WORDS_BYTES];
    char size[META_SIZE_WORDS_BYTES];
    char pending[32] = "";

    DFS_ASSERT(words != NULL);
    if (!meta_quota_is_visible(change->peer, quota))
        return "quota exceeded in a directory that has another hard link to this file";
    if (of_files) {
        (void)snprintf(words, DFS_WORDS_BYTES_MAX, "quota exceeded: %.140s%s", meta_quota_words(quota, true, state),
                       quota->is_account != 0 ? " (including versions in the trash and in snapshots)" : "");
        return words;
    }
    if (quota->is_account != 0 && change->pending_bytes > 0)
        (void)snprintf(pending, sizeof pending, ", uploading %s", meta_size_words(change->pending_bytes, size));
    (void)snprintf(words, DFS_WORDS_BYTES_MAX, "quota exceeded: %.140s%s (%s %s in the trash%s)",
                   meta_quota_words(quota, false, state), pending,
                   quota->is_account != 0 ? "including up to" : "not counting",
                   meta_size_words(quota->trash_bytes, size),
                   quota->is_account != 0 && change->meta->ns->rows.bytes > 0 ? ", and what snapshots keep" : "");
    return words;
}

enum excess { EXCESS_NONE, EXCESS_BYTES, EXCESS_FILES };

static enum excess excess_of(struct change *change, struct meta_usage used, struct meta_usage more,
                             struct meta_limits limits)
{
    meta_usage_add(&used, more, 1);
    if (more.files > 0 && (uint64_t)used.files > limits.files)
        return EXCESS_FILES;
    if (limits.bytes == META_UNLIMITED)
        return EXCESS_NONE;
    if (limits.bytes - used.bytes < change->left_bytes)
        change->left_bytes = limits.bytes - used.bytes;
    return more.bytes > 0 && used.bytes > limits.bytes ? EXCESS_BYTES : EXCESS_NONE;
}

static struct meta_account *account_of(const struct dfs_meta *meta, const struct meta_peer *peer)
{
    return meta_accounts_take(&meta->ns->accounts, peer->claims.subject, strlen(peer->claims.subject));
}

static struct meta_limits limits_for(const struct change *change, struct meta_limits limits, bool has_headroom)
{
    const uint64_t headroom_bytes = dfs_max(limits.bytes / HEADROOM_SHARE, dfs_min(limits.bytes, HEADROOM_BYTES));

    limits = meta_queue_limits(change->meta, change->new_in, limits);
    if (has_headroom && limits.bytes != META_UNLIMITED)
        limits.bytes += dfs_min(headroom_bytes, META_UNLIMITED - 1 - limits.bytes);
    return limits;
}

static enum excess excess_in(struct change *change, const struct effect *effect)
{
    return excess_of(change, effect->folder->usage, effect->more,
                     limits_for(change, meta_folder_limits(effect->folder), change->has_headroom));
}

static struct meta_limits account_limits(const struct change *change, const struct meta_account *account)
{
    return limits_for(change, account->limits, change->has_headroom || change->is_compaction);
}

static bool exceeds_directory(struct change *change)
{
    for (uint32_t i = 0; i < change->count; i++) {
        if (excess_in(change, &change->effects[i]) != EXCESS_NONE)
            return true;
    }
    return false;
}

static bool awaits_trash(const struct change *change, const struct meta_account *account, struct meta_usage used,
                         bool of_files)
{
    meta_usage_add(&used, change->charged, 1);
    return !change->is_optional && meta_shortage_of_quota(change->meta, account, of_files,
                                                          of_files ? (meta_total)used.files - account->limits.files
                                                                   : used.bytes - account->limits.bytes);
}

static bool fits_headroom(struct change *change, const struct meta_account *account, struct meta_usage used)
{
    change->has_headroom = true;
    change->left_bytes = META_UNLIMITED;
    return excess_of(change, used, change->charged, account_limits(change, account)) == EXCESS_NONE &&
           !exceeds_directory(change);
}

/* Frees the effects. */
static enum dfs_status decide(struct change *change, const char **ret_words)
{
    struct meta_account *account = account_of(change->meta, change->peer);
    const struct meta_folder *folder = NULL;
    struct meta_usage used = account->usage;
    char path[DFS_PATH_BYTES_MAX];

    meta_queue_room_check(change->meta);
    used.bytes += change->pending_bytes;
    change->left_bytes = META_UNLIMITED;
    enum excess excess = excess_of(change, used, change->charged, account_limits(change, account));

    /* The trash must not yield to a change that a directory refuses anyway. */
    if (change->meta->config.trash_yields && excess != EXCESS_NONE && exceeds_directory(change))
        excess = EXCESS_NONE;
    for (uint32_t i = 0; i < change->count && excess == EXCESS_NONE; i++) {
        folder = change->effects[i].folder;
        excess = excess_in(change, &change->effects[i]);
    }
    const bool overdraws = excess == EXCESS_BYTES && change->is_accepted && fits_headroom(change, account, used);

    dfs_free(change->effects);
    if (excess == EXCESS_NONE)
        return DFS_OK;
    if (folder == NULL)
        account->refused_at = change->meta->now;
    if (folder == NULL && awaits_trash(change, account, used, excess == EXCESS_FILES)) {
        *ret_words = meta_shortage_wait_words(change->meta);
        return DFS_UNAVAILABLE;
    }
    if (overdraws)
        return DFS_OK;
    const struct dfs_w_quota quota =
        folder != NULL ? meta_quota_of_folder(change->meta, folder, path) : meta_quota_of_account(account);

    *ret_words = explain(change, &quota, excess == EXCESS_FILES);
    return DFS_QUOTA_EXCEEDED;
}

/* Names -------------------------------------------------------------------------------------------------- */

enum dfs_status meta_quota_new_file(struct dfs_meta *meta, const struct meta_peer *peer, struct dfs_text path,
                                    const char **ret_words)
{
    struct change change = {.meta = meta, .peer = peer, .charged = {.files = 1}};

    if (meta->sessions->holds_by_entry.count > 0)
        change.new_in = meta_folder_at(&meta->ns->folders, folder_above(meta->ns, path));
    add_at_path(&change, path, change.charged, false);
    return decide(&change, ret_words);
}

enum dfs_status meta_quota_new_name(struct dfs_meta *meta, const struct meta_peer *peer, struct dfs_text path,
                                    const struct meta_version *version, bool keeps_inode, const char **ret_words)
{
    struct change change = {.meta = meta, .peer = peer};

    add_at_path(&change, path, meta_usage_of_name(version), keeps_inode);
    return decide(&change, ret_words);
}

enum dfs_status meta_quota_first_name(struct dfs_meta *meta, const struct meta_peer *peer, struct dfs_text path,
                                      const struct meta_version *version, const char **ret_words)
{
    struct change change = {.meta = meta, .peer = peer};

    add_at_path(&change, path, (struct meta_usage){.files = 1, .bytes = version->size_bytes}, false);
    return decide(&change, ret_words);
}

enum dfs_status meta_quota_link(struct dfs_meta *meta, const struct meta_peer *peer, const char **ret_words)
{
    const struct meta_account *account = account_of(meta, peer);
    char state[META_QUOTA_WORDS_BYTES];

    if (account->links < account->links_max)
        return DFS_OK;
    char *words = dfs_arena_take(&meta->scratch, DFS_WORDS_BYTES_MAX, 1);
    const struct dfs_w_links links = {.count = account->links, .max = account->links_max};

    DFS_ASSERT(words != NULL);
    (void)snprintf(words, DFS_WORDS_BYTES_MAX, "quota exceeded: %.140s; remove some, or copy the file instead",
                   meta_links_words(dfs_text_of(account->name), links, state));
    *ret_words = words;
    return DFS_QUOTA_EXCEEDED;
}

enum dfs_status meta_quota_remove(const struct meta_peer *peer, struct dfs_text path, const struct meta_folder *folder,
                                  const char **ret_words)
{
    if (folder == NULL || folder->quota == NULL || dfs_scope_allows(peer->claims.scope, 'a', path.at, path.count))
        return DFS_OK;
    *ret_words = "the directory has a quota; ask an administrator to remove it with dfs quota unset";
    return DFS_DENIED;
}

/* Otherwise the owner of a directory could move it away and create it again without the quota. */
static bool may_move(const struct meta_peer *peer, struct dfs_text path, const struct meta_folder *folder,
                     const char **ret_words)
{
    uint32_t parent_bytes = path.count;

    while (parent_bytes > 0 && path.at[--parent_bytes] != '/')
        continue;
    return dfs_scope_allows(peer->claims.scope, 'w', path.at, parent_bytes) ||
           meta_quota_remove(peer, path, folder, ret_words) == DFS_OK;
}

static struct meta_usage usage_of(const struct meta_found *found)
{
    return found->folder != NULL ? found->folder->usage : meta_usage_of_name(found->version);
}

enum dfs_status meta_quota_move(struct dfs_meta *meta, const struct meta_peer *peer, const struct meta_renaming *move,
                                const char **ret_words)
{
    if (meta->ns->folders.quotas.count == 0 ||
        (move->source.folder == move->target.folder && move->source.version == move->target.version))
        return DFS_OK;
    if (!may_move(peer, move->path, move->source.folder, ret_words) ||
        (move->is_exchange ? !may_move(peer, move->to_path, move->target.folder, ret_words)
                           : meta_quota_remove(peer, move->to_path, move->target.folder, ret_words) != DFS_OK))
        return DFS_DENIED;
    struct change change = {.meta = meta, .peer = peer};
    const meta_folder_no from = folder_above(meta->ns, move->path);
    const meta_folder_no to = folder_above(meta->ns, move->to_path);

    add(&change, to, usage_of(&move->source), 1);
    add(&change, from, usage_of(&move->source), -1);
    add(&change, to, usage_of(&move->target), -1);
    if (move->is_exchange)
        add(&change, from, usage_of(&move->target), 1);
    return decide(&change, ret_words);
}

/* Uploads ------------------------------------------------------------------------------------------------ */

/* The path of an upload is corrected only at its commit. */
static bool has_moved(const struct meta_namespace *ns, const struct meta_upload *upload)
{
    struct meta_place place;

    meta_namespace_follow(ns, upload->path, upload->path_bytes, &place);
    return meta_folder_at(&ns->folders, place.folder)->number != upload->folder ||
           memchr(place.name, '/', place.name_bytes) != NULL;
}

static bool is_from_mount(const struct dfs_meta *meta, const struct meta_upload *upload)
{
    const struct meta_session *session = meta_sessions_find(meta->sessions, upload->session);

    return session != NULL && session->is_mount && !upload->is_compaction;
}

/* Whatever kind of commit follows, the file will be at least as long as the uploaded bytes. */
static enum dfs_status decide_early(struct change *change, const struct meta_upload *upload, const char **ret_words)
{
    change->is_compaction = change->is_optional = upload->is_compaction;
    change->is_accepted = is_from_mount(change->meta, upload);
    change->charged.bytes = upload->pending_bytes;
    if (upload->account->limits.bytes != META_UNLIMITED)
        change->pending_bytes = meta_account_pending(change->meta, upload->account) - upload->pending_bytes;
    if (!upload->has_old_base && (upload->folder == 0 || !has_moved(change->meta->ns, upload)))
        add_upload(change, upload, upload->pending_bytes);
    return decide(change, ret_words);
}

enum dfs_status meta_quota_open(struct dfs_meta *meta, const struct meta_peer *peer, struct meta_upload *upload,
                                const char **ret_words)
{
    struct change change = {.meta = meta, .peer = peer};

    upload->account = account_of(meta, peer);
    upload->pending_bytes = upload->size_bytes == DFS_SIZE_UNKNOWN ? 0 : upload->size_bytes;
    if (upload->resumed) /* it was admitted before the failover, and cannot be repeated */
        return DFS_OK;
    if (upload->entry == 0 && upload->account->limits.files != META_UNLIMITED) {
        const struct meta_version *previous = meta_namespace_current(meta->ns, upload->path, upload->path_bytes);

        change.charged.files = previous == NULL || !meta_version_is_reserved(previous);
        if ((upload->discards && previous != NULL) || upload->consumed.count > 0)
            change.charged.files = 0; /* the commit may free as many as it adds */
    }
    if (upload->revives.tick != 0)
        change.charged.files = 0;
    return decide_early(&change, upload, ret_words);
}

/* Clients place blocks that they may never fill, so a stream counts with those that data servers have reported. */
static void count_reported(struct meta_upload *upload)
{
    for (uint32_t index = upload->pending_blocks; index < upload->placed_count; index++) {
        const struct meta_placed_copy *copies = meta_upload_copies(upload, index);

        for (uint32_t i = 0; i < upload->placed[index].copies_count && upload->pending_blocks <= index; i++) {
            if ((copies[i].flags & META_PLACED_STORED) == 0)
                continue;
            if (!upload->composed) /* all earlier blocks are full, also those from before a failover */
                upload->pending_bytes = (uint64_t)index * upload->block_size_bytes;
            upload->pending_bytes += meta_upload_plain_bytes(upload, copies[i].length_bytes);
            upload->pending_blocks = index + 1;
        }
    }
}

enum dfs_status meta_quota_place(struct dfs_meta *meta, const struct meta_peer *peer, struct meta_upload *upload,
                                 uint32_t *count, const char **ret_words)
{
    struct change change = {.meta = meta, .peer = peer};

    if (upload->size_bytes != DFS_SIZE_UNKNOWN)
        return DFS_OK;
    count_reported(upload);
    const enum dfs_status status = decide_early(&change, upload, ret_words);
    const uint32_t known =
        upload->pending_blocks > upload->placed_before ? upload->pending_blocks : upload->placed_before;
    const uint32_t unreported = upload->placed_count > known ? upload->placed_count - known : 0;
    const meta_total fitting = (change.left_bytes > 0 ? change.left_bytes / upload->block_size_bytes : 0) - unreported;

    if (fitting < *count) /* so that the client asks again soon */
        *count = fitting > 0 ? (uint32_t)fitting : 1;
    if (status != DFS_OK || fitting > -UNREPORTED_MAX)
        return status;
    *ret_words = "the upload is close to a quota; waiting for data servers to confirm its size";
    return DFS_UNAVAILABLE;
}

/* Of the last version of the file that its path's trash lists or a snapshot has; 0: there is none. */
static uint64_t listed_serial(const struct meta_namespace *ns, const struct meta_version *version)
{
    for (meta_trash_no no = meta_version_path(ns, version)->trash; no != 0; no = meta_trash_at(ns, no)->older) {
        const struct meta_version *older = meta_version_at(ns, meta_trash_at(ns, no)->version);

        if (older->entry == version->entry &&
            (meta_version_is_public(older) || meta_rows_pin(&ns->rows, &older->file.id)))
            return older->serial;
    }
    return 0;
}

/* Whether a compaction copies bytes that such a version has too, so that their blocks would not be freed. */
static bool trash_keeps(const struct dfs_meta *meta, const struct meta_upload *upload,
                        const struct meta_version *version)
{
    const uint64_t serial = listed_serial(meta->ns, version);
    struct meta_slice slice;

    for (uint32_t i = 0; i < upload->patches_count && serial != 0; i++) {
        struct meta_slices slices = meta_slices_of(meta, version, upload->patches[i].from, upload->patches[i].to);

        while (meta_slices_next(&slices, &slice)) {
            const struct meta_file *owner = meta_blockmap_block(meta->map, slice.block)->file;

            if (dfs_container_of_const(owner, struct meta_version, file)->serial <= serial)
                return true;
        }
    }
    return false;
}

enum dfs_status meta_quota_commit(struct dfs_meta *meta, const struct meta_upload *upload,
                                  const struct meta_commit *commit, bool hides_previous, const char **ret_words)
{
    const bool frees = commit->body->edit.kind == DFS_EDIT_COMPACT && !trash_keeps(meta, upload, commit->previous);
    struct change change = {.meta = meta,
                            .peer = commit->peer,
                            .is_compaction = frees,
                            .is_optional = commit->body->edit.kind == DFS_EDIT_COMPACT};
    const struct meta_account *account = account_of(meta, commit->peer);
    const uint64_t previous_bytes = commit->previous != NULL ? commit->previous->size_bytes : 0;

    for (uint32_t i = 0; i < commit->composition->own; i++)
        change.charged.bytes += meta_upload_plain_bytes(upload, upload->placed[i].length_bytes);
    /* A truncation or a clone adds more than it uploads, and its program waits for the result. */
    change.is_accepted = is_from_mount(meta, upload) && !change.is_optional &&
                         commit->composition->size_bytes <= previous_bytes + change.charged.bytes;
    if (!meta_edit_is_hidden(&commit->body->edit))
        change.charged.files = !hides_previous || meta_version_account(meta->ns, commit->previous) != account;
    if (upload->consumed.count > 0)
        change.charged.files -= meta_version_account(meta->ns, consumed_by(meta->ns, upload)) == account;
    if (commit->revived != NULL) /* it counts afterward, but a restore must not stop halfway */
        change.charged.files = 0;
    /* A spill does not count for directories. But if it could not be published, its writer should learn that now. */
    add_upload(&change, upload, commit->composition->size_bytes);
    return decide(&change, ret_words);
}

/* Writes that are not committed yet ---------------------------------------------------------------------- */

static void add_growth(struct change *change, const struct meta_version *file, uint64_t growth_bytes)
{
    struct meta_usage usage = meta_usage_of_name(file);

    usage.bytes += growth_bytes;
    if (change->meta->ns->folders.quotas.count > 0)
        add_content(change, file, usage);
}

enum dfs_status meta_quota_growth(struct dfs_meta *meta, const struct meta_peer *peer,
                                  const struct meta_growth *growths, size_t count, const char **ret_words)
{
    struct change change = {.meta = meta, .peer = peer};
    uint32_t own_effects = 0;

    /* The commit adds a version to the writer's account, unless it hides one that the account has. */
    change.charged.files = meta_version_account(meta->ns, growths[0].file) != account_of(meta, peer) ||
                           meta_edit_keeps(meta, growths[0].file, growths[0].overwrites);
    for (size_t i = 0; i < count; i++) {
        change.charged.bytes += growths[i].new_bytes;
        add_growth(&change, growths[i].file, growths[i].bytes);
        own_effects = i == 0 ? change.count : own_effects;
    }
    change.count = own_effects;
    return decide(&change, ret_words);
}

bool meta_quota_may_apply(const struct dfs_meta *meta, const struct meta_peer *peer)
{
    return meta->ns->folders.quotas.count > 0 || meta_is_limited(account_of(meta, peer)->limits);
}

uint64_t meta_quota_size(struct dfs_meta *meta, const struct meta_peer *peer, const struct meta_version *file)
{
    const struct meta_account *account = account_of(meta, peer);
    const struct meta_usage replaced = {.files = file->size_bytes > 0};
    struct change change = {.meta = meta, .peer = peer, .left_bytes = META_UNLIMITED};
    struct meta_usage used = account->usage;

    if (meta->config.trash_yields) {
        used.bytes -= meta_quota_of_account(account).trash_bytes;
        used.files -= account->trash_files;
    }
    if (excess_of(&change, used, replaced, account->limits) == EXCESS_FILES)
        change.left_bytes = 0;
    add_growth(&change, file, 0);
    (void)exceeds_directory(&change);
    dfs_free(change.effects);
    if (change.left_bytes == META_UNLIMITED)
        return 0;
    return meta_total_saturated(file->size_bytes + (change.left_bytes > 0 ? change.left_bytes : 0) + 1);
}
