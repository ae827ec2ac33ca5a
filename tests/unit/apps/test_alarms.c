#include "apps/common/status/alarms.h"
#include "apps/common/status/chat.h"
#include "apps/common/status/hosts.h"
#include "core/base/mem.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#define WELL "{'checks': []}"
#define DISK_CHECK "{'name': 'SERVER_DISK', 'node': 'n1', 'text': 'd1: failed', 'remedy': 'replace it'}"
#define DISK "{'checks': [" DISK_CHECK "]}"
#define GONE(node) "{'name': 'SERVER_GONE', 'node': '" node "', 'host_down': true}"

static struct dfs_alarms *alarms;
static dfs_time_ns now;
static int epoch;
static struct dfs_conf_text sent; /* "+KEY" for a beginning, "-KEY" for an end, and ";" after each message */

static int set_up(void **)
{
    alarms = dfs_alarms_new();
    now = DFS_SECONDS;
    epoch = 1;
    return 0;
}

static int tear_down(void **)
{
    dfs_alarms_free(alarms);
    dfs_conf_text_close(&sent);
    sent = (struct dfs_conf_text){};
    return 0;
}

/* Single quotes stand for double ones. */
static json_t *parse(const char *text)
{
    char copy[1024] = "";

    for (size_t i = 0; text[i] != '\0'; i++)
        copy[i] = text[i] == '\'' ? '"' : text[i];
    json_t *json = json_loads(copy, 0, nullptr);

    assert_non_null(json);
    return json;
}

static void record(json_t *problems, char sign)
{
    for (size_t i = 0; i < json_array_size(problems); i++)
        dfs_conf_text_add(&sent, "%c%s", sign, json_string_value(json_object_get(json_array_get(problems, i), "key")));
}

static void live(const char *status, int seconds, bool delivers)
{
    json_auto_t *health = parse(status);

    (void)json_object_set_new(health, "problems", dfs_problems_json(health));
    (void)json_object_set_new(health, "epoch", json_integer(epoch));
    for (int i = 0; i < seconds; i++, now += DFS_SECONDS) {
        dfs_alarms_observe(alarms, health, now);
        json_auto_t *news = dfs_alarms_news(alarms, now);
        const size_t before = sent.count;

        if (!delivers)
            continue;
        record(json_object_get(news, "began"), '+');
        record(json_object_get(news, "ended"), '-');
        if (sent.count > before)
            dfs_conf_text_add(&sent, ";");
        dfs_alarms_note_sent(alarms, news);
    }
}

/* Lives with this status for so long, and expects exactly these messages. */
static void expect(const char *status, int seconds, const char *messages)
{
    const size_t before = sent.count;

    live(status, seconds, true);
    assert_string_equal(sent.count > before ? sent.bytes + before : "", messages);
}

static void a_problem_and_its_end_are_sent_once(void **)
{
    expect(DISK, 10, "");
    expect(WELL, 100, "");
    expect(DISK, 15, "");
    expect(DISK, 1000, "+SERVER_DISK/n1;");
    expect("{'checks': [{'name': 'SERVER_DISK', 'node': 'n1', 'text': 'other words'}]}", 100, "");
    expect(WELL, 20, "");
    expect(WELL, 1000, "-SERVER_DISK/n1;");
    expect("{'checks': [{'name': 'WEBHOOK_FAILED'}]}", 100, "");
}

static void a_cause_comes_with_its_effects_and_before_them(void **)
{
    expect("{'checks': [{'name': 'FEW_COPIES'}]}", 8, "");
    expect("{'checks': [" DISK_CHECK ", {'name': 'FEW_COPIES'}]}", 100, "+SERVER_DISK/n1+FEW_COPIES/;");
}

static void news_waits_for_its_delivery(void **)
{
    live(DISK, 600, false);
    expect(DISK, 1, "+SERVER_DISK/n1;");
    live(WELL, 3 * 3600, false);
    expect(WELL, 1, "-SERVER_DISK/n1;");
}

static void a_flapping_problem_becomes_one(void **)
{
    for (int i = 0; i < 100; i++) {
        live(DISK, 5, true);
        live(WELL, 5, true);
    }
    assert_string_equal(sent.bytes, "+SERVER_DISK/n1;");
    for (int i = 0; i < 100; i++) {
        live(WELL, 60, true);
        live(DISK, 60, true);
    }
    assert_string_equal(sent.bytes, "+SERVER_DISK/n1;-SERVER_DISK/n1;+SERVER_DISK/n1;");
    expect(WELL, 3 * 3600, "-SERVER_DISK/n1;");
    expect(DISK, 20, "+SERVER_DISK/n1;");
    expect(WELL, 21, "-SERVER_DISK/n1;");
}

static void hand_over(void)
{
    json_auto_t *told = dfs_alarms_told(alarms);

    dfs_alarms_free(alarms);
    alarms = dfs_alarms_new();
    dfs_alarms_adopt(alarms, told);
}

static void another_sender_repeats_nothing_and_loses_no_end(void **)
{
    expect(DISK, 20, "+SERVER_DISK/n1;");
    hand_over();
    expect(DISK, 1000, "");
    hand_over();
    expect(WELL, 1000, "-SERVER_DISK/n1;");
}

static void a_new_leader_ends_nothing_that_it_has_not_found_yet(void **)
{
    expect(DISK, 20, "+SERVER_DISK/n1;");
    epoch++;
    expect("{'checks': [], 'under': null}", 1000, "");
    expect(WELL, 100, "");
    expect(DISK, 100, "");
    expect(WELL, 21, "-SERVER_DISK/n1;");
}

static void each_host_begins_and_ends_by_itself(void **)
{
    expect("{'checks': [" GONE("a") "], 'hosts_down': []}", 20, "+SERVER_GONE/a;");
    expect("{'checks': [" GONE("a") ", " GONE("b") "], 'hosts_down': ['h1']}", 100, "+HOST_DOWN/h1;");
    expect("{'checks': [" GONE("a") ", " GONE("b") ", " GONE("c") "], 'hosts_down': ['h1', 'h2']}", 100,
           "+HOST_DOWN/h2;");
    expect("{'checks': [" GONE("c") ", " GONE("d") "], 'hosts_down': ['h2']}", 100, "-SERVER_GONE/a-HOST_DOWN/h1;");
}

/* Messages --------------------------------------------------------------------------------------------------------- */

#define TEXT "Problem SERVER_DISK: d1: failed\\nRemedy: replace it\\n(dfs cluster c, sent by h1)"

static void expect_body(const char *url, const char *body)
{
    json_auto_t *news = parse("{'began': [" DISK_CHECK "], 'ended': [], 'cluster': 'c', 'sender': 'h1'}");
    const struct dfs_chat_message message = dfs_chat_message(url, news);
    json_auto_t *found = json_loads(message.body, 0, nullptr);
    json_auto_t *wanted = parse(body);

    if (!json_equal(found, wanted))
        fail_msg("%s gets %s", url, message.body);
    dfs_free(message.body);
}

static void each_service_gets_its_form(void **)
{
    expect_body("https://hooks.slack.com/services/T/B/x", "{'text': '" TEXT "'}");
    expect_body("https://chat.googleapis.com/v1/spaces/A/messages?key=k", "{'text': '" TEXT "'}");
    expect_body("https://discord.com/api/webhooks/1/x/slack", "{'text': '" TEXT "'}");
    expect_body("https://Discord.com/api/v10/webhooks/1/x",
                "{'content': '" TEXT "', 'allowed_mentions': {'parse': []}}");
    expect_body("https://prod-1.westus.logic.azure.com:443/workflows/1",
                "{'type': 'message', 'attachments': [{'contentType': 'application/vnd.microsoft.card.adaptive', "
                "'content': {'type': 'AdaptiveCard', 'version': '1.2', 'body': ["
                "{'type': 'TextBlock', 'wrap': true, 'text': 'Problem SERVER_DISK: d1: failed'}, "
                "{'type': 'TextBlock', 'wrap': true, 'text': 'Remedy: replace it'}, "
                "{'type': 'TextBlock', 'wrap': true, 'text': '(dfs cluster c, sent by h1)'}]}}]}");
    expect_body("http://chat.example/hooks/discord.com",
                "{'text': '" TEXT "', 'began': [" DISK_CHECK "], 'ended': [], 'cluster': 'c', 'sender': 'h1'}");
}

static void names_stay_text(void **)
{
    json_auto_t *news = parse("{'ended': [{'name': 'Q', 'text': '@all <!here> [a](b)\\nmirror@h'}]}");
    const struct dfs_chat_message message = dfs_chat_message("https://me:secret@ntfy.sh/topic", news);

    assert_string_equal(message.content_type, "text/plain; charset=utf-8");
    assert_string_equal(message.body,
                        "Ended Q: @\u200ball <\u200b!here> [a]\u200b(b) mirror@h\n(dfs cluster , sent by )");
    dfs_free(message.body);
}

static void what_does_not_fit_stays_news(void **)
{
    json_t *checks = json_array();
    json_auto_t *health = json_pack("{s:o, s:O}", "checks", checks, "problems", checks);
    size_t count = 0;

    for (int i = 0; i < 40; i++)
        (void)json_array_append_new(checks, json_pack("{s:s, s:o, s:o}", "name", "SERVER_DISK", "node",
                                                      json_sprintf("%d", i), "text", json_sprintf("%0250d", i)));
    for (int round = 0; round < 20; round++, now += 3 * DFS_SECONDS) {
        dfs_alarms_observe(alarms, health, now);
        json_auto_t *news = dfs_alarms_news(alarms, now);
        const struct dfs_chat_message message = dfs_chat_message("https://ntfy.sh/topic", news);

        assert_true(strlen(message.body) <= DFS_CHAT_TEXT_BYTES_MAX);
        count += json_array_size(json_object_get(news, "began"));
        dfs_alarms_note_sent(alarms, news);
        dfs_free(message.body);
    }
    assert_int_equal(count, 40);
}

static void only_web_addresses_are_accepted(void **)
{
    static const char *const wrong[] = {"", "chat.example/x", "ftp://h/x", "https:///x", "https://h/a b", "http://ü/"};
    struct dfs_why why;

    assert_int_equal(dfs_chat_check_url("HTTPS://[::1]:8065/hooks/x?m={{.text}}", &why), DFS_OK);
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
        assert_int_equal(dfs_chat_check_url(wrong[i], &why), DFS_BAD_CONFIG);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_problem_and_its_end_are_sent_once),
        TEST(a_cause_comes_with_its_effects_and_before_them),
        TEST(news_waits_for_its_delivery),
        TEST(a_flapping_problem_becomes_one),
        TEST(another_sender_repeats_nothing_and_loses_no_end),
        TEST(a_new_leader_ends_nothing_that_it_has_not_found_yet),
        TEST(each_host_begins_and_ends_by_itself),
        TEST(each_service_gets_its_form),
        TEST(names_stay_text),
        TEST(what_does_not_fit_stays_news),
        TEST(only_web_addresses_are_accepted),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
