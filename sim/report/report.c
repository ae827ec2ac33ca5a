#include "sim/report/report.h"

#include "sim/report/features.h"

#include <inttypes.h>
#include <string.h>

/* Violations that a report shows; the JSON has more. */
#define SHOWN_MAX 10

enum sim_verdict_kind sim_result_verdict(const json_t *result)
{
    const char *name = json_string_value(json_object_get(result, "verdict"));

    for (int verdict = 0; verdict < SIM_VERDICT_COUNT && name != NULL; verdict++) {
        if (strcmp(sim_verdict_name((enum sim_verdict_kind)verdict), name) == 0)
            return (enum sim_verdict_kind)verdict;
    }
    return SIM_VERDICT_COUNT;
}

const char *sim_grouped(uint64_t value, char text[SIM_GROUPED_BYTES])
{
    char plain[24];
    size_t at = 0;
    const int count = snprintf(plain, sizeof plain, "%" PRIu64, value);

    for (int i = 0; i < count; i++) {
        if (i > 0 && (count - i) % 3 == 0)
            text[at++] = ',';
        text[at++] = plain[i];
    }
    text[at] = '\0';
    return text;
}

static json_int_t integer(const json_t *object, const char *key)
{
    return json_integer_value(json_object_get(object, key));
}

static const char *text(const json_t *object, const char *key)
{
    const char *value = json_string_value(json_object_get(object, key));

    return value != NULL ? value : "";
}

static void print_at(FILE *out, const json_t *at_ms)
{
    if (json_is_integer(at_ms))
        (void)fprintf(out, "at %.3f s", (double)json_integer_value(at_ms) / 1e3);
    else
        (void)fprintf(out, "before time 0");
}

static void print_operations(FILE *out, const json_t *operations)
{
    void *at = json_object_iter((json_t *)(uintptr_t)operations);
    bool first = true;

    (void)fprintf(out, "  operations   ");
    for (; at != NULL; at = json_object_iter_next((json_t *)(uintptr_t)operations, at)) {
        const json_t *counts = json_object_iter_value(at);

        if (integer(counts, "ok") + integer(counts, "failed") == 0)
            continue;
        (void)fprintf(out, "%s%s %lld", first ? "" : ", ", json_object_iter_key(at), (long long)integer(counts, "ok"));
        const long long refused = integer(counts, "refused");
        const long long failed = integer(counts, "failed") - refused;

        if (failed > 0 && refused > 0)
            (void)fprintf(out, " (and %lld failed, %lld refused)", failed, refused);
        else if (failed + refused > 0)
            (void)fprintf(out, " (and %lld %s)", failed + refused, failed > 0 ? "failed" : "refused");
        first = false;
    }
    (void)fprintf(out, "%s\n", first ? "none" : "");
}

static void print_us(FILE *out, const char *name, json_int_t us)
{
    if (us < 1000000)
        (void)fprintf(out, "%s %.1f ms", name, (double)us / 1e3);
    else
        (void)fprintf(out, "%s %.3f s", name, (double)us / 1e6);
}

/* Prints how many operations of a kind had which status, without those that succeeded. */
static void print_causes(FILE *out, const json_t *counts)
{
    json_t *statuses = json_object_get(counts, "statuses");
    const char *failed = integer(counts, "refused") > 0 ? "; failed or refused: " : "; failed: ";
    const char *between = integer(counts, "failed") > integer(counts, "refused") ? failed : "; refused: ";
    const char *status;
    json_t *count;

    json_object_foreach(statuses, status, count)
    {
        if (strcmp(status, dfs_status_name(DFS_OK)) == 0)
            continue;
        (void)fprintf(out, "%s%lld %s", between, (long long)json_integer_value(count), status);
        between = ", ";
    }
    if (integer(counts, "unanswered") > 0)
        (void)fprintf(out, "%s%lld never answered", between, (long long)integer(counts, "unanswered"));
}

void sim_report_times(FILE *out, const char *head, const json_t *operations)
{
    const int indent = (int)strlen(head);
    const char *kind;
    json_t *counts;
    bool is_first = true;
    int width = 9;

    json_object_foreach((json_t *)(uintptr_t)operations, kind, counts)
    {
        if (integer(counts, "ok") + integer(counts, "failed") > 0 && (int)strlen(kind) > width)
            width = (int)strlen(kind);
    }
    json_object_foreach((json_t *)(uintptr_t)operations, kind, counts)
    {
        if (integer(counts, "ok") + integer(counts, "failed") == 0)
            continue;
        (void)fprintf(out, "%*s%-*s ", indent, is_first ? head : "", width, kind);
        is_first = false;
        print_us(out, "p50", integer(counts, "p50_us"));
        print_us(out, ", p99", integer(counts, "p99_us"));
        print_us(out, ", longest", integer(counts, "longest_us"));
        print_causes(out, counts);
        (void)fprintf(out, "\n");
    }
}

static void print_evictions(FILE *out, const json_t *evictions)
{
    (void)fprintf(out, "  evictions    ");
    for (size_t i = 0; i < json_array_size(evictions); i++) {
        const json_t *eviction = json_array_get(evictions, i);

        (void)fprintf(out, "%s%s ", i > 0 ? ", " : "", text(eviction, "host"));
        print_at(out, json_object_get(eviction, "at_ms"));
    }
    (void)fprintf(out, "%s\n", json_array_size(evictions) == 0 ? "none" : "");
}

static void print_in_sync(FILE *out, const json_t *term)
{
    enum { SETS_SHOWN = 3 };
    const json_t *sets = json_object_get(term, "in_sync");

    for (size_t i = 0; i < json_array_size(sets) && i < SETS_SHOWN; i++) {
        const json_t *set = json_array_get(sets, i);
        const json_t *hosts = json_object_get(set, "hosts");

        (void)fputs(i == 0 ? "; in sync: " : ", then ", out);
        if (json_array_size(hosts) == 0)
            (void)fputs("none", out);
        for (size_t k = 0; k < json_array_size(hosts); k++)
            (void)fprintf(out, "%s%s", k > 0 ? " and " : "", json_string_value(json_array_get(hosts, k)));
        if (integer(set, "from_ms") > integer(term, "from_ms"))
            (void)fprintf(out, " from %.3f s", (double)integer(set, "from_ms") / 1e3);
    }
    if (json_array_size(sets) > SETS_SHOWN)
        (void)fprintf(out, ", and %zu more sets", json_array_size(sets) - SETS_SHOWN);
}

static void print_features(FILE *out, const json_t *features)
{
    const char *name;
    json_t *words;

    json_object_foreach((json_t *)(uintptr_t)features, name, words)
    {
        (void)fprintf(out, "  %-12s %s\n", name, json_string_value(words));
    }
}

static void print_leaders(FILE *out, const json_t *leaders)
{
    const size_t count = json_array_size(leaders);

    for (size_t i = 0; i < count && i < SHOWN_MAX; i++) {
        const json_t *term = json_array_get(leaders, i);

        (void)fprintf(out, "  %-12s %s from %.3f s", i == 0 ? "leaders" : "", text(term, "host"),
                      (double)integer(term, "from_ms") / 1e3);
        if (json_is_integer(json_object_get(term, "to_ms")))
            (void)fprintf(out, " to %.3f s", (double)integer(term, "to_ms") / 1e3);
        print_in_sync(out, term);
        (void)fprintf(out, "\n");
    }
    if (count > SHOWN_MAX)
        (void)fprintf(out, "               and %zu more (see --json)\n", count - SHOWN_MAX);
}

static void print_transfer(FILE *out, const char *name, const json_t *transfers)
{
    char bytes[SIM_GROUPED_BYTES];

    (void)fprintf(out, "  %-12s %lld replicas, %s bytes", name, (long long)integer(transfers, "copies"),
                  sim_grouped((uint64_t)integer(transfers, "bytes"), bytes));
    if (integer(transfers, "copies") > 0)
        (void)fprintf(out, ", the first at %.3f s, the last at %.3f s", (double)integer(transfers, "first_at_ms") / 1e3,
                      (double)integer(transfers, "last_at_ms") / 1e3);
    (void)fprintf(out, "\n");
}

/* Aborted runs and runs with real daemons have only the total, "repairs". */
static void print_transfers(FILE *out, const json_t *result)
{
    const json_t *transfers = json_object_get(result, "transfers");
    const json_t *moves = json_object_get(transfers, "moves");

    print_transfer(out, "repairs", json_object_get(transfers != NULL ? transfers : result, "repairs"));
    if (integer(moves, "copies") > 0)
        print_transfer(out, "moves", moves);
}

static void print_violations(FILE *out, const json_t *violations)
{
    const size_t count = json_array_size(violations);

    for (size_t i = 0; i < count && i < SHOWN_MAX; i++) {
        const json_t *violation = json_array_get(violations, i);

        (void)fprintf(out, "  violation    %s, ", text(violation, "checker"));
        print_at(out, json_object_get(violation, "at_ms"));
        (void)fprintf(out, "%s%s: %s\n", json_is_string(json_object_get(violation, "host")) ? ", " : "",
                      text(violation, "host"), text(violation, "message"));
    }
    if (count > SHOWN_MAX)
        (void)fprintf(out, "               and %zu more (see --json)\n", count - SHOWN_MAX);
}

/* Prints each line of the reason. */
static void print_reason(FILE *out, const char *reason)
{
    while (*reason != '\0') {
        const size_t count = strcspn(reason, "\n");

        (void)fprintf(out, "  reason       %.*s\n", (int)count, reason);
        reason += count;
        reason += *reason == '\n';
    }
}

static void print_crash(FILE *out, const json_t *crash)
{
    const json_t *stack = json_object_get(crash, "stack");

    if (crash == NULL)
        return;
    (void)fprintf(out, "  crashed      %s ", text(crash, "host")[0] != '\0' ? text(crash, "host") : "the simulator");
    print_at(out, json_object_get(crash, "at_ms"));
    (void)fprintf(out, "\n");
    for (size_t i = 0; i < json_array_size(stack); i++)
        (void)fprintf(out, "  %-12s %s\n", i == 0 ? "stack" : "", json_string_value(json_array_get(stack, i)));
}

static void print_expectations(FILE *out, const json_t *expectations)
{
    size_t ok = 0;
    const size_t count = json_array_size(expectations);

    for (size_t i = 0; i < count; i++)
        ok += json_is_true(json_object_get(json_array_get(expectations, i), "ok"));
    if (count > 0)
        (void)fprintf(out, "  expectations %zu of %zu met\n", ok, count);
    for (size_t i = 0; i < count && i < SHOWN_MAX; i++) {
        const json_t *expectation = json_array_get(expectations, i);

        if (json_is_true(json_object_get(expectation, "ok")) && text(expectation, "message")[0] != '\0')
            (void)fprintf(out, "               %s\n", text(expectation, "message"));
    }
}

static void print_s3(FILE *out, const json_t *s3)
{
    if (s3 != NULL)
        (void)fprintf(
            out,
            "  S3 requests  %lld accepted, %lld refused, %lld failed, %lld without a known outcome; %lld objects stored\n",
            (long long)integer(s3, "accepted"), (long long)integer(s3, "refused"), (long long)integer(s3, "failed"),
            (long long)integer(s3, "uncertain"), (long long)integer(s3, "objects"));
}

void sim_report_faults(FILE *out, const char *head, const json_t *result)
{
    enum { HOSTS_SHOWN = 8 };
    const json_t *faults = json_object_get(json_object_get(result, "stats"), "faults");

    for (size_t i = 0; i < json_array_size(faults); i++) {
        const json_t *fault = json_array_get(faults, i);
        const json_t *hosts = json_object_get(fault, "hosts");
        const bool has_ended = json_object_get(fault, "to_ms") != NULL;

        (void)fprintf(out, "%s%s (line %lld): ", head, text(fault, "kind"), (long long)integer(fault, "line"));
        if (json_object_get(fault, "label") != NULL)
            (void)fprintf(out, "label %s, ", text(fault, "label"));
        for (size_t k = 0; k < json_array_size(hosts) && k < HOSTS_SHOWN; k++)
            (void)fprintf(out, "%s, ", json_string_value(json_array_get(hosts, k)));
        if (json_array_size(hosts) > HOSTS_SHOWN)
            (void)fprintf(out, "and %zu more, ", json_array_size(hosts) - HOSTS_SHOWN);
        if (integer(fault, "times") > 1)
            (void)fprintf(out, "%lld times ", (long long)integer(fault, "times"));
        if (integer(fault, "times") == 0)
            (void)fputs("never began", out);
        else
            (void)fprintf(out, "%s %.3f s", has_ended || integer(fault, "times") > 1 ? "from" : "at",
                          (double)integer(fault, "from_ms") / 1e3);
        if (has_ended)
            (void)fprintf(out, " to %.3f s", (double)integer(fault, "to_ms") / 1e3);
        if (json_object_get(fault, "coded_blocks") != NULL)
            (void)fprintf(out, "; coded blocks: %lld", (long long)integer(fault, "coded_blocks"));
        if (integer(fault, "failed") > 0)
            (void)fprintf(out, "; %lld of %lld operations failed", (long long)integer(fault, "failed"),
                          (long long)(integer(fault, "failed") + integer(fault, "succeeded")));
        (void)fputc('\n', out);
    }
}

/* Prints the repeated faults and steps of which only some repetitions had an effect. */
static void print_partial(FILE *out, const json_t *evidence)
{
    for (size_t i = 0, shown = 0; i < json_array_size(evidence) && shown < SHOWN_MAX; i++) {
        const json_t *item = json_array_get(evidence, i);
        const json_int_t done = integer(item, "done");

        if (done == 0 || done == integer(item, "asked") || integer(item, "line") == 0)
            continue;
        (void)fprintf(out, "  in part      %s (line %lld): %lld of %lld times\n", text(item, "name"),
                      (long long)integer(item, "line"), (long long)done, (long long)integer(item, "asked"));
        shown++;
    }
}

static void print_random_faults(FILE *out, const json_t *faults)
{
    const long long asked = integer(faults, "asked");
    const long long applied = integer(faults, "applied");

    if (asked == 0)
        return;
    (void)fprintf(out, "  random       %lld of %lld faults applied", applied, asked);
    if (applied < asked)
        (void)fprintf(out,
                      "; %lld skipped because the host already had a fault or a block could have lost all replicas",
                      asked - applied);
    (void)fprintf(out, "\n");
}

/* Prints how long blocks lacked copies. */
static void print_risk(FILE *out, const json_t *risk)
{
    if (integer(risk, "block_ms") == 0)
        return;
    (void)fprintf(out, "  at risk      a block was under-replicated for up to %.3f s",
                  (double)integer(risk, "longest_ms") / 1e3);
    if (integer(risk, "one_copy_longest_ms") > 0)
        (void)fprintf(out, ", and had at most one replica for %.3f s",
                      (double)integer(risk, "one_copy_longest_ms") / 1e3);
    (void)fprintf(out, "\n");
}

static void print_unrepaired(FILE *out, const json_t *unrepaired)
{
    if (unrepaired != NULL)
        (void)fprintf(out, "  unrepaired   %lld block%s at the end; the worst has %lld of %lld %s intact\n",
                      (long long)integer(unrepaired, "blocks"), integer(unrepaired, "blocks") == 1 ? "" : "s",
                      (long long)integer(unrepaired, "intact"), (long long)integer(unrepaired, "wanted"),
                      text(unrepaired, "of"));
}

/* Prints how full the disks are at the end: full ones explain NO_SPACE, and blocks that lack copies. */
static void print_disks(FILE *out, const json_t *disks)
{
    const json_t *fullest = json_object_get(disks, "fullest");
    const json_t *emptiest = json_object_get(disks, "emptiest");

    if (fullest != NULL && emptiest != NULL)
        (void)fprintf(out, "  disks        %.0f %% (%s) to %.0f %% (%s) full at the end\n",
                      100 * json_real_value(json_object_get(emptiest, "used")), text(emptiest, "host"),
                      100 * json_real_value(json_object_get(fullest, "used")), text(fullest, "host"));
}

/* Prints the acknowledged files that cannot be read. */
static void print_lost(FILE *out, const json_t *result)
{
    const json_t *lost = json_object_get(result, "lost");
    const long long count = integer(json_object_get(result, "stats"), "files_lost");

    if (count == 0)
        return;
    (void)fprintf(out, "  lost         %lld file%s%s", count, count == 1 ? "" : "s", lost != NULL ? ": " : "");
    for (size_t i = 0; i < json_array_size(lost) && i < SHOWN_MAX; i++) {
        const json_t *file = json_array_get(lost, i);

        (void)fprintf(out, "%s%s (%s", i > 0 ? ", " : "", text(file, "path"), text(file, "status"));
        if (integer(file, "trashed_version") > 0)
            (void)fprintf(out, ", version %lld %s", (long long)integer(file, "trashed_version"),
                          json_is_true(json_object_get(file, "in_snapshot")) ? "kept by a snapshot" : "in the trash");
        (void)fprintf(out, ")");
    }
    (void)fprintf(out, "%s\n", count > SHOWN_MAX ? " and others (see --json)" : "");
    for (size_t i = 0; i < json_array_size(lost) && i < SHOWN_MAX; i++) {
        const char *cause = text(json_array_get(lost, i), "cause");
        size_t first = 0;

        while (strcmp(text(json_array_get(lost, first), "cause"), cause) != 0)
            first++;
        if (first == i && cause[0] != '\0')
            (void)fprintf(out, "               explained by %s\n", cause);
    }
}

static void print_unchecked(FILE *out, const json_t *unchecked)
{
    const char *what;
    json_t *words;

    json_object_foreach((json_t *)(uintptr_t)unchecked, what, words)
    {
        (void)fprintf(out, "  unchecked    %s\n", json_is_string(words) ? json_string_value(words) : what);
    }
}

static void print_exemptions(FILE *out, const json_t *names)
{
    for (size_t i = 0; i < json_array_size(names); i++)
        (void)fprintf(out, "%s%s", i == 0 ? "  exemptions   " : ", ", json_string_value(json_array_get(names, i)));
    if (json_array_size(names) > 0)
        (void)fprintf(out, "\n");
}

void sim_report_without(FILE *out, const char *head, const json_t *without)
{
    const char *checker;
    json_t *reason;

    json_object_foreach((json_t *)(uintptr_t)without, checker, reason)
    {
        (void)fprintf(out, "%s%s: %s\n", head, checker, json_string_value(reason));
    }
}

void sim_report_notes(FILE *out, const char *head, const json_t *result)
{
    const json_t *notes = json_object_get(result, "notes");

    for (size_t i = 0; i < json_array_size(notes); i++)
        (void)fprintf(out, "%s%s\n", head, json_string_value(json_array_get(notes, i)));
}

void sim_report_run(FILE *out, const json_t *result, const char *repeat)
{
    const json_t *stats = json_object_get(result, "stats");
    const json_t *settled = json_object_get(stats, "settled_at_ms");
    char events[SIM_GROUPED_BYTES];
    char messages[SIM_GROUPED_BYTES];

    (void)fprintf(out, "%s, seed %lld: %s\n", text(result, "scenario"), (long long)integer(result, "seed"),
                  text(result, "verdict"));
    if (json_is_string(json_object_get(result, "drawn")))
        (void)fprintf(out, "  drawn        %s\n", text(result, "drawn"));
    if (json_is_true(json_object_get(stats, "real")))
        (void)fprintf(out, "  real time    %.3f s\n", (double)integer(result, "virtual_ms") / 1e3);
    else
        (void)fprintf(out, "  simulated    %.3f s, %s events, %s messages; trace hash %s\n",
                      (double)integer(result, "virtual_ms") / 1e3,
                      sim_grouped((uint64_t)integer(result, "events"), events),
                      sim_grouped((uint64_t)integer(result, "messages"), messages), text(result, "trace_hash"));
    print_operations(out, json_object_get(result, "operations"));
    sim_report_times(out, "  latency      ", json_object_get(result, "operations"));
    print_s3(out, json_object_get(stats, "s3"));
    sim_features_print(out, result);
    sim_report_faults(out, "  fault        ", result);
    print_random_faults(out, json_object_get(stats, "random_faults"));
    print_partial(out, json_object_get(result, "evidence"));
    print_features(out, json_object_get(result, "features"));
    print_leaders(out, json_object_get(result, "leaders"));
    print_evictions(out, json_object_get(result, "evictions"));
    print_transfers(out, result);
    print_disks(out, json_object_get(stats, "disks"));
    print_risk(out, json_object_get(stats, "under_replicated"));
    print_unrepaired(out, json_object_get(stats, "unrepaired"));
    if (json_is_integer(settled))
        (void)fprintf(out, "  settled      idle %s at %.3f s; %lld file%s read back",
                      json_is_true(json_object_get(stats, "metadata_down")) ? "without a metadata server"
                      : integer(stats, "files_lost") > 0                    ? "but with lost files"
                      : json_object_get(stats, "unrepaired") != NULL        ? "but under-replicated"
                                                                            : "and fully repaired",
                      (double)json_integer_value(settled) / 1e3, (long long)integer(stats, "files_read_back"),
                      integer(stats, "files_read_back") == 1 ? "" : "s");
    if (json_is_integer(settled) && integer(stats, "trash_read_back") > 0)
        (void)fprintf(out, ", and %lld versions in the trash", (long long)integer(stats, "trash_read_back"));
    if (json_is_integer(settled))
        (void)fprintf(out, "\n");
    print_lost(out, result);
    print_unchecked(out, json_object_get(result, "unchecked"));
    print_expectations(out, json_object_get(result, "expectations"));
    print_exemptions(out, json_object_get(result, "exemptions"));
    sim_report_without(out, "  without      ", json_object_get(result, "without"));
    print_violations(out, json_object_get(result, "violations"));
    print_reason(out, text(result, "reason"));
    sim_report_notes(out, "  note         ", result);
    print_crash(out, json_object_get(result, "crash"));
    if (sim_result_verdict(result) != SIM_PASS)
        (void)fprintf(out, "  repeat with  %s\n", repeat);
}

void sim_report_failure(FILE *out, const json_t *result, const char *repeat)
{
    (void)fprintf(out, "%s, seed %lld: %s\n", text(result, "scenario"), (long long)integer(result, "seed"),
                  text(result, "verdict"));
    print_violations(out, json_object_get(result, "violations"));
    print_reason(out, text(result, "reason"));
    sim_report_notes(out, "  note         ", result);
    print_crash(out, json_object_get(result, "crash"));
    (void)fprintf(out, "  repeat with  %s\n", repeat);
}
