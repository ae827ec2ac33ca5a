/*
 * version.h - translates newer messages into those of version 1.
 *
 * HELLO_2, JOIN_2, JOINED_2, REMOVE_BLOCK_2, HEALTH_2, HEALTH_2_DONE, PUT_OPEN_2, PUT_PLAN_2, PUT_COMMIT_2, PUT_DONE_2,
 * GET_OPEN_2 and GET_PLAN_2 mean the same as messages of version 1, with more fields. So a program makes the newer message only,
 * and the older one from it for a peer that does not know the newer. A rule that names one of these (such as
 * "drop JOIN"), or a tool that watches for it, means both versions.
 */
#ifndef DFS_CORE_WIRE_VERSION_H
#define DFS_CORE_WIRE_VERSION_H

#include "core/wire/message.h"

/* The words of the OK with which metadata answers HELLO. A client that knows HELLO_2 then connects again with that, and
 * a data server sends JOIN_2. Older programs ignore them. */
#define DFS_WORDS_KNOWS_HELLO_2 "metadata knows HELLO_2"

/* The message of version 1 with the same meaning, or `number` itself. */
uint32_t dfs_message_old(uint32_t number);

/* The body as that message has it. This is `body` itself, or *ret_old filled from it, with the same texts and lists. */
const void *dfs_message_old_body(uint32_t number, const void *body, union dfs_any_message *ret_old);

#endif
