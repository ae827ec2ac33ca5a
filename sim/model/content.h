/*
 * content.h - the bytes of simulated files. They are calculated from a key and the offset, so no copy is needed to
 * check them.
 */
#ifndef DFS_SIM_MODEL_CONTENT_H
#define DFS_SIM_MODEL_CONTENT_H

#include "core/client/client.h"

#include <stddef.h>
#include <stdint.h>

/* Writes `count` bytes of the file with this key, from `offset` on. */
void sim_content_fill(uint64_t key, uint64_t offset, uint8_t *bytes, size_t count);

/* Whether the file with this key has these bytes at `offset`. */
bool sim_content_is(uint64_t key, uint64_t offset, const uint8_t *bytes, size_t count);

/* Derives the key of a file in which data and holes alternate. */
uint64_t sim_content_sparse(uint64_t key, uint64_t size_bytes);

/* Turns the PUT of such a file into a patch. Returns its patches, which the caller frees. */
struct dfs_w_patch *sim_content_patch(uint64_t key, struct dfs_client_put *put);

/* Reads the source of a PUT, which is the file without its holes. Returns the number of bytes. */
size_t sim_content_source(uint64_t key, uint64_t size_bytes, uint64_t offset, uint8_t *bytes, size_t count);

#endif
