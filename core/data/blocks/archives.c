#include "core/data/blocks/archives.h"

#include "core/base/assert.h"
#include "core/env/marks.h"
#include "core/wire/bytes_8.h"

#include <stdio.h>

static void on_disk(const struct data_io *io, const struct dfs_disk_done *done);

static bool is_receiving(const struct data_archives *archives)
{
    return archives->request.peer != nullptr;
}

static bool has_store(const struct data_archives *archives)
{
    const struct data_marker *marker = &archives->store->marker;

    return marker->found && !marker->loading && !marker->away && !marker->foreign;
}

static void reply(const struct data_archives *archives, struct data_peer *peer, uint32_t request, uint64_t offset)
{
    const struct dfs_m_archive_stored stored = {.offset = offset,
                                                .is_on_system_disk = archives->server->config.is_on_system_disk};

    dfs_link_send(&peer->link, request, DFS_MSG_ARCHIVE_STORED, &stored);
}

/* Files ------------------------------------------------------------------------------------------------------------ */

static void remove_name(struct data_archives *archives, const char *name)
{
    data_io_submit(archives->server, nullptr, nullptr, nullptr, 0,
                   (struct dfs_disk_op){.verb = DFS_DISK_REMOVE, .name = name});
}

static void remove_file(struct data_archives *archives, struct data_archive_file file)
{
    char name[DFS_FILE_NAME_BYTES_MAX];

    dfs_archive_name(file.taken_ms, name);
    remove_name(archives, name);
    data_room_give(&archives->store->room, file.bytes);
}

/* The newest archive is never given up for one that may not arrive. */
static bool take_room(struct data_archives *archives, uint64_t bytes)
{
    struct data_archive_files *files = &archives->store->listing.archives;

    while (!data_room_borrow(&archives->store->room, bytes, false)) {
        if (files->count < 2)
            return false;
        DFS_MARK(&archives->server->env, DATA_ARCHIVE_DISPLACED);
        remove_file(archives, data_archive_files_take(files, data_archive_files_oldest(files)));
    }
    return true;
}

static void replace_older(struct data_archives *archives)
{
    struct data_archive_files *files = &archives->store->listing.archives;
    struct data_archive_files kept = {.at = {archives->file}, .count = 1};

    /* A store that has returned meanwhile was listed anew, perhaps with this archive. */
    for (size_t i = files->count; i-- > 0;)
        if (files->at[i].taken_ms == archives->file.taken_ms)
            (void)data_archive_files_take(files, i);
    if (files->count > 0)
        data_archive_files_add(
            &kept, data_archive_files_take(files, data_archive_files_predecessor(files, archives->file.taken_ms)));
    for (size_t i = 0; i < files->count; i++)
        remove_file(archives, files->at[i]);
    *files = kept;
}

/* Receiving -------------------------------------------------------------------------------------------------------- */

static void discard(struct data_archives *archives)
{
    data_request_end(&archives->request);
    data_io_forget(&archives->ios);
    remove_name(archives, archives->temporary);
    if (archives->has_name)
        remove_file(archives, archives->file);
    else
        data_room_give(&archives->store->room, archives->file.bytes);
}

static void on_lost(struct data_request *request, enum dfs_status)
{
    struct data_archives *archives = dfs_container_of(request, struct data_archives, request);

    DFS_MARK(&archives->server->env, DATA_ARCHIVE_ABANDONED);
    discard(archives);
}

static void fail(struct data_archives *archives, enum dfs_status status, const char *words)
{
    dfs_link_send_status(&archives->request.peer->link, archives->request.number, status, words);
    discard(archives);
}

static void submit(struct data_archives *archives, struct dfs_disk_op op)
{
    DFS_ASSERT(is_receiving(archives));
    data_io_submit(archives->server, &archives->ios, on_disk, archives, op.length, op);
}

static void on_written(struct data_archives *archives, uint64_t bytes)
{
    archives->offset += bytes;
    DFS_ASSERT(archives->offset <= archives->file.bytes);
    if (archives->offset < archives->file.bytes)
        reply(archives, archives->request.peer, archives->request.number, archives->offset);
    else
        submit(archives, (struct dfs_disk_op){.verb = DFS_DISK_SYNC, .name = archives->temporary});
}

static void publish(struct data_archives *archives)
{
    char name[DFS_FILE_NAME_BYTES_MAX];

    dfs_archive_name(archives->file.taken_ms, name);
    archives->has_name = true;
    submit(archives, (struct dfs_disk_op){.verb = DFS_DISK_PUBLISH, .name = archives->temporary, .name2 = name});
}

static void complete(struct data_archives *archives)
{
    DFS_MARK(&archives->server->env, DATA_ARCHIVE_STORED);
    reply(archives, archives->request.peer, archives->request.number, archives->file.bytes);
    data_request_end(&archives->request);
    replace_older(archives);
}

static void on_disk(const struct data_io *io, const struct dfs_disk_done *done)
{
    struct data_archives *archives = io->owner;

    archives->request.peer->active = archives->server->now_fair; /* it has been waiting for the disk */
    if (done->status != DFS_OK)
        fail(archives, done->status, "cannot write the archive; check the disk");
    else if (!has_store(archives))
        fail(archives, DFS_STORE_LOST, nullptr);
    else if (done->verb == DFS_DISK_WRITE)
        on_written(archives, io->tag);
    else if (done->verb == DFS_DISK_SYNC)
        publish(archives);
    else if (done->verb == DFS_DISK_PUBLISH)
        submit(archives, (struct dfs_disk_op){.verb = DFS_DISK_SYNC_DIR});
    else if (done->verb == DFS_DISK_SYNC_DIR)
        complete(archives);
    else
        reply(archives, archives->request.peer, archives->request.number, 0);
}

static void begin(struct data_archives *archives, struct data_peer *peer, const struct dfs_incoming *in)
{
    const struct dfs_m_store_archive *chunk = in->body;

    archives->file = (struct data_archive_file){.taken_ms = chunk->taken_ms, .bytes = chunk->size_bytes};
    archives->offset = 0;
    archives->has_name = false;
    (void)snprintf(archives->temporary, sizeof archives->temporary, DATA_ARCHIVE_TEMPORARY ".tmp-%llx",
                   (unsigned long long)archives->store->listing.temp_next++);
    data_request_begin(&archives->request, peer, DATA_REQUEST_ARCHIVE, in->request, on_lost);
    submit(archives, (struct dfs_disk_op){.verb = DFS_DISK_CREATE, .name = archives->temporary});
}

/* Requests --------------------------------------------------------------------------------------------------------- */

/* A sender that has died must not keep the others out until its connection ends. */
static void drop_silent_sender(struct data_archives *archives)
{
    const struct data_server *server = archives->server;

    if (is_receiving(archives) && dfs_list_empty(&archives->ios) &&
        server->now_fair - archives->request.peer->active >= server->config.request_timeout_ns)
        data_peer_close(archives->request.peer, DFS_TIMEOUT);
}

static void drop_bad_sender(struct data_archives *archives, struct data_peer *peer)
{
    archives->server->counters.peers_bad++;
    data_peer_close(peer, DFS_BAD_REQUEST);
}

static void on_offer(struct data_archives *archives, struct data_peer *peer, const struct dfs_incoming *in)
{
    const struct dfs_m_store_archive *offer = in->body;
    const struct data_server *server = archives->server;

    drop_silent_sender(archives);
    if (!has_store(archives) || server->leaving)
        dfs_link_send_status(&peer->link, in->request, DFS_STORE_LOST, "the server has no disk, or is stopping");
    else if (server->config.is_on_system_disk && offer->accepts_system_disk == 0)
        dfs_link_send_status(&peer->link, in->request, DFS_REFUSED, "its directory is on the system disk");
    else if (is_receiving(archives))
        dfs_link_send_status(&peer->link, in->request, DFS_UNAVAILABLE, "it is receiving another archive");
    else if (data_archive_files_cover(&archives->store->listing.archives, offer->taken_ms,
                                      server->wall / DFS_MILLISECONDS))
        reply(archives, peer, in->request, offer->size_bytes);
    else if (!take_room(archives, offer->size_bytes))
        dfs_link_send_status(&peer->link, in->request, DFS_NO_SPACE, "its disk is too full for the archive");
    else
        begin(archives, peer, in);
}

static bool is_next(const struct data_archives *archives, const struct data_peer *peer,
                    const struct dfs_m_store_archive *chunk)
{
    const bool is_awaited = archives->request.peer == peer && dfs_list_empty(&archives->ios);
    const bool is_same = chunk->taken_ms == archives->file.taken_ms && chunk->size_bytes == archives->file.bytes;
    const bool fits = chunk->offset == archives->offset && chunk->count <= archives->file.bytes - archives->offset;

    return is_awaited && is_same && fits && chunk->bytes_count == dfs_bytes_8_parts(chunk->count);
}

static void on_chunk(struct data_archives *archives, const struct dfs_incoming *in)
{
    const struct dfs_m_store_archive *chunk = in->body;
    struct dfs_buf *buf = dfs_buf_new_forced(&archives->server->store_pool, chunk->count);

    dfs_bytes_8_read(chunk->bytes, chunk->count, buf->bytes);
    buf->count = chunk->count;
    archives->request.number = in->request;
    submit(archives, (struct dfs_disk_op){.verb = DFS_DISK_WRITE,
                                          .name = archives->temporary,
                                          .buf = buf,
                                          .offset = chunk->offset,
                                          .length = chunk->count});
    dfs_buf_unref(buf);
}

void data_on_store_archive(struct data_archives *archives, struct data_peer *peer, const struct dfs_incoming *in)
{
    const struct dfs_m_store_archive *chunk = in->body;
    const bool is_control_host = peer->link.peer.kind == DFS_PEER_NODE && peer->link.peer.role == DFS_ROLE_META;

    if (!is_control_host || peer->hello != DFS_OK)
        dfs_link_send_status(&peer->link, in->request, DFS_DENIED, "only a control host may store an archive");
    else if (chunk->count == 0)
        on_offer(archives, peer, in);
    else if (is_next(archives, peer, chunk))
        on_chunk(archives, in);
    else
        drop_bad_sender(archives, peer);
}

void data_archives_init(struct data_archives *archives, struct data_server *server, struct data_store *store)
{
    *archives = (struct data_archives){.server = server, .store = store};
    dfs_list_init(&archives->ios);
}

/* The next start removes the temporary file. */
void data_archives_stop(struct data_archives *archives)
{
    data_request_end(&archives->request);
    data_io_forget(&archives->ios);
}
