#include "sim/s3/steps.h"

#include "core/base/mem.h"
#include "sim/model/content.h"
#include "sim/s3/vault.h"
#include "sim/world/listen.h"

#include <inttypes.h>
#include <string.h>

#define TEXT(...) sim_s3_print(&steps->s3->arena, __VA_ARGS__)
#define CREATION_RETRY_NS (100 * DFS_MILLISECONDS)

/* What has become of one entry of "steps". */
struct task {
    struct sim_s3_steps *steps;
    const struct sim_s3_step *step;
    const char *name; /* in place of a checker's, so that `shrink` keeps to the step that has failed */
    uint64_t times;
    uint64_t due; /* the times that have come */
    uint64_t pending;
    bool has_succeeded;
    uint64_t until_s;               /* of the last retention that it has requested */
    bool has_bypassed;              /* it was sent while its key may have had a retention */
    const char *obstacle;           /* why it was first not sent; NULL: it always was */
    struct vault_version *creation; /* its last; NULL: none */
};

struct request {
    struct vault_visit visit;
    struct task *task;
    size_t from; /* the state of the history when it was sent */
};

struct sim_s3_steps {
    struct sim_s3 *s3;
    struct sim_vault *vault;
    struct sim_s3_dice dice;
    bool has_bucket;
    struct task tasks[SIM_S3_STEPS_MAX];
};

/* Judging ---------------------------------------------------------------------------------------------------------- */

static void fail(const struct task *task, const char *text)
{
    const struct sim_s3_step *step = task->step;
    struct sim_s3_steps *steps = task->steps;
    struct sim_run *run = steps->s3->run;
    const char *version = step->version[0] != '\0' ? TEXT("version %s of ", dfs_quote_text(step->version).text) : "";
    const uint32_t line = run->line;

    run->line = step->line;
    sim_run_violation(run, task->name, run->cluster->gateways[step->gateway].host, "line %u: the %s of %s\"%s\" %s",
                      step->line, sim_s3_step_verb(step), version, dfs_quote_text(step->key).text, text);
    run->line = line;
}

static bool is_success(const struct sim_exchange *exchange)
{
    return exchange->is_complete && exchange->status / 100 == 2;
}

static bool is_expected(const struct sim_s3_statuses *statuses, const struct sim_exchange *exchange)
{
    if (!exchange->is_complete)
        return false;
    for (uint32_t i = 0; i < statuses->count; i++) {
        if (statuses->at[i] == exchange->status)
            return true;
    }
    return statuses->count == 0 && is_success(exchange);
}

static void judge_status(const struct request *request)
{
    struct sim_s3_steps *steps = request->task->steps;
    const struct sim_s3_statuses *statuses = &request->task->step->statuses;
    const struct sim_exchange *exchange = &request->visit.exchange;

    if (statuses->allows_any || is_expected(statuses, exchange))
        return;
    const char *code = sim_s3_error_part(steps->s3, exchange, "Code");
    const char *expected = statuses->count > 0 ? TEXT("%u", statuses->at[0]) : "success";
    const char *outcome = "got no complete response";

    for (uint32_t i = 1; i < statuses->count; i++)
        expected = TEXT("%s or %u", expected, statuses->at[i]);
    if (exchange->is_complete)
        outcome = TEXT("returned %u", exchange->status);
    if (code[0] != '\0')
        outcome = TEXT("%s %s (%s)", outcome, code, sim_s3_error_part(steps->s3, exchange, "Message"));
    fail(request->task, TEXT("%s; expected %s", outcome, expected));
}

static const char *etag_of(struct sim_s3_steps *steps, const char *content)
{
    uint8_t md5[SIM_MD5_BYTES];
    char digits[SIM_ETAG_BYTES];

    sim_s3_md5(content, strlen(content), md5);
    sim_s3_hex(md5, sizeof md5, digits);
    return TEXT("%s", digits);
}

/* The content of the PUT to this key that has the ETag of the response; NULL: there is none. */
static const char *content_by_etag(struct sim_s3_steps *steps, const char *key, const char *etag)
{
    for (size_t i = steps->vault->visits_count; i-- > 0;) {
        const struct vault_visit *visit = steps->vault->visits[i];

        if (visit->verb == VAULT_PUT && strcmp(visit->key, key) == 0 &&
            strcmp(etag_of(steps, visit->content), etag) == 0)
            return visit->content;
    }
    return NULL;
}

/* Whether the key had an object with this ETag at some time during the request. "" stands for no object. */
static bool was_latest(const struct request *request, const char *etag)
{
    const struct sim_s3_history *history = &request->task->steps->s3->history;

    for (size_t state = request->from; state <= sim_s3_now(history); state++) {
        const struct sim_s3_file *file = sim_s3_at(history, state, request->visit.operation.path->name)->file;

        if (strcmp(file != NULL ? file->etag : "", etag) == 0)
            return true;
    }
    return false;
}

static void judge_read(const struct request *request)
{
    const struct vault_visit *visit = &request->visit;
    const struct sim_exchange *exchange = &visit->exchange;
    struct sim_s3_steps *steps = request->task->steps;

    if (exchange->status == 404 && visit->version == NULL && !was_latest(request, ""))
        fail(request->task, "returned 404, although the object existed all the time");
    if (exchange->status != 200)
        return;
    const char *etag = sim_s3_response_field(steps->s3, exchange, "etag");
    const char *content = etag != NULL ? content_by_etag(steps, visit->key, etag) : NULL;
    const char *body = exchange->bytes != NULL ? (const char *)exchange->bytes : "";

    if (content == NULL)
        fail(request->task, "returned an ETag that no step has stored at this key");
    else if (visit->version != NULL &&
             (visit->version->content == NULL || strcmp(content, visit->version->content) != 0))
        fail(request->task, "returned another version");
    else if (visit->version == NULL && !was_latest(request, etag))
        fail(request->task, "returned a version that was not the latest");
    else if (exchange->length != strlen(content))
        fail(request->task, TEXT("returned the length %" PRIu64 " instead of %zu", exchange->length, strlen(content)));
    else if (visit->verb == VAULT_GET && (exchange->count != exchange->length || strcmp(body, content) != 0))
        fail(request->task, "returned other bytes than were stored");
}

static void on_response(struct vault_visit *visit)
{
    const struct request *request = dfs_container_of(visit, struct request, visit);
    struct task *task = request->task;
    struct sim_s3 *s3 = task->steps->s3;
    const dfs_duration_ns took = sim_world_now(s3->run->world) - visit->operation.asked_at;

    task->pending--;
    if (s3->is_finished)
        return;
    task->has_succeeded |= is_success(&visit->exchange);
    if (visit->created != NULL)
        task->creation = visit->created;
    judge_status(request);
    visit->operation.is_expected = is_expected(&task->step->statuses, &visit->exchange);
    if (visit->exchange.is_complete && (visit->verb == VAULT_GET || visit->verb == VAULT_HEAD))
        judge_read(request);
    if (s3->words->within_ns == 0 || !sim_s3_is_quiet(s3))
        return;
    s3->has_timed = true;
    if (took > (dfs_duration_ns)s3->words->within_ns)
        fail(task, sim_s3_print(&s3->arena, "took %.3f s, which exceeds \"within\"", (double)took / 1e9));
}

/* Sending ---------------------------------------------------------------------------------------------------------- */

/* The judge of the vault compares texts. */
static const char *draw_content(struct sim_s3_steps *steps, const struct sim_s3_step *step)
{
    struct sim_s3_dice dice = sim_s3_dice_from(&steps->dice);
    const struct dfs_spread *sizes = &steps->s3->words->size;
    const size_t size = (size_t)(step->size_seen ? step->size_bytes
                                                 : dfs_spread_at(sizes, sim_s3_roll(&dice, dfs_spread_width(sizes))));
    uint8_t *bytes = dfs_arena_take(&steps->s3->arena, size + 1, 1);

    sim_content_fill(dice.key, 0, bytes, size);
    for (size_t i = 0; i < size; i++)
        bytes[i] = (uint8_t)('a' + bytes[i] % 26);
    return (const char *)bytes;
}

static enum vault_verb verb_of(const struct sim_s3_step *step)
{
    static const enum vault_verb verbs[] = {[SIM_S3_STEP_PUT] = VAULT_PUT,
                                            [SIM_S3_STEP_GET] = VAULT_GET,
                                            [SIM_S3_STEP_HEAD] = VAULT_HEAD,
                                            [SIM_S3_STEP_DELETE] = VAULT_DELETE};

    if (step->verb != SIM_S3_STEP_LOCK)
        return verbs[step->verb];
    return step->retention_seen ? VAULT_RETAIN : VAULT_HOLD;
}

static struct vault_locks locks_of(const struct sim_s3_step *step, dfs_wall_ns now)
{
    static const char *const modes[] = {[SIM_S3_RETENTION_GOVERNANCE] = "GOVERNANCE",
                                        [SIM_S3_RETENTION_COMPLIANCE] = "COMPLIANCE"};

    return (struct vault_locks){.mode = modes[step->retention],
                                .until_s = (now + (dfs_duration_ns)step->for_ns) / DFS_SECONDS,
                                .has_hold = step->legal_hold,
                                .bypasses = step->bypass};
}

static const struct task *creator_of(const struct task *task)
{
    const struct sim_s3_words *words = task->steps->s3->words;
    const struct sim_s3_step *creator = sim_s3_step_find(words, task->step->version);

    return creator != NULL ? &task->steps->tasks[creator - words->steps] : NULL;
}

/* Why the request cannot be sent now, with the remedy; NULL: it can. */
static const char *obstacle_of(const struct task *task, const struct sim_node *gateway)
{
    struct sim_s3_steps *steps = task->steps;
    const struct task *creator = creator_of(task);

    if (!steps->has_bucket)
        return "the bucket had not been created yet; send it later, or begin the faults later";
    if (creator != NULL && creator->creation == NULL)
        return TEXT("the step on line %u had not returned a version; send it later, unless that step failed",
                    creator->step->line);
    if (!sim_host_is_up(gateway->host) && !task->step->statuses.allows_any)
        return TEXT("g%d was down; choose another \"gateway\" or time", task->step->gateway + 1);
    return NULL;
}

static bool may_be_retained(const struct sim_s3_steps *steps, const char *key, dfs_wall_ns now)
{
    for (const struct task *task = steps->tasks; task < steps->tasks + steps->s3->words->steps_count; task++) {
        if (strcmp(task->step->key, key) == 0 && task->until_s * DFS_SECONDS > now)
            return true;
    }
    return false;
}

static void send(struct task *task, struct sim_node *gateway)
{
    const struct sim_s3_step *step = task->step;
    const struct task *creator = creator_of(task);
    struct sim_s3_steps *steps = task->steps;
    struct request *request = dfs_arena_take(&steps->s3->arena, 1, sizeof *request);
    struct vault_visit *visit = &request->visit;

    *request = (struct request){.task = task, .from = sim_s3_now(&steps->s3->history)};
    *visit = (struct vault_visit){.vault = steps->vault,
                                  .verb = verb_of(step),
                                  .key = step->key,
                                  .version = creator != NULL ? creator->creation : NULL,
                                  .locks = locks_of(step, sim_host_wall(gateway->host)),
                                  .gateway = gateway,
                                  .ended = on_response};
    if (step->verb == SIM_S3_STEP_PUT)
        visit->content = draw_content(steps, step);
    task->has_bypassed |= may_be_retained(steps, step->key, sim_host_wall(gateway->host));
    if (visit->locks.mode != NULL)
        task->until_s = visit->locks.until_s;
    task->pending++;
    struct sim_s3_draft draft = sim_vault_draft(visit);

    sim_vault_describe_object(visit, &draft);
    sim_vault_send(visit, &draft);
}

static void on_due(void *arg, struct sim_world *world)
{
    struct task *task = arg;
    struct sim_s3_steps *steps = task->steps;
    struct sim_run *run = steps->s3->run;
    struct sim_node *gateway = &run->cluster->gateways[task->step->gateway];

    if (run->over)
        return;
    const char *obstacle = obstacle_of(task, gateway);

    if (obstacle == NULL)
        send(task, gateway);
    else if (task->obstacle == NULL)
        task->obstacle = TEXT("at %.3f s %s", (double)sim_run_time(run) / 1e9, obstacle);
    if (++task->due < task->times)
        sim_world_call(world, sim_world_now(world) + (dfs_duration_ns)task->step->repeat.every_ns, on_due, task);
}

/* The bucket ------------------------------------------------------------------------------------------------------- */

static void create_bucket(void *arg, struct sim_world *world);

static void on_creation(struct vault_visit *visit)
{
    struct sim_s3 *s3 = visit->vault->s3;
    struct sim_world *world = s3->run->world;

    s3->steps->has_bucket = visit->exchange.status == 200;
    if (!s3->steps->has_bucket)
        sim_world_call(world, sim_world_now(world) + CREATION_RETRY_NS, create_bucket, s3->steps);
}

static void create_bucket(void *arg, struct sim_world *world)
{
    struct sim_s3_steps *steps = arg;

    (void)world;
    if (steps->s3->run->over)
        return;
    struct vault_visit *visit = dfs_arena_take(&steps->s3->arena, 1, sizeof *visit);

    *visit =
        (struct vault_visit){.vault = steps->vault,
                             .verb = VAULT_CREATE,
                             .gateway = sim_s3_gateway_from(steps->s3, sim_s3_roll(&steps->dice, SIM_GATEWAYS_MAX)),
                             .operation.audit = true,
                             .ended = on_creation};
    struct sim_s3_draft draft = sim_vault_draft(visit);

    sim_s3_pair(&draft.fields, "x-amz-bucket-object-lock-enabled", "true");
    sim_vault_send(visit, &draft);
}

/* The run ---------------------------------------------------------------------------------------------------------- */

static void on_begun(struct sim_run *run, void *arg)
{
    struct sim_s3_steps *steps = arg;

    steps->dice.key = sim_world_draw(run->world, "s3-steps", 0);
    create_bucket(steps, run->world);
    for (struct task *task = steps->tasks; task < steps->tasks + steps->s3->words->steps_count; task++)
        sim_world_call(run->world, sim_run_world_time(run, (dfs_time_ns)task->step->at_ns), on_due, task);
}

struct sim_s3_steps *sim_s3_steps_new(struct sim_s3 *s3)
{
    static const struct sim_hooks hooks = {.begun = on_begun};

    if (s3->words->steps_count == 0)
        return NULL;
    struct sim_s3_steps *steps = dfs_arena_take(&s3->arena, 1, sizeof *steps);

    steps->s3 = s3;
    steps->vault = sim_vault_new_idle(s3, STEPS_BUCKET);
    for (size_t i = 0; i < s3->words->steps_count; i++) {
        const struct sim_s3_step *step = &s3->words->steps[i];

        steps->tasks[i] = (struct task){.steps = steps,
                                        .step = step,
                                        .name = TEXT("s3_step_%zu", i + 1),
                                        .times = sim_s3_step_times(step, s3->run->scenario->duration_ns)};
    }
    sim_run_listen(s3->run, "s3-steps", &hooks, steps);
    return steps;
}

void sim_s3_steps_free(struct sim_s3_steps *steps)
{
    if (steps != NULL)
        sim_vault_free(steps->vault);
}

bool sim_s3_steps_are_pending(const struct sim_s3_steps *steps)
{
    return steps != NULL && steps->vault->pending > 0;
}

static void report_vacuous(const struct task *task, const char *what, const char *detail)
{
    const struct sim_s3_step *step = task->step;

    sim_evidence_add(task->steps->s3->run,
                     (struct sim_evidence){.subject = SIM_OF_WORKLOAD, .name = "s3", .line = step->line, .asked = 1},
                     "the S3 step on line %u (%s) %s: %s", step->line, sim_s3_step_verb(step), what, detail);
}

/* Each repetition has an expected status, so a single one that is missing leaves a question open. */
static void finish(const struct task *task)
{
    const bool allows_any = task->step->statuses.allows_any;

    if (task->pending > 0 && !allows_any)
        fail(task, "got no response before the end of the run");
    if (task->obstacle != NULL)
        report_vacuous(task, "was not sent", task->obstacle);
    else if (task->due < task->times)
        report_vacuous(task, "was not sent", "the run ended before its time");
    else if (allows_any && !task->has_succeeded)
        report_vacuous(task, "never succeeded", "if that is expected, name its \"status\"");
    else if (task->step->bypass && !task->has_bypassed)
        report_vacuous(task, "bypassed nothing",
                       "no retention was in force; give the version a \"retention\" that lasts until then");
}

void sim_s3_steps_finish(struct sim_s3_steps *steps)
{
    for (size_t i = 0; steps != NULL && i < steps->s3->words->steps_count; i++)
        finish(&steps->tasks[i]);
}
