/* Exit codes of programs whose output cannot be written. Each case runs in a process of its own. */
#include "apps/common/os/output.h"

#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#define CLOSED (-1)

/* Prints `bytes` bytes to `output` and ends with `rc`. Returns the wait status and the text on standard error. */
static int end_of(int output, size_t bytes, int rc, char ret_said[256])
{
    int said[2];
    int status = 0;
    size_t used = 0;
    ssize_t got;
    pid_t pid;

    assert_int_equal(pipe(said), 0);
    (void)fflush(NULL);
    pid = fork();
    if (pid == 0) {
        (void)signal(SIGPIPE, SIG_IGN); /* as a session of dfs does */
        (void)dup2(said[1], STDERR_FILENO);
        if (output == CLOSED)
            (void)close(STDOUT_FILENO);
        else
            (void)dup2(output, STDOUT_FILENO);
        dfs_output_begin();
        if (dfs_output_is_open() != (output != CLOSED))
            _exit(99);
        for (size_t i = 0; i < bytes; i++)
            (void)putchar('x');
        _exit(dfs_output_end("dfs", rc));
    }
    (void)close(said[1]);
    while ((got = read(said[0], ret_said + used, 255 - used)) > 0)
        used += (size_t)got;
    ret_said[used] = '\0';
    (void)close(said[0]);
    assert_int_equal(waitpid(pid, &status, 0), pid);
    return status;
}

static void a_full_disk_is_a_failure(void **state)
{
    const int full = open("/dev/full", O_WRONLY);
    char said[256];
    int status;

    (void)state;
    for (int rc = 0; rc <= 1; rc++) {
        status = end_of(full, 10, rc, said);
        assert_true(WIFEXITED(status));
        assert_int_equal(WEXITSTATUS(status), 3);
        assert_string_equal(said, "dfs: standard output: No space left on device; the output is incomplete\n");
    }
    /* This is more than the stream's buffer, so an early write fails. */
    status = end_of(full, 1 << 20, 0, said);
    assert_int_equal(WEXITSTATUS(status), 3);
    assert_non_null(strstr(said, "incomplete\n"));
    assert_int_equal(WEXITSTATUS(end_of(full, 0, 0, said)), 0);
    assert_string_equal(said, "");
    (void)close(full);
}

static void a_closed_output_fails_only_if_something_was_printed(void **state)
{
    char said[256];

    (void)state;
    assert_int_equal(WEXITSTATUS(end_of(CLOSED, 0, 0, said)), 0);
    assert_string_equal(said, "");
    assert_int_equal(WEXITSTATUS(end_of(CLOSED, 10, 0, said)), 3);
    assert_non_null(strstr(said, "Bad file descriptor"));
}

/* The next file that is opened must not get the messages. */
static void closed_descriptors_are_replaced_by_dev_null(void **state)
{
    int status = 0;
    const pid_t pid = fork();

    (void)state;
    if (pid == 0) {
        char byte;

        (void)close(STDIN_FILENO);
        (void)close(STDOUT_FILENO);
        (void)close(STDERR_FILENO);
        dfs_output_begin();
        _exit(open("/dev/null", O_RDONLY) > STDERR_FILENO && read(STDIN_FILENO, &byte, 1) < 0 &&
                      write(STDOUT_FILENO, "x", 1) < 0 && write(STDERR_FILENO, "x", 1) == 1
                  ? 0
                  : 1);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_true(WIFEXITED(status));
    assert_int_equal(WEXITSTATUS(status), 0);
}

static void a_pipe_without_a_reader_is_no_failure(void **state)
{
    char said[256];
    int fds[2];
    int status;

    (void)state;
    assert_int_equal(pipe(fds), 0);
    assert_int_equal(close(fds[0]), 0);
    status = end_of(fds[1], 1 << 20, 0, said);
    assert_true(WIFSIGNALED(status));
    assert_int_equal(WTERMSIG(status), SIGPIPE);
    assert_string_equal(said, "");
    status = end_of(fds[1], 10, 1, said); /* the exit code of the command itself is kept */
    assert_true(WIFEXITED(status));
    assert_int_equal(WEXITSTATUS(status), 1);
    assert_string_equal(said, "");
    (void)close(fds[1]);
}

static void the_exit_code_is_kept(void **state)
{
    const int null = open("/dev/null", O_WRONLY);
    char said[256];

    (void)state;
    for (int rc = 0; rc <= 3; rc++)
        assert_int_equal(WEXITSTATUS(end_of(null, 10, rc, said)), rc);
    assert_string_equal(said, "");
    (void)close(null);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_full_disk_is_a_failure),
        cmocka_unit_test(a_closed_output_fails_only_if_something_was_printed),
        cmocka_unit_test(closed_descriptors_are_replaced_by_dev_null),
        cmocka_unit_test(a_pipe_without_a_reader_is_no_failure),
        cmocka_unit_test(the_exit_code_is_kept),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
