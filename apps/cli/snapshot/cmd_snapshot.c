/* dfs snapshot: create, list, delete, keep, release and schedule. */
#include "apps/cli/admin/servers.h"
#include "apps/cli/snapshot/commands.h"
#include "apps/cli/snapshot/listing.h"
#include "core/conf/units.h"
#include "core/conf/words.h"
#include "core/wire/snapshot.h"

#include <stdlib.h>
#include <string.h>

/* A subcommand with the arguments DIR and NAME. */
struct order {
    struct cli cli;
    char folder[DFS_PATH_BYTES_MAX + 1];
    const char *name;
    bool has_duration; /* as a third argument */
    uint64_t tick;
    char warning[DFS_WORDS_BYTES_MAX + 1];
};

enum dfs_status cli_read_duration(const struct cli *cli, const char *option, uint64_t *ret_ms)
{
    const char *dashes = strcmp(option, "DURATION") == 0 ? "" : "--";
    struct dfs_why why;
    int64_t ns = 0;

    if (dfs_duration_parse(cli->options.value, &ns, &why) != DFS_OK)
        return cli_bad_usage(cli, "%s%s: %s", dashes, option, why.text);
    if (ns < (int64_t)DFS_SECONDS || (uint64_t)ns / DFS_MILLISECONDS > DFS_KEEP_MS_MAX)
        return cli_bad_usage(cli, "%s%s: the duration must be between 1s and 100 years", dashes, option);
    *ret_ms = (uint64_t)ns / DFS_MILLISECONDS;
    return DFS_OK;
}

/* `at`: what cli_options_next returned last. Returns -1, or the exit code. */
static enum dfs_status take_arguments(struct order *order, int at)
{
    static const char *const missing[] = {"argument DIR", "argument NAME", "argument DURATION"};
    const struct cli *cli = &order->cli;
    const int count = 2 + order->has_duration;

    if (at == DFS_OPTIONS_BAD)
        return DFS_BAD_USAGE;
    const enum dfs_status rc = cli_check_arguments(cli, count, count, missing[cli->operands_count % 3]);

    if (rc != DFS_OK)
        return rc;
    if (cli->operands[0][0] == '\0')
        return cli_bad_usage(cli, "the directory is empty; use / for the top directory");
    order->name = cli->operands[1];
    return cli_take_folder(cli, cli->operands[0], order->folder);
}

static void take_change(void *ctx, const struct dfs_client_result *result)
{
    const struct dfs_m_changed *changed = result->message;
    struct order *order = ctx;

    if (result->status != DFS_OK || result->number != DFS_MSG_CHANGED)
        return;
    order->tick = changed->version;
    if (!dfs_text_equal(changed->words, dfs_text_of(dfs_status_words(DFS_OK))))
        (void)snprintf(order->warning, sizeof order->warning, "%.*s", (int)changed->words.count, changed->words.at);
}

/* `done`: such as "created snapshot". Returns the exit code. */
static enum dfs_status send_order(struct order *order, enum dfs_client_command code, const void *request,
                                  const char *done)
{
    const char *fault = dfs_snapshot_name_fault(dfs_text_of(order->name));
    char what[DFS_PATH_BYTES_MAX + 16];
    char shown[2][CLI_SHOWN_BYTES];
    struct cli_session session;

    (void)snprintf(what, sizeof what, "SNAPSHOT /%s", order->folder);
    if (fault != NULL)
        return cli_fail(what, DFS_BAD_REQUEST, fault);
    enum dfs_status rc = cli_session_open(&session, &order->cli, true, what);

    if (rc != DFS_OK)
        return rc;
    rc = cli_session_do(&session, what, code, request, take_change, order);
    cli_session_close(&session);
    if (rc != DFS_OK)
        return rc;
    if (order->warning[0] != '\0')
        (void)fprintf(stderr, "dfs: warning: %s\n", cli_shown(order->warning, shown[0]));
    if (order->cli.json)
        cli_print_json(json_pack("{s:s, s:s, s:o*}", "path", order->folder, "name", order->name, "tick",
                                 order->tick != 0 ? cli_json_number(order->tick) : NULL));
    else
        (void)printf("%s %s of /%s\n", done, cli_shown(order->name, shown[0]), cli_shown(order->folder, shown[1]));
    return DFS_OK;
}

enum dfs_status cli_snapshot_create(int argc, char **argv)
{
    enum { KEEP, PROTECT };
    static const struct dfs_option list[] = {
        [KEEP] = {"keep", 0, "DURATION", "delete it after this time, such as 30d; default: keep it"},
        [PROTECT] = {"protect", 0, NULL, "only an administrator can delete it; needs administrator rights"},
        CLI_OPTIONS,
    };
    struct dfs_m_set_snapshot request = {.deletes = 0};
    struct order order = {.tick = 0};
    enum dfs_status rc = DFS_OK;
    int at;

    cli_options_init(&order.cli, "snapshot create", list, sizeof list / sizeof list[0]);
    while (rc == DFS_OK && (at = cli_options_next(&order.cli, argc, argv)) >= 0) {
        request.is_protected |= at == PROTECT;
        rc = at == KEEP ? cli_read_duration(&order.cli, "keep", &request.keep_ms) : DFS_OK;
    }
    rc = rc == DFS_OK ? take_arguments(&order, at) : rc;
    if (rc != DFS_OK)
        return rc;
    request.path = dfs_text_of(order.folder);
    request.name = dfs_text_of(order.name);
    return send_order(&order, DFS_CLIENT_SET_SNAPSHOT, &request, "created snapshot");
}

static enum dfs_status keep_or_release(int argc, char **argv, bool keeps)
{
    static const struct dfs_option list[] = {CLI_OPTIONS};
    struct dfs_m_keep_snapshot request = {.ends_holds = !keeps};
    struct order order = {.has_duration = keeps};

    cli_options_init(&order.cli, keeps ? "snapshot keep" : "snapshot release", list, sizeof list / sizeof list[0]);
    enum dfs_status rc = take_arguments(&order, cli_options_next(&order.cli, argc, argv));

    if (rc == DFS_OK && keeps) {
        order.cli.options.value = order.cli.operands[2];
        rc = cli_read_duration(&order.cli, "DURATION", &request.keep_ms);
    }
    if (rc != DFS_OK)
        return rc;
    request.path = dfs_text_of(order.folder);
    request.name = dfs_text_of(order.name);
    return send_order(&order, DFS_CLIENT_KEEP_SNAPSHOT, &request, keeps ? "keeping snapshot" : "released snapshot");
}

enum dfs_status cli_snapshot_keep(int argc, char **argv)
{
    return keep_or_release(argc, argv, true);
}

enum dfs_status cli_snapshot_release(int argc, char **argv)
{
    return keep_or_release(argc, argv, false);
}

enum dfs_status cli_snapshot_schedule(int argc, char **argv)
{
    enum { EVERY, KEEP, OFF };
    static const struct dfs_option list[] = {
        [EVERY] = {"every", 0, "DURATION", "take a snapshot in each period of this length, such as 1h"},
        [KEEP] = {"keep", 0, "DURATION", "delete each snapshot after this time, such as 2d"},
        [OFF] = {"off", 0, NULL, "remove the schedule; its snapshots stay until they expire"},
        CLI_OPTIONS,
    };
    struct dfs_m_set_schedule request = {.every_ms = 0};
    struct order order = {.tick = 0};
    bool is_off = false;
    enum dfs_status rc = DFS_OK;
    int at;

    cli_options_init(&order.cli, "snapshot schedule", list, sizeof list / sizeof list[0]);
    while (rc == DFS_OK && (at = cli_options_next(&order.cli, argc, argv)) >= 0) {
        is_off = is_off || at == OFF;
        if (at != OFF)
            rc = cli_read_duration(&order.cli, list[at].name, at == EVERY ? &request.every_ms : &request.keep_ms);
    }
    rc = rc == DFS_OK ? take_arguments(&order, at) : rc;
    if (rc != DFS_OK)
        return rc;
    if (is_off ? request.every_ms != 0 || request.keep_ms != 0 : request.every_ms == 0 || request.keep_ms == 0)
        return cli_bad_usage(&order.cli, "give either both --every and --keep, or --off");
    request.path = dfs_text_of(order.folder);
    request.name = dfs_text_of(order.name);
    return send_order(&order, DFS_CLIENT_SET_SCHEDULE, &request, is_off ? "removed schedule" : "set schedule");
}

/* list and delete -------------------------------------------------------------------------------------------------- */

static void print_json(const struct tree_snapshots *snapshots, json_t *schedules)
{
    json_t *all = json_array();

    for (size_t i = 0; i < snapshots->count; i++) {
        const struct tree_snapshot *at = &snapshots->at[i];

        (void)json_array_append_new(
            all, json_pack("{s:s, s:s, s:o, s:s, s:o, s:o?, s:b, s:b, s:b, s:i, s:o?, s:s?}", "path", at->path, "name",
                           at->name, "tick", cli_json_number(at->tick), "account", at->account, "created_ms",
                           cli_json_number(at->created_ms), "expires_ms",
                           at->due_ms != 0 ? cli_json_number(at->due_ms) : NULL, "protected", at->is_protected, "undo",
                           at->use == DFS_SNAPSHOT_UNDO, "expired", at->is_expired, "holds", (int)at->holds,
                           "held_until_ms", at->holds > 0 ? cli_json_number(at->held_ms) : NULL, "holder",
                           at->holds > 0 ? at->holder : NULL));
    }
    cli_print_json(json_pack("{s:o, s:O}", "snapshots", all, "schedules", schedules));
}

static void print_snapshots(const struct tree_snapshots *snapshots)
{
    char shown[3][CLI_SHOWN_BYTES];
    char times[2][CLI_TIME_BYTES];
    int width = (int)strlen("NAME");

    for (size_t i = 0; i < snapshots->count; i++)
        width = (int)strlen(snapshots->at[i].name) > width ? (int)strlen(snapshots->at[i].name) : width;
    if (snapshots->count == 0)
        (void)printf("no snapshots\n");
    else
        (void)printf("%-*s  %-19s  %-19s  %-9s  %-12s  %s\n", width, "NAME", "CREATED", "EXPIRES", "PROTECTED",
                     "ACCOUNT", "DIRECTORY");
    for (size_t i = 0; i < snapshots->count; i++) {
        const struct tree_snapshot *at = &snapshots->at[i];
        const char *due = at->due_ms != 0 ? cli_time(at->due_ms, times[1]) : "never";

        (void)printf("%-*s  %-19s  %-19s  %-9s  %-12s  /%s\n", width, cli_shown(at->name, shown[0]),
                     cli_time(at->created_ms, times[0]), at->is_expired ? "when released" : due,
                     at->is_protected ? "yes" : "no", cli_shown(at->account, shown[1]), cli_shown(at->path, shown[2]));
        if (at->holds > 0)
            (void)printf("  held by %s until %s (%u hold%s)\n", cli_shown(at->holder, shown[0]),
                         cli_time(at->held_ms, times[0]), at->holds, cli_plural(at->holds));
    }
}

static struct dfs_unit_text duration_of(json_t *schedule, const char *key)
{
    return dfs_duration_text((int64_t)(cli_number_of(schedule, key) * DFS_MILLISECONDS));
}

static void print_schedules(json_t *schedules)
{
    char shown[2][CLI_SHOWN_BYTES];

    for (size_t i = 0; i < json_array_size(schedules); i++) {
        json_t *at = json_array_get(schedules, i);

        (void)printf("%sschedule %s of /%s: every %s, kept for %s\n", i == 0 ? "\n" : "",
                     cli_shown(cli_text_of(at, "name"), shown[0]), cli_shown(cli_text_of(at, "path"), shown[1]),
                     duration_of(at, "every_ms").text, duration_of(at, "keep_ms").text);
        if (json_is_string(json_object_get(at, "failure")))
            (void)printf("  its last run failed: %s\n", cli_shown(cli_text_of(at, "failure"), shown[0]));
    }
}

struct listing {
    struct remote remote;
    const char *folder; /* NULL: all */
    const char *doomed; /* the name that delete --dry-run asks about; NULL: none */
    bool json;
};

static int by_creation(const void *a, const void *b)
{
    const struct tree_snapshot *left = a;
    const struct tree_snapshot *right = b;

    return (left->created_ms != right->created_ms ? left->created_ms < right->created_ms : left->tick < right->tick)
               ? -1
               : left->tick != right->tick;
}

static enum dfs_status print_doomed(const struct listing *listing, const struct tree_snapshot *at)
{
    char shown[2][CLI_SHOWN_BYTES];

    if (at == NULL || strcmp(at->path, listing->folder) != 0)
        return cli_fail("SNAPSHOT", DFS_NOT_FOUND, "the directory has no such snapshot; see dfs snapshot list");
    if (listing->json)
        cli_print_json(
            json_pack("{s:s, s:s, s:o}", "path", at->path, "name", at->name, "tick", cli_json_number(at->tick)));
    else
        (void)printf("would delete %ssnapshot %s of /%s%s\n", at->is_protected ? "protected " : "",
                     cli_shown(at->name, shown[0]), cli_shown(at->path, shown[1]),
                     at->holds > 0 ? ", which is held" : "");
    return DFS_OK;
}

static enum dfs_status read_and_print(void *ctx)
{
    const struct listing *listing = ctx;
    struct tree_snapshots snapshots;
    json_t *schedules = json_array();
    const enum dfs_status status = tree_snapshots_ever(&listing->remote, listing->folder, &snapshots);
    enum dfs_status rc = DFS_OK;

    if (snapshots.count > 1)
        qsort(snapshots.at, snapshots.count, sizeof *snapshots.at, by_creation);
    if (status != DFS_OK || tree_schedules(&listing->remote, listing->folder, schedules) != DFS_OK) {
        rc = fault_report("SNAPSHOTS", listing->folder != NULL && listing->folder[0] != '\0' ? listing->folder : "/");
    } else if (listing->doomed != NULL) {
        rc = print_doomed(listing, tree_snapshot_named(&snapshots, listing->doomed));
    } else if (listing->json) {
        print_json(&snapshots, schedules);
    } else {
        print_snapshots(&snapshots);
        print_schedules(schedules);
    }
    tree_snapshots_close(&snapshots);
    json_decref(schedules);
    return rc;
}

static enum dfs_status show(const struct cli *cli, const char *folder, const char *doomed)
{
    struct cli_session session;
    enum dfs_status rc = cli_session_open(&session, cli, true, "SNAPSHOTS");

    if (rc != DFS_OK)
        return rc;
    rc = read_and_print(&(struct listing){{.session = &session}, folder, doomed, cli->json});
    cli_session_close(&session);
    return rc;
}

enum dfs_status cli_snapshot_list(int argc, char **argv)
{
    static const struct dfs_option list[] = {CLI_OPTIONS};
    char folder[DFS_PATH_BYTES_MAX + 1];
    struct cli cli;

    cli_options_init(&cli, "snapshot list", list, sizeof list / sizeof list[0]);
    if (cli_options_next(&cli, argc, argv) == DFS_OPTIONS_BAD)
        return DFS_BAD_USAGE;
    enum dfs_status rc = cli_check_arguments(&cli, 0, 1, "argument DIR");

    if (rc == DFS_OK && cli.operands_count == 1)
        rc = cli_take_folder(&cli, cli.operands[0], folder);
    return rc != DFS_OK ? rc : show(&cli, cli.operands_count == 1 ? folder : NULL, NULL);
}

enum dfs_status cli_snapshot_delete(int argc, char **argv)
{
    static const struct dfs_option list[] = {{"dry-run", 0, NULL, "only show what would be deleted"}, CLI_OPTIONS};
    struct order order = {.tick = 0};
    bool is_dry = false;
    int at;

    cli_options_init(&order.cli, "snapshot delete", list, sizeof list / sizeof list[0]);
    while ((at = cli_options_next(&order.cli, argc, argv)) >= 0)
        is_dry = true;
    const enum dfs_status rc = take_arguments(&order, at);

    if (rc != DFS_OK || is_dry)
        return rc != DFS_OK ? rc : show(&order.cli, order.folder, order.name);
    return send_order(
        &order, DFS_CLIENT_SET_SNAPSHOT,
        &(struct dfs_m_set_snapshot){.path = dfs_text_of(order.folder), .name = dfs_text_of(order.name), .deletes = 1},
        "deleted snapshot");
}
