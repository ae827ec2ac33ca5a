/* base64url.h - the encoding of tokens: RFC 4648, section 5, without padding. */
#ifndef DFS_CORE_AUTH_BASE64URL_H
#define DFS_CORE_AUTH_BASE64URL_H

#include <stddef.h>
#include <stdint.h>

#define DFS_BASE64URL_CHARS(bytes) (((bytes) * 4 + 2) / 3)

bool dfs_base64url_is_char(char c);

/* Writes DFS_BASE64URL_CHARS(count) characters and a NUL. */
void dfs_base64url_encode(const uint8_t *bytes, size_t count, char *ret_text);

/* Writes chars * 3 / 4 bytes. false: encoding would never give this text, so each value has only one. */
bool dfs_base64url_decode(const char *text, size_t chars, uint8_t *ret_bytes);

#endif
