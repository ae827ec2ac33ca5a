/*
 * standbys: all metadata servers have the same state after the same batch of the shared journal, whether they wrote
 * it, followed it or replayed it over a checkpoint.
 *
 * A server is sampled after a step that leaves its state at a batch boundary. A sample reads all of its private state,
 * so a large state is sampled at fewer batches, which are the same on all servers.
 */
#include "core/base/hash.h"
#include "core/base/mem.h"
#include "core/meta/journal/journal.h"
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
#include "sim/checkers/checkers.h"
#include "sim/world/exemptions.h"

/* Samples of the newest batches. */
#define SAMPLES 256

/* Each batch is sampled up to this many names; with twice as many, every second one, and so on. */
#define NAMES_PER_BATCH 64

#define PART_MAP(X) \
    X(DIRECTORIES, "directories") \
    X(FILES, "files") \
    X(SNAPSHOTS, "snapshots, schedules or rows") \
    X(SERVERS, "data servers") X(SESSIONS, "sessions") X(CONTROL, "settings or control hosts")
enum part {
#define X(name, words) PART_##name,
    PART_MAP(X)
#undef X
        PART_COUNT
};

struct sample {
    uint64_t batch;
    uint64_t mark; /* tells apart batches that different leaders gave the same number */
    const struct sim_host *host;
    uint64_t digests[PART_COUNT];
};

struct state {
    struct sample *samples;
    struct {
        uint64_t batch;
        uint64_t mark;
    } newest[SIM_METADATA_MAX]; /* the position at which each server was last looked at */
};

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

static bool is_sampled(const struct dfs_meta *meta, uint64_t batch)
{
    uint64_t every = 1;

    while (every * NAMES_PER_BATCH < meta->ns->paths.index.count + meta->ns->trash.count + meta->ns->rows.by_slot.count)
        every *= 2;
    return batch % every == 0;
}

static void compare(struct sim_run *run, struct sim_host *host, const struct sample *own, const struct sample *other)
{
    static const char *const words[PART_COUNT] = {
#define X(name, words) words,
        PART_MAP(X)
#undef X
    };

    for (unsigned i = 0; i < PART_COUNT; i++) {
        if (own->digests[i] == other->digests[i])
            continue;
        sim_run_violation(run, "standbys", host,
                          "after applying journal batch %llu, this metadata server's %s differ from those of %s",
                          (unsigned long long)own->batch, words[i], sim_host_name(other->host));
        return;
    }
}

/* Whether the server is at a batch boundary at which it has not been looked at. */
static bool has_moved(const struct sim_run *run, struct state *state, struct sim_host *host)
{
    const struct dfs_meta *meta = sim_host_machine(host);
    uint32_t server = 0;

    while (sim_cluster_meta_node(run->cluster, server)->host != host)
        server++;
    if (meta->phase != META_SERVING && meta->phase != META_FOLLOWING) {
        state->newest[server].batch = 0; /* a replay may end where the last process was */
        return false;
    }
    const uint64_t batch = meta_journal_newest(meta->journal);

    if (meta->journal->open_records > 0 ||
        (state->newest[server].batch == batch && state->newest[server].mark == meta->mark))
        return false;
    state->newest[server].batch = batch;
    state->newest[server].mark = meta->mark;
    return true;
}

static void after_step(struct sim_run *run, void *arg, struct sim_host *host, const struct dfs_event *event,
                       dfs_time_ns deadline)
{
    const struct dfs_meta *meta = sim_host_machine(host);
    struct state *state = arg;

    (void)event, (void)deadline;
    if (state->samples == NULL || !has_moved(run, state, host))
        return;
    const uint64_t batch = meta_journal_newest(meta->journal);
    struct sample *kept = &state->samples[batch % SAMPLES];

    if (SIM_EXEMPT(run, STANDBYS_SAMPLED, !is_sampled(meta, batch)))
        return;
    const struct sample sample = {.batch = batch,
                                  .mark = meta->mark,
                                  .host = host,
                                  .digests = {directories_digest(meta), files_digest(meta),
                                              snapshots_digest(meta) + rows_digest(meta), servers_digest(meta),
                                              sessions_digest(meta), control_digest(meta)}};

    if (kept->batch == batch && kept->mark == meta->mark)
        compare(run, host, &sample, kept);
    else
        *kept = sample;
}

static void init(struct sim_run *run, void *arg)
{
    struct state *state = arg;

    if (run->cluster->log != NULL)
        state->samples = dfs_alloc_zero_array(SAMPLES, sizeof *state->samples);
}

static void close_state(struct sim_run *run, void *arg)
{
    (void)run;
    dfs_free(((struct state *)arg)->samples);
}

const struct sim_checker sim_checker_standbys = {
    .name = "standbys",
    .state_bytes = sizeof(struct state),
    .hooks = {.init = init, .close = close_state, .steps = 1u << DFS_ROLE_META, .after_step = after_step}};
