#include "core/meta/failover/allowance.h"

#include "core/base/minmax.h"

/* The journal may use this part of the engine's quota. The rest is for history and for the engine's own overhead. */
#define QUOTA_ROOM_PART 2

/* The automatic room grows only to this part, which is what it begins with in etcd's default quota of 2 GiB. */
#define QUOTA_GROWTH_PART 4

/* A checkpoint follows this part of the quota at the latest, so that the journal is trimmed long before it is full. */
#define QUOTA_CHECKPOINT_PART 16

/* The same for the room, which may be less than checkpoint_every. */
#define ROOM_CHECKPOINT_PART 4

/* A quarter of such a room is half a checkpoint, which is the interval of a local journal. */
#define ROOM_IN_CHECKPOINTS 2

/* The automatic room begins with this size. */
#define ROOM_LEAST_BYTES (UINT64_C(512) << 20)

/* The largest journal_room. etcd keeps an index of all batches in memory. */
#define ROOM_MOST_BYTES (UINT64_C(4) << 30)

struct meta_allowance meta_allowance_make(uint64_t setting_bytes)
{
    const uint64_t least = setting_bytes != 0 ? setting_bytes : ROOM_LEAST_BYTES;

    return (struct meta_allowance){
        .least_bytes = least, .most_bytes = setting_bytes != 0 ? setting_bytes : ROOM_MOST_BYTES, .bytes = least};
}

void meta_allowance_see(struct meta_allowance *allowance, uint64_t quota_bytes, uint64_t checkpoint_bytes)
{
    const uint64_t most = dfs_min(allowance->most_bytes, quota_bytes / QUOTA_GROWTH_PART);

    allowance->quota_bytes = quota_bytes;
    allowance->bytes = dfs_max(allowance->bytes, dfs_min(most, ROOM_IN_CHECKPOINTS * checkpoint_bytes));
}

uint64_t meta_allowance_limit(const struct meta_allowance *allowance)
{
    const uint64_t share = allowance->quota_bytes / QUOTA_ROOM_PART;

    return share != 0 && share < allowance->bytes ? share : allowance->bytes;
}

bool meta_allowance_wants_checkpoint(const struct meta_allowance *allowance, uint64_t since_bytes, bool is_overtaken)
{
    const uint64_t quota = allowance->quota_bytes;

    return (quota != 0 && since_bytes >= quota / QUOTA_CHECKPOINT_PART) ||
           since_bytes >= (is_overtaken ? allowance->least_bytes : allowance->bytes) / ROOM_CHECKPOINT_PART;
}
