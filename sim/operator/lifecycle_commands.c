/* The steps of the lifecycle that change names, the trash, attributes and quotas. */
#include "sim/operator/lifecycle_internal.h"

#include "core/base/assert.h"
#include "sim/operator/quotas.h"

#include <string.h>

#define SEND(console, NAME, name, ...) \
    sim_console_call(console, DFS_CLIENT_##NAME, &(struct dfs_m_##name){__VA_ARGS__}, sizeof(struct dfs_m_##name))

static const char *const verbs[] = {[SIM_INODES_PUT] = "uploads",
                                    [SIM_INODES_LINK] = "links",
                                    [SIM_INODES_RENAME] = "renames",
                                    [SIM_INODES_EXCHANGE] = "exchanges",
                                    [SIM_INODES_MOVE_DIRECTORY] = "moves the directory of",
                                    [SIM_INODES_REMOVE] = "removes",
                                    [SIM_INODES_RESTORE] = "restores",
                                    [SIM_INODES_PURGE] = "purges",
                                    [SIM_INODES_SET_ATTRIBUTES] = "sets the attributes of",
                                    [SIM_INODES_SET_PROPERTY] = "sets a property of",
                                    [SIM_INODES_SET_XATTR] = "changes an extended attribute of"};

static bool has_two_names(enum sim_inodes_verb verb)
{
    return verb == SIM_INODES_LINK || verb == SIM_INODES_RENAME || verb == SIM_INODES_EXCHANGE;
}

static struct sim_console *begin(struct sim_lifecycle *life, const struct sim_inodes_change *change)
{
    const bool has_two = has_two_names(change->verb);

    life_subject(life, "the %s %s %s%s%s", change->is_guest ? "guest" : "owner", verbs[change->verb],
                 life->paths[change->name], has_two ? " to " : "", has_two ? life->paths[change->to_name] : "");
    life_predict(life, change);
    return change->is_guest ? &life->guest : life->owner;
}

/* The guest mostly stays within its scope. */
static struct sim_inodes_change draw_change(struct sim_lifecycle *life, enum sim_inodes_verb verb)
{
    struct sim_inodes_change change = {.verb = verb, .is_guest = life_draw(life, 5) < 2};
    const enum sim_access access = change.is_guest && life_draw(life, 8) != 0 ? SIM_ACCESS_WRITE : SIM_ACCESS_NONE;

    change.name = life_draw_name(life, access, true);
    do
        change.to_name = life_draw_name(life, access, verb != SIM_INODES_LINK && life_draw(life, 3) != 0);
    while (change.to_name == change.name);
    return change;
}

/* Version 0 means the one that was removed last. */
static uint64_t number_of(struct sim_lifecycle *life, uint32_t trashed)
{
    const struct sim_trashed *trash = life->model.trash;

    for (uint32_t i = trashed + 1; i < life->model.trash_count; i++) {
        if (trash[i].name == trash[trashed].name)
            return trash[trashed].number;
    }
    return life_draw(life, 2) == 0 ? trash[trashed].number : 0;
}

static enum dfs_status send(struct sim_lifecycle *life, struct sim_console *console,
                            const struct sim_inodes_change *change)
{
    const struct dfs_text path = dfs_text_of(life->paths[change->name]);
    const struct dfs_text to_path = dfs_text_of(life->paths[change->to_name]);
    const bool is_plain = life_draw(life, 2) == 0; /* as dfs mv and dfs rm send them */
    char value[16];

    switch ((int)change->verb) {
    case SIM_INODES_LINK:
        return SEND(console, LINK, link, .path = path, .to_path = to_path);
    case SIM_INODES_RENAME:
        return is_plain ? SEND(console, MOVE, move, .path = path, .to_path = to_path)
                        : SEND(console, RENAME, rename, .path = path, .to_path = to_path);
    case SIM_INODES_EXCHANGE:
        return SEND(console, EXCHANGE, exchange, .path = path, .to_path = to_path);
    case SIM_INODES_REMOVE:
        return is_plain ? SEND(console, REMOVE, remove, .path = path)
                        : SEND(console, UNLINK, unlink, .path = path, .kind = DFS_KIND_FILE);
    case SIM_INODES_RESTORE:
        return SEND(console, RESTORE, restore, .path = path, .version = number_of(life, change->trashed));
    case SIM_INODES_PURGE:
        return SEND(console, PURGE, purge, .path = path, .version = number_of(life, change->trashed));
    case SIM_INODES_SET_ATTRIBUTES:
        return SEND(console, SET_ATTRIBUTES, set_attributes, .path = path, .sets = DFS_SETS_ALL,
                    .attributes = change->attributes);
    case SIM_INODES_SET_PROPERTY:
        (void)snprintf(value, sizeof value, "%u", change->property);
        return SEND(console, SET_PROPERTIES, set_properties, .path = path, .properties_count = 1,
                    .properties = &(struct dfs_w_property){dfs_text_of("step"), dfs_text_of(value)});
    case SIM_INODES_SET_XATTR: {
        const struct dfs_xattr xattr = life_xattr_of(change);

        return life_send_xattr(console, path, &xattr, change->value == 0);
    }
    default:
        dfs_unreachable("unexpected command of the lifecycle");
    }
}

static uint64_t entry_of(struct sim_lifecycle *life, uint32_t name)
{
    const struct dfs_m_looked *looked =
        SIM_REQUEST(life->owner, DFS_OK, LOOK, look, .path = dfs_text_of(life->paths[name]));

    return looked != NULL ? looked->item.entry : 0;
}

/* The model tells by the inode number whether a restore has continued the inode that has this name. */
static void learn_entry(struct sim_lifecycle *life, uint32_t name)
{
    const uint32_t inode = life->model.names[name].inode;
    struct dfs_why why;

    if (inode == 0 || life->model.entries[inode] != 0 || life_has_failed(life))
        return;
    if (!sim_inodes_judge_entry(&life->model, inode, entry_of(life, name), &why))
        sim_console_mismatch(life->owner, "%s: %s", life->paths[name], why.text);
}

void life_command(struct sim_lifecycle *life, struct sim_inodes_change change)
{
    if (change.verb == SIM_INODES_RESTORE && change.is_guest)
        learn_entry(life, change.name);
    struct sim_console *console = begin(life, &change);

    if (life_has_failed(life))
        return;
    const enum dfs_status status = send(life, console, &change);

    if (status == DFS_OK && change.verb == SIM_INODES_RESTORE) {
        change.entry = entry_of(life, change.name);
        life_predict(life, &change);
    }
    (void)life_outcome(life, status);
    life_survey(life);
}

static void command_or_mount(struct sim_lifecycle *life, struct sim_inodes_change change)
{
    if (life_draw(life, 3) != 0 || !life_try_mount(life, &change))
        life_command(life, change);
}

void life_put_at(struct sim_lifecycle *life, uint32_t name, bool is_guest)
{
    const struct life_write all = {.bytes = 16 + life_draw(life, LIFE_NEW_BYTES_MAX),
                                   .key = life_draw(life, UINT32_MAX)};
    struct sim_inodes_change change = {.verb = SIM_INODES_PUT, .is_guest = is_guest, .name = name};

    change.content = life_content(life, NULL, &all, 1, true);
    if (life_draw(life, 2) == 0)
        change.attributes = life_draw_attributes(life);
    const struct dfs_client_put put = {.path = life->paths[change.name],
                                       .size_bytes = all.bytes,
                                       .ack = DFS_ACK_ALL,
                                       .durability = DFS_DURABILITY_SYNC,
                                       .rereadable = true,
                                       .sets = change.attributes.mode != 0 ? DFS_SETS_ALL : 0,
                                       .attributes = change.attributes};
    struct sim_console *console = begin(life, &change);

    console->file = (struct sim_console_file){.key = all.key, .size_bytes = all.bytes};
    (void)life_outcome(life, sim_console_call(console, DFS_CLIENT_PUT, &put, sizeof put));
    life_survey(life);
}

void life_put(struct sim_lifecycle *life)
{
    const struct sim_inodes_change change = draw_change(life, SIM_INODES_PUT);

    life_put_at(life, life_draw(life, 2) == 0 ? change.name : change.to_name, change.is_guest);
}

void life_link(struct sim_lifecycle *life)
{
    const struct sim_inodes_change change = draw_change(life, SIM_INODES_LINK);

    /* As ln -f does. Otherwise the names would soon all be taken. */
    if (life->model.names[change.to_name].inode != 0 && life_draw(life, 4) != 0)
        life_command(life, (struct sim_inodes_change){
                               .verb = SIM_INODES_REMOVE, .is_guest = change.is_guest, .name = change.to_name});
    command_or_mount(life, change);
}

void life_rename(struct sim_lifecycle *life)
{
    command_or_mount(life, draw_change(life, life_draw(life, 4) == 0 ? SIM_INODES_EXCHANGE : SIM_INODES_RENAME));
}

void life_remove(struct sim_lifecycle *life)
{
    command_or_mount(life, draw_change(life, SIM_INODES_REMOVE));
}

void life_annotate(struct sim_lifecycle *life)
{
    struct sim_inodes_change change =
        draw_change(life, life_draw(life, 2) == 0 ? SIM_INODES_SET_ATTRIBUTES : SIM_INODES_SET_PROPERTY);

    change.attributes = life_draw_attributes(life);
    change.property = life->step;
    command_or_mount(life, change);
}

void life_change_trashed(struct sim_lifecycle *life, enum sim_inodes_verb verb, uint32_t trashed)
{
    const uint32_t name = life->model.trash[trashed].name;
    const bool may_write = (life->model.access[name] & SIM_ACCESS_WRITE) != 0;
    struct sim_inodes_change change = {
        .verb = verb, .is_guest = life_draw(life, may_write ? 2 : 8) == 0, .name = name, .trashed = trashed};

    if (verb == SIM_INODES_PURGE)
        life_read_trashed(life, trashed);
    else if (change.is_guest)
        change.can_read = life_guest_reads(life, trashed);
    life_command(life, change);
    if (verb == SIM_INODES_RESTORE)
        life_ask(life, name);
}

/* Mostly a recent version, which a program may still have open. */
static void change_trashed(struct sim_lifecycle *life, enum sim_inodes_verb verb)
{
    const uint32_t count = life->model.trash_count;

    if (count > 0)
        life_change_trashed(life, verb, count - 1 - life_draw(life, 1 + life_draw(life, count)));
}

void life_restore(struct sim_lifecycle *life)
{
    change_trashed(life, SIM_INODES_RESTORE);
}

void life_purge(struct sim_lifecycle *life)
{
    change_trashed(life, SIM_INODES_PURGE);
}

void life_purge_at(struct sim_lifecycle *life, uint32_t trashed)
{
    life_read_trashed(life, trashed);
    life_command(life, (struct sim_inodes_change){
                           .verb = SIM_INODES_PURGE, .name = life->model.trash[trashed].name, .trashed = trashed});
}

void life_make_room(struct sim_lifecycle *life)
{
    if (life->model.trash_count + 1 >= SIM_INODES_TRASH)
        life_purge_at(life, 0);
}

void life_move_directory(struct sim_lifecycle *life)
{
    const enum sim_access from = life->model.access[LIFE_NESTED];
    const struct sim_inodes_change change = {.verb = SIM_INODES_MOVE_DIRECTORY,
                                             .is_guest = life_draw(life, 2) == 0,
                                             .name = LIFE_NESTED,
                                             .access = from == SIM_ACCESS_BOTH ? SIM_ACCESS_WRITE : SIM_ACCESS_BOTH};
    struct sim_console *console = begin(life, &change);
    char path[LIFE_PATH_BYTES];

    (void)snprintf(path, sizeof path, "%s%s", life_zone(change.access),
                   life->paths[LIFE_NESTED] + strlen(life_zone(from)));
    const struct dfs_text to_path = {path, (uint32_t)(strrchr(path, '/') - path)};

    if (life_outcome(life,
                     SEND(console, RENAME, rename, .path = life_directory(life, LIFE_NESTED), .to_path = to_path)))
        memcpy(life->paths[LIFE_NESTED], path, sizeof path);
    life_survey(life);
}

/* An idle mount learns of the first quota when it renews its session, and accepts any write until then. */
#define QUOTA_NOTICE_NS (2500 * DFS_MILLISECONDS)

/* A quota is full or nearly so when it is set, and the next call removes it. */
void life_set_quota(struct sim_lifecycle *life)
{
    struct sim_inodes *model = &life->model;
    const struct dfs_w_quota usage = sim_inodes_usage(model);
    const bool sets = model->files_max == DFS_UNLIMITED && model->bytes_max == DFS_UNLIMITED;
    const bool limits_files = life_draw(life, 3) == 0;

    /* With --posix, a quota may refuse a write after the file was created or truncated. The model has no such state. */
    if (sets && (life->programs[LIFE_OWNER_MOUNT].is_posix || life->programs[LIFE_GUEST_MOUNT].is_posix))
        return;
    life_subject(life, "the owner %s the quota", sets ? "sets" : "removes");
    model->files_max = sets && limits_files ? usage.files : DFS_UNLIMITED;
    model->bytes_max = sets && !limits_files ? usage.bytes + life_draw(life, LIFE_NEW_BYTES_MAX) : DFS_UNLIMITED;
    sim_quota_set(life->owner, life_zone(SIM_ACCESS_BOTH), model->files_max, model->bytes_max);
    if (sets)
        sim_console_sleep(life->owner, QUOTA_NOTICE_NS);
}
