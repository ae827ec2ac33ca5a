/* When two entries are equal. */
#include "core/sync/inside.h"

/* Every change first saves the rows of all directories above it, so `until` covers the whole subtree. */
bool sync_is_known(const struct dfs_tree_entry *a, const struct dfs_tree_entry *b)
{
    const uint64_t a_tick = a->past.tick != 0 ? a->past.tick : UINT64_MAX - 1;
    const uint64_t b_tick = b->past.tick != 0 ? b->past.tick : UINT64_MAX - 1;

    return sync_exists(a) && a->item.kind == b->item.kind && a->item.entry == b->item.entry &&
           (a_tick <= b_tick ? a->past.until > b_tick : b->past.until > a_tick);
}

bool sync_is_proved(const struct sync_job *job)
{
    struct dfs_tree_entry *const *at = job->at;

    if (job->policy->overwrites || job->policy->reads_all || job->policy->mode == DFS_SYNC_VERIFY)
        return false;
    if (sync_is_one_site(job))
        return sync_is_known(at[DFS_SOURCE], at[DFS_TARGET]);
    return sync_is_known(at[DFS_SOURCE], at[DFS_SOURCE_BASE]) && sync_is_known(at[DFS_TARGET], at[DFS_TARGET_BASE]) &&
           !at[DFS_TARGET]->details.is_lost;
}

bool sync_is_same_time(const struct dfs_tree_entry *a, const struct dfs_tree_entry *b)
{
    return sync_exists(a) && a->item.kind == b->item.kind && a->item.size_bytes == b->item.size_bytes &&
           a->item.attributes.modified_ns == b->item.attributes.modified_ns;
}

static bool is_same_id(const struct dfs_id *a, const struct dfs_id *b)
{
    return !dfs_id_is_zero(a) && dfs_id_equal(a, b);
}

/* Of one site. Origins do not count there, because any writer can forge them. */
static bool is_same_content(const struct dfs_tree_entry *a, const struct dfs_tree_entry *b)
{
    if (a->item.kind != DFS_KIND_FILE || b->item.kind != DFS_KIND_FILE)
        return a->item.kind == b->item.kind && dfs_text_equal(a->item.target, b->item.target);
    return is_same_id(&a->item.file, &b->item.file) || is_same_id(&a->details.key, &b->details.key);
}

bool sync_is_copy_of(const struct dfs_tree_entry *copy, const struct dfs_tree_entry *original)
{
    return is_same_id(&copy->details.origin.key, &original->details.key) ||
           is_same_id(&copy->details.origin.file, &original->item.file);
}

bool sync_has_content(const struct sync_job *job, const struct dfs_tree_entry *entry)
{
    const struct dfs_tree_entry *source = job->at[DFS_SOURCE];
    const struct dfs_tree_entry *base = job->at[DFS_TARGET_BASE];

    if (source->item.kind != DFS_KIND_FILE || entry->item.kind != DFS_KIND_FILE || sync_is_one_site(job))
        return is_same_content(source, entry);
    if (entry->details.is_lost || entry->item.size_bytes != source->item.size_bytes)
        return false;
    if (job->policy->mode == DFS_SYNC_VERIFY || sync_is_copy_of(entry, source) || sync_is_copy_of(source, entry))
        return true;
    if (is_same_content(entry, base))
        return is_same_content(source, job->at[DFS_SOURCE_BASE]) && sync_is_same_time(job->at[DFS_SOURCE_BASE], base);
    return job->policy->by_time && entry == job->at[DFS_TARGET] && sync_is_same_time(source, entry);
}

bool sync_has_xattrs(struct dfs_text all, struct dfs_text these, unsigned classes)
{
    struct dfs_xattr xattr;

    while (dfs_xattrs_next(&these, &xattr))
        if ((dfs_xattr_class(xattr.name) & classes) != 0 && !dfs_xattrs_have(all, &xattr) &&
            strcmp(xattr.name, DFS_XATTR_PROPERTIES) != 0)
            return false;
    return true;
}

static bool has_same_properties(const struct dfs_w_details *a, const struct dfs_w_details *b)
{
    uint32_t found = 0;

    for (uint32_t i = 0; i < a->properties_count; i++)
        for (uint32_t k = 0; k < b->properties_count; k++)
            found += dfs_text_equal(a->properties[i].name, b->properties[k].name) &&
                     dfs_text_equal(a->properties[i].value, b->properties[k].value);
    return found == a->properties_count && found == b->properties_count;
}

bool sync_copies_properties(const struct sync_job *job)
{
    if (job->policy->is_exact)
        return true;
    if (sync_is_local(job, DFS_TARGET))
        return job->policy->staging != NULL;
    return !sync_is_local(job, DFS_SOURCE) || job->at[DFS_SOURCE]->details.properties_count > 0;
}

unsigned sync_classes(const struct sync_job *job)
{
    return DFS_XATTRS_ALL & ~job->policy->drops_xattrs & ~(job->inherits ? DFS_XATTRS_ACL : 0);
}

/* A local file cannot be without an owner. */
static bool is_same_owner(const struct sync_job *job, uint32_t wanted, uint32_t owner)
{
    return wanted == owner || (wanted == DFS_NOBODY && sync_is_local(job, DFS_TARGET));
}

unsigned sync_compare_attributes(const struct sync_job *job, const struct dfs_tree_entry *wanted,
                                 const struct dfs_tree_entry *entry)
{
    const struct dfs_w_attributes *a = &wanted->item.attributes;
    const struct dfs_w_attributes *b = &entry->item.attributes;
    /* An inherited ACL has narrowed the mode, which an update must not undo. */
    const bool is_narrowed =
        job->inherits && !sync_has_xattrs(wanted->details.xattrs, entry->details.xattrs, DFS_XATTRS_ACL);
    const bool is_equal =
        ((a->mode & (is_narrowed ? b->mode | 07000 : 07777)) == b->mode || wanted->item.kind == DFS_KIND_LINK) &&
        is_same_owner(job, a->uid, b->uid) && is_same_owner(job, a->gid, b->gid) &&
        (a->modified_ns == b->modified_ns || job->is_directory) &&
        sync_has_xattrs(entry->details.xattrs, wanted->details.xattrs, DFS_XATTRS_ALL) &&
        sync_has_xattrs(wanted->details.xattrs, entry->details.xattrs, sync_classes(job));
    const bool has_properties = !sync_copies_properties(job) || has_same_properties(&wanted->details, &entry->details);

    return (is_equal ? 0 : DFS_DIFFERS_ATTRIBUTES) | (has_properties ? 0 : DFS_DIFFERS_PROPERTIES);
}

/* Under a tight quota, a run first removes the files that it will replace by smaller ones, and may be interrupted. */
static bool may_have_been_freed(const struct sync_job *job)
{
    const bool shrinks = sync_quota_bytes(job->at[DFS_SOURCE]) < sync_quota_bytes(job->at[DFS_TARGET_BASE]);

    return job->sync->has_earlier_undo && !sync_exists(job->at[DFS_TARGET]) && shrinks;
}

bool sync_is_conflict(const struct sync_job *job)
{
    const struct dfs_tree_entry *target = job->at[DFS_TARGET];
    const struct dfs_tree_entry *base = job->at[DFS_TARGET_BASE];
    const bool is_copied = !dfs_id_is_zero(&target->details.origin.file);

    if (job->policy->guard == DFS_GUARD_NONE || (job->differs & ~(DFS_DIFFERS_SPLIT | DFS_DIFFERS_JOINED)) == 0 ||
        (job->path[0] == '\0' && !sync_exists(base)) || (is_copied && target->details.is_lost) ||
        (job->at[DFS_SOURCE]->is_implied && !sync_exists(target)) ||
        (job->policy->guard == DFS_GUARD_FILES && (target->item.kind != DFS_KIND_FILE || is_copied)))
        return false;
    if (may_have_been_freed(job))
        return false;
    return !is_same_content(target, base) || sync_compare_attributes(job, base, target) != 0;
}

struct dfs_w_origin sync_origin(const struct sync_job *job)
{
    const struct dfs_tree_entry *source = job->at[DFS_SOURCE];

    if (sync_is_one_site(job))
        return source->details.origin;
    if (job->policy->staging == NULL || source->item.kind != DFS_KIND_FILE)
        return job->sync->nothing.details.origin;
    return (struct dfs_w_origin){source->details.key, source->item.file};
}
