/* address.h - reads and prints addresses such as "HOST:PORT" and "[v6]:PORT". The machines use them as numbers. */
#ifndef DFS_APPS_COMMON_ADDRESS_H
#define DFS_APPS_COMMON_ADDRESS_H

#include "core/conf/text.h"
#include "core/env/env.h"

struct dfs_real;

/* A DNS name has at most 253 characters; ":65535" and the end follow. */
#define DFS_ADDRESS_TEXT_BYTES 264

/* Checks the form HOST:PORT without looking up the name. BAD_CONFIG: ret_why says what is wrong. */
enum dfs_status dfs_address_check(const char *text, struct dfs_why *ret_why);

/*
 * Looks the name up, which may block, so only call it at the start. Takes the first answer, IPv4 before IPv6 where
 * there are both. BAD_CONFIG: not the form HOST:PORT. UNREACHABLE: the name has no address now. ret_why says which.
 */
enum dfs_status dfs_address_resolve(const char *text, struct dfs_addr *ret_addr, struct dfs_why *ret_why);

/* The address of another server, for a machine. A name is looked up by the host whenever that is needed (net_real/names.h),
 * never here. `known`: where it was a moment ago, or NULL. BAD_CONFIG: not the form HOST:PORT. */
enum dfs_status dfs_address_name(const char *text, struct dfs_real *real, const struct dfs_addr *known,
                                 struct dfs_addr *ret_addr, struct dfs_why *ret_why);

/* "127.0.0.1:7401", "[::1]:7401". */
void dfs_address_print(const struct dfs_addr *addr, char ret_text[DFS_ADDRESS_TEXT_BYTES]);

bool dfs_address_is_ipv4(const struct dfs_addr *addr);

/* 0.0.0.0 or ::. */
bool dfs_address_is_wildcard(const struct dfs_addr *addr);

/* 127.0.0.0/8 or ::1. */
bool dfs_address_is_loopback(const struct dfs_addr *addr);

#endif
