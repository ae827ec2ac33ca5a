#include "sim/job/record.h"

#include "core/base/mem.h"
#include "sim/world/listen.h"
#include "sim/workload/workload.h"
#include "sim/nemesis/nemesis.h"
#include "sim/job/own_seed.h"
#include "sim/scenario/scenario_write.h"

#include <stdlib.h>
#include <string.h>

/* A fault must begin this long before the message that it affects, because calls run after other events of the same
 * time. */
#define MOMENT_NS 1

/* A loss, repetition or delay of one message by a link. */
struct hit {
    enum sim_link_hit kind;
    bool window; /* no message can be named, so the link loses everything for a moment */
    uint32_t from, to;
    uint32_t message;
    uint32_t nth; /* number of the message among those from the beginning of the fault */
    int64_t at_ns;
    int64_t by_ns;
};

/* A sent message, to compute `nth`. They are in the order of time. */
struct sent {
    dfs_time_ns at;
    uint64_t conn, number;
    uint32_t from, to, message;
};

struct sim_record {
    struct sim_run *run;
    struct sim_scenario recorded;
    unsigned detail;
    size_t *position; /* position of each step of the scenario among the recorded ones */
    bool *asked;      /* by step of the scenario */
    struct hit *hits;
    size_t hits_count;
    bool not_expressible;
    struct sent *sent;
    size_t sent_count, sent_room;
};

/* Operations ---------------------------------------------------------------------------------------------------------------- */

static void asked(struct sim_run *run, void *state, const struct sim_operation *operation)
{
    struct sim_record *record = *(struct sim_record **)state;

    if (operation->audit)
        return;
    /* The file has full sizes, and operations have those of the simulation. */
    const int64_t scale = run->scenario->cluster.scale;
    const int64_t size_bytes = (int64_t)operation->size_bytes * scale;
    const struct dfs_spread size = {.low = size_bytes, .high = size_bytes};
    const struct sim_work *source = &run->scenario->works[operation->work];

    record->asked[operation->work] = true;
    if (!source->is_mix) {
        if (sim_operation_has_size(operation->kind))
            record->recorded.works[record->position[operation->work]].size = size;
        return;
    }
    struct sim_work *work = sim_scenario_work(&record->recorded);

    work->at_ns = (int64_t)(operation->asked_at - run->zero);
    work->kind = operation->kind;
    work->client = (struct sim_host_ref){SIM_HOST_CLIENT, (uint16_t)operation->client};
    if (operation->path != NULL)
        (void)snprintf(work->path, sizeof work->path, "%s", operation->path->name);
    if (operation->to_path != NULL)
        (void)snprintf(work->to_path, sizeof work->to_path, "%s", operation->to_path->name);
    work->to_path_seen = operation->to_path != NULL;
    work->size = size;
    work->first = (int64_t)operation->first * scale;
    work->last = (int64_t)operation->last * scale;
    work->after_bytes = (int64_t)operation->abort_after_bytes * scale;
    work->after_bytes_seen = operation->kind == SIM_OP_ABORT_PUT;
    if (work->kind == SIM_OP_UNTAR || work->kind == SIM_OP_RSYNC)
        work->file_count = source->file_count;
    work->ack = source->ack;
    work->durability = source->durability;
    work->if_absent =
        source->if_absent && (work->kind == SIM_OP_PUT || work->kind == SIM_OP_ABORT_PUT || work->kind == SIM_OP_MOVE ||
                              work->kind == SIM_OP_RENAME || work->kind == SIM_OP_COPY);
    work->sparse = source->sparse;
    work->stream = source->stream && (work->sparse || work->kind == SIM_OP_PUT || work->kind == SIM_OP_ABORT_PUT);
    work->in_folder = source->in_folder && sim_operation_has_folder(work->kind);
}

/* The swarm draws steps whose client is down at that time. In a file, such a step would be a mistake. */
static void leave_out_unasked(struct sim_record *record)
{
    struct sim_scenario *recorded = &record->recorded;
    const struct sim_scenario *scenario = record->run->scenario;

    for (size_t i = scenario->works_count; i-- > 0;) { /* the last first, so that positions stay right */
        const size_t at = record->position[i];

        if (scenario->works[i].is_mix || scenario->works[i].line > 0 || record->asked[i])
            continue;
        memmove(&recorded->works[at], &recorded->works[at + 1],
                (--recorded->works_count - at) * sizeof *recorded->works);
    }
}

/* Links --------------------------------------------------------------------------------------------------------------------- */

static void on_sent(void *arg, const struct sim_message *message, struct sim_verdict *verdict)
{
    struct sim_record *record = arg;

    (void)verdict;
    if (record->run->zero == DFS_NEVER || message->to == NULL || message->injected ||
        record->sent_count == SIM_RECORD_SENT_MAX)
        return;
    if (record->sent_count == record->sent_room) {
        record->sent_room = 2 * record->sent_room + 1024;
        record->sent = dfs_realloc_array(record->sent, record->sent_room, sizeof *record->sent);
    }
    record->sent[record->sent_count++] = (struct sent){.at = message->sent_at,
                                                       .conn = message->conn,
                                                       .number = message->number,
                                                       .from = sim_run_host_number(record->run, message->from),
                                                       .to = sim_run_host_number(record->run, message->to),
                                                       .message = sim_message_kind(message)};
}

/* Finds the first message that was sent at this time or later. */
static size_t sent_since(const struct sim_record *record, dfs_time_ns at)
{
    size_t low = 0;
    size_t high = record->sent_count;

    while (low < high) {
        const size_t middle = low + (high - low) / 2;

        if (record->sent[middle].at < at)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* Returns the message's number among those of its kind, counted from a moment before it was sent. 0: not known. */
static uint32_t nth_of(const struct sim_record *record, const struct hit *hit, const struct sim_message *message)
{
    uint32_t nth = 0;

    for (size_t i = sent_since(record, message->sent_at - MOMENT_NS); i < record->sent_count; i++) {
        const struct sent *sent = &record->sent[i];

        nth += sent->from == hit->from && sent->to == hit->to && sent->message == hit->message;
        if (sent->conn == message->conn && sent->number == message->number && sent->from == hit->from &&
            sent->to == hit->to)
            return nth;
    }
    return 0;
}

static void on_link(void *arg, const struct sim_link_event *event)
{
    struct sim_record *record = arg;
    const struct sim_run *run = record->run;
    const dfs_time_ns now = sim_world_now(run->world);
    const struct sim_message *message = &event->message;

    /* Before time 0, at that moment, and after the duration, the network stays as it is in the file. */
    if (run->zero == DFS_NEVER || now <= run->zero || record->not_expressible ||
        now - run->zero >= (dfs_time_ns)run->scenario->duration_ns)
        return;
    struct hit hit = {.kind = event->hit,
                      .from = sim_run_host_number(run, message->from),
                      .to = sim_run_host_number(run, message->to),
                      .at_ns = (int64_t)(now - run->zero) - MOMENT_NS,
                      .by_ns = (int64_t)event->by};

    if (hit.from == UINT32_MAX || hit.to == UINT32_MAX || record->hits_count == SIM_RECORD_HITS_MAX) {
        record->not_expressible = true;
        return;
    }
    /* Forged messages belong to no sender, and a handshake or an end has no message name. */
    hit.window = message->injected || message->head_bytes == 0 || message->number == 0;
    if (!hit.window) {
        hit.message = sim_message_kind(message);
        hit.nth = nth_of(record, &hit, message);
        hit.window = hit.nth == 0;
    }
    if (!hit.window)
        hit.at_ns = (int64_t)(message->sent_at - run->zero) - MOMENT_NS;
    if (record->hits == NULL)
        record->hits = dfs_alloc_zero_array(SIM_RECORD_HITS_MAX, sizeof *record->hits);
    record->hits[record->hits_count++] = hit;
}

static bool is_lossy(const struct sim_network *network)
{
    return network->loss_ppb > 0 || network->duplicate_ppb > 0 || network->reorder_ppb > 0;
}

/* Turns off all losses, repetitions and delays of the network for the duration. Single faults replace them. */
static void network_off(struct sim_scenario *recorded)
{
    struct sim_fault *fault = sim_scenario_fault(recorded);

    fault->kind = SIM_FAULT_LINK;
    fault->for_ns = recorded->duration_ns;
    sim_host_refs_add(&fault->from, SIM_HOST_ALL, 0);
    sim_host_refs_add(&fault->to, SIM_HOST_ALL, 0);
    fault->network.loss_seen = fault->network.duplicate_seen = fault->network.reorder_seen = true;
}

static void hit_add(struct sim_record *record, const struct hit *hit)
{
    static const enum sim_fault_kind kinds[] = {[SIM_LINK_LOST] = SIM_FAULT_DROP,
                                                [SIM_LINK_COPIED] = SIM_FAULT_DUPLICATE,
                                                [SIM_LINK_HELD] = SIM_FAULT_DELAY,
                                                [SIM_LINK_RETRIED] = SIM_FAULT_DELAY,
                                                [SIM_LINK_CONNECT] = SIM_FAULT_LINK};
    struct sim_fault *fault = sim_scenario_fault(&record->recorded);

    fault->kind = hit->window ? SIM_FAULT_LINK : kinds[hit->kind];
    fault->at_ns = hit->at_ns;
    sim_host_refs_add_number(&fault->from, sim_scenario_hosts(record->run->scenario), hit->from);
    sim_host_refs_add_number(&fault->to, sim_scenario_hosts(record->run->scenario), hit->to);
    if (hit->window) {
        fault->for_ns = 2 * MOMENT_NS;
        if (hit->kind == SIM_LINK_COPIED) {
            fault->network.duplicate_seen = true;
            fault->network.duplicate_ppb = SIM_PPB_ONE;
        } else if (hit->kind == SIM_LINK_HELD) {
            fault->network.reorder_seen = true;
            fault->network.reorder_ppb = SIM_PPB_ONE;
        } else {
            fault->network.loss_seen = true;
            fault->network.loss_ppb = SIM_PPB_ONE;
        }
        return;
    }
    fault->message = hit->message;
    fault->nth = hit->nth;
    if (fault->kind == SIM_FAULT_DELAY)
        fault->by_ns = hit->by_ns;
}

/* Faults -------------------------------------------------------------------------------------------------------------------- */

/* One fault of the file that strikes as several: each is written at its time. */
static bool is_several(const struct sim_fault *fault)
{
    return fault->kind == SIM_FAULT_RANDOM || fault->in_turn_seen;
}

static bool network_wanted(const struct sim_record *record)
{
    return (record->detail & SIM_RECORD_NETWORK) != 0 && !record->not_expressible;
}

static struct sim_fault *fault_add(struct sim_record *record, const struct sim_fault *source)
{
    struct sim_fault *fault = sim_scenario_fault(&record->recorded);

    *fault = *source;
    if (fault->kind == SIM_FAULT_LINK && network_wanted(record))
        fault->network.loss_ppb = fault->network.duplicate_ppb = fault->network.reorder_ppb = 0;
    return fault;
}

static void add_injection(void *arg, const struct sim_begun_fault *begun)
{
    struct sim_record *record = arg;
    const struct sim_fault *source = &record->run->scenario->faults[begun->index];
    const bool drawn = is_several(source);

    if (!drawn && !(source->triggered && (record->detail & SIM_RECORD_TIMES) != 0))
        return;
    if (begun->effect == 0 && (drawn || source->line == 0))
        return;
    struct sim_fault *fault = fault_add(record, begun->fault);

    /* A trigger without `after` takes effect just after its event. */
    fault->at_ns = (int64_t)begun->at + (source->triggered && source->after_ns == 0 ? MOMENT_NS : 0);
    fault->triggered = false;
    fault->every = false;
    fault->in_turn_seen = false;
    fault->in_turn_ns = 0;
    fault->after_ns = 0;
}

static int by_time(const void *a, const void *b)
{
    const struct sim_fault *x = *(const struct sim_fault *const *)a;
    const struct sim_fault *y = *(const struct sim_fault *const *)b;
    const int64_t at_x = x->triggered ? -1 : x->at_ns;
    const int64_t at_y = y->triggered ? -1 : y->at_ns;

    /* Faults of the same time keep their order. */
    return at_x != at_y ? (at_x > at_y) - (at_x < at_y) : (x > y) - (x < y);
}

static void sort_faults(struct sim_scenario *recorded)
{
    const size_t count = recorded->faults_count;
    const struct sim_fault **order = dfs_alloc_zero_array(count + 1, sizeof(struct sim_fault *));
    struct sim_scenario sorted = {0};

    for (size_t i = 0; i < count; i++)
        order[i] = &recorded->faults[i];
    qsort(order, count, sizeof(struct sim_fault *), by_time);
    for (size_t i = 0; i < count; i++) {
        struct sim_fault *fault = sim_scenario_fault(&sorted);

        *fault = *order[i];
    }
    dfs_free(order);
    dfs_free(recorded->faults);
    recorded->faults = sorted.faults;
}

static void add_faults(struct sim_record *record)
{
    const struct sim_scenario *scenario = record->run->scenario;
    struct sim_scenario *recorded = &record->recorded;

    if (network_wanted(record) && is_lossy(&scenario->network))
        network_off(recorded);
    for (size_t i = 0; i < scenario->faults_count; i++) {
        const struct sim_fault *fault = &scenario->faults[i];
        const struct sim_nemesis_account account = sim_nemesis_account(record->run->nemesis, i);
        const bool as_injections = fault->triggered && account.begun && (record->detail & SIM_RECORD_TIMES) != 0;

        if (!is_several(fault) && !as_injections &&
            (account.effect > 0 || fault->line != 0 || (account.begun && fault->kind == SIM_FAULT_REPLACE_MOUNT)))
            (void)fault_add(record, fault);
    }
    sim_nemesis_each_of_any_kind(record->run->nemesis, add_injection, record);
    for (size_t i = 0; i < record->hits_count && network_wanted(record); i++)
        hit_add(record, &record->hits[i]);
    sort_faults(recorded);
}

/* Expectations ------------------------------------------------------------------------------------------------------------ */

/* A run that passed although no operation of some kind succeeded was drawn. Its recording says that this is meant. */
static void add_expectations(struct sim_record *record)
{
    const struct sim_run *run = record->run;

    for (unsigned kind = 0; kind < SIM_OP_COUNT && run->verdict != SIM_VACUOUS; kind++) {
        if (!sim_workload_none_succeeded(run->workload, (enum sim_operation_kind)kind))
            continue;
        struct sim_expect *expect = sim_scenario_expect(&record->recorded);

        expect->kind = SIM_EXPECT_OPERATIONS;
        expect->operations = (int)kind;
        expect->succeed_ppb = 0;
        expect->succeed_seen = true;
    }
}

/* Start and end ------------------------------------------------------------------------------------------------------------- */

struct sim_record *sim_record_attach(struct sim_run *run, unsigned detail)
{
    static const struct sim_hooks hooks = {.asked = asked};
    struct sim_record *record = dfs_alloc_zero(sizeof *record);
    const struct sim_scenario *scenario = run->scenario;

    record->run = run;
    record->detail = detail;
    record->recorded = *scenario;
    sim_scenario_part_cluster(&record->recorded);
    record->recorded.works = NULL;
    record->recorded.works_count = 0;
    record->recorded.faults = NULL;
    record->recorded.faults_count = 0;
    record->recorded.expects = NULL;
    record->recorded.expects_count = 0;
    record->position = dfs_alloc_zero_array(scenario->works_count + 1, sizeof *record->position);
    record->asked = dfs_alloc_zero_array(scenario->works_count + 1, sizeof *record->asked);
    for (size_t i = 0; i < scenario->works_count; i++) {
        if (!scenario->works[i].is_mix) {
            struct sim_work *work = sim_scenario_work(&record->recorded);

            *work = scenario->works[i];
            record->position[i] = record->recorded.works_count - 1;
        }
    }
    for (size_t i = 0; i < scenario->expects_count; i++) {
        struct sim_expect *expect = sim_scenario_expect(&record->recorded);

        *expect = scenario->expects[i];
    }
    *(struct sim_record **)sim_listeners_add_owned(run, "record", &hooks, sizeof(void *)) = record;
    if ((detail & SIM_RECORD_NETWORK) != 0) {
        const struct sim_observer observer = {
            .arg = record, .frame_sent = on_sent, .datagram_sent = on_sent, .link_hit = on_link};

        sim_world_observe(run->world, &observer);
    }
    return record;
}

bool sim_record_write(struct sim_record *record, const struct sim_run *run, const char *file)
{
    struct sim_scenario *recorded = &record->recorded;

    leave_out_unasked(record);
    add_faults(record);
    add_expectations(record);
    sim_own_seed_put(recorded, run->options.seed);
    char *text = sim_scenario_text(recorded);
    FILE *stream = fopen(file, "w");
    bool written = stream != NULL && fputs(text, stream) >= 0;

    if (stream != NULL && fclose(stream) != 0)
        written = false;
    dfs_free(text);
    return written;
}

void sim_record_free(struct sim_record *record)
{
    if (record == NULL)
        return;
    sim_scenario_close(&record->recorded);
    dfs_free(record->position);
    dfs_free(record->asked);
    dfs_free(record->hits);
    dfs_free(record->sent);
    dfs_free(record);
}
