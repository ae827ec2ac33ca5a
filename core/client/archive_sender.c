#include "core/client/archive_sender.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/wire/backup.h"
#include "core/wire/bytes_8.h"
#include "core/wire/link.h"
#include "core/wire/version.h"

#include <stdio.h>

#define BUSY_PAUSE_NS DFS_SECONDS

struct dfs_archive_sender {
    struct dfs_archive_order order;
    struct dfs_env env;
    struct dfs_links links;
    struct dfs_link link;
    dfs_time_ns now;
    dfs_time_ns deadline;
    dfs_time_ns offer_at; /* after the server was busy; otherwise DFS_NEVER */
    bool is_welcome;
    uint64_t sent_bytes;
    struct dfs_archive_outcome outcome;
    uint8_t page[DFS_BACKUP_PAGE_BYTES];
    struct dfs_w_bytes_8 parts[DFS_BACKUP_PAGE_BYTES / 8];
};

static bool is_sending(const struct dfs_archive_sender *sender)
{
    return sender->outcome.fate == DFS_ARCHIVE_SENDING;
}

static void finish(struct dfs_archive_sender *sender, enum dfs_archive_fate fate, const char *words)
{
    sender->outcome.fate = fate;
    (void)snprintf(sender->outcome.words, sizeof sender->outcome.words, "%s", words);
    dfs_link_close(&sender->link);
}

/* Without bytes, this offers the archive. */
static void send_chunk(struct dfs_archive_sender *sender, size_t count)
{
    const struct dfs_archive_order *order = &sender->order;
    const struct dfs_m_store_archive chunk = {.taken_ms = order->taken_ms,
                                              .size_bytes = order->size_bytes,
                                              .accepts_system_disk = order->accepts_system_disk,
                                              .offset = sender->sent_bytes,
                                              .count = (uint32_t)count,
                                              .bytes = sender->parts,
                                              .bytes_count = (uint32_t)dfs_bytes_8_parts(count)};

    if (count > 0 && !order->read(order->ctx, sender->sent_bytes, sender->page, count)) {
        finish(sender, DFS_ARCHIVE_FAILED, "cannot read the archive on this host");
        return;
    }
    dfs_bytes_8_write(sender->page, count, sender->parts);
    sender->sent_bytes += count;
    dfs_link_send(&sender->link, dfs_link_request(&sender->link), DFS_MSG_STORE_ARCHIVE, &chunk);
}

static void on_stored(struct dfs_archive_sender *sender, const struct dfs_m_archive_stored *stored)
{
    const uint64_t size_bytes = sender->order.size_bytes;

    sender->deadline = dfs_time_add(sender->now, sender->order.timeout_ns);
    if (stored->offset == size_bytes && stored->is_on_system_disk != 0)
        finish(sender, DFS_ARCHIVE_STORED_ON_SYSTEM_DISK, "");
    else if (stored->offset == size_bytes)
        finish(sender, DFS_ARCHIVE_STORED, "");
    else if (stored->offset == sender->sent_bytes)
        send_chunk(sender, (size_t)dfs_min(size_bytes - sender->sent_bytes, DFS_BACKUP_PAGE_BYTES));
    else
        finish(sender, DFS_ARCHIVE_FAILED, "it has confirmed the wrong part of the archive");
}

static void on_status(struct dfs_archive_sender *sender, const struct dfs_m_status *status)
{
    char words[DFS_WORDS_BYTES_MAX];
    const bool answers_offer = sender->is_welcome && sender->sent_bytes == 0;
    const bool has_time = dfs_time_add(sender->now, 2 * BUSY_PAUSE_NS) < sender->deadline;

    if (status->words.count > 0)
        (void)snprintf(words, sizeof words, "%.*s", (int)status->words.count, status->words.at);
    else
        (void)snprintf(words, sizeof words, "%s", dfs_status_words((enum dfs_status)status->status));
    if (answers_offer && status->status == DFS_UNAVAILABLE && has_time)
        sender->offer_at = dfs_time_add(sender->now, BUSY_PAUSE_NS);
    else if (answers_offer && status->status == DFS_REFUSED)
        finish(sender, DFS_ARCHIVE_NOT_FOR_SYSTEM_DISK, words);
    else
        finish(sender, DFS_ARCHIVE_FAILED, words);
}

/* A server whose protocol has no archives accepts HELLO with a WELCOME that says so, or with STATUS. */
static void on_greeted(struct dfs_archive_sender *sender, const struct dfs_incoming *in)
{
    const union dfs_any_message *message = in->body;

    if (in->number != DFS_MSG_WELCOME || message->welcome.version < DFS_ARCHIVE_PROTOCOL) {
        finish(sender, DFS_ARCHIVE_SERVER_TOO_OLD, "its release stores no archives; upgrade it");
        return;
    }
    sender->is_welcome = true;
    sender->deadline = dfs_time_add(sender->now, sender->order.timeout_ns);
    send_chunk(sender, 0);
}

static void on_recv(struct dfs_archive_sender *sender)
{
    struct dfs_incoming in;
    enum dfs_status status;

    while (is_sending(sender) && (status = dfs_link_take(&sender->link, &in)) != DFS_UNAVAILABLE) {
        const union dfs_any_message *message = in.body;

        if (status == DFS_OK && in.number == DFS_MSG_STATUS && message->status.status != DFS_OK)
            on_status(sender, &message->status);
        else if (status == DFS_OK && !sender->is_welcome)
            on_greeted(sender, &in);
        else if (status == DFS_OK && in.number == DFS_MSG_ARCHIVE_STORED)
            on_stored(sender, &message->archive_stored);
        else
            finish(sender, DFS_ARCHIVE_FAILED, "invalid response");
    }
}

static void start(struct dfs_archive_sender *sender)
{
    const struct dfs_m_hello hello = dfs_version_hello(dfs_text_of(""), 0);

    sender->deadline = dfs_time_add(sender->now, sender->order.connect_timeout_ns);
    dfs_link_connect(&sender->link, &sender->env, nullptr, &sender->links, &sender->order.to, DFS_ROLE_DATA,
                     &sender->order.node, sender);
    dfs_link_send(&sender->link, dfs_link_request(&sender->link), DFS_MSG_HELLO, &hello);
}

static void on_closed(struct dfs_archive_sender *sender, const struct dfs_event *event)
{
    dfs_link_closed(&sender->link);
    if (event->net.status != DFS_OK && event->net.words != nullptr)
        finish(sender, DFS_ARCHIVE_FAILED, event->net.words);
    else
        finish(sender, DFS_ARCHIVE_FAILED, "connection closed");
}

dfs_time_ns dfs_archive_sender_step(struct dfs_archive_sender *sender, const struct dfs_event *event)
{
    if (!is_sending(sender))
        return DFS_NEVER;
    sender->now = event->mono;
    if (event->kind == DFS_EV_START) {
        start(sender);
    } else if (event->kind == DFS_EV_OPEN) {
        dfs_link_opened(&sender->link, event->net.peer);
    } else if (event->kind == DFS_EV_RECV) {
        on_recv(sender);
    } else if (event->kind == DFS_EV_CLOSED) {
        on_closed(sender, event);
    } else if (sender->now >= sender->deadline) {
        finish(sender, DFS_ARCHIVE_FAILED, "no response");
    } else if (sender->now >= sender->offer_at) {
        sender->offer_at = DFS_NEVER;
        send_chunk(sender, 0);
    }
    dfs_links_resume_due(&sender->links);
    if (!is_sending(sender))
        return DFS_NEVER;
    return dfs_time_min(sender->deadline, sender->offer_at);
}

const struct dfs_archive_outcome *dfs_archive_sender_outcome(const struct dfs_archive_sender *sender)
{
    return &sender->outcome;
}

struct dfs_archive_sender *dfs_archive_sender_new(const struct dfs_archive_order *order, const struct dfs_env *env)
{
    struct dfs_archive_sender *sender = dfs_alloc_zero(sizeof *sender);

    sender->order = *order;
    sender->env = *env;
    sender->offer_at = DFS_NEVER;
    dfs_links_init(&sender->links);
    return sender;
}

void dfs_archive_sender_free(struct dfs_archive_sender *sender)
{
    if (sender->link.conn != 0)
        dfs_link_closed(&sender->link); /* its world has ended */
    dfs_links_close(&sender->links);
    dfs_free(sender);
}
