/*
 * reach.h - PROBE: the metadata server asks whether this server can reach another one.
 *
 * The test opens a new connection, since a firewall may spare established ones. It sends a HELLO that is padded to
 * several packets, since a path may drop only large ones. Data servers of all releases answer that.
 * A metadata server gets an ECHO (core/wire/probe.h), or only the connection if it is older.
 */
#ifndef DFS_CORE_DATA_MEMBER_REACH_H
#define DFS_CORE_DATA_MEMBER_REACH_H

#include "core/data/member/control.h"

void data_on_probe(struct data_control *control, struct data_peer *peer, const struct dfs_incoming *in);
void data_on_echo(struct data_control *control, struct data_peer *peer, const struct dfs_incoming *in);

#endif
