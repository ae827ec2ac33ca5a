#include "core/meta/names/names.h"

#include "core/meta/persist/append.h"
#include "core/meta/persist/folders.h"
#include "core/meta/persist/space.h"
#include "core/meta/tree/change.h"
#include "core/meta/access/hello.h"
#include "core/meta/server/reply.h"
#include "core/meta/state/outcomes.h"

#include <stdio.h>

/* Longer names lose their end when they are set aside. */
#define ASIDE_NAME_BYTES 200

static struct dfs_m_made made_of(const struct dfs_meta *meta, const struct meta_peer *peer, enum dfs_status status,
                                 const struct meta_found *found, const char *words)
{
    struct dfs_m_made made = {.status = (uint8_t)status,
                              .words = dfs_text_of(words != NULL ? words : dfs_status_words(status))};

    if (found != NULL && meta_found_is_any(found)) {
        meta_item_of(meta, peer, found, &made.item);
        made.state = meta_state_of_found(meta, found);
    }
    /* The target is the content of a link, and a change needs only write access. */
    if (found != NULL && made.item.target.count > 0 && !meta_claims_cover(meta, peer, 'r', found->version))
        made.item.target = dfs_text_of("");
    return made;
}

void meta_made_send(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, enum dfs_status status,
                    const struct meta_found *found, const char *words)
{
    const struct dfs_m_made made = made_of(meta, peer, status, found, words);

    meta_reply(meta, peer, request, DFS_MSG_MADE, &made);
}

void meta_made_send_unlinked(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request,
                             const struct meta_found *found, uint64_t unlinked)
{
    const struct meta_version *left = meta_namespace_entry(meta->ns, unlinked);
    struct dfs_m_made made = made_of(meta, peer, DFS_OK, found, NULL);

    made.unlinked = unlinked;
    made.touched_ns = meta->wall;
    if (left != NULL && left->trash == 0)
        made.names_left = (uint16_t)(meta_version_aliases(meta->ns, left) + 1);
    meta_reply(meta, peer, request, DFS_MSG_MADE, &made);
}

bool meta_made_before(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, const struct dfs_id *operation,
                      struct dfs_text path, enum dfs_kind kind)
{
    const struct meta_outcome *outcome = meta_outcomes_find(meta->outcomes, operation);

    if (outcome != NULL) {
        const struct meta_found found = meta_find_for(meta, 0, 0, path, kind);

        meta_made_send(meta, peer, request, (enum dfs_status)outcome->status, outcome->status == DFS_OK ? &found : NULL,
                       NULL);
        return true;
    }
    return meta_change_must_wait(meta, peer, request);
}

void meta_made_refused(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, const struct dfs_id *operation,
                       enum dfs_status status, const char *words)
{
    meta_outcome_refused(meta, operation, status, 0);
    meta_made_send(meta, peer, request, status, NULL, words);
}

bool meta_may_pass(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, struct dfs_text path)
{
    if (dfs_scope_leads_through(peer->claims.scope, path.at, path.count))
        return meta_claims_hold(meta, peer, request);
    return meta_claims_allow(meta, peer, request, 'r', path.at, path.count);
}

struct meta_r_file_2 meta_blockless_record(struct dfs_meta *meta, const struct dfs_id *file, struct dfs_text path,
                                           const struct dfs_w_attributes *attributes)
{
    const struct meta_spot spot = meta_spot_make(meta, path);
    const uint64_t number = meta->ns->sequence + 1;

    return (struct meta_r_file_2){.file = *file,
                                  .folder = spot.folder,
                                  .name = spot.name,
                                  .current = 1,
                                  .version = number,
                                  .serial = number,
                                  .created_ms = meta->wall / DFS_MILLISECONDS,
                                  .even = 1,
                                  .copies_wanted = (uint8_t)meta->config.replication,
                                  .ack = (uint8_t)meta->config.ack,
                                  .durability = (uint8_t)meta->config.durability,
                                  .entry = meta_entry_of(number),
                                  .mode = attributes->mode,
                                  .uid = attributes->uid,
                                  .gid = attributes->gid,
                                  .modified_ns = meta->wall,
                                  .touched_ns = meta->wall};
}

/* Appends: the folder is there only for what lies in it. `name`: a new one, or NULL. */
static void unmake(struct dfs_meta *meta, const struct meta_folder *folder, const struct dfs_text *name)
{
    struct meta_r_folder record;

    meta_folder_record(meta->ns, folder, &record);
    record.made = 0;
    record.has_quota = 0;
    /* Its trash may keep it, and a new directory of that name then takes it over, but not its inode number. */
    if (folder->first == 0 && folder->names > 0)
        record.entry = ++record.newest;
    record.touched_ns = meta->wall;
    if (name != NULL)
        record.name = *name;
    meta_append(meta, META_RECORD_FOLDER, &record);
}

void meta_folder_unmake(struct dfs_meta *meta, const struct meta_folder *folder)
{
    unmake(meta, folder, NULL);
}

void meta_folder_set_aside(struct dfs_meta *meta, const struct meta_folder *folder)
{
    const struct meta_path *path = meta_path_at(&meta->ns->paths, folder->path);
    uint64_t number = folder->number & (META_FOLDERS_FIRST - 1);
    char text[ASIDE_NAME_BYTES + META_ASIDE_BYTES + 1];
    struct dfs_text name = {.at = text};
    int cut = path->text_bytes < ASIDE_NAME_BYTES ? path->text_bytes : ASIDE_NAME_BYTES;

    while (cut < path->text_bytes && ((uint8_t)path->text[cut] & 0xc0) == 0x80)
        cut--; /* not within a character */
    do {
        name.count =
            (uint32_t)snprintf(text, sizeof text, "%.*s (removed %llu)", cut, path->text, (unsigned long long)number++);
    } while (meta_paths_find(&meta->ns->paths, path->folder, true, text, name.count) != 0);
    unmake(meta, folder, &name);
}

void meta_attributes_append(struct dfs_meta *meta, const struct meta_found *found,
                            const struct meta_attributes *attributes)
{
    const struct dfs_text xattrs = {attributes->xattrs, attributes->xattrs_bytes};
    struct meta_r_folder record;

    if (found->folder == NULL) {
        meta_append(meta, META_RECORD_ATTRIBUTES,
                    &(struct meta_r_attributes){.file = found->version->file.id,
                                                .mode = attributes->mode,
                                                .uid = attributes->uid,
                                                .gid = attributes->gid,
                                                .modified_ns = attributes->modified_ns,
                                                .changed_s = (uint32_t)(meta->wall / DFS_SECONDS),
                                                .xattrs = xattrs});
        return;
    }
    meta_folder_record(meta->ns, found->folder, &record);
    record.made = 1; /* a folder of which a client has set something stays */
    record.mode = attributes->mode;
    record.uid = attributes->uid;
    record.gid = attributes->gid;
    record.modified_ns = attributes->modified_ns;
    record.changed_ns = meta->wall;
    record.xattrs = xattrs;
    meta_append(meta, META_RECORD_FOLDER, &record);
}
