#include "core/meta/access/releases.h"

#include "core/base/assert.h"
#include "core/meta/nodes/table.h"
#include "core/meta/failover/servers.h"
#include "core/meta/access/hello.h"
#include "core/wire/release.h"

void meta_releases_ask_auth(struct meta_peer *auth)
{
    dfs_link_send(&auth->link, dfs_link_request(&auth->link), DFS_MSG_KEYS_GET,
                  &(struct dfs_m_keys_get){.reserved = DFS_WANTS_KEYS_2});
}

void meta_releases_add_control(const struct dfs_meta *meta, struct dfs_arena *arena, struct dfs_m_health_done *done)
{
    done->release = meta->config.release;
    done->metadata_releases = dfs_arena_take(arena, DFS_METADATA_MAX, sizeof *done->metadata_releases);
    done->auth_releases = dfs_arena_take(arena, DFS_METADATA_MAX, sizeof *done->auth_releases);
    DFS_ASSERT(done->metadata_releases != NULL && done->auth_releases != NULL);
    done->metadata_releases_count = done->metadata_count;
    for (uint32_t i = 0; i < done->metadata_count; i++)
        done->metadata_releases[i].value = meta->servers->at[i].told.release;
    done->auth_releases_count = done->auth_count;
    for (uint32_t i = 0; i < done->auth_count; i++)
        done->auth_releases[i].value = i == 0 ? meta->hello->release : meta->hello->probe.others[i - 1].release;
}

/* The last entry is kept for unknown releases, which include those that do not fit. */
static struct dfs_w_release_count *entry_of(struct dfs_m_health_done *done, uint32_t release)
{
    for (uint32_t i = 0; i < done->data_releases_count; i++)
        if (done->data_releases[i].release == release)
            return &done->data_releases[i];
    if (release != DFS_RELEASE_UNKNOWN && done->data_releases_count >= DFS_RELEASES_MAX - 1)
        return entry_of(done, DFS_RELEASE_UNKNOWN);
    done->data_releases[done->data_releases_count] = (struct dfs_w_release_count){.release = release};
    return &done->data_releases[done->data_releases_count++];
}

void meta_releases_add_data(const struct dfs_meta *meta, struct dfs_arena *arena, struct dfs_m_health_done *done)
{
    done->data_releases = dfs_arena_take(arena, DFS_RELEASES_MAX, sizeof *done->data_releases);
    DFS_ASSERT(done->data_releases != NULL);
    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        const struct meta_node *node = meta_node_at(meta, (uint16_t)i);

        if (!node->forgotten && meta_node_reported_state(node) != DFS_NODE_EVICTED)
            entry_of(done, node->release)->servers++;
    }
}
