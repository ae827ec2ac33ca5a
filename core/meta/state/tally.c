#include "core/meta/state/tally.h"

#include "core/base/mem.h"

#include <string.h>

struct meta_usage meta_usage_of_name(const struct meta_version *version)
{
    if (!meta_version_is_public(version))
        return (struct meta_usage){.files = 0};
    return (struct meta_usage){.files = 1, .bytes = meta_version_is_regular(version) ? version->size_bytes : 0};
}

static struct meta_usage usage_now(const struct meta_version *version)
{
    const struct meta_usage usage = meta_usage_of_name(version);

    return version->trash == 0 ? usage : (struct meta_usage){.trash_bytes = usage.bytes};
}

static void add_above(struct meta_namespace *ns, meta_path_no path, struct meta_usage usage, int sign)
{
    while (path != 0) {
        struct meta_folder *folder = meta_folder_at(&ns->folders, meta_path_at(&ns->paths, path)->folder);

        meta_usage_add(&folder->usage, usage, sign);
        path = folder->path;
    }
}

static void count_replicas(struct meta_by_replicas *counts, const struct meta_version *version, int sign)
{
    if (version->trash != 0)
        counts->old[version->file.counted] += sign > 0 ? 1 : UINT64_MAX;
    else if (meta_version_is_public(version))
        counts->current[version->file.counted] += sign > 0 ? 1 : UINT64_MAX;
}

void meta_tally_version(struct meta_namespace *ns, const struct meta_version *version, int sign)
{
    if (ns->replaying || version->path == 0)
        return;
    struct meta_account *account = meta_version_account(ns, version);
    const struct meta_usage usage = usage_now(version);

    add_above(ns, version->path, usage, sign);
    count_replicas(&ns->by_replicas, version, sign);
    if (account != NULL)
        account->usage.trash_bytes += sign * usage.trash_bytes;
    if (account != NULL && version->trash != 0 && meta_version_is_public(version))
        account->trash_files += sign;
}

void meta_tally_folder(struct meta_namespace *ns, const struct meta_folder *folder, int sign)
{
    if (!ns->replaying)
        add_above(ns, folder->path, folder->usage, sign);
}

/* Every fsync leaves a hidden version for a few seconds. Of those, only an orphan counts as a file. */
static bool counts_as_file(const struct meta_version *version)
{
    return version->path != 0 && (!meta_version_is_hidden(version) || (version->marks & META_VERSION_NEWEST) != 0);
}

void meta_tally_charge(struct meta_namespace *ns, struct meta_version *version)
{
    struct meta_account *account = meta_version_account(ns, version);
    const bool is_charged = (version->marks & META_VERSION_CHARGED) != 0;

    if (account == NULL || is_charged == counts_as_file(version))
        return;
    version->marks ^= META_VERSION_CHARGED;
    if ((version->file.flags & META_FILE_ALIAS) == 0)
        account->usage.files += is_charged ? -1 : 1;
    else
        account->links = is_charged ? account->links - 1 : account->links + 1;
}

void meta_tally_reset(struct meta_namespace *ns)
{
    struct meta_folder *folder;
    meta_folder_no no = 0;

    memset(&ns->by_replicas, 0, sizeof ns->by_replicas);
    while ((folder = meta_folders_each(&ns->folders, &no)) != NULL)
        folder->usage = (struct meta_usage){.files = 0};
    for (struct meta_account *at = meta_accounts_from(&ns->accounts, 0); at != NULL; at = meta_account_next(at)) {
        at->usage.trash_bytes = 0;
        at->trash_files = 0;
    }
}

bool meta_tally_is_sound(const struct meta_namespace *ns)
{
    struct meta_usage *sums = dfs_alloc_zero_array((size_t)ns->folders.pool.used + 1, sizeof *sums);
    const struct meta_folder *folder;
    struct meta_by_replicas by_replicas = {.current = {0}};

    for (meta_version_no number = 1; number <= ns->versions.used; number++) {
        const struct meta_version *version = meta_version_at(ns, number);

        if (version->path == 0)
            continue;
        meta_usage_add(&sums[meta_path_at(&ns->paths, version->path)->folder], usage_now(version), 1);
        count_replicas(&by_replicas, version, 1);
    }
    bool is_sound = memcmp(&by_replicas, &ns->by_replicas, sizeof by_replicas) == 0;

    for (meta_folder_no no = META_ROOT; (folder = meta_folders_each(&ns->folders, &no)) != NULL;)
        meta_usage_add(&sums[meta_path_at(&ns->paths, folder->path)->folder], folder->usage, 1);
    for (meta_folder_no no = 0; is_sound && (folder = meta_folders_each(&ns->folders, &no)) != NULL;)
        is_sound = sums[no].files == folder->usage.files && sums[no].bytes == folder->usage.bytes &&
                   sums[no].trash_bytes == folder->usage.trash_bytes;
    dfs_free(sums);
    return is_sound;
}
