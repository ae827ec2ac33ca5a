/* swarm_rows.c - draws the keys whose rows in the tables of the scenario language say how (struct dfs_key_swarm). */
#include "sim/swarm/swarm_internal.h"

#include "core/base/assert.h"
#include "core/base/hash.h"

#include <string.h>

/* A number of three digits and zeros, for those who read the scenario. */
static int64_t drawn(const struct swarm *swarm, const struct dfs_conf_key *row, uint64_t number)
{
    const int64_t exact = between(swarm, DRAW_ROW, number, row->swarm.low, row->swarm.high);
    int64_t unit = 1;

    while (exact / unit >= 1000)
        unit *= 10;
    return exact - exact % unit > row->swarm.low ? exact - exact % unit : row->swarm.low;
}

static void value(const struct swarm *swarm, const struct dfs_conf_key *row, uint64_t number, void *base)
{
    const int64_t one = drawn(swarm, row, number);

    if (row->seen != 0)
        *((bool *)base + row->seen - 1) = true;
    if ((row->flags & DFS_KEY_SPREAD) != 0) {
        const int64_t other = drawn(swarm, row, ~number);
        const struct dfs_spread spread = {.low = one < other ? one : other, .high = one < other ? other : one};

        memcpy((char *)base + row->offset, &spread, sizeof spread);
        return;
    }
    DFS_ASSERT(dfs_key_is_number(row));
    dfs_key_put(row, base, one);
}

/* Each key is drawn by its name, so that a new one does not change the others. */
static uint64_t number_of(const struct dfs_conf_key *row, uint64_t number)
{
    return dfs_hash64(number, row->name, strlen(row->name));
}

static void list(const struct swarm *swarm, const struct dfs_conf_key *row, uint64_t number, void *field)
{
    const size_t count = (size_t)between(swarm, DRAW_ROW, number, row->swarm.low, row->swarm.high);

    for (size_t i = 0; i < count; i++) {
        char *entry = row->grow(NULL, field, i);

        sim_swarm_rows(swarm, row->items->table, number + i, entry + row->items->offset);
    }
}

void sim_swarm_rows(const struct swarm *swarm, const struct dfs_keytable *table, uint64_t number, void *base)
{
    for (size_t i = 0; i < table->count; i++) {
        const struct dfs_conf_key *row = &table->rows[i];
        const uint64_t own = number_of(row, number);
        void *field = (char *)base + row->offset;

        const bool wanted = chance(swarm, DRAW_ROW_WANTED, own, row->swarm.percent);

        if (row->type == DFS_KEY_OBJECT && row->group == 0 && (wanted || row->swarm.percent == 0))
            sim_swarm_rows(swarm, row->table, own, field);
        else if (!wanted || row->type == DFS_KEY_OBJECT)
            continue;
        else if (row->type == DFS_KEY_LIST)
            list(swarm, row, own, field);
        else
            value(swarm, row, own, base);
    }
}
