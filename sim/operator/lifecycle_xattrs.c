/* The steps of the lifecycle that set and read ACLs, capabilities and trusted attributes. */
#include "sim/operator/lifecycle_internal.h"

#include "core/base/assert.h"

#include <string.h>

/* Linux's encoding of u::,u:NUMBER:6,g::4,m::,o:: */
#define ACL_HEADER_BYTES 4
#define ACL_ENTRY_BYTES 8
#define ACL_ENTRIES 5
#define ACL_PERMISSIONS(entry) (ACL_HEADER_BYTES + (entry) * ACL_ENTRY_BYTES + 2)

static const char *const names[] = {[SIM_XATTR_ACL] = DFS_XATTR_ACCESS_ACL,
                                    [SIM_XATTR_CAPABILITY] = DFS_XATTR_CAPABILITY,
                                    [SIM_XATTR_TRUSTED] = DFS_XATTR_TRUSTED_PREFIX "step"};

static struct dfs_xattr acl_of(const char *name, uint32_t number, uint32_t mode)
{
    static const uint8_t tags[ACL_ENTRIES] = {0x01, 0x02, 0x04, 0x10, 0x20};
    const uint32_t permissions[ACL_ENTRIES] = {mode >> 6, 6, 4, mode >> 3, mode};
    struct dfs_xattr acl = {.value = {2}, .value_bytes = ACL_HEADER_BYTES + ACL_ENTRIES * ACL_ENTRY_BYTES};

    (void)snprintf(acl.name, sizeof acl.name, "%s", name);
    for (size_t i = 0; i < ACL_ENTRIES; i++) {
        uint8_t *entry = acl.value + ACL_HEADER_BYTES + i * ACL_ENTRY_BYTES;

        entry[0] = tags[i];
        entry[2] = permissions[i] & 7;
        for (size_t byte = 0; byte < sizeof number; byte++)
            entry[4 + byte] = i == 1 ? (uint8_t)(number >> (8 * byte)) : UINT8_MAX;
    }
    return acl;
}

static uint32_t mode_of(const struct dfs_xattr *acl)
{
    return (uint32_t)(acl->value[ACL_PERMISSIONS(0)] << 6 | acl->value[ACL_PERMISSIONS(3)] << 3 |
                      acl->value[ACL_PERMISSIONS(4)]);
}

static struct dfs_xattr xattr_of(enum sim_xattr kind, uint32_t number, uint32_t mode)
{
    struct dfs_xattr xattr = {.value_bytes = 0};

    if (kind == SIM_XATTR_ACL)
        return acl_of(names[kind], number, mode);
    (void)snprintf(xattr.name, sizeof xattr.name, "%s", names[kind]);
    xattr.value_bytes = (size_t)snprintf((char *)xattr.value, sizeof xattr.value, "%u", number);
    return xattr;
}

struct dfs_xattr life_xattr_of(const struct sim_inodes_change *change)
{
    return xattr_of(change->xattr, change->value, sim_inodes_acl_mode(change->value));
}

enum dfs_status life_send_xattr(struct sim_console *console, struct dfs_text path, const struct dfs_xattr *xattr,
                                bool removes)
{
    struct dfs_xattrs_text text;
    const enum dfs_status status = dfs_xattr_encode(xattr->name, xattr->value, removes ? 0 : xattr->value_bytes, &text);
    const struct dfs_m_set_xattr set = {
        .path = path, .action = removes ? DFS_XATTR_REMOVE : DFS_XATTR_SET, .xattr = dfs_xattrs_view(&text)};

    DFS_ASSERT(status == DFS_OK);
    return sim_console_call(console, DFS_CLIENT_SET_XATTR, &set, sizeof set);
}

/* Reading ---------------------------------------------------------------------------------------------------------- */

static void judge(struct sim_lifecycle *life, const char *reader, uint32_t name, enum sim_xattr kind,
                  struct dfs_text all)
{
    const struct sim_inode_version *version = &life->model.names[name];
    const uint32_t number = version->xattrs[kind];
    const uint32_t mode = version->attributes.mode;
    struct dfs_xattr found = {.value_bytes = 0};
    const bool has_it = dfs_xattrs_find(all, names[kind], &found);
    const struct dfs_xattr expected = xattr_of(kind, number, mode != 0 ? mode : mode_of(&found));

    if (has_it != (number != 0))
        sim_console_mismatch(life->owner, "%s: %s finds %s %s", life->paths[name], reader,
                             has_it ? "an unexpected" : "no", names[kind]);
    else if (has_it &&
             (found.value_bytes != expected.value_bytes || memcmp(found.value, expected.value, found.value_bytes) != 0))
        sim_console_mismatch(life->owner, "%s: %s finds the wrong %s; expected number %u, and the mode %04o",
                             life->paths[name], reader, names[kind], number, mode);
}

void life_read_xattrs(struct sim_lifecycle *life, uint32_t name)
{
    if (life->model.names[name].inode == 0)
        return;
    const struct dfs_m_xattrs_done *done =
        SIM_REQUEST(life->owner, DFS_OK, XATTRS, xattrs, .path = dfs_text_of(life->paths[name]));

    for (enum sim_xattr kind = 0; done != NULL && kind < SIM_XATTRS; kind++)
        judge(life, "the owner", name, kind, done->xattrs);
}

/* What the kernel asks for in its own checks (`class` not 0) may be as old as the mode. */
static void read_on_mount(struct sim_lifecycle *life, struct life_program *program, uint32_t name, unsigned class)
{
    struct sim_program *calls = &program->calls;
    const char *host = calls->node.config.files.host;

    /* Before each write the kernel asks for the capability, only to remove it, so a writer's may be of any age. */
    if (class == DFS_XATTRS_CAPABILITY && program->use != LIFE_READS &&
        life->model.descriptors[program - life->programs].inode == life->model.names[name].inode)
        class = 0;
    life_subject(life, "%s reads the extended attributes of %s", host, life->paths[name]);
    const uint64_t node = life_look_up(life, program, name);

    if (node == 0 || !sim_program_expect(calls, "getxattr", SIM_CALL(calls, GET_XATTRS, get_xattrs, node, class)))
        return;
    for (enum sim_xattr kind = 0; kind < SIM_XATTRS; kind++) {
        if (class == 0 || class == dfs_xattr_class(names[kind]))
            judge(life, host, name, kind, dfs_xattrs_view(&calls->xattrs));
    }
}

/* Changes ---------------------------------------------------------------------------------------------------------- */

static uint32_t draw_value(struct sim_lifecycle *life)
{
    return life->step << 6 | life_draw(life, 1 << 6);
}

static struct sim_inodes_change draw_change(struct sim_lifecycle *life, uint32_t name)
{
    struct sim_inodes_change change = {.verb = SIM_INODES_SET_XATTR, .is_guest = life_draw(life, 3) == 0, .name = name};

    change.xattr = (enum sim_xattr)life_draw(life, SIM_XATTRS);
    change.value = life_draw(life, 5) == 0 ? 0 : draw_value(life);
    return change;
}

void life_set_xattr(struct sim_lifecycle *life)
{
    const struct sim_inodes_change change = draw_change(life, life_draw_name(life, SIM_ACCESS_NONE, true));

    if (life_draw(life, 2) == 0 || !life_try_mount(life, &change))
        life_command(life, change);
}

/* A mount has the attributes in its cache while a command or a mount changes them. */
void life_change_cached_xattrs(struct sim_lifecycle *life)
{
    static const unsigned classes[] = {0, 0, DFS_XATTRS_ACL, DFS_XATTRS_CAPABILITY};
    struct life_program *program = &life->programs[life_draw(life, 2) == 0 ? LIFE_OWNER_MOUNT : LIFE_GUEST_MOUNT];
    const uint32_t name = life_draw_name(life, program->is_guest ? SIM_ACCESS_BOTH : SIM_ACCESS_NONE, true);
    const unsigned class = classes[life_draw(life, sizeof classes / sizeof classes[0])];
    const uint32_t choice = life_draw(life, 6);
    struct sim_inodes_change change = draw_change(life, name);

    if (life_draw(life, 2) == 0) { /* a directory is leased only to a mount that keeps using it */
        read_on_mount(life, program, name, 0);
        sim_console_sleep(life->owner, 100 * DFS_MILLISECONDS);
    }
    read_on_mount(life, program, name, 0);
    program->calls.keeps_nodes = true;
    if (choice == 0) {
        change.verb = SIM_INODES_SET_ATTRIBUTES;
        change.attributes = life_draw_attributes(life);
    }
    if (choice == 1)
        life_put_at(life, name, false);
    else if (life_draw(life, 2) == 0 || !life_try_mount(life, &change))
        life_command(life, change);
    program->calls.keeps_nodes = false;
    if (class != 0)
        sim_console_sleep(life->owner, program->calls.node.config.files.keep_ns);
    read_on_mount(life, program, name, class);
    sim_program_forget(&program->calls);
}

void life_set_default_acl(struct sim_lifecycle *life)
{
    const struct dfs_text directory = life_directory(life, life_draw(life, SIM_INODES_NAMES));
    const uint32_t number = life_draw(life, 4) == 0 ? 0 : draw_value(life);
    const struct dfs_xattr acl = acl_of(DFS_XATTR_DEFAULT_ACL, number, sim_inodes_acl_mode(number));

    life_subject(life, "the owner %s the default ACL of %.*s", number != 0 ? "sets" : "removes", (int)directory.count,
                 directory.at);
    (void)sim_console_status(life->owner, "SET_XATTR", life_send_xattr(life->owner, directory, &acl, number == 0),
                             DFS_OK);
    for (uint32_t name = 0; name < SIM_INODES_NAMES; name++) {
        if (dfs_text_equal(life_directory(life, name), directory))
            life->model.default_acls[name] = number;
    }
}
