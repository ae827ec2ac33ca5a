#include "net_real/net_loan.h"

#include "core/base/assert.h"
#include "net_real/host.h"
#include "net_real/limits.h"
#include "net_real/net_conn_inside.h"

static void run(struct dfs_pool_job *job)
{
    struct dfs_net_conn *conn = dfs_container_of(job, struct dfs_net_conn, lending.job);
    struct dfs_lending *lending = &conn->lending;

    if (atomic_exchange(&lending->is_taken, true))
        return;
    lending->loan.work(&conn->tls, &lending->loan);
    (void)sem_post(&lending->finished);
}

void dfs_conn_recall(struct dfs_net_conn *conn)
{
    struct dfs_lending *lending = &conn->lending;

    if (!lending->is_open || lending->is_back)
        return;
    if (atomic_exchange(&lending->is_taken, true)) {
        while (sem_wait(&lending->finished) != 0)
            continue;
    }
    lending->is_back = true;
    conn->tls.is_lent = false;
}

static void done(struct dfs_pool_job *job)
{
    struct dfs_net_conn *conn = dfs_container_of(job, struct dfs_net_conn, lending.job);

    dfs_conn_recall(conn);
    const struct dfs_loan loan = conn->lending.loan; /* `returned` may lend again */

    (void)sem_destroy(&conn->lending.finished);
    conn->lending.is_open = false;
    if (conn->phase != DFS_CONN_GONE && !conn->close_pending)
        loan.returned(conn, &loan);
    if (conn->phase != DFS_CONN_GONE)
        dfs_conn_make_due(conn);
    dfs_conn_drop_handle(conn);
}

bool dfs_conn_may_lend(const struct dfs_net_conn *conn, size_t count)
{
    return count >= DFS_REAL_LOAN_BYTES_MIN && conn->phase == DFS_CONN_OPEN && dfs_real_lends_frames(conn->net->real);
}

void dfs_conn_lend(struct dfs_net_conn *conn, const struct dfs_loan *loan)
{
    struct dfs_lending *lending = &conn->lending;

    DFS_ASSERT(!lending->is_open);
    lending->job = (struct dfs_pool_job){.run = run, .done = done};
    lending->loan = *loan;
    lending->is_open = true;
    lending->is_back = false;
    atomic_store(&lending->is_taken, false);
    (void)sem_init(&lending->finished, 0, 0);
    conn->tls.is_lent = true;
    conn->handles++; /* the pool refers to its memory */
    conn->net->handles++;
    conn->net->real->stats.loans++;
    dfs_pool_submit(&conn->net->real->io, &lending->job, NULL, NULL);
}
