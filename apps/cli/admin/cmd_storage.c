/* dfs storage: labels directories whose data is erasure-coded or kept on SSDs, and shows the conversion's progress. */
#include "apps/cli/admin/servers.h"
#include "core/conf/words.h"
#include "core/conf/units.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define LABELS "coded|replicated|fast" /* in the order of enum dfs_label, after NONE */

/* The figures are counted on request. A large cluster shows those of its last count instead. */
#define COUNT_POLLS 30
#define COUNT_POLL_US 100000

enum { STORAGE_YES };
static const struct dfs_option storage_list[] = {
    [STORAGE_YES] = {"yes", 'y', NULL, "accept that the cluster has too few hosts for the label's full effect"},
    CLI_OPTIONS,
};

/* Why data below a coded directory keeps its replicas, by the key of its figure. */
static const struct {
    const char *key;
    const char *words;
} reasons[] = {
    {"young_bytes", "is younger than erasure_after"},
    {"small_bytes", "is in blocks under 400 KB"},
    {"shared_bytes", "is also used outside of coded directories"},
    {"chosen_bytes", "has a replication of its own, or one other than 2 or 3"},
    {"damaged_bytes", "is damaged; see dfs fsck"},
};

struct listing {
    json_t *labels;
    struct dfs_m_storage_page page; /* the last, without its lists and texts */
    bool is_counting;
    enum dfs_status status; /* of the last request; `obstacle` then has its words */
    char obstacle[DFS_WORDS_BYTES_MAX + 1];
};

static json_t *label_json(const struct dfs_w_label *label)
{
    const char *name = label->label == DFS_LABEL_CODED  ? "coded"
                       : label->label == DFS_LABEL_FAST ? "fast"
                                                        : "replicated";
    const bool has_label = label->label != DFS_LABEL_NONE;

    return json_pack("{s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o}", "path",
                     has_label ? json_sprintf("/%.*s", (int)label->path.count, label->path.at) : json_null(), "label",
                     has_label ? json_string(name) : json_null(), "done_bytes", cli_json_number(label->done),
                     "waiting_bytes", cli_json_number(label->waiting), "young_bytes", cli_json_number(label->young),
                     "small_bytes", cli_json_number(label->small), "shared_bytes", cli_json_number(label->shared),
                     "chosen_bytes", cli_json_number(label->chosen), "damaged_bytes", cli_json_number(label->damaged));
}

static void take_page(void *ctx, const struct dfs_client_result *result)
{
    struct listing *listing = ctx;
    const struct dfs_m_storage_page *page = result->message;

    listing->status = result->status;
    (void)snprintf(listing->obstacle, sizeof listing->obstacle, "%s", result->words);
    if (result->status != DFS_OK || result->number != DFS_MSG_STORAGE_PAGE)
        return;
    for (uint32_t i = 0; i < page->labels_count; i++)
        (void)json_array_append_new(listing->labels, label_json(&page->labels[i]));
    listing->page =
        (struct dfs_m_storage_page){.next = page->next, .bytes_per_s = page->bytes_per_s, .after_ms = page->after_ms};
    listing->is_counting |= page->is_counting != 0;
    (void)snprintf(listing->obstacle, sizeof listing->obstacle, "%.*s", (int)page->obstacle.count, page->obstacle.at);
}

static enum dfs_status fetch_labels(struct cli_session *session, struct listing *listing)
{
    enum dfs_status rc = DFS_OK;

    for (int polls = 0; polls < COUNT_POLLS && rc == DFS_OK && session->interrupts == 0; polls++) {
        (void)json_array_clear(listing->labels);
        listing->is_counting = false;
        listing->page.next = 0;
        do {
            const struct dfs_m_storage ask = {
                .action = DFS_STORAGE_LIST, .path = dfs_text_of(""), .next = listing->page.next};

            rc = cli_session_do(session, "STORAGE", DFS_CLIENT_STORAGE, &ask, take_page, listing);
        } while (rc == DFS_OK && listing->page.next != 0);
        if (!listing->is_counting)
            break;
        (void)usleep(COUNT_POLL_US);
    }
    return rc;
}

static uint64_t waiting_bytes(const struct listing *listing)
{
    uint64_t bytes = 0;

    for (size_t i = 0; i < json_array_size(listing->labels); i++)
        bytes += cli_number_of(json_array_get(listing->labels, i), "waiting_bytes");
    return bytes;
}

static uint64_t seconds_left(const struct listing *listing)
{
    const uint64_t rate = listing->page.bytes_per_s;

    return rate == 0 ? 0 : (waiting_bytes(listing) + rate - 1) / rate;
}

static void print_progress(const struct listing *listing)
{
    const uint64_t seconds = seconds_left(listing);
    const uint64_t unit = seconds > 172800 ? 86400 : seconds > 7200 ? 3600 : seconds > 120 ? 60 : 1;
    char sizes[2][CLI_SIZE_BYTES];

    if (listing->is_counting)
        (void)printf("The data is still being counted, so these figures may be out of date; try again later.\n");
    if (waiting_bytes(listing) == 0)
        return;
    if (listing->obstacle[0] != '\0')
        (void)printf("%s cannot be converted now: %s\n", cli_size(waiting_bytes(listing), sizes[0]), listing->obstacle);
    else
        (void)printf("%s to convert in the cluster, which takes at least %s at %s/s (setting rebalance_bandwidth)\n",
                     cli_size(waiting_bytes(listing), sizes[0]),
                     dfs_duration_text((int64_t)(seconds / unit * unit * DFS_SECONDS)).text,
                     cli_size(listing->page.bytes_per_s, sizes[1]));
}

static const char *name_of(json_t *label, char ret_text[CLI_SHOWN_BYTES])
{
    return json_is_null(json_object_get(label, "path")) ? "(data without a label)"
                                                        : cli_shown(cli_text_of(label, "path"), ret_text);
}

static void print_reasons(json_t *label)
{
    char shown[CLI_SHOWN_BYTES];
    char size[CLI_SIZE_BYTES];

    for (size_t i = 0; i < sizeof reasons / sizeof reasons[0]; i++) {
        const uint64_t bytes = cli_number_of(label, reasons[i].key);

        if (bytes > 0)
            (void)printf("%s: %s %s\n", name_of(label, shown), cli_size(bytes, size), reasons[i].words);
    }
}

static void print_labels(const struct listing *listing)
{
    char shown[CLI_SHOWN_BYTES];
    char sizes[3][CLI_SIZE_BYTES];

    if (json_array_size(listing->labels) == 0) {
        (void)printf("no directory has a storage label, so all data is replicated\n");
        return;
    }
    (void)printf("%-10s  %10s  %10s  %10s  %s\n", "LABEL", "DONE", "WAITING", "SKIPPED", "DIRECTORY");
    for (size_t i = 0; i < json_array_size(listing->labels); i++) {
        json_t *label = json_array_get(listing->labels, i);
        uint64_t skipped = 0;

        for (size_t k = 0; k < sizeof reasons / sizeof reasons[0]; k++)
            skipped += cli_number_of(label, reasons[k].key);
        (void)printf("%-10s  %10s  %10s  %10s  %s\n",
                     json_is_null(json_object_get(label, "label")) ? "-" : cli_text_of(label, "label"),
                     cli_size(cli_number_of(label, "done_bytes"), sizes[0]),
                     cli_size(cli_number_of(label, "waiting_bytes"), sizes[1]), cli_size(skipped, sizes[2]),
                     name_of(label, shown));
    }
    for (size_t i = 0; i < json_array_size(listing->labels); i++)
        print_reasons(json_array_get(listing->labels, i));
    print_progress(listing);
}

static void print_change(const struct dfs_m_storage *change, const struct listing *listing)
{
    char shown[CLI_SHOWN_BYTES];
    const char *path = cli_shown(change->path.at, shown);

    if (change->label == DFS_LABEL_NONE)
        (void)printf("/%s has no storage label. Data that is coded stays so, unless a label above it says otherwise.\n",
                     path);
    else if (change->label == DFS_LABEL_FAST)
        (void)printf(
            "/%s is now fast. New data goes to the fast disks, and existing data is moved there in the background.\n",
            path);
    else if (change->label == DFS_LABEL_REPLICATED)
        (void)printf("/%s is now replicated. Its coded data is converted back in the background.\n", path);
    else
        (void)printf(
            "/%s is now coded. Its data is converted in the background once it is %s old (setting erasure_after).\n",
            path, dfs_duration_text((int64_t)(listing->page.after_ms * DFS_MILLISECONDS)).text);
    print_progress(listing);
}

static void print_result(const struct cli *cli, const struct dfs_m_storage *change, const struct listing *listing)
{
    if (cli->json)
        cli_print_json(json_pack("{s:O, s:b, s:o, s:o, s:o}", "labels", listing->labels, "is_counting",
                                 (int)listing->is_counting, "waiting_bytes", cli_json_number(waiting_bytes(listing)),
                                 "seconds_left", cli_json_number(seconds_left(listing)), "obstacle",
                                 listing->obstacle[0] != '\0' ? json_string(listing->obstacle) : json_null()));
    else if (change->action == DFS_STORAGE_LIST)
        print_labels(listing);
    else
        print_change(change, listing);
}

static enum dfs_status send_change(const struct cli *cli, struct cli_session *session,
                                   const struct dfs_m_storage *change, struct listing *listing)
{
    session->quiet = true;
    const enum dfs_status rc = cli_session_do(session, "STORAGE", DFS_CLIENT_STORAGE, change, take_page, listing);

    session->quiet = false;
    if (rc != DFS_OK && listing->status == DFS_PRECONDITION_FAILED)
        return cli_bad_usage(cli, "nothing was changed: %s. To accept that, repeat the command with --yes",
                             listing->obstacle);
    return listing->status == DFS_OK ? rc : cli_fail("STORAGE", listing->status, listing->obstacle);
}

/* Returns -1, or the exit code. */
static enum dfs_status take_change(const struct cli *cli, char path[DFS_PATH_BYTES_MAX + 1],
                                   struct dfs_m_storage *change)
{
    const bool sets = cli_is(cli, "set");
    enum dfs_status rc =
        cli_check_arguments(cli, sets ? 3 : 2, sets ? 3 : 2, sets ? "arguments DIR and LABEL" : "argument DIR");

    if (rc == DFS_OK)
        rc = cli_take_folder(cli, cli->operands[1], path);
    if (rc != DFS_OK)
        return rc;
    const char *typed = sets ? cli->operands[2] : "";

    change->action = DFS_STORAGE_SET;
    change->path = dfs_text_of(path);
    change->label = (uint8_t)(dfs_words_find(LABELS, typed) + 1);
    if (sets && change->label == DFS_LABEL_NONE)
        return cli_bad_usage(cli, "unknown label \"%s\"; use coded, replicated or fast", dfs_quote_text(typed).text);
    return DFS_OK;
}

enum dfs_status cli_storage(int argc, char **argv)
{
    struct dfs_m_storage change = {.action = DFS_STORAGE_LIST};
    char path[DFS_PATH_BYTES_MAX + 1] = "";
    struct cli_session session;
    struct cli cli;
    int at = 0;

    cli_options_init(&cli, "storage", storage_list, sizeof storage_list / sizeof storage_list[0]);
    while ((at = cli_options_next(&cli, argc, argv)) >= 0)
        change.is_confirmed = true;
    if (at == DFS_OPTIONS_BAD)
        return DFS_BAD_USAGE;
    enum dfs_status rc =
        cli_is(&cli, "list") ? cli_check_arguments(&cli, 0, 1, "list") : take_change(&cli, path, &change);

    if (rc != DFS_OK)
        return rc;
    rc = cli_session_open(&session, &cli, true, "STORAGE");
    if (rc != DFS_OK)
        return rc;
    struct listing listing = {.labels = json_array()};

    if (change.action == DFS_STORAGE_SET)
        rc = send_change(&cli, &session, &change, &listing);
    if (rc == DFS_OK)
        rc = fetch_labels(&session, &listing);
    if (rc == DFS_OK)
        print_result(&cli, &change, &listing);
    json_decref(listing.labels);
    cli_session_close(&session);
    return rc;
}
