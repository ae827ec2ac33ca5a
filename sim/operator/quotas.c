#include "sim/operator/quotas.h"

#include "net_sim/prf.h"
#include "sim/operator/activities.h"

#include <string.h>

#define FILE_BYTES_MAX 6000
#define KEEP_MIN_NS (3600 * DFS_SECONDS)

enum { TOP, A, B, A_SUB, B_SUB, ACCOUNT, QUOTAS };
enum { NAMES = 8, NAMES_OF_A_SUB = 4, NAMES_OF_B_SUB = 6 };

static const char *const directories[QUOTAS] = {".quota", ".quota/a", ".quota/b", ".quota/a/s", ".quota/b/s", NULL};
static const char *const paths[NAMES] = {".quota/a/1",   ".quota/a/2",   ".quota/b/1",   ".quota/b/2",
                                         ".quota/a/s/1", ".quota/a/s/2", ".quota/b/s/1", ".quota/b/s/2"};

struct amount {
    uint64_t files;
    uint64_t bytes;
    uint64_t trash_bytes;
    uint64_t links; /* only of the account */
};

struct content {
    uint64_t inode; /* 0: none */
    uint64_t bytes;
};

struct name {
    struct content current;
    struct content removed; /* the last one, if it is known */
    uint64_t trash_bytes;
};

struct state {
    struct name names[NAMES];
    struct amount account; /* its links: those to files outside the model */
};

struct model {
    struct sim_console *console;
    uint64_t draws;
    uint64_t inodes;
    struct amount limits[QUOTAS];
    struct state now;
    struct state next; /* if the command succeeds */
};

void sim_quota_set(struct sim_console *console, const char *path, uint64_t files_max, uint64_t bytes_max)
{
    (void)SIM_REQUEST(console, DFS_OK, SET_QUOTA, set_quota, .path = dfs_text_of(path != NULL ? path : "admin"),
                      .is_account = path == NULL, .sets_files = 1, .files_max = files_max, .sets_bytes = 1,
                      .bytes_max = bytes_max);
}

struct dfs_w_quota sim_quota_get(struct sim_console *console, const char *path)
{
    const struct dfs_m_usage_done *done =
        SIM_REQUEST(console, DFS_OK, USAGE, usage, dfs_text_of(path != NULL ? path : ""), path == NULL);

    return done != NULL ? done->usage : (struct dfs_w_quota){.files = 0};
}

bool sim_quota_has_room(struct sim_console *console, uint64_t bytes)
{
    const struct dfs_m_space_done *space = SIM_REQUEST(console, DFS_OK, SPACE, space, 0);

    return space != NULL &&
           space->usable_bytes >= bytes + 32 * (uint64_t)console->run->cluster->options.settings.block_max_bytes;
}

bool sim_quota_keeps_trash(const struct sim_console *console)
{
    return console->run->cluster->options.settings.trash_keep_ns >= (int64_t)KEEP_MIN_NS;
}

bool sim_quota_may_limit_account(const struct sim_console *console)
{
    return sim_quota_keeps_trash(console) && console->run->cluster->options.settings.trash_when_full == 0;
}

static uint32_t draw(struct model *model, uint64_t count)
{
    return (uint32_t)sim_below(sim_world_draw(model->console->run->world, "operator-quotas", model->draws++), count);
}

static bool is_further_name(const struct state *state, uint32_t at)
{
    for (uint32_t i = 0; i < at; i++) {
        if (state->names[at].current.inode != 0 && state->names[i].current.inode == state->names[at].current.inode)
            return true;
    }
    return false;
}

static struct amount count_in(const struct state *state, uint32_t quota)
{
    struct amount sum = {.files = 0};

    if (directories[quota] == NULL) {
        sum = state->account;
        for (uint32_t i = 0; i < NAMES; i++)
            sum.links += is_further_name(state, i);
        return sum;
    }
    for (uint32_t i = 0; i < NAMES; i++) {
        if (strncmp(paths[i], directories[quota], strlen(directories[quota])) != 0)
            continue;
        sum.files += state->names[i].current.inode != 0;
        sum.bytes += state->names[i].current.bytes;
        sum.trash_bytes += state->names[i].trash_bytes;
    }
    return sum;
}

/* Predicts the status of the step from `now` to `next` under the first `quotas` quotas, and takes it if it fits. */
static enum dfs_status step(struct model *model, uint32_t quotas)
{
    for (uint32_t i = 0; i < quotas; i++) {
        const struct amount before = count_in(&model->now, i);
        const struct amount after = count_in(&model->next, i);

        if ((after.files > before.files && after.files > model->limits[i].files) ||
            (after.bytes > before.bytes && after.bytes > model->limits[i].bytes) ||
            (after.links > before.links && after.links > model->limits[i].links))
            return DFS_QUOTA_EXCEEDED;
    }
    model->now = model->next;
    return DFS_OK;
}

static bool has_name(const struct model *model, uint64_t inode)
{
    for (uint32_t i = 0; i < NAMES; i++) {
        if (model->next.names[i].current.inode == inode)
            return true;
    }
    return false;
}

/* The trash gets a separate copy of a file that has other names. */
static void discard(struct model *model, struct name *name)
{
    if (name->current.inode == 0)
        return;
    name->removed = name->current;
    name->trash_bytes += name->current.bytes;
    name->current = (struct content){.inode = 0};
    if (has_name(model, name->removed.inode))
        name->removed.inode = ++model->inodes;
}

static void write_to(struct model *model, struct name *name, uint64_t bytes)
{
    if (name->current.inode != 0) {
        name->removed = name->current;
        name->trash_bytes += name->current.bytes;
    } else {
        name->current.inode = ++model->inodes;
    }
    for (uint32_t i = 0; i < NAMES; i++) {
        if (model->next.names[i].current.inode == name->current.inode)
            model->next.names[i].current.bytes = bytes;
    }
}

/* Another inode's version replaces only this name. It gets a new inode if its own is in use. */
static void restore(struct model *model, struct name *name)
{
    const struct content restored = name->removed;

    name->removed.inode = 0;
    name->trash_bytes -= restored.bytes;
    if (restored.inode == name->current.inode) {
        write_to(model, name, restored.bytes);
        return;
    }
    discard(model, name);
    name->current =
        (struct content){has_name(model, restored.inode) ? ++model->inodes : restored.inode, restored.bytes};
}

/* Often exactly what a quota has left, or one byte more. */
static uint64_t draw_size(struct model *model, const struct name *name)
{
    const uint32_t quota = draw(model, QUOTAS);
    const uint64_t edge = model->limits[quota].bytes - count_in(&model->now, quota).bytes +
                          (quota != ACCOUNT ? name->current.bytes : 0) + draw(model, 2);

    return edge <= FILE_BYTES_MAX ? edge : draw(model, FILE_BYTES_MAX);
}

static void put(struct model *model, uint32_t at)
{
    const uint64_t bytes = draw_size(model, &model->next.names[at]);
    const struct dfs_client_put command = {.path = paths[at],
                                           .size_bytes = draw(model, 3) == 0 ? DFS_SIZE_UNKNOWN : bytes,
                                           .ack = DFS_ACK_ALL,
                                           .durability = DFS_DURABILITY_SYNC,
                                           .block_size_bytes = FILE_BYTES_MAX / 3,
                                           .rereadable = true};

    write_to(model, &model->next.names[at], bytes);
    model->next.account.files++;
    model->next.account.bytes += bytes;
    model->console->file = (struct sim_console_file){.key = model->draws, .size_bytes = bytes};
    const enum dfs_status status = step(model, QUOTAS);

    (void)sim_console_expect(model->console, status, "PUT", DFS_CLIENT_PUT, &command, sizeof command);
    SIM_TRUE(model->console, status == DFS_OK || command.size_bytes != bytes || !model->console->file.was_read);
}

static void remove_or_restore(struct model *model, uint32_t at)
{
    struct name *name = &model->next.names[at];

    if (name->removed.inode != 0 && sim_quota_keeps_trash(model->console) && draw(model, 2) == 0) {
        restore(model, name);
        (void)SIM_REQUEST(model->console, step(model, QUOTAS), RESTORE, restore, .path = dfs_text_of(paths[at]));
    } else if (name->current.inode != 0) {
        discard(model, name);
        (void)SIM_REQUEST(model->console, step(model, QUOTAS), REMOVE, remove, .path = dfs_text_of(paths[at]));
    }
}

static void move(struct model *model, uint32_t at)
{
    const uint32_t to = draw(model, NAMES);
    const uint32_t way = draw(model, 4);
    const struct dfs_text path = dfs_text_of(paths[at]);
    const struct dfs_text to_path = dfs_text_of(paths[to]);
    struct name *names = model->next.names;
    const struct content source = names[at].current;
    const struct content target = names[to].current;

    if (source.inode == 0 || source.inode == target.inode)
        return;
    if (way < 2)
        discard(model, &names[to]);
    if (way < 2 || target.inode != 0)
        names[at].current = names[to].current;
    names[to].current = source;
    const enum dfs_status status = step(model, QUOTAS);

    if (way == 0)
        (void)SIM_REQUEST(model->console, status, MOVE, move, .path = path, .to_path = to_path);
    else if (way == 1)
        (void)SIM_REQUEST(model->console, status, RENAME, rename, .path = path, .to_path = to_path);
    else if (target.inode != 0)
        (void)SIM_REQUEST(model->console, status, EXCHANGE, exchange, .path = path, .to_path = to_path);
    else
        (void)SIM_REQUEST(model->console, status, LINK, link, .path = path, .to_path = to_path);
}

/* They take their own quotas with them. */
static void exchange_directories(struct model *model, uint32_t at)
{
    const struct amount limit = model->limits[A_SUB];

    memcpy(&model->next.names[NAMES_OF_A_SUB], &model->now.names[NAMES_OF_B_SUB], 2 * sizeof(struct name));
    memcpy(&model->next.names[NAMES_OF_B_SUB], &model->now.names[NAMES_OF_A_SUB], 2 * sizeof(struct name));
    if (SIM_REQUEST(model->console, step(model, A_SUB), EXCHANGE, exchange,
                    .path = dfs_text_of(directories[A_SUB + at % 2]),
                    .to_path = dfs_text_of(directories[B_SUB - at % 2])) != NULL) {
        model->limits[A_SUB] = model->limits[B_SUB];
        model->limits[B_SUB] = limit;
    }
}

static void limit_links(struct model *model, uint64_t links_max)
{
    model->limits[ACCOUNT].links = links_max;
    (void)SIM_REQUEST(model->console, DFS_OK, SET_QUOTA, set_quota, .path = dfs_text_of("admin"), .is_account = 1,
                      .sets_links = 1, .links_max = links_max);
}

static struct dfs_w_links get_links(struct sim_console *console)
{
    const struct dfs_m_usage_done *done = SIM_REQUEST(console, DFS_OK, USAGE, usage, dfs_text_of(""), true);

    return done != NULL ? done->links : (struct dfs_w_links){.count = 0};
}

/* A limit may be below the usage. */
static void set_limits(struct model *model, uint32_t at)
{
    const uint32_t quota =
        (at + draw(model, QUOTAS)) % (sim_quota_may_limit_account(model->console) ? QUOTAS : ACCOUNT);
    const struct amount used = count_in(&model->now, quota);
    struct amount *limit = &model->limits[quota];

    limit->files = draw(model, 3) == 0 ? used.files * 7 / 8 + draw(model, 4) : DFS_UNLIMITED;
    limit->bytes = draw(model, 4) != 0 ? used.bytes * 7 / 8 + draw(model, 2 * FILE_BYTES_MAX) : DFS_UNLIMITED;
    sim_quota_set(model->console, directories[quota], limit->files, limit->bytes);
    if (at < 3)
        limit_links(model, at < 2 ? model->now.account.links + at : DFS_UNLIMITED);
}

static void restart(struct model *model, uint32_t at)
{
    sim_commands_restart(model->console, at);
}

static void check_usage(struct model *model, uint32_t quota)
{
    struct sim_console *console = model->console;
    const struct dfs_w_quota usage = sim_quota_get(console, directories[quota]);
    const struct amount expected = count_in(&model->now, quota);

    SIM_EQUAL(console, usage.files_max, model->limits[quota].files);
    SIM_EQUAL(console, usage.bytes_max, model->limits[quota].bytes);
    if (quota != ACCOUNT || sim_quota_keeps_trash(console)) {
        SIM_EQUAL(console, usage.files, expected.files);
        SIM_EQUAL(console, usage.bytes, expected.bytes);
    }
    if (quota != ACCOUNT && sim_quota_keeps_trash(console))
        SIM_EQUAL(console, usage.trash_bytes, expected.trash_bytes);
    if (quota == ACCOUNT) {
        const struct dfs_w_links links = get_links(console);

        SIM_EQUAL(console, links.count, expected.links);
        SIM_EQUAL(console, links.is_limited != 0 ? links.max : DFS_UNLIMITED, model->limits[quota].links);
    }
}

static void check_list(struct model *model)
{
    uint64_t expected = 0;
    uint64_t listed = 0;
    uint64_t after = 0;

    for (uint32_t i = 0; i < QUOTAS; i++)
        expected += model->limits[i].files != DFS_UNLIMITED || model->limits[i].bytes != DFS_UNLIMITED ||
                    model->limits[i].links != DFS_UNLIMITED;
    do {
        const struct dfs_m_quotas_page *page = SIM_REQUEST(model->console, DFS_OK, QUOTAS, quotas, after);

        listed += page != NULL ? page->quotas_count : 0;
        after = page != NULL ? page->next : 0;
    } while (after != 0 && listed <= expected);
    SIM_EQUAL(model->console, listed, expected);
}

void sim_quotas_check(struct sim_console *console, uint32_t count)
{
    static void (*const commands[])(struct model *, uint32_t) = {put,
                                                                 put,
                                                                 put,
                                                                 put,
                                                                 move,
                                                                 move,
                                                                 move,
                                                                 move,
                                                                 remove_or_restore,
                                                                 remove_or_restore,
                                                                 exchange_directories,
                                                                 set_limits,
                                                                 set_limits,
                                                                 restart};
    struct model model = {.console = console};

    sim_console_subject(console, "preparing quotas");
    if (!sim_quota_has_room(console, (uint64_t)count * FILE_BYTES_MAX))
        return;
    const struct dfs_w_quota account = sim_quota_get(console, NULL);

    model.now.account =
        (struct amount){.files = account.files, .bytes = account.bytes, .links = get_links(console).count};
    for (uint32_t i = 0; i < QUOTAS; i++) {
        model.limits[i] = (struct amount){.files = DFS_UNLIMITED, .bytes = DFS_UNLIMITED, .links = DFS_UNLIMITED};
        if (i != ACCOUNT)
            (void)SIM_REQUEST(console, DFS_OK, MAKE, make, .path = dfs_text_of(directories[i]),
                              .kind = DFS_KIND_FOLDER);
    }
    for (uint32_t i = 0; i < count && console->mismatch[0] == '\0'; i++) {
        const uint32_t at = draw(&model, NAMES);

        sim_console_subject(console, "command %u under quotas, on \"%s\"", i + 1, paths[at]);
        model.next = model.now;
        commands[draw(&model, sizeof commands / sizeof commands[0])](&model, at);
        check_usage(&model, draw(&model, QUOTAS));
    }
    check_list(&model);
    for (uint32_t i = 0; i < QUOTAS; i++) {
        check_usage(&model, i);
        sim_quota_set(console, directories[i], DFS_UNLIMITED, DFS_UNLIMITED);
    }
    limit_links(&model, DFS_UNLIMITED);
    sim_console_report(console, "quotas");
}
