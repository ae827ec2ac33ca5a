#include "core/meta/tree/object.h"

#include "core/meta/persist/folders.h"
#include "core/meta/persist/versions.h"
#include "core/meta/state/arrival.h"
#include "core/meta/tree/read.h"
#include "core/wire/acl.h"

#define MODE_STICKY 01000u
#define MODE_OTHERS_WRITE 0002u

struct meta_found meta_object_find(const struct dfs_meta *meta, struct dfs_text path, enum dfs_kind kind)
{
    const struct meta_found found = meta_find_for(meta, 0, 0, path, kind);

    return found.version == NULL || meta_version_is_regular(found.version) ? found
                                                                           : (struct meta_found){.folder = NULL};
}

uint64_t meta_object_date_ns(const struct dfs_meta *meta, const struct meta_found *found)
{
    const struct meta_namespace *ns = meta->ns;
    const struct meta_folder *folder = found->folder;

    if (folder != NULL)
        return folder->path != 0 ? meta_arrival_ns(ns, meta_path_at(&ns->paths, folder->path))
                                 : folder->keyed_s * DFS_SECONDS;
    if (found->version->trash != 0 && found->name != NULL && found->name->current != 0 &&
        found->name == meta_version_path(ns, found->version)) /* it stands in for an unfinished file */
        return meta_replaced_arrival_ns(ns, found->version);
    /* A file that was found by its inode number may have lost its name. */
    if (found->name == NULL || meta_path_current(ns, found->name) != found->version)
        return meta_version_stored_ms(found->version) * DFS_MILLISECONDS;
    return meta_arrival_ns(ns, found->name);
}

static struct dfs_text xattrs_of(const struct meta_attributes *attributes)
{
    return (struct dfs_text){attributes->xattrs, attributes->xattrs_bytes};
}

/* With an access ACL, the group bits of a mode are the mask, which may grant more than the owning group has. */
static uint32_t mode_to_copy(const struct meta_attributes *directory)
{
    struct dfs_xattr acl;

    return dfs_xattrs_find(xattrs_of(directory), DFS_XATTR_ACCESS_ACL, &acl) && dfs_acl_is_valid(&acl)
               ? dfs_acl_mode_of_group(&acl, directory->mode)
               : directory->mode;
}

/* The directory's mode serves as the umask, so a default ACL overrides it. */
static struct meta_attributes inherit(const struct meta_attributes *directory, enum dfs_kind kind,
                                      struct dfs_xattrs_text *room)
{
    const bool is_file = kind != DFS_KIND_FOLDER;
    struct meta_attributes attributes = *directory;

    attributes.mode = mode_to_copy(directory) & (is_file ? 0666 : 07777);
    (void)dfs_acl_inherit(xattrs_of(directory), kind, is_file ? 0666 : 0777, &attributes.mode, room);
    if (is_file && (directory->mode & MODE_STICKY) != 0)
        attributes.mode &= ~MODE_OTHERS_WRITE;
    return attributes;
}

struct meta_attributes meta_object_attributes(const struct dfs_meta *meta, struct dfs_text path, enum dfs_kind kind,
                                              const struct meta_version *replaced, struct dfs_xattrs_text *room)
{
    struct meta_attributes attributes;

    if (replaced != NULL) {
        attributes = meta_version_attributes(meta->ns, replaced);
        attributes.mode &= 0777;
        dfs_xattrs_select(xattrs_of(&attributes), DFS_XATTRS_ACL, attributes.mode, room);
    } else {
        attributes = inherit(&meta_path_shown_above(meta->ns, path)->attributes, kind, room);
    }
    attributes.modified_ns = meta->wall;
    attributes.xattrs = room->at;
    attributes.xattrs_bytes = room->count;
    return attributes;
}

enum dfs_status meta_required_check(const struct dfs_meta *meta, struct dfs_text required, const char **ret_words)
{
    if (required.count == 0)
        return DFS_OK;
    const struct dfs_text path = meta_folder_of(required);
    const bool is_directory = path.count < required.count;
    const struct meta_found found = meta_object_find(meta, path, is_directory ? DFS_KIND_FOLDER : DFS_KIND_FILE);

    if (meta_found_is_any(&found))
        return DFS_OK;
    *ret_words = is_directory ? "the required directory does not exist" : "the required file does not exist";
    return DFS_NOT_FOUND;
}

enum dfs_status meta_object_check_place(const struct dfs_meta *meta, struct dfs_text path, enum dfs_kind kind,
                                        const char **ret_words)
{
    for (uint32_t count = path.count; count > 0; count--) {
        const struct dfs_text above = {path.at, count};

        if (count < path.count ? path.at[count] != '/' : kind != DFS_KIND_FOLDER)
            continue;
        const struct meta_found found = meta_find(meta, above, DFS_KIND_ANY);

        if (!meta_found_is_any(&found))
            continue;
        if (found.version == NULL || meta_version_kind(found.version) != DFS_KIND_LINK)
            return DFS_OK;
        *ret_words = "a component of the key is a symbolic link, which S3 does not follow; use the link's target";
        return DFS_NOT_A_FOLDER;
    }
    return DFS_OK;
}

enum dfs_status meta_consumed_check(const struct dfs_meta *meta, struct dfs_text consumed, const char **ret_words)
{
    if (consumed.count == 0)
        return DFS_OK;
    const struct meta_version *file = meta_object_find(meta, consumed, DFS_KIND_FILE).version;

    if (file == NULL) {
        *ret_words = "the file that the upload consumes does not exist";
        return DFS_NOT_FOUND;
    }
    /* Removing one of several names takes more than one journal group. */
    if (meta_version_aliases(meta->ns, file) > 0) {
        *ret_words = "the file that the upload consumes has hard links; remove them first";
        return DFS_BAD_REQUEST;
    }
    return DFS_OK;
}
