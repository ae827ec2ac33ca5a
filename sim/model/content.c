#include "sim/model/content.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "net_sim/prf.h"

#include <endian.h>
#include <string.h>

/* One multiplication of 128 bits makes a whole line of bytes. Its words differ by constants only, so the processor can
 * write them with its widest instructions. */
#define LINE_WORDS 16
#define LINE_BYTES ((size_t)LINE_WORDS * 8)

static const uint64_t salts[LINE_WORDS] = {
    UINT64_C(0x9e3779b97f4a7c15), UINT64_C(0xbf58476d1ce4e5b9), UINT64_C(0x94d049bb133111eb),
    UINT64_C(0xd6e8feb86659fd93), UINT64_C(0xa0761d6478bd642f), UINT64_C(0xe7037ed1a0b428db),
    UINT64_C(0x8ebc6af09c88c6e3), UINT64_C(0x589965cc75374cc3), UINT64_C(0x1d8e4e27c47d124f),
    UINT64_C(0xeb44accab455d165), UINT64_C(0xc2b2ae3d27d4eb4f), UINT64_C(0x165667b19e3779f9),
    UINT64_C(0x85ebca77c2b2ae63), UINT64_C(0x27d4eb2f165667c5), UINT64_C(0xff51afd7ed558ccd),
    UINT64_C(0xc4ceb9fe1a85ec53),
};

static inline void pair_put(uint8_t *bytes, uint64_t root, size_t word)
{
    const uint64_t pair[] = {htole64(root ^ salts[word]),
                             htole64(root ^ salts[word + 1])}; /* the same on every machine */

    memcpy(bytes + 8 * word, pair, sizeof pair);
}

static inline void line_make(uint64_t key, uint64_t line, uint8_t bytes[LINE_BYTES])
{
    const uint64_t root = sim_mix(key + line * UINT64_C(0x9e3779b97f4a7c15), key ^ line);

    static_assert(LINE_WORDS == 16, "the unrolled loop below assumes that LINE_WORDS is 16");
    pair_put(bytes, root, 0);
    pair_put(bytes, root, 2);
    pair_put(bytes, root, 4);
    pair_put(bytes, root, 6);
    pair_put(bytes, root, 8);
    pair_put(bytes, root, 10);
    pair_put(bytes, root, 12);
    pair_put(bytes, root, 14);
}

/* Copies `count` bytes of a line, from `skip` on. */
static void line_part(uint64_t key, uint64_t line, size_t skip, uint8_t *bytes, size_t count)
{
    uint8_t whole[LINE_BYTES];

    line_make(key, line, whole);
    memcpy(bytes, whole + skip, count);
}

static void fill_dense(uint64_t key, uint64_t offset, uint8_t *bytes, size_t count)
{
    const size_t skip = (size_t)(offset % LINE_BYTES);
    uint64_t line = offset / LINE_BYTES;
    size_t at = 0;

    if (skip != 0 && count > 0) {
        at = LINE_BYTES - skip < count ? LINE_BYTES - skip : count;
        line_part(key, line++, skip, bytes, at);
    }
    for (; count - at >= LINE_BYTES; at += LINE_BYTES)
        line_make(key, line++, bytes + at);
    if (at < count)
        line_part(key, line, 0, bytes + at, count - at);
}

/* A sparse key consists of this mark, 6 bits that scale the stripes, and 26 random bits. */
#define SPARSE_MARK UINT64_C(0x686f6c65)
#define SCALE_SHIFT 26

/* Each period has `data` bytes from `first` on. The rest is a hole. */
struct stripes {
    uint64_t period;
    uint64_t first;
    uint64_t data;
};

static struct stripes stripes_of(uint64_t key)
{
    if (key >> 32 != SPARSE_MARK)
        return (struct stripes){.period = INT64_MAX, .data = INT64_MAX};
    const uint64_t most = (key % 128 == 0 ? UINT64_C(80) : 6000) << (key >> SCALE_SHIFT & 63);
    const uint64_t data = 16 + sim_below(sim_prf(key, 0, 0), most);
    const uint64_t hole = 1 + sim_below(sim_prf(key, 0, 1), most);

    return (struct stripes){.period = data + hole, .first = key % 3 == 0 ? hole : 0, .data = data};
}

uint64_t sim_content_sparse(uint64_t key, uint64_t size_bytes)
{
    key = SPARSE_MARK << 32 | key >> (64 - SCALE_SHIFT);
    while (size_bytes / stripes_of(key).period >= DFS_PATCHES_MAX)
        key += UINT64_C(1) << SCALE_SHIFT;
    return key;
}

struct dfs_w_patch *sim_content_patch(uint64_t key, struct dfs_client_put *put)
{
    const struct stripes stripes = stripes_of(key);
    struct dfs_w_patch *patches = dfs_alloc_zero_array(put->size_bytes / stripes.period + 1, sizeof *patches);

    put->is_patch = true;
    put->patches = patches;
    put->edit.least_bytes = put->size_bytes;
    put->size_bytes = 0;
    for (uint64_t from = stripes.first; from < put->edit.least_bytes; from += stripes.period) {
        const uint64_t to = dfs_min(from + stripes.data, put->edit.least_bytes);

        patches[put->patches_count++] = (struct dfs_w_patch){from, to, DFS_PATCH_UPLOAD};
        put->size_bytes += to - from;
    }
    return patches;
}

size_t sim_content_source(uint64_t key, uint64_t size_bytes, uint64_t offset, uint8_t *bytes, size_t count)
{
    const struct stripes stripes = stripes_of(key);
    size_t done = 0;

    while (done < count) {
        const uint64_t skip = (offset + done) % stripes.data;
        const uint64_t at = (offset + done) / stripes.data * stripes.period + stripes.first + skip;

        if (at >= size_bytes)
            break;
        const size_t part = dfs_min(count - done, dfs_min(stripes.data - skip, size_bytes - at));

        fill_dense(key, at, bytes + done, part);
        done += part;
    }
    return done;
}

void sim_content_fill(uint64_t key, uint64_t offset, uint8_t *bytes, size_t count)
{
    const struct stripes stripes = stripes_of(key);

    for (size_t done = 0, part; done < count; done += part) {
        const uint64_t phase = (offset + done + stripes.period - stripes.first) % stripes.period;

        part = dfs_min(count - done, (phase < stripes.data ? stripes.data : stripes.period) - phase);
        if (phase < stripes.data)
            fill_dense(key, offset + done, bytes + done, part);
        else
            memset(bytes + done, 0, part);
    }
}

bool sim_content_is(uint64_t key, uint64_t offset, const uint8_t *bytes, size_t count)
{
    uint8_t expected[4096];

    for (size_t at = 0; at < count;) {
        const size_t part = count - at < sizeof expected ? count - at : sizeof expected;

        sim_content_fill(key, offset + at, expected, part);
        if (memcmp(expected, bytes + at, part) != 0)
            return false;
        at += part;
    }
    return true;
}
