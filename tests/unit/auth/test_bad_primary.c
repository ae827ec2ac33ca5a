/* A new secondary auth server that cannot get a usable copy. The test plays the primary. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/auth/auth.h"
#include "core/wire/bytes_8.h"
#include "tests/support/fake_env.h"

#include <string.h>

static struct fake_env f;
static struct dfs_auth *auth;
static dfs_conn conn;
static uint32_t backup_request;

static dfs_time_ns step(void *machine, const struct dfs_event *event)
{
    return dfs_auth_step(machine, event);
}

static void accept_secondary(void)
{
    conn = fake_connected(&f);
    fake_open(&f, conn);
    backup_request = fake_expect(&f, conn, DFS_MSG_BACKUP).request;
}

static void start(void)
{
    const struct dfs_auth_config config = {.issuer = "dfs",
                                           .cluster = {{1}},
                                           .token_lifetime_ns = 900 * DFS_SECONDS,
                                           .request_timeout_ns = 30 * DFS_SECONDS,
                                           .scrypt_n = 16,
                                           .login_rate = 1000,
                                           .conns_max = 16,
                                           .follows = true,
                                           .follow = {.port = 7400},
                                           .follow_limit_ns = 600 * DFS_SECONDS,
                                           .bounds = DFS_AUTH_BOUNDS};

    auth = dfs_auth_new(&config, &f.env);
    fake_attach(&f, auth, step);
    fake_start(&f);
}

static int set_up(void **state)
{
    (void)state;
    fake_init(&f);
    start();
    accept_secondary();
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    dfs_auth_free(auth);
    fake_close(&f);
    return 0;
}

/* The secondary has closed the connection, serves nobody, and asks again on a new one. */
static void assert_retries(void)
{
    assert_true(fake_conn_of(&f, conn)->closed);
    assert_false(dfs_auth_serves(auth));
    assert_int_equal(dfs_auth_failure(auth, NULL), DFS_OK);
    for (unsigned i = 0; i < 100 && fake_connected(&f) == conn; i++)
        fake_pass(&f, 100 * DFS_MILLISECONDS);
    accept_secondary();
}

static void a_refusal_is_retried(void **state)
{
    (void)state;
    fake_receive(&f, conn, backup_request, DFS_MSG_STATUS, &(struct dfs_m_status){.status = DFS_BAD_REQUEST}, NULL, 0);
    assert_retries();
    fake_receive(&f, conn, backup_request, DFS_MSG_STATUS, &(struct dfs_m_status){.status = DFS_UNAVAILABLE}, NULL, 0);
    assert_retries();
}

static void an_unexpected_or_malformed_reply_is_retried(void **state)
{
    uint8_t garbage[64];

    (void)state;
    fake_receive(&f, conn, backup_request, DFS_MSG_WELCOME, &(struct dfs_m_welcome){.version = 2}, NULL, 0);
    assert_retries();
    memset(garbage, 0xff, sizeof garbage);
    fake_bytes(&f, conn, garbage, sizeof garbage, sizeof garbage);
    assert_retries();
}

static void send_file(const char *text)
{
    struct dfs_w_bytes_8 parts[8];
    const struct dfs_m_backup_data data = {
        .count = (uint32_t)strlen(text), .bytes = parts, .bytes_count = (uint32_t)dfs_bytes_8_parts(strlen(text))};

    dfs_bytes_8_write(text, data.count, parts);
    fake_receive(&f, conn, fake_expect(&f, conn, DFS_MSG_BACKUP_READ).request, DFS_MSG_BACKUP_DATA, &data, NULL, 0);
}

static void invalid_accounts_and_an_empty_key_list_are_not_stored(void **state)
{
    static const char accounts[] = "not JSON\n";
    struct dfs_w_backup_file files[] = {{.name = dfs_text_of("accounts-1"), .size_bytes = strlen(accounts)},
                                        {.name = dfs_text_of("keys-1"), .size_bytes = 0}};
    const struct dfs_m_backup_files offer = {.position = 1, .files = files, .files_count = 2};

    (void)state;
    fake_receive(&f, conn, backup_request, DFS_MSG_BACKUP_FILES, &offer, NULL, 0);
    send_file(accounts);
    send_file("");
    fake_disk_run(&f);
    assert_int_equal(fake_disk_count(&f, "accounts-") + fake_disk_count(&f, "keys-"), 0);
    assert_retries();
}

static void a_reload_recovers_after_a_damaged_rank_file_is_removed(void **state)
{
    (void)state;
    dfs_auth_free(auth);
    fake_disk_crash(&f);
    fake_disk_put(&f, "rank-1", "damaged", 7);
    start();
    fake_pass(&f, 10 * DFS_SECONDS);
    assert_int_equal(fake_connected(&f), conn);
    fake_disk_vanish(&f);
    fake_command(&f, 0, DFS_AUTH_RELOAD, NULL);
    fake_disk_run(&f);
    accept_secondary();
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_refusal_is_retried),
        TEST(an_unexpected_or_malformed_reply_is_retried),
        TEST(invalid_accounts_and_an_empty_key_list_are_not_stored),
        TEST(a_reload_recovers_after_a_damaged_rank_file_is_removed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
