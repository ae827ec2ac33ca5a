#include "apps/common/daemon/orders.h"

#include "apps/common/address.h"
#include "apps/common/os/file.h"
#include "apps/common/log.h"
#include "core/base/mem.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

#define CHECK_EVERY_NS 500000000L
#define OBSTACLE_LAPSES_S 60
#define FINDINGS_BYTES_MAX 16384

struct dfs_orders_timer {
    int fd;
    struct dfs_real_watch *watch;
    void (*check)(void *ctx);
    void *ctx;
};

static char *path_of(const char *config_file, const char *order)
{
    struct dfs_conf_text path = {0};

    dfs_conf_text_add(&path, "%s%s", config_file, order);
    return dfs_conf_text_take(&path);
}

void dfs_order_give(const char *config_file, const char *order)
{
    char *path = path_of(config_file, order);
    struct dfs_why why;

    if (dfs_file_write(path, "", 0, 0644, &why) != DFS_OK)
        dfs_log(DFS_LOG_WARNING, "order", "%s", why.text);
    dfs_free(path);
}

bool dfs_order_exists(const char *config_file, const char *order)
{
    char *path = path_of(config_file, order);
    const bool exists = dfs_file_exists(path);

    dfs_free(path);
    return exists;
}

bool dfs_order_take(const char *config_file, const char *order)
{
    char *path = path_of(config_file, order);
    const bool is_taken =
        dfs_file_exists(path) && (strcmp(order, DFS_ORDER_NEXT) == 0 ? rename(path, config_file) : unlink(path)) == 0;

    dfs_free(path);
    return is_taken;
}

struct dfs_addr dfs_order_unreached(const char *config_file)
{
    char *path = path_of(config_file, DFS_ORDER_UNREACHED);
    struct dfs_addr addr = {.port = 0};
    struct dfs_why why;
    char *text = NULL;

    /* The agent writes numbers, so nothing is looked up. */
    if (dfs_file_read(path, DFS_ADDRESS_TEXT_BYTES, &text, NULL, NULL) != DFS_OK ||
        dfs_address_resolve(text, &addr, &why) != DFS_OK)
        addr.port = 0;
    dfs_free(text);
    dfs_free(path);
    return addr;
}

/* NULL: there is no such order, or it has lapsed. */
static char *read_current(const char *config_file, const char *order, size_t bytes_max)
{
    char *path = path_of(config_file, order);
    struct stat facts;
    char *text = NULL;

    if (stat(path, &facts) != 0 || llabs(time(NULL) - facts.st_mtime) >= OBSTACLE_LAPSES_S ||
        dfs_file_read(path, bytes_max, &text, NULL, NULL) != DFS_OK)
        text = NULL;
    dfs_free(path);
    return text;
}

static struct dfs_obstacle read_obstacle(const char *config_file, const char *order, uint8_t kind)
{
    char *text = read_current(config_file, order, DFS_WORDS_BYTES_MAX);
    const struct dfs_obstacle obstacle =
        text != NULL ? dfs_obstacle_make(kind, "%s", text) : (struct dfs_obstacle){.kind = DFS_OBSTACLE_NONE};

    dfs_free(text);
    return obstacle;
}

char *dfs_order_findings(const char *config_file)
{
    return read_current(config_file, DFS_ORDER_FINDINGS, FINDINGS_BYTES_MAX);
}

struct dfs_obstacle dfs_order_obstacle(const char *config_file)
{
    const struct dfs_obstacle own = read_obstacle(config_file, DFS_ORDER_OBSTACLE, DFS_OBSTACLE_START);

    return own.kind != DFS_OBSTACLE_NONE ? own : read_obstacle(config_file, DFS_ORDER_WITNESS, DFS_OBSTACLE_WITNESS);
}

static void on_timer(void *ctx)
{
    const struct dfs_orders_timer *timer = ctx;
    uint64_t times;

    if (read(timer->fd, &times, sizeof times) == (ssize_t)sizeof times)
        timer->check(timer->ctx);
}

struct dfs_orders_timer *dfs_orders_timer_new(struct dfs_real *real, void (*check)(void *ctx), void *ctx)
{
    const struct itimerspec times = {.it_value.tv_nsec = CHECK_EVERY_NS, .it_interval.tv_nsec = CHECK_EVERY_NS};
    struct dfs_orders_timer *timer = dfs_alloc_zero(sizeof *timer);

    timer->check = check;
    timer->ctx = ctx;
    timer->fd = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK);
    if (timer->fd >= 0 && timerfd_settime(timer->fd, 0, &times, NULL) == 0)
        timer->watch = dfs_real_watch(real, timer->fd, on_timer, timer);
    if (timer->watch != NULL)
        return timer;
    dfs_orders_timer_free(timer);
    return NULL;
}

void dfs_orders_timer_free(struct dfs_orders_timer *timer)
{
    if (timer == NULL)
        return;
    dfs_real_unwatch(timer->watch);
    if (timer->fd >= 0)
        (void)close(timer->fd);
    dfs_free(timer);
}
