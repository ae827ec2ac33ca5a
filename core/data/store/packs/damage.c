#include "core/data/store/packs/damage.h"

#include "core/base/mem.h"
#include "core/data/store/packs/format.h"

#include <stdio.h>

#define SHOWN_NS (DFS_SECONDS * 3600 * 24)

void data_damage_log(const struct data_damage *damage, uint32_t id, enum dfs_status status, const char *problem)
{
    char name[DFS_FILE_NAME_BYTES_MAX];
    char words[DFS_WORDS_BYTES_MAX];

    (void)snprintf(words, sizeof words, "the file \"%.20s\" in the data directory %s", data_pack_name(id, name),
                   problem);
    dfs_trace_note(&damage->server->env, status, words);
}

static uint32_t recently_found(const struct data_damage *damage)
{
    return damage->server->now - damage->found_at < SHOWN_NS ? damage->found : 0;
}

void data_damage_count(struct data_damage *damage)
{
    damage->found = recently_found(damage) + 1;
    damage->found_at = damage->server->now;
}

void data_damage_add_corrupt(struct data_damage *damage, uint32_t id)
{
    damage->corrupt = dfs_grow_array(damage->corrupt, damage->corrupt_count, sizeof *damage->corrupt);
    damage->corrupt[damage->corrupt_count++] = id;
    data_damage_count(damage);
}

static void forget_corrupt(struct data_damage *damage)
{
    dfs_free(damage->corrupt);
    damage->corrupt = NULL;
    damage->corrupt_count = 0;
}

void data_damage_forget(struct data_damage *damage)
{
    forget_corrupt(damage);
    damage->unreadable = 0;
}

struct dfs_m_pack_damage data_damage_report(const struct data_damage *damage)
{
    return (struct dfs_m_pack_damage){.damaged = recently_found(damage),
                                      .unreadable = damage->unreadable,
                                      .corrupt = damage->corrupt_count,
                                      .stuck = damage->stuck};
}

/* If a removal fails or is not durable, the next start finds the file again. */
void data_damage_discard(struct data_damage *damage)
{
    char name[DFS_FILE_NAME_BYTES_MAX];

    for (uint32_t i = 0; i < damage->corrupt_count; i++) {
        data_damage_log(damage, damage->corrupt[i], DFS_OK, "is being removed, because repair has finished");
        data_io_submit(damage->server, NULL, NULL, NULL, 0,
                       (struct dfs_disk_op){.verb = DFS_DISK_REMOVE, .name = data_pack_name(damage->corrupt[i], name)});
    }
    forget_corrupt(damage);
}
