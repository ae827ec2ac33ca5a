/*
 * A file that fits one part and has no base is a single PUT. Otherwise the changed ranges are staged as sparse parts,
 * and one clone joins them with the ranges of the base.
 */
#include "apps/cli/snapshot/upload.h"

#include "core/base/crc32c.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"

#include <stdio.h>

/* Together they keep the clone below DFS_CLONE_PATCHES_MAX sources. */
#define CHANGES_MAX 2048
#define PARTS_MAX 4096
/* Sharing fewer bytes is not worth the further requests and slices. */
#define KEPT_BYTES_MIN 65536

struct upload {
    struct cluster_target *to;
    const struct change *change;
    struct tree_item base; /* in the target's cluster */
    struct spans changed;
    struct spans wanted; /* those bytes of them that are no holes */
    struct dfs_w_source *sources;
    uint32_t sources_count;
};

/* Stores the file's bytes from..to, which are holes outside `part`. */
static enum dfs_status put_range(const struct upload *upload, struct dfs_client_put put, const struct spans *part,
                                 struct dfs_w_span range, remote_take *take, void *ctx)
{
    struct target *target = &upload->to->target;
    const size_t bytes = spans_bytes(part);
    struct dfs_w_patch *patches = dfs_alloc_zero_array(part->count, sizeof *patches);
    uint8_t *buffer = content_buffer(bytes);
    enum dfs_status status =
        content_read(target->source->remote, &target->meter, upload->change->path, &upload->change->new, part, buffer);

    for (size_t i = 0; i < part->count; i++)
        patches[i] = (struct dfs_w_patch){part->at[i].from - range.from, part->at[i].to - range.from, DFS_PATCH_UPLOAD};
    put.size_bytes = bytes;
    if (bytes < range.to - range.from) {
        put.is_patch = true;
        put.patches = patches;
        put.patches_count = (uint32_t)part->count;
        put.edit.least_bytes = range.to - range.from;
    }
    if (status == DFS_OK)
        status = remote_write(upload->to->remote, put, buffer, take, ctx);
    content_buffer_free(buffer, bytes);
    dfs_free(patches);
    return status;
}

static void take_id(void *ctx, const struct dfs_client_result *result)
{
    *(struct dfs_id *)ctx = ((const struct dfs_m_put_done *)result->message)->file;
}

/* The name determines the content, so a part that exists is finished. */
static enum dfs_status stage(const struct upload *upload, const struct spans *part, struct dfs_w_span range,
                             struct dfs_id *ret_file)
{
    const struct tree staging = {.remote = upload->to->remote, .path = upload->to->staging};
    char id[DFS_ID_TEXT_BYTES];
    char name[3 * DFS_ID_TEXT_BYTES];
    char path[TREE_PATH_BYTES];
    struct tree_item found;

    dfs_id_print(&upload->change->new.file, id);
    (void)snprintf(name, sizeof name, "%s-%llx-%llx-%08x", id, (unsigned long long)range.from,
                   (unsigned long long)range.to,
                   part->count > 0 ? dfs_crc32c(0, part->at, part->count * sizeof *part->at) : 0);
    const enum dfs_status status = tree_look(&staging, name, &found);
    const struct dfs_client_put put = {
        .path = tree_path(staging.path, name, path), .durability = upload->to->durability, .in_folder = true};

    dfs_free(found.target);
    *ret_file = found.file;
    return status == DFS_NOT_FOUND ? put_range(upload, put, part, range, take_id, ret_file) : status;
}

static void add_source(struct upload *upload, const struct dfs_id *file, uint64_t offset, uint64_t length)
{
    if (length == 0)
        return;
    upload->sources = dfs_grow_array(upload->sources, upload->sources_count, sizeof *upload->sources);
    upload->sources[upload->sources_count++] = (struct dfs_w_source){*file, offset, length};
}

/* Adds the sources for one range of the file, whose changed bytes are in `staged`. */
static void add_sources(struct upload *upload, struct dfs_w_span range, const struct dfs_id *staged)
{
    const struct spans changed = spans_common(&upload->changed, &(struct spans){&range, 1});
    uint64_t at = range.from;

    for (size_t i = 0; i < changed.count; i++) {
        add_source(upload, &upload->base.file, at, changed.at[i].from - at);
        add_source(upload, staged, changed.at[i].from - range.from, changed.at[i].to - changed.at[i].from);
        at = changed.at[i].to;
    }
    add_source(upload, &upload->base.file, at, range.to - at);
    dfs_free(changed.at);
}

static enum dfs_status stage_all(struct upload *upload)
{
    const uint64_t size_bytes = upload->change->new.size_bytes;
    const uint64_t part_bytes =
        CONTENT_PART_BYTES * (1 + spans_bytes(&upload->wanted) / CONTENT_PART_BYTES / PARTS_MAX);
    const uint64_t last = upload->wanted.count > 0 ? upload->wanted.at[upload->wanted.count - 1].to : 0;
    enum dfs_status status = DFS_OK;

    for (uint64_t at = 0; status == DFS_OK && at < size_bytes;) {
        const struct spans part = spans_part(&upload->wanted, at, part_bytes, DFS_PATCHES_MAX);
        const uint64_t end = part.count > 0 ? part.at[part.count - 1].to : last;
        const struct dfs_w_span range = {at, end < last ? end : size_bytes};
        struct dfs_id staged = {{0}};

        if (upload->changed.count > 0)
            status = stage(upload, &part, range, &staged);
        add_sources(upload, range, &staged);
        dfs_free(part.at);
        at = range.to;
    }
    return status;
}

/* Finds the ranges to transfer. Without a usable base, these are all. */
static enum dfs_status plan(struct upload *upload, const struct change *base)
{
    const struct remote *source = upload->to->target.source->remote;
    const struct tree_item *new = &upload->change->new;
    struct spans data = {.at = NULL};
    enum dfs_status status = content_changed(source, new, base != NULL ? &base->old : NULL, &upload->changed);

    spans_coarsen(&upload->changed, CHANGES_MAX);
    const uint64_t kept_bytes = new->size_bytes - spans_bytes(&upload->changed);
    bool has_base = base != NULL && kept_bytes > 0 && (kept_bytes >= KEPT_BYTES_MIN || upload->changed.count == 0);

    if (status == DFS_OK && has_base) {
        status = tree_look(&upload->to->base, base->path, &upload->base);
        status = status == DFS_NOT_FOUND ? DFS_OK : status;
        has_base = upload->base.kind == DFS_KIND_FILE && upload->base.size_bytes == base->old.size_bytes;
    }
    if (!has_base) {
        dfs_free(upload->changed.at);
        upload->changed = spans_inverse(&data, new->size_bytes);
    }
    if (status == DFS_OK && upload->changed.count > 0)
        status = content_data(source, new, &data);
    upload->wanted = spans_common(&data, &upload->changed);
    dfs_free(data.at);
    return status;
}

static enum dfs_status upload_from(struct upload upload, const struct change *base, struct dfs_client_put put,
                                   remote_take *take, void *ctx)
{
    const struct dfs_w_span whole = {0, upload.change->new.size_bytes};
    enum dfs_status status = plan(&upload, base);
    const bool is_single = spans_bytes(&upload.changed) == whole.to && upload.wanted.count <= DFS_PATCHES_MAX &&
                           spans_bytes(&upload.wanted) <= CONTENT_PART_BYTES;

    if (status == DFS_OK)
        status = is_single ? put_range(&upload, put, &upload.wanted, whole, take, ctx) : stage_all(&upload);
    const struct dfs_client_clone clone = {
        .put = put, .sources = upload.sources, .sources_count = upload.sources_count, .shares_all = true};

    if (status == DFS_OK && !is_single)
        status = remote_call(upload.to->remote, DFS_CLIENT_CLONE, &clone, take, ctx);
    dfs_free(upload.base.target);
    dfs_free(upload.changed.at);
    dfs_free(upload.wanted.at);
    dfs_free(upload.sources);
    return status;
}

enum dfs_status upload_file(struct cluster_target *to, const struct build *build, struct dfs_client_put put,
                            remote_take *take, void *ctx)
{
    const struct upload upload = {.to = to, .change = build->change};
    const enum dfs_status status = upload_from(upload, build->base, put, take, ctx);

    /* Each edit adds slices, until there are too many for a clone. */
    return status == DFS_TOO_LARGE && build->base != NULL ? upload_from(upload, NULL, put, take, ctx) : status;
}
