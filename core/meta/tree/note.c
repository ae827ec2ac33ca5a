#include "core/meta/tree/note.h"

#include "core/meta/persist/append.h"
#include "core/meta/persist/apply.h"
#include "core/meta/persist/versions.h"
#include "core/meta/state/properties.h"

enum dfs_status meta_note_check(const struct dfs_w_property *wanted, uint32_t count)
{
    size_t bytes = 0;

    for (uint32_t i = 0; i < count; i++) {
        if (wanted[i].name.count == 0)
            return DFS_BAD_REQUEST;
        bytes += wanted[i].name.count + wanted[i].value.count;
    }
    return count <= DFS_PROPERTIES_MAX && bytes <= DFS_PROPERTIES_BYTES_MAX ? DFS_OK : DFS_TOO_LARGE;
}

void meta_note_origin(struct dfs_meta *meta, const struct meta_version *version, const struct dfs_w_origin *origin)
{
    struct dfs_w_property all[DFS_PROPERTIES_MAX];

    if (meta_origin_is_set(origin))
        meta_append(meta, META_RECORD_PROPERTIES,
                    &(struct meta_r_properties){.file = version->file.id,
                                                .properties = all,
                                                .properties_count = meta_version_properties(meta, version, all),
                                                .origin = *origin});
}

static bool is_named(const struct dfs_w_property *wanted, uint32_t count, struct dfs_text name)
{
    for (uint32_t i = 0; i < count; i++) {
        if (dfs_text_equal(wanted[i].name, name))
            return true;
    }
    return false;
}

enum dfs_status meta_note(struct dfs_meta *meta, const struct meta_version *version,
                          const struct dfs_w_property *wanted, uint32_t count)
{
    struct dfs_w_property before[DFS_PROPERTIES_MAX];
    struct dfs_w_property all[2 * DFS_PROPERTIES_MAX];
    struct meta_r_properties record = {
        .file = version->file.id, .properties = all, .origin = meta_version_origin(meta, version)};
    const uint32_t before_count = meta_version_properties(meta, version, before);
    enum dfs_status status = meta_note_check(wanted, count);

    if (status != DFS_OK)
        return status;
    for (uint32_t i = 0; i < before_count; i++) {
        if (!is_named(wanted, count, before[i].name))
            all[record.properties_count++] = before[i];
    }
    for (uint32_t i = 0; i < count; i++) { /* a name that comes twice gets the last value */
        if (wanted[i].value.count > 0 && !is_named(wanted + i + 1, count - i - 1, wanted[i].name))
            all[record.properties_count++] = wanted[i];
    }
    status = meta_note_check(all, record.properties_count);
    if (status == DFS_OK)
        meta_append(meta, META_RECORD_PROPERTIES, &record);
    return status;
}

struct dfs_text meta_property_value(const struct dfs_meta *meta, const struct meta_version *version,
                                    struct dfs_text name)
{
    struct dfs_w_property all[DFS_PROPERTIES_MAX];
    const uint32_t count = version != NULL ? meta_version_properties(meta, version, all) : 0;

    for (uint32_t i = 0; i < count; i++) {
        if (dfs_text_equal(all[i].name, name))
            return all[i].value;
    }
    return dfs_text_of("");
}
