#include "core/meta/access/audit.h"

#include <stdio.h>
#include <string.h>

void meta_audit(struct dfs_meta *meta, const struct meta_peer *peer, const char *what, const char *object,
                size_t object_bytes)
{
    char from[DFS_HOST_TEXT_BYTES];
    char text[DFS_PATH_BYTES_MAX + 1];

    (void)snprintf(text, sizeof text, "%.*s", (int)object_bytes, object);
    dfs_trace_audit(&meta->env, DFS_OK, what, peer->kind == META_PEER_CLIENT ? peer->claims.subject : "(control host)",
                    dfs_addr_text(&peer->from, from), text);
}

void meta_audit_node(struct dfs_meta *meta, const struct meta_peer *peer, const char *what, const struct dfs_id *node)
{
    char text[DFS_ID_TEXT_BYTES];

    dfs_id_print(node, text);
    meta_audit(meta, peer, what, text, strlen(text));
}
