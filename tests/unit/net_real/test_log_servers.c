#include "net_real/log_servers.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void reads_a_list(void **state)
{
    struct dfs_log_servers servers;
    char words[DFS_WORDS_BYTES_MAX];

    (void)state;
    assert_int_equal(
        dfs_log_servers_read("https://h1:2379, https://[fe80::1]:2/ ,http://127.0.0.1:3,", &servers, words), DFS_OK);
    assert_int_equal(servers.count, 3);
    assert_string_equal(servers.urls[0], "https://h1:2379");
    assert_string_equal(servers.urls[1], "https://[fe80::1]:2");
    assert_string_equal(servers.urls[2], "http://127.0.0.1:3");
}

static void says_what_is_wrong(void **state)
{
    static const struct {
        const char *text;
        const char *words;
    } cases[] = {
        {"", "must list at least one server, such as "
             "\"https://10.0.0.1:2379,https://10.0.0.2:2379,https://10.0.0.3:2379\""},
        {" , ", "must list at least one server, such as "
                "\"https://10.0.0.1:2379,https://10.0.0.2:2379,https://10.0.0.3:2379\""},
        {"h1:2379", "\"h1:2379\" must begin with https://"},
        {"https://h1", "\"https://h1\" must be an address with a port, such as https://10.0.0.1:2379"},
        {"https://h1:0", "\"https://h1:0\" must be an address with a port, such as https://10.0.0.1:2379"},
        {"https://h1:1/v3", "\"https://h1:1/v3\" must be an address with a port, such as https://10.0.0.1:2379"},
        {"https://[::1:1", "\"https://[::1:1\" must be an address with a port, such as https://10.0.0.1:2379"},
        {"https://:1", "\"https://:1\" must be an address with a port, such as https://10.0.0.1:2379"},
        {"https://a\nb:1", "\"https://a?b:1\" must be an address with a port, such as https://10.0.0.1:2379"},
        {"http://10.0.0.1:1",
         "\"http://10.0.0.1:1\" must begin with https://; TLS is required unless the server is on this host"},
        {"http://127.0.0.1.example.org:1",
         "\"http://127.0.0.1.example.org:1\" must begin with https://; TLS is required unless the "
         "server is on this host"},
        {"https://h1:1,https://h1:1/", "\"https://h1:1\" is listed twice"},
        {"https://a:1,https://b:1,https://c:1,https://d:1,https://e:1,https://f:1,https://g:1,https://h:1,https://i:1,https://j:1",
         "must list at most 9 servers, each shorter than 272 bytes"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct dfs_log_servers servers;
        char words[DFS_WORDS_BYTES_MAX] = "";

        assert_int_equal(dfs_log_servers_read(cases[i].text, &servers, words), DFS_BAD_CONFIG);
        assert_string_equal(words, cases[i].words);
    }
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(reads_a_list), cmocka_unit_test(says_what_is_wrong)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
