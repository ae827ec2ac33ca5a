#include "core/data/store/seen.h"

#include "core/base/assert.h"
#include "core/base/hex.h"

#include <stdio.h>
#include <string.h>

#define PREFIX "seen-"
#define DIGITS 16

/* The newest position is written down at most this often, and at every JOINED. */
#define SEEN_NS (5 * DFS_SECONDS)

/* Exactly DIGITS hexadecimal digits at *at, which is moved behind them. */
static bool take_digits(const char **at, uint64_t *ret_value)
{
    if (!dfs_hex_parse_wide(*at, DIGITS, ret_value))
        return false;
    *at += DIGITS;
    return true;
}

static bool parse(const char *name, struct data_position *ret_position)
{
    const char *at = name + strlen(PREFIX);

    *ret_position = (struct data_position){.mark = 0};
    if (strncmp(name, PREFIX, strlen(PREFIX)) != 0 || !take_digits(&at, &ret_position->position))
        return false;
    if (*at == '\0')
        return true;
    return *at++ == '-' && take_digits(&at, &ret_position->mark) && *at == '\0';
}

static void name_of(const struct data_position *at, char ret_name[DFS_FILE_NAME_BYTES_MAX])
{
    const int count = snprintf(ret_name, DFS_FILE_NAME_BYTES_MAX, PREFIX "%016llx", (unsigned long long)at->position);

    if (at->mark != 0)
        (void)snprintf(ret_name + count, DFS_FILE_NAME_BYTES_MAX - (size_t)count, "-%016llx",
                       (unsigned long long)at->mark);
}

static bool is_same(const struct data_position *a, const struct data_position *b)
{
    return a->position == b->position && a->mark == b->mark;
}

static bool is_newer(const struct data_position *a, const struct data_position *b)
{
    return a->position > b->position || (a->position == b->position && b->mark == 0);
}

static void remove_name(struct data_seen *seen, const struct data_position *at)
{
    char name[DFS_FILE_NAME_BYTES_MAX];

    name_of(at, name);
    data_io_submit(seen->server, NULL, NULL, NULL, 0, (struct dfs_disk_op){.verb = DFS_DISK_REMOVE, .name = name});
}

bool data_seen_listed(struct data_seen *seen, const char *name)
{
    struct data_position listed;

    if (!parse(name, &listed))
        return false;
    if (is_same(&listed, &seen->stored))
        return true; /* listed once more */
    /* Of two, the newer one counts: a power cut came before the other was removed. */
    if (!is_newer(&listed, &seen->stored)) {
        remove_name(seen, &listed);
        return true;
    }
    if (seen->stored.position > 0)
        remove_name(seen, &seen->stored);
    seen->stored = listed;
    return true;
}

void data_seen_listed_all(struct data_seen *seen)
{
    if (seen->newest.position < seen->stored.position)
        seen->newest = seen->stored;
}

static void on_named(struct data_dir_wait *wait, enum dfs_status status)
{
    struct data_seen *seen = dfs_container_of(wait, struct data_seen, wait);

    DFS_ASSERT(seen->writing);
    seen->writing = false;
    if (status != DFS_OK)
        return;
    if (seen->stored.position > 0)
        remove_name(seen, &seen->stored);
    seen->stored = seen->target;
    if (is_same(&seen->newest, &seen->stored))
        return;
    if (seen->server->leaving)
        data_seen_store(seen); /* the process waits for this */
    else if (!dfs_heap_has(&seen->timer.item))
        data_timer_set(seen->server, &seen->timer, dfs_time_add(seen->server->now, SEEN_NS));
}

static void on_created(const struct data_io *io, const struct dfs_disk_done *done)
{
    struct data_seen *seen = io->owner;
    char name[DFS_FILE_NAME_BYTES_MAX];

    if (done->status != DFS_OK && done->status != DFS_EXISTS) {
        seen->writing = false;
        return; /* the next position tries again */
    }
    name_of(&seen->target, name);
    data_io_submit(seen->server, NULL, NULL, NULL, 0, (struct dfs_disk_op){.verb = DFS_DISK_FORGET, .name = name});
    data_dir_sync(seen->dir, &seen->wait, on_named);
}

void data_seen_store(struct data_seen *seen)
{
    char name[DFS_FILE_NAME_BYTES_MAX];

    if (seen->writing || is_same(&seen->newest, &seen->stored) || !seen->marker->found)
        return;
    DFS_ASSERT(!dfs_list_linked(&seen->wait.link));
    seen->writing = true;
    seen->target = seen->newest;
    name_of(&seen->target, name);
    data_io_submit(seen->server, &seen->server->disk.store_ios, on_created, seen, 0,
                   (struct dfs_disk_op){.verb = DFS_DISK_CREATE, .name = name});
}

void data_seen_told(struct data_seen *seen, uint64_t position)
{
    if (position != 0 && seen->newest.mark != seen->mark) {
        seen->newest = (struct data_position){.position = position, .mark = seen->mark};
        data_seen_store(seen);
        return;
    }
    if (position <= seen->newest.position)
        return;
    seen->newest.position = position;
    if (!seen->writing && !dfs_heap_has(&seen->timer.item))
        data_timer_set(seen->server, &seen->timer, dfs_time_add(seen->server->now, SEEN_NS));
}

static void on_timer(struct data_timer *timer)
{
    struct data_seen *seen = dfs_container_of(timer, struct data_seen, timer);

    data_seen_store(seen);
}

void data_seen_init(struct data_seen *seen, struct data_server *server, const struct data_marker *marker,
                    struct data_dir *dir)
{
    *seen = (struct data_seen){.server = server, .marker = marker, .dir = dir};
    data_timer_init(&seen->timer, on_timer);
    data_dir_wait_init(&seen->wait);
}
