#include "apps/common/daemon/unit.h"
#include "tests/unit/apps/scratch.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#define WANTS "etc/systemd/system/multi-user.target.wants"
#define RUNTIME_WANTS "run/systemd/system/multi-user.target.wants"
#define DATA "1:cpu:/\n0::/system.slice/system-dfs\\x2ddata.slice/dfs-data@a\\x2db.service\n"

static struct dfs_why why;

static bool is_disabled(const struct scratch *scratch, const char *program, const char *groups)
{
    (void)scratch_write(scratch, "proc/self/cgroup", groups);
    return dfs_unit_is_disabled(scratch->directory, program, &why);
}

static void only_a_packaged_unit_must_be_enabled(void **state)
{
    static const char *const directories[] = {
        "proc",        "proc/self",          "run", "run/systemd", "run/systemd/system", "etc",
        "etc/systemd", "etc/systemd/system", WANTS, RUNTIME_WANTS};
    static const char *const runtime[] = {RUNTIME_WANTS "/dfs-data@a\\x2db.service", RUNTIME_WANTS,
                                          "run/systemd/system/dfs-data@.service", "run/systemd/system"};
    struct scratch scratch = scratch_make();

    (void)state;
    for (size_t i = 0; i < sizeof directories / sizeof directories[0]; i++)
        assert_int_equal(mkdir(scratch_path(&scratch, directories[i]), 0700), 0);
    assert_false(is_disabled(&scratch, "dfs-meta", "0::/\n"));
    assert_false(is_disabled(&scratch, "dfs-meta", "0::/system.slice/ssh.service\n"));
    assert_false(is_disabled(&scratch, "dfs-meta", "0::/user.slice/app.slice/dfs-meta.service\n"));

    (void)scratch_write(&scratch, WANTS "/dfs-data@other.service", "");
    (void)scratch_write(&scratch, RUNTIME_WANTS "/dfs-data@a\\x2db.service", "");
    assert_true(is_disabled(&scratch, "dfs-data", DATA));
    assert_non_null(strstr(why.text, "systemctl enable dfs-data@a\\x2db.service"));
    (void)scratch_write(&scratch, WANTS "/dfs-data@a\\x2db.service", "");
    assert_false(is_disabled(&scratch, "dfs-data", DATA));

    assert_int_equal(symlink("/dev/null", scratch_path(&scratch, "run/systemd/system/dfs-data@.service")), 0);
    assert_false(is_disabled(&scratch, "dfs-data", DATA)); /* that mask ends at the reboot */
    assert_int_equal(symlink("/dev/null", scratch_path(&scratch, "etc/systemd/system/dfs-data@.service")), 0);
    assert_true(is_disabled(&scratch, "dfs-data", DATA));
    assert_non_null(strstr(why.text, "systemctl unmask dfs-data@.service"));
    (void)scratch_write(&scratch, "etc/systemd/system/dfs-data@a\\x2db.service", "[Unit]\n");
    assert_false(is_disabled(&scratch, "dfs-data", DATA));
    (void)scratch_write(&scratch, "etc/systemd/system/dfs-data@a\\x2db.service", "");
    assert_true(is_disabled(&scratch, "dfs-data", DATA));
    assert_non_null(strstr(why.text, "systemctl unmask dfs-data@a\\x2db.service"));

    assert_true(is_disabled(&scratch, "dfs-control", "0::/system.slice/dfs-control.service\n"));
    (void)scratch_write(&scratch, WANTS "/dfs-meta.service", "");
    assert_false(is_disabled(&scratch, "dfs-control", "0::/system.slice/dfs-control.service\n"));
    assert_int_equal(symlink("/dev/null", scratch_path(&scratch, "etc/systemd/system/dfs-meta.service")), 0);
    assert_true(is_disabled(&scratch, "dfs-control", "0::/system.slice/dfs-control.service\n"));

    assert_true(is_disabled(&scratch, "dfs-auth", "0::/system.slice/dfs-auth.service\n"));
    for (size_t i = 0; i < sizeof runtime / sizeof runtime[0]; i++)
        assert_int_equal(remove(scratch_path(&scratch, runtime[i])), 0);
    assert_false(is_disabled(&scratch, "dfs-auth", "0::/system.slice/dfs-auth.service\n"));
    scratch_end(&scratch);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(only_a_packaged_unit_must_be_enabled)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
