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
    listing->temporaries = NULL;
    listing->temporaries_count = 0;
}

/* "NAME.tmp-N" of a block, the marker or a probe: the number, so that ours will be others. */
static bool temp_parse(const char *name, uint64_t *ret_number)
{
    const char *mark = strstr(name, ".tmp-");
    char base[DFS_FILE_NAME_BYTES_MAX];
    struct dfs_block_id block;

    if (mark == NULL || (size_t)(mark - name) >= sizeof base)
        return false;
    memcpy(base, name, (size_t)(mark - name));
    base[mark - name] = '\0';
    if (!dfs_block_name_parse(base, &block) && strcmp(base, DATA_MARKER_NAME) != 0 && strcmp(base, "probe") != 0)
        return false;
    *ret_number = strtoull(mark + strlen(".tmp-"), NULL, 16);
    return true;
}

static void remove_later(struct data_listing *listing, const struct dfs_disk_entry *entry)
{
    (void)snprintf(listing->temporaries[listing->temporaries_count++], sizeof *listing->temporaries, "%s", entry->name);
}

/* Names are listed in ascending order, so the block is in the index by now if it exists. */
static void take_rejected(struct data_listing *listing, const struct dfs_disk_entry *entry,
                          const struct dfs_block_id *id)
{
    struct data_block *block = data_block_find(listing->index, id);

    if (block != NULL)
        block->rejected = true;
    else
        remove_later(listing, entry);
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
        data_block_listed(listing->index, &block, entry->bytes, entry->suspect);
    } else if (data_rejected_parse(entry->name, &block)) {
        take_rejected(listing, entry, &block);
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
    data_index_forget(listing->index);
    data_listing_close(listing);
    listing->temporaries = dfs_alloc_zero_array((size_t)done->count, sizeof *listing->temporaries);
    listing->foreign_count = 0;
    listing->scrubbed = (struct data_scrubbed){0};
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
