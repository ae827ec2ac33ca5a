#include "sim/workload/calls.h"

#include "core/base/escape.h"
#include "core/base/hash.h"
#include "core/base/mem.h"
#include "sim/nemesis/loss.h"
#include "sim/nemesis/nemesis.h"
#include "sim/posix/history.h"
#include "sim/posix/process.h"
#include "sim/workload/library.h"
#include "sim/workload/outages.h"
#include "sim/world/listen.h"
#include "sim/world/mounts.h"
#include "sim/world/exemptions.h"

#include <stdio.h>
#include <string.h>

/* Longer than a round trip, and much shorter than the stall for which the contract excuses a torn append. */
#define STALL_NS (200 * DFS_MILLISECONDS)

/* The time limits of the contract are checked only if no message or disk operation takes longer. */
#define PROMPT_NS (10 * (int64_t)DFS_MILLISECONDS)

/* Random calls go on for this long after the workload. With lost data, each of them can take until its timeout. */
#define OVERTIME_NS (20 * DFS_SECONDS)

#define PROCESS_USER 1000

#define AUDIT_FILE(path) "open " path " r; read 0 67108864; close;"
#define AUDIT_DIRECTORY(prefix) AUDIT_FILE(prefix "a") AUDIT_FILE(prefix "b") AUDIT_FILE(prefix "c")
#define AUDIT_SCRIPT "readdir .;" AUDIT_DIRECTORY("") AUDIT_DIRECTORY("d/") AUDIT_DIRECTORY("e/")

#define AUDIT_ATTRIBUTES(path) "stat " path "; getxattr " path " 0; getxattr " path " 1;"
#define FULL_AUDIT_SCRIPT AUDIT_SCRIPT AUDIT_ATTRIBUTES("a") AUDIT_ATTRIBUTES("b") AUDIT_ATTRIBUTES("c")

/* The second row has invalid UTF-8, control characters, and the stored form of the byte FF. */
static const char *const spellings[][SIM_POSIX_NAMES] = {{"a", "b", "c", "d", "e"},
                                                         {"a\xff", "b\n", "a\xf4\x8f\xbf\xbf", "\t\x01", "e\xc3"}};

struct directory {
    const char *path;         /* points into the ledger */
    const char *const *names; /* a row of `spellings` */
    uint64_t entry;
    struct sim_posix_history history;
    struct life {
        uint32_t client;
        uint32_t number;
    } hosts[SIM_POSIX_HOSTS_MAX];
    uint32_t hosts_count;
    bool is_overcrowded;
};

struct process {
    struct dfs_list link;
    struct sim_calls *calls;
    struct sim_operation *operation; /* NULL: its host went down while it slept */
    struct directory *directory;
    size_t directory_index;
    uint32_t host;
    uint32_t parent; /* its pid; 0: none */
    struct sim_posix_process chooser;
    struct sim_posix_request request;
    bool has_begun; /* the directory exists */
    uint32_t index; /* of the running call */
    struct sim_call call;
    uint64_t command; /* of `dfs`; 0: none is running */
    struct sim_library library;
    uint8_t *bytes;
    struct sim_open files[SIM_POSIX_DESCRIPTORS];
    uint32_t opens[SIM_POSIX_DESCRIPTORS];
    uint64_t step_began;
    enum dfs_status step_status;
    unsigned listed; /* bits of names */
    enum dfs_status failure;
};

struct sim_calls {
    struct sim_run *run;
    struct sim_kernel *const *kernels;
    void (*ended)(void *arg, struct sim_operation *operation, enum dfs_status status);
    void *arg;
    struct directory **directories;
    size_t directories_count;
    struct dfs_list processes;
    const struct sim_outages *outages; /* NULL without mounts */
    struct dfs_buf_pool written;       /* through libdfs */
    struct client {
        bool has_spilled;
        bool has_streamed;
        bool has_lost_stream;    /* a commit has conflicted since it first streamed */
        dfs_time_ns repeated_at; /* when it last sent a MAKE, MAKE_SPECIAL, LINK, MOVE or REMOVE again */
    } clients[SIM_CLIENTS_MAX];
    struct dfs_id *operations; /* of all such requests */
    size_t operations_count;
};

static void next_call(struct process *process);
static bool opened_path(const struct process *process, char path[SIM_CALL_PATH_BYTES]);

/* Faults ----------------------------------------------------------------------------------------------------------- */

static const struct client *client_of(const struct process *process)
{
    return &process->calls->clients[process->operation->client];
}

static void note_fault(void *arg, const struct sim_begun_fault *begun)
{
    dfs_time_ns *first = arg;

    *first = dfs_time_min(*first, begun->at);
}

static void note_skew(void *arg, const struct sim_begun_fault *begun)
{
    if (begun->fault->kind == SIM_FAULT_CLOCK)
        note_fault(arg, begun);
}

static dfs_time_ns first_fault_at(const struct sim_run *run)
{
    dfs_time_ns first = DFS_NEVER;

    sim_nemesis_each(run->nemesis, note_fault, &first);
    return first;
}

static bool is_prompt(const struct sim_scenario *scenario)
{
    const struct sim_network *network = &scenario->network;

    return network->latency.high <= PROMPT_NS && network->loss_ppb == 0 && network->reorder_ppb == 0 &&
           network->dribble_ppb == 0 && network->bandwidth_bytes_per_s == 0 && scenario->cluster.sites == 1 &&
           scenario->cluster.owns_count == 0 && scenario->disk.latency.high <= PROMPT_NS &&
           scenario->disk.sync_latency.high <= PROMPT_NS;
}

/* Whether faults, such as bit rot, have destroyed every replica of a block of the open file. */
static bool is_destroyed(const struct process *process)
{
    struct sim_run *run = process->calls->run;
    char path[SIM_CALL_PATH_BYTES];

    return opened_path(process, path) && sim_loss_of_path(run, path, sim_world_now(run->world), 0) == SIM_LOSS_GONE &&
           sim_loss_is_by_faults(run, path);
}

static bool may_follow_from_fault(const struct process *process, enum dfs_status status)
{
    const struct sim_run *run = process->calls->run;
    const dfs_time_ns first = first_fault_at(run);
    const dfs_time_ns now = sim_run_time(run);

    if (first == DFS_NEVER)
        return false;
    /* An open file stays readable while its data servers work and its session lasts. */
    if (process->request.kind != SIM_POSIX_READ || (status != DFS_NOT_FOUND && status != DFS_DATA_LOST) ||
        now - first > DFS_SESSION_TIMEOUT_NS - DFS_LEASE_NS || sim_nemesis_was_outdated(run->nemesis, 0) ||
        run->has_restored || sim_nemesis_destroyed_metadata(run->nemesis))
        return true;
    for (uint32_t i = 0; i < run->cluster->options.data; i++) {
        if (sim_nemesis_touches(run->nemesis, 2 + i, now))
            return true;
    }
    return status == DFS_DATA_LOST && is_destroyed(process);
}

/* Whether no other client has used a directory that this one has used. */
static bool works_alone(const struct process *process)
{
    const struct sim_calls *calls = process->calls;

    for (size_t i = 0; i < calls->directories_count; i++) {
        const struct directory *directory = calls->directories[i];
        uint32_t own = 0;

        for (uint32_t j = 0; j < directory->hosts_count; j++)
            own += directory->hosts[j].client == process->operation->client;
        if (own > 0 && own < directory->hosts_count)
            return false;
    }
    return true;
}

static bool is_excused(const struct process *process, enum dfs_status status)
{
    const struct sim_run *run = process->calls->run;
    const struct client *client = client_of(process);

    if (first_fault_at(run) != DFS_NEVER &&
        sim_outages_only_paused(run, process->calls->outages, process->operation->client) && works_alone(process))
        return false;
    return SIM_EXEMPT(run, POSIX_SPILLED, status == DFS_IO && (client->has_spilled || client->has_lost_stream)) ||
           SIM_EXEMPT(run, POSIX_ERROR_AFTER_FAULT, may_follow_from_fault(process, status));
}

/* The history ------------------------------------------------------------------------------------------------------ */

static struct sim_posix_history *history_of(const struct process *process)
{
    return &process->directory->history;
}

static struct sim_posix_call *running_call(const struct process *process)
{
    return &history_of(process)->calls[process->index];
}

static struct sim_host *host_of(const struct process *process)
{
    return process->calls->run->cluster->clients[process->operation->client].host;
}

static uint64_t stamp(const struct process *process)
{
    return sim_posix_stamp(history_of(process), sim_run_time(process->calls->run));
}

static enum sim_posix_result result_of(enum dfs_status status)
{
    switch ((int)status) {
    case DFS_OK:
        return SIM_POSIX_OK;
    case DFS_NOT_FOUND:
        return SIM_POSIX_NOT_FOUND;
    case DFS_EXISTS:
        return SIM_POSIX_EXISTS;
    case DFS_NOT_EMPTY:
        return SIM_POSIX_NOT_EMPTY;
    default:
        return SIM_POSIX_FAILED;
    }
}

static struct sim_posix_step *add_step(struct process *process, enum sim_posix_kind kind, enum sim_posix_result result,
                                       uint64_t entry)
{
    const uint64_t ended = stamp(process);
    struct sim_posix_step *step = sim_posix_step_add(history_of(process));

    *step = (struct sim_posix_step){.kind = kind,
                                    .call = process->index,
                                    .name = process->request.path.name,
                                    .to_name = process->request.to_path.name,
                                    .began = process->step_began,
                                    .ended = ended,
                                    .result = result,
                                    .entry = entry};
    return step;
}

static uint64_t parent_of(const struct process *process, uint64_t entry)
{
    return entry == process->directory->entry ? 0 : entry;
}

/* Otherwise a lost lock may rightly fence every process. */
static bool has_only_known_lockers(const struct process *process)
{
    const struct sim_calls *calls = process->calls;
    const uint32_t client = process->operation->client;

    return !sim_kernel_has_hidden_lockers(calls->kernels[client]) && !calls->run->cluster->options.mount.writes_behind;
}

static void on_step_begins(struct sim_call *call)
{
    struct process *process = call->arg;

    process->step_began = stamp(process);
}

static void on_step_ends(struct sim_call *call, const struct sim_name_step *ended)
{
    struct process *process = call->arg;
    const bool is_lookup = ended->code == DFS_FILES_LOOKUP || ended->code == DFS_FILES_READ_FOLDER;
    uint8_t name = 0;

    while (name < SIM_POSIX_NAMES && strcmp(ended->name, process->directory->names[name]) != 0)
        name++;

    if (ended->parent == 0) { /* in the root */
        process->directory->entry = ended->status == DFS_OK ? ended->entry : process->directory->entry;
        return;
    }
    /* The kernel retries a create that has found a file. Other programs may add names of their own. */
    if ((ended->code == DFS_FILES_CREATE && ended->status == DFS_EXISTS && (call->how & SIM_OPEN_EXCLUSIVE) == 0) ||
        name == SIM_POSIX_NAMES)
        return;
    /* A fenced mount refuses a change without sending it, so it cannot happen later. */
    if (ended->status == DFS_SESSION_ENDED && sim_run_time(process->calls->run) <= process->step_began) {
        running_call(process)->is_fenced = process->has_begun && has_only_known_lockers(process);
        return;
    }
    const enum sim_posix_kind kind = is_lookup ? SIM_POSIX_STAT : process->request.kind;
    const bool makes =
        ended->code == DFS_FILES_MAKE_FOLDER || ended->code == DFS_FILES_MAKE_SPECIAL || ended->code == DFS_FILES_LINK;
    /* The reply to a repeated MAKE names whatever is at the path by then. */
    const bool has_entry =
        is_lookup || kind == SIM_POSIX_OPEN || (makes && client_of(process)->repeated_at < process->step_began);
    struct sim_posix_step *step = add_step(process, kind, result_of(ended->status), has_entry ? ended->entry : 0);

    step->parent = parent_of(process, ended->parent);
    step->to_parent = parent_of(process, ended->to_parent);
    step->name = name;
    step->is_cached = ended->is_cached;
    step->source = kind == SIM_POSIX_LINK ? call->found.entry : 0;
    step->type = ended->kind == DFS_KIND_FIFO     ? SIM_POSIX_FIFO
                 : ended->kind == DFS_KIND_SOCKET ? SIM_POSIX_SOCKET
                                                  : SIM_POSIX_ORDINARY;
    process->step_status = ended->status;
    if (ended->code == DFS_FILES_READ_FOLDER)
        process->listed |= 1u << name;
}

/* A listing is no snapshot, but each name that it omits was free at some time during it. */
static void add_unlisted(struct process *process)
{
    const uint64_t parent = parent_of(process, process->call.file.entry);
    const uint8_t names = parent == 0 ? SIM_POSIX_NAMES : SIM_POSIX_FILES;

    for (uint8_t name = 0; name < names; name++) {
        if ((process->listed >> name & 1u) != 0)
            continue;
        struct sim_posix_step *step = add_step(process, SIM_POSIX_STAT, SIM_POSIX_NOT_FOUND, 0);

        step->parent = parent;
        step->name = name;
    }
}

static void note_wall(const struct process *process)
{
    const struct sim_run *run = process->calls->run;
    struct sim_posix_history *history = history_of(process);

    if (history->wall_ns == 0)
        history->wall_ns = sim_host_wall(host_of(process)) - sim_run_time(run);
}

static void begin_call(struct process *process)
{
    const struct sim_posix_request *request = &process->request;
    const uint64_t began = stamp(process);
    struct sim_posix_call *call = sim_posix_call_add(history_of(process));

    process->index = (uint32_t)history_of(process)->calls_count - 1;
    process->step_began = began;
    process->step_status = DFS_OK;
    process->listed = 0;
    note_wall(process);
    if (request->kind == SIM_POSIX_OPEN)
        process->opens[request->descriptor] = process->index;
    *call = (struct sim_posix_call){.request = *request, .host = process->host, .open = process->index, .began = began};
    call->uses_library = process->chooser.has_library;
    call->is_posix = process->chooser.is_posix;
    call->process = process->call.caller.pid;
    call->parent = process->parent;
    if (sim_posix_uses_descriptor(request->kind)) {
        call->open = process->opens[request->descriptor];
        call->entry = process->files[request->descriptor].entry;
        call->node = process->files[request->descriptor].node;
    }
}

static void tell(const struct process *process, const char *outcome)
{
    const struct sim_posix_call *call = running_call(process);
    char text[512];
    size_t used =
        (size_t)snprintf(text, sizeof text, "operation %llu in %.64s: %s %s entry=%llu node=%llu size=%u%s",
                         (unsigned long long)process->operation->number, process->directory->path,
                         sim_posix_describe(history_of(process), call).text, outcome, (unsigned long long)call->entry,
                         (unsigned long long)call->node, call->size, call->is_torn ? " torn" : "");

    for (size_t i = 0; i < call->runs_count && used < sizeof text; i++)
        used += (size_t)snprintf(text + used, sizeof text - used, " %u:%lld+%u", call->runs[i].offset,
                                 (long long)call->runs[i].source - 1, call->runs[i].source_offset);
    sim_tell_called(process->calls->run, host_of(process), text);
}

static void end_call(struct process *process, enum sim_posix_result result, enum dfs_status status)
{
    struct sim_run *run = process->calls->run;
    struct sim_posix_call *call = running_call(process);
    const uint64_t words[] = {process->index, (uint64_t)status, call->size};

    call->ended = stamp(process);
    call->result = result;
    note_wall(process);
    if (call->request.kind >= SIM_POSIX_LINK && call->request.kind < SIM_POSIX_PUT)
        call->entry = process->call.found.entry;
    call->has_uploaded_early = client_of(process)->has_spilled || client_of(process)->has_streamed;
    sim_world_hash_add(run->world, words, sizeof words);
    tell(process, dfs_status_name(status));
    if (result == SIM_POSIX_FAILED && !is_excused(process, status))
        sim_run_violation(run, "posix_data", host_of(process),
                          "in \"%s\", %s failed with %s, although no injected fault can cause that error",
                          process->directory->path, sim_posix_describe(history_of(process), call).text,
                          dfs_status_name(status));
    if (result == SIM_POSIX_OK && call->request.kind == SIM_POSIX_WRITE && process->calls->outages != NULL &&
        sim_outages_must_refuse(run, process->calls->outages, process->operation->client, call->began))
        sim_run_violation(run, "posix_data", host_of(process),
                          "in \"%s\", %s succeeded, although the cluster has refused an upload of this mount and is "
                          "still full",
                          process->directory->path, sim_posix_describe(history_of(process), call).text);
    if (result == SIM_POSIX_FAILED && process->failure == DFS_OK)
        process->failure = status;
    sim_posix_process_done(&process->chooser, &process->request, result);
}

/* Processes -------------------------------------------------------------------------------------------------------- */

static const struct process *process_with(const struct sim_calls *calls, uint32_t pid)
{
    dfs_list_each(at, &calls->processes)
    {
        const struct process *process = dfs_container_of(at, struct process, link);

        if (process->call.caller.pid == pid)
            return process;
    }
    return NULL;
}

/* As /proc does. An orphan has no parent. */
static bool examine(void *ctx, uint32_t pid, uint64_t entry, struct dfs_files_process *ret_process)
{
    const struct process *process = process_with(ctx, pid);

    if (process == NULL)
        return false;
    *ret_process = (struct dfs_files_process){.id = pid};
    if (process->parent != 0 && process_with(ctx, process->parent) != NULL)
        ret_process->parent = process->parent;
    for (size_t i = 0; i < SIM_POSIX_DESCRIPTORS; i++)
        ret_process->has_open |= process->chooser.opened[i] != 0 && process->files[i].entry == entry;
    return true;
}

/* All processes of a mount in the posix mode belong to one user. Every second one that starts while another holds a
 * lock in its directory is that one's child. */
static void give_identity(struct process *process)
{
    const uint32_t pid = (uint32_t)process->operation->number + 1;

    process->calls->run->cluster->processes = (struct dfs_files_processes){.ctx = process->calls, .examine = examine};
    process->call.caller = (struct dfs_files_caller){PROCESS_USER, pid};
    dfs_list_each(at, &process->calls->processes)
    {
        const struct process *other = dfs_container_of(at, struct process, link);
        const bool is_neighbor = other->directory == process->directory && other->host == process->host;

        if (is_neighbor && other->chooser.is_locked && other->parent == 0 && pid % 2 == 0)
            process->parent = other->call.caller.pid;
    }
}

static void process_free(struct process *process)
{
    dfs_list_remove(&process->link);
    sim_library_close(&process->library);
    dfs_free(process->bytes);
    dfs_free(process);
}

static void finish(struct process *process)
{
    struct sim_calls *calls = process->calls;
    struct sim_operation *operation = process->operation;
    const enum dfs_status status = process->failure;

    process_free(process);
    calls->ended(calls->arg, operation, status);
}

static void directory_made(struct process *process, enum dfs_status status)
{
    process->has_begun = status == DFS_OK || status == DFS_EXISTS;
    if (process->has_begun) {
        next_call(process);
        return;
    }
    process->failure = status;
    finish(process);
}

static void on_slept(void *arg, struct sim_world *world)
{
    struct process *process = arg;

    (void)world;
    if (process->operation == NULL)
        process_free(process);
    else
        next_call(process);
}

static void path_print(const struct process *process, struct sim_posix_path path, char text[SIM_CALL_PATH_BYTES])
{
    const char *const *names = process->directory->names;

    if (path.name == SIM_POSIX_SELF)
        (void)snprintf(text, SIM_CALL_PATH_BYTES, "%s", process->directory->path);
    else if (path.directory == 0)
        (void)snprintf(text, SIM_CALL_PATH_BYTES, "%s/%s", process->directory->path, names[path.name]);
    else
        (void)snprintf(text, SIM_CALL_PATH_BYTES, "%s/%s/%s", process->directory->path, names[path.directory],
                       names[path.name]);
    if (process->request.kind >= SIM_POSIX_PUT && !dfs_path_escape(text, text))
        text[0] = '\0'; /* too long; the command fails either way */
}

/* The stored form of the path by which the running call's file was opened. Returns false if it is too long. */
static bool opened_path(const struct process *process, char path[SIM_CALL_PATH_BYTES])
{
    path_print(process, history_of(process)->calls[running_call(process)->open].request.path, path);
    return dfs_path_escape(path, path);
}

/* System calls ----------------------------------------------------------------------------------------------------- */

/* An error about names is a valid result only if a step, which the checker judges, has led to it. */
static enum sim_posix_result call_result(const struct process *process, enum dfs_status status)
{
    const struct sim_posix_request *request = &process->request;
    const bool is_exclusive = (request->flags & SIM_POSIX_EXCLUSIVE) != 0 || request->kind == SIM_POSIX_MKDIR ||
                              (request->kind >= SIM_POSIX_LINK && request->kind <= SIM_POSIX_BIND);

    if (status == DFS_BAD_REQUEST && sim_call_found_special(&process->call) &&
        (request->kind == SIM_POSIX_OPEN || sim_posix_uses_xattr(request->kind)))
        return SIM_POSIX_SPECIAL;
    if (status == DFS_NO_XATTR && (request->kind == SIM_POSIX_GETXATTR || request->kind == SIM_POSIX_REMOVEXATTR))
        return SIM_POSIX_NO_XATTR;

    if (request->kind == SIM_POSIX_LOCK && status == DFS_LOCKED && (request->flags & SIM_POSIX_BLOCKS) == 0)
        return SIM_POSIX_WOULD_BLOCK;
    if (status == DFS_OK || status == process->step_status ||
        (status == DFS_EXISTS && is_exclusive && !sim_posix_uses_descriptor(request->kind)))
        return result_of(status);
    /* Linux lists a removed directory with ENOENT, which readdir() reports as its end. */
    return request->kind == SIM_POSIX_READDIR && status == DFS_NOT_FOUND ? SIM_POSIX_NOT_FOUND : SIM_POSIX_FAILED;
}

/* The audit counts these failures even where a past fault would excuse those of the workload. */
static void note_audit_failure(const struct process *process, enum dfs_status status)
{
    const struct sim_posix_call *call = running_call(process);
    char path[SIM_CALL_PATH_BYTES];

    if (!process->operation->audit || call->result != SIM_POSIX_FAILED ||
        (call->request.kind != SIM_POSIX_OPEN && call->request.kind != SIM_POSIX_READ))
        return;
    if (opened_path(process, path))
        sim_ledger_path(&process->calls->run->ledger, path)->mount_status = status;
}

static void on_done(struct sim_call *made, enum dfs_status status)
{
    struct process *process = made->arg;

    if (!process->has_begun) {
        directory_made(process, status);
        return;
    }
    struct sim_posix_call *call = running_call(process);

    if (status == DFS_OK && (made->kind == SIM_CALL_OPEN || made->kind == SIM_CALL_STAT)) {
        call->entry = made->file.entry;
        call->node = made->file.node;
        call->size = made->kind == SIM_CALL_STAT ? (uint32_t)made->offset : 0;
        call->links = made->found.links;
        call->modified_ns = (int64_t)made->found.modified_ns;
        call->looked.changed_ns = !call->uses_library && made->found.entry == call->entry ? made->found.changed_ns : 0;
        call->looked.size_bytes = made->found.size_bytes;
    }
    if (status == DFS_OK && made->kind == SIM_CALL_OPEN)
        process->files[call->request.descriptor] = made->file;
    if (status == DFS_OK && made->kind == SIM_CALL_READ) {
        call->is_torn = made->is_torn;
        sim_posix_call_got(call, made->bytes, made->count);
    }
    if (status == DFS_OK && made->kind == SIM_CALL_GETXATTR)
        sim_posix_call_got(call, made->bytes, made->count);
    if (status == DFS_OK && call->request.kind == SIM_POSIX_SEEK)
        sim_posix_call_sought(call, made->offset == DFS_SIZE_UNKNOWN ? SIM_POSIX_NO_OFFSET : (uint32_t)made->offset);
    if (status == DFS_OK && made->kind == SIM_CALL_READDIR)
        add_unlisted(process);
    end_call(process, call_result(process, status), status);
    note_audit_failure(process, status);
    next_call(process);
}

static unsigned open_flags(unsigned flags)
{
    static const unsigned how[] = {SIM_OPEN_READS,   SIM_OPEN_WRITES,    SIM_OPEN_APPENDS,
                                   SIM_OPEN_CREATES, SIM_OPEN_TRUNCATES, SIM_OPEN_EXCLUSIVE}; /* by SIM_POSIX_ bit */
    unsigned all = 0;

    for (size_t i = 0; i < sizeof how / sizeof how[0]; i++)
        all |= (flags >> i & 1u) != 0 ? how[i] : 0;
    return all;
}

static struct dfs_w_range range_of(const struct sim_posix_request *lock, bool unlocks)
{
    const bool is_flock = (lock->flags & SIM_POSIX_FLOCK) != 0;
    const enum dfs_lock_type type = (lock->flags & SIM_POSIX_EXCLUSIVE) != 0 ? DFS_LOCK_EXCLUSIVE : DFS_LOCK_SHARED;

    return (struct dfs_w_range){.lock_class = is_flock ? DFS_LOCK_FLOCK : DFS_LOCK_POSIX,
                                .type = (uint8_t)(unlocks ? DFS_LOCK_NONE : type),
                                .first = is_flock ? 0 : lock->offset,
                                .last = is_flock || lock->count == 0 ? UINT64_MAX : lock->offset + lock->count - 1};
}

static void system_call(struct process *process)
{
    static const enum sim_call_kind kinds[] = {
        [SIM_POSIX_OPEN] = SIM_CALL_OPEN,         [SIM_POSIX_READ] = SIM_CALL_READ,
        [SIM_POSIX_WRITE] = SIM_CALL_WRITE,       [SIM_POSIX_TRUNCATE] = SIM_CALL_TRUNCATE,
        [SIM_POSIX_FSYNC] = SIM_CALL_SYNC,        [SIM_POSIX_LOCK] = SIM_CALL_LOCK,
        [SIM_POSIX_UNLOCK] = SIM_CALL_LOCK,       [SIM_POSIX_CLOSE] = SIM_CALL_CLOSE,
        [SIM_POSIX_STAT] = SIM_CALL_STAT,         [SIM_POSIX_READDIR] = SIM_CALL_READDIR,
        [SIM_POSIX_MKDIR] = SIM_CALL_MKDIR,       [SIM_POSIX_RMDIR] = SIM_CALL_RMDIR,
        [SIM_POSIX_UNLINK] = SIM_CALL_UNLINK,     [SIM_POSIX_RENAME] = SIM_CALL_RENAME,
        [SIM_POSIX_SEEK] = SIM_CALL_SEEK_DATA,    [SIM_POSIX_PUNCH] = SIM_CALL_PUNCH,
        [SIM_POSIX_EXCHANGE] = SIM_CALL_EXCHANGE, [SIM_POSIX_LINK] = SIM_CALL_LINK,
        [SIM_POSIX_MKFIFO] = SIM_CALL_MKFIFO,     [SIM_POSIX_BIND] = SIM_CALL_BIND,
        [SIM_POSIX_UTIME] = SIM_CALL_UTIME,       [SIM_POSIX_GETXATTR] = SIM_CALL_GETXATTR,
        [SIM_POSIX_SETXATTR] = SIM_CALL_SETXATTR, [SIM_POSIX_REMOVEXATTR] = SIM_CALL_REMOVEXATTR};
    const struct sim_posix_request *request = &process->request;
    const bool unlocks = request->kind == SIM_POSIX_UNLOCK;
    struct sim_call *call = &process->call;

    call->kind = (request->flags & SIM_POSIX_EXTENDS) != 0 ? SIM_CALL_ZERO
                 : (request->flags & SIM_POSIX_HOLE) != 0  ? SIM_CALL_SEEK_HOLE
                                                           : kinds[request->kind];
    call->how = open_flags(request->flags);
    call->file = process->files[request->descriptor];
    call->offset = request->kind == SIM_POSIX_TRUNCATE ? request->count : request->offset;
    call->count = request->count;
    call->stall_ns = (request->flags & SIM_POSIX_STALLS) != 0 ? STALL_NS : 0;
    call->range = range_of(unlocks ? &process->chooser.lock : request, unlocks);
    call->waits = (request->flags & SIM_POSIX_BLOCKS) != 0;
    call->modified_ns = sim_posix_time_ns(request);
    if (sim_posix_uses_xattr(request->kind)) {
        (void)snprintf(call->to_path, sizeof call->to_path, "user.%u", request->count);
        call->count = SIM_POSIX_CELL_BYTES;
    }
    if (request->kind == SIM_POSIX_WRITE || request->kind == SIM_POSIX_SETXATTR) {
        call->bytes = process->bytes = dfs_realloc_array(process->bytes, call->count, 1);
        sim_posix_fill(process->index, 0, process->bytes, call->count);
    }
    if (process->chooser.has_library)
        sim_library_call(&process->library, call);
    else
        sim_kernel_call(process->calls->kernels[process->operation->client], call);
}

/* Commands of dfs -------------------------------------------------------------------------------------------------- */

static void send_command(struct process *process, uint32_t code, const void *argument, size_t bytes)
{
    process->command =
        sim_client_command(process->calls->run->cluster, process->operation->client, code, argument, bytes);
}

static void dfs_command(struct process *process)
{
    const struct dfs_text path = dfs_text_of(process->call.path);
    const struct dfs_client_put put = {.path = process->call.path,
                                       .source =
                                           SIM_CALLS_SOURCE | (uint64_t)process->directory_index << 32 | process->index,
                                       .size_bytes = process->request.count,
                                       .rereadable = true,
                                       .sets = DFS_SETS_MODE, /* so that the reply names the entry */
                                       .attributes = {.mode = 0644}};
    const struct dfs_m_move move = {.path = path, .to_path = dfs_text_of(process->call.to_path)};
    const struct dfs_m_remove remove = {.path = path};
    const struct dfs_m_purge purge = {.path = path};

    if (process->request.kind == SIM_POSIX_PUT)
        send_command(process, DFS_CLIENT_PUT, &put, sizeof put);
    else if (process->request.kind == SIM_POSIX_MOVE)
        send_command(process, DFS_CLIENT_MOVE, &move, sizeof move);
    else if (process->request.kind == SIM_POSIX_REMOVE)
        send_command(process, DFS_CLIENT_REMOVE, &remove, sizeof remove);
    else
        send_command(process, DFS_CLIENT_PURGE, &purge, sizeof purge);
}

static void command_answered(struct process *process, const struct dfs_client_result *answer)
{
    const enum sim_posix_kind kind = process->request.kind;
    /* After a success. Without a fault, only refused requests are repeated. */
    const bool may_be_repeated = client_of(process)->repeated_at >= running_call(process)->began &&
                                 first_fault_at(process->calls->run) != DFS_NEVER;
    enum sim_posix_result result = answer->status == DFS_OK ? SIM_POSIX_OK : SIM_POSIX_FAILED;

    if (answer->status == DFS_NOT_FOUND && kind != SIM_POSIX_PUT && (kind == SIM_POSIX_PURGE || !may_be_repeated))
        result = SIM_POSIX_NOT_FOUND;
    if (kind == SIM_POSIX_PUT && result == SIM_POSIX_OK && answer->item != NULL)
        running_call(process)->entry = answer->item->entry;
    if (kind != SIM_POSIX_PURGE)
        (void)add_step(process, kind, result, running_call(process)->entry);
    end_call(process, result, answer->status);
    next_call(process);
}

bool sim_calls_answered(struct sim_calls *calls, uint64_t command, const struct dfs_client_result *result)
{
    dfs_list_each(at, &calls->processes)
    {
        struct process *process = dfs_container_of(at, struct process, link);

        if (process->library.command == command && command != 0) {
            sim_library_answered(&process->library, (const void *)result);
            return true;
        }
        if (process->command != command || command == 0)
            continue;
        process->command = 0;
        if (process->has_begun)
            command_answered(process, result);
        else
            directory_made(process, result->status);
        return true;
    }
    return false;
}

size_t sim_calls_fill(const struct sim_calls *calls, uint64_t source, uint64_t offset, uint8_t *bytes, size_t count)
{
    const struct directory *directory = calls->directories[(source & ~SIM_CALLS_SOURCE) >> 32];
    const uint64_t size = directory->history.calls[(uint32_t)source].request.count;
    const uint64_t left = offset < size ? size - offset : 0;
    const size_t part = count < left ? count : (size_t)left;

    sim_posix_fill((uint32_t)source, offset, bytes, part);
    return part;
}

/* Begin and end ---------------------------------------------------------------------------------------------------- */

static void report_skipped(const struct process *process)
{
    struct sim_run *run = process->calls->run;
    const struct sim_operation *operation = process->operation;

    if (process->chooser.skipped == 0 || operation->step == UINT32_MAX)
        return;
    const uint32_t line = run->scenario->works[operation->step].line;
    const struct sim_evidence evidence = {.subject = line > 0 ? SIM_OF_WORKLOAD : SIM_OF_CHECK,
                                          .name = "calls",
                                          .line = line,
                                          .asked = (uint64_t)process->chooser.calls + process->chooser.skipped,
                                          .done = process->chooser.calls,
                                          .gap = "calls"};

    sim_evidence_add(run, evidence,
                     "%s calls of the step on line %u were skipped: they need a mount on c%u, or an open file",
                     evidence.done == 0 ? "all" : "some", line, operation->client + 1);
}

static void next_call(struct process *process)
{
    struct sim_run *run = process->calls->run;
    struct sim_world *world = run->world;
    const struct sim_posix_request *request = &process->request;

    if (process->chooser.script == NULL && sim_run_time(run) > (dfs_time_ns)run->scenario->duration_ns + OVERTIME_NS)
        process->chooser.script = "";
    if (!sim_posix_process_next(&process->chooser, &process->request)) {
        report_skipped(process);
        finish(process);
        return;
    }
    if (request->kind == SIM_POSIX_SLEEP) {
        const dfs_time_ns from = (request->flags & SIM_POSIX_UNTIL) != 0 ? run->zero : sim_world_now(world);

        sim_world_call(world, from + request->count * DFS_MILLISECONDS, on_slept, process);
        return;
    }
    begin_call(process);
    path_print(process, request->path, process->call.path);
    path_print(process, request->to_path, process->call.to_path);
    if (request->kind >= SIM_POSIX_PUT)
        dfs_command(process);
    else
        system_call(process);
}

static size_t directory_index(struct sim_calls *calls, const char *path)
{
    size_t index = 0;

    while (index < calls->directories_count && calls->directories[index]->path != path)
        index++;
    if (index < calls->directories_count)
        return index;
    calls->directories = dfs_realloc_array(calls->directories, ++calls->directories_count, sizeof(struct directory *));
    calls->directories[index] = dfs_alloc_zero(sizeof(struct directory));
    calls->directories[index]->path = path;
    sim_posix_history_init(&calls->directories[index]->history);
    return index;
}

static uint32_t host_number(struct directory *directory, struct life life)
{
    for (uint32_t i = 0; i < directory->hosts_count; i++) {
        if (directory->hosts[i].client == life.client && directory->hosts[i].number == life.number)
            return i;
    }
    directory->is_overcrowded |= directory->hosts_count == SIM_POSIX_HOSTS_MAX;
    if (directory->is_overcrowded)
        return 0;
    directory->hosts[directory->hosts_count] = life;
    return directory->hosts_count++;
}

/* The calls follow from the time and the client, so that they stay the same in a recorded or shrunk scenario. */
static struct sim_posix_process chooser_of(const struct sim_run *run, const struct sim_operation *operation)
{
    const char *path = operation->path->name;
    const bool has_all_calls = run->scenario->cluster.mount.all_calls;
    const char *audit = has_all_calls ? FULL_AUDIT_SCRIPT : AUDIT_SCRIPT;
    const char *script = operation->audit ? audit : run->scenario->works[operation->work].script;

    return (struct sim_posix_process){
        .style_seed = sim_world_draw(run->world, "calls-style", dfs_hash64(0, path, strlen(path))),
        .seed = sim_world_draw(run->world, "calls", sim_run_time(run) * SIM_CLIENTS_MAX + operation->client),
        .block_bytes = (uint32_t)run->cluster->options.settings.block_max_bytes,
        .has_mount = operation->client < run->cluster->options.mounts,
        .has_library = operation->client >= run->cluster->options.mounts && run->cluster->options.has_libdfs,
        .is_posix =
            operation->client < run->cluster->options.mounts && operation->client < run->cluster->options.mount.posix,
        .has_all_calls = has_all_calls,
        .script = script[0] != '\0' ? script : NULL};
}

void sim_calls_begin(struct sim_calls *calls, struct sim_operation *operation)
{
    struct process *process = dfs_alloc_zero(sizeof *process);
    const struct dfs_m_make make = {
        .path = dfs_text_of(operation->path->name), .kind = DFS_KIND_FOLDER, .attributes = {.mode = 0755}};

    process->calls = calls;
    process->operation = operation;
    process->library =
        (struct sim_library){.cluster = calls->run->cluster, .client = operation->client, .pool = &calls->written};
    process->directory_index = directory_index(calls, operation->path->name);
    process->directory = calls->directories[process->directory_index];
    process->host = host_number(process->directory, (struct life){operation->client, sim_host_lives(host_of(process))});
    process->chooser = chooser_of(calls->run, operation);
    process->directory->names = spellings[process->chooser.has_all_calls && process->chooser.style_seed % 3 == 0];
    process->request.kind = SIM_POSIX_MKDIR;
    process->call = (struct sim_call){.kind = SIM_CALL_MKDIR,
                                      .done = on_done,
                                      .step_begins = on_step_begins,
                                      .step_ends = on_step_ends,
                                      .arg = process};
    (void)snprintf(process->call.path, sizeof process->call.path, "%s", operation->path->name);
    if (process->chooser.is_posix)
        give_identity(process);
    dfs_list_push(&calls->processes, &process->link);
    if (process->chooser.has_mount)
        sim_kernel_call(calls->kernels[operation->client], &process->call);
    else
        send_command(process, DFS_CLIENT_MAKE, &make, sizeof make);
}

void sim_calls_down(struct sim_calls *calls, uint32_t client)
{
    dfs_list_each(at, &calls->processes)
    {
        struct process *process = dfs_container_of(at, struct process, link);
        const enum sim_posix_kind kind = process->request.kind;

        if (process->operation == NULL || process->operation->client != client)
            continue;
        if (kind == SIM_POSIX_SLEEP) {
            process->operation = NULL;
            continue;
        }
        if (kind >= SIM_POSIX_PUT && kind != SIM_POSIX_PURGE)
            (void)add_step(process, kind, SIM_POSIX_CRASHED, 0);
        if (process->has_begun)
            end_call(process, SIM_POSIX_CRASHED, DFS_ABORTED);
        process_free(process);
    }
}

void sim_calls_directories(const struct sim_calls *calls, void (*each)(void *arg, const char *path), void *arg)
{
    for (size_t i = 0; i < calls->directories_count; i++)
        each(arg, calls->directories[i]->path);
}

static bool is_complete(struct sim_calls *calls, const struct directory *directory)
{
    dfs_list_each(at, &calls->processes)
    {
        const struct process *process = dfs_container_of(at, struct process, link);

        if (process->directory == directory && process->has_begun && process->request.kind != SIM_POSIX_SLEEP)
            return false;
    }
    return true;
}

static void check_directory(struct sim_run *run, struct directory *directory)
{
    static const struct {
        const char *name;
        enum sim_posix_verdict (*check)(const struct sim_posix_history *, struct sim_posix_violation *);
    } checkers[] = {{"posix_names", sim_posix_check_names},
                    {"posix_data", sim_posix_check_data},
                    {"posix_data", sim_posix_check_attributes},
                    {"posix_data", sim_posix_check_times},
                    {"locks", sim_posix_check_locks}};
    struct sim_posix_history *history = &directory->history;

    history->has_timed_commits = run->scenario->cluster.mount.timed_commit;
    history->faults_from = first_fault_at(run);
    sim_nemesis_each(run->nemesis, note_skew, &history->skews_from);
    history->delays_from = is_prompt(run->scenario) ? history->faults_from : 0;
    for (size_t i = 0; i < sizeof checkers / sizeof checkers[0]; i++) {
        struct sim_posix_violation violation;

        if (sim_scenario_without(run->scenario, checkers[i].name) != NULL)
            continue;
        const enum sim_posix_verdict verdict =
            directory->is_overcrowded ? SIM_POSIX_UNDECIDED : checkers[i].check(history, &violation);

        if (verdict == SIM_POSIX_UNDECIDED)
            SIM_NOTHING(run, SIM_OF_AUDIT, checkers[i].name,
                        "the checker %s could not verify the calls in \"%s\": too many hosts used that "
                        "directory, or too many calls have an unknown outcome; use fewer clients or faults",
                        checkers[i].name, directory->path);
        if (verdict == SIM_POSIX_VIOLATED)
            sim_run_violation(run, checkers[i].name,
                              run->cluster->clients[directory->hosts[history->calls[violation.call].host].client].host,
                              "in \"%s\", %s", directory->path, violation.text);
    }
}

static void note_losses(const struct sim_calls *calls, struct directory *directory)
{
    struct sim_posix_history *history = &directory->history;

    for (const struct sim_posix_call *call = history->calls; call < history->calls + history->calls_count; call++) {
        const uint32_t client = directory->hosts[call->host].client;

        if (client < calls->run->cluster->options.mounts &&
            SIM_EXEMPT(calls->run, POSIX_WRITE_BEHIND,
                       call->ended + calls->run->zero >= sim_kernel_lost_since(calls->kernels[client])))
            history->losses_from = dfs_time_min(history->losses_from, call->ended);
    }
}

static bool is_checked(const struct sim_calls *calls)
{
    return !calls->run->options.no_checkers && calls->directories_count > 0 &&
           !SIM_EXEMPT(calls->run, POSIX_LOST_CHANGES, sim_nemesis_may_have_lost_changes(calls->run->nemesis));
}

/* The expectation `verified` is decided before the calls are checked. */
static void announce_gap(struct sim_run *run, void *calls, bool settled)
{
    (void)run, (void)settled, (void)is_checked(calls);
}

static void check_all(struct sim_run *run, void *state)
{
    struct sim_calls *calls = state;

    if (!is_checked(calls))
        return;
    for (size_t i = 0; i < calls->directories_count; i++) {
        struct directory *directory = calls->directories[i];

        note_losses(calls, directory);
        if (is_complete(calls, directory))
            check_directory(run, directory);
        else if (run->scenario->cluster.mount.hard && run->unread_count > 0) /* the audit has judged that loss */
            SIM_UNCHECKED(run, "calls",
                          "the calls in \"%s\" were not checked, because a hard mount waits for a lost file",
                          directory->path);
        else if (run->settled) /* otherwise the run is stuck already */
            sim_run_verdict(run, SIM_STUCK, "the files in \"%s\" could not be read back", directory->path);
    }
}

static void note_operation(struct sim_calls *calls, struct client *client, const struct dfs_id *operation)
{
    for (size_t i = 0; i < calls->operations_count; i++) {
        if (dfs_id_equal(&calls->operations[i], operation)) {
            client->repeated_at = sim_run_time(calls->run);
            return;
        }
    }
    calls->operations = dfs_realloc_array(calls->operations, calls->operations_count + 1, sizeof *calls->operations);
    calls->operations[calls->operations_count++] = *operation;
}

static void on_sent(struct sim_run *run, void *state, const struct sim_seen *seen, unsigned when)
{
    struct sim_calls *calls = state;
    const struct sim_node *node = sim_host_user(seen->message->from);

    (void)when;
    if (seen->body == NULL || node->role != DFS_ROLE_CLIENT || calls->directories_count == 0)
        return;
    struct client *client = &calls->clients[node - run->cluster->clients];

    if (seen->number == DFS_MSG_PUT_COMMIT) {
        client->has_spilled |=
            ((const struct dfs_m_put_commit *)seen->body)->edit.kind == DFS_EDIT_SPILL && sim_mount_needs_spill(node);
    } else if (seen->number == DFS_MSG_PUT_OPEN) {
        const struct dfs_m_put_open *open = seen->body;

        client->has_streamed |= open->at != 0 && open->size_bytes == DFS_SIZE_UNKNOWN && open->composed == 0;
    } else if (seen->number == DFS_MSG_MAKE) {
        note_operation(calls, client, &((const struct dfs_m_make *)seen->body)->operation);
    } else if (seen->number == DFS_MSG_MAKE_SPECIAL) {
        note_operation(calls, client, &((const struct dfs_m_make_special *)seen->body)->operation);
    } else if (seen->number == DFS_MSG_LINK) {
        note_operation(calls, client, &((const struct dfs_m_link *)seen->body)->operation);
    } else if (seen->number == DFS_MSG_MOVE) {
        note_operation(calls, client, &((const struct dfs_m_move *)seen->body)->operation);
    } else {
        note_operation(calls, client, &((const struct dfs_m_remove *)seen->body)->operation);
    }
}

static void on_status(struct sim_run *run, void *state, const struct sim_seen *seen, unsigned when)
{
    const struct sim_node *node = sim_host_user(seen->message->to);
    const struct dfs_m_status *reply = seen->body;
    struct sim_calls *calls = state;

    (void)when;
    if (reply == NULL || reply->status != DFS_PRECONDITION_FAILED || node->role != DFS_ROLE_CLIENT)
        return;
    struct client *client = &calls->clients[node - run->cluster->clients];

    client->has_lost_stream = client->has_streamed;
}

struct sim_calls *sim_calls_new(struct sim_run *run, struct sim_kernel *const *kernels,
                                void (*ended)(void *arg, struct sim_operation *operation, enum dfs_status status),
                                void *arg)
{
    static const struct sim_message_hook messages[] = {
        {DFS_MSG_PUT_OPEN, SIM_SENT, on_sent}, {DFS_MSG_PUT_COMMIT, SIM_SENT, on_sent},
        {DFS_MSG_MAKE, SIM_SENT, on_sent},     {DFS_MSG_MAKE_SPECIAL, SIM_SENT, on_sent},
        {DFS_MSG_LINK, SIM_SENT, on_sent},     {DFS_MSG_MOVE, SIM_SENT, on_sent},
        {DFS_MSG_REMOVE, SIM_SENT, on_sent},   {DFS_MSG_STATUS, SIM_DELIVERED, on_status}};
    static const struct sim_hooks hooks = {.messages = messages,
                                           .messages_count = sizeof messages / sizeof messages[0],
                                           .end = announce_gap,
                                           .finish = check_all};
    struct sim_calls *calls = dfs_alloc_zero(sizeof *calls);

    *calls = (struct sim_calls){.run = run, .kernels = kernels, .ended = ended, .arg = arg};
    dfs_list_init(&calls->processes);
    dfs_buf_pool_init(&calls->written, SIM_POSIX_BYTES_MAX * (size_t)SIM_CLIENTS_MAX);
    if (sim_scenario_mounts(run->scenario) > 0) {
        sim_run_listen(run, "calls", &hooks, calls);
        calls->outages = sim_outages_watch(run);
    }
    return calls;
}

void sim_calls_free(struct sim_calls *calls)
{
    if (calls == NULL)
        return;
    dfs_list_each(at, &calls->processes) process_free(dfs_container_of(at, struct process, link));
    for (size_t i = 0; i < calls->directories_count; i++) {
        sim_posix_history_close(&calls->directories[i]->history);
        dfs_free(calls->directories[i]);
    }
    dfs_free(calls->directories);
    dfs_free(calls->operations);
    dfs_buf_pool_close(&calls->written);
    dfs_free(calls);
}
