#include "sim/operator/lifecycle_internal.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "net_sim/prf.h"
#include "sim/model/content.h"
#include "sim/operator/activities.h"
#include "sim/operator/quotas.h"
#include "sim/world/listen.h"

#include <stdarg.h>
#include <string.h>

#define GUEST "lifecycle"
#define GUEST_SCOPE "rw:/" LIFE_TOP "/home w:/" LIFE_TOP "/inbox r:/" LIFE_TOP "/shared"
#define LOGIN_TRIES 30
#define TRASH_KEEP_NS (86400 * DFS_SECONDS)
#define FAULT_ONE_IN 16

static const struct dfs_client_token tokens[] = {{.token = "", .user = "admin", .secret = "password-admin"},
                                                 {.token = "", .user = GUEST, .secret = "password-" GUEST}};

uint32_t life_draw(struct sim_lifecycle *life, uint64_t count)
{
    return (uint32_t)sim_below(sim_world_draw(life->run->world, "operator-lifecycle", life->draws++), count);
}

void life_subject(struct sim_lifecycle *life, const char *format, ...)
{
    char text[sizeof life->owner->subject];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    sim_console_subject(life->owner, "step %u, %s", life->step, text);
    if (!life_has_failed(life))
        sim_tell_called(life->run, life->owner->node.host, life->owner->subject);
}

uint32_t life_draw_name(struct sim_lifecycle *life, enum sim_access access, bool exists)
{
    for (uint32_t tries = 0;;) {
        const uint32_t name = life_draw(life, SIM_INODES_NAMES);

        if ((life->model.access[name] & access) == access &&
            ((life->model.names[name].inode != 0) == exists || ++tries == 8))
            return name;
    }
}

struct dfs_w_attributes life_draw_attributes(struct sim_lifecycle *life)
{
    const uint32_t number = life_draw(life, 0400);

    return (struct dfs_w_attributes){
        .mode = 0400 | number, .uid = 2000 + number, .gid = 3000 + number, .modified_ns = (number + 1) * DFS_SECONDS};
}

const struct sim_bytes *life_content(struct sim_lifecycle *life, const struct sim_bytes *base,
                                     const struct life_write *writes, uint32_t count, bool appends)
{
    const struct dfs_settings *settings = &life->run->cluster->options.settings;
    const struct sim_protection now = {(uint8_t)settings->replication,
                                       settings->data_transport == DFS_SETTING_DATA_TRANSPORT_SEALED};
    struct sim_bytes *content = dfs_alloc_zero(sizeof *content);
    uint32_t end = base != NULL ? base->size : 0;

    DFS_ASSERT(life->contents_count < SIM_INODES_MAX);
    content->number = life->contents_count;
    life->contents[life->contents_count++] = content;
    content->size = end;
    for (uint32_t i = 0; i < count; i++)
        content->size =
            (uint32_t)dfs_max(content->size, (appends ? content->size : writes[i].offset) + writes[i].bytes);
    DFS_ASSERT(content->size > 0 && content->size <= LIFE_FILE_BYTES_MAX);
    content->at = dfs_alloc_zero(content->size);
    content->protections = dfs_alloc_zero_array(content->size, sizeof *content->protections);
    if (base != NULL) {
        memcpy(content->at, base->at, end);
        memcpy(content->protections, base->protections, end * sizeof *content->protections);
    }
    for (const struct life_write *write = writes; write < writes + count; end += write++->bytes) {
        const uint32_t offset = appends ? end : write->offset;

        DFS_ASSERT(offset + write->bytes <= content->size);
        sim_content_fill(write->key, 0, content->at + offset, write->bytes);
        for (uint32_t i = 0; i < write->bytes; i++)
            content->protections[offset + i] = now;
    }
    return content;
}

const struct sim_bytes *life_content_of(struct sim_lifecycle *life, const uint8_t *bytes, uint32_t count)
{
    const struct sim_bytes *content = life_content(life, NULL, &(struct life_write){.bytes = count}, 1, true);

    memcpy(content->at, bytes, count);
    return content;
}

void life_predict(struct sim_lifecycle *life, const struct sim_inodes_change *change)
{
    life->permitted = sim_inodes_change(&life->model, change, &life->after);
}

bool life_outcome(struct sim_lifecycle *life, enum dfs_status status)
{
    if ((life->permitted & SIM_STATUS_BIT(status)) == 0)
        sim_console_mismatch(life->owner, "the change returned %s; expected %s", dfs_status_name(status),
                             dfs_status_name((enum dfs_status)__builtin_ctzll(life->permitted)));
    if (status != DFS_OK || life_has_failed(life))
        return false;
    life->model = life->after;
    return true;
}

const char *life_zone(enum sim_access access)
{
    static const char *const zones[] = {[SIM_ACCESS_NONE] = LIFE_TOP "/vault",
                                        [SIM_ACCESS_READ] = LIFE_TOP "/shared",
                                        [SIM_ACCESS_WRITE] = LIFE_TOP "/inbox",
                                        [SIM_ACCESS_BOTH] = LIFE_TOP "/home"};

    return zones[access];
}

struct dfs_text life_directory(const struct sim_lifecycle *life, uint32_t name)
{
    return (struct dfs_text){life->paths[name], (uint32_t)(strrchr(life->paths[name], '/') - life->paths[name])};
}

/* Preparation ------------------------------------------------------------------------------------------------------ */

static void names_make(struct sim_lifecycle *life)
{
    static const enum sim_access access[SIM_INODES_NAMES] = {SIM_ACCESS_BOTH, SIM_ACCESS_BOTH, SIM_ACCESS_WRITE,
                                                             SIM_ACCESS_NONE, SIM_ACCESS_READ, SIM_ACCESS_BOTH};

    sim_inodes_init(&life->model, access);
    (void)SIM_REQUEST(life->owner, DFS_OK, MAKE, make, .path = dfs_text_of(LIFE_TOP), .kind = DFS_KIND_FOLDER);
    for (uint32_t name = 0; name < SIM_INODES_NAMES; name++) {
        (void)snprintf(life->paths[name], sizeof life->paths[name], "%s/%s%c", life_zone(access[name]),
                       name == LIFE_NESTED ? "0/" : "", 'a' + name);
        if (name == 0 || !dfs_text_equal(life_directory(life, name), life_directory(life, name - 1)))
            (void)SIM_REQUEST(life->owner, DFS_OK, MAKE, make, .path = life_directory(life, name),
                              .kind = DFS_KIND_FOLDER);
    }
}

/* A secondary auth server needs a moment to learn of the account. */
static void guest_add(struct sim_lifecycle *life)
{
    enum dfs_status status = DFS_LOGIN_FAILED;

    sim_access_set_user(life->owner, GUEST, tokens[1].secret, GUEST_SCOPE);
    sim_console_open(&life->guest, life->run, "guest", 3);
    for (uint32_t i = 0; i < LOGIN_TRIES && status != DFS_OK; i++) {
        if (life->run->cluster->options.has_auth2)
            sim_console_sleep(life->owner, 2 * DFS_SECONDS);
        status = sim_console_login(&life->guest, GUEST, tokens[1].secret);
    }
    (void)sim_console_status(life->owner, "the guest's login", status, DFS_OK);
    (void)sim_console_call(&life->guest, DFS_CLIENT_SET_TOKEN, &tokens[1], sizeof tokens[1]);
}

/* Steps ------------------------------------------------------------------------------------------------------------ */

/* Long enough for pins to be renewed, and sometimes for cached read plans to expire. Then statfs is current. */
static void idle(struct sim_lifecycle *life)
{
    life_subject(life, "nothing happens");
    sim_console_sleep(life->owner, life_draw(life, 4) == 0 ? 11 * DFS_SECONDS : 1200 * DFS_MILLISECONDS);
    if (life->victim != NULL || life->run->scenario->admin.lost_replies_ppb > 0) /* statfs would return old figures */
        return;
    struct sim_program *mount = &life->programs[LIFE_GUEST_MOUNT].calls;
    const struct dfs_w_quota usage = sim_inodes_usage(&life->model);
    const dfs_time_ns asked_at = sim_run_time(life->run);

    if (sim_program_call(mount, DFS_FILES_SPACE, NULL, 0) == DFS_OK &&
        sim_run_time(life->run) - asked_at < DFS_SECONDS && usage.files_max != DFS_UNLIMITED)
        SIM_EQUAL(life->owner, mount->result.count, usage.files_max - dfs_min(usage.files, usage.files_max));
}

static void step(struct sim_lifecycle *life)
{
    static const struct {
        uint32_t weight;
        void (*run)(struct sim_lifecycle *life);
        bool needs_acls;
    } kinds[] = {{28, life_use_file, false},
                 {12, life_restore, false},
                 {10, life_link, false},
                 {8, life_rename, false},
                 {8, life_remove, false},
                 {7, life_put, false},
                 {6, life_annotate, false},
                 {5, life_change_setting, false},
                 {4, life_read_any, false},
                 {3, life_store_file, false},
                 {6, life_clone, false},
                 {4, life_copy_file, false},
                 {3, life_new_directory, false},
                 {2, life_set_quota, false},
                 {1, life_move_directory, false},
                 {1, life_purge, false},
                 {2, idle, false},
                 {3, life_revert_linked, false},
                 {4, life_replace_open, false},
                 {16, life_set_xattr, true},
                 {8, life_set_default_acl, true},
                 {10, life_change_cached_xattrs, true},
                 {8, life_store_unnamed, true}};
    uint32_t total = 0;
    size_t kind = 0;

    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++)
        total += life->has_acls || !kinds[i].needs_acls ? kinds[i].weight : 0; /* those come last */
    for (uint32_t drawn = life_draw(life, total); drawn >= kinds[kind].weight; kind++)
        drawn -= kinds[kind].weight;
    sim_snapshots_rotate(life->owner, LIFE_TOP, life->step);
    life_make_room(life);
    if (life_draw(life, FAULT_ONE_IN) == 0)
        life_fault_arm(life);
    (life->model.inodes < 2 ? life_put : kinds[kind].run)(life);
}

static void run_phase(struct sim_lifecycle *life, uint32_t steps)
{
    const uint32_t end = life->step + steps;

    life_programs_start(life, tokens);
    while (life->step++ < end && !life_has_failed(life))
        step(life);
    life_fault_await(life);
    life_programs_stop(life);
    life_read_all(life);
    sim_quota_set(life->owner, life_zone(SIM_ACCESS_BOTH), DFS_UNLIMITED, DFS_UNLIMITED);
    life->model.files_max = life->model.bytes_max = DFS_UNLIMITED;
}

void sim_lifecycle_run(struct sim_lifecycle *life, struct sim_console *owner, uint32_t steps, uint32_t acl_steps)
{
    life->owner = owner;
    life->settings = life->run->cluster->options.settings;
    sim_console_subject(owner, "preparing the lifecycle");
    if (!sim_access_has_one_primary(life->run) || !sim_quota_has_room(owner, (uint64_t)steps * LIFE_NEW_BYTES_MAX)) {
        SIM_UNCHECKED(life->run, "lifecycle",
                      "\"lifecycle\" was skipped: it needs free space and one primary auth server");
        return;
    }
    life_set(life, DFS_SETTING_AT_trash_keep, TRASH_KEEP_NS);
    names_make(life);
    guest_add(life);
    run_phase(life, steps);
    if (acl_steps > 0 && !life_has_failed(life) &&
        sim_quota_has_room(owner, (uint64_t)acl_steps * LIFE_NEW_BYTES_MAX)) {
        life->has_acls = true;
        run_phase(life, acl_steps);
    }
    sim_snapshots_clear(owner, LIFE_TOP);
    life_settings_restore(life);
    sim_console_report(owner, "lifecycle");
}

struct sim_lifecycle *sim_lifecycle_new(struct sim_run *run)
{
    static const struct sim_message_hook messages[] = {{DFS_MSG_GET_PLAN, SIM_DELIVERED | SIM_BLIND, life_on_plan}};
    static const struct sim_hooks hooks = {.messages = messages, .messages_count = 1};
    struct sim_lifecycle *life = dfs_alloc_zero(sizeof *life);

    life->run = run;
    sim_run_listen(run, "lifecycle", &hooks, life);
    return life;
}

void sim_lifecycle_free(struct sim_lifecycle *life)
{
    if (life == NULL)
        return;
    for (uint32_t i = 0; i < life->contents_count; i++) {
        dfs_free(life->contents[i]->at);
        dfs_free(life->contents[i]->protections);
        dfs_free(life->contents[i]);
    }
    for (uint32_t i = 0; i < sizeof life->started / sizeof life->started[0]; i++)
        sim_program_close(&life->started[i].calls);
    sim_console_close(&life->guest);
    dfs_free(life);
}
