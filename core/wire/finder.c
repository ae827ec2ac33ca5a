#include "core/wire/finder.h"

#include "core/base/assert.h"

#include <stdio.h>
#include <string.h>

void dfs_finder_init(struct dfs_finder *finder, const struct dfs_addr *addr, const char *name,
                     const struct dfs_others *others)
{
    DFS_ASSERT(others->count < DFS_METADATA_MAX);
    *finder = (struct dfs_finder){.addr = addr, .name = name, .others = others};
}

/* Servers are numbered with the configured ones first. */
static uint32_t end_of(const struct dfs_finder *finder)
{
    return 1 + finder->others->count + (finder->learned != NULL ? finder->learned->count : 0);
}

static const struct dfs_addr *addr_of(const struct dfs_finder *finder, uint32_t number)
{
    if (number == 0)
        return finder->addr;
    return number <= finder->others->count ? &finder->others->at[number - 1].addr
                                           : &finder->learned->at[number - 1 - finder->others->count];
}

/* The first server with this address, or end_of(). */
static uint32_t number_of(const struct dfs_finder *finder, const struct dfs_addr *addr)
{
    uint32_t number = 0;

    while (number < end_of(finder) && !dfs_addr_equal(addr_of(finder, number), addr))
        number++;
    return number;
}

static bool is_duplicate(const struct dfs_finder *finder, uint32_t number)
{
    return number > finder->others->count && number_of(finder, addr_of(finder, number)) != number;
}

static void go_to(struct dfs_finder *finder, uint32_t number)
{
    finder->at = number;
    finder->learned_at = *addr_of(finder, number);
}

void dfs_finder_extend(struct dfs_finder *finder, const struct dfs_addrs *learned, const struct dfs_addr *first)
{
    finder->learned = learned;
    if (dfs_addrs_has(learned, first))
        go_to(finder, number_of(finder, first));
}

uint32_t dfs_finder_count(const struct dfs_finder *finder)
{
    uint32_t count = 1;

    for (uint32_t number = 1; number < end_of(finder); number++)
        count += !is_duplicate(finder, number);
    return count;
}

dfs_duration_ns dfs_finder_patience(const struct dfs_finder *finder, dfs_duration_ns first_ns, uint32_t times,
                                    dfs_duration_ns most_ns)
{
    const dfs_duration_ns ns = first_ns << (times < 10 ? times : 10);

    return dfs_finder_has_others(finder) && ns < most_ns ? ns : most_ns;
}

const struct dfs_addr *dfs_finder_addr(const struct dfs_finder *finder)
{
    return dfs_finder_is_at_learned(finder) ? &finder->learned_at : addr_of(finder, finder->at);
}

const char *dfs_finder_host(const struct dfs_finder *finder, char ret_text[DFS_HOST_TEXT_BYTES])
{
    if (dfs_finder_is_at_learned(finder))
        return dfs_addr_text(&finder->learned_at, ret_text);
    return dfs_host_text(finder->at == 0 ? finder->name : finder->others->at[finder->at - 1].name,
                         dfs_finder_addr(finder), ret_text);
}

void dfs_finder_found(struct dfs_finder *finder)
{
    finder->failed = 0;
    finder->asked = 0;
    finder->rounds = 0;
    finder->hint.port = 0;
}

/* The length of the clauses that fit, or else of the words: a part of an address would look like another address. */
static int fitting_bytes(const char *reason, int room)
{
    int word_end = 0;

    if ((int)strlen(reason) <= room)
        return room;
    for (int at = room; at > 0; at--) {
        if (reason[at] == ';')
            return at;
        if (word_end == 0 && reason[at] == ' ')
            word_end = at;
    }
    return word_end;
}

/* "HOST (REASON)", cut to this server's part of the text. */
static void note(struct dfs_finder *finder, const char *reason)
{
    const int room = DFS_FINDER_SAID_BYTES / (int)dfs_finder_count(finder) - (int)sizeof ",  ()";
    const size_t have = finder->failed == 0 ? 0 : strlen(finder->said);
    char host[DFS_HOST_TEXT_BYTES];
    const int host_count = (int)strlen(dfs_finder_host(finder, host));

    (void)snprintf(finder->said + have, sizeof finder->said - have, "%s%.*s (%.*s)", have > 0 ? ", " : "", room, host,
                   fitting_bytes(reason, room - host_count), reason);
}

static bool is_due(const struct dfs_finder *finder, uint32_t number)
{
    if ((finder->asked >> number & 1) != 0 || is_duplicate(finder, number))
        return false;
    return !finder->prefers_learned || finder->rounds >= DFS_FINDER_ROUNDS_SOON / 2 || finder->learned->count == 0 ||
           dfs_addrs_has(finder->learned, addr_of(finder, number));
}

/* false: all were asked. */
static bool go_on(struct dfs_finder *finder)
{
    const uint32_t end = end_of(finder);
    const uint32_t hinted = finder->hint.port != 0 ? number_of(finder, &finder->hint) : end;

    if (hinted < end && is_due(finder, hinted)) {
        finder->hint.port = 0;
        go_to(finder, hinted);
        return true;
    }
    for (uint32_t step = 1; step <= end; step++) {
        if (is_due(finder, (finder->at + step) % end)) {
            go_to(finder, (finder->at + step) % end);
            return true;
        }
    }
    return false;
}

bool dfs_finder_failed(struct dfs_finder *finder, const char *reason)
{
    const uint32_t number = dfs_finder_is_at_learned(finder) ? number_of(finder, &finder->learned_at) : finder->at;

    note(finder, reason);
    finder->failed++;
    finder->asked |= number < end_of(finder) ? 1u << number : 0;
    if (go_on(finder))
        return false;
    finder->failed = 0;
    finder->asked = 0;
    finder->rounds++;
    (void)go_on(finder);
    return true;
}
