#include "apps/csi/volumes.h"

#include "apps/common/log.h"

#include <stdckdint.h>
#include <stdio.h>
#include <uuid/uuid.h>

#define DATA_MODE 0777 /* pods run as any user */

static struct csi_path part_of(const struct csi_call *call, const struct csi_id *id, const char *part)
{
    return csi_path(call, "volumes/%s/%s", id->text, part);
}

struct csi_path csi_volume_data(const struct csi_call *call, const struct csi_id *id)
{
    return part_of(call, id, "data");
}

bool csi_volume_find(struct csi_call *call, struct csi_volume *volume)
{
    struct dfs_usage usage;
    struct dfs_fault fault;

    volume->exists = false;
    if (!csi_record_read(call, "volume", &volume->id, &volume->record))
        return false;
    if (!volume->record.exists)
        return true;
    const enum dfs_status status =
        dfs_get_usage(call->config->dfs, DFS_OF_PATH, csi_volume_data(call, &volume->id).text, &usage, &fault);

    volume->exists = status == DFS_OK;
    if (volume->exists) {
        volume->size_bytes = usage.max_bytes != DFS_UNLIMITED ? usage.max_bytes : usage.bytes;
        volume->files = usage.files;
    }
    return csi_check(call, status, DFS_NOT_FOUND, &fault);
}

bool csi_volume_require(struct csi_call *call, struct csi_volume *volume)
{
    return csi_volume_find(call, volume) &&
           (volume->exists || csi_fail(call, GRPC_NOT_FOUND, "the volume %s does not exist", volume->id.text));
}

bool csi_volume_limit(struct csi_call *call, const struct csi_volume *volume, const char *path)
{
    struct dfs *dfs = call->config->dfs;
    struct dfs_fault fault;
    uint64_t product;
    const bool is_huge = ckd_mul(&product, volume->size_bytes, volume->record.number);
    const enum dfs_status status = dfs_set_trash_quota(dfs, path, is_huge ? DFS_UNLIMITED : product / 100, &fault);

    return csi_step(call, status, DFS_OK, &fault) &&
           csi_step(call, dfs_set_quota(dfs, DFS_OF_PATH, path, volume->size_bytes, DFS_UNCHANGED, &fault), DFS_OK,
                    &fault);
}

bool csi_volume_resize(struct csi_call *call, const struct csi_volume *volume)
{
    return csi_volume_limit(call, volume, csi_volume_data(call, &volume->id).text);
}

/* Removal ---------------------------------------------------------------------------------------------------------- */

/* The rename comes first, so that nobody takes a partly removed tree for a whole one. The new name must not be
 * longer, or paths could exceed their limit. */
static bool discard(struct csi_call *call, const struct csi_id *id, const char *part, const char *removed_part)
{
    const struct csi_path removed = part_of(call, id, removed_part);
    struct dfs_fault fault;

    return csi_remove_tree(call, removed.text) &&
           csi_step(call, dfs_rename(call->config->dfs, part_of(call, id, part).text, removed.text, true, &fault),
                    DFS_NOT_FOUND, &fault) &&
           csi_remove_tree(call, removed.text);
}

static bool discard_attempts(struct csi_call *call, const struct csi_id *id)
{
    return discard(call, id, "new", "old");
}

static bool forget(struct csi_call *call, const struct csi_id *id)
{
    return csi_remove_if_empty(call, csi_path(call, "volumes/%s", id->text).text) &&
           csi_record_remove(call, "volume", id);
}

bool csi_volume_abandon(struct csi_call *call, struct csi_volume *volume)
{
    if (!discard_attempts(call, &volume->id) || !csi_volume_find(call, volume))
        return false;
    return volume->exists ? csi_fail(call, GRPC_ABORTED, "the volume was created meanwhile")
                          : forget(call, &volume->id);
}

/* Without its limit, the trash keeps the whole volume for trash_keep. */
static bool lift_trash_limit(struct csi_call *call, const struct csi_id *id)
{
    struct dfs_fault fault;

    return csi_step(call, dfs_set_trash_quota(call->config->dfs, csi_volume_data(call, id).text, DFS_UNLIMITED, &fault),
                    DFS_OK, &fault);
}

/* A recovery finds this record in the trash. A quota that refuses it must not prevent the deletion. */
static bool note_deletion(struct csi_call *call, const struct csi_volume *volume)
{
    struct csi_record record = {.number = volume->size_bytes};

    (void)snprintf(record.source, sizeof record.source, "%llu", (unsigned long long)volume->files);
    return csi_record_remove(call, "deleted", &volume->id) &&
           (csi_record_add(call, "deleted", &volume->id, &record) || call->grpc->code == GRPC_RESOURCE_EXHAUSTED);
}

bool csi_volume_delete(struct csi_call *call, struct csi_volume *volume)
{
    const struct csi_id *id = &volume->id;

    if (!csi_volume_find(call, volume) ||
        (volume->exists && !(lift_trash_limit(call, id) && note_deletion(call, volume))))
        return false;
    return !volume->record.exists || (discard_attempts(call, id) && discard(call, id, "data", "gone") &&
                                      csi_record_remove(call, "deleted", id) && forget(call, id));
}

/* Creation --------------------------------------------------------------------------------------------------------- */

static bool fill(struct csi_call *call, const struct csi_volume *volume, const char *from, const char *to)
{
    const struct dfs_attributes attributes = {
        .size = sizeof attributes, .sets = DFS_SETS_MODE | DFS_SETS_UID | DFS_SETS_GID, .mode = DATA_MODE};
    struct dfs *dfs = call->config->dfs;
    struct dfs_usage usage;
    struct dfs_fault fault;

    if (from[0] == '\0')
        return csi_step(call, dfs_make_folder(dfs, to, false, &attributes, NULL, &fault), DFS_OK, &fault);
    if (!csi_copy_tree(call, from, to) ||
        !csi_check(call, dfs_get_usage(dfs, DFS_OF_PATH, to, &usage, &fault), DFS_OK, &fault))
        return false;
    return usage.bytes <= volume->size_bytes ||
           csi_fail(call, GRPC_OUT_OF_RANGE, "the source holds %llu bytes; request at least that",
                    (unsigned long long)usage.bytes);
}

/* A record would make DeleteVolume remove a directory that somebody else has put there. */
static bool add_record(struct csi_call *call, struct csi_volume *volume)
{
    const struct csi_path data = csi_volume_data(call, &volume->id);
    uint64_t inode;

    if (!csi_find_directory(call, data.text, &inode))
        return false;
    return inode == 0
               ? csi_record_add(call, "volume", &volume->id, &volume->record)
               : csi_fail(call, GRPC_ALREADY_EXISTS, "/%s exists, but this driver has not created it", data.text);
}

bool csi_volume_create(struct csi_call *call, struct csi_volume *volume, const char *from)
{
    const struct csi_id *id = &volume->id;
    char attempt[UUID_STR_LEN];
    struct dfs_fault fault;
    uint64_t inodes[2];
    uuid_t random;

    uuid_generate_random(random);
    uuid_unparse_lower(random, attempt);
    const struct csi_path attempts = part_of(call, id, "new");
    const struct csi_path staged = csi_path(call, "volumes/%s/new/%s", id->text, attempt);

    if (!(volume->record.exists ? discard_attempts(call, id) : add_record(call, volume)) ||
        !csi_make_directory(call, attempts.text) || !csi_find_directory(call, attempts.text, &inodes[0]) ||
        !fill(call, volume, from, staged.text) || !csi_volume_limit(call, volume, staged.text) ||
        !csi_find_directory(call, attempts.text, &inodes[1]))
        return false;
    if (inodes[0] != inodes[1]) /* what was copied before that is missing */
        return csi_fail(call, GRPC_ABORTED, "another controller has taken over the creation");
    return csi_step(call, dfs_rename(call->config->dfs, staged.text, csi_volume_data(call, id).text, true, &fault),
                    DFS_OK, &fault) &&
           csi_remove_if_empty(call, attempts.text);
}
