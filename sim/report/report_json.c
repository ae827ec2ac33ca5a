/* Makes the object of `run --json` from the result of a run. */
#include "sim/replicas/copies.h"
#include "sim/nemesis/features.h"
#include "sim/nemesis/nemesis.h"
#include "sim/operator/operator.h"
#include "sim/report/report.h"
#include "sim/run/audit.h"
#include "sim/run/expect.h"
#include "sim/run/run.h"
#include "sim/s3/s3.h"
#include "sim/world/exemptions.h"

#include <inttypes.h>
#include <stdio.h>

static json_t *milliseconds(dfs_time_ns at)
{
    return at == DFS_NEVER ? json_null() : json_integer((json_int_t)(at / DFS_MILLISECONDS));
}

static json_t *text_or_null(const char *text)
{
    /* JSON allows only UTF-8. Texts of the simulator are UTF-8, unless a checker quotes other bytes. */
    json_t *value = text[0] == '\0' ? NULL : json_string(text);

    return value != NULL ? value : json_null();
}

static json_t *violations_json(const struct sim_run *run)
{
    json_t *list = json_array();

    for (size_t i = 0; i < run->violations_count; i++) {
        const struct sim_violation *violation = &run->violations[i];

        (void)json_array_append_new(list, json_pack("{s:s, s:o, s:o, s:o, s:o}", "checker", violation->checker, "at_ms",
                                                    violation->before_zero ? json_null() : milliseconds(violation->at),
                                                    "host", text_or_null(violation->host), "message",
                                                    text_or_null(violation->message), "line",
                                                    violation->line > 0 ? json_integer(violation->line) : json_null()));
    }
    return list;
}

static json_t *expectations_json(const struct sim_run *run)
{
    json_t *list = json_array();

    for (size_t i = 0; i < sim_expects_count(run->expects); i++) {
        const struct sim_expectation expectation = sim_expects_get(run->expects, i);

        (void)json_array_append_new(list, json_pack("{s:I, s:b, s:o, s:o}", "index", (json_int_t)i, "ok",
                                                    expectation.ok, "at_ms", milliseconds(expectation.at), "message",
                                                    text_or_null(expectation.message)));
    }
    return list;
}

static json_t *unread_json(const struct sim_run *run)
{
    json_t *list = json_array();

    for (size_t i = 0; i < run->unread_count && i < SIM_UNREAD_SHOWN_MAX; i++) {
        const struct sim_unread *unread = &run->unread[i];
        json_t *file = json_pack("{s:o, s:s, s:o}", "path", text_or_null(unread->path), "status",
                                 dfs_status_name(unread->status), "cause", text_or_null(unread->cause));

        if (unread->trashed != 0)
            (void)json_object_set_new(file, "trashed_version", json_integer((json_int_t)unread->trashed));
        if (sim_audit_is_of_snapshot(run, unread))
            (void)json_object_set_new(file, "in_snapshot", json_true());
        (void)json_array_append_new(list, file);
    }
    return list;
}

static json_t *unchecked_json(const struct sim_run *run)
{
    json_t *object = json_object();

    for (size_t i = 0; i < run->unchecked_count; i++)
        (void)json_object_set_new(object, run->unchecked[i].what, text_or_null(run->unchecked[i].text));
    return object;
}

static json_t *marks_json(const struct sim_run *run)
{
    json_t *object = json_object();

    for (unsigned mark = 0; mark < SIM_MARK_COUNT; mark++) {
        if (run->marks[mark] > 0)
            (void)json_object_set_new(object, sim_mark_name(mark), json_integer((json_int_t)run->marks[mark]));
    }
    return object;
}

static json_t *statuses_json(const struct sim_answers *answers)
{
    json_t *object = json_object();

    for (unsigned status = 0; status < DFS_STATUS_COUNT; status++) {
        if (answers->by_status[status] > 0)
            (void)json_object_set_new(object, dfs_status_name((enum dfs_status)status),
                                      json_integer((json_int_t)answers->by_status[status]));
    }
    return object;
}

static json_t *answers_json(const struct sim_answers *answers)
{
    const struct sim_waits waits = sim_answers_waits(answers);
    const uint64_t ok = answers->by_status[DFS_OK];

    return json_pack("{s:I, s:I, s:I, s:o, s:I, s:I, s:I, s:I}", "ok", (json_int_t)ok, "failed",
                     (json_int_t)(answers->count + answers->unanswered - ok), "refused", (json_int_t)answers->refused,
                     "statuses", statuses_json(answers), "unanswered", (json_int_t)answers->unanswered, "p50_us",
                     (json_int_t)waits.p50_us, "p99_us", (json_int_t)waits.p99_us, "longest_us",
                     (json_int_t)waits.longest_us);
}

json_t *sim_operations_json(const struct sim_ledger *ledger)
{
    json_t *object = json_object();

    for (unsigned kind = 0; kind < SIM_OP_COUNT; kind++)
        (void)json_object_set_new(object, sim_operation_name(kind), answers_json(&ledger->answers[kind]));
    return object;
}

static json_t *evictions_json(const struct sim_run *run)
{
    json_t *list = json_array();
    char name[SIM_HOST_NAME_BYTES];

    for (size_t i = 0; i < run->evictions_count; i++) {
        sim_host_ref_print((struct sim_host_ref){SIM_HOST_DATA, (uint16_t)run->evictions[i].data}, name);
        (void)json_array_append_new(list,
                                    json_pack("{s:s, s:o}", "host", name, "at_ms", milliseconds(run->evictions[i].at)));
    }
    return list;
}

static json_t *leaders_json(const struct sim_run *run)
{
    json_t *list = json_array();

    for (size_t i = 0; i < run->terms_count; i++) {
        const struct sim_term *term = &run->terms[i];

        (void)json_array_append_new(list, json_pack("{s:s, s:o, s:o, s:o}", "host", sim_host_name(term->host),
                                                    "from_ms", milliseconds(term->from), "to_ms",
                                                    milliseconds(term->to), "in_sync", sim_in_sync_json(run, term)));
    }
    return list;
}

static json_t *transfers_json(const struct sim_transfers *transfers)
{
    return json_pack("{s:I, s:I, s:o, s:o}", "copies", (json_int_t)transfers->copies, "bytes",
                     (json_int_t)transfers->bytes, "first_at_ms",
                     milliseconds(transfers->copies > 0 ? transfers->first_at : DFS_NEVER), "last_at_ms",
                     milliseconds(transfers->copies > 0 ? transfers->last_at : DFS_NEVER));
}

/* How full the disks of data servers are at the end: the fullest and the emptiest. Servers that are down count
 * only if all are. */
static json_t *disks_json(const struct sim_run *run)
{
    const struct sim_cluster *cluster = run->cluster;
    char name[SIM_HOST_NAME_BYTES];
    double most = -1;
    double least = 2;
    uint32_t fullest = 0;
    uint32_t emptiest = 0;
    bool any_is_up = false;

    for (uint32_t i = 0; i < cluster->options.data; i++)
        any_is_up |= sim_host_is_up(cluster->data[i].host);
    for (uint32_t i = 0; i < cluster->options.data; i++) {
        const struct sim_disk_usage usage = sim_disk_usage(cluster->data[i].disk);
        const double used = (double)usage.used_bytes / (double)usage.capacity_bytes;

        if (any_is_up && !sim_host_is_up(cluster->data[i].host))
            continue;
        fullest = used > most ? i : fullest;
        most = used > most ? used : most;
        emptiest = used < least ? i : emptiest;
        least = used < least ? used : least;
    }
    json_t *disks = json_object();

    sim_host_ref_print((struct sim_host_ref){SIM_HOST_DATA, (uint16_t)fullest}, name);
    (void)json_object_set_new(disks, "fullest", json_pack("{s:s, s:f}", "host", name, "used", most));
    sim_host_ref_print((struct sim_host_ref){SIM_HOST_DATA, (uint16_t)emptiest}, name);
    (void)json_object_set_new(disks, "emptiest", json_pack("{s:s, s:f}", "host", name, "used", least));
    return disks;
}

static json_t *stats_json(const struct sim_run *run)
{
    const struct sim_counts *counts = sim_world_counts(run->world);
    json_t *stats = json_object();
    const struct {
        const char *name;
        uint64_t value;
    } figures[] = {
        {"datagrams", counts->datagrams},
        {"datagram_bytes", counts->datagram_bytes},
        {"datagrams_lost", counts->datagrams_lost},
        {"frames", counts->frames},
        {"frame_bytes", counts->frame_bytes},
        {"connects", counts->connects},
        {"disk_operations", counts->disk_operations},
        {"syncs", counts->syncs},
        {"disk_bytes_written", counts->disk_bytes_written},
        {"disk_bytes_read", counts->disk_bytes_read},
        {"crashes", counts->crashes},
        {"starts", counts->starts},
        {"puts_acknowledged", run->ledger.put_acknowledged},
        {"files_read_back", run->audited},
        {"trash_read_back", run->audited_trash},
        {"well_restarts", run->well_restarts},
        {"safe_stops", run->safe_stops},
        {"mounts_replaced", run->events_seen[SIM_EVENT_MOUNT_REPLACED]},
        {"files_lost", run->unread_count},
        {"violations_not_shown", run->violations_more},
    };

    for (size_t i = 0; i < sizeof figures / sizeof figures[0]; i++)
        (void)json_object_set_new(stats, figures[i].name, json_integer((json_int_t)figures[i].value));
    if (run->files_held > 0)
        (void)json_object_set_new(stats, "files_held", json_integer((json_int_t)run->files_held));
    (void)json_object_set_new(stats, "start_ms", milliseconds(run->zero));
    (void)json_object_set_new(stats, "settled_at_ms", run->settled ? milliseconds(run->settled_at) : json_null());
    if (run->settled && !sim_operator_has_finished(run->admin) && !sim_cluster_any_meta_is_up(run->cluster) &&
        sim_nemesis_touches_metadata(run->nemesis, 0))
        (void)json_object_set_new(stats, "metadata_down", json_true());
    const struct sim_risk_figures risk = sim_copies_risk(run->copies);
    const struct sim_shortfall shortfall = sim_expects_shortfall(run->expects);

    if (shortfall.blocks > 0)
        (void)json_object_set_new(stats, "unrepaired",
                                  json_pack("{s:I, s:i, s:i, s:s}", "blocks", (json_int_t)shortfall.blocks, "intact",
                                            (int)shortfall.intact, "wanted", (int)shortfall.wanted, "of",
                                            shortfall.is_coded ? "shards" : "replicas"));
    (void)json_object_set_new(stats, "under_replicated",
                              json_pack("{s:I, s:I, s:I, s:I}", "block_ms",
                                        (json_int_t)(risk.under_ns / DFS_MILLISECONDS), "longest_ms",
                                        (json_int_t)(risk.under_longest_ns / DFS_MILLISECONDS), "one_copy_block_ms",
                                        (json_int_t)(risk.one_ns / DFS_MILLISECONDS), "one_copy_longest_ms",
                                        (json_int_t)(risk.one_longest_ns / DFS_MILLISECONDS)));
    (void)json_object_set_new(stats, "disks", disks_json(run));
    (void)json_object_set_new(stats, "faults", sim_nemesis_faults_json(run->nemesis));
    const struct sim_random_account random = sim_nemesis_random_account(run->nemesis);

    if (random.asked > 0)
        (void)json_object_set_new(
            stats, "random_faults",
            json_pack("{s:I, s:I}", "asked", (json_int_t)random.asked, "applied", (json_int_t)random.applied));
    if (run->s3 != NULL) {
        const struct sim_s3_counts s3 = sim_s3_counts(run->s3);

        (void)json_object_set_new(stats, "s3",
                                  json_pack("{s:I, s:I, s:I, s:I, s:I}", "accepted", (json_int_t)s3.accepted, "refused",
                                            (json_int_t)s3.refused, "failed", (json_int_t)s3.failed, "uncertain",
                                            (json_int_t)s3.uncertain, "objects", (json_int_t)s3.objects));
    }
    json_t *events = json_object();

    for (unsigned event = 0; event < SIM_EVENT_COUNT; event++) {
        if (run->events_seen[event] > 0)
            (void)json_object_set_new(events, sim_event_name((enum sim_event)event),
                                      json_integer((json_int_t)run->events_seen[event]));
    }
    (void)json_object_set_new(stats, "events_seen", events);
    return stats;
}

json_t *sim_run_json(const struct sim_run *run)
{
    const struct sim_counts *counts = sim_world_counts(run->world);
    char hash[17];

    (void)snprintf(hash, sizeof hash, "%016" PRIx64, sim_world_hash(run->world));
    json_t *result = json_pack(
        "{s:s, s:I, s:s, s:o, s:s, s:I, s:I, s:I, s:o, s:o, s:o, s:o, s:{s:I, s:I, s:o, s:o}, s:o, s:o, s:o, s:o}",
        "scenario", run->scenario->name, "seed", (json_int_t)run->options.seed, "verdict",
        sim_verdict_name(run->verdict), "reason", text_or_null(run->reason), "trace_hash", hash, "virtual_ms",
        (json_int_t)(sim_world_now(run->world) / DFS_MILLISECONDS), "events", (json_int_t)counts->events, "messages",
        (json_int_t)counts->frames + (json_int_t)counts->datagrams, "violations", violations_json(run), "expectations",
        expectations_json(run), "operations", sim_operations_json(&run->ledger), "evictions", evictions_json(run),
        "repairs", "copies", (json_int_t)run->repair_copies, "bytes", (json_int_t)run->repair_bytes, "first_at_ms",
        run->repair_copies > 0 ? milliseconds(run->repair_first_at) : json_null(), "last_at_ms",
        run->repair_copies > 0 ? milliseconds(run->repair_last_at) : json_null(), "stats", stats_json(run), "lost",
        unread_json(run), "without", sim_scenario_without_json(run->scenario), "drawn",
        text_or_null(run->scenario->drawn));

    for (unsigned kind = SIM_OP_S3 + 1; run->s3 != NULL && kind < SIM_OP_S3_END; kind++)
        (void)json_object_set_new(json_object_get(result, "operations"), sim_operation_name(kind),
                                  answers_json(sim_s3_answers(run->s3, kind)));
    (void)json_object_set_new(result, "leaders", leaders_json(run));
    (void)json_object_set_new(result, "features", sim_features_json(run));
    (void)json_object_set_new(result, "exemptions", sim_exemptions_json(run));
    (void)json_object_set_new(result, "unchecked", unchecked_json(run));
    (void)json_object_set(result, "evidence", run->evidence);
    (void)json_object_set_new(result, "marks", marks_json(run));
    (void)json_object_set_new(result, "notes", sim_notes_json(run));
    (void)json_object_set_new(
        result, "transfers",
        json_pack("{s:o, s:o}", "repairs", transfers_json(&run->repairs), "moves", transfers_json(&run->moves)));
    return result;
}
