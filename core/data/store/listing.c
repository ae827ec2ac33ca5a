#include "core/data/store/listing.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/data/store/rejected.h"
#include "core/env/directory.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void data_listing_close(struct data_listing *listing)
{
    dfs_free(listing->temporaries);
    dfs_free(listing->rejected);
    listing->temporaries = NULL;
    listing->rejected = NULL;
    listing->temporaries_count = listing->rejected_count = 0;
}

/* "NAME.tmp-N" of a block, a pack, an archive, the marker or a probe: the number, so that ours will be others. */
static bool temp_parse(const char *name, uint64_t *ret_number)
{
    const char *mark = strstr(name, ".tmp-");
    char base[DFS_FILE_NAME_BYTES_MAX];
    struct dfs_block_id block;

    if (mark == NULL || (size_t)(mark - name) >= sizeof base)
        return false;
    memcpy(base, name, (size_t)(mark - name));
    base[mark - name] = '\0';
    if (!dfs_block_name_parse(base, &block) && data_pack_id(base) == 0 && strcmp(base, DATA_MARKER_NAME) != 0 &&
        strcmp(base, "probe") != 0 && strcmp(base, DATA_ARCHIVE_TEMPORARY) != 0)
        return false;
    *ret_number = strtoull(mark + strlen(".tmp-"), NULL, 16);
    return true;
}

static void remove_later(struct data_listing *listing, const struct dfs_disk_entry *entry)
{
    (void)snprintf(listing->temporaries[listing->temporaries_count++], sizeof *listing->temporaries, "%s", entry->name);
}

static void take_entry(struct data_listing *listing, const struct dfs_disk_entry *entry)
{
    struct dfs_block_id block;
    uint64_t number;

    if (temp_parse(entry->name, &number)) {
        if (number >= listing->temp_next && number < UINT64_MAX / 2)
            listing->temp_next = number + 1;
        remove_later(listing, entry);
    } else if (dfs_block_name_parse(entry->name, &block)) {
        data_block_listed(&listing->found, &block, entry->bytes, entry->suspect, (struct data_place){0});
    } else if (data_pack_id(entry->name) != 0 && entry->bytes <= DATA_PACK_BYTES_MAX) {
        data_pack_add(listing->index->packs, data_pack_id(entry->name), (uint32_t)entry->bytes)->is_suspect =
            entry->suspect;
    } else if (strcmp(entry->name, DATA_RESERVE_NAME) == 0) {
        listing->index->packs->reserve = DATA_RESERVE_FOUND;
    } else if (data_rejected_parse(entry->name, &block)) {
        listing->rejected = dfs_grow_array(listing->rejected, listing->rejected_count, sizeof *listing->rejected);
        listing->rejected[listing->rejected_count++] = block;
    } else if (dfs_archive_name_parse(entry->name, &number)) {
        data_archive_files_add(&listing->archives, (struct data_archive_file){number, entry->bytes});
    } else if (data_scrubbed_parse(entry->name, &number)) {
        if (listing->scrubbed.stored_s == 0)
            listing->scrubbed = (struct data_scrubbed){.ended_s = number, .stored_s = number};
        else /* a crash has left two */
            remove_later(listing, entry);
    } else if (!data_seen_listed(listing->seen, entry->name) && strcmp(entry->name, DATA_MARKER_NAME) != 0 &&
               strcmp(entry->name, "lost+found") != 0) {
        listing->foreign_count++;
    }
}

static void say_whose(struct data_listing *listing, enum dfs_role role)
{
    if (role == DFS_ROLE_NONE || role == DFS_ROLE_DATA)
        (void)snprintf(listing->foreign_words, sizeof listing->foreign_words,
                       "the directory is not empty and does not belong to a data server; check \"data_dir\"");
    else
        dfs_directory_other(role, DFS_ROLE_DATA, listing->foreign_words);
}

void data_listing_take(struct data_listing *listing, const struct dfs_disk_done *done)
{
    DFS_ASSERT(done->status == DFS_OK);
    data_index_forget(&listing->found);
    data_packs_forget(listing->index->packs);
    data_listing_close(listing);
    listing->temporaries = dfs_alloc_zero_array((size_t)done->count, sizeof *listing->temporaries);
    listing->foreign_count = 0;
    listing->scrubbed = (struct data_scrubbed){0};
    listing->archives.count = 0;
    for (uint64_t i = 0; i < done->count; i++)
        take_entry(listing, &done->entries[i]);
    say_whose(listing, dfs_directory_role(done->entries, done->count, DFS_ROLE_DATA));
    data_seen_listed_all(listing->seen);
}

void data_listing_clean(struct data_listing *listing)
{
    struct data_server *server = listing->index->server;

    for (size_t i = 0; i < listing->temporaries_count; i++)
        data_io_submit(server, NULL, NULL, NULL, 0,
                       (struct dfs_disk_op){.verb = DFS_DISK_REMOVE, .name = listing->temporaries[i]});
    listing->temporaries_count = 0;
}

void data_listing_finish(struct data_listing *listing)
{
    data_index_take(listing->index, &listing->found);
    for (size_t i = 0; i < listing->rejected_count; i++) {
        struct data_block *block = data_block_find(listing->index, &listing->rejected[i]);

        if (block != NULL)
            block->rejected = true;
        else
            data_rejected_remove(listing->index->server, &listing->rejected[i]);
    }
    listing->foreign_count += listing->load.skipped;
    data_listing_close(listing);
}
