/* Follows one sparse file through a compaction, a hard link, the trash and restarts of the metadata server. */
#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "net_sim/prf.h"
#include "sim/model/content.h"
#include "sim/operator/activities.h"

#define PATH ".sparse/file"
#define LINK_PATH ".sparse/other/link"
#define FIFO_PATH ".sparse/fifo"
#define XATTR "757365722e61=00ff;"
#define FILE_BYTES_MAX 100000

struct file {
    struct sim_console *console;
    uint64_t draws;
    uint64_t key;
    uint64_t size_bytes;
    struct dfs_client_put put;
    bool is_compacting; /* an unordered GET may then write some bytes again */
};

static uint32_t draw(struct file *file, uint64_t count)
{
    return (uint32_t)sim_below(sim_world_draw(file->console->run->world, "operator-sparse", file->draws++), count);
}

/* All features are on, and only the stream with two servers can be enabled. */
static void check_features(struct sim_console *console)
{
    const uint32_t all = DFS_FEATURES_ALWAYS | DFS_FEATURE_ACLS;
    const struct dfs_m_features_done *done = SIM_REQUEST(console, DFS_OK, FEATURES, features, 0);
    const uint32_t features = done != NULL ? done->features : 0;

    SIM_EQUAL(console, features & ~DFS_FEATURE_STREAM_PAIR, all);
    (void)SIM_REQUEST(console, DFS_REFUSED, FEATURES, features, .enable = DFS_FEATURES_ALL + 1);
    done = SIM_REQUEST(console, DFS_OK, FEATURES, features, .enable = all);
    SIM_TRUE(console, done != NULL && done->features == features);
}

static uint64_t data_bytes(const struct file *file, uint64_t from, uint64_t to)
{
    uint64_t bytes = 0;

    for (uint32_t i = 0; i < file->put.patches_count; i++) {
        const uint64_t first = dfs_max(from, file->put.patches[i].from);

        bytes += dfs_max(first, dfs_min(to, file->put.patches[i].to)) - first;
    }
    return bytes;
}

static void check_read(struct file *file, const char *path)
{
    struct sim_console *console = file->console;
    const uint32_t way = draw(file, 3);
    const uint64_t from = draw(file, 2) == 0 ? 0 : draw(file, file->size_bytes);
    const uint64_t to = draw(file, 2) == 0 ? file->size_bytes : from + 1 + draw(file, file->size_bytes - from);
    const struct dfs_client_get get = {.path = path,
                                       .sink = console->commands + 1,
                                       .first = from,
                                       .last = to - 1,
                                       .ordered = way == 0,
                                       .skips_holes = way == 1};

    console->file = (struct sim_console_file){.key = file->key, .size_bytes = file->size_bytes, .first = from};
    (void)sim_console_expect(console, DFS_OK, "GET", DFS_CLIENT_GET, &get, sizeof get);
    SIM_TRUE(console, console->file.is_committed && !console->file.is_wrong);
    SIM_TRUE(console, !get.ordered || !console->file.is_unordered);
    const uint64_t bytes = get.skips_holes ? data_bytes(file, from, to - 1) + 1 : to - from;

    SIM_WITHIN(console, console->file.written_bytes, bytes, file->is_compacting && !get.ordered ? 2 * bytes : bytes);
}

static void check_extents(const struct file *file, struct dfs_id id)
{
    struct sim_console *console = file->console;
    uint64_t listed_bytes = 0;

    for (uint64_t offset = 0; offset != UINT64_MAX && console->mismatch[0] == '\0';) {
        const struct dfs_m_extents_page *page =
            SIM_REQUEST(console, DFS_OK, EXTENTS, extents, id, DFS_SPANS_DATA, offset);

        if (page == NULL)
            return;
        for (const struct dfs_w_span *span = page->spans; span != NULL && span < page->spans + page->spans_count;
             span++) {
            SIM_EQUAL(console, span->to - span->from, data_bytes(file, span->from, span->to));
            listed_bytes += span->to - span->from;
        }
        SIM_TRUE(console, page->next > offset);
        offset = page->next;
    }
    SIM_EQUAL(console, listed_bytes, file->put.size_bytes);
}

static void check_name(struct file *file, const char *path, uint32_t other_names)
{
    struct sim_console *console = file->console;

    sim_commands_restart(console, draw(file, 8));
    const struct dfs_m_xattrs_done *done = SIM_REQUEST(console, DFS_OK, XATTRS, xattrs, .path = dfs_text_of(path));

    SIM_TRUE(console, done != NULL && sim_text_is(done->xattrs, XATTR));
    const struct dfs_m_looked *looked = SIM_REQUEST(console, DFS_OK, LOOK, look, .path = dfs_text_of(path));

    if (looked == NULL)
        return;
    SIM_EQUAL(console, looked->state.other_names, other_names);
    SIM_EQUAL(console, looked->state.hole_bytes, file->size_bytes - file->put.size_bytes);
    check_extents(file, looked->item.file);
    check_read(file, path);
}

/* Stores the same ranges again in other blocks, while the file is being read. */
static void compact(struct file *file, uint64_t entry, struct dfs_id id)
{
    struct sim_console *console = file->console;
    const struct dfs_m_session_opened *opened =
        SIM_REQUEST(console, DFS_OK, SESSION_OPEN, session_open, .host = dfs_text_of("console"));
    struct dfs_client_put put = file->put;

    if (opened == NULL)
        return;
    put.session = opened->session;
    put.entry = entry;
    put.edit = (struct dfs_w_edit){.kind = DFS_EDIT_COMPACT, .base = id};
    put.block_size_bytes = DFS_BLOCK_BYTES_MAX;
    sim_console_send(console, DFS_CLIENT_PUT, &put, sizeof put);
    const uint64_t command = console->commands;
    uint64_t bytes;

    file->is_compacting = true;
    for (unsigned i = 0; i < 3; i++)
        check_read(file, PATH);
    file->is_compacting = false;
    for (unsigned i = 0; i < 1000 && dfs_client_progress(sim_host_machine(console->node.host), command, &bytes, &bytes);
         i++)
        sim_console_sleep(console, 50 * DFS_MILLISECONDS);
    (void)sim_console_call(console, DFS_CLIENT_SESSION_CLOSE, &(struct dfs_m_session_close){put.session},
                           sizeof(struct dfs_m_session_close));
}

static void change_names(struct file *file, bool has_trash)
{
    struct sim_console *console = file->console;
    const struct dfs_text path = dfs_text_of(PATH);
    const struct dfs_text link = dfs_text_of(LINK_PATH);
    const struct dfs_text fifo = dfs_text_of(FIFO_PATH);

    (void)SIM_REQUEST(console, DFS_OK, LINK, link, .path = path, .to_path = link);
    (void)SIM_REQUEST(console, DFS_OK, SET_XATTR, set_xattr, .path = link, .xattr = dfs_text_of(XATTR));
    (void)SIM_REQUEST(console, DFS_OK, MAKE_SPECIAL, make_special, .path = fifo, .kind = DFS_KIND_FIFO);
    (void)SIM_REQUEST(console, DFS_OK, EXCHANGE, exchange, .path = fifo, .to_path = link);
    check_name(file, FIFO_PATH, 1);
    (void)SIM_REQUEST(console, DFS_OK, REMOVE, remove, .path = path);
    check_name(file, FIFO_PATH, 0);
    if (!has_trash)
        return;
    /* The clone outlives the version whose blocks it shares. */
    (void)SIM_REQUEST(console, DFS_OK, RENAME, rename, .path = link, .to_path = fifo);
    (void)SIM_REQUEST(console, DFS_OK, PURGE, purge, .path = fifo);
    sim_commands_restart(console, draw(file, 4));
    (void)SIM_REQUEST(console, DFS_OK, RESTORE, restore, .path = path);
    check_name(file, PATH, 0);
}

void sim_sparse_check(struct sim_console *console, bool has_trash)
{
    struct file file = {
        .console = console,
        .put = {.path = PATH, .ack = DFS_ACK_ALL, .durability = DFS_DURABILITY_SYNC, .rereadable = true}};

    file.size_bytes = file.put.size_bytes = 1 + draw(&file, FILE_BYTES_MAX);
    file.key = sim_content_sparse((uint64_t)draw(&file, UINT32_MAX) << 32, file.size_bytes);
    struct dfs_w_patch *patches = sim_content_patch(file.key, &file.put);

    sim_console_subject(console, "a sparse file");
    console->file = (struct sim_console_file){.key = file.key, .size_bytes = file.size_bytes};
    check_features(console);
    const struct dfs_m_put_done *done =
        sim_console_expect(console, DFS_OK, "PUT", DFS_CLIENT_PUT, &file.put, sizeof file.put);

    if (done != NULL) {
        compact(&file, done->item.entry, done->file);
        change_names(&file, has_trash);
    }
    dfs_free(patches);
}
