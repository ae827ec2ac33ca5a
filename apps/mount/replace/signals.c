#include "apps/mount/replace/signals.h"

#include <pthread.h>
#include <signal.h>

static const int numbers[] = {SIGTERM, SIGINT, SIGHUP};

#define COUNT (sizeof numbers / sizeof numbers[0])

static struct sigaction handlers[COUNT];
static bool has_handlers;
static pthread_t main_thread;

/* Runs in another thread that has not blocked the signal. */
static void forward(int number)
{
    (void)pthread_kill(main_thread, number);
}

static void change_mask(int how)
{
    sigset_t set;

    (void)sigemptyset(&set);
    for (size_t i = 0; i < COUNT; i++)
        (void)sigaddset(&set, numbers[i]);
    (void)pthread_sigmask(how, &set, NULL);
}

void mount_signals_defer(void)
{
    const struct sigaction forwarding = {.sa_handler = forward, .sa_flags = SA_RESTART};

    main_thread = pthread_self();
    change_mask(SIG_BLOCK);
    for (size_t i = 0; i < COUNT; i++)
        (void)sigaction(numbers[i], &forwarding, &handlers[i]);
    has_handlers = true;
}

bool mount_signals_are_pending(bool ignores_hangup)
{
    sigset_t pending;

    (void)sigpending(&pending);
    for (size_t i = 0; i < COUNT; i++) {
        if (sigismember(&pending, numbers[i]) == 1 && !(numbers[i] == SIGHUP && ignores_hangup))
            return true;
    }
    return false;
}

void mount_signals_resume(void)
{
    for (size_t i = 0; i < COUNT && has_handlers; i++)
        (void)sigaction(numbers[i], &handlers[i], NULL);
    has_handlers = false;
    change_mask(SIG_UNBLOCK);
}
