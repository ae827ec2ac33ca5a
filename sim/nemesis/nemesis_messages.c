/* Faults of messages: filters on what is sent, forged datagrams, and datagrams that are sent again. */
#include "sim/nemesis/nemesis_internal.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/wire/link.h"

#include <string.h>

/* Filters ---------------------------------------------------------------------------------------------------------------- */

void sim_injection_filter(struct sim_injection *injection)
{
    const struct sim_fault *fault = injection->fault;
    struct sim_nemesis *nemesis = injection->plan->nemesis;
    const struct sim_host_counts counts = sim_scenario_hosts(nemesis->run->scenario);

    injection->from_any = fault->from.count == 0;
    injection->to_any = fault->to.count == 0;
    sim_host_refs_expand(&fault->from, counts, &injection->from);
    sim_host_refs_expand(&fault->to, counts, &injection->to);
    for (uint32_t i = 0; i < nemesis->hosts_count; i++) {
        if (!sim_host_is_meta(counts, i) &&
            (sim_host_set_has(&injection->from, i) || sim_host_set_has(&injection->to, i)))
            sim_injection_touch(injection, i);
    }
    dfs_list_push(&nemesis->rules, &injection->rule);
}

static bool matches(const struct sim_injection *injection, uint32_t number, uint32_t from, uint32_t to)
{
    if (injection->fault->message != 0 && injection->fault->message != number)
        return false;
    if (!injection->from_any && (from == UINT32_MAX || !sim_host_set_has(&injection->from, from)))
        return false;
    return injection->to_any || (to != UINT32_MAX && sim_host_set_has(&injection->to, to));
}

static bool stops(const struct sim_injection *injection, dfs_duration_ns limit)
{
    const struct sim_fault *fault = injection->fault;

    if (fault->nth > 0 || (fault->count > 0 && (uint64_t)fault->count <= injection->hits + SIM_TRANSIENT_HITS_MAX))
        return false;
    return fault->kind == SIM_FAULT_DROP || (fault->kind == SIM_FAULT_DELAY && (dfs_duration_ns)fault->by_ns > limit);
}

uint64_t sim_nemesis_passes_ppb(const struct sim_nemesis *nemesis, uint32_t number, uint32_t from, uint32_t to,
                                dfs_duration_ns limit)
{
    uint64_t ppb = SIM_PPB_ONE;

    for (const struct dfs_list *at = nemesis->rules.next; at != &nemesis->rules; at = at->next) {
        const struct sim_injection *injection = dfs_container_of_const(at, struct sim_injection, rule);
        const struct sim_fault *fault = injection->fault;

        if (stops(injection, limit) && matches(injection, number, from, to))
            ppb = fault->ppb > 0 || fault->ppb_seen ? ppb * (SIM_PPB_ONE - (uint64_t)fault->ppb) / SIM_PPB_ONE : 0;
    }
    return ppb;
}

/* Counts one more matching message, and returns whether the fault hits it. */
static bool hits(struct sim_injection *injection)
{
    const struct sim_fault *fault = injection->fault;

    injection->seen++;
    if (fault->nth > 0)
        return injection->seen == (uint64_t)fault->nth;
    if (fault->ppb > 0 || fault->ppb_seen)
        return sim_injection_draw(injection, "filter", injection->seen, SIM_PPB_ONE) < (uint64_t)fault->ppb;
    return true;
}

/* Flips one bit in the sender's buffer after the checksum was made, as bad memory does. The transport itself would
 * notice a change on the way. The client sends from this buffer again after an error, so a second receiver gets the
 * changed byte too. */
static void corrupt(const struct sim_injection *injection, const struct sim_message *message)
{
    uint8_t *bytes = (uint8_t *)(uintptr_t)message->bulk;
    const uint64_t bit = sim_injection_draw(injection, "corrupt", injection->hits, 8 * (uint64_t)message->bulk_bytes);

    bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
}

/* Adding the polynomial of CRC32C to five bytes leaves the checksum as it is. */
static const uint8_t unnoticed[] = {0xF1, 0x76, 0xEC, 0x05, 0x01};

/* Changes the first chunk on purpose. */
static void alter(const struct sim_injection *injection, const struct sim_message *message)
{
    const size_t count = message->bulk_bytes < DFS_CHUNK_BYTES ? message->bulk_bytes : DFS_CHUNK_BYTES;
    uint8_t *bytes = (uint8_t *)(uintptr_t)message->bulk +
                     sim_injection_draw(injection, "alter", injection->hits, count - sizeof unnoticed + 1);

    for (size_t i = 0; i < sizeof unnoticed; i++)
        bytes[i] ^= unnoticed[i];
}

/* The transport notices an attacker on the path, unless the receiver is to check the bytes. A bad data server is noticed in sealed blocks only. */
static bool may_corrupt(enum sim_spoiler spoiler, const struct sim_message *message, bool is_from_client)
{
    if (spoiler == SIM_SPOILER_MEMORY)
        return is_from_client && message->bulk_bytes > 0;
    return message->bulk_is_checked && message->bulk_bytes >= sizeof unnoticed &&
           (spoiler == SIM_SPOILER_PATH ? message->bulk_is_sealed : !is_from_client);
}

static void hit(struct sim_injection *injection, const struct sim_message *message, struct sim_verdict *verdict)
{
    const struct sim_fault *fault = injection->fault;
    struct sim_host *host = message->from;

    injection->hits++;
    if (fault->kind == SIM_FAULT_CORRUPT && fault->spoiler == SIM_SPOILER_MEMORY)
        corrupt(injection, message);
    else if (fault->kind == SIM_FAULT_CORRUPT)
        alter(injection, message);
    else if (fault->kind == SIM_FAULT_DROP)
        verdict->drop = true;
    else if (fault->kind == SIM_FAULT_DELAY)
        verdict->delay += (dfs_duration_ns)fault->by_ns;
    else
        verdict->copies++;
    verdict->altered = verdict->altered || fault->kind == SIM_FAULT_CORRUPT;
    sim_injection_effect(injection, host);
    if (fault->nth > 0 || (fault->count > 0 && injection->hits == (uint64_t)fault->count))
        sim_injection_over(injection);
}

static void capture(struct sim_nemesis *nemesis, const struct sim_message *message, uint32_t number)
{
    size_t place = nemesis->captures_count;

    if (message->injected || message->to == NULL || (number != DFS_MSG_HEARTBEAT && number != DFS_MSG_HEARTBEAT_ACK))
        return;
    const uint32_t from = sim_run_host_number(nemesis->run, message->from);
    const uint32_t to = sim_run_host_number(nemesis->run, message->to);

    if (from == UINT32_MAX || to == UINT32_MAX || message->head_bytes > DFS_DATAGRAM_BYTES_MAX)
        return;
    nemesis->captured++;
    if (nemesis->captures == NULL)
        nemesis->captures = dfs_alloc_zero_array(SIM_CAPTURES_MAX, sizeof *nemesis->captures);
    if (place == SIM_CAPTURES_MAX) /* replaces a random one, so that the rest is a sample of all earlier datagrams */
        place = (size_t)sim_nemesis_draw(nemesis, "capture", 0, nemesis->captured, SIM_CAPTURES_MAX);
    else
        nemesis->captures_count++;
    struct sim_capture *made = &nemesis->captures[place];

    *made = (struct sim_capture){.from = from, .to = to, .message = number, .count = (uint32_t)message->head_bytes};
    memcpy(made->bytes, message->head, message->head_bytes);
}

static void look(struct sim_nemesis *nemesis, const struct sim_message *message, struct sim_verdict *verdict)
{
    const uint32_t number = sim_message_kind(message);

    if (nemesis->captures_on && message->conn == 0)
        capture(nemesis, message, number);
    if (!nemesis->filters || nemesis->run->zero == DFS_NEVER || message->injected)
        return;
    if (!nemesis->stopped)
        sim_nemesis_message(nemesis, number, message->from, message->to);
    if (dfs_list_empty(&nemesis->rules))
        return;
    const uint32_t from = sim_run_host_number(nemesis->run, message->from);
    const bool is_client = ((const struct sim_node *)sim_host_user(message->from))->role == DFS_ROLE_CLIENT;
    const uint32_t to = message->to != NULL ? sim_run_host_number(nemesis->run, message->to) : UINT32_MAX;

    dfs_list_each(at, &nemesis->rules)
    {
        struct sim_injection *injection = dfs_container_of(at, struct sim_injection, rule);

        if (injection->fault->kind == SIM_FAULT_DUPLICATE && message->conn != 0)
            continue; /* streams never repeat a message */
        if (injection->fault->kind == SIM_FAULT_CORRUPT &&
            !may_corrupt((enum sim_spoiler)injection->fault->spoiler, message, is_client))
            continue;
        if (matches(injection, number, from, to) && hits(injection))
            hit(injection, message, verdict);
    }
}

static void on_sent(void *arg, const struct sim_message *message, struct sim_verdict *verdict)
{
    look(arg, message, verdict);
}

void sim_nemesis_observe(struct sim_nemesis *nemesis)
{
    struct sim_observer observer = {.arg = nemesis};

    if (nemesis->filters)
        observer.frame_sent = on_sent;
    if (nemesis->filters || nemesis->captures_on)
        observer.datagram_sent = on_sent;
    if (observer.datagram_sent != NULL)
        sim_world_observe(nemesis->run->world, &observer);
}

/* Forgeries ------------------------------------------------------------------------------------------------------------------ */

/* Finds the captured datagrams of this kind from these senders. Returns how many there are, and the `wanted`-th in
 * *ret. */
static size_t captured_of(const struct sim_nemesis *nemesis, uint32_t message, const struct sim_host_set *from,
                          size_t wanted, const struct sim_capture **ret)
{
    size_t count = 0;

    for (size_t i = 0; i < nemesis->captures_count; i++) {
        const struct sim_capture *captured = &nemesis->captures[i];

        if (captured->message != message || !sim_host_set_has(from, captured->from))
            continue;
        if (count == wanted)
            *ret = captured;
        count++;
    }
    return count;
}

/* Sends the datagram from the host of the first client, in the role of an attacker. */
static void inject(struct sim_injection *injection, const struct sim_capture *captured, const uint8_t *bytes,
                   size_t count)
{
    struct sim_run *run = injection->plan->nemesis->run;
    struct sim_host *sender = run->cluster->clients[0].host;

    sim_datagram_inject(sender, sim_run_host(run, captured->to), sim_host_addr(sim_run_host(run, captured->from)),
                        bytes, count);
    sim_injection_effect(injection, sim_run_host(run, captured->from));
}

/* Sends a captured datagram with a higher sequence number and a guessed tag. */
static void forge_one(struct sim_injection *injection, const struct sim_capture *captured, uint64_t number)
{
    uint8_t bytes[DFS_DATAGRAM_BYTES_MAX];
    union dfs_any_message message;
    uint32_t type = 0;
    struct dfs_mac mac = {0};
    struct dfs_key guess;

    if (dfs_datagram_decode(captured->bytes, captured->count, &type, &message) != DFS_OK)
        return;
    if (type == DFS_MSG_HEARTBEAT)
        message.heartbeat.sequence += 1 + number;
    else
        message.heartbeat_ack.sequence += 1 + number;
    for (size_t i = 0; i < sizeof guess.bytes; i++)
        guess.bytes[i] = (uint8_t)sim_injection_draw(injection, "forge", number << 6 | i, 256);
    dfs_mac_init(&mac, &guess);
    const size_t count = dfs_datagram_encode(type, &message, &mac, bytes);

    dfs_mac_close(&mac);
    inject(injection, captured, bytes, count);
}

static void senders(const struct sim_injection *injection, struct sim_host_set *ret_set)
{
    sim_host_refs_expand(&injection->fault->hosts, sim_scenario_hosts(injection->plan->nemesis->run->scenario),
                         ret_set);
}

void sim_injection_forge(struct sim_injection *injection)
{
    struct sim_nemesis *nemesis = injection->plan->nemesis;
    struct sim_host_set from = {{0}};

    senders(injection, &from);
    const size_t known = captured_of(nemesis, injection->fault->message, &from, SIZE_MAX, NULL);

    for (uint64_t i = 0; i < (uint64_t)injection->fault->count && known > 0; i++) {
        const struct sim_capture *captured = NULL;
        /* takes one of the last few, which belong to present incarnations */
        const size_t back = 1 + (size_t)sim_injection_draw(injection, "forge-of", i, known < 8 ? known : 8);

        (void)captured_of(nemesis, injection->fault->message, &from, known - back, &captured);
        forge_one(injection, captured, i);
    }
}

void sim_injection_replay(struct sim_injection *injection)
{
    struct sim_nemesis *nemesis = injection->plan->nemesis;
    struct sim_host_set from = {{0}};

    senders(injection, &from);
    const size_t known = captured_of(nemesis, injection->fault->message, &from, SIZE_MAX, NULL);

    for (uint64_t i = 0; i < (uint64_t)injection->fault->count && known > 0; i++) {
        const struct sim_capture *captured = NULL;
        const size_t which = (size_t)sim_injection_draw(injection, "replay", i, known);

        (void)captured_of(nemesis, injection->fault->message, &from, which, &captured);
        DFS_ASSERT(captured != NULL); /* the number of datagrams was checked above */
        inject(injection, captured, captured->bytes, captured->count);
    }
}
