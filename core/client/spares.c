#include "core/client/spares.h"

#include "core/base/mac.h"
#include "core/base/mem.h"
#include "core/wire/value.h"

#define KEEP_NS DFS_SECONDS

void dfs_client_spare_close(struct client_spare *spare)
{
    struct dfs_m_put_plan *plan = spare->plan;

    if (plan != NULL) {
        dfs_wipe(plan->key, sizeof plan->key);
        for (uint32_t i = 0; i < plan->tag_keys_count; i++)
            dfs_wipe(&plan->tag_keys[i], sizeof plan->tag_keys[i]);
    }
    dfs_free(plan);
    *spare = (struct client_spare){0};
}

/* If the plan has not arrived yet, the session aborts the upload when it does. */
static void drop(const struct client_spares *spares, struct client_spare *spare, bool aborts)
{
    if (spare->plan != NULL && aborts)
        dfs_client_session_notify(spares->session, DFS_MSG_PUT_ABORT,
                                  &(struct dfs_m_put_abort){.file = spare->plan->file, .epoch = spare->plan->epoch});
    dfs_client_spare_close(spare);
}

static void on_timer(struct client_timer *timer)
{
    struct client_spares *spares = dfs_container_of(timer, struct client_spares, timer);
    dfs_time_ns next = DFS_NEVER;

    for (size_t i = 0; i < CLIENT_SPARES; i++) {
        if (spares->slots[i].expires_at > timer->clock->now)
            next = dfs_time_min(next, spares->slots[i].expires_at);
        else
            drop(spares, &spares->slots[i], true);
    }
    if (next != DFS_NEVER)
        dfs_client_timer_set(timer, next);
}

void dfs_client_spares_init(struct client_spares *spares, struct client_session *session)
{
    *spares = (struct client_spares){.session = session};
    dfs_client_timer_init(&spares->timer, session->clock, on_timer);
}

void dfs_client_spares_clear(struct client_spares *spares, bool aborts)
{
    for (size_t i = 0; i < CLIENT_SPARES; i++)
        drop(spares, &spares->slots[i], aborts);
    dfs_client_timer_stop(&spares->timer);
}

void dfs_client_spares_request(struct client_spares *spares, const struct dfs_m_put_open *like)
{
    struct client_session *session = spares->session;
    const bool is_busy = session->clock->now < spares->busy_until;
    struct client_spare *spare = spares->slots;
    struct dfs_m_put_open wanted = *like;

    spares->busy_until = session->clock->now + KEEP_NS;
    while (spare < spares->slots + CLIENT_SPARES && spare->expires_at != 0)
        spare++;
    if (!is_busy || spare == spares->slots + CLIENT_SPARES)
        return;
    session->env->rng->random(session->env->ctx, DFS_RNG_ID, wanted.operation.bytes, sizeof wanted.operation.bytes);
    dfs_id_make_random(&wanted.operation);
    wanted.size_bytes = CLIENT_SPARE_BYTES;
    wanted.spare = DFS_SPARE_ASK;
    *spare = (struct client_spare){.expires_at = spares->busy_until,
                                   .operation = wanted.operation,
                                   .durability = wanted.durability,
                                   .conn = session->link.conn,
                                   .request = dfs_link_request(&session->link)};
    dfs_link_send(&session->link, spare->request, DFS_MSG_PUT_OPEN, &wanted);
    if (!dfs_heap_has(&spares->timer.item))
        dfs_client_timer_set(&spares->timer, spare->expires_at);
}

bool dfs_client_spares_accept(struct client_spares *spares, const struct dfs_incoming *in)
{
    for (size_t i = 0; i < CLIENT_SPARES; i++) {
        struct client_spare *spare = &spares->slots[i];

        if (spare->conn == spares->session->link.conn && spare->request == in->request && spare->plan == NULL) {
            spare->plan = dfs_message_copy(DFS_MSG_PUT_PLAN, in->body);
            return true;
        }
    }
    return false;
}

bool dfs_client_spares_take(struct client_spares *spares, const struct dfs_m_put_open *wanted,
                            struct client_spare *ret_spare)
{
    for (size_t i = 0; i < CLIENT_SPARES; i++) {
        struct client_spare *spare = &spares->slots[i];

        /* On another connection, the leader or the login may have changed. */
        if (spare->plan != NULL && spare->conn == spares->session->link.conn &&
            spare->durability == wanted->durability && wanted->size_bytes <= spare->plan->block_size_bytes) {
            *ret_spare = *spare;
            *spare = (struct client_spare){0};
            return true;
        }
    }
    return false;
}
