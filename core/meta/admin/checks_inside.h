/* checks_inside.h - what the files of checks.h share. */
#ifndef DFS_CORE_META_ADMIN_CHECKS_INSIDE_H
#define DFS_CORE_META_ADMIN_CHECKS_INSIDE_H

#include "core/meta/admin/checks.h"
#include "core/meta/admin/machines.h"

/* A certificate's end is announced so long before. */
#define META_CERTIFICATE_LEFT_S (UINT64_C(30) * 24 * 3600)

struct meta_saying {
    const struct dfs_meta *meta;
    meta_check_say say;
    void *ctx;
    bool wants_acknowledged;        /* `say` gets those checks, and no others */
    uint32_t *labels;               /* of data servers so far */
    struct meta_machines *machines; /* zeroed until a check needs them */
    const char *subject;            /* of the checks that name no data server; NULL: none */
};

/* For the checks of one metadata or auth server. The caller keeps `subject`. */
static inline struct meta_saying meta_saying_about(const struct meta_saying *saying, const char *subject)
{
    struct meta_saying about = *saying;

    about.subject = subject;
    return about;
}

/* Reports a failed check. Unless `node` is NULL, the text begins with its label, and ends with its disk. */
__attribute__((format(printf, 4, 5))) void meta_say(const struct meta_saying *saying, enum meta_check_name check,
                                                    const struct meta_node *node, const char *format, ...);
/* Of `node`, or of the server that `whose` names. */
void meta_check_certificate(const struct meta_saying *saying, const struct meta_node *node, const char *whose,
                            uint64_t end_s);

/* checks_data.c */
/* One that was drained is not missed, and one that has not come since the start is still waited for. */
bool meta_node_is_missed(const struct meta_node *node);
void meta_check_blocks(const struct meta_saying *saying);
void meta_check_files(const struct meta_saying *saying);
void meta_check_server(const struct meta_saying *saying, const struct meta_node *node);
/* Data servers that were shut down cleanly, and have not come back with the other servers of their host. */
void meta_check_left_behind(const struct meta_saying *saying);
void meta_check_room(const struct meta_saying *saying);

/* checks_control.c */
void meta_check_metadata(const struct meta_saying *saying);
void meta_check_shared(const struct meta_saying *saying);
void meta_check_auth(const struct meta_saying *saying);
void meta_check_restarts(const struct meta_saying *saying); /* of auth and data servers */

/* checks_failover.c */
void meta_check_failover(const struct meta_saying *saying);
bool meta_control_hosts_share_machine(const struct dfs_meta *meta);

/* checks_usage.c */
void meta_check_trash(const struct meta_saying *saying);
void meta_check_services(const struct meta_saying *saying);
void meta_check_backup(const struct meta_saying *saying);
void meta_check_quotas(const struct meta_saying *saying);
void meta_check_snapshots(const struct meta_saying *saying);

#endif
