/* hosts.h - the journaled list of control hosts, as plain data and as JSON. */
#ifndef DFS_APPS_COMMON_CONTROL_HOSTS_H
#define DFS_APPS_COMMON_CONTROL_HOSTS_H

#include "apps/common/address.h"
#include "core/wire/message.h"

#include <jansson.h>

/* Flags of a host, beside DFS_HOST_*. They are stored in the journal. */
#define CONTROL_HOST_LEAVING DFS_HOST_LEAVING
#define CONTROL_HOST_VOTER 0x200u
#define CONTROL_HOST_REPLACING 0x400u /* etcd cannot run on its member's data (apps/control/replacement.h) */

/* Flags of the list. COMMITTED: the journal may be in etcd. MOVED: it has arrived there. The leader adds
 * DFS_HOSTS_MOVED_BEFORE. */
#define CONTROL_COMMITTED 1u
#define CONTROL_MOVED DFS_HOSTS_MOVED
/* The higher bits count how often etcd was started afresh. */
#define CONTROL_GENERATION 0x100u

/* Two etcd members are less available than one. */
#define CONTROL_HOSTS_MIN 3

/* Distances below the auth server's port. Data servers take the ports above it. */
enum control_port { CONTROL_PORT_AGENT = 1, CONTROL_PORT_ETCD, CONTROL_PORT_PEER };

#define CONTROL_FORMER_MAX 3

struct control_host {
    char name[DFS_SERVER_NAME_BYTES_MAX + 1];
    uint32_t flags;
    struct dfs_id meta_node;
    struct dfs_id auth_node; /* of a witness: see control_id_of */
    struct dfs_addr meta;
    struct dfs_addr auth;
    struct dfs_addr etcd;
    uint64_t member;   /* its ID in etcd; 0: none yet */
    bool is_in_sync;   /* with the streamed journal; not journaled */
    bool has_metadata; /* as the leader sees it; not journaled */
    int former_count;
    struct dfs_addr former[CONTROL_FORMER_MAX]; /* earlier values of `etcd`, which etcd may still use (moves.h) */
};

struct control_hosts {
    uint64_t revision;
    uint32_t flags;
    int count;
    struct control_host at[DFS_METADATA_MAX];
    struct dfs_id leader;
    bool is_shared;
    bool has_unrecorded_move; /* an address differs from that in the journal (moves.h) */
    uint64_t auth_edition;    /* the accounts of this edition have every acknowledged change; 0: not known */
    uint32_t revoked_count;
    struct dfs_id revoked[DFS_REVOKED_MAX];
};

static inline bool control_is(const struct control_host *host, uint32_t any_flag)
{
    return (host->flags & any_flag) != 0;
}

/* It runs an auth and a metadata server, and is staying. */
static inline bool control_serves(const struct control_host *host)
{
    return !control_is(host, DFS_HOST_WITNESS | DFS_HOST_JOINING | CONTROL_HOST_LEAVING);
}

struct dfs_addr control_address(const struct control_host *host, enum control_port port);
bool control_name_is_valid(const char *name);

/* A joining host's IDs derive from its self-signed certificate, so a repeated join gets the same ones. */
struct dfs_id control_id_of(const uint8_t fingerprint[DFS_FINGERPRINT_BYTES], enum dfs_role role);

/* These return an index, or -1. */
int control_find_name(const struct control_hosts *hosts, const char *name);
int control_find_node(const struct control_hosts *hosts, const struct dfs_id *node);
int control_find_flag(const struct control_hosts *hosts, uint32_t flag);

bool control_is_revoked(const struct control_hosts *hosts, const struct dfs_id *node);

/* Whether the leader's list comes from restored metadata, and is older than the one that an agent already knows. */
bool control_hosts_are_outdated(const struct control_hosts *fetched, const struct control_hosts *known);

/* Until the journal is in etcd, this also discards etcd, which may have no majority without the host. */
void control_hosts_drop(struct control_hosts *hosts, int index);

void control_hosts_from_wire(const struct dfs_m_hosts_done *message, struct control_hosts *ret_hosts);
json_t *control_hosts_to_json(const struct control_hosts *hosts);
/* false: it is malformed, and *ret_hosts is unchanged. */
bool control_hosts_from_json(json_t *json, struct control_hosts *ret_hosts);

struct control_address_text {
    char text[DFS_ADDRESS_TEXT_BYTES];
};
struct control_address_text control_address_text(struct dfs_addr addr);

/* Values for configuration files. */
json_t *control_address_json(const char *prefix, struct dfs_addr addr);
json_t *control_auth_servers(const struct control_hosts *hosts);
/* Includes host `own` while it is still joining: the others may fail before its server has learned of its member. */
json_t *control_journal_servers(const struct control_hosts *hosts, int own);

#endif
