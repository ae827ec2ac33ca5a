/* Carries the locks of programs, the server's grants, and the calls that wait for a lock. */
#include "core/base/mem.h"
#include "core/files/handover/sections.h"
#include "core/files/locks/owners.h"

static void carry_range(struct files_codec *codec, struct dfs_w_range *range)
{
    CARRY_UP_TO(codec, range->lock_class, DFS_LOCK_CLASS_LAST);
    CARRY_UP_TO(codec, range->type, DFS_LOCK_EXCLUSIVE);
    CARRY(codec, range->last);
    CARRY_UP_TO(codec, range->first, range->last);
    (void)dfs_files_codec_expect(codec, range->type != DFS_LOCK_NONE, "type of a lock");
}

static void carry_ranges(struct files_codec *codec, struct dfs_ranges *ranges)
{
    ranges->count = (uint32_t)dfs_files_carry_count(codec, ranges->count, UINT32_MAX, "number of locks");
    if (codec->loads && ranges->count > 0)
        ranges->at = dfs_alloc_zero_array(ranges->count, sizeof *ranges->at);
    for (uint32_t i = 0; i < ranges->count; i++)
        carry_range(codec, &ranges->at[i]);
    (void)dfs_files_codec_expect(codec, dfs_ranges_are_valid(ranges), "locked ranges");
}

static void carry_owner(struct files_codec *codec, struct files_owner *owner)
{
    CARRY(codec, owner->id);
    CARRY_UP_TO(codec, owner->lock_class, DFS_LOCK_CLASS_LAST);
    CARRY(codec, owner->pid);
    CARRY(codec, owner->uid);
    CARRY(codec, owner->handle);
    carry_ranges(codec, &owner->ranges);
    (void)dfs_files_codec_expect(codec, owner->ranges.count > 0, "owner of a lock");
}

/* Each owner follows its node, and no node ends the list. */
static void carry_owners(struct files_codec *codec, struct files_locks *locks)
{
    dfs_list_each(at, &locks->owners)
    {
        struct files_owner *owner = dfs_container_of(at, struct files_owner, link);

        (void)dfs_files_carry_node(codec, owner->node);
        carry_owner(codec, owner);
    }
    for (struct files_node *node; (node = dfs_files_carry_node(codec, NULL)) != NULL;) {
        struct files_owner *owner = dfs_alloc_zero(sizeof *owner);

        owner->node = dfs_files_node_use(node);
        node->lockers++;
        dfs_list_push(&locks->owners, &owner->link);
        carry_owner(codec, owner);
    }
}

static void carry_wanted(struct files_codec *codec, struct dfs_files_lock *wanted)
{
    CARRY(codec, wanted->handle);
    CARRY(codec, wanted->owner);
    CARRY(codec, wanted->pid);
    carry_range(codec, &wanted->range);
    CARRY(codec, wanted->waits);
    CARRY(codec, wanted->is_ofd);
}

/* Omitted from files_lock_request:
 *   rebuilt: locks traced
 *   unused while it waits: caller status commit_to before enters_database leaves_database */
static void carry_wait(struct files_codec *codec, struct files_lock_request *request)
{
    CARRY(codec, request->base.id);
    CARRY(codec, request->base.uid);
    carry_wanted(codec, &request->wanted);
    CARRY(codec, request->ticket);
    CARRY(codec, request->begun_at);
    CARRY(codec, request->ask_at);
}

static void load_wait(struct files_codec *codec, struct files_locks *locks)
{
    struct files_lock_request *request = dfs_files_request_new(codec->files, 0, DFS_FILES_LOCK, sizeof *request);

    carry_wait(codec, request);
    struct files_handle *handle = dfs_files_handle_find(codec->files, request->wanted.handle);

    if (dfs_files_codec_expect(codec, handle != NULL && handle->node->entry == locks->entry, "wait for a lock")) {
        dfs_files_request_handle(&request->base, handle);
        dfs_files_lock_resume_wait(locks, request);
    }
}

static void carry_waits(struct files_codec *codec, struct files_locks *locks)
{
    size_t count = dfs_files_carry_length(codec, &locks->queue, SIZE_MAX, "number of waits");

    dfs_list_each(at, &locks->queue) carry_wait(codec, dfs_container_of(at, struct files_lock_request, base.waits));
    for (; codec->loads && codec->error == NULL && count > 0; count--)
        load_wait(codec, locks);
}

/* Omitted from files_locks:
 *   rebuilt: files link due uses timer timer_at
 *   idle: settling flushing is_flushed is_inherited
 *   the message in flight is abandoned: asking asked is_test may_be_parked answered */
static void carry_locks(struct files_codec *codec, struct files_locks *locks)
{
    /* The server may or may not act on that message, so the successor overrides it. */
    bool must_report = locks->must_report || dfs_files_call_runs(&locks->call);

    locks->node = dfs_files_carry_node(codec, locks->node);
    CARRY(codec, must_report);
    if (codec->loads && locks->node != NULL)
        (void)dfs_files_node_use(locks->node);
    if (codec->loads)
        locks->must_report = must_report;
    carry_ranges(codec, &locks->used);
    carry_ranges(codec, &locks->granted);
    CARRY(codec, locks->is_exact);
    CARRY(codec, locks->contended_until);
    CARRY(codec, locks->release_at);
    CARRY(codec, locks->retry_at);
    carry_owners(codec, locks);
    carry_waits(codec, locks);
    (void)dfs_files_codec_expect(codec, locks->granted.count > 0 ? locks->node != NULL : dfs_list_empty(&locks->owners),
                                 "granted ranges");
}

void dfs_files_carry_locks(struct files_codec *codec)
{
    struct dfs_files *files = codec->files;
    size_t count = dfs_files_carry_length(codec, &files->locks_all, SIZE_MAX, "number of locked files");

    dfs_list_each(at, &files->locks_all)
    {
        struct files_locks *locks = dfs_container_of(at, struct files_locks, link);

        CARRY(codec, locks->entry);
        carry_locks(codec, locks);
    }
    for (; codec->loads && count > 0; count--) {
        const uint64_t entry = dfs_files_carry(codec, 0, UINT64_MAX, "locked file");

        if (dfs_files_codec_expect(codec, dfs_map_find(&files->locks, &entry) == NULL, "locked file"))
            carry_locks(codec, dfs_files_locks_of(files, entry));
    }
}
