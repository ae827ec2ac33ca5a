#include "sim/s3/vault.h"

#include "core/base/mem.h"
#include "sim/history/history.h"

#include <string.h>

#define COUNT(array) (sizeof(array) / sizeof(array)[0])
#define TEXT(...) sim_s3_print(&vault->s3->arena, __VA_ARGS__)
#define CONTENT_BYTES_MAX 3000
#define RETENTION_MAX_S 8

const char *sim_vault_draw_key(struct sim_s3_dice *dice)
{
    /* With the suffixes of the history, these would sort in another order. */
    static const char *const keys[] = {"a", "a", "a b", "a!", "d", "d/x", "d/x", "d/e/y"};

    return keys[sim_s3_roll(dice, COUNT(keys))];
}

/* Requests --------------------------------------------------------------------------------------------------------- */

static struct vault_visit *visit_new(struct sim_vault *vault, enum vault_verb verb)
{
    struct vault_visit *visit = dfs_arena_take(&vault->s3->arena, 1, sizeof *visit);

    *visit = (struct vault_visit){.vault = vault, .dice = sim_s3_dice_from(&vault->dice), .verb = verb};
    visit->key = sim_vault_draw_key(&visit->dice);
    return visit;
}

/* Mostly one of the newest, which are more likely to exist and to be locked. */
static void draw_version(struct vault_visit *visit)
{
    const struct sim_vault *vault = visit->vault;
    const size_t count = vault->versions_count;

    visit->names_null = count == 0 || sim_s3_chance(&visit->dice, 15);
    if (!visit->names_null)
        visit->version = vault->versions[count - 1 - sim_s3_roll(&visit->dice, 1 + sim_s3_roll(&visit->dice, count))];
}

static void draw_retention(struct vault_visit *visit, dfs_wall_ns now)
{
    visit->locks.mode = sim_s3_chance(&visit->dice, 50) ? "COMPLIANCE" : "GOVERNANCE";
    visit->locks.until_s = now / DFS_SECONDS + 1 + sim_s3_roll(&visit->dice, RETENTION_MAX_S);
}

static void draw_locks(struct vault_visit *visit, dfs_wall_ns now)
{
    const struct sim_tree_node *bucket =
        sim_tree_find(sim_history_tree(visit->vault->s3->run->history), dfs_text_of(VAULT_PATH), DFS_KIND_FOLDER);
    const unsigned percent = bucket != NULL && bucket->inode->versioning.has_lock != 0 ? 30 : 2;

    if (sim_s3_chance(&visit->dice, percent))
        draw_retention(visit, now);
    visit->locks.has_hold = sim_s3_chance(&visit->dice, percent);
}

/* The path that the policy would serve if the history were keys. */
static const char *draw_old_file(struct vault_visit *visit)
{
    struct sim_vault *vault = visit->vault;

    draw_version(visit);
    return TEXT(DFS_HISTORY_NAME "/%s  %s", visit->version != NULL ? visit->version->key : "a",
                visit->version != NULL ? visit->version->id : "fffffffffffffffe.null");
}

static void describe_listing(struct vault_visit *visit, struct sim_s3_draft *draft)
{
    static const char *const prefixes[] = {"", "", "a", "d", "d/"};
    const struct sim_vault *vault = visit->vault;

    if (visit->after_key == NULL) {
        visit->key = prefixes[sim_s3_roll(&visit->dice, COUNT(prefixes))];
        visit->known = vault->versions_count;
        visit->seen = dfs_arena_take(draft->arena, visit->known + 1, sizeof *visit->seen);
    } else {
        sim_s3_pair(&draft->query, "key-marker", visit->after_key);
        sim_s3_pair(&draft->query, "version-id-marker", visit->after_id);
    }
    sim_s3_pair(&draft->query, "prefix", visit->key);
    sim_s3_pair(&draft->query, "max-keys", TEXT("%u", 1 + (unsigned)sim_s3_roll(&visit->dice, 12)));
    if (visit->after_key != NULL || sim_s3_chance(&visit->dice, 85))
        sim_s3_pair(&draft->query, "versions", "");
    /* Only the model of the tree judges these. */
    if (visit->after_key == NULL && sim_s3_chance(&visit->dice, 20))
        sim_s3_pair(&draft->query, "delimiter", "/");
}

static void draw_object(struct vault_visit *visit, struct sim_s3_draft *draft)
{
    const struct sim_vault *vault = visit->vault;
    const enum vault_verb verb = visit->verb;

    if (verb == VAULT_PUT || verb == VAULT_COPY) {
        draw_locks(visit, draft->now);
    } else if (verb == VAULT_PEEK_AT_FILE) {
        visit->key = draw_old_file(visit);
    } else if (verb == VAULT_PEEK || sim_s3_chance(&visit->dice, verb == VAULT_DELETE ? 60 : 80)) {
        draw_version(visit);
        visit->key = visit->version != NULL ? visit->version->key : visit->key;
    }
    visit->locks.bypasses = (verb == VAULT_DELETE || verb == VAULT_RETAIN) && sim_s3_chance(&visit->dice, 40);
    switch ((int)verb) {
    case VAULT_PUT:
        if (sim_s3_chance(&visit->dice, 10))
            sim_s3_pair(&draft->fields, "if-none-match", "*");
        visit->content = TEXT("%*zu", (int)sim_s3_roll(&visit->dice, CONTENT_BYTES_MAX), vault->visits_count);
        break;
    case VAULT_COPY:
        draw_version(visit);
        visit->content = visit->version != NULL ? visit->version->content : NULL;
        sim_s3_pair(&draft->fields, "x-amz-copy-source",
                    TEXT("/vault/%s?versionId=%s",
                         sim_s3_encode_path(draft->arena, visit->version != NULL ? visit->version->key : "a"),
                         visit->version != NULL ? visit->version->id : "null"));
        break;
    case VAULT_RETAIN:
        draw_retention(visit, draft->now);
        break;
    case VAULT_HOLD:
        visit->locks.has_hold = sim_s3_chance(&visit->dice, 50);
        break;
    default:
        break;
    }
}

/* Returns the body. */
static const char *describe_bucket(struct vault_visit *visit, struct sim_s3_draft *draft)
{
    const struct sim_vault *vault = visit->vault;
    const bool is_rare = sim_s3_chance(&visit->dice, 30);

    switch ((int)visit->verb) {
    case VAULT_LIST:
        describe_listing(visit, draft);
        return "";
    case VAULT_VERSIONING:
        sim_s3_pair(&draft->query, "versioning", "");
        return TEXT("<VersioningConfiguration><Status>%s</Status></VersioningConfiguration>",
                    is_rare ? "Suspended" : "Enabled");
    case VAULT_LOCK:
        sim_s3_pair(&draft->query, "object-lock", "");
        return TEXT("<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled>%s"
                    "</ObjectLockConfiguration>",
                    is_rare ? "<Rule><DefaultRetention><Mode>GOVERNANCE</Mode><Days>1</Days></DefaultRetention></Rule>"
                            : "");
    case VAULT_POLICY:
        sim_s3_pair(&draft->query, "policy", "");
        return "{\"Statement\":[{\"Effect\":\"Allow\",\"Principal\":\"*\",\"Action\":\"s3:GetObject\","
               "\"Resource\":\"arn:aws:s3:::vault/*\"}]}";
    case VAULT_LIFECYCLE:
        sim_s3_pair(&draft->query, "lifecycle", "");
        return TEXT("<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter/><Expiration>%s</Expiration>"
                    "<NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays></NoncurrentVersionExpiration>"
                    "</Rule></LifecycleConfiguration>",
                    is_rare ? "<Days>2</Days>" : "<ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker>");
    default:
        if (is_rare)
            sim_s3_pair(&draft->fields, "x-amz-bucket-object-lock-enabled", "true");
        return "";
    }
}

static void send(struct vault_visit *visit);

static void continue_listing(struct vault_visit *visit)
{
    if (!visit->has_more)
        return;
    struct vault_visit *next = visit_new(visit->vault, VAULT_LIST);

    next->key = visit->key;
    next->known = visit->known;
    next->seen = visit->seen;
    next->after_key = visit->after_key;
    next->after_id = visit->after_id;
    send(next);
}

static void send_now(void *arg, struct sim_world *world)
{
    struct vault_visit *visit = arg;
    const struct sim_s3 *s3 = visit->vault->s3;

    (void)world;
    if (s3->run->over)
        return;
    visit->gateway = sim_s3_gateway_from(s3, sim_s3_roll(&visit->dice, (uint64_t)s3->words->gateways));
    visit->ended = continue_listing;
    struct sim_s3_draft draft = sim_vault_draft(visit);

    if (visit->verb == VAULT_LIST || visit->verb >= VAULT_CREATE) {
        draft.body = (const uint8_t *)describe_bucket(visit, &draft);
    } else {
        draw_object(visit, &draft);
        sim_vault_describe_object(visit, &draft);
    }
    sim_vault_send(visit, &draft);
}

/* The caller may be in a gateway's step. */
static void send(struct vault_visit *visit)
{
    struct sim_world *world = visit->vault->s3->run->world;

    sim_world_call(world, sim_world_now(world), send_now, visit);
}

/* The workload ----------------------------------------------------------------------------------------------------- */

static void on_operation(void *arg, struct sim_world *world)
{
    static const struct {
        unsigned percent;
        enum vault_verb verb;
    } choices[] = {{26, VAULT_PUT},         {4, VAULT_COPY},       {8, VAULT_GET},  {20, VAULT_DELETE},
                   {5, VAULT_RETAIN},       {4, VAULT_HOLD},       {6, VAULT_LIST}, {3, VAULT_PEEK},
                   {1, VAULT_PEEK_AT_FILE}, {5, VAULT_VERSIONING}, {1, VAULT_LOCK}, {2, VAULT_POLICY},
                   {1, VAULT_LIFECYCLE}};
    struct sim_vault *vault = arg;
    const struct sim_tree_node *bucket =
        sim_tree_find(sim_history_tree(vault->s3->run->history), dfs_text_of(VAULT_PATH), DFS_KIND_FOLDER);
    size_t i = 0;

    (void)world;
    for (uint64_t rest = sim_s3_roll(&vault->dice, 100); i < COUNT(choices) && rest >= choices[i].percent; i++)
        rest -= choices[i].percent;
    if (bucket == NULL) {
        send(visit_new(vault, VAULT_CREATE));
    } else if (bucket->inode->versioning.state == DFS_VERSIONING_OFF && sim_s3_chance(&vault->dice, 50)) {
        if (sim_s3_chance(&vault->dice, 75))
            sim_vault_link(vault);
        else
            send(visit_new(vault, VAULT_VERSIONING));
    } else if (i == COUNT(choices)) {
        sim_vault_intrude(vault);
    } else {
        for (unsigned count = sim_s3_chance(&vault->dice, 15) ? 3 : 1; count > 0; count--)
            send(visit_new(vault, choices[i].verb));
    }
}

static void on_begun(struct sim_run *run, void *arg)
{
    struct sim_vault *vault = arg;

    vault->dice.key = sim_world_draw(run->world, "s3-vault", 0);
    for (int64_t i = 0; i < vault->s3->words->vault_requests; i++)
        sim_world_call(run->world,
                       sim_run_world_time(run, sim_s3_roll(&vault->dice, (uint64_t)run->scenario->duration_ns)),
                       on_operation, vault);
}

/* Other requests race with the deletions that this listing leads to. */
static void on_page(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_list_objects *list = seen->body;
    struct sim_vault *vault = arg;

    (void)run, (void)when;
    if (list == NULL || list->names_count != 1 || !dfs_text_equal(list->prefix, dfs_text_of(VAULT_PATH "/")))
        return;
    for (unsigned count = sim_s3_chance(&vault->dice, 25) ? 3 : 0; count > 0; count--)
        send(visit_new(vault, VAULT_DELETE));
}

static void on_changed(struct sim_run *run, void *arg, const struct sim_change *change)
{
    const struct sim_vault *vault = arg;
    char id[DFS_OBJECT_ID_BYTES];

    (void)run;
    if (!change->request.versions.is_expiry)
        return;
    (void)dfs_object_id_print(change->request.versions.named, id);
    for (size_t i = 0; i < vault->versions_count; i++)
        vault->versions[i]->may_be_gone |= strcmp(vault->versions[i]->id, id) == 0;
}

static void on_rolled_back(struct sim_run *run, void *arg, const struct sim_rollback *rollback)
{
    struct sim_vault *vault = arg;

    (void)run;
    vault->was_rolled_back |= rollback->is_journal_replaced;
    for (size_t i = 0; i < rollback->lost_count; i++)
        vault->was_rolled_back |= rollback->lost[i]->is_acknowledged;
}

struct sim_vault *sim_vault_new_idle(struct sim_s3 *s3, const char *bucket)
{
    static const struct sim_hooks hooks = {.changed = on_changed, .rolled_back = on_rolled_back};
    struct sim_vault *vault = dfs_arena_take(&s3->arena, 1, sizeof *vault);

    *vault = (struct sim_vault){.s3 = s3, .bucket = bucket};
    sim_run_listen(s3->run, "s3-versions", &hooks, vault);
    return vault;
}

struct sim_vault *sim_vault_new(struct sim_s3 *s3)
{
    static const struct sim_message_hook messages[] = {{DFS_MSG_LIST_OBJECTS, SIM_SENT, on_page}};
    static const struct sim_hooks hooks = {.begun = on_begun, .messages = messages, .messages_count = COUNT(messages)};

    if (s3->words->vault_requests == 0)
        return NULL;
    struct sim_vault *vault = sim_vault_new_idle(s3, "vault");

    sim_run_listen(s3->run, "s3-vault", &hooks, vault);
    return vault;
}

void sim_vault_free(struct sim_vault *vault)
{
    if (vault == NULL)
        return;
    for (size_t i = 0; i < vault->visits_count; i++) {
        dfs_conf_text_close(&vault->visits[i]->exchange.fields);
        dfs_free(vault->visits[i]->exchange.bytes);
    }
    dfs_free(vault->visits);
    dfs_free(vault->versions);
}
