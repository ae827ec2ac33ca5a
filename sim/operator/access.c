/* Access control in a cluster at rest: scopes, bad tokens, the rate limit and join tokens. */
#include "core/auth/auth_client.h"
#include "core/auth/token.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "sim/operator/activities.h"
#include "sim/operator/quotas.h"
#include "sim/world/figures.h"

#include <string.h>

#define PASSWORD "secret"
#define RATE_TESTED_MAX 100
/* In a smaller table, the logins of other users can displace the guest, who then gets new attempts. */
#define RATE_ENTRIES_LEAST 8

static void on_auth_answer(void *arg, const struct dfs_auth_answer *answer)
{
    struct sim_console *console = arg;

    console->status = answer->status;
    console->is_busy = false;
}

static void change(struct sim_console *console, enum dfs_status expected, uint32_t code, struct dfs_auth_user user)
{
    struct sim_cluster *cluster = console->run->cluster;

    cluster->auth_answered = on_auth_answer;
    cluster->auth_answered_arg = console;
    console->status = DFS_TIMEOUT;
    console->is_busy =
        sim_host_command(cluster->auth_primary->host, SIM_AUTH_OPERATOR_COMMAND, code, &user, sizeof user);
    sim_console_await(console, &console->is_busy);
    (void)sim_console_status(console, "the account change", console->status, expected);
}

static void set_user(struct sim_console *console, enum dfs_status expected, const char *user, const char *password,
                     const char *scope)
{
    change(console, expected, DFS_AUTH_USER_SET,
           (struct dfs_auth_user){.user = user, .password = password, .scope = scope});
}

void sim_access_set_user(struct sim_console *console, const char *user, const char *password, const char *scope)
{
    set_user(console, DFS_OK, user, password, scope);
}

bool sim_access_has_one_primary(const struct sim_run *run)
{
    return run->cluster->auth_primary == &run->cluster->auth || !sim_host_is_up(run->cluster->auth.host);
}

/* Nothing exists at the path, so a permitted request finds nothing. */
static void check_path(struct sim_console *console, const char *name, bool may_read, bool may_write)
{
    const enum dfs_status read = may_read ? DFS_NOT_FOUND : DFS_DENIED;
    const enum dfs_status write = may_write ? DFS_NOT_FOUND : DFS_DENIED;
    const struct dfs_text path = dfs_text_of(name);
    const struct dfs_text own = dfs_text_of(".home/other");
    const struct dfs_client_get get = {.path = name, .last = DFS_SIZE_UNKNOWN};
    const struct dfs_client_put put = {.path = name};

    sim_console_subject(console, "a restricted account at %s", name);
    (void)sim_console_expect(console, read, "GET", DFS_CLIENT_GET, &get, sizeof get);
    (void)SIM_REQUEST(console, read, STAT, stat, .path = path);
    (void)SIM_REQUEST(console, read, LOOK, look, .path = path);
    (void)SIM_REQUEST(console, read, READ_FOLDER, read_folder, .path = path, .limit = 1);
    (void)SIM_REQUEST(console, read, VERSIONS, versions, .path = path);
    (void)SIM_REQUEST(console, read, EXPLAIN, explain, .path = path);
    (void)SIM_REQUEST(console, read, PROPERTIES, properties, .path = path);
    (void)SIM_REQUEST(console, may_read ? DFS_OK : DFS_DENIED, LIST, list, .prefix = path, .limit = 1);
    (void)SIM_REQUEST(console, may_read ? DFS_OK : DFS_DENIED, TRASH, trash, .prefix = path);
    (void)SIM_REQUEST(console, write, REMOVE, remove, .path = path);
    (void)SIM_REQUEST(console, write, RESTORE, restore, .path = path);
    (void)SIM_REQUEST(console, write, PURGE, purge, .path = path);
    (void)SIM_REQUEST(console, write, UNLINK, unlink, .path = path, .kind = DFS_KIND_FILE);
    (void)SIM_REQUEST(console, write, SET_ATTRIBUTES, set_attributes, .path = path, .sets = DFS_SETS_MODE);
    (void)SIM_REQUEST(console, write, SET_PROPERTIES, set_properties, .path = path);
    (void)SIM_REQUEST(console, write, MOVE, move, .path = path, .to_path = own);
    (void)SIM_REQUEST(console, write, MOVE, move, .path = own, .to_path = path);
    (void)SIM_REQUEST(console, write, RENAME, rename, .path = path, .to_path = own);
    (void)SIM_REQUEST(console, write, RENAME, rename, .path = own, .to_path = path);
    (void)SIM_REQUEST(console, write, EXCHANGE, exchange, .path = path, .to_path = own);
    (void)SIM_REQUEST(console, write, EXCHANGE, exchange, .path = own, .to_path = path);
    (void)SIM_REQUEST(console, write, LINK, link, .path = path, .to_path = own);
    (void)SIM_REQUEST(console, write, LINK, link, .path = own, .to_path = path);
    (void)SIM_REQUEST(console, write, SET_XATTR, set_xattr, .path = path);
    (void)SIM_REQUEST(console, read, XATTRS, xattrs, .path = path);
    if (!may_read)
        (void)SIM_REQUEST(console, DFS_DENIED, FSCK, fsck, .prefix = path);
    if (may_write)
        return;
    (void)sim_console_expect(console, DFS_DENIED, "PUT", DFS_CLIENT_PUT, &put, sizeof put);
    (void)SIM_REQUEST(console, DFS_DENIED, MAKE, make, .path = path, .kind = DFS_KIND_FOLDER);
    (void)SIM_REQUEST(console, DFS_DENIED, MAKE_SPECIAL, make_special, .path = path, .kind = DFS_KIND_FIFO);
}

/* The workload's files are hidden. TOO_LARGE: there are more of them than one request may skip. */
static void check_root(struct sim_console *console)
{
    const struct dfs_m_read_folder request = {.limit = DFS_LIST_PAGE_MAX};
    const enum dfs_status status = sim_console_call(console, DFS_CLIENT_READ_FOLDER, &request, sizeof request);
    const struct dfs_m_folder_page *root = console->reply;

    if (status != DFS_TOO_LARGE && sim_console_status(console, "READ_FOLDER", status, DFS_OK))
        SIM_EQUAL(console, root->items_count, 0);
}

/* A move must not make a write-only directory readable, nor any part of it. */
static void check_moves(struct sim_console *console)
{
    const struct dfs_text path = dfs_text_of(".inbox/a");

    sim_console_subject(console, "a write-only directory");
    (void)SIM_REQUEST(console, DFS_OK, MAKE, make, .path = path, .kind = DFS_KIND_FOLDER);
    (void)SIM_REQUEST(console, DFS_DENIED, RENAME, rename, .path = path, .to_path = dfs_text_of(".home/a"));
    (void)SIM_REQUEST(console, DFS_DENIED, RENAME, rename, .path = path, .to_path = dfs_text_of(".inbox/b"));
    (void)SIM_REQUEST(console, DFS_OK, RENAME, rename, .path = path, .to_path = dfs_text_of(".inbox/c"));
}

/* As the administrator: a file outside the guest's scope gets a further name. */
static struct dfs_w_item share(struct sim_console *console, const char *path, const char *to_path)
{
    (void)SIM_REQUEST(console, DFS_OK, MAKE_SPECIAL, make_special, .path = dfs_text_of(path), .kind = DFS_KIND_SOCKET);
    const struct dfs_m_made *made =
        SIM_REQUEST(console, DFS_OK, LINK, link, .path = dfs_text_of(path), .to_path = dfs_text_of(to_path));

    return made == NULL ? (struct dfs_w_item){.entry = 0}
                        : (struct dfs_w_item){.entry = made->item.entry, .file = made->item.file};
}

/* By its entry, a file permits what its name within the scope permits, and reveals no other name. */
static void check_entry(struct sim_console *console, struct dfs_w_item item, const char *name, bool may_read,
                        bool may_write)
{
    const enum dfs_status read = may_read ? DFS_OK : DFS_DENIED;
    const struct dfs_m_looked *looked = SIM_REQUEST(console, read, LOOK, look, .at = item.entry);

    SIM_TRUE(console, looked == NULL || sim_text_is(looked->item.name, name));
    (void)SIM_REQUEST(console, read, XATTRS, xattrs, .at = item.entry);
    (void)SIM_REQUEST(console, read, EXTENTS, extents, .file = item.file);
    (void)SIM_REQUEST(console, may_read && item.kind != DFS_KIND_FILE ? DFS_BAD_REQUEST : read, COMPARE, compare,
                      .file = item.file, .other = item.file);
    const struct dfs_m_made *made = SIM_REQUEST(console, may_write ? DFS_OK : DFS_DENIED, SET_ATTRIBUTES,
                                                set_attributes, .at = item.entry, .sets = DFS_SETS_UID);

    SIM_TRUE(console, made == NULL || sim_text_is(made->item.name, name));
    if (!may_read || !may_write)
        (void)SIM_REQUEST(console, DFS_DENIED, LINK, link, .at = item.entry, .to_path = dfs_text_of(".home/new"));
}

/* Even without a trash, a version stays until every session has reported its open files, or has timed out. */
static void await_expiry(struct sim_console *console, struct dfs_w_item item)
{
    const struct dfs_m_look look = {.at = item.entry};

    for (dfs_duration_ns waited = 0; waited < 2 * DFS_SESSION_TIMEOUT_NS; waited += DFS_SECONDS) {
        if (sim_console_call(console, DFS_CLIENT_LOOK, &look, sizeof look) != DFS_OK)
            return;
        sim_console_sleep(console, DFS_SECONDS);
    }
}

static void check_links(struct sim_console *console)
{
    const struct dfs_text own = dfs_text_of(".home/link");
    const struct dfs_text unreadable = dfs_text_of(".inbox/link");

    sim_console_subject(console, "hard links into the scope of a restricted account");
    (void)sim_console_status(console, "LOGIN", sim_console_login(console, "admin", "password-admin"), DFS_OK);
    const struct dfs_w_item readable = share(console, ".private/a", ".shared/docs/link");
    const struct dfs_w_item writable = share(console, ".private/b", unreadable.at);
    const struct dfs_w_item both = share(console, ".private/c", own.at);
    const struct dfs_w_item neither = share(console, ".private/d", ".private/link");

    (void)sim_console_status(console, "LOGIN", sim_console_login(console, "guest", PASSWORD), DFS_OK);
    check_entry(console, readable, "link", true, false);
    check_entry(console, writable, "link", false, true);
    check_entry(console, both, "link", true, true);
    (void)SIM_REQUEST(console, DFS_DENIED, LINK, link, .path = unreadable, .to_path = dfs_text_of(".home/new"));
    (void)SIM_REQUEST(console, DFS_DENIED, EXCHANGE, exchange, .path = unreadable, .to_path = own);
    (void)SIM_REQUEST(console, DFS_DENIED, EXCHANGE, exchange, .path = own, .to_path = unreadable);
    (void)SIM_REQUEST(console, DFS_OK, REMOVE, remove, .path = own);
    if (sim_quota_keeps_trash(console)) { /* the trash of the lost name has this version */
        check_entry(console, both, "", true, false);
    } else if (console->run->cluster->options.settings.trash_keep_ns == 0) {
        await_expiry(console, both);
        check_entry(console, both, "", false, false);
    }
    check_entry(console, neither, "", false, false);
}

static void check_scope(struct sim_console *console)
{
    /* Not derived from the table of messages, which is what is being tested. */
    static const uint32_t administrative[] = {
        DFS_MSG_NODES,     DFS_MSG_DRAIN,       DFS_MSG_HEALTH,     DFS_MSG_LOST,      DFS_MSG_LOST_REMOVE,
        DFS_MSG_BACKUP,    DFS_MSG_BACKUP_READ, DFS_MSG_BACKUP_END, DFS_MSG_WITHOUT,   DFS_MSG_FORGET,
        DFS_MSG_REBALANCE, DFS_MSG_SESSIONS,    DFS_MSG_FEATURES,   DFS_MSG_DEEP_CHECK};

    sim_console_subject(console, "a restricted account");
    set_user(console, DFS_OK, "guest", PASSWORD, "rw:/.home r:/.shared/docs w:/.inbox r:/.inbox/b/public");
    (void)sim_console_status(console, "LOGIN", sim_console_login(console, "guest", PASSWORD), DFS_OK);
    for (size_t i = 0; i < sizeof administrative / sizeof administrative[0]; i++)
        (void)sim_console_expect(console, DFS_DENIED, dfs_message_name(administrative[i]),
                                 DFS_CLIENT_REQUESTS + administrative[i], NULL, 0);
    const struct dfs_m_nodes_2_page *page = SIM_REQUEST(console, DFS_OK, NODES_2, nodes_2, .after = {{0}});

    for (uint32_t i = 0; page != NULL && i < page->servers_count; i++)
        SIM_EQUAL(console, page->servers[i].capacity_bytes, 0);
    check_root(console);
    check_path(console, ".home/a", true, true);
    check_path(console, ".homes/a", false, false);
    check_path(console, ".shared/docs/a", true, false);
    check_path(console, ".shared/doc/a", false, false);
    check_moves(console);
    check_links(console);
}

/* Any change to the console's token must make it invalid. */
static void check_damaged_token(struct sim_console *console)
{
    char text[DFS_TOKEN_BYTES_MAX + 1];
    struct dfs_client_token token = {.token = text};
    uint64_t expires_s;
    const int count =
        snprintf(text, sizeof text, "%s", dfs_client_token(sim_host_machine(console->node.host), &expires_s));
    const uint64_t drawn = sim_world_draw(console->run->world, "operator-token", 0);
    const char *signature = strrchr(text, '.');

    if (count <= 0 || signature == NULL)
        return;
    /* Signatures differ between versions of OpenSSL, and a run must not. */
    char *at = &text[(drawn >> 8) % (size_t)(signature - text)];
    const char other = "AB.!"[drawn % 5];

    *at = (char)(*at == other ? 'C' : other);
    sim_console_subject(console, "a damaged token");
    (void)sim_console_call(console, DFS_CLIENT_SET_TOKEN, &token, sizeof token);
    SIM_WITHIN(console, sim_console_call(console, DFS_CLIENT_SPACE, NULL, 0), DFS_TOKEN_MISSING, DFS_TOKEN_REVOKED);
    SIM_WITHIN(console, sim_console_call(console, DFS_CLIENT_KEEP, NULL, 0), DFS_TOKEN_MISSING, DFS_TOKEN_REVOKED);
}

/* Includes retries and other users. */
static uint64_t failed_logins(const struct sim_node *auth)
{
    return auth->host != NULL && sim_host_is_up(auth->host) ? sim_metric(auth->host, "logins_failed") : 0;
}

/* Each auth server has its own limit. An attempt counts for one of them if the other rejected no login meanwhile. */
static void check_rate(struct sim_console *console)
{
    const struct sim_cluster *cluster = console->run->cluster;
    const uint64_t rate = (uint64_t)cluster->options.settings.login_rate_per_minute;
    const dfs_time_ns begin = sim_run_time(console->run);
    const uint64_t before = failed_logins(&cluster->auth);
    const uint64_t before2 = failed_logins(&cluster->auth2);
    uint64_t attempts_at_auth = 0;
    uint64_t attempts_at_auth2 = 0;
    struct dfs_auth_bounds bounds;

    if (rate > RATE_TESTED_MAX)
        return;
    sim_console_subject(console, "wrong passwords");
    for (uint64_t i = 0; i < (cluster->options.has_auth2 ? 3 : 2) * rate; i++) {
        const uint64_t at_auth = failed_logins(&cluster->auth);
        const uint64_t at_auth2 = failed_logins(&cluster->auth2);

        if (sim_console_login(console, "guest", "wrong") != DFS_LOGIN_FAILED) {
            (void)sim_console_status(console, "LOGIN", console->status, DFS_RATE_LIMITED);
            break;
        }
        attempts_at_auth += failed_logins(&cluster->auth2) == at_auth2;
        attempts_at_auth2 += failed_logins(&cluster->auth) == at_auth;
    }
    const uint64_t allowed = rate + rate * (sim_run_time(console->run) - begin) / (60 * DFS_SECONDS);
    /* Clients ask the secondary first if only that one has answered the leader. */
    const uint64_t rejected = dfs_max(failed_logins(&cluster->auth) - before, failed_logins(&cluster->auth2) - before2);

    SIM_WITHIN(console, rejected, rate, UINT64_MAX);
    sim_bounds_auth(&cluster->options.bounds, &bounds);
    if (bounds.rate_entries < RATE_ENTRIES_LEAST)
        return;
    SIM_WITHIN(console, attempts_at_auth, 0, allowed);
    SIM_WITHIN(console, attempts_at_auth2, 0, allowed);
}

/* The machine of `dfs node join`. Each command is an ENROLL; the result goes to the console. */
struct joiner {
    struct sim_console *console;
    struct dfs_env env;
    struct dfs_links links;
    struct dfs_auth_client client;
    struct dfs_m_enroll request;
};

static void *joiner_create(void *arg, const struct dfs_env *env)
{
    struct joiner *joiner = dfs_alloc_zero(sizeof *joiner);

    joiner->console = arg;
    joiner->env = *env;
    dfs_links_init(&joiner->links);
    dfs_auth_client_init(&joiner->client, &joiner->env, &joiner->links,
                         sim_host_addr(joiner->console->run->cluster->auth_primary->host), 10 * DFS_SECONDS, joiner);
    return joiner;
}

static dfs_time_ns joiner_step(void *machine, const struct dfs_event *event)
{
    struct joiner *joiner = machine;
    struct sim_console *console = joiner->console;
    struct dfs_auth_client_answer answer;

    if (event->kind == DFS_EV_COMMAND) {
        joiner->request = *(const struct dfs_m_enroll *)event->command.argument;
        dfs_auth_client_ask(&joiner->client, DFS_MSG_ENROLL, &joiner->request, event->mono,
                            event->mono + 60 * DFS_SECONDS);
    } else if (joiner->client.phase != DFS_AUTH_CLIENT_IDLE &&
               dfs_auth_client_step(&joiner->client, event->kind == DFS_EV_TICK ? NULL : event, event->mono, &answer)) {
        const struct dfs_m_enrolled *enrolled = answer.body;

        if (answer.status == DFS_OK) {
            SIM_TRUE(console, dfs_id_equal(&enrolled->cluster, &console->run->cluster->id));
            SIM_TRUE(console, !dfs_id_is_zero(&enrolled->node));
            SIM_TRUE(console, sim_text_is(enrolled->certificate, "data key"));
        }
        console->status = answer.status;
        console->is_busy = false;
        dfs_auth_client_close(&joiner->client);
    }
    dfs_links_resume_due(&joiner->links);
    return joiner->client.deadline;
}

static void joiner_destroy(void *machine)
{
    struct joiner *joiner = machine;

    dfs_link_closed(&joiner->client.link);
    dfs_links_close(&joiner->links);
    dfs_free(joiner);
}

static void enroll(struct sim_console *console, struct sim_host *host, enum dfs_status expected, const char *user,
                   const char *key)
{
    const struct dfs_m_enroll request = {
        .user = dfs_text_of(user), .secret = dfs_text_of(PASSWORD), .public_key = dfs_text_of(key)};

    console->is_busy = sim_host_command(host, 1, 0, &request, sizeof request);
    sim_console_await(console, &console->is_busy);
    (void)sim_console_status(console, "ENROLL", console->status, expected);
}

static void check_join(struct sim_console *console, struct sim_node *joiner)
{
    static const struct sim_machine_ops ops = {joiner_create, joiner_step, joiner_destroy};
    const uint64_t now_s = sim_host_wall(console->run->cluster->auth_primary->host) / DFS_SECONDS;

    sim_console_subject(console, "a join token");
    sim_console_host_add(console->run, joiner, "joiner", 2, NULL);
    sim_host_start(joiner->host, &ops, console);
    change(
        console, DFS_OK, DFS_AUTH_USER_SET,
        (struct dfs_auth_user){.user = "expired", .password = PASSWORD, .scope = DFS_SCOPE_JOIN, .expires_s = now_s});
    enroll(console, joiner->host, DFS_LOGIN_FAILED, "expired", "key");
    change(console, DFS_OK, DFS_AUTH_USER_SET,
           (struct dfs_auth_user){
               .user = "join", .password = PASSWORD, .scope = DFS_SCOPE_JOIN, .expires_s = now_s + 3600});
    change(console, DFS_NOT_FOUND, DFS_AUTH_USER_REMOVE, (struct dfs_auth_user){.user = "expired"});
    enroll(console, joiner->host, DFS_OK, "join", "key");
    enroll(console, joiner->host, DFS_BAD_REQUEST, "join", "");
    enroll(console, joiner->host, DFS_DENIED, "guest", "key");
    enroll(console, joiner->host, DFS_LOGIN_FAILED, "", "key");
    (void)sim_console_status(console, "LOGIN", sim_console_login(console, "join", PASSWORD), DFS_DENIED);
}

void sim_access_check(struct sim_console *console, struct sim_node *joiner)
{
    static const char *const bad_scopes[] = {"", "rw", "x:/", ":/", "r:home"};

    if (!sim_access_has_one_primary(console->run))
        return;
    sim_console_subject(console, "an invalid account");
    set_user(console, DFS_BAD_REQUEST, "", PASSWORD, "r:/");
    set_user(console, DFS_BAD_REQUEST, "a b", PASSWORD, "r:/");
    set_user(console, DFS_BAD_REQUEST, "guest", "", "r:/");
    for (size_t i = 0; i < sizeof bad_scopes / sizeof bad_scopes[0]; i++)
        set_user(console, DFS_BAD_REQUEST, "guest", PASSWORD, bad_scopes[i]);
    check_scope(console);
    check_damaged_token(console);
    check_join(console, joiner);
    check_rate(console);
    sim_registry_check(console);
    sim_console_report(console, "accounts");
}
