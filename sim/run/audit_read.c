/* Chooses the clients of the audit, and reads its list. */
#include "sim/run/audit_internal.h"

#include "core/base/mem.h"
#include "sim/nemesis/lasting.h"
#include "sim/nemesis/nemesis.h"
#include "sim/operator/console.h"
#include "sim/workload/workload.h"

/* How many reads run at a time. */
#define READS_MAX 32

/* How many clients with a fault read at the end, if all have one. */
#define TOUCHED_READERS_MAX 4

#define CONSOLE_NUMBER 15 /* the operator uses lower ones */

bool sim_audit_wait(struct sim_run *run)
{
    return sim_world_run(run->world, sim_world_now(run->world) + SIM_AUDIT_SLICE_NS) != SIM_END_BUDGET;
}

static void on_reached(void *arg, const struct dfs_client_result *result)
{
    bool *reached = arg;

    *reached = result != NULL && result->status != DFS_UNREACHABLE && result->status != DFS_TIMEOUT &&
               result->status != DFS_UNAVAILABLE;
}

/* Whether metadata answers this client. */
static bool reaches_metadata(struct sim_run *run, uint32_t client)
{
    static const struct dfs_m_list ask = {.limit = DFS_LIST_PAGE_MAX};
    const dfs_duration_ns patience =
        SIM_AUDIT_ANSWER_NS + 2 * (dfs_duration_ns)run->cluster->options.settings.request_timeout_ns;
    bool reached = false;

    if (!sim_workload_question(run->workload, client, DFS_CLIENT_LIST, &ask, sizeof ask, on_reached, &reached))
        return false;
    for (dfs_time_ns waited = 0; !reached && waited < patience && sim_audit_wait(run);)
        waited += SIM_AUDIT_SLICE_NS;
    sim_workload_question_drop(run->workload);
    return reached;
}

/* Chooses clients without a fault. If there are none, it takes those that metadata still answers, for example over a
 * slow or lossy link. */
void sim_audit_readers_choose(struct sim_run *run, struct sim_audit_readers *readers)
{
    const uint32_t first = 2 + run->cluster->options.data;
    const bool has_lost_accounts = sim_lasting_is_wiped(run, sim_host_index(run->cluster->auth_primary->host));

    *readers = (struct sim_audit_readers){.untouched = run->settled && !has_lost_accounts};
    for (uint32_t i = 0; i < run->cluster->options.clients && !sim_nemesis_touches_metadata(run->nemesis, 0); i++) {
        if (!sim_nemesis_touches(run->nemesis, first + i, 0))
            readers->clients[readers->count++] = i;
    }
    if (readers->count > 0)
        return;
    readers->untouched = false;
    for (uint32_t i = 0; i < run->cluster->options.clients && readers->count < TOUCHED_READERS_MAX; i++) {
        if (reaches_metadata(run, i))
            readers->clients[readers->count++] = i;
    }
}

/* Logs in clients whose token has expired, and leaves out those that cannot. Reads without a token prove nothing about
 * files. */
void sim_audit_readers_log_in(struct sim_run *run, struct sim_audit_readers *readers)
{
    uint32_t able = 0;

    for (dfs_time_ns waited = 0; waited < SIM_AUDIT_ANSWER_NS; waited += SIM_AUDIT_SLICE_NS) {
        bool waits = false;

        for (uint32_t i = 0; i < readers->count; i++)
            waits |= sim_workload_login(run->workload, readers->clients[i]);
        if (!waits || !sim_audit_wait(run))
            break;
    }
    for (uint32_t i = 0; i < readers->count; i++) {
        if (!sim_workload_login(run->workload, readers->clients[i]))
            readers->clients[able++] = readers->clients[i];
    }
    if (able == 0 && readers->count > 0 && run->settled && run->verdict == SIM_PASS)
        SIM_NOTHING(run, SIM_OF_AUDIT, "files",
                    "no client could log in to read the files back: the auth server is not responding");
    readers->count = able;
}

/* What programs have closed is read by programs. The model of what they may see judges it (sim/model/closes.h). */
void sim_audit_read_mount(struct sim_run *run, uint32_t client)
{
    dfs_time_ns limit = sim_run_time(run) + SIM_AUDIT_PATIENCE_NS;

    sim_workload_read_closed(run->workload, client);
    for (size_t running; (running = sim_workload_running(run->workload)) > 0 && sim_run_time(run) < limit;) {
        if (!sim_audit_wait(run))
            return;
        if (sim_workload_running(run->workload) < running)
            limit = sim_run_time(run) + SIM_AUDIT_PATIENCE_NS;
    }
}

/* The final steps may have unmounted or stopped the clients of the scenario, so a new host reads. */
void sim_audit_readers_console(struct sim_run *run, struct sim_audit_readers *ret_readers)
{
    static const struct dfs_client_token admin = {.token = "", .user = "admin", .secret = "password-admin"};
    static const struct dfs_m_list probe = {.limit = 1};

    *ret_readers = (struct sim_audit_readers){.count = 0};
    if (sim_audit_namespace(run) == NULL)
        return;
    run->auditor = dfs_alloc_zero(sizeof *run->auditor);
    sim_console_open(run->auditor, run, "auditor", CONSOLE_NUMBER);
    (void)sim_console_call(run->auditor, DFS_CLIENT_SET_TOKEN, &admin, sizeof admin);
    if (sim_console_call(run->auditor, DFS_CLIENT_LIST, &probe, sizeof probe) != DFS_OK)
        return;
    ret_readers->console = run->auditor;
    ret_readers->untouched = run->scenario->script[0] == '\0'; /* the nemesis does not know the faults of a script */
}

void sim_audit_free(struct sim_run *run)
{
    if (run->auditor != NULL)
        sim_console_close(run->auditor);
    dfs_free(run->auditor);
}

static bool needs_read(const struct sim_audit_file *file)
{
    return !file->is_forgotten && !file->is_unsampled;
}

/* The client verifies the checksums. The writers' own models have compared the bytes. */
static void read_by_console(struct sim_console *console, struct sim_audit_list *list)
{
    for (size_t n = 0; n < list->count; n++) {
        struct sim_audit_file *file = &list->at[n];

        const struct dfs_client_get get = {.path = file->path->name,
                                           .version = file->trashed,
                                           .sink = console->commands + 1,
                                           .last = DFS_SIZE_UNKNOWN,
                                           .skips_holes = true};

        if (!needs_read(file))
            continue;
        file->status = sim_console_call(console, DFS_CLIENT_GET, &get, sizeof get);
        file->is_asked = true;
        file->is_answered = !console->is_busy;
    }
    (void)sim_console_call(console, DFS_CLIENT_CLOSE, NULL, 0);
}

static void read_begin(struct sim_run *run, const struct sim_audit_readers *readers, struct sim_audit_file *file)
{
    const uint32_t client = readers->clients[(file->path->number - 1) % readers->count];

    file->get = needs_read(file) ? sim_workload_get(run->workload, client, file->path->name, file->trashed) : NULL;
    file->is_asked = file->get != NULL;
    if (file->is_asked)
        file->get->listed = file->listed;
}

/* The ledger compares the bytes. */
static void read_by_clients(struct sim_run *run, const struct sim_audit_readers *readers, struct sim_audit_list *list)
{
    /* Preloaded files may be so large that many at a time would take too long each. */
    const size_t reads_max = run->files_held > 0 ? readers->count : READS_MAX;
    dfs_time_ns limit = sim_run_time(run) + SIM_AUDIT_PATIENCE_NS;
    struct sim_audit_file *running[SIM_CLIENTS_MAX + READS_MAX];
    size_t count = 0;
    size_t next = 0;

    for (;;) {
        for (size_t i = count; i-- > 0;) {
            if (running[i]->get->answered_at == DFS_NEVER)
                continue;
            running[i]->is_answered = true;
            running[i]->status = running[i]->get->status;
            running[i] = running[--count];
            limit = sim_run_time(run) + SIM_AUDIT_PATIENCE_NS; /* with little bandwidth, the others take as long */
        }
        for (; next < list->count && count < reads_max; next++) {
            read_begin(run, readers, &list->at[next]);
            if (list->at[next].is_asked)
                running[count++] = &list->at[next];
        }
        if (count == 0 || sim_run_time(run) >= limit || !sim_audit_wait(run))
            return;
    }
}

void sim_audit_read(struct sim_run *run, const struct sim_audit_readers *readers, struct sim_audit_list *list)
{
    if (readers->console != NULL && list->count > 0)
        read_by_console(readers->console, list);
    else if (readers->count > 0)
        read_by_clients(run, readers, list);
}
