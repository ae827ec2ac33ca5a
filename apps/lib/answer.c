/* Turns the answers of the client machine into what programs get: entries, and pages of them. */
#include "apps/lib/lib.h"

#include "core/base/mem.h"

#include <stdio.h>
#include <string.h>

/* Copies the entries and their paths into one piece of memory. */
static struct dfs_page *page_new(size_t count, size_t paths_bytes, struct dfs_entry **ret_entries, char **ret_paths)
{
    struct dfs_page *page = dfs_alloc_zero(sizeof *page + count * sizeof **ret_entries + paths_bytes);

    *ret_entries = (struct dfs_entry *)(page + 1);
    *ret_paths = (char *)(*ret_entries + count);
    page->entries = *ret_entries;
    page->count = count;
    return page;
}

static bool ends_in_slash(const struct dfs_text *path)
{
    return path->count > 0 && path->at[path->count - 1] == '/';
}

char *lib_put_text(char *at, const struct dfs_text *text)
{
    memcpy(at, text->at, text->count);
    at[text->count] = '\0';
    return at + text->count + 1;
}

static struct dfs_page *page_of_list(const struct dfs_m_list_page *m)
{
    struct dfs_entry *entries;
    struct dfs_page *page;
    size_t bytes = 0;
    char *path;

    for (uint32_t i = 0; i < m->entries_count; i++)
        bytes += m->entries[i].path.count + 1;
    page = page_new(m->entries_count, bytes, &entries, &path);
    page->more = m->more != 0 && m->entries_count > 0;
    for (uint32_t i = 0; i < m->entries_count; i++) {
        const struct dfs_w_entry *from = &m->entries[i];
        const bool is_folder = ends_in_slash(&from->path);

        entries[i] = (struct dfs_entry){.path = path,
                                        .size_bytes = from->size_bytes,
                                        .version = from->version,
                                        .modified_ms = from->modified_ms,
                                        .blocks = from->blocks,
                                        .is_folder = is_folder,
                                        .kind = is_folder ? DFS_KIND_FOLDER : DFS_KIND_FILE,
                                        .uid = DFS_NOBODY,
                                        .gid = DFS_NOBODY};
        path = lib_put_text(path, &from->path);
    }
    return page;
}

static_assert(sizeof(struct dfs_entry) - offsetof(struct dfs_entry, hole_bytes) == 16,
              "programs allocate struct dfs_entry, so new fields must fit into its reserved bytes");

struct dfs_entry lib_entry(const struct dfs_w_item *item, const struct dfs_w_state *state)
{
    /* Released programs may index a table by `kind`. */
    const bool is_special = item->kind > DFS_KIND_LINK;

    return (struct dfs_entry){.size_bytes = item->size_bytes,
                              .version = item->version,
                              .modified_ms = item->changed_ns / DFS_MILLISECONDS,
                              .blocks = item->blocks,
                              .is_folder = item->kind == DFS_KIND_FOLDER,
                              .kind = is_special ? DFS_KIND_FILE : item->kind,
                              .mode = item->attributes.mode,
                              .uid = item->attributes.uid,
                              .gid = item->attributes.gid,
                              .modified_ns = item->attributes.modified_ns,
                              .changed_ns = item->changed_ns,
                              .entry = item->entry,
                              .hole_bytes = state != NULL ? state->hole_bytes : 0,
                              .links = state != NULL ? state->other_names + 1u : 0,
                              .special = is_special ? item->kind : 0,
                              .has_xattrs = state != NULL && state->has_xattrs != 0,
                              .has_extents = state != NULL && state->is_sliced != 0};
}

struct dfs_entry lib_result_entry(const struct dfs_client_result *result)
{
    switch (result->number) {
    case DFS_MSG_LOOKED:
        return lib_entry(result->item, &((const struct dfs_m_looked *)result->message)->state);
    case DFS_MSG_MADE:
        return lib_entry(result->item, &((const struct dfs_m_made *)result->message)->state);
    case DFS_MSG_PUT_DONE:
        return lib_entry(result->item, &((const struct dfs_m_put_done *)result->message)->state);
    default:
        return lib_entry(result->item, NULL);
    }
}

/* `folder` is the path that was asked for; "": the topmost one. */
static struct dfs_page *page_of_folder(const struct dfs_m_folder_page *m, const char *folder)
{
    const size_t above = strlen(folder);
    struct dfs_entry *entries;
    struct dfs_page *page;
    size_t bytes = 0;
    char *at;

    for (uint32_t i = 0; i < m->items_count; i++)
        bytes += above + m->items[i].name.count + m->items[i].target.count + 4;
    page = page_new(m->items_count, bytes, &entries, &at);
    page->more = m->more != 0 && m->items_count > 0;
    for (uint32_t i = 0; i < m->items_count; i++) {
        const struct dfs_w_item *item = &m->items[i];

        entries[i] = lib_entry(item, i < m->states_count ? &m->states[i] : NULL);
        entries[i].path = at;
        at += sprintf(at, "%s%s%.*s%s", folder, above > 0 ? "/" : "", (int)item->name.count, item->name.at,
                      entries[i].is_folder ? "/" : "") +
              1;
        if (item->kind != DFS_KIND_LINK)
            continue;
        entries[i].target = at;
        at = lib_put_text(at, &item->target);
    }
    return page;
}

static struct dfs_page *page_of_versions(const struct dfs_m_versions_page *m)
{
    struct dfs_entry *entries;
    char *paths;
    struct dfs_page *page = page_new(m->versions_count, 0, &entries, &paths);

    for (uint32_t i = 0; i < m->versions_count; i++)
        entries[i] = (struct dfs_entry){.size_bytes = m->versions[i].size_bytes,
                                        .version = m->versions[i].version,
                                        .modified_ms = m->versions[i].created_ms,
                                        .removed_ms = m->versions[i].removed_ms,
                                        .kind = DFS_KIND_FILE,
                                        .uid = DFS_NOBODY,
                                        .gid = DFS_NOBODY};
    return page;
}

void dfs_page_free(struct dfs_page *page)
{
    dfs_free(page);
}

/* An entry without attributes. */
static struct dfs_entry file_entry(uint64_t size_bytes, uint64_t version, uint32_t blocks)
{
    return (struct dfs_entry){.size_bytes = size_bytes,
                              .version = version,
                              .blocks = blocks,
                              .kind = DFS_KIND_FILE,
                              .uid = DFS_NOBODY,
                              .gid = DFS_NOBODY};
}

static void take_item(struct lib_call *call, const struct dfs_client_result *from)
{
    const struct dfs_w_item *item = from->item;

    call->result.entry = lib_result_entry(from);
    if (item->kind != DFS_KIND_LINK || item->target.count == 0)
        return;
    dfs_free(call->target);
    call->target = dfs_alloc(item->target.count + 1);
    (void)lib_put_text(call->target, &item->target);
    call->result.entry.target = call->target;
}

void lib_take_message(struct lib_call *call, const struct dfs_client_result *from)
{
    struct dfs_result *result = &call->result;
    const struct dfs_m_put_done *put = from->message;
    const struct dfs_m_get_plan *get = from->message;
    const struct dfs_m_stat_done *stat = from->message;
    const struct dfs_m_space_done *space = from->message;
    const struct dfs_m_changed *changed = from->message;

    if (from->number == DFS_MSG_PUT_DONE) {
        memcpy(result->file_id, put->file.bytes, sizeof result->file_id);
        result->copies = put->replicas_durable;
        if (call->argument.put.is_patch)
            result->count = call->argument.put.edit.least_bytes;
    } else if (from->number == DFS_MSG_GET_PLAN) {
        memcpy(result->file_id, get->file.bytes, sizeof result->file_id);
    }
    if (from->item != NULL && from->item->kind != DFS_KIND_ANY) {
        take_item(call, from);
    } else if (from->number == DFS_MSG_PUT_DONE) {
        result->entry = file_entry(result->count, put->version, put->blocks);
    } else if (from->number == DFS_MSG_GET_PLAN) {
        result->entry = file_entry(get->size_bytes, get->version, get->blocks);
    } else if (from->number == DFS_MSG_STAT_DONE) {
        result->entry = file_entry(stat->size_bytes, stat->version, stat->blocks_total);
        result->entry.modified_ms = stat->created_ms;
    } else if (from->number == DFS_MSG_CHANGED) {
        result->entry.version = changed->version;
    } else if (from->number == DFS_MSG_LIST_PAGE) {
        result->page = page_of_list(from->message);
    } else if (from->number == DFS_MSG_FOLDER_PAGE) {
        result->page = page_of_folder(from->message, call->texts[0]);
        result->entry.entry = ((const struct dfs_m_folder_page *)from->message)->folder.entry;
    } else if (from->number == DFS_MSG_VERSIONS_PAGE) {
        result->page = page_of_versions(from->message);
    } else if (from->number == DFS_MSG_PROPERTIES_DONE) {
        result->properties = lib_properties(from->message);
    } else if (from->number == DFS_MSG_XATTRS_DONE) {
        lib_take_xattrs(call, from->message);
    } else if (from->number == DFS_MSG_SPACE_DONE) {
        result->space = (struct dfs_space){
            .capacity_bytes = space->capacity_bytes, .usable_bytes = space->usable_bytes, .files = space->files};
    }
}
