#include "core/wire/service.h"

#include "core/base/escape.h"

#include <string.h>

const char *dfs_service_kind_name(enum dfs_service_kind kind)
{
    static const char *const names[DFS_SERVICE_KINDS] = {"backup", "mirror", "gateway"};

    return names[kind];
}

const char *dfs_service_state_name(enum dfs_service_state state)
{
    static const char *const names[DFS_SERVICE_STATES] = {"ok", "failed", "stopped", "overdue"};

    return names[state];
}

enum dfs_service_kind dfs_service_kind_of(struct dfs_text name)
{
    for (enum dfs_service_kind kind = 0; kind < DFS_SERVICE_KINDS; kind++) {
        const char *prefix = dfs_service_kind_name(kind);
        const size_t bytes = strlen(prefix);

        if (name.count > bytes + 1 && memcmp(name.at, prefix, bytes) == 0 && name.at[bytes] == '@')
            return kind;
    }
    return DFS_SERVICE_KINDS;
}

uint64_t dfs_service_due_ms(const struct dfs_w_service_entry *entry)
{
    const struct dfs_w_service_report *report = &entry->report;

    return report->period_ms == 0 || report->state == DFS_SERVICE_STOPPED ? 0 : entry->reported_ms + report->period_ms;
}

uint32_t dfs_printable_bytes(struct dfs_text text)
{
    uint32_t count = 0;

    for (size_t length = 1; count < text.count && length > 0; count += (uint32_t)length)
        length = dfs_path_character((const uint8_t *)text.at + count, text.count - count);
    return count;
}
