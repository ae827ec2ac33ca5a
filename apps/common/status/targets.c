#include "apps/common/status/targets.h"

#include "apps/common/address.h"
#include "apps/common/status/json.h"
#include "core/meta/targets.h"

#include <string.h>

/* The digits of the cluster's ID that the status page shows too. */
#define CLUSTER_DIGITS 8

struct listing {
    json_t *list;
    char cluster[DFS_ID_TEXT_BYTES];
};

static void add_label(json_t *labels, const char *label, const char *value)
{
    const struct dfs_text text = dfs_text_of(value);

    if (text.count > 0)
        (void)json_object_set_new(labels, label, dfs_json_text(&text));
}

/* Prometheus merges the lists of several metadata servers only where the labels are equal, so none may depend on who
 * leads. A label "name" would displace that of dfs_meta_check, and "cluster" a common external label. */
static void add_target(void *ctx, const struct dfs_target *target)
{
    const struct listing *listing = ctx;
    json_t *labels = json_object();
    char http[DFS_ADDRESS_TEXT_BYTES];
    char ip[DFS_ADDRESS_TEXT_BYTES];

    dfs_address_print(&target->http, http);
    dfs_address_print(&target->addr, ip);
    *strrchr(ip, ':') = '\0';
    add_label(labels, "dfs_cluster", listing->cluster);
    add_label(labels, "role", target->role == DFS_ROLE_CLIENT ? "s3" : dfs_role_name(target->role));
    add_label(labels, "server", target->name);
    add_label(labels, "host", target->host[0] != '\0' ? target->host : ip);
    add_label(labels, "zone", target->zone);
    (void)json_array_append_new(listing->list, json_pack("{s:[s], s:o}", "targets", http, "labels", labels));
}

json_t *dfs_targets_json(const struct dfs_meta *meta, const char *reached_at)
{
    struct listing listing = {.list = json_array()};
    struct dfs_addr addr;

    dfs_id_print(&dfs_meta_config_of(meta)->cluster, listing.cluster);
    listing.cluster[CLUSTER_DIGITS] = '\0';
    if (dfs_address_resolve(reached_at, &addr, NULL) == DFS_OK && dfs_meta_targets(meta, &addr, add_target, &listing))
        return listing.list;
    json_decref(listing.list);
    return NULL;
}
