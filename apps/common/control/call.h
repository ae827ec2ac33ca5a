/* call.h - blocking requests to a control agent or to the metadata leader, each on a connection of its own. */
#ifndef DFS_APPS_COMMON_CONTROL_CALL_H
#define DFS_APPS_COMMON_CONTROL_CALL_H

#include "apps/common/control/record.h"
#include "apps/common/control/servers.h"
#include "net_real/real.h"

/* An agent's own requests give up soon, because it repeats them. A command's request may cause several of those. */
#define CONTROL_CALL_NS (2 * DFS_SECONDS)
#define CONTROL_COMMAND_NS (60 * DFS_SECONDS)
/* For so long a command retries: enough for an agent to wake up, or for a failover. */
#define CONTROL_RETRY_NS (15 * DFS_SECONDS)

/* Those `troubles` of a reply on which a command acts. */
#define CONTROL_TROUBLE_DOWN "down"
#define CONTROL_TROUBLE_PROMOTING "promoting"

static inline bool control_has_trouble(const struct control_text_map *troubles, const char *host, const char *trouble)
{
    const char *const *found = control_text_at(troubles, host);

    return found != nullptr && strcmp(*found, trouble) == 0;
}

enum control_patience : uint8_t {
    CONTROL_ONCE,
    CONTROL_THROUGH_FAILOVER, /* a request is repeated while the cluster has no leader */
    CONTROL_THROUGH_START     /* and also while the agent does not respond */
};

struct control_route {
    struct dfs_real_pem ca;
    struct dfs_real_pem certificate;
    struct dfs_real_pem key;
    struct dfs_addr to;
    const struct dfs_id *node; /* the server's identity; NULL: any with the right role */
    dfs_duration_ns timeout_ns;
    const char *token; /* NULL: the certificate authorizes the request */
    const char *secret;
    enum control_patience patience;
    const char *waiting; /* printed while a request takes long; may be nullptr */
};

/* Where this host reaches one of its own listeners. */
struct dfs_addr control_own_address(struct dfs_addr listen);

/* To the agent of `host`, or with NULL to this host's. The result points into both arguments. */
struct control_route control_route_to(const struct control_local *local, const struct control_host *host);

/*
 * Sends a request of schema.def:
 *
 *     enum dfs_status control_ask_NAME(const struct control_route *route, const struct control_NAME_request *request,
 *                                      struct control_NAME_reply *ret_reply, struct dfs_why *ret_why);
 *
 * All but `route` may be nullptr. *ret_reply is CONTROL_SCOPED, and is replaced; after a failure, it has the defaults.
 * UNREACHABLE, TIMEOUT: the outcome is unknown.
 */
#define RECORD(...)
#define REQUEST(name, ...) \
    enum dfs_status control_ask_##name(const struct control_route *route, \
                                       const struct control_##name##_request *request, \
                                       struct control_##name##_reply *ret_reply, struct dfs_why *ret_why);
#include "apps/common/control/schema.def"

/* Looks for the leader among `hosts`, and replaces them with its list. */
enum dfs_status control_fetch_hosts(const struct control_local *local, struct control_hosts *hosts,
                                    struct dfs_why *ret_why);
/* Asks the leader of `hosts` for its data servers, and appends each to one of the lists. */
enum dfs_status control_fetch_servers(const struct control_local *local, const struct control_hosts *hosts,
                                      struct control_servers *listed, struct control_servers *revoked,
                                      struct dfs_why *ret_why);

/* Sets `is_dispensable`. The leader examines all blocks for that. */
enum dfs_status control_count_loss(const struct control_local *local, const struct control_hosts *hosts,
                                   struct control_server *server, struct dfs_why *ret_why);
/* Advances the revision. PRECONDITION_FAILED: the list was changed since it was fetched, or the new primary auth
 * server is not ready yet. */
enum dfs_status control_store_hosts(const struct control_local *local, struct control_hosts *hosts,
                                    struct dfs_why *ret_why);
enum dfs_status control_hand_over(const struct control_local *local, const struct control_hosts *hosts, int to,
                                  struct dfs_why *ret_why);

/* The setting backup_recipient, for age. It exists while this host's agent takes nightly backups. */
#define CONTROL_BACKUP_KEYS_FILE "backup.keys"

/* Reads the setting backup_recipient from the metadata server at `to`. */
enum dfs_status control_fetch_recipient(const struct control_local *local, struct dfs_addr to,
                                        char ret_keys[DFS_RECIPIENT_BYTES_MAX + 1]);
/* Appends the data servers that the leader at `to` lists. */
enum dfs_status control_fetch_servers_at(const struct control_local *local, struct dfs_addr to,
                                         struct control_servers *listed);
/* Nothing happens if the metadata server at `to` is not the leader. */
void control_report_service(const struct control_local *local, struct dfs_addr to,
                            const struct dfs_m_report_service *report);

/* Sends any request to the metadata server at `to`. `take` returns whether the reply is the expected one. */
typedef bool (*control_take)(void *ctx, uint32_t number, const union dfs_any_message *reply);
enum dfs_status control_call_meta(const struct control_local *local, struct dfs_addr to, uint32_t number,
                                  const void *body, control_take take, void *ctx);

/* Whether a TCP connection to the address succeeds within a second. */
bool control_port_accepts(const struct dfs_addr *addr);

#endif
