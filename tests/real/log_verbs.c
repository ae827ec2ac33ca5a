/*
 * log_verbs.c - the verbs of core/env/log.h by hand, over the real host, for etcd.py.
 *
 *     log_verbs CLUSTER LEAD_TIMEOUT_MS SERVERS CA CERTIFICATE KEY
 *
 * Each line on standard input is an operation, each line on standard output an answer (JSON). A record is a word, "-" is
 * none. A batch is a letter and how often it stands there: "x*524288".
 *
 *     read NUMBER ROOM    claim TERM BEAT CLAIM NEWS NUMBER    beat TERM NEWS    append TERM NUMBER BATCH
 *     trim TERM NUMBER    tell SERVER NEWS    compact REVISION    reload    quit
 */
#include "core/base/mem.h"
#include "net_real/etcd/log_etcd.h"
#include "net_real/real.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define WORDS 6

struct tool {
    struct dfs_real *real;
    struct dfs_env env;
    struct dfs_buf_pool pool;
    struct dfs_buf *bufs[4096]; /* by token, which is the number of the line */
    char text[65536];           /* what was read of the next lines */
    size_t count;
    uint64_t lines;
};

static struct dfs_log_record record_of(const char *word)
{
    if (word == NULL || strcmp(word, "-") == 0)
        return (struct dfs_log_record){NULL, 0};
    return (struct dfs_log_record){(const uint8_t *)word, strlen(word)};
}

static json_t *text_of(struct dfs_log_record record)
{
    return json_stringn(record.at != NULL ? (const char *)record.at : "", record.count);
}

/* "aaab" as "a*3 b*1" */
static json_t *runs_of(const uint8_t *bytes, uint64_t count)
{
    json_t *runs = json_array();

    for (uint64_t at = 0, next; at < count; at = next) {
        for (next = at; next < count && bytes[next] == bytes[at];)
            next++;
        json_array_append_new(runs, json_sprintf("%c*%llu", bytes[at], (unsigned long long)(next - at)));
    }
    return runs;
}

static void answer(struct tool *tool, const struct dfs_log_done *done)
{
    struct dfs_buf *buf = tool->bufs[done->token];
    json_t *told = json_object();
    json_t *line;

    for (size_t i = 0; i < done->told_count; i++) {
        char id[DFS_ID_TEXT_BYTES];

        dfs_id_print(&done->told[i].server, id);
        json_object_set_new(told, id, text_of(done->told[i].record));
    }
    line = json_pack("{s:I, s:s, s:s, s:s?, s:o, s:o, s:I, s:I, s:o, s:o, s:i, s:i, s:I, s:I, s:s?, s:I, s:I}", "line",
                     (json_int_t)done->token, "verb", dfs_log_verb_name(done->verb), "status",
                     dfs_status_name(done->status), "words", done->words, "term", text_of(done->term), "beat",
                     text_of(done->beat), "first", (json_int_t)done->first, "last", (json_int_t)done->last, "batches",
                     runs_of(buf != NULL && done->verb == DFS_LOG_READ ? buf->bytes : NULL, done->count), "told", told,
                     "members", (int)done->engine.members, "present", (int)done->engine.members_present, "bytes",
                     (json_int_t)done->engine.bytes, "quota", (json_int_t)done->engine.quota_bytes, "absent",
                     done->absent_words, "revision", (json_int_t)done->revision, "certificate",
                     (json_int_t)done->certificate_s);
    json_t *names = json_object();

    for (uint32_t i = 0; done->members != NULL && i < done->engine.members; i++)
        json_object_set_new(names, done->members[i].name,
                            json_string(done->members[i].failure != NULL ? "absent"
                                        : done->members[i].is_leader     ? "leader"
                                                                         : "follower"));
    json_object_set_new(line, "names", names);
    json_object_set_new(line, "replaced", text_of(done->replaced));
    json_dumpf(line, stdout, JSON_COMPACT);
    (void)putchar('\n');
    (void)fflush(stdout);
    json_decref(line);
    dfs_buf_unref(buf);
    tool->bufs[done->token] = NULL;
}

static dfs_time_ns step(void *machine, const struct dfs_event *event)
{
    if (event->kind == DFS_EV_LOG)
        answer(machine, &event->log);
    return DFS_NEVER;
}

static uint64_t number_of(const char *word)
{
    return word != NULL ? strtoull(word, NULL, 10) : 0;
}

static void run_line(struct tool *tool, char *line)
{
    char *words[WORDS] = {NULL};
    struct dfs_log_op op = {.token = tool->lines++};
    char *rest = line;

    for (int i = 0; i < WORDS; i++)
        words[i] = strtok_r(i == 0 ? line : NULL, " ", &rest);
    if (words[0] == NULL || strcmp(words[0], "quit") == 0) {
        dfs_real_stop(tool->real);
        return;
    }
    if (strcmp(words[0], "reload") == 0) {
        char why[DFS_WORDS_BYTES_MAX] = "";
        const enum dfs_status status = dfs_real_reload(tool->real, NULL, NULL, NULL, why);

        (void)printf("{\"status\": \"%s\"}\n", dfs_status_name(status));
        (void)fflush(stdout);
        return;
    }
    while (strcmp(dfs_log_verb_name(op.verb), words[0]) != 0)
        op.verb++;
    op.term = record_of(words[1]);
    switch (op.verb) {
    case DFS_LOG_READ:
        op.number = number_of(words[1]);
        op.length = number_of(words[2]);
        op.buf = op.length > 0 ? dfs_buf_new(&tool->pool, op.length) : NULL;
        break;
    case DFS_LOG_CLAIM:
        op.beat = record_of(words[2]);
        op.claim = record_of(words[3]);
        op.news = record_of(words[4]);
        op.number = number_of(words[5]);
        break;
    case DFS_LOG_BEAT:
        op.news = record_of(words[2]);
        break;
    case DFS_LOG_APPEND:
        op.number = number_of(words[2]);
        op.length = number_of(words[3] + 2);
        op.buf = dfs_buf_new(&tool->pool, op.length);
        memset(op.buf->bytes, words[3][0], op.length);
        break;
    case DFS_LOG_TRIM:
        op.number = number_of(words[2]);
        break;
    case DFS_LOG_TELL:
        if (!dfs_id_parse(words[1], &op.server))
            exit(2);
        op.news = record_of(words[2]);
        break;
    case DFS_LOG_COMPACT:
        op.number = number_of(words[1]);
        break;
    case DFS_LOG_VERB_COUNT:
        exit(2);
    }
    tool->bufs[op.token] = op.buf;
    tool->env.log->submit(tool->env.ctx, &op);
}

static void on_input(void *ctx)
{
    struct tool *tool = ctx;
    const ssize_t count = read(STDIN_FILENO, tool->text + tool->count, sizeof tool->text - tool->count - 1);
    char *end;

    if (count <= 0) {
        dfs_real_stop(tool->real);
        return;
    }
    tool->count += (size_t)count;
    tool->text[tool->count] = '\0';
    while ((end = strchr(tool->text, '\n')) != NULL) {
        const size_t line = (size_t)(end - tool->text) + 1;

        *end = '\0';
        run_line(tool, tool->text);
        memmove(tool->text, tool->text + line, tool->count - line + 1);
        tool->count -= line;
    }
}

static void on_log(void *ctx, enum dfs_real_level level, const char *text)
{
    (void)ctx;
    (void)level;
    (void)fprintf(stderr, "%s\n", text);
}

int main(int argc, char **argv)
{
    static struct tool tool;
    struct dfs_real_config config;
    struct dfs_real_watch *watch;
    char words[DFS_WORDS_BYTES_MAX] = "";

    dfs_real_config_init(&config);
    if (argc != 7 || !dfs_id_parse(argv[1], &config.cluster))
        return 2;
    config.role = DFS_ROLE_CLIENT;
    config.ca.path = argv[4];
    config.log = on_log;
    config.journal = (struct dfs_real_journal){.engine = &dfs_log_etcd,
                                               .servers = argv[3],
                                               .ca.path = argv[4],
                                               .certificate.path = argv[5],
                                               .key.path = argv[6],
                                               .lead_timeout_ns = number_of(argv[2]) * DFS_MILLISECONDS};
    if (dfs_real_new(&config, words, &tool.real) != DFS_OK) {
        (void)fprintf(stderr, "%s\n", words);
        return 2;
    }
    dfs_buf_pool_init(&tool.pool, (size_t)64 * 1024 * 1024);
    tool.env = dfs_real_env(tool.real);
    watch = dfs_real_watch(tool.real, STDIN_FILENO, on_input, &tool);
    dfs_real_run(tool.real, step, &tool);
    dfs_real_unwatch(watch);
    dfs_real_free(tool.real);
    for (size_t i = 0; i < sizeof tool.bufs / sizeof tool.bufs[0]; i++)
        dfs_buf_unref(tool.bufs[i]);
    dfs_buf_pool_close(&tool.pool);
    return 0;
}
