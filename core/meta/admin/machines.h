/*
 * machines.h - which servers share a host.
 *
 * Data servers share one if they have the same failure domain. A metadata server, auth server or etcd member belongs
 * to the host that has its name, or else to the only one that has a server at its IP address.
 */
#ifndef DFS_CORE_META_ADMIN_MACHINES_H
#define DFS_CORE_META_ADMIN_MACHINES_H

#include "core/meta/nodes/table.h"

#define META_DUTIES_MAX (3 * DFS_METADATA_MAX + 1)
#define META_MACHINES_MAX (DFS_NODES_MAX + META_DUTIES_MAX + DFS_METADATA_MAX)
#define META_MACHINE_NONE UINT16_MAX

struct meta_machine {
    char name[DFS_SERVER_NAME_BYTES_MAX + 1];
    struct dfs_addr addr; /* one of its addresses; the port has no meaning */
    uint16_t first;       /* data server, or META_NODE_NONE */
    bool is_running;      /* any of its servers */
};

/* A control host, or a metadata server without one. Virtual machines put several on one host. */
struct meta_control_host {
    char name[DFS_SERVER_NAME_BYTES_MAX + 1]; /* may be "" */
    struct dfs_addr addr;
    uint16_t machine;
};
#define META_CONTROLS_MAX (2 * DFS_METADATA_MAX + 1)

enum meta_duty_kind { META_DUTY_METADATA, META_DUTY_AUTH, META_DUTY_ETCD, META_DUTY_KINDS };

/* A server of the control plane. */
struct meta_duty {
    enum meta_duty_kind kind;
    struct dfs_id id; /* of a metadata server */
    uint16_t machine; /* META_MACHINE_NONE: a member of an external etcd, whose host is not known */
    bool is_running;
    bool is_able; /* it could do the work of the others */
};

struct meta_machines {
    struct meta_machine *at;
    uint32_t count;
    uint16_t *of_node; /* by index; META_MACHINE_NONE for a forgotten server */
    uint16_t *next;    /* by index: the next data server on the same host, or META_NODE_NONE */
    struct meta_control_host controls[META_CONTROLS_MAX]; /* the control hosts first, in the order of their list */
    uint32_t controls_count;
    struct meta_duty duties[META_DUTIES_MAX];
    uint32_t duties_count;
    uint32_t thin_uploads; /* as meta_ack_thin_uploads, which is too slow to repeat for each host */
};

/* Describes the cluster as the leader sees it now. The caller closes it within the same step. */
void meta_machines_init(struct meta_machines *machines, const struct dfs_meta *meta);
void meta_machines_close(struct meta_machines *machines);

/* The name of a data server's host; "" if the server is forgotten. */
const char *meta_machine_name_of(const struct meta_machines *machines, const struct meta_node *node);

/* Whether `name` is that of the host or of one of its servers, or one of their IP addresses. */
bool meta_machine_is_called(const struct dfs_meta *meta, const struct meta_machines *machines, uint16_t machine,
                            struct dfs_text name);

#endif
