/* dfs snapshot: create, list, delete, keep, release and schedule. */
#include "apps/cli/calls.h"
#include "apps/cli/snapshot/duration.h"
#include "apps/cli/snapshot/listing.h"
#include "core/base/minmax.h"
#include "core/conf/units.h"
#include "core/wire/snapshot.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static json_t *number_if(bool is_known, uint64_t value)
{
    return is_known ? cli_json_number(value) : nullptr;
}

/* Changes ---------------------------------------------------------------------------------------------------------- */

/* The operands DIR and NAME. */
struct order {
    char folder[DFS_PATH_BYTES_MAX + 1];
    const char *name;
    char what[DFS_PATH_BYTES_MAX + 16];
};

static enum dfs_status take_order(const struct cli *cli, struct order *ret_order)
{
    *ret_order = (struct order){.name = cli->operands[1]};
    if (cli->operands[0][0] == '\0')
        return cli_bad_usage(cli, "the directory is empty; use / for the top directory");
    return cli_take_folder(cli, cli->operands[0], ret_order->folder);
}

static enum dfs_status connect_for(struct cli *cli, struct order *order)
{
    const char *fault = dfs_snapshot_name_fault(dfs_text_of(order->name));

    (void)snprintf(order->what, sizeof order->what, "SNAPSHOT /%s", order->folder);
    if (fault != nullptr)
        return cli_fail(order->what, DFS_BAD_REQUEST, fault);
    return cli_connect(cli, order->what);
}

/* `done`: such as "created snapshot". */
static void print_change(const struct cli *cli, const struct order *order, const struct dfs_m_changed *changed,
                         const char *done)
{
    char shown[2][CLI_SHOWN_BYTES];

    if (changed->reason == DFS_REASON_WARNING)
        (void)fprintf(stderr, "dfs: warning: %s\n", cli_shown(changed->words.at, shown[0]));
    if (cli->json)
        cli_print_json(json_pack("{s:s, s:s, s:o*}", "path", order->folder, "name", order->name, "tick",
                                 number_if(changed->version != 0, changed->version)));
    else
        (void)printf("%s %s of /%s\n", done, cli_shown(order->name, shown[0]), cli_shown(order->folder, shown[1]));
}

static enum dfs_status set_snapshot(struct cli *cli, struct dfs_m_set_snapshot request, const char *done)
{
    DFS_OWNED struct dfs_m_changed *changed = nullptr;
    struct order order;
    enum dfs_status status = take_order(cli, &order);

    if (status == DFS_OK)
        status = connect_for(cli, &order);
    if (status != DFS_OK)
        return status;
    request.path = dfs_text_of(order.folder);
    request.name = dfs_text_of(order.name);
    status = cli_call_set_snapshot(&cli->session, order.what, &request, &changed);
    if (status == DFS_OK)
        print_change(cli, &order, changed, done);
    return status;
}

struct create {
    uint64_t keep_ms;
    bool protects;
};

static const struct cli_option create_options[] = {
    DURATION_OPTION(create, keep_ms, "keep", "delete it after this time, such as 30d; default: keep it"),
    CLI_FLAG(create, protects, "protect", 0, "only an administrator can delete it; needs administrator rights"),
};

static enum dfs_status run_create(struct cli *cli, const struct create *given)
{
    const struct dfs_m_set_snapshot request = {.keep_ms = given->keep_ms, .is_protected = given->protects};

    return set_snapshot(cli, request, "created snapshot");
}

CLI_COMMAND_WITH(snapshot_create, run_create, create, create_options, .required = {"argument DIR", "argument NAME"});

/* Without a duration, it ends the holds. */
static enum dfs_status keep_snapshot(struct cli *cli, const char *duration, const char *done)
{
    DFS_OWNED struct dfs_m_changed *changed = nullptr;
    struct dfs_m_keep_snapshot request = {.ends_holds = duration == nullptr};
    struct order order;
    enum dfs_status status = take_order(cli, &order);

    if (status == DFS_OK && duration != nullptr)
        status = duration_take(cli, "DURATION", duration, &request.keep_ms);
    if (status == DFS_OK)
        status = connect_for(cli, &order);
    if (status != DFS_OK)
        return status;
    request.path = dfs_text_of(order.folder);
    request.name = dfs_text_of(order.name);
    status = cli_call_keep_snapshot(&cli->session, order.what, &request, &changed);
    if (status == DFS_OK)
        print_change(cli, &order, changed, done);
    return status;
}

static enum dfs_status run_keep(struct cli *cli)
{
    return keep_snapshot(cli, cli->operands[2], "keeping snapshot");
}

CLI_COMMAND(snapshot_keep, run_keep, .required = {"argument DIR", "argument NAME", "argument DURATION"});

static enum dfs_status run_release(struct cli *cli)
{
    return keep_snapshot(cli, nullptr, "released snapshot");
}

CLI_COMMAND(snapshot_release, run_release, .required = {"argument DIR", "argument NAME"});

struct schedule {
    uint64_t every_ms, keep_ms;
    bool is_off;
};

static const struct cli_option schedule_options[] = {
    DURATION_OPTION(schedule, every_ms, "every", "take a snapshot in each period of this length, such as 1h"),
    DURATION_OPTION(schedule, keep_ms, "keep", "delete each snapshot after this time, such as 2d"),
    CLI_FLAG(schedule, is_off, "off", 0, "remove the schedule; its snapshots stay until they expire"),
};

static enum dfs_status run_schedule(struct cli *cli, const struct schedule *given)
{
    DFS_OWNED struct dfs_m_changed *changed = nullptr;
    struct order order;
    enum dfs_status status = take_order(cli, &order);

    if (status == DFS_OK && (given->is_off != (given->every_ms == 0) || given->is_off != (given->keep_ms == 0)))
        return cli_bad_usage(cli, "give either both --every and --keep, or --off");
    if (status == DFS_OK)
        status = connect_for(cli, &order);
    if (status != DFS_OK)
        return status;
    const struct dfs_m_set_schedule request = {.path = dfs_text_of(order.folder),
                                               .name = dfs_text_of(order.name),
                                               .every_ms = given->every_ms,
                                               .keep_ms = given->keep_ms};

    status = cli_call_set_schedule(&cli->session, order.what, &request, &changed);
    if (status == DFS_OK)
        print_change(cli, &order, changed, given->is_off ? "removed schedule" : "set schedule");
    return status;
}

CLI_COMMAND_WITH(snapshot_schedule, run_schedule, schedule, schedule_options,
                 .required = {"argument DIR", "argument NAME"});

/* list and delete -------------------------------------------------------------------------------------------------- */

struct listing {
    struct tree_snapshots snapshots; /* oldest first */
    struct dfs_w_schedule **schedules;
    size_t schedules_count;
};

static void close_listing(struct listing *listing)
{
    tree_snapshots_close(&listing->snapshots);
    for (size_t i = 0; i < listing->schedules_count; i++)
        dfs_free(listing->schedules[i]);
    dfs_free(listing->schedules);
}

static int by_creation(const void *a, const void *b)
{
    const struct tree_snapshot *left = a;
    const struct tree_snapshot *right = b;

    if (left->created_ms != right->created_ms)
        return (left->created_ms > right->created_ms) - (left->created_ms < right->created_ms);
    return (left->tick > right->tick) - (left->tick < right->tick);
}

/* `folder` nullptr: all that the account may read. */
static enum dfs_status read_listing(struct cli *cli, const char *folder, struct listing *listing)
{
    DFS_OWNED struct dfs_m_snapshots_page *page = nullptr;
    struct dfs_m_snapshots request = {.path = dfs_text_of(""),
                                      .is_all = folder == nullptr,
                                      .of_schedules = 1,
                                      .may_be_removed = 1,
                                      .after_name = dfs_text_of("")};
    const char *shown = "/";
    char what[DFS_PATH_BYTES_MAX + 16];
    enum dfs_status status = cli_connect(cli, "SNAPSHOTS");

    if (status != DFS_OK)
        return status;
    if (folder != nullptr && folder[0] != '\0') {
        request.path = dfs_text_of(folder);
        shown = folder;
    }
    if (tree_snapshots_ever(&(struct remote){&cli->session, nullptr}, folder, &listing->snapshots) != DFS_OK)
        return fault_report("SNAPSHOTS", shown);
    if (listing->snapshots.count > 1)
        qsort(listing->snapshots.at, listing->snapshots.count, sizeof *listing->snapshots.at, by_creation);
    (void)snprintf(what, sizeof what, "SNAPSHOTS %s", shown);
    do {
        status = cli_call_snapshots(&cli->session, what, &request, &page);
        if (status != DFS_OK)
            return status;
        for (uint32_t i = 0; i < page->schedules_count; i++) {
            listing->schedules = dfs_grow_array(listing->schedules, listing->schedules_count, sizeof(void *));
            listing->schedules[listing->schedules_count++] = cli_copy(&dfs_layout_schedule, &page->schedules[i]);
        }
        request.after = page->after;
        request.after_name = page->after_name;
    } while (page->more != 0);
    return DFS_OK;
}

static json_t *snapshot_json(const struct tree_snapshot *at)
{
    return json_pack("{s:s, s:s, s:o, s:s, s:o, s:o?, s:b, s:b, s:b, s:i, s:o?, s:s?}", "path", at->path, "name",
                     at->name, "tick", cli_json_number(at->tick), "account", at->account, "created_ms",
                     cli_json_number(at->created_ms), "expires_ms", number_if(at->due_ms != 0, at->due_ms), "protected",
                     at->is_protected, "undo", at->use == DFS_SNAPSHOT_UNDO, "expired", at->is_expired, "holds",
                     (int)at->holds, "held_until_ms", number_if(at->holds > 0, at->held_ms), "holder",
                     at->holds > 0 ? at->holder : nullptr);
}

static json_t *schedule_json(const struct dfs_w_schedule *at)
{
    return json_pack("{s:o, s:o, s:o, s:o, s:o?}", "path", cli_json_text(&at->path), "name", cli_json_text(&at->name),
                     "every_ms", cli_json_number(at->every_ms), "keep_ms", cli_json_number(at->keep_ms), "failure",
                     at->failure.count > 0 ? cli_json_text(&at->failure) : nullptr);
}

static void print_json(const struct listing *listing)
{
    json_t *snapshots = json_array();
    json_t *schedules = json_array();

    for (size_t i = 0; i < listing->snapshots.count; i++)
        (void)json_array_append_new(snapshots, snapshot_json(&listing->snapshots.at[i]));
    for (size_t i = 0; i < listing->schedules_count; i++)
        (void)json_array_append_new(schedules, schedule_json(listing->schedules[i]));
    cli_print_json(json_pack("{s:o, s:o}", "snapshots", snapshots, "schedules", schedules));
}

static void print_snapshots(const struct tree_snapshots *snapshots)
{
    char shown[3][CLI_SHOWN_BYTES];
    char times[2][CLI_TIME_BYTES];
    size_t width = strlen("NAME");

    for (size_t i = 0; i < snapshots->count; i++)
        width = dfs_max(width, strlen(snapshots->at[i].name));
    if (snapshots->count == 0)
        (void)printf("no snapshots\n");
    else
        (void)printf("%-*s  %-19s  %-19s  %-9s  %-12s  %s\n", (int)width, "NAME", "CREATED", "EXPIRES", "PROTECTED",
                     "ACCOUNT", "DIRECTORY");
    for (size_t i = 0; i < snapshots->count; i++) {
        const struct tree_snapshot *at = &snapshots->at[i];
        const char *due = "never";

        if (at->is_expired)
            due = "when released";
        else if (at->due_ms != 0)
            due = cli_time(at->due_ms, times[1]);
        (void)printf("%-*s  %-19s  %-19s  %-9s  %-12s  /%s\n", (int)width, cli_shown(at->name, shown[0]),
                     cli_time(at->created_ms, times[0]), due, at->is_protected ? "yes" : "no",
                     cli_shown(at->account, shown[1]), cli_shown(at->path, shown[2]));
        if (at->holds > 0)
            (void)printf("  held by %s until %s (%u hold%s)\n", cli_shown(at->holder, shown[0]),
                         cli_time(at->held_ms, times[0]), at->holds, cli_plural(at->holds));
    }
}

static void print_schedules(const struct listing *listing)
{
    char shown[2][CLI_SHOWN_BYTES];

    if (listing->schedules_count > 0)
        (void)printf("\n");
    for (size_t i = 0; i < listing->schedules_count; i++) {
        const struct dfs_w_schedule *at = listing->schedules[i];

        (void)printf("schedule %s of /%s: every %s, kept for %s\n", cli_shown(at->name.at, shown[0]),
                     cli_shown(at->path.at, shown[1]),
                     dfs_duration_text((int64_t)(at->every_ms * DFS_MILLISECONDS)).text,
                     dfs_duration_text((int64_t)(at->keep_ms * DFS_MILLISECONDS)).text);
        if (at->failure.count > 0)
            (void)printf("  its last run failed: %s\n", cli_shown(at->failure.at, shown[0]));
    }
}

static enum dfs_status run_list(struct cli *cli)
{
    [[gnu::cleanup(close_listing)]] struct listing listing = {};
    char room[DFS_PATH_BYTES_MAX + 1];
    const char *folder = nullptr;
    enum dfs_status status = DFS_OK;

    if (cli->operands_count > 0) {
        status = cli_take_folder(cli, cli->operands[0], room);
        folder = room;
    }
    if (status == DFS_OK)
        status = read_listing(cli, folder, &listing);
    if (status != DFS_OK)
        return status;
    if (cli->json) {
        print_json(&listing);
    } else {
        print_snapshots(&listing.snapshots);
        print_schedules(&listing);
    }
    return DFS_OK;
}

CLI_COMMAND(snapshot_list, run_list, .optional = 1);

static enum dfs_status print_doomed(struct cli *cli)
{
    [[gnu::cleanup(close_listing)]] struct listing listing = {};
    char shown[2][CLI_SHOWN_BYTES];
    struct order order;
    enum dfs_status status = take_order(cli, &order);

    if (status == DFS_OK)
        status = read_listing(cli, order.folder, &listing);
    if (status != DFS_OK)
        return status;
    const struct tree_snapshot *at = tree_snapshot_named(&listing.snapshots, order.name);

    if (at == nullptr || strcmp(at->path, order.folder) != 0)
        return cli_fail("SNAPSHOT", DFS_NOT_FOUND, "the directory has no such snapshot; see dfs snapshot list");
    if (cli->json)
        cli_print_json(
            json_pack("{s:s, s:s, s:o}", "path", at->path, "name", at->name, "tick", cli_json_number(at->tick)));
    else
        (void)printf("would delete %ssnapshot %s of /%s%s\n", at->is_protected ? "protected " : "",
                     cli_shown(at->name, shown[0]), cli_shown(at->path, shown[1]),
                     at->holds > 0 ? ", which is held" : "");
    return DFS_OK;
}

struct deletion {
    bool is_dry;
};

static const struct cli_option delete_options[] = {
    CLI_FLAG(deletion, is_dry, "dry-run", 0, "only show what would be deleted"),
};

static enum dfs_status run_delete(struct cli *cli, const struct deletion *given)
{
    if (given->is_dry)
        return print_doomed(cli);
    return set_snapshot(cli, (struct dfs_m_set_snapshot){.deletes = 1}, "deleted snapshot");
}

CLI_COMMAND_WITH(snapshot_delete, run_delete, deletion, delete_options, .required = {"argument DIR", "argument NAME"});
