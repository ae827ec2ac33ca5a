#include "sim/s3/history.h"

#include "core/base/mem.h"
#include "core/meta/journal/journal.h"
#include "core/meta/persist/apply.h"
#include "core/meta/server/reply.h"
#include "core/meta/server/server.h"
#include "core/meta/state/order.h"
#include "sim/s3/sign.h"
#include "sim/replicas/stored.h"
#include "sim/world/exemptions.h"
#include "sim/world/gateway.h"

#include <stdlib.h>
#include <string.h>

static struct sim_s3_history *current;

/* Files ------------------------------------------------------------------------------------------------------------ */

/* Copies the value of a property. false: the version lacks it. */
static bool read_property(const struct dfs_meta *meta, const struct meta_version *version, const char *name, char *text,
                          size_t room)
{
    struct dfs_w_property properties[DFS_PROPERTIES_MAX];

    for (uint32_t i = meta_version_properties(meta, version, properties); i-- > 0;) {
        if (dfs_text_equal(properties[i].name, dfs_text_of(name))) {
            (void)snprintf(text, room, "%.*s", (int)properties[i].value.count, properties[i].value.at);
            return true;
        }
    }
    return false;
}

static uint64_t write_number(const struct dfs_meta *meta, const struct meta_version *version, const char *name)
{
    char text[DFS_PROPERTIES_BYTES_MAX + 1];
    const char *pair = read_property(meta, version, name, text, sizeof text) ? strstr(text, "write=") : NULL;

    return pair == NULL ? 0 : strtoull(pair + strlen("write="), NULL, 10);
}

static struct sim_s3_file *file_new(struct sim_s3_history *history, const struct dfs_meta *meta,
                                    const struct meta_version *version)
{
    struct sim_s3_file *file = dfs_arena_take(&history->arena, 1, sizeof *file);
    const struct meta_account *account = meta_version_account(meta->ns, version);
    uint8_t *bytes = dfs_arena_take(&history->arena, version->size_bytes + 1, 1);

    file->id = version->file.id;
    file->size = version->size_bytes;
    if (!SIM_EXEMPT(history->run, S3_BYTES_UNKNOWN, !sim_read_from_disks(history->run, meta, version, bytes)))
        file->bytes = bytes;
    file->has_etag = read_property(meta, version, "s3.etag", file->etag, sizeof file->etag);
    if (!file->has_etag) {
        sim_s3_hex(file->id.bytes, DFS_ID_BYTES, file->etag);
        memcpy(file->etag + strlen(file->etag), "-1", sizeof "-1");
    }
    file->header = write_number(meta, version, "s3.headers");
    file->tag = UINT64_MAX; /* marks it as new */
    (void)snprintf(file->account, sizeof file->account, "%s", account != NULL ? account->name : "");
    dfs_map_insert(&history->files, file);
    return file;
}

bool sim_s3_file_equals(const struct sim_s3_file *file, const uint8_t *bytes, uint64_t size)
{
    return file->size == size && (file->bytes == NULL || bytes == NULL || memcmp(file->bytes, bytes, size) == 0);
}

/* States ----------------------------------------------------------------------------------------------------------- */

static struct sim_s3_name name_of_file(struct sim_s3_history *history, const struct dfs_meta *meta,
                                       const struct meta_version *version)
{
    if (meta_version_is_reserved(version))
        return (struct sim_s3_name){.kind = SIM_S3_RESERVED};
    if (!meta_version_is_regular(version))
        return (struct sim_s3_name){.kind = SIM_S3_SPECIAL};
    const struct sim_s3_file *file = dfs_map_find(&history->files, &version->file.id);

    return (struct sim_s3_name){.kind = SIM_S3_OBJECT,
                                .file = file != NULL ? file : file_new(history, meta, version),
                                .entry = version->entry,
                                .version = version->version,
                                .tag = write_number(meta, version, "s3.tags")};
}

static void add_below(struct sim_s3_history *history, struct sim_s3_state *state, const struct dfs_meta *meta,
                      const char *above)
{
    const struct meta_namespace *ns = meta->ns;
    const struct meta_folder *folder = meta_namespace_folder(ns, above, strlen(above) - 1);
    char path[DFS_PATH_BYTES_MAX + 2];

    for (const struct meta_path *at = folder == NULL ? NULL : meta_order_at_least(&ns->paths, folder->first, "", 0);
         at != NULL; at = meta_order_next(&ns->paths, at)) {
        size_t bytes = meta_path_write(ns, at, path);
        struct sim_s3_name name = {.kind = SIM_S3_IMPLIED};

        if (!at->is_folder)
            name = name_of_file(history, meta, meta_path_current(ns, at));
        else if (meta_folder_at(&ns->folders, at->current)->made)
            name.kind = SIM_S3_EXPLICIT;
        if (at->is_folder)
            path[bytes++] = '/';
        name.path = sim_tree_names_keep(&history->paths, path, bytes);
        state->names = dfs_grow_array(state->names, state->count, sizeof *state->names);
        state->names[state->count++] = name;
    }
}

static int by_path(const void *a, const void *b)
{
    return strcmp(((const struct sim_s3_name *)a)->path, ((const struct sim_s3_name *)b)->path);
}

static struct sim_s3_state read_state(struct sim_s3_history *history, const struct dfs_meta *meta)
{
    struct sim_s3_state state = {.is_first_of_leader = history->has_new_leader};

    add_below(history, &state, meta, SIM_GATEWAY_UPLOADS);
    add_below(history, &state, meta, SIM_GATEWAY_ROOT "/");
    for (size_t i = 0; i < state.count; i++) {
        if (state.names[i].kind >= SIM_S3_EXPLICIT)
            add_below(history, &state, meta, state.names[i].path);
    }
    if (state.count > 0)
        qsort(state.names, state.count, sizeof *state.names, by_path);
    return state;
}

static bool is_same(const struct sim_s3_state *a, const struct sim_s3_state *b)
{
    for (size_t i = 0; i < a->count && a->count == b->count; i++) {
        const struct sim_s3_name *x = &a->names[i];
        const struct sim_s3_name *y = &b->names[i];

        if (x->path != y->path || x->kind != y->kind || x->file != y->file || x->version != y->version ||
            x->tag != y->tag)
            return false;
    }
    return a->count == b->count;
}

const struct sim_s3_name *sim_s3_at(const struct sim_s3_history *history, size_t state, const char *path)
{
    static const struct sim_s3_name absent = {.path = ""};
    const struct sim_s3_state *in = &history->states[state];
    const struct sim_s3_name key = {.path = path};
    const struct sim_s3_name *name = in->count == 0 ? NULL : bsearch(&key, in->names, in->count, sizeof key, by_path);

    return name != NULL ? name : &absent;
}

static void tell_changes(struct sim_s3_history *history)
{
    const struct sim_s3_watcher *watcher = &history->watcher;
    const struct sim_s3_state *now = &history->states[sim_s3_now(history)];
    const struct sim_s3_state *before = now - 1;

    for (const struct sim_s3_name *name = now->names; name != NULL && name < now->names + now->count; name++) {
        struct sim_s3_file *file = name->file == NULL ? NULL : dfs_map_find(&history->files, &name->file->id);

        if (file == NULL || file->tag == name->tag)
            continue;
        const bool is_new = file->tag == UINT64_MAX;

        file->tag = name->tag;
        if (!now->is_first_of_leader)
            (is_new ? watcher->created : watcher->tagged)(watcher->arg, name);
    }
    for (size_t i = 0; i < before->count && !now->is_first_of_leader; i++) {
        const struct sim_s3_name *name = &before->names[i];

        if (name->file != NULL && sim_s3_at(history, sim_s3_now(history), name->path)->file == NULL)
            watcher->removed(watcher->arg, name);
    }
}

static void add_state(struct sim_s3_history *history, struct sim_s3_state state)
{
    history->states = dfs_grow_array(history->states, history->count, sizeof *history->states);
    history->states[history->count++] = state;
}

static void look(struct sim_s3_history *history, const struct dfs_meta *meta)
{
    if (meta == NULL || meta != sim_cluster_meta(history->run->cluster) || !dfs_meta_is_ready(meta) ||
        (meta->journal->records == history->records && !history->has_new_leader))
        return;
    const struct sim_s3_state state = read_state(history, meta);

    history->records = meta->journal->records;
    history->has_new_leader = false;
    if (is_same(&state, &history->states[sim_s3_now(history)])) {
        dfs_free(state.names);
    } else {
        add_state(history, state);
        tell_changes(history);
    }
    if (state.is_first_of_leader)
        history->watcher.leader_changed(history->watcher.arg, meta);
}

/* Hooks ------------------------------------------------------------------------------------------------------------ */

/* One step may decide many parked requests, and no trace or message shows the states between them. So the linker sends
 * the leader's replies here (--wrap in sim/CMakeLists.txt). */
__typeof__(meta_reply) __real_meta_reply, __wrap_meta_reply, __real_meta_reply_written, __wrap_meta_reply_written;

void __wrap_meta_reply(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, uint32_t number,
                       const void *value)
{
    if (current != NULL && request != 0)
        look(current, meta);
    __real_meta_reply(meta, peer, request, number, value);
}

void __wrap_meta_reply_written(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, uint32_t number,
                               const void *value)
{
    if (current != NULL)
        look(current, meta);
    __real_meta_reply_written(meta, peer, request, number, value);
}

static void after_step(struct sim_run *run, void *history, struct sim_host *host, const struct dfs_event *event,
                       dfs_time_ns deadline)
{
    (void)run, (void)event, (void)deadline;
    look(history, sim_host_machine(host));
}

static void on_leader(struct sim_run *run, void *history, struct sim_host *host, enum sim_host_change change)
{
    (void)run, (void)host;
    ((struct sim_s3_history *)history)->has_new_leader |= change == SIM_HOST_STARTED;
}

void sim_s3_history_init(struct sim_s3_history *history, struct sim_run *run, const struct sim_s3_watcher *watcher)
{
    static const struct sim_hooks hooks = {
        .steps = 1u << DFS_ROLE_META, .after_step = after_step, .metadata_changed = on_leader};

    *history = (struct sim_s3_history){.run = run, .watcher = *watcher};
    dfs_map_init(&history->files, offsetof(struct sim_s3_file, id), sizeof(struct dfs_id), 0);
    dfs_arena_init(&history->arena, SIZE_MAX);
    sim_tree_names_init(&history->paths);
    add_state(history, (struct sim_s3_state){.count = 0});
    sim_run_listen(run, "s3-history", &hooks, history);
    current = history;
}

void sim_s3_history_close(struct sim_s3_history *history)
{
    current = NULL;
    for (size_t i = 0; i < history->count; i++)
        dfs_free(history->states[i].names);
    dfs_free(history->states);
    dfs_map_close(&history->files);
    dfs_arena_close(&history->arena);
    sim_tree_names_close(&history->paths);
}
