/* A session is a connection of libdfs that this process runs itself until its calls have ended. */
#include "apps/cli/admin/host_session.h"
#include "apps/cli/cli.h"
#include "apps/common/os/waiting.h"
#include "apps/common/setup/service.h"
#include "apps/lib/inside.h"
#include "core/base/mac.h"
#include "core/base/mem.h"
#include "apps/cli/local/advice.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* After Ctrl-C, metadata is told within this time that an upload was cancelled. */
#define CANCEL_MS 3000

/* A server that is being restarted is back within this time, mostly. */
#define TROUBLE_MS 1000

/* Without an error, or in a quiet session, a wait is reported after this time. */
#define SILENCE_MS DFS_WAITING_FIRST_MS
#define POLL_MS 500

/* Opening ---------------------------------------------------------------------------------------------------------- */

static void on_signal(void *ctx, int number)
{
    struct cli_session *session = ctx;

    if (sigismember(&session->ignored, number) == 1)
        return;
    if (++session->interrupts > 1)
        _Exit(dfs_status_exit_code(DFS_ABORTED));
}

static void note_ignored(sigset_t *ret_ignored)
{
    static const int numbers[] = {SIGHUP, SIGINT, SIGTERM};
    struct sigaction action;

    (void)sigemptyset(ret_ignored);
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++)
        if (sigaction(numbers[i], NULL, &action) == 0 && action.sa_handler == SIG_IGN)
            (void)sigaddset(ret_ignored, numbers[i]);
}

/* At the start a name must resolve at once: a person waits. Later it is looked up again whenever that is needed. Of several servers, one is enough. */
static enum dfs_status resolve(const struct dfs_profile *profile, const char *key, const char *text,
                               struct dfs_addr ret_addrs[DFS_METADATA_MAX])
{
    struct dfs_why why;
    enum dfs_status status;

    if (text[0] == '\0') {
        (void)fprintf(stderr, "%s: missing key \"%s\"; set it to the server's address\n", profile->file, key);
        return DFS_BAD_CONFIG;
    }
    status = dfs_address_list_resolve(text, false, ret_addrs, &why);
    if (status != DFS_OK)
        (void)fprintf(stderr, "%s: key \"%s\": %s%s\n", profile->file, key, why.text,
                      status == DFS_UNREACHABLE ? "; correct the host name, or check this host's name server" : "");
    return status;
}

enum dfs_status cli_session_connect(struct cli_session *session, struct lib_account *account,
                                    struct dfs_fault *ret_fault)
{
    *session = (struct cli_session){.dfs = NULL};
    (void)signal(SIGPIPE, SIG_IGN);
    /* beyond "ulimit -f", the write then fails instead of ending the process, and the temporary file is removed */
    (void)signal(SIGXFSZ, SIG_IGN);
    note_ignored(&session->ignored);
    account->options.own_loop = true;
    account->opens_no_files = true;
    account->signal = on_signal;
    account->signal_ctx = session;
    const enum dfs_status status = lib_connect(account, &session->dfs, ret_fault);

    if (status == DFS_OK)
        session->dfs->omits_heads = true;
    return status;
}

/* Prints why there is no connection. */
static enum dfs_status open_account(struct cli_session *session, struct lib_account *account, const struct cli *cli,
                                    bool wants_token, const char *what)
{
    const struct dfs_connect_options options = {
        .size = sizeof options, .profile = cli->profile, .parallel = (uint32_t)cli->parallel};
    const struct dfs_profile *profile = &account->profile;
    struct dfs_fault fault;
    enum dfs_status status = lib_account_read(account, &options, &fault);

    if (status != DFS_OK) {
        (void)fprintf(stderr, "dfs: %s\n", fault.words);
        return DFS_BAD_CONFIG;
    }
    account->no_login = !wants_token;
    account->deadline = cli->deadline;
    /* With learned addresses, the configured names may be those of hosts that no longer exist. */
    if (account->learned.map.auth.count == 0)
        status = resolve(profile, "auth", profile->auth, account->auth_at);
    if (status == DFS_OK && account->learned.map.meta.count == 0)
        status = resolve(profile, "metadata", profile->metadata, account->meta_at);
    if (status != DFS_OK)
        return status;
    if (wants_token && lib_account_need_login(account, &fault) != DFS_OK)
        return cli_fail(what, fault.status, fault.words);
    status = cli_session_connect(session, account, &fault);
    if (status != DFS_OK)
        (void)fprintf(stderr, "dfs: %s: %s\n", profile->file, fault.words);
    return status;
}

enum dfs_status cli_session_open(struct cli_session *session, const struct cli *cli, bool wants_token, const char *what)
{
    if (wants_token && !cli_running()->command->needs_login && cli_host_session_is_default(cli, SERVICE_CONFIG_DIR))
        return cli_host_session_administer(SERVICE_CONFIG_DIR, cli->deadline, what, session);
    struct lib_account *account = dfs_alloc_zero(sizeof *account);
    enum dfs_status rc;

    *session = (struct cli_session){.dfs = NULL};
    rc = open_account(session, account, cli, wants_token, what);
    session->profile = account->profile;
    account->profile = (struct dfs_profile){.file = NULL};
    lib_account_close(account);
    dfs_free(account);
    if (rc != DFS_OK)
        cli_session_close(session);
    return rc;
}

enum dfs_status cli_connect(struct cli *cli, const char *what)
{
    if (cli->session.dfs != nullptr)
        return DFS_OK;
    return cli_session_open(&cli->session, cli, true, what);
}

void cli_session_close(struct cli_session *session)
{
    dfs_disconnect(session->dfs);
    session->dfs = NULL;
    dfs_profile_close(&session->profile);
}

/* Running ---------------------------------------------------------------------------------------------------------- */

void cli_job_done(void *ctx, struct dfs_result *result)
{
    struct cli_job *job = ctx;

    job->result = *result;
    job->result.entry.target = NULL; /* it ends with the call */
    result->page = NULL;
    result->properties = NULL;
    job->is_done = true;
}

static bool has_passed(dfs_time_ns since, dfs_time_ns now, uint64_t ms)
{
    return now - since >= ms * DFS_MILLISECONDS;
}

/* Reports why nothing happens, and repeats that for as long as the client retries. */
static void report_waiting(struct cli_session *session)
{
    const struct dfs_client *client = session->dfs->client;
    const dfs_time_ns now = dfs_real_mono();
    const char *trouble = lib_trouble(session->dfs);
    char awaited[DFS_WORDS_BYTES_MAX];

    if (dfs_client_advances(client) != session->advances) {
        session->advances = dfs_client_advances(client);
        session->advanced_at = now;
    }
    if (trouble == NULL || session->trouble_since == 0)
        session->trouble_since = trouble == NULL ? 0 : now;
    if (session->reported_at != 0 && !has_passed(session->reported_at, now, DFS_WAITING_REPEAT_MS))
        return;
    if (trouble != NULL && !has_passed(session->trouble_since, now, session->quiet ? SILENCE_MS : TROUBLE_MS))
        trouble = NULL;
    if (trouble == NULL && has_passed(session->advanced_at, now, SILENCE_MS))
        trouble = dfs_client_awaited(client, awaited);
    if (trouble == NULL)
        return;
    session->reported_at = now;
    (void)fprintf(stderr, "dfs: %s (retrying)\n", trouble);
    local_advise_start(session->profile.file);
}

static void poll_and_warn(const struct cli_session *session, int wait_ms)
{
    const char *warned = dfs_client_warning(session->dfs->client);

    lib_poll(session->dfs, wait_ms);
    if (dfs_client_warning(session->dfs->client) != warned)
        (void)fprintf(stderr, "dfs: warning: %s\n", dfs_client_warning(session->dfs->client));
}

void cli_session_poll(struct cli_session *session, int wait_ms)
{
    poll_and_warn(session, lib_is_busy(session->dfs) && (wait_ms < 0 || wait_ms > POLL_MS) ? POLL_MS : wait_ms);
    report_waiting(session);
    if (session->interrupts > 0 && !session->cancelled) {
        const dfs_time_ns until = dfs_time_add(dfs_real_mono(), CANCEL_MS * DFS_MILLISECONDS);

        session->cancelled = true;
        lib_cancel_all(session->dfs);
        lib_poll(session->dfs, 0);
        while (lib_is_busy(session->dfs) && dfs_real_mono() < until)
            lib_poll(session->dfs, CANCEL_MS / 10);
    }
}

void cli_session_leave(struct cli_session *session, struct cli_job *job)
{
    /* The `done` of a call may just have begun another one, which the library only now takes up. */
    poll_and_warn(session, 0);
    if (job->is_done)
        return;
    lib_leave(session->dfs, job->id);
    job->is_done = true;
    job->result.fault = (struct dfs_fault){.status = DFS_ABORTED};
}

void cli_session_wait(struct cli_session *session, struct cli_job *job)
{
    while (!job->is_done) {
        cli_session_poll(session, -1);
        if (session->cancelled && !job->is_done)
            cli_session_leave(session, job);
    }
}

enum dfs_status cli_session_end(struct cli_session *session, struct cli_job *job, const char *what)
{
    const struct dfs_fault *fault = &job->result.fault;

    cli_session_wait(session, job);
    session->fault = *fault;
    if (fault->status != DFS_OK && !session->quiet)
        (void)cli_fail(what, fault->status, fault->words);
    if (fault->status == DFS_UNREACHABLE && !session->quiet)
        local_advise_start(session->profile.file);
    return fault->status;
}

void cli_session_start(struct cli_session *session, struct cli_job *job, enum dfs_client_command code,
                       const void *argument, void (*take)(void *ctx, const struct dfs_client_result *result), void *ctx)
{
    job->is_done = false;
    job->id = lib_start_command(session->dfs, code, argument, take, ctx, cli_job_done, job);
}

enum dfs_status cli_session_do(struct cli_session *session, const char *what, enum dfs_client_command code,
                               const void *argument, void (*take)(void *ctx, const struct dfs_client_result *result),
                               void *ctx)
{
    struct cli_job job;

    cli_session_start(session, &job, code, argument, take, ctx);
    return cli_session_end(session, &job, what);
}

struct dfs_fault cli_session_find_folder(struct cli_session *session, const char *path)
{
    const struct dfs_m_look look = {.path = dfs_text_of(path), .kind = DFS_KIND_FOLDER};
    struct cli_job job;

    cli_session_start(session, &job, DFS_CLIENT_LOOK, &look, NULL, NULL);
    cli_session_wait(session, &job);
    return job.result.fault;
}

enum dfs_status cli_session_unmatched(struct cli_session *session, const char *prefix, bool must_exist)
{
    const char *command = cli_running()->command->name;
    const size_t bytes = strlen(prefix);
    char near[DFS_PATH_BYTES_MAX + 1];
    struct dfs_why why;

    if (bytes == 0 || bytes > DFS_PATH_BYTES_MAX || session->interrupts > 0)
        return DFS_OK;
    cli_nearest_path(prefix, near);
    if (strlen(near) + (prefix[bytes - 1] == '/') != bytes)
        dfs_why_set(&why, "nothing matches \"%s\"; did you mean \"%s\"?", dfs_quote_text(prefix).text,
                    near[0] != '\0' ? dfs_quote_text(near).text : "/");
    else if (cli_session_find_folder(session, near).status != DFS_OK)
        dfs_why_set(&why, "nothing matches \"%s\"", dfs_quote_text(prefix).text);
    else
        return DFS_OK;
    (void)fprintf(stderr, "dfs: %s: %s: %s\n", command, must_exist ? "NOT_FOUND" : "warning", why.text);
    return must_exist ? DFS_NOT_FOUND : DFS_OK;
}

/* Login ------------------------------------------------------------------------------------------------------------ */

struct token {
    char text[DFS_TOKEN_BYTES_MAX + 1];
    uint64_t expires_s;
};

static void take_token(void *ctx, const struct dfs_client_result *result)
{
    struct token *token = ctx;
    const struct dfs_m_token *message = result->message;

    if (result->status != DFS_OK || result->number != DFS_MSG_TOKEN)
        return;
    memcpy(token->text, message->token.at, message->token.count);
    token->text[message->token.count] = '\0';
    token->expires_s = message->expires_s;
}

enum dfs_status cli_session_login(struct cli_session *session, const char *user, const char *password, const char *what)
{
    const struct dfs_client_login login = {.user = user, .password = password};
    struct token token = {.expires_s = 0};
    struct dfs_why why;
    json_t *keys;
    enum dfs_status rc = cli_session_do(session, what, DFS_CLIENT_LOGIN, &login, take_token, &token);

    if (rc != DFS_OK)
        return rc;
    keys =
        json_pack("{s:s, s:s, s:I}", "user", user, "token", token.text, "token_expires_s", (json_int_t)token.expires_s);
    if (dfs_profile_change(session->profile.file, keys, &why) != DFS_OK) {
        rc = cli_fail(what, DFS_IO, why.text);
    } else {
        (void)snprintf(session->profile.user, sizeof session->profile.user, "%s", user);
        (void)snprintf(session->profile.token, sizeof session->profile.token, "%s", token.text);
        session->profile.token_expires_s = (int64_t)token.expires_s;
    }
    dfs_wipe(&token, sizeof token);
    return rc;
}

static void take_credential(void *ctx, const struct dfs_client_result *result)
{
    struct dfs_profile *profile = ctx;
    const struct dfs_m_kept *m = result->message;

    if (result->status != DFS_OK || result->number != DFS_MSG_KEPT)
        return;
    memcpy(profile->login, m->credential.at, m->credential.count);
    profile->login[m->credential.count] = '\0';
}

void cli_session_keep_login(struct cli_session *session)
{
    struct dfs_profile *profile = &session->profile;
    struct dfs_why why;

    profile->login[0] = '\0';
    /* A cluster may refuse refresh credentials. The login then expires with its token, as `dfs login` reports. */
    session->quiet = true;
    if (cli_session_do(session, "LOGIN", DFS_CLIENT_KEEP, NULL, take_credential, profile) != DFS_OK ||
        dfs_profile_change(profile->file, json_pack("{s:s}", "login", profile->login), &why) != DFS_OK)
        profile->login[0] = '\0';
    session->quiet = false;
}
