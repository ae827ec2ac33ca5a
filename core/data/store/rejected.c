#include "core/data/store/rejected.h"

#include "core/base/assert.h"

#include <string.h>

static const char suffix[] = ".rejected";

static void name_of(const struct dfs_block_id *block, char ret_name[DFS_FILE_NAME_BYTES_MAX])
{
    dfs_block_name(block, ret_name);
    const size_t bytes = strlen(ret_name);

    DFS_ASSERT(bytes + sizeof suffix <= DFS_FILE_NAME_BYTES_MAX);
    memcpy(ret_name + bytes, suffix, sizeof suffix);
}

static void sync_name(const struct data_io *io, const struct dfs_disk_done *done)
{
    if (done->status == DFS_OK)
        data_io_submit(io->owner, NULL, NULL, NULL, 0, (struct dfs_disk_op){.verb = DFS_DISK_SYNC_DIR});
}

void data_rejected_store(struct data_server *server, const struct dfs_block_id *block)
{
    char name[DFS_FILE_NAME_BYTES_MAX];

    name_of(block, name);
    data_io_submit(server, NULL, NULL, NULL, 0, (struct dfs_disk_op){.verb = DFS_DISK_CREATE, .name = name});
    data_io_submit(server, &server->disk.store_ios, sync_name, server, 0,
                   (struct dfs_disk_op){.verb = DFS_DISK_FORGET, .name = name});
}

void data_rejected_remove(struct data_server *server, const struct dfs_block_id *block)
{
    char name[DFS_FILE_NAME_BYTES_MAX];

    name_of(block, name);
    data_io_submit(server, &server->disk.store_ios, sync_name, server, 0,
                   (struct dfs_disk_op){.verb = DFS_DISK_REMOVE, .name = name});
}

bool data_rejected_parse(const char *name, struct dfs_block_id *ret_block)
{
    const char *dot = strrchr(name, '.');
    char base[DFS_FILE_NAME_BYTES_MAX];

    if (dot == NULL || strcmp(dot, suffix) != 0 || (size_t)(dot - name) >= sizeof base)
        return false;
    memcpy(base, name, (size_t)(dot - name));
    base[dot - name] = '\0';
    return dfs_block_name_parse(base, ret_block);
}
