#include "core/meta/server/parked.h"

#include "core/base/mem.h"
#include "core/wire/value.h"

/* Half of the silence after which a client tries another server. */
#define PARKED_NS DFS_SECONDS

/* Each wake-up dispatches all of them. Beyond this, clients retry by themselves. */
#define PARKED_MAX 1024

void meta_parked_init(struct dfs_meta *meta)
{
    meta->parked = dfs_alloc_zero(sizeof *meta->parked);
    dfs_list_init(&meta->parked->all);
    meta->parked->due = DFS_NEVER;
}

static void drop(struct meta_parked *parked, struct meta_parked_request *waiting)
{
    dfs_list_remove(&waiting->link);
    parked->count--;
    dfs_free(waiting->body);
    dfs_free(waiting);
}

void meta_parked_close(struct dfs_meta *meta)
{
    dfs_list_each(at, &meta->parked->all) drop(meta->parked, dfs_container_of(at, struct meta_parked_request, link));
    dfs_free(meta->parked);
    meta->parked = NULL;
}

static struct meta_parked_request *add(struct dfs_meta *meta, const struct meta_peer *peer, uint32_t request,
                                       uint64_t ticket)
{
    struct meta_parked *parked = meta->parked;
    struct meta_parked_request *waiting = dfs_alloc(sizeof *waiting);
    struct dfs_list *before = &parked->all;

    *waiting = (struct meta_parked_request){.peer = meta_peer_name_of(peer),
                                            .request = request,
                                            .number = parked->number,
                                            .body = dfs_message_copy(parked->number, parked->body),
                                            .ticket = ticket,
                                            .deadline = meta->now + PARKED_NS};
    while (before->prev != &parked->all &&
           dfs_container_of(before->prev, struct meta_parked_request, link)->ticket > ticket)
        before = before->prev;
    dfs_list_insert(before, &waiting->link);
    parked->count++;
    return waiting;
}

bool meta_park(struct dfs_meta *meta, const struct meta_peer *peer, uint32_t request, dfs_time_ns until,
               uint64_t ticket)
{
    struct meta_parked *parked = meta->parked;
    const struct meta_parked_request *waiting = parked->again;

    if (waiting != NULL ? meta->now >= waiting->deadline : parked->count == PARKED_MAX)
        return false;
    if (waiting == NULL)
        waiting = add(meta, peer, request, ticket);
    parked->stays = true;
    parked->due = dfs_time_min(parked->due, dfs_time_min(until, waiting->deadline));
    return true;
}

void meta_parked_wake(struct dfs_meta *meta)
{
    if (meta->parked->count > 0)
        meta->parked->due = meta->now;
}

dfs_time_ns meta_parked_step(struct dfs_meta *meta,
                             void (*dispatch)(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request,
                                              uint32_t number, const void *body))
{
    struct meta_parked *parked = meta->parked;

    if (parked->due > meta->now)
        return parked->due;
    parked->due = DFS_NEVER;
    dfs_list_each(at, &parked->all)
    {
        struct meta_parked_request *waiting = dfs_container_of(at, struct meta_parked_request, link);
        struct meta_peer *peer = meta_peer_find(meta, waiting->peer);

        parked->again = waiting;
        parked->stays = false;
        if (peer != NULL && peer->phase != META_PEER_CLOSED)
            dispatch(meta, peer, waiting->request, waiting->number, waiting->body);
        if (!parked->stays)
            drop(parked, waiting);
    }
    parked->again = NULL;
    return parked->due;
}
