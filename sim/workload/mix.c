#include "sim/workload/mix.h"

#include "core/base/assert.h"
#include "core/base/mem.h"

#include <stdio.h>
#include <string.h>

#define MIX_PATH_BYTES (SIM_NAME_BYTES + 1 + 64) /* three numbers; 2^64 has twenty digits */
#define SNAPSHOTS 3                              /* of a mix */

struct sim_mix {
    const struct sim_world *world;
    const struct sim_work *work;
    uint32_t index;         /* of `work` */
    uint64_t next;          /* the number of the next operation */
    uint64_t stream;        /* of random draws */
    uint64_t folder_stream; /* the same, for paths in folders and of programs */
    dfs_time_ns to;
    uint32_t clients[SIM_CLIENTS_MAX];
    uint32_t clients_count;
    uint64_t weight_sum;
    char directory[SIM_NAME_BYTES + 1]; /* ends in '/' */
    char path[MIX_PATH_BYTES];
    char to_path[MIX_PATH_BYTES];
    char past_path[2 * MIX_PATH_BYTES];
};

/* Draws ------------------------------------------------------------------------------------------------------------------ */

/* What is drawn for each operation. */
enum draw { DRAW_TIME, DRAW_CLIENT, DRAW_KIND, DRAW_PATH, DRAW_TO_PATH, DRAW_SIZE, DRAW_RANGE, DRAW_ABORT, DRAW_COUNT };

/* The same for paths in folders. The second path of an operation has as many draws of its own. */
enum folder_draw {
    DRAW_OUTER,
    DRAW_INNER,
    DRAW_CHOICE, /* a folder or a file; of a reader, whose file */
    DRAW_FILE,
    DRAW_FOLDER_COUNT
};

static uint64_t draw(const struct sim_mix *mix, enum draw purpose, uint64_t count)
{
    const uint64_t number = ((uint64_t)mix->index << 44) + mix->next * DRAW_COUNT + (uint64_t)purpose;

    return sim_below(sim_world_draw_of(mix->world, mix->stream, number), count);
}

static uint64_t folder_draw(const struct sim_mix *mix, bool is_second, enum folder_draw purpose, uint64_t count)
{
    const uint64_t number =
        ((uint64_t)mix->index << 44) + (2 * mix->next + is_second) * DRAW_FOLDER_COUNT + (uint64_t)purpose;

    return sim_below(sim_world_draw_of(mix->world, mix->folder_stream, number), count);
}

static enum sim_operation_kind draw_kind(const struct sim_mix *mix)
{
    uint64_t at = draw(mix, DRAW_KIND, mix->weight_sum);

    for (size_t i = 0; i < SIM_OP_COUNT; i++) {
        const uint64_t weight = (uint64_t)mix->work->weights[i];

        if (at < weight)
            return (enum sim_operation_kind)i;
        at -= weight;
    }
    dfs_unreachable("the random choice is out of range");
}

/* Paths ------------------------------------------------------------------------------------------------------------------ */

/* Writes one of the folders, or one of as many in each of these. Returns the length. */
static size_t folder_of(const struct sim_mix *mix, bool is_second, char text[MIX_PATH_BYTES])
{
    const uint64_t folders = (uint64_t)mix->work->folders;
    const unsigned long long outer = folder_draw(mix, is_second, DRAW_OUTER, folders);
    const unsigned long long inner = folder_draw(mix, is_second, DRAW_INNER, 2 * folders);

    return (size_t)(inner >= folders ? snprintf(text, MIX_PATH_BYTES, "%sf%llu", mix->directory, outer)
                                     : snprintf(text, MIX_PATH_BYTES, "%sf%llu/f%llu", mix->directory, outer, inner));
}

/* A path where folders may be moved. */
static const char *path_in_folder(const struct sim_mix *mix, enum sim_operation_kind kind, bool is_second,
                                  char text[MIX_PATH_BYTES])
{
    /* Of a directory or of a file. */
    const bool is_either =
        kind == SIM_OP_RENAME || kind == SIM_OP_ATTRIBUTES || kind == SIM_OP_EXCHANGE || kind == SIM_OP_XATTR;
    const size_t bytes = folder_of(mix, is_second, text);

    if (kind == SIM_OP_MKDIR || kind == SIM_OP_RMDIR || kind == SIM_OP_READ_FOLDER ||
        (is_either && folder_draw(mix, is_second && kind == SIM_OP_EXCHANGE, DRAW_CHOICE, 2) == 0))
        return text;
    (void)snprintf(text + bytes, MIX_PATH_BYTES - bytes, "/%s%llu", kind == SIM_OP_LINK ? "link-" : "",
                   (unsigned long long)folder_draw(mix, is_second, DRAW_FILE, (uint64_t)mix->work->paths));
    return text;
}

/* A program that writes, and for which the mix asks: a reader takes one of its files. */
static enum sim_operation_kind choose_writer(const struct sim_work *work, uint64_t choice)
{
    enum sim_operation_kind writers[SIM_OP_COUNT];
    size_t count = 0;

    for (unsigned kind = SIM_OP_READ + 1; kind < SIM_OP_CALLS; kind++) {
        if (work->weights[kind] > 0)
            writers[count++] = (enum sim_operation_kind)kind;
    }
    return count == 0 ? SIM_OP_EDIT : writers[choice % count];
}

/* Each kind of program has files of its own. */
void sim_mix_program_path(const struct sim_work *work, enum sim_operation_kind kind, uint64_t file, uint64_t choice,
                          char *text, size_t text_bytes)
{
    const enum sim_operation_kind writer = kind == SIM_OP_READ ? choose_writer(work, choice) : kind;
    const bool is_in_folder = kind == SIM_OP_READ && (writer == SIM_OP_UNTAR || writer == SIM_OP_RSYNC);

    (void)snprintf(text, text_bytes, "%s-%llu%s", sim_operation_name(writer), (unsigned long long)file,
                   is_in_folder ? "/0" : "");
}

/* All mixes use the same paths, so that one can read what another has stored. */
static const char *path_of(const struct sim_mix *mix, enum sim_operation_kind kind, bool is_second,
                           char text[MIX_PATH_BYTES])
{
    if (kind >= SIM_OP_PROGRAMS) {
        sim_mix_program_path(mix->work, kind, folder_draw(mix, false, DRAW_FILE, (uint64_t)mix->work->paths),
                             folder_draw(mix, false, DRAW_CHOICE, SIM_MIX_WRITER_CHOICES), text, MIX_PATH_BYTES);
        return text;
    }
    if (mix->work->folders > 0)
        return path_in_folder(mix, kind, is_second, text);

    uint64_t number = draw(mix, is_second ? DRAW_TO_PATH : DRAW_PATH, (uint64_t)mix->work->paths);
    char *at = text + MIX_PATH_BYTES;

    *--at = '\0';
    do {
        *--at = (char)('0' + number % 10);
        number /= 10;
    } while (number > 0);
    const size_t bytes = strlen(mix->directory);

    at -= bytes;
    memcpy(at, mix->directory, bytes);
    return at;
}

/* A mix that takes snapshots directs half of its reads and copies at them. */
static const char *path_in_snapshot(struct sim_mix *mix, enum sim_operation_kind kind, const char *path)
{
    const bool is_top = kind == SIM_OP_SNAPSHOT || kind == SIM_OP_DELETE_SNAPSHOT;
    const bool reads = kind == SIM_OP_GET || kind == SIM_OP_RANGE_GET || kind == SIM_OP_STAT || kind == SIM_OP_LIST ||
                       kind == SIM_OP_READ_FOLDER || kind == SIM_OP_COPY;

    if (!is_top && (!reads || mix->work->weights[SIM_OP_SNAPSHOT] == 0))
        return path;
    const unsigned choice = (unsigned)folder_draw(mix, true, DRAW_CHOICE, is_top ? SNAPSHOTS : 2 * SNAPSHOTS);

    (void)snprintf(mix->past_path, sizeof mix->past_path, "%s.snapshots/mix%u%s", mix->directory, choice,
                   is_top ? "" : path + strlen(mix->directory) - 1);
    return choice < SNAPSHOTS ? mix->past_path : path;
}

/* Operations ------------------------------------------------------------------------------------------------------------- */

dfs_time_ns sim_mix_next_at(const struct sim_mix *mix)
{
    /* Operation k begins at a random moment of the k-th interval. So the rate is exact. */
    const uint64_t rate = (uint64_t)mix->work->rate_millionths;
    const sim_u128 part = (sim_u128)DFS_SECONDS * DFS_DECIMAL_ONE;
    const dfs_time_ns begin = (dfs_time_ns)(part * mix->next / rate);
    const dfs_time_ns end = (dfs_time_ns)(part * (mix->next + 1) / rate);
    const dfs_time_ns at =
        (dfs_time_ns)mix->work->from_ns + begin + (end > begin ? draw(mix, DRAW_TIME, end - begin) : 0);

    return mix->clients_count > 0 && at < mix->to ? at : DFS_NEVER;
}

uint32_t sim_mix_next(struct sim_mix *mix, struct sim_wish *ret_wish)
{
    const struct sim_work *work = mix->work;
    const enum sim_operation_kind kind = draw_kind(mix);
    const uint32_t client = mix->clients[draw(mix, DRAW_CLIENT, mix->clients_count)];
    const uint64_t size = (uint64_t)dfs_spread_at(&work->size, draw(mix, DRAW_SIZE, dfs_spread_width(&work->size)));

    *ret_wish = (struct sim_wish){.kind = kind,
                                  .path = path_of(mix, kind, false, mix->path),
                                  .size_bytes = size,
                                  .step = UINT32_MAX,
                                  .work = mix->index,
                                  .if_absent = work->if_absent,
                                  .stream = work->stream,
                                  .sparse = work->sparse,
                                  .in_folder = work->in_folder,
                                  .file_count = (uint32_t)work->file_count,
                                  .ack = (enum dfs_ack)work->ack,
                                  .durability = (enum dfs_durability)work->durability};
    if (sim_operation_has_target(kind)) {
        ret_wish->to_path = path_of(mix, kind, true, mix->to_path);
    } else if (kind == SIM_OP_LIST) {
        ret_wish->path = mix->directory;
    } else if (kind == SIM_OP_RANGE_GET) {
        const uint64_t high = (uint64_t)work->size.high;

        ret_wish->first = draw(mix, DRAW_RANGE, high / 2 + 1);
        ret_wish->last = ret_wish->first + draw(mix, DRAW_ABORT, high + 1);
    } else if (kind == SIM_OP_ABORT_PUT) {
        ret_wish->after_bytes = draw(mix, DRAW_ABORT, size + 1);
    } else if (kind == SIM_OP_LOGIN) {
        ret_wish->path = NULL;
    }
    ret_wish->path = path_in_snapshot(mix, kind, ret_wish->path);
    mix->next++;
    return client;
}

/* Begin and end ---------------------------------------------------------------------------------------------------------- */

struct sim_mix *sim_mix_new(const struct sim_run *run, uint32_t work)
{
    const struct sim_scenario *scenario = run->scenario;
    const struct sim_host_counts counts = sim_scenario_hosts(scenario);
    struct sim_mix *mix = dfs_alloc_zero(sizeof *mix);
    struct sim_host_set set = {{0}};

    mix->world = run->world;
    mix->work = &scenario->works[work];
    mix->index = work;
    (void)snprintf(mix->directory, sizeof mix->directory, "%s/",
                   mix->work->directory[0] != '\0' ? mix->work->directory : "mix");
    mix->stream = sim_world_stream("mix");
    mix->folder_stream = sim_world_stream("mix-folders");
    sim_host_refs_expand(&mix->work->clients, counts, &set);
    for (uint32_t i = 0; i < counts.clients - counts.gateways; i++) {
        if (sim_host_set_has(&set, 2 + counts.data + i))
            mix->clients[mix->clients_count++] = i;
    }
    for (size_t i = 0; i < SIM_OP_COUNT; i++)
        mix->weight_sum += (uint64_t)mix->work->weights[i];
    mix->to = (dfs_time_ns)scenario->duration_ns;
    if (mix->work->to_seen && (dfs_time_ns)mix->work->to_ns < mix->to)
        mix->to = (dfs_time_ns)mix->work->to_ns;
    return mix;
}

void sim_mix_free(struct sim_mix *mix)
{
    dfs_free(mix);
}
