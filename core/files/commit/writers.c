#include "core/files/commit/writers.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/files/cache/session.h"
#include "core/files/commit/writeback.h"

/* Most files are closed sooner, and then cost no message. */
#define ANNOUNCE_AFTER_NS (100 * DFS_MILLISECONDS)
#define RETRY_NS DFS_SECONDS

/* After a failover, the announcements of many files must leave room for the requests of programs. */
#define CALLS_MAX 32

/* A recall also commits what is written during its commit, because the program cannot know of the rename yet. */
#define ROUNDS_MAX 3
/* A program may check the name before each write. The commit delays that lookup, so the write comes just after it. */
#define LINGER_NS (10 * DFS_MILLISECONDS)

/* It exists while the file is open for writing, or the server may think so. It sends one message at a time. */
struct writer {
    uint64_t entry;
    struct dfs_files *files;
    struct dfs_list link;
    struct dfs_list due; /* in `ready` or `recalled` */
    struct files_call call;
    struct client_timer timer; /* delays the next message */
    uint32_t handles;
    uint64_t session; /* in which it was last announced; 0: none */
    bool is_known;    /* to the present leader */
    uint64_t serial;  /* of the recall that it has yet to answer; 0: none */
    uint64_t change;  /* the last one before the present round */
    uint32_t rounds;  /* of that recall so far */
    bool is_committing;
};

struct files_writers {
    struct dfs_map by_entry;
    struct dfs_list all;
    struct dfs_list ready;    /* may have something to send */
    struct dfs_list recalled; /* wait for a commit */
    uint32_t calls;
    uint64_t session;
    uint64_t epoch;
};

static void make_due(struct writer *writer)
{
    struct files_writers *writers = writer->files->writers;

    dfs_list_remove(&writer->due);
    dfs_list_push(writer->serial != 0 ? &writers->recalled : &writers->ready, &writer->due);
}

static void on_timer(struct client_timer *timer)
{
    make_due(dfs_container_of(timer, struct writer, timer));
}

static struct writer *writer_of(struct dfs_files *files, uint64_t entry)
{
    struct writer *writer = dfs_map_find(&files->writers->by_entry, &entry);

    if (writer != NULL)
        return writer;
    writer = dfs_alloc_zero(sizeof *writer);
    writer->entry = entry;
    writer->files = files;
    dfs_list_init(&writer->due);
    dfs_client_timer_init(&writer->timer, &files->clock, on_timer);
    dfs_list_push(&files->writers->all, &writer->link);
    dfs_map_insert(&files->writers->by_entry, writer);
    return writer;
}

static void writer_free(struct writer *writer)
{
    dfs_files_call_drop(&writer->files->adapter, &writer->call);
    dfs_client_timer_stop(&writer->timer);
    dfs_list_remove(&writer->due);
    dfs_list_remove(&writer->link);
    (void)dfs_map_remove(&writer->files->writers->by_entry, &writer->entry);
    dfs_free(writer);
}

/* Messages --------------------------------------------------------------------------------------------------------- */

/* A refusal is final. If an answer or a withdrawal is lost, the server recalls again. */
static void on_sent(struct files_call *call, const struct dfs_client_result *result)
{
    struct writer *writer = dfs_container_of(call, struct writer, call);

    writer->files->writers->calls--;
    dfs_files_session_check(writer->files, writer->session, result->status);
    if (dfs_client_is_outage(result->status)) {
        writer->is_known = false;
        dfs_client_timer_set_after(&writer->timer, RETRY_NS);
    }
    make_due(writer);
}

static void send(struct writer *writer)
{
    struct dfs_files *files = writer->files;
    const struct dfs_m_writing message = {.session = files->session.id,
                                          .entry = writer->entry,
                                          .serial = writer->serial,
                                          .withdraws = writer->handles == 0};

    writer->is_known = writer->handles > 0;
    writer->session = writer->is_known ? message.session : 0;
    writer->serial = 0;
    files->writers->calls++;
    dfs_files_call_start(&files->adapter, &writer->call, DFS_CLIENT_WRITING, &message, on_sent);
}

/* With write-behind, the server may not know the file yet. */
static bool is_unborn(const struct writer *writer)
{
    const struct files_node *node = dfs_files_node_primary(&writer->files->nodes, writer->entry);

    return node != NULL && node->is_unborn;
}

static void advance_ready(struct writer *writer)
{
    const struct dfs_files *files = writer->files;
    const bool may_send = files->session.id != 0 && !files->is_stopping;

    if (dfs_files_call_runs(&writer->call))
        return;
    if (writer->handles == 0 && (!may_send || writer->session != files->session.id))
        writer_free(writer);
    else if (writer->handles > 0 && (!may_send || writer->is_known || dfs_heap_has(&writer->timer.item)))
        return;
    else if (is_unborn(writer))
        dfs_client_timer_set_after(&writer->timer, ANNOUNCE_AFTER_NS);
    else
        send(writer);
}

/* Recalls ---------------------------------------------------------------------------------------------------------- */

bool dfs_files_commit_hasten(struct files_dirty *dirty, uint64_t change)
{
    if (dfs_max(dirty->committed, dirty->failed) >= dfs_min(change, dirty->change))
        return false;
    if (dirty->phase == FILES_DIRTY_UPLOADING)
        return true;
    if (!dfs_files_policy_is_timed(dirty))
        return false;
    if (!dirty->is_commit_due)
        dfs_files_dirty_due(dirty);
    dirty->is_commit_due = true;
    return true;
}

/* Returns whether a commit of the changes up to `writer->change` is still to come. */
static bool hasten_all(const struct writer *writer)
{
    bool waits = false;

    dfs_list_each(at, &writer->files->dirty_files)
    {
        struct files_dirty *dirty = dfs_container_of(at, struct files_dirty, link);

        if (dirty->node->entry == writer->entry)
            waits |= dfs_files_commit_hasten(dirty, writer->change);
    }
    return waits;
}

static void begin_round(struct writer *writer)
{
    writer->rounds++;
    writer->change = 0;
    dfs_list_each(at, &writer->files->dirty_files)
    {
        const struct files_dirty *dirty = dfs_container_of(at, struct files_dirty, link);

        if (dirty->node->entry == writer->entry)
            writer->change = dfs_max(writer->change, dirty->change);
    }
}

static void advance_recalled(struct writer *writer)
{
    for (;;) {
        const bool was_committing = writer->is_committing;

        writer->is_committing = hasten_all(writer);
        if (was_committing && !writer->is_committing)
            dfs_client_timer_set_after(&writer->timer, LINGER_NS);
        if (writer->is_committing || dfs_files_call_runs(&writer->call) || dfs_heap_has(&writer->timer.item))
            return;
        if (writer->rounds == ROUNDS_MAX) {
            dfs_list_remove(&writer->due);
            send(writer);
            return;
        }
        begin_round(writer);
    }
}

void dfs_files_writers_recall(struct dfs_files *files, const struct dfs_m_recall *recall)
{
    struct writer *writer = writer_of(files, recall->entry);

    if (writer->serial != recall->serial) {
        writer->serial = recall->serial;
        writer->rounds = 0;
        begin_round(writer);
    }
    make_due(writer);
}

/* The machine ------------------------------------------------------------------------------------------------------ */

static void follow_session(struct dfs_files *files)
{
    struct files_writers *writers = files->writers;
    const struct files_session *session = &files->session;

    if (writers->session == session->id && writers->epoch == session->newest.epoch)
        return;
    dfs_list_each(at, &writers->all)
    {
        struct writer *writer = dfs_container_of(at, struct writer, link);

        writer->is_known = false;
        writer->serial = writers->session == session->id ? writer->serial : 0;
        make_due(writer);
    }
    writers->session = session->id;
    writers->epoch = session->newest.epoch;
}

void dfs_files_writers_advance(struct dfs_files *files)
{
    struct files_writers *writers = files->writers;
    struct dfs_list *next;

    if (files->session.is_lost)
        return;
    follow_session(files);
    dfs_list_each(at, &writers->recalled) advance_recalled(dfs_container_of(at, struct writer, due));
    while (writers->calls < CALLS_MAX && (next = dfs_list_pop(&writers->ready)) != NULL)
        advance_ready(dfs_container_of(next, struct writer, due));
}

void dfs_files_writers_open(struct dfs_files *files, const struct files_handle *handle)
{
    if (!handle->access.writes || !dfs_files_runs_always(files))
        return;
    struct writer *writer = writer_of(files, handle->node->entry);

    if (writer->handles++ == 0 && !writer->is_known)
        dfs_client_timer_set_after(&writer->timer, ANNOUNCE_AFTER_NS);
}

void dfs_files_writers_close(struct dfs_files *files, const struct files_handle *handle)
{
    struct writer *writer = dfs_map_find(&files->writers->by_entry, &handle->node->entry);

    if (!handle->access.writes || writer == NULL)
        return;
    DFS_ASSERT(writer->handles > 0);
    writer->handles--;
    make_due(writer);
}

void dfs_files_writers_init(struct dfs_files *files)
{
    files->writers = dfs_alloc_zero(sizeof *files->writers);
    dfs_map_init(&files->writers->by_entry, offsetof(struct writer, entry), sizeof(uint64_t), files->seed);
    dfs_list_init(&files->writers->all);
    dfs_list_init(&files->writers->ready);
    dfs_list_init(&files->writers->recalled);
}

void dfs_files_writers_free(struct dfs_files *files)
{
    dfs_list_each(at, &files->writers->all) writer_free(dfs_container_of(at, struct writer, link));
    dfs_map_close(&files->writers->by_entry);
    dfs_free(files->writers);
}
