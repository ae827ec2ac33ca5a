#include "sim/nemesis/damage.h"

#include "core/base/mem.h"
#include "core/data/store/marker.h"
#include "core/meta/journal/batch.h"
#include "core/meta/journal/names.h"

#include <string.h>

struct damage {
    struct sim_disk *disk;
    uint64_t salt;
    uint64_t files;
};

/* A byte of any valid batch, because padding and reserved space mean nothing. UINT64_MAX: there is none. */
static uint64_t byte_of_batch(const struct sim_file *file, uint64_t magic, uint64_t salt)
{
    const size_t count = (size_t)sim_file_bytes(file, SIM_DURABLE);
    uint8_t *bytes = dfs_alloc(count + 1);
    uint64_t chosen = UINT64_MAX;
    uint64_t seen = 0;
    struct meta_batch batch;

    (void)sim_file_read(file, SIM_DURABLE, 0, bytes, count);
    for (size_t at = 0; at < count && meta_batch_parse(bytes + at, count - at, magic, &batch) == META_BATCH_GOOD;
         at += meta_batch_room(batch.bytes)) {
        if (sim_below(sim_mix(salt, at), ++seen) == 0)
            chosen = at + sim_below(salt, META_BATCH_HEADER_BYTES + batch.bytes);
    }
    dfs_free(bytes);
    return chosen;
}

static bool damage_file(void *arg, const char *name, const struct sim_file *file)
{
    struct damage *damage = arg;
    const uint64_t bytes = sim_file_bytes(file, SIM_NOW);
    uint64_t offset = UINT64_MAX;
    uint64_t number;

    if (meta_segment_name_parse(name, &number))
        offset = byte_of_batch(file, META_MAGIC_JOURNAL, damage->salt);
    else if (meta_checkpoint_name_parse(name, &number))
        offset = byte_of_batch(file, META_MAGIC_CHECKPOINT, damage->salt);
    else if (bytes > 0 && (strcmp(name, DATA_MARKER_NAME) == 0 || strstr(name, "accounts-") == name))
        offset = sim_below(damage->salt, bytes);
    damage->files += sim_disk_flip(damage->disk, name, offset, (unsigned)(damage->salt % 8));
    return true;
}

uint64_t sim_damage_startup(struct sim_disk *disk, uint64_t salt)
{
    struct damage damage = {.disk = disk, .salt = salt};

    sim_disk_each(disk, SIM_NOW, damage_file, &damage);
    return damage.files;
}
