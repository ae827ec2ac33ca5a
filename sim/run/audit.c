#include "sim/run/audit_internal.h"

#include "core/base/mem.h"
#include "sim/run/audit_folders.h"
#include "sim/run/audit_fsck.h"

/* The checkers of names and of programs judge these reads. */
static void read_as_programs(struct sim_run *run, const struct sim_audit_readers *readers)
{
    if (readers->untouched && sim_copies_has_forged(run))
        sim_audit_fsck(run, readers->clients[0]); /* before reads remind the leader of what it should still know */
    if (run->ledger.has_folders)
        sim_audit_folders(run, readers->clients[0]);
    if (sim_scenario_mounts(run->scenario) > 0)
        sim_audit_read_mount(run, readers->clients[0]);
}

/* Only a leader knows where the trash of a renamed directory is. A settled cluster lacks one only during a handover. */
static void await_leader(struct sim_run *run)
{
    const dfs_time_ns limit = sim_run_time(run) + SIM_AUDIT_ANSWER_NS;

    while (sim_audit_namespace(run) == NULL && sim_run_time(run) < limit && sim_audit_wait(run))
        continue;
}

void sim_audit(struct sim_run *run, enum sim_audit_pass pass)
{
    struct sim_audit_readers readers;

    if (pass == SIM_AUDIT_LAST) {
        sim_audit_readers_console(run, &readers);
    } else {
        sim_audit_readers_choose(run, &readers);
        sim_audit_readers_log_in(run, &readers);
    }
    const bool is_thorough = pass == SIM_AUDIT_CURRENT && run->settled && readers.count > 0;

    if (is_thorough)
        read_as_programs(run, &readers);
    if (pass == SIM_AUDIT_TRASH && run->settled && readers.count > 0)
        await_leader(run);
    struct sim_audit_list list = sim_audit_list(run, pass);

    sim_audit_read(run, &readers, &list);
    sim_audit_judge(run, pass, &readers, &list);
    dfs_free(list.at);
    if (pass != SIM_AUDIT_CURRENT)
        sim_audit_snapshots(run, pass == SIM_AUDIT_TRASH);
    if (is_thorough && readers.untouched)
        sim_audit_fsck(run, readers.clients[0]);
}
