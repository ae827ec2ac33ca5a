#include "sim/s3/site.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "sim/world/listen.h"

#include <string.h>

#define COUNT(array) (sizeof(array) / sizeof(array)[0])
#define RACE_PERCENT 25
#define TEXT(...) sim_s3_print(&site->s3->arena, __VA_ARGS__)

#define POLICY(statements) "policy", "{\"Statement\":[" statements "]}"
#define ALLOW(action, resource, more) \
    "{\"Effect\":\"Allow\",\"Principal\":{\"AWS\":[\"*\"]},\"Action\":\"s3:" action \
    "\",\"Resource\":\"arn:aws:s3:::site" resource "\"" more "}"
/* As the gateway rewrites it. */
#define LIFECYCLE(status, filter, actions) \
    "lifecycle", "<LifecycleConfiguration xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\"><Rule><Status>" status \
                 "</Status><Filter>" filter "</Filter>" actions "<ID>r</ID></Rule></LifecycleConfiguration>"
#define DAYS(count) "<Expiration><Days>" #count "</Days></Expiration>"
#define PAST "<Expiration><Date>1999-01-01T00:00:00Z</Date></Expiration>"
#define ABORT \
    "<AbortIncompleteMultipartUpload>" \
    "<DaysAfterInitiation>1</DaysAfterInitiation>" \
    "</AbortIncompleteMultipartUpload>"
#define CORS(origin) \
    "cors", "<CORSConfiguration><CORSRule><AllowedOrigin>" origin \
            "</AllowedOrigin><AllowedMethod>PUT</AllowedMethod></CORSRule></CORSConfiguration>"
#define BLOCK(flag) \
    SITE_BLOCK, "<PublicAccessBlockConfiguration><" flag ">true</" flag "></PublicAccessBlockConfiguration>"

static const struct site_document documents[] = {
    {LIFECYCLE("Enabled", "", DAYS(1) ABORT), .expires = "", .days = 1},
    {LIFECYCLE("Enabled", "<Prefix>pub/</Prefix>", DAYS(3)), .expires = "pub/", .days = 3},
    {LIFECYCLE("Enabled", "<Tag><Key>write</Key><Value>1</Value></Tag>", PAST), .expires = "", .needs_tag = true},
    {LIFECYCLE("Enabled", "<And><Prefix>p</Prefix><ObjectSizeGreaterThan>1</ObjectSizeGreaterThan></And>", PAST),
     .expires = "p", .needs_size = true},
    {LIFECYCLE("Disabled", "", DAYS(1)), .expires = NULL},
    {POLICY(ALLOW("GetObject", "/*", "")), .allows = {""}},
    {POLICY(ALLOW("*", "*", "")), .allows = {"", "", "", ""}},
    {POLICY(ALLOW("*", "/pub/*", "")), .allows = {"pub/", NULL, "pub/", "pub/"}},
    {POLICY(ALLOW("PutObject", "/in*", "")), .allows = {NULL, NULL, "in"}, .refuses_tags = true},
    {POLICY(ALLOW("GetObject", "/p?*/*", "")), .allows = {"pub/"}},
    {POLICY(ALLOW("Get*", "/pub/*", "") "," ALLOW("ListBucket", "",
                                                  ",\"Condition\":{\"StringLike\":{\"s3:prefix\":\"pub/*\"}}")),
     .allows = {"pub/", "pub/"}},
    {CORS("https://a.example"), .allows[SITE_PREFLIGHT] = "https://a.example"},
    {CORS("https://b.*"), .allows[SITE_PREFLIGHT] = "https://b."},
    {"tagging", "<Tagging><TagSet><Tag><Key>k</Key><Value>v</Value></Tag></TagSet></Tagging>", .expires = NULL},
    {BLOCK("RestrictPublicBuckets"), .restricts = true},
    {BLOCK("BlockPublicAcls"), .restricts = false},
    {.kind = NULL},
};

static const char *const keys[] = {"in/a", "private", "pub", "pub/a", "pub/d/b"};

/* Requests --------------------------------------------------------------------------------------------------------- */

static struct site_visit *visit_new(struct sim_site *site, enum site_verb verb, bool is_signed)
{
    static const char *const prefixes[] = {"", "pub", "pub/", "pub/d/"};
    struct site_visit *visit = dfs_arena_take(&site->s3->arena, 1, sizeof *visit);

    *visit =
        (struct site_visit){.site = site, .dice = sim_s3_dice_from(&site->dice), .verb = verb, .is_signed = is_signed};
    visit->key = keys[sim_s3_roll(&visit->dice, COUNT(keys))];
    visit->source = keys[sim_s3_roll(&visit->dice, COUNT(keys))];
    visit->document = &documents[sim_s3_roll(&visit->dice, COUNT(documents) - 1)];
    if (verb == SITE_LIST)
        visit->key = prefixes[sim_s3_roll(&visit->dice, COUNT(prefixes))];
    if (verb == SITE_PREFLIGHT)
        visit->key = sim_s3_chance(&visit->dice, 50) ? "https://a.example" : "https://b.example";
    return visit;
}

static const char *draw_content(struct site_visit *visit)
{
    struct sim_site *site = visit->site;

    return sim_s3_chance(&visit->dice, 50) ? "" : TEXT("%*zu", SITE_LARGE_BYTES, site->visits_count);
}

/* Returns the body. */
static const char *describe(struct site_visit *visit, struct sim_s3_draft *draft)
{
    struct sim_site *site = visit->site;
    const char *body = "";

    switch ((int)visit->verb) {
    case SITE_LIST:
        sim_s3_pair(&draft->query, "prefix", visit->key);
        break;
    case SITE_PUT:
        visit->has_tags = visit->is_signed || sim_s3_chance(&visit->dice, 50);
        if (visit->has_tags)
            sim_s3_pair(&draft->fields, "x-amz-tagging", sim_s3_chance(&visit->dice, 70) ? "write=1" : "write=2");
        return draw_content(visit);
    case SITE_COPY:
        sim_s3_pair(&draft->fields, "x-amz-copy-source", TEXT("/site/%s", visit->source));
        sim_s3_pair(&draft->fields, "x-amz-metadata-directive", "REPLACE");
        break;
    case SITE_DELETE_BATCH:
        sim_s3_pair(&draft->query, "delete", "");
        for (size_t i = 0; i < COUNT(keys); i++)
            body = TEXT("%s<Object><Key>%s</Key></Object>", body, keys[i]);
        return TEXT("<Delete>%s<Object><Key>" SITE_IMPORTED "</Key></Object></Delete>", body);
    case SITE_PREFLIGHT:
        sim_s3_pair(&draft->fields, "origin", visit->key);
        sim_s3_pair(&draft->fields, "access-control-request-method", "PUT");
        break;
    case SITE_UNTAG:
        sim_s3_pair(&draft->query, "tagging", "");
        break;
    case SITE_GET_SETTING:
    case SITE_PUT_SETTING:
    case SITE_DELETE_SETTING:
        sim_s3_pair(&draft->query, visit->document->kind, "");
        return visit->verb == SITE_PUT_SETTING ? visit->document->text : "";
    default:
        break;
    }
    return body;
}

static void on_response(struct sim_exchange *exchange)
{
    struct site_visit *visit = dfs_container_of(exchange, struct site_visit, exchange);
    struct sim_site *site = visit->site;
    struct sim_run *run = site->s3->run;
    const uint64_t words[] = {visit->verb, exchange->status, exchange->count};

    site->pending--;
    sim_world_hash_add(run->world, words, sizeof words);
    sim_tell_called(run, visit->gateway->host,
                    TEXT("%s %s %s: %u", visit->is_signed ? "signed" : "unsigned", exchange->head.method,
                         exchange->head.target, exchange->status));
    sim_s3_visit_end(site->s3, &visit->operation, exchange);
    site->has_succeeded |= visit->operation.status == DFS_OK;
    sim_site_judge_response(visit);
    if (visit->next != NULL)
        visit->next(visit);
}

static bool is_running(const struct sim_site *site)
{
    const struct sim_run *run = site->s3->run;

    return !run->over && run->zero != DFS_NEVER && sim_run_time(run) < (dfs_time_ns)run->scenario->duration_ns;
}

static void send_now(void *arg, struct sim_world *world)
{
    static const struct {
        const char *method;
        bool has_key;
        unsigned kind;
    } verbs[] = {
        [SITE_GET] = {"GET", true, SIM_OP_S3_GET},
        [SITE_LIST] = {"GET", false, SIM_OP_S3_LIST},
        [SITE_PUT] = {"PUT", true, SIM_OP_S3_PUT},
        [SITE_DELETE] = {"DELETE", true, SIM_OP_S3_DELETE},
        [SITE_COPY] = {"PUT", true, SIM_OP_S3_COPY},
        [SITE_DELETE_BATCH] = {"POST", false, SIM_OP_S3_DELETE},
        [SITE_PREFLIGHT] = {"OPTIONS", false, SIM_OP_S3_OTHER},
        [SITE_UNTAG] = {"DELETE", true, SIM_OP_S3_OTHER},
        [SITE_GET_SETTING] = {"GET", false, SIM_OP_S3_OTHER},
        [SITE_PUT_SETTING] = {"PUT", false, SIM_OP_S3_OTHER},
        [SITE_DELETE_SETTING] = {"DELETE", false, SIM_OP_S3_OTHER},
        [SITE_CREATE] = {"PUT", false, SIM_OP_S3_OTHER},
        [SITE_DESTROY] = {"DELETE", false, SIM_OP_S3_OTHER},
    };
    struct site_visit *visit = arg;
    struct sim_site *site = visit->site;
    const struct sim_cluster *cluster = site->s3->run->cluster;
    /* A setting outlives the key that stored it. */
    const struct dfs_auth_user *user =
        &sim_access_keys[sim_s3_chance(&visit->dice, 20) ? SIM_KEY_SPARE : SIM_KEY_OWNER];

    (void)world;
    visit->gateway = sim_s3_gateway_from(site->s3, sim_s3_roll(&visit->dice, cluster->options.gateways));
    if (!is_running(site))
        return;
    struct sim_s3_draft draft = {.arena = &site->s3->arena,
                                 .method = verbs[visit->verb].method,
                                 .path = verbs[visit->verb].has_key ? TEXT("/site/%s", visit->key) : "/site",
                                 .is_anonymous = !visit->is_signed,
                                 .key = user->key,
                                 .secret = user->secret,
                                 .now = sim_host_wall(visit->gateway->host)};

    draft.body = (const uint8_t *)describe(visit, &draft);
    draft.body_bytes = strlen((const char *)draft.body);
    sim_s3_sign(&draft, &visit->exchange);
    sim_s3_visit_begin(site->s3, &visit->operation, verbs[visit->verb].kind, visit->gateway, draft.path);
    if (!sim_host_is_up(visit->gateway->host)) {
        sim_s3_visit_end(site->s3, &visit->operation, &visit->exchange);
        return;
    }
    visit->exchange.ended = on_response;
    sim_site_note_sent(visit);
    site->visits = dfs_grow_array(site->visits, site->visits_count, sizeof(struct site_visit *));
    site->visits[site->visits_count++] = visit;
    site->pending++;
    sim_gateway_send(visit->gateway, &visit->exchange);
}

/* The caller may be in a gateway's step. */
static void send(struct site_visit *visit)
{
    struct sim_world *world = visit->site->s3->run->world;

    sim_world_call(world, sim_world_now(world), send_now, visit);
}

/* The workload ----------------------------------------------------------------------------------------------------- */

static void visit_at_once(struct site_visit *change)
{
    send(visit_new(change->site, SITE_GET, false));
}

static void continue_recreation(struct site_visit *previous)
{
    struct site_visit *visit =
        visit_new(previous->site, previous->verb == SITE_DESTROY ? SITE_CREATE : SITE_DESTROY, true);

    visit->next = visit->verb == SITE_DESTROY ? continue_recreation : visit_at_once;
    send(visit);
}

/* An account with w:/ writes a setting that names the owner as its author. */
static void forge(struct sim_site *site)
{
    const struct sim_s3_history *history = &site->s3->history;
    const char *path = sim_s3_chance(&site->dice, 60) ? SITE_SETTINGS "policy" : SITE_SETTINGS "lifecycle";
    const struct sim_s3_file *file = sim_s3_at(history, sim_s3_now(history), path)->file;
    struct dfs_w_source *source = dfs_arena_take(&site->s3->arena, 1, sizeof *source);
    const struct dfs_client_clone clone = {.put = {.path = path, .from = path}, .sources = source, .sources_count = 1};

    if (file == NULL)
        return;
    *source = (struct dfs_w_source){.file = file->id, .length = file->size};
    (void)sim_client_command(site->s3->run->cluster, 0, DFS_CLIENT_CLONE, &clone, sizeof clone);
}

static void on_operation(void *arg, struct sim_world *world)
{
    static const struct {
        unsigned percent;
        enum site_verb verb;
        bool is_signed;
        void (*next)(struct site_visit *visit);
    } choices[] = {
        {14, SITE_GET, false, NULL},
        {6, SITE_LIST, false, NULL},
        {6, SITE_PUT, false, NULL},
        {2, SITE_DELETE, false, NULL},
        {8, SITE_COPY, false, NULL},
        {2, SITE_DELETE_BATCH, false, NULL},
        {5, SITE_PREFLIGHT, false, NULL},
        {23, SITE_PUT, true, NULL},
        {4, SITE_GET_SETTING, true, NULL},
        {22, SITE_PUT_SETTING, true, visit_at_once},
        {4, SITE_DELETE_SETTING, true, visit_at_once},
        {2, SITE_DELETE_BATCH, true, continue_recreation},
    };
    struct sim_site *site = arg;
    const struct sim_s3_history *history = &site->s3->history;
    size_t i = 0;

    (void)world;
    for (uint64_t rest = sim_s3_roll(&site->dice, 100); i < COUNT(choices) && rest >= choices[i].percent; i++)
        rest -= choices[i].percent;
    if (sim_s3_at(history, sim_s3_now(history), SITE_PATH)->kind == SIM_S3_ABSENT) {
        send(visit_new(site, SITE_CREATE, true));
    } else if (i < COUNT(choices)) {
        struct site_visit *visit = visit_new(site, choices[i].verb, choices[i].is_signed);

        visit->next = choices[i].next;
        send(visit);
    } else if (is_running(site)) {
        forge(site);
    }
}

static void on_begun(struct sim_run *run, void *arg)
{
    struct sim_site *site = arg;

    site->dice.key = sim_world_draw(run->world, "s3-site", 0);
    for (int64_t i = 0; i < site->s3->words->site_requests; i++)
        sim_world_call(run->world,
                       sim_run_world_time(run, sim_s3_roll(&site->dice, (uint64_t)run->scenario->duration_ns)),
                       on_operation, site);
}

/* Expiry, and requests that race with it --------------------------------------------------------------------------- */

/* NULL: the message is from no gateway, or is malformed. */
static size_t *listed_by(struct sim_site *site, const struct sim_seen *seen)
{
    const struct sim_cluster *cluster = site->s3->run->cluster;

    for (uint32_t i = 0; i < cluster->options.gateways && seen->body != NULL; i++) {
        if (cluster->gateways[i].host == seen->message->from)
            return &site->listed[i];
    }
    return NULL;
}

static void on_look(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_look *look = seen->body;
    struct sim_site *site = arg;

    (void)run, (void)when;
    if (look != NULL && dfs_text_equal(look->path, dfs_text_of(SITE_SETTINGS "lifecycle")) &&
        sim_s3_chance(&site->dice, RACE_PERCENT / 2)) {
        struct site_visit *visit = visit_new(site, SITE_DELETE_SETTING, true);

        visit->document = documents;
        send(visit);
    }
}

static void on_list(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_list_objects *list = seen->body;
    struct sim_site *site = arg;
    size_t *listed = listed_by(site, seen);

    (void)run, (void)when;
    if (listed == NULL || list->names_count != 1 || !dfs_text_equal(list->names[0].words, dfs_text_of("s3.tags")))
        return;
    *listed = sim_s3_now(&site->s3->history);
    for (unsigned count = sim_s3_chance(&site->dice, RACE_PERCENT) ? 6 : 0; count > 0; count--)
        send(visit_new(site, count % 2 == 0 ? SITE_PUT : SITE_UNTAG, true));
}

static void on_page(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_objects_page *page = seen->body;
    struct sim_site *site = arg;

    (void)run, (void)when;
    if (page != NULL)
        site->latest_wall = dfs_max(site->latest_wall, sim_host_wall(seen->message->from));
}

static void on_unlink(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_unlink *unlink = seen->body;
    struct sim_site *site = arg;
    const size_t *listed = listed_by(site, seen);

    (void)run, (void)when;
    if (listed == NULL || unlink->if_property_count == 0)
        return;
    site->unlinks = dfs_grow_array(site->unlinks, site->unlinks_count, sizeof *site->unlinks);
    site->unlinks[site->unlinks_count++] =
        (struct site_unlink){TEXT("%.*s", (int)unlink->path.count, unlink->path.at), unlink->if_version, *listed,
                             sim_s3_now(&site->s3->history)};
}

struct sim_site *sim_site_new(struct sim_s3 *s3)
{
    static const struct sim_message_hook messages[] = {{DFS_MSG_LOOK, SIM_SENT, on_look},
                                                       {DFS_MSG_LIST_OBJECTS, SIM_SENT, on_list},
                                                       {DFS_MSG_OBJECTS_PAGE, SIM_SENT, on_page},
                                                       {DFS_MSG_UNLINK, SIM_SENT, on_unlink}};
    static const struct sim_hooks hooks = {.begun = on_begun, .messages = messages, .messages_count = COUNT(messages)};

    if (s3->words->site_requests == 0)
        return NULL;
    struct sim_site *site = dfs_arena_take(&s3->arena, 1, sizeof *site);

    *site = (struct sim_site){.s3 = s3, .documents = documents};
    sim_run_listen(s3->run, "s3-site", &hooks, site);
    return site;
}

void sim_site_free(struct sim_site *site)
{
    if (site == NULL)
        return;
    for (size_t i = 0; i < site->visits_count; i++) {
        dfs_conf_text_close(&site->visits[i]->exchange.fields);
        dfs_free(site->visits[i]->exchange.bytes);
    }
    dfs_free(site->visits);
    dfs_free(site->unlinks);
}
