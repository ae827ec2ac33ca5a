/* without.h - asks the leader what the cluster would be without some data servers or hosts. */
#ifndef DFS_APPS_CLI_ADMIN_WITHOUT_H
#define DFS_APPS_CLI_ADMIN_WITHOUT_H

#include "apps/cli/admin/servers.h"

struct cli_stopping {
    struct dfs_w_member nodes[DFS_WITHOUT_NODES_MAX];
    uint32_t count;
    struct dfs_w_note hosts[DFS_WITHOUT_NODES_MAX];
    uint32_t hosts_count;
};

/* The sum of all pages of WITHOUT_PAGE. The caller owns `paths`, which may be nullptr. */
struct cli_without {
    uint64_t unreadable;          /* blocks that no other server could send */
    struct cli_fsck_paths *paths; /* of some of them */
    uint64_t nowhere_else;        /* blocks of which no other server is known to have a replica */
    uint64_t thin;                /* blocks that need more copies on other servers */
    uint64_t thin_bytes;
    uint32_t wanted; /* the most copies that one of them needs */
    uint32_t keepers;
    uint64_t room_bytes;
    uint64_t bytes_per_s; /* of repair */
    uint64_t uncompared;  /* these three: as in WITHOUT_PAGE */
    uint64_t incomparable;
    uint64_t disputed;
    uint64_t crowded; /* shards that have no other place within the limit per host and zone */
    uint64_t orphans; /* on these servers; a drain does not copy them */
    char refusal[DFS_WORDS_BYTES_MAX];
    char objection[DFS_WORDS_BYTES_MAX];
    uint8_t stops;
};

/* Adds the data servers that the operands name, and fills `servers` with all of them. */
enum dfs_status cli_stopping_read(struct cli *cli, const char *what, struct cli_stopping *typed,
                                  struct cli_servers *servers);

/* Has the leader examine all blocks. */
enum dfs_status cli_without_ask(struct cli_session *session, const char *what, struct cli_stopping *typed,
                                struct cli_without *without);

#endif
