#include "apps/common/backup/spread.h"

#include "apps/common/own_address.h"
#include "apps/common/owned.h"
#include "core/base/mem.h"
#include "core/client/archive_sender.h"
#include "net_real/real.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define COPIES 3

/* The server may have to sync a large file, or finish another host's archive. */
#define TIMEOUT_NS (300 * DFS_SECONDS)

struct spread {
    const struct control_local *local;
    const struct control_servers *servers;
    enum dfs_archive_fate *fates; /* of each server; SENDING: it was not asked yet */
    int file;
    struct dfs_archive_order order;
    struct spread_result result;
};

struct transfer {
    struct dfs_real *real;
    struct dfs_archive_sender *sender;
};

/* A server that is being drained is about to lose its disk. One that the leader misses is tried, because after a
 * failover it may only be late. */
static bool may_use(const struct control_server *server)
{
    return !server->is_draining && !server->has_failed_disk;
}

static bool read_file(void *ctx, uint64_t offset, uint8_t *bytes, size_t count)
{
    const struct spread *spread = ctx;

    return pread(spread->file, bytes, count, (off_t)offset) == (ssize_t)count;
}

static dfs_time_ns step(void *machine, const struct dfs_event *event)
{
    const struct transfer *transfer = machine;
    const dfs_time_ns next = dfs_archive_sender_step(transfer->sender, event);

    if (dfs_archive_sender_outcome(transfer->sender)->fate != DFS_ARCHIVE_SENDING)
        dfs_real_stop(transfer->real);
    return next;
}

static struct dfs_archive_outcome send_archive(const struct control_local *local, const struct dfs_archive_order *order)
{
    struct dfs_archive_outcome outcome = {.fate = DFS_ARCHIVE_FAILED};
    struct dfs_real_config config;
    struct transfer transfer;

    dfs_real_config_init(&config);
    config.role = DFS_ROLE_CLIENT;
    config.ca.path = local->ca.text;
    config.certificate.path = local->certificate.text;
    config.key.path = local->key.text;
    config.disk_threads = 1;
    if (dfs_real_new(&config, outcome.words, &transfer.real) != DFS_OK)
        return outcome;
    const struct dfs_env env = dfs_real_env(transfer.real);

    transfer.sender = dfs_archive_sender_new(order, &env);
    dfs_real_run(transfer.real, step, &transfer);
    outcome = *dfs_archive_sender_outcome(transfer.sender);
    dfs_archive_sender_free(transfer.sender);
    dfs_real_free(transfer.real);
    return outcome;
}

static bool is_stored(enum dfs_archive_fate fate)
{
    return fate == DFS_ARCHIVE_STORED || fate == DFS_ARCHIVE_STORED_ON_SYSTEM_DISK;
}

static bool host_has_copy(const struct spread *spread, const struct control_server *server)
{
    for (size_t i = 0; i < spread->servers->count; i++)
        if (is_stored(spread->fates[i]) && dfs_address_has_ip_of(&spread->servers->at[i].addr, &server->addr))
            return true;
    return false;
}

static void offer(struct spread *spread, size_t index)
{
    const struct control_server *server = &spread->servers->at[index];

    spread->order.to = server->addr;
    spread->order.node = server->node;
    const struct dfs_archive_outcome outcome = send_archive(spread->local, &spread->order);

    spread->fates[index] = outcome.fate;
    spread->result.stored += is_stored(outcome.fate);
    spread->result.copies += outcome.fate == DFS_ARCHIVE_STORED;
    if (outcome.fate == DFS_ARCHIVE_FAILED && spread->result.failures++ == 0)
        dfs_why_set(&spread->result.first, "%s: %s", dfs_quote_text(server->name).text, outcome.words);
}

/* Offers the archive to the servers that have this fate so far. */
static void offer_all(struct spread *spread, enum dfs_archive_fate fate, bool needs_other_host)
{
    for (size_t i = 0; i < spread->servers->count && spread->result.stored < COPIES; i++) {
        const struct control_server *server = &spread->servers->at[i];

        if (spread->fates[i] == fate && may_use(server) && !(needs_other_host && host_has_copy(spread, server)))
            offer(spread, i);
    }
}

static int by_name(const void *a, const void *b)
{
    const struct control_server *one = a;
    const struct control_server *other = b;
    const int order = strverscmp(one->name, other->name);

    if (order != 0)
        return order;
    return dfs_id_compare(&one->node, &other->node);
}

struct spread_result spread_archive(const struct control_local *local, struct control_servers *servers, int file,
                                    uint64_t taken_ms)
{
    DFS_OWNED enum dfs_archive_fate *fates = dfs_alloc_zero_array(servers->count + 1, sizeof *fates);
    struct spread spread = {.local = local, .servers = servers, .fates = fates, .file = file};
    const off_t size_bytes = lseek(file, 0, SEEK_END);

    DFS_ASSERT(size_bytes > 0);
    spread.order =
        (struct dfs_archive_order){.taken_ms = taken_ms,
                                   .size_bytes = (uint64_t)size_bytes,
                                   .connect_timeout_ns = (dfs_duration_ns)local->meta.settings.connect_timeout_ns,
                                   .timeout_ns = TIMEOUT_NS,
                                   .read = read_file,
                                   .ctx = &spread};
    if (servers->count > 0)
        qsort(servers->at, servers->count, sizeof *servers->at, by_name);
    offer_all(&spread, DFS_ARCHIVE_SENDING, true);
    offer_all(&spread, DFS_ARCHIVE_SENDING, false);
    spread.order.accepts_system_disk = true;
    offer_all(&spread, DFS_ARCHIVE_NOT_FOR_SYSTEM_DISK, true);
    return spread.result;
}
