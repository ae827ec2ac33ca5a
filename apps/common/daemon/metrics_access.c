#include "apps/common/daemon/metrics_access.h"

#include "apps/common/daemon/config.h"
#include "apps/common/os/file.h"
#include "core/base/mem.h"

#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/stat.h>

struct dfs_addr dfs_metrics_address(const struct dfs_addr *http)
{
    const bool is_own_ip = dfs_address_is_loopback(http) || dfs_address_is_wildcard(http);

    return is_own_ip ? (struct dfs_addr){.port = http->port} : *http;
}

/* The shared listener ---------------------------------------------------------------------------------------------- */

/* It has a thread, because closing the listener waits for requests that wait for the loop. */
struct dfs_metrics_sharing {
    struct dfs_http *server;
    struct dfs_addr addr;
    pthread_t thread;
    sem_t wake;
    atomic_bool is_wanted;
    atomic_bool is_open;
    atomic_bool is_ending;
    bool has_failed; /* the thread has logged that, since the setting last changed */
};

static void follow(struct dfs_metrics_sharing *sharing, bool is_wanted)
{
    char address[DFS_ADDRESS_TEXT_BYTES];
    struct dfs_why why;

    sharing->has_failed &= is_wanted;
    if (is_wanted == sharing->is_open)
        return;
    dfs_address_print(&sharing->addr, address);
    if (!is_wanted) {
        dfs_http_unshare(sharing->server);
        sharing->is_open = false;
        dfs_log(DFS_LOG_INFO, "http", "metrics_access is local: closed %s", address);
    } else if (dfs_http_share(sharing->server, &sharing->addr, &why) == DFS_OK) {
        sharing->is_open = true;
        dfs_log(DFS_LOG_INFO, "http", "metrics_access is network: serving metrics without authentication at %s",
                address);
    } else if (!sharing->has_failed) {
        sharing->has_failed = true;
        dfs_log(DFS_LOG_WARNING, "http", "cannot serve metrics at %s, on the port of the key \"http\" (retrying): %s",
                address, why.text);
    }
}

static void *run(void *ctx)
{
    struct dfs_metrics_sharing *sharing = ctx;

    while (!sharing->is_ending)
        if (sem_wait(&sharing->wake) == 0 && !sharing->is_ending)
            follow(sharing, sharing->is_wanted);
    return NULL;
}

struct dfs_metrics_sharing *dfs_metrics_sharing_new(struct dfs_http *server, const struct dfs_addr *http,
                                                    const struct dfs_addr *listen)
{
    struct dfs_addr addr = *listen;

    addr.port = http->port;
    if (server == NULL || http->port == 0 || !dfs_address_is_loopback(http) || dfs_addr_equal(&addr, http))
        return NULL;
    struct dfs_metrics_sharing *sharing = dfs_alloc_zero(sizeof *sharing);

    sharing->server = server;
    sharing->addr = addr;
    (void)sem_init(&sharing->wake, 0, 0);
    const int error = pthread_create(&sharing->thread, NULL, run, sharing);

    if (error == 0)
        return sharing;
    dfs_log(DFS_LOG_WARNING, "http", "cannot follow metrics_access: %s; check the limit on threads, and restart",
            strerror(error));
    (void)sem_destroy(&sharing->wake);
    dfs_free(sharing);
    return NULL;
}

void dfs_metrics_sharing_set(struct dfs_metrics_sharing *sharing, bool is_wanted)
{
    if (atomic_exchange(&sharing->is_wanted, is_wanted) != is_wanted || sharing->is_open != is_wanted)
        (void)sem_post(&sharing->wake);
}

void dfs_metrics_sharing_free(struct dfs_metrics_sharing *sharing)
{
    if (sharing == NULL)
        return;
    sharing->is_ending = true;
    (void)sem_post(&sharing->wake);
    (void)pthread_join(sharing->thread, NULL);
    (void)sem_destroy(&sharing->wake);
    dfs_free(sharing);
}

/* The auth server of this host ------------------------------------------------------------------------------------- */

static struct dfs_addr address_of_auth(const struct dfs_auth_beside *beside)
{
    struct dfs_addr http;
    struct dfs_addr listen;

    if (beside->http_text[0] == '\0' || dfs_address_resolve(beside->http_text, &http, NULL) != DFS_OK)
        return (struct dfs_addr){0};
    /* An auth server advertises no address, and may listen on another one than the metadata server. */
    if (dfs_address_is_loopback(&http) && dfs_address_resolve(beside->listen_text, &listen, NULL) == DFS_OK &&
        !dfs_address_is_wildcard(&listen)) {
        listen.port = http.port;
        return listen;
    }
    return dfs_metrics_address(&http);
}

/* Looking up names blocks, so it happens only when an operator has edited the addresses. */
static bool take_addresses(struct dfs_auth_beside *beside, const struct dfs_daemon_config *config)
{
    if (strcmp(config->http, beside->http_text) == 0 && strcmp(config->listen, beside->listen_text) == 0)
        return false;
    memcpy(beside->http_text, config->http, sizeof beside->http_text);
    memcpy(beside->listen_text, config->listen, sizeof beside->listen_text);
    beside->http = address_of_auth(beside);
    return true;
}

bool dfs_auth_beside_update(struct dfs_auth_beside *beside, const char *meta_config_file)
{
    char *file = dfs_path_beside(meta_config_file, "auth.json");
    struct stat facts = {0};
    const bool exists = stat(file, &facts) == 0;
    bool is_assigned = false;

    if (facts.st_mtim.tv_sec != beside->modified.tv_sec || facts.st_mtim.tv_nsec != beside->modified.tv_nsec) {
        struct dfs_daemon_config *config = dfs_alloc_zero(sizeof *config);
        struct dfs_conf_error error;

        beside->modified = facts.st_mtim;
        /* The server keeps running while its file has a mistake. */
        if (!exists || dfs_config_read(file, DFS_ROLE_AUTH, config, &error) == DFS_OK)
            is_assigned = take_addresses(beside, config);
        dfs_free(config);
    }
    dfs_free(file);
    return is_assigned;
}
