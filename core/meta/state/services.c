#include "core/meta/state/services.h"

#include "core/base/hash.h"
#include "core/base/list.h"
#include "core/base/mem.h"

#include <string.h>

static struct meta_service *service_of(struct dfs_avl_node *node)
{
    return node == NULL ? NULL : dfs_container_of(node, struct meta_service, node);
}

static int compare(const struct dfs_avl_node *a, const struct dfs_avl_node *b)
{
    const uint64_t left = dfs_container_of_const(a, struct meta_service, node)->key;
    const uint64_t right = dfs_container_of_const(b, struct meta_service, node)->key;

    return (left > right) - (left < right);
}

static uint64_t key_of(const struct meta_services *services, const struct dfs_w_service_entry *entry)
{
    const uint64_t account = dfs_hash64(services->seed, entry->account.at, entry->account.count);

    return dfs_hash64(account, entry->report.name.at, entry->report.name.count) | 1;
}

static void drop(struct meta_services *services, struct meta_service *service)
{
    if (service != NULL)
        dfs_avl_remove(&services->all, &service->node);
    dfs_free(service);
}

struct meta_services *meta_services_new(uint64_t seed)
{
    struct meta_services *services = dfs_alloc_zero(sizeof *services);

    services->seed = seed;
    dfs_avl_init(&services->all, compare);
    return services;
}

void meta_services_free(struct meta_services *services)
{
    while (services->all.count > 0)
        drop(services, meta_services_after(services, 0));
    dfs_free(services);
}

struct meta_service *meta_services_find(const struct meta_services *services, const struct dfs_w_service_entry *entry)
{
    const struct meta_service probe = {.key = key_of(services, entry)};

    return service_of(dfs_avl_find(&services->all, &probe.node));
}

struct meta_service *meta_services_after(const struct meta_services *services, uint64_t key)
{
    const struct meta_service probe = {.key = key + 1};

    return key == UINT64_MAX ? NULL : service_of(dfs_avl_at_least(&services->all, &probe.node));
}

void meta_services_assign(struct meta_services *services, const struct dfs_w_service_entry *entry,
                          const struct dfs_id *reporter)
{
    struct dfs_w_service_entry copy = *entry;
    struct dfs_text *const texts[] = {&copy.account, &copy.report.name, &copy.report.error, &copy.report.restart_error,
                                      NULL};
    size_t bytes = 0;

    for (size_t i = 0; texts[i] != NULL; i++)
        bytes += texts[i]->count + 1;
    struct meta_service *service = dfs_alloc_zero(sizeof *service + bytes);
    char *at = service->texts;

    for (size_t i = 0; texts[i] != NULL; i++) {
        if (texts[i]->count > 0)
            memcpy(at, texts[i]->at, texts[i]->count);
        texts[i]->at = at;
        at += texts[i]->count + 1;
    }
    service->entry = copy;
    service->reporter = *reporter;
    service->key = key_of(services, &copy);
    meta_services_remove(services, &copy);
    (void)dfs_avl_insert(&services->all, &service->node);
}

void meta_services_remove(struct meta_services *services, const struct dfs_w_service_entry *entry)
{
    drop(services, meta_services_find(services, entry));
}
