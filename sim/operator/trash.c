/* Directories and hard links pass through the trash, between restarts. A model predicts its listing. */
#include "net_sim/prf.h"
#include "sim/operator/activities.h"

#define TOP ".trashed"
#define FOLDERS 4
#define ENTRIES (FOLDERS + 2)
/* With a shorter trash_keep, entries could expire meanwhile. */
#define KEEP_MIN_NS (3600 * DFS_SECONDS)

/* Each odd directory is in the one before it. The last two are names of one symbolic link. */
static const char *const paths[ENTRIES] = {TOP "/a", TOP "/a/b", TOP "/c", TOP "/c/d", TOP "/one", TOP "/two"};

struct trash {
    struct sim_console *console;
    uint64_t draws;
    struct dfs_id original; /* of the link */
    struct entry {
        enum { ABSENT, PRESENT, TRASHED } state;
        uint32_t mode;
        uint64_t parent_modified_ns;
    } entries[ENTRIES];
};

#define ASK(self, i, expected, NAME, name, ...) \
    SIM_REQUEST((self)->console, expected, NAME, name, .path = dfs_text_of(paths[i]), __VA_ARGS__)

static uint32_t draw(struct trash *self, uint64_t count)
{
    return (uint32_t)sim_below(sim_world_draw(self->console->run->world, "operator-trash", self->draws++), count);
}

static bool has_child(const struct trash *self, uint32_t i)
{
    return i < FOLDERS && i % 2 == 0 && self->entries[i + 1].state == PRESENT;
}

static void make(struct trash *self, uint32_t i)
{
    self->entries[i] = (struct entry){.state = PRESENT, .mode = draw(self, 010000)};
    (void)ASK(self, i, DFS_OK, MAKE, make, .kind = DFS_KIND_FOLDER, .attributes.mode = self->entries[i].mode);
}

static void remove_entry(struct trash *self, uint32_t i)
{
    if (has_child(self, i))
        remove_entry(self, i + 1);
    const struct dfs_m_looked *parent = SIM_REQUEST(
        self->console, DFS_OK, LOOK, look, .path = dfs_text_of(i < FOLDERS && i % 2 == 1 ? paths[i - 1] : TOP));

    self->entries[i].state = TRASHED;
    self->entries[i].parent_modified_ns = parent != NULL ? parent->item.attributes.modified_ns : 0;
    (void)ASK(self, i, DFS_OK, UNLINK, unlink, .kind = i < FOLDERS ? DFS_KIND_FOLDER : DFS_KIND_FILE);
}

static void take_out(struct trash *self, uint32_t i, bool restores)
{
    struct entry *entry = &self->entries[i];
    const enum dfs_status status = entry->state == TRASHED ? DFS_OK : DFS_NOT_FOUND;

    if (restores)
        (void)ASK(self, i, status, RESTORE_FOLDER, restore_folder, .operation = {{0}});
    else
        (void)ASK(self, i, status, PURGE_FOLDER, purge_folder, .operation = {{0}});
    if (status == DFS_OK)
        entry->state = restores ? PRESENT : ABSENT;
    const struct dfs_m_looked *looked =
        ASK(self, i, entry->state == PRESENT || has_child(self, i) ? DFS_OK : DFS_NOT_FOUND, LOOK, look,
            .kind = DFS_KIND_FOLDER);

    if (looked != NULL && entry->state == PRESENT)
        SIM_EQUAL(self->console, looked->item.attributes.mode, entry->mode);
}

static void check_entry(struct trash *self, uint32_t i, const struct dfs_w_trashed *listed,
                        const struct dfs_w_deletion *deletion)
{
    const char *linked = has_child(self, i) ? paths[i] : "";

    if (i >= FOLDERS && self->entries[i ^ 1].state == PRESENT)
        linked = paths[i ^ 1];
    SIM_EQUAL(self->console, listed->version == 0, i < FOLDERS);
    SIM_EQUAL(self->console, deletion->parent_modified_ns, self->entries[i].parent_modified_ns);
    SIM_TRUE(self->console, sim_text_is(deletion->linked, linked));
    SIM_TRUE(self->console, i < FOLDERS || dfs_id_equal(&deletion->original, &self->original));
}

static void list(struct trash *self)
{
    uint32_t seen[ENTRIES + 1] = {0};
    uint64_t after = 0;

    do {
        const struct dfs_m_trash_page *page = SIM_REQUEST(self->console, DFS_OK, TRASH, trash,
                                                          .prefix = dfs_text_of(TOP), .after = after, .wants_trees = 1);

        if (page == NULL)
            return;
        for (uint32_t k = 0; k < page->versions_count && k < page->deletions_count; k++) {
            uint32_t i = 0;

            while (i < ENTRIES && !sim_text_is(page->versions[k].path, paths[i]))
                i++;
            seen[i]++;
            if (i < ENTRIES)
                check_entry(self, i, &page->versions[k], &page->deletions[k]);
        }
        after = page->next;
    } while (after != 0);
    for (uint32_t i = 0; i <= ENTRIES; i++)
        SIM_EQUAL(self->console, seen[i], i < ENTRIES && self->entries[i].state == TRASHED);
}

static void begin(struct trash *self)
{
    (void)SIM_REQUEST(self->console, DFS_OK, MAKE, make, .path = dfs_text_of(TOP), .kind = DFS_KIND_FOLDER);
    for (uint32_t i = 0; i < FOLDERS; i++)
        make(self, i);
    const struct dfs_m_made *made =
        ASK(self, FOLDERS, DFS_OK, MAKE, make, .kind = DFS_KIND_LINK, .target = dfs_text_of("a"));

    if (made != NULL)
        self->original = made->item.file;
    (void)ASK(self, FOLDERS, DFS_OK, LINK, link, .to_path = dfs_text_of(paths[FOLDERS + 1]));
    self->entries[FOLDERS].state = self->entries[FOLDERS + 1].state = PRESENT;
}

void sim_trash_check(struct sim_console *console, uint32_t count)
{
    struct trash self = {.console = console};

    if (console->run->cluster->options.settings.trash_keep_ns < (int64_t)KEEP_MIN_NS)
        return;
    sim_console_subject(console, "directories and hard links in the trash");
    for (begin(&self); count > 0 && console->mismatch[0] == '\0'; count--) {
        const uint32_t i = draw(&self, ENTRIES);
        const uint32_t choice = draw(&self, 12);

        if (choice == 0)
            sim_commands_restart(console, 2);
        if (choice < 2)
            sim_commands_restart(console, draw(&self, 2));
        else if (self.entries[i].state == PRESENT && choice > 2)
            remove_entry(&self, i);
        else if (i < FOLDERS && choice < 9)
            take_out(&self, i, choice < 7);
        else if (i < FOLDERS)
            make(&self, i);
        if (choice < 2 || draw(&self, 4) == 0)
            list(&self);
    }
    list(&self);
    sim_console_report(console, "commands");
}
