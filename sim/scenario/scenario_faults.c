#include "sim/scenario/scenario_internal.h"

#include "core/conf/words.h"
#include "core/env/env.h"
#include "core/wire/message.h"
#include "sim/scenario/transitions.h"

#include <string.h>

#define AT(member) offsetof(struct sim_fault, member)
#define SEEN(member) DFS_KEY_SEEN_AT(struct sim_fault, member)
#define HOSTS_ROW(key, member, flags, ...) SIM_HOSTS_ROW(key, struct sim_fault, member, flags, __VA_ARGS__)
#define PLACES_OK .size = 2          /* "journal" is allowed; see sim_hosts_read */
#define REST_AND_PLACES_OK .size = 3 /* "rest", too */

#define FACTOR_MAX 1000000

/* A service manager gives up after a few starts. */
#define STARTS_MAX 100

/* Thirty years. A clock that is more wrong than that shows 1970. */
#define OFFSET_MAX_NS (INT64_C(30) * 366 * 86400 * INT64_C(1000000000))

static const char *const kind_names[SIM_FAULT_COUNT] = {
#define X(name, text, drawn) text,
    SIM_FAULT_MAP(X)
#undef X
};

const char *sim_fault_name(enum sim_fault_kind kind)
{
    return kind_names[kind];
}

bool sim_fault_is_drawn(enum sim_fault_kind kind)
{
    static const bool drawn_kinds[SIM_FAULT_COUNT] = {
#define X(name, text, drawn) drawn,
        SIM_FAULT_MAP(X)
#undef X
    };

    return drawn_kinds[kind];
}

static const char *const event_names[SIM_EVENT_COUNT] = {
#define X(name, text, words) text,
    SIM_EVENT_MAP(X)
#undef X
};

const char *sim_event_name(enum sim_event event)
{
    return event_names[event];
}

const char *sim_event_words(enum sim_event event)
{
    static const char *const sentences[SIM_EVENT_COUNT] = {
#define X(name, text, words) (words),
        SIM_EVENT_MAP(X)
#undef X
    };

    return sentences[event];
}

/* ---- Triggers -------------------------------------------------------------------------------------------------------- */

#define VERB_WORDS "any|create|write|sync|publish|sync_dir|read|remove|list|space"
#define LOG_VERB_WORDS "any|read|claim|beat|append|trim|tell|compact" /* in the order of enum dfs_log_verb */

/* A trigger has the words of both. "read" is a word of disks, and those behind it are of the journal alone. */
#define TRIGGER_VERB_WORDS VERB_WORDS "|claim|beat|append|trim|tell|compact"
#define TRIGGER_CLAIM 10

int sim_trigger_log_verb(int operation)
{
    if (operation == 0)
        return -1;
    return operation >= TRIGGER_CLAIM ? DFS_LOG_CLAIM + operation - TRIGGER_CLAIM : DFS_LOG_READ;
}

enum dfs_status sim_event_read(struct dfs_key_reader *reader, const struct dfs_json_node *node,
                               enum sim_event *ret_event)
{
    if (!json_is_string(node->value))
        return dfs_key_refuse(reader, node, "expected an event such as \"evicted\", found %s",
                              dfs_json_described(node->value).text);
    for (size_t i = 0; i < SIM_EVENT_COUNT; i++) {
        if (strcmp(event_names[i], json_string_value(node->value)) == 0) {
            *ret_event = (enum sim_event)i;
            return DFS_OK;
        }
    }
    return dfs_key_refuse(
        reader, node, "unknown event \"%s\"%s", dfs_quote_text(json_string_value(node->value)).text,
        dfs_words_suggest_see(json_string_value(node->value), event_names, SIM_EVENT_COUNT, SIM_REFERENCE " events")
            .text);
}

static enum dfs_status event_read(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                                  const struct dfs_json_node *node, void *field)
{
    struct sim_fault *fault = field;

    (void)row;
    return sim_event_read(reader, node, &fault->on.event);
}

static const struct dfs_conf_key trigger_rows[] = {
    {.name = "event",
     .type = DFS_KEY_CUSTOM,
     .flags = DFS_KEY_REQUIRED,
     .offset = 0,
     .read = event_read,
     .words = "an event such as \"evicted\"",
     .schema = SIM_EVENT_SCHEMA,
     .help = "The kind of event."},
    HOSTS_ROW("host", on.host, 0, .help = "The host that the event concerns (default: any)."),
    HOSTS_ROW("from", on.from, 0, .help = "For the event `message`: the host that sends the message."),
    HOSTS_ROW("to", on.to, 0, .help = "For the event `message`: the host that receives the message."),
    {.name = "message",
     .type = DFS_KEY_CUSTOM,
     .offset = AT(on.message),
     .read = sim_message_read,
     .schema = SIM_MESSAGE_SCHEMA,
     .help = "For the event `message`: the message type (default: any)."},
    {.name = "operation",
     .type = DFS_KEY_CHOICE,
     .offset = AT(on.operation),
     .words = TRIGGER_VERB_WORDS,
     .help = "The operation that triggers the fault. For the event disk_operation: create, write, sync, publish, "
             "sync_dir, read, remove, list or space. For the event journal_operation: read, claim (leadership), beat "
             "(heartbeat), append, trim, tell (status report) or compact. Default: any."},
    {.name = "machine",
     .type = DFS_KEY_TEXT,
     .offset = AT(on.machine),
     .size = SIM_STATE_NAME_BYTES,
     .help = "For the event `transition`: the state machine, as listed by `dfs-sim paths`."},
    {.name = "leaves",
     .type = DFS_KEY_TEXT,
     .offset = AT(on.leaves),
     .size = SIM_STATE_NAME_BYTES,
     .help = "For the event `transition`: the state that the state machine leaves (default: any)."},
    {.name = "enters",
     .type = DFS_KEY_TEXT,
     .offset = AT(on.enters),
     .size = SIM_STATE_NAME_BYTES,
     .help = "For the event `transition`: the state that the state machine enters (default: any)."},
    {.name = "mark",
     .type = DFS_KEY_TEXT,
     .flags = DFS_KEY_FIXED,
     .offset = AT(on.mark),
     .size = SIM_MARK_NAME_BYTES,
     .help = "For the event `mark`: its name, as listed by `dfs-sim marks`."},
    {.name = "nth",
     .type = DFS_KEY_COUNT,
     .offset = AT(on.nth),
     .min = 1,
     .help = "Trigger on the nth matching event (default: 1)."},
};

static enum dfs_status check_mark(struct dfs_key_reader *reader, const struct dfs_json_node *object,
                                  const struct sim_trigger *on)
{
    const struct dfs_json_node *node = dfs_json_get(reader->doc, object, "mark");

    if (node == NULL)
        return on->event != SIM_EVENT_MARK
                   ? DFS_OK
                   : dfs_key_refuse(reader, object, "missing key \"mark\"; `dfs-sim marks` lists the marks");
    if (on->event != SIM_EVENT_MARK)
        return dfs_json_refuse_key(reader->doc, node, reader->error, "is only valid for the event \"mark\"");
    return sim_mark_check(reader, node, DFS_MARK_COUNT);
}

static enum dfs_status trigger_check(struct dfs_key_reader *reader, const struct dfs_json_node *object, void *base)
{
    struct sim_fault *fault = base;
    const bool is_message = fault->on.event == SIM_EVENT_MESSAGE;
    const bool is_disk = fault->on.event == SIM_EVENT_DISK_OPERATION;
    const bool is_log = fault->on.event == SIM_EVENT_JOURNAL_OPERATION;
    static const char *const of_messages[] = {"from", "to", "message"};

    for (size_t i = 0; i < sizeof of_messages / sizeof of_messages[0] && !is_message; i++) {
        const struct dfs_json_node *node = dfs_json_get(reader->doc, object, of_messages[i]);

        if (node != NULL)
            return dfs_json_refuse_key(reader->doc, node, reader->error, "is only valid for the event \"message\"");
    }
    if (is_message && dfs_json_get(reader->doc, object, "host") != NULL)
        return dfs_json_refuse_key(reader->doc, dfs_json_get(reader->doc, object, "host"), reader->error,
                                   "is not valid for the event \"message\"; use \"from\" and \"to\"");
    const struct dfs_json_node *operation = dfs_json_get(reader->doc, object, "operation");

    if (!is_disk && !is_log && operation != NULL)
        return dfs_json_refuse_key(reader->doc, operation, reader->error,
                                   "is only valid for the events \"disk_operation\" and \"journal_operation\"");
    if ((is_disk && fault->on.operation >= TRIGGER_CLAIM) ||
        (is_log && fault->on.operation > 0 && fault->on.operation < TRIGGER_CLAIM &&
         fault->on.operation != 1 + DFS_DISK_READ))
        return dfs_json_refuse_key(reader->doc, operation, reader->error,
                                   "names an operation that %s does not have; see `dfs-sim schema --text operation`",
                                   is_disk ? "a disk" : "the journal");
    if (fault->on.nth == 0)
        fault->on.nth = 1;
    const enum dfs_status status = check_mark(reader, object, &fault->on);

    return status == DFS_OK ? sim_transition_check(reader, object, &fault->on) : status;
}

static const struct dfs_keytable trigger_table = {
    .name = "trigger", SIM_ROWS(trigger_rows), .help = "An event that triggers a fault.", .check = trigger_check};

/* ---- Kinds that are objects -------------------------------------------------------------------------------------------- */

/* These rows have no defaults, because all tables describe the same struct. */

#define COUNT_ROW \
    {.name = "count", \
     .type = DFS_KEY_COUNT, \
     .offset = AT(count), \
     .min = 1, \
     SIM_DRAWN(60, 1, 6), \
     .help = "Number of messages or disk operations to affect before the fault ends."}
#define PROBABILITY_ROW \
    {.name = "probability", \
     .type = DFS_KEY_SHARE, \
     .offset = AT(ppb), \
     .seen = SEEN(ppb_seen), \
     SIM_DRAWN(40, DFS_SHARE_ONE / 20, DFS_SHARE_ONE / 10 * 8), \
     .help = "Probability that each message or disk operation is affected (default: 1)."}
#define FACTOR_ROW \
    {.name = "factor", \
     .type = DFS_KEY_COUNT, \
     .offset = AT(factor), \
     .min = 1, \
     .max = FACTOR_MAX, \
     SIM_DRAWN(100, 2, 100), \
     .help = "The slowdown factor."}
#define HOST_ROW HOSTS_ROW("host", hosts, DFS_KEY_REQUIRED, .help = "The affected hosts.")

static const struct dfs_conf_key slow_rows[] = {HOST_ROW, FACTOR_ROW};
static const struct dfs_keytable slow_table = {.name = "slow", SIM_ROWS(slow_rows)};

static const struct dfs_conf_key clock_rows[] = {
    HOST_ROW,
    {.name = "offset",
     .type = DFS_KEY_DURATION,
     .offset = AT(offset_ns),
     .seen = SEEN(offset_seen),
     .min = -OFFSET_MAX_NS,
     .max = OFFSET_MAX_NS,
     SIM_DRAWN(100, -20000 * SIM_MS, 20000 * SIM_MS),
     .help = "How far the host's wall clock is shifted from the true time."},
    {.name = "drift_ppm",
     .type = DFS_KEY_COUNT,
     .offset = AT(drift_ppm),
     .seen = SEEN(drift_seen),
     .min = -500000,
     .max = 500000,
     SIM_DRAWN(50, -200, 200),
     .help = "Drift of the wall clock and the monotonic clock, in parts per million."},
};
static const struct dfs_keytable clock_table = {.name = "clock", SIM_ROWS(clock_rows)};

static const struct dfs_conf_key rot_rows[] = {
    HOST_ROW,
    {.name = "blocks",
     .type = DFS_KEY_COUNT,
     .offset = AT(blocks),
     .min = 1,
     SIM_DRAWN(100, 1, 30),
     .help = "Number of block files in which to flip a bit."},
    {.name = "checksums",
     .type = DFS_KEY_FLAG,
     .offset = AT(checksums),
     SIM_NOT_DRAWN("no scrub finds it"),
     .help = "Also update the checksums in the corrupted block file, so that the data server considers it intact. Only "
             "the metadata server's checksum, or decryption by a client, can then reveal the damage."},
    {.name = "startup",
     .type = DFS_KEY_FLAG,
     .offset = AT(startup),
     SIM_NOT_DRAWN("the operator's `outages` add it, because the server needs time to notice the damage"),
     .help = "Instead, damage what the server's next start must read, even if the file is open: its journal and "
             "metadata checkpoints, its accounts, or its file `marker`."},
    {.name = "undetectable",
     .type = DFS_KEY_FLAG,
     .offset = AT(undetectable),
     SIM_NOT_DRAWN("swarm_durability.c adds this key separately"),
     .help = "Corrupt a data server's blocks so that all checksums still match. Only a client that decrypts an "
             "encrypted block, or a comparison of replicas, can detect the damage."},
    {.name = "prefix",
     .type = DFS_KEY_TEXT,
     .offset = AT(prefix),
     .size = SIM_QUOTA_NAME_BYTES,
     SIM_NOT_DRAWN("swarm_durability.c adds this key separately"),
     .help = "With `undetectable`: corrupt only files whose paths begin with this text."},
};
static const struct dfs_keytable rot_table = {.name = "bit_rot", SIM_ROWS(rot_rows)};

static const struct dfs_conf_key full_rows[] = {HOST_ROW};
static const struct dfs_keytable full_table = {.name = "disk_state", SIM_ROWS(full_rows)};

static const struct dfs_conf_key disk_full_rows[] = {
    HOST_ROW,
    {.name = "inodes",
     .type = DFS_KEY_FLAG,
     .offset = AT(inodes),
     SIM_DRAWN(15, 1, 1),
     .help = "The disk has free bytes, but no free inodes, so only creating a file fails."},
    {.name = "free",
     .type = DFS_KEY_SIZE,
     .offset = AT(free_bytes),
     SIM_NOT_DRAWN("swarm_erasure.c adds this key"),
     .help = "Another program fills the disk, but leaves this much free at first. Deletions free more."},
};
static const struct dfs_keytable disk_full_table = {.name = "disk_full", SIM_ROWS(disk_full_rows)};

static const struct dfs_conf_key replace_mount_rows[] = {
    HOST_ROW,
    {.name = "rejected",
     .type = DFS_KEY_FLAG,
     .offset = AT(rejected),
     SIM_NOT_DRAWN("swarm_handovers.c adds this key"),
     .help = "The saved state is damaged, so the new process rejects it and the old one resumes."},
};
static const struct dfs_keytable replace_mount_table = {.name = "replace_mount", SIM_ROWS(replace_mount_rows)};

static const struct dfs_conf_key disk_slow_rows[] = {HOST_ROW, FACTOR_ROW};
static const struct dfs_keytable disk_slow_table = {.name = "disk_slow", SIM_ROWS(disk_slow_rows)};

static const struct dfs_conf_key reads_rows[] = {HOST_ROW, COUNT_ROW, PROBABILITY_ROW};
static const struct dfs_keytable reads_table = {.name = "disk_operations", SIM_ROWS(reads_rows)};

static const struct dfs_conf_key disk_error_rows[] = {
    HOST_ROW,
    COUNT_ROW,
    PROBABILITY_ROW,
    {.name = "operation",
     .type = DFS_KEY_CHOICE,
     .offset = AT(operation),
     .words = VERB_WORDS,
     SIM_DRAWN(80, 1, DFS_DISK_FORGET),
     .help = "The operations that fail (default: all)."},
    {.name = "no_space",
     .type = DFS_KEY_FLAG,
     .offset = AT(no_space),
     SIM_NOT_DRAWN("swarm_aimed.c adds this key separately"),
     .help = "They fail for lack of space, as even writes to reserved space can on a copy-on-write file system."},
};
static const struct dfs_keytable disk_error_table = {.name = "disk_error", SIM_ROWS(disk_error_rows)};

static const struct dfs_conf_key quota_rows[] = {
    {.name = "directory",
     .type = DFS_KEY_TEXT,
     .offset = AT(quota.directory),
     .size = SIM_QUOTA_NAME_BYTES,
     .help = "The directory to limit, which is created if necessary. A random mix stores its files in \"mix\"."},
    {.name = "account",
     .type = DFS_KEY_TEXT,
     .offset = AT(quota.account),
     .size = SIM_QUOTA_NAME_BYTES,
     .help = "The account to limit. Each client uses the account with its own name, such as \"c1\"."},
    {.name = "size",
     .type = DFS_KEY_SIZE,
     .offset = AT(quota.bytes),
     .seen = SEEN(quota.bytes_seen),
     .help = "The limit on the size of the files (default: none)."},
    {.name = "files",
     .type = DFS_KEY_COUNT,
     .offset = AT(quota.files),
     .seen = SEEN(quota.files_seen),
     .help = "The limit on the number of files (default: none)."},
    {.name = "trash",
     .type = DFS_KEY_SIZE,
     .offset = AT(quota.trash_bytes),
     .seen = SEEN(quota.trash_seen),
     .help = "The limit on a directory's trash (default: none)."},
};
static const struct dfs_keytable quota_table = {.name = "quota", SIM_ROWS(quota_rows)};

/* The words have the order of enum sim_start_disk. */
static const struct dfs_conf_key start_on_rows[] = {
    HOST_ROW,
    {.name = "disk",
     .type = DFS_KEY_CHOICE,
     .offset = AT(disk),
     .words = "empty|older|other|late|own|new",
     .help = "The disk on which the host restarts. \"empty\" (default): an empty directory, as if the disk were not "
             "mounted. \"older\": a snapshot of its disk from the time `taken`. \"other\": a copy of the disk of the "
             "host named in `of`. \"late\": its own disk, mounted only after the duration `for`, while the host runs. "
             "\"own\": its own disk. \"new\": a replacement disk, on which a data server starts with "
             "--fresh-store."},
    HOSTS_ROW("of", other, 0, .help = "The host whose disk is copied. Only valid if `disk` is \"other\"."),
    {.name = "taken",
     .type = DFS_KEY_DURATION,
     .offset = AT(taken_ns),
     .seen = SEEN(taken_seen),
     .help = "The host restarts with the disk contents that it had at this time. The time must be before the start of "
             "the fault. Only valid if `disk` is \"older\"."},
    {.name = "restored",
     .type = DFS_KEY_FLAG,
     .offset = AT(restored),
     .help =
         "Take a backup at the time `taken` and restore it, as `dfs meta backup` and `dfs meta restore` do, so that "
         "data servers accept the older metadata. The restore waits until the backup is complete. When the fault "
         "ends, the original disk is treated as a restored backup too. If the fault never ends, newer files are "
         "lost. Only valid if `disk` is \"older\"."},
    {.name = "starts",
     .type = DFS_KEY_COUNT,
     .offset = AT(starts),
     .min = 1,
     .max = STARTS_MAX,
     .help = "How many times the host is restarted on the chosen disk, at equal intervals while the fault lasts "
             "(default: 1)."},
};
static const struct dfs_keytable start_on_table = {.name = "start_on", SIM_ROWS(start_on_rows)};

/* The words have the order of enum sim_found. */
static const struct dfs_conf_key wrong_address_rows[] = {
    HOST_ROW,
    HOSTS_ROW("of", other, 0,
              .help = "The server for which the affected host has a wrong address (default: the metadata server)."),
    {.name = "finds",
     .type = DFS_KEY_CHOICE,
     .offset = AT(found),
     .words = "nobody|other_role|other_cluster",
     SIM_DRAWN(100, SIM_FOUND_NOBODY, SIM_FOUND_OTHER_CLUSTER),
     .help = "What is listening at the wrong address. \"nobody\" (default): nothing. \"other_role\": a different "
             "kind of server in the same cluster. \"other_cluster\": a server of another cluster."},
};
static const struct dfs_keytable wrong_address_table = {.name = "wrong_address", SIM_ROWS(wrong_address_rows)};

#define MESSAGE_ROW \
    {.name = "message", \
     .type = DFS_KEY_CUSTOM, \
     .offset = AT(message), \
     .read = sim_message_read, \
     .schema = SIM_MESSAGE_SCHEMA, \
     .help = "The message type (default: any)."}

#define MESSAGE_ROWS \
    HOSTS_ROW("from", from, 0, .help = "The sender (default: any host)."), \
        HOSTS_ROW("to", to, 0, .help = "The receiver (default: any host)."), MESSAGE_ROW, COUNT_ROW, PROBABILITY_ROW, \
        {.name = "nth", \
         .type = DFS_KEY_COUNT, \
         .offset = AT(nth), \
         .min = 1, \
         SIM_DRAWN(30, 1, 20), \
         .help = "Affect only the nth matching message after the fault starts."}

static const struct dfs_conf_key message_rows[] = {MESSAGE_ROWS};
static const struct dfs_keytable message_table = {.name = "message_fault", SIM_ROWS(message_rows)};

static const struct dfs_conf_key corrupt_rows[] = {
    MESSAGE_ROWS,
    {.name = "by",
     .type = DFS_KEY_CHOICE,
     .offset = AT(spoiler),
     .words = "memory|path|sender",
     .help = "The source of the corruption. \"memory\" (default): the client's memory, after the checksum was "
             "computed. \"path\": an attacker on the network, if the data travels outside TLS. \"sender\": a "
             "malicious data server. With \"path\" and \"sender\", an encrypted block is altered so that its "
             "checksum still matches."},
};
static const struct dfs_keytable corrupt_table = {.name = "corrupt", SIM_ROWS(corrupt_rows)};

static const struct dfs_conf_key delay_rows[] = {
    MESSAGE_ROWS,
    {.name = "by",
     .type = DFS_KEY_DURATION,
     .offset = AT(by_ns),
     .min = 1,
     .max = SIM_NETWORK_LATENCY_MAX_NS,
     SIM_DRAWN(100, 10 * SIM_MS, 1500 * SIM_MS),
     .help = "The delay (default: 500ms)."},
};
static const struct dfs_keytable delay_table = {.name = "delay", SIM_ROWS(delay_rows)};

/* Streams between hosts, in one direction. */
static const struct dfs_conf_key ends_rows[] = {
    HOSTS_ROW("from", from, DFS_KEY_REQUIRED, .help = "The host at the sending end of the connections."),
    HOSTS_ROW("to", to, DFS_KEY_REQUIRED, .help = "The host at the receiving end of the connections."),
};
static const struct dfs_keytable ends_table = {.name = "ends", SIM_ROWS(ends_rows)};

static const struct dfs_conf_key link_rows[] = {
    HOSTS_ROW("from", from, DFS_KEY_REQUIRED, PLACES_OK, .help = "The sending hosts."),
    HOSTS_ROW("to", to, DFS_KEY_REQUIRED, PLACES_OK,
              .help = "The receiving hosts. Traffic in the opposite direction is not affected."),
    SIM_NETWORK_ROWS(struct sim_fault, network.),
};
static const struct dfs_keytable link_table = {.name = "link", SIM_ROWS(link_rows)};

static const struct dfs_conf_key forge_rows[] = {
    MESSAGE_ROW,
    HOSTS_ROW("as", hosts, 0, .help = "The host that the forged datagrams claim to come from."),
    COUNT_ROW,
};
static const struct dfs_keytable forge_table = {.name = "forge", SIM_ROWS(forge_rows)};

static const struct dfs_conf_key replay_rows[] = {
    MESSAGE_ROW,
    HOSTS_ROW("of", hosts, 0, .help = "The host whose datagrams are replayed."),
    COUNT_ROW,
};
static const struct dfs_keytable replay_table = {.name = "replay", SIM_ROWS(replay_rows)};

/* Why the swarm draws no fault of the journal. */
/* The words have the order of enum sim_journal_trouble. */
static const struct dfs_conf_key journal_rows[] = {
    {.name = "is",
     .type = DFS_KEY_CHOICE,
     .offset = AT(journal),
     .words = "without majority|full|lost operations|lost answers|late operations|repeated appends|put back|"
              "lost and recovered",
     .help = "How the shared journal (etcd) fails. \"without majority\" (default): it has no quorum. \"full\": it "
             "rejects writes. \"lost operations\": requests never arrive. \"lost answers\": requests are applied, but "
             "the responses are lost. \"late operations\": requests are applied after the server has timed out. "
             "\"repeated appends\": appends are delivered twice. \"put back\": an operator restores a snapshot. \"lost "
             "and recovered\": the journal is destroyed or rolled back to the time `taken`, and an operator then runs "
             "--recover-journal."},
    HOSTS_ROW("host", hosts, 0,
              .help =
                  "The metadata servers whose journal operations this fault drops, delays or repeats (default: all)."),
    {.name = "operation",
     .type = DFS_KEY_CHOICE,
     .offset = AT(log_operation),
     .words = LOG_VERB_WORDS,
     .help = "The kind of journal operation that this fault drops or delays (default: all)."},
    {.name = "count",
     .type = DFS_KEY_COUNT,
     .offset = AT(count),
     .min = 1,
     .help = "The fault ends after it has dropped, delayed or repeated this many journal operations."},
    {.name = "probability",
     .type = DFS_KEY_SHARE,
     .offset = AT(ppb),
     .seen = SEEN(ppb_seen),
     .help = "The probability that this fault drops, delays or repeats a journal operation (default: 1)."},
    {.name = "taken",
     .type = DFS_KEY_DURATION,
     .offset = AT(taken_ns),
     .seen = SEEN(taken_seen),
     .help = "The journal fault \"put back\" rolls the journal back to the contents that it had at this time "
             "(default: the start of the scenario)."},
};
static const struct dfs_keytable journal_table = {.name = "journal", SIM_ROWS(journal_rows)};

static enum dfs_status kinds_read(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                                  const struct dfs_json_node *node, void *field)
{
    sim_fault_kinds kinds = 0;

    (void)row;
    if (!json_is_array(node->value) || json_array_size(node->value) == 0)
        return dfs_key_refuse(reader, node, "expected a list of fault kinds such as [\"crash\", \"pause\"]");
    for (const struct dfs_json_node *at = dfs_json_first(reader->doc, node); at != NULL;
         at = dfs_json_next(reader->doc, at)) {
        const char *word = json_is_string(at->value) ? json_string_value(at->value) : "";
        size_t kind = 0;

        while (kind < SIM_FAULT_COUNT && strcmp(kind_names[kind], word) != 0)
            kind++;
        if (kind == SIM_FAULT_COUNT)
            return dfs_key_refuse(
                reader, at, "expected a fault kind, found %s%s", dfs_json_described(at->value).text,
                dfs_words_suggest_see(word, kind_names, SIM_FAULT_COUNT, SIM_REFERENCE " faults").text);
        if (!sim_fault_is_drawn((enum sim_fault_kind)kind))
            return dfs_key_refuse(
                reader, at,
                "\"%s\" cannot be generated at random because it requires parameters; write it as a separate fault",
                word);
        kinds |= UINT64_C(1) << kind;
    }
    memcpy(field, &kinds, sizeof kinds);
    return DFS_OK;
}

static const struct dfs_conf_key random_rows[] = {
    {.name = "kinds",
     .type = DFS_KEY_CUSTOM,
     .flags = DFS_KEY_REQUIRED,
     .offset = AT(random.kinds),
     .read = kinds_read,
     .words = "a list of fault kinds such as [\"crash\", \"pause\"]",
     .schema = "{\"type\":\"array\",\"minItems\":1,\"items\":" SIM_KIND_SCHEMA "}",
     .help = "The fault kinds to choose from."},
    {.name = "rate",
     .type = DFS_KEY_DECIMAL,
     .offset = AT(random.rate_millionths),
     .seen = SEEN(random.rate_seen),
     .min = 1,
     .max = 1000 * DFS_DECIMAL_ONE,
     .help = "Faults per second."},
    {.name = "count",
     .type = DFS_KEY_COUNT,
     .offset = AT(random.count),
     .seen = SEEN(random.count_seen),
     .min = 1,
     .max = 100000,
     .help = "Number of faults."},
    {.name = "from", .type = DFS_KEY_DURATION, .offset = AT(random.from_ns), .seen = SEEN(random.from_seen)},
    {.name = "to", .type = DFS_KEY_DURATION, .offset = AT(random.to_ns), .seen = SEEN(random.to_seen)},
    HOSTS_ROW("hosts", random.hosts, 0, .help = "The hosts that may be affected (default: the data servers)."),
};
static const struct dfs_keytable random_table = {.name = "random", SIM_ROWS(random_rows)};

/* ---- Kinds that are read by hand ----------------------------------------------------------------------------------------- */

/* Reads HOST, or {"host": HOST, ...} with the table of the row. */
static enum dfs_status host_or_object_read(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                                           const struct dfs_json_node *node, void *field)
{
    struct sim_fault *fault = field;
    const struct dfs_key_part part = {row->table, fault};

    /* {"one_of": ...} and {"between": ...} draw a host. */
    if (json_is_object(node->value) && dfs_json_get(reader->doc, node, "one_of") == NULL &&
        dfs_json_get(reader->doc, node, "between") == NULL)
        return dfs_keytable_read(reader, node, &part, 1);
    return sim_hosts_read(reader, row, node, &fault->hosts);
}

/* Reads WORD, or {"is": WORD, ...}. */
static enum dfs_status journal_read(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                                    const struct dfs_json_node *node, void *field)
{
    struct sim_fault *fault = field;
    const struct dfs_key_part part = {row->table, fault};

    if (json_is_object(node->value))
        return dfs_keytable_read(reader, node, &part, 1);
    return dfs_key_read(reader, &journal_rows[0], node, fault);
}

static enum dfs_status partition_read(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                                      const struct dfs_json_node *node, void *field)
{
    const struct dfs_conf_key group = {
        .name = "group", .type = DFS_KEY_CUSTOM, .flags = DFS_KEY_FIXED, .read = sim_hosts_read, REST_AND_PLACES_OK};
    struct sim_fault *fault = field;

    (void)row;
    if (!json_is_array(node->value) || json_array_size(node->value) < 2 ||
        json_array_size(node->value) > SIM_GROUPS_MAX)
        return dfs_key_refuse(reader, node,
                              "expected a list of 2 to %d groups such as [[\"d1\", \"d2\"], \"rest\"], found %s",
                              SIM_GROUPS_MAX, dfs_json_described(node->value).text);
    for (const struct dfs_json_node *at = dfs_json_first(reader->doc, node); at != NULL;
         at = dfs_json_next(reader->doc, at)) {
        const enum dfs_status status = dfs_key_read(reader, &group, at, &fault->groups[fault->groups_count]);

        if (status != DFS_OK)
            return status;
        fault->groups_count++;
    }
    return DFS_OK;
}

/* Reads [A, B], or {"from": A, "to": B}. */
static enum dfs_status ends_read(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                                 const struct dfs_json_node *node, void *field)
{
    static const struct dfs_conf_key one = {
        .name = "hosts", .type = DFS_KEY_CUSTOM, .flags = DFS_KEY_FIXED, .read = sim_hosts_read};
    struct sim_fault *fault = field;
    const struct dfs_key_part part = {&ends_table, fault};

    (void)row;
    if (json_is_object(node->value))
        return dfs_keytable_read(reader, node, &part, 1);
    if (!json_is_array(node->value) || json_array_size(node->value) != 2)
        return dfs_key_refuse(reader, node, "expected two hosts such as [\"c1\", \"d2\"], found %s",
                              dfs_json_described(node->value).text);
    const struct dfs_json_node *first = dfs_json_first(reader->doc, node);
    const enum dfs_status status = dfs_key_read(reader, &one, first, &fault->from);

    return status != DFS_OK ? status : dfs_key_read(reader, &one, dfs_json_next(reader->doc, first), &fault->to);
}

/* Reads true or {}, the host that makes the keys, or "now". */
static enum dfs_status rotate_read(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                                   const struct dfs_json_node *node, void *field)
{
    struct sim_fault *fault = field;

    fault->now = json_is_string(node->value) && strcmp(json_string_value(node->value), "now") == 0;
    if (fault->now || json_is_true(node->value) ||
        (json_is_object(node->value) && json_object_size(node->value) == 0)) {
        sim_host_refs_add(&fault->hosts, SIM_HOST_AUTH, 0);
        return DFS_OK;
    }
    const enum dfs_status status = sim_hosts_read(reader, row, node, &fault->hosts);

    if (status == DFS_OK &&
        (fault->hosts.count != 1 || fault->hosts.refs[0].kind != SIM_HOST_AUTH || fault->hosts.refs[0].index > 0))
        return dfs_key_refuse(reader, node,
                              "expected true (rotate the auth server's signing key) or \"now\" (also revoke the old "
                              "keys and their tokens immediately)");
    return status;
}

static enum dfs_status rebalance_read(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                                      const struct dfs_json_node *node, void *field)
{
    struct sim_fault *fault = field;

    (void)row;
    if (!json_is_true(node->value))
        return dfs_key_refuse(reader, node, "must be true");
    sim_host_refs_add(&fault->hosts, SIM_HOST_META, 0);
    return DFS_OK;
}

/* ---- The fault ------------------------------------------------------------------------------------------------------------ */

#define KIND(NAME, text, type_word, ...) \
    {.name = text, .type = type_word, .group = 1, .seen = SEEN(kinds_seen[SIM_FAULT_##NAME]), __VA_ARGS__}
#define BY_HAND(reader_function, schema_text) .offset = 0, .read = reader_function, .schema = schema_text
#define OF_HOSTS .flags = DFS_KEY_FIXED, .offset = AT(hosts), .read = sim_hosts_read, .schema = SIM_HOSTS_SCHEMA
#define HOST_OR(of_table, name) \
    .flags = DFS_KEY_FIXED, .offset = 0, .read = host_or_object_read, .table = &(of_table), \
    .schema = "{\"anyOf\":[" SIM_HOSTS_SCHEMA "," SIM_REF_SCHEMA(name) "]}"
#define ENDS \
    .flags = DFS_KEY_FIXED, .offset = 0, .read = ends_read, .table = &ends_table, \
    .schema = "{\"anyOf\":[{\"type\":\"array\",\"minItems\":2,\"maxItems\":2,\"items\":" SIM_HOSTS_SCHEMA \
              "}," SIM_REF_SCHEMA("ends") "]}"

static const struct dfs_conf_key rows[] = {
    KIND(CRASH, "crash", DFS_KEY_CUSTOM, OF_HOSTS,
         .help = "The host crashes and stays down for the duration `for`, or until a `restart`."),
    KIND(RESTART, "restart", DFS_KEY_CUSTOM, OF_HOSTS,
         SIM_NOT_DRAWN("in random scenarios, a host restarts when its crash fault ends"),
         .help = "Restarts the host, which keeps only the state that is stored on its disk."),
    KIND(PAUSE, "pause", DFS_KEY_CUSTOM, OF_HOSTS, .help = "Suspends the process, like SIGSTOP."),
    KIND(SLOW, "slow", DFS_KEY_OBJECT, .offset = 0, .table = &slow_table,
         .help = "Slows down all processing on the host."),
    KIND(LEAVE, "leave", DFS_KEY_CUSTOM, OF_HOSTS, .help = "Shuts the host down cleanly."),
    KIND(PARTITION, "partition", DFS_KEY_CUSTOM,
         BY_HAND(partition_read, "{\"type\":\"array\",\"minItems\":2,\"maxItems\":8,\"items\":" SIM_HOSTS_SCHEMA "}"),
         .help = "Groups of hosts that cannot reach each other."),
    KIND(LINK, "link", DFS_KEY_OBJECT, .offset = 0, .table = &link_table,
         .help = "Changes the latency, loss or any other `network` setting for traffic from some hosts to others."),
    KIND(DROP, "drop", DFS_KEY_OBJECT, .offset = 0, .table = &message_table,
         .help = "Drops messages. To drop a message on a TCP connection, the simulator breaks the connection just "
                 "before that message."),
    KIND(DUPLICATE, "duplicate", DFS_KEY_OBJECT, .offset = 0, .table = &message_table,
         .help = "Delivers datagrams twice."),
    KIND(DELAY, "delay", DFS_KEY_OBJECT, .offset = 0, .table = &delay_table, .help = "Delays messages."),
    KIND(CORRUPT, "corrupt", DFS_KEY_OBJECT, .offset = 0, .table = &corrupt_table,
         .help = "Corrupts the payload of BLOCK_DATA messages, accidentally or maliciously."),
    KIND(RESET, "reset", DFS_KEY_CUSTOM, ENDS, .help = "Resets the TCP connections between two hosts."),
    KIND(STALL, "stall", DFS_KEY_CUSTOM, ENDS,
         .help = "Freezes the open TCP connections from the first host to the second while the fault lasts. Their data "
                 "is delayed, not lost."),
    KIND(HALF_OPEN, "half_open", DFS_KEY_CUSTOM, ENDS,
         .help = "Existing TCP connections between two hosts stay open, but never again deliver data from the first "
                 "host to the second."),
    KIND(CLOCK, "clock", DFS_KEY_OBJECT, .offset = 0, .table = &clock_table,
         .help = "Offsets the host's clock or makes it drift."),
    KIND(BIT_ROT, "bit_rot", DFS_KEY_OBJECT, .offset = 0, .table = &rot_table, .help = "Flips bits in stored blocks."),
    KIND(DISK_FULL, "disk_full", DFS_KEY_CUSTOM, HOST_OR(disk_full_table, "disk_full"), .help = "The disk is full."),
    KIND(DISK_ERROR, "disk_error", DFS_KEY_OBJECT, .offset = 0, .table = &disk_error_table,
         .help = "Disk operations fail with an I/O error."),
    KIND(DISK_SLOW, "disk_slow", DFS_KEY_CUSTOM, HOST_OR(disk_slow_table, "disk_slow"),
         .help = "Slows down every disk operation."),
    KIND(DISK_VANISH, "disk_vanish", DFS_KEY_CUSTOM, HOST_OR(full_table, "disk_state"),
         .help = "The data directory suddenly becomes empty, as if unmounted. Operations on open and new files fail."),
    KIND(DISK_STALE, "disk_stale", DFS_KEY_CUSTOM, HOST_OR(reads_table, "disk_operations"),
         .help = "Disk reads return stale data."),
    KIND(DISK_MISDIRECT, "disk_misdirect", DFS_KEY_CUSTOM, HOST_OR(reads_table, "disk_operations"),
         .help = "Disk reads return data from the wrong location."),
    KIND(SYNC_ERROR, "sync_error", DFS_KEY_CUSTOM, HOST_OR(reads_table, "disk_operations"),
         .help = "Syncs fail, and the unsynced data is lost."),
    KIND(IMPERSONATE, "impersonate", DFS_KEY_CUSTOM, OF_HOSTS,
         .help = "Starts a second host with the identity of the given host and a copy of that host's synced data."),
    KIND(FORGE, "forge", DFS_KEY_OBJECT, .offset = 0, .table = &forge_table, .help = "Sends forged datagrams."),
    KIND(REPLAY, "replay", DFS_KEY_OBJECT, .offset = 0, .table = &replay_table, .help = "Replays earlier datagrams."),
    KIND(ROTATE_KEYS, "rotate_keys", DFS_KEY_CUSTOM, BY_HAND(rotate_read, "{\"enum\":[true,\"auth\",\"now\",{}]}"),
         .help = "The primary auth server switches to a new signing key. With \"now\", the old "
                 "keys and all their tokens are revoked immediately."),
    KIND(RANDOM, "random", DFS_KEY_OBJECT, .offset = 0, .table = &random_table,
         SIM_NOT_DRAWN("random scenarios already list each generated fault explicitly"),
         .help = "Generates random faults from the seed."),
    KIND(
        START_ON, "start_on", DFS_KEY_CUSTOM, HOST_OR(start_on_table, "start_on"),
        .help =
            "The host crashes and restarts with a different disk. When the fault ends, it restarts with its own disk."),
    KIND(SYNC_SLOW, "sync_slow", DFS_KEY_CUSTOM, HOST_OR(disk_slow_table, "disk_slow"),
         .help = "Slows down disk syncs, so that more data is still unsynced if the host crashes."),
    KIND(EXHAUST, "exhaust", DFS_KEY_CUSTOM, OF_HOSTS,
         .help = "The host runs out of file descriptors or memory. Opening files and "
                 "connections fails; those already open keep working."),
    KIND(WRONG_ADDRESS, "wrong_address", DFS_KEY_CUSTOM, HOST_OR(wrong_address_table, "wrong_address"),
         .help = "A configured address points to the wrong host, or to none."),
    KIND(
        DRAIN, "drain", DFS_KEY_CUSTOM, OF_HOSTS,
        .help =
            "An operator drains the data server with `dfs node drain`, and runs `dfs node undrain` when the fault ends."),
    KIND(UNDRAIN, "undrain", DFS_KEY_CUSTOM, OF_HOSTS,
         SIM_NOT_DRAWN("random scenarios shut drained servers down instead of returning them to service"),
         .help = "An operator runs `dfs node undrain`."),
    KIND(REBALANCE, "rebalance", DFS_KEY_CUSTOM, BY_HAND(rebalance_read, "{\"const\":true}"),
         .help = "An operator runs `dfs rebalance`, which moves blocks to emptier data servers."),
    KIND(JOURNAL, "journal", DFS_KEY_CUSTOM,
         BY_HAND(journal_read, "{\"anyOf\":[{\"type\":\"string\",\"enum\":[\"without majority\",\"full\",\"lost "
                               "operations\",\"lost answers\",\"late operations\",\"repeated appends\",\"put "
                               "back\",\"lost and recovered\"]}," SIM_REF_SCHEMA("journal") "]}"),
         .table = &journal_table, .help = "The journal shared by the metadata servers fails."),
    KIND(
        PROMOTE, "promote", DFS_KEY_CUSTOM, OF_HOSTS,
        .help =
            "An operator runs `dfs-auth promote` on this secondary auth server, such as \"auth2\", which becomes the primary."),
    KIND(SET, "set", DFS_KEY_CUSTOM, .flags = DFS_KEY_FIXED, .offset = AT(stored), .read = sim_stored_read,
         .schema = SIM_REF_SCHEMA("stored_settings"), .words = "cluster-wide settings",
         .help = "An operator runs `dfs config set` for each setting, or `dfs config unset` if its value is null."),
    KIND(REPLICATION, "replication", DFS_KEY_COUNT, .offset = AT(replicas), .min = 1, .max = DFS_REPLICAS_MAX,
         .help = "An operator gives all existing files this many replicas, with `dfs replication set N / -r`."),
    KIND(STORAGE, "storage", DFS_KEY_CHOICE, .offset = AT(label), .words = SIM_LABEL_WORDS,
         .help = "An operator runs `dfs storage set / LABEL --yes`, or `dfs storage unset /`. It needs `erasure`."),
    KIND(QUOTA, "quota", DFS_KEY_OBJECT, .offset = 0, .table = &quota_table,
         .help = "An operator runs `dfs quota set`, and `dfs quota unset` when the fault ends."),
    KIND(HAND_OVER, "hand_over", DFS_KEY_CUSTOM, OF_HOSTS,
         .help = "An operator makes this metadata server the leader with `dfs meta leader`."),
    KIND(CONTROL_HOSTS, "control_hosts", DFS_KEY_CUSTOM, OF_HOSTS,
         .help = "An operator makes these metadata servers the control hosts, after moving the leadership to one of "
                 "them. Servers that leave the list are revoked."),
    KIND(ADD_SECRET, "add_secret", DFS_KEY_CUSTOM, OF_HOSTS,
         .help = "Each of these metadata servers gets the next data secret that it lacks, without a restart."),
    KIND(REPLACE_MOUNT, "replace_mount", DFS_KEY_CUSTOM, HOST_OR(replace_mount_table, "replace_mount"),
         .help = "An operator runs `dfs mount --replace` on this client. Its programs must not notice."),
    KIND(CLONE_MOUNT, "clone_mount", DFS_KEY_CUSTOM, OF_HOSTS,
         .help = "A copy of this client starts a mount, which takes the original for its dead predecessor."),

    {.name = "at",
     .type = DFS_KEY_DURATION,
     .offset = AT(at_ns),
     .seen = SEEN(at_seen),
     .help = "When the fault starts."},
    {.name = "on",
     .type = DFS_KEY_OBJECT,
     .offset = 0,
     .table = &trigger_table,
     .seen = SEEN(on_seen),
     .help = "The event that triggers the fault; an alternative to `at`."},
    {.name = "after",
     .type = DFS_KEY_DURATION,
     .offset = AT(after_ns),
     .seen = SEEN(after_seen),
     .help = "Delay between the event and the fault."},
    {.name = "every",
     .type = DFS_KEY_FLAG,
     .offset = AT(every),
     .seen = SEEN(every_seen),
     SIM_NOT_DRAWN("a fault at every matching event would stop all progress, leaving nothing to check"),
     .help = "Trigger the fault on every matching event, not only the first."},
    {.name = "for",
     .type = DFS_KEY_DURATION,
     .offset = AT(for_ns),
     .seen = SEEN(for_seen),
     .min = 1,
     .help = "How long the fault lasts (default: forever)."},
    {.name = "in_turn",
     .type = DFS_KEY_DURATION,
     .offset = AT(in_turn_ns),
     .seen = SEEN(in_turn_seen),
     SIM_DRAWN(100, 0, 2000 * SIM_MS),
     .help = "Apply the fault to one host at a time, as in a rolling restart. The value is the pause between hosts. "
             "The pause begins when the fault ends on the previous host. For a data server, it begins only once "
             "that server has rejoined the cluster."},
    {.name = "config",
     .type = DFS_KEY_CUSTOM,
     .flags = DFS_KEY_FIXED,
     .offset = AT(changes),
     .read = sim_changes_read,
     .schema = SIM_REF_SCHEMA("changed_settings"),
     .help =
         "For `leave`, `crash` and `restart`: new settings with which the server restarts, as if an operator had "
         "edited its configuration file. Only limits and delays can change, such as repair_bandwidth or repair_grace."},
    SIM_REPEAT_ROWS(struct sim_fault),
    {.name = "from",
     .type = DFS_KEY_DURATION,
     .offset = AT(random.from_ns),
     .seen = SEEN(from_seen),
     SIM_NOT_DRAWN("it belongs to `random`"),
     .help = "For random faults: the start of the period in which they occur."},
    {.name = "to",
     .type = DFS_KEY_DURATION,
     .offset = AT(random.to_ns),
     .seen = SEEN(to_seen),
     SIM_NOT_DRAWN("it belongs to `random`"),
     .help = "For random faults: the end of the period in which they occur."},
    {.name = "one_way",
     .type = DFS_KEY_FLAG,
     .offset = AT(one_way),
     .seen = SEEN(one_way_seen),
     .help = "For a partition: block only messages from the first group to the others."},
    {.name = "firewall",
     .type = DFS_KEY_FLAG,
     .offset = AT(firewall),
     .help = "For a partition: block only new connections; with `one_way`, those that the first group opens."},
    {.name = "mtu",
     .type = DFS_KEY_SIZE,
     .offset = AT(mtu_bytes),
     .min = 576,
     .max = 9000,
     .help = "For a partition: block only larger messages, and whatever follows them on their connection."},
    {.name = "unsynced",
     .type = DFS_KEY_CHOICE,
     .offset = AT(unsynced),
     .seen = SEEN(unsynced_seen),
     .default_text = "seeded",
     .words = "lose|keep|torn|seeded|cached",
     .help = "For a crash: what happens to unsynced data and directory entries. With \"cached\", only the process is "
             "killed, so unsynced changes stay in the page cache until a later crash."},
    {.name = "streams",
     .type = DFS_KEY_CHOICE,
     .offset = AT(streams),
     .seen = SEEN(streams_seen),
     .default_text = "default",
     .words = "default|silent|reset",
     .help = "For a crash: what happens to the host's TCP connections. \"silent\": they stop responding, as in a "
             "power failure. \"reset\": they are reset, as when a process exits. The default is \"reset\" if one "
             "host crashes, and \"silent\" if several do."},
};

static const struct dfs_key_synonym synonyms[] = {
    {"kill", "crash"},
    {"die", "crash"},
    {"stop", "crash"},
    {"power_off", "crash"},
    {"power_cut", "crash"},
    {"power_loss", "crash"},
    {"power", "crash"},
    {"fail", "crash"},
    {"shutdown", "leave"},
    {"terminate", "leave"},
    {"reboot", "leave"},
    {"upgrade", "leave"},
    {"update", "leave"},
    {"maintenance", "leave"},
    {"settings", "config"},
    {"configure", "config"},
    {"reload", "config"},
    {"rolling", "in_turn"},
    {"rolling_restart", "in_turn"},
    {"one_after_another", "in_turn"},
    {"one_by_one", "in_turn"},
    {"stagger", "in_turn"},
    {"backup", "start_on"},
    {"restore", "start_on"},
    {"restore_backup", "start_on"},
    {"etcd", "journal"},
    {"quorum", "journal"},
    {"decommission", "drain"},
    {"empty", "drain"},
    {"start", "restart"},
    {"boot", "restart"},
    {"freeze", "pause"},
    {"hang", "pause"},
    {"suspend", "pause"},
    {"throttle", "slow"},
    {"netsplit", "partition"},
    {"split", "partition"},
    {"isolate", "partition"},
    {"disconnect", "partition"},
    {"lose", "drop"},
    {"latency", "link"},
    {"bandwidth", "link"},
    {"loss", "link"},
    {"corrupt_disk", "bit_rot"},
    {"bitrot", "bit_rot"},
    {"flip", "bit_rot"},
    {"clock_skew", "clock"},
    {"skew", "clock"},
    {"time", "at"},
    {"when", "at"},
    {"duration", "for"},
    {"lasts", "for"},
    {NULL, NULL},
};
const struct dfs_keytable sim_fault_table = {.name = "fault",
                                             SIM_ROWS(rows),
                                             .help = "A fault that starts at a given time or on an event.",
                                             .check = sim_fault_check,
                                             .synonyms = synonyms};

const char *sim_label_name(int label)
{
    static const char *const names[] = {"unset", "coded", "replicated", "fast"}; /* as in SIM_LABEL_WORDS */

    return names[label];
}

size_t sim_fault_number(const struct sim_scenario *scenario, size_t index)
{
    size_t number = 0;

    for (size_t i = 0; i <= index && i < scenario->faults_count; i++)
        number += !scenario->faults[i].is_again;
    return number;
}
