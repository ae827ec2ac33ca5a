#include "sim/workload/wish.h"

#include "core/base/assert.h"
#include "sim/model/content.h"
#include "sim/workload/append.h"

/* Of the full size, what is simulated. */
static struct sim_wish scaled(const struct sim_run *run, const struct sim_wish *wish)
{
    const uint64_t scale = (uint64_t)run->scenario->cluster.scale;
    struct sim_wish small = *wish;

    small.size_bytes = (wish->size_bytes + scale - 1) / scale;
    small.first /= scale;
    small.last /= scale;
    small.after_bytes /= scale;
    return small;
}

static uint64_t send(const struct sim_run *run, const struct sim_operation *operation, uint32_t code,
                     const void *argument, size_t argument_bytes)
{
    return sim_client_command(run->cluster, operation->client, code, argument, argument_bytes);
}

/* Files ------------------------------------------------------------------------------------------------------------------ */

static uint64_t put(struct sim_run *run, const struct sim_wish *wish, struct sim_operation *operation)
{
    struct dfs_client_put put = {.path = operation->path->name,
                                 .source = operation->number,
                                 .size_bytes = wish->size_bytes,
                                 .ack = wish->ack,
                                 .durability = wish->durability,
                                 .precondition = wish->if_absent ? DFS_IF_ABSENT : DFS_IF_ANY,
                                 .rereadable = !wish->stream,
                                 .in_folder = wish->in_folder};

    if (wish->sparse) {
        operation->key = sim_content_sparse(operation->key, wish->size_bytes);
        operation->patches = sim_content_patch(operation->key, &put);
    }
    operation->if_absent = wish->if_absent;
    operation->abort_after_bytes = wish->after_bytes;
    sim_ledger_put(&run->ledger, operation, operation->key, wish->size_bytes);
    return send(run, operation, DFS_CLIENT_PUT, &put, sizeof put);
}

static uint64_t append(struct sim_run *run, const struct sim_wish *wish, struct sim_operation *operation)
{
    sim_ledger_put(&run->ledger, operation, operation->key, wish->size_bytes > 0 ? wish->size_bytes : 1);
    return sim_append_begin(run, operation, wish);
}

static uint64_t get(const struct sim_run *run, const struct sim_wish *wish, struct sim_operation *operation)
{
    const bool whole = wish->kind == SIM_OP_GET;
    const struct dfs_client_get get = {.path = operation->path->name,
                                       .version = wish->version,
                                       .sink = operation->number,
                                       .first = whole ? 0 : wish->first,
                                       .last = whole ? DFS_SIZE_UNKNOWN : wish->last,
                                       .ordered = wish->sparse && wish->stream,
                                       .skips_holes = wish->sparse && !wish->stream};

    operation->first = wish->first;
    operation->last = wish->last;
    operation->wanted_version = wish->version;
    return send(run, operation, DFS_CLIENT_GET, &get, sizeof get);
}

static uint64_t list(const struct sim_run *run, const struct sim_operation *operation)
{
    const struct dfs_m_list list = {.prefix = dfs_text_of(operation->path->name), .recursive = true, .limit = 100};

    return send(run, operation, DFS_CLIENT_LIST, &list, sizeof list);
}

static uint64_t move(const struct sim_run *run, const struct sim_wish *wish, const struct sim_operation *operation)
{
    const struct dfs_m_move move = {.path = dfs_text_of(operation->path->name),
                                    .to_path = dfs_text_of(operation->to_path->name),
                                    .precondition = wish->if_absent ? DFS_IF_ABSENT : DFS_IF_ANY};

    return send(run, operation, DFS_CLIENT_MOVE, &move, sizeof move);
}

/* Folders and links, as a mount asks for them ---------------------------------------------------------------------------- */

/* What programs set of files and folders follows from the operation's key, as contents do. */
static struct dfs_w_attributes attributes_of(const struct sim_operation *operation)
{
    return (struct dfs_w_attributes){.mode = operation->key & 0777,
                                     .uid = (uint32_t)(operation->key >> 9 & 0xffff),
                                     .gid = (uint32_t)(operation->key >> 25 & 0xffff),
                                     .modified_ns = operation->key >> 4};
}

static uint64_t make(const struct sim_run *run, const struct sim_wish *wish, const struct sim_operation *operation)
{
    const bool is_link = wish->kind == SIM_OP_LINK;
    const struct dfs_m_make make = {.path = dfs_text_of(operation->path->name),
                                    .kind = is_link ? DFS_KIND_LINK : DFS_KIND_FOLDER,
                                    .attributes = attributes_of(operation),
                                    .target = dfs_text_of(is_link ? operation->to_path->name : ""),
                                    .in_folder = wish->in_folder};

    return send(run, operation, DFS_CLIENT_MAKE, &make, sizeof make);
}

static uint64_t unlink_folder(const struct sim_run *run, const struct sim_wish *wish,
                              const struct sim_operation *operation)
{
    const struct dfs_m_unlink unlink = {
        .path = dfs_text_of(operation->path->name), .kind = DFS_KIND_FOLDER, .in_folder = wish->in_folder};

    return send(run, operation, DFS_CLIENT_UNLINK, &unlink, sizeof unlink);
}

static uint64_t rename_any(const struct sim_run *run, const struct sim_wish *wish, struct sim_operation *operation)
{
    const struct dfs_m_rename rename = {.path = dfs_text_of(operation->path->name),
                                        .to_path = dfs_text_of(operation->to_path->name),
                                        .if_absent = wish->if_absent,
                                        .in_folder = wish->in_folder};

    operation->if_absent = wish->if_absent;
    return send(run, operation, DFS_CLIENT_RENAME, &rename, sizeof rename);
}

static uint64_t set_attributes(const struct sim_run *run, const struct sim_operation *operation)
{
    const struct dfs_m_set_attributes set = {
        .path = dfs_text_of(operation->path->name), .sets = DFS_SETS_ALL, .attributes = attributes_of(operation)};

    return send(run, operation, DFS_CLIENT_SET_ATTRIBUTES, &set, sizeof set);
}

static uint64_t read_folder(const struct sim_run *run, const struct sim_operation *operation)
{
    const struct dfs_m_read_folder read = {.path = dfs_text_of(operation->path->name), .limit = DFS_LIST_PAGE_MAX};

    return send(run, operation, DFS_CLIENT_READ_FOLDER, &read, sizeof read);
}

static uint64_t hard_link(const struct sim_run *run, const struct sim_wish *wish, const struct sim_operation *operation)
{
    const struct dfs_m_link link = {.path = dfs_text_of(operation->path->name),
                                    .to_path = dfs_text_of(operation->to_path->name),
                                    .in_folder = wish->in_folder};

    return send(run, operation, DFS_CLIENT_LINK, &link, sizeof link);
}

static uint64_t exchange(const struct sim_run *run, const struct sim_operation *operation)
{
    const struct dfs_m_exchange both = {.path = dfs_text_of(operation->path->name),
                                        .to_path = dfs_text_of(operation->to_path->name)};

    return send(run, operation, DFS_CLIENT_EXCHANGE, &both, sizeof both);
}

static uint64_t xattr(const struct sim_run *run, const struct sim_operation *operation)
{
    /* user.a and user.ab */
    static const char *const encoded[] = {"757365722e61=;", "757365722e61=00ff;", "757365722e6162=3b;",
                                          "757365722e6162=3d3d;"};
    const struct dfs_m_xattrs list = {.path = dfs_text_of(operation->path->name)};
    const struct dfs_m_set_xattr set = {.path = list.path,
                                        .action = (uint8_t)(operation->key / 4 % (DFS_XATTR_LAST + 1)),
                                        .xattr = dfs_text_of(encoded[operation->key % 4])};

    if (operation->key % 3 == 0)
        return send(run, operation, DFS_CLIENT_XATTRS, &list, sizeof list);
    return send(run, operation, DFS_CLIENT_SET_XATTR, &set, sizeof set);
}

/* Copies and snapshots --------------------------------------------------------------------------------------------- */

uint64_t sim_wish_clone(struct sim_run *run, struct sim_operation *operation, const struct dfs_m_stat_done *found)
{
    const struct sim_work *work = &run->scenario->works[operation->work];
    const struct dfs_client_clone clone = {.put = {.path = operation->to_path->name,
                                                   .from = operation->path->name,
                                                   .ack = (enum dfs_ack)work->ack,
                                                   .durability = (enum dfs_durability)work->durability,
                                                   .precondition = work->if_absent ? DFS_IF_ABSENT : DFS_IF_ANY},
                                           .sources = &operation->source,
                                           .sources_count = 1};

    operation->source = (struct dfs_w_source){found->file, 0, found->size_bytes};
    operation->if_absent = work->if_absent;
    return send(run, operation, DFS_CLIENT_CLONE, &clone, sizeof clone);
}

static uint64_t snapshot(const struct sim_run *run, const struct sim_operation *operation)
{
    unsigned bytes = 0;
    const char *name = sim_snapshot_in(operation->path->name, &bytes);
    const struct dfs_m_set_snapshot set = {.path = {operation->path->name, bytes},
                                           .name = dfs_text_of(name),
                                           .deletes = operation->kind == SIM_OP_DELETE_SNAPSHOT};

    return send(run, operation, DFS_CLIENT_SET_SNAPSHOT, &set, sizeof set);
}

/* All -------------------------------------------------------------------------------------------------------------------- */

uint64_t sim_wish_send(struct sim_run *run, const struct sim_wish *wish, struct sim_operation *operation)
{
    const struct sim_wish small = scaled(run, wish);
    const struct dfs_client_login login = {.user = small.user, .password = small.password};
    const struct dfs_text path = dfs_text_of(small.kind != SIM_OP_LOGIN ? operation->path->name : "");
    const struct dfs_m_stat stat = {.path = path, .version = small.version};
    const struct dfs_m_remove remove = {.path = path, .if_version = small.version};
    const struct dfs_m_restore restore = {.path = path, .version = small.version};
    const struct dfs_m_purge purge = {.path = path, .version = small.version};

    switch (small.kind) {
    case SIM_OP_PUT:
    case SIM_OP_ABORT_PUT:
        return put(run, &small, operation);
    case SIM_OP_GET:
    case SIM_OP_RANGE_GET:
        return get(run, &small, operation);
    case SIM_OP_COPY: /* continues with sim_wish_clone */
    case SIM_OP_STAT:
        operation->wanted_version = small.version;
        return send(run, operation, DFS_CLIENT_STAT, &stat, sizeof stat);
    case SIM_OP_LIST:
        return list(run, operation);
    case SIM_OP_MOVE:
        return move(run, &small, operation);
    case SIM_OP_REMOVE:
        return send(run, operation, DFS_CLIENT_REMOVE, &remove, sizeof remove);
    case SIM_OP_RESTORE:
        return send(run, operation, DFS_CLIENT_RESTORE, &restore, sizeof restore);
    case SIM_OP_PURGE:
        return send(run, operation, DFS_CLIENT_PURGE, &purge, sizeof purge);
    case SIM_OP_LOGIN:
        return send(run, operation, DFS_CLIENT_LOGIN, &login, sizeof login);
    case SIM_OP_APPEND:
        return append(run, &small, operation);
    case SIM_OP_MKDIR:
    case SIM_OP_LINK:
        return make(run, &small, operation);
    case SIM_OP_RMDIR:
        return unlink_folder(run, &small, operation);
    case SIM_OP_RENAME:
        return rename_any(run, &small, operation);
    case SIM_OP_ATTRIBUTES:
        return set_attributes(run, operation);
    case SIM_OP_READ_FOLDER:
        return read_folder(run, operation);
    case SIM_OP_HARD_LINK:
        return hard_link(run, &small, operation);
    case SIM_OP_EXCHANGE:
        return exchange(run, operation);
    case SIM_OP_XATTR:
        return xattr(run, operation);
    case SIM_OP_SNAPSHOT:
    case SIM_OP_DELETE_SNAPSHOT:
        return snapshot(run, operation);
    case SIM_OP_READ:
    case SIM_OP_EDIT:
    case SIM_OP_LOG:
    case SIM_OP_UNTAR:
    case SIM_OP_RSYNC:
    case SIM_OP_DATABASE:
    case SIM_OP_CALLS:
        operation->size_bytes = small.size_bytes;
        operation->file_count = wish->file_count;
        return run->cluster->command_next++; /* a program makes many calls */
    case SIM_OP_COUNT:
        break;
    }
    dfs_unreachable("unknown workload operation");
}
