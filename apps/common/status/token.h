/*
 * token.h - page tokens, with which a browser proves that an administrator sent it.
 *
 * An access token is valid only with the key of its certificate, which plain HTTP cannot prove. A page token is
 * ACCESS_TOKEN~CERTIFICATE~SIGNATURE, signed with that key for this one purpose. It cannot be made from a stolen access
 * token, and a stolen page token grants nothing but the page.
 */
#ifndef DFS_APPS_COMMON_STATUS_TOKEN_H
#define DFS_APPS_COMMON_STATUS_TOKEN_H

#include "core/conf/text.h"
#include "core/meta/meta.h"
#include "net_real/real.h"

/* A page token outlives its access token, which may be about to expire, by this time. */
#define DFS_PAGE_TOKEN_LATE_S 3600

/* false: the certificate or the key cannot be read. */
bool dfs_page_token_make(const char *access_token, struct dfs_real_pem certificate, struct dfs_real_pem key,
                         struct dfs_conf_text *ret_token);

/* Returns OK, DENIED or TOKEN_... */
enum dfs_status dfs_page_token_check(const struct dfs_meta *meta, const char *token);

#endif
