#include "apps/common/control/offer.h"

#include "apps/common/own_address.h"

#define REFUSE(status, ...) (dfs_why_set(ret_why, __VA_ARGS__), (enum dfs_status)(status))

bool offer_has_admitted(const struct control_token *token, const char *name)
{
    for (size_t i = 0; i < token->admitted.count; i++)
        if (strcmp(token->admitted.at[i], name) == 0)
            return true;
    return false;
}

bool offer_admits_control(const struct control_token *token, const char *name)
{
    return offer_has_admitted(token, name) || token->admitted.count < token->control;
}

static bool names(const struct control_token *token, const struct control_server *server)
{
    for (size_t i = 0; i < token->replaces.count; i++)
        if (dfs_id_equal(&token->replaces.at[i], &server->node))
            return true;
    return false;
}

/* One disk --------------------------------------------------------------------------------------------------------- */

static enum dfs_status check_revoked(const struct offer_facts *facts, const struct control_disk_request *disk,
                                     struct dfs_why *ret_why)
{
    if (disk->empty || control_servers_find(&facts->revoked, &disk->node) == nullptr)
        return DFS_OK;
    return REFUSE(DFS_REFUSED, OFFER_WORDS_REVOKED_DISK, disk->path);
}

/* With `will_stop`, the server may still run. */
static enum dfs_status check_disk(const struct offer_facts *facts, const struct control_disk_request *disk,
                                  bool will_stop, struct dfs_why *ret_why)
{
    const struct control_server *server = control_servers_find(&facts->listed, &disk->node);

    if (!facts->token->disks)
        return REFUSE(DFS_DENIED, "this token is only for a gateway; omit --disk");
    if (control_find_node(facts->hosts, &disk->node) >= 0)
        return REFUSE(DFS_BAD_REQUEST, "invalid data server ID");
    if (server == nullptr) /* a new one, or one that was removed */
        return check_revoked(facts, disk, ret_why);
    if (disk->empty && !names(facts->token, server))
        return REFUSE(DFS_DENIED,
                      "%.100s is empty; mount the disk of %s there, or for a new disk, "
                      "use the line from: dfs host token --replace %s",
                      disk->path, server->name, server->name);
    if (!names(facts->token, server) && facts->token->control == 0)
        return REFUSE(DFS_DENIED,
                      "%.100s belongs to the data server %s; to adopt it, use the line "
                      "from: dfs host token --replace %s",
                      disk->path, server->name, server->name);
    if (server->is_stopped || will_stop)
        return DFS_OK;
    dfs_why_set(ret_why, "%.100s belongs to the data server %s, which is running at %s; %.150s, and retry", disk->path,
                server->name, control_address_text(server->addr).text,
                disk->advice[0] != '\0' ? disk->advice : "stop it there");
    /* A command that has stopped the server asks again until the leader has noticed. */
    if (disk->stops)
        return DFS_UNAVAILABLE;
    return DFS_REFUSED;
}

enum dfs_status plan_certificate(const struct offer_facts *facts, const struct control_disk_request *disk,
                                 struct dfs_id *ret_node, struct dfs_why *ret_why)
{
    *ret_node = disk->node;
    /* The identity of a removed server may be revoked, and an empty disk has no use for it. */
    if (disk->empty && control_servers_find(&facts->listed, &disk->node) == nullptr)
        *ret_node = (struct dfs_id){};
    return check_disk(facts, disk, false, ret_why);
}

/* Replacements ----------------------------------------------------------------------------------------------------- */

static bool has_disk_of(const struct control_disk_request_list *disks, const struct control_server *server)
{
    for (size_t i = 0; i < disks->count; i++)
        if (dfs_id_equal(&disks->at[i].node, &server->node))
            return true;
    return false;
}

static bool brings(const struct control_offer_request *host, const struct control_server *server)
{
    return has_disk_of(&host->disks, server) || has_disk_of(&host->kept, server);
}

struct control_server *offer_namesake(const struct offer_facts *facts, const struct control_offer_request *host,
                                      const struct control_disk_request *disk)
{
    for (size_t i = 0; i < facts->listed.count && disk->server[0] != '\0'; i++) {
        struct control_server *server = &facts->listed.at[i];

        if (strcmp(server->name, disk->server) == 0 && server->is_stopped && !brings(host, server))
            return server;
    }
    return nullptr;
}

/* A host that has a new address is recognized by the disks that it brings. */
static bool was_on_host(const struct offer_facts *facts, const struct control_offer_request *host,
                        const struct control_server *former)
{
    for (size_t i = 0; i < facts->listed.count; i++)
        if (dfs_address_has_ip_of(&facts->listed.at[i].addr, &former->addr) && brings(host, &facts->listed.at[i]))
            return true;
    return dfs_address_has_ip_of(&facts->from, &former->addr);
}

/* These are the tokens that could also adopt the server's disk. */
static bool may_replace(const struct offer_facts *facts, const struct control_offer_request *host,
                        const struct control_server *server)
{
    return names(facts->token, server) || (facts->token->control > 0 && was_on_host(facts, host, server));
}

static enum dfs_status offer_replacement(const struct offer_facts *facts, const struct control_offer_request *host,
                                         const struct control_disk_request *disk, struct control_offer_reply *reply,
                                         struct dfs_why *ret_why)
{
    const struct control_server *server = offer_namesake(facts, host, disk);

    if (server == nullptr)
        return DFS_OK;
    if (!may_replace(facts, host, server))
        return REFUSE(DFS_EXISTS,
                      "%.100s would get the name of the stopped data server %.64s; to replace that server, use "
                      "the line from: dfs host token --replace %.64s",
                      disk->path, server->name, server->name);
    if (!server->is_dispensable)
        return REFUSE(DFS_REFUSED,
                      "%.80s is empty, and the disk of %.64s may have the last replicas of some blocks. Mount "
                      "it there, or first start the other missing servers. If it is lost, run on a control "
                      "host: dfs node forget %.36s --yes",
                      disk->path, server->name, server->id);
    CONTROL_ADD(reply->replaces, (struct control_id_entry){disk->server, server->node});
    return DFS_OK;
}

/* The whole host --------------------------------------------------------------------------------------------------- */

/* A reinstalled host would otherwise be listed beside its former self. */
static enum dfs_status check_address(const struct offer_facts *facts, struct dfs_why *ret_why)
{
    char ip[DFS_ADDRESS_TEXT_BYTES];

    for (size_t i = 0; i < facts->listed.count && !dfs_address_is_loopback(&facts->from); i++) {
        const struct control_server *server = &facts->listed.at[i];

        if (server->is_stopped && dfs_address_has_ip_of(&server->addr, &facts->from))
            return REFUSE(DFS_EXISTS,
                          "the cluster still lists the data server %s at this address; on a control host, "
                          "first run: dfs host remove %s",
                          server->name, dfs_address_print_ip(&facts->from, ip));
    }
    return DFS_OK;
}

/* A host that adopts disks may have the name of their former host, unless that still runs. */
static enum dfs_status check_name(const struct offer_facts *facts, const char *name, bool adopts,
                                  struct dfs_why *ret_why)
{
    const int at = control_find_name(facts->hosts, name);
    const bool is_control_host = at >= 0 && !control_is(&facts->hosts->at[at], DFS_HOST_JOINING);
    bool is_taken = strcmp(name, facts->own_name) == 0 || (is_control_host && !adopts);

    for (size_t i = 0; i < facts->listed.count; i++)
        is_taken |= strcmp(facts->listed.at[i].name, name) == 0 && (!adopts || !facts->listed.at[i].is_stopped);
    if (!is_taken)
        return DFS_OK;
    return REFUSE(DFS_EXISTS,
                  "the cluster already has a host named %.64s; choose another name with --name, or first run: "
                  "dfs host remove %.64s",
                  name, name);
}

enum dfs_status plan_offer(const struct offer_facts *facts, const struct control_offer_request *host,
                           struct control_offer_reply *reply, struct dfs_why *ret_why)
{
    enum dfs_status status = DFS_OK;
    bool adopts = false;

    reply->control = host->control && offer_admits_control(facts->token, host->name);
    reply->gateway = facts->token->gateway[0] != '\0';
    for (size_t i = 0; i < host->kept.count && status == DFS_OK; i++)
        status = check_revoked(facts, &host->kept.at[i], ret_why);
    for (size_t i = 0; i < host->disks.count && status == DFS_OK; i++) {
        const struct control_disk_request *disk = &host->disks.at[i];
        const struct control_server *namesake = offer_namesake(facts, host, disk);

        status = check_disk(facts, disk, disk->stops, ret_why);
        adopts |= control_servers_find(&facts->listed, &disk->node) != nullptr;
        adopts |= namesake != nullptr && may_replace(facts, host, namesake);
    }
    const bool gets_first_disks = host->fresh && host->disks.count > 0;
    const bool takes_name = !host->member && (gets_first_disks || (host->fresh && reply->control));

    if (status == DFS_OK && gets_first_disks && !adopts)
        status = check_address(facts, ret_why);
    if (status == DFS_OK && takes_name)
        status = check_name(facts, host->name, adopts, ret_why);
    for (size_t i = 0; i < host->disks.count && status == DFS_OK; i++)
        status = offer_replacement(facts, host, &host->disks.at[i], reply, ret_why);
    return status;
}
