/*
 * allowance.h - how long the shared journal may grow (its room), and when a checkpoint is due to keep it shorter.
 *
 * With a fixed room, the cost of checkpoints grows with the square of the state. So unless journal_room is set, the
 * room follows the size of the checkpoint, as far as the engine's quota allows. Each server decides for itself.
 */
#ifndef DFS_CORE_META_FAILOVER_ALLOWANCE_H
#define DFS_CORE_META_FAILOVER_ALLOWANCE_H

#include <stdint.h>

struct meta_allowance {
    uint64_t least_bytes; /* journal_room, if that is set */
    uint64_t most_bytes;  /* the same */
    uint64_t bytes;       /* never shrinks, because the journal that is kept may already fill it */
    uint64_t quota_bytes; /* of the engine; 0: not known */
};

/* setting_bytes: journal_room; 0: automatic. */
struct meta_allowance meta_allowance_make(uint64_t setting_bytes);

/* Notes the engine's quota (0: not known), and the size of this server's newest checkpoint. */
void meta_allowance_see(struct meta_allowance *allowance, uint64_t quota_bytes, uint64_t checkpoint_bytes);

/* Changes are rejected while the journal has this size. */
uint64_t meta_allowance_limit(const struct meta_allowance *allowance);

/*
 * Whether a checkpoint is due `since_bytes` of journal after the last one began. is_overtaken: the leader writes
 * checkpoints more often than this server. It may have less room, and cannot trim without this server.
 */
bool meta_allowance_wants_checkpoint(const struct meta_allowance *allowance, uint64_t since_bytes, bool is_overtaken);

#endif
