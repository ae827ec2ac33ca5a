/* The steps of the lifecycle that programs make through mounts and libdfs. Each program has at most one open file. */
#include "sim/operator/lifecycle_internal.h"

#include "core/base/assert.h"
#include "core/base/minmax.h"
#include "sim/model/content.h"

#include <string.h>

#define WRITE_BYTES_MIN 8 /* so that no two versions have the same bytes */
#define WRITE_BYTES_MAX 300
#define STAGE_BYTES 10000000

static uint32_t place_of(const struct sim_lifecycle *life, const struct life_program *program)
{
    return (uint32_t)(program - life->programs);
}

static struct sim_descriptor *descriptor_of(struct sim_lifecycle *life, const struct life_program *program)
{
    return &life->model.descriptors[place_of(life, program)];
}

static const char *name_of(const struct life_program *program)
{
    return program->calls.node.config.files.host;
}

/* With small bounds, these small files are patched, streamed and compacted as large ones are. */
static struct dfs_files_config config_of(struct sim_lifecycle *life, const struct life_program *program)
{
    struct dfs_files_config config =
        program->is_mount ? sim_cluster_mount_config(life->run->cluster, &life->owner->node.config.client)
                          : sim_cluster_library_config(life->run->cluster, &life->owner->node.config.client);

    config.root = program->root;
    config.ack = DFS_ACK_ALL;
    config.durability = DFS_DURABILITY_SYNC;
    config.commits_all_by_time = false;
    config.writes_behind = program->writes_behind;
    config.is_posix = program->is_posix;
    config.has_acls = program->is_mount && life->has_acls;
    config.stage_bytes = STAGE_BYTES;
    config.bounds = DFS_FILES_BOUNDS;
    config.bounds.clone = 1;
    config.bounds.burst = 1;
    if (life_draw(life, 4) != 0) {
        config.bounds.whole = 0;
        config.bounds.repeat_pins = 1;
        config.bounds.fill = config.bounds.read_whole = 1 + life_draw(life, LIFE_NEW_BYTES_MAX);
        config.bounds.compact = 1000 + life_draw(life, LIFE_FILE_BYTES_MAX);
    }
    if (life_draw(life, 2) == 0)
        config.bounds.plans = 0;
    (void)snprintf(config.host, sizeof config.host, "%s-%s%s", program->is_guest ? "guest" : "owner",
                   program->is_mount ? "mount" : "libdfs",
                   !life->has_acls     ? ""
                   : program->is_posix ? "-posix"
                                       : "-2");
    return config;
}

void life_programs_start(struct sim_lifecycle *life, const struct dfs_client_token tokens[2])
{
    const uint32_t first = life->has_acls ? SIM_INODES_DESCRIPTORS : 0;

    life->programs = life->started + first;
    for (uint32_t i = 0; i < SIM_INODES_DESCRIPTORS; i++) {
        struct life_program *program = &life->programs[i];

        program->is_guest = i == LIFE_GUEST_MOUNT || i == LIFE_GUEST_LIBRARY;
        program->is_mount = i == LIFE_OWNER_MOUNT || i == LIFE_GUEST_MOUNT;
        program->writes_behind = i == LIFE_OWNER_MOUNT && life_draw(life, 4) != 0;
        program->is_posix = program->is_mount && life->has_acls && life_draw(life, 3) == 0;
        (void)snprintf(program->root, sizeof program->root, "%s",
                       i == LIFE_GUEST_MOUNT ? life_zone(SIM_ACCESS_BOTH) : "");
        const struct dfs_files_config config = config_of(life, program);

        sim_program_start(&program->calls, life->owner, first + i, &config, &tokens[program->is_guest]);
        if (program->is_mount)
            (void)sim_program_expect(&program->calls, "mounting",
                                     SIM_CALL(&program->calls, GET_ATTRIBUTES, node, DFS_NODE_ROOT));
    }
}

/* Names ------------------------------------------------------------------------------------------------------------ */

static struct dfs_files_name walk(struct sim_lifecycle *life, struct life_program *program, uint32_t name)
{
    const size_t root_bytes = strlen(program->root);

    DFS_ASSERT(strncmp(life->paths[name], program->root, root_bytes) == 0);
    return sim_program_walk(&program->calls, life->paths[name] + root_bytes + (root_bytes > 0));
}

/* Returns the node of the name; 0: it does not exist. */
static uint64_t look_up(struct sim_lifecycle *life, struct life_program *program, struct dfs_files_name at,
                        uint32_t name)
{
    const uint32_t inode = life->model.names[name].inode;
    const enum dfs_status status = SIM_CALL(&program->calls, LOOKUP, name, at.parent, at.name);
    struct dfs_why why;

    if (!sim_console_status(life->owner, "LOOKUP", status, inode != 0 ? DFS_OK : DFS_NOT_FOUND) || inode == 0)
        return 0;
    if (!sim_inodes_judge_entry(&life->model, inode, program->calls.result.attributes.entry, &why))
        sim_console_mismatch(life->owner, "%s: %s", life->paths[name], why.text);
    return program->calls.result.attributes.node;
}

uint64_t life_look_up(struct sim_lifecycle *life, struct life_program *program, uint32_t name)
{
    return look_up(life, program, walk(life, program, name), name);
}

/* The first request after a change must already see it, even if the mount has only queued it. */
static void end_step(struct sim_lifecycle *life, struct life_program *program, uint32_t name)
{
    sim_program_forget(&program->calls);
    if (program->writes_behind)
        life_ask(life, name);
    life_survey(life);
}

/* As the kernel does before a chown. It ignores that there is none. */
static void remove_capability(struct sim_program *calls, uint64_t node)
{
    struct dfs_xattr found;

    if (sim_program_expect(calls, "getxattr", SIM_CALL(calls, GET_XATTRS, get_xattrs, node, DFS_XATTRS_CAPABILITY)) &&
        dfs_xattrs_find(dfs_xattrs_view(&calls->xattrs), DFS_XATTR_CAPABILITY, &found) &&
        SIM_CALL(calls, SET_XATTR, xattr, .node = node, .action = DFS_XATTR_REMOVE, .name = DFS_XATTR_CAPABILITY) !=
            DFS_NO_XATTR)
        (void)sim_program_expect(calls, "removexattr", calls->result.status);
}

static enum dfs_status change_name(struct sim_lifecycle *life, struct life_program *program,
                                   const struct sim_inodes_change *change)
{
    struct sim_program *calls = &program->calls;
    const struct dfs_files_name from = walk(life, program, change->name);
    const uint64_t node = look_up(life, program, from, change->name);

    if (change->verb == SIM_INODES_REMOVE)
        return SIM_CALL(calls, REMOVE, name, from.parent, from.name);
    if (change->verb == SIM_INODES_SET_ATTRIBUTES && life->has_acls)
        remove_capability(calls, node);
    if (change->verb == SIM_INODES_SET_ATTRIBUTES)
        return SIM_CALL(calls, SET_ATTRIBUTES, set, .node = node, .sets = DFS_SETS_ALL,
                        .attributes = change->attributes);
    if (change->verb == SIM_INODES_SET_XATTR) {
        const struct dfs_xattr xattr = life_xattr_of(change);

        return SIM_CALL(calls, SET_XATTR, xattr, .node = node,
                        .action = change->value != 0 ? DFS_XATTR_SET : DFS_XATTR_REMOVE, .name = xattr.name,
                        .value = xattr.value, .value_bytes = change->value != 0 ? xattr.value_bytes : 0);
    }
    const struct dfs_files_name to = walk(life, program, change->to_name);

    (void)look_up(life, program, to, change->to_name);
    if (change->verb == SIM_INODES_LINK)
        return SIM_CALL(calls, LINK, link, node, to.parent, to.name);
    return SIM_CALL(calls, RENAME, rename, from.parent, from.name, to.parent, to.name,
                    .exchanges = change->verb == SIM_INODES_EXCHANGE);
}

bool life_try_mount(struct sim_lifecycle *life, const struct sim_inodes_change *change)
{
    static const char *const calls[] = {
        [SIM_INODES_LINK] = "link",     [SIM_INODES_RENAME] = "rename",          [SIM_INODES_EXCHANGE] = "exchange",
        [SIM_INODES_REMOVE] = "unlink", [SIM_INODES_SET_ATTRIBUTES] = "setattr", [SIM_INODES_SET_XATTR] = "setxattr"};
    struct life_program *program = &life->programs[change->is_guest ? LIFE_GUEST_MOUNT : LIFE_OWNER_MOUNT];
    const struct sim_inodes *model = &life->model;
    const bool has_two = change->verb < SIM_INODES_REMOVE;
    const uint32_t last = has_two ? change->to_name : change->name;

    life_predict(life, change);
    /* A kernel handles missing names and two names of one file by itself. A mount may ignore a missing capability. */
    if (change->verb == SIM_INODES_SET_PROPERTY ||
        (life->permitted &
         (SIM_STATUS_BIT(DFS_NOT_FOUND) | SIM_STATUS_BIT(DFS_EXISTS) | SIM_STATUS_BIT(DFS_NO_XATTR))) != 0 ||
        (has_two && model->names[change->name].inode == model->names[last].inode) ||
        (change->is_guest && (model->access[change->name] & model->access[last]) != SIM_ACCESS_BOTH))
        return false;
    life_subject(life, "%s calls %s on %s%s%s", name_of(program), calls[change->verb], life->paths[change->name],
                 has_two ? " and " : "", has_two ? life->paths[last] : "");
    const enum dfs_status status = change_name(life, program, change);

    life_predict(life, change); /* the lookups have taught the model entries */
    (void)life_outcome(life, status);
    end_step(life, program, last);
    return true;
}

/* Whole files ------------------------------------------------------------------------------------------------------ */

/* Whether a mount has refused the last write for a quota, which the model must predict for the commit. */
static bool is_refused_early(const struct sim_lifecycle *life, const struct life_program *program,
                             enum dfs_status status)
{
    return program->is_mount && status == DFS_QUOTA_EXCEEDED && (life->permitted & SIM_STATUS_BIT(status)) != 0;
}

static enum dfs_status write_one(struct life_program *program, uint64_t handle, struct life_write write, bool appends)
{
    uint8_t bytes[SIM_PROGRAM_BYTES_MAX];
    const struct dfs_files_write call = {
        .handle = handle, .offset = write.offset, .bytes = write.bytes, .appends = appends};

    sim_content_fill(write.key, 0, bytes, write.bytes);
    return sim_program_write(&program->calls, call, bytes);
}

static struct sim_inodes_change draw_file(struct sim_lifecycle *life, const struct life_program *program, uint32_t name,
                                          struct life_write *ret_write)
{
    struct sim_inodes_change change = {.verb = SIM_INODES_PUT, .is_guest = program->is_guest, .name = name};

    *ret_write =
        (struct life_write){.bytes = 16 + life_draw(life, LIFE_NEW_BYTES_MAX), .key = life_draw(life, UINT32_MAX)};
    change.content = life_content(life, NULL, ret_write, 1, true);
    if (life->model.names[name].inode == 0) {
        change.attributes = life_draw_attributes(life);
        change.attributes.modified_ns = 0;
    }
    return change;
}

/* Each piece is shared or written, in any order. `source` has this content. false: a quota has refused one. */
static bool copy_pieces(struct sim_lifecycle *life, struct life_program *program, uint64_t source, uint64_t handle,
                        const struct sim_bytes *content)
{
    const uint32_t cuts[] = {0, life_draw(life, 2) == 0 ? life_draw(life, content->size) : 0, content->size};
    const uint32_t first = life_draw(life, 2);

    for (uint32_t i = 0; i < 2; i++) {
        const uint32_t offset = cuts[i ^ first];
        const uint32_t bytes = cuts[(i ^ first) + 1] - offset;
        const struct dfs_files_write write = {.handle = handle, .offset = offset, .bytes = bytes};

        if (bytes == 0)
            continue;
        enum dfs_status status = life_draw(life, 4) == 0
                                     ? DFS_REFUSED
                                     : SIM_CALL(&program->calls, COPY, copy, source, offset, handle, offset, bytes);

        if (status == DFS_REFUSED)
            status = sim_program_write(&program->calls, write, content->at + offset);
        if (is_refused_early(life, program, status))
            return false;
        if (sim_program_expect(&program->calls, "copy", status))
            SIM_EQUAL(life->owner, program->calls.result.count, bytes);
    }
    return true;
}

/* false: a quota has refused the write. */
static bool write_whole(struct sim_lifecycle *life, struct life_program *program, uint64_t handle,
                        struct life_write write)
{
    const enum dfs_status status = write_one(program, handle, write, false);

    if (is_refused_early(life, program, status))
        return false;
    (void)sim_program_expect(&program->calls, "write", status);
    return true;
}

/* Creates or truncates the file, writes it or copies the handle `source` (0: none), and closes it. */
static enum dfs_status write_and_close(struct sim_lifecycle *life, struct life_program *program,
                                       const struct sim_inodes_change *change, struct dfs_files_name at, uint64_t node,
                                       struct life_write write, uint64_t source)
{
    struct sim_program *calls = &program->calls;
    const struct dfs_files_access access = {.writes = true, .truncates = node != 0};
    const struct dfs_w_attributes *attributes = &change->attributes;
    const enum dfs_status status = node != 0 ? SIM_CALL(calls, OPEN, open, node, access)
                                             : SIM_CALL(calls, CREATE, make, at.parent, at.name, attributes->mode,
                                                        attributes->uid, attributes->gid, .access = access);
    const uint64_t handle = calls->result.handle;

    for (struct life_program *other = life->programs; other < life->programs + SIM_INODES_DESCRIPTORS; other++)
        other->may_be_empty |= program->is_posix && other->is_posix &&
                               descriptor_of(life, other)->inode == life->model.names[change->name].inode;
    if (status != DFS_OK)
        return status;
    const bool is_whole = source != 0 ? copy_pieces(life, program, source, handle, change->content)
                                      : write_whole(life, program, handle, write);

    if (!is_whole) /* a private file must not appear without the refused bytes */
        life->permitted = SIM_STATUS_BIT(DFS_QUOTA_EXCEEDED);
    return sim_program_close_file(calls, handle);
}

/* As cp does. On a posix mount, a quota would leave an empty file, which the model cannot hold. */
static void store(struct sim_lifecycle *life, struct life_program *program, struct sim_inodes_change change,
                  struct life_write write, uint64_t source)
{
    const struct dfs_files_name at = walk(life, program, change.name);
    const uint64_t node = look_up(life, program, at, change.name);

    if (node != 0) { /* unlike an upload, this changes the inode whatever other names it has */
        change.verb = SIM_INODES_REPLACE;
        change.descriptor = place_of(life, program);
        sim_inodes_open(&life->model, change.descriptor, change.name,
                        (struct sim_descriptor){.is_guest = change.is_guest});
    }
    life_predict(life, &change);
    if (!program->is_posix || (life->permitted & SIM_STATUS_BIT(DFS_QUOTA_EXCEEDED)) == 0)
        (void)life_outcome(life, write_and_close(life, program, &change, at, node, write, source));
    if (node != 0)
        descriptor_of(life, program)->inode = 0;
}

void life_copy_file(struct sim_lifecycle *life)
{
    struct life_program *program = &life->programs[life_draw(life, 2) == 0 ? LIFE_OWNER_MOUNT : LIFE_GUEST_MOUNT];
    const enum sim_access access = program->is_guest ? SIM_ACCESS_BOTH : SIM_ACCESS_NONE;
    const uint32_t from = life_draw_name(life, access, true);
    const uint32_t name = life_draw_name(life, access, life_draw(life, 2));
    const struct sim_inode_version source = life->model.names[from];
    struct life_write write;
    struct sim_inodes_change change = draw_file(life, program, name, &write);

    if (source.inode == 0 || source.inode == life->model.names[name].inode)
        return;
    change.content = life_content_of(life, source.content->at, source.content->size);
    life_predict(life, &change);
    if (descriptor_of(life, program)->inode != 0)
        return;
    life_subject(life, "%s copies %s to %s", name_of(program), life->paths[from], life->paths[name]);
    const uint64_t node = life_look_up(life, program, from);

    if (sim_program_expect(&program->calls, "open", SIM_CALL(&program->calls, OPEN, open, node, {.reads = true}))) {
        const uint64_t handle = program->calls.result.handle;

        store(life, program, change, write, handle);
        (void)sim_program_close_file(&program->calls, handle);
    }
    end_step(life, program, name);
    life_read(life, name);
}

void life_store_file(struct sim_lifecycle *life)
{
    struct life_program *program = &life->programs[life_draw(life, SIM_INODES_DESCRIPTORS)];
    const uint32_t name =
        life_draw_name(life, program->is_guest ? SIM_ACCESS_BOTH : SIM_ACCESS_NONE, life_draw(life, 2));
    struct life_write write;
    const struct sim_inodes_change change = draw_file(life, program, name, &write);

    life_predict(life, &change);
    if (descriptor_of(life, program)->inode != 0)
        return;
    life_subject(life, "%s stores %s", name_of(program), life->paths[name]);
    store(life, program, change, write, 0);
    end_step(life, program, name);
}

static void vacate(struct sim_lifecycle *life, uint32_t name)
{
    if (life->model.names[name].inode != 0)
        life_command(life, (struct sim_inodes_change){.verb = SIM_INODES_REMOVE, .name = name});
    for (uint32_t i = life->model.trash_count; i-- > 0 && !life_has_failed(life);) {
        if (life->model.trash[i].name == name)
            life_purge_at(life, i);
    }
}

/* A new directory comes with its write lease, so write-behind queues the file in it. */
void life_new_directory(struct sim_lifecycle *life)
{
    struct life_program *program = &life->programs[LIFE_OWNER_MOUNT];
    const char *zone = life_zone(life->model.access[LIFE_NESTED]);
    char directory[LIFE_PATH_BYTES - 2];
    struct life_write write;

    vacate(life, LIFE_NESTED);
    const struct sim_inodes_change change = draw_file(life, program, LIFE_NESTED, &write);

    life_predict(life, &change);
    if (life_has_failed(life))
        return;
    life->model.held[LIFE_NESTED] = (struct sim_bytes_set){{0}};
    (void)snprintf(directory, sizeof directory, "%s/%u", zone, life->step);
    for (uint32_t name = 0; name < LIFE_NESTED; name++) {
        if (sim_text_is(life_directory(life, name), zone))
            life->model.default_acls[LIFE_NESTED] = life->model.default_acls[name];
    }
    (void)snprintf(life->paths[LIFE_NESTED], LIFE_PATH_BYTES, "%s/%c", directory, 'a' + LIFE_NESTED);
    life_subject(life, "%s stores %s in a new directory", name_of(program), life->paths[LIFE_NESTED]);
    const struct dfs_files_name at = sim_program_walk(&program->calls, directory);

    (void)sim_program_expect(&program->calls, "mkdir",
                             SIM_CALL(&program->calls, MAKE_FOLDER, make, at.parent, at.name, .mode = 0755));
    store(life, program, change, write, 0);
    if (life_draw(life, 3) != 0) {
        end_step(life, program, LIFE_NESTED);
        return;
    }
    sim_program_forget(&program->calls);
    life_command(
        life, (struct sim_inodes_change){.verb = life_draw(life, 2) == 0 ? SIM_INODES_SET_PROPERTY : SIM_INODES_RENAME,
                                         .name = LIFE_NESTED,
                                         .to_name = life_draw(life, LIFE_NESTED),
                                         .property = life->step});
}

/* As with O_TMPFILE: writes a file without a name, and mostly links it, maybe in another directory. */
void life_store_unnamed(struct sim_lifecycle *life)
{
    struct life_program *program = &life->programs[life_draw(life, 2) == 0 ? LIFE_OWNER_MOUNT : LIFE_GUEST_MOUNT];
    const enum sim_access access = program->is_guest ? SIM_ACCESS_BOTH : SIM_ACCESS_NONE;
    const uint32_t name = life_draw_name(life, access, false);
    struct sim_program *calls = &program->calls;
    struct life_write write;

    if (life->model.names[name].inode != 0)
        life_command(life, (struct sim_inodes_change){.verb = SIM_INODES_REMOVE, .name = name});
    struct sim_inodes_change change = draw_file(life, program, name, &write);

    change.was_unnamed = true;
    change.to_name = life_draw_name(life, access, true);
    life_predict(life, &change);
    if (life_has_failed(life))
        return;
    life_subject(life, "%s writes an unnamed file beside %s, for %s", name_of(program), life->paths[change.to_name],
                 life->paths[name]);
    const uint64_t directory = walk(life, program, change.to_name).parent;
    const struct dfs_w_quota usage = sim_inodes_usage(&life->model);
    const bool is_full = life->model.access[change.to_name] == SIM_ACCESS_BOTH && usage.files >= usage.files_max;
    const enum dfs_status status =
        SIM_CALL(calls, CREATE, make, directory, "", change.attributes.mode, change.attributes.uid,
                 change.attributes.gid, .access.writes = true, .is_unnamed = true);

    /* Like any new file, it needs room in its directory's quota, although it does not count yet. */
    if (!sim_console_status(life->owner, "open", status, is_full ? DFS_QUOTA_EXCEEDED : DFS_OK) || is_full) {
        sim_program_forget(calls);
        return;
    }
    const uint64_t node = calls->result.attributes.node;
    const uint64_t handle = calls->result.handle;

    (void)sim_program_expect(calls, "write", write_one(program, handle, write, false));
    if (life_draw(life, 3) == 0) {
        (void)sim_program_expect(calls, "fsync", SIM_CALL(calls, SYNC, handle, .handle = handle));
        life_survey(life);
    }
    if (life_draw(life, 4) != 0) {
        const struct dfs_files_name to = walk(life, program, name);

        (void)look_up(life, program, to, name);
        life_predict(life, &change);
        (void)life_outcome(life, SIM_CALL(calls, LINK, link, node, to.parent, to.name));
    }
    (void)sim_program_expect(calls, "close", sim_program_close_file(calls, handle));
    end_step(life, program, name);
}

/* Open files ------------------------------------------------------------------------------------------------------- */

static void open_file(struct sim_lifecycle *life, struct life_program *program)
{
    static const char *const uses[] = {"reading", "appending", "overwriting"};
    const uint32_t name = life_draw_name(life, program->is_guest ? SIM_ACCESS_BOTH : SIM_ACCESS_NONE, true);
    struct sim_program *calls = &program->calls;

    program->use = (enum life_use)life_draw(life, 3);
    program->merges ^= !program->is_mount && program->use == LIFE_OVERWRITES;
    life_subject(life, "%s opens %s for %s", name_of(program), life->paths[name], uses[program->use]);
    const uint64_t node = life_look_up(life, program, name);
    const struct dfs_files_access access = {.reads = program->use != LIFE_APPENDS || !program->is_mount,
                                            .writes = program->use != LIFE_READS,
                                            .appends = program->use == LIFE_APPENDS,
                                            .merges = program->merges};

    if (node != 0 && sim_program_expect(calls, "open", SIM_CALL(calls, OPEN, open, node, access))) {
        program->handle = calls->result.handle;
        program->name = name;
        program->may_be_empty = false;
        program->opened = life->model.names[name];
        sim_inodes_open(&life->model, place_of(life, program), name,
                        (struct sim_descriptor){.is_guest = program->is_guest,
                                                .is_fixed = !program->is_mount,
                                                .is_posix = program->is_posix});
    }
    sim_program_forget(calls);
}

/* A copy has the bytes of its source, so several contents may match. Then it is one that the descriptor may see. */
static const struct sim_bytes *content_read(struct sim_lifecycle *life, const struct life_program *program)
{
    const struct sim_program *calls = &program->calls;
    const struct sim_bytes *found = NULL;
    struct dfs_why why;

    for (uint32_t i = 0; i < life->contents_count; i++) {
        if (life->contents[i]->size != calls->bytes_count ||
            memcmp(life->contents[i]->at, calls->bytes, calls->bytes_count) != 0)
            continue;
        found = life->contents[i];
        if (sim_inodes_judge_read(&life->model, place_of(life, program), found, &why))
            break;
    }
    return found;
}

static void read_file(struct sim_lifecycle *life, struct life_program *program)
{
    struct sim_program *calls = &program->calls;
    struct dfs_why why;

    life_subject(life, "%s reads the file that it opened as %s", name_of(program), life->paths[program->name]);
    const enum dfs_status status = SIM_CALL(calls, READ, read, program->handle, 0, LIFE_FILE_BYTES_MAX);
    /* The pin ends with the access, so the version may also have expired. */
    const enum dfs_status expired = program->is_mount ? DFS_IO : DFS_NOT_FOUND;

    if ((status == DFS_DENIED || status == expired) && descriptor_of(life, program)->may_be_denied)
        return;
    if (sim_program_expect(calls, "read", status) && !(program->may_be_empty && calls->bytes_count == 0) &&
        !sim_inodes_judge_read(&life->model, place_of(life, program), content_read(life, program), &why))
        sim_console_mismatch(life->owner, "%s", why.text);
}

/* libdfs commits by path if the file has no name that its account may write. */
static bool falls_back(struct sim_lifecycle *life, const struct life_program *program)
{
    const enum sim_access access = program->is_guest ? SIM_ACCESS_WRITE : SIM_ACCESS_NONE;

    return !program->is_mount && sim_inodes_names(&life->model, descriptor_of(life, program)->inode, access) == 0;
}

/* The manual promises the guest no write to a file that it may not read. Nor does it say which of the edits before a
 * replacement an overwrite brings back, or where the path of a file leads after its directory was moved. */
static bool may_write(struct sim_lifecycle *life, struct life_program *program)
{
    const struct sim_descriptor *open = descriptor_of(life, program);

    if (program->use == LIFE_READS || (open->may_be_denied && program->use == LIFE_OVERWRITES))
        return false;
    if (falls_back(life, program))
        return program->name != LIFE_NESTED;
    if (program->is_guest && sim_inodes_names(&life->model, open->inode, SIM_ACCESS_BOTH) == 0)
        return false;
    return program->use == LIFE_APPENDS ? open->newest.content->size <= LIFE_FILE_BYTES_MAX / 2
                                        : !program->is_mount || !open->was_replaced;
}

/* By path, libdfs stores the whole file that it has overwritten. Appends continue the file that is there, or begin a
 * new one. */
static struct sim_inodes_change commit_of(struct sim_lifecycle *life, struct life_program *program)
{
    const struct sim_inode_version *newest = &descriptor_of(life, program)->newest;
    const struct sim_inode_version *at_path = &life->model.names[program->name];
    const bool appends = program->use == LIFE_APPENDS;
    const bool replaces = !program->is_mount && !appends && falls_back(life, program);
    const struct sim_bytes *base = replaces ? program->opened.content : newest->content;
    struct sim_inodes_change change = {.verb = SIM_INODES_EDIT,
                                       .is_guest = program->is_guest,
                                       .name = program->name,
                                       .descriptor = place_of(life, program),
                                       .may_overdraw = program->is_mount};

    if (falls_back(life, program)) {
        change.verb = SIM_INODES_PUT;
        change.appends = appends;
        change.separates = !appends && at_path->inode != 0 && at_path->content != base;
        change.attributes = newest->attributes;
        change.attributes.modified_ns = 0;
        change.leaves_mode_open = at_path->inode != 0 || descriptor_of(life, program)->has_other_permissions ||
                                  descriptor_of(life, program)->had_xattrs || sim_inodes_has_xattrs(newest);
        if (appends)
            base = at_path->inode != 0 ? at_path->content : NULL;
    }
    change.content = life_content(life, base, program->writes, program->writes_count, appends);
    return change;
}

/* A mount commits appends by time, so only a single one has a predictable version. */
static void write_file(struct sim_lifecycle *life, struct life_program *program)
{
    const uint32_t size = program->opened.content->size;
    const bool appends = program->use == LIFE_APPENDS;

    for (uint32_t left = appends ? 1 : 1 + life_draw(life, LIFE_WRITES_MAX); left > 0; left--) {
        const uint64_t most = appends ? WRITE_BYTES_MAX : dfs_min(size / 2, WRITE_BYTES_MAX);
        const uint32_t bytes =
            (uint32_t)dfs_max(1 + life_draw(life, most), appends ? 2 * WRITE_BYTES_MIN : WRITE_BYTES_MIN);
        const struct life_write write = {appends ? size : life_draw(life, size - bytes), bytes,
                                         life_draw(life, UINT32_MAX)};

        program->writes[program->writes_count++] = write;
        const enum dfs_status status = write_one(program, program->handle, write, appends);

        if (status == DFS_QUOTA_EXCEEDED && appends) {
            const struct sim_inodes_change change = commit_of(life, program);

            life_predict(life, &change);
        }
        if (appends && is_refused_early(life, program, status))
            program->writes_count--;
        else
            (void)sim_program_expect(&program->calls, "write", status);
    }
}

static void close_file(struct sim_lifecycle *life, struct life_program *program, enum dfs_status expected)
{
    (void)sim_console_status(life->owner, "close", sim_program_close_file(&program->calls, program->handle), expected);
    descriptor_of(life, program)->inode = 0;
}

static void finish_file(struct sim_lifecycle *life, struct life_program *program)
{
    life_read_open(life, program);
    life_subject(life, "%s closes the file that it opened as %s", name_of(program), life->paths[program->name]);
    close_file(life, program, DFS_OK);
}

/* libdfs may learn only by a commit that its file was deleted, so a mount that has it open may see that commit too. */
static void finish_on_mounts(struct sim_lifecycle *life, uint32_t inode)
{
    for (struct life_program *other = life->programs; other < life->programs + SIM_INODES_DESCRIPTORS; other++) {
        if (other->is_mount && descriptor_of(life, other)->inode == inode)
            finish_file(life, other);
    }
}

static void commit(struct sim_lifecycle *life, struct life_program *program)
{
    const struct sim_inodes_change change = commit_of(life, program);

    if (change.verb == SIM_INODES_PUT) {
        finish_on_mounts(life, descriptor_of(life, program)->inode);
        sim_inodes_fall_back(&life->model, change.descriptor);
    }
    life_subject(life, "%s syncs the file that it opened as %s", name_of(program), life->paths[program->name]);
    program->writes_count = 0;
    life_predict(life, &change);
    if (change.separates) /* it must not erase another file that has taken the path */
        life->permitted &= ~SIM_STATUS_BIT(DFS_OK);
    /* One with the same bytes may be the open version, restored, or only a copy of it. */
    if (change.verb == SIM_INODES_PUT && !change.appends && life->model.names[program->name].inode != 0)
        life->permitted |= SIM_STATUS_BIT(DFS_PRECONDITION_FAILED);
    const enum dfs_status status = SIM_CALL(&program->calls, SYNC, handle, .handle = program->handle);

    if ((life->permitted & SIM_STATUS_BIT(status)) == 0)
        (void)sim_program_expect(&program->calls, "fsync", status);
    if (life_outcome(life, status))
        program->opened.content = change.content;
    if (status != DFS_OK || change.verb == SIM_INODES_PUT)
        close_file(life, program, status);
    life_survey(life);
}

void life_use_file(struct sim_lifecycle *life)
{
    struct life_program *program = &life->programs[life_draw(life, SIM_INODES_DESCRIPTORS)];
    const uint32_t choice = life_draw(life, 5);

    if (descriptor_of(life, program)->inode == 0) {
        open_file(life, program);
    } else if (program->writes_count > 0) {
        commit(life, program);
    } else if (choice > 0 && may_write(life, program)) {
        life_subject(life, "%s writes to the file that it opened as %s", name_of(program), life->paths[program->name]);
        write_file(life, program);
        if (program->writes_count == 0)
            return;
        /* Only libdfs promises that nothing is committed before the sync. The guest might lose its access. */
        if (program->is_mount || program->is_guest || choice > 2 || program->name == LIFE_NESTED)
            commit(life, program);
    } else if (choice > 2 && program->use != LIFE_APPENDS) {
        read_file(life, program);
    } else {
        finish_file(life, program);
    }
}

bool life_reopen(struct sim_lifecycle *life, struct life_program *program)
{
    if (program->writes_count > 0)
        return false;
    if (descriptor_of(life, program)->inode != 0)
        finish_file(life, program);
    open_file(life, program);
    return descriptor_of(life, program)->inode != 0;
}

void life_read_open(struct sim_lifecycle *life, struct life_program *program)
{
    if (program->use != LIFE_APPENDS)
        read_file(life, program);
}

void life_programs_stop(struct sim_lifecycle *life)
{
    for (struct life_program *program = life->programs; program < life->programs + SIM_INODES_DESCRIPTORS; program++) {
        life_make_room(life);
        life_subject(life, "%s stops", name_of(program));
        if (program->writes_count > 0 && !life_has_failed(life))
            commit(life, program);
        if (descriptor_of(life, program)->inode != 0)
            finish_file(life, program);
        (void)sim_program_call(&program->calls, DFS_FILES_STOP, NULL, 0);
        sim_host_stop(program->calls.node.host);
    }
}
