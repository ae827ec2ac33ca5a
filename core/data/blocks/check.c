#include "core/data/blocks/check.h"

#include "core/base/assert.h"

static void on_sent_all(struct data_stream *stream)
{
    struct data_check *check = dfs_container_of(stream, struct data_check, stream);

    check->done(check, DFS_OK);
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
    check->footer.is_uncached = check->stream.is_uncached = check->is_uncached;
    data_footer_begin(&check->footer, sending, NULL, &check->block, check->length_bytes, true, on_footer);
}

void data_check_close(struct data_check *check)
{
    if (!data_check_runs(check))
        return;
    data_stream_close(&check->stream);
    data_footer_close(&check->footer);
    check->sending = NULL;
}
