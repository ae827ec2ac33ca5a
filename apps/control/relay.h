/*
 * relay.h - an HTTP proxy that leads this host's etcd member from a peer's former address to its present one.
 *
 * etcd changes a member's address only by consensus, which its members cannot reach if most of them have moved. Through
 * the relay they can, so no member is ever forced to continue alone. TLS passes through it unchanged.
 */
#ifndef DFS_APPS_CONTROL_RELAY_H
#define DFS_APPS_CONTROL_RELAY_H

#include "apps/common/control/hosts.h"

/* Returns the relay's port on 127.0.0.1, or 0 if it cannot start. It runs until the process exits. */
uint16_t relay_start(void);

/* The relay connects only to the etcd peer ports of these hosts. */
void relay_set_hosts(const struct control_hosts *hosts);

#endif
