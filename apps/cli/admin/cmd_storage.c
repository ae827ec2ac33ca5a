/* dfs storage: labels directories whose data is erasure-coded or kept on SSDs, and shows the conversion's progress. */
#include "apps/cli/admin/records.h"
#include "core/conf/words.h"
#include "core/conf/units.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define LABELS "coded|replicated|fast" /* in the order of enum dfs_label, after NONE */

/* The figures are counted on request. A large cluster shows those of its last count instead. */
#define COUNT_POLLS 30
#define COUNT_POLL_US 100000

struct storage {
    bool yes;
};

static const struct cli_option set_options[] = {
    CLI_FLAG(storage, yes, "yes", 'y', "accept that the cluster has too few hosts for the label's full effect"),
};

CLI_RECORDS(labels, label);

struct listing {
    struct labels labels;
    struct dfs_m_storage_page *page; /* the last */
    uint64_t waiting_bytes;
    bool is_counting;
};

static void listing_close(struct listing *listing)
{
    labels_close(&listing->labels);
    dfs_free(listing->page);
    *listing = (struct listing){};
}

static enum dfs_status ask_page(struct cli_session *session, const struct dfs_m_storage *ask, struct listing *listing)
{
    const enum dfs_status status = cli_call_storage(session, "STORAGE", ask, &listing->page);

    if (status != DFS_OK)
        return status;
    labels_add(&listing->labels, listing->page->labels, listing->page->labels_count);
    for (uint32_t i = 0; i < listing->page->labels_count; i++)
        listing->waiting_bytes += listing->page->labels[i].waiting;
    listing->is_counting |= listing->page->is_counting != 0;
    return DFS_OK;
}

static enum dfs_status fetch_labels(struct cli_session *session, struct listing *listing)
{
    for (int polls = 1;; polls++) {
        struct dfs_m_storage ask = {.action = DFS_STORAGE_LIST, .path = dfs_text_of("")};

        listing_close(listing);
        do {
            const enum dfs_status status = ask_page(session, &ask, listing);

            if (status != DFS_OK)
                return status;
            ask.next = listing->page->next;
        } while (ask.next != 0);
        if (!listing->is_counting || polls == COUNT_POLLS || session->interrupts > 0)
            return DFS_OK;
        (void)usleep(COUNT_POLL_US);
    }
}

/* Printing --------------------------------------------------------------------------------------------------------- */

static uint64_t seconds_left(const struct listing *listing)
{
    const uint64_t rate = listing->page->bytes_per_s;

    return rate == 0 ? 0 : (listing->waiting_bytes + rate - 1) / rate;
}

static const char *kind_of(const struct dfs_w_label *label)
{
    static const char *const names[] = {"-", "coded", "replicated", "fast"};

    return names[label->label <= DFS_LABEL_LAST ? label->label : DFS_LABEL_REPLICATED];
}

static json_t *label_json(const struct dfs_w_label *label)
{
    json_t *path = json_null();
    json_t *kind = json_null();

    if (label->label != DFS_LABEL_NONE) {
        path = json_sprintf("/%s", label->path.at);
        kind = json_string(kind_of(label));
    }
    return json_pack("{s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o}", "path", path, "label", kind, "done_bytes",
                     cli_json_number(label->done), "waiting_bytes", cli_json_number(label->waiting), "young_bytes",
                     cli_json_number(label->young), "small_bytes", cli_json_number(label->small), "shared_bytes",
                     cli_json_number(label->shared), "chosen_bytes", cli_json_number(label->chosen), "damaged_bytes",
                     cli_json_number(label->damaged));
}

static json_t *listing_json(const struct listing *listing)
{
    json_t *labels = json_array();
    json_t *obstacle = json_null();

    for (size_t i = 0; i < listing->labels.count; i++)
        (void)json_array_append_new(labels, label_json(listing->labels.at[i]));
    if (listing->page->obstacle.count > 0)
        obstacle = cli_json_text(&listing->page->obstacle);
    return json_pack("{s:o, s:b, s:o, s:o, s:o}", "labels", labels, "is_counting", listing->is_counting,
                     "waiting_bytes", cli_json_number(listing->waiting_bytes), "seconds_left",
                     cli_json_number(seconds_left(listing)), "obstacle", obstacle);
}

/* Rounds down to the largest unit of which it has more than two. */
static uint64_t rounded(uint64_t seconds)
{
    static const uint64_t units[] = {86400, 3600, 60};

    for (size_t i = 0; i < sizeof units / sizeof units[0]; i++)
        if (seconds > 2 * units[i])
            return seconds / units[i] * units[i];
    return seconds;
}

static void print_progress(const struct listing *listing)
{
    char sizes[2][CLI_SIZE_BYTES];

    if (listing->is_counting)
        (void)printf("The data is still being counted, so these figures may be out of date; try again later.\n");
    if (listing->waiting_bytes == 0)
        return;
    if (listing->page->obstacle.count > 0)
        (void)printf("%s cannot be converted now: %s\n", cli_size(listing->waiting_bytes, sizes[0]),
                     listing->page->obstacle.at);
    else
        (void)printf("%s to convert in the cluster, which takes about %s at %s/s\n",
                     cli_size(listing->waiting_bytes, sizes[0]),
                     dfs_duration_text((int64_t)(rounded(seconds_left(listing)) * DFS_SECONDS)).text,
                     cli_size(listing->page->bytes_per_s, sizes[1]));
}

static const char *name_of(const struct dfs_w_label *label, char ret_text[CLI_SHOWN_BYTES])
{
    char path[DFS_PATH_BYTES_MAX + 2];

    if (label->label == DFS_LABEL_NONE)
        return "(data without a label)";
    (void)snprintf(path, sizeof path, "/%s", label->path.at);
    return cli_shown(path, ret_text);
}

/* Says why data below a coded directory keeps its replicas. */
static void print_reasons(const struct dfs_w_label *label)
{
    const struct {
        uint64_t bytes;
        const char *words;
    } reasons[] = {
        {label->young, "is younger than erasure_after"},
        {label->small, "is in blocks under 400 KB"},
        {label->shared, "is also used outside of coded directories"},
        {label->chosen, "has a replication of its own, or one other than 2 or 3"},
        {label->damaged, "is damaged; see dfs fsck"},
    };
    char shown[CLI_SHOWN_BYTES];
    char size[CLI_SIZE_BYTES];

    for (size_t i = 0; i < sizeof reasons / sizeof reasons[0]; i++)
        if (reasons[i].bytes > 0)
            (void)printf("%s: %s %s\n", name_of(label, shown), cli_size(reasons[i].bytes, size), reasons[i].words);
}

static void print_labels(const struct listing *listing)
{
    char shown[CLI_SHOWN_BYTES];
    char sizes[3][CLI_SIZE_BYTES];

    if (listing->labels.count == 0) {
        (void)printf("no directory has a storage label, so all data is replicated\n");
        return;
    }
    (void)printf("%-10s  %10s  %10s  %10s  %s\n", "LABEL", "DONE", "WAITING", "SKIPPED", "DIRECTORY");
    for (size_t i = 0; i < listing->labels.count; i++) {
        const struct dfs_w_label *label = listing->labels.at[i];
        const uint64_t skipped = label->young + label->small + label->shared + label->chosen + label->damaged;

        (void)printf("%-10s  %10s  %10s  %10s  %s\n", kind_of(label), cli_size(label->done, sizes[0]),
                     cli_size(label->waiting, sizes[1]), cli_size(skipped, sizes[2]), name_of(label, shown));
    }
    for (size_t i = 0; i < listing->labels.count; i++)
        print_reasons(listing->labels.at[i]);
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
            path, dfs_duration_text((int64_t)(listing->page->after_ms * DFS_MILLISECONDS)).text);
    print_progress(listing);
}

/* The commands ----------------------------------------------------------------------------------------------------- */

static enum dfs_status send_change(struct cli *cli, const struct dfs_m_storage *change, struct listing *listing)
{
    cli->session.quiet = true;
    const enum dfs_status status = ask_page(&cli->session, change, listing);

    cli->session.quiet = false;
    if (status == DFS_PRECONDITION_FAILED)
        return cli_bad_usage(cli, "nothing was changed: %s. To accept that, repeat the command with --yes",
                             cli->session.fault.words);
    if (status != DFS_OK)
        return cli_fail("STORAGE", status, cli->session.fault.words);
    return DFS_OK;
}

/* First sends the change, unless it is nullptr. */
static enum dfs_status run(struct cli *cli, const struct dfs_m_storage *change)
{
    CLI_SCOPED(listing) listing = {};
    enum dfs_status status = cli_connect(cli, "STORAGE");

    if (status == DFS_OK && change != nullptr)
        status = send_change(cli, change, &listing);
    if (status == DFS_OK)
        status = fetch_labels(&cli->session, &listing);
    if (status != DFS_OK)
        return status;
    if (cli->json)
        cli_print_json(listing_json(&listing));
    else if (change == nullptr)
        print_labels(&listing);
    else
        print_change(change, &listing);
    return DFS_OK;
}

static enum dfs_status list(struct cli *cli)
{
    return run(cli, nullptr);
}

/* Without a second operand, it removes the label. */
static enum dfs_status set(struct cli *cli, const struct storage *given)
{
    struct dfs_m_storage change = {.action = DFS_STORAGE_SET, .label = DFS_LABEL_NONE, .is_confirmed = given->yes};
    char path[DFS_PATH_BYTES_MAX + 1];
    const enum dfs_status status = cli_take_folder(cli, cli->operands[0], path);

    if (status != DFS_OK)
        return status;
    change.path = dfs_text_of(path);
    if (cli->operands_count > 1) {
        change.label = (uint8_t)(dfs_words_find(LABELS, cli->operands[1]) + 1);
        if (change.label == DFS_LABEL_NONE)
            return cli_bad_usage(cli, "unknown label \"%s\"; use coded, replicated or fast",
                                 dfs_quote_text(cli->operands[1]).text);
    }
    return run(cli, &change);
}

static enum dfs_status unset(struct cli *cli)
{
    return set(cli, &(struct storage){});
}

CLI_COMMAND(storage_list, list);
CLI_COMMAND_WITH(storage_set, set, storage, set_options, .required = {"arguments DIR and LABEL", "argument LABEL"});
CLI_COMMAND(storage_unset, unset, .required = {"argument DIR"});
