/* Random changes of snapshots and schedules, between restarts. A model predicts their listings and their expiry. */
#include "net_sim/prf.h"
#include "sim/operator/activities.h"

#define ENTRIES 6 /* the even ones belong to the first directory */
#define HOUR_MS UINT64_C(3600000)

static const char *const directories[] = {".catalog", ".catalog/inner"};
static const char *const names[ENTRIES] = {"a", "b", "ab", "ba", "abc", "c"};

struct catalog {
    struct sim_console *console;
    uint64_t draws;
    uint64_t restarted_ms; /* a crash forgets some service time, so older snapshots may expire late */
    struct entry {
        uint64_t tick; /* of the snapshot with this name; 0: there is none */
        struct sim_range created_ms;
        uint64_t keep_ms;
        bool is_protected;
        uint64_t every_ms; /* of the schedule with this name; 0: there is none */
    } entries[ENTRIES];
};

static uint32_t draw(struct catalog *self, uint64_t count)
{
    return (uint32_t)sim_below(sim_world_draw(self->console->run->world, "operator-catalog", self->draws++), count);
}

static uint64_t wall_ms(const struct catalog *self)
{
    return sim_host_wall(sim_cluster_meta_host(self->console->run->cluster)) / DFS_MILLISECONDS;
}

#define CHANGE(self, i, expected, NAME, type, ...) \
    SIM_REQUEST((self)->console, expected, NAME, type, .path = dfs_text_of(directories[(i) % 2]), \
                .name = dfs_text_of(names[i]), __VA_ARGS__)

static void take(struct catalog *self, uint32_t i)
{
    struct entry *entry = &self->entries[i];
    const uint64_t before_ms = wall_ms(self);
    const uint64_t keep_ms = 24 * HOUR_MS * draw(self, 3);
    const bool is_protected = draw(self, 2) == 0;
    const struct dfs_m_changed *changed = CHANGE(self, i, entry->tick == 0 ? DFS_OK : DFS_EXISTS, SET_SNAPSHOT,
                                                 set_snapshot, .keep_ms = keep_ms, .is_protected = is_protected);

    if (changed != NULL)
        *entry = (struct entry){changed->version, {before_ms, wall_ms(self)}, keep_ms, is_protected, entry->every_ms};
}

static void drop(struct catalog *self, uint32_t i, uint64_t tick)
{
    const bool matches = self->entries[i].tick != 0 && (tick == 0 || tick == self->entries[i].tick);

    (void)CHANGE(self, i, matches ? DFS_OK : DFS_NOT_FOUND, SET_SNAPSHOT, set_snapshot, .deletes = 1, .tick = tick);
    self->entries[i].tick = matches ? 0 : self->entries[i].tick;
}

#define SCHEDULED_KEEP_MS 3000

static void schedule(struct catalog *self, uint32_t i, uint64_t every_ms)
{
    (void)CHANGE(self, i, every_ms + self->entries[i].every_ms > 0 ? DFS_OK : DFS_NOT_FOUND, SET_SCHEDULE, set_schedule,
                 .every_ms = every_ms, .keep_ms = SCHEDULED_KEEP_MS);
    self->entries[i].every_ms = every_ms;
}

/* ENTRIES: the model has no such name. */
static uint32_t find(struct dfs_text path, struct dfs_text name)
{
    uint32_t i = 0;

    while (i < ENTRIES && !(sim_text_is(path, directories[i % 2]) && sim_text_is(name, names[i])))
        i++;
    return i;
}

/* Counts each entry of the page in `seen`, and the scheduled snapshots of the first directory after those. */
static void check_page(struct catalog *self, const struct dfs_m_snapshots_page *page, uint32_t seen[ENTRIES + 1])
{
    for (uint32_t k = 0; k < page->snapshots_count; k++) {
        const struct dfs_w_snapshot *shown = &page->snapshots[k];
        const uint32_t i = find(shown->path, shown->name);

        seen[i] += i < ENTRIES || (sim_text_is(shown->path, directories[0]) && shown->created_ms >= self->restarted_ms);
        if (i == ENTRIES) {
            SIM_TRUE(self->console, shown->is_protected || !sim_text_is(shown->path, directories[0]));
            continue;
        }
        const struct entry *entry = &self->entries[i];
        const uint64_t expires = entry->keep_ms > 0;

        SIM_EQUAL(self->console, shown->tick, entry->tick);
        SIM_EQUAL(self->console, shown->is_protected, entry->is_protected);
        SIM_TRUE(self->console, sim_text_is(shown->account, "admin"));
        SIM_WITHIN(self->console, shown->created_ms, entry->created_ms.min, entry->created_ms.max);
        /* Time without a leader does not count, and a crash forgets the time since the last record of it. */
        SIM_WITHIN(self->console, shown->due_ms, expires * (shown->created_ms + entry->keep_ms - 1000),
                   expires * (wall_ms(self) + entry->keep_ms + HOUR_MS));
    }
    for (uint32_t k = 0; k < page->schedules_count; k++) {
        const struct dfs_w_schedule *shown = &page->schedules[k];
        const uint32_t i = find(shown->path, shown->name);

        seen[i]++;
        if (i < ENTRIES)
            SIM_TRUE(self->console,
                     shown->every_ms == self->entries[i].every_ms && shown->keep_ms == SCHEDULED_KEEP_MS);
    }
}

/* Lists what covers one directory, or everything. Returns the number of scheduled snapshots. */
static uint32_t list(struct catalog *self, bool of_schedules)
{
    const uint32_t scope = draw(self, 3);
    const struct dfs_m_snapshots_page *page;
    char name[DFS_SNAPSHOT_NAME_BYTES_MAX + 2] = "";
    uint32_t seen[ENTRIES + 1] = {0};
    uint64_t after = 0;

    do {
        page = SIM_REQUEST(self->console, DFS_OK, SNAPSHOTS, snapshots, .path = dfs_text_of(directories[scope % 2]),
                           .is_all = scope == 2, .of_schedules = of_schedules, .after = after,
                           .after_name = dfs_text_of(name));
        if (page == NULL)
            return 0;
        check_page(self, page, seen);
        SIM_TRUE(self->console, !page->more || page->after != after || !sim_text_is(page->after_name, name));
        after = page->after;
        (void)snprintf(name, sizeof name, "%.*s", (int)page->after_name.count,
                       page->after_name.count > 0 ? page->after_name.at : "");
    } while (page->more);
    for (uint32_t i = 0; i < ENTRIES; i++)
        SIM_EQUAL(self->console, seen[i],
                  (of_schedules ? self->entries[i].every_ms : self->entries[i].tick) > 0 && i % 2 <= scope);
    return seen[ENTRIES];
}

/* A schedule keeps running after a restart, and its snapshots expire. */
static void check_expiry(struct catalog *self)
{
    const dfs_duration_ns turnover_ns = (SCHEDULED_KEEP_MS + 2000) * DFS_MILLISECONDS;

    sim_console_subject(self->console, "a schedule that takes a snapshot every second");
    schedule(self, 0, 1000);
    sim_commands_restart(self->console, draw(self, 4));
    self->restarted_ms = wall_ms(self);
    sim_console_sleep(self->console, turnover_ns);
    const uint64_t before_ms = wall_ms(self);
    const uint32_t kept = list(self, false);
    const uint64_t slack = 1 + (wall_ms(self) - before_ms + 999) / 1000;

    SIM_WITHIN(self->console, kept, slack > 2 ? 0 : SCHEDULED_KEEP_MS / 1000 - 1, SCHEDULED_KEEP_MS / 1000 + slack);
    schedule(self, 0, 0);
    sim_console_sleep(self->console, turnover_ns);
    SIM_EQUAL(self->console, list(self, false), 0);
}

void sim_catalog_check(struct sim_console *console, uint32_t count)
{
    struct catalog self = {.console = console};

    sim_console_subject(console, "the list of snapshots and schedules");
    (void)SIM_REQUEST(console, DFS_OK, MAKE, make, .path = dfs_text_of(directories[1]), .kind = DFS_KIND_FOLDER);
    for (; count > 0 && console->mismatch[0] == '\0'; count--) {
        const uint32_t i = draw(&self, ENTRIES);
        const uint32_t choice = draw(&self, 10);

        if (choice < 3)
            take(&self, i);
        else if (choice == 3)
            drop(&self, i, self.entries[i].tick * draw(&self, 3));
        else if (choice < 6)
            schedule(&self, i, HOUR_MS * draw(&self, 3));
        else if (choice == 6)
            sim_commands_restart(console, draw(&self, 3));
        else
            (void)list(&self, choice == 7);
    }
    for (uint32_t i = 0; i < ENTRIES; i++) {
        drop(&self, i, 0);
        schedule(&self, i, 0);
    }
    check_expiry(&self);
    sim_console_report(console, "commands");
}
