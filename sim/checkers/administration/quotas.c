/*
 * quotas: the usage of each directory and account equals a recount from versions and blocks, on standbys too. No
 * step of the leader raises a usage above its limit, except that a mount's commit may use a bounded headroom.
 *
 * The operator reports excess and unjust refusals under this name (sim/operator/quotas.h).
 */
#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/meta/server/server.h"
#include "core/meta/state/blockmap.h"
#include "core/meta/state/sessions.h"
#include "sim/checkers/checkers.h"
#include "sim/history/history.h"
#include "sim/world/exemptions.h"

#include <string.h>

#define UPLOADS ".s3/"

/* A quota of the leader after one of its steps. */
struct sample {
    uint64_t key; /* the number of a directory, or the key of an account */
    struct meta_usage usage;
    struct meta_limits limits;
    uint64_t overdrawn_bytes; /* the limit for a compaction or a mount's commit */
};

struct samples {
    struct sample *at;
    size_t count;
};

struct state {
    struct samples before; /* after the leader's previous step */
    bool has_quotas;       /* the scenario has set one */
    uint64_t steps;        /* of metadata servers */
    uint64_t check_at;
};

static bool is_equal(struct meta_usage a, struct meta_usage b)
{
    return a.files == b.files && a.bytes == b.bytes && a.trash_bytes == b.trash_bytes;
}

/* What a listing, or one of the trash, shows of it. */
static struct meta_usage listed(const struct meta_namespace *ns, const struct meta_version *version)
{
    if (version->path == 0 || (version->marks & (META_VERSION_HIDDEN | META_VERSION_RESERVED)) != 0)
        return (struct meta_usage){.files = 0};
    const struct meta_version *file =
        (version->file.flags & META_FILE_ALIAS) != 0 ? meta_namespace_entry(ns, version->entry) : version;
    const uint64_t bytes = file == NULL || (file->file.flags & META_FILE_LINK) != 0 ? 0 : file->size_bytes;

    return version->trash != 0 ? (struct meta_usage){.trash_bytes = bytes}
                               : (struct meta_usage){.files = 1, .bytes = bytes};
}

static bool directories_are_right(const struct meta_namespace *ns)
{
    struct meta_usage *sums = dfs_alloc_zero_array((size_t)ns->folders.pool.used + 1, sizeof *sums);
    const struct meta_version *version;
    const struct meta_folder *folder;
    bool is_right = true;

    for (meta_version_no number = 1; (version = meta_namespace_each(ns, &number)) != NULL;) {
        for (meta_path_no path = version->path; path != 0; path = folder->path) {
            folder = meta_folder_at(&ns->folders, meta_path_at(&ns->paths, path)->folder);
            meta_usage_add(&sums[folder->no], listed(ns, version), 1);
        }
    }
    for (meta_folder_no no = 0; is_right && (folder = meta_folders_each(&ns->folders, &no)) != NULL;)
        is_right = is_equal(sums[no], folder->usage) && (folder->quota == NULL || folder->made);
    dfs_free(sums);
    return is_right;
}

/* Each term is weighted by its account, so that one pass suffices and two errors do not cancel. */
static bool accounts_are_right(const struct dfs_meta *meta)
{
    const struct meta_namespace *ns = meta->ns;
    struct meta_usage balance = {.files = 0};
    uint64_t links = 0;
    const struct meta_account *account;
    const struct meta_version *version;

    for (meta_version_no number = 1; (version = meta_namespace_each(ns, &number)) != NULL;) {
        struct meta_usage usage = {.trash_bytes = listed(ns, version).trash_bytes};

        account = meta_version_account(ns, version);
        if (account == NULL)
            continue;
        if ((version->file.flags & META_FILE_ALIAS) != 0) {
            links += version->path != 0 ? account->key : 0;
            continue;
        }
        usage.files = version->path != 0 &&
                      (!meta_version_is_hidden(version) || meta_namespace_entry(ns, version->entry) == version);
        for (uint32_t i = 0; i < version->file.blocks_count; i++) {
            const meta_block_no block = meta_file_at(&version->file, i);

            usage.bytes += block != 0 ? meta_block_bytes(meta_blockmap_block(meta->map, block)) : 0;
        }
        meta_usage_add(&balance, usage, (int)(account->key % INT32_MAX));
    }
    for (account = meta_accounts_from(&ns->accounts, 0); account != NULL; account = meta_account_next(account)) {
        meta_usage_add(&balance, account->usage, -(int)(account->key % INT32_MAX));
        links -= account->links * account->key;
    }
    return links == 0 && is_equal(balance, (struct meta_usage){.files = 0});
}

static void check(struct sim_run *run, struct sim_host *host)
{
    const struct dfs_meta *meta = sim_host_is_up(host) ? sim_host_machine(host) : NULL;

    if (meta == NULL || (meta->phase != META_SERVING && meta->phase != META_FOLLOWING) || meta->ns->replaying)
        return;
    if (!directories_are_right(meta->ns))
        sim_run_violation(run, "quotas", host, "the usage of a directory differs from the sum of its files");
    if (!accounts_are_right(meta))
        sim_run_violation(run, "quotas", host, "the usage of an account differs from its versions and blocks");
}

static void add_sample(struct samples *samples, struct sample sample)
{
    samples->at = dfs_grow_array(samples->at, samples->count, sizeof *samples->at);
    samples->at[samples->count++] = sample;
}

static uint64_t overdrawn(struct meta_limits limits)
{
    return limits.bytes > UINT64_MAX / 2 ? UINT64_MAX : 2 * limits.bytes;
}

static struct samples samples_of(const struct meta_namespace *ns)
{
    struct samples samples = {.count = 0};

    for (const struct meta_folder *folder = meta_folders_limited_from(&ns->folders, 0); folder != NULL;
         folder = meta_folders_limited_from(&ns->folders, folder->number + 1))
        add_sample(&samples, (struct sample){folder->number, folder->usage, meta_folder_limits(folder),
                                             overdrawn(meta_folder_limits(folder))});
    for (const struct meta_account *account = meta_accounts_from(&ns->accounts, 0); account != NULL;
         account = meta_account_next(account)) {
        struct meta_limits limits = account->limits;

        /* A compaction stores data before it frees any. */
        limits.bytes = overdrawn(limits);
        if (meta_is_limited(account->limits))
            add_sample(&samples, (struct sample){account->key, account->usage, limits, limits.bytes});
    }
    return samples;
}

static bool has_grown_past(meta_total before, meta_total after, uint64_t limit_before, uint64_t limit_after)
{
    return after > before && after > limit_before && after > limit_after;
}

/* Parts and records of S3 uploads that a commit has discarded. They count as files until they are freed. */
static int64_t discarded_files(const struct meta_namespace *ns, uint64_t account_key)
{
    int64_t count = 0;
    char path[DFS_PATH_BYTES_MAX];

    for (meta_version_no number = 1; number <= ns->versions.used; number++) {
        const struct meta_version *version = meta_version_at(ns, number);
        const struct meta_account *account = version->path != 0 ? meta_version_account(ns, version) : NULL;

        if (account != NULL && account->key == account_key && meta_version_is_hidden(version) &&
            meta_path_write(ns, meta_version_path(ns, version), path) > strlen(UPLOADS))
            count += memcmp(path, UPLOADS, strlen(UPLOADS)) == 0;
    }
    return count;
}

static bool has_too_many_files(struct sim_run *run, const struct meta_namespace *ns, const struct sample *before,
                               const struct sample *after)
{
    if (!has_grown_past(before->usage.files, after->usage.files, before->limits.files, after->limits.files))
        return false;
    const bool is_replaced_part =
        !has_grown_past(before->usage.files, after->usage.files - discarded_files(ns, after->key), before->limits.files,
                        after->limits.files);

    return !SIM_EXEMPT(run, QUOTAS_DISCARDED_PART, SIM_MARK(run, PART_AT_FILE_QUOTA, is_replaced_part));
}

static void check_limits(struct sim_run *run, struct state *state, struct sim_host *host)
{
    const struct dfs_meta *meta = sim_host_machine(host);
    const struct samples now = dfs_meta_is_ready(meta) ? samples_of(meta->ns) : (struct samples){.count = 0};

    for (size_t i = 0; i < now.count; i++) {
        for (size_t k = 0; k < state->before.count; k++) {
            const struct sample *before = &state->before.at[k], *after = &now.at[i];

            if (before->key != after->key)
                continue;
            if (has_too_many_files(run, meta->ns, before, after) ||
                has_grown_past(before->usage.bytes, after->usage.bytes, before->limits.bytes, after->limits.bytes))
                sim_run_violation(run, "quotas", host,
                                  "a change was accepted that raises a usage above its quota, to %llu files and %llu "
                                  "bytes",
                                  (unsigned long long)after->usage.files, (unsigned long long)after->usage.bytes);
        }
    }
    dfs_free(state->before.at);
    state->before = now;
}

static void forget_samples(struct sim_run *run, void *arg)
{
    struct state *state = arg;

    (void)run;
    dfs_free(state->before.at);
    state->before = (struct samples){.count = 0};
}

static void on_leader(struct sim_run *run, void *arg, struct sim_host *host, enum sim_host_change change)
{
    (void)host, (void)change;
    forget_samples(run, arg);
}

static bool hides_object(const struct sim_change *change)
{
    const struct sim_tree_request *request = &change->request;
    bool has_left_key = false;

    for (const struct sim_effect *effect = change->effects; effect != NULL; effect = effect->next)
        has_left_key |= !effect->has_name && dfs_text_equal(dfs_text_of(effect->path), request->path);
    return has_left_key && request->verb == SIM_TREE_UNLINK && request->versions.named == 0 &&
           request->versions.added != 0;
}

/* Every edit has a session, but the history lacks it for an upload that began under another leader. */
static bool may_be_from_mount(const struct dfs_meta *meta, const struct sim_tree_request *request)
{
    const struct meta_session *session = meta_sessions_find(meta->sessions, request->session);

    return request->verb == SIM_TREE_EDIT && (request->session == 0 || (session != NULL && session->is_mount));
}

/* The delete marker of an existing object may exceed any quota, and a revived file that of its account. */
static void on_changed(struct sim_run *run, void *arg, const struct sim_change *change)
{
    struct state *state = arg;

    if (state->before.count == 0)
        return;
    const struct dfs_meta *meta = sim_host_machine(sim_cluster_meta_host(run->cluster));

    for (struct sample *sample = state->before.at; sample < state->before.at + state->before.count; sample++) {
        sample->usage.files += hides_object(change);
        if (may_be_from_mount(meta, &change->request))
            sample->limits.bytes = dfs_max(sample->limits.bytes, sample->overdrawn_bytes);
    }
    if (!change->request.revives)
        return;
    const struct meta_account *account =
        meta_version_account(meta->ns, meta_namespace_file(meta->ns, &change->request.operation));

    for (size_t i = 0; i < state->before.count; i++)
        state->before.at[i].usage.files += state->before.at[i].key == account->key;
}

static void on_fault(struct sim_run *run, void *arg, size_t index, const struct sim_fault *fault, struct sim_host *host,
                     bool begins)
{
    (void)run, (void)index, (void)host, (void)begins;
    ((struct state *)arg)->has_quotas |= fault->kind == SIM_FAULT_QUOTA;
}

/* A recount takes time in proportion to the state, so it is done ever more rarely. */
static void after_step(struct sim_run *run, void *arg, struct sim_host *host, const struct dfs_event *event,
                       dfs_time_ns deadline)
{
    struct state *state = arg;

    (void)event, (void)deadline;
    if (state->has_quotas && host == sim_cluster_meta_host(run->cluster))
        check_limits(run, state, host);
    if (++state->steps < state->check_at)
        return;
    state->check_at = state->steps + state->steps / 4 + run->files_held + 100;
    check(run, host);
}

static void finish(struct sim_run *run, void *arg)
{
    (void)arg;
    check(run, sim_cluster_meta_host(run->cluster));
}

const struct sim_checker sim_checker_quotas = {.name = "quotas",
                                               .state_bytes = sizeof(struct state),
                                               .hooks = {.close = forget_samples,
                                                         .metadata_changed = on_leader,
                                                         .fault = on_fault,
                                                         .changed = on_changed,
                                                         .steps = 1u << DFS_ROLE_META,
                                                         .after_step = after_step,
                                                         .finish = finish}};
