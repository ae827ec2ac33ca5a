#include "core/data/store/changes.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/data/store/block_file.h"

#define ROOM_FIRST 64

/* A resumed connection gets all missed changes at once, at 33 bytes each. They must fit into its send queue. */
#define RESENT_MAX (DFS_SEND_QUEUE_BYTES_MAX / 64)

void data_changes_init(struct data_changes *changes, struct data_server *server)
{
    *changes = (struct data_changes){.server = server};
}

void data_changes_close(struct data_changes *changes)
{
    dfs_free(changes->kept);
    changes->kept = NULL;
}

void data_changes_reset(struct data_changes *changes)
{
    changes->head = 0;
    changes->count = 0;
    changes->last = 0;
    changes->sent = 0;
    changes->urgent = 0;
    changes->lost = false;
}

static void grow(struct data_changes *changes)
{
    const uint32_t room = changes->room == 0 ? ROOM_FIRST : 2 * changes->room;
    struct dfs_w_change *larger = dfs_alloc_zero_array(room, sizeof larger[0]);

    for (uint32_t i = 0; i < changes->count; i++)
        larger[i] = changes->kept[(changes->head + i) & (changes->room - 1)];
    dfs_free(changes->kept);
    changes->kept = larger;
    changes->room = room;
    changes->head = 0;
}

/* The number of the oldest change that is kept; one past the last when none is. */
static uint64_t first_kept(const struct data_changes *changes)
{
    DFS_ASSERT(changes->count <= changes->last);
    return changes->last + 1 - changes->count;
}

uint64_t data_change(struct data_changes *changes, enum dfs_change kind, const struct dfs_block_id *block,
                     uint32_t length_bytes, uint32_t crc)
{
    changes->last++;
    if (kind != DFS_CHANGE_ADDED)
        changes->urgent = changes->last;
    if (changes->lost || changes->server->incarnation == 0)
        return changes->last; /* the next inventory tells it */
    if (changes->count >= changes->server->config.bounds.changes_kept) {
        changes->lost = true;
        return changes->last;
    }
    if (changes->count == changes->room)
        grow(changes);
    changes->kept[(changes->head + changes->count) & (changes->room - 1)] = (struct dfs_w_change){
        .kind = (uint8_t)kind, .block = data_w_block(block), .length_bytes = length_bytes, .crc32c = crc};
    changes->count++;
    return changes->last;
}

void data_changes_applied(struct data_changes *changes, uint64_t applied)
{
    if (applied > changes->sent)
        applied = changes->sent; /* it cannot have applied what it was not sent */
    while (changes->count > 0 && first_kept(changes) <= applied) {
        changes->head = (changes->head + 1) & (changes->room - 1);
        changes->count--;
    }
}

bool data_changes_resume(struct data_changes *changes, uint64_t applied)
{
    if (changes->lost || applied > changes->last || applied + 1 < first_kept(changes) ||
        changes->last - applied > RESENT_MAX)
        return false;
    changes->sent = applied;
    return true;
}

bool data_changes_may_resume(const struct data_changes *changes)
{
    return changes->server->incarnation != 0 && changes->inventory_confirmed && !changes->lost;
}

bool data_changes_may_wait(const struct data_changes *changes, uint32_t few)
{
    return !changes->lost && changes->urgent <= changes->sent && changes->last - changes->sent <= few;
}

bool data_changes_next(struct data_changes *changes, uint32_t most, struct dfs_m_block_events *ret_message)
{
    uint32_t skip;
    uint32_t at;
    uint32_t count;

    DFS_ASSERT(!changes->lost && changes->sent <= changes->last);
    if (changes->sent == changes->last)
        return false;
    DFS_ASSERT(changes->sent + 1 >= first_kept(changes));
    skip = (uint32_t)(changes->sent + 1 - first_kept(changes));
    at = (changes->head + skip) & (changes->room - 1);
    count = changes->count - skip;
    if (count > changes->room - at)
        count = changes->room - at; /* up to the ring's end; the rest in the next message */
    if (count > most)
        count = most;
    *ret_message =
        (struct dfs_m_block_events){.first = changes->sent + 1, .changes = changes->kept + at, .changes_count = count};
    changes->sent += count;
    return true;
}
