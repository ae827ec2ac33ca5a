/*
 * mirror: a checkpoint of a shared journal is consistent only with the batches that were applied while it was written.
 * When it is published, those batches are on the same disk's stable storage, so the directory can be restored alone.
 */
#include "core/base/mem.h"
#include "core/meta/journal/journal.h"
#include "core/meta/persist/checkpoint_inside.h"
#include "sim/checkers/checkers.h"

/* Files come in ascending order, so this advances `*next` past all consecutive batches. */
static bool read_file(void *next, const char *name, const struct sim_file *file)
{
    const size_t count = (size_t)sim_file_bytes(file, SIM_DURABLE);
    struct meta_batch batch;
    uint64_t number;

    if (!meta_mirror_name_parse(name, &number))
        return true;
    uint8_t *bytes = dfs_alloc(count + 1);
    const size_t got = sim_file_read(file, SIM_DURABLE, 0, bytes, count);

    for (size_t at = 0;
         at < got && meta_batch_parse(bytes + at, got - at, META_MAGIC_JOURNAL, &batch) == META_BATCH_GOOD;
         at += meta_batch_room(batch.bytes))
        *(uint64_t *)next += batch.number == *(uint64_t *)next;
    dfs_free(bytes);
    return true;
}

static void on_checkpoint(struct sim_run *run, void *arg, struct sim_host *host, const struct dfs_trace *trace)
{
    (void)arg;
    if (run->cluster->log == NULL || trace->kind != DFS_TRACE_CHECKPOINT)
        return;
    const struct meta_checkpoint *checkpoint = ((const struct dfs_meta *)sim_host_machine(host))->checkpoint;
    uint64_t next = checkpoint->batch;

    sim_disk_each(sim_host_disk(host), SIM_DURABLE, read_file, &next);
    if (next <= checkpoint->seen)
        sim_run_violation(run, "mirror", host,
                          "the server wrote a metadata checkpoint that depends on the journal up to batch %llu, but "
                          "batch %llu is missing from this server's disk",
                          (unsigned long long)checkpoint->seen, (unsigned long long)next);
}

const struct sim_checker sim_checker_mirror = {
    .name = "mirror",
    .hooks = {.traces = 1u << DFS_TRACE_CHECKPOINT, .traces_of = 1u << DFS_ROLE_META, .trace = on_checkpoint}};
