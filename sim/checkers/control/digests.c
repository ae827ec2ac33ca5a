#include "sim/checkers/control/digests.h"

#include "core/base/hash.h"
#include "core/meta/nodes/table.h"
#include "core/meta/persist/apply.h"
#include "core/meta/persist/folders.h"
#include "core/meta/persist/hosts.h"
#include "core/meta/persist/settings.h"
#include "core/meta/persist/sharing.h"
#include "core/meta/persist/snapshots.h"
#include "core/meta/persist/versions.h"
#include "core/meta/state/arrival.h"
#include "core/meta/state/sessions.h"
#include "core/meta/state/trees.h"

static uint64_t hash_text(struct dfs_text text)
{
    return dfs_hash64(0, text.at, text.count);
}

static uint64_t directories_digest(const struct dfs_meta *meta)
{
    const struct meta_folder *folder;
    meta_folder_no no = 0;
    uint64_t sum = 0;

    while ((folder = meta_folders_each(&meta->ns->folders, &no)) != NULL) {
        struct meta_r_folder r;

        meta_folder_record(meta->ns, folder, &r);
        const uint64_t fields[] = {r.number,
                                   r.parent,
                                   hash_text(r.name),
                                   r.made,
                                   r.is_keyless,
                                   r.mode,
                                   r.uid,
                                   r.gid,
                                   r.modified_ns,
                                   r.changed_ns,
                                   r.moved_ns,
                                   r.keyed_s,
                                   r.newest,
                                   r.birth,
                                   r.removed_ms,
                                   r.served_ms,
                                   r.parent_modified_ns,
                                   hash_text(r.xattrs),
                                   meta_folder_limits(folder).files,
                                   meta_folder_limits(folder).bytes,
                                   meta_folder_limits(folder).trash_bytes};

        sum += dfs_hash64(0, fields, sizeof fields);
    }
    return sum;
}

/* A replay marks an older version in the trash as the newest one if that has been freed, and the leader does not. No
 * session has such a file open. */
#define UNSHARED_MARKS (META_VERSION_SEEN | META_VERSION_NEWEST | META_VERSION_CHARGED)

static uint64_t page_digest(const struct dfs_meta *meta, const struct meta_page *page)
{
    uint64_t digest = page == NULL ? 0 : page->id + page->sums.async_bytes;

    for (uint32_t i = 0; page != NULL && i < page->count; i++) {
        if (page->level > 0) {
            digest = digest * 31 + page_digest(meta, page->children[i]);
            continue;
        }
        const struct dfs_w_piece piece = meta_slice_piece(meta->map, &page->slices[i]);
        const uint64_t fields[] = {piece.slice.offset, piece.slice.skip, piece.slice.length, piece.index};

        digest = dfs_hash64(dfs_hash64(digest, &piece.file, sizeof piece.file), fields, sizeof fields);
    }
    return digest;
}

static uint64_t file_digest(const struct dfs_meta *meta, const struct meta_version *version)
{
    const struct meta_spot spot = meta_spot_of(meta->ns, meta_version_path(meta->ns, version));
    const struct meta_attributes attributes = meta_version_attributes(meta->ns, version);
    const uint64_t fields[] = {spot.folder,
                               hash_text(spot.name),
                               version->version,
                               version->entry,
                               version->size_bytes,
                               version->digest,
                               meta_version_changed_ns(version),
                               meta_version_stored_ms(version),
                               meta_version_named_ms(version),
                               version->generation,
                               version->marks & ~UNSHARED_MARKS,
                               version->trash != 0,
                               meta_version_removed_ms(meta->ns, version),
                               meta_version_blocks(meta, version),
                               attributes.mode,
                               attributes.uid,
                               attributes.gid,
                               attributes.modified_ns,
                               dfs_hash64(0, attributes.xattrs, attributes.xattrs_bytes),
                               version->file.flags & (META_FILE_SLICED | META_FILE_ALIAS),
                               meta_version_aliases(meta->ns, version),
                               hash_text(meta_version_account_name(meta, version)),
                               meta_version_is_sliced(version) ? page_digest(meta, meta_version_root(meta, version))
                                                               : 0};
    struct dfs_w_property properties[DFS_PROPERTIES_MAX];
    uint64_t digest = dfs_hash64(dfs_hash64(0, &version->file.id, sizeof version->file.id), fields, sizeof fields);

    for (uint32_t i = meta_version_properties(meta, version, properties); i-- > 0;)
        digest += dfs_hash64(hash_text(properties[i].name), properties[i].value.at, properties[i].value.count);
    return digest;
}

/* Expired versions have no name. The leader keeps their blocks until the expiry is synced. */
static uint64_t files_digest(const struct dfs_meta *meta)
{
    const struct meta_version *version;
    meta_version_no number = 1;
    uint64_t sum = meta->records->features;

    while ((version = meta_namespace_each(meta->ns, &number)) != NULL)
        sum += version->path == 0 ? 0 : file_digest(meta, version);
    for (const struct meta_account *account = meta_accounts_from(&meta->ns->accounts, 0); account != NULL;
         account = meta_account_next(account)) {
        const uint64_t fields[] = {account->key, account->limits.files, account->limits.bytes, account->links_max};

        sum += meta_account_is_limited(account) ? dfs_hash64(0, fields, sizeof fields) : 0;
    }
    return sum;
}

static uint64_t snapshots_digest(const struct dfs_meta *meta)
{
    const struct meta_snapshots *all = &meta->ns->snapshots;
    uint64_t digest = 0;

    for (const struct meta_snapshot *at = meta_snapshots_from(all, 0); at != NULL;
         at = meta_snapshots_from(all, at->tick + 1)) {
        const uint64_t fields[] = {at->tick,         at->folder,       at->created_ms, at->due_ms,
                                   at->account->key, at->is_protected, at->shown_ms,   meta_snapshot_class_of(at)};

        for (const struct meta_snapshot_hold *hold = at->holds; hold != NULL && hold < at->holds + at->holds_count;
             hold++)
            digest = dfs_hash64(digest + hold->account->key + hold->until_ms, &hold->holder, sizeof hold->holder);
        digest = dfs_hash64(dfs_hash64(digest, at->key, at->key_bytes), fields, sizeof fields);
    }
    for (const struct meta_schedule *at = meta_schedules_after(all, 0, ""); at != NULL;
         at = meta_schedules_after(all, at->folder, at->name)) {
        const uint64_t fields[] = {at->folder, at->every_ms, at->keep_ms, at->period, at->account->key};

        digest = dfs_hash64(digest + hash_text(dfs_text_of(at->name)), fields, sizeof fields);
    }
    return digest;
}

static uint64_t rows_digest(const struct dfs_meta *meta)
{
    struct meta_row_cursor cursor = {.parent = 0};
    const struct meta_row *row;
    uint64_t digest = 0;

    while ((row = meta_row_cursor_next(&meta->ns->rows, &cursor)) != NULL) {
        const struct meta_owner *owner = meta_owner_at(&meta->ns->owners, row->owner);
        const uint64_t fields[] = {row->parent,
                                   row->modified_ns,
                                   row->names,
                                   owner->mode,
                                   owner->uid,
                                   owner->gid,
                                   row->is_implied,
                                   dfs_hash64(0, owner->xattrs, owner->xattrs_bytes),
                                   dfs_hash64(0, row->text, (size_t)row->key_bytes + row->properties_bytes)};

        digest = dfs_hash64(dfs_hash64(digest, &row->meaning, sizeof row->meaning), fields, sizeof fields);
    }
    return digest;
}

static uint64_t servers_digest(const struct dfs_meta *meta)
{
    uint64_t digest = 0;

    for (uint32_t i = 0; i < meta->nodes->count; i++)
        digest = dfs_hash64(digest, &meta_node_at(meta, (uint16_t)i)->id, sizeof(struct dfs_id));
    return digest;
}

static uint64_t holds_digest(const struct dfs_meta *meta, uint64_t session)
{
    const struct meta_hold *hold;
    uint64_t digest = session;

    for (uint64_t entry = 0; (hold = meta_holds_of_session(meta->sessions, session, entry)) != NULL;) {
        entry = hold->entry;
        digest = dfs_hash64(digest + hold->reserves, &entry, sizeof entry);
        for (uint32_t i = 0; i < hold->locks.count; i++) {
            const struct dfs_w_range *range = &hold->locks.at[i];
            const uint64_t fields[] = {range->lock_class, range->type, range->first, range->last};

            digest = dfs_hash64(digest, fields, sizeof fields);
        }
    }
    return digest;
}

static uint64_t sessions_digest(const struct dfs_meta *meta)
{
    const struct meta_session *session;
    uint64_t digest = 0;

    for (uint64_t id = 0; (session = meta_sessions_after(meta->sessions, id)) != NULL;) {
        id = session->id;
        const uint64_t fields[] = {hash_text(dfs_text_of(session->user)),
                                   hash_text(dfs_text_of(session->host)),
                                   dfs_hash64(0, session->bearer, sizeof session->bearer),
                                   session->is_mount,
                                   session->ranges,
                                   session->locked_files,
                                   session->reservations,
                                   holds_digest(meta, id)};

        digest = dfs_hash64(digest, fields, sizeof fields);
    }
    return digest;
}

static uint64_t control_digest(const struct dfs_meta *meta)
{
    const struct meta_hosts *hosts = meta->hosts;
    uint64_t digest =
        dfs_hash64(hosts->record.revision, hosts->revoked, hosts->record.revoked_count * sizeof *hosts->revoked);

    for (uint32_t i = 0; i < hosts->record.hosts_count; i++)
        digest = dfs_hash64(digest + hash_text(hosts->at[i].name), &hosts->at[i].meta_node, sizeof(struct dfs_id));
    for (uint32_t i = 0; i < DFS_META_SETTING_COUNT; i++)
        digest = digest * 31 + (meta->settings->at[i].is_set ? meta->settings->at[i].value + 1 : 0);
    return digest;
}

struct sim_digests sim_digests_of(const struct dfs_meta *meta)
{
    return (struct sim_digests){{directories_digest(meta), files_digest(meta),
                                 snapshots_digest(meta) + rows_digest(meta), servers_digest(meta),
                                 sessions_digest(meta), control_digest(meta)}};
}

const char *sim_digests_difference(const struct sim_digests *a, const struct sim_digests *b)
{
    static const char *const words[SIM_DIGEST_PARTS] = {"directories",  "files",    "snapshots, schedules or rows",
                                                        "data servers", "sessions", "settings or control hosts"};

    for (unsigned i = 0; i < SIM_DIGEST_PARTS; i++) {
        if (a->parts[i] != b->parts[i])
            return words[i];
    }
    return NULL;
}
