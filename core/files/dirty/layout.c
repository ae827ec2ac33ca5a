#include "core/files/dirty/layout.h"

#include "core/base/mem.h"
#include "core/client/text.h"

/* Metadata composes no file of more. */
#define BLOCKS_MAX 65536

void dfs_files_layout_drop(struct files_layout *layout)
{
    if (layout->adapter != NULL)
        dfs_files_call_drop(layout->adapter, &layout->call);
    dfs_free(layout->blocks);
    dfs_free(layout->path);
    *layout = (struct files_layout){.version = 0};
}

static void ask(struct files_layout *layout);

static void finish(struct files_layout *layout, enum dfs_status status, const char *words)
{
    dfs_free(layout->path);
    layout->path = NULL;
    if (status != DFS_OK)
        layout->file = (struct dfs_id){{0}};
    layout->done(layout, status, words);
}

static void add(struct files_layout *layout, const struct dfs_w_stat_block *block)
{
    if (layout->count == layout->room) {
        layout->room = layout->room == 0 ? 64 : 2 * layout->room;
        layout->blocks = dfs_realloc_array(layout->blocks, layout->room, sizeof *layout->blocks);
    }
    layout->blocks[layout->count] = (struct files_block){
        .end = dfs_files_block_begins(layout, layout->count) + block->length_bytes, .crc32c = block->crc32c};
    layout->count++;
    if (layout->longest_bytes < block->length_bytes)
        layout->longest_bytes = block->length_bytes;
}

static void on_page(struct files_call *call, const struct dfs_client_result *result)
{
    struct files_layout *layout = dfs_container_of(call, struct files_layout, call);
    const struct dfs_m_stat_done *page = result->message;

    if (result->status != DFS_OK) {
        finish(layout, result->status, result->words);
        return;
    }
    if (page->blocks_total > BLOCKS_MAX || (page->blocks_count == 0 && layout->count < page->blocks_total)) {
        finish(layout, DFS_NOT_FOUND, "the file has too many blocks");
        return;
    }
    for (uint32_t i = 0; i < page->blocks_count; i++)
        add(layout, &page->blocks[i]);
    layout->file = page->file;
    if (layout->count < page->blocks_total)
        ask(layout);
    else
        finish(layout, DFS_OK, NULL);
}

static void ask(struct files_layout *layout)
{
    if (layout->path == NULL) {
        dfs_files_call_start(layout->adapter, &layout->call, DFS_CLIENT_LAYOUT,
                             &(struct dfs_m_layout){.file = layout->wanted, .first_block = layout->count}, on_page);
        return;
    }
    const struct dfs_m_stat wanted = {
        .path = dfs_text_of(layout->path), .version = layout->version, .first_block = layout->count};

    dfs_files_call_start(layout->adapter, &layout->call, DFS_CLIENT_STAT, &wanted, on_page);
}

void dfs_files_layout_ask(struct files_layout *layout, struct files_adapter *adapter, const char *path,
                          uint64_t version, const struct dfs_id *file,
                          void (*done)(struct files_layout *layout, enum dfs_status status, const char *words))
{
    dfs_files_layout_drop(layout);
    layout->adapter = adapter;
    layout->path = path == NULL ? NULL : dfs_client_copy_text(path);
    layout->wanted = *file;
    layout->version = version;
    layout->done = done;
    ask(layout);
}
