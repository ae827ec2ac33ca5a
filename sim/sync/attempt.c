/* What a policy asks of each entry. This shares no code with the engine. */
#include "sim/sync/attempt.h"

#include "core/base/crc32c.h"
#include "core/wire/acl.h"

#include <stdarg.h>

#define MODE_SET_USER 04000u

static unsigned digest(const void *bytes, size_t count)
{
    return bytes != NULL ? dfs_crc32c(0, bytes, count) & 0xffff : 0;
}

static void trace_image(const struct trees_attempt *attempt, const char *name, const struct trees_image *image)
{
    TREES_EACH (entry, image) {
        const struct trees_inode *is = &entry->is;
        const struct trees_content *content = is->content != NULL ? is->content : &(struct trees_content){.size = 0};

        trees_client_note(
            attempt->client, DFS_OK, "%s /%.100s inode %04x mode %o %d:%d time %u xattrs %x size %u crc %x key %x%s%s",
            name, entry->path, (uint16_t)is->number, is->attributes.mode, (int)is->attributes.uid,
            (int)is->attributes.gid, (unsigned)(is->attributes.modified_ns / DFS_SECONDS),
            digest(is->xattrs, strlen(is->xattrs)), (unsigned)content->size, digest(content->bytes, content->size),
            (uint16_t)content->key, is->is_implied ? " implied" : "", content->is_lost ? " lost" : "");
    }
}

void trees_violation(struct trees_attempt *attempt, const char *checker, const char *path, const char *format, ...)
{
    char text[300];
    va_list arguments;

    if (attempt->has_failed || sim_scenario_without(attempt->store->run->scenario, checker) != NULL)
        return;
    attempt->has_failed = true;
    trace_image(attempt, "source", &attempt->source);
    for (size_t side = DFS_SOURCE_BASE; side < DFS_SIDES; side++) {
        if (attempt->snapshots[side] != NULL)
            trace_image(attempt, side == DFS_SOURCE_BASE ? "source-base" : "target-base",
                        &attempt->snapshots[side]->image);
    }
    trace_image(attempt, "before", &attempt->before);
    trace_image(attempt, "now", &attempt->now);
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    sim_run_violation(attempt->store->run, checker, attempt->client->node.host, "%s%s: \"%s/%.100s\" %s", attempt->name,
                      attempt->policy.mode == DFS_SYNC_DRY_RUN ? " (dry run)" : "",
                      attempt->policy.trees[DFS_TARGET].path, path, text);
}

bool trees_has_name(const void *name, const char *path)
{
    const size_t bytes = strlen(name);

    for (const char *at = path; *at != '\0'; at += strcspn(at, "/"), at += *at == '/') {
        if (strncmp(at, name, bytes) == 0 && (at[bytes] == '/' || at[bytes] == '\0'))
            return true;
    }
    return false;
}

/* Whether the path is excluded, is a newer file that is kept, or is an extra directory with excluded entries. */
static bool is_left_alone(const struct trees_attempt *attempt, const char *path)
{
    const char *excluded = attempt->policy.excludes_ctx;
    const struct trees_inode *source = trees_image_find(&attempt->source, path);
    const struct trees_inode *old = trees_image_find(&attempt->before, path);

    if (excluded != NULL && trees_has_name(excluded, path))
        return true;
    TREES_EACH (entry, &attempt->before) {
        if (excluded != NULL && source == NULL && trees_is_within(entry->path, path) &&
            trees_has_name(excluded, entry->path))
            return true;
    }
    const bool has_two_files = source != NULL && old != NULL && !dfs_tree_is_directory(path);

    return attempt->policy.keeps_newer && has_two_files &&
           (int64_t)old->attributes.modified_ns > (int64_t)source->attributes.modified_ns;
}

bool trees_is_wanted(const struct trees_attempt *attempt, const char *path)
{
    const struct dfs_sync_policy *policy = &attempt->policy;
    const struct trees_inode *source = trees_image_find(&attempt->source, path);
    const struct trees_inode *old = trees_image_find(&attempt->before, path);

    if (is_left_alone(attempt, path))
        return false;
    if (policy->repairs)
        return old != NULL && old->content != NULL && old->content->is_lost;
    if (policy->only != NULL && !dfs_tree_contains(policy->only, path))
        return trees_is_within(policy->only, path) && source != NULL && old == NULL;
    if (source == NULL)
        return policy->removes;
    return old == NULL || !dfs_tree_is_directory(path) || policy->spares == DFS_SPARES_NONE ||
           (policy->spares == DFS_SPARES_TOP && path[0] != '\0');
}

bool trees_is_unsteady(const struct trees_attempt *attempt, const char *path)
{
    if (!attempt->is_source_changing)
        return false;
    const struct trees_inode *source = trees_image_find(&attempt->source, path);

    TREES_EACH (name, &attempt->source) {
        if (source != NULL && name->is.number == source->number &&
            !trees_inode_same(source, trees_image_find(&attempt->later, name->path)))
            return true;
    }
    return source == NULL && trees_image_find(&attempt->later, path) != NULL;
}

bool trees_is_omitted(const struct trees_attempt *attempt, const char *path)
{
    for (size_t i = 0; i < attempt->reports_count && attempt->view.counts[DFS_SYNC_OMITTED] > 0; i++) {
        if (attempt->reports[i].news == DFS_SYNC_OMITTED && trees_is_within(path, attempt->reports[i].path))
            return true;
    }
    return false;
}

const char *trees_difference(const struct trees_inode *a, const struct trees_inode *b)
{
    if (a == NULL || b == NULL)
        return a == b ? NULL : "existence";
    if (a->kind != b->kind || a->target != b->target || !trees_content_equal(a->content, b->content))
        return "content";
    if (a->attributes.mode != b->attributes.mode && a->kind != DFS_KIND_LINK)
        return "mode";
    if (a->attributes.uid != b->attributes.uid || a->attributes.gid != b->attributes.gid)
        return "owner";
    if (a->attributes.modified_ns != b->attributes.modified_ns && a->kind != DFS_KIND_FOLDER)
        return "time";
    if (a->xattrs != b->xattrs)
        return "extended attributes";
    return a->properties != b->properties ? "properties" : NULL;
}

static bool has_xattr(const struct trees_inode *inode, const char *name)
{
    struct dfs_xattr xattr;

    return inode != NULL && dfs_xattrs_find(dfs_text_of(inode->xattrs), name, &xattr);
}

/* Whether the target had an ACL of its own that this entry may keep or inherit. */
static bool may_inherit(const struct trees_attempt *attempt, const char *path)
{
    bool has_acl = has_xattr(trees_image_find(&attempt->before, path), DFS_XATTR_ACCESS_ACL);

    for (;; path = trees_parent(attempt->store, path)) {
        has_acl |= has_xattr(trees_image_find(&attempt->before, path), DFS_XATTR_DEFAULT_ACL);
        if (path[0] == '\0')
            return has_acl;
    }
}

/* Adds the ACLs that only `found` has. An inherited one may narrow the mode. */
static void inherit(struct trees_store *store, struct trees_inode *wanted, const struct trees_inode *found)
{
    struct dfs_xattrs_text all;
    struct dfs_xattr xattr;

    dfs_xattrs_select(dfs_text_of(wanted->xattrs), DFS_XATTRS_ALL, wanted->attributes.mode, &all);
    for (struct dfs_text rest = dfs_text_of(found->xattrs); dfs_xattrs_next(&rest, &xattr);) {
        if (dfs_xattr_class(xattr.name) == DFS_XATTRS_ACL && !has_xattr(wanted, xattr.name)) {
            dfs_xattrs_append(&all, &xattr);
            wanted->attributes.mode &= found->attributes.mode | 07000;
        }
    }
    wanted->xattrs = sim_tree_names_keep(&store->texts, all.at, all.count);
}

/* A local entry always has an owner, but is never set-ID for one that the source did not name. */
static void localize(const struct dfs_sync_policy *policy, struct trees_inode *wanted, const struct trees_inode *old,
                     const struct trees_inode *found)
{
    struct dfs_w_attributes *attributes = &wanted->attributes;
    const bool is_directory = wanted->kind == DFS_KIND_FOLDER;
    const bool is_unchosen = attributes->uid == DFS_NOBODY && attributes->mode == (is_directory ? 0755 : 0644);

    if (policy->drops_owners && is_unchosen && old != NULL && found->attributes.mode != attributes->mode)
        attributes->mode = old->attributes.mode;
    if (policy->drops_owners || attributes->uid == DFS_NOBODY) {
        attributes->uid = found->attributes.uid;
        attributes->mode &= is_directory ? ~0u : ~MODE_SET_USER;
    }
    if (policy->drops_owners || attributes->gid == DFS_NOBODY) {
        attributes->gid = found->attributes.gid;
        attributes->mode &= is_directory ? ~0u : ~DFS_MODE_SET_GROUP;
    }
}

static const char *deviation_at(const struct trees_attempt *attempt, const char *path, const struct trees_inode *found)
{
    const struct dfs_sync_policy *policy = &attempt->policy;
    const struct trees_inode *source = trees_image_find(&attempt->source, path);
    const struct trees_inode *old = trees_image_find(&attempt->before, path);
    const unsigned classes = DFS_XATTRS_ALL & ~policy->drops_xattrs;

    if (source == NULL || found == NULL)
        return trees_difference(source, found);
    struct trees_inode wanted = *source;
    struct trees_inode got = *found;

    if (policy->repairs && old != NULL) {
        wanted.attributes = old->attributes;
        wanted.attributes.modified_ns = source->attributes.modified_ns;
        wanted.xattrs = old->xattrs;
        wanted.properties = found->properties == old->properties ? old->properties : source->properties;
    }
    if (policy->by_time && old != NULL && trees_is_known_copy(attempt, source, old) &&
        trees_content_equal(old->content, found->content))
        wanted.content = found->content;
    if (trees_is_local(attempt, DFS_TARGET))
        localize(policy, &wanted, old, found);
    if ((trees_is_local(attempt, DFS_TARGET) && policy->staging == NULL && !policy->is_exact) ||
        (trees_is_local(attempt, DFS_SOURCE) && source->properties == 0 && !policy->is_exact))
        wanted.properties = found->properties;
    if (policy->inherits && may_inherit(attempt, path))
        inherit(attempt->store, &wanted, found);
    wanted.xattrs = trees_xattrs(attempt->store, dfs_text_of(wanted.xattrs), classes, wanted.attributes.mode);
    got.xattrs = trees_xattrs(attempt->store, dfs_text_of(got.xattrs), classes, got.attributes.mode);
    return trees_difference(&wanted, &got);
}

/* What the target may keep under one name of an inode, it may show under all. */
const char *trees_deviation(const struct trees_attempt *attempt, const char *path, const struct trees_inode *found)
{
    const struct trees_inode *source = trees_image_find(&attempt->source, path);
    const char *what = deviation_at(attempt, path, found);

    if (what == NULL || source == NULL || !(attempt->policy.inherits || attempt->policy.by_time))
        return what;
    TREES_EACH (name, &attempt->source) {
        if (name->is.number == source->number && deviation_at(attempt, name->path, found) == NULL)
            return NULL;
    }
    return what;
}

static bool descends_from(const struct trees_content *copy, const struct trees_content *original)
{
    return copy->original != NULL && copy->original->key == original->key;
}

bool trees_is_known_copy(const struct trees_attempt *attempt, const struct trees_inode *source,
                         const struct trees_inode *copy)
{
    if (copy == NULL || copy->content == NULL || source->content == NULL || attempt->policy.overwrites)
        return false;
    if (trees_is_one_site(attempt))
        return source->content->key == copy->content->key;
    if (attempt->policy.by_time)
        return source->content->size == copy->content->size && !copy->content->is_lost &&
               source->attributes.modified_ns == copy->attributes.modified_ns;
    return attempt->policy.staging != NULL &&
           (descends_from(copy->content, source->content) || descends_from(source->content, copy->content));
}
