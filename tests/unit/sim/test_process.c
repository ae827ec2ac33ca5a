/* Child processes end with their parent. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "sim/job/process.h"

#include <poll.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

/* Only for a child that does not end: the others take milliseconds. */
#define HANG_MS 60000
#define CHILD_SECONDS_MAX 300

static int say_and_wait(void *arg, int out)
{
    const int *told = arg;

    (void)out;
    (void)alarm(CHILD_SECONDS_MAX);
    (void)!write(*told, "x", 1);
    while (true)
        (void)pause();
    return 0;
}

static void a_child_ends_when_its_parent_is_killed(void **state)
{
    int fds[2];
    int status = 0;
    char said = 0;

    (void)state;
    assert_int_equal(pipe(fds), 0);
    const pid_t parent = fork();

    assert_true(parent >= 0);
    if (parent == 0) {
        int in = -1;

        (void)close(fds[0]);
        (void)sim_process_start(say_and_wait, &fds[1], &in);
        while (true)
            (void)pause();
    }
    (void)close(fds[1]);
    assert_int_equal(read(fds[0], &said, 1), 1);
    assert_int_equal(kill(parent, SIGKILL), 0);
    assert_int_equal(waitpid(parent, &status, 0), parent);

    /* The pipe ends with the last process that could write to it. */
    struct pollfd end = {.fd = fds[0], .events = POLLIN};

    assert_int_equal(poll(&end, 1, HANG_MS), 1);
    assert_int_equal(read(fds[0], &said, 1), 0);
    (void)close(fds[0]);
}

static int answer(void *arg)
{
    return *(const int *)arg;
}

static void a_call_returns_the_exit_code(void **state)
{
    int code = 42;
    int status = 0;

    (void)state;
    assert_true(sim_process_call(answer, &code, &status));
    assert_true(WIFEXITED(status));
    assert_int_equal(WEXITSTATUS(status), 42);
}

/* Tier: gate; with sanitizers: soak. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_child_ends_when_its_parent_is_killed),
        cmocka_unit_test(a_call_returns_the_exit_code),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
