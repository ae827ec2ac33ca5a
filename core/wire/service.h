/* service.h - the kinds and states of services, as they are printed. */
#ifndef DFS_CORE_WIRE_SERVICE_H
#define DFS_CORE_WIRE_SERVICE_H

#include "core/wire/message.h"

const char *dfs_service_kind_name(enum dfs_service_kind kind);
const char *dfs_service_state_name(enum dfs_service_state state);

/* The kind with which a name such as "gateway@host:7480" begins. DFS_SERVICE_KINDS: it names no service. */
enum dfs_service_kind dfs_service_kind_of(struct dfs_text name);

/* The wall time at which the next report is expected; 0: none is. */
uint64_t dfs_service_due_ms(const struct dfs_w_service_entry *entry);

/* The length of the text up to its first control character or invalid UTF-8. */
uint32_t dfs_printable_bytes(struct dfs_text text);

#endif
