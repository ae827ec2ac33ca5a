/* Permission bits: every form that chmod takes, and what is none. */
#include "apps/common/os/mode.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void reads_numbers_and_changes(void **state)
{
    static const struct {
        const char *text;
        uint32_t before;
        uint32_t after;
    } cases[] = {
        {"644", 0777, 0644},       {"0", 0777, 0},
        {"07777", 0, 07777},       {"u+x", 0644, 0744},
        {"+x", 0644, 0755},        {"+w", 0444, 0644}, /* the mask keeps group and others from it */
        {"a+w", 0444, 0666},       {"go-rwx", 0755, 0700},
        {"u=rw,go=r", 0777, 0644}, {"=", 0777, 0022},
        {"a=", 0777, 0},           {"+X", 0644, 0644},
        {"a+X", 0744, 0755},       {"u+s,g+s,+t", 0755, 07755},
        {"u-x+w", 0500, 0600},     {"ug=rwx,o=", 0007, 0770},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        uint32_t mode = UINT32_MAX;

        assert_true(dfs_mode_read(cases[i].text, cases[i].before, false, 0022, &mode));
        if (mode != cases[i].after)
            fail_msg("%s: %o became %o, not %o", cases[i].text, cases[i].before, mode, cases[i].after);
    }
}

static void a_folder_can_always_be_entered(void **state)
{
    uint32_t mode = 0;

    (void)state;
    assert_true(dfs_mode_read("a+rX", 0600, true, 0, &mode));
    assert_int_equal(mode, 0755);
}

static void refuses_what_is_no_mode(void **state)
{
    static const char *const wrong[] = {"",    "8",       "10000", "77777777777777777777", "u", "rwx", "u+x,", "u+y",
                                        "0x1", "u+x g+x", "-644"};
    uint32_t mode = 0;

    (void)state;
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
        if (dfs_mode_read(wrong[i], 0644, false, 0, &mode))
            fail_msg("\"%s\" was taken as %o", wrong[i], mode);
}

static void prints_as_ls_does(void **state)
{
    char text[DFS_MODE_BYTES];

    (void)state;
    assert_string_equal(dfs_mode_print(0644, text), "rw-r--r--");
    assert_string_equal(dfs_mode_print(01777, text), "rwxrwxrwt");
    assert_string_equal(dfs_mode_print(06711, text), "rws--s--x");
    assert_string_equal(dfs_mode_print(07000, text), "--S--S--T");
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(reads_numbers_and_changes),
        cmocka_unit_test(a_folder_can_always_be_entered),
        cmocka_unit_test(refuses_what_is_no_mode),
        cmocka_unit_test(prints_as_ls_does),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
