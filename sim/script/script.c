#include "core/conf/words.h"
#include "sim/script/script_internal.h"

#define MEMORY_BYTES ((size_t)1 << 30)
#define POLLS 40 /* of "within" and "for" */

struct step {
    const char *host;
    const char *action;
    struct script_words arguments;
    struct script_words expected;
    const char *name; /* after "as" */
    bool is_background;
};

bool sim_script_allows_checker(const char *name)
{
    return dfs_words_find("accounting|authority|limits|mirror|one_primary|orders|quotas|resources|ring|sealed|"
                          "snapshots|standbys|status|tags|trash|versions",
                          name) >= 0;
}

static bool is(const struct script_words *words, size_t index, const char *text)
{
    return index < words->count && strcmp(words->at[index], text) == 0;
}

static bool equals(struct sim_script *script, const char *found, const char *wanted)
{
    const char *dots = strstr(wanted, "..");
    uint64_t number;
    uint64_t other;

    if (!script_is_number(found, &number))
        return strcmp(found, wanted) == 0;
    if (dots == NULL)
        return script_is_number(wanted, &other) && number == other;
    return number >= script_number(script, script_copy(script, wanted, (size_t)(dots - wanted))) &&
           (dots[2] == '\0' || number <= script_number(script, dots + 2));
}

static const char *field_of(const struct sim_script *script, const char *key)
{
    return json_string_value(json_object_get(script->result, key));
}

/* Appends the differences to `mismatch`. */
static void judge(struct sim_script *script, const struct script_words *expected, struct dfs_conf_text *mismatch)
{
    const bool has_status = expected->count > 0 && strpbrk(expected->at[0], "=~") == NULL;

    if (dfs_words_find(has_status ? expected->at[0] : "OK", field_of(script, "status")) < 0) {
        dfs_conf_text_add(mismatch, " %s (%s)", field_of(script, "status"), field_of(script, "words"));
        return;
    }
    for (size_t i = has_status; i < expected->count; i++) {
        const char *key = script_copy(script, expected->at[i], strcspn(expected->at[i], "!=~"));
        const char *rest = expected->at[i] + strlen(key);
        const char *found = field_of(script, key);
        const bool is_negated = rest[0] == '!';

        rest += is_negated;
        if (found == NULL || rest[0] == '\0')
            dfs_conf_text_add(mismatch, " no field %s", key);
        else if ((rest[0] == '~' ? strstr(found, rest + 1) != NULL : equals(script, found, rest + 1)) == is_negated)
            dfs_conf_text_add(mismatch, " %s='%s'", key, found);
    }
}

static const struct script_action *find_action(const char *name)
{
    static const struct script_action *const tables[] = {script_host_actions,   script_disk_actions,
                                                         script_record_actions, script_traffic_actions,
                                                         script_auth_actions,   script_archive_actions};

    for (size_t i = 0; i < SCRIPT_COUNT(tables); i++) {
        for (const struct script_action *action = tables[i]; action->name != NULL; action++) {
            if (strcmp(action->name, name) == 0)
                return action;
        }
    }
    return NULL;
}

static void act(struct sim_script *script, struct sim_host *host, const struct step *step)
{
    const struct script_action *action = find_action(step->action);

    if (host == NULL)
        return;
    const bool has[] = {[SCRIPT_ANY] = true,
                        [SCRIPT_NODE] = sim_host_user(host) != NULL,
                        [SCRIPT_UP] = sim_host_is_up(host),
                        [SCRIPT_DISK] = sim_host_disk(host) != NULL,
                        [SCRIPT_JOURNAL] = script->run->cluster->log != NULL};

    if (action == NULL) {
        struct script_call *call = script_call(script, sim_host_user(host), step->action, &step->arguments);

        call->is_background = step->is_background;
        script_put_number(script->result, "command", call->id);
        if (step->is_background)
            script_sleep(script, 0);
        else
            script_await(script, call);
    } else if (step->arguments.count < action->arguments) {
        script_fail(script, "missing argument");
    } else if (!has[action->needs]) {
        script_fail(script, "the host is down, or has no such part");
    } else {
        action->run(script, host, &step->arguments);
    }
}

static void perform(struct sim_script *script, const struct step *step)
{
    const struct sim_cluster *cluster = script->run->cluster;
    const dfs_time_ns begin = sim_world_now(cluster->world);
    const bool is_all = strcmp(step->host, "data") == 0;

    (void)json_object_clear(script->result);
    script_put(script->result, "status", "OK");
    script_put(script->result, "words", "");
    for (uint32_t i = 0; i < (is_all ? cluster->options.data : 1); i++)
        act(script, is_all ? cluster->data[i].host : script_host(script, step->host), step);
    script_put_number(script->result, "took", sim_world_now(cluster->world) - begin);
}

static void save(struct sim_script *script, const char *name)
{
    char saved[SCRIPT_KEY_BYTES];

    for (void *at = json_object_iter(script->result); at != NULL; at = json_object_iter_next(script->result, at)) {
        (void)snprintf(saved, sizeof saved, "%s.%s", name, json_object_iter_key(at));
        (void)json_object_set_nocheck(script->saved, saved, json_object_iter_value(at));
    }
}

static struct step parse(const struct script_words *words, size_t first)
{
    struct step step = {
        .host = words->at[first], .action = words->at[first + 1], .is_background = is(words, words->count - 1, "&")};
    size_t end = words->count - step.is_background;
    size_t arrow = first + 2;

    if (is(words, end - 2, "as")) {
        step.name = words->at[end - 1];
        end -= 2;
    }
    while (arrow < end && !is(words, arrow, "->"))
        arrow++;
    step.arguments = script_slice(words, first + 2, arrow);
    step.expected = script_slice(words, arrow + 1, end);
    return step;
}

static void run_action(struct sim_script *script, const struct script_words *words, bool is_timed)
{
    const struct step step = parse(words, is_timed ? 2 : 0);
    const dfs_duration_ns time = is_timed ? script_number(script, words->at[1]) : 0;
    const dfs_time_ns end = dfs_time_add(sim_world_now(script->run->world), time);

    while (script->error[0] == '\0') {
        struct dfs_conf_text mismatch = {0};

        perform(script, &step);
        judge(script, &step.expected, &mismatch);
        const bool is_over =
            sim_world_now(script->run->world) >= end || (mismatch.bytes == NULL) == is(words, 0, "within");

        if (is_over && mismatch.bytes != NULL)
            script_fail(script, "found%s", mismatch.bytes);
        dfs_conf_text_close(&mismatch);
        if (is_over)
            break;
        script_sleep(script, time / POLLS + 1);
    }
    if (step.name != NULL)
        save(script, step.name);
}

static void run_step(struct sim_script *script, const struct script_words *words)
{
    const bool is_timed = is(words, 0, "within") || is(words, 0, "for");

    if (words->count < (is_timed ? 4 : 2))
        script_fail(script, "incomplete step");
    else if (is(words, 0, "sleep"))
        script_sleep(script, script_number(script, words->at[1]));
    else if (is(words, 0, "client") || is(words, 0, "mount") || is(words, 0, "library"))
        script_client_add(script, words);
    else
        run_action(script, words, is_timed);
}

static void run_line(struct sim_script *script, const char *line, size_t number)
{
    struct script_words words;

    while (line[0] != '\0' && line[0] != '#' && script->error[0] == '\0') {
        const char *rest = script_split(script, line, &words);

        run_step(script, &words);
        if (script->error[0] != '\0')
            sim_run_verdict(script->run, SIM_FAIL, "script[%zu] at %.3f s: %.*s: %s", number,
                            (double)sim_run_time(script->run) / 1e9, (int)(rest - line) - (rest[-1] == ';'), line,
                            script->error);
        line = rest + strspn(rest, " ");
    }
}

static void run_lines(struct sim_script *script, const char *text)
{
    struct {
        const char *text;
        size_t number;
        uint64_t round;
        uint64_t rounds;
    } loop = {0};

    for (size_t number = 0; *text != '\0' && script->error[0] == '\0'; number++) {
        const char *line = script_copy(script, text, strcspn(text, "\n"));

        text += strlen(line) + 1;
        if (loop.text == NULL && strncmp(line, "repeat ", 7) == 0 && script_is_number(line + 7, &loop.rounds)) {
            loop.text = text;
            loop.number = number;
            loop.round = 0;
        } else if (loop.text == NULL || strcmp(line, "end") != 0) {
            script_put_number(script->saved, "n", loop.round);
            run_line(script, line, number);
        } else if (++loop.round < loop.rounds) {
            text = loop.text;
            number = loop.number;
        } else {
            loop.text = NULL;
        }
    }
    if (loop.text != NULL)
        script_fail(script, "\"repeat\" has no \"end\"");
}

void sim_script_run(struct sim_run *run)
{
    struct sim_script *script = dfs_alloc(sizeof *script);

    *script = (struct sim_script){
        .run = run, .saved = json_object(), .result = json_object(), .logs = json_object(), .sent = json_object()};
    dfs_arena_init(&script->arena, MEMORY_BYTES);
    dfs_buf_pool_init(&script->pool, MEMORY_BYTES);
    script_calls_begin(script);
    script_traffic_begin(script);
    run_lines(script, run->scenario->script);
    script_traffic_end(script);
    if (script->error[0] != '\0' && run->verdict <= SIM_VACUOUS)
        sim_run_verdict(run, SIM_FAIL, "script: %s", script->error);
}

void sim_script_free(struct sim_run *run)
{
    struct sim_script *script = run->cluster->script;

    if (script == NULL)
        return;
    for (struct script_call *call = script->calls; call != NULL; call = call->next) {
        json_decref(call->result);
        dfs_free(call->data.at);
        if (call->buf != NULL)
            dfs_buf_unref(call->buf);
    }
    dfs_free(script->impostor);
    json_decref(script->saved);
    json_decref(script->result);
    json_decref(script->logs);
    json_decref(script->sent);
    sim_log_snapshot_free(script->journal);
    dfs_buf_pool_close(&script->pool);
    dfs_arena_close(&script->arena);
    dfs_free(script);
}
