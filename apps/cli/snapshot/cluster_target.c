#include "apps/cli/snapshot/cluster_target.h"

#include "apps/cli/snapshot/upload.h"
#include "apps/lib/lib.h"
#include "core/base/mem.h"
#include "core/wire/snapshot.h"

#include <stdio.h>

#define MODE_OWNER 0700u

static struct cluster_target *cluster_of(struct target *target)
{
    return dfs_container_of(target, struct cluster_target, target);
}

static uint8_t kind_of(const char *path)
{
    return tree_is_directory(path) ? DFS_KIND_FOLDER : DFS_KIND_FILE;
}

static bool is_index(const char *path)
{
    char plain[TREE_PATH_BYTES];
    const char *slash = strrchr(tree_path("", path, plain), '/');

    return strcmp(slash != NULL ? slash + 1 : plain, DFS_SNAPSHOTS_NAME) == 0;
}

/* What a request has made. */
struct made {
    bool has_xattrs;                    /* inherited, or kept from the file that it replaces */
    struct dfs_w_attributes attributes; /* a default ACL narrows the mode, and only a commit sets the time */
    uint64_t copied_bytes;
};

static void take_made(void *ctx, const struct dfs_client_result *result)
{
    *(struct made *)ctx = (struct made){.has_xattrs = result->item == NULL || lib_result_entry(result).has_xattrs,
                                        .copied_bytes = result->copied_bytes};
    if (result->item != NULL)
        ((struct made *)ctx)->attributes = result->item->attributes;
}

/* Names ------------------------------------------------------------------------------------------------------------ */

static enum dfs_status unlink_path(const struct cluster_target *to, const char *path)
{
    char full[TREE_PATH_BYTES];
    const struct dfs_m_unlink request = {
        .path = dfs_text_of(tree_path(to->path, path, full)), .kind = kind_of(path), .in_folder = 1};
    const enum dfs_status status = remote_call(to->remote, DFS_CLIENT_UNLINK, &request, NULL, NULL);

    return status == DFS_NOT_FOUND || status == DFS_IS_A_FOLDER || status == DFS_NOT_A_FOLDER ? DFS_OK : status;
}

static enum dfs_status remove_name(struct target *target, const struct change *change)
{
    return unlink_path(cluster_of(target), change->path);
}

/* Whether the source has a file and a directory of this name. Otherwise a copy must not put one beside the other,
 * because a mount would then hide the file. */
static bool has_both(const struct cluster_target *to, const char *path)
{
    char other[TREE_PATH_BYTES];
    struct tree_item item;

    if (path[0] == '\0')
        return false;
    (void)snprintf(other, sizeof other, "%.*s%s", (int)strlen(path) - tree_is_directory(path), path,
                   tree_is_directory(path) ? "" : "/");
    const bool exists = tree_look(to->target.source, other, &item) == DFS_OK;

    dfs_free(item.target);
    return exists;
}

static enum dfs_status refuse_beside(void)
{
    return fault_set(DFS_IS_A_FOLDER, "a directory has the name of this file; remove it");
}

/* A request that adds a name. `path` points into `request`. */
struct addition {
    enum dfs_client_command code;
    const void *request;
    struct dfs_text *path;
};

/* Only a rename puts a name beside one of the other kind, or in front of the index of snapshots. */
static enum dfs_status add_beside(const struct cluster_target *to, const char *path, struct addition addition,
                                  struct made *ret_made)
{
    static atomic_uint count;
    char temporary[TREE_PATH_BYTES];
    struct dfs_m_rename rename = {.kind = kind_of(path), .to_path = *addition.path, .if_absent = 1};
    const struct dfs_text prefix = to->staging != NULL ? dfs_text_of(to->staging) : rename.to_path;

    (void)snprintf(temporary, sizeof temporary, "%.*s%s.new-%llx-%x", (int)prefix.count, prefix.at,
                   to->staging != NULL ? "/" : "", (unsigned long long)dfs_real_wall(), count++);
    rename.path = *addition.path = dfs_text_of(temporary);
    const enum dfs_status status = remote_call(to->remote, addition.code, addition.request, take_made, ret_made);

    *addition.path = rename.to_path;
    return status == DFS_OK ? remote_call(to->remote, DFS_CLIENT_RENAME, &rename, NULL, NULL) : status;
}

static enum dfs_status replace(const struct cluster_target *to, const char *path, struct addition addition,
                               struct made *ret_made)
{
    enum dfs_status status = remote_call(to->remote, addition.code, addition.request, take_made, ret_made);

    if (status == DFS_READ_ONLY && is_index(path))
        return add_beside(to, path, addition, ret_made);
    if (status != DFS_EXISTS || to->if_absent)
        return status;
    status = unlink_path(to, path);
    if (status == DFS_OK)
        status = remote_call(to->remote, addition.code, addition.request, take_made, ret_made);
    if (status != DFS_EXISTS)
        return status;
    return has_both(to, path) ? add_beside(to, path, addition, ret_made) : refuse_beside();
}

static enum dfs_status link_name(struct target *target, const char *existing, const char *path)
{
    const struct cluster_target *to = cluster_of(target);
    char full[2][TREE_PATH_BYTES];
    struct dfs_m_link request = {.path = dfs_text_of(tree_path(to->path, existing, full[0])),
                                 .to_path = dfs_text_of(tree_path(to->path, path, full[1])),
                                 .in_folder = 1};
    struct made made;

    return replace(to, path, (struct addition){DFS_CLIENT_LINK, &request, &request.to_path}, &made);
}

/* Attributes ------------------------------------------------------------------------------------------------------- */

/* Sets or removes those of `these` that `others` lacks, or has with another value. */
static enum dfs_status change_xattrs(const struct cluster_target *to, struct dfs_m_set_xattr request,
                                     const struct dfs_xattrs_text *these, const struct dfs_xattrs_text *others)
{
    struct dfs_text rest = dfs_xattrs_view(these);
    enum dfs_status status = DFS_OK;
    struct dfs_xattr xattr;
    struct dfs_xattr other;

    for (const char *at = rest.at; status == DFS_OK && dfs_xattrs_next(&rest, &xattr); at = rest.at) {
        request.xattr = (struct dfs_text){at, (uint32_t)(rest.at - at)};
        if (!dfs_xattrs_find(dfs_xattrs_view(others), xattr.name, &other) || other.value_bytes != xattr.value_bytes ||
            memcmp(other.value, xattr.value, xattr.value_bytes) != 0)
            status = remote_call(to->remote, DFS_CLIENT_SET_XATTR, &request, NULL, NULL);
    }
    return status;
}

/* From the nearest directory that existed, or from the file that it overwrites in a directory that a copy merges. */
static bool may_inherit_acl(const struct change *change)
{
    const struct change *above = change->parent;

    while (above != NULL && above->old.kind != DFS_KIND_FOLDER && !above->was_there)
        above = above->parent;
    return above != NULL && (above->was_there || above->old.has_xattrs);
}

/* With an ACL, the group bits are its mask, so they must not be set before the ACL is the right one. */
static struct dfs_w_attributes first_attributes(const struct change *change)
{
    const struct tree_item *item = &change->new;
    struct dfs_w_attributes attributes = item->attributes;

    if (item->kind != DFS_KIND_LINK && (item->has_xattrs || may_inherit_acl(change)))
        attributes.mode &= MODE_OWNER;
    return attributes;
}

static enum dfs_status change_attributes(const struct cluster_target *to, const char *path, uint32_t sets,
                                         struct dfs_w_attributes attributes)
{
    char full[TREE_PATH_BYTES];
    const struct dfs_m_set_attributes request = {.path = dfs_text_of(tree_path(to->path, path, full)),
                                                 .kind = kind_of(path),
                                                 .sets = sets,
                                                 .attributes = attributes};

    return remote_call(to->remote, DFS_CLIENT_SET_ATTRIBUTES, &request, NULL, NULL);
}

/* Gives the entry its owner, and denies everyone else until its permissions are complete. */
static enum dfs_status restrict_to_owner(const struct cluster_target *to, const struct change *change)
{
    struct dfs_w_attributes attributes = change->new.attributes;

    attributes.mode &= MODE_OWNER;
    return change_attributes(to, change->path, DFS_SETS_MODE | DFS_SETS_UID | DFS_SETS_GID, attributes);
}

struct both_xattrs {
    struct dfs_xattrs_text present;
    struct dfs_xattrs_text wanted;
};

static enum dfs_status read_xattrs(const struct cluster_target *to, const struct change *change, bool has_xattrs,
                                   struct both_xattrs *ret_both)
{
    const struct tree live = {.remote = to->remote, .path = to->path};
    const enum dfs_status status = tree_xattrs(to->target.source, change->path, &change->new, &ret_both->wanted);

    return status != DFS_OK
               ? status
               : tree_xattrs(&live, change->path, &(struct tree_item){.has_xattrs = has_xattrs}, &ret_both->present);
}

static bool acls_differ(const struct both_xattrs *both)
{
    struct dfs_xattr present = {.value_bytes = 0};
    struct dfs_xattr wanted = {.value_bytes = 0};
    const bool has_present = dfs_xattrs_find(dfs_xattrs_view(&both->present), DFS_XATTR_ACCESS_ACL, &present);
    const bool has_wanted = dfs_xattrs_find(dfs_xattrs_view(&both->wanted), DFS_XATTR_ACCESS_ACL, &wanted);

    if (!has_present || !has_wanted)
        return has_present != has_wanted;
    return present.value_bytes != wanted.value_bytes || memcmp(present.value, wanted.value, wanted.value_bytes) != 0;
}

/* A file got its owner when it was stored. Setting that again would remove its capability. */
static enum dfs_status set_attributes(const struct cluster_target *to, const struct change *change, bool has_xattrs)
{
    char full[TREE_PATH_BYTES];
    struct dfs_m_set_xattr request = {.path = dfs_text_of(tree_path(to->path, change->path, full)),
                                      .kind = kind_of(change->path),
                                      .action = DFS_XATTR_REMOVE};
    const uint32_t sets = change->new.kind == DFS_KIND_FILE ? DFS_SETS_MODE | DFS_SETS_MODIFIED : DFS_SETS_ALL;
    struct both_xattrs both;
    enum dfs_status status = read_xattrs(to, change, has_xattrs, &both);

    if (status == DFS_OK && acls_differ(&both))
        status = restrict_to_owner(to, change);
    if (status == DFS_OK) /* removals first, so that no intermediate state exceeds the limits */
        status = change_xattrs(to, request, &both.present, &both.wanted);
    request.action = DFS_XATTR_SET;
    if (status == DFS_OK)
        status = change_xattrs(to, request, &both.wanted, &both.present);
    return status == DFS_OK ? change_attributes(to, change->path, sets, change->new.attributes) : status;
}

/* Directories ------------------------------------------------------------------------------------------------------ */

/* What is put into an existing directory must not be exposed by the permissions that it is about to lose. */
static enum dfs_status prepare_directory(const struct cluster_target *to, const struct change *change)
{
    const struct dfs_w_attributes *old = &change->old.attributes;
    const struct dfs_w_attributes *new = &change->new.attributes;
    struct both_xattrs both;
    enum dfs_status status = read_xattrs(to, change, change->old.has_xattrs, &both);

    if (status == DFS_OK &&
        ((old->mode & ~new->mode) != 0 || old->uid != new->uid || old->gid != new->gid || acls_differ(&both)))
        status = restrict_to_owner(to, change);
    return status == DFS_NOT_FOUND && change->old.is_implied ? DFS_OK : status; /* it went with its last file */
}

/* EXISTS: a file has the name. */
static enum dfs_status make_folder(const struct remote *remote, const struct dfs_m_make *request)
{
    const struct dfs_m_look look = {.path = request->path, .kind = DFS_KIND_FOLDER};
    const enum dfs_status status =
        request->path.count > 0 ? remote_call(remote, DFS_CLIENT_MAKE, request, NULL, NULL) : DFS_OK;

    if (status != DFS_EXISTS)
        return status;
    const enum dfs_status found = remote_call(remote, DFS_CLIENT_LOOK, &look, NULL, NULL);

    return found == DFS_NOT_FOUND ? fault_set(DFS_EXISTS, "a file has the name of this directory; remove it") : found;
}

enum dfs_status cluster_make_directory(const struct remote *remote, const char *path, uint32_t mode)
{
    return make_folder(remote, &(struct dfs_m_make){.path = dfs_text_of(path),
                                                    .kind = DFS_KIND_FOLDER,
                                                    .attributes = {mode, DFS_NOBODY, DFS_NOBODY, 0}});
}

static enum dfs_status make_directory(struct target *target, struct change *change)
{
    const struct cluster_target *to = cluster_of(target);
    char full[TREE_PATH_BYTES];
    struct dfs_m_make request = {.path = dfs_text_of(tree_path(to->path, change->path, full)),
                                 .kind = DFS_KIND_FOLDER,
                                 .attributes = first_attributes(change),
                                 .in_folder = change->parent != NULL};
    const struct dfs_m_look look = {.path = request.path, .kind = DFS_KIND_FOLDER};
    struct made made;

    if (change->old.kind == DFS_KIND_FOLDER)
        return prepare_directory(to, change);
    /* Only a directory that existed can have another one in it. */
    if (to->merges && change->parent != NULL && change->parent->was_there && !is_index(change->path))
        change->was_there = remote_call(to->remote, DFS_CLIENT_LOOK, &look, NULL, NULL) == DFS_OK;
    const enum dfs_status status = change->was_there ? DFS_OK : make_folder(to->remote, &request);

    if (status == DFS_EXISTS && !has_both(to, change->path))
        return fault_set(DFS_EXISTS, "a file or link has the name of this directory; remove it");
    if (status != DFS_EXISTS && !(status == DFS_READ_ONLY && is_index(change->path)))
        return status;
    return add_beside(to, change->path, (struct addition){DFS_CLIENT_MAKE, &request, &request.path}, &made);
}

/* An explicit directory is an S3 key, so a copy must not gain or lose that property. */
static enum dfs_status finish_directory(struct target *target, const struct change *change)
{
    const struct cluster_target *to = cluster_of(target);
    char full[TREE_PATH_BYTES];
    const struct dfs_text path = dfs_text_of(tree_path(to->path, change->path, full));
    const struct dfs_m_make make = {.path = path, .kind = DFS_KIND_FOLDER, .is_object = 1};
    const struct dfs_m_unlink imply = {.path = path, .kind = DFS_KIND_FOLDER, .is_object = 1};
    enum dfs_status status = DFS_OK;

    if (change->was_there)
        return DFS_OK;
    if (change->old.is_implied && !change->new.is_implied)
        status = remote_call(to->remote, DFS_CLIENT_MAKE, &make, NULL, NULL);
    if (status == DFS_OK || status == DFS_EXISTS)
        status = set_attributes(to, change, true);
    if (status != DFS_OK || !change->new.is_implied)
        return status;
    status = remote_call(to->remote, DFS_CLIENT_UNLINK, &imply, NULL, NULL);
    /* It is implied already, or stays explicit for its snapshots or its quota. */
    return status == DFS_NOT_FOUND || status == DFS_NOT_EMPTY || status == DFS_DENIED ? DFS_OK : status;
}

/* Files ------------------------------------------------------------------------------------------------------------ */

static enum dfs_status store(struct cluster_target *to, const struct build *build, const char *full, bool in_folder,
                             const struct lib_kept_properties *properties, struct made *ret_made)
{
    const struct tree_item *item = &build->change->new;
    const struct dfs_w_source source = {.file = item->file, .length = item->size_bytes};
    /* Like cp, a copy overwrites a file under the programs that have it open. A restore leaves them the old one. */
    const uint8_t separates = to->merges ? 1 : DFS_SEPARATES_ALL;
    const struct dfs_client_clone clone = {.put = {.path = full,
                                                   .durability = to->durability,
                                                   .precondition = to->if_absent ? DFS_IF_ABSENT : DFS_IF_ANY,
                                                   .in_folder = in_folder,
                                                   .sets = DFS_SETS_ALL,
                                                   .attributes = first_attributes(build->change),
                                                   .properties = properties->at,
                                                   .properties_count = properties->count,
                                                   .separates_links = separates},
                                           .sources = &source,
                                           .sources_count = 1,
                                           .shares_all = to->shares_all};

    if (to->staging != NULL)
        return upload_file(to, build, clone.put, take_made, ret_made);
    return remote_call(to->remote, DFS_CLIENT_CLONE, &clone, take_made, ret_made);
}

/* An upload cannot create this name, but it can replace a symbolic link there. */
static enum dfs_status reserve(const struct cluster_target *to, const struct change *change, const char *full)
{
    struct dfs_m_make request = {.path = dfs_text_of(full),
                                 .kind = DFS_KIND_LINK,
                                 .attributes = change->new.attributes,
                                 .target = dfs_text_of("."),
                                 .in_folder = 1};
    struct made made;

    return add_beside(to, change->path, (struct addition){DFS_CLIENT_MAKE, &request, &request.path}, &made);
}

static enum dfs_status build_regular(struct cluster_target *to, const struct build *build, const char *full,
                                     struct made *ret_made)
{
    struct lib_kept_properties properties;
    enum dfs_status status = tree_properties(to->target.source, build->change->path, &build->change->new, &properties);

    if (status == DFS_OK)
        status = store(to, build, full, true, &properties, ret_made);
    if (status == DFS_READ_ONLY && is_index(build->change->path) && reserve(to, build->change, full) == DFS_OK)
        status = store(to, build, full, true, &properties, ret_made);
    if (status == DFS_IS_A_FOLDER)
        status =
            has_both(to, build->change->path) ? store(to, build, full, false, &properties, ret_made) : refuse_beside();
    to->target.meter.bytes += ret_made->copied_bytes;
    return status;
}

static enum dfs_status build_special(const struct cluster_target *to, const struct change *change, const char *full,
                                     struct made *ret_made)
{
    const struct tree_item *item = &change->new;
    struct dfs_m_make_special special = {
        .path = dfs_text_of(full), .kind = item->kind, .attributes = first_attributes(change), .in_folder = 1};

    if (item->kind != DFS_KIND_LINK)
        return replace(to, change->path, (struct addition){DFS_CLIENT_MAKE_SPECIAL, &special, &special.path}, ret_made);
    struct dfs_m_make link = {.path = special.path,
                              .kind = DFS_KIND_LINK,
                              .attributes = item->attributes,
                              .target = dfs_text_of(item->target),
                              .in_folder = 1};

    return replace(to, change->path, (struct addition){DFS_CLIENT_MAKE, &link, &link.path}, ret_made);
}

static enum dfs_status build_file(struct target *target, const struct build *build)
{
    struct cluster_target *to = cluster_of(target);
    const struct change *change = build->change;
    const struct dfs_w_attributes *wanted = &change->new.attributes;
    struct made made = {.has_xattrs = false};
    char full[TREE_PATH_BYTES];

    (void)tree_path(to->path, change->path, full);
    const enum dfs_status status = change->new.kind == DFS_KIND_FILE ? build_regular(to, build, full, &made)
                                                                     : build_special(to, change, full, &made);
    const bool has_xattrs = made.has_xattrs || change->new.has_xattrs;
    const bool is_exact =
        !has_xattrs && wanted->mode == made.attributes.mode && wanted->modified_ns == made.attributes.modified_ns;

    return status != DFS_OK || is_exact ? status : set_attributes(to, change, made.has_xattrs);
}

static enum dfs_status look_base(struct target *target, const char *path, struct tree_item *ret_item)
{
    return tree_look(&cluster_of(target)->base, path, ret_item);
}

static enum dfs_status read_base(struct target *target, const char *path, const struct tree_item *item, uint64_t offset,
                                 uint8_t *ret_bytes, size_t count)
{
    return remote_read(cluster_of(target)->remote, path, &item->file, offset, ret_bytes, count);
}

static enum dfs_status count_base(struct target *target, const char *path, const struct tree_item *item,
                                  size_t *ret_count)
{
    struct tree_listing listing;
    const enum dfs_status status = tree_list(&cluster_of(target)->base, path, item, &listing);

    *ret_count = listing.count;
    tree_listing_close(&listing);
    return status;
}

struct cluster_target cluster_target(const struct remote *remote, const char *path)
{
    static const struct target_ops ops = {.remove = remove_name,
                                          .make_directory = make_directory,
                                          .build = build_file,
                                          .link = link_name,
                                          .finish_directory = finish_directory,
                                          .look = look_base,
                                          .count = count_base,
                                          .read = read_base};

    return (struct cluster_target){.target.ops = &ops, .remote = remote, .path = path, .shares_all = true};
}

bool cluster_reset(const struct tree *now, const struct tree *wanted, const char *verb)
{
    struct cluster_target to = cluster_target(now->remote, now->path);
    struct diff diff = {.old = now, .new = wanted, .by_content = true};

    to.durability = DFS_DURABILITY_SYNC;
    const bool is_good = diff_run(&diff) && apply_run(&diff, &to.target, NULL, verb);

    diff_close(&diff);
    return is_good;
}
