#include "apps/common/daemon/secrets.h"
#include "tests/unit/apps/scratch.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define HEX_A "000102030405060708090a0b0c0d0e0f101112131415161718191A1B1C1D1E1F"
#define HEX_B "ff0102030405060708090a0b0c0d0e0f101112131415161718191A1B1C1D1E1F"

static struct scratch scratch;

static int make(void **state)
{
    (void)state;
    scratch = scratch_make();
    return 0;
}

static int end(void **state)
{
    (void)state;
    scratch_end(&scratch);
    return 0;
}

static void reads_the_root_secret(void **state)
{
    struct dfs_key key = {{0}};
    struct dfs_why why;

    (void)state;
    assert_int_equal(dfs_root_secret_read(scratch_write(&scratch, "root", HEX_A "\n"), &key, &why), DFS_OK);
    for (uint8_t i = 0; i < DFS_KEY_BYTES; i++)
        assert_int_equal(key.bytes[i], i);
    assert_int_equal(dfs_root_secret_read(scratch_write(&scratch, "root", &HEX_A[2]), &key, &why), DFS_BAD_CONFIG);
    assert_int_equal(dfs_root_secret_read(scratch_write(&scratch, "root", ""), &key, &why), DFS_BAD_CONFIG);
    assert_int_equal(dfs_root_secret_read(scratch_write(&scratch, "root", "g" HEX_A), &key, &why), DFS_BAD_CONFIG);
    assert_int_equal(dfs_root_secret_read(scratch_write(&scratch, "root", HEX_A), &key, &why), DFS_OK);
    assert_int_equal(dfs_root_secret_read(scratch_path(&scratch, "none"), &key, &why), DFS_BAD_CONFIG);
}

/* Reads a file with this text. Returns the error without the file's name; "": there was none. */
static const char *said_of(const char *text, struct dfs_data_secrets *secrets)
{
    static struct dfs_why why;
    const char *path = scratch_write(&scratch, "data.secrets", text);

    if (dfs_data_secrets_read(path, secrets, &why) == DFS_OK)
        return "";
    assert_int_equal(secrets->count, 0);
    assert_int_equal(strncmp(why.text, path, strlen(path)), 0);
    return why.text + strlen(path);
}

static void reads_data_secrets(void **state)
{
    struct dfs_data_secrets secrets;
    struct dfs_why why;

    (void)state;
    assert_string_equal(said_of("# 3 is no secret\n\n  \n7 " HEX_A "\r\n255\t" HEX_B, &secrets), "");
    assert_int_equal(secrets.count, 2);
    assert_int_equal(secrets.list[0].number, 7);
    assert_int_equal(secrets.list[1].number, 255);
    for (uint8_t i = 0; i < DFS_KEY_BYTES; i++)
        assert_int_equal(secrets.list[0].key.bytes[i], i);
    assert_int_equal(secrets.list[1].key.bytes[0], 0xff);
    assert_string_equal(said_of("", &secrets), "");
    assert_int_equal(dfs_data_secrets_read(scratch_path(&scratch, "none"), &secrets, &why), DFS_OK);
    assert_int_equal(secrets.count, 0);
    assert_int_equal(dfs_data_secrets_read(scratch.directory, &secrets, &why), DFS_BAD_CONFIG);
}

static void names_the_wrong_line(void **state)
{
    static const char form[] =
        ":2: expected a number, a space and 64 hexadecimal digits; generate such a line with: dfs cluster secret";
    static const char number[] = ":2: the number of a secret must be an integer from 1 to 255";
    static const struct {
        const char *text;
        const char *said;
    } rows[] = {
        {"\n" HEX_A, form},
        {"\n1 " HEX_A "0", form},
        {"\n1 " HEX_A " #", form},
        {"\n1 x" HEX_A, form},
        {"\n1", form},
        {"\n0 " HEX_A, number},
        {"\n-1 " HEX_A, number},
        {"\n1. " HEX_A, number},
        {"\n256 " HEX_A, number},
        {"\n4294967297 " HEX_A, number},
        {"#\n5 " HEX_A "\n5 " HEX_B,
         ":3: secret number 5 is already used on line 2; give a new secret a higher number than all others. If "
         "you have recovered a lost secret, remove the line that marks it \"lost\""},
        {"5 " HEX_A "\n6 " HEX_A,
         ":2: duplicates the secret on line 1; remove this line, and generate a new secret with: dfs cluster secret"},
    };
    struct dfs_data_secrets secrets;

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
        assert_string_equal(said_of(rows[i].text, &secrets), rows[i].said);
}

static void takes_as_many_as_metadata_can_hold(void **state)
{
    struct dfs_conf_text text = {0};
    struct dfs_data_secrets secrets;

    (void)state;
    for (unsigned i = 1; i <= DFS_DATA_SECRETS_MAX; i++)
        dfs_conf_text_add(&text, "%u %02x%s\n", i, i, &HEX_A[2]);
    assert_string_equal(said_of(text.bytes, &secrets), "");
    assert_int_equal(secrets.count, DFS_DATA_SECRETS_MAX);
    dfs_conf_text_add(&text, "99 %s\n", HEX_B);
    assert_non_null(strstr(said_of(text.bytes, &secrets), ":65: too many secrets: the limit is 64"));
    dfs_conf_text_close(&text);
}

/* It is the highest one, which new files use. 1 is never given again. */
static void a_new_secret_has_the_next_number(void **state)
{
    struct dfs_data_secrets secrets = {.count = 0};

    (void)state;
    assert_int_equal(dfs_data_secrets_next(&secrets), 2);
    secrets = (struct dfs_data_secrets){.list = {{.number = 7}, {.number = 1}}, .count = 2};
    assert_int_equal(dfs_data_secrets_next(&secrets), 8);
    secrets.list[1].number = 255;
    assert_int_equal(dfs_data_secrets_next(&secrets), 0);
    secrets.list[1].number = 100;
    secrets.count = DFS_DATA_SECRETS_MAX;
    assert_int_equal(dfs_data_secrets_next(&secrets), 0);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(reads_the_root_secret, make, end),
        cmocka_unit_test_setup_teardown(reads_data_secrets, make, end),
        cmocka_unit_test_setup_teardown(names_the_wrong_line, make, end),
        cmocka_unit_test_setup_teardown(takes_as_many_as_metadata_can_hold, make, end),
        cmocka_unit_test(a_new_secret_has_the_next_number),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
