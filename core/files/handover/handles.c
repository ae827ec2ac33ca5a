/* Carries the open files and directories. */
#include "core/base/mem.h"
#include "core/files/calls/listing.h"
#include "core/files/calls/open.h"
#include "core/files/commit/writers.h"
#include "core/files/handover/sections.h"
#include "core/files/state/unfinished.h"

/* Omitted from dfs_files_access:
 *   only libdfs: merges */
static void carry_access(struct files_codec *codec, struct dfs_files_access *access)
{
    CARRY(codec, access->reads);
    CARRY(codec, access->writes);
    CARRY(codec, access->appends);
    CARRY(codec, access->truncates);
    CARRY(codec, access->syncs);
    CARRY(codec, access->is_unprivileged);
}

/* Every cookie stays valid, because a program may seek back to it.
 * Omitted from files_listing:
 *   the page is fetched again: after entries count more is_cached sweep
 *   idle: is_busy waiting */
static void carry_listing(struct files_codec *codec, struct files_listing *listing)
{
    listing->returned_count = dfs_files_carry_count(codec, listing->returned_count, SIZE_MAX, "length of a listing");
    if (codec->loads) {
        listing->returned_room = listing->returned_count;
        listing->returned = dfs_alloc_zero_array(listing->returned_room, sizeof *listing->returned);
    }
    for (uint64_t i = 0; i < listing->returned_count; i++) {
        listing->returned[i] = dfs_files_carry_text(codec, listing->returned[i], DFS_PATH_BYTES_MAX + 1, "listed name");
        (void)dfs_files_codec_expect(codec, listing->returned[i] != NULL, "listed name");
    }
}

/* Omitted from files_handle:
 *   rebuilt: link uses
 *   caches: reader spans
 *   no handover takes place with this: is_released
 *   it counts as unknown: pid
 *   it travels as access.truncates, which nothing else needs after the open: is_unfinished */
static void carry_handle(struct files_codec *codec, struct files_handle *handle)
{
    struct files_node *target = dfs_files_carry_node(codec, handle->target);

    if (codec->loads && dfs_files_codec_expect(codec, target == NULL || target->kind == DFS_KIND_FILE, "written file"))
        dfs_files_handle_target(codec->files, handle, target);
    handle->access.truncates = handle->is_unfinished;
    carry_access(codec, &handle->access);
    CARRY(codec, handle->uid);
    CARRY(codec, handle->has_overwritten);
    CARRY(codec, handle->has_committed);
    CARRY(codec, handle->has_failed_close);
    CARRY(codec, handle->change);
    CARRY(codec, handle->content);
    CARRY_STATUS(codec, handle->error);
    CARRY(codec, handle->is_broken);
    CARRY(codec, handle->has_unreported_loss);
    CARRY(codec, handle->errors_seen);
    if (codec->version >= FILES_STATE_WITH_FAULTS)
        CARRY(codec, handle->is_fenced);
    if (handle->listing != NULL)
        carry_listing(codec, handle->listing);
}

static void load_handle(struct files_codec *codec)
{
    struct dfs_files *files = codec->files;
    const uint64_t last = files->handle_last;
    const uint64_t number = dfs_files_carry(codec, 0, last, "handle");
    struct files_node *node = dfs_files_carry_node(codec, NULL);

    if (node == NULL || number == 0 || dfs_files_handle_find(files, number) != NULL) {
        (void)dfs_files_codec_expect(codec, false, "handle");
        return;
    }
    files->handle_last = number - 1;
    struct files_handle *handle = dfs_files_handle_new(files, node);

    files->handle_last = last;
    if (node->kind == DFS_KIND_FOLDER)
        handle->listing = dfs_files_listing_new();
    carry_handle(codec, handle);
    if (node->kind != DFS_KIND_FILE)
        return;
    dfs_files_handle_count(handle, true);
    dfs_files_writers_open(files, handle);
    if (handle->access.truncates)
        dfs_files_unfinished_begin(files, handle, true);
}

void dfs_files_carry_handles(struct files_codec *codec)
{
    struct dfs_files *files = codec->files;
    size_t count =
        dfs_files_carry_length(codec, &files->handles_all, files->config.bounds.handles, "number of handles");

    dfs_list_each(at, &files->handles_all)
    {
        struct files_handle *handle = dfs_container_of(at, struct files_handle, link);

        CARRY(codec, handle->number);
        (void)dfs_files_carry_node(codec, handle->node);
        carry_handle(codec, handle);
    }
    for (; codec->loads && count > 0; count--)
        load_handle(codec);
}
