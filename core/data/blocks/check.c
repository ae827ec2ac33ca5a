#include "core/data/blocks/check.h"

#include "core/base/assert.h"

static void on_sent_all(struct data_stream *stream)
{
    struct data_check *check = dfs_container_of(stream, struct data_check, stream);

    check->done(check, check->has_failed_audit ? DFS_UNAVAILABLE : DFS_OK);
}

static void on_failed(struct data_stream *stream, enum dfs_status status)
{
    struct data_check *check = dfs_container_of(stream, struct data_check, stream);

    check->done(check, status);
}

static void on_footer(struct data_footer *footer, enum dfs_status status)
{
    struct data_check *check = dfs_container_of(footer, struct data_check, footer);
    struct data_stream *stream = &check->stream;

    if (status != DFS_OK) {
        check->done(check, status);
        return;
    }
    data_stream_set_file(stream, check->name, footer);
    stream->end = footer->length_bytes;
    stream->sent_all = on_sent_all;
    stream->failed = on_failed;
    data_stream_pump(stream);
}

static void read_block(struct data_check *check, bool is_uncached)
{
    check->footer.is_uncached = check->stream.is_uncached = is_uncached;
    data_footer_begin(&check->footer, check->sending, NULL, &check->block, check->length_bytes, true, on_footer);
}

/* After a failure the block is still read, since that may tell what is wrong with it. */
static void on_audited(struct data_audit *audit, enum dfs_status status)
{
    struct data_check *check = dfs_container_of(audit, struct data_check, audit);

    check->has_failed_audit = status != DFS_OK;
    read_block(check, check->is_uncached && check->has_failed_audit);
}

void data_check_begin(struct data_check *check, struct data_sending *sending, const struct data_block *block,
                      void (*done)(struct data_check *check, enum dfs_status status))
{
    DFS_ASSERT(!data_check_runs(check) && block->length_bytes > 0);
    check->sending = sending;
    check->block = block->id;
    check->length_bytes = block->length_bytes;
    check->done = done;
    dfs_block_name(&block->id, check->name);
    data_stream_init(&check->stream, sending);
    check->has_failed_audit = false;
    if (check->audits == NULL || block->place.pack == 0) {
        read_block(check, check->is_uncached);
        return;
    }
    check->audit.block = block->id;
    check->audit.done = on_audited;
    data_audit_begin(check->audits, &check->audit);
}

void data_check_close(struct data_check *check)
{
    if (!data_check_runs(check))
        return;
    data_audit_cancel(&check->audit);
    data_stream_close(&check->stream);
    data_footer_close(&check->footer);
    check->sending = NULL;
}
