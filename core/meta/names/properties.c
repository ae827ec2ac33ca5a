/*
 * PROPERTIES and SET_PROPERTIES: what people and programs have noted of a file.
 */
#include "core/meta/names/names.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/apply.h"
#include "core/meta/persist/seal.h"
#include "core/meta/persist/sharing.h"
#include "core/meta/tree/change.h"
#include "core/meta/access/hello.h"
#include "core/meta/tree/note.h"
#include "core/meta/tree/read.h"
#include "core/meta/server/handlers.h"
#include "core/meta/server/reply.h"

/* A composed version can have blocks under several secrets, and unsealed ones. The lists have room for all numbers. */
static void add_sealing(const struct dfs_meta *meta, const struct meta_version *version,
                        struct dfs_m_properties_done *done)
{
    const bool is_composed = (version->file.flags & (META_FILE_COMPOSED | META_FILE_SLICED)) != 0;
    const uint32_t blocks = meta_version_blocks(meta, version);
    uint32_t blocks_under[DFS_DATA_SECRET_MAX + 1] = {0};

    for (uint32_t i = 0; is_composed && i < blocks; i++)
        blocks_under[meta_seal_number(meta_blockmap_block(meta->map, meta_version_block(meta, version, i)))]++;
    if (!is_composed)
        blocks_under[version->secret] = blocks;
    done->has_sealing = 1;
    done->unsealed_blocks = blocks_under[0];
    for (uint32_t number = 1; number <= DFS_DATA_SECRET_MAX; number++) {
        if (blocks_under[number] == 0 && (blocks > 0 || number != version->secret))
            continue;
        done->secrets[done->secrets_count++].value = number;
        if (meta_seal_is_lost(meta, number))
            done->lost_secrets[done->lost_secrets_count++].value = number;
    }
}

void meta_on_properties(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request,
                        const struct dfs_m_properties *body)
{
    const struct meta_version *version = meta_version_asked(meta, peer, request, body->path, body->version);
    struct dfs_w_property all[DFS_PROPERTIES_MAX];
    struct dfs_w_number secrets[DFS_DATA_SECRET_MAX];
    struct dfs_w_number lost_secrets[DFS_DATA_SECRET_MAX];
    struct dfs_m_properties_done done = {.properties = all, .secrets = secrets, .lost_secrets = lost_secrets};

    if (version == NULL)
        return;
    done.properties_count = meta_version_properties(meta, version, all);
    add_sealing(meta, version, &done);
    meta_reply(meta, peer, request, DFS_MSG_PROPERTIES_DONE, &done);
}

void meta_on_set_properties(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request,
                            const struct dfs_m_set_properties *body)
{
    struct meta_found found;
    enum dfs_status status;

    if (meta_made_before(meta, peer, request, &body->operation, body->path, DFS_KIND_FILE))
        return;
    found = meta_find_for(meta, 0, 0, body->path, DFS_KIND_FILE);
    meta_append_group(meta);
    status = found.version == NULL ? DFS_NOT_FOUND
                                   : meta_note(meta, found.version, body->properties, body->properties_count);
    if (status != DFS_OK) {
        meta_made_refused(meta, peer, request, &body->operation, status,
                          status == DFS_TOO_LARGE ? "a file can have at most 32 properties, totalling 4096 bytes"
                                                  : NULL);
        return;
    }
    meta_change_outcome(meta, &body->operation, meta->ns->sequence);
    meta_made_send(meta, peer, request, DFS_OK, &found, NULL);
}
