#include "core/data/store/packs/choice.h"

/* A pack is small below this part of the unit, and so many small ones are merged. */
#define SMALL_PART 8
/* Even while space is short, a rewrite must free this part of what it copies. */
#define GAIN_PART 64

struct survey {
    const struct data_packs *packs;
    uint32_t horizon;
    uint32_t unit_bytes;
    bool is_short;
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
    const uint32_t rewritten = needed_bytes(survey, pack) + 2 * DATA_HEADER_BYTES;

    return pack->bytes > rewritten ? pack->bytes - rewritten : 0;
}

static bool is_due(const struct survey *survey, const struct data_pack *pack)
{
    return dfs_time_max(pack->erase_at, survey->packs->erase_from) <= survey->packs->server->now ||
           dead_bytes(survey, pack) >= (survey->is_short ? (needed_bytes(survey, pack) + GAIN_PART - 1) / GAIN_PART
                                                         : needed_bytes(survey, pack));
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
        if (is_small(survey, pack) && ++small_count == SMALL_PART)
            small = pack;
        if (is_due(survey, pack) && (emptiest == NULL || (uint64_t)needed_bytes(survey, pack) * emptiest->bytes <
                                                             (uint64_t)needed_bytes(survey, emptiest) * pack->bytes))
            emptiest = pack;
    }
    return emptiest != NULL ? emptiest : small;
}

/* The cost of a rewrite falls with the share of dead bytes, so they may take half of the space that blocks leave. */
static bool is_space_short(const struct data_packs *packs, uint64_t dead)
{
    return dead > data_room_usable(packs->room) || packs->server->now < packs->short_until;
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
    struct survey survey = {packs, data_packs_horizon(packs, NULL), data_packs_unit(packs), false};
    uint64_t dead = 0;
    uint32_t count = 1;

    for (struct data_pack *pack = NULL; (pack = next_candidate(&survey, pack)) != NULL;)
        dead += dead_bytes(&survey, pack);
    survey.is_short = is_space_short(packs, dead);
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
