#include "core/data/store/packs/choice.h"

/* A pack is small below this part of the unit, and so many small ones are merged. */
#define SMALL_PART 8
/* Even while space is short, a rewrite must free this part of what it copies. */
#define GAIN_PART 64
/* Obsolete deletions may take this part of the space of the blocks. */
#define DELETIONS_PART 16

struct survey {
    const struct data_packs *packs;
    uint32_t horizon;
    uint32_t unit_bytes;
    bool is_short;
    bool has_old_deletions;
};

static struct data_pack *next_candidate(const struct survey *survey, struct data_pack *pack)
{
    do
        pack = data_pack_next(survey->packs, pack);
    while (pack != NULL && (data_pack_is_log(pack->id) || pack->state != DATA_PACK_CLOSED ||
                            pack->retry_at > survey->packs->server->now));
    return pack;
}

static uint32_t needed_bytes(const struct survey *survey, const struct data_pack *pack)
{
    return pack->block_bytes + (pack->last_deletion >= survey->horizon ? pack->deletion_bytes : 0);
}

static uint32_t dead_bytes(const struct survey *survey, const struct data_pack *pack)
{
    const uint32_t rewritten = needed_bytes(survey, pack) + DATA_HEADER_BYTES + DATA_TRAILER_BYTES;

    return pack->bytes > rewritten ? pack->bytes - rewritten : 0;
}

/* A pack with dead records keeps all later deletions alive, even after their own targets have gone. */
static bool has_old_deletions(const struct survey *survey)
{
    uint64_t kept = 0;
    uint64_t tolerated = survey->unit_bytes;

    for (struct data_pack *pack = NULL; (pack = next_candidate(survey, pack)) != NULL;) {
        kept += needed_bytes(survey, pack) - pack->block_bytes;
        tolerated += (uint64_t)pack->dead_records * data_packed_bytes(0) + pack->block_bytes / DELETIONS_PART;
    }
    return kept > tolerated;
}

static bool is_due(const struct survey *survey, const struct data_pack *pack)
{
    const uint32_t needed = needed_bytes(survey, pack);
    const bool is_erased_now =
        pack->needs_rewrite && dfs_time_max(pack->erase_at, survey->packs->erase_from) <= survey->packs->server->now;
    const bool holds_deletions = survey->has_old_deletions && pack->first_death == survey->horizon;

    return is_erased_now || holds_deletions ||
           dead_bytes(survey, pack) >= (survey->is_short ? (needed + GAIN_PART - 1) / GAIN_PART : needed);
}

static bool is_small(const struct survey *survey, const struct data_pack *pack)
{
    return needed_bytes(survey, pack) < survey->unit_bytes / SMALL_PART;
}

static struct data_pack *find_first(const struct survey *survey)
{
    struct data_pack *emptiest = NULL;
    struct data_pack *small = NULL;
    uint32_t small_count = 0;

    for (struct data_pack *pack = NULL; (pack = next_candidate(survey, pack)) != NULL;) {
        if (pack->is_damaged) /* a deep check may be waiting for it */
            return pack;
        if (is_small(survey, pack) && ++small_count == SMALL_PART)
            small = pack;
        if (is_due(survey, pack) && (emptiest == NULL || (uint64_t)needed_bytes(survey, pack) * emptiest->bytes <
                                                             (uint64_t)needed_bytes(survey, emptiest) * pack->bytes))
            emptiest = pack;
    }
    return emptiest != NULL ? emptiest : small;
}

/* The cost of a rewrite falls with the share of dead bytes, so they may take 60% of the space that blocks leave. */
static bool is_space_short(const struct data_packs *packs, uint64_t dead)
{
    return 2 * dead > 3 * data_room_usable(packs->room) || packs->server->now < packs->short_until;
}

uint64_t data_packs_reclaimable(const struct data_packs *packs)
{
    const struct survey survey = {.packs = packs, .horizon = data_packs_horizon(packs, NULL)};
    uint64_t bytes = 0;

    for (const struct data_pack *pack = NULL; (pack = data_pack_next(packs, pack)) != NULL;) {
        if (data_pack_is_log(pack->id) || pack->retry_at > packs->server->now)
            continue;
        if (pack->state == DATA_PACK_SPENT)
            bytes += pack->bytes;
        else if ((uint64_t)dead_bytes(&survey, pack) * GAIN_PART >= needed_bytes(&survey, pack))
            bytes += dead_bytes(&survey, pack);
    }
    return bytes;
}

uint32_t data_packs_choose(const struct data_packs *packs, struct data_pack **ret_sources, uint32_t most)
{
    struct survey survey = {packs, data_packs_horizon(packs, NULL), data_packs_unit(packs), false, false};
    uint64_t dead = 0;
    uint32_t count = 1;

    for (struct data_pack *pack = NULL; (pack = next_candidate(&survey, pack)) != NULL;)
        dead += dead_bytes(&survey, pack);
    survey.is_short = is_space_short(packs, dead);
    survey.has_old_deletions = has_old_deletions(&survey);
    ret_sources[0] = find_first(&survey);
    if (ret_sources[0] == NULL)
        return 0;
    uint64_t bytes = needed_bytes(&survey, ret_sources[0]);
    const bool is_frugal = bytes == 0 || (survey.is_short && is_due(&survey, ret_sources[0]));
    const uint64_t bytes_max = is_frugal ? bytes : survey.unit_bytes;

    for (struct data_pack *pack = NULL; count < most && (pack = next_candidate(&survey, pack)) != NULL;) {
        if (pack == ret_sources[0] || bytes + needed_bytes(&survey, pack) > bytes_max ||
            !(is_due(&survey, pack) || is_small(&survey, pack)))
            continue;
        bytes += needed_bytes(&survey, pack);
        ret_sources[count++] = pack;
    }
    return count;
}

struct data_pack *data_packs_choose_erasure(const struct data_packs *packs)
{
    const struct survey survey = {.packs = packs};
    struct data_pack *latest = NULL;

    if (packs->erase_from > packs->server->now)
        return NULL;
    for (struct data_pack *pack = NULL; (pack = next_candidate(&survey, pack)) != NULL;) {
        const bool is_wanted = !pack->needs_rewrite && pack->erase_at <= packs->server->now;

        if (is_wanted && (latest == NULL || pack->died_at > latest->died_at))
            latest = pack;
    }
    return latest;
}
