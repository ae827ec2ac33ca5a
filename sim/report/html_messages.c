#include "core/base/mem.h"
#include "core/wire/frame.h"
#include "sim/report/fields.h"
#include "sim/report/html_parts.h"

#include <inttypes.h>
#include <stdlib.h>

/* The diagram shows the last messages of the run, this many, which make a page of some 40 MB. Earlier ones are only
 * counted. */
#define MESSAGES_MAX 100000

/* The page shows this many values of a message, enough for a plan of 16 blocks with their replicas. More are only
 * counted. */
#define FIELDS_MAX 200

/* Temporary files with one line for each message. NULL: one could not be made. */
struct spool {
    FILE *numbers;
    FILE *fields;
    uint32_t count;
};

struct sim_html_messages {
    struct sim_run *run;
    struct spool now;    /* at most MESSAGES_MAX */
    struct spool before; /* the MESSAGES_MAX before them, or none */
    uint64_t more;       /* earlier ones, in neither of them */
    struct dfs_arena arena;
    union dfs_any_message decoded;
};

/* Returns how many fields were left out. */
static uint32_t put_fields(struct sim_html_messages *messages, const struct sim_message *message)
{
    struct dfs_frame frame;
    uint32_t more = 0;

    if (message->head_bytes < DFS_FRAME_HEADER_BYTES || dfs_frame_decode(message->head, &frame) != DFS_OK) {
        (void)fputs("{\"problem\":\"not a dfs message\"}\n", messages->now.fields);
        return 0;
    }
    struct dfs_rd body =
        dfs_rd_make(message->head + DFS_FRAME_HEADER_BYTES, message->head_bytes - DFS_FRAME_HEADER_BYTES);
    const struct dfs_layout *layout = dfs_message_layout(frame.type);

    dfs_arena_reset(&messages->arena);
    if (layout == NULL || dfs_decode(layout, &body, &messages->arena, &messages->decoded) != DFS_OK)
        (void)fputs("{\"problem\":\"cannot be decoded\"}", messages->now.fields);
    else
        more = sim_fields_write(messages->now.fields, messages->run->cluster, layout, &messages->decoded, FIELDS_MAX);
    (void)fputc('\n', messages->now.fields);
    return more;
}

static struct spool spool_new(void)
{
    return (struct spool){.numbers = tmpfile(), .fields = tmpfile()};
}

static void spool_close(struct spool *spool)
{
    if (spool->numbers != NULL)
        (void)fclose(spool->numbers);
    if (spool->fields != NULL)
        (void)fclose(spool->fields);
}

/* The present files are full. They replace those before them. */
static void spool_turn(struct sim_html_messages *messages)
{
    messages->more += messages->before.count;
    spool_close(&messages->before);
    messages->before = messages->now;
    messages->now = spool_new();
}

static void put_message(struct sim_html_messages *messages, const struct sim_message *message, bool lost)
{
    const dfs_time_ns zero = messages->run->zero;
    const dfs_time_ns now = sim_world_now(messages->run->world);
    const uint32_t from = sim_run_host_number(messages->run, message->from);
    const uint32_t to = message->to == NULL ? UINT32_MAX : sim_run_host_number(messages->run, message->to);

    if (zero == DFS_NEVER || message->sent_at < zero || from == UINT32_MAX || to == UINT32_MAX)
        return;
    if (messages->now.count == MESSAGES_MAX)
        spool_turn(messages);
    if (messages->now.numbers == NULL || messages->now.fields == NULL) {
        messages->more++;
        return;
    }
    const uint32_t fields_more = put_fields(messages, message);

    messages->now.count++;
    (void)fprintf(messages->now.numbers, "%" PRIu64 ",%" PRIu64 ",%u,%u,%d,%u,%zu,%u\n",
                  (message->sent_at - zero) / 1000, (now - message->sent_at) / 1000, from, to, lost,
                  sim_message_number(message), message->head_bytes + message->bulk_bytes, fields_more);
}

static void on_delivered(void *arg, const struct sim_message *message)
{
    put_message(arg, message, false);
}

static void on_lost(void *arg, const struct sim_message *message)
{
    put_message(arg, message, true);
}

struct sim_html_messages *sim_html_messages_new(struct sim_run *run)
{
    struct sim_html_messages *messages = dfs_alloc_zero(sizeof *messages);
    const struct sim_observer observer = {.arg = messages,
                                          .frame_delivered = on_delivered,
                                          .datagram_delivered = on_delivered,
                                          .datagram_lost = on_lost,
                                          .frame_lost = on_lost};

    messages->run = run;
    messages->now = spool_new();
    dfs_arena_init(&messages->arena, DFS_DECODE_BYTES_MAX);
    sim_world_observe(run->world, &observer);
    return messages;
}

void sim_html_messages_free(struct sim_html_messages *messages)
{
    spool_close(&messages->now);
    spool_close(&messages->before);
    dfs_arena_close(&messages->arena);
    dfs_free(messages);
}

/* Returns how many of the earlier files are too many. */
static uint32_t left_out(const struct sim_html_messages *messages)
{
    const uint32_t count = messages->before.count + messages->now.count;

    return count > MESSAGES_MAX ? count - MESSAGES_MAX : 0;
}

uint64_t sim_html_messages_more(const struct sim_html_messages *messages)
{
    return messages->more + left_out(messages);
}

/* Copies the lines after the first `skip`, each after `between` unless it is the first of all. */
static bool put_lines(FILE *lines, uint32_t skip, const char *between, bool *is_first, FILE *out)
{
    char *line = NULL;
    size_t room = 0;
    ssize_t count;

    if (lines == NULL)
        return true;
    if (fflush(lines) != 0 || ferror(lines) != 0 || fseek(lines, 0, SEEK_SET) != 0)
        return false;
    while ((count = getline(&line, &room, lines)) > 0) {
        if (skip > 0) {
            skip--;
            continue;
        }
        if (!*is_first)
            (void)fputs(between, out);
        *is_first = false;
        (void)fwrite(line, 1, (size_t)count - (line[count - 1] == '\n'), out);
    }
    free(line);
    return ferror(lines) == 0;
}

bool sim_html_messages_write(struct sim_html_messages *messages, FILE *out)
{
    const uint32_t skip = left_out(messages);
    bool is_first = true;
    bool written;

    (void)fputs("<script id=\"messages\" type=\"application/json\">[", out);
    written = put_lines(messages->before.numbers, skip, ",\n", &is_first, out);
    written &= put_lines(messages->now.numbers, 0, ",\n", &is_first, out);
    (void)fputs("]</script>\n<script id=\"fields\" type=\"text/plain\">", out);
    is_first = true;
    written &= put_lines(messages->before.fields, skip, "\n", &is_first, out);
    written &= put_lines(messages->now.fields, 0, "\n", &is_first, out);
    (void)fputs(is_first ? "</script>\n" : "\n</script>\n", out);
    return written;
}
