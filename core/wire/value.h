/* value.h - copies and validates the struct of any message, by its layout. */
#ifndef DFS_CORE_WIRE_VALUE_H
#define DFS_CORE_WIRE_VALUE_H

#include "core/wire/message.h"

/* Copies the struct of message `number` with all its texts and lists, into one allocation that the caller frees with
 * dfs_free. Texts in the copy are terminated. `value` NULL: all fields are zero. */
void *dfs_message_copy(uint32_t number, const void *value);

/* Whether the receiver would accept the message. If not, `ret_reason` names the field and its limit. */
[[nodiscard]] bool dfs_message_is_valid(uint32_t number, const void *value, char ret_reason[DFS_WORDS_BYTES_MAX]);

#endif
