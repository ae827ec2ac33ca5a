/* ListObjects, on pages that the test supplies in place of a metadata server. */
#include "core/s3/operations/operations.h"
#include "tests/support/fake_env.h"
#include "tests/unit/base/check.h"

static struct fake_env fake;

static void ignore_answer(void *ctx, uint64_t command, const void *result)
{
    (void)ctx, (void)command, (void)result;
}

/* A gateway whose clients send nothing. */
static void gateway_init(struct dfs_s3 *s3)
{
    fake_init(&fake);
    fake.on_answer = ignore_answer;
    fake.stepping = true;
    s3->env = fake.env;
    s3->config.limits =
        (struct dfs_s3_limits){.buffer_bytes = 1 << 20, .exchanges = 1, .piece_bytes = 4096, .upload_bytes = 8192};
    dfs_client_clock_init(&s3->clock);
    s3_buffers_init(&s3->buffers, &s3->config.limits);
    s3_clients_init(&s3->clients, &s3->env, &s3->config.client);
    s3->clients.is_closing = true;
    dfs_map_init(&s3->exchanges_by_id, offsetof(struct s3_exchange, id), sizeof(uint64_t), 0);
    dfs_list_init(&s3->exchanges);
}

static void gateway_close(struct dfs_s3 *s3)
{
    dfs_map_close(&s3->exchanges_by_id);
    s3_clients_close(&s3->clients);
    s3_buffers_close(&s3->buffers);
    dfs_client_clock_close(&s3->clock);
    fake_close(&fake);
}

/* With a delimiter other than '/', the keys of that prefix follow the marker, so the server lists them again. */
static void a_page_does_not_repeat_the_prefix_that_ended_the_last(void **state)
{
    static struct dfs_s3 s3;
    const struct dfs_s3_head head = {"GET", "/bucket?delimiter=-&marker=a-&max-keys=1",
                                     &(struct dfs_s3_field){"host", "gateway"}, 1};
    struct dfs_w_object objects[] = {{.item = {.kind = DFS_KIND_FILE, .name = dfs_text_of("s3/bucket/a-1")}},
                                     {.item = {.kind = DFS_KIND_FILE, .name = dfs_text_of("s3/bucket/b-1")}}};
    const struct dfs_m_objects_page page = {.objects = objects, .objects_count = 2};
    struct s3_account account = {.client = &(struct s3_client){.clients = &s3.clients}, .users = 1};

    (void)state;
    gateway_init(&s3);
    struct s3_exchange *exchange = s3_exchange_new(&s3, 1);

    exchange->account = &account;
    s3_spool_init(&exchange->spool, &s3.buffers, &account.share, UINT64_MAX);
    assert_int_equal(s3_head_parse(&head, "", &exchange->head).code, S3_OK);
    assert_int_equal(s3_place_of("s3", "bucket", "", &exchange->place).code, S3_OK);
    s3_list_objects(exchange);
    exchange->answered(exchange, &(struct dfs_client_result){.message = &page});
    assert_non_null(strstr(s3_text_string(&exchange->response.text),
                           "<IsTruncated>false</IsTruncated><CommonPrefixes><Prefix>b-</Prefix></CommonPrefixes>"));
    s3_exchange_free(exchange);
    gateway_close(&s3);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_page_does_not_repeat_the_prefix_that_ended_the_last)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
