#include "tests/support/shared_rig.h"

#include "core/base/assert.h"
#include "core/meta/persist/checkpoint_inside.h"
#include "core/meta/failover/servers.h"

#include <string.h>

static void keep(struct meta_lead_record *kept, struct dfs_log_record record)
{
    if (record.count == 0)
        return;
    memcpy(kept->at, record.at, record.count);
    kept->count = record.count;
}

static struct dfs_log_record show(const struct meta_lead_record *kept)
{
    return (struct dfs_log_record){.at = kept->at, .count = kept->count};
}

static void submit(void *ctx, const struct dfs_log_op *op)
{
    struct shared_rig *r = ((struct fake_env *)ctx)->machine;

    keep(op->verb == DFS_LOG_TELL ? &r->reports[0] : &r->beat, op->news);
    keep(&r->term, op->claim);
    if (op->verb == DFS_LOG_CLAIM || op->verb == DFS_LOG_TRIM)
        r->first = op->number;
    if (op->verb == DFS_LOG_CLAIM || op->verb == DFS_LOG_APPEND)
        r->last = op->number;
    DFS_ASSERT(r->answers_count < SHRIG_ANSWERS_MAX);
    r->answers[r->answers_count++] = (struct dfs_log_done){.verb = op->verb, .token = op->token};
}

static dfs_time_ns answer_oldest(struct shared_rig *r)
{
    const struct dfs_log_told told[] = {{.server = r->c.n.config.node, .record = show(&r->reports[0])},
                                        {.server = {{2}}, .record = show(&r->reports[1])}};
    struct dfs_event event = {.kind = DFS_EV_LOG, .mono = r->c.n.f.mono, .wall = r->c.n.f.wall, .log = r->answers[0]};

    memmove(r->answers, r->answers + 1, --r->answers_count * sizeof r->answers[0]);
    event.log.term = show(&r->term);
    event.log.beat = show(&r->beat);
    event.log.first = r->first;
    event.log.last = r->last;
    event.log.told = told;
    event.log.told_count = r->reports[1].count > 0 ? 2 : 1;
    event.log.engine = (struct dfs_log_engine_state){.members = 3, .members_present = 3, .quota_bytes = r->quota_bytes};
    return dfs_meta_step(r->c.n.meta, &event);
}

static dfs_time_ns step(void *machine, const struct dfs_event *event)
{
    struct shared_rig *r = machine;
    dfs_time_ns deadline = dfs_meta_step(r->c.n.meta, event);

    while (r->answers_count > 0)
        deadline = answer_oldest(r);
    return deadline;
}

void shrig_start(struct shared_rig *r, unsigned nodes, uint64_t quota_bytes)
{
    static const struct dfs_log_ops log = {.submit = submit};
    struct nodes_rig *n = &r->c.n;

    r->quota_bytes = quota_bytes;
    n->f.env.log = &log;
    n->config.node = (struct dfs_id){{1}};
    n->config.lead_timeout_ns = 2500 * DFS_MILLISECONDS;
    n->config.checkpoint_copies = 1;
    n->meta = dfs_meta_new(&n->config, &n->f.env);
    fake_attach(&n->f, r, step);
    fake_start(&n->f);
    fake_pass(&n->f, META_SERVER_SILENCE_NS); /* it trims nothing before */
    DFS_ASSERT(dfs_meta_is_ready(n->meta));
    crig_auth(&r->c);
    nrig_up_all(n, nodes);
}

void shrig_scale(struct shared_rig *r, double factor)
{
    struct dfs_meta *meta = r->c.n.meta;
    struct meta_allowance *allowance = &meta->servers->allowance;
    uint64_t *const sizes[] = {&r->quota_bytes, &meta->checkpoint->interval_min_bytes, &allowance->least_bytes,
                               &allowance->most_bytes, &allowance->bytes};

    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++)
        *sizes[i] = (uint64_t)((double)*sizes[i] * factor);
}

void shrig_report(struct shared_rig *r)
{
    r->c.n.meta->servers->tell_at = r->c.n.f.mono;
    fake_tick(&r->c.n.f);
    fake_disk_run(&r->c.n.f);
}
