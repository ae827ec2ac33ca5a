/*
 * The operator waits for drains, runs a deep check and resolves the disputes. All reports must match the disks, and no
 * forged replica may remain beside an intact one. For unsealed files, the model replaces the operator's inspection.
 */
#include "core/base/mem.h"
#include "core/wire/value.h"
#include "sim/operator/activities.h"
#include "sim/replicas/forged.h"

#define PATIENCE_S 300

/* The servers that can be read, and that have each content of a block. */
struct contents {
    struct sim_host_set intact;
    struct sim_host_set forged; /* and not rejected */
    uint32_t rejected;
};

static enum dfs_node_state state_of(const struct sim_run *run, uint32_t data)
{
    const struct dfs_meta *meta = sim_cluster_meta(run->cluster);
    struct dfs_meta_node_view view;

    for (size_t i = 0; meta != NULL && dfs_meta_node_at(meta, i, &view); i++) {
        if (dfs_id_equal(&view.node, &run->cluster->data[data].id))
            return view.state;
    }
    return DFS_NODE_EVICTED;
}

/* `drained`: the only drained server to consider; UINT32_MAX: all. */
static struct contents contents_of(struct sim_run *run, const struct sim_block *block, uint32_t drained)
{
    struct contents contents = {.rejected = 0};

    for (uint32_t i = 0; block != NULL && block->is_forged && i < block->holders_count; i++) {
        const uint32_t data = block->holders[i].data;
        const enum dfs_node_state state = state_of(run, data);

        if (state != DFS_NODE_ACTIVE && (state != DFS_NODE_DRAINING || (drained != UINT32_MAX && drained != data)))
            continue;
        if (sim_forged_is_rejected(run, block, data))
            contents.rejected++;
        else if (sim_copies_has(run, data, block))
            sim_host_set_add(&contents.intact, data);
        else if (sim_forged_state(run, block, data) != SIM_FORGED_NOT)
            sim_host_set_add(&contents.forged, data);
    }
    return contents;
}

struct tally {
    uint64_t differing; /* blocks of current files; with `drained`, only those whose content no other server has */
    uint64_t rejected;  /* replicas that can be replaced */
};

/* A drain cannot compare with servers that are down, so it promises only that its own content is not lost. */
static bool is_only(const struct sim_host_set *holders, uint32_t data)
{
    return sim_host_set_has(holders, data) && sim_host_set_count(holders) == 1;
}

static struct tally tally_of(struct sim_run *run, uint32_t drained)
{
    struct tally tally = {0};

    for (const struct sim_version *at = NULL; (at = sim_copies_version_next(run->copies, at)) != NULL;) {
        for (uint32_t i = 0; sim_version_is_live(at) && at->own == NULL && !at->is_sliced && i < at->blocks_count;
             i++) {
            const struct contents has = contents_of(run, at->blocks[i], drained);

            if (sim_host_set_count(&has.intact) == 0)
                continue;
            tally.rejected += has.rejected;
            tally.differing +=
                sim_host_set_count(&has.forged) > 0 &&
                (drained == UINT32_MAX || is_only(&has.intact, drained) || is_only(&has.forged, drained));
        }
    }
    return tally;
}

/* The tally leaves out a server while it repeats its inventory. */
static bool is_replacing(struct sim_run *run)
{
    for (uint32_t data = 0; data < run->cluster->options.data; data++) {
        if (state_of(run, data) == DFS_NODE_JOINING)
            return true;
    }
    return tally_of(run, UINT32_MAX).rejected > 0;
}

static void await_replacements(struct sim_console *console)
{
    for (unsigned waited = 0; is_replacing(console->run) && waited < PATIENCE_S; waited++)
        sim_console_sleep(console, DFS_SECONDS);
}

static struct dfs_m_without_page ask_without(struct sim_console *console, uint32_t data)
{
    struct dfs_w_member member = {console->run->cluster->data[data].id};
    struct dfs_m_without_page sum = {.next = 0};

    do {
        const struct dfs_m_without_page *page =
            SIM_REQUEST(console, DFS_OK, WITHOUT, without, .nodes = &member, .nodes_count = 1, .next = sum.next);

        if (page == NULL)
            break;
        sum.next = page->next;
        sum.thin += page->thin;
        sum.uncompared += page->uncompared;
        sum.incomparable += page->incomparable;
        sum.disputed += page->disputed;
    } while (sum.next != 0);
    return sum;
}

static void check_drain(struct sim_console *console, uint32_t data)
{
    sim_console_subject(console, "the drain of d%u", data + 1);
    struct dfs_m_without_page left = ask_without(console, data);

    for (unsigned waited = 0; left.thin == 0 && left.uncompared > 0 && waited < PATIENCE_S; waited++) {
        sim_console_sleep(console, DFS_SECONDS);
        left = ask_without(console, data);
    }
    if (left.thin > 0)
        return;
    SIM_EQUAL(console, left.uncompared, 0);
    SIM_WITHIN(console, left.disputed + left.incomparable, tally_of(console->run, data).differing, UINT32_MAX);
}

static uint64_t deep_check(struct sim_console *console)
{
    const struct dfs_id id = {{1}};
    const struct dfs_m_deep_checked *reply = SIM_REQUEST(console, DFS_OK, DEEP_CHECK, deep_check, .check = id);

    for (unsigned waited = 0; reply != NULL && (waited == 0 || reply->more != 0) && waited < PATIENCE_S; waited++)
        reply = SIM_REQUEST(console, DFS_OK, DEEP_CHECK, deep_check, .check = id, .action = DFS_DEEP_RUN);
    if (reply == NULL)
        return 0;
    const uint64_t differing = reply->differing;

    SIM_EQUAL(console, reply->more, 0);
    (void)SIM_REQUEST(console, DFS_OK, DEEP_CHECK, deep_check, .check = id, .action = DFS_DEEP_END);
    return differing;
}

static bool has_no_forgery(struct sim_run *run, const struct sim_version *version, const struct dfs_id *node)
{
    const uint32_t data = (uint32_t)(sim_cluster_data_by_id(run->cluster, node) - run->cluster->data);

    for (uint32_t i = 0; i < version->blocks_count; i++) {
        if (version->blocks[i] != NULL && sim_forged_state(run, version->blocks[i], data) != SIM_FORGED_NOT)
            return false;
    }
    return true;
}

static void keep(struct sim_console *console, struct dfs_text path, struct dfs_id node)
{
    const struct dfs_m_findings_page *page = &(struct dfs_m_findings_page){.next = 0};

    do {
        page = SIM_REQUEST(console, DFS_OK, FINDINGS, findings, .prefix = path, .keep = node, .epoch = page->epoch,
                           .next = page->next);
    } while (page != NULL && page->next != 0);
}

static void resolve(struct sim_console *console, const struct dfs_w_finding *finding)
{
    const struct sim_version *version = sim_copies_version_of(console->run->copies, &finding->file);
    bool was_forged = false;

    for (uint32_t i = 0; version != NULL && i < version->blocks_count; i++)
        was_forged |= version->blocks[i] != NULL && version->blocks[i]->is_forged;
    SIM_TRUE(console, was_forged || finding->length_bytes == 0);
    for (uint32_t i = 0; was_forged && i < finding->holders_count; i++) {
        const struct dfs_client_get get = {.path = version->path,
                                           .file = finding->file,
                                           .first = finding->offset,
                                           .last = finding->offset + finding->length_bytes - 1,
                                           .prefer = finding->holders[i].node};

        if (finding->is_sealed != 0)
            (void)sim_console_call(console, DFS_CLIENT_GET, &get, sizeof get);
        else if (has_no_forgery(console->run, version, &get.prefer))
            keep(console, finding->path, get.prefer);
    }
}

/* Returns the number of findings. */
static uint64_t resolve_all(struct sim_console *console)
{
    struct dfs_m_findings_page last = {.next = 0};
    uint64_t count = 0;

    do {
        const void *reply = SIM_REQUEST(console, DFS_OK, FINDINGS, findings, .epoch = last.epoch, .next = last.next);

        if (reply == NULL)
            break;
        struct dfs_m_findings_page *page = dfs_message_copy(DFS_MSG_FINDINGS_PAGE, reply);

        for (uint32_t i = 0; i < page->findings_count; i++)
            resolve(console, &page->findings[i]);
        count += page->findings_count;
        last = *page;
        dfs_free(page);
    } while (last.next != 0);
    return count;
}

static bool status_reports_dispute(struct sim_console *console)
{
    const struct dfs_m_health_done *health = SIM_REQUEST(console, DFS_OK, HEALTH, health, 0);

    for (uint32_t i = 0; health != NULL && i < health->checks_count; i++) {
        if (sim_text_is(health->checks[i].name, "REPLICAS_DIFFER"))
            return true;
    }
    return false;
}

void sim_resolve_check(struct sim_console *console)
{
    struct sim_run *run = console->run;

    await_replacements(console);
    for (uint32_t data = 0; data < run->cluster->options.data; data++) {
        if (state_of(run, data) == DFS_NODE_DRAINING)
            check_drain(console, data);
    }
    sim_console_subject(console, "a deep check");
    const uint64_t found = deep_check(console);
    const uint64_t differing = tally_of(run, UINT32_MAX).differing;

    SIM_WITHIN(console, found, differing, sim_copies_has_forged(run) ? UINT32_MAX : 0);
    SIM_WITHIN(console, status_reports_dispute(console), differing > 0, found > 0);
    sim_console_subject(console, "the resolution of %llu disputed blocks", (unsigned long long)differing);
    /* A rejected replica may be replaced from a forged one that has not been read yet. */
    for (unsigned round = 0; round < 3 && resolve_all(console) > 0; round++)
        await_replacements(console);
    await_replacements(console);
    const struct tally left = tally_of(run, UINT32_MAX);

    SIM_EQUAL(console, left.differing, 0);
    SIM_EQUAL(console, left.rejected, 0);
    sim_console_report(console, "copies");
}
