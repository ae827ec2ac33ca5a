/* Random commands on a few files, one at a time. A model of versions, trash and properties predicts every reply. */
#include "core/base/mem.h"
#include "core/meta/copies/repair.h"
#include "core/meta/server/server.h"
#include "net_sim/prf.h"
#include "sim/operator/activities.h"
#include "sim/replicas/copies.h"

#include <string.h>

#define PATHS 2
#define NAMES 3
#define FILE_BYTES_MAX 20000

/* No version has this number. */
#define NO_VERSION (UINT64_C(1) << 62)

/* With a shorter trash_keep, versions could expire during the commands, so the trash is left alone. */
#define KEEP_MIN_NS (3600 * DFS_SECONDS)

static const char *const paths[PATHS] = {".operator/a", ".operator/a\xc3\xa4\xe2\x82\xac\xf0\x9f\x98\x80"};
static const char *const names[NAMES] = {"color", "colors", "owner"};
static const char *const values[] = {"", "red", "green"};

struct version {
    uint64_t number;
    struct dfs_id file;
    uint64_t key;
    uint64_t size_bytes;
    uint32_t blocks;
    uint32_t properties[NAMES]; /* indexes of `values` */
};

struct file {
    struct dfs_text path;
    struct version *versions; /* the oldest first */
    uint32_t count;
    bool exists; /* the last version is the current one */
};

struct model {
    struct sim_console *console;
    struct file files[PATHS];
    uint64_t draws;
    uint64_t newest;
    bool has_trash;
};

static uint32_t draw(struct model *model, uint64_t count)
{
    return (uint32_t)sim_below(sim_world_draw(model->console->run->world, "operator-commands", model->draws++), count);
}

static struct version *current_of(const struct file *file)
{
    return file->exists ? &file->versions[file->count - 1] : NULL;
}

/* Draws a version number for a request: 0, which means `usual`, an existing one or a wrong one. */
static struct version *choose(struct model *model, const struct file *file, struct version *usual, uint64_t *ret_number)
{
    const uint32_t how = draw(model, 5);
    struct version *version = current_of(file);

    *ret_number = 0;
    if (how < 2)
        return usual;
    if (model->has_trash && file->count > 0)
        version = &file->versions[draw(model, file->count)];
    if (how == 2)
        version = NULL;
    *ret_number = version != NULL ? version->number : NO_VERSION;
    return version;
}

static void publish(struct model *model, struct file *file, struct version version)
{
    SIM_WITHIN(model->console, version.number, model->newest + 1, NO_VERSION);
    model->newest = version.number;
    file->versions[file->count++] = version;
    file->exists = true;
}

static void drop(struct file *file, struct version *version)
{
    memmove(version, version + 1, (size_t)(&file->versions[--file->count] - version) * sizeof *version);
}

/* Restarts the metadata server once the client has begun to read the file. The upload must resume or start again. */
static const void *put_interrupted(struct model *model, const struct dfs_client_put *put)
{
    struct sim_console *console = model->console;
    struct sim_host *meta = sim_cluster_meta_host(console->run->cluster);
    uint64_t done_bytes = 0;
    uint64_t total_bytes = 0;

    sim_console_send(console, DFS_CLIENT_PUT, put, sizeof *put);
    for (unsigned i = 0; i < 1000 && console->is_busy && !console->file.was_read; i++)
        sim_console_sleep(console, DFS_MILLISECONDS);
    SIM_EQUAL(console,
              dfs_client_progress(sim_host_machine(console->node.host), console->commands, &done_bytes, &total_bytes),
              console->is_busy);
    SIM_WITHIN(console, done_bytes, 0, console->file.size_bytes);
    sim_host_crash(meta, SIM_UNSYNCED_KEEP, SIM_STREAMS_RESET);
    sim_host_restart(meta);
    sim_console_await(console, &console->is_busy);
    return sim_console_status(console, "an interrupted PUT", console->status, DFS_OK) ? console->reply : NULL;
}

static void put(struct model *model, struct file *file)
{
    struct sim_console *console = model->console;
    struct dfs_client_put put = {.path = file->path.at, .ack = DFS_ACK_ALL, .durability = DFS_DURABILITY_SYNC};
    enum dfs_status expected = DFS_OK;

    console->file = (struct sim_console_file){.key = draw(model, UINT32_MAX)};
    console->file.size_bytes = draw(model, 6) == 0 ? 0 : draw(model, FILE_BYTES_MAX);
    put.rereadable = draw(model, 2) == 0;
    put.size_bytes = !put.rereadable && draw(model, 2) == 0 ? DFS_SIZE_UNKNOWN : console->file.size_bytes;
    put.precondition = draw(model, 2) == 0 ? DFS_IF_ANY : (enum dfs_precondition)draw(model, DFS_IF_LAST + 1);
    if (put.precondition == DFS_IF_VERSION)
        put.if_version = file->count > 0 ? file->versions[file->count - 1].number + draw(model, 2) : NO_VERSION;
    if (put.precondition == DFS_IF_ABSENT && file->exists)
        expected = DFS_EXISTS;
    else if (put.precondition == DFS_IF_VERSION &&
             (!file->exists || file->versions[file->count - 1].number != put.if_version))
        expected = DFS_PRECONDITION_FAILED;
    else if (console->file.size_bytes > 0 && draw(model, 8) == 0)
        expected = DFS_IO;
    console->file.is_broken = expected == DFS_IO;
    const struct dfs_m_put_done *done =
        expected == DFS_OK && draw(model, 12) == 0
            ? put_interrupted(model, &put)
            : sim_console_expect(console, expected, "PUT", DFS_CLIENT_PUT, &put, sizeof put);

    if (done != NULL)
        publish(model, file,
                (struct version){.number = done->version,
                                 .file = done->file,
                                 .key = console->file.key,
                                 .size_bytes = console->file.size_bytes,
                                 .blocks = done->blocks});
}

static void get(struct model *model, struct file *file)
{
    struct sim_console *console = model->console;
    struct dfs_client_get get = {.path = file->path.at, .sink = console->commands + 1, .last = DFS_SIZE_UNKNOWN};
    const struct version *version = choose(model, file, current_of(file), &get.version);

    if (version == NULL) {
        (void)sim_console_expect(console, DFS_NOT_FOUND, "GET", DFS_CLIENT_GET, &get, sizeof get);
        return;
    }
    get.ordered = draw(model, 2) == 0;
    if (version->size_bytes > 0 && draw(model, 2) == 0) {
        get.first = draw(model, version->size_bytes);
        get.last = get.first + draw(model, version->size_bytes);
    }
    const bool is_broken = version->size_bytes > 0 && draw(model, 8) == 0;
    const uint64_t bytes = (get.last < version->size_bytes ? get.last + 1 : version->size_bytes) - get.first;

    console->file = (struct sim_console_file){.key = version->key, .first = get.first, .is_broken = is_broken};
    const struct dfs_m_get_plan *plan =
        sim_console_expect(console, is_broken ? DFS_IO : DFS_OK, "GET", DFS_CLIENT_GET, &get, sizeof get);

    SIM_EQUAL(console, console->file.is_committed, !is_broken);
    SIM_EQUAL(console, console->file.is_wrong, false);
    if (plan == NULL)
        return;
    SIM_EQUAL(console, get.ordered && console->file.is_unordered, false);
    SIM_EQUAL(console, plan->version, version->number);
    SIM_EQUAL(console, console->file.written_bytes, bytes);
}

static void remove_file(struct model *model, struct file *file)
{
    uint64_t number;
    const struct version *version = choose(model, file, current_of(file), &number);
    const enum dfs_status expected = !file->exists                 ? DFS_NOT_FOUND
                                     : version != current_of(file) ? DFS_PRECONDITION_FAILED
                                                                   : DFS_OK;
    const struct dfs_m_changed *changed =
        SIM_REQUEST(model->console, expected, REMOVE, remove, .path = file->path, .if_version = number);

    if (changed == NULL || version == NULL)
        return;
    SIM_EQUAL(model->console, changed->version, version->number);
    file->exists = false;
}

/* Its replicas do not count as available. */
static bool has_unfit_server(const struct sim_run *run)
{
    const struct dfs_meta *meta = sim_cluster_meta(run->cluster);

    for (uint32_t i = 0; meta != NULL && i < meta->repair->rooms->count; i++) {
        if (meta_room_fitness(meta->repair->rooms, (uint16_t)i) == META_UNFIT)
            return true;
    }
    return false;
}

static void explain(struct model *model, struct file *file)
{
    struct sim_console *console = model->console;
    const struct version *version = current_of(file);
    const uint32_t first = version != NULL ? draw(model, version->blocks + 1) : 0;
    const struct dfs_m_explain_page *page = SIM_REQUEST(console, file->exists ? DFS_OK : DFS_NOT_FOUND, EXPLAIN,
                                                        explain, .path = file->path, .first_block = first);

    if (page == NULL || version == NULL)
        return;
    SIM_EQUAL(console, page->more, first + page->blocks_count != version->blocks);
    for (uint32_t i = 0; i < page->blocks_count; i++) {
        SIM_EQUAL(console, page->blocks[i].index, first + i);
        SIM_EQUAL(console, page->blocks[i].wanted, (uint64_t)console->run->cluster->options.settings.replication);
        SIM_WITHIN(console, page->blocks[i].copies,
                   sim_text_is(page->blocks[i].queue, "warm-up") || has_unfit_server(console->run) ? 0 : 1,
                   console->run->cluster->options.data);
    }
}

/* The path of the first file is a prefix of the second, but fsck takes whole components. */
static void fsck(struct model *model, struct file *file)
{
    const struct dfs_m_fsck_page *page =
        file->exists ? SIM_REQUEST(model->console, DFS_OK, FSCK, fsck, .prefix = file->path) : NULL;

    if (page == NULL || page->more)
        return;
    SIM_EQUAL(model->console, page->files, 1);
    SIM_EQUAL(model->console, page->blocks, file->versions[file->count - 1].blocks);
}

/* The directory exists as long as it has a file. */
static void list(struct model *model, struct file *file)
{
    const struct dfs_m_list_page *page =
        SIM_REQUEST(model->console, DFS_OK, LIST, list, .prefix = dfs_text_of(".operator"), .limit = 10);

    if (page != NULL && file->exists)
        SIM_TRUE(model->console, page->entries_count == 1 && sim_text_is(page->entries[0].path, ".operator/"));
}

static void set_properties(struct model *model, struct file *file)
{
    struct version *version = current_of(file);
    struct dfs_w_property wanted[NAMES];
    const uint32_t count = 1 + draw(model, NAMES);

    for (uint32_t i = 0; i < count; i++) {
        const uint32_t name = draw(model, NAMES);
        const uint32_t value = draw(model, sizeof values / sizeof values[0]);

        wanted[i] = (struct dfs_w_property){dfs_text_of(names[name]), dfs_text_of(values[value])};
        if (version != NULL)
            version->properties[name] = value;
    }
    (void)SIM_REQUEST(model->console, file->exists ? DFS_OK : DFS_NOT_FOUND, SET_PROPERTIES, set_properties,
                      .path = file->path, .properties = wanted, .properties_count = count);
}

static void get_properties(struct model *model, struct file *file)
{
    struct sim_console *console = model->console;
    const bool seals = console->run->cluster->options.settings.data_transport == DFS_SETTING_DATA_TRANSPORT_SEALED;
    uint64_t number;
    const struct version *version = choose(model, file, current_of(file), &number);
    const struct dfs_m_properties_done *done =
        SIM_REQUEST(console, version != NULL ? DFS_OK : DFS_NOT_FOUND, PROPERTIES, properties, .path = file->path,
                    .version = number);
    uint32_t count = 0;

    if (done == NULL || version == NULL)
        return;
    for (uint32_t name = 0; name < NAMES; name++) {
        uint32_t matching_properties = 0;

        for (uint32_t i = 0; i < done->properties_count; i++)
            matching_properties += sim_text_is(done->properties[i].name, names[name]) &&
                                   sim_text_is(done->properties[i].value, values[version->properties[name]]);
        SIM_EQUAL(console, matching_properties, version->properties[name] != 0);
        count += matching_properties;
    }
    SIM_EQUAL(console, done->properties_count, count);
    SIM_TRUE(console, done->has_sealing && done->lost_secrets_count == 0);
    SIM_EQUAL(console, done->unsealed_blocks, seals ? 0 : version->blocks);
    SIM_EQUAL(console, done->secrets_count, seals);
}

static void invalid(struct model *model, struct file *file)
{
    static const char *const bad[] = {
        "a//b", "a/../b", "./a", "a/", "a\xc0\xaf", "a\xed\xa0\x80", "a\xf4\x90\x80\x80", "a\xe2\x82"};
    struct sim_console *console = model->console;
    const struct dfs_client_put put = {.path = bad[draw(model, sizeof bad / sizeof bad[0])]};
    const struct dfs_client_cancel cancel = {.command = UINT32_MAX};
    char large[DFS_PROPERTIES_BYTES_MAX];
    struct dfs_w_property property = {.name = dfs_text_of(draw(model, 2) == 0 ? "" : "x"),
                                      .value = {.at = large, .count = sizeof large}};

    memset(large, 'x', sizeof large);
    (void)sim_console_expect(console, DFS_BAD_REQUEST, "PUT", DFS_CLIENT_PUT, &put, sizeof put);
    (void)SIM_REQUEST(console, DFS_BAD_REQUEST, MOVE, move, .path = file->path, .to_path = dfs_text_of(put.path));
    (void)SIM_REQUEST(console, DFS_BAD_REQUEST, STAT, stat, .path = property.value);
    (void)SIM_REQUEST(console, DFS_NOT_FOUND, STAT, stat,
                      .path = dfs_text_of(".operator/\xc3\xa4\xe2\x82\xac\xf0\x9f\x98\x80"));
    (void)SIM_REQUEST(console, DFS_BAD_REQUEST, LIST, list, .limit = 0);
    (void)sim_console_expect(console, DFS_NOT_FOUND, "CANCEL", DFS_CLIENT_CANCEL, &cancel, sizeof cancel);
    if (file->exists)
        (void)SIM_REQUEST(console, property.name.count == 0 ? DFS_BAD_REQUEST : DFS_TOO_LARGE, SET_PROPERTIES,
                          set_properties, .path = file->path, .properties = &property, .properties_count = 1);
}

/* Everything must survive a restart, whether it is in a checkpoint or only in the journal. */
void sim_commands_restart(struct sim_console *console, uint32_t how)
{
    struct sim_cluster *cluster = console->run->cluster;
    struct sim_node *node = sim_host_user(sim_cluster_meta_host(cluster));

    if (how == 0 && sim_cluster_stop(cluster, node->host, DFS_META_STOP))
        sim_console_await(console, &node->stopping);
    else if (how == 1)
        sim_host_crash(node->host, SIM_UNSYNCED_KEEP, SIM_STREAMS_RESET);
    else if (how == 2)
        (void)sim_host_command(node->host, 1, DFS_META_CHECKPOINT, NULL, 0);
    SIM_EQUAL(console, sim_host_is_up(node->host), how > 1);
    if (!sim_host_is_up(node->host)) {
        sim_host_restart(node->host);
        (void)SIM_REQUEST(console, DFS_OK, WITHOUT, without, 0); /* waits for the data servers */
    }
}

static void restart(struct model *model, struct file *file)
{
    (void)file;
    sim_commands_restart(model->console, draw(model, 8));
}

static struct version *last_removed(const struct file *file)
{
    return file->count > file->exists ? &file->versions[file->count - file->exists - 1] : NULL;
}

static void restore(struct model *model, struct file *file)
{
    uint64_t number;
    struct version *version = choose(model, file, last_removed(file), &number);
    const struct dfs_m_changed *changed = SIM_REQUEST(model->console, version != NULL ? DFS_OK : DFS_NOT_FOUND, RESTORE,
                                                      restore, .path = file->path, .version = number);

    if (changed == NULL || version == NULL || version == current_of(file))
        return;
    struct version restored = *version;

    restored.number = changed->version;
    drop(file, version);
    publish(model, file, restored);
}

static void purge(struct model *model, struct file *file)
{
    uint64_t number;
    struct version *version = choose(model, file, last_removed(file), &number);
    const bool is_in_trash = version != NULL && version != current_of(file);
    const struct dfs_m_changed *changed = SIM_REQUEST(model->console, is_in_trash ? DFS_OK : DFS_NOT_FOUND, PURGE,
                                                      purge, .path = file->path, .version = number);

    if (changed == NULL || !is_in_trash)
        return;
    SIM_EQUAL(model->console, changed->version, version->number);
    drop(file, version);
}

static void list_versions(struct model *model, struct file *file)
{
    struct sim_console *console = model->console;
    const struct dfs_m_versions_page *page =
        SIM_REQUEST(console, file->count > 0 ? DFS_OK : DFS_NOT_FOUND, VERSIONS, versions, .path = file->path);

    if (page == NULL)
        return;
    SIM_EQUAL(console, page->versions_count, file->count);
    for (uint32_t i = 0; i < page->versions_count && i < file->count; i++) {
        const struct version *version = &file->versions[file->count - 1 - i];

        SIM_EQUAL(console, page->versions[i].version, version->number);
        SIM_EQUAL(console, page->versions[i].size_bytes, version->size_bytes);
        SIM_TRUE(console, dfs_id_equal(&page->versions[i].file, &version->file));
        SIM_EQUAL(console, page->versions[i].removed_ms == 0, version == current_of(file));
    }
}

static void check_trashed(struct model *model, const struct dfs_w_trashed *trashed)
{
    const struct file *file = &model->files[sim_text_is(trashed->path, paths[1])];
    const uint64_t keep_ms = (uint64_t)model->console->run->cluster->options.settings.trash_keep_ns / DFS_MILLISECONDS;
    bool is_in_trash = false;

    for (uint32_t i = 0; i < file->count - file->exists; i++)
        is_in_trash |=
            file->versions[i].number == trashed->version && file->versions[i].size_bytes == trashed->size_bytes;
    SIM_TRUE(model->console, is_in_trash);
    SIM_EQUAL(model->console, trashed->replaced, file->exists);
    /* Time in which no metadata server runs does not count. */
    SIM_WITHIN(model->console, trashed->due_ms - trashed->removed_ms, keep_ms - 1000,
               keep_ms + KEEP_MIN_NS / DFS_MILLISECONDS);
}

static void list_trash(struct model *model, struct file *file)
{
    uint32_t expected = 0;
    uint32_t versions_in_trash = 0;
    uint64_t next = 0;

    /* Each path is a prefix of the later ones. */
    for (const struct file *other = file; other < model->files + PATHS; other++)
        expected += other->count - other->exists;
    do {
        const struct dfs_m_trash_page *page =
            SIM_REQUEST(model->console, DFS_OK, TRASH, trash, .prefix = file->path, .after = next);

        for (uint32_t i = 0; page != NULL && i < page->versions_count; i++, versions_in_trash++)
            check_trashed(model, &page->versions[i]);
        next = page != NULL ? page->next : 0;
    } while (next != 0);
    SIM_EQUAL(model->console, versions_in_trash, expected);
}

void sim_commands_check(struct sim_console *console, uint32_t count)
{
    typedef void command_fn(struct model * model, struct file * file);
    static command_fn *const of_files[] = {put,
                                           put,
                                           put,
                                           get,
                                           get,
                                           remove_file,
                                           explain,
                                           fsck,
                                           list,
                                           set_properties,
                                           set_properties,
                                           get_properties,
                                           get_properties,
                                           invalid,
                                           restart};
    static command_fn *const of_trash[] = {restore, purge, list_versions, list_trash};
    struct model model = {.console = console,
                          .has_trash = console->run->cluster->options.settings.trash_keep_ns >= (int64_t)KEEP_MIN_NS};

    sim_console_subject(console, "df");
    const struct dfs_m_space_done *space = SIM_REQUEST(console, DFS_OK, SPACE, space, 0);
    const uint64_t needed_bytes =
        (uint64_t)count * FILE_BYTES_MAX + 16 * (uint64_t)console->run->cluster->options.settings.block_max_bytes;

    if (space != NULL && space->usable_bytes < needed_bytes)
        return;
    for (uint32_t i = 0; i < PATHS; i++)
        model.files[i] = (struct file){.path = dfs_text_of(paths[i]),
                                       .versions = dfs_alloc_zero_array(count, sizeof(struct version))};
    for (uint32_t i = 0; i < count && console->mismatch[0] == '\0'; i++) {
        struct file *file = &model.files[draw(&model, PATHS)];

        sim_console_subject(console, "command %u", i + 1);
        sim_snapshots_rotate(console, "", i);
        if (model.has_trash && draw(&model, 4) == 0)
            of_trash[draw(&model, sizeof of_trash / sizeof of_trash[0])](&model, file);
        else
            of_files[draw(&model, sizeof of_files / sizeof of_files[0])](&model, file);
    }
    for (uint32_t i = 0; i < PATHS; i++)
        dfs_free(model.files[i].versions);
    if (console->mismatch[0] == '\0')
        sim_sparse_check(console, model.has_trash);
    sim_snapshots_clear(console, "");
    sim_console_report(console, "commands");
}
