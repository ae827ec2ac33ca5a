#include "core/client/experience.h"

#include "core/client/client_internal.h"

struct dfs_client_experience dfs_client_experience(const struct dfs_client *client)
{
    /* The new client's clock does not lag by the stalls of this one. */
    return (struct dfs_client_experience){.has_succeeded = client->commands.has_succeeded,
                                          .full_at =
                                              client->full_at != 0 ? client->full_at + client->stall.total_ns : 0};
}

void dfs_client_inherit(struct dfs_client *client, const struct dfs_client_experience *experience)
{
    client->commands.has_succeeded = experience->has_succeeded;
    client->full_at = experience->full_at;
}
