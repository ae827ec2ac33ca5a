#include "core/meta/content/publish.h"

#include "core/env/marks.h"
#include "core/meta/content/backup.h"
#include "core/meta/content/dates.h"
#include "core/meta/content/expiry.h"
#include "core/meta/content/shortage.h"
#include "core/meta/copies/replication.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/folders.h"
#include "core/meta/persist/sharing.h"
#include "core/meta/persist/slices.h"
#include "core/meta/sessions/readers.h"
#include "core/meta/sessions/session.h"
#include "core/meta/tree/completion.h"
#include "core/meta/tree/history_change.h"
#include "core/meta/tree/inode.h"
#include "core/meta/tree/item.h"
#include "core/meta/tree/note.h"
#include "core/meta/tree/object.h"
#include "core/meta/tree/retention.h"
#include "core/meta/tree/history.h"

#include <string.h>

static void blocks_append(struct dfs_meta *meta, const struct meta_upload *upload, uint32_t blocks)
{
    struct dfs_w_extent extents[DFS_META_MOST_extents];
    struct meta_r_blocks record = {.file = upload->file, .blocks = extents};

    for (uint32_t i = 0; i < blocks; i++) {
        const struct meta_placed_block *block = &upload->placed[i];

        extents[record.blocks_count++] = (struct dfs_w_extent){
            .generation = block->generation, .length_bytes = block->length_bytes, .crc32c = block->crc32c};
        if (record.blocks_count >= meta->config.bounds.extents || i + 1 == blocks) {
            meta_append(meta, META_RECORD_BLOCKS, &record);
            record.first = i + 1;
            record.blocks_count = 0;
        }
    }
}

static void runs_append(struct dfs_meta *meta, const struct meta_upload *upload,
                        const struct meta_composition *composition)
{
    struct dfs_w_stretch runs[DFS_META_MOST_extents];
    struct meta_r_runs record = {.file = upload->file, .runs = runs};

    for (uint32_t i = 0; i < composition->runs_count; i++) {
        const struct meta_run *run = &composition->runs[i];

        runs[record.runs_count++] = (struct dfs_w_stretch){.file = run->file, .first = run->first, .count = run->count};
        if (record.runs_count >= meta->config.bounds.extents || record.runs_count == META_RUNS_PAGE_MAX ||
            i + 1 == composition->runs_count) {
            meta_append(meta, META_RECORD_RUNS, &record);
            record.first = i + 1;
            record.runs_count = 0;
        }
    }
}

static void pages_append(struct dfs_meta *meta, const struct meta_tree_builder *tree)
{
    for (uint32_t i = 0; tree != NULL && i < tree->pages_count; i++)
        meta_append(meta, META_RECORD_PAGE, &tree->pages[i]);
}

/* Clients without entries send a condition with a directory only when they append, or store the same bytes again. */
static bool replaces(const struct meta_upload *upload, const struct dfs_w_edit *edit)
{
    if (upload->entry != 0)
        return edit->kind == DFS_EDIT_REPLACE;
    return upload->folder == 0 || upload->precondition != DFS_IF_VERSION;
}

/* The rewritten blocks also hold bytes that the edit has not changed, and a power failure can now lose those. */
static bool drops_synced_blocks(const struct dfs_meta *meta, const struct meta_upload *upload,
                                const struct meta_commit *commit)
{
    const uint32_t blocks = meta_version_blocks(meta, commit->previous);
    uint32_t synced = 0;

    if (upload->durability != DFS_DURABILITY_ASYNC || commit->body->edit.kind != DFS_EDIT_CHANGE)
        return false;
    if (commit->composition->tree != NULL) {
        const struct meta_sums before = meta_version_sums(meta, commit->previous);
        const struct meta_sums *after = &commit->composition->tree->sums;

        return before.data_bytes - before.async_bytes > after->data_bytes - after->async_bytes;
    }
    for (uint32_t i = 0; i < blocks; i++) {
        const struct meta_block *block = meta_blockmap_block(meta->map, meta_version_block(meta, commit->previous, i));

        synced += block->file->durability != DFS_DURABILITY_ASYNC;
    }
    return synced > commit->composition->synced;
}

static bool is_seen(const struct dfs_meta *meta, const struct meta_version *version)
{
    return (version->marks & META_VERSION_SEEN) != 0 || meta_backup_may_have(meta, version->serial);
}

bool meta_edit_keeps(const struct dfs_meta *meta, const struct meta_version *version, bool overwrites)
{
    return version->size_bytes > 0 && (overwrites || is_seen(meta, version));
}

/* The version before an edit is of no use to people, unless it has the only synced copy of some bytes, a backup
 * lists it, or a program that cannot pin it may be reading it. */
static enum meta_ends how_it_ends(const struct dfs_meta *meta, const struct meta_upload *upload,
                                  const struct meta_commit *commit)
{
    const struct meta_version *previous = commit->previous;

    if (upload->entry != 0 && previous->size_bytes == 0 && commit->composition->size_bytes == 0)
        return META_ENDS_EDITED; /* it would hide the last content from a restore */
    if (upload->entry == 0 || commit->body->edit.kind == DFS_EDIT_REPLACE || drops_synced_blocks(meta, upload, commit))
        return META_ENDS_REPLACED;
    return meta_edit_keeps(meta, previous, commit->body->edit.keeps_previous != 0) ? META_ENDS_REPLACED
                                                                                   : META_ENDS_EDITED;
}

bool meta_commit_hides_previous(const struct dfs_meta *meta, const struct meta_upload *upload,
                                const struct meta_commit *commit)
{
    if (commit->previous == NULL)
        return false;
    if (upload->discards && (!upload->separates_links || meta_inode_names(meta->ns, commit->previous) == 1))
        return true;
    return !meta_version_is_public(commit->previous) ||
           (commit->previous->trash == 0 && how_it_ends(meta, upload, commit) == META_ENDS_EDITED);
}

static struct meta_dates dates_of(const struct dfs_meta *meta, const struct meta_upload *upload,
                                  const struct meta_commit *commit)
{
    const struct meta_version *previous = commit->previous;
    const struct dfs_text path = {upload->path, upload->path_bytes};

    return meta_dates_of(&(struct meta_dating){
        .body = commit->body,
        .previous = previous != NULL && !meta_version_is_reserved(previous) ? previous : NULL,
        .reserved = previous != NULL && meta_version_is_reserved(previous) ? previous : NULL,
        .now = meta->wall,
        .seen_until = meta_readers_until(meta, meta_peer_name_of(commit->peer), upload->session, path)});
}

static bool follows_regular(const struct meta_commit *commit)
{
    return commit->previous != NULL && meta_version_is_regular(commit->previous);
}

/* A symbolic link, FIFO or socket stays what it is under its other names. */
static bool keeps_inode(const struct dfs_meta *meta, const struct meta_upload *upload, const struct meta_commit *commit)
{
    return follows_regular(commit) && !upload->is_new_inode &&
           (!upload->separates_links || meta_inode_names(meta->ns, commit->previous) == 1);
}

enum dfs_status meta_commit_draft(const struct dfs_meta *meta, const struct meta_upload *upload,
                                  const struct meta_commit *commit, struct meta_draft *ret_draft,
                                  const char **ret_words)
{
    const struct dfs_m_put_commit *body = commit->body;
    const struct dfs_text path = {upload->path, upload->path_bytes};
    struct meta_attributes attributes =
        follows_regular(commit)
            ? meta_version_attributes(meta->ns, commit->previous)
            : (struct meta_attributes){.mode = META_MODE_FILE, .uid = META_NOBODY, .gid = META_NOBODY};

    if (upload->is_object)
        attributes =
            meta_object_attributes(meta, path, DFS_KIND_FILE, meta_history_predecessor(meta, path), &ret_draft->room);
    ret_draft->attributes = meta_attributes_merge(attributes, &body->attributes, body->sets);
    ret_draft->exact = body->exact_count > 0 ? body->exact : NULL;
    /* The kernel removes a capability at a buffered write, but not at a direct one, nor for other clients. */
    if (follows_regular(commit))
        meta_draft_drop(ret_draft, DFS_XATTRS_CAPABILITY);
    else if (!upload->is_object)
        meta_draft_inherit(meta, ret_draft, path, DFS_KIND_FILE,
                           (body->sets & DFS_SETS_MODE) != 0 ? 0 : 0666 & ~META_MODE_FILE);
    return meta_draft_finish(meta, ret_draft, DFS_KIND_FILE, ret_words);
}

/* A clone of a whole file onto itself, as for new S3 metadata. */
static bool repeats_content(const struct meta_upload *upload, const struct meta_commit *commit)
{
    return upload->entry == 0 && upload->sources_count == 1 &&
           dfs_id_equal(&upload->sources[0].file, &commit->previous->file.id) &&
           upload->sources[0].length == commit->previous->size_bytes &&
           commit->composition->size_bytes == commit->previous->size_bytes;
}

/* Replacing an empty file starts no generation, unless a host that is creating it must learn of that. */
static uint32_t generation_of(const struct dfs_meta *meta, const struct meta_upload *upload,
                              const struct meta_commit *commit)
{
    const struct meta_version *previous = commit->previous;
    const struct meta_hold *hold = meta_version_is_reserved(previous) && commit->composition->size_bytes > 0
                                       ? meta_holds_of_entry(meta->sessions, previous->entry, 0)
                                       : NULL;

    if (!replaces(upload, &commit->body->edit) || repeats_content(upload, commit))
        return previous->generation;
    if (upload->entry == 0 && previous->size_bytes > 0)
        return dfs_generation_swapped(previous->generation);
    while (hold != NULL && (!hold->reserves || hold->session == upload->session))
        hold = meta_holds_of_entry(meta->sessions, previous->entry, hold->session);
    return hold != NULL ? previous->generation % META_GENERATION_MASK + 1 : meta_generation_after(previous);
}

static struct meta_r_file_2 record_of(const struct dfs_meta *meta, const struct meta_upload *upload,
                                      const struct meta_commit *commit)
{
    const struct dfs_m_put_commit *body = commit->body;
    const bool is_same = follows_regular(commit) && !upload->is_new_inode;
    const struct meta_attributes attributes = commit->draft->attributes;
    const struct meta_dates dates = dates_of(meta, upload, commit);

    return (struct meta_r_file_2){
        .file = upload->file,
        .created_ms = dates.changed_ms,
        .size_bytes = commit->composition->size_bytes,
        .digest = commit->composition->digest,
        .block_size_bytes = upload->block_size_bytes,
        .even = upload->size_bytes != DFS_SIZE_UNKNOWN && commit->composition->runs_count == 0,
        .blocks = commit->composition->own,
        .runs = commit->composition->runs_count,
        .secret = upload->secret,
        .copies_wanted = upload->file_copies,
        .choice = commit->revived != NULL ? commit->revived->file.choice : 0,
        .ack = upload->ack,
        .durability = upload->durability,
        .generation = is_same ? generation_of(meta, upload, commit) : 0,
        .is_spilled = meta_edit_is_hidden(&body->edit),
        .is_sliced = commit->composition->tree != NULL,
        .root = commit->composition->root,
        .account = dfs_text_of(commit->peer->claims.subject),
        .xattrs = {attributes.xattrs, attributes.xattrs_bytes},
        .mode = attributes.mode,
        .uid = attributes.uid,
        .gid = attributes.gid,
        .modified_ns = dates.modified_ns,
    };
}

static void stage_content(struct dfs_meta *meta, const struct meta_upload *upload, const struct meta_commit *commit)
{
    blocks_append(meta, upload, commit->composition->own);
    runs_append(meta, upload, commit->composition);
    if (commit->body->edit.kind != DFS_EDIT_COMPACT)
        pages_append(meta, commit->composition->tree);
}

/* The upload's own version takes the old tree, whose blocks are then freed in the usual way when it expires. */
static void append_compaction(struct dfs_meta *meta, const struct meta_commit *commit, struct meta_r_file_2 *file)
{
    file->root = meta_trees_find(meta->trees, commit->previous->number)->root_id;
    meta_inode_add_hidden(meta, commit->previous, file);
    pages_append(meta, commit->composition->tree);
    meta_append_group(meta);
    meta_append(meta, META_RECORD_ROOT, &(struct meta_r_root){commit->previous->file.id, commit->composition->root});
}

static void append_current(struct dfs_meta *meta, const struct meta_upload *upload, const struct meta_commit *commit,
                           struct meta_r_file_2 *file)
{
    const struct dfs_text path = {.at = upload->path, .count = upload->path_bytes};

    if (keeps_inode(meta, upload, commit)) {
        meta_inode_keep_readable(meta, path);
        meta_append_group(meta);
        stage_content(meta, upload, commit);
        meta_inode_set_content(meta, commit->request, path, file, how_it_ends(meta, upload, commit));
        return;
    }
    file->touched_ns = meta->wall / DFS_MILLISECONDS * DFS_MILLISECONDS; /* as the file's */
    if (follows_regular(commit))
        meta_replication_inherit(meta, commit->previous, file);
    meta_append_group(meta);
    struct meta_history_plan *history = commit->request->history;
    /* In a versioned bucket, the plan removes a regular file from the key. */
    const struct dfs_id clone =
        history == NULL || !follows_regular(commit) ? meta_inode_prepare_create(meta, path) : (struct dfs_id){{0}};

    if (history != NULL)
        meta_history_prepare(meta, history);
    stage_content(meta, upload, commit);
    if (history != NULL)
        meta_history_begin(meta, history);
    meta_inode_finish_create(meta, commit->request, path, file, &clone, upload->is_object);
}

/* Part of the commit's group. `replaced`: the number that the previous version had; 0: there was none. */
static void append_removals(struct dfs_meta *meta, const struct meta_upload *upload, const struct meta_commit *commit,
                            uint64_t replaced)
{
    if (upload->discards && replaced != 0)
        meta_name_skip_trash(meta, (struct dfs_text){upload->path, upload->path_bytes}, replaced);
    if (upload->consumed.count == 0)
        return;
    const uint64_t number = meta_namespace_current(meta->ns, upload->consumed.at, upload->consumed.count)->version;

    meta_name_drop(meta, commit->request, upload->consumed);
    meta_name_skip_trash(meta, upload->consumed, number);
}

/* A version may reuse blocks of one that has not been given its choice of replication. */
static bool may_have_weaker_blocks(const struct dfs_meta *meta, const struct meta_upload *upload,
                                   const struct dfs_m_put_commit *body, const struct meta_version *version)
{
    if (version->file.choice == 0 || !meta_version_is_sliced(version))
        return version->file.choice != 0 && (version->file.flags & META_FILE_COMPOSED) != 0;
    const struct meta_version *base = meta_namespace_file(meta->ns, &body->edit.base);

    return upload->sources_count > 0 || (base != NULL && base->file.choice != version->file.choice);
}

/* An edit does not finish what another host is still writing. */
static uint64_t unfinished_by(const struct dfs_meta *meta, const struct meta_upload *upload,
                              const struct meta_commit *commit)
{
    if (upload->entry == 0)
        return 0;
    const uint64_t writer = meta_completion_writer(meta, commit->previous);

    if (commit->body->is_unfinished != 0)
        return upload->session;
    return writer != upload->session && commit->body->edit.kind != DFS_EDIT_REPLACE ? writer : 0;
}

uint64_t meta_publish(struct dfs_meta *meta, const struct meta_upload *upload, const struct meta_commit *commit)
{
    const struct dfs_m_put_commit *body = commit->body;
    const struct meta_history_plan *history = commit->request->history;
    struct meta_r_file_2 file = record_of(meta, upload, commit);
    const bool is_hidden = file.is_spilled != 0 || (commit->previous != NULL && commit->previous->trash != 0);
    const bool compacts = body->edit.kind == DFS_EDIT_COMPACT;
    const uint64_t replaced = commit->previous != NULL ? commit->previous->version : 0;
    const struct meta_r_unfinished mark = meta_completion_mark_after(
        meta, commit->previous, compacts || is_hidden ? 0 : unfinished_by(meta, upload, commit));
    struct meta_r_outcome outcome = {.operation = upload->file,
                                     .status = DFS_OK,
                                     .blocks = commit->composition->blocks,
                                     .replicas_durable = commit->durable};

    if (compacts || is_hidden) {
        meta_append_group(meta);
        stage_content(meta, upload, commit);
    }
    if (compacts)
        append_compaction(meta, commit, &file);
    else if (is_hidden)
        meta_inode_add_hidden(meta, commit->previous, &file);
    else
        append_current(meta, upload, commit, &file);
    meta_completion_mark(meta, &upload->file, mark);
    append_removals(meta, upload, commit, replaced);
    struct meta_version *version = meta_namespace_file(meta->ns, &upload->file);

    outcome.version = file.version;
    if (file.is_sliced != 0)
        DFS_MARK(&meta->env, FILE_EXTENTS_COMMITTED);
    if (file.is_sliced != 0 && version != NULL)
        meta_trees_find(meta->trees, (compacts ? commit->previous : version)->number)->debt = commit->composition->debt;
    if (body->properties_count > 0)
        (void)meta_note(meta, version, body->properties, body->properties_count);
    if (body->exact_count > 0 && version != NULL)
        meta_note_origin(meta, version, &body->exact->origin);
    if (history != NULL && version != NULL) {
        DFS_MARK(&meta->env, VERSION_ADDED);
        meta_history_name(meta, version, history->added.version.code);
        meta_retention_grant(meta, &history->key, version, true);
    }
    meta_append(meta, META_RECORD_OUTCOME, &outcome);
    meta_history_end(meta);
    if (version != NULL && may_have_weaker_blocks(meta, upload, body, version))
        (void)meta_replication_choose(meta, version, version->file.choice);
    meta_shortage_note_commit(meta,
                              (struct meta_commit_note){upload->file, upload->entry != 0 && !is_hidden &&
                                                                          meta_version_is_public(commit->previous)});
    if (upload->entry == 0 && version != NULL)
        version->marks |= META_VERSION_SEEN; /* by its writer */
    return file.version;
}
