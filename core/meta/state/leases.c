#include "core/meta/state/leases.h"

#include "core/base/mem.h"

#include <string.h>

static int lease_order(const struct dfs_avl_node *a, const struct dfs_avl_node *b)
{
    const struct meta_lease *left = dfs_container_of_const(a, struct meta_lease, at);
    const struct meta_lease *right = dfs_container_of_const(b, struct meta_lease, at);

    if (left->folder != right->folder)
        return left->folder < right->folder ? -1 : 1;
    return (left->session > right->session) - (left->session < right->session);
}

void meta_leases_init(struct meta_leases *leases)
{
    dfs_avl_init(&leases->all, lease_order);
    dfs_list_init(&leases->by_age);
}

void meta_leases_close(struct meta_leases *leases)
{
    dfs_list_each(at, &leases->by_age) meta_leases_remove(leases, dfs_container_of(at, struct meta_lease, age));
}

struct meta_lease *meta_leases_find(const struct meta_leases *leases, uint64_t folder, uint64_t session)
{
    const struct meta_lease probe = {.folder = folder, .session = session};
    struct dfs_avl_node *at = dfs_avl_find(&leases->all, &probe.at);

    return at == NULL ? NULL : dfs_container_of(at, struct meta_lease, at);
}

struct meta_lease *meta_leases_after(const struct meta_leases *leases, uint64_t folder, uint64_t session)
{
    const struct meta_lease probe = {.folder = folder, .session = session + 1};
    struct dfs_avl_node *at = dfs_avl_at_least(&leases->all, &probe.at);
    struct meta_lease *lease = at == NULL ? NULL : dfs_container_of(at, struct meta_lease, at);

    return lease != NULL && lease->folder == folder && lease->session > session ? lease : NULL;
}

struct meta_lease *meta_leases_oldest(struct meta_leases *leases)
{
    struct dfs_list *at = dfs_list_first(&leases->by_age);

    return at == NULL ? NULL : dfs_container_of(at, struct meta_lease, age);
}

struct meta_lease *meta_leases_use(struct meta_leases *leases, uint64_t folder, uint64_t session, dfs_time_ns now)
{
    struct meta_lease *lease = meta_leases_find(leases, folder, session);

    if (lease == NULL) {
        lease = dfs_alloc_zero(sizeof *lease);
        lease->folder = folder;
        lease->session = session;
        dfs_list_init(&lease->age);
        (void)dfs_avl_insert(&leases->all, &lease->at);
    }
    lease->used_at = now;
    dfs_list_remove(&lease->age);
    dfs_list_push(&leases->by_age, &lease->age);
    return lease;
}

void meta_leases_remove(struct meta_leases *leases, struct meta_lease *lease)
{
    dfs_avl_remove(&leases->all, &lease->at);
    dfs_list_remove(&lease->age);
    (void)meta_exclusions_prune(lease, DFS_NEVER);
    dfs_free(lease);
}

struct meta_exclusion *meta_exclusions_add(struct meta_leases *leases, struct meta_lease *lease, const char *name,
                                           size_t name_bytes, dfs_time_ns now)
{
    struct meta_exclusion *exclusion = dfs_alloc_zero(sizeof *exclusion + name_bytes);

    exclusion->older = lease->exclusions;
    exclusion->serial = ++leases->excluded;
    exclusion->sent_at = now;
    exclusion->name_bytes = name_bytes;
    memcpy(exclusion->name, name, name_bytes);
    lease->exclusions = exclusion;
    return exclusion;
}

struct meta_exclusion *meta_exclusions_find(const struct meta_lease *lease, const char *name, size_t name_bytes)
{
    struct meta_exclusion *at = lease->exclusions;

    while (at != NULL && (at->name_bytes != name_bytes || memcmp(at->name, name, name_bytes) != 0))
        at = at->older;
    return at;
}

uint32_t meta_exclusions_prune(struct meta_lease *lease, dfs_time_ns sent_by)
{
    struct meta_exclusion **link = &lease->exclusions;
    uint32_t left = 0;

    for (; *link != NULL && (*link)->sent_at > sent_by; link = &(*link)->older)
        left++;
    while (*link != NULL) {
        struct meta_exclusion *ended = *link;

        *link = ended->older;
        dfs_free(ended);
    }
    return left;
}
