/* A connection: from a profile or options, run by a thread of its own or by the program. */
#include "apps/lib/account.h"
#include "apps/lib/open.h"
#include "apps/lib/process.h"

#include "core/base/mac.h"
#include "core/base/mem.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* dfs_disconnect waits so long at the most for a login that is being replaced, and for the end of the session. */
#define KEEP_MS 2000

/* The host ----------------------------------------------------------------------------------------------------------- */

static void on_log(void *ctx, enum dfs_real_level level, const char *text)
{
    const struct dfs *dfs = ctx;
    const struct dfs *before = lib_inside;

    if (dfs->log == NULL)
        return;
    lib_inside = dfs;
    dfs->log(dfs->log_ctx, (int)level, text);
    lib_inside = before;
}

static void on_signal(void *ctx, int number)
{
    const struct dfs *dfs = ctx;

    dfs->signal(dfs->signal_ctx, number);
}

static enum dfs_status make_host(struct dfs *dfs, const struct lib_account *account, struct dfs_fault *ret_fault)
{
    char words[DFS_WORDS_BYTES_MAX] = "";
    struct dfs_real_config host;
    enum dfs_status status;

    dfs_real_config_init(&host);
    lib_account_host(account, &host);
    host.ctx = dfs;
    host.answer = lib_on_answer;
    host.finishing = lib_on_finishing;
    host.log = on_log;
    host.disk_directory = dfs->stage;
    host.signal = account->signal != NULL ? on_signal : NULL;
    status = dfs_real_new(&host, words, &dfs->real);
    return status == DFS_OK ? DFS_OK : lib_fault(ret_fault, status, words);
}

static enum dfs_status make_machine(struct dfs *dfs, const struct lib_account *account, struct dfs_fault *ret_fault)
{
    /* Metadata is asked at each open: the program may have changed names by other calls. */
    struct dfs_files_config config = {
        .stage_bytes = dfs->stage_bytes, .uid = DFS_NOBODY, .gid = DFS_NOBODY, .keep_ns = 0};
    struct dfs_env env;
    const enum dfs_status status = lib_account_client(account, dfs->real, &config.client, ret_fault);

    if (status != DFS_OK)
        return status;
    env = dfs_real_env(dfs->real);
    if (account->opens_no_files) {
        dfs->client = dfs->client_alone = dfs_client_new(&config.client, &env);
    } else {
        (void)gethostname(config.host, sizeof config.host - 1);
        config.memory_bytes = config.client.pool_bytes;
        dfs->files = dfs_files_new(&config, &env);
        dfs->client = dfs_files_client(dfs->files);
    }
    return DFS_OK;
}

/* The loop ----------------------------------------------------------------------------------------------------------- */

static dfs_time_ns step(void *ctx, const struct dfs_event *event)
{
    const struct dfs *dfs = ctx;

    return dfs->files != NULL ? dfs_files_step(dfs->files, event) : dfs_client_step(dfs->client_alone, event);
}

/* A new token goes into the profile, so that the next program need not log in again. */
static void keep_token(struct dfs *dfs)
{
    uint64_t expires_s;
    const char *token = dfs_client_token(dfs->client, &expires_s);

    if (dfs->has_worked && dfs->profile != NULL && token[0] != '\0' && strcmp(token, dfs->token) != 0)
        lib_keep_token(dfs->profile, dfs->token, token, expires_s);
}

/* A session that is left to time out keeps the whole cluster from freeing space, and counts against the account's limit. */
static void start_leaving(struct dfs *dfs)
{
    lib_process_enter();
    if (dfs->files != NULL && dfs_list_empty(&dfs->running)) { /* running calls are aborted without delay */
        dfs->leaving = atomic_fetch_add(&dfs->calls_made, 1) + 1;
        dfs_real_command(dfs->real, dfs->leaving, DFS_FILES_LEAVE, NULL);
    }
    lib_process_leave();
}

/* Waits for a login that is being replaced. A program that runs for a moment each day would lose its login otherwise. */
static void end_loop(struct dfs *dfs)
{
    const dfs_time_ns until = dfs_time_add(dfs_real_mono(), KEEP_MS * DFS_MILLISECONDS);

    dfs->is_ending = true;
    start_leaving(dfs);
    while ((dfs->keeper.asked != 0 || dfs->leaving != 0) && dfs_real_mono() < until)
        lib_process_turn(dfs, KEEP_MS / 10);
    lib_process_enter();
    lib_process_remove(dfs);
    keep_token(dfs);
    dfs_real_command(dfs->real, 0, DFS_CLIENT_CLOSE, NULL);
    lib_calls_tend(dfs);
    dfs_real_end(dfs->real);
    dfs->is_over = true;
    lib_calls_abort(dfs);
    lib_process_leave();
}

static void *run(void *ctx)
{
    struct dfs *dfs = ctx;

    (void)pthread_setname_np(pthread_self(), "dfs");
    while (!dfs->is_ending)
        lib_process_turn(dfs, lib_calls_wait_ms(dfs));
    end_loop(dfs);
    return NULL;
}

static void note_end(void *ctx)
{
    struct dfs *dfs = ctx;

    dfs->is_ending = true;
}

/* Signals are for the program's own threads. */
static enum dfs_status start_thread(struct dfs *dfs, struct dfs_fault *ret_fault)
{
    char words[DFS_FAULT_BYTES];
    sigset_t all;
    sigset_t before;
    int rc;

    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    rc = pthread_create(&dfs->thread, NULL, run, dfs);
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (rc == 0)
        return DFS_OK;
    (void)snprintf(words, sizeof words, "cannot create the connection's thread: %s", strerror(rc));
    return lib_fault(ret_fault, DFS_IO, words);
}

static void free_all(struct dfs *dfs)
{
    if (dfs->client_alone != NULL)
        dfs_client_free(dfs->client_alone);
    dfs_files_free(dfs->files);
    lib_open_free(dfs);
    dfs_buf_pool_close(&dfs->written);
    dfs_real_free(dfs->real);
    lib_stage_remove(dfs->stage);
    lib_keeper_close(&dfs->keeper);
    dfs_free(dfs->profile);
    dfs_wipe(dfs->token, sizeof dfs->token);
    dfs_free(dfs);
}

static enum dfs_status start(struct dfs *dfs, const struct lib_account *account, struct dfs_fault *ret_fault)
{
    enum dfs_status status = make_host(dfs, account, ret_fault);

    dfs->cluster = lib_account_cluster(account);
    /* The host creates it again when data has to go there. Until then, a program that is killed leaves nothing. */
    lib_stage_clear(dfs->stage);
    if (status == DFS_OK)
        status = make_machine(dfs, account, ret_fault);
    if (status != DFS_OK)
        return status;
    /* A certificate of this connection alone ends with it, and so does its token. */
    if (!account->no_login && account->profile.file != NULL && account->own.certificate == NULL) {
        dfs->profile = lib_copy_text(account->profile.file);
        (void)snprintf(dfs->token, sizeof dfs->token, "%s", account->profile.token);
    }
    if (!account->no_login && account->password[0] == '\0' && account->profile.login[0] != '\0')
        lib_keeper_init(&dfs->keeper, dfs->real, &dfs->calls_made, account->profile.file, account->profile.login);
    dfs_real_start(dfs->real, step, dfs);
    if (!account->no_login)
        lib_account_login(account, dfs->real);
    lib_process_add(dfs);
    if (!dfs->own_loop)
        status = start_thread(dfs, ret_fault);
    if (status != DFS_OK) {
        lib_process_remove(dfs);
        dfs_real_end(dfs->real);
    }
    return status;
}

enum dfs_status lib_connect(const struct lib_account *account, struct dfs **ret_dfs, struct dfs_fault *ret_fault)
{
    struct dfs *dfs = dfs_alloc_zero(sizeof *dfs);
    enum dfs_status status;

    dfs_list_init(&dfs->link);
    dfs_list_init(&dfs->running);
    dfs_list_init(&dfs->answered);
    dfs_list_init(&dfs->lent);
    dfs_list_init(&dfs->files_open);
    dfs_buf_pool_init(&dfs->written, SIZE_MAX / 2); /* a program waits for each of its writes */
    if (!account->opens_no_files)
        dfs->stage = lib_stage_make(account->options.cache, &dfs->stage_bytes);
    dfs->own_loop = account->options.own_loop;
    dfs->log = account->options.log;
    dfs->log_ctx = account->options.log_ctx;
    dfs->signal = account->signal;
    dfs->signal_ctx = account->signal_ctx;
    status = start(dfs, account, ret_fault);
    if (status == DFS_OK)
        *ret_dfs = dfs;
    else
        free_all(dfs);
    return status;
}

enum dfs_status dfs_connect(const struct dfs_connect_options *options, struct dfs **ret_dfs,
                            struct dfs_fault *ret_fault)
{
    struct lib_account *account = dfs_alloc(sizeof *account);
    enum dfs_status status;

    *ret_dfs = NULL;
    (void)lib_fault(ret_fault, DFS_OK, NULL);
    lib_process_enter();
    lib_process_reserve_descriptors();
    status = lib_account_open(account, options, ret_fault);
    if (status == DFS_OK)
        status = lib_connect(account, ret_dfs, ret_fault);
    lib_account_close(account);
    dfs_free(account);
    lib_process_leave();
    return status;
}

void dfs_disconnect(struct dfs *dfs)
{
    if (dfs == NULL || lib_inside == dfs)
        return;
    if (dfs->own_loop) {
        end_loop(dfs);
    } else {
        dfs_real_call(dfs->real, note_end, dfs);
        (void)pthread_join(dfs->thread, NULL);
    }
    lib_process_enter();
    free_all(dfs);
    lib_process_leave();
}

/* Programs with a loop of their own ---------------------------------------------------------------------------------- */

int dfs_descriptor(const struct dfs *dfs)
{
    return dfs_real_descriptor(dfs->real);
}

int dfs_timeout_ms(const struct dfs *dfs)
{
    const int events_ms = dfs_real_timeout_ms(dfs->real);
    const int calls_ms = lib_calls_wait_ms(dfs);

    return events_ms < 0 || (calls_ms >= 0 && calls_ms < events_ms) ? calls_ms : events_ms;
}

void dfs_dispatch(struct dfs *dfs)
{
    if (!dfs->own_loop || lib_inside == dfs)
        return;
    lib_process_turn(dfs, 0);
}
