/* The frame of a saved state: a magic number, the version, the sections, and a checksum of all that. */
#include "core/files/handover.h"

#include "core/base/assert.h"
#include "core/base/crc32c.h"
#include "core/base/mem.h"
#include "core/files/cache/session.h"
#include "core/files/handover/leaves.h"
#include "core/files/handover/sections.h"

#include <stdio.h>

#define MAGIC UINT32_C(0x6466734D) /* "dfsM" */
#define VERSION_LEAST 1
#define VERSION FILES_STATE_WITHOUT_FEATURES

#define HEAD_BYTES 8
#define CHECKSUM_BYTES 4

/* Enough for a typical node, so that the buffer is rarely moved. */
#define NODE_BYTES 160

static void carry_sections(struct files_codec *codec)
{
    dfs_files_carry_mount(codec);
    dfs_files_carry_linked_nodes(codec);
    dfs_files_carry_handles(codec);
    dfs_files_carry_dirty_files(codec);
    dfs_files_carry_locks(codec);
}

uint8_t *dfs_files_save(struct dfs_files *files, size_t *ret_bytes)
{
    const size_t room = HEAD_BYTES + files->nodes.by_number.count * NODE_BYTES;
    struct files_codec codec = {.files = files, .version = VERSION, .out = dfs_wr_make(dfs_alloc(room), room)};

    DFS_ASSERT(dfs_files_suspension(files) == DFS_FILES_SUSPENDED);
    dfs_wr_be(&codec.out, MAGIC, 4);
    dfs_wr_be(&codec.out, codec.version, 4);
    dfs_files_leaves_save(&codec);
    carry_sections(&codec);
    dfs_files_codec_reserve(&codec, CHECKSUM_BYTES);
    dfs_wr_be(&codec.out, dfs_crc32c(0, codec.out.begin, dfs_wr_count(&codec.out)), CHECKSUM_BYTES);
    DFS_ASSERT(!codec.out.bad);
    dfs_free(codec.linked);
    *ret_bytes = dfs_wr_count(&codec.out);
    return codec.out.begin;
}

static bool open_frame(struct files_codec *codec, const uint8_t *state, size_t bytes,
                       char ret_words[DFS_WORDS_BYTES_MAX])
{
    if (bytes < HEAD_BYTES + CHECKSUM_BYTES || dfs_load_be32(state) != MAGIC ||
        dfs_load_be32(state + bytes - CHECKSUM_BYTES) != dfs_crc32c(0, state, bytes - CHECKSUM_BYTES)) {
        (void)snprintf(ret_words, DFS_WORDS_BYTES_MAX, "the mount's saved state is damaged; try again, or remount");
        return false;
    }
    codec->version = dfs_load_be32(state + 4);
    codec->in = dfs_rd_make(state + HEAD_BYTES, bytes - HEAD_BYTES - CHECKSUM_BYTES);
    if (codec->version >= VERSION_LEAST && codec->version <= VERSION)
        return true;
    (void)snprintf(ret_words, DFS_WORDS_BYTES_MAX,
                   "the mount's saved state has format %u, but the installed release reads formats %u to %u; remount",
                   (unsigned)codec->version, VERSION_LEAST, VERSION);
    return false;
}

static struct dfs_files *load(struct files_codec *codec, struct dfs_files_config config, const struct dfs_env *env,
                              char ret_words[DFS_WORDS_BYTES_MAX])
{
    DFS_ASSERT(config.is_mount);
    config.follows_loss = false;
    codec->files = dfs_files_new(&config, env);
    codec->files->is_dormant = true;
    const struct dfs_rd leaves = dfs_files_leaves_skip(codec);

    carry_sections(codec);
    dfs_files_leaves_load(codec, leaves);
    const bool is_valid = dfs_files_codec_expect(codec, dfs_rd_done(&codec->in), "length");

    /* This frees the directories that only cached names were using. */
    for (size_t i = 0; is_valid && i < codec->linked_count; i++)
        dfs_files_node_leave(&codec->files->nodes, codec->linked[i]);
    dfs_free(codec->linked);
    if (is_valid)
        return codec->files;
    if (codec->error == dfs_files_upgrade_words)
        (void)snprintf(ret_words, DFS_WORDS_BYTES_MAX, "%s", codec->error);
    else
        (void)snprintf(ret_words, DFS_WORDS_BYTES_MAX, "the mount's saved state has an unexpected %s; remount",
                       codec->error);
    dfs_files_free(codec->files);
    return NULL;
}

struct dfs_files *dfs_files_restore(const struct dfs_files_config *config, const struct dfs_env *env,
                                    const uint8_t *state, size_t bytes, char ret_words[DFS_WORDS_BYTES_MAX])
{
    struct files_codec codec = {.loads = true};

    return open_frame(&codec, state, bytes, ret_words) ? load(&codec, *config, env, ret_words) : NULL;
}

static void draw_zeros(void *ctx, uint32_t purpose, void *bytes, size_t count)
{
    (void)ctx, (void)purpose;
    memset(bytes, 0, count);
}

static void ignore_trace(void *ctx, const struct dfs_trace *trace)
{
    (void)ctx, (void)trace;
}

enum dfs_status dfs_files_check(const struct dfs_files_config *config, const uint8_t *state, size_t bytes,
                                char ret_words[DFS_WORDS_BYTES_MAX])
{
    static const struct dfs_rng_ops rng = {.random = draw_zeros};
    static const struct dfs_trace_ops trace = {.trace = ignore_trace};
    const struct dfs_env isolated = {.rng = &rng, .trace = &trace};
    struct files_codec codec = {.loads = true, .only_checks = true};
    struct dfs_files_config offline = *config;

    offline.client = (struct dfs_client_config){.parallel = 1, .frame_bytes = DFS_CHUNK_BYTES};
    if (!open_frame(&codec, state, bytes, ret_words) || load(&codec, offline, &isolated, ret_words) == NULL)
        return DFS_REFUSED;
    dfs_files_free(codec.files);
    return DFS_OK;
}
