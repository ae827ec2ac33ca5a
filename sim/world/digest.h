/*
 * digest.h - the hash of frames with tokens, for the trace hash.
 *
 * OpenSSL makes the signature of a token. Another version of it may give other bytes for the same claims. So a frame
 * with a token is hashed without the signature. Everything else in it is hashed byte by byte, and so are all other
 * frames.
 */
#ifndef DFS_SIM_WORLD_DIGEST_H
#define DFS_SIM_WORLD_DIGEST_H

#include <stddef.h>
#include <stdint.h>

/* For sim_world_options.digest. Returns true and *ret_digest if the frame has a token, otherwise false. */
bool sim_token_digest(void *arg, const uint8_t *head, size_t head_bytes, uint64_t *ret_digest);

#endif
