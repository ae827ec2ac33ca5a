/* What each change does to the model. inodes_judges.c compares replies with it. */
#include "sim/model/inodes.h"

#include "core/base/assert.h"

#include <string.h>

#define OK SIM_STATUS_BIT(DFS_OK)
#define DENIED SIM_STATUS_BIT(DFS_DENIED)
#define NO_DESCRIPTOR UINT32_MAX

static void set_add(struct sim_bytes_set *set, const struct sim_bytes *content)
{
    DFS_ASSERT(content->number < SIM_INODES_MAX);
    set->words[content->number / 64] |= UINT64_C(1) << content->number % 64;
}

static bool allows(const struct sim_inodes *model, uint32_t name, enum sim_access access)
{
    return (model->access[name] & access) == access;
}

void sim_inodes_init(struct sim_inodes *model, const enum sim_access access[SIM_INODES_NAMES])
{
    *model = (struct sim_inodes){.files_max = DFS_UNLIMITED, .bytes_max = DFS_UNLIMITED};
    memcpy(model->access, access, sizeof model->access);
}

uint32_t sim_inodes_names(const struct sim_inodes *model, uint32_t inode, enum sim_access access)
{
    uint32_t names = 0;

    for (uint32_t name = 0; name < SIM_INODES_NAMES; name++)
        names |= (uint32_t)(inode != 0 && model->names[name].inode == inode && allows(model, name, access)) << name;
    return names;
}

struct dfs_w_quota sim_inodes_usage(const struct sim_inodes *model)
{
    struct dfs_w_quota usage = {.files_max = model->files_max, .bytes_max = model->bytes_max};

    for (uint32_t name = 0; name < SIM_INODES_NAMES; name++) {
        if (model->names[name].inode != 0 && allows(model, name, SIM_ACCESS_BOTH)) {
            usage.files++;
            usage.bytes += model->names[name].content->size;
        }
    }
    return usage;
}

void sim_inodes_open(struct sim_inodes *model, uint32_t descriptor, uint32_t name, struct sim_descriptor how)
{
    const struct sim_inode_version *version = &model->names[name];
    struct sim_descriptor *open = &model->descriptors[descriptor];

    DFS_ASSERT(version->inode != 0 && open->inode == 0);
    *open = (struct sim_descriptor){.inode = version->inode,
                                    .is_guest = how.is_guest,
                                    .is_fixed = how.is_fixed,
                                    .is_posix = how.is_posix,
                                    .newest = *version};
    set_add(&open->visible, version->content);
}

void sim_inodes_fall_back(struct sim_inodes *model, uint32_t descriptor)
{
    const uint32_t inode = model->descriptors[descriptor].inode;

    model->may_have_newer[inode] |= sim_inodes_names(model, inode, SIM_ACCESS_NONE) == 0;
}

/* Inodes ----------------------------------------------------------------------------------------------------------- */

static uint32_t inode_new(struct sim_inodes *model)
{
    DFS_ASSERT(model->inodes + 1 < SIM_INODES_MAX);
    return ++model->inodes;
}

static void displace(struct sim_inodes *model, struct sim_inode_version version, uint32_t names, bool must_be_kept)
{
    DFS_ASSERT(model->displaced.inode == 0);
    model->displaced = version;
    model->displaced_names = names;
    model->must_be_kept = must_be_kept;
}

/* All names and descriptors of the inode get this state of it. */
static void share(struct sim_inodes *model, struct sim_inode_version version)
{
    for (uint32_t name = 0; name < SIM_INODES_NAMES; name++) {
        if (model->names[name].inode == version.inode)
            model->names[name] = version;
    }
    for (uint32_t i = 0; i < SIM_INODES_DESCRIPTORS; i++) {
        struct sim_descriptor *open = &model->descriptors[i];

        if (open->inode != version.inode)
            continue;
        open->has_other_permissions |= open->newest.attributes.mode != version.attributes.mode ||
                                       open->newest.attributes.uid != version.attributes.uid ||
                                       open->newest.attributes.gid != version.attributes.gid;
        open->had_xattrs |= sim_inodes_has_xattrs(&open->newest);
        open->newest = version;
    }
}

static void descriptors_follow(struct sim_inodes *model, const struct sim_inode_version *version, bool replaces,
                               uint32_t writer)
{
    for (uint32_t i = 0; i < SIM_INODES_DESCRIPTORS; i++) {
        struct sim_descriptor *open = &model->descriptors[i];

        if (open->inode != version->inode)
            continue;
        if (i == writer) {
            open->visible = (struct sim_bytes_set){{0}};
        } else if (replaces) {
            open->was_replaced = true;
            /* If its own version comes back, the manual does not say whether it sees later edits. */
            open->is_frozen = !open->is_posix && !sim_bytes_set_has(&open->visible, version->content);
        }
        if (i == writer || (!open->is_frozen && !open->is_fixed))
            set_add(&open->visible, version->content);
    }
}

/* Descriptors that may see this version may also see its copy. Each version needs a content of its own. */
static void descriptors_accept(struct sim_inodes *model, const struct sim_inode_version *version,
                               const struct sim_bytes *copy)
{
    for (uint32_t i = 0; i < SIM_INODES_DESCRIPTORS; i++) {
        struct sim_descriptor *open = &model->descriptors[i];

        if (open->inode == version->inode && sim_bytes_set_has(&open->visible, version->content))
            set_add(&open->visible, copy);
    }
}

/* The inode gets a new version. The trash need not keep the one before an edit. */
static void set_content(struct sim_inodes *model, struct sim_inode_version version, bool replaces, uint32_t writer)
{
    const uint32_t names = sim_inodes_names(model, version.inode, SIM_ACCESS_NONE);

    if (names != 0)
        displace(model, model->names[__builtin_ctz(names)], names, replaces);
    version.file = (struct dfs_id){{0}};
    model->newest[version.inode] = version.content;
    share(model, version);
    descriptors_follow(model, &version, replaces, writer);
}

/* The name is free, and the inode has no other. */
static void name_give(struct sim_inodes *model, uint32_t name, struct sim_inode_version version)
{
    version.file = (struct dfs_id){{0}};
    model->names[name] = version;
    model->newest[version.inode] = version.content;
    model->may_have_newer[version.inode] = false;
}

/* The trash gets the file, or a separate copy of it if it has other names. */
static void name_drop(struct sim_inodes *model, uint32_t name)
{
    struct sim_inode_version version = model->names[name];

    if (version.inode == 0)
        return;
    model->names[name].inode = 0;
    if (sim_inodes_names(model, version.inode, SIM_ACCESS_NONE) != 0) {
        version.inode = inode_new(model);
        version.file = (struct dfs_id){{0}};
        model->newest[version.inode] = version.content;
    }
    displace(model, version, 1u << name, true);
}

/* Changes ---------------------------------------------------------------------------------------------------------- */

static struct sim_inode_version next_version(struct sim_inode_version previous, const struct sim_inodes_change *change)
{
    previous.content = change->content;
    previous.property = 0;
    previous.xattrs[SIM_XATTR_CAPABILITY] = 0;
    previous.attributes.modified_ns = 0;
    if (change->attributes.mode != 0)
        previous.attributes = change->attributes;
    if (change->leaves_mode_open)
        previous.attributes.mode = 0;
    return previous;
}

/* A file that takes the place of another keeps its extended attributes, and inherits none. */
static struct sim_inode_version first_version(struct sim_inodes *model, const struct sim_inode_version *replaced,
                                              const struct sim_inodes_change *change)
{
    const uint32_t acl = model->default_acls[change->was_unnamed ? change->to_name : change->name];
    struct sim_inode_version version = {.inode = inode_new(model)};

    if (replaced->inode != 0)
        memcpy(version.xattrs, replaced->xattrs, sizeof version.xattrs);
    version = next_version(version, change);
    if (replaced->inode == 0 && acl != 0) {
        version.xattrs[SIM_XATTR_ACL] = acl;
        version.attributes.mode &= sim_inodes_acl_mode(acl);
    }
    return version;
}

static sim_statuses put(struct sim_inodes *model, const struct sim_inodes_change *change)
{
    const struct sim_inode_version replaced = model->names[change->name];

    if (change->separates &&
        sim_inodes_names(model, model->names[change->name].inode, SIM_ACCESS_NONE) != 1u << change->name)
        name_drop(model, change->name);
    const struct sim_inode_version previous = model->names[change->name];

    if (change->clones_itself)
        descriptors_accept(model, &previous, change->content);
    if (previous.inode != 0)
        set_content(model, next_version(previous, change), !change->appends, NO_DESCRIPTOR);
    else
        name_give(model, change->name, first_version(model, &replaced, change));
    return OK;
}

static void trash_remove(struct sim_inodes *model, uint32_t index)
{
    DFS_ASSERT(index < model->trash_count);
    memmove(&model->trash[index], &model->trash[index + 1], (--model->trash_count - index) * sizeof *model->trash);
}

/* Whether a restored version continues its inode, which has no name then. */
static bool keeps_entry(const struct sim_inodes *model, struct sim_inode_version version, uint64_t entry)
{
    const bool is_newest = model->newest[version.inode] == version.content;
    bool has_newest = is_newest || sim_inodes_names(model, version.inode, SIM_ACCESS_NONE) != 0;

    for (uint32_t i = 0; i < model->trash_count; i++) {
        const struct sim_inode_version *other = &model->trash[i].version;

        has_newest |= other->inode == version.inode && other->content == model->newest[version.inode];
    }
    for (uint32_t i = 0; i < SIM_INODES_DESCRIPTORS; i++)
        has_newest |= model->descriptors[i].inode == version.inode;
    if (is_newest ? model->may_have_newer[version.inode] : !has_newest)
        return entry == model->entries[version.inode]; /* it depends on what has expired, and nobody relies on it */
    return is_newest;
}

static sim_statuses restore(struct sim_inodes *model, const struct sim_inodes_change *change)
{
    struct sim_inode_version version = model->trash[change->trashed].version;
    /* Outside its scope, the guest reads a version only while that is kept for open files, which may end soon. */
    const bool has_lost_access = (model->access[change->name] & SIM_ACCESS_READ) == 0 && change->entry != 0 &&
                                 change->entry != model->entries[version.inode];
    /* A version that the guest cannot read must not appear under a name that it can. */
    const bool would_disclose = change->is_guest && (!change->can_read || has_lost_access) &&
                                sim_inodes_names(model, version.inode, SIM_ACCESS_READ) != 0;

    trash_remove(model, change->trashed);
    if (model->names[change->name].inode == version.inode && !would_disclose) {
        set_content(model, version, true, NO_DESCRIPTOR);
        return OK;
    }
    const bool continues = keeps_entry(model, version, change->entry);

    name_drop(model, change->name);
    if (!continues)
        version.inode = inode_new(model);
    name_give(model, change->name, version);
    return OK;
}

/* The guest has given an inode the name `name`, by way of a name with the access `from`. If it cannot read the new name
 * but can read another, it would see what others write to the new one. */
static sim_statuses guest_has_named(const struct sim_inodes *model, enum sim_access from, uint32_t name)
{
    if (allows(model, name, SIM_ACCESS_READ))
        return (from & SIM_ACCESS_READ) != 0 ? OK : DENIED;
    return sim_inodes_names(model, model->names[name].inode, SIM_ACCESS_READ) == 0 ? OK : DENIED;
}

/* Both parts of a change must succeed, and either may refuse it. */
static sim_statuses both(sim_statuses a, sim_statuses b)
{
    return (a & b & OK) | ((a | b) & ~OK);
}

static sim_statuses two_names(struct sim_inodes *model, const struct sim_inodes_change *change)
{
    const struct sim_inode_version source = model->names[change->name];
    const struct sim_inode_version target = model->names[change->to_name];
    sim_statuses statuses = OK;

    if (change->verb == SIM_INODES_LINK && target.inode != 0)
        statuses = SIM_STATUS_BIT(DFS_EXISTS);
    if (source.inode == 0 || (change->verb == SIM_INODES_EXCHANGE && target.inode == 0))
        statuses = both(statuses, SIM_STATUS_BIT(DFS_NOT_FOUND));
    if (statuses != OK || source.inode == target.inode)
        return statuses | (change->is_guest ? DENIED : 0);
    if (change->verb == SIM_INODES_RENAME)
        name_drop(model, change->to_name);
    if (change->verb != SIM_INODES_LINK)
        model->names[change->name] = model->names[change->to_name];
    model->names[change->to_name] = source;
    if (change->is_guest)
        statuses = guest_has_named(model, model->access[change->name], change->to_name);
    if (change->is_guest && change->verb == SIM_INODES_EXCHANGE)
        statuses = both(statuses, guest_has_named(model, model->access[change->to_name], change->name));
    return statuses;
}

static sim_statuses move_directory(struct sim_inodes *model, const struct sim_inodes_change *change)
{
    const enum sim_access from = model->access[change->name];

    model->access[change->name] = change->access;
    /* The directory takes its history along, also versions that are in the trash of another link. */
    if (!change->is_guest && allows(model, change->name, SIM_ACCESS_READ)) {
        for (size_t i = 0; i < SIM_INODES_MAX / 64; i++)
            model->disclosed.words[i] |= model->held[change->name].words[i];
    }
    return change->is_guest ? guest_has_named(model, from, change->name) : OK;
}

/* false: there is none to remove, which is no error for an ACL. */
static bool set_xattr(struct sim_inode_version *version, const struct sim_inodes_change *change)
{
    const bool is_acl = change->xattr == SIM_XATTR_ACL;

    if (change->value == 0 && version->xattrs[change->xattr] == 0)
        return is_acl;
    version->xattrs[change->xattr] = change->value;
    if (is_acl && change->value != 0 && version->attributes.mode != 0)
        version->attributes.mode = sim_inodes_acl_mode(change->value);
    return true;
}

static sim_statuses change_existing(struct sim_inodes *model, const struct sim_inodes_change *change)
{
    struct sim_inode_version version = model->names[change->name];

    if (version.inode == 0)
        return SIM_STATUS_BIT(DFS_NOT_FOUND);
    if (change->verb == SIM_INODES_REMOVE) {
        name_drop(model, change->name);
        return OK;
    }
    if (change->verb == SIM_INODES_SET_PROPERTY) {
        version.property = change->property;
    } else if (change->verb == SIM_INODES_SET_ATTRIBUTES) {
        version.attributes = change->attributes;
        version.xattrs[SIM_XATTR_CAPABILITY] = 0;
    } else if (!set_xattr(&version, change)) {
        return SIM_STATUS_BIT(DFS_NO_XATTR);
    }
    share(model, version);
    return OK;
}

static sim_statuses apply(struct sim_inodes *model, const struct sim_inodes_change *change)
{
    switch (change->verb) {
    case SIM_INODES_PUT:
        return put(model, change);
    case SIM_INODES_EDIT:
    case SIM_INODES_REPLACE:
        DFS_ASSERT(model->descriptors[change->descriptor].inode != 0);
        set_content(model, next_version(model->descriptors[change->descriptor].newest, change),
                    change->verb == SIM_INODES_REPLACE, change->descriptor);
        return OK;
    case SIM_INODES_LINK:
    case SIM_INODES_RENAME:
    case SIM_INODES_EXCHANGE:
        return two_names(model, change);
    case SIM_INODES_MOVE_DIRECTORY:
        return move_directory(model, change);
    case SIM_INODES_RESTORE:
        return restore(model, change);
    case SIM_INODES_PURGE:
        trash_remove(model, change->trashed);
        return OK;
    case SIM_INODES_REMOVE:
    case SIM_INODES_SET_ATTRIBUTES:
    case SIM_INODES_SET_PROPERTY:
    case SIM_INODES_SET_XATTR:
        return change_existing(model, change);
    }
    dfs_unreachable("unexpected change of the inode model");
}

/* Whether the descriptor may depend on this version's name for its access. */
static bool reads_from(const struct sim_descriptor *open, const struct sim_inode_version *version)
{
    return version->inode != 0 &&
           (version->inode == open->inode || sim_bytes_set_has(&open->visible, version->content));
}

static bool moves_away(const struct sim_inodes *model, const struct sim_descriptor *open, uint32_t from, uint32_t to)
{
    return reads_from(open, &model->names[from]) && allows(model, from, SIM_ACCESS_READ) &&
           !allows(model, to, SIM_ACCESS_READ);
}

/* Only a move ends the guest's access to an open file. A directory takes its trash along, and a restore moves a version
 * out of the trash. */
static bool ends_access(const struct sim_inodes *model, const struct sim_descriptor *open,
                        const struct sim_inodes_change *change)
{
    if (change->verb == SIM_INODES_MOVE_DIRECTORY)
        return (open->names >> change->name & 1) != 0 && (change->access & SIM_ACCESS_READ) == 0;
    if (change->verb == SIM_INODES_RESTORE)
        return reads_from(open, &model->trash[change->trashed].version) &&
               !allows(model, change->name, SIM_ACCESS_READ) &&
               sim_inodes_names(model, open->inode, SIM_ACCESS_READ) == 0;
    if (change->verb == SIM_INODES_EXCHANGE && moves_away(model, open, change->to_name, change->name))
        return true;
    return (change->verb == SIM_INODES_RENAME || change->verb == SIM_INODES_EXCHANGE) &&
           moves_away(model, open, change->name, change->to_name);
}

static void follow_access(const struct sim_inodes *model, const struct sim_inodes_change *change,
                          struct sim_inodes *after)
{
    for (struct sim_descriptor *open = after->descriptors; open < after->descriptors + SIM_INODES_DESCRIPTORS; open++) {
        if (open->inode == 0 || !open->is_guest)
            continue;
        for (uint32_t name = 0; name < SIM_INODES_NAMES; name++)
            open->names |= (uint32_t)reads_from(open, &model->names[name]) << name;
        open->may_be_denied |= ends_access(model, open, change);
    }
}

static bool is_in_scope(const struct sim_inodes *model, const struct sim_inodes_change *change)
{
    switch ((int)change->verb) {
    case SIM_INODES_EDIT:
    case SIM_INODES_REPLACE:
        return true;
    case SIM_INODES_LINK:
        return allows(model, change->name, SIM_ACCESS_BOTH) && allows(model, change->to_name, SIM_ACCESS_WRITE);
    case SIM_INODES_RENAME:
    case SIM_INODES_EXCHANGE:
        return allows(model, change->name, SIM_ACCESS_WRITE) && allows(model, change->to_name, SIM_ACCESS_WRITE);
    case SIM_INODES_MOVE_DIRECTORY:
        return allows(model, change->name, SIM_ACCESS_WRITE) && (change->access & SIM_ACCESS_WRITE) != 0;
    default:
        return allows(model, change->name, SIM_ACCESS_WRITE);
    }
}

static bool exceeds_quota(const struct sim_inodes *model, const struct sim_inodes *after)
{
    const struct dfs_w_quota from = sim_inodes_usage(model);
    const struct dfs_w_quota to = sim_inodes_usage(after);

    return (to.files > from.files && to.files > to.files_max) || (to.bytes > from.bytes && to.bytes > to.bytes_max);
}

static void disclose(struct sim_inodes *model)
{
    for (uint32_t name = 0; name < SIM_INODES_NAMES; name++) {
        if (model->names[name].inode != 0 && allows(model, name, SIM_ACCESS_READ))
            set_add(&model->disclosed, model->names[name].content);
    }
    for (uint32_t i = 0; i < model->trash_count; i++) {
        if (allows(model, model->trash[i].name, SIM_ACCESS_READ))
            set_add(&model->disclosed, model->trash[i].version.content);
    }
}

/* A pinned inode without a name keeps the scope of its last one, so the guest may see its later edits. */
static void disclose_nameless(struct sim_inodes *model, const struct sim_inodes_change *change)
{
    if (change->verb == SIM_INODES_EDIT &&
        sim_inodes_names(model, model->descriptors[change->descriptor].inode, SIM_ACCESS_NONE) == 0)
        set_add(&model->disclosed, change->content);
}

sim_statuses sim_inodes_change(const struct sim_inodes *model, const struct sim_inodes_change *change,
                               struct sim_inodes *ret_after)
{
    DFS_ASSERT(model->trash_count < SIM_INODES_TRASH || change->verb == SIM_INODES_PURGE);
    *ret_after = *model;
    sim_statuses statuses = apply(ret_after, change);

    if (change->is_guest && !is_in_scope(model, change))
        return DENIED;
    if (exceeds_quota(model, ret_after) && change->may_overdraw)
        statuses |= SIM_STATUS_BIT(DFS_QUOTA_EXCEEDED);
    else if (exceeds_quota(model, ret_after))
        statuses = both(statuses, SIM_STATUS_BIT(DFS_QUOTA_EXCEEDED));
    follow_access(model, change, ret_after);
    for (uint32_t name = 0; name < SIM_INODES_NAMES; name++) {
        if (ret_after->names[name].inode != 0)
            set_add(&ret_after->held[name], ret_after->names[name].content);
    }
    if (!change->is_guest) {
        disclose(ret_after);
        disclose_nameless(ret_after, change);
    } else if (change->content != NULL) {
        set_add(&ret_after->disclosed, change->content);
    }
    return statuses;
}
