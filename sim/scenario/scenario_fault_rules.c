/* scenario_fault_rules.c - checks that the keys of a fault (scenario_faults.c) are consistent, and sets defaults. */
#include "sim/scenario/scenario_internal.h"

#include "core/meta/state/namespace.h"
#include "core/wire/message.h"

#include <string.h>

/* Default of how many times slower a host or disk gets: like a disk that retries, or a machine that swaps. */
#define FACTOR_DEFAULT 10

/* Longer than any round trip, shorter than a heartbeat interval. */
#define DELAY_DEFAULT_NS (500 * INT64_C(1000000))

static enum dfs_status belongs(struct dfs_key_reader *reader, const struct dfs_json_node *object, const char *key,
                               const char *where)
{
    return dfs_json_refuse_key(reader->doc, dfs_json_get(reader->doc, object, key), reader->error,
                               "is only valid for %s", where);
}

static enum dfs_status refuse_for(struct dfs_key_reader *reader, const struct dfs_json_node *object, const char *with)
{
    return dfs_json_refuse_key(reader->doc, dfs_json_get(reader->doc, object, "for"), reader->error,
                               "cannot be combined with %s; remove \"for\"", with);
}

static enum dfs_status check_random(struct dfs_key_reader *reader, const struct dfs_json_node *object,
                                    struct sim_fault *fault)
{
    struct sim_random_faults *random = &fault->random;

    if (fault->at_seen || fault->on_seen)
        return belongs(reader, object, fault->at_seen ? "at" : "on",
                       "a single fault; use \"from\" and \"to\" for random faults");
    if (fault->for_seen)
        return belongs(reader, object, "for", "a single fault; random faults last 1 to 10 s each");
    if (fault->after_seen || fault->every_seen)
        return belongs(reader, object, fault->after_seen ? "after" : "every",
                       "a fault that is triggered by an event (the key \"on\")");
    if (fault->repeat.every_ns > 0 || fault->repeat.until_seen)
        return belongs(reader, object, fault->repeat.every_ns > 0 ? "repeat" : "until",
                       "a single fault; use \"rate\" and \"to\" for random faults");
    if (random->rate_seen == random->count_seen)
        return dfs_key_refuse(reader, dfs_json_get(reader->doc, object, "random"),
                              "requires exactly one of \"rate\" and \"count\"");
    random->from_seen = random->from_seen || fault->from_seen;
    random->to_seen = random->to_seen || fault->to_seen;
    if (random->to_seen && random->to_ns <= random->from_ns)
        return dfs_key_refuse(reader, object, "\"to\" must be after \"from\" for random faults");
    if (random->hosts.count == 0)
        sim_host_refs_add(&random->hosts, SIM_HOST_ALL_DATA, 0);
    return DFS_OK;
}

bool sim_fault_is_momentary(enum sim_fault_kind kind)
{
    return kind == SIM_FAULT_RESTART || kind == SIM_FAULT_RESET || kind == SIM_FAULT_HALF_OPEN ||
           kind == SIM_FAULT_BIT_ROT || kind == SIM_FAULT_FORGE || kind == SIM_FAULT_REPLAY ||
           kind == SIM_FAULT_ROTATE_KEYS || kind == SIM_FAULT_IMPERSONATE || kind == SIM_FAULT_RANDOM ||
           kind == SIM_FAULT_UNDRAIN || kind == SIM_FAULT_REBALANCE || kind == SIM_FAULT_PROMOTE ||
           kind == SIM_FAULT_SET || kind == SIM_FAULT_HAND_OVER || kind == SIM_FAULT_CONTROL_HOSTS ||
           kind == SIM_FAULT_ADD_SECRET || kind == SIM_FAULT_REPLICATION || kind == SIM_FAULT_STORAGE ||
           sim_fault_is_harmless(kind);
}

/* A fault of single hosts that is over some time. */
static enum dfs_status check_in_turn(struct dfs_key_reader *reader, const struct dfs_json_node *object,
                                     const struct sim_fault *fault)
{
    const enum sim_fault_kind kind = fault->kind;

    if (!fault->in_turn_seen)
        return DFS_OK;
    if (fault->hosts.count == 0 || kind == SIM_FAULT_FORGE || kind == SIM_FAULT_REPLAY ||
        kind == SIM_FAULT_ROTATE_KEYS || kind == SIM_FAULT_REBALANCE || kind == SIM_FAULT_JOURNAL ||
        kind == SIM_FAULT_CONTROL_HOSTS)
        return belongs(reader, object, "in_turn", "faults that affect individual hosts, such as \"crash\"");
    if (!fault->for_seen && !sim_fault_is_momentary(kind))
        return dfs_key_refuse(reader, object,
                              "missing key \"for\"; with \"in_turn\", it sets how long the fault lasts on each host");
    return DFS_OK;
}

static enum dfs_status check_times(struct dfs_key_reader *reader, const struct dfs_json_node *object,
                                   const struct sim_fault *fault)
{
    if (fault->at_seen && fault->on_seen)
        return dfs_json_refuse_key(reader->doc, dfs_json_get(reader->doc, object, "on"), reader->error,
                                   "cannot be combined with \"at\"");
    if (!fault->at_seen && !fault->on_seen)
        return dfs_key_refuse(reader, object, "requires a start time (\"at\") or a triggering event (\"on\")");
    if (!fault->on_seen && fault->after_seen)
        return belongs(reader, object, "after", "a fault that is triggered by an event (the key \"on\")");
    if (!fault->on_seen && fault->every_seen)
        return belongs(reader, object, "every", "a fault that is triggered by an event (the key \"on\")");
    if (fault->from_seen || fault->to_seen)
        return belongs(reader, object, fault->from_seen ? "from" : "to", "random faults");
    if (fault->for_seen && sim_fault_is_momentary(fault->kind))
        return dfs_json_refuse_key(reader->doc, dfs_json_get(reader->doc, object, "for"), reader->error,
                                   "is not valid for \"%s\", which is instantaneous", sim_fault_name(fault->kind));
    if (fault->on_seen && fault->repeat.every_ns > 0)
        return belongs(
            reader, object, "repeat",
            "a fault with a start time (\"at\"); to repeat a fault that is triggered by an event, use \"every\"");
    return sim_repeat_check(reader, object, fault->at_ns, &fault->repeat,
                            "to limit how long a fault lasts, use \"for\"");
}

/* Returns why the fault cannot be injected at these hosts. NULL: it can, at each of them or at some of a set. */
static const char *impossible(enum sim_fault_kind kind, struct sim_host_ref ref)
{
    const bool is_client = sim_host_ref_is_client(ref);
    const bool is_data = ref.kind == SIM_HOST_DATA || ref.kind == SIM_HOST_ALL_DATA || ref.kind == SIM_HOST_ZONE;

    const bool is_metadata = ref.kind == SIM_HOST_META || ref.kind == SIM_HOST_ALL_META || sim_host_ref_is_role(ref);

    switch ((int)kind) {
    case SIM_FAULT_JOURNAL:
        return is_metadata ? NULL : "only metadata servers use the journal";
    case SIM_FAULT_HAND_OVER:
    case SIM_FAULT_CONTROL_HOSTS:
    case SIM_FAULT_ADD_SECRET:
        return is_metadata ? NULL : "it is not a metadata server";
    case SIM_FAULT_PROMOTE:
        return ref.kind == SIM_HOST_AUTH && ref.index > 0 ? NULL
                                                          : "only the secondary auth server, auth2, can be promoted";
    case SIM_FAULT_REPLACE_MOUNT:
    case SIM_FAULT_CLONE_MOUNT:
        return is_client ? NULL : "only clients have mounts";
    case SIM_FAULT_IMPERSONATE:
        return is_data ? NULL : "only data servers can be impersonated";
    case SIM_FAULT_DRAIN:
    case SIM_FAULT_UNDRAIN:
        return is_data ? NULL : "only data servers can be drained";
    case SIM_FAULT_START_ON:
    case SIM_FAULT_SYNC_SLOW:
    case SIM_FAULT_BIT_ROT:
    case SIM_FAULT_DISK_FULL:
    case SIM_FAULT_DISK_SLOW:
    case SIM_FAULT_DISK_VANISH:
    case SIM_FAULT_DISK_STALE:
    case SIM_FAULT_DISK_MISDIRECT:
    case SIM_FAULT_SYNC_ERROR:
        return is_client ? "simulated clients have no disk" : NULL;
    default:
        return NULL;
    }
}

static enum dfs_status check_hosts(struct dfs_key_reader *reader, const struct dfs_json_node *value,
                                   const struct sim_fault *fault)
{
    char name[SIM_HOST_NAME_BYTES];

    for (uint32_t i = 0; i < fault->hosts.count; i++) {
        const char *why = impossible(fault->kind, fault->hosts.refs[i]);

        sim_host_ref_print(fault->hosts.refs[i], name);
        if (why != NULL)
            return dfs_key_refuse(reader, value, "cannot apply \"%s\" to %s: %s", sim_fault_name(fault->kind), name,
                                  why);
    }
    return DFS_OK;
}

/* Checks that these hosts send the datagrams that `forge` and `replay` make. */
static enum dfs_status check_senders(struct dfs_key_reader *reader, const struct dfs_json_node *value,
                                     struct sim_fault *fault)
{
    const bool of_data = fault->message == DFS_MSG_HEARTBEAT;
    char name[SIM_HOST_NAME_BYTES];

    if (fault->hosts.count == 0)
        sim_host_refs_add(&fault->hosts, of_data ? SIM_HOST_ALL_DATA : SIM_HOST_META, 0);
    for (uint32_t i = 0; i < fault->hosts.count; i++) {
        const struct sim_host_ref ref = fault->hosts.refs[i];
        const bool fits =
            ref.kind == SIM_HOST_ALL ||
            (of_data ? ref.kind == SIM_HOST_DATA || ref.kind == SIM_HOST_ALL_DATA || ref.kind == SIM_HOST_ZONE
                     : ref.kind == SIM_HOST_META || ref.kind == SIM_HOST_ALL_META || sim_host_ref_is_role(ref));

        sim_host_ref_print(ref, name);
        if (!fits)
            return dfs_key_refuse(reader, value, "cannot apply \"%s\" to %s from %s: %s", sim_fault_name(fault->kind),
                                  dfs_message_name(fault->message), name,
                                  of_data ? "only data servers send this message" : "only \"meta\" sends this message");
    }
    return DFS_OK;
}

static enum dfs_status check_journal(struct dfs_key_reader *reader, const struct dfs_json_node *object,
                                     const struct dfs_json_node *value, const struct sim_fault *fault)
{
    const bool is_rule =
        fault->journal >= SIM_JOURNAL_LOST_OPERATIONS && fault->journal <= SIM_JOURNAL_REPEATED_APPENDS;
    const bool is_put_back = fault->journal == SIM_JOURNAL_PUT_BACK;

    if (!is_rule && (fault->hosts.count > 0 || fault->count > 0 || fault->ppb_seen || fault->log_operation > 0))
        return dfs_key_refuse(reader, value,
                              "\"host\", \"operation\", \"count\" and \"probability\" are only valid for journal "
                              "faults that lose, delay or repeat operations");
    if (fault->journal == SIM_JOURNAL_REPEATED_APPENDS && fault->log_operation > 0 &&
        fault->log_operation != 1 + DFS_LOG_APPEND)
        return dfs_key_refuse(reader, value,
                              "only the journal operation \"append\" can be repeated; repeating any other operation "
                              "would have no effect");
    if (fault->journal == SIM_JOURNAL_RECOVERED && !fault->for_seen)
        return dfs_key_refuse(reader, value, "missing key \"for\" (the time until the operator starts the recovery)");
    if (fault->journal < SIM_JOURNAL_PUT_BACK && fault->taken_seen)
        return dfs_key_refuse(reader, value,
                              "\"taken\" (the time of a snapshot) is only valid for the journal faults \"put back\" "
                              "and \"lost and recovered\"");
    if (is_put_back && fault->for_seen)
        return refuse_for(reader, object, "\"put back\", which is instantaneous");
    if ((is_put_back || fault->taken_seen) && !fault->triggered && fault->taken_ns >= fault->at_ns)
        return dfs_key_refuse(reader, value, "the snapshot (\"taken\") must be earlier than the fault (\"at\")");
    return DFS_OK;
}

/* A single server with a disk. */
static bool is_one_server(const struct sim_host_refs *refs)
{
    return refs->count == 1 && (refs->refs[0].kind == SIM_HOST_AUTH || refs->refs[0].kind == SIM_HOST_META ||
                                refs->refs[0].kind == SIM_HOST_DATA || sim_host_ref_is_role(refs->refs[0]));
}

static bool is_metadata(const struct sim_host_refs *refs)
{
    return refs->count == 1 && refs->refs[0].kind == SIM_HOST_META;
}

/* Checks that the keys go with the kind of disk. */
static enum dfs_status check_start_on(struct dfs_key_reader *reader, const struct dfs_json_node *object,
                                      const struct dfs_json_node *value, const struct sim_fault *fault)
{
    const bool is_other = fault->disk == SIM_START_OTHER;
    const bool is_older = fault->disk == SIM_START_OLDER;

    if (is_other != (fault->other.count > 0))
        return dfs_key_refuse(reader, value,
                              is_other ? "missing key \"of\" (the host whose disk is copied)"
                                       : "the key \"of\" is only valid together with \"disk\": \"other\"");
    if (is_other && !is_one_server(&fault->other))
        return dfs_key_refuse(reader, value, "\"of\" must be a single server with a disk, such as \"d2\"");
    if (is_older != fault->taken_seen)
        return dfs_key_refuse(reader, value,
                              is_older ? "missing key \"taken\" (the time of the snapshot)"
                                       : "the key \"taken\" is only valid together with \"disk\": \"older\"");
    if (fault->restored && (!is_older || !is_metadata(&fault->hosts)))
        return dfs_key_refuse(reader, value,
                              "the key \"restored\" is only valid for the host \"meta\", and only together with "
                              "\"disk\": \"older\"; to simulate a restore, use a single metadata server");
    if (is_older && !fault->triggered && fault->taken_ns >= fault->at_ns)
        return dfs_key_refuse(reader, value, "the snapshot (\"taken\") must be earlier than the fault (\"at\")");
    if (fault->disk == SIM_START_LATE && !fault->for_seen)
        return dfs_key_refuse(reader, object,
                              "missing key \"for\" (how long the host runs before its disk is mounted)");
    if (fault->disk == SIM_START_OWN && fault->for_seen)
        return refuse_for(reader, object, "\"disk\": \"own\", which is permanent");
    for (uint32_t i = 0; i < fault->hosts.count && fault->disk == SIM_START_NEW; i++) {
        if (impossible(SIM_FAULT_DRAIN, fault->hosts.refs[i]) != NULL)
            return dfs_key_refuse(reader, value, "the disk \"new\" is only valid for data servers");
    }
    if (fault->disk == SIM_START_NEW && fault->for_seen)
        return refuse_for(reader, object, "\"disk\": \"new\", which is permanent");
    if (fault->starts > 1 && !fault->for_seen)
        return dfs_key_refuse(
            reader, object,
            "missing key \"for\" (how long the fault lasts); it is required if \"starts\" is greater than 1");
    return DFS_OK;
}

static enum dfs_status check_wrong_address(struct dfs_key_reader *reader, const struct dfs_json_node *value,
                                           struct sim_fault *fault)
{
    if (fault->other.count == 0)
        sim_host_refs_add(&fault->other, SIM_HOST_META, 0);
    if (!is_one_server(&fault->other))
        return dfs_key_refuse(reader, value, "\"of\" must be a single server, such as \"meta\"");
    return DFS_OK;
}

static enum dfs_status check_quota(struct dfs_key_reader *reader, const struct dfs_json_node *value,
                                   const struct sim_quota *quota)
{
    if ((quota->directory[0] == '\0') == (quota->account[0] == '\0'))
        return dfs_key_refuse(reader, value, "requires either \"directory\" or \"account\"");
    if (quota->directory[0] != '\0' && !meta_path_is_valid(quota->directory, strlen(quota->directory)))
        return dfs_key_refuse(reader, value, "\"directory\" must be a path such as \"a/b\", without a leading slash");
    if (quota->trash_seen && quota->account[0] != '\0')
        return dfs_key_refuse(reader, value, "\"trash\" requires \"directory\"; an account's size includes its trash");
    if (!quota->bytes_seen && !quota->files_seen && !quota->trash_seen)
        return dfs_key_refuse(reader, value,
                              "requires \"size\", \"files\" or \"trash\"; use \"for\" to remove a quota again");
    return DFS_OK;
}

/* Checks what a kind of fault needs beyond its own table. */
static enum dfs_status check_kind(struct dfs_key_reader *reader, const struct dfs_json_node *object,
                                  struct sim_fault *fault)
{
    const enum sim_fault_kind kind = fault->kind;
    const struct dfs_json_node *value = dfs_json_get(reader->doc, object, sim_fault_name(kind));

    if ((fault->one_way_seen || fault->firewall) && kind != SIM_FAULT_PARTITION)
        return belongs(reader, object, fault->one_way_seen ? "one_way" : "firewall", "a partition");
    if (fault->mtu_bytes != 0 && (kind != SIM_FAULT_PARTITION || fault->firewall))
        return belongs(reader, object, "mtu", "a partition without \"firewall\"");
    if (fault->startup && (fault->checksums || fault->undetectable))
        return dfs_key_refuse(reader, value, "\"startup\" cannot be combined with \"%s\", which applies to blocks",
                              fault->checksums ? "checksums" : "undetectable");
    if ((fault->unsynced_seen || fault->streams_seen) && kind != SIM_FAULT_CRASH && kind != SIM_FAULT_START_ON)
        return belongs(reader, object, fault->unsynced_seen ? "unsynced" : "streams", "a crash or \"start_on\"");
    if (fault->nth > 0 && (fault->ppb_seen || fault->count > 0))
        return dfs_key_refuse(reader, value,
                              "the key \"nth\" selects a single message and cannot be combined with \"%s\"",
                              fault->ppb_seen ? "probability" : "count");
    if (kind == SIM_FAULT_CLOCK && !fault->offset_seen && !fault->drift_seen)
        return dfs_key_refuse(reader, value, "requires \"offset\" or \"drift_ppm\"");
    if (kind == SIM_FAULT_LINK && json_object_size(value->value) <= 2)
        return dfs_key_refuse(reader, value, "changes nothing; add a network setting, such as \"loss\" or \"latency\"");
    if (kind == SIM_FAULT_STALL && !fault->for_seen)
        return dfs_key_refuse(
            reader, object,
            "missing key \"for\" (how long the stall lasts); for a permanent stall, use the fault \"half_open\"");
    if (kind == SIM_FAULT_START_ON)
        return check_start_on(reader, object, value, fault);
    if (kind == SIM_FAULT_WRONG_ADDRESS)
        return check_wrong_address(reader, value, fault);
    if (kind == SIM_FAULT_QUOTA)
        return check_quota(reader, value, &fault->quota);
    if (kind == SIM_FAULT_JOURNAL)
        return check_journal(reader, object, value, fault);
    if ((kind == SIM_FAULT_SLOW || kind == SIM_FAULT_DISK_SLOW || kind == SIM_FAULT_SYNC_SLOW) && fault->factor == 0)
        fault->factor = FACTOR_DEFAULT;
    if (kind == SIM_FAULT_DELAY && fault->by_ns == 0)
        fault->by_ns = DELAY_DEFAULT_NS;
    if (kind == SIM_FAULT_BIT_ROT && fault->prefix[0] != '\0' && !fault->undetectable)
        return dfs_key_refuse(reader, value, "the key \"prefix\" requires \"undetectable\"");
    if (kind == SIM_FAULT_BIT_ROT && fault->blocks == 0)
        fault->blocks = 1;
    if ((kind == SIM_FAULT_FORGE || kind == SIM_FAULT_REPLAY)) {
        if (fault->message == 0)
            fault->message = DFS_MSG_HEARTBEAT;
        if (fault->count == 0)
            fault->count = 1;
        if (fault->message != DFS_MSG_HEARTBEAT && fault->message != DFS_MSG_HEARTBEAT_ACK)
            return dfs_key_refuse(
                reader, value,
                "cannot apply \"%s\" to %s, which is protected by TLS; set \"message\" to HEARTBEAT or "
                "HEARTBEAT_ACK",
                sim_fault_name(kind), dfs_message_name(fault->message));
        return check_senders(reader, value, fault);
    }
    if (kind == SIM_FAULT_CORRUPT && fault->message == 0)
        fault->message = DFS_MSG_BLOCK_DATA;
    if (kind == SIM_FAULT_CORRUPT && fault->message != DFS_MSG_BLOCK_DATA)
        return dfs_key_refuse(reader, value, "cannot apply \"corrupt\" to %s; only block data can be corrupted",
                              dfs_message_name(fault->message));
    if (kind == SIM_FAULT_DUPLICATE && fault->message != 0 && fault->message != DFS_MSG_HEARTBEAT &&
        fault->message != DFS_MSG_HEARTBEAT_ACK)
        return dfs_key_refuse(reader, value,
                              "cannot apply \"duplicate\" to %s, which is sent over TCP; set \"message\" to HEARTBEAT "
                              "or HEARTBEAT_ACK",
                              dfs_message_name(fault->message));
    return DFS_OK;
}

enum dfs_status sim_fault_check(struct dfs_key_reader *reader, const struct dfs_json_node *object, void *base)
{
    struct sim_fault *fault = base;
    enum dfs_status status;

    for (size_t i = 0; i < SIM_FAULT_COUNT; i++) {
        if (fault->kinds_seen[i])
            fault->kind = (enum sim_fault_kind)i;
    }
    fault->line = object->line;
    fault->triggered = fault->on_seen;
    if (fault->kind == SIM_FAULT_RANDOM)
        status = check_random(reader, object, fault);
    else
        status = check_times(reader, object, fault);
    if (status == DFS_OK)
        status = check_in_turn(reader, object, fault);
    if (status == DFS_OK)
        status = check_hosts(reader, dfs_json_get(reader->doc, object, sim_fault_name(fault->kind)), fault);
    if (status == DFS_OK)
        status = sim_changes_check(reader, object, fault);
    return status == DFS_OK ? check_kind(reader, object, fault) : status;
}
