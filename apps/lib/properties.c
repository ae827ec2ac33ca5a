/* Properties: names and values that programs keep with a file. */
#include "apps/lib/lib.h"

#include "core/base/mem.h"
#include "core/wire/value.h"

#include <string.h>

struct dfs_properties *lib_properties(const struct dfs_m_properties_done *m)
{
    struct dfs_properties *properties;
    struct dfs_property *all;
    size_t bytes = 0;
    char *at;

    for (uint32_t i = 0; i < m->properties_count; i++)
        bytes += m->properties[i].name.count + m->properties[i].value.count + 2;
    properties = dfs_alloc_zero(sizeof *properties + m->properties_count * sizeof *all + bytes);
    all = (struct dfs_property *)(properties + 1);
    at = (char *)(all + m->properties_count);
    properties->all = all;
    properties->count = m->properties_count;
    for (uint32_t i = 0; i < m->properties_count; i++) {
        all[i].name = at;
        at = lib_put_text(at, &m->properties[i].name);
        all[i].value = at;
        at = lib_put_text(at, &m->properties[i].value);
    }
    return properties;
}

static struct dfs_text keep_text(char **at, struct dfs_text text)
{
    const struct dfs_text kept = {*at, text.count};

    if (text.count > 0)
        memcpy(*at, text.at, text.count);
    *at += text.count;
    return kept;
}

void lib_properties_keep(struct lib_kept_properties *ret_kept, const struct dfs_m_properties_done *m)
{
    char *at = ret_kept->texts;

    ret_kept->count = 0;
    for (uint32_t i = 0; i < m->properties_count; i++) {
        const struct dfs_w_property *from = &m->properties[i];

        if ((size_t)(at - ret_kept->texts) + from->name.count + from->value.count > sizeof ret_kept->texts)
            return; /* servers enforce this limit */
        ret_kept->at[ret_kept->count].name = keep_text(&at, from->name);
        ret_kept->at[ret_kept->count++].value = keep_text(&at, from->value);
    }
}

void dfs_properties_free(struct dfs_properties *properties)
{
    dfs_free(properties);
}

uint64_t dfs_start_get_properties(struct dfs *dfs, const char *path, uint64_t version, dfs_done *done, void *done_ctx)
{
    struct lib_call *call = lib_call_new(dfs, DFS_CLIENT_PROPERTIES, path, NULL, done, done_ctx);

    call->argument.properties = (struct dfs_m_properties){.path = dfs_text_of(call->texts[0]), .version = version};
    return lib_call_start(call);
}

uint64_t dfs_start_set_properties(struct dfs *dfs, const char *path, const struct dfs_property *properties,
                                  size_t count, dfs_done *done, void *done_ctx)
{
    struct lib_call *call = lib_call_new(dfs, DFS_CLIENT_SET_PROPERTIES, path, NULL, done, done_ctx);
    struct dfs_w_property list[DFS_PROPERTIES_MAX];
    struct dfs_m_set_properties set = {.path = dfs_text_of(path), .properties = list};
    size_t bytes = 0;

    for (size_t i = 0; i < count && i < DFS_PROPERTIES_MAX; i++) {
        list[set.properties_count++] =
            (struct dfs_w_property){.name = dfs_text_of(properties[i].name), .value = dfs_text_of(properties[i].value)};
        bytes += (size_t)list[i].name.count + list[i].value.count;
    }
    if (count > DFS_PROPERTIES_MAX || bytes > DFS_PROPERTIES_BYTES_MAX)
        lib_call_refuse(call, DFS_BAD_REQUEST, "a file can have at most 32 properties, with 4096 bytes in total");
    call->request = dfs_message_copy(DFS_MSG_SET_PROPERTIES, &set);
    call->argument.set_properties = *(const struct dfs_m_set_properties *)call->request;
    return lib_call_start(call);
}

enum dfs_status dfs_get_properties(struct dfs *dfs, const char *path, uint64_t version,
                                   struct dfs_properties **ret_properties, struct dfs_fault *ret_fault)
{
    struct lib_wait wait;
    enum dfs_status status;

    if (lib_wait_begin(&wait, dfs))
        (void)dfs_start_get_properties(dfs, path, version, lib_wake, &wait);
    status = lib_wait_end(&wait, NULL, NULL, NULL, ret_fault);
    *ret_properties = wait.result.properties;
    return status;
}

enum dfs_status dfs_set_properties(struct dfs *dfs, const char *path, const struct dfs_property *properties,
                                   size_t count, struct dfs_fault *ret_fault)
{
    struct lib_wait wait;

    if (lib_wait_begin(&wait, dfs))
        (void)dfs_start_set_properties(dfs, path, properties, count, lib_wake, &wait);
    return lib_wait_end(&wait, NULL, NULL, NULL, ret_fault);
}
