/* Changes one entry of the target, and reduces it to what the policy and the target allow. */
#include "core/sync/inside.h"
#include "core/wire/acl.h"
#include "core/wire/snapshot.h"

#define MODE_SET_USER 04000u

static void warn(const struct sync_job *job, bool applies, enum dfs_status status, const char *words)
{
    if (applies && job->sync->pass == SYNC_COPY)
        sync_report(job, DFS_SYNC_WARNING, status, words);
}

static unsigned classes_in(struct dfs_text all)
{
    struct dfs_xattr xattr;
    unsigned classes = 0;

    while (dfs_xattrs_next(&all, &xattr))
        classes |= dfs_xattr_class(xattr.name);
    return classes;
}

static void drop_xattrs(struct sync_job *job)
{
    struct dfs_tree_entry entry = *job->at[DFS_SOURCE];
    const unsigned classes = classes_in(entry.details.xattrs);
    const unsigned lacked = job->sync->lacks_acls ? classes & DFS_XATTRS_ACL : 0;
    const unsigned dropped = lacked | (classes & job->policy->drops_xattrs);
    struct dfs_xattrs_text kept;
    struct dfs_xattr acl;

    if (dropped == 0)
        return;
    warn(job, dropped != lacked, DFS_OK, "capabilities and trusted.* attributes were not copied; --archive keeps them");
    warn(job, lacked != 0, DFS_OK, "ACLs were not copied: the cluster's upgrade is not finished; see dfs features");
    if ((dropped & DFS_XATTRS_ACL) != 0 && dfs_xattrs_find(entry.details.xattrs, DFS_XATTR_ACCESS_ACL, &acl) &&
        dfs_acl_is_valid(&acl))
        entry.item.attributes.mode = dfs_acl_mode_without(&acl, entry.item.attributes.mode);
    dfs_xattrs_select(entry.details.xattrs, classes & ~dropped, entry.item.attributes.mode, &kept);
    entry.details.xattrs = dfs_xattrs_view(&kept);
    sync_keep(job, &job->at[DFS_SOURCE], &entry);
}

static void adapt_to_local(struct sync_job *job, struct dfs_w_attributes *attributes)
{
    const struct dfs_w_item *present = &job->at[DFS_TARGET]->item;

    if (job->policy->drops_owners) {
        warn(job, attributes->uid != DFS_NOBODY && attributes->uid != 0, DFS_DENIED,
             "owners were not copied; --archive keeps them");
        if (attributes->uid == DFS_NOBODY && attributes->mode == (job->is_directory ? 0755 : 0644) &&
            (classes_in(job->at[DFS_SOURCE]->details.xattrs) & DFS_XATTRS_ACL) == 0)
            attributes->mode = present->kind == job->at[DFS_SOURCE]->item.kind
                                   ? present->attributes.mode
                                   : (job->is_directory ? 0777 : 0666) & ~job->policy->umask;
        attributes->uid = attributes->gid = DFS_NOBODY;
    }
    /* A file without an owner must not become set-ID for the user who runs the command. */
    if (!job->is_directory && attributes->uid == DFS_NOBODY)
        attributes->mode &= ~MODE_SET_USER;
    if (!job->is_directory && attributes->gid == DFS_NOBODY)
        attributes->mode &= ~DFS_MODE_SET_GROUP;
}

/* A repair must not bring back permissions that were taken away. */
static void adapt_to_repair(struct sync_job *job)
{
    const struct dfs_tree_entry *target = job->at[DFS_TARGET];
    struct dfs_tree_entry entry = *job->at[DFS_SOURCE];
    const bool is_current = sync_is_same_time(&entry, target);

    warn(job, !is_current, DFS_OK, "the copy has another version of some lost files, which has replaced them");
    entry.item.attributes = target->item.attributes;
    entry.item.attributes.modified_ns = job->at[DFS_SOURCE]->item.attributes.modified_ns;
    entry.details.xattrs = target->details.xattrs;
    if (is_current) {
        entry.details.properties = target->details.properties;
        entry.details.properties_count = target->details.properties_count;
    }
    sync_keep(job, &job->at[DFS_SOURCE], &entry);
}

void sync_adapt(struct sync_job *job)
{
    if (!sync_exists(job->at[DFS_SOURCE]) || (job->policy->repairs && job->is_directory))
        return;
    if (job->policy->repairs) {
        adapt_to_repair(job);
        return;
    }
    warn(job, job->at[DFS_SOURCE]->foreign_xattrs > 0, DFS_OK,
         "some extended attributes were not copied: dfs stores only user.*, trusted.*, ACLs and capabilities");
    if (sync_is_local(job, DFS_TARGET))
        adapt_to_local(job, &job->at[DFS_SOURCE]->item.attributes);
    drop_xattrs(job);
}

/* Writing ---------------------------------------------------------------------------------------------------------- */

/* Its owner can write to a directory until it is finished. */
static void write_local(struct sync_job *job, enum dfs_tree_verb verb, uint32_t added_mode)
{
    struct dfs_tree_entry entry = *job->at[DFS_SOURCE];

    entry.item.attributes.mode |= added_mode;
    entry.details.origin = sync_origin(job);
    sync_keep(job, &job->found, &entry);
    sync_call_local(job, (struct dfs_tree_op){verb, .entry = job->found, .classes = sync_classes(job),
                                              .stage = job->content.stage});
}

static void on_written(struct sync_job *job)
{
    const unsigned classes = job->status != DFS_OK ? classes_in(job->at[DFS_SOURCE]->details.xattrs) : 0;

    if (!job->policy->tolerates)
        return;
    if ((classes & DFS_XATTRS_ACL) != 0 && job->write != SYNC_WRITE_LINK && sync_caught(job, DFS_REFUSED)) {
        job->sync->lacks_acls = true;
        drop_xattrs(job);
        sync_write(job, job->write);
    } else if (!job->goes_beside && job->at[DFS_SOURCE]->item.kind == DFS_KIND_FILE &&
               sync_caught(job, DFS_IS_A_FOLDER)) {
        warn(job, true, DFS_OK, "there is now a file beside the directory of the same name, which hides it in mounts");
        job->goes_beside = true;
        sync_write(job, job->write);
    }
}

void sync_write(struct sync_job *job, enum sync_write write)
{
    const struct dfs_sync_policy *policy = job->policy;
    const char *name = job->path + strlen(job->parent->path);
    const bool is_index = dfs_tree_contains(DFS_SNAPSHOTS_NAME, name);

    job->write = write;
    job->sync->view.has_changed = true;
    job->parent->is_touched |= write != SYNC_WRITE_ATTRIBUTES;
    job->goes_beside |= sync_has_namesake(job) || (is_index ? !policy->tolerates : policy->removes && name[0] != '\0');
    if (!sync_is_local(job, DFS_TARGET)) {
        sync_catch(job, on_written);
        SYNC_DO(job, sync_request);
    } else if (write == SYNC_WRITE_LINK) {
        sync_call_local(job, (struct dfs_tree_op){DFS_TREE_LINK, .from_root = policy->trees[DFS_TARGET].path,
                                                  .from = job->group->path, .count = 1});
    } else {
        write_local(job, write == SYNC_WRITE_NEW ? DFS_TREE_MAKE : DFS_TREE_SET, job->is_directory ? 0700 : 0);
    }
}

void sync_remove(struct sync_job *job)
{
    char path[DFS_TREE_PATH_BYTES];
    const struct dfs_m_unlink request = {.path = dfs_text_of(sync_target_path(job, path)),
                                         .kind = job->is_directory ? DFS_KIND_FOLDER : DFS_KIND_FILE,
                                         .in_folder = 1};

    job->sync->view.has_changed = job->parent->is_touched = true;
    sync_catch(job, sync_ignore_missing);
    if (sync_is_local(job, DFS_TARGET))
        sync_call_local(job, (struct dfs_tree_op){.verb = DFS_TREE_REMOVE});
    else
        sync_call(job, DFS_TARGET, DFS_CLIENT_UNLINK, &request, NULL);
}

/* Directories ------------------------------------------------------------------------------------------------------ */

/* It was explicit or implied already, or the server keeps it as it is. */
static void on_converted(struct sync_job *job)
{
    if (job->status == DFS_EXISTS || job->status == DFS_NOT_FOUND || job->status == DFS_NOT_EMPTY ||
        job->status == DFS_DENIED)
        sync_ignore(job);
}

/* An explicit directory is an S3 key, so a copy must not gain or lose that property. */
static void convert(struct sync_job *job)
{
    char room[DFS_TREE_PATH_BYTES];
    const struct dfs_text path = dfs_text_of(sync_target_path(job, room));
    const struct dfs_m_unlink imply = {.path = path, .kind = DFS_KIND_FOLDER, .is_object = 1};
    const struct dfs_m_make make = {.path = path, .kind = DFS_KIND_FOLDER, .is_object = 1};

    sync_catch(job, on_converted);
    if (job->at[DFS_SOURCE]->is_implied)
        sync_call(job, DFS_TARGET, DFS_CLIENT_UNLINK, &imply, NULL);
    else
        sync_call(job, DFS_TARGET, DFS_CLIENT_MAKE, &make, NULL);
}

static void set_time(struct sync_job *job)
{
    sync_set_attributes(job, DFS_SETS_MODIFIED);
}

void sync_finish_directory(struct sync_job *job)
{
    job->sync->view.has_changed = true;
    if (sync_is_local(job, DFS_TARGET))
        write_local(job, DFS_TREE_SET, 0);
    else if (job->at[DFS_SOURCE]->is_implied)
        SYNC_DO(job, set_time, convert);
    else if (job->at[DFS_TARGET]->is_implied)
        SYNC_DO(job, convert, set_time);
    else
        set_time(job);
}
