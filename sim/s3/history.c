#include "sim/s3/history.h"

#include "core/base/mem.h"
#include "core/meta/persist/apply.h"
#include "core/meta/server/server.h"
#include "core/s3/server/digests.h"
#include "sim/history/history.h"
#include "sim/s3/sign.h"
#include "sim/replicas/stored.h"
#include "sim/world/exemptions.h"
#include "sim/world/gateway.h"

#include <stdlib.h>
#include <string.h>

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

static void derive_etag(const struct sim_s3_history *history, struct sim_s3_file *file, bool is_part)
{
    const uint64_t size_max = S3_DIGEST_PIECES_MAX * (uint64_t)history->run->scenario->s3.piece_bytes;
    uint8_t md5[SIM_MD5_BYTES];

    sim_s3_hex(file->id.bytes, DFS_ID_BYTES, file->plain_etag);
    memcpy(file->plain_etag + strlen(file->plain_etag), "-1", sizeof "-1");
    if (is_part || file->bytes == NULL || file->size > size_max) {
        memcpy(file->etag, file->plain_etag, sizeof file->etag);
        return;
    }
    sim_s3_md5(file->bytes, file->size, md5);
    sim_s3_hex(md5, sizeof md5, file->etag);
}

static struct sim_s3_file *file_new(struct sim_s3_history *history, const struct dfs_meta *meta,
                                    const struct meta_version *version, bool is_part)
{
    struct sim_s3_file *file = dfs_arena_take(&history->arena, 1, sizeof *file);
    const struct meta_account *account = meta_version_account(meta->ns, version);
    uint8_t *bytes = dfs_arena_take(&history->arena, version->size_bytes + 1, 1);

    file->id = version->file.id;
    file->size = version->size_bytes;
    if (!SIM_EXEMPT(history->run, S3_BYTES_UNKNOWN, !sim_read_from_disks(history->run, meta, version, bytes)))
        file->bytes = bytes;
    file->has_etag = read_property(meta, version, "s3.etag", file->etag, sizeof file->etag);
    if (!file->has_etag)
        derive_etag(history, file, is_part);
    file->seen_at = sim_world_now(history->run->world);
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

/* Only a version that was an object at this path can stand in for an unfinished one. */
static struct sim_s3_name unfinished_name(const struct sim_s3_history *history, const struct dfs_meta *leader,
                                          const struct sim_tree_node *node, const struct dfs_id *replaced)
{
    const struct meta_version *version = meta_namespace_file(leader->ns, replaced);
    const struct sim_s3_file *file = dfs_map_find(&history->files, replaced);
    struct sim_s3_name name = {.kind = SIM_S3_RESERVED, .entry = node->inode->is.entry, .is_unfinished = true};
    char text[SIM_TREE_PATH_BYTES];
    const struct dfs_text path = sim_tree_path(node, text);

    if (file == NULL || version == NULL || version->trash == 0 ||
        meta_version_path(leader->ns, version) != meta_namespace_path(leader->ns, path.at, path.count))
        return name;
    name.kind = SIM_S3_OBJECT;
    name.file = file;
    name.version = version->version;
    name.tag = write_number(leader, version, "s3.tags");
    return name;
}

/* The properties and the stored bytes are what the judges compare with the requests. */
static struct sim_s3_name name_of(struct sim_s3_history *history, const struct sim_tree_node *node, bool is_part)
{
    const struct dfs_meta *leader = sim_host_machine(sim_cluster_meta_host(history->run->cluster));
    const struct sim_tree_choice *is = &node->inode->is;
    const struct meta_version *version = sim_tree_is_regular(node) ? meta_namespace_file(leader->ns, &is->file) : NULL;
    const struct sim_s3_file *file = dfs_map_find(&history->files, &is->file);

    if (node->is_folder)
        return (struct sim_s3_name){.kind = node->is_key ? SIM_S3_EXPLICIT : SIM_S3_IMPLIED, .entry = is->entry};
    if (version == NULL)
        return (struct sim_s3_name){.kind = node->inode->is_reserved ? SIM_S3_RESERVED : SIM_S3_SPECIAL};
    const struct meta_r_unfinished *mark = meta_incomplete_find(&leader->records->incomplete, &is->file);

    if (mark != NULL)
        return unfinished_name(history, leader, node, &mark->shown);
    return (struct sim_s3_name){.kind = SIM_S3_OBJECT,
                                .file = file != NULL ? file : file_new(history, leader, version, is_part),
                                .entry = is->entry,
                                .version = is->version,
                                .tag = write_number(leader, version, "s3.tags")};
}

static void add_below(struct sim_s3_history *history, struct sim_s3_state *state, const char *above)
{
    const struct sim_tree_node *top = sim_tree_around(sim_history_tree(history->run->history), dfs_text_of(above));
    char text[SIM_TREE_PATH_BYTES];

    for (const struct sim_tree_node *node = top; top != NULL && (node = sim_tree_next(top, node)) != NULL;) {
        const struct dfs_text path = sim_tree_path(node, text);

        state->names = dfs_grow_array(state->names, state->count, sizeof *state->names);
        state->names[state->count] = name_of(history, node, strcmp(above, SIM_GATEWAY_UPLOADS) == 0);
        state->names[state->count++].path = sim_tree_names_keep(&history->paths, path.at, path.count);
    }
}

static int by_path(const void *a, const void *b)
{
    return strcmp(((const struct sim_s3_name *)a)->path, ((const struct sim_s3_name *)b)->path);
}

static bool is_same(const struct sim_s3_state *a, const struct sim_s3_state *b)
{
    for (size_t i = 0; i < a->count && a->count == b->count; i++) {
        const struct sim_s3_name *x = &a->names[i];
        const struct sim_s3_name *y = &b->names[i];

        if (x->path != y->path || x->kind != y->kind || x->file != y->file || x->version != y->version ||
            x->tag != y->tag || x->is_unfinished != y->is_unfinished)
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

    if (history->is_unwatched)
        return;
    for (const struct sim_s3_name *name = now->names; name != NULL && name < now->names + now->count; name++) {
        struct sim_s3_file *file = name->file == NULL ? NULL : dfs_map_find(&history->files, &name->file->id);

        if (file == NULL || file->tag == name->tag)
            continue;
        const bool is_new = file->tag == UINT64_MAX;

        file->tag = name->tag;
        if (!now->is_rolled_back)
            (is_new ? watcher->created : watcher->tagged)(watcher->arg, name);
    }
    for (size_t i = 0; i < before->count && !now->is_rolled_back; i++) {
        const struct sim_s3_name *name = &before->names[i];

        if (name->file != NULL && sim_s3_at(history, sim_s3_now(history), name->path)->file == NULL)
            watcher->removed(watcher->arg, name);
    }
}

static void set_arrivals(const struct sim_s3_history *history, struct sim_s3_state *state)
{
    for (struct sim_s3_name *name = state->names; name != NULL && name < state->names + state->count; name++) {
        const struct sim_s3_name *before = sim_s3_at(history, sim_s3_now(history), name->path);

        if (!state->is_rolled_back)
            name->arrived_s = (before->file != NULL || before->is_unfinished) && before->entry == name->entry
                                  ? before->arrived_s
                                  : state->wall / DFS_SECONDS;
    }
}

static void add_state(struct sim_s3_history *history, struct sim_s3_state state)
{
    history->states = dfs_grow_array(history->states, history->count, sizeof *history->states);
    history->states[history->count++] = state;
}

static void look(struct sim_s3_history *history, bool is_rolled_back)
{
    struct sim_s3_state state = {.at = sim_world_now(history->run->world),
                                 .wall = sim_host_wall(sim_cluster_meta_host(history->run->cluster)),
                                 .is_rolled_back = is_rolled_back};

    add_below(history, &state, SIM_GATEWAY_UPLOADS);
    add_below(history, &state, SIM_GATEWAY_ROOT "/");
    if (state.count > 0)
        qsort(state.names, state.count, sizeof *state.names, by_path);
    if (is_same(&state, &history->states[sim_s3_now(history)])) {
        dfs_free(state.names);
        return;
    }
    set_arrivals(history, &state);
    add_state(history, state);
    tell_changes(history);
}

static void on_changed(struct sim_run *run, void *history, const struct sim_change *change)
{
    (void)run, (void)change;
    look(history, false);
}

static void on_rolled_back(struct sim_run *run, void *arg, const struct sim_rollback *rollback)
{
    struct sim_s3_history *history = arg;

    (void)run, (void)rollback;
    look(history, true);
    history->watcher.rolled_back(history->watcher.arg);
}

void sim_s3_history_init(struct sim_s3_history *history, struct sim_run *run, const struct sim_s3_watcher *watcher)
{
    static const struct sim_hooks hooks = {.changed = on_changed, .rolled_back = on_rolled_back};

    *history = (struct sim_s3_history){.run = run, .watcher = *watcher};
    dfs_map_init(&history->files, offsetof(struct sim_s3_file, id), sizeof(struct dfs_id), 0);
    dfs_arena_init(&history->arena, SIZE_MAX);
    sim_tree_names_init(&history->paths);
    add_state(history, (struct sim_s3_state){.count = 0});
    sim_run_listen(run, "s3-history", &hooks, history);
}

void sim_s3_history_close(struct sim_s3_history *history)
{
    for (size_t i = 0; i < history->count; i++)
        dfs_free(history->states[i].names);
    dfs_free(history->states);
    dfs_map_close(&history->files);
    dfs_arena_close(&history->arena);
    sim_tree_names_close(&history->paths);
}
