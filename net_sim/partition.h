/*
 * partition.h - which hosts cannot reach each other.
 *
 * Several partitions may exist at a time and may overlap. Each is healed on its own. Messages from one host to another
 * are cut as long as any partition cuts them. faults.h describes the effect on datagrams, streams and connects. Without
 * partitions a message costs one comparison.
 */
#ifndef DFS_NET_SIM_PARTITION_H
#define DFS_NET_SIM_PARTITION_H

#include <stddef.h>
#include <stdint.h>

struct sim_world;
struct sim_host;

/* A set of hosts; the array is read during the call only. */
struct sim_group {
    struct sim_host *const *hosts;
    size_t count;
};

/* The number of a partition that is in force; never used again. 0 is none. */
typedef uint32_t sim_partition_id;

/*
 * Cuts the groups from each other, from now on. A host is in at most one group. Hosts in no group are not affected, and
 * hosts in one group still reach each other. With `one_way` only messages from the first group to the others are
 * stopped, otherwise all between groups.
 */
sim_partition_id sim_partition_cut(struct sim_world *world, const struct sim_group *groups, size_t group_count,
                                   bool one_way);

/* The same, but stops only new connections. With `one_way`, those that the first group opens. */
sim_partition_id sim_partition_firewall(struct sim_world *world, const struct sim_group *groups, size_t group_count,
                                        bool one_way);

/* The same, but stops only a frame of more than `mtu_bytes`, and with it the rest of its stream. 0: all messages. */
sim_partition_id sim_partition_narrow(struct sim_world *world, const struct sim_group *groups, size_t group_count,
                                      bool one_way, size_t mtu_bytes);

/* Ends one partition. Waiting streams go on after a delay for retransmission. Returns false when it is not in force. */
bool sim_partition_heal(struct sim_world *world, sim_partition_id id);

/* How often that one has stopped something since it began; 0 when it is not in force. */
uint64_t sim_partition_hits(const struct sim_world *world, sim_partition_id id);

void sim_partition_heal_all(struct sim_world *world);

/* Whether any partition cuts messages from -> to now. */
bool sim_partition_blocks(const struct sim_host *from, const struct sim_host *to);

/* Whether a partition or firewall keeps `from` from opening a connection to `to` now. */
bool sim_partition_blocks_connects(const struct sim_host *from, const struct sim_host *to);

/* Whether a partition stops a frame of this size on an open connection now. */
bool sim_partition_blocks_frame(const struct sim_host *from, const struct sim_host *to, size_t bytes);

#endif
