#include "apps/cli/admin/drain.h"

#include "core/base/minmax.h"

#include <stdio.h>
#include <unistd.h>

#define DRAIN_LOOK_NS DFS_SECONDS

/* A block that is still to be copied is also still to be compared. */
uint64_t cli_drain_blocks_left(const struct cli_without *left)
{
    return dfs_max(left->thin, dfs_max(left->uncompared, left->disputed));
}

const char *cli_drain_obstacle(const struct cli_without *left, char words[CLI_WORDS_BYTES])
{
    char room[CLI_SIZE_BYTES];
    char needed[CLI_SIZE_BYTES];

    words[0] = '\0';
    if (left->thin > 0 && left->keepers < left->wanted)
        (void)snprintf(
            words, CLI_WORDS_BYTES,
            "the drain cannot complete: blocks need %u different data servers, but only %u others can hold them; "
            "add a data server, or cancel with dfs node undrain",
            left->wanted, left->keepers);
    else if (left->crowded > 0)
        (void)snprintf(
            words, CLI_WORDS_BYTES,
            "the drain cannot complete: %llu shard%s of coded blocks can go nowhere else, because a host or zone "
            "holds at most two of a block; add a disk to this host, or cancel with dfs node undrain",
            (unsigned long long)left->crowded, cli_plural(left->crowded));
    else if (left->thin > 0 && left->room_bytes < left->thin_bytes)
        (void)snprintf(words, CLI_WORDS_BYTES,
                       "the drain cannot complete: %s must be copied, but the other data servers have only %s free; "
                       "add a data server, or delete files",
                       cli_size(left->thin_bytes, needed), cli_size(left->room_bytes, room));
    else if (left->thin + left->uncompared == 0 && left->disputed > 0)
        (void)snprintf(words, CLI_WORDS_BYTES,
                       "the drain cannot complete: the replicas of %llu block%s differ, and this server may have "
                       "the only intact ones; keep it running, and see dfs fsck",
                       (unsigned long long)left->disputed, cli_plural(left->disputed));
    return words;
}

const char *cli_drain_left(const struct cli_without *left, char words[CLI_WORDS_BYTES])
{
    const uint64_t seconds = left->bytes_per_s > 0 ? left->thin_bytes / left->bytes_per_s : 0;
    char size[CLI_SIZE_BYTES];
    char time[32] = "";

    if (left->thin == 0) {
        (void)snprintf(words, CLI_WORDS_BYTES, "%llu block%s left to compare", (unsigned long long)left->uncompared,
                       cli_plural(left->uncompared));
        return words;
    }
    if (seconds >= 7200)
        (void)snprintf(time, sizeof time, ", about %llu h", (unsigned long long)(seconds / 3600));
    else if (seconds >= 120)
        (void)snprintf(time, sizeof time, ", about %llu min", (unsigned long long)(seconds / 60));
    else if (left->bytes_per_s > 0)
        (void)snprintf(time, sizeof time, ", about %llu s", (unsigned long long)seconds + 1);
    (void)snprintf(words, CLI_WORDS_BYTES, "%llu block%s (%s) left to copy%s", (unsigned long long)left->thin,
                   cli_plural(left->thin), cli_size(left->thin_bytes, size), time);
    return words;
}

enum dfs_status cli_drain_wait(struct cli_session *session, const char *what, struct cli_stopping *typed,
                               struct cli_without *left)
{
    const bool shows = isatty(STDERR_FILENO) != 0;
    char words[CLI_WORDS_BYTES];
    enum dfs_status status = DFS_OK;

    while (status == DFS_OK && cli_drain_blocks_left(left) > 0 && cli_drain_obstacle(left, words)[0] == '\0' &&
           session->interrupts == 0) {
        const dfs_time_ns until = dfs_time_add(dfs_real_mono(), DRAIN_LOOK_NS);

        if (shows)
            (void)fprintf(stderr, "\r\033[K%s", cli_drain_left(left, words));
        while (dfs_real_mono() < until && session->interrupts == 0)
            cli_session_poll(session, (int)(DRAIN_LOOK_NS / DFS_MILLISECONDS / 10));
        status = cli_without_ask(session, what, typed, left);
    }
    if (shows)
        (void)fprintf(stderr, "\r\033[K");
    if (session->interrupts > 0)
        return DFS_ABORTED;
    if (status != DFS_OK)
        return status;
    return cli_answer(cli_drain_blocks_left(left) == 0);
}
