#include "core/client/extras.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/client/text.h"
#include "core/wire/value.h"

#include <string.h>

static const char *or_empty(const char *text)
{
    return text != NULL ? text : "";
}

const char *dfs_client_properties_fault(const struct dfs_w_property *properties, uint32_t count,
                                        char reason[DFS_WORDS_BYTES_MAX])
{
    size_t bytes = 0;

    for (uint32_t i = 0; i < count; i++) {
        struct dfs_w_property one = properties[i];

        if (one.name.count == 0)
            return "a property needs a name";
        if (!dfs_message_is_valid(DFS_MSG_SET_PROPERTIES,
                                  &(struct dfs_m_set_properties){.properties = &one, .properties_count = 1}, reason))
            return reason;
        bytes += one.name.count + one.value.count;
    }
    return count > DFS_PROPERTIES_MAX || bytes > DFS_PROPERTIES_BYTES_MAX
               ? "a file can have at most 32 properties, totalling 4096 bytes"
               : NULL;
}

const char *dfs_client_extras_fault(const struct dfs_client_put *wanted, char reason[DFS_WORDS_BYTES_MAX])
{
    if (wanted->required != NULL || wanted->consumed != NULL || wanted->replaces != 0) {
        const struct dfs_m_put_open open = {.is_extended = true,
                                            .replaces = wanted->replaces,
                                            .required = dfs_text_of(or_empty(wanted->required)),
                                            .consumed = dfs_text_of(or_empty(wanted->consumed))};

        if (!dfs_message_is_valid(DFS_MSG_PUT_OPEN, &open, reason))
            return reason;
    }
    if (wanted->exact != NULL) {
        struct dfs_w_exact exact = *wanted->exact;
        const struct dfs_m_set_attributes set = {.exact = &exact, .exact_count = 1};

        if (!dfs_message_is_valid(DFS_MSG_SET_ATTRIBUTES, &set, reason))
            return reason;
    }
    return dfs_client_properties_fault(wanted->properties, wanted->properties_count, reason);
}

void dfs_client_extras_set_properties(struct client_extras *extras, const struct dfs_w_property *properties,
                                      uint32_t count)
{
    struct dfs_w_property all[DFS_PROPERTIES_MAX];
    const struct dfs_m_set_properties noted = {.properties = all, .properties_count = count};

    DFS_ASSERT(count <= DFS_PROPERTIES_MAX);
    for (uint32_t i = 0; i < count; i++)
        all[i] = properties[i];
    dfs_free(extras->noted);
    extras->noted = count > 0 ? dfs_message_copy(DFS_MSG_SET_PROPERTIES, &noted) : NULL;
}

static struct dfs_w_exact *copy_exact(const struct dfs_w_exact *exact)
{
    struct dfs_w_exact *copy = dfs_alloc(sizeof *copy + exact->xattrs.count);

    *copy = *exact;
    copy->xattrs.at = exact->xattrs.count > 0 ? memcpy(copy + 1, exact->xattrs.at, exact->xattrs.count) : "";
    return copy;
}

void dfs_client_extras_init(struct client_extras *extras, const struct dfs_client_put *wanted)
{
    *extras = (struct client_extras){.required = dfs_client_copy_text(or_empty(wanted->required)),
                                     .consumed = dfs_client_copy_text(or_empty(wanted->consumed)),
                                     .exact = wanted->exact != NULL ? copy_exact(wanted->exact) : NULL};
    dfs_client_extras_set_properties(extras, wanted->properties, wanted->properties_count);
}

void dfs_client_extras_close(struct client_extras *extras)
{
    dfs_free(extras->required);
    dfs_free(extras->consumed);
    dfs_free(extras->exact);
    dfs_free(extras->noted);
}
