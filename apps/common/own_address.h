/* own_address.h - finds this host's IP address. Nothing is sent or looked up. The results have port 0. */
#ifndef DFS_APPS_COMMON_OWN_ADDRESS_H
#define DFS_APPS_COMMON_OWN_ADDRESS_H

#include "apps/common/address.h"

/* Returns 0, or the errno with which a server would fail to listen there. */
int dfs_address_bind_error(const struct dfs_addr *addr);

/* Whether this host has the IP address now. */
bool dfs_address_is_own(const struct dfs_addr *addr);

/* The address from which this host would connect to `peer`. false: there is no route. */
bool dfs_address_towards(const struct dfs_addr *peer, struct dfs_addr *ret_own);

/* Counts the IPv4 addresses at which other hosts may reach this one. If there are any, *ret_own is that of the default
 * route, or else the first. */
unsigned dfs_address_guess(struct dfs_addr *ret_own);

bool dfs_address_has_ip_of(const struct dfs_addr *addr, const struct dfs_addr *other);

/* `addr` with the IP address of `other`. */
struct dfs_addr dfs_address_with_ip_of(struct dfs_addr addr, const struct dfs_addr *other);

/* The text without the port: "10.0.0.1", "[fd00::1]". */
const char *dfs_address_print_ip(const struct dfs_addr *addr, char ret_text[DFS_ADDRESS_TEXT_BYTES]);

#endif
