/* The list of changes, and its rollbacks. */
#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/meta/journal/journal.h"
#include "core/meta/server/server.h"
#include "sim/history/internal.h"
#include "sim/world/listen.h"

#include <string.h>

static const struct sim_tree_answer accepted = {.status = DFS_OK};

/* Without directories each path is a register, and the checker has another name. */
void sim_history_violation(struct sim_history *history, const struct sim_tree_request *request, const char *text)
{
    struct sim_run *run = history->run;
    const char *checker = run->ledger.has_folders ? "tree" : "linearizable";
    const struct sim_host *host = sim_cluster_meta_host(run->cluster);

    if (history->has_failed || run->options.no_checkers)
        return;
    history->has_failed = true;
    if (request == NULL) {
        sim_run_violation(run, checker, host, "%s", text);
        return;
    }
    const struct sim_tree_request kept = sim_history_keep(history, request);

    sim_run_violation(run, checker, host, "\"%s %.100s%s%.100s\" (inode %llu) %s", sim_history_verb_name(kept.verb),
                      kept.path.at, kept.to_path.count > 0 ? " > " : "", kept.to_path.at, (unsigned long long)kept.at,
                      text);
}

/* Changes ---------------------------------------------------------------------------------------------------------- */

static struct sim_tree_choice choose(void *arg, struct dfs_text path, bool is_folder)
{
    struct sim_history *history = arg;

    if (*history->next_choice == NULL)
        *history->next_choice = sim_history_alloc(history, sizeof(struct sim_chosen));
    struct sim_chosen *chosen = *history->next_choice;

    if (history->leader != NULL)
        chosen->choice = sim_leader_choice(history->leader, path, is_folder);
    history->next_choice = &chosen->next;
    return chosen->choice;
}

static void on_named(void *arg, const struct sim_tree_choice *version, struct dfs_text path, bool has_name)
{
    struct sim_history *history = arg;

    if (history->next_effect == NULL)
        return;
    struct sim_effect *effect = *history->next_effect = sim_history_alloc(history, sizeof *effect);

    *effect = (struct sim_effect){.file = version->file,
                                  .version = version->version,
                                  .size_bytes = version->size_bytes,
                                  .path = sim_tree_names_keep(&history->names, path.at, path.count),
                                  .has_name = has_name};
    history->next_effect = &effect->next;
}

struct sim_decided *sim_history_decided(struct sim_history *history, const struct dfs_id *id)
{
    struct sim_decided *decided = dfs_map_find(&history->decided, id);

    if (decided == NULL) {
        decided = sim_history_alloc(history, sizeof *decided);
        decided->id = *id;
        dfs_map_insert(&history->decided, decided);
    }
    return decided;
}

struct sim_tree_request sim_history_keep(struct sim_history *history, const struct sim_tree_request *request)
{
    struct sim_tree_request kept = *request;
    struct dfs_text *const texts[] = {&kept.path, &kept.to_path, &kept.required, &kept.consumed, &kept.exact.xattrs};

    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
        texts[i]->at = sim_tree_names_keep(&history->names, texts[i]->at, texts[i]->count);
    return kept;
}

void sim_history_judge(struct sim_history *history, const struct sim_tree_request *request,
                       const struct sim_tree_answer *answer)
{
    struct dfs_why why;
    char text[sizeof why.text + 64];

    if (sim_tree_judge(&history->tree, request, answer, &why))
        return;
    (void)snprintf(text, sizeof text, "got the response %s, but %s", dfs_status_name(answer->status), why.text);
    sim_history_violation(history, request, text);
}

static void apply(struct sim_history *history, struct sim_change *change, const struct sim_tree_answer *answer)
{
    const enum sim_tree_verb verb = change->request.verb;

    history->changes = dfs_grow_array(history->changes, history->count, sizeof(struct sim_change *));
    history->changes[history->count++] = change;
    history->next_choice = &change->choices;
    sim_history_judge(history, &change->request, answer);
    if (change->has_outcome)
        sim_history_decided(history, &change->request.operation)->change = change;
    if (verb == SIM_TREE_RENAME || verb == SIM_TREE_UNLINK || verb == SIM_TREE_MOVE || verb == SIM_TREE_REMOVE)
        history->removal = change->has_outcome ? change : history->removal;
}

/* Listeners look the details up in the leader, which is the author of the change even if another server has claimed the
 * term meanwhile. */
static void tell_changed(const struct sim_history *history, const struct dfs_meta *author,
                         const struct sim_change *change)
{
    struct sim_cluster *cluster = history->run->cluster;
    struct sim_host *const claimer = cluster->claimer;

    for (uint32_t i = 0; i < sim_cluster_metas(cluster) && claimer != NULL; i++) {
        if (sim_host_machine(sim_cluster_meta_node(cluster, i)->host) == author)
            cluster->claimer = sim_cluster_meta_node(cluster, i)->host;
    }
    sim_tell_changed(history->run, change);
    cluster->claimer = claimer;
}

struct sim_change *sim_history_add(struct sim_history *history, const struct dfs_meta *leader,
                                   const struct sim_change *change, const struct sim_tree_answer *answer)
{
    struct sim_change *added = memcpy(sim_history_alloc(history, sizeof *added), change, sizeof *added);

    added->request = sim_history_keep(history, &change->request);
    added->previous = sim_history_last(history);
    added->index = history->count;
    added->version = answer->version;
    added->at = sim_world_now(history->run->world);
    history->epoch->last = added;
    history->leader = leader;
    history->next_effect = &added->effects;
    apply(history, added, answer);
    history->leader = NULL;
    history->next_effect = NULL;
    tell_changed(history, leader, added);
    return added;
}

void sim_history_preload(struct sim_history *history, const char *path, const struct dfs_id *file, uint64_t version,
                         uint64_t size_bytes)
{
    const struct sim_change change = {
        .request = {.verb = SIM_TREE_COMMIT, .operation = *file, .path = dfs_text_of(path), .size_bytes = size_bytes},
        .is_acknowledged = true};

    (void)sim_history_add(history, sim_cluster_meta(history->run->cluster), &change,
                          &(struct sim_tree_answer){.version = version});
}

/* Leaders ---------------------------------------------------------------------------------------------------------- */

/* The ledger can only rely on what the new leader has. */
static void correct_ledger(struct sim_history *history)
{
    struct sim_ledger *ledger = &history->run->ledger;

    sim_ledger_roll_back(ledger, sim_world_now(history->run->world));
    for (size_t i = 0; i < ledger->paths_count && !ledger->has_folders; i++) {
        const struct sim_tree_inode *inode = sim_history_file(history, ledger->paths[i]->name);

        ledger->paths[i]->floor_version = inode != NULL ? inode->is.version : 0;
        ledger->paths[i]->floor_present = inode != NULL;
    }
}

static void replay(struct sim_history *history, struct sim_change *last)
{
    const struct sim_tree_owner owner = {history, choose, on_named};
    const size_t count = last == NULL ? 0 : last->index + 1;
    struct sim_change **changes = dfs_alloc_zero_array(count + 1, sizeof(struct sim_change *));

    for (struct sim_change *at = last; at != NULL; at = at->previous)
        changes[at->index] = at;
    history->changes = NULL;
    history->count = 0;
    history->removal = NULL;
    sim_tree_init(&history->tree, &owner);
    for (size_t i = 0; i < count; i++)
        apply(history, changes[i], &accepted);
    dfs_free(changes);
}

static void roll_back(struct sim_history *history, struct sim_change *last)
{
    struct sim_run *run = history->run;
    struct sim_change **before = history->changes;
    const size_t count = history->count;
    size_t kept = count;
    bool is_visible = run->ledger.revoked_at != 0;

    sim_tree_close(&history->tree);
    replay(history, last);
    for (; kept > 0 && !sim_history_has(history, before[kept - 1]); kept--)
        is_visible |= sim_change_counts(before[kept - 1]);
    /* Damage to the end of a local journal looks like a torn write. */
    history->is_journal_replaced |= run->cluster->log == NULL && sim_host_set_has(&run->destroyed, 1);
    if (history->is_journal_replaced)
        history->told_version = 0;
    else if (kept < history->promised)
        sim_history_violation(history, &before[kept]->request, "was reported to a client, but the new leader lacks it");
    history->tree.newest = dfs_max(history->tree.newest, history->told_version);
    history->promised = dfs_min(history->promised, kept);
    history->durable = dfs_min(history->durable, kept);
    if (is_visible || kept < history->count)
        correct_ledger(history);
    sim_tell_rolled_back(
        run, &(struct sim_rollback){count > 0 ? before + kept : NULL, count - kept, history->is_journal_replaced});
    dfs_free(before);
}

static void on_began(void *arg, const struct dfs_meta *meta, uint64_t mark, uint64_t batch)
{
    struct sim_history *history = arg;
    const struct sim_epoch *parent = history->epoch;

    if (meta != sim_host_machine(sim_cluster_meta_host(history->run->cluster)))
        return; /* another server has claimed the journal since */
    while (parent->mark != mark && parent->older != NULL)
        parent = parent->older;
    if (parent->unseen_batch != 0 && parent->unseen_batch <= batch && !history->has_failed) {
        history->has_failed = true;
        SIM_UNCHECKED(history->run, "history",
                      "a leader has inherited the changes of a deposed one, so later replies were not compared with "
                      "the model");
    }
    struct sim_change *last = parent->last;
    struct sim_epoch *epoch = sim_history_alloc(history, sizeof *epoch);

    while (last != NULL && last->index >= parent->inherited && last->batch > batch)
        last = last->previous;
    *epoch = (struct sim_epoch){meta->mark, last == NULL ? 0 : last->index + 1, last, .older = history->epoch};
    history->epoch = epoch;
    history->is_compared = false;
    if (last != sim_history_last(history))
        roll_back(history, last);
}

bool sim_history_is_leader(const struct sim_history *history, const struct dfs_meta *meta)
{
    if (meta == NULL || meta->phase == META_BOOTING || meta->phase == META_FOLLOWING || meta->journal->failed)
        return false;
    /* With the stream, what the leader journals after another's claim can survive, unless that one takes over. */
    const bool may_append = meta == sim_host_machine(sim_cluster_meta_host(history->run->cluster)) ||
                            (meta->lead->has_led && meta_lead_streams(meta->lead));

    return may_append && meta->mark == history->epoch->mark;
}

static void compare(struct sim_run *run, void *arg)
{
    const struct dfs_meta *meta = sim_cluster_meta(run->cluster);
    struct sim_history *history = arg;
    struct dfs_why why;
    char text[sizeof why.text + 64];

    if (!sim_history_is_leader(history, meta) || !dfs_meta_is_ready(meta) || run->zero == DFS_NEVER)
        return;
    history->is_compared = true;
    if (sim_leader_has_tree(meta, &history->tree, &why))
        return;
    (void)snprintf(text, sizeof text, "the leader's namespace differs from the history: %s", why.text);
    sim_history_violation(history, NULL, text);
}

static void after_step(struct sim_run *run, void *arg, struct sim_host *host, const struct dfs_event *event,
                       dfs_time_ns deadline)
{
    const struct dfs_meta *meta = sim_host_machine(host);
    struct sim_history *history = arg;

    (void)event, (void)deadline;
    while (history->durable < history->count && sim_history_is_leader(history, meta) &&
           history->changes[history->durable]->batch <= meta->journal->synced)
        history->changes[history->durable++]->is_durable = true;
    if (!history->is_compared)
        compare(run, history);
}

static void on_fault(struct sim_run *run, void *arg, size_t index, const struct sim_fault *fault, struct sim_host *host,
                     bool begins)
{
    struct sim_history *history = arg;

    (void)index, (void)begins;
    if (run->cluster->log != NULL)
        history->is_journal_replaced |= fault->kind == SIM_FAULT_JOURNAL && fault->journal == SIM_JOURNAL_PUT_BACK;
    else if (fault->kind == SIM_FAULT_START_ON && fault->disk == SIM_START_OLDER)
        history->is_journal_replaced |= host == run->cluster->meta.host;
}

/* The listener ----------------------------------------------------------------------------------------------------- */

static void close_history(struct sim_run *run, void *arg)
{
    struct sim_history *history = arg;

    (void)run;
    sim_tree_close(&history->tree);
    dfs_map_close(&history->decided);
    dfs_map_close(&history->replies);
    sim_tree_names_close(&history->names);
    dfs_free(history->changes);
}

#define SENT(NAME) {DFS_MSG_##NAME, SIM_SENT | SIM_BLIND, sim_history_on_sent}
static const struct sim_message_hook replies[] = {
    SENT(STATUS),   SENT(PUT_DONE),  SENT(CHANGED),   SENT(MADE),        SENT(LOOKED),       SENT(XATTRS_DONE),
    SENT(GET_PLAN), SENT(STAT_DONE), SENT(LIST_PAGE), SENT(FOLDER_PAGE), SENT(OBJECTS_PAGE),
};

static void on_expiring(void *arg, const struct dfs_meta *meta, const struct meta_early_expiry *expiry)
{
    struct sim_history *history = arg;

    if (sim_history_is_leader(history, meta))
        sim_tell_expiring(history->run, expiry);
}

struct sim_history *sim_history_new(struct sim_run *run)
{
    static const struct sim_hooks hooks = {.close = close_history,
                                           .messages = replies,
                                           .messages_count = sizeof replies / sizeof replies[0],
                                           .steps = 1u << DFS_ROLE_META,
                                           .after_step = after_step,
                                           .fault = on_fault,
                                           .finish = compare};
    struct sim_history *history = sim_listeners_add_owned(run, "history", &hooks, sizeof *history);

    history->run = run;
    history->observer = (struct meta_observer){
        history, on_began, sim_history_on_deciding, sim_history_on_appended, sim_history_on_replied, on_expiring};
    history->is_journal_replaced = run->scenario->script[0] != '\0'; /* it changes disks without a fault */
    sim_tree_names_init(&history->names);
    dfs_map_init(&history->decided, 0, sizeof(struct dfs_id), 0);
    dfs_map_init(&history->replies, 0, 2 * sizeof(uint64_t), 0);
    history->epoch = sim_history_alloc(history, sizeof *history->epoch);
    replay(history, NULL);
    run->cluster->observer = &history->observer;
    return history;
}

void sim_history_invalidate(struct sim_history *history)
{
    history->has_failed = true;
    SIM_UNCHECKED(history->run, "history",
                  "the script has changed records of the journal, so later replies were not compared with the model");
}

void sim_history_begin_unknown(struct sim_history *history)
{
    history->has_failed = true;
    SIM_UNCHECKED(history->run, "history", "the run began on a store, so replies were not compared with the model");
}

bool sim_history_is_valid(const struct sim_history *history)
{
    return !history->has_failed;
}

struct sim_change *const *sim_history_changes(const struct sim_history *history, size_t *ret_count)
{
    *ret_count = history->count;
    return history->changes;
}

bool sim_history_has(const struct sim_history *history, const struct sim_change *change)
{
    return change != NULL && change->index < history->count && history->changes[change->index] == change;
}

const struct sim_tree *sim_history_tree(const struct sim_history *history)
{
    return &history->tree;
}

const struct sim_tree_inode *sim_history_file(const struct sim_history *history, const char *path)
{
    const struct sim_tree_node *node = sim_tree_find(&history->tree, dfs_text_of(path), DFS_KIND_FILE);

    return node == NULL || node->inode->is_reserved ? NULL : node->inode;
}
