#include "apps/cli/backup/source.h"

#include "apps/common/setup/making.h"
#include "apps/common/control/call.h"
#include "apps/common/map_file.h"
#include "core/meta/content/backup.h"
#include "core/wire/bytes_8.h"

#include <stdio.h>
#include <unistd.h>

#define POLL_MS 100

static void finish(struct source *source, enum dfs_status status, struct dfs_text words)
{
    char address[DFS_ADDRESS_TEXT_BYTES];

    if (source->request == 0)
        return;
    source->request = 0;
    source->status = status;
    if (status == DFS_OK)
        return;
    dfs_address_print(&source->server, address);
    dfs_why_set(source->why, "dfs-meta at %s: %.*s", address, (int)words.count, words.at);
}

static bool take_reply(struct source *source, uint32_t number, const union dfs_any_message *m)
{
    if (number == DFS_MSG_BACKUP_DATA) {
        if (m->backup_data.count == 0 || m->backup_data.bytes_count != dfs_bytes_8_parts(m->backup_data.count))
            return false;
        source->count = m->backup_data.count;
        dfs_bytes_8_read(m->backup_data.bytes, source->count, source->page);
    } else if (number == DFS_MSG_BACKUP_FILES) {
        if (m->backup_files.files_count != SOURCE_FILES)
            return false;
        source->end.position = m->backup_files.position;
        source->end.taken_ms = m->backup_files.taken_ms;
        for (int i = 0; i < SOURCE_FILES; i++) {
            const struct dfs_w_backup_file *file = &m->backup_files.files[i];

            source->files[i].size_bytes = file->size_bytes;
            (void)snprintf(source->files[i].name, sizeof source->files[i].name, "%.*s", (int)file->name.count,
                           file->name.at);
        }
    }
    return true;
}

static void on_message(struct source *source, const struct dfs_incoming *in)
{
    const union dfs_any_message *m = in->body;

    if (in->number == DFS_MSG_CLUSTER_MAP)
        dfs_addrs_add(&source->servers, &m->cluster_map.leader);
    else if (in->number == DFS_MSG_STATUS && m->status.status != DFS_OK)
        finish(source, (enum dfs_status)m->status.status, m->status.words);
    else if (in->request == source->request)
        finish(source, in->number == source->reply && take_reply(source, in->number, m) ? DFS_OK : DFS_BAD_REQUEST,
               dfs_text_of("unexpected response"));
}

static void disconnect(struct source *source)
{
    dfs_link_close(&source->link);
    source->is_connected = false;
}

static void on_recv(struct source *source)
{
    struct dfs_incoming in;
    enum dfs_status status;

    while ((status = dfs_link_take(&source->link, &in)) == DFS_OK)
        on_message(source, &in);
    if (status != DFS_UNAVAILABLE) {
        finish(source, status, dfs_text_of("invalid response"));
        disconnect(source);
    }
}

/* A connection is reused only after a success. */
static void send_request(struct source *source, uint32_t number, const void *body)
{
    const struct dfs_m_hello hello = {
        .is_extended = true, .least = DFS_PROTOCOL_6, .most = DFS_PROTOCOL_6, .token = dfs_text_of("")};

    if (source->status != DFS_OK)
        disconnect(source);
    if (!source->is_connected) {
        dfs_link_connect(&source->link, &source->env, NULL, &source->links, &source->server, DFS_ROLE_META, NULL,
                         source);
        dfs_link_send(&source->link, dfs_link_request(&source->link), DFS_MSG_HELLO, &hello);
        source->is_connected = true;
    }
    source->request = dfs_link_request(&source->link);
    dfs_link_send(&source->link, source->request, number, body);
}

static dfs_time_ns step(void *machine, const struct dfs_event *event)
{
    struct source *source = machine;

    if (event->kind == DFS_EV_COMMAND && event->command.argument == NULL) {
        disconnect(source);
    } else if (event->kind == DFS_EV_COMMAND) {
        send_request(source, event->command.code, event->command.argument);
    } else if (event->kind == DFS_EV_OPEN) {
        dfs_link_opened(&source->link, event->net.peer);
    } else if (event->kind == DFS_EV_RECV) {
        on_recv(source);
    } else if (event->kind == DFS_EV_CLOSED) {
        dfs_link_closed(&source->link);
        source->is_connected = false;
        finish(source, DFS_UNREACHABLE,
               dfs_text_of(event->net.status != DFS_OK && event->net.words != NULL
                               ? event->net.words
                               : "connection closed; if it predates dfs cluster backup, use dfs meta backup"));
    }
    dfs_links_resume_due(&source->links);
    return DFS_NEVER;
}

static enum dfs_status call(struct source *source, uint32_t number, const void *body, uint32_t reply)
{
    const dfs_time_ns deadline = dfs_time_add(dfs_real_mono(), source->timeout_ns / 2);

    source->reply = reply;
    dfs_real_command(source->real, 1, number, body);
    while (source->request != 0 && dfs_real_mono() < deadline)
        (void)dfs_real_poll(source->real, POLL_MS);
    finish(source, DFS_TIMEOUT, dfs_text_of("no response"));
    return source->status;
}

enum dfs_status source_open(struct source *source, const struct control_local *local, struct dfs_why *why)
{
    const struct dfs_map_key key = dfs_map_key_of_daemon(&local->meta);
    const struct dfs_addr own = control_own_address(local->meta_listen);
    char words[DFS_WORDS_BYTES_MAX] = "";
    struct dfs_real_config config;
    struct dfs_learned learned;

    *source = (struct source){.why = why, .timeout_ns = (dfs_duration_ns)local->meta.settings.request_timeout_ns};
    source->end.operation = making_id();
    (void)dfs_map_file_read(control_path(local->directory, "meta.json").text, &key, &learned);
    dfs_addrs_add(&source->servers, &own);
    for (uint32_t i = 0; i < learned.map.meta.count; i++)
        dfs_addrs_add(&source->servers, &learned.map.meta.at[i]);
    dfs_real_config_init(&config);
    config.role = DFS_ROLE_CLIENT;
    config.cluster = local->meta.cluster;
    config.ca.path = local->ca.text;
    config.certificate.path = local->certificate.text;
    config.key.path = local->key.text;
    config.connect_ms = dfs_config_connect_ms(&local->meta.settings);
    config.disk_threads = 1;
    const enum dfs_status status = dfs_real_new(&config, words, &source->real);

    if (status != DFS_OK) {
        dfs_why_set(why, "%s", words);
        return status;
    }
    dfs_real_remember(source->real, &learned, NULL);
    source->env = dfs_real_env(source->real);
    dfs_links_init(&source->links);
    dfs_real_start(source->real, step, source);
    return DFS_OK;
}

void source_close(struct source *source)
{
    if (source->real == NULL)
        return;
    dfs_real_command(source->real, 1, 0, NULL);
    dfs_real_end(source->real);
    dfs_links_close(&source->links);
    dfs_real_free(source->real);
}

enum dfs_status source_begin(struct source *source)
{
    const struct dfs_m_backup request = {.operation = source->end.operation, .batch = META_BACKUP_OF_OPERATOR};
    const dfs_time_ns began = dfs_real_mono();
    dfs_duration_ns patience_ns = source->timeout_ns / 4; /* for a server that is starting */
    struct dfs_why reason = {.text = ""};

    dfs_real_command(source->real, 1, 0, NULL);
    do {
        for (uint32_t i = 0; i < source->servers.count; i++) {
            source->server = source->servers.at[i];
            const enum dfs_status status = call(source, DFS_MSG_BACKUP, &request, DFS_MSG_BACKUP_FILES);

            if (status != DFS_UNREACHABLE && status != DFS_UNAVAILABLE && status != DFS_TIMEOUT)
                return status;
            if (status != DFS_UNREACHABLE || reason.text[0] == '\0')
                reason = *source->why;
            /* A failover, another backup, or a large checkpoint. */
            if (status != DFS_UNREACHABLE)
                patience_ns = META_BACKUP_TIMEOUTS * source->timeout_ns;
        }
        (void)usleep(500000);
    } while (dfs_real_mono() - began < patience_ns);
    dfs_why_set(source->why, "no metadata leader provides a backup (%s)", reason.text);
    return DFS_UNREACHABLE;
}

enum dfs_status source_read(struct source *source, const struct dfs_tar_entry *file, uint64_t offset)
{
    const struct dfs_m_backup_read request = {
        .operation = source->end.operation, .name = dfs_text_of(file->name), .offset = offset};
    const enum dfs_status status = call(source, DFS_MSG_BACKUP_READ, &request, DFS_MSG_BACKUP_DATA);

    return status == DFS_UNREACHABLE || status == DFS_TIMEOUT || status == DFS_NOT_FOUND ? DFS_UNAVAILABLE : status;
}

bool source_end(struct source *source, bool is_done)
{
    const struct dfs_why before = *source->why;

    source->end.done = is_done;
    /* The server may have closed the connection while the archive was synced. */
    dfs_real_command(source->real, 1, 0, NULL);
    const enum dfs_status status = call(source, DFS_MSG_BACKUP_END, &source->end, DFS_MSG_STATUS);

    *source->why = before;
    return status == DFS_OK;
}
