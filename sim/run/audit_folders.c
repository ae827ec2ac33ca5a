#include "sim/run/audit_folders.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "sim/run/audit_internal.h"
#include "sim/workload/workload.h"

#include <string.h>

#define SLICE_NS (10 * DFS_MILLISECONDS)

/* A folder that is still to be read. */
struct folder {
    struct dfs_list link;
    char path[DFS_PATH_BYTES_MAX + 1];
};

struct reading {
    struct dfs_list folders;
    char path[DFS_PATH_BYTES_MAX + 1];  /* of the one that is read now */
    char after[DFS_PATH_BYTES_MAX + 2]; /* the last name so far */
    bool answered;
    bool more;
};

static void folder_add(struct reading *reading, const struct dfs_w_item *item)
{
    struct folder *folder = dfs_alloc_zero(sizeof *folder);
    size_t bytes = strlen(reading->path);

    DFS_ASSERT(bytes + 1 + item->name.count <= DFS_PATH_BYTES_MAX);
    memcpy(folder->path, reading->path, bytes);
    if (bytes > 0)
        folder->path[bytes++] = '/';
    memcpy(folder->path + bytes, item->name.at, item->name.count);
    dfs_list_push(&reading->folders, &folder->link);
}

static void on_page(void *arg, const struct dfs_client_result *result)
{
    struct reading *reading = arg;

    reading->answered = true;
    reading->more = false;
    if (result == NULL || result->status != DFS_OK || result->number != DFS_MSG_FOLDER_PAGE)
        return;
    const struct dfs_m_folder_page *page = result->message;

    for (uint32_t i = 0; i < page->items_count; i++) {
        const struct dfs_w_item *item = &page->items[i];

        if (item->kind == DFS_KIND_FOLDER)
            folder_add(reading, item);
        memset(reading->after, 0, sizeof reading->after);
        memcpy(reading->after, item->name.at, item->name.count);
        if (item->kind == DFS_KIND_FOLDER)
            reading->after[item->name.count] = '/';
    }
    reading->more = page->more != 0 && page->items_count > 0;
}

static bool read_page(struct sim_run *run, uint32_t client, struct reading *reading)
{
    const struct dfs_m_read_folder ask = {
        .path = dfs_text_of(reading->path), .after = dfs_text_of(reading->after), .limit = DFS_LIST_PAGE_MAX};
    bool goes_on = true;

    reading->answered = false;
    if (!sim_workload_question(run->workload, client, DFS_CLIENT_READ_FOLDER, &ask, sizeof ask, on_page, reading))
        return false;
    for (dfs_time_ns waited = 0; !reading->answered && waited < sim_audit_page_limit(run) && goes_on;
         waited += SLICE_NS)
        goes_on = sim_world_run(run->world, sim_world_now(run->world) + SLICE_NS) != SIM_END_BUDGET;
    sim_workload_question_drop(run->workload);
    return reading->answered;
}

void sim_audit_folders(struct sim_run *run, uint32_t client)
{
    struct reading reading = {.more = true};

    dfs_list_init(&reading.folders);
    while (reading.more && read_page(run, client, &reading)) {
        struct dfs_list *next = reading.more ? NULL : dfs_list_pop(&reading.folders);

        if (next == NULL)
            continue; /* the next page, or the end */
        struct folder *folder = dfs_container_of(next, struct folder, link);

        memcpy(reading.path, folder->path, sizeof reading.path);
        reading.after[0] = '\0';
        reading.more = true;
        dfs_free(folder);
    }
    for (struct dfs_list *at; (at = dfs_list_pop(&reading.folders)) != NULL;)
        dfs_free(dfs_container_of(at, struct folder, link));
}
